//! Tests the built-in formats and the keys of mapping files, with messages in the form that their vendors document.

mod hand_back;
mod real_devices;

use kvarter_api::v1::{Point, Value};
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::*;
use crate::observation::{Address, Observation};
use crate::test_harness::{fitted, kinds};

const UPLINK_TOPIC: &str = "application/app-1/device/a84041000181d2c1/event/up";

fn mapping(yaml: &str) -> Mapping {
    let mapping = Mapping::new(File::parse(yaml).unwrap()).unwrap();
    mapping.check(&kinds()).unwrap();
    mapping
}

fn mistake(yaml: &str) -> String {
    format!("{:#}", File::parse(yaml).and_then(|file| Mapping::new(file)?.check(&kinds())).unwrap_err())
}

fn noon() -> Timestamp {
    "2026-12-25T12:00:00Z".parse().unwrap()
}

fn convert(mapping: &Mapping, topic: &str, message: &Json) -> Vec<Result<Observation, String>> {
    mapping.convert(topic, message.to_string().as_bytes(), noon()).message.observations
}

fn one(mapping: &Mapping, topic: &str, message: &Json) -> Observation {
    let [observation] = convert(mapping, topic, message).try_into().unwrap();
    observation.unwrap()
}

/// Returns the timing of a message that expires at noon.
fn timing() -> Timing {
    Timing { now: noon(), deadline: Some(noon()), until: None, appends: false }
}

fn dim(mapping: &Mapping, address: &Address, level: f64) -> Result<(String, Json), String> {
    let downlink = mapping.desired(address, [("dimmingLevel", &Value::from(level))].into_iter(), timing())?;
    Ok((downlink.topic, downlink.message))
}

#[test]
fn refusals_that_are_composed_of_parts_fit_the_texts_that_the_page_translates() {
    use kvarter_records::kinds::connector::text;

    let chirpstack = mapping("format: chirpstack");
    let mut uplink = json!({ "deviceInfo": { "devEui": "a84041000181d2c1" }, "fPort": 1, "data": "AA==" });
    assert_eq!(convert(&chirpstack, UPLINK_TOPIC, &uplink), [Err(text::without_codec("object"))]);
    uplink["object"] = json!({ "dimmingLevel": "dark" });
    let kinds = kinds();
    let refusals = one(&chirpstack, UPLINK_TOPIC, &uplink).fit(&kinds["luminaire"]).refusals;
    assert_eq!(refusals, [text::no_number("dimmingLevel", "dark")]);
    uplink["time"] = json!("noon");
    assert_eq!(convert(&chirpstack, UPLINK_TOPIC, &uplink), [Err(text::unreadable_time("noon"))]);
}

#[test]
fn a_chirpstack_uplink_has_its_device_time_place_and_fields() {
    let mapping = mapping("format: chirpstack");
    let mut uplink = json!({
        "time": "2026-12-25T11:59:00.123456+00:00",
        "deviceInfo": { "deviceName": "Torvet 1", "devEui": "a84041000181d2c1", "tags": { "latitude": "56.15", "longitude": "10.2" } },
        "rxInfo": [{ "location": { "latitude": 1.0, "longitude": 2.0 } }],
        "object": { "filling_level": 0.4, "Temperature": "4,5", "status": "tilted", "fillingRate": 1, "rssi": -90 },
    });
    let observation = one(&mapping, UPLINK_TOPIC, &uplink);
    assert_eq!(observation.title.as_deref(), Some("Torvet 1"));
    assert_eq!(observation.location, Some(Point { latitude: 56.15, longitude: 10.2 }));
    assert_eq!(observation.time, "2026-12-25T11:59:00.123456Z".parse().ok());
    let (values, refusals) = fitted(&observation, "waste_container");
    assert_eq!(values, json!({ "fillingLevel": 0.4, "temperature": 4.5 }));
    assert_eq!(refusals, ["status: `tilted` is not one of ok, lidOpen"]);
    assert_eq!(one(&mapping, "integration/status", &uplink).address.id, "a84041000181d2c1");
    assert_eq!(one(&mapping, "application/log/device/ack/event/up", &uplink).address.id, "ack");

    let (topic, message) = dim(&mapping, &observation.address, 30.0).unwrap();
    assert_eq!(topic, "application/app-1/device/a84041000181d2c1/command/down");
    let expected = json!({
        "devEui": "a84041000181d2c1", "confirmed": false, "fPort": 1, "expiresAt": "2026-12-25T12:00:00Z",
        "object": { "dimmingLevel": 30 },
    });
    assert_eq!(message, expected);

    uplink["object"] = Json::Null;
    uplink["fPort"] = 2.into();
    let refusal = convert(&mapping, UPLINK_TOPIC, &uplink).remove(0).unwrap_err();
    assert!(refusal.contains("Set a codec"), "{refusal}");
}

#[test]
fn a_things_stack_uplink_is_answered_in_its_application() {
    let mapping = mapping("format: things-stack\ndown: {message: {downlinks: [{f_port: 10}]}}");
    let uplink = json!({
        "end_device_ids": { "device_id": "lamp-1" },
        "uplink_message": { "received_at": "2026-12-25T11:59:00.5Z", "decoded_payload": { "dimmingLevel": 80 } },
    });
    let observation = one(&mapping, "v3/lamps@ttn/devices/lamp-1/up", &uplink);
    assert_eq!(fitted(&observation, "luminaire").0, json!({ "dimmingLevel": 80 }));
    let (topic, message) = dim(&mapping, &observation.address, 30.5).unwrap();
    assert_eq!(topic, "v3/lamps@ttn/devices/lamp-1/down/replace");
    assert_eq!(
        message["downlinks"],
        json!([{ "f_port": 10, "priority": "NORMAL", "decoded_payload": { "dimmingLevel": 30.5 } }])
    );
    let unseen = Address { id: "lamp-2".to_owned(), parts: Vec::new() };
    assert!(dim(&mapping, &unseen, 1.0).unwrap_err().contains("`--level application=VALUE`"));
}

#[test]
fn a_things_stack_device_that_goes_by_its_dev_eui_gets_downlinks_under_its_device_id() {
    let stack = mapping("format: things-stack");
    let uplink = json!({
        "end_device_ids": { "device_id": "lamp-1", "dev_eui": "24E124713D320001" },
        "uplink_message": { "decoded_payload": { "dimmingLevel": 80 } },
    });
    let topic = "v3/lamps/devices/lamp-1/up";
    let address = one(&stack, topic, &uplink).by_dev_eui().unwrap().address;
    assert_eq!(address.id, "24e124713d320001");
    assert_eq!(dim(&stack, &address, 1.0).unwrap().0, "v3/lamps/devices/lamp-1/down/replace");
    let exchanged = Address { id: "lamp-2".to_owned(), ..address };
    assert_eq!(dim(&stack, &exchanged, 1.0).unwrap().0, "v3/lamps/devices/lamp-2/down/replace");

    assert_eq!(one(&stack, "v3/lamps/devices/eui-24e124713d320001/up", &uplink).dev_eui, None);
    let own_ids = mapping("format: things-stack\ndevice: /uplink_message/decoded_payload/dimmingLevel");
    assert_eq!(one(&own_ids, topic, &uplink).dev_eui, None);
}

#[test]
fn a_zigbee_lamp_reports_each_level_that_it_is_set_to() {
    let mapping = mapping("format: zigbee2mqtt\ntopic: z2m/{device#}");
    let address = one(&mapping, "z2m/Hall/Lamp 1", &json!({ "state": "ON" })).address;
    let mut state = json!({ "state": "ON", "brightness": 254, "linkquality": 80 });
    for level in (0..=100).rev() {
        let (topic, order) = dim(&mapping, &address, level.into()).unwrap();
        assert_eq!(topic, "z2m/Hall/Lamp 1/set");
        file::merge(&mut state, order);
        let (values, refusals) = fitted(&one(&mapping, "z2m/Hall/Lamp 1", &state), "luminaire");
        assert_eq!(values, json!({ "dimmingLevel": level, "powerState": if level == 0 { "off" } else { "on" } }));
        assert!(refusals.is_empty() && state["brightness"].is_u64());
    }
    for topic in ["z2m/bridge/state", "z2m/Lamp/set", "z2m/bridge/availability"] {
        assert_eq!(convert(&mapping, topic, &state), [], "{topic}");
    }
}

#[test]
fn the_zigbee_bridge_reports_whether_it_is_online() {
    let mapping = mapping("format: zigbee2mqtt\ntopic: zigbee2mqtt/lamps/{device#}");
    assert_eq!(mapping.source_state("zigbee2mqtt/bridge/state", br#"{"state":"offline"}"#), Some(false));
    assert_eq!(mapping.source_state("zigbee2mqtt/bridge/state", b"Online"), Some(true));
    assert_eq!(mapping.source_state("zigbee2mqtt/bridge/state", b""), None);
    assert_eq!(mapping.source_state("zigbee2mqtt/lamps/1/availability", b"offline"), None);
    assert!(mapping.ignores_topic("zigbee2mqtt/bridge/state"));
}

#[test]
fn neither_a_common_value_nor_one_out_of_range_confirms_a_kind() {
    let mapping = mapping("format: zigbee2mqtt");
    let confirm = |state| one(&mapping, "zigbee2mqtt/new", &state).confirm(&kinds()["waste_container"]);
    let doubts = confirm(json!({ "temperature": 21, "battery": 90, "fillingLevel": 62 })).unwrap_err();
    assert!(doubts.contains("which is above 1") && doubts.contains("many kinds report temperature"), "{doubts}");
    assert_eq!(confirm(json!({ "battery": 90, "fillingLevel": 0.62 })), Ok(()));
}

#[test]
fn a_level_within_the_tolerance_is_clamped_but_a_sensor_error_code_is_not() {
    let mapping = mapping("attributes: {fillingLevel: {pointer: /cm, factor: -0.01, offset: 1.2, tolerance: 0.2}}");
    for (distance, level) in [(5, json!(1)), (70, json!(0.5)), (130, json!(0)), (6_553, json!(-64.33))] {
        let observation = one(&mapping, "devices/bin", &json!({ "cm": distance }));
        assert_eq!(fitted(&observation, "waste_container").0, json!({ "fillingLevel": level }));
    }
}

#[test]
fn the_fields_with_the_device_and_the_time_do_not_count_as_unused() {
    let mapping = mapping("device: /site\ntime: /at\nattributes: {fillingLevel: /level}");
    let message = json!({ "site": "north", "at": "2026-12-25T12:00:00Z", "level": 0.5, "colour": "green" });
    let observation = one(&mapping, "devices/bin", &message);
    let kinds = kinds();
    assert!(observation.unused_fields(&kinds["waste_container"]).eq(["colour"]));
}

#[test]
fn fields_that_no_rule_reads_and_rules_that_find_nothing_are_known() {
    let mapping = mapping("attributes: {fillingLevel: /level, temperature: /celsius}");
    let observation = one(&mapping, "devices/bin", &json!({ "level": 0.5, "celcius": 4 }));
    let kinds = kinds();
    assert!(observation.unused_fields(&kinds["waste_container"]).eq(["celcius"]));
    assert!(observation.empty_fields(&kinds["waste_container"]).eq(["temperature"]));
}

#[test]
fn the_watts_of_a_zigbee_plug_are_converted_for_a_kind_with_kilowatts() {
    let observation = one(&mapping("format: zigbee2mqtt"), "zigbee2mqtt/plug", &json!({ "power": 60 }));
    assert_eq!(fitted(&observation, "waste_container").0, json!({ "activePower": 0.06 }));
}

#[test]
fn a_file_maps_arrays_factors_tables_and_local_times() {
    let mapping = mapping(
        "kind: waste_container\ntopic: town/{district}/up\neach: /bins\ndevice: /serial\ntime: /sent\n\
         time_format: '%d.%m.%Y %H:%M'\ntime_zone: Europe/Copenhagen\nattributes:\n\
         \x20 fillingLevel: {pointer: /cm/0, factor: -0.01, offset: 1}\n\
         \x20 status: {pointer: /lid, values: {0: ok, 1: lidOpen}}\n",
    );
    let bins = json!([{ "serial": 7, "cm": [43], "lid": 1 }, { "serial": 8, "lid": 2 }, { "cm": [1] }]);
    let mut observations = convert(&mapping, "town/Quay/up", &json!({ "sent": "25.12.2026 13:00", "bins": bins }));
    assert!(observations.pop().unwrap().unwrap_err().contains("names no device"));
    let [first, second] = [0, 1].map(|index| observations[index].clone().unwrap());
    assert_eq!((first.address.id.as_str(), first.district.as_deref(), first.time), ("7", Some("Quay"), Some(noon())));
    assert_eq!(fitted(&first, "waste_container").0, json!({ "fillingLevel": 0.57, "status": "lidOpen" }));
    assert_eq!(fitted(&second, "waste_container").1, ["status: `2` is not one of 0, 1"]);
    assert!(dim(&mapping, &first.address, 1.0).unwrap_err().contains("no `down.topic`"));
}

#[test]
fn a_bare_value_is_taken_by_the_empty_pointer() {
    let mapping = mapping("attributes: {powerState: {pointer: '', values: {ON: on, OFF: off}}}");
    let observation = mapping.convert("devices/a", b"ON\n", noon()).message.observations.remove(0).unwrap();
    assert_eq!(fitted(&observation, "luminaire").0, json!({ "powerState": "on" }));
}

#[test]
fn a_command_is_sent_with_its_template_or_as_the_attributes_that_it_sets() {
    let address = Address { id: "a".to_owned(), parts: Vec::new() };
    let send = |yaml: &str, action: &str, argument: &str| {
        let arguments = [(argument.to_owned(), Value::from(3.0))].into();
        mapping(yaml).command(&address, &kinds()["luminaire"], action, &arguments, timing()).map(|it| it.message)
    };
    assert_eq!(send("format: json", "set_level", "level"), Ok(json!({ "dimmingLevel": 3 })));
    assert!(send("format: json", "blink", "times").unwrap_err().contains("down.commands.blink"));
    let own = "down: {commands: {blink: {effect: 'blink {times}', count: '{times}'}}}";
    assert_eq!(send(own, "blink", "times"), Ok(json!({ "effect": "blink 3", "count": 3 })));
}

#[test]
fn mistakes_in_a_file_are_named_at_the_start() {
    for (yaml, expected) in [
        ("kind: waste_containers", "did you mean `waste_container`"),
        ("kind: waste_container\nattributes: {fillLevel: /a}", "did you mean `fillingLevel`"),
        ("attributes: {fillingLevel: object.level}", "write `/object/level`"),
        ("attributes: {fillingLevel: {pointer: /a, faktor: 2}}", "faktor"),
        ("attributes: {fillingLevel: {pointer: /a, factor: 0}}", "other than 0"),
        ("attributes: {fillingRate: /a}", "a service computes"),
        ("attributes: {status: {pointer: /a, factor: 2}}", "only numbers"),
        ("attributes: {status: {pointer: /a, values: {1: open}}}", "`open` is not one of"),
        ("down: {topic: 'a/{app}'}", "{app} is not"),
        ("down: {commands: {reboot: {}}}", "command `reboot`"),
        ("format: zigbee2mqtt\ntopic: z/#", "needs {device}"),
        ("down: {release: {values: {powerState: 0}}}", "writable attribute `powerState`"),
        ("down: {release: {message: '{until}'}}", "{until} is not"),
        ("down: {release: {mesage: auto}}", "mesage"),
        ("topic: a/{device}/up\ndown: {release: {message: auto}}", "needs its `topic`"),
        ("down: {rate_max: 0}", "down.rate_max must be"),
        ("refusal_status: 503", "refusal_status must be"),
        ("availability: a/b", "availability must be"),
        ("time_zone: Denmark", "not a time zone"),
    ] {
        assert!(mistake(yaml).contains(expected), "{yaml}: {}", mistake(yaml));
    }
}

#[test]
fn a_recording_has_documents_with_or_without_topics() {
    let recording = "devices/a b {\"temperature\": 1}\r\n{\n \"id\": \"c\",\n \"temperature\": 2\n}\ndevices/d {broken\ndevices/e [{}]";
    let messages = mapping("format: json").recorded(recording).unwrap();
    let ids = messages.iter().map(|message| message.observations[0].as_ref().ok().map(|it| it.address.id.as_str()));
    assert_eq!(ids.collect::<Vec<_>>(), [Some("a b"), Some("c"), None, Some("e")]);
}

fn any_json() -> impl Strategy<Value = Json> {
    let leaf = prop_oneof![
        any::<f64>().prop_map(Json::from),
        any::<i64>().prop_map(Json::from),
        ".{0,8}".prop_map(Json::from)
    ];
    let key = prop::sample::select(
        &["time", "object", "id", "state", "brightness", "last_seen", "latitude", "longitude"][..],
    );
    leaf.prop_recursive(3, 24, 5, move |inner| {
        let object = prop::collection::vec((key.clone(), inner.clone()), 0..5).prop_map(Json::from_iter);
        prop_oneof![object, prop::collection::vec(inner, 0..3).prop_map(Json::from)]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_message_gives_a_value_or_a_reason(message in any_json()) {
        for (format, topic) in [("chirpstack", UPLINK_TOPIC), ("zigbee2mqtt", "zigbee2mqtt/a"), ("json", "")] {
            for observation in convert(&mapping(&format!("format: {format}")), topic, &message).into_iter().flatten() {
                let (values, refusals) = fitted(&observation, "luminaire");
                prop_assert!(values != Json::Object(serde_json::Map::new()) || refusals.iter().any(|refusal| !refusal.is_empty()));
            }
        }
    }
}
