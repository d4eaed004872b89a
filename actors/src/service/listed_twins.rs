//! Twins that were listed from any shards, as the framework of services reads them.

use std::collections::BTreeMap;

use kvarter_control::{Desired, Identity, Reported, Role, Time, TwinId, Twins, Value, ValueRef};

use crate::service::{quality, role};
use crate::{Attribute, Catalog, Priority, message};

/// A twin's id is its index in the list.
pub(crate) struct ListedTwins<'a> {
    twins: &'a [message::Twin],
    catalog: &'a Catalog,
    /// `city/{service}`
    service: &'a str,
    ids: BTreeMap<&'a str, TwinId>,
}

impl<'a> ListedTwins<'a> {
    pub(crate) fn new(twins: &'a [message::Twin], catalog: &'a Catalog, service: &'a str) -> Self {
        let ids = twins.iter().zip(0..).map(|(twin, index)| (twin.name.as_str(), TwinId(index))).collect();
        Self { twins, catalog, service, ids }
    }

    /// A text in the content of a record, or its default; empty if it has neither.
    pub(crate) fn content(&self, id: TwinId, attribute: &str) -> &str {
        let value = self.desired(id, attribute).in_force.or_else(|| self.default_value(&self.twin(id).kind, attribute));
        if let Some(ValueRef::Text(text)) = value { text } else { "" }
    }

    fn twin(&self, id: TwinId) -> &'a message::Twin {
        &self.twins[id.0 as usize]
    }

    fn attribute(&self, kind: &str, name: &str) -> Option<&'a Attribute> {
        self.catalog.kind(kind)?.attribute_named(name)
    }

    fn is_own(&self, wish: &message::DesiredAttribute) -> bool {
        wish.priority == Priority::Service.to_message() && wish.bound == 0 && wish.holder == self.service
    }
}

impl Twins for ListedTwins<'_> {
    fn of_kind(&self, kind: &str) -> Vec<TwinId> {
        self.twins.iter().zip(0..).filter(|(twin, _)| twin.kind == kind).map(|(_, index)| TwinId(index)).collect()
    }

    fn find(&self, name: &str) -> Option<TwinId> {
        self.ids.get(name).copied()
    }

    fn identity(&self, id: TwinId) -> Identity<'_> {
        let twin = self.twin(id);
        Identity {
            name: &twin.name,
            kind: &twin.kind,
            location: twin.location.map(Into::into),
            labels: &twin.labels,
            registered: Time(twin.registered_us),
            version: twin.version,
        }
    }

    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>> {
        let twin = self.twin(id);
        let attribute = self.attribute(&twin.kind, attribute)?;
        let reported = twin.reported.iter().find(|reported| reported.attribute == attribute.number.to_message())?;
        let value = ValueRef::from_message(reported.value.as_ref()?)?;
        // In a list, the quality *stale* may hide that the value is out of range.
        let quality =
            if attribute.allows(value) { quality(reported.quality) } else { kvarter_control::Quality::OutOfRange };
        Some(Reported { value, observed: Time(reported.observed_us), quality })
    }

    fn has_reported(&self, id: TwinId) -> bool {
        let Some(kind) = self.catalog.kind(&self.twin(id).kind) else { return false };
        let mut measured = kind.attributes.iter().filter(|attribute| role(attribute) == Role::Measured);
        measured.any(|attribute| self.reported(id, &attribute.name).is_some())
    }

    fn desired(&self, id: TwinId, name: &str) -> Desired<'_> {
        let twin = self.twin(id);
        let mut desired = Desired::default();
        let Some(attribute) = self.attribute(&twin.kind, name) else { return desired };
        let overriding = [Priority::Emergency, Priority::Operator].map(Priority::to_message);
        // The highest priority is first.
        for wish in twin.desired.iter().filter(|it| it.attribute == attribute.number.to_message() && it.bound == 0) {
            let value = wish.value.as_ref().and_then(ValueRef::from_message);
            if desired.in_force.is_none() {
                desired.in_force = value;
                desired.holder = &wish.holder;
                desired.is_met = self.reported(id, name).is_some_and(|reported| Some(reported.value) == value);
            }
            desired.is_overridden |= overriding.contains(&wish.priority);
            if self.is_own(wish) {
                desired.own = value;
                desired.own_until = (wish.until_us != 0).then_some(Time(wish.until_us));
            }
        }
        desired
    }

    fn steered_attributes(&self, id: TwinId) -> Vec<&str> {
        let twin = self.twin(id);
        let Some(kind) = self.catalog.kind(&twin.kind) else { return Vec::new() };
        let is_steered = |attribute: &&Attribute| {
            twin.desired.iter().any(|wish| wish.attribute == attribute.number.to_message() && self.is_own(wish))
        };
        kind.attributes.iter().filter(is_steered).map(|attribute| attribute.name.as_str()).collect()
    }

    fn role(&self, kind: &str, attribute: &str) -> Option<Role> {
        self.attribute(kind, attribute).map(role)
    }

    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>> {
        self.catalog.kind(kind)?.safe_state.get(attribute).map(Value::as_ref)
    }
}
