//! Gives the readings of a recording to a [`Replay`], and shows its progress.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use jiff::Timestamp;
use kvarter_actors::ShardState;
use kvarter_actors::message::Failure;
use kvarter_actors::replay::{Journal, Replay, ReplayTown};
use kvarter_control::Time;
use kvarter_import::readings::{Recording, Series};
use kvarter_kit::progress::Progress;
use kvarter_records::conversion::value;

use super::program::ServiceProcess;

const STEP_MIN: Duration = Duration::from_secs(1);
/// Most services decide no more often.
const DEFAULT_STEP_MIN: Duration = Duration::from_mins(1);
/// Services count no gain across half an hour without a decision.
const STEP_MAX: Duration = Duration::from_mins(15);

pub(super) fn parse_step(text: &str) -> Result<Duration, String> {
    let step = kvarter_conventions::parse_duration(text)?;
    if (STEP_MIN..=STEP_MAX).contains(&step) { Ok(step) } else { Err("a step takes 1s to 15m".to_owned()) }
}

pub(super) fn default_step(recording: &Recording) -> Duration {
    let fastest = recording.series.iter().filter_map(Series::median_interval).min();
    fastest.map_or(STEP_MAX, |interval| Duration::from_secs(interval.as_secs()).clamp(DEFAULT_STEP_MIN, STEP_MAX))
}

pub(super) fn play(
    town: ReplayTown,
    program: Option<ServiceProcess>,
    recording: &Recording,
    step: Duration,
) -> anyhow::Result<(Journal, ShardState)> {
    let failed = |failure: Failure| anyhow!("the replay cannot continue: {}", failure.message);
    let (_, first) = recording.by_time().next().context("the files have no readings")?;
    let mut replay = Replay::new(town, Time(first.time_us), step).map_err(failed)?;
    if let Some(program) = program {
        replay.add_program(&program.kind.clone(), Box::new(program)).map_err(failed)?;
    }
    let find =
        |series: &Series| replay.find(&series.device.short(), &series.attribute).expect("it is of the same list");
    let numbers: Vec<_> = recording.series.iter().map(find).collect();

    let count = recording.reading_count();
    let mut progress = Progress::new();
    for (done, (series, reading)) in recording.by_time().enumerate() {
        let time = Timestamp::from_microsecond(reading.time_us)?;
        progress.show(format_args!("{} % of {count} readings are played", done * 100 / count));
        let (device, attribute) = numbers[series];
        let value = value::borrowed(&reading.value).expect("the importer has checked it");
        replay
            .report(device, attribute, Time(reading.time_us), value)
            .map_err(|failure| failed(failure).context(time))?;
        if reading.is_uncertain {
            replay.doubt_last_reading();
        }
    }
    replay.finish().map_err(failed)
}
