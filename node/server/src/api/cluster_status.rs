//! The nodes, shards and districts of the cluster, as this node sees them.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_access::{Permission, Rights};
use kvarter_actors::City;
use kvarter_api::v1::node_status::State;
use kvarter_api::v1::{
    BrokenLink, Calendar, ClusterStatus, DistrictStatus, LaggingReplica, NodeStatus, ShardStatus, SlowLink,
};
use kvarter_cluster::{Cluster, ClusterHealth, FailureDomain, Jump, NodeId, NodeRecord, Phase, ShardId, ShardRecord};
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::to_micros;
use kvarter_records::sentences::complaint_code;
use prost_types::Timestamp;

use crate::api::conversion::timestamp;
use crate::api::roll_call::RollCall;
use crate::backup;

/// Builds the cluster status. Nodes and shards are always included, because every client needs them to route its calls.
/// Districts and the problems that nodes report are filtered by `rights`.
pub(super) async fn of(city: &City, rights: &Rights, roll_call: &RollCall) -> ClusterStatus {
    let sees_all = [Permission::Read, Permission::ManageNodes].into_iter().any(|one| rights.allows_everywhere(one));
    let cluster = city.cluster();
    let answering = roll_call.answering(cluster.answering()).await;
    let meta = cluster.meta();
    let health = cluster.health();
    let shards = meta.shards.iter().filter(|(shard, _)| **shard != ShardId::META);
    let mut statuses: Vec<_> =
        shards.map(|(shard, record)| shard_status(cluster, &health, *shard, Some(record), &record.replicas)).collect();
    let mut led: BTreeMap<u64, u32> = BTreeMap::new();
    for leader in statuses.iter().filter_map(|status| status.leader) {
        *led.entry(leader).or_default() += 1;
    }
    // The meta group comes first; every node has a replica of it.
    let everywhere: Vec<_> = meta.nodes.keys().copied().collect();
    statuses.insert(0, shard_status(cluster, &health, ShardId::META, None, &everywhere));
    let nodes = meta.nodes.values().map(|node| {
        let reachable = node.id == cluster.node() || answering.contains(&node.id);
        let mut complaints = complaints(cluster, node.id);
        // Every caller may know that a node is full, since its refusals say so too.
        complaints.retain(|complaint| sees_all || [text::DISK_FULL, text::MEMORY_SHORT].contains(&&**complaint));
        NodeStatus {
            id: node.id.0,
            zone: node.zone.clone(),
            machine: node.machine.clone(),
            api_address: node.api_address.clone(),
            peer_address: node.peer_address.clone(),
            reachable,
            stalled: reachable && cluster.is_stalled(node.id),
            reverted: cluster.is_reverted(node.id),
            shards_led: led.get(&node.id.0).copied().unwrap_or_default(),
            state: state(node).into(),
            replicas: u32::try_from(meta.replicas_on(node.id)).unwrap_or(u32::MAX),
            drained: cluster.is_drained(node.id),
            complaint_codes: complaints.iter().map(|complaint| complaint_code(complaint)).collect(),
            complaints,
            name: node.name.clone(),
            release: cluster.release(node.id),
            clock_offset: cluster.clock_offset_us(node.id).map(signed_duration),
            running: reachable || health.running.contains(&node.id),
            unverified: false,
            silent_since: (!reachable).then(|| ago(cluster, cluster.silence(node.id))),
        }
    });
    let districts = meta.districts.iter().filter(|(name, _)| sees_all || rights.allows_in(Permission::Read, name));
    ClusterStatus {
        nodes: nodes.collect(),
        shards: statuses,
        districts: districts
            .map(|(name, shard)| DistrictStatus { name: format!("districts/{name}"), shard: shard.0 })
            .collect(),
        answered_by: cluster.node().0,
        cluster: meta.cluster.map(|id| format!("{:032x}", id.0)).unwrap_or_default(),
        cluster_version: meta.version(),
        upgrade_held: Some(meta.is_version_held()),
        removed_nodes: meta.removed.keys().map(|node| node.0).collect(),
        latest_backup: backup::latest::latest_us(&meta).map(timestamp),
        latest_backup_lacks: backup::latest::missing_parts(&meta),
        failed_backup: backup::latest::failed_us(&meta).map(timestamp),
        backups_undeleted_since: backup::deletions::undeleted_us(&meta).map(timestamp),
        backup_deletion_postponed_since: backup::deletions::postponed_us(&meta).map(timestamp),
        latest_rehearsal: backup::latest::rehearsed_us(&meta).map(timestamp),
        town: backup::town::id(&meta),
        restores: backup::town::Town::of(&meta.documents).restores,
        replication_factor: u32::try_from(meta.replication_factor()).unwrap_or(u32::MAX),
        time_zone: city.time_zone().iana_name().unwrap_or_default().to_owned(),
        district_devices_max: city.district_devices_max(),
        calendar: Some(calendar(cluster)),
        broken_links: health.broken_links.iter().map(|link| broken_link(cluster, link, sees_all)).collect(),
        slow_links: health.slow_links.iter().map(slow_link).collect(),
        round_trip_max: cluster.round_trip_max().try_into().ok(),
        ..ClusterStatus::default()
    }
}

fn broken_link(cluster: &Cluster, link: &kvarter_cluster::BrokenLink, shows_failure: bool) -> BrokenLink {
    BrokenLink {
        from: link.from.0,
        to: link.to.0,
        silent_since: Some(ago(cluster, link.silence)),
        failure: if shows_failure { link.failure.clone() } else { String::new() },
    }
}

fn slow_link(link: &kvarter_cluster::SlowLink) -> SlowLink {
    SlowLink { from: link.from.0, to: link.to.0, round_trip: link.round_trip.try_into().ok() }
}

fn calendar(cluster: &Cluster) -> Calendar {
    let confirmed_time = Some(timestamp(cluster.confirmed_time().0));
    let jump_wait = match cluster.calendar().jump() {
        Some(Jump::Forward { wait }) => wait.try_into().ok(),
        Some(Jump::Back) | None => None,
    };
    Calendar { time: Some(timestamp(cluster.ports().clock.now().0)), confirmed_time, jump_wait }
}

fn signed_duration(time_us: i64) -> prost_types::Duration {
    let Timestamp { seconds, nanos } = timestamp(time_us);
    prost_types::Duration { seconds, nanos }.normalized()
}

fn shard_status(
    cluster: &Cluster,
    health: &ClusterHealth,
    shard: ShardId,
    record: Option<&ShardRecord>,
    replicas: &[NodeId],
) -> ShardStatus {
    let health = health.shards.get(&shard).cloned().unwrap_or_default();
    let stopped_for = health.stopped_for;
    let leader = health.leader.filter(|_| stopped_for.is_none());
    let lagging =
        health.lagging.into_iter().map(|(node, lag)| LaggingReplica { node: node.0, lag: lag.try_into().ok() });
    let mut status = ShardStatus {
        shard: shard.0,
        leader: leader.map(|(node, _)| node.0),
        replicas: replicas.iter().map(|node| node.0).collect(),
        applied_index: match shard {
            ShardId::META => cluster.meta_hash().0.0,
            shard => cluster.shard(shard).map_or(0, |replica| replica.applied().0),
        },
        term: leader.map_or(0, |(_, term)| term.0),
        moving: record.is_some_and(|record| record.phase == Phase::Moving),
        leaving: record.map_or_else(Vec::new, |record| record.leaving.iter().map(|node| node.0).collect()),
        stopped_since: stopped_for.map(|time| ago(cluster, time)),
        lagging: lagging.collect(),
        spare_nodes: health.spare_nodes.map(|count| u32::try_from(count).unwrap_or(u32::MAX)),
        needed_nodes: health.needed.iter().map(|node| node.0).collect(),
        ..ShardStatus::default()
    };
    match cluster.meta().concentration(shard) {
        Some(FailureDomain::Machine(machine)) => status.majority_machine = machine,
        Some(FailureDomain::Zone(zone)) => status.majority_zone = zone,
        None => {}
    }
    status
}

fn ago(cluster: &Cluster, time: Duration) -> Timestamp {
    let now = cluster.ports().clock.now().0;
    timestamp(now.saturating_sub(to_micros(time)))
}

/// Returns the problems that `node` has reported. A hang is added here, since a hung node cannot report that itself.
fn complaints(cluster: &Cluster, node: NodeId) -> Vec<String> {
    let hang = cluster.is_stalled(node).then(|| text::NODE_HANGS.to_owned());
    hang.into_iter().chain(cluster.complaints(node)).collect()
}

fn state(node: &NodeRecord) -> State {
    match (node.is_leaving, node.is_lost) {
        (true, _) => State::Leaving,
        (false, true) => State::Lost,
        (false, false) => State::Member,
    }
}
