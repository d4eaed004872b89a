//! Converts subjects (who), scopes (which twins) and role bindings between the public API and the stored access policy.

use std::time::Duration;

use kvarter_access::{Binding, Policy, Scope, Subject};
use kvarter_actors::check_labels;
use kvarter_api::v1::{AccessScope, RoleBinding};
use tonic::Status;

use crate::api::conversion::{command, timestamp, timestamp_if_any};
use crate::api::{name, status};

pub(crate) fn subject_from_public(text: &str) -> Result<Subject, Status> {
    Subject::parse(text).map_err(|error| status::invalid("subject", error.to_string()))
}

/// Returns a predicate that matches the person or client named `text`, or everyone if `text` is empty. The predicate
/// takes a subject as the access policy stores it, which for a person is a pseudonym.
pub(super) fn subject_filter(text: &str, policy: &Policy) -> Result<impl Fn(&str) -> bool + use<>, Status> {
    let is_all = text.is_empty();
    let wanted = if is_all { None } else { policy.resolve(&subject_from_public(text)?) };
    Ok(move |subject: &str| is_all || wanted.as_deref() == Some(subject))
}

pub(super) fn scope_from_public(AccessScope { districts, kinds, labels }: AccessScope) -> Result<Scope, Status> {
    check_labels(&labels).map_err(|problem| status::invalid("scope.labels", problem))?;
    let districts = districts.iter().map(|district| Ok(name::parse_district(district, "scope.districts")?.short()));
    Ok(Scope { districts: districts.collect::<Result<_, Status>>()?, kinds, labels })
}

pub(super) fn scope_to_public(scope: &Scope) -> AccessScope {
    let districts = scope.districts.iter().map(|district| format!("districts/{district}")).collect();
    AccessScope { districts, kinds: scope.kinds.clone(), labels: scope.labels.clone() }
}

pub(super) fn binding_to_public(binding: &Binding, policy: &Policy) -> RoleBinding {
    RoleBinding {
        subject: binding.subject.clone(),
        subject_name: policy.name_of(&binding.subject).unwrap_or_default().to_owned(),
        role: binding.role.clone(),
        scope: binding.scope.as_ref().map(scope_to_public),
        until_time: binding.until_us.map(timestamp),
        granted_by: binding.granted_by.clone(),
        grant_time: timestamp_if_any(binding.granted_us),
        configured: binding.is_configured,
        about_people: !binding.omits_people,
        hold_max: (binding.hold_max_s > 0).then(|| command::duration(u64::from(binding.hold_max_s) * 1_000)),
    }
}

pub(super) fn with_hold_max(binding: Binding, hold_max: Option<prost_types::Duration>) -> Result<Binding, Status> {
    let Some(hold_max) = hold_max else { return Ok(binding) };
    let hold_max = Duration::try_from(hold_max).map_err(|error| status::invalid("hold_max", error.to_string()))?;
    binding.with_hold_max(hold_max).map_err(|error| status::of_access_error(error.into()))
}
