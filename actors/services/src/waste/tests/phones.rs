//! Trucks whose drivers have only a phone.

use super::sheets::{emptyings, town};
use super::*;
use crate::dispatch::test_harness::{give_link, mark, recorded_stops};

const BINS: [(f64, f64, f64); 3] = [(900.0, 0.95, 0.2), (950.0, 0.95, 0.2), (1e3, 0.95, 0.2)];

#[test]
fn a_link_gives_a_truck_without_a_sheet_a_tour_at_once_and_marked_bins_leave_it() {
    let mut town = town(&["a/one"], &BINS);
    town.set("a/one", fleet_vehicle::DAYS_OFF, "[]");
    town.advance(Duration::from_hours(7));
    give_link(&mut town, "a/one");
    plan(&mut town);
    let tour = recorded_stops(&town, "a/one");
    assert_eq!((tour.len(), stops(&town, "a/one").len()), (4, 0));
    mark(&mut town, "a/one", &tour[..1], &tour[1..2]);
    town.advance(Duration::from_mins(2));
    town.restart();
    plan(&mut town);
    assert_eq!(recorded_stops(&town, "a/one"), tour[2..]);
    assert_eq!(town.reason(&tour[1].subject), "Was not emptied, since a driver could not get to it today.");
}

#[test]
fn once_a_driver_marks_a_sheet_only_the_marked_bins_count_as_emptied() {
    let mut town = town(&["a/one"], &BINS);
    give_link(&mut town, "a/one");
    plan(&mut town);
    town.advance(Duration::from_hours(32));
    plan(&mut town);
    assert_eq!(recorded_stops(&town, "a/one"), [], "it drives by its sheet");
    let stop = |bin: usize| {
        let name = format!("b/{bin}");
        let at_s = emptyings(&town, bin)[0][0].as_i64().unwrap();
        [Stop::new(StopId::on_sheet(&name, at_s), Action::Empty, &name, at(900.0))]
    };
    let [served, inaccessible] = [0, 1].map(stop);
    mark(&mut town, "a/one", &served, &inaccessible);
    town.advance(Duration::from_mins(2));
    plan(&mut town);
    assert_eq!([0, 1, 2].map(|bin| emptyings(&town, bin).len()), [1, 2, 2], "the others are on tomorrow's tour");
}

#[test]
fn a_sheet_that_is_planned_at_the_same_time_takes_no_bins_from_a_phone() {
    for runs_before_link in 0..3 {
        let mut town = town(&["a/one", "a/two"], &BINS);
        for truck in ["a/one", "a/two"] {
            town.set(truck, fleet_vehicle::DAYS_OFF, "[]");
        }
        town.advance(Duration::from_hours(7));
        for _ in 0..runs_before_link {
            town.run();
            town.compute();
        }
        give_link(&mut town, "a/one");
        plan(&mut town);
        plan(&mut town);
        assert_eq!(recorded_stops(&town, "a/one").len(), 4, "after {runs_before_link} runs");
        assert_eq!([0, 1, 2].map(|bin| emptyings(&town, bin).len()), [0; 3]);
    }
}
