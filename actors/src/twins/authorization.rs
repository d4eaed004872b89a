//! Checks a caller's permissions for the twins in a request, on the node that answers the request. Pure.
//!
//! A twin that the caller may not read is treated as if it did not exist. Requests about many twins are not refused as
//! a whole: listings omit the unreadable twins, and registrations, attachments and readings are rejected one by one.
//!
//! [`steering`] has the changes that need an operator although they set no value.

mod connectors;
pub(crate) mod formulas;
mod imports;
mod moves;
mod steering;

use std::cell::LazyCell;

use kvarter_access::{Permission, Rights, Role, Target};
use kvarter_control::Kind as _;
use kvarter_control::kinds::Alarm;

pub(crate) use self::connectors::{ADDRESS_PROPERTIES, changed_address_property, connector_districts};
pub use self::connectors::{connector_denial, may_read_new_connector};
use self::steering::Schedules;
pub(crate) use self::steering::{check_kind_change, needs_city_schedules};
use crate::message::{self, Failure, FailureReason, shard_request::Request};
use crate::records::charging_records::is_card_renewal;
use crate::records::rules::{self, RecordWrite};
use crate::twins::external_inputs::kinds_seen_by;
use crate::{Attribute, Catalog, Class, Kind, Priority, ShardState, TwinRef};

/// The attributes of an alarm that people set when they handle it. The other attributes describe the problem.
const ALARM_HANDLING: [&str; 4] = ["status", "acknowledgedAt", "note", "shelvedUntil"];

#[derive(Clone, Copy)]
pub(crate) struct Authorization<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) catalog: &'a Catalog,
    pub(crate) rights: &'a Rights,
    /// As in [`message::ShardRequest`].
    pub(crate) city_schedules: &'a [String],
}

impl<'a> Authorization<'a> {
    /// Checks that the caller may make `request`. The match has no default case, so that each new request type needs
    /// its own rule.
    pub(crate) fn check(self, request: &Request) -> Result<(), Failure> {
        if self.rights.is_unrestricted {
            return Ok(());
        }
        match request {
            Request::ReadTwin(message::ReadTwin { name, .. })
            | Request::ReadCommand(message::ReadCommand { name, .. }) => self.twin(name, Permission::Read).map(drop),
            Request::IssueCommand(message::IssueCommand { name, .. })
            | Request::UndoCommand(message::UndoCommand { name, .. })
            | Request::CancelCommand(message::CancelCommand { name, .. }) => {
                self.twin(name, Permission::Steer).map(drop)
            }
            Request::FreeName(free) => self.check_freeing(&free.name),
            Request::RetireDevice(retire) => self.check_retirement(&retire.name),
            Request::TakeOutOfService(message::TakeOutOfService { name, .. })
            | Request::PutBackInService(message::PutBackInService { name, .. })
            | Request::SetExemption(message::SetExemption { name, .. }) => self.check_availability(name),
            Request::PatchDesired(patch) => self.check_patch(patch),
            Request::ImportReadings(import) => self.check_imported_readings(&import.readings),
            Request::ExchangeSensor(exchange) => self.check_exchange(exchange),
            Request::ExtendImport(extend) => self.check_extension(extend),
            Request::UndoImport(undo) => self.check_import_undo(undo),
            Request::ReadTrustedInputs(read) => self.check_service(&read.name, &read.kind),
            Request::StepService(step) => self.check_step(step),
            Request::EraseValues(_) if self.rights.allows_everywhere(Permission::Erase) => Ok(()),
            Request::EraseValues(_) => Err(forbidden("only an admin of the whole city may erase")),
            Request::ListTwins(list) if list.devices.is_empty() => Ok(()),
            Request::RegisterDevices(_)
            | Request::CheckRegistrations(_)
            | Request::DepartDevices(_)
            | Request::CheckArrivals(_)
            | Request::ChangeBindings(_)
            | Request::ReadBindingRevision(_)
            | Request::ReadTwins(_)
            | Request::ReadService(_)
            | Request::ReadMap(_)
            | Request::ListImports(_)
            | Request::OpenStream(_)
            | Request::AttachDevices(_)
            | Request::SubmitReadings(_)
            | Request::AcknowledgeCommands(_)
            | Request::CloseStream(_) => Ok(()),
            Request::ListTwins(_)
            | Request::ArriveDevices(_)
            | Request::SettleMoves(_)
            | Request::ReadNames(_)
            | Request::ReadLives(_)
            | Request::ReadFeed(_)
            | Request::ReadStream(_)
            | Request::ReadConditions(_)
            | Request::RepeatRepair(_)
            | Request::RestoreValues(_)
            | Request::EraseReadings(_)
            | Request::StepSchedules(_)
            | Request::StoreResults(_)
            | Request::ReadSchedules(_)
            | Request::CountScheduled(_)
            | Request::CountDevices(_) => Err(forbidden("only the cluster itself may ask this")),
        }
    }

    /// The twin `{district}/{device}`, if the caller has `permission` for it.
    pub(crate) fn twin(self, name: &str, permission: Permission) -> Result<TwinRef<'a>, Failure> {
        let twin = self.state.required(name).map_err(|failure| self.without_hidden_move(failure))?;
        if !twin.allows(self.rights, Permission::Read) {
            return Err(Failure { is_denial: true, ..Failure::device_not_found(name) });
        }
        if !twin.allows(self.rights, permission) {
            require(self.rights, permission, twin.access_target())?;
        }
        Ok(twin)
    }

    /// Checks that the caller may take a device out of service, put it back, or exempt it from a service's control.
    /// These changes do not expire and affect what others have set, so the role `vendor` is not enough.
    pub(crate) fn check_availability(self, name: &str) -> Result<(), Failure> {
        let twin = self.twin(name, Permission::Steer)?;
        if self.rights.hold_max(twin.access_target()).is_some() {
            return Err(forbidden("the role `vendor` cannot take out, put back or exempt a device: ask an operator"));
        }
        Ok(())
    }

    fn check_retirement(self, name: &str) -> Result<(), Failure> {
        let twin = self.twin(name, Permission::Configure)?;
        let Some(kind) = self.catalog.kind(twin.kind()) else { return Ok(()) };
        self.check_removal(twin, "retiring")?;
        self.check_moved_member(twin, None)?;
        rules::check_rights(&RecordWrite::of_retirement(kind, name, twin), self.rights, self.state, self.catalog)
    }

    fn check_patch(self, patch: &message::PatchDesired) -> Result<(), Failure> {
        let twin = self.twin(&patch.name, Permission::Read)?;
        let Some(kind) = self.catalog.kind(twin.kind()) else {
            return require(self.rights, Permission::Configure, twin.access_target());
        };
        if patch.corrects_past {
            require(self.rights, Permission::Configure, twin.access_target())?;
        }
        if self.rights.allows(Permission::ReadPersonal, twin.access_target()) && is_card_renewal(kind, patch, twin) {
            return Ok(());
        }
        let needed = |name: &String| permission_to_patch(kind, patch, name);
        let names = patch.set.iter().map(|named| &named.name).chain(&patch.clear);
        if kind.name == Alarm::NAME && !names.clone().all(|name| ALARM_HANDLING.contains(&name.as_str())) {
            require_all_alarms(self.rights)?;
        }
        names.clone().try_for_each(|name| require(self.rights, needed(name), twin.access_target()))?;
        if let Some(property) = names.clone().find(|name| ADDRESS_PROPERTIES.contains(&name.as_str())) {
            self.check_address_property(twin, kind, property)?;
        }
        self.check_patched_member(twin, kind, patch)?;
        rules::check_rights(&RecordWrite::of_patch(kind, patch, twin), self.rights, self.state, self.catalog)?;
        check_personal(self.rights, kind, names, twin.access_target())
    }

    /// Checks for each of `devices` whether the caller may register it, or update it if it exists. No name may occur
    /// twice in `devices`.
    pub(crate) fn check_registrations(self, devices: &[message::DeviceRegistration]) -> Vec<Result<(), Failure>> {
        if self.rights.is_unrestricted {
            return devices.iter().map(|device| self.check_is_not_forwarded(&device.name)).collect();
        }
        // The caller also needs permission for a retired twin of the same name, because that twin's gateway would start
        // to serve the new twin.
        let retired = LazyCell::new(|| self.state.retired());
        let schedules = Schedules::default();
        let check = |device: &message::DeviceRegistration| {
            self.check_is_not_forwarded(&device.name)?;
            let known = self.state.device_named(&device.name).map(TwinRef::access_target);
            self.check_registration(device, known.or_else(|| retired.get(&*device.name).copied()), &schedules)
        };
        devices.iter().map(check).collect()
    }

    fn check_registration(
        self,
        device: &message::DeviceRegistration,
        before: Option<Target<'_>>,
        schedules: &Schedules,
    ) -> Result<(), Failure> {
        // An unknown kind is rejected later, when the registration is decided.
        let Some(kind) = self.catalog.kind(&device.kind) else { return Ok(()) };
        check_may_register(self.rights, kind, device)?;
        if device.changes_declaration(self.state.device_named(&device.name))
            && !self.rights.allows_everywhere(Permission::Erase)
        {
            return Err(forbidden("only an admin of the whole city may change the label `not_personal`"));
        }
        rules::check_rights(
            &RecordWrite::of_registration(kind, device, self.state.device_named(&device.name)),
            self.rights,
            self.state,
            self.catalog,
        )?;
        self.check_registered_member(kind, device)?;
        let Some(before) = before else { return Ok(()) };
        if !self.rights.allows(Permission::Read, before) {
            return Err(name_unavailable(&device.name));
        }
        require(self.rights, registering(kind), before)?;
        if *before.labels != device.labels {
            require(self.rights, Permission::Configure, before).map_err(|failure| {
                let text = format!("this would change the labels of `{}`; {}", device.name, failure.message);
                forbidden(text)
            })?;
        }
        if let Some(twin) = self.state.device_named(&device.name) {
            if let Some(property) = changed_address_property(Some(twin), kind, device) {
                self.check_address_property(twin, kind, property)?;
            }
            self.check_description(twin, kind, device, schedules)?;
        }
        self.check_gains_nothing(before, target_of(device))
    }

    fn check_is_for_services(self, kind: &str) -> Result<(), Failure> {
        if self.catalog.kind(kind).is_some_and(|kind| rules::needs_rights(kind)) {
            return Err(forbidden(format!("a service cannot write records of the kind `{kind}`")));
        }
        Ok(())
    }

    fn check_gains_nothing(self, before: Target<'_>, after: Target<'_>) -> Result<(), Failure> {
        let Some(permission) = self.rights.gained(before, after) else { return Ok(()) };
        let text = format!(
            "these labels would give you the permission `{}` for `{}`: ask an admin to set them",
            permission.name(),
            after.name
        );
        Err(forbidden(text))
    }

    /// Checks that the caller may run the service and read its inputs. A service reads all twins of its district that
    /// have the kinds of its inputs.
    fn check_service(self, name: &str, kind: &str) -> Result<(), Failure> {
        require(self.rights, Permission::RunService, Target::without_labels(name, kind))?;
        if self.state.device_named(name).is_some() {
            self.twin(name, Permission::RunService)?;
        }
        self.check_results_of_service(name, kind)?;
        let mut read = self.catalog.kind(kind).into_iter().flat_map(|kind| kinds_seen_by(kind));
        match read.find(|read| !self.rights.allows(Permission::Read, Target::without_labels(name, read))) {
            Some(read) => {
                let text = format!(
                    "`{name}` reads the kind `{read}`: add `--kind {read}` to its role, and `--about-people` if that kind is about people"
                );
                Err(forbidden(text))
            }
            None => Ok(()),
        }
    }

    /// Checks the permissions for all changes that a service commits together (a step). They are allowed or refused as
    /// a whole. Devices that do not exist are skipped here, and reported when the step is executed.
    fn check_step(self, step: &message::StepService) -> Result<(), Failure> {
        self.check_service(&step.name, &step.kind)?;
        for record in &step.records {
            self.check_is_for_services(&record.kind)?;
            require(self.rights, Permission::RunService, target_of(record))?;
            let known = self.state.device_named(&record.name).map(TwinRef::access_target);
            if record.kind == Alarm::NAME || known.is_some_and(|known| *known.labels != record.labels) {
                self.check_registration(record, known, &Schedules::default())?;
            }
        }
        let names = step.wishes.iter().map(|patch| &patch.name);
        let names = names.chain(step.commands.iter().map(|command| &command.name));
        let names = names.chain(step.derived.iter().map(|derived| &derived.name));
        let names = names.chain(step.records.iter().map(|record| &record.name));
        for twin in names.filter_map(|name| self.state.device_named(name)) {
            self.check_is_for_services(twin.kind())?;
            let is_service = twin.twin.identity.class == Class::Service;
            if twin.kind() == Alarm::NAME {
                require_all_alarms(self.rights)?;
            }
            self.twin(twin.name(), if is_service { Permission::Configure } else { Permission::RunService })?;
        }
        Ok(())
    }
}

/// The part of a registration's permission check that needs no shard state. It runs first, so that a district outside
/// the caller's scope is not even created.
pub fn check_may_register(rights: &Rights, kind: &Kind, device: &message::DeviceRegistration) -> Result<(), Failure> {
    require(rights, registering(kind), target_of(device))?;
    if kind.name == Alarm::NAME {
        require_all_alarms(rights)?;
    }
    if kind.class == Class::Device && !device.properties.is_empty() {
        require(rights, Permission::Configure, target_of(device))?;
    }
    check_personal(rights, kind, device.properties.keys(), target_of(device))
}

/// The permission that `patch` needs to set or clear `attribute`.
pub(crate) fn permission_to_patch(kind: &Kind, patch: &message::PatchDesired, attribute: &str) -> Permission {
    let is_default = Priority::from_message(patch.priority) == Some(Priority::Default);
    // A property (a configured value, such as a tank's capacity) may also be controllable. Then only a patch at the
    // default priority counts as changing the property.
    let is_property = kind.attribute_named(attribute).is_some_and(|it| it.property && (!it.writable || is_default));
    match kind.class {
        Class::Service => Permission::Configure,
        Class::Record => Permission::EditRecords,
        Class::Device if is_property => Permission::Configure,
        Class::Device => Permission::Steer,
    }
}

/// Checks that a caller who changes attributes with personal data may also read them, because the response reveals
/// their other values.
fn check_personal<'n>(
    rights: &Rights,
    kind: &Kind,
    mut names: impl Iterator<Item = &'n String>,
    target: Target<'_>,
) -> Result<(), Failure> {
    if names.any(|name| kind.attribute_named(name).is_some_and(Attribute::is_personal)) {
        return require(rights, Permission::ReadPersonal, target);
    }
    Ok(())
}

/// Checks that the caller may edit all alarms, which is needed to create or rewrite one. A caller with narrower rights
/// could otherwise choose the labels that decide who has access to the alarm, or write a cleared alarm that suppresses
/// the alarm of any other twin.
fn require_all_alarms(rights: &Rights) -> Result<(), Failure> {
    if rights.allows_for_kind(Permission::EditRecords, Alarm::NAME) {
        return Ok(());
    }
    let text = "with a scope you can acknowledge, shelve, clear and annotate alarms, but not create or rewrite them";
    Err(forbidden(text))
}

fn registering(kind: &Kind) -> Permission {
    if kind.class == Class::Record { Permission::EditRecords } else { Permission::Register }
}

fn target_of(device: &message::DeviceRegistration) -> Target<'_> {
    Target { name: &device.name, kind: &device.kind, labels: &device.labels }
}

fn require(rights: &Rights, permission: Permission, target: Target<'_>) -> Result<(), Failure> {
    if rights.allows(permission, target) {
        return Ok(());
    }
    if rights.lacks_only_people(permission, target) {
        let name = target.name;
        return Err(forbidden(format!(
            "`{name}` is about people: an admin must grant your role with `--about-people`"
        )));
    }
    let text = format!(
        "you lack the permission `{}` for `{}`: that needs the role {}, with a scope that contains it",
        permission.name(),
        target.name,
        Role::names_for_kind(permission, target.kind)
    );
    Err(forbidden(text))
}

fn name_unavailable(name: &str) -> Failure {
    forbidden(format!("the name `{name}` is not available to you: choose another one"))
}

pub(crate) fn forbidden(text: impl Into<String>) -> Failure {
    Failure { is_denial: true, ..Failure::new(FailureReason::Forbidden, text) }
}
