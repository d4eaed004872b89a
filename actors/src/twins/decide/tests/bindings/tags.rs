//! Tests that only people choose the tag of an OPC UA or BACnet device, and which devices fail together.

use super::*;
use crate::message::Condition;
use crate::twins::decide::tests::conditions::attached;

const TAG: &str = "Station1.Pump1";

fn tagged(protocol: &str, tag: &str) -> ConnectorBinding {
    ConnectorBinding { protocol: protocol.into(), address: tag.into(), ..OLD.owner() }
}

/// Binds a device to [`OLD`] as a person does, and then claims it as that connector does.
fn bind_and_claim(shard: &mut Shard, name: &str, protocol: &str, tag: &str) {
    assert_eq!(shard.bind(changing(BindingAction::Bind, name, tagged(protocol, tag))), BindingState::Done);
    claim_with(shard, name, protocol, "");
}

fn claim_with(shard: &mut Shard, name: &str, protocol: &str, address: &str) {
    let claimed = ConnectorBinding { address_label: "tag".into(), ..tagged(protocol, address) };
    assert_eq!(OLD.state(shard, BindingAction::Claim, name, claimed), BindingState::Done);
}

/// Sends a request as a person with these roles for the whole city.
fn ask_with(shard: &mut Shard, roles: &[&str], request: Request) -> Reply {
    let roles: Vec<_> = roles.iter().map(|name| role(name, None, None)).collect();
    shard.ask_as("person:ida", Some(Rights::of(&roles)), request)
}

/// Returns why a registration is rejected, or an empty text.
fn registration_error(shard: &mut Shard, roles: &[&str], device: message::DeviceRegistration) -> String {
    let reply = ask_with(shard, roles, register([device]));
    let Reply::DevicesRegistered(mut registered) = reply else { panic!("{reply:?}") };
    registered.outcomes.remove(0).error
}

fn tag_of(shard: &Shard, name: &str) -> String {
    shard.binding_of(name).unwrap().address
}

#[test]
fn a_stated_tag_outlasts_claims_labels_exchanges_and_moves() {
    let mut shard = pumps();
    bind_and_claim(&mut shard, PUMP, "opcua", TAG);
    claim_with(&mut shard, PUMP, "opcua", "station1-pump1");
    shard.register([labelled(PUMP, "pump", "tag", "Other")]);
    claim_with(&mut shard, PUMP, "opcua", "");
    assert!(matches!(shard.ask(exchange(PUMP, "spare")), Reply::Done(_)));
    let mut other = Shard::new();
    relocate(&mut shard, PUMP, &mut other, "c/lift");
    assert_eq!(tag_of(&other, "c/lift"), TAG);
}

#[test]
fn a_tag_follows_its_label_and_never_the_name() {
    let mut shard = pumps();
    bind_and_claim(&mut shard, PUMP, "bacnet", "");
    assert_eq!(tag_of(&shard, PUMP), "");
    for tag in ["school/101", "School/101"] {
        shard.register([labelled(PUMP, "pump", "tag", tag)]);
        assert_eq!(tag_of(&shard, PUMP), tag);
    }
    shard.ask(exchange(PUMP, "spare"));
    assert_eq!(tag_of(&shard, PUMP), "School/101");
}

#[test]
fn a_registration_keeps_the_label_tag_only_if_the_address_depends_on_it() {
    for (protocol, address, is_kept) in
        [("opcua", "", true), ("", "", true), ("opcua", "Stated", false), ("modbus", "", false)]
    {
        let mut shard = Shard::new();
        shard.register([labelled(PUMP, "pump", "tag", TAG)]);
        shard.bind(changing(BindingAction::Bind, PUMP, tagged(protocol, address)));
        shard.register([device(PUMP, "pump")]);
        let labels = shard.state.device_named(PUMP).unwrap().labels();
        assert_eq!(labels.contains_key("tag"), is_kept, "protocol `{protocol}`, address `{address}`");
    }
}

#[test]
fn only_an_empty_label_removes_a_tag() {
    let mut shard = Shard::new();
    shard.register([labelled(PUMP, "pump", "tag", TAG)]);
    bind_and_claim(&mut shard, PUMP, "opcua", "");
    assert_eq!(registration_error(&mut shard, &["engineer"], labelled(PUMP, "pump", "street", "Algade")), "");
    assert_ne!(registration_error(&mut shard, &["engineer"], labelled(PUMP, "pump", "tag", "")), "");
    assert_eq!(tag_of(&shard, PUMP), TAG);
    shard.register([labelled(PUMP, "pump", "tag", "")]);
    assert_eq!(tag_of(&shard, PUMP), "");
    assert!(shard.state.device_named(PUMP).unwrap().labels().is_empty());
}

#[test]
fn an_exchange_before_the_first_start_of_the_connector_replaces_no_tag() {
    let mut shard = pumps();
    shard.register([labelled(FAR, "pump", "tag", TAG)]);
    shard.bind(changing(BindingAction::Bind, PUMP, tagged("", TAG)));
    shard.bind(changing(BindingAction::Bind, FAR, tagged("", "")));
    assert_eq!(shard.refusal(exchange(PUMP, "spare")).reason(), FailureReason::Conflict);
    assert!(matches!(shard.ask(exchange(FAR, "spare")), Reply::Done(_)));
    for name in [PUMP, FAR] {
        claim_with(&mut shard, name, "opcua", "");
        assert_eq!(tag_of(&shard, name), TAG);
    }
}

#[test]
fn an_address_that_is_the_id_of_the_sensor_follows_an_exchange_before_the_connector_starts() {
    let mut shard = pumps();
    shard.bind(changing(BindingAction::Bind, PUMP, tagged("", "first")));
    for id in ["first", "second"] {
        assert!(matches!(shard.ask(exchange(PUMP, id)), Reply::Done(_)));
        assert_eq!(tag_of(&shard, PUMP), id);
    }
}

#[test]
fn an_exchange_keeps_a_tag_that_goes_to_a_connector_which_has_not_started() {
    let mut shard = pumps();
    bind_and_claim(&mut shard, PUMP, "opcua", TAG);
    assert_eq!(OLD.attach(&mut shard, PUMP), "");
    assert_eq!(shard.bind(giving(PUMP, NEW)), BindingState::Waiting);
    shard.ask(exchange(PUMP, "spare"));
    OLD.give_up(&mut shard, PUMP);
    assert_eq!(tag_of(&shard, PUMP), TAG);
}

#[test]
fn another_plant_model_needs_an_operator_once_the_plant_is_bound() {
    let modelled = |model: &str| message::DeviceRegistration {
        properties: [("plantModel".to_owned(), Value::Text(model.into()).to_message())].into(),
        ..device(PUMP, "pump")
    };
    let mut shard = pumps();
    assert_eq!(registration_error(&mut shard, &["engineer"], modelled("flygt")), "");
    bind_and_claim(&mut shard, PUMP, "opcua", TAG);
    assert_eq!(registration_error(&mut shard, &["engineer"], modelled("flygt")), "", "it stays the same");
    assert!(registration_error(&mut shard, &["engineer"], modelled("other")).contains("`operator`"));
    assert_eq!(registration_error(&mut shard, &["engineer", "operator"], modelled("other")), "");

    let setting = desiring(PUMP, "plantModel", ValueRef::Text("flygt"), Priority::Default);
    for patch in [setting, clearing(PUMP, "plantModel", Priority::Default)] {
        let request = Request::PatchDesired(patch);
        assert!(matches!(ask_with(&mut shard, &["engineer"], request.clone()), Reply::Failure(_)));
        assert!(matches!(ask_with(&mut shard, &["engineer", "operator"], request), Reply::DesiredPatched(_)));
    }
}

#[test]
fn the_devices_of_a_list_get_their_tags_at_the_claim_and_may_share_one() {
    let mut shard = Shard::new();
    for name in [PUMP, FAR] {
        shard.register([labelled(name, "pump", "tag", TAG)]);
        bind_and_claim(&mut shard, name, "opcua", "");
        assert_eq!(tag_of(&shard, name), TAG);
    }
}

#[test]
fn another_tag_needs_an_operator_even_if_only_its_case_differs() {
    let mut shard = Shard::new();
    shard.register([labelled(PUMP, "pump", "tag", TAG)]);
    bind_and_claim(&mut shard, PUMP, "opcua", "");
    let engineer = Rights::of(&[role("engineer", None, None)]);
    shard.ask_as("person:ida", Some(engineer), register([labelled(PUMP, "pump", "tag", "station1.pump1")]));
    let change = changing(BindingAction::Bind, PUMP, tagged("opcua", "station1.pump1"));
    assert_eq!(shard.bind_as(&["engineer"], change.clone()), BindingState::Refused);
    assert_eq!(tag_of(&shard, PUMP), TAG);
    assert_eq!(shard.bind_as(&["engineer", "operator"], change), BindingState::Done);
    assert_eq!(tag_of(&shard, PUMP), "station1.pump1");
}

#[test]
fn a_tag_goes_only_to_a_connector_of_the_same_protocol() {
    let cases = [("opcua", "opcua", TAG), ("opcua", "bacnet", ""), ("opcua", "mqtt", ""), ("mqtt", "opcua", "")];
    for (old, new, address) in cases {
        let mut shard = pumps();
        shard.bind(changing(BindingAction::Bind, PUMP, tagged(old, TAG)));
        assert_eq!(shard.bind(giving_to(ConnectorStatus::Ready, new)), BindingState::Done);
        assert_eq!(tag_of(&shard, PUMP), address, "from {old} to {new}");
    }
}

#[test]
fn a_claim_drops_an_address_that_another_connector_took_from_the_name() {
    let mut shard = pumps();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { address_label: "id".into(), ..at("pump") });
    claim_with(&mut shard, PUMP, "opcua", "");
    assert_eq!(tag_of(&shard, PUMP), "");
}

#[test]
fn a_held_device_does_not_change_its_connector_and_its_tag_at_once() {
    let mut shard = pumps();
    bind_and_claim(&mut shard, PUMP, "opcua", TAG);
    assert_eq!(OLD.attach(&mut shard, PUMP), "");
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    for (tag, state) in [("station1.pump1", BindingState::Refused), ("", BindingState::Waiting)] {
        let new = ConnectorBinding { protocol: "opcua".into(), address: tag.into(), ..NEW.owner() };
        assert_eq!(shard.bind(changing(BindingAction::Bind, PUMP, new)), state);
    }
}

#[test]
fn a_held_device_changes_its_tag_only_while_its_connector_can_release_the_old_one() {
    let mut shard = Shard::new();
    shard.register([labelled(PUMP, "pump", "tag", TAG)]);
    bind_and_claim(&mut shard, PUMP, "opcua", "");
    assert_eq!(OLD.attach(&mut shard, PUMP), "");
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    shard.register([labelled(PUMP, "pump", "tag", "Second")]);
    assert_eq!(tag_of(&shard, PUMP), "Second");

    OLD.close(&mut shard);
    shard.ask(register([labelled(PUMP, "pump", "tag", "Third")]));
    assert_eq!(shard.bind(changing(BindingAction::Bind, PUMP, tagged("opcua", "Third"))), BindingState::Refused);
    assert_eq!(tag_of(&shard, PUMP), "Second");
}

#[test]
fn the_devices_of_one_server_or_controller_are_linked() {
    let devices = [(PUMP, "school/101"), (FAR, "school/102"), ("b/hall", "hall/101")];
    for (protocol, is_hall_linked) in [("opcua", true), ("bacnet", false)] {
        let mut shard = Shard::with("pump", &devices.map(|(name, _)| name));
        for (name, tag) in devices {
            bind_and_claim(&mut shard, name, protocol, tag);
        }
        let mut conditions = devices.map(|(name, _)| Condition::new("plant_unreachable", "medium", name, "no answer"));
        Scan::new(&shard.state, &shard.catalog, shard.now).add_subjects(&mut conditions);
        let [one, two, hall] = conditions.map(|condition| condition.subjects[0].links.clone());
        assert!(one.iter().any(|link| two.contains(link)), "{protocol}");
        assert_eq!(one.iter().any(|link| hall.contains(link)), is_hall_linked, "{protocol}");
    }
}

#[test]
fn the_status_of_a_former_protocol_raises_no_alarm() {
    let mut shard = attached("pump", &[PUMP]);
    let status = shard.catalog.kind("pump").unwrap().attribute_named("modbusStatus").unwrap().number;
    shard.submit(&[(0, status.0, 1, ValueRef::Text("unreachable"))]);
    let is_raised = |shard: &Shard| {
        let conditions = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
        conditions.iter().any(|condition| condition.rule == "modbus_unreachable")
    };
    assert!(is_raised(&shard));
    let change = changing(BindingAction::Bind, PUMP, tagged("opcua", TAG));
    assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..change }), BindingState::Done);
    assert!(!is_raised(&shard));
}
