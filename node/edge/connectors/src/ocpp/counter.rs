//! Combines the meter readings of an outlet into one counter that rises by the energy used. Pure. Start at
//! [`Counter::count`].
//!
//! Some stations report a lifetime total, some count from zero in each transaction, and some do both. So each reading
//! belongs to one of a few [`Series`], each of which has its own offset from the counter.
//!
//! A reading is assigned to the series that raises the counter least. The final reading of a transaction can add any
//! energy that is missing, but an overcount can never be taken back. All constants are assumptions, not measurements.

mod exchange;
mod offsets;
mod series;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::as_f64::HOUR_S;

use crate::observation::Refusal;

/// How far a meter reading may be below the previous one, because a station may round its different kinds of readings
/// differently.
const ROUNDING_WH: f64 = 100.0;
/// A larger rounding tolerance, because some stations report whole kilowatt hours during a transaction.
const COARSE_ROUNDING_WH: f64 = 1_000.0;
/// A rise of the meter reading up to this size is always plausible, regardless of the elapsed time, which is unreliable
/// because clocks can be wrong.
const STEP_WH: f64 = 20_000.0;
/// Energy amounts that are always plausible: `FIRST_STEP_WH` for the first reading of a meter that counts from zero,
/// and `TRANSACTION_WH` for a whole charging transaction.
const FIRST_STEP_WH: f64 = 2_000.0;
const TRANSACTION_WH: f64 = 200_000.0;
/// Few outlets deliver more than the first of these two powers, and none more than the second.
const PLAUSIBLE_POWER_W: f64 = 150_000.0;
const HIGHEST_POWER_W: f64 = 500_000.0;
/// The history interprets a counter that falls below this fraction of its previous value as a meter that was reset to
/// 0.
const RESET_SHARE: f64 = 0.9;
/// If a reading is dated more than this before the previous one, the station's clock was set back.
const CLOCK_JITTER: SignedDuration = SignedDuration::from_mins(1);
const SERIES_KEPT: usize = 4;
/// How long the old meter may go on reporting after a person has entered its exchange.
const SWAP_DELAY_MAX: SignedDuration = SignedDuration::from_hours(7 * 24);

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Count {
    pub(super) wh: f64,
    pub(super) time: Timestamp,
}

/// The occasion on which a station sent a meter reading.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Occasion {
    /// The reading was taken at the start of the transaction. The station may repeat it later.
    Begin,
    Periodic,
    End,
    /// The reading belongs to a transaction other than the running one.
    Foreign,
    /// The reading belongs to no transaction, so it may have overtaken queued transaction messages.
    Unrelated,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Counted {
    /// The counter value to store, if any.
    pub(super) count: Option<Count>,
    pub(super) refusal: Option<Refusal>,
}

#[derive(Default)]
pub(super) struct Counter {
    newest: Option<Count>,
    /// The counter as of the last message about a transaction. Those messages arrive in order, but a station may have
    /// queued them, so they can arrive long after newer readings from outside the transaction.
    followed: Option<Count>,
    /// The known series of readings (such as a lifetime total, or a count from zero), the most recently used first.
    series: Vec<Series>,
    /// The counter at the start of the last transaction.
    start_wh: Option<f64>,
    /// What must be added to the last transaction's start and final meter readings to get the counter's value.
    ends_offset_wh: Option<f64>,
    /// When the last transaction started. `None` after a restart of the connector.
    started: Option<Timestamp>,
    is_running: bool,
    /// Whether the running transaction has had no reading yet.
    awaits_reading: bool,
    /// When a person last entered an exchange of the meter.
    exchanged: Option<Timestamp>,
    swap: Option<Swap>,
}

/// The last exchange whose new meter has been recognised.
#[derive(Clone, Copy)]
struct Swap {
    exchanged: Timestamp,
    /// The offset of the old meter's register.
    old_offset_wh: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Series {
    origin: Origin,
    offset_wh: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Origin {
    /// The series is a lifetime total that continues from one transaction to the next.
    Register,
    /// The series counts from zero at the start of this transaction.
    Zero,
    /// This series of meter readings first appeared during the running transaction. It may count from zero, in which
    /// case the energy up to its first reading is not in the counter yet.
    Assumed,
}

/// A new meter reading, and the value of the energy counter before it (`from`).
#[derive(Clone, Copy)]
struct RegisterStep {
    from: Count,
    stated_wh: f64,
    time: Timestamp,
}

impl RegisterStep {
    fn rise_wh(self, offset_wh: f64) -> f64 {
        self.stated_wh + offset_wh - self.from.wh
    }

    /// Returns the most energy that can have been used since the previous count.
    fn possible_wh(self) -> f64 {
        STEP_WH + energy_wh(HIGHEST_POWER_W, self.from.time, self.time)
    }

    /// Chooses the series of readings that this reading belongs to: the candidate that changes the energy counter
    /// least. Each candidate comes with the maximum rise that is plausible for it.
    fn nearest(self, candidates: impl Iterator<Item = (Series, f64)>, rounding_wh: f64) -> Option<Series> {
        let fitting =
            candidates.filter(|(it, most_wh)| (-rounding_wh..=*most_wh).contains(&self.rise_wh(it.offset_wh)));
        let change_wh = |series: &Series| self.rise_wh(series.offset_wh).abs();
        fitting.map(|(series, _)| series).min_by(|one, other| change_wh(one).total_cmp(&change_wh(other)))
    }

    fn break_refusal(self) -> Refusal {
        let stated_kwh = self.stated_wh / 1e3;
        format!("the meter reading {stated_kwh} kWh does not continue those before it, so it counts as no use")
    }
}

impl Counter {
    pub(super) fn begin(&mut self, time: Timestamp) {
        let counted_from_zero = self.start_wh.is_some() && self.ends_offset_wh == self.start_wh;
        self.followed = self.before(time, Occasion::Begin);
        self.start_wh = self.followed.map(|count| count.wh);
        if counted_from_zero {
            self.ends_offset_wh = self.start_wh;
        }
        self.series.retain(|series| series.origin != Origin::Zero);
        for series in &mut self.series {
            series.origin = Origin::Register;
        }
        self.started = Some(time);
        self.is_running = true;
        self.awaits_reading = true;
    }

    pub(super) fn end(&mut self) {
        self.is_running = false;
        self.awaits_reading = false;
    }

    /// Returns whether the last meter reading from a transaction message is older than `time`, or there is none.
    pub(super) fn lacks(&self, time: Timestamp) -> bool {
        self.followed.is_none_or(|followed| followed.time < time)
    }

    /// Handles an outlet's very first meter reading, in a transaction that had no start reading. Returns the
    /// transaction's start time if the reading is small enough to have counted from zero since then.
    pub(super) fn start_from_zero(&self, stated_wh: f64, time: Timestamp) -> Option<Timestamp> {
        let started = self.started.filter(|started| *started < time)?;
        let is_first = self.awaits_reading && self.newest.is_none();
        (is_first && stated_wh <= first_step_wh(started, time)).then_some(started)
    }

    /// Adds a reading to the counter. The resulting count gets a different time if the station's timestamp cannot be
    /// right. `now` is when the reading arrived.
    pub(super) fn count(&mut self, stated_wh: f64, occasion: Occasion, time: Timestamp, now: Timestamp) -> Counted {
        if stated_wh < 0.0 {
            return Counted { count: None, refusal: Some(format!("the meter reading {stated_wh} Wh is negative")) };
        }
        let is_first = std::mem::take(&mut self.awaits_reading);
        let is_start = is_first && occasion == Occasion::Begin;
        let time = if is_start { self.started.unwrap_or(time).min(time) } else { time };
        let Some(from) = self.before(time, occasion) else {
            return self.count_first(Count { wh: stated_wh, time }, is_start);
        };
        let step = RegisterStep { from, stated_wh, time };
        let is_idle = !self.is_running && occasion == Occasion::Unrelated;
        if is_idle || (is_first && occasion != Occasion::Foreign) {
            self.follow_swap(step, occasion);
        }
        let offset_wh = match occasion {
            Occasion::Begin if is_start => {
                if let Some(count) = self.overtaken_start(step) {
                    return Counted { count: Some(count), refusal: None };
                }
                self.offset_of_start(step)
            }
            Occasion::Begin => match self.offset_of_repeated_start(step) {
                Some(offset_wh) => Some(offset_wh),
                None => return Counted::default(),
            },
            Occasion::End => self.offset_of_end(step),
            _ if time < from.time && (occasion == Occasion::Foreign || !self.rises(step)) => {
                return self.count_late(step, occasion);
            }
            _ => self.fitting(step).map(|series| self.take(series)),
        };
        let wh = offset_wh.map_or(from.wh, |offset_wh| from.wh.max(stated_wh + offset_wh));
        let mut refusal = None;
        if offset_wh.is_none() {
            // This meter reading does not continue any earlier one. That is normal for a transaction's first periodic
            // reading, so do not report that case as refused. The final reading will add the energy that is missed
            // here.
            let is_routine = self.is_running && occasion == Occasion::Periodic && self.start_wh == Some(from.wh);
            refusal = (!is_routine).then(|| step.break_refusal());
            let origin = if !is_start && self.may_count_from_zero(step) { Origin::Assumed } else { Origin::Register };
            self.take(Series { origin, offset_wh: wh - stated_wh });
        }
        if is_start {
            self.start_wh = Some(wh);
            self.ends_offset_wh = Some(offset_wh.unwrap_or(wh - stated_wh));
        }
        Counted { count: Some(self.advance(wh, step, occasion, now)), refusal }
    }

    pub(super) fn times_mut(&mut self) -> impl Iterator<Item = &mut Timestamp> {
        self.newest.iter_mut().chain(&mut self.followed).map(|count| &mut count.time).chain(&mut self.started)
    }

    /// Returns the value of the energy counter with which a meter reading at `time` is compared. Normally that is the
    /// newest value. If the station may have queued the reading, it is the value as of the last transaction message.
    fn before(&self, time: Timestamp, occasion: Occasion) -> Option<Count> {
        let newest = self.newest?;
        let may_be_queued = time < newest.time && !matches!(occasion, Occasion::Foreign | Occasion::Unrelated);
        Some(if may_be_queued { self.followed.unwrap_or(newest) } else { newest })
    }

    fn count_first(&mut self, count: Count, is_start: bool) -> Counted {
        if is_start {
            self.start_wh = Some(count.wh);
            self.ends_offset_wh = Some(0.0);
        }
        if !is_start || count.wh > 0.0 {
            self.take(Series { origin: Origin::Register, offset_wh: 0.0 });
        }
        self.newest = Some(count);
        self.followed = Some(count);
        Counted { count: Some(count), refusal: None }
    }

    /// Handles a meter reading that is older than the last one. It adds nothing to the energy counter. It is stored
    /// only if it clearly belongs to the last transaction or to the meter's lifetime total.
    fn count_late(&self, step: RegisterStep, occasion: Occasion) -> Counted {
        let latest = self.series.first().map(|series| (series.origin, step.stated_wh + series.offset_wh));
        if let Some((origin, wh)) = latest {
            if wh == step.from.wh {
                return Counted::default();
            }
            let is_of_transaction = occasion != Occasion::Foreign
                && self.started.is_some_and(|started| started <= step.time)
                && self.start_wh.is_some_and(|start_wh| start_wh < wh);
            let is_of_register = origin == Origin::Register && wh >= RESET_SHARE * step.from.wh;
            if wh < step.from.wh && (is_of_transaction || is_of_register) {
                return Counted { count: Some(Count { wh, time: step.time }), refusal: None };
            }
        }
        let stated_kwh = step.stated_wh / 1e3;
        let refusal = format!("the meter reading {stated_kwh} kWh is older than the last one, which includes its use");
        Counted { count: None, refusal: Some(refusal) }
    }

    /// Handles the start of a queued transaction whose energy is already included in a newer reading of the lifetime
    /// register. Returns `None` in any other case.
    fn overtaken_start(&mut self, step: RegisterStep) -> Option<Count> {
        let register = self.series.first()?;
        let count = Count { wh: step.stated_wh + register.offset_wh, time: step.time };
        if step.time >= step.from.time || step.stated_wh == 0.0 || !(0.0..step.from.wh).contains(&count.wh) {
            return None;
        }
        self.ends_offset_wh = Some(register.offset_wh);
        self.start_wh = Some(count.wh);
        self.followed = Some(count);
        Some(count)
    }

    /// Records a new count, adjusting its time so that a higher count is never older than a lower one. Otherwise the
    /// history would count the energy between them twice.
    fn advance(&mut self, wh: f64, step: RegisterStep, occasion: Occasion, now: Timestamp) -> Count {
        let newest = self.newest.unwrap_or(step.from);
        let mut count = Count { wh, time: step.time };
        if step.time < step.from.time || (step.time <= newest.time && wh > newest.wh) {
            let next = newest.time + SignedDuration::from_millis(1);
            let is_set_back = newest.time.duration_since(step.time) > CLOCK_JITTER;
            count = Count { wh: wh.max(newest.wh), time: if is_set_back { next.max(now) } else { next } };
        }
        if count.time >= newest.time {
            self.newest = Some(count);
        }
        if occasion != Occasion::Unrelated {
            self.followed = Some(count);
        }
        count
    }
}

fn energy_wh(power_w: f64, from: Timestamp, until: Timestamp) -> f64 {
    power_w * until.duration_since(from).as_secs_f64().max(0.0) / HOUR_S
}

fn first_step_wh(from: Timestamp, until: Timestamp) -> f64 {
    STEP_WH.min(FIRST_STEP_WH + energy_wh(PLAUSIBLE_POWER_W, from, until))
}

fn whole_transaction_wh(from: Timestamp, until: Timestamp) -> f64 {
    TRANSACTION_WH.min(FIRST_STEP_WH + energy_wh(PLAUSIBLE_POWER_W, from, until))
}
