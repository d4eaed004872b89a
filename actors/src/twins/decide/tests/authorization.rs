//! What the leader lets callers with limited rights change.

use kvarter_access::{Binding, Rights, Scope};

use super::*;

pub(super) fn binding(role: &str, kind: Option<&str>, owner: Option<&str>) -> Binding {
    let labels = owner.map(|owner| ("owner".to_owned(), owner.to_owned())).into_iter().collect();
    let scope = Scope { kinds: kind.map(str::to_owned).into_iter().collect(), labels, ..Scope::default() };
    Binding { role: role.to_owned(), scope: Some(scope), ..Binding::default() }
}

fn owned(name: &str, kind: &str, owner: &str) -> message::DeviceRegistration {
    labelled(name, kind, "owner", owner)
}

impl Shard {
    /// Sends `request` with the given role bindings. Returns the text of the failure or of the first rejection, or an
    /// empty string on success.
    pub(super) fn error_as(&mut self, bindings: &[Binding], request: Request) -> String {
        match self.ask_as("", Some(Rights::of(bindings)), request) {
            Reply::Failure(failure) => failure.message,
            Reply::DevicesRegistered(registered) => registered.outcomes[0].error.clone(),
            _ => String::new(),
        }
    }
}

#[test]
fn nobody_gains_a_permission_by_a_label_or_by_registering_again() {
    let mut shard = Shard::with("battery", &["school/battery"]);
    let both = [binding("engineer", Some("battery"), None), binding("operator", None, Some("me"))];
    assert_eq!(shard.error_as(&both, register([owned("school/battery", "battery", "school")])), "");
    assert!(shard.error_as(&both, register([owned("school/battery", "battery", "me")])).contains("would give you"));
    assert_eq!(shard.error_as(&both, retire("school/battery")), "");
    assert!(shard.error_as(&both, register([owned("school/battery", "battery", "me")])).contains("would give you"));
}

#[test]
fn a_gateway_registers_its_devices_but_changes_neither_labels_nor_properties() {
    let mut shard = Shard::new();
    let gateway = [binding("gateway", Some("water_tank"), None)];
    assert_eq!(shard.error_as(&gateway, register([owned("works/tank", "water_tank", "a")])), "");
    assert!(shard.error_as(&gateway, register([owned("works/tank", "water_tank", "b")])).contains("labels"));
    let properties = [("levelMin".to_owned(), ValueRef::Number(5.0).to_message())].into();
    let with_property = message::DeviceRegistration { properties, ..owned("works/tank", "water_tank", "a") };
    assert!(shard.error_as(&gateway, register([with_property])).contains("`configure`"));
}

#[test]
fn properties_are_for_engineers_and_desired_values_for_operators() {
    let mut shard = Shard::new();
    shard.ask(register([device("works/tank", "water_tank"), device("works/lamp", "luminaire")]));
    let mut may = |role, name, attribute| {
        shard.error_as(&[binding(role, None, None)], patch(name, attribute, ValueRef::Number(20.0), 0)).is_empty()
    };
    assert!(may("engineer", "works/tank", "levelMin") && !may("operator", "works/tank", "levelMin"));
    assert!(may("operator", "works/lamp", "dimmingLevel") && !may("engineer", "works/lamp", "dimmingLevel"));
}

#[test]
fn a_step_that_names_a_foreign_device_changes_nothing() {
    let mut shard = Shard::with("battery", &["school/battery"]);
    let inputs = crate::twins::external_inputs::kinds_seen_by(shard.catalog.kind("lighting").unwrap());
    let service: Vec<_> = inputs.chain(["lighting"]).map(|kind| binding("service", Some(kind), None)).collect();
    let step = |patches| {
        let step = message::StepService {
            name: "school/lighting".into(),
            kind: "lighting".into(),
            wishes: patches,
            ..Default::default()
        };
        Request::StepService(Box::new(step))
    };
    let foreign = message::PatchDesired { name: "school/battery".into(), ..Default::default() };
    assert!(shard.error_as(&service, step(vec![foreign])).contains("is not registered"));
    assert!(shard.state.device_named("school/lighting").is_none());
    assert_eq!(shard.error_as(&service, step(Vec::new())), "");
}

#[test]
fn a_scoped_operator_can_annotate_alarms_but_not_create_or_rewrite_them() {
    let mut shard = Shard::new();
    let alarm = labelled("city/stalled", "alarm", "about_kind", "pump");
    let operator = [binding("operator", Some("pump"), None)];
    assert!(shard.error_as(&operator, register([alarm.clone()])).contains("not create or rewrite"));
    shard.ask(register([alarm]));
    let mut writes =
        |attribute| shard.error_as(&operator, patch("city/stalled", attribute, ValueRef::Text("a/b"), 0)).is_empty();
    assert!(writes("note") && !writes("alertSource"));
}

#[test]
fn a_vendor_cannot_take_the_name_of_a_retired_foreign_device() {
    let mut shard = Shard::new();
    shard.ask(register([owned("quay/own", "pump", "me"), owned("quay/other", "pump", "other")]));
    shard.ask_together([retire("quay/own"), retire("quay/other")]);
    let gateway = [binding("gateway", None, Some("me"))];
    assert_eq!(shard.error_as(&gateway, register([owned("quay/own", "pump", "me")])), "");
    assert!(shard.error_as(&gateway, register([owned("quay/other", "pump", "me")])).contains("not available"));
}
