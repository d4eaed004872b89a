//! Reads and writes the record that stores a schedule. The shard checks each write again, with the caller's rights.

use kvarter_actors::{TimeZone, message};
use kvarter_api::v1::{self, RegistrationOutcome, ScheduleState, StoredSchedule};
use kvarter_control::kinds::schedule::{DEVICES, DOCUMENT, PROBLEM, STATE, STATUS, State, Status as RecordStatus};
use kvarter_control::{Attribute, Kind as _, Time, Type, ValueRef, kinds};
use kvarter_conventions::{Calendar, DeviceName, district_of_short};
use kvarter_records::conversion::schedule;
use kvarter_schedule::{Document, Times, record_of, schedule_name};
use tonic::Status;

use super::timeline;
use crate::api::caller::Caller;
use crate::api::twins::batch;
use crate::api::{ask, conversion, status};

/// A stored schedule that has not been removed.
pub(crate) struct ScheduleRecord {
    /// The schedule's name, `{district}/{name}`.
    pub(crate) name: String,
    pub(crate) is_paused: bool,
    /// The schedule's definition. Empty if this release cannot parse the stored one.
    pub(crate) document: Document,
    /// The state that the scheduler has reported for the schedule, and the name of its record.
    reported: StoredSchedule,
}

impl ScheduleRecord {
    pub(crate) fn of(twin: &message::Twin) -> Option<Self> {
        let status = read(twin, STATUS).filter(|status| *status != RecordStatus::Removed)?;
        let is_paused = status == RecordStatus::Paused;
        let state = match read(twin, STATE) {
            _ if is_paused => ScheduleState::Paused,
            Some(State::On) => ScheduleState::On,
            Some(State::Off) => ScheduleState::Off,
            Some(State::HandedBack) => ScheduleState::HandedBack,
            None => ScheduleState::Unspecified,
        };
        let reported = StoredSchedule {
            state: state.into(),
            device_count: read(twin, DEVICES).and_then(|count| u32::try_from(count).ok()).unwrap_or_default(),
            problem: read(twin, PROBLEM).unwrap_or_default().to_owned(),
            record: DeviceName::in_full(&twin.name),
            ..StoredSchedule::default()
        };
        let document = Document::parse(read(twin, DOCUMENT)?).unwrap_or_default();
        Some(Self { name: schedule_name(&twin.name)?, is_paused, document, reported })
    }

    pub(super) async fn find(caller: &Caller, record: &DeviceName) -> Result<Option<Self>, Status> {
        let kind = kind(caller)?;
        let (twins, _) = batch::read(caller, std::slice::from_ref(record), None).await?;
        Ok(twins.values().find(|twin| twin.kind == kind).and_then(Self::of))
    }

    /// Reads the schedule that a request's field `name` refers to, and fails if it does not exist.
    pub(crate) async fn required(caller: &Caller, name: &str) -> Result<Self, Status> {
        let record = record_of(name).map_err(|error| status::invalid(error.field, error.message))?;
        let missing = || status::not_found(format!("there is no schedule `{name}`: see `kvarter schedule list`"));
        Self::find(caller, &record).await?.ok_or_else(missing)
    }

    pub(super) fn to_public(&self) -> v1::Schedule {
        schedule::to_public(self.name.clone(), self.is_paused, self.document.clone())
    }

    pub(super) fn with_state(mut self, now: Time, zone: &TimeZone, calendar: &Calendar) -> StoredSchedule {
        let times = Times::read(&self.document, calendar).ok();
        if times.as_ref().is_some_and(|times| times.is_country_replaced(zone)) {
            self.document.country.clear();
        }
        let times = if self.is_paused { None } else { times };
        let next_switching = times.and_then(|times| times.next_switching(now, zone)).map(timeline::switching);
        StoredSchedule { schedule: Some(self.to_public()), next_switching, ..self.reported }
    }
}

/// Returns the desired value that is in force for an attribute, or else its reported value.
pub(crate) fn value(twin: &message::Twin, number: u32) -> Option<ValueRef<'_>> {
    let desired = twin.desired.iter().find(|it| it.attribute == number).map(|it| &it.value);
    let reported = twin.reported.iter().find(|reported| reported.attribute == number).map(|reported| &reported.value);
    ValueRef::from_message(desired.or(reported)?.as_ref()?)
}

pub(crate) fn read<K: kvarter_control::Kind, T: Type>(
    twin: &message::Twin,
    attribute: Attribute<K, T>,
) -> Option<T::Value<'_>> {
    T::read(value(twin, attribute.key.number)?)
}

/// Returns the name of the kind of schedule records. Fails if the cluster's catalog lacks the built-in kind.
pub(super) fn kind(caller: &Caller) -> Result<String, Status> {
    match caller.catalog().kind(kinds::Schedule::NAME) {
        Some(kind) if kind.is_schedule() => Ok(kind.name.clone()),
        Some(_) => Err(status::limit("the town has a kind `schedule` of its own, which hides the built-in one")),
        None => Err(status::not_leader("the built-in kind `schedule` is not stored yet: try again")),
    }
}

/// Returns a filter that matches the schedule records that are neither paused nor removed.
pub(super) fn in_use() -> v1::TwinFilter {
    let (attribute, active) = STATUS.with(RecordStatus::Active);
    let condition = v1::AttributeCondition {
        attribute: attribute.to_owned(),
        comparison: v1::Comparison::Equal.into(),
        value: Some(conversion::value::to_public(active.to_message())),
    };
    v1::TwinFilter { r#where: vec![condition], ..v1::TwinFilter::default() }
}

pub(crate) fn status_of(is_paused: bool) -> RecordStatus {
    if is_paused { RecordStatus::Paused } else { RecordStatus::Active }
}

/// Builds the registration that writes a schedule's record. If `document` is `None`, the stored one is kept.
pub(super) fn registration(
    record: &DeviceName,
    status: RecordStatus,
    document: Option<&Document>,
) -> message::DeviceRegistration {
    let values = document.map(|document| DOCUMENT.with(&document.encode())).into_iter().chain([STATUS.with(status)]);
    message::DeviceRegistration {
        name: record.short(),
        kind: kinds::Schedule::NAME.to_owned(),
        title: document.map(|document| document.title.clone()),
        properties: values.map(|(name, value)| (name.to_owned(), value.to_message())).collect(),
        ..message::DeviceRegistration::default()
    }
}

/// Checks that the caller may write the schedule's record. The error suggests the role `operator`: other roles may edit
/// records too, but a schedule also needs the right to control its devices.
pub(super) fn check_may_write(caller: &Caller, registration: &message::DeviceRegistration) -> Result<(), Status> {
    match caller.check_may_register(registration) {
        Err(failure) if failure.is_denial => Err(status::forbidden(format!(
            "your roles do not cover schedules: ask an admin for the role operator with `--district {} --kind schedule`",
            district_of_short(&registration.name)
        ))),
        checked => checked.map_err(|failure| status::of_failure(&failure)),
    }
}

/// Writes the [`registration`] of the schedule `name`, and returns whether that has changed its record.
pub(crate) async fn write(
    caller: &Caller,
    name: &str,
    status: RecordStatus,
    document: Option<&Document>,
    create_only: bool,
) -> Result<bool, Status> {
    let record = record_of(name).map_err(|error| status::invalid(error.field, error.message))?;
    let registration = registration(&record, status, document);
    check_may_write(caller, &registration)?;
    register(caller, registration, create_only).await
}

/// Creates or updates one record in its shard, and returns whether anything changed.
pub(crate) async fn register(
    caller: &Caller,
    registration: message::DeviceRegistration,
    create_only: bool,
) -> Result<bool, Status> {
    let district = district_of_short(&registration.name);
    let shard = caller.assign_district(district).await.map_err(|failure| status::of_failure(&failure))?;
    let registered =
        caller.ask(shard, message::RegisterDevices { devices: vec![registration], create_only, list: None }).await?;
    let outcome = registered.outcomes.first().ok_or_else(|| ask::unexpected(shard))?;
    match conversion::named::<RegistrationOutcome>(outcome.outcome) {
        RegistrationOutcome::Registered => Ok(true),
        RegistrationOutcome::Unchanged => Ok(false),
        RegistrationOutcome::Rejected if outcome.is_denial => Err(status::forbidden(&outcome.error)),
        RegistrationOutcome::Rejected => Err(status::limit(&outcome.error)),
        RegistrationOutcome::Unspecified => Err(ask::unexpected(shard)),
    }
}
