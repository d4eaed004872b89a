//! State as a table of shared, copy-on-write pages.
//!
//! Cloning a [`PageTable`] copies a few pointers. The clone is a view: it never changes, and the original copies a page
//! only when it changes one that a view still uses. Readers' views, checkpoints, snapshots and the state hash all use
//! this mechanism.

use std::sync::Arc;

use crate::LogIndex;

/// Number of pages in one block. Clones of a table share their blocks.
const BLOCK_PAGES: u32 = 64;

/// Identifies a page of a state machine by its table and its number there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PageId {
    pub table: u8,
    pub number: u32,
}

/// The content of a page.
pub trait PageContent: Clone + Default + Send + Sync + 'static {
    /// Appends the encoded page; equal contents give equal bytes.
    fn encode(&self, buffer: &mut Vec<u8>);
}

/// A page of any table, in the form that checkpoints, snapshots and the state hash use.
#[derive(Clone)]
pub struct Page {
    pub id: PageId,
    /// Index of the last log entry that changed this page.
    pub changed: LogIndex,
    content: Arc<dyn EncodePage>,
}

impl Page {
    /// Appends the encoded page.
    pub fn encode(&self, buffer: &mut Vec<u8>) {
        self.content.encode_page(buffer);
    }
}

trait EncodePage: Send + Sync {
    fn encode_page(&self, buffer: &mut Vec<u8>);
}

#[derive(Clone, Default)]
struct Slot<P> {
    changed: LogIndex,
    content: P,
}

impl<P: PageContent> EncodePage for Slot<P> {
    fn encode_page(&self, buffer: &mut Vec<u8>) {
        self.content.encode(buffer);
    }
}

#[derive(Clone)]
struct Block<P> {
    slots: [Option<Arc<Slot<P>>>; BLOCK_PAGES as usize],
}

impl<P> Default for Block<P> {
    fn default() -> Self {
        Self { slots: [const { None }; BLOCK_PAGES as usize] }
    }
}

/// A table of pages that is cheap to clone. Page numbers may be sparse, since only blocks that contain a page use
/// memory.
#[derive(Clone)]
pub struct PageTable<P> {
    /// The non-empty blocks, each paired with the page number of its first slot, in ascending order.
    blocks: Arc<Vec<(u32, Arc<Block<P>>)>>,
}

impl<P> Default for PageTable<P> {
    fn default() -> Self {
        Self { blocks: Arc::default() }
    }
}

impl<P: PageContent> PageTable<P> {
    /// The page `number`, unless it was never written or is removed.
    pub fn page(&self, number: u32) -> Option<&P> {
        let (_, block) = &self.blocks[self.find_block(number).ok()?];
        block.slots[slot_of(number)].as_ref().map(|slot| &slot.content)
    }

    /// Returns the index of the last entry that changed the page `number`. It is zero if the page has not changed since
    /// it was restored.
    pub fn changed(&self, number: u32) -> Option<LogIndex> {
        let (_, block) = &self.blocks[self.find_block(number).ok()?];
        block.slots[slot_of(number)].as_ref().map(|slot| slot.changed)
    }

    /// The page `number`, to be changed by the entry at `index`; a new empty page if there is none.
    pub fn page_mut(&mut self, number: u32, index: LogIndex) -> &mut P {
        let position = self.find_block(number).unwrap_or_else(|position| {
            Arc::make_mut(&mut self.blocks).insert(position, (block_start(number), Arc::default()));
            position
        });
        let (_, block) = &mut Arc::make_mut(&mut self.blocks)[position];
        let slot = Arc::make_mut(block).slots[slot_of(number)].get_or_insert_with(Arc::default);
        let slot = Arc::make_mut(slot);
        slot.changed = index;
        &mut slot.content
    }

    /// Removes the page `number`, if there is one. The next checkpoint deletes it, too.
    pub fn remove(&mut self, number: u32) {
        let Ok(position) = self.find_block(number) else { return };
        let blocks = Arc::make_mut(&mut self.blocks);
        let block = Arc::make_mut(&mut blocks[position].1);
        block.slots[slot_of(number)] = None;
        if block.slots.iter().all(Option::is_none) {
            blocks.remove(position);
        }
    }

    /// All written pages in the order of their numbers.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &P)> {
        self.iter_from(0)
    }

    /// The written pages from number `first` on.
    pub fn iter_from(&self, first: u32) -> impl Iterator<Item = (u32, &P)> {
        self.slots(first).map(|(number, slot)| (number, &slot.content))
    }

    /// Returns the pages that entries after `index` have changed, or all pages if `index` is `None`. `index` must not
    /// be older than this table's last restore.
    pub fn changed_after(&self, index: Option<LogIndex>) -> impl Iterator<Item = (u32, &P)> {
        self.slots(0).filter(move |(_, slot)| Some(slot.changed) > index).map(|(number, slot)| (number, &slot.content))
    }

    /// All written pages, for [`crate::StateMachine::pages`].
    pub fn pages(&self, table: u8) -> impl Iterator<Item = Page> + '_ {
        self.slots(0).map(move |(number, slot)| Page {
            id: PageId { table, number },
            changed: slot.changed,
            content: Arc::clone(slot) as Arc<dyn EncodePage>,
        })
    }

    fn slots(&self, first: u32) -> impl Iterator<Item = (u32, &Arc<Slot<P>>)> {
        let (Ok(position) | Err(position)) = self.find_block(first);
        let slots = self.blocks[position..].iter().flat_map(|(start, block)| {
            (0..BLOCK_PAGES).zip(&block.slots).filter_map(move |(offset, slot)| Some((start + offset, slot.as_ref()?)))
        });
        slots.skip_while(move |(number, _)| *number < first)
    }

    /// Returns the position of the block for the page `number`, or as the error, the position at which to insert that
    /// block.
    fn find_block(&self, number: u32) -> Result<usize, usize> {
        // Fast path: up to the first missing block, a block's position follows directly from the page number.
        let position = (number / BLOCK_PAGES) as usize;
        match self.blocks.get(position) {
            Some((start, _)) if *start == block_start(number) => Ok(position),
            _ => self.blocks.binary_search_by_key(&block_start(number), |(start, _)| *start),
        }
    }
}

#[inline]
fn block_start(number: u32) -> u32 {
    number - number % BLOCK_PAGES
}

#[inline]
fn slot_of(number: u32) -> usize {
    (number % BLOCK_PAGES) as usize
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use super::*;

    impl PageContent for u8 {
        fn encode(&self, buffer: &mut Vec<u8>) {
            buffer.push(*self);
        }
    }

    proptest! {
        #[test]
        fn a_table_is_an_ordered_map_without_empty_blocks(changes: Vec<(u8, Option<u8>)>, first in 0..400u32) {
            let mut table = PageTable::default();
            let mut expected = BTreeMap::new();
            for (number, content) in changes {
                let number = u32::from(number % 16) * 21;
                let view = table.clone();
                let before = if let Some(content) = content {
                    *table.page_mut(number, LogIndex(1)) = content;
                    expected.insert(number, content)
                } else {
                    table.remove(number);
                    expected.remove(&number)
                };
                prop_assert_eq!(view.page(number), before.as_ref());
                prop_assert_eq!(table.page(number), content.as_ref());
            }
            prop_assert!(table.iter_from(first).eq(expected.range(first..).map(|(number, page)| (*number, page))));
            let starts: BTreeSet<_> = expected.into_keys().map(block_start).collect();
            prop_assert_eq!(table.blocks.len(), starts.len());
        }
    }
}
