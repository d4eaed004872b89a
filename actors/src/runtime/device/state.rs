//! The state of a device's actor: which deliveries were attempted, and when the next attempt is due. Pure.
//!
//! The actor receives the [`PendingDeliveries`] of its twin whenever a fact changes the twin, and at the wake-up times
//! that it has requested. It stores only its attempts, not the pending deliveries, so a lost message merely causes a
//! delay.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_cluster::{NodeId, Timestamp};
use kvarter_conventions::Backoff;

use crate::runtime::device::PendingDeliveries;
use crate::{ConnectionNumber, StreamId, message};

/// How long to wait for the device's answer before a delivery is repeated.
const ANSWER_BACKOFF: Backoff = Backoff { first: Duration::from_secs(4), max: Duration::from_secs(60) };

/// Delay before retrying a delivery that did not reach the stream.
const UNWRITTEN_BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(10) };

/// Identifies one connection of one of the device's streams. If any field differs, it is a different connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Session {
    pub(crate) stream: StreamId,
    pub(crate) node: NodeId,
    pub(crate) connection: ConnectionNumber,
    pub(crate) since_us: i64,
}

/// Identifies what a delivery carries, so that its attempts and outcome can be tracked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Command(String),
    Desired,
    /// A copy of the desired values for an additional stream of the device. It is not retried, whatever its outcome.
    Copy(StreamId),
}

/// The result of a delivery, as reported by the node that has the device's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivered {
    /// The delivery was handed to the stream's connection.
    Written,
    /// The stream is not on that node, its queue is full, or the node did not answer. The delivery may be retried.
    NotWritten,
    /// The delivery was past its deadline or came from a deposed leader, so retrying is useless.
    Refused,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DeviceEvent {
    Observed(PendingDeliveries),
    Delivered(Subject, Delivered),
    /// Used by failure drills: the twin has the special value that makes the device's actor panic.
    Poisoned,
}

/// The time and randomness for handling one event. They are passed in so that the state stays pure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeviceContext {
    pub(crate) now: Timestamp,
    pub(crate) random: u64,
}

/// What the device's actor asks its shard to do after it has handled an event.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Intent {
    /// The session to which the deliveries are sent.
    pub(crate) session: Option<Session>,
    pub(crate) deliveries: Vec<(Subject, message::delivery::Delivery)>,
    /// When the shard should send the actor its pending deliveries again, even if the twin has not changed.
    pub(crate) wake_at: Option<Timestamp>,
    /// Whether no work is left, so that the actor may be stopped.
    pub(crate) is_idle: bool,
}

#[derive(Clone, Debug, Default)]
struct Attempts {
    count: u32,
    due_us: i64,
    /// The session of the last attempt.
    session: Option<Session>,
    /// The desired values of the last attempt, kept to detect changes. Empty for commands, which never change.
    desired: Vec<message::DeliveredValue>,
    is_written: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct DeviceState {
    sessions: Vec<Session>,
    /// Index in `sessions` of the session in use.
    place: usize,
    attempts: BTreeMap<Subject, Attempts>,
    /// Whether the device was up to date when its twin was last seen: no command was pending, and the device had
    /// reported all desired values.
    is_met: bool,
}

impl DeviceState {
    pub(crate) fn step(&mut self, event: DeviceEvent, ctx: DeviceContext) -> Intent {
        let deliveries = match event {
            DeviceEvent::Observed(pending) => self.observe(pending, ctx),
            DeviceEvent::Delivered(subject, outcome) => {
                self.note(&subject, outcome, ctx);
                Vec::new()
            }
            DeviceEvent::Poisoned => fall_to_poison(),
        };
        let next_us = self.attempts.values().map(|attempts| attempts.due_us).min();
        let session = self.session();
        let wake_at = next_us.filter(|due_us| session.is_some() && *due_us < i64::MAX).map(Timestamp);
        // An actor whose device has no gateway connection may stop, since it is started again when a gateway opens a
        // stream or attaches the device.
        let is_idle = session.is_none() || self.is_met && self.attempts.values().all(|attempts| attempts.is_written);
        Intent { session, deliveries, wake_at, is_idle }
    }

    fn session(&self) -> Option<Session> {
        self.sessions.get(self.place).copied()
    }

    fn observe(
        &mut self,
        pending: PendingDeliveries,
        ctx: DeviceContext,
    ) -> Vec<(Subject, message::delivery::Delivery)> {
        if self.sessions != pending.sessions {
            (self.sessions, self.place) = (pending.sessions, 0);
            // The old connection may have lost deliveries, so all of them are due again at once.
            for attempts in self.attempts.values_mut() {
                attempts.due_us = 0;
                attempts.is_written = false;
            }
        }
        let session = self.session();
        let is_connected = session.is_some();
        let was_met = std::mem::replace(&mut self.is_met, pending.commands.is_empty() && !pending.is_diverging);
        let mut before = std::mem::take(&mut self.attempts);
        let mut deliveries = Vec::new();
        for command in pending.commands.into_iter().filter(|command| command.deadline_us > ctx.now.0) {
            let subject = Subject::Command(command.id.clone());
            let mut attempts = before.remove(&subject).unwrap_or_default();
            if is_connected && attempts.due_us <= ctx.now.0 {
                attempts.tried(session, ctx);
                deliveries.push((subject.clone(), message::delivery::Delivery::Command(command)));
            }
            self.attempts.insert(subject, attempts);
        }
        if is_connected && !pending.desired.is_empty() {
            // Desired values are sent at once if they have changed, or if the device had reached them and now deviates
            // again.
            let is_same = |known: &Attempts| known.desired == pending.desired && (!pending.is_diverging || !was_met);
            let known = before.remove(&Subject::Desired).filter(is_same);
            let mut attempts =
                known.unwrap_or_else(|| Attempts { desired: pending.desired.clone(), ..Attempts::default() });
            let is_done = !pending.is_diverging && attempts.is_written;
            if is_done {
                attempts.due_us = i64::MAX;
            } else if attempts.due_us <= ctx.now.0 {
                attempts.tried(session, ctx);
                let delivery = message::DesiredDelivery { attributes: pending.desired, ..Default::default() };
                deliveries.push((Subject::Desired, message::delivery::Delivery::Desired(delivery)));
            }
            self.attempts.insert(Subject::Desired, attempts);
        }
        deliveries
    }

    fn note(&mut self, subject: &Subject, outcome: Delivered, ctx: DeviceContext) {
        let session = self.session();
        let Some(attempts) = self.attempts.get_mut(subject) else { return };
        if outcome == Delivered::NotWritten && attempts.session == session {
            // The session's node may be gone, so switch to the next session.
            self.place = (self.place + 1) % self.sessions.len().max(1);
        }
        attempts.is_written = outcome == Delivered::Written;
        attempts.due_us = match outcome {
            Delivered::Written if self.is_met => i64::MAX,
            Delivered::Written => ctx.now.0.saturating_add(ANSWER_BACKOFF.delay_us(attempts.count, ctx.random)),
            Delivered::NotWritten => ctx.now.0.saturating_add(UNWRITTEN_BACKOFF.delay_us(attempts.count, ctx.random)),
            Delivered::Refused => i64::MAX,
        };
    }
}

#[expect(clippy::panic, reason = "a drill asks for it, and nothing else can")]
fn fall_to_poison() -> ! {
    panic!("the code for this device met a poisoned reading, as the drill wants")
}

impl Attempts {
    /// Records a delivery attempt. Until its outcome is known, the retry is scheduled as if the attempt had reached the
    /// gateway's stream.
    fn tried(&mut self, session: Option<Session>, ctx: DeviceContext) {
        self.session = session;
        self.count = self.count.saturating_add(1);
        self.due_us = ctx.now.0.saturating_add(ANSWER_BACKOFF.delay_us(self.count, ctx.random));
    }
}

#[cfg(test)]
mod tests;
