//! The client side of the gateway stream: sends readings and receives commands. It resumes after lost connections, and
//! each reading is counted once.
//!
//! Start at [`GatewayStream`]. The state is kept by pure code: `window.rs` for batches, `attachments.rs` for devices,
//! `totals.rs` for the counters, `redirects.rs` for moved devices. `driver.rs` and `serve.rs` are the task that uses it.

mod aliases;
mod attachments;
mod connection;
mod driver;
mod event;
mod frame;
mod outbox;
mod recent;
mod redirects;
mod serve;
mod totals;
mod window;

use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex as StdMutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use kvarter_trace::Span;
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

pub use event::{AcknowledgedReading, BatchAcknowledgement, GatewayEvent};
pub use totals::StreamTotals;

use self::attachments::{ATTACH_DEVICES_MAX, Attachments};
use self::connection::Connection;
use self::driver::{Driver, Request};
use self::frame::Frame;
use self::outbox::EventOutbox;
use self::recent::RecentAcknowledgements;
use self::redirects::Redirects;
use self::window::Window;
use crate::backoff::Resume;
use crate::client::Client;
use crate::error::ApiError;
use crate::v1::{AttachedDevice, Attachment, CommandAcknowledgement, HandBack, Reading, ReleaseConfirmation};

/// Requests queued for the task of the stream. Readings are also limited by the window.
const REQUESTS_MAX: usize = 64;

/// `CommandAcknowledgements.releases`
const CONFIRMATIONS_MAX: usize = 1_000;

/// Each attempt to open a new stream creates another stream, with this as its first connection.
const FIRST_CONNECTION: u64 = 1;

/// Number of a batch on its stream, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchSequence(pub u64);

/// Options of a gateway stream.
#[derive(Clone, Debug)]
pub struct GatewayOptions {
    /// Size of the event queue, at least 1 (1,024). When it is full, the stream stops reading from the node.
    pub events_max: usize,
}

impl Default for GatewayOptions {
    fn default() -> Self {
        Self { events_max: 1_024 }
    }
}

/// Why the stream did not accept a request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    #[error("a batch has at least one reading")]
    NoReadings,
    #[error("a batch of {readings} readings, at most {readings_max} are allowed")]
    TooManyReadings { readings: usize, readings_max: u32 },
    #[error("alias {alias} is above {alias_max}")]
    AliasTooLarge { alias: u32, alias_max: u32 },
    #[error("alias {alias} was attached before on this stream")]
    AliasInUse { alias: u32 },
    #[error("a reading under alias {alias}, which was never attached")]
    UnknownAlias { alias: u32 },
    /// The last event has the reason. Unacknowledged readings are perhaps stored.
    #[error("the gateway stream has ended")]
    Ended,
}

/// A stream that connects devices to the cluster.
///
/// After a lost connection it resumes on another node, attaches its devices again, and resends what is not
/// acknowledged. The cluster counts each reading once. The stream ends with [`GatewayEvent::Failed`] only if it is
/// refused, or if no node can be reached within `ClientConfig::resume_deadline`.
///
/// A device that is renamed or moved keeps its alias: the stream attaches the new name. Readings that were under way are
/// rejected as `UnknownDevice`, and can be sent again.
///
/// All methods can be called from several tasks. Batches are numbered in the order of the calls of `send`. Read
/// [`GatewayEvents`] continuously, or drop it: when its queue is full, the stream stops reading from the node, and
/// finally `send` blocks.
///
/// Dropping the stream breaks the connection at once; [`GatewayStream::close`] ends it in order.
#[derive(Debug)]
pub struct GatewayStream {
    requests: mpsc::Sender<Request>,
    redirects: Arc<StdMutex<Redirects>>,
    /// Held by one `send` at a time, so that batches are numbered in the order of the calls.
    sent: Mutex<Sent>,
    window: Arc<Semaphore>,
    totals: watch::Receiver<StreamTotals>,
    batch_readings_max: u32,
    pub(crate) outlasts: Arc<Outlasts>,
    /// The task, aborted when this is dropped.
    task: JoinSet<()>,
}

/// What a gateway states about itself on each connection.
#[derive(Debug)]
pub(crate) struct Declaration {
    pub(crate) hand_back: HandBack,
    pub(crate) connector: Option<crate::DeviceName>,
}

/// The failures that do not end the stream at present.
#[derive(Debug, Default)]
pub(crate) struct Outlasts {
    /// An outage that is longer than `ClientConfig::resume_deadline`.
    pub(crate) outage: AtomicBool,
    /// A refusal of the client's credentials or rights.
    pub(crate) refusal: AtomicBool,
}

/// What the task has received.
#[derive(Debug, Default)]
struct Sent {
    batches: u64,
    readings: u64,
}

/// The events of a gateway stream, in order.
#[derive(Debug)]
pub struct GatewayEvents {
    events: mpsc::Receiver<GatewayEvent>,
}

impl GatewayEvents {
    /// The next event, or `None` after the end of the stream. Cancel safe.
    pub async fn next(&mut self) -> Option<GatewayEvent> {
        self.events.recv().await
    }

    /// The next event if there is one already.
    pub fn next_now(&mut self) -> Option<GatewayEvent> {
        self.events.try_recv().ok()
    }
}

impl GatewayStream {
    /// Opens a new stream. The streams of a client are distributed over its nodes. Fails if a node refuses, or none
    /// answers within `ClientConfig::deadline`.
    pub async fn open(client: &Client, options: GatewayOptions) -> Result<(Self, GatewayEvents), ApiError> {
        Self::open_with(client, options, HandBack::Unspecified).await
    }

    /// The same for a gateway that declares what it does with releases. With [`HandBack::Confirmed`], it has to call
    /// [`GatewayStream::confirm_releases`].
    pub async fn open_with(
        client: &Client,
        options: GatewayOptions,
        hand_back: HandBack,
    ) -> Result<(Self, GatewayEvents), ApiError> {
        Self::start(client, options.events_max, Declaration { hand_back, connector: None }).await
    }

    /// Opens the first connection, and starts the task that drives the stream.
    pub(crate) fn start(
        client: &Client,
        events_max: usize,
        declared: Declaration,
    ) -> BoxFuture<'_, Result<(Self, GatewayEvents), ApiError>> {
        Box::pin(async move {
            let mut attempts = Resume::new(client.config().deadline);
            let connection = loop {
                match Connection::open(client, client.endpoints().pick_for_stream(), "", FIRST_CONNECTION, &declared)
                    .await
                {
                    Ok(connection) => break connection,
                    Err(error) => sleep(attempts.fail(error, client.entropy())?).await,
                }
            };
            let (requests_tx, requests) = mpsc::channel(REQUESTS_MAX);
            let (events_tx, events) = mpsc::channel(events_max.max(1));
            let (totals_tx, totals) = watch::channel(StreamTotals::default());
            let batch_readings_max = connection.opened.batch_readings_max;
            // With a smaller window, a full batch could never be sent.
            let window_readings = connection.opened.readings_in_flight_max.max(batch_readings_max);
            let window = Arc::new(Semaphore::new(window_readings as usize));
            let outlasts = Arc::<Outlasts>::default();
            let redirects = Arc::<StdMutex<Redirects>>::default();
            let driver = Driver {
                redirects: Arc::clone(&redirects),
                moves: Vec::new(),
                outlasts: Arc::clone(&outlasts),
                client: client.clone(),
                stream: connection.opened.stream.clone(),
                connections: FIRST_CONNECTION,
                declared,
                requests,
                outbox: EventOutbox::new(events_tx),
                totals: totals_tx,
                permits: Arc::clone(&window),
                window: Window::new(),
                attachments: Attachments::default(),
                recent: RecentAcknowledgements::default(),
                urgent: VecDeque::new(),
                resume: Resume::new(client.config().resume_deadline),
                progress_at: Instant::now(),
                ack_timeout: client.config().silence_max,
            };
            let mut task = JoinSet::new();
            task.spawn(driver.run(connection));
            let sent = Mutex::default();
            Ok((
                Self { requests: requests_tx, redirects, sent, window, totals, batch_readings_max, outlasts, task },
                GatewayEvents { events },
            ))
        })
    }

    /// Maximum number of readings in one batch.
    pub fn batch_readings_max(&self) -> u32 {
        self.batch_readings_max
    }

    /// Attaches devices under aliases chosen by the caller, and returns the outcomes in order: a device with an `error`
    /// is not attached, the others are. Readings may follow without waiting for the result. An alias can be used only
    /// once on a stream, even if its device was refused. If one alias in `devices` is already used, no device is
    /// attached.
    ///
    /// Waits while a shard has no leader. Dropping the future does not withdraw the attachment.
    pub async fn attach(&self, devices: Vec<Attachment>) -> Result<Vec<AttachedDevice>, SendError> {
        lock(&self.redirects).used.claim(&devices)?;
        // Only the task knows when a device is attached for the first time.
        let devices: Vec<_> = devices.into_iter().map(|device| Attachment { first: false, ..device }).collect();
        let mut attached = Vec::with_capacity(devices.len());
        for devices in devices.chunks(ATTACH_DEVICES_MAX) {
            let (reply, answer) = oneshot::channel();
            self.request(Request::Attach { devices: devices.to_vec(), reply }).await?;
            attached.extend(answer.await.map_err(|_dropped| SendError::Ended)?);
        }
        Ok(attached)
    }

    /// Sends readings as one batch, and returns its number; the outcomes follow as events. Waits while the node's limit
    /// of unacknowledged readings is reached. Dropping the future before it returns sends nothing.
    ///
    /// A batch of more than [`REQUEST_BYTES_MAX`](crate::REQUEST_BYTES_MAX) ends the stream. Within a sampled span,
    /// the batch joins its trace.
    pub async fn send(&self, mut readings: Vec<Reading>) -> Result<BatchSequence, SendError> {
        let called_at = Instant::now();
        let count = match u32::try_from(readings.len()) {
            Ok(0) => return Err(SendError::NoReadings),
            Ok(count) if count <= self.batch_readings_max => count,
            _ => {
                let readings_max = self.batch_readings_max;
                return Err(SendError::TooManyReadings { readings: readings.len(), readings_max });
            }
        };
        self.redirect(&mut readings)?;
        let mut sent = self.sent.lock().await;
        let permits = self.window.acquire_many(count).await.map_err(|_closed| SendError::Ended)?;
        let place = self.requests.reserve().await.map_err(|_closed| SendError::Ended)?;
        // Returned when the readings are acknowledged.
        permits.forget();
        sent.batches += 1;
        sent.readings += u64::from(count);
        let sequence = BatchSequence(sent.batches);
        let frame = Frame::readings(sequence, readings, Span::current().traceparent());
        place.send(Request::Send { sequence, frame, readings: count, called_at });
        Ok(sequence)
    }

    /// Reports the result of a command, usually as returned by a [`crate::CommandLedger`]. Best effort: if it is lost,
    /// the command is delivered again.
    pub async fn acknowledge(&self, acknowledgement: CommandAcknowledgement) -> Result<(), SendError> {
        self.request(Request::Acknowledge(acknowledgement)).await
    }

    /// Reports that devices were notified of these releases. Best effort: if it is lost, they are delivered again.
    pub async fn confirm_releases(&self, releases: &[ReleaseConfirmation]) -> Result<(), SendError> {
        for releases in releases.chunks(CONFIRMATIONS_MAX) {
            self.request(Request::Confirm(releases.to_vec())).await?;
        }
        Ok(())
    }

    /// The outcomes of readings known so far.
    pub fn totals(&self) -> StreamTotals {
        *self.totals.borrow()
    }

    /// Waits until all readings sent before this call are acknowledged, and returns the totals.
    pub async fn drained(&self) -> Result<StreamTotals, SendError> {
        let sent = self.sent.lock().await.readings;
        let mut totals = self.totals.clone();
        let totals = totals.wait_for(|totals| totals.acknowledged >= sent).await;
        totals.map(|totals| *totals).map_err(|_dropped| SendError::Ended)
    }

    /// Waits until everything is acknowledged, at most for `wait_max`, then ends the stream in order. If `acknowledged`
    /// is below `sent` in the result, some readings are still unacknowledged.
    pub async fn close(mut self, wait_max: Duration) -> StreamTotals {
        let closing = async {
            self.drained().await?;
            self.request(Request::Close).await?;
            self.task.join_next().await;
            Ok::<_, SendError>(())
        };
        // If the stream ended before, or this takes too long, the totals show it.
        drop(timeout(wait_max, closing).await);
        self.totals()
    }

    /// The alias under which the node knows a device. It changes with each move.
    pub(crate) fn alias_at_node(&self, alias: u32) -> u32 {
        lock(&self.redirects).current(alias)
    }

    /// Whether the node has yet to confirm a moved device's alias on this connection.
    pub(crate) fn is_alias_stale(&self, alias: u32) -> bool {
        lock(&self.redirects).is_stale(alias)
    }

    fn redirect(&self, readings: &mut [Reading]) -> Result<(), SendError> {
        let redirects = lock(&self.redirects);
        redirects.used.check(readings)?;
        for reading in readings {
            reading.alias = redirects.current(reading.alias);
        }
        Ok(())
    }

    async fn request(&self, request: Request) -> Result<(), SendError> {
        self.requests.send(request).await.map_err(|_closed| SendError::Ended)
    }
}

fn lock(redirects: &StdMutex<Redirects>) -> MutexGuard<'_, Redirects> {
    redirects.lock().unwrap_or_else(PoisonError::into_inner)
}
