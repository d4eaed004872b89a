//! Decides on a requested change. The meta group's leader runs this on the applied state. Pure.

use tonic::Status;

use super::admission::{Admission, admit, describe};
use super::{MetaView, Phase, encoding};
use crate::wire::meta_change::Change;
use crate::{NodeId, ShardId, wire};

#[expect(clippy::large_enum_variant, reason = "there is one at a time, for a moment")]
pub(super) enum Decision {
    Commit(Change),
    /// Nothing needs to be committed, and the caller gets this answer at once.
    Answer(wire::MetaChanged),
}

/// Decides whether to commit `change`. The errors `InvalidArgument`, `FailedPrecondition`, `NotFound` and
/// `PermissionDenied` are permanent, while `Unavailable` may be retried.
pub(super) fn decide(view: &MetaView, change: Change) -> Result<Decision, Status> {
    let answer = wire::MetaChanged { documents_version: Some(view.documents_version), ..wire::MetaChanged::default() };
    let unchanged = Decision::Answer(answer);
    Ok(match change {
        Change::Formed(_) if view.cluster.is_some() => unchanged,
        Change::Formed(_) => {
            encoding::check(&change).map_err(|error| Status::invalid_argument(error.to_string()))?;
            Decision::Commit(change)
        }
        _ if view.cluster.is_none() => return Err(Status::unavailable("the cluster is not formed yet")),
        Change::District(assigned) => match view.districts.get(&assigned.district) {
            Some(shard) => Decision::Answer(wire::MetaChanged { shard: shard.0, ..answer }),
            None => {
                let shard = view.least_loaded().ok_or_else(|| Status::unavailable("the cluster has no shards yet"))?;
                Decision::Commit(Change::District(wire::DistrictAssigned { shard: shard.0, ..assigned }))
            }
        },
        Change::Documents(put) => {
            if put.expected_version.is_some_and(|expected| expected != view.documents_version) {
                Decision::Answer(wire::MetaChanged::default())
            } else {
                Decision::Commit(Change::Documents(put))
            }
        }
        Change::Admitted(admitted) => match admit(view, admitted)? {
            Admission::New(admitted) => Decision::Commit(Change::Admitted(*admitted)),
            Admission::Member(node) => Decision::Answer(wire::MetaChanged { node: node.0, ..answer }),
        },
        Change::Lost(lost) => {
            if is_replaceable(view, NodeId(lost.node))? {
                Decision::Commit(Change::Lost(lost))
            } else {
                unchanged
            }
        }
        Change::Described(described) => match describe(view, described)? {
            Some(described) => Decision::Commit(Change::Described(described)),
            None => unchanged,
        },
        Change::Leaving(leaving) => {
            if may_leave(view, NodeId(leaving.node))? {
                Decision::Commit(Change::Leaving(leaving))
            } else {
                unchanged
            }
        }
        Change::Removed(removed) if is_empty(view, NodeId(removed.node)) => Decision::Commit(Change::Removed(removed)),
        Change::Placed(placed) if is_placeable(view, &placed) => Decision::Commit(Change::Placed(placed)),
        Change::Settled(settled) if is_unsettled(view, &settled) => Decision::Commit(Change::Settled(settled)),
        Change::VersionRaised(raised)
            if raised.version > view.version()
                && !view.is_version_held()
                && view.nodes.keys().map(|node| node.0).eq(raised.nodes.iter().copied()) =>
        {
            Decision::Commit(Change::VersionRaised(raised))
        }
        Change::TimeRecorded(recorded) if recorded.is_confirmation || recorded.replaces == view.time => {
            Decision::Commit(Change::TimeRecorded(recorded))
        }
        Change::ReplicationRaised(raised) if raised.factor as usize > view.replication_factor() => {
            Decision::Commit(Change::ReplicationRaised(raised))
        }
        // Ignore these changes: they were planned on a state that has changed since.
        Change::Removed(_)
        | Change::Placed(_)
        | Change::Settled(_)
        | Change::VersionRaised(_)
        | Change::ReplicationRaised(_)
        | Change::TimeRecorded(_) => unchanged,
    })
}

/// Whether to mark `node` as leaving; `false` when it is already leaving or gone.
fn may_leave(view: &MetaView, node: NodeId) -> Result<bool, Status> {
    if view.removed.contains_key(&node) {
        return Ok(false);
    }
    let Some(record) = view.nodes.get(&node) else {
        return Err(Status::not_found(format!("there is no {node}")));
    };
    if record.is_leaving {
        return Ok(false);
    }
    let now = view.staying().count();
    let needed = view.replication_factor().min(now);
    if now - 1 < needed {
        return Err(Status::failed_precondition(format!(
            "without {}, {} nodes would be left, but each shard needs {needed}: let another node join first",
            record.name_or_id(),
            now - 1
        )));
    }
    Ok(true)
}

/// Whether to mark `node` as lost. Returns `false` if it is already lost, leaving or removed.
fn is_replaceable(view: &MetaView, node: NodeId) -> Result<bool, Status> {
    if view.removed.contains_key(&node) {
        return Ok(false);
    }
    let record = view.nodes.get(&node).ok_or_else(|| Status::not_found(format!("there is no {node}")))?;
    if record.name.is_empty() {
        let reason = format!("{node} has no name, so none can replace it: let another node join, then remove {node}");
        return Err(Status::failed_precondition(reason));
    }
    Ok(!record.is_lost && !record.is_leaving)
}

/// Whether `node` is leaving and has no replica any more.
fn is_empty(view: &MetaView, node: NodeId) -> bool {
    view.nodes.get(&node).is_some_and(|node| node.is_leaving) && view.replicas_on(node) == 0
}

fn is_placeable(view: &MetaView, placed: &wire::ReplicasPlaced) -> bool {
    let is_once = |(place, node): (usize, &u64)| !placed.replicas[..place].contains(node);
    view.shards
        .get(&ShardId(placed.shard))
        .is_some_and(|shard| shard.version == placed.replaces && shard.phase != Phase::Founding)
        && !placed.replicas.is_empty()
        && placed.replicas.iter().all(|node| view.nodes.contains_key(&NodeId(*node)))
        && placed.replicas.iter().enumerate().all(is_once)
}

fn is_unsettled(view: &MetaView, settled: &wire::ReplicasSettled) -> bool {
    view.shards
        .get(&ShardId(settled.shard))
        .is_some_and(|shard| shard.version == settled.version && shard.phase != Phase::Settled)
}
