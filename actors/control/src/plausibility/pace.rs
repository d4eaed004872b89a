//! Learns for how long a sensor may repeat a value, from its steps and its earlier rests.
//!
//! A rest is the time from the first to the last of successive equal readings. Only one that has ended is learnt, so a
//! sensor gains nothing by staying stuck.

use kvarter_conventions::time::HOUR;

use super::{Plausibility, Previous};
use crate::Time;

/// A sensor may rest this many times as long as its recent rests. This constant and the next were tuned on Wyndham's bins
/// before April 2019.
const MARGIN: u64 = 2;
/// The allowance falls by one grade in this many times `unchanged_max_s`: a bin forgets a rest within half a year.
const FORGETTING_PERIODS: u64 = 2;
/// A grade says how long a sensor may rest: 0 means `unchanged_max_s`, and this highest one `slow_unchanged_max_s`.
const GRADE_MAX: u8 = 31;
/// This bit is set for a sensor that has changed by less than `coarse_step`.
const FINE: u8 = 32;
/// If readings are at least this far apart, a value counts as frozen only after three equal ones. It is shorter than a
/// summer night, after which an inverter often wakes with the power that it last reported. No plant is steered by such
/// rare readings, and a stuck sensor that returns from a silence is doubted one reading later.
const SILENCE_MIN_S: u64 = 4 * HOUR.as_secs();

/// How long one attribute of one device may rest, and whether it changes in fine steps. These six bits are stored in the
/// log and in pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SensorPace(u8);

impl SensorPace {
    /// Ignores all but the lowest six bits.
    #[inline]
    pub fn from_bits(bits: u8) -> Self {
        Self(bits & (FINE | GRADE_MAX))
    }

    #[inline]
    pub fn to_bits(self) -> u8 {
        self.0
    }

    fn new(grade: u64, is_fine: bool) -> Self {
        let grade = u8::try_from(grade).map_or(GRADE_MAX, |grade| grade.min(GRADE_MAX));
        Self(if is_fine { grade | FINE } else { grade })
    }

    fn grade(self) -> u64 {
        (self.0 & GRADE_MAX).into()
    }

    fn is_fine(self) -> bool {
        self.0 & FINE != 0
    }
}

impl Plausibility {
    /// The sensor's pace after a reading.
    pub fn pace_after(&self, value: f64, observed: Time, previous: Previous) -> SensorPace {
        if self.extension_max_s() == 0 || value == previous.value {
            return previous.pace;
        }
        let is_small_step = (value - previous.value).abs() < self.coarse_step;
        // A sensor with fine steps that ends a long rest with a jump was stuck, so that rest is not learnt.
        let was_stuck = previous.is_uncertain && previous.pace.is_fine() && !is_small_step;
        let learnt = if was_stuck { 0 } else { self.grade_of_rest(previous) };
        // A sensor that was stuck has to show a small step again, since it may have been exchanged for a coarse one.
        let is_fine = is_small_step || previous.pace.is_fine() && !was_stuck;
        SensorPace::new(learnt.max(self.remaining_grade(previous, observed)), is_fine)
    }

    /// The time after which the previous value is frozen, seconds.
    pub(super) fn rest_max_s(&self, previous: Previous, observed: Time) -> u64 {
        // Two readings are often equal by chance, however far they are apart.
        let is_first_repeat = previous.unchanged_since == previous.observed;
        let follows_silence = observed.since(previous.observed).as_secs() >= SILENCE_MIN_S;
        if is_first_repeat && (follows_silence || self.extension_max_s() > 0) {
            return u64::MAX;
        }
        self.allowance_s(if self.is_undetectable(previous.value) { GRADE_MAX.into() } else { previous.pace.grade() })
    }

    fn extension_max_s(&self) -> u64 {
        self.slow_unchanged_max_s.saturating_sub(self.unchanged_max_s).into()
    }

    fn allowance_s(&self, grade: u64) -> u64 {
        u64::from(self.unchanged_max_s) + self.extension_max_s() * grade / u64::from(GRADE_MAX)
    }

    fn is_undetectable(&self, value: f64) -> bool {
        self.detection_limit > 0.0 && value <= self.detection_limit
    }

    /// The grade that allows for rests like the one that has just ended.
    fn grade_of_rest(&self, previous: Previous) -> u64 {
        let rest_s = previous.observed.since(previous.unchanged_since).as_secs();
        if rest_s == 0 || rest_s >= self.slow_unchanged_max_s.into() || self.has_own_rule(previous.value) {
            return 0;
        }
        let trusted_s = rest_s.min(self.allowance_s(previous.pace.grade()));
        let extension_s = (MARGIN * trusted_s).saturating_sub(self.unchanged_max_s.into());
        (extension_s * u64::from(GRADE_MAX)).div_ceil(self.extension_max_s())
    }

    /// A rest at such a value says nothing about the pace at others.
    fn has_own_rule(&self, value: f64) -> bool {
        self.is_undetectable(value) || self.may_rest_at.contains(&value) || self.never.contains(&value)
    }

    /// Periods are counted from 1970, so that no time has to be stored.
    fn remaining_grade(&self, previous: Previous, observed: Time) -> u64 {
        if previous.pace.grade() == 0 {
            return 0;
        }
        let period_s = FORGETTING_PERIODS * u64::from(self.unchanged_max_s.max(1));
        let period = |time: Time| time.since(Time(0)).as_secs() / period_s;
        let forgotten = period(observed).saturating_sub(period(previous.unchanged_since));
        previous.pace.grade().saturating_sub(forgotten)
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::DAY_US;

    use super::*;

    /// Levels in percent, and for how many days each is reported.
    const SLOW_CYCLE: [(u8, usize); 3] = [(0, 7), (20, 7), (40, 7)];

    fn bin() -> Plausibility {
        Plausibility {
            unchanged_max_s: 3 * 86_400,
            slow_unchanged_max_s: 10 * 86_400,
            coarse_step: 5.0,
            ..Plausibility::default()
        }
    }

    /// How many of the daily readings of each rest are trusted.
    fn trusted(rule: &Plausibility, rests: &[(u8, usize)]) -> Vec<usize> {
        let mut observed = Time(0);
        let mut previous = None;
        let mut counts = Vec::new();
        for &(level, days) in rests {
            let value = f64::from(level);
            let unchanged_since = observed;
            let mut count = 0;
            for _ in 0..days {
                let is_uncertain = rule.doubts(value, observed, previous);
                let pace = previous.map_or_else(SensorPace::default, |it| rule.pace_after(value, observed, it));
                previous = Some(Previous { value, observed, unchanged_since, is_uncertain, pace });
                count += usize::from(!is_uncertain);
                observed.0 += DAY_US;
            }
            counts.push(count);
        }
        counts
    }

    #[test]
    fn a_slow_sensor_is_trusted_from_its_second_constant_period_and_still_detected_when_stuck() {
        assert_eq!(trusted(&bin(), &[&SLOW_CYCLE[..], &[(60, 30)]].concat()), [3, 7, 7, 10]);
        assert_eq!(trusted(&bin(), &[(1, 1), (2, 7), (3, 7), (4, 7), (5, 30)]), [1, 3, 7, 7, 10]);
    }

    #[test]
    fn a_stuck_sensor_does_not_extend_its_allowance() {
        assert_eq!(trusted(&bin(), &[(40, 14), (60, 14), (61, 14), (0, 14)]), [3; 4]);
        let fine = [(10, 1), (11, 8), (70, 1), (71, 8)];
        assert_eq!(trusted(&bin(), &fine), [1, 3, 1, 3]);
    }

    #[test]
    fn a_sensor_that_has_become_lively_loses_its_allowance() {
        let rests = [&SLOW_CYCLE[..], &[(0, 1), (60, 1)].repeat(95), &[(20, 30)]].concat();
        assert_eq!(trusted(&bin(), &rests).last(), Some(&3));
    }

    #[test]
    fn a_rule_without_an_extension_learns_nothing() {
        assert_eq!(trusted(&Plausibility { slow_unchanged_max_s: 0, ..bin() }, &SLOW_CYCLE), [3; 3]);
    }

    #[test]
    fn a_constant_period_at_an_exempt_value_does_not_extend_the_allowance() {
        let rule = Plausibility { detection_limit: 2.0, may_rest_at: vec![100.0], ..bin() };
        assert_eq!(trusted(&rule, &[(2, 8), (100, 8), (50, 30), (2, 30)]), [8, 8, 3, 10]);
    }

    #[test]
    fn one_equal_reading_after_a_silent_night_is_not_frozen() {
        let rule = Plausibility { unchanged_max_s: 7_200, ..Plausibility::default() };
        let at = |hour: i64| Time(hour * DAY_US / 24);
        let pace = SensorPace::default();
        let dusk = Previous { value: 0.006, observed: at(0), unchanged_since: at(0), is_uncertain: false, pace };
        let is_doubted = |hour, previous| rule.doubts(0.006, at(hour), Some(previous));
        assert_eq!([2, 5, 14].map(|hour| is_doubted(hour, dusk)), [true, false, false]);
        assert!(is_doubted(15, Previous { observed: at(14), ..dusk }));
    }

    #[test]
    fn a_sensor_that_reports_rarely_needs_three_equal_readings() {
        let rule = Plausibility { unchanged_max_s: 3_600, slow_unchanged_max_s: 43_200, ..bin() };
        assert_eq!(trusted(&rule, &[(20, 5)]), [2]);
        assert_eq!(trusted(&Plausibility { slow_unchanged_max_s: 0, ..rule }, &[(20, 5)]), [2]);
    }
}
