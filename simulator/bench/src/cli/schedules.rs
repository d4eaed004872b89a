//! `kvarter-sim schedules`: measures what schedules cost.
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use kvarter_local::LocalCluster;

use super::ConnectionArgs;
use super::measurement::{uninterrupted, write_file};
use crate::schedules::SchedulesPlan;

/// Measure the cost of many schedules, and the delay from a switching's time to its gateway
///
/// Registers devices, connects them to gateways, and puts schedules that select them by a label. Needs a new idle
/// cluster of `kvarter dev --idle`, and leaves its devices and schedules there.
#[derive(Debug, Args)]
pub(super) struct SchedulesArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(flatten)]
    plan: SchedulesPlan,
    /// Write all results to this file as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl SchedulesArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        let cluster = LocalCluster::open(&self.connection.profile.with_file_name(LocalCluster::FILE))?;
        let result = uninterrupted(async |mut log| self.plan.run(&client, &cluster, &mut log).await).await?;
        write_file(self.json.as_deref(), || Ok(serde_json::to_string_pretty(&result)?))?;
        Ok(ExitCode::SUCCESS)
    }
}
