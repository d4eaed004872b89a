//! Ends the oldest files of a shard. Their sums by day stay, in files that cover the same entries of the log.

use std::fs::File;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use super::{Bounds, HistoryError, Segment, Shelf};
use crate::ranges::name;
use crate::sums::{SUMS_DAYS, SeriesRows, Sums};

const DAY_S: u64 = 24 * 3_600;

/// The newest file of sums is written again for each file that expires, until it has this size.
const SUMS_FILE_BYTES: u64 = 1 << 20;
/// Or until it covers this time, since a file is deleted as a whole.
const SUMS_FILE_SPAN: Duration = Duration::from_secs(366 * DAY_S);

impl Shelf {
    /// Whether the files fill most of their room, and at their rate so far will be deleted before their age.
    pub fn outgrows(&self, bounds: Bounds) -> bool {
        let first = self.first_detailed().unwrap_or(self.segments.len());
        let [oldest, .., newest] = &self.segments[first..] else { return false };
        let span_us = u128::from(newest.committed_us.abs_diff(oldest.committed_us));
        // The oldest file was filled before that span.
        let growth = u128::from(self.bytes() - oldest.bytes);
        let is_nearly_full = self.bytes() >= bounds.bytes / 5 * 4;
        is_nearly_full && growth.saturating_mul(bounds.age.as_micros()) > u128::from(bounds.bytes) * span_us
    }

    /// Replaces the oldest files beyond the bounds with their sums, and deletes sums that are too old. Returns how many
    /// files ended only for lack of room.
    pub fn prune(&mut self, bounds: Bounds, sums: Sums<'_>) -> Result<usize, HistoryError> {
        let oldest_us = self.oldest_kept_us(bounds);
        let mut ended_early = 0;
        // The newest file stays: it says where to continue.
        while let Some(index) = self.first_detailed()
            && index + 1 < self.segments.len()
            && (self.bytes() > bounds.bytes || self.committed_us(index, bounds) < oldest_us)
        {
            ended_early += usize::from(self.committed_us(index, bounds) >= oldest_us);
            self.reduce(index, bounds, sums)?;
        }
        // From the newest sums, so that a clock that is wrong by years ends none while there is time to make a backup.
        let newest_sums_us = self.expired_us().unwrap_or(0).min(bounds.confirmed_us);
        let oldest_sums_us = before(newest_sums_us, Duration::from_secs(SUMS_DAYS * DAY_S));
        while let [oldest, _, ..] = &self.segments[..]
            && oldest.is_sums
            && oldest.committed_us < oldest_sums_us
        {
            self.delete_oldest()?;
        }
        Ok(ended_early)
    }

    /// Deletes the oldest files beyond the bounds without keeping their sums, as programs before cluster version 10 do.
    /// Returns the same as [`Shelf::prune`]. The shelf must have no sums.
    pub fn prune_without_sums(&mut self, bounds: Bounds) -> Result<usize, HistoryError> {
        let oldest_us = self.oldest_kept_us(bounds);
        let mut ended_early = 0;
        while self.segments.len() > 1 && (self.bytes() > bounds.bytes || self.committed_us(0, bounds) < oldest_us) {
            ended_early += usize::from(self.committed_us(0, bounds) >= oldest_us);
            self.delete_oldest()?;
        }
        Ok(ended_early)
    }

    fn oldest_kept_us(&self, bounds: Bounds) -> i64 {
        let newest_us = self.segments.last().map_or(0, |segment| segment.committed_us);
        before(newest_us.min(bounds.confirmed_us), bounds.age)
    }

    /// When a file ended. One that a wrong clock has dated in the future counts as old as the next one that is not.
    fn committed_us(&self, index: usize, bounds: Bounds) -> i64 {
        let mut times_us = self.segments[index..].iter().map(|segment| segment.committed_us);
        times_us.find(|time_us| *time_us <= bounds.confirmed_us).unwrap_or(self.segments[index].committed_us)
    }

    fn delete_oldest(&mut self) -> Result<(), HistoryError> {
        let (_, pruned) = self.segments[0].entries;
        self.delete(0)?;
        self.delete_damaged(|(_, last)| last <= pruned)?;
        // Older files of other replicas would be too old as well.
        self.set_incomplete(false)
    }

    /// The times of the oldest and the newest row of sums.
    pub fn sums_times_us(&self) -> Option<RangeInclusive<i64>> {
        let sums = self.segments.iter().filter(|segment| segment.is_sums);
        let first_us = sums.clone().filter_map(|segment| segment.first_dated_us).min()?;
        Some(first_us..=sums.map(|segment| segment.times.last_us).max()?)
    }

    /// When the last entry was committed of which only sums remain.
    pub fn expired_us(&self) -> Option<i64> {
        self.segments.iter().rfind(|segment| segment.is_sums).map(|segment| segment.committed_us)
    }

    /// Deletes the files whose entries are all in a longer one, into which they were merged.
    pub(super) fn delete_merged(&mut self) -> Result<(), HistoryError> {
        let is_within = |part: &Segment, whole: &Segment| {
            whole.is_sums && whole.entries.0 <= part.entries.0 && part.entries.1 <= whole.entries.1
        };
        let mut index = 1;
        while index < self.segments.len() {
            if is_within(&self.segments[index], &self.segments[index - 1]) {
                self.delete(index)?;
            } else if is_within(&self.segments[index - 1], &self.segments[index]) {
                self.delete(index - 1)?;
                index = (index - 1).max(1);
            } else {
                index += 1;
            }
        }
        Ok(())
    }

    /// The index of the oldest file that has all its rows.
    fn first_detailed(&self) -> Option<usize> {
        self.segments.iter().position(|segment| !segment.is_sums)
    }

    /// Replaces a file with its sums, merged with those just before it. Nothing is deleted until they are on the disk.
    fn reduce(&mut self, index: usize, bounds: Bounds, sums: Sums<'_>) -> Result<(), HistoryError> {
        let expired = Segment { committed_us: self.committed_us(index, bounds), ..self.segments[index].clone() };
        let older_us = self.segments[..index].iter().nth_back(1).map_or(i64::MIN, |older| older.committed_us);
        let open = self.segments[..index].last().filter(|earlier| earlier.can_take(&expired, older_us)).cloned();
        let mut rows = SeriesRows::new();
        for source in open.iter().chain([&expired]) {
            if let Err(reason) = sums.collect(&source.path, &mut rows) {
                // A damaged file becomes a gap, so that it does not stop the next attempt.
                self.verify(&name(source.entries))?;
                return Err(HistoryError::at(&source.path)(reason));
            }
        }
        let entries = (open.as_ref().unwrap_or(&expired).entries.0, expired.entries.1);
        let file = name(entries);
        let path = self.dir.join(&file);
        let content = sums.to_file(rows, expired.committed_us).map_err(HistoryError::at(&path))?;
        self.stage(&file, &content)?;
        let staged = self.staged_path(&file);
        let segment = Segment { path: path.as_path().into(), ..Segment::read(&staged, entries)? };
        std::fs::rename(&staged, &path).map_err(HistoryError::at(&staged))?;
        File::open(&self.dir).and_then(|dir| dir.sync_all()).map_err(HistoryError::at(&self.dir))?;
        // Without earlier sums, the new file has taken the name of the expired one.
        Arc::make_mut(&mut self.segments).retain(|other| other.entries != entries);
        self.insert(segment);
        self.delete_merged()
    }
}

impl Segment {
    /// Whether the sums of the next file may be added. A gap between the two must stay visible.
    ///
    /// `older_us`: when the file before this one ends. The rows of a replay are much older than their entries.
    fn can_take(&self, next: &Self, older_us: i64) -> bool {
        let begin_us = self.times.first_us.max(older_us);
        let has_room = self.bytes < SUMS_FILE_BYTES && begin_us > before(next.committed_us, SUMS_FILE_SPAN);
        self.is_sums && has_room && self.entries.1 + 1 == next.entries.0
    }
}

fn before(time_us: i64, age: Duration) -> i64 {
    time_us.saturating_sub(i64::try_from(age.as_micros()).unwrap_or(i64::MAX))
}
