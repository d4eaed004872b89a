//! Decides what one change of a counter's value means, from its pace and from the values that follow.

use super::pace::{Pace, Peak};
use super::{BURSTS_MAX, LOOKAHEAD, MEMORY_US, Mark, Plateau, Source};
use crate::time::{DAY_US, HOUR_US};

/// A rise of up to this many times the largest recent one is ordinary.
const ORDINARY_FACTOR: f64 = 2.0;
/// A single rise of more than this many times the largest one before and after it is no use.
const JUMP_FACTOR: f64 = 10.0;
/// The same for the mean pace in a gap of days, beside the peak of a whole week.
const GAP_FACTOR: f64 = 3.0;
/// The same for a rise from a first reading of 0, however small it is.
const FIRST_ZERO_FACTOR: f64 = 200.0;
/// A count in Wh instead of kWh is this many times too high.
const UNIT_FACTOR: f64 = 1e3;
/// A count that is too low by that factor is ignored for this long. Then somebody has probably corrected its unit.
const LOW_UNIT_MAX_US: i64 = DAY_US;
/// A fall by less than this share of the largest rise is noise in the last digits.
const NOISE_SHARE: f64 = 0.01;
/// A counter that began again is below this share of its last reading.
const RESET_SHARE: f64 = 0.9;
/// A program that began again is at most at this share. A sum of which only one part began again stays higher.
pub const RESTART_SHARE: f64 = 0.1;
/// A register holds at least this many ordinary rises. A smaller count is near some round number by chance.
const REGISTER_RISES_MIN: f64 = 20.0;
/// Binary registers, which count in units down to thousandths.
const REGISTER_BITS: [i32; 4] = [16, 24, 31, 32];
/// More frequent renewals move too little use between hours to be marked.
const RENEWAL_MIN_US: i64 = 2 * HOUR_US;
/// Renewals are regular within this share of their period, which allows for summer time.
const RENEWAL_TOLERANCE: f64 = 0.05;

pub(super) enum Verdict {
    Wait,
    /// The new value is false.
    Skip,
    /// The counter goes on from the new value, after this amount of use.
    Accept(Option<f64>, Option<Mark>),
}

pub(super) struct Change<'a> {
    pub(super) from: Plateau,
    pub(super) to: Plateau,
    pub(super) later: &'a [Plateau],
    pub(super) pace: &'a Pace,
    /// Further values may come.
    pub(super) may_wait: bool,
}

impl Change<'_> {
    pub(super) fn evaluate(&self, source: Source) -> Verdict {
        match source {
            Source::Program => self.evaluate_true_value(),
            Source::Meter { burst } if self.rise() < 0.0 => self.evaluate_fall(burst),
            Source::Meter { burst } if self.is_in_wrong_unit(burst) => self.evaluate_wrong_unit(),
            Source::Meter { burst } => self.evaluate_rise(burst),
        }
    }

    /// Needs no other values, so it also works on history that was reduced to sums by day.
    fn evaluate_true_value(&self) -> Verdict {
        if !self.may_be_reset() {
            Verdict::Accept(Some(self.rise()), None)
        } else if self.to.value <= RESTART_SHARE * self.from.value {
            Verdict::Accept(Some(self.to.value), Some(Mark::Reset))
        } else {
            Verdict::Accept(None, Some(Mark::Jump))
        }
    }

    /// Its rises are too high as well, so they vouch for nothing. When the rule has forgotten the old unit, the new one
    /// may be right.
    fn evaluate_wrong_unit(&self) -> Verdict {
        if is_spike(self.from, self.to, self.later) {
            Verdict::Skip
        } else if self.may_wait || self.later.is_empty() {
            Verdict::Wait
        } else if self.gap_us() < MEMORY_US {
            Verdict::Skip
        } else {
            Verdict::Accept(None, Some(Mark::Jump))
        }
    }

    fn evaluate_rise(&self, burst: f64) -> Verdict {
        let rise = self.rise();
        let is_ordinary = rise <= ORDINARY_FACTOR * self.pace.peak().within(self.gap_us());
        if !is_ordinary && is_spike(self.from, self.to, self.later) {
            return Verdict::Skip;
        }
        let is_last = self.later.is_empty() && self.to.duration_us() == 0;
        let is_renewal_due = rise > 0.0 && self.is_renewal_due();
        if self.may_wait && (!is_ordinary || is_renewal_due && is_last) {
            return Verdict::Wait;
        }
        let is_jump = !is_ordinary && self.is_jump(burst);
        let is_renewal = !is_jump && is_renewal_due && (is_last || self.to.duration_us() > 0);
        let is_steady = || self.pace.is_even() || self.pace.never_pauses() || self.pace.was_late;
        if is_renewal || !is_ordinary && self.makes_up_for_pause() && (is_jump || is_steady()) {
            Verdict::Accept(Some(rise), Some(Mark::Late))
        } else if !is_jump {
            Verdict::Accept(Some(rise), None)
        } else if self.later.is_empty() {
            Verdict::Wait
        } else {
            Verdict::Accept(None, Some(Mark::Jump))
        }
    }

    fn evaluate_fall(&self, burst: f64) -> Verdict {
        if self.comes_back() {
            return Verdict::Skip;
        }
        let counts_on = self.later.iter().any(|later| later.value > self.to.value);
        if self.may_wait || !counts_on && self.later.len() < LOOKAHEAD {
            return Verdict::Wait;
        }
        let ordinary = ORDINARY_FACTOR * self.peak_around().within(self.gap_us());
        let in_old_unit = UNIT_FACTOR * self.to.value - self.from.value;
        let is_other_unit = self.to.value > burst && (0.0..=ordinary).contains(&in_old_unit);
        if let Some(amount) = self.overflow(ordinary) {
            Verdict::Accept(Some(amount), Some(Mark::Overflow))
        } else if is_other_unit && self.later.len() >= LOOKAHEAD && self.gap_us() < LOW_UNIT_MAX_US {
            Verdict::Skip
        } else if self.may_be_reset() && self.to.value <= ordinary && !is_other_unit {
            Verdict::Accept(Some(self.to.value), Some(Mark::Reset))
        } else if -self.rise() < NOISE_SHARE * self.pace.peak().rise {
            Verdict::Accept(Some(0.0), Some(Mark::FalseReading))
        } else {
            Verdict::Accept(None, Some(Mark::Jump))
        }
    }

    fn rise(&self) -> f64 {
        self.to.value - self.from.value
    }

    /// The time between the two readings.
    fn gap_us(&self) -> i64 {
        self.to.first_us.saturating_sub(self.from.last_us)
    }

    /// The time since the change before this one.
    fn period_us(&self) -> i64 {
        self.to.first_us.saturating_sub(self.from.first_us)
    }

    /// A count that has just begun may truly grow by that factor.
    fn is_in_wrong_unit(&self, burst: f64) -> bool {
        let young_max = burst.max(self.pace.peak().rise);
        self.from.value > young_max && self.to.value >= UNIT_FACTOR * self.from.value
    }

    fn may_be_reset(&self) -> bool {
        (0.0..RESET_SHARE * self.from.value).contains(&self.to.value)
    }

    /// Of the rises before and after this change, without false readings.
    fn peak_around(&self) -> Peak {
        let mut peak = self.pace.peak();
        let is_lifetime = self.rise() > self.from.value;
        let mut last = self.to;
        for (index, next) in self.later.iter().enumerate() {
            let rest = &self.later[index + 1..];
            // Only the very next rise can vouch for more than the counter's whole life, or without a value after it.
            let is_evidence = last == self.to || !rest.is_empty() && !is_lifetime;
            if is_evidence && next.value > last.value && !is_spike(last, *next, rest) {
                peak = peak.max(Peak::of(next.value - last.value, next.first_us.saturating_sub(last.first_us)));
                last = *next;
            }
        }
        peak
    }

    fn is_jump(&self, burst: f64) -> bool {
        let rise = self.rise();
        let days = (self.gap_us() as f64 / DAY_US as f64).max(1.0);
        let is_large = rise > burst * days;
        let typical = self.peak_around().within(self.gap_us());
        if typical == 0.0 {
            // Without any other rise, there are only the count itself and the burst to compare with.
            let was_idle = self.from.duration_us() > 0;
            return is_large && rise > JUMP_FACTOR * self.from.value || was_idle && rise > BURSTS_MAX * burst * days;
        }
        let is_first_zero = self.from.value == 0.0 && self.pace.days.is_empty();
        let factor = if days > 2.0 && self.pace.days.len() >= 7 { GAP_FACTOR } else { JUMP_FACTOR };
        let has_jumped_before = rise <= ORDINARY_FACTOR * self.pace.largest_jump();
        is_large && rise > factor * typical && !has_jumped_before || is_first_zero && rise > FIRST_ZERO_FACTOR * typical
    }

    /// Whether the rise is too large for the time since the last reading, but not for the time since the last change.
    fn makes_up_for_pause(&self) -> bool {
        // Zeros between two meters are no pause.
        if self.from.value == 0.0 && self.pace.reset_us != 0 {
            return false;
        }
        let peak = self.peak_around();
        let in_gap = if self.to.duration_us() > 0 { self.pace.peak() } else { peak }.within(self.gap_us());
        self.rise() > ORDINARY_FACTOR * in_gap && self.rise() <= ORDINARY_FACTOR * peak.per_us * self.period_us() as f64
    }

    /// Whether the value only ever changes in single readings at regular times, and this is such a time.
    fn is_renewal_due(&self) -> bool {
        let period_us = self.period_us();
        if self.from.duration_us() == 0 || period_us < RENEWAL_MIN_US || !self.pace.rises_singly() {
            return false;
        }
        let is_near = |other_us: i64| period_us.abs_diff(other_us) as f64 <= RENEWAL_TOLERANCE * period_us as f64;
        // A renewal without any use since the last one does not show.
        is_near(DAY_US) || is_near(self.pace.period_us) || self.pace.was_late && period_us < DAY_US
    }

    /// Whether the counter returns to its old count, other than by counting up to it after a reset.
    fn comes_back(&self) -> bool {
        let Some(index) = self.later.iter().position(|later| later.value >= self.from.value) else { return false };
        let is_one_rise = self.from.value <= ORDINARY_FACTOR * self.pace.peak().rise;
        if is_one_rise && self.pace.is_reset_due(self.to.first_us) {
            return false;
        }
        let Some(below) = self.later[..index].last() else { return true };
        let last_rise = self.later[index].value - below.value;
        let ordinary = ORDINARY_FACTOR * self.pace.peak().rise.max(below.value - self.to.value);
        !(self.may_be_reset() && self.to.value < below.value && last_rise <= ordinary)
    }

    /// The use, if an `ordinary` rise leads over the end of a register to the new value.
    fn overflow(&self, ordinary: f64) -> Option<f64> {
        if self.to.value < 0.0 || self.from.value < REGISTER_RISES_MIN * ordinary {
            return None;
        }
        let decimal = (3..=12).map(|digits| 10_u64.pow(digits) as f64);
        let binary = REGISTER_BITS.iter().flat_map(|bits| [1.0, 1e1, 1e2, 1e3].map(|per| (1_u64 << bits) as f64 / per));
        let end = decimal.chain(binary).filter(|end| *end > self.from.value).reduce(f64::min)?;
        let amount = end + self.rise();
        (amount <= ordinary).then_some(amount)
    }
}

/// Whether the `later` values go on from `from` instead of `to`. A zero proves nothing.
fn is_spike(from: Plateau, to: Plateau, later: &[Plateau]) -> bool {
    let first_lower = later.iter().find(|later| later.value != 0.0 && later.value < to.value);
    first_lower.is_some_and(|lower| lower.value >= from.value)
}
