//! What happens when an attribute's last desired value ends: the device goes to its kind's safe state, or else returns
//! to its local control.

use kvarter_conventions::Holder;
use kvarter_conventions::time::SECOND_US;

use crate::Priority;
use crate::kind::{Class, Kind};
use crate::twins::decide::SERVICE_GONE_US;
use crate::twins::state::desired_values::DesiredValue;

/// A desired value without an end time is removed once the service that set it has not run for this long. This applies
/// if the device's kind sets no delay of its own (`safe_after_s`).
const ABANDONED_AFTER_S: u32 = 600;

#[expect(clippy::cast_possible_truncation, reason = "a minute")]
const SERVICE_GONE_S: u32 = (SERVICE_GONE_US / SECOND_US) as u32;

impl DesiredValue {
    /// Whether this value steers the device. A value for a property, such as a danger level, only describes it.
    pub(crate) fn steers(&self, kind: &Kind) -> bool {
        kind.attribute(self.attribute).is_some_and(|attribute| !attribute.property && !attribute.is_personal())
    }

    /// The safe state that replaces this value, or `None` if the device returns to its local control instead.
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

    /// Returns the desired value that follows this one when it ends at `end_us` and the attribute has no other. The
    /// same value first continues at the default priority for `safe_after_s` seconds, and then the kind's safe state
    /// follows. Returns `None` if there is no safe state.
    pub(crate) fn successor(&self, kind: &Kind, end_us: i64) -> Option<DesiredValue> {
        let safe = self.safe_value(kind)?;
        if self.priority == Priority::Default {
            return Some(safe);
        }
        let until_us = Some(end_us.saturating_add(i64::from(kind.safe_after_s) * SECOND_US));
        Some(DesiredValue { value: self.value.clone(), holder: Holder::default(), until_us, ..safe })
    }

    /// Returns for how many seconds this desired value stays after the service that set it has stopped running. `None`
    /// means that the value stays until its own end time, if it has one.
    pub(crate) fn abandoned_after_s(&self, kind: &Kind) -> Option<u32> {
        if kind.safe_after_s > 0 {
            return Some(kind.safe_after_s.max(SERVICE_GONE_S));
        }
        (kind.class == Class::Device && self.until_us.is_none()).then_some(ABANDONED_AFTER_S)
    }
}
