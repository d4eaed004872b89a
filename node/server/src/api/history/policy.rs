//! Reads and changes the policy for which devices keep long-term summaries of their history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_access::Permission;
use kvarter_actors::SUMMARY_POLICY;
use kvarter_actors::version::SUMMARIES_VERSION;
use kvarter_api::v1::{self, BatchGetTwinsRequest, UpdateSummaryPolicyRequest};
use kvarter_cluster::{Cluster, MetaView};
use kvarter_conventions::{DeviceName, short};
use prost::Message as _;
use tokio::time::timeout;
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::twins::batch;
use crate::api::{name, status};
use crate::history::{History, SummaryPolicy};

/// Maximum number of devices that the summary policy can list. Their names are stored in the meta group, which every
/// node holds in memory.
pub(super) const SELECTED_MAX: usize = 10_000;
/// Number of twins to read in one call of [`batch::get`].
const BATCH_TWINS: usize = 1_000;
/// Timeout for looking up the former names of moved devices. It lets callers read the summary policy (which devices
/// keep long-term summaries) even while a shard has no leader.
const NAMES_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn get(caller: &Caller, history: &History) -> Result<v1::SummaryPolicy, Status> {
    let cluster = caller.whole_city(&[Permission::Read])?.cluster();
    let meta = cluster.read_meta().await.map_err(|error| status::of_meta_error(&error))?;
    Ok(to_public(caller, &SummaryPolicy::of(&meta), history).await)
}

pub(super) async fn update(
    caller: &Caller,
    history: &History,
    request: UpdateSummaryPolicyRequest,
) -> Result<v1::SummaryPolicy, Status> {
    let cluster = caller.whole_city(&[Permission::Erase])?.cluster();
    status::check_count("add", request.add.len(), SELECTED_MAX, "devices")?;
    let remove = request.remove.iter().map(|name| Ok(name::parse_device(name, "remove")?.short()));
    let mut remove = remove.collect::<Result<BTreeSet<_>, Status>>()?;
    let mut add = about_people(caller, &request.add).await?;
    add_former_names(caller, &mut add, &mut remove).await?;

    let meta = cluster.read_meta().await.map_err(|error| status::of_meta_error(&error))?;
    if meta.version() < SUMMARIES_VERSION {
        return Err(status::not_leader("some nodes run a version without summaries, or the upgrade is held"));
    }
    let old = SummaryPolicy::of(&meta);
    let new = old.changed(request.enabled.map_or(old.is_off, |enabled| !enabled), &add, &remove);
    store_policy(cluster, &meta, &new).await?;
    Ok(to_public(caller, &new, history).await)
}

/// Extends `add` and `remove` with the devices' former names, under which their summaries from before a move are
/// stored. Removing only a former name is refused, since that would erase part of the history of a device that stays
/// selected.
async fn add_former_names(
    caller: &Caller,
    add: &mut BTreeMap<String, bool>,
    remove: &mut BTreeSet<String>,
) -> Result<(), Status> {
    let names = add.keys().chain(remove.iter()).cloned().collect();
    for record in caller.name_records(names).await? {
        let former_names = record.former_names.into_iter().map(|former| former.name);
        if remove.contains(&record.name) {
            if let Some(departure) = record.departure {
                return Err(status::of_failure(&departure.refusal()));
            }
            remove.extend(former_names);
        } else if let Some(&is_about_people) = add.get(&record.name) {
            add.extend(former_names.map(|name| (name, is_about_people)));
        }
    }
    Ok(())
}

/// Stores the summary policy `new`. Fails if the meta group's documents have changed since `meta` was read.
pub(crate) async fn store_policy(cluster: &Cluster, meta: &MetaView, new: &SummaryPolicy) -> Result<(), Status> {
    if new.devices.len().max(new.excluded.len()) > SELECTED_MAX {
        return Err(status::limit(format!("at most {SELECTED_MAX} devices can be selected, and as many removed")));
    }
    if *new != SummaryPolicy::of(meta) {
        let document = (SUMMARY_POLICY.to_owned(), Some(new.encode_to_vec().into()));
        let stored = cluster.put_documents(vec![document], Some(meta.documents_version)).await;
        stored.map_err(|error| status::of_meta_error(&error))?;
    }
    Ok(())
}

/// Maps the short name of each device to whether its kind collects data about people. Fails if a device is not
/// registered.
async fn about_people(caller: &Caller, names: &[String]) -> Result<BTreeMap<String, bool>, Status> {
    let distinct = names.iter().map(|name| Ok(name::parse_device(name, "add")?.to_string()));
    let distinct = Vec::from_iter(distinct.collect::<Result<BTreeSet<_>, Status>>()?);
    let catalog = caller.catalog();
    let mut selected = BTreeMap::new();
    for names in distinct.chunks(BATCH_TWINS) {
        let twins = batch::get(caller, BatchGetTwinsRequest { names: names.to_vec(), consistency: None }).await?.twins;
        let devices: Vec<_> = twins.into_iter().filter_map(|twin| twin.device).collect();
        if let Some(missing) = names.iter().find(|name| devices.iter().all(|device| device.name != **name)) {
            return Err(status::no_device(&short(missing)));
        }
        let is_about_people = |kind: &str| catalog.kind(kind).is_some_and(|kind| kind.is_about_people());
        selected.extend(devices.iter().map(|device| (short(&device.name), is_about_people(&device.kind))));
    }
    Ok(selected)
}

/// Returns `names` in their full form, without former names of devices that are also listed under a newer name. If a
/// shard does not answer in time, the former names are kept.
async fn without_former_names(caller: &Caller, names: &[String]) -> Vec<String> {
    let all: BTreeSet<String> = names.iter().cloned().collect();
    let mut present = all.clone();
    let read = Box::pin(caller.name_records(all.clone()));
    if let Ok(Ok(records)) = timeout(NAMES_TIMEOUT, read).await {
        for record in records {
            if record.departure.is_some_and(|departure| !departure.is_pending() && all.contains(&departure.to)) {
                present.remove(&record.name);
            }
        }
    }
    present.iter().map(|name| DeviceName::in_full(name)).collect()
}

async fn to_public(caller: &Caller, policy: &SummaryPolicy, history: &History) -> v1::SummaryPolicy {
    let devices = without_former_names(caller, &policy.devices).await;
    let removed_devices = without_former_names(caller, &policy.excluded).await;
    let settings = history.settings();
    v1::SummaryPolicy {
        enabled: !policy.is_off,
        devices,
        removed_devices,
        hourly_days: settings.hourly_days,
        daily_days: settings.daily_days,
        bytes_max: settings.summary_bytes,
        bytes: history.summary_bytes(),
    }
}
