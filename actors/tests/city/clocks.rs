//! Clusters that start with wrong clocks.

use std::time::Duration;

use kvarter_actors::ValueRef;
use kvarter_cluster::{Clock as _, Jump, MetaError, ShardId, Timestamp};
use kvarter_conventions::time::HOUR_US;
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep};

use super::samples;
use super::test_harness::{TestCity, call_until_known};

const SHARD: ShardId = ShardId(1);
const YEAR_US: i64 = 365 * 24 * HOUR_US;
/// Longer than a node takes to follow its clocks, and to sweep.
const SETTLED: Duration = Duration::from_secs(12);

/// A stopped cluster with a closed record, which is kept for 30 days, and the time.
async fn stopped(mut cluster: TestCity) -> (TestCity, Timestamp) {
    cluster.config.services.clear();
    let (city, _) = cluster.begin().await;
    let register = samples::register([samples::device("a/order", "work_order")]);
    for request in [register, samples::patch("a/order", "status", ValueRef::Text("done"), 0)] {
        call_until_known(&city, SHARD, request).await.unwrap();
    }
    sleep(SETTLED).await;
    let now = city.cluster().calendar().now();
    drop(city);
    cluster.stop_all().await;
    (cluster, now)
}

fn set_clocks(cluster: &TestCity, ahead_us: i64) {
    cluster.hosts.values().for_each(|host| host.clock.set_ahead_us(ahead_us));
}

fn has_record(cluster: &TestCity) -> bool {
    cluster.city(1).view(SHARD).unwrap().state.device_named("a/order").is_some()
}

fn hours_ahead(cluster: &TestCity, begin: Timestamp) -> i64 {
    (cluster.city(1).view(SHARD).unwrap().state.time().0 - begin.0) / HOUR_US
}

#[tokio::test(start_paused = true)]
async fn two_nodes_whose_clocks_disagree_use_the_correct_clock() {
    let (mut cluster, begin) = stopped(TestCity::new(3)).await;
    // Node 2 is the preferred leader.
    for (turn, error_us) in [YEAR_US, -YEAR_US].into_iter().enumerate() {
        cluster.hosts[&2].clock.set_ahead_us(error_us);
        cluster.start_together([1, 2]).await;
        assert_eq!(cluster.leader(SHARD).await, 2);
        sleep(Duration::from_secs(2)).await;
        let register = samples::register([samples::device(&format!("a/lamp-{turn}"), "luminaire")]);
        call_until_known(cluster.city(1), SHARD, register).await.unwrap();
        assert_eq!((hours_ahead(&cluster, begin), has_record(&cluster)), (0, true));
        assert!([1, 2].iter().all(|node| cluster.city(*node).cluster().calendar().is_split()));
        cluster.stop_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn clocks_that_are_all_ahead_delete_nothing_and_their_correction_takes_under_a_minute() {
    let (mut cluster, begin) = stopped(TestCity::new(3)).await;
    set_clocks(&cluster, YEAR_US);
    cluster.start_all().await;
    sleep(SETTLED).await;
    assert_eq!((hours_ahead(&cluster, begin), has_record(&cluster)), (365 * 24, true));
    assert!(matches!(cluster.city(3).cluster().calendar().jump(), Some(Jump::Forward { .. })));
    assert!(matches!(cluster.city(3).cluster().confirm_time(begin).await, Err(MetaError::Refused { .. })));

    set_clocks(&cluster, 0);
    let corrected = Instant::now();
    eventually("the shard has the right time", async || hours_ahead(&cluster, begin) == 0).await;
    eventually("no jump waits", async || cluster.city(3).cluster().calendar().jump().is_none()).await;
    assert!(corrected.elapsed() < Duration::from_secs(20) && has_record(&cluster));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_person_confirms_a_jump_in_either_direction() {
    let (mut cluster, begin) = stopped(TestCity::new(1)).await;
    set_clocks(&cluster, YEAR_US);
    cluster.start_all().await;
    cluster.city(1).cluster().confirm_time(Timestamp(begin.0 + YEAR_US)).await.unwrap();
    sleep(SETTLED).await;
    assert!(!has_record(&cluster));

    set_clocks(&cluster, 0);
    sleep(SETTLED).await;
    assert_eq!(
        (cluster.city(1).cluster().calendar().jump(), hours_ahead(&cluster, begin)),
        (Some(Jump::Back), 365 * 24)
    );
    cluster.city(1).cluster().confirm_time(begin).await.unwrap();
    eventually("the shard has the right time", async || hours_ahead(&cluster, begin) == 0).await;
    cluster.stop_all().await;
}
