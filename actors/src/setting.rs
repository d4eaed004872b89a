//! The settings of a twin, with the safe state of its kind as the default.

use kvarter_control::{Mode, Value, ValueRef};

use crate::TwinRef;
use crate::kind::{Kind, STATUS};

/// The desired value in force, or the kind's safe state.
pub(crate) fn value<'a>(kind: &'a Kind, twin: Option<TwinRef<'a>>, name: &str) -> Option<&'a Value> {
    let attribute = kind.attribute_named(name)?;
    twin.and_then(|twin| twin.in_force(attribute.number)).or_else(|| kind.safe_state.get(name))
}

/// The mode of a service's twin.
pub(crate) fn mode(kind: &Kind, twin: Option<TwinRef<'_>>) -> Mode {
    Mode::named(value(kind, twin, Mode::ATTRIBUTE).map(Value::as_ref))
}

/// Whether the record's status is one of the closed ones.
pub(crate) fn is_closed(kind: &Kind, record: TwinRef<'_>) -> bool {
    let status = value(kind, Some(record), STATUS).map(Value::as_ref);
    kind.closed.iter().any(|closed| status == Some(ValueRef::Text(closed)))
}
