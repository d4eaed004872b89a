//! Jobs from their order to their delivery, zones, and idle vehicles.

use kvarter_control::STATE_BYTES_MAX;
use kvarter_control::kinds::fleet_vehicle::{self, ServiceStatus};
use kvarter_control::kinds::job::{ASSIGNED_TO, CARRIED_BY, DESTINATION, DUE_AT, STATUS, Status};
use kvarter_control::kinds::zone;
use kvarter_control::test_harness::{Harness, at};

use super::*;
use crate::dispatch::test_harness::{add_vehicle, drive, give_link, mark, plan, recorded_stops, serve, stops, tour};

fn city() -> Harness {
    let mut city = Harness::new::<Fleet>();
    add_vehicle(&mut city, "a/near", ServiceProvided::CargoTransport, 0.0);
    add_vehicle(&mut city, "a/far", ServiceProvided::CargoTransport, 9e3);
    city
}

fn order(city: &mut Harness, job: &str, from_m: f64, to_m: f64) {
    city.register::<kinds::Job>(job, Some(at(from_m)));
    city.set(job, DESTINATION, at(to_m));
}

#[test]
fn a_job_shows_its_progress_across_restarts() {
    let mut city = city();
    order(&mut city, "b/job", 100.0, 2e3);
    for status in [Status::Assigned, Status::PickedUp] {
        plan(&mut city);
        assert_eq!(city.in_force("b/job", STATUS), Some(status));
        let count = if status == Status::Assigned { 1 } else { stops(&city, "a/near").len() };
        serve(&mut city, "a/near", count);
        city.restart();
    }
    plan(&mut city);
    assert_eq!(city.in_force("b/job", STATUS), Some(Status::Delivered));
    assert_eq!(city.in_force("b/job", CARRIED_BY), Some("a/near"));
    assert_eq!(city.metric(fleet::PLANNED_JOBS), Some(0));
}

#[test]
fn vans_report_a_reason_and_a_shared_route_is_counted_once_in_either_mode() {
    for (mode, prefix) in [(Mode::Automatic, ""), (Mode::Advise, "Advice only: ")] {
        let mut city = city();
        city.set_mode("city/fleet", mode);
        order(&mut city, "b/1", 1e3, 2e3);
        order(&mut city, "b/2", 1e3, 2e3);
        plan(&mut city);
        city.restart();
        plan(&mut city);
        let reason =
            "Has 2 job(s) on a tour of 2.6 km, which had the least driving and lateness, and should be done at 00:14.";
        assert_eq!(city.reason("a/near"), format!("{prefix}{reason}"));
        assert!(city.reason("a/far").contains("Has no job: "), "{}", city.reason("a/far"));
        let gain = if mode == Mode::Automatic { city.gain() } else { city.possible_gain() };
        assert!((gain.amount - 2.6).abs() < 0.01 && gain.eur.is_some_and(|eur| (eur - 3.9).abs() < 0.02), "{gain:?}");
    }
}

#[test]
fn a_job_that_arrives_during_a_search_delays_the_next_search_by_one_period() {
    let mut city = city();
    plan(&mut city);
    let periods = ["b/1", "b/2", "b/3"].map(|job| {
        order(&mut city, job, 100.0, 2e3);
        city.run();
        city.compute();
        city.service::<Fleet>().period()
    });
    assert_eq!(periods, [Duration::ZERO, Fleet::PERIOD, Duration::ZERO]);
    plan(&mut city);
    assert_eq!(city.metric(fleet::PLANNED_JOBS), Some(3));
}

#[test]
fn jobs_share_a_vehicle_unless_one_would_be_late() {
    for (due_s, counts) in [(9_000, [4, 0]), (1_200, [2, 2])] {
        let mut city = city();
        order(&mut city, "b/1", 100.0, 5e3);
        order(&mut city, "b/2", 6e3, 6.1e3);
        city.set("b/2", DUE_AT, city.now.0 / 1_000_000 + due_s);
        plan(&mut city);
        assert_eq!(["a/near", "a/far"].map(|van| stops(&city, van).len()), counts);
    }
}

#[test]
fn goods_are_fetched_from_a_vehicle_that_has_broken_down() {
    let mut city = city();
    order(&mut city, "b/job", 100.0, 2e3);
    plan(&mut city);
    serve(&mut city, "a/near", 1);
    drive(&mut city, "a/near", 1e3);
    city.report("a/near", fleet_vehicle::SERVICE_STATUS, ServiceStatus::Broken);
    plan(&mut city);
    assert_eq!(tour(&city, "a/far"), ["PickUp b/job", "Deliver b/job"]);
    assert!(stops(&city, "a/far")[0].place.distance_m(at(1e3)) < 2.0 && stops(&city, "a/near").is_empty());
    serve(&mut city, "a/far", 1);
    plan(&mut city);
    assert_eq!(city.in_force("b/job", CARRIED_BY), Some("a/far"));
}

#[test]
fn a_silent_vehicle_gets_no_new_job_and_is_named() {
    let mut city = city();
    city.advance(Duration::from_mins(16));
    drive(&mut city, "a/far", 9e3);
    order(&mut city, "b/job", 100.0, 2e3);
    plan(&mut city);
    assert_eq!(city.in_force("b/job", ASSIGNED_TO), Some("a/far"));
    assert_eq!(city.fallback(), "a/near: `location` is older than 15 min");
}

#[test]
fn only_clean_vehicles_are_sent_into_a_zone() {
    let mut city = city();
    city.register::<Zone>("b/centre", Some(at(0.0)));
    let area = r#"{"type":"Polygon","coordinates":[[[10,56.11],[11,56.11],[11,56.13],[10,56.13],[10,56.11]]]}"#;
    city.set("b/centre", zone::AREA, area);
    city.set("b/centre", zone::EMISSION_CLASS_MIN, 6);
    city.report("a/far", fleet_vehicle::EMISSION_CLASS, 6);
    order(&mut city, "b/job", 100.0, 2e3);
    plan(&mut city);
    assert_eq!(city.in_force("b/job", ASSIGNED_TO), Some("a/far"));
    drive(&mut city, "a/near", 2e3);
    plan(&mut city);
    assert_eq!(city.metric(fleet::VEHICLES_IN_BARRED_ZONES), Some(1));
}

#[test]
fn a_job_without_a_destination_reports_it_and_one_that_is_long_overdue_is_done() {
    let mut city = city();
    city.register::<kinds::Job>("b/lacking", Some(at(0.0)));
    order(&mut city, "b/old", 100.0, 2e3);
    city.set("b/old", DUE_AT, 1);
    plan(&mut city);
    assert_eq!(city.in_force("b/lacking", STATUS), Some(Status::Incomplete));
    assert_eq!(city.in_force("b/old", STATUS), Some(Status::Assigned));
}

#[test]
fn an_idle_vehicle_goes_to_where_jobs_came_at_this_time_of_day() {
    let mut city = city();
    (0..8).for_each(|number| order(&mut city, &format!("b/{number}"), 100.0, 2e3));
    plan(&mut city);
    serve(&mut city, "a/near", 16);
    plan(&mut city);
    let waits = [(); 2].map(|()| {
        city.advance(Duration::from_hours(12));
        drive(&mut city, "a/near", 2e3);
        drive(&mut city, "a/far", 9e3);
        plan(&mut city);
        tour(&city, "a/near") == ["Wait"]
    });
    assert_eq!((waits, stops(&city, "a/far")), ([false, true], vec![]));
    assert!(stops(&city, "a/near")[0].place.distance_m(at(100.0)) < 2.0);
}

#[test]
fn the_maximum_number_of_demand_cells_fits_into_the_state_and_is_reported_as_a_problem() {
    let mut city = city();
    let place = Point { latitude_e7: -800_000_000, longitude_e7: -1_700_000_000 }.into();
    let demand = Demand { place, part: 5.0, rate: Rate::assumed(1.0, 1.0, 1.0), jobs_this_hour: 1_000 };
    city.service::<Fleet>().demands = vec![demand; CELLS_MAX];
    assert!(city.service::<Fleet>().encoded_len() < STATE_BYTES_MAX - 20_000);
    plan(&mut city);
    assert_eq!(city.problem(), "it learns the demand only for the 7200 busiest areas and times of day");
}

/// The van `a/phone` reports nothing, and has the job `b/job`.
fn city_with_a_phone() -> (Harness, Vec<Stop>) {
    let mut city = Harness::new::<Fleet>();
    city.register::<FleetVehicle>("a/phone", Some(at(0.0)));
    city.set("a/phone", fleet_vehicle::SERVICE_PROVIDED, ServiceProvided::CargoTransport);
    order(&mut city, "b/job", 5e3, 6e3);
    plan(&mut city);
    assert_eq!(city.in_force("b/job", STATUS), Some(Status::Open), "nobody would see its tour");
    give_link(&mut city, "a/phone");
    plan(&mut city);
    let stops = recorded_stops(&city, "a/phone");
    (city, stops)
}

#[test]
fn a_delivery_by_phone_counts_once_it_cannot_be_undone() {
    let (mut city, stops) = city_with_a_phone();
    mark(&mut city, "a/phone", &stops, &[]);
    for status in [Status::Assigned, Status::Delivered] {
        city.advance(Duration::from_secs(50));
        plan(&mut city);
        assert_eq!((city.in_force("b/job", STATUS), city.fallback()), (Some(status), ""));
    }
}

#[test]
fn a_van_with_a_phone_keeps_its_job_until_its_link_ends() {
    let (mut city, _) = city_with_a_phone();
    add_vehicle(&mut city, "a/near", ServiceProvided::CargoTransport, 5e3);
    plan(&mut city);
    assert_eq!(city.in_force("b/job", ASSIGNED_TO), Some("a/phone"));
    city.set("city/link", kinds::link::STATUS, kinds::link::Status::Revoked);
    plan(&mut city);
    assert_eq!((city.in_force("b/job", ASSIGNED_TO), recorded_stops(&city, "a/phone")), (Some("a/near"), vec![]));
}

#[test]
fn goods_that_cannot_be_delivered_stay_aboard_until_the_next_day() {
    let (mut city, stops) = city_with_a_phone();
    mark(&mut city, "a/phone", &stops[..1], &stops[1..]);
    for (minutes, left) in [(2, &[][..]), (24 * 60, &stops[1..])] {
        city.advance(Duration::from_mins(minutes));
        plan(&mut city);
        assert_eq!(city.in_force("b/job", STATUS), Some(Status::PickedUp));
        assert_eq!(recorded_stops(&city, "a/phone"), left);
    }
}
