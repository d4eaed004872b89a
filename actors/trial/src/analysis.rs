//! The result of a trial: the mean difference within pairs, adjusted by regression, with its 95 % interval.
//!
//! A coin orders each pair, so seasons, steps in the use and autocorrelation widen the interval, but do not bias it.
//! Danger: plans name this method as [`crate::ANALYSIS`]. A change of any rule here needs a new name.

use kvarter_control::mean;
use serde::{Deserialize, Serialize};

use crate::account::{Account, TimeMean};
use crate::regression::{Pair, adjust};
use crate::student::student;
use crate::{Arm, PAIRS_MIN, Quantity, TrialPlan};

/// What the use depends on, and a trial cannot affect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Covariate {
    /// The outdoor temperature below 17 °C.
    HeatingDegrees,
    Sunshine,
    NightLength,
    WorkingDays,
    /// The mean price of electricity. Only money is adjusted for it.
    Price,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    GainShown,
    LossShown,
    NoDifferenceShown,
    TooFewPairs,
}

/// Each gain is `None` if fewer than [`PAIRS_MIN`] pairs have its quantity.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TrialResult {
    /// The pairs that count for the plan's main quantity.
    pub pairs: usize,
    pub energy: Option<MeasuredGain>,
    pub money: Option<MeasuredGain>,
    pub co2: Option<MeasuredGain>,
    pub side_effects: Vec<SideEffect>,
    /// The first twins that could not measure some day, without their district, and how many there are in all.
    #[serde(default)]
    pub faulty_meters: Vec<String>,
    #[serde(default)]
    pub faulty_meter_count: usize,
}

/// The previous control's use minus the service's. All amounts are for one day, in the unit of their [`Quantity`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MeasuredGain {
    pub pairs: usize,
    pub per_day: f64,
    /// This and the next: the 95 % interval.
    pub low: f64,
    pub high: f64,
    /// The previous control's use.
    pub baseline_per_day: f64,
    /// What the service itself has counted in the same blocks. `None`: it does not count this quantity.
    pub estimated_per_day: Option<f64>,
    pub adjusted_for: Vec<Covariate>,
}

/// The means of a metric of the service under both controls, in the pairs that count.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SideEffect {
    pub attribute: String,
    pub service: Option<f64>,
    pub baseline: Option<f64>,
}

impl TrialResult {
    pub fn gain(&self, quantity: Quantity) -> Option<&MeasuredGain> {
        match quantity {
            Quantity::Energy => self.energy.as_ref(),
            Quantity::Money => self.money.as_ref(),
            Quantity::Co2 => self.co2.as_ref(),
        }
    }

    /// The trial's verdict is that for [`TrialPlan::main`].
    pub fn verdict(&self, quantity: Quantity) -> Verdict {
        match self.gain(quantity) {
            None => Verdict::TooFewPairs,
            Some(gain) if gain.low > 0.0 => Verdict::GainShown,
            Some(gain) if gain.high < 0.0 => Verdict::LossShown,
            Some(_) => Verdict::NoDifferenceShown,
        }
    }
}

impl MeasuredGain {
    /// An amount for one day as a share of the previous control's use, percent. `None`: it has used nothing.
    pub fn percent(&self, per_day: f64) -> Option<f64> {
        (self.baseline_per_day > 0.0).then(|| 100.0 * per_day / self.baseline_per_day)
    }
}

pub(crate) fn pairs<'a>(plan: &TrialPlan, accounts: &'a [Account], quantity: Quantity) -> Vec<Pair<'a>> {
    let pair = |(index, [first, second]): (usize, &'a [Account; 2])| match plan.arm(2 * index) {
        Arm::Baseline => Pair::new(quantity, first, second),
        Arm::Service => Pair::new(quantity, second, first),
    };
    accounts.as_chunks().0.iter().enumerate().filter_map(pair).collect()
}

/// The mean of paired differences, and half the width of its 95 % interval. `None`: there are too few.
pub(crate) fn t_test(differences: &[f64]) -> Option<[f64; 2]> {
    if differences.len() < PAIRS_MIN.into() {
        return None;
    }
    let degrees = differences.len() - 1;
    let centre = mean(differences.iter().copied())?;
    let variance = mean(differences.iter().map(|difference| (difference - centre).powi(2)))?;
    Some([centre, student(0.975, degrees) * (variance / degrees as f64).sqrt()])
}

pub(crate) fn analyse(plan: &TrialPlan, accounts: &[Account]) -> TrialResult {
    let counted = pairs(plan, accounts, plan.main);
    let side_effect = |(index, attribute): (usize, &String)| {
        let of = |account: &Account| account.side_effects.get(index).copied();
        SideEffect {
            attribute: attribute.clone(),
            service: counted.iter().filter_map(|pair| of(pair.service)).reduce(TimeMean::plus).and_then(TimeMean::mean),
            baseline: counted
                .iter()
                .filter_map(|pair| of(pair.baseline))
                .reduce(TimeMean::plus)
                .and_then(TimeMean::mean),
        }
    };
    TrialResult {
        pairs: counted.len(),
        energy: measure(plan, accounts, Quantity::Energy),
        money: measure(plan, accounts, Quantity::Money),
        co2: measure(plan, accounts, Quantity::Co2),
        side_effects: plan.side_effects.iter().enumerate().map(side_effect).collect(),
        faulty_meters: Vec::new(),
        faulty_meter_count: 0,
    }
}

fn measure(plan: &TrialPlan, accounts: &[Account], quantity: Quantity) -> Option<MeasuredGain> {
    let pairs = pairs(plan, accounts, quantity);
    let (differences, adjusted_for) = adjust(&pairs);
    let [gain, margin] = t_test(&differences)?;
    // The `gain` of a service that gains money is energy that it has moved, and not saved.
    let is_estimated = quantity != Quantity::Energy || plan.main == Quantity::Energy;
    let estimates = pairs.iter().filter_map(|pair| pair.service.estimated.of(quantity));
    let estimated = if is_estimated { estimates.reduce(|sum, gain| sum + gain) } else { None };
    let measured_days = pairs.len() as f64 * f64::from(plan.measured_days);
    margin.is_finite().then_some(MeasuredGain {
        pairs: pairs.len(),
        per_day: thousandths(gain, f64::round),
        low: thousandths(gain - margin, f64::floor),
        high: thousandths(gain + margin, f64::ceil),
        baseline_per_day: thousandths(mean(pairs.iter().map(|pair| pair.mean))? + gain / 2.0, f64::round),
        estimated_per_day: estimated.map(|sum| thousandths(sum / measured_days, f64::round)),
        adjusted_for: adjusted_for.into_iter().collect(),
    })
}

/// Adding zero turns −0 into 0.
pub(crate) fn thousandths(value: f64, round: fn(f64) -> f64) -> f64 {
    round(value * 1e3) / 1e3 + 0.0
}
