//! Marks alarms that have a common cause, as found by [`causes`], by writing their `sameCauseAs` attribute. A new alarm
//! gets the attribute in the same step that raises it, so that no notifier sees the alarm without it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::{self, alarm};
use kvarter_control::{Scope, Value};
use prost::Message;

use super::causes::{self, Candidate, RECOVERY_MAX_S};
use super::records::{Alarm, Content};
use super::sources::Source;
use super::{Alarms, CHANGES_MAX, Run};
use crate::alarms::conditions::{members, plants};
use crate::kind::severity_rank;
use crate::message::{Condition, ConditionSubject};

/// The alarm rules which mean that contact is lost with the alarm's source, and with all devices that the alarm covers.
/// The rules of [`plants::is_unreachable`] mean that too.
const LOSS_RULES: [&str; 6] =
    ["gateway_gone", "gateway_silent", "source_failing", "connector_gone", "silent", "offline"];
/// The alarm rules that even healthy devices trigger if they receive no commands or desired values.
const ORDER_RULES: [&str; 3] = ["ignored", "not_handed_back", "service_problem"];
const RESTORE_RULE: &str = "restore_waits";

/// How often the alarm service updates its stored time of last running. It does not do so every time it runs, so that
/// its stored state mostly stays unchanged.
const RENEWAL_S: f64 = 30.0;
/// If the alarm service has not run for at least this long, that counts as a cluster outage rather than a leader
/// change.
const OUTAGE_MIN_S: f64 = 90.0;

/// Notices an outage of the cluster by a gap between the runs of the service. Times are seconds since 1970.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Uptime {
    #[prost(double, optional, tag = "1")]
    ran_s: Option<f64>,
    #[prost(double, optional, tag = "2")]
    outage_end_s: Option<f64>,
}

impl Uptime {
    pub(super) fn note_run(&mut self, now_s: f64) {
        let gap_s = self.ran_s.map(|ran_s| now_s - ran_s);
        if gap_s >= Some(OUTAGE_MIN_S) {
            self.outage_end_s = Some(now_s);
        }
        if gap_s.is_none_or(|gap_s| !(0.0..RENEWAL_S).contains(&gap_s)) {
            self.ran_s = Some(now_s);
        }
        self.outage_end_s = self.outage_end_s.filter(|end_s| *end_s <= now_s);
    }
}

/// For each alarm condition, by its key: the devices that it is about, and the seconds that they need to recover.
pub(super) type Subjects = BTreeMap<String, (Vec<ConditionSubject>, u32)>;

fn is_loss(rule: &str) -> bool {
    LOSS_RULES.contains(&rule) || plants::is_unreachable(rule)
}

pub(super) fn take_subjects(conditions: &mut BTreeMap<String, Condition>) -> Subjects {
    conditions.iter_mut().map(|(key, it)| (key.clone(), (std::mem::take(&mut it.subjects), it.recovery_s))).collect()
}

/// An alarm that the alarm service is raising right now, and has not yet written to its record.
pub(super) struct Raised {
    pub(super) name: String,
    pub(super) content: Content,
    pub(super) condition: Condition,
}

/// Decides which of several alarms raised at the same time counts as the cause of the others. The alarm about an
/// unconfirmed restore comes first, then the most severe alarm, then the one with the most unreachable devices.
type Precedence = Reverse<(bool, usize, usize)>;

impl Run<'_, '_> {
    /// Writes the newly raised alarms, and updates the `sameCauseAs` attribute of those existing `alarms` that now
    /// belong to a different group of alarms with a common cause.
    pub(super) fn write_groups(
        &mut self,
        city: &mut Scope<'_, Alarms>,
        alarms: &[Alarm<'_>],
        subjects: &Subjects,
        uptime: Uptime,
    ) {
        let raised = std::mem::take(&mut self.raised);
        let records: BTreeMap<&str, Alarm<'_>> = alarms.iter().map(|alarm| (alarm.name(), *alarm)).collect();
        let mut candidates = Vec::new();
        let has_subjects = subjects.values().any(|(subjects, _)| !subjects.is_empty());
        let follows = |alarm: &Alarm<'_>| alarm.is_active() && alarm.0.same_cause_as().is_some_and(|it| !it.is_empty());
        // During an upgrade, the cluster may still have the older alarm kind, which lacks this attribute.
        if city.has_attribute(alarm::SAME_CAUSE_AS.key) && (has_subjects || alarms.iter().any(follows)) {
            candidates = self.candidates(&records, &raised, subjects, uptime);
        }
        let firsts = causes::first_alarms(&candidates, &mut self.timers, self.now_s);
        let change = |name: &str| -> Option<(&'static str, Value)> {
            let first = firsts.get(name).copied().unwrap_or_default();
            let known = records.get(name).and_then(|alarm| alarm.0.same_cause_as()).unwrap_or_default();
            (first != known).then(|| alarm::SAME_CAUSE_AS.with(first))
        };
        for Raised { name, content, condition } in &raised {
            let content: Content = content.iter().cloned().chain(change(name)).collect();
            city.keep_record::<kinds::Alarm>(name, condition.location.map(Into::into), &content);
            city.label_record::<kinds::Alarm>(name, condition.labels.clone());
        }
        let active = alarms.iter().filter(|alarm| alarm.is_active()).map(|alarm| alarm.name());
        for (name, value) in active.filter_map(|name| Some((name, change(name)?))).take(CHANGES_MAX) {
            city.keep_record::<kinds::Alarm>(name, None, &[value]);
        }
    }

    fn candidates<'c>(
        &self,
        records: &BTreeMap<&str, Alarm<'c>>,
        raised: &'c [Raised],
        subjects: &'c Subjects,
        uptime: Uptime,
    ) -> Vec<Candidate<'c>> {
        let new: BTreeSet<&str> = raised.iter().map(|it| it.name.as_str()).collect();
        let since_s = self.now_s - f64::from(RECOVERY_MAX_S);
        let recent = records.values().filter(|alarm| alarm.is_active() || alarm.0.cleared_at() >= Some(since_s));
        let mut all: Vec<(Precedence, Candidate<'c>)> = Vec::new();
        all.extend(uptime.outage_end_s.map(|end_s| ranked(Candidate::outage(end_s), 0)));
        for alarm in recent.filter(|alarm| !new.contains(alarm.name()) && !alarm.is_out_of_service()) {
            let members = members(alarm.0.members().unwrap_or_default());
            let mut candidate = described(alarm.name(), alarm.rule(), alarm.1, members, subjects);
            candidate.raised_s = alarm.0.raised_at().unwrap_or(self.now_s);
            candidate.first = alarm.0.same_cause_as();
            if !alarm.is_active() {
                candidate.cleared_s = alarm.0.cleared_at();
                candidate.subjects = None;
            }
            all.push(ranked(candidate, alarm.severity_rank()));
        }
        for Raised { name, content, condition } in raised {
            let members = condition.members.iter().map(String::as_str);
            let mut candidate = described(name, &condition.rule, condition.source(), members, subjects);
            candidate.is_new = true;
            let has_returned = content.iter().all(|(attribute, _)| *attribute != alarm::RAISED_AT.key.name);
            candidate.raised_s = match records.get(name.as_str()).and_then(|alarm| alarm.0.raised_at()) {
                Some(raised_s) if has_returned => raised_s,
                _ => self.now_s,
            };
            all.push(ranked(candidate, severity_rank(&condition.severity)));
        }
        all.sort_by(|(rank, one), (other_rank, other)| {
            one.raised_s.total_cmp(&other.raised_s).then(rank.cmp(other_rank)).then(one.name.cmp(other.name))
        });
        all.into_iter().map(|(_, candidate)| candidate).collect()
    }
}

fn described<'c>(
    name: &'c str,
    rule: &str,
    source: Source<'c>,
    members: impl Iterator<Item = &'c str>,
    subjects: &'c Subjects,
) -> Candidate<'c> {
    let found = subjects.get(&source.key(rule));
    Candidate {
        name,
        subjects: found.map(|(subjects, _)| subjects.as_slice()),
        recovery_s: found.map_or(0, |(_, recovery_s)| *recovery_s),
        lost: if is_loss(rule) { members.chain([source.name]).collect() } else { Vec::new() },
        explains_all: rule == RESTORE_RULE,
        needs_orders: ORDER_RULES.contains(&rule),
        ..Candidate::default()
    }
}

fn ranked(candidate: Candidate<'_>, severity_rank: usize) -> (Precedence, Candidate<'_>) {
    (Reverse((candidate.explains_all, severity_rank, candidate.lost.len())), candidate)
}
