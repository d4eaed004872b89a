//! Converts a shard's state to pages and back, for checkpoints, snapshots and the state hash.

use std::sync::Arc;

use bytes::Bytes;
use kvarter_cluster::{DamagedBytes, LogIndex, Page, PageContent, PageId, PageTable};

use crate::DeviceNumber;
use crate::twins::state::header::Header;
use crate::twins::state::{ShardState, commands, imports, items, moves, names, page, recent, services, streams, twins};

const HEADER: u8 = 0;
const TWINS: u8 = 1;
const RECENT: u8 = 2;
const COMMANDS: u8 = 3;
const STREAMS: u8 = 4;
const SERVICES: u8 = 5;
const ITEMS: u8 = 6;
const MOVES: u8 = 7;
const IMPORTS: u8 = 8;

/// Each page records the log index of its last change. Restored pages get this index, which is lower than that of any
/// entry applied afterwards.
const RESTORED: LogIndex = LogIndex(0);

impl ShardState {
    /// All pages, in the order of their ids. No page has an empty encoding, because each starts with its format number.
    pub(crate) fn all_pages(&self) -> Vec<Page> {
        let header = self.header.pages(HEADER);
        header
            .chain(self.twins.pages(TWINS))
            .chain(self.recent.pages(RECENT))
            .chain(self.commands.pages(COMMANDS))
            .chain(self.streams.pages(STREAMS))
            .chain(self.services.pages(SERVICES))
            .chain(self.items.pages(ITEMS))
            .chain(self.moves.pages(MOVES))
            .chain(self.imports.pages(IMPORTS))
            .collect()
    }

    /// Decodes a state from its pages, and rebuilds the derived data.
    pub(crate) fn from_pages(pages: &mut dyn Iterator<Item = (PageId, Bytes)>) -> Result<Self, DamagedBytes> {
        let mut state = Self::default();
        for (id, bytes) in pages {
            match id.table {
                HEADER => put(&mut state.header, id, Header::decode(&bytes)?),
                TWINS => put(&mut state.twins, id, twins::TwinsPage::decode(&bytes)?),
                RECENT => put(&mut state.recent, id, recent::RecentPage::decode(&bytes)?),
                COMMANDS => put(&mut state.commands, id, commands::CommandsPage::decode(&bytes)?),
                STREAMS => put(&mut state.streams, id, streams::StreamsPage::decode(&bytes)?),
                SERVICES => put(&mut state.services, id, services::ServicePage::decode(&bytes)?),
                ITEMS => put(&mut state.items, id, items::ItemsPage::decode(&bytes)?),
                MOVES => put(&mut state.moves, id, moves::MovesPage::decode(&bytes)?),
                IMPORTS => put(&mut state.imports, id, imports::ImportPage::decode(&bytes)?),
                unknown => return Err(page::damaged(format!("page of the unknown table {unknown}"))),
            }
        }
        state.derive_from_twins();
        state.derive_services();
        Ok(state)
    }

    fn derive_from_twins(&mut self) {
        let restored = self.clone();
        for device in restored.devices(DeviceNumber(0)) {
            let number = device.number();
            self.names.insert(device.name(), number, RESTORED);
            self.groups.insert(&names::group(device.name(), device.kind()), number, RESTORED);
            for session in device.twin.sessions() {
                self.set_attached(session, number, true, RESTORED);
            }
        }
    }

    fn derive_services(&mut self) {
        let names =
            self.services.iter().filter_map(|(number, page)| Some((page.service.as_ref()?.name.clone(), number)));
        self.service_pages = Arc::new(names.collect());
    }
}

fn put<P: PageContent>(table: &mut PageTable<P>, id: PageId, content: P) {
    *table.page_mut(id.number, RESTORED) = content;
}
