//! Collects the readings of all parts of a file, and counts what is left out. Pure.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kvarter_api::DistrictName;
use kvarter_kit::counted;

use super::devices::Registered;
use super::series::Series;
use super::values::Values;

/// Invalid rows and devices that a message names.
pub(super) const EXAMPLES_MAX: usize = 5;

/// A device's name and id, and the number of an attribute.
type SeriesKey<'a> = (&'a str, &'a str, u32);

#[derive(Default)]
pub(super) struct Collection<'a> {
    series: Vec<Series>,
    indexes: HashMap<SeriesKey<'a>, usize>,
    /// The key and the index of the series that got the last reading, since the next one is mostly for it too.
    latest: Option<(SeriesKey<'a>, usize)>,
    /// The former names that rows have used, each with the present name of its device.
    pub(super) former_names: BTreeSet<(&'a str, &'a str)>,
    /// The names and ids of the retired devices that rows belong to.
    pub(super) retired: BTreeSet<(&'a str, &'a str)>,
    /// Values by the reason for leaving them out.
    omitted: BTreeMap<String, usize>,
    pub(super) missing: usize,
    /// A time is 24:00, which only the end of an interval is.
    pub(super) has_end_of_day: bool,
    unknown_ids: BTreeSet<String>,
    pub(super) unknown_rows: usize,
    ambiguities: BTreeSet<String>,
    ambiguous_rows: usize,
    pub(super) invalid_examples: Vec<String>,
    pub(super) invalid_rows: usize,
}

impl<'a> Collection<'a> {
    /// The series of the device that a row with `found` and this time means. Without one, it counts a value as left out.
    pub(super) fn series(&mut self, found: &'a Registered, time_us: i64, values: &Values) -> Option<&mut Series> {
        let device = found.at(time_us).inspect_err(|reason| self.omit(reason, 1)).ok()?;
        if device.retired_us.is_some_and(|retired_us| retired_us < time_us) {
            self.omit(&format!("{} ({}) was retired by then", device.device_id, device.name.short()), 1);
            return None;
        }
        let has_present_name = device.known_as == device.name;
        if device.retired_us.is_some() {
            self.retired.insert((device.name.as_str(), &device.device_id));
        } else if !has_present_name {
            self.former_names.insert((device.known_as.as_str(), device.name.as_str()));
        }
        let key = (device.name.as_str(), device.device_id.as_str(), values.attribute.number);
        let index = match self.latest {
            Some((latest, index)) if latest == key => index,
            _ => *self.indexes.entry(key).or_insert(self.series.len()),
        };
        if index == self.series.len() {
            self.series.push(Series::new(device, values));
        }
        self.latest = Some((key, index));
        let series = &mut self.series[index];
        series.has_refitted_meter |= device.device_id != found.device_id && !device.is_found_by_name;
        series.is_given_by_name &= device.is_found_by_name && has_present_name && device.retired_us.is_none();
        Some(series)
    }

    /// Removes the series that have a value, and returns them by their devices' names and ids and their attributes' numbers.
    pub(super) fn take_series(&mut self) -> Vec<Series> {
        let mut keys = Vec::from_iter(std::mem::take(&mut self.indexes));
        keys.sort_unstable();
        self.latest = None;
        let mut all: Vec<Option<Series>> = std::mem::take(&mut self.series).into_iter().map(Some).collect();
        let mut sorted = Vec::with_capacity(keys.len());
        sorted.extend(keys.into_iter().filter_map(|(_, index)| all[index].take()));
        sorted.retain(|series| series.readings.iter().any(|reading| !reading.is_missing()));
        sorted
    }

    pub(super) fn omit(&mut self, reason: &str, values: usize) {
        match self.omitted.get_mut(reason) {
            Some(count) => *count += values,
            None => self.omitted.extend([(reason.to_owned(), values)]),
        }
    }

    pub(super) fn add_unknown_row(&mut self, id: &str) {
        self.unknown_rows += 1;
        if !self.unknown_ids.contains(id) {
            self.unknown_ids.insert(id.to_owned());
        }
    }

    /// `refusal` names the address and its candidates.
    pub(super) fn add_ambiguous_row(&mut self, refusal: &str) {
        self.ambiguous_rows += 1;
        if self.ambiguities.len() < EXAMPLES_MAX {
            self.ambiguities.insert(refusal.to_owned());
        }
    }

    pub(super) fn add_invalid_row(&mut self, line: u64, problem: &str) {
        self.invalid_rows += 1;
        if self.invalid_examples.len() < EXAMPLES_MAX {
            self.invalid_examples.push(format!("line {line}: {problem}"));
        }
    }

    /// A sentence for each reason. `district` is that of `--district`.
    pub(super) fn left_out(&self, district: Option<&DistrictName>) -> Vec<String> {
        let mut left_out = Vec::new();
        if self.unknown_rows > 0 {
            let ids: Vec<_> = self.unknown_ids.iter().take(EXAMPLES_MAX).map(|id| format!("`{id}`")).collect();
            let more = if self.unknown_ids.len() > ids.len() { ", …" } else { "" };
            let place = district.map(|district| format!(" in {}", district.short()));
            let rows = counted(self.unknown_rows, "row");
            let devices = counted(self.unknown_ids.len(), "device");
            left_out.push(format!(
                "{rows} of {devices} without a registration{}, or outside of the caller's role, which may need \
                 --about-people: {}{more}",
                place.unwrap_or_default(),
                ids.join(", ")
            ));
        }
        if self.ambiguous_rows > 0 {
            let examples = Vec::from_iter(self.ambiguities.iter().cloned()).join("; ");
            left_out.push(format!("{} whose device is ambiguous: {examples}", counted(self.ambiguous_rows, "row")));
        }
        if self.invalid_rows > 0 {
            let rows = counted(self.invalid_rows, "invalid row");
            left_out.push(format!("{rows}, such as {}", self.invalid_examples.join("; ")));
        }
        left_out.extend(self.omitted.iter().map(|(reason, count)| format!("{}: {reason}", counted(*count, "value"))));
        left_out
    }
}
