//! `kvarter doctor`: lists what stands between an installation and production. Start at [`run`].
//!
//! `facts` asks the cluster, `checks` evaluates the answers without I/O, and this file prints the findings. The
//! arguments are in `node`, which also reads the files, since only it knows all sorts of parts.

mod bindings;
mod certificates;
mod checks;
mod facts;
mod profiles;
mod rights;
#[cfg(test)]
mod tests;
mod texts;

use std::cmp::Reverse;
use std::process::ExitCode;

use kvarter_api::{ApiError, ProfileError};
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::{Output, is_closed};
use serde_json::{Value as Json, json};

use self::facts::Facts;
pub use self::facts::LocalFiles;
use crate::call::with_client;

/// From the least urgent. A check that could not be made may hide something worse than a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Healthy,
    Warning,
    Unknown,
    Critical,
}

#[derive(Clone, Debug)]
struct Finding {
    level: Level,
    /// What is wrong, and its remedy. Further lines are indented.
    text: String,
}

/// Findings with the names of their checks, the most urgent first.
struct Diagnosis(Vec<(&'static str, Finding)>);

/// Prints the findings, and returns the exit code that monitors expect for the worst one.
pub fn run(connection: &ConnectionArguments, is_json: bool, files: LocalFiles) -> ExitCode {
    let facts =
        with_client(
            connection,
            is_json,
            async |client, _| Ok(Box::pin(Facts::gather(client, connection, files)).await),
        );
    let diagnosis = Diagnosis::new(match facts.and_then(|facts| Ok(facts?)) {
        Ok(facts) => checks::all(&facts),
        Err(error) => {
            let own = connection.certificate_fault().map(|fault| ("profile", Level::Critical.of(fault)));
            own.into_iter().chain([("cluster", of_failure(error))]).collect()
        }
    });
    match Output::new(is_json).print(&diagnosis.json(), diagnosis.text()).map_err(anyhow::Error::from) {
        Err(error) if !is_closed(&error) => Level::Unknown.exit_code().into(),
        _ => diagnosis.level().exit_code().into(),
    }
}

/// Monitors expect a service that does not answer to be critical. A fault of the profile says nothing about it.
fn of_failure(error: anyhow::Error) -> Finding {
    let is_unanswered = matches!(error.downcast_ref::<ProfileError>(), Some(ProfileError::Unanswered { .. }));
    let has_failed = error.downcast_ref::<ApiError>().is_some_and(|it| !matches!(it, ApiError::Rejected { .. }));
    let is_expired = error.downcast_ref().is_some_and(ProfileError::is_about_dates);
    if has_failed {
        return Level::Critical.of(facts::unknown(error).text);
    }
    if is_unanswered {
        return Level::Critical.of(format!(
            "{error:#}\n  if the servers were replaced, the profile is out of date: try `--endpoint HOST:7400`, and \
             update it with `kvarter server update DIR PROFILE`"
        ));
    }
    if is_expired {
        return Level::Critical.of(format!("{error:#}"));
    }
    facts::unknown(error)
}

impl Level {
    fn of(self, text: impl Into<String>) -> Finding {
        Finding { level: self, text: text.into() }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Healthy => "ok",
            Self::Warning => "warning",
            Self::Unknown => "unknown",
            Self::Critical => "critical",
        }
    }

    /// As the plugins of Nagios and Icinga have it.
    fn exit_code(self) -> u8 {
        match self {
            Self::Healthy => 0,
            Self::Warning => 1,
            Self::Critical => 2,
            Self::Unknown => 3,
        }
    }
}

impl Diagnosis {
    fn new(mut findings: Vec<(&'static str, Finding)>) -> Self {
        findings.sort_by_key(|(_, finding)| Reverse(finding.level));
        Self(findings)
    }

    fn level(&self) -> Level {
        self.0.first().map_or(Level::Unknown, |(_, finding)| finding.level)
    }

    /// `CRITICAL: 1 critical (backup), 2 warning (parts), 9 ok`
    fn summary(&self) -> String {
        let levels = self.0.chunk_by(|(_, one), (_, other)| one.level == other.level).map(|findings| {
            let level = findings[0].1.level;
            let mut checks: Vec<&str> = findings.iter().map(|(check, _)| *check).collect();
            checks.dedup();
            let checks = if level == Level::Healthy { String::new() } else { format!(" ({})", checks.join(", ")) };
            format!("{} {}{checks}", findings.len(), level.name())
        });
        format!("{}: {}", self.level().name().to_uppercase(), levels.collect::<Vec<_>>().join(", "))
    }

    fn text(&self) -> String {
        let lines = self.0.iter().map(|(check, Finding { level, text })| {
            format!("{:<10}{check}: {}", level.name(), text.replace('\n', &format!("\n{:10}", "")))
        });
        format!("{}\n\n{}", self.summary(), lines.collect::<Vec<_>>().join("\n"))
    }

    fn json(&self) -> Json {
        let findings = self
            .0
            .iter()
            .map(|(check, Finding { level, text })| json!({ "check": check, "status": level.name(), "text": text }));
        json!({ "status": self.level().name(), "summary": self.summary(), "findings": findings.collect::<Vec<_>>() })
    }
}
