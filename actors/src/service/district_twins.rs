//! Gives a service access to the twins of one district in a shard's state.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::{
    Desired, DistrictPrice, Exclusion, Identity, Reported, Role, Time, TwinId, Twins, Value, ValueRef,
};
use kvarter_conventions::{HolderKind, district_of_short};

use crate::migration::safe_defaults;
use crate::service::{quality, role};
use crate::twins::setting;
use crate::twins::state::desired_values::{Bound, DesiredValue};
use crate::{Attribute, Catalog, DeviceNumber, Priority, ShardState, TwinRef};

/// The devices of a district by kind. Some may be retired by now.
pub(crate) type Members = BTreeMap<String, BTreeSet<DeviceNumber>>;

/// The twins that decide the price of electricity in the district of the twin `beside`.
pub(crate) fn price_members(state: &ShardState, beside: &str) -> Members {
    let numbers = |kind| state.of_kind_beside(kind, beside).map(TwinRef::number).collect();
    DistrictPrice::KINDS.into_iter().map(|kind| (kind.to_owned(), numbers(kind))).collect()
}

/// The twins of one district, as a service sees them. A twin's id is its device number in the shard.
pub(crate) struct DistrictTwins<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) catalog: &'a Catalog,
    /// The name of the service's twin: `{district}/{service}`.
    pub(crate) service: &'a str,
    pub(crate) members: &'a Members,
}

impl<'a> DistrictTwins<'a> {
    fn twin(&self, id: TwinId) -> TwinRef<'a> {
        self.state.device(DeviceNumber(id.0)).expect("an id of this state")
    }

    fn attribute(&self, kind: &str, name: &str) -> Option<&'a Attribute> {
        self.catalog.kind(kind)?.attribute_named(name)
    }

    fn is_own(&self, desired: &DesiredValue) -> bool {
        desired.priority == Priority::Service && desired.bound == Bound::Exact && desired.holder.is_named(self.service)
    }
}

impl Twins for DistrictTwins<'_> {
    fn of_kind(&self, kind: &str) -> Vec<TwinId> {
        let numbers = self.members.get(kind).into_iter().flatten();
        numbers.filter(|number| self.state.device(**number).is_some()).map(|number| TwinId(number.0)).collect()
    }

    fn find(&self, name: &str) -> Option<TwinId> {
        if district_of_short(name) != district_of_short(self.service) {
            return None;
        }
        Some(TwinId(self.state.device_meant_by(name)?.number().0))
    }

    fn identity(&self, id: TwinId) -> Identity<'_> {
        self.twin(id).identity()
    }

    fn stable_name(&self, id: TwinId) -> &str {
        self.twin(id).stable_name()
    }

    fn exclusion(&self, id: TwinId) -> Option<Exclusion> {
        self.twin(id).exclusion(self.service)
    }

    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>> {
        let twin = self.twin(id);
        let attribute = self.attribute(twin.kind(), attribute)?;
        if twin.is_out_of_service() && role(attribute) == Role::Measured {
            return None;
        }
        let reported = twin.reported_attribute(attribute.number)?;
        let quality = quality(reported.quality.into());
        Some(Reported { value: reported.value.as_ref(), observed: Time(reported.observed_us), quality })
    }

    fn has_reported(&self, id: TwinId) -> bool {
        let twin = self.twin(id);
        let Some(kind) = self.catalog.kind(twin.kind()) else { return false };
        let mut attributes = twin.reported().filter_map(|reported| kind.attribute(reported.attribute));
        attributes.any(|attribute| role(attribute) == Role::Measured)
    }

    fn desired(&self, id: TwinId, attribute: &str) -> Desired<'_> {
        let twin = self.twin(id);
        let mut desired = Desired::default();
        let Some(attribute) = self.attribute(twin.kind(), attribute) else { return desired };
        let desired_values =
            twin.desired_values().iter().filter(|it| it.attribute == attribute.number && it.bound == Bound::Exact);
        // Desired values are sorted by priority, so the first one is in force.
        for exact in desired_values {
            if desired.in_force.is_none() {
                let reported = twin.reported_attribute(attribute.number);
                desired.in_force = Some(exact.value.as_ref());
                desired.holder = exact.holder.as_str();
                desired.is_met =
                    reported.is_some_and(|reported| exact.is_met_by(reported.value.as_ref().fingerprint()));
            }
            desired.is_overridden |= matches!(exact.priority, Priority::Emergency | Priority::Operator);
            if self.is_own(exact) {
                desired.own = Some(exact.value.as_ref());
                desired.own_until = exact.until_us.map(Time);
            } else if exact.holder.kind() == HolderKind::SafeState {
                desired.own_safe_state = Some(exact.value.as_ref());
            }
        }
        desired
    }

    fn steered_attributes(&self, id: TwinId) -> Vec<&str> {
        let twin = self.twin(id);
        let Some(kind) = self.catalog.kind(twin.kind()) else { return Vec::new() };
        let own = twin.desired_values().iter().filter(|desired| self.is_own(desired));
        own.filter_map(|desired| Some(kind.attribute(desired.attribute)?.name.as_str())).collect()
    }

    fn role(&self, kind: &str, attribute: &str) -> Option<Role> {
        self.attribute(kind, attribute).map(role)
    }

    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>> {
        let stored = self.catalog.kind(kind)?;
        let default = setting::default(stored, self.service, attribute).or_else(|| {
            let limits = safe_defaults::limits_in_use(self.state, stored, self.service);
            limits.iter().find(|(name, _)| *name == attribute).map(|(_, value)| value)
        });
        // A service decides once before its first step creates the twin that inherits the town's values.
        self.catalog.town().inherited(kind, self.service, attribute).or(default).map(Value::as_ref)
    }
}
