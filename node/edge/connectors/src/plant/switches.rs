//! The order in which values and the switches between local and remote control are written. Pure.

use crate::observation::Refusal;

/// The write to one switch.
pub(crate) struct SwitchWrite<W> {
    pub(crate) write: W,
    /// Whether the plant accepts values only under remote control. The switch must then be on before they are written,
    /// and stay on until they are released.
    pub(crate) is_first: bool,
}

/// Returns the writes that take control, in order.
pub(crate) fn take<W>(switches: impl Iterator<Item = SwitchWrite<W>>, values: Vec<W>) -> Vec<W> {
    let (first, last): (Vec<_>, Vec<_>) = switches.partition(|switch| switch.is_first);
    let write = |switch: SwitchWrite<W>| switch.write;
    first.into_iter().map(write).chain(values).chain(last.into_iter().map(write)).collect()
}

/// Returns the writes that return `attribute` to local control. `releases` are its own, in the order of its targets.
/// While another attribute is `still_held`, the switches stay on.
///
/// The order is the reverse of taking control, so that a pump is not still on after its setpoint has been reset.
pub(crate) fn release<W>(
    attribute: &str,
    switches: impl Iterator<Item = SwitchWrite<W>>,
    mut releases: Vec<W>,
    still_held: Option<&String>,
) -> Result<Vec<W>, Refusal> {
    releases.reverse();
    match still_held {
        None => Ok(take(switches.map(|switch| SwitchWrite { is_first: !switch.is_first, ..switch }), releases)),
        Some(_) if !releases.is_empty() => Ok(releases),
        Some(other) => Err(format!("{attribute} has no `release` of its own, and {other} is still held")),
    }
}
