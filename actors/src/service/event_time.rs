//! The time of a district's service: the latest observation of its devices. Pure.

use std::time::Duration;

use kvarter_control::{Time, UNOBSERVED_MAX};

/// A service that is behind decides only once in this much event time, to keep its sums and to learn. It would see later
/// twins in the periods between, and later decisions would replace theirs.
const CATCH_UP: Duration = Duration::from_mins(15);

/// Observations that are older than event time by more than this may mean that time was turned back, as for a replay.
const TURNED_BACK: Duration = Duration::from_hours(6);

/// How long all observations must be so old. If event time is the current time, [`UNOBSERVED_MAX`]: clocks may be wrong,
/// and gateways send stored readings.
const TURNED_BACK_FOR: Duration = Duration::from_mins(1);

/// Devices whose readings arrive later than this are a replay, whose time stands still without readings.
const LIVE_DELAY_MAX: Duration = Duration::from_mins(30);

/// When live devices have been silent for this long, time goes on without them, so that their silence is noticed.
const SILENCE_MAX: Duration = Duration::from_mins(1);

/// A longer step during a silence is a jump of the clock, since no service has such a period.
const UNCONFIRMED_STEP_MAX: Duration = Duration::from_hours(2);

pub(super) struct EventTime {
    period: Duration,
    observed: Option<Time>,
    /// The beginning of the period of the last decision.
    pub(super) decided: Option<Time>,
    /// How late the newest reading has arrived; `None` in a replay.
    pub(super) live_delay: Option<Duration>,
    /// The clock at the newest reading, or at the start.
    last_arrival: Time,
    /// Since when all observations have been so old that time may have been turned back.
    old_since: Option<Time>,
    /// An unconfirmed jump of the clock that the devices have not followed.
    skipped: Duration,
}

/// A period in which the service has to decide.
pub(super) struct Period {
    pub(super) begin: Time,
    /// Since the last one; zero if what happened in that time is unknown.
    pub(super) elapsed: Duration,
}

impl EventTime {
    pub(super) fn new(period: Duration, decided: Option<Time>, live_delay: Option<Duration>, clock: Time) -> Self {
        let mut time = Self {
            period,
            observed: None,
            decided,
            live_delay,
            last_arrival: clock,
            old_since: None,
            skipped: Duration::ZERO,
        };
        // After a correction of the clocks, the service decides at once.
        if time.decided.take_if(|decided| decided.is_ahead_of(clock)).is_some() {
            time.observed = live_delay.map(|delay| clock.plus_seconds(-delay.as_secs_f64()));
        }
        time
    }

    /// Whether a service that is behind has to decide before it processes this observation.
    pub(super) fn completes_period(&self, observed: Time) -> bool {
        let begin = observed.floor(self.period);
        let is_new = self.observed.is_some_and(|known| begin > known.floor(self.period));
        is_new && self.decided.is_none_or(|decided| begin.since(decided) > CATCH_UP)
    }

    /// `accepted`: when the shard has stored the reading.
    pub(super) fn observe(&mut self, observed: Time, accepted: Time, clock: Time) {
        if let Some(decided) = self.decided.filter(|decided| decided.since(observed) > TURNED_BACK) {
            let is_current = clock.since(decided) <= TURNED_BACK;
            let wait = if is_current { UNOBSERVED_MAX } else { TURNED_BACK_FOR };
            if clock.since(*self.old_since.get_or_insert(clock)) < wait {
                return;
            }
            self.observed = None;
            self.decided = None;
        }
        self.old_since = None;
        if self.observed.is_none_or(|known| observed >= known) {
            let delay = accepted.since(observed);
            self.observed = Some(observed);
            self.live_delay = (delay <= LIVE_DELAY_MAX).then_some(delay);
            self.last_arrival = clock;
            self.skipped = Duration::ZERO;
        }
    }

    /// Lets time go on if all live devices are silent. It does not follow a jump of the clock until that is confirmed.
    pub(super) fn pass_silence(&mut self, clock: Time, confirmed: Time) {
        let Some(delay) = self.live_delay else { return };
        if clock.since(self.last_arrival) < SILENCE_MAX {
            return;
        }
        let passed = clock.plus_seconds(-(delay + SILENCE_MAX).as_secs_f64());
        let step = passed.since(self.observed.max(self.decided).unwrap_or(passed));
        if clock.is_confirmed_by(confirmed) {
            self.skipped = Duration::ZERO;
        } else if step > self.skipped + UNCONFIRMED_STEP_MAX {
            self.skipped = step;
        }
        self.observed = self.observed.max(Some(passed.plus_seconds(-self.skipped.as_secs_f64())));
    }

    /// The current time, unless it is that of a replay.
    pub(super) fn live(&self) -> Option<Time> {
        self.live_delay.and(self.observed)
    }

    /// Begins the current period, unless the service has decided in it.
    pub(super) fn begin_period(&mut self) -> Option<Period> {
        let begin = self.observed?.floor(self.period);
        if self.decided >= Some(begin) {
            return None;
        }
        let elapsed = self.decided.map(|decided| begin.since(decided)).filter(|elapsed| *elapsed <= UNOBSERVED_MAX);
        self.decided = Some(begin);
        Some(Period { begin, elapsed: elapsed.unwrap_or_default() })
    }
}

#[cfg(test)]
mod tests {
    use kvarter_control::test_harness::START;
    use kvarter_conventions::time::MINUTE;
    use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

    use super::*;

    #[test]
    fn a_decision_in_the_future_does_not_delay_the_next_one() {
        for ahead_s in [120.0, 2.0 * HOUR_S, 365.0 * DAY_S] {
            let mut time = EventTime::new(MINUTE, Some(START.plus_seconds(ahead_s)), Some(Duration::ZERO), START);
            let period = time.begin_period().unwrap();
            assert_eq!((period.begin, period.elapsed), (START, Duration::ZERO));
        }
    }

    #[test]
    fn silence_is_noticed_without_following_an_unconfirmed_jump() {
        let mut time = EventTime::new(MINUTE, Some(START), Some(Duration::ZERO), START);
        let jumped = START.plus_seconds(365.0 * DAY_S);
        let later = jumped.plus_seconds(600.0);
        time.pass_silence(jumped, START);
        time.pass_silence(later, START);
        assert_eq!(time.live(), Some(START.plus_seconds(600.0)));
        time.pass_silence(later, later);
        assert_eq!(time.live(), Some(later.plus_seconds(-60.0)));
    }
}
