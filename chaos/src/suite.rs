//! The output of `kvarter-chaos drill`: the results of several drills as a table for people, and as data for programs.
use std::fmt;
use std::time::Duration;

use serde::Serialize;

use crate::drill::{DrillReport, EdgeReport, RecoveryReport};

/// Violations of one drill in the table; each drill's own report has more.
const SHOWN_MAX: usize = 5;

/// The result of one drill.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct SuiteRow {
    pub(crate) name: &'static str,
    /// How its fault is caused, in words.
    pub(crate) how: String,
    #[serde(flatten)]
    pub(crate) outcome: SuiteOutcome,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub(crate) enum SuiteOutcome {
    Ran(Box<DrillReport>),
    /// The same for a drill that restores a town.
    #[serde(rename = "ran")]
    Restored(RecoveryReport),
    /// The same for the drill of edge processes.
    #[serde(rename = "ran")]
    Moved(EdgeReport),
    /// Neither failed nor passed.
    Skipped {
        reason: String,
    },
    /// It could not begin.
    Broken {
        reason: String,
    },
}

/// The results of several drills.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Suite {
    pub(crate) is_passed: bool,
    pub(crate) elapsed_s: u64,
    pub(crate) rows: Vec<SuiteRow>,
}

impl SuiteRow {
    pub(crate) fn has_failed(&self) -> bool {
        match &self.outcome {
            SuiteOutcome::Ran(report) => !report.is_passed,
            SuiteOutcome::Restored(report) => !report.is_passed,
            SuiteOutcome::Moved(report) => !report.is_passed,
            SuiteOutcome::Broken { .. } => true,
            SuiteOutcome::Skipped { .. } => false,
        }
    }
}

impl fmt::Display for SuiteRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.outcome {
            SuiteOutcome::Ran(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Restored(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Moved(report) => write!(f, "{}: {}\n\n{report}", self.name, self.how),
            SuiteOutcome::Skipped { reason } => write!(f, "skipped: {reason}"),
            SuiteOutcome::Broken { reason } => write!(f, "FAILED: {reason}"),
        }
    }
}

impl Suite {
    /// Passes if at least one drill ran and none failed; skipped ones are ignored.
    pub(crate) fn new(rows: Vec<SuiteRow>, elapsed: Duration) -> Self {
        let has_run = rows.iter().any(|row| !matches!(row.outcome, SuiteOutcome::Skipped { .. }));
        Self { is_passed: has_run && !rows.iter().any(SuiteRow::has_failed), elapsed_s: elapsed.as_secs(), rows }
    }

    /// The table, beginning with its header.
    fn table(&self) -> Vec<Vec<String>> {
        let head = ["fault", "times", "checked", "outage ms median", "worst", "outcome"];
        let mut rows = vec![head.map(str::to_owned).to_vec()];
        rows.extend(self.rows.iter().map(|row| {
            let [times, checked, median, worst, outcome] = match &row.outcome {
                SuiteOutcome::Ran(report) => [
                    report.strikes.len().to_string(),
                    report.checked.operations().to_string(),
                    report.outage_median_ms.to_string(),
                    report.outage_worst_ms.to_string(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                SuiteOutcome::Restored(report) => [
                    report.restores.to_string(),
                    report.compared.values().sum::<u64>().to_string(),
                    "-".to_owned(),
                    "-".to_owned(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                SuiteOutcome::Moved(report) => [
                    report.moves.len().to_string(),
                    (report.readings + report.history_values).to_string(),
                    "-".to_owned(),
                    report.moves.iter().map(|it| it.reading_ms).max().unwrap_or_default().to_string(),
                    if report.is_passed { "passed" } else { "FAILED" }.to_owned(),
                ],
                _ => ["-", "-", "-", "-", &row.to_string()].map(str::to_owned),
            };
            vec![row.name.to_owned(), times, checked, median, worst, outcome]
        }));
        rows
    }
}

impl fmt::Display for Suite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for row in self.table() {
            let [name, times, checked, median, worst, outcome] = row.as_slice() else { continue };
            writeln!(f, "{name:<20}{times:>6}{checked:>12}{median:>18}{worst:>8}  {outcome}")?;
        }
        for row in &self.rows {
            let found = match &row.outcome {
                SuiteOutcome::Ran(report) => report.verdict.values().collect(),
                SuiteOutcome::Restored(report) => vec![&report.violations],
                SuiteOutcome::Moved(report) => vec![&report.violations],
                SuiteOutcome::Skipped { .. } | SuiteOutcome::Broken { .. } => continue,
            };
            for violation in found.into_iter().flat_map(|found| &found.first).take(SHOWN_MAX) {
                writeln!(f, "{}: {violation}", row.name)?;
            }
        }
        write!(f, "\n{} in {} s", if self.is_passed { "PASSED" } else { "FAILED" }, self.elapsed_s)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suite(outcomes: impl IntoIterator<Item = SuiteOutcome>) -> Suite {
        let row = |outcome| SuiteRow { name: "x", how: "by hand".to_owned(), outcome };
        Suite::new(outcomes.into_iter().map(row).collect(), Duration::from_secs(9))
    }

    fn ran(is_passed: bool) -> SuiteOutcome {
        SuiteOutcome::Ran(Box::new(DrillReport { is_passed, ..DrillReport::default() }))
    }

    fn skipped() -> SuiteOutcome {
        SuiteOutcome::Skipped { reason: "it needs root".to_owned() }
    }

    #[test]
    fn a_suite_passes_when_something_ran_and_nothing_failed() {
        assert!(suite([ran(true), skipped()]).is_passed);
        assert!(!suite([skipped()]).is_passed, "nothing ran");
        assert!(!suite([ran(true), ran(false)]).is_passed);
        assert!(!suite([ran(true), SuiteOutcome::Broken { reason: "no cluster".to_owned() }]).is_passed);
    }

    #[test]
    fn text_and_json_show_the_outcome_of_each_drill() {
        let suite = suite([ran(true), skipped()]);
        let text = suite.to_string();
        assert!(text.contains("skipped: it needs root") && text.ends_with("PASSED in 9 s"), "{text}");
        let json = serde_json::to_value(&suite).unwrap();
        assert_eq!((&json["rows"][0]["outcome"], &json["rows"][1]["outcome"]), (&"ran".into(), &"skipped".into()));
    }
}
