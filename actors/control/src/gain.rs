//! What a service has gained against the baseline that its kind names, and what it would have gained while it advised.

use std::ops::AddAssign;

use prost::Message;

/// The metrics for [`Gain::amount`], [`Gain::eur`] and [`Gain::co2_kg`] while a service is automatic.
pub const GAIN_METRICS: [&str; 3] = ["gain", "gainMoney", "gainCo2"];

/// The same while it advises.
pub const POSSIBLE_GAIN_METRICS: [&str; 3] = ["possibleGain", "possibleGainMoney", "possibleGainCo2"];

/// The metric that names the baseline in force. It is stored like a reason.
pub const BASELINE: &str = "baseline";

/// The baseline's result minus the service's. A loss is negative.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct Gain {
    /// In the unit of the attribute `gain` of the service's kind.
    #[prost(double, tag = "1")]
    pub amount: f64,
    /// `None`: it does not apply, or no price is known.
    #[prost(double, optional, tag = "2")]
    pub eur: Option<f64>,
    #[prost(double, optional, tag = "3")]
    pub co2_kg: Option<f64>,
}

/// The totals so far. A service keeps them in its stored state, and adds to them with [`crate::Scope::count_gain`].
#[derive(Clone, Copy, PartialEq, Message)]
pub struct Gains {
    #[prost(message, optional, tag = "1")]
    pub(crate) achieved: Option<Gain>,
    #[prost(message, optional, tag = "2")]
    pub(crate) possible: Option<Gain>,
}

impl Gains {
    /// The metric `gain`.
    pub fn achieved_amount(self) -> f64 {
        self.achieved.map_or(0.0, |gain| gain.amount)
    }
}

impl Gain {
    /// A gain without money and CO2.
    pub fn of(amount: f64) -> Self {
        Self { amount, eur: None, co2_kg: None }
    }

    /// In the order of [`GAIN_METRICS`].
    pub(crate) fn parts(self) -> [Option<f64>; 3] {
        [Some(self.amount), self.eur, self.co2_kg]
    }
}

impl AddAssign for Gain {
    fn add_assign(&mut self, other: Self) {
        let sum = |one: Option<f64>, other: Option<f64>| one.into_iter().chain(other).reduce(|one, other| one + other);
        self.amount += other.amount;
        self.eur = sum(self.eur, other.eur);
        self.co2_kg = sum(self.co2_kg, other.co2_kg);
    }
}
