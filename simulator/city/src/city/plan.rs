//! Where a city's devices are: at which street, and in which district.
//!
//! Devices are numbered kind by kind, and within a kind district by district and street by street. Districts are
//! numbered outwards from the centre. `distribution` says how many devices of a kind a street has.
mod distribution;
mod positions;
mod titles;

use std::ops::Range;
use std::sync::Arc;

use super::preset::{Counts, LAMP_SPACING_M};
use crate::device::{DeviceIndex, Place, SimulatedDevice};
use crate::draw::{Draw, Subject};
use crate::signal::SimulatedKind;
use crate::streets::{BusLine, RoadClass, Segment, Spot, Streets, bus_lines};
use positions::Position;

/// Metres of street for each device of some kinds; the kind that needs most decides how large the town is.
const STREET_M: [(SimulatedKind, f64); 3] = [
    (SimulatedKind::Luminaire, LAMP_SPACING_M),
    (SimulatedKind::TrafficFlowSensor, 250.0),
    (SimulatedKind::TrafficSignal, 450.0),
];
const STREETS_MIN_M: f64 = 4_000.0;
/// Metres of street for each district, at least.
const DISTRICT_M: f64 = 1_500.0;
/// Low enough that a district stays far below the cluster's limit of 20,000, however the kinds are distributed.
const DEVICES_PER_DISTRICT: u32 = 5_000;
const DISTRICTS_MIN: u32 = 4;
/// A place further away from all streets belongs to no district.
const NEAR_MAX_M: f64 = 500.0;
const BUS_LINES: (u32, u32) = (2, 20);
/// Buses of a line. Assumed.
const BUSES_PER_LINE: u32 = 5;
/// Assumed, as are the next two.
const BINS_PER_TRUCK: u32 = 80;
const LAMPS_PER_VAN: u32 = 1_100;
const LAMPS_PER_STATION: u32 = 400;
/// The devices of the networks that each district has.
pub(crate) const UTILITIES: [(SimulatedKind, u32); 9] = [
    (SimulatedKind::Transformer, 1),
    (SimulatedKind::HeatPlant, 1),
    (SimulatedKind::HeatSource, 2),
    (SimulatedKind::WaterTank, 1),
    (SimulatedKind::WaterPump, 2),
    (SimulatedKind::WaterPipe, 7),
    (SimulatedKind::WaterGauge, 5),
    (SimulatedKind::Basin, 2),
    (SimulatedKind::WindTurbine, 1),
];

/// Number of a device among those of its kind, from 0.
pub(crate) type Ordinal = u32;

/// A district of a city, from 0 in the centre outwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct District(pub(crate) u32);

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    name: String,
    pub(crate) seed: u64,
    pub(crate) centre: Place,
    /// The town of [`crate::World::live`].
    pub(crate) is_live: bool,
    counts: Counts,
    /// Number of the first device of each kind.
    firsts: [u32; SimulatedKind::ALL.len()],
    town: Arc<Town>,
}

/// What many copies of a plan share.
#[derive(Debug)]
struct Town {
    streets: Streets,
    /// Length of all streets.
    streets_m: f64,
    /// By segment, in order.
    districts: Vec<District>,
    district_count: u32,
    /// By device.
    positions: Vec<Position>,
    /// The crossing of each traffic signal.
    signals: Vec<u32>,
    bus_lines: Vec<BusLine>,
    /// Each crossing with a bus stop, and the place of the stop.
    bus_stops: Vec<(u32, Position)>,
}

impl Plan {
    /// The town of `seed`. `name` is the prefix of the districts' names.
    pub(crate) fn new(name: &str, seed: u64, centre: Place, counts: Counts) -> Self {
        let of_kinds = STREET_M.into_iter().map(|(kind, street_m)| f64::from(counts.of(kind)) * street_m);
        let least_m = STREETS_MIN_M.max(f64::from(district_count(&counts)) * DISTRICT_M);
        Self::along(Streets::laid_out(seed, of_kinds.fold(least_m, f64::max)), name, seed, centre, counts)
    }

    /// The devices along given streets.
    pub(crate) fn along(streets: Streets, name: &str, seed: u64, centre: Place, counts: Counts) -> Self {
        let town = Arc::new(Town::new(streets, &counts, district_count(&counts)));
        Self { name: name.to_owned(), seed, centre, is_live: false, counts, firsts: firsts(&counts), town }
    }

    /// Adds the segments of the streets and the bus stops as devices, after all others.
    pub(crate) fn with_segments(self) -> Self {
        let count = |items: usize| u32::try_from(items).expect("fewer than 2^32");
        let counts = self.counts.with(SimulatedKind::RoadSegment, count(self.town.streets.network.segments.len()));
        let counts = counts.with(SimulatedKind::BusStop, count(self.town.bus_stops.len()));
        Self { counts, firsts: firsts(&counts), ..self }
    }

    /// Adds trucks, vans and the stations of shared vehicles, after all other devices.
    pub(crate) fn with_fleet(self) -> Self {
        let lamps = self.count(SimulatedKind::Luminaire);
        let counts = self.counts.with(SimulatedKind::FleetVehicle, self.trucks() + (lamps / LAMPS_PER_VAN).max(3));
        let counts = counts.with(SimulatedKind::SharingStation, (lamps / LAMPS_PER_STATION).max(8));
        Self { counts, firsts: firsts(&counts), ..self }
    }

    /// Adds the [`UTILITIES`], after all other devices.
    pub(crate) fn with_utilities(self) -> Self {
        let counts =
            UTILITIES.iter().fold(self.counts, |counts, (kind, each)| counts.with(*kind, each * self.districts()));
        Self { counts, firsts: firsts(&counts), ..self }
    }

    /// The devices of a kind of the preset, or of the [`UTILITIES`], in a district.
    pub(crate) fn in_district(&self, kind: SimulatedKind, district: District) -> Range<Ordinal> {
        if UTILITIES.iter().any(|(utility, _)| *utility == kind) {
            let each = self.count(kind) / self.districts();
            return district.0 * each..(district.0 + 1) * each;
        }
        let all = &self.town.positions[self.firsts[kind as usize] as usize..][..self.count(kind) as usize];
        part_of(all, district, |position| self.town.districts[position.segment as usize])
    }

    /// The first so many vehicles of the fleet collect waste.
    pub(crate) fn trucks(&self) -> u32 {
        (self.count(SimulatedKind::WasteContainer) / BINS_PER_TRUCK).max(2)
    }

    /// The prefix of the districts' names.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn device_count(&self) -> u32 {
        self.counts.total()
    }

    pub(crate) fn count(&self, kind: SimulatedKind) -> u32 {
        self.counts.of(kind)
    }

    /// The kind of a device and its number within the kind.
    pub(crate) fn role(&self, device: DeviceIndex) -> (SimulatedKind, Ordinal) {
        // A kind without devices begins where the next kind begins, so the last kind with a low enough start is the
        // right one.
        let behind = self.firsts.partition_point(|first| *first <= device.0);
        let kind = SimulatedKind::ALL[behind.saturating_sub(1)];
        (kind, device.0 - self.firsts[kind as usize])
    }

    pub(crate) fn device(&self, kind: SimulatedKind, ordinal: Ordinal) -> DeviceIndex {
        DeviceIndex(self.firsts[kind as usize] + ordinal)
    }

    /// The devices of kind `partner` that belong to a device of a less frequent kind, such as the lamps of a cabinet.
    pub(crate) fn partners(&self, kind: SimulatedKind, ordinal: Ordinal, partner: SimulatedKind) -> Range<Ordinal> {
        let [own, theirs] = self.partnered(kind, ordinal, partner);
        let start = |number: u32| {
            let offset = (u64::from(number) * theirs.len() as u64).div_ceil(own.len().max(1) as u64);
            u32::try_from(offset).map_or(u32::MAX, |offset| theirs.start + offset)
        };
        start(ordinal - own.start)..start(ordinal - own.start + 1)
    }

    /// The device of a less frequent kind `partner` to which a device belongs, such as the cabinet of a lamp.
    pub(crate) fn partner(&self, kind: SimulatedKind, ordinal: Ordinal, partner: SimulatedKind) -> Option<Ordinal> {
        let [own, theirs] = self.partnered(kind, ordinal, partner);
        let offset = scaled(ordinal - own.start, own.end - own.start, theirs.end - theirs.start)?;
        (!theirs.is_empty()).then_some(theirs.start + offset)
    }

    /// The devices of both kinds that are divided among each other. A cabinet feeds only lamps of its own district, so
    /// that the district's cabinets measure its lighting.
    fn partnered(&self, kind: SimulatedKind, ordinal: Ordinal, partner: SimulatedKind) -> [Range<Ordinal>; 2] {
        let kinds = [kind, partner];
        if kinds.contains(&SimulatedKind::Cabinet) {
            return kinds.map(|each| self.in_district(each, self.district(kind, ordinal)));
        }
        kinds.map(|each| 0..self.count(each))
    }

    pub(crate) fn district(&self, kind: SimulatedKind, ordinal: Ordinal) -> District {
        self.town.districts[self.segment_of(kind, ordinal) as usize]
    }

    pub(crate) fn districts(&self) -> u32 {
        self.town.district_count
    }

    /// The district of the nearest street; `None` if there is none near.
    pub(crate) fn district_at(&self, place: Place) -> Option<District> {
        let (spot, network) = (self.centre.to(place), &self.town.streets.network);
        let distance = |segment: &Segment| {
            let points = network.line(segment).iter();
            points.map(|point| point.distance(spot)).fold(f64::INFINITY, f64::min)
        };
        let segments = network.segments.iter().map(distance).zip(&self.town.districts);
        let nearest = segments.min_by(|one, other| one.0.total_cmp(&other.0));
        nearest.filter(|(distance_m, _)| *distance_m < NEAR_MAX_M).map(|(_, district)| *district)
    }

    /// Last part of a district's name.
    pub(crate) fn district_name(&self, district: District) -> String {
        format!("{}-{}", self.name, district.0)
    }

    /// Share of all districts that are nearer to the centre than the device's own, 0 to 1.
    pub(crate) fn remoteness(&self, kind: SimulatedKind, ordinal: Ordinal) -> f64 {
        f64::from(self.district(kind, ordinal).0) / f64::from(self.districts())
    }

    /// Whether the device is at a main or collector road.
    pub(crate) fn is_at_main_road(&self, kind: SimulatedKind, ordinal: Ordinal) -> bool {
        self.segment(kind, ordinal).class <= RoadClass::Collector
    }

    /// `{district}/{device}`
    pub(crate) fn name_of(&self, kind: SimulatedKind, ordinal: Ordinal) -> String {
        let district = self.district_name(self.district(kind, ordinal));
        format!("{district}/{}-{ordinal}", kind.name().replace('_', "-"))
    }

    /// The device as it is registered.
    pub(crate) fn describe(&self, device: DeviceIndex) -> SimulatedDevice {
        let (kind, ordinal) = self.role(device);
        let name = format!("{}-{ordinal}", kind.name().replace('_', "-"));
        let place = self.place_of(kind, ordinal);
        let record = SimulatedDevice::new(&self.district_name(self.district(kind, ordinal)), &name, kind, place);
        match kind {
            SimulatedKind::Luminaire | SimulatedKind::TrafficFlowSensor => {
                let road_type = if self.is_at_main_road(kind, ordinal) { "MAJOR_ROAD" } else { "STREET" };
                let cabinet = self.partner(kind, ordinal, SimulatedKind::Cabinet);
                let cabinet = cabinet
                    .filter(|_| kind == SimulatedKind::Luminaire)
                    .map(|cabinet| self.name_of(SimulatedKind::Cabinet, cabinet));
                record
                    .labelled("upstream", &cabinet.unwrap_or_default())
                    .labelled("street", self.town.streets.name_of(self.segment(kind, ordinal)))
                    .labelled("road_type", road_type)
                    .labelled("segment", &self.segment_of(kind, ordinal).to_string())
            }
            SimulatedKind::BusStop => record.labelled("name", self.town.streets.name_of(self.segment(kind, ordinal))),
            SimulatedKind::TrafficSignal => {
                record.labelled("crossing", &self.town.signals[ordinal as usize].to_string())
            }
            SimulatedKind::WaterPump | SimulatedKind::WaterGauge => {
                record.labelled("tank", &format!("water-tank-{}", self.district(kind, ordinal).0))
            }
            SimulatedKind::Basin if ordinal.is_multiple_of(2) => {
                record.labelled("downstream", &format!("basin-{}", ordinal + 1))
            }
            _ => record,
        }
    }

    pub(crate) fn place_of(&self, kind: SimulatedKind, ordinal: Ordinal) -> Place {
        self.centre.moved(self.beside_street(kind, ordinal))
    }

    /// Number of the segment at which the device is.
    pub(crate) fn segment_of(&self, kind: SimulatedKind, ordinal: Ordinal) -> u32 {
        self.position(kind, ordinal).segment
    }

    pub(crate) fn segment(&self, kind: SimulatedKind, ordinal: Ordinal) -> &Segment {
        &self.town.streets.network.segments[self.segment_of(kind, ordinal) as usize]
    }

    /// The crossing of a traffic signal.
    pub(crate) fn crossing(&self, signal: Ordinal) -> u32 {
        self.town.signals[signal as usize]
    }

    /// Cars per hour in each direction of a street, the mean over a week.
    pub(crate) fn cars_per_h(&self, segment: u32) -> f64 {
        let segment = &self.town.streets.network.segments[segment as usize];
        let (least, most) = match segment.class {
            RoadClass::Motorway => (800.0, 1_400.0),
            RoadClass::Main => (200.0, 440.0),
            RoadClass::Collector => (100.0, 240.0),
            RoadClass::Local => (15.0, 60.0),
        };
        Draw::new(self.seed, Subject::Street, segment.street, 3).between(least, most)
    }

    pub(crate) fn streets(&self) -> &Streets {
        &self.town.streets
    }

    /// Length of all streets.
    pub(crate) fn streets_m(&self) -> f64 {
        self.town.streets_m
    }

    /// A point in the middle of a street, at `share` (0 to 1) of the list of segments.
    pub(crate) fn street_point(&self, share: f64) -> Place {
        let network = &self.town.streets.network;
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of the list's length")]
        let number = (share * network.segments.len() as f64) as usize;
        let segment = &network.segments[number.min(network.segments.len() - 1)];
        self.centre.moved(network.at(segment, segment.length_m / 2.0).0)
    }

    /// The place of a bus at `share` (0 to 1) of its line, and the direction there as metres north and east. `None` if
    /// the town has no bus line.
    pub(crate) fn on_bus_line(&self, bus: Ordinal, share: f64) -> Option<(Place, (f64, f64))> {
        let line = self.town.bus_lines.get(self.bus_line_number(bus) as usize - 1)?;
        let (spot, heading) = line.at(share);
        Some((self.centre.moved(spot), (heading.north, heading.east)))
    }

    /// Number of a bus's line, from 1.
    pub(crate) fn bus_line_number(&self, bus: Ordinal) -> u32 {
        let lines = u32::try_from(self.town.bus_lines.len()).unwrap_or(u32::MAX);
        bus % lines.max(1) + 1
    }

    pub(crate) fn bus_lines(&self) -> &[BusLine] {
        &self.town.bus_lines
    }

    /// The bus stop at a crossing that has one.
    pub(crate) fn bus_stop(&self, crossing: u32) -> Ordinal {
        let place = self.town.bus_stops.iter().position(|(known, _)| *known == crossing);
        u32::try_from(place.expect("every stop of a line is known")).expect("fewer than 2^32")
    }

    fn position(&self, kind: SimulatedKind, ordinal: Ordinal) -> Position {
        let middle = |segment| Position::middle(&self.town.streets.network, segment);
        let segments = self.count(SimulatedKind::RoadSegment);
        match kind {
            SimulatedKind::RoadSegment => middle(ordinal),
            SimulatedKind::BusStop => self.town.bus_stops[ordinal as usize].1,
            // All have one depot, outside of the centre.
            SimulatedKind::FleetVehicle => middle(segments * 7 / 8),
            SimulatedKind::SharingStation => middle(scaled(ordinal, self.count(kind), segments).unwrap_or(0)),
            _ => self.town.positions.get(self.device(kind, ordinal).as_usize()).copied().unwrap_or_else(|| {
                // Utilities are spread over their district, each kind at other streets.
                let each = self.count(kind) / self.districts();
                let own = part_of(&self.town.districts, District(ordinal / each), |district| *district);
                let count = (own.end - own.start).max(1);
                middle(own.start + (ordinal % each * count / each + kind as u32) % count)
            }),
        }
    }

    /// Lamps are at the edge of the street, homes behind it.
    fn beside_street(&self, kind: SimulatedKind, ordinal: Ordinal) -> Spot {
        let position = self.position(kind, ordinal);
        let segment = &self.town.streets.network.segments[position.segment as usize];
        let (spot, heading) = self.town.streets.network.at(segment, f64::from(position.along_m));
        let side = if ordinal.is_multiple_of(2) { 1.0 } else { -1.0 };
        let away_m = match kind {
            SimulatedKind::TrafficFlowSensor
            | SimulatedKind::Bus
            | SimulatedKind::BusStop
            | SimulatedKind::FleetVehicle
            | SimulatedKind::RoadSegment => 0.0,
            SimulatedKind::Luminaire => 5.0,
            SimulatedKind::ElectricityMeter
            | SimulatedKind::HeatMeter
            | SimulatedKind::WaterMeter
            | SimulatedKind::Solar
            | SimulatedKind::Building => 16.0 * side,
            _ => 6.0 * side,
        };
        spot + heading.left() * away_m
    }
}

impl Town {
    /// Places the devices along `streets`, in about this many districts.
    fn new(mut streets: Streets, counts: &Counts, districts: u32) -> Self {
        let load = positions::load(&streets, counts);
        let districts: Vec<District> = streets.divide(&load, districts).into_iter().map(District).collect();
        let (positions, signals) = positions::positions(&streets, &districts, counts);
        let buses = counts.of(SimulatedKind::Bus);
        let lines = (buses / BUSES_PER_LINE).clamp(BUS_LINES.0, BUS_LINES.1);
        let bus_lines = bus_lines(&streets.network, lines.min(buses));
        let bus_stops = positions::bus_stops(&streets.network, &bus_lines);
        let district_count = districts.last().map_or(1, |last| last.0 + 1);
        Self {
            streets_m: streets.network.length_m(),
            streets,
            districts,
            district_count,
            positions,
            signals,
            bus_lines,
            bus_stops,
        }
    }
}

/// Number of the first device of each kind.
fn firsts(counts: &Counts) -> [u32; SimulatedKind::ALL.len()] {
    let mut next = 0;
    SimulatedKind::ALL.map(|kind| {
        next += counts.of(kind);
        next - counts.of(kind)
    })
}

/// The indexes of a district's items; `all` are sorted by district.
fn part_of<T>(all: &[T], district: District, of: impl Fn(&T) -> District) -> Range<u32> {
    let before = |district| u32::try_from(all.partition_point(|item| of(item) < district)).expect("fewer than 2^32");
    before(district)..before(District(district.0 + 1))
}

fn district_count(counts: &Counts) -> u32 {
    counts.total().div_ceil(DEVICES_PER_DISTRICT).max(DISTRICTS_MIN)
}

/// Maps item `number` of `count` to one of `others` items, in order; `None` if `count` is 0.
fn scaled(number: u32, count: u32, others: u32) -> Option<u32> {
    let place = (u64::from(number) * u64::from(others)).checked_div(u64::from(count))?;
    u32::try_from(place).ok()
}

#[cfg(test)]
mod tests;
