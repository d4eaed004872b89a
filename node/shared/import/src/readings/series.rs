//! The readings of one attribute of one device. Pure.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use anyhow::ensure;
use kvarter_api::DeviceName;
use kvarter_api::v1::Value;

use kvarter_conventions::stated_use::IntervalUse;

use super::devices::Registered;
use super::exchanges::FirstCount;
use super::times::{self, Moment};
use super::values::Values;
use crate::sheet::rounded;

/// The steps in which a series grows before it doubles. A nightly file has very many series with a day's hours, half hours
/// or quarters, which doubling would give a third more memory than they use.
const CAPACITIES: [usize; 4] = [4, 25, 50, 100];

pub struct Series {
    /// The device's present name, or its last one if it is retired.
    pub device: DeviceName,
    pub(super) device_id: String,
    /// Whether all rows give the device's present name. The cluster then checks who had that name, since the caller may
    /// not see all its bearers.
    pub(super) is_given_by_name: bool,
    /// Whether some rows have the id of a meter that has since gone to another device.
    pub(super) has_refitted_meter: bool,
    pub attribute: String,
    /// In the order of time, once they are sorted.
    pub readings: Vec<Reading>,
    pub(super) is_counter: bool,
    /// The file has the use in each interval, which is summed into a counter.
    pub(super) is_summed: bool,
    /// In a delivery: the first count of a new meter, if its exchange was entered without one.
    pub(super) new_meter: Option<FirstCount>,
    /// How the file gives that use.
    pub(super) use_form: UseForm,
    /// Index and later time of the readings whose local time occurs twice.
    pub(super) repeated: Vec<(usize, i64)>,
}

/// What the times and the numbers of a summed series are. `None`: no row has shown it.
#[derive(Default)]
pub(super) struct UseForm {
    pub(super) are_ends: Option<bool>,
    /// The numbers are the use per hour.
    pub(super) are_rates: Option<bool>,
    /// Only the times between a few rows show the lengths of the intervals.
    pub(super) has_guessed_lengths: bool,
    /// The series has one value, and only history can show the length of its interval.
    pub(super) lacks_length: bool,
    /// The times that are written as the start of the hour that summer time skips. Sorting leaves those that another
    /// value has too, which shows a clock without summer time.
    pub(super) skipped_us: Vec<i64>,
}

impl UseForm {
    /// Fails if a row has another form than the earlier ones. A row without a value has no `is_rate`.
    pub(super) fn check(&mut self, is_end: bool, is_rate: Option<bool>) -> Result<(), String> {
        if *self.are_ends.get_or_insert(is_end) != is_end {
            return Err("the device has both starts and ends of intervals: import them as two files".to_owned());
        }
        if is_rate.is_some_and(|is_rate| *self.are_rates.get_or_insert(is_rate) != is_rate) {
            return Err("the device has both mean rates and amounts of use: import them as two files".to_owned());
        }
        Ok(())
    }
}

#[derive(PartialEq)]
pub struct Reading {
    /// Microseconds since 1970.
    pub time_us: i64,
    pub value: Value,
    /// The file marks it as not to be trusted, although it is within the attribute's range.
    pub is_uncertain: bool,
    /// It is a counter's, and the supplier has estimated the use up to it.
    pub(super) is_estimated: bool,
    /// History has it from another import.
    pub(super) is_shared: bool,
    /// In a delivery: it replaces the readings that history has for its time.
    pub(super) replaces: bool,
    /// It is a count, and the step to it from the count before is no use.
    pub(super) is_after_gap: bool,
    /// Until use is summed: the length of the interval that begins with it, or 0 if the file does not state that.
    pub(super) length_s: u32,
    /// The start and the amount of the interval of use that ends with it. A summed series gets these once it is compared
    /// with history.
    pub(super) stated: Option<Box<(i64, f64)>>,
}

impl Reading {
    pub(super) fn new(time_us: i64, value: Value) -> Self {
        Self {
            time_us,
            value,
            is_uncertain: false,
            is_estimated: false,
            is_shared: false,
            replaces: false,
            is_after_gap: false,
            length_s: 0,
            stated: None,
        }
    }

    /// The reading that states the use in `interval`, and has this `count`.
    pub(super) fn stating(interval: IntervalUse, count: f64) -> Self {
        let stated = Some(Box::new((interval.start_us, interval.amount)));
        Self { stated, is_estimated: interval.is_estimated, ..Self::new(interval.end_us, rounded(count).into()) }
    }

    /// An interval whose use is unknown. It shows how long its neighbours are, and becomes a gap in the sum.
    pub(super) fn missing(time_us: i64) -> Self {
        Self::new(time_us, Value::default())
    }

    pub(super) fn is_missing(&self) -> bool {
        self.value.kind.is_none()
    }

    /// Of two readings with the same time, the one with the higher rank replaces the other.
    fn rank(&self) -> u8 {
        u8::from(!self.is_missing()) + u8::from(!self.is_missing() && !self.is_estimated)
    }

    /// Returns the number in a reading of a counter. Panics if the reading has no number.
    pub(super) fn number(&self) -> f64 {
        self.value.number().expect("a counter has numbers")
    }
}

impl Series {
    pub(super) fn new(device: &Registered, values: &Values) -> Self {
        Self {
            device: device.name.clone(),
            device_id: device.device_id.clone(),
            is_given_by_name: true,
            has_refitted_meter: false,
            attribute: values.attribute.name.clone(),
            readings: Vec::new(),
            is_counter: values.is_counter,
            is_summed: values.is_use,
            new_meter: None,
            use_form: UseForm::default(),
            repeated: Vec::new(),
        }
    }

    /// A series of values that a connector has converted. Each has its time in microseconds since 1970, and they are in the
    /// order of time.
    pub fn reported(device: DeviceName, attribute: String, values: Vec<(i64, Value)>) -> Self {
        Self {
            device,
            device_id: String::new(),
            is_given_by_name: true,
            has_refitted_meter: false,
            attribute,
            readings: values.into_iter().map(|(time_us, value)| Reading::new(time_us, value)).collect(),
            is_counter: false,
            is_summed: false,
            new_meter: None,
            use_form: UseForm::default(),
            repeated: Vec::new(),
        }
    }

    pub(super) fn has_same_district(&self, other: &Self) -> bool {
        self.device.district() == other.device.district()
    }

    pub(super) fn has_same_device(&self, other: &Self) -> bool {
        self.device == other.device && self.device_id == other.device_id
    }

    pub(super) fn add(&mut self, moment: Moment, reading: Reading) {
        self.repeated.extend(moment.repeated_us.map(|later_us| (self.readings.len(), later_us)));
        if moment.is_skipped && !reading.is_missing() {
            self.use_form.skipped_us.push(moment.time_us);
        }
        let count = self.readings.len();
        if count == self.readings.capacity()
            && let Some(capacity) = CAPACITIES.into_iter().find(|capacity| *capacity > count)
        {
            self.readings.reserve_exact(capacity - count);
        }
        self.readings.push(Reading { length_s: moment.length_s, ..reading });
    }

    /// Sorts the readings by time. Removes those that are there twice, and estimates of a value that is also measured.
    /// Returns how many values it has removed.
    pub(super) fn sort(&mut self) -> usize {
        if !self.repeated.is_empty() {
            let mut times_us: Vec<_> = self.readings.iter_mut().map(|reading| &mut reading.time_us).collect();
            times::place_repeated(&mut times_us, &self.repeated);
            if self.use_form.are_ends == Some(true) {
                times::place_repeated_end(&mut times_us, &self.repeated);
            }
        }
        let values_at =
            |time_us: i64| self.readings.iter().filter(|it| it.time_us == time_us && !it.is_missing()).count();
        let skipped_us = self.use_form.skipped_us.clone();
        let skipped_at = |time_us: i64| skipped_us.iter().filter(|other_us| **other_us == time_us).count();
        self.use_form.skipped_us.retain(|time_us| values_at(*time_us) > skipped_at(*time_us));

        let mut removed = 0;
        self.readings.sort_by_key(|reading| (reading.time_us, Reverse(reading.rank())));
        self.readings.dedup_by(|later, kept| {
            let is_removed = later == kept || (later.time_us == kept.time_us && later.rank() < kept.rank());
            removed += usize::from(is_removed && !later.is_missing());
            is_removed
        });
        removed
    }

    /// Removes the sorted readings that share a time, if a meter that has left the device may have given one of them.
    /// That happens if its exchange is dated too late. Returns their number.
    pub(super) fn remove_rivals(&mut self) -> usize {
        let count = self.readings.len();
        if self.has_refitted_meter {
            let pairs = self.readings.windows(2).filter(|pair| pair[0].time_us == pair[1].time_us);
            let shared_us = Vec::from_iter(pairs.map(|pair| pair[0].time_us));
            self.readings.retain(|reading| shared_us.binary_search(&reading.time_us).is_err());
        }
        count - self.readings.len()
    }

    /// Refuses sorted readings of which many have the same time, as when the column with the time of day was not found.
    pub(super) fn check_times(&self) -> anyhow::Result<()> {
        ensure!(
            self.use_form.skipped_us.is_empty(),
            "`{}` of {} has a value for the hour that is skipped when summer time begins; for a clock without summer \
             time, set --time-zone, such as +01:00 or UTC",
            self.attribute,
            self.device.short()
        );
        let shared = self.readings.windows(2).filter(|pair| pair[0].time_us == pair[1].time_us).count();
        ensure!(
            shared < 2 || shared * 10 < self.readings.len(),
            "{shared} values of `{}` of {} have the same time as another one: if a column has the time of day, name it \
             with --map time=COLUMN; if they were read within one second, the file needs fractions of seconds or a \
             column `microsecond`",
            self.attribute,
            self.device.short()
        );
        Ok(())
    }
}

/// The readings of sorted series in the order of time, each with the index of its series.
pub(super) fn by_time(all: &[Series]) -> impl Iterator<Item = (usize, &Reading)> {
    let entry = |series: usize, index: usize| Some(Reverse((all[series].readings.get(index)?.time_us, series, index)));
    let mut next: BinaryHeap<_> = (0..all.len()).filter_map(|series| entry(series, 0)).collect();
    std::iter::from_fn(move || {
        let Reverse((_, series, index)) = next.pop()?;
        next.extend(entry(series, index + 1));
        Some((series, &all[series].readings[index]))
    })
}
