//! Puts tours together from the `plannedTours` of trucks and the `plannedEmptyings` of bins.

use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use kvarter_api::Row;
use kvarter_api::v1::{Attribute, Device, Twin, Value};
use kvarter_conventions::short;

use crate::Record;
use crate::kinds::waste_container::{FILLING_LEVEL, FORECAST_AT, STORED_WASTE_KIND};

/// Labels that say where a bin without a title is, the best first.
pub const ADDRESS_LABELS: [&str; 4] = ["address", "adresse", "street", "vej"];

#[derive(Debug, thiserror::Error)]
#[error(
    "found {found} of the {planned} bins of {truck}: either the tour is just being replaced, so repeat this in a minute, \
     or your role does not contain all bins"
)]
pub struct MissingBins {
    found: usize,
    planned: usize,
    truck: String,
}

pub struct Tour {
    pub truck: Device,
    pub begin: Zoned,
    pub end: Zoned,
    pub planned: Zoned,
    pub bins: usize,
    pub length_km: f64,
    /// `advice`, `forecast` or `binding`.
    pub status: String,
    /// Empty until [`add_stops`].
    pub stops: Vec<Stop>,
}

pub struct Stop {
    pub time: Zoned,
    /// The bin, or the truck for an unloading at its depot.
    pub device: Device,
    pub is_unloading: bool,
    /// `None` for an unloading, and for a bin that has never had a level.
    pub level_percent: Option<f64>,
    /// A value of `storedWasteKind`, or empty.
    pub waste_kind: String,
}

/// In the order of the trucks' names, without stops.
pub fn read_tours(trucks: &[Twin], planned_tours: &Attribute, zone: &TimeZone) -> Vec<Tour> {
    let tour = |truck: &Twin, row: &Row| {
        Some(Tour {
            truck: truck.device.clone()?,
            begin: time(row, "begin", zone)?,
            end: time(row, "end", zone)?,
            planned: time(row, "planned", zone)?,
            bins: row.get("bins")?.number()?.to_string().parse().ok()?,
            length_km: row.get("length")?.number()?,
            status: row.get("status")?.text()?.to_owned(),
            stops: Vec::new(),
        })
    };
    let mut tours = Vec::new();
    for truck in trucks {
        tours.extend(rows(truck, planned_tours).iter().filter_map(|row| tour(truck, row)));
    }
    tours.sort_by(|one, other| one.truck.name.cmp(&other.truck.name));
    tours
}

/// Fails rather than leave out a bin. The districts get a new plan one after the other.
pub fn add_stops<'a>(
    tours: &mut [Tour],
    bins: impl IntoIterator<Item = &'a Twin>,
    planned_emptyings: &Attribute,
    zone: &TimeZone,
) -> Result<(), MissingBins> {
    for bin in bins {
        for row in rows(bin, planned_emptyings) {
            let (Some(at), Some(device)) = (time(&row, "time", zone), bin.device.clone()) else { continue };
            let Some(tour) = tours.iter_mut().find(|tour| tour.has(&row, &at, zone)) else { continue };
            let record = Record::of(bin);
            let waste_kind = record.variant(STORED_WASTE_KIND).to_owned();
            let has_level = record.has(FILLING_LEVEL) || record.has(FORECAST_AT);
            let level_percent = if has_level { row.get("level").and_then(Value::number) } else { None };
            tour.stops.push(Stop { time: at, device, is_unloading: false, level_percent, waste_kind });
            if let Some(time) = time(&row, "unloading", zone) {
                let device = tour.truck.clone();
                tour.stops.push(Stop {
                    time,
                    device,
                    is_unloading: true,
                    level_percent: None,
                    waste_kind: String::new(),
                });
            }
        }
    }
    for tour in tours {
        tour.stops.sort_by_key(|stop| stop.time.timestamp());
        let found = tour.stops.iter().filter(|stop| !stop.is_unloading).count();
        if found != tour.bins {
            return Err(MissingBins { found, planned: tour.bins, truck: short(&tour.truck.name) });
        }
    }
    Ok(())
}

impl Stop {
    pub fn bin(&self) -> Option<&Device> {
        (!self.is_unloading).then_some(&self.device)
    }
}

impl Tour {
    fn has(&self, emptying: &Row, at: &Zoned, zone: &TimeZone) -> bool {
        (&self.begin..=&self.end).contains(&at)
            && time(emptying, "planned", zone).as_ref() == Some(&self.planned)
            && emptying.get("vehicle").and_then(Value::text) == Some(short(&self.truck.name).as_str())
    }
}

/// Its title, or else its address by a label; empty without either.
pub fn address(bin: &Device) -> &str {
    let label = |key: &&str| bin.labels.iter().find(|(known, _)| known.eq_ignore_ascii_case(key)).map(|(_, text)| text);
    let title = bin.title.as_ref().filter(|title| !title.is_empty());
    title.or_else(|| ADDRESS_LABELS.iter().find_map(label)).map_or("", String::as_str)
}

fn rows(twin: &Twin, list: &Attribute) -> Vec<Row> {
    twin.value(&list.name).and_then(|value| list.rows(value)).unwrap_or_default()
}

fn time(row: &Row, column: &str, zone: &TimeZone) -> Option<Zoned> {
    Some(Timestamp::try_from(row.get(column)?.time()?).ok()?.to_zoned(zone.clone()))
}
