//! The task of a gateway stream: runs its connection, and resumes the stream after a loss.
//!
//! ```text
//!   GatewayStream ── requests ─►┌────────┐── frames ──► node
//!                               │ Driver │  window, attachments, recent acknowledgements
//!   GatewayEvents ◄── outbox ───└────────┘◄─ responses ─ node
//! ```

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep};

use super::attachments::{AttachReply, Attachments};
use super::connection::Connection;
use super::event::GatewayEvent;
use super::frame::Frame;
use super::outbox::EventOutbox;
use super::recent::RecentAcknowledgements;
use super::redirects::Redirects;
use super::totals::StreamTotals;
use super::window::Window;
use super::{BatchSequence, Declaration, Outlasts, lock};
use crate::backoff::Resume;
use crate::client::Client;
use crate::endpoints::EndpointId;
use crate::error::ApiError;
use crate::v1::{Attachment, CommandAcknowledgement, DeviceMoved, ErrorReason, ReleaseConfirmation};

/// After a refusal that only a person, or the end of other streams, can lift.
const REFUSAL_PAUSE: Duration = Duration::from_secs(10);

/// Requests from [`super::GatewayStream`].
#[derive(Debug)]
pub(super) enum Request {
    Send { sequence: BatchSequence, frame: Frame, readings: u32, called_at: Instant },
    Attach { devices: Vec<Attachment>, reply: AttachReply },
    Acknowledge(CommandAcknowledgement),
    Confirm(Vec<ReleaseConfirmation>),
    Close,
}

/// Why a connection ended.
#[derive(Debug)]
pub(super) enum End {
    /// The client closed the stream.
    Closed,
    /// The node is draining.
    Drained,
    /// This node leads most shards of the stream's devices.
    Nearer(EndpointId),
    Lost(ApiError),
    /// The node violated the protocol; another connection would not help.
    Broken(ApiError),
}

/// The state that outlives a connection.
#[derive(Debug)]
pub(super) struct Driver {
    pub(super) client: Client,
    pub(super) stream: String,
    /// Connections of the stream so far, including failed ones.
    pub(super) connections: u64,
    pub(super) declared: Declaration,
    pub(super) requests: mpsc::Receiver<Request>,
    pub(super) outbox: EventOutbox,
    pub(super) totals: watch::Sender<StreamTotals>,
    /// One permit for each reading that can still be sent.
    pub(super) permits: Arc<Semaphore>,
    pub(super) window: Window<Frame>,
    pub(super) attachments: Attachments,
    pub(super) redirects: Arc<Mutex<Redirects>>,
    /// Those that are not followed yet. They are collected, since each request to attach takes a commit.
    pub(super) moves: Vec<DeviceMoved>,
    pub(super) recent: RecentAcknowledgements,
    /// Frames that are sent before those of the window.
    pub(super) urgent: VecDeque<Frame>,
    pub(super) resume: Resume,
    pub(super) outlasts: Arc<Outlasts>,
    /// When a reading was last acknowledged, a device was attached, or no reading was waiting.
    pub(super) progress_at: Instant,
    /// After this time without an acknowledgement, another node is tried. It doubles each time until something is
    /// acknowledged: otherwise an overloaded cluster would get all readings again before it has processed the first.
    pub(super) ack_timeout: Duration,
}

impl Driver {
    /// Runs until the client closes the stream, or it fails permanently.
    pub(super) async fn run(mut self, mut connection: Connection) {
        loop {
            let id = connection.id;
            let end = self.serve(&mut connection).await;
            self.resume.lose(connection.opened_at);
            let error = match end {
                End::Closed => return self.outbox.flush().await,
                End::Broken(error) => return self.fail(error).await,
                End::Nearer(nearer) => {
                    drop(connection);
                    connection = match self.resume_at(nearer).await {
                        Ok(connection) => connection,
                        Err(error) => return self.fail(error).await,
                    };
                    continue;
                }
                End::Drained => ApiError::NotApplied {
                    reason: None,
                    message: format!("{} is draining", self.client.endpoints().address(id)),
                    retry_after: None,
                },
                End::Lost(error) => {
                    self.outbox.push(GatewayEvent::Disconnected(error.clone()));
                    error
                }
            };
            // In any case, another node is the better choice now.
            self.client.leave(id);
            drop(connection);
            connection = match self.reconnect(error).await {
                Ok(connection) => connection,
                Err(error) => return self.fail(error).await,
            };
        }
    }

    /// The next frame for the node; urgent ones first.
    pub(super) fn next_frame(&mut self) -> Option<Frame> {
        self.urgent.pop_front().or_else(|| self.window.next_unsent().cloned())
    }

    /// Resumes at the node `id`, or at any if that fails.
    async fn resume_at(&mut self, id: EndpointId) -> Result<Connection, ApiError> {
        match self.open(id).await {
            Ok(connection) => Ok(connection),
            Err(error) => self.reconnect(error).await,
        }
    }

    async fn reconnect(&mut self, mut error: ApiError) -> Result<Connection, ApiError> {
        loop {
            let pause = self.pause_after(error)?;
            tracing::debug!(stream = self.stream, ?pause, "resuming the gateway stream");
            self.outbox.flush_during(sleep(pause)).await;
            match self.open(self.client.endpoints().pick_for_stream()).await {
                Ok(connection) => return Ok(connection),
                Err(failed) => error = failed,
            }
        }
    }

    /// How long to wait before the next attempt, or the error if there is none.
    fn pause_after(&mut self, error: ApiError) -> Result<Duration, ApiError> {
        let outlasts_outage = self.outlasts.outage.load(Ordering::Relaxed);
        if outlasts_outage {
            self.resume.postpone();
        }
        let may_pass = match error.reason() {
            Some(ErrorReason::Limit) => true,
            Some(ErrorReason::Unauthenticated | ErrorReason::Forbidden) => {
                self.outlasts.refusal.load(Ordering::Relaxed)
            }
            _ => false,
        };
        if !may_pass {
            return self.resume.fail(error, self.client.entropy());
        }
        tracing::warn!(%error, "the cluster refuses the gateway, which tries again");
        if outlasts_outage { Ok(REFUSAL_PAUSE) } else { self.resume.wait(REFUSAL_PAUSE, error) }
    }

    /// Resumes the stream at the node `id`.
    async fn open(&mut self, id: EndpointId) -> Result<Connection, ApiError> {
        self.connections += 1;
        let opening = Connection::open(&self.client, id, &self.stream, self.connections, &self.declared);
        let connection = self.outbox.flush_during(opening).await?;
        self.begin_again(&connection);
        Ok(connection)
    }

    /// Prepares everything that must be sent again on a new connection.
    fn begin_again(&mut self, connection: &Connection) {
        self.urgent = self.attachments.resume().into_iter().map(Frame::attach).collect();
        lock(&self.redirects).resume();
        let recent = self.recent.resume(Instant::now());
        if !recent.is_empty() {
            self.urgent.push_back(Frame::acknowledgements(recent));
        }
        self.window.rewind();
        let endpoint = self.client.endpoints().address(connection.id).to_string();
        self.outbox.push(GatewayEvent::Resumed { endpoint });
    }

    /// Ends all waiting calls, then reports the error.
    async fn fail(self, error: ApiError) {
        let Self { mut outbox, permits, requests, attachments, totals, .. } = self;
        permits.close();
        drop((requests, attachments, totals));
        outbox.push(GatewayEvent::Failed(error));
        outbox.flush().await;
    }
}
