//! Derives from a twin what has to be sent to its device. Pure.

use crate::kind::Kind;
use crate::message::{self, DeliveredValue};
use crate::runtime::device::Session;
use crate::twins::decide::{bounded, sets};
use crate::twins::state::desired_values::Place;
use crate::{DesiredValue, Priority, TwinRef};

/// The pending deliveries of a device according to its twin.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PendingDeliveries {
    /// The device's open sessions, in the order in which they are tried. Empty if the device is not connected.
    pub(crate) sessions: Vec<Session>,
    /// Open commands, most urgent first.
    pub(crate) commands: Vec<message::CommandDelivery>,
    /// The desired values in force, and for each value that has ended, a release that hands the device back to its
    /// local control.
    pub(crate) desired: Vec<DeliveredValue>,
    /// Whether the device has yet to report some of its desired values, or to confirm that it is back under local
    /// control. If this is false, sending it the values once is enough.
    pub(crate) is_diverging: bool,
}

impl PendingDeliveries {
    pub(crate) fn of(twin: TwinRef<'_>, kind: Option<&Kind>) -> Self {
        let sessions = twin.open_sessions().map(|(stream, record)| Session {
            stream,
            node: record.node,
            connection: record.connection,
            since_us: record.state_us.max(twin.twin.session_us),
        });
        let mut open: Vec<_> = twin.open_commands().collect();
        // The sort is stable, so commands of equal priority stay in the order in which they were issued.
        open.sort_by_key(|command| command.priority);
        // Find the attributes that open commands set. Sending the old desired value of such an attribute would undo the
        // command.
        let commanded = kind.into_iter().flat_map(|kind| open.iter().flat_map(move |it| sets(kind, &it.action)));
        let commanded: Vec<u32> = commanded.map(|(_, attribute)| attribute.number.to_message()).collect();
        let is_due =
            |desired: &&DesiredValue| !commanded.contains(&desired.attribute.to_message()) || !twin.reports(desired);
        let values = twin.desired().filter(is_due).map(|desired| delivered(twin, kind, desired));
        let releases = twin.releases().iter().filter(|release| !commanded.contains(&release.attribute));
        Self {
            sessions: sessions.collect(),
            commands: open.into_iter().map(command_delivery).collect(),
            is_diverging: twin.is_diverging(),
            desired: values.chain(releases.cloned().map(Into::into)).collect(),
        }
    }
}

fn command_delivery(command: &message::CommandRecord) -> message::CommandDelivery {
    message::CommandDelivery {
        is_emergency: command.priority == crate::Priority::Emergency.to_message(),
        id: command.id.clone(),
        action: command.action.clone(),
        arguments: command.arguments.clone(),
        deadline_us: command.deadline_us,
        traceparent: command.traceparent.clone(),
    }
}

/// Builds the delivery of a desired value in force. It includes the values that take over when this one expires, so
/// that the gateway can continue without the cluster.
fn delivered(twin: TwinRef<'_>, kind: Option<&Kind>, in_force: &DesiredValue) -> DeliveredValue {
    let value = Some(in_force.value.to_message());
    let Some((kind, wanted)) = kind.zip(twin.wanted(in_force)) else {
        let attribute = in_force.attribute.to_message();
        return DeliveredValue { attribute, value, priority: in_force.priority.to_message(), ..Default::default() };
    };
    let following = following(twin, kind, wanted).iter().map(|desired| held(twin, kind, desired)).collect();
    DeliveredValue { value, following, ..held(twin, kind, wanted) }
}

/// Returns the desired values that would take over, one after the other, once `wanted` expires, assuming that nobody
/// sets or renews a value.
fn following(twin: TwinRef<'_>, kind: &Kind, wanted: &DesiredValue) -> Vec<DesiredValue> {
    if wanted.is_kept() {
        return wanted.safe_value(kind).into_iter().collect();
    }
    let all = || twin.twin.desired_values.wanted(wanted.attribute);
    let mut following: Vec<DesiredValue> = all().skip(1).cloned().collect();
    let default = twin.twin.desired_values.at(&Place::exact(wanted.attribute, Priority::Default));
    if default.is_some_and(|default| default.until_us.is_none()) {
        return following;
    }
    let last = all().max_by_key(|desired| desired.until_us.unwrap_or(i64::MAX));
    let successor = last.and_then(|last| last.successor(kind, last.until_us?));
    following.extend(successor.filter(|successor| successor.until_us.is_some()));
    following.extend(wanted.safe_value(kind));
    following
}

/// Converts a desired value into the form that is sent to the device, clamped to any minimum or maximum that applies at
/// its priority.
fn held(twin: TwinRef<'_>, kind: &Kind, desired: &DesiredValue) -> DeliveredValue {
    let attribute = kind.attribute(desired.attribute);
    let bounded =
        attribute.and_then(|attribute| bounded(attribute, &desired.value, &twin.twin.desired_values, desired.priority));
    let is_endless_of_service = desired.until_us.is_none() && twin.state.service(desired.holder.as_str()).is_some();
    let outage_max_s = if is_endless_of_service { desired.abandoned_after_s(kind) } else { None };
    DeliveredValue {
        attribute: desired.attribute.to_message(),
        value: Some(bounded.as_ref().map_or(&desired.value, |(value, _)| value).to_message()),
        priority: desired.priority.to_message(),
        until_us: desired.until_us.unwrap_or_default(),
        outage_max_s: outage_max_s.unwrap_or_default(),
        ..Default::default()
    }
}

impl From<message::Release> for DeliveredValue {
    fn from(message::Release { attribute, value, end_us }: message::Release) -> Self {
        Self { attribute, value, until_us: end_us, is_released: true, ..Self::default() }
    }
}
