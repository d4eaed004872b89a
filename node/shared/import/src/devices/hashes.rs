//! A set of names that keeps only their hashes, for lists with millions of rows.

use xxhash_rust::xxh3::xxh3_64;

const BUCKET_BITS: u32 = 12;

/// In buckets by their first bits. Each bucket is sorted and grows by little, so that a million names take 9 MB.
pub(super) struct Hashes(Vec<Vec<u64>>);

impl Default for Hashes {
    fn default() -> Self {
        Self(vec![Vec::new(); 1 << BUCKET_BITS])
    }
}

impl Hashes {
    /// Whether it was not there yet.
    pub(super) fn insert(&mut self, name: &str) -> bool {
        let (bucket, hash) = locate(name);
        let bucket = &mut self.0[bucket];
        let Err(index) = bucket.binary_search(&hash) else { return false };
        if bucket.len() == bucket.capacity() {
            bucket.reserve_exact(bucket.len() / 8 + 4);
        }
        bucket.insert(index, hash);
        true
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        let (bucket, hash) = locate(name);
        self.0[bucket].binary_search(&hash).is_ok()
    }
}

/// The bucket and the hash.
fn locate(name: &str) -> (usize, u64) {
    let hash = xxh3_64(name.as_bytes());
    (usize::try_from(hash >> (u64::BITS - BUCKET_BITS)).expect("a few bits"), hash)
}
