//! State that the driver of a simulation shares with its hosts: time, disks, running cities, and everything that
//! outlives a node.
//!
//! Everything runs on one thread. Locks are held briefly, never across an `await`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::City;
use kvarter_cluster::{Execution, LogIndex, MemoryStorage, Ports, ShardId, Storage, TlsIdentity, VERSION_MAX};
use kvarter_conventions::time::to_seconds;
use kvarter_server::Config;
use kvarter_server::test_harness::{BACKUP_DIR, TestBackup, TestNode};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;
use tokio::sync::Notify;

use super::gateway::{self, Gateway};
use super::history::History;
use super::history_files;
use super::lasting::LastingSeed;
use super::network::Network;
use super::ports::{SeededRandom, SkewedClock, Time};
use super::tls::Authority;

/// The number of nodes in a seed with transient faults. See [`Context::all_nodes`] for any cluster.
pub(super) const NODES: u64 = 3;
pub(super) const SHARDS: u32 = 3;
/// In one of this many seeds, the cluster has the previous version until node 1 restarts.
const UPGRADE_SEEDS: u64 = 4;
/// In one of this many seeds, the cluster has a past.
const AGED_SEEDS: u64 = 3;
/// One for each shard.
pub(super) const DISTRICTS: [&str; 3] = ["centrum", "havn", "vest"];
/// More than nodes, so that some share one.
pub(super) const GATEWAYS: usize = 4;
const REST_CHANCE: f64 = 0.8;
const PEER_PORT: u16 = 7001;
/// How often a host checks whether it has something to do.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Wraps a node's disk; a test can use one that misreports syncs.
pub(super) type Disk = fn(MemoryStorage) -> Arc<dyn Storage>;

/// The hosts with a replica of each shard.
pub(super) type Placement = BTreeMap<u32, BTreeSet<u64>>;

/// Determines what clients do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// Gateways connect for the first time.
    Forming,
    /// Clients work, and faults are injected.
    Load,
    /// Instead of `Load`: clients work, and must be served although links are broken.
    Lasting,
    /// Clients work, and there are no faults any more: each shard must serve at every node.
    Healed,
    /// Clients finish what they began.
    Quiet,
    /// Nothing new is written; feeds are read from their beginning.
    Reading,
    /// Nothing new is written, and a node takes a backup.
    BackingUp,
    /// Writes that are not checked push all earlier history into files. Then these are read.
    Recording,
}

/// What an incarnation of a node starts with.
pub(super) struct Life {
    /// Unique among all nodes.
    pub(super) number: u64,
    pub(super) config: Config,
    pub(super) version_max: u32,
    pub(super) identity: TlsIdentity,
    pub(super) ports: Ports,
    /// A real directory for its history.
    pub(super) dir: PathBuf,
}

/// How often the replicas of twins have used their stores in these ways.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct StoreCounts {
    pub(crate) checkpoints: u64,
    /// Starts with a truncated log, and so from a checkpoint.
    pub(crate) restarts: u64,
}

/// A node over all its incarnations. The simulation calls it by its first id.
pub(super) struct SimulatedNode {
    /// Its present id in the cluster.
    pub(super) id: u64,
    pub(super) clock: SkewedClock,
    pub(super) disk: MemoryStorage,
    dir: TempDir,
    lives: u64,
    /// Calls of its desks that wait for an answer.
    pub(super) calls: u32,
    /// Present while it runs.
    pub(super) city: Option<City>,
}

impl SimulatedNode {
    pub(super) fn wipe(&mut self) {
        self.disk = MemoryStorage::new();
        self.dir = empty_dir();
    }

    pub(super) fn restore(&mut self, backup: &TestBackup) -> anyhow::Result<()> {
        self.wipe();
        backup.stage(&self.disk, self.dir.path())
    }
}

fn empty_dir() -> TempDir {
    tempfile::tempdir().expect("the machine has a temporary directory")
}

pub(super) struct Context {
    seed: u64,
    /// `None` if the seed's faults are transient.
    pub(super) lasting: Option<LastingSeed>,
    disk: Disk,
    authority: Authority,
    pub(super) time: Time,
    pub(super) network: Network,
    phase: Mutex<Phase>,
    phase_changed: Notify,
    /// No fault begins or ends about now.
    pub(super) is_calm: Mutex<bool>,
    pub(super) nodes: Mutex<BTreeMap<u64, SimulatedNode>>,
    pub(super) placement: Mutex<Placement>,
    pub(super) gateways: Mutex<Vec<Gateway>>,
    /// The node that serves the subscriber of each shard.
    pub(super) subscriptions: Mutex<BTreeMap<u32, u64>>,
    pub(super) history: Mutex<History>,
    /// Empty until it is taken.
    pub(super) backup: Mutex<TestBackup>,
    /// Node and shard of successful writes after all faults were undone.
    pub(super) served: Mutex<BTreeSet<(u64, u32)>>,
    /// The events, line by line; identical for two runs of one seed.
    pub(super) trace: Mutex<Vec<String>>,
    pub(super) stores: Mutex<StoreCounts>,
    /// The compactions that each node should do, with their index.
    compactions: Mutex<BTreeMap<u64, VecDeque<(ShardId, LogIndex)>>>,
    /// Number of snapshots installed by replicas in earlier incarnations.
    installed: Mutex<u64>,
    /// Counter for unique values written by clients.
    values: Mutex<u32>,
}

pub(super) fn host(node: u64) -> String {
    format!("node-{node}")
}

fn address(node: u64) -> String {
    format!("{}:{PEER_PORT}", host(node))
}

fn node_ids(lasting: Option<LastingSeed>) -> RangeInclusive<u64> {
    1..=lasting.map_or(NODES, |seed| seed.nodes)
}

/// Any node but this one.
pub(super) fn another(node: u64, random: &mut StdRng) -> u64 {
    1 + (node + random.random_range(0..NODES - 1)) % NODES
}

impl Context {
    pub(super) fn new(seed: u64, disk: Disk) -> Arc<Self> {
        let time = Time::default();
        let node = |node: u64| SimulatedNode {
            id: node,
            clock: SkewedClock::new(time.clone()),
            disk: MemoryStorage::new(),
            dir: empty_dir(),
            lives: 0,
            calls: 0,
            city: None,
        };
        let lasting = LastingSeed::of(seed);
        let hosts = node_ids(lasting);
        let nodes = hosts.clone().map(|id| (id, node(id))).collect();
        let homes = (0..GATEWAYS).zip(hosts.clone().cycle());
        let gateways = homes.map(|(number, home)| Gateway::new(number, home)).collect();
        Arc::new(Self {
            seed,
            lasting,
            disk,
            authority: Authority::new(),
            time,
            network: Network::new(StdRng::seed_from_u64(seed)),
            phase: Mutex::new(Phase::Forming),
            phase_changed: Notify::new(),
            is_calm: Mutex::new(false),
            nodes: Mutex::new(nodes),
            placement: Mutex::new((1..=SHARDS).map(|shard| (shard, hosts.clone().collect())).collect()),
            gateways: Mutex::new(gateways),
            subscriptions: Mutex::new((1..=SHARDS).zip((1..=NODES).cycle()).collect()),
            history: Mutex::default(),
            backup: Mutex::default(),
            served: Mutex::default(),
            trace: Mutex::default(),
            stores: Mutex::default(),
            compactions: Mutex::default(),
            installed: Mutex::default(),
            values: Mutex::new(0),
        })
    }

    pub(super) fn node(&self, node: u64) -> MappedMutexGuard<'_, SimulatedNode> {
        MutexGuard::map(self.nodes.lock(), |nodes| nodes.get_mut(&node).expect("the simulation has this node"))
    }

    pub(super) fn all_nodes(&self) -> RangeInclusive<u64> {
        node_ids(self.lasting)
    }

    pub(super) fn has_replica(&self, node: u64, shard: ShardId) -> bool {
        self.placement.lock()[&shard.0].contains(&node)
    }

    pub(super) fn phase(&self) -> Phase {
        *self.phase.lock()
    }

    pub(super) fn enter(&self, phase: Phase) {
        *self.phase.lock() = phase;
        self.phase_changed.notify_waiters();
        self.note(&format!("{phase:?}"));
    }

    pub(super) async fn until_phase(&self, phase: Phase) {
        while self.phase() != phase {
            self.phase_changed.notified().await;
        }
    }

    /// Whether a client skips its next operation. Operations cost most of a simulation's CPU time, and find most when a
    /// fault begins or ends.
    pub(super) fn rests(&self, random: &mut StdRng) -> bool {
        *self.is_calm.lock() && random.random_bool(REST_CHANCE)
    }

    pub(super) fn is_aged(&self) -> bool {
        self.lasting.is_none() && self.seed.is_multiple_of(AGED_SEEDS)
    }

    pub(super) fn note(&self, what: &str) {
        let elapsed_s = to_seconds(self.time.elapsed_us());
        self.trace.lock().push(format!("{elapsed_s:>10.3} {what}"));
    }

    /// Records a violation that is certain regardless of the checkers.
    pub(super) fn accuse(&self, what: String) {
        self.note(&what);
        self.history.lock().broken.push(what);
    }

    /// Makes `node` write a checkpoint of `shard` and truncate its log, up to what the shard's subscriber has received
    /// and some node has in its files of history. Other nodes may then have to copy those files.
    pub(super) fn compact(&self, node: u64, shard: ShardId) {
        let given = self.history.lock().cursor(shard.0);
        let filed = self
            .all_nodes()
            .map(|node| history_files::complete_until(&self.history_dir(node, shard)))
            .max()
            .unwrap_or(0);
        let upto = if shard == ShardId::META { LogIndex(u64::MAX) } else { LogIndex(given.min(filed)) };
        self.compactions.lock().entry(node).or_default().push_back((shard, upto));
    }

    pub(super) fn history_dir(&self, node: u64, shard: ShardId) -> PathBuf {
        TestNode::history_dir(self.node(node).dir.path(), shard)
    }

    pub(super) fn has_compaction(&self, node: u64) -> bool {
        self.compactions.lock().get(&node).is_some_and(|waiting| !waiting.is_empty())
    }

    pub(super) fn next_compaction(&self, node: u64) -> Option<(ShardId, LogIndex)> {
        self.compactions.lock().get_mut(&node)?.pop_front()
    }

    /// Records that an incarnation of `node`, and its `city`, has ended.
    pub(super) fn end_life(&self, node: u64, city: Option<&City>) {
        self.node(node).calls = 0;
        self.compactions.lock().remove(&node);
        *self.installed.lock() += city.map_or(0, installed);
    }

    pub(super) fn audit_moves(&self) {
        let audit = &mut self.history.lock().moves;
        for city in self.nodes.lock().values().filter_map(|node| node.city.as_ref()) {
            for shard in 1..=SHARDS {
                if let Some(view) = city.view(ShardId(shard)) {
                    audit.observe(shard, view.applied.0, &view.state);
                }
            }
        }
        audit.check();
    }

    pub(super) fn snapshots_installed(&self) -> u64 {
        let alive: u64 = self.nodes.lock().values().filter_map(|node| node.city.as_ref()).map(installed).sum();
        *self.installed.lock() + alive
    }

    /// Random numbers for `purpose`, derived from the seed.
    pub(super) fn random(&self, purpose: u64) -> StdRng {
        StdRng::seed_from_u64(self.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(purpose))
    }

    /// A dimming level in thousandths that no client has written yet.
    pub(super) fn fresh_value(&self) -> u32 {
        let mut values = self.values.lock();
        *values += 1;
        *values
    }

    /// Waits until `holds`, in the calling host's time.
    pub(super) async fn until(&self, holds: impl Fn(&Self) -> bool) {
        while !holds(self) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Begins a new incarnation of `node`.
    pub(super) fn begin_life(&self, node: u64) -> Life {
        let mut staged = self.node(node);
        staged.lives += 1;
        let life = node * 1_000 + staged.lives;
        let storage = (self.disk)(staged.disk.clone());
        let ports = Ports {
            clock: Arc::new(staged.clock.clone()),
            random: Arc::new(SeededRandom::new(self.random(life).random())),
            transport: self.network.interface(node, address(staged.id)),
            storage,
            execution: Execution::CallersRuntime,
        };
        let dir = staged.dir.path().to_owned();
        let is_older = self.seed.is_multiple_of(UPGRADE_SEEDS) && node == 1 && staged.lives == 1;
        let version_max = if is_older { VERSION_MAX - 1 } else { VERSION_MAX };
        let mut config = config(staged.id, self.lasting);
        if staged.id == node && !self.backup.lock().is_empty() {
            config.cluster.restore_from = BACKUP_DIR.to_owned();
        }
        Life { number: life, config, version_max, identity: self.authority.identity(staged.id), ports, dir }
    }

    /// The devices of all gateways' districts with their shards, as far as this city knows them.
    pub(super) fn devices(city: &City) -> Vec<(ShardId, String)> {
        let placed = DISTRICTS.iter().filter_map(|district| Some((city.shard_of(district)?, district)));
        let lamps = |(shard, district): (ShardId, &'static &str)| {
            (0..GATEWAYS).map(move |gateway| (shard, lamp_name(district, gateway)))
        };
        placed.flat_map(lamps).collect()
    }
}

/// Number of snapshots that the replicas of a running node have installed.
fn installed(city: &City) -> u64 {
    city.cluster().shards().borrow().values().map(kvarter_cluster::ShardHandle::snapshots_installed).sum()
}

pub(super) fn lamp_name(district: &str, gateway: usize) -> String {
    format!("{district}/lamp-{gateway}")
}

fn config(node: u64, lasting: Option<LastingSeed>) -> Config {
    let variant = match lasting {
        // What is promised about links holds for the default timeouts.
        Some(seed) => format!("replication_factor = {}", seed.replication_factor),
        None => "election_timeout_min_ms = 500\nelection_timeout_max_ms = 1000".to_owned(),
    };
    let initial: Vec<_> =
        node_ids(lasting).map(|id| format!("{{ id = {id}, peer_address = '{}' }}", address(id))).collect();
    let members: Vec<_> = node_ids(lasting).map(address).collect();
    let text = format!(
        "id = {node}
        zone = 'zone-{node}'
        data_dir = '/data'
        tls = {{ ca = 'unused', certificate = 'unused', key = 'unused' }}
        peer = {{ listen = '0.0.0.0:{PEER_PORT}', address = '{peer}' }}
        api.address = '{host}:7000'
        access.grants = ['admin={client}', 'gateway={client} --kind {kind}']
        disk = {{ free_min_percent = 0, ballast_bytes = 0, sync_timeout_ms = 30000 }}
        city = {{ inbox_requests_max = 256, time_zone = 'UTC' }}
        history.file_rows = 100
        telemetry.log_filter = 'off'
        [cluster]
        initial = [{initial}]
        join = {members:?}
        shards = {SHARDS}
        {variant}",
        peer = address(node),
        host = host(node),
        client = gateway::CLIENT,
        kind = gateway::KIND,
        initial = initial.join(", "),
    );
    Config::from_text(&text, "the simulation", std::iter::empty()).expect("the settings are valid")
}
