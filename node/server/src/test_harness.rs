//! A node for tests in simulated time. It has the components of [`crate::Node`] that a reading passes through, and uses
//! the clock, network and storage (the `Ports`) that the test provides.
//!
//! The `whole_path` tests and the simulation in `chaos` use this node. Clients call the API's router directly, and
//! history writes real files. Deliberately not here: sockets, the web page, and the task that keeps the audit log.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::{Extension, Router};
use futures::future::BoxFuture;
use kvarter_actors::{City, PeerService, ShardState};
use kvarter_cluster::{Cluster, ClusterConfig, Ports, ShardId, TlsIdentity};
use kvarter_languages::Languages;
use kvarter_page::Session;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::access::{Access, Uses};
use crate::admin::Readiness;
use crate::api::{self, Lifetime, Parts, Reporter};
use crate::audit::{Audit, AuditLog};
use crate::history::{self, History};
use crate::metrics::{self, LeaderChanges};
use crate::peer_router::PeerRouter;
use crate::telemetry::Telemetry;
use crate::{Config, NodeError};

const HISTORY: &str = "history";

pub struct TestNode {
    pub city: City,
    api: Router,
    history: History,
    _telemetry: Telemetry,
    _tasks: JoinSet<()>,
}

impl TestNode {
    /// Starts a node, and returns when it serves. Raft logs and checkpoints go to `config.data_dir` in the storage of
    /// `ports`; all other files go to the real directory `dir`. `cluster.restore_from` is a directory in that storage
    /// with the shards' backups.
    pub fn start(
        mut config: Config,
        version_max: u32,
        identity: TlsIdentity,
        ports: Ports,
        dir: &Path,
        languages: Languages,
    ) -> BoxFuture<'_, Result<Self, NodeError>> {
        Box::pin(async move {
            let backup_dir = &config.cluster.restore_from;
            let restore_from = (!backup_dir.is_empty()).then(|| PathBuf::from(backup_dir));
            let settings = ClusterConfig { version_max, ..config.for_cluster(identity, restore_from) };
            config.data_dir = dir.to_owned();
            let telemetry = Telemetry::start(&config.telemetry, &config.who())?;
            let history = History::new(dir.join(HISTORY), config.history.clone(), languages);
            let uses = Uses::open(dir.join("uses"));
            let audit = AuditLog::open(dir.join("audit"), config.audit, ports.clone());
            let audit = Arc::new(audit.map_err(|reason| NodeError::Audit { reason })?);
            let peers = PeerService::default();
            let router = PeerRouter::new(&peers, &history, &uses, &audit);
            let cluster = Cluster::start::<ShardState>(settings, ports, Arc::new(router)).await?;
            let city = City::start(cluster.clone(), &peers, config.for_city());
            metrics::observe(&telemetry.meter(), &city, watch::channel(Readiness::Starting).1, watch::channel(0).1);
            city.ready().await;

            let lifetime = Lifetime::default();
            let mut tasks = JoinSet::new();
            tasks.spawn(history.clone().keep(city.clone(), lifetime.stop.clone()));
            let access = Access::new(cluster.clone(), config.access.bindings().expect("the grants are valid"), uses);
            tasks.spawn(access.clone().follow());
            let parts = Parts {
                city: city.clone(),
                history: history.clone(),
                access,
                audit: Audit::new(audit, cluster),
                leader_changes: LeaderChanges::default(),
                reporter: Reporter { settings: config, metrics: telemetry.page() },
                languages,
                links: None,
            };
            let api = api::router(parts, telemetry.calls(), &lifetime).await.expect("the descriptors are valid");
            Ok(Self { city, api, history, _telemetry: telemetry, _tasks: tasks })
        })
    }

    /// Returns the API as seen by `client`, which counts as already authenticated. Its roles and limits apply.
    pub fn api_as(&self, client: &str) -> Router {
        let session = Session { client: client.to_owned(), control: true, identity: String::new(), is_personal: false };
        self.api.clone().layer(Extension(session))
    }

    /// Returns the history rows of `shard` that are still only in memory, as the name and content of the file that a
    /// backup would store them in.
    pub async fn unwritten_history(&self, shard: ShardId) -> anyhow::Result<Option<(String, Vec<u8>)>> {
        self.history.unwritten(shard).await
    }

    /// The directory with the history of `shard`, for a node that was started with `dir`.
    pub fn history_dir(dir: &Path, shard: ShardId) -> PathBuf {
        dir.join(HISTORY).join(history::folder(shard))
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.history.close();
    }
}
