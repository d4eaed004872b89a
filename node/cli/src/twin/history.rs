//! `kvarter twin history`: what an attribute was, and who has done what meanwhile.
//!
//! One attribute of one device is shown as [`lines`] or as JSON. [`Export`] writes many as CSV or Parquet.

mod lines;

use anyhow::{Context as _, bail, ensure};
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, GetTwinHistoryRequest, HistoryEvent, HistoryPoint, HistoryState, TwinHistory};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::DeviceId;
use kvarter_export::history::{Export, Grouping, NameOrId, Period, Resolution, Span};
use kvarter_import::sheet::Dialect;
use kvarter_kit::output::Output;
use kvarter_kit::progress::{Progress, note};
use kvarter_kit::time;

use super::export::binary_output;
use crate::json::fields;
use crate::query::Query;
use crate::{json, subjects};

/// Lines that people read at once.
const LINES: u32 = 40;
const POINTS: u32 = 500;

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("file").args(["csv", "parquet"])))]
#[command(after_help = "\
Examples:
  kvarter twin history quay/lamp-1 dimmingLevel
  kvarter twin history quay/lamp-1 dimmingLevel --since yesterday
  kvarter twin history quay/lamp-1 dimmingLevel --from 2026-12-20 --to 2026-12-22T18:00:00Z --points 10000 --json
  kvarter twin history dev_3f9a0c41d2b87e65 dimmingLevel --since 30d
  kvarter twin history --kind waste_container fillingLevel --since 7d --csv > levels.csv
  kvarter twin history --kind electricity_meter --from 2026-01-01 --by month --csv --decimal-comma > energy.csv
  kvarter twin history --label use=school totalActiveEnergyImport --from 2025-12-01 --by month --group all --csv
  kvarter twin history --kind heat_meter --since 365d --by hour --parquet > heat.parquet

If there are more values than lines, each line summarizes the time that begins with it, as the kind's `summary` says: \
the mean over time with the smallest and largest value, the increase of a counter, the mean direction, or how long \
each state held. A value counts only until it is stale. Other lines show desired values, commands, and when the device was retired.

A name gives the history of each device that has or had it. An id gives that of one device, under all its names.

--csv writes every value, however many, in a form that `kvarter import readings` reads. The columns `quality:ATTRIBUTE` say \
which values are uncertain or out of range. With --by, it writes whole \
hours, days or months of the city's time zone, and counters as consumption.")]
pub(crate) struct HistoryArguments {
    /// DISTRICT/DEVICE, or the id of a device. In an export, a filter such as --kind can replace it
    device: Option<String>,
    /// Name of the attribute; `kvarter kind get KIND` shows them. In an export several, by default all that is measured or computed
    #[arg(value_name = "ATTRIBUTE")]
    attributes: Vec<String>,
    #[command(flatten)]
    period: Period,
    /// Maximum number of lines or points [default: 40; 500 with --json]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=10_000), conflicts_with = "file")]
    points: Option<u32>,
    /// Write CSV for a spreadsheet: a row for each device and time
    #[arg(long)]
    csv: bool,
    /// Write Parquet for DuckDB or pandas: a row for each device, attribute and time
    #[arg(long, conflicts_with = "decimal_comma")]
    parquet: bool,
    /// What a row of the export covers [default: raw]
    #[arg(long, value_enum, requires = "file")]
    by: Option<Resolution>,
    /// Write the sum and the mean over devices: over `all`, for each `district`, or for each value of `label:NAME`
    #[arg(long, value_name = "GROUP", requires = "by")]
    group: Option<Grouping>,
    #[command(flatten)]
    dialect: Dialect,
    #[command(flatten)]
    query: Query,
}

impl HistoryArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let is_export = self.csv || self.parquet;
        ensure!(!(is_export && output.is_json()), "choose --csv, --parquet or --json");
        let (device, attributes) = self.subjects()?;
        let zone = if output.is_json() { TimeZone::UTC } else { time::city_zone(client).await? };
        let span = self.period.span(zone)?;
        if is_export {
            ensure!(
                device.is_some() == self.query.is_all(),
                "name either one device, as DISTRICT/DEVICE, or a filter such as --kind or --district"
            );
            let resolution = self.by.unwrap_or(Resolution::Raw);
            let export = Export { client, span, resolution, attributes, grouping: self.group };
            let mut progress = Progress::new();
            let show = |done: u32, all: u32| progress.show(format_args!("{done} of {all} devices are read"));
            let remarks = if self.csv {
                export.write_csv(device, &self.query, std::io::stdout(), self.dialect, show).await?
            } else {
                let (table, remarks) =
                    Box::pin(export.write_parquet(device, &self.query, binary_output()?, show)).await?;
                table.finish().await?;
                remarks
            };
            remarks.lines.iter().for_each(note);
            return Ok(());
        }
        match (&device, &attributes[..]) {
            (Some(device), [attribute]) if self.query.is_all() => {
                self.show(client, device, attribute, &span, output).await
            }
            _ => bail!("name one device, as DISTRICT/DEVICE, and one attribute; for more of them, add --csv"),
        }
    }

    /// The device, if the first word is one, and the attributes.
    fn subjects(&self) -> anyhow::Result<(Option<NameOrId>, Vec<String>)> {
        let mut words = self.device.iter().chain(&self.attributes).peekable();
        let device = words.next_if(|word| word.contains('/') || DeviceId::is_meant_by(word));
        let device = device.map(|word| NameOrId::from_typed(word).with_context(|| format!("`{word}` is not a device")));
        let attributes = words.flat_map(|word| word.split(',')).map(str::to_owned);
        Ok((device.transpose()?, attributes.collect()))
    }

    async fn show(
        &self,
        client: &Client,
        device: &NameOrId,
        attribute: &str,
        span: &Span,
        output: Output,
    ) -> anyhow::Result<()> {
        let request = GetTwinHistoryRequest {
            name: device.name(),
            device_id: device.device_id(),
            attribute: attribute.to_owned(),
            begin_time: Some(time::to_message(span.from)),
            end_time: span.until.map(time::to_message),
            points_max: self.points.unwrap_or(if output.is_json() { POINTS } else { LINES }),
            ..GetTwinHistoryRequest::default()
        };
        let mut history = client.twin_history(request).await?;
        let attribute = match (&history.attribute, device) {
            (Some(attribute), _) => attribute.clone(),
            (None, NameOrId::Name(name)) => {
                attribute_of_twin(client, name, attribute, !history.points.is_empty()).await?
            }
            (None, NameOrId::Id(id)) if history.points.is_empty() => {
                bail!("the kind of `{id}` has no attribute `{attribute}`")
            }
            (None, NameOrId::Id(_)) => Attribute::default(),
        };
        if output.is_json() {
            return Ok(output.json(&to_json(&history))?);
        }
        let note = subjects::name_people(history.events.iter_mut().map(|event| &mut event.who), client).await;
        let lines = lines::lines(&history, &attribute, span.zone());
        Ok(lines.into_iter().chain(note).try_for_each(|line| output.line(line))?)
    }
}

/// For an answer without the attribute: the name is mistyped, or a release before 0.3.0 retired the device.
async fn attribute_of_twin(
    client: &Client,
    device: &DeviceName,
    name: &str,
    has_values: bool,
) -> anyhow::Result<Attribute> {
    let kind = match super::kind_of(device, client).await {
        Err(error) if error.is_not_found() && has_values => return Ok(Attribute::default()),
        kind => kind?,
    };
    match kind.attributes.iter().find(|known| known.name == name) {
        Some(attribute) => Ok(attribute.clone()),
        None if has_values => Ok(Attribute::default()),
        None => bail!("a {0} has no attribute `{name}`: see `kvarter kind get {0}`", kind.name),
    }
}

fn to_json(history: &TwinHistory) -> serde_json::Value {
    let state = |state: &HistoryState| fields!(state: duration_s; "value": json::value(state.value.as_ref()));
    let point = |point: &HistoryPoint| {
        let mut shown = fields!(point: minimum, mean, maximum, count, uncertain, estimated, corrected, out_of_range, increase, marks, device_id;
            "time": json::time(point.time.as_ref()),
            "value": json::value(point.value.as_ref()),
            "begin_time": json::time(point.begin_time.as_ref()),
            "end_time": json::time(point.end_time.as_ref()),
            "states": point.states.iter().map(state).collect::<Vec<_>>(),
        );
        json::add_sentences(&mut shown, &point.sentences);
        shown
    };
    let event = |event: &HistoryEvent| {
        fields!(event: event, who, device_id;
            "time": json::time(event.time.as_ref()),
            "value": json::value(event.value.as_ref()),
        )
    };
    fields!(history: events_omitted, out_of_range_count, uncertain_count, stale_after_s, warnings;
        "points": history.points.iter().map(point).collect::<Vec<_>>(),
        "events": history.events.iter().map(event).collect::<Vec<_>>(),
        "first_time": json::time(history.first_time.as_ref()),
        "cut_until_time": json::time(history.cut_until_time.as_ref()),
        "hours_until_time": json::time(history.hours_until_time.as_ref()),
        "sums_until_time": json::time(history.sums_until_time.as_ref()),
        "summary": history.attribute.as_ref().map(|attribute| &attribute.summary),
        "initial": history.initial.as_ref().map(point),
    )
}
