//! Stores the files of a backup: a file list for each part of the backup, and objects with the files' content.
//!
//! An object's name is derived from the file's path, length and version. So a backup stores only the objects that the
//! vault lacks, even after an interrupted backup. Each object ends with a digest, which detects damage even if the
//! vault is not encrypted.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use data_encoding::HEXLOWER;
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use serde::{Deserialize, Serialize};

use super::Vault;

/// Number of files that are copied concurrently. Together with the size of the largest file, this bounds the memory
/// use.
const FILES_AT_ONCE: usize = 4;
/// Audit log files are stored in chunks of this size. These files grow, and each backup then has to store only the last
/// chunk again.
const AUDIT_CHUNK_BYTES: u64 = 256 << 10;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Part {
    History,
    Audit,
    Portal,
    Settings,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct FileList {
    pub(super) files: Vec<File>,
    /// The files of the portal, such as photos in citizens' reports, that the cluster's state refers to. A complete
    /// backup has all of them.
    #[serde(default)]
    pub(super) named: Vec<String>,
    /// The error, if the files could not be read when the backup was taken. In that case, `files` lists the files of
    /// the previous backup.
    pub(super) failure: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct File {
    /// The file's relative path, with `/` as separator.
    pub(super) path: String,
    pub(super) bytes: u64,
    /// Distinguishes different contents that have the same path and length.
    pub(super) version: String,
}

/// Shows an occasional progress line during long-running work.
pub struct Progress {
    show: fn(&str),
    shown: Mutex<Instant>,
}

/// The stored files of one installation (town) in a backup vault.
#[derive(Clone, Copy)]
pub(super) struct Objects<'a> {
    pub(super) vault: &'a Vault,
    pub(super) town: &'a str,
    pub(super) progress: &'a Progress,
}

impl File {
    /// Whether this file of the portal's store is the photo of a report.
    pub(super) fn is_photo(&self) -> bool {
        self.path.strip_suffix(".jpg").is_some_and(|stem| stem.starts_with("report-"))
    }
}

impl Part {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::History => "history",
            Self::Audit => "audit log",
            Self::Portal => "portal's store",
            Self::Settings => "settings",
        }
    }

    /// Returns the letter that identifies this part of a backup in object names. It must not change, since stored
    /// backups depend on it.
    fn key(self) -> &'static str {
        match self {
            Self::History => "h",
            Self::Audit => "a",
            Self::Portal => "p",
            Self::Settings => "s",
        }
    }
}

impl Progress {
    pub fn new(show: fn(&str)) -> Self {
        Self { show, shown: Mutex::new(Instant::now()) }
    }

    pub(super) fn show(&self, line: impl Display) {
        let mut shown = self.shown.lock();
        if shown.elapsed() >= PROGRESS_INTERVAL {
            *shown = Instant::now();
            (self.show)(&line.to_string());
        }
    }
}

/// Returns the first 128 bits of the SHA-256 digest of `bytes`, in hexadecimal.
pub(super) fn short_digest(bytes: impl AsRef<[u8]>) -> String {
    HEXLOWER.encode(&digest(&SHA256, bytes.as_ref()).as_ref()[..16])
}

/// Whether `text` has the form of a [`short_digest`].
pub(super) fn is_digest(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl<'a> Objects<'a> {
    pub(super) fn folder(self) -> String {
        format!("files/{}", self.town)
    }

    /// Whether `name` looks like that of a file's content or a file list that a backup of this installation has stored.
    pub(super) fn is_own(self, name: &str) -> bool {
        let parts = name.strip_prefix(&format!("{}/", self.folder())).and_then(|name| name.split_once('-'));
        parts.is_some_and(|(path, version)| {
            (path == "list" || path.get(1..).is_some_and(is_digest)) && is_digest(version)
        })
    }

    /// Lists all objects that hold backed-up files or file lists of this installation, each with the length of its
    /// content.
    pub(super) async fn stored(self) -> anyhow::Result<BTreeMap<String, u64>> {
        let lengths = self.vault.lengths(&self.folder()).await?.into_iter();
        Ok(lengths.map(|(name, bytes)| (name, bytes.saturating_sub(SHA256_OUTPUT_LEN as u64))).collect())
    }

    /// Whether any file list can be read. If so, the vault has backups of this installation, and the encryption key is
    /// correct.
    pub(super) async fn has_readable_list(self) -> anyhow::Result<bool> {
        for name in self.vault.list(&self.folder()).await?.iter().filter(|name| name.contains("/list-")) {
            if self.list(name).await.is_ok() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the names under which the backup storage holds the contents of all files in `list`.
    pub(super) fn of_list(self, part: Part, list: &FileList) -> Vec<String> {
        list.files.iter().flat_map(|file| self.of_file(part, file)).map(|(name, _)| name).collect()
    }

    /// Returns the common prefix of the names under which the backup storage holds all versions of the file `path`.
    pub(super) fn prefix(self, part: Part, path: &str) -> String {
        format!("{}/{}{}-", self.folder(), part.key(), short_digest(path))
    }

    /// Returns the names of a file's objects, each with the byte range of the file that it holds. An empty file has no
    /// objects.
    pub(super) fn of_file(self, part: Part, file: &File) -> Vec<(String, Range<u64>)> {
        let prefix = self.prefix(part, &file.path);
        let chunk_bytes = if part == Part::Audit { AUDIT_CHUNK_BYTES } else { file.bytes.max(1) };
        let chunk = |number: u64| {
            let range = number * chunk_bytes..file.bytes.min((number + 1) * chunk_bytes);
            let name = short_digest(format!("{} {} {}", file.version, range.start, range.end));
            (format!("{prefix}{name}"), range)
        };
        (0..file.bytes.div_ceil(chunk_bytes)).map(chunk).collect()
    }

    /// Stores the objects of `files`, except those that `stored` already has with the right length. `read` returns
    /// `None` for a file that has vanished. Returns the files that still exist, and the number of bytes added.
    pub(super) async fn store(
        self,
        part: Part,
        files: Vec<File>,
        stored: &BTreeMap<String, u64>,
        read: impl AsyncFn(&File, Range<u64>) -> anyhow::Result<Option<Vec<u8>>>,
    ) -> anyhow::Result<(Vec<File>, u64)> {
        let count = files.len();
        let store = async |(number, file): (usize, File)| {
            let mut added = 0;
            for (name, range) in self.of_file(part, &file) {
                if stored.get(&name) == Some(&(range.end - range.start)) {
                    continue;
                }
                self.progress.show(format_args!("{}: {number} of {count} files", part.title()));
                let content = read(&file, range).await.with_context(|| file.path.clone())?;
                let Some(content) = content else { return anyhow::Ok(None) };
                added += content.len() as u64;
                self.put(&name, content).await?;
            }
            Ok(Some((file, added)))
        };
        let stored = stream::iter(files.into_iter().enumerate()).map(store).buffered(FILES_AT_ONCE);
        let stored: Vec<_> = stored.try_collect().await?;
        let (files, added): (Vec<File>, Vec<u64>) = stored.into_iter().flatten().unzip();
        Ok((files, added.iter().sum()))
    }

    /// Reads each file. Its content is `None` if it is missing or damaged. An error means that the vault itself is not
    /// working.
    pub(super) fn read(
        self,
        part: Part,
        files: Vec<File>,
    ) -> impl Stream<Item = anyhow::Result<(File, Option<Vec<u8>>)>> + 'a {
        let count = files.len();
        let read = move |(number, file): (usize, File)| async move {
            self.progress.show(format_args!("{}: {number} of {count} files", part.title()));
            let mut content = Vec::new();
            for (name, _) in self.of_file(part, &file) {
                match self.get(&name).await {
                    Ok(mut chunk) => content.append(&mut chunk),
                    Err(error) if Vault::is_out_of_order(&error) => return Err(error),
                    Err(_damaged) => return Ok((file, None)),
                }
            }
            Ok((file, Some(content)))
        };
        stream::iter(files.into_iter().enumerate()).map(read).buffered(FILES_AT_ONCE)
    }

    /// Stores a file list and returns its name, which is derived from its content. An existing list of that name is
    /// overwritten, since it may be damaged.
    pub(super) async fn put_list(self, list: &FileList) -> anyhow::Result<String> {
        let content = serde_json::to_vec(list)?;
        let name = format!("{}/list-{}", self.folder(), short_digest(&content));
        self.put(&name, content).await?;
        Ok(name)
    }

    pub(super) async fn list(self, name: &str) -> anyhow::Result<FileList> {
        serde_json::from_slice(&self.get(name).await?).with_context(|| format!("{name} in {}", self.vault))
    }

    /// Reads the file lists of a manifest. A missing or damaged list is returned without files, and with the reason in
    /// `failure`.
    pub(super) async fn lists(self, names: &BTreeMap<Part, String>) -> anyhow::Result<BTreeMap<Part, FileList>> {
        let mut lists = BTreeMap::new();
        for (part, name) in names {
            let list = match self.list(name).await {
                Ok(list) => list,
                Err(error) if Vault::is_out_of_order(&error) => return Err(error),
                Err(error) => FileList { failure: Some(format!("{error:#}")), ..FileList::default() },
            };
            lists.insert(*part, list);
        }
        Ok(lists)
    }

    /// Stores an object that ends with the digest of its content.
    pub(super) async fn put(self, name: &str, mut content: Vec<u8>) -> anyhow::Result<()> {
        let sum = digest(&SHA256, &content);
        content.extend_from_slice(sum.as_ref());
        self.vault.put(name, content).await
    }

    /// Reads an object that [`Self::put`] has stored, and checks its digest.
    pub(super) async fn get(self, name: &str) -> anyhow::Result<Vec<u8>> {
        let mut content = self.vault.get(name).await?;
        let sum = content.split_off(content.len().saturating_sub(SHA256_OUTPUT_LEN));
        ensure!(digest(&SHA256, &content).as_ref() == sum, "{name} in {} is damaged", self.vault);
        Ok(content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_last_chunk_of_a_growing_file_is_stored_again_and_damage_is_found_without_a_key() {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::open_plain(directory.path().to_str().unwrap()).unwrap();
        let objects = Objects { vault: &vault, town: "t", progress: &Progress::new(|_| {}) };
        let file = |bytes| File { path: "day.jsonl".to_owned(), bytes, version: String::new() };
        let read = async |_: &File, range: Range<u64>| Ok(Some(range.map(|offset| offset.to_le_bytes()[0]).collect()));
        for (bytes, expected) in [(AUDIT_CHUNK_BYTES + 5, AUDIT_CHUNK_BYTES + 5), (AUDIT_CHUNK_BYTES + 9, 9)] {
            let stored = objects.stored().await.unwrap();
            let (_, added) = objects.store(Part::Audit, vec![file(bytes)], &stored, read).await.unwrap();
            assert_eq!(added, expected);
        }

        let file = file(AUDIT_CHUNK_BYTES + 9);
        let content = async || Box::pin(objects.read(Part::Audit, vec![file.clone()])).next().await.unwrap().unwrap().1;
        assert_eq!(content().await, read(&file, 0..file.bytes).await.unwrap());
        let (last, _) = objects.of_file(Part::Audit, &file).pop().unwrap();
        std::fs::write(directory.path().join(last), [0; 41]).unwrap();
        assert_eq!(content().await, None);
    }
}
