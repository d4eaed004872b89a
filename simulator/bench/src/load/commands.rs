//! Commands to devices, in parallel to the readings: measures when they are accepted, and when the device receives
//! them.
//!
//! The devices are water meters with a valve, on their own gateway stream, so that no other client commands them. They
//! execute commands at once.
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kvarter_api::{
    Admission, Client, CommandLedger, DeviceName, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream, v1,
};
use kvarter_kit::time::system_time;
use kvarter_simulator::{EnrollError, Latencies, LatencySummary, open_attached, register, wall_clock};
use serde::Serialize;
use tokio::time::{Instant, sleep_until};

use super::calls::{self, CallReport};
use super::course::{Course, Phase, Request};
use super::gateway::EVENTS_MAX;
use super::plan::registration;
use super::recorder::Group;
use super::{LoadPlan, LoadSecond};

const KIND: &str = "water_meter";
const ACTION: &str = "set_valve";
const ARGUMENT: &str = "open";
/// Valves are commanded in turn. This many seconds between its commands let each finish the last one.
const VALVE_PAUSE_S: f64 = 5.0;
const VALVES_MAX: u32 = 1_000;
/// The cluster's default for `IssueCommandRequest.timeout`.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);
/// A stop may overtake a command that became due this shortly before it.
const STOP_MARGIN: Duration = Duration::from_secs(1);
const CLOCK_BOUND: Duration = Duration::from_millis(500);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct CommandReport {
    /// Until a command was accepted, and so durable.
    #[serde(flatten)]
    pub accepted: CallReport,
    /// Commands that reached their devices, each counted once.
    pub delivered: u64,
    /// From the moment a command was due until its device received it.
    pub delivery: LatencySummary,
}

/// The time from when each command was due until its device had it.
#[derive(Clone, Debug)]
pub struct CommandDeliveries {
    /// Commands that became due after the warm-up. Those that are not in `latencies` never arrived.
    pub due: u64,
    pub latencies: Latencies,
    pub seconds: Vec<LoadSecond>,
}

/// The commands that may still reach their devices, by number; each accepted one with the time at which it expires.
#[derive(Clone, Default)]
struct OpenCommands(Arc<Mutex<BTreeMap<u64, Option<Instant>>>>);

impl OpenCommands {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Option<Instant>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The command may have arrived before this answer.
    fn answered(&self, number: u64, is_accepted: bool) {
        let now = Instant::now();
        let mut open = self.lock();
        if open.remove(&number).is_some() && is_accepted {
            open.insert(number, Some(now + COMMAND_TIMEOUT));
        }
        while open.first_key_value().is_some_and(|(_, expiry)| expiry.is_some_and(|expiry| expiry < now)) {
            open.pop_first();
        }
    }

    /// A time until which some accepted command can still arrive; `None` if none can.
    fn open_until(&self) -> Option<Instant> {
        self.lock().values().rev().flatten().copied().find(|expiry| *expiry > Instant::now())
    }
}

#[derive(Debug)]
pub(super) struct Commands {
    client: Client,
    valves: Arc<[DeviceName]>,
    stream: GatewayStream,
    events: GatewayEvents,
    /// Prefix of the command ids, unique to this load.
    run: String,
    pub(super) commands_per_s: f64,
}

impl Commands {
    /// Registers the valves and attaches them.
    pub(super) async fn prepare(client: &Client, plan: &LoadPlan, commands_per_s: f64) -> Result<Self, EnrollError> {
        let LoadPlan { district_prefix, districts, .. } = plan;
        let name = |number: u32| format!("districts/{district_prefix}-{}/devices/valve-{number}", number % districts);
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "not negative, and saturates")]
        let needed = (commands_per_s * VALVE_PAUSE_S).ceil() as u32;
        // A drill retires its valves afterwards, so it has no more than it needs.
        let is_drill = kvarter_conventions::is_in_drill_district(&name(0));
        let count = if is_drill { needed.max(*districts).min(VALVES_MAX) } else { VALVES_MAX };
        let names: Vec<String> = (0..count).map(name).collect();
        register(client, names.iter().map(|name| registration(name, KIND)).collect()).await?;
        let options = GatewayOptions { events_max: EVENTS_MAX };
        let (stream, events, _shards) = open_attached(client, options, &names).await?;
        let valves = names.iter().filter_map(|name| name.parse().ok()).collect();
        let run = format!("load-{}-", wall_clock().as_microsecond());
        Ok(Self { client: client.clone(), valves, stream, events, run, commands_per_s })
    }

    /// Sends commands to the valves in turn until `course` is over, then waits for pending ones within the time limit.
    pub(super) async fn run(self, course: Course) -> (CommandReport, CommandDeliveries) {
        let Self { client, valves, stream, mut events, run, .. } = self;
        let deliveries = course.apart(course.phase);
        let (orderly, prefix) = (Arc::clone(&valves), run.clone());
        let open = OpenCommands::default();
        let issued = open.clone();
        let issue = move |number: u64| {
            let place = usize::try_from(number % orderly.len() as u64).expect("below the number of valves");
            let request = order(&orderly[place], format!("{prefix}{number}"));
            let client = client.clone();
            let issued = issued.clone();
            async move {
                issued.lock().insert(number, None);
                let is_accepted = client.issue_command(request).await.is_ok();
                issued.answered(number, is_accepted);
                is_accepted
            }
        };
        let mut issuing = pin!(calls::run(course.clone(), issue));
        let mut ledger = CommandLedger::new(CLOCK_BOUND);
        let (mut accepted, mut give_up) = (None, Instant::now());
        let mut stopped_at = None;
        loop {
            let mut wait_until = give_up;
            if accepted.is_some() {
                let Some(expiry) = open.open_until() else { break };
                wait_until = give_up.min(expiry);
                if wait_until <= Instant::now() {
                    break;
                }
            }
            tokio::select! {
                biased;
                () = course.stopped(), if stopped_at.is_none() => stopped_at = Some(course.elapsed()),
                report = &mut issuing, if accepted.is_none() => {
                    accepted = Some(report);
                    give_up = Instant::now() + course.phase.drain_timeout;
                }
                // A stream that has ended delivers nothing more.
                Some(event) = events.next() => {
                    let GatewayEvent::Command(delivery) = event else { continue };
                    let number = delivery.id.strip_prefix(&run).and_then(|number| number.parse().ok());
                    let Some((acknowledgement, is_new)) = obey(&valves, &mut ledger, delivery) else { continue };
                    // Other commands are from an earlier load with the same valves.
                    if let Some(first) = number.filter(|_| is_new) {
                        open.lock().remove(&first);
                        deliveries.accepted(&Request { first, records: 1, begun: Duration::ZERO }, Group(0));
                    }
                    drop(stream.acknowledge(acknowledgement).await);
                }
                () = sleep_until(wait_until), if accepted.is_some() => {}
            }
        }
        stream.close(CLOSE_TIMEOUT).await;
        let accepted = accepted.unwrap_or_default();
        let recorder = deliveries.recorder();
        let report = CommandReport { accepted, delivered: recorder.accepted, delivery: recorder.latencies.summary() };
        let due = due_count(&course.phase, stopped_at, accepted.answered + accepted.errors);
        (report, CommandDeliveries { due, latencies: recorder.latencies.clone(), seconds: recorder.seconds() })
    }
}

/// Commands that became due after the warm-up, including those that still waited for a free caller at the end.
fn due_count(phase: &Phase, stopped_at: Option<Duration>, issued: u64) -> u64 {
    let end = stopped_at.map_or(phase.duration, |at| at.saturating_sub(STOP_MARGIN));
    let all = phase.due_count(end).max(issued);
    let in_warm_up = (0..all).take_while(|number| phase.due(*number).is_some_and(|due| due < phase.warm_up));
    all - in_warm_up.count() as u64
}

fn order(valve: &DeviceName, id: String) -> v1::IssueCommandRequest {
    let open = v1::Value::from(true);
    v1::IssueCommandRequest {
        device: valve.to_string(),
        action: ACTION.to_owned(),
        arguments: vec![v1::Argument { name: ARGUMENT.to_owned(), value: Some(open) }],
        request_id: id,
        ..v1::IssueCommandRequest::default()
    }
}

/// Executes a command on a valve, whose alias is its index. Returns the answer, and whether the command is new to it.
fn obey(
    valves: &[DeviceName],
    ledger: &mut CommandLedger,
    delivery: v1::CommandDelivery,
) -> Option<(v1::CommandAcknowledgement, bool)> {
    let valve = valves.get(usize::try_from(delivery.alias).ok()?)?;
    match ledger.admit(valve, &delivery, system_time(wall_clock())) {
        Admission::Execute => {
            let outcome = v1::CommandOutcome::Succeeded;
            Some((ledger.complete(valve, delivery.alias, delivery.id, outcome, String::new()), true))
        }
        Admission::Answer(acknowledgement) => Some((acknowledgement, false)),
        Admission::Executing | Admission::Refuse(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_an_accepted_command_is_awaited_and_only_until_it_expires() {
        let open = OpenCommands::default();
        open.lock().extend([(0, None), (1, None)]);
        open.answered(0, false);
        open.answered(2, true);
        assert_eq!(open.open_until(), None, "one was refused, and one has arrived");
        open.answered(1, true);
        sleep_until(open.open_until().unwrap()).await;
        assert_eq!(open.open_until(), None);
    }
}
