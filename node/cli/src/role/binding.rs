//! A binding for people, for programs, and in the file of `kvarter config`.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_access::{Binding, Role};
use kvarter_api::DistrictName;
use kvarter_api::v1::{AccessScope, RoleBinding};
use kvarter_conventions::{duration_text, short};
use kvarter_kit::parse_duration;
use kvarter_kit::time;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::json;
use crate::table::Table;

/// A person by name, with the pseudonym that the audit log and the feed have.
pub(crate) fn who(subject: &str, name: &str) -> String {
    if name.is_empty() { subject.to_owned() } else { format!("{name} ({subject})") }
}

/// Fails if the role cannot have this `hold_max`.
pub(super) fn with_hold_max(binding: RoleBinding, hold_max: Option<Duration>) -> anyhow::Result<RoleBinding> {
    let Some(hold_max) = hold_max else { return Ok(binding) };
    Binding { role: binding.role.clone(), ..Binding::default() }.with_hold_max(hold_max)?;
    Ok(RoleBinding { hold_max: Some(hold_max.try_into()?), ..binding })
}

fn hold_max(binding: &RoleBinding) -> Option<Duration> {
    binding.hold_max?.try_into().ok()
}

/// Whether it covers devices about people because its grant says so.
fn names_people(binding: &RoleBinding) -> bool {
    binding.about_people && Role::can_omit_people(&binding.role)
}

/// The terms that follow the role's name. Often there are none.
fn limit_text(binding: &RoleBinding) -> String {
    let hold = hold_max(binding).map(|time| format!(" (no emergency, holds up to {})", duration_text(time)));
    let people = if names_people(binding) { " (also about people)" } else { "" };
    format!("{}{people}", hold.unwrap_or_default())
}

/// The role, where it holds, and until when.
pub(crate) fn text(binding: &RoleBinding, zone: &TimeZone) -> String {
    let until = binding.until_time.map(|until| format!(", until {}", time::show_message(until, zone)));
    let limit = limit_text(binding);
    let scope = scope_text(binding.scope.as_ref());
    format!("`{}`{limit} for {scope}{}", binding.role, until.unwrap_or_default())
}

fn scope_text(scope: Option<&AccessScope>) -> String {
    let Some(scope) = scope else { return "the whole city".to_owned() };
    let districts = scope.districts.iter().map(|district| format!("--district {}", short(district)));
    let kinds = scope.kinds.iter().map(|kind| format!("--kind {kind}"));
    let labels = scope.labels.iter().map(|(key, value)| format!("--label {key}={value}"));
    districts.chain(kinds).chain(labels).collect::<Vec<_>>().join(" ")
}

pub(crate) fn table(bindings: &[RoleBinding], zone: &TimeZone) -> Table {
    let mut table = Table::new(&["SUBJECT", "ROLE", "SCOPE", "UNTIL", "GRANTED BY"]);
    for binding in bindings {
        let until = binding.until_time.map_or_else(|| "-".to_owned(), |until| time::show_message(until, zone));
        let granted_by = match &*binding.granted_by {
            _ if binding.configured => "the setting access.grants",
            "" => "default",
            subject => subject,
        };
        let subject = who(&binding.subject, &binding.subject_name);
        let role = format!("{}{}", binding.role, limit_text(binding));
        table.row([&subject, &role, &scope_text(binding.scope.as_ref()), &until, &granted_by]);
    }
    table
}

pub(crate) fn json(binding: &RoleBinding) -> Json {
    let scope = binding.scope.clone().unwrap_or_default();
    json::fields!(binding: subject, subject_name, role, granted_by, configured, about_people;
        "districts": scope.districts,
        "kinds": scope.kinds,
        "labels": scope.labels,
        "until_time": json::time(binding.until_time.as_ref()),
        "grant_time": json::time(binding.grant_time.as_ref()),
        "hold_max_s": hold_max(binding).map(|time| time.as_secs()),
    )
}

/// A binding as another cluster can take it: a person has a name instead of a pseudonym.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Portable {
    role: String,
    subject: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    districts: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    labels: BTreeMap<String, String>,
    /// RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until: Option<String>,
    /// Such as `4h`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hold_max: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    about_people: bool,
}

impl Portable {
    pub(crate) fn of(binding: &RoleBinding) -> Self {
        let AccessScope { districts, kinds, labels } = binding.scope.clone().unwrap_or_default();
        let is_person = !binding.subject_name.is_empty();
        Self {
            role: binding.role.clone(),
            subject: if is_person { format!("person:{}", binding.subject_name) } else { binding.subject.clone() },
            districts: districts.iter().map(|district| short(district)).collect(),
            kinds,
            labels,
            until: binding.until_time.map(|until| until.to_string()),
            hold_max: hold_max(binding).map(duration_text),
            about_people: names_people(binding),
        }
    }

    /// Whether granting it would change nothing beside the `known` binding. A grant never narrows a binding.
    pub(crate) fn is_given_by(&self, known: &Self) -> bool {
        *known == Self { about_people: self.about_people || known.about_people, ..self.clone() }
    }

    pub(crate) fn to_binding(&self) -> anyhow::Result<RoleBinding> {
        let districts = self.districts.iter().map(|district| Ok(DistrictName::from_typed(district)?.to_string()));
        let districts = districts.collect::<anyhow::Result<_>>()?;
        let scope = AccessScope { districts, kinds: self.kinds.clone(), labels: self.labels.clone() };
        let until = self.until.as_deref().map(|until| time::parse(until, &TimeZone::UTC)).transpose();
        let hold_max = self.hold_max.as_deref().map(parse_duration).transpose();
        let hold_max = hold_max.map_err(|error| anyhow::anyhow!("`hold_max` of {}: {error}", self.subject))?;
        let binding = RoleBinding {
            subject: kvarter_access::Subject::parse(&self.subject)?.to_string(),
            role: self.role.clone(),
            about_people: self.about_people,
            scope: (scope != AccessScope::default()).then_some(scope),
            until_time: until.map_err(anyhow::Error::msg)?.map(time::to_message),
            ..RoleBinding::default()
        };
        with_hold_max(binding, hold_max)
    }
}
