//! Finds the devices that form a station. A station is a level sensor or a tank with its pumps, or a device together
//! with the devices that name it as their `upstream`.

use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, pump, water_pump};
use kvarter_conventions::district_of_short;

use crate::metering::UPSTREAM;
use crate::{Catalog, Class, DeviceNumber, Kind, TwinRef};

/// A pump without a `station` reference serves the nearest level sensor within this distance, as in the `flood`
/// service.
pub const STATION_DISTANCE_MAX_M: f64 = 300.0;

/// The labels that name another device on every kind of device, also if the kind has no such attribute.
pub const REFERENCE_LABELS: [&str; 2] = [UPSTREAM, pump::STATION.key.name];

/// The level sensor or the tank that a pump serves.
pub(crate) fn served_by(twin: TwinRef<'_>, kind: &Kind) -> Option<String> {
    if kind.name == kinds::WaterPump::NAME {
        return twin.target(kind, water_pump::TANK.key.name);
    }
    let named = twin.target(kind, pump::STATION.key.name);
    if named.is_some() || kind.name != kinds::Pump::NAME {
        return named;
    }
    let here = twin.location()?;
    let levels = twin.state.of_kind_in(kinds::FloodLevel::NAME, district_of_short(twin.name()), DeviceNumber(0));
    let distances = levels.filter_map(|level| Some((level.location()?.distance_m(here), level)));
    let (distance_m, nearest) = distances.min_by(|one, other| one.0.total_cmp(&other.0))?;
    (distance_m <= STATION_DISTANCE_MAX_M).then(|| nearest.name().to_owned())
}

/// Returns the name and the devices of the station (such as a tank with its pumps) to which `twin` belongs. A device
/// that would be alone in its station joins the station of its `upstream` device.
pub(crate) fn around<'a>(twin: TwinRef<'a>, kind: &Kind, catalog: &'a Catalog) -> (String, Vec<TwinRef<'a>>) {
    let name = name_of(twin, kind);
    let own = members(&name, twin, catalog);
    match twin.target(kind, UPSTREAM) {
        Some(upstream) if own.len() == 1 && !twin.is_out_of_service() => {
            let shared = members(&upstream, twin, catalog);
            (upstream, shared)
        }
        _ => (name, own),
    }
}

/// The name of a device's station. A device that is out of service with a station stays in that station, even if its
/// references change.
fn name_of(twin: TwinRef<'_>, kind: &Kind) -> String {
    twin.station_under_repair().or_else(|| served_by(twin, kind)).unwrap_or_else(|| twin.name().to_owned())
}

/// Returns `named` and the other devices in its district that belong to `station`, such as the pumps of one tank. A
/// device that was taken out of service on its own or with another station is left out, since its repair is separate.
fn members<'a>(station: &str, named: TwinRef<'a>, catalog: &'a Catalog) -> Vec<TwinRef<'a>> {
    let mut members = vec![named];
    // The device that names the station may have been renamed since the others were taken out of service.
    let former_names = named.state.device_named(station).map(TwinRef::former_names).unwrap_or_default();
    for kind in catalog.kinds().filter(|kind| kind.class == Class::Device) {
        let is_member = |twin: &TwinRef<'_>| match twin.out_of_service() {
            Some(out) => out.station == station || former_names.iter().any(|former| former.name == out.station),
            None => name_of(*twin, kind) == station || twin.target(kind, UPSTREAM).as_deref() == Some(station),
        };
        let twins = named.state.of_kind_in(&kind.name, district_of_short(named.name()), DeviceNumber(0));
        members.extend(twins.filter(|twin| twin.number() != named.number()).filter(is_member));
    }
    members
}
