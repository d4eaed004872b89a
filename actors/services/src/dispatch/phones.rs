//! Drivers' phones: which vehicles have a link, and what their drivers have marked in the portal.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::{self, FleetVehicle, Link, link};
use kvarter_control::{Scope, Service, Twin, record_name};
use kvarter_conventions::{Point, district_of_short};
use kvarter_routing::{Logbook, StopId, UNDO_S, vehicle_record};

use crate::clock::LocalClock;

/// A service sees records some seconds late, and so an undo at the last moment.
const UNDO_DELAY_S: i64 = 5;

/// By the names of vehicles.
#[derive(Default)]
pub(crate) struct Phones<'a> {
    linked: BTreeSet<&'a str>,
    /// Without the marks that can still be undone.
    logbooks: BTreeMap<&'a str, Logbook>,
    last_stops: BTreeMap<&'a str, Point>,
    /// The bins and jobs that a driver could not get to today.
    pub(crate) inaccessible: BTreeSet<String>,
}

impl<'a> Phones<'a> {
    /// Marks have the cluster's time, also in a playback.
    pub(super) fn read<S: Service>(scope: &Scope<'a, S>, vehicles: &[Twin<'a, FleetVehicle>]) -> Self {
        let now_s = scope.now.seconds();
        let local_clock = LocalClock::of(scope);
        let is_today = |at_s: i64| local_clock.day(at_s as f64) == local_clock.day(now_s);
        let mut links = scope.twins::<Link>();
        links.retain(|it| it.status() == Some(link::Status::Active) && district_of_short(it.full_name()) == "city");
        let linked = links.iter().filter_map(|link| Some(scope.present_name(link.vehicle()?))).collect();
        let mut phones = Self { linked, ..Self::default() };
        for twin in vehicles {
            let vehicle = twin.full_name();
            let name = record_name(&vehicle_record("logbook", &twin.key().to_string()));
            let Some(record) = scope.find::<kinds::Logbook>(&name) else { continue };
            let mut logbook = Logbook::decode(record.served(), record.inaccessible());
            logbook.retain(|_, at_s| {
                (at_s.saturating_add(UNDO_S + UNDO_DELAY_S) as f64) < now_s || scope.is_ahead(at_s as f64)
            });
            logbook.inaccessible.retain(|(_, at_s, _)| is_today(*at_s));
            let subjects = logbook.inaccessible.iter().map(|(.., subject)| scope.present_name(subject));
            phones.inaccessible.extend(subjects.map(str::to_owned));
            if logbook.served.iter().any(|(_, at_s)| is_today(*at_s)) {
                phones.last_stops.extend(record.last_stop().map(|place| (vehicle, place)));
            }
            phones.logbooks.insert(vehicle, logbook);
        }
        phones
    }

    pub(super) fn has_link(&self, vehicle: &str) -> bool {
        self.linked.contains(vehicle)
    }

    /// Where its driver has last marked a stop. `None` until one is served today.
    pub(crate) fn last_stop(&self, vehicle: &str) -> Option<Point> {
        self.last_stops.get(vehicle).copied()
    }

    pub(crate) fn served_s(&self, vehicle: &str, stop: StopId) -> Option<f64> {
        Some(self.logbooks.get(vehicle)?.served_s(stop)? as f64)
    }

    /// Includes depots and waiting places that could not be reached, since nobody else has to go there.
    pub(super) fn served(&self, vehicle: &str) -> BTreeSet<StopId> {
        let Some(logbook) = self.logbooks.get(vehicle) else { return BTreeSet::new() };
        let skipped = logbook.inaccessible.iter().filter(|(.., subject)| subject.is_empty()).map(|(id, ..)| *id);
        logbook.served.iter().map(|(id, _)| *id).chain(skipped).collect()
    }
}
