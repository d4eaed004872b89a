//! Reads a file. Bytes are verified before they are decoded, if the file has checksums.

use std::fs::File;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use parquet::column::reader::get_typed_column_reader;
use parquet::data_type::{ByteArray, ByteArrayType, DataType, DoubleType, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::reader::{ChunkReader, FileReader as _, RowGroupReader, SerializedFileReader};
use parquet::file::statistics::Statistics;

use super::checksums::{Checksums, damage};
use super::{ATTRIBUTE, COMMITTED_US, DEVICE, EVENT, GROUP_ROWS, NUMBER, SUMS, TEXT, TIME, WHO};
use crate::row::{Event, Row, Value, is_dated};

/// The times of the earliest and the latest of some rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Times {
    pub(crate) first_us: i64,
    pub(crate) last_us: i64,
}

impl Times {
    /// Of no rows.
    pub(crate) const NONE: Self = Self { first_us: i64::MAX, last_us: i64::MIN };

    pub(crate) fn at(time_us: i64) -> Self {
        Self { first_us: time_us, last_us: time_us }
    }

    pub(crate) fn union(self, other: Self) -> Self {
        Self { first_us: self.first_us.min(other.first_us), last_us: self.last_us.max(other.last_us) }
    }

    pub(crate) fn overlaps(self, span: &Range<i64>) -> bool {
        self.first_us.max(span.start) <= self.last_us && self.first_us.max(span.start) < span.end
    }
}

/// What the footer says of a row group.
pub(crate) struct Group {
    number: usize,
    rows: usize,
    /// Bounds of the names of its devices.
    pub(crate) first_device: Bytes,
    pub(crate) last_device: Bytes,
    pub(crate) times: Times,
}

impl Group {
    fn new(number: usize, metadata: &RowGroupMetaData) -> Option<Self> {
        let Statistics::ByteArray(devices) = metadata.columns().get(DEVICE)?.statistics()? else { return None };
        let Statistics::Int64(times) = metadata.columns().get(TIME)?.statistics()? else { return None };
        let group = Self {
            number,
            rows: usize::try_from(metadata.num_rows()).ok()?,
            first_device: Bytes::copy_from_slice(devices.min_bytes_opt()?),
            last_device: Bytes::copy_from_slice(devices.max_bytes_opt()?),
            times: Times { first_us: *times.min_opt()?, last_us: *times.max_opt()? },
        };
        (group.rows <= GROUP_ROWS && group.first_device <= group.last_device).then_some(group)
    }

    pub(crate) fn may_have(&self, device: &str) -> bool {
        (&self.first_device[..]..=&self.last_device[..]).contains(&device.as_bytes())
    }
}

pub(crate) struct Reader<F: ChunkReader> {
    file: F,
    parquet: SerializedFileReader<F>,
    checksums: Option<Checksums>,
    groups: Vec<Group>,
}

/// Whether `content` is a whole file of history without damage.
pub fn is_sound(content: &Bytes) -> bool {
    Reader::new(content.clone(), content.clone()).and_then(|reader| reader.verify()).is_ok()
}

impl Reader<File> {
    pub(crate) fn open(path: &Path) -> Result<Self, ParquetError> {
        let file = File::open(path)?;
        Self::new(file.try_clone()?, file)
    }
}

impl<F: ChunkReader + 'static> Reader<F> {
    /// Takes two handles of the same file, since the Parquet library keeps one.
    pub(crate) fn new(file: F, for_parquet: F) -> Result<Self, ParquetError> {
        let checksums = Checksums::read(&file)?;
        let parquet = without_panic(|| SerializedFileReader::new(for_parquet))?;
        if checksums.is_none() && Checksums::are_declared(parquet.metadata()) {
            return Err(damage("the checksums are unreadable"));
        }
        let groups = parquet.metadata().row_groups().iter().enumerate();
        let groups: Option<_> = groups.map(|(number, group)| Group::new(number, group)).collect();
        let groups = groups.ok_or_else(|| damage("the footer has an invalid row group"))?;
        Ok(Self { file, parquet, checksums, groups })
    }

    pub(crate) fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// The time of the oldest dated row. It reads the few groups that begin with an undated one, and skips those that
    /// are damaged: searches and verification report that.
    pub(crate) fn first_dated_us(&self) -> Option<i64> {
        let of_group = |group: &Group| {
            if is_dated(group.times.first_us) {
                return Some(group.times.first_us);
            }
            let mut times_us = Vec::new();
            self.read(group, None, |_, _, row| times_us.push(row.time_us)).ok()?;
            times_us.into_iter().filter(|time_us| is_dated(*time_us)).min()
        };
        self.groups.iter().filter_map(of_group).min()
    }

    /// When the file's last entry was committed.
    pub(crate) fn committed_us(&self) -> Option<i64> {
        let entries = self.parquet.metadata().file_metadata().key_value_metadata()?;
        entries.iter().find(|entry| entry.key == COMMITTED_US)?.value.as_ref()?.parse().ok()
    }

    /// Whether it has only sums by day.
    pub(crate) fn is_sums(&self) -> bool {
        let entries = self.parquet.metadata().file_metadata().key_value_metadata();
        entries.into_iter().flatten().any(|entry| entry.key == SUMS)
    }

    /// Reads the whole file. Without checksums, only damage that prevents decoding is found.
    pub(crate) fn verify(&self) -> Result<(), ParquetError> {
        match &self.checksums {
            Some(checksums) => checksums.verify(&self.file, self.parquet.metadata(), None),
            None => self.groups.iter().try_for_each(|group| self.read(group, None, |_, _, _| {})),
        }
    }

    /// Calls `visit` with the device, the attribute and the row, for the rows of one device or of all.
    pub(crate) fn read(
        &self,
        group: &Group,
        device: Option<&str>,
        visit: impl FnMut(&[u8], &[u8], Row),
    ) -> Result<(), ParquetError> {
        if let Some(checksums) = &self.checksums {
            checksums.verify(&self.file, self.parquet.metadata(), Some(group.number))?;
        }
        without_panic(|| decode(&*self.parquet.get_row_group(group.number)?, group.rows, device, visit))
    }
}

/// The Parquet library panics on some damaged files, and those without checksums reach it.
fn without_panic<T>(decode: impl FnOnce() -> Result<T, ParquetError>) -> Result<T, ParquetError> {
    catch_unwind(AssertUnwindSafe(decode)).unwrap_or_else(|_panic| Err(damage("the file cannot be decoded")))
}

fn decode(
    group: &dyn RowGroupReader,
    count: usize,
    device: Option<&str>,
    mut visit: impl FnMut(&[u8], &[u8], Row),
) -> Result<(), ParquetError> {
    let devices = column::<ByteArrayType>(group, DEVICE, &(0..count))?;
    let rows = device.map_or(0..count, |device| {
        let first = devices.partition_point(|value| data(value.as_ref()) < device.as_bytes());
        first..devices.partition_point(|value| data(value.as_ref()) <= device.as_bytes())
    });
    if rows.is_empty() {
        return Ok(());
    }
    let attributes = column::<ByteArrayType>(group, ATTRIBUTE, &rows)?;
    let times_us = column::<Int64Type>(group, TIME, &rows)?;
    let events = column::<ByteArrayType>(group, EVENT, &rows)?;
    let numbers = column::<DoubleType>(group, NUMBER, &rows)?;
    let texts = column::<ByteArrayType>(group, TEXT, &rows)?;
    let who = column::<ByteArrayType>(group, WHO, &rows)?;
    for (place, device) in devices[rows].iter().enumerate() {
        let event = Event::ALL.into_iter().find(|event| event.name().as_bytes() == data(events[place].as_ref()));
        // A later release may write other events.
        let Some((event, time_us)) = event.zip(times_us[place]) else { continue };
        let value = match (numbers[place], text(texts[place].as_ref())?) {
            (Some(number), _) => Value::Number(number),
            (None, Some(text)) => Value::Text(text),
            (None, None) => Value::None,
        };
        let who = text(who[place].as_ref())?.unwrap_or_default();
        visit(data(device.as_ref()), data(attributes[place].as_ref()), Row { time_us, event, value, who });
    }
    Ok(())
}

fn data(value: Option<&ByteArray>) -> &[u8] {
    value.map_or(&[], ByteArray::data)
}

fn text(value: Option<&ByteArray>) -> Result<Option<Arc<str>>, ParquetError> {
    value.map(|value| value.as_utf8().map(Arc::from)).transpose()
}

/// The values of some rows of a column.
fn column<T: DataType>(
    group: &dyn RowGroupReader,
    number: usize,
    rows: &Range<usize>,
) -> Result<Vec<Option<T::T>>, ParquetError> {
    let mut reader = get_typed_column_reader::<T>(group.get_column_reader(number)?);
    reader.skip_records(rows.start)?;
    let is_optional = group.metadata().column(number).column_descr().max_def_level() > 0;
    let count = rows.len();
    let (mut values, mut levels, mut read) = (Vec::with_capacity(count), Vec::new(), 0);
    while read < count {
        let (records, ..) = reader.read_records(count - read, is_optional.then_some(&mut levels), None, &mut values)?;
        if records == 0 {
            return Err(ParquetError::EOF(format!("column {number} ends early")));
        }
        read += records;
    }
    let mut values = values.into_iter();
    Ok(if is_optional {
        levels.iter().map(|level| if *level > 0 { values.next() } else { None }).collect()
    } else {
        values.map(Some).collect()
    })
}
