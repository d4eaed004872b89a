//! Splits the text of a GTFS file into rows and cells, one row at a time.
//!
//! The `csv` crate is not used: it takes a quote after a space for text, which some agencies write, and it reads all
//! rows after an unclosed quote as one cell without an error.

use std::borrow::Cow;
use std::io::{self, BufRead as _, BufReader, Read};

use encoding_rs::{UTF_16BE, UTF_16LE, WINDOWS_1252};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

/// GTFS allows only the comma; spreadsheets write the others.
const SEPARATORS: [char; 3] = [',', ';', '\t'];
const ROW_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum RowError {
    #[error("a quote is opened and not closed")]
    OpenQuote,
    #[error("the row is longer than {ROW_BYTES_MAX} bytes")]
    TooLong,
    #[error(transparent)]
    Unreadable(#[from] io::Error),
}

pub(super) struct Rows<R> {
    text: BufReader<DecodeReaderBytes<BufReader<R>, Vec<u8>>>,
    line_end: u8,
    /// Found in the first row.
    separator: Option<char>,
    lines_read: u32,
    /// The line on which the latest row begins.
    pub(super) line: u32,
    /// Whether a line was not in UTF-8, and was read as Windows-1252.
    pub(super) has_windows_1252: bool,
    bytes: Vec<u8>,
}

/// The cells of a row, without quotes and surrounding spaces.
#[derive(Default)]
pub(super) struct Cells {
    text: String,
    ends: Vec<usize>,
}

/// What the characters before mean for the next one.
#[derive(Clone, Copy, PartialEq)]
enum Within {
    CellStart,
    Plain,
    Quotes,
    /// It closes the cell, unless a second one follows.
    AfterQuote,
}

impl<R: Read> Rows<R> {
    pub(super) fn new(bytes: R) -> io::Result<Self> {
        let mut bytes = BufReader::new(bytes);
        let start = bytes.fill_buf()?;
        let line_end = if start.contains(&b'\r') && !start.contains(&b'\n') { b'\r' } else { b'\n' };
        let encoding = match start {
            [0, ..] => Some(UTF_16BE),
            [_, 0, ..] => Some(UTF_16LE),
            _ => None,
        };
        let text = DecodeReaderBytesBuilder::new().encoding(encoding).utf8_passthru(true).strip_bom(true).build(bytes);
        let text = BufReader::new(text);
        Ok(Self { text, line_end, separator: None, lines_read: 0, line: 0, has_windows_1252: false, bytes: Vec::new() })
    }

    /// Reads the next row that is not empty into `cells`; `false` at the end of the file.
    pub(super) fn read(&mut self, cells: &mut Cells) -> Result<bool, RowError> {
        while self.read_any(cells)? {
            if cells.iter().any(|cell| !cell.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn read_any(&mut self, cells: &mut Cells) -> Result<bool, RowError> {
        cells.text.clear();
        cells.ends.clear();
        self.line = self.lines_read.saturating_add(1);
        let mut within = Within::CellStart;
        loop {
            self.bytes.clear();
            let read = (&mut self.text).take(ROW_BYTES_MAX as u64).read_until(self.line_end, &mut self.bytes)?;
            let is_continued = within == Within::Quotes;
            if read == 0 || cells.text.len() + read >= ROW_BYTES_MAX {
                return match (is_continued, read) {
                    (true, _) => Err(RowError::OpenQuote),
                    (false, 0) => Ok(false),
                    (false, _) => Err(RowError::TooLong),
                };
            }
            self.lines_read = self.lines_read.saturating_add(1);
            let line = std::str::from_utf8(&self.bytes).map(Cow::Borrowed).unwrap_or_else(|_not_utf_8| {
                self.has_windows_1252 = true;
                WINDOWS_1252.decode_without_bom_handling(&self.bytes).0
            });
            let line = line.trim_end_matches(['\r', '\n']);
            self.separator = self.separator.or_else(|| SEPARATORS.into_iter().find(|it| line.contains(*it)));
            within = cells.split(line, self.separator.unwrap_or(','), within)?;
            if within != Within::Quotes {
                cells.ends.push(cells.text.len());
                return Ok(true);
            }
            // Signs have no use for a line break.
            cells.text.push(' ');
        }
    }
}

impl Cells {
    /// Empty if the row has fewer cells.
    pub(super) fn cell(&self, index: usize) -> &str {
        let Some(end) = self.ends.get(index) else { return "" };
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        self.text[start..*end].trim()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.ends.len()).map(|index| self.cell(index))
    }

    /// Adds the cells of a line; the last one stays open.
    fn split(&mut self, line: &str, separator: char, mut within: Within) -> Result<Within, RowError> {
        let mut spans_lines = within == Within::Quotes;
        for character in line.chars() {
            within = match (within, character) {
                (Within::Quotes, '"') => Within::AfterQuote,
                (Within::Quotes, _) | (Within::AfterQuote, '"') => {
                    self.text.push(character);
                    Within::Quotes
                }
                _ if character == separator => {
                    self.ends.push(self.text.len());
                    spans_lines = false;
                    Within::CellStart
                }
                (Within::CellStart, '"') => Within::Quotes,
                (Within::CellStart, _) if character.is_whitespace() => Within::CellStart,
                // This quote opens a cell of a later row.
                (Within::AfterQuote, _) if spans_lines && !character.is_whitespace() => {
                    return Err(RowError::OpenQuote);
                }
                _ => {
                    self.text.push(character);
                    Within::Plain
                }
            };
        }
        Ok(within)
    }
}
