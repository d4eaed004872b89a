//! Tests how service modes and alarms behave in a drill district, which holds the test devices of fault drills.

use kvarter_cluster::Timestamp;
use kvarter_control::{Mode, Twins as _, ValueRef};

use super::district_twins::{DistrictTwins, Members};
use super::test_harness::TestShard;
use crate::alarms::conditions::{Notes, Scan};
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::twins::request::samples;
use crate::{DeviceNumber, Kind, Priority};

const MONTH_US: i64 = 30 * 86_400 * 1_000_000;

fn empty_shard() -> TestShard {
    TestShard::of(kvarter_services::all().remove(0))
}

fn step_steers(shard: &mut TestShard, service: &str) -> bool {
    let step = message::StepService { name: service.into(), kind: "lighting".into(), ..Default::default() };
    match shard.ask(Request::StepService(Box::new(step))) {
        Reply::ServiceStepTaken(taken) => taken.steered,
        refused => panic!("{refused:?}"),
    }
}

#[test]
fn a_service_of_a_drill_district_is_automatic_only_while_that_mode_is_set_on_its_twin() {
    const SERVICE: &str = "drill-0/lighting";
    let mut shard = empty_shard();
    let mut lighting = Kind::clone(shard.catalog.kind("lighting").unwrap());
    lighting.safe_state.insert("mode".into(), "automatic".into());
    shard.catalog = [lighting].into_iter().collect();
    assert!(step_steers(&mut shard, "a/lighting"));
    assert!(!step_steers(&mut shard, SERVICE));

    let members = Members::new();
    let twins = DistrictTwins { state: &shard.state, catalog: &shard.catalog, service: SERVICE, members: &members };
    assert_eq!(Mode::named(twins.default_value("lighting", "mode")), Mode::Advise);

    let automatic = samples::desiring(SERVICE, "mode", ValueRef::Text("automatic"), Priority::Operator);
    shard.ask(Request::PatchDesired(automatic));
    assert!(step_steers(&mut shard, SERVICE));
    shard.ask(Request::PatchDesired(samples::clearing(SERVICE, "mode", Priority::Operator)));
    assert!(!step_steers(&mut shard, SERVICE));
}

#[test]
fn abandoned_devices_of_a_drill_district_and_their_gateway_have_no_alarms() {
    for (district, has_alarms) in [("a", true), ("drill-0", false)] {
        let mut shard = empty_shard();
        let names = ["attached", "alone"].map(|device| format!("{district}/{device}"));
        shard.ask(samples::register(names.iter().map(|name| samples::device(name, "flood_level"))));
        shard.ask(samples::attach(1, &[&names[0]]));
        let later = Timestamp(shard.now.0 + MONTH_US);
        let full = Scan::new(&shard.state, &shard.catalog, later);
        let noted = Scan::with_notes(&shard.state, &shard.catalog, later, &mut Notes::default());
        for mut scan in [full, noted] {
            scan.add_quarantined([DeviceNumber(0)]);
            let active = message::ActiveAlarm {
                rule: "gateway_gone".into(),
                cause: "old 1".into(),
                member: names[1].clone(),
                ..Default::default()
            };
            let read = scan.finish(&[active]);
            assert_eq!(read.conditions.iter().any(|it| it.rule == "gateway_silent"), has_alarms, "{read:?}");
            assert_eq!(read.conditions.is_empty(), !has_alarms, "{read:?}");
            assert_eq!(read.absences.is_empty(), !has_alarms, "an earlier alarm must clear: {read:?}");
        }
    }
}
