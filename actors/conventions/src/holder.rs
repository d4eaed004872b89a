//! Who holds a desired value.
//!
//! The log, checkpoints and the API all carry a holder as text, such as `harbour/lighting` or `client:anna`. The rules
//! for steering depend on what that text stands for: for example, a move hands back the values of services, but keeps
//! those of clients. [`HolderKind::of`] is the only function that interprets the text.

use std::fmt;
use std::sync::Arc;

/// The twin of a schedule is named `{district}/schedule-{name}`.
pub const SCHEDULE_PREFIX: &str = "schedule-";

const COMMAND_PREFIX: &str = "command ";
const INTERLOCK: &str = "interlock";
const RATE_LIMIT: &str = "limit";
const REPAIR: &str = "repair";
const SAFE_STATE: &str = "safe state";
const TOWN: &str = "town";

/// The holder of a desired value, as the text that is stored. It is cheap to clone, and ordered by that text.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Holder(Arc<str>);

/// What the text of a [`Holder`] stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HolderKind {
    /// The text is empty: the value was set with the default priority, or has outlasted its holder.
    Unknown,
    /// A service, by the name of its twin: `harbour/lighting`.
    Service,
    /// A schedule of the cluster, by the name of its twin: `harbour/schedule-night`.
    Schedule,
    /// A command whose value stays in force after it: `command {id}`.
    Command,
    /// A program or a person that has called the API, such as `client:anna`. Any text of no other kind counts as one.
    Client,
    /// The device keeps the value while it is out of service.
    Repair,
    /// An interlock of the device's kind has tripped.
    Interlock,
    /// The device's kind limits how fast or how often the value may change.
    RateLimit,
    /// The value applies while nobody else steers the device.
    SafeState,
    /// A service has inherited the value from the town's settings.
    Town,
}

impl HolderKind {
    /// Classifies the stored text of a holder.
    pub fn of(text: &str) -> Self {
        match text {
            "" => Self::Unknown,
            INTERLOCK => Self::Interlock,
            RATE_LIMIT => Self::RateLimit,
            REPAIR => Self::Repair,
            SAFE_STATE => Self::SafeState,
            TOWN => Self::Town,
            _ if text.starts_with(COMMAND_PREFIX) => Self::Command,
            // The name of a client may contain a slash, but the name of a twin never contains a colon or a space.
            _ if text.contains([':', ' ']) => Self::Client,
            _ => match text.split_once('/') {
                Some((_, twin)) if twin.starts_with(SCHEDULE_PREFIX) => Self::Schedule,
                Some(_) => Self::Service,
                None => Self::Client,
            },
        }
    }

    /// Whether a value of this holder is a setting, which describes a device, and not a hold, which steers it.
    /// `is_property` says whether the device's kind marks the attribute as a property. Repairs, moves and the release
    /// of all holds leave settings as they are.
    pub fn is_setting(self, is_property: bool) -> bool {
        is_property && !matches!(self, Self::Service | Self::Schedule | Self::Repair)
    }
}

impl Holder {
    pub fn command(id: &str) -> Self {
        Self(format!("{COMMAND_PREFIX}{id}").into())
    }

    pub fn interlock() -> Self {
        INTERLOCK.into()
    }

    pub fn rate_limit() -> Self {
        RATE_LIMIT.into()
    }

    pub fn repair() -> Self {
        REPAIR.into()
    }

    pub fn safe_state() -> Self {
        SAFE_STATE.into()
    }

    pub fn town() -> Self {
        TOWN.into()
    }

    pub fn kind(&self) -> HolderKind {
        HolderKind::of(&self.0)
    }

    /// Whether the holder is a service or a schedule, and therefore has the name of a twin.
    pub fn is_twin(&self) -> bool {
        matches!(self.kind(), HolderKind::Service | HolderKind::Schedule)
    }

    /// Whether the holder is the service, schedule or client with this name.
    pub fn is_named(&self, name: &str) -> bool {
        *self.0 == *name
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Holder {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl From<Arc<str>> for Holder {
    fn from(text: Arc<str>) -> Self {
        Self(text)
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Joins a few of the fragments on which the classification depends, so that near misses are frequent.
    fn texts() -> impl Strategy<Value = String> {
        let words = ["interlock", "limit", "repair", "safe state", "command ", "client:", "schedule-", "quay"];
        let fragment = prop_oneof![
            4 => prop::sample::select(words.to_vec()).prop_map(str::to_owned),
            2 => Just("/".to_owned()),
            1 => "[: /a-zå-]",
        ];
        prop::collection::vec(fragment, 0..5).prop_map(|fragments| fragments.concat())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_096))]

        /// Replicas of different releases must decide alike, so these are the predicates of release 0.2.0.
        #[test]
        fn a_holder_is_classified_as_in_released_programs(text in texts()) {
            let holder = Holder::from(text.as_str());
            let kind = holder.kind();
            let is_twin = text.contains('/') && !text.contains([':', ' ']);
            let has_schedule_name = text.split_once('/').is_some_and(|(_, twin)| twin.starts_with("schedule-"));
            let is_schedule = !text.contains([':', ' ']) && has_schedule_name;
            prop_assert_eq!(holder.as_str(), &text);
            prop_assert_eq!(holder.is_twin(), is_twin);
            prop_assert_eq!(kind == HolderKind::Schedule, is_schedule);
            prop_assert_eq!(kind == HolderKind::Unknown, text.is_empty());
            prop_assert_eq!(kind == HolderKind::Command, text.starts_with("command "));
            prop_assert_eq!(kind == HolderKind::Repair, text == "repair");
            prop_assert_eq!(kind == HolderKind::Interlock, text == "interlock");
            prop_assert_eq!(kind == HolderKind::RateLimit, text == "limit");
            prop_assert_eq!(kind == HolderKind::SafeState, text == "safe state");
        }
    }

    #[test]
    fn each_kind_of_holder_keeps_its_stored_text() {
        let holders = [
            (Holder::default(), "", HolderKind::Unknown),
            (Holder::from("quay/lighting"), "quay/lighting", HolderKind::Service),
            (Holder::from("quay/schedule-night"), "quay/schedule-night", HolderKind::Schedule),
            (Holder::from("client:a/schedule-night"), "client:a/schedule-night", HolderKind::Client),
            (Holder::command("c-1"), "command c-1", HolderKind::Command),
            (Holder::repair(), "repair", HolderKind::Repair),
            (Holder::interlock(), "interlock", HolderKind::Interlock),
            (Holder::rate_limit(), "limit", HolderKind::RateLimit),
            (Holder::safe_state(), "safe state", HolderKind::SafeState),
            (Holder::town(), "town", HolderKind::Town),
        ];
        for (holder, text, kind) in holders {
            assert_eq!((holder.as_str(), holder.kind()), (text, kind));
        }
    }
}
