//! Roofs with inverters of different sizes, under changing weather.

use std::time::Duration;

use kvarter_control::kinds::{WorkOrder, maintenance, work_order};
use kvarter_control::test_harness::Harness;
use kvarter_control::{Mode, Series};

use super::*;

/// The light of the days of a week, as a fraction of a clear day's.
const SKIES: [f64; 7] = [1.0, 0.6, 0.9, 0.1, 0.8, 0.5, 0.95];
const FIRST: &str = "generation-inverter-0-1";
const SECOND: &str = "generation-inverter-0-2";

struct Roof {
    harness: Harness,
    inverters: u8,
    day: usize,
}

impl Roof {
    fn new(inverters: u8) -> Self {
        let mut harness = Harness::new::<Maintenance>();
        (0..inverters).for_each(|index| harness.register::<Solar>(&format!("inverter-{index}"), None));
        // Midnight in UTC.
        harness.advance(Duration::from_hours(1));
        Self { harness, inverters, day: 0 }
    }

    fn learnt(inverters: u8) -> Self {
        let mut roof = Self::new(inverters);
        roof.run(21, |_| Some(1.0));
        roof
    }

    fn learnt_in_summer(inverters: u8) -> Self {
        let mut roof = Self::new(inverters);
        roof.harness.advance(Duration::from_hours(150 * 24));
        roof.run(21, |_| Some(1.0));
        roof
    }

    /// `output` is an inverter's power relative to a sound one, or `None` if it is silent. Inverter 0 produces 24 kWh
    /// on a clear day, and the others more.
    fn run(&mut self, days: usize, output: impl Fn(u8) -> Option<f64>) {
        for _ in 0..days {
            self.harness.advance(Duration::from_hours(6));
            for sun in [0.2, 0.8, 1.0, 0.7, 0.3] {
                self.harness.advance(Duration::from_hours(2));
                for index in 0..self.inverters {
                    let Some(output) = output(index) else { continue };
                    let name = format!("inverter-{index}");
                    let load = sun * SKIES[self.day % SKIES.len()] * output;
                    self.harness.report(&name, solar::ACTIVE_POWER, f64::from(4 + 3 * index) * load);
                    self.harness.report(&name, solar::TEMPERATURE, 15.0 + 5.0 * sun + 35.0 * load);
                }
                self.harness.run();
            }
            self.harness.run_after(Duration::from_hours(8));
            self.harness.restart();
            self.day += 1;
        }
    }

    fn run_with_first_at(&mut self, days: usize, output: f64) {
        self.run(days, |index| Some(if index == 0 { output } else { 1.0 }));
    }

    fn status(&self, order: &str) -> Option<Status> {
        self.harness.in_force(order, work_order::STATUS)
    }

    fn task(&self, order: &str) -> &str {
        self.harness.in_force(order, work_order::DESCRIPTION).unwrap_or_default()
    }

    fn orders(&self) -> usize {
        self.harness.names::<WorkOrder>().len()
    }
}

#[test]
fn each_failure_gets_an_order_with_its_loss_and_a_repair_gets_none() {
    for inverters in [3, 12] {
        let mut roof = Roof::learnt(inverters);
        assert_eq!(roof.harness.metric(maintenance::WATCHED_DEVICES), Some(inverters.into()));
        assert_eq!(roof.harness.learning(), "");
        roof.run_with_first_at(3, 0.0);
        assert_eq!(
            roof.task(FIRST),
            "inverter-0 has produced 0 % of its usual energy for 3 days, judging by the other inverters. \
             It has lost about 60 kWh so far."
        );
        assert_eq!(roof.harness.in_force(FIRST, work_order::POWER_LOSS), Some(0.9));
        assert_eq!(roof.harness.metric(maintenance::DRIFTING_DEVICES), Some(1));
        roof.run_with_first_at(60, 0.0);
        roof.run_with_first_at(30, 1.0);
        assert_eq!((roof.status(FIRST), roof.orders()), (Some(Status::Withdrawn), 1));
        roof.run_with_first_at(6, 0.0);
        assert_eq!(roof.status(SECOND), Some(Status::Open));
    }
}

#[test]
fn the_power_loss_follows_the_light_and_is_zero_after_a_recovery() {
    for output in [Some(0.0), None] {
        let mut roof = Roof::learnt(3);
        roof.run_with_first_at(7, 0.0);
        for season in [1.0, 0.5] {
            for sky in SKIES {
                roof.run(1, |index| if index == 0 { output } else { Some(season) });
                let loss_kw = roof.harness.in_force(FIRST, work_order::POWER_LOSS).unwrap();
                assert!((loss_kw - season * sky).abs() < 0.001, "{loss_kw} kW at {season} times {sky}");
            }
        }
        roof.run_with_first_at(1, 1.0);
        assert_eq!(roof.status(FIRST), Some(Status::Open));
        assert_eq!(roof.harness.in_force(FIRST, work_order::POWER_LOSS), Some(0.0));
    }
}

#[test]
fn a_partial_repair_is_not_learnt_and_a_few_good_days_end_no_order() {
    let mut roof = Roof::learnt(3);
    roof.run_with_first_at(6, 0.5);
    roof.run_with_first_at(5, 1.0);
    roof.run_with_first_at(100, 0.75);
    assert_eq!((roof.status(FIRST), roof.orders()), (Some(Status::Open), 1));
}

#[test]
fn two_of_three_inverters_may_fail_at_once_and_fall_silent() {
    for output in [Some(0.5), Some(0.0), None] {
        let mut roof = Roof::learnt(3);
        roof.run(6, |index| if index < 2 { output } else { Some(1.0) });
        assert_eq!(roof.harness.names::<WorkOrder>(), ["a/generation-inverter-0-1", "a/generation-inverter-1-1"]);
        assert_eq!(roof.task(FIRST).starts_with("inverter-0 sends no usable readings"), output.is_none());
    }
}

#[test]
fn snow_on_all_panels_gets_no_order_although_it_melts_unevenly() {
    for (inverters, light_step, thaw_days) in [(3, 0.08, 2), (12, 0.08, 2), (3, 0.15, 1), (12, 0.15, 1)] {
        let mut roof = Roof::learnt(inverters);
        roof.run(5, |_| Some(0.0));
        roof.run(9, |index| Some(light_step * f64::from(index % 3)));
        roof.run(thaw_days, |index| Some(0.5 * f64::from(index % 3)));
        roof.run(20, |_| Some(1.0));
        assert_eq!(roof.harness.names::<WorkOrder>(), [""; 0]);
    }
}

#[test]
fn after_snow_has_stopped_the_roof_only_the_inverter_that_stays_dead_gets_an_order() {
    for under_snow in [Some(0.0), Some(0.02), None] {
        let mut roof = Roof::learnt(12);
        roof.run(2, |_| under_snow);
        roof.run(8, |index| Some(if index < 4 { 0.1 * f64::from(index) } else { 1.0 }));
        assert_eq!(roof.orders(), 0);
        roof.run_with_first_at(5, 0.0);
        assert_eq!(roof.harness.names::<WorkOrder>(), ["a/generation-inverter-0-1"]);
    }
}

#[test]
fn snow_delays_no_order_for_a_failure_before_it_or_after_the_thaw() {
    let mut roof = Roof::learnt(12);
    roof.run_with_first_at(1, 0.0);
    roof.run(1, |_| Some(0.0));
    roof.run_with_first_at(1, 0.0);
    roof.run(4, |index| Some(if index < 2 { 0.0 } else { 1.0 }));
    assert_eq!(roof.harness.names::<WorkOrder>(), ["a/generation-inverter-0-1", "a/generation-inverter-1-1"]);
}

#[test]
fn inverters_that_fail_together_in_summer_get_orders_until_they_are_repaired() {
    for (failed, output) in [(10, Some(0.0)), (10, Some(0.2)), (11, None), (12, Some(0.0))] {
        let mut roof = Roof::learnt_in_summer(12);
        roof.run(5, |index| if index < failed { output } else { Some(1.0) });
        assert_eq!(roof.orders(), usize::from(failed), "{failed} at {output:?}");
        roof.run(14, |_| Some(1.0));
        assert_eq!((roof.status(FIRST), roof.orders()), (Some(Status::Withdrawn), usize::from(failed)));
    }
}

#[test]
fn frost_in_summer_explains_a_stopped_roof_and_a_silent_logger_orders_no_work() {
    let mut roof = Roof::learnt_in_summer(12);
    roof.run(7, |_| None);
    let now_s = roof.harness.now.seconds();
    let frosty_day = (0..24).map(|hour| [now_s + 3_600.0 * f64::from(hour), -2.0]);
    roof.harness.forecast.temperatures = Series::new(frosty_day.collect());
    roof.run(5, |index| Some(if index < 10 { 0.0 } else { 1.0 }));
    assert_eq!(roof.harness.names::<WorkOrder>(), [""; 0]);
}

#[test]
fn an_inverter_that_stays_faulty_gets_another_order_unless_the_first_was_dismissed() {
    for output in [0.0, 0.5] {
        for (status, orders) in [(Status::Done, 2), (Status::Dismissed, 1), (Status::Withdrawn, 1)] {
            let mut roof = Roof::learnt(3);
            roof.run_with_first_at(7, output);
            roof.harness.set(FIRST, work_order::STATUS, status);
            roof.run_with_first_at(21, output);
            assert_eq!(roof.orders(), orders);
        }
    }
}

#[test]
fn a_failure_after_a_closed_order_gets_a_new_one() {
    for status in [Status::Done, Status::Dismissed, Status::Withdrawn] {
        let mut roof = Roof::learnt(3);
        roof.run_with_first_at(5, 0.0);
        roof.harness.set(FIRST, work_order::STATUS, status);
        roof.run_with_first_at(2, 1.0);
        roof.run_with_first_at(6, 0.0);
        assert_eq!(roof.status(SECOND), Some(Status::Open));
    }
}

#[test]
fn an_inverter_that_is_dead_at_first_sight_gets_an_order() {
    let mut roof = Roof::new(3);
    roof.run_with_first_at(6, 0.0);
    assert!(roof.task(FIRST).starts_with("inverter-0 has produced nothing for 6 days"), "{}", roof.task(FIRST));
    roof.run_with_first_at(30, 1.0);
    assert_eq!((roof.status(FIRST), roof.orders()), (Some(Status::Withdrawn), 1));
}

#[test]
fn a_curtailed_inverter_gets_an_order_only_if_it_stays_far_below_its_limit() {
    let mut roof = Roof::learnt(3);
    roof.harness.report("inverter-0", solar::POWER_LIMIT, 40.0);
    roof.run_with_first_at(14, 0.4);
    assert_eq!(roof.orders(), 0);
    roof.run_with_first_at(7, 0.0);
    assert_eq!(roof.status(FIRST), Some(Status::Open));
}

#[test]
fn an_inverter_that_is_out_of_service_gets_no_order() {
    let mut roof = Roof::learnt(3);
    roof.harness.take_out_of_service("inverter-0");
    roof.run(14, |index| (index > 0).then_some(1.0));
    assert_eq!(roof.orders(), 0);
}

#[test]
fn the_dismissed_order_of_its_predecessor_hides_no_failure_of_an_inverter() {
    let mut roof = Roof::learnt(3);
    roof.run_with_first_at(5, 0.0);
    roof.harness.set(FIRST, work_order::STATUS, Status::Dismissed);
    roof.harness.retire("inverter-0");
    roof.harness.register::<Solar>("inverter-0", None);
    roof.run_with_first_at(2, 1.0);
    roof.run_with_first_at(7, 0.0);
    assert_eq!(roof.status("generation-inverter-0-1-again-1"), Some(Status::Open));
}

#[test]
fn no_order_is_left_behind_while_the_service_only_advises() {
    let mut roof = Roof::learnt(3);
    roof.run_with_first_at(5, 0.0);
    roof.harness.set_mode("maintenance", Mode::Advise);
    roof.run_with_first_at(14, 1.0);
    roof.run_with_first_at(7, 0.0);
    roof.harness.set_mode("maintenance", Mode::Automatic);
    roof.run_with_first_at(14, 1.0);
    assert_eq!((roof.status(FIRST), roof.orders()), (Some(Status::Withdrawn), 1));
}

#[test]
fn the_repair_of_inverters_that_were_weak_at_first_sight_orders_no_work_for_the_others() {
    for (inverters, weak, output) in [(3, 1, 0.5), (3, 1, 0.1), (4, 1, 0.3), (4, 2, 0.5), (9, 3, 0.4), (12, 1, 0.1)] {
        for days in 21..28 {
            let mut roof = Roof::new(inverters);
            roof.run(days, |index| Some(if index < weak { output } else { 1.0 }));
            roof.run(21, |_| Some(1.0));
            assert_eq!(roof.orders(), 0, "{weak} of {inverters} at {output} for {days} days");
            roof.run_with_first_at(7, 0.5);
            assert_eq!(roof.harness.names::<WorkOrder>(), ["a/generation-inverter-0-1"]);
        }
    }
}

#[test]
fn a_repair_after_a_dismissed_order_orders_no_work_for_the_others() {
    let mut roof = Roof::new(3);
    roof.run_with_first_at(14, 1.0);
    roof.run_with_first_at(6, 0.5);
    roof.harness.set(FIRST, work_order::STATUS, Status::Dismissed);
    roof.run_with_first_at(14, 0.5);
    roof.run_with_first_at(30, 1.0);
    assert_eq!(roof.harness.names::<WorkOrder>(), ["a/generation-inverter-0-1"]);
}

#[test]
fn the_first_clear_day_ends_the_orders_that_a_repair_in_dull_weeks_has_caused() {
    let mut roof = Roof::new(3);
    roof.run_with_first_at(21, 0.5);
    // This is just what two failures in clear weeks look like.
    roof.run(14, |_| Some(0.5));
    assert_eq!(roof.harness.metric(maintenance::DRIFTING_DEVICES), Some(2));
    for days in [1, 30] {
        roof.run_with_first_at(days, 1.0);
        assert_eq!(roof.harness.metric(maintenance::DRIFTING_DEVICES), Some(0));
    }
    assert_eq!(roof.status("generation-inverter-1-1"), Some(Status::Withdrawn));
}

#[test]
fn a_brighter_season_is_no_repair_and_hides_no_failure() {
    for failed in [1, 2] {
        let mut roof = Roof::new(3);
        roof.run(35, |_| Some(0.2));
        roof.run(2, |_| Some(1.0));
        roof.run(42, |index| Some(if index < failed { 0.5 } else { 1.0 }));
        roof.run(14, |index| Some(if index < failed { 1.0 } else { 2.0 }));
        assert_eq!(roof.harness.metric(maintenance::DRIFTING_DEVICES), Some(failed.into()));
        assert_eq!(roof.orders(), usize::from(failed));
    }
}

#[test]
fn days_under_a_limit_or_out_of_service_do_not_change_the_text_of_an_order() {
    let mut roof = Roof::learnt(3);
    roof.run_with_first_at(7, 0.3);
    let task = roof.task(FIRST).to_owned();
    assert!(task.starts_with("inverter-0 has produced 30 % of its usual energy for 7 days"), "{task}");
    roof.harness.report("inverter-0", solar::POWER_LIMIT, 30.0);
    roof.run_with_first_at(7, 0.3);
    assert_eq!(roof.task(FIRST), task);
    roof.harness.take_out_of_service("inverter-0");
    roof.run(7, |index| (index > 0).then_some(1.0));
    assert_eq!((roof.task(FIRST), roof.status(FIRST)), (task.as_str(), Some(Status::Open)));
}
