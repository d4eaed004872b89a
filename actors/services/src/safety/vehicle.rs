//! A vehicle and a street for the plants of the services that dispatch vehicles.

use kvarter_control::kinds::fleet_vehicle::{self, ServiceProvided, ServiceStatus};
use kvarter_control::kinds::{FleetVehicle, RoadSegment, road_segment};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::Point;
use kvarter_conventions::time::DAY_S;
use kvarter_routing::{Action, Stop};

use crate::dispatch::test_harness::stops;

/// In UTC.
const SHIFT_S: std::ops::Range<i64> = 0..14 * 3_600;

pub(super) struct Vehicle {
    name: &'static str,
    place: Point,
    /// The ids of all stops that it has served.
    served: Vec<u64>,
    /// Litres.
    pub(super) load: f64,
}

impl Vehicle {
    pub(super) fn register(harness: &mut Harness, name: &'static str, purpose: ServiceProvided, metres: f64) -> Self {
        harness.register::<FleetVehicle>(name, Some(at(metres)));
        harness.set(name, fleet_vehicle::SERVICE_PROVIDED, purpose);
        harness.set(name, fleet_vehicle::CARGO_VOLUME_CAPACITY, 5_000.0);
        harness.set(name, fleet_vehicle::EMISSION_CLASS, 6);
        // The same hours as it reports, in Copenhagen's winter.
        harness.set(name, fleet_vehicle::SHIFT_START, 1.0);
        harness.set(name, fleet_vehicle::SHIFT_END, 15.0);
        harness.set(name, fleet_vehicle::DAYS_OFF, "[]");
        harness.set(name, fleet_vehicle::WASTE_KINDS, r#"["paper","inorganic"]"#);
        harness.set(name, fleet_vehicle::COMPARTMENTS, 2);
        Self { name, place: at(metres), served: Vec::new(), load: 0.0 }
    }

    /// Serves all its new stops if it is in its shift, reports, and returns these stops.
    pub(super) fn drive(&mut self, harness: &mut Harness) -> Vec<Stop> {
        let now_s = harness.now.0 / 1_000_000;
        let midnight_s = now_s - now_s % DAY_S;
        let is_in_shift = SHIFT_S.contains(&(now_s - midnight_s));
        let stops = if is_in_shift { self.ahead(harness) } else { Vec::new() };
        for stop in &stops {
            self.place = stop.place;
            self.served.push(stop.id.0);
        }
        let status = if is_in_shift { ServiceStatus::OnRoute } else { ServiceStatus::OutOfService };
        let last_served = &self.served[self.served.len().saturating_sub(20)..];
        harness.report(self.name, fleet_vehicle::LOCATION, self.place);
        harness.report(self.name, fleet_vehicle::SERVICE_STATUS, status);
        harness.report(self.name, fleet_vehicle::SERVED_STOPS, &format!("{last_served:?}"));
        harness.report(self.name, fleet_vehicle::AVAILABLE_UNTIL, midnight_s + SHIFT_S.end);
        harness.report(self.name, fleet_vehicle::NEXT_SHIFT, midnight_s + DAY_S + SHIFT_S.start);
        harness.report(self.name, fleet_vehicle::CARGO_VOLUME, self.load);
        stops
    }

    /// A vehicle whose last place has not arrived must have no bin to empty and no job to pick up.
    pub(super) fn check_silence(&self, harness: &Harness) -> Result<(), String> {
        let is_silent = harness.observed(self.name, fleet_vehicle::LOCATION) != Some(harness.now);
        let has_work = self.ahead(harness).iter().any(|stop| matches!(stop.action, Action::Empty | Action::PickUp));
        if is_silent && has_work { Err(format!("{} is silent and has new stops", self.name)) } else { Ok(()) }
    }

    fn ahead(&self, harness: &Harness) -> Vec<Stop> {
        stops(harness, self.name).into_iter().filter(|stop| !self.served.contains(&stop.id.0)).collect()
    }
}

/// About a kilometre to the north.
pub(super) fn register_street(harness: &mut Harness) {
    harness.register::<RoadSegment>("street", Some(at(0.0)));
    let line = r#"{"type":"LineString","coordinates":[[10.2,56.1],[10.2,56.11]]}"#;
    harness.set("street", road_segment::LOCATION, line);
    harness.set("street", road_segment::START_CROSSING, 1);
    harness.set("street", road_segment::END_CROSSING, 2);
    harness.set("street", road_segment::ONE_WAY, false);
}
