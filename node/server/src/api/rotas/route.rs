//! Answers "who would be told about this, and when?". It reads what a notifier reads, and leaves the rules to
//! `kvarter_records::routing`, which the notifier calls too.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::CITY;
use kvarter_api::v1::{
    BatchGetTwinsRequest, ListRotasResponse, RouteAlarmRequest, RouteAlarmResponse, RoutedReceiver, Twin, Value,
};
use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, alarm, incident, receiver, work_order};
use kvarter_control::playbook::SERVICE;
use kvarter_conventions::addresses::split_receiver;
use kvarter_conventions::alarm::incident_escalation_s;
use kvarter_conventions::{DeviceName, last_part};
use kvarter_records::Record;
use kvarter_records::alarm::State;
use kvarter_records::routing::{Case, Concern, Origin, Reason, Roster, SEVERITIES, Sort, Waiting, severity_rank};
use kvarter_records::work_order::is_closed;
use prost_types::Timestamp;
use tonic::Status;

use super::records;
use crate::api::caller::Caller;
use crate::api::status;
use crate::api::twins::batch;

const SEVERITY_DEFAULT: &str = "high";

/// An existing or hypothetical alarm, incident or work order.
#[derive(Default)]
struct Question {
    /// Empty for a work order.
    severity: String,
    /// To whom a work order is assigned.
    crew: String,
    concern: Concern,
    about_receiver: Option<String>,
    /// `None` for a hypothetical alarm or work order.
    state: Option<State>,
    /// When messages about it can begin, seconds since 1970.
    from_s: i64,
    waiting: Option<Waiting>,
    /// The open incident that is sent instead of the alarm.
    incident: String,
    /// The earlier alarm that its receivers get instead of this one.
    first: Option<Box<Question>>,
}

/// Reads the records that a [`Question`] is built from, with the caller's rights.
struct Inquiry<'a> {
    caller: &'a Caller,
    now_s: i64,
    /// Time until an alarm escalates.
    interval_s: i64,
}

pub(super) async fn answer(
    caller: &Caller,
    listed: &ListRotasResponse,
    request: &RouteAlarmRequest,
) -> Result<RouteAlarmResponse, Status> {
    let roster = Roster::new(listed);
    let inquiry = Inquiry { caller, now_s: caller.now_s(), interval_s: roster.interval_s() };
    let question = Box::pin(inquiry.question(request)).await?;
    Ok(RouteAlarmResponse {
        receivers: question.receivers(&roster, listed),
        systems: question.concern.systems(&roster),
        state: question.state.map_or("", state_word).to_owned(),
        severity: question.severity,
        incident: question.incident,
        time: Some(Timestamp { seconds: inquiry.now_s, nanos: 0 }),
    })
}

/// The value of `RouteAlarmResponse.state`.
fn state_word(state: State) -> &'static str {
    match state {
        State::Escalated => "escalated",
        State::Active => "active",
        State::Acknowledged => "acknowledged",
        State::Shelved => "shelved",
        State::Cleared => "cleared",
    }
}

impl Question {
    fn case(&self) -> Case<'_> {
        let sort = if self.severity.is_empty() {
            Sort::WorkOrder { crew: &self.crew }
        } else {
            Sort::Alarm { severity: &self.severity }
        };
        Case { sort, concern: &self.concern, about_receiver: self.about_receiver.as_deref() }
    }

    fn receivers(&self, roster: &Roster, listed: &ListRotasResponse) -> Vec<RoutedReceiver> {
        let outlook = roster.forecast(self.case(), self.waiting, self.from_s);
        let of_first = self.first.as_ref().map(|first| roster.forecast(first.case(), first.waiting, first.from_s));
        let of_first = of_first.unwrap_or_default();
        let mut routed = Vec::new();
        for receiver in &listed.receivers {
            let Some(&(time_s, verdict)) = outlook.get(receiver.name.as_str()) else { continue };
            let gets_first = of_first.get(receiver.name.as_str()).is_some_and(|(first_s, _)| first_s.is_some());
            let is_withheld = gets_first && time_s.is_some();
            let reason = if is_withheld { Reason::SameCause } else { verdict.reason };
            routed.push(RoutedReceiver {
                receiver: Some(receiver.clone()),
                reason: reason.into(),
                time: if is_withheld { None } else { time_s.map(|seconds| Timestamp { seconds, nanos: 0 }) },
                rota: verdict.rota.unwrap_or_default().to_owned(),
            });
        }
        routed.sort_by_key(|it| it.time.map_or(i64::MAX, |time| time.seconds));
        routed
    }
}

impl Inquiry<'_> {
    async fn question(&self, request: &RouteAlarmRequest) -> Result<Question, Status> {
        let name = DeviceName::from_typed(&request.name).map_err(|error| status::invalid("name", error.to_string()))?;
        let found = self.twin(&name.short()).await?;
        let twin = found.ok_or_else(|| status::not_found(format!("there is no alarm or twin `{}`", name.short())))?;
        let kind = twin.device.as_ref().map_or("", |device| device.kind.as_str());
        let is_routed = [kinds::Alarm::NAME, kinds::Incident::NAME, kinds::WorkOrder::NAME].contains(&kind);
        if !is_routed {
            return self.hypothetical(&twin, request);
        }
        if request.work_order || !request.severity.is_empty() {
            let problem = format!("`{}` exists already: name a device to ask about a hypothetical case", name.short());
            return Err(status::invalid("name", problem));
        }
        if kind == kinds::WorkOrder::NAME {
            return self.work_order(&twin).await;
        }
        if kind == kinds::Incident::NAME {
            return self.incident(&twin).await;
        }
        let mut question = self.alarm(&twin).await?;
        if let Some(incident) = self.muting_incident(&twin).await? {
            let name = Record::<kinds::Incident>::of(&incident).local_name().to_owned();
            return Ok(Question { incident: name, ..self.incident(&incident).await? });
        }
        question.first = self.first_alarm(&twin, &question.severity).await?.map(Box::new);
        Ok(question)
    }

    fn hypothetical(&self, twin: &Twin, request: &RouteAlarmRequest) -> Result<Question, Status> {
        let question = Question { concern: Concern::of_twin(twin), from_s: self.now_s, ..Question::default() };
        let severity = match (request.work_order, request.severity.as_str()) {
            (true, "") => return Ok(question),
            (true, _) => return Err(status::invalid("severity", "work orders have no severity: leave it out")),
            (false, "") => SEVERITY_DEFAULT,
            (false, severity) if SEVERITIES.contains(&severity) => severity,
            (false, _) => return Err(status::invalid("severity", format!("write one of {}", SEVERITIES.join(", ")))),
        };
        let waiting = Waiting { since_s: self.now_s, escalates_s: Some(self.now_s + self.interval_s) };
        Ok(Question { severity: severity.to_owned(), waiting: Some(waiting), ..question })
    }

    async fn work_order(&self, twin: &Twin) -> Result<Question, Status> {
        let concern = self.concern(&[Origin::of_work_order(twin)]).await?;
        let record = Record::<kinds::WorkOrder>::of(twin);
        let state = if is_closed(record.variant(work_order::STATUS)) { State::Cleared } else { State::Active };
        let crew = record.text(work_order::ASSIGNED_TO).to_owned();
        Ok(Question { crew, concern, state: Some(state), from_s: self.now_s, ..Question::default() })
    }

    async fn alarm(&self, twin: &Twin) -> Result<Question, Status> {
        let concern = self.concern(&[Origin::of_alarm(twin)]).await?;
        let record = Record::<kinds::Alarm>::of(twin);
        let state = record.state(self.now_s);
        let shelved_until_s = record.whole(alarm::SHELVED_UNTIL).unwrap_or(0);
        let is_raised_anew = state == State::Cleared || record.is(alarm::OUT_OF_SERVICE, true);
        let raised_s = if is_raised_anew { self.now_s } else { record.whole(alarm::RAISED_AT).unwrap_or(self.now_s) };
        let from_s = self.now_s.max(shelved_until_s);
        let is_escalated = !is_raised_anew && record.is(alarm::ESCALATED, true);
        let escalates_s = if is_escalated { raised_s } else { raised_s.saturating_add(self.interval_s) };
        // The time on the shelf does not count as waiting.
        let waiting = Waiting { since_s: raised_s.max(shelved_until_s), escalates_s: Some(escalates_s) };
        let is_acknowledged = !is_raised_anew && record.state(from_s) == State::Acknowledged;
        let severity = record.variant(alarm::SEVERITY);
        if severity.is_empty() {
            return Err(status::invalid("name", "this alarm has no severity, so no notifier sends it"));
        }
        let about_receiver = self.receiver_name(record.text(alarm::ALERT_SOURCE)).await?;
        Ok(Question {
            severity: severity.to_owned(),
            concern,
            about_receiver,
            state: Some(state),
            from_s,
            waiting: (!is_acknowledged).then_some(waiting),
            ..Question::default()
        })
    }

    async fn incident(&self, twin: &Twin) -> Result<Question, Status> {
        let record = Record::<kinds::Incident>::of(twin);
        let mut origins = vec![Origin::of_incident(twin)];
        for member in Box::pin(records::<kinds::Alarm>(self.caller)).await? {
            if last_part(member.text(alarm::INCIDENT)) == record.local_name() {
                origins.push(Origin::of_alarm(&member));
            }
        }
        let concern = self.concern(&origins).await?;
        let severity = record.variant(incident::SEVERITY);
        if severity.is_empty() {
            return Err(status::invalid("name", "this incident has no severity yet: try again in a few seconds"));
        }
        let state = record.delivery_state();
        let opened_s =
            if state == State::Cleared { self.now_s } else { record.whole(incident::OPENED_AT).unwrap_or(0) };
        let delay_s = if state == State::Escalated { 0 } else { incident_escalation_s(severity) };
        let waiting = Waiting { since_s: opened_s, escalates_s: Some(opened_s.saturating_add(i64::from(delay_s))) };
        Ok(Question {
            severity: severity.to_owned(),
            concern,
            state: Some(state),
            from_s: self.now_s,
            waiting: (state != State::Acknowledged).then_some(waiting),
            ..Question::default()
        })
    }

    /// The open incident that receivers get instead of the alarm `twin`.
    async fn muting_incident(&self, twin: &Twin) -> Result<Option<Twin>, Status> {
        let record = Record::<kinds::Alarm>::of(twin);
        let name = last_part(record.text(alarm::INCIDENT));
        if name.is_empty() {
            return Ok(None);
        }
        let Some(found) = self.twin(&format!("{CITY}/{name}")).await? else { return Ok(None) };
        let Some(service) = self.twin(SERVICE).await? else { return Ok(None) };
        let joined = Record::<kinds::Incident>::of(&found);
        let mutes = service.value("mode").and_then(Value::text) == Some("automatic")
            && joined.delivery_state() != State::Cleared
            && severity_rank(joined.variant(incident::SEVERITY)) >= severity_rank(record.variant(alarm::SEVERITY));
        Ok(mutes.then_some(found))
    }

    /// The first alarm with the same cause as the alarm `twin`, if its receivers do not get `twin` too.
    async fn first_alarm(&self, twin: &Twin, severity: &str) -> Result<Option<Question>, Status> {
        let name = Record::<kinds::Alarm>::of(twin).text(alarm::SAME_CAUSE_AS).to_owned();
        if name.is_empty() || severity == alarm::Severity::Critical.name() {
            return Ok(None);
        }
        let Some(found) = self.twin(&format!("{CITY}/{name}")).await? else { return Ok(None) };
        let first = self.alarm(&found).await?;
        let covers = first.state != Some(State::Shelved) && severity_rank(&first.severity) >= severity_rank(severity);
        Ok(covers.then_some(first))
    }

    /// The name of the receiver whose record is `source`.
    async fn receiver_name(&self, source: &str) -> Result<Option<String>, Status> {
        if !source.starts_with("city/receiver-") {
            return Ok(None);
        }
        let Some(found) = self.twin(source).await? else { return Ok(None) };
        let record = Record::<kinds::Receiver>::of(&found);
        Ok(Some(split_receiver(record.text(receiver::RECEIVER)).0.to_owned()))
    }

    /// What the records with these `origins` are about together.
    async fn concern(&self, origins: &[Origin]) -> Result<Concern, Status> {
        let mut names = BTreeSet::new();
        for origin in origins {
            names.extend(origin.names().iter().cloned());
        }
        let twins = self.twins(&names).await?;
        let mut concern = Concern::default();
        for origin in origins {
            concern.include(&origin.concern(&twins));
        }
        Ok(concern)
    }

    /// `None` also if `short` is no name of a twin.
    async fn twin(&self, short: &str) -> Result<Option<Twin>, Status> {
        let names = BTreeSet::from_iter(DeviceName::from_short(short).ok());
        Ok(self.twins(&names).await?.into_values().next())
    }

    /// The twins that have these names, or had them before a rename or a move.
    async fn twins(&self, names: &BTreeSet<DeviceName>) -> Result<BTreeMap<DeviceName, Twin>, Status> {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut twins = BTreeMap::new();
        for chunk in names.chunks(batch::NAMES_MAX) {
            let request = BatchGetTwinsRequest { names: chunk.to_vec(), ..BatchGetTwinsRequest::default() };
            let response = Box::pin(batch::get_with_moved(self.caller, request)).await?;
            let mut found = response.moved;
            for twin in response.twins {
                let name = twin.device.as_ref().map(|device| device.name.clone()).unwrap_or_default();
                found.insert(name, twin);
            }
            for (name, twin) in found {
                if let Ok(name) = name.parse::<DeviceName>() {
                    twins.insert(name, twin);
                }
            }
        }
        Ok(twins)
    }
}
