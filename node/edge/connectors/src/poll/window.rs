//! Decides which span of time a poll asks for, and writes it into the API's address. Pure.
//!
//! The *position* is the end of the last window whose values are all stored.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::fmt::strtime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use kvarter_conventions::time::{DAY, HOUR};
use kvarter_kit::parse_duration;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::arguments::positive_duration;
use crate::key_error::{at_key, require};

pub(super) const SINCE: &str = "{since}";
pub(super) const UNTIL: &str = "{until}";

const RFC_3339: &str = "%Y-%m-%dT%H:%M:%SZ";
/// Each window begins this long before the position, for values that were on their way and for clocks that differ.
const OVERLAP: Duration = Duration::from_mins(5);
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
    /// How much of an outage one poll catches up
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = positive_duration)]
    step: Duration,
}

pub(super) struct Windows {
    format: String,
    zone: TimeZone,
    /// How long before the position a window begins.
    lookback: Duration,
    backfill: Duration,
    catch_up: Duration,
    step: Duration,
}

#[derive(Debug, PartialEq)]
pub(super) struct Window {
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
}

impl WindowArguments {
    pub(super) fn has_format(&self) -> bool {
        self.window_format.is_some()
    }

    /// `delay` is how old a value may be when the API first has it.
    pub(super) fn windows(self, delay: Duration) -> anyhow::Result<Windows> {
        let zone =
            self.window_zone.as_deref().map_or(Ok(TimeZone::UTC), |it| DateTimeParser::new().parse_time_zone(it));
        let zone = zone.context("--window-zone must be a time zone, such as Europe/Copenhagen");
        let windows = Windows {
            format: self.window_format.unwrap_or_else(|| RFC_3339.to_owned()),
            zone: zone.map_err(at_key("window_zone"))?,
            lookback: delay.saturating_add(OVERLAP),
            backfill: self.backfill,
            catch_up: self.catch_up.max(self.backfill),
            step: self.step,
        };
        let has_day = windows.written(Timestamp::UNIX_EPOCH) != windows.written(Timestamp::UNIX_EPOCH + DAY);
        require(has_day, "window_format", "--window-format must be a form of a time or a date, such as %Y-%m-%d")?;
        Ok(windows)
    }
}

impl Windows {
    pub(super) fn first_position(&self, now: Timestamp) -> Timestamp {
        before(now, self.backfill)
    }

    /// Returns the position from which a connector continues. A `stored` one in the future comes from a clock that was
    /// wrong, and says nothing about which values are stored. The connector then begins as a new one does.
    pub(super) fn resumed_position(&self, stored: Option<Timestamp>, now: Timestamp) -> Timestamp {
        stored.filter(|stored| before(*stored, OVERLAP) <= now).unwrap_or_else(|| self.first_position(now))
    }

    pub(super) fn oldest_position(&self, now: Timestamp) -> Timestamp {
        before(now, self.catch_up)
    }

    /// Returns the window that follows `position`. It ends before `now` while an outage is caught up.
    pub(super) fn after(&self, position: Timestamp, now: Timestamp) -> Window {
        let position = position.min(now);
        let until = position.checked_add(self.step).map_or(now, |until| until.min(now));
        Window { since: before(position, self.lookback), until }
    }

    /// Replaces `{since}` and `{until}` in `address`.
    ///
    /// The window is widened until its two ends are written differently, since APIs refuse equal dates. It is also
    /// widened beyond the hour that occurs twice when summer time ends, which an API could read either way.
    pub(super) fn fill(&self, address: &str, window: &Window) -> String {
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

fn before(time: Timestamp, duration: Duration) -> Timestamp {
    time.checked_sub(duration).unwrap_or(Timestamp::UNIX_EPOCH).max(Timestamp::UNIX_EPOCH)
}
