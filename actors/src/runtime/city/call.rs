//! Routes a request to a node that can answer it, this one or another, within the caller's deadline.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kvarter_cluster::{CallError, Leadership, LogIndex, MetaView, NodeId, ShardId};
use kvarter_conventions::Backoff;
use kvarter_trace::{KeyValue, Span, SpanKind};
use prost::Message;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::message::{self, Failure, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::runtime::city::answer::{Here, read_feed};
use crate::runtime::city::{CallContext, FeedBounds, Forwarding, Inner};
use crate::runtime::shard::RequestOrigin;
use crate::twins::authorization::needs_city_schedules;
use crate::{CITY, Criticality};

/// How long to keep waiting for the old leader's answer after a leader change, since that answer may be on its way.
const DEPOSED_GRACE: Duration = Duration::from_millis(100);

/// How long a call keeps retrying while broken links keep it from the leader, since they may be about to recover.
const CUT_OFF_TIMEOUT: Duration = Duration::from_secs(1);

const RETRY_BACKOFF: Backoff = Backoff { first: Duration::from_millis(10), max: Duration::from_millis(500) };

/// The result of one attempt to get a request answered.
#[expect(
    clippy::large_enum_variant,
    reason = "nearly every attempt is the last: a box would be an allocation for each"
)]
enum Attempt {
    Done(Result<Reply, Failure>),
    /// The request was certainly not applied, so it can be retried.
    Again(Box<message::ShardRequest>, Failure),
}

/// Why no replica returned the requested entries of a shard's log.
#[derive(Clone)]
pub(super) struct Unserved {
    pub(super) failure: Failure,
    /// Whether a majority of the replicas lacks the requested entries, and at least one replica has purged them.
    pub(super) is_gone_at_most: bool,
}

impl Inner {
    pub(crate) async fn call(
        &self,
        mut request: Box<message::ShardRequest>,
        context: CallContext,
    ) -> Result<Reply, Failure> {
        let deadline = Instant::now() + context.deadline;
        if request.traceparent.is_empty() {
            request.traceparent = context.traceparent;
        }
        if let (0, Some(criticality)) = (request.criticality, context.criticality) {
            request.criticality = criticality.to_message();
        }
        request.documents_version = request.documents_version.max(self.catalog.borrow().documents_version());
        if let Some(Request::ReadFeed(read)) = request.request {
            let answer = self.read_feed_anywhere(ShardId(request.shard), read, deadline).await;
            return answer.map(Reply::FeedRead).map_err(|unserved| unserved.failure);
        }
        if needs_city_schedules(&request, &self.catalog.borrow()) {
            request.city_schedules = Box::pin(self.city_schedules(deadline)).await?;
        }
        let span = Span::child_of("route", SpanKind::Internal, &request.traceparent);
        span.set_number("kvarter.shard", request.shard);
        let is_write = request.request.as_ref().is_some_and(|asked| !asked.properties().kind.is_harmless());
        if is_write {
            context.writes.add();
        }
        let outcome = self.route(request, deadline, &context.forwarding, &span).await;
        if let Err(failure) = &outcome {
            span.fail(failure.code());
            if is_write {
                context.writes.on_failure(failure);
            }
        }
        outcome
    }

    /// Returns the documents of the schedules of the district `city`.
    async fn city_schedules(&self, deadline: Instant) -> Result<Vec<String>, Failure> {
        let Some(shard) = self.cluster.meta().districts.get(CITY).copied() else { return Ok(Vec::new()) };
        let mut known = BTreeMap::new();
        let mut documents = Vec::new();
        loop {
            let read = Request::ReadSchedules(message::ReadSchedules { known: known.clone(), consistency: None });
            let request = Box::new(message::ShardRequest::new(shard, read));
            let reply = self.route(request, deadline, &Forwarding::default(), &Span::default()).await?;
            let Reply::SchedulesRead(read) = reply else { return Ok(documents) };
            for schedule in read.changed {
                known.insert(schedule.device, schedule.version);
                documents.push(schedule.document);
            }
            if read.is_complete {
                return Ok(documents);
            }
        }
    }

    /// Sends the request to a node that can answer it. Retries until the deadline, as long as the request was certainly
    /// not applied.
    async fn route(
        &self,
        mut request: Box<message::ShardRequest>,
        deadline: Instant,
        forwarding: &Forwarding,
        span: &Span,
    ) -> Result<Reply, Failure> {
        let shard = ShardId(request.shard);
        let mut leadership = self.cluster.shard(shard).map(|handle| handle.leadership());
        leadership.iter_mut().for_each(watch::Receiver::mark_unchanged);
        let mut failures = 0;
        let mut cut_off_since = None;
        let leader = || self.cluster.leader(shard).map(|(node, _)| node);
        loop {
            let asked = if span.is_sampled() { leader() } else { None };
            span.pass_on(&mut request.traceparent);
            let failure = match self.attempt(request, deadline, forwarding, span).await {
                Attempt::Done(outcome) => return outcome,
                Attempt::Again(back, failure) => {
                    request = back;
                    failure
                }
            };
            let is_cut_off = self.is_cut_off(shard) || self.is_stranded(shard);
            cut_off_since = is_cut_off.then(|| cut_off_since.unwrap_or_else(Instant::now));
            if cut_off_since.is_some_and(|since| since.elapsed() >= CUT_OFF_TIMEOUT) {
                return Err(failure);
            }
            failures += 1;
            let delay = RETRY_BACKOFF.delay(failures, self.cluster.ports().random.next_u64());
            if Instant::now() + delay >= deadline {
                return Err(failure);
            }
            tokio::select! {
                () = sleep(delay) => {}
                // After a leader change, retry at once. Also reset the backoff, since the new leader may need a few
                // quick retries until it is ready.
                () = next_change(leadership.as_mut()) => failures = 0,
            }
            if leader().is_some_and(|now| Some(now) != asked) {
                span.add_event("leader changed", []);
            }
            span.add_event("retry", [KeyValue::new("error.type", failure.code())]);
        }
    }

    async fn attempt(
        &self,
        request: Box<message::ShardRequest>,
        deadline: Instant,
        forwarding: &Forwarding,
        route: &Span,
    ) -> Attempt {
        if let Err(failure) = self.require_version(request.version()) {
            return Attempt::Again(request, failure);
        }
        let mut request = match self.answer_here(request, deadline).await {
            Here::Answered(reply) => return Attempt::Done(outcome_of(reply)),
            Here::NotHere(request) => request,
        };
        let shard = ShardId(request.shard);
        if self.is_cut_off(shard) {
            // This node is cut off, so the last known leader is unreachable too. Sending the request there would only
            // end in a timeout with an unknown outcome.
            let text = format!("{shard}: no other replica answers {}", self.cluster.node());
            return Attempt::Again(request, Failure::new(FailureReason::NotLeader, text));
        }
        let mut failure = Failure::new(FailureReason::NotLeader, format!("{shard} has no known leader"));
        // Any replica may answer a read that allows staleness.
        let is_for_leader = request.request.as_ref().is_none_or(|asked| asked.properties().staleness_max.is_none());
        for node in self.candidates(shard, is_for_leader) {
            let span = route.child("forward", SpanKind::Client);
            span.set("kvarter.peer", node);
            span.pass_on(&mut request.traceparent);
            let attempt = self.forward(node, request, deadline).await;
            if let Attempt::Again(_, failure) | Attempt::Done(Err(failure)) = &attempt {
                span.fail(failure.code());
            }
            match attempt {
                Attempt::Again(back, reason) => (request, failure) = (back, reason),
                Attempt::Done(outcome) => {
                    let is_answered = !matches!(&outcome, Err(error) if error.reason() == FailureReason::Unknown);
                    if is_for_leader && is_answered {
                        forwarding.answered_by(node);
                    }
                    return Attempt::Done(outcome);
                }
            }
        }
        Attempt::Again(request, failure)
    }

    /// Sends the request to `node`, or refuses it if too many earlier ones are waiting for that node.
    async fn forward(&self, node: NodeId, request: Box<message::ShardRequest>, deadline: Instant) -> Attempt {
        let shard = ShardId(request.shard);
        let leader = self.cluster.leader(shard);
        let queue = self.forward_queues.of(node);
        let Some(_slot) = queue.slot(&request, deadline).await else {
            let what = format!("requests for {node}");
            let failure = self.overloaded(shard, RequestOrigin::of(&request), Criticality::of(&request), &what);
            return Attempt::Done(Err(failure));
        };
        if self.cluster.leader(shard) != leader {
            let text = format!("{shard}: the leader changed while the request waited");
            return Attempt::Again(request, Failure::new(FailureReason::NotLeader, text));
        }
        self.forwarded.fetch_add(1, Ordering::Relaxed);
        self.ask(node, request, deadline).await
    }

    /// Whether this node reaches none of the other replicas of `shard`. In that case, it can serve the shard only if it
    /// is the leader itself.
    pub(super) fn is_cut_off(&self, shard: ShardId) -> bool {
        let meta = self.cluster.meta();
        let has_others = self.replicas_elsewhere(&meta, shard).next().is_some();
        has_others && !self.replicas_elsewhere(&meta, shard).any(|node| self.cluster.has_route(node))
    }

    /// Whether this node reaches no leader of `shard`, while another node might.
    pub(super) fn is_stranded(&self, shard: ShardId) -> bool {
        if self.cluster.reaches_leader(shard) {
            return false;
        }
        self.cluster.has_broken_link(self.cluster.node()) || self.misses_majority(shard)
    }

    /// Whether most replicas of `shard` do not answer this node. They may be down, or on the other side of a partition.
    fn misses_majority(&self, shard: ShardId) -> bool {
        let meta = self.cluster.meta();
        let missed = self.replicas_elsewhere(&meta, shard).filter(|node| !self.cluster.has_route(*node)).count();
        meta.shards.get(&shard).is_some_and(|placed| missed > placed.replicas.len() / 2)
    }

    /// Returns the other nodes to try, starting with the leader. The other replicas follow if the request is a read
    /// that allows staleness, or if this node has no replica and so knows the leader only from other nodes' reports.
    fn candidates(&self, shard: ShardId, is_for_leader: bool) -> Vec<NodeId> {
        let here = self.cluster.node();
        let leader = self.cluster.leader(shard).map(|(node, _)| node).filter(|node| *node != here);
        let mut candidates: Vec<_> = leader.into_iter().collect();
        if !is_for_leader || self.cluster.shard(shard).is_none() {
            candidates.extend(self.other_replicas(shard).into_iter().filter(|node| Some(*node) != leader));
        }
        // A request to a node without a route would only end in a timeout, with an unknown outcome.
        candidates.retain(|node| self.cluster.has_route(*node));
        candidates
    }

    fn replicas_elsewhere<'a>(&self, meta: &'a MetaView, shard: ShardId) -> impl Iterator<Item = NodeId> + use<'a> {
        let here = self.cluster.node();
        let placed = meta.shards.get(&shard).into_iter();
        placed
            .flat_map(|placed| placed.replicas.iter().chain(&placed.leaving))
            .copied()
            .filter(move |node| *node != here)
    }

    /// Returns the other nodes with a replica of `shard`. Responsive nodes come first, and among them those that are
    /// not being drained of leaderships, and then the leader, which is never stale. A replica that was just added may
    /// be empty, and one that is leaving may already be gone.
    pub(super) fn other_replicas(&self, shard: ShardId) -> Vec<NodeId> {
        let meta = self.cluster.meta();
        let mut nodes: Vec<_> = self.replicas_elsewhere(&meta, shard).collect();
        let is_silent = |node| !self.cluster.has_route(node) || self.cluster.is_stalled(node);
        let leader = self.cluster.leader(shard).map(|(node, _)| node);
        nodes.sort_by_key(|node| (is_silent(*node), self.cluster.is_drained(*node), Some(*node) != leader));
        nodes
    }

    async fn ask(&self, node: NodeId, mut request: Box<message::ShardRequest>, deadline: Instant) -> Attempt {
        let remaining = deadline.saturating_duration_since(Instant::now());
        request.remaining_ms = u32::try_from(remaining.as_millis()).unwrap_or(u32::MAX);
        let shard = ShardId(request.shard);
        let is_harmless = request.request.as_ref().is_some_and(|asked| asked.properties().kind.is_harmless());
        let envelope = message::peer_request::Request::Shard(*request);
        let peer_request = message::PeerRequest { request: Some(envelope) };
        let answer = tokio::select! {
            answer = self.cluster.call(node, peer_request.encode_to_vec().into(), remaining) => answer,
            // Stop waiting once another node has taken over. Otherwise a call to a suspended or partitioned leader
            // would wait until the deadline.
            () = self.deposed(shard, node) => Err(CallError::Unknown { node }),
        };
        let Some(message::peer_request::Request::Shard(request)) = peer_request.request else {
            unreachable!("the request was put there above");
        };
        let request = Box::new(request);
        let reply = match answer {
            Ok(bytes) => reply_from(bytes),
            Err(error @ CallError::Unreachable { .. }) => {
                return Attempt::Again(request, Failure::new(FailureReason::NotLeader, format!("{shard}: {error}")));
            }
            Err(CallError::Unknown { .. }) => None,
        };
        match reply {
            Some(Reply::Failure(failure)) if failure.reason() == FailureReason::NotLeader => {
                Attempt::Again(request, failure)
            }
            Some(reply) => Attempt::Done(outcome_of(reply)),
            None if is_harmless => {
                let text = format!("{shard}: no answer from {node} in time");
                Attempt::Again(request, Failure::new(FailureReason::NotLeader, text))
            }
            None => {
                let text = format!("{shard}: no answer from {node}; whether the request was applied is unknown");
                Attempt::Done(Err(Failure::new(FailureReason::Unknown, text)))
            }
        }
    }

    /// Drains `node`, which may be this node, or ends its draining. Fails with `NOT_LEADER` if the node was not
    /// reached, and with `UNKNOWN` if it did not answer.
    pub(super) async fn drain(&self, node: NodeId, is_drained: bool, deadline: Duration) -> Result<(), Failure> {
        if node == self.cluster.node() {
            self.cluster.set_drained(is_drained);
            return Ok(());
        }
        let request = message::peer_request::Request::Drain(message::Drain { drained: is_drained });
        let request = message::PeerRequest { request: Some(request) };
        let answer = self.cluster.call(node, request.encode_to_vec().into(), deadline).await.map_err(|error| {
            let reason = match error {
                CallError::Unreachable { .. } => FailureReason::NotLeader,
                CallError::Unknown { .. } => FailureReason::Unknown,
            };
            Failure::new(reason, error.to_string())
        })?;
        match message::PeerReply::decode(answer).ok().and_then(|reply| reply.reply) {
            Some(message::peer_reply::Reply::Drained(_)) => Ok(()),
            _ => Err(Failure::new(FailureReason::NotLeader, format!("{node} is still starting"))),
        }
    }

    /// Returns the range of feed entries that the replicas of `shard` retain between them. Fails with `NOT_LEADER` if
    /// no replica answered.
    pub(crate) async fn feed_bounds(&self, shard: ShardId, deadline: Instant) -> Result<FeedBounds, Failure> {
        let read = message::ReadFeed { only_bounds: true, ..message::ReadFeed::default() };
        let mut answers = Vec::new();
        if let Some(handle) = self.cluster.shard(shard) {
            answers.push(Ok(read_feed(&handle, read, deadline).await));
        }
        let others = self.other_replicas(shard).into_iter().map(|node| self.ask_feed(node, shard, read, deadline));
        answers.extend(futures::future::join_all(others).await.into_iter().map(|attempt| match attempt {
            Attempt::Done(outcome) => outcome,
            Attempt::Again(_, failure) => Err(failure),
        }));
        let mut failure = Failure::new(FailureReason::NotLeader, format!("{shard} has no known replica"));
        let mut kept = Vec::new();
        for answer in answers {
            match answer {
                Ok(Reply::FeedRead(message::FeedRead { bounds: Some(bounds), .. })) => {
                    kept.push(FeedBounds { first: LogIndex(bounds.first), applied: LogIndex(bounds.applied) });
                }
                Ok(_) => {}
                Err(error) => failure = Failure { reason: FailureReason::NotLeader.into(), ..error },
            }
        }
        FeedBounds::joined(kept).ok_or(failure)
    }

    async fn ask_feed(&self, node: NodeId, shard: ShardId, read: message::ReadFeed, deadline: Instant) -> Attempt {
        self.ask(node, Box::new(message::ShardRequest::new(shard, Request::ReadFeed(read))), deadline).await
    }

    /// Whether the replica on `node` answers and has not yet applied the log up to the index `after`.
    async fn is_behind(&self, node: NodeId, shard: ShardId, after: u64, deadline: Instant) -> bool {
        let read = message::ReadFeed { only_bounds: true, ..message::ReadFeed::default() };
        match self.ask_feed(node, shard, read, deadline).await {
            Attempt::Done(Ok(Reply::FeedRead(read))) => read.bounds.is_none_or(|kept| kept.applied < after),
            Attempt::Done(_) | Attempt::Again(..) => false,
        }
    }

    /// Completes when `node` no longer leads `shard` and has had time to send its last answers. Never completes if
    /// `node` was not the leader at the start, or if there is no local replica through which to observe the leadership.
    async fn deposed(&self, shard: ShardId, node: NodeId) {
        let leadership = self.cluster.shard(shard).map(|handle| handle.leadership());
        let Some(mut leadership) = leadership.filter(|seen| seen.borrow().leader == Some(node)) else {
            return std::future::pending().await;
        };
        let is_followed = |now: &Leadership| now.leader.is_some_and(|leader| leader != node);
        if leadership.wait_for(is_followed).await.is_err() {
            return std::future::pending().await;
        }
        sleep(DEPOSED_GRACE).await;
    }

    /// Reads entries of a shard's feed from the first replica that has them, trying the local replica first.
    ///
    /// Fails with `GONE` if no replica can serve the entries any more, because each has either purged them or is still
    /// behind them. Fails with `NOT_LEADER` if a replica that may have them did not answer.
    pub(super) async fn read_feed_anywhere(
        &self,
        shard: ShardId,
        read: message::ReadFeed,
        deadline: Instant,
    ) -> Result<message::FeedRead, Unserved> {
        let mut failure = Failure::new(FailureReason::NotLeader, format!("{shard} has no known replica"));
        let (mut gone, mut lacking, mut unanswered) = (None, 0, Vec::new());
        let local = self.cluster.shard(shard);
        if local.as_ref().is_some_and(|handle| handle.applied().0 <= read.after) && self.cluster.is_left_behind(shard) {
            // The next entries would be awaited here in vain.
            lacking = 1;
        } else if let Some(handle) = local {
            match outcome_of(read_feed(&handle, read, deadline).await) {
                Ok(Reply::FeedRead(answer)) => return Ok(answer),
                Ok(_) => unreachable!("a feed is answered as a feed"),
                Err(error) if error.reason() == FailureReason::Gone => (gone, lacking) = (Some(error), 1),
                Err(_) if handle.applied().0 < read.after => lacking = 1,
                Err(error) => {
                    failure = error;
                    unanswered.push(self.cluster.node());
                }
            }
        }
        for node in self.other_replicas(shard) {
            match self.ask_feed(node, shard, read, deadline).await {
                Attempt::Done(Ok(Reply::FeedRead(answer))) => return Ok(answer),
                Attempt::Done(Err(error)) if error.reason() == FailureReason::Gone => {
                    gone = Some(error);
                    lacking += 1;
                }
                Attempt::Done(Ok(_)) => unanswered.push(node),
                Attempt::Done(Err(error)) | Attempt::Again(_, error) => {
                    failure = Failure { reason: FailureReason::NotLeader.into(), ..error };
                    unanswered.push(node);
                }
            }
        }
        // The entries only count as gone if some replica has purged them. Replicas that are all merely behind may just
        // have started.
        let Some(gone) = gone else { return Err(Unserved { failure, is_gone_at_most: false }) };
        let mut is_known = true;
        for node in unanswered {
            if node != self.cluster.node() && self.is_behind(node, shard, read.after, deadline).await {
                lacking += 1;
            } else {
                is_known = false;
            }
        }
        let replicas = self.cluster.meta().shards.get(&shard).map_or(usize::MAX, |placed| placed.replicas.len());
        let is_gone_at_most = lacking > replicas / 2;
        Err(Unserved { failure: if is_known { gone } else { failure }, is_gone_at_most })
    }
}

/// Waits for the next leadership change. Never completes if there is no local replica or the node has stopped.
async fn next_change(leadership: Option<&mut watch::Receiver<Leadership>>) {
    let Some(leadership) = leadership else { return std::future::pending().await };
    if leadership.changed().await.is_err() {
        std::future::pending().await
    }
}

fn outcome_of(reply: Reply) -> Result<Reply, Failure> {
    match reply {
        Reply::Failure(failure) => Err(failure),
        reply => Ok(reply),
    }
}

/// Decodes a peer's reply to a shard request. Returns `None` if the bytes are anything else.
fn reply_from(bytes: bytes::Bytes) -> Option<Reply> {
    match message::PeerReply::decode(bytes).ok()?.reply? {
        message::peer_reply::Reply::Shard(reply) => reply.reply,
        message::peer_reply::Reply::Deliveries(_)
        | message::peer_reply::Reply::Drained(_)
        | message::peer_reply::Reply::Streams(_) => None,
    }
}
