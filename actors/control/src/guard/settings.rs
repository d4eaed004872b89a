//! Checks a service's required settings: limits on which safety depends, and which a service never assumes.

use super::{Fault, Finding, Inspection, trusted_value};
use crate::{Input, Time, TwinId, Twins, ValueRef};

/// The holder of a setting that an upgrade has stored because an earlier release assumed it.
pub const UPGRADE_HOLDER: &str = "upgrade";

/// The value of one of a service's own settings, by its origin.
#[derive(Clone, Copy)]
pub(crate) enum Setting<'a> {
    Missing,
    /// The value is the default of the service's kind.
    Default(ValueRef<'a>),
    /// An upgrade has stored the value.
    Unconfirmed(ValueRef<'a>),
    Chosen(ValueRef<'a>),
}

impl<'a> Setting<'a> {
    /// `service` is `{district}/{service}`, and `kind` its kind.
    pub(crate) fn of(twins: &'a dyn Twins, service: &str, kind: &str, attribute: &str) -> Self {
        let desired = twins.find(service).map(|id| twins.desired(id, attribute)).unwrap_or_default();
        match desired.in_force {
            Some(value) if desired.holder == UPGRADE_HOLDER => Self::Unconfirmed(value),
            Some(value) => Self::Chosen(value),
            None => twins.default_value(kind, attribute).map_or(Self::Missing, Self::Default),
        }
    }

    pub(crate) fn value(self) -> Option<ValueRef<'a>> {
        match self {
            Self::Missing => None,
            Self::Default(value) | Self::Unconfirmed(value) | Self::Chosen(value) => Some(value),
        }
    }
}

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
        match Setting::of(twins, service, &input.kind, &input.attribute) {
            Setting::Unconfirmed(_) => self.unconfirmed.push(input),
            Setting::Missing => {
                self.findings.push(Finding { input, twin: None, fault: Fault::Missing });
                self.release(input, &dependents);
            }
            Setting::Default(_) | Setting::Chosen(_) => {}
        }
    }
}
