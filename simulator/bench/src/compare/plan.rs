//! What to compare, and for how long.
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use kvarter_kit::parse_duration;
use serde::Serialize;

use super::kvarter::ClusterSize;
use crate::load::Payload;

pub(super) const NODES: u32 = 3;
/// etcd's default limit for the puts of a transaction. 128 is a large enough batch.
pub(super) const RECORDS_PER_BATCH: u32 = 128;
/// Numbers of clients that write one record at a time. The best one for each system is chosen.
pub(super) const SINGLE_CLIENTS: [usize; 2] = [256, 1_000];
/// Number of clients that write batches, and of clients in every phase with a given rate.
pub(super) const BATCH_CLIENTS: usize = 256;
/// Enough for each client to have a batch of different devices, since a transaction of etcd can put a key only once.
pub(super) const DEVICES: usize = BATCH_CLIENTS * RECORDS_PER_BATCH as usize;

/// Maximum number of turns with many entries per system. Each takes minutes, and the results vary little.
const ENTRIES_ROUNDS_MAX: u32 = 2;

/// What can be measured alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Measurement {
    /// Records per second, and latency at half of that rate
    Rates,
    /// Time without writes after the node of the leader was killed
    Failover,
    /// Memory per stored entry, and time of a restart
    Entries,
}

/// The options of the command line.
#[derive(Clone, Debug, Args)]
pub(crate) struct ComparePlan {
    /// Program of etcd
    #[arg(long, value_name = "PATH", default_value = "etcd")]
    pub(super) etcd: PathBuf,
    /// Program of Kvarter; by default the one next to this program, or in PATH
    #[arg(long, value_name = "PATH", default_value_os_t = beside_this_program(), hide_default_value = true)]
    pub(super) kvarter: PathBuf,
    /// Directory for the data of both systems
    #[arg(long, value_name = "DIR", default_value = ".kvarter/compare")]
    pub(super) data: PathBuf,
    /// Duration of each measurement of a highest rate; one of a few seconds misses checkpoints and compactions
    #[arg(long = "for", value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    pub(super) duration: Duration,
    /// Duration of each measurement at half of a highest rate, unless --for is shorter
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) half_for: Duration,
    /// Warm-up before each measurement
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_duration)]
    pub(super) warm_up: Duration,
    /// Parts to measure, separated by commas; by default all
    #[arg(long, value_enum, value_name = "PART,…", value_delimiter = ',')]
    pub(super) only: Vec<Measurement>,
    /// Number of rounds, each with both systems; at most two for the part `entries`
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub(super) rounds: u32,
    /// Run etcd without TLS, between its members and with clients; Kvarter always uses TLS
    #[arg(long)]
    pub(super) plain_etcd: bool,
    /// Number of shards of Kvarter
    #[arg(long, value_name = "N", default_value_t = ClusterSize::DEFAULT.shards, value_parser = clap::value_parser!(u32).range(1..=256))]
    pub(super) shards: u32,
    /// Content of each record
    #[arg(long, value_enum, default_value = "random-text")]
    pub(super) payload: Payload,
    /// Number of entries for the comparison of memory and restart
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = count)]
    pub(super) entries: usize,
}

impl ComparePlan {
    pub(super) fn measures(&self, part: Measurement) -> bool {
        self.only.is_empty() || self.only.contains(&part)
    }

    pub(super) fn half_duration(&self) -> Duration {
        self.half_for.min(self.duration)
    }

    pub(super) fn entries_rounds(&self) -> u32 {
        self.rounds.min(ENTRIES_ROUNDS_MAX)
    }
}

/// `kvarter` in the directory of this program, where a build puts both, or else from PATH.
pub(crate) fn beside_this_program() -> PathBuf {
    let beside = std::env::current_exe().map(|own| own.with_file_name("kvarter"));
    beside.ok().filter(|beside| beside.exists()).unwrap_or_else(|| PathBuf::from("kvarter"))
}

/// Parses a number of at least one.
fn count(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| *count > 0);
    count.ok_or_else(|| format!("`{text}` is not a number above zero"))
}

/// The plan, as included in the report.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Setting {
    pub parts: BTreeSet<Measurement>,
    pub nodes: u32,
    pub shards: u32,
    pub processors: usize,
    pub payload: Payload,
    /// The first line of `etcd --version`.
    pub etcd_version: String,
    pub etcd_tls: bool,
    pub kvarter_tls: bool,
    pub rounds: u32,
    pub entries_rounds: u32,
    pub phase_s: f64,
    pub half_phase_s: f64,
    pub warm_up_s: f64,
    pub devices: usize,
    pub batch_clients: usize,
    pub records_per_batch: u32,
    /// Encoded size of a record for Kvarter: alias, attribute, time and value.
    pub kvarter_record_bytes: usize,
    /// Encoded size of a key for etcd, with device and attribute.
    pub etcd_key_bytes: usize,
    /// Encoded size of time and value.
    pub etcd_value_bytes: usize,
}
