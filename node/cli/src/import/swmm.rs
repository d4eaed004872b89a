//! `kvarter import swmm`: registers the twins of a drainage network.

use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_import::swmm::describe;
use kvarter_kit::output::Output;

use super::hydraulic::ModelArguments;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter import swmm drainage.inp --district storm --dry-run
  kvarter import swmm drainage.inp --district storm --crs EPSG:25832

Each storage unit becomes a basin with its capacity, its curve from level to volume, its sealed catchment area and the \
basin downstream. Each pump becomes a pump with a level station at its inlet. Their titles are the model's ids. It is \
safe to repeat an import, and a file with an error changes nothing.")]
pub(crate) struct SwmmArguments {
    #[command(flatten)]
    model: ModelArguments,
}

impl SwmmArguments {
    pub(super) async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let assets = self.model.read("swmm", describe)?;
        let next_step = format!("see them: kvarter twin list --district {}", self.model.district.short());
        self.model.import(assets, &next_step, client, output).await
    }
}
