//! Measures what the process `kvarter connect modbus` uses, and how old the readings in the twins are.
//!
//! Start at [`ModbusPlan::run`]. `stations.rs` has the devices, which are served by this process.
mod stations;

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use futures::StreamExt as _;
use kvarter_api::Client;
use kvarter_api::v1::{Twin, Value};
use kvarter_kit::parse_duration;
use kvarter_kit::time::system_time;
use kvarter_local::{LocalCluster, start_logged};
use kvarter_records::fieldbus::modbus;
use kvarter_simulator::{Latencies, LatencySummary, register, wall_clock};
use serde::Serialize;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};

use self::stations::{POLL_INTERVAL, Stations};
use crate::resources::Usage;

/// Between two samples of the twins. It does not divide the interval of the polls, so that all ages are seen.
const SAMPLE_PAUSE: Duration = Duration::from_millis(2_300);
/// Until the connector has read each live station.
const START_MAX: Duration = Duration::from_secs(180);
/// Twins are read in parts, so that little time passes until their ages are taken.
const TWINS_PER_CALL: usize = 100;

/// The options of the command line.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct ModbusPlan {
    /// Number of stations, each with its own port
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..=9_000))]
    stations: u16,
    /// How long to measure, once each live station has been read
    #[arg(long = "for", value_name = "TIME", default_value = "2m", value_parser = parse_duration)]
    time: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct ModbusResult {
    stations: u16,
    dead: usize,
    /// Dead stations whose twins say so in the end.
    shown_unreachable: usize,
    /// The connector's processor time, as a share of one core.
    cores: f64,
    /// The highest resident memory that was measured.
    resident_bytes: u64,
    /// The age of the oldest value of each live station, measured in each sample.
    age: LatencySummary,
}

impl ModbusPlan {
    /// Registers the stations in a new district, and retires them in the end.
    pub(crate) async fn run(
        &self,
        client: &Client,
        cluster: &LocalCluster,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<ModbusResult> {
        let district = format!("modbus-{:x}", wall_clock().as_microsecond());
        stations::put_kind(client, cluster).await?;
        let directory = tempfile::tempdir()?;
        let mapping = directory.path().join("station.yaml");
        std::fs::write(&mapping, stations::mapping())?;
        let node = cluster.nodes()?.into_iter().next().context("the cluster has no node")?;
        let mut command = Command::new(std::fs::read_link(node.program())?);
        command.args(["connect", "modbus", "--network", "127.0.0.1", "--district", district.as_str()]);
        command.arg("--mapping").arg(mapping).arg("--profile").arg(cluster.client_profile());
        let log_file = directory.path().join("connector.log");
        // It starts before the stations raise the limit of open files, and so has to raise its own.
        let mut connector = start_logged(command.env_remove("KVARTER_ENDPOINT"), &log_file)?;
        let stations = Stations::start(&district, self.stations).await?;
        register(client, stations.devices.clone()).await?;

        let measured = Box::pin(self.measure(client, &stations, &mut connector, log)).await;
        if let Some(status) = connector.try_wait()? {
            bail!("the connector has ended with {status}: {}", std::fs::read_to_string(log_file)?.trim());
        }
        connector.kill().await?;
        let names = [stations.live.as_slice(), stations.dead.as_slice()].concat();
        let mut retirements = Box::pin(client.retire_all(names, true));
        while let Some((_, retired)) = retirements.next().await {
            retired?;
        }
        measured
    }

    async fn measure(
        &self,
        client: &Client,
        stations: &Stations,
        connector: &mut Child,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<ModbusResult> {
        let pid = connector.id().context("the connector has ended")?;
        let give_up = Instant::now() + START_MAX;
        while ages(client, stations).await?.contains(&None) {
            ensure!(connector.try_wait()?.is_none(), "the connector has ended");
            ensure!(Instant::now() < give_up, "some live stations have no readings after {START_MAX:?}");
            sleep(SAMPLE_PAUSE).await;
        }
        let (live, dead) = (stations.live.len(), stations.dead.len());
        log(&format!("{live} live stations are read every {POLL_INTERVAL:?}, and {dead} are dead"));

        let begin = Instant::now();
        let first = Usage::of(pid)?;
        let mut last = first;
        let mut resident_bytes = first.resident_bytes;
        let mut seen = Latencies::default();
        for round in (1..=u16::MAX).take_while(|_| begin.elapsed() < self.time) {
            stations.change_values(round);
            for age in ages(client, stations).await? {
                seen.record(age.context("a station has lost its readings")?);
            }
            sleep(SAMPLE_PAUSE).await;
            last = Usage::of(pid)?;
            resident_bytes = resident_bytes.max(last.resident_bytes);
        }
        let cores = (last.cpu - first.cpu).as_secs_f64() / begin.elapsed().as_secs_f64();
        let age = seen.summary();
        let is_shown = |twin: &&Twin| twin.value(modbus::STATUS).and_then(Value::text) == Some("unreachable");
        let shown_unreachable =
            client.twins_named(&stations.dead, Duration::ZERO).await?.iter().filter(is_shown).count();
        log(&format!("connector: {:.1} % of a core, {:.0} MB", 100.0 * cores, resident_bytes as f64 / 1e6));
        log(&format!("age of the readings: {age}"));
        log(&format!("{shown_unreachable} of {dead} dead stations are shown as unreachable"));
        Ok(ModbusResult { stations: self.stations, dead, shown_unreachable, cores, resident_bytes, age })
    }
}

/// Of the oldest value of each live station. `None` if it lacks one.
async fn ages(client: &Client, stations: &Stations) -> anyhow::Result<Vec<Option<Duration>>> {
    let mut ages = Vec::new();
    for names in stations.live.chunks(TWINS_PER_CALL) {
        let twins = client.twins_named(names, Duration::ZERO).await?;
        let now = system_time(wall_clock());
        ages.extend(twins.iter().map(|twin| now.duration_since(stations::oldest_value(twin)?).ok()));
    }
    Ok(ages)
}
