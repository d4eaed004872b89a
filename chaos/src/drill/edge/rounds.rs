//! The faults of the drill `edge`, and the operator who holds the pump during them.
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::ValueEnum;
use kvarter_api::v1::{PatchDesiredRequest, Priority, Value};
use kvarter_api::{Client, DeviceName};
use kvarter_local::Signal;
use kvarter_simulator::setting;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::EdgeReport;
use super::devices::{PUMP, Pump, SPEED, Sensors};
use super::servers::{NAMES, PART, Servers};
use crate::check::{Ending, HoldEnd, PartMove, PlantHistory, check_edge};
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::drill::report::millis;
use crate::drill::site::Site;

/// The time for which each order holds the pump. The slowest move that is allowed fits into it.
const HOLD: Duration = Duration::from_secs(30);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);
/// A gateway that knows of no renewal hands a device back at most 4 s after its hold, so these faults last longer.
const LONG_FAULT: Duration = Duration::from_secs(36);
/// A former holder that reaches only the broker would end holds within this time, unless it finds its successor there.
const BROKER_ONLY: Duration = Duration::from_secs(45);
/// Time after a repair for a former holder to do harm.
const SETTLING: Duration = Duration::from_secs(3);
/// Each further order is for one more.
const FIRST_SPEED: f64 = 10.0;

/// What happens to the edge process that holds the part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EdgeRound {
    /// SIGKILL
    Kill,
    /// It reaches neither the cluster nor the broker, for longer than a hold
    CutOff,
    /// It reaches only the broker, for longer than a hold
    CutOffCluster,
    /// SIGSTOP, and SIGCONT after more than a hold
    Freeze,
    /// SIGTERM
    Stop,
    /// All nodes are killed, and start again when the hold has ended
    ClusterDown,
}

impl EdgeRound {
    fn name(self) -> String {
        self.to_possible_value().expect("no round is hidden").get_name().to_owned()
    }
}

pub(super) struct EdgeTown<'a> {
    pub(super) site: &'a mut Site,
    pub(super) servers: &'a mut Servers,
    pub(super) client: &'a Client,
    pub(super) sensors: &'a Sensors,
    pub(super) pump: &'a Pump,
    pub(super) report: &'a mut EdgeReport,
}

impl EdgeTown<'_> {
    /// Runs the `chosen` rounds, or all if there are none, and checks the moves and the pump.
    pub(super) async fn run(mut self, chosen: &[EdgeRound]) -> anyhow::Result<()> {
        let ended = Box::pin(self.run_rounds(chosen)).await;
        let end = ended.as_ref().ok().copied().flatten();
        let pump = PlantHistory { device: PUMP.to_owned(), end, orders: self.pump.orders(), ..PlantHistory::default() };
        if let Some((end, handed_back)) = end.zip(pump.handed_back()) {
            self.report.hand_back_ms = Some(millis(handed_back.saturating_sub(end.earliest)));
        }
        self.report.violations.append(check_edge(&self.report.moves, &pump));
        ended.map(drop)
    }

    /// Returns the end of the hold, if it was allowed to expire.
    async fn run_rounds(&mut self, chosen: &[EdgeRound]) -> anyhow::Result<Option<HoldEnd>> {
        let rounds = EdgeRound::value_variants().iter().copied();
        let rounds: Vec<_> = rounds.filter(|round| chosen.is_empty() || chosen.contains(round)).collect();
        let (speed, wanted) = watch::channel(FIRST_SPEED);
        let renewing = renew(self.client, wanted);
        let (last_speed, ()) = tokio::try_join!(Box::pin(self.move_in_turn(&rounds, speed)), Box::pin(renewing))?;
        if !rounds.contains(&EdgeRound::ClusterDown) {
            return Ok(None);
        }
        Box::pin(self.lose_cluster(last_speed + 1.0)).await.map(Some).context("in the round cluster-down")
    }

    /// Returns the last speed.
    async fn move_in_turn(&mut self, rounds: &[EdgeRound], speed: watch::Sender<f64>) -> anyhow::Result<f64> {
        self.sensors.wait_for_new_reading(self.client).await?;
        self.pump.wait_for(Some(FIRST_SPEED), HOLD).await?;
        for round in rounds.iter().copied().filter(|round| *round != EdgeRound::ClusterDown) {
            let moved =
                self.move_part(round, &speed).await.with_context(|| format!("in the round {}", round.name()))?;
            tracing::info!(to = moved.to, moved.reading_ms, moved.order_ms, moved.releases, "the part has moved");
            self.report.moves.push(moved);
        }
        let last_speed = *speed.borrow();
        Ok(last_speed)
    }

    async fn move_part(&mut self, round: EdgeRound, speed: &watch::Sender<f64>) -> anyhow::Result<PartMove> {
        let from = self.settled_holder().await?;
        tracing::info!(round = round.name(), server = from, "begins");
        let earlier_releases = self.pump.releases();
        let begin = Instant::now();
        self.strike(round, &from).await?;
        self.sensors.wait_for_new_reading(self.client).await?;
        let reading_ms = millis(begin.elapsed());
        let order_after_move = self.raise(speed).await?;

        self.repair(round, &from, begin + LONG_FAULT).await?;
        let to = self.settled_holder().await?;
        sleep(SETTLING).await;
        let order_ms = millis(order_after_move.max(self.raise(speed).await?));
        let releases = self.pump.releases() - earlier_releases;
        Ok(PartMove { round: round.name(), from, to, reading_ms, order_ms, releases })
    }

    async fn strike(&mut self, round: EdgeRound, server: &str) -> anyhow::Result<()> {
        let server = self.servers.named(server)?;
        match round {
            EdgeRound::Kill => server.kill().await?,
            EdgeRound::CutOff => server.cut_off(),
            EdgeRound::CutOffCluster => server.cut_off_from_cluster(),
            EdgeRound::Freeze => server.signal(Signal::STOP)?,
            EdgeRound::Stop => server.stop().await?,
            EdgeRound::ClusterDown => unreachable!("it moves no part"),
        }
        Ok(())
    }

    /// A process that has ended starts at once. Other faults last until `end`.
    async fn repair(&mut self, round: EdgeRound, server: &str, end: Instant) -> anyhow::Result<()> {
        let server = self.servers.named(server)?;
        if matches!(round, EdgeRound::Kill | EdgeRound::Stop) {
            return server.start(self.site);
        }
        sleep_until(end).await;
        if round == EdgeRound::Freeze {
            return server.signal(Signal::CONT);
        }
        if round == EdgeRound::CutOff {
            // The worse order: it can reach the pump before the cluster can notify it of its successor.
            server.reconnect_to_broker();
            sleep(BROKER_ONLY).await;
        }
        server.reconnect_to_cluster();
        Ok(())
    }

    /// Orders a higher speed, and returns the time until the pump obeys it.
    async fn raise(&self, speed: &watch::Sender<f64>) -> anyhow::Result<Duration> {
        let begin = Instant::now();
        let higher = *speed.borrow() + 1.0;
        speed.send_replace(higher);
        self.pump.wait_for(Some(higher), HOLD).await?;
        Ok(begin.elapsed())
    }

    /// The server that runs the part, once all others stand by.
    async fn settled_holder(&self) -> anyhow::Result<String> {
        let name = DeviceName::new("city", &format!("part-{PART}"))?;
        let check = async || {
            let twin = self.client.twin(&name, Duration::ZERO).await?.twin.context("the answer has no twin")?;
            let text = |attribute: &str| twin.value(attribute).and_then(Value::text).unwrap_or_default().to_owned();
            let [status, holder, standby] = ["status", "server", "standby"].map(text);
            let has_all = NAMES.iter().all(|name| (holder == *name) != standby.contains(*name));
            ensure!(status == "running" && has_all, "the part is {status} on `{holder}`, and `{standby}` stand by");
            Ok(holder)
        };
        until(RECOVERY_MAX, check).await
    }

    /// Gives a last order, and keeps the cluster down until that has ended at the pump.
    async fn lose_cluster(&mut self, speed: f64) -> anyhow::Result<HoldEnd> {
        let holder = self.settled_holder().await?;
        tracing::info!(round = EdgeRound::ClusterDown.name(), server = holder, "begins");
        let earliest = self.pump.begin.elapsed() + HOLD;
        hold(self.client, speed).await?;
        let latest = self.pump.begin.elapsed() + HOLD;
        self.pump.wait_for(Some(speed), HOLD).await?;
        self.site.stop().await?;
        // The checker names a pump that is not handed back.
        drop(self.pump.wait_for(None, 2 * HOLD).await);

        self.servers.start_cluster(self.site).await?;
        self.sensors.wait_for_new_reading(self.client).await?;
        sleep(SETTLING).await;
        Ok(HoldEnd { ending: Ending::Expiry, earliest, latest })
    }
}

/// Holds the pump at the `wanted` speed, until that channel is closed.
async fn renew(client: &Client, mut wanted: watch::Receiver<f64>) -> anyhow::Result<()> {
    loop {
        let speed = *wanted.borrow_and_update();
        hold(client, speed).await?;
        if let Ok(Err(_closed)) = timeout(RENEWAL_INTERVAL, wanted.changed()).await {
            return Ok(());
        }
    }
}

async fn hold(client: &Client, speed: f64) -> anyhow::Result<()> {
    let request = PatchDesiredRequest {
        priority: Priority::Operator.into(),
        hold_time: Some(HOLD.try_into()?),
        ..setting(PUMP, [(SPEED, speed.into())])
    };
    let patched = until(HOLD, async || Ok(client.patch_desired(request.clone()).await?)).await;
    patched.map(drop).context("the cluster takes no order for the pump")
}
