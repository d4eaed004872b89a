//! Groups the chargers by what feeds them, and finds the power that each group has.
//!
//! Chargers that name a `transformer` share what its other load leaves. The others share the setting `connectionLimit`,
//! and are not steered without it.

use std::time::Duration;

use kvarter_control::kinds::charging::text;
use kvarter_control::kinds::transformer::ACTIVE_POWER;
use kvarter_control::kinds::{EvCharger, Solar, Transformer, charging, ev_charger, solar};
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::time::as_f64::DAY_S;
use prost::Message;

use super::{Charging, drawn_w, solar_power};

/// Share of a measured transformer's rating that is given out. The rest is for what changes within a minute.
const USABLE: f64 = 0.9;

/// Time in which a fall of the other load is believed. Some gateways repeat the mean of a quarter of an hour.
const SMOOTHING: Duration = Duration::from_mins(15);

/// An older load is not compared with what the chargers draw now.
const SIMULTANEOUS: Duration = Duration::from_mins(2);

/// The highest other load is halved in this time, seconds.
const PEAK_HALF_LIFE_S: f64 = 7.0 * DAY_S;

/// Power that plans count on, as a share of the peak power at 1 kW/m²: a performance ratio of 0.8, less a quarter for
/// errors of the forecast. Assumed.
const SUN_YIELD: f64 = 0.6;

pub(super) struct Connection<'a> {
    pub(super) chargers: Vec<Twin<'a, EvCharger>>,
    /// What their safe states may add up to.
    pub(super) safe_w: f64,
    /// What is not given out yet, with the sun.
    pub(super) left_w: f64,
    /// The part of it that would be exported otherwise. It is negative once more than that is given out.
    pub(super) sun_w: f64,
    /// What is not given out yet without the sun, and of the district's limits.
    firm_w: f64,
    district_w: f64,
    /// The peak power of its solar plants.
    solar_peak_w: f64,
    /// What other consumers draw.
    consumed_w: f64,
}

/// The load of a transformer without its chargers, kW.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct OtherLoad {
    /// It rises at once and falls slowly, since the transformer and its chargers report at different times.
    #[prost(double, tag = "1")]
    recent_kw: f64,
    #[prost(double, tag = "2")]
    mean_kw: f64,
    /// The highest mean of the last weeks.
    #[prost(double, tag = "3")]
    peak_kw: f64,
}

impl Charging {
    /// Each charger whose limit is known is in one of them.
    pub(super) fn connections<'a>(&mut self, scope: &mut Scope<'a, Self>) -> Vec<Connection<'a>> {
        let plants = solar_power::powers_kw(scope, &mut self.solar_outputs);
        let mut chargers = scope.all::<EvCharger>();
        let mut previous = std::mem::take(&mut self.other_loads);
        let mut connections = Vec::new();
        let transformers = scope.all::<Transformer>();
        // A district's only transformer has all its solar plants.
        let has_one = transformers.len() == 1;
        for transformer in transformers {
            let Some(rating_kw) = transformer.power_rating() else { continue };
            let is_fed = |charger: &mut Twin<'a, EvCharger>| charger.refers_to(ev_charger::TRANSFORMER, transformer);
            let fed: Vec<_> = chargers.extract_if(.., is_fed).collect();
            if fed.is_empty() {
                continue;
            }
            let sun = Sun::of(&plants, |plant| has_one || plant.refers_to(solar::TRANSFORMER, transformer));
            let mut load = previous.remove(&transformer.key());
            let other_kw = other_kw(scope, transformer, drawn_w(&fed) / 1_000.0, sun, &mut load);
            self.other_loads.extend(load.map(|load| (transformer.key(), load)));
            let usable_kw = if load.is_some() { USABLE * rating_kw } else { rating_kw };
            let peak_kw = load.map_or(0.0, |load| load.peak_kw);
            connections.push(Connection::new(fed, usable_kw, (usable_kw - peak_kw).floor(), other_kw, sun));
        }
        let limit_kw = scope.setting(charging::CONNECTION_LIMIT);
        for charger in chargers.iter().copied().filter(|charger| charger.transformer().is_some()) {
            match limit_kw {
                Some(_) => scope.fall_back(charger, text::NO_TRANSFORMER),
                None => scope.leave_out(charger, text::NO_LIMIT),
            }
        }
        if let Some(limit_kw) = limit_kw
            && !chargers.is_empty()
        {
            // A plant that names a transformer with chargers of its own must not raise `connectionLimit` too.
            let is_only_connection = has_one && connections.is_empty();
            let sun = Sun::of(&plants, |plant| is_only_connection || plant.transformer().is_none());
            connections.push(Connection::new(chargers, limit_kw, limit_kw, -sun.power_kw, sun));
        }
        connections
    }
}

/// The load of a transformer without its chargers, which draw `chargers_kw`. Updates what is `known` about it.
fn other_kw(
    scope: &Scope<'_, Charging>,
    transformer: Twin<'_, Transformer>,
    chargers_kw: f64,
    sun: Sun,
    known: &mut Option<OtherLoad>,
) -> f64 {
    // A load of exactly 0, or of less than the chargers draw and the sun gives, is late or wrong.
    let is_plausible = |load_kw: &f64| *load_kw != 0.0 && *load_kw >= chargers_kw - sun.power_kw;
    let Some(load_kw) = transformer.active_power().filter(is_plausible) else {
        return known.map_or(0.0, |known| known.peak_kw.max(known.recent_kw));
    };
    let known = known.get_or_insert(OtherLoad::new(load_kw - chargers_kw));
    if transformer.observed(ACTIVE_POWER).is_some_and(|observed| scope.now.since(observed) <= SIMULTANEOUS) {
        known.observe(load_kw - chargers_kw, scope.elapsed);
    }
    known.recent_kw
}

/// The solar plants of a connection.
#[derive(Clone, Copy)]
struct Sun {
    power_kw: f64,
    peak_kw: f64,
}

impl Sun {
    fn of<'a>(plants: &[(Twin<'a, Solar>, f64)], is_connected: impl Fn(Twin<'a, Solar>) -> bool) -> Self {
        let connected = plants.iter().filter(|(plant, _)| is_connected(*plant));
        Self {
            power_kw: connected.clone().map(|(_, power_kw)| power_kw).sum(),
            peak_kw: connected.filter_map(|(plant, _)| plant.nominal_peak_power_generation()).sum(),
        }
    }
}

impl<'a> Connection<'a> {
    /// `other_kw`: the load without the chargers, which is negative while solar power is left over.
    fn new(chargers: Vec<Twin<'a, EvCharger>>, limit_kw: f64, safe_kw: f64, other_kw: f64, sun: Sun) -> Self {
        let consumed_kw = other_kw + sun.power_kw;
        Self {
            chargers,
            safe_w: 1_000.0 * safe_kw,
            left_w: 1_000.0 * (limit_kw - other_kw),
            sun_w: 1_000.0 * (-other_kw).max(0.0),
            firm_w: 1_000.0 * (limit_kw - consumed_kw),
            district_w: f64::INFINITY,
            solar_peak_w: 1_000.0 * sun.peak_kw,
            consumed_w: 1_000.0 * consumed_kw,
        }
    }

    pub(super) fn take(&mut self, power_w: f64) {
        self.left_w -= power_w;
        self.sun_w -= power_w;
        self.firm_w -= power_w;
        self.district_w -= power_w;
    }

    /// `district_w`: its share of the limits for the whole district.
    pub(super) fn limit_to(&mut self, district_w: f64) {
        self.left_w = self.left_w.min(district_w);
        self.district_w = district_w;
    }

    /// What is expected to be left when the sun has `sun_w` to spare.
    pub(super) fn left_with(&self, sun_w: f64) -> f64 {
        (self.firm_w + sun_w).min(self.district_w)
    }

    /// What the sun is expected to have to spare at a time; nothing without a forecast.
    pub(super) fn expected_sun_w(&self, scope: &Scope<'_, Charging>, at: Time) -> f64 {
        if self.solar_peak_w == 0.0 {
            return 0.0;
        }
        let radiation_kw_m2 = scope.forecast().solar_radiation.at(at.seconds()).unwrap_or_default() / 1_000.0;
        (SUN_YIELD * radiation_kw_m2 * self.solar_peak_w - self.consumed_w).max(0.0)
    }
}

impl OtherLoad {
    fn new(load_kw: f64) -> Self {
        Self { recent_kw: load_kw, mean_kw: load_kw, peak_kw: 0.0 }
    }

    fn observe(&mut self, load_kw: f64, elapsed: Duration) {
        let weight = elapsed.div_duration_f64(SMOOTHING).min(1.0);
        self.recent_kw = load_kw.max(self.recent_kw + weight * (load_kw - self.recent_kw));
        self.mean_kw += weight * (load_kw - self.mean_kw);
        self.peak_kw = self.mean_kw.max(self.peak_kw * (-elapsed.as_secs_f64() / PEAK_HALF_LIFE_S).exp2());
    }
}
