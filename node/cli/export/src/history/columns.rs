//! The columns of an export, and their cells. Pure.

use std::io::{self, Write};

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, HistoryPoint};
use kvarter_conventions::unit_symbol;
use kvarter_import::sheet::Writer;
use kvarter_import::value;
use kvarter_kit::{quality, time};
use kvarter_model::Summary;

use super::is_use;
use super::span::Resolution;
use super::times::Times;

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

pub(super) struct Columns<'a> {
    times: &'a Times,
    /// Attributes of several kinds share their columns if they mean the same.
    attributes: Vec<Attribute>,
}

impl<'a> Columns<'a> {
    pub(super) fn new(times: &'a Times) -> Self {
        Self { times, attributes: Vec::new() }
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

    /// The time of the row to which a point belongs.
    pub(super) fn time_of(&self, point: &HistoryPoint) -> Timestamp {
        let time = if self.times.resolution == Resolution::Raw { point.time } else { point.begin_time };
        time.map_or(Timestamp::UNIX_EPOCH, time::from_message)
    }

    pub(super) fn write_header(&self, writer: &mut Writer<impl Write>) -> io::Result<()> {
        writer.text("device")?;
        writer.text("time")?;
        for attribute in &self.attributes {
            self.statistics(attribute).iter().try_for_each(|statistic| writer.text(&statistic.heading(attribute)))?;
        }
        self.times.exact_headings().iter().try_for_each(|heading| writer.text(heading))?;
        for attribute in self.attributes.iter().filter(|attribute| self.has_marks(attribute)) {
            writer.text(&format!("{} marks", attribute.name))?;
        }
        writer.text("device_id")?;
        if self.times.resolution == Resolution::Raw {
            self.attributes.iter().try_for_each(|attribute| writer.text(&format!("quality:{}", attribute.name)))?;
        }
        for attribute in self.attributes.iter().filter(|attribute| self.has_stated_use(attribute)) {
            writer.text(&format!("use:{}", attribute.name))?;
            writer.text(&format!("use_since:{}", attribute.name))?;
        }
        writer.end_row()
    }

    /// `points` has an item for each attribute.
    pub(super) fn write_row(
        &self,
        writer: &mut Writer<impl Write>,
        device: &str,
        time: Timestamp,
        points: &[Option<&HistoryPoint>],
    ) -> io::Result<()> {
        writer.text(device)?;
        self.times.write_local(writer, time)?;
        for (attribute, point) in self.attributes.iter().zip(points) {
            for statistic in self.statistics(attribute) {
                match point {
                    Some(point) => self.write_cell(writer, *statistic, attribute, point)?,
                    None => writer.text("")?,
                }
            }
        }
        self.times.write_exact(writer, time)?;
        for (_, point) in self.attributes.iter().zip(points).filter(|(attribute, _)| self.has_marks(attribute)) {
            writer.text(&point.map(|point| point.marks.join(" ")).unwrap_or_default())?;
        }
        // A device's history may include that of a predecessor without an id, so the points say whose row this is.
        writer.text(points.iter().flatten().next().map_or("", |point| &point.device_id))?;
        if self.times.resolution == Resolution::Raw {
            points.iter().try_for_each(|point| writer.text(&point.map(marks).unwrap_or_default()))?;
        }
        for (_, point) in self.attributes.iter().zip(points).filter(|(attribute, _)| self.has_stated_use(attribute)) {
            let stated = point.and_then(|point| point.stated_use);
            let since = stated.and_then(|stated| stated.begin_time).map(time::from_message);
            match stated {
                Some(stated) => writer.number(stated.amount)?,
                None => writer.text("")?,
            }
            writer.text(&since.map(|since| since.to_string()).unwrap_or_default())?;
        }
        writer.end_row()
    }

    /// Marks, the id and qualities come after all other columns, which keep the positions that they have in earlier releases.
    fn has_marks(&self, attribute: &Attribute) -> bool {
        self.times.resolution != Resolution::Raw && is_use(attribute)
    }

    fn has_stated_use(&self, attribute: &Attribute) -> bool {
        self.times.resolution == Resolution::Raw && attribute.summary == Summary::Counter.name()
    }

    fn statistics(&self, attribute: &Attribute) -> &'static [Statistic] {
        let is = |summary: Summary| attribute.summary == summary.name();
        if self.times.resolution == Resolution::Raw {
            &[Statistic::Value]
        } else if is(Summary::State) || attribute.time {
            &[Statistic::Last, Statistic::Readings]
        } else if is_use(attribute) {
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
                Some(_) => writer.text(&value::show(attribute, value, &self.times.zone)),
                None => writer.text(&value::display(Some(value))),
            },
            (Statistic::Consumption | Statistic::Change | Statistic::Value | Statistic::Last, ..) => writer.text(""),
        }
    }
}

impl Statistic {
    fn heading(self, attribute: &Attribute) -> String {
        let word = match self {
            Self::Value => "",
            Self::Last => "last",
            Self::Mean => "mean",
            Self::Minimum => "min",
            Self::Maximum => "max",
            Self::Consumption => "consumption",
            Self::Change => "change",
            Self::Readings => return format!("{} readings", attribute.name),
        };
        heading(attribute, word)
    }
}

/// The cell in `quality:NAME`. Without `after_gap`, an import of the file would count the step to such a point as use.
fn marks(point: &HistoryPoint) -> String {
    match (point.after_gap, quality::of_point(point)) {
        (false, quality) => quality.to_owned(),
        (true, "good") => "after_gap".to_owned(),
        (true, quality) => format!("after_gap {quality}"),
    }
}

/// `activePower mean (kW)`
pub(super) fn heading(attribute: &Attribute, word: &str) -> String {
    let heading = format!("{} {word}", attribute.name).trim_end().to_owned();
    let unit = unit_symbol(&attribute.unit);
    if unit.is_empty() || attribute.time { heading } else { format!("{heading} ({unit})") }
}

/// To six decimals, which hides the errors of sums.
pub(super) fn rounded(number: f64) -> f64 {
    (number * 1e6).round() / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_after_a_gap_is_marked_and_keeps_its_quality() {
        let marked = |after_gap, estimated| marks(&HistoryPoint { after_gap, estimated, ..HistoryPoint::default() });
        assert_eq!(marked(false, false), "good");
        assert_eq!(marked(true, false), "after_gap");
        assert_eq!(marked(true, true), "after_gap estimated");
    }
}
