//! Registers the streets of a GeoJSON file as road segments.
//!
//! `kvarter-geo` reads the file and cuts it into segments. `streets/names.rs` decides which twin each segment is, and
//! `streets/segment.rs` what that twin contains.

mod names;
mod segment;

use std::collections::BTreeSet;

use anyhow::Context as _;
use futures::StreamExt as _;
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_geo::streets::{StreetFile, StreetNetwork};
use kvarter_kit::progress::note;

use super::plan::{Counts, ImportPlan};
pub use names::Assignment;
use segment::{Registered, Source};

const OPENSTREETMAP: &str = "© OpenStreetMap contributors";
const RETIREMENTS_PER_PROGRESS: usize = 5_000;

pub struct StreetsImport<'a> {
    pub district: &'a str,
    /// The source that the map names. `None`: OpenStreetMap, if the file has its classes.
    pub credit: Option<&'a str>,
    pub segments_per_district: usize,
    pub retires_missing: bool,
    pub is_dry_run: bool,
}

pub struct ImportedStreets {
    pub network: StreetNetwork,
    pub assignment: Assignment,
    pub counts: Counts,
    /// The districts whose segments this file meets between their crossings.
    pub to_repeat: BTreeSet<String>,
}

impl StreetsImport<'_> {
    pub async fn run(&self, client: &Client, file: StreetFile) -> anyhow::Result<ImportedStreets> {
        let (own, neighbours): (Vec<_>, Vec<_>) =
            registered(client).await?.into_iter().partition(|segment| segment.import == self.district);
        let mut network = file.network(neighbours.iter().map(|segment| &segment.line[..]));
        segment::fit_to_kind(&mut network);
        let assignment =
            Assignment::new(&network.segments, &own, &neighbours, self.district, self.segments_per_district)
                .context("cannot name the further districts: use a shorter --district")?;

        let counts = self.register(client, &network, &assignment).await?;
        if !self.is_dry_run {
            let missing = if self.retires_missing { &assignment.missing[..] } else { &[] };
            retire(client, [&assignment.replaced, missing].concat()).await?;
        }
        let to_repeat = network.uncut_neighbours.iter().map(|index| neighbours[*index].import.clone()).collect();
        Ok(ImportedStreets { network, assignment, counts, to_repeat })
    }

    /// Checks all districts before it changes one. It plans them one at a time, so that only one is in memory.
    async fn register(
        &self,
        client: &Client,
        network: &StreetNetwork,
        assignment: &Assignment,
    ) -> anyhow::Result<Counts> {
        let credit = self.credit.or(network.summary.has_classes.then_some(OPENSTREETMAP));
        let source = Source { import: self.district, credit };
        let plan = async |district: &str| {
            let devices = assignment.districts[district].iter().map(|(name, index)| {
                let segment = &network.segments[*index];
                segment::device(name, segment, &network.streets[segment.street], source)
            });
            ImportPlan::new(client, devices.collect()).await
        };
        let has_several = assignment.districts.len() > 1;
        let mut total = Counts::default();
        let mut changed = Vec::new();
        for district in assignment.districts.keys() {
            let checked = plan(district).await?;
            let counts = checked.counts();
            total.new += counts.new;
            total.changed += counts.changed;
            total.unchanged += counts.unchanged;
            if has_several {
                note(format_args!("checked `{district}`: {counts}"));
            }
            if self.is_dry_run || counts.new + counts.changed == 0 {
                continue;
            }
            if has_several { changed.push(district) } else { checked.apply(client).await? }
        }
        for district in changed {
            note(format_args!("registering `{district}`"));
            plan(district).await?.apply(client).await?;
        }
        Ok(total)
    }
}

/// The segments of all earlier imports.
async fn registered(client: &Client) -> anyhow::Result<Vec<Registered>> {
    let mut pages = client.twins(TwinSelection { kind: Some(segment::KIND.to_owned()), ..TwinSelection::default() });
    let mut segments = Vec::new();
    while let Some(twins) = pages.next().await? {
        segments.extend(twins.iter().filter_map(|twin| Registered::from_device(twin.device.as_ref()?)));
    }
    Ok(segments)
}

async fn retire(client: &Client, names: Vec<DeviceName>) -> anyhow::Result<()> {
    let count = names.len();
    let mut answers = client.retire_each(names).enumerate();
    while let Some((done, (_, retired))) = answers.next().await {
        let progress = format!("{done} of {count} segments are retired");
        retired.with_context(|| format!("{progress}; repeat the import for the rest"))?;
        if done > 0 && done % RETIREMENTS_PER_PROGRESS == 0 {
            note(progress);
        }
    }
    Ok(())
}
