//! The streets of a town: laid out from a seed, or read from a file.
//!
//! Start at [`Streets`]. `frame`, `blocks` and `warp` lay out a town, and `generated` makes a network of it; `map` reads
//! a file instead. `districts` divides a network, and `names` names its streets. Nothing here knows devices.
mod blocks;
mod class;
mod districts;
mod draft;
mod frame;
mod generated;
mod geojson;
mod lines;
mod map;
mod metrics;
mod names;
mod network;
mod spot;
mod warp;

use std::collections::BTreeMap;

pub use class::RoadClass;
pub(crate) use lines::{BusLine, bus_lines};
pub use map::{LoadedStreets, StreetMap, StreetMapError};
pub use metrics::StreetMetrics;
use names::{Names, Situation};
pub(crate) use network::{Network, Segment};
pub(crate) use spot::Spot;

#[derive(Clone, Debug, Default)]
pub(crate) struct Streets {
    pub(crate) network: Network,
    /// By street.
    names: BTreeMap<u32, String>,
    /// Outlines of parks, woods and fields.
    open: Vec<Vec<Spot>>,
    /// Outlines of the blocks on land.
    blocks: Vec<Vec<Spot>>,
    /// Outlines of the sea and of the piers in it.
    sea: Vec<Spot>,
    piers: Vec<Vec<Spot>>,
    /// Radius of the old centre.
    pub(crate) core_m: f64,
    /// The street along the water.
    coast: Option<u32>,
    /// The streets around the centre.
    rings: Vec<u32>,
}

impl Streets {
    /// Names each street without a name, after its situation or after its class and place.
    fn name(&mut self) {
        let mut names = Names::default();
        for segment in &self.network.segments {
            let begin = self.network.line(segment)[0];
            let situation = match segment.street {
                street if Some(street) == self.coast => Situation::Coast,
                street if self.rings.contains(&street) => Situation::Ring,
                _ if begin.length() < self.core_m * 1.1 && segment.class > RoadClass::Main => Situation::OldCentre,
                _ => Situation::Other(segment.class),
            };
            self.names.entry(segment.street).or_insert_with(|| names.next(situation));
        }
    }

    pub(crate) fn name_of(&self, segment: &Segment) -> &str {
        // Streets of a file may have no name.
        self.names.get(&segment.street).map_or("", String::as_str)
    }

    /// The name of another street that meets `segment` at a crossing.
    pub(crate) fn name_across(&self, segment: &Segment, crossing: u32) -> Option<&str> {
        let meeting = self.network.segments.iter().filter(|other| other.ends.contains(&crossing));
        meeting.map(|other| self.name_of(other)).find(|name| !name.is_empty() && *name != self.name_of(segment))
    }

    /// Whether they are laid out from a seed, and not those of a real town.
    pub(crate) fn is_generated(&self) -> bool {
        self.coast.is_some()
    }

    pub(crate) fn is_at_water(&self, segment: &Segment) -> bool {
        self.coast == Some(segment.street)
    }

    /// Sorts the segments by district, and returns the district of each. `load` is the number of devices of each
    /// segment before. There may be fewer districts than `count` in a small town.
    pub(crate) fn divide(&mut self, load: &[f64], count: u32) -> Vec<u32> {
        let districts = districts::districts(&self.network, load, count);
        let order = districts::order(&self.network, &districts);
        self.network = self.network.sorted(&order);
        order.into_iter().map(|segment| districts[segment]).collect()
    }
}

#[cfg(test)]
mod tests;
