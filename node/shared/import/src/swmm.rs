//! Reads a SWMM model: the basins and pumps of a drainage network.
//!
//! `model` reads the file, `storage` computes volumes, `crowns` the depths of junctions, and
//! `drainage` finds what drains where. Nothing is simulated.

mod crowns;
mod drainage;
mod model;
mod storage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use kvarter_records::kinds::flood_level::DANGER_LEVEL;
use kvarter_records::kinds::{basin, pump};
use kvarter_records::{clear, set};

use super::assets::{Asset, Assets, counted, names, set_rounded};
use super::inp::{Inp, midpoint};
use drainage::Drainage;
use model::{LinkKind, Model, NodeKind};

/// Those that are read, and those that only concern the display.
const KNOWN_SECTIONS: &str = "JUNCTIONS DIVIDERS OUTFALLS STORAGE CONDUITS PUMPS ORIFICES WEIRS OUTLETS SUBCATCHMENTS \
    CURVES XSECTIONS TRANSECTS STREETS OPTIONS COORDINATES TITLE REPORT MAP LABELS BACKDROP SYMBOLS PROFILES";

/// Adds the twins of the model to `assets`.
pub fn describe(inp: &Inp<'_>, assets: &mut Assets) -> anyhow::Result<()> {
    let model = Model::read(inp)?;
    ensure!(
        inp.count("STORAGE") + inp.count("PUMPS") > 0,
        "it has no [STORAGE] and no [PUMPS], and only these become twins: model the basins as storage units"
    );
    let counts = counted(&[(inp.count("STORAGE"), "storage unit"), (inp.count("PUMPS"), "pump")]);
    assets.summary.push(format!("read: {counts}; flows in {}", model.flow_unit));
    let others = counted(&[
        (inp.count("SUBCATCHMENTS"), "subcatchment"),
        (inp.count("CONDUITS"), "conduit"),
        (inp.count("ORIFICES") + inp.count("WEIRS") + inp.count("OUTLETS"), "regulator"),
        (inp.count("JUNCTIONS") + inp.count("DIVIDERS"), "junction"),
        (inp.count("OUTFALLS"), "outfall"),
    ]);
    assets.summary.push(format!("read only to find what drains where: {others}"));
    add_basins(&model, assets)?;
    add_pumps(&model, assets)?;
    inp.other_sections(KNOWN_SECTIONS).for_each(|section| assets.note("sections that Kvarter does not read", section));
    Ok(())
}

fn add_basins(model: &Model<'_>, assets: &mut Assets) -> anyhow::Result<()> {
    let basins = model.nodes.iter().enumerate().filter(|(_, node)| matches!(node.kind, NodeKind::Storage(_)));
    let names = names(basins.clone().map(|(_, node)| ("basin", node.id)));
    let names: BTreeMap<usize, String> = basins.map(|(index, _)| index).zip(names).collect();
    let drainage = Drainage::new(model);
    for (&index, name) in &names {
        let node = &model.nodes[index];
        let NodeKind::Storage(volumes) = &node.kind else { continue };
        let destinations = drainage.destinations_of(index);
        let below: BTreeSet<Option<&String>> = destinations.iter().map(|node| names.get(node)).collect();
        match below.len() {
            0 => assets.note("basins that drain to no other basin and no outfall", node.id),
            1 => {}
            _ => assets.note("basins that drain to several places; `downstream` follows the main outlet", node.id),
        }
        let downstream = destinations.first().and_then(|node| names.get(node));
        let properties = vec![
            set_rounded(basin::CAPACITY, volumes[volumes.len() - 1].1),
            set(basin::VOLUME_CURVE, &assets.curve(node.id, volumes)),
            set_rounded(basin::CATCHMENT_AREA, drainage.sealed_m2[index]),
            downstream.map_or_else(|| clear(basin::DOWNSTREAM), |name| set(basin::DOWNSTREAM, name.as_str())),
        ];
        assets.add(Asset { name, kind: "basin", id: node.id, coordinates: node.coordinates, properties })?;
    }
    Ok(())
}

fn add_pumps(model: &Model<'_>, assets: &mut Assets) -> anyhow::Result<()> {
    let pumps = model.links.iter().filter(|link| matches!(link.kind, LinkKind::Pump { .. }));
    let inlets: BTreeSet<usize> = pumps.clone().map(|pump| pump.ends[0]).collect();
    let stations = names(inlets.iter().map(|inlet| ("level", model.nodes[*inlet].id)));
    let stations: BTreeMap<usize, String> = inlets.into_iter().zip(stations).collect();
    for (inlet, name) in &stations {
        let node = &model.nodes[*inlet];
        if node.depth_m <= 0.0 {
            assets.note("inlets of pumps whose depth is unknown: set their `dangerLevel`", node.id);
        }
        let properties = Vec::from_iter((node.depth_m > 0.0).then(|| set_rounded(DANGER_LEVEL, node.depth_m)));
        assets.add(Asset { name, kind: "flood_level", id: node.id, coordinates: node.coordinates, properties })?;
    }
    for (pump, name) in pumps.clone().zip(names(pumps.map(|pump| ("pump", pump.id)))) {
        let mut properties = vec![set(pump::STATION, stations[&pump.ends[0]].as_str())];
        if let LinkKind::Pump { flow_max_m3_h: Some(flow_max_m3_h) } = pump.kind {
            properties.push(set_rounded(pump::FLOW_MAX, flow_max_m3_h));
        }
        let coordinates = midpoint(pump.ends.map(|end| model.nodes[end].coordinates));
        assets.add(Asset { name: &name, kind: "pump", id: pump.id, coordinates, properties })?;
    }
    Ok(())
}
