//! The ractor actor around [`Router`]. It reads a shard's feed (the committed log entries), sends the events in batches
//! to the actors of the districts' services, and supervises those actors.
//!
//! In each turn, the reader reads until no more entries arrive. A service's actor gets a batch when one of its periods
//! begins, and otherwise once a second. A restarted actor gets the entries after its stored cursor again. A quarantined
//! actor does not, since one of those entries may cause its failure.
//!
//! A replica that was initialised from a snapshot lacks the entries since the services' last steps. The reader fetches
//! them from other replicas.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kvarter_cluster::{FeedError, FeedReader, LogIndex};
use kvarter_control::Reach;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, sleep, timeout};

use crate::ShardState;
use crate::message::FailureReason;
use crate::runtime::blocking::blocking;
use crate::runtime::city::{CityFeed, FeedEntry};
use crate::runtime::shard::{Inbox, ShardContext, ShardMessage};
use crate::runtime::supervision::{ActorStatus, Restarts, spawn_supervised};
use crate::service::district_actor::{Assignment, DistrictActor};
use crate::service::router::{Batch, InstanceId, Router};

/// Maximum number of entries in one read of the feed.
const ENTRIES_MAX: usize = 64;

/// Maximum time spent reading log entries before every service's actor gets a batch of events. A batch also prompts the
/// actor to store its state, if that is due.
const TURN_MAX: Duration = Duration::from_secs(1);

/// If the feed returns no entry within this time, the current burst of entries has ended. It is long enough to read
/// entries that already exist.
const BURST_GAP: Duration = Duration::from_millis(10);

/// Longest pause between two reads of the feed. Waking up for each entry would cost more than reading it.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Maximum number of event batches in the mailbox of a service's actor. Further events are buffered, and merged into
/// one batch.
const MAILBOX_MAX: usize = 2;

/// When this many events are buffered for the services' actors, reading of the log pauses until they catch up.
const BACKLOG_MAX: usize = 1_000_000;

/// Deadline for asking the other replicas which entries they have.
const BOUNDS_DEADLINE: Duration = Duration::from_secs(5);

/// Services wait this long for entries from another replica, and then continue without them.
const FETCH_DEADLINE: Duration = Duration::from_secs(15);

pub(crate) enum ReaderMessage {
    Read,
    /// Asks for the status of the services' actors. They are added to the given tree of the shard's actors, below its
    /// last child (this reader), and the tree is sent back.
    Inspect(ActorStatus, oneshot::Sender<ActorStatus>),
}

pub(crate) struct ReaderActor;

pub(crate) struct Reading {
    ctx: Arc<ShardContext>,
    myself: ActorRef<ReaderMessage>,
    inbox: Inbox,
    router: Router,
    feed: FeedReader<ShardState>,
    children: BTreeMap<InstanceId, Child>,
    /// The permit that lets one service of the shard decide at a time. See [`Assignment`].
    turn: Arc<Semaphore>,
    /// When any service instance last entered a new decision period.
    new_period: Instant,
    /// When the actors of all services were last sent a batch of events.
    sent_to_all: Instant,
    /// Whether the reader has read any entries since it started.
    has_read: bool,
    /// The last entry that came from another replica.
    fetched: Option<LogIndex>,
}

#[derive(Default)]
struct Child {
    /// The service's actor, or `None` after a failure until it is restarted.
    actor: Option<ActorRef<Batch>>,
    mailbox: Arc<AtomicUsize>,
    restarts: Restarts,
}

impl Actor for ReaderActor {
    type Msg = ReaderMessage;
    type State = Reading;
    /// The shard's context, and its actor, which is the supervisor.
    type Arguments = (Arc<ShardContext>, ActorRef<ShardMessage>);

    async fn pre_start(
        &self,
        myself: ActorRef<ReaderMessage>,
        (ctx, shard): Self::Arguments,
    ) -> Result<Reading, ActorProcessingErr> {
        let services =
            ctx.city.config.services.iter().filter(|service| service.reach == Reach::District).cloned().collect();
        let view = ctx.handle.view::<ShardState>();
        let router = blocking(|| Router::new(services, &view.state, view.applied)).await;
        myself.send_message(ReaderMessage::Read)?;
        Ok(Reading {
            feed: ctx.handle.feed(router.position()),
            inbox: ctx.inbox(shard),
            router,
            children: BTreeMap::new(),
            turn: Arc::new(Semaphore::new(1)),
            new_period: Instant::now(),
            sent_to_all: Instant::now(),
            has_read: false,
            fetched: None,
            myself,
            ctx,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<ReaderMessage>,
        message: ReaderMessage,
        reading: &mut Reading,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            ReaderMessage::Read if reading.read().await => {
                reading.send_batches();
                reading.restart_due();
                myself.send_message(ReaderMessage::Read)?;
            }
            ReaderMessage::Read => myself.stop(None),
            ReaderMessage::Inspect(mut shard, reply) => {
                if let Some(own) = shard.children.last_mut() {
                    own.children = reading.statuses();
                }
                // A send error is ignored, since the caller may have stopped waiting.
                drop(reply.send(shard));
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<ReaderMessage>,
        event: SupervisionEvent,
        reading: &mut Reading,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorTerminated(actor, ..) => reading.on_end(actor.get_id(), None),
            SupervisionEvent::ActorFailed(actor, error) => reading.on_end(actor.get_id(), Some(&error.to_string())),
            SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => {}
        }
        Ok(())
    }
}

impl Reading {
    /// Reads the feed until no more entries arrive, or `TURN_MAX` has passed. Returns `false` if the replica has
    /// stopped.
    async fn read(&mut self) -> bool {
        if self.router.backlog() >= BACKLOG_MAX {
            sleep(BURST_GAP).await;
            return true;
        }
        let began = Instant::now();
        let until_regular = TURN_MAX.saturating_sub(self.sent_to_all.elapsed());
        let mut wait = if self.router.due_instances().is_empty() { until_regular.max(BURST_GAP) } else { BURST_GAP };
        while let Ok(entries) = timeout(wait, self.feed.next(ENTRIES_MAX)).await {
            match entries {
                Ok(entries) => {
                    let entries: Vec<FeedEntry> = entries.into_iter().map(FeedEntry::from).collect();
                    self.route(&entries).await;
                    if entries.len() < ENTRIES_MAX {
                        sleep(self.pause()).await;
                    }
                }
                Err(error @ (FeedError::Gone { .. } | FeedError::Storage { .. })) => self.fetch(&error).await,
                Err(FeedError::Stopped { .. }) => return false,
            }
            if began.elapsed() >= TURN_MAX || self.router.backlog() >= BACKLOG_MAX {
                break;
            }
            wait = BURST_GAP;
        }
        true
    }

    async fn route(&mut self, entries: &[FeedEntry]) {
        let catalog = match self.ctx.city.catalog_for(entries).await {
            Ok(catalog) => catalog,
            Err(failure) => {
                tracing::warn!(shard = %self.ctx.handle.id(), failure.message, "services wait for the catalog");
                self.feed = self.ctx.handle.feed(self.router.position());
                return sleep(PAUSE_MAX).await;
            }
        };
        let began = Instant::now();
        let view = self.ctx.handle.view::<ShardState>();
        let periods = self.router.new_periods();
        for entry in entries {
            self.router.read(entry.index, &entry.facts, &view.state, &catalog);
        }
        if self.router.new_periods() > periods {
            self.new_period = began;
        }
        self.has_read = true;
        self.ctx.city.counters.add_service_time("reader", began.elapsed());
    }

    /// Returns the pause between two reads of the feed, which is a small fraction of the shortest service period. It is
    /// shorter right after a new period has begun, because in a simulation periods pass quickly and the simulator waits
    /// for each decision.
    fn pause(&self) -> Duration {
        let period = self.children.keys().map(|id| self.router.definition(*id).period).min();
        let pause = period.map_or(PAUSE_MAX, |period| (period / 600).clamp(BURST_GAP, PAUSE_MAX));
        pause.min(self.new_period.elapsed() / 8)
    }

    /// Reads the next entries from another replica, after the local one has failed with `error`. Entries that no
    /// replica has are skipped.
    async fn fetch(&mut self, error: &FeedError) {
        let after = self.feed.position();
        // First ask which entries the replicas still have. Reading the feed would wait a long time for a replica that
        // is down, and no service would decide meanwhile.
        if self.fetched.take() != Some(after)
            && let FeedError::Gone { shard, first } = *error
        {
            let bounds = self.ctx.city.feed_bounds(shard, Instant::now() + BOUNDS_DEADLINE).await;
            let first = bounds.map_or(first, |bounds| bounds.first.min(first));
            if first.0 > after.0 + 1 {
                return self.skip(&FeedError::Gone { shard, first });
            }
        }
        let mut feed = CityFeed::new(Arc::clone(&self.ctx.city), self.ctx.handle.id(), after);
        match timeout(FETCH_DEADLINE, feed.next()).await {
            Ok(Ok(entries)) => {
                // Wait for the local replica to apply the fetched entries, since their devices are looked up in the
                // local state.
                self.ctx.handle.wait_until_applied(feed.position()).await;
                self.fetched = Some(feed.position());
                self.feed = self.ctx.handle.feed(feed.position());
                self.route(&entries).await;
            }
            // Some entries were purged in the meantime. The next attempt finds out how many.
            Ok(Err(failure)) if failure.reason() == FailureReason::Gone => sleep(PAUSE_MAX).await,
            Ok(Err(_)) | Err(_) => self.skip(error),
        }
    }

    /// Skips entries that cannot be read. Restarting the reader would not help, since they would still be unreadable.
    fn skip(&mut self, error: &FeedError) {
        tracing::warn!(shard = %self.ctx.handle.id(), %error, "services skip unreadable entries");
        let (index, is_loss) = match error {
            // Entries that are missing before the first read are not reported as lost. A log that was restored from a
            // backup always lacks the entries since the services last stored their state.
            FeedError::Gone { first, .. } => (LogIndex(first.0 - 1), self.has_read),
            _ => (self.ctx.handle.applied(), true),
        };
        self.router.skip_to(index, is_loss, &self.ctx.handle.view::<ShardState>().state);
        self.feed = self.ctx.handle.feed(self.router.position());
    }

    fn send_batches(&mut self) {
        let is_for_all = self.sent_to_all.elapsed() >= TURN_MAX;
        if is_for_all {
            self.sent_to_all = Instant::now();
        }
        let instances = if is_for_all { self.router.instances() } else { self.router.due_instances() };
        for id in instances {
            let is_new = !self.children.contains_key(&id);
            if is_new && self.router.has_only_own_kinds(id, &self.ctx.city.catalog.borrow()) {
                self.router.suspend(id);
                continue;
            }
            if is_new {
                self.start(id);
            }
            let child = &self.children[&id];
            let Some(actor) = &child.actor else {
                self.router.suspend(id);
                continue;
            };
            if child.mailbox.load(Ordering::Relaxed) < MAILBOX_MAX {
                child.mailbox.fetch_add(1, Ordering::Relaxed);
                // A send error is ignored: if the actor has ended, supervision reports that, and its replacement gets
                // the events again.
                drop(actor.send_message(self.router.batch(id)));
            }
        }
    }

    fn restart_due(&mut self) {
        let now = self.ctx.now();
        let due = self.children.iter().filter(|(_, child)| child.actor.is_none() && child.restarts.is_due(now));
        for id in due.map(|(id, _)| *id).collect::<Vec<_>>() {
            let position = self.router.position();
            if self.children[&id].restarts.is_quarantined() {
                self.router.resume_here(id);
            } else {
                self.router.resume(id, &self.ctx.handle.view::<ShardState>().state);
            }
            if self.router.position() != position {
                self.feed = self.ctx.handle.feed(self.router.position());
            }
            self.start(id);
        }
    }

    fn start(&mut self, id: InstanceId) {
        let child = self.children.entry(id).or_default();
        child.mailbox = Arc::default();
        let assignment = Assignment {
            ctx: Arc::clone(&self.ctx),
            inbox: self.inbox.clone(),
            definition: self.router.definition(id).clone(),
            name: self.router.name(id),
            start: self.router.seen(id),
            is_quarantined: child.restarts.is_quarantined(),
            mailbox: Arc::clone(&child.mailbox),
            turn: Arc::clone(&self.turn),
        };
        let now = self.ctx.now();
        child.restarts.on_start(now);
        match spawn_supervised(DistrictActor, assignment, self.myself.get_cell()) {
            Ok(actor) => child.actor = Some(actor),
            Err(error) => child.restarts.on_failure(&error.to_string(), now, self.ctx.random()),
        }
    }

    /// Handles the end of a service's actor. `failure` is `None` if the actor ended normally after retiring its
    /// service.
    fn on_end(&mut self, actor: ActorId, failure: Option<&str>) {
        let is_it = |child: &Child| child.actor.as_ref().is_some_and(|known| known.get_id() == actor);
        let Some((id, child)) = self.children.iter_mut().find(|(_, child)| is_it(child)) else { return };
        let id = *id;
        child.actor = None;
        self.router.suspend(id);
        if let Some(reason) = failure {
            child.restarts.on_failure(reason, self.ctx.now(), self.ctx.random());
            tracing::warn!(service = self.router.name(id), reason, "a service's actor failed");
        } else if !self.router.is_needed(id) {
            // The actor has retired its service, so forget it. If a new device has arrived meanwhile and needs the
            // service, it stays in `children` instead, and its actor is started again.
            self.children.remove(&id);
        }
    }

    fn statuses(&self) -> Vec<ActorStatus> {
        let status = |(id, child): (&InstanceId, &Child)| ActorStatus {
            mailbox: if child.actor.is_some() { child.mailbox.load(Ordering::Relaxed) } else { 0 },
            ..child.restarts.status(self.router.name(*id), child.actor.is_some())
        };
        let mut statuses: Vec<_> = self.children.iter().map(status).collect();
        statuses.sort_by(|one, other| one.name.cmp(&other.name));
        statuses
    }
}
