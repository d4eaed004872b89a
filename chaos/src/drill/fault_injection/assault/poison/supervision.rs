//! A service and a device of one district panic. The supervision tree shows both, everything else goes on, and the
//! service recovers when the cause is gone.
//!
//! The service is `lighting`, which panics while one of its settings is the poison. `lighting` of another district in
//! the same shard and `parking-guidance` of the same district must keep processing readings, and the neighbours of the
//! device must keep executing commands.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use async_trait::async_trait;
use kvarter_api::v1::actor_status::State;
use kvarter_api::v1::{
    ActorStatus, CommandState, DesiredValue, PatchDesiredRequest, Priority, Reading, Value, reading,
};
use kvarter_api::{Client, DeviceName, GatewayEvents, GatewayOptions, GatewayStream, TwinSelection};
use kvarter_simulator::{open_attached, register, wall_clock};
use tokio::time::Instant;

use super::{Context, DISTRICT, FaultOutcome, Poisoned, WHOLESOME, check_ends, observe, unharmed};
use crate::drill::device;
use crate::drill::fault_injection::{Fault, FaultInjection};
use crate::drill::health::until;
use crate::drill::steering::{Manner, Run, Steering};
use crate::stage::POISON_NUMBER;

const SERVICE: &str = "districts/poison/devices/lighting";
const SETTING: &str = "minimumLevel";
const OTHER_SERVICE: &str = "districts/poison/devices/parking-guidance";
/// The devices of each district: name, kind, and the attribute that they report.
const DEVICES: [(&str, &str, &str); 2] =
    [("traffic", "traffic_flow_sensor", "intensity"), ("garage", "garage", "occupiedSpotNumber")];
/// Districts that are created at most to find one in the same shard.
const DISTRICTS_MAX: usize = 256;
/// Covers the minute between two attempts in quarantine, and two runs of the service for alarms.
const CHANGE_MAX: Duration = Duration::from_secs(150);

/// A setting that makes a service panic, and a reading that does the same to a device.
#[derive(Debug)]
pub(crate) struct Panics;

#[async_trait(?Send)]
impl Fault for Panics {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        unharmed(injection.ctx, Box::pin(administer(injection.ctx))).await
    }
}

async fn administer(ctx: Context<'_>) -> anyhow::Result<FaultOutcome> {
    let run = Run::new(wall_clock().as_microsecond());
    let leaders = ctx.health.leaderships().await?;
    let mut poisoned = Poisoned::open(ctx.client, &run).await?;
    let mut streets = Streets::open(ctx).await?;
    let others = [format!("{}/devices/lighting", streets.other_district), OTHER_SERVICE.to_owned()];
    streets.await_progress(&[SERVICE, &others[0], &others[1]]).await?;
    let neighbours =
        Steering::start(ctx.client, &[], &[DISTRICT.to_owned()], &run, Duration::ZERO, Manner::PROMPT).await?;
    let observed = observe(ctx, &run, &mut poisoned).await?;
    let mut outcome = FaultOutcome { violations: observed.violations, ..FaultOutcome::default() };

    set(ctx.client, Some(POISON_NUMBER)).await?;
    let isolated = check_isolation(&mut streets, &poisoned.name, &others, &mut outcome).await;
    let history = neighbours.finish().await;
    set(ctx.client, None).await?;
    let recovered = check_recovery(&mut streets, &mut outcome).await;
    poisoned.report(WHOLESOME).await?;

    let violations = &mut outcome.violations;
    for error in [isolated, recovered].into_iter().filter_map(Result::err) {
        violations.broken(format!("{error:#}"));
    }
    if let Some(failure) = history.failure {
        bail!("the stream of the neighbours' buildings ended: {failure}");
    }
    check_ends(&history.issued, CommandState::Succeeded, violations);
    violations.require("strikes", "commands to neighbours", history.issued.len() as u64, 100);
    ctx.check_same_leaders(&leaders, violations).await?;
    outcome.acts = history.issued.len() as u64;
    outcome.metrics.insert("device quarantined after s", observed.quarantined_after.as_secs_f64());
    Ok(outcome)
}

/// Waits until the tree has the service and the device in quarantine, and checks that the `others` go on meanwhile.
async fn check_isolation(
    streets: &mut Streets<'_>,
    device: &DeviceName,
    others: &[String; 2],
    outcome: &mut FaultOutcome,
) -> anyhow::Result<()> {
    let ctx = streets.ctx;
    let begin = Instant::now();
    let both_in_quarantine = async || {
        for name in [SERVICE, device.as_str()] {
            let found = actor(ctx, name).await?;
            ensure!(found.state() == State::Quarantined && found.restarts > 0, "not in quarantine: {found:?}");
        }
        Ok(())
    };
    streets.report_until(both_in_quarantine).await?;
    outcome.metrics.insert("service quarantined after s", begin.elapsed().as_secs_f64());

    let stuck_at = readings_processed(ctx.client, SERVICE).await?;
    streets.await_progress(&[&others[0], &others[1]]).await?;
    let has_alarm = async || {
        let failed = failed_services(ctx.client).await?;
        ensure!(failed == BTreeSet::from([short(SERVICE)?]), "these have the alarm `service_failed`: {failed:?}");
        Ok(())
    };
    streets.report_until(has_alarm).await?;
    for name in others {
        let found = actor(ctx, name).await?;
        ensure!(found.state() == State::Running && found.restarts == 0, "another service is affected: {found:?}");
    }
    ensure!(readings_processed(ctx.client, SERVICE).await? == stuck_at, "{SERVICE} took steps in quarantine");
    Ok(())
}

async fn check_recovery(streets: &mut Streets<'_>, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
    let ctx = streets.ctx;
    let begin = Instant::now();
    streets.await_progress(&[SERVICE]).await?;
    outcome.metrics.insert("service recovered after s", begin.elapsed().as_secs_f64());
    let is_well = async || {
        let found = actor(ctx, SERVICE).await?;
        ensure!(found.state() == State::Running, "the service has not recovered: {found:?}");
        let failed = failed_services(ctx.client).await?;
        ensure!(failed.is_empty(), "these still have the alarm `service_failed`: {failed:?}");
        Ok(())
    };
    streets.report_until(is_well).await
}

/// The sensors of two districts in one shard.
struct Streets<'a> {
    ctx: Context<'a>,
    /// `districts/{district}`
    other_district: String,
    stream: GatewayStream,
    events: GatewayEvents,
    /// The attribute of each device, by its alias.
    attributes: Vec<u32>,
    rounds: i64,
}

impl<'a> Streets<'a> {
    async fn open(ctx: Context<'a>) -> anyhow::Result<Self> {
        let other_district = district_in_same_shard(ctx.client).await?;
        let mut names = Vec::new();
        let mut attributes = Vec::new();
        for district in [DISTRICT, &other_district] {
            register(ctx.client, vec![device(&format!("{district}/devices/lamp"), "luminaire")]).await?;
            for (name, kind, attribute) in DEVICES {
                let name = format!("{district}/devices/{name}");
                register(ctx.client, vec![device(&name, kind)]).await?;
                let found = ctx.client.kind(kind).await?.attributes.into_iter().find(|it| it.name == attribute);
                attributes.push(found.with_context(|| format!("{kind} has no {attribute}"))?.number);
                names.push(name);
            }
        }
        let (stream, events, _) = open_attached(ctx.client, GatewayOptions::default(), &names).await?;
        Ok(Self { ctx, other_district, stream, events, attributes, rounds: 0 })
    }

    /// Sends a reading of each sensor before each attempt of `check`, until that succeeds.
    async fn report_until(&mut self, check: impl AsyncFn() -> anyhow::Result<()>) -> anyhow::Result<()> {
        let attempt = async || {
            self.rounds += 1;
            let observed_us = wall_clock().as_microsecond();
            // A value that never changes would count as frozen.
            let value = Some(reading::Value::Integer(10 + self.rounds % 2));
            let reading = |(alias, attribute)| Reading { alias, attribute, observed_us, value: value.clone() };
            self.stream.send((0..).zip(self.attributes.iter().copied()).map(reading).collect()).await?;
            // A stream whose events are not read processes no acknowledgements.
            while self.events.next_now().is_some() {}
            check().await
        };
        until(CHANGE_MAX, attempt).await
    }

    /// Waits until each service has committed a step with further readings.
    async fn await_progress(&mut self, services: &[&str]) -> anyhow::Result<()> {
        let client = self.ctx.client;
        for service in services {
            let before = until(CHANGE_MAX, async || readings_processed(client, service).await).await?;
            let has_progressed = async || {
                ensure!(readings_processed(client, service).await? > before, "{service} processes no readings");
                Ok(())
            };
            self.report_until(has_progressed).await?;
        }
        Ok(())
    }
}

/// Creates districts until one is in the shard of [`DISTRICT`], so that both share a reader and a supervisor.
async fn district_in_same_shard(client: &Client) -> anyhow::Result<String> {
    for number in 0..DISTRICTS_MAX {
        let district = format!("{DISTRICT}-{number}");
        register(client, vec![device(&format!("{district}/devices/lamp"), "luminaire")]).await?;
        let is_in_same_shard = async || {
            let districts = client.cluster_status().await?.districts;
            let shard = |name: &str| districts.iter().find(|it| it.name == name).context("a district is not known");
            Ok(shard(&district)?.shard == shard(DISTRICT)?.shard)
        };
        if until(CHANGE_MAX, is_in_same_shard).await? {
            return Ok(district);
        }
    }
    bail!("none of {DISTRICTS_MAX} new districts is in the shard of {DISTRICT}")
}

/// Sets or clears the service's setting.
async fn set(client: &Client, number: Option<f64>) -> anyhow::Result<()> {
    let attribute = SETTING.to_owned();
    let mut request =
        PatchDesiredRequest { name: SERVICE.to_owned(), priority: Priority::Operator.into(), ..Default::default() };
    match number {
        Some(number) => request.set.push(DesiredValue { attribute, value: Some(number.into()), ..Default::default() }),
        None => request.clear.push(attribute),
    }
    client.patch_desired(request).await?;
    Ok(())
}

async fn readings_processed(client: &Client, service: &str) -> anyhow::Result<f64> {
    let twin = client.twin(&service.parse()?, Duration::ZERO).await?.twin.unwrap_or_default();
    Ok(twin.value("readingsHeard").and_then(Value::number).unwrap_or(0.0))
}

/// The sources of the active alarms `service_failed`.
async fn failed_services(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let alarms = TwinSelection { kind: Some("alarm".to_owned()), ..TwinSelection::default() };
    let mut sources = BTreeSet::new();
    for alarm in client.twins(alarms).collect().await? {
        let text = |attribute| alarm.value(attribute).and_then(Value::text).unwrap_or_default();
        if text("rule") == "service_failed" && text("status") != "cleared" {
            sources.insert(text("alertSource").to_owned());
        }
    }
    Ok(sources)
}

/// The actor of a twin, in the trees that `kvarter cluster actors` shows.
async fn actor(ctx: Context<'_>, twin: &str) -> anyhow::Result<ActorStatus> {
    let name = short(twin)?;
    let mut open = Vec::new();
    for node in ctx.health.clients() {
        open.extend(node.local_actors().await?.shards);
    }
    while let Some(actor) = open.pop() {
        if actor.name == name {
            return Ok(actor);
        }
        open.extend(actor.children);
    }
    bail!("no node has the actor {name}")
}

fn short(twin: &str) -> anyhow::Result<String> {
    Ok(twin.parse::<DeviceName>()?.short())
}
