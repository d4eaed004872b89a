//! Which bins are on the tours, and what happens when trucks, sensors or nodes fail.

use kvarter_control::STATE_BYTES_MAX;
use kvarter_control::kinds::fleet_vehicle::{self, ServiceStatus};
use kvarter_control::kinds::waste_container::{FILLING_DEVIATION, FILLING_RATE, FORECAST_AT, FULL_AT, STATUS, Status};
use kvarter_control::kinds::{RoadSegment, road_segment, tour, work_order};
use kvarter_control::test_harness::{Harness, START, at, key};
use kvarter_conventions::time::DAY;
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

use super::*;
use crate::dispatch::test_harness::{add_vehicle, drive, plan, serve, stops, tour};

mod phones;
mod sheets;

/// A truck, and bins by metres from its depot, level and rate, at one o'clock.
fn city(bins: &[(f64, f64, f64)]) -> Harness {
    let mut city = Harness::new::<Waste>();
    city.advance(Duration::from_hours(1));
    add_vehicle(&mut city, "a/truck", ServiceProvided::GarbageCollection, 0.0);
    for (number, (metres, level, rate)) in bins.iter().enumerate() {
        let name = format!("b/{number}");
        city.register::<WasteContainer>(&name, Some(at(*metres)));
        city.report(&name, FILLING_LEVEL, *level);
        city.report(&name, FILLING_RATE, *rate);
        city.report(&name, FILLING_DEVIATION, 0.05);
    }
    city
}

fn bins(city: &Harness, truck: &str) -> Vec<String> {
    let subjects = stops(city, truck).into_iter().map(|stop| stop.subject);
    let mut bins: Vec<String> = subjects.filter(|subject| !subject.is_empty()).collect();
    bins.sort();
    bins
}

#[test]
fn a_tour_has_the_bins_that_would_overflow_and_well_filled_ones_on_its_way() {
    let mut city = city(&[(900.0, 0.7, 0.7), (-900.0, 0.7, 0.05), (400.0, 0.7, 0.05), (500.0, 0.1, 0.05)]);
    plan(&mut city);
    assert_eq!(bins(&city, "a/truck"), ["b/0", "b/2"]);
    assert_eq!(tour(&city, "a/truck").last().unwrap(), "Unload");
    assert!(city.reason("b/0").starts_with("Fills 70 % a day, and would overflow at 12:00; truck empties it at 01:0"));
    assert!(city.reason("b/2").contains("but was worth the detour"), "{}", city.reason("b/2"));
    let waits = "Is on no tour: it fills 5 % a day and is expected to last until 01:00 on 23 January, so it can wait";
    assert!(city.reason("b/3").starts_with(waits), "{}", city.reason("b/3"));
    assert_eq!(city.reason("a/truck"), "Drives 2.3 km to bins that are due, and should be done at 01:18.");
}

#[test]
fn a_truck_empties_the_bins_of_a_one_way_street_in_its_direction() {
    // The street leads north from the depot, and another one leads back further east.
    let street = "[[10.2,56.1],[10.2,56.11]]";
    let reverse = "[[10.2,56.11],[10.2,56.1]]";
    let around = "[[10.2,56.1],[10.21,56.1],[10.21,56.11],[10.2,56.11]]";
    for (line, ends, expected) in [(street, [1, 2], ["b/0", "b/1", "b/2"]), (reverse, [2, 1], ["b/2", "b/1", "b/0"])] {
        let mut city = city(&[(300.0, 0.9, 0.5), (600.0, 0.9, 0.5), (900.0, 0.9, 0.5)]);
        for (name, line, [start, end]) in [("c/street", line, ends), ("d/around", around, [1, 2])] {
            city.register::<RoadSegment>(name, Some(at(0.0)));
            city.report(name, road_segment::LOCATION, &format!(r#"{{"type":"LineString","coordinates":{line}}}"#));
            city.report(name, road_segment::START_CROSSING, start);
            city.report(name, road_segment::END_CROSSING, end);
        }
        city.report("c/street", road_segment::ONE_WAY, true);
        plan(&mut city);
        let stops: Vec<_> = stops(&city, "a/truck").into_iter().map(|stop| stop.subject).collect();
        assert_eq!(stops[..3], expected);
    }
}

#[test]
fn a_forecast_from_old_imported_levels_fills_no_bin() {
    for (age_days, full) in [(0.5, 1), (30.0, 0)] {
        let mut city = city(&[]);
        city.register::<WasteContainer>("b/0", Some(at(900.0)));
        let at_s = city.now.seconds() - age_days * DAY_S;
        city.report("b/0", FILLING_RATE, 0.2);
        city.report("b/0", FORECAST_AT, at_s);
        city.report("b/0", FULL_AT, at_s + HOUR_S);
        plan(&mut city);
        assert_eq!(city.metric(waste::FULL_BINS), Some(full));
    }
}

#[test]
fn before_a_weekend_more_bins_are_due() {
    for (days, due) in [(1, 0), (3, 1)] {
        let mut city = city(&[(900.0, 0.4, 0.25)]);
        city.report("a/truck", NEXT_SHIFT, city.now.0 / 1_000_000 + days * 86_400);
        plan(&mut city);
        assert_eq!(bins(&city, "a/truck").len(), due);
    }
}

#[test]
fn slow_bins_are_emptied_in_rounds_and_between_these_only_if_they_cannot_wait() {
    let mut city = city(&[(900.0, 0.9, 0.09), (400.0, 0.6, 0.09)]);
    let planned = [1e-3, 2e-3, 3e-3, 4e-3].map(|noise| {
        drive(&mut city, "a/truck", 0.0);
        city.report("b/0", FILLING_LEVEL, 1.0 - noise);
        city.report("b/1", FILLING_LEVEL, 0.5 - noise);
        city.restart();
        plan(&mut city);
        city.advance(DAY);
        bins(&city, "a/truck").len()
    });
    assert_eq!(planned, [2, 1, 1, 2]);
}

#[test]
fn a_bin_that_is_a_third_full_waits_for_a_shift_that_begins_at_local_midnight() {
    let mut city = city(&[(100.0, 0.35, 0.4), (-100.0, 0.8, 0.4)]);
    city.report("a/truck", NEXT_SHIFT, START.0 / 1_000_000 + 86_400);
    plan(&mut city);
    assert_eq!(bins(&city, "a/truck"), ["b/1"]);
}

#[test]
fn a_new_town_gets_no_tour_at_night_and_then_none_to_bins_that_are_a_third_full() {
    let mut city = city(&[]);
    let levels = [0.2, 0.33, 0.38, 0.6, 0.9];
    for (number, metres) in [100.0, 110.0, 120.0, 130.0, 140.0].into_iter().enumerate() {
        city.register::<WasteContainer>(&format!("b/{number}"), Some(at(metres)));
    }
    let shifts = [(1.0, ServiceStatus::OutOfService, 6), (6.0, ServiceStatus::Parked, 30)];
    let tours = shifts.map(|(hour, status, next_shift_h)| {
        city.now = START.plus_seconds(hour * HOUR_S);
        drive(&mut city, "a/truck", 0.0);
        city.report("a/truck", fleet_vehicle::SERVICE_STATUS, status);
        city.report("a/truck", NEXT_SHIFT, START.0 / 1_000_000 + next_shift_h * 3_600);
        for (number, level) in levels.into_iter().enumerate() {
            city.report(&format!("b/{number}"), FILLING_LEVEL, level);
        }
        plan(&mut city);
        bins(&city, "a/truck")
    });
    assert_eq!(tours, [vec![], vec!["b/3", "b/4"]]);
}

#[test]
fn midnight_in_utc_begins_no_round() {
    let mut city = city(&[(900.0, 0.0, 0.3)]);
    let planned = [(23.5, 0.05), (24.5, 0.9)].map(|(hours, level)| {
        // Half past twelve and half past one in the next night.
        city.now = START.plus_seconds((1.0 + hours) * HOUR_S);
        drive(&mut city, "a/truck", 0.0);
        city.report("b/0", FILLING_LEVEL, level);
        plan(&mut city);
        bins(&city, "a/truck").len()
    });
    assert_eq!(planned, [0, 0]);
}

#[test]
fn another_truck_takes_what_is_left_when_one_drops_out() {
    let causes: [fn(&mut Harness); 3] = [
        |city| city.report("a/truck", fleet_vehicle::SERVICE_STATUS, ServiceStatus::Broken),
        |city| city.advance(Duration::from_secs(1_000)),
        |city| city.set("city/tour-a--truck", tour::STATUS, tour::Status::Cancelled),
    ];
    for drop_out in causes {
        let mut city = city(&[(300.0, 0.9, 0.5), (600.0, 0.9, 0.5), (900.0, 0.9, 0.5)]);
        add_vehicle(&mut city, "c/spare", ServiceProvided::GarbageCollection, -900.0);
        plan(&mut city);
        let mut left = bins(&city, "a/truck");
        left.retain(|bin| *bin != stops(&city, "a/truck")[0].subject);
        serve(&mut city, "a/truck", 1);
        plan(&mut city);
        city.restart();
        drop_out(&mut city);
        drive(&mut city, "c/spare", -900.0);
        plan(&mut city);
        assert_eq!((left.len(), bins(&city, "c/spare"), bins(&city, "a/truck")), (2, left, vec![]));
    }
}

#[test]
fn the_only_truck_gets_no_stops_however_long_it_is_silent() {
    let mut city = city(&[(900.0, 0.9, 0.5)]);
    for _ in 0..3 {
        city.advance(DAY);
        plan(&mut city);
        assert_eq!(stops(&city, "a/truck"), []);
        let cause = "a/truck: `location` is older than 15 min";
        assert!(city.fallback().ends_with(cause), "{}", city.fallback());
    }
}

#[test]
fn a_truck_whose_old_reports_are_played_back_gets_stops() {
    let mut city = city(&[(900.0, 0.9, 0.5)]);
    city.now = START.plus_seconds(-30.0 * DAY_S);
    drive(&mut city, "a/truck", 0.0);
    city.report("b/0", FILLING_LEVEL, 0.95);
    city.now = START.plus_seconds(HOUR_S);
    plan(&mut city);
    assert_eq!(bins(&city, "a/truck"), ["b/0"]);
    assert_eq!(city.fallback(), "");
}

#[test]
fn a_truck_that_serves_no_stops_loses_them_unless_it_is_parked_without_a_shift() {
    let stalled = "a/truck: no new stop in `servedStops` for 2 h (other vehicles take the stops)";
    for (status, owner, problem) in
        [(ServiceStatus::OnRoute, "c/spare", stalled), (ServiceStatus::Parked, "a/truck", "")]
    {
        let mut city = city(&[(300.0, 0.9, 0.5)]);
        add_vehicle(&mut city, "c/spare", ServiceProvided::GarbageCollection, -900.0);
        city.report("a/truck", fleet_vehicle::SERVICE_STATUS, status);
        plan(&mut city);
        city.advance(Duration::from_hours(2));
        drive(&mut city, "a/truck", 0.0);
        drive(&mut city, "c/spare", -900.0);
        plan(&mut city);
        assert_eq!(bins(&city, owner), ["b/0"]);
        assert_eq!(city.problem(), problem);
    }
}

#[test]
fn a_stalled_truck_stays_a_problem_until_it_serves_a_stop() {
    let mut city = city(&[(300.0, 0.9, 0.5)]);
    add_vehicle(&mut city, "c/spare", ServiceProvided::GarbageCollection, -900.0);
    city.report("a/truck", fleet_vehicle::SERVICE_STATUS, ServiceStatus::OnRoute);
    plan(&mut city);
    for hours in [2, 4] {
        city.advance(Duration::from_hours(hours));
        drive(&mut city, "a/truck", 0.0);
        drive(&mut city, "c/spare", -900.0);
        city.report("b/0", FILLING_LEVEL, 0.9);
        plan(&mut city);
        assert!(city.problem().starts_with("a/truck: no new stop"), "{}", city.problem());
    }
    city.restart();
    city.run();
    assert!(city.problem().starts_with("a/truck: no new stop"), "{}", city.problem());
    city.take_out_of_service("c/spare");
    plan(&mut city);
    assert_eq!(bins(&city, "a/truck"), ["b/0"]);
    serve(&mut city, "a/truck", 1);
    plan(&mut city);
    assert!(!city.problem().contains("no new stop"), "{}", city.problem());
}

#[test]
fn the_next_leader_continues_the_same_tour() {
    let mut city = city(&[(300.0, 0.9, 0.5), (-600.0, 0.9, 0.5), (900.0, 0.9, 0.5)]);
    plan(&mut city);
    let before = stops(&city, "a/truck");
    serve(&mut city, "a/truck", 2);
    city.restart();
    plan(&mut city);
    assert_eq!(stops(&city, "a/truck"), before);
    assert_eq!(city.metric(waste::PLANNED_BINS), Some(1));
    assert!(city.decisions.desired.is_empty(), "{:?}", city.decisions.desired);
}

#[test]
fn a_silent_bin_is_emptied_by_its_forecast() {
    let mut city = city(&[(900.0, 0.9, 0.3)]);
    let is_emptied = [(); 7].map(|()| {
        drive(&mut city, "a/truck", 0.0);
        plan(&mut city);
        let is_planned = city.metric(waste::PLANNED_BINS) == Some(1);
        serve(&mut city, "a/truck", 2);
        plan(&mut city);
        city.advance(DAY);
        is_planned
    });
    assert!(is_emptied[0] && !is_emptied.windows(2).any(|days| days == [true; 2]), "{is_emptied:?}");
    assert!(!is_emptied.windows(3).any(|days| days == [false; 3]), "{is_emptied:?}");
    assert_eq!(city.fallback(), "b/0 has not reported `fillingLevel` for 2 days and is emptied by its forecast");
}

#[test]
fn a_bin_whose_sensor_is_frozen_at_zero_is_emptied_after_three_days() {
    let mut city = city(&[(900.0, 0.0, 0.3)]);
    let planned = [(); 4].map(|()| {
        drive(&mut city, "a/truck", 0.0);
        city.report("b/0", FILLING_LEVEL, 0.0);
        plan(&mut city);
        city.advance(DAY);
        bins(&city, "a/truck").len()
    });
    assert_eq!(planned, [0, 0, 0, 1]);
    assert_eq!(city.fallback(), "b/0: `fillingLevel` is frozen or implausible");
}

#[test]
fn a_doubted_bin_is_emptied_when_it_is_due_and_is_not_called_full() {
    let mut city = city(&[(900.0, 0.4, 0.3), (-900.0, 0.4, 0.01)]);
    let frozen_s = city.now.seconds();
    for _ in 0..3 {
        city.advance(DAY);
        for name in ["b/0", "b/1"] {
            city.report(name, FILLING_LEVEL, 0.4);
            city.report(name, kinds::waste_container::TRUSTED_LEVEL, 0.4);
            city.report(name, FORECAST_AT, frozen_s);
            city.report(name, FULL_AT, frozen_s + 105.0 * DAY_S);
        }
    }
    drive(&mut city, "a/truck", 0.0);
    plan(&mut city);
    assert_eq!(bins(&city, "a/truck"), ["b/0"]);
    assert_eq!(city.metric(waste::FULL_BINS), Some(0));
    assert!(city.reason("b/0").starts_with("Has reported no level that can be trusted"), "{}", city.reason("b/0"));
}

#[test]
fn a_bin_whose_last_report_was_a_fire_is_emptied_again_a_day_later() {
    let mut city = city(&[(900.0, 0.9, 0.3)]);
    city.report("b/0", STATUS, Status::Burning);
    let planned = [(); 2].map(|()| {
        drive(&mut city, "a/truck", 0.0);
        plan(&mut city);
        city.advance(DAY);
        bins(&city, "a/truck").len()
    });
    assert_eq!(planned, [0, 1]);
}

#[test]
fn a_full_bin_that_no_truck_can_take_is_a_work_order_until_it_is_empty() {
    let mut city = city(&[(300.0, 1.0, 0.1)]);
    city.report("a/truck", fleet_vehicle::CARGO_VOLUME_CAPACITY, 100.0);
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::DESCRIPTION), Some("The bin b/0 is full and on no tour."));
    city.report("b/0", FILLING_LEVEL, 0.0);
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::STATUS), Some(work_order::Status::Withdrawn));
}

#[test]
fn a_full_bin_keeps_its_work_order_when_its_level_is_lost() {
    let mut city = city(&[(300.0, 1.0, 0.1)]);
    city.report("a/truck", fleet_vehicle::CARGO_VOLUME_CAPACITY, 100.0);
    plan(&mut city);
    city.report("b/0", FILLING_LEVEL, 7.0);
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::STATUS), Some(work_order::Status::Open));
}

#[test]
fn a_bin_that_falls_again_after_its_order_is_done_gets_a_new_one() {
    let mut city = city(&[(300.0, 0.3, 0.1)]);
    city.report("b/0", STATUS, Status::Dropped);
    plan(&mut city);
    city.set("city/waste-b-0", work_order::STATUS, work_order::Status::Done);
    let orders = [Status::Dropped, Status::Ok, Status::Dropped, Status::Dropped].map(|status| {
        city.report("b/0", STATUS, status);
        plan(&mut city);
        city.names::<WorkOrder>().len()
    });
    assert_eq!(orders, [1, 1, 2, 2]);
    assert_eq!(city.in_force("city/waste-b-0-again-1", work_order::STATUS), Some(work_order::Status::Open));
}

#[test]
fn a_further_damaged_bin_displaces_no_open_order_but_a_closed_one() {
    let mut city = city(&[(300.0, 0.0, 0.01); ORDERS_MAX + 1]);
    for number in 1..=ORDERS_MAX {
        city.report(&format!("b/{number}"), STATUS, Status::Dropped);
    }
    plan(&mut city);
    city.report("b/0", STATUS, Status::Dropped);
    plan(&mut city);
    let last = format!("city/waste-b-{ORDERS_MAX}");
    assert_eq!(city.in_force(&last, work_order::STATUS), Some(work_order::Status::Open));
    assert_eq!(city.names::<WorkOrder>().len(), ORDERS_MAX);

    city.set(&last, work_order::STATUS, work_order::Status::Dismissed);
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::STATUS), Some(work_order::Status::Open));
    assert_eq!(city.problem(), "");
}

#[test]
fn a_fallen_bin_keeps_its_work_order_while_it_is_out_of_service() {
    let mut city = city(&[(300.0, 0.3, 0.1)]);
    city.report("b/0", STATUS, Status::Dropped);
    plan(&mut city);
    city.take_out_of_service("b/0");
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::STATUS), Some(work_order::Status::Open));
}

#[test]
fn a_tour_of_bins_with_the_longest_names_fits_its_attribute() {
    let mut city = city(&[]);
    for number in 0..90 {
        city.register::<WasteContainer>(&format!("{:a<63}/{number:b<63}", ""), Some(at(number.into())));
    }
    plan(&mut city);
    assert!((60..90).contains(&bins(&city, "a/truck").len()));
}

#[test]
fn a_work_order_refers_to_its_bin_with_the_district() {
    let mut city = city(&[(900.0, 0.0, 0.01)]);
    city.report("b/0", STATUS, Status::Vandalized);
    plan(&mut city);
    assert_eq!(city.in_force("city/waste-b-0", work_order::DEVICE), Some("b/0"));
}

#[test]
fn bins_without_capacity_for_a_work_order_are_a_problem() {
    let mut city = city(&[(900.0, 0.0, 0.01); ORDERS_MAX + 1]);
    (0..=ORDERS_MAX).for_each(|number| city.report(&format!("b/{number}"), STATUS, Status::Vandalized));
    plan(&mut city);
    assert_eq!(city.problem(), "only 200 of 201 damaged or full bins have a work order");
    city.report("b/0", STATUS, Status::Ok);
    plan(&mut city);
    assert_eq!(city.problem(), "");
}

#[test]
fn more_bins_than_one_search_takes_are_reported_as_a_problem() {
    let mut city = city(&vec![(900.0, 0.9, 0.7); 3_002]);
    city.run();
    city.run();
    assert_eq!(
        city.problem(),
        "the last search for tours has left out 2 bins or jobs, since it takes at most 3000 stops"
    );
}

#[test]
fn the_maximum_number_of_emptyings_fits_into_the_state_and_is_reported_as_a_problem() {
    let mut city = city(&[]);
    for name in (0..EMPTIED_MAX).map(|number| format!("b/{number}")) {
        city.register::<WasteContainer>(&name, None);
        city.service::<Waste>().emptied_s.insert(key(&name).checksum(), 1e9);
    }
    city.run();
    city.run();
    assert!(city.problem().starts_with("it remembers only 30000 emptyings"), "{}", city.problem());
    let plans_bytes = 2 * STOPS_MAX * 22;
    assert!(city.service::<Waste>().encoded_len() + plans_bytes < STATE_BYTES_MAX - 20_000);
}

#[test]
fn a_tour_that_cannot_be_read_is_a_problem() {
    let mut city = city(&[(900.0, 0.7, 0.7)]);
    plan(&mut city);
    city.set("city/tour-a--truck", tour::STOPS, "[1]");
    city.run();
    assert_eq!(city.problem(), "the stops of a/truck cannot be read, and count as none");
}
