//! Tests that discarded records, such as citizens' rejected ideas, are retired to make space for new ones, and that a
//! nearly full district raises an alarm.

use super::rounds::record;
use super::*;
use crate::alarms::conditions::Scan;

fn add(shard: &mut Shard, kind: &str, prefix: &str, count: usize, status: &str) {
    shard.now.0 += 1;
    let records =
        (0..count).map(|number| record(&format!("city/{prefix}-{number}"), kind, &format!("status={status}")));
    assert_eq!(shard.register(records).outcomes.iter().find(|outcome| !outcome.error.is_empty()), None);
}

fn counts(shard: &Shard) -> [usize; 3] {
    ["idea", "report", "work_order"].map(|kind| shard.state.records_of_kind(kind).count())
}

fn lacks(shard: &Shard) -> Vec<String> {
    let mut scan = Scan::new(&shard.state, &shard.catalog, shard.now);
    scan.add_capacity_conditions(&shard.catalog, shard.limits.district_devices_max);
    scan.finish(&[]).conditions.iter().map(|it| format!("{} {} {}", it.severity, it.rule, it.cause)).collect()
}

#[test]
fn only_the_oldest_discarded_records_are_retired_for_new_ones() {
    let mut shard = Shard::new();
    shard.limits.district_devices_max = 100;
    add(&mut shard, "work_order", "mend", 5, "withdrawn");
    add(&mut shard, "idea", "idea", 8, "rejected");
    add(&mut shard, "work_order", "work-report", 7, "withdrawn");
    add(&mut shard, "report", "prank", 6, "rejected");
    add(&mut shard, "report", "repaired", 1, "done");
    assert_eq!(counts(&shard), [0, 1 + 6, 5 + 4], "a tenth of the limit is kept");
    add(&mut shard, "report", "report", 83, "open");
    assert_eq!(lacks(&shard), [""; 0], "89 records are not discarded");
    add(&mut shard, "idea", "honest", 1, "new");
    assert_eq!(lacks(&shard), ["medium records_nearly_full city"]);
    add(&mut shard, "idea", "more", 10, "new");
    assert_eq!(counts(&shard), [11, 84, 5]);
    assert_eq!(lacks(&shard), ["high records_nearly_full city"]);
}

#[test]
fn a_limit_of_the_portal_is_a_condition_until_staff_reject_ideas() {
    let mut shard = Shard::new();
    add(&mut shard, "idea", "idea", 450, "new");
    assert_eq!(lacks(&shard), ["medium moderation_nearly_full city"]);
    assert_eq!(shard.error_of_patch("city/idea-0", "status=rejected"), "");
    assert_eq!(lacks(&shard), [""; 0]);
}
