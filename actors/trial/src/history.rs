//! Recorded readings of a trial's meters, and a ledger that is filled from them.

use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_conventions::{Calendar, Point};

use crate::ledger::Observation;
use crate::prices::Rates;
use crate::{Carrier, Ledger, Sample, TrialPlan};

/// A recorded price or weather holds until the next one, but no longer than this, seconds.
const SAMPLE_AGE_MAX_S: f64 = 6.0 * HOUR_S;

/// All series are in the order of time. One sample an hour is enough.
#[derive(Clone, Debug, Default)]
pub struct MeterHistory {
    pub counters: Vec<CounterHistory>,
    /// The price of electricity, EUR/MWh. May be empty.
    pub prices: Vec<Sample>,
    /// Outdoors, °C. May be empty.
    pub temperatures: Vec<Sample>,
    /// W/m². May be empty.
    pub sunshine: Vec<Sample>,
    /// Any place in the district, for the length of the night.
    pub place: Option<Point>,
    /// The town's holidays, which are no working days.
    pub calendar: Calendar,
}

#[derive(Clone, Debug)]
pub struct CounterHistory {
    pub carrier: Carrier,
    /// The counts, kWh, and not their increases.
    pub readings: Vec<Sample>,
}

impl MeterHistory {
    /// The ledger of a trial that began at the local noon `begin`, with all blocks closed.
    pub(crate) fn replay(&self, plan: &TrialPlan, begin: Time, zone: &TimeZone) -> Ledger {
        let mut ledger = Ledger::new(plan, begin, zone, &self.calendar, self.place);
        let mut unread = Vec::new();
        for (index, counter) in self.counters.iter().enumerate() {
            let name = index.to_string();
            let before = counter.readings.partition_point(|reading| reading.time <= begin);
            ledger.add_meter(&name, counter.carrier);
            unread.push((name, counter.readings[before.saturating_sub(1)..].iter().peekable()));
        }
        let mut now = begin;
        while !ledger.is_complete() {
            for (name, readings) in &mut unread {
                while let Some(reading) = readings.next_if(|reading| reading.time <= now) {
                    ledger.on_reading(plan, name, *reading);
                }
            }
            let price = value_at(&self.prices, now);
            let rates = Rates { electricity: price, export: price, ..Rates::default() };
            let outdoor_c = value_at(&self.temperatures, now);
            let sunshine = value_at(&self.sunshine, now);
            ledger.observe(plan, &Observation { now, rates, outdoor_c, sunshine, ..Observation::default() });
            now = now.plus_seconds(HOUR_S);
        }
        ledger
    }
}

fn value_at(series: &[Sample], time: Time) -> Option<f64> {
    let last = series[..series.partition_point(|sample| sample.time <= time)].last()?;
    (time.since(last.time).as_secs_f64() <= SAMPLE_AGE_MAX_S).then_some(last.value)
}
