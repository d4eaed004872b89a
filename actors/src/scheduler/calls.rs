//! Fetches what a shard's scheduler needs from other shards: schedules, sensor values and device counts. Any
//! sufficiently fresh replica may answer, usually the one on this node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, join3};
use kvarter_cluster::ShardId;
use kvarter_conventions::{FORMER_NAMES_MAX, district_of_short};

use super::planner::{Answers, Questions};
use crate::CITY;
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::runtime::city::CallContext;
use crate::runtime::shard::ShardContext;

/// Deadline for one call. An unresponsive shard delays the answers of all other shards by this long.
const CALL_MAX: Duration = Duration::from_secs(2);

const CONSISTENCY: Option<message::Consistency> = Some(message::Consistency { staleness_max_ms: 2_000 });

/// Maximum number of sensors or documents in one request. Even at their largest, this many fit into a message between
/// nodes.
const ITEMS_PER_CALL: usize = 500;

pub(super) async fn ask(ctx: Arc<ShardContext>, questions: Questions) -> Answers {
    let Questions { known_records, sensors, uncounted } = questions;
    let answers = join3(read_records(&ctx, known_records), read_sensors(&ctx, sensors), count(&ctx, uncounted));
    let (records, sensors, counts) = Box::pin(answers).await;
    Answers { records, sensors, counts: counts.unwrap_or_default() }
}

async fn read_records(ctx: &ShardContext, known: BTreeMap<u32, u64>) -> Option<message::SchedulesRead> {
    let shard = other_shard(ctx, CITY)?;
    match call(ctx, shard, Request::ReadSchedules(message::ReadSchedules { known, consistency: CONSISTENCY })).await? {
        Reply::SchedulesRead(read) => Some(read),
        _ => None,
    }
}

async fn read_sensors(ctx: &ShardContext, names: Vec<String>) -> Vec<(String, Option<message::Twin>)> {
    let mut by_shard = BTreeMap::<ShardId, Vec<String>>::new();
    let mut sensors = Vec::new();
    for name in names {
        match other_shard(ctx, district_of_short(&name)) {
            Some(shard) => by_shard.entry(shard).or_default().push(name),
            // The planner only asks for sensors that its own shard lacks, so a sensor in no other shard does not exist.
            None => sensors.push((name, None)),
        }
    }
    let mut reads = Vec::new();
    for (shard, names) in by_shard {
        reads.extend(names.chunks(ITEMS_PER_CALL).map(|names| read_twins(ctx, shard, names.to_vec())));
    }
    sensors.extend(join_all(reads).await.into_iter().flatten());
    sensors
}

/// Reads the twins that have `names`, or had them before a rename. A name whose read fails is left out.
async fn read_twins(ctx: &ShardContext, shard: ShardId, names: Vec<String>) -> Vec<(String, Option<message::Twin>)> {
    let mut sensors = Vec::new();
    // Each name in a schedule, with the name to which it is known to lead.
    let mut unread: Vec<(String, String)> = names.into_iter().map(|name| (name.clone(), name)).collect();
    for _ in 0..=FORMER_NAMES_MAX {
        let names = unread.iter().map(|(_, latest)| latest.clone()).collect();
        let request = Request::ReadTwins(message::ReadTwins { names, consistency: CONSISTENCY, with_past: false });
        let Some(Reply::TwinsRead(read)) = call(ctx, shard, request).await else { break };
        let twins: BTreeMap<_, _> = read.twins.into_iter().map(|twin| (twin.name.clone(), twin)).collect();
        for (name, latest) in std::mem::take(&mut unread) {
            match read.moved.get(&latest).filter(|moved| district_of_short(&moved.to) == district_of_short(&name)) {
                Some(moved) => unread.push((name, moved.to.clone())),
                None => sensors.push((name, twins.get(&latest).cloned())),
            }
        }
        if unread.is_empty() {
            break;
        }
    }
    sensors
}

/// Counts the devices that each schedule selects in the other shards. Returns `None` unless all of them answer.
async fn count(
    ctx: &ShardContext,
    schedules: Vec<message::ScheduleContent>,
) -> Option<Vec<(message::ScheduleContent, usize)>> {
    let shards: Vec<ShardId> = ctx.city.cluster.meta().shards.keys().copied().collect();
    let mut totals = vec![0_usize; schedules.len()];
    for (schedules, totals) in schedules.chunks(ITEMS_PER_CALL).zip(totals.chunks_mut(ITEMS_PER_CALL)) {
        for &shard in &shards {
            if shard == ctx.handle.id() {
                continue;
            }
            let documents = schedules.iter().map(|schedule| schedule.document.clone()).collect();
            let request = Request::CountScheduled(message::CountScheduled { documents, consistency: CONSISTENCY });
            let Reply::ScheduledCounted(counted) = call(ctx, shard, request).await? else { return None };
            for (total, devices) in totals.iter_mut().zip(counted.devices) {
                *total += usize::try_from(devices).ok()?;
            }
            // A local replica answers without ever suspending, so yield to let other tasks use the thread.
            tokio::task::yield_now().await;
        }
    }
    Some(schedules.into_iter().zip(totals).collect())
}

/// Returns the shard of `district`, or `None` if the district is in this shard or does not exist.
fn other_shard(ctx: &ShardContext, district: &str) -> Option<ShardId> {
    ctx.city.cluster.meta().districts.get(district).copied().filter(|shard| *shard != ctx.handle.id())
}

/// Calls another shard. A failure is ignored, since the planner asks again, and a shard that keeps failing raises the
/// alarm `shard_unchecked`.
async fn call(ctx: &ShardContext, shard: ShardId, request: Request) -> Option<Reply> {
    let context = CallContext { deadline: CALL_MAX, ..CallContext::default() };
    Box::pin(ctx.city.call(Box::new(message::ShardRequest::new(shard, request)), context)).await.ok()
}
