//! Cuts the lines of a file into the segments between their crossings.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::parts::parts;
use super::{Origin, Position, StreetFile, StreetSummary, StreetTags, Way, joins};

/// Neighbours that are further than this outside of the file's extent cannot meet its streets.
const MARGIN_DEGREES: f64 = 0.001;

pub struct StreetNetwork {
    pub streets: Vec<StreetTags>,
    /// In the order of the file. Segments meet where their ends have the same position, and nowhere else.
    pub segments: Vec<StreetSegment>,
    /// Indexes of the neighbours that a segment meets between their ends. They must be cut there to be joined.
    pub uncut_neighbours: BTreeSet<usize>,
    pub summary: StreetSummary,
}

/// The part of a street between two crossings.
#[derive(Clone, Debug, PartialEq)]
pub struct StreetSegment {
    /// Index in [`StreetNetwork::streets`].
    pub street: usize,
    /// At least two positions.
    pub line: Vec<Position>,
    /// Vehicles may drive only from the first position to the last.
    pub is_one_way: bool,
}

/// How a way passes a position.
#[derive(Clone, Copy, PartialEq)]
struct Passage {
    /// The positions before and after it, sorted. At an end, the first is `None`.
    arms: [Option<Position>; 2],
    level: i32,
}

impl StreetFile {
    /// The network of the file. `neighbours` are segments from other files, which the network joins where it meets them.
    pub fn network<'a>(self, neighbours: impl IntoIterator<Item = &'a [Position]>) -> StreetNetwork {
        let Self { streets, mut ways, mut summary } = self;
        summary.extent = extent(ways.iter().flat_map(|way| &way.line));
        for (index, line) in neighbours.into_iter().enumerate() {
            if line.len() > 1 && are_near(summary.extent, extent(line)) {
                ways.push(Way { line: line.to_vec(), level: 0, origin: Origin::Neighbour(index) });
            }
        }
        joins::join(&mut ways, &streets, &mut summary);

        let passages = shared_passages(&ways);
        let mut segments = Vec::new();
        let mut uncut_neighbours = BTreeSet::new();
        for way in &ways {
            let lines = cut(way, &passages);
            match way.origin {
                Origin::File { street, is_one_way } => {
                    segments.extend(lines.iter().map(|line| StreetSegment { street, line: line.to_vec(), is_one_way }));
                }
                Origin::Neighbour(index) if lines.len() > 1 => {
                    uncut_neighbours.insert(index);
                }
                Origin::Neighbour(_) => {}
            }
        }
        drop(passages);
        ways.retain(Way::is_neighbour);

        summary.duplicates = merge_duplicates(&mut segments, &streets);
        summary.unconnected = count_unconnected(&segments, &ways);
        StreetNetwork { streets, segments, uncut_neighbours, summary }
    }
}

impl StreetSegment {
    pub fn ends(&self) -> [Position; 2] {
        [self.line[0], self.line[self.line.len() - 1]]
    }

    pub fn length_m(&self) -> f64 {
        self.line.windows(2).map(|pair| pair[0].distance_m(pair[1])).sum()
    }
}

/// The line in a direction that does not depend on the one in which it was drawn.
pub fn undirected(line: &[Position]) -> Vec<Position> {
    if line.iter().rev().lt(line) { line.iter().rev().copied().collect() } else { line.to_vec() }
}

impl Passage {
    fn new(way: &Way, index: usize) -> Self {
        let before = index.checked_sub(1).map(|before| way.line[before]);
        let after = way.line.get(index + 1).copied();
        Self { arms: [before.min(after), before.max(after)], level: way.level }
    }

    /// Whether a way that passes a position meets any of the `passages` there.
    fn meets(self, passages: &[Self]) -> bool {
        // The reverse of a street has the same arms.
        let others = || passages.iter().filter(|other| other.arms != self.arms);
        // A bridge ends on the ground, and a ramp on a bridge. Several ends below a bridge are a crossing of their own.
        let takes_ends = self.level == 0 || others().count() == 1;
        others().any(|other| other.level == self.level || takes_ends && other.arms[0].is_none())
    }
}

/// West, south, east and north.
fn extent<'a>(positions: impl IntoIterator<Item = &'a Position>) -> [f64; 4] {
    positions.into_iter().fold([180.0, 90.0, -180.0, -90.0], |[west, south, east, north], position| {
        let (x, y) = (position.longitude(), position.latitude());
        [x.min(west), y.min(south), x.max(east), y.max(north)]
    })
}

fn are_near(one: [f64; 4], other: [f64; 4]) -> bool {
    (0..2).all(|axis| one[axis].max(other[axis]) <= one[axis + 2].min(other[axis + 2]) + MARGIN_DEGREES)
}

/// The different passages at each position that the file has, and that occurs more than once.
fn shared_passages(ways: &[Way]) -> HashMap<Position, Vec<Passage>> {
    let mut positions: Vec<_> =
        ways.iter().flat_map(|way| way.line.iter().map(|position| (*position, way.is_neighbour()))).collect();
    positions.sort_unstable();
    let shared = positions.windows(2).filter_map(|pair| {
        let [(position, is_neighbour), (next, _)] = [pair[0], pair[1]];
        (position == next && !is_neighbour).then_some((position, Vec::new()))
    });
    let mut passages: HashMap<_, _> = shared.collect();
    for way in ways {
        for (index, position) in way.line.iter().enumerate() {
            let passage = Passage::new(way, index);
            if let Some(known) = passages.get_mut(position).filter(|known| !known.contains(&passage)) {
                known.push(passage);
            }
        }
    }
    passages
}

fn cut<'a>(way: &'a Way, passages: &HashMap<Position, Vec<Passage>>) -> Vec<&'a [Position]> {
    let mut lines = Vec::new();
    let mut start = 0;
    for index in 1..way.line.len() - 1 {
        if passages.get(&way.line[index]).is_some_and(|passages| Passage::new(way, index).meets(passages)) {
            lines.push(&way.line[start..=index]);
            start = index;
        }
    }
    lines.push(&way.line[start..]);
    lines
}

/// Keeps one of the segments with the same line, with all their directions. Returns how many were removed.
fn merge_duplicates(segments: &mut Vec<StreetSegment>, streets: &[StreetTags]) -> usize {
    let count = segments.len();
    let rank = |street: usize| (streets[street].class, streets[street].name.is_none(), &streets[street].name);
    let mut indexes = HashMap::new();
    for segment in std::mem::take(segments) {
        match indexes.entry(undirected(&segment.line)) {
            Entry::Vacant(entry) => {
                entry.insert(segments.len());
                segments.push(segment);
            }
            Entry::Occupied(entry) => {
                let kept = &mut segments[*entry.get()];
                kept.is_one_way &= segment.is_one_way && segment.line == kept.line;
                kept.street = std::cmp::min_by_key(kept.street, segment.street, |street| rank(*street));
            }
        }
    }
    count - segments.len()
}

fn count_unconnected(segments: &[StreetSegment], neighbours: &[Way]) -> usize {
    let ends = segments.iter().map(StreetSegment::ends).chain(neighbours.iter().map(Way::ends));
    let mut sizes: BTreeMap<usize, usize> = BTreeMap::new();
    for part in &parts(ends)[..segments.len()] {
        *sizes.entry(*part).or_default() += 1;
    }
    segments.len() - sizes.into_values().max().unwrap_or(0)
}
