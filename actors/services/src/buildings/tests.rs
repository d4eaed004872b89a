//! One building, from a Monday at midnight on.

use kvarter_control::Time;
use kvarter_control::kinds::building::{self, AIR_FLOW, CO2, OPENING_HOURS, OnHolidays, PLAN, TEMPERATURE};
use kvarter_control::kinds::{ElectricityPrice, electricity_price};
use kvarter_control::test_harness::{Harness, START};
use kvarter_conventions::time::HOUR;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;

mod gain;

fn town() -> Harness {
    let mut town = Harness::new::<Buildings>();
    town.register::<Building>("hall", None);
    town
}

/// The local times of a week at which the building is aired.
fn aired_hours(town: &mut Harness) -> Vec<String> {
    let mut aired = Vec::new();
    for _ in 0..7 * 24 {
        town.report("hall", AIR_FLOW, town.ordered("hall", AIR_FLOW).unwrap_or(60.0));
        town.report("hall", TEMPERATURE, 21.0);
        town.run();
        if town.ordered("hall", AIR_FLOW) > Some(0.0) {
            let now = jiff::Timestamp::from_microsecond(town.now.0).unwrap().to_zoned_datetime(town.time_zone.clone());
            aired.push(now.strftime("%a %H").to_string());
        }
        town.advance(HOUR);
    }
    aired
}

#[test]
fn a_building_is_warm_when_it_opens_and_a_slow_one_starts_earlier() {
    let starts_h = [2.0, 0.8].map(|warming_k_h: f64| {
        let mut town = town();
        let mut indoor_c = 20.0_f64;
        let mut start_h = 0.0;
        for step in 0..12 * 48 {
            let hour = f64::from(step % 48) / 2.0;
            town.advance(HOUR / 2);
            town.report("hall", TEMPERATURE, indoor_c + f64::from(step % 2) / 100.0);
            town.report("hall", PEOPLE_OCCUPANCY, if (11.5..18.0).contains(&hour) { 90 } else { 0 });
            town.run();
            assert!(hour != 11.5 || indoor_c > 20.0, "{indoor_c} at step {step}");
            let setpoint_c = town.ordered("hall", TEMPERATURE_SETPOINT).unwrap();
            if hour < 11.5 && setpoint_c == 16.0 {
                start_h = hour;
            }
            indoor_c = setpoint_c.clamp(indoor_c - 0.4, indoor_c + warming_k_h / 2.0);
        }
        start_h
    });
    assert!(starts_h[0] >= 6.5 && (1.0..4.5).contains(&starts_h[1]), "{starts_h:?}");
}

#[test]
fn the_hours_of_a_building_are_learnt_in_a_week() {
    let mut town = town();
    let mut progress_after = |days: u32| {
        for _ in 0..days * 24 {
            town.advance(HOUR);
            town.report("hall", PEOPLE_OCCUPANCY, 0);
        }
        town.run();
        town.learning().to_owned()
    };
    assert_eq!(progress_after(6), "has learnt the week of 0 of 1 buildings");
    assert_eq!(progress_after(1), "");
}

#[test]
fn a_building_without_a_counter_of_people_is_aired_in_its_opening_hours() {
    let mut town = town();
    town.set("hall", OPENING_HOURS, r#"["monday",8,10,"sunday",23,1]"#);
    assert_eq!(aired_hours(&mut town), ["Mon 00", "Mon 08", "Mon 09", "Sun 23"]);
}

#[test]
fn a_building_without_counter_and_opening_hours_is_aired_on_working_days() {
    let aired = aired_hours(&mut town());
    assert_eq!(aired.len(), 5 * 12);
    assert_eq!([&aired[0], &aired[59]], ["Mon 06", "Fri 17"]);
}

#[test]
fn a_building_without_a_counter_is_neither_heated_nor_aired_on_sunday_night_and_is_named() {
    let mut town = town();
    for _ in 0..20 * 24 + 3 {
        town.advance(HOUR);
        town.report("hall", TEMPERATURE, 20.0);
        town.report("hall", AIR_FLOW, 0.0);
        town.run();
    }
    assert_eq!(town.ordered("hall", TEMPERATURE_SETPOINT), Some(16.0));
    assert_eq!(town.ordered("hall", AIR_FLOW), Some(0.0));
    assert!(town.fallback().starts_with("hall has no `openingHours` or `peopleOccupancy`"), "{}", town.fallback());
}

fn air_after_an_hour(town: &mut Harness, people: i64, co2_ppm: Option<f64>) -> f64 {
    town.advance(HOUR);
    town.report("hall", AIR_FLOW, 60.0);
    town.report("hall", PEOPLE_OCCUPANCY, people);
    town.report("hall", TEMPERATURE, 21.0);
    if let Some(co2_ppm) = co2_ppm {
        town.report("hall", CO2, co2_ppm);
    }
    town.run();
    town.ordered("hall", AIR_FLOW).unwrap()
}

#[test]
fn air_follows_co2_and_is_full_without_its_sensor() {
    let mut town = town();
    let air = [Some(600.0), Some(1_020.0), None].map(|co2_ppm| air_after_an_hour(&mut town, 9, co2_ppm));
    assert_eq!(air, [58.0, 72.0, 100.0]);
    assert!(town.fallback().starts_with("hall is ventilated fully, since its CO2 is unknown"), "{}", town.fallback());
}

#[test]
fn bad_air_is_replaced_although_the_counter_sees_nobody() {
    assert_eq!(air_after_an_hour(&mut town(), 0, Some(1_020.0)), 72.0);
}

#[test]
fn a_co2_of_zero_is_not_fresh_air() {
    assert_eq!(air_after_an_hour(&mut town(), 9, Some(0.0)), 100.0);
}

/// Reports a temperature after some minutes, and returns whether the service distrusts it.
fn has_jumped(town: &mut Harness, minutes: u64, indoor_c: f64) -> bool {
    town.advance(Duration::from_mins(minutes));
    town.report("hall", TEMPERATURE, indoor_c);
    town.run();
    town.fallback().contains("hall is heated by its usual hours, since its temperature has jumped")
}

#[test]
fn a_building_whose_temperature_has_jumped_is_heated_by_its_hours_until_the_reading_returns() {
    let mut town = town();
    town.set("hall", OPENING_HOURS, r#"["monday",8,16]"#);
    assert!(!has_jumped(&mut town, 10, 16.0));
    assert!([24.0, 24.1, 23.9].iter().all(|indoor_c| has_jumped(&mut town, 20, *indoor_c)));
    assert_eq!(town.ordered("hall", TEMPERATURE_SETPOINT), Some(20.5));
    assert!(!has_jumped(&mut town, 10, 16.5));
}

#[test]
fn a_temperature_that_has_jumped_is_trusted_again_after_two_days() {
    let mut town = town();
    has_jumped(&mut town, 10, 16.0);
    let distrusted = (0..110).filter(|step| has_jumped(&mut town, 30, 24.0 + f64::from(step % 2) / 10.0));
    assert_eq!(distrusted.count(), 2 * 48 + 1);
}

#[test]
fn neither_an_opened_window_nor_a_gap_of_hours_is_a_jump() {
    let mut town = town();
    for (minutes, indoor_c) in [(10, 21.0), (10, 14.0), (10, 12.0), (10, 18.0), (10, 20.0), (360, 12.0), (360, 22.0)] {
        assert!(!has_jumped(&mut town, minutes, indoor_c), "{indoor_c} °C");
    }
}

const WORKING_WEEK: &str = r#"["monday",8,16,"tuesday",8,16,"wednesday",8,16,"thursday",8,16,"friday",8,16]"#;

fn time(text: &str) -> Time {
    Time(text.parse::<jiff::Timestamp>().unwrap().as_microsecond())
}

fn setpoints_at<const N: usize>(town: &mut Harness, now: &str, buildings: [&str; N]) -> [f64; N] {
    town.now = time(now);
    town.run();
    buildings.map(|name| town.ordered(name, TEMPERATURE_SETPOINT).unwrap())
}

#[test]
fn on_a_public_holiday_a_building_has_its_sunday_hours_unless_configured_otherwise() {
    let mut town = town();
    town.configure(buildings::PUBLIC_HOLIDAYS, buildings::PublicHolidays::Denmark);
    for name in ["home", "library", "depot"] {
        town.register::<Building>(name, None);
    }
    town.set("home", OPENING_HOURS, r#"["thursday",0,24,"sunday",0,24]"#);
    town.set("library", OPENING_HOURS, r#"["thursday",8,16,"sunday",10,14]"#);
    town.set("library", building::ON_HOLIDAYS, OnHolidays::Closed);
    town.set("depot", building::ON_HOLIDAYS, OnHolidays::AsUsual);
    let all = ["hall", "home", "library", "depot"];
    assert_eq!(setpoints_at(&mut town, "2026-04-02T12:00+02", all), [16.0, 20.5, 16.0, 20.5], "Maundy Thursday");
    assert_eq!(town.reason("hall"), "Set back to 16 °C, since today is a public holiday or a closing day.");
    assert_eq!(setpoints_at(&mut town, "2026-04-06T23:00+02", ["hall"]), [20.5], "it preheats after Easter");
    assert_eq!(setpoints_at(&mut town, "2026-04-09T12:00+02", all), [20.5; 4]);
}

#[test]
fn the_holidays_of_the_towns_calendar_apply_without_a_setting() {
    let mut town = town();
    town.calendar = kvarter_conventions::Calendar::of_country("SE").with_day(2026, 1, 8);
    assert_eq!(setpoints_at(&mut town, "2026-01-06T12:00+01", ["hall"]), [16.0], "Epiphany");
    assert_eq!(setpoints_at(&mut town, "2026-01-07T12:00+01", ["hall"]), [20.5]);
    assert_eq!(setpoints_at(&mut town, "2026-01-08T12:00+01", ["hall"]), [16.0], "the town's own day");
}

#[test]
fn closing_days_apply_to_their_group_from_the_first_to_the_last() {
    let mut town = town();
    town.register::<Building>("school", None);
    town.set("school", building::CLOSING_GROUP, "Schools");
    let [tuesday, wednesday, friday] = [6, 7, 9].map(|day| time(&format!("2026-01-0{day}T00:00+01")).seconds());
    let days = format!(r#"[{tuesday},{wednesday},"schools",{friday},{friday},"all",{friday},{tuesday},"all"]"#);
    town.configure(buildings::CLOSING_DAYS, &days);
    let week =
        [5, 6, 7, 8, 9].map(|day| setpoints_at(&mut town, &format!("2026-01-0{day}T12:00+01"), ["hall", "school"]));
    assert_eq!(week, [[20.5, 20.5], [20.5, 16.0], [20.5, 16.0], [20.5, 20.5], [16.0, 16.0]]);
    assert!(town.problem().starts_with("row 3 of `closingDays` is ignored"), "{}", town.problem());
}

#[test]
fn on_a_holiday_a_building_with_learnt_hours_is_heated_only_when_occupied() {
    let mut town = town();
    town.configure(buildings::PUBLIC_HOLIDAYS, buildings::PublicHolidays::Denmark);
    town.now = time("2026-05-04T00:00+02");
    for hour in 0..10 * 24 + 11 {
        let is_used = hour / 24 % 7 < 5 && hour < 10 * 24 && (8..16).contains(&(hour % 24));
        town.report("hall", PEOPLE_OCCUPANCY, if is_used { 40 } else { 0 });
        town.advance(HOUR);
    }
    assert_eq!(setpoints_at(&mut town, "2026-05-14T11:00+02", ["hall"]), [16.0], "Ascension Day");
    town.report("hall", PEOPLE_OCCUPANCY, 3);
    assert_eq!(setpoints_at(&mut town, "2026-05-14T11:05+02", ["hall"]), [20.5]);
}

#[test]
fn an_opening_after_a_change_of_the_clocks_is_at_its_local_time() {
    let mut town = town();
    town.set("hall", OPENING_HOURS, r#"["sunday",10,12]"#);
    setpoints_at(&mut town, "2026-03-28T15:00+01", ["hall"]);
    assert_eq!(town.reason("hall"), "Set back to 16 °C, since it does not open until 10:00 on 29 March.");
}

#[test]
fn a_building_has_its_own_comfort() {
    let mut town = town();
    town.register::<Building>("store", None);
    town.set("store", building::COMFORT_TEMPERATURE, 12.0);
    town.set("hall", building::SETBACK_TEMPERATURE, 18.0);
    town.set("hall", building::CO2_MAX, 1_400.0);
    assert_eq!(air_after_an_hour(&mut town, 9, Some(1_020.0)), 58.0);
    assert_eq!(
        town.reason("hall"),
        "Heats to 20.5 °C and ventilates to stay below 1400 ppm of CO2, since it is open or in use."
    );
    assert_eq!(setpoints_at(&mut town, "2026-01-05T12:00+01", ["hall", "store"]), [20.5, 12.0]);
    assert_eq!(setpoints_at(&mut town, "2026-01-10T12:00+01", ["hall", "store"]), [18.0, 12.0]);
}

/// Pairs of hours since the start and a set point.
fn plan(town: &Harness) -> Vec<[f64; 2]> {
    let cells: Vec<f64> = serde_json::from_str(town.reported("hall", PLAN).unwrap()).unwrap();
    cells.chunks(2).map(|row| [((row[0] - START.seconds()) / HOUR_S * 10.0).round() / 10.0, row[1]]).collect()
}

#[test]
fn heating_starts_as_planned_and_each_phase_has_its_reason() {
    let mut town = town();
    town.set("hall", OPENING_HOURS, r#"["monday",10,16]"#);
    town.set("hall", building::SETBACK_TEMPERATURE, 18.0);
    let mut plans = Vec::new();
    let mut reasons = Vec::new();
    for step in 0..17 * 6 {
        town.report("hall", TEMPERATURE, 18.0 + f64::from(step % 2) / 20.0);
        town.run();
        plans.push(plan(&town));
        reasons.push(town.reason("hall"));
        town.advance(HOUR / 6);
    }
    plans.dedup();
    reasons.dedup();
    let expected: [&[[f64; 2]]; 3] =
        [&[[0.0, 18.0], [4.9, 20.5], [16.0, 18.0]], &[[5.0, 20.5], [16.0, 18.0]], &[[16.0, 18.0]]];
    assert_eq!(plans, expected);
    assert_eq!(
        reasons,
        [
            "Set back to 18 °C, since it does not open until 10:00.",
            "Preheats to 20.5 °C for the opening at 10:00, since it needs 1.5 h for each degree.",
            "Heats to 20.5 °C, since it is open or in use. Its CO2 or its air flow is unknown.",
            "Set back to 18 °C, since it does not open in the next 24 hours.",
        ]
    );
}

#[test]
fn heat_is_stored_before_expensive_hours() {
    let mut town = town();
    town.register::<ElectricityPrice>("market", None);
    town.report("market", electricity_price::PRICE, 40.0);
    town.report("market", electricity_price::COMING_PRICES, "[90,100,110]");
    town.report("hall", PEOPLE_OCCUPANCY, 9);
    town.run();
    let reason = "Stores heat at 20.8 °C, since electricity costs 40 EUR/MWh now and 100 EUR/MWh in the next hours.";
    assert_eq!(town.reason("hall"), reason);
}

#[test]
fn advice_does_not_learn_from_a_building_that_its_own_control_keeps_warm() {
    let mut town = town();
    town.set_mode("buildings", Mode::Advise);
    town.set("hall", OPENING_HOURS, WORKING_WEEK);
    for step in 0..2 * 39 {
        town.report("hall", TEMPERATURE, 20.5 + f64::from(step % 2) / 100.0);
        town.run_after(HOUR / 2);
    }
    assert!(town.reason("hall").starts_with("Advice only: Heats to 20.5 °C"), "{}", town.reason("hall"));
}

#[test]
fn a_thermometer_that_stays_far_above_the_set_point_of_a_running_heat_pump_is_not_trusted() {
    // Without heating, it is the sun that warms the rooms.
    for (heat_pump_kw, has_drifted) in [(0.2, false), (5.0, true)] {
        let mut town = town();
        town.register::<Weather>("mast", None);
        town.set("hall", building::HEAT_PUMP_RATING, 10.0);
        town.advance(9 * HOUR);
        for step in 0..12 {
            let noise = f64::from(step % 2) / 100.0;
            town.report("mast", kinds::weather::TEMPERATURE, 2.0 + noise);
            town.report("hall", TEMPERATURE_SETPOINT, 20.5);
            town.report("hall", TEMPERATURE, 23.0 + noise);
            town.report("hall", building::HEAT_PUMP_POWER, heat_pump_kw + noise);
            town.run_after(HOUR / 6);
        }
        assert_eq!(town.fallback().contains("stays far above the set point"), has_drifted, "{}", town.fallback());
    }
}
