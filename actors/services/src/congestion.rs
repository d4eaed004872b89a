//! Congestion in the whole city: compares the speed on each road with its speed without traffic, which is learnt.
//!
//! A road is congested while its latest speed is low. `detector` finds the jams among these, and this file decides which
//! of them are worth an alarm.

mod detector;
mod history;

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::kinds::congestion::{reason, text};
use kvarter_control::kinds::traffic_flow_sensor::{
    AVERAGE_VEHICLE_SPEED, INTENSITY, JAM, JAMS, Jam, OCCUPANCY, TRAVEL_TIME,
};
use kvarter_control::kinds::{self, TrafficFlowSensor, congestion};
use kvarter_control::{
    AttributeKey, Correction, Kind as _, Reach, Reading, Scope, Service, Twin, Unstored, stored_times,
};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use crate::clock::LocalClock;
use crate::relearn;
use detector::Detector;
use history::History;

/// Traffic below this part of the free speed is congested (levels of service E and F).
const CONGESTED: f64 = 0.4;

/// The free speed is the one that this part of the readings does not exceed (as the 85th percentile in traffic studies).
const FREE_SHARE: f64 = 0.85;
/// How far a reading moves it, km/h.
const FREE_STEP_KMH: f64 = 1.0;

/// A loop that is covered for this part of the time has a queue on it. Free traffic stays below 0.2.
const QUEUE_OCCUPANCY: f64 = 0.5;

/// A jam is recurring (`Jam::Usual`) if the road had one at the same time on so many earlier days.
const RECURRING_DAYS_MIN: u32 = 2;

/// Reasons name the free speed in these steps, since each reading moves it, km/h.
const REASON_STEP_KMH: f64 = 5.0;

/// The resolution of a stored speed, which then takes two bytes, km/h.
const SPEED_STEP_KMH: f64 = 0.02;

/// Further roads are not followed: each takes up to 26 bytes of the stored state. One that was learnt anew counts twice.
const ROADS_MAX: usize = 20_000;

#[derive(Message)]
pub(crate) struct Congestion {
    /// By a hash of the sensor's stable name.
    #[prost(btree_map = "fixed32, message", tag = "1")]
    roads: BTreeMap<u32, Road>,
    #[prost(double, tag = "2")]
    lost_h: f64,
    // Tag 3 was a clock.
    /// With the keys of `roads`. They would not fit into the stored state.
    #[prost(message, required, tag = "4")]
    detectors: Unstored<BTreeMap<u32, Detector>>,
    /// With the keys of `roads`: the last [`relearn::new_request`] of those that have had one.
    #[prost(btree_map = "fixed32, fixed32", tag = "5")]
    relearn_requests: BTreeMap<u32, u32>,
}

stored_times!(Congestion { detectors: discard });

#[derive(Clone, Copy, PartialEq, Message)]
struct Road {
    #[prost(float, tag = "1")]
    free_kmh: f32,
    // Tag 2 was the latest speed as a float.
    /// The latest travel time. Zero: unknown.
    #[prost(float, tag = "3")]
    travel_s: f32,
    #[prost(bool, tag = "4")]
    is_jammed: bool,
    /// The latest speed in steps of [`SPEED_STEP_KMH`]. Zero: unknown.
    #[prost(uint32, tag = "5")]
    speed_steps: u32,
    /// Its detector's rate of slowdowns, rounded to one byte. `None` before the first traffic.
    #[prost(uint32, optional, tag = "6")]
    slowdown_steps: Option<u32>,
}

/// What a sensor reports about one interval.
#[derive(Clone, Copy)]
struct Traffic {
    kmh: f64,
    vehicles: Option<f64>,
    occupancy: Option<f64>,
}

impl Service for Congestion {
    type Kind = kinds::Congestion;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(30);
    const RUNS_WITH: &[&str] = &[TrafficFlowSensor::NAME];
    const SENSORS: &[AttributeKey] = &[AVERAGE_VEHICLE_SPEED.key, TRAVEL_TIME.key, OCCUPANCY.key];
    const READS: &[AttributeKey] = &[AVERAGE_VEHICLE_SPEED.key, TRAVEL_TIME.key, INTENSITY.key, OCCUPANCY.key];

    #[expect(clippy::cast_possible_truncation, reason = "times need no more precision")]
    fn on_reading(&mut self, reading: &Reading<'_>, (): &mut ()) {
        let key = reading.device().checksum();
        if self.is_full() && !self.roads.contains_key(&key) {
            return;
        }
        let road = self.roads.entry(key).or_default();
        self.detectors.0.entry(key).or_default().on_reading(reading, road);
        if let Some(kmh) = reading.get(AVERAGE_VEHICLE_SPEED) {
            road.speed_steps = steps(kmh, SPEED_STEP_KMH);
        } else if let Some(travel_s) = reading.get(TRAVEL_TIME) {
            road.travel_s = travel_s as f32;
        } else if let Some(vehicles) = reading.number(INTENSITY) {
            self.lost_h += vehicles * road.lost_s() / HOUR_S;
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let twins = scope.all::<TrafficFlowSensor>();
        self.check_capacity(scope, &twins);
        let mut congested = Vec::new();
        let mut jams = Vec::new();
        let has_unresolved = twins.iter().any(|twin| unresolved_jam(*twin) == Some(Jam::Widespread));
        for twin in twins {
            let key = twin.key().checksum();
            if self.forget_on_request(twin, key) {
                scope.derive(twin, JAM, Jam::None);
                scope.derive(twin, JAMS, &History::default().to_list());
            }
            let Some(road) = self.roads.get_mut(&key) else {
                scope.explain(twin, reason::unknown());
                continue;
            };
            let detector = self.detectors.0.entry(key).or_default();
            detector.finish_report(road);
            if twin.travel_time().is_none() {
                road.travel_s = 0.0;
            }
            if twin.average_vehicle_speed().is_none() {
                road.speed_steps = 0;
            }
            jams.extend(classify(scope, twin, *road, detector).map(|state| (twin, state)));
            if let Some(ratio) = road.speed_ratio(twin).filter(|ratio| *ratio < CONGESTED) {
                congested.push((twin.full_name(), ratio));
            }
        }
        let worst = congested.iter().min_by(|(_, one), (_, other)| one.total_cmp(other));
        scope.report(congestion::WORST_ROAD, worst.map_or("", |(name, _)| name));
        scope.report_count(congestion::CONGESTED_ROADS, congested.len());
        scope.report(congestion::TIME_LOST, self.lost_h);
        publish_jams(scope, &jams, has_unresolved);
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.nested(self);
    }
}

/// Explains a road, and publishes its history. Returns whether its jam is usual or unusual; `None` if it has none.
fn classify(
    scope: &mut Scope<'_, Congestion>,
    sensor: Twin<'_, TrafficFlowSensor>,
    road: Road,
    detector: &Detector,
) -> Option<Jam> {
    let history = History::read(&sensor.cells(JAMS)).until(scope.now).continued_by(&detector.history);
    if history.latest().is_some() {
        scope.derive(sensor, JAMS, &history.to_list());
    }
    let is_seen_jammed = road.is_jammed && sensor.average_vehicle_speed().is_some();
    let Some(jam) = history.latest().filter(|_| is_seen_jammed) else {
        let why = match sensor.average_vehicle_speed() {
            None => reason::unknown(),
            Some(_) if detector.is_road_empty() => reason::empty(),
            Some(_) => reason::flowing(),
        };
        if unresolved_jam(sensor).is_none() {
            scope.derive(sensor, JAM, Jam::None);
        }
        scope.explain(sensor, why);
        return None;
    };
    let free_kmh = (f64::from(road.free_kmh) / REASON_STEP_KMH).round() * REASON_STEP_KMH;
    let days = history.days_with_jam(jam.detected, LocalClock::of(scope));
    if days >= RECURRING_DAYS_MIN {
        scope.explain(sensor, reason::usual_jam(jam.detected, jam.lowest_kmh, free_kmh, days.into()));
        return Some(Jam::Usual);
    }
    scope.explain(sensor, reason::unusual_jam(jam.detected, jam.lowest_kmh, free_kmh));
    Some(Jam::Unusual)
}

/// The jam that a road had when its sensor failed. It stays, as uncertain, until the road has a speed again.
fn unresolved_jam(sensor: Twin<'_, TrafficFlowSensor>) -> Option<Jam> {
    sensor.last_result(JAM).filter(|jam| *jam != Jam::None && sensor.average_vehicle_speed().is_none())
}

/// An unusual jam keeps the alarm with which it began: its own, or the one that many share.
fn publish_jams(scope: &mut Scope<'_, Congestion>, jams: &[(Twin<'_, TrafficFlowSensor>, Jam)], has_unresolved: bool) {
    let alarms_max = scope.setting(congestion::ALARMS_MAX).and_then(|count| usize::try_from(count).ok());
    let non_recurring = jams.iter().filter(|(_, state)| *state == Jam::Unusual).count();
    let are_many = non_recurring > alarms_max.unwrap_or_default();
    let mut widespread = 0;
    for (sensor, state) in jams {
        let state = match (*state, sensor.last_result(JAM)) {
            (Jam::Unusual, Some(known @ (Jam::Unusual | Jam::Widespread))) => known,
            (Jam::Unusual, _) if are_many => Jam::Widespread,
            (state, _) => state,
        };
        widespread += usize::from(state == Jam::Widespread);
        scope.derive(*sensor, JAM, state);
    }
    scope.report_count(congestion::JAMMED_ROADS, jams.len());
    scope.report_count(congestion::WIDESPREAD_JAMS, widespread);
    // A count of 0 would clear the shared alarm, although one of its jams may go on.
    if widespread == 0 && has_unresolved {
        scope.doubt_metric(congestion::WIDESPREAD_JAMS);
    }
}

impl Congestion {
    fn is_full(&self) -> bool {
        self.roads.len() + self.relearn_requests.len() >= ROADS_MAX
    }

    /// Forgets a road if a person has asked for that, as after a new speed limit. Returns whether it has done so.
    fn forget_on_request(&mut self, sensor: Twin<'_, TrafficFlowSensor>, key: u32) -> bool {
        let Some(request) = relearn::new_request(sensor, self.relearn_requests.get(&key).copied()) else {
            return false;
        };
        if self.roads.remove(&key).is_none() {
            return false;
        }
        self.detectors.0.remove(&key);
        self.relearn_requests.insert(key, request);
        true
    }

    /// Reports the sensors that have no road of their own in the state. A full state forgets retired sensors first.
    fn check_capacity(&mut self, scope: &mut Scope<'_, Self>, twins: &[Twin<'_, TrafficFlowSensor>]) {
        let mut sensors = BTreeMap::new();
        for twin in twins {
            if let Some(other) = sensors.insert(twin.key().checksum(), twin) {
                scope.report_problem_in_any_mode(text::same_key(other.full_name(), twin.full_name()));
            }
        }
        if self.is_full() {
            self.roads.retain(|key, _| sensors.contains_key(key));
            self.detectors.0.retain(|key, _| sensors.contains_key(key));
            self.relearn_requests.retain(|key, _| sensors.contains_key(key));
        }
        if self.is_full() && sensors.len() > self.roads.len() {
            scope.report_problem_in_any_mode(text::too_many_roads(self.roads.len(), sensors.len()));
        }
    }
}

/// A value that is not negative, rounded to whole steps.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
fn steps(value: f64, step: f64) -> u32 {
    (value / step).round() as u32
}

impl Road {
    #[expect(clippy::cast_possible_truncation, reason = "speeds need no more precision")]
    fn learn_free_speed(&mut self, kmh: f64) {
        if kmh == 0.0 {
            return;
        }
        let free_kmh = f64::from(self.free_kmh);
        let step = if kmh > free_kmh { FREE_SHARE } else { FREE_SHARE - 1.0 };
        self.free_kmh = if free_kmh == 0.0 { kmh } else { free_kmh + step * FREE_STEP_KMH } as f32;
    }

    /// What a vehicle loses against the free road, seconds.
    fn lost_s(self) -> f64 {
        if self.speed_steps == 0 || self.free_kmh <= 0.0 {
            return 0.0;
        }
        let kmh = f64::from(self.speed_steps) * SPEED_STEP_KMH;
        f64::from(self.travel_s) * (1.0 - kmh / f64::from(self.free_kmh)).max(0.0)
    }

    /// Speed relative to that of the free road. `None`: it is unknown, or the road is empty.
    fn speed_ratio(self, sensor: Twin<'_, TrafficFlowSensor>) -> Option<f64> {
        let kmh = sensor.average_vehicle_speed()?;
        let traffic = Traffic { kmh, vehicles: sensor.number(INTENSITY), occupancy: sensor.number(OCCUPANCY) };
        (!traffic.is_empty() && self.free_kmh > 0.0).then(|| kmh / f64::from(self.free_kmh))
    }
}

impl Traffic {
    fn has_queue(self) -> Option<bool> {
        self.occupancy.map(|occupancy| occupancy >= QUEUE_OCCUPANCY)
    }

    /// When no vehicle has passed, some sensors report the speed 0, and others repeat their last one.
    fn is_empty(self) -> bool {
        if self.kmh == 0.0 {
            return !self.has_queue().unwrap_or(self.vehicles.is_some_and(|vehicles| vehicles > 0.0));
        }
        self.has_queue() != Some(true) && self.vehicles == Some(0.0)
    }
}

#[cfg(test)]
mod tests;
