//! Reads recorded positions of buses from tables whose columns are named like the fields of GTFS-Realtime.
//!
//! The result is what the operator's feed had. Matching it to a timetable is the job of the connector.

use std::collections::BTreeMap;
use std::str::FromStr;

use anyhow::{Context as _, bail, ensure};
use csv::StringRecord;
use jiff::ZonedDateTime;
use kvarter_kit::counted;
use kvarter_kit::gtfs_realtime::{
    Position, STOP_STATUSES, TRIP_RELATIONSHIPS, TripDescriptor, VehicleDescriptor, VehiclePosition,
};

use super::files::{RecordedFile, RecordedFiles};
use super::times::Times;
use super::values::is_missing;
use crate::devices::plain;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Field {
    Vehicle,
    Time,
    Trip,
    Route,
    Direction,
    StartTime,
    Relationship,
    Latitude,
    Longitude,
    Bearing,
    Speed,
    Odometer,
    StopSequence,
    Stop,
    Status,
    Occupancy,
}

/// The headings of each field, the preferred one first.
const HEADINGS: [(Field, &[&str]); 16] = [
    (Field::Vehicle, &["vehicle_id", "vehicle.vehicle.id", "vehicle", "device", "id"]),
    (Field::Time, &["timestamp", "time"]),
    (Field::Trip, &["trip_id"]),
    (Field::Route, &["route_id"]),
    (Field::Direction, &["direction_id"]),
    (Field::StartTime, &["start_time"]),
    (Field::Relationship, &["schedule_relationship"]),
    (Field::Latitude, &["latitude", "lat"]),
    (Field::Longitude, &["longitude", "lon", "lng"]),
    (Field::Bearing, &["bearing"]),
    (Field::Speed, &["speed"]),
    (Field::Odometer, &["odometer"]),
    (Field::StopSequence, &["current_stop_sequence"]),
    (Field::Stop, &["stop_id"]),
    (Field::Status, &["current_status"]),
    (Field::Occupancy, &["occupancy_percentage"]),
];

#[derive(Default)]
pub struct Positions {
    /// In the order of their timestamps, which all have.
    pub all: Vec<VehiclePosition>,
    /// Lines that say how the files were read.
    pub description: String,
}

/// The index of each field's column.
struct PositionColumns(BTreeMap<Field, usize>);

impl RecordedFiles {
    /// The name of the first file with positions of buses, if there is one.
    pub fn first_with_positions(&self) -> Option<String> {
        self.0.iter().find(|file| PositionColumns::of(file).is_some()).map(|file| file.sheet.to_string())
    }

    /// Removes the files with positions of buses, and reads them. `now` is in the timetable's zone.
    pub fn take_positions(&mut self, now: &ZonedDateTime) -> anyhow::Result<Positions> {
        let mut positions = Positions::default();
        for file in std::mem::take(&mut self.0) {
            match PositionColumns::of(&file) {
                Some(columns) => positions.add(&file, &columns, now)?,
                None => self.0.push(file),
            }
        }
        positions.all.sort_by_key(|position| position.timestamp);
        Ok(positions)
    }
}

impl Positions {
    fn add(&mut self, file: &RecordedFile, columns: &PositionColumns, now: &ZonedDateTime) -> anyhow::Result<()> {
        let RecordedFile { sheet, options, .. } = file;
        ensure!(
            columns.0.contains_key(&Field::Time),
            "{sheet} has no column `timestamp`, only {}: name it with --map timestamp=COLUMN",
            sheet.quoted_header()
        );
        let zone = options.time_zone.as_ref().unwrap_or(now.time_zone());
        let times = Times::new(options.time_format.as_deref(), now.with_time_zone(zone.clone()));
        let count_before = self.all.len();
        let mut invalid_rows = 0_usize;
        let mut rows = sheet.rows()?;
        while let Some((line, row)) = rows.next()? {
            match columns.read(row, &times) {
                Ok(position) => self.all.push(position),
                Err(_) if options.skip_invalid => invalid_rows += 1,
                Err(problem) => {
                    bail!("{sheet}, line {line}: {problem}. Correct it, or leave such rows out with --skip-invalid")
                }
            }
        }
        self.description += &format!("{sheet}: {} of buses\n", counted(self.all.len() - count_before, "position"));
        if invalid_rows > 0 {
            self.description += &format!("left out: {}\n", counted(invalid_rows, "invalid row"));
        }
        Ok(())
    }
}

impl PositionColumns {
    /// `None` unless the file has a place, and a trip or a route.
    fn of(file: &RecordedFile) -> Option<Self> {
        let map = file.options.mappings();
        let header = file.sheet.header();
        let column = |name: &str| {
            // Programs that flatten a feed write the path to each field, as in `vehicle.trip.trip_id`.
            let ends_with_name = |text: &String| text.rsplit('.').next() == Some(name);
            header.iter().position(|text| plain(text) == plain(name)).or_else(|| header.iter().position(ends_with_name))
        };
        let mut columns = BTreeMap::new();
        for (field, names) in HEADINGS {
            let found = match map.iter().find(|(name, _)| names.contains(&name.as_str())) {
                Some((_, heading)) => column(heading),
                None => names.iter().copied().find_map(column),
            };
            columns.extend(found.map(|index| (field, index)));
        }
        let has = |field: Field| columns.contains_key(&field);
        let has_positions = has(Field::Latitude) && has(Field::Longitude) && (has(Field::Trip) || has(Field::Route));
        has_positions.then_some(Self(columns))
    }

    fn read(&self, row: &StringRecord, times: &Times<'_>) -> anyhow::Result<VehiclePosition> {
        let text = |field: Field| self.cell(row, field).map(str::to_owned);
        let time = times.read_text(self.cell(row, Field::Time).unwrap_or_default()).map_err(anyhow::Error::msg)?;
        let trip = TripDescriptor {
            trip_id: text(Field::Trip),
            route_id: text(Field::Route),
            direction_id: self.number(row, Field::Direction)?,
            start_time: text(Field::StartTime),
            schedule_relationship: self.code(row, Field::Relationship, &TRIP_RELATIONSHIPS)?,
            ..TripDescriptor::default()
        };
        // The connector takes 0, 0 for an unknown place.
        let place: Option<(f32, f32)> = self.number(row, Field::Latitude)?.zip(self.number(row, Field::Longitude)?);
        let (latitude, longitude) = place.unwrap_or_default();
        let position = Position {
            latitude,
            longitude,
            bearing: self.number(row, Field::Bearing)?,
            odometer: self.number(row, Field::Odometer)?,
            speed: self.number(row, Field::Speed)?,
        };
        Ok(VehiclePosition {
            trip: Some(trip),
            position: Some(position),
            current_stop_sequence: self.number(row, Field::StopSequence)?,
            current_status: self.code(row, Field::Status, &STOP_STATUSES)?,
            timestamp: Some(time.as_second()),
            stop_id: text(Field::Stop),
            vehicle: Some(VehicleDescriptor { id: text(Field::Vehicle) }),
            occupancy_percentage: self.number(row, Field::Occupancy)?,
        })
    }

    /// `None` if the row has no value for the field.
    fn cell<'r>(&self, row: &'r StringRecord, field: Field) -> Option<&'r str> {
        row.get(*self.0.get(&field)?).filter(|text| !text.is_empty() && !is_missing(text))
    }

    /// Programs write the whole numbers of a column with gaps as `63.0`.
    fn number<T: FromStr>(&self, row: &StringRecord, field: Field) -> anyhow::Result<Option<T>> {
        let Some(text) = self.cell(row, field) else { return Ok(None) };
        let digits = text.replace(',', ".");
        let number: Option<T> = digits.strip_suffix(".0").unwrap_or(&digits).parse().ok();
        Ok(Some(number.with_context(|| format!("`{text}` is not a value of `{}`", field.name()))?))
    }

    /// Reads a value of an enumeration by its name or by its number.
    fn code(&self, row: &StringRecord, field: Field, names: &[(i32, &str)]) -> anyhow::Result<Option<i32>> {
        let text = self.cell(row, field).unwrap_or_default();
        match names.iter().find(|(_, name)| name.eq_ignore_ascii_case(text)) {
            Some((code, _)) => Ok(Some(*code)),
            None => self.number(row, field),
        }
    }
}

impl Field {
    fn name(self) -> &'static str {
        HEADINGS.iter().find(|(field, _)| *field == self).expect("each field has a heading").1[0]
    }
}
