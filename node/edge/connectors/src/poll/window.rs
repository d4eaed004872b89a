//! The options for a poll's windows of time, and how a window is written into the API's address. Pure.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::fmt::strtime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use kvarter_conventions::time::{DAY, HOUR};
use kvarter_kit::parse_duration;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::progress::Limits;
use crate::arguments::positive_duration;
use crate::key_error::{at_key, require};

pub(super) const SINCE: &str = "{since}";
pub(super) const UNTIL: &str = "{until}";

const RFC_3339: &str = "%Y-%m-%dT%H:%M:%SZ";
/// Each window begins this long before the position, for values that were on their way and for clocks that differ.
pub(super) const OVERLAP: Duration = Duration::from_mins(5);
/// The hours of the day on which summer time ends. No format is coarser than a day.
const LONGEST_DAY_HOURS: usize = 25;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b':');

#[derive(Debug, clap::Args)]
pub(super) struct WindowArguments {
    /// How the address has the window's times, such as %Y-%m-%d, or %s for seconds since 1970 [default: RFC 3339]
    #[arg(long, value_name = "FORMAT")]
    window_format: Option<String>,
    /// The time zone of that format, such as Europe/Copenhagen [default: UTC]
    #[arg(long, value_name = "ZONE", requires = "window_format")]
    window_zone: Option<String>,
    /// How far back the very first window begins
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_duration)]
    backfill: Duration,
    /// The longest outage that is caught up. Set it to how long the API keeps its values
    #[arg(long, value_name = "TIME", default_value = "30d", value_parser = positive_duration)]
    catch_up: Duration,
    /// The most of an outage that one call catches up. Windows get shorter by themselves if the API needs that
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = positive_duration)]
    step: Duration,
}

pub(super) struct Windows {
    format: String,
    zone: TimeZone,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Window {
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
}

impl Window {
    pub(super) fn length(self) -> Duration {
        self.until.duration_since(self.since).unsigned_abs()
    }
}

impl WindowArguments {
    pub(super) fn has_format(&self) -> bool {
        self.window_format.is_some()
    }

    /// `delay` is how old a value may be when the API first has it. An `address` without a window has no backlog.
    pub(super) fn limits(&self, address: &str, every: Duration, delay: Duration) -> Limits {
        let present = Limits { every, lookback: delay.saturating_add(OVERLAP), step: self.step, ..Limits::default() };
        if !address.contains(SINCE) {
            return present;
        }
        let catch_up = self.catch_up.max(self.backfill);
        Limits { backfill: self.backfill, catch_up, can_shrink: address.contains(UNTIL), ..present }
    }

    pub(super) fn windows(self) -> anyhow::Result<Windows> {
        let zone =
            self.window_zone.as_deref().map_or(Ok(TimeZone::UTC), |it| DateTimeParser::new().parse_time_zone(it));
        let zone = zone.context("--window-zone must be a time zone, such as Europe/Copenhagen");
        let windows = Windows {
            format: self.window_format.unwrap_or_else(|| RFC_3339.to_owned()),
            zone: zone.map_err(at_key("window_zone"))?,
        };
        let has_day = windows.written(Timestamp::UNIX_EPOCH) != windows.written(Timestamp::UNIX_EPOCH + DAY);
        require(has_day, "window_format", "--window-format must be a form of a time or a date, such as %Y-%m-%d")?;
        Ok(windows)
    }
}

impl Windows {
    /// Replaces `{since}` and `{until}` in `address`.
    ///
    /// The window is widened until its two ends are written differently, since APIs refuse equal dates. It is also
    /// widened beyond the hour that occurs twice when summer time ends, which an API could read either way.
    pub(super) fn fill(&self, address: &str, window: Window) -> String {
        let is_clear =
            |time: &Timestamp| !self.zone.to_ambiguous_timestamp(self.zone.to_datetime(*time)).is_ambiguous();
        let earlier = std::iter::successors(Some(window.since), |time| time.checked_sub(HOUR).ok());
        let since = self.written(earlier.take(LONGEST_DAY_HOURS).find(is_clear).unwrap_or(window.since));
        let later = std::iter::successors(Some(window.until), |time| time.checked_add(HOUR).ok());
        let mut ends = later.take(LONGEST_DAY_HOURS + 1).filter(is_clear).map(|time| self.written(time));
        let until = ends.find(|until| *until != since).unwrap_or_else(|| self.written(window.until));
        address.replace(SINCE, &since).replace(UNTIL, &until)
    }

    /// Returns `time` as a part of an address. It is empty if the format is not valid.
    fn written(&self, time: Timestamp) -> String {
        let text = strtime::format(&self.format, &time.to_zoned_datetime(self.zone.clone())).unwrap_or_default();
        utf8_percent_encode(&text, ESCAPED).to_string()
    }
}

pub(super) fn after(time: Timestamp, duration: Duration) -> Timestamp {
    time.checked_add(duration).unwrap_or(Timestamp::MAX)
}

pub(super) fn before(time: Timestamp, duration: Duration) -> Timestamp {
    time.checked_sub(duration).unwrap_or(Timestamp::UNIX_EPOCH).max(Timestamp::UNIX_EPOCH)
}
