//! The place of each device: a segment, and a position along it.
use std::collections::BTreeSet;

use super::distribution::Distribution;
use super::{District, Ordinal, part_of};
use crate::city::preset::Counts;
use crate::signal::SimulatedKind;
use crate::streets::{BusLine, Network, RoadClass, Streets};

/// Between two crossings with signals. Where a road has two carriageways, one junction has several crossings.
const SIGNALS_APART_M: f64 = 90.0;

/// A town with as many of these as districts has one in each, so that each district can dim and measure its lamps.
const LIGHTING_NEEDS: [SimulatedKind; 2] = [SimulatedKind::Cabinet, SimulatedKind::TrafficFlowSensor];

/// Where a device is.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Position {
    pub(crate) segment: u32,
    /// From the segment's first end.
    pub(crate) along_m: f32,
}

impl Position {
    pub(super) fn middle(network: &Network, segment: u32) -> Self {
        #[expect(clippy::cast_possible_truncation, reason = "centimetres are enough")]
        let along_m = (network.segments[segment as usize].length_m / 2.0) as f32;
        Self { segment, along_m }
    }

    fn at_crossing(network: &Network, segment: u32, crossing: u32) -> Self {
        let street = &network.segments[segment as usize];
        #[expect(clippy::cast_possible_truncation, reason = "centimetres are enough")]
        let along_m = if street.ends[0] == crossing { 0.0 } else { street.length_m as f32 };
        Self { segment, along_m }
    }
}

/// The crossings at which buses stop, in the order of their segments, each with a place at one of its streets.
pub(super) fn bus_stops(network: &Network, lines: &[BusLine]) -> Vec<(u32, Position)> {
    let crossings: BTreeSet<u32> = lines.iter().flat_map(|line| &line.stops).map(|(_, crossing)| *crossing).collect();
    let meetings = network.meetings();
    let stop = |crossing: u32| {
        let segment = meetings[crossing as usize].iter().copied().min().expect("a line leads to the crossing");
        (crossing, Position::at_crossing(network, segment, crossing))
    };
    let mut stops: Vec<_> = crossings.into_iter().map(stop).collect();
    stops.sort_by_key(|(crossing, position)| (position.segment, *crossing));
    stops
}

/// Expected number of devices at each segment.
pub(super) fn load(streets: &Streets, counts: &Counts) -> Vec<f64> {
    let mut load = vec![0.0; streets.network.segments.len()];
    for distribution in Distribution::ALL {
        let kinds = SimulatedKind::ALL.into_iter().filter(|kind| Distribution::of(*kind) == distribution);
        let devices: f64 = kinds.map(|kind| f64::from(counts.of(kind))).sum();
        let weights: Vec<f64> =
            streets.network.segments.iter().map(|segment| distribution.weight(streets, segment, false)).collect();
        let sum: f64 = weights.iter().sum();
        if sum > 0.0 {
            load.iter_mut().zip(&weights).for_each(|(load, weight)| *load += devices * weight / sum);
        }
    }
    load
}

/// The places of all devices, numbered kind by kind, and the crossing of each traffic signal. `districts` has the
/// district of each segment, in order.
pub(super) fn positions(streets: &Streets, districts: &[District], counts: &Counts) -> (Vec<Position>, Vec<u32>) {
    let sums: Vec<Vec<f64>> =
        Distribution::ALL.into_iter().map(|distribution| sums(distribution, streets, districts)).collect();
    let signals = signals(&streets.network, counts.of(SimulatedKind::TrafficSignal));
    let district_count = districts.last().map_or(1, |last| last.0 + 1);
    let is_small_town = counts.of(SimulatedKind::Cabinet) == district_count;
    let mut positions = Vec::new();
    for kind in SimulatedKind::ALL {
        let sums = &sums[Distribution::of(kind) as usize];
        if kind == SimulatedKind::TrafficSignal {
            positions.extend(signals.iter().map(|(position, _)| *position));
        } else if is_small_town && LIGHTING_NEEDS.contains(&kind) && counts.of(kind) == district_count {
            for district in (0..district_count).map(District) {
                spread(&sums_within(district, sums, districts), &streets.network, 1, &mut positions);
            }
        } else {
            spread(sums, &streets.network, counts.of(kind), &mut positions);
        }
    }
    (positions, signals.into_iter().map(|(_, crossing)| crossing).collect())
}

/// The sum of a distribution's weights up to and including each segment.
fn sums(distribution: Distribution, streets: &Streets, districts: &[District]) -> Vec<f64> {
    let mut sum = 0.0;
    let segments = streets.network.segments.iter().enumerate();
    let sums = segments.map(|(number, segment)| {
        let is_first = number == 0 || districts[number - 1] != districts[number];
        sum += distribution.weight(streets, segment, is_first);
        sum
    });
    sums.collect()
}

/// The same sums if only the segments of one district have a weight.
fn sums_within(district: District, sums: &[f64], districts: &[District]) -> Vec<f64> {
    let own = part_of(districts, district, |each| *each);
    let before = |segment: u32| sums[..segment as usize].last().copied().unwrap_or_default();
    sums.iter().map(|sum| sum.clamp(before(own.start), before(own.end)) - before(own.start)).collect()
}

/// Appends the places of `count` devices, spread evenly by weight.
fn spread(sums: &[f64], network: &Network, count: Ordinal, positions: &mut Vec<Position>) {
    let step = sums.last().copied().unwrap_or_default() / f64::from(count.max(1));
    let mut segment = 0;
    for ordinal in 0..count {
        let place = (f64::from(ordinal) + 0.5) * step;
        while sums[segment] < place && segment + 1 < sums.len() {
            segment += 1;
        }
        let begin = if segment == 0 { 0.0 } else { sums[segment - 1] };
        let share = ((place - begin) / (sums[segment] - begin).max(f64::MIN_POSITIVE)).clamp(0.0, 1.0);
        #[expect(clippy::cast_possible_truncation, reason = "centimetres are enough")]
        let along_m = (share * network.segments[segment].length_m) as f32;
        positions.push(Position { segment: u32::try_from(segment).expect("fewer than 2^32"), along_m });
    }
}

/// The busiest `count` crossings, in the order of the segments, with a place on one of their streets.
fn signals(network: &Network, count: Ordinal) -> Vec<(Position, u32)> {
    let meetings = network.meetings();
    let importance = |crossing: u32| {
        let classes = meetings[crossing as usize].iter().map(|segment| network.segments[*segment as usize].class);
        let arms = classes.map(|class| match class {
            // Motorways have no signals.
            RoadClass::Motorway => 0,
            RoadClass::Main => 8,
            RoadClass::Collector => 4,
            RoadClass::Local => 1,
        });
        arms.sum::<u32>()
    };
    let mut crossings: Vec<u32> = (0..).zip(&meetings).filter(|(_, arms)| arms.len() > 2).map(|(one, _)| one).collect();
    if crossings.is_empty() {
        crossings.push(0);
    }
    crossings.sort_by_key(|crossing| (std::cmp::Reverse(importance(*crossing)), meetings[*crossing as usize][0]));
    let mut chosen: Vec<u32> = Vec::new();
    for crossing in &crossings {
        let at = network.crossings[*crossing as usize];
        let is_apart = |other: &u32| network.crossings[*other as usize].distance(at) >= SIGNALS_APART_M;
        if chosen.len() < count as usize && chosen.iter().all(is_apart) {
            chosen.push(*crossing);
        }
    }
    // In a town that is too small, the others are nearer, and at last several share a crossing.
    let others = crossings.iter().filter(|crossing| !chosen.contains(crossing)).chain(crossings.iter().cycle());
    let others: Vec<u32> = others.copied().take(count as usize - chosen.len()).collect();
    chosen.extend(others);
    chosen.sort_by_key(|crossing| meetings[*crossing as usize][0]);
    let position = |crossing: u32| Position::at_crossing(network, meetings[crossing as usize][0], crossing);
    chosen.into_iter().map(|crossing| (position(crossing), crossing)).collect()
}
