//! Compares the history that each node returns with the devices' own records.
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::join_all;
use futures::{StreamExt as _, stream};
use kvarter_api::v1::{GetTwinHistoryRequest, HistoryPoint};
use kvarter_api::{ApiError, Client};
use kvarter_bench::{Ledger, LoadPlan, Serial};
use kvarter_conventions::time::SECOND_US;
use kvarter_simulator::wall_clock;
use prost_types::Timestamp;
use tokio::time::{Instant, sleep};

use super::health::{Health, POLL_INTERVAL};
use super::micros;
use super::subscriber::number;
use crate::check::{HistoryValue, Violations, check_history};

/// The most values that a node returns one by one.
const POINTS_MAX: u32 = 10_000;
/// Devices about which the nodes are asked at the same time.
const ASKED_MAX: usize = 16;
/// Maximum time until nodes know what was acknowledged last, or before they were killed.
const KNOWN_MAX: Duration = Duration::from_secs(60);

/// Nodes that have a replica, with a client for each.
type Holders<'a> = Vec<(u64, &'a Client)>;

/// Asks every replica about every device, again while something is missing. Returns the number of values compared.
pub(super) async fn compare_histories(
    client: &Client,
    health: &Health<'_>,
    ledgers: &[Ledger],
) -> anyhow::Result<(u64, Violations)> {
    let holders = holders(client, health, ledgers).await?;
    let turns = |ledger| (0..Ledger::devices(ledger).len()).map(move |turn| (ledger, turn));
    let mut left: Vec<_> = ledgers.iter().flat_map(turns).collect();
    let (mut values_compared, mut give_up) = (0, None);
    loop {
        let asked = left.iter().map(|(ledger, turn)| async {
            let (count, found) = compare(&holders[district(&ledger.devices()[*turn])], ledger, *turn).await;
            (*ledger, *turn, count, found)
        });
        let compared: Vec<_> = stream::iter(asked).buffer_unordered(ASKED_MAX).collect().await;
        left.clear();
        let mut violations = Violations::default();
        for (ledger, turn, count, found) in compared {
            if found.count == 0 {
                values_compared += count;
            } else {
                left.push((ledger, turn));
                violations.append(found);
            }
        }
        if left.is_empty() || Instant::now() >= *give_up.get_or_insert_with(|| Instant::now() + KNOWN_MAX) {
            violations.require("history", "values", values_compared, 1);
            return Ok((values_compared, violations));
        }
        tracing::info!(devices = left.len(), "not all nodes know everything yet");
        sleep(POLL_INTERVAL).await;
    }
}

/// Those of each district in the ledgers.
async fn holders<'a>(
    client: &Client,
    health: &'a Health<'_>,
    ledgers: &'a [Ledger],
) -> anyhow::Result<BTreeMap<&'a str, Holders<'a>>> {
    let (placed, mut holders) = (health.placed().await?, BTreeMap::new());
    for device in ledgers.iter().flat_map(Ledger::devices) {
        if let Entry::Vacant(entry) = holders.entry(district(device)) {
            let twin = client.twin(&device.parse()?, Duration::ZERO).await?;
            let nodes = twin.position.and_then(|position| placed.get(&position.shard));
            let nodes = nodes.with_context(|| format!("nobody knows who has {device}"))?;
            entry.insert(health.numbered().filter(|(node, _)| nodes.contains(node)).collect());
        }
    }
    Ok(holders)
}

fn district(device: &str) -> &str {
    device.split_once("/devices/").map_or(device, |(district, _)| district)
}

async fn compare(holders: &Holders<'_>, ledger: &Ledger, turn: usize) -> (u64, Violations) {
    let (mut count, mut violations) = (0, Violations::default());
    let asked = holders.iter().map(|(node, client)| async { (*node, ask(client, ledger, turn).await) });
    for (node, values) in join_all(asked).await {
        match values {
            Ok(values) => {
                count += values.len() as u64;
                violations.append(check_history(ledger, turn, node, &values));
            }
            Err(error) => {
                let device = &ledger.devices()[turn];
                violations.broken(format!("node {node} does not return the history of {device}: {error}"));
            }
        }
    }
    violations.require("history", "replicas", holders.len() as u64, 1);
    (count, violations)
}

/// All values of a device since the first one in the ledger.
async fn ask(node: &Client, ledger: &Ledger, turn: usize) -> Result<Vec<HistoryValue>, ApiError> {
    let devices = ledger.devices().len() as u64;
    let time = |observed_us: i64| Timestamp {
        seconds: observed_us.div_euclid(SECOND_US),
        nanos: i32::try_from(observed_us.rem_euclid(SECOND_US) * 1_000).expect("less than a second"),
    };
    let rounds = ledger.sent().div_ceil(devices);
    let (mut values, now_us) = (Vec::new(), wall_clock().as_microsecond());
    for round in (0..rounds).step_by(POINTS_MAX as usize) {
        let next = round + u64::from(POINTS_MAX);
        // The last part has all that is newer, too.
        let end_us = if next < rounds { ledger.observed_us(Serial(next * devices)) } else { now_us };
        let request = GetTwinHistoryRequest {
            name: ledger.devices()[turn].clone(),
            attribute: LoadPlan::ATTRIBUTE.to_owned(),
            begin_time: Some(time(ledger.observed_us(Serial(round * devices)))),
            end_time: Some(time(end_us)),
            points_max: POINTS_MAX,
            ..GetTwinHistoryRequest::default()
        };
        values.extend(node.twin_history(request).await?.points.iter().map(value));
    }
    Ok(values)
}

fn value(point: &HistoryPoint) -> HistoryValue {
    let observed_us = point.time.as_ref().map_or(0, micros);
    HistoryValue { observed_us, value: point.value.as_ref().and_then(number), count: point.count }
}
