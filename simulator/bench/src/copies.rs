//! A town's own load: copies of its devices, in districts that are reserved for drills.
//!
//! Start at [`TownModel`], which counts the originals, then [`Copies::prepare`]. `behaviour` says what a copy reports,
//! `values` generates that, `devices` is the pure state of one gateway's copies, and `gateway` connects it. No name,
//! label, place or value of an original is kept anywhere here.
mod behaviour;
mod devices;
mod gateway;
mod model;
mod tally;
#[cfg(test)]
mod tests;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_api::{Client, DeviceName, v1};
use kvarter_conventions::last_part;
use kvarter_records::catalog::Kinds;
use kvarter_simulator::{Draw, SampleTown, register_each};

use crate::drill_districts::{data_shards, drill_device, drill_districts, ensure_district, shard_of};
use behaviour::Behaviour;
use devices::{CopiedDevice, CopiedDevices};
pub(crate) use gateway::{CopyGateway, CopyOutcome};
pub use model::{ModelSource, TownModel};
pub use tally::{TalliedAttributes, Tally};

const NAME_PREFIX: &str = "copy-";
/// Places in each drill district that stay free for a drill's other devices.
const OTHER_DEVICES: u32 = 6_000;
/// With less capacity in each, copies would need too many districts, which cannot be removed.
const DISTRICT_COPIES_MIN: u32 = 1_000;

/// Copies that are registered and attached, ready to report with a [`Load`](crate::Load).
#[derive(Debug)]
pub struct Copies {
    pub(crate) gateways: Vec<CopyGateway>,
    shards: BTreeMap<String, u32>,
    tallied: TalliedAttributes,
}

impl Copies {
    /// Adds the [missing kinds](TownModel::missing_kinds), registers the copies, and attaches them to at most
    /// `gateways` streams. The caller removes copies and kinds again, also after an error.
    pub async fn prepare(client: &Client, model: &TownModel, gateways: u32, seed: u64) -> anyhow::Result<Self> {
        ensure!(gateways > 0, "copies need at least one gateway");
        let status = client.cluster_status().await?;
        let capacity = district_capacity(&status)?;
        for name in model.missing_kinds(client).await? {
            let added = client.put_kind(model.kinds[&name].clone()).await;
            added.with_context(|| format!("the kind `{name}` cannot be added to the cluster"))?;
        }
        // The cluster's kinds come last and so take precedence. The answering node may not know the new ones yet.
        let known = client.kinds().await?;
        let kinds = Kinds::new(model.kinds.values().cloned().chain(known));
        let mut districts = FreePlaces::new(drill_districts(client).await?, capacity);
        let shards = choose_shards(&status, model.districts())?;

        let mut copies = Vec::with_capacity(model.devices());
        let mut signals = BTreeSet::new();
        for (original, counts) in &model.counts {
            let kind = kinds.named(&original.kind).expect("a model has the kinds of its devices");
            let behaviour = Arc::new(Behaviour::new(kind, &original.reported)?);
            signals.extend(behaviour.sources.iter().filter_map(|source| source.signal));
            for (district, count) in counts {
                for _ in 0..*count {
                    let drill_district = districts.take(client, shards[district]).await?;
                    let number = u32::try_from(copies.len())?;
                    let name = DeviceName::new(&drill_district, &format!("{NAME_PREFIX}{number}"))?;
                    copies.push(CopiedDevice::new(name, number, Arc::clone(&behaviour), seed));
                }
            }
        }
        register_each(client, copies.iter().map(registration)).await?;
        let tallied = TalliedAttributes(copies.iter().map(|copy| Arc::clone(&copy.behaviour)).collect());

        let village = SampleTown::new(seed, &Vec::from_iter(signals), Timestamp::try_from(client.clock().now())?);
        let gateways = gateways.min(u32::try_from(copies.len())?);
        let mut shares: Vec<Vec<CopiedDevice>> = (0..gateways).map(|_| Vec::new()).collect();
        for (index, copy) in copies.into_iter().enumerate() {
            shares[index % gateways as usize].push(copy);
        }
        let mut opened = Vec::new();
        for (number, share) in (0..).zip(shares) {
            let devices = CopiedDevices::new(share, village.clone());
            let reconnect_pause = gateway::first_reconnect(gateways, Draw::planted(!seed, number));
            opened.push(CopyGateway::open(&client.separate(), devices, reconnect_pause).await?);
        }
        Ok(Self { gateways: opened, shards, tallied })
    }

    /// The shard of the copies of each of the model's districts.
    pub fn shards(&self) -> &BTreeMap<String, u32> {
        &self.shards
    }

    /// Which values in the feed belong in a [`Tally`].
    pub fn tallied(&self) -> TalliedAttributes {
        self.tallied.clone()
    }
}

fn number_of(name: &str) -> Option<u32> {
    last_part(name).strip_prefix(NAME_PREFIX)?.parse().ok()
}

fn registration(copy: &CopiedDevice) -> v1::Device {
    drill_device(copy.name.as_str(), &copy.behaviour.kind)
}

/// How many copies a drill district takes. Fails if the cluster cannot host copies.
pub(crate) fn district_capacity(status: &v1::ClusterStatus) -> anyhow::Result<u32> {
    let needed = OTHER_DEVICES + DISTRICT_COPIES_MIN;
    let allowed = status.district_devices_max;
    ensure!(allowed >= needed, "copies need a `district_devices_max` of at least {needed}; the cluster has {allowed}");
    Ok(allowed - OTHER_DEVICES)
}

/// The shard of each district: its own if the cluster has it, otherwise the shards in turn.
fn choose_shards(status: &v1::ClusterStatus, districts: Vec<String>) -> anyhow::Result<BTreeMap<String, u32>> {
    let all = data_shards(status);
    let mut in_turn = all.iter().copied().cycle();
    let with_shard = |district: String| {
        let shard = shard_of(status, &district).or_else(|| in_turn.next());
        Ok((district, shard.context("the cluster has no shards yet: see `kvarter cluster status`")?))
    };
    districts.into_iter().map(with_shard).collect()
}

/// The free capacity for copies in `drill-0` and the following districts.
struct FreePlaces {
    /// The shard and the free places of each.
    districts: Vec<(u32, u32)>,
    capacity: u32,
}

impl FreePlaces {
    fn new(shards: Vec<u32>, capacity: u32) -> Self {
        Self { districts: shards.into_iter().map(|shard| (shard, capacity)).collect(), capacity }
    }

    /// The id of a drill district on `wanted` for one more copy. Creates districts if those of the shard are full.
    async fn take(&mut self, client: &Client, wanted: u32) -> anyhow::Result<String> {
        loop {
            for (number, (shard, free)) in self.districts.iter_mut().enumerate() {
                if *shard == wanted && *free > 0 {
                    *free -= 1;
                    return Ok(format!("drill-{number}"));
                }
            }
            let shard = ensure_district(client, self.districts.len()).await?;
            self.districts.push((shard, self.capacity));
        }
    }
}
