//! `kvarter-chaos witness`: a drill that causes no faults itself.
use std::process::ExitCode;

use clap::Args;
use rustix::process::{Pid, Signal, kill_process};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::load::LoadArgs;
use crate::drill::witness;

#[derive(Debug, Args)]
pub(super) struct WitnessArgs {
    #[command(flatten)]
    load: LoadArgs,
    /// Print one line of JSON instead of the tables
    #[arg(long)]
    json: bool,
    /// Only end the witness that runs in this container
    #[arg(long)]
    end: bool,
}

impl WitnessArgs {
    #[tokio::main]
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        if self.end {
            // The command of a container is its process 1.
            kill_process(Pid::INIT, Signal::TERM)?;
            return Ok(ExitCode::SUCCESS);
        }
        let mut signals = signal(SignalKind::terminate())?;
        let end = CancellationToken::new();
        let client = self.load.connect().await?;
        let witnessing = witness(&client, self.load.plan(), &end);
        let listening = async {
            signals.recv().await;
            end.cancel();
        };
        let (report, ()) = tokio::join!(Box::pin(witnessing), listening);
        let report = report?;
        super::print(&report, self.json)?;
        Ok(if report.is_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}
