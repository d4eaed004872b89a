//! Saves the clock of a simulated world, so that the next run continues where the last one stopped.
use std::io;
use std::path::Path;
use std::str::FromStr;

use jiff::civil::{Date, Weekday};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::causes::sun::sun_height;
use crate::city::preset::Preset;

/// How long before the current time a new town begins, at least.
const TOWN_AGE: SignedDuration = SignedDuration::from_hours(30 * 24);

/// Lamps burn for so long before the town's first sunrise.
const BEFORE_SUNRISE: SignedDuration = SignedDuration::from_hours(1);

/// Real time. The simulator reads it only here.
pub fn wall_clock() -> Timestamp {
    Timestamp::now()
}

/// The start of a new town: an hour before sunrise on a working day a month ago. Lamps burn then, and traffic grows.
pub fn town_start(now: Timestamp) -> Timestamp {
    let past = (now - TOWN_AGE).to_zoned_datetime(TimeZone::UTC).date();
    let is_working_day = |day: &Date| !matches!(day.weekday(), Weekday::Saturday | Weekday::Sunday);
    let days = (0..).filter_map(|days| past.checked_sub(days.days()).ok());
    let day = days.take(7).find(is_working_day).unwrap_or(past);
    let midnight = day.to_zoned_datetime(TimeZone::UTC).map_or(now, |midnight| midnight.timestamp());
    let minutes = (0..24 * 60).map(|minute| midnight + SignedDuration::from_mins(minute));
    let sunrise = minutes.into_iter().find(|at| sun_height(*at, Preset::Village.centre()) > 0.0);
    sunrise.unwrap_or(midnight) - BEFORE_SUNRISE
}

/// A world's time in a JSON file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WorldClock {
    /// The world to which it belongs, e.g. `town 7`. It is not valid for other worlds.
    pub world: String,
    /// RFC 3339: everything observed before this time has been sent.
    #[serde(serialize_with = "write_time", deserialize_with = "parse_time")]
    pub simulated: Timestamp,
}

impl WorldClock {
    /// The clock in `file`; `None` if there is no such file.
    pub fn load(file: &Path) -> io::Result<Option<Self>> {
        match std::fs::read(file) {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(io::Error::from),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Replaces `file` atomically: after a crash, it has the old clock or the new one.
    pub fn save(&self, file: &Path) -> io::Result<()> {
        let fresh = file.with_extension("new");
        std::fs::write(&fresh, serde_json::to_vec_pretty(self)?)?;
        std::fs::rename(&fresh, file)
    }
}

/// Serializes a moment in RFC 3339.
pub(crate) fn write_time<S: Serializer>(moment: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(moment)
}

/// Deserializes a moment, a date or a duration from its text.
pub fn parse_time<'de, D: Deserializer<'de>, T: FromStr<Err = jiff::Error>>(deserializer: D) -> Result<T, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_survives_its_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock.json");
        assert_eq!(WorldClock::load(&file).unwrap(), None);
        let clock = WorldClock { world: "town 7".to_owned(), simulated: "2025-03-03T05:00:00Z".parse().unwrap() };
        clock.save(&file).unwrap();
        assert_eq!(WorldClock::load(&file).unwrap(), Some(clock));
        std::fs::write(&file, "{\"world\": 3}").unwrap();
        assert!(WorldClock::load(&file).is_err());
    }

    #[test]
    fn a_new_town_begins_before_sunrise_of_a_working_day() {
        // The first of March 2025 was a Saturday.
        let start = town_start("2025-03-31T13:20:00Z".parse().unwrap());
        let [earliest, latest] = ["2025-02-28T05:00:00Z", "2025-02-28T05:30:00Z"].map(|at| at.parse().unwrap());
        assert!((earliest..latest).contains(&start), "{start}");
    }
}
