//! Learns how the number of cars in a garage usually changes in each half hour of the day.
//!
//! Each weekday has its own profile, and the working days also share one. A holiday is forecast like a Sunday, and is
//! not learnt. The constants were tuned on eight car parks in Birmingham.

use kvarter_control::Time;
use kvarter_conventions::time::MINUTE_US;
use prost::Message;

use crate::clock::LocalClock;

const SLOT_US: i64 = 30 * MINUTE_US;
const SLOTS_PER_DAY: usize = 48;

/// The profile of all working days follows those of the seven weekdays.
const WORKING_DAYS: usize = 7;
const SLOTS: usize = (WORKING_DAYS + 1) * SLOTS_PER_DAY;

/// The newest day counts for one part in this many. Demand shifts within days, such as before Christmas.
const MEMORY_DAYS: f32 = 2.0;

/// The share of a working day's forecast that comes from its own weekday. The rest comes from all working days, whose
/// profile is more recent.
const WEEKDAY_SHARE: f64 = 0.3;

#[derive(Clone, PartialEq, Message)]
pub(super) struct ChangeProfile {
    /// The mean change in each slot, cars.
    #[prost(float, repeated, tag = "1")]
    changes: Vec<f32>,
    /// On how many days each slot was observed, up to [`MEMORY_DAYS`]. A part of a slot counts as a part of a day.
    #[prost(float, repeated, tag = "2")]
    days: Vec<f32>,
}

impl ChangeProfile {
    /// Spreads the change between two reports evenly over the time between them.
    #[expect(clippy::cast_possible_truncation, reason = "seven digits are enough for cars")]
    pub(super) fn observe(&mut self, clock: LocalClock<'_>, from_us: i64, to_us: i64, cars: f64) {
        self.changes.resize(SLOTS, 0.0);
        self.days.resize(SLOTS, 0.0);
        let change = (cars / slots_between(from_us, to_us)) as f32;
        for (start_us, end_us) in parts(from_us, to_us) {
            let slot = Slot::at(clock, start_us);
            if slot.is_holiday {
                continue;
            }
            let covered = slots_between(start_us, end_us) as f32;
            for index in std::iter::once(slot.of_weekday).chain(slot.of_working_days) {
                self.days[index] = (self.days[index] + covered).min(MEMORY_DAYS);
                self.changes[index] += (change - self.changes[index]) * covered / self.days[index];
            }
        }
    }

    /// The usual change between two times, cars. For a slot that it has not observed, it takes the change of the
    /// `typical` count, which imported readings provide, or else none.
    pub(super) fn change(
        &self,
        clock: LocalClock<'_>,
        from_us: i64,
        to_us: i64,
        typical: impl Fn(i64) -> Option<f64>,
    ) -> f64 {
        let change_in = |(start_us, end_us)| match self.blended(&Slot::at(clock, start_us)) {
            Some(change) => Some(change * slots_between(start_us, end_us)),
            None => Some(typical(end_us)? - typical(start_us)?),
        };
        parts(from_us, to_us).filter_map(change_in).sum()
    }

    fn blended(&self, slot: &Slot) -> Option<f64> {
        let weekday = self.learnt(slot.of_weekday);
        let working_days = slot.of_working_days.and_then(|index| self.learnt(index));
        match (weekday, working_days) {
            (Some(own), Some(shared)) => Some(WEEKDAY_SHARE * own + (1.0 - WEEKDAY_SHARE) * shared),
            _ => weekday.or(working_days),
        }
    }

    fn learnt(&self, index: usize) -> Option<f64> {
        let change = f64::from(*self.changes.get(index)?);
        (*self.days.get(index)? > 0.0).then_some(change)
    }
}

/// A half hour of local time, as indexes of a [`ChangeProfile`].
struct Slot {
    of_weekday: usize,
    /// `None` on a day off.
    of_working_days: Option<usize>,
    is_holiday: bool,
}

impl Slot {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "weekdays and hours are small")]
    fn at(clock: LocalClock<'_>, at_us: i64) -> Self {
        let at_s = Time(at_us).seconds();
        let day = clock.day(at_s);
        let weekday = clock.days.pattern_day(day).rem_euclid(7) as usize;
        let half_hour = (2.0 * clock.hour(at_s)) as usize;
        let is_working_day = !clock.days.is_day_off(day);
        Self {
            of_weekday: weekday * SLOTS_PER_DAY + half_hour,
            of_working_days: is_working_day.then_some(WORKING_DAYS * SLOTS_PER_DAY + half_hour),
            is_holiday: clock.days.is_holiday(day),
        }
    }
}

/// Cuts a span of time at each full and half hour, and returns the start and the end of each part.
fn parts(from_us: i64, to_us: i64) -> impl Iterator<Item = (i64, i64)> {
    let slots = from_us.div_euclid(SLOT_US)..=to_us.div_euclid(SLOT_US);
    let parts = slots.map(move |slot| (from_us.max(slot * SLOT_US), to_us.min((slot + 1) * SLOT_US)));
    parts.filter(|(start_us, end_us)| start_us < end_us)
}

pub(super) fn slots_between(from_us: i64, to_us: i64) -> f64 {
    (to_us - from_us) as f64 / SLOT_US as f64
}
