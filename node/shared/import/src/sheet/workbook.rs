//! Converts a sheet of an Excel or LibreOffice workbook to rows of text.
//!
//! A few bytes of a workbook can stand for millions of cells, or for a long text in each of them. So [`footprint`] limits
//! what is kept in memory, and [`Cells`] limits the rows in proportion to the size of the workbook.

mod footprint;
mod ods;
mod xml;

use std::fs::File;
use std::io::BufReader;
use std::ops::Range;
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use calamine::{Data, ExcelDateTime, Reader as _, Sheet, SheetType, SheetVisible, Xls, XlsError, XlsOptions, Xlsx};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use kvarter_conventions::time::as_f64::DAY_S;
use zip::ZipArchive;

use super::packing::{ZIP_START, check_size, is_out_of_space, temporary_copy};
use super::source::{Content, Source, Spool};
use super::{COLUMNS_MAX, FILE_BYTES_MAX, ROW_BYTES_MAX, too_large};
use crate::remark::{self, Remark};

/// Of `.xls`, and of any workbook with a password.
const COMPOUND_FILE_START: &[u8] = b"\xd0\xcf\x11\xe0";
/// As CSV, a workbook may be this many times as large as it is unpacked, and a little more. Most are smaller.
const GROWTH_MAX: u64 = 10;
const SPARE_BYTES: u64 = 1 << 20;
/// Each row of a spool begins with its number.
const ROW_NUMBER_BYTES: u64 = 8;
/// calamine fills the rectangle around the cells of an `.xls` sheet, and copies it. That takes 64 bytes for each cell.
const XLS_CELLS_MAX: usize = 3_750_000;
/// No cell takes fewer bytes in an `.xls` file, so a large file may have more than [`XLS_CELLS_MAX`].
const XLS_CELL_BYTES_MIN: usize = 6;
const STRAY_CELLS: &str = "it has too many repeated or empty cells: delete the cells far outside of the table";
const MANY_TEXTS: &str = "it has too many texts or styles: save it as CSV";

/// A column that is filled down with `=A2+1/24` drifts by rounding, up to 0.3 µs in each row.
const DRIFT_MAX_MS: u16 = 30;

pub(super) fn is_workbook(start: &[u8]) -> bool {
    start.starts_with(ZIP_START) || start.starts_with(COMPOUND_FILE_START)
}

pub(super) struct Workbook {
    path: PathBuf,
    format: Format,
    sheets: Vec<Sheet>,
    /// How many bytes the rows of all further sheets may take.
    room_bytes: u64,
}

enum Format {
    Xlsx(Box<Xlsx<BufReader<File>>>),
    Xls(Box<Xls<BufReader<File>>>),
    /// The XML from the start of each sheet on.
    Ods(Vec<Content>),
}

impl Workbook {
    /// The content decides the format, since the file's name may be wrong.
    pub(super) fn open(content: &Content) -> anyhow::Result<Self> {
        let path = content.path().display();
        match if content.start()?.starts_with(ZIP_START) { Self::open_zip(content) } else { Self::open_xls(content) } {
            Ok(workbook) if !workbook.sheets.is_empty() => Ok(workbook),
            Err(error) if error.is::<Remark>() || is_out_of_space(&error) => {
                Err(error.context(format!("{path} cannot be read")))
            }
            _ => bail!(remark::damaged(format!(
                "{path} cannot be read as .xlsx, .xls, .ods or .zip: it is damaged, has a password, or is another kind \
                 of archive. Save it again as .xlsx or CSV"
            ))),
        }
    }

    fn open_zip(content: &Content) -> anyhow::Result<Self> {
        let mut archive = ZipArchive::new(content.reader()?)?;
        let mut bytes: u64 = 0;
        for index in 0..archive.len() {
            bytes = bytes.saturating_add(archive.by_index_raw(index)?.size());
        }
        check_size(bytes)?;
        if let Ok(part) = archive.by_name("content.xml") {
            let xml = content.with_file(temporary_copy(part)?);
            let (sheets, positions) = ods::sheets(xml.clone())?;
            let format = Format::Ods(positions.into_iter().map(|position| xml.at(position)).collect());
            return Ok(Self::new(content, format, sheets, bytes));
        }
        let mut footprint_bytes = 0;
        for index in 0..archive.len() {
            let part = archive.by_index(index)?;
            let name = part.name_raw().to_ascii_lowercase();
            if name.ends_with(b".xml") || name.ends_with(b".rels") {
                footprint_bytes += footprint::of_xlsx_part(part)?;
                ensure!(footprint_bytes <= footprint::BYTES_MAX, too_large(MANY_TEXTS));
            }
        }
        let workbook = Xlsx::new(content.reader()?)?;
        let sheets = workbook.sheets_metadata().to_vec();
        Ok(Self::new(content, Format::Xlsx(Box::new(workbook)), sheets, bytes))
    }

    fn open_xls(content: &Content) -> anyhow::Result<Self> {
        let bytes = content.reader()?.get_ref().metadata()?.len();
        ensure!(footprint::of_xls(content.reader()?)? <= footprint::BYTES_MAX, too_large(MANY_TEXTS));
        let mut options = XlsOptions::default();
        options.max_cells = XLS_CELLS_MAX.max(usize::try_from(bytes)? / XLS_CELL_BYTES_MIN);
        let workbook = match Xls::new_with_options(content.reader()?, options) {
            Err(XlsError::CellLimitExceeded { .. }) => bail!(too_large(STRAY_CELLS)),
            opened => opened?,
        };
        let sheets = workbook.sheets_metadata().to_vec();
        Ok(Self::new(content, Format::Xls(Box::new(workbook)), sheets, bytes))
    }

    fn new(content: &Content, format: Format, sheets: Vec<Sheet>, unpacked_bytes: u64) -> Self {
        let room_bytes = FILE_BYTES_MAX.min(GROWTH_MAX * unpacked_bytes + SPARE_BYTES);
        Self { path: content.path().to_owned(), format, sheets, room_bytes }
    }

    pub(super) fn visible_sheets(&self) -> Vec<String> {
        let is_visible = |sheet: &&Sheet| sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible;
        self.sheets.iter().filter(is_visible).map(|sheet| sheet.name.clone()).collect()
    }

    /// The name of the sheet `typed`, in any letter case.
    pub(super) fn sheet_named(&self, typed: &str) -> Option<String> {
        let mut names = self.sheets.iter().map(|sheet| &sheet.name);
        names.find(|name| name.trim().to_lowercase() == typed.trim().to_lowercase()).cloned()
    }

    pub(super) fn convert(&mut self, name: &str) -> anyhow::Result<Source> {
        let spool = Spool::new(&self.path)?;
        let mut cells = Cells { spool, rows: 0..0, width: 0, text_bytes: 0, room_bytes: &mut self.room_bytes };
        match &mut self.format {
            Format::Xlsx(workbook) => {
                let mut reader = workbook.worksheet_cells_reader(name)?;
                while let Some((cell, style)) = reader.next_cell_with_style_id()? {
                    let format = reader.styles().get(style).and_then(|style| style.number_format.as_ref());
                    let format = format.map_or("", |format| &format.format_code);
                    let (row, column) = cell.get_position();
                    cells.add_at(row.into(), column as usize, cell.get_value().clone().into(), format)?;
                }
            }
            // calamine reads this format only as a whole, and without the formats of its numbers.
            Format::Xls(workbook) => {
                let range = workbook.worksheet_range(name)?;
                let (top, left) = range.start().unwrap_or_default();
                for (row, column, value) in range.used_cells() {
                    cells.add_at(u64::from(top) + row as u64, left as usize + column, value.clone(), "")?;
                }
            }
            Format::Ods(contents) => {
                let index = self.sheets.iter().position(|sheet| sheet.name == name).context("it is missing")?;
                ods::convert(contents[index].clone(), &mut cells)?;
            }
        }
        cells.move_to(0..0)?;
        cells.spool.finish()
    }
}

/// Takes cells row after row. Empty rows and the empty cells at the end of a row take no room.
struct Cells<'w> {
    spool: Spool,
    /// The indexes of the current row and of its repetitions.
    rows: Range<u64>,
    /// The cells of the current row, and the size of their texts.
    width: usize,
    text_bytes: u64,
    room_bytes: &'w mut u64,
}

impl Cells<'_> {
    /// Ends the current row.
    fn move_to(&mut self, rows: Range<u64>) -> anyhow::Result<()> {
        let Range { start, end } = std::mem::replace(&mut self.rows, rows);
        if self.width > 0 {
            let bytes = (ROW_NUMBER_BYTES + self.text_bytes + self.width as u64) * (end - start);
            *self.room_bytes = self.room_bytes.checked_sub(bytes).ok_or_else(|| too_large(STRAY_CELLS))?;
            self.spool.end_rows(start + 1..end + 1)?;
        }
        self.width = 0;
        self.text_bytes = 0;
        Ok(())
    }

    fn add_at(&mut self, row: u64, column: usize, value: Data, format: &str) -> anyhow::Result<()> {
        if !self.rows.contains(&row) {
            self.move_to(row..row + 1)?;
        }
        self.add(column..column + 1, value, format)
    }

    /// Gives `columns` of the current row the same value.
    fn add(&mut self, columns: Range<usize>, value: Data, format: &str) -> anyhow::Result<()> {
        let is_number = matches!(value, Data::Float(_));
        let text = match value {
            Data::Float(number) => shown(number, format),
            Data::DateTime(time) => time_text(&time),
            Data::DateTimeIso(time) => time.replacen('T', " ", 1),
            Data::String(text) => text,
            other => other.to_string(),
        };
        if text.is_empty() || columns.is_empty() {
            return Ok(());
        }
        self.width = self.width.max(columns.end);
        self.text_bytes += text.len() as u64 * columns.len() as u64;
        ensure!(self.width <= COLUMNS_MAX && self.text_bytes <= ROW_BYTES_MAX, too_large(STRAY_CELLS));
        let set = if is_number { Spool::number } else { Spool::cell };
        for (column, text) in columns.clone().zip(std::iter::repeat_n(text, columns.len())) {
            set(&mut self.spool, column, text);
        }
        Ok(())
    }
}

/// A number with all its digits. Two formats change what it means to the reader: percent, and leading zeros.
fn shown(number: f64, format: &str) -> String {
    let first = format.split(';').next().unwrap_or_default().replace("\\%", "");
    let is_percent = first.split('"').step_by(2).any(|unquoted| unquoted.contains('%'));
    if is_percent {
        format!("{}%", super::numbers::rounded(number * 100.0))
    } else if number.fract() == 0.0 && format.bytes().all(|byte| byte == b'0') {
        format!("{number:0width$}", width = format.len().min(u8::MAX.into()))
    } else {
        number.to_string()
    }
}

fn time_text(time: &ExcelDateTime) -> String {
    // A time of day or a duration has no date. 24:00 is a whole day.
    if time.is_duration() || time.as_f64() <= 1.0 {
        let seconds = (time.as_f64() * DAY_S).round();
        let minutes = (seconds / 60.0).floor();
        return format!("{:02}:{:02}:{:02}", (minutes / 60.0).floor(), minutes % 60.0, seconds % 60.0);
    }
    let (year, month, day, hour, minute, second, millisecond) = time.to_ymd_hms_milli();
    let whole = format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}");
    if millisecond <= DRIFT_MAX_MS {
        whole
    } else if millisecond >= 1_000 - DRIFT_MAX_MS
        && let Ok(time) = whole.parse::<DateTime>()
    {
        time.saturating_add(SignedDuration::from_secs(1)).strftime("%F %T").to_string()
    } else {
        format!("{whole}.{millisecond:03}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hours_that_are_filled_down_for_years_stay_whole() {
        let text = |days| time_text(&ExcelDateTime::new(days, calamine::ExcelDateTimeType::DateTime, false));
        let new_year = 45_658.0;
        assert_eq!(text((0..3 * 8_760).fold(new_year, |days, _| days + 1.0 / 24.0)), "2028-01-01 00:00:00");
        assert_eq!(text(new_year + 0.25 / 86_400.0), "2025-01-01 00:00:00.250");
    }
}
