//! The statistics of trials on generated series, and the stored forms that later versions must still read.

use jiff::tz::TimeZone;
use kvarter_control::{Time, Value};
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_trial::test_harness::{Draws, Recording, Variant, plan};
use kvarter_trial::{
    AnnounceError, Arm, Carrier, CounterHistory, Mark, MeterHistory, Quantity, Sample, Trial, TrialState, Verdict,
    announce, service_of,
};

/// 2026-01-01 UTC.
const START: Time = Time(1_767_225_600_000_000);

/// A use that follows slow weather, with rare large peaks.
fn recording(days: u32) -> Recording {
    let mut draws = Draws(7);
    let mut surroundings = MeterHistory::default();
    let mut uses = Vec::new();
    let mut outdoor_c = 5.0;
    for hour in 0..24 * days {
        let time = START.plus_seconds(f64::from(hour) * HOUR_S);
        outdoor_c += (5.0 - outdoor_c) / 100.0 + 2.0 * (draws.uniform() - 0.5);
        surroundings.temperatures.push(Sample { time, value: outdoor_c });
        uses.push(Sample { time, value: (17.0 - outdoor_c).max(0.0) + 3.0 / (0.02 + draws.uniform()) });
    }
    Recording { uses, surroundings, zone: TimeZone::UTC, history_days: 28 }
}

#[test]
fn trials_meet_their_statistical_targets_despite_a_step_in_the_use() {
    let bars = recording(300).bars(&plan(0, 1, 14), Variant::Step, 100).unwrap();
    assert!(bars.false_claims.unwrap() <= 0.08 && bars.coverage.unwrap() >= 0.92, "{bars:?}");
    assert!((0.75..1.0).contains(&bars.power.unwrap()) && bars.width.unwrap() <= 1.2, "{bars:?}");
}

#[test]
fn weather_and_weekdays_are_removed_from_a_trial_of_seven_pairs() {
    let mut recording = recording(120);
    for (index, hour) in recording.uses.iter_mut().enumerate() {
        // The series begins on a Thursday.
        let is_working_morning = !matches!(index / 24 % 7, 2 | 3) && (6..10).contains(&(index % 24));
        let heating_k = (17.0 - recording.surroundings.temperatures[index].value).max(0.0);
        hour.value = heating_k + 40.0 * f64::from(is_working_morning) + hour.value / 20.0;
    }
    let bars = recording.bars(&plan(1, 2, 7), Variant::Plain, 25).unwrap();
    assert!(bars.width.unwrap() < 0.2 && bars.coverage.unwrap() >= 0.88, "{bars:?}");
}

#[test]
fn the_order_of_the_arms_in_each_pair_is_random_and_balanced() {
    let plan = plan(0, 1, 182);
    assert!((0..182).all(|pair| plan.arm(2 * pair) != plan.arm(2 * pair + 1)));
    let baseline_first = (0..182).filter(|pair| plan.arm(2 * pair) == Arm::Baseline).count();
    assert!((75..=107).contains(&baseline_first), "{baseline_first}");
}

#[test]
fn an_announcement_needs_enough_history_and_a_longer_trial_detects_a_smaller_gain() {
    let announced = |days: u32, pairs: u16| {
        let mut count = 0.0;
        let counted = |hour: Sample| {
            count += hour.value;
            Sample { value: count, ..hour }
        };
        let readings = recording(days).uses.into_iter().map(counted).collect();
        let counters = vec![CounterHistory { carrier: Carrier::Electricity, readings }];
        announce(&plan(0, 1, pairs), &MeterHistory { counters, ..MeterHistory::default() }, &TimeZone::UTC)
    };
    assert_eq!(announced(4, 28), Err(AnnounceError::ShortHistory { days: 3, days_min: 4 }));
    assert_eq!(announced(5, 28).unwrap().history_days, 4);
    assert!(announced(30, 28).unwrap().per_day < 0.6 * announced(30, 7).unwrap().per_day);
}

#[test]
fn only_the_canonical_form_of_a_trial_name_is_parsed() {
    assert_eq!(service_of("a/trial-water-supply-12"), Some(("a/water-supply".to_owned(), 12)));
    assert_eq!(["a/trial-grid-01", "a/trial-grid", "a/grid-1"].map(service_of), [None, None, None]);
}

#[test]
fn a_stored_trial_keeps_its_draw_and_has_a_result_only_when_it_is_finished() {
    let read = |status: &str| {
        let plan = r#"{"service":"a/lighting","counters":[{"kind":"cabinet","attribute":"energyConsumed","twins":[]}],
            "pairs":5,"settling_days":0,"measured_days":1,"seed":1,"analysis":"paired-regression-1","main":"energy",
            "side_effects":[],"baseline":"","announcement":
            {"quantity":"energy","per_day":2.5,"percent":5.0,"history_days":30}}"#;
        let result = r#"{"pairs":5,"money":null,"co2":null,"side_effects":[],"energy":{"pairs":5,"per_day":3.0,"low":1.0,
            "high":5.0,"baseline_per_day":50.0,"estimated_per_day":null,"adjusted_for":[]}}"#;
        let value = |name: &str| match name {
            "status" => status.into(),
            "plan" => plan.into(),
            "begin" => Value::Integer(1_767_268_800),
            "blocks" => "[47.5,4.2,null,1,null,null,null,64]".into(),
            _ => result.into(),
        };
        Trial::read(|key| Some(value(key.name)), &TimeZone::UTC).unwrap()
    };
    let trial = read("finished");
    let draw: String = trial.blocks.iter().map(|block| if block.arm == Arm::Service { 'S' } else { 'B' }).collect();
    assert_eq!(draw, "SBBSBSSBBS");
    assert_eq!(trial.blocks[0].consumption.unwrap().eur, Some(4.2));
    assert!(trial.blocks[0].marks.has(Mark::Operator) && trial.blocks[1].marks.excludes());
    assert_eq!(trial.result.unwrap().verdict(Quantity::Energy), Verdict::GainShown);
    for (status, state) in [("active", TrialState::Running), ("stopped", TrialState::Stopped)] {
        assert_eq!((read(status).state, read(status).result), (state, None));
    }
}
