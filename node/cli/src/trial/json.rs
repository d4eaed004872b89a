//! Trials as JSON, with the fields of `trial.proto`.

use kvarter_api::v1::{Trial, TrialBlock, TrialGain, TrialMark, TrialMeasure, TrialMeterUse, TrialPlan, TrialResult};
use serde_json::Value as Json;

use crate::json::{fields, time};

pub(super) fn trial(trial: &Trial) -> Json {
    fields!(trial: name, block_count, time_zone, stopped_before;
        "plan": trial.plan.as_ref().map(plan),
        "state": word(trial.state().as_str_name(), "TRIAL_STATE_"),
        "control": word(trial.control().as_str_name(), "TRIAL_CONTROL_"),
        "begin_time": time(trial.begin_time.as_ref()),
        "end_time": time(trial.end_time.as_ref()),
        "blocks": trial.blocks.iter().map(block).collect::<Vec<_>>(),
        "result": trial.result.as_ref().map(result),
    )
}

pub(super) fn meter_use(used: &TrialMeterUse) -> Json {
    fields!(used: kwh_per_day; "meter": used.meter.as_str())
}

fn plan(plan: &TrialPlan) -> Json {
    let announcement = plan
        .announcement
        .map(|it| fields!(it: gain_per_day, gain_percent, history_days; "measure": measure(it.measure())));
    // Many readers of JSON would round a number as large as the seed.
    fields!(plan: service, kind, meters, pairs, settling_days, measured_days, analysis, baseline, baseline_sentences;
        "seed": plan.seed.to_string(),
        "main_measure": measure(plan.main_measure()),
        "announcement": announcement,
    )
}

fn block(block: &TrialBlock) -> Json {
    fields!(block: energy_kwh, money_eur, co2_kg, left_out;
        "begin_time": time(block.begin_time.as_ref()),
        "end_time": time(block.end_time.as_ref()),
        "control": word(block.control().as_str_name(), "TRIAL_CONTROL_"),
        "marks": block.marks().map(mark).collect::<Vec<_>>(),
    )
}

fn result(result: &TrialResult) -> Json {
    let covariates = result.adjusted_for().map(|covariate| word(covariate.as_str_name(), "TRIAL_COVARIATE_"));
    let side_effects = result.side_effects.iter().map(|effect| fields!(effect: attribute, with_service, with_baseline));
    let marks = result.marks.iter().map(|marked| fields!(marked: count; "mark": mark(marked.mark())));
    fields!(result: pairs_used, pairs_left_out, estimate_per_day, faulty_meters, faulty_meter_count;
        "verdict": word(result.verdict().as_str_name(), "TRIAL_VERDICT_"),
        "gains": result.gains.iter().map(gain).collect::<Vec<_>>(),
        "adjusted_for": covariates.collect::<Vec<_>>(),
        "side_effects": side_effects.collect::<Vec<_>>(),
        "marks": marks.collect::<Vec<_>>(),
    )
}

fn gain(gain: &TrialGain) -> Json {
    fields!(gain: per_day, low_per_day, high_per_day, baseline_per_day; "measure": measure(gain.measure()))
}

fn measure(measure: TrialMeasure) -> Option<&'static str> {
    word(measure.as_str_name(), "TRIAL_MEASURE_")
}

fn mark(mark: TrialMark) -> Option<&'static str> {
    word(mark.as_str_name(), "TRIAL_MARK_")
}

/// The value of an enum without its prefix. `None`: it is not set.
fn word(name: &'static str, prefix: &str) -> Option<&'static str> {
    name.strip_prefix(prefix).filter(|word| *word != "UNSPECIFIED")
}
