//! The way from one stop to the next, and the stand there. A small filter: the baseline time, and how much the latest
//! buses have differed from it.

use super::timetable::Journey;

/// Time at a stop until it is learnt.
pub(super) const STAND_S: f32 = 14.0;
/// Longer stands have other reasons than passengers.
const STAND_MAX_S: f32 = 120.0;
/// What the latest buses have lost on a stretch is forgotten within this time.
const RECENT_S: f32 = 2_400.0;
/// Part of a new running time in the baseline, and in the recent one after a long and after a short time.
const BASELINE_GAIN: f32 = 0.04;
const RECENT_GAIN_MAX: f32 = 0.5;
const RECENT_GAIN_MIN: f32 = 0.25;
/// The shortest running time, seconds.
const RUN_MIN_S: f32 = 10.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Stretch {
    pub(super) run_s: f32,
    pub(super) stand_s: f32,
    /// The latest buses have taken longer by this part.
    recent: f32,
    /// Minutes since 1970, of which 16 bits are stored.
    seen_min: u16,
    /// Number of buses so far, up to 255.
    count: u8,
}

impl Stretch {
    /// As the timetable has it.
    pub(super) fn new(journey: &Journey<'_>, place: usize) -> Self {
        #[expect(clippy::cast_precision_loss, reason = "minutes")]
        let planned_s = (journey.arrival_s(place) - journey.departure_s(place - 1)) as f32;
        Self { run_s: (planned_s - STAND_S).max(RUN_MIN_S), stand_s: STAND_S, recent: 0.0, seen_min: 0, count: 0 }
    }

    /// Running time of a bus that leaves at `at_s`.
    pub(super) fn expected_s(self, slowness: f32, at_s: i64) -> f32 {
        self.run_s * (1.0 + slowness) * (1.0 + self.recent * self.kept(at_s))
    }

    /// Part of what was recent that still holds.
    fn kept(self, at_s: i64) -> f32 {
        // The difference of two wrapped numbers.
        let minutes = minute(at_s).wrapping_sub(self.seen_min);
        (-60.0 * f32::from(minutes) / RECENT_S).exp()
    }

    /// Takes a running time, and returns by which part it was longer than expected.
    pub(super) fn observe(&mut self, lasted_s: f32, slowness: f32, at_s: i64) -> f32 {
        let off = (lasted_s.max(RUN_MIN_S / 2.0) / (self.run_s * (1.0 + slowness)) - 1.0).clamp(-0.8, 1.5);
        self.count = self.count.saturating_add(1);
        let learnt = 1.0 + off * BASELINE_GAIN.max(1.0 / f32::from(self.count));
        self.run_s *= learnt;
        // What has entered the baseline is not recent.
        let off = (1.0 + off) / learnt - 1.0;
        let kept = self.kept(at_s);
        let before = self.recent * kept;
        // The longer ago the last bus was, the more this one counts.
        let gain = RECENT_GAIN_MAX * (1.0 - kept * kept) + RECENT_GAIN_MIN * kept * kept;
        self.recent = before + gain * (off - before);
        self.seen_min = minute(at_s);
        off - before
    }

    pub(super) fn observe_stand(&mut self, lasted_s: f32) {
        let gain = BASELINE_GAIN.max(1.0 / (f32::from(self.count) + 3.0));
        self.stand_s += gain * (lasted_s.min(STAND_MAX_S) - self.stand_s);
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
            run_s in 10.0..3_000.0_f32, stand_s in 0.0..120.0_f32, recent in -0.8..1.5_f32, seen_min: u16, count: u8,
        ) {
            let read = Stretch::unpack(Stretch { run_s, stand_s, recent, seen_min, count }.pack());
            prop_assert_eq!((read.seen_min, read.count), (seen_min, count));
            prop_assert!((read.run_s - run_s).abs() < 0.06 && (read.stand_s - stand_s).abs() < 0.06);
            prop_assert!((read.recent - recent).abs() < 0.001);
        }
    }
}
