//! Converts a trial to its form in the public API.

use std::collections::BTreeSet;

use kvarter_api::v1::{
    self, TrialAnnouncement, TrialBlock, TrialControl, TrialCovariate, TrialGain, TrialMark, TrialMarkCount,
    TrialMeasure, TrialSideEffect, TrialVerdict,
};
use kvarter_control::Time;
use kvarter_conventions::{district_of_short, last_part};
use kvarter_trial::{Arm, Block, Covariate, Mark, Quantity, Trial, TrialPlan, TrialResult, TrialState, Verdict};

use super::record::TrialRecord;
use crate::api::caller::Caller;
use crate::api::conversion::timestamp;

pub(super) fn trial(record: &TrialRecord, caller: &Caller) -> v1::Trial {
    let TrialRecord { name, trial } = record;
    let blocks: Vec<_> = trial.blocks.iter().filter(|block| block.is_closed).map(closed_block).collect();
    let state = match trial.state {
        TrialState::Waiting => v1::TrialState::Waiting,
        TrialState::Running => v1::TrialState::Running,
        TrialState::Finished => v1::TrialState::Finished,
        TrialState::Stopped => v1::TrialState::Stopped,
    };
    let present = present_block(trial, Time(caller.ports().clock.now().0));
    v1::Trial {
        name: name.clone(),
        plan: Some(plan(&trial.plan, caller)),
        state: state.into(),
        begin_time: trial.blocks.first().map(|block| timestamp(block.begin.0)),
        end_time: trial.blocks.last().map(|block| timestamp(block.end.0)),
        block_count: count(blocks.len()),
        blocks,
        result: trial.result.as_ref().map(|found| result(found, trial)),
        control: present.map_or(TrialControl::Unspecified, |block| control(block.arm)).into(),
        time_zone: caller.time_zone().iana_name().unwrap_or("UTC").to_owned(),
        stopped_before: Vec::new(),
    }
}

/// Returns the block that a running trial is in now. A trial measures a service's effect by switching it between blocks
/// of days.
///
/// A block stays open until its readings have arrived, so `clock` may already lie in the second or third open block.
/// Otherwise the first open block is returned, which is also right for a simulation, whose time differs from `clock`.
fn present_block(trial: &Trial, clock: Time) -> Option<&Block> {
    if trial.state != TrialState::Running {
        return None;
    }
    let mut open = trial.blocks.iter().filter(|block| !block.is_closed);
    let first = open.next();
    open.take(2).find(|next| (next.begin..next.end).contains(&clock)).or(first)
}

fn plan(plan: &TrialPlan, caller: &Caller) -> v1::TrialPlan {
    let district = district_of_short(&plan.service);
    let mut meters = BTreeSet::new();
    for counter in &plan.counters {
        if counter.twins.is_empty() {
            meters.insert(counter.kind.clone());
        }
        meters.extend(counter.twins.iter().map(|twin| format!("{district}/{twin}")));
    }
    let announcement = plan.announcement.map(|announced| TrialAnnouncement {
        gain_per_day: announced.per_day,
        gain_percent: announced.percent.unwrap_or_default(),
        measure: measure(announced.quantity).into(),
        history_days: announced.history_days,
    });
    let kind = last_part(&plan.service).replace('-', "_");
    let catalog = caller.catalog();
    let sentences = catalog.kind(&kind).map(|known| caller.wording().baseline(&plan.baseline, known, &catalog));
    v1::TrialPlan {
        service: plan.service.clone(),
        kind,
        meters: meters.into_iter().collect(),
        pairs: plan.pairs.into(),
        settling_days: plan.settling_days.into(),
        measured_days: plan.measured_days.into(),
        seed: plan.seed.into(),
        analysis: plan.analysis.clone(),
        main_measure: measure(plan.main).into(),
        announcement,
        baseline: plan.baseline.clone(),
        baseline_sentences: sentences.unwrap_or_default(),
    }
}

fn closed_block(block: &Block) -> TrialBlock {
    TrialBlock {
        begin_time: Some(timestamp(block.begin.0)),
        end_time: Some(timestamp(block.end.0)),
        control: control(block.arm).into(),
        energy_kwh: block.consumption.map(|consumption| consumption.energy_kwh),
        money_eur: block.consumption.and_then(|consumption| consumption.eur),
        co2_kg: block.consumption.and_then(|consumption| consumption.co2_kg),
        marks: block.marks.iter().map(|own| i32::from(mark(own))).collect(),
        left_out: block.is_left_out,
    }
}

fn result(result: &TrialResult, trial: &Trial) -> v1::TrialResult {
    let verdict = match result.verdict(trial.plan.main) {
        Verdict::GainShown => TrialVerdict::Gain,
        Verdict::LossShown => TrialVerdict::Loss,
        Verdict::NoDifferenceShown => TrialVerdict::NoDifference,
        Verdict::TooFewPairs => TrialVerdict::TooFewPairs,
    };
    let main = result.gain(trial.plan.main);
    let gain = |quantity: Quantity| {
        let gain = result.gain(quantity)?;
        Some(TrialGain {
            measure: measure(quantity).into(),
            per_day: gain.per_day,
            low_per_day: gain.low,
            high_per_day: gain.high,
            baseline_per_day: gain.baseline_per_day,
        })
    };
    let gains = [Quantity::Energy, Quantity::Money, Quantity::Co2].into_iter().filter_map(gain);
    let side_effects = result.side_effects.iter().map(|effect| TrialSideEffect {
        attribute: effect.attribute.clone(),
        with_service: effect.service,
        with_baseline: effect.baseline,
    });
    let marked = |own: Mark| TrialMarkCount {
        mark: mark(own).into(),
        count: count(trial.blocks.iter().filter(|block| block.marks.has(own)).count()),
    };
    let district = district_of_short(&trial.plan.service);
    v1::TrialResult {
        verdict: verdict.into(),
        pairs_used: count(result.pairs),
        pairs_left_out: count(usize::from(trial.plan.pairs).saturating_sub(result.pairs)),
        gains: if main.is_some() { gains.collect() } else { Vec::new() },
        adjusted_for: main.iter().flat_map(|main| &main.adjusted_for).map(|it| i32::from(covariate(*it))).collect(),
        side_effects: side_effects.collect(),
        estimate_per_day: main.and_then(|main| main.estimated_per_day),
        marks: Mark::ALL.into_iter().map(marked).filter(|marked| marked.count > 0).collect(),
        faulty_meters: result.faulty_meters.iter().map(|twin| format!("{district}/{twin}")).collect(),
        faulty_meter_count: count(result.faulty_meter_count),
    }
}

fn measure(quantity: Quantity) -> TrialMeasure {
    match quantity {
        Quantity::Energy => TrialMeasure::Energy,
        Quantity::Money => TrialMeasure::Money,
        Quantity::Co2 => TrialMeasure::Co2,
    }
}

fn control(arm: Arm) -> TrialControl {
    match arm {
        Arm::Service => TrialControl::Service,
        Arm::Baseline => TrialControl::Baseline,
    }
}

fn mark(mark: Mark) -> TrialMark {
    match mark {
        Mark::Operator => TrialMark::Operator,
        Mark::Incident => TrialMark::Incident,
        Mark::Released => TrialMark::Released,
        Mark::NotAutomatic => TrialMark::NotAutomatic,
        Mark::OtherBaseline => TrialMark::BaselineChanged,
        Mark::Interrupted => TrialMark::Interrupted,
        Mark::NoData => TrialMark::NoData,
        Mark::FewerMeters => TrialMark::FewerMeters,
        Mark::Unlit => TrialMark::Unlit,
        Mark::OtherDevices => TrialMark::OtherDevices,
    }
}

fn covariate(covariate: Covariate) -> TrialCovariate {
    match covariate {
        Covariate::HeatingDegrees => TrialCovariate::Temperature,
        Covariate::Sunshine => TrialCovariate::Sunshine,
        Covariate::NightLength => TrialCovariate::NightLength,
        Covariate::WorkingDays => TrialCovariate::WorkingDays,
        Covariate::Price => TrialCovariate::Price,
    }
}

fn count(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
