//! A drill: repeatedly injects a fault into nodes of a cluster under load.
//!
//! Hypothesis: every shard accepts writes again, and in the end nothing acknowledged is missing, duplicated or
//! different between replicas. Commands took effect once, in time, and their receipts say so. Twins behaved as
//! registers throughout. Services processed each reading once. `fault_injection` causes the fault and undoes it,
//! `probe` measures the outages, `steering` issues and executes commands, `street` has devices that services observe,
//! `subscriber` reads the feed continuously, `health` decides when the next fault may begin, and `evidence` collects
//! the other data for the checkers, `histories` that of the past. `trial` runs all of them. If the cluster does not recover, the drill injects no
//! further faults, but still judges.
//! A `witness` is a drill whose faults are caused by others. A `recovery` destroys and restores a cluster of its own, in a
//! `site`. `edge` has such a cluster too, and injects its faults into edge processes. `proxy` cuts clients off.
mod edge;
mod evidence;
pub(crate) mod fault_injection;
mod health;
mod histories;
mod probe;
mod proxy;
mod recovery;
mod report;
mod site;
mod steering;
mod street;
mod subscriber;
mod trial;
mod witness;

use std::time::Duration;

use anyhow::bail;
use kvarter_api::Client;
use kvarter_api::v1::Device;
use kvarter_bench::LoadPlan;
use kvarter_local::Fleet;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::check::{Violation, Violations};
use crate::fault::Victims;
pub(crate) use edge::{EdgeDrill, EdgeReport, EdgeRound};
use fault_injection::{Fault, FaultInjection};
use health::Health;
use histories::compare_histories;
use probe::Probe;
pub(crate) use recovery::{Recovery, RecoveryReport};
pub(crate) use report::DrillReport;
use report::StrikeRecord;
use subscriber::Subscriber;
use trial::{Findings, try_under_load};
pub(crate) use witness::witness;

/// Maximum wait for the end of an outage, and for an affected node to be back and up to date.
const RECOVERY_MAX: Duration = Duration::from_secs(120);
/// Maximum wait for missing acknowledgements when the load stops.
const DRAIN_MAX: Duration = Duration::from_secs(60);
/// Minimum number of the load's acknowledgements between two faults.
const ACKNOWLEDGED_MIN: u64 = 1_000;

/// A fault that is injected repeatedly under load.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Drill {
    pub(crate) name: &'static str,
    /// How the fault is caused, in words.
    pub(crate) how: &'static str,
    pub(crate) fault: &'static dyn Fault,
    pub(crate) victims: Victims,
    /// At least 1; [`Victims::strikes_per_round`] is the number of faults per round.
    pub(crate) rounds: u32,
    /// Duration of each fault; zero for one that ends on its own.
    pub(crate) time: Duration,
}

/// What the fault injections of a drill need.
#[derive(Clone, Copy)]
struct Context<'a> {
    client: &'a Client,
    fleet: &'a Fleet,
    health: &'a Health<'a>,
    /// Must follow devices before a fault injection reports readings for them.
    subscriber: &'a Subscriber,
}

impl Drill {
    /// Runs the drill against the cluster of `client`, whose processes are `fleet`, under `load`.
    ///
    /// Fails only if it cannot begin; anything that goes wrong after the first fault is in the report.
    pub(crate) async fn run(&self, client: &Client, fleet: &Fleet, load: LoadPlan) -> anyhow::Result<DrillReport> {
        let health = Health::new(client, fleet)?;
        let mut strikes = Vec::new();
        let striking = async |probe: &mut Probe, acknowledged, subscriber: &Subscriber, findings: &mut Findings| {
            let ctx = Context { client, fleet, health: &health, subscriber };
            self.strike(ctx, probe, acknowledged, &mut strikes, findings).await
        };
        let mut trial = Box::pin(try_under_load(client, &health, load, self.time, striking)).await?;
        if self.fault.concerns_history() {
            tracing::info!("comparing the histories");
            let compared = Box::pin(compare_histories(client, &health, &trial.ledgers)).await;
            let (told, found) = compared.unwrap_or_else(|error| {
                let mut found = Violations::default();
                found.broken(format!("{error:#}"));
                (0, found)
            });
            trial.checked.told = told;
            trial.verdict.insert("history", found);
        }
        let expected = self.rounds as usize * self.victims.strikes_per_round(health.nodes());
        Ok(DrillReport::new(expected, strikes, trial))
    }

    async fn strike(
        &self,
        ctx: Context<'_>,
        probe: &mut Probe,
        mut acknowledged: watch::Receiver<u64>,
        strikes: &mut Vec<StrikeRecord>,
        findings: &mut Findings,
    ) -> anyhow::Result<()> {
        let Context { fleet, health, .. } = ctx;
        let nodes: Vec<u64> = fleet.nodes()?.iter().map(|node| node.id).collect();
        for round in 1..=self.rounds {
            for turn in 0..self.victims.strikes_per_round(nodes.len()) {
                health.wait_until_whole(RECOVERY_MAX).await?;
                health.wait_until_in_step(RECOVERY_MAX).await?;
                wait_until_loaded(&mut acknowledged).await?;
                // The probe must work before the fault, so that later outages are caused by the fault.
                probe.measure(RECOVERY_MAX).await?;
                let leaders = health.leaders().await?;
                let victims = self.victims.choose(turn, &nodes, &leaders);
                let strike = FaultInjection::make(self, round, ctx, &victims).await?;
                let (outage, aftermath) = tokio::join!(probe.measure(RECOVERY_MAX), Box::pin(strike.undo()));
                let (outage, mut aftermath) = (outage?, aftermath?);
                findings.violations.append(std::mem::take(&mut aftermath.violations));
                findings.ledgers.append(&mut aftermath.ledgers);
                let record = StrikeRecord::new(round, victims, &leaders, &outage, aftermath);
                let StrikeRecord { nodes, outage_ms, taken_over_ms, slowest_shard, shards_led, .. } = &record;
                tracing::info!(round, ?nodes, shards_led, outage_ms, taken_over_ms, slowest_shard, "struck");
                strikes.push(record);
                if let Some((shard, waited)) = outage.not_serving() {
                    findings.availability.add(Violation::ShardNotServing { shard, waited_s: waited.as_secs() });
                    return Ok(());
                }
            }
        }
        health.wait_until_whole(RECOVERY_MAX).await.map(drop)
    }
}

/// Waits until the load has received new acknowledgements. A fault just after the last one would find nothing to lose.
async fn wait_until_loaded(acknowledged: &mut watch::Receiver<u64>) -> anyhow::Result<()> {
    let goal = *acknowledged.borrow() + ACKNOWLEDGED_MIN;
    match timeout(RECOVERY_MAX, acknowledged.wait_for(|now| *now >= goal)).await {
        Ok(Ok(_reached)) => Ok(()),
        Ok(Err(_)) | Err(_) => bail!("the load did not get {ACKNOWLEDGED_MIN} acknowledgements in {RECOVERY_MAX:?}"),
    }
}

fn device(name: &str, kind: &str) -> Device {
    Device { name: name.to_owned(), kind: kind.to_owned(), ..Device::default() }
}

/// Microseconds since 1970.
pub(crate) fn micros(time: &prost_types::Timestamp) -> i64 {
    time.seconds.saturating_mul(1_000_000).saturating_add(i64::from(time.nanos / 1_000))
}
