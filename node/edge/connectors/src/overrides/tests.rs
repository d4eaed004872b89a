//! Tests which reports count as a change on site, and when an override ends.

use super::*;
use crate::modbus::test_harness::KINDS;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn send(overrides: &mut Overrides, speed: f64, is_reported: bool) {
    overrides.note_value(&KINDS["pump"], "speed", &speed.into(), None, is_reported);
}

fn report(overrides: &mut Overrides, speeds: &[f64]) {
    for speed in speeds {
        overrides.observe("speed", &(*speed).into(), NOW);
    }
}

/// Returns a pump that was sent the speed 80, and has then reported `speeds`.
fn pump(speeds: &[f64]) -> Overrides {
    let mut overrides = Overrides::default();
    send(&mut overrides, 80.0, false);
    report(&mut overrides, speeds);
    overrides
}

#[test]
fn only_a_change_of_a_confirmed_value_is_an_override() {
    assert!(pump(&[80.0, 0.0]).is_overridden());
    assert!(pump(&[79.6, 50.0, 80.0]).is_overridden());
    assert!(!pump(&[0.0, 30.0, 80.0, 76.5, 82.0]).is_overridden());
}

#[test]
fn a_repeat_leaves_a_value_confirmed_and_another_order_does_not() {
    let is_overridden_after = |order: fn(&mut Overrides)| {
        let mut overrides = pump(&[80.0]);
        order(&mut overrides);
        report(&mut overrides, &[0.0]);
        overrides.is_overridden()
    };
    assert!(is_overridden_after(|it| send(it, 80.0, false)));
    assert!(!is_overridden_after(|it| send(it, 40.0, false)));
    assert!(!is_overridden_after(|it| it.note_other_change("speed")));
}

#[test]
fn an_earlier_report_confirms_a_value_unless_the_device_has_had_another_order_since() {
    let mut running = Overrides::default();
    let mut released = pump(&[80.0]);
    released.note_other_change("speed");
    for overrides in [&mut running, &mut released] {
        send(overrides, 80.0, true);
        report(overrides, &[0.0]);
    }
    assert_eq!([running.is_overridden(), released.is_overridden()], [true, false]);
}

#[test]
fn a_device_that_ends_a_value_at_its_stated_time_is_not_overridden() {
    let mut overrides = Overrides::default();
    overrides.note_value(&KINDS["pump"], "speed", &80.0.into(), Some(NOW), true);
    report(&mut overrides, &[0.0]);
    assert!(!overrides.is_overridden());
}

#[test]
fn neither_a_lamp_nor_the_phase_of_a_signal_is_ever_overridden() {
    for (kind, attribute) in [("luminaire", "dimmingLevel"), ("traffic_signal", "cyclePhase")] {
        let mut overrides = Overrides::default();
        overrides.note_value(&KINDS[kind], attribute, &2.0.into(), None, true);
        overrides.observe(attribute, &0.0.into(), NOW);
        assert!(!overrides.is_overridden(), "{kind}");
    }
}

#[test]
fn an_override_outlasts_a_restart_and_ends_with_a_confirmation_that_came_meanwhile() {
    let stored = pump(&[80.0, 0.0]).reconcile(&PlantRecord { confirmations: 3, ..PlantRecord::default() });
    assert_eq!(stored.overridden, ["speed"]);
    assert_eq!(Overrides::of(&stored).reconcile(&stored), stored);
    let confirmed = PlantRecord { confirmations: 4, overridden: Vec::new(), ..stored.clone() };
    for known in [&stored, &confirmed] {
        assert!(Overrides::of(known).reconcile(&confirmed).overridden.is_empty());
    }
}

#[test]
fn an_earlier_confirmation_ends_no_later_override_and_a_restored_override_is_respected() {
    let confirmed = PlantRecord { confirmations: 1, ..PlantRecord::default() };
    let stored = pump(&[80.0, 0.0]).reconcile(&confirmed);
    assert_eq!(stored.overridden, ["speed"]);
    assert_eq!(pump(&[80.0]).reconcile(&stored), stored);
}

#[test]
fn what_was_left_behind_is_stored_once_so_that_an_operator_can_confirm_it() {
    let mut overrides = Overrides::default();
    overrides.leave_behind("no subscriber".to_owned());
    let stored = overrides.reconcile(&PlantRecord::default());
    assert_eq!(overrides.reconcile(&stored).left_behind, "no subscriber");
    assert_eq!(overrides.reconcile(&PlantRecord { confirmations: 1, ..PlantRecord::default() }).left_behind, "");
}

/// Returns a pump that had confirmed the speed 80 to the connector `pumps`, as a new process of `connector` finds it.
pub(crate) fn inherited_pump(connector: &str) -> Overrides {
    let notes = r#"{"steered": {"connector": "pumps", "address": {"id": "p", "parts": []},
        "retractions": {"speed": {"place": 1}}}}"#;
    let mut overrides = Overrides::of(&PlantRecord { notes: notes.to_owned(), ..PlantRecord::default() });
    let hold = InheritedHold { attribute: "speed".to_owned(), value: 80.0.into(), reported: Some(79.0.into()) };
    overrides.inherited.push(hold);
    let address = crate::observation::Address { id: "p".to_owned(), parts: Vec::new() };
    overrides.resume(&KINDS["pump"], connector, &address, &[]);
    overrides
}

#[test]
fn a_new_process_repeats_a_running_value_only_after_a_current_report_of_it() {
    let mut pump = inherited_pump("pumps");
    pump.observe_uncertain("speed", &80.0.into(), NOW);
    assert_eq!([80.0, 40.0, 0.0].map(|speed| pump.withholds("speed", &speed.into())), [true, false, false]);
    report(&mut pump, &[80.0]);
    assert!(!pump.withholds("speed", &80.0.into()));
    assert!(!inherited_pump("other").withholds("speed", &80.0.into()));
}

#[test]
fn a_stop_that_has_waited_at_the_broker_is_an_override() {
    let mut pump = inherited_pump("pumps");
    pump.observe_uncertain("speed", &0.0.into(), NOW);
    assert_eq!(pump.reconcile(&PlantRecord::default()).overridden, ["speed"]);
}
