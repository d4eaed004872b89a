//! Adaptive lighting: dims each lamp of a district according to daylight, the road users near it and a safe minimum,
//! and counts the energy that this saves.
//!
//! `twilight` says when it is dark under the measured `sky`, and `traffic` and `presence` what the sensors near a lamp see.
//! `timer` is for lamps without any. `power` says what a lamp draws, `cabinet` does so for lamps that share a meter, and
//! `energy` adds it up, without the lamps of an `outage`.

mod cabinet;
mod energy;
mod nearby;
mod outage;
mod power;
mod presence;
mod sky;
mod timer;
mod traffic;
mod twilight;

use kvarter_control::kinds::lighting::{PreviousControl, WithoutSensor, reason, text};
use kvarter_control::kinds::{
    self, Luminaire, electricity_meter, lighting, luminaire, presence_sensor, traffic_flow_sensor,
};
use kvarter_control::{
    AttributeKey, Correction, Gains, Kind as _, Reading, Reason, Scope, Service, Time, TrialDesign, Twin, mean,
};
use kvarter_conventions::Sun;
use prost::Message;

use energy::Draw;
use power::{Power, has_meter};
use presence::{Paths, Presence};
use timer::Timer;
use traffic::{Road, Roads, Traffic};
use twilight::Twilight;

/// A lamp at full light is dimmed only below this fraction of the traffic that has raised it.
const HYSTERESIS: f64 = 0.8;

/// Every lamp gives full light from this fraction of its road's peak, whatever its power.
const BUSY_MAX: f64 = 0.6;

/// Total energy of a district's lamps so far.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Lighting {
    #[prost(double, tag = "1")]
    used_kwh: f64,
    /// The used and the saved energy together.
    #[prost(double, tag = "2")]
    baseline_kwh: f64,
    #[prost(message, required, tag = "3")]
    gains: Gains,
}

/// What all lamps of a district share in one decision.
struct District<'a> {
    now: Time,
    sun: Sun,
    twilight: Twilight,
    roads: Roads<'a>,
    paths: Paths<'a>,
    timer: Timer,
    /// Whether lamps without a sensor nearby follow the timer.
    uses_timer: bool,
    had_timer: bool,
    /// The district's minimum level, percent.
    minimum: f64,
    /// The minimum level of lamps for which nothing else states one, percent.
    other_lamps_minimum: Option<f64>,
    runs_baseline: bool,
    /// The fraction of its road's peak from which a lamp of the mean power gives full light.
    busy: f64,
    /// Mean power at full light of the lamps whose power is known.
    mean_w: Option<f64>,
}

/// Levels of a lamp, percent.
struct Light {
    target: f64,
    /// The level under the town's previous control.
    previous: f64,
    is_dark: bool,
    /// Twilight is over at its location, and no control may switch it off.
    must_be_lit: bool,
    /// Its photocell keeps it off, under any control.
    is_held_off: bool,
    reason: Reason<kinds::Lighting>,
}

impl Service for Lighting {
    type Kind = kinds::Lighting;
    type Item = Traffic;
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const SENSORS: &[AttributeKey] =
        &[luminaire::DIMMING_LEVEL.key, luminaire::POWER_STATE.key, luminaire::ACTIVE_POWER.key];
    const READS: &[AttributeKey] = &[traffic_flow_sensor::INTENSITY.key, presence_sensor::PRESENCE.key];
    const TRIAL: Option<TrialDesign> = Some(TrialDesign {
        settling_days: 0,
        measured_days: 1,
        gains_money: false,
        meters: &[kinds::cabinet::ENERGY_CONSUMED.key, electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key],
        side_effects: &[lighting::LIGHT_LEVEL.key],
    });

    fn on_reading(&mut self, reading: &Reading<'_>, traffic: &mut Traffic) {
        if let Some(flow) = reading.number(traffic_flow_sensor::INTENSITY) {
            traffic.observe(flow, reading.observed);
        }
        if let Some(is_present) = reading.get(presence_sensor::PRESENCE) {
            traffic.detections.get_or_insert_default().observe(is_present, reading.observed);
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let lamps = scope.all::<Luminaire>();
        let twilight = Twilight::read(scope, &lamps);
        // A meter may show a photocell's switch before the lamps report their new levels.
        let powers = power::learn(scope, &lamps, !twilight.photocells_may_switch);
        let district = District::read(scope, &powers, twilight);
        let mut draw = Draw::default();
        for (lamp, power) in lamps.iter().copied().zip(&powers) {
            let light = district.light(lamp, power.as_ref());
            draw.add(scope, lamp, power.as_ref(), &light);
            scope.set(lamp, luminaire::DIMMING_LEVEL, light.target);
            scope.explain(lamp, light.reason);
        }
        district.report_missing(scope, &lamps);
        if let Some((lamp, _)) = lamps.iter().zip(&powers).find(|(lamp, power)| power.is_none() && !has_meter(**lamp)) {
            scope.remark_on_gain(*lamp, text::UNKNOWN_POWER);
        }
        self.count_energy(scope, &draw);
        scope.report_baseline(if district.had_timer { district.timer.baseline() } else { reason::baseline_full() });
        scope.report_count(lighting::LAMPS, lamps.len());
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

impl<'a> District<'a> {
    fn read(scope: &mut Scope<'a, Lighting>, powers: &[Option<Power>], twilight: Twilight) -> Self {
        Self {
            now: scope.now,
            sun: Sun::at(scope.now.0),
            twilight,
            roads: Roads::read(scope),
            paths: Paths::read(scope),
            timer: Timer::read(scope),
            uses_timer: scope.setting(lighting::WITHOUT_SENSOR) == Some(WithoutSensor::Timer),
            had_timer: scope.setting(lighting::PREVIOUS_CONTROL) == Some(PreviousControl::Timer),
            minimum: scope.setting(lighting::MINIMUM_LEVEL).unwrap_or_default(),
            other_lamps_minimum: scope.setting(lighting::OTHER_LAMPS_MINIMUM),
            runs_baseline: scope.runs_baseline(),
            busy: scope.setting(lighting::FULL_LIGHT_FROM).unwrap_or_default() / 100.0,
            mean_w: mean(powers.iter().flatten().map(|power| power.watts(100.0))).filter(|watts| *watts > 0.0),
        }
    }

    fn light(&self, lamp: Twin<'_, Luminaire>, power: Option<&Power>) -> Light {
        // A lamp without a location counts as being in the dark: it is on, which is safe.
        let sun_deg = lamp.place().map_or(f64::NEG_INFINITY, |place| self.sun.elevation_deg(place));
        let by_day = lamp.daytime_level().unwrap_or(0.0);
        if sun_deg >= twilight::OVERCAST_ON_DEG {
            return Light {
                target: by_day,
                previous: by_day,
                is_dark: false,
                must_be_lit: false,
                is_held_off: false,
                reason: reason_by_day(by_day),
            };
        }
        let minimum = self.minimum_of(lamp).unwrap_or(100.0);
        let at_night = if self.had_timer { self.timer.level(minimum) } else { 100.0 };
        // At dusk, a station's first reading does not switch off a lamp that is already on.
        let is_on = lamp.ordered(luminaire::DIMMING_LEVEL).is_some_and(|level| level > by_day);
        let is_dark = sun_deg < self.twilight.on_deg || (is_on && self.twilight.is_dusk);
        let in_twilight = if is_dark { minimum.max(by_day) } else { by_day };
        // A photocell chooses the moment, so the level for the night is set early. A lamp that is lit by day has none.
        let is_ready = is_dark && self.twilight.photocells_may_switch && by_day <= 0.0;
        let is_night = is_ready || sun_deg < self.twilight.previous_night_deg(minimum, at_night);
        let previous = if is_night { at_night } else { in_twilight };
        let (target, reason) = if self.runs_baseline {
            (previous, reason::trial(previous))
        } else if is_ready || sun_deg < self.twilight.dark_deg {
            self.dim(lamp, minimum, self.busy(power))
        } else if !is_dark || by_day > minimum {
            (by_day, reason_by_day(by_day))
        } else {
            (minimum, reason::twilight(minimum))
        };
        let is_held_off = by_day <= 0.0 && target > 0.0 && self.twilight.keeps_off(lamp, self.now);
        let reason = if is_held_off { reason::photocell() } else { reason };
        let must_be_lit = lamp.place().is_some() && sun_deg < sky::CIVIL_DEG.start && minimum > 0.0;
        Light { target, previous, is_dark, must_be_lit, is_held_off, reason }
    }

    /// The lowest safe level in the dark, percent, or `None` if the town has not stated it.
    fn minimum_of(&self, lamp: Twin<'_, Luminaire>) -> Option<f64> {
        Some(own_minimum(lamp).or(self.other_lamps_minimum)?.max(self.minimum))
    }

    /// The fraction of its road's peak from which a lamp gives full light. For a given mean level that drivers meet,
    /// energy is least if all lamps do so from the same traffic for each watt.
    fn busy(&self, power: Option<&Power>) -> f64 {
        let relative_power = power.zip(self.mean_w).map_or(1.0, |(power, mean_w)| power.watts(100.0) / mean_w);
        (self.busy * relative_power).min(BUSY_MAX)
    }

    /// The level in the dark. The district's other roads replace a traffic sensor that has failed. The timer does not.
    fn dim(&self, lamp: Twin<'_, Luminaire>, minimum: f64, busy: f64) -> (f64, Reason<kinds::Lighting>) {
        if self.minimum_of(lamp).is_none() {
            return (100.0, reason::unknown_minimum());
        }
        if minimum >= 100.0 {
            return (100.0, reason::never_dimmed());
        }
        let was_full = lamp.ordered(luminaire::DIMMING_LEVEL).is_some_and(|level| level >= 100.0);
        let busy = if was_full { HYSTERESIS * busy } else { busy };
        let presence = lamp.place().and_then(|place| self.paths.near(place));
        let road = self.roads.nearest(lamp);
        let hold_minutes = self.paths.hold_minutes;
        let by_district = || match self.roads.mean {
            Some(traffic) if traffic >= busy => Some((100.0, reason::district_busy())),
            Some(_) => Some((minimum, reason::district_light_traffic(minimum))),
            None => None,
        };
        match (presence, road) {
            (Some((Presence::Somebody, sensor)), _) => (100.0, reason::presence(sensor, hold_minutes)),
            (Some((Presence::Unknown, sensor)), _) => (100.0, reason::failed_sensor(sensor)),
            (_, Some(Road { sensor, traffic: None, .. })) => {
                by_district().unwrap_or_else(|| (100.0, reason::failed_sensor(sensor)))
            }
            (_, Some(Road { sensor, traffic: Some(traffic), .. })) if traffic >= busy => (100.0, reason::busy(sensor)),
            (_, Some(Road { sensor, .. })) => (minimum, reason::light_traffic(minimum, sensor)),
            (Some((Presence::Nobody, sensor)), None) => (minimum, reason::no_presence(minimum, sensor, hold_minutes)),
            (None, None) if self.uses_timer => (self.timer.level(minimum), self.timer.reason(minimum)),
            (None, None) => by_district().unwrap_or_else(|| (100.0, reason::unknown_traffic())),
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
        if can_dim && let Some(lamp) = lamps.iter().find(|lamp| self.minimum_of(**lamp).is_none()) {
            scope.fall_back(*lamp, text::NO_MINIMUM);
        }
    }
}

fn reason_by_day(level: f64) -> Reason<kinds::Lighting> {
    if level > 0.0 { reason::lit_by_day(level) } else { reason::daylight() }
}

/// The lamp's minimum level, percent. For a lamp that does not report one, it depends on the label `road_type`,
/// following EN 13201-2, whose classes for major roads require about twice the light of those for residential streets.
/// A level above 0 and up to 1 is a fraction from faulty firmware, and would leave the street dark.
fn own_minimum(lamp: Twin<'_, Luminaire>) -> Option<f64> {
    let stated = lamp.minimum_level().filter(|level| *level <= 0.0 || *level > 1.0);
    stated.or_else(|| match lamp.label("road_type")? {
        "MAJOR_ROAD" => Some(40.0),
        "STREET" => Some(20.0),
        _ => None,
    })
}

#[cfg(test)]
mod tests;
