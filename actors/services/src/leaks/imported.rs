//! Learns the weekly baseline from imported readings.
//!
//! Their hourly means are collected first, and then learnt together. So gauges and pumps may come in different files, in
//! any order. The current day, by which a leak is found, never has imported readings.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::water_gauge;
use kvarter_control::{Reading, Scope, Time};
use kvarter_conventions::time::{DAY_H, HOUR_US};
use prost::Message;

use super::comparison::{Record, Sensor};
use super::series::{self, Hour, Series};
use super::{GAUGES_MAX, INFLUENCES_MAX, Leaks, hour_of};
use crate::change::Means;

/// The newest hours of a device that are kept: five weeks. More would not fit into its stored state.
const HOURS_MAX: usize = 5 * 7 * 24;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Imported {
    /// By hours since 1970.
    #[prost(btree_map = "int64, float", tag = "1")]
    means: BTreeMap<i64, f32>,
    #[prost(message, required, tag = "2")]
    latest: Means,
    #[prost(bool, tag = "3")]
    is_inflow: bool,
    /// Hours that the service has evaluated since the last one was added.
    #[prost(int64, tag = "4")]
    age_h: i64,
}

impl Imported {
    pub(super) fn add(&mut self, reading: &Reading<'_>) {
        let Some(value) = reading.value().number() else { return };
        let hour = hour_of(reading.observed);
        self.latest.add(hour, value);
        #[expect(clippy::cast_possible_truncation, reason = "gauges have fewer than seven digits")]
        self.means.extend(self.latest.of(hour).map(|(mean, _)| (hour, mean as f32)));
        if self.means.len() > HOURS_MAX {
            self.means.pop_first();
        }
        self.is_inflow |= reading.key() == water_gauge::INFLOW.key;
        self.age_h = 0;
    }

    /// An hour later. They are kept for a day, since further files may follow.
    pub(super) fn aged(mut self) -> Option<Self> {
        // Earlier versions have stored six weeks.
        while self.means.len() > HOURS_MAX {
            self.means.pop_first();
        }
        (self.age_h < DAY_H).then(|| Self { age_h: self.age_h + 1, ..self })
    }

    fn mean(&self, hour: i64) -> Option<f64> {
        self.means.get(&hour).copied().map(f64::from)
    }
}

/// A device with imported readings.
struct Source<'a> {
    sensor: Sensor<'a>,
    record: &'a Record,
    imported: &'a Imported,
}

impl Source<'_> {
    fn series_count(&self) -> usize {
        self.sensor.values(None, None).len()
    }
}

/// Learns all imported hours from the beginning, and stores the records of the devices that have some.
pub(super) fn learn(scope: &mut Scope<'_, Leaks>) {
    let source = |sensor| {
        let record = Sensor::record(sensor, scope)?;
        Some(Source { sensor, record, imported: record.imported.as_ref()? })
    };
    let mut sources: Vec<_> = scope.all().into_iter().map(Sensor::Gauge).filter_map(source).take(GAUGES_MAX).collect();
    let gauges = sources.len();
    sources.extend(Sensor::influences(scope).into_iter().filter_map(source).take(INFLUENCES_MAX));
    let mut learnt = replay(scope, &sources, gauges).into_iter();
    for source in sources {
        let mut record = source.record.clone();
        record.series.resize(source.series_count(), Series::default());
        record.series.iter_mut().zip(&mut learnt).for_each(|(live, learnt)| live.adopt(learnt));
        source.sensor.store(scope, record);
    }
}

/// The series of all sources, in their order.
fn replay(scope: &Scope<'_, Leaks>, sources: &[Source<'_>], gauges: usize) -> Vec<Series> {
    let mut learnt = vec![Series::default(); sources.iter().map(Source::series_count).sum()];
    let mut all: Vec<&mut Series> = learnt.iter_mut().collect();
    let imported_hours = sources.iter().flat_map(|source| source.imported.means.keys().copied());
    // An hour is learnt a day later.
    let hours: BTreeSet<i64> = imported_hours.flat_map(|hour| [hour, hour + DAY_H]).collect();
    let mut previous = 0;
    for hour in hours {
        let meters = sources.iter().filter(|source| source.imported.is_inflow);
        let inflow_m3_h: Option<f64> = meters.map(|meter| meter.imported.mean(hour)).sum();
        let values = sources.iter().flat_map(|source| source.sensor.values(source.imported.mean(hour), inflow_m3_h));
        let number = scope.local_hour(Time((hour + 1) * HOUR_US)) - 1;
        series::add_hour(
            &mut all,
            gauges,
            &values.collect::<Vec<_>>(),
            Hour { number, previous, learns: true },
            scope.days(),
            |_| true,
        );
        previous = number;
    }
    learnt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_import_of_an_earlier_version_is_shortened() {
        let stored = Imported { means: (0..42 * DAY_H).map(|hour| (hour, 1.0)).collect(), ..Imported::default() };
        assert_eq!(stored.aged().unwrap().means.keys().next(), Some(&(7 * DAY_H)));
    }
}
