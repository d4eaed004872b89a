//! Describes what a backup contains and what it lacks, for each of its parts, such as the state or the history. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use kvarter_conventions::portal_store::{self, VOTE_SEALED_KEY};
use serde::Serialize;

use super::choice::last_of_each_town;
use super::files::{FileList, Part};
use super::manifest::Manifest;
use super::{Vault, time};

#[derive(Clone, Debug)]
pub struct Contents {
    pub town: String,
    /// The point in time that the backed-up state represents, in microseconds since 1970.
    pub time_us: i64,
    /// The time of this installation's oldest backup.
    pub oldest_us: i64,
    /// The other installations (towns) with backups in the same vault, each with the time of its last backup. These
    /// backups are never deleted.
    pub other_towns: Vec<(String, i64)>,
    pub is_encrypted: bool,
    /// The size of all parts together.
    pub bytes: u64,
    pub parts: Vec<PartContents>,
}

#[derive(Clone, Debug, Serialize)]
pub struct PartContents {
    pub name: &'static str,
    /// Whether this part of the backup, such as the history, has everything that a restore needs.
    #[serde(rename = "complete")]
    pub is_complete: bool,
    pub text: String,
}

/// A category of files that the citizen portal stores, such as photos, and the advice to print if a backup lacks them.
struct Named {
    name: &'static str,
    is_one: fn(&str) -> bool,
    remedy: &'static str,
}

const NAME_THE_STORE: &str = "name the portal's store with `kvarter backup --portal-store`";
const NAMED: [Named; 3] = [
    Named { name: "photos", is_one: |path| portal_store::vote_extension(path).is_none(), remedy: NAME_THE_STORE },
    Named {
        name: "results of votes",
        is_one: |path| portal_store::vote_extension(path).is_some_and(|extension| extension != VOTE_SEALED_KEY),
        remedy: NAME_THE_STORE,
    },
    Named {
        name: "keys of open votes",
        is_one: |path| portal_store::vote_extension(path) == Some(VOTE_SEALED_KEY),
        remedy: "their ballots could not be counted. They need `kvarter portal --vote-escrow` and \
                 `kvarter backup --portal-store`",
    },
];

/// Describes the backup `manifest`. `manifests` are all backups in the vault.
pub(super) fn of(
    vault: &Vault,
    manifests: &[Manifest],
    manifest: &Manifest,
    lists: &BTreeMap<Part, FileList>,
) -> Contents {
    let state_bytes: u64 = manifest.pieces().map(|piece| piece.bytes).sum();
    let devices = manifest.devices.map(|count| format!("devices: {count}; ")).unwrap_or_default();
    let text = format!("{devices}{} shards with the meta group, {}", manifest.shards.len(), size(state_bytes));
    let mut parts = vec![PartContents { name: "state", is_complete: true, text }];
    parts.extend([Part::History, Part::Audit].map(|part| of_files(part, lists.get(&part))));
    parts.extend(NAMED.iter().map(|named| named.contents(lists.get(&Part::Portal))));
    let failed_store = lists.get(&Part::Portal).filter(|store| store.failure.is_some());
    parts.extend(failed_store.map(|store| of_files(Part::Portal, Some(store))));
    parts.push(of_files(Part::Settings, lists.get(&Part::Settings)));
    let of_town = manifests.iter().filter(|other| other.town() == manifest.town());
    let mut others = last_of_each_town(manifests);
    others.remove(manifest.town());
    Contents {
        other_towns: others.into_iter().map(|(town, last)| (town.to_owned(), last.began_us)).collect(),
        town: manifest.town().to_owned(),
        time_us: manifest.began_us,
        oldest_us: of_town.map(|other| other.began_us).fold(manifest.began_us, i64::min),
        is_encrypted: vault.is_encrypted(),
        bytes: state_bytes + lists.values().map(bytes).sum::<u64>(),
        parts,
    }
}

fn of_files(part: Part, list: Option<&FileList>) -> PartContents {
    let (is_complete, text) = match list {
        None if part == Part::Settings => (true, "not asked for; `kvarter backup --include` adds them".to_owned()),
        None => (false, OF_EARLIER_RELEASE.to_owned()),
        Some(FileList { failure: Some(failure), .. }) => (false, format!("some files are missing: {failure}")),
        Some(list) => (true, format!("{}, {}", files(list.files.len()), size(bytes(list)))),
    };
    PartContents { name: part.title(), is_complete, text }
}

pub(super) const OF_EARLIER_RELEASE: &str = "missing, since an earlier release took this backup";

impl Named {
    fn contents(&self, store: Option<&FileList>) -> PartContents {
        let Some(store) = store else {
            return PartContents { name: self.name, is_complete: false, text: OF_EARLIER_RELEASE.to_owned() };
        };
        if store.failure.is_some() && store.named.is_empty() {
            return PartContents { name: self.name, is_complete: false, text: "unknown".to_owned() };
        }
        // A file that was deleted on purpose has a tombstone, and does not count as missing.
        let paths = store.files.iter().map(|file| portal_store::erased_by(&file.path).unwrap_or(&file.path));
        let paths: BTreeSet<&str> = paths.collect();
        let named: Vec<_> = store.named.iter().filter(|path| (self.is_one)(path)).collect();
        let found = named.iter().filter(|path| paths.contains(path.as_str())).count();
        let mut text = format!("{found} of {}", files(named.len()));
        if found < named.len() && store.failure.is_none() {
            text = format!("{text}; the others are missing: {}", self.remedy);
        }
        PartContents { name: self.name, is_complete: found == named.len(), text }
    }
}

fn files(count: usize) -> String {
    if count == 1 { "1 file".to_owned() } else { format!("{count} files") }
}

fn bytes(list: &FileList) -> u64 {
    list.files.iter().map(|file| file.bytes).sum()
}

fn size(bytes: u64) -> String {
    match bytes {
        ..1_000_000 => format!("{} kB", bytes.div_ceil(1_000)),
        1_000_000..1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}

impl Contents {
    /// The names of the parts that are not complete.
    pub fn missing_parts(&self) -> Vec<&'static str> {
        self.parts.iter().filter(|part| !part.is_complete).map(|part| part.name).collect()
    }
}

impl fmt::Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut line = |name: &str, text: &str| writeln!(f, "{name:<20}{text}");
        line("town", &self.town)?;
        line("time", &format!("{}; the backups reach back to {}", time(self.time_us), time(self.oldest_us)))?;
        for (town, last_us) in &self.other_towns {
            line("another town", &format!("{town} has backups here until {}, which never expire", time(*last_us)))?;
        }
        let plain = "no: anybody with access to it can read personal data. Use `kvarter backup --key-file`";
        line("encrypted", if self.is_encrypted { "yes" } else { plain })?;
        self.parts.iter().try_for_each(|part| line(part.name, &part.text))?;
        match &self.missing_parts()[..] {
            [] => write!(f, "The backup is complete."),
            missing => write!(f, "The backup is PARTIAL. A restore would lack: {}.", missing.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::files::File;

    fn missing_parts(lists: &BTreeMap<Part, FileList>) -> Vec<&'static str> {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::open_plain(directory.path().to_str().unwrap()).unwrap();
        let contents = of(&vault, &[], &Manifest::sample("a", 1), lists);
        assert_eq!(contents.to_string().contains("complete"), contents.missing_parts().is_empty());
        contents.missing_parts()
    }

    #[test]
    fn a_backup_is_complete_only_with_each_file_that_its_state_names() {
        let named = ["report-1.a.jpg", "votes/b.json", "votes/c.sealed"].map(str::to_owned).to_vec();
        let lacks = |paths: &[&str], failure: Option<&str>| {
            let files = paths.iter().map(|path| File { path: (*path).to_owned(), ..File::default() }).collect();
            let store = FileList { files, named: named.clone(), failure: None };
            let history = FileList { failure: failure.map(str::to_owned), ..FileList::default() };
            missing_parts(&[(Part::History, history), (Part::Audit, FileList::default()), (Part::Portal, store)].into())
        };
        assert_eq!(lacks(&[], None), ["photos", "results of votes", "keys of open votes"]);
        assert_eq!(lacks(&["report-1.a.jpg", "votes/b.json"], Some("no answer")), ["history", "keys of open votes"]);
        assert_eq!(lacks(&["erased/report-1.a.jpg", "votes/b.json", "votes/c.sealed"], None), [""; 0]);
    }

    #[test]
    fn a_backup_of_an_earlier_release_has_only_the_state() {
        assert_eq!(missing_parts(&BTreeMap::new()).len(), 5);
    }
}
