//! Reads the times in messages.

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use kvarter_kit::whole;
use serde_json::Value as Json;

use crate::key_error::{at_key, require};
use crate::observation::Refusal;
use crate::values::{number, shown, text};

/// The largest number that is read as seconds. In seconds it is the year 5138 and in milliseconds 1973, so the size of
/// a timestamp reveals its unit.
const SECONDS_MAX: f64 = 1e11;

#[derive(Debug)]
pub(super) struct TimeReader {
    /// The `strptime` format of the timestamps.
    format: Option<String>,
    /// The time zone for timestamps that have no UTC offset.
    zone: Option<TimeZone>,
}

/// Reads RFC 3339, or a number of seconds, milliseconds, microseconds or nanoseconds since 1970.
pub(crate) fn read_time(json: &Json) -> Option<Timestamp> {
    let Some(mut count) = number(json) else { return json.as_str()?.trim().parse().ok() };
    let mut units_per_second = 1.0;
    while count / units_per_second > SECONDS_MAX {
        units_per_second *= 1e3;
    }
    count *= 1e6 / units_per_second;
    Timestamp::from_microsecond(whole(count.round())?).ok()
}

impl TimeReader {
    pub(super) fn new(format: Option<String>, zone: Option<&str>) -> anyhow::Result<Self> {
        let parse = |zone| {
            let advice = || format!("time_zone: `{zone}` is not a time zone; write Europe/Copenhagen, UTC or +01:00");
            DateTimeParser::new().parse_time_zone(zone).ok().with_context(advice).map_err(at_key("time_zone"))
        };
        if let Some(format) = &format {
            let example = strtime::format(format, &Timestamp::UNIX_EPOCH.to_zoned_datetime(TimeZone::UTC));
            let read = example.and_then(|example| strtime::parse(format, example));
            let is_complete = read.is_ok_and(|read| read.to_datetime().is_ok() || read.to_timestamp().is_ok());
            let cause = format!("time_format: `{format}` is no form of a time, such as '%d-%m-%Y %H:%M:%S'");
            require(is_complete, "time_format", &cause)?;
        }
        Ok(Self { format, zone: zone.map(parse).transpose()? })
    }

    pub(super) fn repeated(&self, time: Timestamp) -> Option<[Timestamp; 2]> {
        let zone = self.zone.as_ref()?;
        let local = zone.to_datetime(time);
        let earlier = zone.to_ambiguous_timestamp(local).earlier().ok()?;
        let later = zone.to_ambiguous_timestamp(local).later().ok()?;
        (earlier != later).then_some([earlier, later])
    }

    /// Parses a timestamp. A local time that occurs twice, at the end of daylight saving time, resolves to the one
    /// nearer to `now`.
    pub(super) fn read(&self, json: &Json, now: Timestamp) -> Result<Timestamp, Refusal> {
        let written = text(json).unwrap_or_default();
        let (exact, local) = match self.format.as_ref().map(|format| strtime::parse(format, written.trim())) {
            Some(Ok(parts)) => (parts.to_timestamp().ok(), parts.to_datetime().ok()),
            Some(Err(_)) => return Err(format!("its time {} does not fit `time_format`", shown(json))),
            None => (read_time(json), written.trim().parse::<DateTime>().ok()),
        };
        if let Some(exact) = exact {
            return Ok(exact);
        }
        let local = local.ok_or_else(|| format!("its time {} cannot be read: set `time_format`", shown(json)))?;
        let zone =
            self.zone.as_ref().ok_or_else(|| format!("its time {} has no offset: set `time_zone`", shown(json)))?;
        let times = [zone.to_ambiguous_timestamp(local).earlier(), zone.to_ambiguous_timestamp(local).later()];
        let nearest = times.into_iter().flatten().min_by_key(|time| time.duration_since(now).abs());
        nearest.ok_or_else(|| format!("its time {} is out of range", shown(json)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn time(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    #[test]
    fn numbers_of_any_unit_and_rfc_3339_need_no_setting() {
        let seconds = 1_798_200_000_i64;
        let written = [json!("2026-12-25T13:00:00+01:00"), json!(seconds.to_string())];
        for json in [1, 1_000, 1_000_000, 1_000_000_000].map(|units| json!(seconds * units)).iter().chain(&written) {
            assert_eq!(read_time(json), Some(time("2026-12-25T12:00:00Z")), "{json}");
        }
    }

    #[test]
    fn a_local_time_needs_its_zone_and_the_repeated_hour_follows_the_clock() {
        let format = || Some("%d-%m-%Y %H:%M".to_owned());
        let written = json!("25-10-2026 02:30");
        let danish = TimeReader::new(format(), Some("Europe/Copenhagen")).unwrap();
        for now in ["2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z"].map(time) {
            assert_eq!(danish.read(&written, now), Ok(now));
        }
        let refusal = TimeReader::new(format(), None).unwrap().read(&written, Timestamp::UNIX_EPOCH).unwrap_err();
        assert!(refusal.contains("set `time_zone`"), "{refusal}");
        assert!(TimeReader::new(Some("DD-MM-YYYY".to_owned()), None).is_err());
    }
}
