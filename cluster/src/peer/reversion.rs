//! Recognises that this node's disk has gone back in time, as after the return to a snapshot of its machine or volume.
//!
//! A node's answers to probes, votes and appends name the last round that its log has synced (`log/history.rs`). The
//! caller remembers that round, and names it in all its calls and answers to that node. A node whose log lacks the
//! round may have lost votes and entries that others rely on. From then on it refuses all calls and makes none.
//!
//! Only the node itself judges its disk, and it does so before it votes, accepts entries or counts a vote.
//! `cluster/rebuild.rs` has what follows, and `docs/decisions/restored-disk.md` the reasons.

use prost::Message as _;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Response, Status};

use super::Peers;
use super::refusal::{Expulsion, Refusal};
use crate::NodeId;
use crate::wire::RoundId;

/// The metadata key for the last round of the sender's log.
const OWN_ROUND: &str = "kvarter-round-bin";
/// The metadata key for the latest round of the receiver's log that the sender has heard of.
const KNOWN_ROUND: &str = "kvarter-to-round-bin";

fn insert(metadata: &mut MetadataMap, key: &'static str, round: RoundId) {
    metadata.insert_bin(key, MetadataValue::from_bytes(&round.encode_to_vec()));
}

/// Returns `None` if the peer names no round.
fn read(metadata: &MetadataMap, key: &'static str) -> Option<RoundId> {
    RoundId::decode(metadata.get_bin(key)?.to_bytes().ok()?).ok()
}

impl Peers {
    /// Fails if this node's disk has gone back in time.
    pub(super) fn refuse_if_reverted(&self) -> Result<(), Status> {
        if self.rounds.is_reverted() {
            return Err(Refusal::Reverted.status(format!("the disk of {} has gone back in time", self.own.node())));
        }
        Ok(())
    }

    /// Names the latest known round of `receiver` in the `metadata` of a message to it.
    pub(super) fn add_known_round(&self, receiver: NodeId, metadata: &mut MetadataMap) {
        if let Some(round) = self.rounds.of_peer(receiver) {
            insert(metadata, KNOWN_ROUND, round);
        }
    }

    /// Checks this node's disk against the `metadata` of a message from `witness`. Fails if it has gone back in time.
    pub(super) fn check_own_disk(&self, witness: NodeId, metadata: &MetadataMap) -> Result<(), Status> {
        if let Some(known) = read(metadata, KNOWN_ROUND)
            && self.rounds.has_lost(known)
            && !self.rounds.is_reverted()
        {
            tracing::error!(%witness, round = known.round, "the log lacks a round that this node has reported");
            self.rounds.set_reverted();
            self.standing.expel(Expulsion::Reverted);
        }
        self.refuse_if_reverted()
    }

    /// Wraps `message` in an answer to `caller` that names the rounds of both nodes.
    pub(super) fn answer<M>(&self, caller: NodeId, message: M) -> Response<M> {
        let mut response = Response::new(message);
        insert(response.metadata_mut(), OWN_ROUND, self.rounds.latest());
        self.add_known_round(caller, response.metadata_mut());
        response
    }

    /// Evaluates what the `answer` of `node` says about the disks of both nodes, and returns it. Fails if this node's
    /// disk has gone back in time.
    pub(super) fn check_answer<M>(
        &self,
        node: NodeId,
        answer: Result<Response<M>, Status>,
    ) -> Result<Response<M>, Status> {
        match &answer {
            Ok(response) => {
                self.check_own_disk(node, response.metadata())?;
                self.on_round(node, read(response.metadata(), OWN_ROUND));
            }
            Err(status) => {
                self.check_own_disk(node, status.metadata())?;
                // Without a refusal the node may just be down, and its disk is still the same.
                if let Some(refusal) = Refusal::of(status)
                    && let Some(peer) = self.known.read().get(&node)
                {
                    peer.link.lock().is_reverted = refusal == Refusal::Reverted;
                }
            }
        }
        answer
    }

    /// Remembers the round that `node` has named in an answer. Rounds from its calls must not be remembered: the node
    /// has not checked its disk against this node's knowledge then, so they could replace the evidence.
    pub(super) fn on_round(&self, node: NodeId, round: Option<RoundId>) {
        let disk = self.known.read().get(&node).and_then(|peer| peer.disk);
        if let (Some(disk), Some(round)) = (disk, round) {
            self.rounds.on_peer_round(node, disk, round);
        }
    }

    /// The nodes to which the peer `node` last said that its disk has gone back in time, this one first.
    pub(crate) fn witnesses_of_reversion(&self, node: NodeId) -> Vec<NodeId> {
        if self.is_reachable(node) {
            return Vec::new();
        }
        let is_told = |other: &NodeId| {
            let report = self.report_of(*other);
            report.is_some_and(|report| report.links.iter().any(|link| link.to == node.0 && link.reverted))
        };
        let is_told_here = self.known.read().get(&node).is_some_and(|peer| peer.link.lock().is_reverted);
        let here = is_told_here.then(|| self.own.node());
        here.into_iter().chain(self.nodes().into_iter().filter(is_told)).collect()
    }

    /// Handles the order to rebuild this node, given the result of the caller's authentication.
    pub(super) fn on_rebuild(&self, caller: Result<NodeId, Status>) -> Result<(), Status> {
        match caller {
            Ok(_) => Err(Status::failed_precondition("its disk has not gone back in time")),
            Err(status) if Refusal::of(&status) != Some(Refusal::Reverted) => Err(status),
            Err(_) if self.standing.expulsion() == Some(&Expulsion::Reverted) => {
                Err(Status::unavailable("it is still closing its replicas"))
            }
            Err(_) => {
                self.standing.expel(Expulsion::Removed);
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests;
