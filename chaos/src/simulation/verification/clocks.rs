//! A wrong clock destroys nothing, and its effects end when it is corrected. Pure.
//!
//! Only one clock is wrong at a time. So no fact may be dated in the future, no node may consider the future due for
//! deletion, and after the last fault all return to the true time. `readings` checks that history is whole.

use crate::check::{Violation, Violations};
use crate::simulation::history::History;
use crate::simulation::nemesis::SKEW_MAX_US;

/// A cluster may follow a clock that is off by a few seconds, and again after a change of leader.
const TOLERANCE_US: i64 = 2 * SKEW_MAX_US;

/// Needs only the clients' records, so it also explains a simulation that did not reach its end.
pub(in crate::simulation) fn check_clocks(history: &History) -> Violations {
    let mut found = Violations::default();
    for (shard, error) in &history.shard_times {
        if error.highest_us > TOLERANCE_US {
            found.add(Violation::FactInFuture { shard: *shard, ahead_us: error.highest_us });
        }
    }
    for (node, error) in &history.confirmed_times {
        if error.highest_us > TOLERANCE_US {
            found.add(Violation::FutureConfirmed { node: *node, ahead_us: error.highest_us });
        }
    }
    found
}

/// Whether the latest facts of all shards, and all nodes, have the true time.
pub(in crate::simulation) fn is_time_right(history: &History) -> bool {
    let mut errors = history.shard_times.values().chain(history.node_times.values());
    errors.all(|error| error.latest_us.abs() <= TOLERANCE_US)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_in_the_future_is_reported_also_after_its_correction() {
        let mut history = History::default();
        for ahead_us in [-60_000_000, 60_000_000, 0] {
            history.shard_times.entry(1).or_default().note(ahead_us);
            history.confirmed_times.entry(2).or_default().note(ahead_us);
            assert_eq!(is_time_right(&history), ahead_us == 0);
        }
        history.confirmed_times.entry(3).or_default().note(-60_000_000);
        let found = check_clocks(&history);
        let ahead_us = 60_000_000;
        assert_eq!(
            found.first,
            [Violation::FactInFuture { shard: 1, ahead_us }, Violation::FutureConfirmed { node: 2, ahead_us }]
        );
    }
}
