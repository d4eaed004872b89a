//! Decides which receivers an alarm or a work order spares: those that do not select it, and those that are off duty. Pure.
//!
//! The rules are in `kvarter_records::routing`, which nodes use too. This module adds how long each alarm has waited.
//! Nothing is stored. A receiver that already knows an alarm follows it to its end; `ledger` sees to that.

use std::collections::BTreeMap;

use kvarter_api::v1::ListRotasResponse;
use kvarter_records::routing::{Case, Reason, Roster, Sort, Waiting};

use super::groups;
use super::incidents::{MESSAGE, incident_of};
use super::receiver::Receiver;
use crate::record::{Alarm, Severity, State, word};

/// Since when each alarm has waited for an acknowledgement, seconds since 1970. Unlike `raised_s`, it stays when the alarm
/// gets worse, and leaves out the time in which the alarm is shelved. A restarted notifier begins with `raised_s`.
pub(super) type WaitingSince = BTreeMap<String, i64>;

pub(super) struct Duty<'a> {
    roster: Roster,
    /// The receivers in this notifier's configuration.
    receivers: Vec<&'a Receiver>,
    now_s: i64,
}

impl<'a> Duty<'a> {
    /// `own` has the receivers of the configuration, each with whether this notifier can deliver to it. `listed` also has
    /// those of other notifiers.
    pub(super) fn new(listed: &ListRotasResponse, own: &[(&'a Receiver, bool)], now_s: i64) -> Self {
        let mut roster = Roster::new(listed);
        for (receiver, _) in own {
            let name = &receiver.name;
            let is_failing = listed.receivers.iter().any(|it| it.name == *name && !it.error.is_empty());
            let is_delivering = own.iter().any(|(other, is_delivering)| other.name == *name && *is_delivering);
            roster.set_receiver(name, receiver.wants(), is_delivering && !is_failing);
        }
        Self { roster, receivers: own.iter().map(|(receiver, _)| *receiver).collect(), now_s }
    }

    /// Whether routing needs the `concern` of alarms and work orders.
    pub(super) fn has_selections(&self) -> bool {
        self.roster.has_selections()
    }

    /// Sets `unselected`, `spared` and `goes_to_all` of each alarm.
    pub(super) fn route(&self, alarms: &mut [Alarm], earlier: &WaitingSince) -> WaitingSince {
        let mut waiting = WaitingSince::new();
        if !self.roster.has_rotas() && !self.has_selections() {
            return waiting;
        }
        // Whether one alarm answers another depends on the receivers that select them.
        alarms.iter_mut().for_each(|alarm| self.spare(alarm, 0));
        let answers = AnsweringAlarms::among(alarms);
        let waits: Vec<bool> =
            alarms.iter().map(|alarm| alarm.is_unacknowledged() && !answers.include(alarm)).collect();
        for (alarm, is_waiting) in alarms.iter_mut().zip(waits) {
            let since_s = if is_waiting { *earlier.get(&alarm.name).unwrap_or(&alarm.raised_s) } else { self.now_s };
            if alarm.state != State::Cleared {
                waiting.insert(alarm.name.clone(), since_s);
            }
            let escalates_s = (alarm.state == State::Escalated).then_some(self.now_s);
            let wait = is_waiting.then_some(Waiting { since_s, escalates_s });
            let escalations = self.roster.escalations(wait, self.now_s);
            if escalations > 0 {
                self.spare(alarm, escalations);
            }
        }
        waiting
    }

    /// Sets `unselected` and `spared` of each work order.
    pub(super) fn route_orders(&self, orders: &mut [Alarm]) {
        orders.iter_mut().for_each(|order| self.spare(order, 0));
    }

    /// A playbook's message to one receiver ignores selections and rotas. Its other messages pass every `severity`.
    fn spare(&self, alarm: &mut Alarm, escalations: usize) {
        if alarm.routing.addressee.is_some() {
            return;
        }
        let severity = word(if alarm.rule == MESSAGE { &Severity::Critical } else { &alarm.severity });
        let sort = match &alarm.work_order {
            Some(details) => Sort::WorkOrder { crew: &details.crew },
            None => Sort::Alarm { severity: &severity },
        };
        let about_receiver = self.receivers.iter().find(|it| it.is_source_of(alarm)).map(|it| it.name.as_str());
        let verdicts =
            self.roster.route(Case { sort, concern: &alarm.concern, about_receiver }, escalations, self.now_s);
        alarm.unselected.clear();
        alarm.spared.clear();
        alarm.goes_to_all = verdicts.values().any(|verdict| verdict.reason == Reason::Fallback);
        for (name, verdict) in verdicts {
            if verdict.reason == Reason::NotSelected {
                alarm.unselected.insert(name.to_owned());
            }
            if matches!(verdict.reason, Reason::NotSelected | Reason::OffDuty) {
                alarm.spared.insert(name.to_owned());
            }
        }
    }
}

/// Finds the few alarms that may answer another one.
struct AnsweringAlarms<'a> {
    by_name: BTreeMap<&'a str, &'a Alarm>,
    /// The most severe acknowledged alarm of each group.
    by_group: BTreeMap<&'a str, &'a Alarm>,
}

impl<'a> AnsweringAlarms<'a> {
    fn among(alarms: &'a [Alarm]) -> Self {
        let mut acknowledged: Vec<&Alarm> = alarms.iter().filter(|alarm| alarm.state == State::Acknowledged).collect();
        acknowledged.sort_by_key(|alarm| alarm.severity);
        Self {
            by_name: alarms.iter().map(|alarm| (&*alarm.name, alarm)).collect(),
            by_group: acknowledged.into_iter().map(|alarm| (alarm.group(), alarm)).collect(),
        }
    }

    fn include(&self, alarm: &Alarm) -> bool {
        let incident = incident_of(alarm).and_then(|name| self.by_name.get(name));
        let first = self.by_name.get(&*alarm.same_cause_as);
        let acknowledged = self.by_group.get(&*alarm.same_cause_as);
        [incident, first, acknowledged].into_iter().flatten().any(|other| answers(other, alarm))
    }
}

/// People acknowledge only the alarm that they were sent for a cause, and an incident instead of its messages.
fn answers(other: &Alarm, alarm: &Alarm) -> bool {
    // The lighting contractor's acknowledgement says nothing about a pump that has failed for the same reason.
    if !other.unselected.is_subset(&alarm.unselected) {
        return false;
    }
    match other.state {
        State::Acknowledged if alarm.rule == MESSAGE => incident_of(alarm) == Some(&*other.name),
        State::Acknowledged => groups::stands_for(other, alarm),
        // The cause has ended. If the alarm outlasts it, the cluster takes it out of the group.
        State::Cleared => {
            other.name == alarm.same_cause_as && other.severity >= alarm.severity && groups::stands_for(other, alarm)
        }
        State::Active | State::Escalated | State::Shelved => false,
    }
}

#[cfg(test)]
mod tests;
