//! Converts between the messages of the public API and the model. Conversions from the public side name the wrong
//! field; conversions to it cannot fail.

pub mod device_settings;
pub mod kind;
mod registration;
pub mod schedule;
pub mod value;

use kvarter_conventions::time::SECOND_US;
use prost_types::Timestamp;

pub use kind::{from_public as kind_from_public, to_public as kind_to_public};
pub use registration::Registration;

/// Characters of an error's text.
pub const TEXT_CHARS_MAX: usize = 512;

/// A field of a public message that the model cannot take.
#[derive(Debug, thiserror::Error)]
#[error("{}", shortened(&format!("{}: {}", self.field, self.problem)))]
pub struct Invalid {
    pub field: String,
    pub problem: String,
}

impl Invalid {
    fn new(field: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { field: field.into(), problem: problem.into() }
    }
}

/// Cuts the text of an error, which may quote a long input.
pub fn shortened(text: &str) -> String {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Microseconds since 1970.
#[inline]
pub fn timestamp(time_us: i64) -> Timestamp {
    let nanos = time_us.rem_euclid(SECOND_US) * 1_000;
    Timestamp { seconds: time_us.div_euclid(SECOND_US), nanos: i32::try_from(nanos).expect("below a second") }
}

/// Microseconds since 1970 of any time that a caller may send.
#[inline]
pub fn microseconds(time: Timestamp) -> i64 {
    time.seconds.saturating_mul(SECOND_US).saturating_add(i64::from(time.nanos) / 1_000)
}
