//! What a device's kind says about the danger of writing one of its attributes. Pure.

use std::time::Duration;

use kvarter_api::v1::{Kind, Value, value};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Nature {
    /// The shortest time between two changes of the attribute.
    pub(super) change_interval: Duration,
    /// Whether the device has only a safe state instead of a control of its own, as a lamp does. Nobody on site takes
    /// such a device over.
    pub(crate) lacks_local_control: bool,
    /// Whether the attribute can stop the device, and so also start it. A temperature cannot.
    pub(crate) is_of_machine: bool,
}

impl Nature {
    pub(crate) fn of(kind: &Kind, attribute: &str) -> Self {
        let Some(described) = kind.attributes.iter().find(|it| it.name == attribute) else { return Self::default() };
        Self {
            change_interval: Duration::from_secs(described.change_interval_s.into()),
            lacks_local_control: kind.safe_after_s > 0 && kind.safe_state.contains_key(attribute),
            is_of_machine: described.minimum.is_none_or(|minimum| minimum <= 0.0),
        }
    }

    pub(super) fn may_start_machine(self, value: &Value) -> bool {
        self.is_of_machine && !is_stop(value)
    }
}

/// Returns whether `value` is `false`, 0 or `off`.
pub(crate) fn is_stop(value: &Value) -> bool {
    match &value.kind {
        Some(value::Kind::Boolean(is_on)) => !is_on,
        Some(value::Kind::Text(text)) => text == "off",
        _ => value.number() == Some(0.0),
    }
}
