//! Chooses how many pumps of a tank run now, from a plan for the next day.

use std::time::Duration;

use kvarter_control::kinds::{WaterTank, water_supply};
use kvarter_control::{Scope, Time, Twin, mean};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::WaterSupply;
use super::tank::{FULL_PERCENT, Lift, Tank};
use crate::rate::DayHour;
use crate::storage::{self, Choice};

/// One step of the plan is one period of the service.
const STEPS_AN_HOUR: usize = 4;
const STEP_H: f64 = 1.0 / STEPS_AN_HOUR as f64;

/// The plan stays this far above `levelMin`, since the use is a forecast and sensors drift, percent.
const RESERVE_PERCENT: f64 = 3.0;

/// The plan expects so many times the typical use. Too little water costs several pumps in dear hours, and too much
/// only moves some pumping from the next day.
const USE_FACTOR: f64 = 1.1;

/// Least width of the band, so that pumps do not switch in each step, percent.
const WIDTH_MIN_PERCENT: f64 = 2.0;

/// This far below `levelMin`, the plan has failed and all pumps run, percent.
const EMERGENCY_PERCENT: f64 = 5.0;

/// A number of pumps that has never run is tried only this far below the top of the band, percent.
const TRIAL_HEADROOM_PERCENT: f64 = 10.0;

/// Low pressure starts another pump only this far below the top of the band, percent.
const PRESSURE_HEADROOM_PERCENT: f64 = 5.0;

/// Switching a pump costs as much as running it for this time, hours.
const SWITCH_H: f64 = 0.02;

/// A full tank makes a cubic metre dearer by at most this share. More is an error of the learnt slope.
const HEAD_SHARE_MAX: f64 = 0.25;

/// Without flow meters, the share is unknown, and this one is assumed: a band of 5 m on a head of 50 m.
const ASSUMED_HEAD_SHARE: f64 = 0.1;

/// While the source is low, pumping now costs so many times the highest price more, so that any later time is cheaper.
const LOW_SOURCE_SURCHARGE: f64 = 3.0;

/// A tank reports its level at this interval, so the level can be as old when an order arrives.
pub(super) const LEVEL_INTERVAL: Duration = Duration::from_mins(5);

/// Above this level, a tank raises an alarm and is about to spill, percent.
const BRIM_PERCENT: f64 = 99.5;

/// The levels between which a tank is kept, percent.
#[derive(Clone, Copy)]
pub(super) struct Band {
    pub(super) emergency: f64,
    pub(super) minimum: f64,
    pub(super) low: f64,
    pub(super) high: f64,
}

/// The tank's own, or else the service's setting. Without either, the tank is released.
pub(super) fn level_min(scope: &Scope<'_, WaterSupply>, tank: Twin<'_, WaterTank>) -> Option<f64> {
    tank.level_min().or_else(|| scope.setting(water_supply::LEVEL_MIN))
}

impl Band {
    pub(super) fn of(scope: &Scope<'_, WaterSupply>, tank: Twin<'_, WaterTank>) -> Self {
        let minimum = level_min(scope, tank).unwrap_or_default();
        let low = minimum + RESERVE_PERCENT;
        let high = tank.level_max().unwrap_or(FULL_PERCENT).max(low + WIDTH_MIN_PERCENT);
        Self { emergency: minimum - EMERGENCY_PERCENT, minimum, low, high }
    }

    pub(super) fn width(self) -> f64 {
        self.high - self.low
    }
}

/// A tank at the time of a decision.
#[derive(Clone)]
pub(super) struct Situation {
    pub(super) now: Time,
    /// The present hour and the following 23.
    pub(super) hours: Vec<DayHour>,
    /// Percent.
    pub(super) level: f64,
    pub(super) level_age: Duration,
    pub(super) capacity_m3: f64,
    pub(super) band: Band,
    /// For this hour and the following ones. Without any, all hours cost the same.
    pub(super) prices: Vec<f64>,
    /// Those that can be steered, and how many of them run.
    pub(super) pumps: usize,
    pub(super) running: usize,
    pub(super) has_low_pressure: bool,
    /// The tank that its pumps draw from needs its water, so they lift only what cannot wait.
    pub(super) has_low_source: bool,
}

/// What has decided the first step of a plan.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Full,
    Emergency,
    LowPressure,
    Trial,
    Price,
}

pub(super) struct PumpPlan {
    /// The number of pumps in each step from now on; at least one step.
    pub(super) steps: Vec<usize>,
    pub(super) cause: Cause,
}

impl PumpPlan {
    /// How many are to run now.
    pub(super) fn pumps(&self) -> usize {
        self.steps[0]
    }
}

impl Situation {
    /// The level comes first, then the pressure, and then the price.
    pub(super) fn plan(&self, tank: &Tank) -> PumpPlan {
        let lifts = tank.lifts(self.pumps);
        let mut steps = self.cheapest(tank, &lifts);
        let untried = lifts.len();
        let has_headroom_for_trial = self.level < (self.band.high - TRIAL_HEADROOM_PERCENT).max(self.band.low);
        let trial_waits = self.has_low_source && untried > 1 && self.level >= self.band.low;
        let is_trial = untried <= self.pumps && has_headroom_for_trial && !trial_waits;
        let planned = if is_trial { untried } else { self.without_spilling(steps[0], tank, &lifts) };
        let needs_pressure = self.has_low_pressure && self.level < self.band.high - PRESSURE_HEADROOM_PERCENT;
        let (pumps, cause) = if self.level >= self.band.high {
            (0, Cause::Full)
        } else if self.level < self.band.emergency {
            (self.pumps, Cause::Emergency)
        } else if needs_pressure && planned <= self.running {
            (self.pumps.min(self.running + 1), Cause::LowPressure)
        } else if is_trial {
            (planned, Cause::Trial)
        } else {
            (planned, Cause::Price)
        };
        steps[0] = pumps;
        PumpPlan { steps, cause }
    }

    /// The most pumps, up to `wanted`, that cannot fill the tank to its brim before the next decision. The plan takes the
    /// level as present, but it may have risen since it was read.
    fn without_spilling(&self, wanted: usize, tank: &Tank, lifts: &[Lift]) -> usize {
        let hours = STEP_H + self.level_age.max(LEVEL_INTERVAL).as_secs_f64() / HOUR_S;
        let use_m3_h = tank.expected_use_m3_h(self.hours[0]);
        let reached =
            |pumps: usize| self.level + 100.0 * (lifts[pumps].flow_m3_h - use_m3_h) * hours / self.capacity_m3;
        let may_run = |pumps: &usize| reached(*pumps) <= BRIM_PERCENT || reached(pumps - 1) < self.band.low;
        (1..=wanted).rev().find(may_run).unwrap_or(0)
    }

    /// Whether the plan must take over from the pumps' own switches. Once it runs a pump, it goes on to a safe level.
    pub(super) fn needs_protection(&self, runs_pump: bool) -> bool {
        self.has_low_pressure || self.level < if runs_pump { self.band.low } else { self.band.minimum }
    }

    /// The beginning of a step.
    pub(super) fn time_of(&self, step: usize) -> Time {
        self.now.plus_seconds(step as f64 * STEP_H * HOUR_S)
    }

    pub(super) fn price_of(&self, step: usize) -> Option<f64> {
        self.prices.get((self.past_steps() + step) / STEPS_AN_HOUR).copied()
    }

    pub(super) fn mean_price(&self) -> f64 {
        mean(self.prices.iter().copied()).unwrap_or(1.0)
    }

    /// The number of pumps in each step, of those whose `lifts` are known.
    fn cheapest(&self, tank: &Tank, lifts: &[Lift]) -> Vec<usize> {
        let Some(first_pump) = lifts.get(1) else { return vec![0] };
        let mean_price = self.mean_price();
        let switch_cost = SWITCH_H * first_pump.power_kw * mean_price.abs();
        let mut steps = self.steps(tank, lifts);
        // Water that is lifted early makes each later step dearer.
        let holding_cost = mean_price.max(0.0) * self.full_band_kwh_a_step(tank);
        for (later_steps, choices) in steps.iter_mut().rev().enumerate() {
            choices.iter_mut().for_each(|choice| choice.cost += choice.change * holding_cost * later_steps as f64);
        }
        let highest_price = self.prices.iter().fold(1.0, |highest, price| price.abs().max(highest));
        let surcharge = if self.has_low_source { LOW_SOURCE_SURCHARGE * highest_price } else { 0.0 };
        for (pumps, (choice, lift)) in steps[0].iter_mut().zip(lifts).enumerate() {
            choice.cost += pumps.abs_diff(self.running) as f64 * switch_cost + surcharge * lift.power_kw * STEP_H;
        }
        let full_band_worth = mean_price * first_pump.power_kw * self.band_m3() / first_pump.flow_m3_h.max(1e-3);
        let filling = (self.level - self.band.low) / self.band.width();
        storage::plan(filling, &steps, full_band_worth)
    }

    /// How much more energy the use of a step takes at the top of the band than at its bottom, as the head is higher.
    fn full_band_kwh_a_step(&self, tank: &Tank) -> f64 {
        let kwh_m3 = |level: f64| tank.lifts_at(1, level).pop().map_or(0.0, |it| it.power_kw / it.flow_m3_h.max(1e-3));
        let low_kwh_m3 = kwh_m3(self.band.low).max(0.0);
        let learnt_kwh_m3 = (kwh_m3(self.band.high) - low_kwh_m3).min(HEAD_SHARE_MAX * low_kwh_m3).max(0.0);
        let more_kwh_m3 = if tank.calibration.is_some() { ASSUMED_HEAD_SHARE * low_kwh_m3 } else { learnt_kwh_m3 };
        let use_m3_h =
            mean((0..24).map(|hour| tank.expected_use_m3_h(DayHour::of_working_day(hour)))).unwrap_or_default();
        more_kwh_m3 * use_m3_h.max(0.0) * STEP_H
    }

    /// For each step from now on, the effect of each number of pumps.
    fn steps(&self, tank: &Tank, lifts: &[Lift]) -> Vec<Vec<Choice>> {
        let mut steps = Vec::new();
        for (ahead, hour) in self.hours.iter().copied().enumerate() {
            let price = self.prices.get(ahead).copied().unwrap_or(1.0);
            let use_m3_h = tank.expected_use_m3_h(hour) * USE_FACTOR;
            let choice = |lift: &Lift| Choice {
                change: (lift.flow_m3_h - use_m3_h) * STEP_H / self.band_m3(),
                cost: price * lift.power_kw * STEP_H,
            };
            steps.extend(std::iter::repeat_n(lifts.iter().map(choice).collect(), STEPS_AN_HOUR));
        }
        steps.split_off(self.past_steps())
    }

    /// The steps of the present hour that have passed.
    fn past_steps(&self) -> usize {
        let past_h = self.now.seconds() % HOUR_S / HOUR_S;
        (1..STEPS_AN_HOUR).filter(|step| *step as f64 * STEP_H <= past_h).count()
    }

    fn band_m3(&self) -> f64 {
        self.band.width() / 100.0 * self.capacity_m3
    }
}
