//! Puts tours together from the `plannedTours` of trucks and the `plannedEmptyings` of bins.

use jiff::ZonedDateTime;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Device, Twin};
use kvarter_conventions::short;

use crate::Record;
use crate::kinds::waste_container::{FILLING_LEVEL, FORECAST_AT, STORED_WASTE_KIND};
use crate::rows::fleet_vehicle::PlannedTours;
use crate::rows::waste_container::PlannedEmptyings;
use crate::rows::{self, Row};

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
    pub begin: ZonedDateTime,
    pub end: ZonedDateTime,
    pub planned: ZonedDateTime,
    pub bins: usize,
    pub length_km: f64,
    /// `advice`, `forecast` or `binding`.
    pub status: String,
    /// Empty until [`add_stops`].
    pub stops: Vec<Stop>,
}

pub struct Stop {
    pub time: ZonedDateTime,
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
    let tour = |truck: &Twin, row: PlannedTours| {
        Some(Tour {
            truck: truck.device.clone()?,
            begin: row.begin?.to_zoned_datetime(zone.clone()),
            end: row.end?.to_zoned_datetime(zone.clone()),
            planned: row.planned?.to_zoned_datetime(zone.clone()),
            bins: row.bins.try_into().ok()?,
            length_km: row.length,
            status: row.status,
            stops: Vec::new(),
        })
    };
    let mut tours = Vec::new();
    for truck in trucks {
        tours.extend(rows_of(truck, planned_tours).into_iter().filter_map(|row| tour(truck, row)));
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
        for row in rows_of::<PlannedEmptyings>(bin, planned_emptyings) {
            let (Some(at), Some(device)) = (row.time, bin.device.clone()) else { continue };
            let at = at.to_zoned_datetime(zone.clone());
            let Some(tour) = tours.iter_mut().find(|tour| tour.has(&row, &at)) else { continue };
            let record = Record::of(bin);
            let waste_kind = record.variant(STORED_WASTE_KIND).to_owned();
            let has_level = record.has(FILLING_LEVEL) || record.has(FORECAST_AT);
            let level_percent = (has_level && !record.is_doubted(FILLING_LEVEL)).then_some(row.level as f64);
            tour.stops.push(Stop { time: at, device, is_unloading: false, level_percent, waste_kind });
            if let Some(time) = row.unloading.map(|time| time.to_zoned_datetime(zone.clone())) {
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
    fn has(&self, emptying: &PlannedEmptyings, at: &ZonedDateTime) -> bool {
        (&self.begin..=&self.end).contains(&at)
            && emptying.planned == Some(self.planned.timestamp())
            && emptying.vehicle == short(&self.truck.name)
    }
}

/// Its title, or else its address by a label; empty without either.
pub fn address(bin: &Device) -> &str {
    let label = |key: &&str| bin.labels.iter().find(|(known, _)| known.eq_ignore_ascii_case(key)).map(|(_, text)| text);
    let title = bin.title.as_ref().filter(|title| !title.is_empty());
    title.or_else(|| ADDRESS_LABELS.iter().find_map(label)).map_or("", String::as_str)
}

fn rows_of<R: Row>(twin: &Twin, stored: &Attribute) -> Vec<R> {
    twin.value(R::LIST).map(|list| rows::of_list(list, Some(stored))).unwrap_or_default()
}
