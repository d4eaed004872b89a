//! Devices whose connector cannot serve them are found, and no remedy leaves a device without its connector.

use kvarter_api::DeviceName;
use kvarter_api::v1::{Connectivity, ConnectorBinding, Device};

use super::*;

fn owned_by(connector: &str) -> ConnectorBinding {
    let client = "client:edge-bins".to_owned();
    ConnectorBinding { connector: DeviceName::in_full(connector), client, ..ConnectorBinding::default() }
}

/// A twin that is bound to the connector `quay/bins`, and is not connected.
fn bound(name: &str, kind: &str) -> Twin {
    let device = Device { name: DeviceName::in_full(name), kind: kind.to_owned(), ..Device::default() };
    Twin { device: Some(device), binding: Some(Box::new(owned_by("quay/bins"))), ..Twin::default() }
}

/// The text of the check `bindings` in a town with these `twins`, in which `edge-bins` has a token in this `state`.
fn of_bindings(twins: Vec<Twin>, state: Option<CredentialState>, change: fn(&mut Facts)) -> String {
    let token = |state: CredentialState| Credential {
        subject: "client:edge-bins".to_owned(),
        state: state.into(),
        ..Credential::default()
    };
    let mut facts = healthy();
    facts.served = Ok(served(twins));
    facts.credentials = Ok(Vec::from_iter(state.map(token)));
    change(&mut facts);
    bindings::check(&facts).unwrap().into_iter().map(|finding| finding.text).collect()
}

#[test]
fn devices_are_reported_if_their_connector_has_no_twin_or_its_client_cannot_serve_them() {
    let valid = Some(CredentialState::Valid);
    let both = || vec![bound("quay/bins", "connector"), bound("quay/pump", "pump")];
    assert_eq!(of_bindings(both(), valid, |_| {}), "");
    let cases = [
        (of_bindings(vec![bound("quay/pump", "pump")], valid, |_| {}), "has no twin"),
        (of_bindings(both(), Some(CredentialState::Revoked), |_| {}), "is revoked"),
        (of_bindings(both(), None, |_| {}), "is unknown"),
        (of_bindings(both(), valid, |facts| facts.bindings = Ok(Vec::new())), "lacks the role"),
    ];
    for (text, cause) in cases {
        let expected = [cause, "1 device (quay/pump)", "kvarter twin bind --from quay/bins"];
        assert!(expected.iter().all(|part| text.contains(part)), "{text}");
    }
}

#[test]
fn a_handover_is_reported_while_the_old_connector_is_not_connected() {
    let with = |connected: bool| {
        let connectivity = Some(Connectivity { connected, ..Connectivity::default() });
        let old = Twin { connectivity, ..bound("quay/bins", "connector") };
        let mut pump = bound("quay/pump", "pump");
        pump.binding.as_mut().unwrap().next = Some(Box::new(owned_by("quay/new")));
        of_bindings(vec![old, pump, bound("quay/stays", "pump")], Some(CredentialState::Valid), |_| {})
    };
    assert_eq!(with(true), "");
    let command = "kvarter twin bind quay/pump --connector quay/new --client client:edge-bins --old-is-stopped";
    assert!(with(false).ends_with(command), "{}", with(false));
}

#[test]
fn the_remedy_for_the_role_of_a_removed_connector_first_gives_its_devices_away() {
    let mut facts = healthy();
    facts.parts = Ok(Vec::new());
    facts.plan = Ok(Some(Vec::new()));
    facts.served = Ok(served([bound("quay/pump", "pump")]));
    let text = rights::check(&facts).unwrap().remove(0).text;
    assert!(text.contains("kvarter twin bind --from quay/bins") && text.ends_with("enrol --prune"), "{text}");
}
