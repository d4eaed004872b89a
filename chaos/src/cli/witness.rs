//! `kvarter-chaos witness`: a drill that causes no faults itself.
use std::process::ExitCode;

use anyhow::ensure;
use clap::Args;
use rustix::process::{Pid, Signal, kill_process};

use super::load::LoadArgs;
use crate::drill::witness;
use crate::remote::Remote;
use crate::target::Target;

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
            let command = std::fs::read_to_string("/proc/1/cmdline").unwrap_or_default();
            let mut words = command.split('\0');
            let is_witness =
                words.next().is_some_and(|it| it.ends_with("kvarter-chaos")) && words.any(|it| it == "witness");
            ensure!(is_witness, "process 1 is not a witness; outside of its container, end one with Ctrl-C or SIGTERM");
            kill_process(Pid::INIT, Signal::TERM)?;
            return Ok(ExitCode::SUCCESS);
        }
        let target = Target::remote(&Remote::Profile(self.load.profile.clone())).await?;
        let workload = self.load.workload();
        let witnessing =
            async |end: &_| super::with_clean_up(&target, Box::pin(witness(&target, &workload, end))).await;
        let report = super::interruptible(witnessing).await?;
        super::print(&report, self.json)?;
        Ok(if report.is_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }
}
