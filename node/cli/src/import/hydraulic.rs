//! `kvarter import epanet` and `import swmm`: register the twins of a water network or a drainage network.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::Context as _;
use futures::stream::{StreamExt as _, TryStreamExt as _};
use kvarter_api::v1::TwinFilter;
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_control::first_of;
use kvarter_conventions::text::Encoding;
use kvarter_geo::Crs;
use kvarter_import::assets::{Assets, SOURCE_LABEL};
use kvarter_import::epanet::{self, Gauges};
use kvarter_import::inp::{Inp, read_text};
use kvarter_import::plan::ImportPlan;
use kvarter_import::swmm;
use kvarter_kit::or_empty;
use kvarter_kit::output::Output;
use serde_json::json;

const EXAMPLES_MAX: usize = 5;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import epanet network.inp --district water --dry-run
  kvarter import epanet network.inp --district water --crs EPSG:25832 --gauges n1,n4,n31 --meters n54
  kvarter import epanet network.inp --district water --gauges logger-7=J-102

Each pipe, valve and pump becomes a water_pipe with its mean flow, for which the model is simulated. Pumps and tanks \
become twins too. Their titles are the model's ids. It is safe to repeat an import, and a file with an error changes \
nothing.")]
pub(crate) struct EpanetArguments {
    #[command(flatten)]
    model: ModelArguments,
    #[command(flatten)]
    gauges: Gauges,
}

impl EpanetArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let assets = self.model.read("epanet", |inp, assets| epanet::describe(inp, &self.gauges, assets))?;
        let district = self.model.district.short();
        let next_step =
            format!("`leaks` starts within 30 s and says what it has accepted: kvarter service get {district}/leaks");
        self.model.import(assets, &next_step, client, output).await
    }
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import swmm drainage.inp --district storm --dry-run
  kvarter import swmm drainage.inp --district storm --crs EPSG:25832

Each storage unit becomes a basin with its capacity, its curve from level to volume, its sealed catchment area and the \
basin downstream. Each pump becomes a pump with a level station at its inlet. Their titles are the model's ids. It is \
safe to repeat an import, and a file with an error changes nothing.")]
pub(crate) struct SwmmArguments {
    #[command(flatten)]
    model: ModelArguments,
}

impl SwmmArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let assets = self.model.read("swmm", swmm::describe)?;
        let next_step = format!("see them: kvarter twin list --district {}", self.model.district.short());
        self.model.import(assets, &next_step, client, output).await
    }
}

#[derive(Debug, clap::Args)]
struct ModelArguments {
    /// The model's .inp file
    file: PathBuf,
    /// District of the whole network
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: DistrictName,
    /// Coordinate system of the model, e.g. EPSG:25832; without it, twins get no place
    #[arg(long)]
    crs: Option<Crs>,
    /// Encoding of the file, such as windows-1252. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Retire the twins of earlier imports that the model no longer has
    #[arg(long)]
    prune: bool,
    /// Print what the import would do, and change nothing
    #[arg(long)]
    dry_run: bool,
}

impl ModelArguments {
    /// `describe` adds the twins of the file.
    fn read(
        &self,
        format: &'static str,
        describe: impl FnOnce(&Inp<'_>, &mut Assets) -> anyhow::Result<()>,
    ) -> anyhow::Result<Assets> {
        let text = read_text(&self.file, self.encoding)?;
        let mut assets = Assets::new(format, self.district.clone(), self.crs.clone());
        let described = Inp::new(&text).and_then(|inp| describe(&inp, &mut assets));
        described.with_context(|| format!("nothing was imported from {}", self.file.display()))?;
        Ok(assets)
    }

    /// `next_step` ends the text of an import that was no dry run.
    async fn import(&self, mut assets: Assets, next_step: &str, client: &Client, output: Output) -> anyhow::Result<()> {
        assets.fit_to(&client.kinds().await?);
        let mut kinds = BTreeMap::<String, usize>::new();
        assets.devices.iter().for_each(|device| *kinds.entry(device.kind.clone()).or_default() += 1);
        let places = places(&assets);
        let dropped = dropped(&assets, client).await?;
        let dropped_note = match (self.prune, self.dry_run) {
            (false, _) => "no longer in the model, and in use until you import it with --prune",
            (true, true) => "no longer in the model, and would be retired",
            (true, false) => "no longer in the model, and retired",
        };
        dropped.iter().for_each(|name| assets.note(dropped_note, &name.short()));

        let Assets { devices, summary, notes, .. } = assets;
        let plan = ImportPlan::new(client, devices).await?;
        if !self.dry_run {
            plan.apply(client).await?;
            if self.prune {
                let retired =
                    client.retire_each(dropped).map(|(_, retired)| retired.map(drop)).try_collect::<()>().await;
                retired.context("the model is imported, but not all old twins are retired: repeat the import")?;
            }
        }

        let json = json!({
            "dry_run": self.dry_run,
            "summary": summary,
            "kinds": kinds,
            "twins": plan.counts(),
            "places": places,
            "notes": notes.iter().map(|(note, ids)| json!({ "note": note, "ids": ids })).collect::<Vec<_>>(),
        });
        let kinds: Vec<String> = kinds.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
        let mut lines = summary;
        lines.push(format!("twins in {}: {} ({})", self.district.short(), kinds.join(", "), plan.counts()));
        lines.push(format!("places: {places}"));
        lines.extend(notes.iter().map(|(note, ids)| format!("{note}: {}", first_of(ids, EXAMPLES_MAX))));
        lines.push(if self.dry_run { "dry run: nothing was changed" } else { next_step }.to_owned());
        Ok(output.print(&json, lines.join("\n"))?)
    }
}

/// The middle of the network lets the user see a wrong coordinate system.
fn places(assets: &Assets) -> String {
    if assets.crs.is_none() {
        return "none; if the model has real coordinates, name their system, as in --crs EPSG:25832".to_owned();
    }
    let places: Vec<_> = assets.devices.iter().filter_map(|device| device.location).collect();
    if places.is_empty() {
        return "none, since the model has no coordinates".to_owned();
    }
    let latitude = places.iter().map(|place| place.latitude).sum::<f64>() / places.len() as f64;
    let longitude = places.iter().map(|place| place.longitude).sum::<f64>() / places.len() as f64;
    format!("{} around {latitude:.4},{longitude:.4}", places.len())
}

/// The twins of earlier imports that are not among the assets.
async fn dropped(assets: &Assets, client: &Client) -> anyhow::Result<Vec<DeviceName>> {
    let kept: BTreeSet<&str> = assets.devices.iter().map(|device| device.name.as_str()).collect();
    let labels = [(SOURCE_LABEL.to_owned(), assets.format.to_owned())].into();
    let filter = TwinFilter { labels, ..TwinFilter::default() };
    let selection = TwinSelection { district: Some(assets.district.clone()), filter, ..Default::default() };
    let devices = or_empty(client.twins(selection).collect().await)?.into_iter().filter_map(|twin| twin.device);
    let dropped = devices.filter(|device| !kept.contains(device.name.as_str()));
    dropped.map(|device| Ok(device.name.parse()?)).collect()
}
