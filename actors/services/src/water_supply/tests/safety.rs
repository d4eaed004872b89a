//! Missing limits, source tanks and drifting levels.

use super::*;

#[test]
fn pumps_follow_their_switches_until_the_tank_or_the_service_has_each_limit() {
    let mut works = Harness::new::<WaterSupply>();
    works.register::<WaterTank>("tank", None);
    works.set("tank", CAPACITY, 500.0);
    for pump in PUMPS {
        works.register::<WaterPump>(pump, None);
        works.label(pump, "tank", "tank");
    }
    assert_eq!(pass(&mut works, 30.0, None), [None; 2]);
    assert_eq!(works.metric(water_supply::WATER_STORED), Some(150.0));
    works.set("tank", water_tank::LEVEL_MIN, 50.0);
    assert_eq!(pass(&mut works, 29.0, None), [None; 2]);
    works.configure(water_supply::PUMPS_MAX, 1);
    assert_eq!(pass(&mut works, 28.0, None), [Some(true), Some(false)]);
    works.register::<WaterGauge>("end", None);
    works.label("end", "tank", "tank");
    works.report("end", water_gauge::PRESSURE, 3.0);
    assert_eq!(pass(&mut works, 29.0, None), [None; 2]);
    assert!(works.problem().starts_with("the setting `pressureMin` is missing"), "{}", works.problem());
}

fn works_with_source() -> Harness {
    let mut works = works(&PUMPS);
    works.register::<WaterTank>("source", None);
    works.set("source", CAPACITY, 500.0);
    PUMPS.iter().for_each(|pump| works.set(pump, water_pump::SOURCE_TANK, "source"));
    works
}

#[test]
fn pumps_do_not_draw_their_source_below_its_minimum_even_in_an_emergency() {
    let mut works = works_with_source();
    let mut level = 30.0;
    let mut source_level = 70.0;
    for _ in 0..12 {
        let lifted = 2.5 * orders(&works).iter().filter(|order| **order == Some(true)).count() as f64;
        level += lifted - 1.0;
        source_level -= lifted;
        assert!(source_level >= 50.0, "{source_level}");
        works.report("source", LEVEL, source_level);
        pass(&mut works, level, None);
    }
    assert!(source_level < 55.0, "{source_level}");
    assert_eq!(works.reason("p1"), "Off, since it would draw source below its minimum of 50 %.");
    assert_eq!(works.problem(), "tank is below its minimum, and gets no water since source is at its own");
}

#[test]
fn pumps_whose_source_has_no_level_follow_their_switches() {
    let mut works = works_with_source();
    assert_eq!(pass(&mut works, 30.0, None), [None; 2]);
    assert!(works.problem().contains("tank is filled from a tank whose `level`"), "{}", works.problem());
}

/// Plays three days, and two more in which the level's sensor drifts and the use is `busy` times the usual one. Returns
/// after how many hours of these the pumps were handed back for good.
fn hours_to_hand_back(drift_per_h: f64, busy: f64, has_meter: bool) -> Option<f64> {
    let mut works = works(&PUMPS);
    works.set("tank", water_tank::LEVEL_MAX, 80.0);
    works.register::<WaterGauge>("main", None);
    works.label("main", "tank", "tank");
    let mut level = 70.0;
    let mut is_switch_closed = false;
    let mut handed_back_h = None;
    for period in 0..5 * 96 {
        let hours = f64::from(period - 3 * 96) / 4.0;
        let usual_m3_h = 20.0 - 10.0 * (f64::from(period) / 96.0 * std::f64::consts::TAU).cos();
        let use_m3_h = usual_m3_h * if hours > 0.0 { busy } else { 1.0 };
        is_switch_closed = level < if is_switch_closed { 65.0 } else { 55.0 };
        let runs = [orders(&works)[0].unwrap_or(is_switch_closed), orders(&works)[1] == Some(true)];
        level += (50.0 * runs.into_iter().map(f64::from).sum::<f64>() - use_m3_h) / 20.0;
        works.advance(WaterSupply::PERIOD);
        for (pump, runs) in PUMPS.into_iter().zip(runs) {
            report_pump(&mut works, pump, runs, 50.0 * f64::from(runs));
        }
        if has_meter {
            works.report("main", water_gauge::INFLOW, use_m3_h);
        }
        works.report("tank", LEVEL, level + drift_per_h * hours.max(0.0));
        works.run();
        handed_back_h = if orders(&works) == [None; 2] { handed_back_h.or(Some(hours)) } else { None };
    }
    handed_back_h
}

#[test]
fn a_level_that_drifts_away_from_the_flows_releases_the_pumps() {
    for (drift_per_h, has_meter, hours_max) in [(1.0, true, 14.0), (-1.0, true, 14.0), (1.0, false, 30.0)] {
        let hours = hours_to_hand_back(drift_per_h, 1.0, has_meter);
        assert!(hours.is_some_and(|hours| (0.0..=hours_max).contains(&hours)), "{drift_per_h}, {has_meter}: {hours:?}");
    }
}

#[test]
fn quiet_and_busy_days_are_no_drift() {
    for (busy, has_meter) in [(0.5, true), (2.0, true), (0.85, false), (1.4, false)] {
        assert_eq!(hours_to_hand_back(0.0, busy, has_meter), None, "{busy}, {has_meter}");
    }
}

#[test]
fn a_level_that_has_jumped_is_trusted_after_a_day_only_if_the_switches_agree_with_it() {
    for (stop_level, is_trusted) in [(99.0, true), (70.0, false)] {
        let mut works = works(&PUMPS);
        PUMPS.iter().for_each(|pump| works.set(pump, water_pump::START_LEVEL, 60.0));
        works.set("p1", water_pump::STOP_LEVEL, stop_level);
        let mut level = operate(&mut works, 52.0, 4, |level| level) + 25.0;
        for _ in 0..110 {
            let is_running = orders(&works)[0].unwrap_or(level < 85.0);
            level += if is_running { 1.5 } else { -1.0 };
            if pass(&mut works, level, Some((is_running, 50.0 * f64::from(is_running))))[0].is_some() {
                break;
            }
        }
        assert_eq!(works.problem().contains("has jumped"), !is_trusted, "{}", works.problem());
    }
}
