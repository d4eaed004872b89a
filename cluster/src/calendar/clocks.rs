//! Compares the clocks of the nodes: which ones are wrong, and which one counts. Pure.

use std::collections::{BTreeMap, BTreeSet};

use crate::NodeId;
use crate::clock::MINUTE_US;

/// Clocks further from the median are wrong, microseconds. Receivers of commands tolerate the same difference.
pub(super) const FAR_US: u64 = 500_000;
/// Synchronisation may set a good clock back by this much.
const STEP_BACK_MAX_US: i64 = MINUTE_US;

/// The nodes whose clocks are far from the median, given how far each is ahead of one of them, microseconds.
///
/// With fewer than three clocks nothing shows which one is wrong.
pub(crate) fn far_clocks(ahead_us: &BTreeMap<NodeId, i64>) -> BTreeSet<NodeId> {
    let mut sorted: Vec<i64> = ahead_us.values().copied().collect();
    sorted.sort_unstable();
    if sorted.len() < 3 {
        return BTreeSet::new();
    }
    // With an even number, either middle clock may be right.
    let middles = [sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2]];
    let is_far = |ahead_us: i64| middles.iter().all(|middle| ahead_us.abs_diff(*middle) > FAR_US);
    ahead_us.iter().filter(|(_, ahead_us)| is_far(**ahead_us)).map(|(node, _)| *node).collect()
}

/// What the clocks say together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Vote {
    pub(super) time_us: i64,
    /// No time has a majority.
    pub(super) is_split: bool,
    /// The clocks that show this time or a later one.
    pub(super) witnesses: usize,
}

/// The first clock with which a majority agrees. Without one, the earliest that is not before `earliest_us`, or else the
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
    fn the_clock_that_the_others_contradict_is_far() {
        assert_eq!(far(&[0, 600_000_000, 20]), [2]);
        assert_eq!(far(&[0, -600_000_000, -600_000_100]), [1]);
        assert!(far(&[0, 499_000, -499_000]).is_empty());
        assert_eq!(far(&[0, 1_000_000, -1_000_000]), [2, 3]);
    }

    #[test]
    fn where_opinions_are_split_nobody_is_far() {
        assert!(far(&[]).is_empty());
        assert!(far(&[0, 600_000_000]).is_empty());
        assert!(far(&[0, 0, 600_000_000, 600_000_000]).is_empty());
        assert_eq!(far(&[0, i64::MAX, i64::MIN]), [2, 3]);
    }
}
