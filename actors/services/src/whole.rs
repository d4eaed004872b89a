//! Turns a computed number into a count.

/// Rounded down; 0 for a negative number.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
pub(crate) fn whole(number: f64) -> u32 {
    number as u32
}
