//! The command line. `drill` runs drills, `stage` prepares their environment; small commands are here.
mod drill;
mod load;
mod simulate;
mod stage;
mod witness;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use kvarter_local::Fleet;
use tracing_subscriber::EnvFilter;

use crate::journal::Journal;
use drill::DrillArgs;
use simulate::SimulateArgs;
use stage::StageCommand;
use witness::WitnessArgs;

/// Data directory of `kvarter dev`.
const DATA_DIR: &str = ".kvarter/dev";

/// Prints a result: as one line of JSON, or in words.
fn print(result: &(impl std::fmt::Display + serde::Serialize), is_json: bool) -> anyhow::Result<()> {
    let text = if is_json { serde_json::to_string(result)? } else { result.to_string() };
    Ok(writeln!(std::io::stdout(), "{text}")?)
}

/// Injects faults into a Kvarter cluster on this machine, and checks that its promises hold.
///
/// Start a cluster with `kvarter dev --idle`, and run these commands in the same directory: they find it without
/// further options.
#[derive(Debug, Parser)]
#[command(name = "kvarter-chaos", version, max_term_width = 100)]
struct Cli {
    /// File in which `kvarter dev` lists the processes of the nodes
    #[arg(long, global = true, value_name = "FILE", default_value = ".kvarter/dev/fleet.json")]
    fleet: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Kill the process of one node with SIGKILL, and do nothing else
    Kill {
        /// Number of the node
        #[arg(long)]
        node: u64,
    },
    /// Inject faults under load, then check every promise that they could have broken
    ///
    /// Measures how long it takes after each fault until all shards accept writes again. At the end, each acknowledged
    /// reading must be in the feed exactly once, and in its twin. Each accepted command must have ended, with its
    /// effect once and in time. Desired attributes must be linearizable, and replicas at the same index must have the
    /// same state hash. The exit code is 1 if a promise was broken, or if there was too little data to check it.
    Drill(DrillArgs),
    /// Put load on a cluster while another program injects faults, then check every promise that they could have broken
    ///
    /// The cluster can be anywhere: a client profile is enough. Send SIGTERM when the faults are over and repaired. The
    /// exit codes are those of `drill`.
    Witness(WitnessArgs),
    /// Undo the faults that an interrupted drill has left
    Heal,
    /// Prepare separate disks, networks and clocks for the nodes, which some faults need; requires root
    #[command(subcommand)]
    Stage(StageCommand),
    /// Simulate a cluster of three nodes with faults, all determined by a seed
    ///
    /// Needs no cluster: nodes, disks, network and clocks are simulated in one thread, and the same seed always gives
    /// the same run. The exit code is 1 if a promise was broken, or if there was too little data to check it.
    Simulate(SimulateArgs),
}

pub fn run() -> ExitCode {
    let cli = Cli::parse();
    // Simulated nodes have many faults, so they log warnings all the time.
    let default = if matches!(cli.command, Command::Simulate(_)) { "off" } else { "warn,kvarter_chaos=info" };
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_unset| EnvFilter::new(default));
    tracing_subscriber::fmt().with_env_filter(filter).with_target(false).with_writer(std::io::stderr).init();
    match cli.run() {
        Ok(code) => code,
        Err(error) => {
            // If standard error is closed, the error cannot be reported.
            drop(writeln!(std::io::stderr(), "error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

impl Cli {
    /// Commands create their own runtimes.
    fn run(self) -> anyhow::Result<ExitCode> {
        let fleet = &self.fleet;
        match self.command {
            Command::Kill { node } => run_on_a_fleet(fleet, async |_| {
                let killed = Fleet::open(fleet)?.kill(node)?;
                writeln!(std::io::stdout(), "killed process {} of node {node}", killed.pid)?;
                Ok(ExitCode::SUCCESS)
            }),
            Command::Drill(arguments) => run_on_a_fleet(fleet, async |_| arguments.run(fleet).await),
            Command::Heal => run_on_a_fleet(fleet, async |journal| {
                let undone = journal.heal().await?;
                writeln!(std::io::stdout(), "{} faults were undone", undone.len())?;
                Ok(ExitCode::SUCCESS)
            }),
            Command::Stage(command) => command.run(),
            Command::Simulate(arguments) => arguments.run(),
            Command::Witness(arguments) => arguments.run(),
        }
    }
}

#[tokio::main]
async fn run_on_a_fleet(
    fleet: &Path,
    command: impl AsyncFnOnce(&Journal) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let journal = Journal::of(Fleet::at(fleet).data_dir());
    tokio::select! {
        outcome = Box::pin(command(&journal)) => outcome,
        _ = tokio::signal::ctrl_c() => match journal.heal().await {
            Ok(_) => Err(anyhow::anyhow!("interrupted")),
            Err(error) => Err(error.context("interrupted, and some faults cannot be undone")),
        },
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::Cli;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }
}
