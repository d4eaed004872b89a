//! Tests that a role for a device's district does not reach other equipment behind the connector of another district.

use super::*;

const DENIAL: &str = "behind the connector `a/old`";

pub(super) fn role_in(district: &str, name: &str, kind: Option<&str>) -> Binding {
    let mut binding = role(name, kind, None);
    binding.scope.as_mut().unwrap().districts.push(district.to_owned());
    binding
}

fn staff() -> Vec<Binding> {
    vec![role_in("b", "engineer", None), role_in("b", "operator", None)]
}

/// A shard in which an admin has given [`FAR`] to [`OLD`].
fn bound(kind: &str, protocol: &str, address: &str, label: &str, points: &[u64]) -> Shard {
    let mut shard = Shard::new();
    shard.register([labelled(FAR, kind, label, ADDRESS)]);
    let binding = ConnectorBinding {
        protocol: protocol.into(),
        address: address.into(),
        address_label: if address.is_empty() { String::new() } else { label.into() },
        points: points.to_vec(),
        ..OLD.owner()
    };
    assert_eq!(shard.bind(changing(BindingAction::Bind, FAR, binding)), BindingState::Done);
    shard
}

fn assert_needs_the_connector(mut shard: Shard, request: Request) {
    let error = shard.error_as(&staff(), request.clone());
    assert!(error.contains(DENIAL), "{request:?}: {error}");
    let roles = [staff(), vec![role_in("a", "reader", Some("connector"))]].concat();
    assert_eq!(shard.error_as(&roles, request), "");
}

#[test]
fn another_tag_needs_the_right_to_read_the_connector_even_before_it_has_started() {
    for (kind, protocol, address) in [("pump", "opcua", ADDRESS), ("flood_level", "bacnet", ADDRESS), ("pump", "", "")]
    {
        let shard = bound(kind, protocol, address, "tag", &[]);
        assert_needs_the_connector(shard, register([labelled(FAR, kind, "tag", "X1")]));
    }
    let mut shard = bound("pump", "opcua", ADDRESS, "tag", &[]);
    assert_eq!(shard.error_as(&staff(), register([labelled(FAR, "pump", "street", "Algade")])), "");
}

#[test]
fn another_modbus_address_needs_the_right_to_read_the_connector() {
    let address = ValueRef::Text("10.0.0.7:502");
    let properties = [("modbusAddress".to_owned(), address.to_message())].into();
    let registration = register([message::DeviceRegistration { properties, ..labelled(FAR, "pump", "id", ADDRESS) }]);
    for request in [registration, Request::PatchDesired(desiring(FAR, "modbusAddress", address, Priority::Default))] {
        assert_needs_the_connector(bound("pump", "modbus", "", "id", &[]), request);
    }
}

#[test]
fn another_sender_needs_the_right_to_read_the_connector_only_if_that_sends_orders() {
    for request in [exchange(FAR, "x1"), register([labelled(FAR, "pump", "id", "x1")])] {
        for (protocol, points) in [("mqtt", &[7][..]), ("ocpp", &[])] {
            assert_needs_the_connector(bound("pump", protocol, ADDRESS, "id", points), request.clone());
        }
        for protocol in ["mqtt", "http"] {
            let mut shard = bound("pump", protocol, ADDRESS, "id", &[]);
            assert_eq!(shard.error_as(&staff(), request.clone()), "");
            assert_eq!(shard.binding_of(FAR).unwrap().address, "x1");
        }
    }
}

#[test]
fn a_connector_whose_twin_has_moved_to_the_district_is_not_hidden() {
    let mut shard = bound("pump", "opcua", ADDRESS, "tag", &[]);
    shard.register([device("b/old", "connector")]);
    let retagging = register([labelled(FAR, "pump", "tag", "X1")]);
    assert!(shard.error_as(&staff(), retagging.clone()).contains(DENIAL));
    shard.bind(giving("b/old", OLD));
    assert_eq!(shard.error_as(&staff(), retagging), "");
}
