//! Traffic on a street, the traffic signals at its end, and buses.
use serde::Serialize;

use super::{Site, choice, rounded};
use crate::causes::street::street_factor;
use crate::causes::traffic::speed_share;
use crate::city::registers::{Sum, is_in_service};
use crate::signal::{Signal, Value};

/// Share of cars that a sensor sees: in Aarhus, sensors match Bluetooth devices.
const SEEN: f64 = 0.3;
/// Speed of a bus between stops on a free road, and its mean speed with stops, km/h. Assumed.
const BUS_KMH: f64 = 38.0;
const MEAN_KMH: f64 = 22.0;
/// Cars queue before a flooded road, and pass it at walking pace: km/h, and the share of time with a car on the loop.
const FLOODED_KMH: f64 = 6.0;
const FLOODED_OCCUPANCY: f64 = 0.7;

/// The vehicles that pass a site, as a multiple of its street's mean. Approaches to signals follow the city's curve.
pub(crate) fn street_flow(site: &Site<'_>) -> f64 {
    let plan = &site.city.plan;
    if site.city.traffic.leads_over(plan.segment_of(site.kind, site.ordinal)) {
        return site.causes.flow;
    }
    site.causes.flow * street_factor(plan.seed, plan.segment(site.kind, site.ordinal).street, &site.causes.local)
}

pub(super) fn flow_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let plan = &site.city.plan;
    let (number, segment) = (plan.segment_of(site.kind, site.ordinal), plan.segment(site.kind, site.ordinal));
    let free_kmh = segment.class.speed_kmh();
    let noise = || site.noise(Signal::TrafficFlowSensorAverageVehicleSpeed).around_one(0.1);
    let (vehicles, length_m, kmh) = if let Some(passage) = site.city.traffic.passage(number, site.ordinal) {
        // Signals cause the usual delay; weather and crowds add to it.
        let speed_factor = site.causes.speed_share / speed_share(&site.causes.local);
        (passage.cars * SEEN, passage.length_m, passage.length_m / passage.travel_s * 3.6 * speed_factor * noise())
    } else {
        let vehicles = plan.cars_per_h(number) / 12.0 * street_flow(site);
        (vehicles * SEEN, segment.length_m, free_kmh * site.causes.speed_share * noise())
    };
    let is_flooded = site.is_broken();
    let kmh = if is_flooded { FLOODED_KMH * noise() } else { kmh.max(3.0) };
    Some(match signal {
        Signal::TrafficFlowSensorIntensity => rounded(site.noise(signal).count(vehicles)),
        Signal::TrafficFlowSensorAverageVehicleSpeed => rounded(kmh.round()),
        Signal::TrafficFlowSensorTravelTime => rounded((length_m / (kmh / 3.6)).round()),
        Signal::TrafficFlowSensorOccupancy if is_flooded => rounded((FLOODED_OCCUPANCY / noise()).min(1.0)),
        // Share of time with a car over the loop, for a length of 6 m with its gap; five minutes are 300 s.
        Signal::TrafficFlowSensorOccupancy => rounded((vehicles * 6.0 / (kmh / 3.6) / 300.0).min(1.0)),
        Signal::TrafficFlowSensorCongested => Value::Boolean(kmh < 0.4 * free_kmh),
        Signal::TrafficFlowSensorLaneDirection => {
            choice(signal, if site.ordinal.is_multiple_of(2) { "forward" } else { "backward" })
        }
        Signal::TrafficFlowSensorSegmentLength => rounded(length_m),
        _ => return None,
    })
}

pub(super) fn crossing_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let traffic = &site.city.traffic;
    Some(match signal {
        Signal::TrafficSignalControlMode => choice(signal, if site.causes.has_power { "control" } else { "failure" }),
        Signal::TrafficSignalCurrentTimePlan => Value::Number(traffic.plan(site.ordinal) as f64),
        Signal::TrafficSignalCyclePhase => Value::Number(traffic.phase(site.ordinal) as f64),
        Signal::TrafficSignalPhaseLanes => list(&traffic.phase_lanes(site.ordinal)?),
        Signal::TrafficSignalPhaseGreenMin => list(traffic.greens_min_s(site.ordinal)?),
        Signal::TrafficSignalLaneCounts => list(&traffic.lane_counts(site.ordinal)),
        Signal::TrafficSignalLaneArrivals => list(&traffic.lane_arrivals(site.ordinal)),
        Signal::TrafficSignalCycleLength => rounded(traffic.cycle_s(site.ordinal)),
        Signal::TrafficSignalEmergencyRoute => rounded(site.wanted_number(signal).unwrap_or(0.0)),
        Signal::TrafficSignalFaultLevel => choice(signal, if site.chance_today(0.004) { "minor" } else { "none" }),
        _ => return None,
    })
}

fn list<T: Serialize>(items: &[T]) -> Value {
    Value::Text(serde_json::to_string(items).expect("texts and numbers are valid JSON").into())
}

pub(super) fn bus_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let bus = site.city.buses.whereabouts(site.ordinal, site.at)?;
    let is_driving = !bus.is_parked && !bus.is_standing;
    Some(match signal {
        Signal::BusLocation => Value::Point(site.city.plan.on_bus_line(site.ordinal, bus.place)?.0),
        Signal::BusSpeed => {
            let kmh = BUS_KMH * site.causes.speed_share * site.noise(signal).around_one(0.4);
            rounded(if is_driving { kmh } else { 0.0 })
        }
        Signal::BusHeading => {
            let (north, east) = site.city.plan.on_bus_line(site.ordinal, bus.place)?.1;
            let out = east.atan2(north).to_degrees().rem_euclid(360.0);
            rounded(if bus.is_back { (out + 180.0).rem_euclid(360.0) } else { out })
        }
        Signal::BusServiceStatus => choice(signal, if bus.is_parked { "parked" } else { "onRoute" }),
        Signal::BusDelay => rounded(bus.late_s as f64),
        Signal::BusLine => Value::Label(site.city.plan.bus_line_number(site.ordinal)),
        Signal::BusTripId => Value::Text(bus.trip.into()),
        Signal::BusCurrentStopSequence => rounded(bus.stop as f64),
        Signal::BusCurrentStatus => choice(signal, if bus.is_standing { "STOPPED_AT" } else { "IN_TRANSIT_TO" }),
        Signal::BusDepartures => site.wanted_list(signal),
        Signal::BusOccupancy => rounded(bus.occupancy.min(1.0)),
        // From full in the morning to a quarter at night.
        Signal::BusBattery => {
            let driven_h = (site.causes.local.hour - 5.0).rem_euclid(24.0);
            rounded(if is_in_service(site.causes.local.hour) {
                (100.0 - 3.8 * driven_h).max(5.0)
            } else {
                (30.0 + 22.0 * (driven_h - 19.5)).clamp(5.0, 100.0)
            })
        }
        Signal::BusMileageFromOdometer => {
            let driven = site.city.registers.since_fitted(Sum::Driving, site.at) * MEAN_KMH;
            rounded(site.build().between(1_000.0, 200_000.0).floor() + driven)
        }
        _ => return None,
    })
}
