//! An index that finds devices by name, or by district and kind. It is derived from the twins, so checkpoints do not
//! contain it.

use kvarter_cluster::{LogIndex, PageContent, PageTable};
use kvarter_conventions::district_of_short;
use xxhash_rust::xxh3::xxh3_64;

use crate::DeviceNumber;

/// Number of hash buckets, chosen so that each has only a few entries for a typical shard.
const BUCKETS: u64 = 4096;

#[derive(Clone, Default)]
struct Bucket {
    /// Upper half of the name's hash, and the device.
    entries: Vec<(u32, DeviceNumber)>,
}

impl PageContent for Bucket {
    /// Encodes nothing, because the index is derived and never stored.
    fn encode(&self, _: &mut Vec<u8>) {}
}

#[derive(Clone, Default)]
pub(crate) struct NameIndex {
    buckets: PageTable<Bucket>,
}

impl NameIndex {
    /// The devices whose name has the same hash as `name`. The caller must compare the actual names.
    pub(crate) fn candidates(&self, name: &str) -> impl Iterator<Item = DeviceNumber> + use<'_> {
        let (bucket, tag) = place(name);
        let entries = self.buckets.page(bucket).map_or(&[][..], |bucket| &bucket.entries);
        entries.iter().filter(move |entry| entry.0 == tag).map(|entry| entry.1)
    }

    pub(crate) fn insert(&mut self, name: &str, device: DeviceNumber, index: LogIndex) {
        let (bucket, tag) = place(name);
        let entries = &mut self.buckets.page_mut(bucket, index).entries;
        if entries.len() == entries.capacity() {
            // Grow by an eighth, because doubling would leave up to half of the index unused.
            entries.reserve_exact(entries.len() / 8 + 1);
        }
        entries.push((tag, device));
    }

    pub(crate) fn remove(&mut self, name: &str, device: DeviceNumber, index: LogIndex) {
        let (bucket, _) = place(name);
        let entries = &mut self.buckets.page_mut(bucket, index).entries;
        entries.retain(|entry| entry.1 != device);
        if entries.is_empty() {
            self.buckets.remove(bucket);
        }
    }
}

/// The index key that a twin shares with all twins of its kind in its district.
pub(crate) fn group(twin: &str, kind: &str) -> String {
    [district_of_short(twin), kind].join("/")
}

fn place(name: &str) -> (u32, u32) {
    let hash = xxh3_64(name.as_bytes());
    ((hash % BUCKETS) as u32, (hash >> 32) as u32)
}
