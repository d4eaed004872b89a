//! What one run of the service knows about the bins and the trucks.

use kvarter_control::kinds::waste_container::FILLING_LEVEL;
use kvarter_control::mean;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_routing::{Task, Vehicle};

use super::BREAK_DAYS_MAX;
use super::bin::{Bin, Horizon, Rules};
use super::truck::Truck;
use crate::clock::LocalClock;
use crate::dispatch::{Conditions, STOPS_MAX, Search};

/// One tour to many bins is shorter than several tours to few. So rounds are as many days apart as a mean bin needs to
/// fill by this share. Between them, trucks go only to bins that cannot wait. Tuned.
const ROUND_FILLING: f64 = 0.27;
const ROUND_DAYS_MAX: f64 = 7.0;

pub(super) struct Town<'a> {
    /// Seconds since 1970.
    pub(super) now_s: f64,
    pub(super) local_clock: LocalClock<'a>,
    pub(super) is_automatic: bool,
    pub(super) rules: Rules,
    /// For the searches that no truck waits for.
    pub(super) conditions: Conditions,
    pub(super) bins: Vec<Bin<'a>>,
    pub(super) trucks: Vec<Truck<'a>>,
}

/// A search for the tours of trucks that start empty at their depots.
pub(super) struct DaySearch {
    pub(super) search: Search,
    /// The ids of the bins, by task.
    pub(super) bins: Vec<u64>,
    /// Bins beyond [`STOPS_MAX`].
    pub(super) left_out: usize,
}

impl Town<'_> {
    pub(super) fn today(&self) -> i64 {
        self.local_clock.day(self.now_s)
    }

    /// Rounded, since new tours are planned when it changes.
    pub(super) fn bins_with_level(&self) -> usize {
        let count = self.bins.iter().filter(|bin| bin.twin.observed(FILLING_LEVEL).is_some()).count();
        rounded_count(count, self.bins.len())
    }

    /// Rounded like [`Self::bins_with_level`].
    pub(super) fn bins_with_forecast(&self) -> usize {
        let count = self.bins.iter().filter(|bin| bin.twin.forecast_at().is_some()).count();
        rounded_count(count, self.bins.len())
    }

    pub(super) fn days_between_rounds(&self) -> f64 {
        let rate = mean(self.bins.iter().map(|bin| bin.rate));
        rate.map_or(1.0, |rate| (ROUND_FILLING / rate).round().clamp(1.0, ROUND_DAYS_MAX))
    }

    /// When the first shift of `day` begins.
    pub(super) fn first_shift_s(&self, day: i64) -> Option<f64> {
        self.trucks.iter().filter_map(|truck| truck.shift(day)).map(|shift| shift.begin_s).reduce(f64::min)
    }

    /// The first day with a shift from `day` on, and when that shift begins.
    pub(super) fn working_day_from(&self, day: i64) -> Option<(i64, f64)> {
        (day..day + BREAK_DAYS_MAX).find_map(|day| Some((day, self.first_shift_s(day)?)))
    }

    /// For the tours of `day`, if the last round was on `round_day`.
    pub(super) fn horizon(&self, day: i64, begin_s: f64, round_day: f64) -> Horizon {
        let days_apart = self.days_between_rounds();
        let days_since_round = day as f64 - round_day;
        let is_round = !(0.0..days_apart).contains(&days_since_round);
        let days_ahead = if is_round { days_apart } else { days_apart - days_since_round };
        let due_s = begin_s + days_ahead * DAY_S;
        let next_round = self.working_day_from(self.local_clock.day(due_s).max(day + 1));
        Horizon { begin_s, is_round, next_round_s: next_round.map_or(due_s, |(_, at_s)| at_s) }
    }
}

impl DaySearch {
    /// Each task comes with the id of its bin.
    pub(super) fn new(conditions: &Conditions, vehicles: Vec<Vehicle>, mut tasks: Vec<(u64, Task)>) -> Self {
        tasks.sort_by(|(_, one), (_, other)| other.prize_m.total_cmp(&one.prize_m));
        let left_out = tasks.len().saturating_sub(STOPS_MAX);
        let (bins, tasks) = tasks.into_iter().take(STOPS_MAX).unzip();
        // An unloading may follow each bin.
        Self { search: Search::new(conditions, vehicles, tasks, 2 * STOPS_MAX), bins, left_out }
    }
}

/// A large town counts in tenths of its bins: some first level arrives during each search, so it would search for hours.
fn rounded_count(known: usize, bins: usize) -> usize {
    if bins <= STOPS_MAX { known } else { known * 10 / bins * bins / 10 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_levels_cause_ten_searches_in_a_large_town_and_one_each_in_a_small_one() {
        let searches =
            |bins| (0..bins).filter(|known| rounded_count(*known, bins) != rounded_count(known + 1, bins)).count();
        assert_eq!([searches(200), searches(30_007)], [200, 10]);
        assert_eq!(rounded_count(30_007, 30_007), 30_007);
    }
}
