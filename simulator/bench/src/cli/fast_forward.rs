//! `kvarter-sim fast-forward`: plays months of a small town for one service in minutes.
use std::io::Write;
use std::process::ExitCode;

use anyhow::ensure;
use clap::Args;
use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use kvarter_simulator::{midnight, wall_clock};
use tokio::task::JoinSet;

use super::{ConnectionArgs, stop_token};
use crate::merit::trial::{TrialTown, fast_forward};

/// Simulate months of a small town in minutes, to try a trial or a report
///
/// The town has the districts town-0 to town-3, with only the devices that one service needs. Its time advances in steps
/// of 15 to 30 minutes, and waits for the service after each, also while a node fails. Ctrl-C ends it. A day takes
/// seconds to a minute, by the machine and the build.
///
/// Begin with a new cluster, e.g. from `kvarter dev --idle --clean`. A service's time never goes back, so give a second
/// run in that cluster a `--from` after the end of the first.
///
/// A reading with the present time, e.g. from `kvarter device`, moves that district's service to the present and ends
/// its past, so give your own devices another district. A trial's announcement needs ordinary history, which a cluster
/// with a tiny `history.bytes` lacks.
#[derive(Debug, Args)]
pub(super) struct FastForwardArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    /// Service that steers the town
    #[arg(value_name = "SERVICE")]
    town: TrialTown,
    /// First day (Danish time); by default 1 January of last year
    #[arg(long, value_name = "DATE", value_parser = parse_date, default_value_t = last_new_year(), hide_default_value = true)]
    from: Date,
    /// Day before which it ends; by default it ends at the present
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    until: Option<Date>,
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    seed: u64,
}

impl FastForwardArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let now = wall_clock();
        let span = midnight(self.from)..self.until.map_or(now, |until| midnight(until).min(now));
        ensure!(!span.is_empty(), "--from must be before --until, and in the past");
        let client = self.connection.connect().await?;
        let mut tasks = JoinSet::new();
        let stop = stop_token(None, &mut tasks)?;
        // If standard output is closed, the town goes on without its progress.
        let mut log = |progress: &str| drop(writeln!(std::io::stdout(), "{progress}"));
        let playing = Box::pin(fast_forward(&client, self.town, self.seed, span, &mut log));
        stop.run_until_cancelled(playing).await.transpose()?;
        Ok(ExitCode::SUCCESS)
    }
}

fn parse_date(text: &str) -> Result<Date, &'static str> {
    text.parse().ok().ok_or("write a date such as 2025-01-29")
}

fn last_new_year() -> Date {
    date(wall_clock().to_zoned_datetime(TimeZone::UTC).year() - 1, 1, 1)
}
