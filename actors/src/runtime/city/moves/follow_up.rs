//! Background work of a shard's leader for device moves. It completes pending moves and notifies gateways of the new
//! names. After a restore, it also sends its decisions about arrivals to the source shards again, since they may have
//! been rolled back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join};
use kvarter_cluster::{LogIndex, NodeId};
use kvarter_conventions::district_of_short;
use tokio::time::sleep;

use super::STEP_DEVICES_MAX;
use crate::message::{self, Arrival, Delivery, Departure, Failure, shard_request::Request};
use crate::runtime::city::mailbox::{NO_SUCH_STREAM, WRITTEN};
use crate::runtime::shard::ShardContext;
use crate::{CallContext, City, ShardState, StreamId, recovery};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CALL_DEADLINE: Duration = Duration::from_secs(3);

/// Runs the background work for moves until the leadership ends.
pub(in crate::runtime::city) fn run(ctx: Arc<ShardContext>) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let city = City { inner: Arc::clone(&ctx.city) };
        let duties = join(poll_departures(&ctx, &city), reconcile_restore(&ctx, &city));
        ctx.stop.run_until_cancelled(Box::pin(duties)).await;
    })
}

fn context() -> CallContext {
    CallContext { deadline: CALL_DEADLINE, ..CallContext::default() }
}

async fn poll_departures(ctx: &ShardContext, city: &City) {
    let mut announced = Announced::new();
    // The log index of the last state in which there was nothing to do. Only later changes need to be checked.
    let mut seen = None;
    loop {
        let view = ctx.handle.view::<ShardState>();
        let epoch = view.state.epoch().0;
        let pending = pending_by_district(&view.state, seen);
        let due = notices(&view.state, seen, &announced);
        if pending.is_empty() && due.is_empty() {
            seen = Some(view.applied);
        }
        drop(view);
        join(complete(ctx, city, pending), announce(ctx, epoch, due, &mut announced)).await;
        sleep(POLL_INTERVAL).await;
    }
}

async fn complete(ctx: &ShardContext, city: &City, pending: BTreeMap<String, Vec<Departure>>) {
    let shard = ctx.handle.id();
    for (district, departures) in pending {
        if let Err(failure) = city.complete_moves(shard, &district, departures, &context()).await {
            tracing::warn!(%shard, %district, error = %failure.message, "devices are waiting for their new district");
        }
    }
}

fn pending_by_district(state: &ShardState, after: Option<LogIndex>) -> BTreeMap<String, Vec<Departure>> {
    let mut pending = BTreeMap::<String, Vec<Departure>>::new();
    for departure in departures(state, after).filter(|departure| departure.is_pending()) {
        pending.entry(district_of_short(&departure.to).to_owned()).or_default().push(departure.clone());
    }
    pending
}

fn departures(state: &ShardState, after: Option<LogIndex>) -> impl Iterator<Item = &Departure> {
    state.name_records(after).filter_map(|record| record.departure.as_ref())
}

/// Pairs of a moved device and a stream that no longer needs to be notified of the move.
type Announced = BTreeSet<(u32, bytes::Bytes)>;

/// Notifies gateways of the new names of moved devices. Without this notice, a device that is not reporting would get
/// no commands or desired values until its next reading.
async fn announce(ctx: &ShardContext, epoch: u64, due: BTreeMap<NodeId, Vec<Delivery>>, announced: &mut Announced) {
    for (node, notices) in due {
        for notices in notices.chunks(STEP_DEVICES_MAX) {
            let deliveries = message::Deliveries { shard: ctx.handle.id().0, epoch, deliveries: notices.to_vec() };
            let outcomes = ctx.send_deliveries(node, deliveries).await;
            if outcomes.is_empty() {
                break;
            }
            for (notice, outcome) in notices.iter().zip(outcomes) {
                if matches!(outcome, WRITTEN | NO_SUCH_STREAM) {
                    announced.insert((notice.device, notice.stream.clone()));
                }
            }
        }
    }
}

/// Returns the notices about completed moves that are still to be sent, by node. A stream that reconnected after the
/// departure gets one too, since the move may still have been pending then.
fn notices(state: &ShardState, after: Option<LogIndex>, announced: &Announced) -> BTreeMap<NodeId, Vec<Delivery>> {
    let mut notices = BTreeMap::<NodeId, Vec<Delivery>>::new();
    for departure in departures(state, after).filter(|departure| !departure.is_pending()) {
        for id in &departure.streams {
            let Some(stream) = StreamId::from_message(id).and_then(|id| state.stream(id)) else { continue };
            if stream.is_open && !announced.contains(&(departure.device, id.clone())) {
                notices.entry(stream.node).or_default().push(Delivery {
                    stream: id.clone(),
                    device: departure.device,
                    name: departure.from.clone(),
                    delivery: Some(message::delivery::Delivery::MovedTo(departure.to.clone())),
                });
            }
        }
    }
    notices
}

/// After a restore, notifies the source shards again of the devices that have moved to this shard, since their backups
/// may be older. Then records in the meta group that this shard is done. No commands or desired values are sent until
/// every restored shard has done so.
async fn reconcile_restore(ctx: &ShardContext, city: &City) {
    let shard = ctx.handle.id();
    let key = recovery::pending_moves(shard);
    let mut changes = city.cluster().meta_changes();
    while changes.wait_for(|meta| meta.documents.contains_key(&key)).await.is_ok() {
        repeat_arrivals(ctx, city).await;
        if let Err(error) = city.cluster().put_documents(vec![(key.clone(), None)], None).await {
            tracing::warn!(%shard, %error, "orders wait until the check of moved devices is recorded");
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn repeat_arrivals(ctx: &ShardContext, city: &City) {
    let mut remaining = arrivals_by_district(&ctx.handle.view::<ShardState>().state);
    while !remaining.is_empty() {
        for (district, arrivals) in std::mem::take(&mut remaining) {
            if let Err(failure) = settle(city, &district, &arrivals).await {
                tracing::warn!(%district, error = %failure.message, "a restored district may still have devices that have left it");
                remaining.insert(district, arrivals);
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn settle(city: &City, district: &str, arrivals: &[Arrival]) -> Result<(), Failure> {
    let source = city.assign_district(district).await?;
    for arrivals in arrivals.chunks(STEP_DEVICES_MAX) {
        let request = Request::SettleMoves(message::SettleMoves { arrivals: arrivals.to_vec() });
        city.send_step(source, request, &context()).await?;
    }
    Ok(())
}

fn arrivals_by_district(state: &ShardState) -> BTreeMap<String, Vec<Arrival>> {
    let mut arrivals = BTreeMap::<String, Vec<Arrival>>::new();
    for arrival in state.name_records(None).filter_map(|record| record.arrival.as_ref()).filter(|it| !it.is_refused()) {
        arrivals.entry(district_of_short(&arrival.from).to_owned()).or_default().push(arrival.clone());
    }
    arrivals
}
