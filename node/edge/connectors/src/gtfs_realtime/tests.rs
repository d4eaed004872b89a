//! Feeds of buses on small routes, and what the connector makes of them.

use std::collections::BTreeMap;

use kvarter_conventions::Point;
use kvarter_kit::gtfs_realtime::{
    CANCELED, DELETED, DUPLICATED, FeedEntity, FeedHeader, FeedMessage, Position, SCHEDULED, SKIPPED, STOPPED_AT,
    StopTimeUpdate, TripDescriptor, TripUpdate, VehicleDescriptor, VehiclePosition,
};
use kvarter_routing::Pattern;
use serde_json::json;

use super::fleet::{Changes, Fleet};
use super::lines::Lines;
use super::trips::{Route, Stop, Trips};

/// 6 January 2026 at 08:00 in Copenhagen. Other times are seconds after it.
const EIGHT_S: i64 = 1_767_682_800;
const DEGREE_M: f32 = 111_195.0;
/// Metres east and north of each stop.
type Stops = [(f32, f32); 5];
const LOOP: Stops = [(0.0, 0.0), (600.0, 0.0), (600.0, 600.0), (0.0, 600.0), (0.0, 0.0)];
const OUT_AND_BACK: Stops = [(0.0, 0.0), (600.0, 0.0), (1_200.0, 0.0), (600.0, 10.0), (0.0, 10.0)];

struct Operator {
    trips: Trips,
    fleet: Fleet,
}

fn position((east_m, north_m): (f32, f32)) -> Position {
    Position { latitude: north_m / DEGREE_M, longitude: 1.0 + east_m / DEGREE_M, ..Position::default() }
}

fn bus(trip: &str, place: (f32, f32)) -> VehiclePosition {
    let trip = Some(TripDescriptor { trip_id: Some(trip.to_owned()), ..TripDescriptor::default() });
    VehiclePosition { trip, position: Some(position(place)), ..VehiclePosition::default() }
}

impl Operator {
    /// Creates a timetable with one route. Its trips run only on 6 January 2026, with two minutes between stops.
    fn new(stops: Stops) -> Self {
        let record = BTreeMap::from([
            ("line", "2A"),
            ("stops", r#"["a/0","a/1","a/2","a/3","a/4"]"#),
            ("stopSequences", "[0,10,20,30,40]"),
            ("arrivalTimes", "[0,120,240,360,480]"),
            ("departureTimes", "[0,120,240,360,480]"),
            ("trips", r#"["t",28800,"","f 08:00:00",28800,"","f 08:05:00",29100,"","night",88200,""]"#),
            ("firstDay", "2026-01-06"),
            ("operatingDays", "10"),
            ("timezone", "Europe/Copenhagen"),
        ]);
        let (pattern, rows) = Pattern::read("a", |name| record.get(name).copied()).unwrap();
        let stops = stops.map(position).into_iter().enumerate().map(|(index, at)| Stop {
            id: format!("S{index}"),
            place: Point::from_degrees(at.latitude.into(), at.longitude.into()),
        });
        let mut trips = Trips::default();
        trips.add(Route { id: "r".to_owned(), direction: Some(1), pattern, stops: stops.collect() }, rows);
        Self { trips, fleet: Fleet::new(false) }
    }

    fn read(&mut self, at_s: i64, timestamp: Option<i64>, buses: &[VehiclePosition]) -> Changes {
        let entity = buses.iter().map(|bus| FeedEntity { vehicle: Some(bus.clone().into()), ..FeedEntity::default() });
        let header = Some(FeedHeader { timestamp, ..FeedHeader::default() });
        self.fleet.read(&FeedMessage { header, entity: entity.collect() }, &self.trips, EIGHT_S + at_s)
    }

    /// Reads a feed of `buses` and returns one line per resulting message: what the message is about, then the trip,
    /// stop, status and delay.
    fn lines(&mut self, at_s: i64, buses: &[VehiclePosition]) -> Vec<String> {
        let messages = self.read(at_s, None, buses).messages.into_iter();
        let lines = messages.map(|message| {
            let fields = message.observations.iter().flatten().flat_map(|it| it.fields.iter().take(4));
            let values: Vec<_> = fields.map(|field| field.value.clone().unwrap()).collect();
            format!("{} {}", message.origin, json!(values)).replace('"', "")
        });
        lines.collect()
    }

    fn delay_s(&mut self, at_s: i64, place: (f32, f32)) -> f64 {
        let observation = self.read(at_s, None, &[bus("t", place)]).messages.remove(0).observations.remove(0).unwrap();
        observation.fields.into_iter().find(|it| it.name == "delay").unwrap().value.unwrap().as_f64().unwrap()
    }
}

#[test]
fn a_bus_is_followed_round_a_loop_and_out_and_back_however_late_and_wherever_it_is_first_seen() {
    for stops in [LOOP, OUT_AND_BACK] {
        for (late_s, first) in [-30, 0, 200, 480, 1_500].into_iter().flat_map(|it| [(it, 0_u8), (it, 8), (it, 30)]) {
            let mut operator = Operator::new(stops);
            for step in first..48 {
                let from = stops[usize::from(step / 12)];
                let to = stops[usize::from(step / 12) + 1];
                let part = f32::from(step % 12) / 12.0;
                let noise_m = f32::from(step % 5) * 6.0 - 12.0;
                let place = (from.0 + part * (to.0 - from.0) + noise_m, from.1 + part * (to.1 - from.1) - noise_m);
                let delay_s = operator.delay_s(late_s + 10 * i64::from(step), place);
                let is_right = (delay_s - late_s as f64).abs() <= 30.0;
                assert!(
                    is_right || step < first + 4,
                    "{stops:?}, {late_s} s late, step {step} from {first}: {delay_s}"
                );
            }
        }
    }
}

#[test]
fn a_position_says_that_nothing_can_be_sent_to_its_bus() {
    let mut changes = Operator::new(LOOP).read(150, None, &[bus("t", (600.0, 0.0))]);
    let observation = changes.messages.remove(0).observations.remove(0).unwrap();
    let field = observation.fields.into_iter().find(|it| it.name == "trackedOnly").unwrap();
    assert_eq!(field.value.unwrap(), json!(true));
}

#[test]
fn a_bus_that_drives_along_the_route_to_its_first_stop_has_not_begun_its_trip() {
    let mut operator = Operator::new(LOOP);
    assert_eq!(operator.lines(-200, &[bus("t", (600.0, 0.0))]), ["unnamed-bus-1 [t,0,IN_TRANSIT_TO,0.0]"]);
    for minute in 0..12_u8 {
        let delay_s = operator.delay_s(60 * i64::from(minute), (f32::from(minute), 0.0));
        assert_eq!(delay_s, 60.0 * f64::from(minute), "nor has it ended while it waits there");
    }
}

#[test]
fn the_twin_of_a_vehicle_without_an_id_is_used_again_for_a_trip_after_midnight() {
    let mut operator = Operator::new(LOOP);
    assert_eq!(operator.lines(150, &[bus("t", (600.0, 0.0))]), ["unnamed-bus-1 [t,10,STOPPED_AT,30.0]"]);
    assert!(operator.lines(160, &[]).is_empty(), "one answer may lack it");
    assert_eq!(operator.lines(220, &[]), ["unnamed-bus-1 []"]);
    let night = [bus("night", (300.0, 0.0))];
    assert_eq!(operator.lines(59_500, &night), ["unnamed-bus-1 [night,10,IN_TRANSIT_TO,40.0]"]);
    assert_eq!(Operator::new(LOOP).lines(59_500 + 86_400, &night), ["trips out of their time []"]);
}

#[test]
fn buses_on_a_repeated_trip_keep_their_twins_and_departures_in_any_order() {
    let mut operator = Operator::new(LOOP);
    operator.lines(370, &[bus("f", (0.0, 600.0)), bus("f", (300.0, 0.0))]);
    assert_eq!(
        operator.lines(390, &[bus("f", (400.0, 0.0)), bus("f", (0.0, 500.0))]),
        ["unnamed-bus-2 [f 08:05:00,10,IN_TRANSIT_TO,10.0]", "unnamed-bus-1 [f 08:00:00,40,IN_TRANSIT_TO,10.0]"]
    );
}

#[test]
fn the_stated_stop_and_departure_take_precedence_over_the_position() {
    let mut stated = bus("f", (900.0, 0.0));
    stated.vehicle = Some(VehicleDescriptor { id: Some("7".to_owned()) });
    stated.trip.as_mut().unwrap().start_time = Some("8:00:00".to_owned());
    stated.stop_id = Some("S2".to_owned());
    stated.current_stop_sequence = Some(30);
    stated.timestamp = Some((EIGHT_S + 480) * 1_000);
    let lines = Operator::new(OUT_AND_BACK).lines(500, &[stated.clone(), stated]);
    assert_eq!(lines, ["bus-7 [f 08:00:00,20,IN_TRANSIT_TO,300.0]"]);
}

#[test]
fn a_stated_stop_that_is_far_from_the_position_is_ignored() {
    for (sequence, status) in [(0, Some(STOPPED_AT)), (10, Some(STOPPED_AT)), (0, None), (10, None), (40, None)] {
        let stuck = VehiclePosition {
            current_stop_sequence: Some(sequence),
            current_status: status,
            ..bus("t", (600.0, 600.0))
        };
        let lines = Operator::new(LOOP).lines(240, &[stuck]);
        assert_eq!(lines, ["unnamed-bus-1 [t,20,STOPPED_AT,0.0]", "stops far from their bus []"], "{sequence}");
    }
    let approaching = VehiclePosition { current_stop_sequence: Some(0), ..bus("t", (-3e3, 0.0)) };
    assert_eq!(Operator::new(LOOP).lines(60, &[approaching]), ["unnamed-bus-1 [t,0,IN_TRANSIT_TO,60.0]"]);
}

#[test]
fn a_route_a_direction_and_a_time_of_departure_name_a_trip() {
    let lines = |at_s, direction_id, start_time: &str| {
        let start_time = Some(start_time.to_owned());
        let trip = TripDescriptor { route_id: Some("r".to_owned()), direction_id, start_time, ..Default::default() };
        Operator::new(LOOP).lines(at_s, &[VehiclePosition { trip: Some(trip), ..bus("", (600.0, 0.0)) }])
    };
    assert_eq!(lines(420, Some(1), "08:05:00"), ["unnamed-bus-1 [f 08:05:00,10,STOPPED_AT,0.0]"]);
    assert_eq!(lines(59_520, None, "00:30:00"), ["unnamed-bus-1 [night,10,STOPPED_AT,0.0]"]);
    assert_eq!(lines(420, Some(0), "08:05:00"), ["unknown departures []"]);
    assert_eq!(lines(420 + 86_400, Some(1), "08:05:00"), ["unknown departures []"]);
    assert_eq!(lines(120, Some(1), "08:00:00"), ["ambiguous trips []"]);
    assert_eq!(lines(120, Some(1), ""), ["positions without a trip []"]);
}

#[test]
fn a_bus_on_an_extra_or_removed_trip_does_not_delay_the_planned_one() {
    let counts = [0, 1, 2, 3, 6, 7].map(|relationship| {
        let mut stated = bus("t", (600.0, 0.0));
        stated.trip.as_mut().unwrap().schedule_relationship = Some(relationship);
        Operator::new(LOOP).lines(900, &[stated]).len()
    });
    assert_eq!(counts, [1, 0, 1, 0, 0, 0]);
}

#[test]
fn a_frozen_feed_reports_nothing_and_fails_whatever_its_header_says() {
    for (first, later) in [(None, None), (Some(EIGHT_S), Some(EIGHT_S)), (Some(EIGHT_S), Some(EIGHT_S + 200))] {
        let mut operator = Operator::new(LOOP);
        let buses = [bus("t", (100.0, 0.0))];
        assert_eq!(operator.read(0, first, &buses).problem, None);
        let changes = operator.read(200, later, &buses);
        assert!(changes.messages.is_empty());
        assert_eq!(changes.problem.unwrap(), "the feed is frozen: it has nothing newer than 2026-01-06T07:00:00Z");
    }
}

#[test]
fn doubtful_positions_are_refused_by_cause_and_register_no_bus() {
    let timed = |at_s| VehiclePosition { timestamp: Some(at_s), ..bus("t", (0.0, 0.0)) };
    let buses = [bus("x", (0.0, 0.0)), timed(1), timed(i64::MAX), bus("t", (5e3, 0.0)), bus("t", (f32::NAN, 0.0))];
    let mut operator = Operator::new(LOOP);
    let causes = ["unknown trips []", "old positions []", "positions from the future []", "positions off the route []"];
    assert_eq!(operator.lines(60, &buses), causes);
    assert_eq!(operator.read(60, None, &buses).problem.unwrap(), "no position can be used: the feed has unknown trips");
    operator.fleet = Fleet::new(true);
    assert!(operator.lines(60, &buses[..1]).is_empty());
}

fn update(id: &str, relationship: i32, start_date: &str, start_time: &str) -> TripUpdate {
    let trip = TripDescriptor {
        trip_id: Some(id.to_owned()),
        route_id: Some("r".to_owned()),
        start_date: Some(start_date.to_owned()),
        start_time: Some(start_time.to_owned()),
        schedule_relationship: Some(relationship),
        ..TripDescriptor::default()
    };
    TripUpdate { trip: Some(trip), ..TripUpdate::default() }
}

/// Reads a feed of `updates`, and returns what each message is about, then its trips, each with what it leaves out.
fn cancelled(lines: &mut Lines, at_s: i64, updates: &[TripUpdate]) -> String {
    let entity = updates.iter().map(|it| FeedEntity { trip_update: Some(it.clone().into()), ..FeedEntity::default() });
    let feed = FeedMessage { header: None, entity: entity.collect() };
    let mut words = Vec::new();
    for message in lines.read(&[&feed], &Operator::new(LOOP).trips, EIGHT_S + at_s) {
        words.push(message.origin);
        for observation in message.observations.into_iter().flatten() {
            let list = observation.fields[0].value.clone().unwrap();
            words.extend(list.as_array().unwrap().iter().filter_map(|cell| cell.as_str().map(str::to_owned)));
        }
    }
    words.join(" ")
}

#[test]
fn a_cancellation_names_one_departure_on_one_day() {
    let read = |at_s, update| cancelled(&mut Lines::new(false), at_s, &[update]);
    assert_eq!(read(-20_000, update("t", CANCELED, "", "")), "bus-line-2a t cancelled");
    assert_eq!(read(-40_000, update("t", DELETED, "20260106", "")), "bus-line-2a t deleted");
    assert_eq!(read(0, update("f", CANCELED, "20260106", "08:05:00")), "bus-line-2a f 08:05:00 cancelled");
    assert_eq!(read(59_000, update("", CANCELED, "20260106", "24:30:00")), "bus-line-2a night cancelled");
    assert_eq!(read(0, update("", CANCELED, "20260106", "00:30:00")), "unknown cancellations", "the night before");
    assert_eq!(read(0, update("t", CANCELED, "20260107", "")), "unknown cancellations");
    assert_eq!(read(0, update("f", CANCELED, "", "")), "unknown cancellations");
    assert_eq!(read(0, update("", CANCELED, "", "08:00:00")), "unknown cancellations");
    assert_eq!(read(0, update("x", SCHEDULED, "", "")), "");
}

#[test]
fn only_the_stops_that_a_planned_trip_calls_skipped_are_left_out() {
    let stop = |stop_sequence, stop_id: Option<&str>, relationship| StopTimeUpdate {
        stop_sequence,
        stop_id: stop_id.map(str::to_owned),
        schedule_relationship: Some(relationship),
        ..StopTimeUpdate::default()
    };
    let no_data = 2;
    let stops = [stop(Some(10), None, SKIPPED), stop(Some(20), None, no_data), stop(None, Some("S3"), SKIPPED)];
    let read = |relationship| {
        let update = TripUpdate { stop_time_update: stops.to_vec(), ..update("t", relationship, "", "") };
        cancelled(&mut Lines::new(false), 0, &[update])
    };
    assert_eq!(read(SCHEDULED), "bus-line-2a t 10 30");
    assert_eq!(read(DUPLICATED), "");
}

#[test]
fn a_cancellation_that_leaves_the_feed_is_withdrawn_unless_its_departure_has_passed() {
    let mut lines = Lines::new(false);
    let updates = [update("t", CANCELED, "", "")];
    assert_eq!(cancelled(&mut lines, -60, &updates), "bus-line-2a t cancelled");
    assert_eq!(cancelled(&mut lines, -50, &updates), "");
    assert_eq!(cancelled(&mut lines, -40, &[]), "bus-line-2a");
    assert_eq!(cancelled(&mut lines, -30, &updates), "bus-line-2a t cancelled");
    assert_eq!(cancelled(&mut lines, 30, &[]), "");
    assert_eq!(cancelled(&mut lines, 40, &[update("t", SCHEDULED, "", "")]), "bus-line-2a");
}
