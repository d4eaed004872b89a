//! Bus lines: from one end of the town to the other, over main and collector roads.
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use super::class::RoadClass;
use super::network::{Network, number as number_of};
use super::spot::Spot;

/// Metres between two stops, at least; a stop of another line is used where there is one. Assumed.
const STOPS_APART_M: f64 = 450.0;
const SHARED_STOPS_APART_M: f64 = 300.0;

/// The way of a line, with the metres driven up to each point.
#[derive(Clone, Debug)]
pub(crate) struct BusLine {
    points: Vec<(f64, Spot)>,
    /// The crossings at which it stops, with the metres driven up to each.
    pub(crate) stops: Vec<(f64, u32)>,
}

impl BusLine {
    pub(crate) fn length_m(&self) -> f64 {
        self.points.last().map_or(0.0, |(driven_m, _)| *driven_m)
    }

    /// The place at `share` (0 to 1) of the way, and the direction there.
    pub(crate) fn at(&self, share: f64) -> (Spot, Spot) {
        let driven_m = self.length_m() * share;
        let behind = self.points.partition_point(|(place, _)| *place <= driven_m).clamp(1, self.points.len() - 1);
        let ((begin_m, from), (end_m, to)) = (self.points[behind - 1], self.points[behind]);
        (from.towards(to, ((driven_m - begin_m) / (end_m - begin_m).max(1.0)).clamp(0.0, 1.0)), (to - from).unit())
    }
}

/// `count` lines, each from the outermost crossing in some direction to the one on the other side. There are fewer if
/// the town has no way between them.
pub(crate) fn bus_lines(network: &Network, count: u32) -> Vec<BusLine> {
    let meetings = network.meetings();
    let is_served = |segment: u32| network.segments[segment as usize].class <= RoadClass::Collector;
    let stops = |heading: Spot| {
        let served =
            (0..network.crossings.len()).filter(|crossing| meetings[*crossing].iter().any(|one| is_served(*one)));
        served.max_by(|one, other| {
            network.crossings[*one].dot(heading).total_cmp(&network.crossings[*other].dot(heading))
        })
    };
    let mut shared = BTreeSet::new();
    let mut line = |number: u32| {
        let turn = f64::from(number) / f64::from(count) * 0.5;
        let (from, to) = (stops(Spot::heading(turn))?, stops(Spot::heading(turn + 0.5))?);
        let (mut points, mut crossings): (Vec<(f64, Spot)>, _) = (Vec::new(), vec![(0.0, number_of(from))]);
        for (segment, is_forward) in way(network, &meetings, from, to, is_served)? {
            let line = network.line(&network.segments[segment as usize]);
            let mut add = |spot: &Spot| {
                let driven_m = points.last().map_or(0.0, |(driven_m, last)| driven_m + last.distance(*spot));
                points.push((driven_m, *spot));
            };
            if is_forward {
                line.iter().for_each(&mut add)
            } else {
                line.iter().rev().for_each(&mut add)
            }
            let end = network.segments[segment as usize].ends[usize::from(is_forward)];
            crossings.push((points.last().map_or(0.0, |(driven_m, _)| *driven_m), end));
        }
        let stops = stops_along(&crossings, &shared);
        shared.extend(stops.iter().map(|(_, crossing)| *crossing));
        (points.len() > 1).then_some(BusLine { points, stops })
    };
    (0..count).filter_map(&mut line).collect()
}

/// The crossings at which a line stops: the first, the last, and some between. `shared` has the stops of other lines.
fn stops_along(crossings: &[(f64, u32)], shared: &BTreeSet<u32>) -> Vec<(f64, u32)> {
    let end_m = crossings.last().map_or(0.0, |(driven_m, _)| *driven_m);
    let mut stops: Vec<(f64, u32)> = crossings.first().copied().into_iter().collect();
    for (driven_m, crossing) in crossings.iter().copied() {
        let apart_m = if shared.contains(&crossing) { SHARED_STOPS_APART_M } else { STOPS_APART_M };
        let since_m = driven_m - stops.last().map_or(0.0, |(driven_m, _)| *driven_m);
        if since_m >= apart_m && end_m - driven_m >= SHARED_STOPS_APART_M {
            stops.push((driven_m, crossing));
        }
    }
    stops.extend(crossings.last().filter(|_| crossings.len() > 1));
    stops
}

/// The shortest way over some segments, each with whether it is driven from its first end.
fn way(
    network: &Network,
    meetings: &[Vec<u32>],
    from: usize,
    to: usize,
    is_open: impl Fn(u32) -> bool,
) -> Option<Vec<(u32, bool)>> {
    let mut reached: Vec<Option<(u32, bool)>> = vec![None; meetings.len()];
    let mut best = vec![u64::MAX; meetings.len()];
    best[from] = 0;
    let mut open = BinaryHeap::from([Reverse((0, from))]);
    while let Some(Reverse((driven, crossing))) = open.pop() {
        if crossing == to {
            break;
        }
        for number in meetings[crossing].iter().copied().filter(|segment| is_open(*segment)) {
            let segment = &network.segments[number as usize];
            let is_forward = segment.ends[0] as usize == crossing;
            let end = segment.ends[usize::from(is_forward)] as usize;
            #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "millimetres of a street")]
            let next = driven + (segment.length_m * 1_000.0) as u64 + 1;
            if next < best[end] {
                (best[end], reached[end]) = (next, Some((number, is_forward)));
                open.push(Reverse((next, end)));
            }
        }
    }
    let (mut way, mut crossing) = (Vec::new(), to);
    while crossing != from {
        let (number, is_forward) = reached[crossing]?;
        way.push((number, is_forward));
        crossing = network.segments[number as usize].ends[usize::from(!is_forward)] as usize;
    }
    way.reverse();
    Some(way)
}
