//! The format of one Parquet file, and how it is written. [`text_column`] writes its texts, [`reader`] reads it, and
//! [`checksums`] protects it.
//!
//! Rows are sorted by device, attribute and time, in small groups. The footer says which devices and times each group
//! has, so a search reads only the groups of its device.

mod checksums;
mod reader;
mod runs;
mod text_column;

use std::sync::Arc;

use parquet::basic::{Compression, Encoding};
use parquet::data_type::{DataType, DoubleType, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::metadata::KeyValue;
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterVersion};
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::{ColumnPath, SchemaDescriptor};
pub use reader::is_sound;
pub(crate) use reader::{Group, Reader, Times};

use crate::draft::{Draft, DraftRow, DraftValue, TextId};

const SCHEMA: &str = "message history {
  REQUIRED BYTE_ARRAY device (UTF8);
  REQUIRED BYTE_ARRAY attribute (UTF8);
  REQUIRED INT64 time (TIMESTAMP(MICROS,true));
  REQUIRED BYTE_ARRAY event (UTF8);
  OPTIONAL DOUBLE number;
  OPTIONAL BYTE_ARRAY text (UTF8);
  OPTIONAL BYTE_ARRAY who (UTF8);
}";
/// The places of the columns.
const DEVICE: usize = 0;
const ATTRIBUTE: usize = 1;
const TIME: usize = 2;
const EVENT: usize = 3;
const NUMBER: usize = 4;
const TEXT: usize = 5;
const WHO: usize = 6;

/// Key of the footer with the time of the last entry, microseconds since 1970.
const COMMITTED_US: &str = "kvarter.committed_us";
/// Key of the footer of a file that has only sums by day.
const SUMS: &str = "kvarter.sums";

/// More rows would be read for one series, fewer would make the footer large.
const GROUP_ROWS: usize = 10_000;

/// What a row usually takes at most in a file, without its texts.
const ROW_BYTES: usize = 16;

/// The content of a file with `rows`, which are sorted rows of `draft`.
pub(crate) fn encode(draft: &Draft, rows: &[DraftRow]) -> Result<Vec<u8>, ParquetError> {
    let schema = Arc::new(parse_message_type(SCHEMA)?);
    let time = ColumnPath::from("time");
    let mut footer = vec![KeyValue::new(COMMITTED_US.to_owned(), draft.last_us.to_string())];
    footer.extend(draft.is_sums.then(|| KeyValue::new(SUMS.to_owned(), "day".to_owned())));
    footer.push(checksums::blank(rows.len().div_ceil(GROUP_ROWS)));
    let properties = WriterProperties::builder()
        .set_writer_version(WriterVersion::PARQUET_1_0)
        .set_compression(Compression::SNAPPY)
        // Others would only make the footer longer, which every search reads.
        .set_statistics_enabled(EnabledStatistics::None)
        .set_column_statistics_enabled(time.clone(), EnabledStatistics::Chunk)
        .set_column_dictionary_enabled(time.clone(), false)
        .set_column_encoding(time, Encoding::DELTA_BINARY_PACKED)
        .set_offset_index_disabled(true)
        .set_key_value_metadata(Some(footer))
        .build();
    let columns = SchemaDescriptor::new(Arc::clone(&schema));
    // Texts may not compress, and growing would copy them again.
    let mut content = Vec::with_capacity(draft.texts.bytes() + rows.len() * ROW_BYTES);
    let mut writer = SerializedFileWriter::new(&mut content, schema, Arc::new(properties))?;
    for rows in rows.chunks(GROUP_ROWS) {
        let mut group = writer.next_row_group()?;
        write_group(draft, rows, &columns, &mut group)?;
        group.close()?;
    }
    let metadata = writer.close()?;
    checksums::fill(&mut content, &metadata)?;
    Ok(content)
}

fn write_group<W: std::io::Write + Send>(
    draft: &Draft,
    rows: &[DraftRow],
    schema: &SchemaDescriptor,
    group: &mut SerializedRowGroupWriter<'_, W>,
) -> Result<(), ParquetError> {
    let write_texts = |group: &mut SerializedRowGroupWriter<'_, W>, number, runs: Vec<_>| {
        text_column::write(group, number, schema.column(number), &runs)
    };
    let series = |row: &DraftRow| draft.series[row.series as usize];
    let text = |id: TextId| Some(&draft.texts[id]);
    write_texts(group, DEVICE, runs_of(rows, |row| series(row).device, text))?;
    write_texts(group, ATTRIBUTE, runs_of(rows, |row| series(row).attribute, text))?;
    let times_us: Vec<_> = rows.iter().map(|row| row.time_us).collect();
    write_column::<Int64Type, _>(group, &times_us, None)?;
    write_texts(group, EVENT, runs_of(rows, |row| row.event, |event| Some(event.name())))?;

    let number =
        |row: &DraftRow| if let DraftValue::Number(bits) = row.value { Some(f64::from_bits(bits)) } else { None };
    let numbers: Vec<_> = rows.iter().filter_map(number).collect();
    let levels: Vec<_> = rows.iter().map(|row| i16::from(number(row).is_some())).collect();
    write_column::<DoubleType, _>(group, &numbers, Some(&levels))?;
    let value = |row: &DraftRow| if let DraftValue::Text(id) = row.value { Some(id) } else { None };
    write_texts(group, TEXT, runs_of(rows, value, |id| id.and_then(text)))?;
    write_texts(group, WHO, runs_of(rows, |row| row.who, |id| if id == TextId::EMPTY { None } else { text(id) }))
}

/// For each run of rows with the same key: the text of that key, and the number of rows.
fn runs_of<'a, Key: PartialEq>(
    rows: &[DraftRow],
    key: impl Fn(&DraftRow) -> Key,
    text: impl Fn(Key) -> Option<&'a str>,
) -> Vec<(Option<&'a str>, usize)> {
    rows.chunk_by(|one, next| key(one) == key(next)).map(|run| (text(key(&run[0])), run.len())).collect()
}

fn write_column<T: DataType, W: std::io::Write + Send>(
    group: &mut SerializedRowGroupWriter<'_, W>,
    values: &[T::T],
    levels: Option<&[i16]>,
) -> Result<(), ParquetError> {
    let mut column = group.next_column()?.ok_or_else(|| ParquetError::General("too many columns".to_owned()))?;
    column.typed::<T>().write_batch(values, levels, None)?;
    column.close()
}

#[cfg(test)]
mod tests;
