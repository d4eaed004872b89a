//! The values that each kind of device reports at a moment: a function of its site, its build, its commands, and noise.
//!
//! There is one file for each part of the city, and no state here.
mod buildings;
pub(crate) mod lights;
mod networks;
mod noise;
mod parking;
mod power;
pub(crate) mod roads;
mod segments;
mod sky;
pub(crate) mod transformer;
mod vehicles;
pub(crate) mod waste;
pub(crate) mod water;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::as_f64::HOUR_S;

use crate::causes::{Causes, Sky};
use crate::city::SimulatedCity;
use crate::city::plan::{District, Ordinal};
use crate::city::registers::Sum;
use crate::city::setpoints::Account;
use crate::device::DeviceIndex;
use crate::draw::{Draw, Subject};
use crate::signal::{Signal, SimulatedKind, Value};

/// One device at one moment, in its city.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Site<'a> {
    pub(crate) city: &'a SimulatedCity,
    pub(crate) device: DeviceIndex,
    pub(crate) kind: SimulatedKind,
    pub(crate) ordinal: Ordinal,
    pub(crate) at: Timestamp,
    pub(crate) causes: Causes,
    /// Share of the districts that are nearer to the centre.
    pub(crate) remoteness: f64,
}

impl<'a> Site<'a> {
    /// `sky` must be that of the minute of `at`.
    pub(crate) fn new(city: &'a SimulatedCity, device: DeviceIndex, at: Timestamp, sky: &Sky) -> Self {
        let (kind, ordinal) = city.plan.role(device);
        let remoteness = city.plan.remoteness(kind, ordinal);
        let causes = Causes::of(sky, &city.course.effect(at, remoteness));
        Self { city, device, kind, ordinal, at, causes, remoteness }
    }

    /// What the device reports: the value with the noise and the injected fault of its sensor.
    pub(crate) fn reading(&self, signal: Signal) -> Option<Value> {
        let measured = noise::with_noise(self, signal, self.value(signal)?);
        self.city.faults.distort(self, signal, measured)
    }

    pub(crate) fn is_tripped(&self) -> bool {
        self.city.faults.is_tripped(self.device)
    }

    fn is_broken(&self) -> bool {
        self.city.faults.is_broken(self.device, self.at)
    }

    /// The value of a healthy sensor; `None` if the simulation does not support the signal yet.
    pub(crate) fn value(&self, signal: Signal) -> Option<Value> {
        match self.kind {
            SimulatedKind::Luminaire => lights::lamp_value(self, signal),
            SimulatedKind::Cabinet => lights::cabinet_value(self, signal),
            SimulatedKind::TrafficFlowSensor => roads::flow_value(self, signal),
            SimulatedKind::TrafficSignal => roads::crossing_value(self, signal),
            SimulatedKind::Bus => roads::bus_value(self, signal),
            // The next buses, as somebody wants them shown.
            SimulatedKind::BusStop => Some(self.wanted_list(signal)),
            SimulatedKind::Garage => parking::garage_value(self, signal),
            SimulatedKind::ParkingBay => parking::bay_value(self, signal),
            SimulatedKind::ParkingSign => parking::sign_value(self, signal),
            SimulatedKind::WasteContainer => waste::bin_value(self, signal),
            SimulatedKind::FleetVehicle => vehicles::vehicle_value(self, signal),
            SimulatedKind::SharingStation => vehicles::station_value(self, signal),
            SimulatedKind::Weather => sky::weather_value(self, signal),
            SimulatedKind::AirQuality => sky::air_value(self, signal),
            SimulatedKind::Noise => sky::noise_value(self, signal),
            SimulatedKind::FloodLevel => water::flood_value(self, signal),
            SimulatedKind::ElectricityMeter => power::meter_value(self, signal),
            SimulatedKind::EvCharger => power::charger_value(self, signal),
            SimulatedKind::Solar => power::solar_value(self, signal),
            SimulatedKind::WindTurbine => Some(power::wind_value(self, signal)),
            SimulatedKind::ElectricityPrice => Some(power::market_value(self, signal)),
            SimulatedKind::Transformer => Some(transformer::transformer_value(self, signal)),
            SimulatedKind::HeatPlant | SimulatedKind::HeatSource => networks::heat_value(self, signal),
            SimulatedKind::WaterTank
            | SimulatedKind::WaterPump
            | SimulatedKind::WaterPipe
            | SimulatedKind::WaterGauge => networks::water_value(self, signal),
            SimulatedKind::Basin => networks::basin_value(self, signal),
            SimulatedKind::Battery => power::battery_value(self, signal),
            SimulatedKind::HeatMeter => buildings::heat_value(self, signal),
            SimulatedKind::WaterMeter => buildings::water_value(self, signal),
            SimulatedKind::Building => buildings::building_value(self, signal),
            SimulatedKind::Pump => water::pump_value(self, signal),
            SimulatedKind::RoadSegment => segments::segment_value(self, signal),
            // Reports by people come from `city::complaints`; other kinds have no devices yet.
            _ => None,
        }
    }

    /// Whether people who pass by see a problem with the device: a lamp with too little light in the dark, an overfull
    /// bin, water above its alert level, a leak.
    pub(crate) fn is_amiss(&self) -> bool {
        match self.kind {
            SimulatedKind::Luminaire => {
                let glow = lights::glow(self);
                glow.is_dark && (glow.is_defective || glow.level < glow.minimum)
            }
            SimulatedKind::WasteContainer => waste::is_overfull(self),
            SimulatedKind::FloodLevel => water::is_above_alert(self),
            SimulatedKind::WaterMeter => buildings::is_leaking(self),
            _ => false,
        }
    }

    /// The accumulated amount by now; 0 for kinds that accept no commands or store it elsewhere.
    pub(crate) fn gathered(&self) -> f64 {
        match self.kind {
            SimulatedKind::Luminaire => lights::energy_kwh(self),
            SimulatedKind::ElectricityMeter => power::import_kwh(self),
            SimulatedKind::Solar => power::generated_kwh(self),
            SimulatedKind::Battery => power::charge_kwh(self),
            SimulatedKind::WaterMeter => buildings::volume_m3(self),
            SimulatedKind::Garage => parking::cars(self),
            SimulatedKind::Pump => water::lowered_m(self),
            _ => 0.0,
        }
    }

    /// The device of the less frequent `kind` to which this one belongs, at the same moment.
    fn partner(&self, kind: SimulatedKind) -> Option<Self> {
        self.city.plan.partner(self.kind, self.ordinal, kind).map(|ordinal| self.other(kind, ordinal))
    }

    /// The devices of the more frequent `kind` that belong to this one, at the same moment.
    fn partners(&self, kind: SimulatedKind) -> impl Iterator<Item = Self> {
        self.city.plan.partners(self.kind, self.ordinal, kind).map(move |ordinal| self.other(kind, ordinal))
    }

    pub(crate) fn district(&self) -> District {
        self.city.plan.district(self.kind, self.ordinal)
    }

    /// The conditions at the same place, some time later.
    fn later(&self, time: SignedDuration) -> Causes {
        let (city, at) = (self.city, self.at + time);
        Causes::of(&Sky::at(city.plan.seed, city.plan.centre, at), &city.course.effect(at, self.remoteness))
    }

    pub(crate) fn other(&self, kind: SimulatedKind, ordinal: Ordinal) -> Self {
        Self { device: self.city.plan.device(kind, ordinal), kind, ordinal, ..*self }
    }

    /// Random numbers for the device and a time slot.
    fn draw(&self, subject: Subject, when: i64) -> Draw {
        Draw::new(self.city.plan.seed, subject, self.device.0, when)
    }

    /// The noise of one measurement.
    fn noise(&self, signal: Signal) -> Draw {
        self.draw(Subject::Noise, self.at.as_millisecond().wrapping_mul(256) ^ signal as i64)
    }

    /// Draws for permanent properties.
    fn build(&self) -> Draw {
        self.draw(Subject::Build, 0)
    }

    /// Whether a condition that holds on this `share` of the device's days holds today.
    fn chance_today(&self, share: f64) -> bool {
        self.draw(Subject::Day, self.causes.local.day).chance(share)
    }

    /// The device's account at its last command; `before` is its initial amount.
    fn account(&self, before: f64) -> Account {
        self.city.setpoints.account(self.device, before)
    }

    pub(crate) fn hours_since(&self, moment: Timestamp) -> f64 {
        self.at.duration_since(moment).as_secs_f64() / HOUR_S
    }

    fn sum_since(&self, sum: Sum, moment: Timestamp) -> f64 {
        self.city.registers.since_fitted(sum, self.at) - self.city.registers.since_fitted(sum, moment)
    }

    /// The amount of a device that approaches `end` since its last command, with two thirds of the change after
    /// `inertia_h` hours.
    fn drawn_towards(&self, end: f64, inertia_h: f64, before: f64) -> f64 {
        let account = self.account(before);
        end + (account.amount - end) * (-self.hours_since(account.at) / inertia_h).exp()
    }

    pub(crate) fn wanted(&self, signal: Signal) -> Option<Value> {
        self.city.setpoints.wanted(self.device, signal)
    }

    /// An empty list if nothing is wanted.
    fn wanted_list(&self, signal: Signal) -> Value {
        self.wanted(signal).unwrap_or_else(|| Value::Text("[]".into()))
    }

    pub(crate) fn wanted_number(&self, signal: Signal) -> Option<f64> {
        self.wanted(signal)?.number()
    }

    /// Battery charge, from the number of whole days since 1970.
    fn charge_of_sensor(&self) -> Value {
        // Batteries of sensors last about three years, and each is replaced at its own time. Assumed.
        let day = self.causes.local.day + i64::from(self.build().below(1_000));
        rounded(100.0 - day.rem_euclid(1_000) as f64 / 10.0 * 0.95)
    }
}

/// Such devices send two decimals.
fn rounded(value: f64) -> Value {
    Value::Number((value * 100.0).round() / 100.0)
}

/// An enumeration's value. A test checks that all texts here are in the table.
fn choice(signal: Signal, text: &str) -> Value {
    signal.choice(text).unwrap_or(Value::Poison)
}
