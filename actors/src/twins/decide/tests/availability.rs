//! A device that is out of service gets nothing new and raises no alarm, until a person puts it back.

use kvarter_control::{Inspection, Time, TwinId, Twins as _};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use super::hand_back::{LAMP, PUMP, connect, hold, release, sent, service_holds, shard, wait};
use super::*;
use crate::DesiredValue;
use crate::alarms::conditions::Scan;
use crate::message::{HandBack, HoldChoice, PatchDesired, TakeOutOfService};
use crate::service::DistrictTwins;

/// A request that takes the device `name` out of service for an hour.
pub(super) fn taking_out(name: &str) -> TakeOutOfService {
    TakeOutOfService { name: name.into(), note: "impeller".into(), expected_ms: 3_600_000, ..Default::default() }
}

/// A request that takes the pump out of service. It either keeps the pump at `speed` during the repair or, for `None`,
/// hands it back to local control.
fn choose(speed: Option<f64>) -> Request {
    let kept = speed.map(|speed| ValueRef::Number(speed).to_message());
    let holds = vec![HoldChoice { device: PUMP.into(), attribute: "speed".into(), kept }];
    Request::TakeOutOfService(TakeOutOfService { holds, ..taking_out(PUMP) })
}

fn put_back(station: bool) -> Request {
    Request::PutBackInService(message::PutBackInService { name: PUMP.into(), station, dry_run: false })
}

fn exempt(service: &str, exempt: bool) -> Request {
    Request::SetExemption(message::SetExemption { name: LAMP.into(), service: service.into(), exempt })
}

fn out(shard: &Shard) -> Vec<String> {
    let filter = message::TwinFilter { out_of_service: true, ..Default::default() };
    filtered(&shard.reader(), filter).into_iter().map(|twin| twin.name).collect()
}

fn pump_alarms(shard: &Shard) -> Vec<String> {
    let conditions = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
    conditions.into_iter().filter(|it| it.cause == PUMP).map(|it| it.rule).collect()
}

fn schedule(shard: &mut Shard, device: u32) {
    let desired = DesiredValue {
        holder: "a/schedule-night".into(),
        until_us: Some(shard.now.0 + HOUR_US),
        ..DesiredValue::new(AttributeNumber(1), Priority::Schedule, Value::Number(70.0))
    };
    let changes = vec![message::ScheduledChange { device, set: vec![desired.to_message()], released: Vec::new() }];
    shard.ask(Request::StepSchedules(message::StepSchedules { changes, ..Default::default() }));
}

#[test]
fn a_kept_hold_survives_its_expiry_a_registration_a_restart_and_a_new_gateway() {
    let mut shard = shard(HandBack::Confirmed);
    service_holds(&mut shard, PUMP, 80.0, 900);
    shard.patch(hold(PUMP, 0.0, Priority::Operator, 60));
    shard.ask(choose(Some(0.0)));
    let delivered = shard.pending(PUMP).desired;
    assert!(delivered[0].until_us == 0 && delivered[0].following.is_empty(), "{delivered:?}");
    shard.register([labelled(PUMP, "pump", "street", "Kajen")]);
    wait(&mut shard, 7_200);
    shard.restart();
    assert!(connect(&mut shard, 2, HandBack::Confirmed).contains(&Effect::Activate(DeviceNumber(0))));
    assert_eq!(shard.pending(PUMP).desired, delivered);
    shard.refusal(Request::PatchDesired(release(PUMP, Priority::Emergency)));
    shard.refusal(retire(PUMP));
    shard.ask(put_back(false));
    assert_eq!(sent(&shard), [(0.0, true)]);
}

#[test]
fn a_restored_device_is_taken_out_as_the_latest_backup_has_it_until_a_person_puts_it_back() {
    for (kept, expected) in [(Some(0.0), (0.0, false)), (None, (80.0, true))] {
        let mut latest = shard(HandBack::Confirmed);
        latest.patch(hold(PUMP, 0.0, Priority::Operator, 0));
        latest.ask(choose(kept));
        let repair = latest.state.device_named(PUMP).unwrap().repair().unwrap();

        let mut restored = shard(HandBack::Confirmed);
        service_holds(&mut restored, PUMP, 80.0, 900);
        restored.ask(Request::IssueCommand(set_speed("sent", 80.0)));
        restored.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "sent")]));
        restored.ask(Request::RepeatRepair(repair.clone()));
        assert_eq!(restored.state.device_named(PUMP).unwrap().repair().as_ref(), Some(&repair));
        assert_eq!(sent(&restored), [expected]);
        assert!(restored.pending(PUMP).commands.is_empty());

        wait(&mut restored, 1);
        restored.ask(put_back(false));
        restored.ask(Request::RepeatRepair(repair));
        assert!(out(&restored).is_empty());
    }
}

#[test]
fn a_restored_pump_gets_the_emergency_stop_of_the_latest_backup_unless_its_time_is_over() {
    let stops_of = |shard: &Shard| shard.state.device_named(PUMP).unwrap().stops(shard.catalog.kind("pump").unwrap());
    for (for_s, expected) in [(0, 0.0), (60, 80.0)] {
        let mut latest = shard(HandBack::Confirmed);
        latest.patch(hold(PUMP, 80.0, Priority::Operator, 0));
        assert_eq!(stops_of(&latest), None);
        latest.patch(hold(PUMP, 0.0, Priority::Emergency, for_s));

        let mut restored = shard(HandBack::Confirmed);
        restored.patch(hold(PUMP, 80.0, Priority::Operator, 0));
        wait(&mut restored, 120);
        restored.ask(Request::RepeatRepair(stops_of(&latest).unwrap()));
        assert_eq!(sent(&restored), [(expected, false)]);
        assert!(out(&restored).is_empty());
    }
}

#[test]
fn a_setting_is_no_hold_for_a_repair_a_repeated_repair_or_a_move() {
    const NAME: &str = "a/device";
    let settings = [("flood_level", "dangerLevel"), ("water_tank", "levelMin"), ("battery", "stateOfChargeMin")];
    let entries =
        [(Priority::Operator, 0), (Priority::Default, 0), (Priority::Emergency, 0), (Priority::Operator, 60_000)];
    for (kind, attribute) in settings {
        for (priority, for_ms) in entries {
            let with_setting = || {
                let mut shard = Shard::with(kind, &[NAME]);
                shard.patch(PatchDesired { for_ms, ..desiring(NAME, attribute, ValueRef::Number(20.0), priority) });
                shard
            };
            let values = |shard: &Shard| shard.state.device_named(NAME).unwrap().desired_values().to_vec();
            let mut shard = with_setting();
            let before = values(&shard);
            let holds = vec![HoldChoice { device: NAME.into(), attribute: attribute.into(), kept: None }];
            shard.ask(Request::TakeOutOfService(taking_out(NAME)));
            shard.ask(Request::TakeOutOfService(TakeOutOfService { holds, ..taking_out(NAME) }));
            assert_eq!(values(&shard), before, "{attribute}");

            let mut restored = with_setting();
            restored.ask(Request::RepeatRepair(shard.state.device_named(NAME).unwrap().repair().unwrap()));
            assert_eq!(out(&restored), [NAME]);
            assert_eq!(values(&restored), before, "{attribute}");

            let mut moved = with_setting();
            let moves = vec![message::DeviceMove { from: NAME.into(), to: "b/device".into(), ..Default::default() }];
            moved.ask(Request::DepartDevices(message::DepartDevices { moves, ..Default::default() }));
            assert!(moved.state.departure(NAME).is_some(), "{attribute}");
        }
    }
}

#[test]
fn a_hold_with_time_left_continues_after_the_repair() {
    for priority in [Priority::Emergency, Priority::Operator] {
        let mut shard = shard(HandBack::Confirmed);
        shard.patch(hold(PUMP, 30.0, priority, 60));
        let before = shard.pending(PUMP);
        shard.ask_together([choose(Some(30.0)), choose(Some(30.0))]);
        assert_ne!(shard.pending(PUMP), before);
        shard.ask(put_back(false));
        assert_eq!(shard.pending(PUMP), before);
    }
}

#[test]
fn a_device_that_is_handed_back_gets_its_release_and_nothing_else() {
    let mut shard = shard(HandBack::Confirmed);
    service_holds(&mut shard, PUMP, 80.0, 900);
    shard.patch(hold(PUMP, 30.0, Priority::Operator, 0));
    shard.ask(Request::IssueCommand(set_speed("waiting", 50.0)));
    shard.ask(choose(None));
    shard.refusal(Request::IssueCommand(set_speed("late", 50.0)));
    shard.refusal(Request::PatchDesired(hold(PUMP, 50.0, Priority::Emergency, 0)));
    service_holds(&mut shard, PUMP, 90.0, 900);
    schedule(&mut shard, 0);
    assert_eq!(sent(&shard), [(30.0, true)]);
    assert!(shard.pending(PUMP).commands.is_empty());
}

#[test]
fn taking_out_needs_a_note_an_end_current_hold_choices_and_no_delivered_command() {
    let mut shard = shard(HandBack::Confirmed);
    let mut field = |request| shard.refusal(Request::TakeOutOfService(request)).field;
    assert_eq!(field(TakeOutOfService { note: " ".into(), ..taking_out(PUMP) }), "note");
    assert_eq!(field(TakeOutOfService { expected_ms: 0, ..taking_out(PUMP) }), "expected_duration");
    assert_eq!(field(taking_out("a/lighting")), "name");
    service_holds(&mut shard, PUMP, 80.0, 900);
    assert_eq!(shard.refusal(Request::TakeOutOfService(taking_out(PUMP))).reason(), FailureReason::Conflict);
    assert_eq!(shard.refusal(choose(Some(0.0))).reason(), FailureReason::Conflict);
    shard.ask(Request::IssueCommand(set_speed("sent", 50.0)));
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "sent")]));
    assert_eq!(shard.refusal(choose(None)).reason(), FailureReason::Limit);
}

#[test]
fn putting_back_a_station_skips_a_pump_that_was_taken_out_separately() {
    let mut shard = shard(HandBack::Confirmed);
    shard.register([PUMP, "a/spare"].map(|name| with_properties(name, "pump", &[("station", ValueRef::Text("well"))])));
    shard.register([device("a/well", "flood_level")]);
    shard.ask(Request::TakeOutOfService(taking_out("a/spare")));
    shard.ask(Request::TakeOutOfService(TakeOutOfService { station: true, ..taking_out(PUMP) }));
    assert_eq!(out(&shard), [PUMP, "a/spare", "a/well"]);
    shard.ask(put_back(true));
    assert_eq!(out(&shard), ["a/spare"]);
}

#[test]
fn a_device_out_of_service_raises_only_the_overdue_repair_alarm() {
    let mut shard = shard(HandBack::Confirmed);
    shard.submit(&[(0, 4, 1, ValueRef::Text("blocked"))]);
    shard.ask(choose(None));
    assert!(pump_alarms(&shard).is_empty());
    assert!(!conditions::is_over(&shard, &conditions::alarm("blocked", PUMP, "")));
    wait(&mut shard, 3_600);
    assert_eq!(pump_alarms(&shard), ["repair_overdue"]);
    shard.ask(put_back(false));
    assert_eq!(pump_alarms(&shard), ["blocked"]);
}

#[test]
fn a_delayed_rule_is_still_checked_and_its_alarm_stays_suspended() {
    let mut shard = shard(HandBack::Confirmed);
    shard.register([with_properties("a/well", "flood_level", &[("alertLevel", ValueRef::Number(1.0))])]);
    shard.ask(attach(1, &["a/well"]));
    shard.ask(Request::TakeOutOfService(taking_out("a/well")));
    let well = shard.state.device_named("a/well").unwrap().number();
    shard.submit(&[(well.0, 1, 1, ValueRef::Number(1.5))]);
    let active = [conditions::alarm("high_water", "a/well", "")];
    let read = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&active);
    assert!(read.conditions.iter().any(|it| it.rule == "high_water" && it.is_suspended), "{read:?}");
    assert!(read.absences[0].is_out_of_service);
}

#[test]
fn turning_time_back_corrects_the_expected_end_of_a_repair() {
    let mut shard = shard(HandBack::Confirmed);
    shard.now.0 += 400 * DAY_US;
    shard.ask(choose(None));
    shard.commit(|decider| decider.turn_back(Timestamp(NOW_US)));
    let out = shard.state.device_named(PUMP).unwrap().out_of_service().unwrap();
    assert_eq!((out.since_us, out.expected_end_us), (NOW_US, NOW_US + HOUR_US));
}

#[test]
fn a_service_gets_no_readings_and_no_problem_from_a_device_out_of_service() {
    let mut shard = shard(HandBack::Confirmed);
    shard.ask(choose(None));
    let members = [("pump".to_owned(), [DeviceNumber(0)].into())].into();
    let twins = DistrictTwins { state: &shard.state, catalog: &shard.catalog, service: "a/flood", members: &members };
    let inspection = Inspection::new(&twins, &shard.catalog.kind("flood").unwrap().inputs, "a/flood", Time(NOW_US));
    assert!(inspection.released.contains(&TwinId(0)) && inspection.findings.is_empty());
    assert!(twins.reported(TwinId(0), "speed").is_none());
}

#[test]
fn an_exempt_lamp_follows_its_schedule() {
    let mut shard = shard(HandBack::Confirmed);
    let outranked = |shard: &Shard| {
        filtered(&shard.reader(), message::TwinFilter { outranked_schedule: true, ..Default::default() }).len()
    };
    schedule(&mut shard, 1);
    service_holds(&mut shard, LAMP, 30.0, 0);
    assert_eq!(outranked(&shard), 1);
    shard.refusal(exempt("lightning", true));
    shard.refusal(exempt("flood", true));
    shard.ask(exempt("lighting", true));
    service_holds(&mut shard, LAMP, 30.0, 0);
    assert_eq!(outranked(&shard), 0);
    assert_eq!(shard.pending(LAMP).desired[0].value, Some(ValueRef::Number(70.0).to_message()));
    shard.ask(exempt("lighting", false));
    service_holds(&mut shard, LAMP, 30.0, 0);
    assert_eq!(outranked(&shard), 1);
}

#[test]
fn a_hand_back_that_the_gateway_cannot_make_is_still_an_alarm() {
    let mut shard = shard(HandBack::Impossible);
    shard.patch(hold(PUMP, 100.0, Priority::Operator, 0));
    shard.ask(choose(None));
    assert_eq!(pump_alarms(&shard), ["not_handed_back"]);
}

#[test]
fn an_order_whose_value_is_kept_cannot_be_undone() {
    let mut shard = shard(HandBack::Confirmed);
    let priority = Priority::Emergency.to_message();
    shard.ask(Request::IssueCommand(message::IssueCommand { priority, is_undoable: true, ..set_speed("all", 100.0) }));
    shard.ask(acknowledge(0, "all", 1));
    shard.ask(choose(Some(100.0)));
    let undo = Request::UndoCommand(message::UndoCommand { name: PUMP.into(), id: "all".into() });
    assert_eq!(shard.refusal(undo).reason(), FailureReason::Held);
}

#[test]
fn the_station_of_a_lamp_is_its_cabinet() {
    let mut shard = Shard::with("cabinet", &["a/cabinet"]);
    shard.register([LAMP, "a/next"].map(|name| labelled(name, "luminaire", "upstream", "cabinet")));
    shard.ask(Request::TakeOutOfService(TakeOutOfService { station: true, ..taking_out(LAMP) }));
    assert_eq!(out(&shard), ["a/cabinet", LAMP, "a/next"]);
}

#[test]
fn a_lost_gateway_is_an_alarm_for_a_device_under_repair_only_if_its_hold_is_kept() {
    for kept in [Some(0.0), None] {
        let mut shard = shard(HandBack::Confirmed);
        shard.patch(hold(PUMP, 0.0, Priority::Operator, 0));
        shard.ask(choose(kept));
        shard.ask(close_by(1, 1, 0));
        wait(&mut shard, 31);
        let conditions = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
        let gone = conditions.iter().find(|condition| condition.rule == "gateway_gone").unwrap();
        assert_eq!(gone.members.iter().any(|member| member == PUMP), kept.is_some());
    }
}

#[test]
fn an_unreachable_plant_is_an_alarm_during_a_repair_only_if_its_hold_is_kept() {
    let sets = [("modbusStatus", "modbus_unreachable"), ("plantStatus", "plant_unreachable")];
    for ((status, rule), kept) in sets.into_iter().flat_map(|set| [(set, Some(0.0)), (set, None)]) {
        let mut shard = shard(HandBack::Confirmed);
        shard.patch(hold(PUMP, 0.0, Priority::Operator, 0));
        shard.ask(choose(kept));
        let status = shard.catalog.kind("pump").unwrap().attribute_named(status).unwrap().number;
        shard.submit(&[(0, status.0, 1, ValueRef::Text("unreachable"))]);
        let conditions = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
        let is_raised = conditions.iter().any(|it| it.rule == rule && !it.is_suspended);
        assert_eq!(is_raised, kept.is_some());
    }
}

#[test]
fn a_hold_on_a_device_without_a_gateway_is_an_alarm_also_during_a_repair() {
    let mut shard = Shard::with("pump", &[PUMP]);
    shard.patch(desiring(PUMP, "speed", ValueRef::Number(0.0), Priority::Operator));
    assert_eq!(pump_alarms(&shard), ["hold_undelivered"]);
    shard.ask(choose(Some(0.0)));
    assert_eq!(pump_alarms(&shard), ["hold_undelivered"]);
    connect(&mut shard, 1, HandBack::Confirmed);
    assert!(pump_alarms(&shard).is_empty());
}
