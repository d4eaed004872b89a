//! `kvarter import streets`: registers the streets of a GeoJSON file as road segments.

use std::path::PathBuf;

use kvarter_api::{Client, DistrictName};
use kvarter_geo::Crs;
use kvarter_geo::streets::{StreetClass, StreetFile, StreetNetwork, StreetOptions, StreetSegment};
use kvarter_import::streets::{ImportedStreets, StreetsImport};
use kvarter_kit::output::Output;
use kvarter_kit::progress::note;
use serde_json::json;

/// Reading a larger file takes long enough to announce it.
const QUIET_BYTES_MAX: u64 = 5_000_000;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import streets aarhus.geojson --district aarhus --dry-run
  kvarter import streets aarhus.geojson --district aarhus --retire-missing
  kvarter import streets vejmidte.geojson --district roads --crs EPSG:25832 --default-class residential

Streets are the lines with a class in `highway` or `fclass`, as QGIS, ogr2ogr, Overpass turbo, osmnx and Geofabrik \
write them. Each part between two crossings becomes a twin of the kind road_segment. The map draws these, and tours \
follow them and obey one-way streets. You can import a changed file again: only what differs is changed.")]
pub(crate) struct StreetsArguments {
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
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        if std::fs::metadata(&self.file).is_ok_and(|file| file.len() > QUIET_BYTES_MAX) {
            note(format_args!("reading {}", self.file.display()));
        }
        let options =
            StreetOptions { crs: self.crs.clone(), included: self.include.clone(), default_class: self.default_class };
        let import = StreetsImport {
            district: self.district.district(),
            credit: self.credit.as_deref(),
            segments_per_district: self.per_district as usize,
            retires_missing: self.retire_missing,
            is_dry_run: self.dry_run,
        };
        let imported = import.run(client, StreetFile::read(&self.file, &options)?).await?;
        self.report(&imported, output)?;
        Ok(())
    }

    fn report(&self, imported: &ImportedStreets, output: Output) -> std::io::Result<()> {
        let ImportedStreets { network, assignment, counts, to_repeat } = imported;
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
            let example = first.short();
            lines.push(format!("earlier segments that are not in the file: {missing}, such as {example}; {fate}"));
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
        output.print(&json, lines.join("\n"))
    }
}
