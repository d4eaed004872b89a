//! `kvarter import epanet`: registers the twins of a water network.

use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_import::epanet::{Gauges, describe};
use kvarter_kit::output::Output;

use super::hydraulic::ModelArguments;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import epanet network.inp --district water --dry-run
  kvarter import epanet network.inp --district water --crs EPSG:25832 --gauges n1,n4,n31 --meters n54
  kvarter import epanet network.inp --district water --gauges logger-7=J-102

Each pipe, valve and pump becomes a water_pipe with its mean flow, for which the model is simulated. Pumps and tanks \
become twins too. Their titles are the model's ids. It is safe to repeat an import, and a file with an error changes \
nothing.")]
pub(crate) struct EpanetArguments {
    #[command(flatten)]
    model: ModelArguments,
    #[command(flatten)]
    gauges: Gauges,
}

impl EpanetArguments {
    pub(super) async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let assets = self.model.read("epanet", |inp, assets| describe(inp, &self.gauges, assets))?;
        let next_step = format!(
            "`leaks` starts within 30 s and says what it has accepted: kvarter service get {}/leaks",
            self.model.district.short()
        );
        self.model.import(assets, &next_step, client, output).await
    }
}
