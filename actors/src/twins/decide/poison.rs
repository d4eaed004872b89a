//! Values that make the decider panic in the middle of a change, for this crate's tests only. No real cause of such a
//! panic is known.

use crate::message;
use kvarter_control::ValueRef;

/// Checking a reading with this value panics.
pub(crate) const VALUE: f64 = 31_337.25;

/// In tests, adding a batch of readings to the log entry panics if one of the readings has this value.
pub(crate) const VALUE_OF_PART: f64 = 31_337.75;

/// In tests, adding a fact (a state change) to the log entry panics if a name, an id or a stream id in the fact
/// contains this word.
pub(crate) const WORD: &str = "poison";

/// A stream id whose bytes contain [`WORD`].
pub(crate) const STREAM: u128 = u128::from_be_bytes(*b"_____poison_____");

pub(super) fn meet_reading(fingerprint: u64) {
    assert_ne!(fingerprint, ValueRef::Number(VALUE).fingerprint(), "a poisoned reading");
}

pub(super) fn meet_part(readings: &message::Readings) {
    assert!(!readings.value.contains(&VALUE_OF_PART.to_bits()), "a poisoned part");
}

pub(super) fn meet_fact(fact: &message::Fact) {
    assert!(!format!("{fact:?}").contains(WORD), "a poisoned fact");
}
