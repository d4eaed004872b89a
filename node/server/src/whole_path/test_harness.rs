//! Nodes on the test's thread, with tokio's paused time, and their logs and connections in memory.
//!
//! Each is a [`TestNode`] with default settings. History writes real files; tokio's time stands still meanwhile.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::BoxStream;
use kvarter_actors::City;
use kvarter_cluster::{
    ByteStream, Clock, Execution, MemoryStorage, Ports, Random, ShardId, Timestamp, TlsIdentity, Transport,
};
use kvarter_history::Shelf;
use kvarter_languages::test_harness::languages;
use parking_lot::Mutex;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;
use tokio::io::DuplexStream;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::io::InspectWriter;
use xxhash_rust::xxh3::xxh3_64;

use crate::config::Config;
use crate::test_harness::TestNode;

/// What a connection holds in each direction: more than any test has in flight.
const CONNECTION_BYTES: usize = 1 << 20;
/// Connections that a node has not accepted yet.
const BACKLOG: usize = 16;

/// The file of node `id`, in a cluster with a shard for each node.
fn settings(id: u64, nodes: u64) -> String {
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
        disk.ballast_bytes = 0
        cluster = {{ shards = {nodes}, replication_factor = {nodes}, initial = [{initial}] }}"
    )
}

pub(super) struct SimulatedCluster {
    pub(super) nodes: Vec<SimulatedNode>,
    pub(super) network: Arc<MemoryNetwork>,
}

impl SimulatedCluster {
    /// Each of the `size` nodes has a replica of each of as many shards. `grants` is the setting `access.grants`.
    pub(super) async fn start(size: u64, clock: SimulatedClock, grants: &[&str]) -> Self {
        let network = Arc::new(MemoryNetwork::default());
        let starts = (1..=size).zip(identities(size)).map(|(id, identity)| {
            let mut config = Config::from_text(&settings(id, size), "test", std::iter::empty()).unwrap();
            config.access.grants = grants.iter().map(ToString::to_string).collect();
            Box::pin(SimulatedNode::start(config, identity, clock, Arc::clone(&network)))
        });
        let nodes = join_all(starts).await;
        Self { nodes, network }
    }
}

pub(super) struct SimulatedNode {
    pub(super) city: City,
    pub(super) storage: MemoryStorage,
    node: TestNode,
    dir: TempDir,
}

impl SimulatedNode {
    async fn start(config: Config, identity: TlsIdentity, clock: SimulatedClock, network: Arc<MemoryNetwork>) -> Self {
        let storage = MemoryStorage::new();
        let ports = Ports {
            clock: Arc::new(clock),
            random: Arc::new(HashedCounter(AtomicU64::new(config.id << 32))),
            transport: network,
            execution: Execution::CallersRuntime,
            storage: Arc::new(storage.clone()),
        };
        let dir = tempfile::tempdir().unwrap();
        let node = TestNode::start(config, identity, ports, dir.path(), languages()).await.unwrap();
        let city = node.city.clone();
        // Kinds of records come last, when the cluster's version has risen.
        city.catalog().wait_for(|catalog| catalog.kind("alarm").is_some()).await.unwrap();
        Self { city, storage, node, dir }
    }

    pub(super) fn api_as(&self, client: &str) -> Router {
        self.node.api_as(client)
    }

    pub(super) fn history_files(&self) -> Shelf {
        Shelf::open(&TestNode::history_dir(self.dir.path(), ShardId(1))).unwrap()
    }
}

fn identities(nodes: u64) -> Vec<TlsIdentity> {
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
    let identity = |id: u64| {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, format!("node:{id}"));
        TlsIdentity {
            ca_pem: ca.pem().into_bytes(),
            certificate_pem: params.signed_by(&key, &ca).unwrap().pem().into_bytes(),
            key_pem: key.serialize_pem().into_bytes(),
        }
    };
    (1..=nodes).map(identity).collect()
}

/// A wall clock that follows tokio's time, and shows `shows_us` at the instant `at`.
#[derive(Clone, Copy)]
pub(super) struct SimulatedClock {
    pub(super) at: Instant,
    pub(super) shows_us: i64,
}

impl Clock for SimulatedClock {
    fn now(&self) -> Timestamp {
        let after_us = i64::try_from(self.at.elapsed().as_micros()).unwrap();
        let before_us = i64::try_from(self.at.saturating_duration_since(Instant::now()).as_micros()).unwrap();
        Timestamp(self.shows_us + after_us - before_us)
    }
}

struct HashedCounter(AtomicU64);

impl Random for HashedCounter {
    fn next_u64(&self) -> u64 {
        xxh3_64(&self.0.fetch_add(1, Ordering::Relaxed).to_le_bytes())
    }
}

/// Connects nodes without delay. Opens no socket.
#[derive(Default)]
pub(super) struct MemoryNetwork {
    /// By `localhost:PORT`.
    listeners: Mutex<BTreeMap<String, mpsc::Sender<Box<dyn ByteStream>>>>,
    messages: Arc<AtomicU64>,
}

impl MemoryNetwork {
    /// The TLS records that all nodes have sent. What a node writes to a connection at once is one, up to 16 KiB.
    pub(super) fn messages(&self) -> u64 {
        self.messages.load(Ordering::Relaxed)
    }

    fn counted(&self, end: DuplexStream) -> Box<dyn ByteStream> {
        let messages = Arc::clone(&self.messages);
        Box::new(InspectWriter::new(end, move |_record: &[u8]| {
            messages.fetch_add(1, Ordering::Relaxed);
        }))
    }
}

#[tonic::async_trait]
impl Transport for MemoryNetwork {
    async fn listen(&self, address: SocketAddr) -> io::Result<BoxStream<'static, Box<dyn ByteStream>>> {
        let (tx, rx) = mpsc::channel(BACKLOG);
        self.listeners.lock().insert(format!("localhost:{}", address.port()), tx);
        Ok(ReceiverStream::new(rx).boxed())
    }

    async fn connect(&self, address: &str) -> io::Result<Box<dyn ByteStream>> {
        let (near, far) = tokio::io::duplex(CONNECTION_BYTES);
        let far = self.counted(far);
        let is_accepted = self.listeners.lock().get(address).is_some_and(|listener| listener.try_send(far).is_ok());
        if is_accepted { Ok(self.counted(near)) } else { Err(io::ErrorKind::ConnectionRefused.into()) }
    }
}
