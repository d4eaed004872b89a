//! What is wrong with the nodes of the cluster and with its backups, as this node sees it.

use std::collections::BTreeMap;

use kvarter_access::Policy;
use kvarter_cluster::{Cluster, NodeId};
use kvarter_control::first_of;
use kvarter_control::kinds::alarm::text;
use prost::Message as _;

use crate::message::Condition;
use crate::recovery::{
    BACKUP_FAILED, BACKUP_LACKS, DELETION_KEEPS_FAILING, ORDERS_HELD, PORTAL_CANNOT_DELETE, RESTORE_WAITS,
};

const GONE: &str = "node_gone";
const LINK: &str = "link_broken";
const REPLICA: &str = "replica_lags";
const COMPLAINT: &str = "cluster";
const RESTORE: &str = "restore_waits";
pub(super) const BACKUP: &str = "backup";
const PORTAL_STORE: &str = "portal_store";
pub(super) const RULES: [&str; 7] = [GONE, LINK, REPLICA, COMPLAINT, RESTORE, BACKUP, PORTAL_STORE];

/// A node must be unreachable for this long before an alarm is raised, which gives it time to restart.
const NODE_GONE_S: u32 = 15;
/// A stall must last this long before an alarm is raised, because a process that was suspended briefly sees itself as
/// stalled.
const STALL_S: u32 = 1;
/// A link must be broken for this long before an alarm is raised, which ignores a restart of a switch or a route.
const LINK_BROKEN_S: u32 = 15;
/// A replica must lag for this long before an alarm is raised, which gives it time to catch up after a restart.
const REPLICA_LAGS_S: u32 = 60;
/// All certificates must be admins for this long before an alarm is raised, which gives `kvarter dev` time to end that.
const OPEN_ROLES_S: u32 = 30;
const SHARDS_NAMED_MAX: usize = 6;

pub(super) fn conditions(cluster: &Cluster) -> Vec<Condition> {
    let mut conditions = Vec::new();
    let mut complaints = BTreeMap::<String, Vec<String>>::new();
    for (node, record) in &cluster.meta().nodes {
        if cluster.is_reverted(*node) && !record.is_leaving {
            let text = if record.name.is_empty() {
                text::UNNAMED_NODE_REVERTED.to_owned()
            } else {
                text::node_reverted(&record.name)
            };
            conditions.push(Condition::new(GONE, "high", &node.to_string(), &text));
        } else if !cluster.is_running(*node) {
            let text = text::NODE_GONE;
            let condition = Condition::new(GONE, "high", &node.to_string(), text);
            conditions.push(Condition { lasting_s: NODE_GONE_S, ..condition });
        } else if cluster.is_stalled(*node) {
            let condition = Condition::new(GONE, "high", &node.to_string(), text::NODE_HANGS);
            conditions.push(Condition { lasting_s: STALL_S, ..condition });
        }
        cluster.complaints(*node).into_iter().for_each(|it| complaints.entry(it).or_default().push(node.to_string()));
    }
    conditions.extend(complaints.into_iter().map(|(complaint, nodes)| {
        let cause = complaint.split([':', ',']).next().unwrap_or_default();
        let nodes = nodes.join(", ");
        let severity = if complaint == text::DISK_FULL { "critical" } else { "high" };
        let condition = Condition::new(COMPLAINT, severity, cause, &text::complaint(&nodes, &complaint));
        Condition { text_pattern: text::complaint(&nodes, ""), ..condition }
    }));
    conditions.extend(of_links_and_replicas(cluster));
    conditions.extend(of_recovery(cluster));
    conditions.extend(of_roles(cluster));
    conditions.extend(super::backups::conditions(&cluster.meta().documents, cluster.ports().clock.now()));
    conditions
}

/// Returns a condition while the stored roles make every client with a certificate an admin.
fn of_roles(cluster: &Cluster) -> Option<Condition> {
    let stored = cluster.meta().documents.get(Policy::DOCUMENT)?.clone();
    // The node logs damaged roles, and they grant nothing.
    let is_open = Policy::decode(stored).is_ok_and(|policy| policy.is_open_to_certificates());
    let condition = Condition::new(COMPLAINT, "high", "roles", text::OPEN_TO_CERTIFICATES);
    is_open.then_some(Condition { lasting_s: OPEN_ROLES_S, ..condition })
}

/// Returns one condition for each direction of a broken link, and one for each node whose replicas do not keep up.
fn of_links_and_replicas(cluster: &Cluster) -> Vec<Condition> {
    let health = cluster.health();
    let meta = cluster.meta();
    let name = |node: NodeId| match meta.nodes.get(&node) {
        Some(record) => record.name_or_id(),
        None => node.to_string(),
    };
    let mut conditions = Vec::new();
    for link in &health.broken_links {
        let Some(target) = meta.nodes.get(&link.to) else { continue };
        let text = text::link_broken(name(link.from), name(link.to), &target.peer_address);
        let condition = Condition::new(LINK, "high", &format!("{}-to-{}", link.from, link.to), &text);
        conditions.push(Condition { lasting_s: LINK_BROKEN_S, ..condition });
    }
    for node in meta.nodes.keys() {
        let lagging = health.shards.iter().filter(|(_, shard)| shard.lagging.contains_key(node));
        let shards: Vec<String> = lagging.map(|(id, _)| id.to_string()).collect();
        if !shards.is_empty() {
            let text = text::replica_lags(first_of(&shards, SHARDS_NAMED_MAX), name(*node));
            let condition = Condition::new(REPLICA, "high", &node.to_string(), &text);
            conditions.push(Condition { lasting_s: REPLICA_LAGS_S, ..condition });
        }
    }
    conditions
}

fn of_recovery(cluster: &Cluster) -> impl Iterator<Item = Condition> {
    let meta = cluster.meta();
    let waiting =
        if meta.documents.contains_key(ORDERS_HELD) { text::RESTORE_HOLDS_ORDERS } else { text::RESTORE_WAITS };
    let all = [
        (RESTORE_WAITS, RESTORE, "restore", waiting),
        (BACKUP_FAILED, BACKUP, "last attempt", text::BACKUP_FAILS),
        (BACKUP_LACKS, BACKUP, "latest backup", text::BACKUP_PARTIAL),
        (DELETION_KEEPS_FAILING, BACKUP, "old backups", text::BACKUP_UNDELETED),
        (PORTAL_CANNOT_DELETE, PORTAL_STORE, "portal", text::PORTAL_UNDELETED),
    ];
    // The keys of the documents about deletions end with the id of a place.
    let present =
        all.into_iter().filter(move |(document, ..)| meta.documents.keys().any(|key| key.starts_with(*document)));
    present.map(|(_, rule, cause, text)| Condition::new(rule, "high", cause, text))
}

/// Whether an alarm is about a problem reported by a node that is now unreachable. Such an alarm must not be cleared:
/// if this node has restarted, it does not know what the other node reported last.
pub(super) fn is_unknown(cluster: &Cluster, rule: &str, description: &str) -> bool {
    if rule != COMPLAINT {
        return false;
    }
    let words = || description.split(|sign: char| !sign.is_alphanumeric() && sign != '-');
    let meta = cluster.meta();
    let mut unreachable = meta.nodes.keys().filter(|node| **node != cluster.node() && !cluster.is_reachable(**node));
    unreachable.any(|node| words().any(|word| word == node.to_string()))
}
