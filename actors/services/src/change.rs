//! Finds a lasting rise in noisy readings: their [`Means`] over hours or days, and a cumulative sum ([`Rise`]).

use std::ops::RangeInclusive;

use prost::Message;

/// What a value may be above the baseline without counting, standard deviations.
const SLACK: f64 = 1.0;
/// The most that one value counts, so that no rise is found in fewer than four values, standard deviations.
const SCORE_MAX: f64 = 3.0;
/// The sum that is a rise, standard deviations.
const SUM_MAX: f64 = 7.0;

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Rise {
    #[prost(double, tag = "1")]
    sum: f64,
    #[prost(bool, tag = "2")]
    was_normal: bool,
}

impl Rise {
    /// Takes by how many standard deviations a value is above the baseline. Two normal values in a row end a rise.
    pub(crate) fn observe(&mut self, score: f64) {
        let is_normal = score < SLACK;
        let is_over = is_normal && self.was_normal;
        self.was_normal = is_normal;
        self.sum = match self.is_found() {
            true if is_over => 0.0,
            true => SUM_MAX,
            false => (self.sum + score.min(SCORE_MAX) - SLACK).max(0.0),
        };
    }

    /// Takes the rise as found, without waiting for further values.
    pub(crate) fn confirm(&mut self) {
        self.sum = SUM_MAX;
    }

    pub(crate) fn is_found(self) -> bool {
        self.sum >= SUM_MAX
    }

    /// The last values must not be learnt into the baseline.
    pub(crate) fn is_suspected(self) -> bool {
        self.sum > SCORE_MAX - SLACK
    }
}

/// Of the last periods that had readings.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Means {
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
    /// Keeps two periods, since a service's tick may come after the first readings of its own.
    pub(crate) fn add(&mut self, period: i64, value: f64) {
        self.add_keeping(2, period, value);
    }

    pub(crate) fn add_keeping(&mut self, periods_max: usize, period: i64, value: f64) {
        if let Some(last) = self.periods.last_mut().filter(|last| last.number == period) {
            last.sum += value;
            last.count = last.count.saturating_add(1);
        } else {
            self.periods.push(Period { number: period, sum: value, count: 1 });
            self.periods.drain(..self.periods.len().saturating_sub(periods_max));
        }
    }

    pub(crate) fn retain(&mut self, periods: &RangeInclusive<i64>) {
        self.periods.retain(|known| periods.contains(&known.number));
    }

    /// With the number of its readings.
    pub(crate) fn of(&self, period: i64) -> Option<(f64, u32)> {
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
