//! A window of a day, such as `08:00..22:00` or `sunset-20m..23:00`, and when it begins and ends on a date.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use jiff::SignedDuration;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::time::{DAY_MINUTES, MINUTE_US};
use kvarter_conventions::{Horizon, Point, SolarDay, parse_duration};

use crate::days::compact;

const NOON_MINUTES: i64 = 12 * 60;
/// With this, a window lies between the day before its date and the second day after.
const OFFSET_MINUTES_MAX: i64 = 6 * 60;

const SUN_EVENTS: [SunEvent; 4] = [
    SunEvent { name: "dawn", horizon: Horizon::Twilight, is_evening: false },
    SunEvent { name: "sunrise", horizon: Horizon::Visible, is_evening: false },
    SunEvent { name: "sunset", horizon: Horizon::Visible, is_evening: true },
    SunEvent { name: "dusk", horizon: Horizon::Twilight, is_evening: true },
];

const FORM: &str = "write BEGIN..END, each a time such as 08:00, or dawn, sunrise, sunset or dusk with an optional \
                    offset of up to 6h, such as sunset-20m..23:00";

/// An entry of `hours`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hours {
    begin: Edge,
    end: Edge,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edge {
    /// Minutes after 00:00: below 24:00 for a begin, and above 00:00 for an end.
    Clock(i64),
    /// With an offset in minutes.
    Sun(SunEvent, i64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SunEvent {
    name: &'static str,
    horizon: Horizon,
    is_evening: bool,
}

impl Hours {
    pub(crate) const ALL_DAY: Self = Self { begin: Edge::Clock(0), end: Edge::Clock(DAY_MINUTES) };

    pub(crate) fn begin_text(self) -> String {
        self.begin.to_string()
    }

    pub(crate) fn uses_sun(self) -> bool {
        !matches!((self.begin, self.end), (Edge::Clock(_), Edge::Clock(_)))
    }

    /// The window that begins on `date`. With the sun it may be empty. `None`: the date is near the end of the calendar.
    pub(crate) fn on(self, date: Date, zone: &TimeZone, place: Point) -> Option<Range<Time>> {
        let begin = self.begin.on(date, zone, place)?;
        let (Edge::Clock(from), Edge::Clock(to)) = (self.begin, self.end) else {
            let is_overnight = self.begin.is_evening() && !self.end.is_evening();
            let last_date = if is_overnight { date.tomorrow().ok()? } else { date };
            return Some(begin..self.end.on(last_date, zone, place)?);
        };
        let to = if to <= from { to + DAY_MINUTES } else { to };
        let end = clock_time(date, to, zone)?;
        // The start of summer time has moved the begin past the end. Move the end, too.
        let is_skipped = end <= begin;
        Some(begin..if is_skipped { Time(begin.0 + (to - from) * MINUTE_US) } else { end })
    }
}

impl Edge {
    fn is_evening(self) -> bool {
        match self {
            Self::Clock(minutes) => minutes >= NOON_MINUTES,
            Self::Sun(event, _) => event.is_evening,
        }
    }

    fn on(self, date: Date, zone: &TimeZone, place: Point) -> Option<Time> {
        match self {
            Self::Clock(minutes) => clock_time(date, minutes, zone),
            Self::Sun(event, offset_minutes) => {
                let day = SolarDay::at(clock_time(date, NOON_MINUTES, zone)?.0, place);
                let crossing = if event.is_evening { day.setting(event.horizon) } else { day.rising(event.horizon) };
                Some(Time(crossing.unix_us + offset_minutes * MINUTE_US))
            }
        }
    }

    /// Reads a text from [`compact`].
    fn parse(text: &str) -> Option<Self> {
        if let Some(event) = SUN_EVENTS.into_iter().find(|event| text.starts_with(event.name)) {
            return Some(Self::Sun(event, offset_minutes(&text[event.name.len()..])?));
        }
        let (hour, minute) = text.split_once([':', '.']).unwrap_or((text, "00"));
        let minute = minute.parse::<u8>().ok().filter(|number| *number < 60 && minute.len() == 2)?;
        let minutes = i64::from(hour.parse::<u8>().ok()?) * 60 + i64::from(minute);
        (minutes <= DAY_MINUTES).then_some(Self::Clock(minutes))
    }
}

/// Reads nothing, `+1h` or `-20m`.
fn offset_minutes(text: &str) -> Option<i64> {
    let (sign, duration) = match text.split_at_checked(1) {
        None if text.is_empty() => return Some(0),
        Some(("+", duration)) => (1, duration),
        Some(("-", duration)) => (-1, duration),
        _ => return None,
    };
    let duration = parse_duration(duration.strip_suffix("in").unwrap_or(duration)).ok()?;
    let minutes = i64::try_from(duration.as_secs() / 60).ok()?;
    (minutes <= OFFSET_MINUTES_MAX && duration.as_millis().is_multiple_of(60_000)).then_some(sign * minutes)
}

/// When the clock shows this many minutes after 00:00 of `date`. A time that it skips moves forward by the skipped hour,
/// and one that it shows twice is the first.
fn clock_time(date: Date, minutes: i64, zone: &TimeZone) -> Option<Time> {
    let shown = date.at(0, 0, 0, 0).checked_add(SignedDuration::from_mins(minutes)).ok()?;
    Some(Time(zone.to_timestamp(shown).ok()?.as_microsecond()))
}

impl FromStr for Hours {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = compact(text);
        // Without a colon, `sunset-20` could be a window or an offset.
        let separator = if text.contains("..") || !text.contains(':') { ".." } else { "-" };
        let edges =
            |(index, _): (usize, &str)| Edge::parse(&text[..index]).zip(Edge::parse(&text[index + separator.len()..]));
        let (begin, end) = text.match_indices(separator).find_map(edges).ok_or(FORM)?;
        let begin = if begin == Edge::Clock(DAY_MINUTES) { Edge::Clock(0) } else { begin };
        let end = if end == Edge::Clock(0) { Edge::Clock(DAY_MINUTES) } else { end };
        Ok(Self { begin, end })
    }
}

impl fmt::Display for Hours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.begin, self.end)
    }
}

impl fmt::Display for Edge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Clock(minutes) => write!(f, "{:02}:{:02}", minutes / 60, minutes % 60),
            Self::Sun(event, 0) => f.write_str(event.name),
            Self::Sun(event, minutes) => write!(f, "{}{minutes:+}m", event.name),
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use jiff::civil::date;

    use super::*;

    #[test]
    fn hours_are_read_as_people_type_them() {
        for (typed, stored) in [
            ("8..22", "08:00..22:00"),
            ("8:00 - 22:30", "08:00..22:30"),
            ("8.00–22.30", "08:00..22:30"),
            ("18:00..00:00", "18:00..24:00"),
            ("Sunset - 20min .. 23:00", "sunset-20m..23:00"),
            ("sunset-20m-23:00", "sunset-20m..23:00"),
            ("dusk+1h..dawn", "dusk+60m..dawn"),
        ] {
            assert_eq!(typed.parse::<Hours>().map(|hours| hours.to_string()).as_deref(), Ok(stored), "{typed}");
        }
        for typed in ["", "08:00", "8:5..9", "08:60..9", "8..24:01", "sunset-20", "sunset+7h..23", "sunsetø..1", "a..b"]
        {
            assert_eq!(typed.parse::<Hours>(), Err(FORM), "{typed}");
        }
    }

    #[test]
    fn no_window_is_skipped_or_repeated_when_the_clocks_change() {
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        let shown = |time: Time| Timestamp::from_microsecond(time.0).unwrap().to_zoned_datetime(zone.clone());
        let window = |hours: &str, date| {
            let window = hours.parse::<Hours>().unwrap().on(date, &zone, Point::default()).unwrap();
            [window.start, window.end].map(|time| shown(time).strftime("%H:%M%z").to_string()).join(" ")
        };
        let spring = date(2027, 3, 28);
        assert_eq!(window("02:15..02:45", spring), "03:15+0200 03:45+0200");
        assert_eq!(window("02:00..03:00", spring), "03:00+0200 04:00+0200");
        assert_eq!(window("02:30..05:00", spring), "03:30+0200 05:00+0200");
        let autumn = date(2027, 10, 31);
        assert_eq!(window("02:15..02:45", autumn), "02:15+0200 02:45+0200");
        assert_eq!(window("02:00..03:00", autumn), "02:00+0200 03:00+0100");
    }
}
