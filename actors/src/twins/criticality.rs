//! The criticality of requests, which decides the order of refusals when a shard is overloaded. Pure.
//!
//! It is decided once per request, from its type and its caller's setting, and not for single readings.

use std::time::Duration;

use crate::message::{self, shard_request::Request};

/// Less critical requests are refused first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Criticality {
    /// Bulk work that can wait: lists, registrations, exports.
    Low,
    /// Readings and reads.
    Normal,
    /// Commands and desired values of services and integrators, and opening of streams.
    High,
    /// Emergency and operator commands, the devices' answers to them, and the lease renewals of programs that run
    /// beside the nodes, such as connectors. Callers cannot request this level.
    Vital,
}

impl Criticality {
    pub const ALL: [Self; 4] = [Self::Low, Self::Normal, Self::High, Self::Vital];

    /// Returns `None` for 0, which means unset, and for numbers that only newer versions know.
    pub fn from_message(number: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|criticality| criticality.to_message() == number)
    }

    pub fn to_message(self) -> u32 {
        self as u32 + 1
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Low => "low",
            Self::Normal => "normal",
            Self::High => "high",
            Self::Vital => "vital",
        }
    }

    /// Returns the criticality of `request`. Each request type has a default, which the caller may lower. For submitted
    /// readings, the caller may also raise it up to `High`, since only the caller knows how important its devices are.
    pub(crate) fn of(request: &message::ShardRequest) -> Self {
        let asked = Self::from_message(request.criticality);
        match (&request.request, asked) {
            (Some(Request::SubmitReadings(_)), Some(asked)) => asked.min(Self::High),
            (Some(request), Some(asked)) => asked.min(request.properties().criticality),
            (Some(request), None) => request.properties().criticality,
            (None, _) => Self::Low,
        }
    }

    /// How much of a queue with capacity `max` may be in use after admitting a request of this criticality. The rest is
    /// reserved for more critical requests.
    pub(crate) fn share_of(self, max: usize) -> usize {
        let kept_free = match self {
            Self::Low => max / 2,
            Self::Normal => max / 4,
            Self::High => max / 10,
            Self::Vital => 0,
        };
        max - kept_free
    }

    /// How long a request of this criticality may wait, if the most critical ones may wait for `max`.
    pub(crate) fn share_of_time(self, max: Duration) -> Duration {
        match self {
            Self::Low => max / 2,
            Self::Normal => max * 3 / 4,
            Self::High => max * 9 / 10,
            Self::Vital => max,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn request(criticality: u32, request: Request) -> message::ShardRequest {
        message::ShardRequest { criticality, request: Some(request), ..message::ShardRequest::default() }
    }

    fn command(priority: u32) -> Request {
        Request::IssueCommand(message::IssueCommand { priority, ..message::IssueCommand::default() })
    }

    #[test]
    fn criticality_falls_from_operator_commands_to_service_commands_to_readings_to_lists() {
        let of = |asked| Criticality::of(&request(0, asked));
        for priority in [1, 2] {
            assert_eq!(of(command(priority)), Criticality::Vital);
        }
        // 0 means the default, which is the lowest priority.
        for priority in [0, 3, 5] {
            assert_eq!(of(command(priority)), Criticality::High);
        }
        assert_eq!(of(Request::AcknowledgeCommands(message::AcknowledgeCommands::default())), Criticality::Vital);
        assert_eq!(of(Request::SubmitReadings(message::SubmitReadings::default())), Criticality::Normal);
        assert_eq!(of(Request::ListTwins(message::ListTwins::default())), Criticality::Low);
    }

    #[test]
    fn a_caller_may_lower_any_criticality_but_raise_only_that_of_readings() {
        let asked = |asked: Criticality, what| Criticality::of(&request(asked.to_message(), what));
        assert_eq!(asked(Criticality::Low, command(1)), Criticality::Low);
        assert_eq!(asked(Criticality::Vital, command(5)), Criticality::High);
        let readings = || Request::SubmitReadings(message::SubmitReadings::default());
        assert_eq!(asked(Criticality::High, readings()), Criticality::High);
        assert_eq!(asked(Criticality::Vital, readings()), Criticality::High);
        assert_eq!(Criticality::of(&request(99, readings())), Criticality::Normal);
    }

    proptest! {
        #[test]
        fn more_critical_requests_get_more_queue_capacity_and_waiting_time(max: usize, max_ms: u32) {
            let max_time = Duration::from_millis(max_ms.into());
            for pair in Criticality::ALL.windows(2) {
                prop_assert!(pair[0].share_of(max) <= pair[1].share_of(max));
                prop_assert!(pair[0].share_of_time(max_time) <= pair[1].share_of_time(max_time));
            }
            prop_assert_eq!(Criticality::Vital.share_of(max), max);
            for criticality in Criticality::ALL {
                prop_assert!(max == 0 || criticality.share_of(max) > 0);
                prop_assert_eq!(Criticality::from_message(criticality.to_message()), Some(criticality));
            }
        }
    }
}
