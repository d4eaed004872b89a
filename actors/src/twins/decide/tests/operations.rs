//! Tests what a shard lets callers write into playbooks (prepared responses to incidents such as floods), their steps,
//! and warnings.

use super::authorization::binding;
use super::*;

const PLAYBOOK: &str = "name: rain
title: Rain
signs: [{alarm: flood, needed: 2}]
steps: [{title: Light, set: {kind: luminaire, values: {dimmingLevel: 100}}}]
";

fn record(name: &str, kind: &str, values: &[(&str, ValueRef<'_>)]) -> Request {
    register([with_properties(name, kind, values)])
}

fn playbook(document: &str) -> Request {
    record("city/playbook-rain", "playbook", &[("document", ValueRef::Text(document))])
}

#[test]
fn an_invalid_playbook_is_refused_with_the_location_and_cause_of_the_error() {
    let mut shard = Shard::new();
    for document in kvarter_services::EXAMPLE_PLAYBOOKS {
        crate::records::rules::read_playbook(document, &shard.catalog).unwrap();
    }
    for (right, wrong, error) in [
        ("signs", "sings", "line 3: there is no field `sings`"),
        ("flood", "flod", "sign 1: `alarm`: `flod` is not one of"),
        (", needed: 2", "", "no sign has `needed`"),
        ("100", "101", "step 1: `dimmingLevel` is out of range"),
        ("dimmingLevel", "status", "step 1: `values`: `status` is not one of"),
        ("luminaire", "lighting", "step 1: a lighting is no device"),
        ("set:", "wait: false, set:", "step 1: a luminaire affects people"),
        ("name: rain", "name: snow", "this document belongs in"),
    ] {
        let refusal = shard.error_as(&[binding("admin", None, None)], playbook(&PLAYBOOK.replace(right, wrong)));
        assert!(refusal.starts_with(error), "{refusal}");
    }
    assert!(shard.state.device_named("city/playbook-rain").is_none());
}

#[test]
fn writing_a_playbook_needs_the_permission_to_steer_its_devices() {
    let mut shard = Shard::new();
    let engineer = [binding("engineer", None, None), binding("operator", Some("pump"), None)];
    let of_pumps = PLAYBOOK.replace("luminaire", "pump").replace("dimmingLevel", "speed");
    assert_eq!(shard.error_as(&engineer, playbook(&of_pumps)), "");
    assert!(shard.error_as(&engineer, playbook(PLAYBOOK)).contains("`steer`"));
    let rewriting = patch("city/playbook-rain", "document", ValueRef::Text(PLAYBOOK), 0);
    assert!(shard.error_as(&engineer, rewriting).contains("`steer`"));
    assert_eq!(shard.error_as(&[binding("operator", None, None)], playbook(PLAYBOOK)), "");
    let activation = patch("city/playbook-rain", "status", ValueRef::Text("active"), 0);
    assert!(shard.error_as(&engineer, activation).contains("`steer`"));
    shard.ask(record("city/step", "incident_step", &[]));
    let approval = patch("city/step", "decision", ValueRef::Text("approve"), 0);
    assert!(shard.error_as(&engineer, approval).contains("role operator"));
}

#[test]
fn a_playbook_value_can_be_overridden_by_people_but_not_by_services() {
    let mut shard = Shard::with_lamps(1);
    let mut set = |holder: &str, priority: Priority| {
        let patch = desiring("a/lamp-0", "dimmingLevel", ValueRef::Number(50.0), priority);
        shard.ask(Request::PatchDesired(message::PatchDesired { holder: holder.into(), ..patch }));
        shard.state.device_named("a/lamp-0").unwrap().desired().next().unwrap().holder.to_string()
    };
    set("a/lighting", Priority::Service);
    set("city/operations", Priority::Service);
    assert_eq!(set("a/lighting", Priority::Service), "city/operations");
    assert_eq!(set("client:room", Priority::Operator), "client:room");
}

#[test]
fn warnings_need_an_operator_must_be_valid_cap_and_cannot_be_changed() {
    let warning = |changed: (&'static str, ValueRef<'static>)| {
        let codes = [
            ("messageType", "Alert"),
            ("category", "Met"),
            ("urgency", "Past"),
            ("severity", "Minor"),
            ("certainty", "Likely"),
        ];
        let texts = ["sender", "event", "eventDa", "headline", "headlineDa", "area"].map(|name| (name, "x"));
        let mut values: Vec<_> =
            codes.into_iter().chain(texts).map(|(name, text)| (name, ValueRef::Text(text))).collect();
        let now_s = kvarter_control::Time(NOW_US).seconds();
        values.extend([("sentAt", ValueRef::Number(now_s)), ("expiresAt", ValueRef::Number(now_s + 60.0)), changed]);
        record("city/warning", "warning", &values)
    };
    let mut shard = Shard::new();
    let operator = [binding("operator", None, None)];
    for (changed, error) in [
        (("sender", ValueRef::Text("town hall")), "must not contain spaces"),
        (("messageType", ValueRef::Text("Update")), "`references` must name"),
        (("expiresAt", ValueRef::Number(1.0)), "must expire after"),
        (("headlineDa", ValueRef::Text(" ")), "needs `headlineDa`"),
    ] {
        assert!(shard.error_as(&operator, warning(changed)).contains(error), "{error}");
    }
    let valid = || warning(("area", ValueRef::Text("quay")));
    for role in ["engineer", "service", "portal"] {
        assert_ne!(shard.error_as(&[binding(role, None, None)], valid()), "", "{role}");
    }
    assert_eq!([shard.error_as(&operator, valid()), shard.error_as(&operator, valid())], ["", ""]);
    let correction = patch("city/warning", "headline", ValueRef::Text("y"), 0);
    assert!(shard.error_as(&operator, correction).contains("already released"));
}

#[test]
fn retiring_a_record_needs_the_rights_to_write_it() {
    let mut shard = Shard::new();
    shard.ask(playbook(PLAYBOOK));
    shard.ask(record("city/step", "incident_step", &[]));
    for (name, error) in [("city/playbook-rain", "`steer`"), ("city/step", "role operator")] {
        assert!(shard.error_as(&[binding("engineer", None, None)], retire(name)).contains(error), "{name}");
        assert_eq!(shard.error_as(&[binding("admin", None, None)], retire(name)), "");
    }
}
