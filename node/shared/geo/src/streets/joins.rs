//! Gives a common position to lines that meet without one, as in files that were drawn by hand.
//!
//! In OpenStreetMap, streets that cross without a common position do not meet, and many extracts lack the tags of
//! bridges. So crossing lines are joined only if the file does not connect them in any other way.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::grid::Grid;
use super::parts::parts;
use super::{Origin, Position, StreetClass, StreetSummary, StreetTags, Way};

/// An end that is this near to another line is meant to touch it. Assumed.
pub(super) const GAP_MAX_M: f64 = 0.5;

/// The straight part of a way that begins at this index of its line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Piece {
    way: usize,
    index: usize,
}

struct Layout<'a> {
    ways: &'a [Way],
    streets: &'a [StreetTags],
    pieces: Grid<Piece>,
    /// By way, the connected part of the file. Each neighbour is a part of its own.
    parts: Vec<usize>,
}

/// Joins the ways, and counts in `summary` where they were joined and where they cross without meeting.
pub(super) fn join(ways: &mut Vec<Way>, streets: &[StreetTags], summary: &mut StreetSummary) {
    let mut joined = merge_near_ends(ways);
    let layout = Layout::new(ways, streets);
    let touches = layout.touches();
    let (crossings, overpasses) = layout.crossings(&touches);
    drop(layout);

    let mut additions: BTreeMap<Piece, Vec<Position>> = BTreeMap::new();
    for (piece, position) in touches.into_iter().chain(crossings) {
        additions.entry(piece).or_default().push(position);
        if !ways[piece.way].is_neighbour() {
            joined.insert(position);
        }
    }
    // Backwards, so that the indexes of the remaining pieces stay valid.
    for (piece, mut positions) in additions.into_iter().rev() {
        let line = &mut ways[piece.way].line;
        let start = line[piece.index];
        positions.sort_by(|one, other| start.distance_m(*one).total_cmp(&start.distance_m(*other)));
        line.splice(piece.index + 1..piece.index + 1, positions);
    }
    ways.iter_mut().for_each(|way| way.line.dedup());
    summary.joined = joined.len();
    summary.overpasses = overpasses.len();
}

/// Moves ends that nearly coincide to one of them, and returns those. The ends of neighbours stay where they are.
fn merge_near_ends(ways: &mut Vec<Way>) -> BTreeSet<Position> {
    let fixed: BTreeSet<_> = ways.iter().filter(|way| way.is_neighbour()).flat_map(Way::ends).collect();
    let ends: BTreeSet<_> = ways.iter().flat_map(Way::ends).collect();
    let grid = Grid::new(ends.iter().map(|end| ([*end; 2], *end)), GAP_MAX_M);
    let mut moves = HashMap::new();
    for &end in ends.difference(&fixed) {
        let stays = |other: &Position| fixed.contains(other) || *other < end && !moves.contains_key(other);
        let targets = grid.near(end).filter(stays).filter(|other| end.distance_m(*other) <= GAP_MAX_M);
        if let Some(target) = targets.min_by_key(|other| (!fixed.contains(other), *other)) {
            moves.insert(end, target);
        }
    }
    for way in ways.iter_mut().filter(|way| !way.is_neighbour()) {
        for position in &mut way.line {
            *position = moves.get(position).copied().unwrap_or(*position);
        }
        way.line.dedup();
    }
    ways.retain(|way| way.line.len() > 1);
    moves.into_values().collect()
}

impl<'a> Layout<'a> {
    fn new(ways: &'a [Way], streets: &'a [StreetTags]) -> Self {
        let own_lines = ways.iter().map(|way| if way.is_neighbour() { &[][..] } else { &way.line });
        let parts = parts(own_lines.map(|line| line.iter().copied()));
        let pieces = ways.iter().enumerate().flat_map(|(way, Way { line, .. })| {
            line.windows(2).enumerate().map(move |(index, pair)| ([pair[0], pair[1]], Piece { way, index }))
        });
        Self { ways, streets, pieces: Grid::new(pieces, GAP_MAX_M), parts }
    }

    /// The ends that touch another way between its positions, each with the piece that it touches.
    fn touches(&self) -> BTreeSet<(Piece, Position)> {
        let mut touches = BTreeSet::new();
        for (index, way) in self.ways.iter().enumerate() {
            for end in way.ends() {
                let nearest = self.nearest_pieces(end, index);
                let is_dead_end = !nearest.iter().any(|piece| self.is_own(*piece) && self.has(*piece, end));
                for piece in nearest.into_iter().filter(|piece| !self.has(*piece, end)) {
                    let other = &self.ways[piece.way];
                    let is_apart = is_dead_end || self.parts[index] != self.parts[piece.way];
                    let is_level = other.level == 0 || other.level == way.level;
                    if is_apart && is_level && !(way.is_neighbour() && other.is_neighbour()) {
                        touches.insert((piece, end));
                    }
                }
            }
        }
        touches
    }

    /// The nearest piece of each way but `except` that passes within [`GAP_MAX_M`] of `position`.
    fn nearest_pieces(&self, position: Position, except: usize) -> Vec<Piece> {
        let with_gap = |piece: Piece| (piece, gap_m(position, self.ends(piece)));
        let mut near: Vec<_> = self.pieces.near(position).filter(|piece| piece.way != except).map(with_gap).collect();
        near.retain(|(_, gap_m)| *gap_m <= GAP_MAX_M);
        near.sort_by(|(one, one_m), (other, other_m)| one.way.cmp(&other.way).then(one_m.total_cmp(other_m)));
        near.dedup_by_key(|(piece, _)| piece.way);
        near.into_iter().map(|(piece, _)| piece).collect()
    }

    /// Where the file's ways cross: the positions to add to pieces, and the places where the ways do not meet.
    fn crossings(&self, touches: &BTreeSet<(Piece, Position)>) -> (Vec<(Piece, Position)>, BTreeSet<Position>) {
        let touched: BTreeSet<_> = touches.iter().map(|(piece, end)| (piece.way, *end)).collect();
        let is_touching = |one, other: Piece| self.ends(one).iter().any(|end| touched.contains(&(other.way, *end)));
        let mut crossings = Vec::new();
        let mut overpasses = BTreeSet::new();
        for (one, other) in self.pieces.pairs() {
            if one.way == other.way || !self.is_own(one) || !self.is_own(other) {
                continue;
            }
            let Some(position) = intersection(self.ends(one), self.ends(other)) else { continue };
            if is_touching(one, other) || is_touching(other, one) {
                continue;
            }
            if self.may_meet(one.way, other.way) {
                crossings.extend([(one, position), (other, position)]);
            } else {
                overpasses.insert(position);
            }
        }
        (crossings, overpasses)
    }

    fn may_meet(&self, one: usize, other: usize) -> bool {
        let is_motorway = |way: usize| match self.ways[way].origin {
            Origin::File { street, .. } => self.streets[street].class == StreetClass::Motorway,
            Origin::Neighbour(_) => false,
        };
        let is_level = self.ways[one].level == self.ways[other].level;
        is_level && self.parts[one] != self.parts[other] && !is_motorway(one) && !is_motorway(other)
    }

    fn ends(&self, piece: Piece) -> [Position; 2] {
        let line = &self.ways[piece.way].line;
        [line[piece.index], line[piece.index + 1]]
    }

    fn has(&self, piece: Piece, position: Position) -> bool {
        self.ends(piece).contains(&position)
    }

    fn is_own(&self, piece: Piece) -> bool {
        !self.ways[piece.way].is_neighbour()
    }
}

/// The distance of a position from a straight piece.
pub(super) fn gap_m(position: Position, piece: [Position; 2]) -> f64 {
    let [from, to] = piece.map(|end| position.offset_m(end));
    let along = [to[0] - from[0], to[1] - from[1]];
    let share = -(from[0] * along[0] + from[1] * along[1]) / (along[0].powi(2) + along[1].powi(2));
    let [east, north] = [0, 1].map(|axis| from[axis] + share.clamp(0.0, 1.0) * along[axis]);
    east.hypot(north)
}

/// Where two straight pieces without a common end cross. Their order and directions do not affect the rounding.
fn intersection(one: [Position; 2], other: [Position; 2]) -> Option<Position> {
    if one.iter().any(|end| other.contains(end)) {
        return None;
    }
    let mut pieces = [one, other].map(|[from, to]| [from.min(to), from.max(to)]);
    pieces.sort();
    let [[a, b], [c, d]] = pieces.map(|piece| piece.map(Position::steps));
    let towards = |from: [f64; 2], to: [f64; 2]| [to[0] - from[0], to[1] - from[1]];
    let cross = |one: [f64; 2], other: [f64; 2]| one[0] * other[1] - one[1] * other[0];
    let (first, second, between) = (towards(a, b), towards(c, d), towards(a, c));
    // The shares of parallel pieces are not finite.
    let first_share = cross(between, second) / cross(first, second);
    let second_share = cross(between, first) / cross(first, second);
    let is_on_both = (0.0..=1.0).contains(&first_share) && (0.0..=1.0).contains(&second_share);
    is_on_both.then(|| Position::from_steps([a[0] + first_share * first[0], a[1] + first_share * first[1]]))
}
