//! Answers the calls of a station. Each answer is sent only after the call's readings and charging session are
//! committed.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Twin, Value};
use kvarter_records::Record;
use kvarter_records::kinds::{charging_session, ev_charger};
use serde_json::{Value as Json, json};
use tokio::sync::mpsc;

use super::clock::Arrival;
use super::fault::{ErrorChange, FAULTED};
use super::frame::{self, OcppVersion};
use super::link::{StationCall, StationLink};
use super::meter::MeterSample;
use super::outlet::{ChargingNeeds, OutletReport};
use super::records::TokenStatus;
use super::request::StationRequest;
use super::session::{ChargingSession, Stage, Transaction};
use super::{call, station};
use crate::observation::{Message, Observation, Refusal, listed};

const HEARTBEAT_S: u32 = 240;

impl StationLink {
    /// Answers the station's calls in order, until the connector stops.
    pub(super) async fn answer_all(&self, mut calls: mpsc::Receiver<StationCall>) -> anyhow::Result<()> {
        while let Some(Some(call)) = self.central.stop.run_until_cancelled(calls.recv()).await {
            let lead_before = self.station.state().clock.lead;
            let request = match StationRequest::parse(&call.action, &call.payload, self.arrival(&call)) {
                Ok(request) => request,
                Err(error) => {
                    self.refuse(&call.id, &error).await?;
                    continue;
                }
            };
            let is_boot = matches!(request, StationRequest::Boot);
            let may_change_transaction =
                matches!(&request, StationRequest::Transaction(message, _) if message.stage != Stage::Updated);
            match Box::pin(self.answer(request)).await {
                Ok(result) => self.send(&frame::result(&call.id, &result)).await?,
                // Send no answer, as if there were an outage, so that the station retries. After a few error responses,
                // it would discard its message.
                Err(error) => self.central.health.count_refused(&self.id, &format!("{error:#}")),
            }
            if is_boot {
                self.station.state().on_boot();
            }
            // Wake the task that sends charging limits only now, because a `TxProfile` must be sent after the response
            // that gives the transaction its id.
            if is_boot || may_change_transaction || self.station.state().clock.lead != lead_before {
                self.station.changed.notify_one();
            }
            self.answered.notify_one();
        }
        Ok(())
    }

    fn arrival(&self, call: &StationCall) -> Arrival {
        if self.central.arguments.simulated_time {
            return Arrival::uncorrected(self.central.intake.now());
        }
        let clock = &mut self.station.state().clock;
        let lead_before = clock.lead;
        let arrival = clock.on_call(&call.action, &call.payload, self.central.intake.now());
        if arrival.is_corrected() && clock.lead != lead_before {
            let lead_min = clock.lead.as_mins();
            let notice = format!("that of {} is off by {lead_min} minutes, so its times are corrected", self.id);
            self.central.health.keep_notice("wrong clocks", &notice);
        }
        arrival
    }

    async fn answer(&self, request: StationRequest) -> anyhow::Result<Json> {
        let now = || call::time(self.central.intake.now());
        Ok(match request {
            StationRequest::Boot => json!({ "status": "Accepted", "currentTime": now(), "interval": HEARTBEAT_S }),
            StationRequest::Heartbeat => {
                for outlet in self.station.twins().into_keys() {
                    self.report(outlet, OutletReport::default()).await?;
                }
                json!({ "currentTime": now() })
            }
            StationRequest::Authorize { token } => self.token_result(self.authorize(&token).await?),
            StationRequest::Reports { reports, result } => {
                for (outlet, report) in reports {
                    match outlet {
                        0 => self.report_for_station(report).await?,
                        _ => self.report(outlet, report).await?,
                    }
                }
                result
            }
            StationRequest::Transaction(message, report) => self.transact(&message, report).await?,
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

    /// Reports a status of the whole station. The station has no twin, so its errors go to each outlet, or to outlet 1
    /// if none is known yet. Every station has an outlet 1.
    async fn report_for_station(&self, mut report: OutletReport) -> anyhow::Result<()> {
        if !std::mem::take(&mut report.samples).is_empty() {
            self.central.health.count_refused(&self.id, "the station's main meter, connector 0, has no twin");
        }
        let mut outlets: Vec<_> = self.station.twins().into_keys().collect();
        let has_error = report.status == Some(FAULTED) || report.error.as_ref().is_some_and(ErrorChange::is_error);
        if outlets.is_empty() && has_error {
            outlets.push(1);
        }
        let has_status = report.status.is_some();
        let OutletReport { time, status, error, .. } = report;
        let report = OutletReport { time, status, error, is_of_station: true, ..OutletReport::default() };
        for outlet in outlets {
            self.report(outlet, report.clone()).await?;
        }
        self.station.state().has_new_errors |= has_status;
        Ok(())
    }

    /// Submits an outlet's report and waits for its commit. The first report of an outlet registers its twin.
    pub(super) async fn report(&self, number: u32, report: OutletReport) -> anyhow::Result<()> {
        // A meter is exchanged between transactions, and only the twin knows of that.
        let may_have_new_meter =
            report.begins_transaction || (report.transaction.is_none() && !report.samples.is_empty());
        if may_have_new_meter || !self.station.state().outlet(number).is_restored {
            self.restore(number).await?;
        }
        self.name_unused(&report.samples);
        let observations = self.observe(number, report);
        let message = Message { origin: self.id.clone(), bytes: 0, observations };
        let outcome = self.central.intake.submit(message).await.await?;
        if let Some(twin) = outcome.device
            && self.station.state().outlet(number).twin.replace(twin).is_none()
        {
            self.station.changed.notify_one();
        }
        Ok(())
    }

    /// Lists the measurands that no attribute stores in a notice. Nearly every station sends some, so the message does
    /// not count as refused.
    fn name_unused(&self, samples: &[MeterSample]) {
        let unused: BTreeSet<_> = samples.iter().flat_map(|sample| sample.unused.iter().copied()).collect();
        if unused.is_empty() {
            return;
        }
        let count = self.central.health.count_unused(samples.iter().map(|sample| sample.unused.len()).sum());
        let notice = format!("a charger has no attribute for {} ({count} since the start)", listed(unused.into_iter()));
        self.central.health.keep_notice("measurands that are not stored", &notice);
    }

    /// Restores an outlet's state from its twin, so that its energy counter and its errors survive a restart of the
    /// connector.
    async fn restore(&self, number: u32) -> anyhow::Result<()> {
        let twin = match self.station.twins().remove(&number) {
            Some(name) => self.central.records.twin(&name).await?,
            None => self.central.records.charger(&station::address(&self.id, number).id).await?,
        };
        self.station.state().restore(number, &twin.unwrap_or_default());
        Ok(())
    }

    fn observe(&self, number: u32, report: OutletReport) -> Vec<Result<Observation, Refusal>> {
        let address = station::address(&self.id, number);
        let mut state = self.station.state();
        let outlet = state.outlet(number);
        let now = self.central.intake.now();
        if self.central.arguments.simulated_time {
            // Date a new charging limit 1 ms after the last reading. If a lower limit had the same time as the last
            // power reading, that power would seem to exceed it.
            let delay = SignedDuration::from_millis(report.limit.is_some().into());
            return outlet.observe(&address, report, outlet.observed.map_or(now, |last| last + delay));
        }
        outlet.observe_live(&address, report, now)
    }

    /// Handles a station's message about a charging transaction. Its readings are stored first, and then the record of
    /// the charging session. So if a resent message leaves that record unchanged, its readings are already stored.
    async fn transact(&self, message: &Transaction, report: OutletReport) -> anyhow::Result<Json> {
        // An unknown transaction id may come from the OCPP server that the station used before, and belong to another
        // outlet. So match it to an open session only if the message has the driver's token or the station has just one
        // outlet.
        let is_unambiguous = message.token.is_some() || self.station.twins().len() == 1;
        let may_have_own_id = self.version == OcppVersion::V16 && is_unambiguous;
        let before = self.central.records.session_of(&self.id, message, may_have_own_id).await?;
        let status = match &message.token {
            Some(token) if before.has_accepted(token) => Some(TokenStatus::Accepted),
            Some(token) => Some(self.authorize(token).await?),
            None => None,
        };
        let mut session = before.clone();
        session.apply(message, status.map(|status| status == TokenStatus::Accepted), self.central.intake.now());
        let is_repeat = message.stage != Stage::Updated && session == before;
        match session.outlet().filter(|outlet| *outlet > 0) {
            _ if is_repeat => {}
            Some(outlet) => {
                let report = self.follow_session(outlet, &before, &session, report).await?;
                self.report(outlet, report).await?;
                let charger = self.station.twins().get(&outlet).map(|twin| twin.short());
                session.fill(charging_session::CHARGER, charger.as_deref());
            }
            None if report.samples.iter().any(MeterSample::has_values) => {
                let refusal = "a transaction has named no connector, so its meter readings are only in its session";
                self.central.health.count_refused(&self.id, refusal);
            }
            None => {}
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

    /// Adds to `report` whether its charging session has begun or ended at the outlet.
    async fn follow_session(
        &self,
        outlet: u32,
        before: &ChargingSession,
        session: &ChargingSession,
        mut report: OutletReport,
    ) -> anyhow::Result<OutletReport> {
        report.transaction = Some(session.id().to_owned());
        report.begins_transaction = before.outlet().is_none();
        report.ends_transaction = session.has_ended();
        if session.has_ended() {
            let twin = Record::owning(self.twin(outlet).await?);
            if twin.has(ev_charger::ENERGY_NEEDED) || twin.has(ev_charger::DEPARTURE_TIME) {
                report.needs = Some(ChargingNeeds { energy_wh: Some(0.0), departure: Some(Timestamp::UNIX_EPOCH) });
            }
        } else if report.begins_transaction {
            // Close any previous session at this outlet, because a station that lost power may never end it.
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

    /// Reads an outlet's twin. Returns an empty twin if the outlet has none yet.
    pub(super) async fn twin(&self, outlet: u32) -> anyhow::Result<Twin> {
        let Some(name) = self.station.twins().remove(&outlet) else { return Ok(Twin::default()) };
        Ok(self.central.records.twin(&name).await?.unwrap_or_default())
    }
}

/// The id of the transaction that runs at an outlet.
pub(super) fn transaction_at(twin: &Twin) -> Option<&str> {
    twin.value(ev_charger::TRANSACTION_ID.key.name).and_then(Value::text).filter(|id| !id.is_empty())
}
