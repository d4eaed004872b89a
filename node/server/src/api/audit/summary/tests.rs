//! Tests what the audit log shows of requests, and what it leaves out.

use kvarter_access::{Binding, Scope};
use prost_reflect::DescriptorPool;
use serde_json::json;

use super::*;

const LAMP: &str = "districts/harbour/devices/lamp-1";

fn request(name: &str, fields: serde_json::Value) -> DynamicMessage {
    let pool = DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap();
    let descriptor = pool.get_message_by_name(&format!("kvarter.v1.{name}Request")).unwrap();
    DynamicMessage::deserialize(descriptor, fields).unwrap()
}

fn described(name: &str, fields: serde_json::Value, policy: &Policy) -> (Vec<String>, String) {
    Summary::of(&request(name, fields), &Catalog::built_in(), [&Policy::default(), policy])
}

#[test]
fn a_change_is_described_by_its_twin_and_values() {
    let set = json!([{"attribute": "dimmingLevel", "value": {"number": 30}}]);
    let patch = json!({"name": LAMP, "set": set, "priority": "PRIORITY_OPERATOR", "holdTime": "7200s"});
    let (objects, text) = described("PatchDesired", patch, &Policy::default());
    assert_eq!((objects, &*text), (vec![LAMP.to_owned()], "dimmingLevel=30 priority=operator for 2h"));

    let cancel = json!({"name": format!("{LAMP}/commands/7")});
    assert_eq!(described("CancelCommand", cancel, &Policy::default()).0, [LAMP]);
    let put = json!({"kind": {"name": "bench"}});
    assert_eq!(described("PutKind", put, &Policy::default()).0, ["kinds/bench"]);
}

#[test]
fn a_schedule_is_described_by_its_record_devices_times_and_values() {
    let schedule = json!({
        "name": "harbour/night", "title": "Mette", "devices": ["lamp-1"], "hours": ["sunset..23:00"],
        "set": {"dimmingLevel": {"number": 100}}, "otherwise": {"dimmingLevel": {"number": 100}},
    });
    let record = "districts/harbour/devices/schedule-night";
    let (objects, text) = described("PutSchedule", json!({"schedule": schedule}), &Policy::default());
    assert_eq!(objects, [LAMP, record]);
    assert_eq!(text, "title=… hours=sunset..23:00 dimmingLevel=100 else dimmingLevel=100 devices=lamp-1");
    let resumed = described("PauseSchedule", json!({"name": "harbour/night"}), &Policy::default());
    assert_eq!(resumed, (vec![record.to_owned()], "paused=false".to_owned()));
}

#[test]
fn a_rota_is_described_by_its_record_and_times() {
    let put = json!({"rota": {"name": "water", "receivers": ["anna"], "handover": "08:00"}});
    let (objects, text) = described("PutRota", put, &Policy::default());
    assert_eq!(objects, ["districts/city/devices/rota-water"]);
    assert_eq!(text, "receivers=… handover=08:00");
}

#[test]
fn a_change_of_the_town_is_described_by_its_values_and_days() {
    let update = json!({"kind": "buildings", "set": {"co2Max": {"number": 900}}, "clear": ["closingDays"]});
    let (_, text) = described("UpdateTownSettings", update, &Policy::default());
    assert_eq!(text, "kind=buildings co2Max=900 clear=closingDays");
    let update = json!({"country": "DK", "addDays": ["12-24"]});
    assert_eq!(described("UpdateCalendar", update, &Policy::default()).1, "country=DK add_days=12-24");
}

#[test]
fn a_trial_is_described_by_its_service_and_its_length() {
    let start = json!({"service": "harbour/lighting", "meters": ["cabinet-1", "cabinet-2"], "weeks": 8});
    let (objects, text) = described("StartTrial", start, &Policy::default());
    assert_eq!((objects, &*text), (vec!["districts/harbour/devices/lighting".to_owned()], "meters=2 weeks=8"));
}

#[test]
fn free_texts_locations_and_secrets_are_left_out() {
    let properties = json!({"assignee": {"text": "Mette Hansen"}, "status": {"text": "done"}});
    let device = json!({"name": LAMP, "title": "Mette", "location": {"latitude": 56.1}, "properties": properties});
    let (_, text) = described("BatchRegisterDevices", json!({"devices": [device]}), &Policy::default());
    assert_eq!(text, "location=… title=… assignee=… status=done");

    let add = json!({"subject": "client:lamps", "tokenSha256": "c2VjcmV0"});
    let (objects, text) = described("AddCredential", add, &Policy::default());
    assert_eq!((objects, &*text), (vec!["client:lamps".to_owned()], "token_sha256=…"));
}

#[test]
fn a_label_with_a_mail_address_is_left_out() {
    let long = format!("{}@example.org", "a".repeat(TEXT_CHARS));
    let labels = json!({"jens@example.org": "yes", "long": long, "owner": "Mette <m@example.org>", "pole": "7"});
    let grant = json!({"binding": {"scope": {"labels": labels}}});
    assert_eq!(described("GrantRole", grant, &Policy::default()).1, "…=yes long=… owner=… pole=7");
}

#[test]
fn a_devices_labels_have_values_only_if_kvarter_or_a_role_reads_them() {
    let mut policy = Policy::default();
    let scope = Scope { labels: [("vendor".to_owned(), "b".to_owned())].into(), ..Scope::default() };
    policy.bindings.push(Binding { scope: Some(scope), ..Binding::default() });
    let labels = json!({"kunde": "Anna Berg", "street": "Algade", "tag": "T1", "vendor": "a"});
    for (kind, street) in [("water_meter", "…"), ("waste_container", "Algade")] {
        let request = json!({"devices": [{"name": LAMP, "kind": kind, "labels": labels}]});
        let expected = format!("kind={kind} kunde=… street={street} tag=T1 vendor=a");
        assert_eq!(described("BatchRegisterDevices", request, &policy).1, expected);
    }
}

#[test]
fn each_device_of_a_list_has_a_text_of_its_own() {
    let gauge = |number: u32| {
        let properties = json!({"dangerLevel": {"number": number}});
        json!({"name": format!("{LAMP}{number}"), "kind": "flood_level", "properties": properties})
    };
    let list = request("BatchRegisterDevices", json!({"devices": [gauge(1), gauge(7)], "importId": "3f"}));
    let policy = Policy::default();
    let texts = Summary::by_twin(&list, &Catalog::built_in(), [&policy, &policy]);
    assert_eq!(texts[&format!("{LAMP}1")], "import=3f kind=flood_level dangerLevel=1");
    assert_eq!(texts[&format!("{LAMP}7")], "import=3f kind=flood_level dangerLevel=7");
}

#[test]
fn the_calls_of_an_import_of_readings_have_the_same_text() {
    for count in [1, 2] {
        let call = json!({"id": "3f", "readings": vec![json!({"device": "lamp-1"}); count]});
        assert_eq!(described("ExtendImport", call, &Policy::default()).1, "id=3f");
    }
}

#[test]
fn a_delivery_names_each_of_its_twins_although_most_readings_are_not_decoded() {
    let readings = ["lamp-1", "lamp-1", "lamp-2", "lamp-1"].map(|device| json!({ "device": device }));
    let call = json!({"parent": "districts/harbour", "readings": readings, "sharedReadings": [{"device": "lamp-3"}]});
    let whole = request("ExtendImport", call);
    let thinned = decode_for_summary(whole.descriptor(), &whole.encode_to_vec()).unwrap();
    let describe = |request| Summary::of(request, &Catalog::built_in(), [&Policy::default(); 2]);
    assert_eq!(describe(&thinned), describe(&whole));
    assert!(thinned.encoded_len() < whole.encoded_len());
}

#[test]
fn an_import_names_its_twins_and_a_mistaken_token_is_left_out() {
    let import = json!({"parent": "districts/harbour", "readings": [{"device": "lamp-1"}]});
    assert!(described("ImportReadings", import, &Policy::default()).0.contains(&LAMP.to_owned()));
    let revoke = |id| described("RevokeCredentials", json!({"id": id}), &Policy::default()).1;
    assert_eq!([revoke("3f9a"), revoke("kvt_secret")], ["id=3f9a", "id=…"]);
}

#[test]
fn a_person_is_named_only_by_pseudonym() {
    let mut policy = Policy::default();
    let pseudonym = policy.enrol(&Subject::parse("mette@example.org").unwrap(), u64::MAX);
    let grant = |subject| json!({"binding": {"subject": subject, "role": "reader", "subjectName": "Mette"}});
    let (objects, text) = described("GrantRole", grant("Mette@example.org"), &policy);
    assert_eq!((objects, &*text), (vec![pseudonym], "role=reader subject_name=…"));
    for stranger in ["jens@example.org", "Jens Jensen"] {
        assert_eq!(described("GrantRole", grant(stranger), &policy).0, ["unknown subject"]);
    }
}

#[test]
fn a_long_request_keeps_all_objects_and_a_short_text() {
    let device = |number| json!({"name": format!("{LAMP}{number}"), "labels": {"tag": format!("{number}")}});
    let devices: Vec<_> = (0..1_000).map(device).collect();
    let (objects, text) = described("BatchRegisterDevices", json!({"devices": devices}), &Policy::default());
    assert_eq!((objects.len(), text.chars().count()), (1_000, SUMMARY_CHARS_MAX + 1));
}
