//! What the portal and the shards agree on about citizens' records.

use crate::time::DAY_S;

/// Reports, comments and followers together. The rest of the district `city` is for ideas, alarms, tours and work.
pub const REPORT_RECORDS_MAX: usize = 12_000;
/// Ideas in all stages.
pub const IDEAS_MAX: usize = 3_000;
/// A flood of proposals stops here until staff have looked at it.
pub const NEW_IDEAS_MAX: usize = 500;

/// A cancelled round of voting can be counted for this long.
pub const CANCELLED_ROUND_KEPT_S: i64 = 30 * DAY_S;

/// The `group` of the further attributes of a report that the portal's form asks for. They are erased with its text.
pub const FORM_GROUP: &str = "form";

/// The statuses, by kind, of records that count against none of these limits. Shards retire them early to free
/// capacity.
pub const DISCARDED: [(&str, &[&str]); 4] = [
    ("idea", &["rejected", "withdrawn"]),
    ("report", &["rejected"]),
    ("report_comment", &["expired"]),
    ("report_follower", &["ended"]),
];

/// Whether [`DISCARDED`] has this status.
pub fn is_discarded(kind: &str, status: &str) -> bool {
    DISCARDED.iter().any(|(own_kind, statuses)| *own_kind == kind && statuses.contains(&status))
}
