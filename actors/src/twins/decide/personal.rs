//! Ends personal values after the lifetime that their kind gives them. `erasure.rs` ends them on request.
//!
//! The lifetime is stored as the end time of the desired value, so the sweep enforces it. The fact that ends a value
//! does not repeat the value.

use std::borrow::Cow;

use crate::message;
use crate::migration::addresses::has_addresses_to_separate;
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::DesiredValue;
use crate::{Catalog, Class, DeviceNumber, Kind, ShardState, TwinRef};

impl Decider<'_> {
    /// Makes stored personal data expire after its retention period. This is needed for values that were stored before
    /// their attribute was marked as personal, or before its retention period was shortened, and for the
    /// addresses of receivers that were stored outside of their attribute.
    pub(crate) fn limit_personal(&mut self, facts_max: usize) {
        self.separate_addresses(facts_max);
        let unlimited = unlimited(&self.scratch, self.catalog, self.now.0).take(facts_max);
        let unlimited: Vec<_> = unlimited.map(|(device, desired)| (device, desired.clone())).collect();
        for (device, desired) in unlimited {
            self.change_desired(device, &[desired], &[]);
        }
    }

    /// Converts a desired value to its stored form. If the value is personal data, its end time is capped at the end of
    /// its retention period.
    pub(super) fn stored_value(&self, device: DeviceNumber, desired: &DesiredValue) -> message::DesiredAttribute {
        let kind = self.scratch.device(device).and_then(|twin| record_kind(twin, self.catalog));
        let latest_us = kind.and_then(|kind| kind.personal_until_us(desired.attribute, self.now.0));
        let until_us = desired.until_us.into_iter().chain(latest_us).min().unwrap_or_default();
        message::DesiredAttribute { until_us, set_us: self.set_us(device, desired), ..desired.to_message() }
    }

    /// Removes the end time that a stored value of personal data got from its retention period, so that the value can
    /// be compared with a new one.
    ///
    /// An end time that is less than half that period away is not removed. A caller may have chosen it, and a new value
    /// without an end time must then count as a change.
    pub(super) fn without_lifetime<'w>(&self, kind: &Kind, desired: &'w DesiredValue) -> Cow<'w, DesiredValue> {
        match (desired.until_us, kind.personal_until_us(desired.attribute, self.now.0)) {
            (Some(until_us), Some(latest_us)) if until_us > self.now.0.midpoint(latest_us) => {
                Cow::Owned(DesiredValue { until_us: None, ..desired.clone() })
            }
            _ => Cow::Borrowed(desired),
        }
    }

    pub(super) fn is_personal(&self, device: DeviceNumber, desired: &DesiredValue) -> bool {
        let kind = self.scratch.device(device).and_then(|twin| record_kind(twin, self.catalog));
        kind.is_some_and(|kind| kind.is_personal(desired.attribute.to_message()))
    }

    pub(super) fn has_personal(&self, twin: TwinRef<'_>) -> bool {
        record_kind(twin, self.catalog).is_some_and(Kind::has_personal)
    }

    /// Whether the attribute `name` of `twin`, to which a service's `step` refers, holds personal data. If the twin's
    /// kind is unknown, returns whether any kind has a personal attribute of that name.
    pub(super) fn is_personal_in(&self, step: &message::StepService, twin: &str, name: &str) -> bool {
        let is_personal = |kind: &Kind| kind.attribute_named(name).is_some_and(|attribute| attribute.is_personal());
        let of_record = || step.records.iter().find(|record| record.name == twin).map(|record| &*record.kind);
        let kind = self.scratch.device_named(twin).map(TwinRef::kind).or_else(of_record);
        match kind.and_then(|kind| self.catalog.kind(kind)) {
            Some(kind) => is_personal(kind),
            None => self.catalog.kinds().any(|kind| is_personal(kind)),
        }
    }
}

/// Whether any stored personal data would outlast its retention period, which [`Decider::limit_personal`] corrects.
pub(crate) fn has_unlimited_personal(state: &ShardState, catalog: &Catalog, now_us: i64) -> bool {
    unlimited(state, catalog, now_us).next().is_some() || has_addresses_to_separate(state, catalog)
}

/// The stored values of personal data that have no end time, or whose end is more than their retention period away.
fn unlimited<'a>(
    state: &'a ShardState,
    catalog: &'a Catalog,
    now_us: i64,
) -> impl Iterator<Item = (DeviceNumber, &'a DesiredValue)> {
    let too_long = personal_values(state, catalog).filter(move |(_, kind, desired)| {
        desired.until_us.is_none() || desired.until_us > kind.personal_until_us(desired.attribute, now_us)
    });
    too_long.map(|(twin, _, desired)| (twin.number(), desired))
}

/// All values in the shard whose attribute holds personal data, at all priorities.
pub(super) fn personal_values<'a>(
    state: &'a ShardState,
    catalog: &'a Catalog,
) -> impl Iterator<Item = (TwinRef<'a>, &'a Kind, &'a DesiredValue)> {
    let kinds = catalog.kinds().filter(|kind| kind.has_personal());
    kinds.flat_map(move |kind| {
        state.records_of_kind(&kind.name).flat_map(move |twin| {
            let personal =
                twin.desired_values().iter().filter(move |desired| kind.is_personal(desired.attribute.to_message()));
            personal.map(move |desired| (twin, &**kind, desired))
        })
    })
}

fn record_kind<'a>(twin: TwinRef<'_>, catalog: &'a Catalog) -> Option<&'a Kind> {
    if twin.twin.identity.class != Class::Record {
        return None;
    }
    catalog.kind(twin.kind()).map(AsRef::as_ref)
}
