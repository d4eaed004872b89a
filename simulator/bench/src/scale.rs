//! Measures the cost of small loads, how the cost of a reading grows with the number of registered devices, and the
//! throughput by nodes and shards.
//!
//! Start at [`ScalePlan::run`]. Every result is from a new cluster on this machine, with the comparison's clients and
//! three nodes unless their number varies. Nodes on one machine share its processors and its disk, so more nodes show
//! their cost, not their benefit on separate machines.
mod little;
mod page;

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use kvarter_kit::parse_duration;
use serde::Serialize;
use tokio::time::Instant;

use crate::compare::kvarter::{ClusterSize, KvarterCluster};
use crate::compare::plan::beside_this_program;
use crate::compare::system::{Clients, System};
use crate::compare::turn::measure;
use crate::compare::{PhaseResult, RequestShape};
use crate::load::Payload;
use crate::load::course::Pace;
use little::LittleResult;

/// Used where the size does not vary.
const FIXED: ClusterSize = ClusterSize::DEFAULT;
const DEVICES_FIXED: usize = 10_000;

/// The options of the command line.
#[derive(Clone, Debug, Args)]
pub(crate) struct ScalePlan {
    /// Program of Kvarter; by default the one next to this program, or in PATH
    #[arg(long, value_name = "PATH", default_value_os_t = beside_this_program(), hide_default_value = true)]
    kvarter: PathBuf,
    /// Directory for the data of the clusters
    #[arg(long, value_name = "DIR", default_value = ".kvarter/compare")]
    data: PathBuf,
    /// Duration of each measurement
    #[arg(long = "for", value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    duration: Duration,
    /// Warm-up before each measurement
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    warm_up: Duration,
    /// Small loads: readings per second, separated by commas; 0 measures an idle cluster
    #[arg(long, value_name = "READINGS,…", default_value = "0,100,1000,10000,100000")]
    rates: Numbers<u32>,
    /// Small loads: commands per second in addition to the readings of --rate
    #[arg(long, value_name = "COMMANDS,…", default_value = "100,1000")]
    commands: Numbers<u32>,
    /// Numbers of devices, separated by commas
    #[arg(long, value_name = "N,…", default_value = "10000,100000,1000000")]
    devices: Numbers<usize>,
    /// Readings per second for --commands, --devices, --nodes and --shards
    #[arg(long, value_name = "READINGS", default_value_t = 20_000.0, value_parser = rate)]
    rate: f64,
    /// Numbers of nodes, separated by commas, at most 9
    #[arg(long, value_name = "N,…", default_value = "1,3,5")]
    nodes: Numbers<u32>,
    /// Numbers of shards, separated by commas
    #[arg(long, value_name = "N,…", default_value = "4,16,64")]
    shards: Numbers<u32>,
    /// Number of clients for --devices, --nodes and --shards; each sends one batch at a time
    #[arg(long, value_name = "N", default_value_t = 256, value_parser = clap::value_parser!(u16).range(1..))]
    clients: u16,
    /// Readings in each batch of these clients
    #[arg(long, value_name = "READINGS", default_value_t = 128, value_parser = clap::value_parser!(u32).range(1..=4_096))]
    batch: u32,
    /// Content of their readings
    #[arg(long, value_enum, default_value = "number")]
    payload: Payload,
}

/// A list on the command line, which may be empty.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Numbers<N>(Vec<N>);

impl<N: FromStr> FromStr for Numbers<N> {
    type Err = N::Err;

    fn from_str(text: &str) -> Result<Self, N::Err> {
        let numbers = text.split(',').filter(|number| !number.is_empty()).map(str::parse);
        Ok(Self(numbers.collect::<Result<_, _>>()?))
    }
}

/// Parses a number of readings per second.
fn rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate: &f64| *rate > 0.0 && rate.is_finite());
    rate.ok_or_else(|| format!("`{text}` is not a number above zero"))
}

/// Cost and throughput of a cluster.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct ClusterResult {
    pub devices: usize,
    pub nodes: u32,
    pub shards: u32,
    /// Time to register and attach all devices.
    pub prepare_s: f64,
    /// Mean of all nodes, after the phase.
    pub resident_bytes_per_node: f64,
    #[serde(flatten)]
    pub phase: PhaseResult,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Scale {
    pub processors: usize,
    pub clients: usize,
    pub readings_per_batch: u32,
    pub phase_s: f64,
    pub warm_up_s: f64,
    pub nodes_fixed: u32,
    pub shards_fixed: u32,
    pub devices_fixed: usize,
    pub little: Vec<LittleResult>,
    /// At the plan's rate.
    pub by_devices: Vec<ClusterResult>,
    /// At the maximum rate, like those by shards.
    pub by_nodes: Vec<ClusterResult>,
    pub by_shards: Vec<ClusterResult>,
}

impl ScalePlan {
    /// Runs all measurements, cluster after cluster, which takes some minutes.
    pub(crate) async fn run(&self, log: &mut impl FnMut(&str)) -> anyhow::Result<Scale> {
        let mut scale = Scale {
            processors: std::thread::available_parallelism().map_or(0, usize::from),
            clients: usize::from(self.clients),
            readings_per_batch: self.batch,
            phase_s: self.duration.as_secs_f64(),
            warm_up_s: self.warm_up.as_secs_f64(),
            nodes_fixed: FIXED.nodes,
            shards_fixed: FIXED.shards,
            devices_fixed: DEVICES_FIXED,
            little: little::measure(self, &self.data.join("scale"), log).await?,
            ..Scale::default()
        };
        for &devices in &self.devices.0 {
            let result = self.measure(FIXED, devices, Pace::Steady { records_per_s: self.rate }).await?;
            log(&format!("{devices} devices, prepared in {:.1} s: {}", result.prepare_s, result.phase));
            scale.by_devices.push(result);
        }
        for &nodes in &self.nodes.0 {
            let size = ClusterSize { nodes, ..FIXED };
            let result = self.measure(size, DEVICES_FIXED, Pace::Saturating).await?;
            log(&format!("{nodes} nodes: {}", result.phase));
            scale.by_nodes.push(result);
        }
        for &shards in &self.shards.0 {
            let size = ClusterSize { shards, ..FIXED };
            let result = self.measure(size, DEVICES_FIXED, Pace::Saturating).await?;
            log(&format!("{shards} shards: {}", result.phase));
            scale.by_shards.push(result);
        }
        Ok(scale)
    }

    async fn measure(&self, size: ClusterSize, devices: usize, pace: Pace) -> anyhow::Result<ClusterResult> {
        let mut cluster = KvarterCluster::start(&self.kvarter, &self.data.join("scale"), size).await?;
        let clients = Clients::new(usize::from(self.clients), devices, self.payload);
        let begun = Instant::now();
        let writers = cluster.writers(&clients).await?;
        let prepare_s = begun.elapsed().as_secs_f64();
        let shape = RequestShape { clients: clients.count, records_per_request: self.batch, leader_only: false };
        let phase = measure(&cluster, writers, shape, pace, self.warm_up, self.duration).await?;
        let (resident, count) = (cluster.usage()?.resident_bytes, cluster.pids()?.len());
        cluster.pause().await?;
        let resident_bytes_per_node = resident as f64 / count.max(1) as f64;
        let ClusterSize { nodes, shards } = size;
        Ok(ClusterResult { devices: clients.devices, nodes, shards, prepare_s, resident_bytes_per_node, phase })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_may_be_empty() {
        assert_eq!("1,3,5".parse(), Ok(Numbers(vec![1, 3, 5])));
        assert_eq!("".parse(), Ok(Numbers::<u32>(Vec::new())));
        assert!("1,x".parse::<Numbers<u32>>().is_err());
    }
}
