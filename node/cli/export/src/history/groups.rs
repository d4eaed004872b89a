//! An export with a row for each group of devices and period.

use std::io::{self, Write};
use std::str::FromStr;

use jiff::Timestamp;
use kvarter_api::HistoryStream;
use kvarter_api::v1::{Attribute, GroupHistory, GroupPoint, HistoryGrouping, HistoryOutline, ReadHistoryRequest};
use kvarter_import::sheet::Writer;
use kvarter_kit::time;

use super::columns::{heading, rounded};
use super::is_use;
use super::remarks::Totals;
use super::times::Times;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grouping {
    All,
    District,
    Label(String),
}

impl FromStr for Grouping {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match (text.to_lowercase().as_str(), text.split_once([':', '='])) {
            ("all", _) => Ok(Self::All),
            ("district", _) => Ok(Self::District),
            (_, Some(("label", name))) if !name.is_empty() => Ok(Self::Label(name.to_owned())),
            _ => Err("write `all`, `district`, or `label:NAME`, such as label:street"),
        }
    }
}

impl Grouping {
    pub(super) fn add_to(&self, request: &mut ReadHistoryRequest) {
        match self {
            Self::All => request.set_group_by(HistoryGrouping::Selection),
            Self::District => request.set_group_by(HistoryGrouping::District),
            Self::Label(name) => {
                request.set_group_by(HistoryGrouping::Label);
                request.group_label.clone_from(name);
            }
        }
    }

    pub(super) async fn write(
        &self,
        writer: &mut Writer<impl Write>,
        outline: &HistoryOutline,
        stream: &mut HistoryStream,
        times: &Times,
        totals: &mut Totals,
        mut progress: impl FnMut(u32),
    ) -> anyhow::Result<()> {
        let mut attributes: Vec<&Attribute> = Vec::new();
        for attribute in outline.kinds.iter().flat_map(|kind| &kind.attributes) {
            if attributes.iter().all(|known| known.name != attribute.name) {
                attributes.push(attribute);
            }
        }
        self.write_header(writer, &attributes, times)?;
        while let Some(message) = stream.next().await? {
            progress(message.read_count);
            for mut group in message.groups {
                if *self == Self::All {
                    "all".clone_into(&mut group.name);
                }
                let rows = write_group(writer, &attributes, &group, times)?;
                totals.add_group(group, rows);
            }
        }
        Ok(())
    }

    fn write_header(
        &self,
        writer: &mut Writer<impl Write>,
        attributes: &[&Attribute],
        times: &Times,
    ) -> io::Result<()> {
        writer.text(match self {
            Self::All => "group",
            Self::District => "district",
            Self::Label(name) => name,
        })?;
        writer.text("time")?;
        for attribute in attributes {
            ["sum", "mean", "min", "max"].into_iter().try_for_each(|word| writer.text(&heading(attribute, word)))?;
            writer.text(&format!("{} devices", attribute.name))?;
            if is_use(attribute) {
                writer.text(&format!("{} marks", attribute.name))?;
            }
        }
        times.exact_headings().iter().try_for_each(|heading| writer.text(heading))?;
        writer.text("devices")?;
        writer.end_row()
    }
}

/// Returns the number of rows.
fn write_group(
    writer: &mut Writer<impl Write>,
    attributes: &[&Attribute],
    group: &GroupHistory,
    times: &Times,
) -> io::Result<usize> {
    let begin = |point: &GroupPoint| point.begin_time.map_or(Timestamp::UNIX_EPOCH, time::from_message);
    let mut series: Vec<_> = group.attributes.iter().map(|attribute| attribute.points.iter().peekable()).collect();
    let mut rows = 0;
    while let Some(time) = series.iter_mut().filter_map(|rest| Some(begin(rest.peek()?))).min() {
        writer.text(&group.name)?;
        times.write_local(writer, time)?;
        for (attribute, rest) in attributes.iter().zip(&mut series) {
            let point = rest.next_if(|point| begin(point) == time).cloned().unwrap_or_default();
            for number in [point.sum, point.mean, point.minimum, point.maximum] {
                if point.device_count == 0 { writer.text("") } else { writer.number(rounded(number)) }?;
            }
            writer.number(point.device_count)?;
            if is_use(attribute) {
                writer.text(&point.marks.join(" "))?;
            }
        }
        times.write_exact(writer, time)?;
        writer.number(group.device_count)?;
        writer.end_row()?;
        rows += 1;
    }
    Ok(rows)
}
