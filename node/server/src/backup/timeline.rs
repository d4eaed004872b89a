//! Locates a point in time in a sequence of backups or log entries, whose order is certain but whose dates may come
//! from wrong clocks. Pure.

use kvarter_conventions::time::DAY_US;

/// Returns how many events had happened at `until_us`. `dates_us` has their timestamps, in the true order of the
/// events.
///
/// If a clock was set back, the timestamps pass `until_us` more than once, which gives several possible cuts. The last
/// cut is used, since it follows the corrected clock. But a cut is ignored if the timestamp just before it is more than
/// a day older than the one just before another cut: the clock was then wrongly behind.
pub(super) fn count_until(dates_us: &[i64], until_us: i64) -> usize {
    let is_due = |index: usize| dates_us.get(index).is_some_and(|date_us| *date_us <= until_us);
    let mut passes = (0..dates_us.len()).filter(|index| is_due(*index) && !is_due(index + 1));
    let Some(nearest_us) = passes.clone().map(|index| dates_us[index]).max() else { return 0 };
    passes.rfind(|index| dates_us[*index] >= nearest_us.saturating_sub(DAY_US)).map_or(0, |index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR_US: i64 = 365 * DAY_US;

    #[test]
    fn dates_from_a_wrong_clock_hide_no_other_time() {
        let counts = |dates_us: &[i64]| [15, 35, 45].map(|until_us| count_until(dates_us, until_us));
        for third_us in [25, 36, YEAR_US, -YEAR_US] {
            assert_eq!(counts(&[10, 20, third_us, 30, 40]), [1, 4, 5], "{third_us}");
        }
        assert_eq!(counts(&[YEAR_US, 30]), [0, 2, 2]);
        assert_eq!(count_until(&[10, YEAR_US, 30], 2 * YEAR_US), 3);
    }
}
