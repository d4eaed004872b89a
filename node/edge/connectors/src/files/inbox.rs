//! Decides which files of the folder are complete, and in which order they are taken. Pure.
//!
//! A file is complete when the connector itself has seen it unchanged for the settle time. The file's own times do not
//! count, since a sender can set them and a file server may have another clock.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use tokio::time::Instant;

use super::folder::FolderEntry;

/// A file that ends within a line waits this many settle times, since its upload may only have stalled. It is read after
/// that, because many programs write no line break after the last row.
const UNFINISHED_FACTOR: u32 = 10;

pub(super) struct Inbox {
    settle: Duration,
    sightings: BTreeMap<PathBuf, Sighting>,
}

struct Sighting {
    entry: FolderEntry,
    /// Since when the file has been as in `entry`.
    since: Instant,
    ends_within_line: bool,
}

impl Inbox {
    pub(super) fn new(settle: Duration) -> Self {
        Self { settle, sightings: BTreeMap::new() }
    }

    /// The longest time for which an unchanged file waits.
    pub(super) fn longest_wait(&self) -> Duration {
        self.settle.saturating_mul(UNFINISHED_FACTOR)
    }

    /// Takes a listing of the files, and returns those that can be read, the oldest first. A later file may correct an
    /// earlier one, so none overtakes a file that only waits for its last line.
    pub(super) fn update(&mut self, files: Vec<FolderEntry>, now: Instant) -> Vec<FolderEntry> {
        let mut earlier = std::mem::take(&mut self.sightings);
        for entry in files {
            let path = entry.path.clone();
            let unchanged = earlier.remove(&path).filter(|sighting| sighting.entry == entry);
            self.sightings.insert(path, unchanged.unwrap_or(Sighting { entry, since: now, ends_within_line: false }));
        }
        let mut settled: Vec<_> = self.sightings.values().filter(|it| now - it.since >= self.settle).collect();
        settled.sort_by_key(|sighting| sighting.entry.modified_us);
        let ready = settled.into_iter().take_while(|sighting| !self.waits_for_line(sighting, now));
        ready.map(|sighting| sighting.entry.clone()).collect()
    }

    /// Notes that a file ends within a line. Returns whether it has to wait longer for that reason.
    pub(super) fn postpone(&mut self, entry: &FolderEntry, now: Instant) -> bool {
        if let Some(sighting) = self.sightings.get_mut(&entry.path) {
            sighting.ends_within_line = true;
        }
        self.sightings.get(&entry.path).is_some_and(|sighting| self.waits_for_line(sighting, now))
    }

    fn waits_for_line(&self, sighting: &Sighting, now: Instant) -> bool {
        sighting.ends_within_line && now - sighting.since < self.longest_wait()
    }

    /// Notes that a file has left the folder.
    pub(super) fn remove(&mut self, entry: &FolderEntry) {
        self.sightings.remove(&entry.path);
    }

    /// The files that are in the folder, whether they are complete or not.
    pub(super) fn files(&self) -> impl Iterator<Item = &FolderEntry> {
        self.sightings.values().map(|sighting| &sighting.entry)
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::MINUTE;

    use super::*;

    fn file(name: &str, modified_us: i64) -> FolderEntry {
        FolderEntry { path: name.into(), is_file: true, modified_us, ..FolderEntry::default() }
    }

    #[test]
    fn settled_files_come_oldest_first_and_one_that_grows_waits_without_blocking_them() {
        let start = Instant::now();
        let mut inbox = Inbox::new(MINUTE);
        let listing = |bytes| vec![file("a", 3), file("b", 2), FolderEntry { bytes, ..file("growing", 1) }];
        assert!(inbox.update(listing(1), start).is_empty());
        assert_eq!(inbox.update(listing(2), start + MINUTE), [file("b", 2), file("a", 3)]);
        assert_eq!(inbox.update(listing(2), start + 2 * MINUTE)[0].name(), "growing");
    }

    #[test]
    fn a_file_that_ends_within_a_line_waits_longer_and_is_not_overtaken() {
        let start = Instant::now();
        let mut inbox = Inbox::new(MINUTE);
        let listing = vec![file("cut", 1), file("correction", 2)];
        inbox.update(listing.clone(), start);
        assert!(inbox.postpone(&listing[0], start + MINUTE));
        assert!(inbox.update(listing.clone(), start + 9 * MINUTE).is_empty());
        assert_eq!(inbox.update(listing.clone(), start + 10 * MINUTE), listing);
        assert!(!inbox.postpone(&listing[0], start + 10 * MINUTE));
    }
}
