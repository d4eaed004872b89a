//! The devices of a connector: attaches them when they are first seen, registers those that are new, and
//! stores the routes by which it finds the others after a restart. A device that has moved keeps its name here.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{Device, Kind, Twin, Value};
use kvarter_api::{ApiError, Client, DeviceName, Gateway};
use kvarter_conventions::{NAME_PART_BYTES_MAX, short};
use kvarter_kit::through_outages;
use kvarter_records::kinds::connector::text;
use tokio::time::Instant;

use crate::health::Health;
use crate::last_readings::LastReadings;
use crate::naming::{CONNECTOR_LABEL, Candidate, Naming, is_named_by_source, moves};
use crate::observation::{Address, OFFLINE, Observation, Refusal, quoted};
use crate::senders::{Senders, spelt_for_topics};

/// Devices of one connector.
const CONNECTOR_DEVICES_MAX: usize = 200_000;
/// Districts in which a connector registers devices between two starts. A district cannot be removed again.
const CONNECTOR_DISTRICTS_MAX: usize = 100;
/// For how long the cluster is not asked again about a device that is absent or refused.
const ABSENCE_AGE_MAX: Duration = Duration::from_secs(5);
/// Devices that are attached at once at the start.
const DEVICES_PER_CALL: usize = 5_000;

pub(crate) struct Directory<'a> {
    pub(crate) client: &'a Client,
    pub(crate) gateway: &'a Gateway,
    pub(crate) health: &'a Health,
    /// Other servers run the same connector at the same time.
    pub(crate) is_shared: bool,
    /// One of them may have reported since that a device is offline, or back.
    pub(crate) doubts_offline: bool,
    entries: Mutex<Entries>,
    /// Held while devices are attached, since their deliveries can arrive before they are members.
    attaching: tokio::sync::Mutex<()>,
}

struct Entries {
    members: HashMap<DeviceName, Member>,
    /// The id of the cluster in which the members are registered.
    cluster: String,
    /// Devices that could not be attached, with the cluster's reason unless they are merely not registered.
    absent: HashMap<DeviceName, Option<Refusal>>,
    absent_since: Instant,
    districts_registered_in: HashSet<String>,
    /// Steered members that a restarted connector would not find, or would give another address.
    unrouted: BTreeMap<DeviceName, Address>,
}

struct Member {
    kind: Arc<Kind>,
    address: Address,
    /// Whether the id in `address` is certainly the source's: a connector registered the device with it.
    owns_id: bool,
    /// The connector attaches it at its start.
    is_own: bool,
    /// Its twin has `address` as its route.
    has_route: bool,
    /// It was registered, and has not reported yet.
    is_new: bool,
    readings: LastReadings,
}

/// What a message to a device needs to know.
pub(crate) struct Contact {
    pub(crate) address: Address,
    /// When its last message arrived.
    pub(crate) last_seen_at: Option<Timestamp>,
    /// Its source has said so.
    pub(crate) is_offline: bool,
}

/// A device that can report.
pub(crate) struct Admitted {
    pub(crate) kind: Arc<Kind>,
    pub(crate) is_new: bool,
}

impl<'a> Directory<'a> {
    pub(crate) fn new(client: &'a Client, gateway: &'a Gateway, health: &'a Health) -> Self {
        let entries = Entries {
            members: HashMap::new(),
            cluster: client.cluster_id(),
            absent: HashMap::new(),
            absent_since: Instant::now(),
            districts_registered_in: HashSet::new(),
            unrouted: BTreeMap::new(),
        };
        Self {
            client,
            gateway,
            health,
            is_shared: false,
            doubts_offline: false,
            entries: Mutex::new(entries),
            attaching: tokio::sync::Mutex::default(),
        }
    }

    /// Attaches the devices of earlier runs, so that they get their desired values before they next report.
    /// `skips_connected` leaves the orders of those that another server has attached to that server.
    pub(crate) async fn attach_known(&self, naming: &Naming, skips_connected: bool) -> Result<(), ApiError> {
        self.adopt(naming.own_devices(self.client, skips_connected).await?, naming).await
    }

    /// Attaches registered devices. Their orders may go to a stored address as soon as the caller awaits anything else.
    async fn adopt(&self, mut candidates: BTreeMap<DeviceName, Candidate>, naming: &Naming) -> Result<(), ApiError> {
        self.claim(&mut candidates, naming).await?;
        let names: Vec<_> = candidates.keys().cloned().collect();
        for names in names.chunks(DEVICES_PER_CALL) {
            self.attach(names, naming).await?;
        }
        for (name, candidate) in candidates {
            self.with_readings(&name, |last| *last = candidate.readings);
        }
        Ok(())
    }

    /// Stores the claims of `candidates`, and removes those for which that fails.
    async fn claim(&self, candidates: &mut BTreeMap<DeviceName, Candidate>, naming: &Naming) -> Result<(), ApiError> {
        let claims = candidates.iter().filter(|(_, candidate)| candidate.claim.is_some());
        let names: Vec<_> = claims.map(|(name, _)| name.clone()).collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let address = candidates.get(name)?.claim.as_ref()?;
            naming.with_route(name, twin, address).filter(|_| moves::attach_refusal(name, twin).is_none())
        };
        let errors = through_outages(|| self.rewrite(&names, routed)).await?;
        for name in names {
            let error = errors.get(&name).map_or("the twin has changed meanwhile", String::as_str);
            if !error.is_empty() {
                candidates.remove(&name);
                self.entries().refuse(name, format!("its route cannot be stored: {error}"));
            }
        }
        Ok(())
    }

    /// Reads these twins and registers what `edit` makes of them. Returns each registration's error, empty on success.
    /// After an outage the twins must be read again, since a late registration would undo what people have changed.
    async fn rewrite(
        &self,
        names: &[DeviceName],
        edit: impl Fn(&DeviceName, &Twin) -> Option<Device>,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let twins = through_outages(|| self.client.twins_following(names)).await?;
        let edited = twins.iter().filter_map(|(name, twin)| Some((name.clone(), edit(name, twin)?)));
        let (names, devices): (Vec<_>, Vec<_>) = edited.unzip();
        let errors = self.client.register(devices).await?.into_iter().map(|outcome| outcome.error);
        Ok(names.into_iter().zip(errors).collect())
    }

    /// Attaches the devices of these observations that are not attached yet. A new one is registered if its
    /// observation confirms its kind.
    pub(crate) async fn prepare(&self, seen: &[(&DeviceName, &Observation)], naming: &Naming) -> Result<(), ApiError> {
        self.follow_restore().await?;
        let mut unknown = self.entries().unknown(seen, naming);
        if unknown.is_empty() {
            return Ok(());
        }
        // Looking first keeps a registration from replacing the labels and the place that a person has set.
        let names: Vec<_> = unknown.keys().cloned().collect();
        let addresses: HashMap<_, _> = seen.iter().map(|(name, observation)| (*name, &observation.address)).collect();
        let mut found = BTreeMap::new();
        for (name, twin) in through_outages(|| self.client.twins_following(&names)).await? {
            unknown.remove(&name);
            if let Some(refusal) = naming.attach_refusal(&name, &twin) {
                self.entries().refuse(name, refusal);
            } else if let Some(address) = addresses.get(&name) {
                let is_claimed = moves::served_as(&twin).as_ref() == Some(&name);
                let claim = (!is_claimed).then(|| Address::clone(address));
                found.insert(name, Candidate { readings: LastReadings::of(&twin), claim });
            }
        }
        let new_devices = self.entries().note_missing(unknown);
        let registered = self.register(new_devices).await?;
        found.extend(registered.iter().map(|name| (name.clone(), Candidate::default())));
        self.adopt(found, naming).await?;
        for name in &registered {
            if let Some(member) = self.entries().members.get_mut(name) {
                member.is_new = true;
                self.health.note(format_args!("registered {} as {}", name.short(), member.kind.name));
            }
        }
        Ok(())
    }

    /// Forgets the members that a restore has lost, so that their next messages register them again.
    async fn follow_restore(&self) -> Result<(), ApiError> {
        let cluster = self.client.cluster_id();
        if self.entries().cluster == cluster {
            return Ok(());
        }
        let names: Vec<_> = self.entries().members.keys().cloned().collect();
        for names in names.chunks(DEVICES_PER_CALL) {
            let kept = through_outages(|| self.client.twins_following(names)).await?;
            names.iter().filter(|name| !kept.contains_key(*name)).for_each(|name| self.forget(name));
            // The backup may be older than a claim.
            for (name, twin) in kept {
                if moves::served_as(&twin).as_ref() != Some(&name)
                    && let Some(contact) = self.contact(&name)
                {
                    self.entries().unrouted.insert(name, contact.address);
                }
            }
        }
        self.entries().cluster = cluster;
        Ok(())
    }

    /// Returns those that the cluster has taken.
    async fn register(&self, devices: Vec<Device>) -> Result<Vec<DeviceName>, ApiError> {
        let mut registered = Vec::new();
        for registration in through_outages(|| self.client.register(devices.clone())).await? {
            let Ok(name) = registration.name.parse::<DeviceName>() else { continue };
            if registration.error.is_empty() {
                registered.push(name);
            } else if !registration.moved_to.is_empty() {
                let refusal = format!(
                    "{} has moved to {}, which is unavailable, retired or outside of this connector's role",
                    name.short(),
                    short(&registration.moved_to)
                );
                self.entries().refuse(name, refusal);
            } else {
                let refusal = format!(
                    "{} cannot be registered: {}. If it exists, its label `{CONNECTOR_LABEL}` may name another connector",
                    name.short(),
                    registration.error
                );
                self.entries().refuse(name, refusal);
            }
        }
        Ok(registered)
    }

    async fn attach(&self, names: &[DeviceName], naming: &Naming) -> Result<(), ApiError> {
        let _attaching = self.attaching.lock().await;
        let outcomes = through_outages(|| self.gateway.add(names)).await?;
        let mut entries = self.entries();
        for (name, outcome) in names.iter().cloned().zip(outcomes) {
            match outcome {
                Ok(added) => {
                    let owns_id = is_named_by_source(&added.device);
                    let is_own = naming.is_own(&added.device);
                    let address = naming.stored_address(&name, &added.device);
                    entries.absent.remove(&name);
                    let readings = LastReadings::default();
                    let has_route = naming.reported_address(&added.device).is_some();
                    let member =
                        Member { kind: added.kind, address, owns_id, is_own, has_route, is_new: false, readings };
                    entries.members.insert(name, member);
                }
                Err(refused) => entries.refuse(name, format!("it cannot be attached: {refused}")),
            }
        }
        self.health.set_devices(entries.members.len());
        Ok(())
    }

    /// The kind of an observation's device after [`Directory::prepare`], or why it cannot report.
    pub(crate) fn admit(
        &self,
        name: &DeviceName,
        observation: &Observation,
        naming: &Naming,
    ) -> Result<Admitted, Refusal> {
        let mut entries = self.entries();
        let Some(member) = entries.members.get_mut(name) else {
            let at_limit =
                || format!("this connector has its limit of {CONNECTOR_DEVICES_MAX} devices: start another one");
            return Err(match entries.absent.get(name) {
                Some(Some(refusal)) => refusal.clone(),
                Some(None) => naming.registration(name, observation).err().unwrap_or_else(at_limit),
                None if entries.members.len() < CONNECTOR_DEVICES_MAX => text::retired(name.short()),
                None => at_limit(),
            });
        };
        let id = &observation.address.id;
        let is_by_name = naming.by_sensor(observation) == Ok(None);
        // A longer id is not kept in a label, and has its hash in the name instead.
        let can_collide = member.owns_id && is_by_name && id.len() <= NAME_PART_BYTES_MAX;
        if can_collide && !member.address.id.eq_ignore_ascii_case(id) {
            let other = quoted(&member.address.id);
            return Err(format!(
                "{} would be named {}, like {other}: rename it, or change the label `id`",
                quoted(id),
                name.short()
            ));
        }
        let admitted = Admitted { kind: Arc::clone(&member.kind), is_new: std::mem::take(&mut member.is_new) };
        let is_stored = member.is_own && member.address.includes(&observation.address);
        let is_steered = admitted.kind.attributes.iter().any(|attribute| attribute.writable);
        // Orders may be in force under the earlier spelling, so `store_routes` decides.
        let is_respelt = is_steered && member.has_route && is_by_name && member.address.id != *id;
        if !is_respelt && member.address != observation.address {
            member.address = observation.address.clone();
        }
        member.is_own = true;
        if is_steered && !is_stored {
            entries.unrouted.insert(name.clone(), observation.address.clone());
        }
        Ok(admitted)
    }

    /// Stores the routes that [`Directory::admit`] found missing.
    pub(crate) async fn store_routes(&self, naming: &Naming) {
        let unrouted = std::mem::take(&mut self.entries().unrouted);
        let names: Vec<_> = unrouted.keys().cloned().collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let is_held = !twin.desired.is_empty() || !twin.releases.is_empty();
            let address = unrouted.get(name)?;
            self.readdress(name, address, is_held)?;
            naming.with_route(name, twin, address)
        };
        let errors = match self.rewrite(&names, routed).await {
            Ok(errors) => errors,
            Err(ApiError::NotApplied { .. } | ApiError::Unknown { .. }) => {
                self.entries().unrouted.extend(unrouted);
                return;
            }
            // A cluster that is being upgraded stores no routes yet, and takes the readings all the same.
            Err(error) => names.into_iter().map(|name| (name, error.to_string())).collect(),
        };
        for (name, error) in errors.into_iter().filter(|(_, error)| !error.is_empty()) {
            let notice = format!(
                "after a restart of the connector, {} gets no release before its next message: {error}",
                name.short()
            );
            self.health.keep_notice("routes", &notice);
        }
    }

    /// `None`: the device keeps its address, since a release must go where the order went.
    fn readdress(&self, name: &DeviceName, address: &Address, is_held: bool) -> Option<()> {
        let mut entries = self.entries();
        let member = entries.members.get_mut(name)?;
        if is_held && member.address.id != address.id {
            let (name, new, old) = (name.short(), quoted(&address.id), quoted(&member.address.id));
            let notice = format!("{name} also reports as {new}; its orders go to {old} until it is handed back");
            self.health.keep_notice("spellings", &notice);
            return None;
        }
        member.address = address.clone();
        member.has_route = true;
        Some(())
    }

    /// Lets the next message of a device that was retired, or left the connector's scope, count as its first.
    pub(crate) fn forget(&self, name: &DeviceName) {
        let mut entries = self.entries();
        entries.members.remove(name);
        self.health.set_devices(entries.members.len());
    }

    /// `None` if the device is not attached.
    pub(crate) fn with_readings<T>(&self, name: &DeviceName, visit: impl FnOnce(&mut LastReadings) -> T) -> Option<T> {
        self.entries().members.get_mut(name).map(|member| visit(&mut member.readings))
    }

    /// Whether this is the last value that the device has reported.
    pub(crate) fn has_reported(&self, name: &DeviceName, attribute: &str, value: &Value) -> bool {
        self.with_readings(name, |last| last.has(attribute, value)) == Some(true)
    }

    /// `None` if the device is not attached, or not yet: see [`Directory::attached`].
    pub(crate) fn contact(&self, name: &DeviceName) -> Option<Contact> {
        let entries = self.entries();
        let Member { address, readings, .. } = entries.members.get(name)?;
        let is_offline = readings.has(OFFLINE, &true.into());
        Some(Contact { address: address.clone(), last_seen_at: readings.last_seen_at, is_offline })
    }

    /// Sends the orders of devices with new hardware there, also before it has reported.
    pub(crate) fn follow_exchanges(&self, senders: &Senders) {
        let mut entries = self.entries();
        for (name, id) in senders.exchanged() {
            if let Some(member) = entries.members.get_mut(name)
                && !senders.is_sensor_of(name, &member.address.id)
            {
                member.address.id = spelt_for_topics(id);
            }
        }
    }

    pub(crate) fn is_member(&self, name: &DeviceName) -> bool {
        self.entries().members.contains_key(name)
    }

    /// Waits until no device is being attached.
    pub(crate) async fn attached(&self) {
        drop(self.attaching.lock().await);
    }

    /// The devices that are attached, in any order.
    pub(crate) fn members(&self) -> Vec<(DeviceName, Address)> {
        self.entries().members.iter().map(|(name, member)| (name.clone(), member.address.clone())).collect()
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entries {
    /// The devices about which the cluster has to be asked, each with its registration if it may get one.
    fn unknown(
        &mut self,
        seen: &[(&DeviceName, &Observation)],
        naming: &Naming,
    ) -> BTreeMap<DeviceName, Option<Device>> {
        if self.absent_since.elapsed() > ABSENCE_AGE_MAX {
            self.absent = HashMap::new();
            self.absent_since = Instant::now();
        }
        let mut unknown = BTreeMap::new();
        for (name, observation) in seen.iter().filter(|(name, _)| !self.members.contains_key(name)) {
            if self.members.len() + unknown.len() >= CONNECTOR_DEVICES_MAX {
                break;
            }
            match (self.absent.get(name), naming.registration(name, observation).ok()) {
                (None | Some(None), Some((device, _))) => drop(unknown.insert((*name).clone(), Some(device))),
                (None, None) => drop(unknown.entry((*name).clone()).or_default()),
                (Some(_), _) => {}
            }
        }
        unknown
    }

    /// Notes that these devices are not registered, and returns the registrations that are within the limit.
    fn note_missing(&mut self, missing: BTreeMap<DeviceName, Option<Device>>) -> Vec<Device> {
        let mut devices = Vec::new();
        for (name, registration) in missing {
            let districts = &mut self.districts_registered_in;
            let has_capacity = districts.len() < CONNECTOR_DISTRICTS_MAX || districts.contains(name.district());
            match registration {
                Some(device) if has_capacity => {
                    districts.insert(name.district().to_owned());
                    devices.push(device);
                }
                Some(_) => {
                    let refusal = format!(
                        "the connector has registered devices in {CONNECTOR_DISTRICTS_MAX} districts, which is its limit"
                    );
                    self.refuse(name, refusal);
                }
                None => drop(self.absent.insert(name, None)),
            }
        }
        devices
    }

    fn refuse(&mut self, name: DeviceName, refusal: Refusal) {
        self.absent.insert(name, Some(refusal));
    }
}
