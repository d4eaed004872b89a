//! The response stream of a streaming call: messages through a bounded buffer, optionally followed by an error status.

use std::future::ready;

use futures::stream::{self, BoxStream, StreamExt};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use crate::api::Lifetime;

/// The stream of responses that tonic sends to the caller.
pub(crate) type ResponseStream<T> = BoxStream<'static, Result<T, Status>>;

impl Lifetime {
    /// Streams the messages of `serve`, which may be at most `messages_max` ahead of the caller. The stream ends with
    /// the status that `serve` returns, or successfully.
    ///
    /// The status does not use the bounded channel. So a reader that lets the channel fill up still receives it, after
    /// everything sent before.
    pub(crate) fn response_stream<T, S>(
        &self,
        messages_max: usize,
        serve: impl FnOnce(mpsc::Sender<T>) -> S,
    ) -> ResponseStream<T>
    where
        T: Send + 'static,
        S: Future<Output = Option<Status>> + Send + 'static,
    {
        let (messages_tx, messages) = mpsc::channel(messages_max);
        let (ending_tx, ending) = oneshot::channel();
        let serving = serve(messages_tx);
        self.tasks.spawn(async move {
            if let Some(status) = serving.await {
                // A caller that is gone needs no status.
                drop(ending_tx.send(status));
            }
        });
        let ending = stream::once(ending).filter_map(|ending| ready(ending.ok().map(Err)));
        ReceiverStream::new(messages).map(Ok).chain(ending).boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stream_with_a_full_buffer_still_delivers_its_error_status() {
        let stream = Lifetime::default().response_stream(1, async |messages| {
            messages.try_send(7).expect("room for one");
            assert!(messages.try_send(8).is_err());
            Some(Status::aborted("too slow"))
        });
        let received: Vec<_> = stream.map(|item| item.map_err(|status| status.code())).collect().await;
        assert_eq!(received, [Ok(7), Err(tonic::Code::Aborted)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_without_an_error_status_ends_successfully() {
        let stream = Lifetime::default().response_stream(1, async |messages| {
            messages.try_send(7).expect("room for one");
            None
        });
        let received: Vec<_> = stream.map(|item| item.is_ok()).collect().await;
        assert_eq!(received, [true]);
    }
}
