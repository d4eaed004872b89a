//! Gives a city-wide service access to twins of any shard. Each twin is either read in place from a local replica, or
//! is a copy.

use std::collections::BTreeMap;

use fnv::FnvHashMap;
use kvarter_control::{Desired, Exclusion, Identity, Quality, Reported, Role, Time, TwinId, Twins, Value, ValueRef};

use crate::service::{quality, role};
use crate::twins::availability::exclusion;
use crate::twins::state::desired_values::Bound;
use crate::{Attribute, Catalog, DeviceNumber, Kind, Priority, TwinRef, message, stable_name};

#[derive(Clone, Copy)]
pub(crate) enum ListedTwin<'a> {
    InPlace(TwinRef<'a>),
    Copied(&'a message::Twin),
}

/// A desired value that is an exact value rather than an upper or lower bound.
struct ExactValue<'a> {
    value: Option<ValueRef<'a>>,
    priority: Option<Priority>,
    holder: &'a str,
    until: Option<Time>,
}

/// A list of twins, as a service sees them. A twin's id is its index in the list.
pub(crate) struct ListedTwins<'a> {
    /// Each twin with its kind, if that kind is in the catalog.
    twins: Vec<(ListedTwin<'a>, Option<&'a Kind>)>,
    catalog: &'a Catalog,
    /// The name of the service's twin: `city/{service}`.
    service: &'a str,
    /// Has both present and former names.
    by_name: FnvHashMap<&'a str, TwinId>,
    by_kind: BTreeMap<&'a str, Vec<TwinId>>,
}

impl<'a> ListedTwin<'a> {
    /// The twin's device number within its shard.
    pub(crate) fn number(self) -> DeviceNumber {
        match self {
            Self::InPlace(twin) => twin.number(),
            Self::Copied(twin) => DeviceNumber(twin.device),
        }
    }

    pub(crate) fn name(self) -> &'a str {
        match self {
            Self::InPlace(twin) => twin.name(),
            Self::Copied(twin) => &twin.name,
        }
    }

    fn former_names(self) -> &'a [message::FormerName] {
        match self {
            Self::InPlace(twin) => twin.former_names(),
            Self::Copied(twin) => &twin.former_names,
        }
    }

    pub(super) fn stable_name(self) -> &'a str {
        stable_name(self.former_names()).unwrap_or(self.name())
    }

    pub(crate) fn kind(self) -> &'a str {
        match self {
            Self::InPlace(twin) => twin.kind(),
            Self::Copied(twin) => &twin.kind,
        }
    }

    pub(super) fn availability(self) -> Option<&'a message::Availability> {
        match self {
            Self::InPlace(twin) => twin.availability(),
            Self::Copied(twin) => twin.availability.as_deref(),
        }
    }

    /// Whether the twin is a record whose status marks it as closed.
    pub(crate) fn is_closed(self, catalog: &Catalog) -> bool {
        let Some(kind) = catalog.kind(self.kind()).filter(|kind| !kind.closed.is_empty()) else { return false };
        let status = self.content(kind, "status");
        kind.closed.iter().any(|closed| closed == status)
    }

    fn content(self, kind: &'a Kind, name: &str) -> &'a str {
        let stated = kind.attribute_named(name).and_then(|it| self.exact_values(it).find_map(|exact| exact.value));
        let value = stated.or_else(|| kind.safe_state.get(name).map(Value::as_ref));
        if let Some(ValueRef::Text(text)) = value { text } else { "" }
    }

    fn reported(self, attribute: &Attribute) -> Option<Reported<'a>> {
        let (value, observed_us, stored_quality) = match self {
            Self::InPlace(twin) => {
                let reported = twin.reported_attribute(attribute.number)?;
                (reported.value.as_ref(), reported.observed_us, reported.quality.into())
            }
            Self::Copied(twin) => {
                let reported = twin.reported.iter().find(|it| it.attribute == attribute.number.to_message())?;
                (ValueRef::from_message(reported.value.as_ref()?)?, reported.observed_us, reported.quality)
            }
        };
        // Check the range again, since a copied twin may have the quality *stale*, which hides that the value is out of
        // range.
        let quality = if attribute.allows(value) { quality(stored_quality) } else { Quality::OutOfRange };
        Some(Reported { value, observed: Time(observed_us), quality })
    }

    /// Returns the exact desired values of `attribute`, with the highest priority first.
    fn exact_values(self, attribute: &Attribute) -> impl Iterator<Item = ExactValue<'a>> + use<'a> {
        let number = attribute.number;
        let (in_place, copied) = match self {
            Self::InPlace(twin) => (twin.desired_values(), &[][..]),
            Self::Copied(twin) => (&[][..], &twin.desired[..]),
        };
        let in_place =
            in_place.iter().filter(move |desired| desired.attribute == number && desired.bound == Bound::Exact);
        let in_place = in_place.map(|desired| ExactValue {
            value: Some(desired.value.as_ref()),
            priority: Some(desired.priority),
            holder: desired.holder.as_str(),
            until: desired.until_us.map(Time),
        });
        let copied =
            copied.iter().filter(move |desired| desired.attribute == number.to_message() && desired.bound == 0);
        in_place.chain(copied.map(|desired| ExactValue {
            value: desired.value.as_ref().and_then(ValueRef::from_message),
            priority: Priority::from_message(desired.priority),
            holder: &desired.holder,
            until: (desired.until_us != 0).then_some(Time(desired.until_us)),
        }))
    }
}

impl<'a> ListedTwins<'a> {
    pub(crate) fn new(copies: &'a [message::Twin], catalog: &'a Catalog, service: &'a str) -> Self {
        Self::of(copies.iter().map(ListedTwin::Copied), catalog, service)
    }

    /// Builds the list. If two twins have the same name, a search by name finds the later one.
    pub(crate) fn of(twins: impl IntoIterator<Item = ListedTwin<'a>>, catalog: &'a Catalog, service: &'a str) -> Self {
        let with_kind = |twin: ListedTwin<'a>| (twin, catalog.kind(twin.kind()).map(|kind| &**kind));
        let twins: Vec<_> = twins.into_iter().map(with_kind).collect();
        let ids = || twins.iter().map(|(twin, _)| *twin).zip((0..).map(TwinId));
        let former = ids().flat_map(|(twin, id)| twin.former_names().iter().map(move |it| (it.name.as_str(), id)));
        let by_name = former.chain(ids().map(|(twin, id)| (twin.name(), id))).collect();
        let mut by_kind: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (twin, id) in ids() {
            by_kind.entry(twin.kind()).or_default().push(id);
        }
        Self { twins, catalog, service, by_name, by_kind }
    }

    /// Returns the value of a text attribute of the record `id`, or the attribute's default, or an empty string if
    /// there is neither.
    pub(crate) fn content(&self, id: TwinId, attribute: &str) -> &str {
        self.kind(id).map_or("", |kind| self.twin(id).content(kind, attribute))
    }

    fn twin(&self, id: TwinId) -> ListedTwin<'a> {
        self.twins[id.0 as usize].0
    }

    fn kind(&self, id: TwinId) -> Option<&'a Kind> {
        self.twins[id.0 as usize].1
    }

    fn is_own(&self, exact: &ExactValue<'_>) -> bool {
        exact.priority == Some(Priority::Service) && exact.holder == self.service
    }
}

impl Twins for ListedTwins<'_> {
    fn of_kind(&self, kind: &str) -> Vec<TwinId> {
        self.by_kind.get(kind).cloned().unwrap_or_default()
    }

    fn find(&self, name: &str) -> Option<TwinId> {
        self.by_name.get(name).copied()
    }

    fn identity(&self, id: TwinId) -> Identity<'_> {
        match self.twin(id) {
            ListedTwin::InPlace(twin) => twin.identity(),
            ListedTwin::Copied(twin) => Identity {
                name: &twin.name,
                kind: &twin.kind,
                location: twin.location.map(Into::into),
                labels: &twin.labels,
                registered: Time(twin.registered_us),
                version: twin.version,
            },
        }
    }

    fn stable_name(&self, id: TwinId) -> &str {
        self.twin(id).stable_name()
    }

    fn exclusion(&self, id: TwinId) -> Option<Exclusion> {
        match self.twin(id) {
            ListedTwin::InPlace(twin) => twin.exclusion(self.service),
            ListedTwin::Copied(twin) => exclusion(twin.availability.as_deref(), twin.binding.as_deref(), self.service),
        }
    }

    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>> {
        let attribute = self.kind(id)?.attribute_named(attribute)?;
        if self.exclusion(id) == Some(Exclusion::OutOfService) && role(attribute) == Role::Measured {
            return None;
        }
        self.twin(id).reported(attribute)
    }

    fn has_reported(&self, id: TwinId) -> bool {
        let Some(kind) = self.kind(id) else { return false };
        let mut measured = kind.attributes.iter().filter(|attribute| role(attribute) == Role::Measured);
        measured.any(|attribute| self.twin(id).reported(attribute).is_some())
    }

    fn desired(&self, id: TwinId, name: &str) -> Desired<'_> {
        let twin = self.twin(id);
        let mut desired = Desired::default();
        let Some(attribute) = self.kind(id).and_then(|kind| kind.attribute_named(name)) else { return desired };
        for exact in twin.exact_values(attribute) {
            if desired.in_force.is_none() {
                desired.in_force = exact.value;
                desired.holder = exact.holder;
                desired.is_met = twin.reported(attribute).is_some_and(|reported| Some(reported.value) == exact.value);
            }
            desired.is_overridden |= matches!(exact.priority, Some(Priority::Emergency | Priority::Operator));
            if self.is_own(&exact) {
                desired.own = exact.value;
                desired.own_until = exact.until;
            }
        }
        desired
    }

    fn steered_attributes(&self, id: TwinId) -> Vec<&str> {
        let Some(kind) = self.kind(id) else { return Vec::new() };
        let is_steered = |attribute: &&Attribute| self.twin(id).exact_values(attribute).any(|it| self.is_own(&it));
        kind.attributes.iter().filter(is_steered).map(|attribute| attribute.name.as_str()).collect()
    }

    fn role(&self, kind: &str, attribute: &str) -> Option<Role> {
        self.catalog.kind(kind)?.attribute_named(attribute).map(role)
    }

    fn takes_text(&self, kind: &str, attribute: &str) -> bool {
        self.catalog.takes_text(kind, attribute)
    }

    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>> {
        let default = self.catalog.kind(kind)?.safe_state.get(attribute);
        // A service decides once before its first step creates the twin that inherits the town's values.
        self.catalog.town().inherited(kind, self.service, attribute).or(default).map(Value::as_ref)
    }
}

#[cfg(test)]
mod tests {
    use kvarter_control::Mode;
    use kvarter_model::town::TownSettings;

    use super::*;

    #[test]
    fn a_city_wide_service_has_the_towns_settings_before_its_twin_exists() {
        let values = BTreeMap::from([(Mode::ATTRIBUTE.to_owned(), Value::from("off"))]);
        let services = BTreeMap::from([("reports".to_owned(), values)]);
        let catalog = Catalog::built_in().with_town(TownSettings { services, ..TownSettings::default() });
        let twins = ListedTwins::new(&[], &catalog, "city/reports");
        assert_eq!(Mode::named(twins.default_value("reports", Mode::ATTRIBUTE)), Mode::Off);
    }
}
