//! Tests the quality of a basin's time to overflow, with the real service and the real code of a shard.

use kvarter_cluster::Timestamp;
use kvarter_control::{Time, ValueRef};
use kvarter_conventions::time::MINUTE_US;

use super::test_harness::TestShard;
use crate::message::{Doubt, SetExemption, shard_request::Request};
use crate::twins::doubts::Doubts;
use crate::twins::request::samples;

/// Whether a value is stored as uncertain, and the doubt that readers get, with the input that has failed.
type Verdict<'a> = (bool, Option<(Doubt, &'a str)>);

const GOOD: Verdict<'static> = (false, None);

fn shard_with_basin() -> TestShard {
    let flood = kvarter_services::all().into_iter().find(|service| service.kind == "flood").unwrap();
    let mut shard = TestShard::of(flood);
    shard.register("basin", "basin");
    report_after(&mut shard, 1, "capacity", 2_000.0);
    report_after(&mut shard, 1, "volume", 300.0);
    assert_eq!(minutes_left(&shard), GOOD);
    shard
}

fn report_after(shard: &mut TestShard, minutes: i64, attribute: &str, value: f64) {
    shard.report("basin", attribute, value, Timestamp(shard.now.0 + minutes * MINUTE_US));
}

fn verdict<'a>(shard: &'a TestShard, twin: &str, attribute: &str) -> Verdict<'a> {
    let twin = shard.state.device_named(twin).unwrap();
    let kind = shard.catalog.kind(twin.kind()).unwrap();
    let value = twin.reported_attribute(kind.attribute_named(attribute).unwrap().number).unwrap();
    let doubts = Doubts { state: &shard.state, catalog: &shard.catalog, now: Time(shard.now.0) };
    (value.is_uncertain(), doubts.about(twin, kind, value))
}

fn minutes_left(shard: &TestShard) -> Verdict<'_> {
    verdict(shard, "a/basin", "minutesLeft")
}

#[test]
fn results_are_uncertain_while_their_sensor_has_failed_and_good_again_with_the_same_value() {
    let mut shard = shard_with_basin();
    report_after(&mut shard, 10, "outflow", 400.0);
    assert_eq!(minutes_left(&shard), (true, Some((Doubt::InputStale, "volume"))));
    assert_eq!(verdict(&shard, "a/flood", "waterHeld"), (true, Some((Doubt::NoData, ""))));

    report_after(&mut shard, 1, "volume", -500.0);
    assert_eq!(minutes_left(&shard), (true, Some((Doubt::InputOutOfRange, "volume"))));

    report_after(&mut shard, 1, "volume", 300.0);
    assert_eq!([minutes_left(&shard), verdict(&shard, "a/flood", "waterHeld")], [GOOD; 2]);
}

#[test]
fn results_are_uncertain_while_their_service_hangs_has_failed_or_is_off() {
    let inactive = Some((Doubt::ServiceInactive, ""));
    let mut shard = shard_with_basin();
    shard.now.0 += 2 * MINUTE_US;
    assert_eq!(minutes_left(&shard), (false, inactive));

    shard.ask(Request::StepService(Box::new(super::failed_step("a/flood", "flood", "it has panicked"))));
    assert_eq!(minutes_left(&shard), (true, inactive));
    report_after(&mut shard, 1, "volume", 301.0);
    assert_eq!(minutes_left(&shard), GOOD);

    shard.ask(samples::patch("a/flood", "mode", ValueRef::Text("off"), 0));
    report_after(&mut shard, 1, "volume", 302.0);
    assert_eq!(minutes_left(&shard), (true, inactive));
}

#[test]
fn a_result_that_is_still_derived_for_an_exempt_device_stays_good() {
    let mut shard = shard_with_basin();
    shard.ask(Request::SetExemption(SetExemption { name: "a/basin".into(), service: "flood".into(), exempt: true }));
    report_after(&mut shard, 1, "volume", 301.0);
    assert_eq!(minutes_left(&shard), GOOD);
}
