//! Determines where a restored cluster copies the history that it inherited from an earlier cluster. Pure.
//!
//! Inherited files go to the earlier cluster's folder if they are missing there, so the store has each entry once,
//! however often the town is restored. The last file ends at the restore point, and a restore to a later time may
//! replace it.

use std::path::Path;

use kvarter_cluster::LEFT_OUT;
use kvarter_history::{file_name, range};

const WHOLE: &str = ".parquet";
/// The suffix of the name of a file that a restore has cut short.
const CUT: &str = ".restored.parquet";

/// A restored cluster uploads the history files that it inherited to the original cluster's folder in the store.
/// Returns the `local` files that are missing there, each with the name that it gets there.
///
/// `stored` lists that folder. Only log entries after `after` and up to the restore point `end` belong in it.
pub(super) fn lacking(local: Vec<String>, stored: &[String], after: u64, end: u64) -> Vec<(String, String)> {
    let stored_end = stored.iter().filter_map(|name| entries(name)).map(|(_, last)| last).fold(after, u64::max);
    let is_whole = |first| stored.iter().filter_map(|name| range(Path::new(name))).any(|(other, _)| other == first);
    let copy = |name: String| {
        let (first, last) = range(Path::new(&name))?;
        if last > end + LEFT_OUT || last.min(end) <= stored_end || is_whole(first) {
            return None;
        }
        let copy = if last > end { file_name((first, end)).replace(WHOLE, CUT) } else { name.clone() };
        Some((name, copy))
    };
    local.into_iter().filter_map(copy).collect()
}

/// Returns the files that were cut short by a restore, and whose rows are all contained in a longer file.
pub(super) fn replaced(stored: &[String]) -> Vec<String> {
    let has_longer = |(first, last)| stored.iter().filter_map(|it| entries(it)).any(|it| it.0 == first && it.1 > last);
    stored.iter().filter(|name| name.ends_with(CUT) && entries(name).is_some_and(has_longer)).cloned().collect()
}

fn entries(name: &str) -> Option<(u64, u64)> {
    range(Path::new(&name.replace(CUT, WHOLE)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates the uploads of a cluster that was restored up to `end`. It has inherited files of ten entries each,
    /// and one file of its own.
    fn restore(stored: &mut Vec<String>, end: u64) -> Vec<(u64, u64)> {
        let mut local: Vec<_> = (1..=end).step_by(10).map(|first| (first, first + 9)).collect();
        local.last_mut().unwrap().1 = end + LEFT_OUT;
        local.push((end + LEFT_OUT + 1, end + LEFT_OUT + 10));
        let copies = lacking(local.into_iter().map(file_name).collect(), stored, 0, end);
        stored.extend(copies.into_iter().map(|(_, copy)| copy));
        let replaced = replaced(stored);
        stored.retain(|name| !replaced.contains(name));
        stored.iter().map(|name| entries(name).unwrap()).collect()
    }

    #[test]
    fn the_store_has_each_entry_once_however_often_the_town_is_restored() {
        let mut stored = vec![file_name((1, 10))];
        assert_eq!(restore(&mut stored, 5), [(1, 10)]);
        for end in [15, 15, 12] {
            assert_eq!(restore(&mut stored, end), [(1, 10), (11, 15)]);
        }
        assert_eq!(restore(&mut stored, 17), [(1, 10), (11, 17)]);
        assert_eq!(restore(&mut stored, 25), [(1, 10), (11, 20), (21, 25)]);
        assert_eq!(restore(&mut Vec::new(), 15), [(1, 10), (11, 15)]);
    }
}
