//! `kvarter-sim compare`: compares Kvarter with etcd.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use super::measurement::{uninterrupted, write_file};
use crate::compare::ComparePlan;

/// Compare Kvarter with another system on this machine
#[derive(Debug, Args)]
pub(super) struct CompareArgs {
    #[command(subcommand)]
    other: Other,
}

#[derive(Debug, Subcommand)]
enum Other {
    Etcd(EtcdArgs),
}

/// Compare Kvarter with etcd: three nodes each, with the same clients, payload and durability
///
/// Needs etcd (on Debian: `apt-get install etcd-server`) and `kvarter`. It takes over half an hour by default;
/// run nothing else meanwhile. Both systems keep their data below --data, on the same disk; data of earlier comparisons
/// is deleted.
///
/// The systems run one after the other. The same for both: three nodes with mutual TLS on this machine; a write is
/// acknowledged when a quorum has synced it; clients, schedule, timing and values. First, short trials find the best
/// number of clients for each system; those of etcd connect to all members or to the leader. Different: Kvarter's
/// client uses a gateway stream, etcd's uses unary calls. Kvarter has many Raft groups, etcd has one. Kvarter's client
/// names a device once and then sends a number, etcd's sends the key with each put. Kvarter's client has a token and a
/// role for one kind of device, etcd's has a certificate and all rights.
#[derive(Debug, Args)]
struct EtcdArgs {
    #[command(flatten)]
    plan: ComparePlan,
    /// Write all results of all rounds to this file
    #[arg(long, value_name = "FILE")]
    full: Option<PathBuf>,
    /// End with one line of JSON: medians and ratios
    #[arg(long)]
    json: bool,
}

impl CompareArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let Other::Etcd(EtcdArgs { plan, full, json }) = self.other;
        let comparison = uninterrupted(async |mut log| plan.run(&mut log).await).await?;
        write_file(full.as_deref(), || Ok(serde_json::to_string_pretty(&comparison)?))?;
        let mut out = std::io::stdout().lock();
        write!(out, "{comparison}")?;
        if json {
            writeln!(out, "{}", serde_json::to_string(&comparison.summary())?)?;
        }
        Ok(ExitCode::SUCCESS)
    }
}
