//! Finds the swaps that do less than they say, because their time has passed or because a later swap overrides them.

use std::collections::BTreeSet;
use std::ops::Range;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::time::DAY_US;

use super::Rota;
use crate::times::dates_around;

/// A swap is compared with later ones for at most this long. Two years show whether a yearly swap is overridden only once.
const COMPARED_US: i64 = 731 * DAY_US;

/// How much of a swap's time something applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    Nothing,
    Part,
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SwapState {
    /// A swap that returns every year never passes.
    pub passed: Extent,
    /// The time for which later swaps name another receiver.
    pub overridden: Extent,
}

impl Rota {
    /// Returns the state of each swap, in the order of the plan.
    pub fn swap_states(&self, now: Time, zone: &TimeZone) -> Vec<SwapState> {
        (0..self.swaps.len()).map(|index| self.swap_state(index, now, zone)).collect()
    }

    fn swap_state(&self, index: usize, now: Time, zone: &TimeZone) -> SwapState {
        let bounds = self.swaps[index].times.bounds(zone).unwrap_or(now..Time(i64::MAX));
        let passed = if bounds.end <= now {
            Extent::All
        } else if bounds.start < now {
            Extent::Part
        } else {
            Extent::Nothing
        };
        // Of a long swap, the time from now on matters most.
        let begin = now.min(Time(bounds.end.0 - COMPARED_US)).max(bounds.start);
        let end = bounds.end.min(Time(begin.0 + COMPARED_US));
        SwapState { passed, overridden: self.overridden(index, &(begin..end), zone) }
    }

    fn overridden(&self, index: usize, span: &Range<Time>, zone: &TimeZone) -> Extent {
        let dates: Vec<Date> = dates_around(span, zone).collect();
        let later = self.assignments(&self.swaps[index + 1..], &dates, zone);
        if later.is_empty() {
            return Extent::Nothing;
        }
        let edges: BTreeSet<Time> = later.iter().flat_map(|it| [it.span.start, it.span.end]).collect();
        let mut is_overridden = false;
        let mut counts = false;
        for own in self.assignments(&self.swaps[index..=index], &dates, zone) {
            let compared = own.span.start.max(span.start)..own.span.end.min(span.end);
            if compared.is_empty() {
                continue;
            }
            for time in edges.range(compared.clone()).chain([&compared.start]) {
                let in_force = later.iter().rfind(|it| it.span.contains(time)).unwrap_or(&own);
                is_overridden |= in_force.receiver != own.receiver;
                counts |= in_force.receiver == own.receiver;
            }
        }
        match (is_overridden, counts) {
            (false, _) => Extent::Nothing,
            (true, true) => Extent::Part,
            (true, false) => Extent::All,
        }
    }
}
