//! Operators: each sends commands to one device, one after the other, watches every command to its end, and finds out
//! about calls with an unknown outcome.
use std::time::Duration;

use kvarter_api::v1::{Argument, Command, IssueCommandRequest, Value, value};
use kvarter_api::{ApiError, Client, CommandName, DeviceName};
use kvarter_conventions::time::to_micros;
use kvarter_simulator::wall_clock;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::SETPOINT_MIN;
use crate::check::{IssueOutcome, IssuedCommand, Receipt};

const ACTION: &str = "set_temperature";
const ARGUMENT: &str = "setpoint";
/// How long an operator tries to determine the outcome of a call.
const RESOLVE_MAX: Duration = Duration::from_secs(60);
const RESOLVE_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum wait for a command's end after its deadline.
const END_MAX: Duration = Duration::from_secs(60);

pub(in crate::drill) struct Operator {
    pub(in crate::drill) client: Client,
    pub(in crate::drill) device: DeviceName,
    /// Prefix of the ids of its commands.
    pub(in crate::drill) ids: String,
    /// Time-outs of its commands, used in turn.
    pub(in crate::drill) timeouts: &'static [Duration],
    /// Between the end of one command and the next.
    pub(in crate::drill) pause: Duration,
}

impl Operator {
    /// Issues commands until `stop`, and watches the last one to its end.
    pub(super) async fn work(self, stop: CancellationToken) -> Vec<IssuedCommand> {
        let mut issued = Vec::new();
        while !stop.is_cancelled() {
            issued.push(self.order(issued.len()).await);
            stop.run_until_cancelled(sleep(self.pause)).await;
        }
        issued
    }

    /// Issues command `number` and watches it to its end.
    pub(in crate::drill) async fn order(&self, number: usize) -> IssuedCommand {
        let id = format!("{}-{number}", self.ids);
        let timeout = self.timeouts[number % self.timeouts.len()];
        let steps = u32::try_from(number % 200).unwrap_or(0);
        let setpoint = value::Kind::Number(SETPOINT_MIN + f64::from(steps) / 10.0);
        let request = IssueCommandRequest {
            device: self.device.to_string(),
            action: ACTION.to_owned(),
            arguments: vec![Argument { name: ARGUMENT.to_owned(), value: Some(Value { kind: Some(setpoint) }) }],
            timeout: prost_types::Duration::try_from(timeout).ok(),
            request_id: id.clone(),
            ..IssueCommandRequest::default()
        };
        let name: CommandName = format!("{}/commands/{id}", self.device).parse().expect("a name made of names");
        let called_us = now_us();
        let outcome = match self.client.issue_command(request.clone()).await {
            Ok(_) => IssueOutcome::Accepted,
            Err(ApiError::NotApplied { .. } | ApiError::Rejected { .. }) => IssueOutcome::Refused,
            // Half of the operators repeat the call with the same id; the others read the command.
            Err(ApiError::Unknown { .. }) if number.is_multiple_of(2) => self.repeat(&request).await,
            Err(ApiError::Unknown { .. }) => self.resolve_outcome(&name).await,
        };
        let answered_us = now_us();
        let receipts = match outcome {
            IssueOutcome::Accepted => self.watch(&name, timeout + END_MAX).await,
            IssueOutcome::Refused | IssueOutcome::Unknown => Vec::new(),
        };
        let timeout_us = to_micros(timeout);
        IssuedCommand { name: name.into(), called_us, answered_us, timeout_us, outcome, receipts }
    }

    /// Issues the same command until it is known to exist. If it is refused now, it may still exist from before.
    async fn repeat(&self, request: &IssueCommandRequest) -> IssueOutcome {
        let give_up = Instant::now() + RESOLVE_MAX;
        while Instant::now() < give_up {
            if self.client.issue_command(request.clone()).await.is_ok() {
                return IssueOutcome::Accepted;
            }
            sleep(RESOLVE_INTERVAL).await;
        }
        IssueOutcome::Unknown
    }

    /// A missing command may still be created.
    async fn resolve_outcome(&self, name: &CommandName) -> IssueOutcome {
        let give_up = Instant::now() + RESOLVE_MAX;
        while Instant::now() < give_up {
            match self.client.command(name).await {
                Ok(_) => return IssueOutcome::Accepted,
                Err(error) if error.is_not_found() => return IssueOutcome::Unknown,
                Err(_) => sleep(RESOLVE_INTERVAL).await,
            }
        }
        IssueOutcome::Unknown
    }

    /// Records each receipt until the command has ended, for `wait_max` at most.
    async fn watch(&self, name: &CommandName, wait_max: Duration) -> Vec<Receipt> {
        let give_up = Instant::now() + wait_max;
        let mut watch = self.client.watch_command(name);
        let mut receipts = Vec::new();
        // If the watch fails, the feed determines the end.
        while let Ok(Ok(Some(command))) = timeout_at(give_up, watch.next()).await {
            receipts.extend(receipt(&command));
        }
        receipts
    }
}

fn receipt(command: &Command) -> Option<Receipt> {
    Some(Receipt { state: command.state(), position: command.position?.into(), seen_us: now_us() })
}

fn now_us() -> i64 {
    wall_clock().as_microsecond()
}
