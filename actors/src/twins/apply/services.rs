//! Applies the facts about services to a shard's state.

use std::sync::Arc;

use bytes::Bytes;

use crate::twins::state::commands::Moment;
use crate::twins::state::services::OLD_MODE_ACTIVE;
use crate::twins::state::{ServiceRecord, items};
use crate::{DeviceNumber, ShardState, message};

impl ShardState {
    /// Stores a service's state and log position after one of its steps. The first step also creates the service's
    /// record.
    pub(super) fn apply_service_stepped(&mut self, moment: Moment, fact: &message::ServiceStepped) {
        if fact.is_removed {
            return self.forget_service(moment, &fact.service);
        }
        let cursor = message::LogPosition { index: fact.cursor_index, ordinal: fact.cursor_ordinal };
        let number = self.service_page(&fact.service);
        let page = self.services.page_mut(number, moment.index);
        let service = page.service.get_or_insert_with(|| ServiceRecord {
            name: fact.service.as_str().into(),
            old_mode: OLD_MODE_ACTIVE,
            ..ServiceRecord::default()
        });
        service.cursor = cursor;
        // The state is copied, since a slice of the log entry would keep the whole entry in memory.
        if let Some(state) = &fact.state {
            service.state = Bytes::copy_from_slice(state);
        }
        if let Some(program) = &fact.program {
            service.program.clone_from(program);
        }
        if fact.steers {
            service.steered_us = moment.time_us;
        }
        if fact.timed {
            service.stepped_us = moment.time_us;
            service.program.failures = 0;
        }
        let brought = items::brought_for(&fact.service);
        for item in &fact.items {
            if self.device(DeviceNumber(item.device)).is_some() {
                let page = self.items.page_mut(item.device / items::PER_PAGE, moment.index);
                page.put(item.device % items::PER_PAGE, number, Bytes::copy_from_slice(&item.value));
                page.remove(item.device % items::PER_PAGE, brought);
            }
        }
    }

    pub(super) fn apply_service_mode_set(&mut self, moment: Moment, fact: &message::ServiceModeSet) {
        let Some(number) = self.service_pages.get(fact.service.as_str()).copied() else { return };
        if let Some(service) = &mut self.services.page_mut(number, moment.index).service {
            service.old_mode = fact.mode;
        }
    }

    /// Removes what the shard stores for the service `name`, including its per-device data. This happens when the
    /// service's twin is retired. It also removes a fence: an entry that only keeps the changes from a city-wide
    /// service in order.
    pub(super) fn forget_service(&mut self, moment: Moment, name: &str) {
        if let Some(number) = Arc::make_mut(&mut self.service_pages).remove(name) {
            self.services.page_mut(number, moment.index).service = None;
            let pages = self.items.iter().filter(|(_, page)| page.has_of(number)).map(|(page, _)| page);
            for page in pages.collect::<Vec<_>>() {
                self.items.page_mut(page, moment.index).forget_of(number);
            }
        }
    }

    /// Returns the page number of the service `name`. A new service is assigned the first free page.
    fn service_page(&mut self, name: &str) -> u32 {
        if let Some(number) = self.service_pages.get(name) {
            return *number;
        }
        let taken = self.services.iter().take_while(|(_, page)| page.service.is_some());
        let number = u32::try_from(taken.count()).expect("a shard has fewer than 2^32 services");
        Arc::make_mut(&mut self.service_pages).insert(name.into(), number);
        number
    }
}
