//! Tests what a scan says about the sources of its devices, and about inputs that a mapping has promised.

use kvarter_conventions::time::HOUR_US;

use super::conditions::{alarm, attached, found, is_over};
use super::*;
use crate::alarms::conditions::{Notes, Scan};
use crate::message::{BindingAction, ChangeBindings, ConnectorBinding, NamedBinding};

const CONNECTOR: &str = "b/radio";
const ONE: ValueRef<'_> = ValueRef::Number(1.0);

/// Sends a request of the connector about the bindings of these devices.
fn state(shard: &mut Shard, action: BindingAction, names: &[&str], missing: &[&str]) {
    let missing_inputs = missing.iter().map(|name| (*name).to_owned()).collect();
    let binding = ConnectorBinding { connector: CONNECTOR.into(), missing_inputs, ..ConnectorBinding::default() };
    let named = |name: &&str| NamedBinding { name: (*name).to_owned(), binding: Some(binding.clone()) };
    let devices = names.iter().map(named).collect();
    shard.ask(Request::ChangeBindings(ChangeBindings { action: action.into(), devices, ..ChangeBindings::default() }));
}

/// A shard with level gauges, whose connector has its twin in another shard.
fn behind_connector(names: &[&str]) -> Shard {
    let mut shard = Shard::with("flood_level", names);
    state(&mut shard, BindingAction::Claim, names, &[]);
    let stream = message::OpenStream { gateway: CONNECTOR.into(), is_connector: true, ..opening(1) };
    shard.ask(Request::OpenStream(stream));
    shard.ask(attach(1, names));
    shard
}

/// Checks that a full scan and an incremental one agree, and returns their result.
pub(super) fn scan(shard: &Shard) -> message::ConditionsRead {
    let read = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]);
    assert_eq!(Scan::with_notes(&shard.state, &shard.catalog, shard.now, &mut Notes::default()).finish(&[]), read);
    read
}

#[test]
fn a_shard_leaves_it_to_the_alarm_service_whether_a_connector_is_silent() {
    let mut shard = behind_connector(&["a/one", "a/two"]);
    shard.submit(&[(0, 1, 0, ONE), (1, 1, 0, ONE)]);
    shard.now.0 += HOUR_US;
    let read = scan(&shard);
    let [contact] = &read.sources[..] else { panic!("one source") };
    assert_eq!((&*contact.cause, contact.devices, contact.heard_us), ("connector b/radio", 2, NOW_US));
    assert_eq!(read.conditions.len(), 2);
    for condition in &read.conditions {
        let lost = condition.lost_contact.as_ref().unwrap();
        assert_eq!((&lost.source, lost.since_us, lost.timeout_us), (&contact.source, NOW_US, HOUR_US / 2));
    }
}

#[test]
fn the_alarm_of_a_disconnected_connector_names_the_connector() {
    let mut shard = behind_connector(&["a/one", "a/two"]);
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += HOUR_US;
    let [gone] = &scan(&shard).conditions[..] else { panic!("one condition") };
    let (name, _stream) = gone.cause.rsplit_once(' ').unwrap();
    assert_eq!((&*gone.rule, name), ("gateway_gone", "connector b/radio"));
}

#[test]
fn very_many_silent_devices_of_a_connector_are_one_condition() {
    let names: Vec<String> = (0..1_001).map(|number| format!("a/gauge-{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut shard = behind_connector(&names[..1_000]);
    shard.ask(register([device(names[1_000], "flood_level")]));
    shard.ask(attach(1, &names[1_000..]));
    shard.submit(&(0..1_001).map(|device| (device, 1, 0, ONE)).collect::<Vec<_>>());
    shard.now.0 += HOUR_US;
    assert_eq!(found(&shard), [("gateway_silent".to_owned(), "connector b/radio".to_owned(), 1_001)]);
}

#[test]
fn a_device_that_stays_silent_does_not_keep_the_alarm_of_its_gateway() {
    let mut shard = attached("flood_level", &["a/dead", "a/alive"]);
    shard.submit(&[(0, 1, 0, ONE), (1, 1, 0, ONE)]);
    shard.now.0 += HOUR_US;
    let (rule, cause, _) = found(&shard).remove(0);
    shard.submit(&[(1, 1, HOUR_US, ONE)]);
    assert!(is_over(&shard, &alarm(&rule, &cause, "a/dead")));
}

#[test]
fn devices_that_lack_the_same_promised_input_are_one_condition_until_it_arrives() {
    let names = ["a/one", "a/two", "a/mute"];
    let mut shard = behind_connector(&names);
    state(&mut shard, BindingAction::DeclareMissingInputs, &names, &["currentLevel"]);
    // A name that is no attribute changes nothing.
    state(&mut shard, BindingAction::DeclareMissingInputs, &names, &["level"]);
    shard.submit(&[(0, 2, 0, ONE), (1, 2, 0, ONE)]);
    let [missing] = &scan(&shard).conditions[..] else { panic!("one condition") };
    assert_eq!((&*missing.rule, &*missing.cause), ("missing_input", "currentLevel from the connector b/radio"));
    assert_eq!(missing.members, ["a/one", "a/two"]);
    shard.submit(&[(0, 1, 0, ONE), (1, 1, 0, ONE)]);
    assert_eq!(found(&shard), []);
}
