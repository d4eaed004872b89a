//! Reads rows from a text file. Other formats are converted once to a temporary one, a [`Spool`].

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufReader, Chain, Read, Seek as _, Take};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, anyhow, bail};
use csv::StringRecord;
use kvarter_conventions::text::{Encoding, MalformedText};

use super::packing::{temporary_copy, unpacked};
use super::writer::unprotected;
use super::{COLUMNS_MAX, DecimalMark, ROW_BYTES_MAX};
use crate::remark::{self, Remark};

pub(crate) const SEPARATORS: [u8; 4] = *b",;\t|";
const BUFFER_BYTES: usize = 64 << 10;
/// In a text, fewer than one in so many bytes are control characters. In compressed or random bytes, one in nine is.
const BYTES_PER_CONTROL: usize = 20;
/// A line that is added after the last one. If it ends up in a cell, that cell's quote was never closed, which the CSV
/// reader accepts without an error.
const END: &str = "\n\0end";

/// The bytes of a file. Each clone reads from its own position.
#[derive(Clone)]
pub(crate) struct Content {
    path: PathBuf,
    file: Arc<File>,
    offset: u64,
    /// It counts only for text without a byte order mark.
    encoding: Encoding,
}

impl Content {
    /// A compressed file is unpacked. A pipe is copied to a temporary file, since it can be read only once.
    pub(crate) fn open(path: &Path, encoding: Encoding) -> anyhow::Result<Self> {
        let open = || {
            let file = File::open(path)?;
            let file = if file.metadata()?.is_file() { file } else { temporary_copy(file)? };
            anyhow::Ok(unpacked(&file)?.unwrap_or(file))
        };
        let file = open().with_context(|| format!("{} cannot be read", path.display()))?;
        Ok(Self { path: path.to_owned(), file: Arc::new(file), offset: 0, encoding })
    }

    /// `path` only names the file in messages.
    pub(crate) fn of_bytes(path: &Path, bytes: &[u8], encoding: Encoding) -> io::Result<Self> {
        let file = tempfile::tempfile()?;
        file.write_all_at(bytes, 0)?;
        Ok(Self { path: path.to_owned(), file: Arc::new(file), offset: 0, encoding })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Another file under the same name.
    pub(super) fn with_file(&self, file: File) -> Self {
        Self { file: Arc::new(file), ..self.at(0) }
    }

    pub(super) fn at(&self, offset: u64) -> Self {
        Self { offset, ..self.clone() }
    }

    /// All these readers share one position.
    pub(super) fn reader(&self) -> io::Result<BufReader<File>> {
        let mut file = self.file.try_clone()?;
        file.rewind()?;
        Ok(BufReader::new(file))
    }

    /// The first bytes, which show the format.
    pub(super) fn start(&self) -> io::Result<Vec<u8>> {
        let mut start = Vec::new();
        self.clone().take(BUFFER_BYTES as u64).read_to_end(&mut start)?;
        Ok(start)
    }

    /// The start of the text, or the first bytes if they are no text.
    pub(crate) fn text_start(&self) -> io::Result<Vec<u8>> {
        let mut start = Vec::new();
        self.text().take(BUFFER_BYTES as u64).read_to_end(&mut start).map(|_| start).or_else(|_| self.start())
    }

    /// Reads the whole text, so that a wrong encoding is refused before any row is used.
    pub(crate) fn check_encoding(&self) -> anyhow::Result<()> {
        let path = self.path.display();
        check_is_not_utf_16(&self.text_start()?, &path, self.encoding)?;
        let Err(error) = io::copy(&mut self.text(), &mut io::sink()) else { return Ok(()) };
        self.check_is_text()?;
        Err(unreadable(&error, &path))
    }

    /// Fails for a document or a binary file, whose bytes would make no sense as headings in a message.
    pub(super) fn check_is_text(&self) -> anyhow::Result<()> {
        let start = self.text_start()?;
        let controls = start.iter().filter(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()).count();
        let found = if start.starts_with(b"%PDF-") {
            "a PDF document"
        } else if controls * BYTES_PER_CONTROL > start.len() {
            "binary data"
        } else {
            return Ok(());
        };
        bail!(remark::damaged(format!(
            "{} is not a table, but {found}: use a CSV file or a workbook",
            self.path.display()
        )))
    }

    /// The text in UTF-8, without a byte order mark.
    pub(crate) fn text(&self) -> impl Read + use<> {
        self.encoding.reader(BufReader::with_capacity(BUFFER_BYTES, self.clone()))
    }
}

/// Refuses UTF-16 without a byte order mark, which can be valid in another `encoding`, with a zero beside each letter.
pub(crate) fn check_is_not_utf_16(text: &[u8], file: &impl Display, encoding: Encoding) -> Result<(), Remark> {
    let label = match text {
        [1..=255, 0, 1..=255, 0, ..] => "utf-16le",
        [0, 1..=255, 0, 1..=255, ..] => "utf-16be",
        _ => return Ok(()),
    };
    Err(remark::encoding(1, file, encoding.name()).suggesting(Some(remark::LikelyEncoding::Utf16(label))))
}

fn unreadable(error: &io::Error, file: &impl Display) -> anyhow::Error {
    match MalformedText::of(error) {
        Some(malformed) => Remark::of_text(malformed, file).into(),
        None => anyhow!("{file} cannot be read: {error}"),
    }
}

impl Read for Content {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

/// Reads some ranges of a file as one text.
struct Excerpts {
    content: Content,
    ranges: Arc<[Range<u64>]>,
    /// The range in which `content` is, or which it reads next.
    index: usize,
}

impl Read for Excerpts {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(range) = self.ranges.get(self.index) {
            self.content.offset = self.content.offset.max(range.start);
            let rest = range.end - self.content.offset;
            if rest > 0 {
                return (&mut self.content).take(rest).read(buffer);
            }
            self.index += 1;
        }
        Ok(0)
    }
}

/// CSV with its format.
#[derive(Clone)]
pub(super) struct Source {
    content: Content,
    separator: u8,
    /// All but very old files end their lines with a line feed.
    has_line_feeds: bool,
    /// Of a spool: the columns in which the original had fractions as numbers, not as texts.
    fraction_columns: Option<BTreeSet<usize>>,
    /// The decimal mark that goes with the separator of the original.
    default_mark: Option<DecimalMark>,
    /// Of a part: the bytes of `content` that have its rows, in ascending order.
    ranges: Option<Arc<[Range<u64>]>>,
}

impl Source {
    pub(super) fn for_each_separator(content: &Content) -> io::Result<[Self; SEPARATORS.len()]> {
        let has_line_feeds = content.start()?.contains(&b'\n');
        let source = |separator| Self {
            content: content.clone(),
            separator,
            has_line_feeds,
            fraction_columns: None,
            default_mark: match separator {
                b',' => Some(DecimalMark::Point),
                b';' => Some(DecimalMark::Comma),
                _ => None,
            },
            ranges: None,
        };
        Ok(SEPARATORS.map(source))
    }

    fn spooled(path: PathBuf, file: Arc<File>, fraction_columns: BTreeSet<usize>) -> Self {
        Self {
            content: Content { path, file, offset: 0, encoding: Encoding::default() },
            separator: b',',
            has_line_feeds: true,
            fraction_columns: Some(fraction_columns),
            default_mark: None,
            ranges: None,
        }
    }

    /// The copies of some of these rows, which are in `ranges` of `file` and begin with `added_columns` further cells.
    pub(super) fn part(&self, file: &Arc<File>, ranges: Vec<Range<u64>>, added_columns: usize) -> Self {
        let fraction_columns = self.fraction_columns.iter().flatten().map(|column| column + added_columns).collect();
        let copy = Self::spooled(self.path().to_owned(), Arc::clone(file), fraction_columns);
        Self { default_mark: self.default_mark, ranges: Some(ranges.into()), ..copy }
    }

    pub(super) fn path(&self) -> &Path {
        self.content.path()
    }

    /// The decimal mark that goes with the separator.
    pub(super) fn default_mark(&self) -> Option<DecimalMark> {
        self.default_mark
    }

    /// Whether the conversion wrote decimal points into `column`.
    pub(super) fn has_converted_fractions(&self, column: usize) -> bool {
        self.fraction_columns.as_ref().is_some_and(|columns| columns.contains(&column))
    }

    pub(super) fn rows(&self) -> Rows {
        let text: Box<dyn Read> = match self.ranges.clone() {
            Some(ranges) => Box::new(Excerpts { content: self.content.clone(), ranges, index: 0 }),
            None => Box::new(self.content.text()),
        };
        let rows = Rows::new(self.path().display().to_string(), text, self.separator, self.has_line_feeds);
        Rows { is_spool: self.fraction_columns.is_some(), ..rows }
    }
}

/// One pass over the rows.
pub struct Rows<R = Box<dyn Read>> {
    /// What errors call the file.
    name: String,
    reader: csv::Reader<Take<Chain<R, &'static [u8]>>>,
    /// The first cell of each record is the row's number in the original.
    is_spool: bool,
    separator: u8,
    raw: StringRecord,
    row: StringRecord,
    line: u64,
}

impl<R: Read> Rows<R> {
    /// `text` is in UTF-8.
    pub(crate) fn new(name: String, text: R, separator: u8, has_line_feeds: bool) -> Self {
        let mut reader = csv::ReaderBuilder::new();
        reader.has_headers(false).flexible(true).delimiter(separator).buffer_capacity(BUFFER_BYTES);
        // With the default terminator, lines that end as Windows ends them are counted one too low.
        if has_line_feeds {
            reader.terminator(csv::Terminator::Any(b'\n'));
        }
        let reader = reader.from_reader(text.chain(END.as_bytes()).take(u64::MAX));
        Self { name, reader, is_spool: false, separator, raw: StringRecord::new(), row: StringRecord::new(), line: 0 }
    }

    /// The next row that is not empty, with the line on which it begins.
    #[expect(clippy::should_implement_trait, reason = "a row borrows from the reader")]
    pub fn next(&mut self) -> anyhow::Result<Option<(u64, &StringRecord)>> {
        while self.read_raw()? {
            self.row.clear();
            let mut cells = self.raw.iter().skip(usize::from(self.is_spool));
            for cell in cells.next().map(without_byte_order_mark).into_iter().chain(cells) {
                self.row.push_field(&unprotected(cell.trim()));
            }
            if !self.row.as_slice().is_empty() {
                return Ok(Some((self.line, &self.row)));
            }
        }
        Ok(None)
    }

    /// Fails if a misplaced quote has spoilt the last row of a file with so many `columns`.
    pub(crate) fn check_quotes(&self, columns: usize) -> anyhow::Result<()> {
        let Self { name, line, .. } = self;
        if self.raw.iter().any(|cell| cell.starts_with([' ', '\t']) && cell.trim_start().starts_with('"')) {
            bail!("{name}, line {line}: there is a space before an opening quote: remove it");
        }
        // The opening quote of a later row may have closed a cell. Then either that row's closing quote is left over,
        // or it has none either, and the cell has the separators of a whole row.
        let has_swallowed_row = |cell: &str| {
            let count = |wanted: u8| cell.bytes().filter(|byte| *byte == wanted).count();
            cell.contains('\n') && (count(b'"') % 2 == 1 || count(self.separator) + 1 >= columns)
        };
        if self.row.iter().any(has_swallowed_row) {
            bail!(remark::open_quote(line, name));
        }
        Ok(())
    }

    /// The row that [`Rows::next`] has returned last.
    pub(crate) fn row(&self) -> &StringRecord {
        &self.row
    }

    fn read_raw(&mut self) -> anyhow::Result<bool> {
        let name = &self.name;
        // The rows of a spool have been in memory before.
        if !self.is_spool {
            self.reader.get_mut().set_limit(ROW_BYTES_MAX + BUFFER_BYTES as u64);
        }
        let start_line = self.reader.position().line();
        let read = self.reader.read_record(&mut self.raw);
        let is_cut = self.reader.get_ref().limit() == 0;
        let has_record = is_cut
            || read.map_err(|error| match error.kind() {
                csv::ErrorKind::Io(error) => unreadable(error, name),
                _ => anyhow!("{name} cannot be read: {error}"),
            })?;
        let text = self.raw.as_slice();
        if !has_record || text == END.trim_start() {
            return Ok(false);
        }
        self.line = if self.is_spool {
            self.raw[0].parse()?
        } else if is_cut {
            start_line
        } else {
            // A record's own position is before the empty lines above it, so count back from its end.
            let line_feeds = text.matches('\n').count() as u64;
            let first = self.reader.position().line() - line_feeds - u64::from(!text.ends_with(END));
            first.max(self.line + 1)
        };
        if text.ends_with(END) || (is_cut && text.contains('\n')) {
            bail!(remark::open_quote(self.line, name));
        }
        if is_cut || (!self.is_spool && self.raw.len() > COLUMNS_MAX) {
            bail!(remark::damaged(format!(
                "{name}, line {}: the row has more than {} MiB or {COLUMNS_MAX} cells: check its quotes and line breaks",
                self.line,
                ROW_BYTES_MAX >> 20
            )));
        }
        Ok(true)
    }
}

/// The first cell of a file that follows another one. The CSV reader has left its quotes, since they do not begin it.
fn without_byte_order_mark(cell: &str) -> &str {
    let Some(cell) = cell.strip_prefix('\u{feff}') else { return cell };
    cell.trim().strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell)
}

/// Writes rows to a temporary file, in the form that a spooled [`Source`] reads.
pub(super) fn spool_writer() -> anyhow::Result<csv::Writer<File>> {
    let file = tempfile::tempfile().context("a temporary file cannot be created: set TMPDIR to a writable folder")?;
    Ok(csv::WriterBuilder::new().flexible(true).terminator(csv::Terminator::Any(b'\n')).from_writer(file))
}

/// Collects the rows of another format in a temporary file.
pub(crate) struct Spool {
    path: PathBuf,
    writer: csv::Writer<File>,
    cells: Vec<String>,
    fraction_columns: BTreeSet<usize>,
}

impl Spool {
    /// `path` is the original, which errors name.
    pub(crate) fn new(path: &Path) -> anyhow::Result<Self> {
        let writer = spool_writer()?;
        Ok(Self { path: path.to_owned(), writer, cells: Vec::new(), fraction_columns: BTreeSet::new() })
    }

    /// Sets a cell of the current row. It is read like a cell of a CSV file.
    pub(crate) fn cell(&mut self, column: usize, text: String) {
        if self.cells.len() <= column {
            self.cells.resize(column + 1, String::new());
        }
        self.cells[column] = text;
    }

    /// Sets a cell to a text that is read exactly as it is.
    pub(crate) fn verbatim(&mut self, column: usize, text: &str) {
        self.cell(column, super::writer::protected(text).into_owned());
    }

    /// Sets a cell to a number, which `text` has with a decimal point.
    pub(crate) fn number(&mut self, column: usize, text: String) {
        if text.contains('.') {
            self.fraction_columns.insert(column);
        }
        self.cell(column, text);
    }

    /// Ends the current row, which is the one with `number` in the original.
    pub(crate) fn end_row(&mut self, number: u64) -> csv::Result<()> {
        self.end_rows(number..number + 1)
    }

    /// Ends the current row, which the original has under each of these `numbers`.
    pub(super) fn end_rows(&mut self, numbers: Range<u64>) -> csv::Result<()> {
        for number in numbers {
            self.writer.write_field(number.to_string())?;
            self.writer.write_record(&self.cells)?;
        }
        self.cells.clear();
        Ok(())
    }

    pub(super) fn finish(self) -> anyhow::Result<Source> {
        let file = self.writer.into_inner().map_err(csv::IntoInnerError::into_error)?;
        Ok(Source::spooled(self.path, Arc::new(file), self.fraction_columns))
    }
}
