//! Divides a sheet that has several headers into sheets with one header each.
//!
//! All rows are copied to one temporary file, and each part reads its own ranges of that file. The rows of a part need not
//! be adjacent in the original, and they keep their line numbers.

use std::fs::File;
use std::io::Seek as _;
use std::ops::Range;

use csv::StringRecord;

use super::source::spool_writer;
use super::writer::protected;
use super::{Header, Sheet};

/// What stands above the rows of a part.
#[derive(Clone)]
pub(crate) struct PartHead {
    pub(crate) titles: Vec<Vec<String>>,
    pub(crate) header: Vec<String>,
    /// The first line of the original that has this header.
    pub(crate) line: u64,
    /// Each row begins with a cell that the original lacks.
    pub(crate) has_added_column: bool,
}

pub(crate) struct Parts<'s> {
    sheet: &'s Sheet,
    writer: csv::Writer<File>,
    /// Each part with the bytes of its rows.
    parts: Vec<(PartHead, Vec<Range<u64>>)>,
    /// The bytes that belong to a part so far.
    assigned_bytes: u64,
}

impl<'s> Parts<'s> {
    pub(crate) fn new(sheet: &'s Sheet) -> anyhow::Result<Self> {
        Ok(Self { sheet, writer: spool_writer()?, parts: Vec::new(), assigned_bytes: 0 })
    }

    /// Returns the index of the new part.
    pub(crate) fn add(&mut self, head: PartHead) -> usize {
        self.parts.push((head, Vec::new()));
        self.parts.len() - 1
    }

    /// Copies a row, with the cell `added` in front. [`Parts::assign`] says to which part it belongs.
    pub(crate) fn write(&mut self, line: u64, added: Option<&str>, row: &StringRecord) -> csv::Result<()> {
        self.writer.write_field(line.to_string())?;
        for cell in added.into_iter().chain(row) {
            // Reading the copy would trim a cell again, and remove its apostrophe.
            if cell.contains('\'') || cell.trim().len() < cell.len() {
                self.writer.write_field(protected(cell).as_bytes())?;
            } else {
                self.writer.write_field(cell)?;
            }
        }
        self.writer.write_record(None::<&str>)
    }

    /// Gives `part` the rows that were written since the last call.
    pub(crate) fn assign(&mut self, part: usize) -> std::io::Result<()> {
        self.writer.flush()?;
        let start = self.assigned_bytes;
        self.assigned_bytes = self.writer.get_ref().stream_position()?;
        let (_, ranges) = &mut self.parts[part];
        match ranges.last_mut() {
            Some(last) if last.end == start => last.end = self.assigned_bytes,
            _ => ranges.push(start..self.assigned_bytes),
        }
        Ok(())
    }

    pub(crate) fn finish(self) -> anyhow::Result<Vec<Sheet>> {
        let file = std::sync::Arc::new(self.writer.into_inner()?);
        let sheets = self.parts.into_iter().map(|(head, ranges)| {
            let source = self.sheet.source.part(&file, ranges, usize::from(head.has_added_column));
            let header = Header { score: 0, cells: head.header.clone(), rows_above: 0 };
            Sheet { name: self.sheet.name.clone(), part: Some(head), ..Sheet::new(source, header) }
        });
        Ok(sheets.collect())
    }
}
