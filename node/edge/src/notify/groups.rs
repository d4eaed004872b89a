//! Alarms with the same cause are one message: a receiver that knows one of a group does not get the others. Pure.
//!
//! The cluster forms the groups, and takes an alarm out of its group when it has outlasted the cause.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_conventions::time::HOUR;
use serde::{Deserialize, Serialize};

use super::notice::{Change, Event};
use crate::record::{Alarm, Related, Severity, State};

/// Alarms that a message names beside the one that it is about. It counts all.
const RELATED_MAX: usize = 5;
/// Alarms that follow an outage begin within this time after its end, seconds.
const AFTER_OUTAGE_S: u64 = HOUR.as_secs();
/// It follows the less severe alarms of a connector's devices, and tells people nothing new.
const SUMMARY_RULE: &str = "source_failing";

/// What one receiver knows of groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Groups {
    /// The highest severity that it was sent of each group, by the name of the group's first alarm.
    notified: BTreeMap<String, Severity>,
    /// The end of the last outage of the cluster that it was sent, seconds since 1970.
    pub(super) outage_end_s: Option<i64>,
    /// The receiver routes by severity, so it also needs an alarm of [`SUMMARY_RULE`].
    #[serde(skip)]
    pub(super) routes_by_severity: bool,
}

impl Groups {
    /// `open` has the alarms that the receiver knows, and `admits` says whether its severity and selection admit an alarm.
    pub(super) fn update(
        &mut self,
        alarms: &[&Alarm],
        open: &BTreeMap<String, Alarm>,
        admits: impl Fn(&Alarm) -> bool,
        now_s: i64,
    ) {
        let active = || alarms.iter().filter(|alarm| alarm.state != State::Cleared);
        let followed: BTreeSet<&str> = active().map(|alarm| &*alarm.same_cause_as).collect();
        let lasting: BTreeSet<&str> = active().map(|alarm| &*alarm.name).collect();
        // While the first alarm lasts, the receiver must have an open one.
        self.notified.retain(|group, _| followed.contains(&**group) && !lasting.contains(&**group));
        for alarm in alarms.iter().filter(|alarm| followed.contains(alarm.group())) {
            let is_first = alarm.same_cause_as.is_empty();
            let is_known = match alarm.state {
                State::Cleared => is_first && admits(alarm),
                // An incident stands for a muted alarm.
                _ => open.contains_key(&alarm.name) || (is_first && alarm.routing.is_muted && admits(alarm)),
            };
            if is_known {
                note(&mut self.notified, alarm.group(), alarm.severity);
            }
        }
        let is_after_outage = self.outage_end_s.is_some_and(|end_s| end_s.abs_diff(now_s) < AFTER_OUTAGE_S);
        if followed.contains(Alarm::OUTAGE) && (is_after_outage || open.contains_key(Alarm::OUTAGE)) {
            note(&mut self.notified, Alarm::OUTAGE, Severity::Critical);
        }
    }

    /// Takes the changes out that another alarm of their group stands for, and returns them.
    pub(super) fn withhold(&self, changes: &mut Vec<Change>, open: &BTreeMap<String, Alarm>) -> Vec<Change> {
        let mut notified = self.notified.clone();
        changes.sort_by_key(|change| !change.alarm.same_cause_as.is_empty());
        let is_withheld = |Change { event, alarm }: &mut Change| {
            let is_summary = alarm.rule == SUMMARY_RULE && !self.routes_by_severity;
            let is_covered = notified
                .get(alarm.group())
                .is_some_and(|known| alarm.severity != Severity::Critical && (is_summary || *known >= alarm.severity));
            let is_first = alarm.same_cause_as.is_empty();
            if is_covered && !is_first && !open.contains_key(&alarm.name) {
                return true;
            }
            if is_first || *event != Event::Cleared {
                note(&mut notified, alarm.group(), alarm.severity);
            }
            false
        };
        changes.extract_if(.., is_withheld).collect()
    }
}

/// Whether a person who was sent `known` gets no message about `alarm`.
pub(super) fn stands_for(known: &Alarm, alarm: &Alarm) -> bool {
    let is_covered = alarm.rule == SUMMARY_RULE || known.severity >= alarm.severity;
    alarm.same_cause_as == known.group() && alarm.severity != Severity::Critical && is_covered
}

fn note(notified: &mut BTreeMap<String, Severity>, group: &str, severity: Severity) {
    let known = notified.entry(group.to_owned()).or_default();
    *known = severity.max(*known);
}

/// Adds to each change the other active `alarms` of its group.
pub(super) fn add_related(changes: &mut [Change], alarms: &[&Alarm]) {
    let mut groups: BTreeMap<&str, Vec<&Alarm>> = BTreeMap::new();
    for alarm in alarms.iter().filter(|alarm| alarm.state != State::Cleared) {
        groups.entry(alarm.group()).or_default().push(alarm);
    }
    for Change { alarm, .. } in changes {
        let others = groups.get(alarm.group()).into_iter().flatten().filter(|other| other.name != alarm.name);
        let count = others.clone().count();
        let brief = |other: &&Alarm| Alarm { members: other.named_members().to_vec(), ..Alarm::clone(other) };
        let alarms = others.take(RELATED_MAX).map(brief).collect();
        alarm.related = (count > 0).then_some(Related { count, alarms });
    }
}

#[cfg(test)]
mod tests {
    use super::super::ledger::Ledger;
    use super::super::test_harness::alarm;
    use super::*;

    const NOTHING: [&str; 0] = [];

    fn following(name: &str, first: &str) -> Alarm {
        Alarm { same_cause_as: first.to_owned(), ..alarm(name) }
    }

    fn cleared(alarm: &Alarm) -> Alarm {
        Alarm { state: State::Cleared, ..alarm.clone() }
    }

    /// Each change for a receiver of `severity`, with the number of its related alarms.
    fn deliver(ledger: &mut Ledger, severity: Severity, alarms: &[&Alarm]) -> Vec<String> {
        let changes = ledger.changes(alarms, severity, 100);
        changes.iter().for_each(|change| ledger.confirm(change));
        let related = |change: &Change| change.alarm.related.as_ref().map_or(0, |related| related.count);
        changes.iter().map(|it| format!("{:?} {} +{}", it.event, it.alarm.name, related(it))).collect()
    }

    #[test]
    fn a_group_sends_one_raise_and_one_clear_and_alarms_that_outlast_it_are_sent_separately() {
        let mut ledger = Ledger::default();
        let mut poll = |alarms: &[&Alarm]| deliver(&mut ledger, Severity::Medium, alarms);
        let first = alarm("first");
        let brief = following("brief", "first");
        let lasting = Alarm { state: State::Escalated, ..following("lasting", "first") };
        assert_eq!(poll(&[&brief, &first]), ["Raised first +1"]);
        assert_eq!(poll(&[&brief, &first, &lasting]), NOTHING);
        assert_eq!(poll(&[&brief, &cleared(&first), &lasting]), ["Cleared first +2"]);
        assert_eq!(poll(&[&cleared(&brief), &cleared(&first), &lasting]), NOTHING);
        assert_eq!(poll(&[&cleared(&brief), &cleared(&first), &alarm("lasting")]), ["Raised lasting +0"]);
    }

    #[test]
    fn a_critical_alarm_is_never_withheld() {
        let first = Alarm { severity: Severity::Critical, ..alarm("first") };
        let second = Alarm { severity: Severity::Critical, ..following("second", "first") };
        assert_eq!(deliver(&mut Ledger::default(), Severity::Medium, &[&first, &second]).len(), 2);
    }

    #[test]
    fn a_receiver_that_does_not_get_the_first_alarm_gets_another() {
        let unsent =
            [Alarm { severity: Severity::Medium, ..alarm("first") }, Alarm { state: State::Shelved, ..alarm("first") }];
        for first in &unsent {
            let mut ledger = Ledger::default();
            let mut poll = |alarms: &[&Alarm]| deliver(&mut ledger, Severity::High, alarms);
            let [a, b] = ["a", "b"].map(|name| following(name, "first"));
            assert_eq!(poll(&[first, &a, &b]), ["Raised a +2"]);
            assert_eq!(poll(&[first, &a, &b]), NOTHING);
            assert_eq!(poll(&[first, &cleared(&a), &b]), ["Raised b +1", "Cleared a +2"]);
        }
    }

    #[test]
    fn a_more_severe_alarm_in_a_group_is_sent_but_a_summary_only_to_a_pager() {
        let first = Alarm { severity: Severity::Medium, ..alarm("first") };
        for (rule, routes_by_severity, count) in
            [("silent", false, 1), (SUMMARY_RULE, false, 0), (SUMMARY_RULE, true, 1)]
        {
            let mut ledger = Ledger::default();
            ledger.groups.routes_by_severity = routes_by_severity;
            deliver(&mut ledger, Severity::Medium, &[&first]);
            let later = Alarm { rule: rule.to_owned(), ..following("a", "first") };
            assert_eq!(deliver(&mut ledger, Severity::Medium, &[&first, &later]).len(), count);
        }
    }

    #[test]
    fn an_outage_covers_the_alarms_after_it_only_if_it_was_sent() {
        let [a, b] = ["a", "b"].map(|name| following(name, Alarm::OUTAGE));
        let mut ledger = Ledger::default();
        ledger.confirm(&Change::ended(&alarm(Alarm::OUTAGE), 90));
        assert_eq!(deliver(&mut ledger, Severity::Medium, &[&a, &b]), NOTHING);

        let mut ledger = Ledger::default();
        let mut poll = |alarms: &[&Alarm]| deliver(&mut ledger, Severity::Medium, alarms);
        assert_eq!(poll(&[&a, &b]), ["Raised a +1"]);
        assert_eq!(poll(&[&a, &b]), NOTHING);
        assert_eq!(poll(&[&cleared(&a), &b]), ["Cleared a +1"]);
    }
}
