//! Which peers answer, for the cluster's status. Every client polls that, so frequent calls share their results.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_cluster::NodeId;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Between two rounds under steady load, and so the age that a shared result can have.
const INTERVAL: Duration = Duration::from_millis(250);
/// Rounds may be this far ahead of that pace, so that occasional calls each get their own.
const LEAD_MAX: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct RollCall(Mutex<Option<LastRound>>);

struct LastRound {
    answering: BTreeSet<NodeId>,
    ended_at: Instant,
    /// When the next round would be due at a steady pace.
    next_at: Instant,
}

impl RollCall {
    /// Awaits `ask`, unless another round is running or there have been too many.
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
    async fn few_calls_each_ask_the_peers_and_many_share_four_rounds_a_second() {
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
