//! The server for peers: checks the caller and finds the group.

use std::collections::{BTreeMap, VecDeque};
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use openraft::async_runtime::Instant as _;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use parking_lot::{Mutex, RwLock};
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use crate::log::GroupLog;
use crate::meta::{MetaClient, MetaError, node_to_wire};
use crate::peer::calls::{self, Answers};
use crate::peer::freshness::Stamper;
use crate::peer::tunnel::{self, Chunks};
use crate::peer::{Peers, REACHABLE_WITHIN, removed_status, snapshot};
use crate::raft::{self, Types};
use crate::replica::Replica;
use crate::shard::Raft;
use crate::wire::meta_change::Change;
use crate::wire::{self, peer_server::Peer};
use crate::{DamagedBytes, LogIndex, NodeId, ShardId, Term};

/// The application's handler for calls of other nodes.
#[tonic::async_trait]
pub trait PeerHandler: Send + Sync + 'static {
    /// The answer to `request`; must not panic, even on hostile bytes.
    async fn handle(&self, from: NodeId, request: Bytes) -> Bytes;
}

/// The groups of which this node has a replica.
pub(crate) type Groups = Arc<RwLock<BTreeMap<ShardId, Arc<PeerServer>>>>;

type Appends = BoxStream<'static, Result<wire::AppendResponse, Status>>;
type SnapshotParts = BoxStream<'static, Result<wire::SnapshotPart, Status>>;

/// Handles the calls of peers to one local Raft group.
pub(crate) struct PeerServer {
    pub(crate) shard: ShardId,
    pub(crate) raft: Raft,
    pub(crate) replica: Arc<Replica>,
    pub(crate) log: GroupLog,
    pub(crate) stamper: Stamper,
}

fn malformed(error: &DamagedBytes) -> Status {
    Status::invalid_argument(error.to_string())
}

pub(crate) fn append_from_wire(request: wire::AppendRequest) -> Result<AppendEntriesRequest<Types>, DamagedBytes> {
    let prev_log_id = request.previous.map(raft::log_id_from_wire);
    let entries: Vec<_> = request.entries.into_iter().map(raft::entry_from_wire).collect();
    let mut last = prev_log_id.map(|previous| previous.index());
    for entry in &entries {
        let next = last.map_or(Some(0), |last| last.checked_add(1));
        last = Some(entry.log_id.index());
        if last != next {
            return Err(DamagedBytes { reason: format!("entry {} does not follow the one before it", entry.log_id) });
        }
    }
    Ok(AppendEntriesRequest {
        vote: raft::vote_from_wire(request.vote)?,
        prev_log_id,
        entries,
        leader_commit: request.leader_commit.map(raft::log_id_from_wire),
    })
}

/// Decodes a stream of append requests, each with the data from which a follower computes how stale it is. The stream
/// ends at the first request that is malformed or lost, and the answer to the last valid one shows the leader where to
/// continue. Calls `broken` when the connection breaks.
fn well_formed(
    requests: impl Stream<Item = Result<wire::AppendRequest, Status>> + Send + Unpin + 'static,
    broken: impl Fn() + Send + 'static,
) -> impl Stream<Item = (AppendEntriesRequest<Types>, Option<wire::QuorumWord>)> + Send + 'static {
    futures::stream::unfold((requests, broken), |(mut requests, broken)| async move {
        match requests.next().await? {
            Ok(mut request) => match (request.word.take(), append_from_wire(request)) {
                (word, Ok(request)) => Some(((request, word), (requests, broken))),
                (_, Err(error)) => {
                    tracing::warn!(%error, "a peer sent a malformed append");
                    None
                }
            },
            Err(_disconnected) => {
                broken();
                None
            }
        }
    })
}

/// A stream of answers to appends, each of which gets the log's last round. If it is dropped before its end, the
/// leader's process is suspected of having died.
struct WatchedAppends {
    answers: Appends,
    peers: Arc<Peers>,
    from: NodeId,
    has_ended: bool,
}

impl Stream for WatchedAppends {
    type Item = Result<wire::AppendResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let next = self.answers.poll_next_unpin(ctx).map(|next| {
            next.map(|answer| -> Self::Item {
                self.peers.refuse_if_reverted()?;
                Ok(wire::AppendResponse { round: Some(self.peers.rounds.latest()), ..answer? })
            })
        });
        self.has_ended = matches!(next, Poll::Ready(None | Some(Err(_))));
        next
    }
}

impl Drop for WatchedAppends {
    fn drop(&mut self) {
        if !self.has_ended {
            self.peers.suspect(self.from);
        }
    }
}

impl PeerServer {
    fn append(&self, requests: Streaming<wire::AppendRequest>, broken: impl Fn() + Send + 'static) -> Appends {
        use wire::append_response::Result as Answer;
        let (replica, stamper) = (Arc::clone(&self.replica), self.stamper);
        // Each append carries data from which this follower computes how stale it is. Queue that data until the append
        // is answered. The queue stays short: the Raft core answers in order, and accepts only a few dozen unanswered
        // requests.
        let reports = Arc::new(Mutex::new(VecDeque::new()));
        let incoming_reports = Arc::clone(&reports);
        let log = self.log.clone();
        let requests = requests.inspect(move |request| match request {
            Ok(request) if !request.entries.is_empty() => log.set_tick(Duration::from_millis(request.tick_ms.into())),
            Ok(_) | Err(_) => {}
        });
        let requests = well_formed(requests, broken).map(move |(request, word)| {
            incoming_reports.lock().push_back(word);
            request
        });
        let raft = self.raft.clone();
        // The Raft library answers in a task that it spawns, which needs a seed. Any seed will do, since the task uses
        // no random numbers.
        let answers = raft::seeded(0, async move { raft.stream_append(requests).boxed() });
        futures::stream::once(answers)
            .flatten()
            .map(move |answer| match answer {
                Ok(result) => {
                    let (now, report) = (Instant::now(), reports.lock().pop_front());
                    if result.is_ok()
                        && let Some(confirmed) = report.flatten().and_then(|word| stamper.read(&word, now))
                    {
                        replica.record_freshness(confirmed);
                    }
                    let result = match result {
                        Ok(last) => Answer::Stored(wire::Stored { last: last.as_ref().map(raft::log_id_to_wire) }),
                        Err(AppendError::Conflict { log_id: at, hint: _ }) => {
                            Answer::Conflict(raft::log_id_to_wire(&at))
                        }
                        Err(AppendError::HigherVote(vote)) => Answer::HigherVote(raft::vote_to_wire(&vote)),
                    };
                    Ok(wire::AppendResponse { result: Some(result), stamp: Some(stamper.stamp(now)), round: None })
                }
                Err(fatal) => Err(Status::unavailable(fatal.to_string())),
            })
            .boxed()
    }

    async fn vote(&self, request: wire::VoteRequest) -> Result<wire::VoteResponse, Status> {
        // A vote request for a leadership transfer does not name the leader that hands over, so it overrides the lease
        // of any leader. That can cause an extra election, but is safe, since no read relies on a lease.
        let followed = self.raft.metrics().borrow_watched().vote;
        let rpc = VoteRequest {
            vote: raft::vote_from_wire(request.vote).map_err(|error| malformed(&error))?,
            last_log_id: request.last.map(raft::log_id_from_wire),
            leadership_transfer_from: request.leadership_transfer.then_some(followed),
        };
        let response = if request.pre_vote { self.raft.pre_vote(rpc).await } else { self.raft.vote(rpc).await };
        let response = response.map_err(|error| Status::unavailable(error.to_string()))?;
        Ok(wire::VoteResponse {
            vote: Some(raft::vote_to_wire(&response.vote)),
            granted: response.vote_granted,
            last: response.last_log_id.as_ref().map(raft::log_id_to_wire),
        })
    }

    async fn install_snapshot(
        &self,
        header: wire::SnapshotHeader,
        parts: Streaming<wire::SnapshotPart>,
    ) -> Result<wire::SnapshotInstalled, Status> {
        let vote = raft::vote_from_wire(header.vote).map_err(|error| malformed(&error))?;
        let snapshot = snapshot::read_pages(&self.replica, header, parts).await?;
        let installed = self.raft.install_full_snapshot(vote, snapshot).await;
        let installed = installed.map_err(|fatal| Status::unavailable(fatal.to_string()))?;
        Ok(wire::SnapshotInstalled { vote: Some(raft::vote_to_wire(&installed.vote)) })
    }

    /// Streams a snapshot of this replica. Fails unless the replica has applied `applied_min`.
    async fn fetch_snapshot(&self, applied_min: LogIndex) -> Result<SnapshotParts, Status> {
        let current = snapshot::current(&self.raft).await.map_err(|fatal| Status::unavailable(fatal.to_string()))?;
        let applied = LogIndex(current.meta.last_log_id.map_or(0, |last| last.index()));
        if applied < applied_min {
            return Err(Status::failed_precondition(format!("this replica has applied {applied}, not {applied_min}")));
        }
        Ok(futures::stream::iter(snapshot::parts(self.shard, None, &current).map(Ok)).boxed())
    }

    async fn transfer_leader(&self, request: wire::TransferLeaderRequest) -> Result<bool, Status> {
        let from = raft::vote_from_wire(request.from).map_err(|error| malformed(&error))?;
        let rpc = TransferLeaderRequest::new(from, request.to, request.last.map(raft::log_id_from_wire));
        let answer = self.raft.handle_transfer_leader(rpc).await;
        Ok(answer.map_err(|fatal| Status::unavailable(fatal.to_string()))?.is_ok())
    }

    /// The term in which this replica leads, if it does and a quorum has confirmed it recently.
    pub(crate) fn led_term(&self) -> Option<Term> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let is_alone = metrics.membership_config.voter_ids().count() == 1;
        let is_followed = || metrics.last_quorum_acked.is_some_and(|acked| acked.elapsed() < REACHABLE_WITHIN);
        let leads = metrics.state.is_leader() && (is_alone || is_followed());
        leads.then(|| Term(metrics.vote.leader_id().term))
    }
}

/// The service that peers call.
pub(crate) struct PeerService {
    pub(crate) peers: Arc<Peers>,
    pub(crate) groups: Groups,
    pub(crate) meta: Arc<MetaClient>,
    pub(crate) handler: Arc<dyn PeerHandler>,
    /// The application's runtime, so that its work does not delay Raft's.
    pub(crate) application: tokio::runtime::Handle,
}

impl PeerService {
    fn group(&self, shard: u32) -> Result<Arc<PeerServer>, Status> {
        let groups = self.groups.read();
        let group = groups.get(&ShardId(shard));
        group.cloned().ok_or_else(|| Status::not_found(format!("no replica of {} here", ShardId(shard))))
    }
}

#[tonic::async_trait]
impl Peer for PeerService {
    type AppendStream = Appends;
    type CallStream = Answers;
    type FetchSnapshotStream = SnapshotParts;
    type RelayStream = Chunks;

    async fn identify(&self, request: Request<wire::IdentifyRequest>) -> Result<Response<wire::Identity>, Status> {
        let from = self.peers.authenticate(&request)?;
        self.peers.on_reports(from, request.into_inner().reports);
        let groups = self.groups.read();
        let led = groups.iter().filter_map(|(shard, group)| {
            let term = group.led_term()?.0;
            Some(wire::LedShard { shard: shard.0, term, bytes: group.replica.checkpoint_bytes() })
        });
        let led = led.collect();
        let with_recent_entries = groups.iter().filter(|(_, group)| group.replica.has_recent_entries());
        let with_recent_entries = with_recent_entries.map(|(shard, _)| shard.0).collect();
        Ok(self.peers.answer(from, wire::Identity { with_recent_entries, ..self.peers.identity_for(from, led) }))
    }

    async fn append(&self, request: Request<Streaming<wire::AppendRequest>>) -> Result<Response<Appends>, Status> {
        let from = self.peers.authenticate(&request)?;
        let shard = request.metadata().get("kvarter-shard").and_then(|shard| shard.to_str().ok()?.parse().ok());
        let shard = shard.ok_or_else(|| Status::invalid_argument("kvarter-shard is missing"))?;
        let peers = Arc::clone(&self.peers);
        // A broken connection shows first either as an error among the requests, or as dropped answers.
        let answers = self.group(shard)?.append(request.into_inner(), move || peers.suspect(from));
        let answers = WatchedAppends { answers, peers: Arc::clone(&self.peers), from, has_ended: false };
        Ok(self.peers.answer(from, answers.boxed()))
    }

    async fn vote(&self, request: Request<wire::VoteRequest>) -> Result<Response<wire::VoteResponse>, Status> {
        let from = self.peers.authenticate(&request)?;
        let request = request.into_inner();
        let vote = self.group(request.shard)?.vote(request).await?;
        Ok(self.peers.answer(from, vote))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<wire::SnapshotPart>>,
    ) -> Result<Response<wire::SnapshotInstalled>, Status> {
        self.peers.authenticate(&request)?;
        let mut parts = request.into_inner();
        let header = snapshot::read_header(&mut parts).await?;
        Ok(Response::new(self.group(header.shard)?.install_snapshot(header, parts).await?))
    }

    async fn fetch_snapshot(
        &self,
        request: Request<wire::FetchSnapshotRequest>,
    ) -> Result<Response<SnapshotParts>, Status> {
        self.peers.authenticate(&request)?;
        let request = request.into_inner();
        let applied_min = LogIndex(request.applied_min);
        Ok(Response::new(self.group(request.shard)?.fetch_snapshot(applied_min).await?))
    }

    async fn transfer_leader(
        &self,
        request: Request<wire::TransferLeaderRequest>,
    ) -> Result<Response<wire::TransferLeaderResponse>, Status> {
        self.peers.authenticate(&request)?;
        let request = request.into_inner();
        let accepted = self.group(request.shard)?.transfer_leader(request).await?;
        Ok(Response::new(wire::TransferLeaderResponse { accepted }))
    }

    async fn call(&self, request: Request<Streaming<wire::CallRequest>>) -> Result<Response<Answers>, Status> {
        let from = self.peers.authenticate(&request)?;
        let peers = Arc::clone(&self.peers);
        let calls = request.into_inner().take_while(move |_| ready(!peers.is_removed(from)));
        let answers = calls::answer(calls, from, Arc::clone(&self.handler), self.application.clone());
        Ok(Response::new(answers.map(Ok).boxed()))
    }

    async fn relay(&self, request: Request<Streaming<wire::Chunk>>) -> Result<Response<Chunks>, Status> {
        self.peers.authenticate(&request)?;
        Ok(Response::new(tunnel::relay(&self.peers, request).await?))
    }

    async fn change_meta(&self, request: Request<wire::MetaChange>) -> Result<Response<wire::MetaChanged>, Status> {
        self.peers.authenticate(&request)?;
        Ok(Response::new(self.meta.change_here(request.into_inner()).await?))
    }

    async fn read_meta(&self, request: Request<wire::ReadMetaRequest>) -> Result<Response<wire::MetaRead>, Status> {
        self.peers.authenticate(&request)?;
        Ok(Response::new(wire::MetaRead { index: self.meta.read_here().await?.0 }))
    }

    async fn rebuild(&self, request: Request<wire::RebuildRequest>) -> Result<Response<wire::RebuildResponse>, Status> {
        self.peers.on_rebuild(self.peers.authenticate(&request))?;
        Ok(Response::new(wire::RebuildResponse {}))
    }

    async fn join(&self, request: Request<wire::Identity>) -> Result<Response<wire::Admitted>, Status> {
        let node = self.peers.authenticate_newcomer(&request)?;
        let identity = wire::Identity { cluster: Bytes::new(), clock_us: 0, ..request.into_inner() };
        let disk = identity.disk.clone();
        let view = self.meta.view();
        if view.removed.contains_key(&node) {
            return Err(removed_status(node));
        }
        // A node that is already a member is answered from the local state. Asking the meta group's leader could wait
        // for ever, since electing one may need this very node's vote.
        let member = view.nodes.values().find(|known| known.disk.0.to_be_bytes()[..] == disk[..]).map(|known| known.id);
        let node = match member.filter(|member| *member == node || !identity.name.is_empty()) {
            Some(member) => member,
            None if identity.name.is_empty() => {
                self.admit(identity).await.map_err(|error| match error {
                    MetaError::Refused { .. } if self.meta.view().removed.contains_key(&node) => removed_status(node),
                    MetaError::Refused { reason } | MetaError::NotFound { reason } => Status::permission_denied(reason),
                    error @ (MetaError::Unavailable { .. } | MetaError::Unknown | MetaError::Conflict) => {
                        Status::unavailable(error.to_string())
                    }
                })?;
                node
            }
            None => {
                if let Some(before) = view.named(&identity.name).filter(|node| self.peers.is_running(node.id)) {
                    let reason = format!("{} runs as {}, on another disk", identity.name, before.id);
                    return Err(Status::unavailable(reason));
                }
                // Report every failure as temporary, since an operator or an upgrade can remove its cause.
                self.admit(identity).await.map_err(|error| Status::unavailable(error.to_string()))?
            }
        };
        let nodes = self.meta.view().nodes.values().map(node_to_wire).collect();
        Ok(Response::new(wire::Admitted { nodes, node: node.0 }))
    }
}

impl PeerService {
    async fn admit(&self, identity: wire::Identity) -> Result<NodeId, MetaError> {
        let admitted = Change::Admitted(wire::NodeAdmitted { node: Some(identity), replaces: 0 });
        let node = NodeId(self.meta.change(admitted).await?.node);
        tracing::info!(%node, "a node was admitted to the cluster");
        Ok(node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::network::append_to_wire;
    use crate::store_tests::entry;

    #[test]
    fn entries_that_do_not_follow_each_other_are_refused() {
        let sent = |indices: &[u64]| {
            let entries = indices.iter().map(|index| entry(1, *index, b"payload")).collect();
            let previous = Some(entry(1, 2, b"payload").log_id);
            let vote = raft::Vote::new_committed(1, 1);
            append_to_wire(&AppendEntriesRequest { vote, prev_log_id: previous, entries, leader_commit: None }, None)
        };
        assert_eq!(append_from_wire(sent(&[3, 4])).unwrap().entries.len(), 2);
        for indices in [&[57][..], &[3, 5], &[2, 3]] {
            append_from_wire(sent(indices)).unwrap_err();
        }
    }
}
