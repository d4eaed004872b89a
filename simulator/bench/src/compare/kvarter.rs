//! Nodes of Kvarter on loopback, started by its own idle development cluster. Its clients are the gateways of a load,
//! with one batch at a time.
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::v1::{AccessScope, RoleBinding};
use kvarter_api::{Client, ClientConfig, Profile};
use kvarter_local::{LocalCluster, Nodes, Signal, connected};
use kvarter_simulator::{register, register_each};
use tokio::process::Command;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::process::Process;
use super::system::{Clients, System};
use super::{CompareError, START_MAX};
use crate::load::course::Course;
use crate::load::gateway::LoadGateway;
use crate::load::recorder::Group;
use crate::load::{Ledger, Payload};

pub(super) const HINT: &str = "build it with `cargo build --release`, or name it with --kvarter";
/// Devices are registered before the measurement, which may take long on a busy machine.
const REGISTER_DEADLINE: Duration = Duration::from_secs(120);
const REGISTER_ATTEMPT_DEADLINE: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

const GATEWAY_SUBJECT: &str = "client:load";
/// A new role holds on all nodes after this time.
const GRANT_DELAY: Duration = Duration::from_secs(1);
/// All gateways are one client here, so its limits are the highest that a node allows.
const CLIENT_LIMITS: [(&str, &str); 3] = [
    ("KVARTER_NODE__ACCESS__CALLS_PER_SECOND", "1000000"),
    ("KVARTER_NODE__ACCESS__READINGS_PER_SECOND", "100000000"),
    ("KVARTER_NODE__ACCESS__STREAMS_MAX", "1000000"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClusterSize {
    pub(crate) nodes: u32,
    pub(crate) shards: u32,
}

impl ClusterSize {
    /// The default of `kvarter dev`.
    pub(crate) const DEFAULT: Self = Self { nodes: 3, shards: 3 };
}

pub(crate) struct KvarterCluster {
    program: PathBuf,
    local: LocalCluster,
    size: ClusterSize,
    process: Option<Process>,
    clients: Option<ClusterClients>,
}

/// One has an integrator's settings, the other a longer deadline.
#[derive(Clone)]
struct ClusterClients {
    standard: Client,
    long_deadline: Client,
}

impl KvarterCluster {
    /// Starts a new cluster with its data below `dir`, and waits until it accepts writes.
    pub(crate) async fn start(program: &Path, dir: &Path, size: ClusterSize) -> anyhow::Result<Self> {
        super::make_empty(dir)?;
        let (program, local) = (program.to_owned(), LocalCluster::at(&dir.join(LocalCluster::FILE)));
        let mut cluster = Self { program, local, size, process: None, clients: None };
        cluster.resume().await?;
        Ok(cluster)
    }

    /// Certificates of this cluster, which remain after its processes end.
    pub(super) fn certificates(&self) -> PathBuf {
        self.local.certificates()
    }

    fn clients(&self) -> &ClusterClients {
        self.clients.as_ref().expect("a cluster that was started has clients")
    }

    pub(crate) fn client(&self) -> &Client {
        &self.clients().standard
    }

    /// Connects clients once the starting nodes have formed a cluster.
    async fn formed(&self) -> anyhow::Result<ClusterClients> {
        let profile = self.local.client_profile();
        let give_up = Instant::now() + START_MAX;
        while !profile.exists() && Instant::now() < give_up {
            sleep(POLL_INTERVAL).await;
        }
        let config = Profile::load(&profile)?.client_config()?;
        let standard = connected(config.clone(), START_MAX).await?;
        let formed = Nodes::new(&standard, &config.endpoints)?.formed(START_MAX).await;
        let logs = self.local.data_dir().display();
        formed.with_context(|| format!("kvarter cannot be measured; its logs are in {logs}"))?;
        let (deadline, attempt_deadline) = (REGISTER_DEADLINE, REGISTER_ATTEMPT_DEADLINE);
        let long_deadline = Client::connect(ClientConfig { deadline, attempt_deadline, ..config }).await?;
        Ok(ClusterClients { standard, long_deadline })
    }

    /// Connects a client that has only the role `gateway` for `kind`, so that nodes check its scope as in production.
    async fn gateway_client(&self, kind: &str) -> anyhow::Result<Client> {
        let profile = self.local.data_dir().join("load/client.toml");
        if !profile.exists() {
            let mut add = Command::new(&self.program);
            add.args(["client", "add", GATEWAY_SUBJECT, "--out"]).arg(&profile);
            add.env("KVARTER_PROFILE", self.local.client_profile()).env_remove("KVARTER_ENDPOINT");
            Process::start(&mut add, self.local.data_dir().join("client.log"), HINT)?.finish().await?;
        }
        let binding = RoleBinding {
            subject: GATEWAY_SUBJECT.to_owned(),
            role: "gateway".to_owned(),
            about_people: true,
            scope: Some(AccessScope { kinds: vec![kind.to_owned()], ..AccessScope::default() }),
            ..RoleBinding::default()
        };
        if self.client().grant_role(binding).await? {
            sleep(GRANT_DELAY).await;
        }
        let tls = Profile::load(&profile)?.client_config()?.tls;
        Ok(Client::connect(ClientConfig { tls, ..self.client().config().clone() }).await?)
    }

    /// Writes one reading through each node in each of several districts: enough that every shard has some.
    async fn probe(&self) -> anyhow::Result<()> {
        let districts = 4 * self.size.shards;
        let mut probes = JoinSet::new();
        for node in self.client().cluster_status().await?.nodes {
            let name = |number| format!("districts/probe-{number}/devices/d-{}", node.id);
            let devices: Vec<String> = (0..districts).map(name).collect();
            let probe = Clients::probe();
            let registrations = devices.iter().map(|name| probe.payload.registration(name.clone())).collect();
            let client = self.clients().long_deadline.only(&node.api_address)?;
            probes.spawn(async move {
                register(&client, registrations).await?;
                let attribute = attribute(&client, probe.payload).await?;
                let ledger = Ledger::new(devices, probe.first_observed_us);
                let (gateway, _shards) = LoadGateway::open(&client, ledger, (probe.payload, attribute)).await?;
                Ok(Course::once(districts.into(), districts, gateway).await.map_err(CompareError::Write)?)
            });
        }
        probes.join_all().await.into_iter().collect()
    }
}

/// Number of the attribute that records of `payload` report.
async fn attribute(client: &Client, payload: Payload) -> anyhow::Result<u32> {
    payload.number_in(&client.kinds().await?).context("kvarter's catalog does not have the devices of the comparison")
}

impl System for KvarterCluster {
    type Writer = LoadGateway;
    const NAME: &'static str = "kvarter";

    fn pids(&self) -> anyhow::Result<Vec<u32>> {
        Ok(self.local.nodes()?.into_iter().map(|node| node.pid).collect())
    }

    async fn writers(&mut self, clients: &Clients) -> anyhow::Result<Vec<LoadGateway>> {
        let client = self.gateway_client(clients.payload.kind()).await?;
        let long_deadline = &self.clients().long_deadline;
        let all = (0..clients.count).flat_map(|number| clients.devices_of(number));
        register_each(long_deadline, all.map(|name| clients.payload.registration(name))).await?;
        let speech = (clients.payload, attribute(&client, clients.payload).await?);
        let mut opening = JoinSet::new();
        for number in 0..clients.count {
            let (client, ledger) = (client.clone(), clients.ledger(number));
            opening.spawn(async move { Ok(LoadGateway::open(&client, ledger, speech).await?.0.one_by_one()) });
        }
        opening.join_all().await.into_iter().collect()
    }

    async fn kill_leader(&mut self) -> anyhow::Result<BTreeSet<Group>> {
        let mut led: BTreeMap<u64, BTreeSet<Group>> = BTreeMap::new();
        for shard in self.client().cluster_status().await?.shards {
            if let Some(leader) = shard.leader {
                led.entry(leader).or_default().insert(Group(shard.shard));
            }
        }
        let not_ready = || CompareError::NotReady { system: Self::NAME, log: self.local.data_dir().to_owned() };
        let (leader, groups) = led.into_iter().max_by_key(|(_, groups)| groups.len()).ok_or_else(not_ready)?;
        self.local.kill(leader)?;
        Ok(groups)
    }

    async fn pause(&mut self) -> anyhow::Result<()> {
        self.clients = None;
        match self.process.take() {
            Some(process) => process.stop(Signal::INT).await,
            None => Ok(()),
        }
    }

    async fn resume(&mut self) -> anyhow::Result<()> {
        let ClusterSize { nodes, shards } = self.size;
        let mut dev = Command::new(&self.program);
        dev.args(["dev", "--idle", "--nodes", &nodes.to_string(), "--shards", &shards.to_string()]);
        dev.arg("--data").arg(self.local.data_dir()).envs(CLIENT_LIMITS);
        let log = self.local.data_dir().join("dev.log");
        let mut process = Process::start(&mut dev, log, HINT)?;
        let clients = process.during(self.formed()).await??;
        (self.process, self.clients) = (Some(process), Some(clients));
        self.probe().await?;
        Ok(())
    }
}
