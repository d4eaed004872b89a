//! Tests that a device keeps its id for life, and that a rename changes nothing but its name.

use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{DAY, HOUR_US};

use super::authorization::binding;
use super::availability::taking_out;
use super::conditions::found;
use super::hand_back::{LAMP, PUMP, hold, service_holds, shard};
use super::moves::{departing, free, outcomes, relocate};
use super::*;
use crate::Bearers;
use crate::message::{FailureCause, HandBack, ReadLives};
use crate::twins::state::CommandState;

impl Shard {
    /// Does what the shard's leader does when the cluster reaches version 12.
    pub(super) fn with_ids(mut self) -> Self {
        self.commit(|decider| decider.assign_ids());
        self
    }

    /// Renames a device within its district, an hour after the last change.
    pub(super) fn rename(&mut self, from: &str, to: &str) {
        self.now.0 += HOUR_US;
        assert_eq!(outcomes(self.ask(departing(from, to, Vec::new(), false)))[0].failure, None);
        self.restart();
    }

    fn id(&self, name: &str) -> DeviceId {
        self.state.device_named(name).unwrap().id().unwrap()
    }

    fn bearers(&self, name: &str, last_names: &[&str]) -> Bearers {
        let names = last_names.iter().map(|name| (*name).to_owned()).collect();
        Bearers::new(name, &self.state.read_lives(&ReadLives { names, ..Default::default() }).unwrap().lives)
    }
}

#[test]
fn a_rename_changes_nothing_but_the_name() {
    let mut shard = shard(HandBack::Confirmed).with_ids();
    shard.patch(hold(LAMP, 30.0, Priority::Operator, 0));
    service_holds(&mut shard, LAMP, 60.0, 7_200);
    let before = shard.reader().twin_message(shard.state.device_named(LAMP).unwrap());
    shard.rename(LAMP, "a/lantern");
    let after = shard.reader().twin_message(shard.state.device_named("a/lantern").unwrap());
    assert_eq!(after.former_names.iter().map(|former| former.name.as_str()).collect::<Vec<_>>(), [LAMP]);
    assert_eq!(after.registered_us, shard.now.0);
    let message::Twin { name, former_names, registered_us, version, .. } = after.clone();
    assert_eq!(after, message::Twin { name, former_names, registered_us, version, ..before });
    assert_eq!(shard.refusal(retire(LAMP)).moved.unwrap().to, "a/lantern");
}

#[test]
fn a_gateway_may_keep_using_the_name_from_before_two_renames() {
    let mut shard = shard(HandBack::Confirmed).with_ids();
    shard.rename(PUMP, "a/booster");
    shard.rename("a/booster", "a/booster-2");
    let Reply::DevicesAttached(attached) = shard.ask(attach(1, &[PUMP])) else { panic!() };
    assert_eq!(attached.devices, [message::AttachedDevice { device: 0, ..Default::default() }]);
    assert!(shard.facts.facts.is_empty());
}

/// A lamp with the open command `c1`, which was renamed from `a/lamp-0` to `a/lantern` since.
fn renamed_with_command() -> Shard {
    let mut shard = Shard::with_lamps(1).with_ids();
    shard.ask(attach(1, &["a/lamp-0"]));
    shard.ask(set_level("a/lamp-0", "c1", 30.0, 7_200_000));
    shard.rename("a/lamp-0", "a/lantern");
    shard
}

fn state_in(reply: Reply) -> Option<CommandState> {
    let Reply::CommandRead(read) = reply else { panic!("{reply:?}") };
    CommandState::from_message(read.command?.state)
}

#[test]
fn an_open_command_is_delivered_acknowledged_and_read_after_a_rename() {
    let mut shard = renamed_with_command();
    assert_eq!(shard.pending("a/lantern").commands.len(), 1);
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "c1")]));
    shard.rename("a/lantern", "a/light");
    shard.ask(acknowledge(0, "c1", 1));
    for name in ["a/lamp-0", "a/lantern", "a/light"] {
        let read = Request::ReadCommand(message::ReadCommand { name: name.into(), id: "c1".into() });
        assert_eq!(state_in(shard.reader().read(&read).unwrap()), Some(CommandState::Succeeded), "{name}");
    }
    assert_eq!(shard.state.device_named("a/light").unwrap().desired_values().len(), 1);
}

#[test]
fn the_name_from_before_a_rename_repeats_and_cancels_a_command_but_issues_no_new_one() {
    let mut shard = renamed_with_command();
    assert_eq!(state_in(shard.ask(set_level("a/lamp-0", "c1", 30.0, 0))), Some(CommandState::Accepted));
    assert!(shard.facts.facts.is_empty());
    assert_eq!(shard.refusal(set_level("a/lamp-0", "c2", 30.0, 0)).cause(), FailureCause::Moved);

    let cancel = Request::CancelCommand(message::CancelCommand { name: "a/lamp-0".into(), id: "c1".into() });
    let hidden = shard.error_as(&[binding("operator", Some("pump"), None)], cancel.clone());
    assert!(hidden.contains("a/lamp-0") && !hidden.contains("a/lantern"), "{hidden}");
    assert!(shard.error_as(&[binding("reader", None, None)], cancel.clone()).contains("`steer`"));
    assert_eq!(state_in(shard.ask(cancel)), Some(CommandState::Cancelled));
}

#[test]
fn the_repair_of_a_station_continues_when_its_gauge_and_its_pump_are_renamed() {
    let mut shard = Shard::with("flood_level", &["a/well"]).with_ids();
    shard.register([with_properties(PUMP, "pump", &[("station", ValueRef::Text("well"))])]);
    shard.ask(Request::TakeOutOfService(message::TakeOutOfService { station: true, ..taking_out(PUMP) }));
    shard.rename("a/well", "a/sump");
    shard.rename(PUMP, "a/booster");
    let station = |shard: &Shard, name| {
        let twin = shard.reader().twin_message(shard.state.device_named(name).unwrap());
        Some(twin.availability?.out_of_service?.station)
    };
    for name in ["a/sump", "a/booster"] {
        assert_eq!(station(&shard, name).as_deref(), Some("a/sump"));
    }
    let overdue = |members| ("repair_overdue".to_owned(), "a/sump".to_owned(), members);
    assert_eq!(found(&shard), [overdue(0), overdue(1)]);

    let put_back = message::PutBackInService { name: "a/booster".into(), station: true, dry_run: false };
    shard.ask(Request::PutBackInService(put_back));
    assert_eq!(["a/sump", "a/booster"].map(|name| station(&shard, name)), [None, None]);
}

#[test]
fn readers_of_the_log_get_the_name_that_a_device_had_at_each_entry() {
    let mut shard = Shard::with("pump", &[PUMP]).with_ids();
    shard.rename(PUMP, "a/booster");
    let rename_index = shard.index;
    shard.ask(retire("a/booster"));
    let name = |index| shard.state.identity_before(DeviceNumber(0), index).unwrap().name;
    assert_eq!([name(rename_index), name(shard.index)], [PUMP, "a/booster"]);
}

#[test]
fn an_id_survives_a_rename_a_move_and_the_retirement() {
    let mut source = Shard::with("pump", &[PUMP]).with_ids();
    let mut destination = Shard::new().with_ids();
    let id = source.id(PUMP);
    source.rename(PUMP, "a/booster");
    relocate(&mut source, "a/booster", &mut destination, "b/booster");
    assert_eq!(destination.id("b/booster"), id);
    assert_eq!(source.state.retired_lives().count(), 0);

    destination.ask(retire("b/booster"));
    destination.sweep_after(2 * DAY);
    destination.restart();
    let by_id = ReadLives { ids: vec![DeviceId::to_message(Some(id))], ..Default::default() };
    let [life] = &destination.state.read_lives(&by_id).unwrap().lives[..] else { panic!() };
    assert_eq!(
        life.names.iter().map(|period| period.name.as_str()).collect::<Vec<_>>(),
        [PUMP, "a/booster", "b/booster"]
    );
    assert!(life.is_retired && life.kind == "pump");
}

#[test]
fn a_freed_name_still_leads_to_its_earlier_bearer() {
    let mut shard = Shard::with("pump", &[PUMP, "a/spare"]).with_ids();
    let [first, second] = [PUMP, "a/spare"].map(|name| shard.id(name));
    shard.rename(PUMP, "a/old");
    let left_us = shard.now.0;
    shard.ask(retire("a/old"));
    shard.ask(free(PUMP));
    shard.rename("a/spare", PUMP);

    let read = shard.state.read_lives(&ReadLives { names: vec![PUMP.into()], ..Default::default() }).unwrap();
    assert_eq!(read.next_names, ["a/old"]);
    let bearers = shard.bearers(PUMP, &[PUMP, "a/old"]);
    let id_at = |time_us| bearers.at(time_us).unwrap().device_id().unwrap();
    assert_eq!([0, left_us - 1, left_us, i64::MAX].map(id_at), [first, first, second, second]);
}

#[test]
fn a_number_that_a_restore_has_made_free_again_gets_another_id() {
    let mut lost = Shard::new().with_ids();
    let mut restored = Shard::new().with_ids();
    restored.now.0 += 1;
    for shard in [&mut lost, &mut restored] {
        shard.register([device(PUMP, "pump")]);
    }
    assert_ne!(lost.id(PUMP), restored.id(PUMP));
}

#[test]
fn a_device_gets_the_same_id_whether_it_moves_before_or_after_the_upgrade() {
    let id = Shard::with("pump", &[PUMP]).with_ids().id(PUMP);
    for is_destination_upgraded in [false, true] {
        let mut destination = if is_destination_upgraded { Shard::new().with_ids() } else { Shard::new() };
        relocate(&mut Shard::with("pump", &[PUMP]), PUMP, &mut destination, "b/pump");
        assert_eq!(destination.with_ids().id("b/pump"), id);
    }
}

#[test]
fn an_older_device_can_leave_a_name_that_a_newer_one_has_left_before() {
    let mut source = Shard::with("pump", &["a/older", PUMP]).with_ids();
    let mut destination = Shard::new().with_ids();
    relocate(&mut source, PUMP, &mut destination, "b/newer");
    destination.ask(retire("b/newer"));
    source.ask(free(PUMP));
    source.rename("a/older", PUMP);
    relocate(&mut source, PUMP, &mut destination, "b/older");
    assert!(destination.state.device_named("b/older").is_some());
}

/// An upgraded cluster and a restored backup must compute the same ids. The expected id is from Python's `xxhash`.
#[test]
fn an_id_is_computed_as_it_always_was() {
    let id = crate::twins::identity::new_id("quay/lamp-1", 7, 1_797_612_550_000_000);
    assert_eq!(id.to_string(), "dev_6b25ec03afdd6a1a");
}

#[test]
fn only_the_first_registration_under_the_name_of_a_retired_device_reports_the_reuse() {
    let mut shard = Shard::with_lamps(1).with_ids();
    let reuses_name = |shard: &mut Shard| shard.register([device("a/well", "luminaire")]).outcomes[0].reuses_name;
    assert!(!reuses_name(&mut shard));
    shard.ask(Request::RetireDevice(message::RetireDevice { name: "a/well".to_owned(), with_holds: false }));
    assert!(reuses_name(&mut shard));
    assert!(!reuses_name(&mut shard));
}
