//! Which tank each pump fills, and in which order the pumps of a tank start.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Link, LinkKind, Model, Setting, Valve};
use super::rules::{Quantity, Relation};

pub(super) struct Supply {
    /// Its node.
    pub(super) tank: usize,
    /// From 1.
    pub(super) start_order: i64,
}

/// By link, for the pumps that have a tank: the one whose level starts them, or else the nearest one downstream.
pub(super) fn supplies(model: &Model<'_>) -> BTreeMap<usize, Supply> {
    let adjacency = model.adjacency();
    let mut pumps = Vec::new();
    for (index, link) in model.links.iter().enumerate() {
        if matches!(link.kind, LinkKind::Pump { .. }) {
            let nearest = || Some((nearest_tank(model, &adjacency, link.ends[1])?, f64::MIN));
            pumps.extend(start_head(model, index).or_else(nearest).map(|(tank, head_m)| (index, tank, head_m)));
        }
    }
    // As a tank empties, the pump with the highest start level is the first.
    pumps.sort_by(|(.., one_m), (.., other_m)| other_m.total_cmp(one_m));
    let mut counts = BTreeMap::new();
    let mut supplies = BTreeMap::new();
    for (pump, tank, _) in pumps {
        let count = counts.entry(tank).or_insert(0);
        *count += 1;
        supplies.insert(pump, Supply { tank, start_order: *count });
    }
    supplies
}

/// The tank and the highest head below which a rule starts the pump.
fn start_head(model: &Model<'_>, pump: usize) -> Option<(usize, f64)> {
    let rules = model.rules.iter();
    let starting = rules.filter(|rule| rule.then.iter().any(|it| it.link == pump && it.setting != Setting::Closed));
    let heads = starting.flat_map(|rule| &rule.groups).flatten().filter_map(|condition| {
        let Quantity::Head(node) = condition.quantity else { return None };
        let is_low_tank = condition.relation == Relation::Below && model.nodes[node].tank().is_some();
        is_low_tank.then_some((node, condition.value))
    });
    heads.max_by(|(_, one_m), (_, other_m)| one_m.total_cmp(other_m))
}

/// Dijkstra's algorithm along the pipes of the pump's pressure zone and of the zones below it.
fn nearest_tank(model: &Model<'_>, adjacency: &[Vec<(usize, usize)>], outlet: usize) -> Option<usize> {
    let mut reached = BTreeSet::new();
    // The bits of positive numbers have their order.
    let mut open = BTreeSet::from([(0.0_f64.to_bits(), outlet)]);
    while let Some((distance, node)) = open.pop_first() {
        if model.nodes[node].tank().is_some() {
            return Some(node);
        }
        if !model.nodes[node].is_junction() || !reached.insert(node) {
            continue;
        }
        for &(link, next) in &adjacency[node] {
            let length_m = passable_length_m(&model.links[link], node);
            open.extend(length_m.map(|length_m| ((f64::from_bits(distance) + length_m).to_bits(), next)));
        }
    }
    None
}

fn passable_length_m(link: &Link<'_>, from: usize) -> Option<f64> {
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
