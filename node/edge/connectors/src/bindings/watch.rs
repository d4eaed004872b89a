//! Reads the devices that are bound to a connector, and reads them again when a binding in the city has changed.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{ConnectorBinding, Device, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection};
use kvarter_kit::time;
use kvarter_records::lookup;
use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::directory::Directory;
use crate::health;
use crate::last_readings::LastReadings;

/// Pause between two checks for changed bindings. A check reads one number from each shard.
const CHECK_PAUSE: Duration = Duration::from_secs(1);

/// The parts of a bound twin that a connector needs. A whole twin is several times as large.
pub(crate) struct BoundTwin {
    /// All names of the device, the present one last.
    pub(crate) names: Vec<DeviceName>,
    pub(crate) device: Device,
    pub(crate) binding: ConnectorBinding,
    /// The id of the device's sensor, if that was exchanged.
    pub(crate) sensor_id: Option<String>,
    /// When a person last changed the address or exchanged the sensor, if anybody has.
    pub(crate) address_time: Option<Timestamp>,
    pub(crate) is_connected: bool,
    pub(crate) has_reported: bool,
    pub(crate) readings: LastReadings,
}

impl BoundTwin {
    pub(crate) fn of(twin: &Twin) -> Option<Self> {
        let names: Vec<_> = twin.names().collect();
        let device = twin.device.as_ref().filter(|_| !names.is_empty())?;
        let changes = [twin.binding.as_ref()?.address_time, twin.sensor.as_ref().and_then(|it| it.exchange_time)];
        Some(Self {
            names,
            address_time: changes.into_iter().flatten().map(time::from_message).max(),
            device: Device { properties: BTreeMap::new(), ..device.clone() },
            binding: twin.binding.as_deref()?.clone(),
            sensor_id: lookup::exchanged_id(twin).map(str::to_owned),
            is_connected: twin.is_connected(),
            has_reported: !twin.reported.is_empty(),
            readings: LastReadings::of(twin),
        })
    }

    pub(crate) fn name(&self) -> &DeviceName {
        self.names.last().expect("a twin has a name")
    }
}

pub(crate) struct BindingWatch {
    connector: DeviceName,
    /// The id of the cluster and the revisions of its shards at the last listing. `None` before the first one.
    listed: Option<(String, BTreeMap<u32, u64>)>,
    /// Whether a shard has not answered the last check, and may have a change.
    has_missed_shard: bool,
}

impl BindingWatch {
    pub(crate) fn new(connector: DeviceName) -> Self {
        Self { connector, listed: None, has_missed_shard: false }
    }

    /// Lists the connector's devices. Returns `None` if nothing has changed since the last call.
    pub(crate) async fn check(&mut self, client: &Client) -> Result<Option<Vec<BoundTwin>>, ApiError> {
        let revision = client.binding_revision().await?;
        let cluster = client.cluster_id();
        let is_known = |(listed_cluster, shards): &(String, BTreeMap<u32, u64>)| {
            *listed_cluster == cluster
                && revision.shards.iter().all(|(shard, number)| shards.get(shard) == Some(number))
        };
        self.has_missed_shard = self.listed.as_ref().is_some_and(|(_, shards)| revision.shards.len() < shards.len());
        if self.listed.as_ref().is_some_and(is_known) {
            return Ok(None);
        }
        let filter = TwinFilter { connector: self.connector.to_string(), ..TwinFilter::default() };
        let mut pages = client.twins(TwinSelection { filter, ..TwinSelection::default() });
        let mut twins = Vec::new();
        while let Some(page) = pages.next().await? {
            twins.extend(page.iter().filter_map(BoundTwin::of).filter(|twin| twin.device.kind != health::KIND));
        }
        self.listed = Some((cluster, revision.shards));
        Ok(Some(twins))
    }

    /// Sends each new listing to `listings`. A failed check is left to the next one, since other tasks report outages.
    pub(crate) async fn run(mut self, directory: &Directory<'_>, listings: mpsc::Sender<Vec<BoundTwin>>) -> ! {
        loop {
            sleep(CHECK_PAUSE).await;
            if directory.needs_listing.swap(false, Ordering::Relaxed) {
                self.listed = None;
            }
            let woke_at = directory.freeze_guard.woke_at();
            let Ok(listing) = Box::pin(self.check(directory.client)).await else { continue };
            // The reader of the listings may be busy, so the writes to lost devices are stopped here.
            directory.give_up_others(listing.as_deref().unwrap_or_default());
            if !self.has_missed_shard {
                directory.freeze_guard.note_check(woke_at);
            }
            if let Some(twins) = listing {
                // The send fails only if the connector is ending.
                drop(listings.send(twins).await);
            }
        }
    }
}
