//! The request to end a long-running client.

use std::io;

use tokio::signal::unix::{SignalKind, signal};

/// Handles SIGTERM and SIGINT from now on, and returns a future that resolves at the first. Needs a tokio runtime.
pub fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}
