//! The districts that are reserved for drills: creates them, checks that they are free, and retires their devices.
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures::StreamExt as _;
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection, v1};
use kvarter_conventions::{DRILL_LABEL, is_in_drill_district, short};
use kvarter_kit::{META_SHARD, or_empty};
use kvarter_simulator::register;
use tokio::time::{Instant, sleep};

use crate::LoadPlan;

/// Districts cannot be removed, so their number is limited.
const DISTRICTS_MAX: usize = 1_000;
/// Until the answering node knows a new district.
const STATUS_TIMEOUT: Duration = Duration::from_secs(30);
const STATUS_PAUSE: Duration = Duration::from_millis(50);
/// The client does not repeat a retirement whose outcome is unknown.
const RETIRE_ATTEMPTS: u32 = 3;
/// Kinds of the class `device` that stand for a program or a channel.
const VIRTUAL_KINDS: [&str; 2] = ["connector", "citizen_reports"];

/// A registration with the drill label. `name` is the full name.
pub fn drill_device(name: &str, kind: &str) -> v1::Device {
    v1::Device { name: name.to_owned(), kind: kind.to_owned(), labels: drill_labels(), ..v1::Device::default() }
}

fn drill_labels() -> BTreeMap<String, String> {
    BTreeMap::from([(DRILL_LABEL.to_owned(), true.to_string())])
}

/// For a twin of the class `device`.
pub(crate) fn is_real(name: &str, kind: &str) -> bool {
    !is_in_drill_district(name) && !VIRTUAL_KINDS.contains(&kind)
}

pub(crate) fn all_devices() -> TwinSelection {
    TwinSelection { class: v1::KindClass::Device, ..TwinSelection::default() }
}

pub(crate) fn data_shards(status: &v1::ClusterStatus) -> BTreeSet<u32> {
    status.shards.iter().map(|shard| shard.shard).filter(|shard| *shard != META_SHARD).collect()
}

pub(crate) fn shard_of(status: &v1::ClusterStatus, district: &str) -> Option<u32> {
    let has_id = |known: &&v1::DistrictStatus| known.name.strip_prefix("districts/") == Some(district);
    status.districts.iter().find(has_id).map(|known| known.shard)
}

/// Makes sure that `drill-0` and the following districts exist until every shard has one. Returns the shard of each.
pub async fn drill_districts(client: &Client) -> anyhow::Result<Vec<u32>> {
    let mut uncovered = data_shards(&client.cluster_status().await?);
    ensure!(!uncovered.is_empty(), "the cluster has no shards yet: see `kvarter cluster status`");
    let mut shards = Vec::new();
    while !uncovered.is_empty() {
        let shard = ensure_district(client, shards.len()).await?;
        uncovered.remove(&shard);
        shards.push(shard);
    }
    Ok(shards)
}

/// The shard of `drill-{number}`. The cluster puts a new district on the shard with the fewest.
pub(crate) async fn ensure_district(client: &Client, number: usize) -> anyhow::Result<u32> {
    ensure!(number < DISTRICTS_MAX, "the drill needs more than {DISTRICTS_MAX} districts: use fewer devices");
    let district = format!("drill-{number}");
    if let Some(shard) = shard_of(&client.cluster_status().await?, &district) {
        return Ok(shard);
    }
    // Only a registration creates a district.
    let first = DeviceName::new(&district, "first")?;
    register(client, vec![drill_device(first.as_str(), LoadPlan::KIND)]).await?;
    client.retire(&first).await?;
    let deadline = Instant::now() + STATUS_TIMEOUT;
    loop {
        if let Some(shard) = shard_of(&client.cluster_status().await?, &district) {
            return Ok(shard);
        }
        ensure!(Instant::now() < deadline, "the new district {district} is missing in `kvarter cluster status`");
        sleep(STATUS_PAUSE).await;
    }
}

/// Retires the labelled twins in drill districts with their services and work orders, and deletes the kinds that were added
/// for them. Safe to repeat.
pub async fn remove_drill_devices(client: &Client, added_kinds: &[String]) -> anyhow::Result<()> {
    let mut attempts = 1;
    while let Err(error) = retire_all(client).await {
        if attempts == RETIRE_ATTEMPTS || matches!(error, ApiError::Rejected { .. }) {
            return Err(error).context("drill devices remain");
        }
        attempts += 1;
    }
    for kind in added_kinds {
        or_empty(client.delete_kind(kind).await).with_context(|| format!("the kind `{kind}` remains"))?;
    }
    Ok(())
}

async fn retire_all(client: &Client) -> Result<(), ApiError> {
    let districts = client.cluster_status().await?.districts;
    for district in districts.iter().filter(|it| is_in_drill_district(&it.name)).filter_map(|it| it.name.parse().ok()) {
        let all = TwinSelection { district: Some(district), ..TwinSelection::default() };
        retire(client, all.clone(), is_of_drill).await?;
        retire(client, TwinSelection { class: v1::KindClass::Service, ..all.clone() }, |_| true).await?;
        retire(client, all, |record| record.kind == "work_order").await?;
    }
    Ok(())
}

async fn retire(client: &Client, selection: TwinSelection, is_meant: fn(&v1::Device) -> bool) -> Result<(), ApiError> {
    let mut pages = client.twins(selection);
    while let Some(twins) = or_empty(pages.next().await)? {
        let meant = twins.into_iter().filter_map(|twin| twin.device).filter(is_meant);
        let mut outcomes = pin!(client.retire_all(meant.filter_map(|device| device.name.parse().ok()).collect(), true));
        while let Some((_, outcome)) = outcomes.next().await {
            outcome?;
        }
    }
    Ok(())
}

fn is_of_drill(device: &v1::Device) -> bool {
    is_in_drill_district(&device.name) && device.labels.get(DRILL_LABEL).is_some_and(|value| value == "true")
}

/// Fails if a drill district has a device.
pub async fn require_no_drill(client: &Client) -> anyhow::Result<()> {
    for district in client.cluster_status().await?.districts {
        if !is_in_drill_district(&district.name) {
            continue;
        }
        let mut pages = client.twins(TwinSelection { district: Some(district.name.parse()?), ..all_devices() });
        while let Some(twins) = or_empty(pages.next().await)? {
            let Some(device) = twins.into_iter().find_map(|twin| twin.device) else { continue };
            let name = short(&device.name);
            let retire = format!("kvarter twin retire --with-holds --district {}", short(&district.name));
            if is_of_drill(&device) {
                bail!(
                    "`{name}` belongs to another drill. If that drill is running, wait for its end. If it was killed, \
                     run `kvarter-chaos heal`, or `{retire} --label {DRILL_LABEL}=true` for each drill district"
                );
            }
            bail!(
                "`{name}` is in a district that is reserved for drills, but lacks the label `{DRILL_LABEL}=true`. If it \
                 is your device, register it in another district; a drill of a release before 0.2.0 may also have left \
                 it. Then run `{retire}`"
            );
        }
    }
    Ok(())
}

/// The number of the town's devices, without services, records, connectors and the devices of drills.
pub async fn count_real_devices(client: &Client) -> anyhow::Result<u64> {
    let mut count = 0;
    let mut pages = client.twins(all_devices());
    while let Some(twins) = pages.next().await? {
        let devices = twins.into_iter().filter_map(|twin| twin.device);
        count += devices.filter(|device| is_real(&device.name, &device.kind)).count() as u64;
    }
    Ok(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_of_a_drill_has_both_the_district_and_the_label() {
        let own = drill_device("districts/drill-0/devices/a", "probe");
        assert!(is_of_drill(&own));
        assert!(!is_of_drill(&v1::Device { labels: BTreeMap::new(), ..own }));
        assert!(!is_of_drill(&drill_device("districts/drill-hall/devices/a", "probe")));
    }
}
