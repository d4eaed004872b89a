//! The application's interface to a local replica of a shard: propose, read, follow the feed, watch the leadership.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::ReadPolicy;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ClientWriteError, Fatal, LinearizableReadError, RaftError};
use openraft::impls::ProgressResponder;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::feed::{FeedReader, first_index};
use crate::log::GroupLog;
use crate::peer::LeaderClaims;
use crate::peer::freshness::Confirmed;
use crate::raft::{LeaderId, Payload, Types};
use crate::replica::{Replica, ReplicaStore};
use crate::{LogIndex, NodeId, Opaque, ShardId, StateMachine, Term, View};

/// Time between two attempts of a leader to confirm its leadership, or to write.
const CONFIRM_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) type Raft = Opaque<openraft::Raft<Types, ReplicaStore>>;

/// The leader of a shard, as far as a replica knows, or as a peer has reported if that is newer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader of `term`, if one is known.
    pub leader: Option<NodeId>,
    pub term: Term,
    /// Whether this replica may propose: it leads in `term`, and has applied everything committed in earlier terms.
    pub is_ready: bool,
}

/// Why an entry was not applied here.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This node does not lead in that term. The entry was certainly not applied.
    #[error("{shard} is not led by this node in term {term}")]
    NotLeader { shard: ShardId, term: Term },
    /// The entry may or may not be applied.
    #[error("{shard}: whether the entry commits is unknown")]
    Unknown { shard: ShardId },
}

/// Why a read failed: this node could not confirm that it leads the shard.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("{shard} is not led by this node")]
    NotLeader { shard: ShardId },
    #[error("{shard}: too few replicas confirmed the leadership")]
    Unconfirmed { shard: ShardId },
}

/// A local replica of a shard. Clones refer to the same replica.
#[derive(Clone)]
pub struct ShardHandle {
    pub(crate) shard: ShardId,
    pub(crate) node: NodeId,
    pub(crate) raft: Raft,
    pub(crate) replica: Arc<Replica>,
    pub(crate) log: GroupLog,
    pub(crate) leadership: watch::Receiver<Leadership>,
    /// Longest wait for a proposal to commit, or for a quorum to confirm the leadership before a read.
    pub(crate) outcome_timeout: Duration,
    /// The replica is up to date while it is at most this stale.
    pub(crate) staleness_max: Duration,
    pub(crate) opened_at: Instant,
}

impl ShardHandle {
    /// Whether `other` is a clone of this handle. A replica that left the node and returned is a different one.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.replica, &other.replica)
    }

    pub fn id(&self) -> ShardId {
        self.shard
    }

    /// The current leader, and whether this replica may propose.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// Commits `payload` as one entry, as the leader of `term`, and returns its index once it is applied here.
    ///
    /// The call ends when the entry is applied or the leadership is lost. Otherwise it ends with `Unknown` after a few
    /// lease periods, because a leader that is cut off keeps its term, and the entry, until it reaches the others. An
    /// entry that is proposed later in the same term is applied only after this one. Dropping the future does not
    /// withdraw the entry.
    pub fn propose(&self, term: Term, payload: Bytes) -> BoxFuture<'_, Result<LogIndex, ProposeError>> {
        self.propose_on_tick(term, payload, Duration::ZERO)
    }

    /// Like [`Self::propose`], for a caller that proposes to several shards on a common timer with this `period`. Each
    /// replica waits for up to an eighth of the period, to sync those entries together.
    pub fn propose_on_tick(
        &self,
        term: Term,
        payload: Bytes,
        period: Duration,
    ) -> BoxFuture<'_, Result<LogIndex, ProposeError>> {
        Box::pin(async move {
            self.log.set_tick(period);
            let unknown = ProposeError::Unknown { shard: self.shard };
            let leads = || {
                let leadership = self.leadership.borrow();
                leadership.is_ready && leadership.term == term
            };
            let outcome = async {
                loop {
                    match self.write(term, payload.clone()).await {
                        // Retry while this node still leads. Raft also refuses writes during a handover, and while the
                        // leader has no valid lease, as just after an election. In both cases the node may remain the
                        // leader.
                        Err(ProposeError::NotLeader { .. }) if leads() => tokio::time::sleep(CONFIRM_INTERVAL).await,
                        outcome => return outcome,
                    }
                }
            };
            tokio::time::timeout(self.outcome_timeout, outcome).await.unwrap_or(Err(unknown))
        })
    }

    async fn write(&self, term: Term, payload: Bytes) -> Result<LogIndex, ProposeError> {
        let shard = self.shard;
        let (responder, complete) = ProgressResponder::complete_only();
        let leader = LeaderId { term: term.0, node_id: self.node.0 };
        let write = self.raft.write(Payload(payload)).responder(responder).with_leader(leader);
        write.await.map_err(|_stopped| ProposeError::Unknown { shard })?;
        match complete.await {
            Ok(Ok(response)) => Ok(LogIndex(response.log_id.index())),
            Ok(Err(
                ClientWriteError::ForwardToLeader(_)
                | ClientWriteError::PreconditionFailed(_)
                | ClientWriteError::ChangeMembershipError(_),
            )) => Err(ProposeError::NotLeader { shard, term }),
            Ok(Err(ClientWriteError::LogEntryDiscarded(_))) | Err(_) => Err(ProposeError::Unknown { shard }),
        }
    }

    /// Confirms leadership (ReadIndex) and waits until everything committed before the call is applied here. Fails with
    /// `Unconfirmed` after the same timeout as a proposal.
    pub fn read_index(&self) -> BoxFuture<'_, Result<LogIndex, ReadError>> {
        Box::pin(async move {
            let shard = self.shard;
            let confirmed = self.raft.ensure_linearizable(ReadPolicy::ReadIndex);
            let Ok(confirmed) = tokio::time::timeout(self.outcome_timeout, confirmed).await else {
                return Err(ReadError::Unconfirmed { shard });
            };
            match confirmed {
                Ok(read) => Ok(LogIndex(read.index())),
                Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
                    Err(ReadError::Unconfirmed { shard })
                }
                Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_)) | RaftError::Fatal(_)) => {
                    Err(ReadError::NotLeader { shard })
                }
            }
        })
    }

    /// The state at the last applied index; immutable. Keep it only briefly: pages that change meanwhile are copied.
    ///
    /// # Panics
    /// When `S` is not the state machine with which the cluster was started.
    pub fn view<S: StateMachine>(&self) -> Arc<View<S>> {
        self.replica.content().view()
    }

    /// Index of the last applied entry.
    pub fn applied(&self) -> LogIndex {
        *self.replica.applied().borrow()
    }

    /// Waits until the entry `index` is applied here. That never happens on a replica that has left the node, so set a
    /// deadline.
    pub async fn wait_until_applied(&self, index: LogIndex) {
        self.replica.applied().wait_for(|applied| *applied >= index).await.expect("this handle keeps the sender");
    }

    /// Returns an upper bound for the age of this replica's state: the time since it last had everything that was
    /// committed.
    ///
    /// On leaders and followers alike, the age counts from a moment at which a quorum confirmed the leader. So it also
    /// grows on a leader that is cut off from the others, and on a follower that only reaches such a leader. It
    /// includes network delays and suspended processes, and uses no wall clock (`peer/freshness.rs`). It does not
    /// include time during which a whole machine was suspended together with its monotonic clock.
    ///
    /// Returns `None` if no leader has confirmed anything since this node started, or if the leader runs a release that
    /// is too old to report its confirmations.
    pub fn staleness(&self) -> Option<Duration> {
        if self.leadership.borrow().is_ready {
            self.record_quorum_confirmation();
        }
        self.replica.staleness()
    }

    /// Whether no leader has confirmed this replica's state for longer than an election takes, or at all.
    pub fn is_stale(&self) -> bool {
        self.staleness().is_none_or(|staleness| staleness > self.staleness_max)
    }

    /// Records when a quorum last confirmed this node as leader, since the replica's staleness counts from then.
    fn record_quorum_confirmation(&self) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let is_alone = metrics.state.is_leader() && metrics.membership_config.voter_ids().eq([self.node.0]);
        // A group with one voter needs no confirmation.
        let confirmed = if is_alone {
            let committed = metrics.cluster_committed.map_or(LogIndex(0), |id| LogIndex(id.index()));
            Some(Confirmed { at: Instant::now(), committed })
        } else {
            Confirmed::of(&metrics)
        };
        if let Some(confirmed) = confirmed {
            self.replica.record_freshness(confirmed);
        }
    }

    /// A reader of the entries after `after`.
    ///
    /// # Panics
    /// When `S` is not the state machine with which the cluster was started.
    pub fn feed<S: StateMachine>(&self, after: LogIndex) -> FeedReader<S> {
        FeedReader::new(self.shard, Arc::clone(&self.replica), self.log.clone(), after)
    }

    /// The first log index that a reader of committed entries (the feed) can still get from this replica.
    pub fn first_index(&self) -> LogIndex {
        first_index(&self.replica, &self.log)
    }

    /// Number of snapshots from other replicas that this replica has installed since this node opened it.
    pub fn snapshots_installed(&self) -> u64 {
        self.replica.installed()
    }

    /// The applied index, and the XXH3-128 hash over the state's pages. Encodes the whole state: call it outside the
    /// async threads.
    pub fn state_hash(&self) -> (LogIndex, u128) {
        self.replica.hash()
    }
}

/// Returns the error with which the Raft core has ended, or `None` if it was stopped normally.
pub(crate) fn failure(raft: &Raft) -> Option<Fatal<Types>> {
    match &raft.metrics().borrow_watched().running_state {
        Err(Fatal::Stopped) => None,
        Err(fatal) => Some(fatal.clone()),
        // A core that ended without reporting an error must have panicked.
        Ok(()) => Some(Fatal::Panicked),
    }
}

/// Watches the Raft core and publishes the group's leadership, until `stop` or until the core ends. A leader is not
/// published as ready until `knows_time`, given the number of voters, says that this node's clock has been checked.
///
/// A newer leadership in `claims` takes precedence. The core learns nothing while it waits for a disk that hangs, and
/// this node would keep taking the requests of a shard that it has lost.
pub(crate) async fn follow_leadership(
    raft: Raft,
    node: NodeId,
    shard: ShardId,
    mut claims: watch::Receiver<LeaderClaims>,
    published: watch::Sender<Leadership>,
    knows_time: impl Fn(usize) -> bool,
    stop: CancellationToken,
) {
    let mut metrics = raft.server_metrics();
    loop {
        let claim = claims.borrow_and_update().get(&shard).copied();
        let (seen, leads) = {
            let metrics = metrics.borrow_watched();
            let voted = (Term(metrics.vote.leader_id().term), NodeId(metrics.vote.leader_id().node_id));
            let (term, leader) = match claim {
                Some((term, leader)) if (term, leader) >= voted => (term, Some(leader)),
                Some(_) | None => (voted.0, metrics.current_leader.map(NodeId)),
            };
            let leads = leader == Some(node) && metrics.vote.is_committed() && metrics.state.is_leader();
            (Leadership { leader, term, is_ready: false }, leads)
        };
        let was_ready = {
            let published = published.borrow();
            published.is_ready && published.term == seen.term && leads
        };
        if !was_ready {
            published.send_if_modified(|known| std::mem::replace(known, seen) != seen);
        }
        let confirm = async {
            if !leads || was_ready {
                std::future::pending::<()>().await;
            }
            let voters = raft.server_metrics().borrow_watched().membership_config.voter_ids().count();
            // A new leader is ready only once it has applied the blank entry of its term, and with it all earlier
            // entries.
            while !knows_time(voters) || raft.ensure_linearizable(ReadPolicy::ReadIndex).await.is_err() {
                tokio::time::sleep(CONFIRM_INTERVAL).await;
            }
        };
        tokio::select! {
            () = stop.cancelled() => break,
            changed = metrics.changed() => if changed.is_err() { break },
            Ok(()) = claims.changed() => {}
            () = confirm => {
                let still = {
                    let metrics = metrics.borrow_watched();
                    metrics.state.is_leader() && metrics.vote.leader_id().term == seen.term.0
                };
                if still {
                    published.send_replace(Leadership { is_ready: true, ..seen });
                }
            }
        }
    }
    published.send_replace(Leadership::default());
}
