//! A cluster whose nodes run in this process, each on a [`SimulatedHost`].

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{
    Cluster, ClusterConfig, DamagedBytes, Execution, LogIndex, MemoryNetwork, MemoryStorage, NodeId, Page, PageContent,
    PageId, PageTable, PeerHandler, Ports, ProposeError, ShardHandle, ShardId, SimulatedClock, SimulatedHost,
    StartError, StateMachine, Storage as _, Timestamp, TlsIdentity, VERSION_MAX, Who,
};
use kvarter_testing::{Authority, Identity, WAIT_MAX, eventually};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

/// One-way latency of the network, and also the duration of a disk sync.
const LATENCY: Duration = Duration::from_millis(1);
/// 2026-06-01 00:00 UTC.
const BEGIN: Timestamp = Timestamp(1_780_272_000_000_000);
const BACKUP_DIRECTORY: &str = "/backup";

/// A state machine that keeps every proposed note, which is a line of text.
#[derive(Clone, Default)]
pub(crate) struct Notebook(PageTable<Notes>);

#[derive(Clone, Default)]
struct Notes(Vec<String>);

impl PageContent for Notes {
    fn encode(&self, buffer: &mut Vec<u8>) {
        buffer.extend_from_slice(self.0.join("\n").as_bytes());
    }
}

impl StateMachine for Notebook {
    type Entry = String;

    fn decode(payload: &Bytes) -> Result<String, DamagedBytes> {
        String::from_utf8(payload.to_vec()).map_err(|error| DamagedBytes { reason: error.to_string() })
    }

    fn apply(&mut self, index: LogIndex, note: &String) {
        self.0.page_mut(0, index).0.push(note.clone());
    }

    fn pages(&self) -> Vec<Page> {
        self.0.pages(0).collect()
    }

    fn restore(pages: &mut dyn Iterator<Item = (PageId, Bytes)>) -> Result<Self, DamagedBytes> {
        let mut state = Self::default();
        for (id, bytes) in pages {
            let notes = Self::decode(&bytes)?;
            state.0.page_mut(id.number, LogIndex(0)).0 = notes.lines().map(ToOwned::to_owned).collect();
        }
        Ok(state)
    }
}

/// A handler that echoes each request, except that it never answers `SILENCE` and panics on `PANIC`.
struct Echo;

pub(crate) const SILENCE: &[u8] = b"silence";
pub(crate) const PANIC: &[u8] = b"panic";

#[tonic::async_trait]
impl PeerHandler for Echo {
    async fn handle(&self, from: NodeId, request: Bytes) -> Bytes {
        match &request[..] {
            SILENCE => std::future::pending().await,
            PANIC => std::panic::resume_unwind(Box::new("as it was asked to")),
            payload => format!("{from} said {}", String::from_utf8_lossy(payload)).into(),
        }
    }
}

pub(crate) struct TestCluster {
    /// The running nodes. They are dropped before `real_disk`, since a node that cannot write ends the process.
    running: BTreeMap<u64, Arc<Cluster>>,
    hosts: BTreeMap<u64, SimulatedHost>,
    pub(crate) network: MemoryNetwork,
    /// If set, the nodes use this real directory instead of their hosts' simulated disks.
    pub(crate) real_disk: Option<TempDir>,
    began: Instant,
    authority: Authority,
    /// Nodes that are not initial members.
    joining: BTreeSet<u64>,
    /// Whether the nodes have names and get their ids from the cluster. A node's number in the test then determines
    /// only its name, not its id.
    are_named: bool,
    shards: u32,
    restore_from: Option<PathBuf>,
    replication_factor: usize,
    retention_entries: u64,
    /// The minimum election timeout. The maximum is twice as long.
    election_timeout: Duration,
    /// The highest cluster version of the nodes that start from now on.
    pub(crate) version_max: u32,
}

impl TestCluster {
    pub(crate) fn new(nodes: u64, shards: u32) -> Self {
        let mut cluster = Self {
            running: BTreeMap::new(),
            hosts: BTreeMap::new(),
            network: MemoryNetwork::new(LATENCY),
            real_disk: None,
            began: Instant::now(),
            authority: Authority::new(),
            joining: BTreeSet::new(),
            are_named: false,
            shards,
            restore_from: None,
            replication_factor: 3,
            retention_entries: 1_000_000,
            election_timeout: Duration::from_millis(500),
            version_max: VERSION_MAX,
        };
        cluster.hosts = (1..=nodes).map(|node| (node, cluster.new_host(node))).collect();
        cluster
    }

    fn new_host(&self, number: u64) -> SimulatedHost {
        let host = SimulatedHost::new(&self.network, number, SimulatedClock::new(self.began, BEGIN));
        host.disk.set_sync_time(LATENCY);
        host
    }

    pub(crate) fn host(&mut self, node: u64) -> &mut SimulatedHost {
        self.hosts.get_mut(&node).unwrap()
    }

    /// A cluster whose nodes have names, `place-1` and so on, and no configured ids.
    pub(crate) fn named(nodes: u64, shards: u32) -> Self {
        Self { are_named: true, ..Self::new(nodes, shards) }
    }

    /// Creates a second cluster for a test, with different disk and cluster ids than the first.
    pub(crate) fn another(nodes: u64, shards: u32) -> Self {
        let mut cluster = Self::new(nodes, shards);
        (1..=nodes).for_each(|node| cluster.host(node).set_seed(100 + node));
        cluster
    }

    /// Adds a node that is to join through the others.
    pub(crate) fn add(&mut self, node: u64) {
        self.hosts.insert(node, self.new_host(node));
        self.joins(node);
    }

    /// Removes `node` from the initial members, so that it must ask to join.
    pub(crate) fn joins(&mut self, node: u64) {
        self.joining.insert(node);
    }

    pub(crate) fn set_clock_ahead(&self, node: u64, ahead_us: i64) {
        self.hosts[&node].clock.set_ahead_us(ahead_us);
    }

    pub(crate) fn disk(&self, node: u64) -> &MemoryStorage {
        &self.hosts[&node].disk
    }

    /// Cuts the power of `nodes` at the same moment.
    pub(crate) async fn crash(&mut self, nodes: impl IntoIterator<Item = u64> + Clone, seed: u64) {
        for node in nodes.clone() {
            self.host(node).cut_power(seed ^ node);
        }
        for node in nodes {
            self.stop(node).await;
        }
    }

    /// Returns the clock, randomness, network and disk for `node`. A node with a blocking disk gets its own threads, as
    /// in production, and so needs real time.
    fn ports(&self, node: u64) -> Ports {
        let mut ports = self.hosts[&node].ports();
        if self.real_disk.is_some() {
            ports.storage = Ports::system().storage;
        }
        if ports.storage.blocks() {
            ports.execution = Execution::OwnRuntime;
        }
        ports
    }

    /// Makes the cluster start from a backup that consists of `files`, given as names and contents.
    pub(crate) fn restored_from(mut self, files: &[(String, Vec<u8>)]) -> Self {
        let directory = Path::new(BACKUP_DIRECTORY);
        for host in self.hosts.values() {
            host.disk.create_directory(directory).unwrap();
            for (name, bytes) in files {
                host.disk.create(&directory.join(name)).unwrap().write_at(bytes, 0).unwrap();
            }
        }
        self.restore_from = Some(directory.to_owned());
        self
    }

    pub(crate) fn with_capacity(self, bytes: u64) -> Self {
        self.hosts.values().for_each(|host| host.disk.set_capacity(Some(bytes)));
        self
    }

    pub(crate) fn with_replication_factor(mut self, replicas: usize) -> Self {
        self.replication_factor = replicas;
        self
    }

    pub(crate) fn with_retention_entries(mut self, entries: u64) -> Self {
        self.retention_entries = entries;
        self
    }

    pub(crate) fn with_election_timeout(mut self, timeout: Duration) -> Self {
        self.election_timeout = timeout;
        self
    }

    /// Returns a future that starts `node`, so that a test can do something else meanwhile. Pass its result to
    /// `started`.
    pub(crate) fn starting(&self, node: u64) -> impl Future<Output = Result<Arc<Cluster>, StartError>> + use<> {
        Cluster::start::<Notebook>(self.config(node), self.ports(node), Arc::new(Echo))
    }

    pub(crate) fn started(&mut self, node: u64, cluster: Arc<Cluster>) {
        self.running.insert(node, cluster);
    }

    pub(crate) fn config(&self, node: u64) -> ClusterConfig {
        let subject = if self.are_named { "node:*".to_owned() } else { format!("node:{node}") };
        let Identity { ca_pem, certificate_pem, key_pem } = self.authority.issue(&subject, &["localhost"]);
        let founders = self.hosts.iter().filter(|(node, _)| !self.joining.contains(node));
        let initial = founders.map(|(_, host)| host.initial_node()).collect();
        let mut config = ClusterConfig {
            data_dir: self.data_directory(node),
            restore_from: self.restore_from.clone(),
            replication_factor: self.replication_factor,
            election_timeout_min: self.election_timeout,
            election_timeout_max: self.election_timeout * 2,
            retention_entries: self.retention_entries,
            version_max: self.version_max,
            ..self.hosts[&node].config(initial, self.shards, TlsIdentity { ca_pem, certificate_pem, key_pem })
        };
        if self.are_named {
            config.who = Who::Name(format!("place-{node}"));
            config.initial.clear();
        }
        // Relax the disk checks: a real disk may be nearly full or slow, and a sync timeout would abort the whole test
        // process.
        if self.real_disk.is_some() {
            config.disk_free_min_percent = 0;
            config.sync_timeout = WAIT_MAX;
        }
        config
    }

    pub(crate) async fn try_start(&mut self, node: u64) -> Result<(), StartError> {
        let started = self.starting(node).await.inspect_err(|_| self.host(node).exit())?;
        self.running.insert(node, started);
        Ok(())
    }

    /// Starts `node`, and returns why it fails to start or is expelled afterwards.
    pub(crate) async fn start_in_vain(&mut self, node: u64) -> StartError {
        match self.try_start(node).await {
            Ok(()) => self.expelled(node).await,
            Err(reason) => reason,
        }
    }

    pub(crate) async fn expelled(&self, node: u64) -> StartError {
        tokio::time::timeout(WAIT_MAX, self.node(node).expelled()).await.expect("it hears of it")
    }

    pub(crate) async fn start(&mut self, node: u64) {
        self.try_start(node).await.unwrap();
    }

    /// Starts all nodes at once, since no node finishes starting until all of them have formed the cluster.
    pub(crate) async fn start_all(&mut self) {
        let started = futures::future::try_join_all(self.hosts.keys().map(|node| self.starting(*node))).await;
        self.running.extend(self.hosts.keys().copied().zip(started.unwrap()));
    }

    /// Starts all nodes of a new cluster.
    pub(crate) async fn formed(mut self) -> Self {
        self.start_all().await;
        self
    }

    /// Starts a second process of `node`, on another host with `disk`.
    pub(crate) async fn start_second(&self, node: u64, disk: MemoryStorage) -> Result<Arc<Cluster>, StartError> {
        let mut host = self.new_host(100 + node);
        host.disk = disk;
        let mut config = self.config(node);
        config.peer_listen.set_port(host.port);
        config.peer_address = host.peer_address();
        Cluster::start::<Notebook>(config, host.ports(), Arc::new(Echo)).await
    }

    /// Starts `node`, and kills it as soon as node 1 lists it as a member of the cluster.
    pub(crate) async fn kill_on_admission(&mut self, node: u64) {
        let mut meta = self.node(1).meta_changes();
        let is_admitted = tokio::select! {
            biased;
            known = meta.wait_for(|meta| meta.nodes.contains_key(&NodeId(node))) => known.is_ok(),
            _ = self.starting(node) => false,
        };
        assert!(is_admitted, "its start has ended first");
        self.host(node).kill();
    }

    /// Kills the process of `node`, without an orderly shutdown.
    pub(crate) async fn kill(&mut self, node: u64) {
        self.host(node).kill();
        self.stop(node).await;
    }

    pub(crate) fn running(&self) -> impl Iterator<Item = u64> {
        self.running.keys().copied()
    }

    pub(crate) async fn stop(&mut self, node: u64) {
        self.running.remove(&node).unwrap().shutdown().await;
        self.host(node).exit();
    }

    pub(crate) async fn stop_all(&mut self) {
        for node in self.running.keys().copied().collect::<Vec<_>>() {
            self.stop(node).await;
        }
    }

    /// Gives a stopped node an empty disk.
    pub(crate) fn wipe(&mut self, node: u64) {
        self.swap_disk(node, self.new_host(node).disk);
    }

    /// The identity file on the disk of a stopped node.
    pub(crate) fn identity(&self, node: u64) -> String {
        self.text(node, &self.data_directory(node).join("identity.json"))
    }

    /// Whether `node` has written `text` to its log, committed or not.
    pub(crate) fn has_logged(&self, node: u64, text: &str) -> bool {
        let log = self.data_directory(node).join("log");
        let Ok(listing) = self.disk(node).listing(&log) else { return false };
        let mut files = std::fs::read_dir(&listing.directory).unwrap();
        files.any(|file| self.text(node, &log.join(file.unwrap().file_name())).contains(text))
    }

    fn text(&self, node: u64, path: &Path) -> String {
        let file = self.disk(node).open(path).unwrap();
        let mut bytes = vec![0; usize::try_from(file.length().unwrap()).unwrap()];
        file.read_at(&mut bytes, 0).unwrap();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Deletes the log of a stopped node, but not its identity and its checkpoints.
    pub(crate) fn remove_log(&self, node: u64) {
        let disk = self.disk(node);
        let log = self.data_directory(node).join("log");
        let listing = disk.listing(&log).unwrap();
        for file in std::fs::read_dir(&listing.directory).unwrap() {
            disk.remove(&log.join(file.unwrap().file_name())).unwrap();
        }
        disk.remove(&log).unwrap();
        disk.remove(&log.with_extension("round")).unwrap();
    }

    /// Gives a stopped node another disk.
    pub(crate) fn swap_disk(&mut self, node: u64, disk: MemoryStorage) {
        self.host(node).disk = disk;
    }

    pub(crate) fn data_directory(&self, node: u64) -> PathBuf {
        self.real_disk.as_ref().map_or_else(|| "/data".into(), |root| root.path().join(node.to_string()))
    }

    /// Damages one byte of a stored page of a stopped node.
    pub(crate) fn flip_checkpoint_byte(&self, node: u64, shard: ShardId) {
        let database = self.disk(node).open_database(&self.data_directory(node).join("state")).unwrap();
        let tree = database.tree(&format!("shard-{}", shard.0)).unwrap();
        let (key, value) = tree.scan(b"p").next().unwrap().unwrap();
        let mut value = value.to_vec();
        *value.last_mut().unwrap() ^= 1;
        tree.apply(vec![(key.to_vec(), Some(value))]).unwrap();
        database.flush().unwrap();
    }

    pub(crate) fn node(&self, node: u64) -> &Arc<Cluster> {
        &self.running[&node]
    }

    pub(crate) fn shard(&self, node: u64, shard: ShardId) -> ShardHandle {
        self.node(node).shard(shard).unwrap()
    }

    pub(crate) fn notes(&self, node: u64, shard: ShardId) -> Vec<String> {
        self.shard(node, shard).view::<Notebook>().state.0.page(0).map(|notes| notes.0.clone()).unwrap_or_default()
    }

    pub(crate) fn leads(&self, node: u64, shard: ShardId) -> bool {
        self.running
            .get(&node)
            .is_some_and(|node| node.shard(shard).is_some_and(|replica| replica.leadership().borrow().is_ready))
    }

    pub(crate) async fn leader(&self, shard: ShardId) -> u64 {
        self.leader_among(&self.running.keys().copied().collect::<Vec<_>>(), shard).await
    }

    /// Waits until one of `nodes` leads `shard`, and returns it. Other nodes are ignored, since one that is cut off may
    /// still believe that it leads.
    pub(crate) async fn leader_among(&self, nodes: &[u64], shard: ShardId) -> u64 {
        eventually("a leader", async || nodes.iter().copied().find(|node| self.leads(*node, shard))).await
    }

    /// Waits until the preferred leader of `shard` leads, and returns it. Any other leader would soon hand over.
    pub(crate) async fn preferred_leader(&self, shard: ShardId) -> u64 {
        let preferred = self.node(1).meta().shards[&shard].replicas[0].0;
        self.leader_among(&[preferred], shard).await
    }

    /// Waits until all replicas are open, and have the same state at the same index.
    pub(crate) async fn agrees(&self, shard: ShardId) {
        eventually("equal hashes at the same index", async || {
            let mut hashes = self.running.values().map(|node| node.shard(shard).map(|replica| replica.state_hash()));
            let first = hashes.next().flatten();
            first.is_some() && hashes.all(|hash| hash == first)
        })
        .await;
    }

    /// Commits `count` notes, each as its own entry, many at the same time.
    pub(crate) async fn propose_many(&self, shard: ShardId, count: usize, note: &str) {
        let notes: Vec<_> = (0..count).map(|number| format!("{note}-{number}")).collect();
        futures::future::join_all(notes.iter().map(|note| self.propose(shard, note))).await;
    }

    /// Commits 5,000 notes, and waits until each running node has purged the older half. The cluster must have a short
    /// retention.
    pub(crate) async fn fill_and_purge(&self, shard: ShardId) {
        for round in 0..50 {
            self.propose_many(shard, 100, &format!("note-{round}")).await;
        }
        // Expect only half of the log to be purged: a purge ends at the last checkpoint, which may lack the newest
        // 2,047 entries.
        let has_purged = |node| self.shard(node, shard).first_index() > LogIndex(2_500);
        eventually("old entries are purged", async || self.running().all(has_purged)).await;
    }

    /// Commits `note` through the leader; retries while it was certainly not applied.
    pub(crate) async fn propose(&self, shard: ShardId, note: &str) -> LogIndex {
        self.propose_among(&self.running.keys().copied().collect::<Vec<_>>(), shard, note).await
    }

    /// Commits `note` through the leader among `nodes`.
    pub(crate) async fn propose_among(&self, nodes: &[u64], shard: ShardId, note: &str) -> LogIndex {
        self.try_propose_among(nodes, shard, note).await.unwrap()
    }

    /// Commits the text `note` through the leader among `nodes`. Returns an error if the leader fails and the outcome
    /// is unknown.
    pub(crate) async fn try_propose_among(
        &self,
        nodes: &[u64],
        shard: ShardId,
        note: &str,
    ) -> Result<LogIndex, ProposeError> {
        loop {
            let Some(leader) = self.node(self.leader_among(nodes, shard).await).shard(shard) else { continue };
            let term = leader.leadership().borrow().term;
            match leader.propose(term, Bytes::from(note.to_owned())).await {
                Err(ProposeError::NotLeader { .. }) => sleep(LATENCY).await,
                outcome => return outcome,
            }
        }
    }
}
