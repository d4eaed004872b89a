//! One entry of the audit log. As JSON it is one line of a file, so fields are only ever added.

use kvarter_conventions::short;
use serde::{Deserialize, Serialize};

/// Maximum number of twins whose different changes one summary lists.
const NAMED_TWINS: usize = 10;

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
    /// For a request that changes several twins in different ways: the summary of each of the `objects`, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) changes: Vec<String>,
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
    /// Not the outcome of a call: this entry counts other entries that could not be written. It has no count if they
    /// were lost with their process.
    Lost,
    #[default]
    #[serde(other)]
    Unknown,
}

impl Entry {
    /// Keeps only the objects that are wanted, and in the summary only their changes.
    pub(super) fn narrow(&mut self, is_wanted: impl Fn(&str) -> bool) {
        let count = self.objects.len();
        let changes = std::mem::take(&mut self.changes);
        let kept: Vec<_> = self.objects.iter().zip(&changes).filter(|(object, _)| is_wanted(object)).collect();
        match kept.as_slice() {
            [] => {}
            [(_, first), others @ ..] if others.iter().all(|(_, change)| change == first) => {
                self.summary.clone_from(first);
            }
            _ if kept.len() < count => {
                let named =
                    kept.iter().take(NAMED_TWINS).map(|(object, change)| format!("{}: {change}", short(object)));
                let more = (kept.len() > NAMED_TWINS).then(|| "…".to_owned());
                self.summary = named.chain(more).collect::<Vec<_>>().join("; ");
            }
            _ => {}
        }
        self.objects.retain(|object| is_wanted(object));
        // Entries of release 0.3.0 and earlier have only the summary of the whole list.
        if changes.is_empty() && self.objects.len() < count && self.method == "BatchRegisterDevices" {
            self.summary = format!("(values of {count} devices together) {}", self.summary);
        }
    }

    /// Whether the call certainly changed nothing.
    pub(super) fn is_attempt(&self) -> bool {
        matches!(self.outcome, Outcome::Refused | Outcome::Denied)
    }
}
