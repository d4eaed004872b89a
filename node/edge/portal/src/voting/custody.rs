//! Gives rounds their keys, seals those for the escrow, and warns staff when a key is in no backup or is missing.
//! The service `ideas` opens a round only once this module has written that its key will be sealed, or need not be.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::portal_store::{self, VOTE_KEY};
use kvarter_kit::log;
use kvarter_records::kinds::idea_round::{BALLOT_KEY, KEY_STATE, KeyState};
use kvarter_records::set;
use tokio::time::{Instant, sleep};

use super::round::{Round, Stage};
use crate::{Portal, Problem, town};

const POLL_PAUSE: Duration = Duration::from_secs(3);
/// The store is read this often for a round whose key stays the same.
const CHECK_PAUSE: Duration = Duration::from_secs(20);

struct Check {
    fingerprint: String,
    state: KeyState,
    time: Instant,
}

/// Gives the round a key unless it has one. Of several portals that try, the first to name its key wins.
pub(super) async fn with_key(portal: &Portal, round: &Round) -> Result<Round, Problem> {
    let Portal { city, vault, .. } = portal;
    if !round.fingerprint().is_empty() {
        return Ok(round.clone());
    }
    let mut round = round.current(city).await?;
    while round.fingerprint().is_empty() {
        let fingerprint = vault.add_key(&round).await?;
        let is_named = city.patch_unchanged(&round.twin, [set(BALLOT_KEY, &fingerprint)]).await?;
        round = round.current(city).await?;
        // A write whose answer was lost conflicts with itself.
        if !is_named && round.fingerprint() != fingerprint {
            portal.store.delete(&portal_store::vote(&fingerprint, VOTE_KEY)).await?;
        }
    }
    // If this fails, the next check seals it.
    let _logged = secure(portal, &round).await;
    Ok(round)
}

pub(crate) async fn run(portal: &Portal) -> ! {
    let mut checks = BTreeMap::<String, Check>::new();
    loop {
        sleep(POLL_PAUSE).await;
        // Failures are logged, and the next poll tries again.
        let Ok(rounds) = portal.city.all::<Round>().await else { continue };
        for round in rounds.iter().filter(|round| needs_key(round, portal.city.now())) {
            let last = checks.get(&round.id);
            if last.is_some_and(|last| last.fingerprint == round.fingerprint() && last.time.elapsed() < CHECK_PAUSE) {
                continue;
            }
            if let Ok(state) = Box::pin(check(portal, round, last.map(|last| last.state))).await {
                let fingerprint = round.fingerprint().to_owned();
                checks.insert(round.id.clone(), Check { fingerprint, state, time: Instant::now() });
            }
        }
    }
}

fn needs_key(round: &Round, now: Timestamp) -> bool {
    match round.stage(now) {
        Stage::Open | Stage::Counting => true,
        Stage::Cancelled => !round.twin.is_abandoned(now),
        Stage::Planned => round.twin.is_open(now),
        Stage::Counted => false,
    }
}

async fn check(portal: &Portal, round: &Round, last: Option<KeyState>) -> Result<KeyState, Problem> {
    town::ask(portal).await?;
    let round = round.current(&portal.city).await?;
    let state = secure(portal, &round).await?;
    let now = portal.city.now();
    let is_running = needs_key(&round, now) && !matches!(round.stage(now), Stage::Cancelled);
    if !is_running || portal.vault.is_final(&round).await? {
        return Ok(state);
    }
    match state {
        _ if last == Some(state) => {}
        KeyState::Escrowed | KeyState::Waived => {}
        KeyState::Unescrowed => log(format_args!(
            "warning: without an escrow, the round `{}` does not open, or loses its ballots if --photos is lost: \
             run `kvarter vote escrow`, and start the portal with --vote-escrow",
            round.id
        )),
        KeyState::Missing => log(format_args!("warning: {}", portal.vault.lack(&round, VOTE_KEY))),
    }
    if !round.twin.is(KEY_STATE, state) {
        // After a conflict, the next check writes it.
        let _logged = portal.city.patch_unchanged(&round.twin, [set(KEY_STATE, state)]).await;
    }
    Ok(state)
}

/// Seals the key. For a round that has none yet, it says what will become of it.
async fn secure(portal: &Portal, round: &Round) -> Result<KeyState, Problem> {
    let vault = &portal.vault;
    let is_sealed = if round.fingerprint().is_empty() {
        vault.escrow.is_some()
    } else {
        let Some(key) = vault.key_text(round).await? else { return Ok(KeyState::Missing) };
        vault.seal(round, &key).await?
    };
    let unsealed = if portal.settings.no_vote_escrow { KeyState::Waived } else { KeyState::Unescrowed };
    Ok(if is_sealed { KeyState::Escrowed } else { unsealed })
}
