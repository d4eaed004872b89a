//! What is true of a meter, by the manual's rules. Times are quarters of an hour. It shares no code with the product.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kvarter_api::DeviceName;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Use {
    pub(super) quarters: Range<i32>,
    pub(super) amount: f64,
    pub(super) is_estimated: bool,
    /// Whether the amount was measured, or is a part of a measured amount.
    pub(super) is_certain: bool,
}

#[derive(Clone)]
pub(super) struct Meter {
    pub(super) name: DeviceName,
    pub(super) id: String,
    /// What was stored of each delivery that is not undone.
    deliveries: Vec<(String, Vec<Use>)>,
    erased: Vec<Range<i32>>,
    /// The counts that the meter has reported itself, one for each hour.
    pub(super) counts: BTreeMap<i32, f64>,
}

fn overlap(one: &Range<i32>, other: &Range<i32>) -> bool {
    one.start < other.end && other.start < one.end
}

/// Lets a `file` take effect on the `known` intervals. Returns those of the file that are not refused.
fn apply(known: &mut Vec<Use>, file: &[Use]) -> Vec<Use> {
    let mut accepted = Vec::new();
    let quarters = |all: &[Use]| all.iter().flat_map(|it| it.quarters.clone()).collect::<BTreeSet<_>>();
    let before = known.clone();
    let touched = |own: &[Use]| {
        Vec::from_iter(before.iter().filter(|it| own.iter().any(|own| overlap(&own.quarters, &it.quarters))).cloned())
    };
    for group in file
        .chunk_by(|one, next| touched(std::slice::from_ref(one)).iter().any(|it| overlap(&it.quarters, &next.quarters)))
    {
        let old = touched(group);
        let is_confirmed = old.len() == 1 && old[0].is_estimated && !group[0].is_estimated;
        let agrees = group.len() == 1
            && quarters(group) == quarters(&old)
            && group[0].amount == old.iter().map(|it| it.amount).sum::<f64>();
        let replaces = quarters(group).is_superset(&quarters(&old))
            && (!group[0].is_estimated || old.iter().all(|it| !it.is_certain));
        if replaces && (!agrees || is_confirmed) {
            known.retain(|it| !old.contains(it));
            known.extend_from_slice(group);
        } else if agrees {
            known.iter_mut().filter(|it| old.contains(it)).for_each(|it| it.is_certain |= group[0].is_certain);
        }
        if agrees || replaces {
            accepted.extend_from_slice(group);
        }
    }
    known.sort_by_key(|it| it.quarters.start);
    accepted
}

impl Meter {
    pub(super) fn new(name: DeviceName, id: String) -> Self {
        Self { name, id, deliveries: Vec::new(), erased: Vec::new(), counts: BTreeMap::new() }
    }

    /// The stated use that counts now.
    pub(super) fn intervals(&self) -> Vec<Use> {
        let mut known = Vec::new();
        for (_, file) in &self.deliveries {
            apply(&mut known, file);
        }
        known
    }

    pub(super) fn deliver(&mut self, id: &str, mut file: Vec<Use>) {
        file.retain(|it| !self.erased.iter().any(|erased| overlap(erased, &it.quarters)));
        let accepted = apply(&mut self.intervals(), &file);
        if !accepted.is_empty() {
            self.deliveries.push((id.to_owned(), accepted));
        }
    }

    /// Undoes the delivery that `choice` selects, and returns its id.
    pub(super) fn undo(&mut self, choice: usize) -> Option<String> {
        Some(self.deliveries.remove(choice.checked_rem(self.deliveries.len())?).0)
    }

    pub(super) fn erase(&mut self, quarters: Range<i32>) {
        self.deliveries.iter_mut().for_each(|(_, file)| file.retain(|it| !overlap(&quarters, &it.quarters)));
        self.erased.push(quarters);
    }

    /// Adds the counts of eight more hours, up to the end of the day, and returns them.
    pub(super) fn count_on(&mut self, is_reset: bool) -> Vec<(i32, f64)> {
        let (last, count) = self.counts.last_key_value().map_or((-4, 1_000.0), |(quarter, count)| (*quarter, *count));
        let count = if is_reset && last > 0 && count > 1_000.0 { 0.0 } else { count };
        let added = Vec::from_iter((1..=8).map(|hour| (last + 4 * hour, count + 2.0 * f64::from(hour))));
        let added = Vec::from_iter(added.into_iter().filter(|(quarter, _)| *quarter <= super::QUARTERS));
        self.counts.extend(added.clone());
        added
    }

    /// Changes the count that `choice` selects by a little, or changes it back, and returns it.
    pub(super) fn revise(&mut self, choice: usize) -> Option<(i32, f64)> {
        let index = choice.checked_rem(self.counts.len())? / 4 * 4;
        let (quarter, count) = self.counts.iter_mut().nth(index)?;
        *count += if count.fract() == 0.0 { 0.5 } else { -0.5 };
        Some((*quarter, *count))
    }

    /// The use in each of the first `hours`.
    pub(super) fn hours(&self, hours: i32) -> Vec<f64> {
        let intervals = self.intervals();
        let of_quarter = |quarter: i32| {
            let stated = intervals.iter().find(|it| it.quarters.contains(&quarter));
            stated.map_or(0.0, |it| it.amount / it.quarters.len() as f64)
        };
        let of_hour = |hour: i32| match (self.counts.get(&(4 * hour)), self.counts.get(&(4 * hour + 4))) {
            (Some(from), Some(to)) if to < from => *to,
            (Some(from), Some(to)) => to - from,
            _ => (4 * hour..4 * hour + 4).map(of_quarter).sum(),
        };
        (0..hours).map(of_hour).collect()
    }
}
