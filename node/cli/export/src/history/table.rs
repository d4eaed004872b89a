//! History as a Parquet table. Unlike in CSV, a row has one attribute, so the columns are the same for all kinds.

use kvarter_api::HistoryStream;
use kvarter_api::v1::{Attribute, DeviceHistory, GroupHistory, HistoryOutline, HistoryPoint};
use kvarter_conventions::{district_of, short, unit_symbol};
use kvarter_kit::quality;
use kvarter_model::Summary;

use super::remarks::Totals;
use crate::parquet::ColumnType::{Integer, Number, Text, Time};
use crate::parquet::{Cell, ColumnType, ParquetTable};

type Columns = &'static [(&'static str, ColumnType)];

const OF_SERIES: Columns =
    &[("device_id", Text), ("device", Text), ("district", Text), ("kind", Text), ("attribute", Text), ("unit", Text)];
const OF_READINGS: Columns = &[("time", Time), ("value", Number), ("text", Text), ("quality", Text)];
const OF_PERIODS: Columns = &[
    ("begin_time", Time),
    ("end_time", Time),
    ("amount", Number),
    ("mean", Number),
    ("minimum", Number),
    ("maximum", Number),
    ("last_value", Number),
    ("last_text", Text),
    ("reading_count", Integer),
    ("marks", Text),
];
const OF_GROUPS: Columns = &[
    ("group_name", Text),
    ("attribute", Text),
    ("unit", Text),
    ("begin_time", Time),
    ("end_time", Time),
    ("sum", Number),
    ("mean", Number),
    ("minimum", Number),
    ("maximum", Number),
    ("device_count", Integer),
    ("group_size", Integer),
    ("marks", Text),
];

/// What a row is about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowSubject {
    Reading,
    Period,
    Group,
}

impl RowSubject {
    pub(super) fn columns(self) -> Vec<(&'static str, ColumnType)> {
        match self {
            Self::Reading => [OF_SERIES, OF_READINGS].concat(),
            Self::Period => [OF_SERIES, OF_PERIODS].concat(),
            Self::Group => OF_GROUPS.to_vec(),
        }
    }

    pub(super) async fn write<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>>(
        self,
        table: &mut ParquetTable<Sink>,
        outline: &HistoryOutline,
        stream: &mut HistoryStream,
        totals: &mut Totals,
        mut progress: impl FnMut(u32),
    ) -> anyhow::Result<()> {
        while let Some(message) = stream.next().await? {
            progress(message.read_count);
            for device in message.devices {
                let kind = outline.kinds.iter().find(|kind| kind.name == device.kind);
                let rows = self.add_device(table, &device, kind.map_or(&[], |kind| &kind.attributes));
                totals.add_device(device, rows);
            }
            for group in message.groups {
                let rows = add_group(table, &group, outline);
                totals.add_group(group, rows);
            }
            table.send_full_group().await?;
        }
        Ok(())
    }

    /// Returns the number of rows.
    fn add_device<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>>(
        self,
        table: &mut ParquetTable<Sink>,
        device: &DeviceHistory,
        attributes: &[Attribute],
    ) -> usize {
        let name = short(&device.name);
        let district = district_of(&device.name).unwrap_or_default();
        for (attribute, history) in attributes.iter().zip(&device.attributes) {
            let series =
                [&device.device_id, &name, district, &device.kind, &attribute.name, unit_of(attribute)].map(Cell::text);
            let summary = Summary::named(&attribute.summary).unwrap_or(Summary::State);
            for point in &history.points {
                if self == Self::Reading {
                    let [value, text] = value_cells(point);
                    let reading = [Cell::time(point.time), value, text, Cell::text(quality::of_point(point))];
                    table.add_row(series.into_iter().chain(reading));
                } else {
                    table.add_row(series.into_iter().chain(period_cells(point, summary, &point.marks.join(" "))));
                }
            }
        }
        device.attributes.iter().map(|history| history.points.len()).sum()
    }
}

fn value_cells(point: &HistoryPoint) -> [Cell<'_>; 2] {
    let value = point.value.as_ref();
    [Cell::Number(value.and_then(|it| it.number())), Cell::Text(value.and_then(|it| it.text()))]
}

fn period_cells<'a>(point: &'a HistoryPoint, summary: Summary, marks: &'a str) -> [Cell<'a>; 10] {
    let [mean, minimum, maximum] = summary.statistics([point.mean, point.minimum, point.maximum]).map(Cell::Number);
    let [value, text] = value_cells(point);
    let [begin, end] = [point.begin_time, point.end_time].map(Cell::time);
    let count = Cell::Integer(point.count.try_into().ok());
    [begin, end, Cell::Number(point.increase), mean, minimum, maximum, value, text, count, Cell::text(marks)]
}

/// Returns the number of rows.
fn add_group<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>>(
    table: &mut ParquetTable<Sink>,
    group: &GroupHistory,
    outline: &HistoryOutline,
) -> usize {
    for series in &group.attributes {
        let attribute = outline.kinds.iter().flat_map(|kind| &kind.attributes).find(|it| it.name == series.attribute);
        for point in &series.points {
            let names = [group.name.as_str(), &series.attribute, attribute.map_or("", unit_of)].map(Cell::text);
            let times = [point.begin_time, point.end_time].map(Cell::time);
            let figures = [point.sum, point.mean, point.minimum, point.maximum];
            let figures = figures.map(|figure| Cell::Number((point.device_count > 0).then_some(figure)));
            let counts = [point.device_count, group.device_count].map(|count| Cell::Integer(Some(count.into())));
            let marks = point.marks.join(" ");
            table.add_row(names.into_iter().chain(times).chain(figures).chain(counts).chain([Cell::text(&marks)]));
        }
    }
    group.attributes.iter().map(|series| series.points.len()).sum()
}

fn unit_of(attribute: &Attribute) -> &str {
    unit_symbol(&attribute.unit)
}
