//! `kvarter-sim modbus`: measures the Modbus connector.
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use kvarter_local::LocalCluster;

use super::ConnectionArgs;
use super::measurement::{uninterrupted, write_file};
use crate::modbus::ModbusPlan;

/// Measure the Modbus connector's processor time and memory, and the age of its readings
///
/// Serves stations of 20 values on loopback, a tenth of them dead, and starts the program of the nodes as their
/// connector. Needs the idle cluster of `kvarter dev --idle`. Its kind `modbus_load` stays there.
#[derive(Debug, Args)]
pub(super) struct ModbusArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(flatten)]
    plan: ModbusPlan,
    /// Write all results to this file as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl ModbusArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        let cluster = LocalCluster::open(&self.connection.profile.with_file_name(LocalCluster::FILE))?;
        let result = uninterrupted(async |mut log| self.plan.run(&client, &cluster, &mut log).await).await?;
        write_file(self.json.as_deref(), || Ok(serde_json::to_string_pretty(&result)?))?;
        Ok(ExitCode::SUCCESS)
    }
}
