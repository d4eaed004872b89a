//! Calls in parallel to the readings, with their own schedule. They are open loop too: latency counts from the moment a
//! call was due.
use std::fmt;
use std::future::Future;

use kvarter_simulator::LatencySummary;
use serde::Serialize;

use super::course::{Course, Writer};
use super::recorder::{AnswerRecorder, Group};
use super::report::REACHED;

/// Concurrent calls. Further ones wait, and their latency includes the wait.
const CALLS_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct CallReport {
    pub answered: u64,
    pub errors: u64,
    pub asked_per_s: f64,
    pub rate_per_s: f64,
    pub is_rate_reached: bool,
    /// From the moment a call was due to its answer.
    #[serde(flatten)]
    pub latency: LatencySummary,
}

impl CallReport {
    fn new(recorder: &AnswerRecorder, asked_per_s: f64) -> Self {
        let answered = recorder.accepted as f64;
        let rate_per_s =
            if recorder.last_answer.is_zero() { 0.0 } else { answered / recorder.last_answer.as_secs_f64() };
        Self {
            answered: recorder.accepted,
            errors: recorder.errors,
            asked_per_s,
            rate_per_s,
            is_rate_reached: rate_per_s >= REACHED * asked_per_s,
            latency: recorder.latencies.summary(),
        }
    }
}

impl fmt::Display for CallReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { answered, errors, asked_per_s, rate_per_s, is_rate_reached, latency } = self;
        let reached = if *is_rate_reached { "" } else { " (not reached)" };
        write!(
            f,
            "{rate_per_s:.0} of {asked_per_s:.0} per second{reached}, {answered} answered, {errors} errors, {latency}"
        )
    }
}

/// Makes one call after the other.
#[derive(Clone)]
struct Caller<C>(C);

impl<C, F> Writer for Caller<C>
where
    C: Fn(u64) -> F + Send + Sync + 'static,
    F: Future<Output = bool> + Send,
{
    async fn write(self, course: Course) {
        while let Some(request) = course.next().await {
            if (self.0)(request.first).await {
                course.accepted(&request, Group(0));
            } else {
                course.failed("a call failed".to_owned()).await;
            }
        }
    }
}

/// Makes calls at the rate of `course` until it is over, then waits for calls in progress; each has its deadline.
/// `call` makes the call with the given number, and returns whether it was answered.
pub(super) async fn run<F: Future<Output = bool> + Send + 'static>(
    course: Course,
    call: impl Fn(u64) -> F + Clone + Send + Sync + 'static,
) -> CallReport {
    course.run(std::iter::repeat_n(Caller(call), CALLS_MAX)).await;
    CallReport::new(&course.recorder(), course.phase.pace.records_per_s().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kvarter_conventions::time::SECOND;
    use tokio::time::sleep;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::load::course::{Pace, Phase};

    fn course(calls_per_s: f64, duration: Duration, warm_up: Duration) -> Course {
        let pace = Pace::Steady { records_per_s: calls_per_s };
        let phase =
            Phase { pace, records_per_request: 1, records_max: 1, warm_up, duration, drain_timeout: 30 * SECOND };
        Course::begin(phase, &CancellationToken::new())
    }

    #[tokio::test(start_paused = true)]
    async fn calls_are_made_by_the_schedule_and_each_counts_from_when_it_was_due() {
        let call = |number| async move {
            sleep(Duration::from_millis(30)).await;
            number % 10 != 0
        };
        let report = run(course(100.0, 5 * SECOND, SECOND), call).await;
        assert_eq!((report.answered, report.errors), (450, 50));
        assert!((29.0..32.0).contains(&report.latency.p99_ms), "{report:?}");
        assert!(!report.is_rate_reached, "a tenth failed: {report:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn calls_that_wait_for_capacity_show_it() {
        // 2,000 calls are due per second, and each takes a second, so half of them wait for another second.
        let call = |_number| async {
            sleep(SECOND).await;
            true
        };
        let report = run(course(2_000.0, SECOND, Duration::ZERO), call).await;
        assert_eq!(report.answered, 2_000);
        assert!(report.latency.max_ms > 1_400.0, "{report:?}");
    }
}
