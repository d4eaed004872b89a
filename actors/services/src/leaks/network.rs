//! The map of the pipes, and what each gauge would show for a leak at each node.
//!
//! Around its usual flow, a pipe's loss of pressure (Hazen-Williams) is nearly linear, so the network behaves as one of
//! resistors. That is symmetric: one solution for a gauge gives its answer to leaks at all nodes.

use std::collections::{BTreeMap, BTreeSet};

use super::cholesky::dot;
use super::elimination::Elimination;

/// Share by which a day's use differs from the baseline: at one node, and at all together. Assumed.
const USE_OF_ONE: f64 = 0.1;
const USE_OF_ALL: f64 = 0.004;

/// What a gauge is off by for days. Assumed.
const GAUGE_ERROR_BAR: f64 = 2e-4;
const GAUGE_ERROR_M3_H: f64 = 0.1;

/// Conductances to the ground, m³/h for a bar: of a node whose pressure is held, and of any other, so that a part
/// without a source does not divide by zero.
const HELD_CONDUCTANCE: f64 = 1e15;
const CONDUCTANCE_MIN: f64 = 1e-6;

/// A pump or valve that usually passes less counts with this flow, m³/h.
const FEED_MIN_M3_H: f64 = 1e-3;

#[derive(Clone, PartialEq)]
pub(crate) struct Pipe {
    /// `None` is a tank or reservoir.
    pub(crate) ends: [Option<usize>; 2],
    pub(super) length_m: f64,
    pub(super) flow_m3_h: f64,
    /// m³/h for a bar; `None` if it holds the pressure at its end.
    pub(super) conductance: Option<f64>,
    pub(super) can_be_shut: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Gauge {
    pub(super) node: Option<usize>,
    pub(super) is_inflow: bool,
}

/// A pipe, as seen from one of its nodes.
#[derive(Clone, Copy)]
struct AdjacentPipe {
    pipe: usize,
    other_end: Option<usize>,
}

/// A pump or reducing valve, through which the water of a leak behind it is drawn.
struct Feed {
    start: Option<usize>,
    /// The nodes behind it.
    zone: Vec<usize>,
    /// Its share of what is drawn there. Parallel feeds share it as they share the usual flow.
    share: f64,
}

/// Pipes and gauges are indexes in the lists that were given.
#[derive(Default)]
pub(crate) struct Network {
    pipes: Vec<Pipe>,
    gauges: Vec<Gauge>,
    /// Both by node.
    links: Vec<Vec<AdjacentPipe>>,
    use_m3_h: Vec<f64>,
    /// By gauge and node: the change of its reading for a leak of 1 m³/h.
    pub(super) signatures: Vec<Vec<f64>>,
    /// By gauge: the change of its reading if all use were doubled.
    pub(super) use_effects: Vec<f64>,
    /// The covariance of the gauges' daily means, without their noise.
    pub(super) covariance: Vec<Vec<f64>>,
}

/// Finding places.
impl Network {
    pub(super) fn nodes(&self) -> usize {
        self.links.len()
    }

    pub(super) fn is_inflow(&self, gauge: usize) -> bool {
        self.gauges[gauge].is_inflow
    }

    pub(super) fn is_on_map(&self, gauge: usize) -> bool {
        self.gauges[gauge].node.is_some()
    }

    /// The gauge that measures the inflow of a node's zone.
    pub(crate) fn meter_of(&self, node: usize) -> Option<usize> {
        (0..self.gauges.len()).find(|gauge| self.is_inflow(*gauge) && self.signatures[*gauge][node] > 0.0)
    }

    /// By gauge: the change of its reading if the use in a meter's zone rose by a share.
    pub(super) fn effects_of_use(&self, meter: usize, share: f64) -> Vec<f64> {
        let by_node = self.signatures[meter].iter().zip(&self.use_m3_h);
        let extra_m3_h: Vec<f64> = by_node.map(|(inside, use_m3_h)| share * inside * use_m3_h).collect();
        self.signatures.iter().map(|signature| dot(signature, &extra_m3_h)).collect()
    }

    pub(super) fn pipe_at(&self, node: usize) -> usize {
        self.links[node][0].pipe
    }

    /// The nodes up to a distance along the pipes, each with its own.
    pub(super) fn within(&self, node: usize, distance_max_m: f64) -> BTreeMap<usize, f64> {
        self.reach(node, |_, distance_m| distance_m <= distance_max_m)
    }

    /// The pipes whose valves cut a node off; none if a tank would still feed it.
    pub(super) fn valves_around(&self, node: usize) -> Vec<usize> {
        let inside = self.reach(node, |pipe, _| !pipe.can_be_shut);
        let links = inside.keys().flat_map(|node| &self.links[*node]);
        let leads_out = |link: &&AdjacentPipe| link.other_end.is_none_or(|end| !inside.contains_key(&end));
        let border: Vec<usize> = links.filter(leads_out).map(|link| link.pipe).collect();
        if border.iter().all(|pipe| self.pipes[*pipe].can_be_shut) { border } else { Vec::new() }
    }

    /// Dijkstra's algorithm over the pipes that it may pass, given the metres up to their end.
    fn reach(&self, from: usize, may_pass: impl Fn(&Pipe, f64) -> bool) -> BTreeMap<usize, f64> {
        let mut reached = BTreeMap::new();
        // The bits of a distance sort as the distance does.
        let mut open = BTreeSet::from([(0, from)]);
        while let Some((distance_bits, node)) = open.pop_first() {
            if reached.contains_key(&node) {
                continue;
            }
            let distance_m = f64::from_bits(distance_bits);
            reached.insert(node, distance_m);
            for link in &self.links[node] {
                let pipe = &self.pipes[link.pipe];
                let end_m = distance_m + pipe.length_m;
                if let Some(end) = link.other_end
                    && may_pass(pipe, end_m)
                {
                    open.insert((end_m.to_bits(), end));
                }
            }
        }
        reached
    }
}

/// Computing signatures.
impl Network {
    /// Computes it again if anything has changed.
    pub(super) fn update(&mut self, pipes: &[Pipe], gauges: &[Gauge], nodes: usize) {
        if pipes == self.pipes && gauges == self.gauges {
            return;
        }
        let mut links = vec![Vec::new(); nodes];
        let mut use_m3_h = vec![0.0; nodes];
        for (index, pipe) in pipes.iter().enumerate() {
            let [start, end] = pipe.ends;
            if let Some(node) = start {
                links[node].push(AdjacentPipe { pipe: index, other_end: end });
                use_m3_h[node] -= pipe.flow_m3_h;
            }
            if let Some(node) = end {
                links[node].push(AdjacentPipe { pipe: index, other_end: start });
                use_m3_h[node] += pipe.flow_m3_h;
            }
        }
        *self = Self { pipes: pipes.to_vec(), gauges: gauges.to_vec(), links, ..Self::default() };
        let elimination = self.eliminate();
        let feeds = self.feeds();
        let signature = |gauge: &Gauge| match gauge.node {
            None => vec![0.0; nodes],
            Some(node) if gauge.is_inflow => self.inflow_signature(node),
            Some(node) => pressure_signature(node, &elimination, &feeds),
        };
        self.signatures = gauges.iter().map(signature).collect();
        self.use_effects = self.signatures.iter().map(|signature| dot(signature, &use_m3_h)).collect();
        self.covariance = self.covariance_of_gauges(&use_m3_h);
        self.use_m3_h = use_m3_h;
    }

    fn eliminate(&self) -> Elimination {
        let mut grounds = vec![CONDUCTANCE_MIN; self.nodes()];
        let mut neighbours = vec![BTreeMap::new(); self.nodes()];
        for (node, links) in self.links.iter().enumerate() {
            for link in links.iter().filter(|link| link.other_end != Some(node)) {
                let pipe = &self.pipes[link.pipe];
                match (pipe.conductance, link.other_end) {
                    (Some(conductance), Some(end)) => *neighbours[node].entry(end).or_default() += conductance,
                    (Some(conductance), None) => grounds[node] += conductance,
                    (None, _) if pipe.ends[1] == Some(node) => grounds[node] += HELD_CONDUCTANCE,
                    (None, _) => {}
                }
            }
        }
        Elimination::new(grounds, neighbours)
    }

    fn feeds(&self) -> Vec<Feed> {
        let holds_pressure = |pipe: &Pipe| pipe.conductance.is_none();
        let flow_m3_h = |pipe: &Pipe| pipe.flow_m3_h.max(FEED_MIN_M3_H);
        let holding: Vec<&Pipe> = self.pipes.iter().filter(|pipe| holds_pressure(pipe)).collect();
        let feed = |pipe: &Pipe| {
            let zone = self.reach(pipe.ends[1]?, |pipe, _| !holds_pressure(pipe));
            let parallel = holding.iter().filter(|other| other.ends[1].is_some_and(|end| zone.contains_key(&end)));
            let share = flow_m3_h(pipe) / parallel.map(|other| flow_m3_h(other)).sum::<f64>();
            Some(Feed { start: pipe.ends[0], zone: zone.into_keys().collect(), share })
        };
        holding.iter().copied().filter_map(feed).collect()
    }

    /// A meter sees the leaks up to the pumps and valves that have a meter of their own.
    fn inflow_signature(&self, meter: usize) -> Vec<f64> {
        let is_metered = |pipe: &Pipe| {
            pipe.conductance.is_none() && self.gauges.contains(&Gauge { node: pipe.ends[1], is_inflow: true })
        };
        let zone = self.reach(meter, |pipe, _| !is_metered(pipe));
        (0..self.nodes()).map(|node| f64::from(zone.contains_key(&node))).collect()
    }

    /// From the variation of the use at each node, and from the gauges' own errors.
    fn covariance_of_gauges(&self, use_m3_h: &[f64]) -> Vec<Vec<f64>> {
        let effects = |signature: &Vec<f64>| signature.iter().zip(use_m3_h).map(|(unit, used)| unit * used).collect();
        let by_node: Vec<Vec<f64>> = self.signatures.iter().map(effects).collect();
        let by_all: Vec<f64> = self.use_effects.iter().map(|effect| USE_OF_ALL * effect).collect();
        let entry = |one: usize, other: usize| {
            let error = if self.is_inflow(one) { GAUGE_ERROR_M3_H } else { GAUGE_ERROR_BAR };
            let own = if one == other { error * error } else { 0.0 };
            USE_OF_ONE.powi(2) * dot(&by_node[one], &by_node[other]) + by_all[one] * by_all[other] + own
        };
        let gauges = 0..self.gauges.len();
        gauges.clone().map(|one| gauges.clone().map(|other| entry(one, other)).collect()).collect()
    }
}

fn pressure_signature(gauge: usize, elimination: &Elimination, feeds: &[Feed]) -> Vec<f64> {
    let mut signature = elimination.pressures_for_draw_at(gauge);
    for feed in feeds {
        let drawn = feed.start.map_or(0.0, |start| feed.share * signature[start]);
        feed.zone.iter().for_each(|node| signature[*node] += drawn);
    }
    signature
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leak_behind_parallel_pumps_is_drawn_once() {
        let pipe = |ends, conductance| Pipe { ends, length_m: 1.0, flow_m3_h: 10.0, conductance, can_be_shut: false };
        let main = pipe([None, Some(0)], Some(100.0));
        let pump = pipe([Some(0), Some(1)], None);
        let mut network = Network::default();
        network.update(&[main, pump.clone(), pump], &[Gauge { node: Some(0), is_inflow: false }], 2);
        let drops_bar = &network.signatures[0];
        assert!(drops_bar.iter().all(|drop_bar| (drop_bar + 0.01).abs() < 1e-6), "{drops_bar:?}");
    }
}
