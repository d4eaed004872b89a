//! Answers the calls of a station, each after the commit of its readings and its session.

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Twin, Value};
use serde_json::{Value as Json, json};
use tokio::sync::mpsc;

use super::frame::{self, OcppVersion};
use super::link::{StationCall, StationLink};
use super::outlet::{ChargingNeeds, OutletReport};
use super::records::TokenStatus;
use super::request::StationRequest;
use super::session::{ChargingSession, Stage, Transaction};
use super::{call, station};
use crate::observation::{Message, Observation, Refusal};

const HEARTBEAT_S: u32 = 240;

impl StationLink {
    /// Runs until the connector stops.
    pub(super) async fn answer_all(&self, mut calls: mpsc::Receiver<StationCall>) -> anyhow::Result<()> {
        while let Some(Some(call)) = self.central.stop.run_until_cancelled(calls.recv()).await {
            let request = match StationRequest::parse(&call.action, &call.payload, Timestamp::now()) {
                Ok(request) => request,
                Err(error) => {
                    self.refuse(&call.id, &error).await?;
                    continue;
                }
            };
            let is_boot = matches!(request, StationRequest::Boot);
            match Box::pin(self.answer(request)).await {
                Ok(result) => self.send(&frame::result(&call.id, &result)).await?,
                // No answer, as in an outage: after a few errors, the station would discard its message.
                Err(error) => self.central.health.count_refused(&self.id, &format!("{error:#}")),
            }
            if is_boot {
                self.station.state().has_booted = true;
                self.station.changed.notify_one();
            }
            self.answered.notify_one();
        }
        Ok(())
    }

    async fn answer(&self, request: StationRequest) -> anyhow::Result<Json> {
        let now = || call::time(Timestamp::now());
        Ok(match request {
            StationRequest::Boot => json!({ "status": "Accepted", "currentTime": now(), "interval": HEARTBEAT_S }),
            StationRequest::Heartbeat => {
                for outlet in self.station.twins().into_keys() {
                    self.report(outlet, OutletReport::default()).await?;
                }
                json!({ "currentTime": now() })
            }
            StationRequest::Authorize { token } => self.token_result(self.authorize(&token).await?),
            StationRequest::Report { outlet, report, result } => {
                self.report(outlet, report).await?;
                result
            }
            StationRequest::Transaction(message, report) => self.transact(&message, report).await?,
            StationRequest::Notification { result } => result,
        })
    }

    async fn authorize(&self, token: &str) -> anyhow::Result<TokenStatus> {
        if self.central.arguments.any_token || self.station.has_start_token(token) {
            return Ok(TokenStatus::Accepted);
        }
        let status = self.central.records.token_status(token).await?;
        if status == TokenStatus::Invalid {
            let reason = "no `charging_token` has it, or the connector lacks the role `ocpp`";
            self.central.health.keep_refusal(&format!("a token at {}", self.id), reason);
        }
        Ok(status)
    }

    fn token_result(&self, status: TokenStatus) -> Json {
        match self.version {
            OcppVersion::V16 => json!({ "idTagInfo": { "status": status } }),
            OcppVersion::V201 => json!({ "idTokenInfo": { "status": status } }),
        }
    }

    /// Returns after the commit. The first report of an outlet registers its twin.
    pub(super) async fn report(&self, number: u32, report: OutletReport) -> anyhow::Result<()> {
        if number == 0 {
            if report.status == Some("Faulted") {
                self.central.health.note(format_args!("{} reports a fault of the whole station", self.id));
            }
            return Ok(());
        }
        let observations = self.observe(number, report);
        let message = Message { origin: self.id.clone(), bytes: 0, observations };
        let outcome = self.central.intake.submit(message).await.await?;
        if let Some(twin) = outcome.device
            && self.station.state().outlets.entry(number).or_default().twin.replace(twin).is_none()
        {
            self.station.changed.notify_one();
        }
        Ok(())
    }

    fn observe(&self, number: u32, report: OutletReport) -> Vec<Result<Observation, Refusal>> {
        let address = station::address(&self.id, number);
        let mut state = self.station.state();
        let outlet = state.outlets.entry(number).or_default();
        let now = Timestamp::now();
        if self.central.arguments.simulated_time {
            // With the time of the last power, a lower limit would seem to be exceeded.
            let delay = SignedDuration::from_millis(report.limit_w.is_some().into());
            return outlet.observe(&address, report, outlet.observed.map_or(now, |last| last + delay));
        }
        let restated = outlet.restate(&report, now);
        restated.into_iter().chain([report]).flat_map(|report| outlet.observe(&address, report, now)).collect()
    }

    /// The session is stored last. If it has the message, so have the readings.
    async fn transact(&self, message: &Transaction, report: OutletReport) -> anyhow::Result<Json> {
        // An unknown id may also be that of an earlier central system, for a session at another outlet.
        let is_unambiguous = message.token.is_some() || self.station.twins().len() == 1;
        let may_have_own_id = self.version == OcppVersion::V16 && is_unambiguous;
        let before = self.central.records.session_of(&self.id, message, may_have_own_id).await?;
        let status = match &message.token {
            Some(token) if before.has_accepted(token) => Some(TokenStatus::Accepted),
            Some(token) => Some(self.authorize(token).await?),
            None => None,
        };
        let mut session = before.clone();
        session.apply(message, status.map(|status| status == TokenStatus::Accepted), Timestamp::now());
        let is_repeat = message.stage != Stage::Updated && session == before;
        if let Some(outlet) = session.outlet()
            && !is_repeat
        {
            let report = self.follow_session(outlet, &before, &session, report).await?;
            self.report(outlet, report).await?;
            session.fill("charger", self.station.twins().get(&outlet).map(|twin| twin.short()));
        }
        if session != before {
            self.central.records.store(&self.id, &session).await?;
        }
        if message.stage == Stage::Started && message.id.is_none() {
            let status = match status {
                Some(status) => status,
                None => self.authorize("").await?,
            };
            return Ok(json!({ "transactionId": session.id().parse::<i32>()?, "idTagInfo": { "status": status } }));
        }
        Ok(status.map_or_else(|| json!({}), |status| self.token_result(status)))
    }

    /// Adds to a report that its session has begun or ended at the outlet.
    async fn follow_session(
        &self,
        outlet: u32,
        before: &ChargingSession,
        session: &ChargingSession,
        mut report: OutletReport,
    ) -> anyhow::Result<OutletReport> {
        if session.has_ended() {
            report.transaction = Some(String::new());
            let twin = self.twin(outlet).await?;
            if twin.value("energyNeeded").or(twin.value("departureTime")).is_some() {
                report.needs = Some(ChargingNeeds { energy_wh: Some(0.0), departure: Some(Timestamp::UNIX_EPOCH) });
            }
        } else if before.outlet().is_none() {
            report.transaction = Some(session.id().to_owned());
            // A station that loses its power may never end the session before.
            if let Some(earlier) = transaction_at(&self.twin(outlet).await?).filter(|id| *id != session.id()) {
                let mut abandoned = self.central.records.session(&self.id, earlier).await?;
                if abandoned.is_active() {
                    abandoned.close();
                    self.central.records.store(&self.id, &abandoned).await?;
                }
            }
        }
        Ok(report)
    }

    /// Empty if the outlet has none.
    pub(super) async fn twin(&self, outlet: u32) -> anyhow::Result<Twin> {
        let Some(name) = self.station.twins().remove(&outlet) else { return Ok(Twin::default()) };
        Ok(self.central.records.twin(&name).await?.unwrap_or_default())
    }
}

/// The id of the transaction that runs at an outlet.
pub(super) fn transaction_at(twin: &Twin) -> Option<&str> {
    twin.value("transactionId").and_then(Value::text).filter(|id| !id.is_empty())
}
