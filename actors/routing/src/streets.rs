//! Shortest ways between any places, along streets.
//!
//! A way leads against a one-way street only if there is no other, as where a map ends.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::Arc;

use kvarter_conventions::Point;

use crate::geometry::Area;

/// Vehicles join a street at marks, which are this far apart.
const MARKS_APART_M: f64 = 20.0;
/// Marks between two points of a line. Bounds the memory for a line with a wrong point.
const MARKS_MAX: f64 = 100.0;
/// Places this near to a street are served from it.
const KERB_M: f64 = 30.0;
/// Places further from all streets are not on the map.
const NEAR_MAX_M: f64 = 500.0;
/// Without streets between two places, the way is so many times the straight line. Assumed.
pub const DETOUR: f64 = 1.3;
/// A barred street counts as so many times its length, so that a vehicle which is on one still finds a way out.
const BARRED: f64 = 20.0;
/// A map that has no legal way to a place lacks some street. The way is then estimated with each metre against a
/// one-way street counting as so many. Assumed.
const WRONG_WAY: f64 = 5.0;
/// Metres for a unit of [`Point::latitude_e7`].
const LATITUDE_E7_M: f64 = 0.011_119;

/// A street between two crossings.
#[derive(Clone, Debug)]
pub struct Street {
    /// Any numbers; streets with the same one meet there.
    pub crossings: [i64; 2],
    pub line: Vec<Point>,
    /// Vehicles may drive only from the first point to the last.
    pub is_one_way: bool,
}

/// A network of streets, which may be empty. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Streets {
    graph: Arc<Graph>,
    barred: Arc<[Area]>,
    /// By edge, what a metre counts.
    weights: Arc<[f64]>,
}

#[derive(Debug, Default)]
struct Graph {
    edges: Vec<Edge>,
    /// The edges at each crossing.
    meetings: Vec<Vec<usize>>,
    /// From south to north, each with its edge and its index there.
    marks: Vec<(Point, usize, usize)>,
}

#[derive(Debug)]
struct Edge {
    ends: [usize; 2],
    length_m: f64,
    is_one_way: bool,
    /// Each with the metres from the first end.
    marks: Vec<(Point, f64)>,
}

/// Where a place joins the streets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access {
    edge: usize,
    mark: usize,
    along_m: f64,
    aside_m: f64,
}

/// The length of a way. Of two ways, the one with less driving against one-way streets is shorter in any case.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
struct Length {
    wrong_way_m: f64,
    total_m: f64,
}

/// For each crossing: its distance from somewhere, and the edge by which it is reached unless it is reached directly.
type Tree = Vec<(Length, Option<usize>)>;

impl Streets {
    pub fn new(streets: impl IntoIterator<Item = Street>) -> Self {
        let (mut graph, mut numbers) = (Graph::default(), BTreeMap::new());
        for (edge, street) in streets.into_iter().filter(|street| street.line.len() > 1).enumerate() {
            let ends = street.crossings.map(|crossing| {
                let next = numbers.len();
                *numbers.entry(crossing).or_insert(next)
            });
            graph.meetings.resize(numbers.len(), Vec::new());
            ends.iter().for_each(|end| graph.meetings[*end].push(edge));
            let marks = marks(&street.line);
            graph.marks.extend(marks.iter().enumerate().map(|(mark, (point, _))| (*point, edge, mark)));
            graph.edges.push(Edge { ends, length_m: marks[marks.len() - 1].1, is_one_way: street.is_one_way, marks });
        }
        graph.marks.sort_by_key(|(point, ..)| point.latitude_e7);
        Self { weights: vec![1.0; graph.edges.len()].into(), graph: Arc::new(graph), barred: Arc::default() }
    }

    /// The same streets for a vehicle that must not enter these areas.
    #[must_use]
    pub fn avoiding(&self, barred: &[Area]) -> Self {
        let streets = Self { barred: barred.into(), ..self.clone() };
        let is_open = |edge: &Edge| edge.marks.iter().all(|(point, _)| streets.admits(*point));
        let weights = self.graph.edges.iter().map(|edge| if is_open(edge) { 1.0 } else { BARRED }).collect();
        Self { weights, ..streets }
    }

    /// Whether a place is outside of all barred areas.
    pub fn admits(&self, place: Point) -> bool {
        !self.barred.iter().any(|area| area.contains(place))
    }

    /// The points of the shortest way; at least one.
    pub fn way(&self, from: Point, to: Point) -> Vec<Point> {
        let along_streets = || {
            let (from, to) = (self.access(from)?, self.access(to)?);
            let (tree, edges) = (self.tree(from), &self.graph.edges);
            let Some(mut crossing) = self.approach(&tree, from, to)?.1 else {
                return Some(edges[from.edge].points(from.mark, to.mark));
            };
            let mut back = edges[to.edge].points(to.mark, edges[to.edge].mark_at(crossing));
            while let Some(edge) = tree[crossing].1.map(|edge| &edges[edge]) {
                let before = edge.other_end(crossing);
                back.extend(edge.points(edge.mark_at(crossing), edge.mark_at(before)));
                crossing = before;
            }
            back.extend(edges[from.edge].points(edges[from.edge].mark_at(crossing), from.mark));
            back.reverse();
            Some(back)
        };
        along_streets().unwrap_or_else(|| vec![from, to])
    }

    /// Metres from one of `places` to each of them. Each place comes with its [`Streets::access`].
    pub(crate) fn distances_m(&self, places: &[(Point, Option<Access>)], from: usize) -> impl Iterator<Item = f64> {
        let (origin, from) = places[from];
        let tree = from.map(|from| self.tree(from)).unwrap_or_default();
        places.iter().map(move |(place, to)| {
            let along_streets =
                |(from, to)| Some(self.approach(&tree, from, to)?.0.metres() + from.aside_m + to.aside_m);
            let metres = from.zip(*to).filter(|_| *place != origin).and_then(along_streets);
            metres.unwrap_or_else(|| DETOUR * origin.distance_m(*place))
        })
    }

    pub(crate) fn edge_count(&self) -> usize {
        self.graph.edges.len()
    }

    /// Whether each way is as long as the way back.
    pub(crate) fn is_symmetric(&self) -> bool {
        !self.graph.edges.iter().any(|edge| edge.is_one_way)
    }

    /// At the nearest mark; `None` if none is near.
    pub(crate) fn access(&self, place: Point) -> Option<Access> {
        let marks = &self.graph.marks;
        let (south, north) = marks.split_at(marks.partition_point(|(mark, ..)| mark.latitude_e7 < place.latitude_e7));
        let longitude_e7_m = LATITUDE_E7_M * place.latitude().to_radians().cos();
        let (mut nearest, mut nearest_m) = (None, NEAR_MAX_M);
        for side in [&mut south.iter().rev() as &mut dyn Iterator<Item = _>, &mut north.iter()] {
            for &(point, edge, mark) in side {
                let north_m = f64::from(point.latitude_e7.abs_diff(place.latitude_e7)) * LATITUDE_E7_M;
                if north_m >= nearest_m {
                    break;
                }
                let east_m = f64::from(point.longitude_e7.abs_diff(place.longitude_e7)) * longitude_e7_m;
                let away_m = (north_m * north_m + east_m * east_m).sqrt();
                if away_m < nearest_m {
                    (nearest, nearest_m) = (Some((edge, mark)), away_m);
                }
            }
        }
        let (edge, mark) = nearest?;
        let along_m = self.graph.edges[edge].marks[mark].1;
        Some(Access { edge, mark, along_m, aside_m: (nearest_m - KERB_M).max(0.0) })
    }

    /// Dijkstra's algorithm.
    fn tree(&self, from: Access) -> Tree {
        let mut tree = vec![(Length::INFINITE, None); self.graph.meetings.len()];
        let mut open = BinaryHeap::new();
        let first = &self.graph.edges[from.edge];
        for (crossing, along_m) in first.crossings() {
            let length = first.drive(from.along_m, along_m);
            if length < tree[crossing].0 {
                tree[crossing].0 = length;
                open.push(Reverse((length.key(), crossing)));
            }
        }
        while let Some(Reverse((key, crossing))) = open.pop() {
            let length = tree[crossing].0;
            if key > length.key() {
                continue;
            }
            for &number in &self.graph.meetings[crossing] {
                let edge = &self.graph.edges[number];
                let counted_m = edge.length_m * self.weights[number];
                let leg =
                    if edge.ends[0] == crossing { edge.drive(0.0, counted_m) } else { edge.drive(counted_m, 0.0) };
                let (end, further) = (edge.other_end(crossing), length.plus(leg));
                if further < tree[end].0 {
                    tree[end] = (further, Some(number));
                    open.push(Reverse((further.key(), end)));
                }
            }
        }
        tree
    }

    /// The length of the shortest way, and its last crossing if it passes one. `None`: the streets are not connected.
    fn approach(&self, tree: &Tree, from: Access, to: Access) -> Option<(Length, Option<usize>)> {
        let last = &self.graph.edges[to.edge];
        let direct = (from.edge == to.edge).then(|| (last.drive(from.along_m, to.along_m), None));
        let through = |(crossing, along_m): (usize, f64)| {
            (tree[crossing].0.plus(last.drive(along_m, to.along_m)), Some(crossing))
        };
        let ways = direct.into_iter().chain(last.crossings().map(through));
        ways.filter(|(length, _)| length.total_m.is_finite()).min_by_key(|(length, _)| length.key())
    }
}

impl Length {
    const INFINITE: Self = Self { wrong_way_m: f64::INFINITY, total_m: f64::INFINITY };

    fn plus(self, other: Self) -> Self {
        Self { wrong_way_m: self.wrong_way_m + other.wrong_way_m, total_m: self.total_m + other.total_m }
    }

    /// Has the order of the lengths, since the bits of numbers that are not negative have the order of the numbers.
    fn key(self) -> (u64, u64) {
        (self.wrong_way_m.to_bits(), self.total_m.to_bits())
    }

    fn metres(self) -> f64 {
        self.total_m + (WRONG_WAY - 1.0) * self.wrong_way_m
    }
}

impl Edge {
    /// Both ends, each with its metres from the first.
    fn crossings(&self) -> [(usize, f64); 2] {
        [(self.ends[0], 0.0), (self.ends[1], self.length_m)]
    }

    /// The way between two places on the edge, given as metres from its first end.
    fn drive(&self, from_m: f64, to_m: f64) -> Length {
        let total_m = (to_m - from_m).abs();
        let is_wrong_way = self.is_one_way && to_m < from_m;
        Length { wrong_way_m: if is_wrong_way { total_m } else { 0.0 }, total_m }
    }

    fn other_end(&self, crossing: usize) -> usize {
        self.ends[usize::from(self.ends[0] == crossing)]
    }

    fn mark_at(&self, crossing: usize) -> usize {
        if self.ends[0] == crossing { 0 } else { self.marks.len() - 1 }
    }

    /// From one mark to another, in either direction.
    fn points(&self, from: usize, to: usize) -> Vec<Point> {
        let points = self.marks[from.min(to)..=from.max(to)].iter().map(|(point, _)| *point);
        if from <= to { points.collect() } else { points.rev().collect() }
    }
}

/// The points of a line and more between them, each with the metres from the first.
fn marks(line: &[Point]) -> Vec<(Point, f64)> {
    let mut marks = vec![(line[0], 0.0)];
    for &to in &line[1..] {
        let (from, from_m) = marks[marks.len() - 1];
        let length_m = from.distance_m(to);
        let parts = (length_m / MARKS_APART_M).ceil().clamp(1.0, MARKS_MAX);
        for share in (1..).map(|part| f64::from(part) / parts).take_while(|share| *share <= 1.0) {
            let between = |degrees: fn(Point) -> f64| degrees(from) + share * (degrees(to) - degrees(from));
            let point = Point::from_degrees(between(Point::latitude), between(Point::longitude));
            marks.push((point.unwrap_or(to), from_m + share * length_m));
        }
    }
    marks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::at;

    /// A square of a kilometre, and a street that is not connected to it.
    fn streets() -> Streets {
        with_one_way(&[])
    }

    fn with_one_way(one_way: &[[u8; 2]]) -> Streets {
        let corners = [(0, 0), (1, 0), (1, 1), (0, 1), (3, 0), (4, 0)];
        let corners = corners.map(|(east, north)| at(f64::from(east) * 1e3, f64::from(north) * 1e3));
        Streets::new([[0_u8, 1], [2, 1], [2, 3], [3, 0], [4, 5]].map(|ends| Street {
            crossings: ends.map(i64::from),
            line: ends.map(|end| corners[usize::from(end)]).into(),
            is_one_way: one_way.contains(&ends),
        }))
    }

    /// Distance, and length of the way, in hundreds of metres.
    fn measured(streets: &Streets, from: Point, to: Point) -> [f64; 2] {
        let places = [from, to].map(|place| (place, streets.access(place)));
        let way_m = streets.way(from, to).windows(2).map(|pair| pair[0].distance_m(pair[1])).sum();
        [streets.distances_m(&places, 0).last().unwrap(), way_m].map(|metres: f64| (metres / 100.0).round())
    }

    #[test]
    fn routes_follow_the_streets() {
        assert_eq!(measured(&streets(), at(300.0, 5.0), at(200.0, 995.0)), [15.0; 2]);
        assert_eq!(measured(&streets(), at(700.0, 5.0), at(300.0, -5.0)), [4.0; 2]);
    }

    #[test]
    fn routes_obey_one_way_streets_however_long_the_detour() {
        let streets = with_one_way(&[[0, 1]]);
        assert_eq!(measured(&streets, at(300.0, 0.0), at(400.0, 0.0)), [1.0; 2]);
        assert_eq!(measured(&streets, at(400.0, 0.0), at(300.0, 0.0)), [39.0; 2]);
        assert_eq!(measured(&streets, at(1_000.0, 100.0), at(0.0, 100.0)), [28.0; 2]);
        assert_eq!(measured(&streets, at(0.0, 0.0), at(0.0, 100.0)), [1.0; 2], "a crossing is on all its streets");
    }

    #[test]
    fn a_place_without_a_legal_route_is_far_but_reachable() {
        assert_eq!(measured(&with_one_way(&[[4, 5]]), at(3_400.0, 0.0), at(3_200.0, 0.0)), [10.0, 2.0]);
    }

    #[test]
    fn routes_lead_around_a_barred_area_and_out_of_it() {
        let streets = streets().avoiding(&[Area::between(at(-50.0, 400.0), at(50.0, 600.0))]);
        assert_eq!(measured(&streets, at(300.0, 0.0), at(200.0, 1_000.0)), [25.0; 2]);
        assert_eq!(measured(&streets, at(0.0, 500.0), at(200.0, 1_000.0)), [7.0; 2]);
    }

    #[test]
    fn without_streets_between_two_places_the_distance_is_estimated() {
        assert_eq!(measured(&streets(), at(1_000.0, 0.0), at(3_000.0, 0.0)), [26.0, 20.0]);
        assert_eq!(measured(&Streets::default(), at(0.0, 0.0), at(0.0, 1_000.0)), [13.0, 10.0]);
    }
}
