//! Serves CSV and Parquet files, and the JSON form of a table. The program says what they contain; here are their limits of time
//! and concurrency.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::channel::mpsc;
use futures::future::{BoxFuture, LocalBoxFuture};
use futures::{SinkExt as _, StreamExt as _, stream};
use http::header::CONTENT_LENGTH;
use http::{HeaderValue, StatusCode, Uri};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::service::Routes;

use crate::JSON_ANSWER;
use crate::connect::HttpError;
use crate::requester::Requester;

/// Files that a node makes or sends at a time, since each is in its memory. One of them is for each requester.
const FILES_MAX: usize = 4;
/// From a request to its answer. Proxies commonly give up after a minute.
const TIME_MAX: Duration = Duration::from_secs(50);
/// From the answer to its last byte, or between two parts of a stream. A download that stalls must not keep its turn.
const SEND_TIME_MAX: Duration = Duration::from_secs(120);
const CHUNK_BYTES: usize = 64 << 10;
/// Generators of clients do not know the media type of Parquet, and would leave out the answer.
pub(crate) const PARQUET: &str = "application/octet-stream";

/// Makes the file at an address by calls of the API, and sends it in parts. Its future runs on a thread that may block.
pub type WriteExport = fn(Uri, Routes, mpsc::Sender<Vec<u8>>) -> LocalBoxFuture<'static, Result<(), Status>>;

pub(crate) struct ExportFiles {
    write: WriteExport,
    all_turns: Arc<Semaphore>,
    /// By [`Requester::key`].
    own_turns: Mutex<BTreeMap<Vec<u8>, Weak<Semaphore>>>,
    /// Each task keeps a file while it is sent.
    retention_tasks: Mutex<JoinSet<()>>,
}

type Parts = mpsc::Receiver<Vec<u8>>;

/// The requester's permit, and the node's.
type Turn = [OwnedSemaphorePermit; 2];

struct WholeFile {
    content: Vec<u8>,
    _turn: Turn,
}

impl ExportFiles {
    pub(crate) fn new(write: WriteExport) -> Self {
        let all_turns = Arc::new(Semaphore::new(FILES_MAX));
        Self { write, all_turns, own_turns: Mutex::default(), retention_tasks: Mutex::default() }
    }

    /// Dropping the future ends the work.
    pub(crate) async fn answer(&self, address: Uri, api: Routes, requester: &Requester) -> Result<Response, HttpError> {
        let give_up = Instant::now() + TIME_MAX;
        let Ok(turn) = timeout_at(give_up, self.turn(requester)).await else {
            let text = format!("a node makes {FILES_MAX} files at a time, and one for each token: try again");
            return Err(Status::resource_exhausted(text).into());
        };
        if address.path().ends_with(".parquet") {
            return self.stream(address, api, turn, give_up).await;
        }
        let media_type = if address.path().ends_with(".json") { JSON_ANSWER } else { "text/csv; charset=utf-8" };
        let collect = async move |parts: Parts| Ok(WholeFile { content: parts.concat().await, _turn: turn });
        let file = timeout_at(give_up, self.write_on_thread(address, api, collect)).await.map_err(|_elapsed| {
            Status::failed_precondition(format!(
                "this takes longer than {TIME_MAX:?}: ask for fewer twins or attributes, or use the command line"
            ))
        })??;
        let length = HeaderValue::from(file.content.len());
        let mut response = crate::answer(StatusCode::OK, media_type, self.body_of(file));
        response.headers_mut().insert(CONTENT_LENGTH, length);
        Ok(response)
    }

    /// Answers with the first part of the file, or at `give_up`. A later failure breaks the connection.
    async fn stream(&self, address: Uri, api: Routes, turn: Turn, give_up: Instant) -> Result<Response, HttpError> {
        let (mut body_tx, mut body_rx) = mpsc::channel::<Vec<u8>>(0);
        let forward = async move |mut parts: Parts| {
            let _turn = turn;
            while let Some(part) = parts.next().await {
                let Ok(Ok(())) = timeout(SEND_TIME_MAX, body_tx.send(part)).await else {
                    return Err(Status::cancelled("the download has stalled"));
                };
            }
            Ok(())
        };
        let written = self.write_on_thread(address, api, forward);
        let first = match timeout_at(give_up, body_rx.next()).await {
            Ok(None) => return Err(written.await.err().unwrap_or_else(not_made).into()),
            Ok(first) => first,
            Err(_elapsed) => None,
        };
        let failure = stream::once(written).filter_map(|written| std::future::ready(written.err().map(Err)));
        let body = stream::iter(first).chain(body_rx).map(Ok::<_, Status>).chain(failure);
        Ok(crate::answer(StatusCode::OK, PARQUET, Body::from_stream(body)))
    }

    /// Starts a thread that writes the file and gives its parts to `take`. Dropping the returned future ends that thread.
    fn write_on_thread<T: Send + 'static>(
        &self,
        address: Uri,
        api: Routes,
        take: impl AsyncFnOnce(Parts) -> Result<T, Status> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, Status>> {
        let cancelled = CancellationToken::new();
        let cancel_when_dropped = cancelled.clone().drop_guard();
        let write = self.write;
        let thread = spawn_blocking(move || {
            let (parts_tx, parts_rx) = mpsc::channel(0);
            let writing = futures::future::try_join(write(address, api, parts_tx), take(parts_rx));
            Handle::current().block_on(cancelled.run_until_cancelled(writing))
        });
        Box::pin(async move {
            let _cancel_when_dropped = cancel_when_dropped;
            let ((), taken) = thread.await.ok().flatten().ok_or_else(not_made)??;
            Ok(taken)
        })
    }

    /// The body does not own the file, since nothing polls the body of a stalled download.
    fn body_of(&self, file: WholeFile) -> Body {
        let length = file.content.len();
        let file = Arc::new(file);
        let kept = Arc::downgrade(&file);
        let ended = CancellationToken::new();
        let end_when_dropped = ended.clone().drop_guard();
        let mut retention_tasks = self.retention_tasks.lock();
        while retention_tasks.try_join_next().is_some() {}
        retention_tasks.spawn(async move {
            let _sent_or_late = timeout(SEND_TIME_MAX, ended.cancelled()).await;
            drop(file);
        });
        let chunk = move |start: usize| -> io::Result<Bytes> {
            let _owned = &end_when_dropped;
            let file = kept.upgrade().ok_or(ErrorKind::TimedOut)?;
            Ok(Bytes::copy_from_slice(&file.content[start..length.min(start + CHUNK_BYTES)]))
        };
        Body::from_stream(stream::iter((0..length).step_by(CHUNK_BYTES).map(chunk)))
    }

    async fn turn(&self, requester: &Requester) -> Turn {
        let own = self.own_turn(requester).acquire_owned().await.expect("it is never closed");
        [own, Arc::clone(&self.all_turns).acquire_owned().await.expect("it is never closed")]
    }

    fn own_turn(&self, requester: &Requester) -> Arc<Semaphore> {
        let mut own_turns = self.own_turns.lock();
        own_turns.retain(|_, turn| turn.strong_count() > 0);
        let known = own_turns.get(requester.key()).and_then(Weak::upgrade);
        let turn = known.unwrap_or_else(|| Arc::new(Semaphore::new(1)));
        own_turns.insert(requester.key().to_vec(), Arc::downgrade(&turn));
        turn
    }
}

fn not_made() -> Status {
    Status::internal("the file could not be made; the node's log says why")
}
