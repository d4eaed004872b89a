//! The drill `edge`: the server that runs an MQTT connector fails in every way, under load (promise 16).
//!
//! Start at [`EdgeDrill::run`]. `servers` has the broker and the edge processes, `devices` the sensors and the pump, and
//! `rounds` the faults. The cluster is in a [`Site`].
mod devices;
mod rounds;
mod servers;

use std::fmt;

use anyhow::ensure;
use kvarter_api::Client;
use kvarter_bench::{Ledger, drill_districts};
use kvarter_simulator::wall_clock;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use self::devices::{Pump, Sensors};
pub(crate) use self::rounds::EdgeRound;
use self::rounds::EdgeTown;
use self::servers::{Broker, Servers};
use super::DRAIN_MAX;
use super::evidence::observe_twins;
use super::health::{Health, until};
use super::histories::compare_histories;
use super::probe::Probe;
use super::site::Site;
use super::steering::Run;
use super::subscriber::Subscriber;
use crate::check::{PartMove, Violations, check_twins};

/// A drill with fewer messages fails. The shortest round has more.
const READINGS_MIN: u64 = 200;
/// Readings that a holder had sent when it was frozen may reach the cluster after it has woken. A holder that writes
/// without its lease would repeat hundreds.
const LATE_REPEATS_MAX: u32 = 10;

pub(crate) struct EdgeDrill {
    site: Site,
    report: EdgeReport,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct EdgeReport {
    pub(crate) is_passed: bool,
    pub(crate) moves: Vec<PartMove>,
    /// While the cluster was down: from the end of the hold until the pump was under local control.
    #[serde(skip_serializing_if = "Option::is_none")]
    hand_back_ms: Option<u64>,
    /// Messages that the broker has acknowledged, and that were compared with the feed.
    pub(crate) readings: u64,
    /// Their values in the histories of all replicas.
    #[serde(rename = "told")]
    pub(crate) history_values: u64,
    pub(crate) violations: Violations,
}

impl EdgeDrill {
    /// What this machine lacks for the drill; `None` if nothing.
    pub(crate) fn unable() -> Option<String> {
        Broker::program().is_none().then(|| "mosquitto is not installed".to_owned())
    }

    /// Runs the `chosen` rounds, or all if there are none. Fails only if it cannot begin. A drill that does not pass
    /// leaves its directory, with the logs.
    pub(crate) async fn run(chosen: &[EdgeRound]) -> anyhow::Result<EdgeReport> {
        let mut drill = Self { site: Site::create("edge")?, report: EdgeReport::default() };
        let ended = Box::pin(drill.run_under_load(chosen)).await;
        let Self { mut site, mut report } = drill;
        for error in [ended, site.stop().await].into_iter().filter_map(Result::err) {
            report.violations.broken(format!("the drill was aborted: {error:#}"));
        }
        report.is_passed = report.violations.count == 0;
        if !report.is_passed {
            tracing::warn!(directory = %site.keep().display(), "the town's files are kept");
        }
        Ok(report)
    }

    async fn run_under_load(&mut self, chosen: &[EdgeRound]) -> anyhow::Result<()> {
        let broker = Broker::start(&self.site).await?;
        let (mut servers, client) = Box::pin(Servers::start(&mut self.site, &broker)).await?;
        let sensors = Sensors::new();
        let pump = Pump::new();
        let run = Run::new(wall_clock().as_microsecond());
        let subscriber = Subscriber::open_for_broker(&client, run, LATE_REPEATS_MAX).await?;
        subscriber.follow(vec![sensors.turns()]).await;

        let Self { site, report } = &mut *self;
        let town = EdgeTown { site, servers: &mut servers, client: &client, sensors: &sensors, pump: &pump, report };
        let stop_load = CancellationToken::new();
        let rounds = async {
            let _stops_load = stop_load.clone().drop_guard();
            town.run(chosen).await
        };
        let loaded_rounds = async {
            // The broker keeps nothing for the connector before that has subscribed.
            pump.wait_until_registered(&client).await?;
            tokio::try_join!(sensors.run(&broker.url, &stop_load), Box::pin(rounds)).map(drop)
        };
        tokio::select! {
            Err(error) = pump.run(&broker.url) => return Err(error.context("the pump has failed")),
            ended = Box::pin(loaded_rounds) => ended?,
        }
        Box::pin(self.examine(&client, subscriber, &[sensors.into_ledger()])).await
    }

    /// Compares the messages with the feed, and with the history of each node.
    async fn examine(&mut self, client: &Client, subscriber: Subscriber, ledgers: &[Ledger]) -> anyhow::Result<()> {
        tracing::info!("comparing the messages with the feed and the histories");
        let have_arrived = async || {
            ensure!(check_twins(ledgers, &observe_twins(client).await?).count == 0, "a twin lacks its last reading");
            Ok(())
        };
        // The checkers name what has not arrived.
        drop(until(DRAIN_MAX, have_arrived).await);

        let probe = Probe::start(client, &drill_districts(client).await?, &subscriber).await?;
        let (ends, _) = probe.finish().await?;
        let shards = ends.len() as u64;
        let read = subscriber.finish(ends).await;
        self.report.violations.append(read.failure());
        self.report.violations.append(read.feed.conclude(ledgers, READINGS_MIN, shards));
        self.report.readings = ledgers.iter().map(Ledger::accepted_count).sum();

        let health = Health::new(client, &self.site.cluster())?;
        let (history_values, found) = compare_histories(client, &health, ledgers).await?;
        self.report.violations.append(found);
        self.report.history_values = history_values;
        Ok(())
    }
}

impl fmt::Display for EdgeReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "round             from  to    first new reading ms  order ms  releases")?;
        for PartMove { round, from, to, reading_ms, order_ms, releases } in &self.moves {
            writeln!(f, "{round:<18}{from:<6}{to:<6}{reading_ms:>20}{order_ms:>10}{releases:>10}")?;
        }
        if let Some(hand_back_ms) = self.hand_back_ms {
            writeln!(f, "cluster-down: the pump was handed back {hand_back_ms} ms after the end of its hold")?;
        }
        writeln!(f, "\nchecked: {} acknowledged messages, {} values in histories", self.readings, self.history_values)?;
        for violation in &self.violations.first {
            writeln!(f, "{violation}")?;
        }
        if self.is_passed { f.write_str("PASSED") } else { write!(f, "FAILED: {} violations", self.violations.count) }
    }
}
