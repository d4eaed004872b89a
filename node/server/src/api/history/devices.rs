//! Reads the history of the selected devices, one device after another. A long history is returned in time slices, each
//! of which has all attributes.

use std::collections::VecDeque;

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use kvarter_actors::{Attribute, Summary};
use kvarter_api::v1::{DeviceHistory, HistoryPoint, TwinHistory};
use kvarter_conventions::{DeviceId, DeviceName};
use tonic::Status;

use super::bookmark::Bookmark;
use super::periods::Periods;
use super::selection::{Selected, SelectedDevice};
use crate::api::caller::Caller;
use crate::api::conversion::microseconds;
use crate::api::status;

/// Maximum number of points per attribute in one time slice.
const SLICE_POINTS_MAX: usize = 1_000;
/// If a replica does not state when a value is stale, it is so after this many reporting intervals.
const INTERVALS: i64 = 3;

pub(super) struct DeviceReader<'a> {
    caller: &'a Caller,
    selected: &'a Selected,
    periods: &'a Periods,
    /// The first page of each series, ordered by device and then by attribute name.
    first_pages: BoxStream<'a, Result<TwinHistory, Status>>,
    /// End time of the query that produced `first_pages`.
    first_end_us: i64,
    /// The index of the device that is being read.
    current: usize,
    /// The time up to which an earlier call has sent that device.
    resumed_at_us: Option<i64>,
    /// The end of the last slice, if that device has further ones.
    slice_end_us: Option<i64>,
    /// One cursor for each attribute of the current device. Empty between two devices.
    cursors: Vec<Cursor>,
}

/// The points of one attribute's history that have been read but not yet returned to the caller.
struct Cursor {
    /// The metadata of the last history page that was read, without its points. Its counts and warnings go into the
    /// next time slice of the response.
    remarks: TwinHistory,
    points: VecDeque<HistoryPoint>,
    /// The time at which the next page begins, if there is one.
    next_us: Option<i64>,
}

impl<'a> DeviceReader<'a> {
    /// Creates a reader that continues at `bookmark`, which must have been checked against `selected`.
    pub(super) fn new(caller: &'a Caller, selected: &'a Selected, periods: &'a Periods, bookmark: &Bookmark) -> Self {
        let current = bookmark.device_count as usize;
        let first_query = periods.query_from(periods.begin_us());
        let first_end_us = first_query.until_us;
        let of_shard = move |devices: &'a [SelectedDevice]| {
            let of_device = |device: &'a SelectedDevice| {
                by_name(selected.attributes_of(device)).map(|(_, it)| device.past.of_attribute(&it.name))
            };
            let series = devices.iter().flat_map(of_device).collect();
            caller.histories(devices[0].shard, first_query.clone(), series)
        };
        let shards: Vec<_> = selected.devices[current..].chunk_by(|one, other| one.shard == other.shard).collect();
        let first_pages = stream::iter(shards).flat_map(of_shard).boxed();
        Self {
            caller,
            selected,
            periods,
            first_pages,
            first_end_us,
            current,
            resumed_at_us: bookmark.sent_until_us,
            slice_end_us: None,
            cursors: Vec::new(),
        }
    }

    /// Moves `bookmark` behind the last slice.
    pub(super) fn mark(&self, bookmark: &mut Bookmark) {
        bookmark.device_count = self.read_count();
        bookmark.sent_until_us = self.slice_end_us.max(self.resumed_at_us);
    }

    /// Returns the number of devices that have been read completely.
    pub(super) fn read_count(&self) -> u32 {
        self.current.try_into().unwrap_or(u32::MAX)
    }

    /// Returns the next time slice and its device, or `None` at the end. Each device has at least one slice.
    pub(super) async fn next(&mut self) -> Result<Option<(&'a SelectedDevice, DeviceHistory)>, Status> {
        let Some(device) = self.selected.devices.get(self.current) else { return Ok(None) };
        if self.cursors.is_empty() {
            self.begin(device).await?;
        } else {
            self.refill(device).await?;
        }
        let time_us = |point: &HistoryPoint| {
            if self.periods.is_raw() { point.time } else { point.begin_time }.map_or(0, microseconds)
        };
        let end_us = self.cursors.iter().filter_map(|cursor| cursor.slice_end_us(time_us)).min();
        let mut attributes: Vec<_> = self.cursors.iter_mut().map(|cursor| cursor.take_until(end_us, time_us)).collect();
        // The device is read from its start, so that its slices and their counts are those of the earlier call.
        if let Some(resumed_at_us) = self.resumed_at_us {
            let is_sent = end_us.is_some_and(|end_us| end_us <= resumed_at_us);
            for history in &mut attributes {
                history.points.retain(|point| time_us(point) >= resumed_at_us);
                if is_sent {
                    // This replica's warnings may also concern the later slices.
                    *history =
                        TwinHistory { warnings: std::mem::take(&mut history.warnings), ..TwinHistory::default() };
                }
            }
        }
        self.slice_end_us = end_us;
        if end_us.is_none() {
            self.resumed_at_us = None;
            self.cursors.clear();
            self.current += 1;
        }
        let name = DeviceName::in_full(&device.past.last().device);
        let device_id = DeviceId::to_public(device.id);
        Ok(Some((device, DeviceHistory { name, kind: device.kind.clone(), attributes, device_id })))
    }

    async fn begin(&mut self, device: &SelectedDevice) -> Result<(), Status> {
        let mut cursors = Vec::new();
        for (index, attribute) in by_name(self.selected.attributes_of(device)) {
            let page = self.first_pages.try_next().await?.ok_or_else(missing_page)?;
            cursors.push((index, Cursor::new(page, self.first_end_us, self.periods, attribute, device)));
        }
        cursors.sort_unstable_by_key(|(index, _)| *index);
        self.cursors = cursors.into_iter().map(|(_, cursor)| cursor).collect();
        Ok(())
    }

    async fn refill(&mut self, device: &SelectedDevice) -> Result<(), Status> {
        for (cursor, attribute) in self.cursors.iter_mut().zip(self.selected.attributes_of(device)) {
            let Some(next_us) = cursor.next_us.filter(|_| cursor.points.is_empty()) else { continue };
            let query = self.periods.query_from(next_us);
            let until_us = query.until_us;
            let mut pages = self.caller.histories(device.shard, query, vec![device.past.of_attribute(&attribute.name)]);
            let page = pages.try_next().await?.ok_or_else(missing_page)?;
            *cursor = Cursor::new(page, until_us, self.periods, attribute, device);
        }
        Ok(())
    }
}

impl Cursor {
    /// Creates a cursor over one page of a series. `until_us` is the end time of the page's query.
    fn new(
        mut page: TwinHistory,
        until_us: i64,
        periods: &Periods,
        attribute: &Attribute,
        device: &SelectedDevice,
    ) -> Self {
        let mut points = std::mem::take(&mut page.points);
        // A replica that states when values are stale has already left out the periods in which none holds.
        if !periods.is_raw() && page.stale_after_s.is_none() {
            points.retain(|point| is_informative(point, attribute, device.interval_s));
        }
        if periods.are_hours()
            && let Some(days_until_us) = page.sums_until_time.map(microseconds)
        {
            // Drop the hours that are so old that history keeps only daily aggregates of them, since hourly values
            // would be interpolated.
            points.retain(|point| point.begin_time.map(microseconds) > Some(days_until_us));
        }
        let next_us = page.next_time.take().map(microseconds).or((until_us < periods.end_us()).then_some(until_us));
        let remarks = TwinHistory { attribute: None, events: Vec::new(), initial: None, ..page };
        Self { remarks, points: points.into(), next_us }
    }

    /// A long history is returned in time slices. Returns the latest time at which this attribute allows the next slice
    /// to end, or `None` if all its remaining points fit into that slice.
    fn slice_end_us(&self, time_us: impl Fn(&HistoryPoint) -> i64) -> Option<i64> {
        let first_us = self.points.front().map(&time_us);
        let beyond =
            self.points.iter().skip(SLICE_POINTS_MAX).map(&time_us).find(|later_us| Some(*later_us) > first_us);
        beyond.or(self.next_us)
    }

    fn take_until(&mut self, end_us: Option<i64>, time_us: impl Fn(&HistoryPoint) -> i64) -> TwinHistory {
        let points = match end_us {
            Some(end_us) => self.points.drain(..self.points.partition_point(|point| time_us(point) < end_us)).collect(),
            None => std::mem::take(&mut self.points).into(),
        };
        TwinHistory { points, ..std::mem::take(&mut self.remarks) }
    }
}

/// Returns the attributes with their indexes, sorted by name, which is their order in history files.
fn by_name(attributes: &[Attribute]) -> impl Iterator<Item = (usize, &Attribute)> {
    let mut sorted: Vec<_> = attributes.iter().enumerate().collect();
    sorted.sort_unstable_by_key(|(_, attribute)| &attribute.name);
    sorted.into_iter()
}

fn missing_page() -> Status {
    status::broken_contract("a replica has answered for fewer series than it was asked for")
}

/// Whether a point carries information about its period, either from a reading in it or from an earlier value that is
/// still valid. `device_s` is the device's expected reporting interval.
fn is_informative(point: &HistoryPoint, attribute: &Attribute, device_s: u32) -> bool {
    if point.count > 0 {
        return true;
    }
    match attribute.summary() {
        Summary::Counter => point.increase.is_some() || !point.marks.is_empty(),
        // Without a reading in the period, it is unknown whether a service's running total stayed the same or the
        // service did not run.
        Summary::Balance => false,
        _ => {
            let age_s = point.begin_time.unwrap_or_default().seconds - point.time.unwrap_or_default().seconds;
            attribute.interval_s == 0 || age_s <= INTERVALS * i64::from(attribute.interval_s.max(device_s))
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_actors::Catalog;

    use super::*;

    #[test]
    fn an_hour_between_two_reports_of_a_slow_sensor_has_a_point() {
        let mut point = HistoryPoint::default();
        point.time.get_or_insert_default().seconds = 0;
        point.begin_time.get_or_insert_default().seconds = 3_600;
        let catalog = Catalog::built_in();
        let level = catalog.kind("noise").unwrap().attribute_named("LAeq").unwrap();
        assert_eq!([7_200, 300].map(|device_s| is_informative(&point, level, device_s)), [true, false]);
    }
}
