//! Collects the alarm conditions of all shards and nodes. A shard that does not answer does not delay the alarms of the
//! others.

use std::collections::{BTreeMap, BTreeSet};

use futures::FutureExt as _;
use futures::future::join_all;
use kvarter_cluster::{Cluster, ShardId, Timestamp};
use kvarter_control::Twins as _;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::{DeviceId, InDistrict as _, Point};

use super::names::{KnownAs, Names};
use super::{Scan, nodes};
use crate::message::{self, Absence, ActiveAlarm, Condition, Failure, ReadConditions, SourceContact};
use crate::message::{shard_reply::Reply, shard_request::Request};
use crate::service::{FIRST_SHARD, ListedTwins};
use crate::twins::state::silent_times::median_place;
use crate::{Bearers, Catalog, ShardState};

const UNCHECKED: &str = "shard_unchecked";

/// A shard must fail to answer for this long before an alarm is raised, which gives it time to elect a leader.
const UNCHECKED_S: u32 = 30;

/// Limit for the names of members in one request. A device that is left out may get a new alarm when it moves.
const REQUEST_MEMBERS_BYTES_MAX: usize = 4 << 20;

/// Each shard's answer, or the reason why it has given none.
type Answers = BTreeMap<ShardId, Result<message::ConditionsRead, String>>;

/// What is wrong in the city.
#[derive(Clone, Default)]
pub(crate) struct Findings {
    pub(crate) conditions: Vec<Condition>,
    /// Details about active alarms whose conditions were not found. An alarm is listed only if its condition could not
    /// be checked, or if its rule delays the clearing.
    pub(crate) absences: Vec<Absence>,
    /// Districts whose shards did not answer.
    pub(crate) unchecked: BTreeSet<String>,
    pub(crate) names: Names,
    /// The ids of the devices that may be between two shards, so that their conditions are missing.
    pub(crate) moving: BTreeSet<u64>,
    /// What the shards have heard through each connector and gateway.
    pub(crate) sources: Vec<SourceContact>,
    /// The typical place of each shard that has one.
    pub(crate) places: Vec<Point>,
}

impl Findings {
    /// Whether the alarm condition with this rule and cause may be in a shard that did not answer, or between two.
    pub(crate) fn is_unchecked(&self, rule: &str, cause: &str) -> bool {
        if rule == UNCHECKED || nodes::RULES.contains(&rule) {
            return false;
        }
        if self.names.is_unlocated(cause) {
            return true;
        }
        district_of(cause).map_or(!self.unchecked.is_empty(), |district| self.unchecked.contains(district))
    }

    /// The median of the shards' places, or `None` if no shard has one or a shard did not answer.
    pub(crate) fn town_place(&self) -> Option<Point> {
        if !self.unchecked.is_empty() {
            return None;
        }
        median_place(self.places.clone())
    }

    fn add(&mut self, shard: ShardId, read: message::ConditionsRead) {
        self.conditions.extend(read.conditions);
        self.absences.extend(read.absences);
        self.moving.extend(read.leaving);
        self.sources.extend(read.sources);
        self.places.extend(read.place.map(Point::from));
        if read.omitted > 0 {
            let count = read.omitted;
            let text = text::too_many_conditions(count);
            self.conditions.push(Condition::with_numbers("conditions_omitted", "high", &shard.to_string(), &text));
        }
    }

    fn add_failure(&mut self, shard: ShardId, districts: Vec<String>, reason: &str) {
        let text = text::unchecked(districts.join(", "), reason);
        let condition = Condition::new(UNCHECKED, "high", &shard.to_string(), &text);
        self.conditions.push(Condition { text_pattern: String::new(), lasting_s: UNCHECKED_S, ..condition });
        self.unchecked.extend(districts);
    }
}

/// Starts collecting alarm conditions. Returns those of the nodes, and the active `alarms` that the shards have to
/// check.
pub(crate) fn begin_survey(cluster: &Cluster, alarms: &ListedTwins<'_>) -> (Findings, Vec<ActiveAlarm>) {
    let mut findings = Findings { conditions: nodes::conditions(cluster), ..Findings::default() };
    let mut active = Vec::new();
    for (alarm, description) in active_alarms(alarms) {
        if nodes::is_unknown(cluster, &alarm.rule, description) {
            findings.absences.push(Absence {
                rule: alarm.rule,
                cause: alarm.cause,
                is_unknown: true,
                ..Absence::default()
            });
        } else {
            active.push(alarm);
        }
    }
    (findings, active)
}

/// Collects the alarm conditions from a single shard's state, for a replay that runs without a cluster.
pub(crate) fn survey_alone(
    state: &ShardState,
    catalog: &Catalog,
    now: Timestamp,
    alarms: &ListedTwins<'_>,
) -> Findings {
    let active: Vec<ActiveAlarm> = active_alarms(alarms).map(|(alarm, _)| alarm).collect();
    let mut findings = Findings::default();
    findings.add(FIRST_SHARD, Scan::new(state, catalog, now).finish(&active));
    findings
}

/// The active alarms, each with its description.
fn active_alarms<'a>(alarms: &'a ListedTwins<'_>) -> impl Iterator<Item = (ActiveAlarm, &'a str)> {
    let active = alarms.of_kind("alarm").into_iter().filter(|alarm| alarms.content(*alarm, "status") == "active");
    active.map(move |alarm| {
        let text = |attribute| alarms.content(alarm, attribute);
        let members: Vec<String> = members(text("members")).map(str::to_owned).collect();
        let active = ActiveAlarm {
            rule: text("rule").to_owned(),
            cause: text("alertSource").to_owned(),
            device_id: DeviceId::to_message(text("deviceId").parse().ok()),
            member: members.first().cloned().unwrap_or_default(),
            members,
        };
        (active, text("description"))
    })
}

/// The names in an alarm's JSON list of members. Splitting at quotes is enough, because names contain no escapes.
pub(crate) fn members(list: &str) -> impl Iterator<Item = &str> {
    list.split('"').skip(1).step_by(2)
}

/// Uses `call` to ask every shard for its alarm conditions and to check the `active` alarms. Adds the answers to
/// `findings`. If devices of these alarms have other names by now, finds them with `look_up` and asks again.
pub(crate) async fn survey<Answer, Found>(
    districts: &BTreeMap<String, ShardId>,
    shards: &[ShardId],
    (mut findings, mut active): (Findings, Vec<ActiveAlarm>),
    services_off: &[String],
    call: impl Fn(ShardId, Request) -> Answer,
    look_up: impl Fn(BTreeSet<String>) -> Found,
) -> Findings
where
    Answer: Future<Output = Result<Reply, Failure>>,
    Found: Future<Output = Result<BTreeMap<String, Bearers>, Failure>>,
{
    let ask = |shard: ShardId, active: &[ActiveAlarm]| {
        let active = alarms_for(shard, active, districts);
        let answer =
            call(shard, Request::ReadConditions(ReadConditions { active, services_off: services_off.to_vec() }));
        answer.map(move |answer| match answer {
            Ok(Reply::ConditionsRead(read)) => (shard, Ok(read)),
            Ok(_) => (shard, Err(text::WRONG_ANSWER.to_owned())),
            Err(failure) => (shard, Err(failure.message)),
        })
    };
    let mut answers: Answers = join_all(shards.iter().map(|shard| ask(*shard, &active))).await.into_iter().collect();
    findings.names = Names::look_up(outdated(&answers), look_up).await;
    if findings.names.update(&mut active) {
        let answered: Vec<ShardId> = shards.iter().copied().filter(|shard| answers[shard].is_ok()).collect();
        answers.extend(join_all(answered.into_iter().map(|shard| ask(shard, &active))).await);
    }
    findings.names.note_unlocated(&active, &outdated(&answers));
    for (shard, answer) in answers {
        match answer {
            Ok(read) => findings.add(shard, read),
            Err(reason) => {
                let unchecked =
                    districts.iter().filter(|(district, home)| **home == shard && district.counts_for_town());
                let unchecked: Vec<String> = unchecked.map(|(district, _)| district.clone()).collect();
                if !unchecked.is_empty() {
                    findings.add_failure(shard, unchecked, &reason);
                }
            }
        }
    }
    findings
}

/// The alarms that may be about `shard`, each with its members there.
fn alarms_for(shard: ShardId, active: &[ActiveAlarm], districts: &BTreeMap<String, ShardId>) -> Vec<ActiveAlarm> {
    let may_be_here = |name: &str| district_of(name).is_none_or(|district| districts.get(district) == Some(&shard));
    let mut alarms = Vec::new();
    let mut bytes = 0;
    for alarm in active.iter().filter(|alarm| may_be_here(&alarm.cause)) {
        let mut alarm = alarm.clone();
        alarm.members.retain(|member| bytes < REQUEST_MEMBERS_BYTES_MAX && may_be_here(member));
        bytes += alarm.members.iter().map(String::len).sum::<usize>();
        alarms.push(alarm);
    }
    alarms
}

fn outdated(answers: &Answers) -> BTreeSet<KnownAs> {
    let names = answers.values().flatten().flat_map(|read| &read.outdated);
    names.map(|outdated| (outdated.name.clone(), outdated.device_id)).collect()
}

/// Returns the district if an alarm's `cause` is a twin's name. A cause that names a gateway contains a space and has
/// no district, since a gateway may serve several shards.
fn district_of(cause: &str) -> Option<&str> {
    cause.split_once('/').filter(|_| !cause.contains(' ')).map(|(district, _)| district)
}
