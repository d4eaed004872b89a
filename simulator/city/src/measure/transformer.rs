//! The transformer of a district, which feeds its homes, public buildings, chargers and batteries.
use super::{Site, rounded};
use crate::city::registers::Sum;
use crate::signal::{Signal, SimulatedKind, Value};

/// Mean of a household. Assumed.
const HOUSEHOLD_KW: f64 = 0.55;

pub(super) fn transformer_value(site: &Site<'_>, signal: Signal) -> Value {
    rounded(if signal == Signal::TransformerActivePower { load_kw(site) } else { rating_kw(site) })
}

pub(crate) fn load_kw(site: &Site<'_>) -> f64 {
    let homes_kw = count(site, SimulatedKind::ElectricityMeter) * HOUSEHOLD_KW * Sum::Household.rate(&site.causes);
    let drawn_kw =
        homes_kw + sum(site, Signal::BuildingActivePower) + sum(site, Signal::EvChargerPowerActiveImport) / 1e3;
    let given = [Signal::SolarActivePower, Signal::WindTurbineActivePower, Signal::BatteryActivePower];
    drawn_kw - given.into_iter().map(|signal| sum(site, signal)).sum::<f64>()
}

/// Enough for the peak of the homes and for the use of the buildings, but not for all heat pumps and cars at once.
/// Assumed.
pub(crate) fn rating_kw(site: &Site<'_>) -> f64 {
    let homes_kw = count(site, SimulatedKind::ElectricityMeter) * HOUSEHOLD_KW * 2.0;
    (homes_kw + 0.047 * sum(site, Signal::BuildingPeopleCapacity) + count(site, SimulatedKind::EvCharger))
        .max(10.0)
        .round()
}

fn count(site: &Site<'_>, kind: SimulatedKind) -> f64 {
    site.city.plan.in_district(kind, site.district()).len() as f64
}

fn sum(site: &Site<'_>, signal: Signal) -> f64 {
    let devices = site.city.plan.in_district(signal.kind(), site.district());
    devices.filter_map(|ordinal| site.other(signal.kind(), ordinal).value(signal)?.number()).sum()
}
