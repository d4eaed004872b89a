//! How pages are stored as keys and values of a database tree, and the store's in-memory index of them.
//!
//! A page is split into parts, each with a checksum. The checkpoint's header also has a sum over all parts, because a
//! database with a damaged file may return older versions of some parts without an error.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::{Batch, PageId};

/// Maximum size of one part: a page of a shard's state is split into parts, each stored as one database value. The size
/// is small because the database caches a few thousand values regardless of their size. Earlier releases wrote parts of
/// up to 90 KiB.
const PART_BYTES_MAX: usize = 8 << 10;
/// Keys of parts start with this byte, followed by table, page and part number.
pub(super) const PART_PREFIX: u8 = b'p';

/// An index of the parts stored in a tree, by page and part number, so that the next checkpoint need not read the tree.
#[derive(Default)]
pub(super) struct Parts(BTreeMap<(PageId, u16), Part>);

struct Part {
    /// This part's contribution to the overall checksum in the checkpoint's header.
    sum: u64,
    bytes: u64,
}

impl Parts {
    /// Adds a stored part to the index. Returns its page and part number, or `None` if the key is malformed.
    pub(super) fn note(&mut self, key: &[u8], value: &[u8]) -> Option<(PageId, u16)> {
        let place = parse_key(key)?;
        let checksum = value.first_chunk::<8>().map_or(0, |bytes| u64::from_le_bytes(*bytes));
        self.0.insert(place, Part { sum: xxh3_64_with_seed(key, checksum), bytes: value.len() as u64 });
        Some(place)
    }

    /// Returns the database changes that replace the page `id` with `content`, and updates the index.
    pub(super) fn replace(&mut self, id: PageId, content: &[u8]) -> Batch {
        let mut changes = Batch::new();
        let mut count = 0;
        for part in content.chunks(PART_BYTES_MAX) {
            let key = key(id, count);
            let value = [&xxh3_64(part).to_le_bytes(), part].concat();
            self.note(&key, &value);
            changes.push((key, Some(value)));
            count += 1;
        }
        let surplus = self.0.extract_if((id, count)..=(id, u16::MAX), |_, _| true);
        changes.extend(surplus.map(|((id, number), _)| (key(id, number), None)));
        changes
    }

    /// Returns the database changes that delete all pages for which `is_kept` is false, and updates the index.
    pub(super) fn retain(&mut self, is_kept: impl Fn(PageId) -> bool) -> Batch {
        let removed = self.0.extract_if(.., |(id, _), _| !is_kept(*id));
        removed.map(|((id, number), _)| (key(id, number), None)).collect()
    }

    /// Returns the checkpoint's overall checksum: the sum of a hash of each part's key and checksum.
    pub(super) fn sum(&self) -> u64 {
        self.0.values().fold(0, |sum, part| sum.wrapping_add(part.sum))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.values().map(|part| part.bytes).sum()
    }
}

/// The content of a stored part, unless it fails its checksum.
pub(super) fn content(value: &[u8]) -> Option<&[u8]> {
    let (checksum, content) = value.split_first_chunk::<8>()?;
    (u64::from_le_bytes(*checksum) == xxh3_64(content)).then_some(content)
}

fn key(id: PageId, number: u16) -> Vec<u8> {
    let [a, b, c, d] = id.number.to_be_bytes();
    let [e, f] = number.to_be_bytes();
    vec![PART_PREFIX, id.table, a, b, c, d, e, f]
}

fn parse_key(key: &[u8]) -> Option<(PageId, u16)> {
    let [PART_PREFIX, table, a, b, c, d, e, f] = *key else { return None };
    Some((PageId { table, number: u32::from_be_bytes([a, b, c, d]) }, u16::from_be_bytes([e, f])))
}
