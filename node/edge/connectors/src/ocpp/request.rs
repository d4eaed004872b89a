//! Parses the calls of stations into one representation for both OCPP versions. Pure.
//!
//! Calls are not validated against the schemas, which many stations violate. Only the fields that are used are
//! required.

use kvarter_kit::printable;
use serde_json::{Value as Json, json};

use super::clock::{self, Arrival};
use super::fault::ErrorChange;
use super::frame::CallError;
use super::meter::{self, MeterSample, SampleContext};
use super::outlet::{ChargingNeeds, IDLE, OutletReport};
use super::session::{Stage, Transaction};
use crate::values;

/// The highest number of a station's outlet.
pub(super) const OUTLETS_MAX: u32 = 128;
/// Maximum length of a token, a transaction id or a stop reason. OCPP allows 36 characters.
const TEXT_BYTES: usize = 128;

/// Calls that say nothing about an outlet and get an empty result. If they got an error, the station would repeat them.
const NOTIFICATIONS: [&str; 9] = [
    "ClearedChargingLimit",
    "DiagnosticsStatusNotification",
    "FirmwareStatusNotification",
    "LogStatusNotification",
    "NotifyChargingLimit",
    "NotifyReport",
    "ReportChargingProfiles",
    "SecurityEventNotification",
    "SignedFirmwareStatusNotification",
];

/// The remaining calls that the OCPP standards define for stations. They are answered with `NotSupported`.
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

/// Each OCPP status, with the values of `connectorStatus` and `chargingState` that it maps to.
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
#[expect(clippy::large_enum_variant, reason = "a connection has one at a time")]
pub(super) enum StationRequest {
    Boot,
    Heartbeat,
    Authorize {
        token: String,
    },
    /// Reports with the numbers of their outlets, and the result to answer with. Outlet 0 is the station as a whole.
    Reports {
        reports: Vec<(u32, OutletReport)>,
        result: Json,
    },
    Transaction(Transaction, OutletReport),
}

impl StationRequest {
    pub(super) fn parse(action: &str, payload: &Json, arrival: Arrival) -> Result<Self, CallError> {
        let report = OutletReport {
            time: arrival.time_of(payload),
            transaction: text(&payload["transactionId"]),
            samples: meter::samples(&payload["meterValue"], arrival),
            ..OutletReport::default()
        };
        let about_outlet =
            |report, result| Ok(Self::Reports { reports: vec![(required_outlet(payload)?, report)], result });
        let about_nothing = |result| Ok(Self::Reports { reports: Vec::new(), result });
        match action {
            "BootNotification" => Ok(Self::Boot),
            "Heartbeat" => Ok(Self::Heartbeat),
            "Authorize" => Ok(Self::Authorize { token: token(payload).unwrap_or_default() }),
            "StatusNotification" => about_outlet(with_status(report, payload)?, json!({})),
            "MeterValues" => about_outlet(report, json!({})),
            "NotifyEVChargingNeeds" => {
                let needs = Some(needs(&payload["chargingNeeds"]));
                // Answer `Processing`, because `Accepted` would promise a schedule for the car's whole stay.
                about_outlet(OutletReport { needs, ..report }, json!({ "status": "Processing" }))
            }
            "NotifyEvent" => {
                let events = payload["eventData"].as_array().into_iter().flatten();
                let reports = events.filter_map(|event| component_event(event, arrival)).collect();
                Ok(Self::Reports { reports, result: json!({}) })
            }
            "StartTransaction" => start(payload, report, arrival),
            "StopTransaction" => Ok(stop(payload, report, arrival)),
            "TransactionEvent" => event(payload, report, arrival),
            "DataTransfer" => about_nothing(json!({ "status": "UnknownVendorId" })),
            _ if NOTIFICATIONS.contains(&action) => about_nothing(json!({})),
            _ if UNSUPPORTED.contains(&action) => Err(CallError::UnsupportedAction(action.to_owned())),
            _ => Err(CallError::UnknownAction(action.to_owned())),
        }
    }

    /// Returns the status and meter reports that name an outlet, each with the outlet's number. A message that starts
    /// or ends a transaction is marked as such, without checking it against the known charging sessions.
    pub(super) fn into_reports(self) -> Vec<(u32, OutletReport)> {
        match self {
            Self::Reports { reports, .. } => reports.into_iter().filter(|(outlet, _)| *outlet > 0).collect(),
            Self::Transaction(transaction, mut report) => {
                report.begins_transaction = transaction.stage == Stage::Started;
                report.ends_transaction = transaction.stage == Stage::Ended;
                transaction.outlet.map(|outlet| (outlet, report)).into_iter().collect()
            }
            _ => Vec::new(),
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
    let (status, state) = status_named(stated).ok_or(CallError::Invalid("status"))?;
    let plug = outlet(&payload["connectorId"]);
    Ok(OutletReport { status: Some(status), error: ErrorChange::of_status(payload, status), state, plug, ..report })
}

fn status_named(stated: &str) -> Option<(&'static str, Option<String>)> {
    let (_, status, state) = STATUSES.iter().find(|(name, ..)| name.eq_ignore_ascii_case(stated))?;
    Some((status, state.map(str::to_owned)))
}

/// Extracts an error or a status from an OCPP 2.0.1 event. In that version, events carry the error codes that
/// `StatusNotification` lacks.
fn component_event(event: &Json, arrival: Arrival) -> Option<(u32, OutletReport)> {
    let component = &event["component"];
    let number = outlet(&component["evse"]["id"]).unwrap_or(0);
    let report = OutletReport { time: arrival.time_of(event), ..OutletReport::default() };
    let has_status = component["name"] == if number == 0 { "ChargingStation" } else { "Connector" };
    if has_status && event["variable"]["name"] == "AvailabilityState" {
        let (status, state) = status_named(event["actualValue"].as_str()?)?;
        let error = ErrorChange::of_event(event);
        let plug = outlet(&component["evse"]["connectorId"]);
        return Some((number, OutletReport { status: Some(status), error, state, plug, ..report }));
    }
    Some((number, OutletReport { error: Some(ErrorChange::of_event(event)?), ..report }))
}

fn needs(needs: &Json) -> ChargingNeeds {
    let amount = |parameters: &str| values::number(&needs[parameters]["energyAmount"]);
    ChargingNeeds {
        energy_wh: amount("acChargingParameters").or_else(|| amount("dcChargingParameters")),
        departure: clock::timestamp(&needs["departureTime"]),
    }
}

/// Parses the fields that all transaction messages have in common.
fn transaction(stage: Stage, payload: &Json, arrival: Arrival) -> Transaction {
    let parts = ["connectorId", "timestamp", "meterStart", "meterStop"].map(|field| text(&payload[field]));
    Transaction {
        stage,
        fingerprint: parts.map(Option::unwrap_or_default).join(" "),
        // Do not use a corrected time, because the correction may differ when the station repeats the message.
        time: if arrival.is_corrected() { None } else { arrival.time_of(payload) },
        token: token(payload),
        ..Transaction::default()
    }
}

fn start(payload: &Json, mut report: OutletReport, arrival: Arrival) -> Result<StationRequest, CallError> {
    let mut started = transaction(Stage::Started, payload, arrival);
    started.outlet = Some(required_outlet(payload)?);
    started.start_wh = values::number(&payload["meterStart"]);
    report.samples = vec![register(&report, SampleContext::Begin, started.start_wh)];
    Ok(StationRequest::Transaction(started, report))
}

fn stop(payload: &Json, mut report: OutletReport, arrival: Arrival) -> StationRequest {
    let mut ended = transaction(Stage::Ended, payload, arrival);
    report.samples = meter::samples(&payload["transactionData"], arrival);
    // Stations send -1 or 0 for a transaction that began while they were offline.
    ended.id = text(&payload["transactionId"]).filter(|id| id.parse().is_ok_and(|id: i64| id > 0));
    ended.start_wh = begin_wh(&report.samples);
    ended.register_wh = values::number(&payload["meterStop"]);
    ended.reason = text(&payload["reason"]);
    end(ended, report)
}

fn event(payload: &Json, mut report: OutletReport, arrival: Arrival) -> Result<StationRequest, CallError> {
    let stage = match payload["eventType"].as_str().ok_or(CallError::Missing("eventType"))? {
        "Started" => Stage::Started,
        "Updated" => Stage::Updated,
        "Ended" => Stage::Ended,
        _ => return Err(CallError::Invalid("eventType")),
    };
    let details = &payload["transactionInfo"];
    let mut event = transaction(stage, payload, arrival);
    event.id = Some(text(&details["transactionId"]).ok_or(CallError::Missing("transactionId"))?);
    event.outlet = outlet(&payload["evse"]["id"]);
    event.start_wh = begin_wh(&report.samples);
    event.reason = text(&details["stoppedReason"]);
    report.transaction.clone_from(&event.id);
    report.state = text(&details["chargingState"]);
    let last = report.samples.iter_mut().rfind(|it| it.context != SampleContext::Begin && it.register_wh.is_some());
    if let Some(last) = last {
        event.register_wh = last.register_wh;
        match stage {
            Stage::Started if event.start_wh.is_none() => last.context = SampleContext::Begin,
            Stage::Ended => last.register_wh = None,
            Stage::Started | Stage::Updated => {}
        }
    }
    Ok(if stage == Stage::Ended { end(event, report) } else { StationRequest::Transaction(event, report) })
}

fn begin_wh(samples: &[MeterSample]) -> Option<f64> {
    samples.iter().filter(|sample| sample.context == SampleContext::Begin).find_map(|sample| sample.register_wh)
}

fn register(report: &OutletReport, context: SampleContext, register_wh: Option<f64>) -> MeterSample {
    MeterSample { time: report.time, context, register_wh, ..MeterSample::default() }
}

/// Builds the request for the end of a transaction. Its periodic meter values are marked as possible repeats of earlier
/// messages. Power and current values from the end time on are dropped, since the outlet then draws no power.
fn end(ended: Transaction, mut report: OutletReport) -> StationRequest {
    for sample in &mut report.samples {
        if sample.context == SampleContext::Periodic {
            sample.context = SampleContext::Recapitulated;
        }
        if sample.context == SampleContext::Begin {
            sample.keep_only_register();
        } else if report.time.is_none() || sample.time >= report.time {
            sample.power_w = None;
            sample.current_a = None;
        }
    }
    report.samples.push(register(&report, SampleContext::End, ended.register_wh));
    StationRequest::Transaction(ended, OutletReport { state: Some(IDLE.to_owned()), ..report })
}
