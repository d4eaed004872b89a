//! The state of a device's actor: which deliveries were attempted, and when the next attempt is due. Pure.
//!
//! The actor gets the [`PendingDeliveries`] of its twin whenever a fact changes the twin, and at the times that it
//! requested. It stores only attempts and no pending deliveries, so a lost message merely causes a delay.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_cluster::{NodeId, Timestamp};
use kvarter_conventions::Backoff;

use crate::device::PendingDeliveries;
use crate::{ConnectionNumber, StreamId, message};

/// Time for the device's answer before a delivery is repeated.
const ANSWER_BACKOFF: Backoff = Backoff { first: Duration::from_secs(4), max: Duration::from_secs(60) };

/// Pause after a delivery that did not reach the stream.
const UNWRITTEN_BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(10) };

/// The connection of one of the device's streams. A different value means another connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Session {
    pub(crate) stream: StreamId,
    pub(crate) node: NodeId,
    pub(crate) connection: ConnectionNumber,
    pub(crate) since_us: i64,
}

/// The subject of a delivery.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    Command(String),
    Desired,
    /// A release of this attribute that the twin does not keep. It is sent once, without the device's actor.
    Release(u32),
    /// The desired values for a further stream of the device. Its outcome starts no other attempt.
    Copy(StreamId),
}

/// The result of a delivery at the node of the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivered {
    /// Handed to the stream's connection.
    Written,
    /// The stream is not there, its queue is full, or the node did not answer: may be retried.
    NotWritten,
    /// Past its deadline, or from a deposed leader: retrying is useless.
    Refused,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum DeviceEvent {
    Observed(PendingDeliveries),
    Delivered(Subject, Delivered),
    /// For drills: the twin has the value that makes the code for this device panic.
    Poisoned,
}

/// Inputs of a step from outside.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeviceContext {
    pub(crate) now: Timestamp,
    pub(crate) random: u64,
}

/// What the actor requests.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Intent {
    /// The destination of the deliveries.
    pub(crate) session: Option<Session>,
    pub(crate) deliveries: Vec<(Subject, message::delivery::Delivery)>,
    /// When to send it its deliveries again, without any fact.
    pub(crate) wake_at: Option<Timestamp>,
    /// No work is left: the actor may be stopped.
    pub(crate) is_idle: bool,
}

#[derive(Clone, Debug, Default)]
struct Attempts {
    count: u32,
    due_us: i64,
    /// The session of the last attempt.
    session: Option<Session>,
    /// What was tried, to recognise changed values. Empty for commands, which never change.
    desired: Vec<message::DeliveredValue>,
    is_written: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct DeviceState {
    sessions: Vec<Session>,
    /// Index of the session in use.
    place: usize,
    attempts: BTreeMap<Subject, Attempts>,
    /// The last pending deliveries had no command, and no desired value that the device does not report.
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
        // Opening and attaching a stream starts the actor again.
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
            // What the old connection may have lost is due at once.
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
            // Values that the device had and then left are due at once.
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
            // The session's node may have vanished, so use the next one.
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
    /// Counts as written until the outcome is known.
    fn tried(&mut self, session: Option<Session>, ctx: DeviceContext) {
        self.session = session;
        self.count = self.count.saturating_add(1);
        self.due_us = ctx.now.0.saturating_add(ANSWER_BACKOFF.delay_us(self.count, ctx.random));
    }
}

#[cfg(test)]
mod tests;
