//! The readings of several files, for a replay. It calls no cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::ZonedDateTime;
use kvarter_api::DeviceName;
use kvarter_conventions::time::DAY_US;
use kvarter_kit::progress::note;

use super::Devices;
use super::files::{RecordedFile, RecordedFiles};
use super::interval_use;
use super::overlap::{self, Part};
use super::report::Report;
use super::series::{self, Reading, Series};

/// A meter may be read once a month.
const GAP_DAYS_MIN: i64 = 31;

pub struct Recording {
    /// One for each device and attribute, in the order of the devices' names. None is empty.
    pub series: Vec<Series>,
    /// Lines that say how the files were read.
    pub description: String,
    /// The same for programs, without a limit on its lists.
    pub reports: Vec<serde_json::Value>,
}

impl Recording {
    /// `now` is in the city's time zone.
    pub fn read(files: &RecordedFiles, devices: &Devices, now: &ZonedDateTime) -> anyhow::Result<Self> {
        let mut recording = Self { series: Vec::new(), description: String::new(), reports: Vec::new() };
        let mut parts: BTreeMap<(DeviceName, String), Vec<Part>> = BTreeMap::new();
        // Messages give times as the files do.
        let given_zone = files.0.first().and_then(|file| file.options.time_zone.clone());
        let zone = given_zone.unwrap_or_else(|| now.time_zone().clone());
        // All files are read before one can fail, so that their devices are looked up together.
        let tables = Vec::from_iter(files.0.iter().map(|file| file.read(devices, now)));
        for (RecordedFile { sheet, .. }, table) in files.0.iter().zip(tables) {
            let report = Report::new(sheet, table?, true);
            let mut description = String::new();
            report.describe_file(&mut description)?;
            recording.describe(description.trim_end());
            recording.reports.push(report.to_json());
            for series in report.table.series {
                let key = (series.device.clone(), series.attribute.clone());
                parts.entry(key).or_default().push(Part { file: sheet.to_string(), series });
            }
        }
        for mut own in parts.into_values() {
            own.sort_by_key(|part| part.series.readings[0].time_us);
            let (mut series, warning) = overlap::join(own, &zone)?;
            interval_use::count_stated_use(&mut series.readings);
            recording.series.push(series);
            if let Some(warning) = warning {
                recording.describe(&warning);
            }
        }
        if let Some(warning) = recording.gap_warning() {
            recording.describe(&warning);
        }
        Ok(recording)
    }

    /// Adds readings from another source than the files. `description` has lines that say how they were read.
    pub fn add(&mut self, series: Vec<Series>, description: &str) {
        self.series.extend(series);
        self.series.sort_by(|one, other| one.device.cmp(&other.device));
        self.description += description;
    }

    fn describe(&mut self, lines: &str) {
        note(lines);
        self.description += &format!("{lines}\n");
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
}
