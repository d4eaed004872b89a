//! Whether lines run along the segments of a network, whichever positions each of them has.

use super::grid::Grid;
use super::joins::{GAP_MAX_M, gap_m};
use super::{Position, StreetSegment};

pub struct Cover(Grid<[Position; 2]>);

impl Cover {
    pub fn new(segments: &[StreetSegment]) -> Self {
        let pieces = segments.iter().flat_map(|segment| segment.line.windows(2)).map(|pair| [pair[0], pair[1]]);
        Self(Grid::new(pieces.map(|piece| (piece, piece)), GAP_MAX_M))
    }

    /// Whether the ends and the middle of each straight piece of `line` lie on a segment.
    pub fn contains(&self, line: &[Position]) -> bool {
        let is_covered = |position| self.0.near(position).any(|piece| gap_m(position, piece) <= GAP_MAX_M);
        line.windows(2).all(|pair| {
            let [from, to] = [pair[0].steps(), pair[1].steps()];
            let middle = Position::from_steps([from[0].midpoint(to[0]), from[1].midpoint(to[1])]);
            [pair[0], middle, pair[1]].into_iter().all(is_covered)
        })
    }
}
