//! Reads past reports from a table.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use csv::StringRecord;
use jiff::ZonedDateTime;
use jiff::civil::{DateTime, datetime};
use kvarter_conventions::name_part;
use kvarter_conventions::text::Encoding;
use kvarter_conventions::time::DAY_MINUTES;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::readings::times::Times;
use crate::sheet::{Content, Sheet};

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);
/// The service tells this many keys apart.
const KEYS: u64 = 1 << 20;

/// Each field with its known headings, the likeliest first, as [`name_part`] writes them.
const FIELDS: [(&str, &[&str]); 5] = [
    ("id", &["id", "service-request-id", "sagsnummer", "sagsnr"]),
    ("category", &["category", "kategori", "service-name", "service-code", "type", "emne"]),
    ("opened", &["opened", "requested-datetime", "created", "created-date", "reported", "oprettet", "anmeldt"]),
    ("closed", &["closed", "closed-date", "completed", "lukket", "afsluttet"]),
    ("staff", &["staff", "intern"]),
];

/// Days and minutes count from 1970 in local time.
#[derive(Debug)]
pub struct PastReport {
    /// Without one in the file, the number of its row.
    pub id: String,
    /// Tells the reports of one minute apart, in the same way in a later export.
    pub key: u64,
    pub category: String,
    pub opened_minute: i64,
    pub closed_day: Option<i64>,
}

impl PastReport {
    pub fn opened_day(&self) -> i64 {
        self.opened_minute / DAY_MINUTES
    }

    /// The days that it took, if it was closed before `today`.
    pub fn days_known_on(&self, today: i64) -> Option<i64> {
        self.closed_day.filter(|day| *day < today).map(|day| day - self.opened_day())
    }
}

#[derive(Debug, Default, clap::Args)]
pub struct FileOptions {
    /// CSV file or workbook
    file: PathBuf,
    /// The heading of the column with id, category, opened, closed or staff
    #[arg(long = "column", value_name = "FIELD=HEADING", value_parser = parse_pair)]
    columns: Vec<(String, String)>,
    /// Form of the times, such as '%m/%d/%Y %H:%M'
    #[arg(long, value_name = "FORMAT")]
    time_format: Option<String>,
    /// Encoding of a CSV file, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8")]
    encoding: Encoding,
    /// Sheet of a workbook [default: the first with reports]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Leave out the rows that cannot be read, instead of refusing the file
    #[arg(long)]
    skip_invalid: bool,
}

impl FileOptions {
    /// The citizens' reports in the order of their opening, and remarks about the file.
    pub fn read(&self, now: ZonedDateTime) -> anyhow::Result<(Vec<PastReport>, Vec<String>)> {
        let content = Content::open(&self.file, self.encoding)?;
        let sheet = Sheet::read(&content, self.sheet.as_deref(), |header| self.columns_in(header).len())?;
        let mut reader = RowReader {
            columns: self.checked_columns(&sheet)?,
            times: Times::new(self.time_format.as_deref(), now),
            ids: BTreeSet::new(),
            counts: BTreeMap::new(),
        };
        let mut reports = Vec::new();
        let mut left_out: BTreeMap<&str, usize> = BTreeMap::new();
        let mut rows = sheet.rows()?;
        while let Some((number, row)) = rows.next()? {
            match reader.read(number, row) {
                Ok(Some(report)) => reports.push(report),
                Ok(None) => *left_out.entry("reports by staff").or_default() += 1,
                Err(_) if self.skip_invalid => *left_out.entry("invalid rows").or_default() += 1,
                Err(problem) => {
                    let problem = problem.replace(char::is_control, " ");
                    bail!("{sheet}, row {number}: {problem}; --skip-invalid leaves such rows out");
                }
            }
        }
        ensure!(!reports.is_empty(), "{sheet} has no valid reports of citizens");
        reports.sort_by_key(|report| report.opened_minute);
        let mut remarks: Vec<_> = left_out.iter().map(|(what, count)| format!("{what} left out: {count}")).collect();
        remarks.extend(sheet.sheets_left_out().map(String::from));
        if reports.iter().all(|report| report.closed_day.is_some()) {
            remarks.push("all reports are closed: if the file lacks the open ones, promises will be too short".into());
        }
        Ok((reports, remarks))
    }

    /// By field.
    fn columns_in(&self, header: &[impl AsRef<str>]) -> BTreeMap<&'static str, usize> {
        let column = |(field, known_headings): (&'static str, &[&str])| {
            let mut cells = header.iter().map(AsRef::as_ref);
            let index = match self.columns.iter().find(|(given, _)| given == field) {
                Some((_, heading)) => cells.position(|cell| cell.to_lowercase() == heading.to_lowercase()),
                None => {
                    known_headings.iter().find_map(|heading| cells.clone().position(|cell| name_part(cell) == *heading))
                }
            };
            Some((field, index?))
        };
        FIELDS.into_iter().filter_map(column).collect()
    }

    fn checked_columns(&self, sheet: &Sheet) -> anyhow::Result<BTreeMap<&'static str, usize>> {
        let columns = self.columns_in(sheet.header());
        let given = self.columns.iter().map(|(field, _)| field.as_str());
        for field in given.chain(["category", "opened", "closed"]) {
            ensure!(
                FIELDS.iter().any(|(known, _)| *known == field),
                "--column: `{field}` is none of id, category, opened, closed and staff"
            );
            columns.get(field).with_context(|| {
                let header = sheet.quoted_header();
                format!("{sheet} has no column for `{field}`: name one of {header} with --column {field}=HEADING")
            })?;
        }
        Ok(columns)
    }
}

struct RowReader<'a> {
    columns: BTreeMap<&'static str, usize>,
    times: Times<'a>,
    ids: BTreeSet<String>,
    /// The reports without an id so far, by their minute.
    counts: BTreeMap<i64, u64>,
}

impl RowReader<'_> {
    /// `None`: the town's own staff have entered it.
    fn read(&mut self, number: u64, row: &StringRecord) -> Result<Option<PastReport>, String> {
        let cell = |field: &str| self.columns.get(field).and_then(|index| row.get(*index)).unwrap_or_default();
        if ["1", "true", "yes", "ja", "sand", "x"].contains(&&*cell("staff").to_lowercase()) {
            return Ok(None);
        }
        let minute = |text| self.times.read_local(text).map(|time| time.duration_since(EPOCH).as_mins());
        let opened_minute = minute(cell("opened"))?;
        let closed_day = match cell("closed") {
            "" | "-" | "NULL" | "NA" => None,
            text => Some(minute(text)? / DAY_MINUTES),
        };
        if closed_day.is_some_and(|day| day < opened_minute / DAY_MINUTES) {
            return Err("it was closed before it was opened".to_owned());
        }
        let category = cell("category").to_owned();
        if category.is_empty() {
            return Err("it has no category".to_owned());
        }
        let (id, hash) = match cell("id") {
            "" => {
                let count = self.counts.entry(opened_minute).or_default();
                *count += 1;
                (number.to_string(), xxh3_64_with_seed(&opened_minute.to_le_bytes(), *count))
            }
            id if self.ids.insert(id.to_owned()) => (id.to_owned(), xxh3_64_with_seed(id.as_bytes(), 0)),
            id => return Err(format!("the id `{id}` is there twice")),
        };
        Ok(Some(PastReport { id, key: hash % KEYS, category, opened_minute, closed_day }))
    }
}

pub fn parse_pair(text: &str) -> Result<(String, String), &'static str> {
    let (left, right) = text.rsplit_once('=').ok_or("it needs an = between its two parts")?;
    Ok((left.trim().to_owned(), right.trim().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(content: &str) -> anyhow::Result<Vec<PastReport>> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, content)?;
        let options = FileOptions { file: file.path().to_owned(), ..FileOptions::default() };
        Ok(options.read("2026-06-01T00:00[Europe/Copenhagen]".parse()?)?.0)
    }

    #[test]
    fn a_closing_is_known_from_the_next_local_day() {
        let reports = read("Kategori;Oprettet;Lukket\nGadelys;29-03-2026 02.30;2026-03-30T22:30:00Z\n").unwrap();
        let known_after = |days| reports[0].days_known_on(reports[0].opened_day() + days);
        assert_eq!([2, 3].map(known_after), [None, Some(2)]);
    }

    #[test]
    fn reports_of_one_day_without_ids_stay_apart() {
        let reports = read("category,opened,closed\nlamp,2026-01-01,\nlamp,2026-01-01,\n").unwrap();
        assert_ne!(reports[0].key, reports[1].key);
    }

    #[test]
    fn an_invalid_row_is_named() {
        for (row, expected) in [
            ("2,lamp,2026-01-02,2026-01-01", "row 3: it was closed before"),
            ("2,lamp,2062-01-02,", "in the future"),
            ("2,lamp,31-02-2026 10.00,", "a day that does not exist"),
            ("2,lamp,1/2/2026,", "--time-format"),
            ("1,lamp,2026-01-02,", "`1` is there twice"),
        ] {
            let error = read(&format!("id,category,opened,closed\n1,lamp,2026-01-01,\n{row}\n")).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
