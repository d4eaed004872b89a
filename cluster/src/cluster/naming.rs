//! Gives a node with a name its id, and keeps the node's addresses in the cluster up to date.
//!
//! The cluster assigns the id, and another one to a node that returns with the same name and another disk. If no node
//! is in a cluster yet, the first three form one. `docs/decisions/names.md` has the reasons.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tonic::{Code, Status};

use super::identity::{self, DirectoryIdentity};
use super::joining::{LoggedReason, fraction, learn};
use super::{ClusterConfig, Core, InitialNode, StartError, Who};
use crate::checkpoint::CheckpointStore;
use crate::log::LogStore;
use crate::meta::MetaView;
use crate::peer::Peers;
use crate::ports::storage::off_threads;
use crate::wire::meta_change::Change;
use crate::{NodeId, Ports, wire};

/// Number of named nodes that form a new cluster. With more, forming would only take longer.
pub const FOUNDERS: usize = 3;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Nodes are started one after another, so a missing founding node causes a warning only after this time.
const FOUNDER_GRACE: Duration = Duration::from_secs(10);

impl Who {
    /// The node's name; empty where it has an id instead.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Id(_) => "",
            Self::Name(name) => name,
        }
    }
}

/// Obtains the id of a named node that is in no cluster yet. If no cluster exists, this also stores in `config` the
/// nodes that will form one. Waits without limit for a cluster that admits the node.
pub(super) async fn find_place(
    peers: &Peers,
    config: &mut ClusterConfig,
    identity: &mut DirectoryIdentity,
    ports: &Ports,
) -> Result<(), StartError> {
    if identity.cluster.is_some() {
        return Ok(());
    }
    let (node, initial) = seek(peers, config, ports).await?;
    match identity.node {
        Some(before) if before != node => return Err(StartError::Removed { node: before }),
        Some(_) => {}
        None => {
            identity.node = Some(node);
            identity::write(&*ports.storage, &config.data_dir, identity)?;
            tracing::info!(name = config.who.name(), %node, "the cluster has assigned this node's id");
        }
    }
    peers.own.id.get_or_init(|| node);
    for founder in &initial {
        peers.learn(founder.id, &founder.peer_address, None)?;
    }
    config.initial = initial;
    Ok(())
}

/// Asks the other nodes until this node can join or form a cluster. Returns its id, and the founding nodes if it forms
/// one.
async fn seek(peers: &Peers, config: &ClusterConfig, ports: &Ports) -> Result<(NodeId, Vec<InitialNode>), StartError> {
    let founders = &config.join[..config.join.len().min(FOUNDERS)];
    let own = founders.iter().position(|address| *address == config.peer_address);
    let others: Vec<&String> = config.join.iter().filter(|address| **address != config.peer_address).collect();
    let begun = Instant::now();
    let mut logged = LoggedReason::default();
    loop {
        let replaces_silent = config.replace_silent_after.is_some_and(|after| begun.elapsed() >= after);
        let answers = others.iter().map(|address| peers.ask_to_join(address, replaces_silent));
        let answers = futures::future::join_all(answers).await;
        let mut refusals = Vec::new();
        for (address, answer) in others.iter().zip(answers) {
            match answer {
                Ok(wire::Admitted { nodes, node }) => {
                    learn(peers, nodes)?;
                    return Ok((NodeId(node), Vec::new()));
                }
                Err(status) if status.code() == Code::PermissionDenied => {
                    return Err(StartError::Refused { reason: status.message().to_owned() });
                }
                Err(status) => refusals.push((*address, status)),
            }
        }
        if let Some(own) = own
            && may_found(founders, &refusals)
        {
            let ids = (1..).map(NodeId).zip(founders);
            let initial = ids.map(|(id, address)| InitialNode { id, peer_address: address.clone() });
            let initial: Vec<_> = initial.collect();
            return Ok((initial[own].id, initial));
        }
        let reasons: Vec<_> = refusals.iter().map(|(address, why)| format!("{address}: {}", why.message())).collect();
        let reasons = reasons.join("; ");
        let absent = absent_founders(founders, &refusals).join(", ");
        if !absent.is_empty() && begun.elapsed() >= FOUNDER_GRACE {
            if logged.is_due(&absent) {
                tracing::warn!(
                    name = config.who.name(),
                    reasons,
                    "the cluster cannot form without {absent}: start each of them. If one no longer exists, give all \
                     nodes the same `cluster.join` with the present servers, and restart them"
                );
            }
        } else if logged.is_due(&reasons) {
            tracing::info!(name = config.who.name(), reasons, "waiting for a cluster that admits this node");
        }
        tokio::time::sleep(RETRY_INTERVAL + RETRY_INTERVAL.mul_f64(fraction(ports.random.next_u64()))).await;
    }
}

/// Whether a new cluster may be formed: every founding node answers that it is in none, and no other node contradicts.
///
/// A founder that does not answer may be in a cluster. A node that is in a cluster but cannot admit others now proves
/// that there is one.
fn may_found(founders: &[String], refusals: &[(&String, Status)]) -> bool {
    // Only the founding nodes have to be running.
    refusals.iter().all(|(address, status)| is_alone(status) || is_away(status) && !founders.contains(address))
}

/// Returns the founding nodes that do not answer. Empty if some node is in a cluster, since no cluster has to be formed
/// then.
fn absent_founders<'a>(founders: &[String], refusals: &[(&'a String, Status)]) -> Vec<&'a str> {
    if refusals.iter().any(|(_, status)| !is_alone(status) && !is_away(status)) {
        return Vec::new();
    }
    let absent = refusals.iter().filter(|(address, status)| is_away(status) && founders.contains(address));
    absent.map(|&(address, _)| address.as_str()).collect()
}

fn is_alone(refusal: &Status) -> bool {
    refusal.code() == Code::FailedPrecondition
}

/// Whether the node could not be reached. Only a status that comes from a transport error has a source.
fn is_away(refusal: &Status) -> bool {
    std::error::Error::source(refusal).is_some() || refusal.code() == Code::DeadlineExceeded
}

/// Deletes all data that a removed node left in this directory. That includes its votes, since the directory's next
/// node has another id.
pub(super) async fn drop_what_is_left(log: &LogStore, checkpoints: &CheckpointStore) -> Result<(), StartError> {
    for shard in log.groups() {
        let group = log.group(shard)?;
        group.forget_vote_as_well().await.map_err(|error| StartError::Raft { reason: error.to_string() })?;
        let (storage, checkpoints) = (Arc::clone(&checkpoints.storage), checkpoints.clone());
        off_threads(&*storage, move || checkpoints.forget(shard))
            .await
            .map_err(|error| StartError::Runtime { reason: error.to_string() })??;
    }
    Ok(())
}

/// Keeps this node's record in the meta group up to date, as long as the node runs. Reports a changed zone, machine or
/// address, and revokes a declaration that the node is lost.
pub(super) async fn report_location(core: Arc<Core>) {
    let mut views = core.meta_view.subscribe();
    loop {
        let is_wrong = is_outdated(&views.borrow_and_update(), core.node(), &core.config);
        if is_wrong {
            let node = wire::Identity { machine: core.config.machine.clone(), ..core.peers.identity() };
            let described = wire::NodeDescribed { node: Some(node) };
            match core.meta_client.change(Change::Described(described)).await {
                Ok(_) => tracing::info!(zone = core.config.zone, "the cluster has this node's location and addresses"),
                Err(error) => {
                    tracing::debug!(%error, "this node's new addresses could not be reported yet");
                    tokio::time::sleep(RETRY_INTERVAL).await;
                    continue;
                }
            }
        }
        if views.changed().await.is_err() {
            return;
        }
    }
}

fn is_outdated(view: &MetaView, node: NodeId, config: &ClusterConfig) -> bool {
    let Some(known) = view.nodes.get(&node) else { return false };
    known.is_lost
        || known.zone != config.zone
        || known.peer_address != config.peer_address
        || known.api_address != config.api_address
        || known.machine != config.machine
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_formed_only_if_all_founders_report_that_none_exists() {
        let addresses: Vec<String> = (0..5).map(|node| format!("node-{node}:1")).collect();
        let alone = || Status::failed_precondition("in no cluster yet");
        let busy = || Status::unavailable("the meta group has no leader");
        let away = || Status::from_error(Box::new(std::io::Error::from(std::io::ErrorKind::ConnectionRefused)));
        for (answers, may) in [
            ([alone(), alone(), away(), away()], true),
            ([alone(), alone(), alone(), alone()], true),
            ([alone(), away(), alone(), alone()], false),
            ([alone(), busy(), alone(), alone()], false),
            ([alone(), alone(), busy(), away()], false),
        ] {
            let refusals: Vec<_> = addresses[1..].iter().zip(answers).collect();
            assert_eq!(may_found(&addresses[..3], &refusals), may, "{refusals:?}");
        }
        assert!(may_found(&addresses[..1], &[]), "a cluster of one");

        let absent = |answers: [Status; 3]| {
            let refusals: Vec<_> = addresses[1..].iter().zip(answers).collect();
            absent_founders(&addresses[..3], &refusals).join(", ")
        };
        assert_eq!(absent([alone(), away(), away()]), "node-2:1");
        assert_eq!(absent([busy(), away(), away()]), "");
    }
}
