//! Trials in words. Only a trial that has finished has results beside those of its blocks.

#[cfg(test)]
mod tests;

use jiff::tz::TimeZone;
use kvarter_api::shown_decimals;
use kvarter_api::v1::{
    Kind, Trial, TrialBlock, TrialControl, TrialCovariate, TrialGain, TrialMark, TrialMeasure, TrialMeterUse,
    TrialPlan, TrialResult, TrialState, TrialVerdict,
};
use kvarter_conventions::unit_symbol;
use kvarter_documents::trial::{pairs_left_out, shows_difference, unit_of};
use kvarter_kit::time;
use kvarter_records::translation::ENGLISH;
use prost_types::Timestamp;

use crate::table::Table;

/// Meters that a plan names.
const NAMED_METERS: usize = 3;
/// Meters whose use a start lists.
const LISTED_METERS: usize = 10;
/// Pairs that the cluster needs for a result, as `StartTrialRequest.weeks` says.
const PAIRS_MIN: u32 = 5;
/// A start warns if the plan can lose no more pairs than this.
const FEW_SPARE_PAIRS: u32 = 2;

/// The marks in the order in which they are counted, each as the end of a sentence about blocks.
const MARKS: [(TrialMark, &str); 10] = [
    (TrialMark::Operator, "with an operator's setting"),
    (TrialMark::Incident, "with an incident"),
    (TrialMark::Released, "with released devices"),
    (TrialMark::FewerMeters, "measured without faulty meters"),
    (TrialMark::NoData, "with long gaps, or missing or faulty readings"),
    (TrialMark::NotAutomatic, "with the service not automatic"),
    (TrialMark::BaselineChanged, "with other settings of the previous control"),
    (TrialMark::Interrupted, "with the service interrupted"),
    (TrialMark::Unlit, "with lamps that failed to light"),
    (TrialMark::OtherDevices, "with a device taken out, put back or exempted"),
];

/// `kind` is that of the service.
pub(super) fn with_state(trial: &Trial, kind: &Kind, with_blocks: bool) -> String {
    let planned = trial.plan.clone().unwrap_or_default();
    let mut lines = vec![headline(trial)];
    lines.extend(plan(trial));
    lines.extend(progress(trial, &planned));
    lines.extend(trial.stopped_before.iter().map(|name| row("earlier", &format!("{name} was stopped"))));
    if let Some(result) = &trial.result {
        lines.extend(findings(result, &planned, kind));
    }
    lines.extend(shortage(trial, &planned));
    if with_blocks {
        lines.extend([String::new(), blocks(trial).to_string()]);
    }
    lines.join("\n")
}

pub(super) fn headline(trial: &Trial) -> String {
    format!("{} is {}: {}", trial.name, state(trial), outcome(trial))
}

pub(super) fn plan(trial: &Trial) -> Vec<String> {
    let Some(plan) = &trial.plan else { return Vec::new() };
    let baseline = plan.baseline_sentences.get(ENGLISH).map_or("the previous control", String::as_str);
    let days = counted((plan.settling_days + plan.measured_days) as usize, "day");
    let mut design = format!("{} in random order, each block {days} from noon", counted(plan.pairs as usize, "pair"));
    if plan.settling_days > 0 {
        design += &format!(", with {} to settle", counted(plan.settling_days as usize, "day"));
    }
    let mut rows = vec![
        row("service", &plan.service),
        row("against", baseline),
        row("measure", &format!("{} at {}", measure(plan.main_measure()), meters(&plan.meters))),
        row("blocks", &design),
        row("can show", &announced(plan)),
    ];
    if let Some(announcement) = plan.announcement {
        let history = counted(announcement.history_days as usize, "day");
        let cause =
            format!("cautious: it rests on {history} of history, and allows for a change in use and lost pairs");
        rows.extend([row("", &cause), row("", "the shorter the history, the more cautious it is")]);
    }
    rows
}

/// `None`: the plan has more than a few pairs to spare.
pub(super) fn tightness(trial: &Trial) -> Option<String> {
    let pairs = trial.plan.as_ref()?.pairs;
    let spare = pairs.checked_sub(PAIRS_MIN).filter(|spare| *spare <= FEW_SPARE_PAIRS)?;
    let text = format!("{spare} of {pairs} pairs, since a result needs {PAIRS_MIN}; more weeks allow for more gaps");
    Some(row("to spare", &text))
}

/// What to do about too few pairs. `None`: enough were measured, or still can be.
fn shortage(trial: &Trial, plan: &TrialPlan) -> Option<String> {
    let pairs = plan.pairs;
    let lost = u32::try_from(pairs_left_out(trial)).unwrap_or(pairs);
    let possible = pairs.saturating_sub(lost);
    let (count, step) = match &trial.result {
        Some(result) if result.verdict() == TrialVerdict::TooFewPairs => {
            (format!("{} of {pairs} pairs could be measured", result.pairs_used), "start a trial with more weeks")
        }
        None if trial.state() == TrialState::Running && possible < PAIRS_MIN => {
            (format!("At most {possible} of {pairs} pairs can be measured"), "stop it and start one with more weeks")
        }
        _ => return None,
    };
    let measured = meters(&plan.meters);
    Some(format!("{count}, and a result needs {PAIRS_MIN}.\nCheck the trial's meters ({measured}), and {step}."))
}

/// What the meters have counted lately: their sum, and then the largest ones.
pub(super) fn uses(uses: &[TrialMeterUse]) -> Vec<String> {
    if uses.is_empty() {
        return Vec::new();
    }
    let shown = |kwh: Option<f64>| {
        kwh.map_or_else(|| "not known yet".to_owned(), |kwh| format!("{} a day", quantity(kwh, "KWH")))
    };
    let sum = uses.iter().filter_map(|used| used.kwh_per_day).reduce(|sum, kwh| sum + kwh);
    let mut rows = vec![row("use now", &shown(sum))];
    let mut sorted: Vec<_> = uses.iter().collect();
    sorted.sort_by(|one, other| other.kwh_per_day.unwrap_or(0.0).total_cmp(&one.kwh_per_day.unwrap_or(0.0)));
    for used in sorted.into_iter().take(LISTED_METERS) {
        rows.push(row("", &format!("{}: {}", used.meter, shown(used.kwh_per_day))));
    }
    if uses.len() > LISTED_METERS {
        rows.push(row("", &format!("and {} more, which --json lists", uses.len() - LISTED_METERS)));
    }
    rows
}

fn announced(plan: &TrialPlan) -> String {
    let Some(announcement) = plan.announcement else {
        return "not known, since the meters' history was too short or had too many gaps".to_owned();
    };
    let mut gain = format!("{} a day", quantity(announcement.gain_per_day, unit_of(announcement.measure())));
    if announcement.gain_percent > 0.0 {
        gain += &format!(" ({:.1} % of the meters' recent use)", announcement.gain_percent);
    }
    format!("a gain of {gain} or more, in four of five such trials")
}

pub(super) fn table(trials: &[Trial]) -> Table {
    let mut table = Table::new(&["TRIAL", "STATE", "BLOCKS", "BEGIN", "PLANNED END", "RESULT"]);
    for trial in trials {
        let blocks = format!("{} of {}", trial.block_count, trial.plan.as_ref().map_or(0, |plan| 2 * plan.pairs));
        let begin = date(trial.begin_time, trial);
        let end = date(trial.end_time, trial);
        table.row([&trial.name, &state(trial), &blocks, &begin, &end, &outcome(trial)]);
    }
    table
}

fn state(trial: &Trial) -> &'static str {
    match trial.state() {
        TrialState::Unspecified => "in an unknown state",
        TrialState::Waiting => "waiting",
        TrialState::Running => "running",
        TrialState::Finished => "finished",
        TrialState::Stopped => "stopped",
    }
}

/// The verdict, with the interval of the main measure.
fn outcome(trial: &Trial) -> String {
    let Some(result) = &trial.result else {
        let is_stopped = trial.state() == TrialState::Stopped;
        return if is_stopped { "no result" } else { "no result before its end" }.to_owned();
    };
    let verdict = match result.verdict() {
        TrialVerdict::Gain => "a gain was shown",
        TrialVerdict::Loss => "a loss was shown",
        TrialVerdict::NoDifference => "no difference was shown",
        TrialVerdict::TooFewPairs => "too few pairs could be measured",
        TrialVerdict::Unspecified => "this program does not know its verdict",
    };
    let main = trial.plan.as_ref().map(TrialPlan::main_measure);
    match result.gains.iter().find(|gain| Some(gain.measure()) == main) {
        Some(gain) => format!("{verdict} ({} a day)", interval(gain)),
        None => verdict.to_owned(),
    }
}

fn progress(trial: &Trial, plan: &TrialPlan) -> Vec<String> {
    let mut rows = Vec::new();
    if trial.begin_time.is_some() {
        let span = format!("{} to {}", date(trial.begin_time, trial), date(trial.end_time, trial));
        rows.push(row("time", &format!("{span}, in {}", trial.time_zone)));
    }
    let mut ended = format!("{} of {} blocks have ended", trial.block_count, 2 * plan.pairs);
    match trial.state() {
        TrialState::Waiting => ended += "; the first begins when the service's readings pass the next noon",
        TrialState::Running => ended += &format!("; now {} steers", control(trial.control())),
        _ => {}
    }
    rows.push(row("progress", &ended));
    for (mark, words) in MARKS {
        let marked = trial.blocks.iter().filter(|block| block.marks().any(|own| own == mark)).count();
        if marked > 0 {
            rows.push(row("marked", &format!("{} {words}", counted(marked, "block"))));
        }
    }
    let pairs = pairs_left_out(trial);
    if pairs > 0 {
        rows.push(row("", &format!("that leaves out {}", counted(pairs, "pair"))));
    }
    rows
}

fn findings(result: &TrialResult, plan: &TrialPlan, kind: &Kind) -> Vec<String> {
    let mut analysis =
        format!("{} used, {} left out", counted(result.pairs_used as usize, "pair"), result.pairs_left_out);
    let covariates: Vec<_> = result.adjusted_for().map(covariate).collect();
    if !covariates.is_empty() {
        analysis += &format!("; adjusted for {}", covariates.join(", "));
    }
    let mut lines = vec![row("analysis", &analysis)];
    if result.faulty_meter_count > 0 {
        let count = counted(result.faulty_meter_count as usize, "meter");
        lines.push(row("faulty", &format!("{} ({count} in all)", result.faulty_meters.join(", "))));
    }
    if result.gains.is_empty() {
        return lines;
    }
    for (wanted, reason) in [
        (TrialMeasure::Money, "money, since too few pairs had prices"),
        (TrialMeasure::Co2, "CO2, since too few pairs had figures for it"),
    ] {
        if !result.gains.iter().any(|gain| gain.measure() == wanted) {
            lines.push(row("missing", reason));
        }
    }
    lines.extend([String::new(), gains(result, plan).to_string()]);
    if matches!(result.verdict(), TrialVerdict::Gain | TrialVerdict::Loss) {
        lines.extend(result.gains.iter().filter(|gain| !shows_difference(gain)).map(doubt));
    }
    if let Some(estimate) = result.estimate_per_day {
        let estimate = quantity(estimate, unit_of(plan.main_measure()));
        lines.push(format!("The service's own estimate, which is not measured: {estimate} a day."));
    }
    if !result.side_effects.is_empty() {
        lines.extend([String::new(), side_effects(result, kind).to_string()]);
    }
    lines
}

/// For a measure that shows no difference although the main one does.
fn doubt(gain: &TrialGain) -> String {
    let cause = match gain.measure() {
        TrialMeasure::Energy => " Moving use to cheaper hours can change the cost without changing the energy.",
        TrialMeasure::Money => " It also depends on prices, which vary, so it needs a longer trial than energy.",
        TrialMeasure::Co2 => " It also depends on how the electricity was made, which varies.",
        TrialMeasure::Unspecified => "",
    };
    format!("For {}, no difference was shown: its interval includes zero.{cause}", measure(gain.measure()))
}

/// A measure without a difference has only its interval.
fn gains(result: &TrialResult, plan: &TrialPlan) -> Table {
    let days = 2 * plan.pairs * (plan.settling_days + plan.measured_days);
    let whole = format!("AT THAT RATE IN {days} DAYS");
    let mut table = Table::new(&["MEASURED GAIN", "A DAY", "95 % INTERVAL", "OF PREVIOUS USE", &whole]);
    for gain in &result.gains {
        let name = measure(gain.measure());
        if !shows_difference(gain) {
            table.row([&name, &"no difference shown", &interval(gain), &"-", &"-"]);
            continue;
        }
        let unit = unit_of(gain.measure());
        let per_day = quantity(gain.per_day, unit);
        let share = if gain.baseline_per_day > 0.0 {
            format!("{:.1} %", 100.0 * gain.per_day / gain.baseline_per_day)
        } else {
            "-".to_owned()
        };
        let total = quantity(gain.per_day * f64::from(days), unit);
        table.row([&name, &per_day, &interval(gain), &share, &total]);
    }
    table
}

fn side_effects(result: &TrialResult, kind: &Kind) -> Table {
    let mut table = Table::new(&["SIDE EFFECT", "WITH THE SERVICE", "WITH THE PREVIOUS CONTROL"]);
    for effect in &result.side_effects {
        let attribute = kind.attributes.iter().find(|attribute| attribute.name == effect.attribute);
        let title = attribute.and_then(|attribute| attribute.title.get(ENGLISH)).unwrap_or(&effect.attribute);
        let unit = attribute.map_or("", |attribute| attribute.unit.as_str());
        let shown = |mean: Option<f64>| mean.map_or_else(|| "-".to_owned(), |mean| quantity(mean, unit));
        table.row([title, &shown(effect.with_service), &shown(effect.with_baseline)]);
    }
    table
}

fn blocks(trial: &Trial) -> Table {
    let mut table = Table::new(&["PAIR", "FROM NOON OF", "STEERED BY", "KWH", "EUR", "KG CO2", "REMARKS"]);
    let shown =
        |counted: Option<f64>, unit: &str| counted.map_or_else(|| "-".to_owned(), |amount| format_amount(amount, unit));
    for (index, block) in trial.blocks.iter().enumerate() {
        table.row([
            &(index / 2 + 1),
            &date(block.begin_time, trial),
            &control(block.control()),
            &shown(block.energy_kwh, "KWH"),
            &shown(block.money_eur, "EUR"),
            &shown(block.co2_kg, "KGM"),
            &remarks(block),
        ]);
    }
    table
}

fn remarks(block: &TrialBlock) -> String {
    let marks = MARKS.into_iter().filter(|(mark, _)| block.marks().any(|own| own == *mark));
    let words: Vec<_> = marks.map(|(_, words)| words).chain(block.left_out.then_some("left out")).collect();
    words.join(", ")
}

fn meters(meters: &[String]) -> String {
    let named = meters[..meters.len().min(NAMED_METERS)].join(", ");
    match meters.len().saturating_sub(NAMED_METERS) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

fn measure(measure: TrialMeasure) -> &'static str {
    match measure {
        TrialMeasure::Energy => "energy",
        TrialMeasure::Money => "cost of energy",
        TrialMeasure::Co2 => "CO2",
        TrialMeasure::Unspecified => "an unknown measure",
    }
}

fn control(control: TrialControl) -> &'static str {
    match control {
        TrialControl::Service => "the service",
        TrialControl::Baseline => "the previous control",
        TrialControl::Unspecified => "an unknown control",
    }
}

fn covariate(covariate: TrialCovariate) -> &'static str {
    match covariate {
        TrialCovariate::Temperature => "the outdoor temperature",
        TrialCovariate::Sunshine => "sunshine",
        TrialCovariate::NightLength => "the length of the night",
        TrialCovariate::WorkingDays => "working days",
        TrialCovariate::Price => "the price",
        TrialCovariate::Unspecified => "an unknown circumstance",
    }
}

fn interval(gain: &TrialGain) -> String {
    let unit = unit_of(gain.measure());
    format!("{} to {}", format_amount(gain.low_per_day, unit), quantity(gain.high_per_day, unit))
}

/// An amount with the symbol of its unit, which is a code.
fn quantity(amount: f64, unit: &str) -> String {
    format!("{} {}", format_amount(amount, unit), unit_symbol(unit)).trim_end().to_owned()
}

fn format_amount(amount: f64, unit: &str) -> String {
    let decimals = shown_decimals(amount, unit);
    format!("{amount:.decimals$}")
}

fn counted(count: usize, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

fn date(time: Option<Timestamp>, trial: &Trial) -> String {
    let zone = TimeZone::get(&trial.time_zone).unwrap_or(TimeZone::UTC);
    time.map_or_else(|| "-".to_owned(), |time| time::from_message(time).to_zoned_datetime(zone).date().to_string())
}

fn row(name: &str, text: &str) -> String {
    format!("  {name:<9} {text}")
}
