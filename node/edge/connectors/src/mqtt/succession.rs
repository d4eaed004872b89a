//! How an instance of the connector uses the broker to detect a successor (another instance that has taken over), while
//! it cannot reach the cluster to renew its lease.
//!
//! All instances of a connector have the same client id, so each new connection ends the previous one. If an instance
//! without the lease loses its connection and still has devices to return to local control, it reconnects *on
//! probation*: it waits before publishing anything. If a successor exists, it takes the session back during that wait.
//!
//! This needs no topic of our own, and therefore no additional permission at the broker.

use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout};

use super::BACKOFF;
use super::broker::Broker;
use super::orders::Publisher;
use super::session::Loss;
use crate::lease::Lease;

/// How long an instance without the connector's lease waits before publishing on a new connection. If that connection
/// has displaced another instance, the other one reconnects within this time and takes the session back.
const PROBATION: Duration = BACKOFF.max.saturating_add(Duration::from_secs(2));
/// If the broker accepts a test login within this time after closing our connection, the cause was not a restart of the
/// broker.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an instance without the connector's lease waits before reconnecting once the broker is reachable again. If
/// the network has healed, that is enough to learn from the cluster that another instance has taken over: a call that
/// began earlier may last 10 s, and the next one follows within 2 s and may first try nodes that are gone.
const HEALING_PAUSE: Duration = Duration::from_secs(20);
/// A timer that is this late shows that the process was frozen.
const LATENESS_MAX: Duration = Duration::from_secs(2);

/// Returns whether the way in which a connection ended proves that another instance of the connector has taken over the
/// session. `accepts_guest` tries a test login at the broker, and is awaited only if needed.
pub(super) async fn has_successor(loss: Loss, accepts_guest: impl Future<Output = bool>) -> bool {
    match loss {
        Loss::TakenOver => true,
        // Mosquitto 2.0.11 and MQTT 3.1.1 give no reason for a takeover, so check whether the broker is still running.
        Loss::Closed => timeout(WITNESS_TIMEOUT, accepts_guest).await == Ok(true),
        Loss::Other => false,
    }
}

/// Waits until this instance, which has lost the connector's lease, should reconnect to the broker. Reconnecting may
/// disconnect an instance that has taken over. So this never returns unless this instance has sent desired values to
/// devices, which it may have to end. Fails if the broker is unreachable.
pub(super) async fn wait_for_need(broker: &Broker, publisher: &Publisher<'_>) -> anyhow::Result<()> {
    Box::pin(broker.try_login()).await?;
    sleep_awake(HEALING_PAUSE).await;
    if !publisher.has_recipients() {
        std::future::pending::<()>().await;
    }
    Ok(())
}

/// Waits until a new connection may publish: this instance holds the connector's lease, or has waited long enough for
/// any other instance to take the session back.
pub(super) async fn pass_probation(lease: &Lease) {
    tokio::select! {
        () = lease.held() => {}
        () = sleep_awake(PROBATION) => {}
    }
}

/// Sleeps for `pause`, and starts over if the process was frozen in the meantime, because it then had no chance to
/// learn that another instance has taken over.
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

    use tokio::sync::watch;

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
    async fn without_the_lease_a_connection_publishes_only_after_the_longest_pause_of_a_successor() {
        let (held_tx, held) = watch::channel(true);
        let lease = Lease(held);
        let began = Instant::now();
        pass_probation(&lease).await;
        assert_eq!(began.elapsed(), Duration::ZERO);
        held_tx.send_replace(false);
        pass_probation(&lease).await;
        assert!(began.elapsed() > BACKOFF.longest(u32::MAX));
    }

    #[tokio::test(start_paused = true)]
    async fn time_in_which_the_process_was_frozen_does_not_count_as_waiting() {
        let frozen = HEALING_PAUSE * 3;
        let began = Instant::now();
        tokio::join!(biased; sleep_awake(HEALING_PAUSE), tokio::time::advance(frozen));
        assert!(began.elapsed() >= frozen + HEALING_PAUSE);
    }
}
