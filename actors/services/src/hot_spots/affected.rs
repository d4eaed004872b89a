//! Remembers which measures of which sensors take part in an episode, so that it does not end because they fail.
//!
//! A sensor that was high when it failed counts as high until it has trusted readings again. For example, smog at two of
//! four stations goes on, as uncertain, while those two are silent.

use kvarter_control::Kind;

use super::Sensor;
use super::episodes::District;
use super::measure::{MEASURES, Measure};

/// The measures whose episode in the district goes on, or may go on because affected sensors have failed.
pub(super) fn widespread_measures<K: Kind>(
    sensors: &[Sensor<'_, K>],
    district: &District<'_>,
) -> Vec<&'static Measure> {
    let may_go_on = |measure: &Measure| {
        let was_affected = sensors.iter().any(|sensor| sensor.day.widespread_episodes.contains(&measure.number));
        if !district.had_episode || !was_affected {
            return false;
        }
        let known: Vec<bool> = sensors.iter().filter_map(|sensor| is_high(sensor, measure, district)).collect();
        2 * known.iter().filter(|high| **high).count() >= known.len()
    };
    MEASURES.iter().filter(|measure| district.has_episode_of(measure) || may_go_on(measure)).collect()
}

/// The numbers of those of the `widespread` measures in which a sensor is high.
pub(super) fn widespread_episodes<K: Kind>(
    sensor: &Sensor<'_, K>,
    widespread: &[&Measure],
    district: &District<'_>,
) -> Vec<u32> {
    let high = widespread.iter().filter(|measure| is_high(sensor, measure, district) == Some(true));
    high.map(|measure| measure.number).collect()
}

/// The numbers of the measures that have an episode at this sensor alone, or had one when they failed.
pub(super) fn local_episodes<K: Kind>(sensor: &Sensor<'_, K>, district: &District<'_>, had_episode: bool) -> Vec<u32> {
    let high = sensor.series.iter().filter(|series| district.local_episode(series, had_episode).is_some());
    let failed = sensor.failed.iter().map(|failed| failed.series.measure.number);
    let unresolved = failed.filter(|number| had_episode && sensor.day.local_episodes.contains(number));
    high.map(|series| series.measure.number).chain(unresolved).collect()
}

/// Whether the last trusted hour of a sensor was high. `None` if it has no recent one and was not affected.
fn is_high<K: Kind>(sensor: &Sensor<'_, K>, measure: &Measure, district: &District<'_>) -> Option<bool> {
    let series = sensor.series.iter().find(|series| series.measure.number == measure.number && !sensor.was_suspect);
    let was_affected = sensor.day.widespread_episodes.contains(&measure.number);
    let measured = series.and_then(|series| district.is_still_high(series));
    measured.or(was_affected.then_some(true))
}
