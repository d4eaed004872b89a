//! Puts a ballot into its voter's box exactly once. One conditional write stores the ballot and that its voter has voted.

use kvarter_api::v1::Twin;
use kvarter_records::kinds::BallotBox;
use kvarter_records::kinds::ballot_box::{self, BALLOTS, ENVELOPES, ROLL, ROUND};
use kvarter_records::{Record, set};
use kvarter_voting::{Ballot, BallotKey, Envelopes, Voter};
use ring::rand::{SystemRandom, generate};

use super::round::{Round, Stage};
use super::{custody, losses};
use crate::reports::record::{in_city, with_given};
use crate::{Portal, Problem};

/// Each conflict means that another ballot was stored in the box.
const ATTEMPTS_MAX: usize = 9;

pub(super) enum Standing {
    UnknownCode,
    MayVote,
    Received,
    VotedBefore,
    Closed,
    BoxFull,
    /// With another `codeKey`, each person would be a new voter.
    CodesChanged,
}

/// Without a `ballot`, it only checks the code. After an error, the ballot may have been stored.
pub(super) async fn vote(
    portal: &Portal,
    round: &Round,
    code: &str,
    ballot: Option<&Ballot>,
) -> Result<Standing, Problem> {
    let Portal { city, vault, .. } = portal;
    let voter = Voter::of_code(code);
    let name = in_city(&voter.box_name(&round.id))?;
    let mut has_written = false;
    for _ in 0..ATTEMPTS_MAX {
        // The box is read before the round, and `closing` seals the round before the boxes. So a ballot is either
        // counted, or its write conflicts.
        let twin = city.current_twin(&name).await?;
        let round = round.current(city).await?;
        let is_open = round.stage(city.now()) == Stage::Open && twin.as_ref().is_none_or(is_open);
        if !is_open && !has_written {
            return Ok(Standing::Closed);
        }
        let has_key = !round.fingerprint().is_empty();
        if has_key && vault.has_other_codes(&round).await? {
            vault.failure(format_args!(
                "`codeKey` of the round `{}` changed after voting began: set it back, or close the round",
                round.id
            ));
            return if has_written { Err(Problem::Unavailable) } else { Ok(Standing::CodesChanged) };
        }
        if !is_entitled(portal, &round, twin.as_ref(), code).await? {
            return Ok(Standing::UnknownCode);
        }
        if !has_key {
            custody::with_key(portal, &round).await?;
            continue;
        }
        let key = vault.key(&round).await?;
        let Some(twin) = twin else {
            city.register(with_given::<BallotBox>(&name, [set(ROUND, &round.twin.name())])).await?;
            continue;
        };
        let received = async || {
            // The ballot counts also without the note.
            let _logged = losses::note_ballot(&portal.store, &round, &key.receipt(voter)).await;
            Standing::Received
        };
        let mut envelopes = open(portal, &key, &twin)?;
        match (envelopes.ballot_of(voter), ballot) {
            // The client repeats a write whose answer was lost, and then gets a conflict with itself.
            (Some(stored), Some(ballot)) if has_written && stored == ballot => return Ok(received().await),
            (Some(_), _) => return Ok(Standing::VotedBefore),
            _ if !is_open => return Ok(Standing::Closed),
            (None, None) => return Ok(Standing::MayVote),
            (None, Some(ballot)) => envelopes.add(voter, ballot.clone()),
        }
        let nonce = generate(&SystemRandom::new()).expect("the system has random numbers").expose();
        let Some(encrypted) = key.encrypt(&name.short(), &envelopes, nonce) else {
            vault.failure(format_args!("the box {} is full: the round has too many voters", name.short()));
            return Ok(Standing::BoxFull);
        };
        let count = envelopes.ballots().len() as i64;
        has_written = true;
        // The count finds boxes by `round`, and staff may have registered this one with another.
        let values = [set(ENVELOPES, &encrypted), set(BALLOTS, count), set(ROUND, &round.twin.name())];
        if city.patch_unchanged(&twin, values).await? {
            return Ok(received().await);
        }
    }
    Err(Problem::Unavailable)
}

async fn is_entitled(portal: &Portal, round: &Round, twin: Option<&Twin>, code: &str) -> Result<bool, Problem> {
    if round.code_key().is_some() {
        let id = Voter::of_code(code).id();
        return Ok(twin.is_some_and(|twin| Record::of(twin).text(ROLL).split(' ').any(|entry| entry == id)));
    }
    Ok(!round.fingerprint().is_empty() && portal.vault.key(round).await?.has_issued(code))
}

pub(super) fn is_open(twin: &Twin) -> bool {
    matches!(Record::of(twin).variant(ballot_box::STATUS), "" | "open")
}

/// Fails if ballots were changed or removed.
pub(super) fn open(portal: &Portal, key: &BallotKey, twin: &Twin) -> Result<Envelopes, Problem> {
    let record = Record::<BallotBox>::of(twin);
    let name = record.name();
    let is_whole = |envelopes: &Envelopes| envelopes.ballots().len() as i64 == record.whole(BALLOTS).unwrap_or(0);
    let envelopes = key.decrypt(&name, record.text(ENVELOPES)).filter(is_whole);
    envelopes.ok_or_else(|| portal.vault.failure(format_args!("the ballots in {name} were changed or erased")))
}
