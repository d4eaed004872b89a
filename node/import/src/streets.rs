//! `kvarter import streets`: registers the streets of a GeoJSON file as road segments.
//!
//! `kvarter-geo` reads the file and cuts it into segments. `streets/names.rs` decides which twin each segment is, and
//! `streets/segment.rs` what that twin contains.

mod names;
mod segment;

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use futures::StreamExt as _;
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_geo::Crs;
use kvarter_geo::streets::{StreetClass, StreetFile, StreetNetwork, StreetOptions, StreetSegment};
use kvarter_kit::output::Output;
use serde_json::json;

use super::plan::{Counts, Plan};
use names::Assignment;
use segment::{Registered, Source};

const OPENSTREETMAP: &str = "© OpenStreetMap contributors";
/// Reading a larger file takes long enough to announce it.
const QUIET_BYTES_MAX: u64 = 5_000_000;
const RETIREMENTS_PER_PROGRESS: usize = 5_000;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import streets aarhus.geojson --district aarhus --dry-run
  kvarter import streets aarhus.geojson --district aarhus --retire-missing
  kvarter import streets vejmidte.geojson --district roads --crs EPSG:25832 --default-class residential

Streets are the lines with a class in `highway` or `fclass`, as QGIS, ogr2ogr, Overpass turbo, osmnx and Geofabrik \
write them. Each part between two crossings becomes a twin of the kind road_segment. The map draws these, and tours \
follow them and obey one-way streets. You can import a changed file again: only what differs is changed.")]
pub struct StreetsArguments {
    /// GeoJSON file
    file: PathBuf,
    /// District of the road segments
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: DistrictName,
    /// Coordinate system, e.g. EPSG:25832 [default: the one that the file names, or degrees]
    #[arg(long)]
    crs: Option<Crs>,
    /// Further classes to import, e.g. service,track
    #[arg(long, value_name = "CLASS", value_delimiter = ',')]
    include: Vec<String>,
    /// Class of the lines that have none, e.g. residential; without it, they are left out
    #[arg(long, value_name = "CLASS", value_parser = class)]
    default_class: Option<StreetClass>,
    /// Source that the map names [default: OpenStreetMap, if the file has its classes]
    #[arg(long, value_name = "TEXT")]
    credit: Option<String>,
    /// Maximum number of segments in one district; further ones go to DISTRICT-2, DISTRICT-3 and so on
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    per_district: u32,
    /// Retire the segments of earlier imports into this district that are not in the file
    #[arg(long)]
    retire_missing: bool,
    /// Show how the file is read and what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
}

fn class(text: &str) -> Result<StreetClass, &'static str> {
    StreetClass::of_highway(text).ok_or("write motorway, primary, secondary, tertiary or residential")
}

impl StreetsArguments {
    pub async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let file = self.read()?;
        let district = self.district.district();
        let (own, neighbours): (Vec<_>, Vec<_>) =
            registered(client).await?.into_iter().partition(|segment| segment.import == district);
        let mut network = file.network(neighbours.iter().map(|segment| &segment.line[..]));
        segment::fit_to_kind(&mut network);
        let assignment = Assignment::new(&network.segments, &own, &neighbours, district, self.per_district as usize)
            .context("cannot name the further districts: use a shorter --district")?;

        let counts = self.register(client, &network, &assignment).await?;
        if !self.dry_run {
            let missing = if self.retire_missing { &assignment.missing[..] } else { &[] };
            retire(client, [&assignment.replaced, missing].concat()).await?;
        }
        let to_repeat = network.uncut_neighbours.iter().map(|index| neighbours[*index].import.as_str()).collect();
        self.report(&network, &assignment, counts, &to_repeat, output)?;
        Ok(ExitCode::SUCCESS)
    }

    fn read(&self) -> anyhow::Result<StreetFile> {
        if std::fs::metadata(&self.file).is_ok_and(|file| file.len() > QUIET_BYTES_MAX) {
            writeln!(std::io::stderr(), "reading {}", self.file.display())?;
        }
        let options =
            StreetOptions { crs: self.crs.clone(), included: self.include.clone(), default_class: self.default_class };
        Ok(StreetFile::read(&self.file, &options)?)
    }

    /// Checks all districts before it changes one. It plans them one at a time, so that only one is in memory.
    async fn register(
        &self,
        client: &Client,
        network: &StreetNetwork,
        assignment: &Assignment,
    ) -> anyhow::Result<Counts> {
        let credit = self.credit.as_deref().or(network.summary.has_classes.then_some(OPENSTREETMAP));
        let source = Source { import: self.district.district(), credit };
        let plan = async |district: &str| {
            let devices = assignment.districts[district].iter().map(|(name, index)| {
                let segment = &network.segments[*index];
                segment::device(name, segment, &network.streets[segment.street], source)
            });
            Plan::new(client, devices.collect()).await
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
                writeln!(std::io::stderr(), "checked `{district}`: {counts}")?;
            }
            if self.dry_run || counts.new + counts.changed == 0 {
                continue;
            }
            if has_several { changed.push(district) } else { checked.apply(client).await? }
        }
        for district in changed {
            writeln!(std::io::stderr(), "registering `{district}`")?;
            plan(district).await?.apply(client).await?;
        }
        Ok(total)
    }

    /// `to_repeat` has the districts whose segments this file meets between their crossings.
    fn report(
        &self,
        network: &StreetNetwork,
        assignment: &Assignment,
        counts: Counts,
        to_repeat: &BTreeSet<&str>,
        output: &mut Output,
    ) -> std::io::Result<()> {
        let StreetNetwork { segments, summary, .. } = network;
        let one_way = segments.iter().filter(|segment| segment.is_one_way).count();
        let length_km = segments.iter().map(StreetSegment::length_m).sum::<f64>().round() / 1_000.0;
        let districts: Vec<_> = assignment.districts.keys().map(String::as_str).collect();
        let (replaced, missing) = (assignment.replaced.len(), assignment.missing.len());
        let retired = replaced + if self.retire_missing { missing } else { 0 };
        let [west, south, east, north] = summary.extent;

        let mut lines = vec![
            format!("{}: {} of {} features are streets", self.file.display(), summary.streets, summary.features),
            format!("latitude {south:.3} to {north:.3}, longitude {west:.3} to {east:.3}, read as {}", summary.crs),
            format!("segments: {} with {length_km:.1} km, {one_way} of them one-way", segments.len()),
        ];
        lines.extend(summary.notes());
        if summary.unconnected > 0 {
            lines.push(format!("segments that are imported but not connected to the rest: {}", summary.unconnected));
        }
        if replaced > 0 {
            lines.push(format!("earlier segments that are retired, since their crossings have changed: {replaced}"));
        }
        if let Some(first) = assignment.missing.first() {
            let fate =
                if self.retire_missing { "they are retired" } else { "they stay; --retire-missing retires them" };
            lines.push(format!(
                "earlier segments that are not in the file: {missing}, such as {}; {fate}",
                first.short()
            ));
        }
        lines.extend(to_repeat.iter().map(|district| {
            format!("streets meet those of `{district}` between its crossings: import its file again to join them")
        }));
        lines.push(format!("road segments in `{}`: {counts}, {retired} retired", districts.join("`, `")));
        if self.dry_run {
            lines.push("dry run: nothing was changed".to_owned());
        }
        let json = json!({
            "file": summary, "segments": segments.len(), "one_way": one_way, "length_km": length_km,
            "districts": districts, "new": counts.new, "changed": counts.changed, "unchanged": counts.unchanged,
            "replaced": replaced, "missing": missing, "retired": retired, "import_again": to_repeat,
            "dry_run": self.dry_run,
        });
        output.say(&json, lines.join("\n"))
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
            writeln!(std::io::stderr(), "{progress}")?;
        }
    }
    Ok(())
}
