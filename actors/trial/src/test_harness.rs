//! Runs many trials on a recorded series with planted effects, through the real draw, ledger, announcement and analysis.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_control::{Time, mean, median};
use kvarter_conventions::time::as_f64::HOUR_S;

use crate::analysis::{analyse, pairs, t_test};
use crate::plan::split_mix;
use crate::{
    ANALYSIS, Arm, Block, Carrier, Counter, CounterHistory, Ledger, MeterHistory, Quantity, Sample, TrialPlan, Verdict,
    announce, calendar,
};

/// The planted effect: the previous control uses this much more.
const EFFECT: f64 = 0.1;

/// With [`Variant::Step`], the use grows by this factor.
const STEP: f64 = 1.3;

/// With [`Variant::Gaps`]: the share of lost readings, the mean hours between outages, and the longest outage.
const LOST: f64 = 0.05;
const OUTAGE_EVERY_H: f64 = 14.0 * 24.0;
const OUTAGE_MAX_H: f64 = 36.0;

/// The use in a longer gap of the series itself is unknown, so the counter starts again after it.
const SERIES_GAP_MAX: Duration = Duration::from_hours(3);

/// A plan for `a/lighting` that measures all cabinets.
pub fn plan(settling_days: u8, measured_days: u8, pairs: u16) -> TrialPlan {
    let counter = Counter { kind: "cabinet".into(), attribute: "energyConsumed".into(), twins: Vec::new() };
    TrialPlan {
        service: "a/lighting".into(),
        counters: vec![counter],
        pairs,
        settling_days,
        measured_days,
        seed: 1,
        analysis: ANALYSIS.into(),
        main: Quantity::Energy,
        side_effects: Vec::new(),
        baseline: String::new(),
        announcement: None,
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    Plain,
    /// The use grows by 30 % at a random time in the middle pair.
    Step,
    /// The meter loses one reading in twenty, and is silent for up to 36 hours once in two weeks.
    Gaps,
}

pub struct Recording {
    /// The use of each hour, at its end.
    pub uses: Vec<Sample>,
    /// Its counters are not used.
    pub surroundings: MeterHistory,
    pub zone: TimeZone,
    /// The announcement gets this many days before each trial, as far as the series has them.
    pub history_days: u32,
}

/// Shares are 0 to 1. `None`: no trial has given a value.
#[derive(Debug)]
pub struct Bars {
    /// The share of trials without an effect that claim a gain or a loss.
    pub false_claims: Option<f64>,
    /// The share of intervals that contain the planted effect.
    pub coverage: Option<f64>,
    /// The share of trials with an effect of the announced size that show a gain.
    pub power: Option<f64>,
    /// The share of trials with too few pairs for an interval.
    pub too_few: Option<f64>,
    /// The share of trials without an announcement.
    pub unannounced: Option<f64>,
    /// The median interval, divided by that of a paired t-test.
    pub width: Option<f64>,
    /// The median announcement.
    pub announced_percent: Option<f64>,
}

/// Uniform numbers from 0 to 1.
pub struct Draws(pub u64);

impl Draws {
    pub fn uniform(&mut self) -> f64 {
        self.0 = split_mix(self.0);
        (self.0 >> 11) as f64 / (1u64 << 53) as f64
    }
}

/// One trial's part of the series, with the variant's changes.
struct Case<'a> {
    recording: &'a Recording,
    plan: TrialPlan,
    blocks: Vec<Block>,
    /// Each use, and whether the meter sends a reading after it.
    hours: Vec<(Sample, bool)>,
}

/// What one case contributes to the [`Bars`].
struct Findings {
    claims: bool,
    covers: Option<bool>,
    finds: Option<bool>,
    /// The margins of the analysis and of the t-test.
    margins: Option<[f64; 2]>,
    announced_percent: Option<f64>,
}

impl Recording {
    /// Each trial has its own draw and first day. `None`: the series is shorter than a trial.
    pub fn bars(&self, plan: &TrialPlan, variant: Variant, trials: u32) -> Option<Bars> {
        let first = calendar::next_noon(self.uses.first()?.time, &self.zone);
        let days = self.uses.last()?.time.since(first).as_secs() / 86_400;
        let spare_days = u32::try_from(days).ok()?.checked_sub(plan.days())?;
        let earliest = self.history_days.min(spare_days);
        let run = |seed: u32| {
            let day = earliest + u32::try_from(split_mix(seed.into()) >> 32).ok()? % (spare_days - earliest + 1);
            let begin = calendar::noon(first, day.into(), &self.zone);
            Some(Case::new(self, TrialPlan { seed, ..plan.clone() }, begin, variant).run())
        };
        let findings: Vec<Findings> = (0..trials).filter_map(run).collect();
        let share = |holds: fn(&Findings) -> Option<bool>| mean(findings.iter().filter_map(holds).map(f64::from));
        let margin = |index: usize| median(findings.iter().filter_map(|it| Some(it.margins?[index])));
        Some(Bars {
            false_claims: share(|it| Some(it.claims)),
            coverage: share(|it| it.covers),
            power: share(|it| it.finds),
            too_few: share(|it| Some(it.covers.is_none())),
            unannounced: share(|it| Some(it.finds.is_none())),
            width: margin(0).zip(margin(1)).map(|(own, simple)| own / simple),
            announced_percent: median(findings.iter().filter_map(|it| it.announced_percent)),
        })
    }
}

impl<'a> Case<'a> {
    fn new(recording: &'a Recording, plan: TrialPlan, begin: Time, variant: Variant) -> Self {
        let mut draws = Draws(plan.seed.into());
        let blocks = calendar::blocks(&plan, begin, &recording.zone);
        let from = calendar::noon(begin, -i64::from(recording.history_days), &recording.zone);
        let until = calendar::noon(begin, i64::from(plan.days()) + 1, &recording.zone);
        let middle = &blocks[2 * usize::from(plan.pairs / 2)];
        let step = middle.begin.plus_seconds(draws.uniform() * 2.0 * middle.end.since(middle.begin).as_secs_f64());
        let first = recording.uses.partition_point(|hour| hour.time < from);
        let mut silent_until = Time::default();
        let mut hours = Vec::new();
        for mut hour in recording.uses[first..].iter().copied().take_while(|hour| hour.time < until) {
            if variant == Variant::Step && hour.time > step {
                hour.value *= STEP;
            }
            if draws.uniform() < 1.0 / OUTAGE_EVERY_H {
                silent_until = hour.time.plus_seconds(draws.uniform() * OUTAGE_MAX_H * HOUR_S);
            }
            let is_lost = hour.time < silent_until || draws.uniform() < LOST;
            hours.push((hour, variant != Variant::Gaps || !is_lost));
        }
        Self { recording, plan, blocks, hours }
    }

    fn run(&self) -> Findings {
        let plan = &self.plan;
        let placebo = self.ledger(|used| used);
        let placebo_result = analyse(plan, placebo.closed());
        let differences: Vec<f64> =
            pairs(plan, placebo.closed(), plan.main).iter().map(|pair| pair.difference).collect();
        let simple_margin = t_test(&differences).map(|[_, margin]| margin);

        let planted = analyse(plan, self.ledger(|used| used * (1.0 + EFFECT)).closed());
        let is_measured = |time: Time| self.block_of(time).is_some_and(|block| time > block.measured_from);
        let used: f64 = self.hours.iter().filter(|(hour, _)| is_measured(hour.time)).map(|(hour, _)| hour.value).sum();
        let truth = EFFECT * used / (self.blocks.len() as f64 * f64::from(plan.measured_days));

        let mut history = self.history(|used| used);
        history.counters[0].readings.retain(|reading| reading.time <= self.blocks[0].begin);
        let announcement = announce(plan, &history, &self.recording.zone).ok();
        let verdict_with =
            |per_day: f64| analyse(plan, self.ledger(|used| used + per_day / 24.0).closed()).verdict(plan.main);
        Findings {
            claims: matches!(placebo_result.verdict(plan.main), Verdict::GainShown | Verdict::LossShown),
            covers: planted.energy.map(|gain| (gain.low..=gain.high).contains(&truth)),
            finds: announcement.map(|announced| verdict_with(announced.per_day) == Verdict::GainShown),
            margins: placebo_result
                .energy
                .zip(simple_margin)
                .map(|(gain, simple)| [(gain.high - gain.low) / 2.0, simple]),
            announced_percent: announcement.and_then(|announced| announced.percent),
        }
    }

    /// The block of the hour that ends at `time`.
    fn block_of(&self, time: Time) -> Option<&Block> {
        let block = self.blocks.get(self.blocks.partition_point(|block| block.end < time))?;
        (time > block.begin).then_some(block)
    }

    /// `baseline_use` gives an hour's use under the previous control.
    fn history(&self, baseline_use: impl Fn(f64) -> f64) -> MeterHistory {
        let mut readings = Vec::new();
        let mut last = Sample { time: Time::default(), value: 0.0 };
        for (hour, is_sent) in &self.hours {
            let is_baseline = self.block_of(hour.time).is_some_and(|block| block.arm == Arm::Baseline);
            let used = if is_baseline { baseline_use(hour.value) } else { hour.value };
            let count = if hour.time.since(last.time) <= SERIES_GAP_MAX { last.value + used } else { 0.0 };
            last = Sample { time: hour.time, value: count };
            readings.extend(is_sent.then_some(last));
        }
        let counters = vec![CounterHistory { carrier: Carrier::Electricity, readings }];
        MeterHistory { counters, ..self.recording.surroundings.clone() }
    }

    fn ledger(&self, baseline_use: impl Fn(f64) -> f64) -> Ledger {
        self.history(baseline_use).replay(&self.plan, self.blocks[0].begin, &self.recording.zone)
    }
}
