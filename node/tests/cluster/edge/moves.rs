//! A part that must run once moves to another process. The drill `edge` has the other faults, and measures the times.
use std::ops::Range;

use kvarter_api::Subscription;
use kvarter_api::v1::{FeedFilter, SubscribeRequest, fact};
use kvarter_cluster::Ports;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::Town;
use crate::test_harness::TIMEOUT;

const SOURCE: &str = "probes";
/// So many that each has fewer messages than the eight among which a node recognises a repeat.
const DEVICES: u32 = 4;

#[tokio::test(flavor = "multi_thread")]
async fn a_part_moves_when_its_holder_is_killed_and_what_the_broker_kept_arrives_once() {
    let town = Town::start().await;
    town.write(&[&town.mqtt_source(SOURCE, "probe")]);
    town.enrol("--yes").await;
    let filter = Some(FeedFilter { kinds: vec!["probe".to_owned()], ..FeedFilter::default() });
    let request = SubscribeRequest { filter, ..SubscribeRequest::default() };
    let mut feed = town.cluster.client().subscribe(request).await.unwrap();
    let mut stored = Vec::new();

    let mut servers = [town.start_server("kv1"), town.start_server("kv2")];
    publish(&town, 0..4).await;
    read_until(&mut feed, &mut stored, 4).await;
    let with_standby = async || town.parts().await?.pop().filter(|part| part["standby"][0].is_string());
    let part = town.cluster.eventually("a standby", with_standby).await;

    // The holder may have stored these without acknowledging them.
    publish(&town, 4..8).await;
    servers[usize::from(part["servers"][0] == "kv2")].process.kill().await.unwrap();
    publish(&town, 8..20).await;
    read_until(&mut feed, &mut stored, 20).await;
    let moved = async || town.parts().await?.pop().filter(|now| now["servers"] == part["standby"]);
    town.cluster.eventually("the former standby runs the part", moved).await;

    // All repeats of earlier messages are in the feed before these.
    publish(&town, 20..24).await;
    read_until(&mut feed, &mut stored, 24).await;
    stored.sort_by(f64::total_cmp);
    assert_eq!(stored, (0..24).map(f64::from).collect::<Vec<_>>());
}

/// Each message has its number as its value, and a time of its own.
async fn publish(town: &Town, numbers: Range<u32>) {
    for number in numbers {
        let values = json!({ "value": number, "time": Ports::system().clock.now().0 / 1_000 });
        town.publish(SOURCE, &format!("probe-{}", number % DEVICES), &values).await;
    }
}

/// Adds the feed's values to `stored`, until that has all numbers below `end`.
async fn read_until(feed: &mut Subscription, stored: &mut Vec<f64>, end: u32) {
    let give_up = Instant::now() + TIMEOUT;
    while !(0..end).all(|number| stored.contains(&f64::from(number))) {
        let message = timeout_at(give_up, feed.next()).await;
        let message = message.unwrap_or_else(|_| panic!("of {end} messages, only these are stored: {stored:?}"));
        for fact in message.unwrap().facts {
            if let Some(fact::Fact::AttributeReported(reading)) = fact.fact {
                stored.push(reading.value.unwrap().number().unwrap());
            }
        }
    }
}
