//! Tests how detected faults (alarm conditions) become alarms, and when those alarms are cleared.

mod causes;
mod moves;
mod outages;

use std::time::Duration;

use kvarter_control::test_harness::{Harness, START};
use kvarter_control::{Attribute, Text, Type};

use super::*;
use crate::SERVICE_STATE_BYTES_MAX;

/// The alarm service under test, and its input: the alarm conditions that were found in the city.
struct City {
    harness: Harness,
    findings: Findings,
}

impl City {
    fn new() -> Self {
        Self { harness: Harness::new::<Alarms>(), findings: Findings::default() }
    }

    fn tick(&mut self) {
        self.harness.service::<Alarms>().findings.0 = self.findings.clone();
        self.harness.run();
    }

    fn content<T: Type>(&self, name: &str, attribute: Attribute<kinds::Alarm, T>) -> Option<T::Value<'_>> {
        self.harness.in_force(name, attribute)
    }

    fn names(&self) -> Vec<String> {
        self.harness.names::<kinds::Alarm>()
    }

    fn acknowledge(&mut self, name: &str) {
        self.harness.set(name, alarm::ACKNOWLEDGED_AT, self.harness.now.seconds());
    }

    /// Returns the number of values that the alarm service wrote when it last ran.
    fn changes(&self) -> usize {
        self.harness.decisions.desired.len()
    }
}

const LAMP: &str = "city/hot-a-lamp";

fn condition(rule: &str, cause: &str) -> Condition {
    Condition::new(rule, "high", cause, "is bad")
}

fn hot() -> Vec<Condition> {
    vec![condition("hot", "a/lamp")]
}

fn tick(city: &mut City, now_s: u64, conditions: Vec<Condition>) {
    city.harness.now = START;
    city.harness.advance(Duration::from_secs(now_s));
    city.findings.conditions = conditions;
    city.tick();
}

fn text<'a>(city: &'a City, name: &str, attribute: Attribute<kinds::Alarm, Text>) -> &'a str {
    city.content(name, attribute).unwrap()
}

fn is_active(city: &City, name: &str) -> bool {
    city.content(name, alarm::STATUS) == Some(alarm::Status::Active)
}

#[test]
fn a_cause_found_in_two_shards_raises_one_alarm_until_it_ends() {
    let mut city = City::new();
    let part = |lamp: &str| {
        let mut part = condition("gateway_gone", "client:harbour 5f");
        part.add_member(lamp);
        part
    };
    tick(&mut city, 0, vec![part("a/lamp"), part("b/lamp")]);
    let name = "city/gateway-gone-client-harbour-5f";
    assert_eq!(text(&city, name, alarm::MEMBERS), r#"["a/lamp","b/lamp"]"#);
    city.tick();
    assert_eq!((city.harness.metric(alarms::ACTIVE), city.harness.metric(alarms::UNACKNOWLEDGED)), (Some(1), Some(1)));
    assert_eq!(city.changes(), 0, "a known alarm is not written again");
    tick(&mut city, 5, vec![part("a/lamp"), part("c/lamp")]);
    assert_eq!(text(&city, name, alarm::MEMBERS), r#"["a/lamp","c/lamp"]"#);
    tick(&mut city, 10, vec![]);
    assert_eq!(city.content(name, alarm::STATUS), Some(alarm::Status::Cleared));
    assert_eq!(city.names().len(), 1);
}

#[test]
fn an_alarm_that_cannot_name_all_members_stores_their_kinds() {
    let mut city = City::new();
    let part = |kind: &str| {
        let mut part = condition("gateway_gone", "client:harbour 5f");
        (0..1_000).for_each(|number| part.add_member(&format!("{kind}-{number}")));
        Condition { member_kinds: vec![kind.to_owned()], ..part }
    };
    let name = "city/gateway-gone-client-harbour-5f";
    tick(&mut city, 0, vec![part("a/luminaire")]);
    assert_eq!(text(&city, name, alarm::MEMBER_KINDS), "a/luminaire");
    tick(&mut city, 5, vec![part("a/luminaire"), part("b/pump")]);
    assert_eq!(text(&city, name, alarm::MEMBER_KINDS), "a/luminaire b/pump");
    city.tick();
    assert_eq!(city.changes(), 0, "the same kinds are not written again");
}

const YEAR_S: u64 = 365 * 24 * 3_600;

#[test]
fn an_alarm_from_the_future_escalates_and_can_be_acknowledged() {
    let mut city = City::new();
    let conditions = || vec![condition("hot", "a/lamp"), Condition { lasting_s: 30, ..condition("wet", "a/lamp") }];
    for now_s in [YEAR_S, 0, 24 * 3_600] {
        tick(&mut city, now_s, conditions());
    }
    assert!(is_active(&city, "city/wet-a-lamp"));
    assert_eq!(city.content(LAMP, alarm::ESCALATED), Some(true));
    city.acknowledge(LAMP);
    city.tick();
    assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(1));
}

#[test]
fn an_acknowledgement_from_the_future_does_not_count_for_the_next_alarm() {
    let mut city = City::new();
    tick(&mut city, YEAR_S, hot());
    city.acknowledge(LAMP);
    tick(&mut city, 0, hot());
    city.tick();
    assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(0));
    tick(&mut city, 10, vec![]);
    tick(&mut city, 60, vec![]);
    tick(&mut city, 600, hot());
    city.tick();
    assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(1));
}

#[test]
fn a_further_case_raises_an_acknowledged_alarm_again() {
    let name = "city/overdue-city-reports";
    let mut city = City::new();
    for (now_s, counts, is_raised) in
        [(0, [1, 1], true), (5, [1, 1], false), (10, [2, 2], true), (15, [1, 2], false), (20, [1, 3], true)]
    {
        tick(&mut city, now_s, vec![Condition { case_counts: counts.into(), ..condition("overdue", "city/reports") }]);
        assert_eq!(city.content(name, alarm::RAISED_AT) == Some(city.harness.now.seconds()), is_raised, "at {now_s} s");
        city.acknowledge(name);
        city.harness.restart();
    }
}

/// Returns an alarm condition of one water gauge for each of `rules`, with the severities and the delay that the kind
/// `flood_level` defines.
fn water(rules: &[&str]) -> Vec<Condition> {
    let of_rule = |rule: &&str| match *rule {
        "rising" => Condition::new(rule, "medium", "a/gauge", "rises"),
        "flood" => Condition::new(rule, "critical", "a/gauge", "floods"),
        "high_water" => Condition { lasting_s: 30, ..condition(rule, "a/gauge") },
        _ => condition(rule, "a/gauge"),
    };
    rules.iter().map(of_rule).collect()
}

const GAUGE: &str = "city/rising-a-gauge";

#[test]
fn one_rise_of_water_is_one_alarm_at_its_highest_stage() {
    let mut city = City::new();
    let all = ["rising", "rising_fast", "high_water", "flood"];
    let steps: [(&[&str], &str); 6] = [
        (&all[..1], "rising"),
        (&all[..3], "rising_fast"),
        (&all[..3], "high_water"),
        (&all, "flood"),
        (&all[2..3], "high_water"),
        (&all[2..3], "high_water"),
    ];
    for ((rules, stage), now_s) in steps.into_iter().zip((0..).step_by(60)) {
        tick(&mut city, now_s, water(rules));
        assert_eq!(city.names(), [GAUGE]);
        assert_eq!((is_active(&city, GAUGE), text(&city, GAUGE, alarm::RULE)), (true, stage), "after {now_s} s");
    }
    tick(&mut city, 400, vec![]);
    assert!(!is_active(&city, GAUGE));
    tick(&mut city, 4_000, water(&all));
    assert_eq!((city.names().len(), text(&city, GAUGE, alarm::RULE)), (1, "flood"));
}

#[test]
fn a_flood_is_not_hidden_by_an_acknowledged_or_shelved_warning() {
    for is_shelved in [false, true] {
        let mut city = City::new();
        tick(&mut city, 0, water(&["rising"]));
        city.acknowledge(GAUGE);
        if is_shelved {
            city.harness.set(GAUGE, alarm::SHELVED_UNTIL, START.seconds() + 3_600.0);
        }
        for now_s in [60, 120, 180] {
            tick(&mut city, now_s, water(&["rising", "flood"]));
        }
        assert_eq!([alarms::ACTIVE, alarms::UNACKNOWLEDGED].map(|it| city.harness.metric(it)), [Some(1); 2]);
    }
}

#[test]
fn a_condition_becomes_an_alarm_when_it_has_lasted() {
    let mut city = City::new();
    let lasting = Condition { lasting_s: 60, ..condition("hot", "a/lamp") };
    for (now_s, is_raised) in [(0, false), (30, false), (60, true)] {
        tick(&mut city, now_s, vec![lasting.clone()]);
        assert_eq!(is_active(&city, LAMP), is_raised, "after {now_s} s");
        city.harness.restart();
    }
    // Within the hysteresis band, an active alarm stays active, but a cleared alarm is not raised again.
    let easing = Condition { is_easing: true, ..condition("hot", "a/lamp") };
    tick(&mut city, 70, vec![easing.clone()]);
    assert!(is_active(&city, LAMP));
    tick(&mut city, 75, vec![]);
    tick(&mut city, 80, vec![easing]);
    assert!(!is_active(&city, LAMP));
}

#[test]
fn a_delay_stored_by_an_earlier_version_continues() {
    let mut city = City::new();
    city.harness.service::<Alarms>().timers.insert("hot-a-lamp".to_owned(), START.0);
    tick(&mut city, 60, vec![Condition { lasting_s: 60, ..condition("hot", "a/lamp") }]);
    assert!(is_active(&city, LAMP));
}

#[test]
fn an_alarm_escalates_unless_somebody_acknowledges_it() {
    let mut city = City::new();
    let both = || vec![condition("hot", "a/lamp"), condition("hot", "b/lamp")];
    tick(&mut city, 0, both());
    city.acknowledge("city/hot-b-lamp");
    tick(&mut city, 899, both());
    assert_eq!(city.content(LAMP, alarm::ESCALATED), Some(false));
    tick(&mut city, 901, both());
    assert_eq!(city.content(LAMP, alarm::ESCALATED), Some(true));
    assert_eq!(city.content("city/hot-b-lamp", alarm::ESCALATED), Some(false));
    // An alarm that is raised again much later needs a new acknowledgement.
    tick(&mut city, 910, hot());
    tick(&mut city, 940, hot());
    tick(&mut city, 2_000, both());
    city.tick();
    assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(2));
}

#[test]
fn fifty_thousand_waiting_conditions_delay_no_other() {
    let mut city = City::new();
    let ignored = |number| Condition::new("ignored", "low", &format!("a/lamp-{number}"), "is bad");
    let mut all: Vec<_> = (0..50_000).map(|number| Condition { lasting_s: 1_800, ..ignored(number) }).collect();
    all.push(Condition { lasting_s: 30, ..condition("water", "z/gauge") });
    tick(&mut city, 0, all.clone());
    assert!(city.harness.stored()[0].len() < SERVICE_STATE_BYTES_MAX);
    city.harness.restart();
    tick(&mut city, 30, all.clone());
    assert_eq!(city.names(), ["city/water-z-gauge"]);
    tick(&mut city, 1_830, all);
    assert_eq!(city.content("city/overflow-low-ignored", alarm::MEMBER_COUNT), Some(49_000));
}

#[test]
fn an_alarm_storm_is_reported_and_does_not_starve_other_rules() {
    let mut city = City::new();
    let mut all: Vec<_> = (0..10_500).map(|number| condition("dark", &format!("a/{number}"))).collect();
    all.push(Condition::new("zenith", "critical", "z/first", "is bad"));
    tick(&mut city, 0, all.clone());
    assert!(is_active(&city, "city/zenith-z-first"));
    (0..10).for_each(|_| city.tick());
    let overflow = "city/overflow-high-dark";
    assert_eq!(city.content(overflow, alarm::MEMBER_COUNT), Some(501));
    assert_eq!(city.content(overflow, alarm::SEVERITY), Some(alarm::Severity::High));
    all.push(condition("water", "z/second"));
    tick(&mut city, 5, all.clone());
    assert!(is_active(&city, "city/water-z-second"));
    tick(&mut city, 10, all.split_off(10_500));
    assert!(!is_active(&city, overflow));
}

#[test]
fn an_overflow_has_the_kinds_of_the_conditions_that_wait() {
    let dark = |name: &str| Condition { member_kinds: vec!["a/luminaire".to_owned()], ..condition("dark", name) };
    let summaries = super::overflow(vec![dark("a/1"), dark("a/2")]);
    assert_eq!(summaries.values().next().unwrap().member_kinds, ["a/luminaire"]);
}

#[test]
fn two_causes_never_share_a_name() {
    let mut city = City::new();
    let (first, second) = (condition("full", "west/pier-1"), condition("full", "west-pier/1"));
    tick(&mut city, 0, vec![first.clone()]);
    tick(&mut city, 5, vec![]);
    tick(&mut city, 10, vec![second.clone()]);
    let long = |end: char| condition("full", &format!("{}{end}", "ø".repeat(80)));
    tick(&mut city, 15, vec![first, second, long('a'), long('b'), condition("a_b", "c/d"), condition("a", "b/c-d")]);
    let names = city.names();
    assert_eq!(names.iter().collect::<std::collections::BTreeSet<_>>().len(), 6, "{names:?}");
    assert!(names.iter().all(|name| kvarter_conventions::DeviceName::from_short(name).is_ok()), "{names:?}");
    assert_eq!(text(&city, "city/full-west-pier-1", alarm::ALERT_SOURCE), "west/pier-1");
    assert_eq!(text(&city, &names[1], alarm::ALERT_SOURCE), "west-pier/1");
}

#[test]
fn a_changed_rule_changes_its_alarm_and_a_new_reading_does_not() {
    let mut city = City::new();
    let hot = |severity, level, limit| {
        let found = Condition::new("hot", severity, "a/lamp", &format!("is {level} over {limit}"));
        vec![Condition { text_pattern: format!("is * over {limit}"), ..found }]
    };
    tick(&mut city, 0, hot("low", 3, 1));
    tick(&mut city, 5, hot("low", 4, 1));
    assert_eq!(city.changes(), 0);
    tick(&mut city, 10, hot("critical", 5, 2));
    assert_eq!(city.content(LAMP, alarm::SEVERITY), Some(alarm::Severity::Critical));
    assert_eq!(text(&city, LAMP, alarm::DESCRIPTION), "is 5 over 2");
}

#[test]
fn an_alarm_that_returns_at_once_is_continued_and_then_stays_active() {
    let mut city = City::new();
    tick(&mut city, 0, hot());
    let raised = city.content(LAMP, alarm::RAISED_AT);
    city.acknowledge(LAMP);
    let mut changes = Vec::new();
    for now_s in (5..600).step_by(5) {
        let is_hot = now_s < 300 && (now_s == 15 || now_s % 60 == 0);
        tick(&mut city, now_s, if is_hot { hot() } else { vec![] });
        if city.changes() > 0 {
            changes.push((now_s, is_active(&city, LAMP)));
        }
        assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(0));
    }
    assert_eq!(changes, [(40, false), (60, true), (365, false)]);
    assert_eq!(city.content(LAMP, alarm::RAISED_AT), raised);
}

#[test]
fn an_alarm_is_cleared_only_with_evidence_and_after_the_delay_of_its_rule() {
    let mut city = City::new();
    tick(&mut city, 0, hot());
    let (rule, cause) = ("hot".to_owned(), "a/lamp".to_owned());
    city.findings.absences =
        vec![Absence { rule, cause, is_unknown: true, clear_after_s: Some(300), ..Absence::default() }];
    tick(&mut city, 5, vec![]);
    tick(&mut city, 400, vec![]);
    city.findings.absences[0].is_unknown = false;
    tick(&mut city, 500, vec![]);
    city.harness.restart();
    tick(&mut city, 799, vec![]);
    assert!(is_active(&city, LAMP));
    tick(&mut city, 800, vec![]);
    assert!(!is_active(&city, LAMP));
}

#[test]
fn a_shard_that_does_not_answer_keeps_its_alarms_and_delays() {
    let mut city = City::new();
    let waiting = Condition { lasting_s: 60, ..condition("open", "a/door") };
    tick(&mut city, 0, vec![condition("hot", "a/lamp"), condition("hot", "b/lamp"), waiting.clone()]);
    city.findings.unchecked.insert("a".to_owned());
    tick(&mut city, 30, vec![]);
    assert!(is_active(&city, LAMP) && !is_active(&city, "city/hot-b-lamp"));
    city.findings.unchecked.clear();
    tick(&mut city, 60, vec![waiting]);
    assert!(is_active(&city, "city/open-a-door"));
}

/// Returns the finding that the alarm's device is out of service.
fn suspended(rule: &str, cause: &str) -> Absence {
    Absence { rule: rule.into(), cause: cause.into(), is_unknown: true, is_out_of_service: true, ..Absence::default() }
}

#[test]
fn a_delay_runs_during_a_repair() {
    for rule in ["hot", "high_water"] {
        let mut city = City::new();
        let delayed = |is_suspended| vec![Condition { lasting_s: 600, is_suspended, ..condition(rule, "a/well") }];
        tick(&mut city, 0, delayed(true));
        city.harness.restart();
        tick(&mut city, 600, delayed(true));
        assert!(city.names().is_empty());
        tick(&mut city, 605, delayed(false));
        assert_eq!(city.names().len(), 1);
    }
}

#[test]
fn an_alarm_that_cannot_be_checked_after_a_repair_has_to_be_acknowledged_anew() {
    let mut city = City::new();
    tick(&mut city, 0, hot());
    city.acknowledge(LAMP);
    city.findings.absences = vec![suspended("hot", "a/lamp")];
    tick(&mut city, 5, vec![]);
    city.findings.absences[0].is_out_of_service = false;
    tick(&mut city, 10, vec![]);
    city.tick();
    assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(1));
}

#[test]
fn an_alarm_is_suspended_during_a_repair_and_raised_again_if_the_fault_remains() {
    for remains in [true, false] {
        let mut city = City::new();
        tick(&mut city, 0, hot());
        city.acknowledge(LAMP);
        city.findings.absences = vec![suspended("hot", "a/lamp")];
        tick(&mut city, 5, vec![]);
        tick(&mut city, 4_000, vec![]);
        assert!(is_active(&city, LAMP));
        assert_eq!(city.harness.metric(alarms::ACTIVE), Some(0));
        city.findings.absences.clear();
        tick(&mut city, 4_005, if remains { hot() } else { vec![] });
        assert_eq!(is_active(&city, LAMP), remains);
        city.tick();
        assert_eq!(city.harness.metric(alarms::UNACKNOWLEDGED), Some(i64::from(remains)));
    }
}
