//! The settings of a twin, with the safe state of its kind as the default.

use kvarter_control::{Mode, Value, ValueRef};
use kvarter_conventions::InDistrict as _;

use crate::TwinRef;
use crate::kind::{Class, Kind, STATUS};

/// Returns a twin's setting `name`: the desired value in force, or else the default from the kind's `safe_state`.
pub(crate) fn value<'a>(kind: &'a Kind, twin: Option<TwinRef<'a>>, name: &str) -> Option<&'a Value> {
    let attribute = kind.attribute_named(name)?;
    let Some(twin) = twin else { return kind.safe_state.get(name) };
    twin.in_force(attribute.number).or_else(|| default(kind, twin.name(), name))
}

/// The default of a setting, which is the kind's safe state. As an exception, no service in a drill district is
/// automatic by default, because it would override the drill's own desired values.
pub(crate) fn default<'a>(kind: &'a Kind, twin_name: &str, name: &str) -> Option<&'a Value> {
    let value = kind.safe_state.get(name)?;
    let is_mode = kind.class == Class::Service && name == Mode::ATTRIBUTE;
    if is_mode && !twin_name.counts_for_town() && Mode::named(Some(value.as_ref())) == Mode::Automatic {
        return None;
    }
    Some(value)
}

/// Returns the mode, such as `off` or `automatic`, that is set in a service's twin.
pub(crate) fn mode(kind: &Kind, twin: Option<TwinRef<'_>>) -> Mode {
    Mode::named(value(kind, twin, Mode::ATTRIBUTE).map(Value::as_ref))
}

/// Whether the record's `status` is one that its kind lists as finished, such as `cleared` for an alarm.
pub(crate) fn is_closed(kind: &Kind, record: TwinRef<'_>) -> bool {
    let status = value(kind, Some(record), STATUS).map(Value::as_ref);
    kind.closed.iter().any(|closed| status == Some(ValueRef::Text(closed)))
}
