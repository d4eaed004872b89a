//! Sends batches of messages to a broker with QoS 1, for `kvarter publish`.
//!
//! It has no stored session: after a failure, the caller sends the whole batch again. Not here: subscriptions.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use kvarter_kit::tls::Socket;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::timeout;

use super::broker::{Broker, BrokerArguments, Link, described};
use super::client::MqttMessage;
use super::packet::{self, FAILURE, Incoming, Outgoing, Version};

/// Unacknowledged messages. Their acknowledgements fit into a socket's buffer, so the broker never waits for a read.
const UNACKNOWLEDGED_MAX: u16 = 1_000;
/// For each write, and for each answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// An acknowledgement has a few bytes, and at most a short text with its reason.
const ACKNOWLEDGEMENT_BYTES_MAX: u64 = 4 << 10;

/// Whether `kvarter publish` has written this message. A connector that stored it would have it published again.
pub fn is_published(payload: &[u8]) -> bool {
    payload.starts_with(br#"{"kvarter":"#)
}

/// It connects when it has something to send, and shows itself as the broker's address.
pub struct MqttSender {
    broker: Broker,
    connection: Option<SenderConnection>,
}

struct SenderConnection {
    socket: BufReader<Box<dyn Socket>>,
    version: Version,
    /// The number of messages that may be unacknowledged.
    window: usize,
    packet_bytes_max: usize,
}

impl MqttSender {
    /// `None` if the arguments name no broker. It reads their files, and uses no network.
    pub fn new(arguments: BrokerArguments) -> anyhow::Result<Option<Self>> {
        Ok(arguments.broker()?.map(|broker| Self { broker, connection: None }))
    }

    /// Logs in, and sends no message.
    pub async fn probe(&self) -> anyhow::Result<()> {
        self.broker.try_login().await.with_context(|| self.broker.to_string())
    }

    /// Sends `messages` in their order, and returns when the broker has acknowledged them all. Without messages, it
    /// checks the connection, and keeps it open.
    pub async fn send(&mut self, messages: Vec<MqttMessage>) -> anyhow::Result<()> {
        Box::pin(self.try_sending(messages)).await.with_context(|| self.broker.to_string())
    }

    async fn connect(&self) -> anyhow::Result<SenderConnection> {
        let link = self.broker.connect_without_session().await?;
        if link.version == Version::V3 {
            let cause = "cannot report a denied topic, so check that a subscriber gets the messages";
            kvarter_kit::log(format_args!("warning: {} speaks MQTT 3.1.1, which {cause}", self.broker));
        }
        Ok(SenderConnection::new(link))
    }

    /// The connection is kept only after a success, since its state is unknown otherwise.
    async fn try_sending(&mut self, messages: Vec<MqttMessage>) -> anyhow::Result<()> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        if messages.is_empty() {
            connection.ping().await?;
        } else {
            connection.publish(messages).await?;
        }
        self.connection = Some(connection);
        Ok(())
    }
}

impl fmt::Display for MqttSender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.broker, f)
    }
}

impl SenderConnection {
    fn new(link: Link) -> Self {
        let window = link.receive_maximum.min(UNACKNOWLEDGED_MAX).into();
        Self {
            socket: BufReader::new(link.socket),
            version: link.version,
            window,
            packet_bytes_max: link.packet_bytes_max,
        }
    }

    async fn ping(&mut self) -> anyhow::Result<()> {
        let mut bytes = Vec::new();
        Outgoing::Ping.encode(self.version, &mut bytes);
        self.write(&bytes).await?;
        ensure!(self.read().await? == Incoming::Pong, "it answers a ping with something else");
        Ok(())
    }

    async fn publish(&mut self, messages: Vec<MqttMessage>) -> anyhow::Result<()> {
        let mut unsent = messages.into_iter().zip((1..=u16::MAX).cycle());
        let mut unacknowledged = BTreeSet::new();
        loop {
            let mut bytes = Vec::new();
            for (MqttMessage { topic, payload }, id) in unsent.by_ref().take(self.window - unacknowledged.len()) {
                let start = bytes.len();
                Outgoing::Publish { id, topic, payload, expiry_s: None }.encode(self.version, &mut bytes);
                let (length, limit) = (bytes.len() - start, self.packet_bytes_max);
                ensure!(
                    length <= limit,
                    "a message has {length} bytes, but it takes only {limit}: raise its packet size"
                );
                unacknowledged.insert(id);
            }
            if unacknowledged.is_empty() {
                return Ok(());
            }
            self.write(&bytes).await?;
            self.read_acknowledgements(&mut unacknowledged).await?;
        }
    }

    /// Waits for one acknowledgement, and also takes those that have arrived with it.
    async fn read_acknowledgements(&mut self, unacknowledged: &mut BTreeSet<u16>) -> anyhow::Result<()> {
        loop {
            let Incoming::Acknowledged { id, code } = self.read().await? else {
                bail!("it answers a message with something other than an acknowledgement");
            };
            ensure!(code < FAILURE, "it refuses a message: {}", packet::reason(code));
            ensure!(unacknowledged.remove(&id), "it acknowledges a message that was not sent");
            if self.socket.buffer().is_empty() || unacknowledged.is_empty() {
                return Ok(());
            }
        }
    }

    async fn write(&mut self, bytes: &[u8]) -> anyhow::Result<()> {
        let writing = async {
            self.socket.write_all(bytes).await?;
            self.socket.flush().await
        };
        let written = timeout(ANSWER_TIMEOUT, writing).await;
        written.map_err(|_elapsed| anyhow!("it has not read for {ANSWER_TIMEOUT:?}"))?.context("cannot send")
    }

    async fn read(&mut self) -> anyhow::Result<Incoming> {
        let mut limited = (&mut self.socket).take(ACKNOWLEDGEMENT_BYTES_MAX);
        let read = timeout(ANSWER_TIMEOUT, packet::read(&mut limited, self.version)).await;
        ensure!(limited.limit() > 0, "its answer has {ACKNOWLEDGEMENT_BYTES_MAX} bytes or more");
        match read.map_err(|_elapsed| anyhow!("it has not answered for {ANSWER_TIMEOUT:?}"))? {
            Ok(Incoming::Disconnect { code }) => bail!("it has ended the connection: {}", packet::reason(code)),
            Ok(packet) => Ok(packet),
            Err(error) => bail!(described(&error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Publishes three messages to a broker whose answers are already waiting.
    async fn publish_with(answers: &[u8]) -> Result<(), String> {
        publish_within(answers, 9).await
    }

    /// Each message takes 9 bytes.
    async fn publish_within(answers: &[u8], packet_bytes_max: usize) -> Result<(), String> {
        let (socket, mut broker) = tokio::io::duplex(64 << 10);
        broker.write_all(answers).await.unwrap();
        let socket: Box<dyn Socket> = Box::new(socket);
        let mut connection =
            SenderConnection { socket: BufReader::new(socket), version: Version::V5, window: 2, packet_bytes_max };
        let message = MqttMessage { topic: "a".to_owned(), payload: b"1".to_vec() };
        connection.publish(vec![message; 3]).await.map_err(|error| error.to_string())
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_is_sent_only_when_the_broker_has_accepted_each_message() {
        assert_eq!(publish_with(b"\x40\x02\0\x01\x40\x02\0\x02\x40\x02\0\x03").await, Ok(()));
        let silent = publish_with(b"\x40\x02\0\x01\x40\x02\0\x02").await.unwrap_err();
        assert!(silent.starts_with("it has not answered"), "{silent}");
        let refused = publish_with(b"\x40\x03\0\x01\x87").await.unwrap_err();
        assert!(refused.starts_with("it refuses a message"), "{refused}");
        let too_large = publish_within(b"", 8).await.unwrap_err();
        assert!(too_large.starts_with("a message has 9 bytes, but it takes only 8"), "{too_large}");
    }

    #[tokio::test(start_paused = true)]
    async fn an_oversized_or_malformed_answer_of_a_broker_is_refused_at_once() {
        let began = tokio::time::Instant::now();
        let oversized = [b"\x40\xff\xff\xff\x7f".as_slice(), &[0; 8 << 10]].concat();
        assert_eq!(publish_with(&oversized).await.unwrap_err(), "its answer has 4096 bytes or more");
        assert_eq!(publish_with(b"\x00\x00").await.unwrap_err(), "it does not answer in MQTT 5");
        assert_eq!(began.elapsed(), Duration::ZERO);
    }
}
