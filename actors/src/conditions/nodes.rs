//! What is wrong with the nodes of the cluster and with its backups, as this node sees it.

use std::collections::BTreeMap;

use kvarter_cluster::Cluster;
use kvarter_control::kinds::alarm::text;

use crate::message::Condition;
use crate::recovery::{BACKUP_FAILED, BACKUP_LACKS, ORDERS_HELD, RESTORE_WAITS};

const GONE: &str = "node_gone";
const COMPLAINT: &str = "cluster";
const RESTORE: &str = "restore_waits";
const BACKUP: &str = "backup";
pub(super) const RULES: [&str; 4] = [GONE, COMPLAINT, RESTORE, BACKUP];

/// A node must be unreachable for this long before an alarm is raised, which gives it time to restart.
const NODE_GONE_S: u32 = 15;
/// A stall must last this long before an alarm is raised, because a process that was suspended briefly sees itself as
/// stalled.
const STALL_S: u32 = 1;

pub(super) fn conditions(cluster: &Cluster) -> Vec<Condition> {
    let mut conditions = Vec::new();
    let mut complaints = BTreeMap::<String, Vec<String>>::new();
    for node in cluster.meta().nodes.keys() {
        if *node != cluster.node() && !cluster.is_reachable(*node) {
            let text = text::NODE_GONE;
            let condition = Condition::new(GONE, "high", &node.to_string(), text);
            conditions.push(Condition { lasting_s: NODE_GONE_S, ..condition });
        } else if cluster.is_stalled(*node) {
            let condition = Condition::new(GONE, "high", &node.to_string(), text::NODE_HANGS);
            conditions.push(Condition { lasting_s: STALL_S, ..condition });
        }
        cluster.complaints(*node).into_iter().for_each(|it| complaints.entry(it).or_default().push(node.to_string()));
    }
    // Raise no alarm when the history has reached its size limit, because operators may rely on that limit to bound the
    // history. The node's complaint about it is only displayed.
    complaints.remove(text::HISTORY_LACKS_ROOM);
    conditions.extend(complaints.into_iter().map(|(complaint, nodes)| {
        let cause = complaint.split([':', ',']).next().unwrap_or_default();
        let nodes = nodes.join(", ");
        let condition = Condition::new(COMPLAINT, "high", cause, &text::complaint(&nodes, &complaint));
        Condition { text_pattern: text::complaint(&nodes, ""), ..condition }
    }));
    conditions.extend(of_recovery(cluster));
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
    ];
    let present = all.into_iter().filter(move |(document, ..)| meta.documents.contains_key(*document));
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
