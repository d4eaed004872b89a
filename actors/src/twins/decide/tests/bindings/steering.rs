//! Tests that the indirect ways to redirect, end or start the steering of a plant need the rights to steer it.

use super::hidden_connectors::role_in;
use super::*;
use crate::message::HandBack;
use crate::twins::decide::tests::hand_back::{LAMP, connect, service_holds, shard as steered};
use crate::version::SAFE_DEFAULTS_VERSION;

const NEEDS_OPERATOR: &str = "both the roles `engineer` and `operator`";
/// A connector whose role covers the whole city, and whose twin is in the district `a`.
const TOWN_WIDE: Gateway = Gateway { district: "", ..OLD };

fn roles(names: &[&str]) -> Vec<Binding> {
    names.iter().map(|name| role(name, None, None)).collect()
}

fn retire_unconfirmed(name: &str) -> Request {
    Request::RetireDevice(message::RetireDevice { name: name.into(), with_holds: false })
}

fn unit(name: &str, number: i64) -> [Request; 2] {
    let value = ValueRef::Integer(number);
    let patch = Request::PatchDesired(desiring(name, "modbusUnit", value, Priority::Default));
    [patch, register([with_properties(name, "pump", &[("modbusUnit", value)])])]
}

fn assert_needs_an_operator(shard: &mut Shard, request: Request) {
    for lacking in [&["engineer"][..], &["engineer", "vendor"]] {
        let error = shard.error_as(&roles(lacking), request.clone());
        assert!(error.contains(NEEDS_OPERATOR), "{request:?}: {error}");
    }
    assert_eq!(shard.error_as(&roles(&["engineer", "operator"]), request), "");
}

#[test]
fn retiring_a_held_pump_needs_an_operator_and_a_confirmation() {
    let mut shard = served();
    shard.patch(hold(PUMP, 0.0, Priority::Emergency, 0));
    assert!(shard.refusal(retire_unconfirmed(PUMP)).message.contains("--with-holds"));
    assert_needs_an_operator(&mut shard, retire(PUMP));
}

#[test]
fn an_engineer_retires_a_device_that_only_a_service_steers_or_that_was_released() {
    let mut shard = steered(HandBack::Confirmed);
    service_holds(&mut shard, PUMP, 80.0, 60);
    shard.patch(hold(LAMP, 0.0, Priority::Operator, 0));
    shard.patch(release(LAMP, Priority::Operator));
    for name in [PUMP, LAMP] {
        assert_eq!(shard.error_as(&roles(&["engineer"]), retire_unconfirmed(name)), "");
    }
}

#[test]
fn retiring_a_pump_that_is_out_of_service_needs_an_operator() {
    let mut shard = served();
    let repair = message::TakeOutOfService {
        name: PUMP.into(),
        note: "repair".into(),
        expected_ms: 60_000,
        ..Default::default()
    };
    shard.ask(Request::TakeOutOfService(repair));
    assert_needs_an_operator(&mut shard, retire_unconfirmed(PUMP));
}

#[test]
fn an_address_property_needs_an_operator_once_the_plant_is_bound_or_held() {
    for request in unit(PUMP, 2) {
        assert_eq!(pumps().error_as(&roles(&["engineer"]), request.clone()), "");
        assert_needs_an_operator(&mut served(), request.clone());
        let mut unbound = pumps();
        unbound.patch(hold(PUMP, 80.0, Priority::Operator, 0));
        assert_needs_an_operator(&mut unbound, request);
    }
}

#[test]
fn the_first_binding_of_a_held_pump_needs_an_operator() {
    let mut shard = pumps();
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    assert_eq!(shard.bind_as(&["engineer"], giving(PUMP, OLD)), BindingState::Refused);
    assert_eq!(shard.bind_as(&["engineer", "operator"], giving(PUMP, OLD)), BindingState::Done);
}

#[test]
fn a_label_that_adds_a_pump_to_a_schedule_or_removes_it_needs_an_operator() {
    let mut shard = pumps();
    let document = r#"{"kind": "pump", "labels": {"zone": "low"}, "set": {"speed": 80}}"#;
    let values = [("status", ValueRef::Text("active")), ("document", ValueRef::Text(document))];
    assert_eq!(shard.register([with_properties("a/schedule-night", "schedule", &values)]).outcomes[0].error, "");
    assert_eq!(shard.error_as(&roles(&["engineer"]), register([labelled(PUMP, "pump", "zone", "high")])), "");
    for zone in ["low", "high"] {
        assert_needs_an_operator(&mut shard, register([labelled(PUMP, "pump", "zone", zone)]));
    }
}

#[test]
fn a_connector_claims_a_plant_only_if_those_who_described_it_could_have_bound_it() {
    let local = vec![role_in("b", "engineer", None)];
    let trusted = vec![role_in("b", "engineer", None), role_in("a", "reader", Some("connector"))];
    let labelling = register([labelled(FAR, "pump", "serial", "W-17")]);
    for request in [labelling, exchange(FAR, "W-17")].into_iter().chain(unit(FAR, 7)) {
        for (author, state) in [(&local, BindingState::Refused), (&trusted, BindingState::Done)] {
            let mut shard = pumps();
            assert_eq!(shard.error_as(author, request.clone()), "");
            // A later author with more rights does not vouch for the earlier one.
            shard.register([labelled(FAR, "pump", "street", "Algade")]);
            shard.restart();
            assert_eq!(TOWN_WIDE.claim(&mut shard, FAR), state, "{request:?}");
            assert_eq!(shard.bind(giving(FAR, OLD)), BindingState::Done);
            assert_eq!(TOWN_WIDE.claim(&mut shard, FAR), BindingState::Done);
        }
    }
}

#[test]
fn a_connector_claims_the_devices_of_its_own_district_and_all_that_take_no_orders() {
    let mut shard = Shard::new();
    for (name, kind) in [(PUMP, "pump"), ("b/bin", "waste_container")] {
        let author = [role_in(&name[..1], "engineer", None)];
        assert_eq!(shard.error_as(&author, register([labelled(name, kind, "serial", "7")])), "");
        assert_eq!(TOWN_WIDE.claim(&mut shard, name), BindingState::Done);
    }
}

#[test]
fn claimants_are_not_stored_before_their_version() {
    let mut shard = pumps();
    shard.catalog = shard.catalog.clone().at(SAFE_DEFAULTS_VERSION - 1, 0);
    assert_eq!(shard.error_as(&[role_in("b", "engineer", None)], register([labelled(FAR, "pump", "serial", "7")])), "");
    assert_eq!(shard.state.device_named(FAR).unwrap().description().claimants, None);
}

/// A shard in which the pump and the lamp are held, and bound to an MQTT connector at the site `mill`.
fn held_at_mill(hand_back: HandBack) -> Shard {
    held_with_levels(hand_back, &at_site("mill"))
}

fn held_with_levels(hand_back: HandBack, levels: &ConnectorBinding) -> Shard {
    let mut shard = Shard::new();
    shard.register([device(PUMP, "pump"), device(LAMP, "luminaire")]);
    connect(&mut shard, 1, hand_back);
    for name in [PUMP, LAMP] {
        let client = shard.state.stream(StreamId(1)).unwrap().client.to_string();
        let binding = ConnectorBinding { client, protocol: "mqtt".into(), points: vec![7], ..levels.clone() };
        let binding = ConnectorBinding { address: ADDRESS.into(), ..binding };
        assert_eq!(shard.bind(changing(BindingAction::Bind, name, binding)), BindingState::Done);
        shard.patch(hold(name, 0.0, Priority::Operator, 0));
    }
    shard
}

fn at_site(site: &str) -> ConnectorBinding {
    ConnectorBinding { address_parts: [("site".into(), site.into())].into(), ..ConnectorBinding::default() }
}

/// Asks for the device's present owner with the address in `asked`.
fn readdressing(shard: &Shard, name: &str, asked: ConnectorBinding) -> ChangeBindings {
    let client = shard.binding_of(name).unwrap().client;
    changing(BindingAction::Bind, name, ConnectorBinding { client, ..asked })
}

#[test]
fn a_label_of_a_held_pump_needs_an_operator_while_its_binding_has_no_levels() {
    let labelling = register([labelled(PUMP, "pump", "site", "works")]);
    assert_eq!(held_at_mill(HandBack::Confirmed).error_as(&roles(&["engineer"]), labelling.clone()), "");

    let mut shard = held_with_levels(HandBack::Confirmed, &ConnectorBinding::default());
    assert_needs_an_operator(&mut shard, labelling);
}

#[test]
fn retiring_the_twin_of_a_connector_needs_an_operator() {
    let mut shard = Shard::with("connector", &["a/pumps"]);
    assert_needs_an_operator(&mut shard, retire_unconfirmed("a/pumps"));
}

#[test]
fn a_level_of_the_topic_changes_with_the_rights_for_the_binding() {
    let mut shard = held_at_mill(HandBack::Confirmed);
    let change = readdressing(&shard, PUMP, at_site("works"));
    assert_eq!(shard.bind_as(&["engineer"], change.clone()), BindingState::Refused);
    assert_eq!(shard.bind_as(&["engineer", "operator"], change), BindingState::Done);
    let binding = shard.binding_of(PUMP).unwrap();
    assert_eq!((binding.address.as_str(), binding.address_parts["site"].as_str()), (ADDRESS, "works"));
}

#[test]
fn a_held_device_leaves_its_address_only_if_the_connector_can_hand_that_back() {
    for asked in [at("other"), at_site("works")] {
        let mut shard = held_at_mill(HandBack::Impossible);
        let states = [PUMP, LAMP].map(|name| shard.bind(readdressing(&shard, name, asked.clone())));
        assert_eq!(states, [BindingState::Refused, BindingState::Done], "only the lamp has a safe state");

        let mut shard = held_at_mill(HandBack::Confirmed);
        shard.ask(close_by(1, opening(1).node, 0));
        let states = [PUMP, LAMP].map(|name| shard.bind(readdressing(&shard, name, asked.clone())));
        assert_eq!(states, [BindingState::Refused; 2], "the connector is away");
    }
}

#[test]
fn a_device_on_ocpp_changes_its_address_only_without_a_hold() {
    let mut shard = served();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { protocol: "ocpp".into(), ..at(ADDRESS) });
    let change = changing(BindingAction::Bind, PUMP, ConnectorBinding { address: "other".into(), ..OLD.owner() });
    assert_eq!(shard.bind(ChangeBindings { dry_run: true, ..change.clone() }), BindingState::Done);
    shard.patch(hold(PUMP, 0.0, Priority::Operator, 0));
    assert_eq!(shard.bind(change), BindingState::Refused);
}
