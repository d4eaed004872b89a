//! Decides which devices the connector serves: lists their twins, and assigns each an address and a mapping.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use kvarter_api::v1::{Kind, PlantRecord, Quality, Twin, Value};
use kvarter_api::{ApiError, DeviceName};
use kvarter_conventions::time::DAY_S;
use kvarter_kit::{through_outages, whole};
use kvarter_records::fieldbus;
use kvarter_records::lookup::moves;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::mapping::PlantMapping;
use super::protocol::{Location, Protocol};
use super::steering::Budget;
use crate::bindings::Ownership;
use crate::connector::Kinds;
use crate::directory::Directory;
use crate::listing;
use crate::observation::{Refusal, is_same_name, listed, quoted};

/// The pause between two listings of the twins is this multiple of the last listing's duration, clamped to the two
/// bounds below.
const LISTING_PAUSES: u32 = 20;
const LISTING_PAUSE_SHORT: Duration = Duration::from_secs(2);
const LISTING_PAUSE_LONG: Duration = Duration::from_secs(10);

pub(crate) struct Listing {
    pub(crate) began_at: Instant,
    /// The id of the listed cluster, or `None` if its restore was not confirmed yet when the listing began. In that case
    /// the devices may be polled, but not steered.
    pub(crate) confirmed_cluster: Option<String>,
    pub(crate) twins: Vec<(DeviceName, ListedTwin)>,
}

/// The parts of a twin that the connector needs.
#[derive(Clone, Debug, Default)]
pub(crate) struct ListedTwin {
    pub(crate) kind: String,
    pub(crate) registered_at: Option<SystemTime>,
    pub(crate) address: String,
    /// The properties that describe its connection, such as a Modbus unit id.
    pub(crate) properties: BTreeMap<String, Value>,
    pub(crate) is_bound: bool,
    /// The model of its mapping, or empty if the twin names none.
    pub(crate) model: String,
    pub(crate) status: String,
    pub(crate) error: String,
    pub(crate) is_out_of_service: bool,
    pub(crate) is_in_silent_hours: bool,
    /// Number of writes on the day `writes_day` that count against the device's daily limit on writes.
    pub(crate) writes: u32,
    pub(crate) writes_day: i64,
    /// The attributes that have a desired value.
    pub(crate) held: Vec<String>,
    /// The attributes whose return to local control has not been confirmed yet.
    pub(crate) releasing: Vec<String>,
    /// The reported values whose quality lets a service trust them. Stale values are included, because each service has
    /// its own age limit.
    pub(crate) trusted: Vec<(String, Value)>,
    pub(crate) record: PlantRecord,
    /// The age of its newest reading, which is how long no connector has polled it.
    pub(crate) unseen_for: Duration,
}

pub(crate) struct Assignment<P: Protocol> {
    pub(crate) name: DeviceName,
    pub(crate) kind: Arc<Kind>,
    pub(crate) location: Rc<Location<P::Address>>,
    pub(crate) mapping: Arc<P::Mapping>,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Unserved {
    /// None of the connector's mappings applies to the twin's kind.
    OtherKind,
    /// None of the connector's mappings applies to the model of an unbound twin, so it is left to another connector.
    OtherModel(Refusal),
    Refused(Refusal),
}

/// Assigns addresses and mappings to the twins of one listing. In a conflict, the twin that comes first wins.
pub(crate) struct Assigner<'a, P: Protocol> {
    protocol: &'a P,
    mappings: &'a [Arc<P::Mapping>],
    kinds: &'a Kinds,
    lines: BTreeSet<String>,
    /// The devices that the connector writes to, under each of their claims.
    writers: BTreeMap<String, Vec<Assignment<P>>>,
}

/// Returns the number of days since 1970, in UTC.
pub(crate) fn day_of(time: Timestamp) -> i64 {
    time.as_second().div_euclid(DAY_S)
}

/// Periodically lists the devices that have an address of the protocol, and sends the result to `listings`. A failed
/// listing changes nothing.
pub(crate) async fn watch<P: Protocol>(
    district: Option<&str>,
    directory: &Directory<'_>,
    listings: mpsc::Sender<Listing>,
) -> ! {
    let mut known = BTreeSet::new();
    let mut steering_cluster = None;
    loop {
        let began_at = Instant::now();
        let listed = Box::pin(next_listing::<P>(district, directory, &known, steering_cluster.as_deref())).await;
        match listed {
            Ok(None) => {}
            Ok(Some(listing)) => {
                steering_cluster.clone_from(&listing.confirmed_cluster);
                known = listing.twins.iter().map(|(name, _)| name.clone()).collect();
                // The send fails only if the connector is ending.
                drop(listings.send(listing).await);
            }
            Err(error) => directory.health.fail(format_args!("the devices cannot be listed: {error}")),
        }
        sleep((began_at.elapsed() * LISTING_PAUSES).clamp(LISTING_PAUSE_SHORT, LISTING_PAUSE_LONG)).await;
    }
}

/// Returns `None` if the connector must keep its last listing. `steering_cluster` is the id of the cluster whose orders
/// the connector has followed so far, if any.
async fn next_listing<P: Protocol>(
    district: Option<&str>,
    directory: &Directory<'_>,
    known: &BTreeSet<DeviceName>,
    steering_cluster: Option<&str>,
) -> Result<Option<Listing>, ApiError> {
    let began_at = Instant::now();
    let client = directory.client;
    let is_same_cluster = steering_cluster == Some(client.cluster_id().as_str());
    // This is asked before the listing, because a person may correct addresses until the restore is confirmed.
    let is_confirmed = is_same_cluster || !through_outages(|| client.cluster_status()).await?.is_holding_back_orders();
    // The addresses and holds of an unconfirmed restore may be wrong, so they must not move or end a hold in force.
    if !is_confirmed && steering_cluster.is_some() {
        return Ok(None);
    }
    let cluster = client.cluster_id();
    let mut twins = list::<P>(district, directory, known).await?;
    if client.cluster_id() != cluster {
        return Ok(None);
    }
    twins.sort_by_key(|(_, twin)| twin.registered_at);
    Ok(Some(Listing { began_at, confirmed_cluster: is_confirmed.then_some(cluster), twins }))
}

/// Lists the twins that the connector serves. `known` contains the devices of the previous listing.
async fn list<P: Protocol>(
    district: Option<&str>,
    directory: &Directory<'_>,
    known: &BTreeSet<DeviceName>,
) -> Result<Vec<(DeviceName, ListedTwin)>, ApiError> {
    let filter = P::filter(&directory.owner.connector);
    let keep = |twin: &Twin| {
        Some((served_name(twin, district, directory)?, ListedTwin::of::<P>(twin, directory.client.clock().now())?))
    };
    let listed = listing::list(directory.client, district, filter, keep).await?;
    let mut twins: Vec<_> = listed.into_iter().map(|(_, kept)| kept).collect();
    // Look up the known devices that the listing missed. Otherwise their plants would be returned to local control by
    // mistake.
    let mut known = known.clone();
    known.extend(directory.members().into_iter().map(|(name, _)| name));
    let missed = listing::missed_by(directory.client, &twins, known.iter()).await?;
    twins.extend(missed.values().filter_map(keep));
    let mut seen = BTreeSet::new();
    twins.retain(|(name, _)| seen.insert(name.clone()));
    Ok(twins)
}

/// Returns the name under which this connector serves a twin, or `None` if the twin belongs to another connector. Two
/// connectors must never write to one plant.
fn served_name(twin: &Twin, district: Option<&str>, directory: &Directory<'_>) -> Option<DeviceName> {
    let attached = directory.member_name(&Vec::from_iter(twin.names()));
    let Some(binding) = &twin.binding else {
        return unbound_name(twin, attached, district, directory).inspect(|name| directory.forget_loss(name));
    };
    if directory.owner.ownership(binding) == Ownership::Own {
        return attached.or_else(|| twin.names().last());
    }
    if let Some(name) = attached {
        directory.give_up(&name);
    }
    let notice =
        format_args!("{} is bound to another connector: see `kvarter twin bind --help`", twin.names().last()?.short());
    directory.health.warn_once("bound devices", notice);
    None
}

fn unbound_name(
    twin: &Twin,
    attached: Option<DeviceName>,
    district: Option<&str>,
    directory: &Directory<'_>,
) -> Option<DeviceName> {
    // Keep a device that is already attached. No other connector would take it over, so its desired values would go
    // unserved.
    // If the twin's route (its record of which connector serves it) gives another name, another connector took the
    // device while this one was disconnected. A missing route proves nothing, since a restore may have lost it.
    let is_taken = twin.device.as_ref()?.route.is_some() && moves::served_as(twin) != attached;
    if attached.is_some() && !is_taken {
        return attached;
    }
    let name = moves::name_for(twin, district)?;
    if moves::attach_refusal(&name, twin).is_none() {
        return Some(name);
    }
    let present = twin.names().last()?.short();
    let home = moves::known_as(twin).filter(|known| *known != name).or_else(|| moves::served_as(twin))?;
    directory.health.warn_once(
        "moved devices",
        format_args!("{present} has moved, and is left to the connector of {}", home.district()),
    );
    None
}

impl ListedTwin {
    /// Extracts what the connector needs from a twin. The address and the model never come from readings, because any
    /// gateway could report attributes with those names.
    pub(super) fn of<P: Protocol>(twin: &Twin, now: SystemTime) -> Option<Self> {
        let names = P::TERMS.attributes;
        let device = twin.device.as_ref()?;
        let text = |value: Option<&Value>| value.and_then(Value::text).unwrap_or_default().trim().to_owned();
        let writes = twin.reported.iter().find(|reported| reported.attribute == names.writes);
        let count = writes.and_then(|writes| whole(writes.value.as_ref()?.number()?));
        let observed = writes.and_then(|writes| Timestamp::from_second(writes.observe_time?.seconds).ok());
        let trusted = twin.reported.iter().filter(|it| matches!(it.quality(), Quality::Good | Quality::Stale));
        let register_time = twin.former_names.first().map_or(twin.register_time, |first| first.begin_time);
        let properties = device.properties.iter().filter(|(name, _)| fieldbus::is_attribute(name));
        let readings = twin
            .reported
            .iter()
            .filter(|it| it.quality() != Quality::Uncertain && !fieldbus::is_attribute(&it.attribute));
        let seen_at = readings.filter_map(|it| SystemTime::try_from(it.observe_time?).ok()).max();
        Some(Self {
            record: twin.binding.as_ref().and_then(|binding| binding.plant.as_deref()).cloned().unwrap_or_default(),
            unseen_for: seen_at.and_then(|at| now.duration_since(at).ok()).unwrap_or_default(),
            kind: device.kind.clone(),
            registered_at: register_time.and_then(|time| SystemTime::try_from(time).ok()),
            address: P::typed_address(twin)?,
            properties: properties.map(|(name, value)| (name.clone(), value.clone())).collect(),
            is_bound: twin.binding.is_some(),
            model: text(device.properties.get(names.model)),
            status: text(twin.value(names.status)),
            error: text(twin.value(names.error)),
            is_out_of_service: twin.out_of_service.is_some(),
            is_in_silent_hours: twin.reporting.is_some_and(|reporting| reporting.is_in_silent_hours),
            writes: count.and_then(|count| u32::try_from(count).ok()).unwrap_or(0),
            writes_day: observed.map_or(0, day_of),
            held: twin.desired.iter().map(|desired| desired.attribute.clone()).collect(),
            releasing: twin.releases.iter().map(|release| release.attribute.clone()).collect(),
            trusted: trusted.filter_map(|it| Some((it.attribute.clone(), it.value.clone()?))).collect(),
        })
    }

    pub(crate) fn budget(&self, mapping: &impl PlantMapping) -> Budget {
        let writes_max = if mapping.writes() { mapping.settings().writes_per_day } else { 0 };
        Budget { day: self.writes_day, writes: self.writes, writes_max }
    }
}

impl<P: Protocol> Clone for Assignment<P> {
    fn clone(&self) -> Self {
        let Self { name, kind, location, mapping } = self;
        Self { name: name.clone(), kind: Arc::clone(kind), location: Rc::clone(location), mapping: Arc::clone(mapping) }
    }
}

impl<P: Protocol> Assignment<P> {
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.location == other.location && Arc::ptr_eq(&self.mapping, &other.mapping)
    }
}

impl<'a, P: Protocol> Assigner<'a, P> {
    pub(crate) fn new(protocol: &'a P, mappings: &'a [Arc<P::Mapping>], kinds: &'a Kinds) -> Self {
        Self { protocol, mappings, kinds, lines: BTreeSet::new(), writers: BTreeMap::new() }
    }

    pub(crate) fn assign(&mut self, name: &DeviceName, twin: &ListedTwin) -> Result<Assignment<P>, Unserved> {
        let mapping = Arc::clone(self.mapping(twin)?);
        let kind = Arc::clone(self.kinds.get(&twin.kind).ok_or(Unserved::OtherKind)?);
        let location = Rc::new(self.protocol.locate(twin, &mapping).map_err(Unserved::Refused)?);
        let lines_max = self.protocol.lines_max();
        if self.lines.len() as u64 >= lines_max && !self.lines.contains(&location.line) {
            let cause = format!("the connector calls {lines_max} addresses, which is its limit or that of open files");
            return Err(Unserved::Refused(cause));
        }
        self.lines.insert(location.line.clone());
        let assignment = Assignment { name: name.clone(), kind, location, mapping };
        let claims = &assignment.location.claims;
        let mut rivals = claims.iter().filter_map(|claim| self.writers.get(claim)).flatten();
        if let Some(refusal) = rivals.find_map(|earlier| P::collision(&assignment, earlier)) {
            return Err(Unserved::Refused(refusal));
        }
        for claim in claims {
            self.writers.entry(claim.clone()).or_default().push(assignment.clone());
        }
        Ok(assignment)
    }

    fn mapping(&self, twin: &ListedTwin) -> Result<&'a Arc<P::Mapping>, Unserved> {
        let key = P::TERMS.attributes.model;
        let of_kind: Vec<_> = self.mappings.iter().filter(|mapping| mapping.kinds().contains(&twin.kind)).collect();
        let models = || listed(of_kind.iter().map(|mapping| mapping.settings().model.as_str()));
        match (of_kind.as_slice(), twin.model.trim_end_matches(".yaml")) {
            ([], _) => Err(Unserved::OtherKind),
            ([only], "") => Ok(*only),
            (_, "") => Err(Unserved::Refused(format!("set its `{key}` to one of {}", models()))),
            (_, model) => {
                of_kind.iter().copied().find(|it| is_same_name(&it.settings().model, model)).ok_or_else(|| {
                    let named = format!("its `{key}` is {}", quoted(model));
                    // No other connector may serve a bound twin, so the twin must show that nothing steers its plant.
                    if twin.is_bound {
                        Unserved::Refused(format!("{named}, but its connector has only {}", models()))
                    } else {
                        Unserved::OtherModel(format!("{named}, and this one has {}", models()))
                    }
                })
            }
        }
    }
}

#[cfg(test)]
mod tests;
