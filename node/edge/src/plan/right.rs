//! A role within a scope, in a form in which what a part needs can be compared with the cluster's bindings.

use std::fmt;

use kvarter_api::v1::{AccessScope, RoleBinding};
use kvarter_conventions::short;

const ADMIN: &str = "admin";

#[derive(Clone, Debug, PartialEq)]
pub struct Right {
    pub role: String,
    /// Sorted, as the cluster stores it.
    pub scope: AccessScope,
}

impl Right {
    pub fn new(role: &str, mut scope: AccessScope) -> Self {
        for values in [&mut scope.districts, &mut scope.kinds] {
            values.sort_unstable();
            values.dedup();
        }
        Self { role: role.to_owned(), scope }
    }

    pub fn of(binding: &RoleBinding) -> Self {
        Self::new(&binding.role, binding.scope.clone().unwrap_or_default())
    }

    /// Whether it allows all that `other` does.
    pub fn includes(&self, other: &Self) -> bool {
        let includes = |own: &[String], other: &[String]| {
            own.is_empty() || (!other.is_empty() && other.iter().all(|value| own.contains(value)))
        };
        (self.role == other.role || self.role == ADMIN)
            && includes(&self.scope.districts, &other.scope.districts)
            && includes(&self.scope.kinds, &other.scope.kinds)
            && self.scope.labels.iter().all(|(key, value)| other.scope.labels.get(key) == Some(value))
    }
}

/// The role, and the options of `kvarter role grant`.
impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.role)?;
        self.scope.districts.iter().try_for_each(|district| write!(f, " --district {}", short(district)))?;
        self.scope.kinds.iter().try_for_each(|kind| write!(f, " --kind {kind}"))?;
        self.scope.labels.iter().try_for_each(|(key, value)| write!(f, " --label {key}={value}"))
    }
}
