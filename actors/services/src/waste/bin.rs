//! How full a bin is by its sensor, its forecast and its last emptying, and how urgent it is to empty it.

use kvarter_control::Twin;
use kvarter_control::kinds::WasteContainer;
use kvarter_control::kinds::waste_container::{
    DATE_LAST_EMPTYING, FILLING_LEVEL, FULL_AT, STATUS, Status, StoredWasteKind,
};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_routing::{Task, Visit};
use xxhash_rust::xxh3::xxh3_64;

use crate::bin_forecast::{DEFAULT_DEVIATION, DEFAULT_RATE, EVEN, FillingPace, is_doubted};
use crate::clock::LocalClock;

/// A truck reaches a bin this long after its shift has begun. Assumed.
const REACHED_S: f64 = 3.0 * HOUR_S;
/// Error of a sensor, as a share of the volume. Assumed.
const LEVEL_DEVIATION: f64 = 0.04;
/// The probability of an overflow is summed over so many moments.
const MOMENTS: u32 = 8;
/// For bins that do not report theirs, litres.
const DEFAULT_CAPACITY: f64 = 240.0;
/// An older imported level says nothing about the present, since the bin may have been emptied.
const IMPORTED_AGE_MAX_S: f64 = DAY_S;
/// The level of a bin of which nothing is known, so that it is visited.
const UNKNOWN_LEVEL: f64 = 0.9;
/// A `fullAt` that implies a lower level was postponed because of a doubted sensor. Rounding causes less.
const IMPLIED_LEVEL_MIN: f64 = -0.001;
/// A bin up to this level was just emptied, and is not visited again, however fast it fills.
const EMPTY: f64 = 0.1;
/// A fire keeps trucks away for this long after its last report, since it often destroys the sensor.
const FIRE_MAX_S: f64 = DAY_S;

/// Emptying a full bin spares a later detour of about this length, so a round takes well-filled bins on its way. Tuned.
const LATER_DETOUR_M: f64 = 600.0;
/// Below this level, a bin is emptied only if it is due or may overflow, however short the way to it is.
const WELL_FILLED: f64 = 0.5;
/// A bin may overflow if it would by growing so many standard deviations more than usual: on one day of six.
const DEVIATIONS: f64 = 1.0;
/// A bin on a tour counts as this much fuller, so that a new reading does not take it off for a few percent.
const KEPT_LEVEL: f64 = 0.06;
/// A bin that is worth less is not worth the crew's time.
const PRIZE_MIN_M: f64 = 60.0;
/// More than any way in a town.
pub(super) const PRIZE_MAX_M: f64 = 1e6;

/// The tours for which bins are evaluated. Times are seconds since 1970.
#[derive(Clone, Copy)]
pub(super) struct Horizon {
    pub(super) begin_s: f64,
    pub(super) is_round: bool,
    pub(super) next_round_s: f64,
}

/// The settings that concern bins.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    /// Longest time between two emptyings.
    pub(super) days_max: f64,
    /// The detour that a day of overflow is worth.
    pub(super) overflow_day_m: f64,
    pub(super) stand_s: f64,
}

#[derive(Clone, Copy)]
pub(super) struct Bin<'a> {
    pub(super) twin: Twin<'a, WasteContainer>,
    /// A hash of its stable name.
    pub(super) id: u64,
    /// Growth in a day, as a share of the volume.
    pub(super) rate: f64,
    pub(super) deviation: f64,
    /// Otherwise its level is assumed.
    pub(super) is_known: bool,
    pub(super) is_burning: bool,
    /// A driver could not get to it today.
    pub(super) is_inaccessible: bool,
    /// A connected truck has it among its stops.
    pub(super) is_on_tour: bool,
    pace: FillingPace<'a>,
    known: Known,
    last_emptying_s: Option<f64>,
}

/// The level from which a bin's growth is counted.
#[derive(Clone, Copy)]
struct Known {
    level: f64,
    at_s: f64,
}

impl<'a> Bin<'a> {
    pub(super) fn read(twin: Twin<'a, WasteContainer>, now_s: f64, local_clock: LocalClock<'a>) -> Self {
        let pace = FillingPace { local_clock, day_off_factor: twin.day_off_factor().unwrap_or(EVEN) };
        let rate = twin.filling_rate().unwrap_or(DEFAULT_RATE);
        let known = Known::from_forecast(twin, rate, pace, now_s).or_else(|| Known::from_sensor(twin));
        let has_recent_status = twin.observed(STATUS).is_some_and(|observed| now_s - observed.seconds() < FIRE_MAX_S);
        Self {
            twin,
            id: xxh3_64(twin.key().as_bytes()),
            rate,
            deviation: twin.filling_deviation().unwrap_or(DEFAULT_DEVIATION),
            is_known: known.is_some(),
            is_burning: has_recent_status && twin.status() == Some(Status::Burning),
            is_inaccessible: false,
            is_on_tour: false,
            pace,
            known: known.unwrap_or(Known { level: UNKNOWN_LEVEL, at_s: now_s }),
            last_emptying_s: twin.last_result(DATE_LAST_EMPTYING),
        }
    }

    /// The same bin after an emptying that its sensor has not shown.
    pub(super) fn emptied(self, at_s: f64) -> Self {
        Self { known: Known { level: 0.0, at_s }, is_known: true, last_emptying_s: Some(at_s), ..self }
    }

    /// The same bin if its sensor reported the expected level at `at_s`.
    pub(super) fn measured(self, at_s: f64) -> Self {
        Self { known: Known { level: self.level(at_s), at_s }, ..self }
    }

    /// Expected share of the volume, which may be above 1.
    pub(super) fn level(&self, at_s: f64) -> f64 {
        self.known.level + self.rate * self.pace.mean_days(self.known.at_s, at_s.max(self.known.at_s))
    }

    /// Its level then serves only for planning, and is not shown.
    pub(super) fn is_doubted(&self) -> bool {
        is_doubted(self.twin)
    }

    pub(super) fn is_full(&self, at_s: f64) -> bool {
        self.level(at_s) >= 1.0 && !self.is_doubted()
    }

    /// When it has this level, if it is not emptied.
    pub(super) fn reaches_s(&self, level: f64) -> f64 {
        self.pace.time_after_s(self.known.at_s, (level - self.known.level) / self.rate)
    }

    pub(super) fn waste_kind(&self) -> StoredWasteKind {
        self.twin.stored_waste_kind().unwrap_or(StoredWasteKind::Inorganic)
    }

    pub(super) fn is_overdue(&self, at_s: f64, rules: Rules) -> bool {
        self.last_emptying_s.is_some_and(|emptied_s| at_s - emptied_s > rules.days_max * DAY_S)
    }

    /// Its threshold in percent, if it has reached that.
    pub(super) fn reached_threshold(&self, at_s: f64) -> Option<f64> {
        self.twin.bin_fullness_threshold().filter(|percent| self.level(at_s) * 100.0 >= *percent)
    }

    /// Whether it is expected to be full before a truck of the next round reaches it.
    pub(super) fn would_overflow(&self, horizon: Horizon) -> bool {
        self.level(horizon.next_round_s + REACHED_S) >= 1.0
    }

    /// Expected time of overflow that emptying it spares; at least 1 if it is due for another reason.
    pub(super) fn spared_days(&self, horizon: Horizon, rules: Rules) -> f64 {
        if self.level(horizon.begin_s) <= EMPTY {
            return 0.0;
        }
        let is_due = self.is_due(horizon.begin_s, rules);
        self.known.spared_days(self.rate, self.deviation, self.pace, horizon).max(if is_due { 1.0 } else { 0.0 })
    }

    /// `None` if it is not worth a stop, or no truck may come.
    pub(super) fn task(&self, horizon: Horizon, rules: Rules) -> Option<Task> {
        let level = self.level(horizon.begin_s);
        let later_detour_m = if horizon.is_round { LATER_DETOUR_M } else { 0.0 };
        let worth_m = rules.overflow_day_m * self.spared_days(horizon, rules) + later_detour_m * level.min(1.0).powi(2);
        // A bin that stays full becomes worth any way in the end.
        let prize_m = worth_m * level.max(1.0).powi(3) - PRIZE_MIN_M;
        let visit = self.visit(self.reached_level(horizon), rules)?;
        let task = Task { visits: vec![visit], prize_m: prize_m.min(PRIZE_MAX_M), vehicle: None };
        (prize_m > 0.0 && self.needs_emptying(horizon, rules) && !self.is_burning).then_some(task)
    }

    fn needs_emptying(&self, horizon: Horizon, rules: Rules) -> bool {
        let reached_s = horizon.next_round_s + REACHED_S;
        let days = (reached_s - horizon.begin_s).max(0.0) / DAY_S;
        let kept = if self.is_on_tour { KEPT_LEVEL } else { 0.0 };
        let may_overflow = self.level(reached_s) + kept + DEVIATIONS * self.deviation * days.sqrt() >= 1.0;
        self.reached_level(horizon) + kept >= WELL_FILLED || may_overflow || self.is_due(horizon.begin_s, rules)
    }

    pub(super) fn is_due(&self, at_s: f64, rules: Rules) -> bool {
        self.is_overdue(at_s, rules) || self.reached_threshold(at_s).is_some()
    }

    /// When a truck reaches it.
    pub(super) fn reached_level(&self, horizon: Horizon) -> f64 {
        self.level(horizon.begin_s) + self.rate * REACHED_S / DAY_S
    }

    /// Emptying it at this level. `None` if it has no location.
    pub(super) fn visit(&self, level: f64, rules: Rules) -> Option<Visit> {
        let litres = level.min(1.0) * self.twin.bin_capacity().unwrap_or(DEFAULT_CAPACITY);
        Some(Visit { kinds: bit(self.waste_kind()), ..Visit::new(self.twin.place()?, rules.stand_s, litres) })
    }
}

/// As a member of a set of kinds.
pub(super) fn bit(kind: StoredWasteKind) -> u32 {
    1 << kind as u32
}

impl Known {
    fn from_forecast(bin: Twin<'_, WasteContainer>, rate: f64, pace: FillingPace<'_>, now_s: f64) -> Option<Self> {
        let at_s = bin.forecast_at()?;
        let is_imported = bin.observed(FILLING_LEVEL).is_none();
        if is_imported && now_s - at_s >= IMPORTED_AGE_MAX_S {
            return None;
        }
        let implied = 1.0 - rate * pace.mean_days(at_s, bin.last_result(FULL_AT)?);
        let level = if implied < IMPLIED_LEVEL_MIN { bin.trusted_level()? } else { implied };
        Some(Self { level, at_s })
    }

    fn from_sensor(bin: Twin<'_, WasteContainer>) -> Option<Self> {
        Some(Self { level: bin.filling_level()?, at_s: bin.observed(FILLING_LEVEL)?.seconds() })
    }

    /// How much longer the bin is expected to overflow before the next round if it is not emptied on these tours.
    fn spared_days(&self, rate: f64, deviation: f64, pace: FillingPace<'_>, horizon: Horizon) -> f64 {
        let overflow_probability = |level: f64, days: f64| {
            let headroom = 1.0 - level - rate * days;
            let spread = (deviation * days.sqrt()).hypot(LEVEL_DEVIATION);
            // The logistic function is within 0.01 of the normal distribution, and has longer tails, as waste has.
            1.0 / (1.0 + (1.702 * headroom / spread).exp())
        };
        let reached_s = horizon.begin_s + REACHED_S;
        let reached_days = pace.mean_days(self.at_s, reached_s.max(self.at_s));
        let step_days = (horizon.next_round_s - horizon.begin_s) / DAY_S / f64::from(MOMENTS);
        let spared = |days: f64| {
            let mean_days = pace.mean_days(reached_s, reached_s + days * DAY_S);
            overflow_probability(self.level, reached_days + mean_days) - overflow_probability(0.0, mean_days)
        };
        (0..MOMENTS).map(|moment| spared((f64::from(moment) + 0.5) * step_days) * step_days).sum()
    }
}
