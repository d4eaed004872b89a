//! The readings of several files, for a replay. It calls no cluster.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use jiff::Zoned;
use kvarter_conventions::time::DAY_US;
use kvarter_kit::progress::note;

use super::report::Report;
use super::series::{self, Reading, Series};
use super::table::Table;
use super::{Devices, ReadingsOptions};
use crate::sheet::rounded;

/// A meter may be read once a month.
const GAP_DAYS_MIN: i64 = 31;

pub struct Recording {
    /// One for each device and attribute, in the order of their names. None is empty.
    pub series: Vec<Series>,
    /// Lines that say how the files were read.
    pub description: String,
    /// The same for programs, without a limit on its lists.
    pub reports: Vec<serde_json::Value>,
}

impl Recording {
    /// `now` is in the city's time zone.
    pub fn read(files: &[PathBuf], options: &ReadingsOptions, devices: &Devices, now: &Zoned) -> anyhow::Result<Self> {
        ensure!(options.start_reading.is_none(), "the counters of a replay start at 0: leave out --start-reading");
        let mut recording = Self { series: Vec::new(), description: String::new(), reports: Vec::new() };
        let mut parts = Vec::new();
        for file in files {
            let sheet = options.open(file)?;
            let report = Report::new(&sheet, Table::read(&sheet, options, devices, now)?, true);
            let mut description = String::new();
            report.describe_file(&mut description)?;
            note(description.trim_end());
            recording.description += &description;
            recording.reports.push(report.to_json());
            parts.extend(report.table.series);
        }
        parts.sort_by_cached_key(|part| (part.device.clone(), part.attribute.clone(), part.readings[0].time_us));
        for part in parts {
            match recording.series.last_mut() {
                Some(last) if last.device == part.device && last.attribute == part.attribute => {
                    last.continue_with(part)?
                }
                _ => recording.series.push(part),
            }
        }
        if let Some(warning) = recording.gap_warning() {
            note(&warning);
            recording.description += &format!("{warning}\n");
        }
        Ok(recording)
    }

    /// A mistyped year makes a gap that is longer than all the rest.
    fn gap_warning(&self) -> Option<String> {
        let mut days: Vec<i64> = self.by_time().map(|(_, reading)| reading.time_us.div_euclid(DAY_US)).collect();
        days.dedup();
        let gap = days.windows(2).map(|pair| pair[1] - pair[0]).max()?;
        let rest = days.last()? - days.first()? - gap;
        (gap > rest.max(GAP_DAYS_MIN))
            .then(|| format!("warning: no device has a reading for {gap} days: check the first and the last time"))
    }

    /// Each reading with the index of its series.
    pub fn by_time(&self) -> impl Iterator<Item = (usize, &Reading)> {
        series::by_time(&self.series)
    }

    pub fn reading_count(&self) -> usize {
        self.series.iter().map(|series| series.readings.len()).sum()
    }
}

impl Series {
    /// The median time between its readings. `None` with only one.
    pub fn median_interval(&self) -> Option<Duration> {
        let mut gaps_us: Vec<u64> =
            self.readings.windows(2).map(|pair| pair[1].time_us.abs_diff(pair[0].time_us)).collect();
        gaps_us.sort_unstable();
        gaps_us.get(gaps_us.len() / 2).copied().map(Duration::from_micros)
    }

    fn continue_with(&mut self, mut later: Self) -> anyhow::Result<()> {
        let name = format!("`{}` of {}", self.attribute, self.device.short());
        if let Some(last) = self.readings.last()
            && self.is_summed
        {
            ensure!(last.time_us <= later.readings[0].time_us, "two files overlap in the use for {name}");
            for reading in &mut later.readings {
                reading.value = rounded(last.number() + reading.number()).into();
            }
        }
        self.repeated.clear();
        self.readings.append(&mut later.readings);
        self.sort();
        ensure!(self.check_times().is_ok(), "two files have different values for the same times of {name}");
        Ok(())
    }
}
