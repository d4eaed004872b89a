//! Stations of shared bicycles and scooters. People ride towards the centre in the morning, and back later. All numbers
//! are assumed.
use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_conventions::Point;
use kvarter_routing::{Action, Stop};

use crate::causes::Causes;
use crate::city::plan::{Ordinal, Plan};
use crate::draw::{Draw, Subject};
use crate::signal::SimulatedKind;

/// For each station and hour, when the usual number of people is out.
const RENTALS: f64 = 1.5;
const WITH_THE_FLOW: f64 = 0.8;

#[derive(Clone, Debug, Default)]
pub(crate) struct Stations {
    /// By ordinal, which rises from the centre outwards.
    pub(crate) vehicles: Vec<u32>,
    places: Vec<Point>,
    /// In vans, by job.
    moving: BTreeMap<String, u32>,
}

impl Stations {
    /// They are marked areas, so people leave vehicles at a full one, too.
    pub(crate) const CAPACITY: u32 = 20;

    pub(super) fn new(plan: &Plan) -> Self {
        let all = 0..plan.count(SimulatedKind::SharingStation);
        let vehicles =
            all.clone().map(|station| Draw::new(plan.seed, Subject::Rental, station, 0).below(Self::CAPACITY + 1));
        let places = all.map(|station| plan.place_of(SimulatedKind::SharingStation, station).point());
        Self { vehicles: vehicles.collect(), places: places.collect(), moving: BTreeMap::new() }
    }

    pub(crate) fn has_scooters(station: Ordinal) -> bool {
        station % 2 == 1
    }

    /// The rides of a minute, which take no time. Returns how many people found no vehicle.
    pub(super) fn rent(&mut self, seed: u64, at: Timestamp, causes: &Causes) -> u32 {
        let (count, mut missed) = (u32::try_from(self.vehicles.len()).expect("fewer than 2^32"), 0);
        let mut draw = Draw::new(seed, Subject::Rental, 0, at.as_second());
        for one in 0..count {
            if draw.chance(RENTALS * causes.people / 60.0) {
                let other = 2 * draw.below(count / 2) + u32::from(Self::has_scooters(one));
                let (inner, outer) = (one.min(other) as usize, one.max(other) as usize);
                let (from, to) = if draw.chance(WITH_THE_FLOW) == (causes.local.hour < 14.0) {
                    (outer, inner)
                } else {
                    (inner, outer)
                };
                let taken = self.vehicles[from].min(1);
                self.vehicles[from] -= taken;
                self.vehicles[to] += taken;
                missed += 1 - taken;
            }
        }
        missed
    }

    /// A crew loads or unloads vehicles, if the stop is at a station.
    pub(super) fn serve(&mut self, stop: &Stop) {
        let Some(station) = self.places.iter().position(|place| place.distance_m(stop.place) < 2.0) else { return };
        if stop.action == Action::PickUp {
            let taken = self.vehicles[station].min(stop.quantity);
            self.vehicles[station] -= taken;
            *self.moving.entry(stop.subject.clone()).or_default() += taken;
        } else {
            self.vehicles[station] += self.moving.remove(&stop.subject).unwrap_or(0);
        }
    }
}
