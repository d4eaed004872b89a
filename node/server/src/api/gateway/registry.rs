//! Tracks the streams that are connected to this node, and allows each at most one connection. The newest connection
//! wins. It is determined by the client's connection numbers or, if the client sends none, by the order of arrival.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use kvarter_actors::{ConnectionNumber, StreamId};
use tokio::sync::{Mutex as Turn, OwnedMutexGuard};
use tokio_util::sync::CancellationToken;

/// The connection that holds each stream on this node.
#[derive(Clone, Default)]
pub(crate) struct StreamRegistry {
    holders: Arc<Mutex<HashMap<StreamId, Holder>>>,
}

struct Holder {
    client: String,
    connection: ConnectionNumber,
    superseded: CancellationToken,
    /// A lock that the stream's active connection holds. Later connections wait for it in order.
    turn: Arc<Turn<()>>,
}

/// The exclusive right of one connection to serve a stream on this node. It is released when dropped.
pub(crate) struct StreamClaim {
    stream: StreamId,
    registry: StreamRegistry,
    /// Cancelled when a newer connection of the stream takes over. The holder must then end at once, and leave the
    /// stream open in its shards.
    pub(crate) superseded: CancellationToken,
    turn: Option<OwnedMutexGuard<()>>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ClaimError {
    #[error("stream {stream} belongs to another client")]
    Forbidden { stream: StreamId },
    #[error("stream {stream} was resumed on an even newer connection")]
    Superseded { stream: StreamId },
}

impl StreamRegistry {
    /// Takes the stream over from the client's previous connection. Waits until the previous connection has ended, so
    /// that it cannot undo what the new one does.
    pub(crate) async fn claim(
        &self,
        stream: StreamId,
        client: &str,
        connection: ConnectionNumber,
    ) -> Result<StreamClaim, ClaimError> {
        let (mut claim, turn) = self.replace(stream, client, connection)?;
        // Wait for the stream's lock even if a newer connection has already superseded this one. The newer connection
        // queues behind this one, and must also wait for all earlier ones to end.
        claim.turn = Some(turn.lock_owned().await);
        if claim.superseded.is_cancelled() { Err(ClaimError::Superseded { stream }) } else { Ok(claim) }
    }

    /// Registers a new connection for `stream`, and cancels the previous one. Returns the new connection's claim on the
    /// stream, and the stream's lock, which the previous connection may still hold.
    fn replace(
        &self,
        stream: StreamId,
        client: &str,
        connection: ConnectionNumber,
    ) -> Result<(StreamClaim, Arc<Turn<()>>), ClaimError> {
        let mut holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        let mut turn = Arc::default();
        if let Some(previous) = holders.get(&stream) {
            if previous.client != client {
                return Err(ClaimError::Forbidden { stream });
            }
            if connection != ConnectionNumber::UNCOUNTED && previous.connection > connection {
                return Err(ClaimError::Superseded { stream });
            }
            // Cancel under the lock. Otherwise the previous connection, if it ends right now, could remove the new
            // connection's entry from the registry.
            previous.superseded.cancel();
            turn = Arc::clone(&previous.turn);
        }
        let (client, superseded) = (client.to_owned(), CancellationToken::new());
        let holder = Holder { client, connection, superseded: superseded.clone(), turn: Arc::clone(&turn) };
        holders.insert(stream, holder);
        Ok((StreamClaim { stream, registry: self.clone(), superseded, turn: None }, turn))
    }
}

impl Drop for StreamClaim {
    fn drop(&mut self) {
        let mut holders = self.registry.holders.lock().unwrap_or_else(PoisonError::into_inner);
        // Remove the stream from the registry, unless a newer connection has taken over and now owns that entry.
        if !self.superseded.is_cancelled() {
            holders.remove(&self.stream);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    const STREAM: StreamId = StreamId(7);
    const CLIENT: &str = "client:lamps";
    const UNCOUNTED: ConnectionNumber = ConnectionNumber::UNCOUNTED;

    #[tokio::test(start_paused = true)]
    async fn the_newest_connection_waits_for_the_older_one_to_end() {
        let registry = StreamRegistry::default();
        let first = registry.claim(STREAM, CLIENT, UNCOUNTED).await.expect("the first claim");
        let mut second = Box::pin(registry.claim(STREAM, CLIENT, UNCOUNTED));
        assert!((&mut second).now_or_never().is_none());
        assert!(first.superseded.is_cancelled());
        drop(first);
        let second = second.await.expect("the second claim");
        assert!(!second.superseded.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn of_three_connections_the_last_one_stays() {
        let registry = StreamRegistry::default();
        let first = registry.claim(STREAM, CLIENT, UNCOUNTED).await.expect("the first claim");
        let mut second = Box::pin(registry.claim(STREAM, CLIENT, UNCOUNTED));
        let mut third = Box::pin(registry.claim(STREAM, CLIENT, UNCOUNTED));
        assert!((&mut second).now_or_never().is_none());
        assert!((&mut third).now_or_never().is_none());
        drop(first);
        assert_eq!(second.await.err(), Some(ClaimError::Superseded { stream: STREAM }));
        drop(third.await.expect("the third claim"));
        assert!(registry.holders.lock().expect("no panic under the lock").is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_superseded_connection_that_ends_does_not_unregister_its_successor() {
        let registry = StreamRegistry::default();
        let first = registry.claim(STREAM, CLIENT, UNCOUNTED).await.expect("the first claim");
        let (mut second, turn) = registry.replace(STREAM, CLIENT, UNCOUNTED).expect("the second claim");
        drop(first);
        second.turn = Some(turn.try_lock_owned().expect("the first connection is gone"));
        let mut third = Box::pin(registry.claim(STREAM, CLIENT, UNCOUNTED));
        assert!((&mut third).now_or_never().is_none());
        assert!(second.superseded.is_cancelled());
        drop(second);
        drop(third.await.expect("the third claim"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_that_comes_late_does_not_take_over_from_its_successor() {
        let registry = StreamRegistry::default();
        let newest = registry.claim(STREAM, CLIENT, ConnectionNumber(3)).await.expect("a claim");
        let late = registry.claim(STREAM, CLIENT, ConnectionNumber(2)).await;
        assert_eq!(late.err(), Some(ClaimError::Superseded { stream: STREAM }));
        assert!(!newest.superseded.is_cancelled());
        let mut next = Box::pin(registry.claim(STREAM, CLIENT, ConnectionNumber(4)));
        assert!((&mut next).now_or_never().is_none());
        assert!(newest.superseded.is_cancelled());
        drop(newest);
        drop(next.await.expect("the next claim"));
    }

    #[tokio::test(start_paused = true)]
    async fn another_client_does_not_take_over() {
        let registry = StreamRegistry::default();
        let first = registry.claim(STREAM, CLIENT, UNCOUNTED).await.expect("a claim");
        let other = registry.claim(STREAM, "client:other", UNCOUNTED).await;
        assert_eq!(other.err(), Some(ClaimError::Forbidden { stream: STREAM }));
        assert!(!first.superseded.is_cancelled());
    }
}
