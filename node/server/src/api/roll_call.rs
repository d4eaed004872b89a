//! Finds out which peers are responding, for the cluster status. Every client polls that status, so frequent calls
//! share one round of pings to the peers.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_cluster::NodeId;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Time between two rounds of pings under steady load, and therefore how old a shared result can be.
const INTERVAL: Duration = Duration::from_millis(250);
/// Burst allowance: the rate limit on rounds of pings saves up at most this much unused time. Occasional calls
/// therefore always get a fresh round.
const LEAD_MAX: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct RollCall(Mutex<Option<LastRound>>);

struct LastRound {
    answering: BTreeSet<NodeId>,
    ended_at: Instant,
    /// When the next round of pings would be due at the steady rate.
    next_at: Instant,
}

impl RollCall {
    /// Returns the responding peers by running `ask`. Reuses the last result if a round finished while this call
    /// waited, or if the rate of rounds is exceeded.
    pub(super) async fn answering(&self, ask: impl Future<Output = BTreeSet<NodeId>>) -> BTreeSet<NodeId> {
        let called_at = Instant::now();
        let mut last = self.0.lock().await;
        let next_at = match &*last {
            Some(round) if round.ended_at > called_at || round.next_at > called_at + LEAD_MAX => {
                return round.answering.clone();
            }
            Some(round) => round.next_at.max(called_at) + INTERVAL,
            None => called_at + INTERVAL,
        };
        let answering = ask.await;
        *last = Some(LastRound { answering: answering.clone(), ended_at: Instant::now(), next_at });
        answering
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn rare_calls_each_ping_the_peers_and_frequent_calls_share_four_rounds_per_second() {
        let roll_call = RollCall::default();
        let mut rounds = BTreeSet::new();
        for call in 0..1_000 {
            rounds.extend(roll_call.answering(async { BTreeSet::from([NodeId(call)]) }).await);
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(rounds.range(..NodeId(40)).count(), 40);
        assert_eq!(rounds.range(NodeId(500)..).count(), 20);
    }
}
