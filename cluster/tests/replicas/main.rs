//! Clusters in one process, through the public interface: real Raft and TLS, with simulated time, disks and network.
//!
//! Tests that need threads or a real disk are in `../real_time.rs`.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod backups;
mod disks;
mod hangs;
mod health;
mod leaders;
mod members;
mod migration;
mod names;
mod outages;
mod partitions;
mod reverted_disks;
mod routes;
mod test_harness;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{CallError, LogIndex, NodeId, ProposeError, ShardId, Term};
use kvarter_testing::{WAIT_MAX, eventually};
use test_harness::{Notebook, PANIC, SILENCE, TestCluster};
use tokio::task::JoinSet;

const SHARD: ShardId = ShardId(1);

#[tokio::test(start_paused = true)]
async fn a_single_node_commits_and_keeps_its_state_across_a_restart() {
    let mut cluster = TestCluster::new(1, 2).formed().await;
    cluster.propose(SHARD, "one").await;
    cluster.propose(SHARD, "two").await;
    cluster.stop(1).await;
    cluster.start(1).await;
    cluster.propose(SHARD, "three").await;
    assert_eq!(cluster.notes(1, SHARD), ["one", "two", "three"]);
}

#[tokio::test(start_paused = true)]
async fn three_nodes_spread_their_leaders_and_agree() {
    let mut cluster = TestCluster::new(3, 6).formed().await;
    for shard in 1..=6 {
        for round in 0..5 {
            cluster.propose(ShardId(shard), &format!("{shard}-{round}")).await;
        }
    }
    eventually("two leaders a node", async || {
        (1..=3).all(|node| (1..=6).filter(|shard| cluster.leads(node, ShardId(*shard))).count() == 2)
    })
    .await;
    for shard in (1..=6).map(ShardId) {
        cluster.agrees(shard).await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn writes_go_on_without_one_node_and_it_catches_up() {
    let mut cluster = TestCluster::new(3, 2).formed().await;
    cluster.propose(SHARD, "before").await;
    let leader = cluster.leader(SHARD).await;
    cluster.stop(leader).await;
    cluster.propose(SHARD, "without it").await;
    cluster.start(leader).await;
    eventually("the node that was away has all", async || cluster.notes(leader, SHARD) == ["before", "without it"])
        .await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_process_died_is_replaced_before_the_election_timeout() {
    // The election timeout is longer than any test may wait, so only the detection of the dead process can replace the
    // leader.
    let mut cluster = TestCluster::new(3, 3).with_election_timeout(10 * WAIT_MAX).formed().await;
    let shards = [1, 2, 3].map(ShardId);
    for shard in shards {
        cluster.propose(shard, "before").await;
        // Let all followers catch up. One that lacks an entry would lose its election, and the next election would wait
        // for the timeout.
        cluster.agrees(shard).await;
    }
    let leader = cluster.leader(SHARD).await;
    cluster.kill(leader).await;
    for shard in shards {
        cluster.propose(shard, "without it").await;
        cluster.agrees(shard).await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_feed_has_every_entry_in_order_from_any_cursor() {
    let cluster = TestCluster::new(1, 1).formed().await;
    let mut indexes = Vec::new();
    for round in 0..20 {
        indexes.push(cluster.propose(SHARD, &round.to_string()).await);
    }
    for (skipped, after) in [LogIndex(0)].into_iter().chain(indexes.iter().copied()).enumerate().take(20) {
        let mut reader = cluster.shard(1, SHARD).feed::<Notebook>(after);
        let mut read = Vec::new();
        while read.len() < 20 - skipped {
            read.extend(reader.next(7).await.unwrap().into_iter().map(|entry| entry.index));
        }
        assert_eq!(read, indexes[skipped..]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_feed_that_is_read_while_it_is_written_has_every_entry_once() {
    let cluster = TestCluster::new(1, 1).formed().await;
    let mut reader = cluster.shard(1, SHARD).feed::<Notebook>(LogIndex(0));
    let mut reading = JoinSet::new();
    reading.spawn(async move {
        let mut read = Vec::new();
        while read.len() < 20_000 {
            read.extend(reader.next(256).await.unwrap().into_iter().map(|entry| entry.entry.to_string()));
        }
        read
    });
    for round in 0..20 {
        cluster.propose_many(SHARD, 1_000, &round.to_string()).await;
    }
    assert_eq!(reading.join_next().await.unwrap().unwrap(), cluster.notes(1, SHARD));
}

#[tokio::test(start_paused = true)]
async fn a_proposal_for_another_term_is_certainly_not_applied() {
    let cluster = TestCluster::new(1, 1).formed().await;
    cluster.propose(SHARD, "led").await;
    let shard = cluster.shard(1, SHARD);
    let term = shard.leadership().borrow().term;
    let refused = shard.propose(Term(term.0 + 1), Bytes::from_static(b"not led")).await;
    assert!(matches!(refused, Err(ProposeError::NotLeader { .. })), "{refused:?}");
    cluster.propose(SHARD, "led still").await;
    assert_eq!(cluster.notes(1, SHARD), ["led", "led still"]);
}

#[tokio::test(start_paused = true)]
async fn the_meta_group_is_changed_from_any_node() {
    let mut cluster = TestCluster::new(3, 4).formed().await;
    let mut shards = Vec::new();
    for (node, district) in [(1, "centrum"), (2, "nord"), (3, "syd"), (1, "vest")] {
        shards.push(cluster.node(node).assign_district(district).await.unwrap());
    }
    shards.sort_unstable();
    assert_eq!(shards, (1..=4).map(ShardId).collect::<Vec<_>>(), "districts are spread");
    let again = cluster.node(2).assign_district("centrum").await.unwrap();
    assert_eq!(Some(&again), cluster.node(1).meta().districts.get("centrum"));

    let document = |content: &'static [u8]| vec![("kinds/lamp".to_owned(), Some(Bytes::from_static(content)))];
    let version = cluster.node(3).put_documents(document(b"first"), Some(0)).await.unwrap();
    assert!(cluster.node(2).put_documents(document(b"lost"), Some(0)).await.is_err());
    cluster.node(2).put_documents(document(b"second"), Some(version)).await.unwrap();
    for node in 1..=3 {
        eventually("the document is everywhere", async || {
            cluster.node(node).meta().documents.get("kinds/lamp").is_some_and(|bytes| bytes.as_ref() == b"second")
        })
        .await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn peers_answer_calls_and_leaders_leave_a_draining_node() {
    let mut cluster = TestCluster::new(3, 3).formed().await;
    for shard in 1..=3 {
        cluster.propose(ShardId(shard), "there").await;
    }
    let answer = cluster.node(1).call(NodeId(2), Bytes::from_static(b"ping"), Duration::from_secs(2));
    assert_eq!(answer.await.unwrap().as_ref(), b"node-1 said ping");
    cluster.node(1).transfer_leaders(Duration::from_secs(10)).await;
    assert!((1..=3).all(|shard| !cluster.leads(1, ShardId(shard))));
    eventually("nobody will hand a leadership back", async || {
        (2..=3).all(|node| cluster.node(node).is_drained(NodeId(1)))
    })
    .await;
    cluster.node(1).set_drained(false);
    assert!(cluster.node(1).is_drained(NodeId(1)), "a node that is about to end takes none back");
    for shard in 1..=3 {
        cluster.propose(ShardId(shard), "still there").await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_or_failing_call_does_not_affect_other_calls() {
    let mut cluster = TestCluster::new(2, 1).formed().await;
    let node = Arc::clone(cluster.node(1));
    let call = |payload: &'static [u8]| node.call(NodeId(2), Bytes::from_static(payload), WAIT_MAX);
    eventually("the other has told that it takes many calls", async || node.round_trip(NodeId(2)).is_some()).await;
    let mut unanswered = call(SILENCE);
    for _ in 0..3 {
        let others = futures::future::join_all((0..100).map(|_| call(b"ping")));
        tokio::select! {
            biased;
            answer = &mut unanswered => panic!("{answer:?}"),
            answers = others => assert!(answers.iter().all(|answer| answer.as_ref().unwrap() == "node-1 said ping")),
        }
        assert!(matches!(call(PANIC).await, Err(CallError::Unknown { node: NodeId(2) })));
    }
    cluster.kill(2).await;
    assert!(matches!(unanswered.await, Err(CallError::Unknown { .. })), "it may have been heard");
    eventually("nobody listens there", async || matches!(call(b"ping").await, Err(CallError::Unreachable { .. })))
        .await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_with_the_directory_of_another_node_does_not_start() {
    let mut cluster = TestCluster::new(2, 1).formed().await;
    cluster.stop_all().await;
    cluster.swap_disk(1, cluster.disk(2).copy());
    let error = cluster.try_start(1).await.err().unwrap().to_string();
    assert!(error.contains("belongs to node-2, not to node-1"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_was_away_too_long_catches_up_by_snapshot_and_its_feed_reports_the_gap() {
    let mut cluster = TestCluster::new(3, 1).with_retention_entries(100).formed().await;
    cluster.propose(SHARD, "before").await;
    let away = (1..=3).find(|node| !cluster.leads(*node, SHARD)).unwrap();
    cluster.stop(away).await;
    cluster.fill_and_purge(SHARD).await;
    let leader = cluster.leader(SHARD).await;
    cluster.start(away).await;
    eventually("the node that was away has all", async || cluster.notes(away, SHARD).len() == 5_001).await;
    assert_eq!(cluster.notes(away, SHARD), cluster.notes(leader, SHARD));
    let gone = cluster.shard(away, SHARD).feed::<Notebook>(LogIndex(1)).next(10).await;
    assert!(matches!(gone, Err(kvarter_cluster::FeedError::Gone { .. })));
    cluster.propose(SHARD, "after").await;
    cluster.stop(away).await;
    cluster.start(away).await;
    eventually("its checkpoint and log agree", async || cluster.notes(away, SHARD).len() == 5_002).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_wiped_disk_under_an_old_id_is_refused_and_gets_nothing() {
    let mut cluster = TestCluster::new(3, 1).formed().await;
    cluster.propose(SHARD, "before").await;
    cluster.stop(2).await;
    cluster.wipe(2);
    let error = cluster.try_start(2).await.err().unwrap().to_string();
    assert!(error.contains("it must join under a new id"), "{error}");
    cluster.propose(SHARD, "the others go on").await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_lost_its_log_under_an_intact_identity_does_not_start() {
    let mut cluster = TestCluster::new(3, 1).formed().await;
    cluster.propose(SHARD, "before").await;
    cluster.stop(2).await;
    cluster.remove_log(2);
    for _again in 0..2 {
        let error = cluster.try_start(2).await.err().unwrap().to_string();
        assert!(error.contains("is missing, but the node already belongs to a cluster"), "{error}");
    }
    cluster.propose(SHARD, "the others go on").await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_with_a_damaged_checkpoint_fetches_the_state_of_a_peer() {
    let mut cluster = TestCluster::new(3, 1).with_retention_entries(100).formed().await;
    cluster.fill_and_purge(SHARD).await;
    let node = (1..=3).find(|node| !cluster.leads(*node, SHARD)).unwrap();
    cluster.stop(node).await;
    cluster.flip_checkpoint_byte(node, SHARD);
    cluster.start(node).await;
    cluster.agrees(SHARD).await;
    assert_eq!(cluster.notes(node, SHARD).len(), 5_000);
    cluster.propose(SHARD, "after").await;
    cluster.agrees(SHARD).await;
    // The fetched state must have become the node's checkpoint, so the node restarts with it while its peers are down.
    cluster.stop_all().await;
    cluster.start(node).await;
    assert!(cluster.notes(node, SHARD).len() >= 5_000);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_clock_is_wrong_leads_nothing_until_it_is_set_right() {
    let mut cluster = TestCluster::new(3, 6).formed().await;
    let leads = |node: u64| {
        let shards = cluster.node(node).shards();
        let shards = shards.borrow();
        shards.values().filter(|shard| shard.leadership().borrow().is_ready).count()
    };
    eventually("each node leads its share", async || (1..=3).all(|node| leads(node) == 2)).await;
    for ahead in [600_000_000, -600_000_000] {
        cluster.set_clock_ahead(1, ahead);
        eventually("the others lead", async || leads(1) == 0 && leads(2) + leads(3) == 6).await;
        cluster.set_clock_ahead(1, 0);
        eventually("it leads again", async || leads(1) == 2).await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_clock_is_wrong_becomes_leader_neither_by_handover_nor_by_election() {
    let mut cluster = TestCluster::new(3, 6).formed().await;
    let leads = |cluster: &TestCluster, node: u64| (1..=6).filter(|shard| cluster.leads(node, ShardId(*shard))).count();
    eventually("each node leads its share", async || (1..=3).all(|node| leads(&cluster, node) == 2)).await;
    cluster.set_clock_ahead(1, 600_000_000);
    eventually("the others lead", async || leads(&cluster, 2) + leads(&cluster, 3) == 6).await;
    let mut began = JoinSet::new();
    for shard in 1..=6 {
        let mut leadership = cluster.shard(1, ShardId(shard)).leadership();
        began.spawn(async move { leadership.wait_for(|known| known.is_ready).await.is_ok() });
    }

    cluster.node(3).transfer_leaders(Duration::from_secs(10)).await;
    eventually("all are handed to the right one", async || leads(&cluster, 2) == 6).await;
    cluster.stop(3).await;
    cluster.start(3).await;
    eventually("it leads its share again", async || leads(&cluster, 3) == 2).await;
    // Stop node 2, so that its shards need elections between one node with a correct clock and one with a wrong clock.
    cluster.stop(2).await;
    eventually("the right one leads", async || leads(&cluster, 3) == 6).await;
    assert!(began.try_join_next().is_none(), "the wrong one led for a moment");
    cluster.set_clock_ahead(1, 0);
    cluster.node(3).transfer_leaders(Duration::from_secs(10)).await;
    eventually("it leads again", async || leads(&cluster, 1) == 6).await;
    cluster.stop_all().await;
}
