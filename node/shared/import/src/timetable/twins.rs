//! Turns a feed into twins: a `bus_stop` for each served stop, and a `timetable` for the trips that have the same stops,
//! times and days. Whatever the cluster would refuse as too long is cut or left out here.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use kvarter_api::v1::Device;
use kvarter_api::{DeviceName, DistrictName};
use kvarter_conventions::name_part;
use kvarter_model::{LABEL_VALUE_BYTES_MAX, TEXT_BYTES_MAX, TITLE_BYTES_MAX};
use kvarter_records::kinds::timetable::{self, Status};
use kvarter_records::{Attribute, Text, kinds};
use serde_json::{Value as Json, json};
use xxhash_rust::xxh3::xxh3_64;

use super::calendar::Period;
use super::feed::{Feed, Pattern, Trip};
use super::record::Content;
use super::remarks::{Omission, Remarks};
use super::stop_times::Visit;

pub(super) const STOP: &str = "bus_stop";

/// The lengths that the kind `timetable` allows for the attributes that grow with the number of stops.
pub(super) const BYTES_MAX: [(Attribute<kinds::Timetable, Text>, usize); 6] = [
    (timetable::STOPS, 6_000),
    (timetable::STOP_SEQUENCES, 800),
    (timetable::ARRIVAL_TIMES, 1_200),
    (timetable::DEPARTURE_TIMES, 1_200),
    (timetable::BOARDING, 400),
    (timetable::STOP_HEAD_SIGNS, 1_200),
];
pub(super) const TRIPS_BYTES_MAX: usize = 4_000;

/// Bytes of a stop's name, without those that keep it unique.
const NAME_BYTES_MAX: usize = 46;
/// Bytes of the line in the name of a timetable.
const LINE_BYTES_MAX: usize = 32;

pub(super) struct Twins {
    pub(super) period: Period,
    /// In the feed's time zone.
    pub(super) today: Date,
    pub(super) stops: Vec<Device>,
    pub(super) timetables: Vec<Timetable>,
    pub(super) trips: usize,
    pub(super) remarks: Remarks,
}

pub(super) struct Timetable {
    /// Its name without the final number. It depends on line, stops and times, but not on days or trip ids, so a later
    /// feed updates the same records.
    pub(super) stem: String,
    pub(super) content: Content,
}

#[derive(Debug, thiserror::Error)]
#[error("the feed has no usable trip, so nothing was changed{}", .0.iter().map(|it| format!("\n  {it}")).collect::<String>())]
pub(super) struct NoUsableTrip(Vec<String>);

impl Twins {
    pub(super) fn new(mut feed: Feed, district: &DistrictName) -> Result<Self, NoUsableTrip> {
        let mut remarks = std::mem::take(&mut feed.remarks);
        let Some(period) = feed.period else { return Err(NoUsableTrip(remarks.sentences())) };
        let stop_names = stop_names(&feed, district);
        let mut served = BTreeSet::new();
        let mut timetables = Vec::new();
        let mut trip_count = 0;
        for (pattern, by_service) in &feed.trips {
            let common = content(pattern, &feed, &stop_names, &mut remarks);
            let is_short =
                BYTES_MAX.into_iter().all(|(attribute, bytes_max)| common.text(attribute).len() <= bytes_max);
            let mut by_days: BTreeMap<&str, Vec<&Trip>> = BTreeMap::new();
            for (service, trips) in by_service {
                for trip in trips {
                    if is_short && trip.id.len().max(trip.block.len()) <= TEXT_BYTES_MAX {
                        by_days.entry(&feed.days[service]).or_default().push(trip);
                    } else {
                        remarks.leave_out(Omission::TooLong, trip.id.clone());
                    }
                }
            }
            let stem = stem(&common, district);
            let common = common
                .with(timetable::STATUS, Status::Valid.name())
                .with(timetable::FIRST_DAY, period.first.to_string())
                .with(timetable::ROUTE_ID, remarks.cut(&pattern.route_id, TEXT_BYTES_MAX))
                .with(timetable::DIRECTION_ID, remarks.cut(&pattern.direction_id, TEXT_BYTES_MAX));
            for (days, mut trips) in by_days {
                trips.sort_by_key(|trip| (trip.start_s, &trip.id));
                trip_count += trips.len();
                served.extend(pattern.visits.iter().map(|visit| visit.stop));
                timetables.extend(lists(&trips, district).into_iter().map(|list| Timetable {
                    stem: stem.clone(),
                    content: common.clone().with(timetable::OPERATING_DAYS, days).with(timetable::TRIPS, list),
                }));
            }
        }
        if timetables.is_empty() {
            return Err(NoUsableTrip(remarks.sentences()));
        }
        let stops = served.into_iter().map(|index| {
            let stop = &feed.stops[index as usize];
            let labels = [("id", &stop.id), ("name", &stop.name)];
            Device {
                name: stop_names[&index].to_string(),
                kind: STOP.to_owned(),
                location: stop.location,
                labels: labels.map(|(key, text)| (key.to_owned(), remarks.cut(text, LABEL_VALUE_BYTES_MAX))).into(),
                title: Some(stop.name[..stop.name.floor_char_boundary(TITLE_BYTES_MAX)].to_owned())
                    .filter(|it| !it.is_empty()),
                ..Device::default()
            }
        });
        let stops = stops.collect();
        Ok(Self { period, today: feed.today, stops, timetables, trips: trip_count, remarks })
    }
}

/// What all trips of a pattern have in common.
fn content(pattern: &Pattern, feed: &Feed, stop_names: &BTreeMap<u32, DeviceName>, remarks: &mut Remarks) -> Content {
    let visits = &pattern.visits;
    let list = |item: &dyn Fn(&Visit) -> Json| Json::from_iter(visits.iter().map(item)).to_string();
    let mut content = Content::default()
        .with(timetable::LINE, remarks.cut(&pattern.line, TEXT_BYTES_MAX))
        .with(timetable::STOPS, list(&|visit| json!(stop_names[&visit.stop].short())))
        .with(timetable::STOP_SEQUENCES, list(&|visit| json!(visit.sequence)))
        .with(timetable::ARRIVAL_TIMES, list(&|visit| json!(visit.arrives_s)))
        .with(timetable::DEPARTURE_TIMES, list(&|visit| json!(visit.leaves_s)))
        .with(timetable::TIMEZONE, &feed.time_zone);
    let mut head_sign = |visit: &Visit| remarks.cut(&feed.head_signs[visit.head_sign as usize], TEXT_BYTES_MAX);
    content = content.with(timetable::HEAD_SIGN, head_sign(&visits[0]));
    let changes = (1..visits.len()).filter(|index| visits[*index].head_sign != visits[index - 1].head_sign);
    let changes: Vec<Json> =
        changes.flat_map(|index| [json!(visits[index].sequence), json!(head_sign(&visits[index]))]).collect();
    if !changes.is_empty() {
        content = content.with(timetable::STOP_HEAD_SIGNS, Json::Array(changes).to_string());
    }
    if visits.iter().any(|visit| !visit.has_pickup || !visit.has_drop_off) {
        let digits = visits.iter().map(|visit| match (visit.has_pickup, visit.has_drop_off) {
            (true, true) => '0',
            (false, true) => '1',
            (true, false) => '2',
            (false, false) => '3',
        });
        content = content.with(timetable::BOARDING, digits.collect::<String>());
    }
    content
}

fn stem(common: &Content, district: &DistrictName) -> String {
    let line = name_part(common.text(timetable::LINE));
    let line = line[..line.floor_char_boundary(LINE_BYTES_MAX)].trim_end_matches('-');
    let line = if line.is_empty() { "line" } else { line };
    format!("{district}/devices/{line}-{:016x}", xxh3_64(json!(common.0).to_string().as_bytes()))
}

/// Id, start and block of the trips, in as many lists as needed. Feeds may use the same names for their blocks.
fn lists(trips: &[&Trip], district: &DistrictName) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for trip in trips {
        let block = if trip.block.is_empty() { String::new() } else { format!("{}/{}", district.short(), trip.block) };
        let items = json!([trip.id, trip.start_s, block]).to_string();
        let item = &items[1..items.len() - 1];
        match lists.last_mut().filter(|list| list.len() + item.len() + 2 < TRIPS_BYTES_MAX) {
            Some(list) => *list += &format!(",{item}"),
            None => lists.push(format!("[{item}")),
        }
    }
    lists.into_iter().map(|list| list + "]").collect()
}

/// A name of its own for each served stop, by its index. The service keeps what it has learnt under these names, so the
/// name of an id must not change between releases.
fn stop_names(feed: &Feed, district: &DistrictName) -> BTreeMap<u32, DeviceName> {
    let served = feed.trips.keys().flat_map(|pattern| &pattern.visits);
    let served: BTreeMap<&str, u32> = served.map(|visit| (&*feed.stops[visit.stop as usize].id, visit.stop)).collect();
    let mut taken = BTreeSet::new();
    let mut names = BTreeMap::new();
    for (id, index) in served {
        let mut id = id.to_owned();
        // Names have only 32 bits of the id's hash.
        while !taken.insert(stop_name(&id)) {
            id.push(' ');
        }
        names.insert(index, DeviceName::new(district.district(), &stop_name(&id)).expect("it has the form of a name"));
    }
    names
}

fn stop_name(id: &str) -> String {
    let plain = name_part(id);
    if plain == id && id.len() <= NAME_BYTES_MAX {
        return plain;
    }
    let kept = plain[..plain.floor_char_boundary(NAME_BYTES_MAX)].trim_end_matches('-');
    let unique = format!("{kept}-{:08x}", xxh3_64(id.as_bytes()) >> 32);
    unique.trim_start_matches('-').to_owned()
}
