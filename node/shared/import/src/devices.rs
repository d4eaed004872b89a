//! Registers the devices of a list, in the formats that people and programs save.
//!
//! The list is read twice, so that memory does not depend on its length: the first pass checks all rows, the second
//! registers them (`devices/pass.rs`). Start at `devices/list.rs`, which reads the device of a row.

mod columns;
mod dev_eui;
mod export;
mod geojson;
mod geometry;
mod hashes;
mod heading;
mod inventory;
mod layout;
mod list;
mod name;
mod notation;
mod pass;
mod place;
mod preview;
mod property;
mod references;
mod refusal;
mod replay;
mod summary;
mod survey;
#[cfg(test)]
mod test_harness;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use kvarter_api::v1::KindClass;
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_conventions::{drill_district_warning, last_part};
use kvarter_geo::Crs;
use kvarter_kit::time;

use crate::plan::Counts;
use crate::sheet::DecimalMark;
use crate::value;
use columns::Mapping;
pub use export::Export;
pub(crate) use heading::{Heading, plain};
pub use inventory::{InventoryFile, read_inventory};
use list::List;
pub use notation::OptionNotation;
pub use pass::Purpose;
use pass::{Cluster, EvaluatedRow};
pub use preview::run as read_list;
pub use replay::ReplayLists;
pub use summary::Summary;
use survey::Survey;

#[derive(Debug, Default, clap::Args)]
pub struct ListOptions {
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
    /// Encoding of a CSV file, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Sheet of the workbook; by default the first with a column of ids
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    #[arg(long, value_name = "FIELD=COLUMN", value_delimiter = ',', help = format!(
        "Columns of properties, and of the fields id, kind, district, title, {}, place, geometry, latitude, longitude, \
         x and y. To state a column's unit, write `binCapacity[m3]=Size`; for a label, `label:street=Vej`",
        columns::Field::setting_names()
    ))]
    map: Vec<Mapping>,
    /// Columns that become labels, which every reader sees. Other columns without a meaning for Kvarter are left out
    #[arg(long = "label", value_name = "COLUMN", value_delimiter = ',')]
    labels: Vec<String>,
    /// Columns to leave out
    #[arg(long, value_name = "COLUMN", value_delimiter = ',')]
    skip: Vec<String>,
    /// Decimal mark, for a file whose numbers do not show whether 1.100 is 1.1 or 1100
    #[arg(long, value_name = "MARK")]
    decimal: Option<DecimalMark>,
    #[arg(skip)]
    notation: OptionNotation,
}

/// A list whose rows are checked, and compared with the cluster and the caller's roles.
pub struct ListImport<'c> {
    list: List,
    cluster: Cluster<'c>,
    pub summary: Summary,
    /// The devices that have a DevEUI as their name or label, each with its label `dev_eui`.
    pub devices_with_euis: Vec<(DeviceName, Option<String>)>,
}

impl<'c> ListImport<'c> {
    /// Changes nothing. Fails if the list is wrong as a whole.
    pub async fn check(client: &'c Client, options: &ListOptions) -> anyhow::Result<Self> {
        let cluster = Cluster::read(client, &options.file).await?;
        let mut list = List::open(options, client.kinds().await?, time::city_zone(client).await?)?;
        let twins = async |names: Vec<String>| anyhow::Ok(cluster.twins(names.iter()).await?);
        dev_eui::keep_registered_names(&mut list, twins).await?;
        let mut survey = Survey::new(&list);
        let mut devices_with_euis = Vec::new();
        let add = |outcome: EvaluatedRow| {
            if let Ok((entry, _)) = &outcome.result {
                devices_with_euis.extend(dev_eui::device_with_eui(&list, &entry.device));
            }
            survey.add(outcome)
        };
        let filled = cluster.pass(&list, Purpose::Check, add).await?;
        survey.check(&filled)?;
        for ((district, class), new) in &survey.new_twins {
            cluster.check_capacity(district, *class, *new).await?;
        }
        let mut summary = Summary::new(&survey, &filled);
        let districts =
            std::collections::BTreeSet::from_iter(survey.new_twins.keys().map(|(district, _)| district.to_string()));
        summary
            .warnings
            .extend(districts.iter().filter_map(|it| drill_district_warning(last_part(it))).map(Into::into));
        if let Some(references) = &survey.references {
            summary.warnings.extend(references.warnings(twins, list.row_word).await?);
        }
        Ok(Self { list, cluster, summary, devices_with_euis })
    }

    /// What `kvarter import undo` takes.
    pub fn id(&self) -> &str {
        &self.cluster.import_id
    }

    /// `row`, or in GeoJSON `feature`.
    pub fn row_word(&self) -> &'static str {
        self.list.row_word
    }

    /// Reads the list again, and returns the names of its devices, without records and refused rows.
    pub async fn device_names(&self) -> anyhow::Result<Vec<DeviceName>> {
        let mut names = Vec::new();
        let collect = |EvaluatedRow { result, .. }| {
            if let Ok((entry, _)) = result
                && self.list.layouts[&entry.device.kind].kind.class() != KindClass::Record
            {
                names.push(entry.device.name.parse::<DeviceName>()?);
            }
            anyhow::Ok(())
        };
        self.cluster.pass(&self.list, Purpose::Check, collect).await?;
        Ok(names)
    }

    /// Reads the list again, and gives the number and the reason of each refused row to `on_refusal`. Returns the
    /// counts of the other rows, and the number of refused ones.
    pub async fn pass(
        &self,
        purpose: Purpose,
        mut on_refusal: impl FnMut(u64, &str) -> std::io::Result<()>,
    ) -> anyhow::Result<(Counts, u64)> {
        let checked = self.summary.counts;
        if self.summary.refused == 0 && (purpose == Purpose::Check || checked.new + checked.changed == 0) {
            return Ok((checked, 0));
        }
        let mut counts = Counts::default();
        let mut refused = 0;
        let count = |EvaluatedRow { row, result }| {
            match result {
                Ok((_, change)) => counts.add(change),
                Err(refusal) => {
                    refused += 1;
                    on_refusal(row, &refusal.reason.to_string())?;
                }
            }
            Ok(())
        };
        self.cluster.pass(&self.list, purpose, count).await?;
        Ok((counts, refused))
    }
}
