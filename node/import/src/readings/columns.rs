//! Which columns say where and when a value was observed, and which have values, and which have their units. Pure.

use std::collections::BTreeMap;

use anyhow::{bail, ensure};
use csv::StringRecord;
use kvarter_kit::time;

use super::quality::QualityColumns;
use super::{Devices, ReadingsOptions, units, values, zones};
use crate::devices::{Heading, plain};
use crate::sheet::Sheet;

/// So many cells of a column show what it holds.
const SAMPLE_CELLS: usize = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    Device,
    District,
    Time,
    /// With a column for the time of day, or alone.
    Date,
    /// The end of an interval that begins at the time.
    Until,
    /// A time zone, or the hours by which the time is ahead of UTC.
    Zone,
    Microsecond,
    /// These three: with a row for each value.
    Attribute,
    Value,
    Unit,
}

/// The known headings of each field as [`plain`] gives them, the preferred ones first. `enhed` is Danish for both
/// device and unit.
const HEADINGS: [(Field, &[&str]); 10] = [
    (
        Field::Device,
        &[
            "device",
            "deviceid",
            "deveui",
            "sensorid",
            "sensor",
            "enhedsid",
            "maalepunkt",
            "maalepunktid",
            "maalepunktsid",
            "id",
            "enhed",
        ],
    ),
    (Field::District, &["district", "distrikt"]),
    (
        Field::Time,
        &[
            "time",
            "timestamp",
            "datetime",
            "observedat",
            "dateobserved",
            "tidspunkt",
            "tidsstempel",
            "datotid",
            "tid",
            "klokkeslaet",
            "klokken",
            "kl",
            "from",
            "fra",
            "fradato",
            "fratid",
            "fratidspunkt",
            "start",
            "starttime",
            "starttid",
            "starttidspunkt",
            "intervalstart",
        ],
    ),
    (Field::Date, &["date", "dato"]),
    (
        Field::Until,
        &[
            "until",
            "to",
            "til",
            "tildato",
            "tiltid",
            "tiltidspunkt",
            "end",
            "endtime",
            "slut",
            "sluttid",
            "sluttidspunkt",
            "intervalend",
        ],
    ),
    (Field::Zone, &["utcoffset", "gmtoffset", "timezone", "tidszone", "tz"]),
    (Field::Microsecond, &["microsecond", "mikrosekund"]),
    (Field::Attribute, &["attribute", "attribut", "parameter", "variable"]),
    (Field::Value, &["value", "vaerdi"]),
    (Field::Unit, &["unit", "enhed"]),
];

impl Field {
    /// The field that `--map` means by `name`.
    pub(super) fn named(name: &str) -> Option<Self> {
        let name = plain(name);
        HEADINGS.iter().find(|(_, headings)| headings.contains(&name.as_str())).map(|(field, _)| *field)
    }
}

/// What most cells of a column are.
#[derive(Clone, Copy, PartialEq)]
enum Content {
    /// Or nothing.
    Numbers,
    Units,
    Zones,
    Texts,
}

/// Counts of a column's first cells.
#[derive(Clone, Copy, Default)]
struct Sample {
    filled: usize,
    numbers: usize,
    units: usize,
    zones: usize,
}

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
    /// By column of values.
    units: BTreeMap<usize, UnitColumn>,
}

#[derive(Clone, Copy)]
pub(super) struct UnitColumn {
    pub(super) index: usize,
    /// It stands beside several columns of numbers, and may be meant for some of them.
    pub(super) is_shared: bool,
}

impl Columns {
    pub(super) fn of(sheet: &Sheet, options: &ReadingsOptions, devices: &Devices) -> anyhow::Result<Self> {
        let map = options.mappings();
        let (headings, mut whole_names) = headings(sheet, options, devices);
        let contents = contents(sheet)?;
        let is_mapped = |column: usize| map.iter().any(|(_, name)| headings[column].is_named(name));
        let with = |content: Content| {
            let columns = (0..headings.len()).filter(|column| contents[*column] == content && !is_mapped(*column));
            columns.collect::<Vec<_>>()
        };
        let mut unit_columns = with(Content::Units);
        // `Enhed` is no column of devices if it has units. Devices may have ids such as `m2`.
        let reserved: Vec<usize> =
            unit_columns.iter().copied().filter(|column| units::is_label(&headings[*column].text)).collect();
        let mut fields = find_fields(&headings, &map, &reserved);
        let is_free = |fields: &BTreeMap<Field, usize>, column: usize| !fields.values().any(|taken| *taken == column);
        if let Some(column) = with(Content::Zones).into_iter().find(|column| is_free(&fields, *column)) {
            fields.entry(Field::Zone).or_insert(column);
        }
        unit_columns.retain(|column| is_free(&fields, *column));
        unit_columns.extend(fields.remove(&Field::Unit));
        let is_named_unit = |column: &usize| {
            let text = &headings[*column].text;
            is_free(&fields, *column) && (units::is_label(text) || labelled_column(text, &headings).is_some())
        };
        unit_columns.extend(with(Content::Texts).into_iter().filter(is_named_unit));
        unit_columns.sort_unstable();
        unit_columns.dedup();
        if !fields.contains_key(&Field::Time)
            && let Some(until) = fields.get(&Field::Until)
        {
            fields.insert(Field::Time, *until);
        }
        let are_times_ends = fields.get(&Field::Time).is_some_and(|time| is_until(&headings[*time]));
        if are_times_ends {
            fields.remove(&Field::Until);
        }
        check_fields(sheet, &headings, &fields, options)?;

        let has_device = fields.contains_key(&Field::Device) || options.device.is_some();
        if fields.contains_key(&Field::Device) && options.device.is_none() {
            whole_names.clear();
        }
        let is_single = fields.contains_key(&Field::Attribute) || (has_device && options.attribute.is_some());
        let value = fields.remove(&Field::Value).filter(|_| is_single);
        let mut values: Vec<usize> =
            (0..headings.len()).filter(|column| is_free(&fields, *column) && !unit_columns.contains(column)).collect();
        let device_id = headings.iter().position(|heading| plain(&heading.name) == "deviceid");
        let qualities = QualityColumns::of(&headings, &map);
        values.retain(|column| Some(*column) != device_id && !qualities.contains(*column));
        values.retain(|column| !options.listed_columns.contains(column));
        if is_single {
            values.retain(|column| contents[*column] == Content::Numbers && !headings[*column].text.is_empty());
            let only = values.first().copied().filter(|_| values.len() == 1 && options.attribute.is_some());
            let Some(value) = value.or(only) else {
                bail!("{sheet} has no column `value`, only {}: name it with --map value=COLUMN", sheet.quoted_header());
            };
            values = vec![value];
        }
        for (index, heading) in headings.iter().enumerate().filter(|(_, heading)| !heading.text.is_empty()) {
            let first = headings[..index].iter().position(|other| other.text == heading.text);
            // A unit or a remark may follow each value.
            let may_repeat = |first: usize| {
                let is_about_values = unit_columns.contains(&index) || qualities.contains(index);
                is_about_values || (contents[index] == Content::Texts && is_free(&fields, first))
            };
            ensure!(first.is_none_or(may_repeat), "{sheet} has the column `{}` twice: rename one", heading.text);
        }
        let numbers: Vec<usize> =
            values.iter().copied().filter(|column| is_single || contents[*column] == Content::Numbers).collect();
        let units = assign_units(&headings, &numbers, &unit_columns);
        let is_used = |column: &usize| units.values().any(|unit| unit.index == *column);
        if let Some(unused) = unit_columns.iter().find(|column| !is_used(column))
            && !is_single
            && !numbers.is_empty()
        {
            ensure!(
                !options.units.is_empty(),
                "{sheet}: column {} has units, but it is not clear of which values: move it behind their column, or set \
                 --unit ATTRIBUTE=UNIT",
                unused + 1
            );
        }
        let has_one_for_each_device = !has_device;
        Ok(Self { fields, values, device_id, qualities, has_one_for_each_device, whole_names, are_times_ends, units })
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

/// Fails if a column is missing that the options name, or that every file needs.
fn check_fields(
    sheet: &Sheet,
    headings: &[Heading],
    fields: &BTreeMap<Field, usize>,
    options: &ReadingsOptions,
) -> anyhow::Result<()> {
    let found = sheet.quoted_header();
    for (name, column) in &options.mappings() {
        let is_needed = Field::named(name).is_some() || !fields.contains_key(&Field::Attribute);
        let is_there = headings.iter().any(|heading| heading.is_named(column));
        ensure!(is_there || !is_needed, "{sheet} has no column `{column}`, only {found}");
    }
    let names_both = |column: usize| headings[column].name.contains(':') && !fields.values().any(|it| *it == column);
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

/// Reads rows until each column has shown what it holds.
fn contents(sheet: &Sheet) -> anyhow::Result<Vec<Content>> {
    let mut samples = vec![Sample::default(); sheet.header().len()];
    let mut rows = sheet.rows()?;
    while samples.iter().any(|sample| sample.filled < SAMPLE_CELLS)
        && let Some((_, row)) = rows.next()?
    {
        samples.iter_mut().zip(row).for_each(|(sample, cell)| sample.add(cell));
    }
    Ok(samples.into_iter().map(Sample::content).collect())
}

impl Sample {
    fn add(&mut self, cell: &str) {
        if self.filled == SAMPLE_CELLS || cell.is_empty() || values::is_missing(cell) {
            return;
        }
        self.filled += 1;
        let is_offset = cell.starts_with(['+', '-']) && cell.contains(':');
        // A capital letter is more often a mark of quality than a unit.
        let is_mark = units::is_letter(cell) && cell.starts_with(char::is_uppercase);
        if values::begins_with_number(cell) && !is_offset {
            self.numbers += 1;
        } else if units::is_unit(units::bare(cell)) && !is_mark {
            self.units += 1;
        } else if zones::of_cell(cell).is_some() && !is_mark {
            self.zones += 1;
        }
    }

    fn content(self) -> Content {
        if self.filled == 0 || (self.numbers > 0 && self.numbers >= self.units) {
            Content::Numbers
        } else if 2 * self.units >= self.filled {
            Content::Units
        } else if 2 * self.zones > self.filled {
            Content::Zones
        } else {
            Content::Texts
        }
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

/// How much a row looks like the header.
pub(super) fn score(cells: &[&str], map: &[(String, String)]) -> usize {
    // Such as the titles `Date;2026-12-01` and `All times in UTC`.
    let filled = cells.iter().filter(|cell| !cell.is_empty()).count();
    if filled < 2 || cells.iter().any(|cell| time::parse_local(cell).is_some()) {
        return 0;
    }
    let headings: Vec<Heading> = cells.iter().map(|text| Heading::new(text)).collect();
    let fields = find_fields(&headings, map, &[]);
    let mapped = map.iter().filter(|(_, column)| headings.iter().any(|heading| heading.is_named(column)));
    let has_time = fields.contains_key(&Field::Time) || fields.contains_key(&Field::Date);
    // A workbook may begin with a sheet of its devices.
    if !has_time && !fields.contains_key(&Field::Until) {
        return 0;
    }
    fields.len() + mapped.count() + 2 * usize::from(has_time)
}

fn is_until(heading: &Heading) -> bool {
    Field::named(&heading.name) == Some(Field::Until)
}

/// `reserved` columns are no fields.
fn find_fields(headings: &[Heading], map: &[(String, String)], reserved: &[usize]) -> BTreeMap<Field, usize> {
    let mut fields = BTreeMap::new();
    let mut taken = reserved.to_vec();
    for (name, column) in map {
        let column = headings.iter().position(|heading| heading.is_named(column));
        taken.extend(column);
        fields.extend(Field::named(name).zip(column));
    }
    let mut take = |field: Field, fits: &dyn Fn(usize) -> bool| {
        if !fields.contains_key(&field)
            && let Some(column) = (0..headings.len()).find(|column| !taken.contains(column) && fits(*column))
        {
            fields.insert(field, column);
            taken.push(column);
        }
    };
    for (field, names) in HEADINGS {
        names.iter().for_each(|name| take(field, &|column| headings[column].is_named(name)));
    }
    // A heading may go on with its zone, as `Date Time GMT+01:00` and `HourUTC` do.
    let is_zoned = |column: usize, words: &[&str]| {
        let text = &headings[column].text;
        words.iter().any(|word| plain(text).contains(word)) && zones::of_heading(text).is_some()
    };
    take(Field::Time, &|column| is_zoned(column, &["time", "hour", "tid"]));
    take(Field::Date, &|column| is_zoned(column, &["date", "dato"]));
    // As in lists, a first column such as `Beholdernr.` has the ids.
    let is_id = |heading: &Heading| ["id", "nr", "nummer"].iter().any(|ending| plain(&heading.text).ends_with(ending));
    take(Field::Device, &|column| column == 0 && is_id(&headings[0]));
    fields
}
