//! Closes orphaned streams: those that a shard still records as open because no node reported their end. This happens
//! after a restore or a node failure.
//!
//! The leader of a shard finds them by comparing its open streams with the streams that their nodes actually serve.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use kvarter_cluster::{NodeId, ShardId};
use prost::Message as _;
use tokio::time::{Instant, sleep};

use super::{CallContext, City};
use crate::message::{self, peer_reply, peer_request, shard_request::Request};
use crate::{ConnectionNumber, StreamId};

/// A gateway whose node has restarted gets this long to resume its stream.
const ORPHANED_AFTER: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_secs(5);
const CALL_DEADLINE: Duration = Duration::from_secs(2);
/// Maximum number of streams closed per poll, so that the shards keep capacity for other requests.
const CLOSES_MAX: usize = 512;

/// A stream connection that a shard records as open.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct OpenConnection {
    shard: ShardId,
    stream: StreamId,
    node: NodeId,
    number: ConnectionNumber,
}

/// For each connection that its node does not serve, the time since which every poll has found it missing.
#[derive(Default)]
struct Absences(BTreeMap<OpenConnection, Instant>);

impl Absences {
    /// Records which connections are `missing` now, and returns those that have been missing long enough to be closed.
    fn update(&mut self, missing: &[OpenConnection], now: Instant) -> Vec<OpenConnection> {
        self.0 = missing.iter().map(|open| (*open, self.0.get(open).copied().unwrap_or(now))).collect();
        let due = self.0.iter().filter(|(_, since)| now.duration_since(**since) >= ORPHANED_AFTER);
        due.map(|(open, _)| *open).take(CLOSES_MAX).collect()
    }
}

impl City {
    /// Closes the streams that no node serves, in the shards that this node leads. Never returns, and may be dropped at any moment.
    pub fn close_orphaned_streams(self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut absences = Absences::default();
            loop {
                sleep(POLL_INTERVAL).await;
                let missing = self.missing_connections().await;
                let due = absences.update(&missing, Instant::now());
                join_all(due.into_iter().map(|orphan| self.close_orphan(orphan))).await;
            }
        })
    }

    async fn missing_connections(&self) -> Vec<OpenConnection> {
        let mut missing = Vec::new();
        for (node, connections) in self.open_connections() {
            if let Some(served) = self.streams_on(node).await {
                missing.extend(connections.into_iter().filter(|open| !served.contains(&open.stream)));
            }
        }
        missing
    }

    fn open_connections(&self) -> BTreeMap<NodeId, Vec<OpenConnection>> {
        let mut by_node = BTreeMap::<NodeId, Vec<OpenConnection>>::new();
        let meta = self.cluster().meta();
        for shard in meta.shards.keys().copied().filter(|shard| self.inner.led.get(*shard).is_some()) {
            let Some(view) = self.view(shard) else { continue };
            for (id, stream) in view.state.streams().filter(|(_, stream)| stream.is_open) {
                let open = OpenConnection { shard, stream: id, node: stream.node, number: stream.connection };
                by_node.entry(stream.node).or_default().push(open);
            }
        }
        by_node
    }

    /// Returns the streams that `node` serves, or `None` if it did not answer. Such a node may still serve its streams,
    /// so they must not be closed: only a new connection would reopen them.
    async fn streams_on(&self, node: NodeId) -> Option<BTreeSet<StreamId>> {
        if node == self.cluster().node() {
            return Some(self.inner.mailboxes.streams());
        }
        if !self.cluster().meta().nodes.contains_key(&node) {
            return Some(BTreeSet::new());
        }
        let request = Some(peer_request::Request::ListStreams(message::ListStreams {}));
        let request = message::PeerRequest { request }.encode_to_vec();
        let answer = self.cluster().call(node, request.into(), CALL_DEADLINE).await.ok()?;
        let peer_reply::Reply::Streams(served) = message::PeerReply::decode(answer).ok()?.reply? else { return None };
        Some(served.streams.iter().filter_map(|id| StreamId::from_message(id)).collect())
    }

    /// Asks the shard to close an orphaned stream. The shard ignores the request if the stream has reconnected since.
    /// After a failure, the next poll tries again.
    async fn close_orphan(&self, orphan: OpenConnection) {
        let OpenConnection { shard, stream, node, number } = orphan;
        let close = message::CloseStream { stream: stream.to_message(), node: node.0, connection: number.0 };
        let request = message::ShardRequest::new(shard, Request::CloseStream(close));
        let context = CallContext { deadline: CALL_DEADLINE, ..CallContext::default() };
        if self.call(request, context).await.is_ok() {
            tracing::info!(%shard, %stream, %node, "closed a stream that its node no longer serves");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_connection_that_stays_missing_is_closed() {
        let first =
            OpenConnection { shard: ShardId(1), stream: StreamId(7), node: NodeId(2), number: ConnectionNumber(1) };
        let resumed = OpenConnection { number: ConnectionNumber(2), ..first };
        let mut absences = Absences::default();
        let mut now = Instant::now();
        for (missing, closed) in [(Some(first), 0), (None, 0), (Some(first), 0), (Some(resumed), 0), (Some(resumed), 1)]
        {
            assert_eq!(absences.update(missing.as_slice(), now).len(), closed);
            now += ORPHANED_AFTER;
        }
    }
}
