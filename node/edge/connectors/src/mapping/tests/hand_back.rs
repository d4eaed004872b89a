//! Tests release messages, which return a device to local control, and messages that state when their desired value
//! expires.

use std::time::Duration;

use super::*;

fn lamp() -> Address {
    Address { id: "lamp".to_owned(), parts: vec![("application".to_owned(), "7".to_owned())] }
}

fn release(yaml: &str) -> (String, Json) {
    let timing = Timing { deadline: None, ..timing() };
    let downlink = mapping(yaml).release(&lamp(), ["dimmingLevel"].into_iter(), timing).unwrap();
    (downlink.topic, downlink.message)
}

#[test]
fn the_json_format_derives_its_release_topic_from_a_topic_that_ends_in_set() {
    let message = json!({ "attributes": ["dimmingLevel"] });
    assert_eq!(release("format: json"), ("devices/lamp/release".to_owned(), message));
    assert_eq!(release("topic: town/{device}").0, "town/lamp/release");
    assert_eq!(release("down: {topic: 'orders/{device}/set'}").0, "orders/lamp/release");
    assert_eq!(release("attributes: {dimmingLevel: /dim}").1, json!({ "attributes": ["dim"] }));
    assert!(mapping("topic: town/{device#}\nignore: []").ignores_topic("town/lamp/release"));
}

#[test]
fn other_formats_and_topics_have_no_release_unless_the_file_gives_one() {
    let own = ["down: {topic: 'orders/{device}'}", "down: {release: null}", "topic: a/{device}/up"];
    for yaml in own.into_iter().chain(["format: chirpstack", "format: things-stack", "format: zigbee2mqtt"]) {
        assert!(!mapping(yaml).has_release(), "{yaml}");
    }
}

#[test]
fn a_release_is_a_message_or_a_value_and_has_no_expiry() {
    let (topic, message) = release("format: chirpstack\ndown: {release: {message: {mode: auto}}}");
    assert_eq!(topic, "application/7/device/lamp/command/down");
    assert_eq!(message, json!({ "devEui": "lamp", "confirmed": false, "fPort": 1, "object": { "mode": "auto" } }));
    let on_own_port = "format: chirpstack\ndown: {release: {fields: '', message: {fPort: 9}}}";
    assert_eq!(release(on_own_port).1["fPort"], 9);

    let by_value =
        "attributes: {dimmingLevel: {pointer: /dim, factor: 2}}\ndown: {release: {values: {dimmingLevel: -1}}}";
    assert_eq!(release(by_value), ("devices/lamp/set".to_owned(), json!({ "dim": -1 })));
    assert!(mapping(by_value).can_release("dimmingLevel") && !mapping(by_value).can_release("speed"));
}

#[test]
fn an_order_has_the_end_of_its_hold_if_there_is_one() {
    let timed =
        mapping("down: {message: {end: '{until}', unix: '{until_s}', timer: '{for_s}', text: 'for {for_s} s'}}");
    let order = |until| {
        let values = [("dimmingLevel", &Value::from(30.0))];
        timed.desired(&lamp(), values.into_iter(), Timing { until, ..timing() }).unwrap().message
    };
    let expected = json!({
        "dimmingLevel": 30, "end": "2026-12-25T12:00:59Z", "unix": 1_798_200_059, "timer": 60, "text": "for 60 s",
    });
    assert_eq!(order(Some(noon() + Duration::from_millis(59_200))), expected);
    assert_eq!(order(None), json!({ "dimmingLevel": 30 }));
    assert!(timed.down_rules().states_end && !mapping("format: chirpstack").down_rules().states_end);
}

#[test]
fn the_things_stack_gets_downlinks_slowly_and_keeps_a_release_that_waits() {
    let stack = mapping("format: things-stack");
    let values = [("dimmingLevel", &Value::from(30.0))];
    let appended = stack.desired(&lamp(), values.into_iter(), Timing { appends: true, ..timing() }).unwrap();
    assert_eq!(appended.topic, "v3/7/devices/lamp/down/push");
    assert_eq!(stack.down_pause(), Duration::from_millis(100));
    assert_eq!(mapping("format: things-stack\ndown: {rate_max: 0.5}").down_pause(), Duration::from_secs(2));
}

#[test]
fn a_later_mapping_can_release_the_old_topic_without_a_stored_credential() {
    let old = mapping("down: {topic: 'old/{device}/set', message: {key: secret}}");
    let retraction = old.retraction(&lamp(), &kinds()["luminaire"], "dimmingLevel");
    assert!(!serde_json::to_string(&retraction).unwrap().contains("secret"));
    let new = mapping("down: {topic: 'new/{device}/set', message: {key: secret}}");
    assert_ne!(new.place("dimmingLevel"), retraction.place);
    let message = json!({ "key": "secret", "attributes": ["dimmingLevel"] });
    assert_eq!(new.retract(&lamp(), &retraction), Ok(Downlink { topic: "old/lamp/release".to_owned(), message }));
    let refusal = mapping("down: {message: {key: other}}").retract(&lamp(), &retraction).unwrap_err();
    assert_eq!(refusal, "`down.message` has changed, and the earlier one is not stored");
}

#[test]
fn another_field_is_another_place_and_another_factor_or_an_end_time_is_not() {
    let place = |yaml| mapping(yaml).place("dimmingLevel");
    let plain = place("format: json");
    assert_ne!(place("attributes: {dimmingLevel: {pointer: /dimmingLevel, down: /dim}}"), plain);
    assert_eq!(place("attributes: {dimmingLevel: {pointer: /dimmingLevel, factor: 2}}"), plain);
    assert_eq!(place("down: {message: {until: '{until}'}}"), plain);
}

#[test]
fn a_release_writes_no_value_over_a_change_on_site() {
    let spared = |yaml| {
        let release = mapping(yaml).release_sparing(&lamp(), ["dimmingLevel"].into_iter(), |_| true, timing());
        release.unwrap().map(|downlink| downlink.message)
    };
    assert_eq!(spared("down: {release: {values: {dimmingLevel: 50}}}"), None);
    let both = "down: {release: {message: {mode: auto}, values: {dimmingLevel: 50}}}";
    assert_eq!(spared(both), Some(json!({ "mode": "auto" })));
}
