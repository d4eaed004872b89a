//! Computes the recent consumption of each meter in a trial, and warns about counters that look wrong. This module does
//! no I/O.

use std::time::Duration;

use kvarter_api::v1::TrialMeterUse;
use kvarter_control::{Time, first_of};
use kvarter_conventions::counter::{Counter, Mark, Source, Step};
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_trial::Sample;

use super::meters::NAMED_TWINS;

/// The period that counts as recent. Two whole weeks have a typical share of working days.
const RECENT: Duration = Duration::from_hours(14 * 24);
/// A counter counts as stuck after this many days without a change. That is longer than a weekend without consumption.
const STILL_DAYS_MIN: f64 = 4.0;
/// A counter that changes only after this many days or more is too coarse for a trial. The consumption in such a jump
/// cannot be assigned to the time before or after the trial switched the service.
const COARSE_DAYS_MIN: f64 = 0.25;
/// A meter that counts this many times as much as the median probably has the wrong unit. A counter in Wh shows 1,000
/// times too much, and real meters of one service seldom differ by this factor.
const WRONG_UNIT_FACTOR: f64 = 200.0;

pub(super) struct Usage {
    /// The meter's short name, `{district}/{device}`.
    twin: String,
    /// Recent average consumption, or `None` if the recent readings cover less than a day.
    kwh_per_day: Option<f64>,
    unchanged_days: f64,
    /// Whether most of the meter's recent consumption came in steps of [`COARSE_DAYS_MIN`] or longer.
    is_coarse: bool,
    /// Average consumption up to the counter's last change, or `None` if those readings cover less than a day.
    earlier_kwh_per_day: Option<f64>,
}

impl Usage {
    /// Analyses a meter's counter `readings`, which must be sorted by time. Periods with unknown consumption are left
    /// out.
    pub(super) fn of(twin: &str, readings: &[Sample]) -> Self {
        let mut counter = Counter::new(Source::meter("KWH"));
        let mut steps: Vec<_> =
            readings.iter().flat_map(|reading| counter.push(reading.time.0, reading.value)).collect();
        steps.extend(counter.pending());
        let end = Time(counter.read_until_us().unwrap_or_default());
        let rest = steps.last().filter(|step| step.amount == Some(0.0) || step.mark == Some(Mark::Still));
        let unchanged_days = rest.map_or(0.0, days);
        steps.retain(|step| step.mark.is_none_or(Mark::is_complete));
        let mut recent = steps.clone();
        recent.retain(|step| end.since(Time(step.until_us)) < RECENT);
        steps.pop_if(|step| step.amount == Some(0.0));
        let (coarse, fine): (Vec<Step>, Vec<Step>) = recent.iter().partition(|step| days(step) >= COARSE_DAYS_MIN);
        Self {
            twin: twin.to_owned(),
            kwh_per_day: kwh_per_day(&recent),
            unchanged_days,
            is_coarse: kwh(&coarse) > kwh(&fine),
            earlier_kwh_per_day: kwh_per_day(&steps),
        }
    }

    pub(super) fn stands_still(&self) -> bool {
        self.unchanged_days >= STILL_DAYS_MIN
    }

    /// Returns the meter's daily consumption from while it was working, or `None` if it has counted nothing.
    fn working_kwh_per_day(&self) -> Option<f64> {
        let kwh_per_day = if self.stands_still() { self.earlier_kwh_per_day } else { self.kwh_per_day };
        kwh_per_day.filter(|kwh| *kwh > 0.0)
    }

    pub(super) fn into_public(self) -> TrialMeterUse {
        TrialMeterUse { meter: self.twin, kwh_per_day: self.kwh_per_day }
    }
}

fn days(step: &Step) -> f64 {
    Time(step.until_us).since(Time(step.from_us)).as_secs_f64() / DAY_S
}

fn kwh(steps: &[Step]) -> f64 {
    steps.iter().filter_map(|step| step.amount).sum()
}

/// Returns the average daily consumption over `steps`, or `None` if they cover less than a day.
fn kwh_per_day(steps: &[Step]) -> Option<f64> {
    let days: f64 = steps.iter().map(days).sum();
    (days >= 1.0).then(|| kwh(steps) / days)
}

/// Returns a warning that lists the meters whose counters change only a few times a day.
pub(super) fn rare_renewals(usages: &[Usage]) -> Option<String> {
    let names: Vec<&str> = usages.iter().filter(|usage| usage.is_coarse).map(|usage| usage.twin.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "the counts of {} change only every six hours or less often, so the trial may end without a result: have \
             them renewed and reported each hour",
            first_of(&names, NAMED_TWINS)
        )
    })
}

pub(super) fn warnings(usages: &[Usage]) -> Vec<String> {
    wrong_unit(usages).into_iter().chain(standstill(usages)).chain(unchecked_unit(usages)).collect()
}

fn wrong_unit(usages: &[Usage]) -> Option<String> {
    let mut counted: Vec<f64> = usages.iter().filter_map(Usage::working_kwh_per_day).collect();
    counted.sort_by(f64::total_cmp);
    let median = counted[counted.len().checked_sub(1)? / 2];
    let large = usages.iter().filter(|usage| usage.kwh_per_day.is_some_and(|kwh| kwh >= WRONG_UNIT_FACTOR * median));
    let names: Vec<&str> = large.map(|usage| usage.twin.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "{} counted hundreds of times as much as other meters, and would decide the result alone: check that \
             the counts are in kWh, not Wh",
            first_of(&names, NAMED_TWINS)
        )
    })
}

/// Warns if only one of several meters has counted anything, since `wrong_unit` then has nothing to compare it with.
fn unchecked_unit(usages: &[Usage]) -> Option<String> {
    let counting: Vec<&Usage> = usages.iter().filter(|usage| usage.working_kwh_per_day().is_some()).collect();
    let [only] = counting.as_slice() else { return None };
    (usages.len() > 1).then(|| {
        format!(
            "only {} has counted anything, so no other meter confirms its unit: check that its counts are in kWh, \
             not Wh",
            only.twin
        )
    })
}

fn standstill(usages: &[Usage]) -> Option<String> {
    let still = usages.iter().filter(|usage| usage.stands_still());
    let names: Vec<String> = still.map(|usage| format!("{} ({:.0} days)", usage.twin, usage.unchanged_days)).collect();
    (!names.is_empty()).then(|| {
        format!(
            "a counter that stands still measures nothing, and can cost the result: repair {}, or measure other meters",
            first_of(&names, NAMED_TWINS)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the usage of a meter that has one reading on each of 21 days.
    fn usage(twin: &str, count_kwh: impl Fn(f64) -> f64) -> Usage {
        let reading = |day: f64| Sample { time: Time(0).plus_seconds(day * DAY_S), value: count_kwh(day) };
        Usage::of(twin, &(0..=20_u8).map(f64::from).map(reading).collect::<Vec<_>>())
    }

    #[test]
    fn a_false_zero_is_ignored_and_a_counter_that_changes_only_daily_is_reported() {
        let daily = usage("a/daily", |day| if day == 12.0 { 0.0 } else { 5_000.0 + 19.0 * day });
        assert_eq!(daily.kwh_per_day, Some(19.0));
        assert!(rare_renewals(&[daily]).unwrap().contains("a/daily"));
    }

    #[test]
    fn a_counter_reset_changes_neither_the_consumption_nor_the_warnings() {
        let reset = usage("a/reset", |day| 19.0 * (day % 15.0));
        assert_eq!(reset.kwh_per_day, Some(19.0));
        assert!(warnings(&[reset, usage("a/large", |day| 400.0 * day), Usage::of("a/new", &[])]).is_empty());
    }

    #[test]
    fn a_counter_in_wh_is_named_when_the_only_other_one_stands_still() {
        let in_wh = || usage("a/wh", |day| 19_000.0 * day);
        let found = warnings(&[in_wh(), usage("a/stopped", |day| 19.0 * day.min(3.0))]);
        assert!(found[0].starts_with("a/wh counted hundreds of times"), "{found:?}");
        let found = warnings(&[in_wh(), usage("a/dead", |_| 5.0)]);
        assert!(found[1].starts_with("only a/wh has counted anything"), "{found:?}");
    }

    #[test]
    fn a_counter_in_wh_and_one_that_stands_still_are_named() {
        let still = usage("a/still", |day| 19.0 * day.min(6.0));
        let found = warnings(&[usage("a/kwh", |day| 19.0 * day), usage("a/wh", |day| 19_000.0 * day), still]);
        assert!(found[0].starts_with("a/wh counted hundreds of times"), "{found:?}");
        assert!(found[1].contains("repair a/still (14 days),"), "{found:?}");
    }
}
