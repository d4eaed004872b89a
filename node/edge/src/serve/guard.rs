//! Ends the process if the runtime of its supervisors hangs. Its parts could then never regain their leases, and a pod
//! of the edge has no port for a probe.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread::Builder;
use std::time::Duration;

use kvarter_kit::log;
use tokio::time::sleep;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Checks are counted, not time, so a process that was suspended as a whole does not hang.
const HANG_CHECKS: u32 = 30;

/// The process ends unless the returned future is polled or dropped. The guard's thread ends with the future.
pub(super) fn start() -> io::Result<impl Future<Output = !>> {
    let (beats_tx, beats) = sync_channel(1);
    Builder::new().name("guard".to_owned()).spawn(move || {
        if finds_hang(&beats, CHECK_INTERVAL) {
            exit();
        }
    })?;
    Ok(async move {
        loop {
            // One waiting beat is enough.
            beats_tx.try_send(()).unwrap_or_default();
            sleep(CHECK_INTERVAL).await;
        }
    })
}

fn finds_hang(beats: &Receiver<()>, interval: Duration) -> bool {
    let mut missed = 0;
    while missed < HANG_CHECKS {
        match beats.recv_timeout(interval) {
            Ok(()) => missed = 0,
            Err(RecvTimeoutError::Timeout) => missed += 1,
            Err(RecvTimeoutError::Disconnected) => return false,
        }
    }
    true
}

#[expect(clippy::exit, reason = "no other thread can end the process")]
fn exit() -> ! {
    // The log may be what hangs.
    drop(Builder::new().spawn(|| log("error: the supervisor of the parts hangs, so the process ends")));
    std::thread::park_timeout(CHECK_INTERVAL);
    std::process::exit(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_supervisor_counts_as_hung_and_an_ended_one_does_not() {
        let (beats_tx, beats) = sync_channel(1);
        assert!(finds_hang(&beats, Duration::ZERO));
        drop(beats_tx);
        assert!(!finds_hang(&beats, Duration::ZERO));
    }
}
