//! `kvarter import gtfs`, or `timetable import`: the timetable of public transport.

use std::path::PathBuf;

use kvarter_api::{Client, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_import::timetable::{Selection, import};
use kvarter_kit::output::Output;

use crate::call::Call;

#[derive(Debug, clap::Subcommand)]
pub(super) enum TimetableCommand {
    /// Import stops and trips from a GTFS feed
    Import(ImportArguments),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import gtfs gtfs.zip --dry-run
  kvarter import gtfs gtfs.zip --district transit
  kvarter import gtfs rejseplanen.zip --district aarhus-buses --agency Midttrafik --route-type 3,700

The whole feed is checked first. If it is broken, has no usable trip or does not fit into the district, nothing is \
changed and the exit code is 1.

A feed replaces the district's trips from its first day on; until then the old ones run. So give each operator's feed \
a district of its own. It is safe to repeat an import. Stops become twins that show the next buses, and buses report \
the `tripId` of their trip.")]
pub(super) struct ImportArguments {
    /// GTFS archive, or a directory with its files
    feed: PathBuf,
    /// District of the stops and trips
    #[arg(long, value_parser = DistrictName::from_typed, default_value = "transit")]
    district: DistrictName,
    #[command(flatten)]
    selection: Selection,
    /// Encoding of the feed's files, such as windows-1252. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Print what the import would do, and change nothing
    #[arg(long)]
    dry_run: bool,
}

impl Call for TimetableCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let Self::Import(arguments) = self;
        arguments.run(client, output).await
    }
}

impl Call for ImportArguments {
    async fn run(mut self, client: &Client, output: Output) -> anyhow::Result<()> {
        self.selection.encoding = self.encoding;
        let (json, text) = import(client, &self.feed, &self.selection, &self.district, self.dry_run).await?;
        Ok(output.print(&json, text)?)
    }
}
