//! The cases of a bin: its level about a day later, unless it is emptied meanwhile. Pure.
//!
//! Bins are mostly emptied before they are full, so a recording rarely shows whether `fullAt` was right. This scores the
//! growth from which `fullAt` follows: `fillingRate` with `dayOffFactor`. The plain rule adds the bin's mean growth so
//! far to the present level. The naive forecast is no change.

use std::ops::RangeInclusive;

use jiff::civil::Weekday;
use kvarter_control::kinds::waste_container::{DAY_OFF_FACTOR, FILLING_RATE};
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_conventions::time::as_u32::DAY_MINUTES;

use super::{Case, ForecastSubject, Sample, ScoredForecast, Scores, published, weekday};
use crate::DeviceNumber;
use crate::replay::shard::Shard;

const FORECAST: ScoredForecast = ScoredForecast { subject: ForecastSubject::FillingLevel, minutes_ahead: DAY_MINUTES };

/// The first reading within so many days closes a case. A daily reading may be an hour early, or some hours late.
const AHEAD_DAYS: RangeInclusive<f64> = 0.95..=1.5;

/// A level that falls by more than this share of the volume shows an emptying. Waste that settles falls by less.
const EMPTYING_FALL: f64 = 0.1;

/// The time of a case is divided into this many parts, each of which is on a working day or on a day off.
const PARTS: u32 = 12;

#[derive(Default)]
pub(super) struct Bin {
    level: Option<Sample>,
    open: Option<OpenDay>,
    /// The growth in all closed cases, as a share of the volume.
    growth: f64,
    /// The length of those cases.
    days: f64,
}

/// The level at which a case begins, and what the service published then.
#[derive(Clone, Copy)]
struct OpenDay {
    start: Sample,
    rate: Option<f64>,
    day_off_factor: f64,
}

impl Bin {
    pub(super) fn on_level(&mut self, device: DeviceNumber, level: Sample, shard: &Shard, scores: &mut Scores) {
        let before = self.level.replace(level);
        if before.is_some_and(|before| before.value - level.value > EMPTYING_FALL) {
            self.open = None;
        }
        let Some(open) = self.open else { return };
        let days = level.time.since(open.start.time).as_secs_f64() / DAY_S;
        if days < *AHEAD_DAYS.start() {
            return;
        }
        self.open = None;
        if days > *AHEAD_DAYS.end() {
            return;
        }

        let percent_after = |rate: f64| 100.0 * (open.start.value + rate * days).clamp(0.0, 1.0);
        let pace = open.pace(days, shard, scores);
        let mean_rate = if self.days > 0.0 { self.growth / self.days } else { 0.0 };
        let case = Case {
            forecast: FORECAST,
            device,
            issued: open.start.time,
            published: open.rate.map(|rate| percent_after(rate * pace)),
            plain: percent_after(mean_rate),
            naive: percent_after(0.0),
        };
        scores.record(case, 100.0 * level.value);
        self.growth += level.value - open.start.value;
        self.days += days;
    }

    pub(super) fn open_case(&mut self, device: DeviceNumber, shard: &Shard) {
        if self.open.is_none() {
            let rate = published(shard, device, FILLING_RATE.key);
            let day_off_factor = published(shard, device, DAY_OFF_FACTOR.key).unwrap_or(1.0);
            self.open = self.level.map(|start| OpenDay { start, rate, day_off_factor });
        }
    }
}

impl OpenDay {
    /// The published growth in the first `days`, relative to the rate.
    fn pace(self, days: f64, shard: &Shard, scores: &Scores) -> f64 {
        // The rate is the mean over a week, which has five working days and two days off.
        let working_day_factor = (7.0 - 2.0 * self.day_off_factor) / 5.0;
        let part_s = days * DAY_S / f64::from(PARTS);
        let factor = |part: u32| {
            let middle = self.start.time.plus_seconds((f64::from(part) + 0.5) * part_s);
            match weekday(scores.local(middle).date(), shard) {
                Weekday::Saturday | Weekday::Sunday => self.day_off_factor,
                _ => working_day_factor,
            }
        };
        (0..PARTS).map(factor).sum::<f64>() / f64::from(PARTS)
    }
}
