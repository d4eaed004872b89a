//! What a connector does at the broker while its lease is in doubt, since it cannot ask the cluster for a successor.
//!
//! All instances have one client id, so each connection ends the one before: the broker is the witness. A holder that
//! has lost its connection, and has holds to end, connects again on probation. A successor then takes the session back
//! before the holder publishes anything. This needs no topic of our own, and so no further right at the broker.

use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout};

use super::BACKOFF;
use super::broker::Broker;
use super::orders::Publisher;
use super::session::Loss;
use crate::lease::Lease;

/// A successor whose connection has ended makes a new one within this time.
const PROBATION: Duration = BACKOFF.max.saturating_add(Duration::from_secs(2));
/// A broker that accepts a guest within this time after it has closed a connection has not been restarted.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(2);
/// If the broker is back because the network has healed, the supervisor learns of a successor within this time. A call
/// that began before may last 10 s. The next one follows within 2 s, and may first try nodes that are gone.
const HEALING_PAUSE: Duration = Duration::from_secs(20);
/// A timer that is this late shows that the process was frozen.
const LATENESS_MAX: Duration = Duration::from_secs(2);

/// Whether the end of a connection on probation shows a successor. `accepts_guest` asks the broker, and is awaited only
/// if that is needed.
pub(super) async fn has_successor(loss: Loss, accepts_guest: impl Future<Output = bool>) -> bool {
    match loss {
        Loss::TakenOver => true,
        // Mosquitto 2.0.11 and MQTT 3.1.1 give no reason.
        Loss::Closed => timeout(WITNESS_TIMEOUT, accepts_guest).await == Ok(true),
        Loss::Other => false,
    }
}

/// Returns when a holder without its lease has reason to disturb a successor. Fails while the broker is out of reach.
pub(super) async fn wait_for_need(broker: &Broker, publisher: &Publisher<'_>) -> anyhow::Result<()> {
    Box::pin(broker.try_login()).await?;
    sleep_awake(HEALING_PAUSE).await;
    if !publisher.has_recipients() {
        std::future::pending::<()>().await;
    }
    Ok(())
}

/// Returns when a new connection may publish.
pub(super) async fn pass_probation(lease: &Lease) {
    tokio::select! {
        () = lease.held() => {}
        () = sleep_awake(PROBATION) => {}
    }
}

/// Sleeps again if the process was frozen meanwhile, since it then had no time to learn of a successor.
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
    async fn a_holder_does_not_count_the_time_in_which_it_was_frozen() {
        let frozen = HEALING_PAUSE * 3;
        let began = Instant::now();
        tokio::join!(biased; sleep_awake(HEALING_PAUSE), tokio::time::advance(frozen));
        assert!(began.elapsed() >= frozen + HEALING_PAUSE);
    }
}
