//! Suppresses alarms about the metrics and derived values of a service that is off, since it no longer updates them.

use std::collections::BTreeSet;

use kvarter_control::{Derivation, Mode};
use kvarter_conventions::district_of_short;

use super::Scan;
use crate::kind::{Attribute, Class, Kind, MODE_NUMBER, Trigger};
use crate::twins::doubts::is_derived_by_service;
use crate::twins::setting;
use crate::twins::state::TwinRef;

fn built_in_service(kind: &Kind, attribute: &Attribute) -> Option<&'static str> {
    Derivation::of(&kind.name, &attribute.name).map(|derivation| derivation.service)
}

/// Whether the service is switched off. After it is switched on, it still counts as off until it has run once and
/// refreshed its values.
fn is_off(kind: &Kind, service: TwinRef<'_>) -> bool {
    let of_last_step = service.reported_attribute(MODE_NUMBER).map(|reported| reported.value.as_ref());
    setting::mode(kind, Some(service)) == Mode::Off || Mode::named(of_last_step) == Mode::Off
}

#[derive(Default)]
pub(super) struct ServicesOff<'a> {
    /// The district and the kind of each service in this shard that is off.
    local: BTreeSet<(&'a str, &'a str)>,
    /// The kinds of the city-wide services that are off.
    of_city: Vec<&'a str>,
    /// The external services in this shard, in any mode, with their districts.
    external: Vec<(&'a str, &'a Kind)>,
}

impl<'a> ServicesOff<'a> {
    pub(super) fn note(&mut self, kind: &'a Kind, service: TwinRef<'a>) {
        let district = district_of_short(service.name());
        if is_off(kind, service) {
            self.local.insert((district, &kind.name));
        }
        if !crate::catalog::is_built_in_service(&kind.name) {
            self.external.push((district, kind));
        }
    }

    /// Whether the service that derives this attribute of `twin` is off.
    fn include_source_of(&self, kind: &Kind, attribute: &Attribute, twin: TwinRef<'_>) -> bool {
        let district = district_of_short(twin.name());
        let is_off = |service: &str| self.local.contains(&(district, service)) || self.of_city.contains(&service);
        if let Some(service) = built_in_service(kind, attribute) {
            return is_off(service);
        }
        // External services do not declare what they derive, so all of those that may read this kind must be off.
        let may_read =
            |service: &Kind| service.inputs.is_empty() || service.inputs.iter().any(|input| input.kind == kind.name);
        let mut sources = self.external.iter().filter(|(of, service)| *of == district && may_read(service)).peekable();
        sources.peek().is_some() && sources.all(|(_, service)| is_off(&service.name))
    }
}

impl<'a> Scan<'a> {
    /// Adds the kinds of city-wide services that are off. Their twins may be in another shard.
    pub(crate) fn add_services_off(&mut self, kinds: impl IntoIterator<Item = &'a str>) {
        self.services_off.of_city.extend(kinds);
    }

    /// Whether the alarm rule `rule` of the twin named `cause` watches a value that comes from a service that is
    /// switched off.
    pub(super) fn is_switched_off(&self, rule: &str, cause: &str) -> bool {
        let Some(twin) = self.state.device_named(cause) else { return false };
        let Some(rules) = self.kinds.get(twin.kind()) else { return false };
        let trigger = rules.named(rule).map(|rule| &rule.trigger);
        let Some(Trigger::Beyond { attribute, .. } | Trigger::Is { attribute, .. }) = trigger else { return false };
        let Some(attribute) = rules.kind.attribute(*attribute) else { return false };
        if rules.kind.class == Class::Service {
            // Keep evaluating alarm rules about a service's settings (its writable attributes), because operators may
            // want an alarm when the service is switched off.
            return !attribute.writable && is_off(rules.kind, twin);
        }
        is_derived_by_service(attribute) && self.services_off.include_source_of(rules.kind, attribute, twin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    #[test]
    fn each_derived_attribute_of_a_built_in_device_has_its_service() {
        for kind in Catalog::built_in().kinds().filter(|kind| kind.class == Class::Device) {
            let derived = kind.attributes.iter().filter(|it| is_derived_by_service(it));
            for attribute in derived.filter(|it| !it.is_reason()) {
                assert!(
                    built_in_service(kind, attribute).is_some(),
                    "add {}.{} to DERIVATIONS",
                    kind.name,
                    attribute.name
                );
            }
        }
    }
}
