//! Checks the indirect ways to redirect, end or start the steering of a plant. Each needs the same rights as steering it.
//!
//! These are the changes for which the role `engineer` alone would otherwise be enough:
//!
//! - **Its address.** Once a device is bound, a new address needs an operator. Before that, any label may turn out to
//!   choose its equipment, so such a change needs an operator while a person holds the device.
//! - **Its place.** A retirement or a move ends what operators have arranged for the device, or takes it out of their
//!   scope. A label can add it to a schedule, or remove it from one.
//! - **Its connector**, which stops when its own twin is retired. That twin's shard may not have the connector's devices.
//! - **Its kind**, whose limits, interlocks and safe state apply to every hold.
//!
//! Deliberately not here: the modes and settings of services, whose values never outrank those of a person.
//! [`super::connectors`] has the right to the connector that an address needs too.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use kvarter_access::{Permission, Rights};
use kvarter_control::kinds::Connector;
use kvarter_control::{Identity, Kind as _};
use kvarter_conventions::{district_of_short, sensor_key};
use kvarter_schedule::Document;

use super::connectors::{changes_address_label, gets_orders_at_id};
use super::{Authorization, forbidden};
use crate::message::{DeviceRegistration, ExchangeSensor, Failure, ShardRequest, shard_request::Request};
use crate::{Attribute, CITY, Catalog, Class, DesiredValue, Kind, TwinRef, scheduler};

const REMEDY: &str = "ask an operator, or an admin for `kvarter role grant operator`";

/// The schedules that can select the devices of one request. They are parsed when they are first needed.
#[derive(Default)]
pub(super) struct Schedules {
    of_city: OnceCell<Vec<Document>>,
    by_district: RefCell<BTreeMap<String, Vec<Document>>>,
}

impl Authorization<'_> {
    /// `action` is worded so that the device's name can follow it.
    fn require_control(self, twin: TwinRef<'_>, action: &str) -> Result<(), Failure> {
        if self.rights.may_control(twin.access_target()) {
            return Ok(());
        }
        Err(forbidden(format!(
            "{action} `{}` can change how it is controlled, and needs both the roles `engineer` and `operator` for it: \
             {REMEDY}",
            twin.name()
        )))
    }

    /// Checks that the caller may take a device from its connector, or give it another address.
    pub(crate) fn check_rebinding(self, name: &str) -> Result<(), Failure> {
        self.require_control(self.twin(name, Permission::Read)?, "changing the binding of")
    }

    /// Checks that the caller may retire or move a device, as `action` says.
    pub(crate) fn check_removal(self, twin: TwinRef<'_>, action: &str) -> Result<(), Failure> {
        if twin.kind() == Connector::NAME && !self.rights.may_control(twin.access_target()) {
            return Err(forbidden(format!(
                "{action} the connector `{}` can end the control of its devices, and needs both the roles `engineer` and \
                 `operator` for it: {REMEDY}",
                twin.name()
            )));
        }
        let Some(kind) = self.catalog.kind(twin.kind()).filter(|kind| kind.is_plant()) else { return Ok(()) };
        let is_scheduled = twin.desired_values().iter().any(DesiredValue::is_of_schedule);
        let is_exempt = twin.availability().is_some_and(|availability| !availability.exempt_from.is_empty());
        if twin.is_held_by_person(kind) || is_scheduled || is_exempt || twin.is_out_of_service() {
            return self.require_control(twin, action);
        }
        Ok(())
    }

    /// Checks a change of one of the [`super::ADDRESS_PROPERTIES`].
    pub(super) fn check_address_property(self, twin: TwinRef<'_>, kind: &Kind, property: &str) -> Result<(), Failure> {
        if kind.is_plant() && (twin.binding().is_some() || twin.is_held_by_person(kind)) {
            self.require_control(twin, &format!("changing `{property}` of"))?;
        }
        self.check_connectors_of(twin)
    }

    /// Checks the labels and the route with which a known device is registered again.
    pub(super) fn check_description(
        self,
        twin: TwinRef<'_>,
        kind: &Kind,
        device: &DeviceRegistration,
        schedules: &Schedules,
    ) -> Result<(), Failure> {
        if !twin.is_redescribed_by(device) {
            return Ok(());
        }
        if kind.is_plant() && !self.rights.may_control(twin.access_target()) {
            let has_address = twin.binding().is_some_and(|binding| !binding.address.is_empty());
            let redirects = has_address && changes_address_label(twin, kind, &device.labels);
            let may_redirect = twin.awaits_address() && twin.is_held_by_person(kind);
            if redirects || may_redirect || self.changes_schedules(twin, &device.labels, schedules) {
                self.require_control(twin, "changing the labels or the route of")?;
            }
        }
        self.check_address_labels(twin, kind, &device.labels)
    }

    /// Checks an exchange, whose new id becomes the device's address. A connector that only reads needs no further right.
    pub(super) fn check_exchange(self, exchange: &ExchangeSensor) -> Result<(), Failure> {
        let twin = self.twin(&exchange.name, Permission::Configure)?;
        let Some(kind) = self.catalog.kind(twin.kind()).filter(|kind| kind.is_plant()) else { return Ok(()) };
        let present = twin.binding().map_or(twin.sensor_id(), |binding| binding.address.as_str());
        if exchange.sensor_id.is_empty() || sensor_key(&exchange.sensor_id) == sensor_key(present) {
            return Ok(());
        }
        let gets_orders = gets_orders_at_id(twin, kind);
        if (gets_orders && !present.is_empty()) || (twin.awaits_address() && twin.is_held_by_person(kind)) {
            self.require_control(twin, "exchanging the hardware of")?;
        }
        if gets_orders { self.check_connectors_of(twin) } else { Ok(()) }
    }

    /// Whether a schedule selects the device either with its present labels or with the new ones only.
    fn changes_schedules(self, twin: TwinRef<'_>, labels: &BTreeMap<String, String>, schedules: &Schedules) -> bool {
        let before = twin.identity();
        let after = Identity { labels, ..twin.identity() };
        let differs_in = |district: &str, documents: &[Document]| {
            documents.iter().any(|document| document.selects(district, &before) != document.selects(district, &after))
        };
        let district = district_of_short(twin.name());
        let mut by_district = schedules.by_district.borrow_mut();
        let read = || scheduler::documents_of(self.state, self.catalog, district);
        let parse = || self.city_schedules.iter().filter_map(|text| Document::parse(text).ok()).collect();
        differs_in(district, by_district.entry(district.to_owned()).or_insert_with(read))
            || differs_in(CITY, schedules.of_city.get_or_init(parse))
    }
}

/// Whether the check of `request` needs the schedules of the district `city`, which may be in another shard.
pub(crate) fn needs_city_schedules(request: &ShardRequest, catalog: &Catalog) -> bool {
    let is_plant = |device: &DeviceRegistration| catalog.kind(&device.kind).is_some_and(|kind| kind.is_plant());
    let may_relabel_plants = match &request.request {
        Some(Request::RegisterDevices(register)) => register.devices.iter().any(is_plant),
        Some(Request::CheckRegistrations(check)) => check.devices.iter().any(is_plant),
        Some(Request::UndoImport(_)) => true,
        _ => false,
    };
    let rights = request.rights();
    may_relabel_plants
        && rights.allows_somewhere(Permission::Configure)
        && !rights.without_vendor().allows_for_all_twins(Permission::Steer)
}

/// Checks that the caller may replace the kind `old`, which has devices, by `new`.
pub(crate) fn check_kind_change(rights: &Rights, old: &Kind, new: &Kind) -> Result<(), Failure> {
    let may_control = rights.without_vendor().allows_for_kind(Permission::Steer, &old.name);
    match changed_steering(old, new) {
        Some(item) if old.class == Class::Device && !may_control => Err(forbidden(format!(
            "changing `{item}` of the kind `{}` can change how its devices are controlled, and needs both the roles \
             `engineer` and `operator` for all of them: {REMEDY}",
            old.name
        ))),
        _ => Ok(()),
    }
}

/// Returns the first item of a kind whose change could give a device other orders. New attributes and commands cannot.
fn changed_steering<'k>(old: &'k Kind, new: &Kind) -> Option<&'k str> {
    let is_in_interlock = |was: &Attribute| old.parsed_interlocks().any(|it| it.condition.attribute == was.number);
    let is_changed = |was: &&Attribute| {
        let steers = was.writable && !was.property;
        (steers || is_in_interlock(was)) && new.attribute(was.number).is_some_and(|is| !has_same_limits(was, is))
    };
    let changed_attribute = old.attributes.iter().find(is_changed).map(|was| was.name.as_str());
    let mut commands = old.commands.iter();
    let changed_command =
        commands.find(|was| new.command(&was.name).is_some_and(|is| is.sets != was.sets || is.hold_s != was.hold_s));
    let fields = [
        ("safe_state", old.safe_state != new.safe_state),
        ("safe_after_s", old.safe_after_s != new.safe_after_s),
        ("interlocks", old.interlocks != new.interlocks),
    ];
    let changed_field = fields.into_iter().find(|(_, is_changed)| *is_changed).map(|(field, _)| field);
    changed_field.or(changed_attribute).or(changed_command.map(|was| was.name.as_str()))
}

fn has_same_limits(was: &Attribute, is: &Attribute) -> bool {
    let numbers = |it: &Attribute| [it.minimum, it.maximum, Some(it.tolerance), Some(it.change_max)];
    numbers(was) == numbers(is)
        && was.change_interval_s == is.change_interval_s
        && was.plausible == is.plausible
        && was.property == is.property
        && was.derived == is.derived
        && was.personal_days == is.personal_days
}
