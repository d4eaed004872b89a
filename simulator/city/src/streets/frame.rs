//! The main roads of a town: radial roads from the old centre, ring roads between them, and a coast.
use std::iter::once;

use super::class::RoadClass;
use super::draft::{Corner, Cut, Draft, Face, Road};
use super::spot::Spot;
use crate::draw::Draw;

/// Radius of each ring as a multiple of the one inside it.
const RING_GROWTH: f64 = 2.3;
/// Rings that are nearer than this to the town's end are left out, as a multiple of their radius.
const LAST_RING: f64 = 1.35;

/// Up to this radius, a town has no ring road.
const VILLAGE_M: f64 = 1_000.0;

/// How far radial roads lead on beyond the town, metres, and as a share of its radius.
const COUNTRY_M: f64 = 700.0;
const COUNTRY_SHARE: f64 = 0.25;

/// Sizes of a town, metres.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    /// Of the old centre.
    pub(super) core_m: f64,
    pub(super) radius_m: f64,
}

/// The main roads, before anything is between them.
#[derive(Debug, Default)]
pub(super) struct Frame {
    pub(super) draft: Draft,
    /// On land.
    pub(super) faces: Vec<Face>,
    /// Beyond the coast.
    pub(super) piers: Vec<Face>,
    /// Headings of the radial roads, by turn.
    pub(super) radials: Vec<Spot>,
    /// Number of the next street.
    pub(super) streets: u32,
    /// Number of the street along the coast.
    pub(super) coast: u32,
    /// Outline of the sea, before streets are bent.
    pub(super) sea: Vec<Spot>,
    /// Numbers of the main roads around the centre.
    pub(super) rings: Vec<u32>,
}

impl Frame {
    pub(super) fn new(extent: Extent, draw: &mut Draw) -> Self {
        let count = if extent.radius_m < VILLAGE_M { 4 + draw.below(2) } else { 6 + draw.below(2) };
        let first = draw.share();
        let turn =
            |number: u32, draw: &mut Draw| first + (f64::from(number) + draw.between(-0.22, 0.22)) / f64::from(count);
        let mut radials: Vec<Spot> = (0..count).map(|number| Spot::heading(turn(number, draw))).collect();
        radials.sort_by(|one, other| one.turn().total_cmp(&other.turn()));

        let mut rings = vec![extent.core_m];
        let mut next = extent.core_m * RING_GROWTH;
        while next * LAST_RING < extent.radius_m && extent.radius_m > VILLAGE_M {
            rings.push(next);
            next *= RING_GROWTH;
        }
        rings.push(extent.radius_m);
        let mut frame = Self { radials, ..Self::default() };
        frame.lay_out(&rings, draw);
        let coast_m = extent.core_m * draw.between(1.1, 1.9);
        let sea = Spot::heading(draw.share());
        frame.meet_the_sea(sea, coast_m);
        frame.leave_town(&rings, sea, coast_m);
        frame.build_piers(sea, coast_m, extent, draw);
        let along = (-40..=40).map(|step| sea.left() * (f64::from(step) / 25.0 * extent.radius_m));
        let shore = along.map(|along| along + sea * coast_m);
        let far = [1.0, -1.0].map(|side| (sea + sea.left() * side) * (4.0 * extent.radius_m));
        frame.sea = shore.chain(far).collect();
        frame
    }

    /// Adds the roads and the faces between them, from the centre outwards.
    fn lay_out(&mut self, rings: &[f64], draw: &mut Draw) {
        let (count, last) = (self.radials.len(), rings.len() - 1);
        let nodes: Vec<Vec<usize>> = (0..)
            .zip(rings)
            .map(|(ring, radius_m)| {
                let radius = |draw: &mut Draw| {
                    radius_m * if ring == 0 || ring == last { draw.between(0.75, 1.25) } else { draw.between(0.9, 1.1) }
                };
                let spots: Vec<Spot> = self.radials.iter().map(|heading| *heading * radius(draw)).collect();
                spots.into_iter().map(|spot| self.draft.node(spot)).collect()
            })
            .collect();
        let radials: Vec<Vec<usize>> = (0..count)
            .map(|radial| {
                let road = Road { class: RoadClass::Main, street: self.next_street() };
                nodes.windows(2).map(|ends| self.draft.line(ends[0][radial], ends[1][radial], road)).collect()
            })
            .collect();
        let chords: Vec<Vec<usize>> = (0..)
            .zip(&nodes)
            .map(|(ring, nodes): (usize, &Vec<usize>)| {
                let class = match ring {
                    0 => RoadClass::Collector,
                    ring if ring == last => RoadClass::Local,
                    _ => RoadClass::Main,
                };
                // The streets around the old centre and around the town have several names.
                let mut road = Road { class, street: self.next_street() };
                if class == RoadClass::Main {
                    self.rings.push(road.street);
                }
                (0..count)
                    .map(|radial| {
                        if ring == 0 || ring == last {
                            road.street = self.next_street();
                        }
                        self.draft.line(nodes[radial], nodes[(radial + 1) % count], road)
                    })
                    .collect()
            })
            .collect();
        let core = (0..count).map(|radial| Corner { node: nodes[0][radial], line: chords[0][radial] });
        self.faces.push(core.collect());
        for ring in 0..last {
            for radial in 0..count {
                let next = (radial + 1) % count;
                self.faces.push(vec![
                    Corner { node: nodes[ring][radial], line: radials[radial][ring] },
                    Corner { node: nodes[ring + 1][radial], line: chords[ring + 1][radial] },
                    Corner { node: nodes[ring + 1][next], line: radials[next][ring] },
                    Corner { node: nodes[ring][next], line: chords[ring][radial] },
                ]);
            }
        }
    }

    /// Cuts off what lies further than `coast_m` in the direction `sea`.
    fn meet_the_sea(&mut self, sea: Spot, coast_m: f64) {
        self.coast = self.next_street();
        let road = Road { class: RoadClass::Collector, street: self.coast };
        let depth = |spot: Spot| spot.dot(sea) - coast_m;
        for face in std::mem::take(&mut self.faces) {
            let crossed = (0..face.len()).find(|side| {
                let (from, to) = self.draft.side(&face, *side);
                depth(from) < 0.0 && depth(to) >= 0.0
            });
            let parts = crossed.and_then(|side| {
                let (from, to) = self.draft.side(&face, side);
                let shore = from.towards(to, depth(from) / (depth(from) - depth(to)));
                let landing = (0..face.len()).find_map(|side| {
                    let (from, to) = self.draft.side(&face, side);
                    let is_crossed = depth(from) >= 0.0 && depth(to) < 0.0;
                    is_crossed.then(|| from.towards(to, depth(from) / (depth(from) - depth(to))))
                })?;
                let through = shore.towards(landing, 0.5);
                self.draft.cut(&face, &Cut { through, heading: sea.left(), road, snap_m: 60.0 })
            });
            let parts = parts.map_or_else(|| vec![face], |(one, other)| once(one).chain([other]).collect());
            let on_land = parts.into_iter().filter(|part| depth(self.draft.measure(part).1) < 0.0);
            self.faces.extend(on_land.collect::<Vec<_>>());
        }
    }

    /// Leads the radial roads on into the country, except where the sea is.
    fn leave_town(&mut self, rings: &[f64], sea: Spot, coast_m: f64) {
        let (count, parts) = (self.radials.len(), rings.len() - 1);
        let out_m = COUNTRY_M.min(COUNTRY_SHARE * rings[parts]);
        for radial in 0..count {
            // The lines of the radial roads are the first ones.
            let last = radial * parts + parts - 1;
            let Some((_, node)) = self.draft.lines[last].joints.last().copied() else { continue };
            let end = self.draft.nodes[node] + self.radials[radial] * out_m;
            if end.dot(sea) < coast_m - out_m / 2.0 {
                self.draft.blind(node, end, self.draft.lines[last].road);
            }
        }
    }

    /// Adds piers near the centre, with a street around each.
    fn build_piers(&mut self, sea: Spot, coast_m: f64, extent: Extent, draw: &mut Draw) {
        let (coast, size) = (sea.left(), extent.core_m);
        let heading = (sea + coast * draw.between(-0.5, 0.5)).unit();
        let mut along_m = -1.6 * size;
        for _ in 0..3 + draw.below(3) {
            let width_m = size * draw.between(0.25, 0.55);
            let shore = [along_m, along_m + width_m].map(|along_m| sea * coast_m + coast * along_m);
            along_m += width_m + size * draw.between(0.25, 0.45);
            let length_m = size * draw.between(0.6, 1.8);
            let is_quay = |line: &usize| {
                let is_coast = self.draft.lines[*line].road.street == self.coast;
                is_coast && shore.iter().all(|end| self.draft.is_beside(*line, *end))
            };
            let Some(quay) = (0..self.draft.lines.len()).find(is_quay) else { continue };
            let roots = shore.map(|end| self.draft.joint_on(quay, end, 0.0));
            if let [Some(left), Some(right)] = roots
                && left != right
            {
                self.add_pier([left, right], quay, heading * length_m);
            }
        }
    }

    fn add_pier(&mut self, [left, right]: [usize; 2], quay: usize, reach: Spot) {
        let road = Road { class: RoadClass::Local, street: self.next_street() };
        let [far_left, far_right] = [left, right].map(|root| {
            let head = self.draft.nodes[root] + reach;
            self.draft.node(head)
        });
        let corners = [(right, far_right), (far_right, far_left), (far_left, left)];
        let sides = corners.map(|(node, next)| Corner { node, line: self.draft.line(node, next, road) });
        self.piers.push(sides.into_iter().chain([Corner { node: left, line: quay }]).collect());
    }

    pub(super) fn next_street(&mut self) -> u32 {
        self.streets += 1;
        self.streets - 1
    }
}
