//! From the draft of a town to its network: the lines that border on a block become streets.
use super::Streets;
use super::blocks::{self, Blocks};
use super::class::RoadClass;
use super::draft::{Draft, Face, Road};
use super::frame::{Extent, Frame};
use super::network::Network;
use super::spot::Spot;
use super::warp::Warp;
use crate::draw::{Draw, Subject};

/// Distance between two points of a bent street before unnecessary ones are left out, metres.
const POINT_EVERY_M: f64 = 35.0;
/// A point is left out if it is this near to the line without it, metres.
const STRAIGHT_M: f64 = 0.8;
/// Extent of the old centre, as a share of the town's radius and at most, metres.
const CORE_SHARE: f64 = 0.3;
const CORE_MAX_M: f64 = 340.0;
/// Metres of street per square metre.
const DENSITY: f64 = 0.012;
/// A town is laid out again until its streets have the wanted length, give or take this share.
const TOLERANCE: f64 = 0.06;
const TRIES: u32 = 8;

impl Streets {
    /// A town with about this length of streets. The same seed gives the same town on every machine.
    pub(crate) fn laid_out(seed: u64, wanted_m: f64) -> Self {
        let mut radius_m = (wanted_m / DENSITY / 3.0).sqrt();
        let mut best: Option<(f64, Self)> = None;
        for _ in 0..TRIES {
            let town = Self::of_radius(seed, radius_m);
            let share = town.network.length_m() / wanted_m;
            let error = (share - 1.0).abs();
            radius_m /= share.clamp(0.25, 4.0).sqrt();
            if best.as_ref().is_none_or(|(least, _)| error < *least) {
                best = Some((error, town));
            }
            if error < TOLERANCE {
                break;
            }
        }
        let (_, mut town) = best.expect("there is at least one try");
        town.name();
        town
    }

    fn of_radius(seed: u64, radius_m: f64) -> Self {
        let extent = Extent { core_m: CORE_MAX_M.min(radius_m * CORE_SHARE), radius_m };
        let mut draw = Draw::new(seed, Subject::Street, 0, 0);
        let mut frame = Frame::new(extent, &mut draw);
        let blocks = blocks::divide(&mut frame, extent, &mut draw);
        let warp = Warp { seed, extent, radials: frame.radials.clone() };
        let network = network(&frame.draft, &blocks, &warp).connected();
        let outline = |face: &Face| {
            let sides = (0..face.len()).map(|side| [face[side].node, face[(side + 1) % face.len()].node]);
            sides.flat_map(|ends| bent(&frame.draft, &warp, ends)).collect()
        };
        let open = blocks.open.iter().map(outline).collect();
        let piers = frame.piers.iter().map(outline).collect();
        let sea = frame.sea.iter().map(|spot| warp.place(*spot)).collect();
        // The piers are the first faces.
        let blocks = blocks.faces.iter().skip(frame.piers.len()).map(outline).collect();
        let (core_m, coast) = (extent.core_m, Some(frame.coast));
        Self { network, open, blocks, sea, piers, core_m, coast, rings: frame.rings, ..Self::default() }
    }
}

fn network(draft: &Draft, blocks: &Blocks, warp: &Warp) -> Network {
    let mut kept: Vec<Vec<bool>> = draft.lines.iter().map(|line| vec![false; line.joints.len()]).collect();
    let faces = blocks.faces.iter().map(|face| (face, false)).chain(blocks.open.iter().map(|face| (face, true)));
    for (face, is_open) in faces {
        for (place, corner) in face.iter().enumerate() {
            let line = &draft.lines[corner.line];
            // Only main roads lead through open land.
            if is_open && line.road.class != RoadClass::Main {
                continue;
            }
            let next = face[(place + 1) % face.len()].node;
            let find = |node: usize| line.joints.iter().position(|(_, joint)| *joint == node).unwrap_or(0);
            let (one, other) = (find(corner.node), find(next));
            kept[corner.line][one.min(other)..one.max(other)].fill(true);
        }
    }
    let mut network = Network::default();
    for node in &draft.nodes {
        network.cross(warp.place(*node));
    }
    for (line, kept) in draft.lines.iter().zip(&kept) {
        let Road { class, street } = line.road;
        for (pair, _) in line.joints.windows(2).zip(kept).filter(|(_, is_kept)| line.is_blind || **is_kept) {
            let ends = [pair[0].1, pair[1].1];
            network.add(class, street, ends.map(super::network::number), &bent(draft, warp, ends));
        }
    }
    network
}

/// The points of a street between two nodes.
fn bent(draft: &Draft, warp: &Warp, [from, to]: [usize; 2]) -> Vec<Spot> {
    let (from, to) = (draft.nodes[from], draft.nodes[to]);
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "some hundred at most")]
    let parts = (from.distance(to) / POINT_EVERY_M).ceil().max(1.0) as u32;
    let mut points: Vec<Spot> = Vec::new();
    for part in 0..=parts {
        let next = warp.place(if part == parts { to } else { from.towards(to, f64::from(part) / f64::from(parts)) });
        if let [.., before, last] = points[..] {
            let along = next - before;
            if (last - before).cross(along).abs() <= STRAIGHT_M * along.length() {
                points.pop();
            }
        }
        points.push(next);
    }
    points
}
