//! The files below `--photos`. It refuses all calls until `town` has found that they belong to the cluster's town.

pub(crate) mod undeleted;

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use axum::body::Body;
use bytes::Bytes;
use kvarter_conventions::portal_store::{self, TOWN, VOTES};
use kvarter_kit::part::place::try_writing;
use kvarter_outbound::{StoreError, delete_and_check};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutPayload};
use tokio::time::timeout;
use url::Url;

use self::undeleted::Undeleted;
use crate::Problem;
use crate::limits::SparseLog;

const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Store {
    pub(crate) place: String,
    files: Option<Box<dyn ObjectStore>>,
    is_claimed: AtomicBool,
    undeleted: Undeleted,
    log: SparseLog,
}

/// What decides to which town a store belongs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Ownership {
    Marked(String),
    /// The names of the files at the top and in `votes`.
    Unmarked(Vec<String>),
}

impl Store {
    /// `place` is a directory or a URL. The settings of an object store come from the environment.
    pub(crate) fn open(place: &str) -> anyhow::Result<Self> {
        let files: Box<dyn ObjectStore> = if let Ok(url) = Url::parse(place) {
            remote(&url)?
        } else {
            std::fs::create_dir_all(place)?;
            // Fails now if the directory cannot be written.
            tempfile::tempfile_in(place)?;
            // Other users of the machine must not read keys.
            DirBuilder::new().recursive(true).mode(0o700).create(std::path::Path::new(place).join(VOTES))?;
            Box::new(LocalFileSystem::new_with_prefix(place)?.with_fsync(true))
        };
        Ok(Self { files: Some(files), ..Self::absent(place) })
    }

    /// Reads who owns the store, and changes nothing. `None`: it does not exist yet, or does not say.
    pub(crate) async fn probe(place: &str) -> anyhow::Result<Option<Ownership>> {
        let files: Box<dyn ObjectStore> = if let Ok(url) = Url::parse(place) {
            remote(&url)?
        } else {
            let directory = std::path::Path::new(place);
            try_writing(directory)?;
            if !directory.exists() {
                return Ok(None);
            }
            Box::new(LocalFileSystem::new_with_prefix(directory)?)
        };
        // The other calls only log their errors.
        let votes = timeout(TIMEOUT, files.list_with_delimiter(Some(&Path::from(VOTES)))).await;
        votes.with_context(|| format!("{place} does not answer"))?.map_err(StoreError::from)?;
        let store = Self { files: Some(files), ..Self::absent(place) };
        Ok(store.ownership().await.ok())
    }

    /// One that could not be opened.
    pub(crate) fn absent(place: &str) -> Self {
        Self {
            place: place.trim_end_matches('/').to_owned(),
            files: None,
            is_claimed: false.into(),
            undeleted: Undeleted::default(),
            log: SparseLog::new(),
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.files.is_some()
    }

    pub(crate) fn is_claimed(&self) -> bool {
        self.is_claimed.load(Ordering::SeqCst)
    }

    pub(crate) fn set_claimed(&self, is_claimed: bool) {
        self.is_claimed.store(is_claimed, Ordering::SeqCst);
    }

    /// Works without a claim.
    pub(crate) async fn ownership(&self) -> Result<Ownership, Problem> {
        let files = self.unclaimed()?;
        let votes = self.list_in(files, VOTES).await?.into_iter().map(|name| format!("{VOTES}/{name}"));
        let mut names: Vec<_> = self.list_in(files, "").await?.into_iter().chain(votes).collect();
        names.retain(|name| name != TOWN);
        // A store without photos and votes has nothing to lose, such as the default one after `kvarter dev --clean`.
        Ok(match self.read_in(files, TOWN).await? {
            Some(marker) if !names.is_empty() => Ownership::Marked(String::from_utf8_lossy(&marker).trim().to_owned()),
            _ => Ownership::Unmarked(names),
        })
    }

    /// Works without a claim.
    pub(crate) async fn mark(&self, town: &str) -> Result<(), Problem> {
        self.call(self.unclaimed()?.put(&TOWN.into(), town.to_owned().into())).await.map(drop)
    }

    pub(crate) async fn read(&self, name: &str) -> Result<Option<Bytes>, Problem> {
        self.read_in(self.claimed()?, name).await
    }

    pub(crate) async fn stream(&self, name: &str) -> Result<Option<Body>, Problem> {
        let found = self.call(if_present(self.claimed()?.get(&name.into()))).await?;
        Ok(found.map(|file| Body::from_stream(file.into_stream())))
    }

    pub(crate) async fn has(&self, name: &str) -> Result<bool, Problem> {
        Ok(self.call(if_present(self.claimed()?.head(&name.into()))).await?.is_some())
    }

    /// The last parts of the names of its files.
    pub(crate) async fn list(&self, directory: &str) -> Result<Vec<String>, Problem> {
        self.list_in(self.claimed()?, directory).await
    }

    pub(crate) async fn write(&self, name: &str, content: impl Into<PutPayload>) -> Result<(), Problem> {
        self.call(self.claimed()?.put(&name.into(), content.into())).await.map(drop)
    }

    /// A restore may bring the file back. Another portal may have deleted it already.
    pub(crate) async fn delete(&self, name: &str) -> Result<(), Problem> {
        let outcome = self.delete_in(self.claimed()?, name).await;
        self.undeleted.note(name, outcome.is_ok());
        outcome
    }

    /// Deletes a file so that no restore brings it back.
    pub(crate) async fn erase(&self, name: &str) -> Result<(), Problem> {
        self.claimed()?;
        self.write(&portal_store::tombstone(name), "").await.inspect_err(|_logged| self.undeleted.note(name, false))?;
        self.delete(name).await
    }

    /// Also checks that the file is gone, because some stores confirm deletions that they do not carry out.
    async fn delete_in(&self, files: &dyn ObjectStore, name: &str) -> Result<(), Problem> {
        let is_gone = self.call(delete_and_check(files, &Path::from(name))).await?;
        if !is_gone {
            return Err(self.failure(format_args!("it has confirmed the deletion of {name}, but still has that file")));
        }
        Ok(())
    }

    async fn read_in(&self, files: &dyn ObjectStore, name: &str) -> Result<Option<Bytes>, Problem> {
        self.call(if_present(async { files.get(&name.into()).await?.bytes().await })).await
    }

    async fn list_in(&self, files: &dyn ObjectStore, directory: &str) -> Result<Vec<String>, Problem> {
        let listed = self.call(files.list_with_delimiter(Some(&Path::from(directory)))).await?.objects;
        Ok(listed.iter().filter_map(|file| file.location.filename()).map(str::to_owned).collect())
    }

    fn unclaimed(&self) -> Result<&dyn ObjectStore, Problem> {
        self.files.as_deref().ok_or_else(|| self.failure("it could not be opened at the start"))
    }

    fn claimed(&self) -> Result<&dyn ObjectStore, Problem> {
        let files = self.unclaimed()?;
        if self.is_claimed() { Ok(files) } else { Err(self.failure("it is not known to belong to the cluster's town")) }
    }

    async fn call<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> Result<T, Problem> {
        let answer = timeout(TIMEOUT, call).await.map_err(|_elapsed| self.failure("it does not answer"))?;
        answer.map_err(|error| self.failure(StoreError::from(error)))
    }

    fn failure(&self, cause: impl std::fmt::Display) -> Problem {
        self.log.warn(format_args!("the store of --photos fails: {cause}"));
        Problem::Unavailable
    }
}

fn remote(url: &Url) -> anyhow::Result<Box<dyn ObjectStore>> {
    let (store, prefix) = kvarter_outbound::open_store(url, std::env::vars())?;
    Ok(Box::new(PrefixStore::new(store, prefix)))
}

async fn if_present<T>(call: impl Future<Output = object_store::Result<T>>) -> object_store::Result<Option<T>> {
    match call.await {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        outcome => outcome.map(Some),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn claimed(directory: &tempfile::TempDir) -> Store {
        let store = Store::open(directory.path().to_str().unwrap()).unwrap();
        store.set_claimed(true);
        store
    }

    #[tokio::test(start_paused = true)]
    async fn an_unclaimed_store_allows_only_ownership_checks() {
        let directory = tempfile::tempdir().unwrap();
        let store = claimed(&directory);
        store.write("votes/1f.key", "secret").await.unwrap();
        store.set_claimed(false);
        assert_eq!(store.read("votes/1f.key").await, Err(Problem::Unavailable));
        assert_eq!(store.erase("votes/1f.key").await, Err(Problem::Unavailable));
        assert_eq!(store.ownership().await, Ok(Ownership::Unmarked(vec!["votes/1f.key".into()])));
        store.mark("ours").await.unwrap();
        assert_eq!(store.ownership().await, Ok(Ownership::Marked("ours".into())));
        store.set_claimed(true);
        store.delete("votes/1f.key").await.unwrap();
        assert_eq!(store.ownership().await, Ok(Ownership::Unmarked(Vec::new())));
    }
}
