//! Two garages with 100 places, and a sign nearer to the first.

use kvarter_control::kinds::garage::{AVAILABLE_IN15_MINUTES, AVAILABLE_IN60_MINUTES, TOTAL_SPOT_NUMBER};
use kvarter_control::kinds::parking_guidance::{AVAILABLE_SPOT_NUMBER, COMPLETENESS, ERROR_IN60_MINUTES};
use kvarter_control::test_harness::{Harness, START, at};
use kvarter_conventions::time::MINUTE_US;

use super::*;

fn centre() -> Harness {
    let mut centre = Harness::new::<ParkingGuidance>();
    for (name, metres) in [("near", 50.0), ("far", 900.0)] {
        centre.register::<Garage>(name, Some(at(metres)));
        centre.report(name, TOTAL_SPOT_NUMBER, 100);
    }
    centre.register::<ParkingSign>("sign", Some(at(0.0)));
    centre
}

fn half_hour(number: i64) -> Time {
    Time(START.0 + number * 30 * MINUTE_US)
}

/// Garages report their cars after so many half hours.
fn count(centre: &mut Harness, number: i64, counts: &[(&str, i64)]) {
    centre.now = half_hour(number);
    for (garage, cars) in counts {
        centre.report(garage, OCCUPIED_SPOT_NUMBER, *cars);
    }
    centre.run();
}

fn shown(centre: &Harness) -> &str {
    centre.ordered("sign", parking_sign::DESTINATION).unwrap()
}

/// Each day cars arrive evenly from six to noon, and leave until midnight.
fn commuters(half_hour: i64) -> i64 {
    let of_day = half_hour % 48;
    ((of_day.clamp(12, 24) - 12) * 30 - (of_day - 24).max(0) * 15 + 2) / 4
}

#[test]
fn signs_lead_to_the_nearest_garage_with_free_spaces() {
    let mut centre = centre();
    count(&mut centre, 1, &[("near", 40), ("far", 40)]);
    assert_eq!(shown(&centre), "near");
    count(&mut centre, 2, &[("near", 98)]);
    assert_eq!(shown(&centre), "far");
    assert!(centre.reason("sign").starts_with("Leads to far, 900 m away"), "{}", centre.reason("sign"));
    assert!(centre.reason("near").starts_with("No sign leads here, since fewer than 5 spaces"));
    count(&mut centre, 3, &[("far", 100)]);
    assert_eq!(shown(&centre), "");
    assert_eq!(centre.metric(AVAILABLE_SPOT_NUMBER), Some(2));
}

#[test]
fn a_garage_that_has_been_silent_for_ten_days_is_left_out_and_named() {
    let mut centre = centre();
    centre.retire("far");
    count(&mut centre, 0, &[("near", 10)]);
    assert_eq!(shown(&centre), "near");
    count(&mut centre, 10 * 48, &[]);
    assert_eq!(shown(&centre), "");
    assert_eq!(centre.metric(AVAILABLE_SPOT_NUMBER), Some(0));
    assert!(centre.problem().starts_with("near: `occupiedSpotNumber` is older than 95 min"), "{}", centre.problem());
}

#[test]
fn a_count_that_drops_to_0_is_left_out_until_it_changes() {
    let mut centre = centre();
    count(&mut centre, 1, &[("near", 99), ("far", 40)]);
    count(&mut centre, 2, &[("near", 0), ("far", 41)]);
    assert_eq!(shown(&centre), "far");
    assert_eq!(centre.problem(), "near is left out: its `occupiedSpotNumber` has dropped to 0");
    count(&mut centre, 3, &[("near", 1), ("far", 42)]);
    assert_eq!(shown(&centre), "near");
}

#[test]
fn the_free_spaces_are_uncertain_while_all_garages_are_left_out() {
    let mut centre = centre();
    count(&mut centre, 1, &[("near", 99), ("far", 99)]);
    count(&mut centre, 2, &[("near", 0), ("far", 0)]);
    assert!(centre.doubts_metric(AVAILABLE_SPOT_NUMBER));
    count(&mut centre, 3, &[("near", 0), ("far", 1)]);
    assert!(!centre.doubts_metric(AVAILABLE_SPOT_NUMBER));
}

#[test]
fn the_free_spaces_of_garages_without_a_size_are_unknown() {
    let mut centre = Harness::new::<ParkingGuidance>();
    centre.register::<Garage>("near", None);
    centre.register::<Garage>("far", None);
    count(&mut centre, 1, &[("near", 40), ("far", 40)]);
    assert_eq!(centre.metric(AVAILABLE_SPOT_NUMBER), None);
    assert_eq!(centre.metric(COMPLETENESS), Some(0.0));
    centre.report("near", TOTAL_SPOT_NUMBER, 100);
    count(&mut centre, 2, &[("near", 41), ("far", 41)]);
    assert_eq!(centre.metric(AVAILABLE_SPOT_NUMBER), Some(59));
    assert_eq!(centre.metric(COMPLETENESS), Some(50.0));
}

#[test]
fn a_count_that_stays_the_same_for_three_days_is_left_out() {
    let mut centre = centre();
    (0..3 * 48).for_each(|number| count(&mut centre, number, &[("near", 10), ("far", commuters(number))]));
    assert_eq!(shown(&centre), "near");
    count(&mut centre, 3 * 48, &[("near", 10), ("far", 0)]);
    assert_eq!(shown(&centre), "far");
    assert_eq!(centre.problem(), "near is left out: its `occupiedSpotNumber` is frozen");
}

#[test]
fn a_silent_bay_is_not_counted_as_free() {
    let mut centre = centre();
    centre.register::<ParkingBay>("bay", None);
    centre.report("bay", parking_bay::STATUS, parking_bay::Status::Free);
    count(&mut centre, 1, &[]);
    assert_eq!(centre.metric(parking_guidance::AVAILABLE_BAYS), Some(1));
    count(&mut centre, 8, &[]);
    assert_eq!(centre.metric(parking_guidance::AVAILABLE_BAYS), Some(0));
}

#[test]
fn an_import_teaches_the_weekly_profile_and_steers_no_sign() {
    let mut centre = centre();
    count(&mut centre, 1, &[("far", 40)]);
    // Each hour of a day brings four cars.
    let history = (1..=21 * 24).rev().map(|hours| (half_hour(-2 * hours), (4 * ((36 - hours % 24) % 24)) as f64));
    centre.import("near", OCCUPIED_SPOT_NUMBER, history);
    count(&mut centre, 2, &[("far", 40)]);
    assert_eq!(shown(&centre), "far");
    count(&mut centre, 3, &[("near", 52)]);
    assert_eq!(centre.reported("near", AVAILABLE_IN60_MINUTES), Some(44));
}

#[test]
fn no_sign_leads_to_a_garage_that_lets_nobody_in() {
    use Status::{AlmostFull, ClosedAbnormal, FullAtEntrance, Open};
    let mut centre = centre();
    let cases = [(Open, "near"), (ClosedAbnormal, "far"), (FullAtEntrance, "far"), (AlmostFull, "near")];
    for (number, (status, nearest)) in (1..).zip(cases) {
        centre.report("near", STATUS, status);
        count(&mut centre, number, &[("near", 40), ("far", 40)]);
        assert_eq!(shown(&centre), nearest, "{status:?}");
    }
    centre.set("near", STATUS, Status::Closed);
    count(&mut centre, 5, &[("near", 40), ("far", 40)]);
    assert_eq!(shown(&centre), "far", "an operator has closed it");
}

#[test]
fn a_garage_may_report_each_car() {
    let mut centre = centre();
    (1..=14 * 48).for_each(|number| count(&mut centre, number, &[("near", 40 + number % 2)]));
    for number in 1..=1_000 {
        centre.advance(Duration::from_secs(2));
        centre.report("near", OCCUPIED_SPOT_NUMBER, 40 + number % 2);
    }
    centre.run();
    assert!(matches!(centre.reported("near", AVAILABLE_IN15_MINUTES), Some(59..=61)));
    assert!(centre.stored().iter().all(|item| item.len() < 8_192));
}

#[test]
fn a_garage_that_fills_every_morning_is_expected_to_do_so_again() {
    let mut centre = centre();
    (1..=14 * 48 + 18).for_each(|number| count(&mut centre, number, &[("near", commuters(number))]));
    // It is nine o'clock, and there are 45 cars.
    let expected = centre.reported("near", AVAILABLE_IN60_MINUTES).unwrap();
    assert!((39..=41).contains(&expected), "{expected}");
    let error = centre.metric(ERROR_IN60_MINUTES).unwrap();
    assert!(error < 2.0, "{error}");
}

#[test]
fn forecasts_follow_local_time_when_the_clocks_change() {
    let mut centre = centre();
    let zone = centre.time_zone.clone();
    let change = jiff::civil::date(2026, 3, 29).to_zoned_datetime(zone.clone()).unwrap().timestamp();
    let half_hours = (change.as_microsecond() - START.0) / (30 * MINUTE_US);
    let report = |centre: &mut Harness, number: i64| {
        let clock =
            jiff::Timestamp::from_microsecond(half_hour(number).0).unwrap().to_zoned_datetime(zone.clone()).time();
        // Forty cars arrive at eight o'clock and leave at six.
        count(centre, number, &[("near", if (8..18).contains(&clock.hour()) { 40 } else { 0 })]);
        (clock.hour(), clock.minute())
    };
    for number in half_hours - 14 * 48..half_hours {
        report(&mut centre, number);
    }
    // The first Monday of summer time, half an hour before they arrive.
    let mut number = half_hours;
    while report(&mut centre, number) != (7, 30) || number < half_hours + 48 {
        number += 1;
    }
    assert_eq!(centre.reported("near", AVAILABLE_IN60_MINUTES), Some(60));
}

/// Plays until nine o'clock on the day `until`, and returns the free places that are expected at ten. Day 0 is a Monday.
/// From eight to noon, `arrivals` of the day come in each half hour. All leave at six.
fn expected_at_ten(centre: &mut Harness, until: i64, arrivals: impl Fn(i64) -> i64) -> i64 {
    for number in 1..=until * 48 + 18 {
        let half_hours = if number % 48 < 36 { (number % 48).clamp(16, 24) - 16 } else { 0 };
        count(centre, number, &[("near", half_hours * arrivals(number / 48))]);
    }
    centre.reported("near", AVAILABLE_IN60_MINUTES).unwrap()
}

fn arrivals_by_type_of_day(day: i64) -> i64 {
    [10, 10, 10, 10, 10, 5, 1][usize::try_from(day % 7).unwrap()]
}

#[test]
fn working_days_saturdays_and_sundays_have_their_own_forecasts() {
    let [tuesday, saturday, sunday] =
        [1, 12, 13].map(|day| expected_at_ten(&mut centre(), day, arrivals_by_type_of_day));
    assert_eq!([tuesday, saturday, sunday], [60, 80, 96]);
}

#[test]
fn a_weekly_market_day_is_expected_to_be_busier() {
    let market = |day: i64| if day % 7 == 2 { 12 } else { 2 };
    // Both Wednesdays begin alike, so only the earlier weeks differ.
    let with_markets = expected_at_ten(&mut centre(), 16, market);
    let without = expected_at_ten(&mut centre(), 16, |day| if day == 16 { 12 } else { 2 });
    assert!(with_markets < without, "{with_markets} and {without}");
}

#[test]
fn a_holiday_is_forecast_like_a_sunday_and_is_not_learnt() {
    let with_holiday = |until: i64, holiday_arrivals: i64| {
        let mut centre = centre();
        centre.calendar = kvarter_conventions::Calendar::default().with_day(2026, 1, 14);
        expected_at_ten(
            &mut centre,
            until,
            |day| if day == 9 { holiday_arrivals } else { arrivals_by_type_of_day(day) },
        )
    };
    assert_eq!(with_holiday(9, 1), 96);
    assert_eq!([10, 13, 16].map(|day| with_holiday(day, 4)), [60, 96, 60]);
}

#[test]
fn a_day_that_begins_busier_than_usual_is_expected_to_stay_busier() {
    // There are 20 cars. Usually 10 more come within the hour, and today 20 will.
    assert_eq!(expected_at_ten(&mut centre(), 3, |day| if day == 3 { 10 } else { 5 }), 66);
}

#[test]
fn a_count_that_drops_to_0_does_not_change_the_next_forecasts() {
    let mut centre = centre();
    for number in 1..=2 * 48 + 18 {
        let cars = if number == 48 + 20 { 0 } else { 80 + number % 2 };
        count(&mut centre, number, &[("near", cars)]);
    }
    assert_eq!(centre.reported("near", AVAILABLE_IN60_MINUTES), Some(20));
}

#[test]
fn a_garage_whose_cars_and_free_spaces_no_longer_add_up_is_left_out_unless_they_never_did() {
    for (reserved, expected) in [(0, "far"), (10, "near")] {
        let mut centre = centre();
        for step in 1..=52 {
            let cars = 40 + step % 2;
            let missed = if step > 50 { 20 } else { 0 };
            centre.now = half_hour(step);
            centre.report("near", garage::AVAILABLE_SPOT_NUMBER, 100 - reserved - cars);
            count(&mut centre, step, &[("near", cars - missed), ("far", cars)]);
        }
        assert_eq!(shown(&centre), expected);
        assert_eq!(centre.problem().contains("no longer fits its `availableSpotNumber`"), reserved == 0);
    }
}

/// The free spaces follow from the count here, so the garage has no second source.
#[test]
fn no_reading_tells_a_garages_only_counter_that_drifts_from_cars_that_leave() {
    let play = |missed_per_step: i64, leaving_per_step: i64| {
        let mut centre = centre();
        let mut seen = Vec::new();
        for step in 1..10 {
            let counted = 100 - (leaving_per_step + missed_per_step) * step;
            centre.now = half_hour(step);
            centre.report("near", garage::AVAILABLE_SPOT_NUMBER, 100 - counted);
            count(&mut centre, step, &[("near", counted), ("far", 40 + step)]);
            seen.push((counted, shown(&centre).to_owned(), centre.fallback().to_owned()));
        }
        (seen, leaving_per_step == 0)
    };
    let ((drifting, stays_full), (healthy, is_full)) = (play(3, 0), play(0, 3));
    assert_eq!((drifting.last().unwrap().1.as_str(), stays_full, is_full), ("near", true, false));
    assert_eq!(drifting, healthy);
}
