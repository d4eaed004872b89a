//! `City` is a node's entry point to the twins of all shards. Start at [`City::start`].
//!
//! It supervises an actor for each shard that this node leads. [`City::call`] sends a request to a node that can answer
//! it (`call`, `answer`), [`PeerService`] answers other nodes, [`City::feed`] reads committed facts, and
//! [`City::open_mailbox`] receives deliveries for devices. Deliberately not here: decisions on requests, which
//! [`crate::Decider`] makes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use jiff::tz::TimeZone;
use kvarter_access::Rights;
use kvarter_cluster::{Cluster, LogIndex, NodeId, ShardId, View};
use kvarter_conventions::DistrictName;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SetOnce, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::alarms::Alarms;
use crate::message::{self, Failure, FailureReason};
use crate::runtime::shard::{CommandEnd, CommandObserver, NodeCounters, ProposalEnd, Proposals, Refusals, tick_period};
use crate::runtime::supervision::ActorStatus;
use crate::twins::explainer::Explainer;
use crate::{Catalog, Criticality, DeviceNumber, Kind, Limits, ShardCounters, ShardState, StreamId};
use kvarter_control::{Definition, Forecast, Reach};

mod answer;
mod barrier;
mod call;
mod feed;
mod forecast;
mod forward_queue;
mod forwarding;
mod identity;
mod kinds;
mod mailbox;
mod moves;
mod orphans;
mod peer_service;
mod remote_feed;
mod shard_supervisor;
mod town;
mod upgrade;
mod writes;

pub use feed::{CityFeed, FeedBounds, FeedEntry};
pub use forwarding::Forwarding;
pub(crate) use mailbox::{Mailboxes, OLD_EPOCH, PAST_DEADLINE, WRITTEN};
pub use mailbox::{StreamDelivery, StreamMailbox};
pub use peer_service::PeerService;
pub use writes::Writes;

use forward_queue::ForwardQueues;
pub(crate) use kinds::failure_of;
use remote_feed::RemoteFeeds;
use shard_supervisor::LedShards;

/// What accompanies a request to a shard, such as its deadline and the caller's identity.
#[derive(Clone, Debug, Default)]
pub struct CallContext {
    /// How long the caller waits.
    pub deadline: Duration,
    /// The authenticated subject, which is recorded in the facts of the request. Empty if the cluster itself calls.
    pub caller: String,
    /// The caller's permissions. `None` allows everything.
    pub rights: Option<Rights>,
    /// W3C trace context, empty when there is none.
    pub traceparent: String,
    /// How important the request is: under overload, less critical requests are refused first. `None` uses the default
    /// for that type of request.
    pub criticality: Option<Criticality>,
    /// Records which other node answered, if the request was forwarded.
    pub forwarding: Forwarding,
    /// Records whether a request with this context, or with a clone of it, may have been applied.
    pub writes: Writes,
}

#[derive(Clone, Debug)]
pub struct CityConfig {
    /// How long a shard may delay a request so that it shares a log entry with others. Readings may wait a multiple of
    /// this. Zero disables the delay.
    pub linger_max: Duration,
    /// Maximum number of devices in a district, not counting retired ones.
    pub district_devices_max: usize,
    /// Maximum number of device actors on this node, for all shards together.
    pub device_actors_max: usize,
    /// Maximum number of waiting requests per shard.
    pub inbox_requests_max: usize,
    /// Streams expire after this time without use.
    pub stream_age_max: Duration,
    /// The longest time for which a shard's log retains its entries.
    pub facts_age_max: Duration,
    /// The city's time zone, in which services learn their weekly profiles. If nodes have different zones, the learned
    /// values shift with each change of leader.
    pub time_zone: TimeZone,
    /// The services that the city runs in addition to the alarm service.
    pub services: Vec<Definition>,
    /// Injects panics, for drills only. The code for a device panics while any attribute of its twin reports this
    /// number, and the code for a district's service panics while any of its settings has it.
    pub poison: Option<f64>,
}

/// Counters of this node's device actors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeviceActorCounters {
    /// Current number of actors.
    pub active: u64,
    /// Actors that panicked or returned an error since the node started.
    pub failed: u64,
    /// Devices whose actor failed too often. Such an actor is not restarted while this node leads the device's shard.
    pub quarantined: u64,
}

pub(crate) struct Inner {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) config: CityConfig,
    pub(crate) limits: Limits,
    pub(crate) catalog: watch::Receiver<Arc<Catalog>>,
    /// Each cluster version has its own built-in device kinds. This is the highest version whose kinds have been stored
    /// in the meta group, the Raft group for cluster-wide data.
    kinds_loaded: watch::Receiver<u32>,
    /// Set once the start-up barrier is open (`city/barrier.rs`).
    barrier: SetOnce<()>,
    pub(crate) forecast: watch::Receiver<Arc<Forecast>>,
    explainer: watch::Sender<Arc<Explainer>>,
    pub(crate) mailboxes: Mailboxes,
    led: LedShards,
    remote_feeds: RemoteFeeds,
    /// Permits for device actors, shared by all shards of the node.
    pub(crate) actor_permits: Arc<Semaphore>,
    pub(crate) counters: NodeCounters,
    pub(crate) proposals: Arc<Proposals>,
    pub(crate) command_observer: OnceLock<CommandObserver>,
    refused: Refusals,
    forward_queues: ForwardQueues,
    forwarded: AtomicU64,
    is_memory_short: AtomicBool,
    tasks: TaskTracker,
    stop: CancellationToken,
}

/// A node's handle to the twins of all shards. Clones share the same state.
#[derive(Clone)]
pub struct City {
    pub(crate) inner: Arc<Inner>,
}

/// Methods return boxed futures, so they are compiled once, here, and not again in each crate that awaits them.
impl City {
    /// Loads the built-in kinds into the meta group, and then starts the actors of every shard that this node leads, now
    /// and later. The peer handler must be passed to `Cluster::start` before: see [`PeerService`].
    pub fn start(cluster: Arc<Cluster>, peer_service: &PeerService, mut config: CityConfig) -> City {
        config.services.push(Definition::of::<Alarms>());
        let (tasks, stop) = (TaskTracker::new(), CancellationToken::new());
        let empty = Catalog::default().in_zone(config.time_zone.clone());
        let first = kinds::compile(&cluster.meta(), &empty);
        let (published, catalog) = watch::channel(first.unwrap_or_else(|| Arc::new(empty)));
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
            barrier: SetOnce::new(),
            forecast,
            explainer: watch::Sender::new(Arc::new(explainer)),
            mailboxes: Mailboxes::default(),
            led: LedShards::default(),
            remote_feeds: RemoteFeeds::default(),
            actor_permits: Arc::new(Semaphore::new(permit_count)),
            counters: NodeCounters::default(),
            proposals: Arc::default(),
            command_observer: OnceLock::new(),
            refused: Refusals::default(),
            forward_queues: ForwardQueues::default(),
            forwarded: AtomicU64::new(0),
            is_memory_short: AtomicBool::new(false),
            tasks,
            stop,
        });
        peer_service.open(&inner);
        let city = City { inner: Arc::clone(&inner) };
        inner.tasks.spawn(Arc::clone(&inner).open_barrier());
        inner.tasks.spawn(city.after_barrier(Arc::clone(&inner).keep_all()));
        inner.tasks.spawn(city.after_barrier(Arc::clone(&inner).follow_forecast(new_forecast)));
        city
    }

    /// Streams expire after this time without use.
    pub fn stream_age_max(&self) -> Duration {
        self.inner.config.stream_age_max
    }

    /// Busy gateway streams send their readings when the wall clock reaches a multiple of this period. If it is zero,
    /// they send without waiting.
    pub fn tick_period(&self) -> Duration {
        tick_period(self.inner.config.linger_max)
    }

    /// Maximum number of devices in a district. The same limit applies separately to its records.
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

    /// The catalog of all device kinds. It is updated whenever a kind changes.
    pub fn catalog(&self) -> watch::Receiver<Arc<Catalog>> {
        self.inner.catalog.clone()
    }

    /// Returns a catalog that is at least as new as the one with which `entries` were decided. A node can receive a
    /// shard's entries before the kinds that they use. Fails with `NOT_LEADER` if the kinds do not arrive within a few
    /// seconds.
    pub fn catalog_for<'a>(&'a self, entries: &'a [FeedEntry]) -> BoxFuture<'a, Result<Arc<Catalog>, Failure>> {
        Box::pin(self.inner.catalog_for(entries))
    }

    /// Adds a kind, or extends the existing one. A kind that never had a device may change in any way. Fails with
    /// `INVALID` if the kind breaks a rule or makes an incompatible change. Correcting a kind takes two writes, so
    /// after a failure `writes` says whether the first may be applied.
    ///
    /// Dropping the future does not withdraw the kind.
    pub fn put_kind(&self, kind: Kind, writes: Writes) -> BoxFuture<'_, Result<Kind, Failure>> {
        Box::pin(async move {
            let (inner, name) = (Arc::clone(&self.inner), kind.name.clone());
            // While an existing kind is being corrected, it is temporarily marked as removed. The work runs in its own
            // task, so that a dropped future cannot leave that mark in place.
            let put = self.inner.tasks.spawn(async move { inner.put_kind(kind, &writes).await });
            put.await.unwrap_or_else(|error| {
                let text = format!("whether kind `{name}` was put is unknown: {error}");
                Err(Failure::new(FailureReason::Unknown, text))
            })
        })
    }

    /// Removes a kind that has no devices from the catalog; [`Self::put_kind`] restores it. Idempotent. While this call
    /// checks for devices of the kind, no new ones can be registered.
    ///
    /// Fails with `IN_USE` if the kind has devices; the message gives their number, and the kind is unchanged. After a
    /// failure with `UNKNOWN`, the kind may be left removed even though it has devices. To repair that, repeat this
    /// call or put the kind again.
    ///
    /// Dropping the future does not withdraw the removal.
    pub fn delete_kind<'a>(&'a self, name: &'a str, context: CallContext) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async move {
            if !Kind::is_name(name) {
                return Err(Failure::invalid("name", format!("`{name}` is not a valid kind name")));
            }
            let (inner, kind) = (Arc::clone(&self.inner), name.to_owned());
            // The kind is marked as removed before its devices are counted, and is restored if it has any. The work
            // runs in its own task, so that a dropped future cannot stop between those two steps.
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

    /// Sends `request` to the shard's leader, here or elsewhere. Retries `NOT_LEADER` with backoff and jitter until
    /// the deadline, but at most for a second if this node is cut off or stranded. Never retries `UNKNOWN` or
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

    /// Starts or ends draining `node`: see [`Cluster::set_drained`]. Idempotent.
    pub fn drain(&self, node: NodeId, is_drained: bool, deadline: Duration) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move { self.inner.drain(node, is_drained, deadline).await })
    }

    /// Delivers messages for `stream` to this node until the mailbox is dropped. Closes an older mailbox of the stream.
    pub fn open_mailbox(&self, stream: u128) -> StreamMailbox {
        self.inner.mailboxes.open(StreamId(stream))
    }

    /// Whether no other replica of `shard` answers this node. The node then cannot serve the shard, unless a connection
    /// is just being restored.
    pub fn is_cut_off(&self, shard: ShardId) -> bool {
        self.inner.is_cut_off(shard)
    }

    /// Whether this node reaches no leader of `shard`, while another node might.
    pub fn is_stranded(&self, shard: ShardId) -> bool {
        self.inner.is_stranded(shard)
    }

    /// Entries of `shard` after `after`, from the local replica while it has them, otherwise from another one.
    pub fn feed(&self, shard: ShardId, after: LogIndex) -> CityFeed {
        CityFeed::new(Arc::clone(&self.inner), shard, after)
    }

    /// Waits until a subscriber of `shard` may ask another replica about the devices in its entries. All subscribers
    /// get an entry at the same time, so their requests would otherwise crowd out the other forwarded ones.
    pub fn feed_lookup_turn(&self, shard: ShardId) -> BoxFuture<'_, OwnedSemaphorePermit> {
        Box::pin(async move { self.inner.remote_feed(shard).lookup_turn().await })
    }

    /// The range of the feed of `shard` that its replicas retain together. Only replicas that answer within `deadline`
    /// are counted.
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

    /// Compute time on this node for each kind of service. The entry `reader` is the time spent distributing readings
    /// to the services.
    pub fn service_times(&self) -> BTreeMap<&'static str, Duration> {
        self.inner.counters.service_times.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The devices of `shard` whose actors have failed too often on this node. They are sent no commands or desired
    /// values while this node leads the shard.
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

    /// Number of panics in this node's shards since it started, while handling a request, committing a service's
    /// decisions or checking for expired data. The affected request was answered as failed, or its readings were
    /// rejected.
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

    /// Calls `observer` for each command that ends in a shard that this node leads, except in drill districts. Only the
    /// first observer is used, and it must not block.
    pub fn observe_commands(&self, observer: impl Fn(CommandEnd) + Send + Sync + 'static) {
        if self.inner.command_observer.set(Box::new(observer)).is_err() {
            tracing::warn!("the commands were observed already");
        }
    }

    /// Number of entries that this node's shards have proposed and whose outcome is not known yet.
    pub fn proposals_pending(&self) -> usize {
        self.inner.proposals.pending()
    }

    /// Stops the actors of all shards and waits for their end. They get a few seconds to answer their pending requests.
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
