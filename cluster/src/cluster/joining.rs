//! Joins an existing cluster: the node asks any member to admit it.
//!
//! Then the meta group's leader makes it a member, and it gets replicas as `placement.rs` decides. After an
//! interruption the node asks again; a node that was already admitted gets the same answer.

use std::time::Duration;

use tokio::time::Instant;
use tonic::Code;

use super::opening::Stored;
use super::{ClusterConfig, StartError};
use crate::meta::node_from_wire;
use crate::peer::Peers;
use crate::{NodeId, Ports, wire};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The reason for a delayed start is logged again after this time.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The reason that was last logged for a delayed start.
#[derive(Default)]
pub(super) struct LoggedReason(Option<(String, Instant)>);

impl LoggedReason {
    /// Whether to log `reason` now: it is new, or was logged long ago.
    pub(super) fn is_due(&mut self, reason: &str) -> bool {
        let is_due = self.0.as_ref().is_none_or(|(last, when)| last != reason || when.elapsed() >= LOG_INTERVAL);
        if is_due {
            self.0 = Some((reason.to_owned(), Instant::now()));
        }
        is_due
    }
}

/// Whether this node must ask to be admitted: it is not an initial node, and has no usable state of the meta group.
///
/// A member with a usable state never asks, because the others might need its vote before they can answer.
pub(super) fn is_due(config: &ClusterConfig, own: NodeId, stored: &Stored) -> bool {
    let is_first = config.initial.iter().any(|node| node.id == own);
    !is_first && !config.join.is_empty() && (stored.is_new() || !stored.is_whole())
}

/// Asks the members at `addresses` in turn until one admits this node. Retries without limit, since the cluster may
/// still be starting. An explicit refusal is final.
pub(super) async fn join(peers: &Peers, addresses: &[String], ports: &Ports) -> Result<(), StartError> {
    let mut logged = LoggedReason::default();
    loop {
        let mut refusals = Vec::new();
        for address in addresses {
            let answer = peers.ask_to_join(address, false).await;
            if let Some(expulsion) = peers.standing.expulsion() {
                return Err(StartError::of_expulsion(peers.own.node(), expulsion));
            }
            match answer {
                Ok(wire::Admitted { nodes, .. }) => {
                    tracing::info!(address, members = nodes.len(), "admitted to the cluster");
                    return learn(peers, nodes);
                }
                Err(status) if status.code() == Code::PermissionDenied => {
                    return Err(StartError::Refused { reason: status.message().to_owned() });
                }
                Err(status) => refusals.push(format!("{address}: {}", status.message())),
            }
        }
        let reasons = refusals.join("; ");
        if logged.is_due(&reasons) {
            tracing::warn!(reasons, "not admitted yet, asking again");
        }
        tokio::time::sleep(RETRY_INTERVAL + RETRY_INTERVAL.mul_f64(fraction(ports.random.next_u64()))).await;
    }
}

/// Registers the members as peers, so that this node can authenticate their calls and fetch snapshots from them.
pub(super) fn learn(peers: &Peers, nodes: Vec<wire::Identity>) -> Result<(), StartError> {
    for node in nodes {
        let node = node_from_wire(node).map_err(|error| StartError::Refused { reason: error.to_string() })?;
        peers.learn(node.id, &node.peer_address, Some(node.disk))?;
    }
    Ok(())
}

/// Maps `random` to a number from zero to one.
pub(super) fn fraction(random: u64) -> f64 {
    f64::from(u32::try_from(random >> 32).expect("half of it")) / f64::from(u32::MAX)
}
