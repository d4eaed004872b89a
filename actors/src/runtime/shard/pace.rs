//! Decides when a shard closes its next batch of requests. Pure.
//!
//! Each log entry has a fixed cost, so a request waits for others to share an entry with, for as long as its
//! [`Urgency`] allows. All delays are multiples of the *linger*, the configured batching delay.
//!
//! Busy gateway streams send their readings at the same moments, called *ticks*, so that the readings of one tick
//! become one entry (`actors/docs/decisions/tick.md`). The shard detects a tick from the arrival of these readings, and
//! needs no wall clock.

use std::time::Duration;

use tokio::time::Instant;

/// Length of the rest after a batch of readings, during which further readings wait, as a multiple of the batching
/// delay (linger).
const REST_LINGERS: u32 = 5;

/// Time between two ticks (the moments at which busy gateway streams send their readings), as a multiple of the
/// batching delay. It is twice `REST_LINGERS`, which is how long those readings would wait without ticks.
const TICK_LINGERS: u32 = 2 * REST_LINGERS;

/// Once readings have arrived on this many consecutive ticks (the moments at which busy gateway streams all send), the
/// shard expects more on the next tick. A simulation that runs in lock step with the cluster does not reach this
/// number.
const STEADY_TICKS_MIN: u32 = 5;

/// Returns the time between two ticks, at which busy gateway streams send their readings. Zero means that there are no
/// ticks.
pub(crate) fn tick_period(linger: Duration) -> Duration {
    linger * TICK_LINGERS
}

/// How long work may wait in an open batch. The most urgent work in a batch determines when it is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    /// The work may wait for the next tick, when gateway streams are expected to send readings whose log entry it can
    /// share.
    Background,
    /// The work may wait until the pause after the last batch has ended.
    Calm,
    /// The work consists of readings that a stream sent on a tick, the moment at which all busy streams send. It waits
    /// only for the other readings of that tick.
    OnTick,
    /// The work waits only for the short batching delay that follows a busy batch.
    Urgent,
}

/// The pause after a commit, which lets callers that just got their answers add new requests to the next batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pause {
    None,
    /// All work waits for one batching delay.
    Linger,
    /// A long pause: work that is not urgent waits for several batching delays. Urgent work does not wait.
    Rest,
}

pub(super) struct Pace {
    linger: Duration,
    /// The pause after the last commit, and its end.
    pause: Option<(Pause, Instant)>,
    /// When to close the batch of the current tick, the moment at which busy gateway streams all send. This is slightly
    /// after the tick, so that their readings have time to arrive.
    tick_closes: Option<Instant>,
    /// If no readings have arrived on a new tick by this time, the streams no longer count as sending regularly.
    tick_overdue: Option<Instant>,
    /// Number of consecutive ticks (the moments at which busy gateway streams all send) on which readings have arrived.
    ticks: u32,
}

impl Pace {
    /// `linger` is the batching delay. If it is zero, no work waits.
    pub(super) fn new(linger: Duration) -> Self {
        Self { linger, pause: None, tick_closes: None, tick_overdue: None, ticks: 0 }
    }

    /// Records that readings have arrived which were sent on a tick, the moment at which all busy gateway streams send.
    pub(super) fn on_tick(&mut self, now: Instant) {
        if self.tick_closes.is_some() {
            return;
        }
        self.ticks = if self.is_in_step(now) { self.ticks.saturating_add(1) } else { 1 };
        // Leave time for the readings from other nodes, which wake up as much as a millisecond later and send over the
        // network.
        self.tick_closes = Some(now + self.linger * 3 / 2);
        self.tick_overdue = Some(now + tick_period(self.linger) * 3 / 2);
    }

    pub(super) fn on_close(&mut self) {
        self.tick_closes = None;
    }

    pub(super) fn on_commit(&mut self, pause: Pause, now: Instant) {
        self.pause = match pause {
            Pause::None => None,
            Pause::Linger => Some((pause, now + self.linger)),
            Pause::Rest => Some((pause, now + self.linger * REST_LINGERS)),
        };
    }

    /// Whether readings will probably arrive on the next tick, so that other work can share their log entry.
    pub(super) fn expects_tick(&self, now: Instant) -> bool {
        self.ticks >= STEADY_TICKS_MIN && self.is_in_step(now)
    }

    fn is_in_step(&self, now: Instant) -> bool {
        self.tick_overdue.is_some_and(|overdue| now < overdue)
    }

    /// How much longer a batch of this urgency stays open.
    pub(super) fn wait(&self, urgency: Urgency, now: Instant) -> Duration {
        let until = match urgency {
            Urgency::Background => self.tick_overdue,
            Urgency::Calm => self.pause.map(|(_, end)| end),
            Urgency::OnTick => self.tick_closes,
            Urgency::Urgent => self.pause.filter(|(pause, _)| *pause == Pause::Linger).map(|(_, end)| end),
        };
        until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now))
    }
}
