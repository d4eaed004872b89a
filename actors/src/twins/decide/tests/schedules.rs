//! What a shard lets callers write into the records of schedules.

use kvarter_access::Binding;

use super::authorization::binding;
use super::*;

const RECORD: &str = "quay/schedule-a";
const PUMPS: &str = r#"{"kind":"pump","set":{"speed":80}}"#;
const LAMPS: &str = r#"{"kind":"luminaire","set":{"dimmingLevel":80}}"#;

fn schedule(record: &str, document: &str) -> message::DeviceRegistration {
    let values = [("status", ValueRef::Text("active")), ("document", ValueRef::Text(document))];
    with_properties(record, "schedule", &values)
}

fn put(record: &str, document: &str) -> Request {
    register([schedule(record, document)])
}

fn writing(attribute: &str, text: &str) -> message::PatchDesired {
    desiring(RECORD, attribute, ValueRef::Text(text), Priority::Operator)
}

fn in_quay(role: &str, kind: Option<&str>, owner: Option<&str>) -> Binding {
    let mut binding = binding(role, kind, owner);
    binding.scope.as_mut().unwrap().districts = vec!["quay".to_owned()];
    binding
}

#[test]
fn a_schedule_that_cannot_work_is_refused_however_it_is_written() {
    let mut shard = Shard::new();
    shard.ask(put(RECORD, PUMPS));
    let too_fast = PUMPS.replace("80", "101");
    let by_service = message::PatchDesired { priority: Priority::Service.to_message(), ..writing("document", LAMPS) };
    for (request, error) in [
        (put(RECORD, &too_fast), "out of range"),
        (put("quay/a", PUMPS), "DISTRICT/schedule-NAME"),
        (register([device("quay/schedule-b", "schedule")]), "needs its `status`"),
        (Request::PatchDesired(writing("document", &too_fast)), "out of range"),
        (Request::PatchDesired(writing("state", "on")), "only the cluster writes `state`"),
        (Request::PatchDesired(by_service), "priority `operator`"),
        (Request::PatchDesired(message::PatchDesired { for_ms: 1_000, ..writing("status", "paused") }), "hold time"),
        (Request::PatchDesired(clearing(RECORD, "document", Priority::Operator)), "needs its `document`"),
    ] {
        let refusal = shard.error_as(&[binding("admin", None, None)], request);
        assert!(refusal.contains(error) && shard.facts.facts.is_empty(), "{error}: {refusal}");
    }
}

#[test]
fn creating_a_schedule_can_be_repeated_and_replaces_only_a_removed_one() {
    let mut shard = Shard::new();
    let admin = [binding("admin", None, None)];
    let create = |document: &str| {
        let devices = vec![schedule(RECORD, document)];
        Request::RegisterDevices(message::RegisterDevices { devices, create_only: true, list: None })
    };
    assert_eq!(shard.error_as(&admin, create(PUMPS)), "");
    assert_eq!(shard.error_as(&admin, create(PUMPS)), "");
    assert!(shard.error_as(&admin, create(LAMPS)).contains("choose another name"));
    shard.ask(Request::PatchDesired(writing("status", "removed")));
    assert_eq!(shard.error_as(&admin, create(LAMPS)), "");
}

#[test]
fn an_operator_can_edit_only_the_schedules_of_her_own_district() {
    let mut shard = Shard::new();
    let operator = [in_quay("operator", None, None)];
    assert_eq!(shard.error_as(&operator, put(RECORD, PUMPS)), "");
    assert_eq!(shard.error_as(&operator, Request::PatchDesired(writing("status", "removed"))), "");
    assert!(shard.error_as(&operator, put("park/schedule-a", PUMPS)).contains("`edit-records`"));
    let with_records = [in_quay("operator", None, None), binding("engineer", None, None)];
    assert!(shard.error_as(&with_records, put("city/schedule-a", PUMPS)).contains("`steer`"));
    let elsewhere = PUMPS.replace(r#""set""#, r#""when":["park/gauge.currentLevel > 1"],"set""#);
    assert!(shard.error_as(&operator, put(RECORD, &elsewhere)).contains("`read` for `park/gauge`"));
    assert_eq!(shard.error_as(&with_records, put(RECORD, &elsewhere)), "");
    assert_eq!(shard.error_as(&operator, Request::PatchDesired(writing("status", "paused"))), "");
    assert!(shard.error_as(&operator, Request::PatchDesired(writing("status", "active"))).contains("`read`"));
}

#[test]
fn writing_a_schedule_needs_the_permission_to_steer_its_devices() {
    let mut shard = Shard::new();
    let engineer = || binding("engineer", None, None);
    let own_pumps = PUMPS.replace(r#""set""#, r#""labels":{"owner":"me"},"set""#);
    let owner = [engineer(), in_quay("operator", Some("pump"), Some("me"))];
    assert_eq!(shard.error_as(&owner, put(RECORD, &own_pumps)), "");
    assert!(shard.error_as(&owner, put(RECORD, PUMPS)).contains("`steer`"));
    assert!(shard.error_as(&[engineer(), binding("vendor", None, None)], put(RECORD, &own_pumps)).contains("`steer`"));

    shard.ask(put(RECORD, LAMPS));
    for request in [put(RECORD, &own_pumps), Request::PatchDesired(writing("status", "paused")), retire(RECORD)] {
        assert!(shard.error_as(&owner, request).contains("`steer`"), "the stored document counts, too");
    }
}

#[test]
fn neither_a_service_nor_a_gateway_writes_a_schedule() {
    let mut shard = Shard::new();
    shard.ask(put(RECORD, PUMPS));
    let step = message::StepService {
        name: "quay/lighting".into(),
        kind: "lighting".into(),
        records: vec![schedule("quay/schedule-b", PUMPS)],
        ..Default::default()
    };
    let service = [binding("service", None, None)];
    assert!(shard.error_as(&service, Request::StepService(Box::new(step))).contains("a service cannot write"));
    let step = Request::StepSchedules(message::StepSchedules::default());
    assert!(shard.error_as(&[binding("operator", None, None)], step).contains("only the cluster"));

    shard.ask(open(1, "gateway", 1));
    let Reply::DevicesAttached(attached) = shard.ask(attach(1, &[RECORD])) else { panic!("it is answered") };
    assert!(attached.devices[0].error.contains("cannot have a gateway"));
}
