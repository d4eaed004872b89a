//! Services inherit the town's settings, and a district overrides them.

use std::collections::BTreeMap;

use kvarter_control::Reach;
use kvarter_model::town::TownSettings;

use super::commands::{step, taken};
use super::*;
use crate::message::PatchDesired;

const SERVICE: &str = "a/lighting";

fn set_for_town(shard: &mut Shard, values: &[(&str, &str)]) {
    let values = values.iter().map(|(name, text)| ((*name).to_owned(), Value::Text((*text).into()))).collect();
    let services = BTreeMap::from([("lighting".to_owned(), values)]);
    shard.catalog = shard.catalog.clone().with_town(TownSettings { services, ..TownSettings::default() });
}

/// The value in force and its holder, such as `off by town`. Empty if the default applies.
fn in_force(shard: &Shard, name: &str) -> String {
    let number = shard.catalog.kind("lighting").unwrap().attribute_named(name).unwrap().number;
    let service = shard.state.device_named(SERVICE).unwrap();
    let desired = service.desired().find(|desired| desired.attribute == number && desired.is_order());
    desired.map(|it| format!("{} by {}", it.value.text().unwrap(), it.holder)).unwrap_or_default()
}

fn by_anna() -> PatchDesired {
    let priority = Priority::Operator.to_message();
    PatchDesired { name: SERVICE.to_owned(), priority, holder: "client:anna".to_owned(), ..PatchDesired::default() }
}

fn set_for_district(shard: &mut Shard, name: &str, text: &str, for_ms: u64) {
    shard.patch(PatchDesired { set: vec![named_value(name, ValueRef::Text(text))], for_ms, ..by_anna() });
}

#[test]
fn a_new_service_has_the_towns_settings_from_its_first_step_but_is_not_automatic() {
    let mut shard = Shard::with_lamps(1);
    set_for_town(&mut shard, &[("mode", "automatic"), ("switching", "photocell")]);
    assert!(!taken(&mut shard, step(0, 1, 0)).steered);
    assert_eq!([in_force(&shard, "mode"), in_force(&shard, "switching")], ["", "photocell by town"]);
}

#[test]
fn no_built_in_service_of_a_district_is_automatic_by_default() {
    let catalog = Catalog::built_in();
    for service in kvarter_services::all().iter().filter(|service| service.reach != Reach::City) {
        let kind = catalog.kind(service.kind).unwrap();
        assert_ne!(crate::twins::setting::mode(kind, None), kvarter_control::Mode::Automatic, "{}", service.kind);
    }
}

#[test]
fn an_override_outlasts_changes_of_the_town_until_it_is_cleared_or_ends() {
    let mut shard = Shard::with_lamps(1);
    taken(&mut shard, step(0, 1, 0));
    set_for_town(&mut shard, &[("mode", "advise")]);
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(in_force(&shard, "mode"), "advise by town");

    set_for_district(&mut shard, "mode", "advise", 0);
    set_for_town(&mut shard, &[("mode", "off")]);
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(in_force(&shard, "mode"), "advise by client:anna");
    shard.patch(PatchDesired { clear: vec!["mode".to_owned()], ..by_anna() });
    assert_eq!(in_force(&shard, "mode"), "off by town");

    set_for_district(&mut shard, "mode", "advise", 5_000);
    shard.sweep_after(Duration::from_secs(6));
    assert_eq!(in_force(&shard, "mode"), "off by town");

    set_for_town(&mut shard, &[]);
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(in_force(&shard, "mode"), "");
    assert!(outdated_services(&shard.state, &shard.catalog).is_empty());
}

#[test]
fn closing_days_that_end_before_they_begin_are_refused() {
    let catalog = crate::Catalog::built_in();
    let days = catalog.kind("buildings").unwrap().attribute_named("closingDays").unwrap();
    let accept = |list: &str| days.accept_for(Some(&crate::ValueRef::Text(list).to_message()), "a/buildings");
    assert!(accept(r#"[86400,86400,"schools"]"#).is_ok());
    assert!(accept(r#"[172800,86400,"schools"]"#).unwrap_err().contains("before the first"));
}
