//! Corrects the timestamps from devices whose clock is clearly wrong, so that their readings are not lost. Pure.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use crate::observation::{Message, Observation};

/// The subject under which notices about wrong timestamps are reported.
pub(crate) const SUBJECT: &str = "a wrong clock";
/// How far a timestamp may be in the future. The cluster refuses readings beyond this limit.
pub(crate) const AHEAD: SignedDuration = SignedDuration::from_mins(10);
/// A timestamp more than ten years old counts as wrong: a clock that was reset starts at an epoch such as 1970, 1980,
/// 2000 or 2012.
const BEHIND: SignedDuration = SignedDuration::from_hours(10 * 365 * 24);

/// Shifts each device's wrong timestamps so that the newest becomes `arrived` and the intervals between them are
/// preserved. Returns a notice for the operator if any timestamp was wrong.
pub(crate) fn correct(message: &mut Message, arrived: Timestamp) -> Option<String> {
    let is_wrong = |time: Timestamp| time > arrived + AHEAD || time < arrived - BEHIND;
    let mut newest = BTreeMap::<String, Timestamp>::new();
    for observation in message.observations.iter_mut().flatten() {
        let Some(time) = times(observation).map(|time| *time).filter(|time| is_wrong(*time)).max() else { continue };
        let known = newest.entry(observation.address.id.clone()).or_insert(time);
        *known = time.max(*known);
    }
    for observation in message.observations.iter_mut().flatten() {
        let Some(&newest) = newest.get(&observation.address.id) else { continue };
        for time in times(observation).filter(|time| is_wrong(**time)) {
            let age = newest.duration_since(*time);
            *time = if age < BEHIND { arrived - age } else { arrived };
        }
    }
    let example = newest.values().next()?;
    Some(format!("{} has the time {example:.0}, so its values got the time of arrival", message.origin))
}

fn times(observation: &mut Observation) -> impl Iterator<Item = &mut Timestamp> {
    observation.time.iter_mut().chain(observation.fields.iter_mut().flat_map(|field| &mut field.time))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Corrects a message with these timestamps, written without seconds. Returns the new timestamps and whether a
    /// notice was produced.
    fn corrected(times: &[&str]) -> (Vec<String>, bool) {
        let observation =
            |time: &&str| Ok(Observation { time: format!("{time}:00Z").parse().ok(), ..Observation::default() });
        let observations = times.iter().map(observation).collect();
        let mut message = Message { origin: "devices/a".to_owned(), bytes: 0, observations };
        let is_named = correct(&mut message, "2026-12-25T12:00:00Z".parse().unwrap()).is_some();
        let times = message.observations.iter().flatten().map(|it| it.time.unwrap().strftime("%FT%R").to_string());
        (times.collect(), is_named)
    }

    #[test]
    fn a_time_from_the_future_or_an_epoch_becomes_the_arrival_and_an_old_one_stays() {
        for wrong in ["2026-12-25T12:30", "1970-01-01T00:00", "1980-01-06T03:00", "2012-01-01T00:05"] {
            assert_eq!(corrected(&[wrong]), (vec!["2026-12-25T12:00".to_owned()], true), "{wrong}");
        }
        for right in ["2026-12-25T12:05", "2024-03-01T08:00"] {
            assert_eq!(corrected(&[right]), (vec![right.to_owned()], false));
        }
    }

    #[test]
    fn corrected_readings_keep_the_intervals_between_them() {
        assert_eq!(corrected(&["2000-01-01T00:10", "2000-01-01T00:25"]).0, ["2026-12-25T11:45", "2026-12-25T12:00"]);
    }
}
