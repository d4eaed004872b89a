//! Ends rounds: seals, counts, publishes, and then destroys what could link a ballot to its voter.
//!
//! Each step can be repeated, so any portal continues after a crash, and several can work at once.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use futures::future::try_join_all;
use jiff::Timestamp;
use kvarter_api::v1::{Twin, Value};
use kvarter_voting::{BOX_KIND, Election, Outcome, pabulib};
use tokio::time::sleep;

use super::boxes;
use super::round::{Round, Stage};
use super::vault::{BALLOTS, KEY, LOST, OUTCOME};
use crate::{Content as _, Listed, Portal, Problem};

const POLL_PAUSE: Duration = Duration::from_secs(3);
/// With the pause, this leaves half of the portal's writes to its visitors.
const WRITES_AT_ONCE: usize = 20;
const WRITE_PAUSE: Duration = Duration::from_millis(500);

struct BallotBox(Twin);

impl Listed for BallotBox {
    const KIND: &str = BOX_KIND;
    const REFRESH: Duration = Duration::ZERO;

    fn of(twin: &Twin) -> Option<Self> {
        Some(Self(twin.clone()))
    }
}

pub(crate) async fn run(portal: &Portal) -> Infallible {
    let mut finished = BTreeSet::new();
    loop {
        sleep(POLL_PAUSE).await;
        // Failures are logged, and the next poll tries again.
        let Ok(rounds) = portal.city.all::<Round>().await else { continue };
        for round in rounds.iter() {
            let state = (round.id.clone(), round.twin.version);
            let is_over = !matches!(round.stage(Timestamp::now()), Stage::Planned | Stage::Open);
            let was_used = round.has_ballot() || round.code_key().is_some();
            if is_over && was_used && !finished.contains(&state) && Box::pin(finish(portal, round)).await.is_ok() {
                finished.insert(state);
            }
        }
    }
}

async fn finish(portal: &Portal, round: &Round) -> Result<(), Problem> {
    let city = &portal.city;
    let round = portal.vault.with_key(city, round).await?;
    loop {
        let round = round.current(city).await?;
        let now = Timestamp::now();
        let changes = match round.stage(now) {
            Stage::Planned | Stage::Open => return Ok(()),
            _ if !round.is_sealed() => vec![("sealedAt", now.as_second().into())],
            Stage::Counting => result(&round, &count(portal, &round).await?),
            Stage::Counted | Stage::Cancelled => return destroy_secrets(portal, &round).await,
        };
        city.patch_unchanged(&round.twin, changes).await?;
        sleep(WRITE_PAUSE).await;
    }
}

fn result(round: &Round, outcome: &Outcome) -> Vec<(&'static str, Value)> {
    let winners = outcome.winners.iter().filter_map(|index| round.projects.get(*index));
    let ids: Vec<_> = winners.map(|project| project.id.as_str()).collect();
    vec![
        ("status", "counted".into()),
        ("winners", ids.join(" ").into()),
        ("voters", (outcome.voters as i64).into()),
        ("satisfiedVoters", (outcome.satisfied_voters as i64).into()),
    ]
}

pub(super) async fn stored_outcome(portal: &Portal, round: &Round) -> Result<Option<Outcome>, Problem> {
    let Some(text) = portal.vault.read(round, OUTCOME).await? else { return Ok(None) };
    serde_json::from_str(&text).map_err(|_damaged| portal.vault.missing(round, OUTCOME))
}

async fn boxes_of(portal: &Portal, round: &Round) -> Result<Vec<Twin>, Problem> {
    let all = portal.city.current_all::<BallotBox>().await?.into_iter().map(|BallotBox(twin)| twin);
    Ok(all.filter(|twin| twin.text("round") == round.twin.name()).collect())
}

/// Returns the boxes once no ballot can enter them.
async fn seal_boxes(portal: &Portal, round: &Round) -> Result<Vec<Twin>, Problem> {
    let mut open = boxes_of(portal, round).await?;
    open.retain(boxes::is_open);
    for twins in open.chunks(WRITES_AT_ONCE) {
        try_join_all(twins.iter().map(|twin| portal.city.patch_unchanged(twin, [("status", "sealed".into())]))).await?;
        sleep(WRITE_PAUSE).await;
    }
    let twins = boxes_of(portal, round).await?;
    if twins.iter().any(boxes::is_open) { Err(Problem::Busy) } else { Ok(twins) }
}

/// Says so if boxes were retired or lost in a restore. The count goes on, since nothing would bring them back.
async fn record_loss(portal: &Portal, round: &Round, twins: &[Twin]) -> Result<Option<String>, Problem> {
    let filled: Vec<_> = twins.iter().filter(|twin| !twin.text("envelopes").is_empty()).map(Twin::name).collect();
    let lost = portal.vault.lost_boxes(round.fingerprint(), &filled).await?;
    if lost == 0 {
        return Ok(None);
    }
    portal.vault.write(round.fingerprint(), LOST, lost.to_string()).await?;
    let text = format!("ballot boxes that were lost before the count: {lost}");
    kvarter_connectors::log(format_args!("warning: the round `{}`: {text}", round.id));
    Ok(Some(text))
}

/// Stores the ballots and the outcome, unless that is done.
async fn count(portal: &Portal, round: &Round) -> Result<Outcome, Problem> {
    if let Some(outcome) = stored_outcome(portal, round).await? {
        return Ok(outcome);
    }
    let key = portal.vault.key(round).await?;
    let mut election = Election { budget: round.budget, projects: round.projects.clone(), ballots: Vec::new() };
    let twins = seal_boxes(portal, round).await?;
    for twin in &twins {
        election.ballots.extend(boxes::open(portal, &key, twin)?.ballots().cloned());
    }
    let loss = record_loss(portal, round, &twins).await?;
    let own = round.clone();
    let counted = tokio::task::spawn_blocking(move || {
        let outcome = election.count();
        let mut about =
            vec![("description", &*own.title), ("instance", &own.id), ("currency", own.twin.text("currency"))];
        about.extend(loss.as_deref().map(|text| ("comment", text)));
        (pabulib::write(&election, &outcome, &about), outcome)
    });
    let (file, outcome) = counted.await.map_err(|error| portal.vault.failure(error))?;
    let json = serde_json::to_string(&outcome).expect("it has only numbers and lists");
    portal.vault.write(round.fingerprint(), BALLOTS, file).await?;
    portal.vault.write(round.fingerprint(), OUTCOME, json).await?;
    Ok(outcome)
}

/// The key goes last: while it exists, there is work left.
async fn destroy_secrets(portal: &Portal, round: &Round) -> Result<(), Problem> {
    if portal.vault.read(round, KEY).await?.is_none() {
        return Ok(());
    }
    if round.stage(Timestamp::now()) == Stage::Counted {
        // Staff can write a result by hand. The ballots are published all the same.
        count(portal, round).await?;
    }
    let mut filled = boxes_of(portal, round).await?;
    filled.retain(|twin| twin.text("status") != "emptied");
    let emptied = [("status", "emptied".into()), ("envelopes", Value::default()), ("roll", Value::default())];
    for twins in filled.chunks(WRITES_AT_ONCE) {
        try_join_all(twins.iter().map(|twin| portal.city.patch(twin, emptied.clone()))).await?;
        sleep(WRITE_PAUSE).await;
    }
    portal.city.patch(&round.twin, [("codeKey", Value::default())]).await?;
    portal.vault.delete_key(round.fingerprint()).await
}
