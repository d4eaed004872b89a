//! A vault is a directory or an object store in which backups are kept, encrypted if there is a key. It is also used
//! for copies of history, which are never encrypted.

mod directory;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fmt, iter};

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::TryStreamExt;
use kvarter_outbound::{StoreError, delete_and_check};
use object_store::local::LocalFileSystem;
use object_store::path::Path as Name;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};
use url::Url;

use super::files::short_digest;

/// The environment variable that can hold the encryption key, as an alternative to a key file.
const KEY_VARIABLE: &str = "KVARTER_BACKUP_KEY";
/// Minimum length of the encryption key, since shorter keys can be guessed.
const KEY_BYTES_MIN: usize = 32;
/// The encryption key is the digest of the bare secret, so the public id of the key must be that of something else.
const KEY_ID_PREFIX: &[u8] = b"id of a key of Kvarter's backups:";
const MARKED_KEY_ADVICE: &str = ". The key begins with a byte order mark, which counts as part of it: if an editor has \
    added the mark, try a copy that is saved as UTF-8 without it";
/// Larger objects are uploaded and downloaded in parts of this size, because the object store client applies the same
/// timeout to every request, whatever its size.
const PART_BYTES: usize = 8 << 20;
/// Timeout of one request to an object store. `AWS_TIMEOUT` and similar variables override it. It is enough to transfer
/// one part at 30 kB/s.
const REQUEST_TIMEOUT: (&str, &str) = ("timeout", "5m");
/// The error number of a disk that cannot read a sector.
const EIO: i32 = 5;
/// The object of [`Vault::try_writing`]. Its name is fixed, so that a store that refuses deletions keeps only one.
const PROBE: &str = ".probe";

/// A store of named objects, in a directory or an object store. Each object is written atomically.
pub struct Vault {
    place: String,
    store: Box<dyn ObjectStore>,
    directory: Name,
    /// The vault's directory, or `None` if the vault is in an object store.
    local: Option<PathBuf>,
    key: Option<LessSafeKey>,
    /// See [`Vault::key_id`].
    key_id: Option<String>,
    /// Whether the key begins with a byte order mark. The mark is part of the key, since existing backups may have been
    /// encrypted with it.
    is_key_marked: bool,
}

/// An object, as a listing shows it.
pub(super) struct Object {
    pub(super) name: String,
    pub(super) bytes: u64,
    pub(super) modified_us: i64,
}

impl Vault {
    /// Opens the vault at `place`, which is a directory or a URL such as `s3://bucket/backups`. A missing directory is
    /// created. Other settings of an object store, such as `AWS_ENDPOINT`, come from the environment, and so does the
    /// key if there is no `key_file`.
    pub fn open(place: &str, key_file: Option<&Path>) -> anyhow::Result<Self> {
        let secret = match key_file {
            Some(file) => Some(std::fs::read(file).with_context(|| file.display().to_string())?),
            None => std::env::var_os(KEY_VARIABLE).map(OsString::into_encoded_bytes),
        };
        let is_key_marked = secret.as_deref().is_some_and(has_byte_order_mark);
        let secret = secret.as_deref().map(<[u8]>::trim_ascii);
        let key = secret.map(key).transpose()?;
        let key_id = secret.map(|secret| short_digest([KEY_ID_PREFIX, secret].concat()));
        Ok(Self { key, key_id, is_key_marked, ..Self::open_plain(place)? })
    }

    /// Like [`Vault::open`], but without encryption, for data that other programs read.
    pub(crate) fn open_plain(place: &str) -> anyhow::Result<Self> {
        Self::connect(place, std::env::vars())
    }

    fn connect(place: &str, variables: impl Iterator<Item = (String, String)>) -> anyhow::Result<Self> {
        let url = match Url::parse(place) {
            Ok(url) => url,
            Err(_no_url) => {
                std::fs::create_dir_all(place).with_context(|| place.to_owned())?;
                let directory = std::fs::canonicalize(place).with_context(|| place.to_owned())?;
                Url::from_directory_path(directory).map_err(|()| anyhow::anyhow!("{place} is not a directory"))?
            }
        };
        let timeout = (REQUEST_TIMEOUT.0.to_owned(), REQUEST_TIMEOUT.1.to_owned());
        let options = iter::once(timeout).chain(variables);
        let (store, directory) = kvarter_outbound::open_store(&url, options).with_context(|| place.to_owned())?;
        // Sync local files, since later backups build on them and they must survive a power cut.
        let store = if url.scheme() == "file" { Box::new(LocalFileSystem::new().with_fsync(true)) } else { store };
        let local = if url.scheme() == "file" { url.to_file_path().ok() } else { None };
        Ok(Self { place: place.to_owned(), store, directory, local, key: None, key_id: None, is_key_marked: false })
    }

    /// Identifies the place without revealing its address, however the path of a directory was written.
    pub(super) fn id(&self) -> String {
        match &self.local {
            Some(directory) => short_digest(directory.as_os_str().as_encoded_bytes()),
            None => short_digest(self.place.trim_end_matches('/')),
        }
    }

    /// Identifies the encryption key without revealing it.
    pub fn key_id(&self) -> Option<&str> {
        self.key_id.as_deref()
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.key.is_some()
    }

    /// Whether `error` means that the store as a whole has failed, rather than that one object is missing or damaged.
    pub(super) fn is_out_of_order(error: &anyhow::Error) -> bool {
        let Some(error) = error.downcast_ref::<StoreError>() else { return false };
        let is_bad_sector = error.raw_os_error() == Some(EIO);
        !is_bad_sector && !error.is_not_found()
    }

    /// Returns a hint to append to the error message when an object cannot be read.
    pub(super) fn hint(&self) -> &'static str {
        if self.key.is_some() { "" } else { ": if the backup is encrypted, name its key with --key-file" }
    }

    fn name(&self, name: &str) -> Name {
        name.split('/').filter(|part| !part.is_empty()).fold(self.directory.clone(), |path, part| path.join(part))
    }

    /// Returns the sorted names of the objects below `folder`.
    pub async fn list(&self, folder: &str) -> anyhow::Result<Vec<String>> {
        Ok(self.objects(folder).await?.into_iter().map(|object| object.name).collect())
    }

    /// The length of the content of each object below `folder`.
    pub(crate) async fn lengths(&self, folder: &str) -> anyhow::Result<BTreeMap<String, u64>> {
        let objects = self.objects(folder).await?.into_iter();
        Ok(objects.map(|object| (object.name, self.content_bytes(object.bytes))).collect())
    }

    /// The names of the folders directly in `folder`. For a directory, it includes those of the files there.
    pub(crate) async fn folders(&self, folder: &str) -> anyhow::Result<Vec<String>> {
        let folders = if let Some(path) = self.local.as_ref().map(|root| root.join(folder)) {
            tokio::task::spawn_blocking(move || directory::entries(&path)).await?.map_err(anyhow::Error::from)
        } else {
            let listed = self.store.list_with_delimiter(Some(&self.name(folder))).await.map_err(StoreError::from);
            let name = |folder: &Name| folder.filename().map(str::to_owned);
            listed.map(|listed| listed.common_prefixes.iter().filter_map(name).collect()).map_err(anyhow::Error::from)
        };
        folders.with_context(|| self.place.clone())
    }

    /// Deletes what interrupted writes have left in `folder`, and returns the [lengths](Self::lengths) of its objects.
    pub(crate) async fn tidy(&self, folder: &str) -> anyhow::Result<BTreeMap<String, u64>> {
        let Some(root) = self.local.clone() else { return self.lengths(folder).await };
        let path = root.join(folder);
        let objects = tokio::task::spawn_blocking(move || directory::tidy(&root, &path)).await??.into_iter();
        Ok(objects.map(|object| (object.name, self.content_bytes(object.bytes))).collect())
    }

    /// The length of the content of an object that takes `stored_bytes` in the store.
    pub(super) fn content_bytes(&self, stored_bytes: u64) -> u64 {
        let seal_bytes = if self.is_encrypted() { (AES_256_GCM.tag_len() + NONCE_LEN) as u64 } else { 0 };
        stored_bytes.saturating_sub(seal_bytes)
    }

    /// All objects below `folder`, sorted by name.
    pub(super) async fn objects(&self, folder: &str) -> anyhow::Result<Vec<Object>> {
        let object = |listed: ObjectMeta| {
            let parts = listed.location.prefix_match(&self.directory).into_iter().flatten();
            let name = parts.collect::<Name>().to_string();
            Object { name, bytes: listed.size, modified_us: listed.last_modified.timestamp_micros() }
        };
        let mut objects = if let Some(root) = self.local.clone() {
            let path = root.join(folder);
            tokio::task::spawn_blocking(move || directory::objects(&root, &path)).await??
        } else {
            let objects = self.store.list(Some(&self.name(folder))).map_ok(object).try_collect::<Vec<_>>().await;
            objects.map_err(StoreError::from).with_context(|| self.place.clone())?
        };
        // Leave out the object with the folder's own name, which the web consoles of object stores create to mark a
        // folder.
        objects.retain(|object| object.name != folder);
        objects.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(objects)
    }

    pub async fn put(&self, name: &str, mut bytes: Vec<u8>) -> anyhow::Result<()> {
        if let Some(key) = &self.key {
            let mut nonce = [0; NONCE_LEN];
            let sealed = SystemRandom::new().fill(&mut nonce).and_then(|()| {
                // The name is authenticated too, so that no object can take the place of another.
                let nonce = Nonce::assume_unique_for_key(nonce);
                key.seal_in_place_append_tag(nonce, Aad::from(name), &mut bytes)
            });
            sealed.map_err(|_unspecified| anyhow::anyhow!("{name} cannot be encrypted"))?;
            bytes.extend_from_slice(&nonce);
        }
        self.store(&self.name(name), bytes.into()).await.with_context(|| format!("{name} in {self}"))
    }

    async fn store(&self, name: &Name, bytes: Bytes) -> Result<(), StoreError> {
        if bytes.len() <= PART_BYTES {
            self.store.put(name, bytes.into()).await?;
            return Ok(());
        }
        let mut upload = self.store.put_multipart(name).await?;
        let parts = (0..bytes.len()).step_by(PART_BYTES);
        for part in parts.map(|begin| bytes.slice(begin..bytes.len().min(begin + PART_BYTES))) {
            if let Err(error) = upload.put_part(part.into()).await {
                // A failed abort is ignored: the store may then keep the uploaded parts, but they do not form an
                // object.
                upload.abort().await.ok();
                return Err(error.into());
            }
        }
        upload.complete().await?;
        Ok(())
    }

    async fn fetch(&self, name: &Name) -> Result<Vec<u8>, StoreError> {
        let whole = self.store.get(name).await?;
        let (size, part_bytes) = (whole.meta.size, PART_BYTES as u64);
        if size <= part_bytes {
            return Ok(whole.bytes().await?.into());
        }
        let mut bytes = Vec::new();
        for begin in (0..size).step_by(PART_BYTES) {
            let part = self.store.get_range(name, begin..size.min(begin + part_bytes)).await?;
            bytes.extend_from_slice(&part);
        }
        Ok(bytes)
    }

    pub async fn get(&self, name: &str) -> anyhow::Result<Vec<u8>> {
        let mut bytes = self.fetch(&self.name(name)).await.with_context(|| format!("{name} in {self}"))?;
        if let Some(key) = &self.key {
            let nonce = bytes.split_off(bytes.len().saturating_sub(NONCE_LEN));
            let opened = Nonce::try_assume_unique_for_key(&nonce)
                .and_then(|nonce| key.open_in_place(nonce, Aad::from(name), &mut bytes).map(|plain| plain.len()));
            let length = opened.ok().with_context(|| {
                let advice = if self.is_key_marked { MARKED_KEY_ADVICE } else { "" };
                format!("the key does not open {name} in {self}: it has another key or none, or is damaged{advice}")
            })?;
            bytes.truncate(length);
        }
        Ok(bytes)
    }

    pub(crate) async fn get_if_present(&self, name: &str) -> anyhow::Result<Option<Vec<u8>>> {
        match self.get(name).await {
            Err(error) if error.downcast_ref::<StoreError>().is_some_and(StoreError::is_not_found) => Ok(None),
            outcome => outcome.map(Some),
        }
    }

    /// Returns the stored bytes of an object in `range`, without decrypting them.
    pub(crate) async fn get_range(&self, name: &str, range: Range<u64>) -> anyhow::Result<Bytes> {
        let bytes = self.store.get_range(&self.name(name), range).await;
        bytes.map_err(StoreError::from).with_context(|| format!("{name} in {self}"))
    }

    /// Deletes an object, and checks that it is gone, because some stores confirm deletions that they do not carry out.
    /// Also succeeds if the object does not exist.
    pub async fn delete(&self, name: &str) -> anyhow::Result<()> {
        let outcome = delete_and_check(&*self.store, &self.name(name)).await;
        let is_gone = outcome.map_err(StoreError::from).with_context(|| format!("{name} in {self}"))?;
        ensure!(is_gone, "{self} has confirmed the deletion of {name}, but still has that object");
        Ok(())
    }

    /// Checks that the store lets backups write, with an empty object that no backup uses. A store that refuses to delete
    /// passes, since a standby must still take over there. Failed deletions have their own alarm.
    pub async fn try_writing(&self) -> anyhow::Result<()> {
        self.put(PROBE, Vec::new())
            .await
            .context("a test object cannot be written: the credentials must allow that")?;
        if let Err(error) = self.delete(PROBE).await {
            tracing::debug!(%error, "the test object stays in the store");
        }
        Ok(())
    }
}

fn has_byte_order_mark(secret: &[u8]) -> bool {
    matches!(secret, [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..])
}

fn key(secret: &[u8]) -> anyhow::Result<LessSafeKey> {
    let hint = "`head -c 32 /dev/urandom | base64` makes one";
    ensure!(secret.len() >= KEY_BYTES_MIN, "the backup key has fewer than {KEY_BYTES_MIN} bytes: {hint}");
    let key = UnboundKey::new(&AES_256_GCM, digest(&SHA256, secret).as_ref());
    Ok(LessSafeKey::new(key.expect("a digest is as long as a key")))
}

impl fmt::Display for Vault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.place)
    }
}

#[cfg(test)]
mod deletion_tests;
#[cfg(test)]
mod test_harness;
#[cfg(test)]
mod tests;
