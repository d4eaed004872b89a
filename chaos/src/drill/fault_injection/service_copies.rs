//! Runs three copies of an external service, kills the one that steps, and freezes the next. Each reading must count once.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use kvarter_api::v1::{Kind, KindClass};
use kvarter_api::{Client, DeviceName, GatewayOptions};
use kvarter_local::{Signal, signal};
use kvarter_simulator::{open_attached, register};
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::check::Violation;
use crate::children::ProcessGroup;
use crate::drill::{RECOVERY_MAX, device, street, until};
use crate::service_copy::{COUNTED_ATTRIBUTE, COUNTED_KIND, Counts, KIND};

const SERVICE: &str = "districts/drill-9998/devices/drill-counter";
const SENSOR: &str = "districts/drill-9998/devices/sensor";
/// For this long, each copy steps undisturbed.
const TURN: Duration = Duration::from_secs(5);
/// As the manual promises.
const TAKEOVER_MAX: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct ServiceCopies;

/// Dropping it kills the processes, also a frozen one.
struct Copies<'a> {
    client: &'a Client,
    service: DeviceName,
    by_holder: BTreeMap<String, (Child, ProcessGroup)>,
}

#[async_trait(?Send)]
impl Fault for ServiceCopies {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let client = injection.ctx.client;
        let kind = Kind {
            name: KIND.to_owned(),
            description: "Counts the readings of a drill.".to_owned(),
            source: "kvarter-chaos".to_owned(),
            class: KindClass::Service.into(),
            ..Kind::default()
        };
        client.put_kind(kind).await?;
        register(client, vec![device(SENSOR, COUNTED_KIND)]).await?;
        let attributes = client.kind(COUNTED_KIND).await?.attributes;
        let attribute =
            attributes.iter().find(|known| known.name == COUNTED_ATTRIBUTE).context("the sensor has no level")?;
        let (stream, events, _) = open_attached(client, GatewayOptions::default(), &[SENSOR.to_owned()]).await?;
        let copies = Copies::start(injection)?;
        let first = copies.wait_for_holder_after("").await?;
        let before = Counts::of(&client.service_state(&copies.service).await?)?.readings;

        let stop = CancellationToken::new();
        let striking = async {
            let _stop_at_end = stop.clone().drop_guard();
            copies.strike(injection, first).await
        };
        let reporting = street::report(stream, events, attribute.number, stop.clone());
        let (mut outcome, totals) = tokio::try_join!(striking, reporting)?;

        let has_all = async || {
            let state = client.service_state(&copies.service).await?;
            ensure!(Counts::of(&state)?.readings >= before + totals.stored, "it has yet to count some");
            Ok(())
        };
        // If readings were lost, the comparison below says so.
        drop(until(RECOVERY_MAX, has_all).await);
        let state = client.service_state(&copies.service).await?;
        let Counts { readings, steps } = Counts::of(&state)?;
        let (processed, stored) = (readings - before, totals.stored);
        if processed != stored {
            outcome.violations.add(Violation::ServiceMiscounted { service: SERVICE.to_owned(), processed, stored });
        }
        if steps != state.step {
            outcome.violations.broken(format!("{} steps were committed, but the state has {steps}", state.step));
        }
        outcome.message = Some(format!("the copies counted {processed} of {stored} readings in {steps} steps."));
        Ok(outcome)
    }
}

impl<'a> Copies<'a> {
    fn start(injection: &FaultInjection<'a>) -> anyhow::Result<Self> {
        let mut by_holder = BTreeMap::new();
        for holder in ["copy-1", "copy-2", "copy-3"] {
            let mut command = Command::new(std::env::current_exe()?);
            command.arg("service-copy").arg(injection.ctx.cluster().client_profile()).args([SERVICE, holder]);
            let group = ProcessGroup::around(&mut command)?;
            by_holder.insert(holder.to_owned(), (command.spawn()?, group));
        }
        Ok(Self { client: injection.ctx.client, service: SERVICE.parse()?, by_holder })
    }

    /// Kills the copy `holder`, and freezes its successor until the third has taken over.
    async fn strike(&self, injection: &FaultInjection<'_>, mut holder: String) -> anyhow::Result<FaultOutcome> {
        let mut outcome = FaultOutcome::default();
        for (strike, metric_name) in
            [(Signal::KILL, "takeover_after_kill_s"), (Signal::STOP, "takeover_after_freeze_s")]
        {
            sleep(TURN).await;
            let pid = self.by_holder.get(&holder).and_then(|(child, _)| child.id()).context("the copy is unknown")?;
            signal(pid, strike)?;
            injection.saw("the copy that stepped was killed");
            let begin = Instant::now();
            holder = self.wait_for_holder_after(&holder).await?;
            let took = begin.elapsed();
            injection.ctx.log(format_args!("{holder} has taken the service over after {took:.1?}"));
            outcome.metrics.insert(metric_name, took.as_secs_f64());
            if took > TAKEOVER_MAX {
                outcome.violations.broken(format!("no copy took the service over for {took:.1?}"));
            }
            if strike == Signal::STOP {
                signal(pid, Signal::CONT)?;
            }
        }
        sleep(TURN).await;
        Ok(outcome)
    }

    async fn wait_for_holder_after(&self, earlier: &str) -> anyhow::Result<String> {
        let next = async || {
            let holder = self.client.service_state(&self.service).await?.holder;
            ensure!(!holder.is_empty() && holder != earlier, "no copy has taken the service over");
            Ok(holder)
        };
        until(RECOVERY_MAX, next).await
    }
}
