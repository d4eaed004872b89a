//! The format of one Parquet file, and how it is written. [`reader`] reads it, [`checksums`] protects it.
//!
//! Rows are sorted by device, attribute and time, in small groups. The footer says which devices and times each group
//! has, so a search reads only the groups of its device.

mod checksums;
mod reader;

use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::{Compression, Encoding};
use parquet::data_type::{ByteArray, ByteArrayType, DataType, DoubleType, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::metadata::KeyValue;
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterVersion};
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::ColumnPath;
pub use reader::is_sound;
pub(crate) use reader::{Group, Reader, Times};

use crate::draft::{Draft, DraftRow, DraftValue, TextId, Texts};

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

/// Texts that need a larger dictionary in one group hardly repeat, and are cheaper to write without one.
const TEXT_DICTIONARY_BYTES_MAX: usize = 64 << 10;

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
        .set_column_statistics_enabled(ColumnPath::from("device"), EnabledStatistics::Chunk)
        .set_column_statistics_enabled(time.clone(), EnabledStatistics::Chunk)
        .set_column_dictionary_enabled(time.clone(), false)
        .set_column_encoding(time, Encoding::DELTA_BINARY_PACKED)
        .set_column_dictionary_page_size_limit(ColumnPath::from("text"), TEXT_DICTIONARY_BYTES_MAX)
        .set_key_value_metadata(Some(footer))
        .build();
    let mut content = Vec::new();
    let mut writer = SerializedFileWriter::new(&mut content, schema, Arc::new(properties))?;
    for rows in rows.chunks(GROUP_ROWS) {
        let mut group = writer.next_row_group()?;
        write_group(draft, rows, &mut group)?;
        group.close()?;
    }
    let metadata = writer.close()?;
    checksums::fill(&mut content, &metadata)?;
    Ok(content)
}

fn write_group<W: std::io::Write + Send>(
    draft: &Draft,
    rows: &[DraftRow],
    group: &mut SerializedRowGroupWriter<'_, W>,
) -> Result<(), ParquetError> {
    let series = rows.iter().map(|row| draft.series[row.series as usize]);
    let devices: Vec<_> = series.clone().map(|series| series.device).collect();
    let attributes: Vec<_> = series.map(|series| series.attribute).collect();
    let times_us: Vec<_> = rows.iter().map(|row| row.time_us).collect();
    let events: Vec<_> = rows.iter().map(|row| Bytes::from_static(row.event.name().as_bytes()).into()).collect();
    write_column::<ByteArrayType, _>(group, &byte_arrays(&draft.texts, &devices), None)?;
    write_column::<ByteArrayType, _>(group, &byte_arrays(&draft.texts, &attributes), None)?;
    write_column::<Int64Type, _>(group, &times_us, None)?;
    write_column::<ByteArrayType, _>(group, &events, None)?;

    let number =
        |row: &DraftRow| if let DraftValue::Number(bits) = row.value { Some(f64::from_bits(bits)) } else { None };
    let (numbers, levels) = optional(rows, number);
    write_column::<DoubleType, _>(group, &numbers, Some(&levels))?;
    let (texts, levels) = optional(rows, |row| if let DraftValue::Text(text) = row.value { Some(text) } else { None });
    write_column::<ByteArrayType, _>(group, &byte_arrays(&draft.texts, &texts), Some(&levels))?;
    let (who, levels) = optional(rows, |row| (row.who != TextId::EMPTY).then_some(row.who));
    write_column::<ByteArrayType, _>(group, &byte_arrays(&draft.texts, &who), Some(&levels))
}

/// The values that are present, and for each row the definition level that says so.
fn optional<T>(rows: &[DraftRow], value: impl Fn(&DraftRow) -> Option<T>) -> (Vec<T>, Vec<i16>) {
    let levels = rows.iter().map(|row| i16::from(value(row).is_some())).collect();
    (rows.iter().filter_map(value).collect(), levels)
}

/// The texts with these ids, as slices of one allocation.
fn byte_arrays(texts: &Texts, ids: &[TextId]) -> Vec<ByteArray> {
    let runs = ids.chunk_by(TextId::eq);
    let distinct: Vec<&str> = runs.clone().map(|run| &texts[run[0]]).collect();
    let mut rest = Bytes::from(distinct.concat());
    let mut arrays = Vec::with_capacity(ids.len());
    for (run, text) in runs.zip(distinct) {
        arrays.extend(std::iter::repeat_n(ByteArray::from(rest.split_to(text.len())), run.len()));
    }
    arrays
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
