//! Makes the calls to a station: configures its meter, forwards commands, and uses `limits` to keep its charging
//! profiles up to date.
//!
//! Limits are read from the twins, because the desired values that the cluster delivers do not include the fallback
//! limit (the safe state).

mod limits;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::DeviceCommand;
use kvarter_api::v1::Value;
use kvarter_kit::random;
use kvarter_kit::time::system_time;
use kvarter_trace::{Span, SpanKind};
use serde_json::Value as Json;
use tokio::sync::mpsc;
use tokio::time::timeout;

use self::limits::StationProfiles;
use super::answer::transaction_at;
use super::call::{self, CentralCall, StationSetting};
use super::link::{CallReply, StationLink};
use super::{Completion, frame, meter};
use crate::observation::Refusal;

/// If a station sends no call within this time after connecting, it is assumed to have reconnected without a boot.
const BOOT_TIMEOUT: Duration = Duration::from_secs(3);
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// After this time without an answer, the cluster counts as out of reach.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for reading the twin for a command. It is long enough to survive a leader election.
const COMMAND_READ_TIMEOUT: Duration = Duration::from_secs(15);
/// The sampling interval that is configured in stations. The `charging` service expects a power reading this often.
const SAMPLE_INTERVAL_S: u32 = 60;

pub(super) struct Steering<'a> {
    link: &'a StationLink,
    replies: mpsc::Receiver<CallReply>,
    profiles: StationProfiles,
    /// Whether the station has left a request for a setting unanswered. No more are sent, because each would delay its
    /// commands.
    ignores_reads: bool,
    /// The outlets for which the limits in the twin have been processed at least once on this connection.
    followed: BTreeSet<u32>,
}

#[derive(Debug, thiserror::Error)]
enum SteeringError {
    /// The station has certainly not carried out the request.
    #[error("{0}")]
    Refused(Refusal),
    /// The request timed out, and may or may not have been carried out.
    #[error("the station does not answer")]
    Unanswered,
    /// The reply was malformed, so the request may or may not have been carried out.
    #[error("the station's answer cannot be read")]
    Unreadable,
    /// The connection or the connector is ending.
    #[error(transparent)]
    Ended(#[from] anyhow::Error),
}

impl SteeringError {
    /// Returns the error code that is recorded in trace spans.
    fn code(&self) -> &'static str {
        match self {
            Self::Refused(_) => "refused",
            Self::Unanswered => "timeout",
            Self::Unreadable => "wrong_reply",
            Self::Ended(_) => "disconnected",
        }
    }
}

impl<'a> Steering<'a> {
    pub(super) fn new(link: &'a StationLink, replies: mpsc::Receiver<CallReply>) -> Self {
        Self { link, replies, profiles: StationProfiles::default(), ignores_reads: false, followed: BTreeSet::new() }
    }

    pub(super) async fn run(mut self) -> anyhow::Result<!> {
        let station = &self.link.station;
        if self.link.central.is_shared && station.twins().is_empty() {
            self.link.find_outlets().await?;
        }
        drop(timeout(BOOT_TIMEOUT, self.link.answered.notified()).await);
        let has_booted = station.state().has_booted;
        if !has_booted {
            let asked = self.ask_for_status().await;
            self.settle("a request for the status", asked)?;
        }
        loop {
            let has_booted = std::mem::take(&mut station.state().has_booted);
            if has_booted {
                self.profiles = StationProfiles::default();
            }
            let pause = self.follow_twins().await?;
            if has_booted {
                let configured = self.configure_meter().await;
                self.settle("the meter's settings", configured)?;
            }
            // `pause` is `None` if the cluster did not answer. Commands then stay queued, because executing one needs
            // the outlet's twin.
            let Some(pause) = pause else { continue };
            while let Some((outlet, command, mut trace)) = station.next_command(self.link.central.intake.now()) {
                trace.end();
                let span = Span::remote(&command.traceparent);
                let result = match span.around(self.execute(outlet, &command)).await {
                    Ok(()) => Ok(()),
                    Err(SteeringError::Refused(refusal)) => Err(refusal),
                    // The result is unknown, so report none and let the command expire.
                    unknown => {
                        let _current = span.enter();
                        self.settle("a command", unknown)?;
                        continue;
                    }
                };
                self.link.central.completions.send(Completion::Command(command, result)).await?;
            }
            drop(timeout(pause, station.changed.notified()).await);
        }
    }

    /// If `result` is a failed call to the charging station, records the error in the connector's own twin, for
    /// operators to see. Returns an error only if the connection or the connector is ending.
    fn settle(&self, what: &str, result: Result<(), SteeringError>) -> anyhow::Result<()> {
        match result {
            Err(SteeringError::Ended(error)) => return Err(error),
            Err(error) => {
                self.link.central.health.keep_refusal(&format!("{what} for {}", self.link.id), &error.to_string())
            }
            Ok(()) => {}
        }
        Ok(())
    }

    async fn call(&mut self, call: CentralCall) -> Result<Json, SteeringError> {
        let span = call_span(&call);
        self.exchange(call).await.inspect_err(|error| span.fail(error.code()))
    }

    async fn exchange(&mut self, (action, payload): CentralCall) -> Result<Json, SteeringError> {
        let id = format!("{:016x}", random());
        self.link.send(&frame::call(&id, action, &payload)).await?;
        self.link.central.health.count_sent();
        let reply = async {
            loop {
                let (replied_id, result) = self.replies.recv().await.context("the connection has ended")?;
                if replied_id == id {
                    let result = result.ok_or(SteeringError::Unreadable)?;
                    return result.map_err(|code| SteeringError::Refused(format!("the station answers {code}")));
                }
            }
        };
        timeout(CALL_TIMEOUT, reply).await.unwrap_or(Err(SteeringError::Unanswered))
    }

    async fn request(&mut self, call: CentralCall) -> Result<(), SteeringError> {
        let span = call_span(&call);
        let answer = self.exchange(call).await;
        let accepted = answer.and_then(|answer| call::check_accepted(&answer).map_err(SteeringError::Refused));
        accepted.inspect_err(|error| span.fail(error.code()))
    }

    /// Reads a setting from the station. Returns `None` if the station does not provide it.
    async fn read(&mut self, setting: &StationSetting) -> anyhow::Result<Option<String>> {
        if self.ignores_reads {
            return Ok(None);
        }
        match self.call(setting.read(self.link.version)).await {
            Ok(result) => Ok(setting.value_in(&result)),
            Err(SteeringError::Ended(error)) => Err(error),
            Err(SteeringError::Unanswered) => {
                self.ignores_reads = true;
                Ok(None)
            }
            Err(_) => Ok(None),
        }
    }

    /// Asks the station for its status. A restarted connector needs it, but a station that merely reconnects does not
    /// send it again.
    async fn ask_for_status(&mut self) -> Result<(), SteeringError> {
        let station = &self.link.station;
        if station.twins().is_empty() {
            return self.request(call::trigger_status(self.link.version, None)).await;
        }
        for outlet in station.twins().into_keys() {
            if !station.state().outlets[&outlet].has_state() {
                self.request(call::trigger_status(self.link.version, Some(outlet))).await?;
            }
        }
        Ok(())
    }

    /// Configures the station to send its power regularly. With factory settings, many stations send only their energy,
    /// or nothing.
    async fn configure_meter(&mut self) -> Result<(), SteeringError> {
        let version = self.link.version;
        let interval_s = self.read(&call::SAMPLE_INTERVAL).await?.and_then(|text| text.parse().ok());
        if interval_s.is_some_and(|interval_s: u32| interval_s == 0 || interval_s > SAMPLE_INTERVAL_S) {
            let written = self.request(call::SAMPLE_INTERVAL.write(version, &SAMPLE_INTERVAL_S.to_string())).await;
            self.settle("the meter's interval", written)?;
        }
        if let Some(measurands) = self.read(&call::MEASURANDS).await?.filter(|list| !list.contains(meter::POWER)) {
            let measurands = format!("{measurands},{}", meter::POWER);
            self.request(call::MEASURANDS.write(version, measurands.trim_start_matches(','))).await?;
        }
        Ok(())
    }

    async fn execute(&mut self, outlet: u32, command: &DeviceCommand) -> Result<(), SteeringError> {
        let StationLink { station, version, .. } = self.link;
        let refused = |reason: &str| SteeringError::Refused(reason.to_owned());
        let twin = timeout(COMMAND_READ_TIMEOUT, self.link.twin(outlet)).await;
        let twin = twin.map_err(|_elapsed| refused("its connector cannot reach the cluster"))??;
        if command.deadline <= system_time(self.link.central.intake.now()) {
            return Err(refused("its deadline has passed"));
        }
        let call = match command.action.as_str() {
            "start_charging" => call::start(*version, outlet, &station.make_start_token(outlet), random() >> 33),
            "stop_charging" => {
                let call = transaction_at(&twin).and_then(|id| call::stop(*version, id));
                call.ok_or_else(|| refused("it has no session"))?
            }
            "unlock_connector" => {
                let plug = station.state().outlets.get(&outlet).and_then(|outlet| outlet.occupied_plug);
                call::unlock(*version, outlet, plug.unwrap_or(1))
            }
            "reset" => call::reset(*version),
            "set_availability" => {
                call::change_availability(*version, outlet, command.arguments.get("available") == Some(&true.into()))
            }
            "set_charging_limit" => {
                let limit_w = command.arguments.get("limit").and_then(Value::number);
                let limit_w = limit_w.ok_or_else(|| refused("it has no limit"))?;
                return self.set_limit(outlet, limit_w, &twin).await;
            }
            _ => return Err(refused("OCPP has no message for it")),
        };
        self.request(call).await
    }
}

fn call_span((action, _): &CentralCall) -> Span {
    let span = Span::current().child("ocpp call", SpanKind::Client);
    span.set("kvarter.ocpp.action", action);
    span
}
