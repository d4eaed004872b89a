//! Converts between a counter that is summed from use, and the use in each of its intervals. Pure.

use super::series::Reading;
use crate::sheet::rounded;

/// The use between two times.
#[derive(Clone, Copy)]
pub(super) struct IntervalUse {
    pub(super) start_us: i64,
    pub(super) end_us: i64,
    pub(super) used: f64,
    pub(super) is_estimated: bool,
}

/// The use between each two readings of a `counter`, except across its gaps.
pub(super) fn intervals(counter: &[Reading]) -> impl Iterator<Item = IntervalUse> {
    counter.windows(2).filter(|pair| !pair[1].is_after_gap).map(|pair| IntervalUse {
        start_us: pair[0].time_us,
        end_us: pair[1].time_us,
        used: rounded(pair[1].number() - pair[0].number()),
        is_estimated: pair[1].is_estimated,
    })
}

/// The readings of a counter that begins at 0, and has the use of these `intervals`. They must be in the order of time,
/// and must not overlap.
pub(super) fn summed(intervals: &[IntervalUse]) -> Vec<Reading> {
    let mut counter: Vec<Reading> = Vec::new();
    let mut total: f64 = 0.0;
    for interval in intervals {
        if counter.last().is_none_or(|last| last.time_us < interval.start_us) {
            let is_after_gap = !counter.is_empty();
            counter.push(Reading { is_after_gap, ..Reading::new(interval.start_us, total.into()) });
        }
        total = rounded(total + interval.used);
        counter.push(Reading { is_estimated: interval.is_estimated, ..Reading::new(interval.end_us, total.into()) });
    }
    counter
}
