//! The flows and heads of a network at one moment, by the gradient method of Todini and Pilati that EPANET uses.
//!
//! Each iteration makes every link's head loss linear around its flow, and solves for the heads of the junctions. Between
//! iterations, valves begin or cease to regulate, and links close against a flow that they do not allow.

use super::head_loss::loss;
use super::matrix::{Entry, Matrix};
use super::model::{LinkKind, Model, PressureLink, PumpCurve, Setting, Valve};

const ITERATIONS_MAX: usize = 100;
/// Later iterations take shorter steps, which ends most oscillations.
const UNDAMPED_ITERATIONS: usize = 30;
const DAMPING: f64 = 0.6;
/// Up to this iteration every second one checks the directions of flows; after it only those that have converged.
const EARLY_ITERATIONS: usize = 10;
/// The change of all flows, as a share of their sum, at which they have converged.
const ACCURACY: f64 = 1e-3;
const HEAD_TOLERANCE_M: f64 = 1.5e-4;
const FLOW_TOLERANCE_M3_S: f64 = 3e-6;
/// Conductances, m³/s for a metre: of a closed link, and to a head that is held.
const CLOSED: f64 = 1e-9;
const HELD: f64 = 1e8;
const FIRST_VELOCITY_M_S: f64 = 0.3;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Status {
    Open,
    /// A valve holds its pressure or flow.
    Regulating,
    /// A valve that regulates pressure has closed against a reverse flow.
    Shut,
}

#[derive(Clone, Copy)]
pub(super) struct LinkState {
    pub(super) setting: Setting,
    pub(super) status: Status,
    /// It is closed against a direction that it does not allow.
    is_blocked: bool,
    /// A closed link has a tiny one, or all that is demanded of junctions without a source.
    flow_m3_s: f64,
    /// If both of its ends are junctions.
    entry: Option<Entry>,
}

/// The caller sets the demands, the heads of tanks and reservoirs, and the settings.
pub(super) struct Balance<'m> {
    model: &'m Model<'m>,
    matrix: Matrix,
    pub(super) heads_m: Vec<f64>,
    pub(super) demands_m3_s: Vec<f64>,
    pub(super) links: Vec<LinkState>,
}

/// A link's flow is `base + conductance * (head at its start - head at its end)`.
#[derive(Clone, Copy)]
struct Line {
    base: f64,
    conductance: f64,
}

impl LinkState {
    pub(super) fn is_closed(&self) -> bool {
        self.setting == Setting::Closed || self.status == Status::Shut || self.is_blocked
    }

    pub(super) fn flow_m3_s(&self) -> f64 {
        if self.is_closed() { 0.0 } else { self.flow_m3_s }
    }
}

impl<'m> Balance<'m> {
    pub(super) fn new(model: &'m Model<'m>) -> Self {
        let is_inner = |ends: &[usize; 2]| ends.iter().all(|end| model.nodes[*end].is_junction());
        let matrix = Matrix::new(model.nodes.len(), model.links.iter().map(|link| link.ends).filter(is_inner));
        let state = |link: &PressureLink<'_>| LinkState {
            setting: link.setting,
            status: first_status(link, link.setting),
            is_blocked: false,
            flow_m3_s: first_flow(link),
            entry: is_inner(&link.ends).then(|| matrix.entry(link.ends)),
        };
        let links = model.links.iter().map(state).collect();
        let heads_m = model.nodes.iter().map(|node| node.elevation_m + node.tank().map_or(0.0, |tank| tank.initial_m));
        Self { model, matrix, heads_m: heads_m.collect(), demands_m3_s: vec![0.0; model.nodes.len()], links }
    }

    /// Returns whether that is a change.
    pub(super) fn set(&mut self, index: usize, setting: Setting) -> bool {
        let (link, state) = (&self.model.links[index], &mut self.links[index]);
        if state.setting == setting {
            return false;
        }
        if state.is_closed() {
            state.flow_m3_s = first_flow(link);
        }
        *state = LinkState { setting, status: first_status(link, setting), is_blocked: false, ..*state };
        true
    }

    /// Continues from the last solution. Returns whether the flows have converged.
    pub(super) fn solve(&mut self) -> bool {
        for iteration in 1..=ITERATIONS_MAX {
            let has_converged = self.iterate(if iteration > UNDAMPED_ITERATIONS { DAMPING } else { 1.0 });
            let mut has_switched = self.switch_valves();
            if has_converged || (iteration <= EARLY_ITERATIONS && iteration % 2 == 0) {
                has_switched |= self.switch_directions();
            }
            if has_converged && !has_switched {
                return true;
            }
        }
        false
    }

    /// By node: what its links bring, less its demand.
    pub(super) fn surpluses_m3_s(&self) -> Vec<f64> {
        let mut surpluses: Vec<f64> = self.demands_m3_s.iter().map(|demand| -demand).collect();
        for (link, state) in self.model.links.iter().zip(&self.links) {
            surpluses[link.ends[0]] -= state.flow_m3_s();
            surpluses[link.ends[1]] += state.flow_m3_s();
        }
        surpluses
    }

    fn iterate(&mut self, damping: f64) -> bool {
        let model = self.model;
        let lines: Vec<Line> =
            model.links.iter().zip(&self.links).map(|(link, state)| self.line(link, state)).collect();
        self.find_heads(&lines);
        let (mut change, mut sum) = (0.0, 0.0);
        for ((link, state), line) in model.links.iter().zip(&mut self.links).zip(lines) {
            let mut flow = line.base + line.conductance * (self.heads_m[link.ends[0]] - self.heads_m[link.ends[1]]);
            if flow <= 0.0 && matches!(link.kind, LinkKind::Pump { curve: PumpCurve::ConstantPower(_), .. }) {
                flow = state.flow_m3_s / 2.0;
            }
            change += (flow - state.flow_m3_s).abs();
            sum += flow.abs();
            state.flow_m3_s += damping * (flow - state.flow_m3_s);
        }
        // A valve that holds a head passes what its node lacks or has left.
        let surpluses = self.surpluses_m3_s();
        for (link, state) in model.links.iter().zip(&mut self.links) {
            if let Some((node, _)) = held_head(model, link, state) {
                state.flow_m3_s += if node == link.ends[0] { surpluses[node] } else { -surpluses[node] };
                change += surpluses[node].abs();
            }
        }
        change <= ACCURACY * sum + FLOW_TOLERANCE_M3_S
    }

    fn line(&self, link: &PressureLink<'_>, state: &LinkState) -> Line {
        match (state.status, &link.kind, state.setting) {
            _ if state.is_closed() => Line { base: 0.0, conductance: CLOSED },
            (Status::Regulating, LinkKind::Valve(Valve::FlowControl), Setting::Value(flow)) => {
                Line { base: flow, conductance: CLOSED }
            }
            (Status::Regulating, ..) => Line { base: state.flow_m3_s.max(0.0), conductance: CLOSED },
            _ => {
                let loss = loss(&self.model.options, link, state.setting, state.flow_m3_s);
                Line { base: state.flow_m3_s - loss.head_m / loss.slope, conductance: 1.0 / loss.slope }
            }
        }
    }

    fn find_heads(&mut self, lines: &[Line]) {
        let Self { model, matrix, heads_m, .. } = self;
        for ((link, state), line) in model.links.iter().zip(&self.links).zip(lines) {
            let [start, end] = link.ends;
            matrix.add_inflow(start, -line.base);
            matrix.add_inflow(end, line.base);
            if let Some(entry) = state.entry {
                matrix.connect(entry, line.conductance);
            } else {
                matrix.hold(start, line.conductance, heads_m[end]);
                matrix.hold(end, line.conductance, heads_m[start]);
            }
            if let Some((node, head_m)) = held_head(model, link, state) {
                matrix.hold(node, HELD, head_m);
            }
        }
        for (node, demand_m3_s) in self.demands_m3_s.iter().enumerate() {
            matrix.add_inflow(node, -demand_m3_s);
        }
        for node in &model.sourceless {
            matrix.hold(*node, CLOSED, 0.0);
        }
        for (index, head_m) in matrix.solve().into_iter().enumerate() {
            if model.nodes[index].is_junction() {
                heads_m[index] = head_m;
            }
        }
    }

    /// Returns whether a valve has changed its status.
    fn switch_valves(&mut self) -> bool {
        let mut has_switched = false;
        for (link, state) in self.model.links.iter().zip(&mut self.links) {
            let (LinkKind::Valve(valve), Setting::Value(value)) = (&link.kind, state.setting) else { continue };
            if state.is_blocked {
                continue;
            }
            let [start_m, end_m] = link.ends.map(|end| self.heads_m[end]);
            let [start_set_m, end_set_m] = link.ends.map(|end| self.model.nodes[end].elevation_m + value);
            let open_loss_m = loss(&self.model.options, link, Setting::Open, state.flow_m3_s).head_m;
            let status = match valve {
                Valve::Reducing => pressure_status(state, start_m - end_set_m, end_m - end_set_m, open_loss_m),
                Valve::Sustaining => pressure_status(state, start_set_m - end_m, start_set_m - start_m, open_loss_m),
                Valve::FlowControl if start_m - end_m < -HEAD_TOLERANCE_M => Status::Open,
                Valve::FlowControl if state.flow_m3_s >= value => Status::Regulating,
                _ => state.status,
            };
            has_switched |= status != state.status;
            state.status = status;
        }
        has_switched
    }

    /// Blocks and frees check valves, pumps, and the links of full and empty tanks. Returns whether one has changed.
    fn switch_directions(&mut self) -> bool {
        let mut has_switched = false;
        for (index, link) in self.model.links.iter().enumerate() {
            let state = self.links[index];
            if state.setting == Setting::Closed || (state.entry.is_some() && !link.is_one_way()) {
                continue;
            }
            let [start, end] = link.ends;
            let allows_forward = self.can_flow(start, end);
            let allows_backward = self.can_flow(end, start) && !link.is_one_way();
            let lift_m = -loss(&self.model.options, link, state.setting, 0.0).head_m;
            let drive_m = self.heads_m[start] - self.heads_m[end] + lift_m;
            let is_blocked = if state.is_blocked {
                !(allows_forward && drive_m > HEAD_TOLERANCE_M || allows_backward && drive_m < -HEAD_TOLERANCE_M)
            } else {
                !allows_forward && state.flow_m3_s > FLOW_TOLERANCE_M3_S
                    || !allows_backward && state.flow_m3_s < -FLOW_TOLERANCE_M3_S
            };
            if is_blocked != state.is_blocked {
                let flow_m3_s = if is_blocked { 0.0 } else { first_flow(link).copysign(drive_m) };
                self.links[index] = LinkState { is_blocked, flow_m3_s, ..state };
                has_switched = true;
            }
        }
        has_switched
    }

    /// Water neither leaves an empty tank nor enters a full one.
    fn can_flow(&self, from: usize, to: usize) -> bool {
        let nodes = &self.model.nodes;
        let level_m = |node: usize| self.heads_m[node] - nodes[node].elevation_m;
        let is_empty = nodes[from].tank().is_some_and(|tank| level_m(from) <= tank.level_min_m + HEAD_TOLERANCE_M);
        let is_full = nodes[to]
            .tank()
            .is_some_and(|tank| level_m(to) >= tank.level_max_m - HEAD_TOLERANCE_M && !tank.can_overflow);
        !is_empty && !is_full
    }
}

/// The node whose head a valve holds, and that head.
fn held_head(model: &Model<'_>, link: &PressureLink<'_>, state: &LinkState) -> Option<(usize, f64)> {
    let (node, pressure_m) = match (&link.kind, state.setting) {
        (LinkKind::Valve(Valve::Reducing), Setting::Value(pressure_m)) => (link.ends[1], pressure_m),
        (LinkKind::Valve(Valve::Sustaining), Setting::Value(pressure_m)) => (link.ends[0], pressure_m),
        _ => return None,
    };
    let holds = state.status == Status::Regulating && !state.is_blocked && model.nodes[node].is_junction();
    holds.then(|| (node, model.nodes[node].elevation_m + pressure_m))
}

/// The next status of a reducing valve, from the heads before and behind it above the one that it is set to. A sustaining
/// valve is its mirror image.
fn pressure_status(state: &LinkState, before_m: f64, behind_m: f64, open_loss_m: f64) -> Status {
    match state.status {
        Status::Open | Status::Regulating if state.flow_m3_s < -FLOW_TOLERANCE_M3_S => Status::Shut,
        Status::Regulating if before_m - open_loss_m < -HEAD_TOLERANCE_M => Status::Open,
        Status::Open if behind_m > HEAD_TOLERANCE_M => Status::Regulating,
        Status::Shut if before_m > HEAD_TOLERANCE_M && behind_m < -HEAD_TOLERANCE_M => Status::Regulating,
        Status::Shut if before_m < -HEAD_TOLERANCE_M && before_m > behind_m + HEAD_TOLERANCE_M => Status::Open,
        status => status,
    }
}

fn first_status(link: &PressureLink<'_>, setting: Setting) -> Status {
    match (&link.kind, setting) {
        (LinkKind::Valve(Valve::Reducing | Valve::Sustaining | Valve::FlowControl), Setting::Value(_)) => {
            Status::Regulating
        }
        _ => Status::Open,
    }
}

/// Where the iterations begin.
fn first_flow(link: &PressureLink<'_>) -> f64 {
    match &link.kind {
        LinkKind::Pump { curve: PumpCurve::Points(points), .. } => points[points.len() / 2].0,
        LinkKind::Emitter { coefficient, .. } => *coefficient,
        _ => FIRST_VELOCITY_M_S * link.area_m2(),
    }
}
