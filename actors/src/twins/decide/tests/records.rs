//! Tests records (twins without a device, such as work orders): the priorities of their values, their retirement once
//! they are finished, and the deletion of retired twins.

use kvarter_conventions::time::DAY;

use super::*;

fn set_status(shard: &mut Shard, priority: Priority, status: &str) {
    shard.patch(desiring("a/order", "status", ValueRef::Text(status), priority));
}

fn status(shard: &Shard) -> Option<Value> {
    let twin = shard.state.device_named("a/order")?;
    twin.in_force(AttributeNumber(1)).cloned()
}

#[test]
fn a_status_set_by_an_operator_overrides_that_of_a_service() {
    let mut shard = Shard::with("work_order", &["a/order"]);
    set_status(&mut shard, Priority::Service, "open");
    assert_eq!(status(&shard), Some(Value::Text("open".into())));
    set_status(&mut shard, Priority::Operator, "dismissed");
    set_status(&mut shard, Priority::Service, "withdrawn");
    set_status(&mut shard, Priority::Service, "open");
    assert_eq!(status(&shard), Some(Value::Text("dismissed".into())));
}

#[test]
fn a_closed_record_is_retired_after_its_time_and_an_open_one_never() {
    let mut shard = Shard::with("work_order", &["a/order"]);
    set_status(&mut shard, Priority::Operator, "done");
    shard.sweep_after(29 * DAY);
    set_status(&mut shard, Priority::Operator, "open");
    shard.sweep_after(300 * DAY);
    assert_eq!(status(&shard), Some(Value::Text("open".into())));
    set_status(&mut shard, Priority::Operator, "done");
    shard.sweep_after(30 * DAY);
    assert_eq!(status(&shard), None);
    assert_eq!(shard.register([device("a/order", "work_order")]).outcomes[0].outcome, 1, "its name is free");
}

#[test]
fn names_of_retired_twins_are_known_as_long_as_facts_about_them_are_kept() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(retire("a/lamp-0"));
    shard.sweep_after(DAY - Duration::from_secs(1));
    assert_eq!(shard.state.identity(DeviceNumber(0)), Some(("a/lamp-0", "luminaire")));
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(shard.state.identity(DeviceNumber(0)), None);
    assert_eq!(shard.state.twins_due_us(), None);
    let pages = shard.pages();
    shard.restart();
    assert_eq!(shard.pages(), pages);
}

#[test]
fn records_and_devices_are_counted_separately_in_a_district() {
    let mut shard = Shard::with("work_order", &["a/order"]);
    assert_eq!(shard.state.counters().devices, 0);
    shard.limits.district_devices_max = 1;
    let registered = shard.register([device("a/lamp", "luminaire"), device("a/other", "work_order")]);
    assert_eq!(registered.outcomes[0].error, "");
    assert_eq!(registered.outcomes[1].error, "district `a` has 1 records and may have 1");
}

#[test]
fn pages_of_forgotten_twins_are_deleted() {
    let mut shard = Shard::new();
    for _ in 0..65 {
        shard.ask_together([register([device("a/lamp", "luminaire")]), retire("a/lamp")]);
    }
    shard.sweep_after(DAY);
    assert_eq!(shard.pages().len(), 1, "only the header is left");
    shard.ask(register([device("a/lamp", "luminaire")]));
    assert_eq!(shard.state.find("a/lamp"), Some(DeviceNumber(65)), "no number is used again");
}
