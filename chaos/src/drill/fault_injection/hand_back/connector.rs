//! The process of a connector, and the pumps with a watchdog that it serves. Each protocol implements [`Fieldbus`].
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use async_trait::async_trait;
use kvarter_api::v1::{BindDevicesRequest, BindingState, DeviceAddress};
use kvarter_api::{Client, DeviceName};
use kvarter_local::{LocalCluster, start_logged};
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

/// The pumps of one protocol, which are numbered in the order in which they are added. The first one stands still, and the
/// others report a speed only under remote control.
#[async_trait(?Send)]
pub(super) trait Fieldbus {
    /// The name of the command, such as `modbus`.
    fn name(&self) -> &'static str;

    /// Name of the longest time from the end of a hold to local control, seconds.
    fn metric_name(&self) -> &'static str;

    /// The options that tell the connector where the pumps are.
    fn options(&self) -> Vec<String>;

    fn mapping(&self) -> String;

    /// Starts a pump for `hold`. Returns the address for its binding, unless its properties say where it is.
    async fn add(&mut self, hold: &mut Hold, model: &str) -> anyhow::Result<Option<String>>;

    fn has_been_read(&self, pump: usize) -> anyhow::Result<bool>;

    /// Takes a pump out of remote control, as a person on site does.
    fn switch_to_local(&self, _pump: usize) -> anyhow::Result<()> {
        bail!("the pumps for `{}` have no switch on site", self.name())
    }

    /// The changes of what a pump obeys. Their times count from `begin`.
    fn orders(&self, pump: usize, begin: Instant) -> anyhow::Result<Vec<PlantOrder>>;
}

pub(super) struct ConnectorPlants {
    pub(super) fieldbus: Box<dyn Fieldbus>,
    /// The times of orders count from it.
    begin: Instant,
    pumps: Vec<DeviceName>,
    addresses: Vec<DeviceAddress>,
    /// The connector's.
    pub(super) twin: DeviceName,
    command: Command,
    process: Option<Child>,
    directory: TempDir,
}

impl ConnectorPlants {
    /// Starts a pump for each hold.
    ///
    /// Their model and their connector have the name of the run, so the connector calls no address that an interrupted
    /// drill has left.
    pub(super) async fn prepare(
        mut fieldbus: Box<dyn Fieldbus>,
        cluster: &LocalCluster,
        run: &str,
        holds: &mut [Hold],
        begin: Instant,
    ) -> anyhow::Result<Self> {
        let model = format!("drill-{}-{run}", fieldbus.name());
        let mut addresses = Vec::new();
        for hold in &mut *holds {
            if let Some(address) = fieldbus.add(hold, &model).await? {
                addresses.push(DeviceAddress { device: hold.pump.to_string(), address, ..DeviceAddress::default() });
            }
        }

        let directory = TempDir::with_prefix("kvarter-hand-back-")?;
        let mapping = directory.path().join(format!("{model}.yaml"));
        std::fs::write(&mapping, fieldbus.mapping())?;
        let district = holds[0].pump.district();
        let mut command = Command::new(program_of(cluster)?);
        command.args(["connect", fieldbus.name()]).args(fieldbus.options());
        command.args(["--district", district, "--name", model.as_str()]);
        command.arg("--mapping").arg(mapping).arg("--profile").arg(cluster.client_profile());
        command.env_remove("KVARTER_ENDPOINT").stdin(Stdio::null());
        let pumps = holds.iter().map(|hold| hold.pump.clone()).collect();
        let twin = DeviceName::new(district, &model)?;
        Ok(Self { fieldbus, begin, pumps, addresses, twin, command, process: None, directory })
    }

    /// Gives the connector those pumps that it does not find by itself. They must be registered.
    pub(super) async fn bind(&self, client: &Client) -> anyhow::Result<()> {
        let devices = self.addresses.clone();
        let request = BindDevicesRequest { devices, connector: self.twin.to_string(), ..BindDevicesRequest::default() };
        let bind = async || {
            for outcome in client.bind_devices(request.clone()).await?.outcomes {
                ensure!(outcome.state() == BindingState::Done, "{} is not bound: {}", outcome.device, outcome.error);
            }
            Ok(())
        };
        until(RECOVERY_MAX, bind).await
    }

    pub(super) fn start(&mut self) -> anyhow::Result<()> {
        self.process = Some(start_logged(&mut self.command, &self.directory.path().join(LOG))?);
        Ok(())
    }

    /// Returns when the connector has read each pump.
    pub(super) async fn wait_until_polled(&mut self) -> anyhow::Result<()> {
        let check = async || {
            // The first question gives a pump a new value, so all are asked at once, and one poll can read them all.
            let answers: Vec<_> = (0..self.pumps.len()).map(|number| self.fieldbus.has_been_read(number)).collect();
            for (pump, has_been_read) in self.pumps.iter().zip(answers) {
                ensure!(has_been_read?, "{pump} is not read");
            }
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
            bail!("the connector `{}` has ended with {status}: {}", self.fieldbus.name(), log.trim());
        }
        Ok(())
    }

    pub(super) fn switch_to_local(&self, pump: &DeviceName) -> anyhow::Result<()> {
        let number = self.pumps.iter().position(|own| own == pump).context("the connector lacks the pump")?;
        self.fieldbus.switch_to_local(number)
    }

    /// `None` if the pump is not one of these.
    pub(super) fn orders(&self, pump: &DeviceName) -> Option<anyhow::Result<Vec<PlantOrder>>> {
        let number = self.pumps.iter().position(|own| own == pump)?;
        Some(self.fieldbus.orders(number, self.begin))
    }
}

/// The program that the nodes run, which also has the connectors.
pub(super) fn program_of(cluster: &LocalCluster) -> anyhow::Result<PathBuf> {
    let node = cluster.nodes()?.into_iter().next().context("the cluster has no node")?;
    // The link ends with the node's process.
    std::fs::read_link(node.program()).context("the program of the nodes is not found")
}
