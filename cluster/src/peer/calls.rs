//! Calls of the application to another node. They share one stream, since separate headers would cost more than most
//! calls themselves.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures::channel::mpsc;
use futures::stream::BoxStream;
use futures::{SinkExt, Stream, StreamExt};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::MESSAGE_BYTES_MAX;
use super::refusal::refused;
use super::server::PeerHandler;
use crate::wire::peer_client::PeerClient;
use crate::{NodeId, wire};

/// Longest request or answer. A message beyond the transport's limit would end the stream, and all other calls on it.
const CALL_BYTES_MAX: usize = MESSAGE_BYTES_MAX - 64;

/// Maximum number of calls of one stream that are handled concurrently. Callers must stay below it, since further calls
/// wait here regardless of their deadlines.
const UNDER_WAY_MAX: usize = 8_192;

/// The stream of requests for the transport.
pub(super) type Written = mpsc::Receiver<wire::CallRequest>;
/// The stream of answers for the transport.
pub(crate) type Answers = BoxStream<'static, Result<wire::CallResponse, Status>>;

/// A stream of calls to one node. Open until it is dropped or the connection ends.
pub(crate) struct Line {
    calls: mpsc::Sender<wire::CallRequest>,
    /// Number of the next call.
    next: AtomicU64,
    callers: Arc<Callers>,
    /// Owns the task that delivers the answers to the callers.
    _listening: JoinSet<()>,
}

type Answer = Result<Bytes, Status>;

/// The waiting callers, by the number of their call. `None` once the stream has ended.
struct Callers(Mutex<Option<BTreeMap<u64, oneshot::Sender<Answer>>>>);

/// A pending call. Dropping it removes the call from the waiting callers.
struct Call<'a> {
    number: u64,
    callers: &'a Callers,
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        drop(self.callers.leave(self.number));
    }
}

impl Callers {
    fn leave(&self, number: u64) -> Option<oneshot::Sender<Answer>> {
        self.0.lock().as_mut()?.remove(&number)
    }

    /// Delivers the answers, then reports the end of the stream to the remaining callers. Some callers may be gone by
    /// then.
    async fn serve(&self, mut client: PeerClient<Channel>, calls: Request<Written>) {
        let end = match client.call(calls).await {
            Ok(answers) => {
                let mut answers = answers.into_inner();
                while let Ok(Some(wire::CallResponse { response, call })) = answers.message().await {
                    let failed = || Status::unknown("the request failed there, its outcome is unknown");
                    if let Some(caller) = self.leave(call) {
                        caller.send(response.ok_or_else(failed)).ok();
                    }
                }
                ended()
            }
            Err(status) => status,
        };
        let left = self.0.lock().take();
        for (_, caller) in left.into_iter().flatten() {
            caller.send(Err(end.clone())).ok();
        }
    }
}

impl Line {
    /// Opens a stream; `request` adds the metadata for the node.
    pub(super) fn open(client: PeerClient<Channel>, request: impl FnOnce(Written) -> Request<Written>) -> Self {
        // A capacity of zero is enough, since the channel also has one slot per sender.
        let (calls, written) = mpsc::channel(0);
        let request = request(written);
        let callers = Arc::new(Callers(Mutex::new(Some(BTreeMap::new()))));
        let served = Arc::clone(&callers);
        let mut listening = JoinSet::new();
        listening.spawn(async move { served.serve(client, request).await });
        Self { calls, next: AtomicU64::new(0), callers, _listening: listening }
    }

    pub(super) fn is_open(&self) -> bool {
        self.callers.0.lock().is_some()
    }

    /// Sends `request` and waits for its answer.
    pub(crate) async fn call(&self, request: Bytes) -> Answer {
        if request.len() > CALL_BYTES_MAX {
            return Err(refused(format!("a request of {} bytes, at most {CALL_BYTES_MAX} are sent", request.len())));
        }
        let call = Call { number: self.next.fetch_add(1, Ordering::Relaxed), callers: &self.callers };
        let (answer, answered) = oneshot::channel();
        self.callers.0.lock().as_mut().ok_or_else(ended)?.insert(call.number, answer);
        // A send error can be ignored: the stream has ended then, and all waiting callers get the reason.
        self.calls.clone().send(wire::CallRequest { request, call: call.number }).await.ok();
        answered.await.unwrap_or_else(|_gone| Err(ended()))
    }
}

/// Returns the error for a call whose stream ended. The call may or may not have been delivered.
fn ended() -> Status {
    Status::unknown("the stream of calls ended")
}

/// Returns the answers of `handler` to the `calls` of the node `from`, in the order in which they are ready. The
/// handler runs on the Tokio runtime `application`.
pub(super) fn answer(
    calls: impl Stream<Item = Result<wire::CallRequest, Status>>,
    from: NodeId,
    handler: Arc<dyn PeerHandler>,
    application: Handle,
) -> impl Stream<Item = wire::CallResponse> {
    let under_way = calls.scan((), |(), call| ready(call.ok())).map(move |wire::CallRequest { request, call }| {
        let handler = Arc::clone(&handler);
        // The `JoinSet` aborts the handler when the connection ends, since the caller can no longer get an answer.
        let mut work = JoinSet::new();
        work.spawn_on(async move { handler.handle(from, request).await }, &application);
        async move {
            let response = work.join_next().await.and_then(Result::ok).filter(|answer| {
                let fits = answer.len() <= CALL_BYTES_MAX;
                if !fits {
                    tracing::error!(%from, bytes = answer.len(), "an answer is too long to be sent");
                }
                fits
            });
            wire::CallResponse { response, call }
        }
    });
    under_way.buffer_unordered(UNDER_WAY_MAX)
}

#[cfg(test)]
mod tests {
    use futures::stream;
    use prost::Message as _;
    use tokio::sync::Notify;

    use super::*;

    /// A handler that echoes requests, but answers the request "wait" only after another request has arrived.
    struct WaitingEcho(Notify);

    #[tonic::async_trait]
    impl PeerHandler for WaitingEcho {
        async fn handle(&self, _from: NodeId, request: Bytes) -> Bytes {
            if request == "wait" {
                self.0.notified().await;
            } else {
                self.0.notify_one();
            }
            request
        }
    }

    #[tokio::test(start_paused = true)]
    async fn answers_are_sent_as_they_become_ready_and_end_after_the_last_call() {
        let calls = [(0, "wait"), (1, "hurry")];
        let asked = stream::iter(calls.map(|(call, payload)| Ok(wire::CallRequest { request: payload.into(), call })));
        let answers = answer(asked, NodeId(1), Arc::new(WaitingEcho(Notify::new())), Handle::current());
        assert_eq!(answers.map(|answer| answer.call).collect::<Vec<_>>().await, [1, 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_is_too_long_harms_no_other_call() {
        let lengths = [CALL_BYTES_MAX, CALL_BYTES_MAX + 1, 5];
        let asked =
            (0..).zip(lengths).map(|(call, length)| Ok(wire::CallRequest { request: vec![7; length].into(), call }));
        let asked = stream::iter(asked.collect::<Vec<_>>());
        let echo = Arc::new(WaitingEcho(Notify::new()));
        let answers: Vec<_> = answer(asked, NodeId(1), echo, Handle::current()).collect().await;
        for answer in &answers {
            let length = lengths[usize::try_from(answer.call).unwrap()];
            assert_eq!(answer.response.as_ref().map(Bytes::len), (length <= CALL_BYTES_MAX).then_some(length));
            assert!(answer.encoded_len() <= MESSAGE_BYTES_MAX);
        }
        assert_eq!(answers.len(), lengths.len());
    }
}
