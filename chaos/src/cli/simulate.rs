//! `kvarter-chaos simulate`: simulates seeds and reports whether the promises held in each.

use std::io::Write as _;
use std::ops::Range;
use std::process::ExitCode;

use clap::Args;

use crate::simulation::simulate;

#[derive(Debug, Args)]
pub(super) struct SimulateArgs {
    /// Simulate this seed
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with = "seeds")]
    seed: u64,
    /// Simulate the seeds from A up to, but not including, B
    #[arg(long, value_name = "A..B", value_parser = parse_seeds)]
    seeds: Option<Range<u64>>,
    /// Print one line of JSON for each seed
    #[arg(long)]
    json: bool,
    /// Also print all events
    #[arg(long, conflicts_with = "json")]
    trace: bool,
}

fn parse_seeds(text: &str) -> Result<Range<u64>, String> {
    let seed = |text: &str| text.parse().map_err(|_number| format!("`{text}` is not a seed"));
    let (from, to) = text.split_once("..").ok_or("write two seeds with `..` between them, e.g. 1..100")?;
    let seeds = seed(from)?..seed(to)?;
    if seeds.is_empty() { Err("the range is empty: the second seed must be higher".to_owned()) } else { Ok(seeds) }
}

impl SimulateArgs {
    /// The exit code is 1 if a seed broke a promise, or provided too little evidence.
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        anyhow::ensure!(
            cfg!(tokio_unstable),
            "this build cannot repeat a seed: build in a clone, without RUSTFLAGS, which override .cargo/config.toml"
        );
        let seeds = self.seeds.unwrap_or(self.seed..self.seed.saturating_add(1));
        let mut code = ExitCode::SUCCESS;
        let mut out = std::io::stdout().lock();
        for seed in seeds {
            let outcome = simulate(seed);
            if self.trace {
                outcome.trace.iter().try_for_each(|line| writeln!(out, "{line}"))?;
            }
            super::print(&outcome, self.json)?;
            out.flush()?;
            if !outcome.is_passed() {
                code = ExitCode::FAILURE;
            }
        }
        Ok(code)
    }
}

#[cfg(test)]
mod tests {
    use super::parse_seeds;

    #[test]
    fn seeds_are_a_range() {
        assert_eq!(parse_seeds("3..10"), Ok(3..10));
        assert!(parse_seeds("3").is_err() && parse_seeds("5..5").is_err() && parse_seeds("a..b").is_err());
    }
}
