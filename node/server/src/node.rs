//! One node of the cluster: starts its components in order, and stops them in reverse order.
//!
//! Start: telemetry, admin port, cluster, city, API, page. Drain: readiness off, clients asked to move, leaders transferred,
//! streams ended, API, city, cluster, telemetry. Every stage of a drain has a time limit, so a node always ends.
//!
//! A task that uses the city's data is started through [`City::after_barrier`].

mod hang;
pub(crate) mod readiness;
mod signal;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use kvarter_actors::{City, PeerService, ShardState};
use kvarter_cluster::{Cluster, NodeId, PortTls, Ports, StartError, TlsIdentity, Who};
use kvarter_languages::Languages;
use kvarter_page::WriteExport;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::access::expiry::Expiry;
use crate::access::{Access, EnforcedVersion, Uses};
use crate::admin::{self, Readiness};
use crate::api::{self, Lifetime, Parts, Reporter};
use crate::audit::{Audit, AuditLog};
use crate::config::Config;
use crate::history::History;
use crate::liveness::Liveness;
use crate::page::{PagePort, PageTls, provider};
use crate::peer_router::PeerRouter;
use crate::telemetry::{Telemetry, TelemetryError};
use crate::tls::TlsError;
use crate::{backup, complaints, metrics, tls, town_records};
pub use signal::StopSignals;

/// Why a node does not start, or stops on its own.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Telemetry(#[from] TelemetryError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("{key} cannot listen on {address}: {reason}")]
    Listen { key: &'static str, address: SocketAddr, reason: io::Error },
    #[error("the node does not start")]
    Cluster(#[source] StartError),
    #[error("the node cannot start from a backup: {reason:#}")]
    Restore { reason: anyhow::Error },
    #[error("the audit log in `data_dir` cannot be read: {reason}")]
    Audit { reason: io::Error },
    #[error("the public API stopped unexpectedly: {reason}")]
    ApiStopped { reason: String },
    #[error(
        "{node} was removed from its cluster, and its id is never used again; to use the machine, give it a new id, \
         an empty data directory, and the addresses of members in `cluster.join`"
    )]
    Removed { node: NodeId },
    /// The cluster refuses this node permanently, so every later start would fail too.
    #[error("{reason}")]
    Refused { reason: StartError },
    /// The process should start again at once. It then opens no replica, and waits to be rebuilt.
    #[error("the disk of {node} has gone back in time: the node has to start again, without its replicas")]
    Reverted { node: NodeId },
    /// A named node has learned of its removal late in its start. The process should start again at once.
    #[error("{node} was removed from its cluster: the node has to start again, to join with a new id")]
    Rejoining { node: NodeId },
}

impl From<StartError> for NodeError {
    fn from(error: StartError) -> Self {
        match error {
            StartError::Removed { node } => Self::Removed { node },
            StartError::Reverted { node } => Self::Reverted { node },
            reason @ (StartError::Refused { .. }
            | StartError::TooOld { .. }
            | StartError::UnsupportedUpgrade { .. }) => Self::Refused { reason },
            error @ (StartError::Identity(_)
            | StartError::Disk { .. }
            | StartError::Log(_)
            | StartError::Checkpoint(_)
            | StartError::Listen { .. }
            | StartError::Tls(_)
            | StartError::Restore { .. }
            | StartError::Raft { .. }
            | StartError::Runtime { .. }) => Self::Cluster(error),
        }
    }
}

pub struct Node {
    drain_max: Duration,
    readiness: watch::Sender<Readiness>,
    cluster: Arc<Cluster>,
    city: City,
    telemetry: Telemetry,
    api: JoinSet<Result<(), tonic::transport::Error>>,
    api_lifetime: Lifetime,
    /// Tasks that may be dropped at any moment, such as the admin port, metrics and the check of certificates.
    background: JoinSet<()>,
    /// Tasks that must finish their work before the node exits. They end after `stop_finishing`, or with the API.
    finishing: JoinSet<()>,
    stop_finishing: CancellationToken,
}

impl Node {
    /// Starts all components. Returns when the node has joined its cluster and serves clients.
    ///
    /// `write_export` generates the CSV and Parquet files that the web page serves. It is passed in because it is client-side code, on
    /// which the node must not depend.
    ///
    /// Needs rustls' process-wide provider and a multi-threaded tokio runtime.
    async fn start(
        config: Config,
        languages: Languages,
        write_export: WriteExport,
        liveness: Liveness,
    ) -> Result<Self, NodeError> {
        let telemetry = Telemetry::start(&config.telemetry, &config.who())?;
        let identity = tls::load(&config.tls, &config.who())?;
        warn_of_settings(&config, &identity);
        let (readiness, readiness_seen) = watch::channel(Readiness::Starting);
        let (mut background, mut finishing) = (JoinSet::new(), JoinSet::new());
        let stop_finishing = CancellationToken::new();
        let listener = listen("admin.listen", config.admin.listen)?;
        background.spawn(admin::serve(listener, readiness_seen.clone(), liveness.clone(), telemetry.page()));
        tracing::info!(node = %config.who(), zone = config.zone, data = %config.data_dir.display(), "starting");

        let restored = backup::staging::prepare(&config).await.map_err(|reason| NodeError::Restore { reason })?;
        let history = History::new(config.data_dir.join("history"), &config, languages);
        let uses = Uses::open(config.data_dir.join(Uses::FILE));
        let audit = AuditLog::open(config.data_dir.join("audit"), config.audit, Ports::system());
        let audit = Arc::new(audit.map_err(|reason| NodeError::Audit { reason })?);
        let peer_service = PeerService::default();
        let settings = config.for_cluster(identity.clone(), restored.clone());
        let enforced = EnforcedVersion::default();
        let peer_router = PeerRouter::new(&peer_service, &history, &uses, &enforced, &audit);
        let cluster = Cluster::start::<ShardState>(settings, Ports::system(), Arc::new(peer_router)).await?;
        if restored.is_some() {
            backup::staging::finish(&config.data_dir, &cluster).map_err(|reason| NodeError::Restore { reason })?;
        }
        liveness.follow(&cluster);
        let node = cluster.node();
        let audit = Audit::new(audit, Arc::clone(&cluster));
        finishing.spawn(audit.clone().keep(stop_finishing.clone()));
        let city = City::start(Arc::clone(&cluster), &peer_service, config.for_city());
        let meter = telemetry.meter();
        let (certificate_end, certificate_end_seen) = watch::channel(0);
        metrics::observe(&meter, &city, readiness_seen, certificate_end_seen);
        let leader_changes = metrics::LeaderChanges::default();
        background.spawn(metrics::count_leader_changes(meter, city.clone(), leader_changes.clone()));
        let expiry = Expiry::start(&identity, &cluster, &uses, &mut background);
        let (provider, login_complaint) = provider::start(&config, &mut background);
        background.spawn(complaints::watch(
            city.clone(),
            history.clone(),
            audit.clone(),
            uses.clocks.clone(),
            expiry.clone(),
            login_complaint,
            config.disk.free_min_percent,
        ));

        // The local replica may still have roles that were revoked long ago.
        let up_to_date = async {
            cluster.catch_up_meta().await;
            city.ready().await;
        };
        tokio::select! {
            () = up_to_date => {}
            () = tls::follow_for_peers(&config, &identity, &cluster, certificate_end.clone()) => {}
            reason = cluster.expelled() => return Err(expelled_at_start(reason, &config.who())),
        }
        // Open the API port only once the node can serve requests. Until then connections are refused, which makes
        // clients try another node at once.
        let listener = listen("api.listen", config.api.listen)?;
        let api_lifetime = Lifetime::default();
        let mut api = JoinSet::new();
        let (calls, reporter) = (telemetry.calls(), Reporter { settings: config.clone(), metrics: telemetry.page() });
        finishing.spawn(city.after_barrier(history.clone().keep(city.clone(), stop_finishing.clone())));
        start_upkeep(&config, &city, &history, &mut background);
        let access = start_access(&config, &city, &uses, enforced, &mut background);
        finishing.spawn(uses.keep(stop_finishing.clone()));
        let page = PagePort::open(&config, &identity, &cluster, &access, &audit, provider)?;
        let links = page.as_ref().map(|page| Arc::clone(&page.links));
        let parts = Parts { city: city.clone(), history, access, audit, leader_changes, reporter, languages, links };
        let router = api::router(parts, calls, &api_lifetime).await;
        let router = router.map_err(|error| NodeError::ApiStopped {
            reason: format!("the descriptors for reflection cannot be decoded: {error}"),
        })?;
        let api_tls = Arc::new(PortTls::for_clients(&identity, cluster.calendar()).map_err(TlsError::from)?);
        api.spawn(api::serve(listener, Arc::clone(&api_tls), router.clone(), api_lifetime.clone()));
        let page_tls = page.as_ref().and_then(|page| page.tls.clone());
        background.spawn(PageTls::follow(page_tls.clone()));
        finishing.spawn(PagePort::serve(page, router, write_export, languages, api_lifetime.stop.clone()));
        let peers = Arc::clone(&cluster);
        let renew = move |identity| {
            api_tls.renew(&identity)?;
            page_tls.as_ref().map_or(Ok(()), |tls| tls.renew(&identity))?;
            expiry.set_node(&identity);
            peers.renew_identity(identity)
        };
        background.spawn(tls::follow(config.tls.clone(), config.who(), identity, renew, certificate_end));
        tracing::info!(%node, api = config.api.address, admin = %config.admin.listen, "serving");
        background.spawn(readiness::follow(Arc::clone(&cluster), readiness.clone()));
        hang::allow(&config.drill.hang_file, &mut background);
        Ok(Self {
            drain_max: config.drain_max(),
            readiness,
            cluster,
            city,
            telemetry,
            api,
            api_lifetime,
            background,
            finishing,
            stop_finishing,
        })
    }

    /// Starts, serves until the first of `signals`, then drains. A second signal ends the process at once.
    ///
    /// A named node that was removed from the cluster also waits for a signal, without serving. If it exited, a
    /// supervisor might restart it at once, and it would join again. The operator who removed it is expected to stop
    /// it.
    pub fn run(
        config: Config,
        languages: Languages,
        write_export: WriteExport,
        liveness: Liveness,
        mut signals: StopSignals,
    ) -> LocalBoxFuture<'static, Result<(), NodeError>> {
        Box::pin(async move {
            let is_named = matches!(config.who(), Who::Name(_));
            let mut node = tokio::select! {
                node = Box::pin(Self::start(config, languages, write_export, liveness)) => node?,
                name = signals.next() => {
                    // No drain is needed: the node serves no clients yet, and its files are consistent at any moment.
                    tracing::info!(signal = name, "stopped while starting");
                    return Ok(());
                }
            };
            let ended = tokio::select! {
                name = signals.next() => {
                    tracing::info!(signal = name, "draining");
                    None
                }
                ended = node.api.join_next() => Some(api_end(ended)),
                reason = node.cluster.expelled() => {
                    tracing::error!(%reason, "this node is no longer a member of its cluster: draining");
                    Some(NodeError::from(reason))
                }
            };
            let is_awaited = is_named && matches!(ended, Some(NodeError::Removed { .. }));
            // A node that is told to stop must not start again.
            let is_final = |error: &NodeError| !matches!(error, NodeError::Reverted { .. });
            tokio::select! {
                () = node.leave() => {}
                name = signals.next() => {
                    tracing::warn!(signal = name, "stopping at once, without the rest of the drain");
                    return ended.filter(is_final).map_or(Ok(()), Err);
                }
            }
            if is_awaited {
                node.readiness.send_replace(Readiness::Removed);
                tracing::warn!("removed from the cluster, and waiting to be stopped; it joins again after a restart");
                signals.next().await;
            }
            let ended = tokio::select! {
                () = node.end() => ended,
                name = signals.next() => {
                    tracing::warn!(signal = name, "stopping at once");
                    ended.filter(is_final)
                }
            };
            ended.filter(|_| !is_awaited).map_or(Ok(()), Err)
        })
    }

    /// Drains the node and closes its stores. The admin port keeps answering until `end`.
    async fn leave(&mut self) {
        self.readiness.send_replace(Readiness::Draining);
        let Lifetime { drain, stop, tasks } = &self.api_lifetime;
        drain.cancel();
        // Each of the five stages of the drain gets a fifth of `drain_max`, plus any time that earlier stages did not
        // use.
        let begun = Instant::now();
        let until = |stage: u32| begun + self.drain_max * stage / 5;
        self.cluster.transfer_leaders(self.drain_max / 5).await;
        // Clients were asked to move, so their streams end on their own, including those that only read.
        tasks.close();
        if timeout_at(until(2), tasks.wait()).await.is_err() {
            tracing::warn!(streams = tasks.len(), "streams that did not move in time are cut off");
        }
        stop.cancel();
        let api_ended = async { while self.api.join_next().await.is_some() {} };
        if timeout_at(until(3), api_ended).await.is_err() {
            tracing::warn!("calls that did not end in time were cut off");
            self.api.shutdown().await;
        }
        if timeout_at(until(4), self.city.shutdown()).await.is_err() {
            tracing::warn!("the actors did not end in time");
        }
        if timeout_at(until(5), self.cluster.shutdown()).await.is_err() {
            // A timeout here loses no data, because everything that was acknowledged is already on disk.
            tracing::warn!("the stores were not closed in time");
        }
        tracing::info!("stopped");
    }

    async fn end(mut self) {
        self.stop_finishing.cancel();
        self.background.shutdown().await;
        while self.finishing.join_next().await.is_some() {}
        self.telemetry.shutdown().await;
    }
}

/// Starts the tasks that upload history, create the town's records, and look after backups and restores.
fn start_upkeep(config: &Config, city: &City, history: &History, background: &mut JoinSet<()>) {
    background.spawn(city.after_barrier(history.clone().upload(city.clone())));
    background.spawn(city.after_barrier(history.clone().erase_from_copies(city.clone())));
    background.spawn(city.after_barrier(town_records::create_missing(city.clone(), config.city.clone())));
    background.spawn(city.after_barrier(backup::repairs::repeat(city.clone())));
    let expect_backups =
        backup::precautions::expect_backups(Arc::clone(city.cluster()), config.cluster.expects_backups);
    background.spawn(city.after_barrier(expect_backups));
}

/// Starts the tasks that follow the cluster's roles, and that repeat erasures after a restore.
fn start_access(
    config: &Config,
    city: &City,
    uses: &Uses,
    enforced: EnforcedVersion,
    background: &mut JoinSet<()>,
) -> Access {
    let configured = config.access.bindings().expect("the settings were checked");
    let access = Access::new(Arc::clone(city.cluster()), configured, uses.clone(), enforced);
    background.spawn(access.clone().follow());
    let store_policy = crate::migration::access_policy::store_implicit(Arc::clone(city.cluster()), access.clone());
    background.spawn(city.after_barrier(store_policy));
    background.spawn(city.after_barrier(access.clone().repeat_erasures(city.clone())));
    access
}

fn expelled_at_start(reason: StartError, who: &Who) -> NodeError {
    match reason {
        StartError::Removed { node } if matches!(who, Who::Name(_)) => NodeError::Rejoining { node },
        reason => reason.into(),
    }
}

/// Binds a listener to `address`. `key` is the name of the setting with that address, for the error message.
fn listen(key: &'static str, address: SocketAddr) -> Result<TcpListener, NodeError> {
    kvarter_resolver::listener::listen(address).map_err(|reason| NodeError::Listen { key, address, reason })
}

fn warn_of_settings(config: &Config, identity: &TlsIdentity) {
    for shortcoming in tls::shortcomings(identity, [&config.peer.address, &config.api.address]) {
        tracing::warn!(certificate = %config.tls.certificate.display(), shortcoming, "others will refuse this node");
    }
    for mismatch in config.address_mismatches() {
        tracing::warn!(mismatch, "others may not reach this node");
    }
    if let Some(number) = config.drill.poison() {
        tracing::error!(
            number,
            "`drill.poison_number` is set: code for every device that reports it will panic. Never use it in \
                 production"
        );
    }
}

/// Builds the error for an API server that ended without being told to stop.
fn api_end(ended: Option<Result<Result<(), tonic::transport::Error>, tokio::task::JoinError>>) -> NodeError {
    let reason = match ended {
        Some(Ok(Err(error))) => format!("serving the API failed: {error}"),
        Some(Err(error)) => error.to_string(),
        Some(Ok(Ok(()))) | None => "its listener ended".to_owned(),
    };
    NodeError::ApiStopped { reason }
}
