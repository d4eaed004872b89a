//! What a connector does at the broker while its lease is in doubt, since it cannot ask the cluster for a successor.
//!
//! All instances have one client id, so a successor's connection ends that of the old holder: the broker is the
//! witness. A holder that has lost its connection otherwise returns as a guest, under another id, only to end holds.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_kit::log;
use tokio::io::{AsyncRead, BufReader};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout};

use super::broker::Broker;
use super::orders::Publisher;
use super::packet::{Incoming, Version};
use super::session::{self, Loss, OUTGOING_MAX};

/// A broker that accepts a guest within this time after it has closed a connection has not been restarted.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(2);
/// If the broker is back because the network has healed, the supervisor learns of a successor within this time. A call
/// that began before may last 10 s. The next one follows within 2 s, and may first try nodes that are gone.
const HEALING_PAUSE: Duration = Duration::from_secs(20);
/// A timer that is this late shows that the process was frozen.
const LATENESS_MAX: Duration = Duration::from_secs(2);

/// Whether the end of the connection with the connector's own id shows a successor. `accepts_guest` asks the broker,
/// and is awaited only if that is needed.
pub(super) async fn has_successor(loss: Loss, accepts_guest: impl Future<Output = bool>) -> bool {
    match loss {
        Loss::TakenOver => true,
        // Mosquitto 2.0.11 and MQTT 3.1.1 give no reason.
        Loss::Closed => timeout(WITNESS_TIMEOUT, accepts_guest).await == Ok(true),
        Loss::Other => false,
    }
}

/// Publishes what is due without a session and a subscription, until the connection fails.
pub(super) async fn publish_as_guest(broker: &Broker, publisher: &Publisher<'_>) -> anyhow::Result<()> {
    let link = Box::pin(broker.connect_as_guest()).await?;
    log(format_args!("connected to {broker} as a guest, to end holds while the lease is in doubt"));
    let (reading, writing) = tokio::io::split(link.socket);
    let (outgoing, outgoing_rx) = mpsc::channel(OUTGOING_MAX);
    let publishing = async {
        sleep_awake(HEALING_PAUSE).await;
        publisher.publish(&outgoing, link.receive_maximum).await
    };
    let reading = read_acknowledgements(BufReader::new(reading), link.version, link.keep_alive * 3 / 2, publisher);
    tokio::select! {
        // The reader knows better than the writer why a connection has ended.
        biased;
        Err(error) = reading => Err(error),
        Err(error) = publishing => Err(error),
        written = session::write(writing, outgoing_rx, link.version, link.keep_alive) => written.context("cannot send"),
    }
}

async fn read_acknowledgements(
    mut socket: impl AsyncRead + Unpin,
    version: Version,
    silence_max: Duration,
    publisher: &Publisher<'_>,
) -> anyhow::Result<Infallible> {
    loop {
        if let Incoming::Acknowledged { id, code } = session::next_packet(&mut socket, version, silence_max).await? {
            publisher.acknowledge(id, code);
        }
    }
}

/// Sleeps again if the process was frozen meanwhile, since its supervisor then had no time to ask the cluster.
async fn sleep_awake(pause: Duration) {
    loop {
        let end = Instant::now() + pause;
        sleep_until(end).await;
        if end.elapsed() < LATENESS_MAX {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_takeover_or_a_close_by_a_running_broker_shows_a_successor() {
        assert!(has_successor(Loss::TakenOver, pending()).await);
        assert!(has_successor(Loss::Closed, ready(true)).await);
        assert!(!has_successor(Loss::Closed, ready(false)).await);
        assert!(!has_successor(Loss::Closed, pending()).await);
        assert!(!has_successor(Loss::Other, ready(true)).await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_guest_does_not_count_the_time_in_which_it_was_frozen() {
        let frozen = HEALING_PAUSE * 3;
        let began = Instant::now();
        tokio::join!(biased; sleep_awake(HEALING_PAUSE), tokio::time::advance(frozen));
        assert!(began.elapsed() >= frozen + HEALING_PAUSE);
    }
}
