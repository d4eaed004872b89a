//! The open file of a shard: created, resumed after a crash, written and sealed.
//!
//! Records are appended whole and not synced one by one: what a crash removes from the end is read from the feed again.
//! A file is sealed in four steps: footer, sync, rename, sync of the directory. A crash between any two leaves a
//! consistent state.

use std::fs::{File, OpenOptions};
use std::io::{Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use kvarter_api::v1::{FeedFilter, FeedMessage, HistoryFacts, HistoryHeader, Position, history_record::Record};
use kvarter_kit::file::directory_of;
use prost_types::Timestamp;

use super::account::Account;
use super::record::encode;
use super::{FORMAT, HistoryError, HistoryFile, Reading, SealedFile, place};

/// A file that is still being written.
pub(super) struct Segment {
    pub(super) file: HistoryFile,
    written: File,
    pub(super) account: Account,
    sum: u64,
    pub(super) bytes: u64,
}

impl Segment {
    /// Creates a file for everything after `first`.
    pub(super) fn create(
        dir: &Path,
        first: Position,
        filter: &FeedFilter,
        now: Timestamp,
    ) -> Result<Self, HistoryError> {
        let file = HistoryFile::new(dir, first.shard, first, true);
        let header = HistoryHeader {
            format: FORMAT,
            shard: first.shard,
            first: Some(first),
            filter: Some(filter.clone()),
            open_time: Some(now),
        };
        let account = Account::begin(header.clone())
            .map_err(|reason| HistoryError::Misplaced { path: file.path.clone(), reason })?;
        let opened = OpenOptions::new().create_new(true).write(true).mode(0o660).open(&file.path);
        let written = opened.map_err(|reason| HistoryError::io(&file.path, reason))?;
        let mut segment = Self { file, written, account, sum: 0, bytes: 0 };
        segment.write(Record::Header(header))?;
        Ok(segment)
    }

    /// Resumes a file that an earlier process left open, truncated after its last complete record. `None` if not even
    /// its header is complete; the file is then removed.
    pub(super) fn resume(file: HistoryFile, previous: Option<Position>) -> Result<Option<Self>, HistoryError> {
        let Some(reading) = super::read::<HistoryError>(&file, previous, |_| Ok(()))? else {
            std::fs::remove_file(&file.path).map_err(|reason| HistoryError::io(&file.path, reason))?;
            return Ok(None);
        };
        let failed = |reason| HistoryError::io(&file.path, reason);
        let Reading { account, whole_bytes: bytes, sum, .. } = reading;
        let mut written = OpenOptions::new().write(true).open(&file.path).map_err(failed)?;
        written.set_len(bytes).map_err(failed)?;
        written.seek(SeekFrom::End(0)).map_err(failed)?;
        Ok(Some(Self { file, written, account, sum, bytes }))
    }

    /// Writes the next message of the feed. A message without facts and gap is only remembered, for the footer.
    pub(super) fn take(&mut self, message: FeedMessage) -> Result<(), HistoryError> {
        if let Some(gap) = message.gap {
            self.append(Record::Gap(gap))?;
        }
        if message.facts.is_empty() {
            let passed = self.account.pass(message.next.unwrap_or_default());
            return passed.map_err(|reason| HistoryError::Misplaced { path: self.file.path.clone(), reason });
        }
        self.append(Record::Facts(HistoryFacts { facts: message.facts, next: message.next }))
    }

    fn append(&mut self, record: Record) -> Result<(), HistoryError> {
        // Before the write: a violation of the feed's contract must not reach a file.
        let taken = self.account.take(&record);
        taken.map_err(|reason| HistoryError::Misplaced { path: self.file.path.clone(), reason })?;
        self.write(record)
    }

    fn write(&mut self, record: Record) -> Result<(), HistoryError> {
        let mut bytes = Vec::new();
        let sum = encode(record, self.sum, &mut bytes);
        self.written.write_all(&bytes).map_err(|reason| HistoryError::io(&self.file.path, reason))?;
        self.sum = sum;
        self.bytes += bytes.len() as u64;
        Ok(())
    }

    /// Seals the file. When this returns, the file is durable under its final name.
    pub(super) fn seal(mut self, now: Timestamp) -> Result<SealedFile, HistoryError> {
        if !self.account.is_sealed {
            self.append(Record::Footer(self.account.footer(now)))?;
        }
        let sealed = self.file.sealed();
        let finished = self.written.sync_all().and_then(|()| std::fs::rename(&self.file.path, &sealed));
        let synced = finished.and_then(|()| File::open(directory_of(&sealed))?.sync_all());
        synced.map_err(|reason| HistoryError::io(&sealed, reason))?;
        let file = HistoryFile { is_open: false, path: sealed, ..self.file };
        Ok(SealedFile { file, account: self.account })
    }

    /// Whether there is anything to seal.
    pub(super) fn has_moved(&self) -> bool {
        place(self.account.next) > place(self.account.first())
    }
}
