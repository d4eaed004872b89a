//! Pumps with a watchdog, and the process `kvarter connect modbus` that serves them.
use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::DeviceName;
use kvarter_local::{LocalCluster, start_logged};
use kvarter_simulator::{ModbusPump, PumpOrder};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::time::Instant;

use super::holds::Hold;
use crate::check::PlantOrder;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;

/// A connector that runs feeds it each second.
pub(super) const WATCHDOG: Duration = Duration::from_secs(8);
const LOG: &str = "connector.log";

pub(super) struct ModbusPlants {
    /// The times of orders count from it.
    begin: Instant,
    pumps: BTreeMap<DeviceName, ModbusPump>,
    /// The connector's.
    pub(super) twin: DeviceName,
    command: Command,
    process: Option<Child>,
    directory: TempDir,
}

impl ModbusPlants {
    /// Starts a pump for each hold, and gives the hold its address. The first pump stands still, and the others report a
    /// speed only under remote control.
    ///
    /// Their model has the name of the run, so the connector calls no address that an interrupted drill has left.
    pub(super) async fn prepare(
        cluster: &LocalCluster,
        run: &str,
        holds: &mut [Hold],
        begin: Instant,
    ) -> anyhow::Result<Self> {
        let model = format!("drill-{run}");
        let mut pumps = BTreeMap::new();
        for hold in &mut *holds {
            let pump = ModbusPump::start(Some(WATCHDOG)).await?;
            hold.properties.insert("modbusAddress".to_owned(), pump.address().to_string().into());
            hold.properties.insert("modbusModel".to_owned(), model.as_str().into());
            pumps.insert(hold.pump.clone(), pump);
        }
        pumps[&holds[0].pump].offer(ModbusPump::SPEED, 0);

        let directory = TempDir::with_prefix("kvarter-hand-back-")?;
        let mapping = directory.path().join(format!("{model}.yaml"));
        std::fs::write(&mapping, ModbusPump::mapping(Some(WATCHDOG)))?;
        let district = holds[0].pump.district();
        let node = cluster.nodes()?.into_iter().next().context("the cluster has no node")?;
        // The link ends with the node's process.
        let program = std::fs::read_link(node.program()).context("the program of the nodes is not found")?;
        let mut command = Command::new(program);
        command.args(["connect", "modbus", "--network", "127.0.0.1", "--district", district, "--name", model.as_str()]);
        command.arg("--mapping").arg(mapping).arg("--profile").arg(cluster.client_profile());
        command.env_remove("KVARTER_ENDPOINT").stdin(Stdio::null());
        Ok(Self { begin, pumps, twin: DeviceName::new(district, &model)?, command, process: None, directory })
    }

    pub(super) fn start(&mut self) -> anyhow::Result<()> {
        self.process = Some(start_logged(&mut self.command, &self.directory.path().join(LOG))?);
        Ok(())
    }

    /// Returns when the connector has read each pump.
    pub(super) async fn wait_until_polled(&mut self) -> anyhow::Result<()> {
        let check = async || {
            ensure!(self.pumps.values().all(|pump| pump.offer(ModbusPump::POWER, 0)), "a Modbus pump is not read");
            Ok(())
        };
        let polled = until(RECOVERY_MAX, check).await;
        self.check_runs()?;
        polled
    }

    /// With SIGKILL. Fails if the connector had ended before.
    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        self.check_runs()?;
        Ok(self.process.take().context("the connector does not run")?.kill().await?)
    }

    fn check_runs(&mut self) -> anyhow::Result<()> {
        let process = self.process.as_mut().context("the connector does not run")?;
        if let Some(status) = process.try_wait()? {
            let log = std::fs::read_to_string(self.directory.path().join(LOG))?;
            bail!("the Modbus connector has ended with {status}: {}", log.trim());
        }
        Ok(())
    }

    /// `None` if the pump is not one of these.
    pub(super) fn orders(&self, pump: &DeviceName) -> Option<Vec<PlantOrder>> {
        let counted =
            |order: PumpOrder| PlantOrder { time: order.time - self.begin, value: order.speed.map(f64::from) };
        Some(self.pumps.get(pump)?.orders().into_iter().map(counted).collect())
    }
}
