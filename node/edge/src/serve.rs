//! `kvarter edge`: gives the supervisor the parts of the file, again after each reload, until a signal stops it.

mod guard;

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use futures::future::LocalBoxFuture;
use kvarter_kit::{counted, log, stop_signal, watchdog};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::plan::{Plan, PlanSource};
use crate::supervisor::Supervisor;

/// Watched files are read once they have not changed for this long, so that one that is being written is not.
const WATCH_PAUSE: Duration = Duration::from_secs(2);

/// Differs after a file was written or replaced.
#[derive(PartialEq)]
struct Stamp {
    inode: u64,
    bytes: u64,
    /// Seconds and nanoseconds.
    changed: (i64, i64),
}

/// Fails at once if the file has a fault. Reading blocks this thread, so the runtime needs another for the supervisor.
pub fn serve(source: &PlanSource, server: String, is_watching: bool) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    Box::pin(async move {
        let stop = stop_signal().context("cannot install signal handlers")?;
        let hangups = signal(SignalKind::hangup()).context("cannot install signal handlers")?;
        let mut watchdogs = JoinSet::new();
        watchdogs.spawn(watchdog::feed(|| true));
        watchdogs.spawn(guard::start().context("cannot start a thread")?);
        let plan = source.read()?;
        log(format_args!("{} has {} for {server}", source.file.display(), counted(plan.parts.len(), "part")));
        let supervisor = Supervisor::start(server).await?;
        let ended = tokio::select! {
            ended = follow(source, plan, &supervisor, hangups, is_watching) => ended,
            () = supervisor.needs_restart() => Err(anyhow!("a part hangs: start `kvarter edge` again")),
            () = stop => Ok(()),
        };
        supervisor.stop().await;
        ended
    })
}

/// Applies `first`, and then the file at each reload. It ends only if the supervisor fails.
async fn follow(
    source: &PlanSource,
    first: Plan,
    supervisor: &Supervisor,
    mut hangups: Signal,
    is_watching: bool,
) -> anyhow::Result<()> {
    let Plan { parts, mut files } = first;
    supervisor.apply(parts).await?;
    // Taken before a reading, so that no change during it is missed. Empty: the files must be read again.
    let mut applied = Vec::new();
    let mut refusal = String::new();
    loop {
        let is_asked = tokio::select! {
            _ = hangups.recv() => true,
            () = settled_change(&files, &applied), if is_watching => false,
        };
        applied = stamps(&files);
        match source.read() {
            Ok(plan) => {
                files = plan.files;
                supervisor.apply(plan.parts).await?;
                if is_asked || !refusal.is_empty() {
                    log(format_args!("reloaded {}", source.file.display()));
                }
                refusal.clear();
            }
            Err(error) => {
                // The fault may be in a file that is not among `files` yet.
                applied.clear();
                let faults = format!("{error:#}");
                if is_asked || faults != refusal {
                    faults.lines().for_each(log);
                    log("the reload is refused, and all parts go on as before");
                }
                refusal = faults;
            }
        }
    }
}

/// Returns when the files differ from `known`, and have stopped changing.
async fn settled_change(files: &[PathBuf], known: &[Option<Stamp>]) {
    let mut before = stamps(files);
    loop {
        sleep(WATCH_PAUSE).await;
        let now = stamps(files);
        if now == before && now != known {
            return;
        }
        before = now;
    }
}

/// Follows symbolic links, which Kubernetes switches to change a file.
fn stamps(files: &[PathBuf]) -> Vec<Option<Stamp>> {
    let stamp = |file: &PathBuf| {
        let found = std::fs::metadata(file).ok()?;
        Some(Stamp { inode: found.ino(), bytes: found.len(), changed: (found.ctime(), found.ctime_nsec()) })
    };
    files.iter().map(stamp).collect()
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_watched_file_is_read_only_after_it_has_stopped_changing() {
        let dir = tempfile::tempdir().unwrap();
        let files = [dir.path().join("edge.toml")];
        std::fs::write(&files[0], "").unwrap();
        let known = stamps(&files);
        let mut change = pin!(settled_change(&files, &known));
        assert!(timeout(WATCH_PAUSE * 5 + WATCH_PAUSE / 2, &mut change).await.is_err(), "nothing has changed");
        for text in ["a", "ab", "abc"] {
            std::fs::write(&files[0], text).unwrap();
            assert!(timeout(WATCH_PAUSE, &mut change).await.is_err(), "it is still being written");
        }
        timeout(WATCH_PAUSE, change).await.expect("it has settled");
    }
}
