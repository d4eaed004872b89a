//! What the ledger makes of readings and periods, also of late, lost and wrong ones.

use jiff::Timestamp;
use kvarter_control::kinds;
use kvarter_control::kinds::trial::BLOCKS;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;
use crate::account::Metered;
use crate::record::encode_blocks;
use crate::test_harness::plan;
use crate::{Consumption, Quantity, WEEKS_MAX};

mod faults;

/// A trial with one meter that draws 1 kW, and a price of 100 EUR/MWh.
struct Nights {
    plan: TrialPlan,
    ledger: Ledger,
}

impl Nights {
    fn new(plan: TrialPlan) -> Self {
        let mut ledger = Ledger::new(&plan, at(0.0), &TimeZone::UTC, Calendar::NONE, None);
        ledger.add_meter("m", Carrier::Electricity);
        Self { plan, ledger }
    }

    fn read(&mut self, hour: f64, value: f64) {
        self.ledger.on_reading(&self.plan, "m", Sample { time: at(hour), value });
    }

    fn decide(&mut self, hour: f64, price: f64) {
        let rates = Rates { electricity: Some(price), ..Rates::default() };
        self.ledger.observe(&self.plan, &Observation { now: at(hour), rates, ..Observation::default() });
    }

    /// `count` gives the reading of each full hour, if there is one.
    fn run(mut self, hours: u32, count: impl Fn(f64) -> Option<f64>) -> Vec<Option<f64>> {
        for hour in (0..=hours).map(f64::from) {
            count(hour).into_iter().for_each(|count| self.read(hour, count));
            self.decide(hour, 100.0);
        }
        self.ledger.closed().iter().map(|account| account.usable(Quantity::Energy).map(f64::round)).collect()
    }
}

/// Hours after a noon.
fn at(hour: f64) -> Time {
    time("2026-01-05T12:00:00Z").plus_seconds(hour * HOUR_S)
}

fn time(text: &str) -> Time {
    Time(text.parse::<Timestamp>().unwrap().as_microsecond())
}

fn nights(hours: u32, count: impl Fn(f64) -> Option<f64>) -> Vec<Option<f64>> {
    Nights::new(plan(0, 1, 5)).run(hours, count)
}

#[test]
fn a_short_gap_is_spread_over_a_border_and_a_long_one_only_inside_a_block() {
    let without = |gap: std::ops::Range<f64>| nights(72, |hour| (!gap.contains(&hour)).then_some(hour));
    assert_eq!(without(23.0..25.0), [Some(24.0); 3]);
    assert_eq!(without(26.0..46.0), [Some(24.0); 3]);
    assert_eq!(without(20.0..28.0), [None, None, Some(24.0)]);
    let for_money = Nights::new(TrialPlan { main: Quantity::Money, ..plan(0, 1, 5) });
    assert_eq!(for_money.run(48, |hour| (!(26.0..46.0).contains(&hour)).then_some(hour)), [Some(24.0), None]);
}

#[test]
fn a_long_gap_over_a_border_costs_no_block_if_it_has_little_of_the_energy() {
    let is_read = |hour: &f64| !(20.0..28.0).contains(hour);
    let lit_h = |hour: f64| 12.0 * (hour / 24.0).floor() + (hour % 24.0 - 6.0).clamp(0.0, 12.0);
    let by_day = nights(72, |hour| is_read(&hour).then(|| lit_h(hour) + 0.01 * hour));
    assert_eq!(by_day, [Some(12.0); 3]);

    let mut trial = Nights::new(plan(0, 1, 5));
    trial.ledger.add_meter("others", Carrier::Electricity);
    for hour in (0..=72).map(f64::from) {
        trial.ledger.on_reading(&trial.plan, "others", Sample { time: at(hour), value: 9.0 * hour });
    }
    assert_eq!(trial.run(72, |hour| is_read(&hour).then_some(hour)), [Some(240.0); 3]);
}

#[test]
fn a_reset_and_a_jump_cost_only_their_blocks_and_a_false_zero_costs_none() {
    let expected = [Some(24.0), None, Some(24.0)];
    assert_eq!(nights(72, |hour| Some(hour % 40.0 + if hour < 40.0 { 100.0 } else { 0.0 })), expected);
    assert_eq!(nights(72, |hour| Some(if hour < 30.0 { hour } else { hour + 9e4 })), expected);
    assert_eq!(nights(72, |hour| Some(if hour == 24.0 { 0.0 } else { hour + 200.0 })), [Some(24.0); 3]);
}

#[test]
fn a_dead_or_stuck_meter_gives_no_data_and_never_a_zero() {
    assert_eq!(nights(73, |hour| (hour < 30.0).then_some(hour)), [Some(24.0)], "the second block still waits");
    assert_eq!(nights(74, |hour| (hour < 30.0).then_some(hour)), [Some(24.0), None]);
    assert_eq!(nights(74, |hour| Some(hour.min(24.0))), [Some(24.0), None]);
    assert_eq!(nights(48, |hour| (hour > 5.0).then_some(hour)), [None, Some(24.0)]);
}

/// The meter `m` beside one that draws `others_kw`: the use of each block, and whether it rests on fewer meters.
fn beside(others_kw: f64, count: impl Fn(f64) -> Option<f64>) -> Vec<(Option<f64>, bool)> {
    let mut trial = Nights::new(plan(0, 1, 5));
    trial.ledger.add_meter("others", Carrier::Electricity);
    for hour in (0..=170).map(f64::from) {
        trial.ledger.on_reading(&trial.plan, "others", Sample { time: at(hour), value: others_kw * hour });
        count(hour).into_iter().for_each(|count| trial.read(hour, count));
        trial.decide(hour, 100.0);
    }
    let block = |it: &Account| (it.usable(Quantity::Energy).map(f64::round), it.marks().has(Mark::FewerMeters));
    trial.ledger.closed()[..6].iter().map(block).collect()
}

#[test]
fn healthy_meters_stand_in_for_a_small_faulty_one_in_both_blocks_of_a_pair() {
    let all = (Some(240.0), false);
    let fewer = (Some(240.0), true);
    assert_eq!(beside(9.0, |hour| (hour < 80.0).then_some(hour)), [all, all, fewer, fewer, fewer, fewer], "dead");
    assert_eq!(
        beside(9.0, |hour| Some(if hour < 30.0 { hour } else { hour - 30.0 })),
        [fewer, fewer, all, all, all, all]
    );
    let returns = beside(9.0, |hour| (!(30.0..130.0).contains(&hour)).then_some(hour));
    assert_eq!(returns, [fewer; 6]);
}

#[test]
fn nothing_stands_in_for_a_large_meter_or_for_one_that_never_had_data() {
    let lost = (None, false);
    let all = (Some(48.0), false);
    assert_eq!(beside(1.0, |hour| (hour < 80.0).then_some(hour)), [all, all, all, lost, lost, lost]);
    assert_eq!(beside(9.0, |_| None), [(Some(216.0), true); 6]);
}

#[test]
fn a_meter_is_faulty_while_it_is_silent_or_its_readings_are_too_far_apart() {
    let mut trial = Nights::new(plan(0, 1, 5));
    (-6..=0).map(f64::from).for_each(|hour| trial.read(hour, 100.0 + hour));
    trial.decide(26.0, 100.0);
    assert!(trial.ledger.faulty_meters(&trial.plan).is_empty());
    trial.decide(27.0, 100.0);
    assert_eq!(trial.ledger.faulty_meters(&trial.plan), ["m"]);
    trial.read(27.0, 127.0);
    assert_eq!(trial.ledger.faulty_meters(&trial.plan), ["m"]);
    trial.read(28.0, 128.0);
    assert!(trial.ledger.faulty_meters(&trial.plan).is_empty());
}

#[test]
fn days_for_settling_are_not_measured() {
    let count = |hour: f64| Some(hour + 10.0 * hour.min(24.0));
    assert_eq!(Nights::new(plan(1, 2, 5)).run(72, count), [Some(48.0)]);
}

#[test]
fn a_block_that_loses_one_measured_day_is_measured_by_its_other_day() {
    // The first measured day uses 24 kWh, and the second 48.
    let without = |gap: std::ops::Range<f64>| {
        let count = |hour: f64| (!gap.contains(&hour)).then_some(hour + (hour - 48.0).max(0.0));
        Nights::new(plan(1, 2, 5)).run(100, count)
    };
    assert_eq!(without(40.0..60.0), [Some(72.0)]);
    assert_eq!(without(20.0..30.0), [Some(96.0)]);
    assert_eq!(without(60.0..80.0), [Some(48.0)]);
    assert_eq!(without(60.0..200.0), [Some(48.0)]);
    assert_eq!(without(20.0..50.0), [None]);
    assert_eq!(without(40.0..200.0), [None]);
}

#[test]
fn readings_that_arrive_a_day_late_get_the_prices_of_their_times() {
    let mut trial = Nights::new(plan(0, 1, 5));
    for hour in (0..=40).map(f64::from) {
        trial.decide(hour, if hour < 6.0 { 500.0 } else { 100.0 });
    }
    for hour in (0..=40).map(f64::from) {
        trial.read(hour, 1_000.0 * (hour.min(8.0) + (hour - 24.0).max(0.0)));
    }
    trial.decide(41.0, 100.0);
    let counted = Consumption { energy_kwh: 8_000.0, eur: Some(6.0 * 500.0 + 2.0 * 100.0), co2_kg: None };
    assert_eq!(trial.ledger.closed()[0].counted(), Some(counted));
}

#[test]
fn the_last_price_and_co2_stand_in_for_missing_ones_for_a_day() {
    let mut trial = Nights::new(plan(0, 1, 5));
    for hour in (0..=72).map(f64::from) {
        let is_known = hour < 6.0 || (14.0..30.0).contains(&hour);
        let rate = is_known.then_some(if hour < 6.0 { 500.0 } else { 100.0 });
        let rates = Rates { electricity: rate, co2: rate, ..Rates::default() };
        trial.read(hour, 1_000.0 * hour);
        trial.ledger.observe(&trial.plan, &Observation { now: at(hour), rates, ..Observation::default() });
    }
    for quantity in [Quantity::Money, Quantity::Co2] {
        let blocks: Vec<_> = trial.ledger.closed().iter().map(|it| it.usable(quantity).map(f64::round)).collect();
        assert_eq!(blocks, [Some(14.0 * 500.0 + 10.0 * 100.0), Some(24.0 * 100.0), None]);
    }
}

#[test]
fn time_without_decisions_and_another_baseline_leave_blocks_out() {
    let mut trial = Nights::new(plan(0, 1, 5));
    for hour in (0..=120).map(f64::from) {
        trial.read(hour, hour);
        let baseline = Some(if hour == 100.0 { "lighting.timer" } else { "lighting.full" });
        if !(40.0..60.0).contains(&hour) {
            trial.ledger.observe(&trial.plan, &Observation { now: at(hour), baseline, ..Observation::default() });
        }
    }
    let marks: Vec<_> = trial.ledger.closed().iter().map(|account| account.marks().iter().next()).collect();
    assert_eq!(marks, [None, Some(Mark::Interrupted), Some(Mark::Interrupted), None, Some(Mark::OtherBaseline)]);
}

#[test]
fn blocks_begin_at_local_noon_when_the_clock_changes() {
    let zone = TimeZone::get("Europe/Copenhagen").unwrap();
    let begin = calendar::next_noon(time("2026-03-27T11:00:00Z"), &zone);
    let first = calendar::blocks(&plan(0, 1, 5), begin, &zone)[0];
    assert_eq!((first.begin, first.end), (time("2026-03-28T11:00:00Z"), time("2026-03-29T10:00:00Z")));
}

#[test]
fn a_year_of_nights_fits_into_the_record() {
    let pairs = u16::try_from(7 * WEEKS_MAX / 2).unwrap();
    let mut accounts = Nights::new(plan(0, 1, pairs)).ledger.accounts;
    for account in &mut accounts {
        let mut sum = Metered::default();
        sum.add(Consumption { energy_kwh: -1_234.567_8, eur: Some(-9.99e30), co2_kg: Some(1e7 - 1.0) });
        account.days[0].close(sum, 1.0);
        Mark::ALL.into_iter().filter(|mark| *mark != Mark::NoData).for_each(|mark| account.mark(mark));
    }
    let (.., document) = kinds::DOCUMENTS.iter().find(|(name, ..)| *name == crate::KIND).unwrap();
    let kind: serde_json::Value = serde_json::from_str(document).unwrap();
    let attributes = kind["attributes"].as_array().unwrap();
    let blocks = attributes.iter().find(|attribute| attribute["name"] == BLOCKS.key.name).unwrap();
    assert!(encode_blocks(&accounts).len() as u64 <= blocks["bytes_max"].as_u64().unwrap());
}

#[test]
fn a_correction_of_the_clocks_costs_only_its_block() {
    let mut trial = Nights::new(plan(0, 1, 5));
    for hour in (0..=8).map(f64::from) {
        trial.read(hour, hour / 2.0);
        trial.decide(hour, 100.0);
    }
    trial.ledger.correct_times(at(6.0));
    assert_eq!(trial.run(48, Some), [None, Some(24.0)]);
}

#[test]
fn a_block_with_more_unlit_lamps_than_the_other_of_its_pair_is_left_out() {
    let mut trial = Nights::new(plan(0, 1, 5));
    for hour in (0..=96).map(f64::from) {
        trial.read(hour, hour);
        let unlit_share = Some(if (6.0..9.0).contains(&hour) { 1.0 } else { 0.1 });
        trial.ledger.observe(&trial.plan, &Observation { now: at(hour), unlit_share, ..Observation::default() });
    }
    let marks: Vec<_> = trial.ledger.closed().iter().map(|account| account.marks().iter().next()).collect();
    assert_eq!(marks, [Some(Mark::Unlit), None, None, None]);
}

#[test]
fn a_meter_that_an_earlier_version_has_stored_goes_on_from_its_last_reading() {
    let mut stored = Vec::new();
    prost::encoding::sint64::encode(2, &at(0.0).0, &mut stored);
    prost::encoding::double::encode(3, &500.0, &mut stored);
    prost::encoding::double::encode(4, &1.0, &mut stored);
    let mut trial = Nights::new(plan(0, 1, 5));
    trial.ledger.meters.insert("m".to_owned(), Meter::decode(&*stored).unwrap());
    trial.read(1.0, 501.0);
    assert_eq!(Ledger::decode(&*trial.ledger.encode_to_vec()).unwrap(), trial.ledger);
    assert_eq!(trial.run(48, |hour| Some(500.0 + hour)), [Some(24.0); 2]);
}
