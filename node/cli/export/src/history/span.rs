//! The span of time of a query, as people write it. Pure.

use anyhow::{anyhow, ensure};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use kvarter_api::v1::{HistoryPeriod, ReadHistoryRequest};
use kvarter_kit::parse_relative_time;
use kvarter_kit::time;

/// The cluster accepts readings of a clock that is ahead by so much.
const AHEAD_MAX: SignedDuration = SignedDuration::from_mins(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Resolution {
    Raw,
    Hour,
    Day,
    Month,
}

#[derive(Debug, clap::Args)]
pub struct Period {
    /// Begin: a time before now (6h, 7d), `today`, `yesterday`, a day (2026-12-20) or a time
    #[arg(long, visible_alias = "from", value_name = "TIME", default_value = "1d")]
    since: String,
    /// End, in the same form. It is not included: a day ends the span at its first midnight [default: now]
    #[arg(long, visible_alias = "to", value_name = "TIME")]
    until: Option<String>,
    /// Time zone of days and times, such as Europe/Copenhagen or UTC [default: the city's; UTC with --json]
    #[arg(long, value_name = "ZONE", value_parser = time::parse_zone)]
    time_zone: Option<TimeZone>,
}

impl Period {
    /// `zone` counts unless the period names another one.
    pub fn span(&self, zone: TimeZone) -> anyhow::Result<Span> {
        let zone = self.time_zone.clone().unwrap_or(zone);
        Span::read(&self.since, self.until.as_deref(), time::now().to_zoned_datetime(zone))
    }
}

pub struct Span {
    pub from: Timestamp,
    /// Not included. `None`: up to the present.
    pub until: Option<Timestamp>,
    pub(super) now: ZonedDateTime,
}

impl Span {
    /// Days and times without an offset are in the time zone of `now`.
    fn read(from: &str, until: Option<&str>, now: ZonedDateTime) -> anyhow::Result<Self> {
        let from = read_time(from, &now)?;
        let until = until.map(|until| read_time(until, &now)).transpose()?;
        let end = until.unwrap_or(now.timestamp());
        let [shown_from, shown_end] = [from, end].map(|time| time::show(time, now.time_zone()));
        ensure!(from < end, "the span from {shown_from} to {shown_end} is empty; its end is not included");
        Ok(Self { from, until, now })
    }

    pub fn zone(&self) -> &TimeZone {
        self.now.time_zone()
    }

    /// A request without devices.
    pub(super) fn request(&self, resolution: Resolution) -> ReadHistoryRequest {
        let period = match resolution {
            Resolution::Raw => HistoryPeriod::Unspecified,
            Resolution::Hour => HistoryPeriod::Hour,
            Resolution::Day => HistoryPeriod::Day,
            Resolution::Month => HistoryPeriod::Month,
        };
        ReadHistoryRequest {
            begin_time: Some(time::to_message(self.from)),
            end_time: Some(time::to_message(self.until.unwrap_or(self.now.timestamp() + AHEAD_MAX))),
            period: period.into(),
            time_zone: self.now.strftime("%:Q").to_string(),
            ..ReadHistoryRequest::default()
        }
    }
}

pub fn read_time(text: &str, now: &ZonedDateTime) -> anyhow::Result<Timestamp> {
    Ok(match (text, parse_relative_time(text)) {
        ("today", _) => now.start_of_day()?.timestamp(),
        ("yesterday", _) => now.yesterday()?.start_of_day()?.timestamp(),
        (_, Some(age)) => now.timestamp().saturating_sub(age)?,
        (_, None) => time::parse(text, now.time_zone()).map_err(|error| anyhow!("{error}, or 6h or yesterday"))?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(from: &str, until: Option<&str>) -> anyhow::Result<Span> {
        Span::read(from, until, "2026-12-23T00:26:40+01:00[Europe/Copenhagen]".parse().unwrap())
    }

    #[test]
    fn times_are_read_as_people_write_them() {
        let read = |text| span(text, None).unwrap().from.to_string();
        assert_eq!(read("yesterday"), "2026-12-21T23:00:00Z");
        assert_eq!(read("6h"), "2026-12-22T17:26:40Z");
        assert_eq!(read("2026-12-20"), "2026-12-19T23:00:00Z");
        assert_eq!(read("2026-12-20T18:00:00Z"), "2026-12-20T18:00:00Z");
        assert!(span("soon", None).is_err() && span("2026-12-20", Some("2026-12-20")).is_err());
    }
}
