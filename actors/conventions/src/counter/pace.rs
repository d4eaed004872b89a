//! What a counter did in its last week of use. Older days are forgotten entirely, so two callers that began at
//! different times come to the same steps.

use super::{MEMORY_US, Mark, Plateau, Step};
use crate::time::{DAY_US, HOUR_US};

/// A counter that is in use every day pauses for at most this long, also when summer time ends.
const DAILY_PAUSE_MAX_US: i64 = 26 * HOUR_US;
/// After this long, such a counter has missed a whole day's use.
const STANDSTILL_MIN_US: i64 = 36 * HOUR_US;
/// Daily use is even if no day has less than this share of the highest. Rain is not, nor is heating as it fades out.
const EVEN_SHARE: f64 = 0.6;
/// Whole days that it takes to see that.
const EVEN_DAYS_MIN: usize = 3;
/// A building's weekend has at least this share of its highest day, if it has a base load.
const BASE_LOAD_SHARE: f64 = 0.25;
/// A base load pauses for less than this. Summaries keep all longer pauses.
const BASE_LOAD_PAUSE_MAX_US: i64 = 6 * HOUR_US;
/// Whole days that it takes to see a base load. With the two days around them, they include a weekend.
const BASE_LOAD_DAYS_MIN: usize = 6;
/// A rise of more than this many times the largest one includes a renewal that was missed.
const ONE_RENEWAL_FACTOR: f64 = 1.5;

/// The largest of some rises.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Peak {
    /// Counters rise in steps, so this much is normal however short the time is.
    pub(super) rise: f64,
    pub(super) per_us: f64,
}

impl Peak {
    pub(super) fn of(rise: f64, duration_us: i64) -> Self {
        Self { rise, per_us: rise / duration_us as f64 }
    }

    pub(super) fn max(self, other: Self) -> Self {
        Self { rise: self.rise.max(other.rise), per_us: self.per_us.max(other.per_us) }
    }

    /// The largest rise to expect in a time; 0 if none was seen.
    pub(super) fn within(self, duration_us: i64) -> f64 {
        self.rise.max(self.per_us * duration_us as f64)
    }
}

/// The rises that ended on one day in UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct DayOfUse {
    /// Since 1970.
    pub(super) number: i64,
    pub(super) peak: Peak,
    pub(super) amount: f64,
    /// The largest rise that was taken for an exchange of the meter.
    pub(super) jump: f64,
    /// For how long the value was repeated before a rise.
    pub(super) pause_min_us: i64,
    pub(super) pause_max_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Pace {
    pub(super) days: Vec<DayOfUse>,
    /// The time between the last two changes.
    pub(super) period_us: i64,
    /// The last rise was [`Mark::Late`].
    pub(super) was_late: bool,
    /// The time of the last [`Mark::Reset`]; 0: none.
    pub(super) reset_us: i64,
}

impl Pace {
    /// `step` has left the value `from`.
    pub(super) fn learn(&mut self, from: Plateau, step: &Step) {
        if step.mark == Some(Mark::Reset) {
            self.reset_us = step.until_us;
        }
        let Some(amount) = step.amount.filter(|amount| *amount > 0.0) else { return };
        let period_us = step.until_us.saturating_sub(from.first_us);
        let mut peak = Peak::of(amount, period_us);
        // The sum of an outage is not a normal rise, and would hide an exchange.
        let is_outage = self.period_us > 0 && step.until_us.saturating_sub(step.from_us) / 2 > self.period_us;
        if is_outage || step.mark.is_some() && !self.rises_singly() {
            peak.rise = 0.0;
        }
        self.period_us = period_us;
        self.was_late = step.mark == Some(Mark::Late);
        let pause_us = from.duration_us();
        let number = step.until_us.div_euclid(DAY_US);
        self.add(DayOfUse { number, peak, amount, jump: 0.0, pause_min_us: pause_us, pause_max_us: pause_us });
    }

    /// `step` is the sum of several ordinary rises, and says nothing about the size of one.
    pub(super) fn learn_sum(&mut self, from: Plateau, step: &Step) {
        self.was_late = false;
        self.add(DayOfUse {
            number: step.until_us.div_euclid(DAY_US),
            amount: step.amount.unwrap_or(0.0),
            pause_max_us: from.duration_us(),
            ..DayOfUse::default()
        });
    }

    fn add(&mut self, new: DayOfUse) {
        match self.days.last_mut() {
            Some(day) if day.number == new.number => {
                day.peak = day.peak.max(new.peak);
                day.amount += new.amount;
                day.pause_min_us = day.pause_min_us.min(new.pause_min_us);
                day.pause_max_us = day.pause_max_us.max(new.pause_max_us);
            }
            _ => {
                self.days.retain(|day| day.number > new.number - MEMORY_US / DAY_US);
                self.days.push(new);
            }
        }
    }

    /// A meter is not exchanged twice in a week, but a bus may charge that often.
    pub(super) fn learn_jump(&mut self, rise: f64) {
        if let Some(day) = self.days.last_mut() {
            day.jump = day.jump.max(rise);
        }
    }

    pub(super) fn largest_jump(&self) -> f64 {
        self.days.iter().map(|day| day.jump).fold(0.0, f64::max)
    }

    /// Whether it began again at this time on a recent day, as a count of today's rain does.
    pub(super) fn is_reset_due(&self, time_us: i64) -> bool {
        let since_us = time_us.saturating_sub(self.reset_us).saturating_add(HOUR_US);
        self.reset_us != 0 && (DAY_US..MEMORY_US).contains(&since_us) && since_us % DAY_US <= 2 * HOUR_US
    }

    /// When the use of a late rise began. Renewals without use do not show, as those of a lamp by day.
    pub(super) fn late_from_us(&self, from: Plateau, to: Plateau) -> i64 {
        let is_one_renewal = to.value - from.value <= ONE_RENEWAL_FACTOR * self.peak().rise;
        let renewed_us = to.first_us.saturating_sub(self.period_us).min(from.last_us);
        let has_rested = renewed_us.saturating_sub(from.first_us) > self.period_us / 2;
        if self.was_late && self.rises_singly() && is_one_renewal && has_rested { renewed_us } else { from.first_us }
    }

    pub(super) fn peak(&self) -> Peak {
        self.days.iter().map(|day| day.peak).fold(Peak::default(), Peak::max)
    }

    /// Whether it has risen, but never in two consecutive readings.
    pub(super) fn rises_singly(&self) -> bool {
        !self.days.is_empty() && self.days.iter().all(|day| day.pause_min_us > 0)
    }

    /// Whether it has risen in each reading, on more than one day.
    pub(super) fn never_pauses(&self) -> bool {
        self.days.len() > 1 && self.days.iter().all(|day| day.pause_max_us == 0)
    }

    /// Whether it counts about the same every day.
    pub(super) fn is_even(&self) -> bool {
        self.has_days_above(EVEN_SHARE, EVEN_DAYS_MIN)
            && self.days.iter().all(|day| day.pause_max_us <= DAILY_PAUSE_MAX_US)
    }

    /// Whether it has counted by day and night for a week.
    fn has_base_load(&self) -> bool {
        self.has_days_above(BASE_LOAD_SHARE, BASE_LOAD_DAYS_MIN)
            && self.days.iter().all(|day| day.pause_max_us < BASE_LOAD_PAUSE_MAX_US)
    }

    /// Whether it knows `count_min` whole days, and each has at least this `share` of the highest.
    fn has_days_above(&self, share: f64, count_min: usize) -> bool {
        let [_, whole @ .., _] = &self.days[..] else { return false };
        let highest = whole.iter().map(|day| day.amount).fold(0.0, f64::max);
        whole.len() >= count_min && whole.iter().all(|day| day.amount >= share * highest)
    }

    pub(super) fn is_standstill(&self, pause_us: i64) -> bool {
        pause_us > STANDSTILL_MIN_US && (self.is_even() || self.has_base_load())
    }
}
