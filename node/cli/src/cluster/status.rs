//! The cluster as text and as JSON: problems first, then nodes, shards and parts.

use jiff::tz::TimeZone;
use kvarter_api::v1::node_status::State;
use kvarter_api::v1::{ClusterStatus, ListLocalReplicasResponse, NodeStatus, ReplicaStatus, ShardStatus};
use kvarter_conventions::short;
use kvarter_kit::calendar::Calendar;
use serde_json::{Value as Json, json};

use super::complaint::{Topic, complaints_of};
use super::concentration::{self, REMEDY};
use super::links::duration;
use super::parts::{self, ShownPart};
use super::trouble::troubles;
use crate::json::{fields, time};
use crate::role::OPEN_TO_CERTIFICATES;
use crate::table::Table;

/// Districts of a shard in the text for people; JSON has them all.
const DISTRICTS_SHOWN_MAX: usize = 6;

pub(super) fn is_healthy(status: &ClusterStatus) -> bool {
    status.nodes.iter().all(|node| node.reachable && !node.stalled)
        && status.nodes.iter().flat_map(complaints_of).all(|complaint| complaint.topic != Topic::Full)
        && status.shards.iter().all(|shard| shard.leader.is_some() && shard.lagging.is_empty())
        && status.broken_links.is_empty()
}

pub(crate) fn status_text(status: &ClusterStatus, parts: &[ShownPart]) -> String {
    // As everywhere else, the meta group does not count as a shard.
    let city_shards = || status.shards.iter().filter(|shard| shard.shard != 0);
    let led = city_shards().filter(|shard| shard.leader.is_some()).count();
    let is_meta_leaderless = status.shards.iter().any(|shard| shard.shard == 0 && shard.leader.is_none());
    let meta = if is_meta_leaderless { ", the meta group has none" } else { "" };
    let reachable = status.nodes.iter().filter(|node| node.reachable).count();
    let summary = format!(
        "{reachable} of {} nodes reachable, {led} of {} shards have a leader{meta}{}, {} (seen by node {})",
        status.nodes.len(),
        city_shards().count(),
        fault_counts(status),
        kvarter_kit::counted(status.districts.len(), "district"),
        status.answered_by
    );
    let has_machines = status.nodes.iter().any(|node| !node.machine.is_empty());
    let place = if has_machines { "ZONE/MACHINE" } else { "ZONE" };
    let mut nodes = Table::new(&["NODE", "NAME", place, "API", "PEER", "STATE", "REPLICAS", "LEADS", "RELEASE"]);
    for node in &status.nodes {
        let name = if node.name.is_empty() { "-" } else { &node.name };
        let (api, peer, state) = (&node.api_address, &node.peer_address, state_text(node));
        let release = if node.release.is_empty() { "-" } else { &node.release };
        let place = if node.machine.is_empty() { node.zone.clone() } else { format!("{}/{}", node.zone, node.machine) };
        nodes.row([&node.id, &name, &place, api, peer, &state, &node.replicas, &node.shards_led, &release]);
    }
    let troubles = troubles(status);
    let mut shards = Table::new(&["SHARD", "LEADER", "REPLICAS", "TERM", "APPLIED", "DISTRICTS"]);
    // If any shards lack a leader, only those are shown.
    let are_all_led = status.shards.iter().all(|shard| shard.leader.is_some());
    let is_shown = |shard: &&ShardStatus| are_all_led || shard.leader.is_none();
    for shard in status.shards.iter().filter(is_shown) {
        let leader = shard.leader.map_or_else(|| "NONE".to_owned(), |leader| leader.to_string());
        let districts = status.districts.iter().filter(|district| district.shard == shard.shard);
        let names: Vec<_> = districts.map(|district| short(&district.name)).collect();
        let (name, replicas, districts) = (shard_name(shard.shard), replicas_text(shard), first_of(&names));
        shards.row([&name, &leader, &replicas, &shard.term, &shard.applied_index, &districts]);
    }
    let now = Calendar::of(status).now;
    let mut paragraphs = vec![summary];
    paragraphs.extend(troubles);
    paragraphs.extend(concentration::warnings(status).iter().map(|warning| format!("{warning}\n  {REMEDY}")));
    paragraphs.extend(parts.iter().filter_map(|part| part.trouble(now)));
    paragraphs.extend([nodes.to_string(), shards.to_string()]);
    if !parts.is_empty() {
        let zone = TimeZone::get(&status.time_zone).unwrap_or(TimeZone::UTC);
        paragraphs.push(parts::table(parts, now, &zone).to_string());
    }
    paragraphs.push(version_text(status));
    paragraphs.push(recovery_text(status));
    paragraphs.extend(status.open_to_certificates.then(|| format!("warning: {OPEN_TO_CERTIFICATES}")));
    paragraphs.join("\n\n")
}

/// Such as `, 2 links BROKEN, 1 replica BEHIND`, or empty.
fn fault_counts(status: &ClusterStatus) -> String {
    let mut text = String::new();
    if !status.broken_links.is_empty() {
        text += &format!(", {} BROKEN", kvarter_kit::counted(status.broken_links.len(), "link"));
    }
    let lagging: usize = status.shards.iter().map(|shard| shard.lagging.len()).sum();
    if lagging > 0 {
        text += &format!(", {} BEHIND", kvarter_kit::counted(lagging, "replica"));
    }
    text
}

fn version_text(status: &ClusterStatus) -> String {
    let hold = if status.upgrade_held() { ", HELD until `kvarter cluster upgrade finish`" } else { "" };
    format!("cluster version: {}{hold}", status.cluster_version)
}

fn recovery_text(status: &ClusterStatus) -> String {
    let mut lines = vec![format!("town: {}", status.town_id())];
    lines.extend(status.latest_backup.map(|begun| format!("latest backup: {begun}")));
    if !status.latest_backup_lacks.is_empty() {
        lines.push(format!("it is PARTIAL, and lacks: {}", status.latest_backup_lacks.join(", ")));
    }
    lines.extend(status.failed_backup.map(|failed| format!("a backup has FAILED at {failed}")));
    lines
        .extend(status.backups_undeleted_since.map(|since| format!("old backups have NOT BEEN DELETED since {since}")));
    lines.extend(status.restores.last().map(|restore| {
        let state = match restore.confirm_time {
            Some(confirmed) => format!("confirmed at {confirmed}"),
            None if restore.holds_orders => "devices get NO ORDERS before `kvarter restore confirm`".to_owned(),
            None => "no vote is counted before `kvarter restore confirm`".to_owned(),
        };
        format!("restored to {}; {state}", restore.state_time.unwrap_or_default())
    }));
    lines.join("\n")
}

fn state_text(node: &NodeStatus) -> String {
    let reach = match (node.reachable, node.stalled) {
        (true, false) => "reachable",
        (true, true) => "STALLED",
        (false, _) if node.reverted => "DISK REVERTED",
        (false, _) if node.running => "UNREACHABLE, runs",
        (false, _) => "UNREACHABLE",
    };
    let stays = match node.state() {
        State::Leaving => ", leaving",
        // A rebuild declares the reverted disk lost.
        State::Lost if !node.reverted => ", disk lost",
        State::Lost | State::Member | State::Unspecified => "",
    };
    // A node drains itself while it stops, so the last report of a stopped node says that it is drained.
    format!("{reach}{stays}{}", if node.drained && node.reachable { ", drained" } else { "" })
}

/// `1,2,4`, or `1,2,4 (from 3)` while replicas move.
fn replicas_text(shard: &ShardStatus) -> String {
    let list = |nodes: &[u64]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    let replicas = list(&shard.replicas);
    match (shard.moving, shard.leaving.as_slice()) {
        (false, _) => replicas,
        (true, []) => format!("{replicas} (moving)"),
        (true, leaving) => format!("{replicas} (from {})", list(leaving)),
    }
}

/// The first names and the number of further ones, so that a row stays on one line.
pub(super) fn first_of(names: &[impl std::borrow::Borrow<str>]) -> String {
    kvarter_control::first_of(names, DISTRICTS_SHOWN_MAX)
}

/// The meta group has the number 0.
pub(super) fn shard_name(shard: u32) -> String {
    if shard == 0 { "meta".to_owned() } else { shard.to_string() }
}

/// `parts` are `None` if they could not be read.
pub(super) fn status_json(status: &ClusterStatus, parts: Option<&[ShownPart]>) -> Json {
    let now = Calendar::of(status).now;
    let parts = parts.map(|all| all.iter().map(|part| parts::json(part, now)).collect::<Vec<_>>());
    let nodes = status.nodes.iter().map(|node| {
        fields!(node: id, name, zone, api_address, peer_address, reachable, stalled, drained, complaints, replicas,
            shards_led, complaint_codes, reverted;
            "machine": (!node.machine.is_empty()).then_some(&node.machine),
            "release": (!node.release.is_empty()).then_some(&node.release),
            "leaving": node.state() == State::Leaving,
            "lost": node.state() == State::Lost,
            "running": node.is_known_to_run(),
            "silent_since": time(node.silent_since.as_ref()),
        )
    });
    let shards = status.shards.iter();
    let shards = shards.map(|shard| {
        let lagging = shard.lagging.iter().map(|replica| fields!(replica: node; "lag_s": seconds(replica.lag)));
        fields!(shard: shard, leader, replicas, moving, leaving, term, applied_index, spare_nodes, needed_nodes;
            "lagging": lagging.collect::<Vec<_>>(),
            "majority_machine": (!shard.majority_machine.is_empty()).then_some(&shard.majority_machine),
            "majority_zone": (!shard.majority_zone.is_empty()).then_some(&shard.majority_zone),
            "stopped_since": time(shard.stopped_since.as_ref()))
    });
    let districts = status.districts.iter().map(|district| fields!(district: name, shard));
    let broken_links = status
        .broken_links
        .iter()
        .map(|link| fields!(link: from, to, failure; "silent_since": time(link.silent_since.as_ref())));
    let slow_links =
        status.slow_links.iter().map(|link| fields!(link: from, to; "round_trip_s": seconds(link.round_trip)));
    fields!(status: cluster, answered_by, removed_nodes, replication_factor, latest_backup_lacks, upgrade_held,
        cluster_version;
        "town": status.town_id(),
        "restores": status.restores.iter().map(crate::json::restore).collect::<Vec<_>>(),
        "backups_undeleted_since": time(status.backups_undeleted_since.as_ref()),
        "failed_backup": time(status.failed_backup.as_ref()),
        "healthy": is_healthy(status),
        "open_to_certificates": status.open_to_certificates,
        "latest_backup": time(status.latest_backup.as_ref()),
        "latest_rehearsal": time(status.latest_rehearsal.as_ref()),
        "broken_links": broken_links.collect::<Vec<_>>(),
        "slow_links": slow_links.collect::<Vec<_>>(),
        "verified": true,
        "parts": parts,
        "nodes": nodes.collect::<Vec<_>>(),
        "shards": shards.collect::<Vec<_>>(),
        "districts": districts.collect::<Vec<_>>(),
    )
}

fn seconds(field: Option<prost_types::Duration>) -> f64 {
    duration(field).as_secs_f64()
}

pub(super) fn replicas_table(replicas: &ListLocalReplicasResponse) -> Table {
    let mut table =
        Table::new(&["SHARD", "APPLIED", "FEED FROM", "DEVICES", "STORED", "LATE", "OPEN COMMANDS", "HASH"]);
    for replica in &replicas.replicas {
        let ReplicaStatus { applied_index, first_index, devices, readings_stored, readings_late, .. } = replica;
        let (shard, open, hash) = (shard_name(replica.shard), &replica.commands_open, &replica.state_hash);
        table.row([&shard, applied_index, first_index, devices, readings_stored, readings_late, open, hash]);
    }
    table
}

pub(crate) fn replicas_json(replicas: &ListLocalReplicasResponse) -> Json {
    let rows = replicas.replicas.iter().map(|replica| {
        fields!(replica: shard, applied_index, first_index, devices, state_hash, readings_stored, readings_late,
            readings_duplicate, readings_rejected, commands_issued, commands_succeeded, commands_open)
    });
    json!({ "node": replicas.node, "replicas": rows.collect::<Vec<_>>() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_districts_are_counted_and_not_named() {
        assert_eq!(first_of(&["a", "b"]), "a, b");
        assert_eq!(first_of(&["a", "b", "c", "d", "e", "f", "g", "h"]), "a, b, c, d, e, f and 2 more");
        assert_eq!(first_of(&[""; 0]), "");
    }

    #[test]
    fn a_shard_that_moves_shows_from_where() {
        let mut shard =
            ShardStatus { replicas: vec![1, 2, 4], moving: true, leaving: vec![3], ..ShardStatus::default() };
        assert_eq!(replicas_text(&shard), "1,2,4 (from 3)");
        shard.leaving.clear();
        assert_eq!(replicas_text(&shard), "1,2,4 (moving)");
        shard.moving = false;
        assert_eq!(replicas_text(&shard), "1,2,4");
    }

    #[test]
    fn a_broken_link_or_a_lagging_replica_is_not_healthy_and_is_in_the_first_line() {
        let cut = ClusterStatus { broken_links: vec![kvarter_api::v1::BrokenLink::default()], ..Default::default() };
        let lagging = vec![kvarter_api::v1::LaggingReplica::default()];
        let shards = vec![ShardStatus { leader: Some(1), lagging, ..ShardStatus::default() }];
        let behind = ClusterStatus { shards, ..ClusterStatus::default() };
        for (status, expected) in [(cut, ", 1 link BROKEN, "), (behind, ", 1 replica BEHIND, ")] {
            assert!(!is_healthy(&status));
            assert!(status_text(&status, &[]).lines().next().unwrap().contains(expected));
        }
    }

    #[test]
    fn a_node_with_a_full_disk_or_memory_is_not_healthy() {
        let is_healthy_with = |code: &str| {
            let complaints = vec![code.to_owned()];
            let node = NodeStatus {
                reachable: true,
                complaint_codes: complaints.clone(),
                complaints,
                ..NodeStatus::default()
            };
            is_healthy(&ClusterStatus { nodes: vec![node], ..ClusterStatus::default() })
        };
        assert_eq!(["disk_filling", "disk_full", "memory_short"].map(is_healthy_with), [true, false, false]);
    }

    #[test]
    fn a_shard_without_leader_is_not_healthy() {
        let node = NodeStatus { id: 1, reachable: true, ..NodeStatus::default() };
        let shard = ShardStatus { shard: 1, leader: Some(1), ..ShardStatus::default() };
        let mut status = ClusterStatus { nodes: vec![node], shards: vec![shard], ..ClusterStatus::default() };
        assert_eq!(status_json(&status, None)["healthy"], true);
        status.shards[0].leader = None;
        assert_eq!(status_json(&status, None)["healthy"], false);
        assert_eq!(status_json(&status, None)["shards"][0]["leader"], Json::Null);
    }
}
