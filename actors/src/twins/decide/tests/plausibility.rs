//! Readings with the quality *uncertain*, and what alarm rules and interlocks do with them.

use kvarter_conventions::time::{DAY_US, MINUTE_US};
use proptest::collection::vec;
use proptest::prelude::*;

use super::conditions::{alarm, found, is_over};
use super::*;

const TANK: &str = "
name: tank
description: d
source: s
attributes:
  - number: 1
    name: level
    type: number
    minimum: 0
    maximum: 100
    interval_s: 60
    plausible: {unchanged_max_s: 180, may_rest_at: [0], change_max: 10, never: [99]}
  - {number: 2, name: outflow, type: number, writable: true}
alarms: ['full high: level > 80']
interlocks: ['outflow <= 0 while level <= 10']
";

fn shard_with(kind: &str) -> Shard {
    let mut shard = Shard::new();
    shard.catalog = [Kind::from_yaml(kind).unwrap()].into_iter().collect();
    shard.ask(register([device("a/tank", "tank")]));
    shard.ask(open(1, "gateway", 1));
    shard
}

/// Submits pairs of minute and level in one request, and returns the qualities of the readings.
fn report(shard: &mut Shard, levels: &[(i64, f64)]) -> Vec<u8> {
    let row = |(minute, level): &(i64, f64)| (0, 1, minute * MINUTE_US - DAY_US / 2, ValueRef::Number(*level));
    shard.submit(&levels.iter().map(row).collect::<Vec<_>>());
    let Some(fact::Fact::ReadingsReported(reported)) = &shard.facts.facts[0].fact else { return Vec::new() };
    reported.mark.iter().map(|mark| ReadingMark(*mark).quality()).collect()
}

fn each_minute(levels: &[f64]) -> Vec<(i64, f64)> {
    (0..).zip(levels.iter().copied()).collect()
}

#[test]
fn frozen_jumping_and_impossible_values_are_uncertain_until_they_change() {
    for (levels, qualities) in [
        (&[50.0, 50.0, 50.0, 50.0, 50.0, 51.0][..], &[1, 1, 1, 2, 2, 1][..]),
        (&[0.0, 0.0, 0.0, 0.0, 0.0], &[1, 1, 1, 1, 1]),
        (&[50.0, 60.0, 75.0, 75.0, 76.0], &[1, 1, 2, 2, 1]),
        (&[98.0, 99.0, 100.0, 140.0], &[1, 2, 1, 3]),
    ] {
        assert_eq!(report(&mut shard_with(TANK), &each_minute(levels)), qualities, "{levels:?}");
    }
}

#[test]
fn a_step_to_zero_is_uncertain_however_long_it_takes_and_a_slow_fall_is_not() {
    let kind = TANK.replace("change_max: 10", "step_to_zero_max: 5");
    assert_eq!(report(&mut shard_with(&kind), &[(0, 90.0), (60, 0.0), (61, 0.1), (62, 85.0)]), [1, 2, 2, 1]);
    assert_eq!(report(&mut shard_with(&kind), &each_minute(&[90.0, 4.0, 0.0, 0.0])), [1, 1, 1, 1]);
}

#[test]
fn a_late_reading_is_not_compared_with_the_twin_and_does_not_end_a_freeze() {
    let readings = [(10, 50.0), (1, 5.0), (2, 99.0), (13, 50.0)];
    assert_eq!(report(&mut shard_with(TANK), &readings), [1, 1, 2, 2]);
}

#[test]
fn an_old_uncertain_value_does_not_read_as_merely_stale() {
    let mut shard = shard_with(TANK);
    let quality_after = |reading| {
        report(&mut shard, &[reading]);
        shard.reader().twin_message(shard.state.device_named("a/tank").unwrap()).reported[0].quality
    };
    assert_eq!([(0, 50.0), (1, 90.0)].map(quality_after), [4, 2]);
}

/// Submits levels a minute apart, `size` per request, and returns their qualities. A negative level is sent as its
/// absolute value, marked as uncertain by the gateway.
fn report_with_doubts(shard: &mut Shard, levels: &[f64], size: usize) -> Vec<u8> {
    let mut qualities = Vec::new();
    for part in each_minute(levels).chunks(size) {
        let row = |(minute, level): &(i64, f64)| (0, 1, minute * MINUTE_US - DAY_US / 2, ValueRef::Number(level.abs()));
        let last = shard.state.stream(StreamId(1)).unwrap().totals.sequence;
        let rows: Vec<_> = part.iter().map(row).collect();
        let Request::SubmitReadings(mut request) = submit(1, last, last + 1, &rows) else { panic!("no readings") };
        for (attribute, (_, level)) in request.readings.as_mut().unwrap().attribute.iter_mut().zip(part) {
            if *level < 0.0 {
                *attribute += crate::UNCERTAIN_OFFSET;
            }
        }
        shard.ask(Request::SubmitReadings(request));
        if let Some(fact::Fact::ReadingsReported(reported)) = &shard.facts.facts[0].fact {
            qualities.extend(reported.mark.iter().map(|mark| ReadingMark(*mark).quality()));
        }
    }
    qualities
}

#[test]
fn a_gateway_can_call_a_value_uncertain_and_its_next_good_one_is_trusted_at_once() {
    let without_rule = TANK.replace("plausible:", "# plausible:");
    for size in [1, 9] {
        for kind in [TANK, without_rule.as_str()] {
            let levels = [50.0, 50.0, -50.0, 50.0, -50.0, 90.0];
            assert_eq!(report_with_doubts(&mut shard_with(kind), &levels, size), [1, 1, 2, 1, 2, 1]);

            // Only a trusted level trips the interlock.
            for (levels, outflow) in [(&[12.0, -5.0][..], 7.0), (&[12.0, -12.0, 5.0], 0.0), (&[5.0, -12.0], 0.0)] {
                let mut shard = shard_with(kind);
                shard.ask(patch("a/tank", "outflow", ValueRef::Number(7.0), 0));
                report_with_doubts(&mut shard, levels, size);
                let in_force = shard.state.device_named("a/tank").unwrap().desired().next().unwrap();
                assert_eq!(in_force.value.as_ref().number(), Some(outflow), "{levels:?}");
            }
        }
        assert_eq!(report_with_doubts(&mut shard_with(TANK), &[50.0, 75.0, -75.0, 75.0], size), [1, 2, 2, 2]);
    }
}

fn slow_tank() -> String {
    TANK.replace("change_max: 10", "slow_unchanged_max_s: 600, coarse_step: 5")
}

#[test]
fn a_pace_is_learnt_with_any_batch_size_and_survives_an_uncertain_reading() {
    let levels = [&[20.0; 5][..], &[30.0, -30.0], &[40.0; 5]].concat();
    for size in [1, 4, 12] {
        let qualities = report_with_doubts(&mut shard_with(&slow_tank()), &levels, size);
        assert_eq!(qualities, [1, 1, 1, 2, 2, 1, 2, 1, 1, 1, 1, 1]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn qualities_do_not_depend_on_how_readings_are_batched(
        readings in vec((0..12_i64, prop::sample::select(&[0.0, 5.0, 5.0, 5.0, 50.0, 99.0, 140.0][..])), 1..12),
    ) {
        let together = report(&mut shard_with(TANK), &readings);
        let mut shard = shard_with(TANK);
        let singly: Vec<_> = readings.iter().flat_map(|reading| report(&mut shard, &[*reading])).collect();
        prop_assert_eq!(singly, together);
    }
}

#[test]
fn an_uncertain_value_neither_trips_nor_lifts_an_interlock() {
    let mut shard = shard_with(TANK);
    shard.ask(patch("a/tank", "outflow", ValueRef::Number(7.0), 0));
    let after = |reading| {
        report(&mut shard, &[reading]);
        // A change of the desired value checks the interlock again, on the stored state.
        shard.ask(patch("a/tank", "outflow", ValueRef::Number(7.0), 0));
        shard.state.device_named("a/tank").unwrap().desired().next().unwrap().value.as_ref().number().unwrap()
    };
    let outflows: Vec<_> = each_minute(&[50.0, 2.0, 3.0, 60.0, 99.0, 98.0]).into_iter().map(after).collect();
    assert_eq!(outflows, [7.0, 7.0, 0.0, 0.0, 0.0, 7.0]);
}

#[test]
fn an_uncertain_value_neither_raises_nor_clears_an_alarm_of_a_limit() {
    let rules = |shard: &Shard| {
        let rules = found(shard).into_iter().map(|(rule, ..)| rule);
        rules.filter(|rule| rule != "silent").collect::<Vec<_>>()
    };
    let full = alarm("full", "a/tank", "");
    let mut shard = shard_with(TANK);
    report(&mut shard, &[(0, 50.0), (1, 90.0)]);
    assert_eq!(rules(&shard), ["uncertain"]);
    report(&mut shard, &[(2, 91.0)]);
    assert_eq!(rules(&shard), ["full"]);
    report(&mut shard, &[(3, 20.0)]);
    assert!(!is_over(&shard, &full));
    report(&mut shard, &[(4, 21.0)]);
    assert!(is_over(&shard, &full));

    let mut shard = shard_with(&TANK.replace("level > 80'", "level > 80', 'frozen low: level uncertain'"));
    report(&mut shard, &[(0, 50.0), (3, 50.0)]);
    assert_eq!(rules(&shard), ["frozen"]);
    report(&mut shard, &[(4, 51.0)]);
    assert!(is_over(&shard, &alarm("frozen", "a/tank", "")));
}
