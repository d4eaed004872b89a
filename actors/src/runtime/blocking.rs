//! Runs CPU-bound work that grows with the city's size, and so may occupy a thread for hundreds of milliseconds.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work` on this thread, after handing the thread's other tasks to another worker. Without that hand-over those
/// tasks would stall, and so would all sockets and timers if this thread was the last to poll them. A simulation has
/// only one thread, so there `work` is simply called.
pub(crate) async fn blocking<T>(work: impl FnOnce() -> T) -> T {
    let result = match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    };
    // Yield so that a cancellation takes effect: during `work` the actor may have been killed, or the runtime may have
    // stopped, after which its timers panic.
    tokio::task::yield_now().await;
    result
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use tokio::task::JoinSet;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_meanwhile() {
        let mut waiting = JoinSet::new();
        waiting.spawn(async {
            let (sender, receiver) = mpsc::channel();
            let mut other = JoinSet::new();
            other.spawn(async move { sender.send(7) });
            blocking(move || receiver.recv_timeout(Duration::from_mins(1))).await
        });
        assert_eq!(waiting.join_all().await, [Ok(7)]);
    }
}
