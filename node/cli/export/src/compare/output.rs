//! Writes a table as CSV, and explains its marks and flags in sentences. Pure.

use std::collections::BTreeSet;
use std::io::{self, Write};

use kvarter_conventions::counter::Mark;
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_kit::counted;

use super::table::{RowFlag, UseRow, UseTable};

impl UseTable {
    /// The unit of the values, such as `kWh/m²`.
    pub fn value_unit(&self) -> String {
        match &self.per {
            None => self.unit.clone(),
            Some(property) if self.per_unit.is_empty() => format!("{}/{property}", self.unit),
            Some(_) => format!("{}/{}", self.unit, self.per_unit),
        }
    }

    /// Every table has the same columns, and each row names its period.
    pub fn write_csv(&self, output: impl Write, dialect: Dialect) -> io::Result<()> {
        let mut writer = Writer::new(output, dialect)?;
        let value_unit = self.value_unit();
        let headings = [
            ("device", ""),
            ("title", ""),
            ("first_day", ""),
            ("last_day", ""),
            ("use", self.unit.as_str()),
            ("use_before", self.unit.as_str()),
            ("divisor", self.per_unit.as_str()),
            ("value", value_unit.as_str()),
            ("value_before", value_unit.as_str()),
            ("change", "%"),
            ("corrected_before", value_unit.as_str()),
            ("corrected_change", "%"),
            ("days", ""),
            ("days_compared", ""),
            ("complete", ""),
            ("complete_before", ""),
            ("marks", ""),
            ("marks_before", ""),
            ("flags", ""),
            ("device_id", ""),
        ];
        for (name, unit) in headings {
            writer.text(&if unit.is_empty() { name.to_owned() } else { format!("{name} ({unit})") })?;
        }
        writer.end_row()?;
        for row in &self.rows {
            self.write_row(&mut writer, row)?;
        }
        writer.finish()
    }

    fn write_row(&self, writer: &mut Writer<impl Write>, row: &UseRow) -> io::Result<()> {
        writer.text(&row.device)?;
        writer.text(&row.title)?;
        writer.time(&self.first_day)?;
        writer.time(&self.last_day)?;
        let numbers = [
            row.used,
            row.used_before,
            row.divisor,
            row.value,
            row.value_before,
            row.change_percent,
            row.corrected_before,
            row.corrected_change_percent,
        ];
        for number in numbers {
            match number {
                Some(number) => writer.number(number)?,
                None => writer.text("")?,
            }
        }
        writer.number(self.days)?;
        writer.number(row.days_compared)?;
        writer.text(&row.complete.to_string())?;
        writer.text(&row.complete_before.to_string())?;
        for marks in [&row.marks, &row.marks_before] {
            writer.text(&Vec::from_iter(marks.iter().map(String::as_str)).join(" "))?;
        }
        writer.text(&Vec::from_iter(row.flags.iter().map(|flag| flag.name())).join(" "))?;
        writer.text(&row.device_id)?;
        writer.end_row()
    }

    /// What a reader of the rows needs to know, with one sentence for each subject.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(weather) = &self.weather {
            let base = weather.base_temperature;
            notes.push(match weather.degree_days.zip(weather.degree_days_before) {
                Some((now, then)) => format!(
                    "degree days below {base} °C: {now:.0}, and {then:.0} in the year before, whose use is corrected \
                     by their ratio"
                ),
                None => format!(
                    "the town's weather stations have no mean temperature for {} of the period, and for {} of the \
                     year before",
                    counted(weather.days_missing, "day"),
                    counted(weather.days_missing_before, "day")
                ),
            });
            notes.push(match weather.hot_water_percent {
                0 => "the correction also scales hot water; --hot-water PERCENT leaves its share as it is".to_owned(),
                percent => format!("{percent} % of the use counts as hot water, and is not corrected"),
            });
        }
        let marks: BTreeSet<&str> =
            self.rows.iter().flat_map(|row| row.marks.union(&row.marks_before)).map(String::as_str).collect();
        for mark in Mark::ALL.into_iter().filter(|mark| marks.contains(mark.name())) {
            notes.push(format!("{}: {}", mark.name(), mark.meaning()));
        }
        let flags: BTreeSet<RowFlag> = self.rows.iter().flat_map(|row| row.flags.iter().copied()).collect();
        notes.extend(flags.into_iter().map(|flag| format!("{}: {}", flag.name(), meaning(flag))));
        if self.unassigned_meters > 0 {
            let meters = counted(self.unassigned_meters, "retired meter");
            notes.push(format!("no row has the use of {meters}, since a retired meter names no building"));
        }
        if self.absent_devices > 0 {
            let devices = counted(self.absent_devices, "chosen device");
            notes.push(format!("the table lacks {devices}, which may be retired or outside of your roles"));
        }
        if self.has_hidden_districts {
            notes.push("meters outside of your roles are neither added nor subtracted".to_owned());
        }
        notes
    }
}

fn meaning(flag: RowFlag) -> &'static str {
    match flag {
        RowFlag::Unfinished => "the period has not ended, so both years have only the days before today",
        RowFlag::Restricted => "your roles may hide some of a building's meters, so its sum may be too low",
        RowFlag::HistoryGap => "a node warns that its history may lack values; see `kvarter cluster status`",
        RowFlag::NoMeter => "no meter of this kind names the building in its property `building`",
        RowFlag::NoDivisor => "the property by which the use is divided is not set, or is not above 0",
        RowFlag::NoYearBefore => {
            "the year before has no readings; import them, and let an admin keep them with \
             `kvarter twin declare not-personal METER`"
        }
        RowFlag::NoSummaries => {
            "a meter keeps no summaries, so its use is lost when its readings expire; an admin keeps it with \
             `kvarter twin declare not-personal METER`, and `kvarter summaries show` says whether summaries are on"
        }
        RowFlag::NoWeather => "the corrected change leaves out days without weather, and no total is corrected",
        RowFlag::Mild => "the weather was too mild for a correction by degree days",
        RowFlag::Subtracted => "the use of a sub-meter that belongs to another building is subtracted",
        RowFlag::Retired => "the device is retired",
    }
}
