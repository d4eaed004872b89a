//! Requests to end the process: signals, and the end of standard input if a supervisor holds it.

use std::io;
use std::os::fd::AsFd;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Receives SIGTERM and SIGINT instead of being killed by them.
pub struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
    stdin_pipe: Option<pipe::Receiver>,
}

impl StopSignals {
    /// Starts listening for signals, which needs a tokio runtime. With `stop_with_stdin`, the end of standard input
    /// counts as a signal too. It must then be a pipe from the supervisor, which closes whenever the supervisor ends.
    pub fn listen(stop_with_stdin: bool) -> io::Result<Self> {
        let stdin_pipe = if stop_with_stdin { Some(open_stdin()?) } else { None };
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            stdin_pipe,
        })
    }

    /// Waits for the next signal and returns its name. Cancel safe.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
            () = end_of(&mut self.stdin_pipe) => "end of standard input",
        }
    }
}

fn open_stdin() -> io::Result<pipe::Receiver> {
    pipe::Receiver::from_owned_fd(io::stdin().as_fd().try_clone_to_owned()?)
}

/// Waits until the supervisor's pipe closes, which is reported only once. Never returns if there is no pipe.
async fn end_of(stdin_pipe: &mut Option<pipe::Receiver>) {
    let mut ignored = [0; 64];
    while let Some(pipe) = stdin_pipe {
        // If the pipe cannot be read, the supervisor is gone too.
        if matches!(pipe.read(&mut ignored).await, Ok(0) | Err(_)) {
            *stdin_pipe = None;
            return;
        }
    }
    std::future::pending().await
}
