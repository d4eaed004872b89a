//! The pages of service items. An item is data that a service stores about one device, and is opaque here. A page has 8
//! devices.

use bytes::Bytes;
use kvarter_cluster::{DamagedBytes, PageContent};
use kvarter_conventions::last_part;
use xxhash_rust::xxh3::xxh3_64;

use crate::message;
use crate::twins::state::page;

pub(crate) const PER_PAGE: u32 = 8;

/// Maximum size of an item, which bounds the size of a page.
pub(crate) const SERVICE_ITEM_BYTES_MAX: usize = 16 * 1024;

/// Stands for a service in the key of an item that a device has brought from another district. The service may not
/// exist yet, and so has no page number. `service` is its kind or the name of its twin.
pub(crate) fn brought_for(service: &str) -> u32 {
    const ABOVE_ALL_PAGES: u32 = 1 << 31;
    let kind = last_part(service).replace('-', "_");
    ABOVE_ALL_PAGES | (xxh3_64(kind.as_bytes()) >> 32) as u32
}

#[derive(Clone, Default)]
pub(crate) struct ItemsPage {
    /// The data that services store about devices, sorted by key. A key is the device's slot in this page and a number
    /// that identifies the service.
    items: Vec<((u32, u32), Bytes)>,
}

impl ItemsPage {
    /// Returns the data that a service has stored about the device in `slot`. A service is identified by the number of
    /// the page with its state.
    pub(crate) fn item(&self, slot: u32, service: u32) -> Option<&Bytes> {
        self.find(slot, service).ok().map(|place| &self.items[place].1)
    }

    pub(crate) fn put(&mut self, slot: u32, service: u32, value: Bytes) {
        match self.find(slot, service) {
            Ok(place) => self.items[place].1 = value,
            Err(place) => self.items.insert(place, ((slot, service), value)),
        }
    }

    pub(crate) fn remove(&mut self, slot: u32, service: u32) {
        if let Ok(place) = self.find(slot, service) {
            self.items.remove(place);
        }
    }

    /// Deletes all items for the device in `slot`.
    pub(crate) fn forget(&mut self, slot: u32) {
        self.items.retain(|((other, _), _)| *other != slot);
    }

    pub(crate) fn has_of(&self, service: u32) -> bool {
        self.items.iter().any(|((_, other), _)| *other == service)
    }

    /// Deletes the data that one service has stored about the devices of this page. A service is identified by the
    /// number of the page with its state.
    pub(crate) fn forget_of(&mut self, service: u32) {
        self.items.retain(|((_, other), _)| *other != service);
    }

    fn find(&self, slot: u32, service: u32) -> Result<usize, usize> {
        self.items.binary_search_by_key(&(slot, service), |(place, _)| *place)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::ItemsPage| page.format)?;
        let items: Vec<_> = decoded.items.into_iter().map(|item| ((item.slot, item.service), item.value)).collect();
        if !items.is_sorted_by(|one, other| one.0 < other.0) || items.iter().any(|item| item.0.0 >= PER_PAGE) {
            return Err(page::damaged("places of services' items"));
        }
        Ok(Self { items })
    }
}

impl PageContent for ItemsPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let items = self.items.iter().map(|((slot, service), value)| message::ItemRecord {
            slot: *slot,
            service: *service,
            value: value.clone(),
        });
        page::append(&message::ItemsPage { format: page::FORMAT, items: items.collect() }, buffer);
    }
}
