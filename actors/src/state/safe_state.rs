//! What a kind says about the time after a hold: a safe state, or else the device's local control.

use kvarter_conventions::Holder;
use kvarter_conventions::time::SECOND_US;

use crate::Priority;
use crate::decide::SERVICE_GONE_US;
use crate::kind::{Class, Kind};
use crate::state::desired_values::{DesiredValue};

/// How long a service's value without an end outlasts its service, where the kind has no `safe_after_s`.
const ABANDONED_AFTER_S: u32 = 600;

#[expect(clippy::cast_possible_truncation, reason = "a minute")]
const SERVICE_GONE_S: u32 = (SERVICE_GONE_US / SECOND_US) as u32;

impl DesiredValue {
    /// The safe state in place of this value. `None`: the device returns to its local control.
    pub(crate) fn safe_value(&self, kind: &Kind) -> Option<DesiredValue> {
        if kind.safe_after_s == 0 {
            return None;
        }
        let value = kind.safe_state.get(&kind.attribute(self.attribute)?.name)?.clone();
        Some(DesiredValue {
            value,
            priority: Priority::Default,
            holder: Holder::safe_state(),
            caller: None,
            until_us: None,
            set_us: 0,
            earlier: None,
            ..self.clone()
        })
    }

    /// What replaces the last value of an attribute when it ends at `end_us`: the same value, for as long as a device
    /// may continue without a controller; then the safe state.
    pub(crate) fn successor(&self, kind: &Kind, end_us: i64) -> Option<DesiredValue> {
        let safe = self.safe_value(kind)?;
        if self.priority == Priority::Default {
            return Some(safe);
        }
        let until_us = Some(end_us.saturating_add(i64::from(kind.safe_after_s) * SECOND_US));
        Some(DesiredValue { value: self.value.clone(), holder: Holder::default(), until_us, ..safe })
    }

    /// For how many seconds a service's value stays after the service's last step. `None`: until its own end, if any.
    pub(crate) fn abandoned_after_s(&self, kind: &Kind) -> Option<u32> {
        if kind.safe_after_s > 0 {
            return Some(kind.safe_after_s.max(SERVICE_GONE_S));
        }
        (kind.class == Class::Device && self.until_us.is_none()).then_some(ABANDONED_AFTER_S)
    }
}
