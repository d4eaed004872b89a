//! Copies the town's settings of services to the twins of those services.
//!
//! An inherited value is a desired value with the priority `operator` and the holder `town`. So everything that reads a
//! service's twin sees the value in force, and knows where it comes from. A district overrides the value by writing its
//! own to the same slot. The shard never replaces such a value, and puts the town's back when it is cleared or ends.

use kvarter_conventions::{Holder, HolderKind};

use crate::kind::{Attribute, Class};
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{Catalog, DeviceNumber, Priority, ShardState, TwinRef};

/// What must change on the twin of a service so that it has the town's present values.
#[derive(Default)]
struct Inheritance {
    set: Vec<DesiredValue>,
    ended: Vec<Place>,
}

impl Inheritance {
    /// Returns `None` if the twin is up to date.
    fn of(service: TwinRef<'_>, catalog: &Catalog) -> Option<Self> {
        if !catalog.town().services.contains_key(service.kind()) || service.is_out_of_service() {
            return None;
        }
        let mut inheritance = Self::default();
        for attribute in catalog.kind(service.kind())?.attributes.iter().filter(|attribute| attribute.writable) {
            let place = Place::exact(attribute.number, Priority::Operator);
            let held = service.twin.desired_values.at(&place);
            let wanted = catalog.town().inherited(service.kind(), service.name(), &attribute.name);
            let is_overridden = held.is_some_and(|held| held.holder.kind() != HolderKind::Town);
            if is_overridden || held.map(|held| &held.value) == wanted {
                continue;
            }
            match inherited_value(service, attribute, catalog) {
                Some(desired) if held.is_some_and(|held| held.value == desired.value) => {}
                Some(desired) => inheritance.set.push(desired),
                None => inheritance.ended.extend(held.map(DesiredValue::place)),
            }
        }
        (!inheritance.set.is_empty() || !inheritance.ended.is_empty()).then_some(inheritance)
    }
}

/// The desired value that a twin gets from the town for `attribute`. There is none if the twin is no service, or if the
/// kind was changed so that it no longer accepts the town's value.
pub(super) fn inherited_value(service: TwinRef<'_>, attribute: &Attribute, catalog: &Catalog) -> Option<DesiredValue> {
    if service.twin.identity.class != Class::Service || attribute.personal_days > 0 {
        return None;
    }
    let value = catalog.town().inherited(service.kind(), service.name(), &attribute.name)?;
    let value = attribute.accept(Some(&value.to_message())).ok()?;
    Some(DesiredValue {
        holder: Holder::town(),
        tolerance: attribute.tolerance,
        ..DesiredValue::new(attribute.number, Priority::Operator, value)
    })
}

/// The twins of services that do not have the town's present values yet.
pub(crate) fn outdated_services(state: &ShardState, catalog: &Catalog) -> Vec<DeviceNumber> {
    if catalog.town().services.is_empty() {
        return Vec::new();
    }
    let services = state.services().filter_map(|record| state.device_named(&record.name));
    services.filter(|service| Inheritance::of(*service, catalog).is_some()).map(TwinRef::number).collect()
}

impl Decider<'_> {
    /// Gives the twin of a service the town's present values, except where its district has its own.
    pub(super) fn inherit_settings(&mut self, service: DeviceNumber) {
        let inheritance = self.scratch.device(service).and_then(|twin| Inheritance::of(twin, self.catalog));
        if let Some(Inheritance { set, ended }) = inheritance {
            self.change_desired(service, &set, &ended);
        }
    }
}
