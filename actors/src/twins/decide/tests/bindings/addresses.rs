//! Tests that a device keeps its earlier addresses with their times, once the cluster's version allows that.

use super::*;
use crate::message::EarlierAddress;
use crate::version::ADDRESS_TIMES_VERSION;

const SECOND_ADDRESS: &str = "serial-2";
const THIRD_ADDRESS: &str = "serial-3";
const REBOUND_US: i64 = NOW_US + 1_000_000;
const EXCHANGED_US: i64 = NOW_US + 2_000_000;

/// A shard in which a person has changed the address of [`PUMP`], and has then exchanged its sensor.
fn readdressed(version: u32) -> Shard {
    let mut shard = served().with_ids();
    shard.catalog = shard.catalog.clone().at(version, 0);
    shard.now.0 = REBOUND_US;
    let binding = ConnectorBinding { address: SECOND_ADDRESS.into(), ..OLD.owner() };
    assert_eq!(shard.bind(changing(BindingAction::Bind, PUMP, binding)), BindingState::Done);
    shard.now.0 = EXCHANGED_US;
    shard.ask(exchange(PUMP, THIRD_ADDRESS));
    shard.restart();
    shard
}

fn earlier(address: &str, since_us: i64, until_us: i64) -> EarlierAddress {
    EarlierAddress { address: address.into(), since_us, until_us }
}

fn earlier_ids(shard: &Shard) -> Vec<EarlierAddress> {
    shard.state.device_named(PUMP).unwrap().sensor().unwrap().earlier_ids.clone()
}

fn binding_after_retirement(mut shard: Shard) -> Option<Box<ConnectorBinding>> {
    shard.ask(retire(PUMP));
    shard.restart();
    shard.state.retired_lives().next().unwrap().binding.clone()
}

#[test]
fn a_device_keeps_the_times_of_its_addresses_and_a_retired_one_its_last_address() {
    let shard = readdressed(ADDRESS_TIMES_VERSION);
    let last = ConnectorBinding { connector: OLD.name.into(), address_us: EXCHANGED_US, ..at(THIRD_ADDRESS) };
    let earlier_addresses = vec![earlier(ADDRESS, 0, REBOUND_US), earlier(SECOND_ADDRESS, REBOUND_US, EXCHANGED_US)];
    let binding = ConnectorBinding { client: OLD.client.into(), earlier_addresses, ..last.clone() };
    assert_eq!(shard.binding_of(PUMP), Some(binding));
    assert_eq!(earlier_ids(&shard), [earlier(SECOND_ADDRESS, 0, EXCHANGED_US)]);
    assert_eq!(binding_after_retirement(shard), Some(Box::new(last)));
}

#[test]
fn nothing_of_earlier_addresses_is_stored_before_their_version() {
    let shard = readdressed(ADDRESS_TIMES_VERSION - 1);
    assert_eq!(shard.binding_of(PUMP), Some(ConnectorBinding { address: THIRD_ADDRESS.into(), ..OLD.owner() }));
    assert_eq!(earlier_ids(&shard), []);
    assert_eq!(binding_after_retirement(shard), None);
}

#[test]
fn a_mistyped_sensor_is_no_earlier_address() {
    let mut shard = readdressed(ADDRESS_TIMES_VERSION);
    let before = shard.binding_of(PUMP).unwrap();
    shard.now.0 += 1;
    shard.ask(exchange(PUMP, "meant"));
    assert_eq!(shard.binding_of(PUMP), Some(ConnectorBinding { address: "meant".into(), ..before }));
    assert_eq!(earlier_ids(&shard), [earlier(SECOND_ADDRESS, 0, EXCHANGED_US)]);
}

#[test]
fn an_exchange_can_be_dated_back_to_the_last_reading() {
    let mut shard = readdressed(ADDRESS_TIMES_VERSION);
    let redating = |exchanged_us| {
        let request = message::ExchangeSensor { name: PUMP.into(), correct: true, exchanged_us, ..Default::default() };
        Request::ExchangeSensor(message::ExchangeSensor { sensor_id: THIRD_ADDRESS.into(), ..request })
    };
    let work_us = REBOUND_US + 10;
    for _repeat in 0..2 {
        assert!(matches!(shard.ask(redating(work_us)), Reply::Done(_)));
        assert_eq!(earlier_ids(&shard), [earlier(SECOND_ADDRESS, 0, work_us)]);
        let binding = shard.binding_of(PUMP).unwrap();
        assert_eq!((binding.address_us, binding.earlier_addresses[1].until_us), (work_us, work_us));
    }
    assert!(shard.refusal(redating(EXCHANGED_US + 1)).message.contains("in the past"));
}
