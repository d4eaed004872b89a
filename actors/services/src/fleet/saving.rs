//! Estimates how much less the vans drive for new jobs than if the nearest van made a separate trip for each.

use std::collections::BTreeSet;

use kvarter_conventions::Point;
use kvarter_routing::{Action, DETOUR, Stop};

use crate::dispatch::Roster;

/// `jobs` are on tours. `posted_m`: the straight ways of idle vans, which the baseline does not drive.
pub(super) fn saved_m(roster: &Roster<'_>, jobs: &BTreeSet<&str>, posted_m: f64) -> f64 {
    let is_new = |stop: &&Stop| jobs.contains(stop.subject.as_str());
    let mut saved_m = -posted_m;
    for crew in &roster.crews {
        let without_new_m = length_m(crew.place, crew.ahead.iter().filter(|stop| !is_new(stop)));
        saved_m -= length_m(crew.place, &crew.ahead) - without_new_m;
        for delivery in crew.ahead.iter().filter(is_new).filter(|stop| stop.action == Action::Deliver) {
            let trip: Vec<&Stop> = crew.ahead.iter().filter(|stop| stop.subject == delivery.subject).collect();
            let vans = roster.crews.iter().filter(|van| van.is_on_duty && van.may_enter(trip[0].place));
            let lengths_m = vans.map(|van| length_m(van.place, trip.iter().copied()));
            saved_m += lengths_m.fold(length_m(crew.place, trip.iter().copied()), f64::min);
        }
    }
    DETOUR * saved_m
}

/// Along straight lines.
fn length_m<'a>(start: Point, stops: impl IntoIterator<Item = &'a Stop>) -> f64 {
    let mut here = start;
    let mut length_m = 0.0;
    for stop in stops {
        length_m += here.distance_m(stop.place);
        here = stop.place;
    }
    length_m
}
