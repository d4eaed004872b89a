//! Decides which receivers an alarm spares, since others of their rota are on duty. Pure.
//!
//! Nothing is stored: the answer follows from the rotas and how long the alarm has waited. In
//! doubt, nobody is spared. A receiver that already knows an alarm follows it to its end; `ledger` sees to that.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{ListRotasResponse, StoredRota};

use super::groups;
use super::incidents::{MESSAGE, incident_of};
use super::receiver::Receiver;
use crate::record::{Alarm, State};

/// Time for the cluster to mark an alarm as escalated, so that the next receiver gets one message and not two, seconds.
const ESCALATION_MARGIN_S: i64 = 20;
/// An alarm that begins further in the future shows a wrong clock, seconds.
const AHEAD_MAX_S: i64 = 60;

/// Since when each alarm has waited for an acknowledgement, seconds since 1970. Unlike `raised_s`, it stays when the alarm
/// gets worse, and leaves out the time in which the alarm is shelved. A restarted notifier begins with `raised_s`.
pub(super) type WaitingSince = BTreeMap<String, i64>;

pub(super) struct Duty<'a> {
    pub(super) rotas: &'a ListRotasResponse,
    /// Those of the configuration for which this notifier knows of no failure.
    pub(super) working: Vec<&'a Receiver>,
    pub(super) now_s: i64,
}

impl Duty<'_> {
    /// Sets `spared` of each alarm. A playbook's message to one receiver ignores the rotas.
    pub(super) fn route(&self, alarms: &mut [Alarm], earlier: &WaitingSince) -> WaitingSince {
        let mut waiting = WaitingSince::new();
        if self.rotas.rotas.is_empty() {
            return waiting;
        }
        let answers = AnsweringAlarms::among(alarms);
        let waits: Vec<bool> =
            alarms.iter().map(|alarm| alarm.is_unacknowledged() && !answers.include(alarm)).collect();
        for (alarm, is_waiting) in alarms.iter_mut().zip(waits) {
            let since_s = if is_waiting { *earlier.get(&alarm.name).unwrap_or(&alarm.raised_s) } else { self.now_s };
            if alarm.state != State::Cleared {
                waiting.insert(alarm.name.clone(), since_s);
            }
            if alarm.routing.addressee.is_none() {
                let escalations = if is_waiting { self.escalations(alarm, since_s) } else { 0 };
                alarm.spared = self.spared(alarm, escalations);
            }
        }
        waiting
    }

    /// How many receivers it has reached after the first.
    fn escalations(&self, alarm: &Alarm, since_s: i64) -> usize {
        let age_s = self.now_s.saturating_sub(since_s);
        let interval_s = self.rotas.escalate_after.map_or(0, |interval| interval.seconds);
        if age_s < -AHEAD_MAX_S || interval_s <= 0 {
            return usize::MAX;
        }
        let by_age = usize::try_from((age_s - ESCALATION_MARGIN_S) / interval_s).unwrap_or(0);
        by_age.max(usize::from(alarm.state == State::Escalated))
    }

    /// A receiver in several rotas gets the alarm if one of them calls it.
    fn spared(&self, alarm: &Alarm, escalations: usize) -> BTreeSet<String> {
        let rotas = &self.rotas.rotas;
        let called: BTreeSet<&String> = rotas.iter().flat_map(|rota| self.called(rota, alarm, escalations)).collect();
        rotas.iter().flat_map(members).filter(|name| !called.contains(name)).cloned().collect()
    }

    /// A receiver that the alarm cannot reach is still tried, but does not count.
    fn called<'r>(&self, rota: &'r StoredRota, alarm: &Alarm, escalations: usize) -> &'r [String] {
        let Some(shift) = rota.shifts.first() else { return members(rota) };
        let mut reachable = shift.call_order.iter().enumerate().filter(|(_, name)| self.reaches(alarm, name));
        match reachable.nth(escalations) {
            Some((last, _)) => &shift.call_order[..=last],
            None => members(rota),
        }
    }

    fn reaches(&self, alarm: &Alarm, name: &str) -> bool {
        let is_failing = self.rotas.receivers.iter().any(|it| it.name == name && !it.error.is_empty());
        !is_failing && self.working.iter().any(|receiver| receiver.name == name && receiver.wants(alarm))
    }
}

fn members(stored: &StoredRota) -> &[String] {
    stored.rota.as_ref().map(|rota| rota.receivers.as_slice()).unwrap_or_default()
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
