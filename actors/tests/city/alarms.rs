//! Alarms continue when their devices are renamed or moved, and name the broken links between nodes.

use std::collections::BTreeMap;

use kvarter_actors::CallContext;
use kvarter_actors::message::DeviceMove;
use tokio::time::sleep;

use super::*;

const WELL: (&str, &str) = ("a/well", "flood_level");
const FLOOD: &str = "city/flood-a-well";

/// The attributes and labels of an alarm record, as text.
type Record = BTreeMap<String, String>;

/// Lets a minute of simulated time pass, and returns the alarm records by name. Alarms about services are left out.
async fn alarms_later(city: &City) -> BTreeMap<String, Record> {
    sleep(Duration::from_mins(1)).await;
    let home = city.assign_district("city").await.unwrap();
    let list = Request::ListTwins(message::ListTwins { kind: "alarm".to_owned(), ..Default::default() });
    let Reply::TwinsListed(listed) = call_until_known(city, home, list).await.unwrap() else { panic!("a list") };
    let kind = city.catalog().borrow().kind("alarm").unwrap().clone();
    let record = |twin: message::Twin| {
        let mut record = twin.labels;
        for desired in twin.desired {
            let attribute = kind.attribute(AttributeNumber::from_message(desired.attribute).unwrap()).unwrap();
            let value = Value::from_message(&desired.value.unwrap()).unwrap();
            record.insert(attribute.name.clone(), value.text().map_or_else(|| format!("{value:?}"), str::to_owned));
        }
        (twin.name, record)
    };
    listed.twins.into_iter().map(record).filter(|(_, record)| !record["rule"].starts_with("service_")).collect()
}

/// Returns `alarms` with these attributes or labels changed in every record. A new source keeps the old one as the first.
fn with(alarms: &BTreeMap<String, Record>, changes: &[(&str, &str)]) -> BTreeMap<String, Record> {
    let mut changed = alarms.clone();
    for record in changed.values_mut() {
        if changes.iter().any(|(key, _)| *key == "alertSource") {
            record.insert("firstSource".to_owned(), record["alertSource"].clone());
        }
        record.extend(changes.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())));
    }
    changed
}

fn context() -> CallContext {
    CallContext { deadline: Duration::from_secs(5), ..CallContext::default() }
}

fn device_move(from: &str, to: &str) -> DeviceMove {
    DeviceMove { from: from.into(), to: to.into(), ..DeviceMove::default() }
}

async fn relocate(city: &City, from: &str, to: &str) {
    let outcomes = city.move_devices(vec![device_move(from, to)], false, context()).await.unwrap();
    assert_eq!(outcomes[0].failure, None);
}

async fn set(city: &City, name: &str, attribute: &str, number: f64) {
    let shard = city.shard_of(name.split_once('/').unwrap().0).unwrap();
    let patch = samples::desiring(name, attribute, ValueRef::Number(number), Priority::Operator);
    call_until_known(city, shard, Request::PatchDesired(patch)).await.unwrap();
}

async fn report_level(gateway: &mut Gateway, level: f64) {
    let now_us = gateway.city.cluster().ports().clock.now().0;
    gateway.submit(&[(gateway.devices[0], LEVEL, now_us, level)]).await;
}

async fn flooded_well(city: &City, stream: u128) -> Gateway {
    let shard = city.assign_district("a").await.unwrap();
    let properties = [("dangerLevel".to_owned(), ValueRef::Number(1.4).to_message())].into();
    let well = message::DeviceRegistration { properties, ..samples::device(WELL.0, WELL.1) };
    call_until_known(city, shard, samples::register([well])).await.unwrap();
    let mut gateway = Gateway::connect(city, shard, stream, &[WELL.0]).await;
    report_level(&mut gateway, 2.0).await;
    gateway
}

/// Floods the well, acknowledges the alarm, and lets the gauge fail to 0. Returns the alarms `flood` and `uncertain`.
async fn drowned_well(city: &City) -> (Gateway, BTreeMap<String, Record>) {
    let mut gateway = flooded_well(city, 1).await;
    alarms_later(city).await;
    let now_s = kvarter_control::Time(city.cluster().ports().clock.now().0).seconds();
    set(city, FLOOD, "acknowledgedAt", now_s).await;
    report_level(&mut gateway, 0.0).await;
    alarms_later(city).await;
    let alarms = alarms_later(city).await;
    assert_eq!(
        Vec::from_iter(alarms.values().map(|it| (&*it["rule"], &*it["status"]))),
        [("flood", "active"), ("uncertain", "active")]
    );
    (gateway, alarms)
}

#[tokio::test(start_paused = true)]
async fn the_alarms_of_a_drowned_gauge_continue_through_renames_moves_and_a_change_of_leader() {
    let mut cluster = TestCity::new(3);
    let (city, _) = cluster.begin().await;
    let destination = city.assign_district("b").await.unwrap();
    let (gateway, before) = drowned_well(&city).await;
    assert!(before[FLOOD]["deviceId"].starts_with("dev_"));
    relocate(&city, WELL.0, "a/pit").await;
    assert_eq!(alarms_later(&city).await, with(&before, &[("alertSource", "a/pit")]));

    for (from, to) in [("a/pit", "a/hole"), ("a/hole", "b/hole"), ("b/hole", "b/underpass")] {
        relocate(&city, from, to).await;
    }
    let leader = cluster.leader(city.shard_of("city").unwrap()).await;
    drop((city, gateway));
    cluster.stop(leader).await;
    let survivor = cluster.city(leader % 3 + 1);
    let gateway = Gateway::connect(survivor, destination, 2, &["b/underpass"]).await;
    let mut after = alarms_later(survivor).await;
    after.retain(|_, alarm| alarm["rule"] != "node_gone");
    assert_eq!(after, with(&before, &[("alertSource", "b/underpass"), ("about_district", "b")]));
    drop(gateway);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_device_that_takes_the_name_of_a_retired_one_gets_its_own_alarm() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let _first = flooded_well(&city, 1).await;
    alarms_later(&city).await;
    set(&city, FLOOD, "shelvedUntil", 1.79e9).await;
    call(&city, shard, samples::retire(WELL.0)).await.unwrap();
    let _second = flooded_well(&city, 2).await;
    let alarms = alarms_later(&city).await;
    let states = alarms.values().map(|alarm| (&*alarm["status"], alarm.contains_key("shelvedUntil")));
    assert_eq!(Vec::from_iter(states), [("cleared", true), ("active", false)]);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_moved_device_stays_in_the_alarm_of_its_lost_gateway_until_it_is_attached() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let destination = city.assign_district("b").await.unwrap();
    drop(Gateway::open(&city, shard, 1, &[WELL]).await);
    let close = message::CloseStream { stream: StreamId(1).to_message(), node: 1, ..Default::default() };
    call(&city, shard, Request::CloseStream(close)).await.unwrap();
    let before = alarms_later(&city).await;
    assert_eq!(Vec::from_iter(before.values().map(|alarm| &alarm["rule"])), ["gateway_gone"]);
    relocate(&city, WELL.0, "b/pit").await;
    assert_eq!(alarms_later(&city).await, with(&before, &[("members", r#"["b/pit"]"#), ("about_district", "b")]));
    let _gateway = Gateway::connect(&city, destination, 2, &["b/pit"]).await;
    assert_eq!(Vec::from_iter(alarms_later(&city).await.values().map(|alarm| &alarm["status"])), ["cleared"]);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn devices_that_have_never_reported_keep_their_single_or_shared_alarms_when_they_move() {
    for count in [1, 10] {
        let mut cluster = TestCity::new(1);
        let (city, shard) = cluster.begin().await;
        city.assign_district("b").await.unwrap();
        let names = |district: &str| Vec::from_iter((0..count).map(|number| format!("{district}/well-{number}")));
        let register = samples::register(names("a").iter().map(|name| samples::device(name, WELL.1)));
        call(&city, shard, register).await.unwrap();
        while alarms_later(&city).await.is_empty() {}
        let before = alarms_later(&city).await;
        for (from, to) in names("a").iter().zip(names("b")) {
            relocate(&city, from, &to).await;
            sleep(Duration::from_secs(3)).await;
        }
        let source = if count == 1 { "b/well-0" } else { "flood_level devices in b" };
        let members = if count == 1 { "[]".to_owned() } else { format!("{:?}", names("b")).replace(' ', "") };
        let changes = [("alertSource", source), ("members", &members), ("about_district", "b")];
        assert_eq!(alarms_later(&city).await, with(&before, &changes));
        cluster.stop_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_broken_link_raises_an_alarm_for_each_direction_and_one_for_the_replicas_behind_it() {
    let mut cluster = TestCity::new(3);
    let (city, _) = cluster.begin().await;
    alarms_later(&city).await;
    drop(city);
    cluster.network.cut(1, 2);
    alarms_later(cluster.city(3)).await;
    let alarms = alarms_later(cluster.city(3)).await;
    let sources = |rule: &str| -> Vec<String> {
        alarms.values().filter(|alarm| alarm["rule"] == rule).map(|alarm| alarm["alertSource"].clone()).collect()
    };
    assert_eq!(sources("link_broken"), ["node-1-to-node-2", "node-2-to-node-1"]);
    assert!(!sources("replica_lags").is_empty() && sources("node_gone").is_empty(), "{alarms:?}");
    cluster.network.heal();
    cluster.stop_all().await;
}
