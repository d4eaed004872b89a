//! The files of rounds, in `votes` below `--photos`: the key until the count, and then the ballots and the outcome.
//!
//! They are named by the key's fingerprint, which the round has. So a portal with another store finds none, and refuses.

use std::collections::BTreeSet;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::time::Duration;

use axum::body::Body;
use kvarter_voting::BallotKey;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt as _};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::round::Round;
use crate::city::City;
use crate::limits::SparseLog;
use crate::reports::photos::{if_present, open_store};
use crate::{Content as _, Problem, secret};

pub(super) const KEY: &str = "key";
pub(super) const BALLOTS: &str = "pb";
pub(super) const OUTCOME: &str = "json";
/// The number of boxes that the count missed; the file exists only if there were any.
pub(super) const LOST: &str = "lost";
const STORE_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Vault {
    place: String,
    /// Opened for the first round.
    store: OnceCell<Box<dyn ObjectStore>>,
    log: SparseLog,
}

impl Vault {
    pub(crate) fn below(photos: &str) -> Self {
        Self { place: format!("{}/votes", photos.trim_end_matches('/')), store: OnceCell::new(), log: SparseLog::new() }
    }

    /// Logs why voting does not work.
    pub(super) fn failure(&self, cause: impl std::fmt::Display) -> Problem {
        self.log.warn(format_args!("voting fails: {cause}"));
        Problem::Unavailable
    }

    /// Other users of the machine cannot read a new directory.
    fn open(&self) -> anyhow::Result<Box<dyn ObjectStore>> {
        if url::Url::parse(&self.place).is_err() {
            DirBuilder::new().recursive(true).mode(0o700).create(&self.place)?;
        }
        open_store(&self.place)
    }

    async fn store(&self) -> Result<&dyn ObjectStore, Problem> {
        let store = self.store.get_or_try_init(|| async { self.open() }).await;
        Ok(store.map_err(|error| self.failure(format_args!("{} of --photos: {error:#}", self.place)))?.as_ref())
    }

    async fn call<T>(&self, call: impl Future<Output = object_store::Result<T>>) -> Result<T, Problem> {
        let answer = timeout(STORE_TIMEOUT, call).await;
        answer
            .map_err(|_elapsed| self.failure("the store of --photos does not answer"))?
            .map_err(|error| self.failure(error))
    }

    pub(super) fn missing(&self, round: &Round, extension: &str) -> Problem {
        let file = file(round.fingerprint(), extension);
        self.failure(format_args!(
            "{}/{file} of the round `{}` is missing or damaged: all portals must have the same --photos",
            self.place, round.id
        ))
    }

    pub(super) async fn read(&self, round: &Round, extension: &str) -> Result<Option<String>, Problem> {
        let store = self.store().await?;
        let read = async { store.get(&file(round.fingerprint(), extension)).await?.bytes().await };
        Ok(self.call(if_present(read)).await?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    pub(super) async fn stream(&self, round: &Round, extension: &str) -> Result<Body, Problem> {
        let found = self.call(if_present(self.store().await?.get(&file(round.fingerprint(), extension)))).await?;
        Ok(Body::from_stream(found.ok_or_else(|| self.missing(round, extension))?.into_stream()))
    }

    pub(super) async fn write(&self, fingerprint: &str, extension: &str, content: String) -> Result<(), Problem> {
        self.call(self.store().await?.put(&file(fingerprint, extension), content.into())).await.map(drop)
    }

    pub(super) async fn delete_key(&self, fingerprint: &str) -> Result<(), Problem> {
        self.call(if_present(self.store().await?.delete(&file(fingerprint, KEY)))).await.map(drop)
    }

    /// Notes that a box got its first ballot. A box that is lost and begun again gets a second note.
    pub(super) async fn note_box(&self, fingerprint: &str, name: &str) -> Result<(), Problem> {
        let note = Path::from_iter([fingerprint, &format!("{}.{}", secret::random(), secret::digest([name]))]);
        self.call(self.store().await?.put(&note, "".into())).await.map(drop)
    }

    /// How many noted boxes are not among those that are `filled` now.
    pub(super) async fn lost_boxes(&self, fingerprint: &str, filled: &[String]) -> Result<usize, Problem> {
        let directory = Path::from_iter([fingerprint]);
        let notes = self.call(self.store().await?.list_with_delimiter(Some(&directory))).await?.objects;
        let mut unmatched: BTreeSet<_> = filled.iter().map(|name| secret::digest([name])).collect();
        Ok(notes.iter().filter_map(|note| note.location.extension()).filter(|name| !unmatched.remove(*name)).count())
    }

    /// Gives the round a key unless it has one. Of several portals that try, the first to name its key wins.
    pub(super) async fn with_key(&self, city: &City, round: &Round) -> Result<Round, Problem> {
        if !round.fingerprint().is_empty() {
            return Ok(round.clone());
        }
        let mut round = round.current(city).await?;
        while round.fingerprint().is_empty() {
            let key = format!("{}.{}", secret::random(), digest_of_code_key(&round));
            let fingerprint = secret::digest([&key]);
            self.write(&fingerprint, KEY, key).await?;
            city.patch_unchanged(&round.twin, [("ballotKey", fingerprint.as_str().into())]).await?;
            round = round.current(city).await?;
            if round.fingerprint() != fingerprint {
                self.delete_key(&fingerprint).await?;
            }
        }
        Ok(round)
    }

    pub(super) async fn key(&self, round: &Round) -> Result<BallotKey, Problem> {
        Ok(BallotKey::new(self.key_text(round).await?, round.projects.len()))
    }

    /// Whether the round's `codeKey` differs from the one that it had when it got its key.
    pub(super) async fn has_other_codes(&self, round: &Round) -> Result<bool, Problem> {
        let key = self.key_text(round).await?;
        Ok(key.split_once('.').is_some_and(|(_, digest)| digest != digest_of_code_key(round)))
    }

    async fn key_text(&self, round: &Round) -> Result<String, Problem> {
        let key = self.read(round, KEY).await?.filter(|key| secret::digest([key]) == round.fingerprint());
        key.ok_or_else(|| self.missing(round, KEY))
    }
}

fn digest_of_code_key(round: &Round) -> String {
    secret::digest([round.twin.text("codeKey")])
}

fn file(fingerprint: &str, extension: &str) -> Path {
    Path::from_iter([format!("{fingerprint}.{extension}")])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_box_that_is_gone_or_was_begun_again_is_lost() {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::below(directory.path().to_str().unwrap());
        let filled = ["city/kept", "city/again", "city/unnoted"].map(str::to_owned);
        for (name, lost) in [("city/kept", 0), ("city/again", 0), ("city/again", 1), ("city/gone", 2)] {
            vault.note_box("round", name).await.unwrap();
            assert_eq!(vault.lost_boxes("round", &filled).await, Ok(lost));
        }
        assert_eq!(vault.lost_boxes("without-ballots", &[]).await, Ok(0));
    }
}
