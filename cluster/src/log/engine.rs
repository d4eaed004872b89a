//! The settings of `raft-engine`. The benchmark includes this file, to measure the same engine.

use std::path::Path;

use raft_engine::{Config, Engine, ReadableSize};

use super::files::Files;

pub(super) type LogEngine = Engine<Files>;

/// Size of a log file.
pub(super) const FILE_BYTES: u64 = 64 << 20;

/// Limits for the size of files, bytes.
pub(crate) struct Sizes {
    /// Approximate size of one log file.
    pub(crate) file: u64,
    /// Approximate total size of all log files at which the oldest are deleted.
    pub(crate) all: u64,
}

impl Sizes {
    /// Returns file size limits for a log that retains `bytes`. The total is a quarter larger than that, so that
    /// `raft-engine` asks to purge only idle Raft groups, whose old entries keep a file from being deleted.
    pub(crate) fn of_retention(bytes: u64) -> Self {
        Self { file: FILE_BYTES, all: bytes.max(2 * FILE_BYTES) * 5 / 4 }
    }
}

/// The engine's settings for a log in `directory`; `None` if that path is not UTF-8.
pub(super) fn config(directory: &Path, sizes: &Sizes) -> Option<Config> {
    Some(Config {
        dir: directory.to_str()?.to_owned(),
        // The entries are already compact, so compression would cost more than it saves.
        batch_compression_threshold: ReadableSize(0),
        target_file_size: ReadableSize(sizes.file),
        // Set the engine's threshold low, and turn its reuse of files off: it can neither change the threshold later
        // nor free the reused files. Instead `LogStore::purge_files` decides when files are deleted, and `Files` keeps
        // some for reuse.
        purge_threshold: ReadableSize(sizes.file),
        purge_rewrite_threshold: Some(ReadableSize((sizes.all / 10).max(sizes.file))),
        enable_log_recycle: false,
        ..Config::default()
    })
}
