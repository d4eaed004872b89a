//! The city through its public interface: on clusters in simulated time, its stored formats, and the size of its state.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod alarms;
mod clocks;
mod feeds;
mod format;
mod gateway;
mod kinds;
mod moves;
mod orphans;
mod repairs;
mod retention;
#[expect(dead_code, reason = "the tests within the crate use the rest")]
#[path = "../../src/twins/request/samples.rs"]
mod samples;
mod schedules;
mod test_harness;
mod upgrade;
mod whole_city;

use std::time::Duration;

use kvarter_actors::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{
    AttributeNumber, City, CommandState, Criticality, DeviceNumber, Priority, StreamId, Value, ValueRef,
};
use kvarter_cluster::{LogIndex, NodeId, ShardId};
use kvarter_conventions::time::MINUTE_US;
use kvarter_testing::eventually;

use gateway::{Gateway, set_level};
use test_harness::{TestCity, call, call_as, call_until_known, call_within};

const LAMP: (&str, &str) = ("a/lamp", "luminaire");
const SENSOR: (&str, &str) = ("a/sensor", "traffic_flow_sensor");
const LEVEL: u16 = 1;
/// No service controls it.
const HOUSE: (&str, &str) = ("a/house", "building");
const TEMPERATURE_SETPOINT: u16 = 6;
const FLOW: u16 = 1;
const POWER_RATING: u16 = 5;
const SERVICE: &str = "a/lighting";
const ENERGY_SAVED: u16 = 10;

/// 2014-12-21 00:00 UTC: in Aarhus it is dark until 07:20.
const MIDNIGHT_US: i64 = 1_419_120_000_000_000;

async fn twin(city: &City, shard: ShardId, name: &str) -> message::Twin {
    match call(city, shard, samples::read_twin(name)).await.unwrap() {
        Reply::TwinRead(read) => read.twin.unwrap(),
        other => panic!("{other:?}"),
    }
}

fn reported(twin: &message::Twin, attribute: u16) -> Option<Value> {
    let reported = twin.reported.iter().find(|reported| reported.attribute == u32::from(attribute))?;
    Value::from_message(reported.value.as_ref()?)
}

/// A reading of this number of vehicles, this long after midnight.
fn flow_of(sensor: DeviceNumber, minutes: i64, vehicles: i64) -> message::Readings {
    let mut readings = message::Readings::default();
    readings.push(sensor, AttributeNumber(FLOW), MIDNIGHT_US + minutes * MINUTE_US, ValueRef::Integer(vehicles));
    readings
}

async fn command_state(city: &City, shard: ShardId, name: &str, id: &str) -> Option<CommandState> {
    let read = message::ReadCommand { name: name.to_owned(), id: id.to_owned() };
    match call(city, shard, Request::ReadCommand(read)).await.unwrap() {
        Reply::CommandRead(read) => CommandState::from_message(read.command?.state),
        other => panic!("{other:?}"),
    }
}

/// An attribute that the lighting service reports about itself; `None` before it does.
async fn lighting_metric(city: &City, shard: ShardId, attribute: u16) -> Option<f64> {
    match call(city, shard, samples::read_twin(SERVICE)).await {
        Ok(Reply::TwinRead(read)) => match reported(&read.twin?, attribute)? {
            Value::Number(number) => Some(number),
            other => panic!("{other:?}"),
        },
        Err(failure) if failure.reason() == FailureReason::NotFound => None,
        other => panic!("{other:?}"),
    }
}

/// Sets the lighting service to automatic mode, once it exists.
async fn let_loose(city: &City, shard: ShardId) {
    for (setting, value) in [("otherLampsMinimum", ValueRef::Number(30.0)), ("mode", ValueRef::Text("automatic"))] {
        let patch = samples::patch(SERVICE, setting, value, 0);
        eventually("the service runs", async || call(city, shard, patch.clone()).await.is_ok()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_command_is_delivered_acknowledged_and_survives_a_restart() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP]).await;
    let lamp = gateway.devices[0];
    let submitted = gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, 80.0), (lamp, 99, MIDNIGHT_US, 1.0)]).await;
    assert_eq!((submitted.outcomes, submitted.rejections), (vec![1, 4], vec![2]));
    let seen = twin(&city, shard, LAMP.0).await;
    assert_eq!(reported(&seen, LEVEL), Some(Value::Number(80.0)));
    assert!(seen.connected);

    call(&city, shard, set_level(LAMP.0, "c1", 40.0)).await.unwrap();
    let (device, command) = gateway.command_with_id("c1").await;
    assert_eq!((device, command.id.as_str(), command.action.as_str()), (lamp, "c1", "set_level"));
    assert!(command.traceparent.starts_with("00-0af7651916cd43dd"), "the caller's trace reaches the device");
    eventually("the receipt says delivered", async || {
        command_state(&city, shard, LAMP.0, "c1").await == Some(CommandState::Delivered)
    })
    .await;
    gateway.acknowledge(lamp, "c1").await;
    assert_eq!(command_state(&city, shard, LAMP.0, "c1").await, Some(CommandState::Succeeded));
    assert_eq!(city.device_identity(shard, lamp), Some((LAMP.0.to_owned(), LAMP.1.to_owned())));

    drop((gateway, city));
    cluster.stop_all().await;
    cluster.start_all().await;
    let city = cluster.city(1).clone();
    assert_eq!(city.shard_of("a"), Some(shard));
    assert_eq!(reported(&twin(&city, shard, LAMP.0).await, LEVEL), Some(Value::Number(80.0)));
    assert_eq!(command_state(&city, shard, LAMP.0, "c1").await, Some(CommandState::Succeeded));
    eventually("each leadership has its epoch", async || city.view(shard).unwrap().state.epoch().0 >= 2).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_short_of_memory_refuses_new_devices_and_serves_existing_ones() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP]).await;
    city.set_memory_short(true);
    let register = || samples::register([samples::device("a/another", LAMP.1)]);
    let refused = call(&city, shard, register()).await.unwrap_err();
    assert_eq!(refused.reason(), FailureReason::Limit, "{refused:?}");
    let submitted = gateway.submit(&[(gateway.devices[0], LEVEL, MIDNIGHT_US, 80.0)]).await;
    assert_eq!(submitted.outcomes, [1]);
    city.set_memory_short(false);
    call(&city, shard, register()).await.unwrap();
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_desired_attribute_is_delivered_until_it_is_reported() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[HOUSE]).await;
    call(&city, shard, samples::patch(HOUSE.0, "temperatureSetpoint", ValueRef::Number(21.0), 0)).await.unwrap();
    let delivery = gateway.delivery().await.delivery;
    let Some(message::delivery::Delivery::Desired(desired)) = delivery.delivery else { panic!("{delivery:?}") };
    assert_eq!(desired.attributes.len(), 1);
    assert_eq!(city.device_actors().active, 1);
    gateway.submit(&[(gateway.devices[0], TEMPERATURE_SETPOINT, MIDNIGHT_US, 21.0)]).await;
    eventually("the actor is passivated", async || city.device_actors().active == 0).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_device_returns_to_its_gateway_when_the_node_of_a_newer_one_is_gone() {
    let mut cluster = TestCity::new(3);
    let (_, shard) = cluster.begin().await;
    let (leader, other) = (cluster.leader(shard).await, cluster.follower(shard).await);
    let city = cluster.city(leader).clone();
    let mut first = Gateway::open(&city, shard, 7, &[LAMP]).await;
    drop(Gateway::connect(cluster.city(other), shard, 8, &[LAMP.0]).await);
    eventually("it is attached to both", async || {
        for stream in [7, 8] {
            call_until_known(&city, shard, samples::attach(stream, &[LAMP.0])).await.unwrap();
        }
        let view = city.view(shard).unwrap();
        [7, 8].iter().all(|stream| view.state.stream(StreamId(*stream)).is_some_and(|it| !it.devices.is_empty()))
    })
    .await;
    cluster.stop(other).await;
    call_until_known(&city, shard, set_level(LAMP.0, "c1", 40.0)).await.unwrap();
    first.command_with_id("c1").await;
    drop((first, city));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_cut_off_reports_soon_that_nothing_was_applied() {
    let mut cluster = TestCity::new(3);
    let (city, shard) = cluster.begin().await;
    drop(Gateway::open(&city, shard, 7, &[LAMP]).await);
    let here = cluster.follower(shard).await;
    let city = cluster.city(here).clone();
    for other in (1..=3).filter(|node| *node != here) {
        cluster.stop(other).await;
        eventually("it does not answer", async || !city.cluster().is_reachable(NodeId(other))).await;
    }
    // The node may have become leader while there were two. Then its proposals are in its log, and may still be
    // applied.
    let leads = city.cluster().shard(shard).is_some_and(|handle| handle.leadership().borrow().is_ready);
    for request in [set_level(LAMP.0, "in-vain", 40.0), samples::read_twin(LAMP.0)] {
        let may_be_applied = leads && !matches!(request, Request::ReadTwin(_));
        let a_day = Duration::from_secs(24 * 3600);
        let failure = tokio::time::timeout(Duration::from_secs(60), call_within(&city, shard, request, a_day)).await;
        let failure = failure.expect("an answer long before the deadline").unwrap_err();
        let is_expected = match failure.reason() {
            FailureReason::NotLeader => true,
            FailureReason::Unknown => may_be_applied,
            _ => false,
        };
        assert!(is_expected, "leads: {leads}: {failure:?}");
    }
    drop(city);
    cluster.stop_all().await;
}

/// The poison value of the drill, to which no lamp is ever dimmed.
const POISON: f64 = 66.75;

#[tokio::test(start_paused = true)]
async fn a_poisoned_device_is_quarantined_alone() {
    let mut cluster = TestCity::new(1);
    cluster.config.poison = Some(POISON);
    let (city, shard) = cluster.begin().await;
    let neighbour = ("a/neighbour", "luminaire");
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP, neighbour]).await;
    let [lamp, healthy] = gateway.devices[..] else { panic!("two devices were attached") };
    let submitted = gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, POISON), (healthy, LEVEL, MIDNIGHT_US, 80.0)]).await;
    assert_eq!(submitted.outcomes, [1, 1], "a poisoned reading is stored as any other");

    call(&city, shard, set_level(LAMP.0, "poisoned", 40.0)).await.unwrap();
    let mut answered = 0;
    let mut turns = tokio::time::interval(Duration::from_millis(20));
    while city.quarantined(shard).is_empty() {
        turns.tick().await;
        let id = format!("sound-{answered}");
        call(&city, shard, set_level(neighbour.0, &id, 40.0)).await.unwrap();
        let (device, _) = gateway.command_with_id(&id).await;
        assert_eq!(device, healthy);
        gateway.acknowledge(device, &id).await;
        answered += 1;
    }
    let counters = city.device_actors();
    assert_eq!((city.quarantined(shard), counters.quarantined, counters.failed), (vec![lamp], 1, 5));
    assert!(answered > 10, "the neighbour obeyed {answered} times while the lamp's code failed");
    assert_eq!(command_state(&city, shard, LAMP.0, "poisoned").await, Some(CommandState::Accepted));
    gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US + MINUTE_US, 20.0)]).await;
    assert_eq!(
        reported(&twin(&city, shard, LAMP.0).await, LEVEL),
        Some(Value::Number(20.0)),
        "readings of a device in quarantine are taken in"
    );
    drop((gateway, city));
    cluster.stop_all().await;
    cluster.start_all().await;
    assert_eq!(cluster.city(1).quarantined(shard), [], "quarantine ends with the leadership");
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn lighting_dims_a_lamp_and_its_metrics_survive_a_restart() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP, SENSOR]).await;
    let (lamp, sensor) = (gateway.devices[0], gateway.devices[1]);
    let_loose(&city, shard).await;
    for (minutes, flow, expected) in [(0, 100, 100.0), (60, 0, 30.0)] {
        gateway.submit_columns(flow_of(sensor, minutes, flow)).await;
        let (device, level) = gateway.next_desired().await;
        assert_eq!((device, level), (lamp, expected));
        let observed_us = MIDNIGHT_US + minutes * MINUTE_US;
        gateway.submit(&[(lamp, LEVEL, observed_us, level), (lamp, POWER_RATING, observed_us, 80.0)]).await;
    }
    for minutes in [70, 80, 90] {
        gateway.submit_columns(flow_of(sensor, minutes, 0)).await;
    }
    let saved = async |city: &City| lighting_metric(city, shard, ENERGY_SAVED).await.unwrap_or_default();
    eventually("energy is saved", async || saved(&city).await > 0.02).await;
    let before = saved(&city).await;
    drop((gateway, city));
    cluster.stop_all().await;
    cluster.start_all().await;
    let city = cluster.city(1).clone();
    let after = saved(&city).await;
    assert!((after - before).abs() < 0.02 && after > 0.02, "{before} kWh before, {after} kWh after");
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_answers_and_delivers_also_after_the_leader_stops() {
    let mut cluster = TestCity::new(3);
    let (_, shard) = cluster.begin().await;
    let follower = cluster.follower(shard).await;
    let mut gateway = Gateway::open(cluster.city(follower), shard, 9, &[LAMP]).await;
    let lamp = gateway.devices[0];
    gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, 80.0)]).await;
    call_until_known(cluster.city(follower), shard, set_level(LAMP.0, "c1", 40.0)).await.unwrap();
    let (device, command) = gateway.command_with_id("c1").await;
    gateway.acknowledge(device, &command.id).await;

    let stale = message::ReadTwin {
        name: LAMP.0.to_owned(),
        consistency: Some(message::Consistency { staleness_max_ms: 60_000 }),
    };
    eventually("a follower answers a stale read", async || {
        let reply = call(cluster.city(follower), shard, Request::ReadTwin(stale.clone())).await;
        matches!(reply, Ok(Reply::TwinRead(read)) if read.twin.as_ref().is_some_and(|it| reported(it, LEVEL).is_some()))
    })
    .await;

    let mut feed = cluster.city(follower).feed(shard, LogIndex(0));
    let mut indexes = Vec::new();
    let applied = cluster.city(cluster.leader(shard).await).view(shard).unwrap().applied;
    while feed.position() < applied {
        indexes.extend(feed.next().await.unwrap().into_iter().map(|entry| entry.index.0));
    }
    assert!(indexes.len() > 4 && indexes.is_sorted(), "{indexes:?}");

    let leader = cluster.leader(shard).await;
    let epoch = cluster.city(follower).view(shard).unwrap().state.epoch();
    cluster.stop(leader).await;
    gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US + MINUTE_US, 60.0)]).await;
    let seen = twin(cluster.city(follower), shard, LAMP.0).await;
    assert_eq!(reported(&seen, LEVEL), Some(Value::Number(60.0)));
    eventually("a later epoch", async || cluster.city(follower).view(shard).unwrap().state.epoch() > epoch).await;
    call_until_known(cluster.city(follower), shard, set_level(LAMP.0, "c2", 40.0)).await.unwrap();
    gateway.command_with_id("c2").await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_shard_serves_while_the_meta_group_has_no_quorum() {
    let mut cluster = TestCity::new(5);
    // Each node has three replicas then, so none moves. A replica that is moving in has no vote yet.
    cluster.shards = 5;
    let (city, shard) = cluster.begin().await;
    drop(Gateway::open(&city, shard, 6, &[LAMP]).await);
    // Two of the shard's three replicas are left, and with them two of the meta group's five.
    let left: Vec<u64> = city.cluster().meta().shards[&shard].replicas[..2].iter().map(|node| node.0).collect();
    drop(city);
    for node in (1..=5).filter(|node| !left.contains(node)) {
        cluster.stop(node).await;
    }
    cluster.leader(shard).await;
    let city = cluster.city(left[0]).clone();

    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP]).await;
    let lamp = gateway.devices[0];
    assert_eq!(gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, 80.0)]).await.outcomes, [1]);
    for node in left {
        let seen = twin(cluster.city(node), shard, LAMP.0).await;
        assert_eq!(reported(&seen, LEVEL), Some(Value::Number(80.0)), "at node {node}");
    }
    call_until_known(&city, shard, set_level(LAMP.0, "c1", 40.0)).await.unwrap();
    let (device, command) = gateway.command_with_id("c1").await;
    assert_eq!((device, command.id.as_str()), (lamp, "c1"));
    gateway.acknowledge(lamp, "c1").await;
    assert_eq!(command_state(&city, shard, LAMP.0, "c1").await, Some(CommandState::Succeeded));

    let unassigned = city.assign_district("b").await.unwrap_err();
    let expected_reasons = [FailureReason::NotLeader, FailureReason::Unknown];
    assert!(expected_reasons.contains(&unassigned.reason()), "what the meta group has to decide waits: {unassigned:?}");
    drop((gateway, city));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_full_inbox_refuses_at_once_and_accepted_requests_are_answered() {
    let mut cluster = TestCity::new(1);
    cluster.config.inbox_requests_max = 4;
    let (city, shard) = cluster.begin().await;
    Gateway::open(&city, shard, 7, &[LAMP]).await;
    let calls = (0..64).map(|number| call(&city, shard, set_level(LAMP.0, &format!("c{number}"), 10.0)));
    let replies = futures::future::join_all(calls.map(Box::pin).collect::<Vec<_>>()).await;
    let refused = replies.iter().filter_map(|reply| reply.as_ref().err());
    let overloaded: Vec<_> = refused.filter(|failure| failure.reason() == FailureReason::Overloaded).collect();
    assert!(!overloaded.is_empty() && overloaded.iter().all(|failure| failure.retry_after_ms > 0));
    let issued = replies.iter().filter(|reply| matches!(reply, Ok(Reply::CommandRead(_)))).count();
    assert_eq!(city.counters(shard).unwrap().commands_issued, issued as u64);
    assert!((1..64).contains(&issued));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_request_that_would_still_be_queued_at_its_deadline_is_refused() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    Gateway::open(&city, shard, 7, &[LAMP]).await;
    let command = |id| Request::IssueCommand(samples::dimming(LAMP.0, id, 10.0, 60_000));
    cluster.hosts[&1].disk.set_sync_time(Duration::from_millis(400));
    let hasty = async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        call_within(&city, shard, command("c2"), Duration::from_millis(100)).await
    };
    let (patient, hasty) = tokio::join!(call(&city, shard, command("c1")), hasty);
    patient.unwrap();
    assert_eq!(hasty.unwrap_err().reason(), FailureReason::Overloaded);
    cluster.hosts[&1].disk.set_sync_time(Duration::from_millis(1));
    call(&city, shard, command("c3")).await.unwrap();
    assert_eq!(city.counters(shard).unwrap().commands_issued, 2);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_rejects_writes_and_reports_it_until_space_is_freed() {
    let mut cluster = TestCity::new(1);
    let disk = cluster.hosts[&1].disk.clone();
    disk.set_capacity(Some(256 << 20));
    let (city, shard) = cluster.begin().await;
    Gateway::open(&city, shard, 7, &[LAMP]).await;
    let is_full = || city.cluster().disk().borrow().is_full;
    assert!(!is_full());

    disk.set_capacity(Some(disk.used() + (1 << 10)));
    eventually("the disk is full", async || is_full()).await;
    let ordinary = Request::IssueCommand(samples::dimming(LAMP.0, "c1", 10.0, 60_000));
    let failure = call(&city, shard, ordinary).await.unwrap_err();
    assert_eq!(failure.reason(), FailureReason::DiskFull);
    assert!(failure.retry_after_ms > 0 && failure.message.contains("the disk of node-1 is nearly full"), "{failure:?}");
    let release = samples::clearing(LAMP.0, "dimmingLevel", Priority::Default);
    call(&city, shard, Request::PatchDesired(release)).await.expect("what is released needs no room");
    twin(&city, shard, LAMP.0).await;
    assert_eq!(city.counters(shard).unwrap().commands_issued, 0);

    disk.set_capacity(Some(256 << 20));
    eventually("there is room", async || !is_full()).await;
    call_until_known(&city, shard, set_level(LAMP.0, "c1", 10.0)).await.unwrap();
    assert_eq!(city.counters(shard).unwrap().commands_issued, 1);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn an_unknown_device_is_not_found_and_an_invalid_district_is_refused() {
    let mut cluster = TestCity::new(1);
    cluster.start_all().await;
    let city = cluster.city(1).clone();
    let shard = city.assign_district("a").await.unwrap();
    let failure = call(&city, shard, samples::read_twin("a/none")).await.unwrap_err();
    assert_eq!(failure.reason(), FailureReason::NotFound);
    assert_eq!(city.assign_district("No District").await.unwrap_err().reason(), FailureReason::Invalid);
    assert_eq!(city.device_identity(shard, DeviceNumber(5)), None);
    cluster.stop_all().await;
}

/// With one thread the shard answers nothing before all requests are sent.
#[tokio::test(start_paused = true)]
async fn a_full_inbox_refuses_readings_of_low_criticality_and_takes_an_operators_command() {
    let mut cluster = TestCity::new(1);
    cluster.config.inbox_requests_max = 8;
    // Their steps would take space in the inbox.
    cluster.config.services.clear();
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP]).await;
    let readings = |sequence: u64| {
        let offset_us = MIDNIGHT_US - samples::NOW_US + i64::try_from(sequence).unwrap();
        samples::submit(7, sequence - 1, sequence, &[(gateway.devices[0].0, LEVEL, offset_us, ValueRef::Number(1.0))])
    };
    // Half of the inbox accepts low criticality, three quarters accept normal.
    let low = (1..=10).map(|sequence| call_as(&city, shard, readings(sequence), Some(Criticality::Low)));
    let normal = (5..=10).map(|sequence| call_as(&city, shard, readings(sequence), None));
    let command = call_as(&city, shard, set_level(LAMP.0, "c1", 40.0), None);
    let answers = futures::future::join_all(low.chain(normal).chain([command])).await;

    let outcome = |answer: &Result<Reply, message::Failure>| match answer {
        Ok(Reply::ReadingsSubmitted(submitted)) => Some(submitted.outcomes.clone()),
        Ok(Reply::CommandRead(_)) => Some(Vec::new()),
        Ok(other) => panic!("{other:?}"),
        Err(failure) => {
            assert_eq!(failure.reason(), FailureReason::Overloaded, "{failure:?}");
            None
        }
    };
    let (stored, command) = (Some(vec![1]), Some(Vec::new()));
    let expected = [vec![stored.clone(); 4], vec![None; 6], vec![stored; 2], vec![None; 4], vec![command]];
    assert_eq!(answers.iter().map(outcome).collect::<Vec<_>>(), expected.concat());
    let retries = |places: std::ops::Range<usize>| {
        answers[places].iter().filter_map(|answer| Some(answer.as_ref().err()?.retry_after_ms)).collect::<Vec<_>>()
    };
    // Less critical ones later, and each a millisecond after the previous one.
    assert!(retries(0..10).iter().all(|retry_ms| (400..=800 + 6).contains(retry_ms)), "{answers:?}");
    assert!(retries(10..16).iter().all(|retry_ms| (100..=200 + 4).contains(retry_ms)), "{answers:?}");
    assert_eq!(Criticality::ALL.map(|criticality| city.requests_refused(criticality)), [6, 4, 0, 0]);
    assert_eq!(gateway.command_with_id("c1").await.1.action, "set_level");
    assert_eq!(city.requests_waiting(shard), Some(0));
    cluster.stop_all().await;
}
