//! The lists of a replay, whose options stand beside those for its readings.

use std::path::PathBuf;

use anyhow::ensure;
use kvarter_api::{Client, DistrictName};
use kvarter_geo::Crs;
use kvarter_kit::counted;
use kvarter_kit::progress::note;

use super::columns::Mapping;
use super::{ListImport, ListOptions, Purpose};
use crate::readings::ReadingsOptions;
use crate::value;

/// The district of devices for which neither the list nor an option names one.
const DISTRICT: &str = "town";

const OPTIONS: &str = "for the list, write --devices-map instead of --map, and --devices-sheet instead of --sheet";

#[derive(Debug, clap::Args)]
pub struct ReplayLists {
    /// List of the devices, as for `kvarter twin import`; repeat it for more lists
    #[arg(long, value_name = "LIST", required = true)]
    pub devices: Vec<PathBuf>,
    /// Kind of the devices for which the list has none, e.g. water_gauge
    #[arg(long, value_parser = value::parse_kind_name)]
    kind: Option<String>,
    /// Coordinate system of the places, e.g. EPSG:25832
    #[arg(long, value_name = "EPSG:CODE")]
    crs: Option<Crs>,
    /// Sheet of the workbook with the list
    #[arg(long, value_name = "NAME")]
    devices_sheet: Option<String>,
    /// Columns of the list, as --map of `kvarter twin import`
    #[arg(long, value_name = "FIELD=COLUMN", value_delimiter = ',')]
    devices_map: Vec<Mapping>,
    /// Columns of the list to leave out
    #[arg(long, value_name = "COLUMN", value_delimiter = ',')]
    skip: Vec<String>,
}

impl ReplayLists {
    /// Fails if a row is refused. The district and the decimal mark are those of the `readings`.
    pub async fn register(&self, client: &Client, readings: &ReadingsOptions) -> anyhow::Result<()> {
        for file in &self.devices {
            let options = ListOptions {
                file: file.clone(),
                kind: self.kind.clone(),
                district: Some(readings.district.clone().unwrap_or(DistrictName::from_typed(DISTRICT)?)),
                crs: self.crs.clone(),
                sheet: self.devices_sheet.clone(),
                map: self.devices_map.clone(),
                skip: self.skip.clone(),
                decimal: readings.decimal,
                ..ListOptions::default()
            };
            let import = ListImport::check(client, &options).await.inspect_err(|_| note(OPTIONS))?;
            note(
                import.summary.to_string().replace("--map ", "--devices-map ").replace("--sheet ", "--devices-sheet "),
            );
            let print_refusal = |row: u64, reason: &str| {
                note(format!("{} {row} is refused: {reason}", import.row_word()));
                Ok(())
            };
            let (_, refused) = import.pass(Purpose::Register, print_refusal).await?;
            ensure!(refused == 0, "{} has {}: correct the list", file.display(), counted(refused, "refused row"));
        }
        Ok(())
    }
}
