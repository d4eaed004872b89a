//! Lamps that are moved between districts while they report and are held. Each node reports for one of them and holds it,
//! and moves any. [`super::verification::MoveAudit`] checks their twins.
//!
//! They call the shards directly, so the gateway protocol is not involved.

use std::time::Duration;

use kvarter_actors::message::{self, DeviceMove, ReadingOutcome, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{AttributeNumber, City, DeviceNumber, Priority, StreamId, ValueRef};
use kvarter_cluster::ShardId;
use kvarter_conventions::district_of_short;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::sleep;

use super::call::{call, context};
use super::context::{Context, DISTRICTS, GATEWAYS, NODES, Phase};
use super::desk::level_patch;
use super::gateway::{self, CLIENT, KIND};
use super::history::{Observation, SentReading};

/// `dimmingLevel` of a luminaire.
pub(super) const REPORTED: AttributeNumber = AttributeNumber(1);
/// The chance that another device is registered under the new name at about the same time.
const CONTEST_CHANCE: f64 = 0.2;
/// A name that another device may take is the lamp's usual name, followed by this and a number.
const SPARE: &str = "-spare-";

/// It also identifies the lamp after its moves.
fn first_name(lamp: u64) -> String {
    format!("{}/mobile-{lamp}", DISTRICTS[0])
}

/// Returns the name under which the checks list a lamp's readings, which is its district's usual name for it. A rename may
/// overtake a reading, so the sender cannot know under which of the two names it is stored.
pub(super) fn usual_name(name: &str) -> String {
    name.split_once(SPARE).map_or(name, |(usual, _)| usual).to_owned()
}

async fn next_turn(ctx: &Context, pause_ms: u64) {
    sleep(Duration::from_millis(pause_ms)).await;
    ctx.until(|ctx| matches!(ctx.phase(), Phase::Load | Phase::Healed)).await;
}

/// Reports for the lamp of `node`, and holds it at rising levels.
pub(super) async fn use_lamp(ctx: &Context, city: &City, node: u64, mut random: StdRng) {
    let lamp = first_name(node);
    if ctx.history.lock().moves.name_of(&lamp).is_none() {
        gateway::register(city, DISTRICTS[0], &lamp).await;
        ctx.history.lock().moves.add(&lamp);
    }
    loop {
        next_turn(ctx, random.random_range(10..400)).await;
        ctx.node(node).calls += 1;
        if let Some((shard, twin)) = read(ctx, city, &lamp).await {
            let level = ctx.fresh_value();
            if random.random_bool(0.3) {
                if hold(city, shard, &twin, level).await {
                    ctx.history.lock().moves.note_hold(&lamp, level);
                }
            } else if report(ctx, city, StreamId(node.into()), &twin, level).await == Some(ReadingOutcome::Stored) {
                ctx.history.lock().moves.note_reading(&lamp, level);
            }
        }
        ctx.node(node).calls -= 1;
    }
}

async fn read(ctx: &Context, city: &City, lamp: &str) -> Option<(ShardId, message::Twin)> {
    let name = ctx.history.lock().moves.name_of(lamp)?;
    let shard = city.shard_of(district_of_short(&name))?;
    match call(city, shard, Request::ReadTwin(message::ReadTwin { name, consistency: None })).await {
        Ok(Reply::TwinRead(read)) => Some((shard, read.twin?)),
        _ => None,
    }
}

/// The version keeps a delayed hold from replacing a later one.
async fn hold(city: &City, shard: ShardId, twin: &message::Twin, level: u32) -> bool {
    let priority = Priority::Operator.to_message();
    let patch = message::PatchDesired { priority, if_version: twin.version, ..level_patch(&twin.name, level) };
    call(city, shard, Request::PatchDesired(patch)).await.is_ok()
}

/// The reading is checked like those of gateways, in the feed and in history. `None`: it was not answered.
async fn report(ctx: &Context, city: &City, id: StreamId, twin: &message::Twin, level: u32) -> Option<ReadingOutcome> {
    let shard = city.shard_of(district_of_short(&twin.name))?;
    let observed_us = ctx.time.now_us();
    let open = message::OpenStream {
        stream: id.to_message(),
        client: CLIENT.to_owned(),
        node: city.cluster().node().0,
        issued_us: observed_us,
        unused: true,
        ..Default::default()
    };
    let Ok(Reply::StreamOpened(totals)) = call(city, shard, Request::OpenStream(open)).await else { return None };
    let value = f64::from(level) / 1_000.0;
    let mut readings = message::Readings::default();
    readings.push(DeviceNumber(twin.device), REPORTED, observed_us, ValueRef::Number(value));
    let submit = message::SubmitReadings {
        stream: id.to_message(),
        previous: totals.sequence,
        sequence: totals.sequence + 1,
        readings: Some(readings),
        ..Default::default()
    };
    let observation = Observation { device: usual_name(&twin.name), attribute: REPORTED.0.into(), observed_us };
    let index = {
        let mut history = ctx.history.lock();
        let batches = history.batches.entry(GATEWAYS).or_default();
        batches.push(vec![SentReading { observation, value, alias: 0, shard: shard.0, is_acknowledged: false }]);
        batches.len() - 1
    };
    let Ok(Reply::ReadingsSubmitted(submitted)) = call(city, shard, Request::SubmitReadings(submit)).await else {
        return None;
    };
    let outcome = submitted.outcomes().next()?;
    ctx.history.lock().batches.entry(GATEWAYS).or_default()[index][0].is_acknowledged =
        outcome != ReadingOutcome::Rejected;
    Some(outcome)
}

/// Moves lamps through `city`. It repeats nothing, so the cluster has to complete what fails.
pub(super) async fn move_lamps(ctx: &Context, city: &City, node: u64, mut random: StdRng) {
    loop {
        next_turn(ctx, random.random_range(10..1_000)).await;
        let lamp = random.random_range(1..=NODES);
        let Some(from) = ctx.history.lock().moves.name_of(&first_name(lamp)) else { continue };
        let district = DISTRICTS[random.random_range(0..DISTRICTS.len())];
        let is_contested = random.random_bool(CONTEST_CHANCE);
        let to = if is_contested {
            let name = format!("{district}/mobile-{lamp}{SPARE}{}", ctx.fresh_value());
            ctx.history.lock().spare_names.insert(name.clone());
            name
        } else {
            format!("{district}/mobile-{lamp}")
        };
        if from == to {
            continue;
        }
        let contest = async {
            if is_contested {
                sleep(Duration::from_millis(random.random_range(0..60))).await;
                occupy(city, &to).await;
            }
        };
        ctx.node(node).calls += 1;
        let (moved, ()) = futures::future::join(relocate(city, &from, &to), contest).await;
        ctx.node(node).calls -= 1;
        ctx.note(&format!("move of {from} to {to}: {:?}", moved.map_err(|failure| failure.message)));
    }
}

async fn relocate(city: &City, from: &str, to: &str) -> Result<(), message::Failure> {
    let mut asked = DeviceMove { from: from.to_owned(), to: to.to_owned(), ..DeviceMove::default() };
    asked.confirmed_holds = city.move_devices(vec![asked.clone()], true, context()).await?.remove(0).holds;
    city.move_devices(vec![asked], false, context()).await?.remove(0).failure.map_or(Ok(()), Err)
}

async fn occupy(city: &City, name: &str) {
    let Some(shard) = city.shard_of(district_of_short(name)) else { return };
    let other = message::DeviceRegistration { name: name.to_owned(), kind: KIND.to_owned(), ..Default::default() };
    let register = message::RegisterDevices { devices: vec![other], ..Default::default() };
    // The move must be right whether or not this succeeds.
    drop(call(city, shard, Request::RegisterDevices(register)).await);
}
