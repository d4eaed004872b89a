//! A watched folder in an object store. The store's client gives each call a deadline.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use futures::TryStreamExt as _;
use kvarter_conventions::time::SECOND_US;
use kvarter_outbound::{StoreError, delete_and_check, open_s3_pages, open_store};
use object_store::list::PaginatedListStore;
use object_store::path::Path as ObjectPath;
use object_store::prefix::PrefixStore;
use object_store::{ListResult, ObjectMeta, ObjectStore, ObjectStoreExt as _};
use url::Url;

use super::{FolderEntry, pages};

pub(crate) struct Bucket {
    /// Its paths are relative to `prefix`.
    store: Box<dyn ObjectStore>,
    /// The same store for listing it page by page, if it is S3. Its paths are whole keys.
    paged_store: Option<Box<dyn PaginatedListStore>>,
    prefix: ObjectPath,
    /// Its URL without a password and a query.
    pub(super) address: String,
}

impl Bucket {
    /// The credentials are among the `variables` of the environment, as for backups.
    pub(super) fn open(url: &Url, variables: &[(String, String)]) -> anyhow::Result<Self> {
        let (store, prefix) = open_store(url, variables.iter().cloned())?;
        Ok(Self {
            store: Box::new(PrefixStore::new(store, prefix.clone())),
            paged_store: open_s3_pages(url, variables.iter().cloned())?,
            prefix,
            address: format!("{}://{}{}", url.scheme(), url.host_str().unwrap_or_default(), url.path()),
        })
    }

    pub(super) async fn list(&self, subfolder: &str) -> anyhow::Result<Vec<FolderEntry>> {
        let listed = self.store.list_with_delimiter(Some(&ObjectPath::from(subfolder))).await;
        let mut entries = match (listed, &self.paged_store) {
            (Ok(listed), _) => entries_of(listed),
            (Err(error), Some(store)) if pages::unusable_key(&error).is_some() => {
                Box::pin(self.list_by_pages(&**store, subfolder)).await?
            }
            (Err(error), _) => return Err(listing_error(error)),
        };
        // Some programs mark a folder with an empty object that has the folder's own name.
        entries.retain(|entry| !entry.is_file || entry.path != Path::new(subfolder));
        Ok(entries)
    }

    async fn list_by_pages(&self, store: &dyn PaginatedListStore, subfolder: &str) -> anyhow::Result<Vec<FolderEntry>> {
        let segments = [self.prefix.as_ref(), subfolder].into_iter().filter(|segment| !segment.is_empty());
        let prefix: String = segments.flat_map(|segment| [segment, "/"]).collect();
        let listing = pages::list(store, &prefix).await.map_err(listing_error)?;
        let mut entries = Vec::new();
        for entry in listing.pages.into_iter().flat_map(entries_of) {
            let path =
                entry.path.strip_prefix(self.prefix.as_ref()).context("it lists a key of another folder")?.to_owned();
            entries.push(FolderEntry { path, ..entry });
        }
        let unusable = |key: String| FolderEntry { path: key.into(), has_unusable_key: true, ..FolderEntry::default() };
        entries.extend(listing.unusable_keys.into_iter().map(unusable));
        Ok(entries)
    }

    pub(super) async fn entry(&self, path: &Path) -> anyhow::Result<Option<FolderEntry>> {
        match self.store.head(&location(path)?).await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            found => Ok(Some(entry_of(found.map_err(StoreError::from)?))),
        }
    }

    pub(super) async fn download(&self, entry: &FolderEntry, mut target: &File) -> anyhow::Result<()> {
        let object = self.store.get(&location(&entry.path)?).await.map_err(StoreError::from)?;
        ensure!(object.meta.size == entry.bytes, "it has another size than the store has listed");
        let mut chunks = object.into_stream();
        while let Some(chunk) = chunks.try_next().await.map_err(StoreError::from)? {
            target.write_all(&chunk).context("the temporary directory cannot take a copy")?;
        }
        Ok(())
    }

    pub(super) async fn write(&self, path: &Path, text: String) -> anyhow::Result<()> {
        self.store.put(&location(path)?, text.into()).await.map_err(StoreError::from)?;
        Ok(())
    }

    pub(super) async fn rename(&self, from: &Path, to: &Path) -> anyhow::Result<()> {
        self.store.copy(&location(from)?, &location(to)?).await.map_err(StoreError::from)?;
        self.delete(from).await
    }

    pub(super) async fn delete(&self, path: &Path) -> anyhow::Result<()> {
        let is_gone = delete_and_check(&*self.store, &location(path)?).await.map_err(StoreError::from)?;
        ensure!(is_gone, "the store has confirmed the deletion, but still has the file");
        Ok(())
    }
}

/// The store's client can neither read nor delete an object whose key it cannot parse, so a person must remove it.
pub(super) fn listing_error(error: object_store::Error) -> anyhow::Error {
    match pages::unusable_key(&error) {
        Some(key) => anyhow!(
            "rename or delete each object whose key begins with {key:?}: no file is read while keys have `//`, a control \
             character, or `.` or `..` between slashes"
        ),
        None => StoreError::from(error).into(),
    }
}

/// Parsing keeps the name as the store has listed it, whereas a conversion would escape some signs again.
fn location(path: &Path) -> anyhow::Result<ObjectPath> {
    Ok(ObjectPath::parse(path.to_string_lossy())?)
}

fn entries_of(listed: ListResult) -> Vec<FolderEntry> {
    let as_subfolder = |path: &ObjectPath| FolderEntry { path: path.to_string().into(), ..FolderEntry::default() };
    listed.objects.into_iter().map(entry_of).chain(listed.common_prefixes.iter().map(as_subfolder)).collect()
}

fn entry_of(object: ObjectMeta) -> FolderEntry {
    // A listing may have fractions of a second, and quotes around the tag, where the answer for one object has none.
    let written_us = object.last_modified.timestamp().saturating_mul(SECOND_US);
    FolderEntry {
        path: object.location.to_string().into(),
        is_file: true,
        has_unusable_key: false,
        bytes: object.size,
        modified_us: written_us,
        placed_us: written_us,
        tag: object.e_tag.unwrap_or_default().replace('"', ""),
    }
}
