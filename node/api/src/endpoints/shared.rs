//! A connection shared by several long-lived streams. A separate connection for each would cost system calls for every
//! message.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, Shared};
use kvarter_conventions::STREAMS_PER_CONNECTION;
use tonic::transport::Channel;

use super::DialError;
use super::dialer::Dialer;

/// The connection that the next stream to a node joins, as long as others use it.
#[derive(Default)]
pub(super) struct SharedConnection(Weak<Dialing>);

/// A connection that is made or being made. Clone it to wait for it; all clones get the same result.
pub(crate) type Dialing = Shared<BoxFuture<'static, Result<Channel, Arc<DialError>>>>;

impl SharedConnection {
    /// A place on the connection, until it is dropped.
    pub(super) fn join(&mut self, dialer: &Dialer, deadline: Duration) -> Arc<Dialing> {
        // The count includes the new place.
        let has_capacity = |joined: &Arc<Dialing>| Arc::strong_count(joined) <= STREAMS_PER_CONNECTION as usize;
        let is_lost = |joined: &Arc<Dialing>| matches!(joined.peek(), Some(Err(_)));
        let joined = self.0.upgrade().filter(|joined| has_capacity(joined) && !is_lost(joined)).unwrap_or_else(|| {
            let dialer = dialer.clone();
            Arc::new(async move { dialer.dial(deadline).await.map_err(Arc::new) }.boxed().shared())
        });
        self.0 = Arc::downgrade(&joined);
        joined
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use futures::future::join_all;
    use hyper_util::rt::TokioIo;
    use tokio::io::DuplexStream;
    use tokio::sync::mpsc;
    use tonic::transport::Endpoint;

    use super::super::dialer::StreamSource;
    use super::*;

    const DEADLINE: Duration = Duration::from_secs(10);

    /// The node's ends of the connections that the dialer makes. Without them, it is refused.
    fn listen() -> (mpsc::Receiver<DuplexStream>, Dialer) {
        let (listener, connections) = mpsc::channel(8);
        let streams = StreamSource::new(move |_| {
            let (client, node) = tokio::io::duplex(1_024);
            listener.try_send(node).map_err(|_closed| ErrorKind::ConnectionRefused)?;
            Ok(TokioIo::new(client))
        });
        (connections, Dialer { endpoint: Endpoint::from_static("http://node.invalid"), streams: Some(streams) })
    }

    /// Takes so many places, and waits until their connections are made.
    async fn join(shared: &mut SharedConnection, dialer: &Dialer, streams: u32) -> Vec<Arc<Dialing>> {
        let joined: Vec<_> = (0..streams).map(|_| shared.join(dialer, DEADLINE)).collect();
        join_all(joined.iter().map(|joined| Dialing::clone(joined))).await;
        joined
    }

    #[tokio::test(start_paused = true)]
    async fn streams_share_connections_while_they_last() {
        let (connections, dialer) = listen();
        let mut shared = SharedConnection::default();
        let joined = join(&mut shared, &dialer, STREAMS_PER_CONNECTION + 1).await;
        assert_eq!(connections.len(), 2, "two connections have room for all");
        drop(joined);
        join(&mut shared, &dialer, 1).await;
        assert_eq!(connections.len(), 3, "nobody was left on the others");
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_that_was_not_made_is_tried_again() {
        let (connections, dialer) = listen();
        drop(connections);
        let mut shared = SharedConnection::default();
        let refused = join(&mut shared, &dialer, 2).await;
        assert!(refused.iter().all(|joined| matches!(joined.peek(), Some(Err(_)))));
        let (_connections, dialer) = listen();
        let joined = join(&mut shared, &dialer, 1).await;
        assert!(matches!(joined[0].peek(), Some(Ok(_))));
    }
}
