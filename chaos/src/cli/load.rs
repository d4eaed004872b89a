//! The load during a drill, and the cluster that it calls.
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use kvarter_api::{Client, Profile, ProfileError};
use kvarter_bench::LoadPlan;

/// The drill ends the load; this is longer than any drill.
const DURATION: Duration = Duration::from_secs(7 * 86_400);

#[derive(Debug, Args)]
pub(super) struct LoadArgs {
    /// Readings per second
    #[arg(long, value_name = "READINGS", default_value_t = 20_000.0)]
    rate: f64,
    /// Number of devices that send them
    #[arg(long, default_value_t = 5_000)]
    devices: u32,
    /// Number of parallel gateway streams
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=64))]
    streams: u32,
    /// Client profile: TOML with `endpoints`, `ca`, `certificate` and `key`; `kvarter dev` writes one
    #[arg(long, value_name = "FILE", default_value = Profile::DEFAULT_FILE, env = "KVARTER_PROFILE")]
    profile: PathBuf,
}

impl LoadArgs {
    pub(super) async fn connect(&self) -> Result<Client, ProfileError> {
        Profile::load(&self.profile)?.connect().await
    }

    pub(super) fn plan(&self) -> LoadPlan {
        LoadPlan { gateways: self.streams, ..LoadPlan::new("drill", self.devices, self.rate, DURATION) }
    }
}
