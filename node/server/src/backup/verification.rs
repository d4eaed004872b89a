//! Verifies the newest backup regularly and at a limited rate, while backups are being taken. Start at
//! [`Verifier::step`].
//!
//! A verification reads every object of the backup that was the `newest` when it began, and compares the checksums. It
//! works in short steps, and saves its `record` in the vault after each, so that any server can continue it. Backups that
//! arrive meanwhile add nothing to it, so it always ends.
//!
//! It sets no marker, and so never postpones the deletion of old backups. An object may therefore vanish before its
//! turn. That is why a missing or damaged object only counts as damage if the newest backup still needs it.
//!
//! Backups read the record too, and reuse no object that it lists as unsound. After each new backup, the verifier reads
//! the objects that replace them, and only then does the damage end.

mod newest;
mod record;

use std::time::Duration;

use anyhow::ensure;
use futures::future::LocalBoxFuture;
use kvarter_conventions::time::MINUTE;
use tokio::time::{Instant, sleep};

use self::newest::{NeededObjects, NewestBackup, manifest_names};
pub use self::record::VerificationRecord;
use super::files::{Objects, Progress};
use super::manifest::Piece;
use super::{Vault, has_backups};

/// A step begins no further object after this time. A restart repeats at most one step.
const STEP_TIME: Duration = Duration::from_secs(30);
/// A smaller object counts as this large, so that the rate also limits the number of requests.
const REQUEST_BYTES: u64 = 64 << 10;

#[derive(Clone, Copy, Debug)]
pub struct VerificationPace {
    /// The time from the end of one verification to the beginning of the next.
    pub every: Duration,
    /// The average rate of reading. It must not be 0.
    pub bytes_per_second: u64,
}

pub struct Verifier {
    vault: Vault,
    pace: VerificationPace,
    /// The record as it was last read from the vault or written to it.
    record: Option<VerificationRecord>,
    /// The objects that the running verification has yet to read. They are listed anew after a failure.
    unread: Option<NeededObjects>,
    /// The name of the newest manifest at the time when the unsound objects were last read again.
    rechecked: Option<String>,
}

impl Verifier {
    pub fn new(vault: Vault, pace: VerificationPace) -> Self {
        Self { vault, pace, record: None, unread: None, rechecked: None }
    }

    /// What the verifications have found. `None` until a step has read or written the record.
    pub fn record(&self) -> Option<&VerificationRecord> {
        self.record.as_ref()
    }

    /// Whether a verification is under way, so that the next step should follow at once.
    pub fn is_reading(&self) -> bool {
        self.unread.is_some()
    }

    /// Does the next piece of work for the backups of `town`, if any is due at `now_us`, the cluster's time.
    ///
    /// An error means that the store could not be used, and says nothing about the backup. Damage is in the record. The
    /// future can be dropped at any time.
    pub fn step<'a>(&'a mut self, town: &'a str, now_us: i64) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            let unread = self.unread.take();
            let progress = Progress::new(|_line| {});
            let objects = Objects { vault: &self.vault, town, progress: &progress };
            let reader = PacedReader { objects, bytes_per_second: self.pace.bytes_per_second };
            let stored = VerificationRecord::load(objects).await?;
            if stored.is_some() {
                self.record.clone_from(&stored);
            }
            let mut record = stored.unwrap_or_else(|| VerificationRecord::new(now_us));
            record.forget_future_times(now_us);

            let mut step = Step { reader, record, saved: &mut self.record, rechecked: &mut self.rechecked };
            Box::pin(step.recheck_after_new_backup()).await?;
            if !step.record.is_due(now_us, self.pace.every) {
                return Ok(());
            }
            let Some(mut unread) = Box::pin(step.objects_to_read(unread)).await? else { return Ok(()) };
            Box::pin(step.read(&mut unread, now_us)).await?;
            self.unread = Some(unread).filter(|unread| !unread.is_empty());
            Ok(())
        })
    }
}

/// One step of a [`Verifier`]. It changes a copy of the record, which the verifier shows only once it is saved.
struct Step<'a> {
    reader: PacedReader<'a>,
    record: VerificationRecord,
    /// The verifier's `record`.
    saved: &'a mut Option<VerificationRecord>,
    /// The verifier's `rechecked`.
    rechecked: &'a mut Option<String>,
}

impl Step<'_> {
    /// Reads the unsound objects again, if a new backup may have replaced them.
    async fn recheck_after_new_backup(&mut self) -> anyhow::Result<()> {
        if self.record.damaged.is_empty() && self.record.unsound.is_empty() {
            return Ok(());
        }
        let last_manifest = manifest_names(self.reader.objects.vault).await?.pop();
        if *self.rechecked != last_manifest {
            Box::pin(self.reader.recheck(&mut self.record)).await?;
            self.save().await?;
            *self.rechecked = last_manifest;
        }
        Ok(())
    }

    /// Returns what the last step has left `unread`, or else the objects of the newest backup. Returns `None` if damage
    /// hides which objects that backup has. The verification then waits for the next backup.
    async fn objects_to_read(&mut self, unread: Option<NeededObjects>) -> anyhow::Result<Option<NeededObjects>> {
        if unread.is_some() && self.record.cursor.is_some() {
            return Ok(unread);
        }
        let newest = NewestBackup::read(self.reader.objects).await?;
        if newest.unreadable.is_empty() {
            return Ok(Some(newest.objects));
        }
        if !newest.unreadable.is_subset(&self.record.damaged) {
            self.record.damaged.extend(newest.unreadable);
            self.save().await?;
        }
        Ok(None)
    }

    /// Reads the next objects of `unread`, and ends the verification if none is left.
    async fn read(&mut self, unread: &mut NeededObjects, now_us: i64) -> anyhow::Result<()> {
        let unsound_before = self.record.unsound.len();
        let read = Box::pin(self.reader.read_some(unread, &mut self.record)).await;
        if self.record.unsound.len() > unsound_before {
            Box::pin(self.reader.find_damage(&mut self.record)).await?;
            *self.rechecked = None;
        }
        if read.is_ok() && unread.is_empty() {
            self.record.cursor = None;
            self.record.verified_us = Some(now_us);
        }
        // What was read before a failure is saved too, so that a store that often fails is still verified.
        self.save().await?;
        read
    }

    async fn save(&mut self) -> anyhow::Result<()> {
        self.record.save(self.reader.objects).await?;
        *self.saved = Some(self.record.clone());
        Ok(())
    }
}

/// Reads and checks objects, and pauses after each for as long as the rate requires.
struct PacedReader<'a> {
    objects: Objects<'a>,
    bytes_per_second: u64,
}

impl PacedReader<'_> {
    /// Reads the next objects of `unread` for the time of one step, and notes the results in `record`.
    ///
    /// It goes by descending name. That puts the shards' state first, which backups replace and delete soonest.
    async fn read_some(&self, unread: &mut NeededObjects, record: &mut VerificationRecord) -> anyhow::Result<()> {
        if let Some(cursor) = &record.cursor {
            unread.retain(|name, _| name < cursor);
        }
        let began = Instant::now();
        while began.elapsed() < STEP_TIME {
            let Some((name, piece)) = unread.pop_last() else { break };
            if !self.is_sound(&name, piece.as_ref()).await? {
                record.unsound.insert(name.clone());
            }
            record.cursor = Some(name);
        }
        Ok(())
    }

    /// Reads the unsound objects that the newest backup needs again. After damage it also reads all of its state, because a
    /// damaged piece of state is replaced by one with another name.
    async fn recheck(&self, record: &mut VerificationRecord) -> anyhow::Result<()> {
        let newest = NewestBackup::read(self.objects).await?;
        let was_damaged = !record.damaged.is_empty();
        for (name, piece) in &newest.objects {
            let is_in_doubt = record.unsound.contains(name) || (was_damaged && piece.is_some());
            if !is_in_doubt {
                continue;
            }
            if self.is_sound(name, piece.as_ref()).await? {
                record.unsound.remove(name);
            } else {
                record.unsound.insert(name.clone());
            }
        }
        self.find_damage(record).await
    }

    /// Determines which unsound objects the newest backup needs. That backup must be looked up after the objects were
    /// read, since they may have been deleted together with an earlier one.
    async fn find_damage(&self, record: &mut VerificationRecord) -> anyhow::Result<()> {
        let newest = NewestBackup::read(self.objects).await?;
        // A later backup could reuse any stored file, even one that the newest backup lacks.
        let stored = self.objects.stored().await?;
        record.unsound.retain(|name| newest.may_need(name) || stored.contains_key(name));
        let needed = record.unsound.iter().filter(|name| newest.may_need(name));
        record.damaged = needed.chain(&newest.unreadable).cloned().collect();
        Ok(())
    }

    /// Whether an object exists and has the right checksum. It gets a second chance, in case the transfer was faulty.
    async fn is_sound(&self, name: &str, piece: Option<&Piece>) -> anyhow::Result<bool> {
        if self.read(name, piece).await? {
            return Ok(true);
        }
        // In a directory that has lost its mount, every object seems to be missing.
        let vault = self.objects.vault;
        ensure!(has_backups(vault).await?, "{vault} has no backups any more: check that it is mounted");
        self.read(name, piece).await
    }

    /// Reads an object once, and returns whether it is sound.
    async fn read(&self, name: &str, piece: Option<&Piece>) -> anyhow::Result<bool> {
        let content = match piece {
            Some(piece) => piece.read(self.objects.vault).await,
            None => self.objects.get(name).await,
        };
        let bytes = match content {
            Ok(content) => Some(content.len() as u64),
            Err(error) if Vault::is_out_of_order(&error) => return Err(error),
            Err(_damaged) => None,
        };
        let counted_bytes = bytes.unwrap_or(0).max(REQUEST_BYTES);
        let mut pause = Duration::from_secs_f64(counted_bytes as f64 / self.bytes_per_second as f64);
        // A long pause is divided, so that it does not look like a read that hangs.
        while !pause.is_zero() {
            sleep(pause.min(MINUTE)).await;
            pause = pause.saturating_sub(MINUTE);
        }
        Ok(bytes.is_some())
    }
}

#[cfg(test)]
mod tests;
