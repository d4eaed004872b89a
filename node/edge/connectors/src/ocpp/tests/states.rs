//! Tests the status, state and errors of an outlet, and the timestamps with which its twin receives them.

use jiff::SignedDuration;
use serde_json::{Value as Json, json};

use super::meters::{Site, at};

fn status(site: &mut Site, outlet: u32, minute: i64, status: &str, code: &str) {
    let time = at(minute).to_string();
    let payload =
        json!({ "connectorId": outlet, "status": status, "errorCode": code, "info": "E7", "timestamp": time });
    site.call("StatusNotification", &payload);
}

fn errors(site: &Site) -> Json {
    ["connectorStatus", "errorCode", "warning"].into_iter().map(|name| site.value(name)).collect()
}

#[test]
fn a_status_with_the_time_of_its_last_change_is_confirmed_at_the_present_time() {
    let lag = SignedDuration::from_secs(30);
    let mut site = Site::default();
    status(&mut site, 1, -2_880, "Available", "NoError");
    assert_eq!(site.latest("chargingState"), Some((at(0) - lag, json!("Idle"))));
    status(&mut site, 1, -2, "Charging", "NoError");
    assert_eq!(site.value("chargingState"), "Charging");
    for (minute, confirmed) in [(4, 4), (5, 4)] {
        site.minute = minute;
        site.call("Heartbeat", &json!({}));
        assert_eq!(site.latest("chargingState"), Some((at(confirmed) - lag, json!("Charging"))));
    }
}

#[test]
fn a_queued_transaction_does_not_replace_the_present_state() {
    let mut site = Site::default();
    status(&mut site, 1, 0, "Charging", "NoError");
    site.call("StopTransaction", &json!({ "timestamp": at(-60).to_string() }));
    site.minute = 4;
    site.call("Heartbeat", &json!({}));
    assert_eq!(site.value("chargingState"), "Charging");
}

#[test]
fn a_station_fault_marks_its_outlet_as_faulted_until_it_ends_even_across_a_restart() {
    let mut site = Site::default();
    status(&mut site, 1, 0, "Available", "NoError");
    status(&mut site, 0, 0, "Faulted", "GroundFailure");
    assert_eq!(errors(&site), json!(["Faulted", "GroundFailure, E7 (whole station)", null]));
    site.restart();
    status(&mut site, 1, 0, "Preparing", "NoError");
    assert_eq!(site.value("connectorStatus"), "Faulted");
    status(&mut site, 0, 0, "Available", "NoError");
    assert_eq!(errors(&site), json!(["Occupied", "", null]));
}

#[test]
fn an_error_without_a_fault_is_a_warning() {
    let mut site = Site::default();
    status(&mut site, 1, 0, "Charging", "HighTemperature");
    assert_eq!(errors(&site), json!(["Occupied", "HighTemperature, E7", true]));
    status(&mut site, 1, 0, "Faulted", "HighTemperature");
    assert_eq!(errors(&site), json!(["Faulted", "HighTemperature, E7", false]));
}

#[test]
fn an_event_gives_a_fault_its_code() {
    let mut site = Site::default();
    let event = |site: &mut Site, value: &str| {
        let mut event = json!({ "actualValue": value, "techCode": "E7", "variable": { "name": "Tripped" } });
        event["component"] = json!({ "name": "RCD", "evse": { "id": 1 } });
        site.call("NotifyEvent", &json!({ "eventData": [event] }));
    };
    event(&mut site, "true");
    site.call("StatusNotification", &json!({ "evseId": 1, "connectorId": 1, "connectorStatus": "Faulted" }));
    assert_eq!(errors(&site), json!(["Faulted", "RCD Tripped, E7", false]));
    event(&mut site, "false");
    assert_eq!(site.value("errorCode"), "");
}
