//! The responses of a gateway stream that its client has not taken yet. Pure.

use std::collections::VecDeque;

use kvarter_api::v1::{ConnectResponse, connect_response::Message};

use super::stream::READINGS_IN_FLIGHT_MAX;

/// Responses that wait for a slow client before nothing new is read or delivered.
const RESPONSES_MAX: usize = 256;

/// A queue with a soft limit: the answers to requests that were read before it was full are still added.
#[derive(Default)]
pub(super) struct Backlog {
    responses: VecDeque<ConnectResponse>,
    /// Readings that the responses acknowledge.
    readings: usize,
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.responses.is_empty()
    }

    /// Whether the stream may take further requests and deliveries. One acknowledgement can stand for thousands of
    /// readings, so these count, too: a client that does not read gets no more than another window of them stored.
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
    fn large_acknowledgements_fill_it_sooner_than_small_ones() {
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
