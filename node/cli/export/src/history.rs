//! Writes the history of devices as CSV or Parquet: device after device, each in the order of time, or their sums by group.
//!
//! A node reads them in one pass and streams them, so memory holds one message, however long the span is.

mod columns;
mod groups;
mod remarks;
mod span;
mod table;
mod times;

use std::collections::BTreeMap;
use std::fmt;
use std::io::Write;

use anyhow::{bail, ensure};
use kvarter_api::v1::{Attribute, DeviceHistory, HistoryOutline, KindClass, ReadHistoryRequest};
use kvarter_api::{Client, DeviceName, HistoryStream, TwinSelection};
use kvarter_conventions::{DeviceId, short};
use kvarter_import::sheet::{Dialect, Writer};
use kvarter_kit::time;
use kvarter_model::Summary;

use self::columns::Columns;
pub use self::groups::Grouping;
use self::remarks::Totals;
pub use self::remarks::{Remarks, cut_warning};
pub use self::span::{Period, Resolution, Span, read_time};
use self::table::RowSubject;
use self::times::Times;
use crate::mistake::Mistake;
use crate::parquet::ParquetTable;
use crate::query::{Query, matches};

pub struct Export<'a> {
    pub client: &'a Client,
    pub span: Span,
    pub resolution: Resolution,
    /// Empty: those that devices measure.
    pub attributes: Vec<String>,
    /// `None`: each device has its own rows.
    pub grouping: Option<Grouping>,
}

/// One device by its id, or all devices that have had one name.
#[derive(Clone, Debug)]
pub enum NameOrId {
    Name(DeviceName),
    Id(DeviceId),
}

impl NameOrId {
    /// Reads `DISTRICT/DEVICE` or an id.
    pub fn from_typed(text: &str) -> anyhow::Result<Self> {
        Ok(if DeviceId::is_meant_by(text) {
            Self::Id(text.parse()?)
        } else {
            Self::Name(DeviceName::from_typed(text)?)
        })
    }

    /// The field `name` of a request, which is empty for an id.
    pub fn name(&self) -> String {
        if let Self::Name(name) = self { name.to_string() } else { String::new() }
    }

    /// The field `device_id` of a request, which is empty for a name.
    pub fn device_id(&self) -> String {
        if let Self::Id(id) = self { id.to_string() } else { String::new() }
    }
}

/// The error for a name that is unknown, or hidden by the caller's roles.
#[derive(Debug)]
pub(crate) struct NotRegistered(pub(crate) DeviceName);

impl fmt::Display for NotRegistered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` is not registered: see `kvarter twin list`", self.0.short())
    }
}

impl Export<'_> {
    /// Writes `device`, or else those of `query`. `progress` gets how many devices are read, and of how many.
    pub async fn write_csv(
        self,
        device: Option<NameOrId>,
        query: &Query,
        output: impl Write,
        dialect: Dialect,
        mut progress: impl FnMut(u32, u32),
    ) -> anyhow::Result<Remarks> {
        let (outline, mut stream) = self.open(device, query).await?;
        let times = Times::new(self.resolution, self.span.zone().clone(), &outline);
        let mut writer = Writer::new(output, dialect)?;
        let mut totals = Totals::default();
        let progress = |read_count| progress(read_count, outline.device_count);
        match &self.grouping {
            Some(grouping) => grouping.write(&mut writer, &outline, &mut stream, &times, &mut totals, progress).await?,
            None => write_devices(&mut writer, &outline, &mut stream, &times, &mut totals, progress).await?,
        }
        writer.finish()?;
        Ok(self.remarks(totals, &outline))
    }

    /// Like [`Self::write_csv`], but the caller finishes the file, unless the remarks make it give up.
    pub async fn write_parquet<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>>(
        self,
        device: Option<NameOrId>,
        query: &Query,
        sink: Sink,
        mut progress: impl FnMut(u32, u32),
    ) -> anyhow::Result<(ParquetTable<Sink>, Remarks)> {
        let (outline, mut stream) = self.open(device, query).await?;
        let subject = match (&self.grouping, self.resolution) {
            (Some(_), _) => RowSubject::Group,
            (None, Resolution::Raw) => RowSubject::Reading,
            (None, _) => RowSubject::Period,
        };
        let mut table = ParquetTable::new(&subject.columns(), sink)?;
        let mut totals = Totals::default();
        let progress = |read_count| progress(read_count, outline.device_count);
        subject.write(&mut table, &outline, &mut stream, &mut totals, progress).await?;
        Ok((table, self.remarks(totals, &outline)))
    }

    fn remarks(&self, totals: Totals, outline: &HistoryOutline) -> Remarks {
        let begin = time::from_message(outline.border_times.first().copied().unwrap_or_default());
        let subject = if self.grouping.is_some() { "group" } else { "device" };
        totals.into_remarks(&self.span, begin, subject, self.resolution == Resolution::Raw)
    }

    async fn open(&self, device: Option<NameOrId>, query: &Query) -> anyhow::Result<(HistoryOutline, HistoryStream)> {
        let mut request =
            ReadHistoryRequest { attributes: self.attributes.clone(), ..self.span.request(self.resolution) };
        if let Some(grouping) = &self.grouping {
            ensure!(self.resolution != Resolution::Raw, "groups need periods: add --by hour, day or month");
            grouping.add_to(&mut request);
        }
        let mut selection = TwinSelection::default();
        if let Some(device) = &device {
            request.name = device.name();
            request.device_id = device.device_id();
        } else {
            selection = query.selection(self.client).await?;
            request.parent = selection.district.clone().map_or_else(|| "districts/-".to_owned(), String::from);
            request.kind = selection.kind.clone().unwrap_or_default();
            request.filter = Some(selection.filter.clone());
        }
        let (outline, stream) = match (self.client.read_history(request).await, device) {
            (Err(error), Some(NameOrId::Name(device))) if error.is_not_found() && self.attributes.is_empty() => {
                return Err(anyhow::Error::msg(NotRegistered(device)));
            }
            (opened, _) => opened?,
        };
        if outline.kinds.is_empty() {
            ensure!(
                outline.drill_device_count == 0,
                "only devices of drills match: name their district, or the label drill=true"
            );
            if selection.kind.is_none() {
                selection.class = KindClass::Device;
            }
            bail!(matches::none(&selection, self.client).await);
        }
        self.check(&outline)?;
        Ok((outline, stream))
    }

    fn check(&self, outline: &HistoryOutline) -> anyhow::Result<()> {
        let attributes = || outline.kinds.iter().flat_map(|kind| &kind.attributes);
        if let Some(missing) = self.attributes.iter().find(|name| attributes().all(|known| known.name != **name)) {
            let what = if self.grouping.is_some() { "a number to add up called" } else { "an attribute" };
            let cause = format!("none of these devices has {what} `{missing}`");
            bail!(Mistake { cause, advice: Some("see `kvarter kind get KIND`") });
        }
        ensure!(attributes().next().is_some(), "these devices measure nothing: name the attributes to write");
        Ok(())
    }
}

async fn write_devices(
    writer: &mut Writer<impl Write>,
    outline: &HistoryOutline,
    stream: &mut HistoryStream,
    times: &Times,
    totals: &mut Totals,
    mut progress: impl FnMut(u32),
) -> anyhow::Result<()> {
    let mut columns = Columns::new(times);
    let mut indexes: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for kind in &outline.kinds {
        indexes.insert(&kind.name, kind.attributes.iter().map(|attribute| columns.add(attribute)).collect());
    }
    columns.write_header(writer)?;
    while let Some(message) = stream.next().await? {
        progress(message.read_count);
        for device in message.devices {
            let name = short(&device.name);
            let indexes = indexes.get(device.kind.as_str()).map_or(&[][..], Vec::as_slice);
            let rows = write_device(writer, &columns, &name, &device, indexes)?;
            totals.add_device(device, rows);
        }
    }
    Ok(())
}

/// Values of the same time share a row. `indexes` has that of each attribute in the `columns`. Returns the number of rows.
fn write_device(
    writer: &mut Writer<impl Write>,
    columns: &Columns<'_>,
    name: &str,
    device: &DeviceHistory,
    indexes: &[usize],
) -> anyhow::Result<usize> {
    let mut series: Vec<_> = device.attributes.iter().map(|history| history.points.iter().peekable()).collect();
    let mut points = vec![None; columns.attribute_count()];
    let mut rows = 0;
    while let Some(time) = series.iter_mut().filter_map(|rest| Some(columns.time_of(rest.peek()?))).min() {
        for (rest, index) in series.iter_mut().zip(indexes) {
            points[*index] = rest.next_if(|point| columns.time_of(point) == time);
        }
        columns.write_row(writer, name, time, &points)?;
        rows += 1;
    }
    Ok(rows)
}

/// Whether the periods of `attribute` have an amount that is used: it is a counter, or a formula's sum of use.
pub(crate) fn is_use(attribute: &Attribute) -> bool {
    [Summary::Counter.name(), Summary::Amount.name()].contains(&attribute.summary.as_str())
}
