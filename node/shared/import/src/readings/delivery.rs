//! Stores a file that a supplier has delivered to a connector.
//!
//! Nobody watches a delivery, so it differs from an import in two ways. Its values may replace those that history has.
//! And a problem with one meter only leaves that meter out, with a remark, instead of refusing the file.
//!
//! Devices are compared with history and sent in groups, so that a large file needs few calls and little more memory.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::Context as _;
use jiff::{Timestamp, ZonedDateTime};
use kvarter_api::v1::{ExtendImportRequest, HistoryPoint, ListImportsRequest, ReadHistoryRequest, TwinHistory};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::failure::explained;
use kvarter_kit::{counted, listed};
use kvarter_records::conversion::timestamp;

use super::corrections::{Changes, Sender, Stay};
use super::exchanges::{self, Counts};
use super::known::Known;
use super::plausibility::{self, Oddity};
use super::report::Report;
use super::series::Series;
use super::table::Table;
use super::{ALL_DISTRICTS, Devices, ReadingsOptions, upload};

/// The number of devices whose history one call reads.
const GROUP_DEVICES: usize = 1_000;
/// The number of devices that a remark names.
const NAMED_DEVICES: usize = 5;
/// Begins the remarks that only say how a file was read. The page shows them apart from the warnings.
const NOTE_PREFIX: &str = "note: ";
/// The id under which a dry run is compared with history. No import has it.
const DRY_RUN_ID: &str = "dry run";

const UNFINISHED_REMARK: &str = "the last line has no line break, so check that the file was not cut off";

/// A file that has been read and checked.
pub struct DeliveredFile {
    table: Table,
    /// How the file is read, for people.
    description: String,
    rules: ComparisonRules,
}

/// The times of the first and the last value in each series of a file, by device and attribute.
#[derive(Default)]
pub struct SeriesSpans(BTreeMap<(DeviceName, String), RangeInclusive<i64>>);

#[derive(Default)]
struct ComparisonRules {
    counts: Option<Counts>,
    /// What the file has without its last line. `None` if that line is finished.
    finished_lines: Option<SeriesSpans>,
    /// The deliveries whose values the file must not replace.
    newer_ids: BTreeSet<String>,
}

/// Who has delivered a file, and what it is called.
pub struct DeliveryOrigin<'a> {
    /// `DISTRICT/NAME`
    pub connector: &'a str,
    /// The id of its import.
    pub id: &'a str,
    pub title: &'a str,
}

/// What a delivery has done. Its numbers count the values of the file.
#[derive(Debug, Default)]
pub struct FileDeliveryReport {
    pub devices: usize,
    pub first: Timestamp,
    pub last: Timestamp,
    pub new: usize,
    /// Values that have replaced those in history.
    pub corrected: usize,
    /// Values that history had already.
    pub known: usize,
    /// Values that could not replace what history has for their time.
    pub stayed: usize,
    /// Some of those state use that cannot be reconciled with history.
    pub is_partly_refused: bool,
    /// The delivery was undone earlier, so nothing is stored.
    pub is_undone: bool,
    /// Sentences about what was left out or has stayed, and warnings. Notes on how the file was read come last.
    pub remarks: Vec<String>,
}

/// Compares the series of a file with history, and sums up the results.
struct Comparer<'a> {
    devices: &'a Devices,
    id: &'a str,
    rules: ComparisonRules,
    zone: jiff::tz::TimeZone,
    report: FileDeliveryReport,
    /// For each reason why values have stayed: how many they are, and the short names of their devices.
    stayed: BTreeMap<Stay, (usize, BTreeSet<String>)>,
    /// The short names of the devices that have each oddity.
    oddities: BTreeMap<Oddity, BTreeSet<String>>,
    warnings: BTreeSet<String>,
}

impl DeliveredFile {
    /// Reads the whole file, which blocks. An error is the reason to refuse it. `now` is in the town's time zone.
    pub fn read(
        file: &Path,
        options: &ReadingsOptions,
        devices: &Devices,
        now: &ZonedDateTime,
    ) -> anyhow::Result<Self> {
        let options = &ReadingsOptions { is_delivery: true, ..options.clone() };
        let sheet = options.open(file)?;
        let report = Report::new(&sheet, Table::read(&sheet, options, devices, now)?, true);
        let mut description = String::new();
        report.describe_file(&mut description)?;
        let mut table = report.table;
        // A device that is renamed meanwhile must not pass its readings on to the next bearer of its name.
        table.series.iter_mut().for_each(|series| series.is_given_by_name = false);
        let rules = ComparisonRules { counts: options.counts, ..ComparisonRules::default() };
        let mut delivered = Self { table, description, rules };
        delivered.remove("they are retired", |series| devices.is_retired(series));
        Ok(delivered)
    }

    /// Whether the file is about a kind of personal devices, and has rows of devices that the caller does not see.
    pub fn may_have_hidden_devices(&self, devices: &Devices) -> bool {
        self.table.has_unknown_devices && devices.has_personal_device()
    }

    /// The devices that have values in the file.
    pub fn devices(&self) -> Vec<DeviceName> {
        self.table.series.chunk_by(Series::has_same_device).map(|own| own[0].device.clone()).collect()
    }

    pub fn spans(&self) -> SeriesSpans {
        let span = |series: &Series| {
            ((series.device.clone(), series.attribute.clone()), span_us(std::slice::from_ref(series)))
        };
        SeriesSpans(self.table.series.iter().map(span).collect())
    }

    /// Notes that the last line has no line break, so that a count in it is left out if it seems cut off.
    /// `finished_lines` are the spans of the file without that line.
    pub fn doubt_last_line(&mut self, finished_lines: SeriesSpans) {
        self.table.warnings.insert(0, UNFINISHED_REMARK.to_owned());
        self.rules.finished_lines = Some(finished_lines);
    }

    /// Keeps the file from replacing the values of these deliveries, whose files were written after it.
    pub fn yield_to(&mut self, newer_ids: BTreeSet<String>) {
        self.rules.newer_ids = newer_ids;
    }

    /// `reason` completes the remark "3 devices are left out, since".
    pub fn leave_out(&mut self, devices: &BTreeSet<DeviceName>, reason: &str) {
        self.remove(reason, |series| devices.contains(&series.device));
    }

    fn remove(&mut self, reason: &str, is_left_out: impl Fn(&Series) -> bool) {
        let removed = self.table.series.extract_if(.., |series| is_left_out(series));
        let names: BTreeSet<String> = removed.map(|series| series.device.short()).collect();
        if !names.is_empty() {
            self.table.left_out.push(format!(
                "{}, since {reason}: {}",
                counted(names.len(), "device"),
                listed(&names, NAMED_DEVICES)
            ));
        }
    }

    /// Stores the values. After an error or a crash, call it again with the same id: nothing counts twice.
    pub async fn store(
        self,
        client: &Client,
        devices: &Devices,
        delivery: &DeliveryOrigin<'_>,
    ) -> anyhow::Result<FileDeliveryReport> {
        let request = ListImportsRequest { parent: ALL_DISTRICTS.to_owned(), id: delivery.id.to_owned() };
        if client.imports(request).await?.imports.iter().any(|import| import.undo_time.is_some()) {
            return Ok(FileDeliveryReport { is_undone: true, ..FileDeliveryReport::of(&self.table) });
        }
        upload::check_version(client, &self.table.series).await?;
        Box::pin(self.compare_and_send(client, devices, Some(delivery))).await
    }

    /// Says for people how the file is read, and what [`Self::store`] would do. It changes nothing.
    pub async fn dry_run(mut self, client: &Client, devices: &Devices) -> anyhow::Result<String> {
        let description = std::mem::take(&mut self.description);
        // The description has the notes, and most remarks that do not depend on history.
        self.table.notes.clear();
        let report = Box::pin(self.compare_and_send(client, devices, None)).await?;
        let FileDeliveryReport { new, corrected, known, stayed, remarks, .. } = report;
        let mut lines = vec![description.trim_end().to_owned()];
        lines.extend(remarks.into_iter().filter(|remark| !description.contains(remark.as_str())));
        lines.push(format!(
            "a delivery would store {} and correct {corrected}; history has {known} already, and {stayed} would stay as \
             they are",
            counted(new, "new value")
        ));
        Ok(lines.join("\n"))
    }

    /// Without a `delivery`, nothing is sent.
    async fn compare_and_send(
        self,
        client: &Client,
        devices: &Devices,
        delivery: Option<&DeliveryOrigin<'_>>,
    ) -> anyhow::Result<FileDeliveryReport> {
        let report = FileDeliveryReport::of(&self.table);
        let Table { series, zone, notes, .. } = self.table;
        let mut comparer = Comparer {
            devices,
            id: delivery.map_or(DRY_RUN_ID, |delivery| delivery.id),
            rules: self.rules,
            zone,
            report,
            stayed: BTreeMap::new(),
            oddities: BTreeMap::new(),
            warnings: BTreeSet::new(),
        };
        let mut remaining = series.into_iter().peekable();
        while let Some(first) = remaining.next() {
            let mut group = vec![first];
            let mut count = 1;
            while let Some(next) = remaining.peek().filter(|next| next.has_same_district(&group[0])) {
                count += usize::from(!next.has_same_device(&group[group.len() - 1]));
                if count > GROUP_DEVICES {
                    break;
                }
                group.extend(remaining.next());
            }
            comparer.compare_group(client, &mut group).await.context("history cannot be read")?;
            if let Some(delivery) = delivery {
                send(client, &group, delivery).await?;
            }
        }
        Ok(comparer.finish(&notes))
    }
}

impl FileDeliveryReport {
    /// Why the whole file is refused, if none of its use could be reconciled with history.
    pub fn refusal(&self) -> Option<String> {
        let is_refused = self.is_partly_refused && self.new + self.corrected + self.known == 0;
        is_refused.then(|| format!("none of its use can be stored\n{}", self.remarks.join("\n")))
    }

    fn of(table: &Table) -> Self {
        let span_us = span_us(&table.series);
        let left_out = table.left_out.iter().map(|reason| format!("left out: {reason}"));
        Self {
            devices: table.series.chunk_by(Series::has_same_device).count(),
            first: Timestamp::from_microsecond(*span_us.start()).unwrap_or_default(),
            last: Timestamp::from_microsecond(*span_us.end()).unwrap_or_default(),
            remarks: left_out.chain(table.warnings.iter().cloned()).collect(),
            ..Self::default()
        }
    }
}

impl Comparer<'_> {
    /// Leaves in each series of `group` the readings that must be sent. `group` is sorted by the names of its devices.
    async fn compare_group(&mut self, client: &Client, group: &mut [Series]) -> anyhow::Result<()> {
        let span_us = span_us(group);
        let attributes: BTreeSet<&String> = group.iter().map(|series| &series.attribute).collect();
        let request = ReadHistoryRequest {
            names: group.chunk_by(Series::has_same_device).map(|own| own[0].device.to_string()).collect(),
            attributes: attributes.into_iter().cloned().collect(),
            begin_time: Some(timestamp(*span_us.start())),
            end_time: Some(timestamp(span_us.end() + 1)),
            with_neighbours: true,
            ..ReadHistoryRequest::default()
        };
        let mut known: BTreeMap<(String, String), Known> = BTreeMap::new();
        let newer_ids = &self.rules.newer_ids;
        if !newer_ids.is_empty() {
            let import_ids = newer_ids.iter().cloned().collect();
            let of_newer = ReadHistoryRequest { import_ids, ..request.clone() };
            // A node that is not upgraded yet answers with the readings of all imports.
            let is_newer = |point: &HistoryPoint| newer_ids.contains(&point.import_id);
            read_into(&mut known, client, of_newer, |known, page| {
                known.add_newer(page.points.into_iter().filter(is_newer))
            })
            .await?;
        }
        read_into(&mut known, client, request, |known, page| {
            known.add(page.points, &page.summarised_spans);
            known.erased.extend(page.erased_spans);
            self.warnings.extend(page.warnings);
        })
        .await?;
        for series in group {
            let known = known.remove(&(series.device_id.clone(), series.attribute.clone()));
            let known = known.with_context(|| format!("{} has just been moved or retired", series.device.short()))?;
            self.compare(series, &known);
        }
        Ok(())
    }

    fn compare(&mut self, series: &mut Series, known: &Known) {
        let mut changes = Changes::default();
        if series.is_summed {
            let sender = Sender { id: self.id, may_replace: true, start_count: None, zone: &self.zone };
            known.compare_use(series, &sender, &mut changes);
        } else if self.continue_counts(series, known) {
            self.check_counts(series, known);
            known.compare_values(&mut series.readings, self.id, &mut changes);
        } else {
            changes.keep(Stay::UnknownStart, std::mem::take(&mut series.readings).len());
        }
        self.report.new += changes.new;
        self.report.corrected += changes.corrected;
        self.report.known += changes.known;
        for (reason, count) in changes.stayed {
            self.report.stayed += count;
            self.report.is_partly_refused |= reason.is_refusal();
            let (total, names) = self.stayed.entry(reason).or_default();
            *total += count;
            names.insert(series.device.short());
        }
    }

    /// Turns the counts of an exchanged meter into its twin's totals. Returns false if that is impossible.
    fn continue_counts(&mut self, series: &mut Series, known: &Known) -> bool {
        let sensor = self.devices.sensor(series).filter(|_| series.is_counter);
        let Some(mut periods) = sensor.and_then(|sensor| exchanges::periods(sensor, &series.attribute)) else {
            return true;
        };
        let stored = known.counts();
        if self.rules.counts != Some(Counts::Totals) {
            series.new_meter = exchanges::find_new_meter(&series.readings, &mut periods, &stored);
        }
        exchanges::convert(&mut series.readings, &periods, &stored, self.rules.counts).is_ok()
    }

    fn check_counts(&mut self, series: &mut Series, known: &Known) {
        if !series.is_counter {
            return;
        }
        let key = (series.device.clone(), series.attribute.clone());
        let finished_lines = self.rules.finished_lines.as_ref();
        let is_unfinished = |time_us: i64| {
            finished_lines.is_some_and(|spans| spans.0.get(&key).is_none_or(|span_us| !span_us.contains(&time_us)))
        };
        for oddity in plausibility::check_counts(&mut series.readings, &known.counts(), is_unfinished) {
            self.oddities.entry(oddity).or_default().insert(series.device.short());
        }
    }

    fn finish(mut self, notes: &[String]) -> FileDeliveryReport {
        let stayed = self.stayed.iter().map(|(reason, (count, names))| {
            format!(
                "history stays as it is for {} of {}, since {}",
                counted(*count, "value"),
                listed(names, NAMED_DEVICES),
                reason.reason()
            )
        });
        let oddities = self.oddities.iter().map(|(oddity, names)| oddity.remark(&listed(names, NAMED_DEVICES)));
        self.report.remarks.splice(..0, oddities.chain(stayed));
        self.report.remarks.extend(self.warnings);
        self.report.remarks.extend(notes.iter().map(|note| format!("{NOTE_PREFIX}{note}")));
        self.report
    }
}

/// Passes each page of history to `add`, with the entry of its device's id and its attribute.
async fn read_into(
    known: &mut BTreeMap<(String, String), Known>,
    client: &Client,
    request: ReadHistoryRequest,
    mut add: impl FnMut(&mut Known, TwinHistory),
) -> anyhow::Result<()> {
    let (outline, mut messages) = client.read_history(request).await?;
    while let Some(message) = messages.next().await? {
        for device in message.devices {
            let kind = outline.kinds.iter().find(|kind| kind.name == device.kind).context("a kind is missing")?;
            for (attribute, page) in kind.attributes.iter().zip(device.attributes) {
                add(known.entry((device.device_id.clone(), attribute.name.clone())).or_default(), page);
            }
        }
    }
    Ok(())
}

/// Sends the series of one district, device after device.
async fn send(client: &Client, group: &[Series], delivery: &DeliveryOrigin<'_>) -> anyhow::Result<()> {
    let connector = DeviceName::in_full(delivery.connector);
    let template = ExtendImportRequest { connector, ..upload::request_for(&group[0], delivery.id, delivery.title)? };
    let mut readings = group.chunk_by(Series::has_same_device).flat_map(upload::by_time);
    while let Some(request) = upload::next_batch(&template, &mut readings) {
        client.extend_import(request).await.map_err(|error| anyhow::anyhow!("{}", explained(error)))?;
    }
    Ok(())
}

/// The times of the first and the last reading, or 0 if there are none.
fn span_us(all: &[Series]) -> RangeInclusive<i64> {
    let first_us = all.iter().filter_map(|series| series.readings.first()).map(|reading| reading.time_us).min();
    let last_us = all.iter().filter_map(|series| series.readings.last()).map(|reading| reading.time_us).max();
    first_us.unwrap_or(0)..=last_us.unwrap_or(0)
}
