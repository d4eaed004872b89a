//! Compares the clocks of the nodes, to find the wrong ones and the one to follow. Pure.

use std::collections::{BTreeMap, BTreeSet};

use crate::NodeId;
use crate::clock::MINUTE_US;

/// A clock that differs from the median by more than this many microseconds is wrong. Receivers of commands tolerate
/// the same difference.
pub(super) const FAR_US: u64 = 500_000;
/// Time synchronisation may set a correct clock back by up to this much.
const STEP_BACK_MAX_US: i64 = MINUTE_US;

/// Returns the nodes whose clocks are far from the median. `ahead_us` has each clock's offset from a common reference,
/// in microseconds.
///
/// With fewer than three clocks nothing shows which one is wrong.
pub(crate) fn far_clocks(ahead_us: &BTreeMap<NodeId, i64>) -> BTreeSet<NodeId> {
    let mut sorted: Vec<i64> = ahead_us.values().copied().collect();
    sorted.sort_unstable();
    if sorted.len() < 3 {
        return BTreeSet::new();
    }
    // With an even number of clocks, either of the two middle ones may be right.
    let middles = [sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2]];
    let is_far = |ahead_us: i64| middles.iter().all(|middle| ahead_us.abs_diff(*middle) > FAR_US);
    ahead_us.iter().filter(|(_, ahead_us)| is_far(**ahead_us)).map(|(node, _)| *node).collect()
}

/// The result of comparing the clocks of all nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Vote {
    pub(super) time_us: i64,
    /// Whether the clocks disagree so much that no time has a majority.
    pub(super) is_split: bool,
    /// Number of clocks that show `time_us` or a later time.
    pub(super) witnesses: usize,
}

/// Chooses the time to follow: the first clock in `clocks_us` with which a majority agrees. Without a majority, chooses
/// the earliest clock that is at most about a minute before `earliest_us`. If all clocks are further back, chooses the
/// latest.
pub(super) fn vote(clocks_us: &[i64], earliest_us: i64) -> Vote {
    let all = || clocks_us.iter().copied();
    let not_before = |time_us: i64| all().filter(move |clock_us| clock_us.saturating_add_unsigned(FAR_US) >= time_us);
    let agreeing = |time_us: i64| all().filter(|clock_us| clock_us.abs_diff(time_us) <= FAR_US).count();
    let majority = all().find(|clock_us| agreeing(*clock_us) * 2 > clocks_us.len());
    let possible = not_before(earliest_us.saturating_sub(STEP_BACK_MAX_US));
    let time_us = majority.or(possible.min()).or(all().max()).expect("a node knows its own clock");
    Vote { time_us, is_split: majority.is_none(), witnesses: not_before(time_us).count() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn far(ahead_us: &[i64]) -> Vec<u64> {
        let clocks = (1..).map(NodeId).zip(ahead_us.iter().copied()).collect();
        far_clocks(&clocks).into_iter().map(|node| node.0).collect()
    }

    #[test]
    fn a_clock_far_from_the_median_is_reported() {
        assert_eq!(far(&[0, 600_000_000, 20]), [2]);
        assert_eq!(far(&[0, -600_000_000, -600_000_100]), [1]);
        assert!(far(&[0, 499_000, -499_000]).is_empty());
        assert_eq!(far(&[0, 1_000_000, -1_000_000]), [2, 3]);
    }

    #[test]
    fn no_clock_is_reported_if_the_clocks_are_evenly_split() {
        assert!(far(&[]).is_empty());
        assert!(far(&[0, 600_000_000]).is_empty());
        assert!(far(&[0, 0, 600_000_000, 600_000_000]).is_empty());
        assert_eq!(far(&[0, i64::MAX, i64::MIN]), [2, 3]);
    }
}
