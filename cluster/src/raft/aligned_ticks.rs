//! A tokio runtime for the Raft library in which the timers of all groups of a node fire on common ticks. Waking a
//! processor costs more than the work of an idle group. With independent timers, as in the library, that cost would
//! grow with the number of groups.

use std::future::Future;
use std::time::Duration;

use futures::future::BoxFuture;
use openraft::{AsyncRuntime, Instant as _, OptionalSend, TokioInstant};
use openraft_rt_tokio::TokioRuntime;

/// A timeout shorter than this is not aligned to the ticks.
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

    /// Runs `task` so that its Raft timers are aligned to these ticks, as are those of the tasks that the Raft library
    /// spawns in it.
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

/// The async runtime for the Raft library: tokio, with timeouts rounded up to the next common tick.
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
        let task: BoxFuture<'static, T::Output> = match Tick::current() {
            Some(tick) => Box::pin(tick.lead(future)),
            None => Box::pin(future),
        };
        TokioRuntime::spawn(task)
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

    /// Rounds the deadline up to the next tick. The Raft library uses this call to wait for its next heartbeat and its
    /// next election.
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
