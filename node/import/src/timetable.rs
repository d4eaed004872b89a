//! `kvarter import gtfs`, or `timetable import`: keeps the stops and trips of a GTFS feed in the cluster.
//!
//! `feed` reads and checks the whole feed, `twins` turns it into stops and records of the kind `timetable`, and `plan`
//! compares these with the district. Only then does `cluster` change anything.

mod calendar;
mod cluster;
mod feed;
mod files;
mod plan;
mod record;
mod remarks;
mod report;
mod rows;
mod stop_times;
#[cfg(test)]
mod tests;
mod twins;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use kvarter_api::{Client, DistrictName};

use super::call::Call;
use super::output::Output;
use feed::{Feed, Selection};
use plan::Plan;
pub(crate) use remarks::counted;
use report::Report;
use twins::Twins;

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
    /// Print what the import would do, and change nothing
    #[arg(long)]
    dry_run: bool,
}

impl Call for TimetableCommand {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let Self::Import(arguments) = self;
        arguments.run(client, output).await
    }
}

impl Call for ImportArguments {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let feed = Feed::read(&self.feed, &self.selection, jiff::Timestamp::now())?;
        let mut twins = Twins::new(feed, &self.district).with_context(|| self.feed.display().to_string())?;
        cluster::fit_to_kinds(client, &mut twins).await?;
        let district = cluster::read_district(client, &self.district).await?;
        let plan = Plan::new(&twins, &district).context("nothing was changed")?;
        if !self.dry_run {
            cluster::apply(client, &plan, &district).await?;
        }
        let report = Report { twins: &twins, district: &district, plan: &plan };
        output.say(&report.json(), report.text(self.dry_run))?;
        Ok(ExitCode::SUCCESS)
    }
}
