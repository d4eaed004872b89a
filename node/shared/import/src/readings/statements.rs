//! What a file states about its time zone and its units, outside of the cells with times and values. Each statement is used,
//! or the file is refused. Pure.

use std::collections::BTreeMap;

use csv::StringRecord;
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;

use super::ReadingsOptions;
use super::columns::{Columns, Field, UnitColumn};
use super::titles;
use super::units::{self, TitleUnit};
use super::values::{self, Values};
use super::zones::{self, Stated};
use crate::devices::Heading;
use crate::sheet::Sheet;

pub(super) struct Statements {
    /// In the city's zone.
    now: ZonedDateTime,
    /// Of times without an offset.
    pub(super) zone: TimeZone,
    /// A text that speaks of a zone, and does not say for certain which one the rows have.
    pub(super) unclear_zone: Option<String>,
    /// The title that states `zone`.
    zone_title: Option<String>,
    is_zone_stated: bool,
    /// A title says that each time is the end of an interval.
    pub(super) are_times_ends: bool,
    /// The rows have periods of a day in place of times.
    pub(super) has_periods: bool,
    /// Those of the title rows that belong to no column.
    pub(super) title_units: Vec<TitleUnit>,
    /// By column: from a row of units, or from a heading that does not name the attribute.
    column_units: BTreeMap<usize, Vec<String>>,
    /// The units in columns that several columns of values share, and whether one of them has taken it.
    shared_units: BTreeMap<String, bool>,
    /// The rows that continue the header are over.
    pub(super) has_seen_values: bool,
    has_row_of_units: bool,
    pub(super) notes: Vec<String>,
    pub(super) warnings: Vec<String>,
}

impl Statements {
    /// Those of the header and the rows above it. `now` is in the city's time zone.
    pub(super) fn read(
        sheet: &Sheet,
        columns: &Columns,
        options: &ReadingsOptions,
        now: &ZonedDateTime,
    ) -> anyhow::Result<Self> {
        let header = sheet.header();
        let titles = titles::paired(sheet.titles()?);
        let mut statements = Self {
            zone: options.time_zone.clone().unwrap_or_else(|| now.time_zone().clone()),
            now: now.clone(),
            unclear_zone: None,
            zone_title: None,
            is_zone_stated: false,
            are_times_ends: titles.iter().any(|row| titles::states_ends(row)),
            has_periods: false,
            title_units: Vec::new(),
            column_units: BTreeMap::new(),
            shared_units: BTreeMap::new(),
            has_seen_values: false,
            has_row_of_units: false,
            notes: Vec::new(),
            warnings: Vec::new(),
        };
        let headings = [Field::Time, Field::Date].into_iter().filter_map(|field| Some(&header[columns.index(field)?]));
        let of_headings = headings.filter_map(|text| Some((text.clone(), zones::of_heading(text)?)));
        let lines = titles.iter().map(|cells| cells.join(" ").trim().to_owned());
        let mut of_titles: Vec<_> = lines.filter_map(|text| zones::of_title(&text).map(|zone| (text, zone))).collect();
        of_titles.sort_by_key(|(_, stated)| *stated == Stated::Unclear);
        let first_title = of_titles.first().map(|(text, _)| text.clone());
        if let Some((text, stated)) = of_headings.chain(of_titles).next() {
            statements.state_zone(stated, &text, options);
            statements.is_zone_stated = true;
            statements.zone_title = first_title.filter(|title| *title == text);
        }

        let has_other_headings = columns.index(Field::Attribute).is_some() || options.attribute.is_some();
        for column in columns.values.iter().filter(|column| has_other_headings && !columns.whole_names.contains(column))
        {
            let text = &header[*column];
            // An id such as `pump-2-a` has no unit.
            let bracketed = Heading::new(text).unit.filter(|_| text.ends_with([')', ']']) || text.contains(' '));
            let stated =
                if columns.has_one_for_each_device { Vec::from_iter(bracketed) } else { units::of_heading(text) };
            statements.column_units.insert(*column, stated);
        }
        for unit in titles.iter().flat_map(|cells| units::of_title(cells, &columns.values)) {
            match unit.column {
                Some(column) => statements.column_units.entry(column).or_default().push(unit.unit),
                None => statements.title_units.push(unit),
            }
        }
        Ok(statements)
    }

    /// Leaves the zone open if only the title of an `earlier` header states one, since it may be meant for the whole file.
    pub(super) fn follow(&mut self, earlier: &Self) {
        let has_other_zone = earlier.zone != self.zone || earlier.unclear_zone.is_some();
        if !self.is_zone_stated && self.unclear_zone.is_none() && has_other_zone {
            self.unclear_zone.clone_from(&earlier.zone_title);
            self.zone_title.clone_from(&earlier.zone_title);
        }
    }

    /// Takes a row without times and numbers as a row of units. Below the first values, it must have a unit that is known.
    pub(super) fn add_row(&mut self, row: &StringRecord, columns: &Columns, options: &ReadingsOptions) -> bool {
        let cells = columns.values.iter().filter_map(|column| Some((*column, units::bare(row.get(*column)?))));
        let cells: Vec<_> = cells.filter(|(_, cell)| !cell.is_empty() && !values::is_missing(cell)).collect();
        let has_known_unit = cells.iter().any(|(_, cell)| units::is_unit(cell));
        if self.has_seen_values && !has_known_unit {
            return false;
        }
        // Loggers add a third row, with words such as `Avg`.
        let is_remark = self.has_row_of_units && !self.has_seen_values;
        if !is_remark {
            for (column, cell) in cells {
                let mut stated = units::of_heading(cell);
                stated.insert(0, cell.to_owned());
                self.column_units.insert(column, stated);
            }
        }
        self.has_row_of_units |= has_known_unit;
        for text in [Field::Time, Field::Date].map(|field| columns.cell(row, field)) {
            if let Some(stated) = zones::of_heading(text) {
                self.state_zone(stated, text, options);
            }
        }
        true
    }

    fn state_zone(&mut self, stated: Stated, text: &str, options: &ReadingsOptions) {
        match stated {
            Stated::Zone(zone) => self.set_zone(zone, text, options),
            Stated::Local => self.set_zone(self.now.time_zone().clone(), text, options),
            Stated::StandardTime => self.set_zone(standard_time(&self.now), text, options),
            Stated::Unclear => self.unclear_zone = options.time_zone.is_none().then(|| text.to_owned()),
        }
    }

    fn set_zone(&mut self, zone: TimeZone, text: &str, options: &ReadingsOptions) {
        if options.time_zone.is_none() {
            self.notes.push(format!("the time zone is that of `{text}`"));
            self.zone = zone;
            self.unclear_zone = None;
        } else if zone != self.zone {
            self.warnings.push(format!("--time-zone overrides the zone of `{text}`"));
        }
    }

    pub(super) fn column_units(&self, column: usize) -> &[String] {
        self.column_units.get(&column).map_or(&[], Vec::as_slice)
    }

    /// The unit that a column of units gives to a value of the row; empty if it gives none.
    pub(super) fn row_unit<'r>(
        &mut self,
        row: &'r StringRecord,
        column: Option<UnitColumn>,
        values: &Values,
    ) -> &'r str {
        let Some(column) = column else { return "" };
        let unit = units::bare(row.get(column.index).unwrap_or_default());
        if !column.is_shared || unit.is_empty() {
            return unit;
        }
        let is_taken = values.takes(unit);
        let is_used = is_taken || values.has_given_unit();
        match self.shared_units.get_mut(unit) {
            Some(was_used) => *was_used |= is_used,
            None => self.shared_units.extend([(unit.to_owned(), is_used)]),
        }
        if is_taken { unit } else { "" }
    }

    /// Fails if the file states a unit for its values that fits none of them.
    pub(super) fn check_all_are_used(&self, all: &[Values]) -> Result<(), String> {
        let fits = |unit: &str| all.iter().any(|values| values.has_given_unit() || values.conversion(unit).is_some());
        let labelled = self.title_units.iter().filter(|title| title.is_labelled && !all.is_empty());
        let mut unused = labelled.map(|title| &title.unit).filter(|unit| !fits(unit));
        let mut untaken = self.shared_units.iter().filter(|(_, is_taken)| !**is_taken).map(|(unit, _)| unit);
        match unused.next().or_else(|| untaken.next()) {
            Some(unit) => Err(format!(
                "it states the unit `{unit}`, which fits none of the imported values: set theirs with --unit ATTRIBUTE=UNIT"
            )),
            None => Ok(()),
        }
    }
}

/// The lower one of a zone's offsets in January and July.
fn standard_time(now: &ZonedDateTime) -> TimeZone {
    let offset = |month| {
        let noon = jiff::civil::date(now.year(), month, 1).at(12, 0, 0, 0);
        now.time_zone().to_zoned_datetime(noon).map_or(now.offset(), |time| time.offset())
    };
    offset(1).min(offset(7)).to_time_zone()
}
