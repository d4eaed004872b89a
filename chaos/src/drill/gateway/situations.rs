//! Causes the situation of each rule, and checks what the gateway does.
//!
//! Each calls [`Round::mark_caused`] when it has seen its situation occur. A violation before that breaks no rule, and
//! leaves this one unchecked.
use std::ops::Range;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::connect_response::Message;
use kvarter_api::v1::{CommandDelivery, DesiredAttribute, DesiredState, HandBack, Priority};

use super::round::{Round, STEP_MAX_S};
use super::tap::{Loss, SMALL_BATCH, SMALL_WINDOW, timestamp};
use super::{NORTH, SOUTH, broken};
use crate::check::{Ending, HoldEnd, PlantHistory, Violation, check_effects, violation_of_release};

const SPEED_NUMBER: u32 = 1;
/// Speeds, percent: of an operator's hold, of the hold before it, of the value below it, and of a deposed leader.
const HELD: f64 = 70.0;
const REPLACED: f64 = 60.0;
const FOLLOWING: f64 = 30.0;
const STALE: f64 = 13.0;
const LATE_BY: Duration = Duration::from_secs(2);
/// To make the epochs of the shards differ. Both rise if one node leads both.
const ELECTIONS_MAX: usize = 5;
/// Enough for pings every 10 s with a timeout of 10 s.
const LEAVE_MAX_S: u64 = 30;
/// Of connection attempts in an outage, on average. A pause of 100 ms stays below it.
const ATTEMPTS_PER_S_MAX: f64 = 12.0;
const STALL_S: u64 = 2;
/// Lengths of a hold that is replaced. The next one is used if the machine was too slow to replace it before its end.
const FIRST_HOLDS_S: [u64; 3] = [2, 10, 30];
/// The hold that replaces it is this much longer.
const EXTENSION: Duration = Duration::from_secs(4);
/// After its `until_time`, a gateway keeps a value this long, so that the cluster can renew it without a gap.
const GRACE: Duration = Duration::from_secs(3);
/// A gateway's timer may be this much early.
const TIMER_ERROR_MAX: Duration = Duration::from_millis(500);

pub(super) async fn readings(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.mark_caused();
    round.expect_start().await?;
    for _ in 0..3 {
        round.expect_readings().await?;
    }
    Ok(())
}

pub(super) async fn commands(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    for pump in [NORTH, SOUTH] {
        let command = round.deliver(pump).await?;
        round.mark_caused();
        round.expect_execution(pump, &command.id).await?;
        let missing = format!("the command {} was not acknowledged as succeeded", command.id);
        round.expect(&missing, |tap| tap.answers(&command) > 0).await?;
    }
    Ok(())
}

pub(super) async fn resume(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    for loss in [Loss::Acknowledgement, Loss::Batch] {
        let lost = round.lose_reading(loss).await?;
        round.mark_caused();
        let next = round.expect_connection_after(lost).await?;
        let lost = round.tap().connections[lost].clone();
        let next = round.tap().connections[next].clone();
        ensure!(next.open.stream == lost.stream, broken("the next `open` did not have the id from `StreamOpened`"));
        let before = lost.open.connection;
        let number = next.open.connection;
        ensure!(number == 0 || number > before, broken(format!("`connection` was {before}, and then {number}")));
        round.expect_readings().await?;
        ensure!(!next.has_first, broken("a pump was attached again on the same stream with `first` set"));
    }
    expect_pauses_in_outage(round).await?;
    lose_half_of_backlog(round).await
}

/// The outage continues afterwards, with a backlog of one reading of each pump.
async fn expect_pauses_in_outage(round: &mut Round<'_>) -> anyhow::Result<()> {
    let start = round.tap().elapsed();
    let earlier = round.relays.attempts();
    round.report_in_outage(1).await?;
    let attempts = round.relays.attempts() - earlier;
    let length_s = round.tap().elapsed().saturating_sub(start).as_secs_f64();
    let seen = format!("the gateway tried to connect {attempts} times in an outage of {length_s:.1} s");
    round.tap().log("check", &seen);
    let excess = broken(format!("{seen}; the limit is {ATTEMPTS_PER_S_MAX} per second"));
    ensure!(attempts as f64 <= ATTEMPTS_PER_S_MAX * length_s, excess);
    Ok(())
}

/// Ends the outage. Only the first pump's shard gets its part of the backlog before the connection breaks again.
async fn lose_half_of_backlog(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.tap().faults.loses_south = true;
    round.relays.cut();
    // Not required: a gateway with one batch in flight may be waiting for the other shard.
    round.wait(STEP_MAX_S, |tap| tap.readings.is_last_acknowledged(NORTH)).await?;
    // The command follows the acknowledgement, so its execution proves that one's arrival.
    round.execute(NORTH).await?;
    round.tap().faults.loses_south = false;
    round.relays.cut();
    round.expect_readings().await.context("after an outage, only one shard acknowledged its part of the readings")
}

pub(super) async fn repeated_command(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.tap().faults.loss = Some(Loss::Answer);
    let first = round.execute(NORTH).await?;
    round.expect("the command was not acknowledged", |tap| tap.faults.loss.is_none()).await?;
    round.tap().faults.inserted = Some(first.clone());
    expect_inserted_ignored(round).await?;
    round.expect(&format!("the repeat of {} was not acknowledged", first.id), |tap| tap.answers(&first) > 1).await
}

pub(super) async fn late_command(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    let first = round.execute(NORTH).await?;
    let deadline = Some(timestamp(kvarter_simulator::wall_clock() - LATE_BY));
    let late = CommandDelivery { id: "late".to_owned(), deadline, ..first };
    round.tap().faults.inserted = Some(late);
    expect_inserted_ignored(round).await
}

pub(super) async fn deposed_leader(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    let old = round.execute(NORTH).await?;
    let CommandDelivery { alias, shard, epoch, .. } = old;
    round.depose_leader(shard).await?;
    let new = round.execute(NORTH).await?;
    ensure!(new.epoch > epoch, "the epoch of shard {shard} did not rise");

    let value = DesiredAttribute {
        attribute: SPEED_NUMBER,
        value: Some(STALE.into()),
        priority: Priority::Default.into(),
        ..DesiredAttribute::default()
    };
    let send_time = Some(timestamp(kvarter_simulator::wall_clock()));
    let desired = DesiredState { alias, shard, epoch, send_time, attributes: vec![value], ..DesiredState::default() };
    let command = CommandDelivery { id: "stale".to_owned(), ..old };
    round.tap().faults.stale = vec![Message::Desired(desired), Message::Command(command)];
    round.relays.cut();
    expect_inserted_ignored(round).await?;
    let applied = broken(format!("the desired value {STALE} of epoch {epoch} was applied after epoch {}", new.epoch));
    ensure!(round.tap().output.orders(NORTH).iter().all(|order| order.value != Some(STALE)), applied);
    expect_lower_epoch_obeyed(round, shard).await
}

/// Sends commands until one has a lower epoch than the one before it, which came from the other shard.
async fn expect_lower_epoch_obeyed(round: &mut Round<'_>, north_shard: u32) -> anyhow::Result<()> {
    let mut highest = 0;
    for _ in 0..ELECTIONS_MAX {
        for pump in [NORTH, SOUTH, NORTH] {
            let CommandDelivery { id, shard, epoch, .. } = round.deliver(pump).await?;
            let missing = format!("the valid command of shard {shard}, with epoch {epoch}, was not executed");
            round.expect(&missing, |tap| tap.output.has_executed(pump, &id)).await?;
            // A later leader may have repeated it.
            if round.tap().commands[&id].epoch < highest {
                return Ok(());
            }
            highest = epoch;
        }
        round.depose_leader(north_shard).await?;
    }
    bail!("the epochs of both shards stayed equal")
}

/// Sends a valid command. The inserted deliveries precede it on its connection, so its execution proves their arrival.
async fn expect_inserted_ignored(round: &mut Round<'_>) -> anyhow::Result<()> {
    let next = round.deliver(NORTH).await?;
    round.mark_caused();
    round.expect_execution(NORTH, &next.id).await?;
    // A gateway may execute commands concurrently.
    round.pass(1).await?;
    let violations = check_effects(&round.tap().output.executed);
    violations.first.into_iter().next().map_or(Ok(()), |violation| Err(violation.into()))
}

pub(super) async fn frozen_node(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.expect_readings().await?;
    let frozen = round.tap().last_connection().node;
    round.freeze(frozen).await?;
    round.mark_caused();
    let earlier = round.relays.attempts_at(frozen);
    if !round.wait(LEAVE_MAX_S, |tap| tap.attached().is_some_and(|(_, it)| it.node != frozen)).await? {
        let missing = format!("the gateway did not attach its devices at another endpoint within {LEAVE_MAX_S} s");
        let has_redialled = round.relays.attempts_at(frozen) > earlier;
        let detail = if has_redialled { ": it connected to the frozen endpoint again" } else { "" };
        bail!(broken(missing + detail));
    }
    round.execute(NORTH).await?;
    round.expect_readings().await
}

pub(super) async fn expired_stream(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.expect_readings().await?;
    let expired = round.tap().attached().context("there is no connection")?.1.stream.clone();
    round.tap().faults.expired = Some(expired.clone());
    round.lose_reading(Loss::Batch).await?;
    round.expect("the gateway did not resume its stream", |tap| tap.has_expired).await?;
    round.mark_caused();
    let missing = "the gateway did not attach its devices to a new stream";
    round.expect(missing, |tap| tap.attached().is_some_and(|(_, it)| it.stream != expired)).await?;
    round.expect_readings().await
}

pub(super) async fn back_pressure(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.tap().faults.has_small_limits = true;
    round.expect_start().await?;
    round.tap().faults.is_stalled = true;
    for _ in 0..SMALL_WINDOW {
        round.report(NORTH).await?;
        round.report(SOUTH).await?;
    }
    round.expect("no reading was sent", |tap| tap.readings.sent_count() > 0).await?;
    round.mark_caused();
    round.pass(STALL_S).await?;
    let in_flight = round.tap().readings.sent_count();
    let excess = format!("{in_flight} readings were in flight, and `readings_in_flight_max` was {SMALL_WINDOW}");
    ensure!(in_flight <= SMALL_WINDOW as usize, broken(excess));
    round.tap().faults.is_stalled = false;
    round.expect_readings().await?;
    round.report_in_outage(SMALL_BATCH).await?;
    round.relays.cut();
    round.expect_readings().await?;
    let largest = round.tap().readings.largest_batch;
    let excess = format!("a batch had {largest} readings, and `batch_readings_max` was {SMALL_BATCH}");
    ensure!(largest <= SMALL_BATCH as usize, broken(excess));
    Ok(())
}

pub(super) async fn hand_back(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    let start = round.tap().elapsed();
    round.testbed.set(NORTH, Priority::Operator, HELD).await?;
    round.mark_caused();
    round.expect_order(NORTH, Some(HELD)).await?;
    let declared = round.tap().last_connection().open.hand_back();
    ensure!(declared == HandBack::Confirmed, broken(format!("`open` had {}", declared.as_str_name())));
    let end = round.tap().elapsed();
    round.testbed.release(NORTH).await?;
    round.expect_order(NORTH, None).await?;
    for _ in 0..STEP_MAX_S {
        if !round.testbed.is_release_pending(NORTH).await? {
            return check_hold(round, NORTH, Ending::OperatorRelease, start..end);
        }
        round.pass(1).await?;
    }
    Err(broken(format!("no matching `ReleaseConfirmation` arrived within {STEP_MAX_S} s")).into())
}

pub(super) async fn restart(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.testbed.set(NORTH, Priority::Operator, HELD).await?;
    round.expect_order(NORTH, Some(HELD)).await?;
    // Now neither the first `connection` nor the first `sequence` is valid for the stream.
    round.lose_reading(Loss::Acknowledgement).await?;
    round.expect_readings().await?;
    round.kill().await?;
    round.testbed.release(NORTH).await?;
    round.mark_caused();
    round.expect_start().await?;
    round.expect_readings().await?;
    round.expect_order(NORTH, None).await
}

pub(super) async fn hold_in_outage(round: &mut Round<'_>) -> anyhow::Result<()> {
    expire_holds(round, REPLACED).await
}

pub(super) async fn extended_hold(round: &mut Round<'_>) -> anyhow::Result<()> {
    expire_holds(round, HELD).await
}

/// A hold of each pump ends during an outage. That of the first pump has replaced a shorter hold of `first_speed`.
async fn expire_holds(round: &mut Round<'_>, first_speed: f64) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.testbed.set(SOUTH, Priority::Default, FOLLOWING).await?;
    let north = replace_hold(round, first_speed).await?;
    let length = north.end - north.start;
    // The program need not print an extension. The line for this later hold proves that it has arrived.
    let south = round.hold(SOUTH, HELD, length).await?;
    round.relays.block();
    round.mark_caused();
    round.pass(length.as_secs()).await?;
    round.expect_order(NORTH, None).await?;
    round.expect_order(SOUTH, Some(FOLLOWING)).await?;
    for (pump, hold) in [(NORTH, north), (SOUTH, south)] {
        // A busy machine only delays the program's lines, so it cannot make one early.
        let end = hold.end + GRACE - TIMER_ERROR_MAX;
        let checked = check_hold(round, pump, Ending::Expiry, hold.start..end);
        let required = format!("its hold of {} s and a grace period of {} s", length.as_secs(), GRACE.as_secs());
        checked.with_context(|| format!("a speed must be kept for {required}"))?;
    }
    Ok(())
}

/// Holds the first pump at `first_speed`, and at [`HELD`] before that ends. Returns the period of the second hold.
async fn replace_hold(round: &mut Round<'_>, first_speed: f64) -> anyhow::Result<Range<Duration>> {
    for length in FIRST_HOLDS_S.map(Duration::from_secs) {
        let first = round.hold(NORTH, first_speed, length).await?;
        let second = round.hold(NORTH, HELD, length + EXTENSION).await?;
        if second.start < first.end {
            return Ok(second);
        }
    }
    bail!("the cluster was too slow to replace a hold before its end")
}

/// The pump must have kept the held speed until the end of `hold`, and must have left it by now.
fn check_hold(round: &Round<'_>, pump: &str, ending: Ending, hold: Range<Duration>) -> anyhow::Result<()> {
    let tap = round.tap();
    let mut orders = tap.output.orders_since(pump, HELD, hold.start);
    // Any other speed ends the hold, as a release does.
    for order in orders.iter_mut().filter(|order| order.value != Some(HELD)) {
        order.value = None;
    }
    let left = orders.iter().find(|order| order.value.is_none()).map_or(tap.elapsed(), |order| order.time);
    let kept_s = left.saturating_sub(hold.start).as_secs_f64();
    let end = Some(HoldEnd { ending, earliest: hold.end, latest: hold.end });
    let history = PlantHistory { device: pump.to_owned(), end, orders, ..PlantHistory::default() };
    match violation_of_release(&history, Some(tap.elapsed())) {
        Some(Violation::ReleasedEarly { .. }) => {
            bail!(broken(format!("{pump} left the held speed after {kept_s:.1} s, which is too early")))
        }
        Some(violation) => Err(violation.into()),
        None => Ok(()),
    }
}
