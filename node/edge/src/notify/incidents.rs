//! Incidents as receivers get them: an open incident is one alarm that mutes its members, and each `notify` step is another.

#[cfg(test)]
mod alertmanager;
#[cfg(test)]
mod planted;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::{Twin, Value};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_control::playbook::{SERVICE, Step};
use kvarter_conventions::last_part;
use kvarter_kit::time;
use kvarter_records::Record;
use kvarter_records::kinds::{Incident, incident, incident_step, operations};
use kvarter_records::routing::Origin;

use crate::record;
use crate::record::{Alarm, Routing, Severity, State, records};

/// Their rules. No kind can have a rule with a hyphen.
pub(super) const INCIDENT: &str = "open-incident";
pub(super) const MESSAGE: &str = "playbook-message";

/// A new alarm waits at most this long for the service to check it, seconds.
pub(super) const DELAY_MAX_S: u64 = 20;

/// All alarms, with the incidents and the messages of their playbooks.
pub(super) async fn alarms(client: &Client) -> Result<Vec<Alarm>, ApiError> {
    // In this order, each answer has all that the service had done by the time of the previous one.
    let name = DeviceName::from_short(SERVICE).expect("a valid name");
    let service = client.twins_named(&[name], Duration::ZERO).await?.pop();
    let alarms = record::alarms(client).await?;
    let Some(service) = service.filter(|twin| Record::of(twin).has(operations::STAGES)) else { return Ok(alarms) };
    let incidents = records(client, "incident").await?;
    let steps = if incidents.is_empty() { Vec::new() } else { records(client, "incident_step").await? };
    let is_automatic = service.value("mode").and_then(Value::text) == Some("automatic");
    let checked_s = is_automatic.then(|| Record::of(&service).get(operations::CHECKED_UNTIL).unwrap_or_default());
    Ok(combine(alarms, &incidents, &steps, checked_s, time::of(client.clock()).as_second()))
}

/// The name of the incident that `alarm` stands for, or whose message it is.
pub(super) fn incident_of(alarm: &Alarm) -> Option<&str> {
    match &*alarm.rule {
        INCIDENT => Some(&alarm.name),
        MESSAGE => Some(alarm.name.rsplit_once("-step-")?.0),
        _ => None,
    }
}

/// `checked_s`: when the newest alarm that the service has seen was raised. `None` while it is not automatic.
fn combine(
    mut alarms: Vec<Alarm>,
    incidents: &[Twin],
    steps: &[Twin],
    checked_s: Option<f64>,
    now_s: i64,
) -> Vec<Alarm> {
    let mut all: Vec<Alarm> = incidents.iter().filter_map(|twin| of_incident(twin, now_s)).collect();
    if let Some(checked_s) = checked_s {
        let open: BTreeMap<&str, Severity> =
            all.iter().filter(|it| it.state != State::Cleared).map(|it| (&*it.name, it.severity)).collect();
        for alarm in &mut alarms {
            let is_new = alarm.state != State::Cleared && alarm.raised_s.abs_diff(now_s) < DELAY_MAX_S;
            let is_unchecked = is_new && alarm.raised_s as f64 > checked_s;
            // A less severe incident does not reach all receivers of the alarm.
            let is_covered = open.get(last_part(&alarm.routing.incident)).is_some_and(|it| *it >= alarm.severity);
            alarm.routing.is_muted = is_unchecked || is_covered;
        }
    }
    all.extend(steps.iter().filter_map(|step| of_step(step, incidents)));
    all.append(&mut alarms);
    all
}

fn of_incident(twin: &Twin, now_s: i64) -> Option<Alarm> {
    let content = Record::of(twin);
    let severity = <Severity as clap::ValueEnum>::from_str(content.variant(incident::SEVERITY), true).ok()?;
    let state = content.delivery_state();
    let cleared_s = match content.whole(incident::CLOSED_AT).unwrap_or(0) {
        0 if state == State::Cleared => now_s,
        closed_s => closed_s,
    };
    Some(Alarm {
        rule: INCIDENT.to_owned(),
        state,
        raised_s: content.whole(incident::OPENED_AT).unwrap_or(0),
        cleared_s,
        origin: Arc::new(Origin::of_incident(twin)),
        version: twin.version,
        ..Alarm::local(
            content.local_name(),
            severity,
            content.text(incident::CAUSE),
            content.text(incident::DESCRIPTION).to_owned(),
        )
    })
}

/// It ends when its incident is closed.
fn of_step(twin: &Twin, incidents: &[Twin]) -> Option<Alarm> {
    let content = Record::of(twin);
    if !content.is(incident_step::STATUS, incident_step::Status::Done) {
        return None;
    }
    let notification = Step::decode(content.text(incident_step::ACTION))?.notify?;
    let name = content.text(incident_step::INCIDENT);
    let incident = incidents.iter().map(Record::<Incident>::of).find(|it| it.local_name() == last_part(name))?;
    let cleared_s = incident.whole(incident::CLOSED_AT).unwrap_or(0);
    let source = format!("{} ({})", incident.text(incident::CAUSE), last_part(name));
    Some(Alarm {
        rule: MESSAGE.to_owned(),
        state: if cleared_s > 0 { State::Cleared } else { State::Active },
        raised_s: content.whole(incident_step::DONE_AT).unwrap_or(0),
        cleared_s,
        routing: Routing { addressee: notification.to, ..Routing::default() },
        ..Alarm::local(content.local_name(), Severity::High, &source, notification.text)
    })
}
