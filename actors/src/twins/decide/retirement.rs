//! Hands a device back when its twin is retired.
//!
//! The retirement takes effect at once. The retired twin keeps the releases and safe values for the device, and they are
//! delivered on the streams that the device had. A release stays until the gateway confirms it, the name is registered
//! again, or the retired twin is deleted. Until then it is a cause for the alarm `not_handed_back`.

use kvarter_control::Value;
use kvarter_conventions::sensor_key;

use crate::message::{self, fact::Fact};
use crate::twins::decide::{Decider, Effect};
use crate::twins::state::CommandState;
use crate::twins::state::desired_values::DesiredValue;
use crate::{AttributeNumber, Class, DeviceNumber, Kind, Priority, StreamId, TwinRef};

/// What has to be sent to a device after its retirement.
#[derive(Default)]
pub(super) struct LastOrders {
    pub(super) releases: Vec<message::Release>,
    pub(super) safe_values: Vec<message::DesiredAttribute>,
}

impl Decider<'_> {
    /// Returns what hands back a device that is about to be retired. A device that never had a gateway needs nothing.
    pub(super) fn hand_back_for_retirement(&mut self, device: DeviceNumber) -> LastOrders {
        self.release_delivered_commands(device);
        let Some((twin, kind)) = self.device_with_kind(device) else { return LastOrders::default() };
        if kind.class != Class::Device || twin.twin.session_us == 0 {
            return LastOrders::default();
        }
        let (is_connected, _) = twin.connectivity();
        let mut orders = LastOrders { releases: twin.releases().to_vec(), safe_values: Vec::new() };
        for desired in twin.desired().filter(|desired| desired.steers(kind)) {
            match desired.safe_value(kind) {
                Some(safe) if is_connected => orders.safe_values.push(safe.to_message()),
                Some(safe) if safe.value == desired.value => {}
                // A safe value that cannot be delivered is stored as a release too, so that it raises the alarm.
                Some(_) | None => orders.releases.push(self.release_of(desired)),
            }
        }
        orders
    }

    /// Releases the values of the open commands that the gateway has received, since the device may have executed them.
    fn release_delivered_commands(&mut self, device: DeviceNumber) {
        let open = self.scratch.device(device).into_iter().flat_map(TwinRef::open_commands);
        let delivered = open.filter(|command| command.state == CommandState::Delivered.to_message());
        for command in delivered.cloned().collect::<Vec<_>>() {
            self.release_unanswered(device, &command);
        }
    }

    /// Wakes the actors of the retired devices whose releases have waited for `stream` to be opened again.
    pub(super) fn resume_hand_backs(&mut self, stream: StreamId) {
        let names = self.scratch.stream(stream).into_iter().flat_map(|stream| stream.retired.iter());
        let retired = names.filter_map(|name| self.scratch.handed_back_named(name));
        let waiting = retired.filter(|twin| twin.awaits_confirmation());
        self.effects.extend(waiting.map(|twin| Effect::Activate(twin.number())));
    }

    /// Passes the unconfirmed releases of a retired device to the newly registered `device` of the same name and kind.
    /// Gateways take the two for the same device.
    pub(super) fn inherit_releases(&mut self, device: DeviceNumber, name: &str, kind: &Kind) {
        let Some(retired) = self.scratch.handed_back_named(name) else { return };
        if retired.kind() != kind.name || retired.releases().is_empty() {
            return;
        }
        // A twin that names another sender stands for another plant, so the alarm about the retired one has to stay.
        let sender = self.scratch.device(device).and_then(TwinRef::stated_sensor_id);
        if sender.is_some_and(|id| sensor_key(id) != sensor_key(retired.sensor_id())) {
            return;
        }
        let mut passed = message::DesiredChanged { device: retired.number().0, ..Default::default() };
        let mut inherited = message::DesiredChanged { device: device.0, ..Default::default() };
        for release in retired.releases() {
            passed.confirmed.push(release.attribute);
            match safe_value_after(release, kind) {
                Some(safe) => inherited.set.push(safe.to_message()),
                None => inherited.released.push(release.clone()),
            }
        }
        self.push(Fact::DesiredChanged(passed));
        self.push(Fact::DesiredChanged(inherited));
        self.effects.push(Effect::Activate(device));
    }
}

fn safe_value_after(release: &message::Release, kind: &Kind) -> Option<DesiredValue> {
    let attribute = kind.attribute(AttributeNumber::from_message(release.attribute)?)?;
    let value = Value::from_message(release.value.as_ref()?)?;
    let last = DesiredValue::new(attribute.number, Priority::Default, value);
    DesiredValue { tolerance: attribute.tolerance, ..last }.safe_value(kind)
}
