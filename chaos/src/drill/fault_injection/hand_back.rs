//! Holds end in every way just before and during a fault, and their devices must return to their local control.
//!
//! Each round has new pumps in a shard that the struck node leads, and the next [`Disturbance`]. `holds` takes the pumps
//! and lets them go through the public API, and `plants` is their gateway and their controllers. `connector` has as
//! many pumps again behind the real connector of each fieldbus. `on_site` is a person who takes one more pump over.
mod bacnet;
mod connector;
mod holds;
mod modbus;
mod on_site;
mod opcua;
mod plants;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use futures::future::try_join_all;
use kvarter_api::DeviceName;
use kvarter_local::{LocalCluster, NodeProcess};
use kvarter_simulator::wall_clock;
use tokio::time::{Instant, sleep, sleep_until};

use self::bacnet::BacnetPumps;
use self::connector::{ConnectorPlants, Fieldbus, WATCHDOG, program_of};
use self::holds::{Hold, Holder};
use self::modbus::ModbusPumps;
use self::on_site::PersonOnSite;
use self::opcua::OpcUaPumps;
use self::plants::Plants;
use super::partition::Partition;
use super::pause::Pause;
use super::{Fault, FaultInjection, FaultOutcome};
use crate::check::{Ending, HoldEnd, PlantHistory, PlantOrder, check_hand_back, check_watchdogs};
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;
use crate::stage::CutOff;
use crate::target::Need;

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
/// For a last feed that is on its way when the connector is killed.
const WATCHDOG_MARGIN: Duration = Duration::from_secs(1);
/// The load's districts, of which each shard has some.
const DISTRICT_PREFIX: &str = "districts/drill-";

#[derive(Debug)]
pub(crate) struct HandBack;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Disturbance {
    LeaderKilled,
    /// Not the connectors, which follow leaders past any proxy.
    GatewayCutOff,
    /// From the other nodes. Without a stage, it is paused instead.
    LeaderCutOff,
    /// The connectors too, with SIGKILL.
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
    fn metric_name(self) -> &'static str {
        match self {
            Self::LeaderKilled => "leader killed: slowest hand-back s",
            Self::GatewayCutOff => "gateway cut off: slowest hand-back s",
            Self::LeaderCutOff => "leader cut off or paused: slowest hand-back s",
            Self::GatewayRestarted => "gateway restarted: slowest hand-back s",
            Self::AllKilled => "all nodes killed: slowest hand-back s",
        }
    }
}

/// The pumps of one round, and their gateways.
struct Pumps {
    grpc: Plants,
    connectors: Vec<ConnectorPlants>,
}

/// When the gateways were disturbed.
struct Outage {
    /// From then on, they could reach a majority of the nodes.
    reachable: Instant,
    /// The connectors were dead.
    dead: Option<Range<Instant>>,
}

#[async_trait(?Send)]
impl Fault for HandBack {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let disturbance = Disturbance::of_round(injection.step.round);
        let district = district_of_victim(injection).await?;
        let run = format!("{:x}", wall_clock().as_millisecond());
        let begin = Instant::now();
        let mut holds = plan(&format!("{district}/devices/pump-{run}"))?;
        let names: Vec<_> = holds.iter().map(|hold| hold.pump.clone()).collect();
        let pumps_per_gateway = holds.len();
        let mut person = PersonOnSite::new(injection.ctx.client, &run)?;
        let mut connectors = Vec::new();
        for fieldbus in fieldbuses(injection.ctx.cluster()).await? {
            let mut own = plan(&format!("{district}/devices/{}-{run}", fieldbus.name()))?;
            connectors.push(ConnectorPlants::prepare(fieldbus, injection.ctx.cluster(), &run, &mut own, begin).await?);
            holds.append(&mut own);
        }
        let visited = connectors.len();
        let modbus = Box::new(ModbusPumps::default());
        let of_person = std::slice::from_mut(&mut person.hold);
        connectors.push(ConnectorPlants::prepare(modbus, injection.ctx.cluster(), &run, of_person, begin).await?);
        let all_holds = [holds.clone(), vec![person.hold.clone()]].concat();
        let holder = Holder::prepare(injection.ctx.client, &all_holds).await?;
        try_join_all(connectors.iter().map(|connector| connector.bind(injection.ctx.client))).await?;
        connectors.iter_mut().try_for_each(ConnectorPlants::start)?;
        let mut pumps = Pumps { grpc: Plants::connect(injection.ctx.client, names, begin).await?, connectors };
        pumps.grpc.report_standstill(&holds[0].pump).await?;
        try_join_all(pumps.connectors.iter_mut().map(ConnectorPlants::wait_until_polled)).await?;

        holder.take(&person.hold).await?;
        person.intervene(&pumps.connectors[visited]).await?;
        try_join_all(holds.iter().map(|hold| holder.take(hold))).await?;
        let is_taken_now = |hold: &Hold| hold.speed.is_some() && hold.ending != Some(Ending::Expiry);
        pumps.wait_until_taken_are(&holds, is_taken_now).await;
        let first_end = Instant::now() + LEAD;
        let ending = try_join_all(holds.iter().map(|hold| end(&holder, hold, first_end + hold.delay, begin)));
        let disturbing = async {
            sleep_until(first_end + FAULT_DELAY).await;
            disturb(injection, disturbance, &mut pumps).await
        };
        let (ends, outage) = tokio::try_join!(ending, disturbing)?;
        injection.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
        pumps.wait_until_taken_are(&holds, |hold| hold.speed.is_some() && hold.ending.is_none()).await;
        holder.wait_until_confirmed(&holds, WAIT_MAX).await;
        sleep(SETTLING).await;
        let of_visit = person.leave(&pumps.connectors[visited]).await?;

        let mut histories = Vec::new();
        for (hold, end) in holds.iter().zip(ends) {
            let is_release_pending = holder.is_release_pending(&hold.pump).await?;
            let (device, orders) = (hold.pump.short(), pumps.orders(&hold.pump)?);
            histories.push(PlantHistory { device, held: hold.speed, end, orders, is_release_pending });
        }
        pumps.grpc.stop().await?;
        pumps.kill_connectors().await?;
        holder.retire(&all_holds).await?;
        try_join_all(pumps.connectors.iter().map(|connector| holder.retire_twin(&connector.twin))).await?;

        let (by_grpc, by_connectors) = histories.split_at(pumps_per_gateway);
        let reachable = outage.reachable - begin;
        let mut violations = check_hand_back(by_grpc, reachable, outage.dead.is_none());
        violations.append(match outage.dead {
            Some(dead) => check_watchdogs(by_connectors, &(dead.start - begin..dead.end - begin)),
            None => check_hand_back(by_connectors, reachable, true),
        });
        violations.append(of_visit);
        let of_connectors = pumps.connectors[..visited].iter().map(|connector| connector.fieldbus.metric_name());
        let metric_names = std::iter::once(disturbance.metric_name()).chain(of_connectors);
        let times = histories.chunks(pumps_per_gateway).map(|of_gateway| slowest(of_gateway).as_secs_f64());
        let metrics = metric_names.zip(times).collect();
        Ok(FaultOutcome { acts: histories.len() as u64, metrics, violations, ..FaultOutcome::default() })
    }
}

/// The protocols whose pumps can be started on this machine.
async fn fieldbuses(cluster: &LocalCluster) -> anyhow::Result<Vec<Box<dyn Fieldbus>>> {
    let mut all: Vec<Box<dyn Fieldbus>> = vec![Box::new(ModbusPumps::default())];
    if kvarter_peers::is_installed() {
        all.push(Box::new(BacnetPumps::start()?));
        if let Some(pumps) = OpcUaPumps::start(&program_of(cluster)?).await? {
            all.push(Box::new(pumps));
        }
    } else {
        tracing::warn!("only the Modbus connector takes part in the drill: `.ci/peers` installs the other plants");
    }
    Ok(all)
}

impl Pumps {
    fn orders(&self, pump: &DeviceName) -> anyhow::Result<Vec<PlantOrder>> {
        let by_connector = self.connectors.iter().find_map(|connector| connector.orders(pump));
        by_connector.unwrap_or_else(|| Ok(self.grpc.orders(pump)))
    }

    async fn kill_connectors(&mut self) -> anyhow::Result<()> {
        try_join_all(self.connectors.iter_mut().map(ConnectorPlants::kill)).await.map(drop)
    }

    /// Waits until exactly these pumps are under remote control, or gives up. The checker names those that are not.
    async fn wait_until_taken_are(&self, holds: &[Hold], is_meant: impl Fn(&Hold) -> bool) {
        let check = async || {
            for hold in holds {
                let is_taken = self.orders(&hold.pump)?.last().is_some_and(|last| last.value.is_some());
                ensure!(is_taken == is_meant(hold), "a pump lacks its order");
            }
            Ok(())
        };
        drop(until(WAIT_MAX, check).await);
    }
}

async fn district_of_victim(injection: &FaultInjection<'_>) -> anyhow::Result<String> {
    let check = async || {
        let status = injection.ctx.client.cluster_status().await?;
        let is_struck = |leader: u64| injection.struck.iter().any(|node| node.id == leader);
        let is_led = |shard: u32| status.shards.iter().any(|it| it.shard == shard && it.leader.is_some_and(is_struck));
        let district = status.districts.iter().find(|it| it.name.starts_with(DISTRICT_PREFIX) && is_led(it.shard));
        Ok(district.context("the struck node leads no district of the load")?.name.clone())
    };
    until(RECOVERY_MAX, check).await
}

/// The first hold tells a pump that stands still to stay so. The name of each pump is `prefix` and a number.
fn plan(prefix: &str) -> anyhow::Result<Vec<Hold>> {
    let mut cases =
        vec![(Some(0.0), None, Duration::ZERO), (Some(55.0), None, Duration::ZERO), (None, None, Duration::ZERO)];
    for (speed, delay) in [(70.0, Duration::ZERO), (90.0, SECOND_DELAY)] {
        cases.extend(Ending::ALL.map(|ending| (Some(speed), Some(ending), delay)));
    }
    let mut holds = Vec::new();
    for (number, (speed, ending, delay)) in cases.into_iter().enumerate() {
        let pump: DeviceName = format!("{prefix}-{number}").parse()?;
        let service = format!("{pump}-control").parse()?;
        holds.push(Hold { pump, properties: BTreeMap::new(), service, speed, ending, delay });
    }
    Ok(holds)
}

/// Ends a hold at `time`, or as soon after it as the cluster allows.
async fn end(holder: &Holder<'_>, hold: &Hold, time: Instant, begin: Instant) -> anyhow::Result<Option<HoldEnd>> {
    let Some(ending) = hold.ending else { return Ok(None) };
    let latest = holder.end(hold, ending, time).await?;
    Ok(Some(HoldEnd { ending, earliest: time - begin, latest: latest - begin }))
}

async fn disturb(
    injection: &FaultInjection<'_>,
    disturbance: Disturbance,
    pumps: &mut Pumps,
) -> anyhow::Result<Outage> {
    let mut outage = Outage { reachable: Instant::now(), dead: None };
    match disturbance {
        Disturbance::LeaderKilled => kill(injection, &injection.struck).await?,
        Disturbance::LeaderCutOff => {
            let partition = Partition(CutOff::Peers);
            let has_links = injection.ctx.target.lacks(Need::Links).await?.is_none();
            let fault: &dyn Fault = if has_links { &partition } else { &Pause };
            strike(injection, fault).await?;
        }
        Disturbance::GatewayCutOff => {
            pumps.grpc.cut_off(injection.step.duration).await;
            outage.reachable = Instant::now();
        }
        Disturbance::GatewayRestarted => {
            pumps.grpc.stop().await?;
            pumps.kill_connectors().await?;
            let killed = Instant::now();
            sleep(injection.step.duration.max(WATCHDOG + WATCHDOG_MARGIN)).await;
            outage.dead = Some(killed..Instant::now());
            pumps.connectors.iter_mut().try_for_each(ConnectorPlants::start)?;
            pumps.grpc.start().await?;
            outage.reachable = Instant::now();
        }
        Disturbance::AllKilled => {
            kill(injection, &injection.ctx.cluster().nodes()?).await?;
            injection.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
            outage.reachable = Instant::now();
        }
    }
    Ok(outage)
}

/// Causes the fault of another drill, and undoes it.
async fn strike(injection: &FaultInjection<'_>, fault: &dyn Fault) -> anyhow::Result<()> {
    fault.begin(injection).await?;
    fault.outlast(injection).await?;
    injection.undo().await
}

/// `processes` includes those of the victims.
async fn kill(injection: &FaultInjection<'_>, processes: &[NodeProcess]) -> anyhow::Result<()> {
    processes.iter().try_for_each(NodeProcess::kill)?;
    injection.wait_until_gone().await
}

/// From the earliest time at which a hold may have ended.
fn slowest(histories: &[PlantHistory]) -> Duration {
    let taken = |plant: &PlantHistory| Some(plant.handed_back()?.saturating_sub(plant.end?.earliest));
    histories.iter().filter_map(taken).max().unwrap_or_default()
}
