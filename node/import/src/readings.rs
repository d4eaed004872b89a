//! `kvarter import readings`: old readings for history, and for the services that learn from them.
//!
//! `table` reads and checks the whole file, with the help of `columns`, `devices`, `times`, `values` and
//! `statements`. `intervals` sums use into a counter, which `counters` joins to history. `upload` then sends the
//! values that history lacks.

mod columns;
mod counters;
mod devices;
mod intervals;
mod report;
mod series;
mod statements;
mod table;
#[cfg(test)]
mod tests;
pub(crate) mod times;
mod units;
mod upload;
mod values;
mod zones;

use std::path::PathBuf;
use std::process::ExitCode;

use jiff::tz::TimeZone;
use kvarter_api::{Client, DistrictName};
use kvarter_kit::output::Output;
use kvarter_kit::time;

use crate::sheet::{DecimalMark, Sheet};
use devices::Devices;
use report::Report;
use table::Table;

/// The parent of the imports of all districts.
pub const ALL_DISTRICTS: &str = "districts/-";

#[derive(Debug, Default, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import readings levels.csv --dry-run
  kvarter import readings levels.xlsx --district centre --map device=Beholder,fillingLevel=Fyldning --unit \
fillingLevel=%
  kvarter import readings scada.csv --time-zone UTC --time-format '%d/%m/%Y %H:%M'
  kvarter import readings logger.csv --device harbour/gauge-1
  kvarter import readings gauges.csv --district harbour --attribute currentLevel    a column for each device
  kvarter import readings use.csv --map totalActiveEnergyImport=Forbrug --per-interval

The file has the columns device, time and one for each attribute, or a row for each value: device, time, attribute, \
value. Rows may have any order. A unit or a time zone that the file states, as in `fillingLevel (%)`, is used. The \
devices must be registered, and may have the ids that `kvarter twin import` read.

The values enter history, and services learn from them. Twins keep their values, so no device is controlled and no \
alarm is raised. Values that history has already are left out, so a second run changes nothing. \
`kvarter import undo` removes the values of an import.")]
pub struct ReadingsArguments {
    /// CSV file or workbook
    file: PathBuf,
    /// District of the devices [default: any, if only one has a device of that name]
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: Option<DistrictName>,
    /// The device of all rows, for the file of one logger
    #[arg(long, value_name = "DEVICE")]
    device: Option<String>,
    /// The attribute of all values, for a file with a column for each device, or with a single column of values
    #[arg(long, value_name = "ATTRIBUTE")]
    attribute: Option<String>,
    /// Columns of device, district, date, time, until, timezone, attribute, value, unit, or of an attribute. With a row for each value,
    /// also what the file calls an attribute
    #[arg(long, value_name = "NAME=COLUMN", value_parser = Pairs::parse)]
    map: Vec<Pairs>,
    /// Unit of an attribute's numbers, such as fillingLevel=% or inflow=l/s; 1 for a fraction
    #[arg(long = "unit", value_name = "ATTRIBUTE=UNIT", value_parser = Pairs::parse)]
    units: Vec<Pairs>,
    /// The values of counters are the use in each interval, and are summed. Each time is the start of its interval
    #[arg(long)]
    per_interval: bool,
    /// With --per-interval: each time is the end of its interval
    #[arg(long, requires = "per_interval")]
    times_are_ends: bool,
    /// With --per-interval: the counter's reading at the start of the file, in the attribute's unit [default: what fits
    /// history, or else 0]
    #[arg(long, value_name = "NUMBER", requires = "per_interval")]
    start_reading: Option<f64>,
    /// Time zone of times without an offset, such as UTC, or +01:00 for a clock without summer time [default: the one
    /// that the file states, or else the city's]
    #[arg(long, value_name = "ZONE", value_parser = time::parse_zone, allow_hyphen_values = true)]
    time_zone: Option<TimeZone>,
    /// Form of the times, as for strptime, such as '%m/%d/%Y %I:%M %p'
    #[arg(long, value_name = "FORMAT")]
    time_format: Option<String>,
    /// Decimal mark, for numbers such as 1.100 in a file that does not show it
    #[arg(long, value_enum, value_name = "MARK")]
    decimal: Option<DecimalMark>,
    /// Sheet of a workbook [default: the first with readings]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Leave out the rows that cannot be read, instead of refusing the file
    #[arg(long)]
    skip_invalid: bool,
    /// Show how the file is read, and change nothing
    #[arg(long)]
    dry_run: bool,
}

/// `name=value`, several times with commas between them. A value may have commas too.
#[derive(Clone, Debug)]
struct Pairs(Vec<(String, String)>);

impl ReadingsArguments {
    pub async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let sheet = self.open()?;
        let now = time::now().to_zoned(time::city_zone(client).await?);
        let devices = Devices::list(client, self.district.clone()).await?;
        let mut table = Table::read(&sheet, &self, &devices, &now)?;
        counters::join_history(client, &mut table, self.start_reading).await?;
        let mut report = Report::new(&sheet, &table, self.dry_run);
        let id = upload::choose_id(client, &table.series).await?;
        report.comparison = upload::remove_known(client, &mut table.series, &id).await?;
        if !self.dry_run && report.comparison.new > 0 {
            let title = self.file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            upload::send(client, &table.series, &id, &title).await?;
            report.import_id = Some(id);
        }
        output.say(&report.to_json(), &report)?;
        Ok(ExitCode::SUCCESS)
    }

    fn open(&self) -> anyhow::Result<Sheet> {
        let map = self.mappings();
        Sheet::open_named(&self.file, self.sheet.as_deref(), |cells| columns::score(cells, &map))
    }

    /// From `--map`: the name of a field or an attribute, and its column.
    fn mappings(&self) -> Vec<(String, String)> {
        Pairs::joined(&self.map)
    }

    /// From `--unit`: the name of an attribute, and its unit.
    fn given_units(&self) -> Vec<(String, String)> {
        Pairs::joined(&self.units)
    }
}

impl Pairs {
    fn parse(text: &str) -> Result<Self, String> {
        let mut pairs: Vec<(&str, String)> = Vec::new();
        for part in text.split(',') {
            if let Some((name, value)) = part.split_once('=') {
                pairs.push((name, value.to_owned()));
            } else {
                let (_, value) =
                    pairs.last_mut().ok_or("write NAME=VALUE, such as --unit currentLevel=cm or --map time=Dato")?;
                value.push(',');
                value.push_str(part);
            }
        }
        Ok(Self(pairs.iter().map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned())).collect()))
    }

    fn joined(all: &[Self]) -> Vec<(String, String)> {
        all.iter().flat_map(|pairs| pairs.0.clone()).collect()
    }
}
