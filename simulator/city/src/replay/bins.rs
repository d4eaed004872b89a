//! How real bins filled, from recordings of their emptyings or of their sensors. Simulated bins can fill in the same way,
//! whenever they are emptied.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use jiff::civil::DateTime;
use kvarter_conventions::time::as_f64::DAY_S;
use serde::Deserialize;

use crate::draw::interpolated;

/// Edinburgh's sensors report 100 % for this share of the volume.
const FULL_SCALE: f64 = 0.8;
/// From a sensor to the bottom of an empty bin. Assumed from the readings.
const DEPTH_CM: f64 = 70.0;
/// The true level is taken to be the median of a reading and so many before and after it.
const NEIGHBOURS: usize = 4;
/// A level that falls by more was emptied.
const EMPTIED: f64 = 0.15;
const DAYS_MIN: f64 = 7.0;

/// Cheap to clone.
#[derive(Clone, Debug)]
pub struct RecordedBins(Arc<[Recording]>);

#[derive(Debug, thiserror::Error)]
pub enum RecordedBinsError {
    #[error(
        "cannot read {file} as comma-separated values with the columns collected_local, site_id and fill_before_pct, or \
         received_utc, node_eui and distance_reading"
    )]
    Unreadable { file: PathBuf, source: csv::Error },
    #[error("{file}: `{time}` is not a time such as 2016-06-03T13:23:26")]
    NoTime { file: PathBuf, time: String },
    #[error("{file} has no bin with fill_before_pct or distance_reading over {DAYS_MIN} days")]
    TooShort { file: PathBuf },
}

/// Times are days since its beginning. It repeats after its end.
#[derive(Debug)]
struct Recording {
    /// All waste so far, in volumes of the bin.
    gathered: Vec<(f64, f64)>,
    /// Of each reading; empty for a recording of emptyings.
    errors: Vec<(f64, f64)>,
}

#[derive(Deserialize)]
struct Row {
    #[serde(alias = "received_utc")]
    collected_local: String,
    #[serde(alias = "node_eui")]
    site_id: String,
    fill_before_pct: Option<u16>,
    distance_reading: Option<u16>,
}

impl RecordedBins {
    pub fn load(file: &Path) -> Result<Self, RecordedBinsError> {
        let unreadable = |source| RecordedBinsError::Unreadable { file: file.to_owned(), source };
        let mut bins: BTreeMap<(String, bool), Vec<(f64, f64)>> = BTreeMap::new();
        for row in csv::Reader::from_path(file).map_err(unreadable)?.deserialize() {
            let Row { collected_local: time, site_id, fill_before_pct, distance_reading } = row.map_err(unreadable)?;
            let Ok(at) = time.trim_end_matches('Z').parse::<DateTime>() else {
                return Err(RecordedBinsError::NoTime { file: file.to_owned(), time });
            };
            let day = at.duration_since(DateTime::ZERO).as_secs_f64() / DAY_S;
            let sensed = distance_reading.map(|cm| (1.0 - f64::from(cm) / DEPTH_CM).max(0.0));
            let level = sensed.or(fill_before_pct.map(|percent| f64::from(percent) / 100.0 * FULL_SCALE));
            bins.entry((site_id, sensed.is_some())).or_default().extend(level.map(|level| (day, level)));
        }
        let bins: Arc<[_]> =
            bins.into_iter().filter_map(|((_, is_sensed), levels)| Recording::new(levels, is_sensed)).collect();
        if bins.is_empty() { Err(RecordedBinsError::TooShort { file: file.to_owned() }) } else { Ok(Self(bins)) }
    }

    /// Whether they have the errors and the lost reports of real sensors.
    pub fn has_readings(&self) -> bool {
        !self.0[0].errors.is_empty()
    }

    /// Volumes on a mean day.
    pub(crate) fn rate(&self, bin: u32) -> f64 {
        let (days, volumes) = self.of(bin, Timestamp::UNIX_EPOCH).0.end();
        volumes / days
    }

    /// Volumes from some fixed moment up to `at`.
    pub(crate) fn gathered(&self, bin: u32, at: Timestamp) -> f64 {
        let (recording, day) = self.of(bin, at);
        let (days, volumes) = recording.end();
        day.div_euclid(days) * volumes + interpolated(&recording.gathered, day.rem_euclid(days))
    }

    /// What the sensor adds to the level; `None` if no report has arrived within the last hour.
    pub(crate) fn error(&self, bin: u32, at: Timestamp) -> Option<f64> {
        let (recording, day) = self.of(bin, at);
        let day = day.rem_euclid(recording.end().0);
        let earlier = &recording.errors[..recording.errors.partition_point(|(at, _)| *at <= day)];
        earlier.last().map_or(Some(0.0), |(at, error)| (day - at < 1.0 / 24.0).then_some(*error))
    }

    /// The recording of a simulated bin, and its time. Bins that share one are days apart in it.
    fn of(&self, bin: u32, at: Timestamp) -> (&Recording, f64) {
        let (shift, number) = (bin as usize / self.0.len(), bin as usize % self.0.len());
        (&self.0[number], at.as_second() as f64 / DAY_S + shift as f64)
    }
}

impl Recording {
    /// From times with levels: all that a sensor reported, or those before each emptying.
    fn new(mut levels: Vec<(f64, f64)>, is_sensed: bool) -> Option<Self> {
        levels.sort_by(|one, other| one.0.total_cmp(&other.0));
        levels.dedup_by_key(|(day, _)| *day);
        let (first, mut highest) = *levels.first()?;
        let (mut sum, mut recording) = (0.0, Self { gathered: vec![(0.0, 0.0)], errors: Vec::new() });
        for (index, (day, level)) in levels.iter().copied().enumerate().skip(1) {
            if is_sensed {
                let mut near =
                    levels[index.saturating_sub(NEIGHBOURS)..levels.len().min(index + NEIGHBOURS + 1)].to_vec();
                near.sort_by(|one, other| one.1.total_cmp(&other.1));
                let median = near[near.len() / 2].1;
                sum += (median - highest).max(0.0);
                highest = if median < highest - EMPTIED { median } else { highest.max(median) };
                recording.errors.push((day - first, level - median));
            } else {
                sum += level;
            }
            recording.gathered.push((day - first, sum));
        }
        (recording.end().0 >= DAYS_MIN).then_some(recording)
    }

    fn end(&self) -> (f64, f64) {
        self.gathered[self.gathered.len() - 1]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(text: &str) -> Result<RecordedBins, RecordedBinsError> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        RecordedBins::load(file.path())
    }

    fn day(days: i64) -> Timestamp {
        Timestamp::from_second(days * 86_400 + 1).unwrap()
    }

    #[test]
    fn the_waste_found_at_an_emptying_is_spread_over_the_time_since_the_previous_one() {
        let bins = load("site_id,collected_local,fill_before_pct\n7,2016-06-01,9\n7,2016-06-09,50\n7,2016-06-03,100\n");
        assert_eq!(
            [1, 2, 5, 9].map(|days| (bins.as_ref().unwrap().gathered(0, day(days)) * 10.0).round()),
            [4.0, 8.0, 10.0, 16.0]
        );
        assert!(load("a;b\n1;2\n").unwrap_err().to_string().contains("comma-separated"));
    }

    #[test]
    fn a_single_high_reading_is_an_error_and_no_waste() {
        let row = |day| format!("2016-05-{day}T00:00:00Z,a,{}\n", if day == 15 { 0 } else { 35 });
        let rows: String = (10..30).filter(|day| *day != 20).map(row).collect();
        let bins = load(&format!("received_utc,node_eui,distance_reading\n{rows}")).unwrap();
        assert_eq!(
            (bins.rate(0), [4, 5, 10].map(|days| bins.error(0, day(days)))),
            (0.0, [Some(0.0), Some(0.5), None])
        );
    }
}
