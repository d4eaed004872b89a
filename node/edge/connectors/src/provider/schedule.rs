//! Decides when a dataset, such as electricity prices, is next fetched from its provider's API, following the
//! provider's rules on rate limits and caching. Pure.

use std::time::Duration;

use kvarter_conventions::Backoff;
use kvarter_conventions::time::{DAY_S, HOUR_S, MINUTE_S};
use serde::{Deserialize, Serialize};

/// Minimum pause between calls. The strictest limit that Energi Data Service has had is one call per minute.
const PAUSE_MIN_S: i64 = MINUTE_S;
/// Maximum wait that a server can request. A later `Retry-After` or `Expires` is assumed to be a mistake.
const WAIT_MAX_S: i64 = DAY_S;
/// Maximum random delay of a call, so that installations do not all call at the same time.
const JITTER_S: i64 = 3 * MINUTE_S;
/// No call is planned this close to a full hour, when most other clients call.
const FULL_HOUR_MARGIN_S: i64 = MINUTE_S;
/// How long calls to the provider may keep failing before the connector reports itself as `failing`. This grace period
/// applies only while the connector still has all the data that it needs.
const FAILURE_GRACE_S: i64 = 30 * MINUTE_S;
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(120), max: Duration::from_secs(1_800) };

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Schedule {
    /// When the next call is planned.
    pub(super) due_s: i64,
    /// The earliest time at which the provider's rules allow another call. 0 if there has been no call yet.
    allowed_s: i64,
    /// When `due_s` and `allowed_s` were set.
    #[serde(default)]
    planned_s: i64,
    /// Consecutive calls without a usable answer.
    failures: u32,
    /// When the first of the consecutive failed calls ended.
    failing_since_s: Option<i64>,
    /// Why the last call failed.
    pub(super) error: Option<String>,
    /// The `Last-Modified` header of the last response that was used.
    pub(super) last_modified: Option<String>,
}

/// The inputs for updating a schedule: the time, a random number, and any pause that a test has set.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub(super) now_s: i64,
    pub(super) random: u64,
    /// The value of `--poll-every`. It replaces every pause except those that the server requests.
    pub(super) test_pause_s: Option<i64>,
}

impl Schedule {
    pub(super) fn has_called(&self) -> bool {
        self.allowed_s > 0
    }

    pub(super) fn has_failed_for_long(&self, now_s: i64) -> bool {
        self.failing_since_s.is_some_and(|since_s| now_s >= since_s + FAILURE_GRACE_S)
    }

    /// Adjusts the schedule after a restart. A failed call is repeated as soon as the provider's rate limit allows,
    /// since the operator may have fixed the cause.
    pub(super) fn resume(&mut self, moment: Moment) {
        self.allowed_s = self.allowed_s.min(moment.now_s + WAIT_MAX_S);
        self.due_s = self.due_s.min(moment.now_s + WAIT_MAX_S + HOUR_S);
        if self.error.is_some() || moment.test_pause_s.is_some() {
            self.due_s = self.allowed_s;
        }
    }

    /// Returns whether a call to the provider is due. A call is also due if the clock has been set back by more than a
    /// minute since the call was planned.
    pub(super) fn is_due(&self, now_s: i64) -> bool {
        self.due_s <= now_s || self.planned_s > now_s + MINUTE_S
    }

    /// Delays the first call by the minimum pause. This is for a connector without a cache, which cannot know when it
    /// last called.
    pub(super) fn delay_first_call(&mut self, moment: Moment) {
        self.due_s = self.due_s.max(moment.now_s + moment.test_pause_s.unwrap_or(PAUSE_MIN_S));
    }

    /// Counts a call as failed until it has ended, so that a process that is killed in it does not repeat it at once.
    pub(super) fn begin(&mut self, moment: Moment) {
        self.error = Some("the last call was interrupted".to_owned());
        self.plan(moment.now_s, None, moment);
    }

    pub(super) fn succeed(&mut self, wanted_s: i64, expires_s: Option<i64>, moment: Moment) {
        self.failures = 0;
        self.failing_since_s = None;
        self.error = None;
        self.plan(wanted_s, expires_s, moment);
    }

    /// Records a failed call and plans a retry. `asked_s` is the time from `Retry-After` or `Expires`.
    pub(super) fn fail(&mut self, error: String, asked_s: Option<i64>, moment: Moment) {
        self.failures = self.failures.saturating_add(1);
        self.failing_since_s.get_or_insert(moment.now_s);
        self.error = Some(error);
        let pause_s = BACKOFF.longest(self.failures).as_secs().cast_signed();
        self.plan(moment.now_s + pause_s / 2, asked_s, moment);
    }

    fn plan(&mut self, wanted_s: i64, asked_s: Option<i64>, moment: Moment) {
        self.planned_s = moment.now_s;
        let earliest_s = moment.now_s + moment.test_pause_s.unwrap_or(PAUSE_MIN_S);
        self.allowed_s = earliest_s.max(asked_s.unwrap_or(0).min(moment.now_s + WAIT_MAX_S));
        if moment.test_pause_s.is_some() {
            self.due_s = self.allowed_s;
            return;
        }
        // Use less jitter for the first retry, because data that is missing for two minutes raises an alarm.
        let spread_s = if self.failures == 1 { MINUTE_S / 2 } else { JITTER_S };
        let jitter_s = (moment.random % spread_s.cast_unsigned()).cast_signed();
        self.due_s = wanted_s.max(self.allowed_s) + jitter_s;
        if (self.due_s + FULL_HOUR_MARGIN_S).rem_euclid(HOUR_S) < 2 * FULL_HOUR_MARGIN_S {
            self.due_s += 2 * FULL_HOUR_MARGIN_S;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn no_call_is_planned_within_a_minute_before_the_asked_time_or_on_the_full_hour(
            now_s in 1_800_000_000_i64..1_800_003_600,
            wanted_in_s in -100_i64..8_000,
            asked_in_s in -100_i64..8_000,
            fails: bool,
            random: u64,
        ) {
            let moment = Moment { now_s, random, test_pause_s: None };
            let mut schedule = Schedule::default();
            if fails {
                schedule.fail("down".to_owned(), Some(now_s + asked_in_s), moment);
            } else {
                schedule.succeed(now_s + wanted_in_s, Some(now_s + asked_in_s), moment);
            }
            prop_assert!((60..3_540).contains(&(schedule.due_s % 3_600)));
            prop_assert!(schedule.due_s >= now_s + asked_in_s.max(60));
            schedule.resume(moment);
            prop_assert!(schedule.due_s >= now_s + asked_in_s.max(60), "also after a restart");
        }
    }

    #[test]
    fn a_server_cannot_postpone_the_next_call_for_ever() {
        let mut schedule = Schedule::default();
        schedule.fail("busy".to_owned(), Some(i64::MAX), Moment { now_s: 600, random: 0, test_pause_s: None });
        assert_eq!(schedule.due_s, 600 + DAY_S);
    }

    #[test]
    fn a_call_is_due_when_the_clock_was_set_back() {
        let mut schedule = Schedule::default();
        schedule.succeed(2 * DAY_S, None, Moment { now_s: DAY_S, random: 0, test_pause_s: None });
        assert_eq!([DAY_S - HOUR_S, DAY_S - 1, 3 * DAY_S].map(|now_s| schedule.is_due(now_s)), [true, false, true]);
    }
}
