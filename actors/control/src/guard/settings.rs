//! Checks a service's required settings: limits on which safety depends, and which a service never assumes.

use super::{Fault, Finding, Inspection, trusted_value};
use crate::{Input, Time, TwinId, Twins};

/// The holder of a setting that an upgrade has stored because an earlier release assumed it.
pub const UPGRADE_HOLDER: &str = "upgrade";

impl Input {
    /// For a setting: the twins that the service cannot steer without it. `inputs` are all of the service.
    pub fn dependents(&self, twins: &dyn Twins, inputs: &[Self], now: Time) -> Vec<TwinId> {
        let depends = |id: &TwinId| {
            // A sensor that has failed still shows what the device has.
            let has = |attribute: &String| {
                let role = twins.role(twins.identity(*id).kind, attribute);
                role.is_some_and(|role| trusted_value(twins, *id, attribute, role, 0, now) != Err(Fault::Missing))
            };
            self.only_with.iter().all(has) && !self.is_replaced(twins, *id, inputs, now)
        };
        let kinds = self.releases.iter().filter(|released| !released.contains('.'));
        let ids = kinds.flat_map(|kind| twins.of_kind(kind));
        ids.filter(|id| twins.exclusion(*id).is_none()).filter(depends).collect()
    }
}

impl<'a> Inspection<'a> {
    /// Releases the twins that depend on a setting of `{district}/{service}`, if it has no value.
    pub(super) fn check_setting(&mut self, input: &'a Input, inputs: &[Input], service: &str, now: Time) {
        let twins = self.twins;
        let dependents = input.dependents(twins, inputs, now);
        if dependents.is_empty() {
            return;
        }
        let desired = twins.find(service).map(|id| twins.desired(id, &input.attribute)).unwrap_or_default();
        if desired.holder == UPGRADE_HOLDER {
            self.unconfirmed.push(input);
        }
        if desired.in_force.is_none() && twins.default_value(&input.kind, &input.attribute).is_none() {
            self.findings.push(Finding { input, twin: None, fault: Fault::Missing });
            self.release(input, &dependents);
        }
    }
}
