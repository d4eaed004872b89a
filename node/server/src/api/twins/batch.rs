//! Reads the twins of many devices: grouped by shard, all shards at once.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};
use kvarter_actors::message;
use kvarter_api::v1::{BatchGetTwinsRequest, BatchGetTwinsResponse};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::conversion::twin;
use crate::api::{name, status};

/// Names in one request.
const NAMES_MAX: usize = 1_000;

/// The twins that exist, in the order of the request, and the names of the others.
pub(crate) async fn get(caller: &Caller, request: BatchGetTwinsRequest) -> Result<BatchGetTwinsResponse, Status> {
    let BatchGetTwinsRequest { names, consistency } = request;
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

/// The twins that exist, by their short names, and the age of the oldest in milliseconds.
pub(crate) async fn read(
    caller: &Caller,
    devices: &[DeviceName],
    consistency: Option<message::Consistency>,
) -> Result<(BTreeMap<String, message::Twin>, u32), Status> {
    let districts: BTreeSet<_> = devices.iter().map(DeviceName::district).collect();
    let found = districts.into_iter().map(async |district| Some((district, caller.shard_of(district).await.ok()?)));
    // A device in an unknown district does not exist.
    let shards: BTreeMap<_, _> = join_all(found).await.into_iter().flatten().collect();
    let mut groups: BTreeMap<ShardId, Vec<String>> = BTreeMap::new();
    for device in devices {
        if let Some(shard) = shards.get(device.district()) {
            groups.entry(*shard).or_default().push(device.short());
        }
    }
    let reads = groups.into_iter().map(|(shard, names)| caller.ask(shard, message::ReadTwins { names, consistency }));
    let reads = try_join_all(reads).await?;
    let age_ms = reads.iter().map(|read| read.age_ms).max().unwrap_or_default();
    let twins = reads.into_iter().flat_map(|read| read.twins).map(|twin| (twin.name.clone(), twin));
    Ok((twins.collect(), age_ms))
}
