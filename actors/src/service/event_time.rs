//! Tracks the event time of a district's service: the time of the latest observation of its devices, rather than the
//! clock. Pure.

use std::time::Duration;

use kvarter_control::{Time, UNOBSERVED_MAX};

/// A service that is working through old readings runs its control logic only once per this span of their timestamps.
/// That is enough to keep its totals and to learn. Running more often would be pointless: the service would see twins
/// from a later time, and later runs would replace the results anyway.
const CATCH_UP: Duration = Duration::from_mins(15);

/// A reading that is more than this much older than the service's last decision may mean that time was turned back, for
/// example to replay old readings.
const TURNED_BACK: Duration = Duration::from_hours(6);

/// A service's time, which follows the timestamps of readings, is reset once only readings that are many hours older
/// have arrived for this long. If the service's time is close to the wall clock, the wait is the longer
/// [`UNOBSERVED_MAX`], since device clocks may be wrong and gateways may send buffered readings.
const TURNED_BACK_FOR: Duration = Duration::from_mins(1);

/// Readings that arrive with a longer delay than this are treated as a replay. In a replay, event time only advances
/// with readings.
const LIVE_DELAY_MAX: Duration = Duration::from_mins(30);

/// When live devices have been silent for this long, event time advances with the clock, so that the service notices
/// their silence.
const SILENCE_MAX: Duration = Duration::from_mins(1);

/// While the devices are silent, a service's time follows the clock. An advance of more than this between two runs
/// counts as a clock jump, since every service runs more often.
const UNCONFIRMED_STEP_MAX: Duration = Duration::from_hours(2);

pub(super) struct EventTime {
    period: Duration,
    observed: Option<Time>,
    /// The beginning of the period of the last decision.
    pub(super) decided: Option<Time>,
    /// How long after its measurement the newest reading arrived, or `None` while old readings are being replayed.
    pub(super) live_delay: Option<Duration>,
    /// The clock time at which the newest reading arrived. Before the first reading, it is the time at which the
    /// service started.
    last_arrival: Time,
    /// The wall-clock time since which only very old readings have arrived. If that lasts, the service's time is reset
    /// to theirs.
    old_since: Option<Time>,
    /// The size of a forward jump of the cluster's clock that neither the cluster nor any reading has confirmed yet. It
    /// is subtracted from the clock to get the service's time.
    skipped: Duration,
}

/// A period in which the service has to decide.
pub(super) struct Period {
    pub(super) begin: Time,
    /// Time since the start of the last period in which the service ran. Zero if there was none, or if the gap is too
    /// long to know what happened in it.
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

    /// Whether a service that is working through old readings must run its control logic before it processes the
    /// reading measured at `observed`.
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

    /// Advances the service's time with the wall clock while no readings arrive, except during a replay of old
    /// readings. A jump of the clock is not followed until the cluster has confirmed that the new time is right.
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

    /// Returns the service's current time, which follows the timestamps of readings. Returns `None` while old readings
    /// are being replayed.
    pub(super) fn live(&self) -> Option<Time> {
        self.live_delay.and(self.observed)
    }

    /// A service runs once per period. Starts and returns the current period, or returns `None` if the service has
    /// already run in it.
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
