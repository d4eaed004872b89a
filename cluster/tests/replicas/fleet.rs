//! A cluster whose nodes run in this process, on loopback, each with its own directory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{
    Clock, Cluster, ClusterConfig, DamagedBytes, InitialNode, LogIndex, MemoryStorage, NodeId, Page, PageContent,
    PageId, PageTable, PeerHandler, Ports, ProposeError, ShardHandle, ShardId, StartError, StateMachine, Timestamp,
    TlsIdentity, Who,
};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;

use crate::links::Links;

/// Far longer than any wait takes; only a hang reaches it.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

pub(crate) const BALLAST_BYTES: u64 = 1 << 20;

/// Waits until `holds`.
pub(crate) async fn eventually(what: &str, holds: impl Fn() -> bool) {
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    let waited = async {
        while !holds() {
            ticks.tick().await;
        }
    };
    assert!(tokio::time::timeout(LIMIT, waited).await.is_ok(), "never: {what}");
}

/// Keeps every proposed note.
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

type Authority = CertifiedIssuer<'static, KeyPair>;

fn authority() -> Authority {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// `node` is an id, or `*` for any node with a name.
fn tls_identity(authority: &Authority, node: impl std::fmt::Display) -> TlsIdentity {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(vec!["localhost".to_owned(), "127.0.0.1".to_owned()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, format!("node:{node}"));
    TlsIdentity {
        ca_pem: authority.pem().into_bytes(),
        certificate_pem: params.signed_by(&key, authority).unwrap().pem().into_bytes(),
        key_pem: key.serialize_pem().into_bytes(),
    }
}

/// Returns each request, with two exceptions.
struct Echo;

pub(crate) const SILENCE: &[u8] = b"silence";
pub(crate) const PANIC: &[u8] = b"panic";

#[tonic::async_trait]
impl PeerHandler for Echo {
    async fn handle(&self, from: NodeId, request: Bytes) -> Bytes {
        match &request[..] {
            SILENCE => std::future::pending().await,
            PANIC => std::panic::resume_unwind(Box::new("as it was asked to")),
            said => format!("{from} said {}", String::from_utf8_lossy(said)).into(),
        }
    }
}

pub(crate) struct TestCluster {
    /// Dropped before the directories are deleted, since a node that cannot write ends the process.
    running: BTreeMap<u64, Arc<Cluster>>,
    authority: Authority,
    /// Nodes that are not initial members.
    joining: BTreeSet<u64>,
    /// The cluster assigns the ids; the test's numbers are names then.
    are_named: bool,
    directories: BTreeMap<u64, TempDir>,
    addresses: BTreeMap<u64, SocketAddr>,
    tls: BTreeMap<u64, TlsIdentity>,
    shards: u32,
    restore_from: Option<PathBuf>,
    replication_factor: usize,
    retention_entries: u64,
    /// The shortest, and half of the longest.
    election_timeout: Duration,
    links: Option<Links>,
    /// The disks of a cluster in memory.
    disks: BTreeMap<u64, MemoryStorage>,
    /// How far each node's clock is ahead, microseconds; can be changed at any time.
    clocks: BTreeMap<u64, Arc<AtomicI64>>,
}

/// The system clock with an offset.
struct WrongClock {
    right: Arc<dyn Clock>,
    ahead_us: Arc<AtomicI64>,
}

impl Clock for WrongClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.right.now().0 + self.ahead_us.load(Ordering::Relaxed))
    }
}

impl TestCluster {
    pub(crate) fn new(nodes: u64, shards: u32) -> Self {
        // A failing disk ends the process, and its reason must be visible although no test has failed.
        let reasons = tracing_subscriber::fmt().with_env_filter("kvarter_cluster::ports::disk=error");
        drop(reasons.with_writer(std::io::stderr).try_init());
        let authority = authority();
        // Keep all until all are chosen, so that no port occurs twice.
        let listeners: Vec<_> = (0..nodes).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
        let addresses = listeners.iter().map(|listener| listener.local_addr().unwrap());
        Self {
            directories: (1..=nodes).map(|node| (node, tempfile::tempdir().unwrap())).collect(),
            addresses: (1..=nodes).zip(addresses).collect(),
            tls: (1..=nodes).map(|node| (node, tls_identity(&authority, node))).collect(),
            authority,
            joining: BTreeSet::new(),
            are_named: false,
            running: BTreeMap::new(),
            shards,
            restore_from: None,
            replication_factor: 3,
            retention_entries: 1_000_000,
            election_timeout: Duration::from_millis(500),
            links: None,
            disks: BTreeMap::new(),
            clocks: (1..=nodes).map(|node| (node, Arc::default())).collect(),
        }
    }

    /// A cluster whose nodes have names, `place-1` and so on, and no configured ids.
    pub(crate) fn named(nodes: u64, shards: u32) -> Self {
        let mut fleet = Self::new(nodes, shards);
        fleet.are_named = true;
        for tls in fleet.tls.values_mut() {
            *tls = tls_identity(&fleet.authority, "*");
        }
        fleet
    }

    /// Gives a stopped node another address.
    pub(crate) fn relocate(&mut self, node: u64) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        self.addresses.insert(node, listener.local_addr().unwrap());
    }

    /// Adds a node that is to join through the others.
    pub(crate) fn add(&mut self, node: u64) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        self.directories.insert(node, tempfile::tempdir().unwrap());
        self.addresses.insert(node, listener.local_addr().unwrap());
        self.tls.insert(node, tls_identity(&self.authority, node));
        self.clocks.insert(node, Arc::default());
        self.joins(node);
    }

    /// `node` is no longer an initial member, and must join.
    pub(crate) fn joins(&mut self, node: u64) {
        self.joining.insert(node);
    }

    pub(crate) fn set_clock_ahead(&self, node: u64, ahead: i64) {
        self.clocks[&node].store(ahead, Ordering::Relaxed);
    }

    /// A cluster whose links can be cut, with a replica of each shard on each node.
    pub(crate) fn linked(nodes: u64, shards: u32) -> (Self, Links) {
        let mut fleet = Self::new(nodes, shards);
        fleet.replication_factor = usize::try_from(nodes).unwrap();
        let links = Links::new(&fleet.addresses);
        fleet.links = Some(links.clone());
        (fleet, links)
    }

    /// A cluster with disks in memory; `capacity` in bytes.
    pub(crate) fn in_memory(nodes: u64, shards: u32, capacity: u64) -> Self {
        let mut fleet = Self::new(nodes, shards);
        for node in 1..=nodes {
            let disk = MemoryStorage::blocking();
            disk.set_capacity(Some(capacity));
            fleet.disks.insert(node, disk);
        }
        fleet
    }

    pub(crate) fn disk(&self, node: u64) -> &MemoryStorage {
        &self.disks[&node]
    }

    /// Cuts the power of the disks of `nodes`, and ends these nodes, which still write to the old disks.
    pub(crate) async fn crash(&mut self, nodes: impl IntoIterator<Item = u64> + Clone, seed: u64) {
        for node in nodes.clone() {
            let found = self.disks[&node].crash(seed ^ node);
            self.disks.insert(node, found);
        }
        for node in nodes {
            self.stop(node).await;
        }
    }

    fn ports(&self, node: u64) -> Ports {
        let mut ports = self.links.as_ref().map_or_else(Ports::system, |links| links.ports(node));
        if let Some(disk) = self.disks.get(&node) {
            ports.storage = Arc::new(disk.clone());
        }
        let clock = WrongClock { right: Arc::clone(&ports.clock), ahead_us: Arc::clone(&self.clocks[&node]) };
        Ports { clock: Arc::new(clock), ..ports }
    }

    /// It starts from the backup in `directory`.
    pub(crate) fn restored_from(mut self, directory: &Path) -> Self {
        self.restore_from = Some(directory.to_owned());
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

    pub(crate) fn address(&self, node: u64) -> SocketAddr {
        self.addresses[&node]
    }

    /// The start of `node`, to be awaited together with something else, and then passed to `started`.
    pub(crate) fn starting(&self, node: u64) -> impl Future<Output = Result<Arc<Cluster>, StartError>> + use<> {
        Cluster::start::<Notebook>(self.config(node), self.ports(node), Arc::new(Echo))
    }

    pub(crate) fn started(&mut self, node: u64, cluster: Arc<Cluster>) {
        self.running.insert(node, cluster);
    }

    fn firsts(&self) -> impl Iterator<Item = (&u64, &SocketAddr)> {
        self.addresses.iter().filter(|(node, _)| !self.joining.contains(node))
    }

    fn config(&self, node: u64) -> ClusterConfig {
        let address = self.addresses[&node];
        ClusterConfig {
            who: if self.are_named { Who::Name(format!("place-{node}")) } else { Who::Id(NodeId(node)) },
            zone: format!("zone-{node}"),
            data_dir: self.data_directory(node),
            peer_listen: address,
            peer_address: address.to_string(),
            api_address: format!("localhost:{node}"),
            initial: self
                .firsts()
                .filter(|_| !self.are_named)
                .map(|(id, address)| InitialNode { id: NodeId(*id), peer_address: address.to_string() })
                .collect(),
            join: self.firsts().map(|(_, address)| address.to_string()).collect(),
            restore_from: self.restore_from.clone(),
            replace_silent_after: None,
            shards: self.shards,
            replication_factor: self.replication_factor,
            tls: self.tls[&node].clone(),
            heartbeat: Duration::from_millis(150),
            election_timeout_min: self.election_timeout,
            election_timeout_max: self.election_timeout * 2,
            retention_bytes: 1 << 30,
            retention_entries: self.retention_entries,
            retention_age: Duration::from_secs(3600),
            // On a real disk, its free space must not affect the test.
            disk_free_min_percent: if self.disks.is_empty() { 0 } else { 5 },
            ballast_bytes: BALLAST_BYTES,
            // A real disk may be busy for long, and a longer sync would end the process with all tests.
            sync_timeout: Duration::from_secs(if self.disks.is_empty() { 60 } else { 3 }),
        }
    }

    pub(crate) async fn try_start(&mut self, node: u64) -> Result<(), StartError> {
        let started = self.starting(node).await?;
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
        tokio::time::timeout(LIMIT, self.node(node).expelled()).await.expect("it hears of it")
    }

    pub(crate) async fn start(&mut self, node: u64) {
        self.try_start(node).await.unwrap();
    }

    /// Starts all nodes at once, since forming waits for all of them.
    pub(crate) async fn start_all(&mut self) {
        let started = futures::future::try_join_all(self.directories.keys().map(|node| self.starting(*node))).await;
        self.running.extend(self.directories.keys().copied().zip(started.unwrap()));
    }

    /// Starts all nodes of a new cluster.
    pub(crate) async fn formed(mut self) -> Self {
        self.start_all().await;
        self
    }

    /// Starts a second process of `node`, on `disk` and at a separate address.
    pub(crate) async fn start_second(&self, node: u64, disk: MemoryStorage) -> Result<Arc<Cluster>, StartError> {
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let config = ClusterConfig { peer_listen: address, peer_address: address.to_string(), ..self.config(node) };
        let ports = Ports { storage: Arc::new(disk), ..self.ports(node) };
        Cluster::start::<Notebook>(config, ports, Arc::new(Echo)).await
    }

    /// Starts `node`, and drops the start once the node was admitted; `false`: it was not.
    pub(crate) async fn is_given_up_at_once(&self, node: u64) -> bool {
        let start = self.starting(node);
        let is_known = || self.running.values().any(|member| member.meta().nodes.contains_key(&NodeId(node)));
        tokio::select! {
            biased;
            () = eventually("it is admitted", is_known) => true,
            _ = start => is_known(),
        }
    }

    /// Aborts `node`, as a crash would.
    pub(crate) fn kill(&mut self, node: u64) {
        drop(self.running.remove(&node).unwrap());
    }

    /// Starts `node` once its killed or dropped predecessor has ended.
    pub(crate) async fn start_again(&mut self, node: u64) {
        while let Err(error) = self.try_start(node).await {
            let error = error.to_string();
            assert!(error.contains("lock") || error.contains("cannot listen on"), "{error}");
        }
    }

    pub(crate) fn running(&self) -> impl Iterator<Item = u64> {
        self.running.keys().copied()
    }

    pub(crate) async fn stop(&mut self, node: u64) {
        self.running.remove(&node).unwrap().shutdown().await;
    }

    pub(crate) async fn stop_all(&mut self) {
        for node in self.running.keys().copied().collect::<Vec<_>>() {
            self.stop(node).await;
        }
    }

    pub(crate) fn swap_directories(&mut self, one: u64, other: u64) {
        let directory = self.directories.remove(&one).unwrap();
        let replaced = self.directories.insert(other, directory).unwrap();
        self.directories.insert(one, replaced);
    }

    pub(crate) fn wipe(&mut self, node: u64) {
        self.directories.insert(node, tempfile::tempdir().unwrap());
    }

    /// The identity file on the disk of a stopped node.
    pub(crate) fn identity(&self, node: u64) -> String {
        std::fs::read_to_string(self.data_directory(node).join("identity.json")).unwrap()
    }

    /// Gives a stopped node a disk from another cluster, which no longer exists.
    pub(crate) fn take_disk_of(&mut self, node: u64, mut other: Self) {
        self.directories.insert(node, other.directories.remove(&node).unwrap());
    }

    /// Deletes the log of a stopped node, but not its identity and its checkpoints.
    pub(crate) fn remove_log(&self, node: u64) {
        let data = self.data_directory(node);
        std::fs::remove_dir_all(data.join("log")).unwrap();
        std::fs::remove_file(data.join("log.round")).unwrap();
    }

    /// Gives a stopped node another disk.
    pub(crate) fn swap_disk(&mut self, node: u64, disk: MemoryStorage) {
        self.disks.insert(node, disk);
    }

    pub(crate) fn data_directory(&self, node: u64) -> PathBuf {
        self.directories[&node].path().join("data")
    }

    /// Damages one byte of a stored page of a stopped node.
    pub(crate) fn flip_checkpoint_byte(&self, node: u64, shard: ShardId) {
        let directory = self.data_directory(node).join("state");
        let database = sled::Config::new().path(directory).segment_size(8 << 20).open().unwrap();
        let tree = database.open_tree(format!("shard-{}", shard.0)).unwrap();
        let (key, value) = tree.scan_prefix(b"p").next().unwrap().unwrap();
        let mut value = value.to_vec();
        *value.last_mut().unwrap() ^= 1;
        tree.insert(key, value).unwrap();
        database.flush().unwrap();
    }

    /// Overwrites every file of the checkpoints of a stopped node.
    pub(crate) fn garble_checkpoints(&self, node: u64) {
        for file in std::fs::read_dir(self.data_directory(node).join("state")).unwrap().map(Result::unwrap) {
            if file.file_type().unwrap().is_file() {
                let length = usize::try_from(file.metadata().unwrap().len()).unwrap();
                std::fs::write(file.path(), vec![0xa5; length]).unwrap();
            }
        }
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

    /// The leader among `nodes`; a node that is cut off may also believe that it leads.
    async fn leader_among(&self, nodes: &[u64], shard: ShardId) -> u64 {
        let leader = || nodes.iter().copied().find(|node| self.leads(*node, shard));
        loop {
            eventually("a leader", || leader().is_some()).await;
            if let Some(leader) = leader() {
                return leader;
            }
        }
    }

    /// Waits until all replicas have the same state at the same index.
    pub(crate) async fn agrees(&self, shard: ShardId) {
        eventually("equal hashes at the same index", || {
            let mut hashes = self.running.keys().map(|node| self.shard(*node, shard).state_hash());
            let first = hashes.next();
            hashes.all(|hash| Some(hash) == first)
        })
        .await;
    }

    /// Commits `count` notes, each as its own entry, many at the same time.
    pub(crate) async fn propose_many(&self, shard: ShardId, count: usize, note: &str) {
        let notes: Vec<_> = (0..count).map(|number| format!("{note}-{number}")).collect();
        futures::future::join_all(notes.iter().map(|note| self.propose(shard, note))).await;
    }

    /// Commits 5,000 notes, and waits until each running node has purged the older half. Needs a short retention.
    pub(crate) async fn fill_and_purge(&self, shard: ShardId) {
        for round in 0..50 {
            self.propose_many(shard, 100, &format!("note-{round}")).await;
        }
        // A purge ends at the last checkpoint, which may lack the newest 2,047 entries.
        let has_purged = |node| self.shard(node, shard).first_index() > LogIndex(2_500);
        eventually("old entries are purged", || self.running().all(has_purged)).await;
    }

    /// Commits `note` through the leader; retries while it was certainly not applied.
    pub(crate) async fn propose(&self, shard: ShardId, note: &str) -> LogIndex {
        self.propose_among(&self.running.keys().copied().collect::<Vec<_>>(), shard, note).await
    }

    /// Commits `note` through the leader among `nodes`.
    pub(crate) async fn propose_among(&self, nodes: &[u64], shard: ShardId, note: &str) -> LogIndex {
        self.try_propose_among(nodes, shard, note).await.unwrap()
    }

    /// Like `propose_among`, for leaders that may fail: then the outcome is unknown.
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
                Err(ProposeError::NotLeader { .. }) => tokio::task::yield_now().await,
                outcome => return outcome,
            }
        }
    }
}
