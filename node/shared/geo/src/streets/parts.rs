//! The connected parts of a network, by union and find.

use std::collections::HashMap;

use super::Position;

/// For each line, a number that it shares with the lines that it can reach through common positions.
pub(super) fn parts<Line: IntoIterator<Item = Position>>(lines: impl Iterator<Item = Line>) -> Vec<usize> {
    let mut parents = Vec::new();
    let mut first_lines = HashMap::new();
    for (index, line) in lines.enumerate() {
        parents.push(index);
        for position in line {
            let other = root(&mut parents, *first_lines.entry(position).or_insert(index));
            let own = root(&mut parents, index);
            parents[own.max(other)] = own.min(other);
        }
    }
    (0..parents.len()).map(|index| root(&mut parents, index)).collect()
}

fn root(parents: &mut [usize], mut index: usize) -> usize {
    while parents[index] != index {
        parents[index] = parents[parents[index]];
        index = parents[index];
    }
    index
}
