//! Feeds in the forms in which agencies publish them, and broken ones.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;

use kvarter_model::Catalog;

use super::*;
use crate::timetable::twins::{BYTES_MAX, TRIPS_BYTES_MAX};

fn texts<'a>(twins: &'a Twins, attribute: &str) -> Vec<&'a str> {
    twins.timetables.iter().map(|timetable| timetable.content.0.get(attribute).map_or("", String::as_str)).collect()
}

fn assert_is_the_plain_feed(twins: &Twins) {
    let plain = with(&[]).unwrap();
    assert_eq!(twins.stops, plain.stops);
    assert_eq!(twins.timetables[0].content, plain.timetables[0].content);
}

fn archive(folders: &[&str]) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut archive = zip::ZipWriter::new(File::create(file.path()).unwrap());
    for folder in folders {
        for (name, text) in FEED {
            archive.start_file(format!("{folder}/{name}"), zip::write::SimpleFileOptions::default()).unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        }
    }
    archive.finish().unwrap();
    file
}

#[test]
fn times_that_a_feed_leaves_out_are_between_the_others_also_after_midnight() {
    let twins = with(&[]).unwrap();
    assert_eq!(texts(&twins, "arrivalTimes"), ["[0,600,1200]"]);
    assert_eq!(texts(&twins, "trips"), [r#"["t1",85800,"transit/b"]"#]);
    assert_eq!(texts(&twins, "operatingDays"), ["11111"]);
}

#[test]
fn an_archive_is_read_like_a_directory_unless_it_has_two_feeds() {
    assert_is_the_plain_feed(&read(archive(&["feed"]).path(), &Selection::default(), TODAY).unwrap());
    let refused = read(archive(&["town", "region"]).path(), &Selection::default(), TODAY).err().unwrap().to_string();
    assert!(refused.contains("has 2 feeds, in the folders `region/` and `town/`"), "{refused}");
}

#[test]
fn files_may_be_saved_as_spreadsheets_save_them() {
    let forms: [fn(&str) -> Vec<u8>; 7] = [
        |text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into(),
        |text| text.replace('\n', "\r").into(),
        |text| text.replace(',', ";").into(),
        |text| text.replace('\n', ",\n\n,,\n").into(),
        |text| format!("\"{}\"", text.trim().replace(',', "\",\"").replace('\n', "\"\n\"")).into(),
        |text| text.replace("monday", "Monday").replace("1,1,1,1,1,0,0", "1.0,1.0,1.0,1.0,1.0,0.0,0.0").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ];
    for form in forms {
        let feed = directory(&[]);
        FEED.into_iter().for_each(|(name, text)| std::fs::write(feed.path().join(name), form(text)).unwrap());
        assert_is_the_plain_feed(&read(feed.path(), &Selection::default(), TODAY).unwrap());
    }
}

#[test]
fn quoted_texts_keep_their_commas_and_another_encoding_must_be_named() {
    let feed = directory(&[]);
    let stops = b"stop_id, stop_name\na,\"Torvet, \"\"nord\"\"\"\nb,S\xf8ndertorv\nc,\"Two\nlines\"\n";
    std::fs::write(feed.path().join("stops.txt"), stops).unwrap();
    let refused = read(feed.path(), &Selection::default(), TODAY).err().unwrap().to_string();
    assert!(
        refused.contains("stops.txt, line 3: the text is not UTF-8") && refused.contains("windows-1252"),
        "{refused}"
    );
    let selection = Selection { encoding: "windows-1252".parse().unwrap(), ..Selection::default() };
    let twins = read(feed.path(), &selection, TODAY).unwrap();
    let names: Vec<_> = twins.stops.iter().map(|stop| &stop.labels["name"]).collect();
    assert_eq!(names, ["Torvet, \"nord\"", "Søndertorv", "Two lines"]);
}

#[test]
fn routes_are_selected_by_agency_and_type() {
    let midttrafik = Selection { agency: Some("Midttrafik".to_owned()), ..Selection::default() };
    let unnamed = directory(&[("routes.txt", "route_id,route_short_name\nr4,4\n")]);
    assert_is_the_plain_feed(&read(unnamed.path(), &midttrafik, TODAY).unwrap());
    let two = directory(&[
        ("agency.txt", "agency_id,agency_name,agency_timezone\nm,Midttrafik,Europe/Copenhagen\nd,DSB,UTC\n"),
        ("routes.txt", "route_id,agency_id,route_short_name,route_type\nr4,m,4,3\nic,d,IC,2\n"),
        ("trips.txt", "route_id,service_id,trip_id\nr4,w,t1\nic,w,t2\n"),
        ("stop_times.txt", &format!("{TIMES}\nt1,7:00:00,,a,1\nt2,broken,,,\nt1,7:10:00,,b,2\n")),
    ]);
    for selection in [midttrafik, Selection { route_type: vec![3, 700], ..Selection::default() }] {
        assert_eq!(texts(&read(two.path(), &selection, TODAY).unwrap(), "line"), ["4"]);
    }
}

#[test]
fn exceptions_of_the_calendar_count() {
    let exceptions = "service_id,date,exception_type\nw,20261224,2\nw,20261226,1\n";
    assert_eq!(texts(&with(&[("calendar_dates.txt", exceptions)]).unwrap(), "operatingDays"), ["111011"]);
    let alone = with(&[("calendar_dates.txt", exceptions), ("calendar.txt", "")]).unwrap();
    assert_eq!((alone.period.first, texts(&alone, "operatingDays")), (date(2026, 12, 26), vec!["1"]));
}

#[test]
fn a_calendar_of_many_years_begins_now_and_reports_where_it_is_cut() {
    let twins = with(&[("calendar.txt", &format!("{WEEK}\nw,1,1,0,0,0,0,0,20200101,99991231\n"))]).unwrap();
    let days = texts(&twins, "operatingDays")[0];
    assert_eq!((twins.period.first, &days[..8], days.len()), (date(2026, 12, 22), "10000011", 1_200));
    assert!(twins.remarks.sentences()[0].starts_with("a timetable holds 1200 days"));
}

#[test]
fn a_feed_begins_no_earlier_than_its_publisher_declares() {
    let twins = with(&[("feed_info.txt", "feed_start_date\n20261224\n")]).unwrap();
    assert_eq!(twins.period.first, date(2026, 12, 24));
}

#[test]
fn a_trip_that_is_repeated_begins_as_often_as_it_runs() {
    let twins = with(&[("frequencies.txt", "trip_id,start_time,end_time,headway_secs\nt1,06:00:00,06:20:00,600\n")]);
    assert_eq!(texts(&twins.unwrap(), "trips"), [r#"["t1 06:00:00",21600,"","t1 06:10:00",22200,""]"#]);
}

#[test]
fn boarding_rules_and_destinations_are_kept_for_each_stop() {
    let rows = "t1,7:00:00,,a,1,0,1,\nt1,7:05:00,,b,2,1,1,\nt1,7:09:00,,c,4,1,3,Depot\n";
    let twins =
        with(&[("stop_times.txt", &format!("{TIMES},pickup_type,drop_off_type,stop_headsign\n{rows}"))]).unwrap();
    let found = ["boarding", "headSign", "stopHeadSigns"].map(|attribute| texts(&twins, attribute)[0]);
    assert_eq!(found, ["231", "Park", r#"[4,"Depot"]"#]);
}

#[test]
fn skipped_trips_and_shortened_texts_are_reported() {
    let trips = format!("t1,w,r4,{}\ncall,w,r4,\nbare,w,r4,\nidle,never,r4,\nlong,w,r4,\n", "ø".repeat(200));
    let long: String = (1..400).map(|sequence| format!("long,8:00:00,,a,{sequence},\n")).collect();
    let times = "t1,7:00:00,,a,1,\nt1,7:05:00,,b,2,\ncall,,,,1,zone\nidle,7:00:00,,a,1,\nidle,7:05:00,,c,2,\n";
    let twins = with(&[
        ("calendar_dates.txt", "service_id,date,exception_type\nnever,20200101,2\n"),
        ("trips.txt", &format!("trip_id,service_id,route_id,trip_headsign\n{trips}")),
        ("stop_times.txt", &format!("{TIMES},location_id\n{times}{long}")),
    ])
    .unwrap();
    assert_eq!((twins.trips, twins.stops.len(), texts(&twins, "headSign")[0].len()), (1, 2, 256));
    let expected = [
        "left out: 1 trip on demand (`call`)",
        "left out: 1 trip with no stop times, or only one (`bare`)",
        "left out: 1 trip with no departure on any imported day (`idle`)",
        "left out: 1 trip with too many stops or too long an id for a timetable (`long`)",
        &format!("cut to fit: 1 long text (`{}…`)", "ø".repeat(20)),
    ];
    assert_eq!(twins.remarks.sentences(), expected);
}

#[test]
fn the_length_limits_match_the_timetable_kind() {
    let catalog = Catalog::built_in();
    let named = BYTES_MAX.map(|(attribute, bytes_max)| (attribute.key.name, bytes_max));
    for (attribute, bytes_max) in named.into_iter().chain([("trips", TRIPS_BYTES_MAX)]) {
        let allowed = catalog.kind("timetable").unwrap().attribute_named(attribute).unwrap().bytes_max;
        assert_eq!(allowed as usize, bytes_max, "{attribute}");
    }
}

#[test]
fn a_broken_feed_is_refused_with_file_line_and_cause() {
    let times = |row: &str| ("stop_times.txt", format!("{TIMES}\r\nt1,23:50:00,23:50:00,a,1\r\n\r\n{row}\r\n"));
    let week = |days: &str| ("calendar.txt", format!("{WEEK}\nw,{days},20261221,20261227\n"));
    let file = |name, text: &str| (name, text.to_owned());
    for ((file, text), expected) in [
        (times("t1,24:00:00,24:00:00,z,2"), "stop_times.txt, line 4: there is no stop `z`"),
        (times("t9,24:00:00,24:00:00,b,2"), "stop_times.txt, line 4: there is no trip `t9`"),
        (
            times("t1,midnight,24:00:00,b,2"),
            "line 4: `arrival_time` is `midnight`, which is not a valid time such as 25:10:00",
        ),
        (times("t1,00:10:00,00:10:00,b,2"), "line 4: a time is earlier than the one before it"),
        (times("t1,,,b,2"), "line 4: the first and the last stop of a trip need a time"),
        (times("t1,24:00:00,24:00:00,b,1"), "line 4: the trip has this `stop_sequence` twice"),
        (times("t1,24:00:00,24:00:00,b,2,x"), "line 4: 6 cells for 5 columns"),
        (times("t1,24:00:00,24:00:00,\"b,2"), "line 4: a quote is never closed"),
        (file("stops.txt", "stop_id,stop_name\na,\"One\nb,\"Two\"\n"), "line 2: a quote is never closed"),
        (
            file("stops.txt", "stop_id,stop_lat\na,north\n"),
            "`stop_lat` is `north`, which is not a valid number of degrees",
        ),
        (file("stops.txt", "stop_id,stop_name\na,\"One\nb,\"Two\n"), "line 2: a quote is never closed"),
        (file("stops.txt", "stop_id,stop_name,stop_desc\na, \"One, north\",\n"), "line 2: there is a space before"),
        (file("stops.txt", "s\0t\0o\0p\0"), "--encoding utf-16le"),
        (file("stops.txt", "stop_id,stop_name\na,One\na,Two\n"), "stops.txt, line 3: stop `a` is there twice"),
        (file("trips.txt", "route_id,service_id\nr4,w\n"), "trips.txt, line 2: there is no column `trip_id`"),
        (file("trips.txt", "route_id,service_id,trip_id\nr4,x,t1\n"), "trips.txt, line 2: there is no service `x`"),
        (file("agency.txt", "agency_name\n"), "agency.txt: has no agency"),
        (file("calendar.txt", "service_id\n"), "calendar.txt: neither it nor calendar_dates.txt has a day"),
        (file("calendar.txt", "service_id,start_date,end_date\nw,20260101,20270101\n"), "there is no column `monday`"),
        (week("yes,1,1,1,1,0,0"), "calendar.txt, line 2: `monday` is `yes`, which is not a valid flag (0 or 1)"),
        (week("0,0,0,0,0,0,0"), "the feed has no usable trip"),
        (file("stop_times.txt", ""), "no usable trip, so nothing was changed\n  left out: 1 trip with no stop times"),
    ] {
        let refused = with(&[(file, &text)]).err().expect(expected).to_string();
        assert!(refused.contains(expected), "{refused}");
    }
    let no_archive = read(&directory(&[]).path().join("stops.txt"), &Selection::default(), TODAY).err().unwrap();
    assert!(no_archive.to_string().contains("stops.txt: GTFS archive: "), "{no_archive}");
}

#[test]
fn trips_with_the_same_times_are_one_record() {
    let time =
        |trip: &str, hour: u32, minute: u32| format!("{trip},{hour}:{minute}:00,,b,2\n{trip},{hour}:00:00,,a,1\n");
    let times = format!("{TIMES}\n{}{}{}", time("t1", 7, 10), time("t2", 8, 10), time("t3", 9, 12));
    let trips = "route_id,service_id,trip_id\nr4,w,t1\nr4,w,t2\nr4,w,t3\n";
    let twins = with(&[("trips.txt", trips), ("stop_times.txt", &times)]).unwrap();
    assert_eq!(texts(&twins, "trips"), [r#"["t1",25200,"","t2",28800,""]"#, r#"["t3",32400,""]"#]);
    assert_eq!(texts(&twins, "arrivalTimes"), ["[0,600]", "[0,720]"]);
}

#[test]
fn stops_whose_ids_differ_have_names_that_differ() {
    let ids = ["stop:1", "stop-1", "stop_1", "STOP-1", "—", "ø", &"long".repeat(30), &"long".repeat(31)];
    let times: String = (1..).zip(ids).map(|(sequence, id)| format!("t1,7:00:00,,{id},{sequence}\n")).collect();
    let stops = format!("stop_id\n{}\n", ids.join("\n"));
    let twins = with(&[("stops.txt", &stops), ("stop_times.txt", &format!("{TIMES}\n{times}"))]).unwrap();
    assert_eq!(twins.stops.iter().map(|stop| &stop.name).collect::<BTreeSet<_>>().len(), ids.len());
}
