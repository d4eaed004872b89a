//! The processes of the drill `edge`: a broker, a cluster, and three edge processes that can be cut off one by one.
//!
//! Each edge process reaches the nodes and the broker through proxies of its own, so their copies of `edge.toml` differ
//! in these ports, and in nothing else.
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use kvarter_api::Client;
use kvarter_connectors::MqttClient;
use kvarter_local::{Nodes, Signal, signal, start_logged};
use serde_json::json;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::devices::TOPIC;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::drill::site::{DATA, Site};
use crate::target::Proxy;
use crate::tool::is_installed;

/// The name of the only part.
pub(super) const PART: &str = "town";
pub(super) const NAMES: [&str; 3] = ["kv1", "kv2", "kv3"];
/// Debian has it outside of the path of ordinary users.
const DEBIANS_BROKER: &str = "/usr/sbin/mosquitto";

pub(super) struct Broker {
    address: String,
    pub(super) url: String,
    _process: Child,
}

impl Broker {
    pub(super) fn program() -> Option<&'static str> {
        if Path::new(DEBIANS_BROKER).is_file() {
            return Some(DEBIANS_BROKER);
        }
        is_installed("mosquitto").then_some("mosquitto")
    }

    /// It queues any number of messages for a client that is away.
    pub(super) async fn start(site: &Site) -> anyhow::Result<Self> {
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        let listener = format!("listener {} {}", address.port(), address.ip());
        let settings = format!("{listener}\nallow_anonymous true\nmax_inflight_messages 1000\nmax_queued_messages 0\n");
        let file = site.path("mosquitto.conf");
        std::fs::write(&file, settings)?;
        let mut command = Command::new(Self::program().context("mosquitto is not installed")?);
        let process = start_logged(command.arg("-c").arg(file), &site.path("mosquitto.log"))?;
        let url = format!("mqtt://{address}");
        let connected = until(RECOVERY_MAX, async || MqttClient::connect(&url).await.map(drop)).await;
        connected.context("the broker does not start: see mosquitto.log")?;
        Ok(Self { address: address.to_string(), url, _process: process })
    }
}

pub(super) struct Servers {
    all: Vec<Server>,
    /// The address that the nodes name as their own. It refuses all connections, so that no client follows a leader past
    /// its proxies.
    dead_end: Proxy,
}

impl Servers {
    /// Starts the cluster, enrols the part, and starts the edge processes. Also returns a client of the admin.
    pub(super) async fn start(site: &mut Site, broker: &Broker) -> anyhow::Result<(Self, Client)> {
        let mut servers = Self { all: Vec::new(), dead_end: Proxy::open(broker.address.clone()).await? };
        servers.dead_end.block();
        let client = servers.start_cluster(site).await?;
        for name in NAMES {
            servers.all.push(Server::prepare(name, site, &client, broker).await?);
        }
        site.run(&["edge", "enrol", "--yes", "--config", &servers.all[0].file]).await?;
        for server in &mut servers.all {
            server.start(site)?;
        }
        Ok((servers, client))
    }

    pub(super) async fn start_cluster(&self, site: &mut Site) -> anyhow::Result<Client> {
        site.launch("KVARTER_NODE__API__ADDRESS", self.dead_end.address())?;
        let client = until(RECOVERY_MAX, async || site.connect().await).await?;
        let nodes = Nodes::new(&client, &client.config().endpoints)?;
        nodes.formed(RECOVERY_MAX).await?;
        Ok(client)
    }

    pub(super) fn named(&mut self, name: &str) -> anyhow::Result<&mut Server> {
        let server = self.all.iter_mut().find(|server| server.name == name);
        server.with_context(|| format!("there is no server `{name}`"))
    }
}

pub(super) struct Server {
    name: &'static str,
    /// Its copy of `edge.toml`. All are in one directory, and so share their secrets.
    file: String,
    to_nodes: Vec<Proxy>,
    to_broker: Proxy,
    process: Option<Child>,
}

impl Server {
    async fn prepare(name: &'static str, site: &Site, client: &Client, broker: &Broker) -> anyhow::Result<Self> {
        let nodes = client.config().endpoints.iter();
        let to_nodes = try_join_all(nodes.map(|address| Proxy::open(address.clone()))).await?;
        let to_broker = Proxy::open(broker.address.clone()).await?;
        let endpoints: Vec<&str> = to_nodes.iter().map(Proxy::address).collect();
        let text = format!(
            "[cluster]\nendpoints = {}\nca = '{DATA}/tls/ca.pem'\n\n\
            [connect.{PART}]\nsource = 'mqtt'\nbroker = 'mqtt://{}'\ntopic = '{TOPIC}'\n",
            json!(endpoints),
            to_broker.address()
        );
        let file = format!("{name}.toml");
        std::fs::write(site.path(&file), text)?;
        Ok(Self { name, file, to_nodes, to_broker, process: None })
    }

    pub(super) fn start(&mut self, site: &Site) -> anyhow::Result<()> {
        let name = self.name;
        let mut command = site.command(&["edge", "--config", &self.file, "--server", name, "--state-dir", name]);
        self.process = Some(start_logged(&mut command, &site.path(&format!("{name}.log")))?);
        Ok(())
    }

    pub(super) fn signal(&self, number: Signal) -> anyhow::Result<()> {
        let pid = self.process.as_ref().and_then(Child::id).with_context(|| format!("{} does not run", self.name))?;
        Ok(signal(pid, number)?)
    }

    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        Ok(self.process.take().context("the process does not run")?.kill().await?)
    }

    /// Sends SIGTERM, and requires an orderly end.
    pub(super) async fn stop(&mut self) -> anyhow::Result<()> {
        self.signal(Signal::TERM)?;
        let mut process = self.process.take().expect("it has got the signal");
        let status = timeout(RECOVERY_MAX, process.wait()).await.context("SIGTERM does not end the process")??;
        ensure!(status.success(), "{} has ended with {status}", self.name);
        Ok(())
    }

    pub(super) fn cut_off_from_cluster(&self) {
        self.to_nodes.iter().for_each(Proxy::silence);
    }

    pub(super) fn cut_off(&self) {
        self.cut_off_from_cluster();
        self.to_broker.silence();
    }

    pub(super) fn reconnect_to_cluster(&self) {
        self.to_nodes.iter().for_each(Proxy::cut);
    }

    pub(super) fn reconnect_to_broker(&self) {
        self.to_broker.cut();
    }
}
