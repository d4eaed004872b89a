//! Finds the counts of a delivery that do not fit the count before them, such as one that was cut off. Pure.

use super::counters::Stored;
use super::series::Reading;

/// Only a new meter's count grows by this factor between two readings. A wrong unit or decimal mark gives 10 or more.
const JUMP_FACTOR: f64 = 5.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Oddity {
    /// The count falls, and its row is unfinished. It is left out.
    CutOff,
    Fall,
    Jump,
}

impl Oddity {
    /// `devices` names those that have such a count.
    pub(super) fn remark(self, devices: &str) -> String {
        match self {
            Self::CutOff => format!(
                "left out: the count of {devices} in the last line, since it seems cut off: it is below the one before"
            ),
            Self::Fall => format!("the count of {devices} falls: check the file, or record the exchange of the meter"),
            Self::Jump => format!(
                "the count of {devices} is over {JUMP_FACTOR} times the one before: check the unit and the decimal mark"
            ),
        }
    }
}

/// Compares each count with the one before it, which for the first one is in `stored`. Removes those that are cut off.
/// `is_unfinished` says whether the count of a time comes from a line without a line break.
pub(super) fn check_counts(
    readings: &mut Vec<Reading>,
    stored: &[Stored],
    is_unfinished: impl Fn(i64) -> bool,
) -> Vec<Oddity> {
    let Some(first_us) = readings.first().map(|first| first.time_us) else { return Vec::new() };
    let mut previous = stored.iter().rfind(|stored| stored.time_us < first_us).map(|stored| stored.value);
    let mut oddities = Vec::new();
    readings.retain(|reading| {
        let Some(count) = reading.value.number() else { return true };
        if reading.is_uncertain {
            return true;
        }
        match previous {
            _ if reading.is_after_gap => {}
            Some(before) if count < before && is_unfinished(reading.time_us) => {
                oddities.push(Oddity::CutOff);
                return false;
            }
            Some(before) if count < before => oddities.push(Oddity::Fall),
            Some(before) if before > 0.0 && count > JUMP_FACTOR * before => oddities.push(Oddity::Jump),
            _ => {}
        }
        previous = Some(count);
        true
    });
    oddities
}

#[cfg(test)]
mod tests {
    use super::*;

    /// History has 5,400 at the time 0, and the `counts` follow it. Returns how many remain, and the oddities.
    fn checked(counts: &[f64], unfinished_us: i64) -> (usize, Vec<Oddity>) {
        let stored = [Stored { time_us: 0, value: 5_400.0, import_id: String::new(), is_after_gap: false }];
        let mut readings: Vec<_> =
            (1..).zip(counts).map(|(time_us, count)| Reading::new(time_us, (*count).into())).collect();
        let oddities = check_counts(&mut readings, &stored, |time_us| time_us == unfinished_us);
        (readings.len(), oddities)
    }

    #[test]
    fn a_falling_count_is_left_out_only_if_its_row_is_unfinished() {
        assert_eq!(checked(&[54.0], 1), (0, vec![Oddity::CutOff]));
        assert_eq!(checked(&[5_410.0, 5_405.0], 2), (1, vec![Oddity::CutOff]));
        assert_eq!(checked(&[54.0, 55.0], 2), (2, vec![Oddity::Fall]));
        assert_eq!(checked(&[5_400.0, 5_410.0], 2), (2, vec![]));
    }

    #[test]
    fn a_count_that_is_ten_times_too_high_is_noticed() {
        assert_eq!(checked(&[54_100.0], 0), (1, vec![Oddity::Jump]));
    }
}
