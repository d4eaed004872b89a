//! A GTFS feed as agencies publish it: what the timetable needs of it, checked. Start at [`Feed::read`].

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_api::v1::Point;
use kvarter_conventions::text::Encoding;

use super::calendar::{self, Calendar, DAYS_MAX, Period, days_after};
use super::files::{AGENCY, FREQUENCIES, FeedError, Files, ROUTES, STOP_TIMES, STOPS, TRIPS, whole_number};
use super::remarks::{Omission, Remarks};
use super::stop_times::{self, StopTime, TIME, Visit, time};

/// Which routes of a feed are imported, and how its files are decoded.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Selection {
    /// Import only the lines of this agency, by its name or id
    #[arg(long)]
    pub(super) agency: Option<String>,
    /// Import only the lines with these values of `route_type`, such as 3,700 for buses [default: all]
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub(super) route_type: Vec<u32>,
    /// Each command has its own option, since a replay also reads files of readings.
    #[arg(skip)]
    pub encoding: Encoding,
}

impl Selection {
    /// Whether no option narrows it.
    pub fn is_everything(&self) -> bool {
        self.agency.is_none() && self.route_type.is_empty()
    }
}

pub(super) struct Feed {
    pub(super) time_zone: String,
    /// In the feed's time zone.
    pub(super) today: Date,
    /// The imported days; `None` if no trip runs on any.
    pub(super) period: Option<Period>,
    /// Also those that no imported trip serves.
    pub(super) stops: Vec<Stop>,
    pub(super) head_signs: Vec<String>,
    /// By `service_id`, a digit for each day of the period.
    pub(super) days: BTreeMap<String, String>,
    /// The trips of each pattern, by their `service_id`.
    pub(super) trips: BTreeMap<Pattern, BTreeMap<String, Vec<Trip>>>,
    pub(super) remarks: Remarks,
}

#[derive(PartialEq)]
pub(super) struct Stop {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) location: Option<Point>,
}

/// What trips have in common that differ only in their start and their days.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern {
    pub(super) line: String,
    pub(super) visits: Vec<Visit>,
    pub(super) route_id: String,
    /// Empty if the feed states none.
    pub(super) direction_id: String,
}

pub(super) struct Trip {
    pub(super) id: String,
    /// Seconds after midnight.
    pub(super) start_s: i32,
    pub(super) block: String,
}

/// A selected row of `trips.txt`.
struct TripRow {
    id: String,
    line: String,
    route_id: String,
    direction_id: String,
    service: String,
    head_sign: u32,
    block: String,
    is_on_demand: bool,
    /// Its starts according to `frequencies.txt`; `None` if it is not there.
    repeated_s: Option<BTreeSet<i32>>,
}

/// The selected rows of a file, and all of its ids.
struct Table<T> {
    rows: Vec<T>,
    /// `None`: not selected.
    indices: BTreeMap<String, Option<u32>>,
}

impl<T> Table<T> {
    fn new() -> Self {
        Self { rows: Vec::new(), indices: BTreeMap::new() }
    }

    fn push(&mut self, id: &str, row: T) -> u32 {
        let index = u32::try_from(self.rows.len()).expect("memory ends before the indices do");
        self.rows.push(row);
        self.indices.insert(id.to_owned(), Some(index));
        index
    }

    fn index(&self, id: &str) -> Option<u32> {
        self.indices.get(id).copied().flatten()
    }
}

impl Table<String> {
    /// The index of a text, which is added if it is new.
    fn intern(&mut self, text: &str) -> u32 {
        self.index(text).unwrap_or_else(|| self.push(text, text.to_owned()))
    }
}

impl Feed {
    pub(super) fn read_time_zone(path: &Path, selection: &Selection) -> Result<TimeZone, FeedError> {
        let mut files = Files::open(path, selection.encoding)?;
        Ok(Agencies::read(&mut files, selection.agency.as_deref())?.time_zone)
    }

    /// Reads an archive or a directory.
    pub(super) fn read(path: &Path, selection: &Selection, now: Timestamp) -> Result<Self, FeedError> {
        let mut files = Files::open(path, selection.encoding)?;
        let agencies = Agencies::read(&mut files, selection.agency.as_deref())?;
        let lines = lines(&mut files, &agencies, &selection.route_type)?;
        let calendars = calendar::read(&mut files)?;
        let declared_start = calendar::declared_start(&mut files)?;
        let stops = stops(&mut files)?;
        let mut head_signs = Table::new();
        let mut trips = trips(&mut files, &lines, &calendars, &mut head_signs)?;
        add_frequencies(&mut files, &mut trips)?;
        let times = stop_times(&mut files, &mut trips, &stops, &mut head_signs)?;
        let mut feed = Self {
            today: now.to_zoned_datetime(agencies.time_zone.clone()).date(),
            time_zone: agencies.time_zone.iana_name().expect("it was found by its name").to_owned(),
            period: None,
            stops: stops.rows,
            head_signs: head_signs.rows,
            days: BTreeMap::new(),
            trips: BTreeMap::new(),
            remarks: Remarks::default(),
        };
        let mut rest = times.as_slice();
        for (index, trip) in (0..).zip(trips.rows) {
            let own;
            (own, rest) = rest.split_at(rest.partition_point(|time| time.trip == index));
            feed.add(trip, own).map_err(|(line, cause)| files.error_at(STOP_TIMES, line, cause))?;
        }
        feed.choose_days(&calendars, declared_start);
        Ok(feed)
    }

    fn add(&mut self, trip: TripRow, times: &[StopTime]) -> Result<(), (u32, &'static str)> {
        let omission = if trip.is_on_demand {
            Some(Omission::OnDemand)
        } else if times.len() < 2 {
            Some(Omission::NoStopTimes)
        } else if trip.repeated_s.as_ref().is_some_and(BTreeSet::is_empty) {
            Some(Omission::NeverRuns)
        } else {
            None
        };
        if let Some(omission) = omission {
            self.remarks.leave_out(omission, trip.id);
            return Ok(());
        }
        let (start_s, visits) = stop_times::visits(times)?;
        let pattern = Pattern { line: trip.line, visits, route_id: trip.route_id, direction_id: trip.direction_id };
        let trips = self.trips.entry(pattern).or_default().entry(trip.service).or_default();
        match trip.repeated_s {
            None => trips.push(Trip { id: trip.id, start_s, block: trip.block }),
            Some(starts_s) => trips.extend(starts_s.into_iter().map(|start_s| {
                let id = format!("{} {:02}:{:02}:{:02}", trip.id, start_s / 3_600, start_s / 60 % 60, start_s % 60);
                Trip { id, start_s, block: String::new() }
            })),
        }
        Ok(())
    }

    /// Finds the days on which the trips run, and leaves out the trips that have none.
    fn choose_days(&mut self, calendars: &BTreeMap<String, Calendar>, declared_start: Option<Date>) {
        let services: BTreeSet<&String> = self.trips.values().flat_map(BTreeMap::keys).collect();
        let period_from = |day| services.iter().filter_map(|id| calendars[*id].period(day)).reduce(Period::joined);
        let latest_from = |first| days_after(first, DAYS_MAX - 1);
        // Before its declared start, a feed may be incomplete, and must not replace the running timetable.
        let mut period = period_from(declared_start.filter(|start| *start > self.today).unwrap_or(Date::MIN));
        if let Some(whole) = period.filter(|whole| whole.last > latest_from(whole.first)) {
            // Yesterday's trips may run after midnight.
            let recent = period_from(whole.first.max(days_after(self.today, -1))).unwrap_or(whole);
            let last = recent.last.min(latest_from(recent.first));
            self.remarks.calendar_end = (last < whole.last).then_some(whole.last);
            period = Some(Period { last, ..recent });
        }
        self.period = period;
        let digits = |id: &String| period.map(|period| calendars[id].digits(period)).unwrap_or_default();
        self.days = services.iter().map(|id| ((*id).clone(), digits(id))).collect();
        for by_service in self.trips.values_mut() {
            let idle = by_service.extract_if(.., |service, _| !self.days[service].contains('1'));
            idle.flat_map(|(_, trips)| trips).for_each(|trip| self.remarks.leave_out(Omission::NeverRuns, trip.id));
        }
        self.trips.retain(|_, by_service| !by_service.is_empty());
    }
}

struct Agencies {
    time_zone: TimeZone,
    /// Ids of the selected agency; `None`: all routes are selected.
    selected: Option<BTreeSet<String>>,
}

impl Agencies {
    fn read(files: &mut Files<'_>, wanted: Option<&str>) -> Result<Self, FeedError> {
        let mut time_zone = None;
        let mut names = Vec::new();
        let mut selected = BTreeSet::new();
        files.each(AGENCY, |row| {
            let named = |name: &str| TimeZone::get(name).ok().filter(|zone| zone.iana_name().is_some());
            let own_zone = row.parsed("agency_timezone", "time zone such as Europe/Copenhagen", named)?;
            let (id, name) = (row.text("agency_id"), row.text("agency_name"));
            if wanted.is_none_or(|wanted| wanted == id || wanted.to_lowercase() == name.to_lowercase()) {
                time_zone.get_or_insert(own_zone);
                selected.insert(id.to_owned());
            }
            names.push(name.to_owned());
            Ok(())
        })?;
        let time_zone = time_zone.ok_or_else(|| match wanted.filter(|_| !names.is_empty()) {
            Some(wanted) => files.error(AGENCY, format!("has no agency `{wanted}`, only {}", names.join(", "))),
            None => files.error(AGENCY, "has no agency"),
        })?;
        // Routes need not name the only agency.
        Ok(Self { time_zone, selected: (wanted.is_some() && names.len() > 1).then_some(selected) })
    }
}

/// By `route_id`, the name for passengers; `None` if the route is not selected.
fn lines(
    files: &mut Files<'_>,
    agencies: &Agencies,
    route_types: &[u32],
) -> Result<BTreeMap<String, Option<String>>, FeedError> {
    let mut lines = BTreeMap::new();
    files.each(ROUTES, |row| {
        let id = row.required("route_id")?;
        let is_of_agency = match &agencies.selected {
            Some(selected) => selected.contains(row.required("agency_id")?),
            None => true,
        };
        let is_of_type =
            route_types.is_empty() || route_types.contains(&row.parsed("route_type", "whole number", whole_number)?);
        let names = [row.text("route_short_name"), row.text("route_long_name")];
        let name = names.into_iter().find(|name| !name.is_empty()).unwrap_or(id);
        let line = (is_of_agency && is_of_type).then(|| name.to_owned());
        match lines.insert(id.to_owned(), line.clone()) {
            Some(other) if other != line => Err(row.error(format!("route `{id}` is there twice"))),
            _ => Ok(()),
        }
    })?;
    if !lines.is_empty() && lines.values().all(Option::is_none) {
        return Err(files.error(ROUTES, "has no route that matches --agency and --route-type"));
    }
    Ok(lines)
}

fn stops(files: &mut Files<'_>) -> Result<Table<Stop>, FeedError> {
    let mut stops: Table<Stop> = Table::new();
    files.each(STOPS, |row| {
        let id = row.required("stop_id")?;
        let degrees = |column: &str, most: f64| {
            let parse = |text: &str| text.replace(',', ".").parse().ok().filter(|it: &f64| it.abs() <= most);
            row.optional(column, "number of degrees", parse)
        };
        let location = match (degrees("stop_lat", 90.0)?, degrees("stop_lon", 180.0)?) {
            (Some(latitude), Some(longitude)) => Some(Point { latitude, longitude }),
            (None, None) => None,
            _ => return Err(row.error("only one of `stop_lat` and `stop_lon` has a value")),
        };
        let name = Some(row.text("stop_name")).filter(|name| !name.is_empty()).unwrap_or(id);
        let stop = Stop { id: id.to_owned(), name: name.to_owned(), location };
        match stops.index(id) {
            Some(known) if stops.rows[known as usize] != stop => Err(row.error(format!("stop `{id}` is there twice"))),
            Some(_) => Ok(()),
            None => {
                stops.push(id, stop);
                Ok(())
            }
        }
    })?;
    Ok(stops)
}

fn trips(
    files: &mut Files<'_>,
    lines: &BTreeMap<String, Option<String>>,
    calendars: &BTreeMap<String, Calendar>,
    head_signs: &mut Table<String>,
) -> Result<Table<TripRow>, FeedError> {
    let mut trips = Table::new();
    files.each(TRIPS, |row| {
        let id = row.required("trip_id")?;
        if trips.indices.insert(id.to_owned(), None).is_some() {
            return Err(row.error(format!("trip `{id}` is there twice")));
        }
        let route = row.required("route_id")?;
        let line = lines.get(route).ok_or_else(|| row.error(format!("there is no route `{route}`")))?;
        let Some(line) = line else { return Ok(()) };
        let service = row.required("service_id")?;
        if !calendars.contains_key(service) {
            return Err(row.error(format!("there is no service `{service}`")));
        }
        let trip = TripRow {
            id: id.to_owned(),
            line: line.clone(),
            route_id: route.to_owned(),
            direction_id: row.text("direction_id").to_owned(),
            service: service.to_owned(),
            head_sign: head_signs.intern(row.text("trip_headsign")),
            block: row.text("block_id").to_owned(),
            is_on_demand: false,
            repeated_s: None,
        };
        trips.push(id, trip);
        Ok(())
    })?;
    Ok(trips)
}

fn add_frequencies(files: &mut Files<'_>, trips: &mut Table<TripRow>) -> Result<(), FeedError> {
    files.each(FREQUENCIES, |row| {
        let Some(index) = trips.index(row.required("trip_id")?) else { return Ok(()) };
        let first_s = row.parsed("start_time", TIME, time)?;
        let end_s = row.parsed("end_time", TIME, time)?;
        if end_s < first_s {
            return Err(row.error("`end_time` is before `start_time`; after midnight, write 24:10:00 for 00:10:00"));
        }
        let every_s =
            row.parsed("headway_secs", "number of seconds", |text| whole_number(text).filter(|it| *it > 0))?;
        let starts_s = trips.rows[index as usize].repeated_s.get_or_insert_default();
        starts_s.extend((first_s..end_s).step_by(every_s as usize));
        Ok(())
    })
}

/// The rows of the selected trips, by trip and sequence. Marks the trips on demand.
fn stop_times(
    files: &mut Files<'_>,
    trips: &mut Table<TripRow>,
    stops: &Table<Stop>,
    head_signs: &mut Table<String>,
) -> Result<Vec<StopTime>, FeedError> {
    let mut times = Vec::new();
    files.each(STOP_TIMES, |row| {
        let id = row.required("trip_id")?;
        let index = trips.indices.get(id).ok_or_else(|| row.error(format!("there is no trip `{id}`")))?;
        let Some(index) = *index else { return Ok(()) };
        let trip = &mut trips.rows[index as usize];
        if stop_times::is_on_demand(&row) {
            trip.is_on_demand = true;
            return Ok(());
        }
        let stop = row.required("stop_id")?;
        let stop = stops.index(stop).ok_or_else(|| row.error(format!("there is no stop `{stop}`")))?;
        let head_sign = match row.text("stop_headsign") {
            "" => trip.head_sign,
            own => head_signs.intern(own),
        };
        times.push(StopTime { trip: index, line: row.line, visit: Visit::read(&row, stop, head_sign)? });
        Ok(())
    })?;
    times.sort_unstable_by_key(|time| (time.trip, time.visit.sequence, time.line));
    Ok(times)
}
