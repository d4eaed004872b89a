//! The steps of an incident. Each is a record with a copy of its action, so that a person approves exactly what is done.

use kvarter_control::kinds::incident_entry::Event;
use kvarter_control::kinds::incident_step::{self, Decision, Status};
use kvarter_control::kinds::operations::text;
use kvarter_control::kinds::warning::MessageType;
use kvarter_control::kinds::{IncidentStep, Receiver, Warning, WorkOrder, incident, warning, work_order};
use kvarter_control::playbook::{Notification, Playbook, Step};
use kvarter_control::{Twin, Value};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::City;
use super::incident::Incident;
use super::log::Entry;
use super::steering::Steering;

/// A work order is due this long after its step, which puts it ahead of routine work.
const WORK_DUE_S: f64 = 4.0 * HOUR_S;

/// A step in one run.
struct Progress<'a> {
    /// `city/{incident}-step-{number}`. Its work order and its warning have this name with `-work` and `-warning`.
    name: String,
    step: Step,
    status: Status,
    decision: Option<Decision>,
    person: &'a str,
    content: Vec<(&'static str, Value)>,
}

pub(super) fn advance(
    city: &mut City<'_>,
    incident: &mut Incident,
    playbook: Option<&Playbook>,
    steering: &mut Steering<'_>,
) {
    log_warnings(city, incident);
    let is_new = incident.record(city).is_none_or(|record| record.ordered(incident::STATUS).is_none());
    let steps: Vec<Progress<'_>> = match playbook {
        Some(playbook) if is_new => {
            playbook.steps.iter().zip(1..).map(|(step, number)| Progress::new(incident, number, step)).collect()
        }
        _ => {
            let records = city.twins::<IncidentStep>().into_iter();
            records
                .filter(|it| it.ordered(incident_step::INCIDENT) == Some(incident.name()))
                .filter_map(Progress::read)
                .collect()
        }
    };
    for mut progress in steps {
        let status = progress.next_status(city, incident, steering);
        if status != progress.status {
            progress.log(city, incident, status);
        }
        if status != progress.status && status == Status::Done {
            progress.content.push(incident_step::DONE_AT.with(city.now.seconds().floor()));
        }
        progress.content.push(incident_step::STATUS.with(status));
        city.keep_record::<IncidentStep>(&progress.name, None, &progress.content);
    }
}

impl<'a> Progress<'a> {
    fn new(incident: &Incident, number: u32, step: &Step) -> Self {
        Self {
            name: format!("{}-step-{number}", incident.name()),
            step: step.clone(),
            status: Status::Planned,
            decision: None,
            person: "",
            content: vec![incident_step::INCIDENT.with(incident.name()), incident_step::ACTION.with(&step.encode())],
        }
    }

    /// The action and the status must be the service's own, and the decision a person's.
    fn read(record: Twin<'a, IncidentStep>) -> Option<Self> {
        Some(Self {
            name: record.full_name().to_owned(),
            step: Step::decode(record.ordered(incident_step::ACTION)?)?,
            status: record.ordered(incident_step::STATUS)?,
            decision: record.overridden(incident_step::DECISION),
            person: record.holder(incident_step::DECISION),
            content: Vec::new(),
        })
    }

    fn next_status(&mut self, city: &mut City<'_>, incident: &mut Incident, steering: &mut Steering<'_>) -> Status {
        let Step { set, work, notify, warn, stage, .. } = &self.step;
        let is_approved = self.decision == Some(Decision::Approve) && warn.is_none();
        let is_ticked_off = is_approved && set.is_none() && work.is_none() && notify.is_none();
        let is_released = city.find::<Warning>(&format!("{}-warning", self.name)).is_some();
        // Values are kept until the end, and a person may end them before.
        let is_over = self.status == Status::Done && (set.is_none() || incident.is_closed);
        if is_over || is_released || is_ticked_off {
            return Status::Done;
        }
        if self.decision == Some(Decision::Skip) {
            incident.forget_approval(&self.name);
            return Status::Skipped;
        }
        if incident.is_closed {
            return Status::Lapsed;
        }
        if is_approved {
            incident
                .log
                .write_once(city, Entry { subject: &self.name, person: self.person, ..Event::StepApproved.into() });
        } else if self.status == Status::Planned && incident.stage < *stage {
            return Status::Planned;
        } else if self.step.waits() || set.is_some() && !incident.is_confirmed {
            return Status::Waiting;
        }
        self.carry_out(city, incident, steering)
    }

    fn carry_out(&mut self, city: &mut City<'_>, incident: &mut Incident, steering: &mut Steering<'_>) -> Status {
        if let Some(setting) = &self.step.set {
            let areas = incident.steered_areas(&self.name, self.decision == Some(Decision::Approve));
            let Some(count) = steering.keep(city, &self.name, setting, &areas) else {
                return if matches!(self.status, Status::Done | Status::Failed) {
                    self.status
                } else {
                    Status::Running
                };
            };
            self.content.push((incident_step::DEVICES.key.name, Value::count(count)));
            return if count == 0 { Status::Failed } else { Status::Done };
        }
        if let Some(work) = &self.step.work {
            // Readers split the task at its first ` / `, so the author's own gets a no-break space.
            let english = work.en.replace(" / ", "\u{a0}/ ");
            let task = if work.en == work.da {
                text::ordered(incident.name(), &english)
            } else {
                text::ordered_in_both(incident.name(), &english, &work.da)
            };
            let content = [
                work_order::STATUS.with(work_order::Status::Open),
                work_order::DESCRIPTION.with(&task),
                work_order::EXPECTED_BY.with(city.now.seconds().floor() + WORK_DUE_S),
            ];
            city.keep_record::<WorkOrder>(&format!("{}-work", self.name), incident.area.places().next(), &content);
        }
        // Notifiers send the steps that are done.
        if self.step.notify.as_ref().is_some_and(|notification| !has_receiver(city, notification)) {
            Status::Failed
        } else {
            Status::Done
        }
    }

    fn log(&self, city: &mut City<'_>, incident: &mut Incident, status: Status) {
        let event = match status {
            Status::Waiting => Event::StepWaiting,
            Status::Done if self.step.warn.is_none() => Event::StepDone,
            Status::Skipped => Event::StepSkipped,
            Status::Failed if self.step.set.is_some() => Event::NoDevices,
            Status::Failed => Event::NoReceiver,
            Status::Planned | Status::Running | Status::Done | Status::Lapsed => return,
        };
        incident.log.write(city, Entry { subject: &self.name, person: self.person, ..event.into() });
    }
}

fn has_receiver(city: &City<'_>, notification: &Notification) -> bool {
    // A mail address follows the name in brackets.
    let mut names = city.twins::<Receiver>().into_iter().filter_map(|record| record.receiver()?.split(" (").next());
    names.any(|name| notification.to.as_deref().is_none_or(|to| to == name))
}

fn log_warnings(city: &mut City<'_>, incident: &mut Incident) {
    for record in city.twins::<Warning>() {
        let event = match record.message_type() {
            _ if record.incident() != Some(incident.name()) => continue,
            Some(MessageType::Update) => Event::WarningUpdated,
            Some(MessageType::Cancel) => Event::WarningCancelled,
            _ => Event::WarningReleased,
        };
        let person = record.holder(warning::MESSAGE_TYPE);
        incident.log.write_once(city, Entry { subject: record.full_name(), person, ..event.into() });
    }
}
