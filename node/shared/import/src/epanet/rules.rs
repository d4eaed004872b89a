//! The sections `[CONTROLS]` and `[RULES]`, which switch pumps and valves. A control is a rule with one condition.

use anyhow::{bail, ensure};
use kvarter_conventions::time::as_u32::DAY_S;

use super::model::Setting;
use super::options::seconds;
use super::read::Reader;
use crate::inp::{Inp, Row};

#[derive(Default)]
pub(super) struct Rule {
    /// It applies when each group has a condition that is met.
    pub(super) groups: Vec<Vec<Condition>>,
    pub(super) then: Vec<Action>,
    pub(super) otherwise: Vec<Action>,
    priority: f64,
    /// A control acts at once; EPANET checks rules only every few minutes.
    pub(super) is_control: bool,
}

pub(super) struct Action {
    pub(super) link: usize,
    pub(super) setting: Setting,
}

#[derive(Clone, Copy)]
pub(super) struct Condition {
    pub(super) quantity: Quantity,
    pub(super) relation: Relation,
    pub(super) value: f64,
}

#[derive(Clone, Copy)]
pub(super) enum Quantity {
    /// Of a node; levels and pressures are converted.
    Head(usize),
    /// Of a link, in either direction.
    Flow(usize),
    /// 1 if a link is closed, else 0.
    Closed(usize),
    Time,
    TimeOfDay,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Relation {
    Below,
    Above,
    Equal,
    Unequal,
}

const RELATIONS: [(&str, Relation); 10] = [
    ("BELOW", Relation::Below),
    ("ABOVE", Relation::Above),
    ("IS", Relation::Equal),
    ("NOT", Relation::Unequal),
    ("<", Relation::Below),
    ("<=", Relation::Below),
    (">", Relation::Above),
    (">=", Relation::Above),
    ("=", Relation::Equal),
    ("<>", Relation::Unequal),
];

impl Condition {
    /// A step of the simulation ends where a value is reached, so `Above` and `Below` include it. Only a time is no
    /// longer below it then.
    pub(super) fn is_met_by(&self, actual: f64) -> bool {
        let is_equal = (actual - self.value).abs() < 1e-6;
        let is_time = matches!(self.quantity, Quantity::Time | Quantity::TimeOfDay);
        match self.relation {
            Relation::Below => actual < self.value || (is_equal && !is_time),
            Relation::Above => actual > self.value || is_equal,
            Relation::Equal => is_equal,
            Relation::Unequal => !is_equal,
        }
    }
}

pub(super) fn read<'t>(inp: &Inp<'t>, reader: &mut Reader<'t>) -> anyhow::Result<()> {
    let rows: Vec<Row<'t>> = inp.rows("RULES").collect();
    let mut rules = Vec::new();
    for clauses in rows.chunk_by(|_, next| next.keyword(0) != "RULE") {
        let (first, clauses) = (&clauses[0], &clauses[1..]);
        ensure!(first.keyword(0) == "RULE", first.error("a rule begins with RULE and its id"));
        if clauses.iter().any(|row| row.keyword(0) == "DISABLED") {
            continue;
        }
        match rule(clauses, reader)? {
            Some(rule) => rules.push(rule),
            None => reader.model.ignored_rules.push(first.text(1, "id")?),
        }
    }
    // The highest priority wins, and then the first rule.
    rules.reverse();
    rules.sort_by(|one, other| one.priority.total_cmp(&other.priority));
    for row in inp.rows("CONTROLS").filter(|row| row.keyword(row.cells.len() - 1) != "DISABLED") {
        rules.push(control(&row, reader)?);
    }
    reader.model.rules = rules;
    Ok(())
}

/// `LINK id setting IF NODE id ABOVE value`, or `LINK id setting AT TIME time`.
fn control(row: &Row<'_>, reader: &Reader<'_>) -> anyhow::Result<Rule> {
    let condition = match row.keyword(4).as_str() {
        "TIME" | "CLOCKTIME" => time(row, 4, Relation::Equal, 5)?,
        _ => {
            let node = reader.node(row, 5)?;
            let units = &reader.model.options.units;
            let unit_m = if reader.model.nodes[node].is_junction() { units.pressure_m } else { units.length_m };
            let value = reader.model.nodes[node].elevation_m + row.number(7, "level or pressure")? * unit_m;
            Condition { quantity: Quantity::Head(node), relation: row.choice(6, "relation", &RELATIONS)?, value }
        }
    };
    let then = vec![action(row, 1, 2, reader)?];
    Ok(Rule { groups: vec![vec![condition]], then, is_control: true, ..Rule::default() })
}

/// `None` if a condition is about something that is not simulated.
fn rule(clauses: &[Row<'_>], reader: &Reader<'_>) -> anyhow::Result<Option<Rule>> {
    let mut rule = Rule::default();
    for row in clauses {
        match row.keyword(0).as_str() {
            keyword @ ("IF" | "AND" | "OR") if rule.then.is_empty() => {
                let Some(condition) = condition(row, reader)? else { return Ok(None) };
                match rule.groups.last_mut() {
                    Some(group) if keyword == "OR" => group.push(condition),
                    _ => rule.groups.push(vec![condition]),
                }
            }
            "THEN" | "AND" if rule.otherwise.is_empty() => rule.then.push(action(row, 2, 5, reader)?),
            "ELSE" | "AND" => rule.otherwise.push(action(row, 2, 5, reader)?),
            "PRIORITY" => rule.priority = row.number(1, "priority")?,
            _ => bail!(row.error(format!("`{}` is out of place: a rule has IF, THEN, ELSE and PRIORITY", row.id()))),
        }
    }
    Ok(Some(rule))
}

fn action(row: &Row<'_>, link_cell: usize, setting_cell: usize, reader: &Reader<'_>) -> anyhow::Result<Action> {
    let link = reader.link(row, link_cell)?;
    Ok(Action { link, setting: reader.setting(&reader.model.links[link], row, setting_cell)? })
}

/// `IF SYSTEM attribute relation value`, or `IF object id attribute relation value`.
fn condition(row: &Row<'_>, reader: &Reader<'_>) -> anyhow::Result<Option<Condition>> {
    if row.keyword(1) == "SYSTEM" {
        let relation = row.choice(3, "relation", &RELATIONS)?;
        return row.keyword(2).ends_with("TIME").then(|| time(row, 2, relation, 4)).transpose();
    }
    let units = &reader.model.options.units;
    let (quantity, value) = match (row.keyword(3).as_str(), row.keyword(5).as_str()) {
        ("HEAD" | "GRADE", _) => (Quantity::Head(reader.node(row, 2)?), row.number(5, "head")? * units.length_m),
        (attribute @ ("LEVEL" | "PRESSURE"), _) => {
            let node = reader.node(row, 2)?;
            let unit_m = if attribute == "LEVEL" { units.length_m } else { units.pressure_m };
            (Quantity::Head(node), reader.model.nodes[node].elevation_m + row.number(5, "level or pressure")? * unit_m)
        }
        ("FLOW", _) => (Quantity::Flow(reader.link(row, 2)?), row.number(5, "flow")? * units.flow_m3_s),
        ("STATUS", "OPEN") => (Quantity::Closed(reader.link(row, 2)?), 0.0),
        ("STATUS", "CLOSED") => (Quantity::Closed(reader.link(row, 2)?), 1.0),
        _ => return Ok(None),
    };
    Ok(Some(Condition { quantity, relation: row.choice(4, "relation", &RELATIONS)?, value }))
}

fn time(row: &Row<'_>, keyword_cell: usize, relation: Relation, time_cell: usize) -> anyhow::Result<Condition> {
    let time_s = seconds(row, time_cell)?;
    Ok(if row.keyword(keyword_cell) == "TIME" {
        Condition { quantity: Quantity::Time, relation, value: time_s.into() }
    } else {
        Condition { quantity: Quantity::TimeOfDay, relation, value: (time_s % DAY_S).into() }
    })
}
