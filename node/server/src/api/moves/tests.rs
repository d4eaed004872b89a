//! Tests of move plans, on small example towns.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_access::{Binding, Rights, Scope};
use kvarter_actors::{Catalog, ValueRef, message};
use kvarter_api::v1::EffectType;
use kvarter_control::kinds::schedule::Status;

use super::plan::{Mover, Plan};
use super::schedules::Entry;
use super::survey::Survey;

const TRIAL: &str = r#"{"service":"a/lighting","counters":[{"kind":"cabinet","attribute":"energy","twins":[]}],"pairs":5,
    "settling_days":0,"measured_days":1,"seed":1,"analysis":"paired-regression-1","main":"energy","side_effects":[],"baseline":""}"#;

struct Town(Survey);

impl Town {
    fn with_lamps(lamps: &[&str]) -> Self {
        let catalog = Arc::new(Catalog::built_in());
        let mut town = Self(Survey { catalog, twins: BTreeMap::new(), links: BTreeMap::new(), bindings: Vec::new() });
        lamps.iter().for_each(|lamp| town.add(lamp, "luminaire", &[]));
        town
    }

    fn add(&mut self, name: &str, kind: &str, texts: &[(&str, &str)]) {
        let stated = texts.iter().map(|(attribute, text)| message::DesiredAttribute {
            attribute: self.0.catalog.kind(kind).unwrap().attribute_named(attribute).unwrap().number.to_message(),
            value: Some(ValueRef::Text(text).to_message()),
            ..Default::default()
        });
        let twin =
            message::Twin { name: name.into(), kind: kind.into(), desired: stated.collect(), ..Default::default() };
        self.0.twins.insert(name.into(), twin);
    }

    fn label(&mut self, name: &str, key: &str, value: &str) {
        self.0.twins.get_mut(name).unwrap().labels.insert(key.into(), value.into());
    }

    /// Adds a schedule. `more` contains further JSON keys of its document, each followed by a comma.
    fn schedule(&mut self, record: &str, level: u32, more: &str) {
        let document = format!(r#"{{"kind":"luminaire",{more}"set":{{"dimmingLevel":{level}}}}}"#);
        self.add(record, "schedule", &[("status", "active"), ("document", &document)]);
    }

    fn store(&mut self, entry: &Entry) {
        self.add(
            &entry.record(),
            "schedule",
            &[("status", entry.status.name()), ("document", &entry.document.encode())],
        );
    }

    /// Plans `moves`, a space-separated list. Each item is `FROM>TO`, or only a name for a retirement.
    fn plan_as(&self, rights: &Rights, moves: &str) -> Plan {
        let movers = moves.split_whitespace().map(|text| {
            let (from, to) = text.split_once('>').map_or((text, None), |(from, to)| (from, Some(to)));
            Mover { twin: self.0.twins.get(from).unwrap_or_else(|| &self.0.twins[to.unwrap()]), from, to }
        });
        Plan::of(&self.0, &movers.collect::<Vec<_>>(), rights)
    }

    fn plan(&self, moves: &str) -> Plan {
        self.plan_as(Rights::unrestricted(), moves)
    }
}

fn subjects(plan: Plan, of_type: EffectType) -> Vec<String> {
    plan.effects.into_sorted().into_iter().filter(|it| it.r#type() == of_type).map(|it| it.subject).collect()
}

fn selections(entries: &[Entry]) -> Vec<String> {
    entries.iter().map(|entry| format!("{}:{}", entry.name, entry.document.devices.join(","))).collect()
}

fn labels(plan: &Plan) -> Vec<String> {
    plan.labels.iter().map(|label| format!("{} {}={}", label.twin, label.key, label.text)).collect()
}

fn binding(subject: &str, role: &str, districts: &[&str]) -> Binding {
    let scope = Scope { districts: districts.iter().map(|it| (*it).to_owned()).collect(), ..Scope::default() };
    Binding { subject: subject.into(), role: role.into(), scope: Some(scope), ..Binding::default() }
}

#[test]
fn a_pump_leaves_its_district_only_with_its_station() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/well", "flood_level", &[]);
    town.add("a/pump", "pump", &[("station", "well")]);
    for alone in ["a/pump>b/pump", "a/well>b/well"] {
        assert_eq!(subjects(town.plan(alone), EffectType::ReferenceBreaks), ["a/pump"]);
    }
    assert_eq!(subjects(town.plan("a/well"), EffectType::ReferenceLeft), ["a/pump"]);
    let sump = ValueRef::Text("sump").to_message();
    assert_eq!(town.plan("a/pump>b/pump a/well>b/sump").properties["a/pump"]["station"], sump);

    // Simulate an earlier attempt at the move that failed after it had moved the level sensor `a/well`, but not the
    // pump.
    town.0.twins.remove("a/well");
    town.0.links.insert("a/well".into(), "b/sump".into());
    assert_eq!(town.plan("a/pump>b/pump").properties["a/pump"]["station"], sump);
}

#[test]
fn references_follow_from_other_districts_and_in_lists() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/stop", "bus_stop", &[]);
    town.add("b/lamp", "luminaire", &[("upstream", "a/stop")]);
    town.add("city/line", "timetable", &[("stops", r#"["a/first","a/stop"]"#)]);
    let values: Vec<_> = town.plan("a/stop>b/stop").patches.iter().map(|patch| patch.set[0].value.clone()).collect();
    assert_eq!(values, ["stop", r#"["a/first","b/stop"]"#].map(|text| Some(ValueRef::Text(text).to_message())));
}

#[test]
fn a_schedule_has_both_names_of_a_device_while_others_move() {
    let mut town = Town::with_lamps(&["a/x", "a/y"]);
    town.schedule("a/schedule-night", 30, r#""devices":["x"],"when":["y.dimmingLevel > 1"],"#);
    let plan = town.plan("a/x>a/z a/y>b/y");
    assert_eq!(selections(&plan.schedules_before), ["a/night:x,z"]);
    assert_eq!(selections(&plan.schedules_after), ["a/night:z"]);
    assert_eq!(plan.schedules_after[0].document.when, ["b/y.dimmingLevel > 1"]);
    assert_eq!(subjects(town.plan("a/y"), EffectType::ScheduleLoses), ["a/night"]);
}

#[test]
fn a_copied_schedule_selects_no_other_devices_and_is_created_once() {
    let mut town = Town::with_lamps(&["a/x", "b/own"]);
    town.schedule("a/schedule-night", 30, "");
    town.schedule("b/schedule-night", 50, "");
    assert_eq!(selections(&town.plan("a/x>new/x").schedules_before), ["new/night:"]);
    let plan = town.plan("a/x>b/x");
    assert_eq!(selections(&plan.schedules_before), ["b/night-2:x"]);
    town.store(&plan.schedules_before[0]);
    assert_eq!(subjects(plan, EffectType::ScheduleGains), ["b/night"]);
    assert!(town.plan("a/x>b/x").schedules_before.is_empty());

    town.0.twins.remove("a/x");
    town.add("b/x", "luminaire", &[]);
    assert_eq!(town.plan("a/x>b/x").schedules_after[0].status, Status::Removed);
}

#[test]
fn very_many_devices_need_an_equal_schedule_in_their_new_district() {
    let mut town = Town::with_lamps(&["b/own"]);
    (0..1_001).for_each(|number| town.add(&format!("a/x{number}"), "luminaire", &[]));
    let moves = |count| (0..count).map(|number: u32| format!("a/x{number}>b/x{number}")).collect::<Vec<_>>().join(" ");
    town.schedule("a/schedule-night", 30, "");
    let some = town.plan(&moves(101));
    assert_eq!((some.schedules_before.len(), some.schedules_after.len()), (2, 0));
    assert_eq!(subjects(town.plan(&moves(1_001)), EffectType::ScheduleTooWide), ["a/night"]);
    town.schedule("b/schedule-dark", 30, "");
    assert_eq!(subjects(town.plan(&moves(1_001)), EffectType::ScheduleFollows), ["a/night"]);
}

#[test]
fn a_change_in_the_precedence_of_schedules_is_reported() {
    let mut town = Town::with_lamps(&["a/x", "b/own"]);
    town.schedule("a/schedule-night", 30, "");
    town.schedule("city/schedule-feast", 100, r#""devices":["a/x"],"#);
    assert_eq!(subjects(town.plan("a/x>b/x"), EffectType::ScheduleOutranks), ["b/night"]);
}

#[test]
fn an_engineer_cannot_copy_a_schedule() {
    let mut town = Town::with_lamps(&["a/x", "a/y"]);
    town.schedule("a/schedule-night", 30, "");
    let engineer = Rights::of([&binding("client:eva", "engineer", &[])]);
    assert_eq!(subjects(town.plan_as(&engineer, "a/x>b/x"), EffectType::Forbidden), ["b/night"]);
    assert!(subjects(town.plan_as(&engineer, "a/x>a/z"), EffectType::Forbidden).is_empty());
}

#[test]
fn a_rename_reports_only_the_schedules_that_get_the_new_name() {
    let mut town = Town::with_lamps(&["a/x"]);
    town.schedule("a/schedule-all", 30, "");
    town.schedule("a/schedule-one", 50, r#""devices":["x"],"#);
    assert_eq!(subjects(town.plan("a/x>a/z"), EffectType::ScheduleFollows), ["a/one"]);
}

#[test]
fn a_reference_that_the_caller_may_not_change_blocks_a_move_but_no_rename() {
    let mut town = Town::with_lamps(&["a/box", "c/lamp"]);
    town.label("c/lamp", "upstream", "a/box");
    let roles = [binding("client:eva", "engineer", &["a", "b"]), binding("client:eva", "reader", &[])];
    let rights = Rights::of(&roles);
    assert_eq!(subjects(town.plan_as(&rights, "a/box>b/box"), EffectType::Forbidden), ["c/lamp"]);
    let renamed = town.plan_as(&rights, "a/box>a/case");
    assert!(!renamed.has_writes());
    assert_eq!(subjects(renamed, EffectType::ReferenceLeft), ["c/lamp"]);
}

#[test]
fn a_device_that_was_never_connected_is_reported_with_the_known_as_label_it_needs() {
    let mut town = Town::with_lamps(&["a/new", "a/served", "a/labelled"]);
    town.0.twins.get_mut("a/served").unwrap().connectivity_us = 1;
    town.0.twins.get_mut("a/labelled").unwrap().labels.insert("known_as".into(), "a".into());
    assert_eq!(subjects(town.plan("a/new>b/new"), EffectType::NeverConnected), ["a"]);
    assert_eq!(subjects(town.plan("a/new>a/z"), EffectType::NeverConnected), ["a/new"]);
    assert!(subjects(town.plan("a/new a/served>b/x a/labelled>b/y"), EffectType::NeverConnected).is_empty());
}

#[test]
fn a_bound_device_needs_no_label_and_a_role_only_until_its_connector_has_a_client() {
    let mut town = Town::with_lamps(&["a/x"]);
    town.0.bindings = vec![binding("client:lora", "gateway", &["a"]), binding("client:other", "gateway", &["b"])];
    let mut reported = |client: &str| {
        let bound =
            message::ConnectorBinding { connector: "a/lamps".into(), client: client.into(), ..Default::default() };
        town.0.twins.get_mut("a/x").unwrap().binding = Some(Box::new(bound));
        let types =
            [EffectType::Gateway, EffectType::NeverConnected, EffectType::ConnectorLoses, EffectType::ConnectorGains];
        types.map(|of_type| subjects(town.plan("a/x>b/x"), of_type).join(" "))
    };
    assert_eq!(reported("client:lora"), ["a/lamps", "", "", ""]);
    assert_eq!(reported(""), ["a/lamps", "", "client:lora", "client:other"]);
}

#[test]
fn the_twin_of_a_connector_is_reported_with_the_name_that_the_connector_keeps() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/lamps-kv1", "connector", &[]);
    let bound = message::ConnectorBinding { connector: "a/lamps".into(), ..Default::default() };
    town.0.twins.get_mut("a/lamps-kv1").unwrap().binding = Some(Box::new(bound));
    let effects = town.plan("a/lamps-kv1>b/lamps-kv1").effects.into_sorted();
    let effect = effects.iter().find(|it| it.r#type() == EffectType::Gateway).unwrap();
    assert_eq!([effect.subject.as_str(), effect.detail.as_str()], ["a/lamps", "own twin"]);
}

#[test]
fn only_services_that_forget_a_device_are_reported() {
    let mut town = Town::with_lamps(&["a/lamp"]);
    town.add("a/bin", "waste_container", &[]);
    for service in ["a/lighting", "b/lighting", "a/bin-forecast", "city/waste"] {
        town.add(service, &service.split_once('/').unwrap().1.replace('-', "_"), &[]);
    }
    town.add("a/trial-lighting-1", "trial", &[("plan", TRIAL)]);
    let reported = |moves: &str| {
        let types = [EffectType::ServiceLoses, EffectType::ServiceLearns, EffectType::ServiceStarts, EffectType::Trial];
        types.map(|of_type| subjects(town.plan(moves), of_type).join(" "))
    };
    assert_eq!(reported("a/lamp>a/x a/bin>a/y"), [""; 4]);
    assert_eq!(reported("a/bin>b/bin"), [""; 4]);
    assert_eq!(reported("a/lamp>b/lamp"), ["a/lighting", "b/lighting", "b/maintenance", "a/trial-lighting-1"]);
    assert_eq!(reported("a/bin"), ["a/bin-forecast city/waste", "", "", ""]);
}

#[test]
fn affected_roles_connectors_services_playbooks_and_trials_are_reported() {
    let mut town = Town::with_lamps(&["a/x"]);
    town.add("a/lighting", "lighting", &[]);
    let playbook = "{name: storm, title: Storm, steps: [{title: Up, set: {kind: luminaire, values: {}}}]}";
    town.add("city/playbook-storm", "playbook", &[("document", playbook)]);
    town.add("a/trial-lighting-1", "trial", &[("plan", TRIAL)]);
    town.0.bindings = vec![
        binding("client:lora", "gateway", &["a"]),
        binding("client:bo", "operator", &["b"]),
        binding("client:both", "operator", &["a"]),
        binding("client:both", "operator", &["b"]),
    ];
    let effects = town.plan("a/x>b/x").effects.into_sorted();
    let named: Vec<_> = effects.iter().map(|effect| (effect.r#type(), effect.subject.as_str())).collect();
    for expected in [
        (EffectType::Playbook, "storm"),
        (EffectType::Trial, "a/trial-lighting-1"),
        (EffectType::RoleGains, "client:bo"),
        (EffectType::ConnectorLoses, "client:lora"),
        (EffectType::ServiceLoses, "a/lighting"),
        (EffectType::ServiceStarts, "b/lighting"),
    ] {
        assert!(named.contains(&expected), "{expected:?} in {named:?}");
    }
    assert!(named.iter().all(|(_, subject)| *subject != "client:both"));
}

#[test]
fn a_pump_that_loses_its_nearest_level_sensor_is_reported() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/well", "flood_level", &[]);
    town.add("a/pump", "pump", &[]);
    town.0.twins.values_mut().for_each(|twin| twin.location = Some(message::Point::default()));
    assert_eq!(subjects(town.plan("a/well>b/well"), EffectType::StationChanges), ["a/pump"]);
    assert!(subjects(town.plan("a/well>b/well a/pump>b/pump"), EffectType::StationChanges).is_empty());
}

#[test]
fn the_plan_has_writes_that_revert_replaced_names() {
    let mut town = Town::with_lamps(&["a/x", "a/free"]);
    town.add("a/y", "luminaire", &[("upstream", "x")]);
    town.schedule("a/schedule-night", 30, r#""when":["x.dimmingLevel > 1"],"#);
    let plan = town.plan("a/x>a/z a/free>b/other");
    assert_eq!(Vec::from_iter(plan.awaited), ["a/x"]);
    assert_eq!(plan.patches_undone[0].1.set[0].value, Some(ValueRef::Text("x").to_message()));
    assert_eq!(plan.schedules_undone[0].1.document.when, ["x.dimmingLevel > 1"]);
}

#[test]
fn a_rename_affects_no_service_or_trial() {
    let mut town = Town::with_lamps(&["a/x"]);
    town.label("a/x", "known_as", "a/x");
    town.add("a/lighting", "lighting", &[]);
    town.add("a/trial-lighting-1", "trial", &[("plan", TRIAL)]);
    assert_eq!(town.plan("a/x>a/z").effects.into_sorted(), []);
}

#[test]
fn a_label_keeps_naming_its_device_when_either_end_moves() {
    for key in ["upstream", "station"] {
        let mut town = Town::with_lamps(&["a/box", "b/box"]);
        town.add("a/well", "flood_level", &[]);
        town.label("a/well", key, "box");
        for (moves, text) in [
            ("a/box>a/new", "new"),
            ("a/box>c/box", "c/box"),
            ("a/well>b/well", "a/box"),
            ("a/well>b/well a/box>b/a-box", "b/a-box"),
        ] {
            assert_eq!(labels(&town.plan(moves)), [format!("a/well {key}={text}")]);
        }
        assert!(!town.plan("a/well>c/well a/box>c/box").has_writes());
        assert_eq!(subjects(town.plan("a/box"), EffectType::ReferenceLeft), ["a/well"]);
    }
}

#[test]
fn a_label_that_names_no_device_is_left_alone() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/well", "flood_level", &[]);
    town.label("a/well", "station", "06180");
    town.label("a/well", "upstream", "The old mill");
    assert!(!town.plan("a/well>b/well").has_writes());
}

#[test]
fn a_label_by_which_a_schedule_selects_is_kept_unless_it_would_name_another_device() {
    let mut town = Town::with_lamps(&["a/box", "b/box"]);
    town.add("a/pump", "pump", &[]);
    town.label("a/pump", "upstream", "box");
    let document = r#"{"kind":"pump","labels":{"upstream":"box"},"set":{"speed":0}}"#;
    town.add("city/schedule-off", "schedule", &[("status", "active"), ("document", document)]);
    assert_eq!(subjects(town.plan("a/box>a/new"), EffectType::ReferenceLeft), ["a/pump"]);
    assert_eq!(subjects(town.plan("a/pump>b/pump a/box>b/a-box"), EffectType::ReferenceBreaks), ["a/pump"]);
}

#[test]
fn references_by_a_former_name_follow_the_next_rename() {
    let mut town = Town::with_lamps(&["a/second", "a/other"]);
    town.0.links.insert("a/first".into(), "a/second".into());
    town.add("a/y", "luminaire", &[("upstream", "first")]);
    town.schedule("a/schedule-night", 30, r#""devices":["first","other"],"when":["first.dimmingLevel > 1"],"#);
    let plan = town.plan("a/second>a/third");
    assert_eq!(plan.patches[0].set[0].value, Some(ValueRef::Text("third").to_message()));
    assert_eq!(selections(&plan.schedules_before), ["a/night:third,other"]);
    assert_eq!(plan.schedules_before[0].document.when, ["third.dimmingLevel > 1"]);
    assert_eq!(selections(&town.plan("a/other>a/new").schedules_before), ["a/night:second,new"]);
}

#[test]
fn the_reuse_of_a_name_that_others_refer_to_is_reported_at_both_ends() {
    let mut town = Town::with_lamps(&["a/old", "a/new"]);
    town.add("a/y", "luminaire", &[("upstream", "old")]);
    town.schedule("a/schedule-named", 30, r#""devices":["old"],"#);
    town.schedule("a/schedule-reading", 30, r#""devices":["y"],"when":["old.dimmingLevel > 1"],"#);
    assert_eq!(subjects(town.plan("a/old"), EffectType::ScheduleKeepsName), ["a/named", "a/reading"]);
    town.0.twins.remove("a/old");
    assert_eq!(subjects(town.plan("a/new>a/old"), EffectType::ReferenceGains), ["a/y"]);
    assert_eq!(subjects(town.plan("a/new>a/old"), EffectType::ScheduleGains), ["a/named", "a/reading"]);
}

#[test]
fn a_data_set_that_gains_or_loses_a_device_is_reported() {
    let mut town = Town::with_lamps(&["a/x", "drill-0/x"]);
    for (id, kind, district) in
        [("a", "luminaire", "a"), ("b", "luminaire", "b"), ("all", "luminaire", ""), ("pumps", "pump", "b")]
    {
        let values = [("content", "values"), ("publishedKind", kind), ("publishedDistrict", district)];
        town.add(&format!("city/data-{id}"), "data_set", &values);
    }
    assert_eq!(subjects(town.plan("a/x>b/x"), EffectType::DataSetGains), ["city/data-b"]);
    assert_eq!(subjects(town.plan("a/x>b/x"), EffectType::DataSetLoses), ["city/data-a"]);
    assert_eq!(subjects(town.plan("drill-0/x>c/x"), EffectType::DataSetGains), ["city/data-all"]);
}

#[test]
fn the_chosen_price_of_a_district_does_not_block_a_merge() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/spot", "electricity_price", &[]);
    town.add("a/fixed", "electricity_price", &[]);
    town.add("a/district", "district", &[("electricityPrice", "spot")]);
    let merge = town.plan("a/spot>b/spot a/fixed>b/fixed");
    assert_eq!(merge.patches[0].clear, ["electricityPrice"]);
    assert!(merge.effects.into_sorted().iter().all(|effect| !effect.blocking));
    assert_eq!(subjects(town.plan("a/spot>b/spot"), EffectType::ReferenceLeft), ["a/district"]);
}

#[test]
fn a_second_price_in_a_district_without_a_choice_is_reported() {
    let mut town = Town::with_lamps(&[]);
    town.add("a/fixed", "electricity_price", &[]);
    town.add("b/spot", "electricity_price", &[]);
    assert_eq!(subjects(town.plan("a/fixed>b/fixed"), EffectType::PriceNotChosen), ["b/district"]);
    town.add("b/district", "district", &[("electricityPrice", "spot")]);
    assert!(subjects(town.plan("a/fixed>b/fixed"), EffectType::PriceNotChosen).is_empty());
}

#[test]
fn a_rota_that_selects_only_the_old_district_is_reported() {
    let mut town = Town::with_lamps(&["a/x"]);
    let mut plan = kvarter_schedule::rota::DutyPlan::default();
    plan.selection.districts.extend(["a".to_owned(), "b".to_owned()]);
    town.add("city/rota-west", "rota", &[("dutyPlan", &plan.encode())]);
    assert_eq!(subjects(town.plan("a/x>c/x"), EffectType::RotaLoses), ["west"]);
    assert!(subjects(town.plan("a/x>b/x"), EffectType::RotaLoses).is_empty());
}
