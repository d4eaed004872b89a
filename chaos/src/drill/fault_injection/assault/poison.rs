//! One reading makes the code for its device panic. Only that device is quarantined, and its neighbours are not
//! affected.
//!
//! In one district, sensors report and buildings execute commands continuously. One building reports the poison and
//! then receives a command, so that its code runs. The waits of its neighbours before and after that are compared.
//! Needs nodes that fail on the poison: see [`POISON_NUMBER`]. `neighbours` has the devices that must not be affected.
//! `supervision` is a second drill, in which a service panics too.
mod neighbours;
mod supervision;

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use async_trait::async_trait;
use kvarter_api::v1::{CommandState, Reading, ReadingOutcome, reading, value};
use kvarter_api::{Client, DeviceName, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream};
use kvarter_simulator::{open_attached, register, wall_clock};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{Context, FaultOutcome, unharmed};
use crate::check::{IssuedCommand, Violations};
use crate::drill::device;
use crate::drill::fault_injection::{Fault, FaultInjection};
use crate::drill::health::until;
use crate::drill::steering::{Manner, Operator, Run, Steering};
use crate::stage::POISON_NUMBER;
use neighbours::{Sensors, check_waits};
pub(crate) use supervision::Panics;

const DISTRICT: &str = "districts/poison";
const KIND: &str = "building";
/// How long neighbours are observed before the poison.
const CALM: Duration = Duration::from_secs(8);
/// Covers five failures, with pauses between them that double from about a second.
const QUARANTINE_MAX: Duration = Duration::from_secs(60);
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// The poisoned device's first command lasts longer than its failures; its last one is issued during quarantine.
const TIMEOUTS: [Duration; 2] = [Duration::from_secs(30), Duration::from_secs(2)];
const ATTRIBUTE: &str = "temperature";
const WHOLESOME: f64 = 20.0;

/// A reading that makes the code for its device panic.
#[derive(Debug)]
pub(crate) struct Poison;

#[async_trait(?Send)]
impl Fault for Poison {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        unharmed(injection.ctx, Box::pin(administer(injection.ctx))).await
    }
}

async fn administer(ctx: Context<'_>) -> anyhow::Result<FaultOutcome> {
    let run = Run::new(wall_clock().as_microsecond());
    let leaders = ctx.health.leaderships().await?;
    let mut poisoned = Poisoned::open(ctx.client, &run).await?;
    let districts = [DISTRICT.to_owned()];
    let neighbours = Steering::start(ctx.client, &[], &districts, &run, Duration::ZERO, Manner::PROMPT).await?;
    let sensors = Sensors::open(ctx).await?;
    let stop = CancellationToken::new();
    let observing = async {
        let observed = observe(ctx, &run, &mut poisoned).await;
        stop.cancel();
        observed
    };
    let (sensors, observed) = tokio::join!(sensors.report(&stop), observing);
    let (sensors, Observed { poisoned_us, quarantined_after, mut violations }) = (sensors?, observed?);
    let history = neighbours.finish().await;
    if let Some(failure) = history.failure {
        bail!("the stream of the neighbours' buildings ended: {failure}");
    }
    // The next leader runs the device's code again.
    poisoned.report(WHOLESOME).await?;
    poisoned.check_undelivered(&mut violations);
    ctx.check_same_leaders(&leaders, &mut violations).await?;

    check_ends(&history.issued, CommandState::Succeeded, &mut violations);
    let mut outcome = FaultOutcome { ledgers: vec![sensors.ledger], violations, ..FaultOutcome::default() };
    let ends = history.issued.iter().filter_map(|command| Some((command.called_us, command.receipts.last()?.seen_us)));
    let readings = check_waits("readings", &sensors.answered, poisoned_us, &mut outcome);
    let commands = check_waits("commands", &ends.collect::<Vec<_>>(), poisoned_us, &mut outcome);
    outcome.metrics = [
        ("quarantined after s", quarantined_after.as_secs_f64()),
        ("neighbours' readings p99 ms before", readings[0]),
        ("neighbours' readings p99 ms during", readings[1]),
        ("neighbours' commands p99 ms before", commands[0]),
        ("neighbours' commands p99 ms during", commands[1]),
    ]
    .into();
    Ok(outcome)
}

struct Observed {
    poisoned_us: i64,
    quarantined_after: Duration,
    violations: Violations,
}

/// Poisons the device after a while, and sends it commands until it is in quarantine, and once more afterwards.
async fn observe(ctx: Context<'_>, run: &Run, poisoned: &mut Poisoned) -> anyhow::Result<Observed> {
    let before = quarantined(ctx).await?;
    sleep(CALM).await;
    let (poisoned_us, begin) = (wall_clock().as_microsecond(), Instant::now());
    poisoned.report(POISON_NUMBER).await?;
    let mut violations = Violations::default();
    poisoned.check_stored(ctx.client, &mut violations).await?;
    let (device, ids) = (poisoned.name.clone(), format!("{}poisoned", run.prefix()));
    let operator = Operator { client: ctx.client.clone(), device, ids, timeouts: &TIMEOUTS, pause: Duration::ZERO };
    let watching = async {
        let check = async || {
            ensure!(quarantined(ctx).await? != before, "no device is in quarantine");
            Ok(begin.elapsed())
        };
        // The check below shows whether any was quarantined.
        let quarantined_after = until(QUARANTINE_MAX, check).await.unwrap_or(QUARANTINE_MAX);
        (quarantined_after, operator.order(1).await)
    };
    let (first, (quarantined_after, last)) = tokio::join!(operator.order(0), watching);
    // Another device may have been quarantined meanwhile.
    let found: BTreeSet<String> = quarantined(ctx).await?.difference(&before).cloned().collect();
    if found != BTreeSet::from([poisoned.name.to_string()]) {
        violations.broken(format!("in quarantine are {found:?}, and not {} alone", poisoned.name));
    }
    // Commands of a device whose code fails expire without blocking others.
    check_ends(&[first, last], CommandState::Expired, &mut violations);
    Ok(Observed { poisoned_us, quarantined_after, violations })
}

async fn quarantined(ctx: Context<'_>) -> anyhow::Result<BTreeSet<String>> {
    let mut devices = BTreeSet::new();
    for node in ctx.health.clients() {
        let answer = node.local_replicas(false).await?;
        devices.extend(answer.replicas.into_iter().flat_map(|replica| replica.quarantined_devices));
    }
    Ok(devices)
}

fn check_ends(commands: &[IssuedCommand], expected: CommandState, violations: &mut Violations) {
    for IssuedCommand { name, receipts, .. } in commands {
        let end = receipts.last().map(|receipt| receipt.state);
        if end != Some(expected) {
            violations.broken(format!("{name} ended as {end:?}, not as {expected:?}"));
        }
    }
}

/// The device whose code will fail.
struct Poisoned {
    name: DeviceName,
    stream: GatewayStream,
    events: GatewayEvents,
    attribute: u32,
    delivered: Vec<String>,
}

impl Poisoned {
    async fn open(client: &Client, run: &Run) -> anyhow::Result<Self> {
        let kind = client.kind(KIND).await?;
        let attribute = kind.attributes.iter().find(|attribute| attribute.name == ATTRIBUTE).map(|it| it.number);
        let attribute = attribute.with_context(|| format!("{KIND} has no {ATTRIBUTE}"))?;
        let name: DeviceName = format!("{DISTRICT}/devices/{}poisoned", run.prefix()).parse()?;
        register(client, vec![device(name.as_str(), KIND)]).await?;
        let (stream, events, _) = open_attached(client, GatewayOptions::default(), &[name.to_string()]).await?;
        Ok(Self { name, stream, events, attribute, delivered: Vec::new() })
    }

    /// Reports `temperature`, which must be stored.
    async fn report(&mut self, temperature: f64) -> anyhow::Result<()> {
        let (observed_us, value) = (wall_clock().as_microsecond(), Some(reading::Value::Number(temperature)));
        let reading = Reading { alias: 0, attribute: self.attribute, observed_us, value };
        let sent = self.stream.send(vec![reading]).await?;
        loop {
            let event = timeout(ANSWER_MAX, self.events.next()).await;
            match event.context("a reading of the poisoned device was not answered")? {
                Some(GatewayEvent::Acknowledged(answer)) if answer.sequence == sent => {
                    let is_stored = answer.readings.iter().all(|it| it.outcome == ReadingOutcome::Stored);
                    ensure!(is_stored, "a reading of the poisoned device is refused");
                    return Ok(());
                }
                Some(GatewayEvent::Failed(error)) => return Err(error.into()),
                None => bail!("the poisoned device's stream ended"),
                Some(event) => self.note(&event),
            }
        }
    }

    fn note(&mut self, event: &GatewayEvent) {
        if let GatewayEvent::Command(delivery) = event {
            self.delivered.push(delivery.id.clone());
        }
    }

    /// A poisoned reading is acknowledged, so it must be stored.
    async fn check_stored(&self, client: &Client, violations: &mut Violations) -> anyhow::Result<()> {
        let twin = client.twin(&self.name, Duration::ZERO).await?.twin.unwrap_or_default();
        let reported = twin.reported.iter().find(|reported| reported.attribute == ATTRIBUTE);
        let shown = reported.and_then(|reported| reported.value.as_ref()?.kind.clone());
        if shown != Some(value::Kind::Number(POISON_NUMBER)) {
            violations.broken(format!("the twin of {} shows {shown:?}", self.name));
        }
        Ok(())
    }

    fn check_undelivered(mut self, violations: &mut Violations) {
        while let Some(event) = self.events.next_now() {
            self.note(&event);
        }
        for id in self.delivered {
            violations.broken(format!("{}/commands/{id} was delivered", self.name));
        }
    }
}
