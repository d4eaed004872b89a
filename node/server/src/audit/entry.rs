//! One entry of the audit log. As JSON it is one line of a file, so fields are only ever added.

use serde::{Deserialize, Serialize};

/// `AuditEntry` in `audit.proto` describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) time_us: i64,
    pub(crate) node: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) subject: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) credential: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) address: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) method: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) objects: Vec<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) summary: String,
    pub(crate) outcome: Outcome,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
    /// Absent: one call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) count: Option<u64>,
    /// Tells apart the tokens that the cluster does not know. It is never written.
    #[serde(skip)]
    pub(crate) unknown_token: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    Done,
    Refused,
    Denied,
    /// The entry only counts entries that could not be written.
    Lost,
    #[default]
    #[serde(other)]
    Unknown,
}

impl Entry {
    /// Whether the call certainly changed nothing.
    pub(super) fn is_attempt(&self) -> bool {
        matches!(self.outcome, Outcome::Refused | Outcome::Denied)
    }
}
