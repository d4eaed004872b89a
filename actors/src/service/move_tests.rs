//! Tests what the services of a district keep when a device is renamed or moved, with the real code of a shard.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::waste_container::FILLING_RATE;
use kvarter_control::{Mode, ValueRef};
use kvarter_conventions::time::HOUR_US;

use super::test_harness::{SERVICE, TestShard};
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::twins::request::samples;
use crate::twins::setting;
use crate::{AttributeNumber, Priority};

/// A shard whose bin `a/bin` has filled by 5 % a day for two weeks.
fn shard_with_bin() -> TestShard {
    let forecast = kvarter_services::all().into_iter().find(|service| service.kind == "bin_forecast").unwrap();
    let mut shard = TestShard::of(forecast);
    shard.assign_ids();
    shard.register("bin", "waste_container");
    for quarter in 0..56 {
        report(&mut shard, "bin", f64::from(quarter) * 0.0125);
    }
    shard.store();
    assert!(has_learnt(&shard, "a/bin"));
    shard
}

fn report(shard: &mut TestShard, bin: &str, level: f64) {
    shard.report(bin, "fillingLevel", level, Timestamp(shard.now.0 + 6 * HOUR_US));
}

fn has_learnt(shard: &TestShard, bin: &str) -> bool {
    let number = AttributeNumber::from_message(FILLING_RATE.key.number).unwrap();
    let rate = shard.state.device_named(bin).unwrap().reported_attribute(number);
    rate.and_then(|rate| rate.value.as_ref().number()).is_some_and(|rate| (rate - 0.05).abs() < 0.02)
}

#[test]
fn a_renamed_bin_keeps_its_rate() {
    let mut shard = shard_with_bin();
    shard.move_device("a/bin", "a/square");
    report(&mut shard, "square", 0.7);
    assert!(has_learnt(&shard, "a/square"));
}

#[test]
fn a_moved_bin_brings_its_rate_to_a_running_service_and_to_a_new_one() {
    for has_other_bin in [true, false] {
        let mut shard = shard_with_bin();
        if has_other_bin {
            shard.register("other", "waste_container");
        }
        shard.move_device("a/bin", "b/bin");
        shard.run();
        assert_eq!(shard.state.device_named("a/bin-forecast").is_some(), has_other_bin);
        assert!(has_learnt(&shard, "b/bin"), "the rate is known before any service has run there");

        shard.move_device("b/bin", "a/square");
        for level in [0.7, 0.71] {
            report(&mut shard, "square", level);
            assert!(has_learnt(&shard, "a/square"), "{has_other_bin}");
            shard.store();
            shard.restart();
        }
        let service = shard.state.device_named("a/bin-forecast");
        let kind = shard.catalog.kind("bin_forecast").unwrap();
        assert_eq!(setting::mode(kind, service), setting::mode(kind, None));
    }
}

#[test]
fn only_a_watched_meter_has_an_item_and_it_moves_with_the_meter() {
    let service = kvarter_services::all().into_iter().find(|service| service.kind == "unusual_use").unwrap();
    let mut shard = TestShard::of(service);
    shard.assign_ids();
    let properties = [("watchUse".to_owned(), ValueRef::Boolean(true).to_message())].into();
    let school = message::DeviceRegistration { properties, ..samples::device("a/school", "water_meter") };
    shard.ask(samples::register([school]));
    shard.register("home", "water_meter");
    for meter in ["school", "home"] {
        shard.report(meter, "waterConsumption", 12.0, Timestamp(shard.now.0 + HOUR_US));
    }
    shard.store();
    let has_item = |shard: &TestShard, service: &str, meter: &str| {
        shard.state.item(service, shard.state.device_named(meter).unwrap().number()).is_some()
    };
    assert!(has_item(&shard, "a/unusual-use", "a/school"));
    assert!(!has_item(&shard, "a/unusual-use", "a/home"));
    shard.move_device("a/school", "b/school");
    assert!(has_item(&shard, "b/unusual-use", "b/school"));
}

#[test]
fn a_step_that_was_decided_before_a_rename_reaches_the_device() {
    let mut shard = TestShard::of(kvarter_services::all().into_iter().find(|it| it.kind == "lighting").unwrap());
    shard.assign_ids();
    shard.register("lamp", "luminaire");
    let mode = samples::desiring(SERVICE, Mode::ATTRIBUTE, ValueRef::Text("automatic"), Priority::Operator);
    shard.ask(Request::PatchDesired(mode));
    shard.move_device("a/lamp", "a/corner");
    let step = message::StepService {
        name: SERVICE.into(),
        kind: "lighting".into(),
        expected: shard.state.service(SERVICE).map(|service| service.cursor),
        wishes: vec![samples::desiring("a/lamp", "dimmingLevel", ValueRef::Number(40.0), Priority::Service)],
        ..Default::default()
    };
    let Reply::ServiceStepTaken(taken) = shard.ask(Request::StepService(Box::new(step))) else { panic!("no step") };
    assert_eq!(taken.refused, []);
    assert_eq!(shard.ordered("corner", "dimmingLevel"), Some(40.0));
}

#[test]
fn a_reference_with_a_former_name_means_the_renamed_device() {
    let mut shard = TestShard::of(kvarter_services::all().remove(0));
    shard.assign_ids();
    let station = [("station".to_owned(), ValueRef::Text("well").to_message())].into();
    let pump = message::DeviceRegistration { properties: station, ..samples::device("a/pump", "pump") };
    shard.ask(samples::register([samples::device("a/well", "flood_level"), pump]));
    shard.move_device("a/well", "a/sump");
    shard.move_device("a/sump", "a/pit");
    let pump = shard.state.device_named("a/pump").unwrap();
    let (station, members) = crate::twins::station::around(pump, shard.catalog.kind("pump").unwrap(), &shard.catalog);
    assert_eq!((station.as_str(), members.len()), ("a/pit", 2));
}
