//! `kvarter import readings`: old readings for history, and for the services that learn from them.

use std::path::PathBuf;

use kvarter_api::Client;
use kvarter_import::readings::ReadingsOptions;
use kvarter_kit::output::Output;

#[derive(Debug, clap::Args)]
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
value. Headings may also be DEVICE:ATTRIBUTE. Rows may have any order. A unit or a time zone that the file states, as in `fillingLevel (%)`, is used. The \
devices must be registered, and may have the ids that `kvarter twin import` read.

The values enter history, and services learn from them. Twins keep their values, so no device is controlled and no \
alarm is raised. Values that history has already are left out, so a second run changes nothing. \
`kvarter import undo` removes the values of an import.")]
pub(crate) struct ReadingsArguments {
    /// CSV file or workbook
    file: PathBuf,
    #[command(flatten)]
    options: ReadingsOptions,
    /// Show how the file is read, and change nothing
    #[arg(long)]
    dry_run: bool,
}

impl ReadingsArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let (json, text) = Box::pin(self.options.import(client, &self.file, self.dry_run)).await?;
        Ok(output.print(&json, text)?)
    }
}
