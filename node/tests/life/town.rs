//! A cluster of [`TestNode`]s on the test's thread, in tokio's paused time. Logs and connections are in memory, and
//! history writes real files.

use std::sync::LazyLock;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::try_join_all;
use jiff::Timestamp;
use kvarter_actors::recovery::{has_pending_moves, pending_moves};
use kvarter_api::{Client, DeviceName};
use kvarter_cluster::{
    Clock as _, MemoryNetwork, MemoryStorage, ShardId, SimulatedClock, SimulatedHost, TlsIdentity, VERSION_MAX,
};
use kvarter_languages::{Languages, Source};
use kvarter_server::Config;
use kvarter_server::test_harness::{BACKUP_DIR, TestBackup, TestNode};
use kvarter_testing::{Authority, Identity};
use tempfile::TempDir;
use tokio::time::{Instant, advance, sleep, timeout};
use tonic::service::Routes;

/// In simulated time.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(60);
const POLL_PAUSE: Duration = Duration::from_millis(100);
const SHARDS: u32 = 2;
pub(crate) const TIME_ZONE: &str = "Europe/Copenhagen";

/// The test reads no text for people.
static LANGUAGES: LazyLock<Languages> = LazyLock::new(|| Source { built_in: &[], town: None }.read().0);

pub(crate) struct Town {
    machines: Vec<Machine>,
}

/// The disk, settings and certificate of a node, which outlive its process.
struct Machine {
    host: SimulatedHost,
    config: Config,
    identity: TlsIdentity,
    dir: TempDir,
    node: Option<TestNode>,
}

/// Readings expire after `days`, and summaries by hour a day later.
fn settings(id: u64, nodes: u64, days: u32) -> String {
    let hourly_days = days + 1;
    let initial: Vec<_> =
        (1..=nodes).map(|id| format!("{{ id = {id}, peer_address = 'localhost:741{id}' }}")).collect();
    let initial = initial.join(", ");
    format!(
        "id = {id}
        zone = 'zone-{id}'
        data_dir = 'unused'
        tls = {{ ca = 'unused', certificate = 'unused', key = 'unused' }}
        peer = {{ listen = '127.0.0.1:741{id}', address = 'localhost:741{id}' }}
        api.address = 'localhost:7400'
        access.grants = ['admin=client:admin']
        disk.ballast_bytes = 0
        city.time_zone = '{TIME_ZONE}'
        history = {{ days = {days}, hourly_days = {hourly_days} }}
        telemetry.log_filter = 'off'
        [cluster]
        shards = {SHARDS}
        replication_factor = {nodes}
        initial = [{initial}]
        heartbeat_ms = 1000
        election_timeout_min_ms = 2000
        election_timeout_max_ms = 3000"
    )
}

impl Town {
    pub(crate) async fn start(seed: u64, nodes: u64, now: Timestamp) -> anyhow::Result<Self> {
        Self::with_history_days(seed, nodes, now, 1).await
    }

    pub(crate) async fn with_history_days(seed: u64, nodes: u64, now: Timestamp, days: u32) -> anyhow::Result<Self> {
        let network = MemoryNetwork::new(Duration::ZERO);
        let authority = Authority::new();
        let mut machines = Vec::new();
        for id in 1..=nodes {
            let clock = SimulatedClock::new(Instant::now(), kvarter_cluster::Timestamp(now.as_microsecond()));
            let mut host = SimulatedHost::new(&network, id, clock);
            host.set_seed(seed * nodes + id);
            let Identity { ca_pem, certificate_pem, key_pem } = authority.issue(&format!("node:{id}"), &["localhost"]);
            machines.push(Machine {
                host,
                config: Config::from_text(&settings(id, nodes, days), "test", std::iter::empty())?,
                identity: TlsIdentity { ca_pem, certificate_pem, key_pem },
                dir: tempfile::tempdir()?,
                node: None,
            });
        }
        let mut town = Self { machines };
        town.start_stopped_nodes().await?;
        Ok(town)
    }

    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::from_microsecond(self.machines[0].host.clock.now().0).expect("a life is short")
    }

    /// The API of the first node, for an admin.
    pub(crate) fn api(&self) -> Routes {
        Routes::from(self.first().api_as("client:admin"))
    }

    pub(crate) fn client(&self) -> Client {
        Client::within_with_seed(self.api(), Some(self.now().as_microsecond().cast_unsigned()))
    }

    /// Lets time pass in which nothing runs, as if the machines were suspended. After more than a day, the cluster would
    /// doubt its clocks.
    pub(crate) async fn skip(&self, time: Duration) -> anyhow::Result<()> {
        advance(time).await;
        self.wait_for_leaders().await
    }

    /// Kills the node that leads the shard of `device`, and starts it again once the others have elected a leader.
    pub(crate) async fn kill_leader(&mut self, device: &DeviceName) -> anyhow::Result<()> {
        let city = &self.first().city;
        let shard = city.shard_of(device.district()).context("the district has no shard")?;
        let (leader, _term) = city.cluster().leader(shard).context("the shard has no leader")?;
        let machine = self.machines.iter_mut().find(|machine| machine.config.id == leader.0);
        machine.context("the leader is unknown")?.kill().await;
        self.wait_for_leaders().await?;
        self.start_stopped_nodes().await
    }

    pub(crate) async fn back_up(&self) -> anyhow::Result<TestBackup> {
        self.first().back_up().await
    }

    /// Replaces the cluster by a new one that starts from `backup` on empty disks.
    pub(crate) async fn restore(&mut self, backup: &TestBackup) -> anyhow::Result<()> {
        // The record of the town has its id as its first field, as an encoded `String` has.
        let town = prost::Message::encode_to_vec(&self.client().cluster_status().await?.town);
        self.stop().await;
        for machine in &mut self.machines {
            machine.host.disk = MemoryStorage::new();
            machine.dir = tempfile::tempdir()?;
            machine.config.cluster.restore_from = BACKUP_DIR.to_owned();
            backup.stage(&machine.host.disk, machine.dir.path())?;
        }
        self.start_stopped_nodes().await?;
        // As after `kvarter restore`, the town keeps its id, and the shards compare where their moved devices are.
        let cluster = self.first().city.cluster();
        let marks = (1..=SHARDS).map(|shard| (pending_moves(ShardId(shard)), Some(bytes::Bytes::new())));
        cluster.put_documents(marks.chain([("town".to_owned(), Some(town.into()))]).collect(), None).await?;
        wait_until("the shards agree on moved devices", || !has_pending_moves(&cluster.meta())).await
    }

    /// Waits until all replicas have applied the last write, since any of them may answer a query of history.
    pub(crate) async fn wait_for_followers(&self) {
        if self.machines.len() > 1 {
            sleep(Duration::from_secs(1)).await;
        }
    }

    pub(crate) async fn stop(&mut self) {
        for machine in &mut self.machines {
            machine.kill().await;
        }
    }

    fn first(&self) -> &TestNode {
        self.machines[0].node.as_ref().expect("all nodes run between two steps")
    }

    async fn start_stopped_nodes(&mut self) -> anyhow::Result<()> {
        let stopped = self.machines.iter_mut().filter(|machine| machine.node.is_none());
        timeout(WAIT_MAX, try_join_all(stopped.map(Machine::start))).await.context("a node does not start")??;
        self.wait_for_leaders().await
    }

    async fn wait_for_leaders(&self) -> anyhow::Result<()> {
        let clusters = || self.machines.iter().flat_map(|machine| &machine.node).map(|node| node.city.cluster());
        let has_leader = |shard: ShardId| {
            let leaders: Vec<_> = clusters().map(|cluster| cluster.leader(shard).map(|(node, _term)| node)).collect();
            let is_agreed = clusters().any(|it| leaders.iter().all(|leader| *leader == Some(it.node())));
            // A suspension ends the leader's lease, although all nodes still name it.
            leaders.is_empty() || (is_agreed && clusters().all(|it| it.reaches_leader(shard)))
        };
        sleep(POLL_PAUSE).await;
        wait_until("every shard has a leader", || (0..=SHARDS).map(ShardId).all(has_leader)).await
    }
}

impl Machine {
    async fn start(&mut self) -> anyhow::Result<()> {
        let Self { host, config, identity, dir, .. } = &*self;
        let node = TestNode::start(config.clone(), VERSION_MAX, identity.clone(), host.ports(), dir.path(), *LANGUAGES);
        self.node = Some(node.await?);
        Ok(())
    }

    async fn kill(&mut self) {
        let Some(node) = self.node.take() else { return };
        let city = node.city.clone();
        self.host.kill();
        drop(node);
        city.shutdown().await;
        city.cluster().shutdown().await;
    }
}

async fn wait_until(what: &str, holds: impl Fn() -> bool) -> anyhow::Result<()> {
    let waiting = async {
        while !holds() {
            sleep(POLL_PAUSE).await;
        }
    };
    timeout(WAIT_MAX, waiting).await.with_context(|| format!("it takes too long until {what}"))
}
