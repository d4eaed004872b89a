//! Tracks the event time of a district's service: the time of the latest observation of its devices, rather than the
//! clock. Pure.

use std::time::Duration;

use kvarter_control::{Time, UNOBSERVED_MAX};

/// A service that is catching up decides only once in this much event time, which is enough to keep its totals and to
/// learn. Deciding in every period would be pointless: the service would see twins from a later time, and later
/// decisions would replace the results anyway.
const CATCH_UP: Duration = Duration::from_mins(15);

/// Observations that are more than this much older than event time may mean that time was turned back, for example to
/// replay old readings.
const TURNED_BACK: Duration = Duration::from_hours(6);

/// Event time is reset once only very old readings (see `TURNED_BACK`) have arrived for this long. If event time is
/// close to the clock, [`UNOBSERVED_MAX`] applies instead, since device clocks may be wrong and gateways may send
/// buffered readings.
const TURNED_BACK_FOR: Duration = Duration::from_mins(1);

/// Readings that arrive with a longer delay than this are treated as a replay. In a replay, event time only advances
/// with readings.
const LIVE_DELAY_MAX: Duration = Duration::from_mins(30);

/// When live devices have been silent for this long, event time advances with the clock, so that the service notices
/// their silence.
const SILENCE_MAX: Duration = Duration::from_mins(1);

/// While the devices are silent, a larger advance of the clock than this counts as a clock jump, since no service has
/// such a long period.
const UNCONFIRMED_STEP_MAX: Duration = Duration::from_hours(2);

pub(super) struct EventTime {
    period: Duration,
    observed: Option<Time>,
    /// The beginning of the period of the last decision.
    pub(super) decided: Option<Time>,
    /// The delay with which the newest reading arrived, or `None` in a replay.
    pub(super) live_delay: Option<Duration>,
    /// The clock time at which the newest reading arrived. Before the first reading, it is the time at which the
    /// service started.
    last_arrival: Time,
    /// The clock time since which all observations have been old enough to suggest that time was turned back.
    old_since: Option<Time>,
    /// How far the cluster's clock has jumped ahead without the devices following, while that jump is still in doubt.
    /// Event time ignores it.
    skipped: Duration,
}

/// A period in which the service has to decide.
pub(super) struct Period {
    pub(super) begin: Time,
    /// Time since the previous decided period, or zero if what happened in between is unknown.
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
        // If the last decision is in the future, the clocks have been corrected. Forget it, so that the service decides
        // at once.
        if time.decided.take_if(|decided| decided.is_ahead_of(clock)).is_some() {
            time.observed = live_delay.map(|delay| clock.plus_seconds(-delay.as_secs_f64()));
        }
        time
    }

    /// Whether a service that is catching up on old readings has to decide before it processes one made at `observed`.
    pub(super) fn completes_period(&self, observed: Time) -> bool {
        let begin = observed.floor(self.period);
        let is_new = self.observed.is_some_and(|known| begin > known.floor(self.period));
        is_new && self.decided.is_none_or(|decided| begin.since(decided) > CATCH_UP)
    }

    /// Advances event time for a reading made at `observed`. `accepted` is when the shard stored the reading.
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

    /// Advances event time with the clock if all live devices are silent. A jump of the clock is not followed until the
    /// cluster has confirmed that the new time is right.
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

    /// Returns the current event time, or `None` in a replay.
    pub(super) fn live(&self) -> Option<Time> {
        self.live_delay.and(self.observed)
    }

    /// Starts the current period and returns it, or returns `None` if the service has already decided in it.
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
