//! Incidents from their first sign to their end, with the example playbooks.

use kvarter_control::kinds::alarm::Severity;
use kvarter_control::kinds::incident::Status;
use kvarter_control::kinds::incident_step::{self as step, Decision};
use kvarter_control::kinds::{
    FloodLevel, Luminaire, Pump, alarm, flood_level, incident, incident_entry, luminaire, pump, report,
};
use kvarter_control::test_harness::{Harness, at};
use kvarter_control::{Kind, record_name};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;

const FIRST: &str = "city/incident-1";

pub(crate) fn apply_examples(harness: &mut Harness) {
    harness.configure(operations::SENDER, "town.example");
    for document in EXAMPLE_PLAYBOOKS {
        let name = Playbook::record(&Playbook::parse(document).unwrap().name);
        harness.register::<kinds::Playbook>(&name, None);
        let with_unattended_pumps = document.replace("set: {kind: pump", "wait: false\n    set: {kind: pump");
        harness.set(&name, playbook::DOCUMENT, &with_unattended_pumps);
    }
}

/// Returns the name of the alarm.
pub(crate) fn raise<K: Kind>(
    harness: &mut Harness,
    rule: &str,
    severity: Severity,
    source: &str,
    north_m: f64,
) -> String {
    let name = format!("city/{}", record_name(&format!("{rule} {source}")));
    harness.register::<kinds::Alarm>(&name, Some(at(north_m)));
    harness.label(&name, "about_kind", K::NAME);
    harness.set(&name, alarm::STATUS, alarm::Status::Active);
    harness.set(&name, alarm::RULE, rule);
    harness.set(&name, alarm::SEVERITY, severity);
    harness.set(&name, alarm::ALERT_SOURCE, source);
    harness.set(&name, alarm::RAISED_AT, harness.now.seconds());
    name
}

fn town() -> Harness {
    let mut harness = Harness::new::<Operations>();
    apply_examples(&mut harness);
    harness.register::<Pump>("a/pump", Some(at(0.0)));
    harness.register::<Pump>("far/pump", Some(at(50_000.0)));
    harness.register::<Luminaire>("a/lamp", Some(at(50.0)));
    harness.run();
    harness
}

fn flood(harness: &mut Harness, source: &str, north_m: f64) -> String {
    raise::<FloodLevel>(harness, "flood", Severity::Critical, source, north_m)
}

fn flooded_town() -> (Harness, [String; 2]) {
    let mut harness = town();
    let alarms = [flood(&mut harness, "a/one", 0.0), flood(&mut harness, "a/two", 100.0)];
    pass(&mut harness, 1);
    (harness, alarms)
}

fn pass(harness: &mut Harness, minutes: u32) {
    (0..3 * minutes).for_each(|_| harness.run_after(Duration::from_secs(20)));
}

fn count(harness: &Harness, event: Event) -> usize {
    let entries = harness.names::<kinds::IncidentEntry>();
    entries.iter().filter(|name| harness.in_force(name, incident_entry::EVENT) == Some(event)).count()
}

#[test]
fn alarms_and_reports_are_grouped_by_cause_place_and_time() {
    let mut harness = town();
    let old = flood(&mut harness, "a/old", 0.0);
    harness.advance(Duration::from_hours(2));
    let near = flood(&mut harness, "a/one", 0.0);
    raise::<FloodLevel>(&mut harness, "high_water", Severity::High, "a/one", 0.0);
    let far = flood(&mut harness, "far/one", 50_000.0);
    let other = raise::<Pump>(&mut harness, "blocked", Severity::High, "a/pump", 0.0);
    pass(&mut harness, 1);
    assert_eq!(count(&harness, Event::Opened), 0, "one gauge is not enough");
    for name in ["city/report-1", "city/report-2", "city/report-3"] {
        harness.register::<kinds::Report>(name, Some(at(200.0)));
        harness.set(name, report::CATEGORY, "flooding");
    }
    pass(&mut harness, 1);
    assert_eq!(
        [near, old, far, other].map(|name| harness.in_force(&name, alarm::INCIDENT)),
        [Some(FIRST), None, None, None]
    );
    assert_eq!(harness.in_force(FIRST, incident::DESCRIPTION), Some("stage 4 in a; alarms: 2, reports: 3"));
    flood(&mut harness, "far/two", 50_100.0);
    pass(&mut harness, 1);
    assert_eq!(count(&harness, Event::Opened), 2);
}

#[test]
fn an_incident_does_not_end_by_an_unconfirmed_time() {
    let year = Duration::from_hours(365 * 24);
    let (mut harness, alarms) = flooded_town();
    harness.jump(year);
    pass(&mut harness, 1);
    alarms.iter().for_each(|name| harness.set(name, alarm::STATUS, alarm::Status::Cleared));
    harness.run_after(Duration::from_hours(12));
    assert_eq!(harness.in_force(FIRST, incident::STATUS), Some(Status::Open));
    harness.turn_back(year);
    harness.run();
    harness.run_after(Duration::from_hours(12));
    assert_eq!(harness.in_force(FIRST, incident::STATUS), Some(Status::Closed));
}

#[test]
fn steps_wait_for_approval_run_once_and_end_with_the_incident() {
    let (mut harness, _) = flooded_town();
    assert_eq!(["a/pump", "far/pump"].map(|name| harness.ordered(name, pump::SPEED)), [Some(100.0), None]);
    assert_eq!(harness.ordered("a/lamp", luminaire::DIMMING_LEVEL), None);
    harness.set("city/incident-1-step-4", step::DECISION, Decision::Approve);
    harness.set("city/incident-1-step-5", step::DECISION, Decision::Approve);
    for _ in 0..15 {
        harness.restart();
        pass(&mut harness, 1);
        assert_eq!(harness.ordered("a/lamp", luminaire::DIMMING_LEVEL), Some(100.0));
    }
    assert_eq!(
        harness.in_force("city/incident-1-step-5", step::STATUS),
        Some(step::Status::Waiting),
        "a warning needs its release"
    );
    assert_eq!([Event::StepDone, Event::NoReceiver].map(|event| count(&harness, event)), [3, 1]);
    assert_eq!(harness.names::<kinds::WorkOrder>().len(), 1);
    let opened_s = harness.in_force(FIRST, incident::OPENED_AT).unwrap();
    assert_eq!(
        harness.in_force("city/incident-1-step-2-work", kinds::work_order::EXPECTED_BY),
        Some(opened_s + 4.0 * HOUR_S)
    );

    harness.set("city/incident-1-step-3", step::DECISION, Decision::Skip);
    pass(&mut harness, 1);
    assert_eq!(harness.ordered("a/pump", pump::SPEED), None);
    harness.set(FIRST, incident::STATUS, Status::Closed);
    harness.run();
    harness.restart();
    pass(&mut harness, 1);
    assert_eq!(harness.ordered("a/lamp", luminaire::DIMMING_LEVEL), None);
    assert_eq!(count(&harness, Event::Opened), 1, "its alarms open no other");
}

#[test]
fn an_incident_that_is_not_taken_escalates_once() {
    let mut harness = town();
    for source in ["a/one", "a/two"] {
        raise::<FloodLevel>(&mut harness, "high_water", Severity::High, source, 0.0);
    }
    pass(&mut harness, 15);
    assert_eq!(harness.in_force(FIRST, incident::SEVERITY), Some(incident::Severity::High));
    pass(&mut harness, 1);
    assert_eq!(harness.in_force(FIRST, incident::SEVERITY), Some(incident::Severity::Critical));
    harness.set(FIRST, incident::TAKEN_AT, harness.now.seconds());
    pass(&mut harness, 20);
    assert_eq!(count(&harness, Event::Escalated), 1);
}

#[test]
fn a_stage_falls_one_level_at_a_time_and_a_calm_incident_stays_open_only_if_it_has_a_lead() {
    for (is_taken, end) in [(false, Status::Closed), (true, Status::Calm)] {
        let (mut harness, alarms) = flooded_town();
        if is_taken {
            harness.set(FIRST, incident::TAKEN_AT, harness.now.seconds());
        }
        alarms.iter().for_each(|name| harness.set(name, alarm::STATUS, alarm::Status::Cleared));
        for stages in [r#"["a",4]"#, r#"["a",3]"#, r#"["a",2]"#, "[]"] {
            assert_eq!(harness.metric(operations::STAGES), Some(stages));
            pass(&mut harness, 31);
        }
        assert_eq!(harness.in_force(FIRST, incident::STATUS), Some(end));
    }
}

#[test]
fn frozen_and_dead_gauges_open_nothing_and_are_named_in_an_incident() {
    let mut harness = town();
    harness.register::<FloodLevel>("a/dead", Some(at(0.0)));
    harness.register::<FloodLevel>("a/frozen", Some(at(0.0)));
    for _ in 0..7 {
        harness.report("a/frozen", flood_level::CURRENT_LEVEL, 2.0);
        pass(&mut harness, 10);
    }
    for source in ["a/dead", "a/frozen", "a/one"] {
        flood(&mut harness, source, 0.0);
    }
    pass(&mut harness, 1);
    assert_eq!(count(&harness, Event::Opened), 0);
    flood(&mut harness, "a/two", 0.0);
    pass(&mut harness, 1);
    assert_eq!(harness.in_force(FIRST, incident::DOUBTED), Some(r#"["a/dead","a/frozen"]"#));
}

#[test]
fn a_flood_of_ten_thousand_alarms_is_one_incident_that_hides_no_fire() {
    let mut harness = town();
    for number in 0..10_000 {
        raise::<Pump>(&mut harness, "blocked", Severity::High, &format!("a/pump-{number}"), number.into());
    }
    let fire = raise::<kinds::WasteContainer>(&mut harness, "burning", Severity::Critical, "a/bin", 0.0);
    harness.run();
    assert_eq!(harness.in_force(FIRST, incident::ALARMS), Some(10_000));
    assert_eq!(harness.in_force(&fire, alarm::INCIDENT), None);
    assert!(harness.stored()[0].len() < 100_000 && harness.names::<kinds::IncidentEntry>().len() < 30);
}

#[test]
fn during_a_flood_of_alarms_a_distant_place_gets_its_own_incident_and_no_approved_value() {
    let (mut harness, _) = flooded_town();
    harness.register::<Luminaire>("far/lamp", Some(at(50_000.0)));
    harness.set("city/incident-1-step-4", step::DECISION, Decision::Approve);
    block_pumps(&mut harness, "a", 0.0);
    let far = flood(&mut harness, "far/one", 50_000.0);
    flood(&mut harness, "far/two", 50_100.0);
    pass(&mut harness, 2);
    assert_eq!(["a/lamp", "far/lamp"].map(|it| harness.ordered(it, luminaire::DIMMING_LEVEL)), [Some(100.0), None]);
    assert_eq!(harness.in_force(&far, alarm::INCIDENT), Some("city/incident-3"));
    assert_eq!(harness.names::<kinds::WorkOrder>().len(), 2);
}

#[test]
fn the_approved_values_of_a_flood_of_alarms_stay_where_they_were_approved() {
    let mut harness = town();
    let document = format!("{}    set: {{kind: pump, values: {{speed: 0}}}}\n", EXAMPLE_PLAYBOOKS[0]);
    harness.set(&Playbook::record("alarm-flood"), playbook::DOCUMENT, &document);
    block_pumps(&mut harness, "a", 0.0);
    harness.set("city/incident-1-step-1", step::DECISION, Decision::Approve);
    pass(&mut harness, 1);
    block_pumps(&mut harness, "far", 50_000.0);
    assert_eq!(["a/pump", "far/pump"].map(|name| harness.ordered(name, pump::SPEED)), [Some(0.0), None]);
}

/// Enough of them for a flood of alarms.
fn block_pumps(harness: &mut Harness, district: &str, north_m: f64) {
    for number in 0..12 {
        raise::<Pump>(harness, "blocked", Severity::High, &format!("{district}/pump-{number}"), north_m);
    }
    pass(harness, 2);
}

#[test]
fn advise_mode_opens_no_incident_but_keeps_its_alarms_for_automatic_mode() {
    let mut harness = town();
    harness.set_mode("city/operations", Mode::Advise);
    flood(&mut harness, "a/one", 0.0);
    flood(&mut harness, "a/two", 0.0);
    pass(&mut harness, 1);
    assert_eq!(harness.metric(operations::OPEN), Some(0));
    harness.set_mode("city/operations", Mode::Automatic);
    pass(&mut harness, 1);
    assert_eq!(harness.in_force(FIRST, incident::ALARMS), Some(2));
}

#[test]
fn an_alarm_leaves_an_alarm_flood_when_it_turns_critical_or_is_raised_again_alone() {
    let mut harness = town();
    let alarms: Vec<_> = (0..12)
        .map(|number| raise::<Pump>(&mut harness, "blocked", Severity::High, &format!("a/pump-{number}"), 0.0))
        .collect();
    pass(&mut harness, 6);
    harness.set(&alarms[0], alarm::SEVERITY, Severity::Critical);
    harness.set(&alarms[1], alarm::RAISED_AT, harness.now.seconds());
    pass(&mut harness, 1);
    assert_eq!(harness.in_force(FIRST, incident::STATUS), Some(Status::Open));
    assert_eq!([0, 1, 2].map(|index| harness.in_force(&alarms[index], alarm::INCIDENT)), [None, None, Some(FIRST)]);
}

#[test]
fn an_unusable_sender_is_a_problem_before_any_incident() {
    let mut harness = town();
    for (sender, problem) in [("", text::NO_SENDER), ("Our Town", text::NO_SENDER), ("town.example", "")] {
        harness.configure(operations::SENDER, sender);
        pass(&mut harness, 1);
        assert_eq!(harness.problem(), problem);
    }
}

#[test]
fn further_critical_alarms_update_a_taken_incident_once_in_five_minutes() {
    let (mut harness, _) = flooded_town();
    harness.set(FIRST, incident::TAKEN_AT, harness.now.seconds());
    for source in ["a/three", "a/four"] {
        pass(&mut harness, 1);
        flood(&mut harness, source, 0.0);
    }
    assert_eq!(harness.in_force(FIRST, incident::DESCRIPTION), Some("stage 4 in a; alarms: 2, reports: 0"));
    pass(&mut harness, 3);
    assert!(harness.in_force(FIRST, incident::DESCRIPTION).unwrap().ends_with(&text::further_critical(2)));
}

#[test]
fn a_gauge_whose_gateway_is_gone_is_in_doubt() {
    let (mut harness, _) = flooded_town();
    harness.register::<FloodLevel>("a/gauge", Some(at(0.0)));
    harness.report("a/gauge", flood_level::CURRENT_LEVEL, 0.2);
    let gone = raise::<FloodLevel>(&mut harness, "gateway_gone", Severity::High, "client:harbour 5f", 0.0);
    harness.set(&gone, alarm::MEMBERS, r#"["a/gauge","a/lamp"]"#);
    pass(&mut harness, 1);
    assert_eq!(harness.in_force(FIRST, incident::DOUBTED), Some(r#"["a/gauge"]"#));
}

#[test]
fn citizen_reports_alone_steer_no_device_and_do_not_widen_a_steps_area() {
    let report_flooding = |harness: &mut Harness, north_m: u32| {
        let name = format!("city/report-{north_m}");
        harness.register::<kinds::Report>(&name, Some(at(north_m.into())));
        harness.set(&name, report::CATEGORY, "flooding");
        pass(harness, 2);
    };
    let lamps = |harness: &Harness| ["a/lamp", "b/lamp"].map(|name| harness.ordered(name, luminaire::DIMMING_LEVEL));
    let mut harness = town();
    harness.register::<kinds::District>("a/district", Some(at(0.0)));
    harness.register::<Luminaire>("b/lamp", Some(at(2_000.0)));
    (0..6).for_each(|north_m| report_flooding(&mut harness, north_m));
    harness.set(FIRST, incident::STAGE, 4);
    harness.set("city/incident-1-step-4", step::DECISION, Decision::Approve);
    pass(&mut harness, 1);
    report_flooding(&mut harness, 2_000);
    assert_eq!(harness.in_force("city/incident-1-step-3", step::STATUS), Some(step::Status::Waiting));
    assert_eq!(lamps(&harness), [Some(100.0), None]);

    harness.register::<Pump>("b/pump", Some(at(2_000.0)));
    flood(&mut harness, "b/gauge", 2_000.0);
    pass(&mut harness, 2);
    assert_eq!(lamps(&harness), [Some(100.0); 2]);
    assert_eq!(["a/pump", "b/pump"].map(|name| harness.ordered(name, pump::SPEED)), [None, Some(100.0)]);
}
