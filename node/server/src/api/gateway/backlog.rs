//! The queue of responses that a gateway has not read yet. This module does no I/O.

use std::collections::VecDeque;

use kvarter_api::v1::{ConnectResponse, connect_response::Message};

use super::stream::READINGS_IN_FLIGHT_MAX;

/// When this many responses are waiting for a slow client, the stream stops reading requests and accepting deliveries.
const RESPONSES_MAX: usize = 256;

/// A queue with a soft limit: the answers to requests that were read before it was full are still added.
#[derive(Default)]
pub(super) struct Backlog {
    responses: VecDeque<ConnectResponse>,
    /// Total number of readings that the queued responses acknowledge.
    readings: usize,
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.responses.is_empty()
    }

    /// Whether the backlog is small enough for the stream to accept further requests and deliveries. Both the responses
    /// and the readings that they acknowledge are limited, since one response can acknowledge thousands. A client that
    /// stops reading therefore cannot keep storing readings.
    pub(super) fn has_capacity(&self) -> bool {
        self.responses.len() < RESPONSES_MAX && self.readings < READINGS_IN_FLIGHT_MAX
    }

    pub(super) fn push(&mut self, response: ConnectResponse) {
        self.readings += acknowledged_readings(&response);
        self.responses.push_back(response);
    }

    pub(super) fn pop(&mut self) -> Option<ConnectResponse> {
        let response = self.responses.pop_front()?;
        self.readings -= acknowledged_readings(&response);
        Some(response)
    }
}

fn acknowledged_readings(response: &ConnectResponse) -> usize {
    match &response.message {
        Some(Message::Acknowledged(acknowledged)) => acknowledged.indexes.len(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ReadingsAcknowledged;

    use super::*;

    #[test]
    fn large_acknowledgements_fill_the_backlog_sooner_than_small_ones() {
        for (readings, fitting) in [(1, 256), (4_096, 16)] {
            let acknowledged = ReadingsAcknowledged { indexes: vec![0; readings], ..Default::default() };
            let response = ConnectResponse { message: Some(Message::Acknowledged(acknowledged)) };
            let mut backlog = Backlog::default();
            for _ in 0..fitting {
                assert!(backlog.has_capacity());
                backlog.push(response.clone());
            }
            assert!(!backlog.has_capacity());
            assert_eq!(backlog.pop(), Some(response));
            assert!(backlog.has_capacity());
        }
    }
}
