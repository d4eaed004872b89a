//! Reads the calls of stations into one form for both versions. Pure.
//!
//! It does not check them against the schemas, which many stations break: it asks only for the fields that it uses.

use jiff::Timestamp;
use serde_json::{Value as Json, json};

use super::frame::CallError;
use super::meter::{self, MeterSample};
use super::outlet::{ChargingNeeds, IDLE, OutletReport};
use super::session::{Stage, Transaction};
use crate::log::printable;
use crate::values;

/// The highest number of a station's outlet.
const OUTLETS_MAX: u32 = 128;
/// Of a token, a transaction's id or a reason. OCPP allows 36 characters.
const TEXT_BYTES: usize = 128;

/// They need an empty result, and say nothing about an outlet. A station would repeat them after an error.
const NOTIFICATIONS: [&str; 10] = [
    "ClearedChargingLimit",
    "DiagnosticsStatusNotification",
    "FirmwareStatusNotification",
    "LogStatusNotification",
    "NotifyChargingLimit",
    "NotifyEvent",
    "NotifyReport",
    "ReportChargingProfiles",
    "SecurityEventNotification",
    "SignedFirmwareStatusNotification",
];

/// The other calls that the standards give to stations.
const UNSUPPORTED: [&str; 9] = [
    "Get15118EVCertificate",
    "GetCertificateStatus",
    "NotifyCustomerInformation",
    "NotifyDisplayMessages",
    "NotifyEVChargingSchedule",
    "NotifyMonitoringReport",
    "PublishFirmwareStatusNotification",
    "ReservationStatusUpdate",
    "SignCertificate",
];

/// Each status, with the `connectorStatus` and the `chargingState` that it means.
const STATUSES: [(&str, &str, Option<&str>); 10] = [
    ("Available", "Available", Some(IDLE)),
    ("Occupied", "Occupied", None),
    ("Preparing", "Occupied", Some("EVConnected")),
    ("Charging", "Occupied", Some("Charging")),
    ("SuspendedEV", "Occupied", Some("SuspendedEV")),
    ("SuspendedEVSE", "Occupied", Some("SuspendedEVSE")),
    ("Finishing", "Occupied", Some(IDLE)),
    ("Reserved", "Reserved", Some(IDLE)),
    ("Unavailable", "Unavailable", Some(IDLE)),
    ("Faulted", "Faulted", None),
];

#[derive(Debug)]
pub(super) enum StationRequest {
    Boot,
    Heartbeat,
    Authorize {
        token: String,
    },
    /// Outlet 0 is the station as a whole.
    Report {
        outlet: u32,
        report: OutletReport,
        result: Json,
    },
    Transaction(Transaction, OutletReport),
    Notification {
        result: Json,
    },
}

impl StationRequest {
    pub(super) fn parse(action: &str, payload: &Json, now: Timestamp) -> Result<Self, CallError> {
        let report = OutletReport {
            time: meter::time_of(payload, now),
            samples: meter::samples(&payload["meterValue"], now),
            ..OutletReport::default()
        };
        let about_outlet = |report, result| Ok(Self::Report { outlet: required_outlet(payload)?, report, result });
        match action {
            "BootNotification" => Ok(Self::Boot),
            "Heartbeat" => Ok(Self::Heartbeat),
            "Authorize" => Ok(Self::Authorize { token: token(payload).unwrap_or_default() }),
            "StatusNotification" => about_outlet(with_status(report, payload)?, json!({})),
            "MeterValues" => about_outlet(report, json!({})),
            "NotifyEVChargingNeeds" => {
                let needs = Some(needs(&payload["chargingNeeds"]));
                // `Accepted` would promise a schedule for the whole stay.
                about_outlet(OutletReport { needs, ..report }, json!({ "status": "Processing" }))
            }
            "StartTransaction" => start(payload, report),
            "StopTransaction" => Ok(stop(payload, report)),
            "TransactionEvent" => event(payload, report),
            "DataTransfer" => Ok(Self::Notification { result: json!({ "status": "UnknownVendorId" }) }),
            _ if NOTIFICATIONS.contains(&action) => Ok(Self::Notification { result: json!({}) }),
            _ if UNSUPPORTED.contains(&action) => Err(CallError::UnsupportedAction(action.to_owned())),
            _ => Err(CallError::UnknownAction(action.to_owned())),
        }
    }

    /// With the number of its outlet, if it names one.
    pub(super) fn into_report(self) -> Option<(u32, OutletReport)> {
        match self {
            Self::Report { outlet, report, .. } if outlet > 0 => Some((outlet, report)),
            Self::Transaction(transaction, report) => Some((transaction.outlet?, report)),
            _ => None,
        }
    }
}

fn text(json: &Json) -> Option<String> {
    values::text(json).map(|text| printable(&text, TEXT_BYTES)).filter(|text| !text.is_empty())
}

fn token(payload: &Json) -> Option<String> {
    text(&payload["idTag"]).or_else(|| text(&payload["idToken"]["idToken"]))
}

fn outlet(json: &Json) -> Option<u32> {
    text(json)?.parse().ok().filter(|number| *number <= OUTLETS_MAX)
}

fn required_outlet(payload: &Json) -> Result<u32, CallError> {
    let field = if payload["evseId"].is_null() { "connectorId" } else { "evseId" };
    outlet(payload.get(field).ok_or(CallError::Missing(field))?).ok_or(CallError::Invalid(field))
}

fn with_status(report: OutletReport, payload: &Json) -> Result<OutletReport, CallError> {
    let stated = payload["connectorStatus"].as_str().or(payload["status"].as_str());
    let stated = stated.ok_or(CallError::Missing("status"))?;
    let known = STATUSES.iter().find(|(name, ..)| name.eq_ignore_ascii_case(stated));
    let (_, status, state) = known.ok_or(CallError::Invalid("status"))?;
    let plug = outlet(&payload["connectorId"]);
    Ok(OutletReport { status: Some(status), state: state.map(str::to_owned), plug, ..report })
}

fn needs(needs: &Json) -> ChargingNeeds {
    let amount = |parameters: &str| values::number(&needs[parameters]["energyAmount"]);
    ChargingNeeds {
        energy_wh: amount("acChargingParameters").or_else(|| amount("dcChargingParameters")),
        departure: meter::timestamp(&needs["departureTime"]),
    }
}

/// What the messages about a transaction have in common.
fn transaction(stage: Stage, payload: &Json, report: &OutletReport) -> Transaction {
    let parts = ["connectorId", "timestamp", "meterStart", "meterStop"].map(|field| text(&payload[field]));
    Transaction {
        stage,
        fingerprint: parts.map(Option::unwrap_or_default).join(" "),
        time: report.time,
        token: token(payload),
        ..Transaction::default()
    }
}

fn start(payload: &Json, mut report: OutletReport) -> Result<StationRequest, CallError> {
    let mut started = transaction(Stage::Started, payload, &report);
    started.outlet = Some(required_outlet(payload)?);
    started.start_wh = values::number(&payload["meterStart"]);
    report.samples = vec![MeterSample { time: report.time, register_wh: started.start_wh, ..MeterSample::default() }];
    Ok(StationRequest::Transaction(started, report))
}

fn stop(payload: &Json, report: OutletReport) -> StationRequest {
    let mut ended = transaction(Stage::Ended, payload, &report);
    // Stations send -1 or 0 for a transaction that began while they were offline.
    ended.id = text(&payload["transactionId"]).filter(|id| id.parse().is_ok_and(|id: i64| id > 0));
    ended.start_wh = begin_wh(&meter::samples(&payload["transactionData"], Timestamp::UNIX_EPOCH));
    ended.register_wh = values::number(&payload["meterStop"]);
    ended.reason = text(&payload["reason"]);
    end(ended, report)
}

fn event(payload: &Json, mut report: OutletReport) -> Result<StationRequest, CallError> {
    let stage = match payload["eventType"].as_str().ok_or(CallError::Missing("eventType"))? {
        "Started" => Stage::Started,
        "Updated" => Stage::Updated,
        "Ended" => Stage::Ended,
        _ => return Err(CallError::Invalid("eventType")),
    };
    let details = &payload["transactionInfo"];
    let mut event = transaction(stage, payload, &report);
    event.id = Some(text(&details["transactionId"]).ok_or(CallError::Missing("transactionId"))?);
    event.outlet = outlet(&payload["evse"]["id"]);
    event.start_wh = begin_wh(&report.samples);
    event.register_wh = report.samples.iter().rev().filter(|it| !it.is_begin).find_map(|it| it.register_wh);
    event.reason = text(&details["stoppedReason"]);
    report.state = text(&details["chargingState"]);
    Ok(if stage == Stage::Ended { end(event, report) } else { StationRequest::Transaction(event, report) })
}

fn begin_wh(samples: &[MeterSample]) -> Option<f64> {
    samples.iter().filter(|sample| sample.is_begin).find_map(|sample| sample.register_wh)
}

/// Of its meter values, only the last register is a reading. The others repeat those of earlier messages.
fn end(ended: Transaction, report: OutletReport) -> StationRequest {
    let samples = vec![MeterSample { time: report.time, register_wh: ended.register_wh, ..MeterSample::default() }];
    StationRequest::Transaction(ended, OutletReport { state: Some(IDLE.to_owned()), samples, ..report })
}
