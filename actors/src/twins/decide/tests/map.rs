//! What a map shows of a shard.

use kvarter_conventions::time::DAY_US;

use super::*;

const NORMAL: u32 = 1;
const NO_CONTACT: u32 = 4;
const NEVER_REPORTED: u32 = 5;
const OUT_OF_SERVICE: u32 = 7;

fn read(shard: &Shard, request: message::ReadMap) -> message::MapRead {
    let Some(Reply::MapRead(read)) = shard.reader().read(&Request::ReadMap(request)) else { panic!("a map") };
    read
}

#[test]
fn lamps_have_a_level_and_lose_their_good_state_with_their_gateway() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(attach(1, &["a/lamp-0"]));
    shard.submit(&[(0, 1, 0, ValueRef::Number(40.0))]);
    let map = read(&shard, message::ReadMap { described_from: 1, ..Default::default() });
    assert_eq!((map.devices, map.levels, map.next), (vec![0, 1, 2], vec![40, 255, 255], None));
    assert_eq!(map.states, [NORMAL, NEVER_REPORTED, NEVER_REPORTED]);
    shard.submit(&[(0, 1, 1, ValueRef::Number(6_200.0))]);
    assert_eq!(read(&shard, message::ReadMap::default()).levels[0], 255, "a value out of range is no level");
    let described: Vec<_> = map.described.iter().map(|it| (&*it.name, &*it.kind)).collect();
    assert_eq!(described, [("a/lamp-1", "luminaire"), ("a/flow", "traffic_flow_sensor")]);
    shard.ask(close_by(1, 1, 0));
    assert_eq!(read(&shard, message::ReadMap::default()).states[0], NO_CONTACT);
    let memo = read(&shard, message::ReadMap::default()).memo;
    shard.ask(Request::TakeOutOfService(availability::taking_out("a/lamp-0")));
    assert_eq!(read(&shard, message::ReadMap { memo, ..Default::default() }).states[0], OUT_OF_SERVICE);
}

#[test]
fn a_bin_that_is_stuck_at_full_has_no_level() {
    let mut shard = Shard::with("waste_container", &["a/bin"]);
    shard.ask(open(1, "gateway", 1));
    let levels = [-4, -2, 0].map(|day| {
        shard.submit(&[(0, 1, day * DAY_US, ValueRef::Number(1.0))]);
        read(&shard, message::ReadMap::default()).levels[0]
    });
    assert_eq!(levels, [100, 100, 255]);
}

#[test]
fn a_vehicle_without_a_gateway_is_not_expected_to_report() {
    let mut shard = Shard::with("fleet_vehicle", &["a/sheets", "a/tracked"]);
    shard.ask(patch("a/sheets", "hasGateway", ValueRef::Boolean(false), 0));
    assert_eq!(read(&shard, message::ReadMap::default()).states, [NORMAL, NEVER_REPORTED]);
}

#[test]
fn silence_is_measured_by_the_clock_of_each_gateway() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(attach(1, &["a/lamp-0"]));
    let month_us = 30 * 24 * 3_600_000_000;
    shard.now.0 += month_us;
    shard.submit(&[(0, 1, 0, ValueRef::Number(40.0))]);
    let map = read(&shard, message::ReadMap::default());
    let clock = message::GatewayClock { stream: StreamId(1).to_message(), behind_us: Some(month_us), devices: 1 };
    assert_eq!((map.states[0], &map.gateways[..]), (NO_CONTACT, std::slice::from_ref(&clock)));

    let among_live_devices = message::ReadMap { recorded: vec![clock], ..Default::default() };
    let map = read(&shard, among_live_devices.clone());
    assert_eq!((map.states[0], map.recorded), (NORMAL, vec![true, false, false]));
    let live_in_a_simulated_town = message::ReadMap { behind_us: month_us, ..Default::default() };
    let map = read(&shard, live_in_a_simulated_town);
    assert_eq!((map.states[0], map.recorded), (NO_CONTACT, vec![false, true, true]));

    shard.now.0 += 3_600_000_000;
    assert_eq!(read(&shard, among_live_devices).states[0], NO_CONTACT);
}
