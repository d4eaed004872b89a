//! What a twin keeps after a desired value has ended: the releases (hand-backs to local control) that its gateway has
//! not confirmed yet, and records of expired values that people had set.

use std::sync::Arc;

use crate::message::{ExpiredHold, Release};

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
