//! Each test changes the reports of a healthy cluster with one shard.

use std::sync::Arc;

use super::*;

const SHARD: ShardId = ShardId(1);
const UPTIME_MS: u64 = 60_000;

/// The reports of the nodes 1 to `count`, which have all run for a minute.
fn healthy(count: u64) -> HealthEvidence {
    let report = |node| {
        let others = (1..=count).filter(|to| *to != node);
        let links = others.map(|to| wire::LinkReport { to, works: true, ..Default::default() }).collect();
        let voters = vec![wire::NodeSet { nodes: (1..=count).collect() }];
        let replicas = vec![wire::ReplicaReport {
            shard: SHARD.0,
            staleness_ms: Some(0),
            open_ms: UPTIME_MS,
            voters,
            led_term: None,
        }];
        wire::HealthReport { node, uptime_ms: UPTIME_MS, links, replicas, ..Default::default() }
    };
    HealthEvidence {
        reports: (1..=count).map(|node| (NodeId(node), Arc::new(report(node)))).collect(),
        round_trip_max: Duration::from_millis(200),
        staleness_max: Duration::from_secs(3),
    }
}

fn nodes(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

impl HealthEvidence {
    fn of(&mut self, node: u64) -> &mut wire::HealthReport {
        Arc::make_mut(self.reports.get_mut(&NodeId(node)).unwrap())
    }

    fn cut(&mut self, from: u64, to: u64) {
        let link = self.of(from).links.iter_mut().find(|link| link.to == to).unwrap();
        link.works = false;
        link.silence_ms = UPTIME_MS;
    }

    fn shard(&self) -> ShardHealth {
        let placed = nodes(&[1, 2, 3]);
        self.shard_health(&ExpectedGroup { shard: SHARD, placed, is_settled: true, leader: None, unanswered_for: None })
    }

    fn broken(&self) -> Vec<(u64, u64)> {
        self.evaluate(&[]).broken_links.iter().map(|link| (link.from.0, link.to.0)).collect()
    }
}

#[test]
fn with_one_direction_broken_the_third_node_is_needed() {
    let mut evidence = healthy(3);
    assert_eq!(evidence.shard(), ShardHealth { spare_nodes: Some(1), ..ShardHealth::default() });
    evidence.cut(2, 1);
    assert_eq!(evidence.broken(), [(2, 1)]);
    assert_eq!(evidence.shard(), ShardHealth { spare_nodes: Some(0), needed: nodes(&[3]), ..ShardHealth::default() });
}

#[test]
fn five_nodes_can_lose_one_despite_one_broken_link_but_not_despite_two() {
    let mut evidence = healthy(5);
    assert_eq!(evidence.shard().spare_nodes, Some(2));
    evidence.cut(1, 2);
    assert_eq!(evidence.shard().spare_nodes, Some(1));
    evidence.cut(3, 4);
    assert_eq!((evidence.shard().spare_nodes, evidence.shard().needed), (Some(0), nodes(&[5])));
}

#[test]
fn links_to_a_node_that_is_down_or_has_just_started_are_not_called_broken() {
    let mut evidence = healthy(3);
    evidence.cut(1, 3);
    evidence.of(3).uptime_ms = 100;
    assert!(evidence.broken().is_empty());
    evidence.reports.remove(&NodeId(3));
    assert!(evidence.broken().is_empty());
    assert_eq!(evidence.shard().needed, nodes(&[1, 2]));
}

#[test]
fn a_stale_unconfirmed_or_missing_replica_lags_and_does_not_count() {
    let faults: [fn(&mut wire::HealthReport); 3] = [
        |report| report.replicas[0].staleness_ms = Some(UPTIME_MS),
        |report| report.replicas[0].staleness_ms = None,
        |report| report.replicas.clear(),
    ];
    for fault in faults {
        let mut evidence = healthy(3);
        fault(evidence.of(3));
        let shard = evidence.shard();
        assert_eq!(shard.lagging, BTreeMap::from([(NodeId(3), Duration::from_millis(UPTIME_MS))]));
        assert!(shard.has_majority_without(NodeId(3)) && !shard.has_majority_without(NodeId(1)));
    }
}

#[test]
fn a_replica_that_was_just_opened_neither_lags_nor_counts() {
    let mut evidence = healthy(3);
    evidence.of(3).replicas[0].staleness_ms = None;
    evidence.of(3).replicas[0].open_ms = 100;
    let expected = ShardHealth { spare_nodes: Some(0), needed: nodes(&[1, 2]), ..ShardHealth::default() };
    assert_eq!(evidence.shard(), expected);
}

#[test]
fn a_shard_is_stopped_if_a_majority_answers_but_no_replica_is_confirmed() {
    let mut evidence = healthy(3);
    evidence.reports.remove(&NodeId(1));
    evidence.of(2).replicas[0].staleness_ms = Some(15_000);
    evidence.of(3).replicas[0].staleness_ms = None;
    let shard = evidence.shard();
    assert_eq!((shard.stopped_for, shard.spare_nodes), (Some(Duration::from_secs(15)), None));
    assert_eq!(Vec::from_iter(shard.lagging.into_keys()), [NodeId(3)]);
}

#[test]
fn while_the_members_change_each_set_of_voters_needs_a_majority() {
    let mut evidence = healthy(4);
    evidence.of(1).replicas[0].voters = [[1, 2, 3], [2, 3, 4]].map(|set| wire::NodeSet { nodes: set.into() }).into();
    evidence.of(4).stalled = true;
    assert_eq!(evidence.shard().needed, nodes(&[2, 3]));
}
