//! Checks that a caller chooses equipment only behind a connector whose twin it may read.
//!
//! A device's address selects equipment among all that its connector reaches, so rights to the device are not enough to
//! change it. The node checks a request to bind a device, since the connector's twin may be in any shard. This module
//! checks the other ways to an address: labels, properties, and the exchange of a sensor. For a device that is not bound
//! yet, `decide/bindings/claimants.rs` stores the result.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Permission, Rights, Scope, Target};
use kvarter_control::Kind as _;
use kvarter_control::kinds::Connector;
use kvarter_conventions::{DEV_EUI_LABEL, ID_LABEL, TAG_LABEL, district_of_short};
use kvarter_model::fieldbus::{modbus, plant};

use super::{Authorization, forbidden};
use crate::message::{ConnectorBinding, DeviceRegistration, Failure};
use crate::{DeviceNumber, Kind, TwinRef};

/// The properties that choose the equipment of a polled device, or its registers and points.
pub(crate) const ADDRESS_PROPERTIES: [&str; 5] =
    [modbus::ADDRESS, modbus::UNIT, modbus::INDEX, modbus::MODEL, plant::MODEL];

/// Whether the caller could read the twin that `connector` registers when it first starts.
pub fn may_read_new_connector(rights: &Rights, connector: &str) -> bool {
    rights.allows(Permission::Read, Target::without_labels(connector, Connector::NAME))
}

/// The districts whose connectors the caller may bind devices to, or run itself. `None` stands for all districts.
pub(crate) fn connector_districts(rights: &Rights) -> Option<BTreeSet<String>> {
    let has_connectors = |scope: &&Scope| {
        scope.labels.is_empty() && (scope.kinds.is_empty() || scope.kinds.iter().any(|kind| kind == Connector::NAME))
    };
    let mut districts = BTreeSet::new();
    for scope in rights.scopes(Permission::Read).filter(has_connectors).chain(rights.scopes(Permission::Report)) {
        if scope.districts.is_empty() {
            return None;
        }
        districts.extend(scope.districts.iter().cloned());
    }
    Some(districts)
}

/// The refusal of a caller who may not read the twin of `connector`. It does not reveal whether that twin exists.
pub fn connector_denial(connector: &str) -> Failure {
    forbidden(format!(
        "you may not choose equipment behind the connector `{connector}`: that needs the right to read its twin, such \
         as the role `reader` with `--district {} --kind connector`",
        district_of_short(connector)
    ))
}

impl Authorization<'_> {
    /// Checks new `labels`, from which a bound device may get another tag or another id for its orders.
    pub(super) fn check_address_labels(
        self,
        twin: TwinRef<'_>,
        kind: &Kind,
        labels: &BTreeMap<String, String>,
    ) -> Result<(), Failure> {
        let Some(binding) = twin.binding() else { return Ok(()) };
        let changes_address = changes_address_label(twin, kind, labels);
        if changes_address && (binding.has_tag() || twin.awaits_connector() || gets_orders_at_id(twin, kind)) {
            return self.check_connectors_of(twin);
        }
        Ok(())
    }

    /// Checks that the caller may read the device's connector, and the one that is about to get the device.
    pub(super) fn check_connectors_of(self, twin: TwinRef<'_>) -> Result<(), Failure> {
        let next = twin.binding().and_then(|binding| binding.next.as_deref());
        let mut connectors = twin.binding().into_iter().chain(next).map(|binding| binding.connector.as_str());
        match connectors.find(|connector| !connector.is_empty() && !self.may_read_connector(connector)) {
            Some(hidden) => Err(connector_denial(hidden)),
            None => Ok(()),
        }
    }

    /// A connector keeps its name when its twin moves. After a merge of districts, that twin is in its devices' shard.
    fn may_read_connector(self, connector: &str) -> bool {
        let is_readable_twin = |twin: TwinRef<'_>| {
            twin.binding().is_some_and(|own| own.connector == connector) && twin.allows(self.rights, Permission::Read)
        };
        may_read_new_connector(self.rights, connector)
            || self.state.of_kind(Connector::NAME, DeviceNumber(0)).any(is_readable_twin)
    }
}

/// Whether new `labels` give a bound device another address, or may give it its first one.
pub(super) fn changes_address_label(twin: TwinRef<'_>, kind: &Kind, labels: &BTreeMap<String, String>) -> bool {
    let Some(binding) = twin.binding() else { return false };
    let is_changed = |label: &str| twin.labels().get(label) != labels.get(label);
    match binding.address_label.as_str() {
        "" if !binding.address.is_empty() => false,
        // Only the connector knows which label it takes ids from.
        "" if gets_orders_at_id(twin, kind) => twin.labels() != labels,
        "" => [TAG_LABEL, DEV_EUI_LABEL, ID_LABEL].into_iter().any(is_changed),
        ID_LABEL => is_changed(ID_LABEL) || is_changed(DEV_EUI_LABEL),
        label => is_changed(label),
    }
}

/// Returns an address property to which a registration gives another value, at once or when a temporary value ends.
pub(crate) fn changed_address_property(
    known: Option<TwinRef<'_>>,
    kind: &Kind,
    device: &DeviceRegistration,
) -> Option<&'static str> {
    ADDRESS_PROPERTIES.into_iter().find(|property| {
        let Some(given) = device.properties.get(*property) else { return false };
        // An invalid value is rejected later, when the registration is decided.
        let Ok((attribute, value)) = kind.accept_registered(property, given, &device.name) else { return false };
        let present = known.map_or(&[][..], |twin| twin.twin.desired_values.of(attribute.number));
        if present.is_empty() {
            return value.is_some();
        }
        present.iter().any(|desired| Some(&desired.value) != value.as_ref())
    })
}

/// Whether the device's connector sends orders to the id of its sensor, or may turn out to do so.
pub(super) fn gets_orders_at_id(twin: TwinRef<'_>, kind: &Kind) -> bool {
    kind.is_steerable() && (twin.awaits_connector() || twin.binding().is_some_and(ConnectorBinding::sends_orders_to_id))
}
