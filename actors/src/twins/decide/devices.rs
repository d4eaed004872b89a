//! Registers, retires and counts twins: those of devices, and records, which have no device (such as alarms).

use kvarter_access::{ORDER_KIND, Rights};
use kvarter_control::message::value::Kind as Content;
use kvarter_conventions::time::{DAY_US, to_micros};
use kvarter_conventions::{DeviceName, KNOWN_AS_LABEL, district_of_short};
use kvarter_model::{DeviceSettings, LabelLimits, SettingFormat};
use kvarter_schedule::SilentHours;

use crate::kind::{Class, Kind};
use crate::message::{self, Failure, FailureReason, fact, shard_reply::Reply};
use crate::records::charging_records::{Usage, is_session};
use crate::records::rules::RecordWrite;
use crate::twins::authorization::changed_address_property;
use crate::twins::decide::retirement::LastOrders;
use crate::twins::decide::{Decider, Effect, sensors};
use crate::twins::setting;
use crate::twins::state::CommandState;
use crate::{Description, DeviceNumber, TwinRef};

/// Maximum number of devices in one registration request.
const DEVICES_MAX: usize = 1_000;

const REGISTERED: u32 = 1;
const UNCHANGED: u32 = 2;
const REJECTED: u32 = 3;

/// The settings that a twin has after a registration that states `changes`.
fn merged_settings(
    changes: &DeviceSettings,
    kind: &Kind,
    known: Option<TwinRef<'_>>,
) -> Result<DeviceSettings, String> {
    let mut settings = known.map(|known| known.description().settings).unwrap_or_default();
    for (setting, mut value) in changes.iter() {
        if let (SettingFormat::Hours, Some(Content::Text(typed))) = (setting.format, &value.kind) {
            let hours = SilentHours::normalise(typed)?;
            value.kind = (!hours.is_empty()).then_some(Content::Text(hours));
        }
        setting.check(&value, kind)?;
        settings.set(setting, value.kind.is_some().then_some(value));
    }
    Ok(settings)
}

/// Completes the `description` of a registration with what the twin has and the registration leaves out.
fn keep_omitted(description: &mut Description, kind: &Kind, known: Option<TwinRef<'_>>) -> Result<(), String> {
    let title = description.title.take().or_else(|| known?.description().title);
    description.title = title.filter(|title| !title.is_empty());
    let route = description.route.take().or_else(|| known?.description().route);
    description.route = route.filter(|route| !route.gateway.is_empty());
    description.settings = merged_settings(&description.settings, kind, known)?;
    description.availability = known.and_then(|known| known.description().availability);
    description.binding = known.and_then(|known| known.description().binding);
    description.claimants = known.and_then(|known| known.description().claimants);
    Ok(())
}

/// Whether this registration states something new by which a connector may find the device's equipment.
fn may_choose_equipment(device: &message::DeviceRegistration, kind: &Kind, known: Option<TwinRef<'_>>) -> bool {
    let is_redescribed = match known {
        Some(known) => known.is_redescribed_by(device),
        None => !device.labels.is_empty() || device.route.is_some(),
    };
    is_redescribed || changed_address_property(known, kind, device).is_some()
}

impl Decider<'_> {
    pub(super) fn register_devices(
        &mut self,
        request: &message::RegisterDevices,
        rights: &Rights,
    ) -> Result<Reply, Failure> {
        let outcomes = self.register_all(request, rights, self.limits.district_devices_max)?;
        Ok(Reply::DevicesRegistered(message::DevicesRegistered { outcomes }))
    }

    /// Finds the devices that [`Self::register_devices`] would reject, by registering them in a decider that is discarded.
    ///
    /// The districts' capacity is left out. It concerns a list as a whole, of which a request may be only a part.
    pub(super) fn check_registrations(
        &self,
        request: &message::CheckRegistrations,
        rights: &Rights,
    ) -> Result<Reply, Failure> {
        let request = message::RegisterDevices { devices: request.devices.clone(), ..Default::default() };
        let outcomes = self.fork().register_all(&request, rights, u32::MAX)?;
        let rejected = request.devices.into_iter().zip(outcomes).filter(|(_, it)| it.outcome == REJECTED);
        let refusals = rejected.map(|(device, message::RegistrationOutcome { error, is_denial, moved, .. })| {
            let reason = if is_denial { FailureReason::Forbidden } else { FailureReason::Conflict };
            (device.name, Failure { is_denial, moved, ..Failure::new(reason, error) })
        });
        Ok(Reply::RegistrationsChecked(message::RegistrationsChecked { refusals: refusals.collect() }))
    }

    /// Returns the outcomes in the order of the request. `limit` is as in [`Self::register_device`].
    fn register_all(
        &mut self,
        request: &message::RegisterDevices,
        rights: &Rights,
        limit: u32,
    ) -> Result<Vec<message::RegistrationOutcome>, Failure> {
        if request.devices.len() > DEVICES_MAX {
            let text = format!("{} devices in one request, at most {DEVICES_MAX} are allowed", request.devices.len());
            return Err(Failure::invalid("devices", text));
        }
        let request = self.with_kept_declarations(self.with_kept_tags(request));
        let permitted = self.authorization(rights).check_registrations(&request.devices);
        let accepted = request.devices.iter().zip(&permitted).filter(|(_, permitted)| permitted.is_ok());
        let accepted = accepted.map(|(device, _)| device);
        if request.create_only {
            accepted.clone().try_for_each(|device| self.check_replaces_nothing(device))?;
        }
        let list = request.list.as_ref();
        if let Some(list) = list {
            self.check_list(list)?;
        }
        self.retire_discarded(accepted);
        let recording = list.map(|list| (list, self.scratch.clone()));
        let outcomes = request
            .devices
            .iter()
            .zip(permitted)
            .map(|(device, permitted)| self.register_if(device, permitted, limit, rights));
        let outcomes: Vec<_> = outcomes.collect();
        if let Some((list, before)) = recording {
            let changed = request.devices.iter().zip(&outcomes).filter(|(_, it)| it.outcome == REGISTERED);
            let names: Vec<_> = changed.map(|(device, _)| device.name.as_str()).collect();
            self.record_list(list, &names, &before);
        }
        Ok(outcomes)
    }

    /// Fails with `CONFLICT` if the registration would replace an existing twin. It may repeat the twin's current
    /// properties, or replace a twin with a closed status, such as a finished work order.
    fn check_replaces_nothing(&self, device: &message::DeviceRegistration) -> Result<(), Failure> {
        let Some(known) = self.scratch.device_named(&device.name) else { return Ok(()) };
        let Some(kind) = self.catalog.kind(known.kind()) else { return Ok(()) };
        let is_repeated = self.property_changes(kind, device, Some(known)).is_ok_and(|changes| changes.is_empty());
        if is_repeated || setting::is_closed(kind, known) {
            return Ok(());
        }
        Err(Failure::new(FailureReason::Conflict, format!("`{}` exists: choose another name", device.name)))
    }

    fn register_if(
        &mut self,
        device: &message::DeviceRegistration,
        permitted: Result<(), Failure>,
        limit: u32,
        rights: &Rights,
    ) -> message::RegistrationOutcome {
        if let Err(Failure { message: error, is_denial, moved, .. }) = permitted {
            return message::RegistrationOutcome { outcome: REJECTED, error, is_denial, moved, reuses_name: false };
        }
        let had_bearer =
            |record: &message::NameRecord| !record.retired.is_empty() || !record.earlier_destinations.is_empty();
        let is_new = self.scratch.device_named(&device.name).is_none();
        let reuses_name = is_new && self.scratch.name_record(&device.name).is_some_and(had_bearer);
        match self.check_declaration(device).and_then(|()| self.register_as(device, limit, rights)) {
            Ok(outcome) => message::RegistrationOutcome { outcome, reuses_name, ..Default::default() },
            Err(error) => message::RegistrationOutcome { outcome: REJECTED, error, ..Default::default() },
        }
    }

    /// Registers a device, or updates an existing one, for example its location, labels or properties. The kind never
    /// changes. `limit` is the district's maximum number of twins of the same class (devices, or records such as
    /// alarms).
    pub(super) fn register_device(&mut self, device: &message::DeviceRegistration, limit: u32) -> Result<u32, String> {
        self.register_as(device, limit, Rights::unrestricted())
    }

    /// Like [`Self::register_device`], for a description whose author has `rights`.
    fn register_as(
        &mut self,
        device: &message::DeviceRegistration,
        limit: u32,
        rights: &Rights,
    ) -> Result<u32, String> {
        let name = DeviceName::from_short(&device.name).map_err(|error| error.to_string())?;
        let kind = self.catalog.current(&device.kind);
        let kind = kind.ok_or_else(|| format!("kind `{}` is not in the catalog", device.kind))?;
        if kind.class == Class::Service {
            return Err(format!("`{}` is a service: it registers itself", device.kind));
        }
        let known = self.scratch.device_named(&device.name);
        if let Some(known) = known.filter(|known| known.kind() != device.kind) {
            return Err(format!(
                "device `{}` is registered as a {}, not as a {}",
                device.name,
                known.kind(),
                device.kind
            ));
        }
        self.records().check_caller(kind).map_err(|failure| failure.message)?;
        // If an order (a command to many devices) is started again, its record must not be reset.
        if kind.name == ORDER_KIND && known.is_some() {
            return Ok(UNCHANGED);
        }
        let write = RecordWrite::of_registration(kind, device, known);
        self.records().check_content(&write)?;
        let mut description = device.description();
        let has_copied_labels = kvarter_access::is_about_devices(&kind.name);
        let label_limits = if has_copied_labels { LabelLimits::COPIED } else { LabelLimits::CHOSEN };
        description.check(label_limits)?;
        description.sensor = known.and_then(|known| known.description().sensor);
        sensors::check_label(&description)?;
        if let (Some(known), Some(label)) = (known, device.labels.get(KNOWN_AS_LABEL)) {
            check_known_as(known, label)?;
        }
        known.map_or(Ok(()), |known| super::bindings::check_registration(known, kind, device))?;
        keep_omitted(&mut description, kind, known)?;
        if may_choose_equipment(device, kind, known) {
            self.restrict_claimants(&mut description, kind, rights);
        }
        let mut changes = self.property_changes(kind, device, known)?;
        let is_described = known.is_some_and(|known| known.description() == description);
        if is_described && changes.is_empty() {
            return Ok(UNCHANGED);
        }
        let write = write.changing(&changes.set, &changes.ended, !is_described);
        let also_ended = self.records().check_change(&write).map_err(|failure| failure.message)?;
        changes.ended.extend(also_ended);
        let is_new = known.is_none();
        let earlier_labels = known.map(|known| known.description().labels).unwrap_or_default();
        let number = match known {
            Some(known) => known.number().0,
            None if self.scratch.has_former_names(&device.name) => {
                return Err(format!(
                    "gateways of a retired device are led to `{0}`: choose another name, or stop them and run \
                     `kvarter twin retire {0} --free-name`",
                    device.name
                ));
            }
            None => self.next_number(&name, kind, limit)?,
        };
        if !is_described {
            self.push(fact::Fact::DeviceRegistered(message::DeviceRegistered {
                device: number,
                name: device.name.clone(),
                kind: device.kind.clone(),
                class: kind.class.to_message(),
                ..description.into()
            }));
            self.attach_registered(number, &device.name);
            self.detach_from_foreign_streams(DeviceNumber(number));
            self.follow_address_label(DeviceNumber(number), &earlier_labels);
        }
        if is_new {
            self.prepare_price_choice(DeviceNumber(number));
            self.inherit_releases(DeviceNumber(number), &device.name, kind);
        }
        if !changes.is_empty() {
            self.change_desired(DeviceNumber(number), &changes.set, &changes.ended);
        }
        Ok(REGISTERED)
    }

    pub(super) fn next_number(&self, name: &DeviceName, kind: &Kind, limit: u32) -> Result<u32, String> {
        let Usage { count, limit } = Usage::of_kind(&self.scratch, self.catalog, name.district(), kind, limit);
        if count >= limit {
            let what = match kind.class {
                Class::Record if is_session(kind) => "charging sessions",
                Class::Record => "records",
                Class::Device | Class::Service => "devices",
            };
            return Err(format!("district `{}` has {count} {what} and may have {limit}", name.district()));
        }
        match self.scratch.next_device() {
            u32::MAX => Err("the shard has no device numbers left".to_owned()),
            next => Ok(next),
        }
    }

    pub(super) fn retire_device(&mut self, request: &message::RetireDevice) -> Result<Reply, Failure> {
        let twin = self.scratch.required(&request.name)?;
        self.records().check_retirement(twin)?;
        // Refuse to retire a device that is out of service with a desired value pinned for the repair. Retiring it
        // would make its connector drop that value and return the device to local control.
        if twin.desired_values().iter().any(crate::DesiredValue::is_kept) {
            twin.check_in_service()?;
        }
        if !request.with_holds && self.kind_of(twin).is_ok_and(|kind| twin.is_held_by_person(kind)) {
            let text = format!(
                "`{}` is held, and retiring it ends the hold, which can start a pump: release it first, or confirm that \
                 with `--with-holds`",
                twin.name()
            );
            return Err(Failure::invalid("with_holds", text));
        }
        let number = twin.number();
        let is_service = twin.twin.identity.class == Class::Service;
        let is_bound = twin.binding().is_some();
        if is_service {
            self.release_service(&request.name)?;
        }
        // The device's sender is free for another twin from now on.
        if is_bound {
            self.announce_binding(number);
        }
        let last_orders = self.hand_back_for_retirement(number);
        let position = Some(self.retire_with(number, last_orders));
        if is_service {
            self.reset_safe_states_of(&request.name);
        }
        Ok(Reply::Done(message::Done { position, ..Default::default() }))
    }

    /// Retires a twin and ends its open commands, without handing its device back.
    pub(super) fn retire(&mut self, number: DeviceNumber) -> message::LogPosition {
        self.retire_with(number, LastOrders::default())
    }

    fn retire_with(&mut self, number: DeviceNumber, last_orders: LastOrders) -> message::LogPosition {
        let device = self.scratch.device(number);
        let open: Vec<String> =
            device.iter().flat_map(|device| device.open_commands()).map(|command| command.id.clone()).collect();
        for id in open {
            self.end_command(number, &id, CommandState::Failed, "the device was retired");
        }
        // Normally the next device with this name inherits the gateway streams of the retired one. That does not apply
        // if the twin is retired because its device has moved: the record of the move stores the streams.
        let has_moved = self.scratch.device(number).is_some_and(|twin| self.scratch.departure(twin.name()).is_some());
        let LastOrders { releases, safe_values } = last_orders;
        let twin = self.scratch.device(number).filter(|twin| twin.id().is_some());
        let stale_after_s = twin.map(|twin| twin.own_stale_after_s(self.catalog)).unwrap_or_default();
        let retired = message::DeviceRetired {
            device: number.0,
            until_us: self.name_kept_until_us(),
            keeps_streams: !has_moved,
            keeps_labels: true,
            releases,
            safe_values,
            stale_after_s,
            binding: if has_moved { None } else { self.last_binding(number) },
            references: if has_moved { Default::default() } else { self.last_references(number) },
            properties: if has_moved { Default::default() } else { self.last_properties(number) },
        };
        let position = self.push(fact::Fact::DeviceRetired(retired));
        self.touched.remove(&number);
        self.effects.push(Effect::Retired(number));
        if self.scratch.handed_back(number).is_some() {
            self.effects.push(Effect::Activate(number));
        }
        position
    }

    /// The time until which the shard will remember the name of a twin that is retired now.
    pub(super) fn name_kept_until_us(&self) -> i64 {
        self.now.0.saturating_add(to_micros(self.limits.facts_age_max))
    }

    /// Lets a device keep the labels that `described` replaces, so that the feed knows who has selected it by them.
    pub(super) fn keep_replaced_labels(&self, described: &mut message::DeviceRegistered) {
        let device = self.scratch.device(DeviceNumber(described.device)).filter(|twin| twin.id().is_some());
        let is_relabelled = device.is_some_and(|twin| *twin.labels() != described.labels);
        if is_relabelled && self.catalog.knows(crate::version::STATED_USE_VERSION) {
            described.keeps_labels_since_us.get_or_insert(0);
            described.replaced_references = self.replaced_label_references(described);
        }
    }

    /// Returns when a record (a twin without a device, such as a work order) is due to be retired if it gets a closed
    /// status now.
    pub(super) fn record_kept_until_us(&self, kind: &Kind) -> i64 {
        self.now.0.saturating_add(i64::from(kind.kept_days) * DAY_US)
    }

    /// Like [`Self::end_twin`], but keeps a closed record whose kind's `kept_days` were raised after it was closed. The
    /// time of closing is not stored, so the longer period counts from the record's registration.
    pub(super) fn end_twin_unless_kept_longer(&mut self, number: DeviceNumber) {
        let kept_until_us = self.scratch.device(number).and_then(|record| {
            let kept_days = self.catalog.kind(record.kind())?.kept_days;
            let until_us = record.registered_us().saturating_add(i64::from(kept_days) * DAY_US);
            (until_us > self.confirmed.0).then_some(until_us)
        });
        match kept_until_us {
            Some(until_us) => {
                self.push(fact::Fact::RecordClosed(message::RecordClosed { device: number.0, until_us }));
            }
            None => self.end_twin(number),
        }
    }

    /// Handles a twin whose retention has ended. An active one, such as a finished work order, is retired. For one that
    /// is already retired, the remaining name and kind are deleted.
    pub(super) fn end_twin(&mut self, number: DeviceNumber) {
        if self.scratch.device(number).is_some() {
            self.retire(number);
        } else {
            self.push(fact::Fact::DeviceForgotten(message::DeviceForgotten { device: number.0 }));
        }
    }

    /// Starts the retention period of a record (a twin without a device, such as a work order) when it gets a closed
    /// status. Cancels the period when the record is reopened.
    pub(super) fn keep_record(&mut self, number: DeviceNumber) {
        let Some(record) = self.scratch.device(number).filter(|twin| twin.twin.identity.class == Class::Record) else {
            return;
        };
        let Ok(kind) = self.kind_of(record) else { return };
        let was_closed = record.twin.until_us.is_some();
        let is_closed = setting::is_closed(kind, record);
        if is_closed != was_closed {
            let until_us = if is_closed { self.record_kept_until_us(kind) } else { 0 };
            self.push(fact::Fact::RecordClosed(message::RecordClosed { device: number.0, until_us }));
        }
    }

    /// Counts the devices of a kind, including those registered in the log entry being built. Fails with `CONFLICT` if
    /// the kind is not retired, because the count could then still rise. `retired_or_not` in the request skips that
    /// check.
    pub(super) fn count_devices(&self, request: &message::CountDevices) -> Result<Reply, Failure> {
        let kind = &*request.kind;
        if !request.retired_or_not && self.catalog.kind(kind).is_none_or(|known| !known.is_retired) {
            return Err(Failure::new(FailureReason::Conflict, format!("kind `{kind}` is not retired")));
        }
        let devices = self.scratch.of_kind(kind, DeviceNumber(0)).count() as u64;
        let never_had = self.scratch.header().is_none_or(|header| header.kind_index(kind).is_none());
        Ok(Reply::DevicesCounted(message::DevicesCounted { devices, never_had }))
    }
}

/// Validates the label `known_as`, which chooses the name under which connectors serve a moved device. The label must
/// be a current or former name of the twin, or the district of one, since connectors would silently ignore anything
/// else. It is not checked for a twin that has never moved.
fn check_known_as(twin: TwinRef<'_>, label: &str) -> Result<(), String> {
    if twin.former_names().is_empty() || twin.labels().get(KNOWN_AS_LABEL).is_some_and(|present| present == label) {
        return Ok(());
    }
    let names: Vec<_> = twin.former_names().iter().map(|former| former.name.as_str()).chain([twin.name()]).collect();
    if names.iter().any(|name| *name == label || district_of_short(name) == label) {
        return Ok(());
    }
    Err(format!("the label `{KNOWN_AS_LABEL}` must be one of its names, or the district of one: {}", names.join(", ")))
}
