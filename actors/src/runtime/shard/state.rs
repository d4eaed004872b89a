//! The write path of a shard: collects requests into batches, and decides, proposes and answers one batch at a time.
//! Pure.
//!
//! ```text
//!  Submitted ─► queue ──close──► decide ─┬─ facts ────► Propose ─► Committed ─┬─► answers, effects
//!                 ▲                      └─ no facts ─► Confirm ─► Confirmed ─┘        │
//!                 └───────── the next batch gathers, and waits as `pace` says ◄────────┘
//! ```
//! A leadership starts with a separate entry, `LeadershipBegan`. Such an entry is also written after a proposal with an
//! unknown outcome. The uncertain entry is either before it in the log or will never be committed, so deciding is safe
//! again once `LeadershipBegan` is applied.
//!
//! Work that panics while it is decided does not stop the shard: [`batch`] continues as if that work had never arrived.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{LogIndex, NodeId, Timestamp};
use kvarter_conventions::time::SECOND_US;
use prost::Message;
use tokio::time::Instant;

use crate::message::{self, shard_reply::Reply};
use crate::runtime::shard::defect::Defect;
use crate::runtime::shard::pace::{Pace, Urgency};
use crate::twins::decide::{Holders, has_unlimited_personal, outdated_services};
use crate::{Catalog, Decider, DeviceNumber, Effect, Epoch, Limits, ShardState};

mod batch;

use batch::Batch;

/// Delay before `LeadershipBegan` is proposed again after a proposal with an unknown outcome.
const BEGIN_RETRY: Duration = Duration::from_millis(200);

/// Maximum number of facts (changes of state) that one check for expired data may write, so that its log entry stays
/// small.
const SWEEP_FACTS_MAX: usize = 1_000;

/// How often the leader searches for desired values whose service has stopped running, and for personal data that still
/// needs an expiry time.
const ABANDONED_INTERVAL_US: i64 = 10 * SECOND_US;

/// Maximum number of panics while one log entry is built. After each panic, the requests that are already in the entry
/// must be evaluated again.
const DEFECTS_MAX: usize = 8;

/// An item that the shard's leader evaluates against the state, and whose resulting changes it commits to the log.
#[derive(Debug)]
pub(crate) enum Work {
    Request(Box<message::ShardRequest>),
    /// Commands that reached the connection of their device.
    Delivered(Vec<(DeviceNumber, String)>),
}

/// Work, and the receiver of its answer.
#[derive(Debug)]
pub(crate) struct Submission<T> {
    pub(crate) work: Work,
    /// Approximate size of the facts that the work will produce, in bytes.
    pub(crate) bytes: usize,
    pub(crate) reply_to: T,
}

/// The answer to a submission. Each submission gets exactly one.
#[expect(clippy::large_enum_variant, reason = "an allocation for each answer would cost more than the copy")]
#[derive(Debug)]
pub(crate) enum Answer {
    Reply(Reply),
    /// The answer to `Work::Delivered`, which records that commands have reached their devices' connections and needs
    /// no reply.
    Noted,
    /// The work was certainly not applied, because this node is not the shard's leader or cannot commit. The work is
    /// handed back.
    NotLed(Work),
    /// The work may or may not have been applied.
    Unknown,
}

/// Why proposing a log entry, or confirming that this node still leads, has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    NotLeader,
    Unknown,
}

#[derive(Debug)]
pub(crate) enum Event<T> {
    Begin,
    Submitted(Submission<T>),
    /// All messages that were in the mailbox when the batch was opened have been processed.
    GatherOver,
    LingerOver,
    Committed(Result<LogIndex, Loss>),
    Confirmed(Result<(), Loss>),
    Sweep,
    /// Another node is now the leader, or this node is stopping.
    Deposed,
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most actions are answers, and a box would be an allocation for each")]
pub(crate) enum Action<T> {
    /// Send `GatherOver` to the actor's own mailbox, behind the messages that are already in it.
    Gather,
    /// Send `LingerOver` after this time, cancelling any earlier timer.
    Linger(Duration),
    /// Propose `payload` as a log entry, and send `Committed` with the outcome.
    Propose {
        payload: Bytes,
        /// Whether the entry holds readings that were sent at the regular moment (a tick) at which all busy gateway
        /// streams send. Other shards then propose too, so the entry may wait to share a disk sync with their entries.
        is_on_tick: bool,
        /// The distributed-tracing contexts of the sampled requests in this entry.
        traceparents: Vec<String>,
    },
    /// Confirm that this node is still the leader, and send `Confirmed` with the outcome.
    Confirm,
    Answer(T, Answer),
    /// Deciding panicked: report it to the operators.
    Report(Defect),
    /// The log entry has been applied: pass this consequence of it on to the actors of the devices.
    Effect(Effect),
    /// This leader's first log entry has been applied. The epoch rises with each change of leader. It is sent with
    /// commands and desired values, so that those of a deposed leader can be refused.
    Begun(Epoch),
    /// All requests are answered and no more are accepted.
    End,
}

/// The inputs of decisions: the applied state and the time.
pub(crate) struct DecisionContext<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) catalog: &'a Catalog,
    pub(crate) limits: &'a Limits,
    /// The shard's current time. If the state's time is later, that is used instead.
    pub(crate) now: Timestamp,
    /// The current time, ignoring any jump of the clocks that is still in doubt. Only data that was due by this time
    /// may be deleted.
    pub(crate) confirmed: Timestamp,
    /// `Some` if the shard's time is too far ahead of the cluster's, after a clock error. It holds the correct time, to
    /// which the shard is reset by restarting its actors.
    pub(crate) turns_back_to: Option<Timestamp>,
    /// When this leadership began, microseconds since 1970.
    pub(crate) since_us: i64,
    /// The time of the monotonic clock, which only affects batching.
    pub(crate) at: Instant,
}

#[derive(Debug)]
pub(crate) struct BatchBounds {
    /// How long a batch may wait for more requests, if the previous batch had several. The other batching delays are
    /// multiples of this.
    pub(crate) linger_max: Duration,
    pub(crate) payload_bytes_max: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Idle,
    Gathering,
    Lingering,
    InFlight,
    Ended,
}

pub(crate) struct WritePath<T> {
    node: NodeId,
    bounds: BatchBounds,
    phase: Phase,
    pace: Pace,
    queue: VecDeque<Submission<T>>,
    queue_bytes: usize,
    /// The highest urgency of the queued work, while a batch is open.
    urgency: Urgency,
    in_flight: Option<Batch<T>>,
    /// Whether the next log entry must be the one that announces this leader (`LeadershipBegan`). That entry contains
    /// no requests.
    must_begin: bool,
    is_sweep_due: bool,
    /// When the leader last searched for desired values whose service has stopped running.
    searched_us: i64,
    holders: Holders,
    /// Whether the last search found work that is not done yet: desired values whose service has stopped running, or
    /// personal data without an expiry time. Only then does the regular expiry check handle these, which may read all
    /// twins.
    has_found: bool,
    /// The version of the meta group's documents whose town settings all services of the shard are known to have.
    inherited_version: u64,
    /// Whether the last sweep for expired commands, values and streams panicked.
    has_sweep_failed: bool,
    is_deposed: bool,
    /// The actions collected during the current call of `step`.
    actions: Vec<Action<T>>,
}

impl<T> WritePath<T> {
    /// A write path that writes nothing to the log before `Begin`.
    pub(crate) fn new(node: NodeId, bounds: BatchBounds) -> Self {
        Self {
            node,
            pace: Pace::new(bounds.linger_max),
            bounds,
            phase: Phase::Idle,
            queue: VecDeque::new(),
            queue_bytes: 0,
            urgency: Urgency::Urgent,
            in_flight: None,
            must_begin: true,
            is_sweep_due: false,
            searched_us: 0,
            holders: Holders::default(),
            has_found: false,
            inherited_version: 0,
            has_sweep_failed: false,
            is_deposed: false,
            actions: Vec::new(),
        }
    }

    pub(crate) fn step(&mut self, event: Event<T>, ctx: &DecisionContext<'_>) -> Vec<Action<T>> {
        match event {
            Event::Begin => self.close(ctx),
            Event::Submitted(submission) => self.submit(submission, ctx),
            Event::GatherOver if self.phase == Phase::Gathering => self.close(ctx),
            Event::LingerOver if self.phase == Phase::Lingering => self.close(ctx),
            Event::GatherOver | Event::LingerOver => {}
            Event::Committed(outcome) => self.finish(outcome, ctx),
            Event::Confirmed(outcome) => {
                // The batch wrote nothing to the log. So if the leadership could not be confirmed, its requests were
                // certainly not applied.
                let outcome = outcome.map(|()| LogIndex::default()).map_err(|_lost| Loss::NotLeader);
                self.finish(outcome, ctx);
            }
            Event::Sweep if ctx.turns_back_to.is_none() => self.sweep(ctx),
            // If the shard's time must be reset after a clock error, stop as if this node had lost the leadership. The
            // timers of all the shard's actors are wrong, so all of them have to restart.
            Event::Sweep | Event::Deposed => {
                self.is_deposed = true;
                self.end();
            }
        }
        std::mem::take(&mut self.actions)
    }

    fn submit(&mut self, submission: Submission<T>, ctx: &DecisionContext<'_>) {
        if self.is_deposed {
            self.actions.push(Action::Answer(submission.reply_to, Answer::NotLed(submission.work)));
            return;
        }
        let urgency = submission.work.urgency(self.pace.expects_tick(ctx.at));
        if urgency == Urgency::OnTick {
            self.pace.on_tick(ctx.at);
        }
        self.queue_bytes += submission.bytes;
        self.queue.push_back(submission);
        match self.phase {
            _ if self.must_begin => {}
            Phase::Lingering if self.is_batch_full() => self.close(ctx),
            Phase::Lingering if urgency <= self.urgency => {}
            Phase::Idle | Phase::Lingering => {
                if !self.linger(urgency, ctx) {
                    self.phase = Phase::Gathering;
                    self.actions.push(Action::Gather);
                }
            }
            Phase::Gathering => self.urgency = self.urgency.max(urgency),
            Phase::InFlight | Phase::Ended => {}
        }
    }

    /// Delays the batch for as long as `urgency` allows. Returns `false` if the batch is due now.
    fn linger(&mut self, urgency: Urgency, ctx: &DecisionContext<'_>) -> bool {
        self.urgency = urgency;
        let wait = self.pace.wait(urgency, ctx.at);
        if wait.is_zero() || self.is_batch_full() {
            return false;
        }
        self.phase = Phase::Lingering;
        self.actions.push(Action::Linger(wait));
        true
    }

    fn sweep(&mut self, ctx: &DecisionContext<'_>) {
        let now = ctx.time();
        let due_us = [ctx.state.commands_due_us(), ctx.state.twins_due_us()].into_iter().flatten().min();
        let mut streams = ctx.state.streams_to_expire(ctx.confirmed, ctx.limits.stream_age_max);
        let is_search_due = now.0.saturating_sub(self.searched_us) >= ABANDONED_INTERVAL_US;
        if is_search_due {
            self.searched_us = now.0;
            self.has_found = self.holders.has_abandoned(ctx.state, ctx.catalog, now.0, ctx.since_us)
                || has_unlimited_personal(ctx.state, ctx.catalog, now.0);
        }
        self.is_sweep_due |=
            due_us.is_some_and(|due_us| due_us <= now.0) || streams.next().is_some() || is_search_due && self.has_found;
        self.is_sweep_due |= ctx.state.has_unguarded_declarations(ctx.catalog);
        if self.inherited_version != ctx.catalog.documents_version() {
            if !outdated_services(ctx.state, ctx.catalog).is_empty() {
                self.is_sweep_due = true;
            } else if self.in_flight.is_none() {
                // A batch in flight may have been decided with the earlier settings.
                self.inherited_version = ctx.catalog.documents_version();
            }
        }
        if self.is_sweep_due && self.phase == Phase::Idle && !self.must_begin && !self.pace.expects_tick(ctx.at) {
            self.close(ctx);
        }
    }

    /// Closes a batch: decides as much queued work as fits into one log entry, and proposes the result.
    fn close(&mut self, ctx: &DecisionContext<'_>) {
        if self.is_deposed {
            return;
        }
        let mut decider = ctx.decider();
        let mut batch = Batch::default();
        batch.is_on_tick = !self.must_begin && !self.queue.is_empty() && self.urgency == Urgency::OnTick;
        self.pace.on_close();
        if self.must_begin {
            batch.begins = Some(Epoch(ctx.state.epoch().0 + 1));
            decider.begin_leadership(self.node);
            decider.assign_ids();
            decider.guard_declarations();
            if let Some(time) = ctx.turns_back_to {
                decider.turn_back(time);
            }
        } else {
            decider.guard_declarations();
            if std::mem::take(&mut self.is_sweep_due) {
                batch.searches = self.has_found;
                self.has_sweep_failed = !batch.sweep(&mut decider, ctx, self.has_sweep_failed, &mut self.actions);
                batch.is_search_unfinished = batch.searches && decider.fact_count() >= SWEEP_FACTS_MAX;
                self.has_found = batch.is_search_unfinished;
            }
            self.decide_queue(&mut decider, &mut batch, ctx);
        }
        if !decider.is_empty() {
            let traceparents = std::mem::take(&mut decider.traceparents);
            let payload = decider.finish().encode_to_vec().into();
            self.actions.push(Action::Propose { payload, is_on_tick: batch.is_on_tick, traceparents });
        } else if batch.decided.is_empty() {
            self.phase = Phase::Idle;
            return;
        } else {
            self.actions.push(Action::Confirm);
        }
        self.in_flight = Some(batch);
        self.phase = Phase::InFlight;
    }

    fn decide_queue<'c>(&mut self, decider: &mut Decider<'c>, batch: &mut Batch<T>, ctx: &DecisionContext<'c>) {
        let (mut bytes, mut defects) = (0, 0);
        while let Some(next) = self.queue.front() {
            let estimate = bytes.max(decider.payload_bytes()) + next.bytes;
            let is_full = estimate > self.bounds.payload_bytes_max || defects == DEFECTS_MAX;
            if !batch.decided.is_empty() && is_full {
                break;
            }
            let Some(Submission { work, bytes: taken, reply_to }) = self.queue.pop_front() else { break };
            self.queue_bytes -= taken;
            bytes += taken;
            defects += usize::from(batch.decide(decider, ctx, (reply_to, work), &mut self.actions));
        }
    }

    fn finish(&mut self, outcome: Result<LogIndex, Loss>, ctx: &DecisionContext<'_>) {
        let Some(batch) = self.in_flight.take() else { return };
        self.phase = Phase::Idle;
        let expects_tick = self.pace.expects_tick(ctx.at);
        let waiting = self.queue.iter().map(|submission| submission.work.urgency(expects_tick)).max();
        self.pace.on_commit(batch.pause(waiting), ctx.at);
        let sweeps_again = batch.is_search_unfinished;
        self.is_sweep_due |= sweeps_again;
        match outcome {
            Ok(index) => {
                if let Some(epoch) = batch.begins {
                    self.must_begin = false;
                    self.actions.push(Action::Begun(epoch));
                }
                batch.release(index, &mut self.actions);
            }
            Err(loss) => {
                batch.refuse(loss, &mut self.actions);
                match loss {
                    Loss::NotLeader => self.is_deposed = true,
                    Loss::Unknown => {
                        self.must_begin = true;
                        self.hand_back_requests();
                        if !self.is_deposed {
                            self.phase = Phase::Lingering;
                            self.actions.push(Action::Linger(BEGIN_RETRY));
                        }
                    }
                }
            }
        }
        if self.is_deposed {
            self.end();
        } else if let (Phase::Idle, Some(urgency)) = (self.phase, waiting)
            && !self.linger(urgency, ctx)
        {
            self.close(ctx);
        }
        if sweeps_again && self.phase == Phase::Idle {
            self.close(ctx);
        }
    }

    /// Answers the queued requests as not applied. A leader without a quorum may keep its role for a long time, and
    /// callers would otherwise get an unknown outcome for requests that were never decided.
    fn hand_back_requests(&mut self) {
        let (requests, own): (Vec<_>, Vec<_>) =
            self.queue.drain(..).partition(|submission| matches!(submission.work, Work::Request(_)));
        self.queue = own.into();
        self.queue_bytes = self.queue.iter().map(|submission| submission.bytes).sum();
        let answers =
            requests.into_iter().map(|request| Action::Answer(request.reply_to, Answer::NotLed(request.work)));
        self.actions.extend(answers);
    }

    fn is_batch_full(&self) -> bool {
        self.queue_bytes >= self.bounds.payload_bytes_max
    }

    /// Answers all queued requests as not applied, and stops once the log entry in flight has an outcome.
    fn end(&mut self) {
        self.queue_bytes = 0;
        for submission in self.queue.drain(..) {
            self.actions.push(Action::Answer(submission.reply_to, Answer::NotLed(submission.work)));
        }
        if self.in_flight.is_none() && self.phase != Phase::Ended {
            self.phase = Phase::Ended;
            self.actions.push(Action::End);
        }
    }
}

impl<'a> DecisionContext<'a> {
    /// Returns the time for checking expiry and for evaluating requests. It is never before the time of the last
    /// applied log entry.
    fn time(&self) -> Timestamp {
        self.now.max(self.state.time())
    }

    fn sweep(&self, decider: &mut Decider<'_>, searches: bool) -> Vec<Effect> {
        if !searches {
            return decider.sweep(SWEEP_FACTS_MAX);
        }
        decider.limit_personal(SWEEP_FACTS_MAX);
        let mut effects = decider.sweep(SWEEP_FACTS_MAX);
        effects.extend(decider.end_abandoned(self.since_us, SWEEP_FACTS_MAX));
        effects
    }

    fn decider(&self) -> Decider<'a> {
        let mut decider = Decider::new(self.state, self.catalog, self.limits, self.time());
        decider.confirmed = self.confirmed.min(self.time());
        decider.led_since_us = self.since_us;
        decider
    }
}

#[cfg(test)]
mod tests;
