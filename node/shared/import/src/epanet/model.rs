//! A water network as EPANET describes it, in metres, seconds and m³/s. Nodes, links and patterns are indexes.

use super::options::Options;
use super::rules::Rule;
use crate::inp::{Curve, interpolate};

pub(super) struct Model<'t> {
    pub(super) options: Options<'t>,
    pub(super) nodes: Vec<Node<'t>>,
    pub(super) links: Vec<PressureLink<'t>>,
    /// Factors for each step of the patterns' time; none is empty.
    pub(super) patterns: Vec<Vec<f64>>,
    /// Controls and rules. Of two that set the same link, the later one wins.
    pub(super) rules: Vec<Rule>,
    /// Ids of the rules with a condition that is not simulated.
    pub(super) ignored_rules: Vec<&'t str>,
    /// Junctions that no link connects to a tank or reservoir. They have no demands.
    pub(super) sourceless: Vec<usize>,
}

pub(super) struct Node<'t> {
    pub(super) id: &'t str,
    pub(super) elevation_m: f64,
    pub(super) coordinates: Option<(f64, f64)>,
    pub(super) kind: NodeKind,
}

pub(super) enum NodeKind {
    Junction(Vec<Demand>),
    /// Its head is its elevation times the pattern.
    Reservoir {
        pattern: Option<usize>,
    },
    Tank(Tank),
}

pub(super) struct Demand {
    pub(super) flow_m3_s: f64,
    pub(super) pattern: Option<usize>,
}

pub(super) struct Tank {
    pub(super) initial_m: f64,
    pub(super) level_min_m: f64,
    pub(super) level_max_m: f64,
    /// From level to volume.
    pub(super) volumes: Curve,
    pub(super) can_overflow: bool,
}

pub(super) struct PressureLink<'t> {
    pub(super) id: &'t str,
    pub(super) ends: [usize; 2],
    /// Pumps and emitters have a nominal one.
    pub(super) diameter_m: f64,
    /// Coefficient of the velocity head.
    pub(super) minor_loss: f64,
    /// At the start of the simulation.
    pub(super) setting: Setting,
    pub(super) kind: LinkKind,
}

pub(super) enum LinkKind {
    /// The roughness is that of the model's formula; for Darcy-Weisbach in metres.
    Pipe {
        length_m: f64,
        roughness: f64,
        has_check_valve: bool,
    },
    /// The pattern sets its speed.
    Pump {
        curve: PumpCurve,
        pattern: Option<usize>,
    },
    Valve(Valve),
    /// An emitter or a leak, which ends in a reservoir at the height of its junction. Its flow is the coefficient times
    /// a power of the pressure.
    Emitter {
        coefficient: f64,
        exponent: f64,
    },
}

pub(super) enum PumpCurve {
    /// From flow to head.
    Points(Curve),
    /// Head times flow, m⁴/s.
    ConstantPower(f64),
}

/// With the meaning of [`Setting::Value`].
pub(super) enum Valve {
    /// The highest pressure at its end.
    Reducing,
    /// The lowest pressure at its start.
    Sustaining,
    /// The loss of pressure.
    Breaking,
    /// The highest flow.
    FlowControl,
    /// The coefficient of its minor loss.
    Throttle,
    /// Percent open. The curve leads from that to percent of the open valve's flow.
    Positional(Curve),
    /// None. The curve leads from flow to head loss.
    General(Curve),
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Setting {
    Open,
    Closed,
    /// The relative speed of a pump, or what a [`Valve`] regulates.
    Value(f64),
}

impl Model<'_> {
    /// By node: its links, each with the node at its other end.
    pub(super) fn adjacency(&self) -> Vec<Vec<(usize, usize)>> {
        let mut adjacency = vec![Vec::new(); self.nodes.len()];
        for (index, PressureLink { ends: [start, end], .. }) in self.links.iter().enumerate() {
            adjacency[*start].push((index, *end));
            adjacency[*end].push((index, *start));
        }
        adjacency
    }
}

impl Node<'_> {
    pub(super) fn is_junction(&self) -> bool {
        matches!(self.kind, NodeKind::Junction(_))
    }

    pub(super) fn tank(&self) -> Option<&Tank> {
        if let NodeKind::Tank(tank) = &self.kind { Some(tank) } else { None }
    }
}

impl PressureLink<'_> {
    pub(super) fn area_m2(&self) -> f64 {
        circle_area(self.diameter_m)
    }

    pub(super) fn is_one_way(&self) -> bool {
        matches!(
            self.kind,
            LinkKind::Pipe { has_check_valve: true, .. } | LinkKind::Pump { .. } | LinkKind::Emitter { .. }
        )
    }
}

impl Tank {
    pub(super) fn volume_m3(&self, level_m: f64) -> f64 {
        interpolate(&self.volumes, level_m).0
    }

    /// Within its lowest and highest level.
    pub(super) fn level_m(&self, volume_m3: f64) -> f64 {
        let levels: Curve = self.volumes.iter().map(|&(level, volume)| (volume, level)).collect();
        interpolate(&levels, volume_m3).0.clamp(self.level_min_m, self.level_max_m)
    }
}

impl Setting {
    pub(super) fn speed(speed: f64) -> Self {
        if speed > 0.0 { Self::Value(speed) } else { Self::Closed }
    }
}

pub(super) fn circle_area(diameter: f64) -> f64 {
    std::f64::consts::FRAC_PI_4 * diameter * diameter
}
