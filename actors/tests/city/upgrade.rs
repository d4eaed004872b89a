//! The version and the kinds of a new cluster, and the hold of an upgrade.

use std::time::Duration;

use kvarter_actors::{Catalog, Kind, Writes};
use kvarter_cluster::{NodeId, VERSION_MAX};
use kvarter_conventions::upgrade::HOLD_KIND;
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep};

use crate::test_harness::TestCity;

#[tokio::test(start_paused = true)]
async fn every_node_of_a_new_cluster_starts_with_the_highest_version_and_all_kinds() {
    for nodes in [1, 3] {
        let mut cluster = TestCity::new(nodes);
        cluster.start_all().await;
        for node in 1..=nodes {
            let catalog = cluster.city(node).catalog().borrow().clone();
            assert!(catalog.knows(VERSION_MAX));
            assert_eq!(catalog.kinds().count(), Catalog::built_in().kinds().count());
            assert_eq!(catalog.documents_version(), 1, "no node can have seen only some kinds");
        }
        cluster.stop_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_hold_survives_a_restart_of_all_nodes_and_any_node_ends_it() {
    let mut cluster = TestCity::new(3);
    cluster.start_all().await;
    for node in [2, 3] {
        cluster.city(node).hold_upgrade().await.unwrap();
        assert!(cluster.city(node).cluster().meta().is_version_held());
    }
    let catalog = cluster.city(2).catalog().borrow().clone();
    assert!(catalog.current(HOLD_KIND).is_none(), "no list shows it");
    assert!(catalog.refusal("teleports", VERSION_MAX + 1).contains("kvarter cluster upgrade finish"));
    cluster.stop_all().await;

    cluster.start_all().await;
    let city = cluster.city(1);
    eventually("the hold", async || city.cluster().meta().is_version_held()).await;
    eventually("a peer's release", async || city.cluster().release(NodeId(2)) == env!("CARGO_PKG_VERSION")).await;
    for _ in 0..2 {
        city.finish_upgrade(Duration::from_secs(5)).await.unwrap();
        assert!(!city.cluster().meta().is_version_held());
    }
    let by_an_engineer = city.put_kind(Kind::clone(catalog.kind(HOLD_KIND).unwrap()), Writes::default()).await;
    assert!(by_an_engineer.unwrap_err().message.contains("reserved"));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_long_hold_ends_with_the_new_kinds_at_once_although_other_documents_change() {
    let mut cluster = TestCity::new(1);
    cluster.version_max = VERSION_MAX - 1;
    cluster.start_all().await;
    cluster.city(1).hold_upgrade().await.unwrap();
    cluster.stop_all().await;
    cluster.version_max = VERSION_MAX;
    cluster.start_all().await;
    sleep(Duration::from_mins(1)).await;

    let city = cluster.city(1);
    let other_changes = async {
        let mut changes = city.cluster().meta_changes();
        // These conflict with the first attempt to store the kinds.
        while changes.borrow_and_update().version() < VERSION_MAX {
            city.cluster().put_documents(vec![("note".to_owned(), None)], None).await.unwrap();
        }
    };
    let began = Instant::now();
    let (finished, ()) = tokio::join!(city.finish_upgrade(Duration::from_secs(10)), other_changes);
    finished.unwrap();
    assert!(began.elapsed() < Duration::from_secs(2), "{:?}", began.elapsed());
    assert_eq!(city.catalog().borrow().kinds().count(), Catalog::built_in().kinds().count());
    cluster.stop_all().await;
}
