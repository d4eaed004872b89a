//! The columns of an export, and their cells. Pure.
//!
//! `time` is local and has whole seconds, since spreadsheets read nothing else as a time. Later columns make it exact.

use std::io::{self, Write};

use jiff::Zoned;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, HistoryPoint};
use kvarter_conventions::unit_symbol;
use kvarter_import::sheet::Writer;
use kvarter_import::value;
use kvarter_kit::time;
use kvarter_model::Summary;

use super::span::Resolution;

const LOCAL_TIME: &str = "%Y-%m-%d %H:%M:%S";
/// A value is stale after so many of its intervals.
const INTERVALS: i64 = 3;

#[derive(Clone, Copy)]
enum Statistic {
    Value,
    Last,
    Mean,
    Minimum,
    Maximum,
    Consumption,
    Change,
    Readings,
}

pub(super) struct Columns {
    resolution: Resolution,
    zone: TimeZone,
    /// Attributes of several kinds share their columns if they mean the same.
    attributes: Vec<Attribute>,
}

impl Columns {
    pub(super) fn new(resolution: Resolution, zone: TimeZone) -> Self {
        Self { resolution, zone, attributes: Vec::new() }
    }

    /// Adds the columns of an attribute, unless it has some. Returns its index.
    pub(super) fn add(&mut self, attribute: &Attribute) -> usize {
        let is_alike = |known: &Attribute| {
            (&known.name, &known.unit, &known.summary, known.time)
                == (&attribute.name, &attribute.unit, &attribute.summary, attribute.time)
        };
        self.attributes.iter().position(is_alike).unwrap_or_else(|| {
            self.attributes.push(attribute.clone());
            self.attributes.len() - 1
        })
    }

    pub(super) fn attribute_count(&self) -> usize {
        self.attributes.len()
    }

    /// The time of the row to which a point belongs. `None`: it says nothing about its period.
    /// `device_s` is the expected interval of its device.
    pub(super) fn time_of(
        &self,
        point: &HistoryPoint,
        attribute: &Attribute,
        device_s: u32,
    ) -> Option<jiff::Timestamp> {
        let begin = point.begin_time?;
        let age_s = begin.seconds - point.time?.seconds;
        let is_known = if attribute.summary == Summary::Counter.name() {
            point.increase.is_some() || !point.marks.is_empty()
        } else if attribute.summary == Summary::Balance.name() {
            // Without a reading, a total that has rested looks like one whose service did not run.
            false
        } else {
            attribute.interval_s == 0 || age_s <= INTERVALS * i64::from(attribute.interval_s.max(device_s))
        };
        match self.resolution {
            Resolution::Raw => point.time.map(time::from_message),
            _ => (point.count > 0 || is_known).then(|| time::from_message(begin)),
        }
    }

    pub(super) fn write_header(&self, writer: &mut Writer<impl Write>) -> io::Result<()> {
        writer.text("device")?;
        writer.text("time")?;
        for attribute in &self.attributes {
            self.statistics(attribute).iter().try_for_each(|statistic| writer.text(&statistic.heading(attribute)))?;
        }
        let last: &[&str] = match self.resolution {
            Resolution::Raw => &["utc_offset", "microsecond"],
            Resolution::Hour => &["utc_offset"],
            Resolution::Day | Resolution::Month => &["hours"],
        };
        last.iter().try_for_each(|heading| writer.text(heading))?;
        for attribute in self.attributes.iter().filter(|attribute| self.has_marks(attribute)) {
            writer.text(&format!("{} marks", attribute.name))?;
        }
        writer.end_row()
    }

    /// `points` has an item for each attribute.
    pub(super) fn write_row(
        &self,
        writer: &mut Writer<impl Write>,
        device: &str,
        time: jiff::Timestamp,
        points: &[Option<HistoryPoint>],
    ) -> io::Result<()> {
        let local = time.to_zoned(self.zone.clone());
        let format = match self.resolution {
            Resolution::Raw | Resolution::Hour => LOCAL_TIME,
            Resolution::Day => "%Y-%m-%d",
            Resolution::Month => "%Y-%m",
        };
        writer.text(device)?;
        writer.time(local.strftime(format))?;
        for (attribute, point) in self.attributes.iter().zip(points) {
            for statistic in self.statistics(attribute) {
                match point {
                    Some(point) => self.write_cell(writer, *statistic, attribute, point)?,
                    None => writer.text("")?,
                }
            }
        }
        match self.resolution {
            Resolution::Raw => {
                writer.number(offset_hours(&local))?;
                writer.number(time.subsec_microsecond())?;
            }
            Resolution::Hour => writer.number(offset_hours(&local))?,
            Resolution::Day | Resolution::Month => {
                let end = points.iter().flatten().find_map(|point| point.end_time).map_or(time, time::from_message);
                writer.number(end.duration_since(time).as_secs_f64() / 3_600.0)?;
            }
        }
        for (_, point) in self.attributes.iter().zip(points).filter(|(attribute, _)| self.has_marks(attribute)) {
            writer.text(&point.as_ref().map(|point| point.marks.join(" ")).unwrap_or_default())?;
        }
        writer.end_row()
    }

    /// Marks come after all other columns, which keep the positions that they have in earlier releases.
    fn has_marks(&self, attribute: &Attribute) -> bool {
        self.resolution != Resolution::Raw && attribute.summary == Summary::Counter.name()
    }

    fn statistics(&self, attribute: &Attribute) -> &'static [Statistic] {
        let is = |summary: Summary| attribute.summary == summary.name();
        if self.resolution == Resolution::Raw {
            &[Statistic::Value]
        } else if is(Summary::State) || attribute.time {
            &[Statistic::Last, Statistic::Readings]
        } else if is(Summary::Counter) {
            &[Statistic::Consumption, Statistic::Readings]
        } else if is(Summary::Balance) {
            &[Statistic::Change, Statistic::Readings]
        } else if is(Summary::Direction) {
            &[Statistic::Mean, Statistic::Readings]
        } else {
            &[Statistic::Mean, Statistic::Minimum, Statistic::Maximum, Statistic::Readings]
        }
    }

    fn write_cell(
        &self,
        writer: &mut Writer<impl Write>,
        statistic: Statistic,
        attribute: &Attribute,
        point: &HistoryPoint,
    ) -> io::Result<()> {
        match (statistic, &point.value, point.increase) {
            (Statistic::Mean, ..) => writer.number(rounded(point.mean)),
            (Statistic::Minimum, ..) => writer.number(point.minimum),
            (Statistic::Maximum, ..) => writer.number(point.maximum),
            (Statistic::Readings, ..) => writer.number(point.count),
            (Statistic::Consumption | Statistic::Change, _, Some(increase)) => writer.number(rounded(increase)),
            (Statistic::Value | Statistic::Last, Some(value), _) => match value.number() {
                Some(number) if !attribute.time => writer.number(number),
                Some(_) => writer.text(&value::show(attribute, value, &self.zone)),
                None => writer.text(&value::display(Some(value))),
            },
            (Statistic::Consumption | Statistic::Change | Statistic::Value | Statistic::Last, ..) => writer.text(""),
        }
    }
}

impl Statistic {
    /// `activePower mean (kW)`
    fn heading(self, attribute: &Attribute) -> String {
        let name = &attribute.name;
        let heading = match self {
            Self::Value => name.clone(),
            Self::Last => format!("{name} last"),
            Self::Mean => format!("{name} mean"),
            Self::Minimum => format!("{name} min"),
            Self::Maximum => format!("{name} max"),
            Self::Consumption => format!("{name} consumption"),
            Self::Change => format!("{name} change"),
            Self::Readings => return format!("{name} readings"),
        };
        let unit = unit_symbol(&attribute.unit);
        if unit.is_empty() || attribute.time { heading } else { format!("{heading} ({unit})") }
    }
}

fn offset_hours(time: &Zoned) -> f64 {
    f64::from(time.offset().seconds()) / 3_600.0
}

/// To six decimals, which hides the errors of sums.
fn rounded(number: f64) -> f64 {
    (number * 1e6).round() / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_between_two_reports_of_a_slow_sensor_has_a_row() {
        let mut point = HistoryPoint::default();
        point.time.get_or_insert_default().seconds = 0;
        point.begin_time.get_or_insert_default().seconds = 3_600;
        let attribute = Attribute { interval_s: 300, ..Attribute::default() };
        let columns = Columns::new(Resolution::Hour, TimeZone::UTC);
        assert!(columns.time_of(&point, &attribute, 7_200).is_some());
        assert!(columns.time_of(&point, &attribute, 300).is_none());
    }
}
