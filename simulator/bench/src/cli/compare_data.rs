//! `kvarter-sim compare-data`: compares the simulated city with measured data.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::Args;

use crate::fidelity::{all_fits, page};

/// Compare simulated with measured data in an HTML report
#[derive(Debug, Args)]
pub(super) struct CompareDataArgs {
    /// Directory with the measured files
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// HTML file to write
    #[arg(long, value_name = "FILE", default_value = "fidelity.html")]
    out: PathBuf,
    /// Seed of the city
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of days to simulate for each kind of device
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=366))]
    days: u32,
}

impl CompareDataArgs {
    pub(super) fn run(&self) -> anyhow::Result<ExitCode> {
        let fits = all_fits(&self.dir, self.seed, self.days)?;
        std::fs::write(&self.out, page(&fits)).with_context(|| format!("cannot write {}", self.out.display()))?;
        let mut out = std::io::stdout().lock();
        for fit in &fits {
            writeln!(out, "{:<32}{:>7.3}  {}", fit.title, fit.distance, fit.file)?;
        }
        writeln!(out, "{}", self.out.display())?;
        Ok(ExitCode::SUCCESS)
    }
}
