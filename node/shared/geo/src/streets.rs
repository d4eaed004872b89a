//! A network of streets from a GeoJSON file.
//!
//! Start at [`StreetFile::read`], then [`StreetFile::network`]. `file` reads the features and `tags` their properties;
//! `joins` gives a common position to lines that meet without one, and `network` cuts the lines at their crossings.
//! Nothing here knows twins.

mod cover;
mod file;
mod grid;
mod joins;
mod network;
mod parts;
mod position;
mod summary;
mod tags;
#[cfg(test)]
mod tests;

pub use cover::Cover;
pub use file::{StreetFile, StreetFileError, StreetOptions};
pub use network::{StreetNetwork, StreetSegment, undirected};
pub use position::Position;
pub use summary::StreetSummary;
pub use tags::{StreetClass, StreetTags};

/// A line of the file, or a segment of a neighbouring network.
struct Way {
    /// At least two positions; no position follows itself.
    line: Vec<Position>,
    /// 0 on the ground, above 0 on a bridge, below 0 in a tunnel.
    level: i32,
    origin: Origin,
}

#[derive(Clone, Copy)]
enum Origin {
    /// The index is that in [`StreetNetwork::streets`]. A one-way line leads from its first position to its last.
    File { street: usize, is_one_way: bool },
    /// The index among the neighbours.
    Neighbour(usize),
}

impl Way {
    fn ends(&self) -> [Position; 2] {
        [self.line[0], self.line[self.line.len() - 1]]
    }

    fn is_neighbour(&self) -> bool {
        matches!(self.origin, Origin::Neighbour(_))
    }
}
