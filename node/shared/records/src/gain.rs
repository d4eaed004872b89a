//! How the changes of a service's counters become gains. Nodes answer `ListGains` with it.

use std::collections::BTreeMap;

use kvarter_api::v1::{GainBaseline, PeriodGains, Twin, TwinHistory, Value, ValuedGain};
use kvarter_control::{GAIN_METRICS, POSSIBLE_GAIN_METRICS};
use kvarter_conventions::time::DAY_US;

use crate::conversion::microseconds;

/// The history of a new cluster begins with its first reading, which may come this long after the first twins.
const FIRST_READING_DELAY_US: i64 = DAY_US;

/// By how much the counters that were reported in one period have changed.
pub type Changes = BTreeMap<&'static str, f64>;

pub struct Valuation<'a> {
    /// Of the service's attribute `gain`.
    pub unit: &'a str,
    pub per_eur: f64,
    /// Of a unit of its gain, for periods without counted money.
    pub price: Option<f64>,
}

impl Valuation<'_> {
    pub fn period(&self, changes: &Changes) -> PeriodGains {
        let change = |metric: &str| changes.get(metric).copied().filter(|change| *change != 0.0);
        PeriodGains {
            has_data: !changes.is_empty(),
            achieved: self.gain(GAIN_METRICS.map(change)),
            possible: self.gain(POSSIBLE_GAIN_METRICS.map(change)),
        }
    }

    fn gain(&self, changes: [Option<f64>; 3]) -> Option<ValuedGain> {
        if changes == [None; 3] {
            return None;
        }
        let [amount, eur, co2_kg] = changes;
        let amount = amount.unwrap_or(0.0);
        if self.unit == "EUR" {
            let money = amount * self.per_eur;
            return Some(ValuedGain { amount: money, unpriced: 0.0, money: Some(money), co2_kg });
        }
        Some(match eur {
            Some(eur) => ValuedGain { amount, unpriced: 0.0, money: Some(eur * self.per_eur), co2_kg },
            None => ValuedGain { amount, unpriced: amount, money: self.price.map(|price| price * amount), co2_kg },
        })
    }
}

/// The baselines of the periods between `borders_us`, without their sentences.
///
/// `history` is that of the attribute `baseline` in these periods, and `held` its value before them. A period with a gain
/// for which the service has named none gets one with an empty value.
pub fn baselines<'a>(
    history: &'a TwinHistory,
    mut held: Option<&'a str>,
    borders_us: &[i64],
    periods: &[PeriodGains],
) -> Vec<GainBaseline> {
    let mut baselines: Vec<GainBaseline> = Vec::new();
    for ((begin_us, period), index) in borders_us.iter().zip(periods).zip(0..) {
        let point = history.points.iter().find(|point| point.begin_time.map(microseconds) == Some(*begin_us));
        let mut values: Vec<&str> = held.into_iter().collect();
        if let Some(point) = point {
            held = point.value.as_ref().and_then(Value::text);
            values.extend(point.states.iter().filter_map(|state| state.value.as_ref()?.text()).chain(held));
        }
        if values.is_empty() && (period.achieved.is_some() || period.possible.is_some()) {
            values.push("");
        }
        for value in values {
            match baselines.iter_mut().find(|known| known.value == value) {
                Some(known) if known.periods.last() == Some(&index) => {}
                Some(known) => known.periods.push(index),
                None => {
                    baselines.push(GainBaseline { value: value.to_owned(), periods: vec![index], ..Default::default() })
                }
            }
        }
    }
    baselines
}

/// Whether nothing that the twin has reported can have expired.
pub fn covers_life(history: &TwinHistory, twin: &Twin, now_us: i64) -> bool {
    let Some((begin, registered)) = history.first_time.zip(twin.register_time) else { return false };
    let registered_us = microseconds(registered);
    let age_days = ((now_us - registered_us) / DAY_US).unsigned_abs();
    microseconds(begin) - registered_us <= FIRST_READING_DELAY_US && age_days < history.retention_days
}

/// Whether history can have a value of the attribute from `begin_us` or later. A twin that was registered since then
/// may have replaced a retired one.
pub fn may_have_changed(twin: &Twin, attribute: &str, begin_us: i64) -> bool {
    let reported = twin.reported.iter().find(|reported| reported.attribute == attribute);
    let observed = reported.and_then(|reported| reported.observe_time);
    [twin.register_time, observed].into_iter().flatten().any(|time| microseconds(time) >= begin_us)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{HistoryPoint, HistoryState, ReportedAttribute};

    use super::*;
    use crate::conversion::timestamp;

    #[test]
    fn history_is_searched_only_if_the_counter_has_changed_or_the_twin_is_new() {
        let is_searched = |registered, observed, attribute| {
            let observe_time = Some(timestamp(observed));
            let gain = ReportedAttribute { attribute: "gain".to_owned(), observe_time, ..Default::default() };
            let twin = Twin { register_time: Some(timestamp(registered)), reported: vec![gain], ..Twin::default() };
            may_have_changed(&twin, attribute, 100)
        };
        assert!(is_searched(1, 100, "gain") && is_searched(150, 200, "gainMoney"));
        assert!(!is_searched(1, 99, "gain") && !is_searched(1, 200, "gainMoney"));
    }

    #[test]
    fn a_baseline_holds_until_it_changes_and_the_day_of_the_change_has_both() {
        let state = |text: &str| HistoryState { value: Some(text.into()), duration_s: 1.0 };
        let change = HistoryPoint {
            begin_time: Some(timestamp(2)),
            value: Some("timer".into()),
            states: vec![state("timer")],
            ..HistoryPoint::default()
        };
        let history = TwinHistory { points: vec![change], ..TwinHistory::default() };
        let mut periods = [PeriodGains::default(); 4];
        periods[1].achieved = Some(ValuedGain::default());
        let listed = |held: Option<&'static str>| -> Vec<String> {
            let found = baselines(&history, held, &[0, 1, 2, 3, 4], &periods);
            found.iter().map(|one| format!("{}{:?}", one.value, one.periods)).collect()
        };
        assert_eq!(listed(Some("full")), ["full[0, 1, 2]", "timer[2, 3]"]);
        assert_eq!(listed(None), ["[1]", "timer[2, 3]"]);
    }

    #[test]
    fn a_first_value_is_a_gain_only_if_nothing_of_the_twin_has_expired() {
        let day = |day: i64| Some(timestamp(day * DAY_US));
        let covers = |begin, registered| {
            let history = TwinHistory { first_time: day(begin), retention_days: 90, ..TwinHistory::default() };
            covers_life(&history, &Twin { register_time: day(registered), ..Twin::default() }, 200 * DAY_US)
        };
        assert!(covers(110, 150));
        assert!(covers(151, 150), "it was registered before the first reading of its shard");
        assert!(!covers(160, 150), "the disk was full");
        assert!(!covers(1, 100), "old readings were imported");
    }
}
