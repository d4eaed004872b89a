//! Whose summaries the policy keeps, hides and deletes.

use kvarter_actors::Catalog;
use kvarter_actors::message::FormerName;

use super::*;

const METER: &str = "electricity_meter";
const LAMP: &str = "luminaire";

/// A device that got each of `names` at the given time.
fn life(id: u64, names: &[(&str, i64)]) -> DeviceLife {
    let ends_us = names.iter().skip(1).map(|(_, since_us)| *since_us).chain([0]);
    let period = |(&(name, since_us), until_us): (&(&str, i64), i64)| FormerName {
        name: name.to_owned(),
        since_us,
        until_us,
        ..FormerName::default()
    };
    DeviceLife { id, names: names.iter().zip(ends_us).map(period).collect(), ..DeviceLife::default() }
}

/// An `id` of 0 stands for rows from before devices had ids.
fn retention(policy: &SummaryPolicy, kind: &str, name: &str, id: u64, time_us: i64) -> Retention {
    let owner = Owner { name, id: DeviceId::from_message(id), time_us };
    policy.retention(Catalog::built_in().kind(kind).map(AsRef::as_ref), owner, kind == METER)
}

#[test]
fn a_choice_follows_its_device_and_reaches_no_other_bearer_of_its_names() {
    let school = life(1, &[("north/meter", 10), ("quay/school", 20)]);
    for (choice, kind, chosen, other) in [
        (Choice::Selected, METER, Retention::Kept, Retention::Hidden),
        (Choice::Excluded, LAMP, Retention::Deleted, Retention::Kept),
    ] {
        let mut policy = SummaryPolicy { has_ids: true, ..SummaryPolicy::default() };
        policy.choose(&[(school.clone(), choice)]);
        for (name, id, time_us) in [("hill/later", 1, 40), ("north/meter", 0, 20), ("quay/school", 0, 30)] {
            assert_eq!(retention(&policy, kind, name, id, time_us), chosen, "{name}");
        }
        for (name, id, time_us) in [("quay/school", 2, 50), ("north/meter", 0, 9), ("north/meter", 0, 21)] {
            assert_eq!(retention(&policy, kind, name, id, time_us), other, "{name} at {time_us}");
        }
    }
    assert_eq!(retention(&SummaryPolicy::default(), LAMP, "drill-0/lamp", 3, 0), Retention::Deleted);
}

#[test]
fn a_personal_device_awaits_a_decision_from_a_certain_age_until_an_admin_makes_one() {
    let catalog = Catalog::built_in();
    let awaits = |policy: &SummaryPolicy, registered_us| {
        let owner = Owner { name: "north/meter", id: DeviceId::from_message(1), time_us: registered_us };
        policy.awaits_decision(catalog.kind(METER).unwrap(), owner, registered_us, 100)
    };
    let undecided = SummaryPolicy { has_ids: true, ..SummaryPolicy::default() };
    assert!(awaits(&undecided, 10) && !awaits(&undecided, 100));
    let confirmed = SummaryPolicy { confirmed_us: 50, ..undecided.clone() };
    assert!(!awaits(&confirmed, 10) && awaits(&confirmed, 60), "a later device needs a decision of its own");
    for choice in [Choice::Selected, Choice::Excluded] {
        let mut policy = undecided.clone();
        policy.choose(&[(life(1, &[("north/meter", 10)]), choice)]);
        assert!(!awaits(&policy, 10), "{choice:?}");
    }
}

#[test]
fn only_a_new_exclusion_or_switching_off_deletes_summaries() {
    let mut policy = SummaryPolicy { has_ids: true, ..SummaryPolicy::default() };
    let revisions = [Choice::Selected, Choice::Excluded, Choice::Excluded, Choice::ByKind].map(|choice| {
        policy.choose(&[(life(1, &[("north/meter", 10)]), choice)]);
        policy.revision
    });
    assert_eq!(revisions, [0, 1, 1, 1]);
    assert_eq!(policy.periods, []);
    policy.switch(true);
    policy.switch(true);
    assert_eq!(policy.revision, 2);
}

#[test]
fn a_policy_that_lists_names_keeps_its_meaning_and_passes_nothing_on_to_new_devices() {
    let selected_names = ["north/meter", "north/retired", "quay/school"].map(str::to_owned).into();
    let mut policy = SummaryPolicy { selected_names, ..SummaryPolicy::default() };
    policy.exclude_names(&BTreeSet::from(["north/lamp".to_owned()]));
    assert_eq!(retention(&policy, METER, "quay/school", 1, 30), Retention::Kept);

    let lamp = life(2, &[("north/lamp", 10)]);
    policy.adopt_ids([&life(1, &[("north/meter", 10), ("quay/school", 20)]), &lamp]);
    for (name, id) in [("north/meter", 0), ("north/retired", 0), ("hill/later", 1)] {
        assert_eq!(retention(&policy, METER, name, id, 15), Retention::Kept, "{name}");
    }
    assert_eq!(retention(&policy, METER, "north/retired", 3, 40), Retention::Hidden);
    assert_eq!([0, 2].map(|id| retention(&policy, LAMP, "north/lamp", id, 15)), [Retention::Deleted; 2]);
    policy.choose(&[(lamp, Choice::ByKind)]);
    assert_eq!([0, 2].map(|id| retention(&policy, LAMP, "north/lamp", id, 15)), [Retention::Kept; 2]);
}
