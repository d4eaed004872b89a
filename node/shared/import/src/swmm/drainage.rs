//! What drains where: the basin or outfall that the water of each node reaches first.
//!
//! Where a node has several outlets, water takes the main one: the lowest that is no overflow.

use std::collections::VecDeque;

use super::model::{DrainageLink, LinkKind, Model, NodeKind};

pub(super) struct Drainage {
    /// By node: the nodes that its links lead to, that of the main outlet first.
    outlets: Vec<Vec<usize>>,
    /// By node: the first basin or outfall, which may be the node itself.
    destinations: Vec<Option<usize>>,
    /// By basin or outfall: the sealed area whose rain arrives without passing another basin.
    pub(super) sealed_m2: Vec<f64>,
}

impl Drainage {
    pub(super) fn new(model: &Model<'_>) -> Self {
        let count = model.nodes.len();
        let mut links: Vec<&DrainageLink<'_>> = model.links.iter().collect();
        let is_overflow = |link: &DrainageLink<'_>| matches!(link.kind, LinkKind::Overflow);
        links.sort_by(|one, other| is_overflow(one).cmp(&is_overflow(other)).then(one.offset.total_cmp(&other.offset)));
        let mut outlets = vec![Vec::new(); count];
        links.iter().for_each(|link| outlets[link.ends[0]].push(link.ends[1]));

        let is_destination = |node: usize| !matches!(model.nodes[node].kind, NodeKind::Junction);
        let mut destinations: Vec<_> = (0..count).map(|node| is_destination(node).then_some(node)).collect();
        // By node: the nodes that drain to it. Each round adds less likely paths for the nodes that have none yet.
        let mut sources = vec![Vec::new(); count];
        for (node, outlets) in outlets.iter().enumerate() {
            outlets.iter().take(1).for_each(|main| sources[*main].push(node));
        }
        spread(&mut destinations, &sources);
        links.iter().for_each(|link| sources[link.ends[1]].push(link.ends[0]));
        spread(&mut destinations, &sources);
        // A conduit may be drawn against its flow.
        let conduits = links.iter().filter(|link| matches!(link.kind, LinkKind::Conduit));
        conduits.for_each(|link| sources[link.ends[0]].push(link.ends[1]));
        spread(&mut destinations, &sources);

        let mut sealed_m2 = vec![0.0; count];
        for (node, destination) in model.nodes.iter().zip(&destinations) {
            destination.iter().for_each(|destination| sealed_m2[*destination] += node.sealed_m2);
        }
        Self { outlets, destinations, sealed_m2 }
    }

    /// The other basins and the outfalls that a basin drains to, that of its main outlet first.
    pub(super) fn destinations_of(&self, basin: usize) -> Vec<usize> {
        self.outlets[basin].iter().filter_map(|node| self.destinations[*node]).filter(|node| *node != basin).collect()
    }
}

/// Gives the nodes without a destination that of the nearest node that they drain to.
fn spread(destinations: &mut [Option<usize>], sources: &[Vec<usize>]) {
    let mut open: VecDeque<usize> = (0..destinations.len()).filter(|node| destinations[*node].is_some()).collect();
    while let Some(node) = open.pop_front() {
        for &source in &sources[node] {
            if destinations[source].is_none() {
                destinations[source] = destinations[node];
                open.push_back(source);
            }
        }
    }
}
