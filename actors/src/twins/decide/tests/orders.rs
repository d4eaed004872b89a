//! Tests of undoing orders (commands to many devices), and of who may write an order's record.

use kvarter_access::ORDER_KIND;
use kvarter_conventions::time::HOUR;

use super::*;
use crate::DesiredValue;

const LAMP: &str = "a/lamp-0";

impl Shard {
    fn hold(&mut self, priority: Priority, holder: &str, level: f64, hold_for: Duration) {
        let patch = desiring(LAMP, "dimmingLevel", ValueRef::Number(level), priority);
        let for_ms = u64::try_from(hold_for.as_millis()).unwrap();
        self.patch(message::PatchDesired { holder: holder.into(), for_ms, ..patch });
    }

    fn issue_ordered(&mut self, id: &str, level: f64) {
        let priority = Priority::Operator.to_message();
        let command = message::IssueCommand { priority, is_undoable: true, ..dimming(LAMP, id, level, 0) };
        self.ask(Request::IssueCommand(command));
    }

    fn execute(&mut self, id: &str, level: f64) {
        self.issue_ordered(id, level);
        self.ask(acknowledge(0, id, 1));
        assert_eq!(self.level(), Some(Value::Number(level)));
    }

    fn undo(&mut self, id: &str) {
        let reply = self.ask(Request::UndoCommand(message::UndoCommand { name: LAMP.into(), id: id.into() }));
        assert!(matches!(reply, Reply::Done(_)), "{reply:?}");
    }

    fn values(&self) -> Vec<DesiredValue> {
        self.state.device_named(LAMP).unwrap().desired_values().to_vec()
    }

    fn level(&self) -> Option<Value> {
        self.values().first().map(|desired| desired.value.clone())
    }
}

#[test]
fn an_earlier_hold_returns_with_its_holder_and_its_end_also_after_a_restart() {
    let mut shard = Shard::with_lamps(1);
    shard.hold(Priority::Service, "a/lighting", 50.0, Duration::ZERO);
    shard.hold(Priority::Operator, "client:night", 93.0, 3 * HOUR);
    let before = shard.values();
    shard.execute("one", 30.0);
    shard.sweep_after(2 * HOUR);
    shard.restart();
    shard.undo("one");
    assert_eq!(shard.values(), before);
    shard.undo("one");
    assert!(shard.facts.facts.is_empty());
}

#[test]
fn the_service_takes_over_if_there_was_no_hold_or_it_has_ended() {
    for hold_for in [None, Some(HOUR)] {
        let mut shard = Shard::with_lamps(1);
        shard.hold(Priority::Service, "a/lighting", 50.0, Duration::ZERO);
        let before = shard.values();
        if let Some(hold_for) = hold_for {
            shard.hold(Priority::Operator, "client:night", 93.0, hold_for);
        }
        shard.execute("one", 30.0);
        shard.sweep_after(2 * HOUR);
        shard.undo("one");
        assert_eq!(shard.values(), before);
    }
}

#[test]
fn a_value_that_was_set_after_the_order_stays() {
    let mut shard = Shard::with_lamps(1);
    shard.execute("one", 30.0);
    shard.hold(Priority::Operator, "client:night", 93.0, HOUR);
    shard.undo("one");
    assert!(shard.facts.facts.is_empty());
    assert_eq!(shard.level(), Some(Value::Number(93.0)));
}

#[test]
fn a_device_without_a_controller_returns_to_what_it_reported_before_the_command() {
    let mut shard = Shard::with_lamps(1);
    shard.submit(&[(0, 1, 0, ValueRef::Number(80.0))]);
    shard.issue_ordered("one", 30.0);
    shard.submit(&[(0, 1, 1, ValueRef::Number(30.0))]);
    shard.ask(acknowledge(0, "one", 1));
    shard.undo("one");
    assert_eq!(shard.level(), Some(Value::Number(80.0)));
    shard.sweep_after(HOUR);
    assert_eq!(shard.level(), Some(Value::Number(100.0)), "the safe state, as after any release");
}

#[test]
fn a_device_whose_earlier_hold_has_ended_returns_to_what_it_reported() {
    let mut shard = Shard::with_lamps(1);
    shard.submit(&[(0, 1, 0, ValueRef::Number(80.0))]);
    shard.hold(Priority::Operator, "client:night", 93.0, Duration::from_secs(10));
    shard.execute("one", 30.0);
    shard.sweep_after(Duration::from_secs(20));
    shard.undo("one");
    assert_eq!(shard.level(), Some(Value::Number(80.0)));
}

#[test]
fn the_last_four_orders_are_undone_in_turn_and_an_older_one_is_released() {
    let mut shard = Shard::with_lamps(1);
    shard.hold(Priority::Service, "a/lighting", 50.0, Duration::ZERO);
    for level in 1..=6 {
        shard.execute(&level.to_string(), f64::from(level));
    }
    for (undone, level) in [("6", 5.0), ("5", 4.0), ("4", 3.0), ("3", 2.0), ("2", 50.0)] {
        shard.undo(undone);
        assert_eq!(shard.level(), Some(Value::Number(level)), "after {undone}");
    }
}

#[test]
fn only_the_cluster_writes_the_record_of_an_order_and_creates_it_once() {
    let mut shard = Shard::new();
    let with_status =
        |status| register([with_properties("city/order", ORDER_KIND, &[("status", ValueRef::Text(status))])]);
    let as_admin = |shard: &mut Shard, request| {
        let reply = format!("{:?}", shard.ask_as("client:admin", None, request));
        assert!(reply.contains("only the cluster writes"), "{reply}");
        assert!(shard.facts.facts.is_empty());
    };
    as_admin(&mut shard, with_status("running"));
    shard.ask(with_status("running"));
    assert!(!shard.facts.facts.is_empty());
    shard.ask(with_status("halted"));
    assert!(shard.facts.facts.is_empty());
    as_admin(&mut shard, patch("city/order", "status", ValueRef::Text("halted"), 0));
    as_admin(&mut shard, retire("city/order"));
}
