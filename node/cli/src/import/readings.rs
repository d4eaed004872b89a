//! `kvarter import readings`: old readings for history, and for the services that learn from them.
//!
//! [`table`] reads and checks the whole file, with the help of [`columns`], [`devices`], [`times`] and [`values`].
//! [`upload`] then sends the values that history lacks.

mod columns;
mod devices;
mod report;
mod table;
#[cfg(test)]
mod tests;
pub(super) mod times;
mod upload;
mod values;

use std::path::PathBuf;
use std::process::ExitCode;

use jiff::tz::TimeZone;
use kvarter_api::{Client, DistrictName};

use crate::output::Output;
use crate::sheet::{DecimalMark, Sheet};
use crate::time;
use devices::Devices;
use report::Report;
use table::Table;

#[derive(Debug, Default, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import readings levels.csv --dry-run
  kvarter import readings levels.xlsx --district centre --map device=Beholder,fillingLevel=Fyldning --unit \
fillingLevel=%
  kvarter import readings scada.csv --time-zone UTC --time-format '%d/%m/%Y %H:%M'

The file has the columns device, time and one for each attribute, or a row for each value: device, time, attribute, \
value. Rows may have any order. A unit in a heading, such as `fillingLevel (%)`, is converted. The devices must be \
registered, and may have the ids that `kvarter twin import` read.

The values enter history, and services learn from them. Twins keep their values, so no device is controlled and no \
alarm is raised. Values that history has already are left out, so a second run changes nothing.")]
pub(crate) struct ReadingsArguments {
    /// CSV file or workbook
    file: PathBuf,
    /// District of the devices [default: any, if only one has a device of that name]
    #[arg(long, value_parser = DistrictName::from_typed)]
    district: Option<DistrictName>,
    /// Columns of device, district, date, time, attribute, value, unit, or of an attribute. With a row for each value,
    /// also what the file calls an attribute
    #[arg(long, value_name = "NAME=COLUMN", value_delimiter = ',', value_parser = pair)]
    map: Vec<(String, String)>,
    /// Unit of an attribute's numbers, such as fillingLevel=% or inflow=l/s; 1 for a fraction
    #[arg(long = "unit", value_name = "ATTRIBUTE=UNIT", value_delimiter = ',', value_parser = pair)]
    units: Vec<(String, String)>,
    /// Time zone of times without an offset, such as UTC, or +01:00 for a clock without summer time [default: the city's]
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

impl ReadingsArguments {
    pub(super) async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let sheet = self.open()?;
        let now = time::now().to_zoned(time::city_zone(client).await?);
        let devices = Devices::list(client, self.district.clone()).await?;
        let mut table = Table::read(&sheet, &self, &devices, &now)?;
        let mut report = Report::new(&sheet, &table, self.dry_run);
        report.comparison = upload::remove_known(client, &mut table.series).await?;
        if !self.dry_run {
            upload::send(client, &table.series).await?;
        }
        output.say(&report.to_json(), &report)?;
        Ok(ExitCode::SUCCESS)
    }

    fn open(&self) -> anyhow::Result<Sheet> {
        Sheet::open_named(&self.file, self.sheet.as_deref(), |cells| columns::score(cells, &self.map))
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write two words with = between them")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}
