//! Decides which nodes are admitted to the cluster, and under which id. Pure.
//!
//! An id belongs to one disk for ever. A node that is configured with a name gets its id from the cluster. Such a node
//! replaces an earlier node of the same name if the earlier one is lost or has no replicas. See
//! `docs/decisions/names.md`.

use tonic::Status;

use super::{MetaView, NodeRecord, encoding};
use crate::peer::removed_status;
use crate::{DiskId, NodeId, wire};

/// Maximum number of nodes in a cluster.
const NODES_MAX: usize = 256;
/// Longest name, zone, machine or address, bytes.
const TEXT_BYTES_MAX: usize = 255;

pub(super) enum Admission {
    /// The node is already a member.
    Member(NodeId),
    New(Box<wire::NodeAdmitted>),
}

/// Decides whether to admit a node, and under which id. Refuses an id that ever belonged to another disk, and a disk
/// that ever belonged to another id.
pub(super) fn admit(view: &MetaView, asked: wire::NodeAdmitted) -> Result<Admission, Status> {
    let identity = asked.node.ok_or_else(|| Status::invalid_argument("a node without identity"))?;
    let (known, replaces_silent) = (identity.version.max(1), identity.replaces_silent);
    let node = encoding::node_from_wire(identity).map_err(|error| Status::invalid_argument(error.to_string()))?;
    let (node, replaced) = if node.name.is_empty() {
        if is_member(view, &node)? {
            return Ok(Admission::Member(node.id));
        }
        (node, None)
    } else {
        if let Some(member) = view.on_disk(node.disk) {
            return Ok(Admission::Member(member.id));
        }
        let replaced = predecessor(view, &node.name, replaces_silent)?;
        (NodeRecord { id: view.next_node(), ..node }, replaced)
    };
    if known < view.version() {
        let reason =
            format!("{} supports cluster version {known}, the cluster has {}: upgrade it", node.id, view.version());
        return Err(Status::failed_precondition(reason));
    }
    if let Some(owner) = owner(view, node.disk) {
        let reason = format!("the data directory of {} is {owner}'s: give it an empty one", node.id);
        return Err(Status::failed_precondition(reason));
    }
    if view.nodes.len() >= NODES_MAX {
        return Err(Status::failed_precondition(format!("the cluster has {NODES_MAX} nodes, no more are admitted")));
    }
    check_texts(&node)?;
    let node = NodeRecord { is_leaving: false, is_lost: false, ..node };
    let replaces = replaced.map_or(0, |replaced| replaced.0);
    Ok(Admission::New(Box::new(wire::NodeAdmitted { node: Some(encoding::node_to_wire(&node)), replaces })))
}

/// Whether `node`, which has an id, is already a member.
fn is_member(view: &MetaView, node: &NodeRecord) -> Result<bool, Status> {
    if node.id == NodeId(0) {
        return Err(Status::invalid_argument("a node without id and without name"));
    }
    if view.removed.contains_key(&node.id) {
        return Err(removed_status(node.id));
    }
    match view.nodes.get(&node.id) {
        Some(known) if known.disk == node.disk => Ok(true),
        Some(_) => {
            let reason = format!("{} returned with another disk: it must join under a new id", node.id);
            Err(Status::failed_precondition(reason))
        }
        None => Ok(false),
    }
}

/// Returns the node that a new one with this `name` replaces, if there is one. Fails while the old node has replicas
/// and might still return with its disk.
fn predecessor(view: &MetaView, name: &str, is_silent: bool) -> Result<Option<NodeId>, Status> {
    let Some(before) = view.named(name) else { return Ok(None) };
    if before.is_lost || is_silent || view.replicas_on(before.id) == 0 {
        return Ok(Some(before.id));
    }
    Err(Status::failed_precondition(format!(
        "{name} has replicas on another disk, as {}: bring that disk back, or run `kvarter cluster node lost {name}`",
        before.id
    )))
}

fn owner(view: &MetaView, disk: DiskId) -> Option<NodeId> {
    let members = view.nodes.values().map(|node| (node.id, node.disk));
    let removed = view.removed.iter().map(|(node, disk)| (*node, *disk));
    members.chain(removed).find(|(_, known)| *known == disk).map(|(node, _)| node)
}

fn check_texts(node: &NodeRecord) -> Result<(), Status> {
    if node.name.len() > TEXT_BYTES_MAX || node.machine.len() > TEXT_BYTES_MAX {
        return Err(Status::invalid_argument(format!("a name has at most {TEXT_BYTES_MAX} bytes")));
    }
    for (what, text) in [("zone", &node.zone), ("peer address", &node.peer_address), ("api address", &node.api_address)]
    {
        if text.is_empty() || text.len() > TEXT_BYTES_MAX {
            return Err(Status::invalid_argument(format!("the {what} must have 1 to {TEXT_BYTES_MAX} bytes")));
        }
    }
    Ok(())
}

/// Returns a member's record, updated with the zone, machine and addresses that it reported, or `None` if nothing
/// changed.
pub(super) fn describe(view: &MetaView, described: wire::NodeDescribed) -> Result<Option<wire::NodeDescribed>, Status> {
    let identity = described.node.ok_or_else(|| Status::invalid_argument("a node without identity"))?;
    let reported = encoding::node_from_wire(identity).map_err(|error| Status::invalid_argument(error.to_string()))?;
    check_texts(&reported)?;
    let known = view.nodes.get(&reported.id).filter(|known| known.disk == reported.disk);
    let known = known.ok_or_else(|| Status::not_found(format!("there is no {} with this disk", reported.id)))?;
    let node = NodeRecord { name: known.name.clone(), is_leaving: known.is_leaving, is_lost: false, ..reported };
    Ok((node != *known).then(|| wire::NodeDescribed { node: Some(encoding::node_to_wire(&node)) }))
}
