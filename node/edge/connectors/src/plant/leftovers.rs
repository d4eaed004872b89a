//! Releases what a plant is still owed from an earlier mapping or address, or says that this is impossible.
//!
//! The writes are sent by the station of the old address, in turn with its other requests.

use std::rc::Rc;
use std::time::Duration;

use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::time::Instant;

use super::line::Line as _;
use super::protocol::Protocol;
use super::record::{Leftover, Remembered, Undo};
use super::roster::Assignment;
use super::station::Station;
use crate::observation::Refusal;

/// The first attempt waits this long, so that a hold reaches its new place before it ends in the old one.
const FIRST_PAUSE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_secs(20);
/// A leftover raises an alarm after this many failed attempts.
const FAILURES_MAX: u32 = 3;

type Outcome = oneshot::Receiver<Result<(), Refusal>>;

/// The writes of one leftover, on their way through a station.
pub(super) struct Errand<P: Protocol> {
    /// The device at its old address.
    device: Assignment<P>,
    identity: String,
    writes: Vec<Undo>,
    result: oneshot::Sender<Result<(), Refusal>>,
}

/// The progress of a device's first leftover.
pub(crate) struct Sweep<P: Protocol> {
    began_at: Instant,
    due_at: Instant,
    failures: u32,
    /// The attempt in progress. Its station ends when nothing refers to it.
    attempt: Option<(Rc<Station<P>>, Outcome)>,
}

impl<P: Protocol> Errand<P> {
    pub(super) async fn run(self, line: &mut P::Line) {
        let mut result = Ok(());
        for Undo { place, write } in &self.writes {
            let written = line.undo(&self.device, &self.identity, write).await;
            let is_silent = written.as_ref().is_err_and(|error| !error.is_refusal());
            result = result.and(written.map_err(|error| format!("{place}: {error}")));
            if is_silent {
                break;
            }
        }
        // The receiver is gone if the device is no longer served.
        drop(self.result.send(result));
    }
}

impl<P: Protocol> Sweep<P> {
    pub(crate) fn new(now: Instant) -> Self {
        Self { began_at: now, due_at: now + FIRST_PAUSE, failures: 0, attempt: None }
    }

    /// Notes the result of an attempt that has ended, and returns the leftover that is due for another, if any.
    /// `equipment` is the present one's [`Protocol::equipment_name`].
    pub(crate) fn advance(&mut self, remembered: &mut Remembered, equipment: &str, now: Instant) -> Option<Leftover> {
        match self.attempt.as_mut().map(|(_, result)| result.try_recv()) {
            Some(Err(TryRecvError::Empty)) => return None,
            Some(Ok(result)) => self.finish(result, remembered, now),
            Some(Err(TryRecvError::Closed)) | None => self.attempt = None,
        }
        if remembered.has_overrides() {
            remembered.put_slots_first::<P>();
        }
        let Some(first) = remembered.leftovers().first().cloned() else {
            *self = Self::new(now);
            return None;
        };
        // If the leftover's equipment now answers at the device's new address, the normal steering releases it there.
        let has_moved = first.at.equipment != equipment
            && !first.identity.is_empty()
            && first.identity == remembered.answering_identity();
        let has_lapsed = first.timeout.is_some_and(|timeout| now >= self.began_at + timeout);
        if self.failures > 0 && (has_moved || has_lapsed) {
            self.finish(Ok(()), remembered, now);
            return None;
        }
        (now >= self.due_at && remembered.may_sweep::<P>()).then_some(first)
    }

    /// Restarts the first pause. Call it while the connector may not write, since no hold reaches its new place then.
    pub(crate) fn postpone(&mut self, now: Instant) {
        self.due_at = now + FIRST_PAUSE;
    }

    /// Starts an attempt. `device` has the leftover's address, and `station` serves that.
    pub(super) fn start(&mut self, leftover: Leftover, device: Assignment<P>, station: Rc<Station<P>>) {
        let (result, receiver) = oneshot::channel();
        station.add_errand(Errand { device, identity: leftover.identity, writes: leftover.writes, result });
        self.attempt = Some((station, receiver));
    }

    pub(crate) fn finish(&mut self, result: Result<(), Refusal>, remembered: &mut Remembered, now: Instant) {
        self.attempt = None;
        match result {
            Ok(()) => {
                let leftovers = remembered.leftovers();
                leftovers.drain(..leftovers.len().min(1));
                remembered.left_behind.clear();
                *self = Self::new(now);
            }
            Err(cause) => {
                self.failures += 1;
                self.due_at = now + PAUSE;
                if self.failures >= FAILURES_MAX {
                    remembered.left_behind = cause;
                }
            }
        }
    }
}
