//! Alarms: keeps a record for each thing that is wrong in the city, for as long as it is.
//!
//! What is wrong follows from the rules of kinds and from the cluster's own checks (`conditions`). Here each condition
//! gets one alarm, even if it is in several districts. People acknowledge and shelve alarms by attributes of the record.

use std::collections::BTreeMap;

use kvarter_conventions::last_part;
use prost::Message;

use crate::kind::SEVERITIES;
use crate::message::Condition;
use crate::service::{CityService, CityTwin, WholeCity, record_name};
use crate::value::{Value, ValueRef};

const ALARM: &str = "alarm";
const ACTIVE: &str = "active";

/// Conditions that wait for the end of their delay. Bounds the service's state.
const WAITING_MAX: usize = 500;

/// Changes of alarms in one run. The next ones follow seconds later.
const CHANGES_MAX: usize = 1_000;

/// Conditions that are not old enough to be alarms.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Alarms {
    /// When each began, microseconds since 1970, by the name that its alarm would have.
    #[prost(btree_map = "string, sint64", tag = "1")]
    waiting_since_us: BTreeMap<String, i64>,
}

impl CityService for Alarms {
    const FOLLOWS: &'static [&'static str] = &[];
    const KEEPS: &'static [&'static str] = &[ALARM];
    const PERIOD: std::time::Duration = std::time::Duration::from_secs(5);
    const SEES_CONDITIONS: bool = true;

    fn tick(&mut self, city: &mut WholeCity<'_>) {
        let mut conditions: BTreeMap<String, Condition> = BTreeMap::new();
        for condition in city.take_conditions() {
            let name = name(&condition);
            if let Some(known) = conditions.get_mut(&name) {
                merge(known, condition);
            } else {
                conditions.insert(name, condition);
            }
        }
        let (now_us, now_s) = (city.now.0, seconds(city.now.0));
        let escalate_s = city.setting("escalateAfter").unwrap_or(f64::INFINITY);
        let mut alarms: BTreeMap<String, CityTwin<'_>> =
            city.twins(ALARM).map(|alarm| (last_part(alarm.name()).to_owned(), alarm)).collect();
        alarms.retain(|_, alarm| is_active(*alarm));
        self.waiting_since_us.retain(|name, _| conditions.contains_key(name) && !alarms.contains_key(name));

        let mut changes = Vec::new();
        let (mut active, mut unacknowledged) = (0, 0);
        for (name, condition) in conditions {
            let Some(alarm) = alarms.remove(&name) else {
                if !condition.is_easing && self.has_lasted(&name, &condition, now_us) {
                    changes.push((name, condition.location, raised(&condition, now_s)));
                }
                continue;
            };
            let is_acknowledged = is_acknowledged(alarm);
            if alarm.number("shelvedUntil").is_none_or(|until_s| until_s <= now_s) {
                active += 1;
                unacknowledged += i64::from(!is_acknowledged);
            }
            let mut says = Vec::new();
            if alarm.number("memberCount") != Some(f64::from(condition.member_count)) {
                says.extend(members(&condition));
            }
            let age_s = now_s - alarm.number("raisedAt").unwrap_or(now_s);
            if !is_acknowledged && age_s >= escalate_s && alarm.value("escalated") != Some(Value::Boolean(true)) {
                says.push(("escalated", Value::Boolean(true)));
            }
            if !says.is_empty() {
                changes.push((name, None, says));
            }
        }
        // Nothing is wrong there any more.
        changes.extend(
            alarms
                .into_keys()
                .map(|name| (name, None, vec![("status", text("cleared")), ("clearedAt", Value::Number(now_s))])),
        );
        for (name, location, says) in changes.into_iter().take(CHANGES_MAX) {
            city.keep_record(ALARM, &name, location, &says);
        }
        city.report("active", Value::Integer(active));
        city.report("unacknowledged", Value::Integer(unacknowledged));
    }
}

impl Alarms {
    fn has_lasted(&mut self, name: &str, condition: &Condition, now_us: i64) -> bool {
        let lasting_us = i64::from(condition.lasting_s) * 1_000_000;
        if lasting_us == 0 || condition.since_us > 0 {
            return now_us - condition.since_us >= lasting_us;
        }
        if let Some(since_us) = self.waiting_since_us.get(name) {
            return now_us - since_us >= lasting_us;
        }
        if self.waiting_since_us.len() < WAITING_MAX {
            self.waiting_since_us.insert(name.to_owned(), now_us);
        }
        false
    }
}

/// The name of a condition's alarm: always the same for the same rule and cause.
fn name(condition: &Condition) -> String {
    record_name(&format!("{} {}", condition.rule, condition.cause))
}

/// Adds the part of a condition that another shard has found.
fn merge(known: &mut Condition, other: Condition) {
    known.member_count += other.member_count;
    known.members.extend(other.members);
    known.since_us = known.since_us.min(other.since_us);
    known.is_easing &= other.is_easing;
}

fn raised(condition: &Condition, now_s: f64) -> Vec<(&'static str, Value)> {
    let severity = if SEVERITIES.contains(&&*condition.severity) { &condition.severity } else { SEVERITIES[2] };
    let mut says = vec![
        ("status", text(ACTIVE)),
        ("severity", text(severity)),
        ("rule", text(&condition.rule)),
        ("alertSource", text(&condition.cause)),
        ("description", text(&condition.text)),
        ("raisedAt", Value::Number(now_s)),
        ("escalated", Value::Boolean(false)),
    ];
    says.extend(members(condition));
    says
}

fn members(condition: &Condition) -> [(&'static str, Value); 2] {
    // Each shard names as many as there is room for.
    let mut bytes = 0;
    let fitting = condition.members.iter().take_while(|name| {
        bytes += name.len() + 3;
        bytes < 9_900
    });
    let names = serde_json::to_string(&fitting.collect::<Vec<_>>()).expect("texts are valid JSON");
    [("memberCount", Value::Integer(condition.member_count.into())), ("members", text(&names))]
}

fn is_active(alarm: CityTwin<'_>) -> bool {
    alarm.value("status").is_some_and(|status| status.as_ref() == ValueRef::Text(ACTIVE))
}

fn is_acknowledged(alarm: CityTwin<'_>) -> bool {
    alarm.number("acknowledgedAt").is_some_and(|at_s| alarm.number("raisedAt").is_none_or(|raised_s| at_s >= raised_s))
}

fn text(text: &str) -> Value {
    Value::Text(text.into())
}

/// Whole seconds.
#[expect(clippy::cast_precision_loss, reason = "seconds since 1970 are exact")]
fn seconds(micros: i64) -> f64 {
    micros.div_euclid(1_000_000) as f64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::trial::WholeCityTrial;

    fn condition(rule: &str, cause: &str) -> Condition {
        let (rule, cause, severity) = (rule.to_owned(), cause.to_owned(), "high".to_owned());
        Condition { rule, cause, severity, text: "is bad".to_owned(), ..Condition::default() }
    }

    #[test]
    fn a_cause_in_two_shards_is_one_alarm_until_it_is_over() {
        let mut city = WholeCityTrial::<Alarms>::new();
        let part = |lamp: &str| Condition {
            members: vec![lamp.to_owned()],
            member_count: 1,
            ..condition("gateway_gone", "client:harbour 5f")
        };
        city.conditions = vec![part("a/lamp"), part("b/lamp")];
        city.tick();
        let name = "city/gateway-gone-client-harbour-5f";
        assert_eq!(city.content(name, "members").unwrap(), Value::Text(r#"["a/lamp","b/lamp"]"#.into()));
        assert_eq!(city.content(name, "status"), Some(text("active")));
        city.tick();
        assert_eq!((city.figure("active"), city.figure("unacknowledged")), (Some(1.0), Some(1.0)));
        assert_eq!(city.changes(), 0, "a known alarm is not written again");
        city.conditions.clear();
        city.tick();
        assert_eq!(city.content(name, "status"), Some(text("cleared")));
        assert_eq!(city.names("alarm").len(), 1);
    }

    #[test]
    fn a_condition_becomes_an_alarm_when_it_has_lasted() {
        let mut city = WholeCityTrial::<Alarms>::new();
        city.conditions = vec![Condition { lasting_s: 60, ..condition("hot", "a/lamp") }];
        for (seconds, alarms) in [(0, 0), (30, 0), (60, 1)] {
            city.now_s = seconds;
            city.tick();
            assert_eq!(city.names("alarm").len(), alarms, "after {seconds} s");
        }
        // Within the hysteresis it stays, and does not come again.
        city.conditions[0].is_easing = true;
        city.now_s = 70;
        city.tick();
        assert_eq!(city.content("city/hot-a-lamp", "status"), Some(text("active")));
        city.conditions.clear();
        city.tick();
        city.conditions = vec![Condition { is_easing: true, ..condition("hot", "a/lamp") }];
        city.tick();
        assert_eq!(city.content("city/hot-a-lamp", "status"), Some(text("cleared")));
    }

    #[test]
    fn an_alarm_escalates_unless_somebody_acknowledges_it() {
        let mut city = WholeCityTrial::<Alarms>::new();
        city.conditions = vec![condition("hot", "a/lamp"), condition("hot", "b/lamp")];
        city.tick();
        city.now_s = 10;
        city.acknowledge("city/hot-b-lamp");
        city.now_s = 899;
        city.tick();
        assert_eq!(city.content("city/hot-a-lamp", "escalated"), Some(Value::Boolean(false)));
        city.now_s = 901;
        city.tick();
        assert_eq!(city.content("city/hot-a-lamp", "escalated"), Some(Value::Boolean(true)));
        assert_eq!(city.content("city/hot-b-lamp", "escalated"), Some(Value::Boolean(false)));
        // Raised again, it has to be acknowledged again.
        city.conditions.truncate(1);
        city.tick();
        city.conditions.push(condition("hot", "b/lamp"));
        city.now_s = 1_000;
        city.tick();
        city.tick();
        assert_eq!(city.figure("unacknowledged"), Some(2.0));
    }

    #[test]
    fn names_are_short_and_differ() {
        let long = |end: char| name(&condition("silent", &format!("{}{end}", "ø".repeat(80))));
        assert!(long('a').len() <= 63 && long('a') != long('b'), "{}", long('a'));
        assert_eq!(name(&condition("high_water", "quay/gauge-1")), "high-water-quay-gauge-1");
    }
}
