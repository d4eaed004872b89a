//! The report as JUnit XML. A run that did not pass always has a failure or an error, since skipped cases look green.
use maud::{Html, html};

use super::summary::without_controls;
use super::table::is_checked;
use super::{Outcome, Report, span};

struct Case {
    /// Unique in the report, and the same in each run of a script, so that a CI server can show its history.
    name: String,
    status: Status,
    details: String,
}

enum Status {
    Passed,
    Skipped,
    Failure(String),
    Error(String),
}

pub(crate) fn junit(report: &Report) -> String {
    let cases = cases(report);
    let failures = cases.iter().filter(|case| matches!(case.status, Status::Failure(_))).count();
    let errors = cases.iter().filter(|case| matches!(case.status, Status::Error(_))).count();
    let skipped = cases.iter().filter(|case| matches!(case.status, Status::Skipped)).count();
    // Jenkins takes the text before the last dot for a package.
    let class = format!("kvarter-chaos.{}", report.name.replace('.', "_"));
    let suites = html! {
        testsuites {
            testsuite name=(report.name) tests=(cases.len()) failures=(failures) errors=(errors) skipped=(skipped)
                time=(format!("{:.3}", report.duration_s)) timestamp=[report.format_begin("%Y-%m-%dT%H:%M:%S")] {
                @for case in &cases { "\n" testcase classname=(class) name=(case.name) time="0" { (content(case)) } }
                "\n" system-out { (report) }
            }
        }
    };
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", without_controls(&suites.into_string()))
}

/// GitLab shows an element's text, so that repeats the message.
fn content(case: &Case) -> Html {
    html! {
        @match &case.status {
            Status::Passed => { system-out { (case.details) } }
            Status::Skipped => { skipped {} }
            Status::Failure(message) => { failure type="failure" message=(message) { (message) "\n" (case.details) } }
            Status::Error(message) => { error type="error" message=(message) { (message) "\n" (case.details) } }
        }
    }
}

fn cases(report: &Report) -> Vec<Case> {
    let mut cases = Vec::new();
    for expectation in &report.expectations {
        let Some(limit_ms) = expectation.limit_ms else { continue };
        let status = match &expectation.miss {
            Some(miss) => Status::Failure(miss.clone()),
            None if is_checked(report, expectation) => Status::Passed,
            None => Status::Skipped,
        };
        let measured = expectation.measured_ms.map_or_else(|| "infinite".to_owned(), span);
        let details = format!("limit: {}, measured: {measured}", span(limit_ms));
        cases.push(Case { name: format!("expectation: {}", expectation.title), status, details });
    }
    for promise in &report.promises {
        let status = match promise.failure() {
            Some(failure) => Status::Failure(failure),
            None if report.outcome == Outcome::NotRun => Status::Skipped,
            None => Status::Passed,
        };
        let details = format!("{}\n{}", promise.checked, promise.examples.join("\n"));
        cases.push(Case { name: format!("promise: {}", promise.title), status, details });
    }
    for rule in &report.rules {
        let status = match rule.outcome {
            Outcome::Passed => Status::Passed,
            Outcome::Failed => Status::Failure(format!("The rule “{}” was broken.", rule.title)),
            Outcome::Incomplete => Status::Error(format!("The rule “{}” could not be checked.", rule.title)),
            Outcome::NotRun => Status::Skipped,
        };
        cases.push(Case { name: format!("rule: {}", rule.key), status, details: rule.details().join("\n") });
    }
    for (index, fault) in report.faults.iter().enumerate() {
        cases.push(Case {
            name: format!("fault {} takes effect", index + 1),
            status: fault.failure().map_or(Status::Passed, Status::Error),
            details: format!(
                "{} (line {}): {}",
                fault.title,
                fault.line,
                fault.effect.as_deref().unwrap_or("not seen")
            ),
        });
    }
    let has_failure = cases.iter().any(|case| matches!(case.status, Status::Failure(_)));
    let status = match report.outcome {
        Outcome::Passed => Status::Passed,
        Outcome::Failed if has_failure && report.reason.is_none() => Status::Passed,
        Outcome::Failed => Status::Failure(report.headline()),
        Outcome::NotRun | Outcome::Incomplete => Status::Error(report.headline()),
    };
    cases.push(Case { name: "the run is complete".to_owned(), status, details: report.causes().join("\n") });
    cases
}
