//! Which columns say where and when a value was observed, and which have values, and which have their units. Pure.

use std::collections::BTreeMap;

use anyhow::{anyhow, bail, ensure};
use csv::StringRecord;

use super::contents::{Content, contents, has_clock};
pub(super) use super::headings::Field;
use super::headings::{HOURS, check_map, find_fields, is_field, is_for_descriptions, is_until};
use super::periods::{DayColumns, Labels};
use super::quality::QualityColumns;
use super::vocabulary::BusRecord;
use super::{Devices, ReadingsOptions, units};
use crate::devices::{Heading, plain};
use crate::sheet::Sheet;

pub(super) struct Columns {
    fields: BTreeMap<Field, usize>,
    /// The columns with values: one if each value has a row, otherwise all that are neither fields nor units.
    pub(super) values: Vec<usize>,
    /// The column that has the devices' permanent ids, as in an export. It chooses among those that have had the row's name.
    pub(super) device_id: Option<usize>,
    pub(super) qualities: QualityColumns,
    /// The headings of the columns with values are devices.
    pub(super) has_one_for_each_device: bool,
    /// The columns whose whole heading is the name of their device, and so states no unit.
    pub(super) whole_names: Vec<usize>,
    /// The only times are the ends of intervals.
    pub(super) are_times_ends: bool,
    /// Set if each row has a day, and `values` are its periods.
    pub(super) day: Option<DayColumns>,
    /// Set if the column of attributes describes each value in the supplier's words.
    pub(super) descriptions: Option<Descriptions>,
    /// By column of values.
    units: BTreeMap<usize, UnitColumn>,
}

pub(super) struct Descriptions {
    /// The attribute that the options give the values.
    pub(super) given: Option<String>,
}

/// A header whose columns are being assigned.
struct Assignment<'s> {
    sheet: &'s Sheet,
    options: &'s ReadingsOptions,
    map: Vec<(String, String)>,
    headings: Vec<Heading>,
    contents: Vec<Content>,
    fields: BTreeMap<Field, usize>,
    unit_columns: Vec<usize>,
}

#[derive(Clone, Copy)]
pub(super) struct UnitColumn {
    pub(super) index: usize,
    /// It stands beside several columns of numbers, and may be meant for some of them.
    pub(super) is_shared: bool,
}

impl Columns {
    pub(super) fn of(sheet: &Sheet, options: &ReadingsOptions, devices: &Devices) -> anyhow::Result<Self> {
        let (headings, mut whole_names) = headings(sheet, options, devices);
        let mut header = Assignment::new(sheet, options, headings)?;
        let are_times_ends = header.assign_times()?;
        header.check_fields()?;
        let has_device = header.fields.contains_key(&Field::Device) || options.device.is_some();
        if header.fields.contains_key(&Field::Device) && options.device.is_none() {
            whole_names.clear();
        }
        let day = header.find_day(has_device)?;
        let descriptions = if has_device { header.assign_descriptions(day.is_some()) } else { None };
        let is_single = header.fields.contains_key(&Field::Attribute) || (has_device && options.attribute.is_some());
        let value = header.fields.remove(&Field::Value).filter(|_| is_single);

        let Assignment { headings, contents, unit_columns, .. } = &header;
        let free: Vec<usize> = (0..headings.len()).filter(|column| header.is_free(*column)).collect();
        let with =
            |content: Content| Vec::from_iter(free.iter().copied().filter(|column| contents[*column] == content));
        let mut qualities =
            QualityColumns::of(headings, &header.map, &with(Content::Numbers), &with(Content::Qualities));
        let device_id = headings.iter().position(|heading| plain(&heading.name) == "deviceid");
        let mut values = free.clone();
        values.retain(|column| !unit_columns.contains(column) && Some(*column) != device_id);
        values
            .retain(|column| !qualities.contains(*column) && !options.listed_columns.contains(&headings[*column].text));
        if let Some(day) = &day {
            ensure!(
                is_single,
                "{sheet} has a column for each period of a day: say what they are with --attribute ATTRIBUTE"
            );
            values.clone_from(&day.columns);
            if day.are_interleaved() {
                qualities.interleave(&day.columns);
            }
        } else {
            if is_single {
                let marks = qualities.for_rows(&[]);
                values.retain(|column| !marks.contains(*column));
                values = vec![header.only_value(value, values)?];
            }
            header.check_repeats(&qualities)?;
        }
        let units = header.assign_units(&values, is_single)?;
        Ok(Self {
            fields: header.fields,
            values,
            device_id,
            qualities,
            has_one_for_each_device: !has_device,
            whole_names,
            are_times_ends,
            day,
            descriptions,
            units,
        })
    }

    pub(super) fn index(&self, field: Field) -> Option<usize> {
        self.fields.get(&field).copied()
    }

    /// Empty if there is no such column.
    pub(super) fn cell<'r>(&self, row: &'r StringRecord, field: Field) -> &'r str {
        self.index(field).and_then(|column| row.get(column)).unwrap_or_default()
    }

    /// The column with the units of a column of values.
    pub(super) fn units_of(&self, column: usize) -> Option<UnitColumn> {
        self.units.get(&column).copied()
    }
}

/// Returns the headings, and the columns whose whole heading names a device. `Sensor (North)` may be such a name, and is
/// then neither the column `sensor` nor in the unit `North`.
fn headings(sheet: &Sheet, options: &ReadingsOptions, devices: &Devices) -> (Vec<Heading>, Vec<usize>) {
    let mut headings: Vec<Heading> = sheet.header().iter().map(|text| Heading::new(text)).collect();
    let mut whole_names = Vec::new();
    for (column, heading) in headings.iter_mut().enumerate() {
        if options.attribute.is_some() && devices.is_whole_name(&heading.text, options.device.as_deref()) {
            heading.name.clone_from(&heading.text);
            heading.unit = None;
            whole_names.push(column);
        }
    }
    (headings, whole_names)
}

/// Whether a column names the device of each row.
pub(super) fn has_device_column(sheet: &Sheet, options: &ReadingsOptions) -> anyhow::Result<bool> {
    let headings: Vec<Heading> = sheet.header().iter().map(|text| Heading::new(text)).collect();
    let contents = contents(sheet)?;
    let has_units = |column: &usize| contents[*column] == Content::Units && units::is_label(&headings[*column].text);
    let reserved: Vec<usize> = (0..headings.len()).filter(has_units).collect();
    Ok(find_fields(&headings, &options.mappings(), &reserved).contains_key(&Field::Device))
}

impl<'s> Assignment<'s> {
    /// Assigns the fields that headings and contents show, and finds the columns of units.
    fn new(sheet: &'s Sheet, options: &'s ReadingsOptions, headings: Vec<Heading>) -> anyhow::Result<Self> {
        let mut header = Self {
            sheet,
            options,
            map: options.mappings(),
            headings,
            contents: contents(sheet)?,
            fields: BTreeMap::new(),
            unit_columns: Vec::new(),
        };
        // `Enhed` is no column of devices if it has units. Devices may have ids such as `m2`.
        let mut reserved = header.unassigned(|content| content == Content::Units);
        reserved.retain(|column| units::is_label(&header.headings[*column].text));
        header.fields = find_fields(&header.headings, &header.map, &reserved);
        if let Some(column) = header.unassigned(|content| content == Content::Zones).first() {
            header.fields.entry(Field::Zone).or_insert(*column);
        }
        let mut unit_columns = header.unassigned(|content| content == Content::Units);
        unit_columns.extend(header.fields.remove(&Field::Unit));
        let is_named_unit = |column: &usize| {
            let text = &header.headings[*column].text;
            units::is_label(text) || labelled_column(text, &header.headings).is_some()
        };
        unit_columns.extend(header.unassigned(Content::is_text).into_iter().filter(is_named_unit));
        unit_columns.sort_unstable();
        unit_columns.dedup();
        Ok(Self { unit_columns, ..header })
    }

    fn is_free(&self, column: usize) -> bool {
        !self.fields.values().any(|taken| *taken == column)
    }

    /// The columns with such content that are no fields, and that `--map` does not name.
    fn unassigned(&self, fits: impl Fn(Content) -> bool) -> Vec<usize> {
        let is_mapped = |column: usize| self.map.iter().any(|(_, name)| self.headings[column].is_named(name));
        let columns = (0..self.headings.len()).filter(|column| fits(self.contents[*column]));
        columns.filter(|column| self.is_free(*column) && !is_mapped(*column)).collect()
    }

    /// Completes the time of a row that has only an end, or a date and an hour. Returns whether the times are ends.
    fn assign_times(&mut self) -> anyhow::Result<bool> {
        if let Some(time) = self.fields.get(&Field::Time) {
            let is_end = is_until(&self.headings[*time]) || self.fields.get(&Field::Until) == Some(time);
            if is_end {
                self.fields.remove(&Field::Until);
            }
            return Ok(is_end);
        }
        if let Some(until) = self.fields.remove(&Field::Until) {
            self.fields.insert(Field::Time, until);
            return Ok(true);
        }
        let is_hour = |column: &usize| HOURS.iter().any(|name| self.headings[*column].is_named(name));
        let hour = self.unassigned(|content| content == Content::Numbers).into_iter().find(is_hour);
        if let Some((hour, date)) = hour.zip(self.fields.get(&Field::Date))
            && !has_clock(self.sheet, *date)?
        {
            self.fields.insert(Field::Time, hour);
        }
        Ok(false)
    }

    /// Fails if a column is missing that the options name, or that every file needs.
    fn check_fields(&self) -> anyhow::Result<()> {
        let Self { sheet, options, headings, fields, .. } = self;
        // The columns of `--map` may be in other parts of the file.
        if !sheet.is_part() {
            check_map(sheet, std::slice::from_ref(sheet), &self.map)?;
        }
        let found = sheet.quoted_header();
        let names_both = |column: usize| headings[column].name.contains(':') && self.is_free(column);
        let has_device_columns = options.attribute.is_some() || (0..headings.len()).any(names_both);
        ensure!(
            fields.contains_key(&Field::Device) || options.device.is_some() || has_device_columns,
            "{sheet} has no column `device`, only {found}: name it with --map device=COLUMN. If all rows are of one device, \
             set --device DISTRICT/DEVICE. If each device has a column, set --attribute ATTRIBUTE"
        );
        ensure!(
            fields.contains_key(&Field::Time) || fields.contains_key(&Field::Date),
            "{sheet} has no column `time`, only {found}: name it with --map time=COLUMN"
        );
        ensure!(
            !fields.contains_key(&Field::Attribute) || options.attribute.is_none(),
            "{sheet} names the attribute in each row: leave out --attribute"
        );
        Ok(())
    }

    /// The columns of a day's periods, if the headings are those and not devices or channels.
    fn find_day(&self, has_device: bool) -> anyhow::Result<Option<DayColumns>> {
        let sheet = self.sheet;
        let Some(day) = DayColumns::find(sheet.header()).map_err(|problem| anyhow!("{sheet}: {problem}"))? else {
            return Ok(None);
        };
        let first = &self.headings[day.columns[0]].text;
        let is_mapped = |column: &usize| self.map.iter().any(|(_, name)| self.headings[*column].is_named(name));
        if (!has_device && !first.contains(':')) || day.columns.iter().any(is_mapped) {
            return Ok(None);
        }
        let date = self.fields.get(&Field::Date).or(self.fields.get(&Field::Time));
        if day.labels == Labels::Numbers && date.map_or(Ok(false), |date| has_clock(sheet, *date))? {
            return Ok(None);
        }
        ensure!(
            has_device,
            "{sheet} has no column `device`: name it with --map device=COLUMN, or set --device DISTRICT/DEVICE"
        );
        if let Some(other) = day.other_set.filter(|_| !day.are_interleaved())
            && !self.contents[other].is_text()
        {
            bail!(
                "{sheet} has two sets of columns for a day, from `{first}` and from `{}`: remove one",
                self.headings[other].text
            );
        }
        Ok(Some(day))
    }

    /// Takes a column that describes the only value of each row as the column of attributes.
    fn assign_descriptions(&mut self, has_day: bool) -> Option<Descriptions> {
        let describes = |column: &usize| {
            self.contents[*column] == Content::Descriptions || is_for_descriptions(&self.headings[*column])
        };
        let column = self.unassigned(Content::is_text).into_iter().find(describes)?;
        let named = |name: &str| self.headings.iter().position(|heading| heading.is_named(name));
        let attributes = self.map.iter().filter(|(name, _)| !is_field(name));
        let mapped: Vec<_> = attributes.filter_map(|(name, heading)| Some((name.clone(), named(heading)?))).collect();
        let has_values = has_day || self.options.attribute.is_some() || self.fields.contains_key(&Field::Value);
        let given = match &mapped[..] {
            _ if self.fields.contains_key(&Field::Attribute) || self.unit_columns.contains(&column) => return None,
            [] if has_values => self.options.attribute.clone(),
            [(attribute, value)] if self.has_only_value(*value) => {
                self.fields.insert(Field::Value, *value);
                Some(attribute.clone())
            }
            _ => return None,
        };
        self.fields.insert(Field::Attribute, column);
        Some(Descriptions { given })
    }

    /// Whether the descriptions of a row can only be meant for its column `value`.
    fn has_only_value(&self, value: usize) -> bool {
        Field::named(&self.headings[value].name) == Some(Field::Value)
            || self.headings.iter().any(is_for_descriptions)
            || self.unassigned(|content| content == Content::Numbers).is_empty()
    }

    /// The column of values in a file with one value in each row: the `named` one, or the only one with numbers.
    fn only_value(&self, named: Option<usize>, mut free: Vec<usize>) -> anyhow::Result<usize> {
        let sheet = self.sheet;
        free.retain(|column| self.contents[*column] == Content::Numbers && !self.headings[*column].text.is_empty());
        match (named, &free[..]) {
            (Some(value), _) => Ok(value),
            (None, [only]) if self.options.attribute.is_some() => Ok(*only),
            _ => {
                bail!("{sheet} has no column `value`, only {}: name it with --map value=COLUMN", sheet.quoted_header())
            }
        }
    }

    fn check_repeats(&self, qualities: &QualityColumns) -> anyhow::Result<()> {
        for (index, heading) in self.headings.iter().enumerate().filter(|(_, heading)| !heading.text.is_empty()) {
            let first = self.headings[..index].iter().position(|other| other.text == heading.text);
            // A unit or a remark may follow each value, and meters repeat their manufacturer's own records.
            let may_repeat = |first: usize| {
                let is_about_values = self.unit_columns.contains(&index) || qualities.contains(index);
                let is_unread = BusRecord::of(&heading.text).is_some_and(|record| record.attributes.is_empty());
                is_about_values || is_unread || (self.contents[index].is_text() && self.is_free(first))
            };
            ensure!(first.is_none_or(may_repeat), "{} has the column `{}` twice: rename one", self.sheet, heading.text);
        }
        Ok(())
    }

    /// The column of units for each of `values`. With `is_single`, they all have the same attribute.
    fn assign_units(&self, values: &[usize], is_single: bool) -> anyhow::Result<BTreeMap<usize, UnitColumn>> {
        let numbers: Vec<usize> =
            values.iter().copied().filter(|column| is_single || self.contents[*column] == Content::Numbers).collect();
        let mut units = assign_units(&self.headings, &numbers, &self.unit_columns);
        if is_single {
            units.values_mut().for_each(|unit| unit.is_shared = false);
            return Ok(units);
        }
        let is_used = |column: &usize| units.values().any(|unit| unit.index == *column);
        if let Some(unused) = self.unit_columns.iter().find(|column| !is_used(column))
            && !numbers.is_empty()
        {
            ensure!(
                !self.options.units.is_empty(),
                "{}: column {} has units, but it is not clear of which values: move it behind their column, or set \
                 --unit ATTRIBUTE=UNIT",
                self.sheet,
                unused + 1
            );
        }
        Ok(units)
    }
}

/// The column of which a heading such as `level_unit` has the units.
fn labelled_column(text: &str, headings: &[Heading]) -> Option<usize> {
    let name = units::labelled_name(text)?;
    headings.iter().position(|heading| heading.is_named(&name))
}

/// Gives each column of `numbers` the column of units that names it. The others get the only one, or the next one, or the
/// previous one in a file whose units precede their values.
fn assign_units(headings: &[Heading], numbers: &[usize], unit_columns: &[usize]) -> BTreeMap<usize, UnitColumn> {
    let owner = |unit: &usize| labelled_column(&headings[*unit].text, headings);
    let unnamed: Vec<usize> = unit_columns.iter().copied().filter(|unit| owner(unit).is_none()).collect();
    let precede = unnamed.first().is_some_and(|first| numbers.iter().all(|column| first < column));
    let unit_of = |column: usize| {
        let named = unit_columns.iter().find(|unit| owner(unit) == Some(column));
        let previous = unnamed.iter().rfind(|unit| **unit < column);
        let next = unnamed.iter().find(|unit| **unit > column);
        let beside = if precede { previous } else { next };
        named.or(if unnamed.len() == 1 { unnamed.first() } else { beside }).copied()
    };
    let assigned: Vec<(usize, usize)> =
        numbers.iter().filter_map(|column| Some((*column, unit_of(*column)?))).collect();
    let is_shared = |index: usize| assigned.iter().filter(|(_, unit)| *unit == index).count() > 1;
    assigned.iter().map(|&(column, index)| (column, UnitColumn { index, is_shared: is_shared(index) })).collect()
}

/// The device and the attribute in a heading such as `zone-1:inflow (l/s)`.
pub(super) fn split_heading(text: &str) -> (&str, &str) {
    text.rsplit_once(':').map_or((text, text), |(device, attribute)| (device.trim(), attribute.trim()))
}
