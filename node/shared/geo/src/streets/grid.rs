//! A spatial index of straight pieces of lines.

use super::Position;

/// The side of a cell in millionths of a degree: at most 111 m.
const CELL_STEPS: f64 = 1_000.0;
/// No street is straight for a degree. Such a piece has a wrong position, or passes the 180th meridian.
const PIECE_CELLS_MAX: f64 = 1_000.0;

type Cell = [i32; 2];

pub(super) struct Grid<T> {
    /// Sorted.
    entries: Vec<(Cell, T)>,
}

impl<T: Copy + Ord> Grid<T> {
    /// Enters each item in all cells that are within `reach_m` of its piece.
    pub(super) fn new(pieces: impl Iterator<Item = ([Position; 2], T)>, reach_m: f64) -> Self {
        let mut entries = Vec::new();
        for (piece, item) in pieces {
            let [from, to] = piece.map(Position::steps);
            let margin = piece[0].steps_in(reach_m);
            let parts = ((to[0] - from[0]).abs().max((to[1] - from[1]).abs()) / CELL_STEPS).ceil().max(1.0);
            if parts > PIECE_CELLS_MAX {
                continue;
            }
            for part in (0..).map(f64::from).take_while(|part| *part < parts) {
                let cells = |axis: usize| {
                    let [one, other] =
                        [part, part + 1.0].map(|part| from[axis] + (to[axis] - from[axis]) * part / parts);
                    cell(one.min(other) - margin[axis])..=cell(one.max(other) + margin[axis])
                };
                entries.extend(cells(0).flat_map(|column| cells(1).map(move |row| ([column, row], item))));
            }
        }
        entries.sort_unstable();
        entries.dedup();
        Self { entries }
    }

    /// The items within reach of a position, and some others, in ascending order.
    pub(super) fn near(&self, position: Position) -> impl Iterator<Item = T> {
        let own = position.steps().map(cell);
        let first = self.entries.partition_point(|(cell, _)| *cell < own);
        self.entries[first..].iter().take_while(move |(cell, _)| *cell == own).map(|(_, item)| *item)
    }

    /// The pairs of items that share a cell, once for each such cell.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (T, T)> {
        self.entries.iter().enumerate().flat_map(|(index, (own, one))| {
            let others = self.entries[index + 1..].iter().take_while(move |(cell, _)| cell == own);
            others.map(|(_, other)| (*one, *other))
        })
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the cells of the Earth fit")]
fn cell(steps: f64) -> i32 {
    (steps / CELL_STEPS).floor() as i32
}
