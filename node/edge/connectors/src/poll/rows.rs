//! Prepares the rows of an API's answer for storing: their order, their devices' details, and which are new. Pure.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::time::HOUR;

use crate::clock::AHEAD;
use crate::mapping::Mapping;
use crate::observation::{Message, Observation, Refusal};

/// The details of devices are fetched again after this time, or earlier if their answer says so.
const DETAILS_AGE_MAX: Duration = HOUR;

/// One element of an answer, as the mapping has read it.
pub(super) type Row = Result<Observation, Refusal>;

pub(super) fn message(row: Row) -> Message {
    let origin = row.as_ref().map_or("a row of the answer", |row| row.address.id.as_str()).to_owned();
    Message { origin, bytes: 0, observations: vec![row.map(|row| Observation { is_revisable: true, ..row })] }
}

/// Whether two pages are about the same devices at the same times, whatever their values are.
pub(super) fn have_same_devices_and_times(first: &[Row], second: &[Row]) -> bool {
    let first = first.iter().flatten().map(|row| (&row.district, &row.address.id, row.time));
    let second = second.iter().flatten().map(|row| (&row.district, &row.address.id, row.time));
    first.eq(second)
}

/// Sorts each device's rows by time, so that none is stored as late, and leaves one row for each time.
pub(super) fn in_order(mut rows: Vec<Row>, mapping: &Mapping) -> Vec<Row> {
    fn device(row: &Row) -> Option<(&Option<String>, &str)> {
        row.as_ref().ok().map(|row| (&row.district, row.address.id.as_str()))
    }
    rows.sort_by(|one, other| device(one).cmp(&device(other)));
    let mut ordered = Vec::with_capacity(rows.len());
    for series in rows.chunk_by_mut(|one, other| device(one) == device(other)) {
        ordered.extend(series.iter().filter(|row| row.is_err()).cloned());
        let series = series.iter_mut().flatten().map(std::mem::take).collect();
        ordered.extend(by_time(series, mapping).into_values().map(Ok));
    }
    ordered
}

/// Merges the rows of one device that have the same time, and prefers the values of the later row. If that time is a
/// local time which occurs twice, when summer time ends, the rows stay apart and each gets one of the two instants.
fn by_time(series: Vec<Observation>, mapping: &Mapping) -> BTreeMap<Option<Timestamp>, Observation> {
    let is_newest_first = series.first().map(|row| row.time) > series.last().map(|row| row.time);
    let mut by_time = BTreeMap::<Option<Timestamp>, Observation>::new();
    // A row that says that the device is offline has no time, and may be the newest.
    let is_offline = series.iter().any(|row| row.is_offline() == Some(true));
    for mut row in series {
        row.is_in_service &= !is_offline;
        if let Some(mut first) = by_time.remove(&row.time) {
            match row.time.and_then(|time| mapping.repeated_time(time)) {
                Some([earlier, later]) => {
                    first.time = Some(if is_newest_first { later } else { earlier });
                    row.time = Some(if is_newest_first { earlier } else { later });
                    by_time.insert(first.time, first);
                }
                None => {
                    // A row that a shift of the pages has repeated must keep its fingerprint.
                    first.fields.retain(|field| !row.fields.contains(field));
                    row.fields.append(&mut first.fields);
                }
            }
        }
        by_time.insert(row.time, row);
    }
    by_time
}

/// What a second address says of each device, such as its title, place and capacity.
#[derive(Default)]
pub(super) struct Details {
    /// By the devices' ids. `None` for a device that had rows, but no details.
    devices: HashMap<String, Option<Observation>>,
    valid_until: Option<Timestamp>,
    /// Why the last call has failed, and from when the server allows the next one.
    pub(super) failure: Option<(String, Timestamp)>,
}

impl Details {
    /// Whether the details are old, or `rows` have a new device, which must not be registered without its place.
    pub(super) fn are_due(&self, rows: &[Row], now: Timestamp) -> bool {
        self.valid_until.is_none_or(|time| now >= time) || !rows.iter().all(|row| self.covers(row))
    }

    /// Whether the details were fetched while the device of `row` existed.
    pub(super) fn covers(&self, row: &Row) -> bool {
        row.as_ref().ok().is_none_or(|row| self.devices.contains_key(&row.address.id))
    }

    pub(super) fn replace(&mut self, details: Vec<Row>, rows: &[Row], ttl: Option<Duration>, now: Timestamp) {
        self.devices = rows.iter().flatten().map(|row| (row.address.id.clone(), None)).collect();
        self.devices.extend(details.into_iter().flatten().map(|row| (row.address.id.clone(), Some(row))));
        self.failure = None;
        self.valid_until = Some(now + ttl.unwrap_or(DETAILS_AGE_MAX).min(DETAILS_AGE_MAX));
    }

    /// Gives each row what it lacks itself. A row that only says that its device is offline stays as it is.
    pub(super) fn add_to(&self, rows: &mut [Row]) {
        for row in rows.iter_mut().flatten().filter(|row| row.is_offline().is_none()) {
            let Some(Some(details)) = self.devices.get(&row.address.id) else { continue };
            row.title = row.title.take().or_else(|| details.title.clone());
            row.district = row.district.take().or_else(|| details.district.clone());
            row.location = row.location.or(details.location);
            row.fields.extend(details.fields.iter().cloned());
        }
    }
}

/// Remembers the last answer, so that only the rows that have changed are compared with history.
#[derive(Default)]
pub(super) struct Seen {
    /// The fingerprints of the rows of the last answer that had any.
    answer: HashSet<u64>,
    /// Those of which nothing was stored, for example because the device was not registered yet.
    unstored: HashSet<u64>,
    newest: Option<Timestamp>,
}

impl Seen {
    /// Returns the rows that the last answer lacked. Rows without a time are new if anything in the answer has changed,
    /// so that a frozen API does not keep its devices alive.
    pub(super) fn new_rows(&mut self, mut rows: Vec<Row>, now: Timestamp) -> Vec<Row> {
        let answer: HashSet<u64> = rows.iter().flatten().map(fingerprint).collect();
        if answer.is_empty() {
            return rows;
        }
        let has_changed = answer != self.answer;
        let earlier = std::mem::replace(&mut self.answer, answer);
        let unstored = std::mem::take(&mut self.unstored);
        let is_new = |row: &Observation| match row.time {
            Some(_) => !earlier.contains(&fingerprint(row)),
            None => has_changed,
        };
        let times = rows.iter().flatten().filter(|row| is_new(row)).map(|row| row.time.unwrap_or(now));
        self.newest = self.newest.max(times.filter(|time| *time <= now + AHEAD).max());
        rows.retain(|row| row.as_ref().ok().is_none_or(|row| is_new(row) || unstored.contains(&fingerprint(row))));
        rows
    }

    /// Notes that nothing of a row was stored, so that it is submitted again if the next answer repeats it.
    pub(super) fn offer_again(&mut self, fingerprint: u64) {
        self.unstored.insert(fingerprint);
    }

    /// The time of the newest row so far.
    pub(super) fn newest(&self) -> Option<Timestamp> {
        self.newest
    }
}

pub(super) fn fingerprint(row: &Observation) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&row.district, &row.address.id, row.time).hash(&mut hasher);
    for field in &row.fields {
        (&field.name, &field.value).hash(&mut hasher);
    }
    hasher.finish()
}
