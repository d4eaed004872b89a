//! Searches for the highest rate within a bound: doubles the rate until it fails, then halves the interval. Pure.

/// Precision of the result: a twentieth.
const PRECISION: f64 = 1.05;
/// Enough trials even after a bad first guess.
const TRIALS_MAX: u32 = 20;
/// The search ends below this rate.
const RATE_MIN: f64 = 1.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct RateSearch {
    rate: f64,
    kept: Option<f64>,
    broken: Option<f64>,
    trials: u32,
}

impl RateSearch {
    /// `first` must be above zero.
    pub(crate) fn new(first: f64) -> Self {
        Self { rate: first, kept: None, broken: None, trials: 0 }
    }

    /// The rate to try next; `None` when the search is over.
    pub(crate) fn next(&self) -> Option<f64> {
        let is_close = matches!((self.kept, self.broken), (Some(kept), Some(broken)) if broken <= kept * PRECISION);
        let is_over = is_close || self.trials >= TRIALS_MAX || self.rate < RATE_MIN;
        (!is_over).then_some(self.rate)
    }

    /// Records whether the rate from [`RateSearch::next`] kept the bound.
    pub(crate) fn tried(&mut self, is_kept: bool) {
        self.trials += 1;
        if is_kept {
            self.kept = Some(self.rate);
        } else {
            self.broken = Some(self.rate);
        }
        self.rate = match (self.kept, self.broken) {
            (Some(kept), Some(broken)) => (kept * broken).sqrt(),
            (Some(kept), None) => kept * 2.0,
            (None, Some(broken)) => broken / 2.0,
            (None, None) => self.rate,
        };
    }

    /// Lowers the result slightly, after a longer trial of it failed.
    pub(crate) fn lower(&mut self) {
        self.kept = self.kept.map(|kept| kept / PRECISION);
    }

    /// The highest successful rate so far.
    pub(crate) fn answer(&self) -> Option<f64> {
        self.kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(first: f64, limit: f64) -> RateSearch {
        let mut search = RateSearch::new(first);
        while let Some(rate) = search.next() {
            search.tried(rate <= limit);
        }
        search
    }

    #[test]
    fn the_search_finds_a_rate_just_below_the_limit() {
        for (first, limit) in [(10_000.0, 137_000.0), (10_000.0, 900.0), (5_000.0, 5_000.0), (1.0, 9_999.0)] {
            let answer = search(first, limit).answer().unwrap();
            assert!(answer <= limit && answer * PRECISION >= limit, "{first} {limit} {answer}");
        }
    }

    #[test]
    fn a_search_ends_when_no_rate_meets_the_bound() {
        assert_eq!(search(10_000.0, 0.0).answer(), None);
    }

    #[test]
    fn a_search_ends_when_no_rate_exceeds_the_bound() {
        assert!(search(1.0, f64::INFINITY).answer().unwrap() >= 32_768.0);
    }
}
