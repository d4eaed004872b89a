//! A desired value in force, and where it comes from.

use kvarter_control::Value;
use kvarter_conventions::{HolderKind, last_part};
use kvarter_schedule::schedule_name;

use crate::Priority;
use crate::kind::Attribute;
use crate::twins::state::desired_values::DesiredValue;

pub struct Holding<'a> {
    pub attribute: &'a Attribute,
    pub value: Value,
    pub origin: Origin,
    /// Whether the service whose decision is being explained to a user has set a value for this attribute, even if
    /// another value overrides it.
    pub(super) is_wanted: bool,
}

impl Holding<'_> {
    pub(super) fn is_scheduled(&self) -> bool {
        matches!(self.origin, Origin::NamedSchedule(_))
    }
}

#[derive(PartialEq)]
pub enum Origin {
    /// The value was set by the service whose decision is being explained to a user.
    Own,
    /// Another service, identified by its kind.
    Service(String),
    Interlock,
    /// A limit of the device's kind on how fast or how often the value may change.
    Pace,
    Bound,
    Emergency,
    Operator,
    /// A schedule that the cluster runs, named as `{district}/{name}`.
    NamedSchedule(String),
    /// A schedule that a client runs itself.
    Schedule,
    Client,
    /// The value's holder has given it up, and the device's safe state has not replaced it yet.
    Leftover,
    SafeState,
}

impl Origin {
    /// Determines who or what has set `desired`, such as an operator or a schedule. Never returns `Own`.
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
            Priority::Service if holder.is_twin() => Self::Service(last_part(holder.as_str()).replace('-', "_")),
            Priority::Default if holder.kind() == HolderKind::SafeState => Self::SafeState,
            Priority::Default if holder.kind() == HolderKind::Unknown && desired.until_us.is_some() => Self::Leftover,
            Priority::Service | Priority::Default => Self::Client,
        }
    }
}
