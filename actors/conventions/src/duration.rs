//! Durations in schedules and settings: `500ms`, `30s`, `5m`, `24h`, `2d`.
//!
//! Older programs read these too, so the grammar must not grow. Command lines use the wider one of `kvarter-kit`.

use std::time::Duration;

use crate::time::{DAY, HOUR, HOUR_MS};

const SHAPE: &str = "write a whole number and a unit, such as 500ms, 30s, 5m, 24h or 2d";

/// Reads a whole number with its unit.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let millis = match unit {
        _ if number.is_empty() => return Err(SHAPE.to_owned()),
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => HOUR_MS,
        "d" => 24 * HOUR_MS,
        _ => return Err(SHAPE.to_owned()),
    };
    let number = number.parse().ok().and_then(|number: u64| number.checked_mul(millis));
    number.map(Duration::from_millis).ok_or_else(|| "the time is too long".to_owned())
}

/// In the largest unit that is exact. [`parse_duration`] reads it again if `time` is whole seconds.
pub fn duration_text(time: Duration) -> String {
    match (time.as_secs(), time.subsec_nanos()) {
        (seconds, 0) if seconds % DAY.as_secs() == 0 => format!("{}d", seconds / DAY.as_secs()),
        (seconds, 0) if seconds % HOUR.as_secs() == 0 => format!("{}h", seconds / HOUR.as_secs()),
        (seconds, 0) if seconds % 60 == 0 => format!("{}m", seconds / 60),
        _ => format!("{time:?}"),
    }
}
