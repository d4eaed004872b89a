//! Shares what a transformer can carry, in this order: the load that nobody controls, heat pumps of cold buildings with
//! people, cars that cannot wait, the other heat pumps, the other cars, and batteries.
//!
//! The service `charging` applies its limit a minute later. So what is taken from cars goes to others only then.
//!
//! That limit is one for the district. With several transformers none is set: `charging` gives the cars what each
//! transformer has left, and heat pumps take power from them in small steps.

use kvarter_control::kinds::building::{self, HEAT_PUMP_LIMIT};
use kvarter_control::kinds::charging::TRANSFORMER_LIMIT;
use kvarter_control::kinds::grid::reason;
use kvarter_control::kinds::{Building, Charging, EvCharger, ev_charger};
use kvarter_control::{Kind as _, Mode, Scope, Twin};
use prost::Message;

use super::area::Area;
use super::battery::Battery;
use super::{Grid, HOLD, curtailment};

/// Devices report at different seconds, so the highest base load of this many minutes counts.
const RECENT_MINUTES: usize = 3;

/// The highest base load falls by this share in a minute, which halves it in a week.
const PEAK_DECAY: f64 = 7e-5;

/// Power that stays free for one more car, kW.
const NEXT_CAR_KW: f64 = 11.0;

/// Share of the limit that heat pumps may take from cars in advance, where `charging` follows the transformer's load. It is
/// less than the rest up to the rating, in case the cars do not give way.
const CARS_YIELD: f64 = 0.05;

/// Heat pumps are not limited while the cars could take this many times what they want.
const CARS_MARGIN: f64 = 2.0;

/// Share of its rating by which a heat pump may rise in a minute.
const HEAT_PUMP_RISE: f64 = 0.2;

/// Step of a heat pump's limit, percent, since each change costs a delivery.
const STEP_PERCENT: f64 = 5.0;

/// A building that is further below its set point is cold, kelvin.
const COLD_K: f64 = 0.3;

/// The base load, which is the load that nobody controls.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Guard {
    #[prost(double, repeated, tag = "1")]
    recent_kw: Vec<f64>,
    #[prost(double, tag = "2")]
    peak_kw: f64,
}

struct HeatPump<'a> {
    building: Twin<'a, Building>,
    power_kw: f64,
    rating_kw: f64,
    wanted_kw: f64,
    /// How far its building is below the set point.
    deficit_k: f64,
    /// People are there, and it is cold.
    is_urgent: bool,
}

/// All chargers behind the transformer.
struct Cars<'a> {
    /// `None`: it gets no limit.
    service: Option<Twin<'a, Charging>>,
    power_kw: f64,
    /// What the cars that cannot wait would draw.
    urgent_kw: f64,
    /// What they give up by themselves when other load rises.
    yielding_kw: f64,
}

impl Guard {
    /// `load_kw` is that of the transformer without its batteries.
    pub(super) fn share<'a>(
        &mut self,
        scope: &mut Scope<'a, Grid>,
        area: Area<'a>,
        load_kw: Option<f64>,
        batteries: &mut [Battery<'_>],
    ) {
        let Some(limit_kw) = area.limit_kw() else {
            scope.explain(area.transformer, reason::unguarded());
            curtailment::limit(scope, area, None);
            return;
        };
        let mut pumps = heat_pumps(scope, area);
        let cars = Cars::read(scope, area, limit_kw);
        let heat_kw = total(&pumps, |pump| pump.power_kw);
        let base_kw = match load_kw {
            Some(load_kw) => self.observe(load_kw - cars.power_kw - heat_kw),
            None => self.peak_kw,
        };
        let free_kw = limit_kw - base_kw;

        // Batteries give what heat pumps and cars lack, but not so much that the transformer is overloaded backwards.
        let lacking_kw = total(&pumps, |pump| pump.wanted_kw) + cars.wanted_kw() - free_kw;
        let discharge_max_kw = load_kw.unwrap_or_default() + limit_kw;
        let discharge_kw = total(batteries, |battery| battery.desired_kw).min(discharge_max_kw).max(lacking_kw);
        let headroom_kw = free_kw + dispatch(batteries, discharge_kw, |_| f64::INFINITY);

        let reason = if discharge_max_kw < 0.0 {
            reason::exports_too_much(limit_kw)
        } else if lacking_kw > 0.0 {
            reason::is_shared(limit_kw)
        } else {
            reason::has_room(limit_kw)
        };
        scope.explain(area.transformer, reason);

        let urgent_heat_kw = total(&pumps, |pump| if pump.is_urgent { pump.wanted_kw } else { 0.0 });
        let urgent_cars_kw = cars.urgent_kw.min(headroom_kw - urgent_heat_kw);
        if total(&pumps, |pump| pump.rating_kw) + CARS_MARGIN * cars.wanted_kw() <= headroom_kw {
            pumps.iter_mut().for_each(|pump| pump.wanted_kw = pump.rating_kw);
        }
        let heat_wanted_kw = total(&pumps, |pump| pump.wanted_kw);
        cars.limit(scope, (headroom_kw - heat_wanted_kw).max(urgent_cars_kw));

        // Cars may use their previous limit for another minute, so batteries do not reduce their power yet.
        let taken_kw = (cars.power_kw - cars.yielding_kw).max(urgent_cars_kw);
        let promised_kw = cars.previous_limit_kw().max(taken_kw);
        let lacking_kw = heat_wanted_kw + promised_kw - free_kw;
        let discharge_kw = total(batteries, |battery| battery.desired_kw).max(lacking_kw);
        let discharge_kw = dispatch(batteries, discharge_kw, |battery| battery.desired_kw.max(battery.power_kw));

        // No heat pump is stopped for power that cars are promised and do not take.
        let supply_kw = free_kw + discharge_kw;
        let running_kw = heat_kw.min(supply_kw - taken_kw);
        limit_heat_pumps(scope, &pumps, running_kw.max(supply_kw - promised_kw));
        curtailment::limit(scope, area, load_kw.map(|load_kw| load_kw - discharge_kw));
    }

    /// Processes a base load, and returns the highest of the last minutes.
    fn observe(&mut self, base_kw: f64) -> f64 {
        self.recent_kw.push(base_kw);
        self.recent_kw.drain(..self.recent_kw.len().saturating_sub(RECENT_MINUTES));
        let lasting_kw = self.recent_kw.iter().copied().fold(base_kw, f64::min);
        self.peak_kw = lasting_kw.max(self.peak_kw * (1.0 - PEAK_DECAY));
        self.recent_kw.iter().copied().fold(base_kw, f64::max)
    }
}

fn total<T>(devices: &[T], power_kw: impl Fn(&T) -> f64) -> f64 {
    devices.iter().map(power_kw).sum()
}

impl<'a> Cars<'a> {
    fn read(scope: &Scope<'a, Grid>, area: Area<'a>, limit_kw: f64) -> Self {
        let service = scope.find::<Charging>(Charging::NAME);
        let chargers = scope.all::<EvCharger>().into_iter().filter(|it| area.contains(*it, ev_charger::TRANSFORMER));
        let power_kw = chargers.filter_map(|charger| charger.power_active_import()).sum::<f64>() / 1_000.0;
        let automatic = service.filter(|service| service.mode() == Mode::Automatic);
        if !area.is_whole_district {
            let yielding_kw = if automatic.is_some() { power_kw.min(CARS_YIELD * limit_kw) } else { 0.0 };
            return Self { service: None, power_kw, urgent_kw: 0.0, yielding_kw };
        }
        let urgent_kw = automatic.and_then(|service| service.urgent_power()).unwrap_or_default();
        Self { service, power_kw, urgent_kw: urgent_kw.ceil(), yielding_kw: 0.0 }
    }

    fn wanted_kw(&self) -> f64 {
        let next_car_kw = if self.service.is_some() { NEXT_CAR_KW } else { 0.0 };
        self.power_kw.max(self.urgent_kw) + next_car_kw
    }

    fn previous_limit_kw(&self) -> f64 {
        self.service.and_then(|service| service.ordered(TRANSFORMER_LIMIT)).unwrap_or_default()
    }

    fn limit(&self, scope: &mut Scope<'_, Grid>, limit_kw: f64) {
        if let Some(service) = self.service {
            scope.set_for(service, TRANSFORMER_LIMIT, limit_kw.max(0.0).floor(), HOLD);
        }
    }
}

impl<'a> HeatPump<'a> {
    /// `None`: it cannot be limited, and is part of the base load.
    fn of(building: Twin<'a, Building>) -> Option<Self> {
        if building.overridden(HEAT_PUMP_LIMIT).is_some() {
            return None;
        }
        let power_kw = building.heat_pump_power()?;
        let rating_kw = building.heat_pump_rating().filter(|rating_kw| *rating_kw > 0.0)?;
        let temperatures = building.temperature_setpoint().zip(building.temperature());
        let deficit_k = temperatures.map_or(0.0, |(setpoint_c, indoor_c)| setpoint_c - indoor_c);
        let is_urgent = deficit_k > COLD_K && building.people_occupancy().is_none_or(|people| people > 0);
        let wanted_kw = rating_kw.min(power_kw + HEAT_PUMP_RISE * rating_kw);
        Some(Self { building, power_kw, rating_kw, wanted_kw, deficit_k, is_urgent })
    }
}

/// Urgent ones first, and then by how cold their buildings are.
fn heat_pumps<'a>(scope: &Scope<'a, Grid>, area: Area<'a>) -> Vec<HeatPump<'a>> {
    let mut pumps: Vec<_> = area.twins(scope, building::TRANSFORMER).into_iter().filter_map(HeatPump::of).collect();
    pumps.sort_by(|one, other| other.is_urgent.cmp(&one.is_urgent).then(other.deficit_k.total_cmp(&one.deficit_k)));
    pumps
}

fn limit_heat_pumps(scope: &mut Scope<'_, Grid>, pumps: &[HeatPump<'_>], mut left_kw: f64) {
    for pump in pumps {
        let share = pump.wanted_kw.min(left_kw).max(0.0) / pump.rating_kw;
        let percent = (100.0 * share / STEP_PERCENT).round() * STEP_PERCENT;
        left_kw -= percent / 100.0 * pump.rating_kw;
        scope.set_for(pump.building, HEAT_PUMP_LIMIT, percent, HOLD);
    }
}

/// Moves the total power of the batteries towards `target_kw`, each up to its `power_max_kw`. Returns the new total.
fn dispatch(batteries: &mut [Battery<'_>], target_kw: f64, power_max_kw: fn(&Battery<'_>) -> f64) -> f64 {
    let mut total_kw = total(batteries, |battery| battery.desired_kw);
    for battery in batteries {
        let others_kw = total_kw - battery.desired_kw;
        battery.desire((target_kw - others_kw).min(power_max_kw(battery)));
        total_kw = others_kw + battery.desired_kw;
    }
    total_kw
}
