//! Twins that a service of the city asks for, beside the kinds that it declares.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_conventions::Point;

#[derive(Clone, Debug, Default)]
pub struct Lookups {
    /// `{district}/{device}`. These twins are read as they are now, closed records too.
    pub names: BTreeSet<String>,
    /// By kind: the centre and the radius in metres of a circle, whose twins are listed.
    pub areas: BTreeMap<String, (Point, f64)>,
}

impl Lookups {
    /// Widens the kind's circle to contain this one.
    pub fn add_area(&mut self, kind: &str, place: Point, radius_m: f64) {
        let (centre, reach_m) = self.areas.entry(kind.to_owned()).or_insert((place, radius_m));
        *reach_m = reach_m.max(centre.distance_m(place) + radius_m);
    }

    pub(crate) fn contains(&self, twin: &crate::Identity<'_>) -> bool {
        let area = self.areas.get(twin.kind).zip(twin.location);
        self.names.contains(twin.name)
            || area.is_some_and(|((centre, reach_m), place)| centre.distance_m(place) <= *reach_m)
    }
}
