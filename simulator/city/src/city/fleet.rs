//! The town's waste trucks and vans, and what they serve: bins, `jobs`, and the `stations` of shared vehicles.
//!
//! A vehicle drives only where its `stops` say. Until trucks get tours, crews that are not simulated empty the bins in
//! fixed rounds. All numbers here are assumed.
mod jobs;
mod stations;
mod vehicle;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::HOUR_S;
use kvarter_routing::{Action, Area, Stop, Street, Streets};
use serde_json::json;

use super::SimulatedCity;
use super::plan::{Ordinal, Plan};
use crate::causes::Causes;
use crate::measure::{Site, waste};
use crate::record::Record;
use crate::signal::SimulatedKind;
use crate::streets::{Segment, Spot};
pub use jobs::Job;
use jobs::Jobs;
pub(crate) use stations::Stations;
pub use vehicle::FleetVehicle;

const STEP_S: i64 = 10;
/// On free roads, with the halts at crossings.
const FREE_M_S: f64 = 8.0;
/// The lowest Euro standard that may enter the old centre.
const ZONE_CLASS_MIN: u8 = 6;
/// Fixed rounds begin again when trucks have had no tour for so long.
const ROUNDS_PAUSE: SignedDuration = SignedDuration::from_hours(7 * 24);

#[derive(Clone, Debug, Default)]
pub(crate) struct Fleet {
    /// By ordinal, trucks first. Empty if they are not played.
    pub(crate) vehicles: Vec<FleetVehicle>,
    pub(crate) jobs: Jobs,
    pub(crate) stations: Stations,
    /// When trucks last emptied each bin.
    pub(crate) emptied: BTreeMap<Ordinal, Timestamp>,
    /// From when and until when there are no fixed rounds.
    pub(crate) rounds_paused: Option<(Timestamp, Timestamp)>,
    pub(crate) metrics: FleetMetrics,
    /// For vehicles that may enter the zone, and for the others.
    streets: OnceLock<[Streets; 2]>,
    next_s: i64,
}

/// Sums since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct FleetMetrics {
    pub driven_km: f64,
    /// Driving and serving stops.
    pub worked_h: f64,
    pub emptyings: u32,
    /// Bins that overflowed, counted each hour.
    pub overflow_h: u32,
    pub jobs: u32,
    pub delivered_in_time: u32,
    /// Stops in the zone that were served by vehicles which it bars.
    pub barred_stops: u32,
    /// People who found their station empty.
    pub missed_rentals: u32,
}

impl Fleet {
    pub(super) fn new(plan: &Plan, start: Timestamp) -> Self {
        let vehicles =
            (0..plan.count(SimulatedKind::FleetVehicle)).map(|ordinal| FleetVehicle::new(plan, ordinal, start));
        let next_s = (start.as_second().div_euclid(STEP_S) + 1) * STEP_S;
        Self { vehicles: vehicles.collect(), stations: Stations::new(plan), next_s, ..Self::default() }
    }

    /// The same fleet, for which people have been ordering and renting for half an hour.
    pub(super) fn with_recent_orders(mut self) -> Self {
        self.next_s -= 30 * 60;
        self
    }

    /// As a vehicle may use them.
    pub(crate) fn streets(&self, plan: &Plan, vehicle: &FleetVehicle) -> &Streets {
        let network = &plan.streets().network;
        let street = |segment: &Segment| Street {
            crossings: segment.ends.map(i64::from),
            line: network.line(segment).iter().map(|spot| plan.centre.moved(*spot).point()).collect(),
            is_one_way: false,
        };
        let both = self.streets.get_or_init(|| {
            let all = Streets::new(network.segments.iter().map(street));
            [all.clone(), all.avoiding(Area::from_geojson(&zone_area(plan)).as_slice())]
        });
        &both[usize::from(vehicle.emission_class < ZONE_CLASS_MIN)]
    }

    /// Gives a vehicle a list of stops. It ignores one that it cannot read.
    pub(crate) fn send(&mut self, ordinal: Ordinal, stops: &str, at: Timestamp) {
        let Some((vehicle, stops)) = self.vehicles.get_mut(ordinal as usize).zip(Stop::decode(stops)) else { return };
        if stops.iter().any(|stop| stop.action == Action::Empty) {
            let (from, until) = self.rounds_paused.filter(|(_, until)| *until >= at).unwrap_or((at, at));
            self.rounds_paused = Some((from, until.max(at + ROUNDS_PAUSE)));
        }
        vehicle.follow(stops);
    }
}

/// The low-emission zone.
pub(crate) fn zone(plan: &Plan) -> Record {
    let content = vec![
        ("status", "active".into()),
        ("area", zone_area(plan).into()),
        ("emissionClassMin", i64::from(ZONE_CLASS_MIN).into()),
    ];
    Record {
        name: format!("districts/{}-0/devices/old-centre", plan.name()),
        kind: "zone",
        title: None,
        place: Some(plan.centre),
        content,
    }
}

fn zone_area(plan: &Plan) -> String {
    let corner = |number: u32| plan.centre.moved(Spot::heading(f64::from(number) / 8.0) * plan.streets().core_m);
    let ring: Vec<_> = (0..=8).map(corner).map(|place| [place.longitude, place.latitude]).collect();
    json!({ "type": "Polygon", "coordinates": [ring] }).to_string()
}

impl SimulatedCity {
    /// Lets vehicles drive, and people order and rent, up to `until`.
    pub(crate) fn drive_fleet(&mut self, until: Timestamp) {
        while !self.fleet.vehicles.is_empty() && self.fleet.next_s <= until.as_second() {
            let at = Timestamp::from_second(self.fleet.next_s).unwrap_or(until);
            self.fleet.next_s += STEP_S;
            let sky = self.sky(at);
            let causes = Causes::of(&sky, &self.course.effect(at, 0.5));
            if at.as_second() % HOUR_S == 0 {
                for bin in 0..self.plan.count(SimulatedKind::WasteContainer) {
                    let site = Site::new(self, self.plan.device(SimulatedKind::WasteContainer, bin), at, &sky);
                    self.fleet.metrics.overflow_h += u32::from(site.is_amiss());
                }
            }
            if at.as_second() % 60 == 0 {
                let fleet = &mut self.fleet;
                let vans = fleet.vehicles.iter().filter(|vehicle| !vehicle.is_truck).count();
                fleet.metrics.jobs += fleet.jobs.order(&self.plan, vans, at, &causes);
                fleet.metrics.missed_rentals += fleet.stations.rent(self.plan.seed, at, &causes);
            }
            for number in 0..self.fleet.vehicles.len() {
                self.drive_vehicle(number, at, FREE_M_S * causes.speed_share.max(0.1));
            }
        }
    }

    fn drive_vehicle(&mut self, number: usize, at: Timestamp, speed_m_s: f64) {
        let fleet = &mut self.fleet;
        if fleet.vehicles[number].ahead.is_empty() {
            return;
        }
        let streets = fleet.streets(&self.plan, &fleet.vehicles[number]).clone();
        let (driven_m, served) = fleet.vehicles[number].go_on(&streets, at, STEP_S as f64, speed_m_s);
        fleet.metrics.driven_km += driven_m / 1_000.0;
        fleet.metrics.worked_h += STEP_S as f64 / HOUR_S as f64;
        let Some(stop) = served else { return };
        fleet.metrics.barred_stops += u32::from(!streets.admits(stop.place));
        match stop.action {
            Action::Empty => self.empty_bin(number, &stop.subject, at),
            Action::PickUp | Action::Deliver => match fleet.jobs.serve(&stop, number, at) {
                Some(is_in_time) => fleet.metrics.delivered_in_time += u32::from(is_in_time),
                None => fleet.stations.serve(&stop),
            },
            Action::Unload => fleet.vehicles[number].load = 0.0,
            Action::Wait => {}
        }
    }

    fn empty_bin(&mut self, truck: usize, name: &str, at: Timestamp) {
        let kind = SimulatedKind::WasteContainer;
        let bin = name.rsplit('-').next().and_then(|ordinal| ordinal.parse().ok());
        let Some(bin) = bin.filter(|bin| *bin < self.plan.count(kind) && self.plan.name_of(kind, *bin) == name) else {
            return;
        };
        let sky = self.sky(at);
        let litres = waste::filling(&Site::new(self, self.plan.device(kind, bin), at, &sky)) * waste::capacity(bin);
        self.fleet.vehicles[truck].load += litres;
        self.fleet.emptied.insert(bin, at);
        self.fleet.metrics.emptyings += 1;
    }
}
