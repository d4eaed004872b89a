//! One entry of the audit log. As JSON it is one line of a file, so fields are only ever added.

use serde::{Deserialize, Serialize};

/// An entry of the audit log. The fields are documented at `AuditEntry` in `audit.proto`.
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
    /// The number of calls that this entry stands for. `None` means one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) count: Option<u64>,
    /// Digest of the call's token if the cluster does not know it, used to count distinct wrong tokens. Never written
    /// to a file.
    #[serde(skip)]
    pub(crate) unknown_token: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    Done,
    Refused,
    Denied,
    /// Not the outcome of a call: this entry counts other entries that could not be written.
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
