//! Congested and empty roads, jams and their alarms, replays, and the size of the state.

use kvarter_control::STATE_BYTES_MAX;
use kvarter_control::test_harness::{Harness, key};

use super::*;

fn report(city: &mut Harness, road: &str, kmh: f64, vehicles: i64) {
    city.report(road, AVERAGE_VEHICLE_SPEED, kmh);
    city.report(road, TRAVEL_TIME, 36.0 * 50.0 / kmh.max(1.0));
    city.report(road, INTENSITY, vehicles);
}

fn add_road(city: &mut Harness, road: &str) {
    city.register::<TrafficFlowSensor>(road, None);
    report(city, road, 50.0, 10);
}

fn city() -> Harness {
    let mut city = Harness::new::<Congestion>();
    add_road(&mut city, "a/ring");
    add_road(&mut city, "b/quay");
    city
}

fn worst_road(city: &mut Harness) -> &str {
    city.run();
    city.metric(congestion::WORST_ROAD).unwrap()
}

#[test]
fn a_road_is_congested_when_it_is_far_below_its_free_speed() {
    let mut city = city();
    for _ in 0..100 {
        report(&mut city, "a/ring", 50.0, 10);
        report(&mut city, "b/quay", 50.0, 10);
    }
    report(&mut city, "a/ring", 10.0, 100);
    report(&mut city, "b/quay", 30.0, 0);
    city.run();
    assert_eq!(city.metric(congestion::CONGESTED_ROADS), Some(1));
    // A hundred cars took 180 s instead of 36 s. What counts as free has moved by 2 km/h.
    let lost_h = city.metric(congestion::TIME_LOST).unwrap();
    assert!((lost_h - 4.0).abs() < 0.2, "{lost_h}");
}

#[test]
fn an_empty_road_that_reports_speed_0_is_not_the_worst_road_but_a_standing_queue_is() {
    let mut city = city();
    report(&mut city, "a/ring", 10.0, 100);
    (0..500).for_each(|_| report(&mut city, "b/quay", 0.0, 0));
    assert_eq!(worst_road(&mut city), "a/ring");
    assert_eq!(city.service::<Congestion>().roads[&key("b/quay").checksum()].free_kmh, 50.0);
    city.report("b/quay", OCCUPANCY, 0.9);
    assert_eq!(worst_road(&mut city), "b/quay");
}

#[test]
fn an_old_speed_expires_and_costs_no_more_time_even_if_all_sensors_are_silent() {
    let mut city = city();
    report(&mut city, "a/ring", 10.0, 100);
    assert_eq!(worst_road(&mut city), "a/ring");
    city.advance(Duration::from_mins(16));
    assert_eq!(worst_road(&mut city), "");
    assert_eq!(city.fallback(), "a/ring, b/quay: `averageVehicleSpeed` is older than 15 min");
    let lost_h = city.metric(congestion::TIME_LOST);
    city.report("a/ring", INTENSITY, 90);
    city.run();
    assert_eq!(city.metric(congestion::TIME_LOST), lost_h);
}

/// Reports a jam on the ring that was observed so long ago.
fn report_old_jam(city: &mut Harness, age: Duration) {
    let clock = city.now;
    city.now = clock.plus_seconds(-age.as_secs_f64());
    report(city, "a/ring", 50.0, 10);
    report(city, "a/ring", 10.0, 100);
    city.now = clock;
}

#[test]
fn readings_of_a_replay_are_current_and_expire_when_it_stops() {
    let mut city = Harness::new::<Congestion>();
    city.register::<TrafficFlowSensor>("a/ring", None);
    report_old_jam(&mut city, Duration::from_hours(1_000));
    assert_eq!(worst_road(&mut city), "a/ring");
    city.advance(Duration::from_mins(16));
    assert_eq!(worst_road(&mut city), "");
}

#[test]
fn old_readings_of_known_sensors_are_a_replay_only_once_newer_ones_arrive() {
    let mut city = city();
    report(&mut city, "a/ring", 10.0, 100);
    city.advance(Duration::from_hours(1_000));
    assert_eq!(worst_road(&mut city), "");
    report_old_jam(&mut city, Duration::from_hours(999));
    assert_eq!(worst_road(&mut city), "a/ring");
}

#[test]
fn the_maximum_number_of_roads_fits_into_the_state_and_further_ones_are_a_problem() {
    let mut city = Harness::new::<Congestion>();
    add_road(&mut city, "a/retired");
    city.retire("a/retired");
    for number in 0..ROADS_MAX {
        add_road(&mut city, &format!("a/{number}"));
    }
    city.run();
    report(&mut city, "a/19999", 50.0, 10);
    city.run();
    assert_eq!(city.problem(), "");
    assert!(city.service::<Congestion>().roads.contains_key(&key("a/19999").checksum()));
    let mut jammed = Congestion { roads: city.service::<Congestion>().roads.clone(), ..Congestion::default() };
    for road in jammed.roads.values_mut() {
        road.is_jammed = true;
        road.speed_steps = steps(250.0, SPEED_STEP_KMH);
        assert!(road.slowdown_steps.is_some());
    }
    assert!(jammed.encoded_len() < STATE_BYTES_MAX - 4_000);
    add_road(&mut city, "a/further");
    city.run();
    assert_eq!(city.problem(), "it follows only 20000 of 20001 roads");
}

#[test]
fn two_sensors_with_one_hash_are_a_problem() {
    let mut city = Harness::new::<Congestion>();
    add_road(&mut city, "a/plumless");
    add_road(&mut city, "a/buckeroo");
    city.run();
    let problem = city.problem();
    assert!(problem.starts_with("it cannot distinguish the roads a/plumless and a/buckeroo"), "{problem}");
}

/// Reports the same for some intervals of five minutes.
fn drive(city: &mut Harness, roads: &[&str], intervals: usize, kmh: f64, vehicles: i64) {
    for interval in 0..intervals {
        city.advance(Duration::from_mins(5));
        for road in roads {
            // Healthy counters do not repeat themselves for hours.
            report(city, road, kmh, vehicles + i64::from(vehicles >= 10 && interval % 2 == 0));
        }
        city.run();
    }
}

#[test]
fn one_slow_vehicle_whose_speed_an_empty_road_repeats_is_no_jam() {
    let mut city = city();
    drive(&mut city, &["a/ring"], 1, 12.0, 1);
    drive(&mut city, &["a/ring"], 100, 12.0, 0);
    assert_eq!(city.reported("a/ring", JAMS), None);
    assert_eq!(city.reason("a/ring"), "No jam, since the road is empty.");
    assert_eq!(city.reason("b/quay"), "Not evaluated, since the speed is missing, old or implausible.");
    assert!(city.service::<Congestion>().roads[&key("a/ring").checksum()].free_kmh > 49.0);
}

#[test]
fn a_jam_needs_two_slow_reports_and_outlasts_a_fast_one_and_a_restart() {
    let mut city = city();
    drive(&mut city, &["a/ring"], 1, 10.0, 30);
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::None));
    drive(&mut city, &["a/ring"], 1, 10.0, 30);
    drive(&mut city, &["a/ring"], 1, 45.0, 30);
    city.restart();
    drive(&mut city, &["a/ring"], 1, 8.0, 30);
    assert_eq!(
        city.reason("a/ring"),
        "Jam since 00:10, down to 8 km/h from about 50 km/h. That is unusual at this time of day."
    );
    drive(&mut city, &["a/ring"], 3, 45.0, 30);
    assert_eq!(city.metric(congestion::JAMMED_ROADS), Some(0));
    assert_eq!(city.reported("a/ring", JAMS), Some("[1767568200,1767568800,8]"));
}

#[test]
fn a_road_that_is_often_slow_by_chance_needs_more_evidence_also_after_a_restart() {
    let mut city = city();
    for _ in 0..20 {
        drive(&mut city, &["a/ring"], 1, 12.0, 1);
        drive(&mut city, &["a/ring", "b/quay"], 3, 50.0, 10);
    }
    city.restart();
    drive(&mut city, &["a/ring", "b/quay"], 2, 10.0, 2);
    assert_eq!(["a/ring", "b/quay"].map(|road| city.reported(road, JAM)), [Some(Jam::None), Some(Jam::Unusual)]);
    drive(&mut city, &["a/ring"], 1, 10.0, 2);
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::Unusual));
}

#[test]
fn a_jam_that_returns_each_day_is_usual_on_the_third_but_not_at_another_time() {
    let mut city = city();
    let states = [23, 23, 23, 5].map(|pause_h| {
        city.advance(Duration::from_hours(pause_h));
        drive(&mut city, &["a/ring"], 6, 50.0, 30);
        drive(&mut city, &["a/ring"], 6, 10.0, 30);
        city.reported("a/ring", JAM)
    });
    assert_eq!(states, [Jam::Unusual, Jam::Unusual, Jam::Usual, Jam::Unusual].map(Some));
}

#[test]
fn further_jams_share_one_alarm_until_they_end() {
    let mut city = city();
    add_road(&mut city, "b/bridge");
    city.configure(congestion::ALARMS_MAX, 1);
    drive(&mut city, &["a/ring"], 2, 10.0, 30);
    drive(&mut city, &["a/ring", "b/quay", "b/bridge"], 2, 10.0, 30);
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::Unusual));
    assert_eq!(city.metric(congestion::WIDESPREAD_JAMS), Some(2));
    drive(&mut city, &["b/quay"], 4, 10.0, 30);
    assert_eq!(city.reported("b/quay", JAM), Some(Jam::Widespread));
    assert_eq!(city.metric(congestion::WIDESPREAD_JAMS), Some(1));
}

#[test]
fn a_jam_whose_sensor_fails_stays_as_uncertain_until_the_road_has_a_speed() {
    let mut city = city();
    city.configure(congestion::ALARMS_MAX, 1);
    drive(&mut city, &["a/ring"], 2, 10.0, 30);
    drive(&mut city, &["a/ring", "b/quay"], 2, 10.0, 30);
    drive(&mut city, &["a/ring"], 5, 10.0, 30);
    assert_eq!(city.reported("b/quay", JAM), Some(Jam::Widespread));
    assert!(city.is_uncertain("b/quay", JAM) && city.doubts_metric(congestion::WIDESPREAD_JAMS));
    drive(&mut city, &["a/ring", "b/quay"], 4, 50.0, 30);
    assert_eq!(city.reported("b/quay", JAM), Some(Jam::None));
    assert!(!city.is_uncertain("b/quay", JAM) && !city.doubts_metric(congestion::WIDESPREAD_JAMS));
}

#[test]
fn the_jam_of_working_days_is_unusual_on_a_holiday_and_at_the_weekend() {
    let mut city = city();
    city.calendar = kvarter_conventions::Calendar::default().with_day(2026, 1, 8);
    let monday = city.now;
    let states = [0.0, 1.0, 2.0, 3.0, 4.0, 5.0, 6.0].map(|day: f64| {
        city.now = monday.plus_seconds((24.0 * day + 8.0) * HOUR_S);
        drive(&mut city, &["a/ring"], 6, 50.0, 30);
        drive(&mut city, &["a/ring"], 6, 10.0, 30);
        city.reported("a/ring", JAM) == Some(Jam::Usual)
    });
    assert_eq!(states, [false, false, true, false, true, false, true]);
}

#[test]
fn a_jam_that_lasts_all_day_is_not_learnt_as_the_free_speed() {
    let mut city = city();
    for _ in 0..144 {
        drive(&mut city, &["a/ring"], 1, 15.0, 30);
        drive(&mut city, &["a/ring"], 1, 16.0, 32);
    }
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::Unusual));
    drive(&mut city, &["a/ring"], 3, 45.0, 30);
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::None));
}

#[test]
fn each_new_value_of_the_label_relearn_makes_the_present_speed_the_free_one() {
    let mut city = city();
    for (request, free_kmh) in [("first", 19.0), ("second", 7.0)] {
        drive(&mut city, &["a/ring"], 100, free_kmh, 30);
        assert_eq!(city.reported("a/ring", JAM), Some(Jam::Unusual));
        city.label("a/ring", relearn::LABEL, request);
        drive(&mut city, &["a/ring"], 6, free_kmh, 30);
        assert_eq!((city.reported("a/ring", JAM), city.reported("a/ring", JAMS)), (Some(Jam::None), Some("[]")));
        assert_eq!(city.metric(congestion::CONGESTED_ROADS), Some(0));
        city.restart();
    }
    drive(&mut city, &["a/ring"], 3, 2.0, 30);
    assert_eq!(city.reported("a/ring", JAM), Some(Jam::Unusual));
}

#[test]
fn after_a_gap_the_first_report_shows_whether_a_jam_goes_on() {
    for (kmh, jam) in [(10.0, Jam::Unusual), (45.0, Jam::None)] {
        let mut city = city();
        drive(&mut city, &["a/ring"], 2, 10.0, 30);
        drive(&mut city, &["b/quay"], 6, 50.0, 30);
        drive(&mut city, &["a/ring"], 1, kmh, 30);
        assert_eq!(city.reported("a/ring", JAM), Some(jam));
    }
}
