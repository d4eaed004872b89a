//! Compares each finished hour once with the sensor's own past. The result decides what is learnt from the hour.
//!
//! A place can always become louder or more polluted. But it has a background, and a sensor that falls far below that
//! has lost its microphone, has a blocked inlet, or was taken indoors.

use super::day::{Check, Day, Hour};
use super::episodes::District;
use super::series::{AGES, Series};
use super::{Failed, Sensor};

/// The sensor's stored day with the checks that it lacked; `None` if it lacks none.
pub(super) fn checked_day<K>(sensor: &Sensor<'_, K>, district: &District<'_>) -> Option<Day> {
    let mut day = None;
    for series in &sensor.series {
        for age in 0..AGES {
            let Some(unchecked) = series.hours[age].filter(|hour| hour.check.is_none()) else { continue };
            let common_ratio = district.ratio(series.measure, age);
            let check = Check {
                deviation: series.ratio(age).map(|ratio| (ratio / common_ratio.unwrap_or(1.0)).ln()),
                is_too_low: is_too_low(series, age, common_ratio, sensor.was_suspect),
                was_suspect: sensor.was_suspect,
            };
            let day = day.get_or_insert_with(|| sensor.day.clone());
            day.hour_mut(series.measure, unchecked.hour).expect("the series is of this day").check = Some(check);
        }
    }
    // Whether a value of air is too low depends on the weather of its hour.
    for failed in sensor.failed.iter().filter(|failed| failed.series.measure.is_noise()) {
        let measure = failed.series.measure;
        let Some(low) = repeated_low_hour(sensor.day, failed) else { continue };
        let day = day.get_or_insert_with(|| sensor.day.clone());
        day.observe(measure, failed.reported_hour, low.mean);
        day.hour_mut(measure, failed.reported_hour).expect("it was just observed").check = low.check;
    }
    day
}

/// A dead sensor often repeats its value, and frozen readings do not reach the service. So if it was too low before it
/// froze, each further hour in which it reports is too low as well.
fn repeated_low_hour<'a>(day: &'a Day, failed: &Failed<'_>) -> Option<&'a Hour> {
    let checked = day.hours.iter().filter(|hour| hour.measure == failed.series.measure.number && hour.check.is_some());
    checked.max_by_key(|hour| hour.hour).filter(|last| last.is_too_low() && last.hour < failed.reported_hour)
}

fn is_too_low(series: &Series<'_>, age: usize, common_ratio: Option<f64>, is_suspect: bool) -> bool {
    let measure = series.measure;
    let Some((hour, baseline)) = series.hours[age].zip(series.baseline[age]) else { return false };
    // Wind can clear the air of a whole district, so air needs other sensors. No weather makes a district silent.
    // Without other sensors, the wind is no excuse for one that is already suspect.
    let weather = match common_ratio.or(is_suspect.then_some(1.0)) {
        _ if measure.is_noise() => 1.0,
        Some(ratio) if baseline.is_settled() || hour.mean <= measure.least => ratio.min(1.0),
        _ => return false,
    };
    let mean = hour.mean.max(measure.least) / weather;
    // When road works end or a school has holidays, the day is still no quieter than the baseline of the night.
    let is_below_background = series.baseline.iter().flatten().all(|baseline| mean < baseline.mean);
    let is_comparable = is_suspect || !baseline.is_outdated(hour.hour);
    is_comparable && is_below_background && mean * measure.fall * series.leeway < baseline.mean
}
