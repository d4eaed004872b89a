//! The stored form of a [`Counter`]: five bytes with the version, flags and lengths, and then little-endian numbers.

use super::pace::{DayOfUse, Pace, Peak};
use super::{Counter, Plateau, Source};

const VERSION: u8 = 1;

impl Counter {
    /// Without the [`Source`].
    pub fn to_bytes(&self) -> Vec<u8> {
        let length = |length: usize| u8::try_from(length).expect("lookahead and memory are short");
        let mut bytes = vec![VERSION, self.has_skipped.into(), self.pace.was_late.into()];
        bytes.extend([self.plateaus.len(), self.pace.days.len()].map(length));
        bytes.extend([self.pace.period_us, self.pace.reset_us].map(i64::to_le_bytes).as_flattened());
        for plateau in &self.plateaus {
            bytes.extend(plateau.value.to_le_bytes());
            bytes.extend([plateau.first_us, plateau.last_us].map(i64::to_le_bytes).as_flattened());
        }
        for day in &self.pace.days {
            bytes.extend([day.peak.rise, day.peak.per_us, day.amount, day.jump].map(f64::to_le_bytes).as_flattened());
            bytes.extend([day.number, day.pause_min_us, day.pause_max_us].map(i64::to_le_bytes).as_flattened());
        }
        bytes
    }

    /// `None`: the bytes are empty, or not from [`Self::to_bytes`].
    pub fn from_bytes(source: Source, bytes: &[u8]) -> Option<Self> {
        let [VERSION, has_skipped, was_late, plateaus @ 0..=16, days @ 0..=16, ref numbers @ ..] = *bytes else {
            return None;
        };
        let mut words = numbers.as_chunks::<8>().0.iter().copied();
        let [period_us, reset_us] = [words.next()?, words.next()?].map(i64::from_le_bytes);
        let pace = Pace { days: Vec::new(), period_us, was_late: was_late != 0, reset_us };
        let mut counter = Self { source, plateaus: Vec::new(), has_skipped: has_skipped != 0, pace };
        for _ in 0..plateaus {
            let value = f64::from_le_bytes(words.next()?);
            let [first_us, last_us] = [words.next()?, words.next()?].map(i64::from_le_bytes);
            counter.plateaus.push(Plateau { value, first_us, last_us });
        }
        for _ in 0..days {
            let [rise, per_us, amount, jump] =
                [words.next()?, words.next()?, words.next()?, words.next()?].map(f64::from_le_bytes);
            let [number, pause_min_us, pause_max_us] =
                [words.next()?, words.next()?, words.next()?].map(i64::from_le_bytes);
            counter.pace.days.push(DayOfUse {
                number,
                peak: Peak { rise, per_us },
                amount,
                jump,
                pause_min_us,
                pause_max_us,
            });
        }
        Some(counter)
    }
}
