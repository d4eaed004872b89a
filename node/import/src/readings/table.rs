//! Reads all rows of a file into series of readings, and checks them. It calls no cluster.
//!
//! Each value is held in memory, since services need them in the order of time and the file may have any order.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{anyhow, bail, ensure};
use csv::StringRecord;
use jiff::Zoned;
use jiff::tz::TimeZone;
use kvarter_conventions::short;
use kvarter_kit::counted;
use kvarter_kit::progress::Progress;

use super::ReadingsOptions;
use super::columns::{Columns, Field};
use super::devices::{Devices, Registered};
use super::exchanges;
use super::intervals::{self, Course, Omissions};
use super::series::Series;
use super::statements::Statements;
use super::times::Times;
use super::units;
use super::values::{self, Cell, Values};
use crate::devices::Heading;
use crate::sheet::{Numbers, Sheet};

/// Invalid rows and unknown devices that are named.
const EXAMPLES_MAX: usize = 5;

pub(super) struct Table {
    /// None is empty.
    pub(super) series: Vec<Series>,
    pub(super) values: Vec<Values>,
    /// Of times without an offset.
    pub(super) zone: TimeZone,
    /// Values whose local time occurs twice.
    pub(super) in_repeated_hour: usize,
    /// Cells with a word such as `unavailable`.
    pub(super) missing: usize,
    /// Sentences for people, like those below.
    pub(super) left_out: Vec<String>,
    /// How the file is understood.
    pub(super) notes: Vec<String>,
    /// One for each counter that is summed from use.
    pub(super) counters: Vec<String>,
    pub(super) warnings: Vec<String>,
}

struct Reader<'a> {
    sheet: &'a Sheet,
    options: &'a ReadingsOptions,
    devices: &'a Devices,
    columns: Columns,
    numbers: Numbers,
    times: Times<'a>,
    statements: Statements,
    /// From `--device`.
    only_device: Option<&'a Registered>,
    /// In a file with a column for each device: its device, by column.
    column_devices: BTreeMap<usize, &'a Registered>,
    /// By district and id; `None` for an unknown one.
    found: HashMap<(String, String), Option<&'a Registered>>,
    /// For each kind, by heading: an index in `values`, or why they are left out.
    meanings: Vec<HashMap<String, Result<usize, String>>>,
    values: Vec<Values>,
    /// By the device's name and id, and the attribute's number.
    series: BTreeMap<(&'a str, &'a str, u32), Series>,
    /// The former names that rows have used, each with the present name of its device.
    former_names: BTreeSet<(&'a str, &'a str)>,
    /// The names and ids of the retired devices that rows belong to.
    retired: BTreeSet<(&'a str, &'a str)>,
    /// Values by the reason for leaving them out.
    omitted: BTreeMap<String, usize>,
    missing: usize,
    /// A time is 24:00, which only the end of an interval is.
    has_end_of_day: bool,
    unknown_ids: BTreeSet<String>,
    unknown_rows: usize,
    invalid_examples: Vec<String>,
    invalid_rows: usize,
}

impl Table {
    /// `now` is in the city's time zone.
    pub(super) fn read(
        sheet: &Sheet,
        options: &ReadingsOptions,
        devices: &Devices,
        now: &Zoned,
    ) -> anyhow::Result<Self> {
        let mut reader = Reader::new(sheet, options, devices, now)?;
        let mut rows = sheet.rows()?;
        let mut progress = Progress::new();
        while let Some((line, row)) = rows.next()? {
            progress.show(format_args!("{line} lines are read"));
            if let Err(problem) = reader.add_row(line, row) {
                reader.invalid_rows += 1;
                if reader.invalid_examples.len() < EXAMPLES_MAX {
                    reader.invalid_examples.push(format!("line {line}: {problem}"));
                }
            }
        }
        reader.finish()
    }

    fn check_counters(&mut self, devices: &Devices) -> anyhow::Result<()> {
        for values in self.values.iter().filter(|values| values.is_counter) {
            let is_own = |series: &&Series| series.is_counter && series.attribute == values.attribute.name;
            let course =
                Course::of(self.series.iter().filter(is_own).map(|series| (series, exchanges::count(devices, series))));
            self.warnings.extend(course.check(&values.heading, values.is_use)?);
        }
        Ok(())
    }

    fn note_uncertain(&mut self) {
        let count: usize = self.values.iter().map(|values| values.statistics.uncertain).sum();
        if count > 0 {
            let values = counted(count, "value");
            self.notes.push(format!("the file marks {values} as uncertain: no service or summary uses such a value"));
        }
    }

    fn note_former_names(&mut self, names: &BTreeSet<(&str, &str)>) {
        let examples =
            names.iter().take(EXAMPLES_MAX).map(|(old, new)| format!("{} is now {}", short(old), short(new)));
        let examples = Vec::from_iter(examples).join(", ");
        if !names.is_empty() {
            self.notes.push(format!("the file uses {}: {examples}", counted(names.len(), "former name")));
        }
    }

    fn note_retired(&mut self, devices: &BTreeSet<(&str, &str)>) {
        let examples = devices.iter().take(EXAMPLES_MAX).map(|(name, id)| format!("{id} ({})", short(name)));
        let examples = Vec::from_iter(examples).join(", ");
        if !devices.is_empty() {
            self.notes.push(format!(
                "the file has readings of {}: {examples}; a row without an id belongs to the device that had its name then",
                counted(devices.len(), "retired device")
            ));
        }
    }

    /// Turns the use in each interval into counters that begin at 0.
    fn sum_use(&mut self, are_ends: bool, now: &Zoned) -> anyhow::Result<()> {
        ensure!(
            self.series.iter().any(|series| series.is_summed),
            "none of its attributes is a counter, so nothing can be summed: leave out --per-interval"
        );
        let mut omissions = Omissions::default();
        for series in self.series.iter_mut().filter(|series| series.is_summed) {
            intervals::sum(series, are_ends, now, &mut omissions)?;
        }
        self.series.retain(|series| !series.readings.is_empty());
        ensure!(!self.series.is_empty(), "none of its intervals has ended");
        self.notes.push(if are_ends {
            "each time is the end of its interval".to_owned()
        } else {
            "each time is the start of its interval; otherwise set --times-are-ends".to_owned()
        });
        if let Some((_, longest)) = omissions.longest_gap {
            let gaps = counted(omissions.gaps, "gap");
            self.warnings.push(format!(
                "the file has {gaps} between intervals; the longest is in {longest}. \
                 History marks such times as `missing` until you import their rows"
            ));
        }
        if omissions.unfinished > 0 {
            self.left_out.push(format!("{}: the interval has not ended", counted(omissions.unfinished, "value")));
        }
        Ok(())
    }
}

impl<'a> Reader<'a> {
    fn new(sheet: &'a Sheet, options: &'a ReadingsOptions, devices: &'a Devices, now: &Zoned) -> anyhow::Result<Self> {
        let columns = Columns::of(sheet, options, devices)?;
        let mapped = options.mappings().into_iter().filter(|(name, _)| Field::named(name).is_none());
        for name in mapped.chain(options.given_units()).map(|(name, _)| name).chain(options.attribute.clone()) {
            let mut attributes = devices.kinds.iter().flat_map(|kind| &kind.attributes);
            let is_known = attributes.any(|attribute| attribute.name.eq_ignore_ascii_case(&name));
            ensure!(is_known, "no kind has an attribute `{name}`: see `kvarter kind get KIND`");
        }
        let statements = Statements::read(sheet, &columns, options, now)?;
        let mut times = Times::new(options.time_format.as_deref(), now.with_time_zone(statements.zone.clone()));
        times.is_zone_given = options.time_zone.is_some();
        times.unclear_zone.clone_from(&statements.unclear_zone);
        times.has_ranges = options.per_interval && options.time_format.is_none();
        let find = |id: &str| devices.find(id, "").map_err(|problem| anyhow!(problem));
        let only_device = match &options.device {
            Some(id) => Some(find(id)?.ok_or_else(|| anyhow!("--device: `{id}` is not registered"))?),
            None => None,
        };
        let mut column_devices = BTreeMap::new();
        for column in columns.values.iter().filter(|_| columns.has_one_for_each_device) {
            let text = &sheet.header()[*column];
            let heading = Heading::new(if options.attribute.is_some() { text } else { split_heading(text).0 });
            let device = find(&heading.text)?.map_or_else(|| find(&heading.name), |device| Ok(Some(device)))?;
            column_devices.extend(device.map(|device| (*column, device)));
        }
        Ok(Self {
            sheet,
            options,
            devices,
            numbers: sheet.numbers(&columns.values.iter().copied().collect(), options.decimal)?,
            columns,
            times,
            statements,
            only_device,
            column_devices,
            found: HashMap::new(),
            meanings: vec![HashMap::new(); devices.kinds.len()],
            values: Vec::new(),
            series: BTreeMap::new(),
            former_names: BTreeSet::new(),
            retired: BTreeSet::new(),
            omitted: BTreeMap::new(),
            missing: 0,
            has_end_of_day: false,
            unknown_ids: BTreeSet::new(),
            unknown_rows: 0,
            invalid_examples: Vec::new(),
            invalid_rows: 0,
        })
    }

    /// An invalid row adds no value, except those of other devices if each device has a column.
    fn add_row(&mut self, line: u64, row: &StringRecord) -> Result<(), String> {
        let header = self.sheet.header();
        if row.iter().skip(header.len()).any(|cell| !cell.is_empty()) {
            let (cells, columns) = (row.len(), header.len());
            return Err(format!(
                "it has {cells} cells for {columns} columns: put quotes around cells with a separator"
            ));
        }
        if self.is_part_of_header(row) && self.statements.add_row(row, &self.columns, self.options) {
            self.times.now = self.times.now.with_time_zone(self.statements.zone.clone());
            self.times.unclear_zone.clone_from(&self.statements.unclear_zone);
            return Ok(());
        }
        self.statements.has_seen_values = true;
        let row_device = self.find_device(row)?;
        if row_device.is_none() && !self.columns.has_one_for_each_device {
            return Ok(());
        }
        // A column `quality` has values, and no marks, if the device has an attribute of that name.
        let attributes = row_device.map_or(&[][..], |device| self.devices.kinds[device.kind].attributes.as_slice());
        let is_attribute = |column: &usize| attributes.iter().any(|it| it.name.eq_ignore_ascii_case(&header[*column]));
        let row_mark = self.columns.qualities.mark_of_row(row).filter(|column| !is_attribute(column));
        let mut read = Vec::new();
        let mut outcome = Ok(());
        for index in 0..self.columns.values.len() {
            let column = self.columns.values[index];
            let Some(text) = row.get(column).filter(|text| !text.is_empty()) else { continue };
            if row_mark == Some(column) {
                continue;
            }
            let own_mark = self.columns.qualities.is_marked(row, column);
            let is_marked = row_mark.is_some() || own_mark == Ok(true);
            let Some(device) = row_device.or(self.column_devices.get(&column).copied()) else {
                *self.omitted.entry(format!("`{}` is not a registered device", header[column])).or_default() += 1;
                continue;
            };
            let name = self.columns.index(Field::Attribute).map(|_| self.columns.cell(row, Field::Attribute));
            let heading = if row_device.is_some() { &header[column] } else { split_heading(&header[column]).1 };
            let name = name.or(self.options.attribute.as_deref()).unwrap_or(heading);
            let Some(index) = self.find_values(device, name) else { continue };
            let values = &mut self.values[index];
            let row_unit = self.statements.row_unit(row, self.columns.units_of(column), values);
            let column_units = self.statements.column_units(column);
            let cell = Cell { text, column, numbers: &self.numbers, row_unit, column_units };
            match own_mark.and_then(|_| values.read(cell, self.times.now.time_zone())) {
                // A sum would hide the mark, so such an interval becomes a gap.
                Ok(Some(_)) if is_marked && values.is_use => {
                    *self.omitted.entry("the use is marked as uncertain or out of range".to_owned()).or_default() += 1;
                }
                Ok(Some(value)) => read.push((device, index, value, is_marked)),
                Ok(None) => {
                    self.missing += 1;
                    *self.omitted.entry(format!("`{text}` is not a value, and counts as missing")).or_default() += 1;
                }
                Err(problem) if row_device.is_some() => return Err(problem),
                Err(problem) => outcome = outcome.and(Err(format!("column `{}`: {problem}", header[column]))),
            }
        }
        // Exports have a row without values for the hour that summer time skips.
        if read.is_empty() {
            return outcome;
        }
        let moment = self.times.read(row, &self.columns)?;
        self.has_end_of_day |= moment.is_end_of_day;
        let end_us = if self.options.per_interval { self.times.read_end_us(row, &self.columns) } else { None };
        for (device, index, value, is_marked) in read {
            let is_by_name = device.is_found_by_name;
            let device = self.devices.at(device, moment.time_us);
            if device.retired_us.is_some_and(|retired_us| retired_us < moment.time_us) {
                *self
                    .omitted
                    .entry(format!("{} ({}) was retired by then", device.device_id, device.name.short()))
                    .or_default() += 1;
                continue;
            }
            if device.retired_us.is_some() {
                self.retired.insert((device.name.as_str(), &device.device_id));
            } else if device.known_as != device.name {
                self.former_names.insert((device.known_as.as_str(), device.name.as_str()));
            }
            let values = &mut self.values[index];
            values.count(&value, line, is_marked);
            let is_uncertain = is_marked && !values.is_out_of_range(&value);
            let series = self.series.entry((device.name.as_str(), &device.device_id, values.attribute.number));
            let new = || Series::new(device, values);
            let series = series.or_insert_with(new);
            series.is_given_by_name &= is_by_name && device.known_as == device.name && device.retired_us.is_none();
            series.add(moment, end_us, value, is_uncertain);
        }
        outcome
    }

    /// Whether the row has no time, no number and no registered device, as a row of units has not.
    fn is_part_of_header(&self, row: &StringRecord) -> bool {
        let has_time = |field| values::begins_with_number(self.columns.cell(row, field));
        let is_number = |column: &usize| {
            row.get(*column).is_some_and(|it| values::begins_with_number(it) && it != "1" && it != "0-1")
        };
        let is_unit = |column: &usize| row.get(*column).is_some_and(|cell| units::is_unit(units::bare(cell)));
        // Beside a unit, the cell for the time may be `24h`.
        let may_be_data =
            || (has_time(Field::Time) || has_time(Field::Date)) && !self.columns.values.iter().any(is_unit);
        !self.columns.values.iter().any(is_number)
            && !may_be_data()
            && self.times.read(row, &self.columns).is_err()
            && matches!(self.devices.find(self.columns.cell(row, Field::Device), ""), Ok(None))
    }

    /// `None` for an unknown one, and in a file with a column for each device.
    fn find_device(&mut self, row: &StringRecord) -> Result<Option<&'a Registered>, String> {
        let id = self.columns.cell(row, Field::Device);
        let district = self.columns.cell(row, Field::District);
        if id.is_empty() {
            let is_named_elsewhere = self.only_device.is_some() || self.columns.has_one_for_each_device;
            return if is_named_elsewhere { Ok(self.only_device) } else { Err("it has no device".to_owned()) };
        }
        let key = (district.to_owned(), id.to_owned());
        let device = match self.found.get(&key) {
            Some(device) => *device,
            None => *self.found.entry(key).or_insert(self.devices.find(id, district)?),
        };
        let identified = self.columns.device_id.and_then(|column| self.devices.with_device_id(row.get(column)?));
        if let Some(identified) = identified
            && device.is_none_or(|named| named.device_id != identified.device_id)
            && !self.devices.has_had_name(identified, id)
        {
            return Err(format!(
                "it names `{id}`, but has the id of {}: to go by the name, empty or remove the column `device_id`",
                identified.name.short()
            ));
        }
        let device = identified.or(device);
        match (device, self.only_device) {
            (Some(device), Some(only)) if device.name != only.name => {
                Err(format!("it is of {}, not of --device", device.name.short()))
            }
            (None, None) => {
                self.unknown_rows += 1;
                self.unknown_ids.insert(id.to_owned());
                Ok(None)
            }
            _ => Ok(device.or(self.only_device)),
        }
    }

    /// The index in `values` for a heading. Without one, it counts a value as left out.
    fn find_values(&mut self, device: &Registered, heading: &str) -> Option<usize> {
        let meanings = &mut self.meanings[device.kind];
        if !meanings.contains_key(heading) {
            let values =
                Values::new(heading, &self.devices.kinds[device.kind], self.options, &self.statements.title_units);
            let index = values.map(|values| {
                self.values.push(values);
                self.values.len() - 1
            });
            meanings.insert(heading.to_owned(), index);
        }
        match &meanings[heading] {
            Ok(index) => Some(*index),
            Err(reason) => {
                *self.omitted.entry(reason.clone()).or_default() += 1;
                None
            }
        }
    }

    fn finish(mut self) -> anyhow::Result<Table> {
        let sheet = self.sheet;
        if self.invalid_rows > 0 && !self.options.skip_invalid {
            bail!(
                "{sheet}: nothing is imported, since rows cannot be read ({} in all). Correct them, or leave them out with --skip-invalid.\n  {}",
                self.invalid_rows,
                self.invalid_examples.join("\n  ")
            );
        }
        self.values.iter().try_for_each(Values::check_unit).map_err(|problem| anyhow!("{sheet}: {problem}"))?;
        self.statements.check_all_are_used(&self.values).map_err(|problem| anyhow!("{sheet}: {problem}"))?;
        let mut left_out = self.left_out();
        let reasons: String = left_out.iter().map(|reason| format!("\n  left out: {reason}")).collect();
        ensure!(!self.series.is_empty(), "{sheet} has no readings to import{reasons}");
        let mut series: Vec<Series> = std::mem::take(&mut self.series).into_values().collect();
        let in_repeated_hour = series.iter().map(|series| series.repeated.len()).sum();
        let duplicates: usize = series.iter_mut().map(Series::sort).sum();
        series.iter().try_for_each(Series::check_times)?;
        if duplicates > 0 {
            left_out.push(format!("{}: repeated in the file", counted(duplicates, "value")));
        }
        self.values.retain(|values| values.statistics.count > 0);
        let mut table = Table {
            series,
            values: self.values,
            zone: self.statements.zone,
            in_repeated_hour,
            missing: self.missing,
            left_out,
            notes: self.statements.notes,
            counters: Vec::new(),
            warnings: self.statements.warnings,
        };
        table.warnings.extend(table.values.iter().filter_map(Values::override_warning));
        table.note_uncertain();
        table.note_former_names(&self.former_names);
        table.note_retired(&self.retired);
        table.check_counters(self.devices).map_err(|error| anyhow!("{sheet}: {error}"))?;
        if self.options.per_interval {
            let are_ends = self.options.times_are_ends || self.columns.are_times_ends || self.has_end_of_day;
            table.sum_use(are_ends, &self.times.now).map_err(|error| anyhow!("{sheet}: {error}"))?;
        }
        Ok(table)
    }

    fn left_out(&self) -> Vec<String> {
        let mut left_out: Vec<String> = self.sheet.sheets_left_out().into_iter().map(String::from).collect();
        if self.unknown_rows > 0 {
            let ids: Vec<_> = self.unknown_ids.iter().take(EXAMPLES_MAX).map(|id| format!("`{id}`")).collect();
            let more = if self.unknown_ids.len() > ids.len() { ", …" } else { "" };
            let place = self.options.district.as_ref().map(|district| format!(" in {}", district.short()));
            let rows = counted(self.unknown_rows, "row");
            let devices = counted(self.unknown_ids.len(), "device");
            left_out.push(format!(
                "{rows} of {devices} without a registration{}: {}{more}",
                place.unwrap_or_default(),
                ids.join(", ")
            ));
        }
        if self.invalid_rows > 0 {
            let rows = counted(self.invalid_rows, "invalid row");
            left_out.push(format!("{rows}, such as {}", self.invalid_examples.join("; ")));
        }
        left_out.extend(self.omitted.iter().map(|(reason, count)| format!("{}: {reason}", counted(*count, "value"))));
        left_out
    }
}

/// The device and the attribute in a heading such as `zone-1:inflow (l/s)`.
pub(super) fn split_heading(text: &str) -> (&str, &str) {
    text.rsplit_once(':').map_or((text, text), |(device, attribute)| (device.trim(), attribute.trim()))
}
