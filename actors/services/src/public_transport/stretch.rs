//! The way from one stop to the next, and the stand there. A small filter: the baseline time, and how much the latest
//! buses have differed from it.
//!
//! The filter works on the whole time from one departure to the next. How that divides into running and standing depends
//! on the feed: one reports a bus as standing only while its doors are open, another whenever it is near a stop, and a
//! short run or stand falls between two reports. The division therefore only places the arrival within the stretch.

use super::timetable::Journey;

/// Time at a stop before any bus has been seen.
pub(super) const STAND_S: f32 = 14.0;
/// Longer stands have other reasons than passengers.
pub(super) const STAND_MAX_S: f32 = 120.0;
/// What the latest buses have lost on a stretch is forgotten within this time.
const RECENT_S: f32 = 2_400.0;
/// Part of a new running time in the baseline, and in the recent one after a long and after a short time.
const BASELINE_GAIN: f32 = 0.04;
const RECENT_GAIN_MAX: f32 = 0.5;
const RECENT_GAIN_MIN: f32 = 0.25;
/// Differences on a shorter stretch count as a part of this time, since they are mostly due to the times of reports.
const SHORT_S: f32 = 60.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Stretch {
    run_s: f32,
    pub(super) stand_s: f32,
    /// The latest buses have taken longer by this part.
    recent: f32,
    /// Minutes since 1970, of which 16 bits are stored.
    seen_min: u16,
    /// Number of buses so far, up to 255.
    count: u8,
}

/// The time of one bus from a departure to the next.
#[derive(Clone, Copy)]
pub(super) struct Passage {
    pub(super) lasted_s: f32,
    /// The part of that time for which it stood.
    pub(super) stood_s: f32,
    /// The bus follows desired departures, so its stand may include a wait for a connection.
    pub(super) may_have_waited: bool,
}

impl Stretch {
    /// As the timetable has it, with the stand that is typical of other stops.
    #[expect(clippy::cast_precision_loss, reason = "minutes")]
    pub(super) fn new(journey: &Journey<'_>, place: usize, typical_stand_s: f32) -> Self {
        let planned_s = (journey.arrival_s(place) - journey.departure_s(place - 1)) as f32;
        let planned_stand_s = (journey.departure_s(place) - journey.arrival_s(place)) as f32;
        // Most timetables count the stand as running time.
        let run_s = (planned_s - typical_stand_s).max(0.0);
        let stand_s = (planned_s - run_s + planned_stand_s).min(STAND_MAX_S);
        Self { run_s, stand_s, recent: 0.0, seen_min: 0, count: 0 }
    }

    /// Running time and stand of a bus that leaves the stop before at `at_s`.
    pub(super) fn expected_s(self, slowness: f32, at_s: i64) -> f32 {
        self.baseline_s(slowness) * (1.0 + self.recent * self.kept(at_s))
    }

    fn baseline_s(self, slowness: f32) -> f32 {
        (self.run_s + self.stand_s) * (1.0 + slowness)
    }

    /// Part of what was recent that still holds.
    fn kept(self, at_s: i64) -> f32 {
        // The difference of two wrapped numbers.
        let minutes = minute(at_s).wrapping_sub(self.seen_min);
        (-60.0 * f32::from(minutes) / RECENT_S).exp()
    }

    /// Takes the time of a bus on the whole stretch. Returns by which part that time was longer than expected.
    pub(super) fn observe(&mut self, passage: Passage, slowness: f32, at_s: i64) -> f32 {
        let Passage { lasted_s, stood_s, may_have_waited } = passage;
        // Waits recur at some stops, and so belong in the baseline. But one wait says nothing about the next bus.
        let telling_s = if may_have_waited { lasted_s - stood_s + self.stand_s } else { lasted_s };
        let surprise = excess(lasted_s, self.expected_s(slowness, at_s));
        self.count = self.count.saturating_add(1);
        // The timetable counts as one bus.
        let gain = BASELINE_GAIN.max(1.0 / (f32::from(self.count) + 1.0));
        let whole_s = lasted_s / (1.0 + slowness);
        let stand_s = stood_s.min(whole_s).min(STAND_MAX_S);
        self.run_s += gain * (whole_s - stand_s - self.run_s);
        self.stand_s += gain * (stand_s - self.stand_s);
        // What has entered the baseline is not recent.
        let off = excess(telling_s, self.baseline_s(slowness));
        let kept = self.kept(at_s);
        let before = self.recent * kept;
        // The longer ago the last bus was, the more this one counts.
        let gain = RECENT_GAIN_MAX * (1.0 - kept * kept) + RECENT_GAIN_MIN * kept * kept;
        self.recent = before + gain * (off - before);
        self.seen_min = minute(at_s);
        surprise
    }

    /// From the highest bits: running time and stand in tenths of a second (16 and 12 bits), the recent part in
    /// thousandths, above -2 (12 bits), time (16 bits), and count (8 bits).
    pub(super) fn pack(self) -> u64 {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "clamped")]
        let bits = |value: f32, count: u32| value.round().clamp(0.0, (1_u32 << count) as f32 - 1.0) as u64;
        let times = bits(self.run_s * 10.0, 16) << 12 | bits(self.stand_s * 10.0, 12);
        (times << 12 | bits((self.recent + 2.0) * 1_000.0, 12)) << 24
            | u64::from(self.seen_min) << 8
            | u64::from(self.count)
    }

    pub(super) fn unpack(packed: u64) -> Self {
        #[expect(clippy::cast_precision_loss, reason = "at most 16 bits")]
        let bits = |place: u32, count: u32| (packed >> place & ((1 << count) - 1)) as f32;
        #[expect(clippy::cast_possible_truncation, reason = "the lowest bits are wanted")]
        Self {
            run_s: bits(48, 16) / 10.0,
            stand_s: bits(36, 12) / 10.0,
            recent: bits(24, 12) / 1_000.0 - 2.0,
            seen_min: (packed >> 8) as u16,
            count: packed as u8,
        }
    }
}

/// By which part a time was longer than expected, within the range that [`Stretch::pack`] stores.
fn excess(lasted_s: f32, expected_s: f32) -> f32 {
    ((lasted_s - expected_s) / expected_s.max(SHORT_S)).clamp(-1.0, 2.0)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "only differences count")]
fn minute(at_s: i64) -> u16 {
    at_s.div_euclid(60) as u16
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_stretch_is_stored_exactly_enough(
            run_s in 0.0..3_000.0_f32, stand_s in 0.0..120.0_f32, recent in -1.0..2.0_f32, seen_min: u16, count: u8,
        ) {
            let read = Stretch::unpack(Stretch { run_s, stand_s, recent, seen_min, count }.pack());
            prop_assert_eq!((read.seen_min, read.count), (seen_min, count));
            prop_assert!((read.run_s - run_s).abs() < 0.06 && (read.stand_s - stand_s).abs() < 0.06);
            prop_assert!((read.recent - recent).abs() < 0.001);
        }
    }
}
