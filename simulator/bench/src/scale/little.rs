//! Measures the cost of small loads: one cluster with the defaults of `kvarter dev`, and one small load after the
//! other.
use std::path::Path;
use std::time::Duration;

use kvarter_simulator::LatencySummary;
use serde::Serialize;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::ScalePlan;
use crate::compare::kvarter::{ClusterSize, KvarterCluster};
use crate::compare::system::System;
use crate::load::{Load, LoadPlan};

const DEVICES: u32 = 5_000;
/// For missing acknowledgements at the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct LittleResult {
    pub readings_per_s: f64,
    pub commands_per_s: f64,
    /// Mean number of processors that all nodes together kept busy.
    pub cores: f64,
    /// From the moment a reading was due to its acknowledgement; `None` without readings.
    pub reading: Option<LatencySummary>,
    /// From the moment a command was due until its device received it; `None` without commands.
    pub command: Option<LatencySummary>,
}

/// Measures the loads of `plan`, in the order of its lists.
pub(super) async fn measure(
    plan: &ScalePlan,
    dir: &Path,
    log: &mut impl FnMut(&str),
) -> anyhow::Result<Vec<LittleResult>> {
    let readings = plan.rates.0.iter().map(|&readings_per_s| (f64::from(readings_per_s), 0.0));
    let commands = plan.commands.0.iter().map(|&commands_per_s| (plan.rate, f64::from(commands_per_s)));
    let loads: Vec<(f64, f64)> = readings.chain(commands).collect();
    if loads.is_empty() {
        return Ok(Vec::new());
    }
    let mut cluster = KvarterCluster::start(&plan.kvarter, dir, ClusterSize::DEFAULT).await?;
    let mut measured = Vec::new();
    for (readings_per_s, commands_per_s) in loads {
        let result = one(plan, &cluster, readings_per_s, commands_per_s).await?;
        log(&result.to_string());
        measured.push(result);
    }
    cluster.pause().await?;
    Ok(measured)
}

async fn one(
    plan: &ScalePlan,
    cluster: &KvarterCluster,
    readings_per_s: f64,
    commands_per_s: f64,
) -> anyhow::Result<LittleResult> {
    let duration = plan.warm_up + plan.duration;
    let load = if readings_per_s > 0.0 {
        let of = LoadPlan::new("little", DEVICES, readings_per_s, duration);
        let load = Load::prepare(cluster.client(), of).await?.with_warm_up(plan.warm_up);
        Some(load.with_commands(cluster.client(), commands_per_s).await?)
    } else {
        None
    };
    let (begun, before) = (Instant::now(), cluster.usage()?.cpu);
    let outcome = match load {
        Some(load) => Some(load.run(&CancellationToken::new(), DRAIN_TIMEOUT, |_| ()).await),
        None => {
            sleep(duration).await;
            None
        }
    };
    let busy = cluster.usage()?.cpu.saturating_sub(before);
    Ok(LittleResult {
        readings_per_s,
        commands_per_s,
        cores: busy.div_duration_f64(begun.elapsed()),
        reading: outcome.as_ref().map(|outcome| outcome.report.latency),
        command: outcome.and_then(|outcome| outcome.commands).map(|commands| commands.delivery),
    })
}

impl std::fmt::Display for LittleResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { readings_per_s, commands_per_s, cores, reading, command } = self;
        write!(f, "{readings_per_s} readings/s, {commands_per_s} commands/s: {cores:.2} processors")?;
        if let Some(reading) = reading {
            write!(f, ", readings {reading}")?;
        }
        if let Some(command) = command {
            write!(f, ", commands {command}")?;
        }
        Ok(())
    }
}
