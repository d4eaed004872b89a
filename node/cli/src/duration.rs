//! Durations as typed by users: `500ms`, `30s`, `5m`, `1h30m`, `2d`, and `forever` for held values.

use std::fmt;
use std::time::Duration;

use kvarter_conventions::duration_text;
pub use kvarter_kit::parse_duration as parse;

/// How long a value is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HoldTime {
    For(Duration),
    /// Until a user releases it.
    Forever,
}

/// Reads a duration or `forever`.
pub(crate) fn parse_hold(text: &str) -> Result<HoldTime, String> {
    match parse(text) {
        _ if text == "forever" => Ok(HoldTime::Forever),
        _ if text.contains(':') => Err("write a duration such as 1h30m, not a time of day".to_owned()),
        Ok(Duration::ZERO) => Err("write 1s or more, or forever".to_owned()),
        time => time.map(HoldTime::For),
    }
}

impl fmt::Display for HoldTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::For(time) => write!(f, "for {}", duration_text(*time)),
            Self::Forever => write!(f, "until it is released"),
        }
    }
}

impl HoldTime {
    /// For the API; absent if there is no end.
    pub(crate) fn to_message(self) -> Result<Option<prost_types::Duration>, prost_types::DurationError> {
        match self {
            Self::For(time) => time.try_into().map(Some),
            Self::Forever => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hold_lasts_for_a_positive_time_or_forever() {
        assert_eq!(parse_hold("2h"), Ok(HoldTime::For(Duration::from_secs(7_200))));
        assert_eq!(parse_hold("forever"), Ok(HoldTime::Forever));
        assert!(parse_hold("0s").is_err() && parse_hold("ever").is_err() && parse_hold("18:00:00").is_err());
        let shown = ["7200s", "48h", "90m", "90s", "1500ms"].map(|text| parse_hold(text).expect("a time").to_string());
        assert_eq!(shown, ["for 2h", "for 2d", "for 90m", "for 90s", "for 1.5s"]);
    }
}
