//! `kvarter-sim memory`: measures how much of the nodes' memory devices take.
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use kvarter_local::LocalCluster;

use super::ConnectionArgs;
use super::measurement::{uninterrupted, write_file};
use crate::memory::MemoryPlan;

/// Measure how much memory of the nodes registered, connected and active devices need
///
/// Registers devices in an idle cluster, e.g. from `kvarter dev --idle`. They stay registered.
#[derive(Debug, Args)]
pub(super) struct MemoryArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(flatten)]
    plan: MemoryPlan,
    /// File in which `kvarter dev` lists the processes of the nodes; by default next to the profile
    #[arg(long = "fleet", value_name = "FILE")]
    cluster_file: Option<PathBuf>,
    /// Write all results to this file as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl MemoryArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        let cluster_file =
            self.cluster_file.unwrap_or_else(|| self.connection.profile.with_file_name(LocalCluster::FILE));
        let cluster = LocalCluster::open(&cluster_file)?;
        let result = uninterrupted(async |mut log| self.plan.run(&client, &cluster, &mut log).await).await?;
        write_file(self.json.as_deref(), || Ok(serde_json::to_string_pretty(&result)?))?;
        Ok(ExitCode::SUCCESS)
    }
}
