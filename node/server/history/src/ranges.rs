//! Ranges of log entries: the names of files, the gaps between them, and which files of another replica fill these.

use std::path::Path;

/// A range of log entries: the indexes of the first and the last one, both inclusive.
pub(crate) type Entries = (u64, u64);

const SUFFIX: &str = ".parquet";

/// The name of the file with these entries.
pub fn name((first, last): (u64, u64)) -> String {
    format!("{first:020}-{last:020}{SUFFIX}")
}

/// Parses the first and the last log index from a file's name. Returns `None` if it is not the name of a history file.
pub fn range(path: &Path) -> Option<(u64, u64)> {
    let (first, last) = path.file_name()?.to_str()?.strip_suffix(SUFFIX)?.split_once('-')?;
    let (first, last) = (first.parse().ok()?, last.parse().ok()?);
    (1..=last).contains(&first).then_some((first, last))
}

pub(crate) fn overlap(one: Entries, other: Entries) -> bool {
    one.0 <= other.1 && other.0 <= one.1
}

/// Returns the ranges of log entries in `begin..end` that none of the sorted `files` covers.
pub(crate) fn gaps(files: &[Entries], begin: u64, end: u64) -> Vec<Entries> {
    let mut gaps = Vec::new();
    let mut next = begin;
    for (first, last) in files.iter().copied().filter(|(first, _)| *first < end).chain([(end, end)]) {
        if next < first {
            gaps.push((next, first - 1));
        }
        next = next.max(last.saturating_add(1));
    }
    gaps
}

/// Returns the files of another replica (`others`) that add entries in `begin..end` to this replica's files (`own`).
/// Both lists must be sorted.
///
/// Replicas may have split the log into files at different entries, so the files are returned in sets. A set replaces
/// the local files that it overlaps, and has all of their entries.
pub(crate) fn lacking(own: &[Entries], others: &[Entries], begin: u64, end: u64) -> Vec<Vec<Entries>> {
    let mut all = [own, others].concat();
    all.sort_unstable();
    let mut joined: Vec<Entries> = Vec::new();
    for file in all {
        match joined.last_mut() {
            Some(last) if overlap(*last, file) => last.1 = last.1.max(file.1),
            _ => joined.push(file),
        }
    }
    let covers = |files: &[Entries], (first, last): Entries| gaps(files, first, last + 1).is_empty();
    let wanted = joined.into_iter().filter(|(_, last)| (begin..end).contains(last));
    let offered = wanted.filter(|set| !covers(within(own, *set), *set) && covers(within(others, *set), *set));
    offered.map(|set| within(others, set).to_vec()).collect()
}

/// Returns the part of the sorted `files` that begin within the given range.
fn within(files: &[Entries], (first, last): Entries) -> &[Entries] {
    &files[files.partition_point(|file| file.0 < first)..files.partition_point(|file| file.0 <= last)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_found_before_between_and_after_files() {
        assert_eq!(gaps(&[(5, 9), (10, 12), (20, 29)], 1, 40), [(1, 4), (13, 19), (30, 39)]);
        assert_eq!(gaps(&[(5, 9), (10, 12)], 5, 10), []);
    }

    #[test]
    fn a_file_of_another_replica_is_copied_only_if_it_adds_entries_and_loses_none() {
        let whole = [(1, 10), (11, 20), (21, 30), (31, 40)];
        assert_eq!(lacking(&[(1, 10), (21, 30)], &whole, 1, 35), [[(11, 20)]], "the draft overlaps the last file");
        assert_eq!(lacking(&[(1, 10), (21, 30)], &whole[1..2], 1, 31), [[(11, 20)]], "the other has fewer files");
        assert_eq!(lacking(&[(15, 25), (26, 30)], &whole, 11, 31), [[(11, 20), (21, 30)]]);
        assert!(lacking(&[(15, 25), (26, 30)], &whole[..2], 11, 31).is_empty(), "21 to 25 would be lost");
        assert!(lacking(&[(21, 30)], &whole, 21, 31).is_empty(), "older files were pruned here");
    }
}
