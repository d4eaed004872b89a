//! Zones with one meter each and no map. They draw 20 m³/h at night and 50 by day, and the weather moves that by 5 %.

use kvarter_control::Mode;
use kvarter_control::kinds::water_gauge::INFLOW;
use kvarter_control::kinds::{WaterGauge, WorkOrder, leaks, work_order};
use kvarter_control::test_harness::{Harness, START};
use kvarter_conventions::time::{DAY_H, HOUR};

use super::{Leaks, hour_of};

/// Returns the texts of the open work orders. `flow_m3_h` gets a meter, the hours since the start, and the use.
fn pass(town: &mut Harness, hours: i64, flow_m3_h: impl Fn(&str, i64, f64) -> Option<f64>) -> Vec<String> {
    let meters = town.names::<WaterGauge>();
    for _ in 0..hours {
        let hour = hour_of(town.now) - hour_of(START);
        let baseline_m3_h = if hour % DAY_H < 6 { 20.0 } else { 50.0 };
        for quarter in 0..4 {
            let use_m3_h = baseline_m3_h * (1.0 + 0.05 * (hour as f64 / 11.0).sin()) + 0.1 * f64::from(quarter);
            for meter in &meters {
                if let Some(flow_m3_h) = flow_m3_h(meter, hour, use_m3_h) {
                    town.report(meter, INFLOW, flow_m3_h);
                }
            }
            town.advance(HOUR / 4);
        }
        town.run();
    }
    town.restart();
    let mut orders = town.names::<WorkOrder>();
    orders.retain(|order| town.in_force(order, work_order::STATUS) == Some(work_order::Status::Open));
    orders.iter().map(|order| town.in_force(order, work_order::DESCRIPTION).unwrap().to_owned()).collect()
}

fn leaking(east_m3_h: f64, west_m3_h: f64) -> impl Fn(&str, i64, f64) -> Option<f64> {
    move |meter, _, use_m3_h| Some(use_m3_h + if meter == "a/east" { east_m3_h } else { west_m3_h })
}

/// After ten leak-free days.
fn town(meters: &[&str]) -> Harness {
    let mut town = Harness::new::<Leaks>();
    meters.iter().for_each(|meter| town.register::<WaterGauge>(meter, None));
    pass(&mut town, 10 * DAY_H, leaking(0.0, 0.0));
    town
}

fn newest_order(town: &Harness) -> String {
    town.metric(leaks::WORK_ORDER).unwrap().to_owned()
}

#[track_caller]
fn assert_loses(town: &Harness, order: &str, expected_m3_h: f64) {
    assert_eq!(town.in_force(order, work_order::STATUS), Some(work_order::Status::Open));
    let loss_m3_h = town.in_force(order, work_order::WATER_LOSS).unwrap();
    assert!((loss_m3_h - expected_m3_h).abs() < 2.0, "{loss_m3_h}");
    let text = town.in_force(order, work_order::DESCRIPTION).unwrap();
    assert!(text.contains(&format!("About {loss_m3_h:.1} m³/h")), "{text}");
}

#[test]
fn each_burst_has_its_own_work_order_until_it_is_repaired() {
    let mut town = town(&["east", "west"]);
    let first = pass(&mut town, 4, leaking(20.0, 0.0));
    assert!(
        first[0].contains("m³/h more than before has been flowing through east since 2026-01-14T23:00:00Z."),
        "{first:?}"
    );
    assert_eq!(pass(&mut town, DAY_H, leaking(20.0, 20.0)).len(), 2);
    assert!(town.metric(leaks::WORK_ORDER).unwrap().ends_with("-west"));
    assert_eq!(pass(&mut town, DAY_H, leaking(40.0, 20.0)).len(), 3);
    assert!(town.metric(leaks::WORK_ORDER).unwrap().ends_with("-east"));
    let left = pass(&mut town, 2 * DAY_H, leaking(20.0, 0.0));
    assert!(left.len() == 1 && left[0].starts_with(&first[0]), "{left:?}");
    assert_eq!(pass(&mut town, 2 * DAY_H, leaking(0.0, 0.0)), [""; 0]);
    assert_eq!(town.names::<WorkOrder>().len(), 3);
}

#[test]
fn the_loss_of_a_burst_ends_within_hours_of_its_repair() {
    for burst_h in [10, DAY_H + 8, 10 * DAY_H + 8] {
        let mut town = town(&["east"]);
        pass(&mut town, burst_h, leaking(60.0, 0.0));
        let order = newest_order(&town);
        let loss_m3_h = |town: &Harness| town.in_force(&order, work_order::WATER_LOSS).unwrap();
        assert!((loss_m3_h(&town) - 60.0).abs() < 5.0, "{} m³/h", loss_m3_h(&town));
        assert_eq!(pass(&mut town, 2, leaking(0.0, 0.0)).len(), 1, "only a night confirms the repair");
        for hour in 0..3 * DAY_H {
            assert!(loss_m3_h(&town) < 5.0, "{} m³/h, {hour} h after a burst of {burst_h} h", loss_m3_h(&town));
            pass(&mut town, 1, leaking(0.0, 0.0));
        }
    }
}

#[test]
fn a_work_order_states_no_loss_while_nothing_measures_it() {
    let ends: [fn(&mut Harness); 3] = [|_| {}, |town| town.take_out_of_service("east"), |town| town.retire("east")];
    for end_measuring in ends {
        let mut town = town(&["east"]);
        pass(&mut town, 2 * DAY_H, leaking(20.0, 0.0));
        let order = newest_order(&town);
        assert_loses(&town, &order, 20.0);
        end_measuring(&mut town);
        let tasks = pass(&mut town, DAY_H + 1, |_, _, _| None);
        assert!(tasks[0].ends_with("Look for a leak in its zone."), "{tasks:?}");
        assert_eq!(town.in_force(&order, work_order::WATER_LOSS), None);
    }
}

#[test]
fn a_work_order_stays_open_for_as_long_as_its_meter_is_out_of_service() {
    let mut town = town(&["east"]);
    assert_eq!(pass(&mut town, 4, leaking(20.0, 0.0)).len(), 1);
    town.take_out_of_service("east");
    assert_eq!(pass(&mut town, 16 * DAY_H, leaking(0.0, 0.0)).len(), 1);
}

#[test]
fn a_leak_that_a_repair_has_left_keeps_the_work_order_open_and_hides_no_burst() {
    let mut town = town(&["east"]);
    pass(&mut town, 4, leaking(60.0, 0.0));
    let first = newest_order(&town);
    pass(&mut town, 2 * DAY_H, leaking(60.0, 0.0));
    assert_loses(&town, &first, 60.0);
    assert_eq!(pass(&mut town, 30 * DAY_H, leaking(8.0, 0.0)).len(), 1);
    assert_loses(&town, &first, 8.0);

    assert_eq!(pass(&mut town, 4, leaking(38.0, 0.0)).len(), 2);
    assert_eq!(pass(&mut town, 2 * DAY_H, leaking(38.0, 0.0)).len(), 2);
    assert_loses(&town, &first, 8.0);
    assert_loses(&town, &newest_order(&town), 30.0);
    assert_eq!(pass(&mut town, 3 * DAY_H, leaking(0.0, 0.0)), [""; 0]);
    assert_eq!(town.names::<WorkOrder>().len(), 2);
}

#[test]
fn an_old_work_order_outlasts_a_night_without_supply_and_hides_no_burst_that_began_in_a_gap() {
    let mut town = town(&["east"]);
    assert_eq!(pass(&mut town, 10 * DAY_H, leaking(20.0, 0.0)).len(), 1);
    pass(&mut town, 6, |_, _, _| Some(1.0));
    assert_eq!(pass(&mut town, 2 * DAY_H, leaking(20.0, 0.0)).len(), 1);
    pass(&mut town, 2 * DAY_H, |_, _, _| None);
    assert_eq!(pass(&mut town, 4, leaking(60.0, 0.0)).len(), 2);
}

#[test]
fn a_flow_is_learnt_after_a_person_has_closed_its_work_order() {
    let mut town = town(&["east"]);
    pass(&mut town, DAY_H, leaking(30.0, 0.0));
    town.set(&newest_order(&town), work_order::STATUS, work_order::Status::Dismissed);
    pass(&mut town, 1, leaking(30.0, 0.0));
    assert_eq!(town.metric(leaks::SUSPICIONS), Some(0));
    pass(&mut town, 20 * DAY_H, leaking(30.0, 0.0));
    assert_eq!(town.names::<WorkOrder>().len(), 1);
    assert!(town.service::<Leaks>().suspicions.is_empty());
    assert_eq!(pass(&mut town, DAY_H, leaking(60.0, 0.0)).len(), 1);
}

#[test]
fn a_night_use_that_has_risen_during_a_leak_is_accepted_when_a_person_closes_the_work_order() {
    let irrigating = |leak_m3_h: f64| {
        move |_: &str, hour: i64, use_m3_h: f64| Some(use_m3_h + leak_m3_h + if hour % DAY_H < 6 { 12.0 } else { 0.0 })
    };
    for status in [work_order::Status::Done, work_order::Status::Dismissed] {
        let mut town = town(&["east"]);
        pass(&mut town, 2 * DAY_H, leaking(30.0, 0.0));
        pass(&mut town, 10 * DAY_H, irrigating(30.0));
        assert_eq!(pass(&mut town, 4 * DAY_H, irrigating(0.0)).len(), 1);
        town.set(&newest_order(&town), work_order::STATUS, status);
        pass(&mut town, 40 * DAY_H, irrigating(0.0));
        assert_eq!(town.names::<WorkOrder>().len(), 1);
        assert!(town.service::<Leaks>().suspicions.is_empty());

        assert_eq!(pass(&mut town, 2 * DAY_H, irrigating(30.0)).len(), 1);
        assert_eq!(pass(&mut town, 3 * DAY_H, irrigating(0.0)), [""; 0]);
    }
}

#[test]
fn a_pipe_that_bursts_again_hours_after_its_repair_gets_a_new_work_order() {
    let mut town = town(&["east"]);
    pass(&mut town, DAY_H + 8, leaking(30.0, 0.0));
    town.set(&newest_order(&town), work_order::STATUS, work_order::Status::Done);
    assert_eq!(pass(&mut town, 6, leaking(0.0, 0.0)), [""; 0]);
    assert_eq!(pass(&mut town, 4, leaking(30.0, 0.0)).len(), 1);
}

#[test]
fn the_burst_of_an_earlier_version_is_measured_against_the_days_before_it() {
    let mut town = town(&["east"]);
    pass(&mut town, 10 * DAY_H, leaking(30.0, 0.0));
    town.service::<Leaks>().suspicions[0].quiet_hours = None;
    pass(&mut town, DAY_H, leaking(15.0, 0.0));
    assert_loses(&town, &newest_order(&town), 15.0);
    assert_eq!(pass(&mut town, 2 * DAY_H, leaking(0.0, 0.0)), [""; 0]);
}

#[test]
fn a_season_irrigation_a_gap_and_a_dead_meter_are_no_leak_and_hide_none() {
    let mut town = town(&["east"]);
    let summer = |_: &str, hour: i64, use_m3_h: f64| match hour / DAY_H {
        30..33 => None,
        40..46 => Some(0.0),
        35.. if (1..4).contains(&(hour % DAY_H)) => Some(use_m3_h + 30.0),
        day => Some(use_m3_h + 0.1 * (day - 10) as f64),
    };
    for day in 10..50 {
        assert_eq!(pass(&mut town, DAY_H, summer), [""; 0], "day {day}");
    }
    assert_eq!(town.names::<WorkOrder>().len(), 0);
    assert_eq!(pass(&mut town, DAY_H, |meter, hour, use_m3_h| summer(meter, hour, use_m3_h + 15.0)).len(), 1);
}

#[test]
fn a_silent_or_retired_meter_keeps_its_work_order() {
    let mut town = town(&["east"]);
    assert_eq!(pass(&mut town, DAY_H, leaking(20.0, 0.0)).len(), 1);
    assert_eq!(pass(&mut town, 3 * DAY_H, |_, _, _| None).len(), 1);
    town.retire("east");
    assert_eq!(pass(&mut town, 3 * DAY_H, |_, _, _| None).len(), 1);
    assert_eq!(town.metric(leaks::SUSPICIONS), Some(0));
}

#[test]
fn an_acknowledged_work_order_says_when_the_flow_is_back() {
    for mode in [Mode::Automatic, Mode::Advise] {
        let mut town = town(&["east"]);
        pass(&mut town, 2 * DAY_H, leaking(20.0, 0.0));
        let order = newest_order(&town);
        town.set(&order, work_order::STATUS, work_order::Status::Acknowledged);
        town.set_mode("leaks", mode);
        pass(&mut town, 4 * DAY_H, leaking(0.0, 0.0));
        town.set_mode("leaks", Mode::Automatic);
        pass(&mut town, 2, leaking(0.0, 0.0));
        assert_eq!(town.in_force(&order, work_order::STATUS), Some(work_order::Status::Acknowledged));
        assert_eq!(town.in_force(&order, work_order::WATER_LOSS), Some(0.0));
        let text = town.in_force(&order, work_order::DESCRIPTION).unwrap();
        assert!(text.ends_with("its zone. The flow is back to normal, so this work order can be closed."), "{text}");
    }
}

#[test]
fn a_logger_that_delivers_its_hours_late_shows_a_burst_once() {
    for batch_h in [1, 6, 12] {
        let mut town = Harness::new::<Leaks>();
        town.register::<WaterGauge>("east", None);
        let mut logged = Vec::new();
        for hour in 0..12 * DAY_H {
            let burst_m3_h = if hour >= 10 * DAY_H { 20.0 } else { 0.0 };
            logged.push((town.now, 40.0 + (hour as f64 / 11.0).sin() + burst_m3_h));
            town.run_after(HOUR);
            if logged.len() == batch_h {
                let now = town.now;
                for (observed, flow_m3_h) in logged.drain(..) {
                    town.now = observed;
                    town.report("east", INFLOW, flow_m3_h);
                }
                town.now = now;
            }
            assert!(burst_m3_h > 0.0 || town.names::<WorkOrder>().is_empty());
        }
        assert_eq!(town.names::<WorkOrder>().len(), 1, "batches of {batch_h} h");
    }
}

#[test]
fn an_order_whose_leak_ends_while_the_service_advises_is_withdrawn_afterwards() {
    let mut town = town(&["east"]);
    assert_eq!(pass(&mut town, DAY_H, leaking(30.0, 0.0)).len(), 1);
    town.set_mode("leaks", Mode::Advise);
    pass(&mut town, 4 * DAY_H, leaking(0.0, 0.0));
    town.set_mode("leaks", Mode::Automatic);
    assert_eq!(pass(&mut town, 1, leaking(0.0, 0.0)), [""; 0]);
}

#[test]
fn an_order_from_an_earlier_version_ends_when_the_flow_is_back() {
    for days in [2, 12] {
        let mut town = town(&["east"]);
        pass(&mut town, days * DAY_H, leaking(30.0, 0.0));
        for suspicion in &mut town.service::<Leaks>().suspicions {
            suspicion.quiet_hours = None;
            suspicion.loss_m3_h = None;
        }
        assert_eq!(pass(&mut town, 2 * DAY_H, leaking(30.0, 0.0)).len(), 1);
        assert_loses(&town, &newest_order(&town), 30.0);
        assert_eq!(pass(&mut town, 4 * DAY_H, leaking(0.0, 0.0)), [""; 0], "after {days} days");
    }
}
