//! Ends rounds: seals, counts, publishes, and then destroys what could link a ballot to its voter.
//!
//! Each step can be repeated, so any portal continues after a crash, and several can work at once. Each step first asks
//! the cluster whether a restore waits for its confirmation. Only the cluster's confirmed time ends a round here; `boxes`
//! refuses late ballots before that, and stores nothing about it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::try_join_all;
use jiff::tz::TimeZone;
use kvarter_api::v1::{ClusterStatus, Twin};
use kvarter_conventions::portal_store::{VOTE_BALLOTS, VOTE_KEY, VOTE_OUTCOME, VOTE_SEALED_KEY};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::log;
use kvarter_records::kinds::ballot_box::{ENVELOPES, ROLL, ROUND, STATUS, Status};
use kvarter_records::kinds::{BallotBox, idea_round};
use kvarter_records::{Change, Record, clear, set, set_time};
use kvarter_voting::{BOX_KIND, Election, Outcome, pabulib};
use tokio::time::sleep;

use super::losses::Losses;
use super::round::{Round, Stage};
use super::vault::Count;
use super::{boxes, custody};
use crate::expiry::is_settled;
use crate::{Listed, Portal, Problem, town};

const POLL_PAUSE: Duration = Duration::from_secs(3);
/// With the pause, this leaves half of the portal's writes to its visitors.
const WRITES_AT_ONCE: usize = 20;
const WRITE_PAUSE: Duration = Duration::from_millis(500);

type StoredBox = Record<'static, BallotBox>;

impl Listed for StoredBox {
    type Kind = BallotBox;
    const REFRESH: Duration = Duration::ZERO;

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Some(Self::owning(Twin::clone(record)))
    }
}

pub(crate) async fn run(portal: &Portal) -> ! {
    let mut handled = BTreeMap::new();
    loop {
        sleep(POLL_PAUSE).await;
        // Failures are logged, and the next poll tries again.
        let Ok(rounds) = portal.city.all::<Round>().await else { continue };
        if rounds.is_empty() {
            continue;
        }
        let Ok(status) = town::ask(portal).await else { continue };
        let confirmed = Calendar::of(&status).confirmed;
        for round in rounds.iter() {
            // Versions repeat after a restore, which makes a new cluster.
            let state = (
                status.cluster.clone(),
                round.twin.version,
                round.stage(confirmed),
                round.twin.is_abandoned(confirmed),
            );
            if handled.get(&round.id) != Some(&state) && Box::pin(finish(portal, round)).await.is_ok() {
                handled.insert(round.id.clone(), state);
            }
        }
    }
}

/// Does what the round's stage calls for.
async fn finish(portal: &Portal, round: &Round) -> Result<(), Problem> {
    let city = &portal.city;
    loop {
        let status = may_go_on(portal).await?;
        let round = round.current(city).await?;
        let calendar = Calendar::of(&status);
        let Calendar { now, confirmed } = calendar;
        let changes = match round.stage(confirmed) {
            Stage::Planned => return Ok(()),
            Stage::Open if !portal.vault.is_final(&round).await? => return Ok(()),
            // A restore has reopened a counted round, and the shard seals no open round before its end.
            Stage::Open => vec![set(idea_round::STATUS, idea_round::Status::Closed)],
            Stage::Cancelled if !round.twin.has(idea_round::CANCELLED_AT) => {
                if !is_settled(calendar) {
                    return Err(Problem::Busy);
                }
                vec![set_time(idea_round::CANCELLED_AT, now)]
            }
            Stage::Cancelled if round.twin.is_abandoned(confirmed) => return destroy_secrets(portal, &round).await,
            Stage::Cancelled => return Ok(()),
            Stage::Counted => return end_counted(portal, &round, &status).await,
            Stage::Counting if round.fingerprint().is_empty() => {
                custody::with_key(portal, &round).await?;
                continue;
            }
            Stage::Counting if !round.twin.is_sealed() => vec![set_time(idea_round::SEALED_AT, now)],
            Stage::Counting if portal.vault.is_final(&round).await? => {
                result(&round, &keep_published(portal, &round, &status).await?)
            }
            Stage::Counting => result(&round, &count(portal, &round, &status).await?),
        };
        city.patch_unchanged(&round.twin, changes).await?;
        sleep(WRITE_PAUSE).await;
    }
}

async fn may_go_on(portal: &Portal) -> Result<ClusterStatus, Problem> {
    town::may_destroy(portal, BOX_KIND).await
}

fn result(round: &Round, outcome: &Outcome) -> Vec<Change> {
    let winners = outcome.winners.iter().filter_map(|index| round.projects.get(*index));
    let ids: Vec<_> = winners.map(|project| project.id.as_str()).collect();
    vec![
        set(idea_round::STATUS, idea_round::Status::Counted),
        set(idea_round::WINNERS, &ids.join(" ")),
        set(idea_round::VOTERS, outcome.voters as i64),
        set(idea_round::SATISFIED_VOTERS, outcome.satisfied_voters as i64),
    ]
}

async fn boxes_of(portal: &Portal, round: &Round) -> Result<Vec<StoredBox>, Problem> {
    let all = portal.city.current_all::<StoredBox>().await?.into_iter();
    Ok(all.filter(|twin| twin.text(ROUND) == round.twin.name()).collect())
}

/// Returns the boxes once no ballot can enter them.
async fn seal_boxes(portal: &Portal, round: &Round) -> Result<Vec<StoredBox>, Problem> {
    let mut open = boxes_of(portal, round).await?;
    open.retain(|twin| boxes::is_open(twin));
    for twins in open.chunks(WRITES_AT_ONCE) {
        try_join_all(twins.iter().map(|twin| portal.city.patch_unchanged(twin, [set(STATUS, Status::Sealed)]))).await?;
        sleep(WRITE_PAUSE).await;
    }
    let twins = boxes_of(portal, round).await?;
    if twins.iter().any(|twin| boxes::is_open(twin)) { Err(Problem::Busy) } else { Ok(twins) }
}

/// Counts the boxes that this cluster has. It replaces a stored count, which may be of another timeline.
async fn count(portal: &Portal, round: &Round, status: &ClusterStatus) -> Result<Outcome, Problem> {
    let vault = &portal.vault;
    let key = vault.key(round).await?;
    let mut election = Election { budget: round.budget, projects: round.projects.clone(), ballots: Vec::new() };
    let mut receipts = BTreeSet::new();
    let twins = seal_boxes(portal, round).await?;
    for twin in &twins {
        let envelopes = boxes::open(portal, &key, twin)?;
        election.ballots.extend(envelopes.ballots().cloned());
        receipts.extend(envelopes.receipts(&key));
    }
    let filled: Vec<_> = twins.iter().filter(|it| !it.text(ENVELOPES).is_empty()).map(|it| it.name()).collect();
    // The count goes on after a loss, since nothing would bring those ballots back.
    let losses = Losses::find(&portal.store, round, &receipts, &filled, &status.restores).await?;
    let comment = losses.in_words(portal.languages.english(), &TimeZone::UTC).join(" ");
    let own = round.clone();
    let counted = tokio::task::spawn_blocking(move || {
        let outcome = election.count();
        let mut about = vec![
            ("description", &*own.title),
            ("instance", &own.id),
            ("currency", own.twin.text(idea_round::CURRENCY)),
        ];
        if !comment.is_empty() {
            about.push(("comment", &comment));
        }
        (pabulib::write(&election, &outcome, &about), outcome)
    });
    let (file, outcome) = counted.await.map_err(|error| vault.failure(error))?;
    may_go_on(portal).await?;
    if vault.read(round, VOTE_BALLOTS).await?.is_some_and(|earlier| earlier != file) {
        log(format_args!("warning: the round `{}` is counted again: its stored count had other ballots", round.id));
    }
    vault.write(round, VOTE_BALLOTS, file).await?;
    publish(portal, round, Count { outcome, losses }).await
}

/// For a round that a restore has taken back to a time before its count, when its key is already destroyed.
async fn keep_published(portal: &Portal, round: &Round, status: &ClusterStatus) -> Result<Outcome, Problem> {
    let count = portal.vault.count(round).await?;
    let mut count = count.ok_or_else(|| portal.vault.missing(round, VOTE_OUTCOME))?;
    // Another portal may have ended the round just now.
    let is_counted = round.current(&portal.city).await?.stage(portal.city.now()) == Stage::Counted;
    if is_counted || status.restores.is_empty() {
        return Ok(count.outcome);
    }
    count.losses.predates_restore = true;
    publish(portal, round, count).await
}

async fn publish(portal: &Portal, round: &Round, count: Count) -> Result<Outcome, Problem> {
    let json = serde_json::to_string(&count).expect("it has only numbers and lists");
    portal.vault.write(round, VOTE_OUTCOME, json).await?;
    for sentence in count.losses.in_words(portal.languages.english(), &TimeZone::UTC) {
        log(format_args!("warning: the round `{}`: {sentence}", round.id));
    }
    Ok(count.outcome)
}

/// Nothing is destroyed before the result is in the store.
async fn end_counted(portal: &Portal, round: &Round, status: &ClusterStatus) -> Result<(), Problem> {
    let vault = &portal.vault;
    if !vault.has(round, VOTE_OUTCOME).await? {
        if !vault.has(round, VOTE_KEY).await? && !vault.has(round, VOTE_SEALED_KEY).await? {
            return Ok(());
        }
        // The store is older than the cluster, or staff wrote the result by hand under an earlier release.
        count(portal, round, status).await?;
    }
    destroy_secrets(portal, round).await
}

async fn destroy_secrets(portal: &Portal, round: &Round) -> Result<(), Problem> {
    let mut filled = boxes_of(portal, round).await?;
    filled.retain(|twin| !twin.is(STATUS, Status::Emptied));
    let emptied = [set(STATUS, Status::Emptied), clear(ENVELOPES), clear(ROLL)];
    for twins in filled.chunks(WRITES_AT_ONCE) {
        may_go_on(portal).await?;
        try_join_all(twins.iter().map(|twin| portal.city.patch(twin, emptied.clone()))).await?;
        sleep(WRITE_PAUSE).await;
    }
    if round.code_key().is_some() {
        may_go_on(portal).await?;
        portal.city.patch(&round.twin, [clear(idea_round::CODE_KEY)]).await?;
    }
    may_go_on(portal).await?;
    portal.vault.destroy_key(round).await
}
