//! The WebSocket of one station. Calls go in both directions at the same time, one after the other in each.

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
/// The library's default of 128 KiB is too much for thousands of stations.
const READ_BUFFER_BYTES: usize = 2_048;
/// Time for TLS and the HTTP request, and for writing a frame.
const NETWORK_TIMEOUT: Duration = Duration::from_secs(30);
/// A station gets a ping this often, which also keeps its router from forgetting the connection.
const PING_PAUSE: Duration = Duration::from_mins(1);
/// Frames that wait in each direction. Some stations call again before they have their result.
const FRAMES_QUEUED: usize = 8;

type WebSocket = WebSocketStream<TokioIo<Upgraded>>;

/// The id of a call of the connector, with its result or the code of its error. `None`: the reply is broken.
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
    /// A call was answered, so the station is not waiting for the result of its boot.
    pub(super) answered: Notify,
    sink: Mutex<SplitSink<WebSocket, Message>>,
}

/// Serves a connection until it ends. Only its station is affected if it breaks.
pub(super) async fn serve(tcp: TcpStream, central: Arc<Central>) {
    let admission = Box::pin(timeout(NETWORK_TIMEOUT, central.gate.admit(tcp, &central.health)));
    let Some(Ok(Some((Handshake { id, version }, upgraded)))) = central.stop.run_until_cancelled(admission).await
    else {
        return;
    };
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BUFFER_BYTES)
        // Otherwise pongs pile up for a station that pings and does not read.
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
    // A restart of the connector is no outage of its stations.
    if !link.central.stop.is_cancelled() {
        connection.cancel();
    }
    let cause = ended.err().map(|error| format!(": {error}")).unwrap_or_default();
    link.central.health.note(format_args!("{} is disconnected{cause}", link.id));
    // The station may be gone.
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
                    // The queue is full only of replies that nobody waits for.
                    drop(replies.try_send((id, Some(result))));
                    // A station may close at once after it has accepted a reset. Its reply counts first.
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
