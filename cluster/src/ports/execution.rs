//! Where the cluster's tasks run: in production on a runtime of their own, in a simulation on the caller's single
//! thread, where every run is repeatable. (The storage port decides whether there are threads that wait for disks.)

use std::io;
use std::num::NonZero;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::task::JoinError;
use tokio_util::sync::CancellationToken;

/// Longest wait for tasks that do not end by themselves.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// With at least this many processors, Raft cores run on two threads.
const SEVERAL_THREADS_FROM: usize = 8;

/// Where the Raft cores, their transport and the background tasks run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Execution {
    /// On a separate runtime, so that a busy application cannot make a leader miss its heartbeats.
    OwnRuntime,
    /// On the runtime from which the cluster is started.
    CallersRuntime,
}

impl Execution {
    pub(crate) fn raft_runtime(self) -> io::Result<RaftRuntime> {
        let runtime = match self {
            Self::OwnRuntime => {
                let mut builder = tokio::runtime::Builder::new_multi_thread();
                // Passing many small tasks between threads costs more than parallelism saves. More than two threads
                // would wait for the same disk.
                let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
                let threads = if processors < SEVERAL_THREADS_FROM { 1 } else { 2 };
                // Disable tokio's LIFO slot, which runs a woken task at once. The task then waits in the queue, and
                // finds a larger batch of work when it runs.
                #[cfg(tokio_unstable)]
                builder.disable_lifo_slot();
                builder.worker_threads(threads).thread_name("raft");
                Some(builder.enable_all().build()?)
            }
            Self::CallersRuntime => None,
        };
        Ok(RaftRuntime { runtime, stop: CancellationToken::new() })
    }
}

/// The runtime of the Raft cores, their transport and the background tasks.
pub(crate) struct RaftRuntime {
    /// The separate runtime, or `None` if the caller's is used. A `Runtime` must not be dropped in async code.
    runtime: Option<Runtime>,
    /// Cancelled before any task of `runtime` is dropped, so that the remaining tasks know why the others are gone.
    pub(crate) stop: CancellationToken,
}

impl RaftRuntime {
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, JoinError> {
        match &self.runtime {
            Some(runtime) => runtime.spawn(task).await,
            None => Ok(task.await),
        }
    }

    /// Takes the runtime out, to stop it.
    fn take(&mut self) -> Option<Runtime> {
        self.runtime.take().inspect(|_| self.stop.cancel())
    }

    /// Waits for the last tasks, since they keep the stores open. Afterwards the directory can be opened again.
    pub(crate) async fn end(mut self) {
        let Some(runtime) = self.take() else { return };
        if let Err(error) = tokio::task::spawn_blocking(move || runtime.shutdown_timeout(SHUTDOWN_TIMEOUT)).await {
            tracing::error!(%error, "the cluster's runtime did not end");
        }
    }
}

impl Drop for RaftRuntime {
    /// Aborts the tasks, as a crash would; `Cluster::shutdown` is the orderly way.
    fn drop(&mut self) {
        if let Some(runtime) = self.take() {
            runtime.shutdown_background();
        }
    }
}
