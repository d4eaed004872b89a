//! Writes CSV in which text stays text when a spreadsheet opens it.
//!
//! A spreadsheet runs a cell that begins with `=` as a formula, even in quotes, and turns `0042` into 42 and `1-2` into
//! a date. Such texts get an apostrophe in front, which the reader removes again.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{self, Write};

/// Without it, Excel reads UTF-8 as Windows-1252.
const BYTE_ORDER_MARK: &str = "\u{feff}";
const SEPARATORS: [char; 5] = [',', ';', '\t', '\n', '\r'];
const APOSTROPHE: char = '\'';
/// Spreadsheets show longer whole numbers with an exponent, and save them so.
const DIGITS_KEPT_MAX: usize = 11;

/// The options of commands that write CSV. The command must have an argument `csv`.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Dialect {
    /// Write CSV with semicolons and decimal commas, as spreadsheets in Danish and most European languages expect
    #[arg(long, requires = "csv")]
    pub decimal_comma: bool,
}

pub struct Writer<W: Write> {
    csv: csv::Writer<W>,
    dialect: Dialect,
    /// Reused for each time and number.
    cell: String,
}

impl<W: Write> Writer<W> {
    pub fn new(mut output: W, dialect: Dialect) -> io::Result<Self> {
        output.write_all(BYTE_ORDER_MARK.as_bytes())?;
        let separator = if dialect.decimal_comma { b';' } else { b',' };
        Ok(Self {
            csv: csv::WriterBuilder::new().delimiter(separator).from_writer(output),
            dialect,
            cell: String::new(),
        })
    }

    /// Writes a cell that stays text. Only plain whole numbers and times such as `2026-12-01 14:00:00` are left for the
    /// spreadsheet to convert.
    pub fn text(&mut self, text: &str) -> io::Result<()> {
        self.csv.write_field(protected(text).as_bytes()).map_err(into_io)
    }

    /// Writes a time, a day or a month, which the spreadsheet is meant to convert.
    pub fn time(&mut self, time: impl std::fmt::Display) -> io::Result<()> {
        self.format(time)?;
        self.csv.write_field(&self.cell).map_err(into_io)
    }

    pub fn number(&mut self, number: impl std::fmt::Display) -> io::Result<()> {
        self.format(number)?;
        if self.dialect.decimal_comma {
            self.cell = self.cell.replace('.', ",");
        }
        self.csv.write_field(&self.cell).map_err(into_io)
    }

    fn format(&mut self, value: impl std::fmt::Display) -> io::Result<()> {
        self.cell.clear();
        write!(self.cell, "{value}").map_err(io::Error::other)
    }

    /// Fails if the row has another number of cells than the first.
    pub fn end_row(&mut self) -> io::Result<()> {
        self.csv.write_record(None::<&[u8]>).map_err(into_io)
    }

    /// Writes what is buffered. Dropping the writer would hide an error.
    pub fn finish(mut self) -> io::Result<()> {
        self.csv.flush()
    }
}

/// Keeps the kind of the error, by which a closed pipe is recognised.
fn into_io(error: csv::Error) -> io::Error {
    let kind = if let csv::ErrorKind::Io(cause) = error.kind() { cause.kind() } else { io::ErrorKind::InvalidData };
    io::Error::new(kind, error)
}

/// The cell for `text`. A second apostrophe keeps white space at the end from being trimmed.
pub(super) fn protected(text: &str) -> Cow<'_, str> {
    if is_plain_word(text.as_bytes()) {
        return text.into();
    }
    let text = with_parts(text, |part| is_formula_part(part).then(|| format!("{APOSTROPHE}{part}")));
    if !needs_protection(&text) {
        return text;
    }
    let end = if text.ends_with(|last: char| last.is_whitespace() || last == APOSTROPHE) { "'" } else { "" };
    format!("{APOSTROPHE}{text}{end}").into()
}

/// Recognises names and ids quickly, since a large export has two in each row.
fn is_plain_word(text: &[u8]) -> bool {
    let is_plain = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' | b'/');
    matches!(text, [] | [b'a'..=b'z', ..]) && text.iter().all(is_plain)
}

/// The text for which [`protected`] gives `cell`. Other cells stay as they are, such as `'s-Hertogenbosch`.
pub(super) fn unprotected(cell: &str) -> Cow<'_, str> {
    if !cell.contains(APOSTROPHE) {
        return cell.into();
    }
    let inner = cell.strip_prefix(APOSTROPHE).map_or(cell, |rest| rest.strip_suffix(APOSTROPHE).unwrap_or(rest));
    let text =
        with_parts(inner, |part| part.strip_prefix(APOSTROPHE).filter(|it| is_formula_part(it)).map(str::to_owned));
    if protected(&text) == cell { text } else { cell.into() }
}

/// Changes the parts of `text` that follow a separator. A spreadsheet that expects another separator than the file's
/// makes cells of them.
fn with_parts(text: &str, changed: impl Fn(&str) -> Option<String>) -> Cow<'_, str> {
    let Some(first_end) = text.find(SEPARATORS) else { return text.into() };
    let (first, rest) = text.split_at(first_end + 1);
    let parts = rest.split_inclusive(SEPARATORS).map(|part| changed(part).map_or(Cow::Borrowed(part), Cow::Owned));
    Cow::Owned([first.into()].into_iter().chain(parts).collect())
}

/// A negative number, as in a list or a geometry, is none.
fn is_formula_part(part: &str) -> bool {
    let part = part.trim_start_matches([APOSTROPHE, '"', ' ']);
    let is_signed = part.starts_with(['+', '-']) && part.contains(|other: char| other.is_alphabetic() || other == '(');
    is_signed || part.starts_with(['=', '@'])
}

fn needs_protection(text: &str) -> bool {
    let is_formula = text.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    let is_trimmed = text.trim().len() < text.len();
    let is_hidden = text.starts_with(|first: char| first.is_control() || first == APOSTROPHE);
    is_formula || is_trimmed || is_hidden || is_converted(text)
}

/// Whether a spreadsheet would take `text` for a number or a date, and save it in another form.
fn is_converted(text: &str) -> bool {
    let is_numeric = text.starts_with(|first: char| first.is_ascii_digit() || first == '.' || first == ',')
        && text.bytes().all(|byte| byte.is_ascii_digit() || b".,-+/:eE% ".contains(&byte));
    if !is_numeric {
        return false;
    }
    let is_whole = text.len() <= DIGITS_KEPT_MAX && text.parse::<u64>().is_ok_and(|whole| whole.to_string() == text);
    let is_time = matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, ..]);
    !is_whole && !is_time
}
