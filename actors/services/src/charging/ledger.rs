//! Pairs each kWh that a car gets with the time at which the baseline would have given it. Pure.
//!
//! The baseline's shares are kept as limits, since a waiting car has not yet shown how much of them it would have taken.

use kvarter_control::{Gain, stored_times};
use prost::Message;

/// Prices that are closer count as equal, EUR/MWh.
const SAME_PRICE: f64 = 0.5;

/// A list holds a day of quarter hours. Energy that is moved further is compared with a nearer time, or not counted.
const PORTIONS_MAX: usize = 96;

/// What has no counterpart yet, the oldest first. What is left when the car leaves is no gain.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Ledger {
    /// The limits that the baseline would have given.
    #[prost(message, repeated, tag = "1")]
    offered: Vec<Portion>,
    /// The powers that the car has drawn.
    #[prost(message, repeated, tag = "2")]
    charged: Vec<Portion>,
}

stored_times!(Ledger { offered: nested, charged: nested });

/// A power during a part of a quarter hour.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Portion {
    /// The beginning of the quarter hour, microseconds since 1970.
    #[prost(sint64, tag = "1")]
    pub(super) quarter_us: i64,
    #[prost(double, tag = "2")]
    pub(super) length_h: f64,
    #[prost(double, tag = "3")]
    pub(super) power_kw: f64,
    /// EUR/MWh.
    #[prost(double, tag = "4")]
    pub(super) price: f64,
    #[prost(double, optional, tag = "5")]
    pub(super) co2_kg_per_kwh: Option<f64>,
}

stored_times!(Portion { quarter_us: forget });

/// What a car takes of a limit.
#[derive(Clone, Copy)]
pub(super) struct Intake {
    /// 0 to 1.
    pub(super) usable: f64,
    pub(super) power_max_kw: f64,
}

impl Intake {
    pub(super) fn drawn_kw(self, limit_kw: f64) -> f64 {
        (self.usable * limit_kw).min(self.power_max_kw)
    }
}

impl Ledger {
    /// How much more the baseline would have given the car so far, kWh.
    pub(super) fn behind_kwh(&self, intake: Intake) -> f64 {
        let offered_kwh: f64 = self.offered.iter().map(|it| it.length_h * intake.drawn_kw(it.power_kw)).sum();
        offered_kwh - self.charged.iter().map(|it| it.length_h * it.power_kw).sum::<f64>()
    }

    /// Adds one period, and returns the gain of the energy that now has a counterpart.
    pub(super) fn settle(&mut self, offered: Portion, charged: Portion, intake: Intake) -> Gain {
        append(&mut self.offered, offered);
        append(&mut self.charged, charged);
        let mut gain = Gain::of(0.0);
        while let (Some(offered), Some(charged)) = (self.offered.first_mut(), self.charged.first_mut()) {
            let baseline_kw = intake.drawn_kw(offered.power_kw);
            let offered_kwh = offered.length_h * baseline_kw;
            let charged_kwh = charged.length_h * charged.power_kw;
            let co2 = offered.co2_kg_per_kwh.zip(charged.co2_kg_per_kwh).map(|(baseline, real)| baseline - real);
            gain += moved(offered_kwh.min(charged_kwh), offered.price - charged.price, co2);
            if offered_kwh <= charged_kwh {
                charged.length_h -= offered_kwh / charged.power_kw;
                self.offered.remove(0);
            } else {
                offered.length_h -= charged_kwh / baseline_kw;
                self.charged.remove(0);
            }
        }
        gain
    }

    /// The car wants no more energy now, so it would not have taken the baseline's other shares either.
    pub(super) fn drop_offers(&mut self) {
        self.offered.clear();
    }
}

fn append(portions: &mut Vec<Portion>, new: Portion) {
    let new_kwh = new.length_h * new.power_kw;
    if new_kwh <= 0.0 {
        return;
    }
    if let Some(last) = portions.last_mut().filter(|last| last.quarter_us == new.quarter_us) {
        let energy_kwh = last.length_h * last.power_kw + new_kwh;
        last.price += (new.price - last.price) * new_kwh / energy_kwh;
        last.length_h += new.length_h;
        last.power_kw = energy_kwh / last.length_h;
    } else if portions.len() < PORTIONS_MAX {
        portions.push(new);
    }
}

/// The gain of energy that is cheaper by `saving` EUR/MWh, and cleaner by `co2_kg_per_kwh`.
pub(super) fn moved(energy_kwh: f64, saving: f64, co2_kg_per_kwh: Option<f64>) -> Gain {
    Gain {
        amount: if saving.abs() < SAME_PRICE { 0.0 } else { energy_kwh.copysign(saving) },
        eur: Some(energy_kwh * saving / 1_000.0),
        co2_kg: co2_kg_per_kwh.map(|co2| energy_kwh * co2),
    }
}
