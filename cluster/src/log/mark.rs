//! The round mark: a file beside the log with the number of the last synced round (batch of writes).
//!
//! `raft-engine` treats damage in its last file as a torn tail and drops everything after it, without an error. Every
//! synced round has its number in the log, so a log that ends before its mark has lost acknowledged entries.

use std::io;
use std::path::Path;

use xxhash_rust::xxh3::xxh3_64;

use crate::{Storage, StoredFile};

/// Size of the mark file. It holds the number of the last synced batch of writes and a checksum, both little-endian.
const MARK_BYTES: usize = 16;

pub(super) struct RoundMark(Box<dyn StoredFile>);

impl RoundMark {
    /// Opens or creates the mark file at `path`. Also returns the number of the last synced batch that it records, or
    /// `None` if the file is new or unreadable.
    pub(super) fn open(storage: &dyn Storage, path: &Path) -> io::Result<(Self, Option<u64>)> {
        let file = storage.create(path)?;
        let mut bytes = [0; MARK_BYTES];
        let round = if file.read_at(&mut bytes, 0)? == MARK_BYTES { decode(bytes) } else { None };
        let mark = Self(file);
        if round.is_none() {
            // Write the file now to allocate its blocks, so that no later write changes its size. Write zero instead of
            // the number of the log's last batch, since after a crash that batch may not be durable yet.
            mark.write(0)?;
            mark.0.sync()?;
            if let Some(directory) = path.parent() {
                storage.sync_directory(directory)?;
            }
        }
        Ok((mark, round))
    }

    /// Stores the number of the last round (batch of writes) that was synced to the log.
    ///
    /// The mark itself is not synced. It is written after the round's sync, so after a power cut it may be behind the
    /// log, but never ahead of it. If only the process dies, it is exact.
    pub(super) fn write(&self, round: u64) -> io::Result<()> {
        let round = round.to_le_bytes();
        let mut bytes = [0; MARK_BYTES];
        bytes[..8].copy_from_slice(&round);
        bytes[8..].copy_from_slice(&xxh3_64(&round).to_le_bytes());
        self.0.write_at(&bytes, 0)
    }
}

fn decode(bytes: [u8; MARK_BYTES]) -> Option<u64> {
    let (round, sum) = bytes.split_first_chunk::<8>()?;
    (xxh3_64(round).to_le_bytes() == sum).then(|| u64::from_le_bytes(*round))
}

/// Decodes `bytes` as the file that records the number of the last synced batch of writes.
#[cfg(fuzzing)]
pub(crate) fn fuzz(bytes: &[u8]) {
    if let Some(bytes) = bytes.first_chunk() {
        decode(*bytes);
    }
}
