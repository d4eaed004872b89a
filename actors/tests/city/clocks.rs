//! Clusters that start with wrong clocks.

use std::time::Duration;

use kvarter_actors::ValueRef;
use kvarter_cluster::{Clock as _, Jump, MetaError, ShardId, Timestamp, VERSION_MAX};
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep};

use super::test_harness::{TestCity, call_until_known};
use super::samples;

const SHARD: ShardId = ShardId(1);
const HOUR_US: i64 = 3_600_000_000;
const YEAR_US: i64 = 365 * 24 * HOUR_US;
/// Longer than a node takes to follow its clocks, and to sweep.
const SETTLED: Duration = Duration::from_secs(12);

/// A stopped cluster with a closed record, which is kept for 30 days, and the time.
async fn stopped(mut fleet: TestCity) -> (TestCity, Timestamp) {
    fleet.config.services.clear();
    let (city, _) = fleet.begin().await;
    let register = samples::register([samples::device("a/order", "work_order")]);
    for request in [register, samples::patch("a/order", "status", ValueRef::Text("done"), 0)] {
        call_until_known(&city, SHARD, request).await.unwrap();
    }
    sleep(SETTLED).await;
    let now = city.cluster().calendar().now();
    drop(city);
    fleet.stop_all().await;
    (fleet, now)
}

fn set_clocks(fleet: &TestCity, ahead_us: i64) {
    fleet.hosts.values().for_each(|host| host.clock.set_ahead_us(ahead_us));
}

fn has_record(fleet: &TestCity) -> bool {
    fleet.city(1).view(SHARD).unwrap().state.device_named("a/order").is_some()
}

fn hours_ahead(fleet: &TestCity, begin: Timestamp) -> i64 {
    (fleet.city(1).view(SHARD).unwrap().state.time().0 - begin.0) / HOUR_US
}

#[tokio::test(start_paused = true)]
async fn two_nodes_whose_clocks_disagree_serve_by_the_right_one() {
    let (mut fleet, begin) = stopped(TestCity::new(3)).await;
    // Node 2 is the preferred leader.
    for (turn, error_us) in [YEAR_US, -YEAR_US].into_iter().enumerate() {
        fleet.hosts[&2].clock.set_ahead_us(error_us);
        fleet.start_together([1, 2]).await;
        assert_eq!(fleet.leader(SHARD).await, 2);
        sleep(Duration::from_secs(2)).await;
        let register = samples::register([samples::device(&format!("a/lamp-{turn}"), "luminaire")]);
        call_until_known(fleet.city(1), SHARD, register).await.unwrap();
        assert_eq!((hours_ahead(&fleet, begin), has_record(&fleet)), (0, true));
        assert!([1, 2].iter().all(|node| fleet.city(*node).cluster().calendar().is_split()));
        fleet.stop_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn clocks_that_are_all_ahead_delete_nothing_and_their_correction_takes_under_a_minute() {
    let (mut fleet, begin) = stopped(TestCity::new(3)).await;
    set_clocks(&fleet, YEAR_US);
    fleet.start_all().await;
    sleep(SETTLED).await;
    assert_eq!((hours_ahead(&fleet, begin), has_record(&fleet)), (365 * 24, true));
    assert!(matches!(fleet.city(3).cluster().calendar().jump(), Some(Jump::Forward { .. })));
    assert!(matches!(fleet.city(3).cluster().confirm_time(begin).await, Err(MetaError::Refused { .. })));

    set_clocks(&fleet, 0);
    let corrected = Instant::now();
    eventually("the shard has the right time", async || hours_ahead(&fleet, begin) == 0).await;
    eventually("no jump waits", async || fleet.city(3).cluster().calendar().jump().is_none()).await;
    assert!(corrected.elapsed() < Duration::from_secs(20) && has_record(&fleet));
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_person_confirms_a_jump_in_either_direction() {
    let (mut fleet, begin) = stopped(TestCity::new(1)).await;
    set_clocks(&fleet, YEAR_US);
    fleet.start_all().await;
    fleet.city(1).cluster().confirm_time(Timestamp(begin.0 + YEAR_US)).await.unwrap();
    sleep(SETTLED).await;
    assert!(!has_record(&fleet));

    set_clocks(&fleet, 0);
    sleep(SETTLED).await;
    assert_eq!((fleet.city(1).cluster().calendar().jump(), hours_ahead(&fleet, begin)), (Some(Jump::Back), 365 * 24));
    fleet.city(1).cluster().confirm_time(begin).await.unwrap();
    eventually("the shard has the right time", async || hours_ahead(&fleet, begin) == 0).await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn the_upgrade_repairs_a_shard_that_an_earlier_version_has_left_in_the_future() {
    let mut fleet = TestCity::new(1);
    fleet.version_max = kvarter_actors::version::TURN_BACK_VERSION - 1;
    set_clocks(&fleet, YEAR_US);
    let (mut fleet, wrong) = stopped(fleet).await;
    set_clocks(&fleet, 0);
    fleet.version_max = VERSION_MAX;
    fleet.start_all().await;
    eventually("the shard has the right time", async || hours_ahead(&fleet, Timestamp(wrong.0 - YEAR_US)) == 0).await;
    assert!(has_record(&fleet));
    fleet.stop_all().await;
}
