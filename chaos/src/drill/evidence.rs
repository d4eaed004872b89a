//! Collects the data for the checkers at the end: the feed to its end, the twins, and the replicas' hashes.
use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::v1::Twin;
use kvarter_api::{Client, TwinSelection};
use kvarter_bench::{Ledger, LoadOutcome, LoadPlan};
use tokio::time::{Instant, sleep};

use super::health::Health;
use super::micros;
use super::probe::Probe;
use super::report::{Checked, Verdict};
use super::steering::SteeringHistory;
use super::subscriber::{Subscriber, number};
use crate::check::{TwinObservation, Violations, check_copies, check_registers, check_replicas, check_twins};

/// Maximum time until replicas are seen at one index. While the city keeps writing, that depends on chance.
const REPLICAS_MAX: Duration = Duration::from_secs(60);
const REPLICAS_INTERVAL: Duration = Duration::from_millis(100);

pub(super) async fn examine(
    client: &Client,
    subscriber: Subscriber,
    probe: Probe,
    load: &mut LoadOutcome,
    history: &SteeringHistory,
) -> anyhow::Result<(Checked, Verdict)> {
    let LoadOutcome { ledgers, copies, .. } = load;
    let (ends, of_probe) = probe.finish().await?;
    ledgers.extend(of_probe);
    let shards = ends.len() as u64;
    // More than the last readings of the probes.
    let readings_min = shards + 1;
    tracing::info!("reading the feed to its end");
    let begin = subscriber.begin.clone();
    let read = subscriber.finish(ends.clone()).await;
    tracing::info!("reading the feed again");
    let again = Subscriber::open_again(client, &read, begin).await?.finish(ends.clone()).await;
    let facts = read.feed.facts();
    let mut log = again.failure();
    log.append(read.commands.compare(&again.commands));
    log.append(again.feed.conclude(ledgers, readings_min, shards));
    log.append(check_copies(copies, &again.copies));
    let mut feed = read.failure();
    feed.append(check_copies(copies, &read.copies));
    feed.append(read.feed.conclude(ledgers, readings_min, shards));
    let commands_min = history.operators as u64;
    let (commands, command_counts) = read.commands.conclude(&history.issued, &history.deliveries, commands_min);
    let (registers, register_counts) = check_registers(&history.registers, history.registers.len() as u64);
    tracing::info!(facts, "reading the twins");
    let twins = check_twins(ledgers, &observe_twins(client).await?);
    tracing::info!("comparing the replicas");
    let replicas = compare_replicas(&Health::now(client).await?, &ends.keys().copied().collect()).await?;
    let checked = Checked {
        readings: ledgers.iter().map(Ledger::accepted_count).chain(copies.values().map(|tally| tally.count)).sum(),
        facts,
        twins: ledgers.iter().map(|ledger| ledger.devices().len() as u64).sum(),
        shards,
        commands: command_counts,
        registers: register_counts,
        service_readings: 0,
        history_values: 0,
    };
    let found = [
        ("feed", feed),
        ("log", log),
        ("twins", twins),
        ("replicas", replicas),
        ("commands", commands),
        ("registers", registers),
    ];
    Ok((checked, found.into()))
}

pub(super) async fn observe_twins(client: &Client) -> anyhow::Result<Vec<TwinObservation>> {
    let selection = TwinSelection { kind: Some(LoadPlan::KIND.to_owned()), ..TwinSelection::default() };
    Ok(client.twins(selection).collect().await?.into_iter().map(observe).collect())
}

pub(super) fn observe(twin: Twin) -> TwinObservation {
    let reported = twin.reported.iter().find(|reported| reported.attribute == LoadPlan::ATTRIBUTE);
    TwinObservation {
        observed_us: reported.and_then(|reported| reported.observe_time.as_ref().map(micros)),
        value: reported.and_then(|reported| reported.value.as_ref().and_then(number)),
        device: twin.device.map(|device| device.name).unwrap_or_default(),
    }
}

/// Asks the nodes until all expected replicas of each of `shards` were seen at one index.
async fn compare_replicas(health: &Health<'_>, shards: &BTreeSet<u32>) -> anyhow::Result<Violations> {
    let give_up = Instant::now() + REPLICAS_MAX;
    let mut seen = Vec::new();
    loop {
        seen.extend(health.replicas(true).await?.into_iter().filter(|replica| replica.shard != 0));
        let mut placed = health.placed().await?;
        let placed = shards.iter().map(|shard| (*shard, placed.remove(shard).unwrap_or_default())).collect();
        let found = check_replicas(&seen, &placed);
        if found.count == 0 || found.shows_difference() || Instant::now() >= give_up {
            return Ok(found);
        }
        sleep(REPLICAS_INTERVAL).await;
    }
}
