//! Finds the alarm conditions (current problems) of a shard's devices, using the [rules](crate::kind::AlarmRule) of
//! their kinds. [`Scan`] is pure, and skips most twins with the help of [`Notes`], a cache from earlier scans.
//! [`survey`] collects the results of all shards, and the `alarms` service raises alarms for them.
//!
//! A condition that is not found may still exist, for example behind a lost gateway. So a request lists the active
//! alarms, and the response says which of them cannot be checked.

mod absences;
mod backups;
mod capacity;
mod condition;
mod connectors;
mod gateways;
mod health;
mod holds;
mod moves;
mod names;
mod nodes;
mod notes;
mod parts;
pub(crate) mod plants;
mod prices;
mod promises;
mod receivers;
mod references;
mod releases;
mod repairs;
mod rules;
mod schedules;
mod services_off;
mod silence;
mod silent_hours;
mod sources;
mod subjects;
mod survey;

use std::cmp::Reverse;
use std::collections::HashSet;

use fnv::FnvHashMap;
use kvarter_cluster::{ShardId, Timestamp};
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::{DeviceId, InDistrict as _, without_drills};
use prost::Message as _;

use self::gateways::Gateways;
use self::moves::Memberships;
use self::promises::MissingInputs;
use self::references::BrokenReferences;
use self::rules::Verdict;
use self::services_off::ServicesOff;
use self::silence::Silent;
use crate::kind::{AlarmRule, Class, Trigger, severity_rank};
use crate::message::{self, ActiveAlarm, Condition};
use crate::twins::state::{ShardState, TwinRef};
use crate::{Catalog, DeviceNumber, LabelLimits, StreamId};

pub(crate) use gateways::first_gateway_timeout_us;
pub use health::{CountsByName, TownHealth};
pub(crate) use moves::follows_device;
pub(crate) use notes::Notes;
pub(crate) use rules::KindRules;
pub(crate) use sources::{CONNECTOR_RULES, SHARED_RULE, devices_of, is_about_delivered, share};
pub(crate) use survey::{Findings, begin_survey, members, survey, survey_alone};

/// Maximum size of the alarm conditions in one response: half of the largest message between nodes.
const ANSWER_BYTES_MAX: usize = 8 << 20;

/// A set of conditions or alarms, each identified by its rule and cause.
type Keys<'a> = HashSet<(&'a str, &'a str)>;

type RulesByKind<'a> = FnvHashMap<&'a str, KindRules<'a>>;

/// Finds what is wrong now with the devices and services of a shard.
pub(crate) struct Scan<'a> {
    state: &'a ShardState,
    now: Timestamp,
    kinds: RulesByKind<'a>,
    conditions: Vec<Condition>,
    gateways: Gateways<'a>,
    references: BrokenReferences,
    missing_inputs: MissingInputs,
    services_off: ServicesOff<'a>,
    /// The twins that should report regularly, in the order of their device numbers.
    expected: Vec<Expected>,
    /// The devices that have moved here, and that no gateway has attached yet.
    unattached: Vec<TwinRef<'a>>,
    /// Number of twins that the scan has read, as a measure of its cost.
    pub(crate) twins_read: usize,
}

/// A twin that should report regularly and has not lost its gateway. These fields suffice to check whether its next
/// reading is overdue, so that most twins need not be read a second time.
struct Expected {
    device: DeviceNumber,
    gateway: Option<StreamId>,
    /// The time of the twin's last sign of life, or of its registration if it has given none.
    since_us: i64,
    has_reported: bool,
    silent_after_us: i64,
}

impl Expected {
    fn of(twin: TwinRef<'_>, rules: &KindRules<'_>, last_us: Option<i64>) -> Option<Self> {
        Some(Self {
            silent_after_us: rules.silent_after_us(twin)?,
            device: twin.number(),
            gateway: twin.session(),
            since_us: last_us.unwrap_or_else(|| twin.first_registered_us()),
            has_reported: last_us.is_some(),
        })
    }
}

impl<'a> Scan<'a> {
    /// Checks all twins.
    pub(crate) fn new(state: &'a ShardState, catalog: &'a Catalog, now: Timestamp) -> Self {
        let mut scan = Self::empty(state, catalog, now);
        state.devices(DeviceNumber(0)).for_each(|twin| scan.check(twin));
        state.all_handed_back().for_each(|twin| scan.check_retired(twin));
        scan
    }

    fn empty(state: &'a ShardState, catalog: &'a Catalog, now: Timestamp) -> Self {
        // Parse the alarm rules only of the kinds that this shard uses. Parsing all would take longer than checking a
        // small shard.
        let used = catalog.kinds().filter(|kind| state.header().is_some_and(|it| it.kind_index(&kind.name).is_some()));
        Self {
            state,
            now,
            kinds: used.map(|kind| (&*kind.name, KindRules::new(kind, catalog))).collect(),
            conditions: Vec::new(),
            gateways: Gateways::new(state, now),
            references: BrokenReferences::default(),
            missing_inputs: MissingInputs::default(),
            services_off: ServicesOff::default(),
            expected: Vec::new(),
            unattached: Vec::new(),
            twins_read: 0,
        }
    }

    /// Collects the alarm conditions of one twin. A check that is added here must also be added to [`is_suspect`], or
    /// incremental scans may skip the twin.
    fn check(&mut self, twin: TwinRef<'a>) {
        self.twins_read += 1;
        if !twin.counts_for_town() {
            return;
        }
        let Some(rules) = self.kinds.get(twin.kind()) else { return };
        self.conditions.extend(holds::undelivered(rules, twin).filter(|it| !repairs::suspends(twin, &it.rule)));
        self.conditions.extend(connectors::conflict(rules.kind, twin).filter(|it| !repairs::suspends(twin, &it.rule)));
        if twin.is_out_of_service() {
            self.conditions.extend(repairs::overdue(twin, self.now));
            for condition in rules.met_by(twin) {
                let is_suspended = repairs::suspends(twin, &condition.rule);
                if !is_suspended || condition.lasting_s > 0 {
                    self.conditions.push(Condition { is_suspended, ..condition });
                }
            }
            let (is_connected, _) = twin.connectivity();
            if !is_connected && repairs::has_kept_hold(twin) && !rules.lacks_gateway(twin) {
                self.gateways.add(twin, rules, twin.last_sign_of_life_us(rules.kind));
            }
            // While a device is out of service, raise an alarm about its missing return to local control only if its
            // gateway cannot perform such a return at all. Other gateways notify the device once it has power again.
            if twin.hand_back() == message::HandBack::Impossible {
                self.conditions.extend(releases::not_handed_back(rules.kind, twin, self.now));
            }
            return;
        }
        if rules.kind.class == Class::Record {
            self.conditions.extend(receivers::undelivered(rules.kind, twin, self.now));
            self.conditions.extend(receivers::unknown_selection(rules.kind, twin));
            self.conditions.extend(parts::condition(rules.kind, twin, self.now));
            self.conditions.extend(parts::certificate(rules.kind, twin, self.now));
            self.conditions.extend(parts::gap(rules.kind, twin, self.now));
            self.conditions.extend(parts::verification(rules.kind, twin, self.now));
            self.conditions.extend(schedules::problem(rules.kind, twin));
            self.conditions.extend(prices::not_chosen(rules, twin));
            return;
        }
        let now_us = self.now.0;
        self.conditions.extend(rules.met_by(twin).into_iter().filter(|it| !rules.excuses(&it.rule, twin, now_us)));
        self.conditions.extend(releases::not_handed_back(rules.kind, twin, self.now));
        self.conditions.extend(plants::of_record(rules.kind, twin));
        self.conditions.extend(holds::ended_early(rules.kind, twin, self.now));
        self.references.add(twin, rules);
        self.missing_inputs.add(twin, rules.kind);
        if rules.kind.class == Class::Service {
            self.conditions.extend(crate::service::conditions(rules.kind, twin, self.now));
            self.services_off.note(rules.kind, twin);
        }
        if rules.lacks_gateway(twin) {
            return;
        }
        let last_us = twin.last_sign_of_life_us(rules.kind);
        if twin.awaits_gateway() {
            self.unattached.push(twin);
        } else if !self.gateways.add(twin, rules, last_us) {
            self.expected.extend(Expected::of(twin, rules, last_us));
        }
    }

    fn check_retired(&mut self, twin: TwinRef<'a>) {
        if let Some(rules) = self.kinds.get(twin.kind())
            && twin.counts_for_town()
        {
            self.conditions.extend(releases::of_retired(rules.kind, twin, self.now));
        }
    }

    /// Adds each moved device that still waits for its gateway to the alarm condition of a lost gateway, or else watches
    /// it for silence.
    fn check_unattached(&mut self, memberships: &Memberships<'_>) {
        for twin in std::mem::take(&mut self.unattached) {
            let rules = &self.kinds[twin.kind()];
            if !self.gateways.add_unattached(twin, rules, memberships) {
                self.expected.extend(Expected::of(twin, rules, twin.last_sign_of_life_us(rules.kind)));
            }
        }
        self.expected.sort_by_key(|expected| expected.device);
    }

    /// Adds an alarm condition for each device whose actor keeps failing on this node.
    pub(crate) fn add_quarantined(&mut self, devices: impl IntoIterator<Item = DeviceNumber>) {
        let twins = devices.into_iter().filter_map(|device| self.state.device(device));
        let twins = without_drills(twins).filter(|twin| !repairs::suspends(*twin, "quarantined"));
        let text = text::NO_COMMANDS;
        self.conditions.extend(twins.map(|twin| Condition::of_twin("quarantined", "high", twin, text)));
    }

    /// Adds an alarm condition that reports that the shard's scheduler is failing, so that none of its schedules work.
    pub(crate) fn add_failing_scheduler(&mut self, shard: ShardId, failure: &str) {
        let text = text::steps_fail(failure);
        self.conditions.push(Condition::with_numbers("schedule_problem", "high", &shard.to_string(), &text));
    }

    /// Adds an alarm condition for each district that is close to `records_max`, its limit on stored records, and for
    /// each limit of the citizen portal that is nearly reached.
    pub(crate) fn add_capacity_conditions(&mut self, catalog: &Catalog, records_max: u32) {
        self.conditions.extend(capacity::conditions(self.state, catalog, records_max));
    }

    /// Returns the alarm conditions (current problems), the most severe first. For each `active` alarm whose problem
    /// was not found, the result also says whether the alarm must stay anyway, for example because its device is
    /// unreachable.
    pub(crate) fn finish(mut self, active: &[ActiveAlarm]) -> message::ConditionsRead {
        let (active, outdated) = moves::split_off_outdated(active, self.state);
        let memberships = Memberships::new(&active);
        self.check_unattached(&memberships);
        let mut conditions = std::mem::take(&mut self.conditions);
        conditions.retain(|condition| !self.is_switched_off(&condition.rule, &condition.cause));
        self.expected.retain(|expected| {
            let stalled = expected.gateway.and_then(|id| self.gateways.stalled_since_us(id, expected.silent_after_us));
            if let Some(since_us) = stalled
                && let Some(twin) = self.state.device(expected.device)
                && self.kinds[twin.kind()].is_overdue(twin, since_us, expected.silent_after_us, self.now.0)
            {
                self.gateways.add_stalled(twin, &self.kinds[twin.kind()], since_us);
                return false;
            }
            true
        });
        conditions.extend(self.gateways.conditions());
        conditions.extend(self.references.take());
        conditions.extend(self.missing_inputs.take());
        let silent: Vec<Silent<'_>> = self.expected.iter().filter_map(|expected| self.silent(expected)).collect();
        let active_keys: Keys<'_> = active.iter().map(|alarm| (&*alarm.rule, &*alarm.cause)).collect();
        conditions.extend(silence::by_cause(&silent, &active_keys, &memberships, self.now));

        for condition in &mut conditions {
            self.finish_labels(condition);
            if let Some(twin) = moves::source(&condition.rule, &condition.cause, self.state) {
                condition.device_id = DeviceId::to_message(twin.id());
                condition.named_us = twin.named_us();
            }
        }
        self.add_subjects(&mut conditions);
        self.mark_lost_contacts(&mut conditions, &silent);
        let sources = self.source_contacts(&silent);
        sources::share_excess(&mut conditions, &sources, &active_keys);

        let omitted = split_off_excess(&mut conditions);
        let answered_keys = keys(&conditions);
        let omitted_keys = keys(&omitted);
        let unproven_keys = self.gateways.without_recovery();
        let mut absences = Vec::new();
        for alarm in active.iter().filter(|alarm| !answered_keys.contains(&(&*alarm.rule, &*alarm.cause))) {
            let is_out_of_service = repairs::is_suspended(alarm, self.state);
            let is_unknown = is_out_of_service
                || omitted_keys.contains(&(&*alarm.rule, &*alarm.cause))
                || unproven_keys.contains(&(&*alarm.rule, alarm.cause.clone()))
                || (self.lacks_evidence(alarm) && !self.is_left_to_device(alarm, &silent));
            let clear_after = self.rule_of(alarm).and_then(|rule| rule.clear_after);
            if is_unknown || clear_after.is_some() {
                let source = moves::source(&alarm.rule, &alarm.cause, self.state);
                absences.push(message::Absence {
                    device_id: DeviceId::to_message(source.and_then(TwinRef::id)),
                    rule: alarm.rule.clone(),
                    cause: alarm.cause.clone(),
                    is_unknown,
                    is_out_of_service,
                    clear_after_s: clear_after.map(|delay| delay.as_secs()),
                });
            }
        }
        let leaving = moves::leaving(self.state, self.now);
        let omitted = omitted_keys.len() as u64;
        let place = self.state.typical_place().map(Into::into);
        message::ConditionsRead { conditions, absences, omitted, outdated, leaving, sources, place }
    }

    /// Removes the labels of an alarm condition that the twin which caused it does not have, and those beyond the
    /// limits.
    fn finish_labels(&self, condition: &mut Condition) {
        if let Some(cause) = self.state.device_named(&condition.cause) {
            condition.share_labels(cause);
        }
        condition.labels = LabelLimits::COPIED.fit(std::mem::take(&mut condition.labels));
    }

    /// The time against which a twin's silence is measured: its gateway's clock if it has ever reported, otherwise the
    /// shard's.
    fn silence_clock_us(&self, gateway: Option<StreamId>, has_reported: bool) -> i64 {
        if has_reported { self.gateways.clock_us(gateway) } else { self.now.0 }
    }

    fn silent(&self, expected: &Expected) -> Option<Silent<'_>> {
        let clock_us = self.silence_clock_us(expected.gateway, expected.has_reported);
        let silent_us = clock_us.saturating_sub(expected.since_us);
        if silent_us <= expected.silent_after_us {
            return None;
        }
        let twin = self.state.device(expected.device)?;
        if self.gateways.is_catching_up(twin) {
            return None;
        }
        let last_us = expected.has_reported.then_some(expected.since_us);
        let of_kind = self.kinds.get(twin.kind())?;
        let expectation = of_kind.expectation(twin)?;
        let is_met =
            |rule: &&AlarmRule| of_kind.is_overdue(twin, expected.since_us, expectation.met_after_us(rule), clock_us);
        let rules: Vec<&AlarmRule> = expectation.rules_met(silent_us).filter(is_met).collect();
        if rules.is_empty() {
            return None;
        }
        Some(Silent { twin, kind: of_kind.kind, expectation, rules, last_us })
    }
}

/// Whether every scan must check this twin: it has an alarm condition now, or may get one without changing, for example
/// as time passes. [`Notes`] track references, gateways and silence separately, so those are not considered here.
fn is_suspect(twin: TwinRef<'_>, rules: &KindRules<'_>) -> bool {
    let kind = rules.kind;
    let may_be_met = |rule: &AlarmRule| match rules::evaluate(rule, kind, twin) {
        Verdict::Met(_) => true,
        // An alarm rule for a device that ignores its desired values can become met when the device's gateway connects.
        // That does not change the twin, so the twin must be checked in every scan.
        Verdict::Unknown => matches!(rule.trigger, Trigger::Ignored { .. }),
        Verdict::NotMet => false,
    };
    match kind.class {
        Class::Record => {
            receivers::is_receiver(kind)
                || parts::is_part(kind, twin)
                || prices::is_district(kind)
                || schedules::problem(kind, twin).is_some()
        }
        // A service's twin is checked in every scan. A service shows that it is alive by committing decisions, which
        // does not change its twin.
        Class::Service => true,
        Class::Device => {
            rules.of_values.iter().any(may_be_met)
                || rules.out_of_range(twin).is_some()
                || rules.uncertain(twin).is_some()
                || twin.is_out_of_service()
                || twin.awaits_gateway()
                || connectors::may_conflict(twin)
                || promises::has_missing_input(twin)
                || !plants::of_record(kind, twin).is_empty()
                || holds::unwatched(rules, twin).is_some()
                || !twin.releases().is_empty()
                || twin.twin.expired_holds.early().next().is_some()
        }
    }
}

/// Sorts the alarm conditions by severity. Removes and returns the least severe ones if not all fit into one response.
fn split_off_excess(conditions: &mut Vec<Condition>) -> Vec<Condition> {
    conditions.sort_by_key(|condition| (condition.is_suspended, Reverse(severity_rank(&condition.severity))));
    let mut bytes = 0;
    let fitting = conditions.iter().take_while(|condition| {
        bytes += condition.encoded_len();
        bytes <= ANSWER_BYTES_MAX
    });
    let count = fitting.count();
    conditions.split_off(count)
}

fn keys(conditions: &[Condition]) -> Keys<'_> {
    conditions.iter().filter(|it| !it.is_suspended).map(|it| (&*it.rule, &*it.cause)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_answer_leaves_out_the_least_severe_conditions() {
        let mut conditions = vec![Condition::new("dim", "low", "a/lamp", &"x".repeat(5_000)); 1_000];
        conditions.push(Condition::new("flood", "critical", "a/gauge", "is high"));
        let omitted = split_off_excess(&mut conditions);
        assert_eq!(conditions[0].rule, "flood");
        assert!(!omitted.is_empty() && omitted.len() + conditions.len() == 1_001);
        assert!(conditions.iter().map(Condition::encoded_len).sum::<usize>() <= ANSWER_BYTES_MAX);
    }
}
