//! Runs work that grows with the city, and so may take a thread for hundreds of milliseconds.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Runs `work` here, while another thread takes over this one's tasks. Otherwise they would wait, and so would all
/// sockets and timers if this thread was the last to poll them. A simulation has no other thread.
pub(crate) async fn blocking<T>(work: impl FnOnce() -> T) -> T {
    let result = match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    };
    // The actor may have been killed meanwhile, or the runtime stopped, whose timers then panic.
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
