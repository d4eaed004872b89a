//! Tests the health states that metrics report for edge processes (such as connectors), alarm receivers, services and
//! alarms.

use kvarter_conventions::time::SECOND_US;

use super::commands::{set_mode, step, taken};
use super::rounds::record;
use super::*;
use crate::{CountsByName, TownHealth};

const NOW_S: i64 = NOW_US / SECOND_US;

fn health_after(shard: &Shard, seconds: i64) -> TownHealth {
    let mut health = TownHealth::default();
    for district in ["a", "city"] {
        health.add(&shard.state, district, &shard.catalog, Timestamp(shard.now.0 + seconds * SECOND_US));
    }
    health
}

fn lines(counts: &CountsByName) -> Vec<String> {
    let of_names = counts.iter().map(|(name, states)| format!("{name} {states:?}").replace('"', ""));
    of_names.collect()
}

#[test]
fn parts_and_receivers_are_down_once_nobody_renews_them() {
    let renewed = |name, kind, content| record(name, kind, &format!("{content},renewedAt={NOW_S}"));
    let mut shard = Shard::new();
    shard.ask(register([
        renewed("city/part-notifier", "part", "status=running"),
        renewed("city/part-bins", "part", "status=failing"),
        renewed("city/part-old", "part", "status=removed"),
        renewed("city/receiver-killed", "receiver", "status=served"),
        renewed("city/receiver-stopped", "receiver", "status=released"),
        renewed("city/receiver-refusing", "receiver", "status=served,error=refused"),
        renewed("city/receiver-old", "receiver", "status=removed"),
        record("city/receiver-new", "receiver", "receiver=new"),
    ]));
    let health = health_after(&shard, 0);
    assert_eq!(lines(&health.parts), ["bins {failing: 1}", "notifier {running: 1}"]);
    assert_eq!(health.receivers, [("served", 2), ("failing", 1), ("unserved", 1)].into());
    let health = health_after(&shard, 61);
    assert_eq!(lines(&health.parts), ["bins {down: 1}", "notifier {down: 1}"]);
    assert_eq!(health.receivers, [("unserved", 4)].into());
}

#[test]
fn a_service_without_steps_is_stopped_unless_it_is_off() {
    let mut shard = Shard::new();
    taken(&mut shard, message::StepService { commands: Vec::new(), ..step(0, 1, 0) });
    assert_eq!(lines(&health_after(&shard, 59).services), ["lighting {running: 1}"]);
    assert_eq!(lines(&health_after(&shard, 61).services), ["lighting {stopped: 1}"]);
    set_mode(&mut shard, "off");
    assert_eq!(lines(&health_after(&shard, 61).services), ["lighting {off: 1}"]);
}

#[test]
fn cleared_and_shelved_alarms_are_not_counted() {
    let alarm =
        |name, content: &str| record(name, "alarm", &format!("rule=gone,severity=high,memberCount=7,{content}"));
    let mut shard = Shard::new();
    shard.ask(register([
        alarm("city/active", "status=active"),
        alarm("city/cleared", "status=cleared"),
        alarm("city/shelved", &format!("status=active,shelvedUntil={}", NOW_S + 60)),
    ]));
    assert_eq!(lines(&health_after(&shard, 0).alarms), ["gone {high: 1}"]);
    assert_eq!(lines(&health_after(&shard, 61).alarm_members), ["gone {high: 14}"]);
}
