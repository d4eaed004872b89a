//! Tests what real installations produce: wrong clocks, events without readings, offline devices, and mapping keys that
//! must not be silently ignored.

use super::*;

#[test]
fn the_servers_time_replaces_that_of_a_radio_gateway_whose_clock_is_wrong() {
    let time = |yaml, stated: Json| {
        let uplink = json!({ "time": stated, "rxInfo": [{ "nsTime": "2026-12-25T11:00:00Z" }], "object": { "at": stated, "a": 1 } });
        let converted = mapping(yaml).convert(UPLINK_TOPIC, uplink.to_string().as_bytes(), noon());
        let time = converted.message.observations[0].as_ref().unwrap().time.unwrap();
        (time.strftime("%T").to_string(), converted.wrong_clock.is_some())
    };
    for wrong in ["2026-12-25T11:30:00Z", "2026-12-25T10:58:00Z", "1980-01-06T03:00:00Z", "0000-00-00"] {
        assert_eq!(time("format: chirpstack", wrong.into()), ("11:00:00".to_owned(), true), "{wrong}");
    }
    assert_eq!(time("format: chirpstack", Json::Null), ("11:00:00".to_owned(), false));
    assert_eq!(time("format: chirpstack", json!("2026-12-25T10:59:59Z")), ("10:59:59".to_owned(), false));
    assert_eq!(time("format: chirpstack", json!("2026-12-25T11:59:59Z")).0, "11:59:59", "the server is wrong");
    assert_eq!(time("format: chirpstack\ntime: /object/at", json!("2026-12-25T08:00:00Z")).0, "08:00:00");
}

#[test]
fn joins_and_uplinks_on_port_0_are_skipped_and_undecoded_ones_are_refused() {
    let stack = mapping("format: things-stack");
    let posted = |key: &str, event: Json| {
        convert(&stack, "uplink", &json!({ "end_device_ids": { "device_id": "bin" }, key: event }))
    };
    assert_eq!(posted("join_accept", json!({})), []);
    assert_eq!(posted("uplink_message", json!({ "f_cnt": 7 })), []);
    assert!(posted("uplink_message", json!({ "f_port": 2 })).remove(0).unwrap_err().contains("payload formatter"));
    assert!(convert(&stack, "uplink", &json!({})).remove(0).unwrap_err().contains("Is --format right?"));
    assert_eq!(stack.refusal_status(), Some(200));
    assert_eq!(convert(&mapping("format: chirpstack"), UPLINK_TOPIC, &json!({ "fPort": 0, "data": "Ag==" })), []);
}

#[test]
fn a_device_is_offline_if_its_availability_topic_reports_that() {
    let zigbee = mapping("format: zigbee2mqtt");
    let offline = one(&zigbee, "zigbee2mqtt/Hall/Lamp/availability", &json!({ "state": "offline" }));
    assert_eq!((offline.address.id.as_str(), offline.is_offline()), ("Hall/Lamp", Some(true)));
    assert_eq!(zigbee.state_filters(), ["zigbee2mqtt/bridge/state", "zigbee2mqtt/+/availability"]);
    let plain = mapping("availability: status");
    assert!(plain.matches("devices/lamp/status"));
    for (state, is_offline) in [(json!("Online"), false), (json!(0), true), (json!({ "online": false }), true)] {
        assert_eq!(one(&plain, "devices/lamp/status", &state).is_offline(), Some(is_offline), "{state}");
    }
}

#[test]
fn a_files_pointers_override_the_topic_which_still_addresses_the_device() {
    let mapping = mapping("format: things-stack\ndevice: /end_device_ids/dev_eui");
    let mut uplink = json!({ "uplink_message": { "decoded_payload": { "dimmingLevel": 80 } } });
    let topic = "v3/lamps/devices/lamp-1/up";
    assert!(convert(&mapping, topic, &uplink).remove(0).unwrap_err().ends_with("/end_device_ids/dev_eui"));
    uplink["end_device_ids"] = json!({ "dev_eui": "24E1" });
    let address = one(&mapping, topic, &uplink).address;
    assert_eq!(address.id, "24E1");
    assert_eq!(dim(&mapping, &address, 1.0).unwrap().0, "v3/lamps/devices/lamp-1/down/replace");

    let districts = super::mapping("topic: '{district}/{device}'\ndistrict: /area");
    assert_eq!(one(&districts, "town/a", &json!({ "area": "quay" })).district.as_deref(), Some("quay"));
}

#[test]
fn the_fields_that_are_not_stored_are_known() {
    let state = json!({ "state": "ON", "brightness": 254, "linkquality": 80, "last_seen": 1_798_200_000 });
    let observation = one(&mapping("format: zigbee2mqtt"), "zigbee2mqtt/lamp", &state);
    assert!(observation.unstored_fields(&kinds()["luminaire"]).eq(["linkquality"]));
}

#[test]
fn a_printed_format_changes_nothing() {
    for format in [Format::Chirpstack, Format::ThingsStack, Format::Zigbee2mqtt, Format::Json, Format::Gbfs] {
        let printed = Mapping::new(File::parse(&format.file()).unwrap()).unwrap();
        assert_eq!(printed.changed_keys, [""; 0], "{format:?}");
    }
}

#[test]
fn keys_without_effect_are_named() {
    for (yaml, transport, key) in [
        ("down: {message: {a: 1}}", Transport::Http, "`down`"),
        ("topic: a/{device}/up\ndown: {message: {a: 1}}", Transport::Mqtt, "`down`"),
        ("state_topic: a/state", Transport::Http, "`state_topic`"),
        ("refusal_status: 200", Transport::Mqtt, "`refusal_status`"),
        ("ignore: [status]", Transport::Poll, "`ignore`"),
        ("ignore: [status]", Transport::Mqtt, "`ignore`"),
        ("availability: status\ndevice: /serial", Transport::Mqtt, "`availability`"),
        ("kind: luminaire\ntopic: '{kind}/{device}'", Transport::Mqtt, "`kind`"),
        ("format: zigbee2mqtt\nlatitude: /lat", Transport::Mqtt, "`latitude`"),
        ("attributes: {temperature: {pointer: /t, down: /t}}", Transport::Mqtt, "`attributes.temperature.down`"),
        ("attributes: {status: {pointer: /s, tolerance: 1}}", Transport::Mqtt, "`attributes.status.tolerance`"),
    ] {
        let idle = mapping(yaml).idle_keys(&kinds(), transport);
        assert!(idle.len() == 1 && idle[0].contains(key), "{yaml}: {idle:?}");
    }
}
