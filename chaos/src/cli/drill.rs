//! `kvarter-chaos drill`: runs built-in scripts on the cluster of `kvarter dev`, with the load of the command line.
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use kvarter_api::Profile;
use kvarter_kit::parse_duration;
use kvarter_local::LocalCluster;
use tokio_util::sync::CancellationToken;

use super::load::LoadArgs;
use super::step;
use crate::drill::{Drill, EdgeRound};
use crate::journal::Journal;
use crate::report::{Outcome, Report, page};
use crate::script::{Between, DRILLS, Script, Text, TimeRange};
use crate::suite::{Suite, SuiteOutcome, SuiteRow};
use crate::target::Target;

/// Selects every drill.
const ALL: &str = "all";

#[derive(Debug, Args)]
pub(super) struct DrillArgs {
    /// Drills to run. A drill whose fault this machine does not support is skipped with the reason: see `stage make`
    #[arg(value_name = "DRILL", required = true, value_parser = PossibleValuesParser::new(names()))]
    names: Vec<String>,
    /// Number of faults, on each node for drills that strike the nodes in turn [default: each drill's own number]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Duration of faults that do not end by themselves, e.g. 10s [default: each drill's own time]
    #[arg(long = "for", value_name = "TIME", value_parser = parse_duration)]
    time: Option<Duration>,
    /// Rounds of the drill `edge`, separated by commas [default: all]
    #[arg(long, value_enum, value_name = "ROUNDS", value_delimiter = ',')]
    edge_rounds: Vec<EdgeRound>,
    #[command(flatten)]
    load: LoadArgs,
    /// Print one line of JSON instead of the tables
    #[arg(long)]
    json: bool,
    /// Write an HTML report with the results, and the outage after each fault
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
}

fn names() -> impl Iterator<Item = PossibleValue> {
    let how = |name| Script::built_in(name).map(|script| script.name).unwrap_or_default();
    let drills = DRILLS.iter().map(move |(name, _)| PossibleValue::new(name).help(how(name)));
    drills.chain([PossibleValue::new(ALL).help("every drill, in about 30 minutes")])
}

impl DrillArgs {
    #[tokio::main]
    pub(super) async fn run(self, cluster_file: &Path) -> anyhow::Result<ExitCode> {
        let begin = Instant::now();
        let rows = super::interruptible(async |interrupt| self.run_each(cluster_file, interrupt).await).await?;
        let suite = Suite::new(rows, begin.elapsed());
        match &suite.rows[..] {
            [row] => super::print(row, self.json)?,
            _ => super::print(&suite, self.json)?,
        }
        let is_skipped =
            |row: &SuiteRow| matches!(row.outcome, SuiteOutcome::Skipped { .. }) && self.has_name(row.name);
        let outcome = if suite.rows.iter().any(is_skipped) && !suite.rows.iter().any(SuiteRow::has_failed) {
            Outcome::NotRun
        } else if suite.is_passed {
            Outcome::Passed
        } else {
            Outcome::Failed
        };
        Ok(ExitCode::from(outcome as u8))
    }

    fn has_name(&self, drill: &str) -> bool {
        self.names.iter().any(|name| name == drill)
    }

    async fn run_each(&self, cluster_file: &Path, interrupt: &CancellationToken) -> anyhow::Result<Vec<SuiteRow>> {
        let mut rows = Vec::new();
        let mut reports = Vec::new();
        let mut target = None;
        for (name, _) in DRILLS.iter().filter(|(name, _)| self.has_name(name) || self.has_name(ALL)) {
            tracing::info!(drill = name, "begins");
            let script = self.script(name)?;
            let mut report = Report::begin((*name).to_owned());
            let outcome = if let Some(named) = &script.step {
                match step::unable(*named.get_ref()) {
                    Some(reason) => Ok(SuiteOutcome::Skipped { reason }),
                    None => step::run(*named.get_ref(), &self.edge_rounds, interrupt, &mut report).await,
                }
            } else {
                let target = match &mut target {
                    Some(target) => target,
                    none => none.insert(
                        Target::local(LocalCluster::open(cluster_file)?, &Profile::load(&self.load.profile)?).await?,
                    ),
                };
                self.run_timeline(&script, target, interrupt, &mut report).await
            };
            let outcome = outcome.unwrap_or_else(|error| SuiteOutcome::Broken { reason: format!("{error:#}") });
            if let SuiteOutcome::Skipped { reason } | SuiteOutcome::Broken { reason } = &outcome {
                report.reason = Some(reason.clone());
            }
            rows.push(SuiteRow { name, how: script.name, outcome });
            reports.push(report);
            // After each drill, so that one that breaks the cluster does not lose the earlier results.
            if let Some(file) = &self.report {
                std::fs::write(file, page(&reports)).with_context(|| format!("cannot write {}", file.display()))?;
            }
            if interrupt.is_cancelled() && rows.iter().any(SuiteRow::has_failed) {
                break;
            }
        }
        Ok(rows)
    }

    /// Without its expectations, which are for its own load.
    fn script(&self, name: &str) -> anyhow::Result<Script> {
        let mut script = Script::built_in(name)?;
        script.expect.clear();
        for fault in script.faults.iter_mut().map(toml::Spanned::get_mut) {
            fault.times = self.rounds.map(Between).or(fault.times);
            fault.duration = self.time.map(|time| Text(TimeRange { min: time, max: time })).or(fault.duration);
        }
        Ok(script)
    }

    async fn run_timeline(
        &self,
        script: &Script,
        target: &Target,
        interrupt: &CancellationToken,
        report: &mut Report,
    ) -> anyhow::Result<SuiteOutcome> {
        let workload = self.load.workload();
        let steps = &script.timeline(target.nodes.len(), workload.seed)?;
        if let Some((_, reason)) = target.first_impossible(steps).await? {
            return Ok(SuiteOutcome::Skipped { reason });
        }
        let journal = &Journal::of(target.cluster().context("the cluster is not on this machine")?.data_dir());
        let drill = Drill { script, steps, target, journal, may_lose_majority: true, interrupt };
        let ran = super::with_clean_up(target, Box::pin(drill.run(&workload, report))).await;
        Ok(SuiteOutcome::Ran(Box::new(ran?)))
    }
}
