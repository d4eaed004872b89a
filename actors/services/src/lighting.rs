//! Adaptive lighting: dims each lamp of a district according to traffic nearby, daylight and a safe minimum, and
//! computes the savings compared with lamps at full power from dusk to dawn.

use std::time::Duration;

use kvarter_control::kinds::lighting::reason;
use kvarter_control::kinds::{self, Luminaire, TrafficFlowSensor, lighting, luminaire, traffic_flow_sensor};
use kvarter_control::{AttributeKey, Gains, HOUR_S, Kind as _, Mode, Reading, Scope, Service, Time, Twin, mean};
use kvarter_conventions::{Point, Sun};
use prost::Message;

use crate::prices::electricity_saved;

/// Lamps are on while the sun is below this, degrees. Light sensors of street lights switch at 35 to 70 lux (EN 13201-1
/// leaves the value to the operator). Civil twilight gives about 40 lux at -3.5° under a clear sky, but under an
/// overcast one already at -1.7°. The service does not know the clouds, so it assumes them: under a clear sky lamps are
/// on for some minutes without need, but no street is dark without them.
const DARK_BELOW_DEG: f64 = -1.5;

/// Step of the desired levels, percent. Finer steps are not visible, but each costs a delivery.
const STEP_PERCENT: f64 = 10.0;

/// A lamp is dimmed further only if the level for the traffic is this many percent below the next lower step, or if
/// there is no traffic.
const HYSTERESIS_PERCENT: f64 = 4.0;

/// Traffic below this fraction of the peak counts as none.
const QUIET: f64 = 0.03;

/// Power of a lamp that does not report its own, watts: an LED luminaire for a collector road. Assumed.
const DEFAULT_POWER_W: f64 = 80.0;

/// Half-life of the peak without traffic that reaches it, hours, since traffic changes with the seasons.
const PEAK_HALF_LIFE_HOURS: f64 = 14.0 * 24.0;

/// Minimum for a road's peak, vehicles in five minutes, so that one car on an empty road does not count as rush hour.
const PEAK_MIN: f64 = 10.0;

/// Half-life of a falling flow, minutes; a rising one takes effect at once. So the light stays on until after the last
/// car, and does not flicker on quiet roads with single cars.
const FALL_HALF_LIFE_MINUTES: f64 = 7.0;

/// A lamp uses the nearest sensor within this distance, metres; without one, the district's mean.
const NEAR_MAX_M: f64 = 300.0;

/// A sensor is stuck at 0 if it counts nothing for this long right after at least so many vehicles in five minutes.
/// Real traffic fades gradually.
const SUDDEN_ZERO_MAX: Duration = Duration::from_hours(1);
const SUDDEN_FLOW_MIN: f64 = 5.0;

/// Or for this long, while the district's other roads have this fraction of their peaks.
const LONE_ZERO_MAX: Duration = Duration::from_hours(3);
const BUSY: f64 = 0.5;

/// Or for this long in any case.
const ZERO_MAX: Duration = Duration::from_hours(24);

/// Total energy of a district's lamps so far.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Lighting {
    #[prost(double, tag = "1")]
    used_kwh: f64,
    /// Energy of lamps at full power whenever it is dark.
    #[prost(double, tag = "2")]
    baseline_kwh: f64,
    #[prost(message, required, tag = "3")]
    gains: Gains,
}

/// The traffic at a sensor, vehicles in five minutes.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Traffic {
    /// Smoothed when it falls.
    #[prost(double, tag = "1")]
    flow: f64,
    #[prost(double, tag = "2")]
    peak: f64,
    /// Microseconds since 1970.
    #[prost(sint64, tag = "3")]
    observed_us: i64,
    /// The mean of the last few counts above 0.
    #[prost(double, tag = "4")]
    recent: f64,
    /// Since when it has counted nothing.
    #[prost(sint64, optional, tag = "5")]
    zero_since_us: Option<i64>,
    /// It is not trusted until it counts a vehicle.
    #[prost(bool, tag = "6")]
    is_stuck: bool,
}

/// The road at a sensor.
struct Road {
    place: Option<Point>,
    /// Relative to the road's peak, 0 to 1. `None`: the sensor has failed, or has not reported yet.
    traffic: Option<f64>,
}

impl Service for Lighting {
    type Kind = kinds::Lighting;
    type Item = Traffic;
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const READS: &[AttributeKey] = &[traffic_flow_sensor::INTENSITY.key];

    fn on_reading(&mut self, reading: &Reading<'_>, traffic: &mut Traffic) {
        if let Some(flow) = reading.number(traffic_flow_sensor::INTENSITY) {
            traffic.observe(flow, reading.observed);
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let sun = Sun::at(scope.now.0);
        let roads = roads(scope);
        let minimum_of_all = scope.setting(lighting::MINIMUM_LEVEL).unwrap_or_default();
        let lamps = scope.all::<Luminaire>();
        let mut used_w = 0.0;
        let mut baseline_w = 0.0;
        let mut advised_w = 0.0;
        for lamp in lamps.iter().copied() {
            // A lamp without a location counts as being in the dark: it is on, which is safe.
            let is_dark = lamp.place().is_none_or(|place| sun.elevation_deg(place) < DARK_BELOW_DEG);
            let undimmed = if is_dark { 100.0 } else { 0.0 };
            let power_w = lamp.power_rating().unwrap_or(DEFAULT_POWER_W);
            used_w += power_w * lamp.dimming_level().unwrap_or(undimmed) / 100.0;
            baseline_w += power_w * undimmed / 100.0;

            let current = lamp.ordered(luminaire::DIMMING_LEVEL).or(lamp.dimming_level());
            let traffic = nearby(&roads, lamp.place());
            let target = if is_dark { dark_level(minimum(lamp).max(minimum_of_all), traffic, current) } else { 0.0 };
            scope.set(lamp, luminaire::DIMMING_LEVEL, target);
            let reason = match traffic {
                _ if !is_dark => reason::daylight(),
                Some(_) => reason::traffic(target),
                None => reason::unknown_traffic(),
            };
            scope.explain(lamp, reason);
            advised_w += power_w * target / 100.0;
        }
        explain_full_light(scope, &lamps, &roads);
        let hours = scope.elapsed.as_secs_f64() / HOUR_S;
        self.used_kwh += used_w / 1_000.0 * hours;
        self.baseline_kwh += baseline_w / 1_000.0 * hours;
        let saved_w = baseline_w - if scope.mode() == Mode::Automatic { used_w } else { advised_w };
        let gain = electricity_saved(scope, saved_w / 1_000.0 * hours);
        scope.count_gain(&mut self.gains, gain);
        scope.report(lighting::ENERGY_SAVED, self.baseline_kwh - self.used_kwh);
        scope.report(lighting::ENERGY_USED, self.used_kwh);
        scope.report_count(lighting::LAMPS, lamps.len());
    }
}

/// One for each sensor.
fn roads(scope: &mut Scope<'_, Lighting>) -> Vec<Road> {
    let sensors = scope.twins::<TrafficFlowSensor>();
    let trusted = sensors.iter().filter(|sensor| sensor.intensity().is_some()).filter_map(|sensor| scope.item(*sensor));
    let counting = trusted.filter(|traffic| traffic.zero_for() < LONE_ZERO_MAX);
    let are_others_busy = mean(counting.map(Traffic::relative)).is_some_and(|traffic| traffic >= BUSY);
    let mut roads = Vec::new();
    for sensor in sensors {
        if sensor.observed(traffic_flow_sensor::INTENSITY).is_none() {
            scope.fall_back(sensor, "has not reported `intensity` yet, so its lamps are not dimmed");
        }
        let Some(traffic) = scope.item(sensor) else {
            roads.push(Road { place: sensor.place(), traffic: None });
            continue;
        };
        let is_stuck = traffic.is_stuck || traffic.seems_stuck(are_others_busy);
        if is_stuck {
            scope.fall_back(sensor, "is stuck at `intensity` 0, so its lamps are not dimmed");
        }
        if is_stuck && !traffic.is_stuck {
            scope.store(sensor, Traffic { is_stuck, ..*traffic });
        }
        let is_trusted = sensor.intensity().is_some() && !is_stuck;
        roads.push(Road { place: sensor.place(), traffic: is_trusted.then(|| traffic.relative()) });
    }
    roads
}

/// Names the first lamp that gets more light than needed because something was never entered.
fn explain_full_light(scope: &mut Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>], roads: &[Road]) {
    if let Some(lamp) = lamps.iter().find(|lamp| lamp.place().is_none()) {
        scope.fall_back(*lamp, "is also lit by day (like all lamps without a location)");
    }
    if let Some(lamp) = lamps.first()
        && roads.is_empty()
    {
        scope.fall_back(*lamp, "and all other lamps are not dimmed: no traffic_flow_sensor reports `intensity`");
    }
}

impl Traffic {
    /// Processes a flow; negative and absurd ones are clamped.
    fn observe(&mut self, flow: f64, observed: Time) {
        let flow = flow.clamp(0.0, 1e6);
        let minutes = observed.since(Time(self.observed_us)).as_secs_f64() / 60.0;
        self.peak = flow.max(self.peak * 0.5f64.powf(minutes / (PEAK_HALF_LIFE_HOURS * 60.0)));
        self.flow = flow.max(flow + (self.flow - flow) * 0.5f64.powf(minutes / FALL_HALF_LIFE_MINUTES));
        self.observed_us = observed.0;
        if flow == 0.0 {
            self.zero_since_us.get_or_insert(observed.0);
            return;
        }
        self.recent = flow + (self.recent - flow) * 0.5f64.powf(minutes / FALL_HALF_LIFE_MINUTES);
        self.zero_since_us = None;
        self.is_stuck = false;
    }

    fn zero_for(&self) -> Duration {
        Time(self.observed_us).since(Time(self.zero_since_us.unwrap_or(self.observed_us)))
    }

    fn seems_stuck(&self, are_others_busy: bool) -> bool {
        let zero_max = if self.recent >= SUDDEN_FLOW_MIN {
            SUDDEN_ZERO_MAX
        } else if are_others_busy {
            LONE_ZERO_MAX
        } else {
            ZERO_MAX
        };
        self.zero_for() >= zero_max
    }

    /// Flow relative to the peak, 0 to 1.
    fn relative(&self) -> f64 {
        (self.flow / self.peak.max(PEAK_MIN)).clamp(0.0, 1.0)
    }
}

/// The traffic for a lamp: that of the nearest sensor, otherwise the mean; `None` when it is unknown. Other roads say
/// nothing about one whose own sensor has failed.
fn nearby(roads: &[Road], lamp: Option<Point>) -> Option<f64> {
    let near = roads.iter().filter_map(|road| Some((lamp?.distance_m(road.place?), road.traffic)));
    let nearest = near.filter(|(distance, _)| *distance <= NEAR_MAX_M).min_by(|one, other| one.0.total_cmp(&other.0));
    match nearest {
        Some((_, traffic)) => traffic,
        None => mean(roads.iter().filter_map(|road| road.traffic)),
    }
}

/// The lowest safe level in the dark, percent. For a lamp that does not report one, it depends on the label
/// `road_type`. Assumed, following EN 13201-2, whose classes for major roads require about twice the light of those for
/// residential streets.
fn minimum(lamp: Twin<'_, Luminaire>) -> f64 {
    lamp.minimum_level().unwrap_or_else(|| match lamp.label("road_type") {
        Some("MAJOR_ROAD") => 40.0,
        Some("STREET") => 20.0,
        _ => 30.0,
    })
}

/// The level in the dark, percent: the minimum, and of the rest as much as there is traffic, relative to the road's
/// usual peak. With unknown traffic lamps are not dimmed. `current` is the level now: an increase applies at once, a
/// decrease only if it is clear.
fn dark_level(minimum: f64, traffic: Option<f64>, current: Option<f64>) -> f64 {
    let Some(traffic) = traffic else { return 100.0 };
    let is_quiet = traffic < QUIET;
    let wanted = minimum + (100.0 - minimum) * if is_quiet { 0.0 } else { traffic };
    let target = ((wanted / STEP_PERCENT).ceil() * STEP_PERCENT).clamp(minimum, 100.0);
    let is_clear_fall = |current: f64| is_quiet || wanted + HYSTERESIS_PERCENT <= current - STEP_PERCENT;
    match current {
        Some(current) if target < current && !is_clear_fall(current) => current,
        _ => target,
    }
}

#[cfg(test)]
mod tests;
