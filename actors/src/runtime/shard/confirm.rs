//! Linearizable reads: one ReadIndex serves all reads that arrived before it began.

use kvarter_cluster::ShardHandle;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::Criticality;

/// Maximum number of reads that wait for the next ReadIndex, including the capacity reserved for more critical reads.
/// Further reads are refused as overload.
const WAITING_MAX: usize = 4_096;

/// Why a read cannot be confirmed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unconfirmed {
    NotLeader,
    Overloaded,
}

type Waiter = oneshot::Sender<Result<(), Unconfirmed>>;

#[derive(Clone)]
pub(crate) struct Confirmations {
    waiters: mpsc::Sender<Waiter>,
}

impl Confirmations {
    /// Starts the confirming task on `tasks`; it runs until `stop`.
    pub(crate) fn start(handle: ShardHandle, tasks: &TaskTracker, stop: CancellationToken) -> Self {
        let (waiters, mut queue) = mpsc::channel::<Waiter>(WAITING_MAX);
        tasks.spawn(async move {
            let rounds = async {
                let mut round = Vec::new();
                while queue.recv_many(&mut round, WAITING_MAX).await > 0 {
                    let outcome = handle.read_index().await;
                    // A failed ReadIndex is reported as lost leadership, since without a quorum another node may be the
                    // leader by now.
                    let outcome = outcome.map(|_| ()).map_err(|_unconfirmed| Unconfirmed::NotLeader);
                    // Send errors are ignored, since a reader may have stopped waiting.
                    round.drain(..).for_each(|waiter| drop(waiter.send(outcome.clone())));
                }
            };
            stop.run_until_cancelled(rounds).await;
        });
        Self { waiters }
    }

    /// Confirms that this node is the leader, and waits until everything that was committed before the call is applied
    /// here.
    pub(crate) async fn confirm(&self, criticality: Criticality) -> Result<(), Unconfirmed> {
        if WAITING_MAX - self.waiters.capacity() >= criticality.share_of(WAITING_MAX) {
            return Err(Unconfirmed::Overloaded);
        }
        let (waiter, outcome) = oneshot::channel();
        self.waiters.try_send(waiter).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => Unconfirmed::Overloaded,
            mpsc::error::TrySendError::Closed(_) => Unconfirmed::NotLeader,
        })?;
        outcome.await.unwrap_or(Err(Unconfirmed::NotLeader))
    }
}
