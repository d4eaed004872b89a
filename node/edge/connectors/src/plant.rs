//! Polls and steers plants, whatever their protocol: Modbus, OPC UA or BACnet. Start at [`Plants`].
//!
//! ```text
//!   roster ─► stations ─► station ─► line ─► the plant        one station for each line
//!   orders ─►    │           └─ device ─ steering             pure, one for each twin
//!                └─ uplink ─► intake, gateway
//! ```
//!
//! Holds, the watchdog and the hand-back are written once, in `steering.rs`. A protocol only reads and writes, through
//! three traits: `protocol.rs` finds a device, `line.rs` carries its requests, and `model.rs` says what they mean.
//! `record.rs` has what outlasts a restart. A connector's options supply the protocol as a [`PlantSource`].

#[cfg(test)]
mod awkward_plant;
pub(crate) mod commissioning_kinds;
pub(crate) mod condition;
pub(crate) mod device;
pub(crate) mod equipment;
mod gaps;
pub(crate) mod image;
pub(crate) mod inspection;
pub(crate) mod leftovers;
pub(crate) mod line;
pub(crate) mod mapping;
pub(crate) mod model;
pub(crate) mod one_or_more;
mod partners;
pub(crate) mod protocol;
pub(crate) mod record;
pub(crate) mod remote_sign;
pub(crate) mod report;
mod restore;
pub(crate) mod roster;
pub(crate) mod scale;
pub(crate) mod search;
mod station;
mod stations;
pub(crate) mod steering;
pub(crate) mod switches;
pub(crate) mod turn;
mod uplink;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::bail;
use kvarter_api::{Client, Confirmation, DeviceName, HandBackOptions};
use kvarter_kit::part::{Inspection, Placement};
use tokio::sync::mpsc;

use self::mapping::PlantMapping;
use self::protocol::{Protocol, Terms};
use self::stations::Stations;
use self::uplink::Uplink;
use crate::arguments::CommonArguments;
use crate::connector::{Connector, Description, Kinds, Kit, ORDERS_MAX, kind_named};
use crate::key_error::at_key;
use crate::observation::{Message, is_same_name};

/// The servers or networks that a connector's options allow it to call.
pub(crate) trait PlantSource: Sized {
    type Protocol: Protocol;

    /// Completes the description of the source, as in `in 10.20.0.0/24`. It must not contain secrets.
    fn place(&self) -> String;

    /// See [`Connector::probe`].
    async fn probe(&self) -> anyhow::Result<()> {
        Ok(())
    }

    async fn open(self) -> anyhow::Result<Self::Protocol>;

    /// Like [`PlantSource::open`], but also works while the connector runs on this server.
    async fn open_beside_connector(self) -> anyhow::Result<Self::Protocol> {
        self.open().await
    }
}

type MappingOf<S> = <<S as PlantSource>::Protocol as Protocol>::Mapping;

/// The connector for Modbus, OPC UA and BACnet.
pub(crate) struct Plants<S: PlantSource> {
    source: S,
    mappings: Vec<MappingOf<S>>,
    /// The cluster's device kinds. Empty until `check` has run.
    kinds: Kinds,
    /// The district whose devices are served, or `None` for the whole town.
    district: Option<String>,
}

impl<S: PlantSource> Plants<S> {
    pub(crate) fn new(source: S, mappings: Vec<MappingOf<S>>, common: &CommonArguments) -> anyhow::Result<Self> {
        for (index, mapping) in mappings.iter().enumerate() {
            mappings[..index].iter().try_for_each(|other| check_pair(mapping, other)).map_err(at_key("mapping"))?;
        }
        Ok(Self { source, mappings, kinds: Kinds::new(), district: common.district() })
    }
}

impl<S: PlantSource> Connector for Plants<S> {
    fn describe(&self) -> Description {
        let Terms { name, title, .. } = S::Protocol::TERMS;
        let models: Vec<_> = self.mappings.iter().map(|mapping| mapping.settings().model.as_str()).collect();
        let kinds: BTreeSet<_> = self.mappings.iter().flat_map(PlantMapping::kinds).collect();
        let writes = self.mappings.iter().any(PlantMapping::writes);
        Description {
            name: name.to_owned(),
            protocol: name,
            source: format!("{} by {title} {}", models.join(", "), self.source.place()),
            address_label: S::Protocol::ADDRESS_LABEL,
            has_districts: self.district.is_none(),
            served_kinds: kinds.into_iter().collect(),
            releases_at_stop: writes,
            placement: if writes { Placement::OnceWithHandBack } else { Placement::Once },
            ..Description::default()
        }
    }

    /// The connector confirms to the cluster when a device is back under local control. It does so even with read-only
    /// mappings, whose devices never leave local control.
    fn hand_back(&self) -> HandBackOptions {
        let outage_max = self.mappings.iter().find_map(|mapping| mapping.settings().outage_max);
        HandBackOptions { confirmation: Confirmation::Explicit, outage_max }
    }

    /// A kind that is steered must also have the attributes in which the connector reports.
    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        let needed = S::Protocol::NEEDED_ATTRIBUTE;
        let to_copy = S::Protocol::TO_COPY;
        let reported = S::Protocol::TERMS.attributes;
        for mapping in &mut self.mappings {
            mapping.check(kinds)?;
            let needed: &[&str] =
                if mapping.writes() { &[needed, reported.status, reported.writes] } else { &[needed] };
            for name in mapping.kinds() {
                let kind = kind_named(kinds, &name).map_err(at_key("mapping"))?;
                if let Some(lacking) = needed.iter().find(|it| kind.attributes.iter().all(|own| own.name != **it)) {
                    return Err(at_key("mapping")(format!(
                        "the kind `{name}` has no attribute `{lacking}`: copy {to_copy} from `kvarter kind get pump --yaml`"
                    )));
                }
            }
        }
        self.kinds.clone_from(kinds);
        Ok(())
    }

    async fn probe(&self) -> anyhow::Result<()> {
        self.source.probe().await
    }

    async fn inspect(self, cluster: Option<(Client, DeviceName)>) -> Inspection {
        inspection::run(self, cluster).await
    }

    fn recorded(&self, _recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let Terms { name, title, .. } = S::Protocol::TERMS;
        bail!("{title} has no recorded messages: try a mapping with `kvarter connect {name} read`")
    }

    async fn run(self, kit: Kit<'_>) -> anyhow::Result<()> {
        let protocol = self.source.open().await?;
        let Kit { directory, intake, orders, stop, lease, .. } = kit;
        let mappings: Vec<_> = self.mappings.into_iter().map(Arc::new).collect();
        let (results, results_rx) = mpsc::channel(ORDERS_MAX);
        let uplink =
            Uplink { directory, intake, lease, results, points: RefCell::default(), records: RefCell::default() };
        let (listings, listings_rx) = mpsc::channel(1);
        let stations = Stations::new(&protocol, &mappings, &self.kinds, &uplink);
        let district = self.district.as_deref();
        let ended = tokio::select! {
            () = Box::pin(stations.run(listings_rx, orders, &stop)) => Ok(()),
            never = Box::pin(roster::watch::<S::Protocol>(district, directory, listings)) => match never {},
            never = Box::pin(crate::points::declare(directory, || uplink.points.borrow().clone())) => match never {},
            never = Box::pin(uplink.store_records()) => match never {},
            Err(error) = Box::pin(uplink.answer_commands(results_rx)) => Err(error.into()),
        };
        protocol.close().await;
        ended
    }
}

fn check_pair<M: PlantMapping>(one: &M, other: &M) -> Result<(), String> {
    let shares_kind = one.kinds().iter().any(|kind| other.kinds().contains(kind));
    let are_both_written = one.writes() && other.writes();
    let (one, other) = (one.settings(), other.settings());
    if shares_kind && is_same_name(&one.model, &other.model) {
        return Err(format!("two mappings of one kind have the model `{}`: give one another `model`", one.model));
    }
    if are_both_written && one.outage_max != other.outage_max {
        return Err(format!(
            "`{}` and `{}` differ in `down.outage_max_s`: make them equal, or start a connector for each",
            other.model, one.model
        ));
    }
    Ok(())
}
