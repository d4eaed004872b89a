//! Schedules on three replicas, in the two nights in which the clock changes. `src/scheduler/tests` has the whole year.

use std::sync::Arc;

use kvarter_actors::message::{self, shard_reply::Reply};
use kvarter_actors::{City, Priority, ValueRef};
use kvarter_cluster::{Clock as _, ShardId, SimulatedClock, Timestamp};
use kvarter_schedule::test_harness::ExpectedYear;
use kvarter_testing::eventually;
use tokio::time::Instant;

use super::samples;
use super::test_harness::{TestCity, call, call_until_known};

/// The cluster starts this long before each switching.
const LEAD_US: i64 = 3_000_000;

/// The speed that the schedule holds.
async fn speed(city: &City, shard: ShardId) -> Option<f64> {
    let Reply::TwinRead(read) = call(city, shard, samples::read_twin("a/pump")).await.ok()? else { return None };
    let desired = read.twin?.desired.into_iter().find(|it| it.priority == Priority::Schedule.to_message())?;
    ValueRef::from_message(desired.value.as_ref()?)?.number()
}

#[tokio::test(start_paused = true)]
async fn a_schedule_of_the_city_switches_in_both_nights_that_change_the_clock_although_a_leader_stops() {
    let expected = ExpectedYear::all().into_iter().find(|year| year.name == "half-past-two").unwrap();
    let changes = |switching: &&kvarter_schedule::Switching| {
        let day = jiff::Timestamp::from_microsecond(switching.time.0).unwrap().to_string();
        day.starts_with("2027-03-28") || day.starts_with("2027-10-31")
    };
    let switchings: Vec<_> = expected.switchings.iter().filter(changes).collect();
    assert_eq!(switchings.len(), 4);
    let mut cluster = TestCity::new(3);
    cluster.config.time_zone = expected.zone.clone();
    cluster.config.services.clear();

    for (turn, switching) in switchings.into_iter().enumerate() {
        // A running node believes a jump of its clock only after ten seconds.
        let clock = Arc::new(SimulatedClock::new(Instant::now(), Timestamp(switching.time.0 - LEAD_US)));
        cluster.hosts.values_mut().for_each(|host| host.clock = Arc::clone(&clock));
        let (city, shard) = cluster.begin().await;
        let home = city.assign_district("city").await.unwrap();
        let document = expected.document.encode();
        let values = [("status", "active"), ("document", document.as_str())];
        let properties = values.map(|(name, text)| (name.to_owned(), ValueRef::Text(text).to_message())).into();
        let record = message::DeviceRegistration { properties, ..samples::device("city/schedule-night", "schedule") };
        for (shard, twin) in [(shard, samples::device("a/pump", "pump")), (home, record)] {
            call_until_known(&city, shard, samples::register([twin])).await.unwrap();
        }
        drop(city);

        let leader = cluster.leader(if turn < 2 { shard } else { home }).await;
        cluster.stop(leader).await;
        let survivor = cluster.city(leader % 3 + 1);
        let wanted = if switching.is_on { 100.0 } else { 0.0 };
        eventually("the switching", async || speed(survivor, shard).await == Some(wanted)).await;
        assert!(clock.now().0 >= switching.time.0, "{switching:?} is too early");
        cluster.stop_all().await;
    }
}
