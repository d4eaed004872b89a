//! When a shard closes its next batch. Pure.
//!
//! An entry costs more than its content, so work waits for other work, as long as its [`Urgency`] allows. Busy gateway
//! streams send on a common tick, and their readings become one entry (`actors/docs/decisions/tick.md`). The shard
//! learns of a tick from these readings, and needs no wall clock for it.

use std::time::Duration;

use tokio::time::Instant;

/// After a batch of readings, further ones wait for this many lingers.
const REST_LINGERS: u32 = 5;

/// Lingers between two ticks. Without ticks, readings of a busy stream would wait for two rests.
const TICK_LINGERS: u32 = 2 * REST_LINGERS;

/// After this many ticks in a row, the next one is expected. A simulation in lock step stays below it.
const STEADY_TICKS_MIN: u32 = 5;

/// Time between two ticks. Zero: there are none.
pub(crate) fn tick_period(linger: Duration) -> Duration {
    linger * TICK_LINGERS
}

/// What work may wait for. The most urgent work of a batch decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    /// The expected tick.
    Background,
    /// The end of the rest after the last batch.
    Calm,
    /// The other readings of its tick.
    OnTick,
    /// Only the linger after a busy batch.
    Urgent,
}

/// What follows a commit, since callers with answers may soon ask again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pause {
    None,
    /// All work waits briefly.
    Linger,
    /// Calm work waits longer, and urgent work not at all.
    Rest,
}

pub(super) struct Pace {
    linger: Duration,
    /// The pause after the last commit, and its end.
    pause: Option<(Pause, Instant)>,
    /// When the readings of the current tick have had time to arrive.
    tick_closes: Option<Instant>,
    /// When the next tick is overdue.
    tick_overdue: Option<Instant>,
    /// Ticks in a row.
    ticks: u32,
}

impl Pace {
    /// With a `linger` of zero, nothing waits.
    pub(super) fn new(linger: Duration) -> Self {
        Self { linger, pause: None, tick_closes: None, tick_overdue: None, ticks: 0 }
    }

    /// Readings of a tick have arrived.
    pub(super) fn on_tick(&mut self, now: Instant) {
        if self.tick_closes.is_some() {
            return;
        }
        self.ticks = if self.is_in_step(now) { self.ticks.saturating_add(1) } else { 1 };
        // Other nodes wake up to a millisecond later, and their requests have to travel.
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

    /// Whether the next tick will probably bring an entry.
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
