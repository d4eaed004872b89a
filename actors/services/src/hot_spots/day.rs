//! What is stored about a sensor: the hourly means of its last day, and the usual mean of each hour of the day.

use kvarter_control::Time;
use prost::Message;

use super::measure::{Limits, MEASURES, Measure};

pub(super) const HOUR_US: i64 = 3_600 * 1_000_000;
pub(super) const DAY_H: i64 = 24;

/// An hour is learnt after this time, when it is no longer compared with what is usual.
const LEARNT_AFTER_H: i64 = 6;
/// How far one day moves what is usual. So a lasting change raises alarms for some days.
const LEARNING_RATE: f64 = 0.25;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Day {
    /// With the current hour.
    #[prost(message, repeated, tag = "1")]
    pub(super) hours: Vec<Hour>,
    /// For each measure and hour of the day: the last hour that was learnt, with a geometric mean over the days.
    #[prost(message, repeated, tag = "2")]
    usual: Vec<Hour>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Hour {
    /// As in [`Measure::number`].
    #[prost(uint32, tag = "1")]
    pub(super) measure: u32,
    /// Hours since 1970.
    #[prost(sint64, tag = "2")]
    pub(super) hour: i64,
    /// Mean of the amounts.
    #[prost(double, tag = "3")]
    pub(super) mean: f64,
    #[prost(uint32, tag = "4")]
    readings: u32,
}

impl Day {
    pub(super) fn observe(&mut self, measure: &Measure, hour: i64, amount: f64) {
        let number = measure.number;
        if let Some(known) = self.hours.iter_mut().find(|known| known.measure == number && known.hour == hour) {
            known.readings += 1;
            known.mean += (amount - known.mean) / f64::from(known.readings);
            return;
        }
        // Later hours exist if time was turned back.
        self.hours.retain(|known| known.measure != number || (hour - DAY_H..=hour).contains(&known.hour));
        self.hours.push(Hour { measure: number, hour, mean: amount, readings: 1 });
        self.learn(measure, hour - LEARNT_AFTER_H);
    }

    fn learn(&mut self, measure: &Measure, until: i64) {
        for past in self.hours.iter().filter(|past| past.measure == measure.number && past.hour <= until) {
            let mean = past.mean.max(measure.least);
            match self.usual.iter_mut().find(|usual| usual.recurs_at(measure, past.hour)) {
                Some(usual) if usual.hour == past.hour => {}
                Some(usual) => {
                    let factor = (mean / usual.mean).clamp(measure.unusual.recip(), measure.unusual);
                    usual.mean *= factor.powf(LEARNING_RATE);
                    usual.hour = past.hour;
                }
                None => self.usual.push(Hour { mean, readings: 0, ..*past }),
            }
        }
    }

    pub(super) fn mean(&self, measure: &Measure, hour: i64) -> Option<f64> {
        self.hours.iter().find(|known| known.measure == measure.number && known.hour == hour).map(|known| known.mean)
    }

    /// The highest usual mean of this hour of the day and of those beside it, since rush hours and summer time shift.
    pub(super) fn usual(&self, measure: &Measure, hour: i64) -> Option<f64> {
        let at = |hour| self.usual.iter().find(|usual| usual.recurs_at(measure, hour)).map(|usual| usual.mean);
        Some([hour - 1, hour + 1].into_iter().filter_map(at).fold(at(hour)?, f64::max))
    }

    /// In how many of the last day's hours something was above its limit, and how far in all of them together. To
    /// compare noise with air, that is measured in the factors by which places rarely differ.
    pub(super) fn above(&self, limits: &Limits) -> (u32, f64) {
        let excess =
            |hour| MEASURES.iter().filter_map(|measure| self.excess(measure, hour, limits)).fold(0.0, f64::max);
        let above = (limits.now - DAY_H..limits.now).map(excess).filter(|excess| *excess > 0.0);
        above.fold((0, 0.0), |(hours, sum), excess| (hours + 1, sum + excess))
    }

    pub(super) fn most_often_above(&self, limits: &Limits) -> &'static Measure {
        let hours_above = |measure: &&Measure| {
            (limits.now - DAY_H..limits.now).filter(|hour| self.excess(measure, *hour, limits) > Some(0.0)).count()
        };
        MEASURES.iter().max_by_key(hours_above).expect("there are measures")
    }

    fn excess(&self, measure: &Measure, hour: i64, limits: &Limits) -> Option<f64> {
        Some((self.mean(measure, hour)? / limits.at(measure, hour)).log(measure.apart))
    }
}

impl Hour {
    fn recurs_at(&self, measure: &Measure, hour: i64) -> bool {
        self.measure == measure.number && (self.hour - hour) % DAY_H == 0
    }
}

pub(super) fn hour_of(at: Time) -> i64 {
    at.0.div_euclid(HOUR_US)
}
