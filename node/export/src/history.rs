//! Writes the history of devices as CSV: device after device, each in the order of time.
//!
//! Memory holds a page of each attribute of a few devices, however long the span is.

mod columns;
mod span;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::io::Write;
use std::time::Duration;

use anyhow::{bail, ensure};
use futures::future::try_join_all;
use jiff::Timestamp;
use kvarter_api::v1::{Attribute, HistoryPoint, Kind, KindClass};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::counter::Mark;
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_kit::history_pages::{HISTORY_SEARCHES_MAX, HistoryPages};
use kvarter_kit::{counted, time};

use self::columns::Columns;
pub use self::span::{Period, Resolution, Span, read_time};
use crate::drills::is_exported;
use crate::query::{Query, kind_of, matches};

/// Devices that a warning names.
const NAMED_MAX: usize = 10;

pub struct Export<'a> {
    pub client: &'a Client,
    pub span: Span,
    pub resolution: Resolution,
    /// Empty: those that devices measure.
    pub attributes: Vec<String>,
    pub dialect: Dialect,
}

/// What the file cannot say.
pub struct Remarks {
    /// For people, with the gaps.
    pub lines: Vec<String>,
    /// Why values may be missing. Empty: the file has all that the cluster keeps.
    pub gaps: BTreeSet<String>,
}

/// The error for a device that is unknown, retired, or hidden by the caller's roles.
#[derive(Debug)]
pub(crate) struct NotRegistered(pub(crate) DeviceName);

impl fmt::Display for NotRegistered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let device = self.0.short();
        write!(f, "`{device}` is not registered: see `kvarter twin list`; for a retired device, name the attributes")
    }
}

/// The devices of an export, and the attributes to write of each kind.
#[derive(Default)]
struct Selection {
    devices: Vec<Exported>,
    attributes: BTreeMap<String, Vec<Attribute>>,
}

struct Exported {
    name: DeviceName,
    kind: String,
    /// How often it is expected to report; zero: unknown.
    interval_s: u32,
}

/// One attribute of one device.
struct Series<'a> {
    attribute: &'a Attribute,
    device_interval_s: u32,
    /// Its index in the [`Columns`].
    column: usize,
    pages: HistoryPages<'a>,
    /// Empty only at the end.
    points: VecDeque<(Timestamp, HistoryPoint)>,
    totals: Totals,
}

#[derive(Default)]
struct Totals {
    rows: usize,
    out_of_range: u64,
    uncertain: u64,
    marks: BTreeSet<String>,
    retention_days: u64,
    /// The earliest begin of history among the devices' shards.
    history_begin: Option<Timestamp>,
    sums_until: Option<Timestamp>,
    warnings: BTreeSet<String>,
}

impl Export<'_> {
    /// Writes `device`, or else those of `query`. `progress` gets how many devices are written, and of how many.
    pub async fn write(
        self,
        device: Option<DeviceName>,
        query: &Query,
        output: impl Write,
        mut progress: impl FnMut(usize, usize),
    ) -> anyhow::Result<Remarks> {
        let selection = match device {
            Some(device) => self.select_one(device).await?,
            None => self.select_matching(query).await?,
        };
        let borders = self.span.borders(self.resolution)?;
        let mut columns = Columns::new(self.resolution, self.span.zone().clone());
        let mut indexed: BTreeMap<&str, Vec<(usize, &Attribute)>> = BTreeMap::new();
        for (kind, attributes) in &selection.attributes {
            indexed.insert(kind, attributes.iter().map(|attribute| (columns.add(attribute), attribute)).collect());
        }
        let mut writer = Writer::new(output, self.dialect)?;
        columns.write_header(&mut writer)?;
        let mut totals = Totals::default();
        let mut silent = Vec::new();
        for (index, devices) in selection.devices.chunks(HISTORY_SEARCHES_MAX).enumerate() {
            progress(index * HISTORY_SEARCHES_MAX, selection.devices.len());
            let opened = devices.iter().map(|device| self.open(device, &indexed[&*device.kind], &borders, &columns));
            for (device, series) in devices.iter().zip(try_join_all(opened).await?) {
                let written = write_device(&mut writer, &columns, &device.name.short(), series).await?;
                if written.rows == 0 {
                    silent.push(device.name.short());
                }
                totals.add(written);
            }
        }
        writer.finish()?;
        let mut lines = self.report(&totals, selection.devices.len() - silent.len(), borders[0]);
        if !silent.is_empty() {
            let named = silent[..silent.len().min(NAMED_MAX)].join(", ");
            let more = if silent.len() > NAMED_MAX { ", …" } else { "" };
            let count = counted(silent.len(), "device");
            lines.push(format!("warning: {count} without readings in this span: {named}{more}"));
        }
        Ok(Remarks { lines, gaps: totals.warnings })
    }

    /// The device may be retired. History then knows its attributes, but only by their names.
    async fn select_one(&self, device: DeviceName) -> anyhow::Result<Selection> {
        let mut interval_s = 0;
        let kind = match kind_of(&device, self.client).await {
            Err(error) if error.is_not_found() => {
                if self.attributes.is_empty() {
                    return Err(anyhow::Error::msg(NotRegistered(device)));
                }
                let mut kind = Kind::default();
                for name in &self.attributes {
                    let until = self.span.from + jiff::SignedDuration::from_secs(1);
                    let page = HistoryPages::raw(self.client, &device, name, self.span.from, until).next().await?;
                    kind.attributes.extend(page.and_then(|page| page.attribute));
                }
                if kind.attributes.is_empty() { return Err(error.into()) } else { kind }
            }
            Err(error) => return Err(error.into()),
            Ok(kind) => {
                let twin = self.client.twins_named(std::slice::from_ref(&device), Duration::ZERO).await?.pop();
                interval_s = twin.and_then(|twin| twin.reporting).map_or(0, |reporting| reporting.interval_s);
                kind
            }
        };
        self.select(vec![Exported { name: device, kind: kind.name.clone(), interval_s }], &[kind])
    }

    async fn select_matching(&self, query: &Query) -> anyhow::Result<Selection> {
        let mut selection = query.selection(self.client).await?;
        if selection.kind.is_none() {
            selection.class = KindClass::Device;
        }
        let mut pages = self.client.twins(selection.clone());
        let mut devices = Vec::new();
        let mut has_matches = false;
        while let Some(mut page) = pages.next().await? {
            has_matches |= !page.is_empty();
            page.retain(|twin| is_exported(twin, &selection));
            for twin in page {
                let Some(device) = twin.device else { continue };
                let interval_s = twin.reporting.map_or(0, |reporting| reporting.interval_s);
                devices.push(Exported { name: device.name.parse()?, kind: device.kind, interval_s });
            }
        }
        ensure!(has_matches, matches::none_text(&selection, self.client).await);
        ensure!(!devices.is_empty(), "only devices of drills match: name their district, or the label drill=true");
        self.select(devices, &self.client.kinds().await?)
    }

    /// Leaves out the devices that have none of the attributes.
    fn select(&self, devices: Vec<Exported>, kinds: &[Kind]) -> anyhow::Result<Selection> {
        let used: BTreeSet<&str> = devices.iter().map(|device| device.kind.as_str()).collect();
        let mut selection = Selection::default();
        for kind in kinds.iter().filter(|kind| used.contains(kind.name.as_str())) {
            let attributes = self.attributes_of(kind)?;
            if !attributes.is_empty() {
                selection.attributes.insert(kind.name.clone(), attributes);
            }
        }
        let is_found = |name: &&String| selection.attributes.values().flatten().any(|known| known.name == **name);
        if let Some(missing) = self.attributes.iter().find(|name| !is_found(name)) {
            bail!("none of these devices has an attribute `{missing}`: see `kvarter kind get KIND`");
        }
        ensure!(!selection.attributes.is_empty(), "these devices measure nothing: name the attributes to write");
        selection.devices = devices;
        selection.devices.retain(|device| selection.attributes.contains_key(&device.kind));
        Ok(selection)
    }

    /// Each has the `summary` that history uses.
    fn attributes_of(&self, kind: &Kind) -> anyhow::Result<Vec<Attribute>> {
        let mut attributes = kind.attributes.clone();
        for (attribute, known) in
            attributes.iter_mut().zip(kvarter_records::conversion::kind_from_public(kind)?.attributes)
        {
            known.summary().name().clone_into(&mut attribute.summary);
        }
        if self.attributes.is_empty() {
            attributes.retain(|attribute| !attribute.derived && !attribute.property);
        } else {
            let index = |attribute: &Attribute| self.attributes.iter().position(|name| *name == attribute.name);
            attributes.retain(|attribute| index(attribute).is_some());
            attributes.sort_by_key(index);
        }
        Ok(attributes)
    }

    /// Reads the first points of each attribute.
    async fn open<'a>(
        &'a self,
        device: &Exported,
        attributes: &[(usize, &'a Attribute)],
        borders: &'a [Timestamp],
        columns: &Columns,
    ) -> anyhow::Result<Vec<Series<'a>>> {
        let mut all = Vec::new();
        for &(column, attribute) in attributes {
            let pages = match self.resolution {
                Resolution::Raw => {
                    HistoryPages::raw(self.client, &device.name, &attribute.name, borders[0], borders[1])
                }
                _ => HistoryPages::periods(self.client, &device.name, &attribute.name, borders),
            };
            let mut series = Series {
                attribute,
                device_interval_s: device.interval_s,
                column,
                pages,
                points: VecDeque::new(),
                totals: Totals::default(),
            };
            series.fill(columns).await?;
            all.push(series);
        }
        Ok(all)
    }

    fn report(&self, totals: &Totals, devices: usize, from: Timestamp) -> Vec<String> {
        let Totals { rows, out_of_range, uncertain, marks, retention_days, history_begin, sums_until, warnings } =
            totals;
        let begin = time::show(from, self.span.zone());
        let mut lines = vec![format!("{} of {}, from {begin}", counted(*rows, "row"), counted(devices, "device"))];
        for mark in Mark::ALL.into_iter().filter(|mark| marks.contains(mark.name())) {
            lines.push(format!("in rows with the mark `{}`, {}", mark.name(), mark.meaning()));
        }
        if *uncertain > 0 {
            lines.push(format!("{uncertain} values are uncertain and count in no summary; --by raw has them"));
        }
        if *out_of_range > 0 {
            lines.push(format!("{out_of_range} values are out of range and count in no summary; --by raw has them"));
        }
        if self.span.now.timestamp().duration_since(from).as_hours().unsigned_abs() > retention_days * 24 {
            lines.push(match history_begin.filter(|first| *first > from) {
                Some(first) => format!("history begins at {}", time::show(first, self.span.zone())),
                None => format!("nodes keep values for {retention_days} days after they were stored (`history.days`)"),
            });
        }
        if let Some(until) = sums_until {
            let until = time::show(*until, self.span.zone());
            lines.push(format!("up to {until}, only sums by day remain: hours, minima and maxima are not exact"));
        }
        lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
        lines
    }
}

/// Values of the same time share a row.
async fn write_device(
    writer: &mut Writer<impl Write>,
    columns: &Columns,
    device: &str,
    mut all: Vec<Series<'_>>,
) -> anyhow::Result<Totals> {
    let mut totals = Totals::default();
    while let Some(time) = all.iter().filter_map(Series::next_time).min() {
        let mut points = vec![None; columns.attribute_count()];
        for series in all.iter_mut().filter(|series| series.next_time() == Some(time)) {
            points[series.column] = series.points.pop_front().map(|(_, point)| point);
            series.fill(columns).await?;
        }
        columns.write_row(writer, device, time, &points)?;
        totals.rows += 1;
    }
    all.into_iter().for_each(|series| totals.add(series.totals));
    Ok(totals)
}

impl Series<'_> {
    fn next_time(&self) -> Option<Timestamp> {
        self.points.front().map(|(time, _)| *time)
    }

    async fn fill(&mut self, columns: &Columns) -> anyhow::Result<()> {
        while self.points.is_empty()
            && let Some(page) = self.pages.next().await?
        {
            self.totals.marks.extend(page.points.iter().flat_map(|point| point.marks.clone()));
            let timed = |point| Some((columns.time_of(&point, self.attribute, self.device_interval_s)?, point));
            self.points = page.points.into_iter().filter_map(timed).collect();
            self.totals.out_of_range += page.out_of_range_count;
            self.totals.uncertain += page.uncertain_count;
            self.totals.retention_days = page.retention_days;
            self.totals.history_begin = page.first_time.map(time::from_message);
            self.totals.sums_until = self.totals.sums_until.max(page.sums_until_time.map(time::from_message));
            self.totals.warnings.extend(page.warnings);
        }
        Ok(())
    }
}

impl Totals {
    fn add(&mut self, other: Self) {
        self.rows += other.rows;
        self.out_of_range += other.out_of_range;
        self.uncertain += other.uncertain;
        self.marks.extend(other.marks);
        self.retention_days = self.retention_days.max(other.retention_days);
        self.history_begin = self.history_begin.into_iter().chain(other.history_begin).min();
        self.sums_until = self.sums_until.max(other.sums_until);
        self.warnings.extend(other.warnings);
    }
}
