//! `kvarter-sim load`: readings at a fixed rate, or a search for the highest rate within a latency bound.
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use kvarter_api::Client;
use kvarter_kit::parse_duration;
use kvarter_local::LocalCluster;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::measurement::write_file;
use super::{ConnectionArgs, stop_token};
use crate::load::{Load, LoadPhase, LoadPlan, LoadProgress, LoadReport, LoadStudy, RateSearch, SearchResult};
use crate::resources::UsageWatch;

/// Duration of each trial of a search.
const TRIAL: Duration = Duration::from_secs(6);
const TRIAL_WARM_UP: Duration = Duration::from_secs(2);
/// Long trials of a search's result, each at a slightly lower rate than the last.
const CONFIRMATIONS_MAX: u32 = 5;
/// The value of `--json` without a file.
const STANDARD_OUTPUT: &str = "-";

/// Measure a cluster under load: send readings at a fixed rate, however fast it responds
///
/// Latency is measured from the time at which a reading was due, so delays of the cluster always count. If the rate was
/// not reached, the result says so.
#[derive(Debug, Args)]
pub(super) struct LoadArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    /// Number of devices; they are registered first
    #[arg(long, default_value_t = 10_000)]
    devices: u32,
    /// Number of districts with these devices; if it equals --streams, each stream serves one district
    #[arg(long, default_value_t = LoadPlan::DISTRICTS)]
    districts: u32,
    /// Readings per second over all streams; with --find-max, the first rate to try
    #[arg(long, value_name = "READINGS", default_value_t = 10_000.0)]
    rate: f64,
    /// Linearizable reads of twins per second, in addition to the readings
    #[arg(long, value_name = "READS", default_value_t = 0.0)]
    reads: f64,
    /// Commands per second, in addition to the readings, to separate devices that execute them at once
    #[arg(long, value_name = "COMMANDS", default_value_t = 0.0)]
    commands: f64,
    /// How long to send, e.g. 60s
    #[arg(long = "for", value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    duration: Duration,
    /// Time at the beginning that is left out of the latencies
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    warm_up: Duration,
    /// Find the highest rate with a p99 latency below --p99: short trials, then a run of --for at the rate found
    #[arg(long)]
    find_max: bool,
    /// Highest p99 latency that --find-max accepts
    #[arg(long, value_name = "TIME", default_value = "100ms", value_parser = parse_duration, requires = "find_max")]
    p99: Duration,
    /// Number of parallel gateway streams
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1024))]
    streams: u32,
    /// Readings that are due within this time are sent in one batch
    #[arg(long, value_name = "TIME", default_value = "5ms", value_parser = parse_duration)]
    linger: Duration,
    /// Longest wait for acknowledgements at the end
    #[arg(long = "patience", value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    drain_timeout: Duration,
    /// File in which `kvarter dev` lists the processes of the nodes, to measure their resources; by default next to the
    /// profile, if it exists
    #[arg(long = "fleet", value_name = "FILE")]
    cluster_file: Option<PathBuf>,
    /// Write all results to FILE as JSON; without FILE, end with one line of JSON
    #[arg(long, value_name = "FILE", num_args = 0..=1, default_missing_value = STANDARD_OUTPUT)]
    json: Option<PathBuf>,
    /// Write an HTML report with plots
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
}

impl LoadArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        let mut tasks = JoinSet::new();
        let stop = stop_token(None, &mut tasks)?;
        let mut study = LoadStudy {
            devices: self.devices,
            districts: self.districts,
            streams: self.streams,
            linger_ms: self.linger.as_secs_f64() * 1e3,
            ..LoadStudy::default()
        };
        if self.find_max {
            self.find_max(&client, &mut study, &stop).await?;
        } else {
            let name = format!("{:.0} readings/s", self.rate);
            self.phase(&client, &mut study, name, self.rate, self.duration, self.warm_up, &stop).await?;
        }
        self.show(&study)?;
        let last = study.phases.last().map(|phase| &phase.report);
        let is_clean = last.is_some_and(|report| report.errors == 0 && report.unanswered == 0);
        let is_found = study.search.is_none_or(|search| search.rate_per_s.is_some());
        Ok(if is_clean && is_found { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    async fn find_max(&self, client: &Client, study: &mut LoadStudy, stop: &CancellationToken) -> anyhow::Result<()> {
        let bound = self.p99.as_secs_f64() * 1e3;
        let mut search = RateSearch::new(self.rate);
        while let Some(rate) = search.next().filter(|_| !stop.is_cancelled()) {
            let name = format!("trial {}: {rate:.0} readings/s", study.phases.len() + 1);
            let report = self.phase(client, study, name, rate, TRIAL, TRIAL_WARM_UP, stop).await?;
            search.tried(self.evaluate(&report, bound)?);
        }
        let mut found = None;
        for _ in 0..CONFIRMATIONS_MAX {
            let Some(rate) = search.answer().filter(|_| !stop.is_cancelled()) else { break };
            let name = format!("{} s at {rate:.0} readings/s", self.duration.as_secs_f64());
            let warm_up = self.warm_up.max(TRIAL_WARM_UP).min(self.duration / 2);
            let report = self.phase(client, study, name, rate, self.duration, warm_up, stop).await?;
            if self.evaluate(&report, bound)? && !stop.is_cancelled() {
                found = Some(rate);
                break;
            }
            search.lower();
        }
        study.search = Some(SearchResult { p99_ms_bound: bound, rate_per_s: found });
        Ok(())
    }

    #[expect(clippy::too_many_arguments, reason = "they are what a phase is")]
    async fn phase(
        &self,
        client: &Client,
        study: &mut LoadStudy,
        name: String,
        readings_per_s: f64,
        duration: Duration,
        warm_up: Duration,
        stop: &CancellationToken,
    ) -> anyhow::Result<LoadReport> {
        let defaults = LoadPlan::new("load", self.devices, readings_per_s, duration);
        let plan = LoadPlan { districts: self.districts, gateways: self.streams, linger: self.linger, ..defaults };
        self.print_progress(&name)?;
        let begun = Instant::now();
        let load = Load::prepare(client, plan).await?.with_warm_up(warm_up).with_reads(client, self.reads);
        let load = load.with_commands(client, self.commands).await?;
        if study.phases.is_empty() {
            study.shards = load.shards().len();
            study.prepare_s = begun.elapsed().as_secs_f64();
            self.print_progress(&format!(
                "{} devices registered and attached in {:.1} s",
                self.devices, study.prepare_s
            ))?;
        }
        let mut usage = self.processes()?.map(UsageWatch::new);
        let mut unwritten = Ok(());
        let mut last = LoadProgress::default();
        let show = |now: LoadProgress| {
            if let Some(usage) = &mut usage {
                usage.sample(now.elapsed);
            }
            if unwritten.is_ok() && !self.find_max {
                unwritten = self.print_progress(&progress(&last, &now));
            }
            last = now;
        };
        let outcome = load.run(stop, self.drain_timeout, show).await;
        unwritten?;
        study.phases.push(LoadPhase {
            name,
            warm_up_s: warm_up.as_secs_f64(),
            duration_s: duration.as_secs_f64(),
            report: outcome.report.clone(),
            reads: outcome.reads,
            commands: outcome.commands,
            seconds: outcome.seconds,
            one_in_slower_ms: outcome.latencies.distribution(),
            nodes: usage.map(UsageWatch::points).unwrap_or_default(),
            failures: outcome.failures,
        });
        Ok(outcome.report)
    }

    /// Prints and returns whether a trial has kept the bound.
    fn evaluate(&self, report: &LoadReport, p99_ms_bound: f64) -> anyhow::Result<bool> {
        let LoadReport { asked_per_s, rate_per_s, is_rate_reached, latency, .. } = *report;
        let is_complete = report.errors == 0 && report.unanswered == 0 && report.rejected == 0;
        let is_kept = is_rate_reached && is_complete && latency.p99_ms <= p99_ms_bound;
        let reached = if is_rate_reached { "" } else { " (not reached)" };
        let kept = if is_kept { "keeps" } else { "breaks" };
        let rate = format!("{rate_per_s:.0} of {asked_per_s:.0} readings/s{reached}");
        self.print_progress(&format!("  {rate}, {latency}: {kept} the bound of {p99_ms_bound} ms"))?;
        Ok(is_kept)
    }

    /// `None` if the nodes are not on this machine.
    fn processes(&self) -> anyhow::Result<Option<LocalCluster>> {
        if let Some(file) = &self.cluster_file {
            return Ok(Some(LocalCluster::open(file)?));
        }
        let beside = self.connection.profile.with_file_name(LocalCluster::FILE);
        Ok(if beside.exists() { Some(LocalCluster::open(&beside)?) } else { None })
    }

    fn prints_json(&self) -> bool {
        self.json.as_deref() == Some(Path::new(STANDARD_OUTPUT))
    }

    /// Prints progress, unless standard output is for a program.
    fn print_progress(&self, line: &str) -> anyhow::Result<()> {
        if !self.prints_json() {
            writeln!(std::io::stdout(), "{line}")?;
        }
        Ok(())
    }

    fn show(&self, study: &LoadStudy) -> anyhow::Result<()> {
        write_file(self.report.as_deref(), || Ok(study.page()))?;
        let file = self.json.as_deref().filter(|_| !self.prints_json());
        write_file(file, || Ok(serde_json::to_string_pretty(study)?))?;
        let mut out = std::io::stdout().lock();
        let Some(phase) = study.phases.last() else { return Ok(()) };
        if self.prints_json() {
            let mut line = serde_json::to_value(&phase.report)?;
            if let (Some(search), Some(line)) = (&study.search, line.as_object_mut()) {
                line.insert("max_rate_per_s".to_owned(), serde_json::to_value(search.rate_per_s)?);
                line.insert("p99_ms_bound".to_owned(), serde_json::to_value(search.p99_ms_bound)?);
            }
            writeln!(out, "{line}")?;
            return Ok(());
        }
        writeln!(out)?;
        phase.sentences().iter().try_for_each(|sentence| writeln!(out, "{sentence}"))?;
        study.search.iter().try_for_each(|search| writeln!(out, "{search}"))?;
        Ok(())
    }
}

fn progress(last: &LoadProgress, now: &LoadProgress) -> String {
    let acknowledged = now.acknowledged - last.acknowledged;
    let seconds = (now.elapsed - last.elapsed).as_secs_f64().max(1e-3);
    let rate = acknowledged as f64 / seconds;
    format!(
        "{:>5.0} s  sent {:>10}  acknowledged {:>10}  {rate:>8.0} /s",
        now.elapsed.as_secs_f64(),
        now.sent,
        now.acknowledged,
    )
}
