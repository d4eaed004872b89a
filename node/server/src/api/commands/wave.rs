//! Code shared by `IssueCommands` and orders (durable bulk commands): validating the command template, issuing it to
//! one device, and waiting for its outcome. Both command many devices in waves, one group of devices after another.

use std::time::Duration;

use kvarter_access::Target;
use kvarter_actors::message::{self, Failure, FailureCause, FailureReason};
use kvarter_actors::{Catalog, Kind, check_command, check_hold, check_vendor_command};
use kvarter_api::v1::{self, Command, CommandState, IssueCommandsTotals};
use kvarter_cluster::ShardId;
use kvarter_conventions::{CommandId, DeviceName};
use tokio::time::sleep;
use tonic::{Code, Status};

use crate::api::audit::Items;
use crate::api::call_context::DEADLINE_DEFAULT;
use crate::api::caller::Caller;
use crate::api::commands::Watch;
use crate::api::conversion::command;
use crate::api::status;
use crate::audit;

const WAVE_DEFAULT: u32 = 50;
pub(crate) const WAVE_MAX: u32 = 200;

/// Maximum number of attempts to issue a command that was not accepted, or whose outcome is unknown.
const ATTEMPTS_MAX: u32 = 6;
/// Pause before the next attempt to issue a command, unless the shard asks for a longer one.
const ATTEMPT_PAUSE: Duration = Duration::from_millis(200);

/// The reason that callers get for a skipped device.
pub(crate) const SKIPPED_DETAIL: &str = "out of service";

/// The fields of a request that describe the command that each device gets.
pub(crate) struct Template {
    pub(crate) action: String,
    pub(crate) arguments: Vec<v1::Argument>,
    pub(crate) timeout: Option<prost_types::Duration>,
    pub(crate) priority: i32,
    pub(crate) hold_time: Option<prost_types::Duration>,
}

/// The result for one device of a command that is sent to many.
pub(crate) enum WaveOutcome {
    Dry,
    Ended(Box<Command>),
    Refused(String),
    /// The device is out of service. That is not a failure, so it counts like a command that a repair has cancelled.
    Skipped,
}

impl WaveOutcome {
    /// The outcome for a device whose shard has refused the command.
    pub(crate) fn of_refusal(failure: Failure) -> Self {
        if failure.cause() == FailureCause::OutOfService { Self::Skipped } else { Self::Refused(failure.message) }
    }
}

impl Template {
    /// Validates the command's action and arguments against the device `kind`. Returns the request to issue it, with
    /// the device name and the command id left empty.
    pub(crate) fn checked(self, kind: &Kind) -> Result<message::IssueCommand, Status> {
        let arguments = command::arguments_from_public(self.arguments, "arguments")?;
        check_command(kind, &self.action, &arguments).map_err(|failure| status::of_failure(&failure))?;
        let hold_ms = command::hold_time_from_public(self.hold_time, "hold_time")?;
        let priority = command::priority_from_public(self.priority, "priority")?;
        check_hold(kind, &self.action, hold_ms, priority).map_err(|failure| status::of_failure(&failure))?;
        Ok(message::IssueCommand {
            action: self.action,
            arguments,
            timeout_ms: command::timeout_from_public(self.timeout, "timeout")?,
            priority,
            hold_ms,
            ..message::IssueCommand::default()
        })
    }
}

pub(crate) fn kind_named<'c>(catalog: &'c Catalog, name: &str) -> Result<&'c Kind, Status> {
    let kind = catalog.kind(name).map(AsRef::as_ref);
    kind.ok_or_else(|| status::invalid_kind("kind", name))
}

/// Checks a command against the restrictions of the role `vendor`, so that the request fails once instead of being
/// refused by the shards for each device.
pub(crate) fn check_vendor(
    caller: &Caller,
    twin: &message::Twin,
    command: &message::IssueCommand,
) -> Result<(), Status> {
    let catalog = caller.catalog();
    let target = Target { name: &twin.name, kind: &twin.kind, labels: &twin.labels };
    let checked = check_vendor_command(caller.rights(), kind_named(&catalog, &twin.kind)?, target, command);
    checked.map_err(|failure| status::of_failure(&failure))
}

pub(crate) fn is_out_of_service(twin: &message::Twin) -> bool {
    twin.availability.as_ref().is_some_and(|availability| availability.out_of_service.is_some())
}

pub(crate) fn size_from_public(size: u32) -> Result<u32, Status> {
    status::checked_size("wave_size", size, WAVE_DEFAULT, WAVE_MAX)
}

/// Whether the same request may succeed later.
pub(crate) fn is_transient(failure: &Failure) -> bool {
    matches!(
        failure.reason(),
        FailureReason::NotLeader | FailureReason::Unknown | FailureReason::Overloaded | FailureReason::DiskFull
    )
}

pub(crate) fn audited_outcome<T>(answer: &Result<T, Failure>) -> audit::Outcome {
    answer.as_ref().err().map_or(audit::Outcome::Done, |failure| audit::Outcome::of(&status::of_failure(failure)))
}

/// Issues a copy of the command `template` to `device`, and returns a watch on its state. If a command with this `id`
/// was issued before, watches that command instead.
pub(crate) async fn issue(
    caller: &Caller,
    shard: ShardId,
    device: &DeviceName,
    id: &CommandId,
    template: &message::IssueCommand,
    audited: &Items,
) -> Result<Watch, Failure> {
    audited.note(device.as_str(), audit::Outcome::Unknown);
    let issue = message::IssueCommand { name: device.short(), id: id.as_str().to_owned(), ..template.clone() };
    let issued = issue_repeatedly(caller, shard, issue).await;
    audited.note(device.as_str(), audited_outcome(&issued));
    Ok(caller.follow(shard, device.clone(), id.clone(), issued?))
}

/// Issues a command, retrying after transient failures. If the attempts run out and one of them had an unknown outcome,
/// the result is `UNKNOWN`, because the command may exist.
async fn issue_repeatedly(
    caller: &Caller,
    shard: ShardId,
    issue: message::IssueCommand,
) -> Result<message::Command, Failure> {
    let (mut attempts, mut unknown) = (0, None);
    loop {
        let failure = match caller.with_deadline(DEADLINE_DEFAULT).try_ask(shard, issue.clone()).await {
            Ok(message::CommandRead { command: Some(command) }) => return Ok(command),
            Ok(_) => Failure::new(FailureReason::Unknown, format!("{shard} did not return the command")),
            Err(failure) => failure,
        };
        attempts += 1;
        // Retrying is safe: thanks to its id, the command is issued only once, whatever earlier attempts did.
        if !is_transient(&failure) {
            return Err(failure);
        }
        if attempts >= ATTEMPTS_MAX {
            return Err(unknown.unwrap_or(failure));
        }
        if failure.reason() == FailureReason::Unknown {
            unknown = Some(failure.clone());
        }
        sleep(ATTEMPT_PAUSE.max(Duration::from_millis(u64::from(failure.retry_after_ms)))).await;
    }
}

/// Follows a command to its end. Fails when this node cannot follow it.
pub(crate) async fn outcome(mut watch: Watch) -> Result<WaveOutcome, Status> {
    while !watch.has_ended() {
        match watch.changed().await {
            Ok(()) => {}
            Err(status) if status.code() == Code::NotFound => {
                return Ok(WaveOutcome::Refused(status.message().to_owned()));
            }
            Err(status) => return Err(status),
        }
    }
    Ok(WaveOutcome::Ended(Box::new(watch.to_public())))
}

pub(crate) fn count(totals: &mut IssueCommandsTotals, outcome: &WaveOutcome) {
    totals.devices += 1;
    match outcome {
        WaveOutcome::Dry => {}
        WaveOutcome::Refused(_) => totals.refused += 1,
        WaveOutcome::Skipped => totals.cancelled += 1,
        WaveOutcome::Ended(command) => match command.state() {
            CommandState::Succeeded => totals.succeeded += 1,
            CommandState::Failed => totals.failed += 1,
            CommandState::Expired => totals.expired += 1,
            CommandState::Cancelled => totals.cancelled += 1,
            // The command ended in a state that this release does not know, so count it as refused.
            CommandState::Accepted | CommandState::Delivered | CommandState::Unspecified => totals.refused += 1,
        },
    }
}

/// Returns the number of commands that count as failed when deciding whether to stop sending further waves.
pub(crate) fn failures(totals: &IssueCommandsTotals) -> u64 {
    totals.failed + totals.expired + totals.refused
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_device_is_counted_once() {
        let ended = |state: i32| WaveOutcome::Ended(Box::new(Command { state, ..Command::default() }));
        let mut totals = IssueCommandsTotals::default();
        for outcome in (3..=6).map(ended).chain([WaveOutcome::Dry, WaveOutcome::Refused(String::new()), ended(3)]) {
            count(&mut totals, &outcome);
        }
        let expected =
            IssueCommandsTotals { devices: 7, succeeded: 2, failed: 1, expired: 1, cancelled: 1, refused: 1 };
        assert_eq!(totals, expected);
    }
}
