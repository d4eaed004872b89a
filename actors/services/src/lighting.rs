//! Adaptive lighting: dims each lamp of a district according to daylight, the road users near it and a safe minimum,
//! and counts the energy that this saves.
//!
//! `traffic` and `presence` say what the sensors near a lamp see. `timer` is for lamps without any.

mod nearby;
mod presence;
mod timer;
mod traffic;

use kvarter_control::kinds::lighting::{PreviousControl, WithoutSensor, reason, text};
use kvarter_control::kinds::{self, Luminaire, lighting, luminaire, presence_sensor, traffic_flow_sensor};
use kvarter_control::{AttributeKey, Gains, HOUR_S, Kind as _, Mode, Reading, Reason, Scope, Service, Twin};
use kvarter_conventions::Sun;
use prost::Message;

use crate::prices::electricity_saved;
use presence::{Paths, Presence};
use timer::Timer;
use traffic::{Road, Roads, Traffic};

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

/// What all lamps of a district share in one decision.
struct District<'a> {
    sun: Sun,
    roads: Roads<'a>,
    paths: Paths<'a>,
    timer: Timer,
    /// For lamps without a sensor nearby.
    uses_timer: bool,
    had_timer: bool,
    /// Percent.
    minimum: f64,
}

/// Levels of a lamp, percent.
struct Light {
    target: f64,
    undimmed: f64,
    /// Under the town's previous control.
    previous: f64,
    reason: Reason<kinds::Lighting>,
}

/// The power of all lamps, kilowatts.
#[derive(Default)]
struct Power {
    /// As they report their levels.
    used: f64,
    undimmed: f64,
    /// Against the town's previous control: at their reported levels, and at the service's.
    saved: f64,
    would_save: f64,
}

impl Service for Lighting {
    type Kind = kinds::Lighting;
    type Item = Traffic;
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const SENSORS: &[AttributeKey] =
        &[luminaire::DIMMING_LEVEL.key, luminaire::POWER_STATE.key, luminaire::ACTIVE_POWER.key];
    const READS: &[AttributeKey] = &[traffic_flow_sensor::INTENSITY.key, presence_sensor::PRESENCE.key];

    fn on_reading(&mut self, reading: &Reading<'_>, traffic: &mut Traffic) {
        if let Some(flow) = reading.number(traffic_flow_sensor::INTENSITY) {
            traffic.observe(flow, reading.observed);
        }
        if let Some(is_present) = reading.get(presence_sensor::PRESENCE) {
            traffic.detections.get_or_insert_default().observe(is_present, reading.observed);
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let district = District::read(scope);
        let lamps = scope.all::<Luminaire>();
        let mut power = Power::default();
        for lamp in lamps.iter().copied() {
            let light = district.light(lamp);
            power.add(lamp, &light);
            scope.set(lamp, luminaire::DIMMING_LEVEL, light.target);
            scope.explain(lamp, light.reason);
        }
        district.report_missing(scope, &lamps);
        self.count_energy(scope, &power);
        scope.report_count(lighting::LAMPS, lamps.len());
    }
}

impl Lighting {
    fn count_energy(&mut self, scope: &mut Scope<'_, Self>, power: &Power) {
        let hours = scope.elapsed.as_secs_f64() / HOUR_S;
        self.used_kwh += power.used * hours;
        self.baseline_kwh += power.undimmed * hours;
        scope.report(lighting::ENERGY_SAVED, self.baseline_kwh - self.used_kwh);
        scope.report(lighting::ENERGY_USED, self.used_kwh);
        let saved_kw = if scope.mode() == Mode::Automatic { power.saved } else { power.would_save };
        let gain = electricity_saved(scope, saved_kw * hours);
        scope.count_gain(&mut self.gains, gain);
    }
}

impl Power {
    fn add(&mut self, lamp: Twin<'_, Luminaire>, light: &Light) {
        let kw_per_percent = lamp.power_rating().unwrap_or(DEFAULT_POWER_W) / 1_000.0 / 100.0;
        let level = lamp.dimming_level().unwrap_or(light.undimmed);
        self.used += kw_per_percent * level;
        self.undimmed += kw_per_percent * light.undimmed;
        // The service gains nothing by a level that a person has set, or by a lamp that stays dark.
        let stays_dark = level <= 0.0 && light.target > 0.0;
        if lamp.overridden(luminaire::DIMMING_LEVEL).is_none() && !stays_dark {
            // Nor does it lose by a lamp that stays lit by day.
            self.saved += kw_per_percent * (light.previous - level.min(light.undimmed));
            self.would_save += kw_per_percent * (light.previous - light.target);
        }
    }
}

impl<'a> District<'a> {
    fn read(scope: &mut Scope<'a, Lighting>) -> Self {
        Self {
            sun: Sun::at(scope.now.0),
            roads: Roads::read(scope),
            paths: Paths::read(scope),
            timer: Timer::read(scope),
            uses_timer: scope.setting(lighting::WITHOUT_SENSOR) == Some(WithoutSensor::Timer),
            had_timer: scope.setting(lighting::PREVIOUS_CONTROL) == Some(PreviousControl::Timer),
            minimum: scope.setting(lighting::MINIMUM_LEVEL).unwrap_or_default(),
        }
    }

    fn light(&self, lamp: Twin<'_, Luminaire>) -> Light {
        // A lamp without a location counts as being in the dark: it is on, which is safe.
        let is_dark = lamp.place().is_none_or(|place| self.sun.elevation_deg(place) < DARK_BELOW_DEG);
        if !is_dark {
            let level = lamp.daytime_level().unwrap_or(0.0);
            let reason = if level > 0.0 { reason::lit_by_day(level) } else { reason::daylight() };
            return Light { target: level, undimmed: level, previous: level, reason };
        }
        let minimum = minimum(lamp).max(self.minimum);
        let (target, reason) = self.dim(lamp, minimum);
        let previous = if self.had_timer { self.timer.level(minimum) } else { 100.0 };
        Light { target, undimmed: 100.0, previous, reason }
    }

    /// The level in the dark. Neither the timer nor other roads stand in for a lamp's own sensor that has failed.
    fn dim(&self, lamp: Twin<'_, Luminaire>, minimum: f64) -> (f64, Reason<kinds::Lighting>) {
        if minimum >= 100.0 {
            return (100.0, reason::never_dimmed());
        }
        let presence = lamp.place().and_then(|place| self.paths.near(place));
        let road = lamp.place().and_then(|place| self.roads.nearest(place));
        let hold_minutes = self.paths.hold_minutes;
        match (presence, road) {
            (Some((Presence::Somebody, sensor)), _) => (100.0, reason::presence(sensor, hold_minutes)),
            (Some((Presence::Unknown, sensor)), _) | (_, Some(Road { sensor, traffic: None })) => {
                (100.0, reason::failed_sensor(sensor))
            }
            (_, Some(Road { sensor, traffic: Some(traffic) })) => follow_traffic(lamp, minimum, traffic, Some(sensor)),
            (Some((Presence::Nobody, sensor)), None) => (minimum, reason::no_presence(minimum, sensor, hold_minutes)),
            (None, None) if self.uses_timer => (self.timer.level(minimum), self.timer.reason(minimum)),
            (None, None) => match self.roads.mean {
                Some(traffic) => follow_traffic(lamp, minimum, traffic, None),
                None => (100.0, reason::unknown_traffic()),
            },
        }
    }

    /// Names the first lamp that gets more light than needed because something was never entered.
    fn report_missing(&self, scope: &mut Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>]) {
        if let Some(lamp) = lamps.iter().find(|lamp| lamp.place().is_none()) {
            scope.fall_back(*lamp, text::LIT_BY_DAY);
        }
        let can_dim = self.uses_timer || self.roads.has_sensors || self.paths.has_sensors();
        if !can_dim && let Some(lamp) = lamps.first() {
            scope.fall_back(*lamp, &text::no_sensor(kinds::TrafficFlowSensor::NAME));
        }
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

/// The level for the traffic at a sensor, or else in the district. The reason has the range of traffic that gives this
/// level, since the traffic itself changes with each reading. `minimum` is below 100.
fn follow_traffic(
    lamp: Twin<'_, Luminaire>,
    minimum: f64,
    traffic: f64,
    sensor: Option<&str>,
) -> (f64, Reason<kinds::Lighting>) {
    let current = lamp.ordered(luminaire::DIMMING_LEVEL).or_else(|| lamp.dimming_level());
    let level = dark_level(minimum, traffic, current);
    let traffic_percent = |level: f64| (100.0 * (level - minimum) / (100.0 - minimum)).clamp(0.0, 100.0);
    let low = traffic_percent(level - STEP_PERCENT - HYSTERESIS_PERCENT).floor();
    let high = traffic_percent(level).ceil();
    let reason = match sensor {
        Some(sensor) if traffic < QUIET => reason::quiet(level, sensor),
        Some(sensor) => reason::traffic(level, sensor, low, high),
        None if traffic < QUIET => reason::district_quiet(level),
        None => reason::district_traffic(level, low, high),
    };
    (level, reason)
}

/// The level in the dark, percent: the minimum, and of the rest as much as there is traffic, relative to the road's
/// usual peak. `current` is the level now: an increase applies at once, a decrease only if it is clear.
fn dark_level(minimum: f64, traffic: f64, current: Option<f64>) -> f64 {
    if traffic < QUIET {
        return minimum;
    }
    let wanted = minimum + (100.0 - minimum) * traffic;
    let target = ((wanted / STEP_PERCENT).ceil() * STEP_PERCENT).clamp(minimum, 100.0);
    let is_clear_fall = |current: f64| wanted + HYSTERESIS_PERCENT <= current - STEP_PERCENT;
    match current {
        Some(current) if target < current && !is_clear_fall(current) => current,
        _ => target,
    }
}

#[cfg(test)]
mod tests;
