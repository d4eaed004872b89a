//! Finds the jams of one road by the usual rule, several congested reports in a row, and tunes their number from the
//! road's own readings. It uses only the times of readings, so a fast replay has the same jams as live traffic.

use std::time::Duration;

use kvarter_control::kinds::traffic_flow_sensor::{AVERAGE_VEHICLE_SPEED, INTENSITY, OCCUPANCY};
use kvarter_control::{READING_LEAD_MAX_S, Reading, Time, stored_times};

use super::history::History;
use super::{CONGESTED, Road, Traffic, steps};

/// Readings that are observed within this time after a speed belong to its report.
const REPORT_SPAN: Duration = Duration::from_secs(30);
/// The time that `intensity` covers. An older count says nothing about a speed.
const INTERVAL: Duration = Duration::from_mins(5);

/// The evidence of a congested interval with a single vehicle, which may be a cyclist or a driver who stopped on the way.
const SINGLE_EVIDENCE: f64 = 1.0;
/// The evidence of one with more vehicles. They add little, since one slow vehicle can decide their mean. A queue on the loop, or an
/// unknown number, counts so.
const SEVERAL_EVIDENCE: f64 = 1.5;

/// So much evidence in a row is a jam, on a road with the common rate of slowdowns.
const JAM_EVIDENCE: f64 = 3.0;
/// Slowdowns that begin, per interval with traffic: the common rate, that of a new road, and the least that counts. With
/// the least, a jam still needs two intervals.
const SLOWDOWNS_COMMON: f64 = 0.04;
const SLOWDOWNS_AT_FIRST: f64 = 0.03;
const SLOWDOWNS_MIN: f64 = 0.012;
/// The needed evidence grows with this power of a road's rate. Fitted to simulated roads and a week of Aarhus's.
const SLOWDOWNS_EXPONENT: f64 = 0.3;
/// The rate is a mean over about so many intervals with traffic, which is a day.
const SLOWDOWNS_MEMORY: f64 = 200.0;
/// The rate is stored in these steps, and up to a number of them that takes one byte.
const SLOWDOWNS_STEP: f64 = 0.004;
const SLOWDOWNS_STEPS_MAX: u32 = 127;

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
    evidence: f64,
    /// The exact rate of slowdowns; `None` before the first traffic since the start.
    slowdowns: Option<f64>,
    /// The last report, the last one with traffic, and the last one with slow traffic.
    reported: Time,
    had_traffic: Time,
    was_slow: Time,
}

stored_times!(Detector {
    reported: limit(READING_LEAD_MAX_S),
    had_traffic: limit(READING_LEAD_MAX_S),
    was_slow: limit(READING_LEAD_MAX_S)
});

#[derive(Clone, Copy)]
struct Observation {
    value: f64,
    at: Time,
}

impl Traffic {
    fn is_slow(self, road: Road) -> bool {
        self.kmh < SLOW * f64::from(road.free_kmh)
    }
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
        // A gap in the reports does not show that a jam is over.
        let goes_on = road.is_jammed && !traffic.is_empty() && traffic.is_slow(*road);
        if at.since(self.was_slow) > JAM_END && !goes_on {
            self.end_jam(road);
        }
        if !traffic.is_empty() {
            self.had_traffic = at;
            // A long jam would otherwise end because its speed has become the free one.
            if !road.is_jammed {
                road.learn_free_speed(kmh);
            }
            self.count(traffic, at, road);
        }
        if road.is_jammed && at.since(self.was_slow) >= JAM_END {
            self.end_jam(road);
        }
        self.reported = at;
    }

    pub(super) fn is_road_empty(&self) -> bool {
        self.reported.since(self.had_traffic) >= EMPTY_AFTER
    }

    fn count(&mut self, traffic: Traffic, at: Time, road: &mut Road) {
        let free_kmh = f64::from(road.free_kmh);
        let is_slow = traffic.is_slow(*road);
        let share = self.new_share(at);
        let slowdowns = self.learn_slowdowns(is_slow, share, road);
        if !is_slow {
            self.evidence = 0.0;
            return;
        }
        let needed = JAM_EVIDENCE * (slowdowns.max(SLOWDOWNS_MIN) / SLOWDOWNS_COMMON).powf(SLOWDOWNS_EXPONENT);
        self.was_slow = at;
        if traffic.kmh < CONGESTED * free_kmh {
            let is_single = traffic.has_queue() != Some(true) && traffic.vehicles.is_some_and(|count| count <= 1.0);
            self.evidence += share * if is_single { SINGLE_EVIDENCE } else { SEVERAL_EVIDENCE };
        }
        road.is_jammed |= self.evidence >= needed;
        if road.is_jammed {
            self.history.add_slow_report(at, traffic.kmh);
        }
    }

    /// Returns the road's rate of slowdowns with this report, and stores it.
    fn learn_slowdowns(&mut self, is_slow: bool, share: f64, road: &mut Road) -> f64 {
        let stored = road.slowdown_steps.map_or(SLOWDOWNS_AT_FIRST, |count| f64::from(count) * SLOWDOWNS_STEP);
        let rate = self.slowdowns.get_or_insert(stored);
        if !is_slow {
            *rate -= share * *rate / SLOWDOWNS_MEMORY;
        } else if self.evidence == 0.0 {
            *rate += share * (1.0 - *rate) / SLOWDOWNS_MEMORY;
        }
        road.slowdown_steps = Some(steps(*rate, SLOWDOWNS_STEP).min(SLOWDOWNS_STEPS_MAX));
        *rate
    }

    /// The part of a report's interval that the previous report did not cover, 0 to 1.
    fn new_share(&self, at: Time) -> f64 {
        at.since(self.reported).div_duration_f64(INTERVAL).min(1.0)
    }

    fn end_jam(&mut self, road: &mut Road) {
        self.evidence = 0.0;
        road.is_jammed = false;
    }
}
