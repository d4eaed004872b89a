//! Sets and removes properties, which are facts about an asset that people set. Also sets the values that a record (a
//! twin without a device, such as a work order) is registered with.

use crate::kind::{Attribute, Class, Kind};
use crate::message;
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{Priority, TwinRef};
use kvarter_control::Value;

/// What a registration changes among a twin's desired values and properties.
#[derive(Default)]
pub(super) struct Changes {
    pub(super) set: Vec<DesiredValue>,
    pub(super) ended: Vec<Place>,
}

impl Changes {
    pub(super) fn is_empty(&self) -> bool {
        self.set.is_empty() && self.ended.is_empty()
    }
}

impl DesiredValue {
    pub(super) fn property(attribute: &Attribute, value: Value) -> Self {
        Self { is_property: true, ..Self::new(attribute.number, Priority::Default, value) }
    }
}

impl Decider<'_> {
    /// Returns the attribute `name` if it is a property (a fact about the asset that people set) that cannot be
    /// controlled with desired values. Returns `None` for the priorities of services and schedules, which may not set
    /// properties.
    pub(super) fn plain_property<'k>(&self, kind: &'k Kind, name: &str, priority: Priority) -> Option<&'k Attribute> {
        if matches!(priority, Priority::Service | Priority::Schedule) {
            return None;
        }
        kind.attribute_named(name).filter(|attribute| attribute.property && !attribute.writable)
    }

    /// Returns the changes that set the properties (facts about the asset) given in the registration `device`. `known`
    /// is the device's twin if it is already registered.
    pub(super) fn property_changes(
        &self,
        kind: &Kind,
        device: &message::DeviceRegistration,
        known: Option<TwinRef<'_>>,
    ) -> Result<Changes, String> {
        let mut changes = Changes::default();
        for (name, given) in &device.properties {
            let (attribute, value) = kind.accept_registered(name, given, &device.name)?;
            let at = |priority| known?.twin.desired_values.at(&Place::exact(attribute.number, priority));
            // End an operator's earlier value, which would override the newly registered one. A temporary value is left
            // to expire instead. Personal data is the exception: it always has an end time, so that does not mark it as
            // temporary.
            let by_operator =
                at(Priority::Operator).filter(|desired| desired.until_us.is_none() || attribute.is_personal());
            let stated = by_operator.into_iter().chain(at(Priority::Default));
            let Some(value) = value else {
                changes.ended.extend(stated.map(DesiredValue::place));
                continue;
            };
            let shown = stated.clone().next().filter(|desired| self.without_lifetime(kind, desired).is_stated());
            if shown.is_some_and(|desired| desired.value == value) {
                continue;
            }
            if kind.class == Class::Record {
                let holder = self.caller.as_str().into();
                changes
                    .set
                    .push(DesiredValue { holder, ..DesiredValue::new(attribute.number, Priority::Operator, value) });
            } else {
                changes.ended.extend(by_operator.map(DesiredValue::place));
                changes.set.push(DesiredValue::property(attribute, value));
            }
        }
        Ok(changes)
    }
}
