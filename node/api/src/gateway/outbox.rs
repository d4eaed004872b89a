//! Events on their way to the reader: a queue before a bounded channel, so that the stream can wait for a slow reader
//! and read from the node at the same time.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::pin;

use tokio::sync::mpsc;

use super::event::GatewayEvent;

/// While this many wait, the connection is not read. One message adds at most two events, so the queue stays near this
/// size.
const WAITING_MAX: usize = 64;

#[derive(Debug)]
pub(super) struct EventOutbox {
    waiting: VecDeque<GatewayEvent>,
    reader: mpsc::Sender<GatewayEvent>,
}

impl EventOutbox {
    pub(super) fn new(reader: mpsc::Sender<GatewayEvent>) -> Self {
        Self { waiting: VecDeque::new(), reader }
    }

    /// Adds an event. Drops it if there is no reader.
    pub(super) fn push(&mut self, event: GatewayEvent) {
        if self.waiting.is_empty()
            && let Ok(place) = self.reader.try_reserve()
        {
            place.send(event);
        } else if !self.reader.is_closed() {
            self.waiting.push_back(event);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn has_capacity(&self) -> bool {
        self.waiting.len() < WAITING_MAX
    }

    /// Moves all waiting events to the reader; waits until it has capacity. Cancel safe.
    pub(super) async fn flush(&mut self) {
        while !self.waiting.is_empty() {
            let count = self.waiting.len().min(self.reader.max_capacity());
            let Ok(places) = self.reader.reserve_many(count).await else {
                self.waiting.clear();
                return;
            };
            for (place, event) in places.zip(self.waiting.drain(..count)) {
                place.send(event);
            }
        }
    }

    /// Runs `work` to its end, and meanwhile moves waiting events to the reader.
    pub(super) async fn flush_during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                () = self.flush(), if !self.is_empty() => {}
            }
        }
    }
}
