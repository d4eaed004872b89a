//! Finds the time or the day of each row, in whichever way the file's columns give it.
//!
//! The meters of a file share their times, so each written time is read once and then remembered.

use std::collections::{BTreeSet, HashMap};

use csv::StringRecord;
use jiff::ZonedDateTime;

use super::columns::{Columns, Field};
use super::dates::DateOrder;
use super::periods::{Day, Numbering};
use super::statements::Statements;
use super::times::{Moment, Times};
use super::{ReadingsOptions, values};
use crate::sheet::Sheet;

/// Enough for the quarter hours of a year. The memory begins anew when it is full.
const REMEMBERED_TIMES: usize = 1 << 16;
const TIME_FIELDS: [Field; 5] = [Field::Date, Field::Time, Field::Until, Field::Zone, Field::Microsecond];
/// The directives of `--time-format` that include an hour.
const HOUR_DIRECTIVES: [&str; 12] = ["%H", "%-H", "%_H", "%I", "%-I", "%k", "%l", "%R", "%T", "%r", "%X", "%s"];

pub(super) struct Schedule<'a> {
    times: Times<'a>,
    pub(super) numbering: Option<Numbering>,
    sheet: Sheet,
    /// The numbers that have values on the days when summer time begins, by their written dates.
    short_days: HashMap<String, BTreeSet<usize>>,
    /// The columns that determine a row's time, and their cells in the present row.
    key_columns: Vec<usize>,
    key: String,
    moments: HashMap<String, Moment>,
    days: HashMap<String, Day>,
}

impl<'a> Schedule<'a> {
    /// Finds how the rows give their times, and notes what was decided.
    pub(super) fn of(
        sheet: &Sheet,
        columns: &Columns,
        options: &'a ReadingsOptions,
        statements: &mut Statements,
        now: &ZonedDateTime,
    ) -> anyhow::Result<Self> {
        let format = options.time_format.as_deref();
        let mut times = Times::new(format, now.clone());
        times.is_zone_given = options.time_zone.is_some();
        times.has_ranges = options.per_interval && format.is_none();
        let is_stated = options.times_are_ends || columns.are_times_ends || statements.are_times_ends;
        times.are_ends = options.per_interval && is_stated && columns.index(Field::Until).is_none();
        if format.is_none() {
            let (order, note) = DateOrder::of(sheet, columns)?;
            times.slash_order = order;
            statements.notes.extend(note);
        }
        let has_hour = format.is_some_and(|format| HOUR_DIRECTIVES.iter().any(|directive| format.contains(directive)));
        let numbering = match (columns.index(Field::Date), columns.index(Field::Time)) {
            (Some(_), Some(column)) if !has_hour && columns.day.is_none() => {
                Numbering::of(sheet, column, is_stated, options.interval_length_us())?
            }
            _ => None,
        };
        let has_only_times = columns.day.is_none() && numbering.is_none() && columns.index(Field::Until).is_none();
        if options.per_interval && has_only_times && !times.are_ends {
            times.are_ends = times.has_end_of_day(sheet, columns)?;
        }
        let has_periods = columns.day.is_some() || numbering.is_some_and(|it| !matches!(it, Numbering::Clock));
        if has_periods {
            statements.notes.push("the periods of each day are counted from its midnight".to_owned());
        }
        statements.has_periods = has_periods;
        let key_columns = TIME_FIELDS.into_iter().filter_map(|field| columns.index(field)).collect();
        Ok(Self {
            times,
            numbering,
            sheet: sheet.clone(),
            short_days: HashMap::new(),
            key_columns,
            key: String::new(),
            moments: HashMap::new(),
            days: HashMap::new(),
        })
    }

    pub(super) fn times(&self) -> &Times<'a> {
        &self.times
    }

    /// Forgets all times, since the caller may change how they are read.
    pub(super) fn times_mut(&mut self) -> &mut Times<'a> {
        self.moments.clear();
        self.days.clear();
        &mut self.times
    }

    pub(super) fn moment(&mut self, row: &StringRecord, columns: &Columns) -> Result<Moment, String> {
        self.set_key(row);
        if let Some(moment) = self.moments.get(&self.key) {
            return Ok(*moment);
        }
        let moment = self.read(row, columns)?;
        Ok(remember(&mut self.moments, &self.key, moment))
    }

    /// The day of a row that has a column for each period.
    pub(super) fn day(&mut self, row: &StringRecord, columns: &Columns) -> Result<Day, String> {
        self.set_key(row);
        if let Some(day) = self.days.get(&self.key) {
            return Ok(*day);
        }
        let field = if columns.index(Field::Date).is_some() { Field::Date } else { Field::Time };
        let day = self.times.read_day(columns.cell(row, field), columns.cell(row, Field::Zone))?;
        Ok(remember(&mut self.days, &self.key, day))
    }

    fn read(&mut self, row: &StringRecord, columns: &Columns) -> Result<Moment, String> {
        let Some(numbering) = self.numbering else { return self.times.read(row, columns) };
        let [date, number, zone] = [Field::Date, Field::Time, Field::Zone].map(|field| columns.cell(row, field));
        let number: u8 = number.parse().map_err(|_not_digits| format!("`{number}` is not the number of a period"))?;
        if matches!(numbering, Numbering::Clock) {
            return self.times.read_hour(date, number, zone);
        }
        let day = self.times.read_day(date, zone)?;
        let mut number = usize::from(number);
        if day.is_short() {
            if !self.short_days.contains_key(date) {
                let numbers = self.numbers_on(date, columns).map_err(|error| error.to_string())?;
                self.short_days.insert(date.to_owned(), numbers);
            }
            number = numbering.without_skipped_hour(number, &day, &self.short_days[date])?;
        }
        Ok(Moment::of_period(numbering.period_us(number, &day)?))
    }

    /// The numbers of the periods that have a value on `date`.
    fn numbers_on(&self, date: &str, columns: &Columns) -> anyhow::Result<BTreeSet<usize>> {
        let mut numbers = BTreeSet::new();
        let mut rows = self.sheet.rows()?;
        while let Some((_, row)) = rows.next()? {
            let has_value = |column: &usize| row.get(*column).is_some_and(values::begins_with_number);
            if columns.cell(row, Field::Date) == date && columns.values.iter().any(has_value) {
                numbers.extend(columns.cell(row, Field::Time).parse::<usize>().ok());
            }
        }
        Ok(numbers)
    }

    fn set_key(&mut self, row: &StringRecord) {
        self.key.clear();
        for column in &self.key_columns {
            self.key.push_str(row.get(*column).unwrap_or_default());
            self.key.push('\0');
        }
    }
}

fn remember<T: Copy>(memory: &mut HashMap<String, T>, key: &str, value: T) -> T {
    if memory.len() == REMEMBERED_TIMES {
        memory.clear();
    }
    memory.insert(key.to_owned(), value);
    value
}
