//! A directory with small backups, for the tests of their deletion and their verification.

use std::path::PathBuf;

use tempfile::TempDir;

use super::files::{File, FileList, Objects, Part, short_digest};
use super::manifest::{Manifest, Piece};
use super::{Progress, Vault};

pub(super) struct TestPlace {
    pub(super) directory: TempDir,
    pub(super) vault: Vault,
    progress: Progress,
}

impl TestPlace {
    pub(super) fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::open_plain(directory.path().to_str().unwrap()).unwrap();
        Self { directory, vault, progress: Progress::new(|_| {}) }
    }

    pub(super) fn objects(&self) -> Objects<'_> {
        Objects { vault: &self.vault, town: "t", progress: &self.progress }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Stores a backup with a piece of state and `photos`, all written anew. Returns its manifest, and the names of its
    /// objects: the manifest, the file list, the piece and the photos, in this order.
    pub(super) async fn store_backup(&self, began_us: i64, photos: &[&str]) -> (Manifest, Vec<String>) {
        let name = format!("shard-1/{began_us:020}-7");
        self.vault.put(&name, vec![1]).await.unwrap();
        let piece = Piece { name: name.clone(), checksum: Some(short_digest([1_u8])), ..Piece::default() };
        let files = photos.iter().map(|path| File { path: (*path).to_owned(), bytes: 1, version: String::new() });
        let read = async |_: &File, _| Ok(Some(vec![1]));
        let (files, _) = self.objects().store(Part::Portal, files.collect(), &[].into(), read).await.unwrap();
        let list = FileList { files, ..FileList::default() };
        let list_name = self.objects().put_list(&list).await.unwrap();
        let mut manifest = Manifest::sample("a", began_us);
        manifest.shards.insert(1, vec![piece]);
        manifest.lists.insert(Part::Portal, list_name.clone());
        self.vault.put(&manifest.name(), manifest.encode().unwrap()).await.unwrap();
        let names = [vec![manifest.name(), list_name, name], self.objects().of_list(Part::Portal, &list)].concat();
        (manifest, names)
    }
}
