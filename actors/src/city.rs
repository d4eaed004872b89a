//! The city on this node. Start at [`City::start`].
//!
//! It keeps an actor for each shard that this node leads (`keeper`). [`City::call`] sends a request to a node that can
//! answer it (`call`, `answer`), [`PeerService`] answers other nodes, [`City::feed`] reads committed facts,
//! [`City::open_mailbox`] receives deliveries. Deliberately not here: decisions on requests, which [`crate::Decider`]
//! makes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use jiff::tz::TimeZone;
use kvarter_access::Rights;
use kvarter_cluster::{Cluster, LogIndex, NodeId, ShardId, View};
use kvarter_conventions::DistrictName;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::alarms::Alarms;
use crate::explainer::Explainer;
use crate::message::{self, Failure, FailureReason};
use crate::shard::{CommandEnd, CommandObserver, NodeCounters, ProposalEnd, Proposals, Refusals, tick_period};
use crate::supervision::ActorStatus;
use crate::version::CONNECTIONS_VERSION;
use crate::{Catalog, ConnectionNumber, Criticality, DeviceNumber, Kind, Limits, ShardCounters, ShardState, StreamId};
use kvarter_control::{Definition, Forecast, Reach};

mod answer;
mod call;
mod feed;
mod forecast;
mod forwarding;
mod shard_supervisor;
mod kinds;
mod mailbox;
mod moves;
mod orphans;
mod peer_service;
mod upgrade;

pub use feed::{CityFeed, FeedBounds, FeedEntry};
pub use forwarding::Forwarding;
pub(crate) use mailbox::{Mailboxes, OLD_EPOCH, PAST_DEADLINE, WRITTEN};
pub use mailbox::{StreamDelivery, StreamMailbox};
pub use peer_service::PeerService;

use shard_supervisor::LedShards;
pub(crate) use kinds::failure_of;

/// Properties of a call.
#[derive(Clone, Debug, Default)]
pub struct CallContext {
    /// How long the caller waits.
    pub deadline: Duration,
    /// The subject that the facts of the request name; empty: the cluster itself.
    pub caller: String,
    /// What the caller may do; `None`: everything.
    pub rights: Option<Rights>,
    /// W3C trace context, empty when there is none.
    pub traceparent: String,
    /// Criticality set by the caller; `None`: the request's default. See [`Criticality`].
    pub criticality: Option<Criticality>,
    /// Receives the other node that answered.
    pub forwarding: Forwarding,
}

#[derive(Clone, Debug)]
pub struct CityConfig {
    /// Maximum batching delay of a shard; readings are delayed longer. Zero: none.
    pub linger_max: Duration,
    /// Devices in a district, without retired ones.
    pub district_devices_max: usize,
    /// Device actors on this node, for all shards together.
    pub device_actors_max: usize,
    /// Waiting requests per shard.
    pub inbox_requests_max: usize,
    /// Streams expire after this time without use.
    pub stream_age_max: Duration,
    /// Longest retention of facts.
    pub facts_age_max: Duration,
    /// The city's local time, by which services learn typical weeks. Nodes with different ones shift the learned values
    /// to and fro.
    pub time_zone: TimeZone,
    /// The services that it runs, beside that of alarms.
    pub services: Vec<Definition>,
    /// For drills only: the code for a device panics while any attribute of its twin has this reported number, and that for
    /// a district's service while any of its settings has it.
    pub poison: Option<f64>,
}

/// Counters of this node's device actors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeviceActorCounters {
    /// Current number of actors.
    pub active: u64,
    /// Actors that panicked or returned an error since the node started.
    pub failed: u64,
    /// Devices whose actor failed too often. It is not started again while this node leads their shard.
    pub quarantined: u64,
}

pub(crate) struct Inner {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) config: CityConfig,
    pub(crate) limits: Limits,
    pub(crate) catalog: watch::Receiver<Arc<Catalog>>,
    /// The highest cluster version whose built-in kinds are in the meta group.
    kinds_loaded: watch::Receiver<u32>,
    pub(crate) forecast: watch::Receiver<Arc<Forecast>>,
    explainer: watch::Sender<Arc<Explainer>>,
    pub(crate) mailboxes: Mailboxes,
    led: LedShards,
    /// Permits for device actors, shared by all shards of the node.
    pub(crate) actor_permits: Arc<Semaphore>,
    pub(crate) counters: NodeCounters,
    pub(crate) proposals: Arc<Proposals>,
    pub(crate) command_observer: OnceLock<CommandObserver>,
    refused: Refusals,
    forwarded: AtomicU64,
    is_memory_short: AtomicBool,
    tasks: TaskTracker,
    stop: CancellationToken,
}

/// The city on this node. Clones share it.
#[derive(Clone)]
pub struct City {
    inner: Arc<Inner>,
}

/// Methods return boxed futures, so they are compiled once, here, and not again in each crate that awaits them.
impl City {
    /// Starts the actors of every shard that this node leads, now and later, and loads the built-in kinds into the meta
    /// group. The peer handler must be passed to `Cluster::start` before: see [`PeerService`].
    pub fn start(cluster: Arc<Cluster>, peer_service: &PeerService, mut config: CityConfig) -> City {
        config.services.push(Definition::of::<Alarms>());
        let (tasks, stop) = (TaskTracker::new(), CancellationToken::new());
        let first = kinds::compile(&cluster.meta(), &Catalog::default());
        let (published, catalog) = watch::channel(first.unwrap_or_default());
        tasks.spawn(kinds::follow(cluster.meta_changes(), published, stop.clone()));
        let (loaded, kinds_loaded) = watch::channel(0);
        tasks.spawn(kinds::load_built_in(Arc::clone(&cluster), loaded, stop.clone()));
        let permit_count = config.device_actors_max.min(Semaphore::MAX_PERMITS);
        let limits = Limits {
            district_devices_max: u32::try_from(config.district_devices_max).unwrap_or(u32::MAX),
            stream_age_max: config.stream_age_max,
            facts_age_max: config.facts_age_max,
            ..Limits::default()
        };
        let (new_forecast, forecast) = watch::channel(Arc::new(Forecast::NONE));
        let is_of_city = |service: &&Definition| service.reach == Reach::City;
        let is_inactive = config.services.iter().filter(is_of_city).map(|service| (service.kind, false)).collect();
        let explainer = Explainer { is_inactive, ..Explainer::new(config.time_zone.clone()) };
        let inner = Arc::new(Inner {
            cluster,
            config,
            limits,
            catalog,
            kinds_loaded,
            forecast,
            explainer: watch::Sender::new(Arc::new(explainer)),
            mailboxes: Mailboxes::default(),
            led: LedShards::default(),
            actor_permits: Arc::new(Semaphore::new(permit_count)),
            counters: NodeCounters::default(),
            proposals: Arc::default(),
            command_observer: OnceLock::new(),
            refused: Refusals::default(),
            forwarded: AtomicU64::new(0),
            is_memory_short: AtomicBool::new(false),
            tasks,
            stop,
        });
        peer_service.open(&inner);
        inner.tasks.spawn(Arc::clone(&inner).keep_all());
        inner.tasks.spawn(Arc::clone(&inner).follow_forecast(new_forecast));
        City { inner }
    }

    /// Streams expire after this time without use.
    pub fn stream_age_max(&self) -> Duration {
        self.inner.config.stream_age_max
    }

    /// Busy gateway streams send their readings when the wall clock shows a multiple of this. Zero: they never wait.
    pub fn tick_period(&self) -> Duration {
        tick_period(self.inner.config.linger_max)
    }

    /// The most devices that a district may have, and the most records.
    pub fn district_devices_max(&self) -> u32 {
        self.inner.limits.district_devices_max
    }

    pub fn time_zone(&self) -> &TimeZone {
        &self.inner.config.time_zone
    }

    pub fn explainer(&self) -> Arc<Explainer> {
        self.inner.explainer.borrow().clone()
    }

    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.inner.cluster
    }

    /// The compiled catalog; follows changes in the meta group.
    pub fn catalog(&self) -> watch::Receiver<Arc<Catalog>> {
        self.inner.catalog.clone()
    }

    /// A catalog that is at least as new as the one by which `entries` were decided. A node can get a shard's entries
    /// before the kinds that they use. `NOT_LEADER`: it has not got them within some seconds.
    pub fn catalog_for<'a>(&'a self, entries: &'a [FeedEntry]) -> BoxFuture<'a, Result<Arc<Catalog>, Failure>> {
        Box::pin(self.inner.catalog_for(entries))
    }

    /// Adds a kind, or extends the existing one; one that never had a device may change in any way. `INVALID`: it
    /// breaks a rule, or changes what must stay.
    ///
    /// Dropping the future does not withdraw the kind.
    pub fn put_kind(&self, kind: Kind) -> BoxFuture<'_, Result<Kind, Failure>> {
        Box::pin(async move {
            let (inner, name) = (Arc::clone(&self.inner), kind.name.clone());
            // A dropped future must not leave a kind retired that is to be corrected.
            let put = self.inner.tasks.spawn(async move { inner.put_kind(kind).await });
            put.await.unwrap_or_else(|error| {
                let text = format!("whether kind `{name}` was put is unknown: {error}");
                Err(Failure::new(FailureReason::Unknown, text))
            })
        })
    }

    /// Removes a kind without devices from the catalog; [`Self::put_kind`] restores it. Idempotent. While its devices
    /// are counted, no new ones are registered.
    ///
    /// `IN_USE`: the kind has devices, whose number is in the text, and stays as it was. `UNKNOWN`: it may be removed,
    /// possibly although it has devices, until the removal is repeated or the kind is put again.
    ///
    /// Dropping the future does not withdraw the removal.
    pub fn delete_kind<'a>(&'a self, name: &'a str, context: CallContext) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async move {
            if !Kind::is_name(name) {
                return Err(Failure::invalid("name", format!("`{name}` is not a valid kind name")));
            }
            let (inner, kind) = (Arc::clone(&self.inner), name.to_owned());
            // A dropped future must not leave a kind retired that has devices.
            let removal = self.inner.tasks.spawn(async move { inner.delete_kind(&kind, context).await });
            removal.await.unwrap_or_else(|error| {
                let text = format!("whether kind `{name}` was removed is unknown: {error}");
                Err(Failure::new(FailureReason::Unknown, text))
            })
        })
    }

    /// Sets whether the process is short of memory. If it is, the shards that it leads refuse new devices and otherwise
    /// continue.
    pub fn set_memory_short(&self, is_short: bool) {
        self.inner.is_memory_short.store(is_short, Ordering::Relaxed);
    }

    /// The shard of an existing district.
    pub fn shard_of(&self, district: &str) -> Option<ShardId> {
        self.inner.cluster.meta().districts.get(district).copied()
    }

    /// The shard of `district`, created on first use.
    pub fn assign_district<'a>(&'a self, district: &'a str) -> BoxFuture<'a, Result<ShardId, Failure>> {
        Box::pin(async move {
            let name = DistrictName::new(district).map_err(|error| Failure::invalid("district", error.to_string()))?;
            match self.shard_of(name.district()) {
                Some(shard) => Ok(shard),
                None => {
                    let assigned = self.inner.cluster.assign_district(name.district()).await;
                    assigned.map_err(|error| kinds::failure_of(&error))
                }
            }
        })
    }

    /// Sends `request` to the shard's leader, here or one hop away. Retries `NOT_LEADER` with backoff and jitter until
    /// the deadline, but at most for a second if no other replica answers this node. Never retries `UNKNOWN` or
    /// `OVERLOADED`. Bounded-staleness reads and `ReadFeed` are answered by any suitable replica.
    ///
    /// Dropping the future does not withdraw the request.
    pub fn call(
        &self,
        request: message::ShardRequest,
        context: CallContext,
    ) -> BoxFuture<'_, Result<message::shard_reply::Reply, Failure>> {
        Box::pin(async move {
            if self.inner.stop.is_cancelled() {
                return Err(Failure::new(FailureReason::NotLeader, "the node is shutting down"));
            }
            self.inner.call(Box::new(request), context).await
        })
    }

    /// Drains `node`, or ends that: see [`Cluster::set_drained`]. Idempotent.
    pub fn drain(&self, node: NodeId, is_drained: bool, deadline: Duration) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move { self.inner.drain(node, is_drained, deadline).await })
    }

    /// `connection`, or the uncounted one until every node supports numbers of connections.
    pub fn counted(&self, connection: ConnectionNumber) -> ConnectionNumber {
        let is_known = self.inner.cluster.meta().version() >= CONNECTIONS_VERSION;
        if is_known { connection } else { ConnectionNumber::UNCOUNTED }
    }

    /// Delivers messages for `stream` to this node until the mailbox is dropped. Closes an older mailbox of the stream.
    pub fn open_mailbox(&self, stream: u128) -> StreamMailbox {
        self.inner.mailboxes.open(StreamId(stream))
    }

    /// Whether no other replica of `shard` answers this node. It then cannot serve the shard, unless a connection is
    /// just coming back.
    pub fn is_cut_off(&self, shard: ShardId) -> bool {
        self.inner.is_cut_off(shard)
    }

    /// Whether another replica of `shard` answers this node.
    pub fn reaches_another(&self, shard: ShardId) -> bool {
        self.inner.reaches_another(shard)
    }

    /// Entries of `shard` after `after`, from the local replica while it has them, otherwise from another one.
    pub fn feed(&self, shard: ShardId, after: LogIndex) -> CityFeed {
        CityFeed::new(Arc::clone(&self.inner), shard, after)
    }

    /// What the replicas of `shard` retain of its feed together, as far as they answer within `deadline`.
    pub fn feed_bounds(&self, shard: ShardId, deadline: Duration) -> BoxFuture<'_, Result<FeedBounds, Failure>> {
        Box::pin(async move { self.inner.feed_bounds(shard, tokio::time::Instant::now() + deadline).await })
    }

    /// The applied state of the local replica of `shard`; `None` without one.
    pub fn view(&self, shard: ShardId) -> Option<Arc<View<ShardState>>> {
        Some(self.inner.cluster.shard(shard)?.view::<ShardState>())
    }

    /// The shard's counters in the local replica.
    pub fn counters(&self, shard: ShardId) -> Option<ShardCounters> {
        Some(self.view(shard)?.state.counters())
    }

    /// Name `{district}/{device}` and kind of a device, retired or not, from the local replica.
    pub fn device_identity(&self, shard: ShardId, device: DeviceNumber) -> Option<(String, String)> {
        let view = self.view(shard)?;
        let (name, kind) = view.state.identity(device)?;
        Some((name.to_owned(), kind.to_owned()))
    }

    /// Counters of this node's device actors.
    pub fn device_actors(&self) -> DeviceActorCounters {
        let Inner { actor_permits, config, counters, .. } = &*self.inner;
        let cap = config.device_actors_max.min(Semaphore::MAX_PERMITS);
        DeviceActorCounters {
            active: cap.saturating_sub(actor_permits.available_permits()) as u64,
            failed: counters.failed.load(Ordering::Relaxed),
            quarantined: counters.quarantined.borrow().values().map(|devices| devices.len() as u64).sum(),
        }
    }

    /// The supervision tree of each shard that this node leads. A shard whose actors do not answer is marked as restarting.
    pub fn actors(&self) -> BoxFuture<'_, Vec<ActorStatus>> {
        Box::pin(self.inner.led.inspect())
    }

    /// Time that the services of each kind have computed on this node, and under `reader` the time for sorting readings.
    pub fn service_times(&self) -> BTreeMap<&'static str, Duration> {
        self.inner.counters.service_times.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Devices of `shard` that are quarantined here: they get no deliveries while this node leads the shard.
    pub fn quarantined(&self, shard: ShardId) -> Vec<DeviceNumber> {
        let quarantined = self.inner.counters.quarantined.borrow();
        quarantined.get(&shard).map(|devices| devices.iter().copied().collect()).unwrap_or_default()
    }

    /// Number of requests of `shard` that wait or are being committed; `None` if this node does not lead it.
    pub fn requests_waiting(&self, shard: ShardId) -> Option<usize> {
        Some(self.inner.led.get(shard)?.inbox.requests_waiting())
    }

    /// Requests that this node refused because of overload since it started.
    pub fn requests_refused(&self, criticality: Criticality) -> u64 {
        self.inner.refused.of(criticality)
    }

    /// Requests, steps and sweeps of this node's shards that panicked since it started. Each was answered as failed, or
    /// its readings were rejected.
    pub fn defects(&self) -> u64 {
        self.inner.counters.defects.load(Ordering::Relaxed)
    }

    /// Requests that this node forwarded since it started, counted once per node that was asked.
    pub fn requests_forwarded(&self) -> u64 {
        self.inner.forwarded.load(Ordering::Relaxed)
    }

    /// Calls `observer` with the outcome of each entry that a shard of this node proposes from now on. Only the first
    /// observer is used. It runs where entries are proposed, and must not block.
    pub fn observe_proposals(&self, observer: impl Fn(ProposalEnd) + Send + Sync + 'static) {
        if !self.inner.proposals.observe(Box::new(observer)) {
            tracing::warn!("the proposals were observed already");
        }
    }

    /// The same for each command that ends in a shard that this node leads, except in drill districts.
    pub fn observe_commands(&self, observer: impl Fn(CommandEnd) + Send + Sync + 'static) {
        if self.inner.command_observer.set(Box::new(observer)).is_err() {
            tracing::warn!("the commands were observed already");
        }
    }

    /// Entries that this node's shards have proposed and whose outcome is still open.
    pub fn proposals_pending(&self) -> usize {
        self.inner.proposals.pending()
    }

    /// Stops the actors of all shards and waits for their end. Pending requests are still answered, within limits.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.inner.stop.cancel();
            self.inner.tasks.close();
            self.inner.tasks.wait().await;
        })
    }
}

#[cfg(test)]
mod tests;
