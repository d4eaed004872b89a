//! The streets of a town as others see them, and those of a real town, which `kvarter-geo` reads from a file.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kvarter_geo::Crs;
use kvarter_geo::streets::{Position, StreetClass, StreetFile, StreetFileError, StreetNetwork, StreetOptions};

use super::class::RoadClass;
use super::network::{Network, number};
use super::spot::Spot;
use super::{StreetMetrics, Streets};
use crate::city::preset::LAMP_SPACING_M;
use crate::device::Place;

/// A town has less than this from one end to the other.
const EXTENT_MAX_KM: f64 = 80.0;
/// The old centre is where most crossings are within squares of this size; and its radius, metres.
const CENTRE_M: f64 = 300.0;
const CORE_M: f64 = 340.0;

#[derive(Debug, thiserror::Error)]
pub enum StreetMapError {
    #[error(transparent)]
    File(#[from] StreetFileError),
    #[error("{} covers {km:.0} km, more than {EXTENT_MAX_KM:.0}: cut out one town", file.display())]
    TooWide { file: PathBuf, km: f64 },
}

/// The streets of a town. Cheap to clone.
#[derive(Clone, Debug)]
pub struct StreetMap {
    pub(crate) streets: Arc<Streets>,
    pub(crate) centre: Place,
}

/// The streets of a real town.
#[derive(Clone, Debug)]
pub struct LoadedStreets {
    pub file: PathBuf,
    pub map: StreetMap,
    /// What was left out or repaired, a line for each thing.
    pub notes: Vec<String>,
    /// Whether the file has longitudes and latitudes, and no projection.
    pub is_in_degrees: bool,
}

impl LoadedStreets {
    /// Keeps the largest connected part of the file's streets. All are open in both directions.
    pub fn load(file: &Path) -> Result<Self, StreetMapError> {
        let read = StreetFile::read(file, &StreetOptions::default())?.network([]);
        let [west, south, east, north] = read.summary.extent;
        let middle = Place { latitude: south.midpoint(north), longitude: west.midpoint(east) };
        let corner = middle.to(Place { latitude: north, longitude: east });
        let km = 2.0 * corner.east.max(corner.north) / 1_000.0;
        if km > EXTENT_MAX_KM {
            return Err(StreetMapError::TooWide { file: file.to_owned(), km });
        }
        let map = StreetMap::new(&read, middle);
        let mut notes = read.summary.notes();
        let (all, kept) = (read.segments.len(), map.streets.network.segments.len());
        if kept < all {
            notes.push(format!("segments left out, since they are not connected to the rest: {} of {all}", all - kept));
        }
        let notes = notes.iter().map(|note| format!("{}: {note}", file.display())).collect();
        Ok(Self { file: file.to_owned(), map, notes, is_in_degrees: read.summary.crs == Crs::WGS84.to_string() })
    }
}

impl StreetMap {
    /// Streets as lines of points, each metres east and north of the centre.
    pub fn lines(&self) -> impl Iterator<Item = (RoadClass, Vec<[f64; 2]>)> {
        let network = &self.streets.network;
        network.segments.iter().map(|segment| (segment.class, outline(network.line(segment))))
    }

    /// Outlines of parks, woods and fields; none for a file.
    pub fn open_land(&self) -> impl Iterator<Item = Vec<[f64; 2]>> {
        self.streets.open.iter().map(|area| outline(area))
    }

    /// Outline of the sea; empty for a file.
    pub fn sea(&self) -> Vec<[f64; 2]> {
        outline(&self.streets.sea)
    }

    /// Outlines of piers in the sea; none for a file.
    pub fn piers(&self) -> impl Iterator<Item = Vec<[f64; 2]>> {
        self.streets.piers.iter().map(|pier| outline(pier))
    }

    pub fn metrics(&self) -> StreetMetrics {
        StreetMetrics::of(&self.streets.network)
    }

    /// Number of lamps along the streets.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
    pub(crate) fn lamps(&self) -> u32 {
        (self.streets.network.length_m() / LAMP_SPACING_M) as u32
    }

    fn new(read: &StreetNetwork, middle: Place) -> Self {
        let at_middle = network(read, middle).connected();
        let centre = middle.moved(densest(&at_middle));
        let network = network(read, centre).connected();
        let name = |street: u32| read.streets[street as usize].name.clone().unwrap_or_default();
        let names = network.segments.iter().map(|segment| (segment.street, name(segment.street))).collect();
        let streets = Streets { network, names, core_m: CORE_M, ..Streets::default() };
        Self { streets: Arc::new(streets), centre }
    }
}

fn outline(points: &[Spot]) -> Vec<[f64; 2]> {
    points.iter().map(|spot| [spot.east, spot.north]).collect()
}

fn place(position: Position) -> Place {
    Place { latitude: position.latitude(), longitude: position.longitude() }
}

/// The network in metres from `centre`. Streets with the same name have the number of the first of them.
fn network(read: &StreetNetwork, centre: Place) -> Network {
    let mut network = Network::default();
    let mut crossings = BTreeMap::new();
    let mut named = BTreeMap::new();
    for segment in &read.segments {
        let tags = &read.streets[segment.street];
        let street = tags.name.as_ref().map_or(segment.street, |name| *named.entry(name).or_insert(segment.street));
        let ends =
            segment.ends().map(|end| *crossings.entry(end).or_insert_with(|| network.cross(centre.to(place(end)))));
        let line: Vec<Spot> = segment.line.iter().map(|position| centre.to(place(*position))).collect();
        let class = match tags.class {
            StreetClass::Motorway => RoadClass::Motorway,
            StreetClass::Main => RoadClass::Main,
            StreetClass::Collector => RoadClass::Collector,
            StreetClass::Local | StreetClass::Service => RoadClass::Local,
        };
        network.add(class, number(street), ends, &line);
    }
    network
}

/// The middle of the area with most crossings.
fn densest(network: &Network) -> Spot {
    #[expect(clippy::cast_possible_truncation, reason = "a town has fewer squares")]
    let square = |spot: &Spot| ((spot.east / CENTRE_M).floor() as i64, (spot.north / CENTRE_M).floor() as i64);
    let mut squares: BTreeMap<(i64, i64), (Spot, u32)> = BTreeMap::new();
    for crossing in &network.crossings {
        let (sum, count) = squares.entry(square(crossing)).or_default();
        (*sum, *count) = (*sum + *crossing, *count + 1);
    }
    let around = |(east, north): (i64, i64)| {
        let beside = (-1..=1).flat_map(|right| (-1..=1).map(move |up| (east + right, north + up)));
        let found = beside.filter_map(|square| squares.get(&square));
        found.fold((Spot::CENTRE, 0), |(sum, count), (spot, crossings)| (sum + *spot, count + crossings))
    };
    let best = squares.keys().map(|square| around(*square)).max_by_key(|(_, count)| *count);
    best.map_or(Spot::CENTRE, |(sum, count)| sum * (1.0 / f64::from(count.max(1))))
}

#[cfg(test)]
mod tests;
