//! Finds episodes: hours above a limit that are also far above the baseline of that place and time of day.
//!
//! Only episodes are alarms, since many streets are above the limits every day. What most sensors have in common, such as
//! smog, is one episode of the district.

use kvarter_control::kinds::{self, hot_spots::reason};
use kvarter_control::{Reason, median};

use super::measure::{Limits, MEASURES, Measure};
use super::series::Series;

/// An episode begins after so many high hours in a row, and ends after as many others. A siren is shorter.
const EPISODE_H: usize = 2;
/// These hours are looked for among the last ones, since some sensors report late.
const RECENT_H: usize = 4;
/// The median of fewer sensors does not show what they have in common.
const SENSORS_MIN: usize = 3;

/// The sensors of one kind.
pub(super) struct District<'a> {
    limits: &'a Limits,
    pub(super) had_episode: bool,
    /// By measure and age.
    hours: [[Option<CommonHour>; RECENT_H]; 4],
}

#[derive(Clone, Copy)]
struct CommonHour {
    /// The median of [`Series::ratio`].
    ratio: Option<f64>,
    /// The median of the sensors' rises.
    rise: f64,
    /// At least half of the sensors were high.
    is_high: bool,
}

/// An hour of one sensor.
#[derive(Clone, Copy)]
struct Level {
    mean: f64,
    limit: f64,
    /// The mean divided by the baseline, or by the limit until that is learnt.
    rise: f64,
}

impl<'a> District<'a> {
    pub(super) fn new(series: &[&Series<'_>], limits: &'a Limits, had_episode: bool) -> Self {
        let common = |measure: &Measure, age| {
            let series = series.iter().filter(|series| series.measure.number == measure.number);
            let levels: Vec<Level> = series.clone().filter_map(|series| Level::of(series, age, limits)).collect();
            if levels.len() < SENSORS_MIN {
                return None;
            }
            let high = levels.iter().filter(|level| level.is_high(measure.outlier_factor, had_episode)).count();
            let rise = median(levels.iter().map(|level| level.rise))?;
            let ratio = median(series.filter_map(|series| series.ratio(age)));
            Some(CommonHour { ratio, rise, is_high: 2 * high >= levels.len() })
        };
        let hours = MEASURES.each_ref().map(|measure| std::array::from_fn(|age| common(measure, age)));
        Self { limits, had_episode, hours }
    }

    pub(super) fn has_episode(&self) -> bool {
        MEASURES.iter().any(|measure| self.has_episode_of(measure))
    }

    pub(super) fn has_episode_of(&self, measure: &Measure) -> bool {
        let high = self.hours[measure.index()].iter().flatten().take(EPISODE_H).filter(|common| common.is_high);
        is_episode(high.count(), self.had_episode)
    }

    /// Whether the newest hour of a sensor is high enough to continue the district's episode. `None` without a recent
    /// hour.
    pub(super) fn is_still_high(&self, series: &Series<'_>) -> Option<bool> {
        let level = (0..RECENT_H).find_map(|age| Level::of(series, age, self.limits))?;
        Some(level.is_high(series.measure.outlier_factor, true))
    }

    /// The factor by which most sensors differ from their baseline; known only for recent hours.
    pub(super) fn ratio(&self, measure: &Measure, age: usize) -> Option<f64> {
        self.hours[measure.index()].get(age)?.as_ref()?.ratio
    }

    /// The reason for an episode of this sensor alone.
    pub(super) fn local_episode(&self, series: &Series<'_>, had_episode: bool) -> Option<Reason<kinds::HotSpots>> {
        let levels = (0..RECENT_H).filter_map(|age| self.local_level(series, age));
        let high: Vec<Level> =
            levels.take(EPISODE_H).filter(|level| level.is_high(series.margin, had_episode)).collect();
        is_episode(high.len(), had_episode).then(|| high[0].explain(series.measure))
    }

    /// Without the rise that the sensors have in common.
    fn local_level(&self, series: &Series<'_>, age: usize) -> Option<Level> {
        let level = Level::of(series, age, self.limits)?;
        let common = self.hours[series.measure.index()][age];
        Some(Level { rise: level.rise / common.map_or(1.0, |common| common.rise.max(1.0)), ..level })
    }
}

impl Level {
    fn of(series: &Series<'_>, age: usize, limits: &Limits) -> Option<Self> {
        let mean = series.mean(age)?;
        let limit = limits.at(series.measure, age);
        Some(Self { mean, limit, rise: mean / series.baseline_max(age).unwrap_or(limit) })
    }

    /// Half of the margin, in decibels, continues an episode. So a level near the margin raises one alarm.
    fn is_high(self, margin: f64, had_episode: bool) -> bool {
        self.mean > self.limit && self.rise > if had_episode { margin.sqrt() } else { margin }
    }

    fn explain(self, measure: &Measure) -> Reason<kinds::HotSpots> {
        if measure.is_noise() {
            reason::noise_episode(10.0 * self.mean.log10(), 10.0 * self.limit.log10())
        } else {
            reason::air_episode(self.mean, measure.name, self.limit)
        }
    }
}

fn is_episode(high_hours: usize, had_episode: bool) -> bool {
    high_hours >= if had_episode { 1 } else { EPISODE_H }
}
