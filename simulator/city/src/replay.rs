//! Replays real readings of Aarhus: road segments every five minutes and garages every half hour.
//!
//! Each file is played in its own order, and the two are merged by time. Observation times are those of the files: UTC
//! for traffic; parking names no zone, and is assumed to be UTC too. `files` reads the rows, `tally` computes the
//! expected outcomes.
pub(crate) mod bins;
pub mod files;
mod street;
mod tally;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::device::{DeviceIndex, Place, SimulatedDevice};
use crate::signal::{Signal, SimulatedKind, TimedReading, Value};
use files::{GARAGES, ParkingRow, SEGMENTS, SegmentRow, TRAFFIC, TrafficRow};
pub use tally::FileTally;

/// District of the garages. All eight are in the city centre, and the file has no addresses.
const DISTRICT_CENTRE: &str = "aarhus-8000";

/// A span of observation times, excluding its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplaySpan {
    pub from: Timestamp,
    pub to: Timestamp,
}

impl ReplaySpan {
    /// From the beginning of `first` to the end of `last`, as days in UTC. `None` if `last` is before `first`, or at
    /// the end of the calendar.
    pub fn days(first: Date, last: Date) -> Option<Self> {
        let midnight = |date: Date| date.to_zoned_datetime(TimeZone::UTC).ok().map(|moment| moment.timestamp());
        let span = Self { from: midnight(first)?, to: midnight(last.tomorrow().ok()?)? };
        (first <= last).then_some(span)
    }

    fn holds(&self, moment: Timestamp) -> bool {
        self.from <= moment && moment < self.to
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not a day such as 2014-09-02")]
pub struct NotADay {
    text: String,
}

impl FromStr for ReplaySpan {
    type Err = NotADay;

    /// One day in UTC.
    fn from_str(text: &str) -> Result<Self, NotADay> {
        let day = text.parse().ok().and_then(|day: Date| Self::days(day, day));
        day.ok_or_else(|| NotADay { text: text.to_owned() })
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// `source` names the line.
    #[error("cannot read {}", file.display())]
    Unreadable { file: PathBuf, source: csv::Error },
    #[error("{}: segment {segment} of {TRAFFIC} is not listed", file.display())]
    SegmentMissing { file: PathBuf, segment: u64 },
    #[error("no reading of {} lies in the chosen span", dir.display())]
    NothingInSpan { dir: PathBuf },
}

/// Readings that are still to be played, and their devices.
#[derive(Clone, Debug)]
pub(crate) struct Replay {
    rows: VecDeque<TimedReading>,
    pub(crate) tallies: Vec<FileTally>,
    /// Number of the first of `devices` in the world.
    first: u32,
    /// Recorded devices come after the simulated lamps.
    devices: Vec<SimulatedDevice>,
    /// Number of lamps among the devices.
    pub(crate) lamps: u32,
}

impl Replay {
    /// Reads the three files of `dir` and keeps the readings of `span`, by default those of the time span in the
    /// traffic file. With `simulated`, the world has this many other devices before the recorded ones, and there are no
    /// lamps here.
    pub(crate) fn load(dir: &Path, span: Option<ReplaySpan>, simulated: Option<u32>) -> Result<Self, ReplayError> {
        let traffic = files::read_traffic(dir)?;
        let parking = files::read::<ParkingRow>(dir, GARAGES)?;
        let nothing = || ReplayError::NothingInSpan { dir: dir.to_owned() };
        let span = span.or_else(|| span_of(&traffic)).ok_or_else(nothing)?;

        let segments = segments(dir, &traffic)?;
        let lit = if simulated.is_none() { &segments[..] } else { &[] };
        let mut devices: Vec<SimulatedDevice> = lit.iter().flat_map(SegmentRow::lamps).collect();
        let (first, lamps) = (simulated.unwrap_or(0), number(0, &devices).0);
        let mut sensors: BTreeMap<u64, DeviceIndex> = BTreeMap::new();
        for segment in &segments {
            sensors.insert(segment.report_id, number(first, &devices));
            devices.push(segment.sensor());
        }
        let garages = add_garages(&parking, DISTRICT_CENTRE, first, &mut devices);

        let traffic = traffic.iter().filter(|row| span.holds(row.ts_utc)).flat_map(|row| {
            let numbers = [
                (Signal::TrafficFlowSensorIntensity, row.vehicle_count),
                (Signal::TrafficFlowSensorAverageVehicleSpeed, row.avg_speed_kmh),
                (Signal::TrafficFlowSensorTravelTime, row.median_travel_s),
            ];
            readings(row.ts_utc, sensors[&row.report_id], numbers)
        });
        let parking = parking.iter().filter(|row| span.holds(row.update_time));
        let parking = parking.flat_map(|row| counted(row, garages[row.garage_code.as_str()]));
        let (traffic, parking): (Vec<_>, Vec<_>) = (traffic.collect(), parking.collect());
        if traffic.is_empty() && parking.is_empty() {
            return Err(nothing());
        }
        let tallies = vec![FileTally::of(TRAFFIC, 3, &traffic), FileTally::of(GARAGES, 2, &parking)];
        Ok(Self { rows: merged(traffic, parking), tallies, first, devices, lamps })
    }

    /// Only the garages, with all their recorded readings, as devices of `district`.
    pub(crate) fn garages(dir: &Path, district: &str) -> Result<Self, ReplayError> {
        let parking = files::read::<ParkingRow>(dir, GARAGES)?;
        let mut devices = Vec::new();
        let garages = add_garages(&parking, district, 0, &mut devices);
        let rows: Vec<_> = parking.iter().flat_map(|row| counted(row, garages[row.garage_code.as_str()])).collect();
        if rows.is_empty() {
            return Err(ReplayError::NothingInSpan { dir: dir.to_owned() });
        }
        let tallies = vec![FileTally::of(GARAGES, 2, &rows)];
        Ok(Self { rows: rows.into(), tallies, first: 0, devices, lamps: 0 })
    }

    /// The device with this number in the world; `None` if it is not one of the replay.
    pub(crate) fn device(&self, device: DeviceIndex) -> Option<&SimulatedDevice> {
        self.devices.get(device.0.checked_sub(self.first)? as usize)
    }

    /// Number of devices in the world.
    pub(crate) fn device_count(&self) -> u32 {
        number(self.first, &self.devices).0
    }

    /// Moves each recorded device to the district that `district` names.
    pub(crate) fn divide(&mut self, district: impl Fn(Option<Place>) -> Option<String>) {
        for device in &mut self.devices {
            if let Some(district) = district(device.place) {
                device.move_to(&district);
            }
        }
    }

    pub(crate) fn start(&self) -> Timestamp {
        self.next_due().expect("a new replay has readings")
    }

    pub(crate) fn next_due(&self) -> Option<Timestamp> {
        self.rows.front().map(|reading| reading.observed)
    }

    pub(crate) fn measure_next(&mut self, readings: &mut Vec<TimedReading>) {
        readings.extend(self.rows.pop_front());
    }
}

/// The segments that occur in the traffic file, in the order of their own file.
fn segments(dir: &Path, traffic: &[TrafficRow]) -> Result<Vec<SegmentRow>, ReplayError> {
    let mut wanted: BTreeSet<u64> = traffic.iter().map(|row| row.report_id).collect();
    let mut segments = files::read_segments(dir)?;
    segments.retain(|row| wanted.remove(&row.report_id));
    match wanted.pop_first() {
        Some(segment) => Err(ReplayError::SegmentMissing { file: dir.join(SEGMENTS), segment }),
        None => Ok(segments),
    }
}

/// Adds a device for each garage, and returns them by code.
fn add_garages<'a>(
    parking: &'a [ParkingRow],
    district: &str,
    first: u32,
    devices: &mut Vec<SimulatedDevice>,
) -> BTreeMap<&'a str, DeviceIndex> {
    let mut garages = BTreeMap::new();
    for ParkingRow { garage_code, .. } in parking {
        garages.entry(garage_code.as_str()).or_insert_with(|| {
            let name = format!("g-{}", garage_code.to_lowercase());
            let garage = SimulatedDevice::new(district, &name, SimulatedKind::Garage, None);
            devices.push(garage.labelled("garage_code", garage_code));
            DeviceIndex(number(first, devices).0 - 1)
        });
    }
    garages
}

fn counted(row: &ParkingRow, garage: DeviceIndex) -> [TimedReading; 2] {
    let numbers =
        [(Signal::GarageOccupiedSpotNumber, row.vehicle_count), (Signal::GarageTotalSpotNumber, row.total_spaces)];
    readings(row.update_time, garage, numbers)
}

/// Number of the next device, if the first one has the number `first`.
fn number(first: u32, devices: &[SimulatedDevice]) -> DeviceIndex {
    DeviceIndex(first + u32::try_from(devices.len()).expect("a city has fewer devices than 2^32"))
}

fn readings<const COUNT: usize>(
    observed: Timestamp,
    device: DeviceIndex,
    numbers: [(Signal, f64); COUNT],
) -> [TimedReading; COUNT] {
    numbers.map(|(signal, number)| TimedReading { observed, device, signal, value: Value::Number(number) })
}

/// From the first to just after the last time in the traffic file.
fn span_of(traffic: &[TrafficRow]) -> Option<ReplaySpan> {
    let from = traffic.iter().map(|row| row.ts_utc).min()?;
    let last = traffic.iter().map(|row| row.ts_utc).max()?;
    Some(ReplaySpan { from, to: last + jiff::SignedDuration::from_secs(1) })
}

/// Merges both, each in its own order; the older of the two next readings comes first.
fn merged(left: Vec<TimedReading>, right: Vec<TimedReading>) -> VecDeque<TimedReading> {
    let mut rows = VecDeque::with_capacity(left.len() + right.len());
    let (mut left, mut right) = (left.into_iter().peekable(), right.into_iter().peekable());
    while let (Some(a), Some(b)) = (left.peek(), right.peek()) {
        let older = if b.observed < a.observed { right.next() } else { left.next() };
        rows.extend(older);
    }
    rows.extend(left);
    rows.extend(right);
    rows
}

#[cfg(test)]
mod tests;
