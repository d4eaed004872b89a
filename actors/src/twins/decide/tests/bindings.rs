//! Tests that a bound device has one connector: who may claim it, attach it and change its binding, and what it survives.

mod addresses;
mod hidden_connectors;
mod plants;
mod steering;
mod tags;

use kvarter_access::{Binding, Identity, Policy, Scope};

use super::authorization::binding as role;
use super::conditions::found;
use super::hand_back::{PUMP, hold, release, sent};
use super::moves::relocate;
use super::*;
use crate::alarms::conditions::Scan;
use crate::message::{BindingAction, BindingOutcome, BindingState, ChangeBindings, ConnectorBinding, ConnectorStatus};

/// A pump outside of the roles of [`OLD`] and [`NEW`].
const FAR: &str = "b/pump";
const ADDRESS: &str = "Pump_1";

const OLD: Gateway =
    Gateway { stream: 1, client: "client:old", name: "a/old", is_connector: true, role: "gateway", district: "a" };
const NEW: Gateway = Gateway { stream: 2, client: "client:new", name: "a/new", ..OLD };
/// It states no name, so it goes by its first device.
const VENDOR: Gateway = Gateway { stream: 3, client: "client:vendor", name: PUMP, is_connector: false, ..OLD };

/// A program with one stream, whose client has one role in one district. An empty district stands for the whole city.
#[derive(Clone, Copy, Debug)]
struct Gateway {
    stream: u128,
    client: &'static str,
    name: &'static str,
    is_connector: bool,
    role: &'static str,
    district: &'static str,
}

impl Gateway {
    fn rights(self) -> Rights {
        let districts = if self.district.is_empty() { Vec::new() } else { vec![self.district.to_owned()] };
        let scope = Some(Scope { districts, ..Scope::default() });
        let binding = Binding { subject: self.client.into(), role: self.role.into(), scope, ..Binding::default() };
        let identity = Identity { subject: self.client.into(), ..Identity::default() };
        Policy { bindings: vec![binding], ..Policy::default() }.rights(&identity, NOW_US)
    }

    fn ask(self, shard: &mut Shard, request: Request) -> Reply {
        shard.ask_as(self.client, Some(self.rights()), request)
    }

    fn open(self, shard: &mut Shard) {
        let open = message::OpenStream {
            client: self.client.into(),
            gateway: self.name.into(),
            is_connector: self.is_connector,
            ..opening(self.stream)
        };
        let reply = self.ask(shard, Request::OpenStream(open));
        assert!(matches!(reply, Reply::StreamOpened(_)), "{reply:?}");
    }

    fn close(self, shard: &mut Shard) {
        self.ask(shard, close_by(self.stream, 1, 0));
    }

    /// Opens the stream and attaches a device. Returns the reason for a refusal, or an empty text.
    fn attach(self, shard: &mut Shard, name: &str) -> String {
        self.open(shard);
        let reply = self.ask(shard, attach(self.stream, &[name]));
        let Reply::DevicesAttached(mut attached) = reply else { panic!("{reply:?}") };
        attached.devices.remove(0).error
    }

    fn read(self, shard: &Shard, name: &str) -> Reply {
        let rights = self.rights();
        Reader { rights: &rights, ..shard.reader() }.read(&read_twin(name)).unwrap()
    }

    fn may_read(self, shard: &Shard, name: &str) -> bool {
        !matches!(self.read(shard, name), Reply::Failure(_))
    }

    /// Sends one of a connector's own requests about a device.
    fn state(self, shard: &mut Shard, action: BindingAction, name: &str, stated: ConnectorBinding) -> BindingState {
        let change = changing(action, name, ConnectorBinding { connector: self.name.into(), ..stated });
        outcome(self.ask(shard, Request::ChangeBindings(change))).state()
    }

    fn claim(self, shard: &mut Shard, name: &str) -> BindingState {
        self.state(shard, BindingAction::Claim, name, at(ADDRESS))
    }

    fn give_up(self, shard: &mut Shard, name: &str) {
        assert_eq!(self.state(shard, BindingAction::Yield, name, ConnectorBinding::default()), BindingState::Done);
    }

    fn owner(self) -> ConnectorBinding {
        ConnectorBinding { connector: self.name.into(), client: self.client.into(), ..ConnectorBinding::default() }
    }

    /// The binding that a claim of this connector makes.
    fn binding(self) -> ConnectorBinding {
        ConnectorBinding { address: ADDRESS.into(), ..self.owner() }
    }
}

impl Shard {
    fn binding_of(&self, name: &str) -> Option<ConnectorBinding> {
        self.state.device_named(name).unwrap().binding().cloned()
    }

    /// The number of the stream that gets the device's orders.
    fn stream_of(&self, name: &str) -> Option<u128> {
        self.state.device_named(name).unwrap().session().map(|stream| stream.0)
    }

    fn binding_revision(&self) -> u64 {
        let reply = self.reader().read(&Request::ReadBindingRevision(message::ReadBindingRevision {}));
        let Some(Reply::BindingRevisionRead(read)) = reply else { panic!("{reply:?}") };
        read.revision
    }

    /// Changes a binding with all rights.
    fn bind(&mut self, change: ChangeBindings) -> BindingState {
        outcome(self.ask(Request::ChangeBindings(change))).state()
    }

    /// Changes a binding as a person with these roles for the whole city.
    fn bind_as(&mut self, roles: &[&str], change: ChangeBindings) -> BindingState {
        let roles: Vec<_> = roles.iter().map(|name| role(name, None, None)).collect();
        outcome(self.ask_as("person:ida", Some(Rights::of(&roles)), Request::ChangeBindings(change))).state()
    }
}

fn at(address: &str) -> ConnectorBinding {
    ConnectorBinding { address: address.into(), ..ConnectorBinding::default() }
}

fn changing(action: BindingAction, name: &str, binding: ConnectorBinding) -> ChangeBindings {
    let devices = vec![message::NamedBinding { name: name.into(), binding: Some(binding) }];
    ChangeBindings { action: action.into(), devices, ..ChangeBindings::default() }
}

fn giving(name: &str, to: Gateway) -> ChangeBindings {
    changing(BindingAction::Bind, name, to.owner())
}

/// Gives [`PUMP`] to [`NEW`], whose twin shows this `status` and `protocol`.
fn giving_to(status: ConnectorStatus, protocol: &str) -> ChangeBindings {
    let new = ConnectorBinding { protocol: protocol.into(), ..NEW.owner() };
    ChangeBindings { new_connector: status.into(), ..changing(BindingAction::Bind, PUMP, new) }
}

fn outcome(reply: Reply) -> BindingOutcome {
    let Reply::BindingsChanged(mut changed) = reply else { panic!("{reply:?}") };
    changed.outcomes.remove(0)
}

fn exchange(name: &str, id: &str) -> Request {
    Request::ExchangeSensor(message::ExchangeSensor { name: name.into(), sensor_id: id.into(), ..Default::default() })
}

fn pumps() -> Shard {
    Shard::with("pump", &[PUMP, FAR])
}

/// A shard in which [`OLD`] has claimed and attached [`PUMP`].
fn served() -> Shard {
    let mut shard = pumps();
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Done);
    assert_eq!(OLD.attach(&mut shard, PUMP), "");
    shard
}

/// The texts of the alarm conditions `connector_conflict`, with their causes.
fn conflicts(shard: &Shard) -> Vec<String> {
    let conditions = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]).conditions;
    conditions.iter().filter(|it| it.rule == "connector_conflict").map(|it| format!("{it:?}")).collect()
}

#[test]
fn a_claim_binds_a_device_to_the_authenticated_client_once() {
    let mut shard = pumps();
    let for_other = ConnectorBinding { client: NEW.client.into(), ..at(ADDRESS) };
    assert_eq!(OLD.state(&mut shard, BindingAction::Claim, PUMP, for_other), BindingState::Done);
    assert_eq!(shard.binding_of(PUMP), Some(OLD.binding()));
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Done);
    assert!(shard.facts.facts.is_empty(), "a repeat changes nothing");
    assert_eq!(shard.binding_revision(), 0, "the connector knows of its own claims");
}

#[test]
fn a_connector_claims_only_unbound_devices_within_its_role() {
    let mut shard = served();
    assert_eq!(OLD.claim(&mut shard, FAR), BindingState::Refused);
    assert_eq!(Gateway { role: "reader", district: "b", ..NEW }.claim(&mut shard, FAR), BindingState::Refused);
    assert_eq!(shard.binding_of(FAR), None);
    for other in [NEW, Gateway { name: OLD.name, ..NEW }, Gateway { client: OLD.client, ..NEW }] {
        assert_eq!(other.claim(&mut shard, PUMP), BindingState::Refused, "{other:?}");
    }
    assert_eq!(shard.binding_of(PUMP), Some(OLD.binding()));
}

#[test]
fn a_refused_device_does_not_affect_the_others_in_its_request() {
    let mut shard = pumps();
    let mut change = changing(BindingAction::Claim, FAR, OLD.binding());
    change.devices.extend(changing(BindingAction::Claim, PUMP, OLD.binding()).devices);
    let Reply::BindingsChanged(changed) = OLD.ask(&mut shard, Request::ChangeBindings(change)) else { panic!() };
    let states: Vec<_> = changed.outcomes.iter().map(BindingOutcome::state).collect();
    assert_eq!(states, [BindingState::Refused, BindingState::Done]);
    assert_eq!(shard.binding_of(PUMP), Some(OLD.binding()));
}

#[test]
fn a_connector_may_respell_an_address_but_not_choose_another_sender() {
    let mut shard = served();
    for (claimed, stored) in [("pump-2", ADDRESS), ("pump_1", "pump_1")] {
        assert_eq!(OLD.state(&mut shard, BindingAction::Claim, PUMP, at(claimed)), BindingState::Done);
        assert_eq!(shard.binding_of(PUMP).unwrap().address, stored);
    }
    assert_eq!(OLD.state(&mut shard, BindingAction::Claim, PUMP, at(&"x".repeat(1_025))), BindingState::Refused);
}

#[test]
fn a_device_stays_unbound_while_another_gateway_serves_it_or_may_return() {
    let mut shard = pumps();
    assert_eq!(VENDOR.attach(&mut shard, PUMP), "");
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Contested);
    VENDOR.close(&mut shard);
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Contested);
    assert_eq!((shard.binding_of(PUMP), shard.stream_of(PUMP)), (None, Some(VENDOR.stream)));
    shard.sweep_after(shard.limits.stream_age_max);
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Done);
}

#[test]
fn only_the_bound_connector_and_its_copies_attach_a_device() {
    let mut shard = served();
    let others = [
        NEW,
        VENDOR,
        Gateway { stream: 4, name: OLD.name, ..NEW },
        Gateway { stream: 5, client: OLD.client, ..NEW },
        Gateway { stream: 6, role: "admin", district: "", ..VENDOR },
    ];
    for other in others {
        let error = other.attach(&mut shard, PUMP);
        assert!(error.contains("is bound to the connector `a/old`"), "{other:?}: {error}");
    }
    assert_eq!(shard.stream_of(PUMP), Some(OLD.stream));
    assert_eq!(Gateway { stream: 7, ..OLD }.attach(&mut shard, PUMP), "");
    assert_eq!(conflicts(&shard), [""; 0], "copies count as one connector");
}

#[test]
fn a_binding_without_a_connector_admits_every_gateway_of_its_client() {
    let mut shard = pumps();
    assert_eq!(shard.bind(giving(PUMP, Gateway { name: "", ..VENDOR })), BindingState::Done);
    assert_eq!(VENDOR.attach(&mut shard, PUMP), "");
    assert!(OLD.attach(&mut shard, PUMP).contains("is bound to `client:vendor`"));
}

#[test]
fn a_binding_lets_its_client_read_and_report_outside_of_its_role_but_not_steer() {
    let mut shard = pumps();
    assert!(!OLD.may_read(&shard, FAR));
    shard.bind(giving(FAR, OLD));
    assert!(OLD.may_read(&shard, FAR));
    assert_eq!(OLD.attach(&mut shard, FAR), "");
    for request in [Request::PatchDesired(hold(FAR, 80.0, Priority::Operator, 0)), retire(FAR)] {
        assert!(matches!(OLD.ask(&mut shard, request), Reply::Failure(_)));
    }
    assert_eq!(shard.bind_as(&["gateway"], giving(FAR, NEW)), BindingState::Refused);
}

#[test]
fn the_name_of_a_connector_gives_no_rights() {
    let namesake = Gateway { name: OLD.name, ..NEW };
    // The second binding names no client.
    for owner in [OLD, Gateway { client: "", ..OLD }] {
        let mut shard = pumps();
        shard.bind(giving(FAR, owner));
        assert!(!namesake.may_read(&shard, FAR));
        assert_eq!(namesake.claim(&mut shard, FAR), BindingState::Refused);
        assert!(namesake.attach(&mut shard, FAR).contains("is not registered"));
    }
}

#[test]
fn the_rights_from_a_binding_end_with_the_role_gateway() {
    let mut shard = pumps();
    shard.bind(giving(FAR, OLD));
    OLD.attach(&mut shard, FAR);
    assert_eq!(shard.stream_of(FAR), Some(OLD.stream));
    let demoted = Gateway { role: "reader", ..OLD };
    assert!(!demoted.may_read(&shard, FAR));
    demoted.open(&mut shard);
    assert_eq!(shard.stream_of(FAR), None);
    assert_ne!(demoted.attach(&mut shard, FAR), "");
}

#[test]
fn a_connector_keeps_its_devices_when_it_is_enrolled_in_edge() {
    let mut shard = pumps();
    shard.bind(giving(FAR, OLD));
    OLD.attach(&mut shard, FAR);
    let enrolled = Gateway { stream: 2, client: "client:edge-old", ..OLD };
    for other in [Gateway { client: "client:edge-new", ..enrolled }, Gateway { district: "c", ..enrolled }] {
        assert_eq!(other.claim(&mut shard, FAR), BindingState::Refused, "{other:?}");
    }
    assert_eq!(enrolled.claim(&mut shard, FAR), BindingState::Refused, "the old process has to stop first");
    OLD.close(&mut shard);
    assert_eq!(enrolled.claim(&mut shard, FAR), BindingState::Done);
    assert_eq!(shard.binding_of(FAR).unwrap().owner(), enrolled.owner());
    assert_eq!(enrolled.attach(&mut shard, FAR), "");
    assert_ne!(OLD.attach(&mut shard, FAR), "");
    assert_eq!(shard.stream_of(FAR), Some(enrolled.stream));
}

#[test]
fn a_first_binding_needs_an_engineer_and_a_change_also_an_operator() {
    let mut shard = pumps();
    assert_eq!(shard.bind_as(&["operator"], giving(PUMP, OLD)), BindingState::Refused);
    for _ in 0..2 {
        assert_eq!(shard.bind_as(&["engineer"], giving(PUMP, OLD)), BindingState::Done);
    }
    let readdressing = changing(BindingAction::Bind, PUMP, OLD.binding());
    let removal = changing(BindingAction::Bind, PUMP, ConnectorBinding::default());
    for change in [readdressing, giving(PUMP, NEW), removal] {
        let before = shard.binding_of(PUMP);
        for roles in [&["engineer"][..], &["operator"], &["engineer", "vendor"]] {
            assert_eq!(shard.bind_as(roles, change.clone()), BindingState::Refused, "{roles:?}");
        }
        assert_eq!(shard.binding_of(PUMP), before);
        assert_eq!(shard.bind_as(&["engineer", "operator"], change), BindingState::Done);
        assert_ne!(shard.binding_of(PUMP), before);
    }
}

#[test]
fn a_first_binding_that_takes_a_device_from_its_gateway_counts_as_a_change() {
    let mut shard = pumps();
    VENDOR.attach(&mut shard, PUMP);
    let confirmed = ChangeBindings { confirmed: true, ..giving(PUMP, OLD) };
    assert_eq!(shard.bind_as(&["engineer"], confirmed.clone()), BindingState::Refused);
    assert_eq!(shard.bind_as(&["engineer", "operator"], giving(PUMP, OLD)), BindingState::Unconfirmed);
    assert_eq!(shard.bind_as(&["engineer", "operator"], confirmed), BindingState::Done);
    assert_eq!(shard.stream_of(PUMP), None);
}

#[test]
fn the_new_connector_gets_a_held_device_only_when_the_old_one_has_yielded_it() {
    let mut shard = served();
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    assert_eq!(shard.bind(giving(PUMP, NEW)), BindingState::Waiting);
    assert_eq!(shard.binding_revision(), 1);
    NEW.give_up(&mut shard, PUMP);
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Done);
    assert_eq!(shard.bind(giving(PUMP, NEW)), BindingState::Waiting);
    assert_ne!(NEW.attach(&mut shard, PUMP), "");
    assert_eq!(shard.stream_of(PUMP), Some(OLD.stream));

    OLD.give_up(&mut shard, PUMP);
    assert_eq!((shard.binding_of(PUMP), shard.stream_of(PUMP)), (Some(NEW.binding()), None));
    assert_eq!(shard.binding_revision(), 2);
    assert_eq!(shard.bind(giving(PUMP, NEW)), BindingState::Done);
    assert_ne!(OLD.attach(&mut shard, PUMP), "");
    assert_eq!(NEW.attach(&mut shard, PUMP), "");
    assert_eq!(sent(&shard), [(80.0, false)], "the hold continues without a release");
}

#[test]
fn binding_a_device_to_its_present_connector_withdraws_a_handover() {
    let mut shard = served();
    assert_eq!(shard.bind(giving(PUMP, NEW)), BindingState::Waiting);
    assert_eq!(shard.bind(giving(PUMP, OLD)), BindingState::Done);
    OLD.give_up(&mut shard, PUMP);
    assert_eq!((shard.binding_of(PUMP), shard.stream_of(PUMP)), (Some(OLD.binding()), Some(OLD.stream)));
}

#[test]
fn a_disconnected_connector_loses_a_device_after_a_confirmation_and_can_learn_of_that() {
    let mut shard = pumps();
    shard.bind(giving(FAR, OLD));
    OLD.attach(&mut shard, FAR);
    OLD.close(&mut shard);
    assert_eq!(shard.bind(giving(FAR, NEW)), BindingState::Unconfirmed);
    assert!(shard.facts.facts.is_empty());
    assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..giving(FAR, NEW) }), BindingState::Done);
    assert_eq!(NEW.attach(&mut shard, FAR), "");

    assert_ne!(OLD.attach(&mut shard, FAR), "");
    let rights = OLD.rights();
    let filter = message::TwinFilter { connector: OLD.name.into(), ..Default::default() };
    assert_eq!(filtered(&Reader { rights: &rights, ..shard.reader() }, filter).len(), 1);
    OLD.give_up(&mut shard, FAR);
    assert_eq!(shard.binding_of(FAR), Some(NEW.owner()));
    assert!(!OLD.may_read(&shard, FAR));
}

#[test]
fn a_connector_can_learn_of_its_loss_however_often_the_device_changes_hands() {
    let third = Gateway { stream: 4, client: "client:third", name: "a/third", ..OLD };
    let mut shard = pumps();
    shard.bind(giving(FAR, OLD));
    OLD.attach(&mut shard, FAR);
    shard.bind(ChangeBindings { confirmed: true, ..giving(FAR, NEW) });
    NEW.attach(&mut shard, FAR);
    assert_eq!(shard.bind(giving(FAR, third)), BindingState::Waiting);
    NEW.give_up(&mut shard, FAR);
    assert!(OLD.may_read(&shard, FAR) && !NEW.may_read(&shard, FAR));

    shard.bind(ChangeBindings { confirmed: true, ..giving(FAR, OLD) });
    assert_eq!(shard.binding_of(FAR).unwrap().previous, [OLD.owner(), third.owner()]);
    let revision = shard.binding_revision();
    OLD.give_up(&mut shard, FAR);
    assert_eq!(shard.binding_of(FAR), Some(ConnectorBinding { previous: vec![third.owner()], ..OLD.owner() }));
    assert!(shard.binding_revision() > revision, "the connector has to attach the device again");
}

#[test]
fn a_held_device_goes_only_to_a_connector_that_can_continue_the_hold() {
    let mut shard = served();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { protocol: "modbus".into(), ..at(ADDRESS) });
    let unfit = [
        giving_to(ConnectorStatus::Stopped, "modbus"),
        giving_to(ConnectorStatus::CannotHandBack, "modbus"),
        giving_to(ConnectorStatus::Ready, "mqtt"),
        changing(BindingAction::Bind, PUMP, ConnectorBinding { address: "other".into(), ..NEW.owner() }),
    ];
    for change in &unfit {
        assert_eq!(shard.bind(ChangeBindings { dry_run: true, ..change.clone() }), BindingState::Waiting);
    }
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    for change in unfit {
        assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..change }), BindingState::Refused);
    }
    assert_eq!(shard.bind(giving_to(ConnectorStatus::Ready, "modbus")), BindingState::Waiting);
}

#[test]
fn the_outcome_warns_of_a_connector_that_speaks_another_protocol() {
    let mut shard = served();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { protocol: "modbus".into(), ..at(ADDRESS) });
    let warnings = ["modbus", "", "mqtt"].map(|protocol| {
        let change = giving_to(ConnectorStatus::Ready, protocol);
        outcome(shard.ask(Request::ChangeBindings(change))).warning
    });
    assert_eq!(warnings, ["", "", "`a/new` speaks mqtt instead of modbus; check that it can serve such a device"]);
}

#[test]
fn a_release_that_is_still_open_goes_to_another_protocol_only_after_a_confirmation() {
    let mut shard = served();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { protocol: "modbus".into(), ..at(ADDRESS) });
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    shard.patch(release(PUMP, Priority::Operator));
    let change = giving_to(ConnectorStatus::Ready, "mqtt");
    assert_eq!(shard.bind(change.clone()), BindingState::Refused);
    assert_eq!(shard.bind(ChangeBindings { confirmed: true, ..change }), BindingState::Done);
}

#[test]
fn a_device_that_takes_no_orders_changes_its_connector_at_once() {
    let mut shard = Shard::with("waste_container", &["a/bin"]);
    OLD.claim(&mut shard, "a/bin");
    assert_eq!(OLD.attach(&mut shard, "a/bin"), "");
    assert_eq!(shard.bind(giving("a/bin", NEW)), BindingState::Done);
    assert_eq!(shard.stream_of("a/bin"), None);
}

#[test]
fn a_dry_run_a_mistyped_connector_and_the_removal_from_a_running_one_change_nothing() {
    let mut shard = served();
    let removal = changing(BindingAction::Bind, PUMP, ConnectorBinding::default());
    for (change, state) in [
        (ChangeBindings { dry_run: true, ..giving(PUMP, NEW) }, BindingState::Waiting),
        (giving_to(ConnectorStatus::Unknown, ""), BindingState::Refused),
        (removal.clone(), BindingState::Refused),
    ] {
        assert_eq!(shard.bind(change), state);
        assert!(shard.facts.facts.is_empty());
    }
    OLD.close(&mut shard);
    assert_eq!(shard.bind(removal), BindingState::Done);
    assert_eq!(VENDOR.attach(&mut shard, PUMP), "");
}

#[test]
fn an_exchange_changes_the_address_also_during_a_handover() {
    let mut shard = served();
    shard.bind(giving(PUMP, NEW));
    let revision = shard.binding_revision();
    shard.ask(exchange(PUMP, "spare"));
    assert_eq!(shard.binding_of(PUMP).unwrap().address, "spare");
    assert!(shard.binding_revision() > revision);
    OLD.give_up(&mut shard, PUMP);
    let binding = shard.binding_of(PUMP).unwrap();
    assert_eq!((binding.owner(), binding.address.as_str()), (NEW.owner(), "spare"));
    assert_eq!(binding.earlier_addresses[0].address, ADDRESS);
}

#[test]
fn an_exchange_states_the_id_of_a_device_that_is_only_named_after_its_sensor() {
    let (name, id) = ("a/24e124713d320002", "24e124713d320002");
    let mut shard = Shard::with("waste_container", &[name]);
    assert!(matches!(shard.ask(exchange(name, id)), Reply::Done(_)));
    let sensor = shard.state.device_named(name).unwrap().sensor().unwrap();
    assert_eq!((sensor.id.as_str(), sensor.former_ids.len()), (id, 0));
    shard.ask(exchange(name, id));
    assert!(shard.facts.facts.is_empty(), "a repeat changes nothing");
}

#[test]
fn an_address_follows_its_label_and_no_other() {
    let mut shard = Shard::new();
    let mut pump = labelled(PUMP, "pump", "serial", "one");
    shard.register([pump.clone()]);
    let claimed = ConnectorBinding { address_label: "serial".into(), ..at("ONE") };
    OLD.state(&mut shard, BindingAction::Claim, PUMP, claimed);
    for (label, address, revision) in [("street", "ONE", 0), ("serial", "two", 1)] {
        pump.labels.insert(label.into(), "two".into());
        shard.register([pump.clone()]);
        let binding = shard.binding_of(PUMP).unwrap();
        assert_eq!((binding.owner(), binding.address.as_str()), (OLD.owner(), address));
        assert_eq!(shard.binding_revision(), revision);
    }
}

#[test]
fn a_silent_device_follows_a_dev_eui_that_it_gets_later_until_that_is_removed() {
    const EUI: &str = "24e124713d320001";
    let mut shard = pumps();
    OLD.state(&mut shard, BindingAction::Claim, PUMP, ConnectorBinding { address_label: "id".into(), ..at("pump") });
    for (registration, address) in [(labelled(PUMP, "pump", "dev_eui", EUI), EUI), (device(PUMP, "pump"), "")] {
        shard.register([registration]);
        assert_eq!(shard.binding_of(PUMP).unwrap().address, address);
    }
}

#[test]
fn a_new_twin_with_another_dev_eui_does_not_take_over_the_release_of_a_retired_one() {
    for (eui, inherited) in [("24E124713D320001", 1), ("24e124713d320002", 0)] {
        let mut shard = Shard::new().with_ids();
        shard.register([labelled(PUMP, "pump", "dev_eui", "24e124713d320001")]);
        OLD.attach(&mut shard, PUMP);
        shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
        shard.ask(retire(PUMP));
        shard.register([labelled(PUMP, "pump", "dev_eui", eui)]);
        assert_eq!(shard.state.device_named(PUMP).unwrap().releases().len(), inherited);
        assert_eq!(shard.state.all_handed_back().count(), 1 - inherited);
    }
}

#[test]
fn a_rename_keeps_the_binding_and_the_stream() {
    let mut shard = served().with_ids();
    shard.rename(PUMP, "a/booster");
    assert_eq!((shard.binding_of("a/booster"), shard.stream_of("a/booster")), (Some(OLD.binding()), Some(OLD.stream)));
    assert!(NEW.attach(&mut shard, PUMP).contains("is bound to"));
}

#[test]
fn a_connector_follows_its_device_through_districts_outside_of_its_role() {
    let mut first = served();
    let mut second = Shard::new();
    let mut third = Shard::new();
    relocate(&mut first, PUMP, &mut second, FAR);
    relocate(&mut second, FAR, &mut third, "c/pump");
    let new_name = |gateway: Gateway| match gateway.read(&second, FAR) {
        Reply::Failure(failure) => failure.moved.map(|moved| moved.to),
        other => panic!("{other:?}"),
    };
    assert_eq!([OLD, NEW].map(new_name), [Some("c/pump".to_owned()), None]);
    assert_eq!((third.binding_of("c/pump"), third.binding_revision()), (Some(OLD.binding()), 1));
    assert!(Gateway { district: "c", ..NEW }.attach(&mut third, "c/pump").contains("is bound to"));
    assert_eq!(OLD.attach(&mut third, "c/pump"), "");
}

#[test]
fn a_snapshot_keeps_a_handover_the_revision_and_what_a_stream_has_stated() {
    let mut shard = served();
    OLD.state(&mut shard, BindingAction::Declare, PUMP, ConnectorBinding { points: vec![7], ..Default::default() });
    shard.bind(giving(PUMP, NEW));
    let stream = |shard: &Shard| {
        let stream = shard.state.stream(StreamId(OLD.stream)).unwrap();
        (stream.gateway.to_string(), stream.is_connector, stream.rights().gateway_client.clone())
    };
    shard.restart();
    let expected = ConnectorBinding { points: vec![7], next: Some(Box::new(NEW.binding())), ..OLD.binding() };
    assert_eq!((shard.binding_of(PUMP), shard.binding_revision()), (Some(expected), 1));
    assert_eq!(stream(&shard), (OLD.name.to_owned(), true, OLD.client.to_owned()));
}

#[test]
fn after_an_upgrade_a_connector_claims_what_only_its_client_has_served() {
    let mut shard = Shard::with("pump", &[PUMP, "a/shared"]);
    // Releases before 0.3.0 stored no names of streams.
    let [old, vendor] = [OLD, VENDOR].map(|gateway| Gateway { name: "", is_connector: false, ..gateway });
    old.attach(&mut shard, PUMP);
    old.attach(&mut shard, "a/shared");
    vendor.attach(&mut shard, "a/shared");
    old.close(&mut shard);
    assert_eq!(OLD.claim(&mut shard, PUMP), BindingState::Done);
    assert_eq!(OLD.claim(&mut shard, "a/shared"), BindingState::Contested);
    assert_eq!(shard.stream_of("a/shared"), Some(VENDOR.stream));
}

#[test]
fn two_gateways_of_an_unbound_plant_are_named_in_an_alarm_until_it_is_bound() {
    let mut shard = pumps();
    VENDOR.attach(&mut shard, PUMP);
    OLD.attach(&mut shard, PUMP);
    let [conflict] = &conflicts(&shard)[..] else { panic!("{:?}", found(&shard)) };
    assert!([PUMP, OLD.name, VENDOR.client].iter().all(|name| conflict.contains(name)), "{conflict}");
    shard.bind(ChangeBindings { confirmed: true, ..giving(PUMP, OLD) });
    assert_eq!(conflicts(&shard), [""; 0]);
    assert_eq!(shard.stream_of(PUMP), Some(OLD.stream));
}

#[test]
fn two_connectors_that_write_to_one_point_are_named_in_an_alarm() {
    let mut shard = served();
    let rival = Some(Box::new(message::Rival { device: FAR.into(), connector: "b/other".into() }));
    let with_rival = ConnectorBinding { rival, ..Default::default() };
    assert_eq!(NEW.state(&mut shard, BindingAction::NameRivals, PUMP, with_rival.clone()), BindingState::Refused);
    OLD.state(&mut shard, BindingAction::NameRivals, PUMP, with_rival);
    let [conflict] = &conflicts(&shard)[..] else { panic!("{:?}", found(&shard)) };
    assert!([PUMP, FAR, OLD.name, "b/other"].iter().all(|name| conflict.contains(name)), "{conflict}");
    OLD.state(&mut shard, BindingAction::NameRivals, PUMP, ConnectorBinding::default());
    assert_eq!(conflicts(&shard), [""; 0]);
}
