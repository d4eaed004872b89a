//! Tables in the files that people and spreadsheets save: CSV with any separator, and workbooks. Both may be compressed.
//!
//! [`Sheet`] finds the header and reads the rows as text, and [`Numbers`] reads the numbers among them. [`Writer`]
//! writes CSV that spreadsheets and `Sheet` read back unchanged. The meaning of columns is up to each command.

mod numbers;
mod packing;
mod parts;
mod source;
#[cfg(test)]
pub(crate) mod test_harness;
#[cfg(test)]
mod tests;
mod workbook;
mod writer;

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use kvarter_conventions::text::Encoding;

pub(crate) use numbers::rounded;
pub use numbers::{DecimalMark, Numbers, is_scientific};
pub use packing::{is_checksum, is_container, is_out_of_space, unpacked};
pub(crate) use parts::{PartHead, Parts};
pub use source::Rows;
use source::Source;
pub(crate) use source::{Content, SEPARATORS, Spool, check_is_not_utf_16};
use workbook::Workbook;
pub use writer::{Dialect, Writer};

use crate::remark::{self, Remark};

/// The header is among the first rows that are not empty; titles may precede it.
pub(crate) const TITLE_ROWS_MAX: usize = 20;
/// The size of a delivered file, and of any file when it is unpacked. A day of hourly values from 200,000 meters fits,
/// with up to 110 bytes in a row.
pub const FILE_BYTES_MAX: u64 = 512 << 20;
/// A row is held in memory as a whole, with up to 16 bytes for each of its separators.
const ROW_BYTES_MAX: u64 = 3 << 20;
/// A file may have a column for each device.
const COLUMNS_MAX: usize = 100_000;
/// Headings that an error quotes.
const HEADINGS_SHOWN_MAX: usize = 12;

/// A table with a header. It can be read any number of times, with little memory.
#[derive(Clone)]
pub struct Sheet {
    source: Source,
    header: Vec<String>,
    /// Rows up to and including the header.
    rows_above: usize,
    /// In a workbook, the name of this sheet.
    name: Option<String>,
    other_sheets: Vec<String>,
    /// Set if it has only some of the rows of its file.
    part: Option<PartHead>,
}

/// The row of a source that looks most like a header.
struct Header {
    score: usize,
    cells: Vec<String>,
    rows_above: usize,
}

impl Header {
    /// Without any score, it is the first of the widest rows. `None`: there are no rows.
    fn find(source: &Source, score: &impl Fn(&[&str]) -> usize) -> anyhow::Result<Option<Self>> {
        let mut rows = source.rows();
        let mut best: Option<Self> = None;
        for rows_above in 1..=TITLE_ROWS_MAX {
            let row = match rows.next() {
                Ok(Some((_, row))) => row,
                Ok(None) => break,
                // The separator may be the wrong one. With the right one, reading the rows fails again.
                Err(_) if best.is_some() => break,
                Err(error) => return Err(error),
            };
            let cells: Vec<&str> = row.iter().collect();
            let header = Self { score: score(&cells), cells: row.iter().map(str::to_owned).collect(), rows_above };
            if best.as_ref().is_none_or(|best| header.rank() > best.rank()) {
                best = Some(header);
            }
        }
        Ok(best)
    }

    fn rank(&self) -> (usize, usize) {
        (self.score, self.cells.len())
    }
}

impl Sheet {
    /// Opens a CSV file, or the first sheet of a workbook that has a header.
    ///
    /// `score` says how much a row looks like the header; 0: not at all. If no row does, the header is the first of the
    /// widest rows, so that the caller can say which column it lacks.
    pub fn open(path: &Path, encoding: Encoding, score: impl Fn(&[&str]) -> usize) -> anyhow::Result<Self> {
        Self::read(&Content::open(path, encoding)?, None, score)
    }

    /// Like [`Sheet::open`], for a file that is open, and with the value of an option `--sheet`.
    pub(crate) fn read(
        content: &Content,
        name: Option<&str>,
        score: impl Fn(&[&str]) -> usize,
    ) -> anyhow::Result<Self> {
        let sheet = if workbook::is_workbook(&content.start()?) {
            Self::read_workbook(content, name, &score)
        } else {
            ensure!(
                name.is_none(),
                "{} is not a workbook and has no sheets: do not name one",
                content.path().display()
            );
            content.check_encoding()?;
            let sheet = Self::read_text(content, &score);
            let is_header = |header: &[String]| score(&Vec::from_iter(header.iter().map(String::as_str))) > 0;
            if !matches!(&sheet, Ok(Some(sheet)) if is_header(&sheet.header)) {
                content.check_is_text()?;
            }
            sheet
        };
        let Some(sheet) = sheet? else { bail!(remark::empty(format!("{} is empty", content.path().display()))) };
        Ok(sheet)
    }

    /// The rows that were converted from a file of another format.
    pub(crate) fn from_spool(header: Vec<String>, spool: Spool) -> anyhow::Result<Self> {
        Ok(Self::new(spool.finish()?, Header { score: 0, cells: header, rows_above: 0 }))
    }

    fn new(source: Source, header: Header) -> Self {
        let Header { cells, rows_above, .. } = header;
        Self { source, header: cells, rows_above, name: None, other_sheets: Vec::new(), part: None }
    }

    fn read_text(content: &Content, score: &impl Fn(&[&str]) -> usize) -> anyhow::Result<Option<Self>> {
        let mut best: Option<(Source, Header)> = None;
        for source in Source::for_each_separator(content)? {
            if let Some(header) = Header::find(&source, score)?
                && best.as_ref().is_none_or(|(_, best)| header.rank() > best.rank())
            {
                best = Some((source, header));
            }
        }
        Ok(best.map(|(source, header)| Self::new(source, header)))
    }

    fn read_workbook(
        content: &Content,
        wanted: Option<&str>,
        score: &impl Fn(&[&str]) -> usize,
    ) -> anyhow::Result<Option<Self>> {
        let path = content.path().display();
        let mut workbook = Workbook::open(content)?;
        let visible = workbook.visible_sheets();
        let candidates = match wanted {
            Some(wanted) => {
                let missing = || remark::no_sheet(wanted, visible.join(", "), &path, quoted(&visible));
                vec![workbook.sheet_named(wanted).with_context(missing)?]
            }
            None => visible.clone(),
        };
        let mut best = None;
        for name in candidates {
            let source = workbook.convert(&name).with_context(|| format!("{path}: sheet `{name}` cannot be read"))?;
            let Some(header) = Header::find(&source, score)? else { continue };
            let has_header = header.score > 0;
            if has_header || best.is_none() {
                let other_sheets = visible.iter().filter(|other| **other != name).cloned().collect();
                best = Some(Self { name: Some(name), other_sheets, ..Self::new(source, header) });
            }
            if has_header {
                break;
            }
        }
        Ok(best)
    }

    pub fn header(&self) -> &[String] {
        &self.header
    }

    /// For a file that the same spreadsheet will open.
    pub fn dialect(&self) -> Dialect {
        Dialect { decimal_comma: matches!(self.source.default_mark(), Some(DecimalMark::Comma)) }
    }

    /// The first headings, for an error that says which column is missing.
    pub fn quoted_header(&self) -> String {
        quoted(&self.header)
    }

    /// Takes the first row as a part of the header, which becomes `header`.
    pub(crate) fn extend_header(&mut self, header: Vec<String>) {
        self.header = header;
        self.rows_above += 1;
    }

    /// A line for summaries, if the workbook has sheets that are not read.
    pub(crate) fn sheets_left_out(&self) -> Option<Remark> {
        let others = &self.other_sheets;
        (!others.is_empty()).then(|| remark::other_sheets(others.join(", "), quoted(others)))
    }

    /// The rows below the header, without empty ones. Cells are trimmed, and rows may be shorter or longer than the
    /// header. A workbook's dates come as `2026-12-01 14:00:00`, its numbers as `1100.5`, its percentages as `80%`.
    pub fn rows(&self) -> anyhow::Result<Rows> {
        let mut rows = self.source.rows();
        for _ in 0..self.rows_above {
            rows.next()?;
        }
        Ok(rows)
    }

    /// Like [`Sheet::rows`], but from the first title on.
    pub(crate) fn all_rows(&self) -> Rows {
        self.source.rows()
    }

    /// Whether it is one of the [`Parts`] of a file.
    pub(crate) fn is_part(&self) -> bool {
        self.part.is_some()
    }

    /// The rows above the header.
    pub(crate) fn titles(&self) -> anyhow::Result<Vec<Vec<String>>> {
        if let Some(part) = &self.part {
            return Ok(part.titles.clone());
        }
        let mut rows = self.source.rows();
        let mut titles = Vec::new();
        for _ in 1..self.rows_above {
            titles.extend(rows.next()?.map(|(_, row)| row.iter().map(str::to_owned).collect()));
        }
        Ok(titles)
    }

    /// Reads all rows to find the decimal mark of the `columns` that hold numbers, unless it is `given`.
    pub fn numbers(&self, columns: &BTreeSet<usize>, given: Option<DecimalMark>) -> anyhow::Result<Numbers> {
        Numbers::detect(self, columns, given)
    }
}

/// The file, in a workbook the sheet, and of a part the line of its header.
impl fmt::Display for Sheet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.source.path().display())?;
        self.name.as_ref().map_or(Ok(()), |name| write!(f, ", sheet `{name}`"))?;
        self.part.as_ref().map_or(Ok(()), |part| write!(f, " (header in line {})", part.line))
    }
}

/// The first line of a text file that is not in `encoding`. `None` also for a workbook, and for a file that is no table.
pub fn malformed_line(path: &Path, encoding: Encoding) -> anyhow::Result<Option<u64>> {
    let content = Content::open(path, encoding)?;
    if workbook::is_workbook(&content.start()?) {
        return Ok(None);
    }
    let Err(error) = content.check_encoding() else { return Ok(None) };
    let remark = error.downcast::<Remark>()?;
    Ok(remark.coded.arguments.get("line").and_then(|line| line.parse().ok()))
}

/// Whether a file is valid UTF-8, and `encoding` would give it other letters.
pub fn is_garbled_utf_8(path: &Path, encoding: Encoding) -> anyhow::Result<bool> {
    let as_utf_8 = Content::open(path, Encoding::default())?;
    if encoding == Encoding::default() || as_utf_8.check_encoding().is_err() {
        return Ok(false);
    }
    let length = |content: Content| std::io::copy(&mut content.text(), &mut std::io::sink()).ok();
    Ok(length(as_utf_8) != length(Content::open(path, encoding)?))
}

fn too_large(cause: impl fmt::Display) -> Remark {
    remark::damaged(format!("it is too large when it is unpacked, since {cause}"))
}

fn quoted(names: &[String]) -> String {
    let names: Vec<_> = names.iter().filter(|name| !name.is_empty()).collect();
    let shown: Vec<_> = names.iter().take(HEADINGS_SHOWN_MAX).map(|name| format!("`{name:.40}`")).collect();
    let more = if names.len() > shown.len() { ", …" } else { "" };
    format!("{}{more}", shown.join(", "))
}
