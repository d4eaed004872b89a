//! One run of a part, on a thread and a runtime of its own. Start at [`PartThread::start`].
//!
//! A thread cannot be killed. One that blocks is abandoned with its lease and fence closed, and keeps the part's [`Slot`].

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use kvarter_kit::part::{Context, Fault, Fence, Placement, WorkStatus};
use kvarter_kit::{label_log, log};
use tokio::runtime::Runtime;
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::pulse::{PulseWatch, ThreadPulse};
use crate::lease::LOSS_GRACE;
use crate::plan::PlannedPart;

/// As for a main thread, on which the part's own command runs it. An overflow would abort the whole process.
pub(super) const STACK_BYTES: usize = 8 << 20;
/// Time for a thread to end after its part should have been dropped.
const END_TIMEOUT: Duration = Duration::from_secs(5);

/// The right to run a part in this process. A thread has it until it ends.
#[derive(Clone)]
pub(crate) struct Slot(Arc<Semaphore>);

impl Default for Slot {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(1)))
    }
}

impl Slot {
    pub(super) fn is_taken(&self) -> bool {
        self.0.available_permits() == 0
    }
}

/// Dropping it closes the part's lease and fence, and drops the part.
pub(super) struct PartThread {
    handle: JoinHandle<()>,
    limits: Limits,
    watch: PulseWatch,
    failure_rx: oneshot::Receiver<String>,
    failure: Option<String>,
}

/// What a supervisor and a part's thread share. Both apply the deadlines, so that either may be late.
#[derive(Clone)]
struct Limits {
    deadlines: watch::Sender<Deadlines>,
    lease: watch::Sender<bool>,
    stop: CancellationToken,
    fence: Fence,
    pulse: ThreadPulse,
    work: WorkStatus,
}

/// `None`: never.
#[derive(Clone, Copy, PartialEq)]
struct Deadlines {
    term_end: Option<Instant>,
    drop_at: Option<Instant>,
}

impl PartThread {
    /// Reads the part's settings anew, and runs it. It may write until `term_end`.
    pub(super) fn start(part: &PlannedPart, slot: &Slot, term_end: Option<Instant>) -> anyhow::Result<Self> {
        let permit = Arc::clone(&slot.0).try_acquire_owned().context("its last thread has not ended")?;
        let limits = Limits::new(term_end);
        let (failure_tx, failure_rx) = oneshot::channel();
        let builder = std::thread::Builder::new().name(part.settings.name.clone()).stack_size(STACK_BYTES);
        let part = part.clone();
        let shared = limits.clone();
        let spawned = builder.spawn(move || {
            label_log(&part.settings.name);
            shared.fence.enter();
            shared.pulse.enter();
            let mut runtime = None;
            let ended = catch_unwind(AssertUnwindSafe(|| run(&part, &shared, &mut runtime)));
            match ended.unwrap_or_else(|panic| Err(anyhow!("panicked: {}", message_of(&*panic)))) {
                Ok(()) => {}
                Err(error) if shared.stop.is_cancelled() => log(format_args!("while it stopped: {error:#}")),
                // The supervisor may be gone.
                Err(error) => drop(failure_tx.send(format!("{error:#}"))),
            }
            shared.stop.cancel();
            // This waits for the part's blocking tasks, which must not overlap with its next run.
            drop(runtime);
            drop(permit);
        });
        let handle = spawned.context("cannot start a thread")?;
        Ok(Self { handle, limits, watch: PulseWatch::default(), failure_rx, failure: None })
    }

    /// Call it once in each tick. Returns for how long the thread has been silent, if it hangs.
    pub(super) fn check_pulse(&mut self, timeout: Duration) -> Option<Duration> {
        let pulse = &self.limits.pulse;
        self.watch.check(pulse.beats(), || pulse.cpu_ticks());
        self.watch.hang(timeout)
    }

    pub(super) fn has_read_settings(&self) -> bool {
        self.limits.pulse.beats() > 0
    }

    pub(super) fn work_failure(&self) -> Option<String> {
        self.limits.work.failure()
    }

    pub(super) fn set_term_end(&self, term_end: Option<Instant>) {
        self.limits.change(|deadlines| deadlines.term_end = term_end);
    }

    /// Asks the part to end, and drops it at `drop_at`, unless an earlier time is set.
    pub(super) fn stop(&self, drop_at: Instant) {
        self.limits.change(|deadlines| deadlines.drop_at = earlier(deadlines.drop_at, Some(drop_at)));
        self.limits.stop.cancel();
    }

    /// `None` until the thread has ended, or has failed to end in time. An error is the cause of the part's failure.
    pub(super) fn poll_end(&mut self, now: Instant) -> Option<Result<(), String>> {
        // First, since a thread that is finished has sent its failure.
        let is_finished = self.handle.is_finished();
        if let Ok(cause) = self.failure_rx.try_recv() {
            self.failure = Some(cause);
            self.stop(now);
        }
        if is_finished {
            return Some(self.failure.take().map_or(Ok(()), Err));
        }
        let drop_at = self.limits.deadlines.borrow().drop_at?;
        if now < drop_at + END_TIMEOUT {
            return None;
        }
        let failure = self.failure.take().map(|cause| format!("; before that: {cause}")).unwrap_or_default();
        Some(Err(format!("it is blocked, and cannot start again; if that lasts, restart `kvarter edge`{failure}")))
    }
}

impl Drop for PartThread {
    fn drop(&mut self) {
        self.limits.fence.close();
        let now = Instant::now();
        self.set_term_end(Some(now));
        self.stop(now);
    }
}

/// The caller gets the runtime, so that it can report a failure or a panic before it waits for blocking tasks.
fn run(planned: &PlannedPart, limits: &Limits, runtime: &mut Option<Runtime>) -> anyhow::Result<()> {
    let part = (planned.sort.read)(planned.settings.clone()).map_err(|faults| anyhow!(described(&faults)))?;
    let runtime = runtime.insert(part.needs().runtime().context("cannot start a runtime")?);
    let connection = planned.connection.clone();
    let context =
        Context { connection, stop: limits.stop.clone(), lease: limits.lease.subscribe(), work: limits.work.clone() };
    runtime.block_on(async {
        tokio::select! {
            // A process that was suspended closes the lease before its part goes on.
            biased;
            () = limits.enforce(planned.needs.placement) => return Ok(()),
            never = limits.pulse.beat() => match never {},
            ended = part.run(context) => ended?,
        }
        if !limits.stop.is_cancelled() {
            bail!("it has ended by itself");
        }
        Ok(())
    })
}

impl Limits {
    fn new(term_end: Option<Instant>) -> Self {
        let deadlines = watch::Sender::new(Deadlines { term_end, drop_at: None });
        Self {
            deadlines,
            lease: watch::Sender::new(true),
            stop: CancellationToken::new(),
            fence: Fence::default(),
            pulse: ThreadPulse::default(),
            work: WorkStatus::default(),
        }
    }

    fn change(&self, change: impl FnOnce(&mut Deadlines)) {
        self.deadlines.send_if_modified(|deadlines| {
            let before = *deadlines;
            change(deadlines);
            *deadlines != before
        });
        self.update_lease();
    }

    fn update_lease(&self) {
        // The term is read under the lease's lock, so that an old term never overrules a new one.
        self.lease.send_if_modified(|is_open| {
            let was_open = *is_open;
            *is_open = self.deadlines.borrow().term_end.is_none_or(|end| Instant::now() < end);
            *is_open != was_open
        });
    }

    /// Closes the lease at the end of each term. Returns when the part must be dropped.
    async fn enforce(&self, placement: Placement) {
        let mut changes = self.deadlines.subscribe();
        loop {
            let Deadlines { term_end, mut drop_at } = *changes.borrow_and_update();
            if placement == Placement::Once {
                drop_at = earlier(drop_at, term_end.map(|end| end + LOSS_GRACE));
            }
            let now = Instant::now();
            self.update_lease();
            if drop_at.is_some_and(|at| at <= now) {
                return;
            }
            // `self` has the sender, so `changed` cannot fail.
            match earlier(drop_at, term_end.filter(|end| *end > now)) {
                Some(next) => drop(timeout_at(next, changes.changed()).await),
                None => drop(changes.changed().await),
            }
        }
    }
}

fn earlier(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    one.into_iter().chain(other).min()
}

pub(super) fn described(faults: &[Fault]) -> String {
    let line = |Fault { key, cause }: &Fault| if key.is_empty() { cause.clone() } else { format!("`{key}`: {cause}") };
    faults.iter().map(line).collect::<Vec<_>>().join("; ")
}

fn message_of(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}

#[cfg(test)]
mod tests {
    use std::sync::{Barrier, mpsc};

    use futures::FutureExt as _;
    use kvarter_kit::part::FencedStream;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::lease::TERM;
    use crate::supervisor::test_harness::{planned, unreachable_cluster};

    #[tokio::test(start_paused = true)]
    async fn without_its_supervisor_a_part_loses_its_lease_at_the_end_of_the_term_and_is_then_dropped() {
        let term_end = Instant::now() + TERM;
        let limits = Limits::new(Some(term_end));
        let mut lease = limits.lease.subscribe();
        let closed = async {
            lease.wait_for(|is_open| !is_open).await.map(drop).unwrap();
            Instant::now()
        };
        let (closed_at, ()) = tokio::join!(closed, limits.enforce(Placement::Once));
        assert_eq!(closed_at, term_end);
        assert_eq!(Instant::now(), term_end + LOSS_GRACE);
    }

    #[tokio::test(start_paused = true)]
    async fn a_part_that_hands_back_outlives_its_term_and_may_write_again_after_a_renewal() {
        let limits = Limits::new(Some(Instant::now() + TERM));
        tokio::time::advance(TERM * 10).await;
        assert_eq!(limits.enforce(Placement::OnceWithHandBack).now_or_never(), None);
        assert!(!*limits.lease.borrow());
        limits.change(|deadlines| deadlines.term_end = Some(Instant::now() + TERM));
        assert!(*limits.lease.borrow());
    }

    #[tokio::test]
    async fn a_part_that_wakes_after_it_was_abandoned_reaches_no_plant() {
        let plant = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = plant.local_addr().unwrap();
        let hang = Arc::new(Barrier::new(2));
        let (written_tx, written) = mpsc::channel();
        let dir = tempfile::tempdir().unwrap();
        let in_part = Arc::clone(&hang);
        let part = planned("pumps", &unreachable_cluster(&dir), move |_| {
            let hang = Arc::clone(&in_part);
            let written_tx = written_tx.clone();
            Box::pin(async move {
                let mut old = FencedStream::new(TcpStream::connect(address).await?);
                let new = TcpStream::connect(address).await?;
                old.write_u8(1).await?;
                hang.wait();
                let late = [old.write_u8(2).await, FencedStream::new(new).write_u8(3).await];
                Ok(written_tx.send(late.map(|write| write.is_ok()))?)
            })
        });
        let thread = PartThread::start(&part, &Slot::default(), None).unwrap();
        let (mut connection, _) = plant.accept().await.unwrap();
        assert_eq!(connection.read_u8().await.unwrap(), 1);
        drop((thread, part));
        assert_eq!(connection.read(&mut [0]).await.unwrap(), 0, "the plant is free for a successor");
        hang.wait();
        assert_eq!(written.recv(), Ok([false, false]));
    }

    async fn failure_of(run: fn() -> anyhow::Result<()>) -> String {
        let dir = tempfile::tempdir().unwrap();
        let part = planned("bins", &unreachable_cluster(&dir), move |_| Box::pin(async move { run() }));
        let slot = Slot::default();
        let mut thread = PartThread::start(&part, &slot, None).unwrap();
        // Time stands still for the thread's supervisor, so a slow thread does not count as blocked.
        let now = Instant::now();
        drop(slot.0.acquire().await);
        loop {
            match thread.poll_end(now) {
                Some(ended) => return ended.unwrap_err(),
                None => std::thread::yield_now(),
            }
        }
    }

    #[tokio::test]
    async fn a_failure_names_its_cause() {
        assert_eq!(failure_of(|| panic!("no bin")).await, "panicked: no bin");
        assert_eq!(failure_of(|| panic!("bin {}", "seventh".len())).await, "panicked: bin 7");
        assert_eq!(failure_of(|| Err(anyhow!("refused").context("the broker"))).await, "the broker: refused");
        assert_eq!(failure_of(|| Ok(())).await, "it has ended by itself");
    }
}
