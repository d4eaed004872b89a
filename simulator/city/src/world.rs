//! The simulated city: its devices, their next readings, and how they execute commands.
//!
//! A world uses no network and no real time; the `player` advances it.
pub(crate) mod citizens;
mod faults;
mod fleet;
mod live;
mod part;
mod registration;
mod samples;
mod utilities;

use std::ops::Range;
use std::path::Path;

use jiff::Timestamp;

use crate::city::SimulatedCity;
use crate::city::buses::BusArrival;
use crate::city::charging::ChargingMetrics;
use crate::city::fault_profile::{FaultProfile, Obedience};
use crate::city::fleet::zone;
use crate::city::light::LightMetrics;
use crate::city::plan::{District, Plan};
use crate::city::preset::{Counts, Preset};
use crate::city::scenario::Scenario;
use crate::device::{DeviceIndex, SimulatedDevice};
use crate::order::{self, Argument, Order, OrderRefused};
use crate::record::Record;
use crate::replay::{FileTally, Replay, ReplayError, ReplaySpan};
use crate::signal::{Signal, SimulatedKind, TimedReading};
use crate::streets::StreetMap;
pub use fleet::SimulatedBin;
pub use part::WatchedPart;
pub use samples::SampleTown;

/// The signals that lamps report in a replay.
const LAMP_SIGNALS: [Signal; 2] = [Signal::LuminaireDimmingLevel, Signal::LuminaireActivePower];

#[derive(Clone, Debug)]
pub struct CityOptions {
    pub seed: u64,
    pub preset: Preset,
    /// Total number; by default that of the preset.
    pub devices: Option<u32>,
    pub fault_profile: FaultProfile,
    pub scenario: Option<Scenario>,
    /// The streets of a real town, instead of those that the seed gives. Unless `devices` is set, their length decides
    /// how many devices there are.
    pub streets: Option<StreetMap>,
}

#[derive(Clone, Debug)]
pub struct World {
    start: Timestamp,
    /// In a replay, it has only the simulated lamps.
    city: Box<SimulatedCity>,
    /// If the world has only some of the city's devices, these in order. Their index is their number in this world.
    part: Option<Vec<DeviceIndex>>,
    replay: Option<Replay>,
    /// Its devices and districts are registered with titles.
    has_titles: bool,
}

impl Default for CityOptions {
    /// A village with the faults of measured data.
    fn default() -> Self {
        let (preset, fault_profile) = (Preset::Village, FaultProfile::measured());
        Self { seed: 1, preset, devices: None, fault_profile, scenario: None, streets: None }
    }
}

impl CityOptions {
    /// Number of districts in the whole city.
    pub fn district_count(&self) -> u32 {
        self.plan("").districts()
    }

    /// Number of devices of one kind in the whole city.
    pub fn device_count(&self, kind: SimulatedKind) -> u32 {
        self.plan("").count(kind)
    }

    /// The streets of the city.
    pub fn street_map(&self) -> StreetMap {
        let plan = self.plan("");
        StreetMap { streets: std::sync::Arc::new(plan.streets().clone()), centre: plan.centre }
    }

    /// The same preset with as many devices as the streets of `map` would have.
    #[must_use]
    pub fn as_large_as(self, map: &StreetMap) -> Self {
        Self { devices: Some(self.preset.counts().fitting(map.lamps())), ..self }
    }

    /// The city from `start` on; `name` is the prefix of its districts' names.
    fn city(&self, name: &str, signals: &[Signal], start: Timestamp) -> SimulatedCity {
        SimulatedCity::new(self.plan(name), start, signals, self.fault_profile.clone(), self.scenario.as_ref())
    }

    fn plan(&self, name: &str) -> Plan {
        let preset_counts = self.preset.counts();
        let plan = if let Some(map) = &self.streets {
            let counts = preset_counts.scaled(self.devices.unwrap_or_else(|| preset_counts.fitting(map.lamps())));
            Plan::along(map.streets.as_ref().clone(), name, self.seed, map.centre, counts)
        } else {
            let counts = self.devices.map_or(preset_counts, |devices| preset_counts.scaled(devices));
            Plan::new(name, self.seed, self.preset.centre(), counts)
        };
        plan.with_segments().with_fleet().with_utilities()
    }
}

impl World {
    /// The city of `options`, from `start` on, without end.
    pub fn city(options: &CityOptions, start: Timestamp) -> Self {
        let city = options.city(options.preset.name(), &Signal::ALL, start);
        Self { start, city: Box::new(city), part: None, replay: None, has_titles: false }
    }

    /// A number of devices of one kind, which never fail and report `signals`, from `start` on, without end.
    pub fn of_kind(seed: u64, (kind, devices): (SimulatedKind, u32), signals: &[Signal], start: Timestamp) -> Self {
        let plan = Plan::new(kind.name(), seed, Preset::Aarhus.centre(), Counts::only(&[(kind, devices)]));
        let city = SimulatedCity::new(plan, start, signals, FaultProfile::default(), None);
        Self { start, city: Box::new(city), part: None, replay: None, has_titles: false }
    }

    /// The readings of the files in `dir` that were observed in `span`; by default those of the time span in the
    /// traffic file.
    pub fn replay(dir: &Path, span: Option<ReplaySpan>) -> Result<Self, ReplayError> {
        Ok(Self::recorded(Replay::load(dir, span, None)?))
    }

    /// The same readings in a town with the streets of `map`, and with lamps along them. The recorded devices belong to
    /// the districts of the streets beside them.
    pub fn replay_along(map: &StreetMap, dir: &Path, span: Option<ReplaySpan>) -> Result<Self, ReplayError> {
        let name = Preset::Aarhus.name();
        let counts = Counts::only(&[(SimulatedKind::Luminaire, map.lamps())]);
        let plan = Plan::along(map.streets.as_ref().clone(), name, 0, map.centre, counts).with_segments();
        let mut replay = Replay::load(dir, span, Some(plan.device_count()))?;
        replay.divide(|place| {
            // The garages have no place; all are in the centre.
            let district = place.map_or(Some(District(0)), |place| plan.district_at(place))?;
            Some(plan.district_name(district))
        });
        let of_segments = Signal::ALL.into_iter().filter(|signal| signal.kind() == SimulatedKind::RoadSegment);
        let signals: Vec<Signal> = LAMP_SIGNALS.into_iter().chain(of_segments).collect();
        let start = replay.start();
        let city = SimulatedCity::new(plan, start, &signals, FaultProfile::default(), None);
        Ok(Self { start, city: Box::new(city), part: None, replay: Some(replay), has_titles: false })
    }

    /// All recorded readings of the garages in `dir`, as devices of `district`.
    pub fn garages(dir: &Path, district: &str) -> Result<Self, ReplayError> {
        Ok(Self::recorded(Replay::garages(dir, district)?))
    }

    fn recorded(replay: Replay) -> Self {
        let (start, counts) = (replay.start(), Counts::only(&[(SimulatedKind::Luminaire, replay.lamps)]));
        let plan = Plan::new("replay", 0, Preset::Aarhus.centre(), counts);
        let lights = SimulatedCity::new(plan, start, &LAMP_SIGNALS, FaultProfile::default(), None);
        Self { start, city: Box::new(lights), part: None, replay: Some(replay), has_titles: false }
    }

    pub fn device_count(&self) -> u32 {
        match (&self.replay, &self.part) {
            (Some(replay), _) => replay.device_count(),
            (None, Some(part)) => u32::try_from(part.len()).expect("a world has fewer devices than 2^32"),
            (None, None) => self.city.plan.device_count(),
        }
    }

    /// The device as it is registered; `device` must be below the number of devices.
    pub fn device(&self, device: DeviceIndex) -> SimulatedDevice {
        let recorded = self.replay.as_ref().and_then(|replay| replay.device(device));
        recorded.cloned().unwrap_or_else(|| self.city.plan.describe(self.in_city(device)))
    }

    pub fn kind(&self, device: DeviceIndex) -> SimulatedKind {
        let recorded = self.replay.as_ref().and_then(|replay| replay.device(device));
        recorded.map_or_else(|| self.city.plan.role(self.in_city(device)).0, |device| device.kind)
    }

    /// All devices in the order of their [`DeviceIndex`], each created on demand.
    pub fn devices(&self) -> impl ExactSizeIterator<Item = SimulatedDevice> + '_ {
        (0..self.device_count()).map(|number| self.device(DeviceIndex(number)))
    }

    pub fn start(&self) -> Timestamp {
        self.start
    }

    /// When the next report is due. `None` when a replay has ended, although its lamps could continue.
    pub fn next_due(&self) -> Option<Timestamp> {
        let simulated = self.city.next_due();
        let Some(replay) = &self.replay else { return simulated };
        let recorded = replay.next_due()?;
        Some(simulated.map_or(recorded, |simulated| simulated.min(recorded)))
    }

    /// Appends the readings that arrive up to and including `until`, in the order of arrival. Delayed ones have earlier
    /// observation times.
    pub fn step(&mut self, until: Timestamp, readings: &mut Vec<TimedReading>) {
        while let Some(due) = self.next_due().filter(|due| *due <= until) {
            match &mut self.replay {
                Some(replay) if replay.next_due() == Some(due) => replay.measure_next(readings),
                Some(_) | None => self.with_city(readings, SimulatedCity::report_next),
            }
        }
    }

    /// All values of the simulated devices with these numbers at the start. Call it before the first step.
    pub(crate) fn first_values(&mut self, numbers: Range<u32>) -> Vec<TimedReading> {
        let simulated = numbers.map(DeviceIndex).filter(|device| !self.is_recorded(*device));
        let devices: Vec<_> = simulated.map(|device| self.in_city(device)).collect();
        let start = self.start;
        let mut readings = Vec::new();
        self.with_city(&mut readings, |city, readings| city.report_all(&devices, start, readings));
        readings
    }

    /// Executes `order` on a device at the moment `at`, and appends the readings that it then reports.
    pub fn execute(
        &mut self,
        device: DeviceIndex,
        order: &Order,
        at: Timestamp,
        readings: &mut Vec<TimedReading>,
    ) -> Result<Obedience, OrderRefused> {
        if self.is_recorded(device) {
            return Err(OrderRefused::UnknownAction { action: order.action.clone() });
        }
        let own = self.in_city(device);
        self.with_city(readings, |city, readings| city.execute(own, order, at, readings))
    }

    /// Applies a desired value to an attribute of a device.
    pub fn follow(
        &mut self,
        device: DeviceIndex,
        signal: Signal,
        wanted: &Argument,
        at: Timestamp,
        readings: &mut Vec<TimedReading>,
    ) -> Result<Obedience, OrderRefused> {
        let instruction = order::set_desired(signal, wanted)?;
        if self.is_recorded(device) {
            return Err(OrderRefused::NotWritable { attribute: signal.attribute() });
        }
        let own = self.in_city(device);
        Ok(self.with_city(readings, |city, readings| city.obey(own, instruction, at, readings)))
    }

    /// Ends a desired value: the device returns to its local control.
    pub fn release(&mut self, device: DeviceIndex, signal: Signal, at: Timestamp) {
        if !self.is_recorded(device) {
            let own = self.in_city(device);
            self.city.release(own, signal, at);
        }
    }

    /// The records that were made since the last call.
    pub(crate) fn take_records(&mut self) -> Vec<Record> {
        self.city.fleet.jobs.take_records()
    }

    /// The records that exist from the start: timetables if there are bus stops, and a zone if there are vehicles.
    pub(crate) fn records(&self) -> Vec<Record> {
        let is_stop = |device: &DeviceIndex| self.city.plan.role(*device).0 == SimulatedKind::BusStop;
        let has_stops = match &self.part {
            Some(part) => part.iter().any(is_stop),
            None => self.city.plan.count(SimulatedKind::BusStop) > 0,
        };
        let mut records = if has_stops { self.city.buses.records(&self.city.plan, self.start) } else { Vec::new() };
        if self.has_titles {
            records.extend(self.town_records());
        }
        records.extend((!self.vehicles().is_empty()).then(|| zone(&self.city.plan)));
        records
    }

    /// The buses that have reached a stop after `since`, up to `until`. Those of long ago are forgotten.
    pub fn bus_arrivals(&self, since: Timestamp, until: Timestamp) -> Vec<BusArrival> {
        self.city.buses.arrivals(&self.city.plan, since, until)
    }

    /// The expected outcomes of a replay's files; empty for a city.
    pub fn tallies(&self) -> &[FileTally] {
        self.replay.as_ref().map_or(&[], |replay| &replay.tallies)
    }

    /// Results for the lamps and chargers of a watched part before `until`, by district; empty for other worlds.
    pub fn metrics(&mut self, until: Timestamp) -> (Vec<LightMetrics>, Vec<ChargingMetrics>) {
        self.city.metrics(until)
    }

    /// Names of the districts of a watched part, in the order of its results; empty for other worlds.
    pub fn district_names(&self) -> Vec<String> {
        self.city.played_districts().map(|district| self.city.plan.district_name(district)).collect()
    }

    /// The number of a device in the city.
    fn in_city(&self, device: DeviceIndex) -> DeviceIndex {
        self.part.as_ref().map_or(device, |part| part[device.as_usize()])
    }

    /// Recorded sensors are numbered after the simulated lamps. They accept no commands.
    fn is_recorded(&self, device: DeviceIndex) -> bool {
        self.in_city(device).0 >= self.city.plan.device_count()
    }

    /// Applies `act` to the city, and gives the new readings this world's device numbers.
    fn with_city<T>(
        &mut self,
        readings: &mut Vec<TimedReading>,
        act: impl FnOnce(&mut SimulatedCity, &mut Vec<TimedReading>) -> T,
    ) -> T {
        let from = readings.len();
        let done = act(&mut self.city, readings);
        if let Some(part) = &self.part {
            for reading in &mut readings[from..] {
                let place = part.binary_search(&reading.device).expect("only played devices report");
                reading.device = DeviceIndex(u32::try_from(place).expect("a city has fewer devices than 2^32"));
            }
        }
        done
    }
}

#[cfg(test)]
mod tests;
