//! Two lines that meet, with a bus on each.

use kvarter_control::STATE_BYTES_MAX;
use kvarter_control::Time;
use kvarter_control::kinds::bus::CurrentStatus::{InTransitTo, StoppedAt};
use kvarter_control::kinds::bus::{OCCUPANCY, TRACKED_ONLY};
use kvarter_control::kinds::{bus_stop, timetable as record};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::MINUTE_S;
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::*;

/// Monday, 2026-06-01, 10:00 UTC.
const TEN_S: i64 = 1_780_308_000;

struct Town {
    city: Harness,
}

/// Its stops are two minutes apart, and its trips run from Monday to Friday.
pub(crate) fn add_timetable(city: &mut Harness, name: &str, line: &str, stops: &[impl Serialize], trips: &Json) {
    city.register::<kinds::Timetable>(name, None);
    let count = i64::try_from(stops.len()).unwrap();
    let times = json!((0..count).map(|place| place * 2 * MINUTE_S).collect::<Vec<_>>()).to_string();
    for (attribute, text) in [
        (record::LINE, line.to_owned()),
        (record::HEAD_SIGN, "Harbour".to_owned()),
        (record::STOPS, json!(stops).to_string()),
        (record::STOP_SEQUENCES, json!((1..=count).collect::<Vec<_>>()).to_string()),
        (record::ARRIVAL_TIMES, times.clone()),
        (record::DEPARTURE_TIMES, times),
        (record::TRIPS, trips.to_string()),
        (record::FIRST_DAY, "2026-05-31".to_owned()),
        (record::OPERATING_DAYS, "0111110".to_owned()),
        (record::TIMEZONE, "UTC".to_owned()),
    ] {
        city.set(name, attribute, &text);
    }
}

impl Town {
    /// Line 1 serves a/1, a/2, a/3 and a/4, line 2 b/1, a/3 and b/3. Stops are two minutes apart. Each line has a trip
    /// at ten and one at noon, by the same bus.
    fn new() -> Self {
        let mut city = Harness::new::<PublicTransport>();
        city.now = Time(TEN_S * 1_000_000);
        for (line, stops) in [("1", vec!["a/1", "a/2", "a/3", "a/4"]), ("2", vec!["b/1", "a/3", "b/3"])] {
            let trips = json!([format!("{line}-ten"), 36_000, line, format!("{line}-noon"), 43_200, line]);
            add_timetable(&mut city, &format!("a/line-{line}"), line, &stops, &trips);
            let occupancy = if line == "1" { 0.2 } else { 0.5 };
            city.register::<kinds::Bus>(&format!("a/bus-{line}"), None);
            city.report(&format!("a/bus-{line}"), OCCUPANCY, occupancy);
        }
        ["a/1", "a/2", "a/3", "a/4", "b/1", "b/3"].iter().for_each(|stop| city.register::<BusStop>(stop, None));
        Self { city }
    }

    /// A bus reports, this many seconds after ten.
    fn report(&mut self, line: &str, trip: &str, stop: i64, status: CurrentStatus, after_s: i64) {
        self.report_of(&format!("a/bus-{line}"), &format!("{line}-{trip}"), stop, status, after_s);
    }

    fn report_of(&mut self, device: &str, trip: &str, stop: i64, status: CurrentStatus, after_s: i64) {
        self.city.now = Time((TEN_S + after_s) * 1_000_000);
        self.city.report(device, TRIP_ID, trip);
        self.city.report(device, CURRENT_STOP_SEQUENCE, stop);
        self.city.report(device, CURRENT_STATUS, status);
    }

    fn arrivals(&self, stop: &str) -> Option<&str> {
        self.city.ordered(stop, bus_stop::ARRIVALS)
    }

    fn service(&mut self) -> &mut PublicTransport {
        self.city.service()
    }

    /// A bus drives its trip at ten with this time between stops.
    fn drive(&mut self, run_s: i64) {
        self.report("1", "ten", 1, StoppedAt, 0);
        for stop in 2..=4 {
            let left_s = (stop - 2) * (run_s + 14);
            self.report("1", "ten", stop, InTransitTo, left_s + 1);
            self.report("1", "ten", stop, StoppedAt, left_s + 1 + run_s);
        }
    }

    /// Seconds after ten at which a stop expects a trip.
    fn expected_s(&mut self, stop: &str, trip: &str) -> Option<i64> {
        self.city.run();
        let shown: Vec<serde_json::Value> = serde_json::from_str(self.arrivals(stop)?).unwrap();
        let shown = shown.chunks(4).find(|shown| shown[2] == trip)?;
        Some(shown[3].as_i64().unwrap() - TEN_S)
    }

    /// Seconds after ten at which a bus may leave the stops of its trip.
    fn departures_s(&mut self, bus: &str) -> Vec<i64> {
        self.city.run();
        let list: Vec<serde_json::Value> = serde_json::from_str(self.city.ordered(bus, DEPARTURES).unwrap()).unwrap();
        list.iter().filter_map(|time| Some(time.as_i64()? - TEN_S)).collect()
    }
}

#[test]
fn a_late_bus_is_expected_late_at_all_stops_ahead() {
    let mut town = Town::new();
    town.report("1", "ten", 2, InTransitTo, 5 * MINUTE_S);
    let expected = ["a/2", "a/3", "a/4"].map(|stop| town.expected_s(stop, "1-ten").unwrap() / MINUTE_S);
    assert_eq!(expected, [6, 8, 10]);
    assert_eq!(town.expected_s("a/1", "1-ten"), None, "it has left");
}

#[test]
fn no_stop_announces_a_cancelled_trip_or_a_bus_that_skips_it() {
    for (omission, announced) in [("3", [true, false, true]), ("cancelled", [false; 3])] {
        let mut town = Town::new();
        town.city.register::<kinds::BusLine>("a/bus-line-1", None);
        town.city.report("a/bus-line-1", bus_line::CANCELLATIONS, &json!(["1-ten", TEN_S, omission]).to_string());
        town.report("1", "ten", 2, InTransitTo, MINUTE_S);
        assert_eq!(["a/2", "a/3", "a/4"].map(|stop| town.expected_s(stop, "1-ten").is_some()), announced);
    }
}

#[test]
fn a_bus_that_is_first_seen_between_stops_is_not_taken_to_have_just_left() {
    let mut town = Town::new();
    town.report("1", "ten", 2, InTransitTo, 90);
    assert_eq!(town.expected_s("a/2", "1-ten"), Some(2 * MINUTE_S));
    town.report("1", "ten", 2, StoppedAt, 2 * MINUTE_S);
    town.city.run();
    assert!(town.service().stretches.is_empty(), "half a minute is not the running time");
}

#[test]
fn a_bus_that_is_first_seen_between_stops_has_the_delay_that_it_reports() {
    for seen_s in [90, 150] {
        let mut town = Town::new();
        town.report("1", "ten", 2, InTransitTo, seen_s);
        town.city.report("a/bus-1", kinds::bus::DELAY, MINUTE_S);
        assert_eq!(town.expected_s("a/2", "1-ten"), Some(3 * MINUTE_S));
    }
}

#[test]
fn a_bus_that_is_seen_again_after_an_outage_is_not_taken_to_have_just_left() {
    let mut town = Town::new();
    town.report("1", "ten", 1, StoppedAt, 0);
    town.report("1", "ten", 2, InTransitTo, 10);
    town.report("1", "ten", 2, InTransitTo, 20);
    town.report("1", "ten", 3, InTransitTo, 220);
    assert_eq!(town.expected_s("a/3", "1-ten"), Some(4 * MINUTE_S));
    assert!(town.service().stretches.is_empty(), "the outage is not a running time");
}

#[test]
fn running_times_are_learnt_from_the_buses_before() {
    let mut town = Town::new();
    for _ in 0..8 {
        town.drive(200);
        town.city.run();
    }
    town.report("1", "ten", 2, InTransitTo, 1_000);
    let expected_s = town.expected_s("a/4", "1-ten").unwrap();
    assert!((1_600..1_650).contains(&expected_s), "{expected_s}, not as in the timetable");
}

/// Eight buses follow each other along 20 stops, which are planned two minutes apart and take `stretch_s`. Each reports
/// every `interval_s`, and as standing for the last `stand_s` of a stretch. Returns how much too late a ninth bus, which
/// has just left the first stop, is expected at the eleventh.
fn error_after_learning_s(stretch_s: i64, stand_s: i64, interval_s: i64) -> i64 {
    const HEADWAY_S: i64 = 50 * MINUTE_S;
    let mut town = Town::new();
    let stops: Vec<String> = (1..=20).map(|number| format!("c/{number}")).collect();
    stops.iter().for_each(|stop| town.city.register::<BusStop>(stop, None));
    let trips = (0..=8).flat_map(|trip| [json!(format!("c-{trip}")), json!(36_000 + trip * HEADWAY_S), json!("")]);
    add_timetable(&mut town.city, "c/line", "c", &stops, &trips.collect());
    for trip in 0..8 {
        // Each bus reports at other places.
        let first_s = trip * interval_s / 8;
        for driven_s in (first_s..19 * stretch_s).step_by(usize::try_from(interval_s).unwrap()) {
            let status = if driven_s % stretch_s < stretch_s - stand_s { InTransitTo } else { StoppedAt };
            let at_s = trip * HEADWAY_S + driven_s;
            town.report_of("a/bus-1", &format!("c-{trip}"), 2 + driven_s / stretch_s, status, at_s);
        }
        town.city.run();
    }
    let start_s = 8 * HEADWAY_S;
    town.report_of("a/bus-1", "c-8", 1, StoppedAt, start_s);
    town.expected_s("c/11", "c-8").unwrap() - (start_s + 10 * stretch_s - stand_s)
}

#[test]
fn predictions_are_not_early_if_a_feed_reports_buses_near_a_stop_as_standing() {
    for (stretch_s, stand_s) in [(120, 100), (110, 60), (140, 140)] {
        let error_s = error_after_learning_s(stretch_s, stand_s, 30);
        assert!(error_s.abs() < 40, "{error_s} s with stands of {stand_s} in {stretch_s} s");
    }
}

#[test]
fn buses_that_pass_several_stops_between_two_reports_are_learnt_from() {
    let error_s = error_after_learning_s(80, 10, 170);
    assert!(error_s.abs() < 60, "{error_s} s; the timetable is 400 s off");
}

#[test]
fn waiting_for_the_desired_departure_is_not_learnt_as_a_stand() {
    let mut town = Town::new();
    town.city.report("a/bus-1", DEPARTURES, &json!(["1-ten", TEN_S]).to_string());
    town.report("1", "ten", 1, StoppedAt, -10);
    town.report("1", "ten", 2, InTransitTo, 0);
    town.report("1", "ten", 2, StoppedAt, 30);
    town.report("1", "ten", 3, InTransitTo, 120);
    town.city.run();
    let stretch = stretch::Stretch::unpack(*town.service().stretches.values().next().unwrap());
    assert!(stretch.stand_s < 15.0, "{stretch:?}");
}

#[test]
fn a_long_stand_of_a_bus_that_can_be_told_to_wait_hardly_delays_the_next_bus() {
    let expected_s = |stand_s: i64| {
        let mut town = Town::new();
        town.city.report("a/bus-1", DEPARTURES, &json!(["1-ten", TEN_S]).to_string());
        for _ in 0..20 {
            town.drive(200);
            town.city.run();
        }
        town.report("1", "ten", 1, StoppedAt, 0);
        town.report("1", "ten", 2, InTransitTo, 1);
        town.report("1", "ten", 2, StoppedAt, 201);
        town.report("1", "ten", 3, InTransitTo, 201 + stand_s);
        town.city.run();
        town.report("1", "ten", 2, InTransitTo, 500);
        town.expected_s("a/3", "1-ten").unwrap()
    };
    let later_s = expected_s(114) - expected_s(14);
    assert!((1..15).contains(&later_s), "{later_s} s after a wait of 100 s");
}

#[test]
fn a_breakdown_hardly_delays_the_prediction_for_the_next_bus() {
    let mut town = Town::new();
    town.report("1", "ten", 1, StoppedAt, -10);
    town.report("1", "ten", 2, InTransitTo, 0);
    town.report("1", "ten", 3, InTransitTo, 25 * MINUTE_S);
    town.report("1", "noon", 1, StoppedAt, 120 * MINUTE_S);
    let late_s = town.expected_s("a/2", "1-noon").unwrap() - 122 * MINUTE_S;
    assert!((1..2 * MINUTE_S).contains(&late_s), "{late_s}");
}

#[test]
fn the_next_trip_of_a_bus_begins_on_time_or_after_the_one_before() {
    let mut town = Town::new();
    town.report("1", "ten", 4, StoppedAt, 6_900);
    assert_eq!(town.expected_s("a/2", "1-noon").unwrap() / MINUTE_S, 121, "on time");
    town.report("1", "ten", 3, InTransitTo, 7_300);
    let late_s = town.expected_s("a/2", "1-noon").unwrap();
    assert!(late_s > 7_300 + 5 * MINUTE_S, "{late_s}");
}

#[test]
fn a_bus_that_drives_to_its_first_stop_begins_on_time() {
    let mut town = Town::new();
    town.report("1", "ten", 1, InTransitTo, -90);
    assert_eq!(town.expected_s("a/2", "1-ten").unwrap() / MINUTE_S, 1);
}

#[test]
fn no_bus_may_leave_a_stop_before_its_time() {
    let mut town = Town::new();
    town.report("1", "ten", 2, StoppedAt, 40);
    assert_eq!(town.departures_s("a/bus-1"), [0, 120, 240, 360]);
}

#[test]
fn a_bus_waits_for_a_connection_if_transferring_passengers_gain_more_than_others_lose() {
    let mut town = Town::new();
    // Line 1 is on time at a/3, and line 2 a minute later; the next bus would come after an hour.
    town.report("1", "ten", 3, InTransitTo, 130);
    town.report("2", "ten", 2, InTransitTo, 190);
    let waits_s = town.departures_s("a/bus-1")[2] - 240;
    assert!((60..=180).contains(&waits_s), "{waits_s}");
    assert_eq!(town.city.metric(public_transport::HELD_BUSES), Some(1));
    let reason = town.city.reason("a/bus-1");
    assert!(reason.starts_with("Waits at 3 until 12:0") && reason.contains("from line 2"), "{reason}");
    assert!(town.city.reason("a/bus-2").starts_with("Leaves each stop of line 2"));
    // Nobody waits for seven minutes.
    let mut town = Town::new();
    town.report("1", "ten", 3, StoppedAt, 230);
    town.report("2", "ten", 2, InTransitTo, 500);
    assert_eq!(town.departures_s("a/bus-1")[2], 240);
}

#[test]
fn only_the_last_bus_of_the_timetable_waits_for_more_than_three_minutes() {
    let wait_s = |trips: Json, feeder_leaves_s: i64| {
        let mut town = Town::new();
        town.city.set("a/line-1", record::TRIPS, &trips.to_string());
        town.city.report("a/bus-1", OCCUPANCY, 0.05);
        town.report("1", "ten", 3, StoppedAt, 230);
        town.report("2", "ten", 2, InTransitTo, feeder_leaves_s);
        town.departures_s("a/bus-1")[2] - 240
    };
    let last = json!(["1-ten", 36_000, ""]);
    assert!((181..=600).contains(&wait_s(last, 400)));
    let with_noon = json!(["1-ten", 36_000, "", "1-noon", 43_200, ""]);
    assert_eq!(wait_s(with_noon.clone(), 400), 0);
    assert!((60..=180).contains(&wait_s(with_noon, 235)));
    let with_close_follower = json!(["1-ten", 36_000, "", "1-next", 36_300, ""]);
    assert_eq!(wait_s(with_close_follower, 235), 0, "the next bus comes in five minutes");
}

#[test]
fn a_bus_that_is_only_tracked_gets_no_departures_and_is_not_expected_to_wait() {
    let mut town = Town::new();
    town.report("1", "ten", 3, InTransitTo, 130);
    town.report("2", "ten", 2, InTransitTo, 190);
    assert!(town.expected_s("a/4", "1-ten").unwrap() > 400, "it waits for line 2");
    town.city.report("a/bus-1", TRACKED_ONLY, true);
    assert!(town.expected_s("a/4", "1-ten").unwrap() < 360);
    assert_eq!(town.city.ordered("a/bus-1", DEPARTURES), None);
    assert_eq!(town.city.metric(public_transport::HELD_BUSES), Some(0));
    assert!(town.city.reason("a/bus-1").starts_with("Is predicted but not held"));
}

#[test]
fn a_bus_without_a_known_trip_is_counted() {
    let mut town = Town::new();
    town.report("1", "eleven", 2, StoppedAt, 40);
    town.city.run();
    assert_eq!(town.city.metric(public_transport::UNKNOWN_TRIPS), Some(1));
    assert_eq!(town.city.metric(public_transport::BUSES), Some(0));
}

#[test]
fn two_operators_may_have_the_same_trip_id() {
    let mut town = Town::new();
    add_timetable(&mut town.city, "b/line-9", "9", &["b/1", "b/3"], &json!(["1-ten", 36_000, ""]));
    ["b/bus", "c/bus"].into_iter().for_each(|bus| town.city.register::<kinds::Bus>(bus, None));
    town.report_of("b/bus", "1-ten", 1, StoppedAt, 0);
    assert!(town.expected_s("b/3", "1-ten").is_some() && town.expected_s("a/2", "1-ten").is_none());
    town.report("1", "ten", 1, StoppedAt, 0);
    assert!(town.expected_s("a/2", "1-ten").is_some() && town.city.decisions.problems.is_empty());

    town.report_of("c/bus", "1-ten", 1, StoppedAt, 0);
    town.city.run();
    assert!(town.city.problem().starts_with("several districts have the trip of c/bus"), "{}", town.city.problem());
    town.city.label("c/bus", DISTRICT_LABEL, "b");
    town.city.run();
    assert_eq!((town.city.metric(public_transport::BUSES), town.city.decisions.problems.len()), (Some(3), 0));
}

#[test]
fn trips_whose_ids_have_one_crc32_are_different() {
    let mut town = Town::new();
    add_timetable(&mut town.city, "a/line-8", "8", &["a/1", "a/2"], &json!(["plumless", 36_000, ""]));
    add_timetable(&mut town.city, "a/line-9", "9", &["b/1", "b/3"], &json!(["buckeroo", 36_000, ""]));
    town.report_of("a/bus-1", "plumless", 1, StoppedAt, 0);
    assert!(town.expected_s("a/2", "plumless").is_some() && town.arrivals("b/3").is_none());
}

#[test]
fn a_trip_id_of_two_seasons_means_the_trip_of_the_day() {
    let mut town = Town::new();
    add_timetable(&mut town.city, "a/summer", "1", &["b/1", "b/3"], &json!(["1-ten", 36_000, ""]));
    town.city.set("a/summer", record::FIRST_DAY, "2026-06-07");
    town.report("1", "ten", 1, StoppedAt, 0);
    assert!(town.expected_s("a/2", "1-ten").is_some() && town.expected_s("b/3", "1-ten").is_none());
    town.report("1", "ten", 1, StoppedAt, 7 * 24 * 60 * MINUTE_S);
    assert!(town.expected_s("b/3", "1-ten").is_some());
}

#[test]
fn the_id_of_a_repeated_trip_finds_the_nearest_departure_and_keeps_it() {
    let mut town = Town::new();
    let trips = json!(["f 10:00:00", 36_000, "", "f 10:10:00", 36_600, "", "f 10:20:00", 37_200, ""]);
    add_timetable(&mut town.city, "a/line-f", "f", &["a/1", "a/2", "a/3"], &trips);
    town.report_of("a/bus-1", "f", 1, StoppedAt, 540);
    assert_eq!(town.departures_s("a/bus-1"), [600, 720, 840]);
    assert!(town.expected_s("a/2", "f").is_some());
    town.report_of("a/bus-1", "f", 2, InTransitTo, 610);
    town.city.run();
    town.report_of("a/bus-1", "f", 2, StoppedAt, 1_200);
    assert_eq!(town.departures_s("a/bus-1")[0], 600, "it is late, and not early for the next departure");
    town.report_of("a/bus-1", "f", 1, StoppedAt, 1_300);
    assert_eq!(town.departures_s("a/bus-1")[0], 1_200);
    town.report_of("a/bus-1", "f 10:00:00", 1, StoppedAt, 1_310);
    assert_eq!(town.departures_s("a/bus-1")[0], 0);
}

#[test]
fn a_stop_shows_its_own_destination_and_no_bus_that_passes() {
    let mut town = Town::new();
    town.city.set("a/line-1", record::BOARDING, "0301");
    town.city.set("a/line-1", record::STOP_HEAD_SIGNS, r#"[4,"Depot"]"#);
    town.report("1", "ten", 1, StoppedAt, 0);
    assert_eq!(town.expected_s("a/2", "1-ten"), None);
    assert!(town.arrivals("a/3").unwrap().contains("Harbour") && town.arrivals("a/4").unwrap().contains("Depot"));
}

#[test]
fn no_bus_waits_where_nobody_can_change() {
    for (line, boarding) in [("a/line-1", "0010"), ("a/line-2", "020")] {
        let mut town = Town::new();
        town.city.set(line, record::BOARDING, boarding);
        town.report("1", "ten", 3, InTransitTo, 130);
        town.report("2", "ten", 2, InTransitTo, 190);
        assert_eq!(town.departures_s("a/bus-1")[2], 240, "{line}");
    }
}

#[test]
fn a_stop_with_long_destinations_shows_the_arrivals_that_fit() {
    let mut town = Town::new();
    town.city.set("a/line-1", record::HEAD_SIGN, &"x".repeat(256));
    for number in 0..20 {
        town.city.register::<kinds::Bus>(&format!("a/extra-{number}"), None);
        town.report_of(&format!("a/extra-{number}"), "1-ten", 1, StoppedAt, 0);
    }
    assert!(town.expected_s("a/2", "1-ten").is_some());
}

#[test]
fn an_incomplete_timetable_is_a_problem() {
    let mut town = Town::new();
    town.city.set("a/line-2", record::ARRIVAL_TIMES, "[0]");
    town.city.run();
    assert_eq!(town.city.decisions.problems, ["it cannot use incomplete timetables, such as a/line-2 (1 in all)"]);
}

#[test]
fn a_state_at_its_limits_fits_and_is_reported_as_a_problem() {
    let mut town = Town::new();
    let stops: Vec<String> = (0..=STRETCHES_MAX).map(|number| format!("z/{number}")).collect();
    add_timetable(&mut town.city, "z/long", "z", &stops, &json!([]));
    let keys = stops.windows(2).map(|pair| crc32fast::hash(pair.join(" ").as_bytes()));
    town.service().stretches = keys.map(|key| (key, u64::MAX)).collect();
    for number in 0..=BUSES_MAX {
        town.city.register::<kinds::Bus>(&format!("z/bus-{number}"), None);
        town.report_of(&format!("z/bus-{number}"), "unknown", 1_000, StoppedAt, 0);
    }
    town.service().buses.values_mut().for_each(|bus| bus.start_s = 1);
    town.city.run();
    assert!(town.service().encoded_len() < STATE_BYTES_MAX - 20_000);
    let stretches = "it learns the running times of only 20000 of 20005 stretches between stops";
    assert_eq!(town.city.decisions.problems, [stretches, "it follows only 4000 of 4003 buses"]);

    // Silent buses and stretches of expired timetables are evicted.
    town.city.set("z/long", record::STATUS, record::Status::Expired);
    town.report_of("z/bus-0", "unknown", 1_000, StoppedAt, SILENT_MAX_S + 1);
    town.city.run();
    assert_eq!((town.service().buses.len(), town.service().stretches.len()), (1, 0));
    assert_eq!(town.city.decisions.problems, [] as [&str; 0]);
}

#[test]
fn an_old_state_with_crc32_trip_keys_keeps_its_buses_and_running_times() {
    let fixed = |tag: u8, number: u32| [[tag << 3 | 5].as_slice(), &number.to_le_bytes()].concat();
    let nested = |tag: u8, bytes: Vec<u8>| [vec![tag << 3 | 2, u8::try_from(bytes.len()).unwrap()], bytes].concat();
    let key = |text: &str| fixed(1, crc32fast::hash(text.as_bytes()));
    let now_s = u32::try_from(TEN_S).unwrap();
    // The bus drives to its stop 2, which takes 500 s.
    let bus = [key("1-ten"), vec![2 << 3, 2], fixed(4, now_s), fixed(5, now_s)].concat();
    let stretch = [[2 << 3 | 1].as_slice(), &(5_000_u64 << 48 | 2_000 << 24).to_le_bytes()].concat();
    let state = [nested(1, [key("a/bus-1"), nested(2, bus)].concat()), nested(2, [key("a/1 a/2"), stretch].concat())];
    let mut town = Town::new();
    town.city.report("a/bus-1", TRIP_ID, "1-ten");
    *town.service() = PublicTransport { now_s, ..PublicTransport::decode(&*state.concat()).unwrap() };
    assert_eq!(town.expected_s("a/2", "1-ten"), Some(500 - tour::SEEN_AFTER_S));
}

#[test]
fn a_changed_timetable_counts_from_the_next_decision() {
    let mut town = Town::new();
    town.report("1", "ten", 1, StoppedAt, 0);
    let before_s = town.expected_s("a/2", "1-ten").unwrap();
    town.city.set("a/line-1", record::TRIPS, &json!(["1-ten", 36_300, "1"]).to_string());
    assert_eq!(town.expected_s("a/2", "1-ten"), Some(before_s + 300));
}

#[test]
fn no_arrival_is_shown_once_all_buses_have_been_silent_for_ten_minutes() {
    let mut town = Town::new();
    town.report("1", "ten", 2, InTransitTo, 10);
    assert!(town.expected_s("a/4", "1-ten").is_some());
    for _ in 0..11 {
        town.city.run_after(Duration::from_mins(1));
    }
    assert_eq!(town.arrivals("a/4"), Some("[]"));
    assert!(town.city.fallback().starts_with("a/bus-1: `currentStopSequence` is older than 10 min"));
}

#[test]
fn a_bus_that_keeps_reporting_one_stop_is_not_shown_and_is_named() {
    let mut town = Town::new();
    town.report("1", "ten", 2, InTransitTo, 10);
    town.report("1", "ten", 2, InTransitTo, 20 * MINUTE_S);
    assert!(town.expected_s("a/4", "1-ten").is_some());
    town.report("1", "ten", 2, StoppedAt, 33 * MINUTE_S);
    assert_eq!(town.expected_s("a/4", "1-ten"), None);
    assert!(town.city.fallback().starts_with("a/bus-1 keeps reporting one `currentStopSequence` and is not predicted"));
}
