//! Finds episodes: hours above a limit that are also far above what is usual at that place and time of day.
//!
//! Only episodes are alarms, since many streets are above the limits every day. What most sensors have in common, such as
//! smog, is one episode of the district.

use kvarter_control::kinds::{self, hot_spots::reason};
use kvarter_control::{Reason, median};

use super::day::Day;
use super::measure::{Limits, MEASURES, Measure};

/// An episode begins after so many high hours in a row, and ends after as many others. A siren is shorter.
const EPISODE_H: usize = 2;
/// These hours are looked for among the last ones, since some sensors report late.
const RECENT_H: i64 = 4;
/// The median of fewer sensors does not show what they have in common.
const SENSORS_MIN: usize = 3;

/// The sensors of one kind.
pub(super) struct District<'a> {
    limits: &'a Limits,
    /// The latest first.
    hours: Vec<CommonHour>,
}

struct CommonHour {
    measure: u32,
    hour: i64,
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
    /// The mean divided by the usual one, or by the limit until that is learnt.
    rise: f64,
}

impl<'a> District<'a> {
    pub(super) fn new(days: &[&Day], limits: &'a Limits) -> Self {
        let common = |measure: &Measure, hour| {
            let levels: Vec<Level> = days.iter().filter_map(|day| Level::of(day, measure, hour, limits)).collect();
            if levels.len() < SENSORS_MIN {
                return None;
            }
            let high = levels.iter().filter(|level| level.is_high(measure)).count();
            let rise = median(levels.iter().map(|level| level.rise))?;
            Some(CommonHour { measure: measure.number, hour, rise, is_high: 2 * high >= levels.len() })
        };
        let mut hours = Vec::new();
        for measure in &MEASURES {
            hours.extend(recent_hours(limits).filter_map(|hour| common(measure, hour)));
        }
        Self { limits, hours }
    }

    pub(super) fn has_episode(&self, had_episode: bool) -> bool {
        MEASURES.iter().any(|measure| {
            let hours = self.hours.iter().filter(|common| common.measure == measure.number).take(EPISODE_H);
            is_episode(hours.filter(|common| common.is_high).count(), had_episode)
        })
    }

    /// The reason for an episode of this sensor alone.
    pub(super) fn local_episode(&self, day: &Day, had_episode: bool) -> Option<Reason<kinds::HotSpots>> {
        MEASURES.iter().find_map(|measure| {
            let levels = recent_hours(self.limits).filter_map(|hour| self.local_level(day, measure, hour));
            let high: Vec<Level> = levels.take(EPISODE_H).filter(|level| level.is_high(measure)).collect();
            is_episode(high.len(), had_episode).then(|| high[0].explain(measure))
        })
    }

    /// Without the rise that the sensors have in common.
    fn local_level(&self, day: &Day, measure: &Measure, hour: i64) -> Option<Level> {
        let level = Level::of(day, measure, hour, self.limits)?;
        let common = self.hours.iter().find(|common| common.measure == measure.number && common.hour == hour);
        Some(Level { rise: level.rise / common.map_or(1.0, |common| common.rise.max(1.0)), ..level })
    }
}

impl Level {
    fn of(day: &Day, measure: &Measure, hour: i64, limits: &Limits) -> Option<Self> {
        let mean = day.mean(measure, hour)?;
        let limit = limits.at(measure, hour);
        Some(Self { mean, limit, rise: mean / day.usual(measure, hour).unwrap_or(limit) })
    }

    fn is_high(self, measure: &Measure) -> bool {
        self.mean > self.limit && self.rise > measure.unusual
    }

    fn explain(self, measure: &Measure) -> Reason<kinds::HotSpots> {
        if measure.is_noise() {
            reason::noise_episode(10.0 * self.mean.log10(), 10.0 * self.limit.log10())
        } else {
            reason::air_episode(self.mean, measure.name, self.limit)
        }
    }
}

/// The latest first.
fn recent_hours(limits: &Limits) -> impl Iterator<Item = i64> {
    (limits.now - RECENT_H..limits.now).rev()
}

fn is_episode(high_hours: usize, had_episode: bool) -> bool {
    high_hours >= if had_episode { 1 } else { EPISODE_H }
}
