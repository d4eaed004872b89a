//! Two lines that meet, with a bus on each.

use kvarter_cluster::Timestamp;

use super::*;
use crate::service::trial::WholeCityTrial;

/// Monday, 2026-06-01, 10:00 UTC.
const TEN_S: i64 = 1_780_308_000;
const MINUTE_S: i64 = 60;

struct Town {
    city: WholeCityTrial<PublicTransport>,
}

impl Town {
    /// Line 1 serves a/1, a/2, a/3 and a/4, line 2 b/1, a/3 and b/3. Stops are two minutes apart. Each line has a trip
    /// at ten and one at noon, by the same bus.
    fn new() -> Self {
        let mut city = WholeCityTrial::new();
        for (line, stops) in [("1", vec!["a/1", "a/2", "a/3", "a/4"]), ("2", vec!["b/1", "a/3", "b/3"])] {
            let name = format!("a/line-{line}");
            city.say(&name, TIMETABLE, &[]);
            let count = i64::try_from(stops.len()).unwrap();
            let times = json!((0..count).map(|place| place * 2 * MINUTE_S).collect::<Vec<_>>()).to_string();
            let trips = json!([format!("{line}-ten"), 36_000, line, format!("{line}-noon"), 43_200, line]);
            for (attribute, text) in [
                ("line", line.to_owned()),
                ("headSign", "Harbour".to_owned()),
                ("stops", json!(stops).to_string()),
                ("stopSequences", json!((1..=count).collect::<Vec<_>>()).to_string()),
                ("arrivalTimes", times.clone()),
                ("departureTimes", times),
                ("trips", trips.to_string()),
                ("firstDay", "2026-05-31".to_owned()),
                ("operatingDays", "0111110".to_owned()),
                ("timezone", "UTC".to_owned()),
            ] {
                city.write(&name, attribute, &Value::Text(text.into()));
            }
            let occupancy = if line == "1" { 0.2 } else { 0.5 };
            city.say(&format!("a/bus-{line}"), BUS, &[("occupancy", occupancy)]);
        }
        ["a/1", "a/2", "a/3", "a/4", "b/1", "b/3"].iter().for_each(|stop| city.say(stop, STOP, &[]));
        Self { city }
    }

    /// A bus reports, this many seconds after ten.
    fn report(&mut self, line: &str, trip: &str, stop: i64, status: &str, after_s: i64) {
        let (device, trip) = (format!("a/bus-{line}"), format!("{line}-{trip}"));
        let observed = Timestamp((TEN_S + after_s) * 1_000_000);
        let values =
            [(TRIP, ValueRef::Text(&trip)), (SEQUENCE, ValueRef::Integer(stop)), (STATUS, ValueRef::Text(status))];
        for (attribute, value) in values {
            self.city.service.hear(&CityHeard { device: &device, attribute, value, observed });
        }
    }

    /// A bus drives its trip at ten with this time between stops.
    fn drive(&mut self, run_s: i64) {
        self.report("1", "ten", 1, "STOPPED_AT", 0);
        for stop in 2..=4 {
            let left_s = (stop - 2) * (run_s + 14);
            self.report("1", "ten", stop, "IN_TRANSIT_TO", left_s + 1);
            self.report("1", "ten", stop, "STOPPED_AT", left_s + 1 + run_s);
        }
    }

    /// Seconds after ten at which a stop expects a trip.
    fn expected_s(&mut self, stop: &str, trip: &str) -> Option<i64> {
        self.city.tick();
        assert_eq!(self.city.refused(), [] as [&str; 0]);
        let shown: Vec<serde_json::Value> = serde_json::from_str(self.city.texts.get(stop)?).unwrap();
        let shown = shown.chunks(4).find(|shown| shown[2] == trip)?;
        Some(shown[3].as_i64().unwrap() - TEN_S)
    }

    /// Seconds after ten at which a bus may leave the stops of its trip.
    fn departures_s(&mut self, bus: &str) -> Vec<i64> {
        self.city.tick();
        let list: Vec<serde_json::Value> = serde_json::from_str(&self.city.texts[bus]).unwrap();
        list.iter().filter_map(|time| Some(time.as_i64()? - TEN_S)).collect()
    }
}

#[test]
fn a_late_bus_is_expected_late_at_all_stops_ahead() {
    let mut town = Town::new();
    town.report("1", "ten", 2, "IN_TRANSIT_TO", 5 * MINUTE_S);
    let expected = ["a/2", "a/3", "a/4"].map(|stop| town.expected_s(stop, "1-ten").unwrap() / MINUTE_S);
    assert_eq!(expected, [6, 8, 10]);
    assert_eq!(town.expected_s("a/1", "1-ten"), None, "it has left");
}

#[test]
fn running_times_are_learnt_from_the_buses_before() {
    let mut town = Town::new();
    town.drive(200);
    town.city.tick();
    town.drive(200);
    town.city.tick();
    town.report("1", "ten", 2, "IN_TRANSIT_TO", 1_000);
    let expected_s = town.expected_s("a/4", "1-ten").unwrap();
    assert!((1_600..1_650).contains(&expected_s), "{expected_s}, not as in the timetable");
}

#[test]
fn the_next_trip_of_a_bus_begins_on_time_or_after_the_one_before() {
    let mut town = Town::new();
    town.report("1", "ten", 4, "STOPPED_AT", 6_900);
    assert_eq!(town.expected_s("a/2", "1-noon").unwrap() / MINUTE_S, 121, "on time");
    town.report("1", "ten", 3, "IN_TRANSIT_TO", 7_300);
    let late_s = town.expected_s("a/2", "1-noon").unwrap();
    assert!(late_s > 7_300 + 5 * MINUTE_S, "{late_s}");
}

#[test]
fn a_bus_that_drives_to_its_first_stop_begins_on_time() {
    let mut town = Town::new();
    town.report("1", "ten", 1, "IN_TRANSIT_TO", -90);
    assert_eq!(town.expected_s("a/2", "1-ten").unwrap() / MINUTE_S, 1);
}

#[test]
fn no_bus_may_leave_a_stop_before_its_time() {
    let mut town = Town::new();
    town.report("1", "ten", 2, "STOPPED_AT", 40);
    assert_eq!(town.departures_s("a/bus-1"), [0, 120, 240, 360]);
}

#[test]
fn a_bus_waits_for_another_one_if_those_who_change_gain_more() {
    let mut town = Town::new();
    // Line 1 is on time at a/3, and line 2 a minute later; the next bus would come after an hour.
    town.report("1", "ten", 3, "IN_TRANSIT_TO", 130);
    town.report("2", "ten", 2, "IN_TRANSIT_TO", 190);
    let waits_s = town.departures_s("a/bus-1")[2] - 240;
    assert!((60..=180).contains(&waits_s), "{waits_s}");
    assert_eq!(town.city.figure("heldBuses"), Some(1.0));
    // Nobody waits for seven minutes.
    let mut town = Town::new();
    town.report("1", "ten", 3, "STOPPED_AT", 230);
    town.report("2", "ten", 2, "IN_TRANSIT_TO", 500);
    assert_eq!(town.departures_s("a/bus-1")[2], 240);
}

#[test]
fn a_bus_without_a_known_trip_is_counted() {
    let mut town = Town::new();
    town.report("1", "eleven", 2, "STOPPED_AT", 40);
    town.city.tick();
    assert_eq!((town.city.figure("unknownTrips"), town.city.figure("buses")), (Some(1.0), Some(0.0)));
}
