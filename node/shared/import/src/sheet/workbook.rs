//! Converts a sheet of an Excel or LibreOffice workbook to rows of text.

use std::fs::File;
use std::io::{self, BufReader, Seek as _};
use std::path::PathBuf;

use anyhow::bail;
use calamine::{Data, ExcelDateTime, Reader as _, SheetType, SheetVisible, Sheets};
use jiff::SignedDuration;
use jiff::civil::DateTime;
use kvarter_conventions::time::as_f64::DAY_S;

use super::source::{Content, Source, Spool};
use crate::remark;

const ZIP_START: &[u8] = b"PK\x03\x04";
/// Of `.xls`, and of any workbook with a password.
const COMPOUND_FILE_START: &[u8] = b"\xd0\xcf\x11\xe0";

/// A column that is filled down with `=A2+1/24` drifts by rounding, up to 0.3 µs in each row.
const DRIFT_MAX_MS: u16 = 30;

pub(super) fn is_workbook(start: &[u8]) -> bool {
    start.starts_with(ZIP_START) || start.starts_with(COMPOUND_FILE_START)
}

pub(super) struct Workbook {
    path: PathBuf,
    sheets: Sheets<BufReader<File>>,
}

impl Workbook {
    /// The content decides the format, since the file's name may be wrong.
    pub(super) fn open(content: &Content) -> anyhow::Result<Self> {
        let reader = || -> io::Result<_> {
            let mut file = content.file()?;
            file.rewind()?;
            Ok(BufReader::new(file))
        };
        let path = content.path().to_owned();
        let sheets = if let Ok(sheets) = calamine::Xlsx::new(reader()?)
            && !sheets.sheets_metadata().is_empty()
        {
            Sheets::Xlsx(sheets)
        } else if let Ok(sheets) = calamine::Ods::new(reader()?) {
            Sheets::Ods(sheets)
        } else if let Ok(sheets) = calamine::Xls::new(reader()?) {
            Sheets::Xls(sheets)
        } else {
            bail!(remark::damaged(format!(
                "{} cannot be read as .xlsx, .xls or .ods: it is damaged, has a password, or is another kind of \
                 archive. Save it again as .xlsx or CSV",
                path.display()
            )));
        };
        Ok(Self { path, sheets })
    }

    pub(super) fn visible_sheets(&self) -> Vec<String> {
        let sheets = self.sheets.sheets_metadata().iter();
        let visible =
            sheets.filter(|sheet| sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible);
        visible.map(|sheet| sheet.name.clone()).collect()
    }

    /// The name of the sheet `typed`, in any letter case.
    pub(super) fn sheet_named(&self, typed: &str) -> Option<String> {
        self.sheets.sheet_names().into_iter().find(|name| name.trim().to_lowercase() == typed.trim().to_lowercase())
    }

    pub(super) fn convert(&mut self, name: &str) -> anyhow::Result<Source> {
        let mut cells = Cells { spool: Spool::new(&self.path)?, row: 0 };
        if let Sheets::Xlsx(workbook) = &mut self.sheets {
            let mut reader = workbook.worksheet_cells_reader(name)?;
            while let Some((cell, style)) = reader.next_cell_with_style_id()? {
                let format = reader.styles().get(style).and_then(|style| style.number_format.as_ref());
                let format = format.map_or("", |format| &format.format_code);
                let (row, column) = cell.get_position();
                cells.add(row.into(), column as usize, cell.get_value().clone().into(), format)?;
            }
        } else {
            // calamine reads these formats only as a whole, and without the formats of their numbers.
            let range = self.sheets.worksheet_range(name)?;
            let (top, left) = range.start().unwrap_or_default();
            for (row, column, value) in range.used_cells() {
                cells.add(u64::from(top) + row as u64, left as usize + column, value.clone(), "")?;
            }
        }
        cells.spool.end_row(cells.row + 1)?;
        cells.spool.finish()
    }
}

/// Takes cells row after row.
struct Cells {
    spool: Spool,
    /// Index of the current row.
    row: u64,
}

impl Cells {
    fn add(&mut self, row: u64, column: usize, value: Data, format: &str) -> csv::Result<()> {
        if row != self.row {
            self.spool.end_row(self.row + 1)?;
            self.row = row;
        }
        match value {
            Data::Empty => {}
            Data::Float(number) => self.spool.number(column, shown(number, format)),
            Data::DateTime(time) => self.spool.cell(column, time_text(&time)),
            Data::DateTimeIso(time) => self.spool.cell(column, time.replacen('T', " ", 1)),
            Data::String(text) => self.spool.cell(column, text),
            other => self.spool.cell(column, other.to_string()),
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
        format!("{number:0width$}", width = format.len())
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
