//! The command line of `kvarter-sim`. Each subcommand has its own file.
mod compare;
mod compare_data;
mod count;
mod fast_forward;
mod load;
mod measurement;
mod memory;
mod merit;
mod modbus;
mod run;
mod scale;
mod schedules;
mod streets;
mod town;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use clap::{Args, Parser, Subcommand};
use jiff::civil::Date;
use kvarter_api::{Client, Profile};
use kvarter_simulator::ReplaySpan;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

/// Simulates a city on a Kvarter cluster, or measures the cluster under load.
///
/// Start a cluster with `kvarter dev --idle`, and run these commands in the same directory: they find it without
/// further options.
#[derive(Debug, Parser)]
#[command(name = "kvarter-sim", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Run(run::RunArgs),
    FastForward(fast_forward::FastForwardArgs),
    Load(load::LoadArgs),
    Town(town::TownArgs),
    Compare(compare::CompareArgs),
    Scale(scale::ScaleArgs),
    Memory(memory::MemoryArgs),
    Modbus(modbus::ModbusArgs),
    Schedules(schedules::SchedulesArgs),
    Merit(merit::MeritArgs),
    Count(count::CountArgs),
    CompareData(compare_data::CompareDataArgs),
    Streets(streets::StreetsArgs),
}

pub fn run() -> ExitCode {
    let cli = Cli::parse();
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_unset| EnvFilter::new("warn"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    // As in the nodes: a woken task handles what has accumulated by its turn.
    #[cfg(tokio_unstable)]
    builder.disable_lifo_slot();
    let runtime = builder.enable_all().build().context("the runtime cannot be started");
    match runtime.and_then(|runtime| runtime.block_on(cli.run())) {
        Ok(code) => code,
        Err(error) => {
            // If standard error is closed, the error cannot be reported.
            drop(writeln!(std::io::stderr(), "error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

impl Cli {
    async fn run(self) -> anyhow::Result<ExitCode> {
        match self.command {
            Command::Run(args) => args.run().await,
            Command::FastForward(args) => args.run().await,
            Command::Load(args) => args.run().await,
            Command::Town(args) => Box::pin(args.run()).await,
            Command::Compare(args) => args.run().await,
            Command::Scale(args) => args.run().await,
            Command::Memory(args) => args.run().await,
            Command::Modbus(args) => args.run().await,
            Command::Schedules(args) => args.run().await,
            Command::Merit(args) => args.run().await,
            Command::Count(args) => args.run(),
            Command::CompareData(args) => args.run(),
            Command::Streets(args) => args.run(),
        }
    }
}

/// How to reach the cluster.
#[derive(Debug, Args)]
struct ConnectionArgs {
    /// Client profile: TOML with `endpoints`, `ca`, `certificate` and `key`; `kvarter dev` writes one
    #[arg(long, value_name = "FILE", default_value = Profile::DEFAULT_FILE, env = "KVARTER_PROFILE")]
    profile: PathBuf,
    /// Nodes to call instead of those in the profile: `host:port`, separated by commas
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',')]
    endpoints: Vec<String>,
}

impl ConnectionArgs {
    async fn connect(&self) -> anyhow::Result<Client> {
        Ok(Profile::load(&self.profile)?.at(&self.endpoints).connect().await?)
    }
}

/// Which part of the recorded readings.
#[derive(Debug, Args)]
struct SpanArgs {
    /// Replay only this day (UTC), e.g. 2014-09-02
    #[arg(long, value_name = "DATE", conflicts_with_all = ["from", "to"])]
    day: Option<Date>,
    /// First day to replay (UTC)
    #[arg(long, value_name = "DATE", requires = "to")]
    from: Option<Date>,
    /// Last day to replay (UTC)
    #[arg(long, value_name = "DATE", requires = "from")]
    to: Option<Date>,
}

impl SpanArgs {
    /// `None` for the whole time span of the traffic file.
    fn span(&self) -> anyhow::Result<Option<ReplaySpan>> {
        let (Some(first), Some(last)) = (self.day.or(self.from), self.day.or(self.to)) else { return Ok(None) };
        let span = ReplaySpan::days(first, last);
        Ok(Some(span.with_context(|| format!("{first} to {last} is not a span of days"))?))
    }
}

/// A token that is cancelled by SIGINT or SIGTERM, and after the time `after` if given. The task lives as long as the
/// program.
fn stop_token(after: Option<Duration>, tasks: &mut tokio::task::JoinSet<()>) -> anyhow::Result<CancellationToken> {
    let stop = CancellationToken::new();
    let cancel = stop.clone();
    let signal = kvarter_kit::stop_signal()?;
    tasks.spawn(async move {
        tokio::select! {
            () = signal => {}
            () = tokio::time::sleep(after.unwrap_or(Duration::MAX)) => {}
        }
        cancel.cancel();
    });
    Ok(stop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        <Cli as clap::CommandFactory>::command().debug_assert();
    }

    #[test]
    fn a_day_goes_from_midnight_to_midnight() {
        let day: Date = "2014-09-02".parse().unwrap();
        let span = SpanArgs { day: Some(day), from: None, to: None }.span().unwrap().unwrap();
        assert_eq!(span.from, "2014-09-02T00:00:00Z".parse().unwrap());
        assert_eq!(span.to, "2014-09-03T00:00:00Z".parse().unwrap());
        let backwards = SpanArgs { day: None, from: Some(day), to: Some(day.yesterday().unwrap()) };
        assert!(backwards.span().is_err());
    }
}
