//! `kvarter-chaos drill`: runs one drill or several.
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use kvarter_api::Client;
use kvarter_kit::parse_duration;
use kvarter_local::Fleet;

use super::load::LoadArgs;
use crate::drill::{Drill, EdgeDrill, EdgeRound, Recovery};
use crate::suite::{DRILLS, Suite, SuiteOutcome, SuiteRow};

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
    let drills = DRILLS.iter().map(|drill| PossibleValue::new(drill.name).help(drill.how));
    let recoveries = Recovery::ALL.map(|drill| PossibleValue::new(drill.name()).help(drill.how()));
    let edge = PossibleValue::new(EdgeDrill::NAME).help(EdgeDrill::HOW);
    drills.chain(recoveries).chain([edge, PossibleValue::new(ALL).help("every drill, in about 30 minutes")])
}

impl DrillArgs {
    pub(super) async fn run(self, fleet: &Path) -> anyhow::Result<ExitCode> {
        let begin = Instant::now();
        let drills: Vec<_> = DRILLS.iter().filter(|drill| self.wants(drill.name)).collect();
        let mut rows = Vec::new();
        if !drills.is_empty() {
            let fleet = Fleet::open(fleet)?;
            let client = self.load.connect().await?;
            for drill in drills {
                tracing::info!(drill = drill.name, "begins");
                let outcome = self.carry_out(*drill, &client, &fleet).await;
                rows.push(SuiteRow { name: drill.name, how: drill.how, outcome });
                self.write_page(&rows, begin)?;
            }
        }
        for drill in Recovery::ALL.into_iter().filter(|drill| self.wants(drill.name())) {
            tracing::info!(drill = drill.name(), "begins");
            let outcome = match Box::pin(drill.run()).await {
                Ok(report) => SuiteOutcome::Restored(report),
                Err(error) => SuiteOutcome::Broken { reason: format!("{error:#}") },
            };
            rows.push(SuiteRow { name: drill.name(), how: drill.how(), outcome });
            self.write_page(&rows, begin)?;
        }
        if self.wants(EdgeDrill::NAME) {
            tracing::info!(drill = EdgeDrill::NAME, "begins");
            let outcome = self.carry_out_edge().await;
            rows.push(SuiteRow { name: EdgeDrill::NAME, how: EdgeDrill::HOW, outcome });
            self.write_page(&rows, begin)?;
        }
        let has_failed = if let [row] = &rows[..] {
            super::print(row, self.json)?;
            row.has_failed()
        } else {
            let suite = Suite::new(rows, begin.elapsed());
            super::print(&suite, self.json)?;
            !suite.is_passed
        };
        Ok(if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS })
    }

    fn wants(&self, drill: &str) -> bool {
        self.names.iter().any(|name| name == drill || name == ALL)
    }

    /// Called after each drill, so that a drill that breaks the cluster does not lose the earlier results.
    fn write_page(&self, rows: &[SuiteRow], begin: Instant) -> anyhow::Result<()> {
        let Some(page) = &self.report else { return Ok(()) };
        let html = Suite::new(rows.to_vec(), begin.elapsed()).page();
        std::fs::write(page, html).with_context(|| format!("cannot write {}", page.display()))
    }

    async fn carry_out_edge(&self) -> SuiteOutcome {
        if let Some(reason) = EdgeDrill::unable() {
            return SuiteOutcome::Skipped { reason };
        }
        match Box::pin(EdgeDrill::run(&self.edge_rounds)).await {
            Ok(report) => SuiteOutcome::Moved(report),
            Err(error) => SuiteOutcome::Broken { reason: format!("{error:#}") },
        }
    }

    async fn carry_out(&self, mut drill: Drill, client: &Client, fleet: &Fleet) -> SuiteOutcome {
        drill.rounds = self.rounds.unwrap_or(drill.rounds);
        if !drill.time.is_zero() {
            drill.time = self.time.unwrap_or(drill.time);
        }
        let load = self.load.plan();
        match drill.fault.unable(fleet) {
            Ok(Some(reason)) => SuiteOutcome::Skipped { reason },
            Err(error) => SuiteOutcome::Broken { reason: format!("{error:#}") },
            Ok(None) => match Box::pin(drill.run(client, fleet, load)).await {
                Ok(report) => SuiteOutcome::Ran(Box::new(report)),
                Err(error) => SuiteOutcome::Broken { reason: format!("{error:#}") },
            },
        }
    }
}
