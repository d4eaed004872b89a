//! The setting `drill.hang_file`: blocks every worker of the application's runtime, as a deadlock would.
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::task::JoinSet;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Spawns tasks that block every worker thread while `file` exists. Does nothing if the path is empty.
pub(super) fn allow(file: &Path, tasks: &mut JoinSet<()>) {
    if file.as_os_str().is_empty() {
        return;
    }
    tracing::error!(file = %file.display(), "`drill.hang_file` is set. Never use it in production");
    for _ in 0..Handle::current().metrics().num_workers() {
        tasks.spawn(block_while_present(file.to_owned()));
    }
}

#[expect(clippy::disallowed_methods, reason = "blocking the thread is the fault")]
async fn block_while_present(file: PathBuf) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        while file.exists() {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}
