//! Only a label that an admin has set declares a meter not personal.

use kvarter_conventions::NOT_PERSONAL_LABEL;

use super::*;
use crate::version::SAFE_DEFAULTS_VERSION;

fn declared(name: &str) -> message::DeviceRegistration {
    labelled(name, "water_meter", NOT_PERSONAL_LABEL, "schools")
}

fn count_labels(shard: &Shard) -> usize {
    let registered = shard.state.devices(DeviceNumber(0)).map(TwinRef::labels);
    let retired = shard.state.retired_lives().map(|life| &life.labels);
    registered.chain(retired).filter(|labels| labels.contains_key(NOT_PERSONAL_LABEL)).count()
}

#[test]
fn a_label_from_before_the_end_of_the_upgrade_is_removed_and_a_later_declaration_stays() {
    let mut shard = Shard::new();
    shard.commit(|decider| decider.assign_ids());
    shard.register((0..250).map(|number| declared(&format!("a/home-{number}"))));
    shard.ask(retire("a/home-0"));
    let upgraded = shard.catalog.clone();
    shard.catalog = upgraded.clone().at(SAFE_DEFAULTS_VERSION - 1, 0);
    shard.commit(|decider| decider.guard_declarations());
    assert_eq!(count_labels(&shard), 250, "a held upgrade changes nothing");

    shard.catalog = upgraded;
    for _ in 0..2 {
        assert!(shard.state.has_unguarded_declarations(&shard.catalog));
        shard.commit(|decider| decider.guard_declarations());
    }
    assert_eq!(count_labels(&shard), 0);

    shard.register([declared("a/school")]);
    shard.restart();
    shard.commit(|decider| decider.guard_declarations());
    assert_eq!(count_labels(&shard), 1);
}

#[test]
fn a_device_that_is_declared_personal_loses_the_label_and_its_copies_even_if_it_is_retired() {
    let mut shard = Shard::new();
    shard.commit(|decider| decider.assign_ids());
    shard.register(["a/home", "a/gone", "a/school"].map(declared));
    let orders = ["home", "school"].map(|meter| message::DeviceRegistration {
        properties: [("device".to_owned(), crate::Value::from(meter).to_message())].into(),
        ..labelled(&format!("a/leak-{meter}"), "work_order", "of_not_personal", "schools")
    });
    shard.register(orders);
    let past = ["a/home", "a/gone"].map(|name| {
        let id = kvarter_conventions::DeviceId::to_message(shard.state.device_named(name).unwrap().id());
        let personal_device =
            Some(message::PersonalDevice { id, names: vec![name.to_owned()], group: "schools".to_owned() });
        message::PastErasure { personal_device, ..Default::default() }
    });
    shard.ask(retire("a/gone"));

    shard.ask(Request::EraseValues(message::EraseValues { past: past.into(), ..Default::default() }));
    assert_eq!(count_labels(&shard), 1);
    let is_labelled = |name| !shard.state.device_named(name).unwrap().labels().is_empty();
    assert_eq!(["a/school", "a/leak-school", "a/leak-home"].map(is_labelled), [true, true, false]);
}
