//! Signs that a role was granted to a mistyped subject or scope, or limits less than it seems to. None is an error.

use jiff::tz::TimeZone;
use kvarter_access::Role;
use kvarter_api::v1::{AccessScope, ClusterStatus, CredentialType, RoleBinding, TwinFilter};
use kvarter_api::{Client, DistrictName, TwinSelection};
use kvarter_conventions::short;
use kvarter_model::version::SAFE_DEFAULTS_VERSION;

use super::{OPEN_TO_CERTIFICATES, binding};
use crate::client::namesake_note;
use crate::query::matches;
use crate::similar;
use crate::subjects::Subjects;

/// `subjects` are those from before the grant.
pub(super) fn of_subject(subject: &str, subjects: &Subjects, status: &ClusterStatus) -> Vec<String> {
    let mut notes = Vec::new();
    if subjects.is_known(subject) {
        notes.extend(subjects.namesake(subject).map(namesake_note));
    } else if let Some(similar) = subjects.similar(subject) {
        notes.push(format!("note: {subject} was not known until now; did you mean {similar}?"));
    }
    if let Some(name) = subject.strip_prefix("client:")
        && subjects.shows_credentials()
    {
        let types: Vec<_> = subjects.credentials_of(subject).map(|credential| credential.r#type()).collect();
        if types.is_empty() && subjects.namesake(subject).is_none() {
            notes.push(format!(
                "note: it has no token, and no node has seen its certificate: kvarter client add {name} --out FILE"
            ));
        } else if types.contains(&CredentialType::Certificate) && status.open_to_certificates {
            notes.push(format!("warning: {OPEN_TO_CERTIFICATES}"));
        }
    }
    notes
}

/// Bindings add up, so these roles let a vendor steer beyond its limits: directly, or through services and properties.
const BEYOND_VENDOR: [&str; 4] = [Role::ADMIN, "operator", "engineer", "service"];

/// `subjects` are those from before the grant.
pub(super) fn of_limits(granted: &RoleBinding, subjects: &Subjects, zone: &TimeZone) -> Vec<String> {
    if granted.role != Role::VENDOR {
        return Vec::new();
    }
    let others = subjects.bindings_of(&granted.subject).filter(|other| BEYOND_VENDOR.contains(&other.role.as_str()));
    let note = |other: &RoleBinding| {
        format!(
            "warning: the limits of `vendor` do not apply to its role {}\n  to end that role: kvarter role revoke {} {}",
            binding::text(other, zone),
            other.role,
            granted.subject
        )
    };
    others.map(note).collect()
}

pub(super) async fn of_scope(scope: &AccessScope, status: &ClusterStatus, client: &Client) -> Vec<String> {
    let known: Vec<_> = status.districts.iter().map(|district| short(&district.name)).collect();
    let unknown = scope.districts.iter().map(|district| short(district)).filter(|district| !known.contains(district));
    let note = |district: String| {
        let similar = similar::closest(&district, known.iter().map(String::as_str));
        let hint = similar.map(|similar| format!("; did you mean {similar}?")).unwrap_or_default();
        format!("note: there is no district `{district}` yet{hint}")
    };
    let mut notes: Vec<_> = unknown.map(note).collect();
    match without_twins(scope, client).await {
        Ok(note) => notes.extend(note),
        // The role is granted by now.
        Err(error) => notes.push(format!("note: the twins in this scope were not checked: {error:#}")),
    }
    notes
}

async fn without_twins(scope: &AccessScope, client: &Client) -> anyhow::Result<Option<String>> {
    let districts = scope.districts.iter().map(|district| DistrictName::from_typed(district));
    let filter = TwinFilter { labels: scope.labels.clone(), ..TwinFilter::default() };
    let mut hint = None;
    for district in each_or_any(districts.collect::<Result<_, _>>()?) {
        for kind in each_or_any(scope.kinds.clone()) {
            let selection =
                TwinSelection { district: district.clone(), kind, filter: filter.clone(), ..TwinSelection::default() };
            if !matches::first(selection.clone(), client).await?.is_empty() {
                return Ok(None);
            }
            if hint.is_none() {
                hint = matches::label_hint(&selection, client).await;
            }
        }
    }
    let hint = hint.map(|hint| format!("; {hint}")).unwrap_or_default();
    Ok(Some(format!("note: no twin is in this scope now{hint}")))
}

/// An empty part of a scope is no condition.
fn each_or_any<T>(names: Vec<T>) -> Vec<Option<T>> {
    if names.is_empty() { vec![None] } else { names.into_iter().map(Some).collect() }
}

/// Says whether a role leaves out devices about people, if its scope can have any.
pub(super) async fn of_people(binding: &RoleBinding, status: &ClusterStatus, client: &Client) -> Option<String> {
    if binding.about_people || !Role::can_omit_people(&binding.role) {
        return None;
    }
    let named = binding.scope.as_ref().map_or(&[][..], |scope| &scope.kinds);
    let kinds = client.kinds().await.ok()?;
    let is_possible =
        kinds.iter().any(|kind| kind.is_about_people() && (named.is_empty() || named.contains(&kind.name)));
    is_possible.then(|| people_note(status.cluster_version).to_owned())
}

fn people_note(cluster_version: u32) -> &'static str {
    if cluster_version < SAFE_DEFAULTS_VERSION {
        "warning: it also covers devices about people, since the cluster's upgrade is not finished. To leave them out, \
         revoke it and grant it again after the upgrade"
    } else {
        "it leaves out devices about people, such as households' meters, unless you add --about-people"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_before_the_end_of_the_upgrade_is_said_to_cover_people() {
        assert!(people_note(SAFE_DEFAULTS_VERSION - 1).starts_with("warning: it also covers"));
        assert!(people_note(SAFE_DEFAULTS_VERSION).starts_with("it leaves out"));
    }
}
