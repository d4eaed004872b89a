//! Sends acknowledgements of commands and releases to one shard. Pure; at most one request is in flight.

use std::collections::VecDeque;
use std::time::Duration;

use kvarter_actors::message::{
    AcknowledgeCommands, Acknowledgement, Failure, Release, shard_reply::Reply, shard_request::Request,
};

use super::aliases::{Aliases, DEVICE_NONE};
use super::shard_session::{PAUSES, is_passing};

/// Acknowledgements in one request.
const REQUEST_ACKNOWLEDGEMENTS_MAX: usize = 1_000;

/// Confirms the release of `attribute` whose value ended at `end_us`.
pub(crate) fn confirmation(attribute: u32, end_us: i64) -> Acknowledgement {
    Acknowledgement { release: Some(Release { attribute, value: None, end_us }), ..Acknowledgement::default() }
}

/// Acknowledgements for one shard. The stream that adds them bounds their number.
#[derive(Default)]
pub(crate) struct Outbox {
    /// By alias, since the device may still be being attached.
    waiting: VecDeque<(u32, Acknowledgement)>,
    in_flight: Vec<Acknowledgement>,
    failures: u32,
}

impl Outbox {
    /// Adds an acknowledgement by the device under `alias`, whose number is filled in when it is sent.
    pub(crate) fn push(&mut self, alias: u32, acknowledgement: Acknowledgement) {
        self.waiting.push_back((alias, acknowledgement));
    }

    pub(crate) fn acknowledgements_count(&self) -> usize {
        self.waiting.len() + self.in_flight.len()
    }

    /// The next request, if none is in flight. Call only while no device of the shard waits to be attached:
    /// acknowledgements of devices that are not attached then are dropped, since no shard could assign them.
    pub(crate) fn advance(&mut self, aliases: &Aliases) -> Option<Request> {
        if !self.in_flight.is_empty() {
            return None;
        }
        while self.in_flight.len() < REQUEST_ACKNOWLEDGEMENTS_MAX {
            let Some((alias, acknowledgement)) = self.waiting.pop_front() else { break };
            match aliases.device(alias) {
                DEVICE_NONE => {}
                device => self.in_flight.push(Acknowledgement { device, ..acknowledgement }),
            }
        }
        (!self.in_flight.is_empty()).then(|| self.request())
    }

    /// Takes the answer. Returns the same request again, with a pause, if it may succeed later.
    ///
    /// A permanent refusal discards the acknowledgements: the command has ended or is forgotten.
    pub(crate) fn answered(&mut self, answer: Result<Reply, Failure>) -> Option<(Request, Duration)> {
        match answer {
            Err(failure) if is_passing(failure.reason()) => {
                self.failures = self.failures.saturating_add(1);
                let pause = PAUSES.longest(self.failures).max(Duration::from_millis(u64::from(failure.retry_after_ms)));
                Some((self.request(), pause))
            }
            Ok(_) | Err(_) => {
                self.failures = 0;
                self.in_flight.clear();
                None
            }
        }
    }

    fn request(&self) -> Request {
        Request::AcknowledgeCommands(AcknowledgeCommands { acknowledgements: self.in_flight.clone() })
    }
}
