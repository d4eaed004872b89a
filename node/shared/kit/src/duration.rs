//! Durations on the command lines of all programs. Schedules, settings and alarm rules have narrower grammars.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

/// Reads `500ms`, `1.5s`, `1h30m` or `2d`. A day has 24 hours; months and years are refused.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let parse = || {
        let signed = text.parse::<Span>()?.to_duration(SpanRelativeTo::days_are_24_hours())?;
        Duration::try_from(signed)
    };
    parse().map_err(|_malformed| "write a duration such as 500ms, 30s, 5m, 1h30m or 2d".to_owned())
}

/// [`parse_duration`] for an argument that may also be a point in time, where `18:00:00` must not mean 18 hours.
pub fn parse_relative_time(text: &str) -> Option<Duration> {
    if text.contains(':') { None } else { parse_duration(text).ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_all_released_programs_are_read() {
        for text in ["0s", "500ms", "030s", "5m", "24h", "36500d"] {
            assert_eq!(parse_duration(text), kvarter_conventions::parse_duration(text), "{text}");
        }
        for text in ["1h30m", "1h 30m", "1.5h", "90min", "PT1H30M", "01:30:00"] {
            assert_eq!(parse_duration(text), Ok(Duration::from_secs(5_400)), "{text}");
        }
    }

    #[test]
    fn a_duration_needs_a_unit_of_fixed_length_and_is_not_negative() {
        for text in ["", "5", "s", "-1s", "1h ago", "1mo", "1y", "99999999999999999999h", "9999999999999999999h"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_date_or_a_time_of_day_is_not_relative() {
        assert_eq!(parse_relative_time("1d12h"), Some(Duration::from_secs(36 * 3_600)));
        assert_eq!(["18:00:00", "2026-12-20"].map(parse_relative_time), [None, None]);
    }
}
