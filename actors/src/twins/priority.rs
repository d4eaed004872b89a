//! Priorities of desired values and commands: the levels of BACnet's priority array (ISO 16484-5) that a city needs.

/// The priority of a desired value or command. The highest priority is listed first, and compares as the smallest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// Reserved for values that the shard has limited by bounds, interlocks or rate limits. Callers cannot use it.
    Limit = 0,
    Emergency = 1,
    /// A manual setting by a person.
    Operator = 2,
    Service = 3,
    Schedule = 4,
    #[default]
    Default = 5,
}

impl Priority {
    const ALL: [Self; 6] = [Self::Limit, Self::Emergency, Self::Operator, Self::Service, Self::Schedule, Self::Default];

    /// Decodes a priority, where 0 means the default. Returns `None` for an unknown number.
    pub fn from_message(priority: u32) -> Option<Self> {
        let known = Self::ALL.into_iter().find(|known| known.to_message() == priority);
        known.or((priority == 0).then_some(Self::Default))
    }

    pub fn to_message(self) -> u32 {
        // In messages, 0 means the default priority, so `Limit` is encoded as 6.
        if self == Self::Limit { 6 } else { self as u32 }
    }
}
