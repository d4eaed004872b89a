//! tokio for the Raft library, with one difference: all groups of a node tick at the same time. Waking a processor
//! costs more than the work of an idle group, so groups with ticks at different times, as in the library, cost in
//! proportion to their number.

use std::future::Future;
use std::time::Duration;

use openraft::{AsyncRuntime, Instant as _, OptionalSend, TokioInstant};
use openraft_rt_tokio::TokioRuntime;

/// Shorter waits are not aligned to the ticks.
const MOMENT: Duration = Duration::from_micros(50);

/// The common schedule of ticks for the groups of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tick {
    first: TokioInstant,
    period: Duration,
}

tokio::task_local! {
    static TICK: Tick;
}

impl Tick {
    pub(crate) fn every(period: Duration) -> Self {
        Self { first: TokioInstant::now(), period }
    }

    /// Runs `task`, and what the Raft library spawns in it, with these ticks.
    pub(crate) fn lead<F: Future>(self, task: F) -> impl Future<Output = F::Output> + use<F> {
        TICK.scope(self, task)
    }

    fn current() -> Option<Self> {
        TICK.try_with(|tick| *tick).ok()
    }

    /// The first tick at or after `time`.
    fn at(self, time: TokioInstant) -> TokioInstant {
        let period = self.period.as_micros().max(1);
        let ticks = time.saturating_duration_since(self.first).as_micros().div_ceil(period);
        self.first + Duration::from_micros(u64::try_from(ticks * period).unwrap_or(u64::MAX))
    }
}

/// The Raft library's runtime.
#[derive(Debug)]
pub(crate) struct AlignedTicks(TokioRuntime);

impl AsyncRuntime for AlignedTicks {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        match Tick::current() {
            Some(tick) => TokioRuntime::spawn(tick.lead(future)),
            None => TokioRuntime::spawn(future),
        }
    }

    fn sleep_until(deadline: TokioInstant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration, future)
    }

    /// The library waits with this for its next heartbeat and its next election.
    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: TokioInstant, future: F) -> Self::Timeout<R, F> {
        match Tick::current() {
            Some(tick) if deadline > TokioInstant::now() + MOMENT => {
                TokioRuntime::timeout_at(tick.at(deadline), future)
            }
            _ => TokioRuntime::timeout_at(deadline, future),
        }
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }
}
