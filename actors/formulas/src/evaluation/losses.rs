//! Decides which hours of a released total come from its kept summaries, and what it has to keep.
//!
//! An hour is computed from its inputs like that of any formula, until one of them is erased or may have expired. From then
//! on its summary counts, and only a result from at least as many inputs replaces that. Any other correction of the hour makes
//! its summary an estimate.

use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_actors::formula::{Formula, Term};
use kvarter_conventions::counter::NEIGHBOUR_DISTANCE_MAX_US;
use kvarter_conventions::time::{DAY_US, HOUR_US, to_micros};

use super::past::Pass;
use super::{Evaluation, Inputs, Need};
use crate::directory::DeviceIndex;
use crate::kept::HourSummary;
use crate::sample::Sample;
use crate::series::{self, Hours, Series};
use crate::span::TimeSpan;

/// The times at which a total has lost inputs.
struct LostSpans(Vec<Range<i64>>);

impl LostSpans {
    fn has_hour(&self, end_us: i64) -> bool {
        self.0.iter().any(|lost| lost.start < end_us && end_us - HOUR_US < lost.end)
    }
}

impl Evaluation {
    /// The new rows of the kept summaries of each of `subjects`, with their times. They cover the whole hours for which
    /// `inputs` has results.
    pub fn rows_to_keep(
        &self,
        subjects: &[(DeviceIndex, TimeSpan)],
        mut inputs: Inputs,
    ) -> Vec<(DeviceIndex, i64, String)> {
        let formula = self.formula();
        let is_hourly = formula.program.is_hourly;
        let Range { start, end } = inputs.results;
        let ends_us = if is_hourly { start..end } else { start + HOUR_US..end + 1 };
        let hours = Hours::ending_in(&(ends_us.start..ends_us.end.min(inputs.now_us + 1)), inputs.offset_us);
        let key = |subject: &DeviceIndex| (*subject, formula.document.kept_series());
        let kept: Vec<_> = subjects.iter().filter_map(|it| Some((*it, inputs.kept.remove(&key(&it.0))?))).collect();
        let mut pass = Pass::new(self, &inputs);
        let mut rows = Vec::new();
        for ((subject, corrected), mut kept) in kept {
            let needs = self.needs_of(formula, subject, &inputs);
            let lost = self.lost_spans(formula, &needs, &inputs);
            let results = pass.computed(formula, subject);
            for (end_us, count) in hours.ends_us().zip(input_counts(&needs, &inputs, hours)) {
                let new = HourSummary::of(&results, end_us, formula, count);
                let are_exact =
                    is_hourly && inputs.only_days_until_us.is_none_or(|until_us| until_us + DAY_US < end_us);
                let old = kept.hour(end_us).filter(|_| lost.has_hour(end_us));
                if old.is_none_or(|old| new.is_some_and(|new| new.outweighs(&old, are_exact))) {
                    kept.set_hour(end_us, new);
                } else if corrected.has_hour(end_us) {
                    kept.set_hour(end_us, old.map(HourSummary::outdated));
                }
            }
            rows.extend(kept.changed_rows().map(|(time_us, text)| (subject, time_us, text)));
        }
        rows
    }

    /// The `computed` results of a released `formula`, with its summaries in place of the hours that have lost inputs.
    pub(super) fn with_kept(
        &self,
        formula: &Formula,
        device: DeviceIndex,
        computed: Series,
        inputs: &Inputs,
    ) -> Series {
        let has_losses = inputs.expired_until_us.is_some() || !inputs.erased.is_empty();
        let kept = inputs.kept.get(&(device, formula.document.kept_series()));
        let Some(kept) = kept.filter(|_| has_losses) else { return computed };
        let lost = self.lost_spans(formula, &self.needs_of(formula, device, inputs), inputs);
        let kept_samples =
            |end_us: i64| Some(kept.hour(end_us).filter(|_| lost.has_hour(end_us))?.samples(end_us, formula));
        if formula.program.is_hourly {
            let of_hour = |sample: Sample| kept_samples(sample.time_us).map_or(sample, |samples| samples[0]);
            return computed.into_iter().map(of_hour).collect();
        }
        let mut results = Series::new();
        let mut from_us = i64::MIN;
        for end_us in Hours::ending_in(&(inputs.span.start..inputs.span.end + HOUR_US), inputs.offset_us).ends_us() {
            if let Some(samples) = kept_samples(end_us) {
                series::extend_with(&mut results, &computed, from_us..end_us - HOUR_US);
                results.extend(samples);
                from_us = end_us;
            }
        }
        series::extend_with(&mut results, &computed, from_us..i64::MAX);
        results
    }

    fn needs_of(&self, formula: &Formula, device: DeviceIndex, inputs: &Inputs) -> BTreeSet<Need> {
        let mut needs = BTreeSet::new();
        let mut walk = self.walk(|device, term: &Term, _| needs.extend(Need::of(device, term)));
        walk.program(&formula.program, device, &(inputs.span.start - HOUR_US..inputs.span.end), false);
        needs
    }

    /// A loss reaches from the last remaining value before it to the first one after it, and on through the windows.
    fn lost_spans(&self, formula: &Formula, needs: &BTreeSet<Need>, inputs: &Inputs) -> LostSpans {
        let expired = inputs.expired_until_us.map(|until_us| i64::MIN..until_us);
        let mut spans = Vec::from_iter(expired.clone());
        let is_near = |loss: &&Range<i64>| {
            loss.start - NEIGHBOUR_DISTANCE_MAX_US < inputs.span.end
                && inputs.span.start < loss.end + NEIGHBOUR_DISTANCE_MAX_US
        };
        for need in needs {
            let series = inputs.series.get(need).map_or(&[][..], Vec::as_slice);
            let retired_us = self.directory.device(need.device).life.retired_us().unwrap_or(i64::MAX);
            for loss in inputs.erased.get(&need.device).into_iter().flatten().filter(is_near).chain(&expired) {
                let times_us = series.iter().filter(|sample| sample.is_reading).map(|sample| sample.time_us);
                let before_us = times_us.clone().rfind(|time_us| *time_us < loss.start);
                let after_us = times_us.clone().find(|time_us| *time_us >= loss.end);
                let start_us = before_us.unwrap_or(loss.start.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US));
                let end_us = after_us.unwrap_or(loss.end.saturating_add(NEIGHBOUR_DISTANCE_MAX_US)).min(retired_us);
                spans.push(start_us..end_us.saturating_add(to_micros(formula.program.reach())));
            }
        }
        spans.sort_by_key(|span| span.start);
        spans.dedup_by(|next, joined| {
            let is_joined = next.start <= joined.end;
            joined.end = if is_joined { joined.end.max(next.end) } else { joined.end };
            is_joined
        });
        LostSpans(spans)
    }
}

/// For each of `hours`, the number of readings and hours of use that `needs` have in it.
fn input_counts(needs: &BTreeSet<Need>, inputs: &Inputs, hours: Hours) -> Vec<u32> {
    let mut counts = vec![0; hours.count];
    for (need, series) in needs.iter().filter_map(|need| inputs.series.get_key_value(need)) {
        for sample in series.iter().filter(|sample| sample.is_reading) {
            let hour = (sample.time_us - i64::from(need.is_use) - hours.begin_us).div_euclid(HOUR_US);
            if let Some(count) = usize::try_from(hour).ok().and_then(|hour| counts.get_mut(hour)) {
                *count += 1;
            }
        }
    }
    counts
}
