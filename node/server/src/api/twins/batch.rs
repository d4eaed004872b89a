//! Reads the twins of many devices: grouped by shard, all shards at once.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};
use kvarter_access::Permission;
use kvarter_actors::message::{self, Failure, FailureReason};
use kvarter_api::v1::{BatchGetTwinsRequest, BatchGetTwinsResponse};
use kvarter_cluster::ShardId;
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{DeviceId, DeviceName, HOPS_MAX, district_of_short, short};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::conversion::twin;
use crate::api::{name, status};

/// Maximum number of names in one request.
pub(crate) const NAMES_MAX: usize = 1_000;
/// For this many seconds after a move began, reads of its device are told to retry, so that the device does not appear
/// to be retired.
const MOVE_WAIT_S: u64 = 10;

/// Returns the twins that exist, in the order of the request, and the names of those that do not. Only
/// [`get_with_moved`] looks up ids.
pub(crate) async fn get(caller: &Caller, request: BatchGetTwinsRequest) -> Result<BatchGetTwinsResponse, Status> {
    let BatchGetTwinsRequest { names, consistency, .. } = request;
    status::check_count("names", names.len(), NAMES_MAX, "names")?;
    let devices = name::parse_distinct_devices(&names, "names")?;
    let consistency = Some(twin::consistency_from_public(consistency));
    let (mut twins, age_ms) = read(caller, &devices, consistency).await?;
    let catalog = caller.catalog();
    let mut response = BatchGetTwinsResponse { age_ms, ..BatchGetTwinsResponse::default() };
    for (device, public) in devices.iter().zip(names) {
        match twins.remove(&device.short()) {
            Some(found) => response.twins.push(twin::to_public(found, &catalog, &caller.wording(), caller.now_s())),
            None => response.missing.push(public),
        }
    }
    Ok(response)
}

/// Reads the requested twins. If a device has moved to another name and the read is linearizable, the response also has
/// the twin under its new name. The caller needs no rights for the old name, since the new twin lists its former names
/// anyway.
pub(crate) async fn get_with_moved(
    caller: &Caller,
    mut request: BatchGetTwinsRequest,
) -> Result<BatchGetTwinsResponse, Status> {
    if !request.device_ids.is_empty() {
        if !request.names.is_empty() {
            return Err(status::invalid("device_ids", "cannot be combined with `names`"));
        }
        request.names = caller.registered_names(parse_ids(&request.device_ids)?).await?;
    }
    let is_linearizable = request.consistency.is_none_or(|consistency| consistency.staleness_max_ms == 0);
    let mut response = get(caller, request).await?;
    if !is_linearizable {
        return Ok(response);
    }
    let missing: BTreeSet<String> = response.missing.iter().map(|name| short(name)).collect();
    let (names, has_stalled_move) = present_names(caller, missing.clone()).await?;
    response.has_stalled_move = has_stalled_move;
    for twin in get(caller, BatchGetTwinsRequest { names, ..Default::default() }).await?.twins {
        for former in twin.former_names.iter().filter(|former| missing.contains(&short(&former.name))) {
            response.moved.insert(former.name.clone(), twin.clone());
        }
    }
    Ok(response)
}

fn parse_ids(texts: &[String]) -> Result<BTreeSet<DeviceId>, Status> {
    status::check_count("device_ids", texts.len(), NAMES_MAX, "ids")?;
    let parse =
        |text: &String| text.parse::<DeviceId>().map_err(|error| status::invalid("device_ids", error.to_string()));
    texts.iter().map(parse).collect()
}

/// Finds the current names of devices that may have moved away from `names` (`{district}/{device}`). Returns them in
/// the API's full form, and whether any move has been unfinished for too long.
async fn present_names(caller: &Caller, mut names: BTreeSet<String>) -> Result<(Vec<String>, bool), Status> {
    let rights = caller.rights();
    let is_visible = |departure: &message::Departure| {
        departure.is_bound_to(rights) || rights.allows_in(Permission::Read, district_of_short(&departure.from))
    };
    let mut has_stalled = false;
    let mut present = BTreeSet::new();
    for _ in 0..HOPS_MAX {
        if names.is_empty() {
            break;
        }
        for record in caller.name_records(std::mem::take(&mut names)).await? {
            let Some(departure) = record.departure else {
                present.insert(DeviceName::in_full(&record.name));
                continue;
            };
            if !departure.is_pending() {
                names.insert(departure.to);
            } else if caller.now_s().abs_diff(departure.time_us / SECOND_US) > MOVE_WAIT_S {
                has_stalled |= is_visible(&departure);
            } else if is_visible(&departure) {
                let text = "one of the devices is being moved: try again";
                return Err(status::of_failure(&Failure::new(FailureReason::Overloaded, text)));
            }
        }
    }
    Ok((Vec::from_iter(present), has_stalled))
}

/// Returns the twins that exist, by their short names, and the staleness of the stalest read in milliseconds.
pub(crate) async fn read(
    caller: &Caller,
    devices: &[DeviceName],
    consistency: Option<message::Consistency>,
) -> Result<(BTreeMap<String, message::Twin>, u32), Status> {
    let districts: BTreeSet<_> = devices.iter().map(DeviceName::district).collect();
    let found =
        districts.into_iter().map(async |district| Some((district, caller.shard_of_devices_in(district).await.ok()?)));
    // A device in an unknown district does not exist.
    let shards: BTreeMap<_, _> = join_all(found).await.into_iter().flatten().collect();
    let mut groups: BTreeMap<ShardId, Vec<String>> = BTreeMap::new();
    for device in devices {
        if let Some(shard) = shards.get(device.district()) {
            groups.entry(*shard).or_default().push(device.short());
        }
    }
    let reads = groups
        .into_iter()
        .map(|(shard, names)| caller.ask(shard, message::ReadTwins { names, consistency, with_past: false }));
    let reads = try_join_all(reads).await?;
    let age_ms = reads.iter().map(|read| read.age_ms).max().unwrap_or_default();
    let twins = reads.into_iter().flat_map(|read| read.twins).map(|twin| (twin.name.clone(), twin));
    Ok((twins.collect(), age_ms))
}
