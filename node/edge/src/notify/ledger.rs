//! What one receiver knows about alarms, and the changes that it still has to get. Pure.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::groups::{self, Groups};
use super::incidents::{INCIDENT, MESSAGE};
use super::notice::{Change, Event, Notice};
use crate::record::{Alarm, Severity, State};

/// A receiver that takes over the duty also gets the alarms that ended within this time, seconds. Their messages to its
/// predecessor may have been waiting or failing.
const HANDOVER_OVERLAP_S: u64 = 180;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Ledger {
    /// `false` until the first list of alarms. Those that are cleared in it ended before the receiver existed.
    pub(super) has_baseline: bool,
    /// Alarms whose end the receiver has to get, as they were last delivered.
    open: BTreeMap<String, Alarm>,
    /// Delivered alarms that the notifier's role no longer shows. They are open again when they return.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    out_of_scope: BTreeMap<String, Alarm>,
    /// Alarms whose end needs no message, with the times at which they were raised.
    closed: BTreeMap<String, i64>,
    /// Alarms that have just ended while the receiver was spared, with the times at which that was first seen.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    spared_ends: BTreeMap<String, i64>,
    /// For open alarms whose devices were renamed or moved: their first sources. Work orders have them only here.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    first_sources: BTreeMap<String, String>,
    /// A notice that perhaps was delivered. It is repeated unchanged, so that the receiver can recognise it.
    pub(super) pending: Option<Notice>,
    #[serde(default)]
    pub(super) groups: Groups,
    /// The name that rotas have for its receiver.
    #[serde(skip)]
    pub(super) receiver: String,
}

impl Ledger {
    pub(super) fn open(&self) -> impl Iterator<Item = &Alarm> {
        self.open.values()
    }

    pub(super) fn known(&self, name: &str) -> Option<&Alarm> {
        self.open.get(name)
    }

    /// The source under which an alarm was raised, or under which the receiver first got a work order.
    pub(super) fn first_source<'a>(&'a self, alarm: &'a Alarm) -> &'a str {
        if !alarm.first_source.is_empty() {
            return &alarm.first_source;
        }
        self.first_sources.get(&alarm.name).unwrap_or(&alarm.source)
    }

    /// Gives an open alarm the present name of its source. That needs no message.
    fn follow_source(&mut self, alarm: &Alarm) {
        if let Some(known) = self.open.get_mut(&alarm.name)
            && known.source != alarm.source
            && !known.description.is_empty()
        {
            let former = std::mem::replace(&mut known.source, alarm.source.clone());
            self.first_sources.entry(alarm.name.clone()).or_insert(former);
        }
    }

    /// Sets aside the open alarms that are missing from a partial list of `alarms`, since their devices may only have
    /// left the notifier's scope. Call it before [`Self::changes`], which takes a missing alarm for ended.
    pub(super) fn follow_scope(&mut self, alarms: &[&Alarm], is_partial: bool) {
        self.open.append(&mut self.out_of_scope);
        if is_partial {
            let names: BTreeSet<&str> = alarms.iter().map(|alarm| &*alarm.name).collect();
            let may_be_hidden = |known: &Alarm| known.has_record() && known.work_order.is_none();
            let missing = self.open.extract_if(.., |name, known| may_be_hidden(known) && !names.contains(&**name));
            self.out_of_scope = missing.collect();
        }
    }

    /// Whether the receiver does not select an alarm or is off duty, and does not know the alarm yet.
    pub(super) fn is_spared(&self, alarm: &Alarm) -> bool {
        alarm.spared.contains(&self.receiver) && !self.open.contains_key(&alarm.name)
    }

    /// What a receiver of `severity` and worse does not know yet, the most urgent first; at most one change for each
    /// alarm. `alarms` are all of the cluster. The ledger takes note of those that need no message.
    pub(super) fn changes(&mut self, alarms: &[&Alarm], severity: Severity, now_s: i64) -> Vec<Change> {
        let names: BTreeSet<&str> = alarms.iter().map(|alarm| &*alarm.name).collect();
        self.closed.retain(|name, _| names.contains(&**name));
        self.spared_ends.retain(|name, _| names.contains(&**name));
        alarms.iter().for_each(|alarm| self.follow_source(alarm));
        let removed = self.open().filter(|known| known.has_record() && !names.contains(&*known.name));
        let mut changes: Vec<_> = removed.map(|known| Change::ended(known, now_s)).collect();
        changes.extend(alarms.iter().filter_map(|alarm| self.change(alarm, severity, now_s)));
        self.has_baseline = true;
        let urgency = |change: &Change| (change.event == Event::Cleared, Reverse(change.alarm.severity));
        changes.sort_by_key(urgency);
        let admits = |alarm: &Alarm| alarm.severity >= severity && !alarm.unselected.contains(&self.receiver);
        self.groups.update(alarms, &self.open, admits, now_s);
        for Change { alarm, .. } in self.groups.withhold(&mut changes, &self.open) {
            self.closed.insert(alarm.name, alarm.raised_s);
        }
        for change in changes.iter().filter(|change| change.event != Event::Cleared) {
            // It may have been withheld until now, and may end before it is delivered.
            self.closed.remove(&change.alarm.name);
        }
        groups::add_related(&mut changes, alarms);
        changes.sort_by_key(urgency);
        changes
    }

    /// The beginning or end of an outage of the cluster, if the receiver does not know of it.
    pub(super) fn outage_change(&self, outage: Option<&Alarm>, now_s: i64) -> Option<Change> {
        match (self.known(Alarm::OUTAGE), outage) {
            (None, Some(outage)) => Some(Change { event: Event::Raised, alarm: outage.clone() }),
            (Some(known), None) => Some(Change::ended(known, now_s)),
            _ => None,
        }
    }

    /// Gives up `notice` if it raises an outage, which is over. It was perhaps delivered, so the end is still to be sent.
    pub(super) fn withdraw_outage(&mut self, notice: &Notice) {
        if let Some(raised) = notice.raised_outage() {
            self.confirm(raised);
            self.pending = None;
        }
    }

    /// Records that the receiver has got the change.
    pub(super) fn confirm(&mut self, change: &Change) {
        let alarm = &change.alarm;
        self.spared_ends.remove(&alarm.name);
        if change.event == Event::Cleared {
            if alarm.name == Alarm::OUTAGE {
                self.groups.outage_end_s = Some(alarm.cleared_s);
            }
            self.open.remove(&alarm.name);
            self.first_sources.remove(&alarm.name);
            self.closed.insert(alarm.name.clone(), alarm.raised_s);
        } else if change.event == Event::Acknowledged
            && alarm.rule == INCIDENT
            && let Some(known) = self.open.get_mut(&alarm.name)
        {
            // People do not get this event, so a new description is still to be sent.
            known.state = alarm.state;
        } else {
            self.closed.remove(&alarm.name);
            self.open.insert(alarm.name.clone(), Alarm { members: Vec::new(), related: None, ..alarm.clone() });
        }
    }

    /// Records that another notifier has delivered all changes up to `alarms`.
    pub(super) fn adopt(&mut self, alarms: &[&Alarm], severity: Severity, now_s: i64) {
        // An alarm that was raised again has two changes.
        for _ in 0..2 {
            for change in self.changes(alarms, severity, now_s) {
                self.confirm(&change);
            }
        }
    }

    fn change(&mut self, alarm: &Alarm, severity: Severity, now_s: i64) -> Option<Change> {
        if alarm.routing.is_muted {
            // If the receiver knows it, it gets the end together with that of the incident.
            if alarm.state == State::Cleared {
                self.closed.insert(alarm.name.clone(), alarm.raised_s);
            }
            return None;
        }
        if self.is_spared(alarm) {
            self.pass_over(alarm, now_s);
            return None;
        }
        let is_wanted = alarm.severity >= severity || alarm.rule == MESSAGE;
        let event = match self.open.get_mut(&alarm.name) {
            Some(known) => {
                if known.description.is_empty() {
                    *known = Alarm { raised_s: known.raised_s, state: known.state, ..alarm.clone() };
                }
                let goes_on = known.rule != alarm.rule || alarm.last_cleared_s < known.raised_s;
                if known.raised_s != alarm.raised_s && goes_on && alarm.state == State::Active {
                    // It has reached a higher stage or has a further case, which must not look like its end.
                    return Some(Change { event: Event::Raised, alarm: alarm.clone() });
                }
                if known.raised_s != alarm.raised_s {
                    // It ended and was raised again between two polls.
                    return Some(Change::ended(known, alarm.raised_s));
                }
                next_event(known, alarm, is_wanted)?
            }
            None => self.first_event(alarm, is_wanted)?,
        };
        Some(Change { event, alarm: alarm.clone() })
    }

    /// Closes a spared alarm some time after its end was first seen.
    fn pass_over(&mut self, alarm: &Alarm, now_s: i64) {
        if alarm.state != State::Cleared || self.closed.get(&alarm.name) == Some(&alarm.raised_s) {
            self.spared_ends.remove(&alarm.name);
            return;
        }
        let seen_s = *self.spared_ends.entry(alarm.name.clone()).or_insert(now_s);
        if !self.has_baseline || seen_s.abs_diff(now_s) >= HANDOVER_OVERLAP_S {
            self.closed.insert(alarm.name.clone(), alarm.raised_s);
            self.spared_ends.remove(&alarm.name);
        }
    }

    fn first_event(&mut self, alarm: &Alarm, is_wanted: bool) -> Option<Event> {
        if alarm.state == State::Cleared && !(is_wanted && self.has_baseline) {
            self.closed.insert(alarm.name.clone(), alarm.raised_s);
        }
        match alarm.state {
            _ if !is_wanted => None,
            State::Active | State::Acknowledged => Some(Event::Raised),
            State::Escalated => Some(Event::Escalated),
            State::Shelved => None,
            // It began and ended between two polls, or while the receiver was down.
            State::Cleared => (self.closed.get(&alarm.name) != Some(&alarm.raised_s)).then_some(Event::Cleared),
        }
    }
}

/// The event of an alarm that the receiver knows.
fn next_event(known: &Alarm, alarm: &Alarm, is_wanted: bool) -> Option<Event> {
    match alarm.state {
        State::Cleared => Some(Event::Cleared),
        State::Shelved => None,
        _ if alarm.severity != known.severity => Some(Event::Changed),
        State::Acknowledged if known.state != State::Acknowledged => Some(Event::Acknowledged),
        // An incident goes on, since it mutes the alarms that join it.
        State::Acknowledged if alarm.rule != INCIDENT => None,
        _ if !is_wanted => None,
        State::Escalated if known.state != State::Escalated => Some(Event::Escalated),
        State::Active | State::Escalated | State::Acknowledged => {
            (alarm.description != known.description).then_some(Event::Changed)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_harness::alarm;
    use super::*;

    /// Delivers all changes to a receiver of high and critical alarms.
    fn deliver(ledger: &mut Ledger, alarms: &[&Alarm]) -> Vec<Event> {
        let changes = ledger.changes(alarms, Severity::High, 100);
        changes.iter().for_each(|change| ledger.confirm(change));
        changes.iter().map(|change| change.event).collect()
    }

    fn in_state(state: State) -> Alarm {
        Alarm { state, ..alarm("a") }
    }

    fn of_severity(severity: Severity) -> Alarm {
        Alarm { severity, ..alarm("a") }
    }

    #[test]
    fn each_change_is_delivered_once() {
        let mut ledger = Ledger::default();
        let steps = [
            (State::Shelved, None),
            (State::Active, Some(Event::Raised)),
            (State::Escalated, Some(Event::Escalated)),
            (State::Acknowledged, Some(Event::Acknowledged)),
            (State::Cleared, Some(Event::Cleared)),
            (State::Active, Some(Event::Raised)),
        ];
        for (state, event) in steps {
            assert_eq!(deliver(&mut ledger, &[&in_state(state)]), event.as_slice(), "{state:?}");
            assert_eq!(deliver(&mut ledger, &[&in_state(state)]), [], "{state:?} again");
        }
    }

    #[test]
    fn a_new_receiver_gets_nothing_about_alarms_that_ended_before_it() {
        let mut ledger = Ledger::default();
        for _ in 0..3 {
            assert_eq!(deliver(&mut ledger, &[&in_state(State::Cleared)]), []);
        }
        let brief = Alarm { raised_s: 50, ..in_state(State::Cleared) };
        assert_eq!(deliver(&mut ledger, &[&brief]), [Event::Cleared]);
    }

    #[test]
    fn a_lower_threshold_brings_no_old_alarms() {
        let mut ledger = Ledger::default();
        let old = Alarm { state: State::Cleared, ..of_severity(Severity::Low) };
        deliver(&mut ledger, &[]);
        deliver(&mut ledger, &[&old]);
        assert_eq!(ledger.changes(&[&old], Severity::Low, 100), []);
    }

    #[test]
    fn a_receiver_follows_an_alarm_from_its_severity_to_the_end() {
        let mut ledger = Ledger::default();
        let low = of_severity(Severity::Low);
        assert_eq!(deliver(&mut ledger, &[&low]), []);
        assert_eq!(deliver(&mut ledger, &[&of_severity(Severity::High)]), [Event::Raised]);
        let reworded = Alarm { description: "is worse".to_owned(), ..alarm("a") };
        assert_eq!(deliver(&mut ledger, &[&reworded]), [Event::Changed]);
        assert_eq!(deliver(&mut ledger, &[&low]), [Event::Changed]);
        assert_eq!(deliver(&mut ledger, &[&Alarm { state: State::Escalated, ..low.clone() }]), []);
        assert_eq!(deliver(&mut ledger, &[&Alarm { state: State::Cleared, ..low }]), [Event::Cleared]);
    }

    #[test]
    fn an_acknowledged_alarm_is_quiet_until_its_severity_changes() {
        let mut ledger = Ledger::default();
        let acknowledged = in_state(State::Acknowledged);
        deliver(&mut ledger, &[&acknowledged]);
        let grown = Alarm { description: "is worse".to_owned(), member_count: 9, ..acknowledged };
        assert_eq!(deliver(&mut ledger, &[&grown]), []);
        assert_eq!(deliver(&mut ledger, &[&Alarm { severity: Severity::Critical, ..grown }]), [Event::Changed]);
    }

    #[test]
    fn an_alarm_that_is_raised_again_is_delivered_without_a_clear() {
        let mut ledger = Ledger::default();
        deliver(&mut ledger, &[&in_state(State::Acknowledged)]);
        assert_eq!(deliver(&mut ledger, &[&Alarm { raised_s: 50, ..alarm("a") }]), [Event::Raised]);
    }

    #[test]
    fn an_end_is_delivered_also_when_no_poll_saw_it() {
        let mut ledger = Ledger::default();
        deliver(&mut ledger, &[&alarm("a")]);
        let again = Alarm { raised_s: 50, last_cleared_s: 20, ..alarm("a") };
        assert_eq!(deliver(&mut ledger, &[&again]), [Event::Cleared]);
        assert_eq!(deliver(&mut ledger, &[&again]), [Event::Raised]);
        assert_eq!(deliver(&mut ledger, &[]), [Event::Cleared], "its record was retired");
        assert_eq!(deliver(&mut ledger, &[]), []);
        assert!(ledger.open.is_empty() && ledger.closed.is_empty());
    }

    #[test]
    fn an_outage_is_raised_once_and_ends_only_with_an_answer() {
        let mut ledger = Ledger::default();
        let outage = alarm(Alarm::OUTAGE);
        ledger.confirm(&ledger.outage_change(Some(&outage), 100).unwrap());
        let after_restart = Alarm { raised_s: 50, ..outage };
        assert_eq!(ledger.outage_change(Some(&after_restart), 100), None);
        assert_eq!(deliver(&mut ledger, &[]), []);
        assert_eq!(ledger.outage_change(None, 100).unwrap().event, Event::Cleared);
    }
}
