//! How long to wait before a retry (exponential backoff with full jitter), and when to give up.
//!
//! Full jitter (a random pause from zero to the limit) spreads simultaneous retries better than a limit with a little
//! noise, and needs less work in total: Marc Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use crate::entropy::Entropy;
use crate::error::ApiError;

const PAUSES: Backoff = Backoff { first: Duration::from_millis(50), max: Duration::from_secs(2) };

/// A connection that lasted this long resets the count of failures.
const STEADY: Duration = Duration::from_secs(5);

/// Consecutive failures of one call or stream.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failures(u32);

impl Failures {
    pub(crate) fn count(&self) -> u32 {
        self.0
    }

    /// Counts a failure and returns how long to wait: a random pause, after `retry_after`.
    pub(crate) fn add(&mut self, entropy: &Entropy, retry_after: Option<Duration>) -> Duration {
        self.0 = self.0.saturating_add(1);
        entropy.up_to(PAUSES.longest(self.0)) + retry_after.unwrap_or_default()
    }
}

/// Retries a lost stream until `resume_deadline` has passed without success.
#[derive(Debug)]
pub(crate) struct Resume {
    resume_deadline: Duration,
    failures: Failures,
    give_up: Option<Instant>,
}

impl Resume {
    pub(crate) fn new(resume_deadline: Duration) -> Self {
        Self { resume_deadline, failures: Failures::default(), give_up: None }
    }

    /// The stream works again.
    pub(crate) fn succeed(&mut self) {
        self.failures = Failures::default();
        self.give_up = None;
    }

    /// The deadline counts from the next failure.
    pub(crate) fn postpone(&mut self) {
        self.give_up = None;
    }

    /// The connection that was opened at `opened_at` was lost.
    pub(crate) fn lose(&mut self, opened_at: Instant) {
        if opened_at.elapsed() >= STEADY {
            self.succeed();
        }
    }

    /// Counts a failure and returns how long to wait, or the error if it is time to give up.
    pub(crate) fn fail(&mut self, error: ApiError, entropy: &Entropy) -> Result<Duration, ApiError> {
        let retry_after = match &error {
            ApiError::NotApplied { retry_after, .. } => *retry_after,
            ApiError::Unknown { .. } => None,
            ApiError::Rejected { .. } => return Err(error),
        };
        let pause = self.failures.add(entropy, retry_after);
        self.wait(pause, error)
    }

    /// Returns `pause`, or the error if that would end after the deadline.
    pub(crate) fn wait(&mut self, pause: Duration, error: ApiError) -> Result<Duration, ApiError> {
        let now = Instant::now();
        let give_up = *self.give_up.get_or_insert(now + self.resume_deadline);
        if now + pause >= give_up { Err(error) } else { Ok(pause) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_stay_within_their_bounds() {
        let entropy = Entropy::new(Some(1));
        let mut failures = Failures::default();
        for before in 0..80 {
            let pause = failures.add(&entropy, None);
            assert!(pause <= PAUSES.max && pause <= PAUSES.first.saturating_mul(1 << before.min(20)), "{pause:?}");
        }
    }

    #[test]
    fn the_retry_delay_from_a_node_is_respected() {
        let entropy = Entropy::new(Some(1));
        let after = Duration::from_secs(3);
        assert!(Failures::default().add(&entropy, Some(after)) >= after);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_does_not_come_back_is_given_up() {
        let entropy = Entropy::new(Some(1));
        let mut resume = Resume::new(Duration::from_secs(30));
        let begin = Instant::now();
        let error = ApiError::Unknown { reason: None, message: "lost".to_owned() };
        while let Ok(pause) = resume.fail(error.clone(), &entropy) {
            tokio::time::advance(pause).await;
        }
        let elapsed = begin.elapsed();
        assert!((Duration::from_secs(28)..=Duration::from_secs(30)).contains(&elapsed), "{elapsed:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_lasting_connection_resets_the_failure_streak() {
        let entropy = Entropy::new(Some(1));
        let mut resume = Resume::new(Duration::from_secs(30));
        let error = ApiError::Unknown { reason: None, message: "lost".to_owned() };
        for lasts in [20, 20, 20, 4, 20, 4] {
            let opened_at = Instant::now();
            tokio::time::advance(Duration::from_secs(lasts)).await;
            resume.lose(opened_at);
            assert!(resume.fail(error.clone(), &entropy).is_ok());
        }
        // Again and again it ends at once.
        let mut times = 0;
        while resume.fail(error.clone(), &entropy).is_ok() {
            let opened_at = Instant::now();
            tokio::time::advance(Duration::from_secs(4)).await;
            resume.lose(opened_at);
            times += 1;
        }
        assert!((4..=7).contains(&times), "{times}");
    }
}
