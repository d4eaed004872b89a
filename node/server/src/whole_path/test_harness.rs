//! One node with one shard on the test's thread, with tokio's paused time and its log in memory.
//!
//! It has default settings, and those parts of [`crate::Node`] that a reading passes. History writes real files; tokio's
//! time stands still meanwhile.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::{Extension, Router};
use futures::StreamExt as _;
use futures::stream::BoxStream;
use kvarter_actors::{City, PeerService, ShardState};
use kvarter_cluster::{
    ByteStream, Clock, Cluster, Execution, MemoryStorage, Ports, Random, Timestamp, TlsIdentity, Transport,
};
use kvarter_history::Shelf;
use kvarter_languages::test_harness::languages;
use kvarter_page::Session;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use crate::access::{Access, Uses};
use crate::admin::Readiness;
use crate::api::{self, Lifetime, Parts, Reporter};
use crate::audit::{Audit, AuditLog};
use crate::config::Config;
use crate::history::History;
use crate::metrics::{self, LeaderChanges};
use crate::telemetry::Telemetry;

const SETTINGS: &str = r#"
id = 1
data_dir = "unused"
tls = { ca = "unused", certificate = "unused", key = "unused" }
peer.address = "localhost:7401"
api.address = "localhost:7400"
disk.ballast_bytes = 0
cluster = { shards = 1, replication_factor = 1, initial = [{ id = 1, peer_address = "localhost:7401" }] }
"#;

pub(super) struct SimulatedNode {
    api: Router,
    _telemetry: Telemetry,
    _tasks: JoinSet<()>,
    dir: TempDir,
}

impl SimulatedNode {
    /// `grants` is the setting `access.grants`.
    pub(super) async fn start(clock: SimulatedClock, grants: &[&str]) -> Self {
        let ports = Ports {
            clock: Arc::new(clock),
            random: Arc::new(HashedCounter::default()),
            transport: Arc::new(NoPeers),
            execution: Execution::CallersRuntime,
            storage: Arc::new(MemoryStorage::new()),
        };
        let dir = tempfile::tempdir().unwrap();
        let mut config = Config::from_text(SETTINGS, "test", std::iter::empty()).unwrap();
        config.data_dir = dir.path().to_owned();
        config.access.grants = grants.iter().map(ToString::to_string).collect();
        let telemetry = Telemetry::start(&config.telemetry, &config.who()).unwrap();
        let history = History::new(dir.path().join("history"), config.history.clone(), languages());
        let uses = Uses::open(dir.path().join("uses"));
        let audit = Arc::new(AuditLog::open(dir.path().join("audit"), config.audit, ports.clone()).unwrap());
        let peers = PeerService::default();
        let settings = config.for_cluster(identity(), None);
        let cluster = Cluster::start::<ShardState>(settings, ports, Arc::new(peers.clone())).await.unwrap();
        let city = City::start(cluster.clone(), &peers, config.for_city());
        metrics::observe(&telemetry.meter(), &city, watch::channel(Readiness::Starting).1, watch::channel(0).1);
        // Kinds of records come last, when the cluster's version has risen.
        city.catalog().wait_for(|catalog| catalog.kind("alarm").is_some()).await.unwrap();

        let lifetime = Lifetime::default();
        let mut tasks = JoinSet::new();
        tasks.spawn(history.clone().keep(city.clone(), lifetime.stop.clone()));
        let parts = Parts {
            city,
            history,
            access: Access::new(cluster.clone(), config.access.bindings().unwrap(), uses),
            audit: Audit::new(audit, cluster),
            leader_changes: LeaderChanges::default(),
            reporter: Reporter { settings: config, metrics: telemetry.page() },
            languages: languages(),
            links: None,
        };
        let api = api::router(parts, telemetry.calls(), &lifetime).await.unwrap();
        Self { api, _telemetry: telemetry, _tasks: tasks, dir }
    }

    /// The API for a client whose identity is already proven. Its roles and limits apply.
    pub(super) fn api_as(&self, client: &str) -> Router {
        let session = Session { client: client.to_owned(), control: true, identity: String::new(), is_personal: false };
        self.api.clone().layer(Extension(session))
    }

    pub(super) fn history_files(&self) -> Shelf {
        Shelf::open(&self.dir.path().join("history/shard-00001")).unwrap()
    }
}

fn identity() -> TlsIdentity {
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, "node:1");
    TlsIdentity {
        ca_pem: ca.pem().into_bytes(),
        certificate_pem: params.signed_by(&key, &ca).unwrap().pem().into_bytes(),
        key_pem: key.serialize_pem().into_bytes(),
    }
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

#[derive(Default)]
struct HashedCounter(AtomicU64);

impl Random for HashedCounter {
    fn next_u64(&self) -> u64 {
        xxh3_64(&self.0.fetch_add(1, Ordering::Relaxed).to_le_bytes())
    }
}

/// Opens no socket.
struct NoPeers;

#[tonic::async_trait]
impl Transport for NoPeers {
    async fn listen(&self, _address: SocketAddr) -> io::Result<BoxStream<'static, Box<dyn ByteStream>>> {
        Ok(futures::stream::pending().boxed())
    }

    async fn connect(&self, _address: &str) -> io::Result<Box<dyn ByteStream>> {
        Err(io::ErrorKind::ConnectionRefused.into())
    }
}
