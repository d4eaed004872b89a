//! Sensors near the poisoned device, which report continuously, and a check of how long neighbours waited for answers.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use kvarter_bench::{AnsweredRound, Ledger, LoadPlan, Rounds};
use kvarter_conventions::time::to_duration;
use kvarter_simulator::{Latencies, register, wall_clock};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};
use tokio_util::sync::CancellationToken;

use super::{ANSWER_MAX, Context, DISTRICT, FaultOutcome};
use crate::drill::device;

const SENSORS: usize = 16;
/// Between two rounds of the sensors.
const ROUND_INTERVAL: Duration = Duration::from_millis(20);
/// Unanswered rounds before the sensors pause.
const ROUNDS_OPEN_MAX: usize = 500;
/// An increase beyond a doubled wait plus this time is not noise.
const NOISE_MS: f64 = 20.0;

/// Sensors on one stream, all in one shard.
pub(super) struct Sensors {
    rounds: Rounds,
    /// When each unanswered round was sent, microseconds since 1970.
    open: BTreeMap<u64, i64>,
    answered: Vec<(i64, i64)>,
}

pub(super) struct Reported {
    pub(super) ledger: Ledger,
    /// When each round was sent and answered, microseconds since 1970.
    pub(super) answered: Vec<(i64, i64)>,
}

impl Sensors {
    pub(super) async fn open(ctx: Context<'_>) -> anyhow::Result<Self> {
        let names: Vec<String> = (0..SENSORS).map(|number| format!("{DISTRICT}/devices/sensor-{number}")).collect();
        register(ctx.client, names.iter().map(|name| device(name, LoadPlan::KIND)).collect()).await?;
        let (rounds, _) = Rounds::attach(ctx.client, names).await?;
        ctx.subscriber.follow(vec![Arc::clone(rounds.ledger().turns())]).await;
        Ok(Self { rounds, open: BTreeMap::new(), answered: Vec::new() })
    }

    /// Reports until `stop`, then waits for missing answers.
    pub(super) async fn report(mut self, stop: &CancellationToken) -> anyhow::Result<Reported> {
        let mut ticks = interval(ROUND_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        while !stop.is_cancelled() {
            tokio::select! {
                _ = ticks.tick(), if self.open.len() < ROUNDS_OPEN_MAX => {
                    let begun_us = wall_clock().as_microsecond();
                    self.open.insert(self.rounds.send().await?, begun_us);
                }
                answer = self.rounds.next() => self.take(&answer?),
                () = stop.cancelled() => break,
            }
        }
        let give_up = Instant::now() + ANSWER_MAX;
        while !self.open.is_empty() {
            tokio::select! {
                answer = self.rounds.next() => self.take(&answer?),
                () = sleep_until(give_up) => bail!("readings of neighbours were not answered"),
            }
        }
        Ok(Reported { ledger: self.rounds.into_ledger(), answered: self.answered })
    }

    fn take(&mut self, answer: &AnsweredRound) {
        let begun_us = self.open.remove(&answer.round);
        self.answered.extend(begun_us.map(|begun_us| (begun_us, wall_clock().as_microsecond())));
    }
}

/// Compares the waits for answers before and after the poison, from the times of requests and answers. Returns the 99th
/// percentiles in milliseconds.
pub(super) fn check_waits(
    what: &str,
    answered: &[(i64, i64)],
    poisoned_us: i64,
    outcome: &mut FaultOutcome,
) -> [f64; 2] {
    let mut waits = [Latencies::default(), Latencies::default()];
    for (begun_us, ended_us) in answered {
        let wait = to_duration(ended_us - begun_us);
        waits[usize::from(*begun_us >= poisoned_us)].record(wait);
    }
    outcome.acts += answered.len() as u64;
    // The 99th percentile needs at least a hundred values.
    for seen in waits.each_ref().map(Latencies::count) {
        outcome.violations.require("strikes", "answers to neighbours", seen, 100);
    }
    let [before_ms, during_ms] = waits.map(|waits| waits.summary().p99_ms);
    if during_ms > 2.0 * before_ms + NOISE_MS {
        outcome.violations.broken(format!(
            "a poisoned neighbour: p99 of {what} was {before_ms:.1} ms before, {during_ms:.1} ms with it"
        ));
    }
    [before_ms, during_ms]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(before_ms: i64, during_ms: i64, count: i64) -> FaultOutcome {
        let answered = (0..count).flat_map(|number| [(number, before_ms), (1_000 + number, during_ms)]);
        let answered: Vec<_> = answered.map(|(begun_us, ms)| (begun_us, begun_us + ms * 1_000)).collect();
        let mut outcome = FaultOutcome::default();
        check_waits("readings", &answered, 1_000, &mut outcome);
        outcome
    }

    #[test]
    fn neighbours_that_wait_longer_than_noise_explains_are_noticed() {
        assert_eq!(check(10, 39, 200).violations.count, 0);
        let slower = check(10, 45, 200);
        assert!(slower.violations.first[0].to_string().contains("p99 of readings"));
        assert_eq!((slower.violations.count, slower.acts), (1, 400));
    }

    #[test]
    fn too_few_neighbour_samples_fail_the_check() {
        assert_eq!(check(10, 10, 99).violations.count, 2);
    }
}
