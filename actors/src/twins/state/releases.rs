//! What a twin keeps after a desired value has ended: the releases (hand-backs to local control) that its gateway has
//! not confirmed yet, and records of expired values that people had set.

use std::sync::Arc;

use crate::DeviceNumber;
use crate::message::{ExpiredHold, Release};
use crate::twins::state::{ShardState, TwinRef};

pub(crate) type Releases = ByAttribute<Release>;
pub(crate) type ExpiredHolds = ByAttribute<ExpiredHold>;

pub(crate) trait OfAttribute: Clone {
    fn attribute(&self) -> u32;
}

impl OfAttribute for Release {
    fn attribute(&self) -> u32 {
        self.attribute
    }
}

impl OfAttribute for ExpiredHold {
    fn attribute(&self) -> u32 {
        self.attribute
    }
}

/// A list with at most one item per attribute, the oldest first. It is cheap to clone, and takes one pointer in each
/// twin.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ByAttribute<T>(Option<Arc<Vec<T>>>);

impl<T: OfAttribute> ByAttribute<T> {
    pub(crate) fn all(&self) -> &[T] {
        self.0.as_ref().map_or(&[], |items| items)
    }

    pub(crate) fn put(&mut self, item: &T) {
        *self = self.others(item.attribute()).chain([item]).cloned().collect();
    }

    pub(crate) fn remove(&mut self, attribute: u32) {
        if self.0.is_some() {
            *self = self.others(attribute).cloned().collect();
        }
    }

    fn others(&self, attribute: u32) -> impl Iterator<Item = &T> {
        self.all().iter().filter(move |item| item.attribute() != attribute)
    }
}

impl ExpiredHolds {
    /// The desired values that turned out to have expired too early, because the shard's clock was ahead.
    pub(crate) fn early(&self) -> impl Iterator<Item = &ExpiredHold> {
        self.all().iter().filter(|hold| hold.found_early_us != 0)
    }
}

impl<T> FromIterator<T> for ByAttribute<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let items = Vec::from_iter(items);
        Self((!items.is_empty()).then(|| items.into()))
    }
}

impl ShardState {
    /// The twin of a device that was retired while it was steered, if it still has releases or safe values for it.
    pub(crate) fn handed_back(&self, number: DeviceNumber) -> Option<TwinRef<'_>> {
        let twin = self.twin(number).filter(|twin| twin.identity.is_retired)?;
        let has_orders = !twin.releases.all().is_empty() || !twin.desired_values.all().is_empty();
        has_orders.then_some(TwinRef { state: self, number, twin })
    }

    /// Like [`Self::handed_back`], for the last device that was retired under this name.
    pub(crate) fn handed_back_named(&self, name: &str) -> Option<TwinRef<'_>> {
        let last_life = self.name_record(name)?.retired.last()?;
        self.handed_back(DeviceNumber(last_life.names.last()?.device))
    }

    /// All twins that [`Self::handed_back`] returns. This reads every twin of the shard.
    pub(crate) fn all_handed_back(&self) -> impl Iterator<Item = TwinRef<'_>> {
        let retired = self.twins_changed_after(None).filter(|(_, twin)| twin.identity.is_retired);
        retired.filter_map(|(number, _)| self.handed_back(number))
    }

    /// The twin from which the deliveries to a device are derived. A retired twin gets none once another twin has its
    /// name, because gateways identify devices by name.
    pub(crate) fn recipient(&self, number: DeviceNumber) -> Option<TwinRef<'_>> {
        self.device(number).or_else(|| self.handed_back(number).filter(|twin| self.device_named(twin.name()).is_none()))
    }
}
