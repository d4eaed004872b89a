//! Gives the readings of a recording to a [`Replay`], and shows its progress.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use jiff::Timestamp;
use kvarter_actors::ShardState;
use kvarter_actors::message::Failure;
use kvarter_actors::replay::{Journal, Replay, ReplayTown};
use kvarter_api::DeviceName;
use kvarter_control::Time;
use kvarter_import::readings::{Recording, Series};
use kvarter_kit::progress::Progress;
use kvarter_records::conversion::value;

use super::program::ServiceProcess;

const STEP_MIN: Duration = Duration::from_secs(1);
/// Most services decide no more often.
const DEFAULT_STEP_MIN: Duration = Duration::from_mins(1);
/// With a timetable: as often as the GTFS-Realtime connector polls by default. A bus passes a stop about once a minute.
pub(super) const BUS_STEP: Duration = Duration::from_secs(10);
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

/// The `unlisted` devices of the town are registered only at their first reading, as their connector would do.
pub(super) fn play(
    mut town: ReplayTown,
    unlisted: &BTreeSet<DeviceName>,
    program: Option<ServiceProcess>,
    recording: &Recording,
    step: Duration,
) -> anyhow::Result<(Journal, ShardState)> {
    let failed = |failure: Failure| anyhow!("the replay cannot continue: {}", failure.message);
    let (_, first) = recording.by_time().next().context("the files have no readings")?;
    let unlisted: BTreeSet<String> = unlisted.iter().map(DeviceName::short).collect();
    let mut unseen: Vec<_> = town.devices.extract_if(.., |device| unlisted.contains(&device.name)).collect();
    let mut replay = Replay::new(town, Time(first.time_us), step).map_err(failed)?;
    if let Some(program) = program {
        replay.add_program(&program.kind.clone(), Box::new(program)).map_err(failed)?;
    }
    let mut numbers = vec![None; recording.series.len()];

    let count = recording.reading_count();
    let mut progress = Progress::new();
    for (done, (series, reading)) in recording.by_time().enumerate() {
        let time = Timestamp::from_microsecond(reading.time_us)?;
        progress.show(format_args!("{} % of {count} readings are played", done * 100 / count));
        if numbers[series].is_none() {
            let name = recording.series[series].device.short();
            if let Some(index) = unseen.iter().position(|device| device.name == name) {
                replay.add_device(&unseen.swap_remove(index), Time(reading.time_us)).map_err(failed)?;
            }
            numbers[series] = replay.find(&name, &recording.series[series].attribute);
        }
        let (device, attribute) = numbers[series].expect("it is of the same list");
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
