//! The barrier that a node passes at start-up: the cluster must have `VERSION_MIN` and its built-in kinds before
//! anything decides, reads or converts the city's data. No code behind the barrier knows an older cluster version.
//!
//! A task waits with [`City::after_barrier`], and a client's call with [`City::pass_barrier`]. The reasons are in
//! `cluster/docs/decisions/migration.md`.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::timeout;

use super::upgrade::CATALOG_WAIT_MAX;
use super::{City, Inner};
use crate::message::{Failure, FailureReason};

/// How long a call waits for a barrier that is about to open. This is below the clients' default deadline of 3 s.
const CALL_WAIT_MAX: Duration = Duration::from_secs(2);
/// How often a waiting node checks why the version does not rise, to log it.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

impl City {
    /// Runs `task` once the barrier is open. If the city stops before, the task is dropped.
    pub fn after_barrier(&self, task: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        let inner = Arc::clone(&self.inner);
        // Box the task, so that its state is not part of this future twice.
        let task = Box::pin(task);
        Box::pin(async move {
            tokio::select! {
                biased;
                () = inner.barrier.wait() => task.await,
                () = inner.stop.cancelled() => {}
            }
        })
    }

    /// Fails with `NOT_LEADER`, and says what the operator can do, unless the barrier is open or opens within moments.
    pub async fn pass_barrier(&self) -> Result<(), Failure> {
        if self.inner.barrier.initialized() {
            return Ok(());
        }
        let text = match self.cluster().upgrade_obstacle() {
            Some(obstacle) => obstacle,
            None if timeout(CALL_WAIT_MAX, self.inner.barrier.wait()).await.is_ok() => return Ok(()),
            None => "the cluster's version and its built-in kinds are being upgraded: try again".to_owned(),
        };
        Err(Failure::new(FailureReason::NotLeader, text))
    }
}

impl Inner {
    /// Opens the barrier when the cluster has the version and this node has its kinds. Returns early if the city stops.
    pub(super) async fn open_barrier(self: Arc<Self>) {
        let opening = async {
            if !self.cluster.meta().has_version_min() {
                self.wait_and_log_obstacles().await;
                self.wait_for_kinds().await;
            } else {
                // The stored kinds are recent enough, so shards must not wait for a meta group without a quorum.
                drop(timeout(CATALOG_WAIT_MAX, self.wait_for_kinds()).await);
            }
            self.barrier.set(()).expect("only this task opens the barrier");
        };
        self.stop.run_until_cancelled(opening).await;
    }

    async fn wait_and_log_obstacles(&self) {
        let mut logged = None;
        while timeout(LOG_INTERVAL, self.cluster.wait_for_version_min()).await.is_err() {
            let obstacle = self.cluster.upgrade_obstacle();
            if let Some(reason) = &obstacle
                && obstacle != logged
            {
                tracing::warn!(reason, "this node serves only the administration of the cluster");
            }
            logged = obstacle;
        }
    }
}
