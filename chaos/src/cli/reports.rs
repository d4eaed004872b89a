//! What `run` and `gateway` share: the files of their reports, and a throw-away cluster whose logs join them.
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::Args;
use kvarter_kit::file::directory_of;
use rustix::fs::{Access, access};
use tokio_util::sync::CancellationToken;

use super::interruptible;
use crate::drill::{Site, log};
use crate::report::{Outcome, Report, junit, page};
use crate::run_directory::RunDirectory;

#[derive(Debug, Args)]
pub(super) struct ReportArgs {
    /// Where to write the HTML report [default: SCRIPT-report.html, or gateway-report.html]
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Also write a JUnit report
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Print the report as one line of JSON instead of the tables
    #[arg(long)]
    json: bool,
}

pub(super) struct Reports<'a> {
    arguments: &'a ReportArgs,
    /// It gives the HTML report its default name, and no report may replace it.
    subject: &'a Path,
}

impl ReportArgs {
    pub(super) fn named<'a>(&'a self, subject: &'a Path) -> Reports<'a> {
        Reports { arguments: self, subject }
    }

    pub(super) fn names_file(&self) -> bool {
        self.report.is_some() || self.junit.is_some()
    }
}

impl Reports<'_> {
    /// Runs `work`, which starts a cluster in the site. Then it stops and deletes that, and keeps the logs of a failure.
    pub(super) async fn on_throw_away(
        &self,
        report: &mut Report,
        work: impl AsyncFnOnce(&mut Site, &RunDirectory, &CancellationToken, &mut Report) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        interruptible(async |interrupt| {
            let directory = RunDirectory::create()?;
            let mut site = directory.site();
            log("starting the cluster");
            let ran = work(&mut site, &directory, interrupt, report).await;
            let stopped = site.stop().await;
            let has_failed = (ran.is_err() && !interrupt.is_cancelled())
                || report.outcome == Outcome::Failed
                || report.rules.iter().any(|rule| rule.outcome == Outcome::Incomplete);
            let saved = if has_failed { self.save_logs(&directory, report) } else { Ok(()) };
            ran.and(stopped).and(saved).and(directory.close().await.map(drop))
        })
        .await
    }

    /// Writes and prints `report`, and returns its exit code.
    pub(super) fn finish(&self, mut report: Report) -> anyhow::Result<ExitCode> {
        if report.rules.is_empty() {
            report.runner_memory_bytes = peak_memory_bytes();
        }
        if let Err(error) = self.write_files(&report) {
            add_error(&mut report, &error);
        }
        if self.arguments.json || report.outcome != Outcome::NotRun {
            super::print(&report, self.arguments.json)?;
        }
        Ok(ExitCode::from(report.outcome as u8))
    }

    pub(super) fn require_writable(&self) -> anyhow::Result<()> {
        self.arguments.junit.iter().chain([&self.page_file()]).try_for_each(|file| self.check_file(file))
    }

    fn save_logs(&self, directory: &RunDirectory, report: &mut Report) -> anyhow::Result<()> {
        let logs = self.page_file().with_extension("logs");
        directory.save_logs(&logs).with_context(|| format!("cannot write {}", logs.display()))?;
        let whose = if report.rules.is_empty() { "nodes' logs" } else { "logs of the nodes and of each rule" };
        log(format_args!("the {whose} are in {}", logs.display()));
        report.notes.push(format!("The {whose} are in {}.", logs.display()));
        Ok(())
    }

    fn page_file(&self) -> PathBuf {
        let stem = self.subject.file_stem().unwrap_or_default().display();
        self.arguments.report.clone().unwrap_or_else(|| format!("{stem}-report.html").into())
    }

    fn check_file(&self, file: &Path) -> anyhow::Result<()> {
        ensure!(!file.is_dir() && file != self.subject, "a report cannot replace {}", file.display());
        let existing = if file.exists() { file } else { directory_of(file) };
        access(existing, Access::WRITE_OK).with_context(|| format!("cannot write {}", file.display()))
    }

    /// A drill that was not run writes only the files that were asked for.
    fn write_files(&self, report: &Report) -> anyhow::Result<()> {
        let has_run = report.outcome != Outcome::NotRun;
        let page_file = if has_run { Some(self.page_file()) } else { self.arguments.report.clone() };
        for (file, text) in [(&page_file, page(std::slice::from_ref(report))), (&self.arguments.junit, junit(report))] {
            let Some(file) = file.as_ref().filter(|file| has_run || self.check_file(file).is_ok()) else {
                continue;
            };
            std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))?;
            log(format_args!("wrote {}", file.display()));
        }
        Ok(())
    }
}

/// A drill that has passed is then incomplete.
pub(super) fn add_error(report: &mut Report, error: &anyhow::Error) {
    log(format_args!("error: {error:#}"));
    let earlier = report.reason.take().map(|reason| reason + " ").unwrap_or_default();
    report.reason = Some(format!("{earlier}{error:#}"));
    if report.outcome == Outcome::Passed {
        report.outcome = Outcome::Incomplete;
    }
}

fn peak_memory_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"))?;
    Some(kib.trim().parse::<u64>().ok()? << 10)
}
