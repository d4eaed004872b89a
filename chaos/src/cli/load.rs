//! The load during a drill, and the cluster that it calls.
use std::path::PathBuf;

use clap::Args;
use kvarter_api::Profile;

use crate::drill::Workload;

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
    pub(super) profile: PathBuf,
}

impl LoadArgs {
    pub(super) fn workload(&self) -> Workload {
        Workload {
            probes: self.devices,
            readings_per_s: self.rate,
            commands_per_s: 0.0,
            gateways: self.streams,
            model: None,
            seed: 0,
        }
    }
}
