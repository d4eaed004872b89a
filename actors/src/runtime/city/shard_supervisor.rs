//! Runs an actor for every shard that this node leads, from the moment the node is ready to act as leader until it
//! loses the leadership.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use futures::future::join_all;
use kvarter_cluster::{Leadership, ShardHandle, ShardId, Term};
use kvarter_conventions::Backoff;
use ractor::{Actor, ActorRef};
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::alarms::conditions::Notes;
use crate::runtime::city::Inner;
use crate::runtime::shard::{Admission, Confirmations, Inbox, InboxBounds, ShardActor, ShardContext, ShardMessage};
use crate::runtime::supervision::{ActorState, ActorStatus};

/// The `tracing` target of this module's log lines. It must not change, since operators may name it in
/// `telemetry.log_filter`.
const LOG_TARGET: &str = "kvarter_actors::city::keeper";

/// Maximum total size of the requests queued at one shard, in bytes.
const INBOX_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum time that a request should wait in a shard's inbox. It is well below the callers' default timeout of 3 s, so
/// that they get a refusal instead of an unknown outcome.
const INBOX_WAIT_MAX: Duration = Duration::from_secs(1);

/// Time that a stopping shard actor gets to answer pending requests. The outcome of any that remain is unknown.
const END_MAX: Duration = Duration::from_secs(3);

/// Time that a shard's actors get to report their status. The actor that reads the log for services can only answer
/// between two rounds of reading.
const INSPECT_MAX: Duration = Duration::from_millis(2_500);

/// Delay before an actor that ended by itself is started again in the same leadership.
const RESTART_BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(10) };

/// A handle through which requests reach a shard that this node leads.
#[derive(Clone)]
pub(crate) struct LedShard {
    pub(crate) inbox: Inbox,
    pub(crate) confirmations: Confirmations,
    /// What the last scan for alarm conditions has cached for the next one. A scan takes the cache out while it runs,
    /// so a scan that panics leaves nothing half-updated.
    pub(crate) notes: Arc<Mutex<Notes>>,
    actor: ActorRef<ShardMessage>,
}

/// The shards that this node leads now.
#[derive(Default)]
pub(crate) struct LedShards {
    shards: RwLock<BTreeMap<ShardId, LedShard>>,
}

impl LedShards {
    pub(crate) fn get(&self, shard: ShardId) -> Option<LedShard> {
        self.shards.read().unwrap_or_else(PoisonError::into_inner).get(&shard).cloned()
    }

    pub(super) async fn inspect(&self) -> Vec<ActorStatus> {
        let shards = self.shards.read().unwrap_or_else(PoisonError::into_inner).clone();
        let statuses = shards.into_iter().map(|(shard, led)| async move {
            let (tx, rx) = oneshot::channel();
            // A send error is ignored: if the actor has ended, no answer arrives, and that case is handled below.
            drop(led.actor.send_message(ShardMessage::Inspect(tx)));
            let answer = timeout(INSPECT_MAX, rx).await.ok().and_then(Result::ok);
            let status = answer.unwrap_or_else(|| ActorStatus {
                state: ActorState::Restarting,
                last_failure: "its actors do not answer".to_owned(),
                ..ActorStatus::default()
            });
            ActorStatus { name: format!("shard-{}", shard.0), mailbox: led.inbox.requests_waiting(), ..status }
        });
        join_all(statuses).await
    }

    fn insert(&self, shard: ShardId, led: LedShard) {
        self.shards.write().unwrap_or_else(PoisonError::into_inner).insert(shard, led);
    }

    fn remove(&self, shard: ShardId) {
        self.shards.write().unwrap_or_else(PoisonError::into_inner).remove(&shard);
    }
}

impl Inner {
    /// Runs an actor for each shard whenever this node is the shard's leader, until the node shuts down.
    pub(crate) async fn keep_all(self: Arc<Self>) {
        let mut placements = self.cluster.shards();
        let mut kept: BTreeMap<ShardId, ShardHandle> = BTreeMap::new();
        loop {
            let placed = placements.borrow_and_update().clone();
            for (shard, handle) in &placed {
                // Compare the handles, since a replica may have been removed from this node and added again since the
                // last check.
                if !kept.get(shard).is_some_and(|before| before.is_same(handle)) {
                    self.tasks.spawn(Arc::clone(&self).keep(handle.clone()));
                }
            }
            kept = placed;
            match self.stop.run_until_cancelled(placements.changed()).await {
                Some(Ok(())) => {}
                Some(Err(_)) | None => return,
            }
        }
    }

    /// Runs the shard's actor whenever this replica is the leader. Returns when the replica or the city stops.
    async fn keep(self: Arc<Self>, handle: ShardHandle) {
        let mut leadership = handle.leadership();
        let mut failures = 0;
        loop {
            let ready = async { leadership.wait_for(|known| known.is_ready).await.map(|known| known.term) };
            let Some(Ok(term)) = self.stop.run_until_cancelled(ready).await else { return };
            if !self.lead(&handle, term, &mut leadership).await {
                failures = 0;
                continue;
            }
            // If Raft refuses a proposal, the actor ends before this node learns that it has lost the leadership. So
            // wait a while, and restart the actor only if this node is still the leader.
            failures += 1;
            let delay = RESTART_BACKOFF.delay(failures, self.cluster.ports().random.next_u64());
            let deposed = timeout(delay, leadership.wait_for(|known| is_over(known, term)));
            match self.stop.run_until_cancelled(deposed).await {
                Some(Err(_elapsed)) => {
                    tracing::warn!(target: LOG_TARGET, shard = %handle.id(), term = term.0, failures, "the shard's actor ended; starting it again");
                }
                Some(Ok(_)) | None => failures = 0,
            }
        }
    }

    /// Runs the shard's actor during the leadership of `term`. Returns `true` if the actor ended before the leadership
    /// did.
    async fn lead(
        self: &Arc<Self>,
        handle: &ShardHandle,
        term: Term,
        leadership: &mut watch::Receiver<Leadership>,
    ) -> bool {
        let (tasks, stop) = (TaskTracker::new(), CancellationToken::new());
        let requests_max = self.config.inbox_requests_max;
        let bounds = InboxBounds { requests_max, bytes_max: INBOX_BYTES_MAX, wait_max: INBOX_WAIT_MAX };
        let ctx = Arc::new(ShardContext {
            handle: handle.clone(),
            term,
            city: Arc::clone(self),
            admission: Arc::new(Admission::new(bounds)),
            tasks: tasks.clone(),
            stop: stop.clone(),
            _in_use: self.tasks.token(),
        });
        // The heartbeat (pulse) that detects a hanging actor is kept until the actor has fully stopped, since a hanging
        // shutdown would block the next leadership.
        let pulse = self.cluster.pulse(format!("the actor of {}", handle.id()));
        let (actor, mut ended) = match ShardActor::spawn(None, ShardActor(pulse.clone()), Arc::clone(&ctx)).await {
            Ok(spawned) => spawned,
            Err(error) => {
                tracing::error!(target: LOG_TARGET, shard = %handle.id(), %error, "the shard's actor did not start");
                return true;
            }
        };
        tracing::info!(target: LOG_TARGET, shard = %handle.id(), term = term.0, "leading");
        let inbox = ctx.inbox(actor.clone());
        let confirmations = Confirmations::start(handle.clone(), &tasks, stop.clone());
        self.led.insert(handle.id(), LedShard { inbox, confirmations, notes: Arc::default(), actor: actor.clone() });
        tasks.spawn(super::moves::follow_up::run(Arc::clone(&ctx)));
        let ended_by_itself = tokio::select! {
            () = self.stop.cancelled() => false,
            _ = leadership.wait_for(|known| is_over(known, term)) => false,
            _ = &mut ended => true,
        };
        self.led.remove(handle.id());
        if !ended_by_itself {
            end(&actor, ended).await;
        }
        stop.cancel();
        tasks.close();
        tasks.wait().await;
        tracing::info!(target: LOG_TARGET, shard = %handle.id(), term = term.0, "no longer leading");
        ended_by_itself
    }
}

fn is_over(known: &Leadership, term: Term) -> bool {
    !known.is_ready || known.term != term
}

/// Stops the shard's actor. It gets a limited time to answer its pending requests, and is then killed.
async fn end(actor: &ActorRef<ShardMessage>, mut ended: tokio::task::JoinHandle<()>) {
    let sent = actor.send_message(ShardMessage::Depose);
    if sent.is_err() || timeout(END_MAX, &mut ended).await.is_err() {
        actor.kill();
        // The only possible error is a panic, which the actor's own supervision has already handled.
        drop(ended.await);
    }
}
