//! Healthy and faulty counters with a reading each hour.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::time::{DAY_US, HOUR_US};

const HOURS: usize = 20 * 24;

fn steps_of(source: Source, counts: &[f64]) -> Vec<Step> {
    let mut counter = Counter::new(source);
    let mut steps: Vec<Step> =
        (0..).zip(counts).flat_map(|(hour, count)| counter.push(hour * HOUR_US, *count)).collect();
    steps.extend(counter.pending());
    steps
}

fn steps(counts: &[f64]) -> Vec<Step> {
    steps_of(Source::meter("KWH"), counts)
}

fn total(steps: &[Step]) -> f64 {
    steps.iter().filter_map(|step| step.amount).sum()
}

fn marks(steps: &[Step]) -> Vec<Mark> {
    let mut marks: Vec<Mark> = steps.iter().filter_map(|step| step.mark).collect();
    marks.dedup();
    marks
}

/// `used` gets the hour and its random number from 0 to 1.
fn counts(noise: &[f64], used: impl Fn(usize, f64) -> f64) -> Vec<f64> {
    let mut count = 5e3;
    let next = |(hour, random): (usize, &f64)| {
        count += used(hour, *random);
        count
    };
    noise.iter().enumerate().map(next).collect()
}

fn lamps(hour: usize, random: f64) -> f64 {
    if hour % 24 < 14 { 6.0 + random } else { 0.0 }
}

fn noise() -> impl Strategy<Value = Vec<f64>> {
    prop::collection::vec(0.0..1.0, HOURS)
}

#[test]
fn short_series_give_the_expected_use_and_marks() {
    use Mark::{FalseReading, Jump, Overflow, Reset, Unconfirmed};
    let cases: &[(&[f64], f64, &[Mark])] = &[
        (&[64_500.0, 64_501.0, 0.0, 64_502.0], 2.0, &[FalseReading]),
        (&[500.0, 0.0, 0.0, 501.0, 0.0, 502.0, 0.0, 503.0], 3.0, &[FalseReading]),
        (&[0.0, 0.0, 500.0, 501.0], 1.0, &[Jump]),
        (&[0.0, 500.0, 0.0, 501.0, 502.0], 2.0, &[Jump, FalseReading]),
        (&[0.0, 80.0, 80.125], 0.125, &[Jump]),
        (&[5e3, 5e3, 45e3, 45e3], 0.0, &[Unconfirmed]),
        (&[500.0, 501.0, 0.0, 501.0], 1.0, &[FalseReading]),
        (&[0.0, 500.0], 0.0, &[Unconfirmed]),
        (&[500.0, 501.0, 0.0, 0.0], 1.0, &[Unconfirmed]),
        (&[500.0, 501.0, 9e6], 1.0, &[Unconfirmed]),
        (&[500.0, 501.0, 9e6, 0.0, 9e7, 503.0], 3.0, &[FalseReading]),
        (&[9e6, 500.0, 501.0], 1.0, &[Jump]),
        (&[500.0, 501.0, 9e3, 9_001.0, 9_002.0, 505.0], 5.0, &[FalseReading]),
        (&[500.0, 501.0, 5e3, 5_001.0, 9e3, 9_001.0, 9_002.0], 4.0, &[Jump]),
        (&[500.0, 501.0, 0.0, 1.0, 2.0], 3.0, &[Reset]),
        (&[6.0, 10.0, 0.0, 4.0, 8.0, 12.0], 16.0, &[Reset]),
        (&[500.0, 501.0, 0.0, 300.0, 301.0, 302.0], 3.0, &[Reset, Jump]),
        (&[99_990.0, 99_997.0, 4.0, 11.0], 21.0, &[Overflow]),
        (&[65_526.0, 65_533.0, 4.0, 11.0], 21.0, &[Overflow]),
        (&[500.0, 501.0, 502e3, 503e3, 504e3, 505e3, 506e3, 507e3, 508.0], 8.0, &[FalseReading]),
        (&[500e3, 501e3, 502.0, 503.0], 1_001.0, &[Jump]),
        (&[180.0, 244.0, 308.0, 372.0, 436.0, 500.0, 564.0, 563.5, 563.75], 384.25, &[FalseReading]),
        (&[500.0, 501.0, 701.0, 702.0, 703.0, 704.0, 705.0, 905.0, 906.0], 206.0, &[Jump]),
        (&[0.0, 420.0, 730.0, 1_020.0], 1_020.0, &[]),
        (&[500.0, 501.0, 502.0, 802.0, 1_102.0], 602.0, &[]),
    ];
    for (counts, used, expected) in cases {
        let steps = steps(counts);
        assert_eq!((total(&steps), &marks(&steps)[..]), (*used, *expected), "{counts:?}");
    }
}

#[test]
fn a_program_counter_may_rise_by_any_amount_and_a_partial_drop_is_not_counted_again() {
    let steps = steps_of(Source::Program, &[0.0, 1.0, 9e3, 8_990.0, 6e3, 6_010.0, 5.0]);
    assert_eq!((total(&steps), marks(&steps)), (9_005.0, vec![Mark::Jump, Mark::Reset]));
}

#[test]
fn a_counter_that_resets_daily_may_exceed_the_previous_days_total_at_once() {
    let wet_day = (0..24).map(|hour| f64::from(3 * hour));
    let showers = [2.0, 3.0, 4.0].into_iter().flat_map(|rain| [[0.0; 12], [rain; 12]]).flatten();
    assert_eq!(total(&steps(&wet_day.chain(showers).collect::<Vec<_>>())), 69.0 + 9.0);
}

#[test]
fn a_meter_exchange_during_a_gap_of_days_is_marked_as_a_jump() {
    let mut counts = counts(&[0.0; HOURS], |hour, _| if hour == 300 { 4e3 } else { lamps(hour, 0.0) });
    counts[250..350].fill(f64::NAN);
    assert_eq!(marks(&steps(&counts)), [Mark::Jump]);
}

#[test]
fn three_days_in_the_wrong_unit_and_a_spike_after_an_exchange_add_no_use() {
    let healthy = counts(&[0.0; HOURS], |_, _| 1.0);
    let mut in_wh = healthy.clone();
    in_wh[250..322].iter_mut().for_each(|count| *count *= 1e3);
    assert_eq!((total(&steps(&in_wh)), marks(&steps(&in_wh))), (479.0, vec![Mark::FalseReading]));

    let mut exchanged = healthy;
    exchanged[250..].iter_mut().for_each(|count| *count += 900.0);
    exchanged[310] += 300.0;
    assert_eq!((total(&steps(&exchanged)), marks(&steps(&exchanged))), (478.0, vec![Mark::Jump, Mark::FalseReading]));
}

#[test]
fn a_false_zero_during_a_standstill_does_not_mark_later_use() {
    let mut counts = counts(&[0.0; HOURS], |hour, _| if (240..320).contains(&hour) { 0.0 } else { 2.0 });
    counts[260] = 0.0;
    assert_eq!(marks(&steps(&counts)), [Mark::Still]);
}

#[test]
fn some_hours_reported_in_a_larger_unit_lose_no_use() {
    let mut counts: Vec<f64> = (0..480).map(|hour| f64::from(640_000 + 10 * hour)).collect();
    counts[250..262].iter_mut().for_each(|count| *count /= 1e3);
    assert_eq!((total(&steps(&counts)), marks(&steps(&counts))), (4_790.0, vec![Mark::FalseReading]));
}

#[test]
fn a_false_zero_does_not_change_the_steps_of_a_counter_that_updates_daily() {
    let healthy = counts(&[0.0; HOURS], lamps);
    let mut renewed: Vec<f64> = (0..HOURS).map(|hour| healthy[hour / 24 * 24]).collect();
    let expected = steps(&renewed);
    renewed[10 * 24 + 20] = 0.0;
    assert_eq!(steps(&renewed), expected);
}

#[test]
fn a_counter_that_updates_every_few_hours_assigns_no_use_to_a_lamps_off_hours() {
    let healthy = counts(&[0.0; HOURS], lamps);
    for hours in [2_u8, 3, 4] {
        let counts: Vec<f64> = (0..HOURS).map(|hour| healthy[hour - hour % usize::from(hours)]).collect();
        let rises = steps(&counts).into_iter().filter(|step| step.amount > Some(0.0));
        assert_eq!(rises.map(|step| step.until_us - step.from_us).max(), Some(i64::from(hours) * HOUR_US));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(32) })]

    #[test]
    fn healthy_counters_lose_nothing(noise in noise()) {
        let rain = |hour: usize, random: f64| if noise[hour / 6] < 0.1 { (150.0 * random.powi(4)).ceil() / 5.0 } else { 0.0 };
        let charger = |_, random: f64| if random < 0.02 { 4e3 * random } else { 0.005 };
        let heating = |hour: usize, random: f64| (20.0 - hour as f64 / 12.0 + 4.0 * random).max(0.0);
        let school = |hour: usize, random: f64| if hour / 24 % 7 > 1 { 50.0 * lamps(hour, random) } else { 0.0 };
        let profiles: [&dyn Fn(usize, f64) -> f64; 5] = [&lamps, &rain, &charger, &heating, &school];
        for (index, used) in profiles.into_iter().enumerate() {
            let counts = counts(&noise, used);
            let steps = steps(&counts);
            prop_assert!((total(&steps) - (counts[HOURS - 1] - counts[0])).abs() < 1e-6, "profile {index}");
            prop_assert_eq!(marks(&steps), [], "profile {}", index);
        }
    }

    #[test]
    fn each_fault_gets_its_mark_and_adds_no_use(noise in noise(), begin in 120..300_usize, hours in 40..100_usize) {
        let healthy = counts(&noise, lamps);
        let used = healthy[HOURS - 1] - healthy[0];
        let for_a_while = |hour: usize, count: f64| if hour < begin + hours { count } else { healthy[hour] };
        let check = |mark: Mark, missing_max: f64, shown: &dyn Fn(usize) -> f64| {
            let counts: Vec<f64> = (0..HOURS).map(|hour| if hour < begin { healthy[hour] } else { shown(hour) }).collect();
            let steps = steps(&counts);
            assert_eq!(marks(&steps), [mark]);
            assert!((-1e-6..missing_max + 1e-6).contains(&(used - total(&steps))), "{mark:?}");
        };
        check(Mark::FalseReading, 0.0, &|hour| for_a_while(hour, 0.0));
        check(Mark::FalseReading, 0.0, &|hour| for_a_while(hour, 4e9));
        check(Mark::FalseReading, 0.0, &|hour| if noise[hour] < 0.3 { for_a_while(hour, 0.0) } else { healthy[hour] });
        check(Mark::Reset, 7.0, &|hour| healthy[hour] - healthy[begin]);
        check(Mark::Jump, 7.0, &|hour| healthy[hour] + 200.0);
        check(Mark::Jump, 7.0, &|hour| healthy[hour] - 200.0);
        check(Mark::Late, 0.0, &|hour| for_a_while(hour, healthy[begin]));
        check(Mark::Late, 98.0, &|hour| healthy[begin.max(hour / 24 * 24)]);
        check(Mark::Still, used, &|_| healthy[begin]);
        check(Mark::Still, used, &|hour| if hour > begin && hour % 20 == 0 { 0.0 } else { healthy[begin] });
    }

    #[test]
    fn a_counter_that_updates_daily_assigns_its_use_to_the_previous_day(noise in noise(), first in 0..23_usize) {
        let healthy = counts(&noise, lamps);
        let counts: Vec<f64> = (first..HOURS).map(|hour| healthy[hour / 24 * 24]).collect();
        let steps = steps(&counts);
        prop_assert!((total(&steps) - (healthy[HOURS - 24] - healthy[0])).abs() < 1e-6);
        for step in steps.iter().filter(|step| step.amount != Some(0.0)).skip(1) {
            prop_assert_eq!((step.until_us - step.from_us, step.mark), (DAY_US, Some(Mark::Late)));
        }
    }

    #[test]
    fn any_readings_give_steps_without_gaps_and_a_small_state(
        readings in prop::collection::vec((0..DAY_US, prop_oneof![Just(0.0), Just(7.0), 0.0..50.0, -1e9..1e9]), 2..200),
    ) {
        let source = Source::meter("KWH");
        let mut counter = Counter::new(source);
        let mut steps = Vec::new();
        let mut time_us = 0;
        for (gap_us, count) in readings {
            time_us += gap_us;
            steps.extend(counter.push(time_us, count));
            let bytes = counter.to_bytes();
            prop_assert!(bytes.len() < 600);
            prop_assert_eq!(Counter::from_bytes(source, &bytes), Some(counter.clone()));
            prop_assert_eq!(Counter::from_bytes(source, &bytes[..bytes.len() - 1]), None);
        }
        steps.extend(counter.pending());
        prop_assert!(steps.is_sorted_by(|one, next| one.until_us == next.from_us));
        prop_assert_eq!(steps.last().map(|step| step.until_us), Some(time_us));
        prop_assert!(steps.iter().all(|step| step.amount.map_or(step.mark.is_some(), |amount| amount >= 0.0)));
    }
}

#[test]
fn a_school_with_a_base_load_stands_still_but_heating_that_fades_out_does_not() {
    let school = |hour: usize, _| match (hour / 24, hour % 24) {
        (15.., _) => 0.0,
        (day, 7..17) if day % 7 < 5 => 60.0,
        _ => 15.0,
    };
    assert_eq!(marks(&steps(&counts(&[0.0; HOURS], school))), [Mark::Still]);
    let heating = |hour: usize, _| (15.0 - hour as f64 / 24.0).max(0.0);
    assert_eq!(marks(&steps(&counts(&[0.0; HOURS], heating))), []);
}
