//! `kvarter twin import`: registers the devices of a list, in the formats that people and programs save.
//!
//! The list is read twice, so that memory does not depend on its length: the first pass checks all rows, the second
//! registers them (`devices/pass.rs`). Start at `devices/list.rs`, which reads the device of a row.

mod columns;
mod export;
mod geojson;
mod geometry;
mod hashes;
mod heading;
mod layout;
mod list;
mod name;
mod pass;
mod place;
mod preview;
mod property;
mod references;
mod refusal;
mod summary;
mod survey;
#[cfg(test)]
mod test_harness;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, bail};
use kvarter_api::{Client, DistrictName};
use kvarter_geo::Crs;
use kvarter_kit::output::Output;
use kvarter_kit::{failure, time};
use serde_json::json;

use crate::plan::Counts;
use crate::sheet::DecimalMark;
use crate::value;
use columns::Mapping;
pub use export::Export;
pub(crate) use heading::{Heading, plain};
use list::List;
use pass::{Cluster, Outcome, Purpose};
pub use preview::run as read_list;
use summary::Summary;
use survey::Survey;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter twin import devices.csv --dry-run
  kvarter twin import bins.xlsx --kind waste_container --district centre --crs EPSG:25832
  kvarter twin import poles.geojson --kind luminaire --district harbour --map id=Pole,powerRating=Watt --label street

One row names the columns, in English or Danish: device (DISTRICT/DEVICE) or id; kind; title or name; and latitude and \
longitude, x and y, or one column with the place or with WKT. A column with the name or title of a property or \
reference sets it, and a unit in its heading is converted, as in `Volume (m3)`; `kvarter kind get KIND` lists them. \
The other columns become labels. An id that is not a valid name, such as urn:ngsi-ld:Streetlight:9, is converted to \
one, and kept as the label `id`. You can import a changed file again: what it leaves out or empty stays as it is.

All rows are checked before the first is registered. Nothing changes if the file is wrong as a whole: it cannot be \
read to its end, a unit does not fit, most values of a column are refused, or a district has no room. Otherwise single \
bad rows are refused, the others are registered, and the exit code is 1. With --strict, one bad row refuses the file.")]
pub struct ImportArguments {
    /// CSV, a workbook (.xlsx, .xls, .ods) or GeoJSON
    file: PathBuf,
    /// Kind of the devices for which the file has none
    #[arg(long, value_parser = value::parse_kind_name)]
    kind: Option<String>,
    /// District of the devices for which the file has none
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: Option<DistrictName>,
    /// Coordinate system of the places, e.g. EPSG:25832 for UTM zone 32; by default the one that the file names, or
    /// else degrees (WGS 84)
    #[arg(long, value_name = "EPSG:CODE")]
    crs: Option<Crs>,
    /// Sheet of the workbook; by default the first with a column of ids
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Columns of properties, and of the fields id, kind, district, title, place, geometry, latitude, longitude, x and
    /// y. To state a column's unit, write `binCapacity[m3]=Size`; for a label, `label:street=Vej`
    #[arg(long, value_name = "FIELD=COLUMN", value_delimiter = ',')]
    map: Vec<Mapping>,
    /// Columns that become labels; by default the first eight that have no other meaning
    #[arg(long = "label", value_name = "COLUMN", value_delimiter = ',')]
    labels: Vec<String>,
    /// Columns to leave out
    #[arg(long, value_name = "COLUMN", value_delimiter = ',')]
    skip: Vec<String>,
    /// Decimal mark, for a file whose numbers do not show whether 1.100 is 1.1 or 1100
    #[arg(long, value_name = "MARK")]
    decimal: Option<DecimalMark>,
    /// Register nothing if any row is refused
    #[arg(long)]
    strict: bool,
    /// Show how the file is read, and register nothing
    #[arg(long)]
    dry_run: bool,
}

impl ImportArguments {
    pub async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let cluster = Cluster::read(client).await?;
        let list = List::open(&self, client.kinds().await?, time::city_zone(client).await?)?;
        let summary = check(&list, &cluster).await?;
        if self.dry_run || (self.strict && summary.refused > 0) {
            if summary.refused > 0 {
                report_pass(&list, &cluster, Purpose::Check, output).await?;
            }
            if !self.dry_run {
                bail!("{}: refused rows: {}; nothing was changed because of --strict", list.sheet, summary.refused);
            }
            output.say(&summary.json(), &summary)?;
            return Ok(exit_code(summary.refused));
        }
        if !output.is_json() {
            output.line(&summary)?;
        }
        let (counts, refused) = if summary.counts.new + summary.counts.changed == 0 && summary.refused == 0 {
            (summary.counts, 0)
        } else {
            let totals = report_pass(&list, &cluster, Purpose::Register, output).await;
            let totals = totals.map_err(|error| error.downcast().map_or_else(|other| other, failure::explained));
            totals.context("the import is incomplete; repeat it when the cause is gone")?
        };
        let Counts { new, changed, unchanged } = counts;
        let registered = new + changed;
        let json = json!({
            "registered": registered, "unchanged": unchanged, "refused": refused, "new": new, "changed": changed,
            "warnings": summary.warnings,
        });
        output.say(&json, format!("{registered} devices registered, {unchanged} unchanged, {refused} refused"))?;
        Ok(exit_code(refused))
    }
}

/// Changes nothing. Fails if the list is wrong as a whole.
async fn check(list: &List, cluster: &Cluster<'_>) -> anyhow::Result<Summary> {
    let mut survey = Survey::new(list);
    let filled = cluster.pass(list, Purpose::Check, |outcome| survey.add(outcome)).await?;
    survey.check(&filled)?;
    for ((district, class), new) in &survey.new_twins {
        cluster.check_room(district, *class, *new).await?;
    }
    let mut summary = Summary::new(&survey, &filled);
    if let Some(references) = &survey.references {
        let twins = async |names: Vec<String>| anyhow::Ok(cluster.twins(names.iter()).await?);
        summary.warnings.extend(references.warnings(twins, list.row_word).await?);
    }
    Ok(summary)
}

/// A pass that prints the refused rows. Returns the counts of the others, and the number of refused ones.
async fn report_pass(
    list: &List,
    cluster: &Cluster<'_>,
    purpose: Purpose,
    output: &mut Output,
) -> anyhow::Result<(Counts, u64)> {
    let mut counts = Counts::default();
    let mut refused = 0;
    let report = |Outcome { row, result }| {
        match result {
            Ok((_, change)) => counts.add(change),
            Err(refusal) => {
                refused += 1;
                let text = format!("{} {row} is refused: {}", list.row_word, refusal.reason);
                output.say(&json!({ "row": row, "refused": refusal.reason }), text)?;
            }
        }
        Ok(())
    };
    cluster.pass(list, purpose, report).await?;
    Ok((counts, refused))
}

fn exit_code(refused: u64) -> ExitCode {
    if refused == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
