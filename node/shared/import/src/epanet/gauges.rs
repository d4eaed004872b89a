//! The pressure gauges and inflow meters that the user puts at junctions of the model.

use anyhow::{Context as _, ensure};
use kvarter_api::DeviceName;
use kvarter_records::kinds::water_gauge;
use kvarter_records::set;

use super::model::Model;
use crate::assets::{Asset, Assets, names};

#[derive(Debug, Default, clap::Args)]
pub struct Gauges {
    /// Junctions with a pressure gauge, which is named gauge-NODE; NAME=NODE places a gauge of another name
    #[arg(long, value_name = "[NAME=]NODE,…", value_delimiter = ',')]
    pub(super) gauges: Vec<String>,
    /// A junction of each zone whose inflow is metered; the meter is named meter-NODE, or NAME
    #[arg(long, value_name = "[NAME=]NODE,…", value_delimiter = ',')]
    pub(super) meters: Vec<String>,
}

impl Gauges {
    pub(super) fn add(&self, model: &Model<'_>, assets: &mut Assets) -> anyhow::Result<()> {
        for (prefix, entries) in [("gauge", &self.gauges), ("meter", &self.meters)] {
            let entries = entries.iter().map(|entry| entry.trim()).filter(|entry| !entry.is_empty());
            for (entry, default_name) in entries.clone().zip(names(entries.map(|entry| (prefix, entry)))) {
                add(model, entry, &default_name, assets).with_context(|| format!("--{prefix}s {entry}"))?;
            }
        }
        Ok(())
    }
}

fn add(model: &Model<'_>, entry: &str, default_name: &str, assets: &mut Assets) -> anyhow::Result<()> {
    let find = |id: &str| model.nodes.iter().find(|node| node.id == id);
    // An id may contain `=` itself.
    let named = entry.split_once('=').filter(|_| find(entry).is_none());
    let (name, id) = named.unwrap_or((default_name, entry));
    let node = find(id).with_context(|| match model.nodes.iter().find(|node| node.id.eq_ignore_ascii_case(id)) {
        Some(similar) => format!("the model has no node `{id}`: write `{}`", similar.id),
        None => format!("the model has no node `{id}`: write an id of its section [JUNCTIONS]"),
    })?;
    ensure!(node.is_junction(), "`{id}` is a tank or reservoir: name a junction of the zone");
    let district = assets.district.short();
    let name = name.strip_prefix(&format!("{district}/")).unwrap_or(name);
    DeviceName::new(&district, name)?;
    let properties = vec![set(water_gauge::NODE_ID, id)];
    let mut gauge =
        assets.device(Asset { name, kind: "water_gauge", id, coordinates: node.coordinates, properties })?;
    gauge.title = named.is_none().then(|| id.to_owned());
    assets.devices.push(gauge);
    Ok(())
}
