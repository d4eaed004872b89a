//! Measures the memory of a registered device on a node, and of one with a pending delivery.
//!
//! Start at [`MemoryPlan::run`]. Devices are registered and left idle. Then some are connected, and each gets a desired
//! value that it never reports, so that its actor stays alive. Nothing else should happen in the cluster meanwhile.
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{bail, ensure};
use clap::Args;
use futures::future::try_join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use kvarter_api::{Client, GatewayEvent, GatewayEvents, GatewayOptions, v1};
use kvarter_local::{LocalCluster, NodeProcess};
use kvarter_simulator::{open_attached, register_each, setting, wall_clock};
use serde::Serialize;
use tokio::time::{sleep, timeout};

use crate::resources::{Usage, UsageError};

const KIND: &str = "building";
const ATTRIBUTE: &str = "temperatureSetpoint";
const SETPOINT: f64 = 21.0;
const DEVICES_PER_DISTRICT: usize = 1_000;
const DEVICES_PER_STREAM: usize = 2_500;
const CALLS_MAX: usize = 64;
/// Time for checkpoints and for the release of memory after many calls.
const SETTLING: Duration = Duration::from_secs(20);
const DELIVERY_MAX: Duration = Duration::from_secs(120);

/// The options of the command line.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct MemoryPlan {
    /// Number of devices to register
    #[arg(long, default_value_t = 100_000)]
    devices: usize,
    /// Number of these devices that are connected and have a desired value that they never report
    #[arg(long, default_value_t = 20_000)]
    active: usize,
}

/// Bytes of anonymous memory. Each node is assumed to have a replica of every shard.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct MemoryResult {
    pub devices: usize,
    pub active: usize,
    pub nodes: usize,
    /// For a registered device that has never reported, in each replica.
    pub idle_bytes: f64,
    /// Additional bytes for a connected device, on all nodes together.
    pub connected_bytes: f64,
    /// Additional bytes for a device with a pending delivery, on all nodes together. Its actor exists only at its
    /// shard's leader.
    pub active_bytes: f64,
}

impl MemoryPlan {
    /// Registers new devices in the cluster of `client`, whose processes are those of `cluster`. They stay registered.
    pub(crate) async fn run(
        &self,
        client: &Client,
        cluster: &LocalCluster,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<MemoryResult> {
        let Self { devices, active } = *self;
        ensure!(active <= devices, "--active is {active}, but there are only {devices} devices");
        let run = format!("{:x}", wall_clock().as_microsecond());
        let name = |number: usize| format!("districts/memory-{run}-{}/devices/{number}", number / DEVICES_PER_DISTRICT);
        let before = settled(cluster).await?;
        let device = |number| v1::Device { name: name(number), kind: KIND.to_owned(), ..v1::Device::default() };
        register_each(client, (0..devices).map(device)).await?;
        let registered = settled(cluster).await?;
        let idle_bytes = per(registered - before, devices) / cluster.nodes()?.len() as f64;
        log(&format!("{devices} registered devices: {idle_bytes:.0} bytes each in a replica"));

        let names: Vec<String> = (0..active).map(name).collect();
        let mut streams = Vec::new();
        for names in names.chunks(DEVICES_PER_STREAM) {
            let (stream, events, _shards) = open_attached(client, GatewayOptions::default(), names).await?;
            streams.push((stream, events));
        }
        let connected = settled(cluster).await?;
        let connected_bytes = per(connected - registered, active);
        log(&format!("{active} of them connected: {connected_bytes:.0} bytes more each"));

        let listening = streams.iter_mut().zip(names.chunks(DEVICES_PER_STREAM));
        let listening = try_join_all(listening.map(|((_, events), names)| await_desired_values(events, names.len())));
        tokio::try_join!(order(client, &names), listening)?;
        let active_bytes = per(settled(cluster).await? - connected, active);
        log(&format!("{active} of them active: {active_bytes:.0} bytes more each"));
        // The streams stay open until everything is measured.
        drop(streams);
        let nodes = cluster.nodes()?.len();
        Ok(MemoryResult { devices, active, nodes, idle_bytes, connected_bytes, active_bytes })
    }
}

/// Anonymous memory of all nodes together, after waiting for it to settle.
async fn settled(cluster: &LocalCluster) -> anyhow::Result<f64> {
    sleep(SETTLING).await;
    let of = |node: NodeProcess| Ok(Usage::of(node.pid)?.anonymous_bytes);
    let bytes: Vec<u64> = cluster.nodes()?.into_iter().map(of).collect::<Result<_, UsageError>>()?;
    Ok(bytes.into_iter().map(|bytes| bytes as f64).sum())
}

/// Sets a desired value for each device.
async fn order(client: &Client, names: &[String]) -> anyhow::Result<()> {
    let calls = stream::iter(names).map(|name| client.patch_desired(setting(name, [(ATTRIBUTE, SETPOINT.into())])));
    let mut answers = calls.buffer_unordered(CALLS_MAX);
    while answers.try_next().await?.is_some() {}
    Ok(())
}

/// Waits until this many devices of a stream have received a desired value.
async fn await_desired_values(events: &mut GatewayEvents, devices: usize) -> anyhow::Result<()> {
    let mut delivered = BTreeSet::new();
    let listening = async {
        while delivered.len() < devices {
            match events.next().await {
                Some(GatewayEvent::Desired(desired)) => {
                    delivered.insert(desired.alias);
                }
                Some(GatewayEvent::Failed(error)) => return Err(error.into()),
                Some(_) => {}
                None => bail!("a gateway stream ended"),
            }
        }
        Ok(())
    };
    let Ok(outcome) = timeout(DELIVERY_MAX, listening).await else {
        bail!(
            "only {} of {devices} devices received their desired value within {} s",
            delivered.len(),
            DELIVERY_MAX.as_secs()
        );
    };
    outcome
}

fn per(bytes: f64, devices: usize) -> f64 {
    bytes / devices.max(1) as f64
}
