//! `kvarter-sim scale`: measures how a cluster scales.
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use super::measurement::{uninterrupted, write_file};
use crate::scale::ScalePlan;

/// Measure the cost of small loads, and of more devices, nodes and shards
///
/// Starts a cluster for each measurement. Run nothing else meanwhile. To skip a part, give it an empty list:
/// `--devices=`.
#[derive(Debug, Args)]
pub(super) struct ScaleArgs {
    #[command(flatten)]
    plan: ScalePlan,
    /// Write all results to this file as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write an HTML report with plots
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
}

impl ScaleArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let scale = uninterrupted(async |mut log| self.plan.run(&mut log).await).await?;
        write_file(self.json.as_deref(), || Ok(serde_json::to_string_pretty(&scale)?))?;
        write_file(self.report.as_deref(), || Ok(scale.page()))?;
        Ok(ExitCode::SUCCESS)
    }
}
