//! Tests of the record in which a connector keeps a plant's identity and overrides, and of an operator's confirmation.

use kvarter_control::Exclusion;

use super::*;
use crate::message::{IssueCommand, PlantRecord};

fn overridden() -> PlantRecord {
    PlantRecord { identity: "serial 1".into(), overridden: vec!["speed".into()], ..PlantRecord::default() }
}

impl Gateway {
    fn record(self, shard: &mut Shard, record: PlantRecord) -> BindingState {
        let stated = ConnectorBinding { plant: Some(Box::new(record)), ..ConnectorBinding::default() };
        self.state(shard, BindingAction::RecordPlants, PUMP, stated)
    }
}

fn with_record(record: PlantRecord) -> Shard {
    let mut shard = served();
    assert_eq!(OLD.record(&mut shard, record), BindingState::Done);
    shard
}

fn stored(shard: &Shard) -> PlantRecord {
    *shard.binding_of(PUMP).unwrap().plant.unwrap()
}

fn exclusion(shard: &Shard) -> Option<Exclusion> {
    shard.state.device_named(PUMP).unwrap().exclusion("a/water")
}

fn confirming() -> ChangeBindings {
    changing(BindingAction::ConfirmPlants, PUMP, ConnectorBinding::default())
}

fn has_alarm(shard: &Shard, rule: &str) -> bool {
    found(shard).iter().any(|(found, ..)| found == rule)
}

#[test]
fn services_leave_an_overridden_plant_alone_until_an_operator_confirms_it() {
    let mut shard = with_record(overridden());
    for role in ["reader", "engineer", "vendor"] {
        assert_ne!(shard.bind_as(&[role], confirming()), BindingState::Done, "{role}");
    }
    assert_eq!(exclusion(&shard), Some(Exclusion::Overridden));
    assert_eq!(shard.bind_as(&["operator"], confirming()), BindingState::Done);
    assert_eq!((exclusion(&shard), stored(&shard).identity.as_str()), (None, "serial 1"));
}

#[test]
fn a_confirmation_counts_once_and_a_connector_that_has_not_seen_it_cannot_undo_it() {
    let mut shard = with_record(overridden());
    shard.bind(confirming());
    shard.bind(confirming());
    assert_ne!(OLD.record(&mut shard, overridden()), BindingState::Done);
    assert_eq!(exclusion(&shard), None);
    assert_eq!(OLD.record(&mut shard, PlantRecord { confirmations: 1, ..overridden() }), BindingState::Done);
    assert_eq!(exclusion(&shard), Some(Exclusion::Overridden));
}

#[test]
fn other_equipment_is_accepted_only_explicitly() {
    let mut shard = with_record(PlantRecord { other_identity: "serial 2".into(), ..overridden() });
    assert_ne!(shard.bind(confirming()), BindingState::Done);
    assert_eq!(stored(&shard).identity, "serial 1");
    assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..confirming() }), BindingState::Done);
    assert_eq!(stored(&shard), PlantRecord { identity: "serial 2".into(), confirmations: 1, ..PlantRecord::default() });
}

#[test]
fn another_connector_cannot_write_the_record_and_an_oversized_one_is_refused() {
    let mut shard = with_record(overridden());
    assert_ne!(NEW.record(&mut shard, PlantRecord::default()), BindingState::Done);
    let oversized = PlantRecord { notes: "x".repeat(10_000), ..PlantRecord::default() };
    assert_ne!(OLD.record(&mut shard, oversized), BindingState::Done);
    assert_eq!(stored(&shard), overridden());
}

#[test]
fn an_override_outlasts_a_move_to_another_connector() {
    let mut shard = with_record(overridden());
    OLD.close(&mut shard);
    assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..giving(PUMP, NEW) }), BindingState::Done);
    assert_eq!((shard.binding_of(PUMP).unwrap().connector.as_str(), stored(&shard)), (NEW.name, overridden()));
}

#[test]
fn an_overridden_plant_keeps_its_binding_until_it_is_confirmed() {
    let mut shard = with_record(overridden());
    OLD.close(&mut shard);
    let unbinding =
        || ChangeBindings { confirmed: true, ..changing(BindingAction::Bind, PUMP, ConnectorBinding::default()) };
    assert_ne!(shard.bind(unbinding()), BindingState::Done);
    shard.bind(confirming());
    assert_eq!((shard.bind(unbinding()), shard.binding_of(PUMP)), (BindingState::Done, None));
}

#[test]
fn a_restored_pump_gets_the_override_of_the_latest_backup_until_it_is_confirmed() {
    let latest = with_record(overridden());
    let listed = latest.state.device_named(PUMP).unwrap().stops(latest.catalog.kind("pump").unwrap()).unwrap();
    let mut restored = served();
    restored.ask(Request::RepeatRepair(listed.clone()));
    assert_eq!(stored(&restored), overridden());
    restored.bind(confirming());
    restored.ask(Request::RepeatRepair(listed));
    assert_eq!(exclusion(&restored), None);
}

#[test]
fn an_emergency_command_holds_an_overridden_pump() {
    let mut shard = with_record(overridden());
    shard.ask(Request::IssueCommand(IssueCommand {
        priority: Priority::Emergency.to_message(),
        ..set_speed("stop", 0.0)
    }));
    shard.ask(acknowledge(0, "stop", 1));
    let twin = shard.state.device_named(PUMP).unwrap();
    assert_eq!(Vec::from_iter(twin.diverging().map(|desired| desired.priority)), [Priority::Emergency]);
    assert!(has_alarm(&shard, "hold_undelivered"), "{:?}", found(&shard));
}

#[test]
fn what_was_left_in_a_plant_is_an_alarm_until_an_operator_confirms_it() {
    let mut shard =
        with_record(PlantRecord { left_behind: "slot 10 is not released".into(), ..PlantRecord::default() });
    assert!(has_alarm(&shard, "not_handed_back"));
    shard.bind(confirming());
    assert!(!has_alarm(&shard, "not_handed_back"));
}
