//! Reads and writes the twin that stores a trial, which is an experiment that measures how much a service saves. The
//! shard checks each write again, with the caller's rights.

use kvarter_actors::{TimeZone, message};
use kvarter_api::v1::RegistrationOutcome;
use kvarter_control::kinds::trial::{PLAN, STATUS, Status as RecordStatus};
use kvarter_control::{AttributeKey, Value, ValueRef};
use kvarter_conventions::{DeviceName, district_of_short};
use kvarter_trial::{KIND, Trial, TrialPlan, TrialState, service_of};
use tonic::{Code, Status};

use crate::api::caller::Caller;
use crate::api::schedules::record::value;
use crate::api::twins::batch;
use crate::api::twins::list::{self, Selection};
use crate::api::{ask, conversion, status};

pub(super) struct TrialRecord {
    /// The record's name, `{district}/trial-{service}-{number}`.
    pub(super) name: String,
    pub(super) trial: Trial,
}

impl TrialRecord {
    pub(super) fn of(twin: &message::Twin, zone: &TimeZone) -> Result<Self, Status> {
        match Trial::read(|key: AttributeKey| value(twin, key.number).map(ValueRef::to_value), zone) {
            Ok(trial) => Ok(Self { name: twin.name.clone(), trial }),
            Err(error) => Err(status::limit(format!("this node cannot read `{}`: {error}", twin.name))),
        }
    }

    /// Reads the trial (an experiment that measures a service's savings) called `name`, and fails if there is none. If
    /// `name` is that of a service, reads the service's latest trial.
    pub(super) async fn required(caller: &Caller, name: &str) -> Result<Self, Status> {
        let name = parse_name(name, "name")?;
        let short = name.short();
        let found = if service_of(&short).is_some() {
            let kind = kind(caller)?;
            let (twins, _) = batch::read(caller, std::slice::from_ref(&name), None).await?;
            let twin = twins.values().find(|twin| twin.kind == kind);
            twin.map(|twin| Self::of(twin, caller.time_zone())).transpose()?
        } else {
            Self::latest(caller, &short).await?
        };
        found.ok_or_else(|| status::not_found(format!("there is no trial `{short}`: see `kvarter trial list`")))
    }

    /// The trial of `{district}/{service}` with the highest number.
    pub(super) async fn latest(caller: &Caller, service: &str) -> Result<Option<Self>, Status> {
        Self::twins_of(caller, service).await?.last().map(|twin| Self::of(twin, caller.time_zone())).transpose()
    }

    /// Returns the names of the same service's earlier trials that were stopped before their end.
    pub(super) async fn stopped_before(&self, caller: &Caller) -> Result<Vec<String>, Status> {
        let mut twins = Self::twins_of(caller, &self.trial.plan.service).await?;
        twins.retain(|twin| number_of(&twin.name) < number_of(&self.name));
        twins.retain(|twin| value(twin, STATUS.key.number) == Some(ValueRef::Text(RecordStatus::Stopped.name())));
        Ok(twins.into_iter().map(|twin| twin.name).collect())
    }

    /// The records of all trials of `{district}/{service}`, the oldest first.
    async fn twins_of(caller: &Caller, service: &str) -> Result<Vec<message::Twin>, Status> {
        let parent = format!("districts/{}", district_of_short(service));
        let selection = Selection::from_public(&parent, kind(caller)?, None, None, &caller.catalog())?;
        let mut twins: Vec<message::Twin> = Vec::new();
        let mut page_token = String::new();
        loop {
            let page = match list::page(caller, &selection, &page_token, list::PAGE_SIZE_MAX).await {
                // The district does not exist, or is hidden from the caller.
                Err(status) if status.code() == Code::NotFound => return Ok(Vec::new()),
                page => page?,
            };
            twins.extend(page.twins);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        twins.retain(|twin| service_of(&twin.name).is_some_and(|(owner, _)| owner == service));
        twins.sort_by_key(|twin| number_of(&twin.name));
        Ok(twins)
    }

    pub(super) fn is_active(&self) -> bool {
        matches!(self.trial.state, TrialState::Waiting | TrialState::Running)
    }
}

/// Extracts the number from a trial's name, `{district}/trial-{service}-{number}`. Returns 0 for any other name.
pub(super) fn number_of(record: &str) -> u32 {
    service_of(record).map_or(0, |(_, number)| number)
}

pub(super) fn parse_name(name: &str, field: &str) -> Result<DeviceName, Status> {
    DeviceName::from_short(name).map_err(|error| status::invalid(field, error.to_string()))
}

/// Returns the name of the built-in kind of twin that stores trials (experiments with a service). Fails if the cluster
/// lacks that kind, or has a custom kind of the same name.
pub(super) fn kind(caller: &Caller) -> Result<String, Status> {
    match caller.catalog().kind(KIND) {
        Some(kind) if kind.is_trial() => Ok(kind.name.clone()),
        Some(_) => Err(status::limit("the town has a kind `trial` of its own, which hides the built-in one")),
        None => Err(status::not_leader("the built-in kind `trial` is not stored yet: try again")),
    }
}

pub(super) async fn create(caller: &Caller, name: &str, plan: &TrialPlan) -> Result<(), Status> {
    let values = vec![STATUS.with(RecordStatus::Active), PLAN.with(&plan.encode())];
    write(caller, name, values, true).await
}

pub(super) async fn stop(caller: &Caller, name: &str) -> Result<(), Status> {
    write(caller, name, vec![STATUS.with(RecordStatus::Stopped)], false).await
}

async fn write(
    caller: &Caller,
    name: &str,
    values: Vec<(&'static str, Value)>,
    create_only: bool,
) -> Result<(), Status> {
    let registration = message::DeviceRegistration {
        name: name.to_owned(),
        kind: KIND.to_owned(),
        properties: values.into_iter().map(|(name, value)| (name.to_owned(), value.to_message())).collect(),
        ..message::DeviceRegistration::default()
    };
    let shard = caller.shard_of(district_of_short(name)).await?;
    let registered =
        caller.ask(shard, message::RegisterDevices { devices: vec![registration], create_only, list: None }).await?;
    let outcome = registered.outcomes.first().ok_or_else(|| ask::unexpected(shard))?;
    match conversion::named::<RegistrationOutcome>(outcome.outcome) {
        RegistrationOutcome::Registered | RegistrationOutcome::Unchanged => Ok(()),
        RegistrationOutcome::Rejected if outcome.is_denial => Err(status::forbidden(&outcome.error)),
        RegistrationOutcome::Rejected => Err(status::limit(&outcome.error)),
        RegistrationOutcome::Unspecified => Err(ask::unexpected(shard)),
    }
}
