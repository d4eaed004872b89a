//! The handle that callers share, and the one task that talks to the server for them.
//!
//! The task opens a session when a call is waiting. If that fails, or the session dies, all waiting calls fail at once,
//! and so does each new call during a pause that grows with each failure. The first call after the pause tries again,
//! without a limit on the attempts.
//!
//! Callers only put calls into queues, so dropping a call never interrupts a message. A dropped call is not sent if it
//! is still waiting. Writes have a queue of their own, and so never wait for queued reads or descriptions.
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt as _, stream};
use kvarter_conventions::jittered;
use kvarter_kit::random;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::endpoint::contained;
use crate::session::{ReadCall, Session, SessionMemory};
use crate::{BrowsedTree, UaDescription, UaError, UaNodeId, UaReading, UaServer, UaSettings, UaValue, UaWriteError};

/// The capacity of each queue of calls. When a queue is full, further callers wait.
const QUEUE_CALLS_MAX: usize = 4096;
/// The most concurrent writes. A write to a controller that has failed does not hold up the others.
const CONCURRENT_MAX: usize = 16;
/// The most concurrent descriptions. A read may have to wait for one request of each.
const DESCRIPTIONS_MAX: usize = 4;
const PAUSE_MIN: Duration = Duration::from_millis(250);
/// A plant whose server has returned gets its orders within this time.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// Frequent attempts with a wrong password could lock the account.
const PAUSE_AFTER_LOGIN: Duration = Duration::from_secs(30);

/// A client of one server. Its clones share one session, and dropping the last one closes the connection. All calls are
/// cancel safe, and end even if the server never answers.
#[derive(Clone)]
pub struct UaClient(Arc<Handle>);

struct Handle {
    reads: mpsc::Sender<ReadCall>,
    descriptions: mpsc::Sender<OtherCall>,
    others: mpsc::Sender<OtherCall>,
    memory: Arc<SessionMemory>,
    /// The application URI that [`UaClient::server`] has last returned.
    expected_uri: Mutex<Option<String>>,
    last_failure: Arc<Mutex<UaError>>,
    closing: CancellationToken,
    task: Mutex<JoinSet<()>>,
}

enum OtherCall {
    Connect(oneshot::Sender<Result<String, UaError>>),
    Write {
        node: UaNodeId,
        value: UaValue,
        expected_uri: Option<String>,
        reply: oneshot::Sender<Result<(), UaWriteError>>,
    },
    Browse(UaNodeId, u32, oneshot::Sender<Result<BrowsedTree, UaError>>),
    Describe(Vec<UaNodeId>, oneshot::Sender<Result<Vec<UaDescription>, UaError>>),
}

struct Caller {
    settings: UaSettings,
    reads: CallQueue<ReadCall>,
    descriptions: CallQueue<OtherCall>,
    others: CallQueue<OtherCall>,
    memory: Arc<SessionMemory>,
    /// A call that is under way when the session dies is dropped, and its caller finds the cause here.
    last_failure: Arc<Mutex<UaError>>,
    closing: CancellationToken,
}

struct CallQueue<T> {
    next: Option<T>,
    rest: mpsc::Receiver<T>,
}

impl UaClient {
    /// Creates a client that connects at the first call. It must be created within a Tokio runtime.
    pub fn new(settings: UaSettings) -> Self {
        let (reads, read_queue) = CallQueue::new();
        let (descriptions, description_queue) = CallQueue::new();
        let (others, other_queue) = CallQueue::new();
        let memory = Arc::default();
        let last_failure = Arc::new(Mutex::new(UaError::Closed));
        let closing = CancellationToken::new();
        let caller = Caller {
            settings,
            reads: read_queue,
            descriptions: description_queue,
            others: other_queue,
            memory: Arc::clone(&memory),
            last_failure: Arc::clone(&last_failure),
            closing: closing.clone(),
        };
        let mut task = JoinSet::new();
        task.spawn(caller.run());
        Self(Arc::new(Handle {
            reads,
            descriptions,
            others,
            memory,
            expected_uri: Mutex::default(),
            last_failure,
            closing,
            task: Mutex::new(task),
        }))
    }

    /// Opens a session unless there is one. Returns its security, such as `sign-and-encrypt with Basic256Sha256`.
    pub async fn connect(&self) -> Result<String, UaError> {
        let (reply, answer) = oneshot::channel();
        self.0.others.send(OtherCall::Connect(reply)).await.map_err(|_closed| UaError::Closed)?;
        answer.await.map_err(|_dropped| self.last_failure())?
    }

    /// What the server of the open session states about itself. It sends nothing unless it must open a session.
    ///
    /// Later writes fail rather than go to a server with another application URI than the one last returned.
    pub async fn server(&self) -> Result<UaServer, UaError> {
        if self.0.memory.server.lock().is_none() {
            self.connect().await?;
        }
        let server = self.0.memory.server.lock().clone().ok_or_else(|| self.last_failure())?;
        *self.0.expected_uri.lock() = Some(server.application_uri.clone());
        Ok(server)
    }

    /// A reading for each node, in their order. A node that the server does not know is `Missing`.
    pub async fn read(&self, nodes: &[UaNodeId]) -> Result<Vec<UaReading>, UaError> {
        let (reply, answer) = oneshot::channel();
        self.0.reads.send(ReadCall { nodes: nodes.to_vec(), reply }).await.map_err(|_closed| UaError::Closed)?;
        answer.await.map_err(|_dropped| self.last_failure())?
    }

    /// A number is rounded to the nearest that the node's type has, and refused if it is outside the type's range.
    ///
    /// Dropping the future does not withdraw a write that has been sent.
    pub async fn write(&self, node: &UaNodeId, value: UaValue) -> Result<(), UaWriteError> {
        let (reply, answer) = oneshot::channel();
        let expected_uri = self.0.expected_uri.lock().clone();
        let queued = self.0.others.send(OtherCall::Write { node: node.clone(), value, expected_uri, reply }).await;
        queued.map_err(|_closed| UaWriteError::NotApplied(UaError::Closed))?;
        answer.await.map_err(|_dropped| UaWriteError::PerhapsApplied(self.last_failure()))?
    }

    /// The objects and variables up to `depth` levels below `node`.
    pub async fn browse(&self, node: &UaNodeId, depth: u32) -> Result<BrowsedTree, UaError> {
        let (reply, answer) = oneshot::channel();
        self.0.others.send(OtherCall::Browse(node.clone(), depth, reply)).await.map_err(|_closed| UaError::Closed)?;
        answer.await.map_err(|_dropped| self.last_failure())?
    }

    /// A description of each node, in their order.
    pub async fn describe(&self, nodes: &[UaNodeId]) -> Result<Vec<UaDescription>, UaError> {
        let (reply, answer) = oneshot::channel();
        self.0
            .descriptions
            .send(OtherCall::Describe(nodes.to_vec(), reply))
            .await
            .map_err(|_closed| UaError::Closed)?;
        answer.await.map_err(|_dropped| self.last_failure())?
    }

    /// Ends the session, so that the server need not wait for it to expire. Later calls of all clones fail.
    pub async fn close(&self) {
        self.0.closing.cancel();
        let task = std::mem::take(&mut *self.0.task.lock());
        task.join_all().await;
    }

    fn last_failure(&self) -> UaError {
        self.0.last_failure.lock().clone()
    }
}

impl Caller {
    async fn run(mut self) {
        let closing = self.closing.clone();
        let mut pause = PAUSE_MIN;
        while closing.run_until_cancelled(self.wait_for_call()).await.is_some() {
            let begin = Instant::now();
            let ended = contained(self.serve_session()).await;
            *self.memory.server.lock() = None;
            let Err(cause) = ended else { break };
            *self.last_failure.lock() = cause.clone();
            if begin.elapsed() > PAUSE_MAX + self.settings.timeout {
                pause = PAUSE_MIN;
            }
            let is_login = matches!(cause, UaError::LoginRefused(_));
            let wait = if is_login { PAUSE_AFTER_LOGIN } else { jittered(pause, random()) };
            closing.run_until_cancelled(self.fail_calls(&cause, wait)).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
        *self.last_failure.lock() = UaError::Closed;
    }

    async fn wait_for_call(&mut self) {
        tokio::select! {
            () = self.reads.wait() => {}
            () = self.descriptions.wait() => {}
            () = self.others.wait() => {}
        }
    }

    /// Opens a session and serves calls on it. Returns `Ok` when the client is closed.
    async fn serve_session(&mut self) -> Result<(), UaError> {
        let opening = Box::pin(Session::open(&self.settings, &self.memory));
        let Some(opened) = self.closing.run_until_cancelled(opening).await else {
            return Ok(());
        };
        let (session, mut wire) = opened?;
        // These three outlive the `select`, so that the cause is known before their calls are dropped.
        let serve = |call: OtherCall| call.serve(&session);
        let mut others = pin!(self.others.calls().for_each_concurrent(CONCURRENT_MAX, serve));
        let mut descriptions = pin!(self.descriptions.calls().for_each_concurrent(DESCRIPTIONS_MAX, serve));
        let mut reads = pin!(session.serve_reads(&mut self.reads.next, &mut self.reads.rest));
        let serving = async {
            tokio::select! {
                biased;
                () = self.closing.cancelled() => Ok(()),
                cause = session.watch() => Err(cause),
                () = &mut others => Ok(()),
                () = &mut reads => Ok(()),
                () = &mut descriptions => Ok(()),
            }
        };
        let ended = wire.during(serving).await;
        *self.last_failure.lock() = ended.clone().err().unwrap_or(UaError::Closed);
        if ended.is_ok() {
            session.close(&mut wire).await;
        }
        ended
    }

    async fn fail_calls(&mut self, cause: &UaError, time: Duration) {
        let mut end = pin!(sleep(time));
        loop {
            if let Some(call) = self.reads.next.take() {
                drop(call.reply.send(Err(cause.clone())));
            }
            for call in [self.others.next.take(), self.descriptions.next.take()].into_iter().flatten() {
                call.fail(cause.clone());
            }
            tokio::select! {
                biased;
                () = &mut end => return,
                () = self.wait_for_call() => {}
            }
        }
    }
}

/// A reply is lost only if its caller has stopped waiting.
impl OtherCall {
    async fn serve(self, session: &Session) {
        match self {
            Self::Connect(reply) => drop(reply.send(Ok(session.security.clone()))),
            Self::Browse(node, depth, reply) => drop(reply.send(session.browse(&node, depth).await)),
            Self::Describe(_, reply) if reply.is_closed() => {}
            Self::Describe(nodes, reply) => drop(reply.send(session.describe(&nodes).await)),
            Self::Write { expected_uri: Some(expected), reply, .. } if expected != session.application_uri => {
                let other = UaError::OtherServer { expected, found: session.application_uri.clone() };
                drop(reply.send(Err(UaWriteError::NotApplied(other))));
            }
            Self::Write { node, value, reply, .. } => match session.prepare_write(&node, &value).await {
                Ok(_) if reply.is_closed() => {}
                Ok(write) => drop(reply.send(session.write(write).await)),
                Err(error) => drop(reply.send(Err(UaWriteError::NotApplied(error)))),
            },
        }
    }

    fn fail(self, cause: UaError) {
        match self {
            Self::Connect(reply) => drop(reply.send(Err(cause))),
            Self::Browse(_, _, reply) => drop(reply.send(Err(cause))),
            Self::Describe(_, reply) => drop(reply.send(Err(cause))),
            Self::Write { reply, .. } => drop(reply.send(Err(UaWriteError::NotApplied(cause)))),
        }
    }
}

impl<T> CallQueue<T> {
    fn new() -> (mpsc::Sender<T>, Self) {
        let (tx, rest) = mpsc::channel(QUEUE_CALLS_MAX);
        (tx, Self { next: None, rest })
    }

    fn calls(&mut self) -> impl Stream<Item = T> {
        stream::iter(self.next.take()).chain(stream::poll_fn(|ctx| self.rest.poll_recv(ctx)))
    }

    /// Returns when `next` has a call.
    async fn wait(&mut self) {
        if self.next.is_none() {
            self.next = self.rest.recv().await;
        }
        if self.next.is_none() {
            // The last handle is being dropped, which ends the task.
            std::future::pending::<()>().await;
        }
    }
}
