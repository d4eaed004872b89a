//! The tours of the next working day, trucks without a gateway, kinds of waste, and the gain.

use kvarter_control::kinds::fleet_vehicle::{COMPARTMENTS, DAYS_OFF, PLANNED_TOURS, SHIFT_START, STOPS, WASTE_KINDS};
use kvarter_control::kinds::waste_container::{PLANNED_EMPTYINGS, STORED_WASTE_KIND, StoredWasteKind};
use kvarter_conventions::time::DAY;
use serde_json::Value;

use super::*;

/// Like [`city`], with trucks that report nothing and whose shifts begin at 06:00. It is Monday at 01:00, their
/// day off.
pub(super) fn town(trucks: &[&str], bins: &[(f64, f64, f64)]) -> Harness {
    let mut town = city(bins);
    town.retire("a/truck");
    for truck in trucks {
        town.register::<FleetVehicle>(truck, Some(at(0.0)));
        town.set(truck, fleet_vehicle::SERVICE_PROVIDED, ServiceProvided::GarbageCollection);
        town.set(truck, SHIFT_START, 6.0);
        town.set(truck, DAYS_OFF, r#"["monday"]"#);
    }
    town
}

fn rows(list: Option<&str>, columns: usize) -> Vec<Vec<Value>> {
    let cells: Vec<Value> = serde_json::from_str(list.unwrap_or("[]")).unwrap();
    cells.chunks(columns).map(<[Value]>::to_vec).collect()
}

/// The bins and the status of each of its tours.
fn tours(town: &Harness, truck: &str) -> Vec<String> {
    let in_words = |row: &Vec<Value>| format!("{} {}", row[2], row[4].as_str().unwrap());
    rows(town.reported(truck, PLANNED_TOURS), 6).iter().map(in_words).collect()
}

pub(super) fn emptyings(town: &Harness, bin: usize) -> Vec<Vec<Value>> {
    rows(town.reported(&format!("b/{bin}"), PLANNED_EMPTYINGS), 5)
}

#[test]
fn a_truck_without_a_gateway_gets_tomorrows_tour_in_either_mode_and_no_desired_stops() {
    for (mode, status, prefix) in [(Mode::Automatic, "1 binding", ""), (Mode::Advise, "1 advice", "Advice only: ")] {
        let mut town = town(&["a/one"], &[(900.0, 0.6, 0.3), (-900.0, 0.0, 0.2)]);
        town.set_mode("city/waste", mode);
        plan(&mut town);
        assert_eq!(tours(&town, "a/one"), [status]);
        let reason =
            "Fills 30 % a day, and would overflow at 09:00 on 6 January; one empties it at 06:03 on 6 January.";
        assert_eq!(town.reason("b/0"), format!("{prefix}{reason}"));
        assert_eq!((town.in_force("a/one", STOPS), town.names::<Tour>().len(), town.fallback()), (None, 0, ""));
    }
}

/// A truck that works each day from 06:00 to 14:00, and a bin that is nearly full.
fn working_town() -> Harness {
    let mut town = town(&["a/one"], &[(900.0, 0.9, 0.2)]);
    town.set("a/one", DAYS_OFF, "[]");
    town
}

#[test]
fn the_day_on_which_the_service_becomes_automatic_gets_a_tour_for_what_is_left_of_its_shift() {
    let cases = [(0, "06:00."), (7, "08:15."), (13, "06:00 on 6 January."), (24, "06:00."), (31, "08:15.")];
    for (hours, begin) in cases {
        for before in [Mode::Off, Mode::Advise] {
            let mut town = working_town();
            town.set_mode("city/waste", before);
            plan(&mut town);
            town.advance(Duration::from_hours(hours));
            town.set_mode("city/waste", Mode::Automatic);
            plan(&mut town);
            let reason = town.reason("a/one");
            assert!(reason.starts_with("Empties 1 bin") && reason.ends_with(begin), "{hours} h, {before:?}: {reason}");
            assert!(tours(&town, "a/one").contains(&"1 binding".to_owned()), "{hours} h, {before:?}");
        }
    }
}

#[test]
fn a_tour_that_was_planned_on_its_day_takes_new_bins_until_it_begins() {
    for (hours, expected) in [(4, ["2 binding", "0 binding"]), (6, ["1 binding", "1 binding"])] {
        let mut town = working_town();
        plan(&mut town);
        town.advance(Duration::from_hours(hours));
        town.register::<WasteContainer>("b/new", Some(at(800.0)));
        town.report("b/new", FILLING_LEVEL, 0.99);
        town.restart();
        plan(&mut town);
        assert_eq!(tours(&town, "a/one"), expected, "after {hours} h");
    }
}

#[test]
fn new_levels_change_tomorrows_tour_only_until_the_plan_time_also_after_a_restart() {
    let mut town = town(&["a/one"], &[(900.0, 0.0, 0.1), (-900.0, 0.0, 0.1), (500.0, 0.0, 0.1)]);
    plan(&mut town);
    let planned = [(17, "b/0"), (4, "b/1"), (3, "b/2")].map(|(hours, bin)| {
        town.advance(Duration::from_hours(hours));
        town.report(bin, FILLING_LEVEL, 0.99);
        town.restart();
        plan(&mut town);
        tours(&town, "a/one").join(", ")
    });
    assert_eq!(planned, ["1 binding", "1 binding", "1 binding, 2 binding"]);
}

#[test]
fn a_bin_counts_as_emptied_by_its_sheet_until_its_sensor_contradicts_it() {
    let mut town = town(&["a/one"], &[(900.0, 0.9, 0.2)]);
    plan(&mut town);
    town.advance(Duration::from_hours(36));
    plan(&mut town);
    assert_eq!(tours(&town, "a/one"), ["1 binding", "0 binding"]);
    town.report("b/0", FORECAST_AT, town.now.seconds());
    town.report("b/0", FULL_AT, town.now.seconds());
    town.advance(Duration::from_hours(5));
    plan(&mut town);
    assert_eq!(tours(&town, "a/one"), ["1 binding", "1 binding"]);
}

#[test]
fn only_a_binding_sheet_keeps_its_bins_from_a_connected_truck() {
    // After its shift, a truck whose tour was only advice gets no binding one.
    for (mode, hours, taken) in [(Mode::Automatic, 24, 0), (Mode::Advise, 38, 1)] {
        let mut town = town(&["a/one"], &[(900.0, 0.9, 0.5)]);
        town.set_mode("city/waste", mode);
        plan(&mut town);
        town.advance(Duration::from_hours(hours));
        town.set_mode("city/waste", Mode::Automatic);
        add_vehicle(&mut town, "c/connected", ServiceProvided::GarbageCollection, 0.0);
        plan(&mut town);
        assert_eq!(bins(&town, "c/connected").len(), taken);
    }
}

#[test]
fn a_connected_truck_gets_a_forecast_before_its_shift_and_stops_in_it() {
    let mut town = city(&[(900.0, 0.9, 0.5)]);
    town.set("a/truck", SHIFT_START, 6.0);
    plan(&mut town);
    assert_eq!(
        (tours(&town, "a/truck"), stops(&town, "a/truck")),
        (vec!["1 forecast".to_owned(), "0 forecast".to_owned()], vec![])
    );
    town.advance(Duration::from_hours(5));
    drive(&mut town, "a/truck", 0.0);
    plan(&mut town);
    assert_eq!(bins(&town, "a/truck"), ["b/0"]);
}

#[test]
fn the_tours_are_those_of_the_next_day_with_a_shift() {
    let mut town = town(&["a/one"], &[(900.0, 0.9, 0.5)]);
    town.set("a/one", DAYS_OFF, r#"["monday","tuesday","wednesday"]"#);
    plan(&mut town);
    assert_eq!(
        town.reason("a/one"),
        "Empties 1 bin(s) that are due on a tour of 2.3 km, which begins at 06:00 on 8 January."
    );
}

#[test]
fn trucks_with_shifts_share_the_work_unless_that_is_switched_off() {
    let street: Vec<_> = (0..30).map(|number| (2e3 + 20.0 * f64::from(number), 0.9, 0.5)).collect();
    for (shares, least) in [(true, 12..=15), (false, 0..=0)] {
        let mut town = town(&["a/one", "a/two"], &street);
        town.configure(waste::SHARE_WORK, shares);
        town.configure(waste::STOP_TIME, 120.0);
        plan(&mut town);
        let counts =
            ["a/one", "a/two"].map(|truck| (0..30).filter(|bin| emptyings(&town, *bin)[0][1] == truck).count());
        assert!(least.contains(&counts[0].min(counts[1])), "{counts:?}");
    }
}

#[test]
fn no_second_truck_drives_out_for_a_few_bins() {
    let mut town = town(&["a/one", "a/two"], &[(2e3, 0.9, 0.5), (2.1e3, 0.9, 0.5), (2.2e3, 0.9, 0.5)]);
    plan(&mut town);
    let mut counts = [tours(&town, "a/one"), tours(&town, "a/two")].concat();
    counts.sort();
    assert_eq!(counts, ["0 binding", "3 binding"]);
}

#[test]
fn a_truck_takes_only_its_kinds_of_waste_and_unloads_before_it_would_mix_them() {
    for (compartments, unloadings) in [(1, 2), (2, 1)] {
        let mut town = town(&["a/one"], &[(300.0, 0.9, 0.5), (310.0, 0.9, 0.5), (320.0, 0.9, 0.5), (330.0, 0.9, 0.5)]);
        town.set("a/one", WASTE_KINDS, r#"["glass","paper"]"#);
        town.set("a/one", COMPARTMENTS, compartments);
        town.set("b/0", STORED_WASTE_KIND, StoredWasteKind::Glass);
        town.set("b/1", STORED_WASTE_KIND, StoredWasteKind::Paper);
        town.set("b/2", STORED_WASTE_KIND, StoredWasteKind::Glass);
        plan(&mut town);
        assert_eq!((0..3).filter(|bin| emptyings(&town, *bin)[0][3] != 0).count(), unloadings);
        assert!(town.reason("b/3").contains("no truck takes `inorganic` waste"), "{}", town.reason("b/3"));
        assert!(town.fallback().contains("b/3 fits no truck"), "{}", town.fallback());
    }
}

#[test]
fn a_bin_that_does_not_fit_into_the_shift_has_that_as_its_reason() {
    let mut town = town(&["a/one"], &[(900.0, 0.9, 0.5), (-9e3, 0.9, 0.5)]);
    town.set("a/one", fleet_vehicle::SHIFT_END, 6.5);
    plan(&mut town);
    assert!(town.reason("b/1").ends_with("the trucks that could take it are full."), "{}", town.reason("b/1"));
}

#[test]
fn the_gain_is_the_distance_saved_against_fixed_rounds_in_either_mode() {
    for mode in [Mode::Automatic, Mode::Advise] {
        // The bin is 2.6 km there and back. It needs one emptying in the four days that are counted.
        let mut town = town(&["a/one"], &[(1e3, 0.6, 0.15)]);
        town.set_mode("city/waste", mode);
        town.configure(waste::ROUND_DAYS, 1.0);
        for _ in 0..11 {
            plan(&mut town);
            town.advance(DAY / 2);
        }
        let gain = if mode == Mode::Automatic { town.gain() } else { town.possible_gain() };
        assert!((gain.amount - 7.8).abs() < 0.01, "{mode:?}: {gain:?}");
        assert!(gain.co2_kg.is_some_and(|kg| (kg - 1.3 * 7.8).abs() < 0.02), "{gain:?}");
    }
}

#[test]
fn a_truck_that_is_off_on_sundays_has_no_shift_on_a_holiday() {
    for (days_off, date) in [(r#"["monday"]"#, "6 January."), (r#"["sunday","monday"]"#, "7 January.")] {
        let mut town = town(&["a/one"], &[(900.0, 0.6, 0.3)]);
        town.calendar = kvarter_conventions::Calendar::default().with_day(2026, 1, 6);
        town.set("a/one", DAYS_OFF, days_off);
        plan(&mut town);
        assert!(town.reason("b/0").ends_with(&format!("06:03 on {date}")), "{}", town.reason("b/0"));
    }
}
