//! Writes a table as Parquet, and passes each group of rows on when it is full. So memory does not grow with the file.
//!
//! The description of a file is at its end. A file that is cut off therefore cannot be taken for a shorter one.

use std::sync::Arc;

use parquet::basic::{Compression, LogicalType, Repetition, TimeUnit, Type as Physical};
use parquet::data_type::{BoolType, ByteArray, ByteArrayType, DoubleType, Int64Type};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::Type;

/// Such a group takes about 30 MB until it is written.
const GROUP_ROWS: usize = 100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnType {
    Text,
    Json,
    Number,
    Integer,
    /// Its cells are microseconds since 1970.
    Time,
    Boolean,
}

/// A cell must have the type of its column. `None` is null.
#[derive(Clone, Copy)]
pub(crate) enum Cell<'a> {
    Text(Option<&'a str>),
    Number(Option<f64>),
    Integer(Option<i64>),
    Boolean(Option<bool>),
}

/// A file that lacks its end until [`Self::finish`] is called. `Sink` gets its bytes.
#[must_use]
pub struct ParquetTable<Sink> {
    file: SerializedFileWriter<Vec<u8>>,
    columns: Vec<Column>,
    sink: Sink,
}

struct Column {
    values: Values,
    /// For each row, 1 if it has a value, and 0 for null.
    presence: Vec<i16>,
}

enum Values {
    Texts(Vec<ByteArray>),
    Numbers(Vec<f64>),
    Integers(Vec<i64>),
    Booleans(Vec<bool>),
}

impl<'a> Cell<'a> {
    /// An empty text is null.
    pub(crate) fn text(text: &'a str) -> Self {
        Self::Text((!text.is_empty()).then_some(text))
    }

    pub(crate) fn time(time: Option<prost_types::Timestamp>) -> Self {
        Self::Integer(time.map(|time| kvarter_kit::time::from_message(time).as_microsecond()))
    }
}

impl<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>> ParquetTable<Sink> {
    pub(crate) fn new(columns: &[(&str, ColumnType)], sink: Sink) -> anyhow::Result<Self> {
        let fields = columns.iter().map(|(name, r#type)| Ok(Arc::new(r#type.field(name)?)));
        let schema = Type::group_type_builder("table").with_fields(fields.collect::<anyhow::Result<_>>()?).build()?;
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
        let file = SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties))?;
        let columns = columns.iter().map(|(_, r#type)| Column { values: r#type.values(), presence: Vec::new() });
        Ok(Self { file, columns: columns.collect(), sink })
    }

    /// `cells` has one for each column.
    pub(crate) fn add_row<'a>(&mut self, cells: impl IntoIterator<Item = Cell<'a>>) {
        self.columns.iter_mut().zip(cells).for_each(|(column, cell)| column.push(cell));
    }

    /// Passes on the rows so far, if there are enough for a group.
    pub(crate) async fn send_full_group(&mut self) -> anyhow::Result<()> {
        if self.columns[0].presence.len() < GROUP_ROWS {
            return Ok(());
        }
        self.write_group()?;
        (self.sink)(std::mem::take(self.file.inner_mut())).await
    }

    pub async fn finish(mut self) -> anyhow::Result<()> {
        if !self.columns[0].presence.is_empty() {
            self.write_group()?;
        }
        (self.sink)(self.file.into_inner()?).await
    }

    fn write_group(&mut self) -> anyhow::Result<()> {
        let mut group = self.file.next_row_group()?;
        for Column { values, presence } in &mut self.columns {
            let mut writer = group.next_column()?.expect("the schema has each column");
            let levels = Some(&std::mem::take(presence)[..]);
            match values {
                Values::Texts(it) => writer.typed::<ByteArrayType>().write_batch(&std::mem::take(it), levels, None),
                Values::Numbers(it) => writer.typed::<DoubleType>().write_batch(&std::mem::take(it), levels, None),
                Values::Integers(it) => writer.typed::<Int64Type>().write_batch(&std::mem::take(it), levels, None),
                Values::Booleans(it) => writer.typed::<BoolType>().write_batch(&std::mem::take(it), levels, None),
            }?;
            writer.close()?;
        }
        group.close()?;
        Ok(())
    }
}

impl ColumnType {
    fn field(self, name: &str) -> parquet::errors::Result<Type> {
        let (physical, logical) = match self {
            Self::Text => (Physical::BYTE_ARRAY, Some(LogicalType::String)),
            Self::Json => (Physical::BYTE_ARRAY, Some(LogicalType::Json)),
            Self::Number => (Physical::DOUBLE, None),
            Self::Integer => (Physical::INT64, None),
            Self::Time => (Physical::INT64, Some(LogicalType::timestamp(true, TimeUnit::MICROS))),
            Self::Boolean => (Physical::BOOLEAN, None),
        };
        Type::primitive_type_builder(name, physical)
            .with_repetition(Repetition::OPTIONAL)
            .with_logical_type(logical)
            .build()
    }

    fn values(self) -> Values {
        match self {
            Self::Text | Self::Json => Values::Texts(Vec::new()),
            Self::Number => Values::Numbers(Vec::new()),
            Self::Integer | Self::Time => Values::Integers(Vec::new()),
            Self::Boolean => Values::Booleans(Vec::new()),
        }
    }
}

impl Column {
    fn push(&mut self, cell: Cell<'_>) {
        match (&mut self.values, cell) {
            (Values::Texts(texts), Cell::Text(Some(text))) => {
                // Most texts repeat the previous one, whose bytes they then share.
                let repeated = texts.last().filter(|last| last.data() == text.as_bytes()).cloned();
                texts.push(repeated.unwrap_or_else(|| text.into()));
            }
            (Values::Numbers(numbers), Cell::Number(Some(number))) => numbers.push(number),
            (Values::Integers(integers), Cell::Integer(Some(integer))) => integers.push(integer),
            (Values::Booleans(booleans), Cell::Boolean(Some(boolean))) => booleans.push(boolean),
            (Values::Texts(_), Cell::Text(None))
            | (Values::Numbers(_), Cell::Number(None))
            | (Values::Integers(_), Cell::Integer(None))
            | (Values::Booleans(_), Cell::Boolean(None)) => return self.presence.push(0),
            _ => unreachable!("a cell has the type of its column"),
        }
        self.presence.push(1);
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use futures::FutureExt as _;
    use parquet::file::reader::{FileReader as _, SerializedFileReader};

    use super::*;

    #[test]
    fn a_long_table_leaves_in_parts_and_reads_back_whole() {
        let mut parts = Vec::new();
        let sink = async |part| {
            parts.push(part);
            Ok(())
        };
        let mut table = ParquetTable::new(&[("name", ColumnType::Text), ("count", ColumnType::Integer)], sink).unwrap();
        for count in (0..).take(GROUP_ROWS + 1) {
            table.add_row([Cell::text(if count % 2 == 0 { "even" } else { "" }), Cell::Integer(Some(count))]);
            table.send_full_group().now_or_never().unwrap().unwrap();
        }
        table.finish().now_or_never().unwrap().unwrap();
        assert_eq!(parts.len(), 2);
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&parts.concat()).unwrap();
        let file = SerializedFileReader::new(file).unwrap();
        let last = file.get_row_iter(None).unwrap().skip(GROUP_ROWS - 1).map(|row| row.unwrap().to_string());
        assert_eq!(Vec::from_iter(last), ["{name: null, count: 99999}", r#"{name: "even", count: 100000}"#]);
    }
}
