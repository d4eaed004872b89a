//! Detects callers whose clocks differ from the cluster's time. The node reports one complaint (a problem that becomes
//! an alarm) for each affected machine.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::alarm_text;
use kvarter_conventions::time::{MINUTE_US, to_micros};
use parking_lot::Mutex;
use tokio::time::Instant;

const TOLERANCE_US: u64 = MINUTE_US.unsigned_abs();
/// How long a wrong clock is remembered after the caller's last call with a wrong time. A call with the right time does
/// not clear it, since several programs can share a subject and an address.
const KEPT: Duration = Duration::from_secs(40);
/// How long a caller's clock must appear to be behind before it is reported. Calls that were queued while this node was
/// paused also appear to be behind, but they all arrive at once.
const BEHIND_FOR_MIN: Duration = Duration::from_secs(4);
/// Maximum number of callers with a wrong clock that are tracked by name. All further callers are reported together in
/// one message.
const NAMED_MAX: usize = 16;

/// The callers that recently sent a wrong time. Clones share the same table.
#[derive(Clone, Default)]
pub(crate) struct ClientClocks(Arc<Mutex<BTreeMap<Owner, WrongClock>>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Named { machine: IpAddr, subject: String },
    Others,
}

struct WrongClock {
    first_call: Instant,
    last_call: Instant,
    /// The time that the caller stated in its last call.
    stated_us: i64,
}

impl WrongClock {
    /// Whether the caller's clock is certainly wrong. The clock is compared with the cluster's time again, since it may
    /// have been the cluster's time that was wrong.
    fn is_proven(&self, now_us: i64) -> bool {
        let elapsed_us = to_micros(self.last_call.elapsed());
        let shown_us = self.stated_us.saturating_add(elapsed_us);
        let may_be_latency = shown_us < now_us && self.last_call - self.first_call < BEHIND_FOR_MIN;
        shown_us.abs_diff(now_us) > TOLERANCE_US && !may_be_latency
    }
}

impl ClientClocks {
    pub(crate) fn note(&self, subject: &str, machine: IpAddr, stated_us: i64, now_us: i64) {
        if stated_us.abs_diff(now_us) <= TOLERANCE_US {
            return;
        }
        let named = Owner::Named { machine, subject: subject.to_owned() };
        let mut clocks = self.0.lock();
        let owner = if clocks.len() < NAMED_MAX || clocks.contains_key(&named) { named } else { Owner::Others };
        let last_call = Instant::now();
        let first_call = clocks.get(&owner).map_or(last_call, |known| known.first_call);
        clocks.insert(owner, WrongClock { first_call, last_call, stated_us });
    }

    pub(crate) fn complaints(&self, now_us: i64) -> Vec<String> {
        let mut clocks = self.0.lock();
        clocks.retain(|_, clock| clock.last_call.elapsed() < KEPT);
        let mut complaints = Vec::new();
        let mut by_machine = BTreeMap::<IpAddr, Vec<&str>>::new();
        for (owner, _) in clocks.iter().filter(|(_, clock)| clock.is_proven(now_us)) {
            match owner {
                Owner::Named { machine, subject } => by_machine.entry(*machine).or_default().push(subject),
                Owner::Others => complaints.push(alarm_text::MORE_CLIENT_CLOCKS_OFF.to_owned()),
            }
        }
        for (machine, subjects) in by_machine {
            complaints.push(alarm_text::client_clock_off(machine, subjects.join(", ")));
        }
        complaints
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR_US;
    use tokio::time::advance;

    use super::*;

    fn machine(number: u8) -> IpAddr {
        [10, 0, 0, number].into()
    }

    #[tokio::test(start_paused = true)]
    async fn a_clock_that_is_ahead_is_reported_until_it_agrees_or_its_calls_stop() {
        let clocks = ClientClocks::default();
        for subject in ["client:portal", "client:bins"] {
            clocks.note(subject, machine(1), HOUR_US, 0);
            clocks.note(subject, machine(2), 59_000_000, 0);
        }
        let named = alarm_text::client_clock_off("10.0.0.1", "client:bins, client:portal");
        assert_eq!(clocks.complaints(0), [named]);
        assert_eq!(clocks.complaints(HOUR_US), [""; 0]);
        advance(KEPT).await;
        assert_eq!(clocks.complaints(0), [""; 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn calls_delayed_by_a_paused_node_are_not_reported_as_a_wrong_clock() {
        let clocks = ClientClocks::default();
        clocks.note("client:portal", machine(1), 0, HOUR_US);
        clocks.note("client:portal", machine(1), 9_000_000, HOUR_US);
        advance(BEHIND_FOR_MIN).await;
        assert_eq!(clocks.complaints(HOUR_US), [""; 0]);
        clocks.note("client:portal", machine(1), 0, HOUR_US);
        assert_eq!(clocks.complaints(HOUR_US).len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn callers_beyond_the_limit_share_a_complaint() {
        let clocks = ClientClocks::default();
        (0..200).for_each(|number| clocks.note("client:lamps", machine(number), i64::MAX, 0));
        let complaints = clocks.complaints(0);
        assert_eq!((complaints.len(), &*complaints[0]), (NAMED_MAX + 1, alarm_text::MORE_CLIENT_CLOCKS_OFF));
    }
}
