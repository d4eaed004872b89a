//! Finds the jams of one road by counting slow vehicles. It uses only the times of readings, so a fast replay has the
//! same jams as live traffic.

use std::time::Duration;

use kvarter_control::kinds::traffic_flow_sensor::{AVERAGE_VEHICLE_SPEED, INTENSITY, OCCUPANCY};
use kvarter_control::{Reading, Time};

use super::history::History;
use super::{CONGESTED, Road, Traffic};

/// Readings that are observed within this time after a speed belong to its report.
const REPORT_SPAN: Duration = Duration::from_secs(30);
/// The time that `intensity` covers. An older count says nothing about a speed.
const INTERVAL: Duration = Duration::from_mins(5);

/// So many congested vehicles in a row are a jam. Fewer may be cyclists, or drivers who stopped on the way.
const JAM_VEHICLES: f64 = 8.0;
/// The most that one interval counts, so that a jam needs two. A queue on the loop, or an unknown number, counts so.
const INTERVAL_VEHICLES: f64 = 5.0;

/// Traffic below this part of the free speed keeps a jam going, and faster traffic restarts the count.
const SLOW: f64 = 0.5;
/// A jam ends after this time without slow traffic.
pub(super) const JAM_END: Duration = Duration::from_mins(15);

/// Quiet roads have shorter gaps all day, with which their reason should not change.
const EMPTY_AFTER: Duration = Duration::from_mins(30);

#[derive(Default)]
pub(super) struct Detector {
    /// The jams that it has seen itself. The sensor's twin has the earlier ones.
    pub(super) history: History,
    /// It waits for the other readings of its report, which may come in any order.
    speed: Option<Observation>,
    vehicles: Option<Observation>,
    occupancy: Option<Observation>,
    slow_vehicles: f64,
    /// The last report, the last one with traffic, and the last one with slow traffic.
    reported: Time,
    had_traffic: Time,
    was_slow: Time,
}

#[derive(Clone, Copy)]
struct Observation {
    value: f64,
    at: Time,
}

impl Detector {
    pub(super) fn on_reading(&mut self, reading: &Reading<'_>, road: &mut Road) {
        let at = reading.observed;
        let kmh = reading.get(AVERAGE_VEHICLE_SPEED);
        if kmh.is_some() || self.speed.is_some_and(|speed| at.since(speed.at) > REPORT_SPAN) {
            self.finish_report(road);
        }
        let observation = |value| Observation { value, at };
        self.speed = kmh.map(observation).or(self.speed);
        self.vehicles = reading.number(INTENSITY).map(observation).or(self.vehicles);
        self.occupancy = reading.number(OCCUPANCY).map(observation).or(self.occupancy);
    }

    /// Evaluates the waiting speed, if there is one, with the readings that have come so far.
    pub(super) fn finish_report(&mut self, road: &mut Road) {
        let Some(Observation { value: kmh, at }) = self.speed.take() else { return };
        let current = |other: Option<Observation>| Some(other.filter(|other| at.since(other.at) <= INTERVAL)?.value);
        let traffic = Traffic { kmh, vehicles: current(self.vehicles), occupancy: current(self.occupancy) };
        if self.reported == Time::default() && road.is_jammed {
            // The service has restarted during a jam.
            self.was_slow = at;
        }
        if at.since(self.was_slow) > JAM_END {
            self.end_jam(road);
        }
        if !traffic.is_empty() {
            self.had_traffic = at;
            // A sensor that reports every few seconds must not learn a jam's speed as the free one.
            let weight = if road.is_jammed { self.new_share(at) } else { 1.0 };
            road.learn_free_speed(kmh, weight);
            self.count(traffic, at, road);
        }
        if at.since(self.was_slow) >= JAM_END {
            self.end_jam(road);
        }
        self.reported = at;
    }

    pub(super) fn is_road_empty(&self) -> bool {
        self.reported.since(self.had_traffic) >= EMPTY_AFTER
    }

    fn count(&mut self, traffic: Traffic, at: Time, road: &mut Road) {
        let free_kmh = f64::from(road.free_kmh);
        if traffic.kmh >= SLOW * free_kmh {
            self.slow_vehicles = 0.0;
            return;
        }
        self.was_slow = at;
        if traffic.kmh < CONGESTED * free_kmh {
            let vehicles = match traffic.vehicles {
                Some(vehicles) if traffic.has_queue() != Some(true) => vehicles.min(INTERVAL_VEHICLES),
                _ => INTERVAL_VEHICLES,
            };
            self.slow_vehicles += self.new_share(at) * vehicles;
        }
        road.is_jammed |= self.slow_vehicles >= JAM_VEHICLES;
        if road.is_jammed {
            self.history.add_slow_report(at, traffic.kmh);
        }
    }

    /// The part of a report's interval that the previous report did not cover, 0 to 1.
    fn new_share(&self, at: Time) -> f64 {
        at.since(self.reported).div_duration_f64(INTERVAL).min(1.0)
    }

    fn end_jam(&mut self, road: &mut Road) {
        self.slow_vehicles = 0.0;
        road.is_jammed = false;
    }
}
