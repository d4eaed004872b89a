//! One measure of one sensor in the last 24 full hours, arranged so that a decision finds each hour without a search.

use kvarter_conventions::time::DAY_H;

use super::day::{Day, Hour};
use super::measure::{Limits, Measure};

/// The hours of a day. An hour is addressed by its age, which is 0 for the last full one.
pub(super) const AGES: usize = 24;

pub(super) struct Series<'a> {
    pub(super) measure: &'static Measure,
    /// This and the next by age.
    pub(super) hours: [Option<&'a Hour>; AGES],
    pub(super) baseline: [Option<&'a Hour>; AGES],
    /// The factor by which this sensor rarely exceeds what is expected of it.
    pub(super) margin: f64,
    /// As in [`Measure::leeway`].
    pub(super) leeway: f64,
}

impl<'a> Series<'a> {
    pub(super) fn new(day: &'a Day, measure: &'static Measure, now: i64) -> Self {
        let margin = measure.margin(day.spread(measure));
        let leeway = measure.leeway(day.spread(measure));
        let mut series = Self { measure, hours: [None; AGES], baseline: [None; AGES], margin, leeway };
        for hour in day.hours.iter().filter(|hour| hour.measure == measure.number) {
            if let Ok(age @ 0..AGES) = usize::try_from(now - 1 - hour.hour) {
                series.hours[age] = Some(hour);
            }
        }
        for baseline in day.baseline.iter().filter(|baseline| baseline.measure == measure.number) {
            let age = usize::try_from((now - 1 - baseline.hour).rem_euclid(DAY_H)).expect("it is below 24");
            series.baseline[age] = Some(baseline);
        }
        series
    }

    pub(super) fn mean(&self, age: usize) -> Option<f64> {
        Some(self.hours[age]?.mean)
    }

    /// The mean divided by the baseline of exactly this hour of the day.
    pub(super) fn ratio(&self, age: usize) -> Option<f64> {
        Some(self.mean(age)?.max(self.measure.least) / self.baseline[age]?.mean)
    }

    /// The highest baseline of this hour of the day and of those beside it, since rush hours and summer time shift.
    pub(super) fn baseline_max(&self, age: usize) -> Option<f64> {
        let beside = [age + AGES - 1, age + 1].into_iter().filter_map(|age| self.baseline[age % AGES]);
        Some(beside.map(|baseline| baseline.mean).fold(self.baseline[age]?.mean, f64::max))
    }

    /// How far an hour was above its limit, if it was. To compare noise with air, that is measured in the factors by
    /// which places rarely differ.
    pub(super) fn excess(&self, age: usize, limits: &Limits) -> Option<f64> {
        let factor = self.mean(age)? / limits.at(self.measure, age);
        (factor > 1.0).then(|| factor.log(self.measure.apart))
    }

    pub(super) fn hours_above(&self, limits: &Limits) -> usize {
        (0..AGES).filter(|age| self.mean(*age) > Some(limits.at(self.measure, *age))).count()
    }
}
