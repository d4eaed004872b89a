//! The types through which readers see a twin's values. Pages store values in a denser form, so these are views that
//! are cheap to copy.

use kvarter_control::{SensorPace, Value, ValueRef};

use crate::twins::reading::ReadingMark;
use crate::{AttributeNumber, message};

/// The last known value of one attribute.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ReportedValue<'a> {
    /// 1 good, 2 uncertain, 3 out of range. Whether the value is stale depends on the reader's clock.
    pub quality: u8,
    pub attribute: AttributeNumber,
    /// For how many seconds the value had been unchanged at `observed_us`. Zero unless the attribute is checked for
    /// frozen sensors. `u32::MAX` means unknown, because the gateway has marked the value as uncertain.
    pub(crate) unchanged_s: u32,
    /// What the plausibility rule has learned about how long this sensor may repeat a value before it counts as frozen.
    pub(crate) pace: SensorPace,
    pub observed_us: i64,
    pub value: TwinValue<'a>,
}

impl ReportedValue<'_> {
    pub(crate) fn is_uncertain(self) -> bool {
        ReadingMark(self.quality.into()).is_uncertain()
    }

    /// Whether it is uncertain because its gateway or its service says so, and not because of a plausibility rule.
    pub(crate) fn is_withdrawn(self) -> bool {
        self.unchanged_s == super::recent::WITHDRAWN_S
    }
}

/// A value that is borrowed from a twin. Its accessors match those of [`Value`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TwinValue<'a>(pub(super) ValueRef<'a>);

impl<'a> TwinValue<'a> {
    #[inline]
    pub fn as_ref(self) -> ValueRef<'a> {
        self.0
    }

    #[inline]
    pub fn text(self) -> Option<&'a str> {
        if let ValueRef::Text(text) = self.0 { Some(text) } else { None }
    }

    pub fn to_value(self) -> Value {
        self.0.to_value()
    }

    pub fn to_message(self) -> message::Value {
        self.0.to_message()
    }
}

impl<'a> From<&'a Value> for TwinValue<'a> {
    fn from(value: &'a Value) -> Self {
        Self(value.as_ref())
    }
}
