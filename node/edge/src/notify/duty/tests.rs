//! What the receivers `a`, `b` and `c` of a rota get, through their ledgers.

use std::sync::Arc;

use kvarter_api::v1::{AlarmReceiver, AlarmSelection, Device, Rota, RotaShift, StoredRota, Twin};
use kvarter_records::routing::{Concern, Origin};

use super::super::concerns::Concerns;
use super::super::config::Config;
use super::super::incidents::INCIDENT;
use super::super::ledger::Ledger;
use super::super::test_harness::{alarm, config};
use super::super::watcher::{Snapshot, View};
use super::*;

struct Team {
    config: Config,
    rotas: ListRotasResponse,
    waiting: WaitingSince,
    /// As on disk.
    ledgers: Vec<String>,
}

/// Each letter is a receiver.
fn rota(receivers: &str, call_order: &str) -> StoredRota {
    let names = |letters: &str| letters.chars().map(String::from).collect();
    let shifts = vec![RotaShift { call_order: names(call_order), ..RotaShift::default() }];
    StoredRota { rota: Some(Rota { receivers: names(receivers), ..Rota::default() }), shifts, ..StoredRota::default() }
}

fn pump(state: State) -> [Alarm; 1] {
    [Alarm { state, ..alarm("pump") }]
}

impl Team {
    fn new(rotas: impl Into<Vec<StoredRota>>) -> Self {
        let table = |name| format!("[[receiver]]\nname = '{name}'\nwebhook = 'https://{name}.example'\n");
        let escalate_after = Some(prost_types::Duration { seconds: 900, nanos: 0 });
        let mut team = Self {
            config: config(&["a", "b", "c"].map(table).concat()),
            rotas: ListRotasResponse { rotas: rotas.into(), escalate_after, ..ListRotasResponse::default() },
            waiting: WaitingSince::new(),
            ledgers: vec![serde_json::to_string(&Ledger::default()).unwrap(); 3],
        };
        team.poll(&[], 0);
        team
    }

    fn standard() -> Self {
        Self::new([rota("abc", "abc")])
    }

    fn snapshot(&mut self, alarms: &[Alarm], now_s: i64) -> Snapshot {
        let mut alarms = alarms.to_vec();
        let own: Vec<_> = self.config.receivers.iter().map(|receiver| (receiver, true)).collect();
        let duty = Duty::new(&self.rotas, &own, now_s);
        self.waiting = duty.route(&mut alarms, &self.waiting);
        Snapshot::new(alarms, None)
    }

    fn poll(&mut self, alarms: &[Alarm], now_s: i64) -> String {
        let snapshot = self.snapshot(alarms, now_s);
        self.deliver(&snapshot, now_s)
    }

    fn deliver(&mut self, snapshot: &Snapshot, now_s: i64) -> String {
        let mut sent = Vec::new();
        for (receiver, stored) in self.config.receivers.iter().zip(&mut self.ledgers) {
            let mut ledger: Ledger = serde_json::from_str(stored).unwrap();
            ledger.receiver.clone_from(&receiver.name);
            for change in ledger.changes(&Vec::from_iter(&snapshot.alarms), receiver.severity, now_s) {
                ledger.confirm(&change);
                sent.push(format!("{receiver} {}", word(&change.event)));
            }
            *stored = serde_json::to_string(&ledger).unwrap();
        }
        sent.join(", ")
    }
}

#[test]
fn an_unacknowledged_alarm_goes_to_one_receiver_after_another() {
    let mut team = Team::standard();
    assert_eq!(team.poll(&pump(State::Active), 10), "a raised");
    assert_eq!(team.poll(&pump(State::Active), 906), "");
    assert_eq!(team.poll(&pump(State::Escalated), 908), "a escalated, b escalated");
    assert_eq!(team.poll(&pump(State::Escalated), 1_830), "c escalated");
    assert_eq!(team.poll(&pump(State::Cleared), 2_000), "a cleared, b cleared, c cleared");
}

#[test]
fn an_acknowledgement_also_stops_the_alarms_that_were_not_sent_for_the_same_cause() {
    let mut team = Team::standard();
    let mut alarms = [alarm("pump"), Alarm { same_cause_as: "pump".to_owned(), ..alarm("gauge") }];
    assert_eq!(team.poll(&alarms, 10), "a raised");
    alarms[0].state = State::Acknowledged;
    assert_eq!(team.poll(&alarms, 1_000), "a acknowledged");
    alarms[1].severity = Severity::Critical;
    assert_eq!(team.poll(&alarms, 1_002), "a raised");
    assert_eq!(team.poll(&alarms, 1_930), "b raised");
}

#[test]
fn a_handover_brings_the_open_alarms_and_both_receivers_get_their_end() {
    let mut team = Team::standard();
    let [open] = pump(State::Acknowledged);
    let alarms = [open, Alarm { state: State::Cleared, ..alarm("old") }];
    assert_eq!(team.poll(&alarms, 800), "a raised, a cleared");
    assert_eq!(team.poll(&alarms, 1_000), "");
    let before = team.snapshot(&alarms, 1_000);
    team.rotas.rotas = vec![rota("abc", "bca")];
    assert_ne!(team.snapshot(&alarms, 1_002).digest, before.digest, "a standby must not take it as delivered");
    assert_eq!(team.poll(&alarms, 1_002), "b raised");
    assert_eq!(team.poll(&pump(State::Cleared), 1_004), "a cleared, b cleared");
}

#[test]
fn the_next_receiver_gets_an_alarm_that_cleared_just_before_the_first_one_failed() {
    let mut team = Team::standard();
    assert_eq!(team.poll(&pump(State::Cleared), 1_010), "a cleared");
    team.rotas.receivers.push(AlarmReceiver {
        name: "a".to_owned(),
        error: "503".to_owned(),
        ..AlarmReceiver::default()
    });
    assert_eq!(team.poll(&pump(State::Cleared), 1_025), "b cleared");
}

#[test]
fn a_receiver_that_is_removed_or_wants_only_worse_alarms_is_skipped() {
    let mut team = Team::new([rota("xabc", "xabc")]);
    team.config.receivers[0].severity = Severity::Critical;
    assert_eq!(team.poll(&pump(State::Active), 10), "b raised");
}

#[test]
fn all_are_notified_in_a_gap_and_when_the_clock_is_wrong() {
    let all = "a raised, b raised, c raised";
    assert_eq!(Team::new([rota("abc", "")]).poll(&pump(State::Active), 10), all);
    assert_eq!(Team::standard().poll(&pump(State::Active), -3_600), all);
    assert_eq!(Team::standard().poll(&pump(State::Active), 3_600), all);
}

#[test]
fn an_outage_sends_the_unacknowledged_alarms_to_all() {
    let mut team = Team::standard();
    let mut view = View::default();
    view.advance(team.snapshot(&pump(State::Active), 10), [].into());
    assert_eq!(team.deliver(view.latest().unwrap(), 10), "a raised");
    view.note_outage(alarm(Alarm::OUTAGE));
    assert_eq!(team.deliver(view.latest().unwrap(), 50), "b raised, c raised");
}

#[test]
fn receivers_outside_a_rota_or_on_duty_in_another_are_still_notified() {
    assert_eq!(Team::new([rota("ab", "ab")]).poll(&pump(State::Active), 10), "a raised, c raised");
    assert_eq!(Team::new([rota("ab", "ab"), rota("bc", "bc")]).poll(&pump(State::Active), 10), "a raised, b raised");
}

#[test]
fn time_on_the_shelf_does_not_count() {
    let mut team = Team::standard();
    assert_eq!(team.poll(&pump(State::Shelved), 9_000), "");
    assert_eq!(team.poll(&pump(State::Active), 9_002), "a raised");
}

#[test]
fn a_further_case_does_not_postpone_the_next_receiver() {
    let mut team = Team::standard();
    assert_eq!(team.poll(&pump(State::Active), 10), "a raised");
    assert_eq!(team.poll(&[Alarm { raised_s: 929, ..alarm("pump") }], 930), "a raised, b raised");
}

fn selecting(system: &str, receivers: &str) -> StoredRota {
    let mut stored = rota(receivers, receivers);
    let selection = AlarmSelection { systems: vec![system.to_owned()], ..AlarmSelection::default() };
    stored.rota.as_mut().unwrap().selection = Some(selection);
    stored
}

/// `a` and `b` are the water crew, and `c` is the lighting contractor.
fn owners() -> Team {
    Team::new([selecting("water", "ab"), selecting("lighting", "c")])
}

/// An alarm about a device of `kind`, which is also its name.
fn about(kind: &str) -> Alarm {
    let device = Device { name: "districts/quay/devices/one".to_owned(), kind: kind.to_owned(), ..Device::default() };
    let concern = Concern::of_twin(&Twin { device: Some(device), ..Twin::default() });
    Alarm { concern: Arc::new(concern), ..alarm(kind) }
}

#[test]
fn each_owner_gets_only_its_own_alarms_and_their_ends() {
    let mut team = Team::new([selecting("water", "a"), selecting("lighting", "b")]);
    team.config.receivers[2].selection.rest = true;
    let mut alarms = Vec::new();
    for (kind, expected) in [("pump", "a raised"), ("luminaire", "b raised"), ("waste_container", "c raised")] {
        alarms.push(about(kind));
        assert_eq!(team.poll(&alarms, 10), expected);
    }
    alarms.iter_mut().for_each(|alarm| alarm.state = State::Cleared);
    assert_eq!(team.poll(&alarms, 20), "a cleared, b cleared, c cleared");
    assert_eq!(team.poll(&alarms, 900), "");
}

#[test]
fn an_alarm_that_changes_its_owner_reaches_the_new_one_and_both_get_its_end() {
    let mut team = owners();
    assert_eq!(team.poll(&[about("pump")], 10), "a raised");
    let passed_on = Alarm { name: "pump".to_owned(), rule: "pump".to_owned(), ..about("luminaire") };
    assert_eq!(team.poll(std::slice::from_ref(&passed_on), 20), "c raised");
    assert_eq!(team.poll(&[Alarm { state: State::Cleared, ..passed_on }], 30), "a cleared, c cleared");
}

#[test]
fn the_first_alarm_of_a_cause_does_not_stand_for_that_of_another_owner() {
    let follower = Alarm { same_cause_as: "cabinet".to_owned(), ..about("pump") };
    let mut team = owners();
    let alarms = [Alarm { state: State::Acknowledged, ..about("cabinet") }, follower.clone()];
    assert_eq!(team.poll(&alarms, 10), "a raised, c raised");
    assert_eq!(team.poll(&alarms, 930), "b raised", "the water crew has not acknowledged");
    let alarms = [Alarm { state: State::Cleared, ..about("cabinet") }, follower];
    assert_eq!(owners().poll(&alarms, 10), "a raised, c cleared");
}

#[test]
fn an_outage_wakes_the_whole_rota_of_an_alarm_but_no_other_owner() {
    let mut team = owners();
    let mut view = View::default();
    view.advance(team.snapshot(&[about("pump")], 10), [].into());
    view.note_outage(alarm(Alarm::OUTAGE));
    assert_eq!(team.deliver(view.latest().unwrap(), 50), "a raised, b raised");
}

#[test]
fn a_working_receiver_of_another_notifier_keeps_its_alarms_from_the_fallback() {
    let mut team = owners();
    let selection = Some(AlarmSelection { rest: true, ..AlarmSelection::default() });
    let severity = "medium".to_owned();
    let room = AlarmReceiver { name: "room".to_owned(), severity, selection, served: true, ..AlarmReceiver::default() };
    team.rotas.receivers.push(room);
    assert_eq!(team.poll(&[about("bus")], 10), "");
    team.rotas.receivers[0].served = false;
    assert_eq!(team.poll(&[about("bus")], 80), "a raised, b raised, c raised");
}

#[test]
fn an_incident_goes_to_the_owners_of_its_alarms() {
    let labels = [("about_kind".to_owned(), "pump".to_owned())].into();
    let record = Twin { device: Some(Device { labels, ..Device::default() }), ..Twin::default() };
    let mut member = Alarm { origin: Arc::new(Origin::of_alarm(&record)), ..alarm("pump") };
    member.routing.incident = "city/incident-1".to_owned();
    member.routing.is_muted = true;
    let mut alarms = [Alarm { rule: INCIDENT.to_owned(), ..alarm("incident-1") }, member];
    Concerns::default().assign(&mut alarms, 10);
    assert_eq!(owners().poll(&alarms, 10), "a raised");
}

#[test]
fn an_alarm_is_marked_as_going_to_all_while_no_receiver_works() {
    let team = Team::standard();
    for is_delivering in [true, false] {
        let own: Vec<_> = team.config.receivers.iter().map(|receiver| (receiver, is_delivering)).collect();
        let mut alarms = pump(State::Active);
        Duty::new(&team.rotas, &own, 10).route(&mut alarms, &WaitingSince::new());
        assert_eq!(alarms[0].goes_to_all, !is_delivering);
    }
}
