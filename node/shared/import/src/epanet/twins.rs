//! The twins of a simulated model: a `water_pipe` for each link, a `water_pump` for each pump, a `water_tank` for each tank.

use std::collections::{BTreeMap, HashMap};

use kvarter_conventions::time::as_u32::HOUR_S;
use kvarter_records::kinds::{water_pipe, water_pump, water_tank};
use kvarter_records::{Change, clear, set};

use super::head_loss::hazen_williams_coefficient;
use super::model::{LinkKind, Model, PressureLink, PumpCurve, Valve};
use super::simulation::{LinkAverage, Simulation};
use super::supply::supplies;
use crate::assets::{Asset, Assets, names, set_rounded};
use crate::inp::midpoint;

pub(super) fn add(model: &Model<'_>, simulation: &Simulation, assets: &mut Assets) -> anyhow::Result<()> {
    let tanks = add_tanks(model, assets)?;
    add_pumps(model, &tanks, assets)?;
    add_pipes(model, simulation, assets)
}

/// Returns their names by node.
fn add_tanks(model: &Model<'_>, assets: &mut Assets) -> anyhow::Result<BTreeMap<usize, String>> {
    let tanks = model.nodes.iter().enumerate().filter_map(|(index, node)| Some((index, node, node.tank()?)));
    let mut named = BTreeMap::new();
    for ((index, node, tank), name) in tanks.clone().zip(names(tanks.map(|(_, node, _)| ("tank", node.id)))) {
        let properties = vec![
            set_rounded(water_tank::CAPACITY, tank.volume_m3(tank.level_max_m)),
            set(water_tank::VOLUME_CURVE, &assets.curve(node.id, &tank.volumes)),
        ];
        let coordinates = node.coordinates;
        assets.add(Asset { name: &name, kind: "water_tank", id: node.id, coordinates, properties })?;
        named.insert(index, name);
    }
    Ok(named)
}

fn add_pumps(model: &Model<'_>, tanks: &BTreeMap<usize, String>, assets: &mut Assets) -> anyhow::Result<()> {
    let supplies = supplies(model);
    let pumps = model.links.iter().enumerate().filter(|(_, link)| matches!(link.kind, LinkKind::Pump { .. }));
    for ((index, link), name) in pumps.clone().zip(names(pumps.map(|(_, link)| ("pump", link.id)))) {
        let head_curve = match &link.kind {
            LinkKind::Pump { curve: PumpCurve::Points(points), .. } => {
                let points: Vec<_> =
                    points.iter().map(|&(flow_m3_s, head_m)| (flow_m3_s * f64::from(HOUR_S), head_m)).collect();
                set(water_pump::HEAD_CURVE, &assets.curve(link.id, &points))
            }
            _ => clear(water_pump::HEAD_CURVE),
        };
        let mut properties = vec![head_curve];
        if let Some(supply) = supplies.get(&index) {
            properties.extend([
                set(water_pump::TANK, tanks[&supply.tank].as_str()),
                set(water_pump::START_ORDER, supply.start_order),
            ]);
            if let Some([start, stop]) = supply.switch {
                properties.push(set_rounded(water_pump::START_LEVEL, start));
                properties.push(set_rounded(water_pump::STOP_LEVEL, stop));
            }
            properties.extend(supply.source.map(|source| set(water_pump::SOURCE_TANK, tanks[&source].as_str())));
        } else {
            assets.note("pumps that fill no tank, and that `water_supply` does not run", link.id);
        }
        let coordinates = middle(model, link);
        assets.add(Asset { name: &name, kind: "water_pump", id: link.id, coordinates, properties })?;
    }
    Ok(())
}

fn add_pipes(model: &Model<'_>, simulation: &Simulation, assets: &mut Assets) -> anyhow::Result<()> {
    let numbers = node_numbers(model);
    let links = model.links.iter().zip(&simulation.links);
    let links = links.filter(|(link, _)| !matches!(link.kind, LinkKind::Emitter { .. }));
    let prefix = |link: &PressureLink<'_>| if matches!(link.kind, LinkKind::Valve(_)) { "valve" } else { "pipe" };
    for ((link, average), name) in links.clone().zip(names(links.map(|(link, _)| (prefix(link), link.id)))) {
        let [start, end] = link.ends;
        let mut properties = vec![
            set(water_pipe::START_NODE, numbers[start]),
            set(water_pipe::END_NODE, numbers[end]),
            set(water_pipe::START_NODE_ID, model.nodes[start].id),
            set(water_pipe::END_NODE_ID, model.nodes[end].id),
            set_rounded(water_pipe::USUAL_FLOW, average.flow_m3_s * f64::from(HOUR_S)),
            set(water_pipe::CLOSED, average.open_s == 0),
        ];
        properties.extend(resistance(model, link, average));
        if average.open_s == 0 {
            assets.note("links that are closed all the time, and that `leaks` treats as closed", link.id);
        }
        let coordinates = middle(model, link);
        assets.add(Asset { name: &name, kind: "water_pipe", id: link.id, coordinates, properties })?;
    }
    Ok(())
}

/// The properties that depend on the type of a link.
fn resistance(model: &Model<'_>, link: &PressureLink<'_>, average: &LinkAverage) -> Vec<Change> {
    let diameter = set_rounded(water_pipe::DIAMETER, link.diameter_m * 1e3);
    match &link.kind {
        // Models do not say which pipes have a shut-off valve, so `valve` is left to people.
        LinkKind::Pipe { length_m, roughness, .. } => {
            let coefficient = hazen_williams_coefficient(&model.options, link, *roughness, average.flow_m3_s);
            vec![set_rounded(water_pipe::LENGTH, *length_m), diameter, set_rounded(water_pipe::ROUGHNESS, coefficient)]
        }
        LinkKind::Valve(valve) => {
            let reduces = matches!(valve, Valve::Reducing) && 2 * average.regulating_s >= average.open_s;
            let valve = if reduces { water_pipe::Valve::PressureReducing } else { water_pipe::Valve::ShutOff };
            vec![set(water_pipe::VALVE, valve), diameter, set_rounded(water_pipe::HEAD_LOSS, average.head_loss_m.abs())]
        }
        LinkKind::Pump { .. } | LinkKind::Emitter { .. } => vec![set(water_pipe::VALVE, water_pipe::Valve::Pump)],
    }
}

/// 0 for tanks and reservoirs. A junction keeps the number at the end of its id if no other has it.
fn node_numbers(model: &Model<'_>) -> Vec<i64> {
    let own = |id: &str| {
        let digits = &id[id.trim_end_matches(|character: char| character.is_ascii_digit()).len()..];
        digits.parse::<u32>().ok().filter(|number| *number > 0)
    };
    let mut uses = HashMap::<u32, usize>::new();
    let mut last = 0;
    for number in model.nodes.iter().filter(|node| node.is_junction()).filter_map(|node| own(node.id)) {
        *uses.entry(number).or_default() += 1;
        last = last.max(i64::from(number));
    }
    let numbers = model.nodes.iter().map(|node| match own(node.id) {
        _ if !node.is_junction() => 0,
        Some(number) if uses[&number] == 1 => number.into(),
        _ => {
            last += 1;
            last
        }
    });
    numbers.collect()
}

fn middle(model: &Model<'_>, link: &PressureLink<'_>) -> Option<(f64, f64)> {
    midpoint(link.ends.map(|end| model.nodes[end].coordinates))
}
