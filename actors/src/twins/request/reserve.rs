//! The requests that may use a node's reserve, which is the disk space and the memory that it withholds from new data.
//! Pure.
//!
//! People must be able to stop a plant and to learn of a fault while the node refuses everything else. These requests
//! are small, and nearly all of them replace what a twin already has.

use kvarter_access::ORDER_KIND;
use kvarter_control::{Kind as _, kinds};
use kvarter_model::part;

use super::is_urgent;
use crate::message::shard_request::Request;
use crate::twins::decide::RECEIVER_PREFIX;

/// The records without which an order to many devices, a part of `kvarter edge` or a notifier cannot work.
const RECORD_KINDS: [&str; 3] = [ORDER_KIND, kinds::Part::NAME, kinds::Receiver::NAME];

impl Request {
    /// Whether a node accepts this request although it adds data, and the node's disk or memory is nearly full.
    pub(crate) fn may_use_reserve(&self) -> bool {
        match self {
            Self::PatchDesired(patch) => {
                let is_release = patch.set.is_empty();
                let is_lease = patch.name.starts_with(part::RECORD_PREFIX) || patch.name.starts_with(RECEIVER_PREFIX);
                // Alarms are acknowledged and shelved at an operator's priority too.
                is_urgent(patch.priority) || is_release || is_lease
            }
            Self::IssueCommand(command) => is_urgent(command.priority),
            // A gateway that reconnects gets no stop before its devices are attached.
            Self::OpenStream(_) | Self::AttachDevices(_) => true,
            Self::StepService(step) => step.kind == kinds::Alarms::NAME,
            Self::RegisterDevices(register) => register.devices.iter().all(|it| RECORD_KINDS.contains(&&*it.kind)),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::twins::request::samples;
    use crate::{Priority, ValueRef, message};

    #[test]
    fn only_what_stops_plants_or_tells_people_may_use_the_reserve() {
        let set = |name, priority| Request::PatchDesired(samples::desiring(name, "a", ValueRef::Number(0.0), priority));
        let step = |kind: &str| {
            Request::StepService(Box::new(message::StepService { kind: kind.to_owned(), ..Default::default() }))
        };
        let register = |kinds: &[&str]| samples::register(kinds.iter().map(|kind| samples::device("city/a", kind)));
        for accepted in [
            set("quay/pump", Priority::Emergency),
            set("city/alarm", Priority::Operator),
            set("city/receiver-duty", Priority::Default),
            set("city/part-notifier", Priority::Default),
            Request::PatchDesired(samples::clearing("quay/pump", "speed", Priority::Default)),
            step("alarms"),
            register(&["bulk_order"]),
            register(&["receiver"]),
        ] {
            assert!(accepted.may_use_reserve(), "{accepted:?}");
        }
        for refused in [
            set("quay/pump", Priority::Service),
            Request::IssueCommand(samples::dimming("quay/lamp", "c1", 10.0, 1_000)),
            samples::submit(1, 0, 1, &[]),
            step("congestion"),
            register(&["part", "pump"]),
        ] {
            assert!(!refused.may_use_reserve(), "{refused:?}");
        }
    }
}
