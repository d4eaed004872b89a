//! What the receivers `a`, `b` and `c` of a rota get, through their ledgers.

use kvarter_api::v1::{AlarmReceiver, Rota, RotaShift};

use super::super::config::Config;
use super::super::ledger::Ledger;
use super::super::test_harness::{alarm, config};
use super::super::watcher::{Snapshot, View};
use super::*;
use crate::record::{Severity, word};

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
            rotas: ListRotasResponse { rotas: rotas.into(), receivers: Vec::new(), escalate_after },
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
        let duty = Duty { rotas: &self.rotas, working: self.config.receivers.iter().collect(), now_s };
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
    team.rotas.receivers.push(AlarmReceiver { name: "a".to_owned(), error: "503".to_owned() });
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
