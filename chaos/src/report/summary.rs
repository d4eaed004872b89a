//! The sentences that all formats share: what was run, the verdict, and its causes.
use jiff::Timestamp;
use kvarter_kit::counted;

use super::{FaultResult, Outcome, PromiseResult, Report, RuleResult, clock};

/// The verdict names this many faults without an effect, and counts the others.
const UNSEEN_NAMED: usize = 3;

impl Outcome {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Passed => "Passed",
            Self::Failed => "Failed",
            Self::NotRun => "Not run",
            Self::Incomplete => "Incomplete",
        }
    }
}

impl Report {
    /// The begin in UTC, as `strftime` formats it.
    pub(super) fn format_begin(&self, format: &str) -> Option<String> {
        let time: Timestamp = self.begin_time.parse().ok()?;
        Some(time.strftime(format).to_string())
    }

    /// When, where and with what the script ran.
    pub(super) fn subtitle(&self) -> String {
        let parts = [
            self.format_begin("%-d %B %Y, %H:%M UTC"),
            (self.duration_s > 0.0).then(|| format!("{} min", clock(self.duration_s))),
            Some(self.cluster.clone()),
            (!self.release.is_empty()).then(|| format!("Kvarter {}", self.release)),
            Some(self.load.clone()),
            (self.outcome != Outcome::NotRun && self.rules.is_empty()).then(|| format!("seed {}", self.seed)),
        ];
        join(parts, " · ")
    }

    /// Such as `Failed: 1 of 3 expectations missed, 4 promises held.`
    pub(super) fn headline(&self) -> String {
        match self.tally().as_str() {
            "" => format!("{}.", self.outcome.title()),
            tally => format!("{}: {tally}.", self.outcome.title()),
        }
    }

    pub(super) fn tally(&self) -> String {
        if self.outcome == Outcome::NotRun {
            return "no fault was caused".to_owned();
        }
        if !self.rules.is_empty() {
            return self.tally_rules();
        }
        let limits = self.expectations.iter().filter(|expectation| expectation.limit_ms.is_some()).count();
        let expectations = match self.expectations.iter().filter(|expectation| expectation.miss.is_some()).count() {
            0 if self.outcome == Outcome::Passed => format!("{} met", counted(limits, "expectation")),
            0 => "no expectation missed".to_owned(),
            missed => format!("{missed} of {} missed", counted(limits, "expectation")),
        };
        let promises = counted(self.promises.len(), "promise");
        let promises = match self.promises.iter().filter_map(PromiseResult::failure).count() {
            0 => format!("{promises} held"),
            broken => format!("{broken} of {promises} broken"),
        };
        join([(limits > 0).then_some(expectations), (!self.promises.is_empty()).then_some(promises)], ", ")
    }

    /// Such as `9 of 12 rules kept, 1 broken, 2 not checked`.
    fn tally_rules(&self) -> String {
        let count = |outcome| self.rules.iter().filter(|rule| rule.outcome == outcome).count();
        let kept = count(Outcome::Passed);
        let broken = count(Outcome::Failed);
        let unchecked = self.rules.len() - kept - broken;
        let parts = [
            Some(format!("{kept} of {} kept", counted(self.rules.len(), "rule"))),
            (broken > 0).then(|| format!("{broken} broken")),
            (unchecked > 0).then(|| format!("{unchecked} not checked")),
        ];
        join(parts, ", ")
    }

    /// Why the run did not pass, the most serious cause first.
    pub(super) fn causes(&self) -> Vec<String> {
        let mut causes: Vec<_> = self.promises.iter().filter_map(PromiseResult::failure).collect();
        causes.extend(self.expectations.iter().filter_map(|expectation| expectation.miss.clone()));
        causes.extend(self.reason.clone());
        let mut unseen = self.faults.iter().filter_map(FaultResult::failure);
        causes.extend(unseen.by_ref().take(UNSEEN_NAMED));
        if let more @ 1.. = unseen.count() {
            causes.push(format!("The same applies to {}.", counted(more, "more fault")));
        }
        causes.retain(|cause| !cause.is_empty());
        causes
    }
}

impl PromiseResult {
    pub(super) fn failure(&self) -> Option<String> {
        let violations = counted(grouped(self.violations), "violation");
        (self.violations > 0).then(|| format!("The promise “{}” was broken: {violations}.", self.title))
    }
}

impl RuleResult {
    /// Empty if it is kept. Only a broken rule has its situation and its remedy.
    pub(super) fn details(&self) -> Vec<String> {
        let mut details = Vec::from_iter(self.seen.iter().map(|seen| format!("Seen: {seen}")));
        if self.outcome == Outcome::Failed {
            details.insert(0, format!("Situation: {}", self.situation));
            details.push(format!("Remedy: {}", self.remedy));
        }
        details
    }
}

impl FaultResult {
    pub(super) fn failure(&self) -> Option<String> {
        let time = clock(self.begin_s);
        self.effect.is_none().then(|| format!("The fault “{}” at {time} was not seen to take effect.", self.title))
    }
}

/// Leaves out the parts that are missing or empty.
fn join(parts: impl IntoIterator<Item = Option<String>>, separator: &str) -> String {
    parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

/// Such as `144,012`.
pub(super) fn grouped(number: u64) -> String {
    match number {
        ..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}

/// Replaces the characters that XML forbids, or that control a terminal. Line feeds and tabs stay.
pub(super) fn without_controls(text: &str) -> String {
    let is_forbidden = |c: char| (c.is_control() && !matches!(c, '\n' | '\t')) || matches!(c, '\u{fffe}' | '\u{ffff}');
    text.replace("\r\n", "\n").replace(is_forbidden, "\u{fffd}")
}
