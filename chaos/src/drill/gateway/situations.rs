//! Causes the situation of each rule, and judges what the gateway does.
//!
//! Each calls [`Round::mark_caused`] when it has seen its situation occur. A [`Violation`] before that breaks no rule, and
//! leaves this one unchecked.
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::connect_response::Message;
use kvarter_api::v1::{CommandDelivery, DesiredAttribute, DesiredState, HandBack, Priority};

use super::round::{NORTH, PATIENCE_S, Round, SOUTH, SPEED_NUMBER, broken};
use super::tap::{Limits, Loss, Tap, timestamp};
use crate::check::{Ending, HoldEnd, PlantHistory, PlantOrder, Violation, violation_of_release};

/// Speeds, percent: of an operator's hold, of the value below it, and of a deposed leader.
const HELD: f64 = 70.0;
const FOLLOWING: f64 = 30.0;
const STALE: f64 = 13.0;
const LATE_BY: Duration = Duration::from_secs(2);
/// Far above the epochs of the other shard.
const EPOCH_RISE: u64 = 100;
/// Enough for pings every 10 s with a timeout of 10 s.
const LEAVE_MAX_S: u32 = 30;
const SMALL_LIMITS: Limits = Limits { batch_readings_max: 4, readings_in_flight_max: 16 };
const STALL_S: u32 = 2;
const SHORT_HOLD: Duration = Duration::from_secs(5);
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
        let [lost, next] = [lost, next].map(|index| round.tap().connections[index].clone());
        ensure!(next.open.stream == lost.stream, broken("the next `open` did not have the id from `StreamOpened`"));
        let [before, number] = [lost.open.connection, next.open.connection];
        ensure!(number == 0 || number > before, broken(format!("`connection` was {before}, and then {number}")));
        round.expect_readings().await?;
        ensure!(!next.has_first, broken("a pump was attached again on the same stream with `first` set"));
    }
    Ok(())
}

pub(super) async fn repeated_command(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.tap().faults.loss = Some(Loss::Answer);
    let first = round.deliver(NORTH).await?;
    round.expect_execution(NORTH, &first.id).await?;
    round.expect("the command was not acknowledged", |tap| tap.faults.loss.is_none()).await?;
    round.tap().faults.inserted = vec![Message::Command(first.clone())];
    expect_next_command(round).await?;
    ensure!(round.tap().output.executions(NORTH, &first.id) == 1, Violation::EffectRepeated { command: first.id });
    round.expect(&format!("the repeat of {} was not acknowledged", first.id), |tap| tap.answers(&first) > 1).await
}

pub(super) async fn late_command(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    let first = round.deliver(NORTH).await?;
    let deadline = Some(timestamp(kvarter_simulator::wall_clock() - LATE_BY));
    let late = CommandDelivery { id: "late".to_owned(), deadline, ..first };
    round.tap().faults.inserted = vec![Message::Command(late)];
    expect_next_command(round).await?;
    let executed =
        broken(format!("the command `late` was executed, {} s or more after its deadline", LATE_BY.as_secs()));
    ensure!(round.tap().output.executions(NORTH, "late") == 0, executed);
    Ok(())
}

pub(super) async fn deposed_leader(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    let old = round.deliver(NORTH).await?;
    let CommandDelivery { alias, shard, epoch, .. } = old;
    round.tap().faults.epoch_rise = Some((shard, EPOCH_RISE));
    let new = round.deliver(NORTH).await?;
    round.expect_execution(NORTH, &new.id).await?;

    let value = DesiredAttribute {
        attribute: SPEED_NUMBER,
        value: Some(STALE.into()),
        priority: Priority::Default.into(),
        ..DesiredAttribute::default()
    };
    let send_time = Some(timestamp(kvarter_simulator::wall_clock()));
    let desired = DesiredState { alias, shard, epoch, send_time, attributes: vec![value], ..DesiredState::default() };
    let command = CommandDelivery { id: "stale".to_owned(), ..old };
    round.relay.cut();
    round.tap().faults.inserted = vec![Message::Desired(desired), Message::Command(command)];
    expect_next_command(round).await?;
    let obeyed = Violation::StaleDeliveryObeyed { command: "stale".to_owned(), shard, epoch, highest: new.epoch };
    ensure!(round.tap().output.executions(NORTH, "stale") == 0, obeyed);
    let applied = broken(format!("the desired value {STALE} of epoch {epoch} was applied after epoch {}", new.epoch));
    ensure!(round.tap().output.orders(NORTH).iter().all(|order| order.value != Some(STALE)), applied);

    let other = round.deliver(SOUTH).await?;
    ensure!(other.shard != shard, "both pumps are in one shard");
    let missing = format!("the valid command of shard {}, with epoch {}, was not executed", other.shard, other.epoch);
    round.expect(&missing, |tap| tap.output.executions(SOUTH, &other.id) > 0).await
}

/// The inserted deliveries precede this command on its connection, so its execution proves that they have arrived.
async fn expect_next_command(round: &mut Round<'_>) -> anyhow::Result<()> {
    let next = round.deliver(NORTH).await?;
    round.mark_caused();
    round.expect_execution(NORTH, &next.id).await?;
    // A gateway may execute commands concurrently.
    round.pass(1).await
}

pub(super) async fn frozen_node(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.expect_readings().await?;
    let frozen = round.tap().connections.last().context("there is no connection")?.endpoint;
    round.relay.freeze(frozen);
    round.mark_caused();
    let missing = "the gateway did not attach its devices at another endpoint";
    round
        .expect_within(LEAVE_MAX_S, missing, |tap| tap.attached().is_some_and(|(_, it)| it.endpoint != frozen))
        .await?;
    let command = round.deliver(NORTH).await?;
    round.expect_execution(NORTH, &command.id).await?;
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
    let Limits { batch_readings_max, readings_in_flight_max } = SMALL_LIMITS;
    round.tap().faults.limits = Some(SMALL_LIMITS);
    round.expect_start().await?;
    round.tap().faults.is_stalled = true;
    for _ in 0..readings_in_flight_max {
        round.report(NORTH).await?;
        round.report(SOUTH).await?;
    }
    round.expect("no reading was sent", |tap| tap.readings.sent_count() > 0).await?;
    round.mark_caused();
    round.pass(STALL_S).await?;
    let in_flight = round.tap().readings.sent_count();
    let excess =
        format!("{in_flight} readings were in flight, and `readings_in_flight_max` was {readings_in_flight_max}");
    ensure!(in_flight <= readings_in_flight_max as usize, broken(excess));
    round.tap().faults.is_stalled = false;
    round.expect_readings().await?;
    let largest = round.tap().readings.largest_batch;
    let excess = format!("a batch had {largest} readings, and `batch_readings_max` was {batch_readings_max}");
    ensure!(largest <= batch_readings_max as usize, broken(excess));
    Ok(())
}

pub(super) async fn hand_back(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.set(NORTH, Priority::Operator, Some(HELD)).await?;
    round.mark_caused();
    round.expect_order(NORTH, Some(HELD)).await?;
    let declared = round.tap().connections.last().context("there is no connection")?.open.hand_back();
    ensure!(declared == HandBack::Confirmed, broken(format!("`open` had {}", declared.as_str_name())));
    let end = round.tap().elapsed();
    round.set(NORTH, Priority::Operator, None).await?;
    round.expect_order(NORTH, None).await?;
    for _ in 0..PATIENCE_S {
        if !round.is_release_pending(NORTH).await? {
            return judge_hold(round, NORTH, Ending::OperatorRelease, end);
        }
        round.pass(1).await?;
    }
    Err(broken(format!("no matching `ReleaseConfirmation` arrived within {PATIENCE_S} s")).into())
}

pub(super) async fn restart(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.expect_start().await?;
    round.set(NORTH, Priority::Operator, Some(HELD)).await?;
    round.expect_order(NORTH, Some(HELD)).await?;
    // Now neither the first `connection` nor the first `sequence` is valid for the stream.
    round.lose_reading(Loss::Acknowledgement).await?;
    round.expect_readings().await?;
    round.kill().await?;
    round.set(NORTH, Priority::Operator, None).await?;
    round.mark_caused();
    round.expect_start().await?;
    round.expect_readings().await?;
    round.expect_order(NORTH, None).await
}

pub(super) async fn hold_in_outage(round: &mut Round<'_>) -> anyhow::Result<()> {
    round.tap().faults.hold = Some(SHORT_HOLD);
    round.expect_start().await?;
    round.set(SOUTH, Priority::Default, Some(FOLLOWING)).await?;
    for pump in [NORTH, SOUTH] {
        round.set(pump, Priority::Operator, Some(HELD)).await?;
    }
    let missing = format!("the program did not print `set DEVICE {HELD}` for both pumps");
    let has_taken = |tap: &Tap, pump: &str| tap.output.orders(pump).iter().any(|order| order.value == Some(HELD));
    round.expect(&missing, |tap| has_taken(tap, NORTH) && has_taken(tap, SOUTH)).await?;
    round.relay.block();
    let start = round.tap().hold_start.context("no value with an end was delivered")?;
    round.mark_caused();
    round.expect_order(NORTH, None).await?;
    round.expect_order(SOUTH, Some(FOLLOWING)).await?;
    // A busy machine only delays the program's lines, so it cannot make one early.
    let end = start + SHORT_HOLD + GRACE - TIMER_ERROR_MAX;
    for pump in [NORTH, SOUTH] {
        let orders = round.tap().output.orders(pump).to_vec();
        let left = orders.iter().skip_while(|order| order.value != Some(HELD)).find(|order| order.value != Some(HELD));
        if let Some(early) = left.filter(|order| order.time < end) {
            let after = early.time.saturating_sub(start);
            bail!(broken(format!(
                "{pump} left the held speed after {after:.1?}, but must keep it for the hold of {SHORT_HOLD:?} and {GRACE:?} more"
            )));
        }
        judge_hold(round, pump, Ending::Expiry, end)?;
    }
    Ok(())
}

/// The pump must have left the held speed for good, and not before `end`.
fn judge_hold(round: &Round<'_>, pump: &str, ending: Ending, end: Duration) -> anyhow::Result<()> {
    let tap = round.tap();
    let since_hold = tap.output.orders(pump).iter().skip_while(|order| order.value != Some(HELD));
    let orders = since_hold.map(|order| PlantOrder { value: order.value.filter(|value| *value == HELD), ..*order });
    let history = PlantHistory {
        device: pump.to_owned(),
        end: Some(HoldEnd { ending, earliest: end, latest: end }),
        orders: orders.collect(),
        ..PlantHistory::default()
    };
    violation_of_release(&history, Some(tap.elapsed())).map_or(Ok(()), |violation| Err(violation.into()))
}
