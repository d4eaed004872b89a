//! Street lamps, and the cabinets that supply them.
use std::ops::Range;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::DAY_S;

use super::{Site, choice, rounded};
use crate::causes::Causes;
use crate::causes::calendar::LocalTime;
use crate::city::registers::Sum;
use crate::draw::Subject;
use crate::signal::{Signal, SimulatedKind, Value};

/// Power at full light including the driver, in watts, by road. Assumed: LED luminaires as in Aarhus.
const MAIN_ROAD_W: f64 = 80.0;
const STREET_W: f64 = 40.0;
/// Power of the driver and the radio at any level.
const STANDBY_W: f64 = 2.0;
/// Lowest safe level in percent. Assumed, based on EN 13201-2: main roads need twice the light of streets.
const MAIN_ROAD_MINIMUM: f64 = 40.0;
const STREET_MINIMUM: f64 = 20.0;
/// Share of lamps that fail per day, and stay dark until they are repaired at the end of the month. Assumed.
const FAILURES_A_DAY: f64 = 0.0001;
/// Feeders of a cabinet; its lamps are distributed over them. Assumed.
const FEEDERS: u32 = 4;
/// Share of the lamps whose driver wears out within a span of days. It gets warmer by some degrees over some weeks, then
/// fails, and is replaced after three days. Assumed.
const AGEING: f64 = 0.04;
const AGEING_SPAN_DAYS: u32 = 120;
const AGEING_K: (f64, f64) = (8.0, 20.0);
const REPLACED_AFTER: SignedDuration = SignedDuration::from_hours(72);
const SUPPLY_V: f64 = 230.0;
const COS_PHI: f64 = 0.95;

/// The state of a lamp at a moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Glow {
    pub(crate) power_w: f64,
    /// Percent of its full light.
    pub(crate) level: f64,
    /// Lowest safe level of its road.
    pub(crate) minimum: f64,
    pub(crate) is_defective: bool,
    pub(crate) is_dark: bool,
}

impl Glow {
    /// Its power without that of the driver and the radio.
    pub(crate) fn light_w(self) -> f64 {
        (self.power_w - STANDBY_W).max(0.0)
    }
}

/// The site must be that of a lamp.
pub(crate) fn glow(site: &Site<'_>) -> Glow {
    let is_on = is_fed(site) && site.causes.has_power;
    Glow {
        power_w: power_w(site),
        level: if is_on { level_percent(site) } else { 0.0 },
        minimum: minimum(site),
        is_defective: is_defective(site),
        is_dark: site.causes.is_dark,
    }
}

pub(super) fn lamp_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    Some(match signal {
        Signal::LuminaireDimmingLevel => rounded(level_percent(site)),
        Signal::LuminaireActivePower => rounded(power_w(site)),
        Signal::LuminairePowerState => {
            let level = if is_fed(site) { level_percent(site) } else { 0.0 };
            let state = match level {
                level if level <= 0.0 => "off",
                level if level < 50.0 => "low",
                _ => "on",
            };
            choice(signal, state)
        }
        Signal::LuminaireStatus => choice(signal, if is_defective(site) { "defectiveLamp" } else { "ok" }),
        Signal::LuminairePowerRating => rounded(rating_w(site)),
        Signal::LuminaireMinimumLevel => rounded(minimum(site)),
        Signal::LuminaireLifetimePowerConsumption => rounded(energy_kwh(site)),
        Signal::LuminaireTemperature => rounded(temperature_c(site)),
        Signal::LuminaireVoltage => rounded(supply_v(site, signal)),
        _ => return None,
    })
}

pub(super) fn cabinet_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let lamps = || site.partners(SimulatedKind::Luminaire);
    let power_kw = || lamps().map(|lamp| power_w(&lamp)).sum::<f64>() / 1_000.0;
    Some(match signal {
        Signal::CabinetTotalActivePower => rounded(power_kw()),
        Signal::CabinetEnergyConsumed => rounded(lamps().map(|lamp| energy_kwh(&lamp)).sum()),
        Signal::CabinetVoltageR | Signal::CabinetVoltageS | Signal::CabinetVoltageT => rounded(supply_v(site, signal)),
        // Lamps are spread evenly over the phases.
        Signal::CabinetIntensityR | Signal::CabinetIntensityS | Signal::CabinetIntensityT => {
            rounded(power_kw() * 1_000.0 / 3.0 / SUPPLY_V / COS_PHI)
        }
        Signal::CabinetCosPhi => rounded(COS_PHI),
        Signal::CabinetFrequency => rounded(50.0 + 0.02 * site.noise(signal).bell()),
        Signal::CabinetWorkingMode => site.wanted(signal).unwrap_or(choice(signal, "automatic")),
        Signal::CabinetDoorOpen => Value::Boolean(site.chance_today(0.002)),
        _ => return None,
    })
}

/// kWh since the lamp was installed.
pub(super) fn energy_kwh(site: &Site<'_>) -> f64 {
    let account = site.account(0.0);
    let hours = site.hours_since(account.at);
    let standby = STANDBY_W * hours;
    let light_w = rating_w(site) - STANDBY_W;
    let light = match site.wanted_number(Signal::LuminaireDimmingLevel) {
        Some(_) if was_defective(site, account.at) => 0.0,
        Some(level) => light_w * level / 100.0 * hours,
        None => light_w * site.sum_since(Sum::Dark, account.at),
    };
    let fed = if is_fed(site) { 1.0 } else { 0.0 };
    account.amount + (standby + light).max(0.0) * fed / 1_000.0
}

/// The commanded level; without a command, full light while it is dark.
fn level_percent(site: &Site<'_>) -> f64 {
    let own = if site.causes.is_dark { 100.0 } else { 0.0 };
    site.wanted_number(Signal::LuminaireDimmingLevel).unwrap_or(own)
}

fn minimum(site: &Site<'_>) -> f64 {
    let default = if is_main(site) { MAIN_ROAD_MINIMUM } else { STREET_MINIMUM };
    site.wanted_number(Signal::LuminaireMinimumLevel).unwrap_or(default)
}

/// The light of LEDs is nearly proportional to their power above the driver's consumption.
fn power_w(site: &Site<'_>) -> f64 {
    if !is_fed(site) || !site.causes.has_power {
        return 0.0;
    }
    let level = if is_defective(site) { 0.0 } else { level_percent(site) };
    STANDBY_W + (rating_w(site) - STANDBY_W) * level / 100.0
}

fn rating_w(site: &Site<'_>) -> f64 {
    if is_main(site) { MAIN_ROAD_W } else { STREET_W }
}

fn is_main(site: &Site<'_>) -> bool {
    site.city.plan.is_at_main_road(site.kind, site.ordinal)
}

/// Whether its feeder is closed.
fn is_fed(site: &Site<'_>) -> bool {
    if !site.city.setpoints.has_switched_feeders() {
        return true;
    }
    let cabinet = site.city.plan.partner(site.kind, site.ordinal, SimulatedKind::Cabinet);
    cabinet.is_none_or(|cabinet| !site.city.setpoints.feeder_is_open(cabinet, site.ordinal % FEEDERS))
}

fn is_defective(site: &Site<'_>) -> bool {
    if site.city.faults.is_repaired(site.device, site.at) {
        return false;
    }
    let day = site.causes.local.day;
    let month = day.div_euclid(30);
    let fails = |day| site.draw(Subject::Day, day).chance(FAILURES_A_DAY);
    site.is_broken() || (month * 30..=day).any(fails) || ageing(site).is_some_and(|span| site.at >= span.end)
}

/// A counter must not run backwards, so the state at a lamp's last command counts until its next one.
fn was_defective(site: &Site<'_>, at: Timestamp) -> bool {
    let causes = Causes { local: LocalTime::of(at), ..site.causes };
    is_defective(&Site { at, causes, ..*site })
}

/// From when to its failure a lamp wears out, if that has begun and it is not replaced yet.
fn ageing(site: &Site<'_>) -> Option<Range<Timestamp>> {
    let (span, shift) = (i64::from(AGEING_SPAN_DAYS), i64::from(site.ordinal % AGEING_SPAN_DAYS));
    let first_day = (site.at.as_second() / DAY_S + shift) / span * span - shift;
    let mut draw = site.draw(Subject::Ageing, first_day);
    let day = |days: u32| Timestamp::from_second((first_day + i64::from(days)) * DAY_S).ok();
    let (begins, days) = draw.chance(AGEING).then(|| (draw.below(55), 15 + draw.below(45)))?;
    Some(day(begins)?..day(begins + days)?).filter(|span| (span.start..span.end + REPLACED_AFTER).contains(&site.at))
}

/// Sensors and mountings differ by some degrees, sun and wind at a lamp from day to day. Assumed.
fn temperature_c(site: &Site<'_>) -> f64 {
    let mut build = site.build();
    let own_k = 2.0 * build.bell() + 0.5 * site.draw(Subject::Temperature, site.causes.local.day).bell();
    let wear = |span: Range<Timestamp>| {
        site.at.duration_since(span.start).div_duration_f64(span.end.duration_since(span.start))
    };
    let worn = ageing(site).map(wear).filter(|worn| *worn < 1.0).unwrap_or(0.0);
    site.causes.weather.temperature + 0.4 * power_w(site) + own_k + worn * worn * build.between(AGEING_K.0, AGEING_K.1)
}

fn supply_v(site: &Site<'_>, signal: Signal) -> f64 {
    if site.causes.has_power { SUPPLY_V + 2.0 * site.noise(signal).bell() } else { 0.0 }
}
