//! Tests the pure parts of the OCPP connector, mostly with the non-standard messages that real stations send.
//! `test_ocpp.py` tests whole stations.

mod meters;
mod profiles;
mod states;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value as Json, json};

use super::admission::Passwords;
use super::clock::{Arrival, StationClock};
use super::frame::BrokenFrame;
use super::outlet::{Outlet, OutletReport};
use super::presence::Pings;
use super::request::StationRequest;
use super::session::{ChargingSession, Transaction, record_name};
use super::{meter, station};
use crate::observation::Observation;

const TIME: &str = "2026-03-01T12:00:00Z";

fn now() -> Timestamp {
    TIME.parse().unwrap()
}

fn arrival() -> Arrival {
    Arrival::uncorrected(now())
}

fn observe(outlet: &mut Outlet, action: &str, payload: &Json) -> Vec<Observation> {
    let (number, report) = StationRequest::parse(action, payload, arrival()).unwrap().into_reports().remove(0);
    outlet.observe(&station::address("CP", number), report, now()).into_iter().map(Result::unwrap).collect()
}

fn transaction(action: &str, payload: &Json) -> Transaction {
    match StationRequest::parse(action, payload, arrival()).unwrap() {
        StationRequest::Transaction(transaction, _) => transaction,
        other => panic!("{other:?}"),
    }
}

#[test]
fn phases_are_joined_unless_there_is_a_total_and_empty_values_are_left_out() {
    let values = json!([
        { "measurand": "Power.Active.Import", "phase": "L1-N", "unit": "kW", "value": "1,5" },
        { "measurand": "Power.Active.Import", "phase": "L2", "unitOfMeasure": { "multiplier": 2 }, "value": 20 },
        { "measurand": "Power.Active.Import", "location": "Inlet", "value": "9000" },
        { "measurand": "Current.Import", "phase": "L1", "value": "6.5" },
        { "measurand": "Current.Import", "phase": "L2", "value": "8.7", "context": "unheard of" },
        { "measurand": "SoC", "value": "" },
        { "value": "184" },
        { "value": "60", "phase": "L1" },
        { "value": "OCMF|{}", "format": "SignedData" },
    ]);
    let samples = meter::samples(&json!([{ "sampledValue": [] }, { "sampledValue": values }]), arrival());
    let expected = meter::MeterSample {
        power_w: Some(3_500.0),
        current_a: Some(8.7),
        register_wh: Some(184.0),
        unused: vec!["SignedData"],
        ..meter::MeterSample::default()
    };
    assert_eq!(samples, [expected]);
}

#[test]
fn a_clock_that_is_unset_or_ahead_is_not_believed() {
    let time = |text: &str| arrival().time_of(&json!({ "timestamp": text }));
    assert_eq!(["2026-03-01T12:00:00", "2026-03-01T13:00:00.000+01:00"].map(time), [Some(now()); 2]);
    assert_eq!(["1970-01-01T00:00:00.740Z", "2026-03-01T13:00:00Z", "0"].map(time), [None; 3]);
}

#[test]
fn changes_within_a_second_keep_their_order_and_a_repeat_keeps_its_time() {
    let mut outlet = Outlet::default();
    let times = ["Charging", "SuspendedEV", "Charging", "Charging"].map(|status| {
        let payload = json!({ "connectorId": "1", "status": status, "timestamp": TIME });
        observe(&mut outlet, "StatusNotification", &payload)[0].time.unwrap().subsec_millisecond()
    });
    assert_eq!(times, [0, 1, 2, 2]);
}

#[test]
fn the_status_of_the_other_plug_of_an_occupied_outlet_is_ignored() {
    let mut outlet = Outlet::default();
    let counts = [(2, "Occupied"), (1, "Unavailable"), (2, "Available"), (1, "Faulted")].map(|(plug, status)| {
        let payload = json!({ "evseId": 1, "connectorId": plug, "connectorStatus": status });
        observe(&mut outlet, "StatusNotification", &payload).len()
    });
    assert_eq!(counts, [1, 0, 1, 1]);
}

#[test]
fn a_clock_counts_as_behind_only_if_separate_messages_show_the_same_lag() {
    let lead_min = |messages: [(i64, i64); 2]| {
        let mut clock = StationClock::default();
        for (stated, arrived) in messages {
            clock.on_call(
                "StartTransaction",
                &json!({ "timestamp": meters::at(stated).to_string() }),
                meters::at(arrived),
            );
        }
        clock.lead.as_mins()
    };
    assert_eq!([[(-60, 0), (-59, 1)], [(-60, 0), (-59, 0)], [(60, 0), (1, 1)]].map(lead_min), [-60, 0, 0]);
}

#[test]
fn a_state_from_before_an_outage_is_not_confirmed_before_the_station_can_correct_it() {
    let address = station::address("CP", 1);
    let mut outlet = Outlet::default();
    outlet.observe_live(&address, OutletReport { status: Some("Available"), ..OutletReport::default() }, now());
    outlet.reconnect(meters::at(60));
    let counts =
        [60, 61].map(|minute| outlet.observe_live(&address, OutletReport::default(), meters::at(minute)).len());
    assert_eq!(counts, [0, 1]);
}

#[test]
fn a_broken_frame_keeps_its_id() {
    let frames = [r#" [3, "a,1",{"key":["#, r#"[2,"m","MeterValues",{,}]"#, "[2,7,", "[2,\"cut", "<html>"];
    let [m, seven, none] = [json!("m"), json!(7), json!("-1")];
    let expected = [
        BrokenFrame::Reply("a,1".to_owned()),
        BrokenFrame::Call(m),
        BrokenFrame::Call(seven),
        BrokenFrame::Call(none.clone()),
        BrokenFrame::Call(none),
    ];
    assert_eq!(frames.map(|frame| BrokenFrame::read(frame.as_bytes())), expected);
}

#[test]
fn a_station_that_answers_pings_is_gone_when_it_misses_one() {
    let sent = [true, false].map(|is_pong| {
        let mut pings = Pings::default();
        pings.on_frame(is_pong);
        (0..100).take_while(|_| pings.count().is_ok()).count()
    });
    assert_eq!(sent, [1, 10]);
}

#[test]
fn a_station_is_gone_once_for_each_outage_but_not_when_it_replaces_its_connection() {
    let stations = station::Stations::default();
    let station = stations.named("CP");
    assert_eq!([false, true, true].map(|includes_unseen| stations.take_gone(includes_unseen).len()), [0, 1, 0]);
    let [replaced, current] = [station.connect(now()), station.connect(now())];
    assert!(replaced.is_cancelled() && stations.take_gone(true).is_empty());
    current.cancel();
    assert_eq!(stations.take_gone(false).len(), 1);
}

#[test]
fn an_outlet_that_may_have_been_at_another_server_is_restored_from_its_twin() {
    let name = kvarter_api::DeviceName::new("garage", "cp-1").unwrap();
    let mut state = station::StationState::default();
    state.restore(1, &kvarter_api::v1::Twin::default());
    state.outlet(1).twin = Some(name.clone());
    state.forget_progress(now());
    assert!(!state.outlet(1).is_restored);
    assert_eq!(state.outlet(1).twin, Some(name));
}

#[test]
fn readings_get_the_current_time_after_the_clock_was_set_back() {
    let mut outlet = Outlet::default();
    let register = |wh: u32| json!({ "evseId": 1, "meterValue": [{ "sampledValue": [{ "value": wh }] }] });
    let (number, report) =
        StationRequest::parse("MeterValues", &register(1_000), arrival()).unwrap().into_reports().remove(0);
    outlet.observe(&station::address("CP", number), report, now() + SignedDuration::from_hours(9_000));
    let observations = observe(&mut outlet, "MeterValues", &register(2_000));
    assert_eq!(observations.iter().filter_map(|observation| observation.time).max(), Some(now()));
}

#[test]
fn the_energy_needed_falls_as_the_meter_rises() {
    let mut outlet = Outlet::default();
    let register = |wh: u32| json!({ "evseId": 1, "meterValue": [{ "sampledValue": [{ "value": wh }] }] });
    observe(&mut outlet, "MeterValues", &register(1_000));
    let needs = json!({ "evseId": 1, "chargingNeeds": { "acChargingParameters": { "energyAmount": 9_000 } } });
    observe(&mut outlet, "NotifyEVChargingNeeds", &needs);
    let fields = observe(&mut outlet, "MeterValues", &register(3_500)).remove(0).fields;
    assert_eq!(fields.iter().find(|field| field.name == "energyNeeded").unwrap().value, Ok(json!(6.5)));
}

#[test]
fn ids_and_names_of_sessions_are_the_same_in_every_release() {
    let start = transaction("StartTransaction", &json!({ "connectorId": 1, "meterStart": 971, "timestamp": TIME }));
    assert_eq!(start.derive_id("CP", 0), "1201918146");
    assert_ne!(start.derive_id("CP", 1), start.derive_id("CP", 0));
    assert_eq!(record_name("CP", "7"), "session-1a24d63855d67d81");
}

#[test]
fn a_session_with_a_wrong_clock_and_a_falling_meter_is_marked_as_estimated_and_incomplete() {
    let start = transaction("StartTransaction", &json!({ "connectorId": 1, "meterStart": 971, "timestamp": "1970" }));
    let stop = transaction("StopTransaction", &json!({ "transactionId": 7, "meterStop": 0, "timestamp": TIME }));
    let mut session = ChargingSession::new("CP", "7");
    session.apply(&start, None, now());
    session.apply(&stop, None, now());
    assert_eq!((session.0["status"].text(), session.0.get("energy")), (Some("incomplete"), None));
    assert_eq!(session.0["timeEstimated"], true.into());
    let before = session.clone();
    session.apply(&start, None, now() + SignedDuration::from_hours(1));
    assert_eq!(session, before);
}

#[test]
fn an_end_matches_its_session_despite_a_different_token_case_or_timestamp() {
    let start = json!({ "connectorId": 1, "idTag": "AB", "meterStart": 0, "timestamp": TIME });
    let stop = |wh: u32, time: &str| {
        transaction("StopTransaction", &json!({ "idTag": "ab", "meterStop": wh, "timestamp": time }))
    };
    let mut session = ChargingSession::new("CP", "7");
    session.apply(&transaction("StartTransaction", &start), Some(true), now());
    assert!(session.can_end_with(&stop(900, TIME)));
    session.apply(&stop(900, TIME), Some(true), now());
    assert_eq!([900, 1_800].map(|wh| session.has_other_end(&stop(wh, "2026-03-01T12:01:00Z"))), [false, true]);
}

#[test]
fn a_password_is_accepted_as_text_or_as_bytes_and_only_for_its_station() {
    let passwords = Passwords::parse("# Quay\r\nA:1\t4142434445464748\r\nB 0123456789abcdef\r\n").unwrap();
    let admits = |id, sent: &str| passwords.admit(id, &format!("Basic {}", BASE64_STANDARD.encode(sent)));
    assert!(admits("A:1", "A:1:4142434445464748") && admits("A:1", "A:1:ABCDEFGH"));
    assert!(!admits("B", "B:4142434445464748") && !admits("A:1", "B:0123456789abcdef") && !admits("C", "C:"));
    assert!(["", "A short", "A:0123456789abcdef"].iter().all(|file| Passwords::parse(file).is_err()));
}
