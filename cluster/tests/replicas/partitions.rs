//! Replicas whose links are cut, one way or both: what may be written, what is reported, and what is left after
//! healing.

use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{MemoryNetwork, ProposeError};
use kvarter_testing::{WAIT_MAX, eventually};
use tokio::time::Instant;

use crate::SHARD;
use crate::outages::{others, settled};
use crate::test_harness::TestCluster;

/// Three nodes with one shard, its leader, and the two others.
async fn three() -> (TestCluster, MemoryNetwork, u64, Vec<u64>) {
    let (cluster, leader) = settled(TestCluster::new(3, 1)).await;
    let links = cluster.network.clone();
    (cluster, links, leader, others(leader))
}

fn cut_off(links: &MemoryNetwork, node: u64, others: &[u64]) {
    for other in others {
        links.cut(node, *other);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cut_off_leader_acknowledges_nothing_and_nothing_acknowledged_is_lost() {
    let (cluster, links, leader, others) = three().await;
    let deposed = cluster.shard(leader, SHARD);
    let term = deposed.leadership().borrow().term;
    cut_off(&links, leader, &others);

    let open = deposed.propose(term, Bytes::from_static(b"open"));
    let elsewhere = async {
        for round in 0..10 {
            cluster.propose_among(&others, SHARD, &format!("acknowledged-{round}")).await;
        }
    };
    let (open, ()) = tokio::join!(tokio::time::timeout(WAIT_MAX, open), elsewhere);
    let open = open.expect("it ends although the cut lasts");
    assert!(matches!(open, Err(ProposeError::Unknown { .. } | ProposeError::NotLeader { .. })), "{open:?}");
    let late = deposed.propose(term, Bytes::from_static(b"late")).await;
    assert!(matches!(late, Err(ProposeError::Unknown { .. } | ProposeError::NotLeader { .. })), "{late:?}");
    assert!(deposed.read_index().await.is_err());

    links.heal();
    cluster.propose_among(&others, SHARD, "healed").await;
    cluster.agrees(SHARD).await;
    let rounds = (0..10).map(|round| format!("acknowledged-{round}"));
    let expected: Vec<_> = ["before".to_owned()].into_iter().chain(rounds).chain(["healed".to_owned()]).collect();
    for node in 1..=3 {
        // Neither of the deposed leader's two writes ever left that node, so both must be gone.
        assert_eq!(cluster.notes(node, SHARD), expected, "node {node}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_proposal_without_a_quorum_fails_and_is_later_applied_at_most_once() {
    let (cluster, links, leader, others) = three().await;
    let handle = cluster.shard(leader, SHARD);
    let term = handle.leadership().borrow().term;
    // Cut all links, so that no other leader can be elected. The entry waits, and may commit once the nodes are
    // connected again.
    cut_off(&links, leader, &others);
    links.cut(others[0], others[1]);
    let waiting = tokio::time::timeout(WAIT_MAX, handle.propose(term, Bytes::from_static(b"waiting"))).await;
    let waiting = waiting.expect("it ends although the cut lasts");
    assert!(matches!(waiting, Err(ProposeError::Unknown { .. } | ProposeError::NotLeader { .. })), "{waiting:?}");
    assert_eq!(cluster.notes(leader, SHARD), ["before"]);

    links.heal();
    cluster.propose(SHARD, "healed").await;
    cluster.agrees(SHARD).await;
    let notes = cluster.notes(leader, SHARD);
    let expected: &[&str] = match waiting {
        Err(ProposeError::NotLeader { .. }) => &["before", "healed"],
        // The next leader may or may not have the waiting entry.
        _ if notes.len() == 2 => &["before", "healed"],
        _ => &["before", "waiting", "healed"],
    };
    assert_eq!(notes, expected);
}

#[tokio::test(start_paused = true)]
async fn a_one_way_cut_stops_a_shard_only_temporarily() {
    let (cluster, links, leader, others) = three().await;
    // Test four faults in turn: the leader cannot send, it cannot receive, one follower gets nothing from it, and one
    // follower gets its messages late.
    for other in &others {
        links.cut_one_way(leader, *other);
    }
    cluster.propose_among(&others, SHARD, "not heard").await;
    links.heal();
    eventually("the preferred leader is back", async || cluster.leads(leader, SHARD)).await;
    cluster.propose(SHARD, "healed").await;

    for other in &others {
        links.cut_one_way(*other, leader);
    }
    cluster.propose_among(&others, SHARD, "hears nobody").await;
    links.heal();
    eventually("the preferred leader is back", async || cluster.leads(leader, SHARD)).await;
    cluster.propose(SHARD, "healed again").await;

    links.cut_one_way(leader, others[0]);
    cluster.propose(SHARD, "not heard by one").await;
    links.heal();
    links.delay(leader, others[0], Duration::from_millis(300));
    cluster.propose(SHARD, "heard late by one").await;
    links.heal();

    cluster.agrees(SHARD).await;
    let expected =
        ["before", "not heard", "healed", "hears nobody", "healed again", "not heard by one", "heard late by one"];
    assert_eq!(cluster.notes(others[0], SHARD), expected);
}

/// Waits until the cut-off `node` reports a staleness above `age`. Meanwhile it checks that the node has applied
/// exactly the writes in `has`. The reported staleness must also be at least the time since this call, because the node
/// lacks a write that was committed before the call.
async fn await_reported_age(cluster: &TestCluster, node: u64, has: &[String], age: Duration) {
    let committed = Instant::now();
    eventually("the age is told", async || {
        let since_committed = committed.elapsed();
        let staleness = cluster.shard(node, SHARD).staleness().unwrap();
        assert_eq!(cluster.notes(node, SHARD), has, "nothing reaches it");
        assert!(
            staleness >= since_committed,
            "{staleness:?} is told {since_committed:?} after a write that node {node} lacks"
        );
        staleness > age
    })
    .await;
}

fn is_fresh(cluster: &TestCluster, node: u64) -> bool {
    cluster.shard(node, SHARD).staleness().unwrap() < Duration::from_secs(1)
}

/// Waits until `node` reports a staleness below one second, and has applied more writes than those in `had`.
async fn catches_up(cluster: &TestCluster, node: u64, had: &[String]) {
    let has_more = || is_fresh(cluster, node) && cluster.notes(node, SHARD).len() > had.len();
    eventually("it is fresh and has the note", async || has_more()).await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_lacks_a_write_reports_at_least_the_age_of_that_write() {
    let (cluster, links, leader, _) = three().await;
    // First the leader is cut off, then a follower.
    for lonely in [leader, 1] {
        eventually("the preferred leader leads", async || cluster.leads(leader, SHARD)).await;
        cluster.agrees(SHARD).await;
        let others: Vec<_> = (1..=3).filter(|node| *node != lonely).collect();
        let has = cluster.notes(lonely, SHARD);
        cut_off(&links, lonely, &others);
        cluster.propose_among(&others, SHARD, "elsewhere").await;
        await_reported_age(&cluster, lonely, &has, Duration::from_secs(3)).await;
        eventually("the majority is fresh", async || others.iter().all(|node| is_fresh(&cluster, *node))).await;
        links.heal();
        catches_up(&cluster, lonely, &has).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_of_a_leader_without_a_quorum_reports_at_least_the_age_of_a_missed_write() {
    let (cluster, preferred) = settled(TestCluster::new(5, 1).with_replication_factor(5)).await;
    let links = cluster.network.clone();
    cluster.agrees(SHARD).await;
    let companion = (1..=5).find(|node| *node != preferred).unwrap();
    let others: Vec<_> = (1..=5).filter(|node| ![preferred, companion].contains(node)).collect();
    let has = cluster.notes(companion, SHARD);
    for node in [preferred, companion] {
        cut_off(&links, node, &others);
    }
    cluster.propose_among(&others, SHARD, "elsewhere").await;
    let leader = cluster.shard(companion, SHARD).leadership().borrow().leader;
    assert_eq!(leader.map(|leader| leader.0), Some(preferred), "it hears the old one still");
    await_reported_age(&cluster, companion, &has, Duration::from_secs(3)).await;
    links.heal();
    catches_up(&cluster, companion, &has).await;
}

#[tokio::test(start_paused = true)]
async fn a_delayed_report_of_the_leader_does_not_make_a_replica_appear_fresh() {
    let (cluster, links, leader, _) = three().await;
    let follower = 1;
    cluster.agrees(SHARD).await;
    eventually("it knows its age", async || cluster.shard(follower, SHARD).staleness().is_some()).await;
    let has = cluster.notes(follower, SHARD);
    // Hold back the leader's messages until it gives up the connection, so that they arrive late. It cannot open a new
    // connection, so the delayed messages do not include the later write.
    links.cut_one_way(leader, follower);
    await_reported_age(&cluster, follower, &has, Duration::from_secs(6)).await;
    cluster.propose_among(&[leader, 3], SHARD, "elsewhere").await;
    links.cut_one_way(follower, leader);
    links.cut(follower, 3);
    links.heal_one_way(leader, follower);
    await_reported_age(&cluster, follower, &has, Duration::from_secs(9)).await;
    links.heal();
    catches_up(&cluster, follower, &has).await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_without_contact_to_a_leader_since_its_start_reports_unknown_staleness() {
    let mut cluster = TestCluster::new(3, 1).formed().await;
    cluster.propose(SHARD, "before").await;
    cluster.agrees(SHARD).await;
    cluster.stop_all().await;
    cluster.start(1).await;
    eventually("its notes are back", async || cluster.notes(1, SHARD) == ["before"]).await;
    assert_eq!(cluster.shard(1, SHARD).staleness(), None);
    cluster.start(2).await;
    eventually("it is told", async || cluster.shard(1, SHARD).staleness().is_some()).await;
}
