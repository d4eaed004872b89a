//! Why a plan charges, discharges or rests now: the later step that it does so for, and the cost that differs most
//! between the two.

use kvarter_control::kinds::{self, grid::reason};
use kvarter_control::{Reason, Time};
use prost::{Enumeration, Message};

/// A smaller power is rounded to zero in plans and reasons, kW.
const POWER_MIN_KW: f64 = 0.05;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Purpose {
    #[prost(message, required, tag = "1")]
    now: Moment,
    /// `None`: the plan has no step that answers the present one.
    #[prost(message, optional, tag = "2")]
    later: Option<Moment>,
    #[prost(enumeration = "Motive", tag = "3")]
    motive: i32,
}

/// A step of a battery's plan.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Moment {
    #[prost(sint64, tag = "1")]
    pub(super) time_us: i64,
    #[prost(double, tag = "2")]
    pub(super) discharge_kw: f64,
    /// The price of buying, or while the site exports, of exporting, EUR/MWh.
    #[prost(double, tag = "3")]
    pub(super) price: f64,
    /// Grams for a kWh.
    #[prost(double, tag = "4")]
    pub(super) co2: f64,
    /// The transformer's load without batteries.
    #[prost(double, tag = "5")]
    pub(super) demand_kw: f64,
    #[prost(bool, tag = "6")]
    pub(super) is_exporting: bool,
}

/// A step with the parts of what one more kWh costs in it, as the plan weighs them.
pub(super) struct Weighed {
    pub(super) moment: Moment,
    pub(super) price: f64,
    pub(super) co2: f64,
    pub(super) peak: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Enumeration)]
enum Motive {
    /// No cost favours the two steps; the plan expects that the load may differ.
    Reserve = 0,
    Price = 1,
    Surplus = 2,
    Co2 = 3,
    Peak = 4,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Charge,
    Rest,
    Discharge,
}

impl Action {
    pub(super) fn at(discharge_kw: f64) -> Self {
        if discharge_kw.abs() < POWER_MIN_KW {
            Self::Rest
        } else if discharge_kw < 0.0 {
            Self::Charge
        } else {
            Self::Discharge
        }
    }
}

impl Moment {
    fn action(self) -> Action {
        Action::at(self.discharge_kw)
    }
}

impl Weighed {
    fn cost(&self) -> f64 {
        self.price + self.co2 + self.peak
    }
}

impl Purpose {
    /// Explains the first of a plan's steps.
    pub(super) fn of(steps: &[Weighed]) -> Self {
        let now = &steps[0];
        let doing = |action: Action| steps[1..].iter().filter(move |step| step.moment.action() == action);
        // Of equal steps, `min_by` gives the first.
        let dearest_discharge = doing(Action::Discharge).min_by(|one, other| other.cost().total_cmp(&one.cost()));
        let cheapest_charge = doing(Action::Charge).min_by(|one, other| one.cost().total_cmp(&other.cost()));
        let later = match now.moment.action() {
            Action::Charge => dearest_discharge,
            Action::Discharge => cheapest_charge,
            Action::Rest => steps.iter().find(|step| step.moment.action() != Action::Rest),
        };
        let motive = later.map_or(Motive::Reserve, |later| match later.moment.action() {
            Action::Discharge => Motive::between(now, later),
            Action::Charge | Action::Rest => Motive::between(later, now),
        });
        Self { now: now.moment, later: later.map(|later| later.moment), motive: motive.into() }
    }

    /// The planned power; `None` if the battery is to rest.
    pub(super) fn discharge_kw(self) -> Option<f64> {
        (self.now.action() != Action::Rest).then_some(self.now.discharge_kw)
    }

    pub(super) fn action(self) -> Action {
        self.now.action()
    }

    /// For a battery that does what is planned, with a power that follows the load.
    pub(super) fn reason(self, power_kw: f64) -> Reason<kinds::Grid> {
        let now = self.now;
        let later = self.later.unwrap_or_default();
        let at = Time(later.time_us);
        match (now.action(), self.motive()) {
            (Action::Charge, Motive::Price) => reason::charges_for_price(power_kw, now.price, at, later.price),
            (Action::Charge, Motive::Surplus) => reason::charges_from_surplus(power_kw, at),
            (Action::Charge, Motive::Co2) => reason::charges_for_co2(power_kw, now.co2, at, later.co2),
            (Action::Charge, Motive::Peak) => reason::charges_for_peak(power_kw, now.demand_kw, later.demand_kw, at),
            (Action::Charge, Motive::Reserve) => reason::charges_reserve(power_kw, now.price),
            (Action::Discharge, Motive::Price) => reason::discharges_for_price(power_kw, now.price, at, later.price),
            (Action::Discharge, Motive::Surplus) => reason::discharges_before_surplus(power_kw, at),
            (Action::Discharge, Motive::Co2) => reason::discharges_for_co2(power_kw, now.co2, at, later.co2),
            (Action::Discharge, Motive::Peak) => {
                reason::discharges_for_peak(power_kw, now.demand_kw, at, later.demand_kw)
            }
            (Action::Discharge, Motive::Reserve) => reason::discharges_spare(power_kw),
            (Action::Rest, motive) => match (later.action(), motive) {
                (Action::Rest, _) => reason::rests(),
                (Action::Discharge, Motive::Price) => reason::keeps_for_price(now.price, at, later.price),
                (Action::Discharge, _) => reason::keeps(at),
                (Action::Charge, Motive::Price) => reason::waits_for_price(now.price, at, later.price),
                (Action::Charge, _) => reason::waits(at),
            },
        }
    }
}

impl Motive {
    /// The main gain of moving energy from the step `source` to the step `target`.
    fn between(source: &Weighed, target: &Weighed) -> Self {
        if source.moment.is_exporting && !target.moment.is_exporting {
            return Self::Surplus;
        }
        let gains = [
            (Self::Price, target.price - source.price),
            (Self::Co2, target.co2 - source.co2),
            (Self::Peak, target.peak - source.peak),
        ];
        let largest = gains.into_iter().filter(|(_, gain)| *gain > 0.0).max_by(|one, other| one.1.total_cmp(&other.1));
        largest.map_or(Self::Reserve, |(motive, _)| motive)
    }
}
