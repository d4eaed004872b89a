//! Builds the calls from the connector to a station, for both OCPP versions. Charging profiles are in `profile.rs`.
//! Pure.

use jiff::Timestamp;
use serde_json::{Value as Json, json};

use super::frame::OcppVersion::{self, V16, V201};
use crate::observation::Refusal;
use crate::values;

/// An action and its payload.
pub(super) type CentralCall = (&'static str, Json);

/// A configuration key of OCPP 1.6, which is a variable of a component in 2.0.1.
pub(super) struct StationSetting {
    key: &'static str,
    component: &'static str,
    variable: &'static str,
}

pub(super) const RATE_UNITS: StationSetting = StationSetting {
    key: "ChargingScheduleAllowedChargingRateUnit",
    component: "SmartChargingCtrlr",
    variable: "RateUnit",
};
pub(super) const STACK_LEVEL: StationSetting = StationSetting {
    key: "ChargeProfileMaxStackLevel",
    component: "SmartChargingCtrlr",
    variable: "ProfileStackLevel",
};
pub(super) const MEASURANDS: StationSetting =
    StationSetting { key: "MeterValuesSampledData", component: "SampledDataCtrlr", variable: "TxUpdatedMeasurands" };
pub(super) const SAMPLE_INTERVAL: StationSetting =
    StationSetting { key: "MeterValueSampleInterval", component: "SampledDataCtrlr", variable: "TxUpdatedInterval" };

/// Formats a time in whole seconds, because some stations cannot parse fractions.
pub(super) fn time(time: Timestamp) -> String {
    format!("{time:.0}")
}

/// Fails unless the station's result says that it accepted the request.
pub(super) fn check_accepted(result: &Json) -> Result<(), Refusal> {
    let status = result.pointer("/setVariableResult/0/attributeStatus").unwrap_or(&result["status"]);
    match status.as_str() {
        Some("Accepted" | "Scheduled" | "Unlocked") => Ok(()),
        _ => Err(format!("the station answers {}", values::shown(status))),
    }
}

impl StationSetting {
    fn variable(&self) -> Json {
        json!({ "component": { "name": self.component }, "variable": { "name": self.variable } })
    }

    pub(super) fn read(&self, version: OcppVersion) -> CentralCall {
        match version {
            V16 => ("GetConfiguration", json!({ "key": [self.key] })),
            V201 => ("GetVariables", json!({ "getVariableData": [self.variable()] })),
        }
    }

    /// Extracts this setting's value from a result. It is looked up by key, because a station may answer with all its
    /// keys.
    pub(super) fn value_in(&self, result: &Json) -> Option<String> {
        match result["configurationKey"].as_array() {
            Some(keys) => values::text(&keys.iter().find(|entry| entry["key"] == self.key)?["value"]),
            None => values::text(&result["getVariableResult"][0]["attributeValue"]),
        }
    }

    pub(super) fn write(&self, version: OcppVersion, value: &str) -> CentralCall {
        let mut variable = self.variable();
        variable["attributeValue"] = value.into();
        match version {
            V16 => ("ChangeConfiguration", json!({ "key": self.key, "value": value })),
            V201 => ("SetVariables", json!({ "setVariableData": [variable] })),
        }
    }
}

pub(super) fn trigger_status(version: OcppVersion, outlet: Option<u32>) -> CentralCall {
    let mut payload = json!({ "requestedMessage": "StatusNotification" });
    match (version, outlet) {
        (V16, Some(outlet)) => payload["connectorId"] = outlet.into(),
        (V201, Some(outlet)) => payload["evse"] = json!({ "id": outlet, "connectorId": 1 }),
        (_, None) => {}
    }
    ("TriggerMessage", payload)
}

pub(super) fn start(version: OcppVersion, outlet: u32, token: &str, request_id: u64) -> CentralCall {
    match version {
        V16 => ("RemoteStartTransaction", json!({ "connectorId": outlet, "idTag": token })),
        V201 => {
            let token = json!({ "idToken": token, "type": "Central" });
            ("RequestStartTransaction", json!({ "evseId": outlet, "idToken": token, "remoteStartId": request_id }))
        }
    }
}

/// Builds the call that stops a transaction. Returns `None` if `transaction` is not a valid id in this OCPP version.
pub(super) fn stop(version: OcppVersion, transaction: &str) -> Option<CentralCall> {
    Some(match version {
        V16 => ("RemoteStopTransaction", json!({ "transactionId": transaction.parse::<i32>().ok()? })),
        V201 => ("RequestStopTransaction", json!({ "transactionId": transaction })),
    })
}

pub(super) fn unlock(version: OcppVersion, outlet: u32, plug: u32) -> CentralCall {
    match version {
        V16 => ("UnlockConnector", json!({ "connectorId": outlet })),
        V201 => ("UnlockConnector", json!({ "evseId": outlet, "connectorId": plug })),
    }
}

pub(super) fn reset(version: OcppVersion) -> CentralCall {
    ("Reset", json!({ "type": if version == V16 { "Soft" } else { "Immediate" } }))
}

pub(super) fn change_availability(version: OcppVersion, outlet: u32, is_available: bool) -> CentralCall {
    let status = if is_available { "Operative" } else { "Inoperative" };
    match version {
        V16 => ("ChangeAvailability", json!({ "connectorId": outlet, "type": status })),
        V201 => ("ChangeAvailability", json!({ "evse": { "id": outlet }, "operationalStatus": status })),
    }
}
