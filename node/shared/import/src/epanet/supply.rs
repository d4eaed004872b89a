//! Which tank each pump fills and draws from, at which levels it starts and stops, and in which order.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{LinkKind, Model, PressureLink, Setting, Valve};
use super::rules::{Action, Quantity, Relation};

pub(super) struct Supply {
    /// Its node.
    pub(super) tank: usize,
    /// From 1.
    pub(super) start_order: i64,
    /// The levels at which controls or rules start and stop the pump, percent of the tank's capacity.
    pub(super) switch: Option<[f64; 2]>,
    /// The node of the nearest tank upstream that pumps fill, unless a reservoir is nearer.
    pub(super) source: Option<usize>,
}

/// By link, for the pumps that have a tank: the one whose level starts them, or else the nearest one downstream.
pub(super) fn supplies(model: &Model<'_>) -> BTreeMap<usize, Supply> {
    let adjacency = model.adjacency();
    let mut pumps = Vec::new();
    for (index, link) in model.links.iter().enumerate() {
        if matches!(link.kind, LinkKind::Pump { .. }) {
            let is_tank = |node: usize| model.nodes[node].tank().is_some();
            let downstream = || Some((nearest(model, &adjacency, link.ends[1], Side::Outlet, is_tank)?, f64::MIN));
            pumps.extend(start_head(model, index).or_else(downstream).map(|(tank, head_m)| (index, tank, head_m)));
        }
    }
    // As a tank empties, the pump with the highest start level is the first.
    pumps.sort_by(|(.., one_m), (.., other_m)| other_m.total_cmp(one_m));
    let filled: BTreeSet<usize> = pumps.iter().map(|(_, tank, _)| *tank).collect();
    let mut counts = BTreeMap::new();
    let mut supplies = BTreeMap::new();
    for (pump, tank, _) in pumps {
        let count = counts.entry(tank).or_insert(0);
        *count += 1;
        let has_water = |node: usize| is_reservoir(model, node) || (node != tank && filled.contains(&node));
        let upstream = nearest(model, &adjacency, model.links[pump].ends[0], Side::Inlet, has_water);
        let source = upstream.filter(|node| filled.contains(node));
        supplies.insert(pump, Supply { tank, start_order: *count, switch: switch(model, pump), source });
    }
    supplies
}

/// The tank and the highest head below which a rule starts the pump.
fn start_head(model: &Model<'_>, pump: usize) -> Option<(usize, f64)> {
    let heads = switching_heads(model, pump, Relation::Below);
    heads.into_iter().max_by(|(_, one_m), (_, other_m)| one_m.total_cmp(other_m))
}

fn switch(model: &Model<'_>, pump: usize) -> Option<[f64; 2]> {
    let (node, start_m) = start_head(model, pump)?;
    let stops = switching_heads(model, pump, Relation::Above).into_iter().filter(|(other, _)| *other == node);
    let stop_m = stops.map(|(_, head_m)| head_m).reduce(f64::min)?;
    let tank = model.nodes[node].tank()?;
    let capacity_m3 = tank.volume_m3(tank.level_max_m);
    let percent = |head_m: f64| 100.0 * tank.volume_m3(head_m - model.nodes[node].elevation_m) / capacity_m3;
    // Rules for different hours can give a start above the stop, which is no switch.
    (capacity_m3 > 0.0 && start_m <= stop_m).then(|| [start_m, stop_m].map(percent))
}

/// The tanks and heads of the rules that start the pump below a head, or else of those that stop it above one. An `ELSE`
/// acts on the other side of its rule's head.
fn switching_heads(model: &Model<'_>, pump: usize, relation: Relation) -> Vec<(usize, f64)> {
    let stops = relation == Relation::Above;
    let opposite = if stops { Relation::Below } else { Relation::Above };
    let switches =
        |actions: &[Action]| actions.iter().any(|it| it.link == pump && (it.setting == Setting::Closed) == stops);
    let mut heads = Vec::new();
    for rule in &model.rules {
        for condition in rule.groups.iter().flatten() {
            let Quantity::Head(node) = condition.quantity else { continue };
            let by_then = condition.relation == relation && switches(&rule.then);
            let by_else = condition.relation == opposite && switches(&rule.otherwise);
            if (by_then || by_else) && model.nodes[node].tank().is_some() {
                heads.push((node, condition.value));
            }
        }
    }
    heads
}

/// The side of a pump on which a search begins.
#[derive(Clone, Copy, PartialEq)]
enum Side {
    Inlet,
    Outlet,
}

/// Dijkstra's algorithm along the pipes that water can pass after leaving the pump, or on its way to the pump.
fn nearest(
    model: &Model<'_>,
    adjacency: &[Vec<(usize, usize)>],
    start: usize,
    side: Side,
    is_wanted: impl Fn(usize) -> bool,
) -> Option<usize> {
    let mut reached = BTreeSet::new();
    // The bits of positive numbers have their order.
    let mut open = BTreeSet::from([(0.0_f64.to_bits(), start)]);
    while let Some((distance, node)) = open.pop_first() {
        if is_wanted(node) {
            return Some(node);
        }
        if is_reservoir(model, node) || !reached.insert(node) {
            continue;
        }
        for &(link, next) in &adjacency[node] {
            let length_m = passable_length_m(&model.links[link], if side == Side::Outlet { node } else { next });
            open.extend(length_m.map(|length_m| ((f64::from_bits(distance) + length_m).to_bits(), next)));
        }
    }
    None
}

fn is_reservoir(model: &Model<'_>, node: usize) -> bool {
    !model.nodes[node].is_junction() && model.nodes[node].tank().is_none()
}

fn passable_length_m(link: &PressureLink<'_>, from: usize) -> Option<f64> {
    let is_backwards = link.ends[1] == from;
    match link.kind {
        _ if link.setting == Setting::Closed => None,
        LinkKind::Pump { .. } | LinkKind::Emitter { .. } => None,
        LinkKind::Pipe { has_check_valve: true, .. } | LinkKind::Valve(Valve::Reducing | Valve::Sustaining)
            if is_backwards =>
        {
            None
        }
        LinkKind::Pipe { length_m, .. } => Some(length_m),
        LinkKind::Valve(_) => Some(0.0),
    }
}
