//! Trucks and vans, and the stations of shared bicycles and scooters.
use serde_json::json;

use super::{Site, choice, rounded};
use crate::causes::calendar::moment_of;
use crate::city::fleet::Stations;
use crate::device::Place;
use crate::signal::{Signal, Value};

/// A vehicle reports more than its place and status for this long: after each stop, and once in the longer time.
const DETAILED_S: i64 = 65;
const DETAILS_INTERVAL_S: i64 = 600;

pub(super) fn vehicle_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let vehicle = site.city.fleet.vehicles.get(site.ordinal as usize)?;
    let (local, (begin, end), now_s) = (site.causes.local, vehicle.shift, site.at.as_second());
    let is_detailed = (now_s - vehicle.changed.as_second()).min(now_s % DETAILS_INTERVAL_S) < DETAILED_S;
    // Of the shift of this day, or of the next.
    let moment = |days, hour| Value::Number(moment_of(local.day + days, hour).as_second() as f64);
    Some(match signal {
        Signal::FleetVehicleLocation => {
            Value::Point(Place { latitude: vehicle.place.latitude(), longitude: vehicle.place.longitude() })
        }
        Signal::FleetVehicleServiceStatus if !(begin..end).contains(&local.hour) => choice(signal, "outOfService"),
        Signal::FleetVehicleServiceStatus => {
            choice(signal, if vehicle.ahead.is_empty() { "parked" } else { "onRoute" })
        }
        Signal::FleetVehicleStops => site.wanted_list(signal),
        _ if !is_detailed => return None,
        Signal::FleetVehicleServiceProvided => {
            choice(signal, if vehicle.is_truck { "garbageCollection" } else { "cargoTransport" })
        }
        Signal::FleetVehicleCargoVolumeCapacity => rounded(vehicle.capacity),
        Signal::FleetVehicleCargoVolume => rounded(vehicle.load),
        Signal::FleetVehicleEmissionClass => rounded(vehicle.emission_class.into()),
        Signal::FleetVehicleAvailableUntil => moment(0, end),
        Signal::FleetVehicleNextShift => moment(i64::from(local.hour >= begin), begin),
        Signal::FleetVehicleMileageFromOdometer => rounded(vehicle.driven_m / 1_000.0),
        Signal::FleetVehicleServedStops => Value::Text(json!(vehicle.served).to_string().into()),
        _ => return None,
    })
}

pub(super) fn station_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let vehicles = *site.city.fleet.stations.vehicles.get(site.ordinal as usize)?;
    Some(match signal {
        Signal::SharingStationNumVehiclesAvailable => rounded(vehicles.into()),
        Signal::SharingStationCapacity => rounded(Stations::CAPACITY.into()),
        _ => choice(signal, if Stations::has_scooters(site.ordinal) { "scooter_standing" } else { "bicycle" }),
    })
}
