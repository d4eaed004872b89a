//! Tests of properties, references and titles: how they are set, read and searched, and that they are never sent to a
//! device.

use super::conditions::attached;
use super::*;

const REGISTERED: u32 = 1;
const UNCHANGED: u32 = 2;

fn outcome(shard: &mut Shard, device: message::DeviceRegistration) -> Result<u32, String> {
    let outcome = shard.register([device]).outcomes.remove(0);
    if outcome.error.is_empty() { Ok(outcome.outcome) } else { Err(outcome.error) }
}

fn value(shard: &Shard, name: &str, attribute: &str) -> Option<Value> {
    let twin = shard.state.device_named(name)?;
    twin.value(shard.catalog.kind(twin.kind())?.attribute_named(attribute)?).map(crate::TwinValue::to_value)
}

fn set(name: &str, attribute: &str, value: f64, priority: Priority, for_ms: u64) -> Request {
    Request::PatchDesired(message::PatchDesired {
        for_ms,
        ..desiring(name, attribute, ValueRef::Number(value), priority)
    })
}

fn release(name: &str, attribute: &str) -> Request {
    Request::PatchDesired(clearing(name, attribute, Priority::Operator))
}

/// The shard's alarm conditions, each as its rule and cause.
fn conditions(shard: &Shard) -> Vec<String> {
    super::conditions::found(shard).iter().map(|(rule, cause, _)| format!("{rule} {cause}")).collect()
}

fn found(shard: &Shard, filter: message::TwinFilter) -> Vec<String> {
    filtered(&shard.reader(), filter).into_iter().map(|twin| twin.name).collect()
}

#[test]
fn a_registration_keeps_the_title_and_the_properties_that_it_does_not_name() {
    let mut shard = Shard::new();
    let title = Some("Vandtårnet".to_owned());
    let tower = message::DeviceRegistration {
        title,
        ..with_properties("a/tower", "water_tank", &[("capacity", ValueRef::Integer(500))])
    };
    assert_eq!(outcome(&mut shard, tower.clone()), Ok(REGISTERED));
    assert_eq!(outcome(&mut shard, tower), Ok(UNCHANGED));
    assert_eq!(outcome(&mut shard, device("a/tower", "water_tank")), Ok(UNCHANGED));
    assert_eq!(value(&shard, "a/tower", "capacity"), Some(Value::Number(500.0)));
    assert!(!shard.state.device_named("a/tower").unwrap().has_work(), "nothing is sent to the device");
    let pages = shard.pages();
    shard.restart();
    assert_eq!(shard.pages(), pages);

    let properties = [("capacity".to_owned(), message::Value::default())].into();
    let bare =
        message::DeviceRegistration { title: Some(String::new()), properties, ..device("a/tower", "water_tank") };
    assert_eq!(outcome(&mut shard, bare), Ok(REGISTERED));
    assert_eq!(value(&shard, "a/tower", "capacity"), None);
    assert_eq!(shard.state.device_named("a/tower").unwrap().description().title, None);
}

#[test]
fn an_invalid_property_registers_nothing() {
    let mut shard = Shard::new();
    for (kind, attribute, value, error) in [
        ("water_tank", "capacity", ValueRef::Number(0.0), "`capacity` is out of range"),
        ("water_tank", "level", ValueRef::Number(1.0), "`level` of a water_tank is not a property"),
        ("water_pump", "tank", ValueRef::Text("b/tower"), "`tank`: `b/tower` is not in the district `a`"),
        (
            "building",
            "openingHours",
            ValueRef::Text(r#"["monday",8]"#),
            "`openingHours`: 2 cells do not make whole rows of 3",
        ),
        ("building", "openingHours", ValueRef::Text(r#"["monday",8,25]"#), "`openingHours`: `closes` is out of range"),
    ] {
        let refused = outcome(&mut shard, with_properties("a/new", kind, &[(attribute, value)])).unwrap_err();
        assert!(refused.starts_with(error), "{refused}");
        assert!(shard.facts.facts.is_empty());
    }
}

#[test]
fn a_stated_property_overrides_the_reported_one_and_needs_no_connected_gateway() {
    let mut shard = attached("water_tank", &["a/tower"]);
    shard.submit(&[(0, 2, 0, ValueRef::Number(300.0))]);
    assert_eq!(value(&shard, "a/tower", "capacity"), Some(Value::Number(300.0)));
    let set = |priority, for_ms| set("a/tower", "capacity", 500.0, priority, for_ms);
    assert!(shard.refusal(set(Priority::Operator, 1_000)).message.contains("no hold time"));
    assert!(shard.refusal(set(Priority::Service, 0)).message.contains("cannot be written"));
    shard.ask(set(Priority::Operator, 0));
    assert_eq!(value(&shard, "a/tower", "capacity"), Some(Value::Number(500.0)));
    assert!(!shard.state.device_named("a/tower").unwrap().has_work());
    assert!(found(&shard, message::TwinFilter { held: Some(Default::default()), ..Default::default() }).is_empty());
    shard.ask(release("a/tower", "capacity"));
    assert_eq!(value(&shard, "a/tower", "capacity"), Some(Value::Number(300.0)));

    shard.ask(close_by(1, 1, 0));
    shard.now.0 += 60_000_000;
    assert_eq!(conditions(&shard), [""; 0]);
}

#[test]
fn an_imported_limit_raises_its_alarm_and_returns_after_a_temporary_one() {
    let mut shard = Shard::new();
    let limit = |level_m| with_properties("a/brook", "flood_level", &[("dangerLevel", ValueRef::Number(level_m))]);
    let set = |priority, for_ms| set("a/brook", "dangerLevel", 3.0, priority, for_ms);
    shard.ask(register([limit(2.0)]));
    shard.ask(open(1, "gateway", 1));
    shard.ask(attach(1, &["a/brook"]));
    shard.submit(&[(0, 1, 0, ValueRef::Number(2.5))]);
    assert_eq!(conditions(&shard), ["flood a/brook"]);
    shard.ask(set(Priority::Operator, 1_000));
    assert_eq!(conditions(&shard), [""; 0]);
    shard.sweep_after(Duration::from_secs(2));
    shard.ask(release("a/brook", "dangerLevel"));
    assert_eq!(conditions(&shard), ["flood a/brook"], "a late release does not remove the property");
    assert!(shard.refusal(set(Priority::Default, 1_000)).message.contains("higher priority"));

    shard.ask(set(Priority::Operator, 0));
    assert_eq!(outcome(&mut shard, limit(3.0)), Ok(UNCHANGED));
    assert_eq!(outcome(&mut shard, limit(1.0)), Ok(REGISTERED));
    assert_eq!(value(&shard, "a/brook", "dangerLevel"), Some(Value::Number(1.0)), "the later one counts");
}

#[test]
fn references_in_properties_and_labels_are_searchable_and_reported_while_broken() {
    let mut shard = Shard::new();
    shard.ask(register([
        with_properties("a/new", "water_pump", &[("tank", ValueRef::Text("a/tower"))]),
        labelled("a/old", "water_pump", "tank", "tower"),
        with_properties("a/odd", "water_pump", &[("tank", ValueRef::Text("New"))]),
    ]));
    assert_eq!(value(&shard, "a/new", "tank"), Some("tower".into()));
    assert_eq!(
        found(&shard, message::TwinFilter { refers_to: "a/tower".into(), ..Default::default() }),
        ["a/new", "a/old"]
    );
    assert_eq!(conditions(&shard), ["broken_reference a/new", "broken_reference a/tower"]);
    shard.ask(register([device("a/tower", "water_tank")]));
    assert_eq!(conditions(&shard), ["broken_reference a/new"], "a pump is no tank");
}

#[test]
fn a_search_finds_names_titles_and_streets_in_any_spelling() {
    let mut shard = Shard::new();
    shard.ask(register([
        device("a/boegevej-1", "luminaire"),
        message::DeviceRegistration { title: Some("BØGEVEJ 12".into()), ..device("a/bin", "waste_container") },
        labelled("a/lamp", "luminaire", "street", "Bøgevej"),
        with_properties("a/road", "road_segment", &[("roadName", ValueRef::Text("Bøgevej"))]),
        device("a/other", "luminaire"),
    ]));
    let search = |text: &str| found(&shard, message::TwinFilter { search: text.to_owned(), ..Default::default() });
    assert_eq!(search("bøgevej"), ["a/boegevej-1", "a/bin", "a/lamp", "a/road"]);
    assert_eq!(search("12 Boege"), ["a/bin"]);
}

#[test]
fn a_record_gets_its_content_with_its_registration() {
    let mut shard = Shard::new();
    let order = with_properties("a/order", "work_order", &[("status", ValueRef::Text("done"))]);
    assert_eq!(outcome(&mut shard, order.clone()), Ok(REGISTERED));
    assert_eq!(outcome(&mut shard, order), Ok(UNCHANGED));
    assert!(shard.state.device_named("a/order").unwrap().twin.until_us.is_some(), "it is closed");
}
