//! The devices' side of MQTT, for the simulator: one connection that publishes with QoS 1 and has one subscription.
//!
//! Not here: credentials, a stored session, and reconnecting.

use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use kvarter_conventions::time::as_u32::DAY_S;
use tokio::io::{AsyncRead, BufReader};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;

use super::broker::{Broker, Link, described};
use super::packet::{self, FAILURE, Incoming, Outgoing, Publish, SUBSCRIPTION_ID, Version};
use super::{orders, session};

/// How long the broker keeps a message for a disconnected subscriber: one day.
const MESSAGE_EXPIRY_S: u32 = DAY_S;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MqttMessage {
    /// The topic, which may be at most 65,535 bytes long.
    pub topic: String,
    pub payload: Vec<u8>,
}

pub struct MqttClient(Link);

impl MqttClient {
    /// Connects to `mqtt://HOST[:PORT]` or `mqtts://HOST[:PORT]`.
    pub async fn connect(address: &str) -> anyhow::Result<Self> {
        Broker::connect_once(address).await.map(Self)
    }

    /// Publishes `messages` until that channel is closed and the broker has acknowledged them all. Meanwhile, messages
    /// that match `filter` are sent to `received`. The caller must drain that channel, or publishing stalls.
    pub async fn run(
        self,
        filter: &str,
        messages: mpsc::Receiver<MqttMessage>,
        received: mpsc::Sender<MqttMessage>,
    ) -> anyhow::Result<()> {
        let Link { socket, version, keep_alive, receive_maximum, .. } = self.0;
        let (reading, writing) = tokio::io::split(socket);
        let (outgoing, outgoing_rx) = mpsc::channel(session::OUTGOING_MAX);
        outgoing.send(Outgoing::Subscribe { filter: filter.to_owned(), state_filters: Vec::new() }).await?;
        let window = receive_maximum.min(orders::IN_FLIGHT_MAX);
        let connection = Connection { outgoing, window, permits: Semaphore::new(window.into()) };
        tokio::select! {
            // Prefer the reader's error, because it explains better than the writer's why the connection ended.
            biased;
            Err(error) = connection.read(BufReader::new(reading), version, keep_alive * 3 / 2, received) => Err(error),
            Err(error) = connection.publish(messages) => Err(error),
            written = session::write(writing, outgoing_rx, version, keep_alive, |_| {}) => written.context("cannot send"),
        }
    }
}

struct Connection {
    outgoing: mpsc::Sender<Outgoing>,
    /// Maximum number of unacknowledged messages.
    window: u16,
    /// One permit for each further message that fits into the window.
    permits: Semaphore,
}

impl Connection {
    async fn publish(&self, mut messages: mpsc::Receiver<MqttMessage>) -> anyhow::Result<!> {
        // Cycling through the packet ids is safe: a broker acknowledges in order, so an id is free long before it is
        // reused.
        for id in (SUBSCRIPTION_ID + 1..=u16::MAX).cycle() {
            let Some(MqttMessage { topic, payload }) = messages.recv().await else { break };
            self.permits.acquire().await?.forget();
            self.outgoing.send(Outgoing::Publish { id, topic, payload, expiry_s: Some(MESSAGE_EXPIRY_S) }).await?;
        }
        self.permits.acquire_many(self.window.into()).await?.forget();
        self.outgoing.send(Outgoing::Disconnect).await?;
        std::future::pending().await
    }

    async fn read(
        &self,
        mut socket: impl AsyncRead + Unpin,
        version: Version,
        silence_max: Duration,
        received: mpsc::Sender<MqttMessage>,
    ) -> anyhow::Result<!> {
        loop {
            let read = timeout(silence_max, packet::read(&mut socket, version)).await;
            let read = read.map_err(|_elapsed| anyhow!("it has not answered for {silence_max:?}"))?;
            match read.map_err(|error| anyhow!(described(&error)))? {
                Incoming::Publish(Publish { id, topic, payload, .. }) => {
                    let payload = payload.map_err(|bytes| anyhow!("{topic} has a message of {bytes} bytes"))?;
                    received.send(MqttMessage { topic, payload: payload.into() }).await?;
                    if let Some(id) = id {
                        self.outgoing.send(Outgoing::Acknowledge { id }).await?;
                    }
                }
                Incoming::Acknowledged { code, .. } => {
                    ensure!(code < FAILURE, "it refuses a message: {}", packet::reason(code));
                    self.permits.add_permits(1);
                }
                Incoming::Subscribed { code } => {
                    ensure!(code < FAILURE, "it refuses the subscription: {}", packet::reason(code));
                }
                Incoming::Pong => {}
                Incoming::Disconnect { code } => bail!("it has ended the connection: {}", packet::reason(code)),
                Incoming::Connected { .. } => bail!("it has accepted the connection twice"),
            }
        }
    }
}
