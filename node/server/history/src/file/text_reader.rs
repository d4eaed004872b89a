//! Decodes a column of texts. Unlike the Parquet library's reader, it does not copy or reference-count the text of each
//! row.
//!
//! It reads pages of version 1 with a dictionary or in plain encoding, which is all that any release has written.

use std::ops::Range;

use parquet::basic::Encoding;
use parquet::column::page::{Page, PageReader};
use parquet::errors::ParquetError;

use super::checksums::damage;
use super::runs;

/// The text index that marks a row without a text.
const NULL: u32 = u32::MAX;

/// A column of one row group.
#[derive(Default)]
pub(super) struct TextColumn {
    /// The decompressed pages that have texts.
    content: Vec<u8>,
    /// The range of each text in `content`. The dictionary's texts come first.
    texts: Vec<Range<usize>>,
    /// For each row, the index of its text in `texts`. Adjacent rows with equal texts may still have different indexes.
    pub(super) indexes: Vec<u32>,
}

impl TextColumn {
    pub(super) fn decode(mut pages: impl PageReader, rows: usize, is_optional: bool) -> Result<Self, ParquetError> {
        let mut column = Self::default();
        while let Some(page) = pages.get_next_page()? {
            match page {
                Page::DictionaryPage { buf, num_values, .. } => column.add_texts(&buf, num_values as usize)?,
                Page::DataPage { buf, num_values, encoding, .. }
                    if column.indexes.len() + num_values as usize <= rows =>
                {
                    column.add_rows(&buf, num_values as usize, encoding, is_optional)?;
                }
                Page::DataPage { .. } | Page::DataPageV2 { .. } => return Err(invalid()),
            }
        }
        if column.indexes.len() == rows { Ok(column) } else { Err(invalid()) }
    }

    pub(super) fn text(&self, row: usize) -> Option<&[u8]> {
        self.texts.get(self.indexes[row] as usize).map(|text| &self.content[text.clone()])
    }

    fn add_rows(
        &mut self,
        page: &[u8],
        rows: usize,
        encoding: Encoding,
        is_optional: bool,
    ) -> Result<(), ParquetError> {
        if !is_optional {
            let indexes = self.indexes_of(page, rows, encoding)?;
            self.indexes.extend(indexes);
            return Ok(());
        }
        let levels = with_length(page, 0)?;
        let values = &page[levels.end..];
        let levels = runs::decode(&page[levels], 1, rows).ok_or_else(invalid)?;
        let indexes = self.indexes_of(values, levels.iter().filter(|level| **level > 0).count(), encoding)?;
        // The first two cases are fast paths: in most columns, either all rows have a text or none has.
        if indexes.len() == rows {
            self.indexes.extend(indexes);
        } else if indexes.is_empty() {
            self.indexes.resize(self.indexes.len() + rows, NULL);
        } else {
            let mut indexes = indexes.into_iter();
            let index_of = |level: &u32| if *level > 0 { indexes.next().unwrap_or(NULL) } else { NULL };
            self.indexes.extend(levels.iter().map(index_of));
        }
        Ok(())
    }

    /// The index of the text of each row that is not null.
    fn indexes_of(&mut self, values: &[u8], count: usize, encoding: Encoding) -> Result<Vec<u32>, ParquetError> {
        match encoding {
            _ if count == 0 => Ok(Vec::new()),
            Encoding::PLAIN => {
                let first = u32::try_from(self.texts.len())?;
                self.add_texts(values, count)?;
                Ok((first..).take(count).collect())
            }
            Encoding::RLE_DICTIONARY | Encoding::PLAIN_DICTIONARY => {
                let (bits, encoded) = values.split_first().ok_or_else(invalid)?;
                let indexes = runs::decode(encoded, *bits, count).ok_or_else(invalid)?;
                let highest = indexes.iter().copied().max().unwrap_or(0);
                if (highest as usize) < self.texts.len() { Ok(indexes) } else { Err(invalid()) }
            }
            _ => Err(invalid()),
        }
    }

    fn add_texts(&mut self, page: &[u8], count: usize) -> Result<(), ParquetError> {
        let mut offset = self.content.len();
        self.content.extend_from_slice(page);
        self.texts.reserve(count.min(page.len()));
        for _ in 0..count {
            let text = with_length(&self.content, offset)?;
            offset = text.end;
            self.texts.push(text);
        }
        Ok(())
    }
}

/// Reads the length prefix at `offset`, and returns the range of the bytes that it announces.
fn with_length(bytes: &[u8], offset: usize) -> Result<Range<usize>, ParquetError> {
    let (length, rest) = bytes[offset..].split_first_chunk().ok_or_else(invalid)?;
    let start = offset + length.len();
    let length = u32::from_le_bytes(*length) as usize;
    if length <= rest.len() { Ok(start..start + length) } else { Err(invalid()) }
}

fn invalid() -> ParquetError {
    damage("a column of texts is invalid")
}
