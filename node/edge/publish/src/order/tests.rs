//! Devices that move between two shards, whose feeds arrive in the wrong order.

use kvarter_api::v1::{DeviceRegistered, DeviceRetired};

use super::*;
use crate::test_harness::reported;

const END: u64 = 20;

fn at(shard: u32, index: u64) -> Position {
    Position { shard, index, ordinal: 0 }
}

fn reading(device: &str, number: u8) -> Fact {
    reported(device, "fillingLevel", number)
}

fn arrival(device: &str, number: u8) -> Fact {
    Fact { fact: Some(fact::Fact::DeviceRegistered(DeviceRegistered::default())), ..reading(device, number) }
}

fn departure(device: &str, number: u8) -> Fact {
    let before = reading(device, number);
    Fact { fact: Some(fact::Fact::DeviceRetired(DeviceRetired {})), moved_to: before.device.clone(), ..before }
}

/// Gives `order` a message that ends at `next`, and returns the numbers of the facts that pass then.
fn pass(order: &mut FeedOrder, next: Position, mut facts: Vec<Fact>) -> Vec<u64> {
    for fact in &mut facts {
        fact.position = fact.position.map(|position| at(next.shard, position.index));
    }
    let message = FeedMessage { shard: next.shard, facts, next: Some(next), ..FeedMessage::default() };
    let device_ids = order.unexplained(&message).into_iter().map(|fact| fact.device_id.clone()).collect();
    order.push(message, PossibleArrivals { device_ids, ends: vec![at(1, END), at(2, END)] });
    let passed = std::iter::from_fn(|| order.pop()).flat_map(|message| message.facts);
    passed.map(|fact| fact.position.unwrap().index).collect()
}

fn two_shards() -> FeedOrder {
    FeedOrder::new(&[at(1, 0), at(2, 0)])
}

#[test]
fn readings_on_the_new_shard_wait_for_those_on_the_old_one() {
    let mut order = two_shards();
    assert_eq!(pass(&mut order, at(2, 5), vec![reading("b", 1), arrival("a", 4), reading("a", 5)]), [1]);
    assert_eq!(order.open_cursors(), [at(1, 0)]);
    assert_eq!(pass(&mut order, at(1, 3), vec![reading("a", 2), departure("a", 3)]), [2, 3, 4, 5]);
    assert_eq!(order.open_cursors(), [at(1, 3), at(2, 5)]);
}

#[test]
fn an_arrival_without_a_departure_passes_when_the_other_shards_have_reached_their_ends() {
    let mut order = two_shards();
    assert_eq!(pass(&mut order, at(2, 5), vec![arrival("a", 4), reading("a", 5)]), [0; 0]);
    assert_eq!(pass(&mut order, at(1, END - 1), Vec::new()), [0; 0]);
    assert_eq!(pass(&mut order, at(1, END), Vec::new()), [4, 5]);
}

#[test]
fn shards_that_wait_for_each_other_pass_the_earliest_fact_first() {
    let mut order = two_shards();
    assert_eq!(pass(&mut order, at(1, 6), vec![arrival("a", 5), reading("a", 6)]), [0; 0]);
    let facts = vec![arrival("b", 1), reading("a", 2), departure("a", 3)];
    assert_eq!(pass(&mut order, at(2, 3), facts), [1, 2, 3, 5, 6]);
}

#[test]
fn a_rename_within_a_shard_waits_for_nothing() {
    let facts = vec![reading("a", 1), departure("a", 2), arrival("a", 3), reading("a", 4)];
    assert_eq!(pass(&mut two_shards(), at(1, 4), facts), [1, 2, 3, 4]);
}
