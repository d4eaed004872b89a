//! Cities in this process, on loopback: real clusters, real disks, real sockets.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::message::{self, Failure, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{CallContext, City, CityConfig, Criticality, PeerService, ShardState, TimeZone};
use kvarter_cluster::{Clock, Cluster, ClusterConfig, InitialNode, NodeId, Ports, ShardId, Storage, TlsIdentity, Who};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;

/// Far longer than any wait takes; only a hang reaches it.
const LIMIT: Duration = Duration::from_secs(60);

/// Waits until `holds`.
pub(crate) async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let mut ticks = tokio::time::interval(Duration::from_millis(20));
    let waited = async {
        while !holds().await {
            ticks.tick().await;
        }
    };
    assert!(tokio::time::timeout(LIMIT, waited).await.is_ok(), "never: {what}");
}

pub(crate) struct TestCity {
    directories: BTreeMap<u64, TempDir>,
    addresses: BTreeMap<u64, SocketAddr>,
    tls: BTreeMap<u64, TlsIdentity>,
    running: BTreeMap<u64, City>,
    pub(crate) shards: u32,
    pub(crate) config: CityConfig,
    /// 0 by default, since the free space of the real disk must not affect the test.
    pub(crate) disk_free_min_percent: u8,
    pub(crate) storage: Arc<dyn Storage>,
    /// For nodes that start from now on.
    pub(crate) clock: Arc<dyn Clock>,
}

impl TestCity {
    pub(crate) fn new(nodes: u64) -> Self {
        let mut ca = CertificateParams::new(Vec::new()).unwrap();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
        let identity = |node: u64| {
            let key = KeyPair::generate().unwrap();
            let mut params = CertificateParams::new(vec!["localhost".to_owned(), "127.0.0.1".to_owned()]).unwrap();
            params.distinguished_name.push(DnType::CommonName, format!("node:{node}"));
            let certificate = params.signed_by(&key, &issuer).unwrap();
            TlsIdentity {
                ca_pem: issuer.pem().into_bytes(),
                certificate_pem: certificate.pem().into_bytes(),
                key_pem: key.serialize_pem().into_bytes(),
            }
        };
        // Keep all until all are chosen, so that no port occurs twice.
        let listeners: Vec<_> = (0..nodes).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
        let addresses = listeners.iter().map(|listener| listener.local_addr().unwrap());
        Self {
            directories: (1..=nodes).map(|node| (node, tempfile::tempdir().unwrap())).collect(),
            addresses: (1..=nodes).zip(addresses).collect(),
            tls: (1..=nodes).map(|node| (node, identity(node))).collect(),
            running: BTreeMap::new(),
            shards: 2,
            config: CityConfig {
                linger_max: Duration::from_millis(2),
                district_devices_max: 20_000,
                device_actors_max: 1_000,
                inbox_requests_max: 256,
                stream_age_max: Duration::from_secs(3600),
                facts_age_max: Duration::from_secs(3600),
                time_zone: TimeZone::UTC,
                services: kvarter_services::all(),
                poison: None,
            },
            disk_free_min_percent: 0,
            storage: Ports::system().storage,
            clock: Ports::system().clock,
        }
    }

    /// Starts all nodes at once, since forming waits for all of them.
    pub(crate) async fn start_all(&mut self) {
        let started = futures::future::join_all(self.directories.keys().map(|node| self.started(*node))).await;
        self.running.extend(started);
    }

    /// Starts all nodes, and returns the city at the first one with the shard of its district `a`, once every node has
    /// the kinds.
    pub(crate) async fn begin(&mut self) -> (City, ShardId) {
        self.start_all().await;
        let city = self.city(1).clone();
        // Kinds with lists and records follow the others, when the cluster's version has risen.
        let has_kinds = |city: &City| city.catalog().borrow().kind("alarm").is_some();
        eventually("the built-in kinds", async || self.running.values().all(has_kinds)).await;
        let shard = city.assign_district("a").await.unwrap();
        (city, shard)
    }

    /// Starts one node of an existing cluster.
    pub(crate) async fn start(&mut self, node: u64) {
        let started = self.started(node).await;
        self.running.extend([started]);
    }

    async fn started(&self, node: u64) -> (u64, City) {
        let ports = Ports { storage: Arc::clone(&self.storage), clock: Arc::clone(&self.clock), ..Ports::system() };
        let door = PeerService::default();
        let cluster =
            Cluster::start::<ShardState>(self.cluster_config(node), ports, Arc::new(door.clone())).await.unwrap();
        (node, City::start(cluster, &door, self.config.clone()))
    }

    fn cluster_config(&self, node: u64) -> ClusterConfig {
        let address = self.addresses[&node];
        let initial = self.addresses.iter();
        let initial = initial.map(|(id, address)| InitialNode { id: NodeId(*id), peer_address: address.to_string() });
        ClusterConfig {
            who: Who::Id(NodeId(node)),
            zone: format!("zone-{node}"),
            data_dir: self.directories[&node].path().join("data"),
            peer_listen: address,
            peer_address: address.to_string(),
            api_address: format!("localhost:{node}"),
            initial: initial.collect(),
            join: Vec::new(),
            replace_silent_after: None,
            shards: self.shards,
            restore_from: None,
            replication_factor: 3,
            tls: self.tls[&node].clone(),
            heartbeat: Duration::from_millis(150),
            election_timeout_min: Duration::from_millis(500),
            election_timeout_max: Duration::from_millis(1000),
            retention_bytes: 1 << 30,
            retention_entries: 1_000_000,
            retention_age: Duration::from_secs(3600),
            disk_free_min_percent: self.disk_free_min_percent,
            ballast_bytes: 1 << 20,
            sync_timeout: Duration::from_secs(30),
        }
    }

    /// The directory of a node's log.
    pub(crate) fn log_directory(&self, node: u64) -> PathBuf {
        self.directories[&node].path().join("data").join("log")
    }

    pub(crate) async fn stop(&mut self, node: u64) {
        let city = self.running.remove(&node).unwrap();
        city.shutdown().await;
        city.cluster().shutdown().await;
    }

    pub(crate) async fn stop_all(&mut self) {
        for node in self.running.keys().copied().collect::<Vec<_>>() {
            self.stop(node).await;
        }
    }

    pub(crate) fn city(&self, node: u64) -> &City {
        &self.running[&node]
    }

    /// A running node that does not lead `shard`, once its leader is known.
    pub(crate) async fn follower(&self, shard: ShardId) -> u64 {
        let leader = self.leader(shard).await;
        self.running.keys().copied().find(|node| *node != leader).unwrap()
    }

    /// The leader of `shard`: the preferred one if that runs, since any other hands over to it.
    pub(crate) async fn leader(&self, shard: ShardId) -> u64 {
        let leads = |node: &u64| {
            let cluster = self.city(*node).cluster();
            let preferred = cluster.meta().shards.get(&shard).map(|placed| placed.replicas[0].0);
            let stays = preferred.is_some_and(|preferred| *node == preferred || !self.running.contains_key(&preferred));
            stays && cluster.shard(shard).is_some_and(|handle| handle.leadership().borrow().is_ready)
        };
        let mut leader = None;
        eventually("a leader", async || {
            leader = self.running.keys().copied().find(leads);
            leader.is_some()
        })
        .await;
        leader.unwrap()
    }
}

/// Calls `city`, with a deadline far longer than any answer takes.
pub(crate) async fn call(city: &City, shard: ShardId, request: Request) -> Result<Reply, Failure> {
    call_as(city, shard, request, None).await
}

/// Like `call`, with a criticality set by the caller.
pub(crate) async fn call_as(
    city: &City,
    shard: ShardId,
    request: Request,
    criticality: Option<Criticality>,
) -> Result<Reply, Failure> {
    let traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01".to_owned();
    let context = CallContext { deadline: Duration::from_secs(30), traceparent, criticality, ..CallContext::default() };
    ask(city, shard, request, context).await
}

/// Like `call`, with the given deadline and without a trace.
pub(crate) async fn call_within(
    city: &City,
    shard: ShardId,
    request: Request,
    deadline: Duration,
) -> Result<Reply, Failure> {
    ask(city, shard, request, CallContext { deadline, ..CallContext::default() }).await
}

async fn ask(city: &City, shard: ShardId, request: Request, context: CallContext) -> Result<Reply, Failure> {
    city.call(message::ShardRequest::new(shard, request), context).await
}

/// Like `call`, but repeats the request while its outcome is unknown. Only for requests that may be repeated.
pub(crate) async fn call_until_known(city: &City, shard: ShardId, request: Request) -> Result<Reply, Failure> {
    let began = tokio::time::Instant::now();
    loop {
        match call(city, shard, request.clone()).await {
            Err(failure) if failure.reason() == message::FailureReason::Unknown && began.elapsed() < LIMIT => {
                tokio::task::yield_now().await;
            }
            outcome => return outcome,
        }
    }
}
