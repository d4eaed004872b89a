//! Reads the losses of rounds in which an earlier release noted each box of ballots, and not each ballot.

use std::collections::BTreeSet;

use kvarter_conventions::portal_store::VOTES;

use super::round::Round;
use super::vault::Vault;
use crate::store::Store;
use crate::{Problem, secret};

/// The extension of the file in which a count has stored the number of lost boxes.
const LOST_BOXES: &str = "lost";

/// Counts the boxes that have a note, but are not among the names in `filled`.
pub(super) async fn find_lost_boxes(store: &Store, round: &Round, filled: &[String]) -> Result<usize, Problem> {
    // A box that was lost and begun again has two notes.
    let notes = store.list(&format!("{VOTES}/{}", round.fingerprint())).await?;
    let mut unmatched: BTreeSet<_> = filled.iter().map(|name| secret::digest([name])).collect();
    let noted = notes.iter().filter_map(|note| note.rsplit_once('.'));
    Ok(noted.filter(|(_, name)| !unmatched.remove(*name)).count())
}

pub(super) async fn stored_lost_boxes(vault: &Vault, round: &Round) -> Result<Option<usize>, Problem> {
    Ok(vault.read(round, LOST_BOXES).await?.and_then(|text| text.parse().ok()))
}
