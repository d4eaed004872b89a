//! Tests the records that describe the components (parts) that `kvarter edge` runs, such as connectors: who may write
//! them, which writes are accepted, and which alarm conditions they cause.

use kvarter_access::{Binding, Scope};
use kvarter_conventions::time::SECOND_US;

use super::rounds::{record, setting};
use super::*;
use crate::Criticality;
use crate::alarms::conditions::Scan;

const BINS: &str = "city/part-bins";

fn enrolment(part: &str) -> Request {
    let content = format!("status=waiting,renewedAt={}", NOW_US / SECOND_US);
    let mut twin = record(&format!("city/part-{part}"), "part", &content);
    twin.labels.insert("part".to_owned(), part.to_owned());
    register([twin])
}

/// Patches the record of `bins`, a component (part) that `kvarter edge` runs. `NOW` in `content` is replaced by the
/// current time in seconds.
fn write(shard: &mut Shard, content: &str) {
    let content = content.replace("NOW", &(shard.now.0 / SECOND_US).to_string());
    assert_eq!(shard.error_of_patch(BINS, &content), "");
}

/// Advances the time, and returns the rule of each alarm condition together with its `is_easing` flag.
fn conditions_after(shard: &mut Shard, seconds: i64) -> Vec<String> {
    shard.now.0 += seconds * SECOND_US;
    let found = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
    found.iter().map(|condition| format!("{} {}", condition.rule, condition.is_easing)).collect()
}

#[test]
fn a_part_creates_and_writes_only_its_own_record() {
    let labels = [("part".to_owned(), "bins".to_owned())].into();
    let scope = Some(Scope { labels, ..Scope::default() });
    let own = [Binding { role: "part".to_owned(), scope, ..Binding::default() }];
    let renewal = |name| Request::PatchDesired(setting(name, "renewals=1"));
    let mut shard = Shard::new();
    assert_eq!(shard.error_as(&own, enrolment("bins")), "");
    assert_eq!(shard.error_as(&own, renewal(BINS)), "");
    assert!(shard.error_as(&own, enrolment("lamps")).contains("you lack the permission"));
    assert_eq!(shard.error(enrolment("lamps")), "");
    assert_ne!(shard.error_as(&own, renewal("city/part-lamps")), "");
}

#[test]
fn a_renewal_is_accepted_in_an_overload_and_with_a_full_disk() {
    let properties = |name| {
        let patch = message::PatchDesired { if_version: 7, priority: 0, ..setting(name, "renewals=1") };
        let request = Request::PatchDesired(patch);
        (request.may_use_reserve(), request.properties().criticality)
    };
    assert_eq!(properties(BINS), (true, Criticality::Vital));
    assert_eq!(properties("city/report-1"), (false, Criticality::High));
    let read = message::ReadTwin { name: BINS.to_owned(), consistency: None };
    assert_eq!(Request::ReadTwin(read).properties().criticality, Criticality::Vital);
}

#[test]
fn the_answer_names_the_kind_of_a_record_so_that_renewals_stay_out_of_the_audit_log() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    assert_eq!(shard.patch(setting(BINS, "renewals=1")).kind, "part");
}

#[test]
fn a_part_without_renewals_is_down_until_it_is_removed() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    assert_eq!(conditions_after(&mut shard, 30), [""; 0]);
    assert_eq!(conditions_after(&mut shard, 1), ["part_down false"], "it was never started");
    write(&mut shard, "status=running,renewedAt=NOW");
    assert_eq!(conditions_after(&mut shard, 22), [""; 0], "a move takes this long");
    assert_eq!(conditions_after(&mut shard, 9), ["part_down false"]);
    write(&mut shard, "status=removed");
    assert_eq!(conditions_after(&mut shard, 0), [""; 0]);
}

#[test]
fn a_failing_part_has_recovered_after_a_minute_without_a_failure() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    write(&mut shard, "status=failing,renewedAt=NOW,failedAt=NOW,lastFailure=no broker");
    assert_eq!(conditions_after(&mut shard, 30), ["part_failing false"]);
    write(&mut shard, "status=running,renewedAt=NOW");
    assert_eq!(conditions_after(&mut shard, 29), ["part_failing true"]);
    assert_eq!(conditions_after(&mut shard, 1), [""; 0]);
}

#[test]
fn the_certificate_of_a_part_has_an_alarm_until_it_is_renewed() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    write(&mut shard, "status=running,renewedAt=NOW,certificateEndsAt=NOW");
    assert_eq!(conditions_after(&mut shard, 0), ["part_certificate false"]);
    assert_eq!(conditions_after(&mut shard, 5), ["part_certificate false"]);
    write(&mut shard, "certificateEndsAt=4000000000");
    assert_eq!(conditions_after(&mut shard, 0), [""; 0]);
}

#[test]
fn a_publisher_that_has_skipped_readings_has_an_alarm_for_a_while() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    write(&mut shard, "status=running,renewedAt=NOW,gapAt=NOW");
    assert_eq!(conditions_after(&mut shard, 5), ["publisher_gap false"]);
    conditions_after(&mut shard, 3 * 24 * 3_600);
    write(&mut shard, "renewedAt=NOW");
    assert_eq!(conditions_after(&mut shard, 0), [""; 0]);
}

#[test]
fn a_backup_that_is_damaged_or_not_verified_in_time_has_an_alarm() {
    let mut shard = Shard::new();
    shard.ask(enrolment("bins"));
    write(&mut shard, "status=running,renewedAt=NOW,damagedObjects=0,verificationDeadline=NOW");
    assert_eq!(conditions_after(&mut shard, 0), [""; 0]);
    assert_eq!(conditions_after(&mut shard, 1), ["backup_unverified false"]);
    write(&mut shard, "damagedObjects=2,verificationDeadline=4000000000");
    assert_eq!(conditions_after(&mut shard, 0), ["backup_damaged false"]);
    write(&mut shard, "damagedObjects=0");
    assert_eq!(conditions_after(&mut shard, 0), [""; 0]);
}
