//! Decides which receivers an alarm spares, since others of their rota are on duty. Pure.
//!
//! Nothing is stored: the answer follows from the rotas and the alarm's age, so restarts and standbys agree on it. In
//! doubt, nobody is spared. A receiver that already knows an alarm follows it to its end; `ledger` sees to that.

use std::collections::BTreeSet;

use kvarter_api::v1::{ListRotasResponse, StoredRota};

use super::groups;
use super::incidents::{MESSAGE, incident_of};
use super::receiver::Receiver;
use crate::record::{Alarm, State};

/// Time for the cluster to mark an alarm as escalated, so that the next receiver gets one message and not two, seconds.
const ESCALATION_MARGIN_S: i64 = 20;
/// An alarm that begins further in the future shows a wrong clock, seconds.
const AHEAD_MAX_S: i64 = 60;

pub(super) struct Duty<'a> {
    pub(super) rotas: &'a ListRotasResponse,
    /// Those of the configuration for which this notifier knows of no failure.
    pub(super) working: Vec<&'a Receiver>,
    pub(super) now_s: i64,
}

impl Duty<'_> {
    /// Sets `spared` of each alarm. A playbook's message to one receiver ignores the rotas.
    pub(super) fn route(&self, alarms: &mut [Alarm]) {
        if self.rotas.rotas.is_empty() {
            return;
        }
        let acknowledged: Vec<Alarm> = alarms.iter().filter(|it| it.state == State::Acknowledged).cloned().collect();
        for alarm in alarms.iter_mut().filter(|it| it.routing.addressee.is_none()) {
            let is_waiting = alarm.is_unacknowledged() && !acknowledged.iter().any(|other| answers(other, alarm));
            let escalations = if is_waiting { self.escalations(alarm) } else { 0 };
            alarm.spared = self.spared(alarm, escalations);
        }
    }

    /// How many receivers it has reached after the first.
    fn escalations(&self, alarm: &Alarm) -> usize {
        let age_s = self.now_s.saturating_sub(alarm.raised_s.max(alarm.shelved_until_s));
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

/// People acknowledge only the alarm that they were sent for a cause, and an incident instead of its messages.
fn answers(acknowledged: &Alarm, alarm: &Alarm) -> bool {
    let is_its_message = alarm.rule == MESSAGE && incident_of(alarm) == Some(&*acknowledged.name);
    is_its_message || groups::stands_for(acknowledged, alarm)
}

#[cfg(test)]
mod tests;
