//! The WebSocket of one station. Calls run in both directions concurrently, but only one at a time in each direction.

use std::sync::Arc;
use std::time::Duration;

use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt as _, StreamExt as _};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::sync::{Mutex, Notify, mpsc};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::Central;
use super::admission::Handshake;
use super::frame::{self, BrokenFrame, CallError, Frame, OcppVersion};
use super::presence::Pings;
use super::station::Station;
use super::steering::Steering;

const OCPP_MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Size of each connection's read buffer. The library's default of 128 KiB is too much for thousands of stations.
const READ_BUFFER_BYTES: usize = 2_048;
/// Timeout for the TLS and HTTP handshakes, and for writing a frame.
const NETWORK_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between pings to a station. They also keep its router from forgetting the connection.
const PING_PAUSE: Duration = Duration::from_mins(1);
/// Maximum number of queued calls, and of queued replies. Some stations send the next call before they have received a
/// result.
const FRAMES_QUEUED: usize = 8;

type WebSocket = WebSocketStream<TokioIo<Upgraded>>;

/// A station's reply to a call of the connector: the call's id, and the result or error code. The second part is `None`
/// if the reply is malformed.
pub(super) type CallReply = (String, Option<Result<Json, String>>);

pub(super) struct StationCall {
    pub(super) id: Json,
    pub(super) action: String,
    pub(super) payload: Json,
}

pub(super) struct StationLink {
    pub(super) central: Arc<Central>,
    pub(super) station: Arc<Station>,
    pub(super) id: String,
    pub(super) version: OcppVersion,
    /// Notified whenever a call has been answered. After that, the station is no longer waiting for the result of its
    /// boot notification.
    pub(super) answered: Notify,
    sink: Mutex<SplitSink<WebSocket, Message>>,
}

/// Serves a connection until it ends. An error affects only that connection's station.
pub(super) async fn serve(tcp: TcpStream, central: Arc<Central>) {
    let admission = Box::pin(timeout(NETWORK_TIMEOUT, central.gate.admit(tcp, &central.health)));
    let Some(Ok(Some((Handshake { id, version }, upgraded)))) = central.stop.run_until_cancelled(admission).await
    else {
        return;
    };
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BUFFER_BYTES)
        // Limit the write buffer, so that pongs cannot pile up for a station that pings but never reads.
        .max_write_buffer_size(OCPP_MESSAGE_BYTES_MAX)
        .max_message_size(Some(OCPP_MESSAGE_BYTES_MAX))
        .max_frame_size(Some(OCPP_MESSAGE_BYTES_MAX));
    let (sink, stream) = WebSocket::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config)).await.split();
    let station = central.stations.named(&id);
    if central.is_shared {
        station.state().forget_progress(central.intake.now());
    }
    let connection = station.connect(central.intake.now());
    central.health.note(format_args!("{id} has connected with {}", version.subprotocol()));
    let link = StationLink { central, station, id, version, answered: Notify::new(), sink: Mutex::new(sink) };
    let (calls, calls_rx) = mpsc::channel(FRAMES_QUEUED);
    let (replies, replies_rx) = mpsc::channel(FRAMES_QUEUED);
    let ended = tokio::select! {
        biased;
        () = connection.cancelled() => return,
        ended = link.answer_all(calls_rx) => ended,
        Err(error) = Steering::new(&link, replies_rx).run() => Err(error),
        ended = link.read(stream, &calls, &replies) => ended,
    };
    // Do not mark the station as offline when it is the connector that is stopping.
    if !link.central.stop.is_cancelled() {
        connection.cancel();
    }
    let cause = ended.err().map(|error| format!(": {error}")).unwrap_or_default();
    link.central.health.note(format_args!("{} is disconnected{cause}", link.id));
    // Ignore errors when closing, because the station may be gone.
    drop(timeout(NETWORK_TIMEOUT, link.sink.into_inner().close()).await);
}

impl StationLink {
    async fn read(
        &self,
        mut stream: SplitStream<WebSocket>,
        calls: &mpsc::Sender<StationCall>,
        replies: &mpsc::Sender<CallReply>,
    ) -> anyhow::Result<()> {
        let mut pings = Pings::default();
        let mut next_ping = Instant::now() + PING_PAUSE;
        loop {
            let Ok(received) = timeout_at(next_ping, self.receive(&mut stream)).await else {
                pings.count()?;
                self.ping().await?;
                next_ping = Instant::now() + PING_PAUSE;
                continue;
            };
            let Some(message) = received? else { return Ok(()) };
            pings.on_frame(message.is_pong());
            self.station.on_frame(self.central.intake.now());
            if !message.is_text() && !message.is_binary() {
                continue;
            }
            let bytes = message.into_data();
            match Frame::parse(&bytes) {
                Ok(Frame::Call { id, action, payload }) => calls.send(StationCall { id, action, payload }).await?,
                Ok(Frame::Reply { id, result }) => {
                    // If the queue is full, drop the reply: that only happens with replies that nothing waits for.
                    drop(replies.try_send((id, Some(result))));
                    // Yield so that the reply is handled before the next read, because a station may disconnect right
                    // after accepting a reset.
                    tokio::task::yield_now().await;
                }
                Err(refusal) => match BrokenFrame::read(&bytes) {
                    BrokenFrame::Call(id) => self.refuse(&id, &CallError::Malformed(refusal)).await?,
                    BrokenFrame::Reply(id) => {
                        self.central.health.count_refused(&self.id, &format!("an answer is broken: {refusal}"));
                        drop(replies.try_send((id, None)));
                    }
                },
            }
        }
    }

    async fn receive(&self, stream: &mut SplitStream<WebSocket>) -> anyhow::Result<Option<Message>> {
        let received = stream.next().await;
        if matches!(received, Some(Err(Error::Capacity(_)))) {
            self.central.health.count_refused(&self.id, &format!("it has over {OCPP_MESSAGE_BYTES_MAX} bytes"));
        }
        Ok(received.transpose()?)
    }

    pub(super) async fn refuse(&self, id: &Json, error: &CallError) -> anyhow::Result<()> {
        self.central.health.count_refused(&self.id, &error.to_string());
        self.send(&frame::error(id, error, self.version)).await
    }

    pub(super) async fn send(&self, frame: &Json) -> anyhow::Result<()> {
        self.write(Message::text(frame.to_string())).await
    }

    pub(super) async fn ping(&self) -> anyhow::Result<()> {
        self.write(Message::Ping(Vec::new().into())).await
    }

    async fn write(&self, message: Message) -> anyhow::Result<()> {
        Ok(timeout(NETWORK_TIMEOUT, self.sink.lock().await.send(message)).await??)
    }
}
