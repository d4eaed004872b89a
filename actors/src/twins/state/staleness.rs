//! Tells history at which age the values of a device are stale, also after the device was retired or has moved away.
//!
//! Without this, a daily sensor's old means would change at its retirement, because its kind expects it more often.
//! An expected delay is not part of these ages, since history orders readings by their own times.

use std::collections::BTreeMap;

use kvarter_conventions::DeviceId;
use kvarter_conventions::time::SECOND_US;

use crate::twins::state::{ShardState, TwinRef};
use crate::{Attribute, Catalog, Class, Kind};

impl TwinRef<'_> {
    /// The age at which the twin's value of `attribute` is stale, or `None` if it never is.
    fn stale_after_us(self, attribute: &Attribute, catalog: &Catalog) -> Option<i64> {
        let kind = catalog.kind(self.kind()).filter(|kind| kind.class == Class::Device);
        let rules = catalog.silence_rules(self.kind());
        match kind.zip(rules).and_then(|(kind, rules)| self.expectation(kind, rules)) {
            Some(expectation) => expectation.holds_for_us(attribute),
            None => attribute.stale_after_us(),
        }
    }

    /// The ages at which the twin's values are stale, in seconds and by the name of the attribute. Ages that follow
    /// from the kind alone are left out.
    pub(crate) fn own_stale_after_s(self, catalog: &Catalog) -> BTreeMap<String, u32> {
        let mut ages_s = BTreeMap::new();
        let Some(kind) = catalog.kind(self.kind()) else { return ages_s };
        for attribute in &kind.attributes {
            if let Some(age_us) = self.stale_after_us(attribute, catalog)
                && Some(age_us) != attribute.stale_after_us()
            {
                ages_s.insert(attribute.name.clone(), u32::try_from(age_us / SECOND_US).unwrap_or(u32::MAX));
            }
        }
        ages_s
    }
}

impl ShardState {
    /// The age at which a value of a device of `kind` is stale, or `None` if it never is. The device has or had `name`
    /// in this shard. Without an `id`, the last device with that name is meant.
    pub fn stale_after_us(
        &self,
        name: &str,
        id: Option<DeviceId>,
        kind: &Kind,
        attribute: &Attribute,
        catalog: &Catalog,
    ) -> Option<i64> {
        let of_kind_us = attribute.stale_after_us()?;
        let registered = |name: &str| {
            self.device_named(name).filter(|twin| twin.kind() == kind.name && (id.is_none() || twin.id() == id))
        };
        if let Some(twin) = registered(name) {
            return twin.stale_after_us(attribute, catalog);
        }
        let bearers = self.bearers(name);
        let life =
            bearers.lives().iter().rfind(|life| life.kind == kind.name && (id.is_none() || life.device_id() == id));
        let kept_s = if let Some(retired) = life.filter(|life| life.is_retired) {
            retired.stale_after_s.get(&attribute.name)
        } else if let Some(renamed) = life.and_then(|life| registered(life.last_name())) {
            return renamed.stale_after_us(attribute, catalog);
        } else {
            self.name_record(name).and_then(|record| record.moved_stale_after_s.get(&attribute.name))
        };
        Some(kept_s.map_or(of_kind_us, |age_s| i64::from(*age_s) * SECOND_US))
    }
}
