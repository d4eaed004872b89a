//! Charging sessions as billing records, and the renewal of charging cards.

use kvarter_access::Binding;
use kvarter_conventions::time::DAY;

use super::personal::{has, sweep_after};
use super::rounds::{record, setting};
use super::*;
use crate::alarms::conditions::Scan;

const SESSION: &str = "a/session";
const CARD: &str = "a/card";
const TOKEN: &str = "CAFEBABE";

fn ended_session(name: &str) -> message::DeviceRegistration {
    record(name, "charging_session", &format!("status=ended,station=CP,token={TOKEN}"))
}

fn is_refused_to_connector(shard: &mut Shard, values: &str) -> bool {
    let rights = Rights::of(&[Binding { role: "ocpp".to_owned(), ..Binding::default() }]);
    matches!(shard.ask_as("", Some(rights), Request::PatchDesired(setting(CARD, values))), Reply::Failure(_))
}

#[test]
fn a_session_loses_its_token_after_62_days_and_stays_for_six_years() {
    let mut shard = Shard::new();
    shard.register([ended_session(SESSION)]);
    sweep_after(&mut shard, 61 * DAY);
    assert!(has(&shard, TOKEN));
    sweep_after(&mut shard, 2_130 * DAY);
    assert!(!has(&shard, TOKEN) && shard.state.device_named(SESSION).is_some());
    sweep_after(&mut shard, DAY);
    assert!(shard.state.device_named(SESSION).is_none());
}

#[test]
fn a_session_that_ended_under_a_shorter_retention_gets_the_longer_one() {
    let mut shard = Shard::new();
    let earlier = Kind { kept_days: 62, ..Kind::clone(shard.catalog.kind("charging_session").unwrap()) };
    shard.catalog = [earlier].into_iter().collect();
    shard.register([ended_session(SESSION)]);
    shard.catalog = Catalog::built_in();
    sweep_after(&mut shard, 62 * DAY);
    sweep_after(&mut shard, 2_129 * DAY);
    assert!(!has(&shard, TOKEN) && shard.state.device_named(SESSION).is_some());
    sweep_after(&mut shard, DAY);
    assert!(shard.state.device_named(SESSION).is_none());
}

#[test]
fn sessions_take_no_room_from_other_records_and_have_a_limit_of_their_own() {
    let mut shard = Shard::new();
    shard.limits.district_devices_max = 2;
    let alarms = |shard: &Shard| {
        let mut scan = Scan::new(&shard.state, &shard.catalog, shard.now);
        scan.add_capacity_conditions(&shard.catalog, shard.limits.district_devices_max);
        scan.finish(&[]).conditions.iter().map(|it| format!("{} {}", it.severity, it.rule)).collect::<Vec<_>>()
    };
    let sessions = |numbers: std::ops::Range<u32>| numbers.map(|number| ended_session(&format!("a/session-{number}")));
    shard.register(sessions(0..89));
    assert_eq!(shard.register([device("a/order", "work_order")]).outcomes[0].error, "");
    assert_eq!(alarms(&shard), [""; 0]);
    shard.register(sessions(89..90));
    assert_eq!(alarms(&shard), ["medium records_nearly_full"]);
    let outcomes = shard.register(sessions(90..101)).outcomes;
    assert_eq!(outcomes[10].error, "district `a` has 100 charging sessions and may have 100");
}

#[test]
fn a_connector_can_renew_a_card_but_cannot_change_it() {
    let mut shard = Shard::new();
    let values = format!("token={TOKEN},issuedTo=Anna");
    shard.register([record(CARD, "charging_token", &format!("{values},status=blocked"))]);
    for _ in 0..3 {
        sweep_after(&mut shard, 400 * DAY);
        assert!(!is_refused_to_connector(&mut shard, &values));
    }
    for change in ["token=OTHER", "issuedTo=", &format!("{values},status=active")] {
        assert!(is_refused_to_connector(&mut shard, change), "{change}");
    }
    sweep_after(&mut shard, 1_095 * DAY);
    assert!(has(&shard, TOKEN) && has(&shard, "Anna"));
    sweep_after(&mut shard, DAY);
    assert!(!has(&shard, TOKEN) && is_refused_to_connector(&mut shard, &values));
}
