//! What a trial has shown, as plain sentences in a language and a currency. Pure.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{
    Kind, Trial, TrialBlock, TrialCovariate, TrialGain, TrialMark, TrialMeasure, TrialPlan, TrialResult, TrialState,
    TrialVerdict,
};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_kit::time;
use kvarter_languages::{Language, text};

use crate::district_titles::DistrictTitles;
use crate::report::{Currency, format_amount, quantity, symbol};

pub(super) const EUR: &str = "EUR";

/// More would not leave the page on one sheet.
const NAMED_METERS: usize = 4;

#[derive(Clone, Copy)]
pub struct Finding<'a> {
    pub trial: &'a Trial,
    pub plan: &'a TrialPlan,
    pub(crate) kind: &'a Kind,
    pub(crate) language: Language,
    pub(crate) currency: &'a Currency,
    pub(crate) district_titles: &'a DistrictTitles,
}

impl<'a> Finding<'a> {
    /// Only a finished trial has one.
    pub fn result(self) -> Option<&'a TrialResult> {
        if self.trial.state() == TrialState::Finished { self.trial.result.as_ref() } else { None }
    }

    pub fn gains(self) -> &'a [TrialGain] {
        self.result().map(|result| result.gains.as_slice()).unwrap_or_default()
    }

    pub(super) fn main_gain(self) -> Option<&'a TrialGain> {
        self.gain_of(self.plan.main_measure())
    }

    fn gain_of(self, measure: TrialMeasure) -> Option<&'a TrialGain> {
        self.gains().iter().find(|gain| gain.measure() == measure)
    }

    pub(super) fn title(self) -> String {
        let service = self.language.translated(&self.kind.title).unwrap_or(&self.plan.kind);
        let district = self.district_titles.of(district_of_short(&self.plan.service), self.language);
        text!(self.language, "trial-title", service = service, district = district)
    }

    pub fn baseline(self) -> &'a str {
        let named = self.language.translated(&self.plan.baseline_sentences);
        named.or(self.language.translated(&self.kind.baseline)).unwrap_or_default()
    }

    pub fn verdict(self) -> String {
        let id = match self.result().map(TrialResult::verdict) {
            Some(TrialVerdict::Gain) => "trial-verdict-gain",
            Some(TrialVerdict::Loss) => "trial-verdict-loss",
            Some(TrialVerdict::NoDifference) => "trial-verdict-no-difference",
            Some(TrialVerdict::TooFewPairs) => "trial-verdict-too-few-pairs",
            None if self.trial.state() == TrialState::Stopped => "trial-verdict-stopped",
            None | Some(TrialVerdict::Unspecified) => "trial-verdict-none",
        };
        text!(self.language, id)
    }

    /// What was saved against what, or else how far the trial has come.
    pub fn statement(self) -> String {
        let language = self.language;
        let baseline = self.baseline();
        let Some((result, gain)) = self.result().zip(self.main_gain()) else {
            let total = 2 * self.plan.pairs;
            return text!(
                language,
                "trial-progress",
                baseline = baseline,
                done = self.trial.block_count,
                total = total
            );
        };
        let id = match result.verdict() {
            TrialVerdict::Gain => "trial-saved",
            TrialVerdict::Loss => "trial-lost",
            _ => return text!(language, "trial-undecided", baseline = baseline, range = self.range(gain)),
        };
        let amount = gain.per_day.abs();
        let mut statement = text!(language, id, baseline = baseline, amount = self.amount(gain.measure(), amount));
        // With negative prices, the previous control may have cost nothing.
        if gain.baseline_per_day > 0.0 {
            let percent = language.number(100.0 * amount / gain.baseline_per_day, 1);
            statement = format!("{statement} {}", text!(language, "trial-share", percent = percent));
        }
        let days = 2 * self.plan.pairs * (self.plan.settling_days + self.plan.measured_days);
        let whole = |of: &TrialGain| self.amount(of.measure(), of.per_day.abs() * f64::from(days));
        let money = self.gain_of(TrialMeasure::Money).filter(|_| gain.measure() != TrialMeasure::Money);
        let is_loss = gain.per_day < 0.0;
        let range = self.whole_range(gain, days);
        let rate = match money.filter(|money| shows_difference(money) && money.per_day * gain.per_day > 0.0) {
            Some(money) => {
                let id = if is_loss { "trial-whole-loss-money" } else { "trial-whole-money" };
                let money_range = self.whole_range(money, days);
                text!(
                    language,
                    id,
                    days = days,
                    amount = whole(gain),
                    range = range,
                    money = whole(money),
                    money_range = money_range
                )
            }
            None => {
                let id = if is_loss { "trial-whole-loss" } else { "trial-whole" };
                text!(language, id, days = days, amount = whole(gain), range = range)
            }
        };
        format!("{statement} {rate}")
    }

    /// Why another measure shows no difference although the main one does.
    pub(super) fn doubts(self) -> Vec<String> {
        if !self.main_gain().is_some_and(shows_difference) {
            return Vec::new();
        }
        let unsure = self.gains().iter().filter(|gain| !shows_difference(gain));
        let ids = unsure.filter_map(|gain| match gain.measure() {
            TrialMeasure::Energy => Some("trial-doubt-energy"),
            TrialMeasure::Money => Some("trial-doubt-money"),
            TrialMeasure::Co2 => Some("trial-doubt-co2"),
            TrialMeasure::Unspecified => None,
        });
        ids.map(|id| text!(self.language, id)).collect()
    }

    /// Why a result with gains has none in money, or in CO2.
    pub(super) fn omissions(self) -> Vec<String> {
        let reasons = [(TrialMeasure::Money, "trial-without-money"), (TrialMeasure::Co2, "trial-without-co2")];
        let mut omissions = Vec::new();
        for (measure, id) in reasons {
            if !self.gains().is_empty() && self.gain_of(measure).is_none() {
                omissions.push(text!(self.language, id));
            }
        }
        omissions
    }

    /// Names the meters that failed, and the service's earlier trials that were stopped.
    pub(super) fn disclosures(self) -> Vec<String> {
        let listed = |names: &[String]| names.iter().map(|name| last_part(name)).collect::<Vec<_>>().join(", ");
        let mut sentences = Vec::new();
        if let Some(result) = self.result().filter(|result| result.faulty_meter_count > 0) {
            let meters = listed(&result.faulty_meters);
            sentences.push(text!(
                self.language,
                "trial-faulty-meters",
                meters = meters,
                count = result.faulty_meter_count
            ));
        }
        if !self.trial.stopped_before.is_empty() {
            sentences.push(text!(self.language, "trial-stopped-before", trials = listed(&self.trial.stopped_before)));
        }
        sentences
    }

    /// In a gain, or in the plot of the blocks.
    pub(super) fn shows_money(self) -> bool {
        let has_priced_block = self.trial.blocks.iter().any(|block| block.money_eur.is_some());
        let plots_money = has_priced_block && self.plan.main_measure() == TrialMeasure::Money;
        plots_money || self.gain_of(TrialMeasure::Money).is_some()
    }

    /// What the interval means. `None`: there is none.
    pub(super) fn certainty(self) -> Option<String> {
        let gain = self.main_gain()?;
        let id = if shows_difference(gain) { "trial-sure" } else { "trial-unsure" };
        let range = text!(self.language, "trial-certainty", range = self.range(gain));
        Some(format!("{range} {}", text!(self.language, id)))
    }

    pub(super) fn method(self) -> String {
        let Self { trial, plan, language, .. } = self;
        let mut sentences = Vec::new();
        if let Some((begin, end)) = trial.begin_time.map(time::from_message).zip(super::end_of(trial)) {
            sentences.push(text!(language, "trial-span", first = self.date(begin), last = self.date(end)));
        }
        let days = plan.settling_days + plan.measured_days;
        sentences.push(text!(language, "trial-method", days = days));
        if plan.settling_days > 0 {
            sentences.push(text!(language, "trial-settling", days = plan.settling_days));
        }
        if let Some(result) = self.result() {
            let id = if result.verdict() == TrialVerdict::TooFewPairs { "trial-pairs-too-few" } else { "trial-pairs" };
            sentences.push(text!(language, id, used = result.pairs_used, total = plan.pairs));
            let covariates = result.adjusted_for().filter_map(covariate_id);
            let covariates: Vec<String> = covariates.map(|id| text!(language, id)).collect();
            if !covariates.is_empty() {
                sentences.push(text!(language, "trial-adjusted", covariates = covariates.join(", ")));
            }
        }
        sentences.join(" ")
    }

    /// Names what the plan measures: devices, or a kind for all of its devices.
    pub(super) fn meters(self, kinds: &[Kind]) -> String {
        let Self { plan, language, .. } = self;
        let mut names = Vec::new();
        for meter in plan.meters.iter().take(NAMED_METERS) {
            if meter.contains('/') {
                names.push(last_part(meter).to_owned());
            } else {
                let kind = kinds.iter().find(|kind| kind.name == *meter);
                let title = kind.and_then(|kind| language.translated(&kind.title));
                names.push(text!(language, "trial-meters-of-kind", kind = title.unwrap_or(meter)));
            }
        }
        match u32::try_from(plan.meters.len() - names.len()).unwrap_or(u32::MAX) {
            0 => text!(language, "trial-meters", meters = names.join(", ")),
            more => text!(language, "trial-meters-and-more", meters = names.join(", "), more = more),
        }
    }

    /// The marked blocks of a finished trial, and the service's own estimate.
    pub(super) fn remarks(self) -> Vec<String> {
        let language = self.language;
        let Some(result) = self.result() else { return Vec::new() };
        let mut remarks = Vec::new();
        // The reasons for leaving out pairs come last, before the number of those pairs.
        let mut marks: Vec<_> = result.marks.iter().collect();
        marks.sort_by_key(|marked| (disturbs(marked.mark()), leaves_out(marked.mark())));
        for marked in marks {
            let Some(id) = mark_id(marked.mark()) else { continue };
            remarks.push(text!(language, id, count = marked.count));
        }
        remarks.extend(self.overlap(result));
        let pairs = pairs_left_out(self.trial);
        if pairs > 0 {
            remarks.push(text!(language, "trial-pairs-left-out", count = pairs));
        }
        if !result.marks.iter().any(|marked| disturbs(marked.mark())) {
            remarks.insert(0, text!(language, "trial-no-marks"));
        }
        if !result.gains.is_empty() {
            remarks.push(text!(language, "trial-failures-stay"));
        }
        if let Some(estimate) = result.estimate_per_day {
            let amount = self.amount(self.plan.main_measure(), estimate);
            remarks.push(text!(language, "trial-own-estimate", amount = amount));
            if self.main_gain().is_some_and(|gain| !(gain.low_per_day..=gain.high_per_day).contains(&estimate)) {
                remarks.push(text!(language, "trial-measurement-counts"));
            }
        }
        remarks
    }

    /// `None`: no block has several disturbances.
    fn overlap(self, result: &TrialResult) -> Option<String> {
        let counts = self.trial.blocks.iter().map(|block| block.marks().filter(|mark| disturbs(*mark)).count());
        let counts: Vec<usize> = counts.filter(|count| *count > 0).collect();
        if counts.iter().all(|count| *count == 1) {
            return None;
        }
        let all = result.marks.iter().filter(|marked| disturbs(marked.mark())).count();
        let id = if counts.iter().all(|count| *count == all) { "trial-same-blocks" } else { "trial-shared-blocks" };
        Some(text!(self.language, id, count = counts.len()))
    }

    pub(super) fn gain_title(self, measure: TrialMeasure) -> String {
        match measure {
            TrialMeasure::Energy => text!(self.language, "trial-energy"),
            TrialMeasure::Money => text!(self.language, "trial-money"),
            TrialMeasure::Co2 => text!(self.language, "trial-co2"),
            TrialMeasure::Unspecified => text!(self.language, "report-gain"),
        }
    }

    pub(super) fn gain(self, gain: &TrialGain) -> String {
        self.amount(gain.measure(), gain.per_day)
    }

    /// `10.1 to 14.5 kWh`
    pub(super) fn range(self, gain: &TrialGain) -> String {
        let measure = gain.measure();
        let shown = |end: f64| format_amount(self.converted(measure, end), unit_of(measure), self.language);
        let [low, high] = [gain.low_per_day, gain.high_per_day].map(shown);
        text!(self.language, "trial-range", low = low, high = high, unit = self.unit(measure))
    }

    /// The range of a saving or a loss in `days` days, without signs. The interval must exclude zero.
    fn whole_range(self, gain: &TrialGain, days: u32) -> String {
        let [one, other] = [gain.low_per_day, gain.high_per_day].map(|end| end.abs() * f64::from(days));
        let whole = TrialGain {
            measure: gain.measure,
            low_per_day: one.min(other),
            high_per_day: one.max(other),
            ..TrialGain::default()
        };
        self.range(&whole)
    }

    /// Money is converted from euros.
    pub fn converted(self, measure: TrialMeasure, amount: f64) -> f64 {
        if measure == TrialMeasure::Money { amount * self.currency.per_eur } else { amount }
    }

    fn amount(self, measure: TrialMeasure, amount: f64) -> String {
        quantity(self.converted(measure, amount), unit_of(measure), self.language, self.currency)
    }

    pub(super) fn unit(self, measure: TrialMeasure) -> String {
        symbol(unit_of(measure), self.language, self.currency)
    }

    pub(super) fn date(self, time: Timestamp) -> String {
        let zone = time::parse_zone(&self.trial.time_zone).unwrap_or(TimeZone::UTC);
        self.language.date(zone.to_datetime(time).date())
    }
}

/// How many pairs are left out for their marks. A pair with several marks counts once.
pub fn pairs_left_out(trial: &Trial) -> usize {
    let has_reason = |block: &TrialBlock| block.marks().any(leaves_out);
    trial.blocks.chunks(2).filter(|pair| pair.iter().any(has_reason)).count()
}

fn leaves_out(mark: TrialMark) -> bool {
    !matches!(mark, TrialMark::Operator | TrialMark::Incident | TrialMark::Released | TrialMark::FewerMeters)
}

/// The code of a measure's unit.
pub fn unit_of(measure: TrialMeasure) -> &'static str {
    match measure {
        TrialMeasure::Energy => "KWH",
        TrialMeasure::Money => EUR,
        TrialMeasure::Co2 => "KGM",
        TrialMeasure::Unspecified => "",
    }
}

/// Whether its interval excludes zero.
pub fn shows_difference(gain: &TrialGain) -> bool {
    gain.low_per_day > 0.0 || gain.high_per_day < 0.0
}

/// Released devices are part of normal running.
pub(super) fn disturbs(mark: TrialMark) -> bool {
    mark != TrialMark::Released
}

fn covariate_id(covariate: TrialCovariate) -> Option<&'static str> {
    match covariate {
        TrialCovariate::Temperature => Some("trial-covariate-temperature"),
        TrialCovariate::Sunshine => Some("trial-covariate-sunshine"),
        TrialCovariate::NightLength => Some("trial-covariate-night-length"),
        TrialCovariate::WorkingDays => Some("trial-covariate-working-days"),
        TrialCovariate::Price => Some("trial-covariate-price"),
        TrialCovariate::Unspecified => None,
    }
}

fn mark_id(mark: TrialMark) -> Option<&'static str> {
    match mark {
        TrialMark::Operator => Some("trial-mark-operator"),
        TrialMark::Incident => Some("trial-mark-incident"),
        TrialMark::Released => Some("trial-mark-released"),
        TrialMark::FewerMeters => Some("trial-mark-fewer-meters"),
        TrialMark::NoData => Some("trial-mark-no-data"),
        TrialMark::NotAutomatic => Some("trial-mark-not-automatic"),
        TrialMark::BaselineChanged => Some("trial-mark-baseline-changed"),
        TrialMark::Interrupted => Some("trial-mark-interrupted"),
        TrialMark::Unlit => Some("trial-mark-unlit"),
        TrialMark::OtherDevices => Some("trial-mark-other-devices"),
        TrialMark::Unspecified => None,
    }
}
