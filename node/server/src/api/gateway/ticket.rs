//! The ticket of a gateway stream: the text by which a client identifies it, `{id, 32 hex digits}-{issue time, hex}`.

use std::fmt;

use kvarter_actors::StreamId;
use kvarter_cluster::{Ports, Timestamp};

/// Identifies a stream. The node on which the stream is first opened issues the ticket, and any node accepts it to
/// resume the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StreamTicket {
    pub(crate) id: StreamId,
    /// When the ticket was issued. This lets shards distinguish an expired stream from one that they never saw.
    pub(crate) issued: Timestamp,
}

impl StreamTicket {
    pub(crate) fn draw(ports: &Ports) -> Self {
        Self { id: StreamId(ports.random.next_u128()), issued: ports.clock.now() }
    }

    /// Parses a ticket. Returns `None` if `text` does not have the format that nodes issue.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_hex = |part: &str| part.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        let (id, issued) = text.split_once('-')?;
        if id.len() != 32 || !is_hex(id) || !is_hex(issued) {
            return None;
        }
        let id = StreamId(u128::from_str_radix(id, 16).ok()?);
        Some(Self { id, issued: Timestamp(i64::from_str_radix(issued, 16).ok()?) })
    }
}

impl fmt::Display for StreamTicket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}", self.id, self.issued.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_issued_ticket_parses_to_the_same_ticket(id: u128, issued in 0_i64..) {
            let ticket = StreamTicket { id: StreamId(id), issued: Timestamp(issued) };
            prop_assert_eq!(StreamTicket::parse(&ticket.to_string()), Some(ticket));
        }

        #[test]
        fn parsing_arbitrary_text_does_not_panic(text in ".*") {
            prop_assert!(StreamTicket::parse(&text).is_none_or(|ticket| ticket.issued.0 >= 0));
        }
    }

    #[test]
    fn a_malformed_ticket_is_refused() {
        let id = "0".repeat(32);
        for text in [String::new(), id.clone(), format!("{id}-"), format!("{id}--1"), format!("{}-1", "F".repeat(32))] {
            assert_eq!(StreamTicket::parse(&text), None, "{text}");
        }
    }
}
