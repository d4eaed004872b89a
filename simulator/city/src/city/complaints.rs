//! Reports by people about dark lamps, overfull bins, potholes, floods and leaks. Their probability follows from the
//! number of people who pass by.
//!
//! A channel covers the devices of its part of the city. There is no memory: each check draws anew whether a problem is
//! reported, so a persistent problem is reported repeatedly, as in real channels. Lamps that a command left dark are
//! reported like broken ones. All rates are assumptions: together about 20 reports a day in a city of the size of
//! Aarhus.
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::SimulatedCity;
use crate::causes::Sky;
use crate::device::{DeviceIndex, Place};
use crate::draw::{Draw, Subject};
use crate::measure::Site;
use crate::signal::SimulatedKind;

/// Between two checks of a channel.
pub(super) const CHECK_INTERVAL: SignedDuration = SignedDuration::from_secs(300);
/// Reports per hour about one problem, with the mean number of people passing by.
const OF_THINGS: [(SimulatedKind, &str, f64); 4] = [
    (SimulatedKind::Luminaire, "streetLight", 0.02),
    (SimulatedKind::WasteContainer, "waste", 0.01),
    (SimulatedKind::FloodLevel, "flooding", 0.5),
    (SimulatedKind::WaterMeter, "waterLeak", 0.0002),
];
/// Reports of potholes per hour and kilometre of street, usually and while water freezes and thaws.
const POTHOLES: f64 = 0.0025 / 24.0;
const POTHOLES_IN_FROST: f64 = 4.0 * POTHOLES;

/// The reports on a channel in the check at the moment `at`: values of the attribute `service_code`, and their places.
pub(super) fn complaints(
    city: &SimulatedCity,
    channel: DeviceIndex,
    at: Timestamp,
    sky: &Sky,
) -> Vec<(&'static str, Place)> {
    let (plan, Site { kind: own, ordinal, causes, .. }) = (&city.plan, Site::new(city, channel, at, sky));
    let hours = CHECK_INTERVAL.as_secs_f64() / HOUR_S * causes.people;
    let when = at.as_second().div_euclid(CHECK_INTERVAL.as_secs());
    let chance_about = |device: DeviceIndex| Draw::new(plan.seed, Subject::Report, device.0, when);
    let mut complaints = Vec::new();
    for (kind, service, an_hour) in OF_THINGS {
        for thing in plan.partners(own, ordinal, kind).map(|thing| plan.device(kind, thing)) {
            // The draw is cheaper than the check.
            if chance_about(thing).chance(an_hour * hours) && Site::new(city, thing, at, sky).is_amiss() {
                complaints.extend(plan.describe(thing).place.map(|place| (service, place)));
            }
        }
    }
    let is_frost = (-3.0..3.0).contains(&causes.weather.temperature);
    let an_hour = if is_frost { POTHOLES_IN_FROST } else { POTHOLES };
    let mut draw = chance_about(channel);
    let channels = f64::from(plan.count(own));
    let potholes = draw.count(an_hour * plan.streets_m() / 1_000.0 / channels * hours);
    let streets = std::iter::repeat_with(|| plan.street_point((f64::from(ordinal) + draw.share()) / channels));
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small count")]
    complaints.extend(streets.take(potholes as usize).map(|place| ("pothole", place)));
    complaints
}
