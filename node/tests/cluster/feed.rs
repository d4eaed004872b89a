//! Reads the feed and compares it with what was sent.
use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::Client;
use kvarter_api::v1::{Fact, Position, SubscribeRequest, fact};
use tokio::time::timeout;

use crate::sensors::{ALARM_SERVICE, Observation};
use crate::test_harness::TIMEOUT;

/// The current end of every shard's feed.
pub(crate) async fn cursors(client: &Client) -> Vec<Position> {
    client.subscribe(SubscribeRequest::default()).await.expect("a subscription").cursors()
}

/// Skips the messages of a stream until it fails.
pub(crate) async fn first_error<T, E>(mut next: impl AsyncFnMut() -> Result<T, E>) -> E {
    loop {
        if let Err(error) = next().await {
            return error;
        }
    }
}

/// Reads from `cursors` until all of `expected` have appeared. Each must appear once, in the order of positions,
/// without a gap and without other observations.
pub(crate) async fn check(client: &Client, cursors: &[Position], expected: &BTreeSet<Observation>) {
    let request = SubscribeRequest { cursors: cursors.to_vec(), ..SubscribeRequest::default() };
    let mut feed = client.subscribe(request).await.expect("a subscription");
    let mut last: BTreeMap<u32, (u64, u32)> =
        cursors.iter().map(|cursor| (cursor.shard, (cursor.index, cursor.ordinal))).collect();
    let mut seen = BTreeSet::new();
    while seen.len() < expected.len() {
        let message = timeout(TIMEOUT, feed.next()).await;
        let missing = || expected.difference(&seen).take(3).collect::<Vec<_>>();
        let message = message.unwrap_or_else(|_| panic!("the feed lacks {:?}, …", missing())).expect("a message");
        assert_eq!(message.gap, None, "shard {}", message.shard);
        for fact in &message.facts {
            let position = fact.position.expect("a fact has a position");
            let place = (position.index, position.ordinal);
            let before = last.insert(position.shard, place).expect("a shard of the cursors");
            // One fact about a stream may concern many devices, all at its position.
            assert!(before <= place, "{before:?} before {place:?}");
            if let Some(observation) = observation(fact) {
                assert!(before < place, "two observations at {place:?}");
                assert!(expected.contains(&observation), "{observation:?} was not sent");
                assert!(seen.insert(observation.clone()), "{observation:?} is there twice");
            }
        }
    }
}

fn observation(fact: &Fact) -> Option<Observation> {
    let Some(fact::Fact::AttributeReported(reported)) = &fact.fact else { return None };
    if fact.device == ALARM_SERVICE {
        return None;
    }
    let time = reported.observe_time.expect("an observation has a time");
    Some((fact.device.clone(), time.seconds * 1_000_000 + i64::from(time.nanos) / 1_000))
}
