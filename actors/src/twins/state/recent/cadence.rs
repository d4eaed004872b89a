//! Learns how often a device reports, in 20 bytes.
//!
//! Time is divided into rounds, and the interval is the median of the longest pause in each of the last rounds. A burst
//! of messages does not change a round's longest pause, and an outage changes only one round.
//!
//! This is part of `apply`. Any change of its results needs a new cluster version.

use std::ops::Range;

use kvarter_conventions::time::SECOND_US;

/// The reporting intervals that can be learned, in minutes. Rounding to a few values keeps alarm texts stable, and lets
/// many twins with the same interval be handled as one group.
const STEPS_MIN: [u32; 19] = [1, 2, 3, 5, 10, 15, 20, 30, 45, 60, 90, 120, 180, 240, 360, 480, 720, 1_080, 1_440];

/// A pause between readings may exceed a learnable interval by this fraction (one sixth) and still count as that
/// interval, since the clocks of devices run slow.
const TOLERANCE_PARTS: u32 = 6;

/// Number of measurement periods (rounds) whose median gives the interval. With seven, up to three unusual rounds do
/// not affect it.
const ROUNDS: usize = 7;

/// The length in minutes of a measurement period (round), indexed by the number of completed rounds. The first rounds
/// are short, to get an early result. Each is slightly shorter than a whole number of hours, so that the report of an
/// hourly device ends the round even if it comes a little early.
const ROUNDS_MIN: [u32; ROUNDS + 1] = [58, 118, 178, 238, 298, 358, 358, 358];

/// A pause of this many reporting intervals ends the current measurement period (round) at once. So the new interval of
/// a device that was slowed down is learned quickly, with few false alarms.
const LONG_PAUSE_INTERVALS: u32 = 3;

/// A pause of more than this many minutes is always compared with the device's silent hours. Otherwise an interval that
/// was learned from nights, before the device had silent hours, would never be corrected.
const SHORT_PAUSE_MIN: u32 = 30;

/// The learned reporting rhythm of one device. Times are in seconds since 1970. Pauses are stored as an index in
/// [`STEPS_MIN`] plus one, and zero means none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cadence {
    /// The observation time of the newest reading, or zero if there was none.
    observed_s: u32,
    /// When the shard received the newest reading.
    arrived_s: u32,
    round_began_s: u32,
    /// The longest pause between readings in the current measurement period (round).
    current: u8,
    /// The longest pause between readings in each completed measurement period, the newest first.
    earlier: [u8; ROUNDS],
}

impl Cadence {
    /// Number of 32-bit words in a stored `Cadence`.
    pub(super) const WORDS: usize = 5;

    pub(crate) fn has_begun(self) -> bool {
        self.observed_s > 0
    }

    /// When the shard received the newest reading, or zero if there was none.
    pub(crate) fn arrived_us(self) -> i64 {
        i64::from(self.arrived_s) * SECOND_US
    }

    /// The learned reporting interval of the device, or `None` until the first measurement period has ended. Any
    /// interval of a minute or less is returned as zero.
    pub(crate) fn interval_s(self) -> Option<u32> {
        self.median().map(|step| if step == 1 { 0 } else { step_s(step) })
    }

    /// Records that the device has sent a reading, with its time of observation and its time of arrival.
    #[inline]
    pub(super) fn observe(&mut self, observed_us: i64, arrived_us: i64) {
        let arrived_s = seconds(arrived_us);
        // Cap the time at the arrival, because a time from a clock that is ahead would hide the following pauses.
        let observed_s = seconds(observed_us).min(arrived_s);
        let is_turned_back = arrived_s < self.arrived_s;
        if !self.has_begun() || is_turned_back {
            *self = Self { observed_s, arrived_s, round_began_s: observed_s, ..*self };
        } else if observed_s > self.observed_s {
            // The pause between arrivals counts too, because a device that sends its readings in batches is silent
            // between them.
            self.add_pause((observed_s - self.observed_s).max(arrived_s - self.arrived_s));
            self.observed_s = observed_s;
            self.arrived_s = arrived_s;
        }
    }

    /// The time since the previous reading, if it is long enough for silent hours or a delay to be its cause. As in
    /// `observe`, this is the longer of the pauses between the observations and between the arrivals.
    #[inline]
    pub(crate) fn long_pause_us(self, observed_us: i64, arrived_us: i64) -> Option<Range<i64>> {
        let observations = i64::from(self.observed_s) * SECOND_US..observed_us.min(arrived_us);
        let arrivals = self.arrived_us()..arrived_us;
        let is_of_arrivals = arrivals.end - arrivals.start > observations.end - observations.start;
        let pause_us = if is_of_arrivals { arrivals } else { observations };
        let pause_s = seconds(pause_us.end - pause_us.start);
        if !self.has_begun() || pause_s <= step_s(1) {
            return None;
        }
        let usual_s = step_s(self.median().unwrap_or(1)).min(SHORT_PAUSE_MIN * 60);
        (pause_s > usual_s + usual_s / TOLERANCE_PARTS).then_some(pause_us)
    }

    /// Moves on to a reading without counting the pause before it, either as a pause or as time of the current round.
    pub(super) fn skip_pause(&mut self, observed_us: i64, arrived_us: i64) {
        let arrived_s = seconds(arrived_us);
        let observed_s = seconds(observed_us).min(arrived_s);
        if observed_s > self.observed_s && arrived_s >= self.arrived_s {
            self.round_began_s = self.round_began_s.saturating_add(observed_s - self.observed_s);
            self.observed_s = observed_s;
            self.arrived_s = arrived_s;
        }
    }

    /// Moves on to a reading's arrival without counting the wait for it, so that `observe` learns only from the times of
    /// observation. Hourly values in a nightly file then give an interval of an hour, and not of a day.
    pub(super) fn skip_wait(&mut self, arrived_us: i64) {
        self.arrived_s = self.arrived_s.max(seconds(arrived_us));
    }

    /// Replaces each time by the result of `change`, which takes and returns microseconds since 1970.
    pub(super) fn change_times(&mut self, change: impl Fn(i64) -> i64) {
        for time_s in [&mut self.observed_s, &mut self.arrived_s, &mut self.round_began_s] {
            *time_s = seconds(change(i64::from(*time_s) * SECOND_US));
        }
        // `observe` relies on readings being observed no later than they arrive.
        self.observed_s = self.observed_s.min(self.arrived_s);
    }

    fn add_pause(&mut self, pause_s: u32) {
        let mut is_long = false;
        if self.current == 0 || pause_s > step_s(self.current) {
            self.current = step_of(pause_s);
            is_long = self.median().is_some_and(|median| pause_s >= LONG_PAUSE_INTERVALS * step_s(median));
        }
        let end_s = self.observed_s.saturating_add(pause_s);
        if is_long || end_s.saturating_sub(self.round_began_s) >= ROUNDS_MIN[self.rounds()] * 60 {
            self.earlier.rotate_right(1);
            self.earlier[0] = self.current;
            self.current = 0;
            self.round_began_s = end_s;
        }
    }

    fn rounds(self) -> usize {
        self.earlier.iter().take_while(|step| **step > 0).count()
    }

    /// Returns the median of the longest pauses in the completed measurement periods (rounds). With an even number of
    /// rounds, this is the lower of the middle two.
    fn median(mut self) -> Option<u8> {
        let rounds = self.rounds();
        let middle = rounds.checked_sub(1)? / 2;
        self.earlier[..rounds].sort_unstable();
        Some(self.earlier[middle])
    }

    pub(super) fn to_words(self) -> [u32; Self::WORDS] {
        let [a, b, c, older @ ..] = self.earlier;
        let newer = u32::from_le_bytes([self.current, a, b, c]);
        [self.observed_s, self.arrived_s, self.round_began_s, newer, u32::from_le_bytes(older)]
    }

    /// Decodes the result of `to_words`. Returns `None` if the words are damaged.
    pub(super) fn from_words(words: &[u32]) -> Option<Self> {
        let &[observed_s, arrived_s, round_began_s, newer, older] = words else { return None };
        let steps = ((u64::from(older) << 32) | u64::from(newer)).to_le_bytes();
        let [current, earlier @ ..] = steps;
        let is_valid = steps.iter().all(|step| usize::from(*step) <= STEPS_MIN.len());
        is_valid.then_some(Self { observed_s, arrived_s, round_began_s, current, earlier })
    }
}

fn seconds(time_us: i64) -> u32 {
    u32::try_from(time_us.max(0) / SECOND_US).unwrap_or(u32::MAX)
}

fn step_s(step: u8) -> u32 {
    STEPS_MIN[usize::from(step) - 1] * 60
}

fn step_of(pause_s: u32) -> u8 {
    let mut step = 1;
    while usize::from(step) < STEPS_MIN.len() && pause_s > step_s(step) + step_s(step) / TOLERANCE_PARTS {
        step += 1;
    }
    step
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOURLY: Option<u32> = Some(3_600);

    /// The interval that is learned from readings, each given as the minutes of its observation and of its arrival.
    fn learnt(minutes: impl IntoIterator<Item = (i64, i64)>) -> Option<u32> {
        let time_us = |minute: i64| (30_000_000 + minute) * 60_000_000;
        let mut cadence = Cadence::default();
        for (observed, arrived) in minutes {
            cadence.observe(time_us(observed), time_us(arrived));
            assert_eq!(Cadence::from_words(&cadence.to_words()), Some(cadence));
        }
        cadence.interval_s()
    }

    fn live(minutes: impl IntoIterator<Item = i64>) -> Option<u32> {
        learnt(minutes.into_iter().map(|minute| (minute, minute)))
    }

    fn hours(range: std::ops::Range<i64>) -> impl Iterator<Item = i64> {
        range.map(|hour| hour * 60)
    }

    #[test]
    fn an_interval_of_up_to_a_day_is_learnt_from_the_second_report() {
        assert_eq!(live(0..10), None, "messages during the installation");
        assert_eq!(live((0..10).chain([69])), HOURLY);
        assert_eq!(live([0, 1_560]), Some(86_400));
        assert_eq!(live([0, 10_080, 20_160]), Some(86_400));
    }

    #[test]
    fn jitter_losses_bursts_and_outages_leave_the_interval_alone() {
        assert_eq!(live((0..99).map(|hour| hour * 64 + hour % 5)), HOURLY);
        assert_eq!(live(hours(0..99).filter(|minute| minute % 1_200 != 600)), HOURLY);
        assert_eq!(live(hours(0..50).chain(3_000..3_900)), HOURLY);
        assert_eq!(live(hours(0..3).chain(hours(90..92))), HOURLY);
        assert_eq!(learnt(hours(0..60).map(|at| (at, if at < 2_400 { at } else { 3_600 }))), HOURLY, "sent late");
    }

    #[test]
    fn a_device_that_sends_batches_is_expected_once_per_batch() {
        assert_eq!(learnt((0..24).map(|index| (index * 5, (index / 12 + 1) * 60))), HOURLY);
        assert_eq!(learnt((0..120).map(|hour| (hour * 60, (hour / 24 + 1) * 1_440))), Some(86_400));
    }

    #[test]
    fn a_changed_interval_is_learnt_also_after_wrong_clocks() {
        assert_eq!(live((0..3_000).chain(hours(50..55))), HOURLY);
        assert_eq!(live(hours(0..50).chain((3_000..4_800).step_by(5))), Some(300));
        assert_eq!(live([900_000, 0, 60]), HOURLY);
        assert_eq!(learnt([(900, 0), (60, 60)]), HOURLY);
    }

    #[test]
    fn damaged_words_are_refused() {
        assert_eq!(Cadence::from_words(&[1, 1, 1, 0, 20]), None);
        assert_eq!(Cadence::from_words(&[1]), None);
    }
}
