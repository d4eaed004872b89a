//! Promise 1 for the copies of a town's devices: the feed has each of their acknowledged readings once.
use std::collections::{BTreeMap, BTreeSet};

use kvarter_bench::Tally;

use super::Violations;

/// Both are by device.
pub(crate) fn check_copies(acknowledged: &BTreeMap<String, Tally>, in_feed: &BTreeMap<String, Tally>) -> Violations {
    let mut violations = Violations::default();
    for device in BTreeSet::from_iter(acknowledged.keys().chain(in_feed.keys())) {
        let [sent, shown] = [acknowledged, in_feed].map(|tallies| tallies.get(device).copied().unwrap_or_default());
        if sent != shown {
            violations.broken(format!(
                "{device}: its {} readings in the feed are not the {} acknowledged ones",
                shown.count, sent.count
            ));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tallies(times_us: &[i64]) -> BTreeMap<String, Tally> {
        let mut tallies = BTreeMap::<_, Tally>::new();
        times_us.iter().for_each(|time_us| tallies.entry("a".to_owned()).or_default().add("level", *time_us));
        tallies
    }

    #[test]
    fn a_lost_reading_of_a_copy_is_caught_even_beside_a_repeated_one() {
        let check = |in_feed: &[i64]| check_copies(&tallies(&[1, 2]), &tallies(in_feed)).count;
        assert_eq!([check(&[1, 2]), check(&[]), check(&[1, 2, 2]), check(&[1, 1])], [0, 1, 1, 1]);
    }
}
