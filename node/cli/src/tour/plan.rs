//! Puts tours together from the `plannedTours` of trucks and the `plannedEmptyings` of bins.

use anyhow::ensure;
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use kvarter_api::Row;
use kvarter_api::v1::{Attribute, Device, Twin, Value};
use kvarter_control::kinds::waste_container::{FILLING_LEVEL, FORECAST_AT, STORED_WASTE_KIND};
use kvarter_conventions::short;

pub(super) struct Tour {
    pub(super) truck: Device,
    pub(super) begin: Zoned,
    pub(super) end: Zoned,
    pub(super) planned: Zoned,
    pub(super) bins: usize,
    pub(super) length_km: f64,
    /// `advice`, `forecast` or `binding`.
    pub(super) status: String,
    /// Empty until [`add_stops`].
    pub(super) stops: Vec<Stop>,
}

pub(super) struct Stop {
    pub(super) time: Zoned,
    /// The bin, or the truck for an unloading at its depot.
    pub(super) device: Device,
    pub(super) is_unloading: bool,
    /// `None` for an unloading, and for a bin that has never had a level.
    pub(super) level_percent: Option<f64>,
    /// A value of `storedWasteKind`, or empty.
    pub(super) waste_kind: String,
}

/// In the order of the trucks' names, without stops.
pub(super) fn read_tours(trucks: &[Twin], planned_tours: &Attribute, zone: &TimeZone) -> Vec<Tour> {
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
pub(super) fn add_stops(
    tours: &mut [Tour],
    bins: &[Twin],
    planned_emptyings: &Attribute,
    zone: &TimeZone,
) -> anyhow::Result<()> {
    for bin in bins {
        for row in rows(bin, planned_emptyings) {
            let (Some(at), Some(device)) = (time(&row, "time", zone), bin.device.clone()) else { continue };
            let Some(tour) = tours.iter_mut().find(|tour| tour.has(&row, &at, zone)) else { continue };
            let waste_kind = bin.value(STORED_WASTE_KIND.key.name).and_then(Value::text).unwrap_or_default().to_owned();
            let has_level = [FILLING_LEVEL.key, FORECAST_AT.key].iter().any(|key| bin.value(key.name).is_some());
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
        ensure!(
            found == tour.bins,
            "found {found} of the {} bins of {}: either the tour is just being replaced, so repeat this in a minute, \
             or your role does not contain all bins",
            tour.bins,
            short(&tour.truck.name)
        );
    }
    Ok(())
}

impl Stop {
    pub(super) fn bin(&self) -> Option<&Device> {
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

fn rows(twin: &Twin, list: &Attribute) -> Vec<Row> {
    twin.value(&list.name).and_then(|value| list.rows(value)).unwrap_or_default()
}

fn time(row: &Row, column: &str, zone: &TimeZone) -> Option<Zoned> {
    Some(Timestamp::try_from(row.get(column)?.time()?).ok()?.to_zoned(zone.clone()))
}
