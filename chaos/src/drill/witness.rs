//! A drill whose faults are caused by others, for example by deleting pods, draining machines or upgrading.
use std::fmt;
use std::time::Duration;

use anyhow::ensure;
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_simulator::{register, setting};
use serde::Serialize;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::health::Health;
use super::probe::district_by_shard;
use super::report::{DrillReport, millis};
use super::{Context, Findings, RECOVERY_MAX, Trial, Workload, device, summary};
use crate::target::Target;

const CALL_PAUSE: Duration = Duration::from_millis(50);
/// A call that is safe to repeat counts as failed after this time without an answer. Gateway streams have the same
/// limit.
const CALL_MAX: Duration = Duration::from_secs(60);
const KIND: &str = "building";
const ATTRIBUTE: &str = "temperatureSetpoint";

/// Calls made one after the other, each repeated until it was answered: reads of twins, and writes of desired values.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Calls {
    made: u64,
    failed: u64,
    slowest_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_failure: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct WitnessReport {
    /// Longest time in which a reading waited, and its shard acknowledged none.
    longest_wait_ms: u64,
    slowest_shard: u32,
    calls: Calls,
    #[serde(flatten)]
    report: DrillReport,
}

impl WitnessReport {
    pub(crate) fn is_passed(&self) -> bool {
        self.report.is_passed && self.calls.failed == 0
    }
}

impl fmt::Display for WitnessReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { longest_wait_ms, slowest_shard, calls, report } = self;
        let Calls { made, failed, slowest_ms, first_failure } = calls;
        writeln!(f, "longest wait of a write: {longest_wait_ms} ms, in shard {slowest_shard}")?;
        writeln!(f, "{made} calls, {failed} failed, the slowest took {slowest_ms} ms")?;
        first_failure.iter().try_for_each(|failure| writeln!(f, "  {failure}"))?;
        write!(f, "{report}")
    }
}

/// Runs the cluster under `load` until `end`, by which all faults must be repaired, then runs the checkers.
pub(crate) async fn witness(
    target: &Target,
    load: &Workload,
    end: &CancellationToken,
) -> anyhow::Result<WitnessReport> {
    // Not interrupted: an abandoned registration could take effect after the clean-up.
    let trial = Box::pin(Trial::prepare(target, load, Duration::ZERO)).await?;
    ensure!(!end.is_cancelled(), "ended before the start");
    let callers = callers(&target.client, &Vec::from_iter(district_by_shard(&trial.districts).into_values())).await?;
    let mut calls = Calls::default();
    let watching = async |ctx: Context<'_>| {
        let watched = async {
            ctx.wait_until_loaded().await?;
            tracing::info!("faults may begin");
            calls = call(ctx.client, &callers, end).await;
            Health::now(ctx.client).await?.wait_until_whole(RECOVERY_MAX).await
        };
        Findings { incomplete: watched.await.err().map(|error| format!("{error:#}")), ..Findings::default() }
    };
    let result = Box::pin(trial.run(watching)).await;
    let longest = summary::longest(&result.waits).map(|(shard, wait)| (shard, millis(wait.duration())));
    let (slowest_shard, longest_wait_ms) = longest.unwrap_or_default();
    let report = DrillReport { outage_worst_ms: longest_wait_ms, ..summary::released(0, result) };
    Ok(WitnessReport { longest_wait_ms, slowest_shard, calls, report })
}

/// A device in each district.
async fn callers(client: &Client, districts: &[String]) -> anyhow::Result<Vec<DeviceName>> {
    let names: Vec<_> = districts.iter().map(|district| format!("{district}/devices/called")).collect();
    register(client, names.iter().map(|name| device(name, KIND)).collect()).await?;
    Ok(names.iter().map(|name| name.parse()).collect::<Result<_, _>>()?)
}

async fn call(client: &Client, devices: &[DeviceName], end: &CancellationToken) -> Calls {
    let mut calls = Calls::default();
    for (number, device) in devices.iter().cycle().enumerate() {
        if end.is_cancelled() {
            break;
        }
        let begin = Instant::now();
        let outcome = loop {
            let outcome = match number.is_multiple_of(2) {
                true => client.twin(device, Duration::ZERO).await.map(drop),
                false => patch_setpoint(client, device, number).await,
            };
            match outcome {
                Err(ApiError::NotApplied { .. } | ApiError::Unknown { .. }) if begin.elapsed() < CALL_MAX => {
                    sleep(CALL_PAUSE).await;
                }
                outcome => break outcome,
            }
        };
        calls.made += 1;
        calls.slowest_ms = calls.slowest_ms.max(u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX));
        if let Err(error) = outcome {
            calls.failed += 1;
            tracing::warn!(%device, %error, "a call failed");
            calls.first_failure.get_or_insert_with(|| format!("{device}: {error}"));
        }
        sleep(CALL_PAUSE).await;
    }
    calls
}

async fn patch_setpoint(client: &Client, device: &DeviceName, number: usize) -> Result<(), ApiError> {
    let degrees = 10.0 + f64::from(u8::try_from(number % 100).unwrap_or(0)) / 10.0;
    client.patch_desired(setting(device.as_str(), [(ATTRIBUTE, degrees.into())])).await.map(drop)
}
