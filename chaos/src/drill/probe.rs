//! One device in each shard that reports all the time, to measure outages. Each has its own stream, which follows its leader.
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use kvarter_api::Client;
use kvarter_bench::{Ledger, LoadPlan, Rounds, Serial};
use kvarter_simulator::register;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;

use super::subscriber::Subscriber;
use super::{DRAIN_MAX, device};

/// Between two readings: the resolution of a measured outage.
const READING_INTERVAL: Duration = Duration::from_millis(50);
/// Unanswered readings before a device pauses, so that a long outage does not fill the stream's window.
const OPEN_MAX: u64 = 50;
/// A shorter wait is latency. Only the longest of those in each such interval is kept.
pub(super) const OUTAGE_MIN: Duration = Duration::from_millis(250);

pub(super) struct Probe {
    /// By shard.
    waits: BTreeMap<u32, Arc<Mutex<Waits>>>,
    stop: CancellationToken,
    devices: JoinSet<anyhow::Result<(u32, Ledger)>>,
}

/// A time in which a reading waited, and its shard acknowledged none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wait {
    pub(super) begin: Instant,
    pub(super) end: Instant,
}

/// Of one shard.
#[derive(Debug, Default)]
struct Waits {
    ended: Vec<Wait>,
    /// When the unanswered readings were sent.
    open: VecDeque<Instant>,
    /// When the last answered one was sent, and answered.
    last: Option<Wait>,
}

/// The last reading of a shard. In the feed, everything acknowledged earlier comes before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EndMark {
    pub(super) device: String,
    pub(super) observed_us: i64,
}

impl Wait {
    pub(super) fn duration(&self) -> Duration {
        self.end - self.begin
    }
}

impl Waits {
    fn current(&self, now: Instant) -> Option<Wait> {
        let sent = *self.open.front()?;
        Some(Wait { begin: self.last.map_or(sent, |last| last.end.max(sent)), end: now })
    }

    fn acknowledge(&mut self, now: Instant) {
        let Some(wait) = self.current(now) else { return };
        self.last = self.open.pop_front().map(|sent| Wait { begin: sent, end: now });
        match self.ended.last_mut() {
            Some(kept) if now - kept.begin < OUTAGE_MIN => *kept = std::cmp::max_by_key(*kept, wait, Wait::duration),
            _ => self.ended.push(wait),
        }
    }
}

/// One drill district of each shard, as `districts/{district}`. `shards` has the shard of each drill district.
pub(super) fn district_by_shard(shards: &[u32]) -> BTreeMap<u32, String> {
    shards.iter().enumerate().map(|(number, shard)| (*shard, format!("districts/drill-{number}"))).collect()
}

impl Probe {
    /// `shards` has the shard of each drill district.
    pub(super) async fn start(client: &Client, shards: &[u32], subscriber: &Subscriber) -> anyhow::Result<Self> {
        let mut probe = Self { waits: BTreeMap::new(), stop: CancellationToken::new(), devices: JoinSet::new() };
        for (shard, district) in district_by_shard(shards) {
            let name = format!("{district}/devices/probe");
            register(client, vec![device(&name, LoadPlan::KIND)]).await?;
            let (rounds, _) = Rounds::attach(client, vec![name]).await?;
            subscriber.follow(vec![Arc::clone(rounds.ledger().turns())]).await;
            let reporting = report(rounds, Arc::clone(probe.waits.entry(shard).or_default()), probe.stop.clone());
            probe.devices.spawn(async move { Ok((shard, reporting.await?)) });
        }
        Ok(probe)
    }

    /// A shard that has acknowledged no reading that was sent after `time`.
    pub(super) fn not_serving_since(&self, time: Instant) -> Option<u32> {
        let silent = self.waits.iter().find(|(_, waits)| waits.lock().last.is_none_or(|last| last.begin < time));
        silent.map(|(shard, _)| *shard)
    }

    /// The waits that ended after `time` or still last, with their shards.
    pub(super) fn waits_since(&self, time: Instant) -> Vec<(u32, Wait)> {
        let mut found = Vec::new();
        for (shard, waits) in &self.waits {
            let waits = waits.lock();
            let ended = &waits.ended[waits.ended.partition_point(|wait| wait.end <= time)..];
            found.extend(ended.iter().copied().chain(waits.current(Instant::now())).map(|wait| (*shard, wait)));
        }
        found
    }

    /// Sends a last reading to each shard, and returns these and the devices' records once all are acknowledged.
    pub(super) async fn finish(self) -> anyhow::Result<(BTreeMap<u32, EndMark>, Vec<Ledger>)> {
        self.stop.cancel();
        let ended = timeout(DRAIN_MAX, self.devices.join_all()).await.context("a shard does not answer its probe")?;
        let mark = |(shard, ledger): (u32, Ledger)| {
            let observed_us = ledger.observed_us(Serial(ledger.sent() - 1));
            ((shard, EndMark { device: ledger.devices()[0].clone(), observed_us }), ledger)
        };
        ended.into_iter().map(|device| device.map(mark)).collect()
    }
}

async fn report(mut rounds: Rounds, waits: Arc<Mutex<Waits>>, stop: CancellationToken) -> anyhow::Result<Ledger> {
    let mut ticks = interval(READING_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let mut has_sent_last = false;
    while !has_sent_last || rounds.open() > 0 {
        tokio::select! {
            _ = ticks.tick(), if !has_sent_last && rounds.open() < OPEN_MAX => {
                has_sent_last = stop.is_cancelled();
                waits.lock().open.push_back(Instant::now());
                rounds.send().await?;
            }
            answer = rounds.next() => for reading in answer?.readings {
                ensure!(reading.is_accepted, "a valid reading of a probe was rejected");
                waits.lock().acknowledge(Instant::now());
            },
        }
    }
    Ok(rounds.into_ledger())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_lasts_from_the_first_unanswered_reading_to_the_next_answer() {
        let begin = Instant::now();
        let at = |ms| begin + Duration::from_millis(ms);
        let mut waits = Waits { open: [0, 50, 100, 150, 200].map(at).into(), ..Waits::default() };
        for ms in [5, 60, 1_100, 1_101] {
            waits.acknowledge(at(ms));
        }
        let kept: Vec<_> = waits.ended.iter().map(|wait| wait.duration().as_millis()).collect();
        assert_eq!(kept, [10, 1_000, 1]);
        assert_eq!(waits.current(at(9_000)), Some(Wait { begin: at(1_101), end: at(9_000) }));
    }
}
