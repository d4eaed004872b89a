//! Supervision without a cluster: parts that panic, fail, end and block, and reloads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier};

use tempfile::TempDir;
use tokio::sync::watch;

use super::test_harness::{planned, unreachable_cluster};
use super::*;

/// What the parts of a test have done, in order, such as `bins started`.
struct Events {
    lines: watch::Sender<Vec<String>>,
    dir: TempDir,
}

impl Events {
    fn new() -> Self {
        Self { lines: watch::Sender::default(), dir: tempfile::tempdir().unwrap() }
    }

    /// A part whose first run ends with the result of `first`, if that has one. Otherwise it runs until it is stopped.
    fn part(
        &self,
        name: &'static str,
        first: impl Fn() -> Option<anyhow::Result<()>> + Send + Sync + 'static,
    ) -> PlannedPart {
        let lines = self.lines.clone();
        let runs = AtomicUsize::new(0);
        planned(name, &unreachable_cluster(&self.dir), move |context| {
            lines.send_modify(|lines| lines.push(format!("{name} started")));
            let ended = if runs.fetch_add(1, Ordering::Relaxed) == 0 { first() } else { None };
            let lines = lines.clone();
            Box::pin(async move {
                if let Some(ended) = ended {
                    return ended;
                }
                context.stop.cancelled().await;
                lines.send_modify(|lines| lines.push(format!("{name} stopped")));
                Ok(())
            })
        })
    }

    fn healthy(&self, name: &'static str) -> PlannedPart {
        self.part(name, || None)
    }

    /// Its first run blocks its thread until the barrier has a second waiter.
    fn blocking(&self, name: &'static str) -> (PlannedPart, Arc<Barrier>) {
        let barrier = Arc::new(Barrier::new(2));
        let blocked = Arc::clone(&barrier);
        let part = self.part(name, move || {
            blocked.wait();
            None
        });
        (part, barrier)
    }

    fn of(&self, name: &str) -> Vec<String> {
        let lines = self.lines.borrow();
        lines.iter().filter_map(|line| line.strip_prefix(name)).map(|event| event.trim().to_owned()).collect()
    }

    async fn wait_for_starts(&self, name: &str, starts: usize) {
        let started = format!("{name} started");
        let mut lines = self.lines.subscribe();
        drop(lines.wait_for(|lines| lines.iter().filter(|line| **line == started).count() >= starts).await.unwrap());
    }
}

async fn supervising(parts: Vec<PlannedPart>) -> Supervisor {
    let supervisor = Supervisor::start("kv1".to_owned()).await.unwrap();
    supervisor.apply(parts).await.unwrap();
    supervisor
}

#[tokio::test]
async fn parts_that_panic_fail_or_end_restart_and_the_others_do_not_notice() {
    let events = Events::new();
    let supervisor = supervising(vec![
        events.part("bins", || panic!("a planted defect")),
        events.part("lamps", || Some(Err(anyhow::anyhow!("no broker")))),
        events.part("prices", || Some(Ok(()))),
        events.healthy("portal"),
    ])
    .await;
    for name in ["bins", "lamps", "prices"] {
        events.wait_for_starts(name, 2).await;
    }
    events.wait_for_starts("portal", 1).await;
    assert_eq!(events.of("portal"), ["started"]);
    supervisor.stop().await;
    assert_eq!(events.of("portal"), ["started", "stopped"]);
    assert_eq!(events.of("bins"), ["started", "started", "stopped"]);
}

#[tokio::test]
async fn a_reload_touches_only_the_parts_that_have_changed() {
    let events = Events::new();
    let supervisor = supervising(vec![events.healthy("bins"), events.healthy("lamps"), events.healthy("prices")]).await;
    for name in ["bins", "lamps", "prices"] {
        events.wait_for_starts(name, 1).await;
    }
    let changed = PlannedPart { fingerprint: 1, ..events.healthy("lamps") };
    supervisor.apply(vec![events.healthy("bins"), changed, events.healthy("school")]).await.unwrap();
    assert_eq!(events.of("prices"), ["started", "stopped"]);
    events.wait_for_starts("lamps", 2).await;
    events.wait_for_starts("school", 1).await;
    assert_eq!(events.of("lamps"), ["started", "stopped", "started"]);
    assert_eq!(events.of("bins"), ["started"]);
    supervisor.stop().await;
}

// Paused time races ahead of the parts' threads, so these tests assert nothing about how a run ends.
#[tokio::test(start_paused = true)]
async fn a_blocked_part_has_no_second_run_until_its_thread_ends_and_holds_up_no_other() {
    let events = Events::new();
    let (bins, barrier) = events.blocking("bins");
    let supervisor = supervising(vec![bins.clone()]).await;
    events.wait_for_starts("bins", 1).await;
    supervisor.apply(vec![PlannedPart { fingerprint: 1, ..bins.clone() }]).await.unwrap();
    supervisor.apply(Vec::new()).await.unwrap();
    supervisor.apply(vec![bins, events.healthy("lamps")]).await.unwrap();
    events.wait_for_starts("lamps", 1).await;
    tokio::time::sleep(Duration::from_secs(120)).await;
    assert_eq!(events.of("bins"), ["started"]);
    barrier.wait();
    events.wait_for_starts("bins", 2).await;
    supervisor.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_blocked_part_does_not_keep_the_process_from_ending() {
    let events = Events::new();
    let (bins, barrier) = events.blocking("bins");
    let supervisor = supervising(vec![bins]).await;
    events.wait_for_starts("bins", 1).await;
    tokio::time::timeout(Duration::from_secs(20), supervisor.stop()).await.unwrap();
    barrier.wait();
}

/// Whether the supervisor asks for a new process within ten minutes after a part with these directories has hung.
async fn restarts_after_hang(directories: Vec<&'static str>) -> bool {
    let dir = tempfile::tempdir().unwrap();
    let barrier = Arc::new(Barrier::new(2));
    let began = CancellationToken::new();
    let shared = (Arc::clone(&barrier), began.clone());
    let mut part = planned("bins", &unreachable_cluster(&dir), move |_| {
        let (barrier, began) = shared.clone();
        Box::pin(async move {
            began.cancel();
            barrier.wait();
            Ok(())
        })
    });
    part.needs.directories = directories;
    let supervisor = supervising(vec![part]).await;
    began.cancelled().await;
    tokio::time::pause();
    let restarts = tokio::time::timeout(Duration::from_mins(10), supervisor.needs_restart()).await.is_ok();
    supervisor.stop().await;
    barrier.wait();
    tokio::time::resume();
    restarts
}

#[tokio::test]
async fn a_part_that_hangs_without_a_standby_ends_its_process_unless_a_mount_may_be_the_cause() {
    assert!(restarts_after_hang(Vec::new()).await);
    assert!(!restarts_after_hang(vec!["dir"]).await);
}

#[tokio::test(start_paused = true)]
async fn a_part_that_runs_once_does_not_start_without_its_lease() {
    let events = Events::new();
    let mut bins = events.healthy("bins");
    bins.needs.placement = kvarter_kit::part::Placement::OnceWithHandBack;
    let supervisor = supervising(vec![bins, events.healthy("notifier")]).await;
    events.wait_for_starts("notifier", 1).await;
    tokio::time::sleep(Duration::from_secs(120)).await;
    supervisor.stop().await;
    assert!(events.of("bins").is_empty());
}
