//! Garages, parking bays and signs.
use super::{Site, choice, rounded};
use crate::causes::calendar::DayType;
use crate::causes::traffic::{Hours, at_hour};
use crate::draw::Subject;
use crate::signal::{Signal, Value};

/// Mean occupied share of eight garages in the centre of Aarhus by hour, May to November 2014 (City of Aarhus, Open
/// Data DK, CC BY 4.0, collected by the CityPulse project).
const WORKDAY: Hours = [
    0.347, 0.344, 0.343, 0.343, 0.342, 0.34, 0.338, 0.344, 0.408, 0.501, 0.594, 0.672, 0.698, 0.715, 0.692, 0.642,
    0.558, 0.514, 0.484, 0.477, 0.455, 0.419, 0.383, 0.367,
];
const SATURDAY: Hours = [
    0.428, 0.417, 0.411, 0.406, 0.399, 0.393, 0.385, 0.381, 0.382, 0.391, 0.502, 0.646, 0.733, 0.759, 0.721, 0.64,
    0.558, 0.49, 0.483, 0.494, 0.504, 0.498, 0.486, 0.472,
];
const SUNDAY: Hours = [
    0.457, 0.441, 0.432, 0.428, 0.421, 0.413, 0.405, 0.4, 0.4, 0.399, 0.417, 0.463, 0.495, 0.513, 0.516, 0.502, 0.468,
    0.433, 0.415, 0.416, 0.414, 0.396, 0.391, 0.386,
];
/// Mean of the curves over a week, and the weekly means of the eight garages. One is above 1 because its declared
/// capacity is wrong.
const MEAN: f64 = 0.47;
const GARAGE_MEANS: [f64; 8] = [0.45, 0.75, 0.32, 0.24, 1.32, 0.27, 0.14, 0.27];
/// Hours until two thirds of the cars have left a closed garage. Assumed.
const LEAVING_H: f64 = 2.0;
/// Time that a car stays in a bay, seconds. Assumed.
const STAY_S: i64 = 2_700;

pub(super) fn garage_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let spots = spots(site);
    let counted = || cars(site).round();
    Some(match signal {
        Signal::GarageOccupiedSpotNumber => rounded(counted()),
        Signal::GarageTotalSpotNumber => rounded(spots),
        Signal::GarageAvailableSpotNumber => rounded((spots - counted()).max(0.0)),
        Signal::GarageOccupancy => rounded((counted() / spots).min(1.0)),
        Signal::GarageStatus => site.wanted(signal).unwrap_or_else(|| {
            let status = match counted() / spots {
                share if share >= 1.0 => "full",
                share if share > 0.9 => "almostFull",
                _ => "open",
            };
            choice(signal, status)
        }),
        _ => return None,
    })
}

/// A sign shows the text that was commanded.
pub(super) fn sign_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    (signal == Signal::ParkingSignDestination).then(|| site.wanted(signal).unwrap_or_else(|| Value::Text("".into())))
}

pub(super) fn bay_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    Some(match signal {
        Signal::ParkingBayStatus => {
            // Each bay changes cars at different times.
            let shift = i64::from(site.build().below(2_700));
            let stay = (site.at.as_second() + shift).div_euclid(STAY_S);
            let occupancy =
                (typical_share(site) * site.causes.people.max(0.3).sqrt() * 1.3 * (1.2 - 0.5 * site.remoteness))
                    .min(0.97);
            choice(signal, if site.draw(Subject::Day, stay).chance(occupancy) { "occupied" } else { "free" })
        }
        Signal::ParkingBayBatteryLevel => site.charge_of_sensor(),
        _ => return None,
    })
}

/// The number of cars that a garage reports.
pub(super) fn cars(site: &Site<'_>) -> f64 {
    let spots = spots(site);
    let mean = GARAGE_MEANS[site.ordinal as usize % GARAGE_MEANS.len()];
    let noise = site.noise(Signal::GarageOccupiedSpotNumber).around_one(0.04);
    let crowd =
        (site.causes.flow / crate::causes::traffic::flow_multiplier(&site.causes.local).max(1e-9)).clamp(0.2, 1.6);
    let expected = spots * typical_share(site) * mean / MEAN * crowd * noise;
    let lets_none_in = ["closed", "full"].map(|status| Some(choice(Signal::GarageStatus, status)));
    if lets_none_in.contains(&site.wanted(Signal::GarageStatus)) {
        site.drawn_towards(0.0, LEAVING_H, expected)
    } else {
        expected
    }
}

fn spots(site: &Site<'_>) -> f64 {
    f64::from(2 + site.build().below(11)) * 50.0
}

/// Typical occupied share over all garages.
fn typical_share(site: &Site<'_>) -> f64 {
    let hours = match site.causes.local.day_type {
        DayType::MondayToThursday | DayType::Friday => &WORKDAY,
        DayType::Saturday => &SATURDAY,
        DayType::Sunday => &SUNDAY,
    };
    at_hour(hours, site.causes.local.hour)
}
