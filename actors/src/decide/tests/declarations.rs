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
