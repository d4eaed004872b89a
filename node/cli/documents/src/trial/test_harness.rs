//! A trial for tests.

use jiff::Timestamp;
use kvarter_api::v1::{
    Trial, TrialBlock, TrialControl, TrialCovariate, TrialGain, TrialMark, TrialMarkCount, TrialMeasure, TrialPlan,
    TrialResult, TrialSideEffect, TrialState, TrialVerdict,
};
use kvarter_conventions::time::DAY_S;
use kvarter_kit::time;

/// Noon of 1 December 2026 in Copenhagen.
const BEGIN_S: i64 = 1_796_122_800;

/// In four pairs of nights, the service `quay/lamps` saved 25 of 100 kWh, and 5 EUR, a night.
pub fn finished() -> Trial {
    let noon = |day: i64| Timestamp::from_second(BEGIN_S + day * DAY_S).ok().map(time::to_message);
    let block = |day: i64| {
        let (control, kwh) = if day % 2 == 0 { (TrialControl::Service, 75.0) } else { (TrialControl::Baseline, 100.0) };
        TrialBlock {
            begin_time: noon(day),
            end_time: noon(day + 1),
            control: control.into(),
            energy_kwh: Some(kwh),
            marks: if day == 2 { vec![TrialMark::Operator.into()] } else { Vec::new() },
            ..TrialBlock::default()
        }
    };
    let gain = |measure: TrialMeasure, per_day: f64| TrialGain {
        measure: measure.into(),
        per_day,
        low_per_day: 0.8 * per_day,
        high_per_day: 1.2 * per_day,
        baseline_per_day: 4.0 * per_day,
    };
    let plan = TrialPlan {
        service: "quay/lamps".to_owned(),
        kind: "lamps".to_owned(),
        meters: vec!["quay/cabinet".to_owned()],
        pairs: 4,
        measured_days: 1,
        main_measure: TrialMeasure::Energy.into(),
        baseline_sentences: [("en".to_owned(), "a timer".to_owned()), ("da".to_owned(), "et ur".to_owned())].into(),
        ..TrialPlan::default()
    };
    let level = TrialSideEffect { attribute: "level".to_owned(), with_service: Some(61.0), with_baseline: Some(80.0) };
    let result = TrialResult {
        verdict: TrialVerdict::Gain.into(),
        pairs_used: 4,
        gains: vec![gain(TrialMeasure::Energy, 25.0), gain(TrialMeasure::Money, 5.0)],
        adjusted_for: vec![TrialCovariate::NightLength.into()],
        side_effects: vec![level],
        estimate_per_day: Some(26.0),
        marks: vec![TrialMarkCount { mark: TrialMark::Operator.into(), count: 1 }],
        ..TrialResult::default()
    };
    Trial {
        name: "quay/trial-lamps-1".to_owned(),
        plan: Some(plan),
        state: TrialState::Finished.into(),
        begin_time: noon(0),
        end_time: noon(8),
        block_count: 8,
        blocks: (0..8).map(block).collect(),
        result: Some(result),
        time_zone: "Europe/Copenhagen".to_owned(),
        ..Trial::default()
    }
}
