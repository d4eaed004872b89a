//! What each meter of a trial has counted lately, and warnings about counters that look wrong. Pure.

use std::time::Duration;

use kvarter_api::v1::TrialMeterUse;
use kvarter_control::{DAY_S, first_of};
use kvarter_trial::Sample;

use super::meters::NAMED_TWINS;

/// Two whole weeks have the usual share of working days.
const RECENT: Duration = Duration::from_hours(14 * 24);
/// A counter stands still after this many days without a change. A weekend without use is shorter.
const STILL_DAYS_MIN: f64 = 4.0;
/// A counter in Wh shows 1,000 times its use. Meters of one service seldom differ by this factor.
const WRONG_UNIT_FACTOR: f64 = 200.0;

pub(super) struct Usage {
    /// `{district}/{device}`
    twin: String,
    /// `None`: its recent readings cover less than a day.
    kwh_per_day: Option<f64>,
    unchanged_days: f64,
    /// Over all its readings before the last change. `None`: they cover less than a day.
    earlier_kwh_per_day: Option<f64>,
}

impl Usage {
    /// `readings` are counts in the order of time. A reset of the counter is left out.
    pub(super) fn of(twin: &str, readings: &[Sample]) -> Self {
        let mut usage =
            Self { twin: twin.to_owned(), kwh_per_day: None, unchanged_days: 0.0, earlier_kwh_per_day: None };
        let Some(last) = readings.last() else { return usage };
        let mut kwh = 0.0;
        let mut days = 0.0;
        let mut all_kwh = 0.0;
        for (earlier, later) in readings.iter().zip(&readings[1..]) {
            let increase_kwh = later.value - earlier.value;
            let step_days = later.time.since(earlier.time).as_secs_f64() / DAY_S;
            usage.unchanged_days = if increase_kwh == 0.0 { usage.unchanged_days + step_days } else { 0.0 };
            all_kwh += increase_kwh.max(0.0);
            if increase_kwh >= 0.0 && last.time.since(later.time) < RECENT {
                kwh += increase_kwh;
                days += step_days;
            }
        }
        usage.kwh_per_day = (days >= 1.0).then_some(kwh / days);
        let earlier_days = last.time.since(readings[0].time).as_secs_f64() / DAY_S - usage.unchanged_days;
        usage.earlier_kwh_per_day = (earlier_days >= 1.0).then_some(all_kwh / earlier_days);
        usage
    }

    pub(super) fn stands_still(&self) -> bool {
        self.unchanged_days >= STILL_DAYS_MIN
    }

    /// What it counts in a day while it works. `None`: it has counted nothing.
    fn working_kwh_per_day(&self) -> Option<f64> {
        let kwh_per_day = if self.stands_still() { self.earlier_kwh_per_day } else { self.kwh_per_day };
        kwh_per_day.filter(|kwh| *kwh > 0.0)
    }

    pub(super) fn into_public(self) -> TrialMeterUse {
        TrialMeterUse { meter: self.twin, kwh_per_day: self.kwh_per_day }
    }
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

/// Of several meters, only one has counted anything, so `wrong_unit` has nothing to compare it with.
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
            "a counter that stands still measures nothing: repair {}, or measure other meters",
            first_of(&names, NAMED_TWINS)
        )
    })
}

#[cfg(test)]
mod tests {
    use kvarter_control::Time;

    use super::*;

    /// With a reading on each of 21 days.
    fn usage(twin: &str, count_kwh: impl Fn(f64) -> f64) -> Usage {
        let reading = |day: f64| Sample { time: Time(0).plus_seconds(day * DAY_S), value: count_kwh(day) };
        Usage::of(twin, &(0..=20_u8).map(f64::from).map(reading).collect::<Vec<_>>())
    }

    #[test]
    fn a_reset_changes_neither_the_use_nor_the_warnings() {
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
