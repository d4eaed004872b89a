//! Why a node refuses another one, and what the refused node concludes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::SetOnce;
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Code, Status};

use super::REACHABLE_WITHIN;
use crate::NodeId;

/// A process exits if its peers report for this long that another process runs as the same node.
const DOUBLED_MAX: Duration = Duration::from_secs(5);

/// The gRPC metadata key that marks a refusal of the calling node, as opposed to a refusal of one request.
const KEY: &str = "kvarter-refusal";

/// Why a node no longer belongs to its cluster, as the others report. It should exit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Expulsion {
    /// The node was removed, and its id is never used again.
    Removed,
    /// The node's disk is not the one that it had before, another process uses that disk, or the node belongs to
    /// another cluster.
    Refused { reason: String },
    /// The node's disk has gone back in time.
    Reverted,
    /// A peer runs an older release, and the cluster's version is too low for a rolling upgrade.
    UnsupportedUpgrade { reason: String },
}

/// A refusal from which a node may learn that it does not belong to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    Removed,
    /// Another process of the same node was started later.
    Superseded,
    /// Another process of the same node runs, or did until a moment ago.
    Doubled,
    /// The caller has an unexpected disk id, or belongs to another cluster. The two nodes then refuse each other, so
    /// one such refusal does not show which of them is wrong.
    Stranger,
    /// The caller reached a different node, which now has the address. This does not mean that anything is wrong with
    /// the caller.
    Elsewhere,
    /// The disk of the called node has gone back in time. Nothing is wrong with the caller.
    Reverted,
}

impl Refusal {
    const ALL: [Self; 6] =
        [Self::Removed, Self::Superseded, Self::Doubled, Self::Stranger, Self::Elsewhere, Self::Reverted];

    const fn name(self) -> &'static str {
        match self {
            Self::Removed => "removed",
            Self::Superseded => "superseded",
            Self::Doubled => "doubled",
            Self::Stranger => "stranger",
            Self::Elsewhere => "elsewhere",
            Self::Reverted => "reverted",
        }
    }

    pub(super) fn status(self, reason: String) -> Status {
        // A starting node exits after a denial (`is_final`), and nothing is wrong with this caller.
        let mut status = if self == Self::Reverted { Status::unavailable(reason) } else { refused(reason) };
        status.metadata_mut().insert(KEY, MetadataValue::from_static(self.name()));
        status
    }

    pub(super) fn of(status: &Status) -> Option<Self> {
        let name = status.metadata().get(KEY)?.to_str().ok()?;
        Self::ALL.into_iter().find(|refusal| refusal.name() == name)
    }
}

/// Whether the refusal is permanent. It is not if an earlier process of this node ended a moment ago, or if another
/// node now has the peer's address.
pub(crate) fn is_final(refusal: &Status) -> bool {
    let is_about_now = matches!(Refusal::of(refusal), Some(Refusal::Doubled | Refusal::Elsewhere));
    refusal.code() == Code::PermissionDenied && !is_about_now
}

/// Whether this node belongs to its cluster, according to the others.
#[derive(Default)]
pub(crate) struct Standing {
    /// The reason, set once this node learns that it does not belong to the cluster.
    expelled: SetOnce<Expulsion>,
    /// Nodes that called with another cluster or another disk id, and when they last did.
    strangers: Mutex<BTreeMap<NodeId, Instant>>,
    /// The time since which peers have kept reporting that another process runs as this node. It is reset by a round of
    /// probes without such a report.
    doubled_since: Mutex<Option<Instant>>,
}

impl Standing {
    /// Completes when this node learns that it does not belong to the cluster.
    pub(crate) async fn expelled(&self) -> &Expulsion {
        self.expelled.wait().await
    }

    /// Why this node does not belong to the cluster, if it has learned that.
    pub(crate) fn expulsion(&self) -> Option<&Expulsion> {
        self.expelled.get()
    }

    pub(crate) fn expel(&self, expulsion: Expulsion) {
        // Only the first reason is kept.
        self.expelled.set(expulsion).ok();
    }

    /// Records that a call from `from` was meant for another cluster or disk, and returns the refusal to send.
    pub(super) fn called_by_stranger(&self, from: NodeId, reason: String) -> Status {
        self.strangers.lock().insert(from, Instant::now());
        Refusal::Stranger.status(reason)
    }

    /// Evaluates a refusal of this node's call, and expels this node if one peer's refusal is proof enough.
    pub(super) fn on_refusal(&self, status: &Status) {
        match Refusal::of(status) {
            Some(Refusal::Removed) => self.expel(Expulsion::Removed),
            Some(Refusal::Superseded) => self.expel(Expulsion::Refused { reason: status.message().to_owned() }),
            // These refusals prove nothing when only one peer sends them. `on_probe_round` evaluates them across all
            // peers.
            Some(Refusal::Stranger | Refusal::Doubled | Refusal::Elsewhere | Refusal::Reverted) | None => {}
        }
    }

    /// Evaluates the `answers` to one round of probes. Expels this node if a majority of nodes disagrees with it about
    /// cluster or disk ids, or if peers have reported for a long time that another process runs as this node.
    pub(super) fn on_probe_round<T>(&self, answers: &[(NodeId, Result<T, Status>)], now: Instant) {
        let refusals = |refusal: Refusal| {
            let failures = answers.iter().filter_map(|(node, answer)| Some((*node, answer.as_ref().err()?)));
            failures.filter(move |(_, status)| Refusal::of(status) == Some(refusal))
        };
        let mut strangers = self.strangers.lock();
        strangers.retain(|_, called| now.duration_since(*called) < REACHABLE_WITHIN);
        let refused_by = refusals(Refusal::Stranger).map(|(node, _)| node);
        let strange: BTreeSet<NodeId> = strangers.keys().copied().chain(refused_by).collect();
        let nodes = answers.len() + 1;
        if strange.len() * 2 > nodes {
            let message = refusals(Refusal::Stranger).next().map(|(_, status)| status.message().to_owned());
            let reason = message
                .unwrap_or_else(|| format!("{} nodes do not recognise this one's cluster or disk", strange.len()));
            self.expel(Expulsion::Refused { reason });
        }
        let mut since = self.doubled_since.lock();
        match refusals(Refusal::Doubled).next() {
            None => *since = None,
            Some((_, doubled)) => {
                if now.duration_since(*since.get_or_insert(now)) > DOUBLED_MAX {
                    self.expel(Expulsion::Refused { reason: doubled.message().to_owned() });
                }
            }
        }
    }
}

/// A refusal that concerns only the request.
pub(super) fn refused(reason: String) -> Status {
    Status::permission_denied(reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_recovered_from_its_grpc_status() {
        for refusal in Refusal::ALL {
            assert_eq!(Refusal::of(&refusal.status("so it is".to_owned())), Some(refusal));
        }
        assert_eq!(Refusal::of(&refused("a malformed request".to_owned())), None);
    }

    type Answer = Result<(), Status>;

    #[tokio::test(start_paused = true)]
    async fn a_node_is_expelled_only_if_most_nodes_do_not_recognise_it() {
        let stranger = || Err(Refusal::Stranger.status("of another cluster".to_owned()));
        let silent = || Err(Status::unavailable("down"));
        let known: fn() -> Answer = || Ok(());
        for (answers, callers, is_expelled) in [
            (vec![stranger()], vec![], false),
            (vec![stranger(), known()], vec![2], false),
            (vec![stranger(), silent()], vec![], false),
            (vec![], vec![], false),
            (vec![stranger(), stranger()], vec![], true),
            (vec![stranger(), silent()], vec![3], true),
            (vec![silent(), silent()], vec![2, 3], true),
            (vec![stranger(), stranger(), known(), known()], vec![2, 3], false),
            (vec![stranger(), known(), stranger(), stranger()], vec![], true),
        ] {
            let standing = Standing::default();
            let answers: Vec<_> = (2..).map(NodeId).zip(answers).collect();
            for node in callers {
                drop(standing.called_by_stranger(NodeId(node), "this is another".to_owned()));
            }
            standing.on_probe_round(&answers, Instant::now());
            assert_eq!(standing.expulsion().is_some(), is_expelled, "{answers:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_is_expelled_if_peers_keep_reporting_another_process_of_it() {
        let doubled: [(NodeId, Answer); 2] =
            [(NodeId(2), Err(Refusal::Doubled.status("it lives".to_owned()))), (NodeId(3), Ok(()))];
        let (begin, half) = (Instant::now(), DOUBLED_MAX / 2 + Duration::from_millis(1));
        let is_expelled = |rounds: &[&[_]]| {
            let standing = Standing::default();
            (0..).zip(rounds).for_each(|(number, round)| standing.on_probe_round(round, begin + half * number));
            standing.expulsion().is_some()
        };
        assert!(!is_expelled(&[&doubled, &doubled]));
        assert!(!is_expelled(&[&doubled, &doubled, &[], &doubled, &doubled]), "it was another process's end");
        assert!(is_expelled(&[&doubled, &doubled, &doubled]));
    }
}
