//! A town with a water crew, a lighting contractor and a control room.

use kvarter_api::v1::{AlarmReceiver, DesiredValue, Device, ListRotasResponse, Rota, RotaShift, StoredRota, Twin};
use kvarter_conventions::DeviceName;

use super::*;
use crate::kinds::{alarm, work_order};
use crate::{Change, set};

const HIGH: Sort<'static> = Sort::Alarm { severity: "high" };
const WATER: &str = r#"{"systems": ["water"]}"#;
const LIGHTING: &str = r#"{"systems": ["lighting"]}"#;
const REST: &str = r#"{"rest": true}"#;

fn selection(json: &str) -> Option<kvarter_api::v1::AlarmSelection> {
    selection_to_public(serde_json::from_str(json).unwrap())
}

fn receiver(name: &str, json: &str) -> AlarmReceiver {
    AlarmReceiver {
        name: name.to_owned(),
        severity: "medium".to_owned(),
        selection: selection(json),
        served: true,
        ..AlarmReceiver::default()
    }
}

fn shift(begin_s: i64, call_order: &[&str]) -> RotaShift {
    let begin_time = Some(prost_types::Timestamp { seconds: begin_s, nanos: 0 });
    RotaShift { begin_time, call_order: call_order.iter().map(ToString::to_string).collect(), ..RotaShift::default() }
}

fn rota(json: &str, call_order: &[&str]) -> StoredRota {
    let first = shift(0, call_order);
    let rota = Rota { receivers: first.call_order.clone(), selection: selection(json), ..Rota::default() };
    let mut stored = StoredRota { rota: Some(rota), ..StoredRota::default() };
    stored.shifts.push(first);
    stored
}

fn town() -> ListRotasResponse {
    let mut receivers = Vec::from(["anna", "bo", "carl", "dora"].map(|name| receiver(name, "{}")));
    receivers.push(receiver("room", REST));
    ListRotasResponse {
        rotas: vec![rota(WATER, &["anna", "bo"]), rota(LIGHTING, &["carl", "dora"])],
        receivers,
        escalate_after: Some(prost_types::Duration { seconds: 900, nanos: 0 }),
        ..ListRotasResponse::default()
    }
}

fn twin(name: &str, kind: &str, labels: &[(&str, &str)], content: Vec<Change>) -> Twin {
    let labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let device = Device { name: DeviceName::in_full(name), kind: kind.to_owned(), labels, ..Device::default() };
    let desired = content.into_iter().map(|(attribute, value)| DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(value),
        ..DesiredValue::default()
    });
    Twin { device: Some(device), desired: desired.collect(), ..Twin::default() }
}

fn about(kind: &str) -> Concern {
    Concern::of_twin(&twin("quay/one", kind, &[], Vec::new()))
}

/// A device of each kind, which is named after it.
fn twins() -> BTreeMap<DeviceName, Twin> {
    let mut twins = BTreeMap::new();
    for kind in ["pump", "luminaire", "bus", "connector"] {
        let name = format!("quay/{kind}");
        twins.insert(DeviceName::from_short(&name).unwrap(), twin(&name, kind, &[], Vec::new()));
    }
    twins
}

fn origin(rule: &str, source: &str, labels: &[(&str, &str)], mut content: Vec<Change>) -> Origin {
    content.extend([set(alarm::RULE, rule), set(alarm::ALERT_SOURCE, source)]);
    Origin::of_alarm(&twin("city/one", "alarm", labels, content))
}

fn members(names: &str) -> Change {
    set(alarm::MEMBERS, names)
}

fn told(listed: &ListRotasResponse, sort: Sort<'_>, concern: &Concern) -> String {
    let roster = Roster::new(listed);
    let verdicts = roster.route(Case { sort, concern, about_receiver: None }, 0, 0);
    let names: Vec<&str> =
        verdicts.into_iter().filter(|(_, verdict)| verdict.is_told()).map(|(name, _)| name).collect();
    names.join(" ")
}

#[test]
fn each_alarm_goes_to_its_owner_and_the_rest_to_the_control_room() {
    let mut town = town();
    town.kind_systems.insert("fountain".to_owned(), "water".to_owned());
    for (kind, expected) in
        [("pump", "anna"), ("flood", "anna"), ("fountain", "anna"), ("luminaire", "carl"), ("bench", "room")]
    {
        assert_eq!(told(&town, HIGH, &about(kind)), expected, "{kind}");
    }
    town.receivers.push(receiver("log", "{}"));
    assert_eq!(told(&town, HIGH, &about("pump")), "anna log");
    assert_eq!(told(&town, HIGH, &about("bench")), "log room", "a receiver of everything leaves the rest as it is");
}

#[test]
fn a_device_has_to_match_both_the_receiver_and_its_rota() {
    let mut town = town();
    town.receivers[0] = receiver("anna", r#"{"districts": ["hill"], "labels": {"owner": "town"}}"#);
    for (name, owner, expected) in
        [("hill/one", "town", "anna"), ("hill/one", "port", "bo"), ("quay/one", "town", "bo")]
    {
        let concern = Concern::of_twin(&twin(name, "pump", &[("owner", owner)], Vec::new()));
        assert_eq!(told(&town, HIGH, &concern), expected, "{name} {owner}");
    }
}

#[test]
fn an_alarm_that_no_working_receiver_admits_goes_to_all_of_its_severity() {
    let mut town = town();
    town.receivers[3].severity = "critical".to_owned();
    town.receivers[0].error = "503".to_owned();
    assert_eq!(told(&town, HIGH, &about("pump")), "anna bo");
    town.receivers[1].served = false;
    assert_eq!(told(&town, HIGH, &about("pump")), "anna bo carl room");
    town.receivers.pop();
    assert_eq!(told(&town, HIGH, &about("bench")), "anna bo carl");
}

#[test]
fn an_alarm_below_the_severity_of_its_owners_is_part_of_the_rest() {
    let mut town = town();
    town.receivers[..2].iter_mut().for_each(|receiver| receiver.severity = "critical".to_owned());
    assert_eq!(told(&town, HIGH, &about("pump")), "room");
}

#[test]
fn a_shared_alarm_matches_if_any_of_its_devices_does() {
    for (names, expected) in [
        (r#"["quay/pump","quay/luminaire"]"#, "anna carl"),
        (r#"["quay/luminaire","quay/bus"]"#, "carl room"),
        (r#"["quay/luminaire","quay/connector","quay/retired"]"#, "carl"),
    ] {
        let origin = origin("gateway_gone", "gateway one", &[], vec![members(names)]);
        assert_eq!(told(&town(), HIGH, &origin.concern(&twins())), expected, "{names}");
        assert_eq!(told(&town(), HIGH, &origin.assumed_concern()), "anna carl room", "{names}");
    }
}

#[test]
fn members_that_an_alarm_does_not_name_count_too() {
    for (kinds, expected) in
        [("hill/pump quay/luminaire", "anna carl"), ("quay/cabinet", "carl"), ("", "anna carl room")]
    {
        let content =
            vec![members(r#"["quay/luminaire"]"#), set(alarm::MEMBER_COUNT, 900), set(alarm::MEMBER_KINDS, kinds)];
        let concern = origin("gateway_gone", "gateway one", &[], content).concern(&twins());
        assert_eq!(told(&town(), HIGH, &concern), expected, "{kinds}");
    }
}

#[test]
fn alarms_about_the_cluster_ignore_selections_but_a_rule_of_a_device_with_the_same_name_does_not() {
    for (rule, kind, expected) in [
        ("node_gone", "", "anna carl room"),
        ("undelivered", "receiver", "anna carl room"),
        ("overflow", "basin", "anna"),
    ] {
        let origin = origin(rule, "quay/retired", &[("about_kind", kind)], Vec::new());
        assert_eq!(told(&town(), HIGH, &origin.concern(&twins())), expected, "{rule}");
    }
}

#[test]
fn an_overflow_goes_to_the_owners_of_its_members_if_it_knows_them() {
    for (source, names, count, kinds, expected) in [
        ("high dark", r#"["quay/luminaire"]"#, 1, "", "carl"),
        ("high dark", r#"["quay/luminaire"]"#, 900, "quay/luminaire", "carl"),
        ("high silent", r#"["quay/luminaire"]"#, 900, "hill/pump quay/luminaire", "anna carl"),
        ("high dark", r#"["quay/luminaire"]"#, 900, "", "anna carl room"),
        ("high gateway_gone", r#"["quay/luminaire", "gateway one"]"#, 2, "", "anna carl room"),
        ("high undelivered", r#"["city/receiver-bo"]"#, 1, "", "anna carl room"),
    ] {
        let content = vec![members(names), set(alarm::MEMBER_COUNT, count), set(alarm::MEMBER_KINDS, kinds)];
        let concern = origin("overflow", source, &[], content).concern(&twins());
        assert_eq!(told(&town(), HIGH, &concern), expected, "{source} {count} {kinds}");
    }
}

#[test]
fn each_built_in_rule_either_has_an_owner_or_ignores_selections() {
    let owned = "broken_reference connector_conflict gateway_gone gateway_silent hold_ended_early hold_undelivered \
        ideas_nearly_full missing_input moderation_nearly_full not_handed_back out_of_range price_not_chosen quarantined \
        repair_overdue reports_nearly_full service_failed service_problem service_refused silent uncertain";
    let catalog = kvarter_model::Catalog::built_in();
    for rule in catalog.kind("alarm").unwrap().alarm_titles.keys() {
        let has_owner = owned.split_whitespace().any(|name| name == rule.as_str());
        let concern = origin(rule, "somewhere", &[], Vec::new()).concern(&twins());
        assert_eq!(concern.is_about_cluster, !has_owner, "{rule}");
    }
}

#[test]
fn a_work_order_goes_to_the_owners_of_its_device_without_shifts_and_without_a_fallback() {
    let mut town = town();
    town.receivers.iter_mut().for_each(|receiver| receiver.work_orders = true);
    town.receivers[1].crew_digest = crew_digest("Night crew");
    let concern = |device: &str| {
        let order = twin("quay/order", "work_order", &[], vec![set(work_order::DEVICE, device)]);
        Origin::of_work_order(&order).concern(&twins())
    };
    let unassigned = Sort::WorkOrder { crew: "" };
    assert_eq!(told(&town, unassigned, &concern("pump")), "anna");
    assert_eq!(told(&town, Sort::WorkOrder { crew: "night crew " }, &concern("pump")), "anna bo");
    assert_eq!(told(&town, unassigned, &concern("")), "room");
    assert_eq!(told(&town, HIGH, &about("pump")), "");
    town.receivers.pop();
    assert_eq!(told(&town, unassigned, &concern("bus")), "");
}

#[test]
fn the_forecast_has_the_times_of_escalations_and_handovers() {
    let mut town = town();
    town.rotas[0] = rota(WATER, &["anna", "bo", "dora"]);
    town.rotas[0].shifts.push(shift(5_000, &["bo", "dora", "anna"]));
    let roster = Roster::new(&town);
    let concern = about("pump");
    let times = |waiting: Option<Waiting>| -> Vec<Option<i64>> {
        let case = Case { sort: HIGH, concern: &concern, about_receiver: None };
        roster.forecast(case, waiting, 100).into_values().map(|(time_s, _)| time_s).collect()
    };
    let waiting = Waiting { since_s: 100, escalates_s: Some(1_000) };
    assert_eq!(times(Some(waiting)), [Some(100), Some(1_000), None, Some(1_920), None]);
    assert_eq!(times(None), [Some(100), Some(5_000), None, None, None], "an acknowledged alarm waits for the handover");
}

#[test]
fn a_receiver_of_the_rest_with_a_higher_severity_than_an_owner_gets_a_warning() {
    let mut town = town();
    assert_eq!(Roster::new(&town).rest_warning(), None);
    "low".clone_into(&mut town.receivers[2].severity);
    let warning = Roster::new(&town).rest_warning().unwrap();
    assert!(warning.contains("can go to carl") && warning.contains(r#"severity = "low" for room"#), "{warning}");
    "low".clone_into(&mut town.receivers[4].severity);
    assert_eq!(Roster::new(&town).rest_warning(), None);
}
