//! Tests that a device has exactly one twin after a move, even if the move's requests are repeated or delayed, or a
//! shard is restored.

use kvarter_conventions::time::{DAY, DAY_US, HOUR_US, SECOND_US};

use super::authorization::binding;
use super::conditions::{alarm, found, is_over};
use super::hand_back::{LAMP, PUMP, hold, sent, service_holds, shard};
use super::*;
use crate::message::{Arrival, Departure, DeviceMove, FailureCause, HandBack, MoveOutcome};

const NEW: &str = "b/pump";

pub(super) fn departing(
    from: &str,
    to: &str,
    confirmed_holds: Vec<message::DesiredAttribute>,
    dry_run: bool,
) -> Request {
    let asked = DeviceMove { from: from.into(), to: to.into(), confirmed_holds, ..Default::default() };
    Request::DepartDevices(message::DepartDevices { moves: vec![asked], dry_run })
}

pub(super) fn outcomes(reply: Reply) -> Vec<MoveOutcome> {
    let Reply::MoveOutcomes(reply) = reply else { panic!("{reply:?}") };
    reply.outcomes
}

fn preview(shard: &mut Shard, from: &str, to: &str) -> MoveOutcome {
    let reply = shard.ask(departing(from, to, Vec::new(), true));
    assert!(shard.facts.facts.is_empty());
    outcomes(reply).remove(0)
}

pub(super) fn depart(shard: &mut Shard, from: &str, to: &str) -> Departure {
    let holds = preview(shard, from, to).holds;
    assert_eq!(outcomes(shard.ask(departing(from, to, holds, false)))[0].failure, None);
    shard.restart();
    shard.state.departure(from).unwrap().clone()
}

pub(super) fn arrive(shard: &mut Shard, departure: &Departure) -> Vec<Arrival> {
    let reply = shard.ask(Request::ArriveDevices(message::ArriveDevices { departures: vec![departure.clone()] }));
    let Reply::ArrivalsDecided(decided) = reply else { panic!("{reply:?}") };
    shard.restart();
    decided.arrivals
}

pub(super) fn settle(shard: &mut Shard, arrivals: Vec<Arrival>) {
    shard.ask(Request::SettleMoves(message::SettleMoves { arrivals }));
}

pub(super) fn relocate(source: &mut Shard, from: &str, destination: &mut Shard, to: &str) -> Departure {
    let departure = depart(source, from, to);
    settle(source, arrive(destination, &departure));
    departure
}

pub(super) fn free(name: &str) -> Request {
    Request::FreeName(message::FreeName { name: name.into() })
}

#[test]
fn a_move_carries_over_holds_and_a_reading_from_the_same_entry() {
    let mut source = shard(HandBack::Confirmed);
    source.register([labelled(PUMP, "pump", "street", "Kajen")]);
    source.patch(hold(PUMP, 30.0, Priority::Operator, 600));
    let before = source.reader().twin_message(source.state.device_named(PUMP).unwrap());
    let holds = preview(&mut source, PUMP, NEW).holds;
    let reading = [(0, 1, SECOND_US, ValueRef::Number(12.0))];
    source.ask_together([submit(1, 1, 2, &reading), departing(PUMP, NEW, holds, false)]);
    assert!(source.refusal(retire(PUMP)).moved.unwrap().is_pending);
    source.refusal(free(PUMP));

    let mut destination = Shard::new();
    relocate(&mut source, PUMP, &mut destination, NEW);
    let after = destination.reader().twin_message(destination.state.device_named(NEW).unwrap());
    assert_eq!((&after.desired, after.description()), (&before.desired, before.description()));
    assert_eq!(after.reported[0].value, Some(ValueRef::Number(12.0).to_message()));
    assert!(after.releases.is_empty() && after.version > before.version);
    assert_eq!(after.former_names[0].name, PUMP);
    for (district, count) in [("a", 1), ("b", 0)] {
        let filter = message::TwinFilter { former_district: district.into(), ..Default::default() };
        assert_eq!(filtered(&destination.reader(), filter).len(), count);
    }
    destination.ask(open(1, "gateway", 1));
    assert_eq!(destination.submit(&reading).totals.unwrap().duplicate, 1);
}

#[test]
fn a_gateway_that_does_not_attach_a_moved_device_counts_as_gone() {
    let mut source = shard(HandBack::Confirmed);
    source.ask(register([device("a/spare", "luminaire")]));
    let mut destination = Shard::new();
    relocate(&mut source, LAMP, &mut destination, "b/lamp");
    relocate(&mut source, "a/spare", &mut destination, "b/spare");
    destination.now.0 += 29 * SECOND_US;
    assert_eq!(found(&destination), []);
    destination.now.0 += 2 * SECOND_US;
    assert_eq!(found(&destination), [("gateway_gone".to_owned(), "b".to_owned(), 1)]);
    destination.ask(open(1, "gateway", 1));
    destination.ask(attach(1, &["b/lamp"]));
    assert!(is_over(&destination, &alarm("gateway_gone", "b", "b/lamp")));
}

#[test]
fn the_value_of_a_service_is_handed_back_under_the_new_name() {
    let mut source = shard(HandBack::Confirmed);
    service_holds(&mut source, PUMP, 80.0, 0);
    let outcome = preview(&mut source, PUMP, NEW);
    assert_eq!((outcome.holds.len(), outcome.handed_back.len()), (0, 1));
    let mut destination = Shard::new();
    relocate(&mut source, PUMP, &mut destination, NEW);
    assert!(destination.pending(NEW).desired[0].is_released);
    relocate(&mut destination, NEW, &mut source, PUMP);
    assert_eq!(sent(&source), [(80.0, true)]);
}

#[test]
fn an_unconfirmed_hold_or_an_open_command_prevents_a_move() {
    let mut source = shard(HandBack::Confirmed);
    source.patch(hold(PUMP, 30.0, Priority::Operator, 0));
    let holds = preview(&mut source, PUMP, NEW).holds;
    source.patch(hold(PUMP, 0.0, Priority::Operator, 0));
    let outcome = outcomes(source.ask(departing(PUMP, NEW, holds, false))).remove(0);
    assert!(outcome.failure.unwrap().message.contains("is held") && source.facts.facts.is_empty());
    source.ask(set_level(LAMP, "dim", 10.0, 0));
    assert!(preview(&mut source, LAMP, "b/lamp").failure.unwrap().message.contains("open command"));
    assert!(preview(&mut source, "a/lighting", "b/lighting").failure.unwrap().message.contains("not a device"));
}

#[test]
fn the_old_name_leads_to_the_new_one_until_a_person_frees_it() {
    let mut source = shard(HandBack::Confirmed);
    relocate(&mut source, PUMP, &mut Shard::new(), NEW);
    source.sweep_after(2 * DAY);
    assert_eq!(source.state.name_record(PUMP).unwrap().settled_copy, None);
    assert_eq!(source.refusal(retire(PUMP)).cause(), FailureCause::Moved);
    assert_eq!(source.register([device(PUMP, "pump")]).outcomes[0].moved.as_ref().unwrap().to, NEW);
    assert!(preview(&mut source, PUMP, NEW).is_repeated);
    let other = depart(&mut Shard::with("luminaire", &["c/lamp"]), "c/lamp", PUMP);
    assert!(arrive(&mut source, &other)[0].refusal.contains("former name"));

    let stranger = [binding("engineer", Some("luminaire"), None)];
    for request in [retire(PUMP), free(PUMP), register([device(PUMP, "luminaire")])] {
        let error = source.error_as(&stranger, request);
        assert!(!error.is_empty() && !error.contains(NEW), "{error}");
    }
    for _ in 0..2 {
        assert_eq!(source.error_as(&[binding("engineer", None, None)], free(PUMP)), "");
    }
    assert_eq!(source.register([device(PUMP, "pump")]).outcomes[0].error, "");
}

#[test]
fn a_move_needs_both_districts_and_gains_no_permission() {
    let within = |role: &str, district: &str| kvarter_access::Binding {
        scope: Some(kvarter_access::Scope { districts: vec![district.into()], ..Default::default() }),
        ..binding(role, None, None)
    };
    let mut source = Shard::with("pump", &[PUMP]);
    let bindings = [within("engineer", "a"), within("engineer", "b"), within("operator", "b")];
    for (count, is_denied) in [(1, true), (3, true), (2, false)] {
        let reply = source.ask_as("", Some(Rights::of(&bindings[..count])), departing(PUMP, NEW, Vec::new(), false));
        assert_eq!(outcomes(reply)[0].failure.as_ref().is_some_and(|failure| failure.is_denial), is_denied);
        assert_eq!(source.state.find(PUMP).is_some(), is_denied);
    }
}

#[test]
fn a_refused_device_returns_to_its_gateway_and_stays_refused() {
    let mut source = shard(HandBack::Confirmed);
    source.patch(hold(PUMP, 30.0, Priority::Operator, 0));
    let mut destination = Shard::with("pump", &[NEW]);
    let refused = relocate(&mut source, PUMP, &mut destination, NEW);
    assert_eq!(sent(&source), [(30.0, false)]);
    assert_eq!(source.state.device_named(PUMP).unwrap().session(), Some(StreamId(1)));

    destination.ask(retire(NEW));
    let second = depart(&mut source, PUMP, NEW);
    settle(&mut source, arrive(&mut destination, &refused));
    assert!(source.facts.facts.is_empty() && destination.facts.facts.is_empty());
    assert!(!arrive(&mut destination, &second)[0].is_refused());
}

#[test]
fn late_steps_change_nothing_after_further_moves() {
    let mut home = Shard::with("pump", &[PUMP]);
    let mut away = Shard::new();
    let unsettled = depart(&mut home, PUMP, NEW);
    let decision = arrive(&mut away, &unsettled);
    relocate(&mut away, NEW, &mut home, PUMP);
    let second = relocate(&mut home, PUMP, &mut away, NEW);
    relocate(&mut away, NEW, &mut home, PUMP);
    let before = (home.pages(), away.pages());
    settle(&mut home, decision);
    for late in [unsettled, second] {
        settle(&mut home, arrive(&mut away, &late));
    }
    assert_eq!((home.pages(), away.pages()), before);
    assert_eq!(home.state.device_named(PUMP).unwrap().former_names().len(), 4);
}

#[test]
fn a_device_under_repair_can_move_unless_its_whole_station_is_out_of_service() {
    let mut source = shard(HandBack::Confirmed);
    for (name, station) in [(PUMP, false), (LAMP, true)] {
        let out = message::TakeOutOfService {
            name: name.into(),
            station,
            note: "cable".into(),
            expected_ms: 1,
            ..Default::default()
        };
        source.ask(Request::TakeOutOfService(out));
    }
    assert!(preview(&mut source, LAMP, "b/lamp").failure.unwrap().message.contains("its station"));
    let mut destination = Shard::new();
    arrive(&mut destination, &depart(&mut source, PUMP, NEW));
    let repair = destination.state.device_named(NEW).unwrap().repair().unwrap();
    assert_eq!(repair.former_names, [PUMP]);
    let under_old_name = Request::RepeatRepair(message::RepeatRepair { name: PUMP.into(), ..repair });
    assert!(source.refusal(under_old_name).moved.unwrap().is_pending);
}

#[test]
fn a_pending_copy_is_corrected_with_the_time_of_its_shard() {
    let mut source = shard(HandBack::Confirmed);
    source.now.0 += DAY_US;
    source.patch(hold(PUMP, 30.0, Priority::Operator, 3_600));
    source.submit(&[(0, 1, DAY_US, ValueRef::Number(30.0))]);
    depart(&mut source, PUMP, NEW);
    let turned = message::TimeTurnedBack { time_us: NOW_US, ..Default::default() };
    source.commit(|decider| decider.push(fact::Fact::TimeTurnedBack(turned)));
    let mut destination = Shard::new();
    arrive(&mut destination, source.state.departure(PUMP).unwrap());
    let twin = destination.state.device_named(NEW).unwrap();
    assert_eq!(
        twin.desired_values().iter().find(|desired| desired.is_order()).unwrap().until_us,
        Some(NOW_US + HOUR_US)
    );
    assert_eq!(twin.reported().next().unwrap().observed_us, NOW_US);
}

#[test]
fn the_label_known_as_must_choose_a_name_of_a_moved_device() {
    let mut destination = Shard::new();
    relocate(&mut shard(HandBack::Confirmed), PUMP, &mut destination, NEW);
    for (label, is_taken) in [(PUMP, true), (NEW, true), ("a", true), ("qauy", false), ("a/other", false)] {
        let pump = labelled(NEW, "pump", "known_as", label);
        assert_eq!(destination.register([pump]).outcomes[0].error.is_empty(), is_taken, "{label}");
    }
}

#[test]
fn the_last_name_of_a_retired_device_must_be_freed_for_another_device() {
    let mut source = shard(HandBack::Confirmed);
    let mut destination = Shard::new();
    relocate(&mut source, PUMP, &mut destination, NEW);
    destination.ask(retire(NEW));
    assert!(destination.register([device(NEW, "pump")]).outcomes[0].error.contains("--free-name"));
    for (role, is_free) in [("operator", false), ("engineer", true)] {
        destination.error_as(&[binding(role, None, None)], free(NEW));
        relocate(&mut source, LAMP, &mut destination, NEW);
        assert_eq!(destination.state.find(NEW).is_some(), is_free);
    }
}

#[test]
fn a_dry_run_counts_earlier_devices_against_the_district_limit() {
    let mut shard = Shard::with("pump", &["a/one", "a/two", "a/three"]);
    shard.limits.district_devices_max = 3;
    let moves = [("a/one", "b/one"), ("a/two", "b/two"), ("a/three", "a/four")];
    let departures = moves.map(|(from, to)| preview(&mut shard, from, to).departure.unwrap()).into();
    let check = message::CheckArrivals { departures, expected: [("b".to_owned(), 2)].into() };
    let checked = outcomes(shard.ask(Request::CheckArrivals(check)));
    assert_eq!(checked.iter().map(|outcome| outcome.failure.is_some()).collect::<Vec<_>>(), [false, true, false]);
}

#[test]
fn a_restore_leaves_one_twin_whichever_shard_was_saved_first() {
    let mut source = Shard::with("pump", &[PUMP]);
    let mut early_source = Shard::with("pump", &[PUMP]);
    let mut destination = Shard::new();
    let departure = relocate(&mut source, PUMP, &mut destination, NEW);

    early_source.state.inherit(early_source.index);
    settle(&mut early_source, arrive(&mut destination, &departure));
    assert_eq!(early_source.refusal(retire(PUMP)).cause(), FailureCause::Moved);

    source.state.inherit(source.index);
    let mut early_destination = Shard::new();
    arrive(&mut early_destination, source.state.departure(PUMP).unwrap());
    assert!(early_destination.state.find(NEW).is_some());
}

#[test]
fn the_intermediate_arrival_time_is_known_after_a_second_move() {
    let mut second = Shard::new();
    let mut third = Shard::new();
    relocate(&mut Shard::with("pump", &[PUMP]), PUMP, &mut second, NEW);
    assert_eq!(second.state.intermediate_arrival_us(), None);
    let arrival_us = second.state.device_named(NEW).unwrap().registered_us();
    relocate(&mut second, NEW, &mut third, "c/pump");
    assert_eq!(third.state.intermediate_arrival_us(), Some(arrival_us));
}

#[test]
fn only_the_devices_of_drills_may_move_into_a_drill_district() {
    for (from, to, is_refused) in [
        (PUMP, "drill-1/pump", true),
        (PUMP, "drill-hall/pump", false),
        ("drill-0/pump", "drill-1/pump", false),
        ("drill-0/pump", "drill-0/other", false),
        ("drill-0/pump", PUMP, false),
    ] {
        let mut shard = Shard::with("pump", &[from]);
        shard.commit(|decider| decider.assign_ids());
        assert_eq!(preview(&mut shard, from, to).failure.is_some(), is_refused, "{to}");
        shard.ask(departing(from, to, Vec::new(), false));
        assert_eq!(shard.state.device_named(from).is_some_and(|twin| twin.name() == from), is_refused, "{to}");
    }
}

#[test]
fn a_station_under_repair_keeps_its_members_when_the_device_that_names_it_is_renamed() {
    let mut shard = Shard::with("cabinet", &["a/cabinet"]);
    shard.commit(|decider| decider.assign_ids());
    shard.register([labelled("a/well", "flood_level", "upstream", "cabinet")]);
    let filter = message::TwinFilter { refers_to: "a/cabinet".into(), ..Default::default() };
    assert_eq!(filtered(&shard.reader(), filter).len(), 1);
    let name = "a/cabinet".to_owned();
    let out = message::TakeOutOfService { name, note: "door".into(), expected_ms: 1, ..Default::default() };
    shard.ask(Request::TakeOutOfService(out.clone()));
    shard.ask(Request::TakeOutOfService(message::TakeOutOfService { name: "a/well".into(), station: true, ..out }));
    assert_eq!(outcomes(shard.ask(departing("a/cabinet", "a/box", Vec::new(), false)))[0].failure, None);
    let cabinet = shard.state.device_named("a/box").unwrap();
    let (_, members) = crate::twins::station::around(cabinet, shard.catalog.kind("cabinet").unwrap(), &shard.catalog);
    assert_eq!(members.iter().map(|twin| twin.name()).collect::<Vec<_>>(), ["a/box", "a/well"]);
}
