//! The files of a round in the store: its key and the sealed copy until the count, and then the ballots and the outcome.
//!
//! They are named by the key's fingerprint, which the round has. So a portal with another store finds none, and refuses.

use std::sync::Arc;

use axum::body::Body;
use kvarter_conventions::portal_store::{self, VOTE_KEY, VOTE_OUTCOME, VOTE_SEALED_KEY};
use kvarter_records::kinds::idea_round;
use kvarter_voting::{BallotKey, Escrow, Outcome};
use serde::{Deserialize, Serialize};

use super::losses::Losses;
use super::migration;
use super::round::Round;
use crate::limits::SparseLog;
use crate::store::Store;
use crate::{Problem, secret};

pub(crate) struct Vault {
    store: Arc<Store>,
    pub(super) escrow: Option<Escrow>,
    log: SparseLog,
}

/// The content of the file [`VOTE_OUTCOME`].
#[derive(Serialize, Deserialize)]
pub(super) struct Count {
    #[serde(flatten)]
    pub(super) outcome: Outcome,
    #[serde(default)]
    pub(super) losses: Losses,
}

impl Vault {
    pub(crate) fn new(store: Arc<Store>, escrow: Option<Escrow>) -> Self {
        Self { store, escrow, log: SparseLog::new() }
    }

    /// Logs why voting does not work.
    pub(super) fn failure(&self, cause: impl std::fmt::Display) -> Problem {
        self.log.warn(format_args!("voting fails: {cause}"));
        Problem::Unavailable
    }

    pub(super) fn missing(&self, round: &Round, extension: &str) -> Problem {
        self.failure(self.lack(round, extension))
    }

    /// Names a file that is missing, and the remedy.
    pub(super) fn lack(&self, round: &Round, extension: &str) -> String {
        let remedy = if extension == VOTE_KEY { "kvarter vote unseal" } else { "kvarter restore --portal-store" };
        format!(
            "{}/{} of the round `{}` is missing or damaged: all portals must have the same --photos; \
             after a loss, run `{remedy}`",
            self.store.place,
            file(round, extension),
            round.id
        )
    }

    pub(super) async fn has(&self, round: &Round, extension: &str) -> Result<bool, Problem> {
        self.store.has(&file(round, extension)).await
    }

    pub(super) async fn read(&self, round: &Round, extension: &str) -> Result<Option<String>, Problem> {
        Ok(self.store.read(&file(round, extension)).await?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    pub(super) async fn stream(&self, round: &Round, extension: &str) -> Result<Body, Problem> {
        self.store.stream(&file(round, extension)).await?.ok_or_else(|| self.missing(round, extension))
    }

    pub(super) async fn write(&self, round: &Round, extension: &str, content: String) -> Result<(), Problem> {
        self.store.write(&file(round, extension), content).await
    }

    pub(super) async fn count(&self, round: &Round) -> Result<Option<Count>, Problem> {
        let Some(text) = self.read(round, VOTE_OUTCOME).await? else { return Ok(None) };
        let mut count: Count = serde_json::from_str(&text).map_err(|_damaged| self.missing(round, VOTE_OUTCOME))?;
        if let Some(boxes) = migration::stored_lost_boxes(self, round).await? {
            count.losses.boxes = boxes;
        }
        Ok(Some(count))
    }

    /// Whether the round was counted in some timeline, and has no key for another count.
    pub(super) async fn is_final(&self, round: &Round) -> Result<bool, Problem> {
        Ok(!self.has(round, VOTE_KEY).await? && self.has(round, VOTE_OUTCOME).await?)
    }

    /// Stores a new key that no round has yet, and returns its fingerprint.
    pub(super) async fn add_key(&self, round: &Round) -> Result<String, Problem> {
        let key = format!("{}.{}", secret::random(), digest_of_code_key(round));
        let fingerprint = secret::digest([&key]);
        self.store.write(&portal_store::vote(&fingerprint, VOTE_KEY), key).await?;
        Ok(fingerprint)
    }

    /// Seals the key for this portal's escrow, unless that is done. Returns whether a sealed key exists.
    pub(super) async fn seal(&self, round: &Round, key: &str) -> Result<bool, Problem> {
        let sealed = self.read(round, VOTE_SEALED_KEY).await?;
        let Some(escrow) = &self.escrow else { return Ok(sealed.is_some()) };
        if sealed.is_some_and(|sealed| escrow.is_recipient_of(&sealed)) {
            return Ok(true);
        }
        let name = file(round, VOTE_SEALED_KEY);
        self.store.write(&name, escrow.seal(round.fingerprint(), key)).await?;
        // Another portal may have destroyed the key since it was read. It writes the tombstone first.
        if self.store.has(&portal_store::tombstone(&name)).await? {
            self.store.delete(&name).await?;
            return Ok(false);
        }
        Ok(true)
    }

    /// The tombstone also removes the sealed key from backups, which may have it although the store does not.
    pub(super) async fn destroy_key(&self, round: &Round) -> Result<(), Problem> {
        if round.fingerprint().is_empty() {
            return Ok(());
        }
        self.store.erase(&file(round, VOTE_SEALED_KEY)).await?;
        self.store.delete(&file(round, VOTE_KEY)).await
    }

    pub(super) async fn key(&self, round: &Round) -> Result<BallotKey, Problem> {
        let key = self.key_text(round).await?.ok_or_else(|| self.missing(round, VOTE_KEY))?;
        Ok(BallotKey::new(key, round.projects.len()))
    }

    /// Whether the round's `codeKey` differs from the one that it had when it got its key.
    pub(super) async fn has_other_codes(&self, round: &Round) -> Result<bool, Problem> {
        let key = self.key_text(round).await?.ok_or_else(|| self.missing(round, VOTE_KEY))?;
        Ok(key.split_once('.').is_some_and(|(_, digest)| digest != digest_of_code_key(round)))
    }

    /// `None` if it is missing or damaged.
    pub(super) async fn key_text(&self, round: &Round) -> Result<Option<String>, Problem> {
        Ok(self.read(round, VOTE_KEY).await?.filter(|key| secret::digest([key]) == round.fingerprint()))
    }
}

fn digest_of_code_key(round: &Round) -> String {
    secret::digest([round.twin.text(idea_round::CODE_KEY)])
}

fn file(round: &Round, extension: &str) -> String {
    portal_store::vote(round.fingerprint(), extension)
}

#[cfg(test)]
mod tests {
    use kvarter_voting::EscrowSecret;

    use super::super::round::tests::round;
    use super::*;
    use crate::store::tests::claimed;

    #[tokio::test(start_paused = true)]
    async fn a_key_is_sealed_for_the_current_escrow_but_never_after_its_destruction() {
        let directory = tempfile::tempdir().unwrap();
        let store = Arc::new(claimed(&directory));
        let round = round(&[("ballotKey", "1f")], &[]);
        let without = Vault::new(Arc::clone(&store), None);
        assert_eq!(without.seal(&round, "key").await, Ok(false));
        for secret in [EscrowSecret::generate(), EscrowSecret::generate()] {
            let vault = Vault::new(Arc::clone(&store), Some(secret.escrow()));
            assert_eq!(vault.seal(&round, "key").await, Ok(true));
            let sealed = vault.read(&round, VOTE_SEALED_KEY).await.unwrap().unwrap();
            assert_eq!(secret.unseal("1f", &sealed).unwrap(), "key");
        }
        assert_eq!(without.seal(&round, "key").await, Ok(true));
        without.destroy_key(&round).await.unwrap();
        let late = Vault::new(Arc::clone(&store), Some(EscrowSecret::generate().escrow()));
        assert_eq!(late.seal(&round, "key").await, Ok(false));
        assert_eq!(store.list("votes").await, Ok(Vec::new()));
        assert_eq!(store.list("erased/votes").await.unwrap(), ["1f.sealed"]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_result_of_an_earlier_release_is_read_with_its_lost_boxes() {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::new(Arc::new(claimed(&directory)), None);
        let round = round(&[("ballotKey", "1f")], &[]);
        let json = r#"{"winners":[0],"spent":100.0,"purse":50.0,"voters":2,"satisfied_voters":2,"tallies":[
            {"votes":2,"verdict":{"Won":{"funds":100.0,"price":50.0}}},
            {"votes":0,"verdict":{"Lost":{"funds":0.0,"spent_on":null}}}]}"#;
        vault.write(&round, VOTE_OUTCOME, json.into()).await.unwrap();
        vault.write(&round, "lost", "3".into()).await.unwrap();
        let count = vault.count(&round).await.unwrap().unwrap();
        assert_eq!((count.outcome.voters, count.losses.boxes), (2, 3));
        assert_eq!(vault.is_final(&round).await, Ok(true));
    }
}
