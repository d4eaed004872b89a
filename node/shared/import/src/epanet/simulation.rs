//! Simulates the model over time, for the mean flow of each link.
//!
//! A single steady state would not do: it shows a pump as always on or always off, and a tank as filling for ever.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use kvarter_conventions::time::as_u32::{DAY_S, HOUR_S};

use super::balance::{Balance, Status};
use super::model::{LinkKind, Model, NodeKind, Setting};
use super::options::whole_seconds;
use super::rules::{Condition, Quantity};

/// The model's own duration is kept within these: demands follow the day and the week.
const DURATION_MIN_S: u32 = DAY_S;
const DURATION_MAX_S: u32 = 7 * DAY_S;
/// Tanks that reach a level cause no shorter steps than this. Each step solves the whole network, so the number of steps
/// must not grow with the number of tanks: in larger networks the shortest step grows, up to the second constant.
const STEP_MIN_S: u32 = 30;
const LARGE_STEP_MIN_S: u32 = 900;
const LINKS_PER_SECOND: f64 = 100.0;
/// EPANET's default for the time between two checks of the rules.
const RULE_STEP_S: u32 = 360;

pub(super) struct Simulation {
    pub(super) duration_s: u32,
    /// For so long, the flows did not converge.
    pub(super) unbalanced_s: u32,
    pub(super) demand_m3_s: f64,
    pub(super) links: Vec<LinkAverage>,
    /// Junctions that have a demand and no pressure at some time.
    pub(super) dry: BTreeSet<usize>,
}

/// What a link does over the whole time.
#[derive(Clone, Copy, Default)]
pub(super) struct LinkAverage {
    pub(super) flow_m3_s: f64,
    /// Closed time counts as no loss.
    pub(super) head_loss_m: f64,
    pub(super) open_s: u32,
    pub(super) regulating_s: u32,
}

struct Run<'m> {
    model: &'m Model<'m>,
    balance: Balance<'m>,
    now_s: u32,
}

/// `on_step` gets the simulated seconds, and their total.
pub(super) fn simulate(model: &Model<'_>, mut on_step: impl FnMut(u32, u32)) -> anyhow::Result<Simulation> {
    let duration_s = model.options.duration_s.clamp(DURATION_MIN_S, DURATION_MAX_S);
    // Patterns are averaged over an hour. The mean speed of a pump would be one at which it never runs.
    let has_speed_pattern = model.links.iter().any(|link| matches!(link.kind, LinkKind::Pump { pattern: Some(_), .. }));
    let period_s = if has_speed_pattern { model.options.pattern_step_s.clamp(STEP_MIN_S, HOUR_S) } else { HOUR_S };
    let links = vec![LinkAverage::default(); model.links.len()];
    let mut simulation = Simulation { duration_s, unbalanced_s: 0, demand_m3_s: 0.0, links, dry: BTreeSet::new() };
    let mut run = Run { model, balance: Balance::new(model), now_s: 0 };
    while run.now_s < duration_s {
        let period_end_s = (run.now_s + period_s).min(duration_s);
        run.follow_patterns(period_end_s);
        if run.now_s == 0 {
            // Rules read pressures and flows.
            run.balance.solve();
        }
        while run.now_s < period_end_s {
            let is_balanced = run.solve();
            let surpluses_m3_s = run.balance.surpluses_m3_s();
            ensure!(
                surpluses_m3_s.iter().all(|flow| flow.is_finite()),
                "its flows cannot be computed: run it in EPANET, and correct what that reports"
            );
            let step_s = run.until_next_event_s(&surpluses_m3_s).min(period_end_s - run.now_s);
            simulation.add(&run, step_s);
            simulation.unbalanced_s += if is_balanced { 0 } else { step_s };
            run.advance(step_s, &surpluses_m3_s);
            on_step(run.now_s, duration_s);
        }
    }
    Ok(simulation)
}

impl Simulation {
    fn add(&mut self, Run { model, balance, .. }: &Run<'_>, step_s: u32) {
        let share = f64::from(step_s) / f64::from(self.duration_s);
        for (node, demand_m3_s) in balance.demands_m3_s.iter().enumerate().filter(|(_, demand)| **demand > 0.0) {
            self.demand_m3_s += share * demand_m3_s;
            if balance.heads_m[node] < model.nodes[node].elevation_m {
                self.dry.insert(node);
            }
        }
        for ((average, state), link) in self.links.iter_mut().zip(&balance.links).zip(&model.links) {
            if !state.is_closed() {
                average.flow_m3_s += share * state.flow_m3_s();
                average.head_loss_m += share * (balance.heads_m[link.ends[0]] - balance.heads_m[link.ends[1]]);
                average.open_s += step_s;
                average.regulating_s += if state.status == Status::Regulating { step_s } else { 0 };
            }
        }
    }
}

impl Run<'_> {
    /// Sets demands, heads of reservoirs and speeds to their means from now until `end_s`.
    fn follow_patterns(&mut self, end_s: u32) {
        let model = self.model;
        let factors: Vec<f64> = model.patterns.iter().map(|pattern| self.mean(pattern, end_s)).collect();
        let factor = |pattern: Option<usize>| pattern.map_or(1.0, |pattern| factors[pattern]);
        for (index, node) in model.nodes.iter().enumerate() {
            match &node.kind {
                NodeKind::Junction(demands) => {
                    let sum: f64 = demands.iter().map(|demand| demand.flow_m3_s * factor(demand.pattern)).sum();
                    self.balance.demands_m3_s[index] = sum * model.options.demand_factor;
                }
                NodeKind::Reservoir { pattern } => self.balance.heads_m[index] = node.elevation_m * factor(*pattern),
                NodeKind::Tank(_) => {}
            }
        }
        for (index, link) in model.links.iter().enumerate() {
            if let LinkKind::Pump { pattern: Some(pattern), .. } = link.kind {
                self.balance.set(index, Setting::speed(factors[pattern]));
            }
        }
    }

    fn mean(&self, pattern: &[f64], end_s: u32) -> f64 {
        let options = &self.model.options;
        let (mut sum, mut at_s) = (0.0, self.now_s);
        while at_s < end_s {
            let pattern_s = at_s.saturating_add(options.pattern_start_s);
            let lasts_s = (options.pattern_step_s - pattern_s % options.pattern_step_s).min(end_s - at_s);
            sum += f64::from(lasts_s) * pattern[(pattern_s / options.pattern_step_s) as usize % pattern.len()];
            at_s += lasts_s;
        }
        sum / f64::from(end_s - self.now_s)
    }

    /// Returns whether the flows have converged.
    fn solve(&mut self) -> bool {
        self.follow_rules();
        let is_balanced = self.balance.solve();
        // The new pressures and flows may meet other conditions.
        if self.follow_rules() { self.balance.solve() } else { is_balanced }
    }

    /// Returns whether a setting has changed.
    fn follow_rules(&mut self) -> bool {
        let is_met = |condition: &Condition| condition.is_met_by(self.value(condition.quantity));
        let mut settings = BTreeMap::new();
        for rule in &self.model.rules {
            let applies = rule.groups.iter().all(|group| group.iter().any(is_met));
            let actions = if applies { &rule.then } else { &rule.otherwise };
            settings.extend(actions.iter().map(|action| (action.link, action.setting)));
        }
        let mut has_changed = false;
        for (link, setting) in settings {
            has_changed |= self.balance.set(link, setting);
        }
        has_changed
    }

    fn value(&self, quantity: Quantity) -> f64 {
        match quantity {
            Quantity::Head(node) => self.balance.heads_m[node],
            Quantity::Flow(link) => self.balance.links[link].flow_m3_s().abs(),
            Quantity::Closed(link) => self.balance.links[link].is_closed().into(),
            Quantity::Time => self.now_s.into(),
            Quantity::TimeOfDay => ((self.now_s + self.model.options.clock_start_s) % DAY_S).into(),
        }
    }

    /// Until a tank is full or empty, or a level or time of a rule is reached.
    fn until_next_event_s(&self, surpluses_m3_s: &[f64]) -> u32 {
        let nodes = &self.model.nodes;
        let mut events_s = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            let limits_m = node.tank().into_iter().flat_map(|tank| [tank.level_min_m, tank.level_max_m]);
            events_s.extend(limits_m.filter_map(|level_m| self.until_level_s(index, level_m, surpluses_m3_s[index])));
        }
        for rule in &self.model.rules {
            let delay_min_s = if rule.is_control { 0 } else { RULE_STEP_S };
            events_s.extend(rule.groups.iter().flatten().filter_map(
                |&Condition { quantity, value, .. }| match quantity {
                    Quantity::Head(node) => {
                        let until_s =
                            self.until_level_s(node, value - nodes[node].elevation_m, surpluses_m3_s[node])?;
                        Some(until_s.max(delay_min_s))
                    }
                    Quantity::Time => Some(whole_seconds(value - self.value(quantity))),
                    Quantity::TimeOfDay => Some(whole_seconds((value - self.value(quantity)).rem_euclid(DAY_S.into()))),
                    Quantity::Flow(_) | Quantity::Closed(_) => None,
                },
            ));
        }
        events_s.into_iter().filter(|seconds| *seconds > 0).min().unwrap_or(u32::MAX)
    }

    /// `None` unless the node is a tank that is on its way to this level.
    fn until_level_s(&self, index: usize, level_m: f64, inflow_m3_s: f64) -> Option<u32> {
        let node = &self.model.nodes[index];
        let tank = node.tank()?;
        let present_m = self.balance.heads_m[index] - node.elevation_m;
        let seconds = (tank.volume_m3(level_m) - tank.volume_m3(present_m)) / inflow_m3_s;
        let step_min_s =
            whole_seconds(self.model.links.len() as f64 / LINKS_PER_SECOND).clamp(STEP_MIN_S, LARGE_STEP_MIN_S);
        (seconds > 0.0 && (level_m - present_m).abs() > 1e-6).then(|| whole_seconds(seconds).max(step_min_s))
    }

    fn advance(&mut self, step_s: u32, surpluses_m3_s: &[f64]) {
        for ((node, head_m), surplus_m3_s) in self.model.nodes.iter().zip(&mut self.balance.heads_m).zip(surpluses_m3_s)
        {
            if let Some(tank) = node.tank() {
                let volume_m3 = tank.volume_m3(*head_m - node.elevation_m) + surplus_m3_s * f64::from(step_s);
                *head_m = node.elevation_m + tank.level_m(volume_m3);
            }
        }
        self.now_s += step_s;
    }
}
