//! `kvarter import`: brings a town's files into the cluster. Lists of devices are `twin import`'s.
//!
//! The readers of the formats are in `node/shared/import`.

mod deliveries;
mod hydraulic;
mod readings;
mod reports;
mod streets;
mod undo;

use kvarter_api::Client;
use kvarter_kit::output::Output;

use crate::call::Call;
use crate::timetable;

#[derive(Debug, clap::Subcommand)]
pub(super) enum ImportCommand {
    /// Import stops and trips from a GTFS feed
    Gtfs(timetable::ImportArguments),
    /// Import streets from a GeoJSON file, for the map and for tours
    Streets(streets::StreetsArguments),
    /// Import the pipes, valves, pumps and tanks of an EPANET model
    Epanet(hydraulic::EpanetArguments),
    /// Import the basins and pumps of a SWMM model
    Swmm(hydraulic::SwmmArguments),
    /// Import old readings for history, and for services to learn from
    Readings(readings::ReadingsArguments),
    /// Import citizens' past reports, so that promised dates are right from the first day
    Reports(reports::ReportsArguments),
    /// List the imports of readings and of device lists, the newest first
    List(undo::ListArguments),
    /// List the files that connectors have stored or refused, the newest first
    Deliveries(deliveries::DeliveriesArguments),
    /// Take back an import of readings or of a device list
    Undo(undo::UndoArguments),
}

impl Call for ImportCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Gtfs(arguments) => arguments.run(client, output).await,
            Self::Streets(arguments) => arguments.run(client, output).await,
            Self::Epanet(arguments) => arguments.run(client, output).await,
            Self::Swmm(arguments) => arguments.run(client, output).await,
            Self::Reports(arguments) => arguments.run(client, output).await,
            Self::Readings(arguments) => arguments.run(client, output).await,
            Self::List(arguments) => arguments.run(client, output).await,
            Self::Deliveries(arguments) => arguments.run(client, output).await,
            Self::Undo(arguments) => arguments.run(client, output).await,
        }
    }
}
