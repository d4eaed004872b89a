//! Outcomes of the readings of a stream, each counted once.

use std::collections::BTreeMap;
use std::iter::Sum;

use crate::v1::ReadingTotals;

/// Outcomes of the readings of a stream. When all are acknowledged, `stored + late + duplicate + rejected == sent`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamTotals {
    /// Readings that were accepted for sending.
    pub sent: u64,
    /// Readings whose outcome this client knows. The counters below may include more: shards also count readings whose
    /// acknowledgement was lost.
    pub acknowledged: u64,
    /// In the feed and in the twin.
    pub stored: u64,
    /// In the feed, but not in the twin, which had a newer value.
    pub late: u64,
    /// Already stored.
    pub duplicate: u64,
    /// Rejected, by a shard or because no shard knows the device.
    pub rejected: u64,
}

/// For streams that have no reading in common.
impl Sum for StreamTotals {
    fn sum<I: Iterator<Item = Self>>(streams: I) -> Self {
        streams.fold(Self::default(), |left, right| Self {
            sent: left.sent + right.sent,
            acknowledged: left.acknowledged + right.acknowledged,
            stored: left.stored + right.stored,
            late: left.late + right.late,
            duplicate: left.duplicate + right.duplicate,
            rejected: left.rejected + right.rejected,
        })
    }
}

/// The counters behind [`StreamTotals`]: the latest totals of each shard, and readings that no shard received.
#[derive(Clone, Debug, Default)]
pub(crate) struct Accounts {
    shards: BTreeMap<u32, ReadingTotals>,
    totals: StreamTotals,
}

impl Accounts {
    pub(crate) fn totals(&self) -> StreamTotals {
        self.totals
    }

    pub(crate) fn send(&mut self, readings: u32) {
        self.totals.sent += u64::from(readings);
    }

    pub(crate) fn acknowledge(&mut self, readings: u32) {
        self.totals.acknowledged += u64::from(readings);
    }

    /// Updates the totals of a shard. They only grow, so older ones are ignored.
    pub(crate) fn shard(&mut self, shard: u32, totals: ReadingTotals) {
        let known = self.shards.entry(shard).or_default();
        if totals.sequence <= known.sequence {
            return;
        }
        let all = &mut self.totals;
        replace(&mut all.stored, known.stored, totals.stored);
        replace(&mut all.late, known.late, totals.late);
        replace(&mut all.duplicate, known.duplicate, totals.duplicate);
        replace(&mut all.rejected, known.rejected, totals.rejected);
        *known = totals;
    }

    /// Readings that were rejected because no shard knows their device.
    pub(crate) fn refuse(&mut self, readings: u32) {
        self.totals.rejected += u64::from(readings);
    }
}

/// Replaces the summand `before` of `sum` by `now`. Does not overflow if a shard wrongly counts down.
fn replace(sum: &mut u64, before: u64, now: u64) {
    *sum = sum.saturating_sub(before).saturating_add(now);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn totals_use_the_latest_sequence_of_each_shard() {
        let mut accounts = Accounts::default();
        accounts.shard(1, ReadingTotals { sequence: 2, stored: 10, rejected: 1, ..ReadingTotals::default() });
        accounts.shard(2, ReadingTotals { sequence: 3, stored: 5, late: 2, ..ReadingTotals::default() });
        accounts
            .shard(1, ReadingTotals { sequence: 4, stored: 14, duplicate: 3, rejected: 1, ..ReadingTotals::default() });
        accounts.shard(2, ReadingTotals { sequence: 1, stored: 1, ..ReadingTotals::default() });
        accounts.refuse(4);
        let totals = accounts.totals();
        assert_eq!((totals.stored, totals.late, totals.duplicate, totals.rejected), (19, 2, 3, 5));
    }
}
