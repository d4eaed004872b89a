//! Reads the rows below one header into a [`Collection`]. It calls no cluster.
//!
//! Each layout becomes the same thing here: cells with a device, an attribute, a quality and a time.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use anyhow::{anyhow, ensure};
use csv::StringRecord;
use jiff::ZonedDateTime;
use kvarter_api::v1::Value;
use kvarter_kit::progress::Progress;

use super::collection::Collection;
use super::columns::{Columns, Field};
use super::dates;
use super::devices::{Devices, Registered};
use super::periods::{Day, Labels, Numbering};
use super::quality::{Quality, QualityWords, RowQualities};
use super::schedule::Schedule;
use super::series::Reading;
use super::statements::Statements;
use super::subject::Subject;
use super::times::Moment;
use super::values::{self, Cell, Values};
use super::{ReadingsOptions, survey, titles, units, vocabulary};
use crate::sheet::{Numbers, Sheet};

pub(super) struct Reader<'r, 'a> {
    sheet: &'r Sheet,
    options: &'a ReadingsOptions,
    devices: &'a Devices,
    collection: &'r mut Collection<'a>,
    words: &'r mut QualityWords,
    columns: Columns,
    numbers: Numbers,
    schedule: Schedule<'a>,
    pub(super) statements: Statements,
    subject: Subject,
    /// From `--device`.
    only_device: Option<&'a Registered>,
    /// In a file with a column for each device: its device, by column.
    column_devices: BTreeMap<usize, Result<&'a Registered, String>>,
    /// By district and id, as `device_key` joins those of the present row; `None` for an unknown one.
    found: HashMap<String, Result<Option<&'a Registered>, String>>,
    device_key: String,
    /// By the kind of the row's device, if it has one.
    row_qualities: BTreeMap<Option<usize>, Rc<RowQualities>>,
    /// For each kind, by heading.
    meanings: Vec<HashMap<String, Meaning>>,
    values: Vec<Values>,
    /// The present row's columns of values. In the row of a day, they are those of its periods.
    row_columns: Vec<usize>,
    /// The present row's cells, which are stored once all are read.
    entries: Vec<Entry<'a>>,
}

/// What a heading means for one kind.
enum Meaning {
    /// An index in [`Reader::values`].
    Values(usize),
    LeftOut {
        reason: String,
        count: usize,
    },
}

/// A cell that has been read.
struct Entry<'a> {
    device: &'a Registered,
    /// An index in [`Reader::values`].
    values: usize,
    /// An index in [`Reader::row_columns`].
    position: usize,
    /// `None`: the use in this interval is unknown.
    value: Option<Value>,
    is_rate: bool,
    quality: Quality,
    is_after_gap: bool,
    stated: Option<(i64, f64)>,
}

impl<'r, 'a> Reader<'r, 'a> {
    /// `now` is in the city's time zone.
    pub(super) fn new(
        sheet: &'r Sheet,
        options: &'a ReadingsOptions,
        devices: &'a Devices,
        now: &ZonedDateTime,
        collection: &'r mut Collection<'a>,
        words: &'r mut QualityWords,
    ) -> anyhow::Result<Self> {
        let subject = Subject::of(&titles::paired(sheet.titles()?));
        subject.check_options(options).map_err(|problem| anyhow!("{sheet}: {problem}"))?;
        let columns = Columns::of(sheet, options, devices)?;
        let mut statements = Statements::read(sheet, &columns, options, now)?;
        let schedule = Schedule::of(sheet, &columns, options, &mut statements, now)?;
        let only_device = match &options.device {
            Some(id) => {
                let found = devices.find(id, "").map_err(anyhow::Error::msg)?;
                Some(found.ok_or_else(|| anyhow!("--device: `{id}` is not registered"))?)
            }
            None => None,
        };
        let column_devices = survey::column_devices(sheet, &columns, options, devices);
        let mut numbers = sheet.numbers(&columns.values.iter().copied().collect(), options.decimal)?;
        if columns.day.is_some() {
            numbers.share_mark();
        }
        Ok(Self {
            sheet,
            options,
            devices,
            collection,
            words,
            row_columns: columns.values.clone(),
            columns,
            numbers,
            schedule,
            statements,
            subject,
            only_device,
            column_devices,
            found: HashMap::new(),
            device_key: String::new(),
            row_qualities: BTreeMap::new(),
            meanings: devices.kinds.iter().map(|_| HashMap::new()).collect(),
            values: Vec::new(),
            entries: Vec::new(),
        })
    }

    /// Returns what each heading had, and what the rows and titles have stated.
    pub(super) fn read(mut self, progress: &mut Progress) -> anyhow::Result<(Vec<Values>, Statements)> {
        self.follow_zone();
        let mut rows = self.sheet.rows()?;
        while let Some((line, row)) = rows.next()? {
            progress.show(format_args!("{line} lines are read"));
            if let Err(problem) = self.add_row(line, row) {
                self.collection.add_invalid_row(line, &problem);
            }
        }
        self.meanings.iter().flat_map(HashMap::values).for_each(|meaning| match meaning {
            Meaning::LeftOut { reason, count } if *count > 0 => self.collection.omit(reason, *count),
            Meaning::LeftOut { .. } | Meaning::Values(_) => {}
        });
        self.values.iter().try_for_each(|values| self.check_meaning(values))?;
        let has_intervals = self.columns.index(Field::Until).is_some() && !self.options.per_interval;
        for values in self.values.iter().filter(|values| has_intervals && values.is_counter) {
            self.statements.warnings.push(format!(
                "each row has a start and an end: if `{}` is the use between them, sum it with --per-interval",
                values.heading
            ));
        }
        Ok((self.values, self.statements))
    }

    /// Fails if the options contradict what the file says that `values` are.
    fn check_meaning(&self, values: &Values) -> anyhow::Result<()> {
        let sheet = self.sheet;
        ensure!(
            !(values.is_use && self.columns.descriptions.is_some() && vocabulary::is_register(&values.heading)),
            "{sheet}: the values of `{}` are counts, which must not be summed: leave out --per-interval",
            values.heading
        );
        self.subject.check_direction(values).map_err(|problem| anyhow!("{sheet}: {problem}"))
    }

    fn follow_zone(&mut self) {
        let times = self.schedule.times_mut();
        times.now = times.now.with_time_zone(self.statements.zone.clone());
        times.unclear_zone.clone_from(&self.statements.unclear_zone);
    }

    /// An invalid row adds no value, except those of other devices if each device has a column.
    fn add_row(&mut self, line: u64, row: &StringRecord) -> Result<(), String> {
        if self.columns.day.is_none() {
            self.check_width(row)?;
        }
        if self.is_part_of_header(row) && self.statements.add_row(row, &self.columns, self.options) {
            self.follow_zone();
            return Ok(());
        }
        self.statements.has_seen_values = true;
        let row_device = self.find_device(row)?;
        if row_device.is_none() && !self.columns.has_one_for_each_device {
            return Ok(());
        }
        let day = self.arrange_day(row)?;
        let kind = row_device.map(|device| device.kind);
        let attributes = kind.map_or(&[][..], |kind| self.devices.kinds[kind].attributes.as_slice());
        let marks =
            self.row_qualities.entry(kind).or_insert_with(|| Rc::new(self.columns.qualities.for_rows(attributes)));
        let marks = Rc::clone(marks);
        let row_quality = self.words.of_row(&marks, row)?;
        self.entries.clear();
        let mut outcome = Ok(());
        for position in 0..self.row_columns.len() {
            if marks.contains(self.row_columns[position]) {
                continue;
            }
            match self.read_cell(row, position, row_device, row_quality) {
                Ok(()) => {}
                Err(problem) if row_device.is_some() => return Err(problem),
                Err(problem) => {
                    let heading = &self.sheet.header()[self.row_columns[position]];
                    outcome = outcome.and(Err(format!("column `{heading}`: {problem}")));
                }
            }
        }
        // Exports have a row without values for the hour that summer time skips.
        let has_values = self.entries.iter().any(|entry| entry.value.is_some());
        let stored = self.store_row(line, row, day);
        if has_values { stored.and(outcome) } else { outcome }
    }

    fn check_width(&self, row: &StringRecord) -> Result<(), String> {
        let columns = self.sheet.header().len();
        let width = self.row_columns.last().map_or(columns, |last| columns.max(last + 1));
        if row.iter().skip(width).all(str::is_empty) {
            return Ok(());
        }
        Err(format!("it has {} cells for {columns} columns: put quotes around cells with a separator", row.len()))
    }

    /// Chooses the columns of a row that has a whole day.
    fn arrange_day(&mut self, row: &StringRecord) -> Result<Option<Day>, String> {
        let Some(day_columns) = &self.columns.day else { return Ok(None) };
        let day = self.schedule.day(row, &self.columns)?;
        day_columns.arrange(row, &day, &mut self.row_columns)?;
        self.check_width(row)?;
        Ok(Some(day))
    }

    /// Adds the cell at `position` of the row's columns to the entries, or counts it as left out.
    fn read_cell(
        &mut self,
        row: &StringRecord,
        position: usize,
        row_device: Option<&'a Registered>,
        row_quality: Quality,
    ) -> Result<(), String> {
        let text = row.get(self.row_columns[position]).unwrap_or_default();
        // The last cells of the longest day may have no heading.
        let column = self.row_columns[position].min(self.columns.values[self.columns.values.len() - 1]);
        // Beside other values, an empty cell may only mean that its device reports less often.
        let may_be_gap =
            self.options.per_interval && (self.columns.values.len() == 1 || row_quality == Quality::Missing);
        if text.is_empty() && !may_be_gap {
            return Ok(());
        }
        let heading = self.sheet.header()[column].as_str();
        let device = match (row_device, self.column_devices.get(&column)) {
            (Some(device), _) | (None, Some(&Ok(device))) => device,
            (None, _) if text.is_empty() => return Ok(()),
            (None, refused) => {
                let ambiguity = refused.and_then(|refused| refused.as_ref().err().cloned());
                self.collection
                    .omit(&ambiguity.unwrap_or_else(|| format!("`{heading}` is not a registered device")), 1);
                return Ok(());
            }
        };
        let name = match self.columns.index(Field::Attribute) {
            Some(_) => self.columns.cell(row, Field::Attribute),
            None => survey::attribute_in(heading, self.options, row_device.is_some()),
        };
        let Some(index) = self.find_values(device, name, !text.is_empty()) else { return Ok(()) };
        let values = &mut self.values[index];
        let quality = self.words.of_value(&self.columns.qualities, row, column)?.max(row_quality);
        let is_count = values.is_counter && !values.is_use;
        let stated = self.columns.qualities.stated_use(row, column)?.filter(|_| is_count);
        let is_after_gap = is_count && stated.is_none() && self.columns.qualities.is_after_gap(row, column);
        let mut entry =
            Entry { device, values: index, position, value: None, is_rate: false, quality, is_after_gap, stated };
        if quality == Quality::Missing {
            self.collection.missing += 1;
            self.collection.omit("the file marks the value as missing", 1);
        } else if !text.is_empty() {
            let row_unit = self.statements.row_unit(row, self.columns.units_of(column), values);
            let column_units = self.statements.column_units(column);
            let cell = Cell { text, column, numbers: &self.numbers, row_unit, column_units };
            match values.read(cell, self.schedule.times().now.time_zone())? {
                // A sum would hide the mark, so such an interval becomes a gap.
                Some(_) if quality == Quality::Uncertain && values.is_use => {
                    self.collection.omit("the use is marked as uncertain or out of range", 1);
                }
                Some(read) => {
                    entry.value = Some(read.value);
                    entry.is_rate = read.is_rate;
                }
                None => {
                    self.collection.missing += 1;
                    self.collection.omit(&format!("`{text}` is not a value, and counts as missing"), 1);
                }
            }
        }
        if entry.value.is_some() || values.is_use {
            self.entries.push(entry);
        }
        Ok(())
    }

    /// Gives the entries their times, and adds them to their series.
    fn store_row(&mut self, line: u64, row: &StringRecord, day: Option<Day>) -> Result<(), String> {
        for index in 0..self.entries.len() {
            let moment = match day.zip(self.columns.day.as_ref()) {
                Some((day, columns)) => {
                    Moment::of_period(day.period_us(self.entries[index].position, columns.length_us()))
                }
                None => self.schedule.moment(row, &self.columns)?,
            };
            self.store(line, index, moment)?;
        }
        Ok(())
    }

    fn store(&mut self, line: u64, index: usize, mut moment: Moment) -> Result<(), String> {
        let entry = &mut self.entries[index];
        let values = &mut self.values[entry.values];
        let labels = match (&self.columns.day, self.schedule.numbering) {
            (Some(day), _) => Some(day.labels),
            (None, None | Some(Numbering::Clock)) => None,
            (None, Some(_)) => Some(Labels::Numbers),
        };
        if labels == Some(Labels::Starts) && values.is_use && self.options.times_are_ends {
            moment.time_us -= moment.length_us();
        }
        if !values.is_use {
            // A counter is read when its period is over, whereas a price or a mean holds from the start.
            if labels == Some(Labels::Ends) || (labels == Some(Labels::Numbers) && values.is_counter) {
                moment.time_us += moment.length_us();
            }
            moment.length_s = 0;
            if moment.time_us > self.schedule.times().now.timestamp().as_microsecond() {
                self.collection.omit("the period is in the future", 1);
                return Ok(());
            }
        }
        self.collection.has_end_of_day |= moment.is_end_of_day;
        let Some(series) = self.collection.series(entry.device, moment.time_us, values) else {
            return Ok(());
        };
        if values.is_use {
            let is_end = labels.is_none() && self.schedule.times().are_ends;
            series.use_form.check(is_end, entry.value.is_some().then_some(entry.is_rate))?;
        }
        let Some(value) = entry.value.take() else {
            series.add(moment, Reading::missing(moment.time_us));
            return Ok(());
        };
        let is_estimated = entry.quality == Quality::Estimated && values.is_counter;
        let is_marked = entry.quality != Quality::Measured && !is_estimated;
        values.count(&value, line, is_marked);
        values.statistics.estimated += usize::from(is_estimated);
        let is_uncertain = is_marked && !values.is_out_of_range(&value);
        let is_after_gap = entry.is_after_gap;
        let stated = entry.stated.map(Box::new);
        series.add(
            moment,
            Reading { is_uncertain, is_estimated, is_after_gap, stated, ..Reading::new(moment.time_us, value) },
        );
        Ok(())
    }

    /// Whether the row has no time, no number and no registered device, as a row of units has not.
    fn is_part_of_header(&self, row: &StringRecord) -> bool {
        let times = [Field::Time, Field::Date].map(|field| self.columns.cell(row, field));
        if times.iter().any(|cell| dates::may_be_time(cell) && values::begins_with_number(cell)) {
            return false;
        }
        let is_number = |column: &usize| {
            row.get(*column).is_some_and(|it| values::begins_with_number(it) && it != "1" && it != "0-1")
        };
        let is_unit = |column: &usize| row.get(*column).is_some_and(|cell| units::is_unit(units::bare(cell)));
        // Beside a unit, the cell for the time may be `24h`.
        let may_be_data =
            || times.iter().any(|cell| values::begins_with_number(cell)) && !self.columns.values.iter().any(is_unit);
        !self.columns.values.iter().any(is_number)
            && !may_be_data()
            && self.schedule.times().read(row, &self.columns).is_err()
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
        self.device_key.clear();
        self.device_key.extend([district, "\0", id]);
        let found = match self.found.get(&self.device_key) {
            Some(found) => found.clone(),
            None => self.found.entry(self.device_key.clone()).or_insert(self.devices.find(id, district)).clone(),
        };
        let device = found.clone().unwrap_or_default();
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
                match found {
                    Ok(_) => self.collection.add_unknown_row(id),
                    Err(refusal) => self.collection.add_ambiguous_row(&refusal),
                }
                Ok(None)
            }
            _ => Ok(device.or(self.only_device)),
        }
    }

    /// The index in `values` for a heading. Without one, it counts the value as left out, if there is a value.
    fn find_values(&mut self, device: &Registered, heading: &str, has_value: bool) -> Option<usize> {
        if let Some(meaning) = self.meanings[device.kind].get_mut(heading) {
            return meaning.take(has_value);
        }
        let kind = &self.devices.kinds[device.kind];
        let values = self.subject.values(heading, kind, &self.columns, self.options, &self.statements.title_units);
        let meaning = match values {
            Ok(values) => {
                self.values.push(values);
                Meaning::Values(self.values.len() - 1)
            }
            Err(reason) => Meaning::LeftOut { reason, count: 0 },
        };
        self.meanings[device.kind].entry(heading.to_owned()).or_insert(meaning).take(has_value)
    }
}

impl Meaning {
    fn take(&mut self, has_value: bool) -> Option<usize> {
        match self {
            Self::Values(index) => Some(*index),
            Self::LeftOut { count, .. } => {
                *count += usize::from(has_value);
                None
            }
        }
    }
}
