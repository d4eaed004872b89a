//! The alarm service: keeps an alarm record for each problem in the city, for as long as the problem lasts.
//!
//! The `conditions` module finds the problems, using the alarm rules of the kinds and the cluster's own checks. This
//! service raises one alarm for each condition, even if the condition spans several districts. People acknowledge and
//! shelve an alarm by setting attributes of its record.

mod cases;
mod causes;
pub(crate) mod conditions;
mod groups;
mod outages;
mod pauses;
mod records;
mod sources;
mod stages;
#[cfg(test)]
mod tests;
mod timers;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{DeviceId, district_of_short};
use prost::Message;

use self::cases::CaseCounts;
use self::groups::{Raised, Uptime};
use self::outages::Outages;
use self::records::{Alarm, Content, RETURN_S, Records};
use self::timers::{Starts, Timers};
use crate::alarms::conditions::Findings;
use crate::kind::severity_rank;
use crate::message::{Absence, Condition};
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::{self, alarm, alarms};
use kvarter_control::{Correction, Kind as _, Reach, Scope, Service, Unstored, Value, record_name};

/// The rule name of an overflow alarm. It summarises the problems of one rule and severity that got no alarm of their
/// own because a limit was reached.
const OVERFLOW: &str = "overflow";

/// Once this many alarms are active, only a rule with fewer than [`RULE_ALARMS_MIN`] alarms raises more. This bounds
/// the work of each periodic run of the alarm service.
const ACTIVE_MAX: usize = 10_000;
const RULE_ALARMS_MIN: usize = 100;

/// Maximum number of alarms that one periodic run of the alarm service raises. The same limit applies separately to the
/// alarms that it changes. The rest wait for the next run.
const CHANGES_MAX: usize = 1_000;

/// Writing an alarm counts as one change against `CHANGES_MAX`, plus one for each `CHANGE_BYTES` of its text. This
/// keeps the output of one run of the alarm service within a few megabytes.
const CHANGE_BYTES: usize = 1_000;

/// Delay before an acknowledged alarm is cleared. Its condition may come and go while somebody works on the problem.
const ACKNOWLEDGED_CLEAR_S: u32 = 20;

/// The state of the alarm service. Its timers delay the raising of an alarm (see [`Run::raise_timer`]) and the
/// clearing of one (keyed by the alarm's full name).
#[derive(Message)]
pub(crate) struct Alarms {
    #[prost(btree_map = "string, sint64", tag = "1")]
    timers: Starts,
    #[prost(message, required, tag = "2")]
    more_timers: Unstored<Starts>,
    /// The alarm conditions most recently collected from all shards and nodes. The service's actor sets this before
    /// each call of `decide`.
    #[prost(message, required, tag = "3")]
    pub(crate) findings: Unstored<Findings>,
    /// Some alarms cover several cases, such as all overdue reports. For each of their conditions, this holds the
    /// number of cases at the previous run. If the number rises, the alarm is raised again.
    #[prost(btree_map = "string, message", tag = "8")]
    case_counts: BTreeMap<String, CaseCounts>,
    #[prost(message, required, tag = "9")]
    uptime: Uptime,
    #[prost(message, required, tag = "10")]
    outages: Unstored<Outages>,
}

impl Service for Alarms {
    type Kind = kinds::Alarms;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: std::time::Duration = std::time::Duration::from_secs(5);
    const RUNS_WITH: &[&str] = &[];
    const KEEPS: &[&str] = &[kinds::Alarm::NAME];

    fn decide(&mut self, city: &mut Scope<'_, Self>) {
        let mut findings = std::mem::take(&mut self.findings.0);
        let found = std::mem::take(&mut findings.conditions);
        let alarms = sources::identify(city.twins(), &found, &findings);
        let active: Vec<Alarm<'_>> = alarms.iter().copied().filter(|alarm| alarm.is_active()).collect();
        let active_keys: BTreeSet<String> = active.iter().map(|alarm| alarm.key()).collect();
        let found = self.outages.0.share_conditions(found, &findings.sources, &active_keys, city.now.0);
        let mut conditions = by_key(found);
        let suspended = conditions.extract_if(.., |_, condition| condition.is_suspended).collect();
        let subjects = groups::take_subjects(&mut conditions);
        let mut starts = std::mem::take(&mut self.more_timers.0);
        starts.append(&mut self.timers);
        let mut run = Run {
            now_s: whole_seconds(city.now.0),
            escalate_s: city.setting(alarms::ESCALATE_AFTER).unwrap_or(f64::INFINITY),
            stores_ids: city.has_attribute(alarm::DEVICE_ID.key) && city.has_attribute(alarm::FIRST_SOURCE.key),
            stores_member_kinds: city.has_attribute(alarm::MEMBER_KINDS.key),
            absences: findings.absences.iter().map(|absence| (absence.key(), absence)).collect(),
            findings: &findings,
            timers: Timers::new(city.now.0, starts),
            records: Records::new(&alarms, city.now.seconds()),
            raised: Vec::new(),
        };

        // A fault must last for a while before it raises an alarm. Count that time even for devices that are out of
        // service, so that a lasting fault raises its alarm as soon as the device is back.
        run.due(suspended);
        let (overflows, others): (Vec<Alarm<'_>>, Vec<Alarm<'_>>) =
            active.iter().partition(|alarm| alarm.0.rule() == Some(OVERFLOW));
        let mut unchanged = others.clone();
        run.change_stages(city, &mut unchanged, &mut conditions);
        run.raise_further_cases(city, &mut self.case_counts, &mut unchanged, &mut conditions);
        let new = run.update(city, &unchanged, conditions);
        let due = run.due(new);
        let deferred = run.raise_most_urgent(&others, due);
        for overflow in run.update(city, &overflows, overflow(deferred)).into_values() {
            run.raise(overflow);
        }
        self.uptime.note_run(run.now_s);
        run.write_groups(city, &alarms, &subjects, self.uptime);

        let unshelved: Vec<_> = active.iter().filter(|alarm| !alarm.is_shelved(run.now_s)).collect();
        let unacknowledged = unshelved.iter().filter(|alarm| !alarm.is_acknowledged()).count();
        city.report_count(alarms::ACTIVE, unshelved.len());
        city.report_count(alarms::UNACKNOWLEDGED, unacknowledged);
        let unlocated = active.iter().filter(|alarm| findings.names.is_unlocated(alarm.cause()));
        let unlocated: BTreeSet<&str> = unlocated.map(|alarm| alarm.0.full_name()).collect();
        run.timers.keep(|key| unlocated.contains(key) || is_raise_timer_unchecked(key, &findings));
        (self.timers, self.more_timers.0) = run.timers.finish();
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.restart(&mut self.timers);
    }
}

/// The working data of one periodic run of the alarm service.
struct Run<'a, 'r> {
    now_s: f64,
    escalate_s: f64,
    /// Whether the cluster's kind `alarm` has the attributes `deviceId` and `firstSource`.
    stores_ids: bool,
    /// The cluster's kind `alarm` has the attribute `memberKinds`.
    stores_member_kinds: bool,
    findings: &'r Findings,
    absences: BTreeMap<String, &'r Absence>,
    timers: Timers,
    records: Records<'a>,
    /// The alarms raised in this run. They are written at its end, once it is known which alarms share a cause.
    raised: Vec<Raised>,
}

impl Run<'_, '_> {
    /// Changes and clears the `active` alarms, the most severe first. Returns the conditions that have no alarm yet.
    fn update(
        &mut self,
        city: &mut Scope<'_, Alarms>,
        active: &[Alarm<'_>],
        mut conditions: BTreeMap<String, Condition>,
    ) -> BTreeMap<String, Condition> {
        let mut changes = Vec::new();
        for alarm in active.iter().copied() {
            let mut condition = conditions.remove(&alarm.key());
            // The condition of a shared alarm lacks a member that is between two shards. The record keeps that member,
            // so that the device rejoins the alarm on arrival.
            condition.take_if(|_| alarm.0.member_count() > Some(0) && self.findings.names.is_unlocated(alarm.cause()));
            let rank = condition.as_ref().map_or(0, |it| severity_rank(&it.severity)).max(alarm.severity_rank());
            let (mut content, labels) = self.follow(alarm, condition.as_ref());
            content.extend(self.changes(alarm, condition.as_ref()));
            let labels = labels.filter(|labels| labels != alarm.0.labels());
            if !content.is_empty() || labels.is_some() {
                changes.push((rank, alarm, content, labels));
            }
        }
        changes.sort_by_key(|(rank, ..)| Reverse(*rank));
        let mut spent = 0;
        for (_, alarm, content, labels) in changes {
            if spent >= CHANGES_MAX {
                break;
            }
            spent += cost(&content);
            city.keep_record::<kinds::Alarm>(alarm.name(), None, &content);
            if let Some(labels) = labels {
                city.label_record::<kinds::Alarm>(alarm.name(), labels);
            }
        }
        conditions
    }

    fn changes(&mut self, alarm: Alarm<'_>, condition: Option<&Condition>) -> Content {
        if let Some(content) = alarm.corrected_times(self.now_s).or_else(|| self.suspension(alarm, condition)) {
            return content;
        }
        let mut content = Content::new();
        if let Some(condition) = condition {
            content = alarm.changes(condition);
        } else if let Some(delay_s) = self.clear_after_s(alarm) {
            let is_due = self.timers.run(alarm.0.full_name(), delay_s, alarm.severity_rank());
            return if is_due { records::cleared(self.now_s) } else { content };
        }
        if alarm.must_escalate(self.now_s, self.escalate_s) {
            content.push(alarm::ESCALATED.with(true));
        }
        content
    }

    /// Returns what to write to an alarm while its device is out of service or when the device returns, and `None` at
    /// other times. A fault that has outlasted the repair has to be acknowledged again.
    fn suspension(&self, alarm: Alarm<'_>, condition: Option<&Condition>) -> Option<Content> {
        let is_out = self.absences.get(&alarm.key()).is_some_and(|absence| absence.is_out_of_service);
        if !alarm.is_out_of_service() {
            return is_out.then(|| vec![alarm::OUT_OF_SERVICE.with(true)]);
        }
        let mut content = match condition {
            Some(condition) => records::raised_again(condition, self.now_s),
            None if is_out || self.findings.is_unchecked(alarm.rule(), alarm.cause()) => return Some(Content::new()),
            None if self.clear_after_s(alarm).is_some() => records::cleared(self.now_s),
            None => vec![alarm::RAISED_AT.with(self.now_s), alarm::ESCALATED.with(false)],
        };
        content.push(alarm::OUT_OF_SERVICE.with(false));
        Some(content)
    }

    /// Returns the delay before clearing an alarm whose condition was not found, or `None` if the condition could not
    /// be checked and may still exist.
    fn clear_after_s(&self, alarm: Alarm<'_>) -> Option<u64> {
        let absence = self.absences.get(&alarm.key());
        if absence.is_some_and(|absence| absence.is_unknown) || self.findings.is_unchecked(alarm.rule(), alarm.cause())
        {
            return None;
        }
        let default_s = if alarm.has_returned() {
            RETURN_S
        } else if alarm.is_acknowledged() {
            ACKNOWLEDGED_CLEAR_S
        } else {
            0
        };
        Some(absence.and_then(|absence| absence.clear_after_s).unwrap_or(default_s.into()))
    }

    /// Starts or continues the raise delay of each alarm condition, and returns the conditions that have lasted as long
    /// as their rules demand.
    fn due(&mut self, conditions: BTreeMap<String, Condition>) -> Vec<Condition> {
        let mut due = Vec::new();
        for condition in conditions.into_values() {
            let key = self.raise_timer(&condition);
            // The measured value is between the thresholds for raising and for clearing the alarm. There, a running
            // timer for raising it continues, but no new one starts.
            if condition.is_easing && !self.timers.has(&key) {
                continue;
            }
            let has_lasted = self.timers.run(&key, condition.lasting_s.into(), severity_rank(&condition.severity));
            if has_lasted && !condition.is_easing && !self.records.is_held_cleared(&condition) {
                due.push(condition);
            }
        }
        due
    }

    /// Returns the key of the timer that delays the alarm for `condition`, and takes over a timer that was started under
    /// another key. The key is that of the condition, followed by the district if the source has an id.
    fn raise_timer(&mut self, condition: &Condition) -> String {
        let source = condition.source();
        let own = condition.key();
        let key = if source.id.is_some() { format!("{own} {}", district_of_short(source.name)) } else { own.clone() };
        if condition.lasting_s > 0 && !self.timers.has(&key) {
            // The timer may be from before the device had an id, or from a release that used the record's name.
            let by_name = source.key_by_name(&condition.rule);
            self.timers.rename(&record_name(&by_name), &key);
            self.timers.rename(&by_name, &key);
            if source.id.is_some()
                && let Some(before_move) = self.timers.key_starting_with(&own)
            {
                self.timers.rename(&before_move, &key);
            }
        }
        key
    }

    /// Raises alarms for the `due` conditions until a limit on alarms is reached, and returns the conditions that have
    /// to wait. More severe conditions go first. At equal severity, the rule with the fewest alarms goes first.
    fn raise_most_urgent(&mut self, active: &[Alarm<'_>], due: Vec<Condition>) -> Vec<Condition> {
        let mut counts: BTreeMap<(String, usize), usize> = BTreeMap::new();
        for alarm in active {
            *counts.entry((alarm.rule().to_owned(), alarm.severity_rank())).or_default() += 1;
        }
        let mut queue = Vec::new();
        for condition in due {
            let count = counts.entry((condition.rule.clone(), severity_rank(&condition.severity))).or_default();
            *count += 1;
            queue.push((*count, condition));
        }
        queue.sort_by_key(|(ordinal, condition)| (Reverse(severity_rank(&condition.severity)), *ordinal));
        let mut total = active.len();
        let mut spent = 0;
        let mut deferred = Vec::new();
        for (ordinal, condition) in queue {
            if spent < CHANGES_MAX && (total < ACTIVE_MAX || ordinal <= RULE_ALARMS_MIN) {
                spent += self.raise(condition);
                total += 1;
            } else {
                deferred.push(condition);
            }
        }
        deferred
    }

    /// Raises an alarm for `condition`, and returns its cost against the limit `CHANGES_MAX`.
    fn raise(&mut self, condition: Condition) -> usize {
        let (name, mut content) = self.records.raise(&condition, self.now_s, self.stores_ids);
        content.extend(self.id_content(condition.source()));
        content.extend(self.member_kinds(&condition, None));
        let cost = cost(&content);
        self.raised.push(Raised { name, content, condition });
        cost
    }
}

/// Whether `key` is that of a timer for raising an alarm whose condition could not be checked.
fn is_raise_timer_unchecked(key: &str, findings: &Findings) -> bool {
    let Some((rule, source)) = key.split_once(' ') else { return false };
    match source.split_once(' ').and_then(|(id, district)| Some((id.parse::<DeviceId>().ok()?, district))) {
        Some((id, district)) => {
            findings.moving.contains(&DeviceId::to_message(Some(id))) || findings.unchecked.contains(district)
        }
        None => findings.is_unchecked(rule, source),
    }
}

/// Indexes alarm conditions by rule and source, and merges those that several shards have reported.
fn by_key(parts: Vec<Condition>) -> BTreeMap<String, Condition> {
    let mut conditions: BTreeMap<String, Condition> = BTreeMap::new();
    for part in parts {
        let key = part.key();
        match conditions.get_mut(&key) {
            Some(known) if known.cause == part.cause || part.device_id == 0 => known.merge(part),
            // The device has moved during the survey, and both shards have reported it. The later name counts.
            Some(known) if known.named_us > part.named_us => {}
            _ => drop(conditions.insert(key, part)),
        }
    }
    conditions
}

/// Summarises the `deferred` alarm conditions, which got no alarm because of a limit. There is one summary for each
/// rule and severity, which lists their causes.
fn overflow(deferred: Vec<Condition>) -> BTreeMap<String, Condition> {
    let text = text::TOO_MANY_ALARMS;
    let mut overflows = BTreeMap::new();
    for condition in deferred {
        let cause = format!("{} {}", condition.severity, condition.rule);
        let new = Condition::new(OVERFLOW, &condition.severity, &cause, text);
        let summary = overflows.entry(new.key()).or_insert(new);
        summary.add_member(&condition.cause);
        summary.note_kinds_of(&condition);
    }
    overflows
}

/// The cost of writing `content` to an alarm, counted against the limit `CHANGES_MAX`. Long texts cost more.
fn cost(content: &Content) -> usize {
    let bytes = content.iter().map(|(_, value)| if let Value::Text(text) = value { text.len() } else { 0 });
    1 + bytes.sum::<usize>() / CHANGE_BYTES
}

#[expect(clippy::cast_precision_loss, reason = "seconds since 1970 are exact")]
fn whole_seconds(micros: i64) -> f64 {
    micros.div_euclid(SECOND_US) as f64
}
