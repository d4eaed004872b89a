//! Commands to devices, in parallel to the readings: measures when they are accepted, and when the device receives
//! them.
//!
//! The devices are water meters with a valve, on their own gateway stream, so that no other client commands them. They
//! execute commands at once.
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kvarter_api::{
    Admission, Client, CommandLedger, DeviceName, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream, v1,
};
use kvarter_simulator::{EnrollError, LatencySummary, open_attached, register, wall_clock};
use serde::Serialize;
use tokio::time::{Instant, sleep_until};

use super::LoadPlan;
use super::calls::{self, CallReport};
use super::course::{Course, Request};
use super::gateway::EVENTS_MAX;
use super::heard::Group;

const KIND: &str = "water_meter";
const ACTION: &str = "set_valve";
const ARGUMENT: &str = "open";
/// Commanded in turn; enough that a valve has long finished before its next command.
const VALVES: u32 = 1_000;
const CLOCK_BOUND: Duration = Duration::from_millis(500);
const CLOSE_PATIENCE: Duration = Duration::from_secs(5);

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
        let names: Vec<String> = (0..VALVES).map(name).collect();
        let device = |name: &String| v1::Device { name: name.clone(), kind: KIND.to_owned(), ..v1::Device::default() };
        register(client, names.iter().map(device).collect()).await?;
        let options = GatewayOptions { events_max: EVENTS_MAX };
        let (stream, events, _shards) = open_attached(client, options, &names).await?;
        let valves = names.iter().filter_map(|name| name.parse().ok()).collect();
        let run = format!("load-{}-", wall_clock().as_microsecond());
        Ok(Self { client: client.clone(), valves, stream, events, run, commands_per_s })
    }

    /// Sends commands to the valves in turn until `course` is over, then waits for pending ones within the time limit.
    pub(super) async fn run(self, course: Course) -> CommandReport {
        let Self { client, valves, stream, mut events, run, .. } = self;
        let deliveries = course.apart(course.phase);
        let (orderly, prefix) = (Arc::clone(&valves), run.clone());
        let issue = move |number: u64| {
            let place = usize::try_from(number % orderly.len() as u64).expect("below the number of valves");
            let request = order(&orderly[place], format!("{prefix}{number}"));
            let client = client.clone();
            async move { client.issue_command(request).await.is_ok() }
        };
        let mut issuing = pin!(calls::run(course.clone(), issue));
        let mut ledger = CommandLedger::new(CLOCK_BOUND);
        let (mut accepted, mut give_up) = (None, Instant::now());
        while accepted.is_none_or(|accepted: CallReport| deliveries.heard().accepted < accepted.answered) {
            tokio::select! {
                report = &mut issuing, if accepted.is_none() => {
                    accepted = Some(report);
                    give_up = Instant::now() + course.phase.patience;
                }
                // A stream that has ended delivers nothing more.
                Some(event) = events.next() => {
                    let GatewayEvent::Command(delivery) = event else { continue };
                    let number = delivery.id.strip_prefix(&run).and_then(|number| number.parse().ok());
                    let Some((acknowledgement, is_new)) = obey(&valves, &mut ledger, delivery) else { continue };
                    // Other commands are from an earlier load with the same valves.
                    if let Some(first) = number.filter(|_| is_new) {
                        deliveries.accepted(&Request { first, records: 1, begun: Duration::ZERO }, Group(0));
                    }
                    drop(stream.acknowledge(acknowledgement).await);
                }
                () = sleep_until(give_up), if accepted.is_some() => break,
            }
        }
        stream.close(CLOSE_PATIENCE).await;
        let heard = deliveries.heard();
        CommandReport {
            accepted: accepted.unwrap_or_default(),
            delivered: heard.accepted,
            delivery: heard.latencies.summary(),
        }
    }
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
    match ledger.admit(valve, &delivery, SystemTime::from(wall_clock())) {
        Admission::Execute => {
            let outcome = v1::CommandOutcome::Succeeded;
            Some((ledger.complete(valve, delivery.alias, delivery.id, outcome, String::new()), true))
        }
        Admission::Answer(acknowledgement) => Some((acknowledgement, false)),
        Admission::Executing | Admission::Refuse(_) => None,
    }
}
