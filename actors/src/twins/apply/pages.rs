//! Deletes the pages of a shard's state that only held twins which were retired and have since been forgotten. Twin
//! numbers are never reused, so such pages would otherwise pile up.

use kvarter_cluster::{PageContent, PageTable};

use crate::twins::state::{commands, items, recent, twins};
use crate::{DeviceNumber, ShardState};

impl ShardState {
    /// Deletes unused pages. It checks all pages, so it also finds those that became unused before cluster version 9.
    pub(super) fn apply_pages_freed(&mut self) {
        self.twins = self.without_unused(&self.twins, twins::PER_PAGE);
        self.recent = self.without_unused(&self.recent, recent::PER_PAGE);
        self.commands = self.without_unused(&self.commands, commands::PER_PAGE);
        self.items = self.without_unused(&self.items, items::PER_PAGE);
    }

    fn without_unused<P: PageContent>(&self, table: &PageTable<P>, per_page: u32) -> PageTable<P> {
        let mut used = table.clone();
        for (number, _) in table.iter() {
            if (0..per_page).all(|slot| self.twin(DeviceNumber(number * per_page + slot)).is_none()) {
                used.remove(number);
            }
        }
        used
    }
}
