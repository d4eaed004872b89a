//! The one rule that turns the readings of a counter into use. History, gains, indicators and trials share it.
//!
//! Give each reading to [`Counter::push`]. It returns [`Step`]s, which are final and follow each other without a gap. An
//! ordinary rise is returned at once. A fall or an unusual rise waits for the next few values. A time without a rise
//! waits for the next rise, which may belong to it. [`Counter::pending`] evaluates what still waits.
//!
//! `verdict.rs` has the decisions, and `pace.rs` what they know of the counter's past.

mod pace;
mod stored;
mod verdict;

use std::ops::Range;

use pace::Pace;
pub use verdict::RESTART_SHARE;
use verdict::{Change, Verdict};

use crate::time::{DAY_US, SECOND_US};

/// A change is compared with the rises of this long a time up to the last one. It always includes a weekend.
pub const MEMORY_US: i64 = 8 * DAY_US;

/// History connects no readings that are further apart. It is long enough for a meter that reports monthly.
pub const NEIGHBOUR_DISTANCE_MAX_US: i64 = 35 * DAY_US;

/// A doubtful value waits for this many further changes.
pub const LOOKAHEAD: usize = 4;

/// A count may end this much before the next one begins, since two values cannot share a time. That is no gap.
pub const HANDOVER_US: i64 = SECOND_US;

/// The correction of an exchange stores the corrected total this long after the last reading. That step is no use.
pub const CORRECTION_DELAY_US: i64 = 1;

/// A jump of more than this many bursts is no use, however often it comes.
const BURSTS_MAX: f64 = 10.0;

/// What keeps the count.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Source {
    /// A device. It may rise by `burst`, in its unit, between two readings or in a day, however slow it was before.
    Meter { burst: f64 },
    /// A program, such as a service. It may start again or correct itself, but each value is true.
    Program,
}

impl Source {
    /// A meter that counts in the unit with this UN/CEFACT code, such as `KWH`.
    pub fn meter(unit: &str) -> Self {
        let burst = match unit {
            // A garden pool, in m³ and in litres.
            "MTQ" => 20.0,
            "LTR" => 20e3,
            // The battery of a large car.
            "WHR" => 100e3,
            "KWH" => 100.0,
            "MWH" => 0.1,
            // A day's drive, in km and in metres.
            "KMT" => 1e3,
            "MTR" => 1e6,
            // A day's operation.
            "HUR" => 25.0,
            "MIN" => 1_500.0,
            "SEC" => 90e3,
            // More than a cloudburst in mm, or a crowd at a gate.
            _ => 1e3,
        };
        Self::Meter { burst }
    }
}

/// Why a step is not plain use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// False zeros, dips or spikes were ignored. The amount is exact.
    FalseReading,
    /// The counter passed the end of its register. The amount is exact.
    Overflow,
    /// The counter is renewed rarely, or has caught up after standing still. The amount is exact, but its time within
    /// the step is unknown.
    Late,
    /// The counter began again at 0. The amount is what it has counted since; use just before the reset is missing.
    Reset,
    /// The counter went on from a higher or a lower count, as an exchanged meter does. There is no amount.
    Jump,
    /// A counter that rose every day has stopped abruptly: it is stuck, or its load is off. There is no amount.
    Still,
    /// The newest readings do not follow from the earlier ones, and later ones will show why. There is no amount.
    Unconfirmed,
    /// No readings determine the use, as between two imported files. There is no amount.
    Missing,
    /// The supplier has estimated the amount, which counts nevertheless. Only history sets this mark.
    Estimated,
}

impl Mark {
    pub const ALL: [Self; 9] = [
        Self::FalseReading,
        Self::Overflow,
        Self::Late,
        Self::Reset,
        Self::Jump,
        Self::Still,
        Self::Unconfirmed,
        Self::Missing,
        Self::Estimated,
    ];

    /// As the API and files have it.
    pub fn name(self) -> &'static str {
        match self {
            Self::FalseReading => "false_reading",
            Self::Overflow => "overflow",
            Self::Late => "late",
            Self::Reset => "reset",
            Self::Jump => "jump",
            Self::Still => "still",
            Self::Unconfirmed => "unconfirmed",
            Self::Missing => "missing",
            Self::Estimated => "estimated",
        }
    }

    /// For the command line.
    pub fn meaning(self) -> &'static str {
        match self {
            Self::FalseReading => "false readings before this count were ignored, and the use is complete",
            Self::Overflow => "the counter overflowed, and the use is complete",
            Self::Late => "the count came late, so its use is spread over the time since the count before it",
            Self::Reset => "the counter began again at 0, so use just before that is missing",
            Self::Jump => "the count jumped, as when a meter is exchanged, and that step is in no total",
            Self::Still => "the counter stopped abruptly, so it is stuck or its load is off",
            Self::Unconfirmed => "the last readings do not fit, and are in no total until later ones explain them",
            Self::Missing => "some or all of the time has no readings or imported rows, so that use is in no total",
            Self::Estimated => "the supplier has estimated some or all of the use, which counts in totals",
        }
    }

    /// Whether the step's amount is all that was used.
    pub fn is_complete(self) -> bool {
        matches!(self, Self::FalseReading | Self::Overflow | Self::Late | Self::Estimated)
    }
}

/// The use between two readings, which need not be consecutive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Step {
    pub from_us: i64,
    /// After `from_us`.
    pub until_us: i64,
    /// `None`: it is unknown, and belongs in no total. Only the correction of a [`Source::Program`] is negative.
    pub amount: Option<f64>,
    pub mark: Option<Mark>,
}

impl Step {
    /// The share of the amount that falls into a span, if the use was steady.
    pub fn amount_in(&self, span_us: &Range<i64>) -> Option<f64> {
        let shared_us = self.until_us.min(span_us.end).saturating_sub(self.from_us.max(span_us.start)).max(0);
        let whole_us = self.until_us.saturating_sub(self.from_us);
        let amount = self.amount?;
        Some(if shared_us == whole_us { amount } else { amount * shared_us as f64 / whole_us as f64 })
    }
}

/// Consecutive readings with one value.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Plateau {
    value: f64,
    first_us: i64,
    last_us: i64,
}

impl Plateau {
    fn duration_us(self) -> i64 {
        self.last_us.saturating_sub(self.first_us)
    }
}

/// The state of the rule for one counter. [`Counter::to_bytes`] stores it in less than 600 bytes.
#[derive(Clone, Debug, PartialEq)]
pub struct Counter {
    source: Source,
    /// The last accepted value, and then those that wait.
    plateaus: Vec<Plateau>,
    /// False readings after the accepted value were dropped.
    has_skipped: bool,
    pace: Pace,
}

impl Counter {
    pub fn new(source: Source) -> Self {
        Self { source, plateaus: Vec::new(), has_skipped: false, pace: Pace::default() }
    }

    /// Returns the steps that this reading settles. Ignores one that is not finite, or not later than the last one.
    pub fn push(&mut self, time_us: i64, value: f64) -> Vec<Step> {
        if !value.is_finite() || Some(time_us) <= self.read_until_us() {
            return Vec::new();
        }
        match self.plateaus.last_mut() {
            Some(last) if last.value == value => last.last_us = time_us,
            _ => self.plateaus.push(Plateau { value, first_us: time_us, last_us: time_us }),
        }
        self.settle(false)
    }

    /// Like [`Self::push`], when readings since the last one are left out because they were plain use.
    pub fn push_last_of_several(&mut self, time_us: i64, value: f64) -> Vec<Step> {
        let [from] = self.plateaus[..] else { return self.push(time_us, value) };
        if !(from.value < value && value.is_finite() && from.last_us < time_us) {
            return self.push(time_us, value);
        }
        let mark = self.take_skipped();
        let step = Step { from_us: from.last_us, until_us: time_us, amount: Some(value - from.value), mark };
        let steps = self.pause(from).into_iter().chain([step]).collect();
        self.pace.learn_sum(from, &step);
        self.plateaus[0] = Plateau { value, first_us: time_us, last_us: time_us };
        steps
    }

    /// Like [`Self::push`], when the count was summed from the use that a supplier has stated. That use is true, however
    /// large or small it is.
    pub fn push_stated(&mut self, time_us: i64, value: f64) -> Vec<Step> {
        let follows = |from: &Plateau| from.last_us < time_us && from.value <= value && value.is_finite();
        let Some(from) = self.plateaus.last().copied().filter(follows) else { return self.push(time_us, value) };
        let mut steps = self.end();
        let step = Step { from_us: from.last_us, until_us: time_us, amount: Some(value - from.value), mark: None };
        self.pace.learn(from, &step);
        steps.push(step);
        self.plateaus.push(Plateau { value, first_us: time_us, last_us: time_us });
        steps
    }

    /// Counts the `amount` that a supplier has stated for an interval, and goes on from the count `value` at its end. If
    /// the counter has a reading within the interval, the counts show its use better, and only `value` is used.
    pub fn push_use(&mut self, interval_us: Range<i64>, amount: f64, value: f64) -> Vec<Step> {
        let Range { start: from_us, end: until_us } = interval_us;
        if self.read_until_us() > Some(from_us) {
            return self.push_stated(until_us, value);
        }
        let mut steps = self.push_after_gap(from_us, value - amount);
        steps.extend(self.end());
        let step = Step { from_us, until_us, amount: Some(amount), mark: None };
        self.pace.learn(Plateau { value: value - amount, first_us: from_us, last_us: from_us }, &step);
        steps.push(step);
        self.plateaus.push(Plateau { value, first_us: until_us, last_us: until_us });
        steps
    }

    /// Like [`Self::push`], when the count has left out the use since the last reading. It goes on from any `value`.
    pub fn push_after_gap(&mut self, time_us: i64, value: f64) -> Vec<Step> {
        let Some(from_us) = self.read_until_us().filter(|from_us| *from_us < time_us && value.is_finite()) else {
            return self.push(time_us, value);
        };
        let mut steps = self.end();
        steps.push(if time_us - from_us <= HANDOVER_US {
            Step { from_us, until_us: time_us, amount: Some(0.0), mark: None }
        } else {
            Step { from_us, until_us: time_us, amount: None, mark: Some(Mark::Missing) }
        });
        self.plateaus.push(Plateau { value, first_us: time_us, last_us: time_us });
        steps
    }

    /// The steps from [`Self::settled_until_us`] to the last reading, if no further reading comes.
    pub fn pending(&self) -> Vec<Step> {
        self.clone().end()
    }

    /// Where the next step begins. `None`: there was no reading.
    pub fn settled_until_us(&self) -> Option<i64> {
        self.plateaus.first().map(|accepted| accepted.first_us)
    }

    /// The time of the last reading.
    pub fn read_until_us(&self) -> Option<i64> {
        self.plateaus.last().map(|last| last.last_us)
    }

    /// Evaluates all that waits, and forgets the count.
    fn end(&mut self) -> Vec<Step> {
        let mut steps = self.settle(true);
        let skipped = self.take_skipped();
        let pause = self.plateaus.first().and_then(|accepted| self.pause(*accepted));
        steps.extend(pause.map(|pause| Step { mark: pause.mark.or(skipped), ..pause }));
        if let [accepted, .., last] = self.plateaus[..] {
            let mark = Some(Mark::Unconfirmed);
            steps.push(Step { from_us: accepted.last_us, until_us: last.last_us, amount: None, mark });
        }
        self.plateaus.clear();
        steps
    }

    fn settle(&mut self, has_ended: bool) -> Vec<Step> {
        let mut steps = Vec::new();
        while let [from, to, ref later @ ..] = self.plateaus[..] {
            let may_wait = !has_ended && later.len() < LOOKAHEAD;
            let change = Change { from, to, later, pace: &self.pace, may_wait };
            match change.evaluate(self.source) {
                Verdict::Wait => break,
                Verdict::Skip => self.skip(),
                Verdict::Accept(amount, mark) => self.accept(amount, mark, &mut steps),
            }
        }
        steps
    }

    /// Drops the first value that waits. A pause that it has interrupted goes on.
    fn skip(&mut self) {
        self.plateaus.remove(1);
        self.has_skipped = true;
        if let [accepted, next, ..] = self.plateaus[..]
            && accepted.value == next.value
        {
            self.plateaus[0].last_us = next.last_us;
            self.plateaus.remove(1);
        }
    }

    /// The mark for the false readings since the last step, if there were any.
    fn take_skipped(&mut self) -> Option<Mark> {
        std::mem::take(&mut self.has_skipped).then_some(Mark::FalseReading)
    }

    /// Moves on to the first value that waits.
    fn accept(&mut self, amount: Option<f64>, mark: Option<Mark>, steps: &mut Vec<Step>) {
        let from = self.plateaus.remove(0);
        let to = self.plateaus[0];
        let from_us = if mark == Some(Mark::Late) { self.pace.late_from_us(from, to) } else { from.last_us };
        let pause = self.pause(Plateau { last_us: from_us, ..from });
        // False readings within a standstill must not mark the day after it.
        self.has_skipped &= pause.is_none_or(|pause| pause.mark.is_none());
        steps.extend(pause);
        let rise = to.value - from.value;
        if mark == Some(Mark::Jump)
            && matches!(self.source, Source::Meter { burst } if (burst..BURSTS_MAX * burst).contains(&rise))
        {
            self.pace.learn_jump(rise);
        }
        let step = Step { from_us, until_us: to.first_us, amount, mark: mark.or(self.take_skipped()) };
        self.pace.learn(from, &step);
        steps.push(step);
    }

    /// The time for which the accepted value was repeated.
    fn pause(&self, accepted: Plateau) -> Option<Step> {
        let is_still = self.source != Source::Program && self.pace.is_standstill(accepted.duration_us());
        (accepted.duration_us() > 0).then_some(Step {
            from_us: accepted.first_us,
            until_us: accepted.last_us,
            amount: (!is_still).then_some(0.0),
            mark: is_still.then_some(Mark::Still),
        })
    }
}

#[cfg(test)]
mod tests;
