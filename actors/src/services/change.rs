//! Finds a lasting rise in noisy readings: their [`Means`] over hours or days, and a cumulative sum ([`Rise`]).

use prost::Message;

/// In standard deviations: what a value may be above the usual one without counting, the most that it counts, and the sum
/// that is a rise. So no rise is found in fewer than four values.
const SLACK: f64 = 1.0;
const SCORE_MAX: f64 = 3.0;
const SUM_MAX: f64 = 7.0;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Rise {
    #[prost(double, tag = "1")]
    sum: f64,
    #[prost(bool, tag = "2")]
    was_usual: bool,
}

impl Rise {
    /// Takes by how many standard deviations a value is above the usual one. Two usual ones in a row end a rise.
    pub(super) fn observe(&mut self, score: f64) {
        let is_over = std::mem::replace(&mut self.was_usual, score < SLACK) && self.was_usual;
        self.sum = match self.is_found() {
            true if is_over => 0.0,
            true => SUM_MAX,
            false => (self.sum + score.min(SCORE_MAX) - SLACK).max(0.0),
        };
    }

    pub(super) fn is_found(self) -> bool {
        self.sum >= SUM_MAX
    }

    /// The last values must not be learnt as usual.
    pub(super) fn is_suspected(self) -> bool {
        self.sum > SCORE_MAX - SLACK
    }
}

/// Of the last two periods that had readings. A service's tick may come after the first readings of its own period.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Means {
    #[prost(message, repeated, tag = "1")]
    periods: Vec<Period>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Period {
    #[prost(int64, tag = "1")]
    number: i64,
    #[prost(double, tag = "2")]
    sum: f64,
    #[prost(uint32, tag = "3")]
    count: u32,
}

impl Means {
    pub(super) fn add(&mut self, period: i64, value: f64) {
        if let Some(last) = self.periods.last_mut().filter(|last| last.number == period) {
            (last.sum, last.count) = (last.sum + value, last.count.saturating_add(1));
        } else {
            self.periods.drain(..self.periods.len().saturating_sub(1));
            self.periods.push(Period { number: period, sum: value, count: 1 });
        }
    }

    /// With the number of its readings.
    pub(super) fn of(&self, period: i64) -> Option<(f64, u32)> {
        let period = self.periods.iter().find(|known| known.number == period)?;
        Some((period.sum / f64::from(period.count), period.count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_rise_is_found_and_it_ends_soon_after_a_repair() {
        let mut rise = Rise::default();
        let found = [50.0, 0.0, 0.0, 3.0, 3.0, 3.0, 3.0, 0.0, 3.0, 0.0, 0.0].map(|score| {
            rise.observe(score);
            u8::from(rise.is_found())
        });
        assert_eq!(found, [0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 0]);
    }
}
