//! Holds end in every way just before and during a fault, and their devices must return to their local control.
//!
//! Each round has new pumps in a shard that the struck node leads, and the next [`Disturbance`]. `holds` takes the pumps
//! and lets them go through the public API, and `plants` is their gateway and their controllers.
mod holds;
mod plants;

use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use futures::future::try_join_all;
use kvarter_api::DeviceName;
use kvarter_simulator::wall_clock;
use tokio::time::{Instant, sleep, sleep_until};

use self::holds::{Hold, Holder};
use self::plants::Plants;
use super::{Aftermath, Fault, FaultInjection, Kill, Partition, Pause};
use crate::check::{Ending, HoldEnd, PlantHistory, check_hand_back};
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::stage::CutOff;

/// From setting the holds that expire until the first holds end. Their pumps must be taken by then.
const LEAD: Duration = Duration::from_secs(5);
/// From then until the fault: the first releases are on their way, and no pump has carried one out.
const FAULT_DELAY: Duration = Duration::from_millis(300);
/// From then until the other holds end, in the middle of the fault.
const SECOND_DELAY: Duration = Duration::from_secs(2);
/// Maximum wait for the last release after the fault. The checker's limits are shorter.
const WAIT_MAX: Duration = Duration::from_secs(40);
/// The pumps are watched for this long after the last release, for values and releases that must not come.
const SETTLING: Duration = Duration::from_secs(5);
/// The load's districts, of which each shard has some.
const DISTRICT_PREFIX: &str = "districts/drill-";

#[derive(Debug)]
pub(crate) struct HandBack;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Disturbance {
    LeaderKilled,
    GatewayCutOff,
    /// From the other nodes. Without a stage, it is paused instead.
    LeaderCutOff,
    GatewayRestarted,
    AllKilled,
}

impl Disturbance {
    fn of_round(round: u32) -> Self {
        let all =
            [Self::LeaderKilled, Self::GatewayCutOff, Self::LeaderCutOff, Self::GatewayRestarted, Self::AllKilled];
        all[round.saturating_sub(1) as usize % all.len()]
    }

    /// Name of the longest time from the end of a hold to local control, seconds.
    fn figure(self) -> &'static str {
        match self {
            Self::LeaderKilled => "leader killed: slowest hand-back s",
            Self::GatewayCutOff => "gateway cut off: slowest hand-back s",
            Self::LeaderCutOff => "leader cut off or paused: slowest hand-back s",
            Self::GatewayRestarted => "gateway restarted: slowest hand-back s",
            Self::AllKilled => "all nodes killed: slowest hand-back s",
        }
    }
}

#[async_trait(?Send)]
impl Fault for HandBack {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<Aftermath> {
        let disturbance = Disturbance::of_round(injection.round);
        let holds = plan(&district_of_victim(injection).await?)?;
        let holder = Holder::prepare(injection.ctx.client, &holds).await?;
        let begin = Instant::now();
        let plants = Plants::connect(injection.ctx.client, holds.iter().map(|hold| hold.pump.clone()).collect(), begin);
        let mut plants = plants.await?;
        plants.report_standstill(&holds[0].pump).await?;

        try_join_all(holds.iter().map(|hold| holder.take(hold))).await?;
        let steered = || holds.iter().filter(|hold| hold.speed.is_some() && hold.ending != Some(Ending::Expiry));
        // The checker names a pump that is not taken.
        drop(plants.wait_until(WAIT_MAX, steered().map(|hold| &hold.pump).collect(), true).await);
        let first_end = Instant::now() + LEAD;
        let ending = try_join_all(holds.iter().map(|hold| end(&holder, hold, first_end + hold.delay, begin)));
        let disturbing = async {
            sleep_until(first_end + FAULT_DELAY).await;
            disturb(injection, disturbance, &mut plants).await
        };
        let (ends, reachable) = tokio::try_join!(ending, disturbing)?;
        injection.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
        let ended = holds.iter().filter(|hold| hold.ending.is_some()).map(|hold| &hold.pump);
        drop(plants.wait_until(WAIT_MAX, ended.collect(), false).await);
        sleep(SETTLING).await;

        let mut histories = Vec::new();
        for (hold, end) in holds.iter().zip(ends) {
            let is_release_pending = holder.is_release_pending(&hold.pump).await?;
            let (device, orders) = (hold.pump.short(), plants.orders(&hold.pump));
            histories.push(PlantHistory { device, held: hold.speed, end, orders, is_release_pending });
        }
        plants.stop().await?;
        holder.retire(&holds).await?;
        let has_gateway_run = disturbance != Disturbance::GatewayRestarted;
        Ok(Aftermath {
            acts: histories.len() as u64,
            figures: [(disturbance.figure(), slowest(&histories).as_secs_f64())].into(),
            violations: check_hand_back(&histories, reachable - begin, has_gateway_run),
            ..Aftermath::default()
        })
    }
}

async fn district_of_victim(injection: &FaultInjection<'_>) -> anyhow::Result<String> {
    let look = async || {
        let status = injection.ctx.client.cluster_status().await?;
        let is_struck = |leader: u64| injection.struck.iter().any(|node| node.id == leader);
        let is_led = |shard: u32| status.shards.iter().any(|it| it.shard == shard && it.leader.is_some_and(is_struck));
        let district = status.districts.iter().find(|it| it.name.starts_with(DISTRICT_PREFIX) && is_led(it.shard));
        Ok(district.context("the struck node leads no district of the load")?.name.clone())
    };
    until(RECOVERY_MAX, look).await
}

/// The first hold tells a pump that stands still to stay so.
fn plan(district: &str) -> anyhow::Result<Vec<Hold>> {
    let mut cases =
        vec![(Some(0.0), None, Duration::ZERO), (Some(55.0), None, Duration::ZERO), (None, None, Duration::ZERO)];
    for (speed, delay) in [(70.0, Duration::ZERO), (90.0, SECOND_DELAY)] {
        cases.extend(Ending::ALL.map(|ending| (Some(speed), Some(ending), delay)));
    }
    let run = wall_clock().as_millisecond();
    let mut holds = Vec::new();
    for (number, (speed, ending, delay)) in cases.into_iter().enumerate() {
        let pump: DeviceName = format!("{district}/devices/pump-{run:x}-{number}").parse()?;
        let service = format!("{pump}-control").parse()?;
        holds.push(Hold { pump, service, speed, ending, delay });
    }
    Ok(holds)
}

/// Ends a hold at `time`, or as soon after it as the cluster allows.
async fn end(holder: &Holder<'_>, hold: &Hold, time: Instant, begin: Instant) -> anyhow::Result<Option<HoldEnd>> {
    let Some(ending) = hold.ending else { return Ok(None) };
    let latest = holder.end(hold, ending, time).await?;
    Ok(Some(HoldEnd { ending, earliest: time - begin, latest: latest - begin }))
}

/// Returns from when on the gateway could reach a majority of the nodes.
async fn disturb(
    injection: &FaultInjection<'_>,
    disturbance: Disturbance,
    plants: &mut Plants,
) -> anyhow::Result<Instant> {
    let begin = Instant::now();
    match disturbance {
        Disturbance::LeaderKilled => strike(injection, &Kill).await.map(|()| begin),
        Disturbance::LeaderCutOff => {
            let partition = Partition(CutOff::Peers);
            let has_stage = partition.unable(injection.ctx.fleet)?.is_none();
            let fault: &dyn Fault = if has_stage { &partition } else { &Pause };
            strike(injection, fault).await.map(|()| begin)
        }
        Disturbance::GatewayCutOff => {
            plants.cut_off(injection.drill.time).await;
            Ok(Instant::now())
        }
        Disturbance::GatewayRestarted => {
            plants.stop().await?;
            sleep(injection.drill.time).await;
            plants.start().await?;
            Ok(Instant::now())
        }
        Disturbance::AllKilled => {
            let struck = injection.ctx.fleet.nodes()?;
            strike(&FaultInjection { struck, ..*injection }, &Kill).await?;
            injection.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
            Ok(Instant::now())
        }
    }
}

/// Causes the fault of another drill, and undoes it.
async fn strike(injection: &FaultInjection<'_>, fault: &dyn Fault) -> anyhow::Result<()> {
    injection.journal().note(injection.struck.iter().flat_map(|node| fault.undos(injection.round, node)))?;
    fault.begin(injection).await?;
    fault.outlast(injection).await?;
    injection.journal().heal().await.map(drop)
}

/// From the earliest time at which a hold may have ended.
fn slowest(histories: &[PlantHistory]) -> Duration {
    let taken = |plant: &PlantHistory| Some(plant.handed_back()?.saturating_sub(plant.end?.earliest));
    histories.iter().filter_map(taken).max().unwrap_or_default()
}
