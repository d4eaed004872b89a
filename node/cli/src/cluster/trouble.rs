//! What is wrong with a cluster, why, and what helps, short enough for one screen.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_api::v1::node_status::State;
use kvarter_api::v1::{ClusterStatus, NodeStatus, ShardStatus};
use kvarter_kit::{counted, time};
use prost_types::Timestamp;

use super::complaint::{Complaint, Topic, complaints_of};
use super::links;
use super::nodes::{name, ordinal};
use super::status::{first_of, shard_name};

/// A paragraph for each problem; none if all is well. Links come first, since they may be the cause of the others.
pub(super) fn troubles(status: &ClusterStatus) -> Vec<String> {
    [links::troubles(status), troubles_about(status, |_| true)].concat()
}

/// The worst first, without the links, and with only some of the nodes' complaints.
pub(crate) fn troubles_about(status: &ClusterStatus, is_meant: fn(Topic) -> bool) -> Vec<String> {
    let (stopped, led): (Vec<_>, Vec<_>) = status.shards.iter().partition(|shard| shard.stopped_since.is_some());
    let leaderless: Vec<_> = led.into_iter().filter(|shard| shard.leader.is_none()).collect();
    let is_reverted = |node: &&NodeStatus| node.reverted && node.state() != State::Leaving;
    let (reverted, others): (Vec<_>, Vec<_>) = status.nodes.iter().partition(is_reverted);
    let silent: Vec<_> = others.into_iter().filter(|node| !node.is_known_to_run()).collect();
    let mut troubles = Vec::new();
    if !stopped.is_empty() {
        troubles.push(of_stopped(status, &stopped, &silent));
    }
    troubles.extend(reverted.into_iter().map(|node| of_reverted(status, node)));
    if !leaderless.is_empty() {
        troubles.push(format!(
            "{} without a leader: {}\n  an election is in progress, which takes a second or two",
            counted(leaderless.len(), "shard"),
            names(&leaderless)
        ));
    }
    if stopped.is_empty() {
        troubles.extend(silent.into_iter().map(|node| of_silent(status, node)));
    }
    troubles.extend(status.nodes.iter().filter_map(|node| links::lagging(status, node)));
    for node in status.nodes.iter().filter(|node| node.reachable) {
        for Complaint { text, topic, .. } in complaints_of(node).filter(|complaint| is_meant(complaint.topic)) {
            if topic != Topic::ClientCertificate {
                troubles.push(format!("{}: {text}", name(node)));
            } else if troubles.iter().all(|trouble| trouble != text) {
                troubles.push(text.to_owned());
            }
        }
    }
    troubles
}

fn of_stopped(status: &ClusterStatus, stopped: &[&ShardStatus], silent: &[&NodeStatus]) -> String {
    let since = stopped.iter().filter_map(|shard| shard.stopped_since).min_by_key(|since| (since.seconds, since.nanos));
    let holds = |node: &&&NodeStatus| stopped.iter().any(|shard| shard.replicas.contains(&node.id));
    let missing: Vec<_> = silent.iter().filter(holds).copied().collect();
    if missing.is_empty() && !status.nodes.iter().any(|node| node.reverted) {
        return format!(
            "{} CANNOT WRITE since {}: {}\n  too few of their replicas are up to date and connected",
            counted(stopped.len(), "shard"),
            local(status, since),
            names(stopped),
        );
    }
    let who = missing.iter().map(|node| name(node)).collect::<Vec<_>>().join(", ");
    let mut text = format!(
        "{} CANNOT WRITE since {}: {}\n  too few of their replicas answer node {}",
        counted(stopped.len(), "shard"),
        local(status, since),
        names(stopped),
        status.answered_by,
    );
    if !missing.is_empty() {
        text += &format!("; not answering: {who}\n  start these nodes again, with their disks: nothing is lost");
    }
    if may_be_scaled_down(status) {
        text += &format!(
            "\n  if the number of nodes was lowered, set it back to {}; `kvarter cluster scale` moves replicas away first",
            status.nodes.len()
        );
    }
    format!(
        "{text}\n  {}\n  see \"Recover from the loss of a majority\" in the guide to backups",
        recovery(status, stopped)
    )
}

/// Kubernetes numbers its pods from 0, and ends those with the highest numbers when it scales down.
fn may_be_scaled_down(status: &ClusterStatus) -> bool {
    let pods = status.nodes.iter().filter_map(|node| Some((ordinal(node)?.1, node)));
    let pods: BTreeMap<u64, &NodeStatus> = pods.collect();
    let is_numbered_from_zero = pods.keys().copied().eq((0..).take(status.nodes.len()));
    is_numbered_from_zero && pods.values().next_back().is_some_and(|last| !last.reachable && !last.reverted)
}

/// What loses least if the missing nodes cannot return. A surviving replica is usually newer than any backup.
fn recovery(status: &ClusterStatus, stopped: &[&ShardStatus]) -> String {
    let survives = |shard: &ShardStatus| {
        let mut survivors = status.nodes.iter().filter(|node| node.is_known_to_run());
        survivors.any(|node| shard.replicas.contains(&node.id) || shard.leaving.contains(&node.id))
    };
    if stopped.iter().all(|shard| survives(shard)) {
        return "only if their disks are lost: keep the other nodes running, save their state with `kvarter backup`, \
                and then `kvarter restore` it"
            .to_owned();
    }
    let backup = match status.latest_backup {
        Some(begun) => format!("it is from {}", local(status, Some(begun))),
        None => "none is recorded".to_owned(),
    };
    format!(
        "only if their disks are lost: a shard has no replica left, so `kvarter restore` the latest backup; {backup}"
    )
}

fn of_silent(status: &ClusterStatus, node: &NodeStatus) -> String {
    let (name, since) = (name(node), local(status, node.silent_since));
    let help = match (node.state(), node.name.is_empty()) {
        (State::Leaving, _) => "it is leaving, and its replicas are moving to other nodes: nothing to do".to_owned(),
        (State::Lost, _) => format!("its disk is lost: start a new node called {name} to replace it"),
        (_, false) => format!("start it again; if its disk is lost: kvarter cluster node lost {name}"),
        (_, true) => {
            format!(
                "start it again; if its disk is lost, let another node join, then: kvarter cluster node remove {}",
                node.id
            )
        }
    };
    let can_write = status.shards.iter().all(|shard| shard.spare_nodes.is_some());
    let effect = if can_write { "all shards can write" } else { "some shards have no healthy majority" };
    format!("{name} has not answered at {} since {since}; {effect}\n  {help}", node.peer_address)
}

fn of_reverted(status: &ClusterStatus, node: &NodeStatus) -> String {
    let has_replica = |shard: &&ShardStatus| shard.replicas.contains(&node.id) || shard.leaving.contains(&node.id);
    let lacks_majority = |shard: &ShardStatus| shard.spare_nodes.is_none();
    let remedy = if status.shards.iter().filter(has_replica).any(lacks_majority) {
        "no healthy majority remains to replace it from: keep its data, and see \"If no majority remains\" in the \
         guide to snapshots"
            .to_owned()
    } else if node.name.is_empty() {
        format!(
            "it has a fixed id, so replace it, once this succeeds: kvarter cluster can-stop {id}\n  \
             1. stop it, and move its data directory aside\n  \
             2. start it with an unused `id`, a certificate for that id, no `cluster.initial`, and the other nodes in \
             `cluster.join`\n  \
             3. kvarter cluster node remove {id}",
            id = node.id
        )
    } else {
        format!("start it if it is stopped, and rebuild it from the others: kvarter cluster node rebuild {}", node.name)
    };
    format!("the disk of {} has GONE BACK IN TIME, so the node neither votes nor counts\n  {remedy}", name(node))
}

fn names(shards: &[&ShardStatus]) -> String {
    first_of(&shards.iter().map(|shard| shard_name(shard.shard)).collect::<Vec<_>>())
}

pub(super) fn local(status: &ClusterStatus, time: Option<Timestamp>) -> String {
    let zone = TimeZone::get(&status.time_zone).unwrap_or(TimeZone::UTC);
    time.map(|time| time::show_message(time, &zone)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status() -> ClusterStatus {
        let node = |id: u64| {
            let name = format!("k-{}", id - 1);
            NodeStatus { id, name, reachable: true, ..NodeStatus::default() }
        };
        let shard = |shard, replicas: &[u64]| ShardStatus {
            shard,
            leader: Some(replicas[0]),
            replicas: replicas.to_vec(),
            spare_nodes: Some(1),
            ..ShardStatus::default()
        };
        ClusterStatus {
            nodes: (1..=5).map(node).collect(),
            shards: vec![shard(0, &[1, 2, 3, 4, 5]), shard(1, &[1, 2, 3]), shard(2, &[3, 4, 5])],
            answered_by: 1,
            time_zone: "Europe/Copenhagen".to_owned(),
            ..ClusterStatus::default()
        }
    }

    #[test]
    fn a_shard_that_stopped_shows_since_when_why_and_what_helps() {
        let mut status = status();
        assert_eq!(troubles(&status), [""; 0]);
        status.nodes[3].reachable = false;
        status.nodes[4].reachable = false;
        status.shards[2].leader = None;
        status.shards[2].stopped_since = Some(Timestamp { seconds: 60, nanos: 5 });
        let [text] = &troubles(&status)[..] else { panic!("one trouble") };
        assert!(text.starts_with("1 shard CANNOT WRITE since 1970-01-01 01:01:00+01:00: 2\n"), "{text}");
        assert!(text.contains("not answering: k-3, k-4\n") && text.contains("set it back to 5"), "{text}");
    }

    #[test]
    fn without_a_majority_of_servers_the_survivor_is_backed_up_first() {
        let mut status = status();
        status.nodes.truncate(3);
        for (node, name) in status.nodes.iter_mut().zip(["kv1", "kv2", "kv4"]) {
            node.name = name.to_owned();
            node.reachable = name == "kv1";
        }
        status.shards[1].stopped_since = Some(Timestamp::default());
        let text = &troubles(&status)[0];
        assert!(text.contains("`kvarter backup`, and then") && !text.contains("set it back"), "{text}");
        status.shards[1].replicas = vec![2, 3];
        assert!(troubles(&status)[0].contains("`kvarter restore` the latest backup; none is recorded"));
    }

    #[test]
    fn a_silent_node_names_the_command_for_a_lost_disk() {
        let mut status = status();
        status.nodes[1].reachable = false;
        assert!(troubles(&status)[0].ends_with("kvarter cluster node lost k-1"));
        status.nodes[1].name.clear();
        assert!(troubles(&status)[0].ends_with("kvarter cluster node remove 2"));
    }

    #[test]
    fn shards_are_said_to_write_only_while_each_has_a_healthy_majority() {
        let mut status = status();
        status.nodes[1].reachable = false;
        assert!(troubles(&status)[0].contains("all shards can write"));
        status.shards[1].spare_nodes = None;
        assert!(troubles(&status)[0].contains("some shards have no healthy majority"));
    }

    #[test]
    fn nobody_is_told_to_start_a_node_that_runs() {
        let mut status = status();
        status.nodes[1].reachable = false;
        status.nodes[1].running = true;
        status.shards[1].stopped_since = Some(Timestamp::default());
        let [text] = &troubles(&status)[..] else { panic!("one trouble") };
        assert!(text.ends_with("too few of their replicas are up to date and connected"), "{text}");
    }

    #[test]
    fn a_reverted_node_names_the_command_that_rebuilds_it() {
        let mut status = status();
        status.nodes[1].reachable = false;
        status.nodes[1].reverted = true;
        let text = troubles(&status).concat();
        assert!(text.ends_with("kvarter cluster node rebuild k-1"), "{text}");
        status.shards[1].stopped_since = Some(Timestamp::default());
        assert!(!troubles(&status)[0].contains("nothing is lost"));
        assert_eq!(troubles(&status)[1], text);
        status.nodes[1].name.clear();
        let removal = format!("3. kvarter cluster node remove {}", status.nodes[1].id);
        assert!(troubles(&status)[1].ends_with(&removal));
    }

    #[test]
    fn no_rebuild_is_advised_without_a_majority() {
        let mut status = status();
        status.nodes[1].reachable = false;
        status.nodes[1].reverted = true;
        status.shards[1].spare_nodes = None;
        let text = troubles(&status).concat();
        assert!(text.contains("If no majority remains") && !text.contains("rebuild"), "{text}");
    }

    #[test]
    fn a_complaint_about_clients_is_shown_once() {
        let mut status = status();
        for node in &mut status.nodes {
            node.complaints = vec!["reworded".to_owned()];
            node.complaint_codes = vec!["more_client_certificates".to_owned()];
        }
        assert_eq!(troubles(&status), ["reworded"]);
    }

    #[test]
    fn complaints_of_a_node_are_shown_only_while_it_is_reachable() {
        let mut status = status();
        status.nodes[2].complaints = vec!["its disk is full".to_owned()];
        status.nodes[2].complaint_codes = vec![String::new()];
        assert_eq!(troubles(&status), ["k-2: its disk is full"]);
        status.nodes[2].reachable = false;
        assert!(troubles(&status)[0].starts_with("k-2 has not answered"));
    }
}
