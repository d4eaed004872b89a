//! A desired value in force, and where it comes from.

use kvarter_control::Value;
use kvarter_conventions::{HolderKind, last_part};
use kvarter_schedule::schedule_name;

use crate::Priority;
use crate::kind::Attribute;
use crate::state::desired_values::{DesiredValue};

pub struct Holding<'a> {
    pub attribute: &'a Attribute,
    pub value: Value,
    pub origin: Origin,
    /// The service of the reason has a value for this attribute, in force or not.
    pub(super) is_wanted: bool,
}

impl Holding<'_> {
    pub(super) fn is_scheduled(&self) -> bool {
        matches!(self.origin, Origin::NamedSchedule(_))
    }
}

#[derive(PartialEq)]
pub enum Origin {
    /// The service of the reason.
    Own,
    /// Another service, by its kind.
    Service(String),
    Interlock,
    /// The kind limits how fast or how often the value changes.
    Pace,
    Bound,
    Emergency,
    Operator,
    /// A schedule of the cluster, as `{district}/{name}`.
    NamedSchedule(String),
    /// A client's own schedule.
    Schedule,
    Client,
    /// Its holder has let go, and the safe state is yet to apply.
    Leftover,
    SafeState,
}

impl Origin {
    /// For a value that is not the service's own.
    pub(super) fn of(desired: &DesiredValue) -> Self {
        let holder = &desired.holder;
        match desired.priority {
            Priority::Limit if holder.kind() == HolderKind::Interlock => Self::Interlock,
            Priority::Limit if holder.kind() == HolderKind::RateLimit => Self::Pace,
            Priority::Limit => Self::Bound,
            Priority::Emergency if desired.is_kept() => Self::Operator,
            Priority::Emergency => Self::Emergency,
            Priority::Operator => Self::Operator,
            Priority::Schedule => match schedule_name(holder.as_str()) {
                Some(name) if desired.is_of_schedule() => Self::NamedSchedule(name),
                _ => Self::Schedule,
            },
            Priority::Service if holder.is_twin() => {
                Self::Service(last_part(holder.as_str()).replace('-', "_"))
            }
            Priority::Default if holder.kind() == HolderKind::SafeState => Self::SafeState,
            Priority::Default if holder.kind() == HolderKind::Unknown && desired.until_us.is_some() => Self::Leftover,
            Priority::Service | Priority::Default => Self::Client,
        }
    }
}
