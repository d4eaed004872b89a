//! Converts commands, their states and priorities, and the messages that are delivered to devices.

use std::time::Duration;

use kvarter_actors::{COMMAND_TIMEOUT_DEFAULT, COMMAND_TIMEOUT_MAX, COMMAND_TIMEOUT_MIN, CommandState, message};
use kvarter_api::v1;
use kvarter_cluster::ShardId;
use tonic::Status;

use super::{named, position, timestamp, timestamp_if_any, twin, value};
use crate::api::{name, status};

/// Maximum number of arguments of one command, for any kind of device.
const ARGUMENTS_MAX: usize = 64;

/// Converts a command to its public form. `device` is the short name, `{district}/{device}`.
pub(crate) fn to_public(command: message::Command, device: &str, shard: ShardId) -> v1::Command {
    v1::Command {
        name: name::command(device, &command.id),
        action: command.action,
        arguments: arguments_to_public(command.arguments),
        state: named::<v1::CommandState>(command.state).into(),
        issue_time: timestamp_if_any(command.issued_us),
        deadline: timestamp_if_any(command.deadline_us),
        state_time: timestamp_if_any(command.state_us),
        detail: command.detail,
        priority: named::<v1::Priority>(command.priority).into(),
        position: command.position.map(|at| position(shard, at)),
        hold_time: (command.hold_ms > 0).then(|| duration(command.hold_ms)),
        caller: if command.service.is_empty() { command.caller } else { command.service },
    }
}

/// Whether a command in this state can no longer change.
pub(crate) fn is_final(state: u32) -> bool {
    CommandState::from_message(state).is_some_and(CommandState::is_ended)
}

/// Converts the priority of a request. An unspecified priority becomes the priority `default`.
pub(crate) fn priority_from_public(priority: i32, field: &str) -> Result<u32, Status> {
    match v1::Priority::try_from(priority) {
        Ok(v1::Priority::Unspecified) => Ok(v1::Priority::Default as u32),
        Ok(v1::Priority::Limit) | Err(_) => {
            Err(status::invalid(field, format!("{priority} is not a priority that a request may have")))
        }
        Ok(known) => Ok(known as u32),
    }
}

/// Converts a command's timeout to milliseconds, rounded up. The default is 30 s.
pub(crate) fn timeout_from_public(timeout: Option<prost_types::Duration>, field: &str) -> Result<u32, Status> {
    let Some(timeout) = timeout else { return Ok(milliseconds(COMMAND_TIMEOUT_DEFAULT)) };
    let duration = Duration::try_from(timeout)
        .ok()
        .filter(|duration| (COMMAND_TIMEOUT_MIN..=COMMAND_TIMEOUT_MAX).contains(duration));
    let wrong = || status::invalid(field, format!("{timeout} is not between 1 s and 24 h"));
    duration.map(milliseconds).ok_or_else(wrong)
}

/// Converts a command's hold time to milliseconds. That is how long the values that the command sets stay in force.
/// Zero selects the default of the device's kind.
pub(crate) fn hold_time_from_public(time: Option<prost_types::Duration>, field: &str) -> Result<Option<u64>, Status> {
    match time {
        Some(time) if time == prost_types::Duration::default() => Ok(Some(0)),
        Some(_) => twin::hold_time_from_public(time, field).map(Some),
        None => Ok(None),
    }
}

pub(crate) fn duration(milliseconds: u64) -> prost_types::Duration {
    let seconds = i64::try_from(milliseconds / 1_000).unwrap_or(i64::MAX);
    prost_types::Duration { seconds, nanos: i32::try_from(milliseconds % 1_000).expect("below a second") * 1_000_000 }
}

fn milliseconds(duration: Duration) -> u32 {
    u32::try_from(duration.as_nanos().div_ceil(1_000_000)).expect("at most a day")
}

pub(crate) fn arguments_to_public(arguments: Vec<message::Argument>) -> Vec<v1::Argument> {
    let to_public =
        |argument: message::Argument| v1::Argument { name: argument.name, value: argument.value.map(value::to_public) };
    arguments.into_iter().map(to_public).collect()
}

pub(crate) fn arguments_from_public(
    arguments: Vec<v1::Argument>,
    field: &str,
) -> Result<Vec<message::Argument>, Status> {
    status::check_count(field, arguments.len(), ARGUMENTS_MAX, "arguments")?;
    let from_public = |(index, argument): (usize, v1::Argument)| {
        let value =
            value::from_public(argument.value, &format!("{field}[{index}].value")).map_err(status::of_invalid)?;
        Ok(message::Argument { name: argument.name, value: Some(value) })
    };
    arguments.into_iter().enumerate().map(from_public).collect()
}

/// Builds the message that delivers a command to the device with `alias`.
pub(crate) fn delivery(
    command: message::CommandDelivery,
    alias: u32,
    shard: ShardId,
    epoch: u64,
) -> v1::CommandDelivery {
    v1::CommandDelivery {
        alias,
        id: command.id,
        action: command.action,
        arguments: arguments_to_public(command.arguments),
        deadline: Some(timestamp(command.deadline_us)),
        shard: shard.0,
        epoch,
        traceparent: command.traceparent,
        is_emergency: command.is_emergency,
    }
}

/// Builds the message that delivers desired values to the device with `alias`.
pub(crate) fn desired(desired: message::DesiredDelivery, alias: u32, shard: ShardId, epoch: u64) -> v1::DesiredState {
    let attributes = desired.attributes.into_iter().map(delivered).collect();
    // `send_time` is filled in when the message is written to the connection.
    v1::DesiredState { alias, attributes, shard: shard.0, epoch, send_time: None, traceparent: desired.traceparent }
}

fn delivered(value: message::DeliveredValue) -> v1::DesiredAttribute {
    let outage_max = prost_types::Duration { seconds: value.outage_max_s.into(), nanos: 0 };
    v1::DesiredAttribute {
        attribute: value.attribute,
        value: value.value.map(value::to_public),
        until_time: timestamp_if_any(value.until_us),
        released: value.is_released,
        following: value.following.into_iter().map(delivered).collect(),
        outage_max: (value.outage_max_s > 0).then_some(outage_max),
        priority: named::<v1::Priority>(value.priority).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn priorities_and_states_keep_their_meaning() {
        for number in 1..=5 {
            let public: v1::Priority = named(number);
            assert_eq!(priority_from_public(public.into(), "priority").expect("a priority"), number);
        }
        for number in 1..=6 {
            let state = CommandState::from_message(number).expect("a state");
            assert_eq!(format!("{:?}", named::<v1::CommandState>(number)), format!("{state:?}"));
        }
        assert_eq!(priority_from_public(0, "priority").expect("the default"), 5);
        assert!([6, 99].iter().all(|priority| priority_from_public(*priority, "priority").is_err()));
    }

    #[test]
    fn all_states_after_delivery_are_final() {
        assert_eq!((1..=6).map(is_final).collect::<Vec<_>>(), [false, false, true, true, true, true]);
    }

    #[test]
    fn timeouts_have_bounds() {
        let seconds = |seconds| Some(prost_types::Duration { seconds, nanos: 1 });
        assert_eq!(timeout_from_public(None, "timeout").expect("the default"), 30_000);
        assert_eq!(timeout_from_public(seconds(2), "timeout").expect("in bounds"), 2_001);
        for wrong in [seconds(0), seconds(-5), seconds(24 * 3600), seconds(i64::MAX)] {
            assert!(timeout_from_public(wrong, "timeout").is_err());
        }
    }
}
