//! Decides whether a person may give a device to another connector or address, and remembers the connectors that have lost it.

use kvarter_control::{Kind as _, kinds};

use super::addresses::is_same_id;
use crate::message::{ChangeBindings, ConnectorBinding, ConnectorStatus, Failure, FailureReason, HandBack};
use crate::twins::state::OCPP;
use crate::{DesiredValue, Kind, Priority, TwinRef};

/// Maximum number of connectors in `previous`. One that is stopped for good never leaves that list by itself.
const PREVIOUS_MAX: usize = 8;

/// Refuses a new owner that would leave the device without a connector, or its holds without effect. `wanted` is `None`
/// if the binding is to be removed.
pub(super) fn check(
    twin: TwinRef<'_>,
    kind: &Kind,
    wanted: Option<&ConnectorBinding>,
    request: &ChangeBindings,
) -> Result<(), Failure> {
    let status = request.new_connector();
    let name = twin.name();
    let refused = |text: String| Err(Failure::new(FailureReason::Conflict, text));
    let Some(wanted) = wanted else {
        if twin.connectivity().0 {
            return refused(format!(
                "`{name}` is connected, and would be bound again at once: stop its connector first"
            ));
        }
        if twin.plant_record().is_some_and(|record| record.is_overridden() || !record.left_behind.is_empty()) {
            return refused(format!(
                "`{name}` is overridden on site or not handed back, and only its binding records that: check the plant, \
                 and run `kvarter twin confirm` first"
            ));
        }
        return Ok(());
    };
    let connector = &wanted.connector;
    if status == ConnectorStatus::Unknown {
        return refused(format!("there is no connector `{connector}`: check the name, or start it first"));
    }
    if twin.binding().is_some_and(|present| present.connector == *connector) {
        return Ok(());
    }
    if twin.kind() == kinds::Connector::NAME {
        return refused(format!("`{name}` is the twin of a connector, and stays with it"));
    }
    match obstacle_to_holds(twin, wanted, status) {
        Some(obstacle) if is_held(twin, kind) => refused(format!(
            "`{name}` is held, and `{connector}` {obstacle}: end the hold first, or choose a connector that can \
             continue it"
        )),
        Some(obstacle) if twin.awaits_confirmation() && !request.confirmed => refused(format!(
            "`{name}` has not got its release yet, and `{connector}` {obstacle}: wait for that, or hand the plant back on \
             site and confirm that its old connector is stopped"
        )),
        _ => Ok(()),
    }
}

/// Checks a binding to the device's present connector, which may have another address.
pub(super) fn check_new_address(twin: TwinRef<'_>, kind: &Kind, wanted: &ConnectorBinding) -> Result<(), String> {
    let gets_orders = |binding: &&ConnectorBinding| binding.has_tag() || binding.sends_orders_to_id();
    match twin.binding().filter(gets_orders) {
        Some(present) if leaves_address(present, wanted) => check_old_address(twin, kind),
        _ => Ok(()),
    }
}

/// Refuses to leave the device's address while the equipment there may follow a hold, and nobody would hand it back.
/// Only a running connector remembers the old address.
pub(super) fn check_old_address(twin: TwinRef<'_>, kind: &Kind) -> Result<(), String> {
    let is_safe = |desired: &DesiredValue| desired.safe_value(kind).is_some_and(|safe| safe.value == desired.value);
    let held: Vec<_> = twin.desired().filter(|desired| desired.steers(kind) && !is_safe(desired)).collect();
    if twin.twin.session_us == 0 || (held.is_empty() && !twin.awaits_confirmation()) {
        return Ok(());
    }
    let (is_connected, _) = twin.connectivity();
    let needs_release = held.iter().any(|desired| desired.safe_value(kind).is_none());
    // The OCPP connector sends nothing to a charger that is no longer bound.
    let is_charger = twin.binding().is_some_and(|binding| binding.protocol == OCPP);
    let obstacle = if !is_connected {
        "is not connected to release it: start the connector"
    } else if is_charger {
        "cannot hand it back there: end the hold, and wait for the safe state,"
    } else if needs_release && twin.hand_back() == HandBack::Impossible {
        "cannot release it: end the hold, and hand the plant back on site,"
    } else {
        return Ok(());
    };
    Err(format!(
        "`{}` may still follow a hold at its present address, and its connector {obstacle} before you change the address",
        twin.name()
    ))
}

/// Whether orders would go to other equipment. An address or a level that is only added changes nothing.
fn leaves_address(present: &ConnectorBinding, wanted: &ConnectorBinding) -> bool {
    let is_same = if present.has_tag() {
        present.address == wanted.address
    } else {
        is_same_id(&present.address, &wanted.address)
    };
    let is_changed = |(level, value): (&String, &String)| wanted.address_parts.get(level).is_some_and(|it| it != value);
    (!present.address.is_empty() && !is_same) || present.address_parts.iter().any(is_changed)
}

fn is_held(twin: TwinRef<'_>, kind: &Kind) -> bool {
    twin.desired().any(|desired| desired.steers(kind) && desired.priority != Priority::Default)
}

/// Returns why the new connector cannot do for a hold what the present gateway does. The plant would return to its own
/// control unnoticed, or never be released from its last order.
fn obstacle_to_holds(twin: TwinRef<'_>, wanted: &ConnectorBinding, status: ConnectorStatus) -> Option<String> {
    let (is_connected, _) = twin.connectivity();
    let can_hand_back = twin.session().is_some() && twin.hand_back() != HandBack::Impossible;
    match status {
        ConnectorStatus::Stopped if is_connected => Some("is not running".to_owned()),
        ConnectorStatus::CannotHandBack if can_hand_back => Some("cannot hand devices back".to_owned()),
        _ => {
            let present = twin.binding()?;
            protocol_change(present, wanted)
                .or_else(|| leaves_address(present, wanted).then(|| "would not release its old address".to_owned()))
        }
    }
}

/// Returns what a person should check if the device goes to the connector in `wanted`.
pub(super) fn warning(twin: TwinRef<'_>, wanted: &ConnectorBinding) -> Option<String> {
    let present = twin.binding().filter(|present| present.connector != wanted.connector)?;
    let change = protocol_change(present, wanted)?;
    Some(format!("`{}` {change}; check that it can serve such a device", wanted.connector))
}

fn protocol_change(present: &ConnectorBinding, wanted: &ConnectorBinding) -> Option<String> {
    let differs = differ(&present.protocol, &wanted.protocol);
    differs.then(|| format!("speaks {} instead of {}", wanted.protocol, present.protocol))
}

/// An empty text is unknown, and differs from nothing.
fn differ(old: &str, new: &str) -> bool {
    !old.is_empty() && !new.is_empty() && !is_same_id(old, new)
}

/// Adds the device's present connector to `wanted.previous` if it is replaced. It may then read the twin until it has
/// noticed that, however often the device changes hands meanwhile.
pub(super) fn with_previous(mut wanted: ConnectorBinding, twin: TwinRef<'_>) -> ConnectorBinding {
    let Some(present) = twin.binding() else { return wanted };
    wanted.previous.clone_from(&present.previous);
    let owner = present.owner();
    // A vendor's gateway never confirms, so its right to read the twin would never end.
    if owner != wanted.owner() && !owner.connector.is_empty() && !wanted.previous.contains(&owner) {
        wanted.previous.push(owner);
    }
    if wanted.previous.len() > PREVIOUS_MAX {
        wanted.previous.remove(0);
    }
    wanted
}
