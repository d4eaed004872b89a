//! Names and kinds of the devices of a shard, whose facts contain only numbers.

use std::collections::BTreeMap;
use std::sync::Arc;

use fnv::FnvHashMap;
use kvarter_access::Target;
use kvarter_actors::{Catalog, Kind};
use kvarter_conventions::DeviceName;

use super::filter::Filter;

/// The devices that a reader of one shard knows. Filled before facts are translated, and kept for the next ones.
#[derive(Default)]
pub(crate) struct Identities {
    by_number: FnvHashMap<u32, Identity>,
}

pub(crate) struct Identity {
    /// `{district}/{device}`
    pub(crate) name: String,
    /// `districts/{district}/devices/{device}`
    pub(crate) public_name: String,
    /// Absent while this node does not know the kind.
    pub(crate) kind: Option<Arc<Kind>>,
    /// Whether the device passes the subscriber's filter.
    pub(crate) passes: bool,
    /// Whether it has personal attributes that the subscriber does not get. Of an unknown kind, any may be personal.
    hides_personal: bool,
    hides_reasons: bool,
}

impl Identity {
    pub(crate) fn shows(&self, attribute: u32) -> bool {
        let Some(kind) = &self.kind else { return !self.hides_personal };
        let is_hidden_personal = self.hides_personal && kind.is_personal(attribute);
        let is_hidden_reason = self.hides_reasons && kind.is_reason_or_plan(attribute);
        !is_hidden_personal && !is_hidden_reason
    }
}

/// A device as its shard describes it.
#[derive(Clone, Copy)]
pub(crate) struct Known<'a> {
    /// `{district}/{device}`
    pub(crate) name: &'a str,
    pub(crate) kind: &'a str,
    pub(crate) labels: &'a BTreeMap<String, String>,
}

impl Identities {
    pub(crate) fn knows(&self, device: u32) -> bool {
        self.identity(device).is_some()
    }

    #[inline]
    pub(crate) fn identity(&self, device: u32) -> Option<&Identity> {
        self.by_number.get(&device)
    }

    pub(crate) fn learn(&mut self, device: u32, known: Known<'_>, catalog: &Catalog, filter: &Filter) {
        let Known { name, kind, labels } = known;
        let may_have_personal = catalog.kind(kind).is_none_or(|kind| kind.has_personal());
        let identity = Identity {
            name: name.to_owned(),
            public_name: DeviceName::in_full(name),
            kind: catalog.kind(kind).cloned(),
            passes: filter.passes(name, kind, labels),
            hides_personal: may_have_personal && !filter.shows_personal(Target { name, kind, labels }),
            hides_reasons: !filter.passes_reasons,
        };
        self.by_number.insert(device, identity);
    }

    /// Forgets a device about which no more facts follow.
    pub(crate) fn remove(&mut self, device: u32) {
        self.by_number.remove(&device);
    }

    /// Forgets everything, because kinds may have changed.
    pub(crate) fn forget(&mut self) {
        self.by_number.clear();
    }
}

#[cfg(test)]
mod tests {
    use kvarter_access::{Permission, Rights};

    use super::*;

    #[test]
    fn values_of_an_unknown_kind_need_the_permission_for_personal_data() {
        let shows = |rights: &Rights, kind| {
            let filter = Filter::from_public(None, rights).unwrap();
            let mut identities = Identities::default();
            identities.learn(0, Known { name: "a/b", kind, labels: &BTreeMap::new() }, &Catalog::built_in(), &filter);
            identities.identity(0).unwrap().shows(1)
        };
        let reader = Rights::unrestricted().only(Permission::Read);
        assert!(shows(Rights::unrestricted(), "unknown"));
        assert!(!shows(&reader, "unknown"));
        assert!(shows(&reader, "luminaire"));
    }

    #[test]
    fn reasons_and_plans_are_only_for_subscribers_who_ask_for_them() {
        let catalog = Catalog::built_in();
        let shown = |passes_reasons| {
            let mut filter = Filter::from_public(None, Rights::unrestricted()).unwrap();
            filter.passes_reasons = passes_reasons;
            let mut identities = Identities::default();
            identities.learn(0, Known { name: "a/b", kind: "battery", labels: &BTreeMap::new() }, &catalog, &filter);
            ["reason", "plan", "daysLeft"].map(|name| {
                let attribute = catalog.kind("battery").unwrap().attribute_named(name).unwrap();
                identities.identity(0).unwrap().shows(attribute.number.to_message())
            })
        };
        assert_eq!(shown(false), [false, false, true]);
        assert_eq!(shown(true), [true; 3]);
    }
}
