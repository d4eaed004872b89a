//! Finds the headers of a file that has several, as the reports of M-Bus gateways and joined files do.
//!
//! A section is a header with the titles above it and the rows below it. Sections with the same header and the same
//! statements in their titles form one part, which is then read like a file of its own. A header for each of many meters
//! therefore costs little. A device that the titles name becomes a column of its part.

use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

use anyhow::{bail, ensure};
use csv::StringRecord;
use kvarter_kit::counted;

use super::headings::{self, Field};
use super::periods::DayColumns;
use super::{ReadingsOptions, dates, titles, units};
use crate::devices::{Heading, plain};
use crate::sheet::{PartHead, Parts, Rows, SEPARATORS, Sheet, TITLE_ROWS_MAX};

/// A row with fewer cells may be a label with its value.
const TABLE_CELLS_MIN: usize = 3;

pub(super) struct Division {
    /// There is at least one.
    pub(super) parts: Vec<Sheet>,
    /// Sentences that say which rows are no readings.
    pub(super) notes: Vec<String>,
}

struct Header {
    cells: Vec<String>,
    time_columns: Vec<usize>,
    /// The heading of the first of them, as [`plain`] gives it.
    time_name: String,
    /// The columns that are no fields.
    other_columns: Vec<usize>,
    has_device: bool,
    /// Neither a column nor the headings name devices.
    needs_device: bool,
}

/// Rows are counted from 0, without the empty ones.
struct Section {
    /// Its first title, or else its header.
    first_row: usize,
    header_row: usize,
    header: Rc<Header>,
    data_rows: usize,
    /// Whether its first row has a number outside of the fields.
    has_values: bool,
    /// Whether its times have only digits.
    has_bare_times: bool,
}

/// Rows in succession that have no readings. They are titles if a header follows.
struct Interruption {
    first_row: usize,
    first_line: u64,
    /// Its first row has only words, and another width than the header.
    begins_table: bool,
    /// A line that repeats a heading, although it is no header.
    doubtful_line: Option<u64>,
}

struct Scan<'a> {
    sheet: &'a Sheet,
    options: &'a ReadingsOptions,
    map: Vec<(String, String)>,
    /// The header that the sheet was opened with.
    main: Rc<Header>,
    known: HashMap<Vec<String>, Rc<Header>>,
    sections: Vec<Section>,
    /// The headers without rows, which are no titles of the next one.
    empty_headers: BTreeSet<usize>,
    interruption: Option<Interruption>,
}

/// Divides `sheet` into parts with one header each. Most files are their own only part.
pub(super) fn divide(sheet: &Sheet, options: &ReadingsOptions) -> anyhow::Result<Division> {
    let whole = || Division { parts: vec![sheet.clone()], notes: Vec::new() };
    let map = options.mappings();
    let Some(main) = Header::of(sheet.header(), options, &map).map(Rc::new) else { return Ok(whole()) };
    let mut scan = Scan {
        sheet,
        options,
        map,
        main,
        known: HashMap::new(),
        sections: Vec::new(),
        empty_headers: BTreeSet::new(),
        interruption: None,
    };
    let mut rows = sheet.all_rows();
    let mut count = 0;
    while let Some((line, row)) = rows.next()? {
        scan.add(count, line, row)?;
        count += 1;
    }
    let is_footer = |rest: &Interruption| rest.begins_table && (2..=TITLE_ROWS_MAX).contains(&(count - rest.first_row));
    let footer = scan.interruption.take().filter(is_footer);
    let has_titled_device = scan.main.needs_device && titles::device(&titles::paired(sheet.titles()?)).is_some();
    if scan.sections.is_empty() || (scan.sections.len() == 1 && footer.is_none() && !has_titled_device) {
        return Ok(whole());
    }
    let parts = scan.copy(footer.as_ref().map_or(count, |footer| footer.first_row))?;
    if parts.is_empty() {
        return Ok(whole());
    }
    headings::check_map(sheet, &parts, &scan.map)?;
    let mut notes = Vec::from_iter(scan.note());
    notes.extend(footer.map(|it| format!("the table from line {} on has no times, and is not read", it.first_line)));
    Ok(Division { parts, notes })
}

impl Header {
    /// `None` if the cells are no header.
    fn of(cells: &[String], options: &ReadingsOptions, map: &[(String, String)]) -> Option<Self> {
        let texts: Vec<&str> = cells.iter().map(String::as_str).collect();
        if cells.iter().any(|cell| dates::has_date(cell)) || headings::score(&texts, map) == 0 {
            return None;
        }
        let all: Vec<Heading> = cells.iter().map(|text| Heading::new(text)).collect();
        let fields = headings::find_fields(&all, map, &[]);
        let times = [Field::Date, Field::Time, Field::Until].into_iter().filter_map(|field| fields.get(&field));
        let time_columns: Vec<usize> = times.copied().collect();
        let is_other = |column: &usize| fields.iter().all(|(field, taken)| taken != column || *field == Field::Value);
        let other_columns: Vec<usize> = (0..cells.len()).filter(is_other).collect();
        let has_device = fields.contains_key(&Field::Device);
        let are_headings_devices = match options.attribute {
            Some(_) => !fields.contains_key(&Field::Value) && other_columns.len() > 1,
            None => other_columns.iter().any(|column| cells[*column].contains(':') && !all[*column].has_role()),
        };
        let has_day = DayColumns::find(cells).is_ok_and(|day| day.is_some());
        Some(Self {
            cells: cells.to_vec(),
            time_name: plain(&cells[time_columns[0]]),
            time_columns,
            other_columns,
            has_device,
            needs_device: !has_device && options.device.is_none() && (has_day || !are_headings_devices),
        })
    }

    fn has_only_units(&self) -> bool {
        let mut others = self.other_columns.iter().map(|column| units::bare(&self.cells[*column]));
        others.clone().any(units::is_unit) && others.all(|cell| cell.is_empty() || units::is_unit(cell))
    }

    fn has_heading(&self, cell: &str) -> bool {
        !cell.is_empty() && !is_number(cell) && self.cells.iter().any(|heading| heading == cell)
    }
}

impl Scan<'_> {
    fn add(&mut self, index: usize, line: u64, row: &StringRecord) -> anyhow::Result<()> {
        let time = self.sections.last().and_then(|section| section.time(row));
        if time.is_none()
            && let Some(header) = self.header(row)
        {
            self.begin_section(index, header);
            return Ok(());
        }
        if time.is_none() {
            self.check_separator(line, &row[0])?;
        }
        let Some(section) = self.sections.last_mut() else { return Ok(()) };
        let (sheet, header) = (self.sheet, &section.header);
        ensure!(
            time.is_none() || !row.iter().skip(header.cells.len()).any(|cell| header.has_heading(cell)),
            "{sheet}: line {line} has a header behind its values: end each file with a line break before you join them"
        );
        if !section.has_readings(row, time, self.interruption.is_some()) {
            self.interrupt(index, line, row);
            return Ok(());
        }
        if let Some(line) = self.interruption.take().and_then(|interruption| interruption.doubtful_line) {
            bail!("{sheet}: line {line} looks like a header, but has no column `time`: name it with --map time=COLUMN");
        }
        if section.data_rows == 0 {
            section.has_values = header.other_columns.iter().any(|column| row.get(*column).is_some_and(is_number));
            section.has_bare_times = time.is_some_and(is_number);
        }
        section.data_rows += 1;
        Ok(())
    }

    /// The header that `row` is, unless it only has the units of the present header.
    fn header(&mut self, row: &StringRecord) -> Option<Rc<Header>> {
        let cells: Vec<String> = row.iter().map(str::to_owned).collect();
        let header = match self.known.get(&cells) {
            Some(header) => Rc::clone(header),
            None => {
                let header = Rc::new(Header::of(&cells, self.options, &self.map)?);
                Rc::clone(self.known.entry(cells).or_insert(header))
            }
        };
        let continues = |section: &Section| {
            let present = &section.header;
            let is_below = section.data_rows == 0 || header.time_columns == present.time_columns;
            let is_alike = is_below && !Rc::ptr_eq(present, &header) && header.cells.len() == present.cells.len();
            is_alike && header.has_only_units() && !present.has_only_units() && header.cells != self.main.cells
        };
        if self.sections.last().is_some_and(continues) { None } else { Some(header) }
    }

    fn begin_section(&mut self, index: usize, header: Rc<Header>) {
        let interrupted_row = self.interruption.take().map_or(index, |interruption| interruption.first_row);
        let mut first_row = interrupted_row.max(index.saturating_sub(TITLE_ROWS_MAX));
        if let Some(previous) = self.sections.pop_if(|previous| previous.is_title(&self.main)) {
            first_row = previous.first_row;
            let is_like_main = previous.header.time_name == self.main.time_name;
            if is_like_main && filled(previous.header.cells.iter().map(String::as_str)) >= TABLE_CELLS_MIN {
                self.empty_headers.insert(previous.header_row);
            }
        }
        if self.sections.is_empty() {
            first_row = 0;
        }
        let section =
            Section { first_row, header_row: index, header, data_rows: 0, has_values: false, has_bare_times: false };
        self.sections.push(section);
    }

    /// Fails if the first `cell` of a row is a whole header, since its rows would be taken for titles.
    fn check_separator(&self, line: u64, cell: &str) -> anyhow::Result<()> {
        let is_header_with = |separator: &u8| {
            let cells: Vec<&str> = cell.split(char::from(*separator)).collect();
            let is_like_main = cells.iter().any(|cell| self.main.has_heading(cell));
            is_like_main
                && !cells.iter().any(|cell| dates::has_date(cell.trim()))
                && headings::score(&cells, &self.map) > 0
        };
        ensure!(
            !SEPARATORS.iter().any(is_header_with),
            "{}: line {line} is a header with another separator than the rest: import joined files one by one",
            self.sheet
        );
        Ok(())
    }

    fn interrupt(&mut self, index: usize, line: u64, row: &StringRecord) {
        let section = self.sections.last().expect("a row without a section is a title");
        let has_only_words = section.data_rows > 0 && !row.iter().any(is_number);
        let is_other_table = filled(row.iter()) >= TABLE_CELLS_MIN && row.len() != section.header.cells.len();
        let begins_table = has_only_words && is_other_table;
        let new = Interruption { first_row: index, first_line: line, begins_table, doubtful_line: None };
        let interruption = self.interruption.get_or_insert(new);
        let repeats_heading = row.iter().any(|cell| section.header.has_heading(cell));
        let has_unit = || row.iter().any(|cell| units::is_unit(units::bare(cell)));
        if has_only_words && repeats_heading && filled(row.iter()) > 1 && !has_unit() {
            interruption.doubtful_line = Some(line);
        }
    }

    /// Copies the rows before `end_row` to their parts.
    fn copy(&self, end_row: usize) -> anyhow::Result<Vec<Sheet>> {
        let mut parts = Parts::new(self.sheet)?;
        let mut indexes = HashMap::new();
        let mut statements: HashMap<Vec<String>, bool> = HashMap::new();
        let mut rows = self.sheet.all_rows();
        for (position, section) in self.sections.iter().enumerate() {
            let (mut titles, line) = self.read_head(section, &mut rows)?;
            let end_row = self.sections.get(position + 1).map_or(end_row, |next| next.first_row);
            if end_row <= section.header_row + 1 {
                continue;
            }
            let device = titles::device(&titles).filter(|_| section.header.needs_device).map(str::to_owned);
            // An id such as `m3` is no unit.
            titles.retain(|row| {
                device.is_none()
                    || titles::device(std::slice::from_ref(row)).is_none()
                    || filled(row.iter().map(String::as_str)) >= TABLE_CELLS_MIN
            });
            titles.retain(|row| *statements.entry(row.clone()).or_insert_with(|| titles::is_statement(row)));
            let key = (Rc::as_ptr(&section.header), device.is_some(), titles.clone());
            let new_part = || parts.add(section.head(titles, line, device.is_some()));
            let part = *indexes.entry(key).or_insert_with(new_part);
            for _ in section.header_row + 1..end_row {
                let Some((line, row)) = rows.next()? else { break };
                // A row of units has no device.
                let has_readings = || section.time(row).is_some() || row.iter().any(is_number);
                parts.write(line, device.as_deref().map(|id| if has_readings() { id } else { "" }), row)?;
            }
            parts.assign(part)?;
        }
        parts.finish()
    }

    /// Reads up to the first row below the section's header. Returns the titles, and the line of the header.
    fn read_head(&self, section: &Section, rows: &mut Rows) -> anyhow::Result<(Vec<Vec<String>>, u64)> {
        let mut titles = Vec::new();
        for index in section.first_row..section.header_row {
            let row = rows.next()?.filter(|_| !self.empty_headers.contains(&index));
            titles.extend(row.map(|(_, row)| row.iter().map(str::to_owned).collect()));
        }
        let Some((line, _)) = rows.next()? else { bail!("{} has changed while it was read", self.sheet) };
        Ok((titles::paired(titles), line))
    }

    fn note(&self) -> Option<String> {
        let later = self.sections.get(1..).filter(|later| !later.is_empty())?;
        let note = format!("the file has {} headers, and each applies to the rows below it", self.sections.len());
        Some(match later.iter().map(|section| section.header_row - section.first_row).sum() {
            0 => note,
            titles => format!("{note}; the titles of the later ones take {}", counted(titles, "row")),
        })
    }
}

impl Section {
    /// The cell with the row's time, if it has one where the header says.
    fn time<'r>(&self, row: &'r StringRecord) -> Option<&'r str> {
        self.header.time_columns.iter().filter_map(|column| row.get(*column)).find(|cell| dates::may_be_time(cell))
    }

    /// Titles have dates and long numbers too, so a row after an interruption must show more than its `time`.
    fn has_readings(&self, row: &StringRecord, time: Option<&str>, is_interrupted: bool) -> bool {
        let has_value = || self.header.other_columns.iter().any(|column| row.get(*column).is_some_and(is_number));
        let is_full = || row.len() == self.header.cells.len() && filled(row.iter()) >= TABLE_CELLS_MIN;
        let Some(time) = time else {
            // The row's time is damaged, which reading it will report.
            return !is_interrupted && is_full() && has_value();
        };
        let is_like_others = || self.data_rows == 0 || is_number(time) == self.has_bare_times;
        !is_interrupted || (is_like_others() && (has_value() || is_full()))
    }

    /// Whether its rows belong to the titles of the next header, as `Customer;From;To` and the row below it do.
    fn is_title(&self, main: &Header) -> bool {
        let is_unlike_main = self.header.time_name != main.time_name;
        let lacks_readings = !self.has_values || (main.has_device && !self.header.has_device);
        self.data_rows == 0 || (self.data_rows == 1 && is_unlike_main && lacks_readings)
    }

    fn head(&self, mut titles: Vec<Vec<String>>, line: u64, has_device: bool) -> PartHead {
        let mut header = self.header.cells.clone();
        if has_device {
            header.insert(0, "device".to_owned());
            titles.iter_mut().for_each(|row| row.insert(0, String::new()));
        }
        PartHead { titles, header, line, has_added_column: has_device }
    }
}

fn filled<'c>(cells: impl Iterator<Item = &'c str>) -> usize {
    cells.filter(|cell| !cell.is_empty()).count()
}

/// A number without a unit, and no date.
fn is_number(cell: &str) -> bool {
    let digits = cell.strip_prefix('-').unwrap_or(cell);
    let has_only_digits = digits.bytes().all(|byte| byte.is_ascii_digit() || b".,".contains(&byte));
    digits.starts_with(|first: char| first.is_ascii_digit()) && has_only_digits && !dates::has_date(cell)
}
