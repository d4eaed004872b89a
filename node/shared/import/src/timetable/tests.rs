//! A small feed that tests change: `feeds` in the forms in which agencies publish them, `imports` over time.

mod feeds;
mod imports;

use jiff::Timestamp;
use jiff::civil::{Date, date};

use super::*;

/// A Wednesday.
const TODAY: Date = date(2026, 12, 23);

const WEEK: &str = "service_id,monday,tuesday,wednesday,thursday,friday,saturday,sunday,start_date,end_date";
const TIMES: &str = "trip_id,arrival_time,departure_time,stop_id,stop_sequence";

/// Line 4 on workdays, with a trip over midnight.
const FEED: [(&str, &str); 6] = [
    (
        "agency.txt",
        "agency_id,agency_name,agency_url,agency_timezone\nm,Midttrafik,https://example.org,Europe/Copenhagen\n",
    ),
    (
        "calendar.txt",
        "service_id,monday,tuesday,wednesday,thursday,friday,saturday,sunday,start_date,end_date\n\
         w,1,1,1,1,1,0,0,20261221,20261227\n",
    ),
    ("routes.txt", "route_id,agency_id,route_short_name,route_type\nr4,m,4,3\n"),
    ("stops.txt", "stop_id,stop_name,stop_lat,stop_lon\na,Harbour,56.15,10.21\nb,Station,56.16,10.2\nc,Park,,\n"),
    ("trips.txt", "route_id,service_id,trip_id,trip_headsign,block_id\nr4,w,t1,Park,b\n"),
    (
        "stop_times.txt",
        "trip_id,arrival_time,departure_time,stop_id,stop_sequence\n\
         t1,23:50:00,23:50:00,a,1\nt1,,,b,5\nt1,24:10:00,24:10:00,c,7\n",
    ),
];

/// The feed with some files replaced or added.
fn directory(changes: &[(&str, &str)]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in FEED.iter().chain(changes) {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

fn read(path: &std::path::Path, selection: &Selection, today: Date) -> anyhow::Result<Twins> {
    let noon: Timestamp = today.at(12, 0, 0, 0).in_tz("UTC")?.into();
    Ok(Twins::new(Feed::read(path, selection, noon)?, &"districts/transit".parse()?)?)
}

fn with(changes: &[(&str, &str)]) -> anyhow::Result<Twins> {
    read(directory(changes).path(), &Selection::default(), TODAY)
}
