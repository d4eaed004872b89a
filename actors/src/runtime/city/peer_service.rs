//! Serves requests of peers. They are answered on this node or not at all, never forwarded.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{NodeId, PeerHandler, ShardId};
use prost::Message;
use tokio::time::Instant;

use crate::message::{self, Failure, FailureReason, peer_reply, peer_request, shard_reply::Reply};
use crate::runtime::city::Inner;
use crate::runtime::city::answer::Here;
use crate::{Catalog, StreamId};

/// Longest time for handling a peer's request, regardless of its deadline.
const REMAINING_MAX: Duration = Duration::from_secs(60);

/// Answers requests from other nodes. Pass it to `Cluster::start`, and then to `City::start`. Requests that arrive
/// before the city has started are answered with `NOT_LEADER`.
#[derive(Clone, Default)]
pub struct PeerService {
    /// The node's `City`, which answers the requests. The reference is weak to avoid a cycle: the `City` owns the
    /// `Cluster`, which owns this service.
    city: Arc<OnceLock<Weak<Inner>>>,
}

impl PeerService {
    /// Connects the service to `city`, which answers the requests from now on. Later calls are ignored.
    pub(super) fn open(&self, city: &Arc<Inner>) {
        if self.city.set(Arc::downgrade(city)).is_err() {
            tracing::warn!("the service for peers was already connected to a city");
        }
    }

    async fn answer(&self, from: NodeId, request: Bytes) -> peer_reply::Reply {
        let failed = |reason, text: String| shard_reply(Reply::Failure(Failure::new(reason, text)));
        let decoded = message::PeerRequest::decode(request);
        let Ok(message::PeerRequest { request: Some(request) }) = decoded else {
            tracing::warn!(%from, "a peer sent bytes that are no request");
            return failed(FailureReason::Invalid, "the bytes are no request".to_owned());
        };
        let Some(city) = self.city.get().and_then(Weak::upgrade) else {
            return failed(FailureReason::NotLeader, "the city does not run here yet".to_owned());
        };
        match request {
            peer_request::Request::Shard(request) => {
                let shard = ShardId(request.shard);
                let remaining = Duration::from_millis(u64::from(request.remaining_ms)).min(REMAINING_MAX);
                let catalog = Arc::clone(&city.catalog.borrow());
                let is_behind = catalog.documents_version() < request.documents_version;
                // If this node's catalog is older than the sender's, the request may name a kind or attribute that was
                // just added. `NOT_LEADER` makes the sender retry.
                let behind = |cause: &str| {
                    failed(FailureReason::NotLeader, format!("{} has an older catalog: {cause}", city.cluster.node()))
                };
                if is_behind && registers_unknown(&request, &catalog) {
                    return behind("it lacks a kind or a property of these devices");
                }
                match city.answer_here(Box::new(request), Instant::now() + remaining).await {
                    Here::Answered(Reply::Failure(failure))
                        if is_behind && failure.reason() == FailureReason::Invalid =>
                    {
                        behind(&failure.message)
                    }
                    Here::Answered(reply) => shard_reply(reply),
                    Here::NotHere(_) => {
                        failed(FailureReason::NotLeader, format!("{} does not lead {shard}", city.cluster.node()))
                    }
                }
            }
            peer_request::Request::Drain(message::Drain { drained }) => {
                city.cluster.set_drained(drained);
                peer_reply::Reply::Drained(message::Done::default())
            }
            peer_request::Request::ListStreams(_) => {
                let streams = city.mailboxes.streams().into_iter().map(StreamId::to_message).collect();
                peer_reply::Reply::Streams(message::ServedStreams { streams })
            }
            peer_request::Request::Deliveries(deliveries) => {
                let outcomes = city.mailboxes.deliver(deliveries, city.cluster.ports().clock.now());
                peer_reply::Reply::Deliveries(message::DeliveriesReply { outcomes })
            }
        }
    }
}

/// Whether `request` registers a device with a kind or property that `catalog` lacks. This must be checked in advance,
/// since the shard would reject only those devices and register the others.
fn registers_unknown(request: &message::ShardRequest, catalog: &Catalog) -> bool {
    let Some(message::shard_request::Request::RegisterDevices(register)) = &request.request else { return false };
    register.devices.iter().any(|device| {
        let kind = catalog.current(&device.kind);
        kind.is_none_or(|kind| device.properties.keys().any(|name| kind.attribute_named(name).is_none()))
    })
}

fn shard_reply(reply: Reply) -> peer_reply::Reply {
    peer_reply::Reply::Shard(message::ShardReply { reply: Some(reply) })
}

#[async_trait::async_trait]
impl PeerHandler for PeerService {
    async fn handle(&self, from: NodeId, request: Bytes) -> Bytes {
        let reply = self.answer(from, request).await;
        message::PeerReply { reply: Some(reply) }.encode_to_vec().into()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn answer(request: Vec<u8>) -> message::PeerReply {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let bytes = runtime.block_on(PeerService::default().handle(NodeId(9), request.into()));
        message::PeerReply::decode(bytes).unwrap()
    }

    fn reason(reply: message::PeerReply) -> FailureReason {
        match reply.reply {
            Some(peer_reply::Reply::Shard(message::ShardReply { reply: Some(Reply::Failure(failure)) })) => {
                failure.reason()
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_request_before_the_city_runs_is_answered_not_leader() {
        let request = peer_request::Request::Shard(message::ShardRequest::default());
        let request = message::PeerRequest { request: Some(request) }.encode_to_vec();
        assert_eq!(reason(answer(request)), FailureReason::NotLeader);
    }

    proptest! {
        #[test]
        fn hostile_bytes_get_an_answer(request: Vec<u8>) {
            let reason = reason(answer(request));
            prop_assert!(matches!(reason, FailureReason::Invalid | FailureReason::NotLeader));
        }
    }
}
