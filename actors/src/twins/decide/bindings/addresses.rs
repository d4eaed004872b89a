//! Changes the address in a binding when the device gets another sensor, or another value in the label of its id.
//! A [tag](ConnectorBinding::has_tag) follows only its label.
//!
//! A connector states its protocol when it first starts. Until then, an address may be a tag or the id of a sender, so
//! nothing may replace it that would be wrong for either.

use std::borrow::Cow;
use std::collections::BTreeMap;

use kvarter_conventions::{DEV_EUI_LABEL, ID_LABEL, TAG_LABEL, sensor_key};

use super::ChangedBy;
use super::handover::{check_new_address, check_old_address};
use crate::message::{ConnectorBinding, DeviceRegistration, EarlierAddress, Failure, FailureReason, RegisterDevices};
use crate::twins::authorization::changed_address_property;
use crate::twins::decide::Decider;
use crate::version::ADDRESS_TIMES_VERSION;
use crate::{DeviceNumber, Kind, TwinRef};

/// The number of earlier addresses that a binding keeps, and their maximum length. Twins are stored in pages of bounded
/// size.
const EARLIER_ADDRESSES_MAX: usize = 4;
const EARLIER_ADDRESS_BYTES_MAX: usize = 128;

impl Decider<'_> {
    /// Gives `binding` the earlier addresses of the device, so that a late reading finds the device of its time.
    pub(super) fn date_address(&self, binding: &mut ConnectorBinding, twin: TwinRef<'_>, changed_by: ChangedBy) {
        let present = twin.binding().cloned().unwrap_or_default();
        binding.address_us = present.address_us;
        binding.earlier_addresses = present.earlier_addresses;
        if let ChangedBy::Backdating(time_us) = changed_by {
            let replaced = binding.earlier_addresses.last_mut().filter(|last| last.until_us == present.address_us);
            replaced.into_iter().for_each(|replaced| replaced.until_us = time_us.max(replaced.since_us));
            binding.address_us = time_us;
        }
        let is_new = changed_by == ChangedBy::Others && !is_same_id(&present.address, &binding.address);
        if !is_new || binding.has_tag() || !self.catalog.knows(ADDRESS_TIMES_VERSION) {
            return;
        }
        binding.address_us = self.now.0;
        if (1..=EARLIER_ADDRESS_BYTES_MAX).contains(&present.address.len()) {
            let earlier = &mut binding.earlier_addresses;
            earlier.push(EarlierAddress {
                address: present.address,
                since_us: present.address_us,
                until_us: self.now.0,
            });
            earlier.drain(..earlier.len().saturating_sub(EARLIER_ADDRESSES_MAX));
        }
    }

    /// Lets a bound device have had the id of its sensor as its address since `time_us`.
    pub(in crate::twins::decide) fn backdate_address(&mut self, device: DeviceNumber, time_us: i64) {
        let Some(twin) = self.scratch.device(device) else { return };
        if let Some(binding) = twin.binding().filter(|binding| is_same_id(&binding.address, twin.sensor_id())) {
            self.store_binding(device, Some(binding.clone()), ChangedBy::Backdating(time_us));
        }
    }

    /// Returns what a device that is being retired keeps of its binding, so that its sender is not registered anew.
    pub(in crate::twins::decide) fn last_binding(&self, device: DeviceNumber) -> Option<Box<ConnectorBinding>> {
        let binding = self.scratch.device(device)?.binding().filter(|binding| !binding.has_tag())?;
        let ConnectorBinding { connector, address, address_district, address_us, .. } = binding.clone();
        let last = ConnectorBinding { connector, address, address_district, address_us, ..ConnectorBinding::default() };
        self.catalog.knows(ADDRESS_TIMES_VERSION).then(|| Box::new(last))
    }

    /// Gives a bound device the id of its new sensor as its address.
    pub(in crate::twins::decide) fn follow_sensor(&mut self, device: DeviceNumber, id: &str, is_correction: bool) {
        let Some(twin) = self.scratch.device(device) else { return };
        let Some(binding) = twin.binding() else { return };
        // A connector that has yet to start finds the address itself, in the sensor or in the label of the tag.
        let is_left_to_connector = binding.address.is_empty() && twin.awaits_connector();
        let may_pass_tag_on = binding.has_tag() && binding.next.as_ref().is_some_and(|next| next.awaits_protocol());
        if !is_left_to_connector && !may_pass_tag_on && !is_same_id(&binding.address, id) {
            self.readdress(device, id, "", if is_correction { ChangedBy::Correction } else { ChangedBy::Others });
        }
    }

    /// Adds the label `tag` to each registration that leaves it out although the device's address depends on it.
    /// Without the label, the connector would hand the plant back and stop polling it. An empty value removes the label
    /// of a bound device on purpose.
    pub(in crate::twins::decide) fn with_kept_tags<'r>(
        &self,
        request: &'r RegisterDevices,
    ) -> Cow<'r, RegisterDevices> {
        let mut completed = Cow::Borrowed(request);
        for (index, device) in request.devices.iter().enumerate() {
            let known = self.scratch.device_named(&device.name);
            let Some(twin) = known.filter(|twin| twin.binding().is_some()) else { continue };
            match (device.labels.get(TAG_LABEL), labelled_tag(twin)) {
                (Some(given), _) if given.is_empty() => {
                    completed.to_mut().devices[index].labels.remove(TAG_LABEL);
                }
                (None, Some(tag)) => {
                    completed.to_mut().devices[index].labels.insert(TAG_LABEL.to_owned(), tag.to_owned());
                }
                _ => {}
            }
        }
        completed
    }

    /// Changes a device's address if the label that it follows differs from that in `earlier_labels`. A device that has
    /// never reported under its name follows a DevEUI that it gets later.
    pub(in crate::twins::decide) fn follow_address_label(
        &mut self,
        device: DeviceNumber,
        earlier_labels: &BTreeMap<String, String>,
    ) {
        let Some(twin) = self.scratch.device(device) else { return };
        let Some(mut label) = twin.binding().map(|binding| binding.address_label.clone()) else { return };
        if label == ID_LABEL && twin.labels().contains_key(DEV_EUI_LABEL) && twin.reported().next().is_none() {
            DEV_EUI_LABEL.clone_into(&mut label);
        }
        let address = twin.labels().get(&label).cloned();
        if address.as_ref() != earlier_labels.get(&label) {
            self.readdress(device, &address.unwrap_or_default(), &label, ChangedBy::Others);
        }
    }

    /// Changes the address of a bound device, also for the connector that is about to get it. A tag never replaces
    /// the id of a sender, nor the other way round.
    fn readdress(&mut self, device: DeviceNumber, address: &str, label: &str, changed_by: ChangedBy) {
        let Some(binding) = self.scratch.device(device).and_then(TwinRef::binding) else { return };
        let is_tag = binding.has_tag() && !label.is_empty();
        let readdressed = |binding: &ConnectorBinding| {
            if binding.has_tag() != is_tag {
                return binding.clone();
            }
            ConnectorBinding { address: address.to_owned(), address_label: label.to_owned(), ..binding.clone() }
        };
        let next = binding.next.as_deref().map(|next| Box::new(readdressed(next)));
        self.store_binding(device, Some(ConnectorBinding { next, ..readdressed(binding) }), changed_by);
    }
}

/// Returns the label `tag` if the binding takes its address from there, or may do so when its connector claims it.
fn labelled_tag(twin: TwinRef<'_>) -> Option<&str> {
    let binding = twin.binding()?;
    let tag = twin.labels().get(TAG_LABEL)?;
    let may_follow_later = binding.address.is_empty() && (binding.has_tag() || twin.awaits_connector());
    (binding.address_label == TAG_LABEL || may_follow_later).then_some(tag.as_str())
}

/// Refuses a sensor whose `id` would replace an address that may be a tag. An empty `id` leaves the address as it is.
pub(in crate::twins::decide) fn check_new_sensor(twin: TwinRef<'_>, id: &str) -> Result<(), Failure> {
    let Some(ConnectorBinding { address, connector, .. }) = twin.binding() else { return Ok(()) };
    let is_replaced = !id.is_empty() && !address.is_empty() && !is_same_id(address, id);
    let is_of_sensor = twin.stated_sensor_id().is_some_and(|present| is_same_id(address, present));
    if !is_replaced || is_of_sensor || !twin.awaits_connector() {
        return Ok(());
    }
    let text = format!(
        "the connector `{connector}` has not started yet, so the address `{address}` of `{}` may be a tag that must \
         stay: start the connector first, or bind the device with the address `{id}`",
        twin.name()
    );
    Err(Failure::new(FailureReason::Conflict, text))
}

/// Checks the address that a bound device would get from the labels and properties in `device`.
pub(in crate::twins::decide) fn check_registration(
    twin: TwinRef<'_>,
    kind: &Kind,
    device: &DeviceRegistration,
) -> Result<(), String> {
    let Some(binding) = twin.binding() else { return Ok(()) };
    if changed_address_property(Some(twin), kind, device).is_some() {
        check_old_address(twin, kind)?;
    }
    let address = device.labels.get(&binding.address_label);
    if address == twin.labels().get(&binding.address_label) {
        return Ok(());
    }
    check_new_address(
        twin,
        kind,
        &ConnectorBinding { address: address.cloned().unwrap_or_default(), ..binding.clone() },
    )
}

/// Returns `binding` with the address of `other`.
pub(super) fn with_address(binding: ConnectorBinding, other: ConnectorBinding) -> ConnectorBinding {
    let ConnectorBinding { address, address_parts, address_district, address_label, .. } = other;
    ConnectorBinding { address, address_parts, address_district, address_label, ..binding }
}

/// Returns `binding` with the tag in the device's `label`, unless a person has stated one. The label is read here and
/// not by the connector, whose copy of it may be outdated.
pub(super) fn with_tag(binding: ConnectorBinding, label: &str, twin: TwinRef<'_>) -> ConnectorBinding {
    let is_stated = !binding.address.is_empty() && binding.address_label.is_empty();
    if is_stated || label.is_empty() {
        return binding;
    }
    let address = twin.labels().get(label).cloned().unwrap_or_default();
    with_address(binding, ConnectorBinding { address, address_label: label.to_owned(), ..ConnectorBinding::default() })
}

/// Whether a device keeps its address when it goes to the connector in `wanted`. A tag has a meaning only in its own
/// protocol.
pub(super) fn inherits_address(wanted: &ConnectorBinding, present: &ConnectorBinding) -> bool {
    let is_known = !wanted.protocol.is_empty() && !present.protocol.is_empty();
    let changes_protocol = is_known && wanted.protocol != present.protocol;
    !(changes_protocol && (wanted.has_tag() || present.has_tag()))
}

/// Whether a connector may replace a binding's address with the one in `asked`. It may add details or change the
/// spelling, but only a person can choose another sender.
pub(super) fn may_readdress(binding: &ConnectorBinding, asked: &ConnectorBinding) -> bool {
    binding.address.is_empty() || is_same_id(&binding.address, &asked.address)
}

/// Compares two ids of senders, ignoring letter case and separators.
pub(super) fn is_same_id(one: &str, other: &str) -> bool {
    sensor_key(one).replace('-', "") == sensor_key(other).replace('-', "")
}
