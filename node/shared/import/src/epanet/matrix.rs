//! Solves the linear equations of a network of conductances, by sparse Gaussian elimination.
//!
//! The order of the elimination is found once: the node with the fewest neighbours is next. It only adds positive
//! numbers, so closed and wide open links may differ by any factor.

use std::collections::BTreeSet;

/// Inside, nodes are numbered in the order of their elimination.
pub(super) struct Matrix {
    /// By the caller's number of a node.
    ranks: Vec<usize>,
    /// Where each node's entries begin in the next two, and where the last one's end.
    starts: Vec<usize>,
    /// The later nodes to which it is connected when it is eliminated, sorted.
    neighbours: Vec<usize>,
    conductances: Vec<f64>,
    /// Conductance to a head of 0.
    grounds: Vec<f64>,
    inflows: Vec<f64>,
}

/// The place of a pair of nodes in a [`Matrix`].
#[derive(Clone, Copy)]
pub(super) struct Entry(usize);

impl Matrix {
    /// `pairs` are the nodes that can be connected.
    pub(super) fn new(nodes: usize, pairs: impl Iterator<Item = [usize; 2]>) -> Self {
        let mut adjacent = vec![BTreeSet::new(); nodes];
        for [one, other] in pairs {
            adjacent[one].insert(other);
            adjacent[other].insert(one);
        }
        let mut open: BTreeSet<(usize, usize)> = adjacent.iter().map(BTreeSet::len).zip(0..).collect();
        let (mut ranks, mut starts, mut neighbours) = (vec![0; nodes], vec![0], Vec::new());
        while let Some((_, node)) = open.pop_first() {
            let around = std::mem::take(&mut adjacent[node]);
            for &one in &around {
                open.remove(&(adjacent[one].len(), one));
                adjacent[one].remove(&node);
                adjacent[one].extend(around.iter().filter(|other| **other != one));
                open.insert((adjacent[one].len(), one));
            }
            ranks[node] = starts.len() - 1;
            neighbours.extend(around);
            starts.push(neighbours.len());
        }
        neighbours.iter_mut().for_each(|node| *node = ranks[*node]);
        starts.windows(2).for_each(|range| neighbours[range[0]..range[1]].sort_unstable());
        let conductances = vec![0.0; neighbours.len()];
        Self { ranks, starts, neighbours, conductances, grounds: vec![0.0; nodes], inflows: vec![0.0; nodes] }
    }

    /// Of one of the pairs that it was made with.
    pub(super) fn entry(&self, [one, other]: [usize; 2]) -> Entry {
        let first = self.ranks[one].min(self.ranks[other]);
        let second = self.ranks[one].max(self.ranks[other]);
        let row = &self.neighbours[self.starts[first]..self.starts[first + 1]];
        Entry(self.starts[first] + row.binary_search(&second).expect("the pair was given"))
    }

    pub(super) fn connect(&mut self, entry: Entry, conductance: f64) {
        self.conductances[entry.0] += conductance;
    }

    /// Connects a node to a fixed head.
    pub(super) fn hold(&mut self, node: usize, conductance: f64, head: f64) {
        self.grounds[self.ranks[node]] += conductance;
        self.add_inflow(node, conductance * head);
    }

    pub(super) fn add_inflow(&mut self, node: usize, flow: f64) {
        self.inflows[self.ranks[node]] += flow;
    }

    /// Returns the head of each node, and is empty again. A node without a path to a fixed head has no finite one.
    pub(super) fn solve(&mut self) -> Vec<f64> {
        let Self { ranks, starts, neighbours, conductances, grounds, inflows } = self;
        let mut sums = vec![0.0; ranks.len()];
        for node in 0..ranks.len() {
            let row = starts[node]..starts[node + 1];
            sums[node] = grounds[node] + conductances[row.clone()].iter().sum::<f64>();
            for entry in row.clone() {
                let one = neighbours[entry];
                let share = conductances[entry] / sums[node];
                grounds[one] += share * grounds[node];
                inflows[one] += share * inflows[node];
                let mut target = starts[one];
                for further in entry + 1..row.end {
                    while neighbours[target] != neighbours[further] {
                        target += 1;
                    }
                    conductances[target] += share * conductances[further];
                }
            }
        }
        let mut heads = vec![0.0; ranks.len()];
        for node in (0..ranks.len()).rev() {
            let row = starts[node]..starts[node + 1];
            let from_neighbours: f64 = row.map(|entry| conductances[entry] * heads[neighbours[entry]]).sum();
            heads[node] = (inflows[node] + from_neighbours) / sums[node];
        }
        conductances.fill(0.0);
        grounds.fill(0.0);
        inflows.fill(0.0);
        ranks.iter().map(|rank| heads[*rank]).collect()
    }
}
