//! More load than the cluster can handle. First measures how many readings succeed during a flood of calls, then sends
//! a multiple of that with the same flood. The calls use capacity that readings then lack, which is no fault.
//!
//! Readings wait at their gateways when the streams' windows are full. Calls are refused with `OVERLOADED` and a time
//! to retry.
use std::time::Duration;

use anyhow::ensure;
use async_trait::async_trait;
use kvarter_api::v1::ErrorReason;
use kvarter_api::{ApiError, Client, ClientConfig};
use kvarter_bench::{Load, LoadReport};
use kvarter_simulator::{register, setting};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{Context, FaultOutcome, load_plan, unharmed};
use crate::drill::device;
use crate::drill::fault_injection::{Fault, FaultInjection};
use crate::drill::health::POLL_INTERVAL;

/// Duration of the measurement at the maximum rate, and of the flood. The feed is read afterwards, so four rounds must
/// write less than a node keeps of its logs by default.
const SEARCH: Duration = Duration::from_secs(3);
const FLOOD: Duration = Duration::from_secs(6);
const DRAIN_MAX: Duration = Duration::from_secs(60);
const DEVICES: u32 = 2_000;
const LANES: u32 = 8;
/// More than any cluster accepts on one machine, so each gateway sends as much as its window allows.
const ENDLESS_PER_S: f64 = 5e6;
/// Minimum share of the previously successful rate. Below it, overload itself costs too much.
const GOODPUT_MIN: f64 = 0.8;
/// Concurrent calls per factor. All go to one shard, so that its queue overflows at factor ten.
const CALLS_PER_FACTOR: u32 = 1_200;
/// Enough connections, since a node accepts 1,024 concurrent calls on each.
const CLIENTS: u32 = 16;
/// Default length of a shard's queue. Further callers must be refused.
const QUEUE_MAX: u32 = 8_192;
/// Additional memory that a node may need under overload: the queues of 16 shards, 32 MiB each, as if it led them all.
const GROWTH_BYTES_MAX: u64 = 512 << 20;
const PATCHED: &str = "districts/drill-0/devices/besieged";

/// The multiple of the successful rate.
fn factor_of_round(round: u32) -> u32 {
    if round % 2 == 1 { 2 } else { 10 }
}

/// Answers to the callers of the flood.
#[derive(Clone, Copy, Debug, Default)]
struct CallCounts {
    served: u64,
    /// Refused with a time to retry.
    refused: u64,
    /// Refused without it.
    refused_bluntly: u64,
    /// All other answers.
    other: u64,
}

/// More readings and commands than the cluster can handle: twice as many in odd rounds, ten times as many in even ones.
#[derive(Debug)]
pub(crate) struct Overload;

#[async_trait(?Send)]
impl Fault for Overload {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        unharmed(injection.ctx, flood(injection.ctx, factor_of_round(injection.step.round))).await
    }
}

async fn flood(ctx: Context<'_>, factor: u32) -> anyhow::Result<FaultOutcome> {
    let leaders = ctx.health.leaderships().await?;
    register(ctx.client, vec![device(PATCHED, "building")]).await?;
    let capacity = find_capacity(ctx, factor).await?;
    ensure!(capacity > 0.0, "no reading got through the flood of calls; this fault needs optimised programs");
    // At this point the node holds all that it keeps of its log in memory, even if it was started just before.
    let at_capacity = ctx.memory()?;

    let stop = CancellationToken::new();
    let asked = capacity * f64::from(factor);
    // Before the flood, which would crowd out the registration.
    let load = Load::prepare(ctx.client, load_plan(ctx, "flood", DEVICES, asked, LANES * factor.min(4), FLOOD)).await?;
    let callers = call_in_flood(ctx.client.config(), factor, &stop).await?;
    let flooding = async {
        let flooded = send(load, FLOOD).await;
        stop.cancel();
        flooded
    };
    let (flooded, peaks) = tokio::join!(flooding, watch_memory(ctx, &stop));
    let calls = callers.join_all().await.into_iter().fold(CallCounts::default(), CallCounts::and);
    let flooded = flooded?;

    let mut outcome = FaultOutcome { acts: calls.served + calls.refused + calls.other, ..FaultOutcome::default() };
    let violations = &mut outcome.violations;
    let goodput = flooded.rate_per_s;
    if goodput < GOODPUT_MIN * capacity {
        violations
            .disturbed(format!("{factor} times as much: {goodput:.0} readings/s, {capacity:.0} went through before"));
    }
    let must_refuse = CALLS_PER_FACTOR * factor > QUEUE_MAX;
    if (must_refuse && calls.refused == 0) || calls.refused_bluntly > 0 {
        violations.broken(format!(
            "callers were refused as overloaded {} times with a retry delay, {} times without",
            calls.refused, calls.refused_bluntly
        ));
    }
    let (mut growth_max, mut peak_max) = (0, 0);
    for (node, peak) in peaks? {
        peak_max = peak.max(peak_max);
        let before = at_capacity.iter().find(|(id, _)| *id == node).map_or(0, |(_, bytes)| *bytes);
        let growth_bytes = peak.saturating_sub(before);
        growth_max = growth_bytes.max(growth_max);
        if growth_bytes > GROWTH_BYTES_MAX {
            violations.broken(format!("node {node} needed {growth_bytes} bytes more"));
        }
    }
    ctx.check_same_leaders(&leaders, violations).await?;
    outcome.metrics = [
        ("times as much", f64::from(factor)),
        ("found readings/s", capacity),
        ("goodput readings/s", goodput),
        ("p99 ms", flooded.latency.p99_ms),
        ("last answer s", flooded.elapsed_s),
        ("stream disconnects", flooded.disconnects as f64),
        ("calls served", calls.served as f64),
        ("calls refused with RetryInfo", calls.refused as f64),
        ("calls that failed otherwise", calls.other as f64),
        ("growth MB", growth_max as f64 / 1e6),
        ("peak MB", peak_max as f64 / 1e6),
    ]
    .into();
    Ok(outcome)
}

/// Successful readings per second during the flood of calls.
async fn find_capacity(ctx: Context<'_>, factor: u32) -> anyhow::Result<f64> {
    let stop = CancellationToken::new();
    let load = Load::prepare(ctx.client, load_plan(ctx, "flood", DEVICES, ENDLESS_PER_S, LANES, SEARCH)).await?;
    let callers = call_in_flood(ctx.client.config(), factor, &stop).await?;
    let found = send(load, SEARCH).await;
    stop.cancel();
    callers.join_all().await;
    Ok(found?.rate_per_s)
}

/// Sends for some time, and waits for the answers.
async fn send(load: Load, time: Duration) -> anyhow::Result<LoadReport> {
    let stop = CancellationToken::new();
    let stopping = async {
        sleep(time).await;
        // Readings that are due but not sent by then are never sent.
        stop.cancel();
    };
    let (outcome, ()) = tokio::join!(load.run(&stop, DRAIN_MAX, |_progress| {}), stopping);
    ensure!(outcome.failures.is_empty(), "streams of the flood failed: {:?}", outcome.failures);
    Ok(outcome.report)
}

/// Writes to one device from many callers that never retry.
async fn call_in_flood(
    config: &ClientConfig,
    factor: u32,
    stop: &CancellationToken,
) -> anyhow::Result<JoinSet<CallCounts>> {
    let mut callers = JoinSet::new();
    for _ in 0..CLIENTS {
        let client = Client::connect(ClientConfig { attempts_max: 1, ..config.clone() }).await?;
        for number in 0..CALLS_PER_FACTOR * factor / CLIENTS {
            callers.spawn(call_again_and_again(client.clone(), number, stop.clone()));
        }
    }
    Ok(callers)
}

async fn call_again_and_again(client: Client, number: u32, stop: CancellationToken) -> CallCounts {
    let mut calls = CallCounts::default();
    let setpoint = 5.0 + f64::from(number % 250) / 10.0;
    let request = setting(PATCHED, [("temperatureSetpoint", setpoint.into())]);
    while !stop.is_cancelled() {
        let pause = match client.patch_desired(request.clone()).await {
            Ok(_) => {
                calls.served += 1;
                Duration::ZERO
            }
            Err(ApiError::NotApplied { reason: Some(ErrorReason::Overloaded), retry_after: Some(after), .. }) => {
                calls.refused += 1;
                after
            }
            Err(ApiError::NotApplied { reason: Some(ErrorReason::Overloaded), retry_after: None, .. }) => {
                calls.refused_bluntly += 1;
                POLL_INTERVAL
            }
            Err(error) => {
                tracing::debug!(%error, "a call of the flood failed");
                calls.other += 1;
                POLL_INTERVAL
            }
        };
        stop.run_until_cancelled(sleep(pause)).await;
    }
    calls
}

impl CallCounts {
    fn and(self, other: Self) -> Self {
        Self {
            served: self.served + other.served,
            refused: self.refused + other.refused,
            refused_bluntly: self.refused_bluntly + other.refused_bluntly,
            other: self.other + other.other,
        }
    }
}

/// The maximum memory of each node until `stop`.
async fn watch_memory(ctx: Context<'_>, stop: &CancellationToken) -> anyhow::Result<Vec<(u64, u64)>> {
    let mut peaks = ctx.memory()?;
    let begin = Instant::now();
    while !stop.is_cancelled() && begin.elapsed() < FLOOD + DRAIN_MAX {
        sleep(POLL_INTERVAL).await;
        for ((_, peak), (_, now)) in peaks.iter_mut().zip(ctx.memory()?) {
            *peak = now.max(*peak);
        }
    }
    Ok(peaks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_overload_factor_alternates_between_two_and_ten() {
        assert_eq!([1, 2, 3].map(factor_of_round), [2, 10, 2]);
    }
}
