//! Writes a table as CSV, GeoJSON, Parquet and Table Schema. Pure: the same rows give the same bytes.

use std::sync::Arc;

use jiff::Timestamp;
use parquet::basic::Compression;
use parquet::data_type::{BoolType, ByteArrayType, DataType, DoubleType, Int64Type};
use parquet::file::metadata::KeyValue;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};
use parquet::schema::parser::parse_message_type;
use serde_json::{Value as Json, json};

use super::response::PublicFile;
use super::table::{CellType, Column, Table, as_text};
use crate::Language;
use crate::limits::CLIENT_BUFFERED_BYTES_MAX;

const PREVIEW_ROWS: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Csv,
    GeoJson,
    Parquet,
    Schema,
}

impl Format {
    pub(crate) const DATA: [Self; 3] = [Self::Csv, Self::GeoJson, Self::Parquet];
    pub(crate) const ALL: [Self; 4] = [Self::Csv, Self::GeoJson, Self::Parquet, Self::Schema];

    pub(crate) fn title(self) -> &'static str {
        self.names().0
    }

    pub(crate) fn extension(self) -> &'static str {
        self.names().1
    }

    pub(crate) fn media_type(self) -> &'static str {
        self.names().2
    }

    fn names(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Csv => ("CSV", "csv", "text/csv; charset=utf-8"),
            Self::GeoJson => ("GeoJSON", "geojson", "application/geo+json"),
            Self::Parquet => ("Parquet", "parquet", "application/vnd.apache.parquet"),
            Self::Schema => ("Table Schema", "schema.json", "application/json"),
        }
    }
}

/// One table in all formats.
pub(crate) struct Files {
    by_format: [Option<PublicFile>; 4],
    pub(super) preview: Table,
    pub(super) row_count: usize,
}

impl Files {
    pub(crate) fn of(mut table: Table, english: Language) -> Self {
        let by_format = Format::ALL.map(|format| {
            let bytes = match format {
                Format::Csv => csv(&table).expect("all rows have the same length"),
                Format::GeoJson => geojson(&table).into_bytes(),
                Format::Parquet => parquet(&table).expect("the cells fit their columns"),
                Format::Schema => schema(&table, english).to_string().into_bytes(),
            };
            let fits = bytes.len() <= CLIENT_BUFFERED_BYTES_MAX;
            fits.then(|| PublicFile::new(format.media_type(), bytes.into_boxed_slice().into()))
        });
        let row_count = table.rows.len();
        table.rows.truncate(PREVIEW_ROWS);
        table.rows.shrink_to_fit();
        Self { by_format, preview: table, row_count }
    }

    /// `None`: it is too large for a download.
    pub(super) fn get(&self, format: Format) -> Option<PublicFile> {
        self.by_format[format as usize].clone()
    }

    /// Whether it is small enough for a download.
    pub(crate) fn has(&self, format: Format) -> bool {
        self.by_format[format as usize].is_some()
    }

    pub(crate) fn is_incomplete(&self) -> bool {
        self.preview.is_incomplete
    }

    pub(crate) fn bytes(&self) -> usize {
        self.by_format.iter().flatten().map(|file| file.bytes.len()).sum()
    }
}

fn csv(table: &Table) -> anyhow::Result<Vec<u8>> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(table.columns.iter().map(|column| &column.name))?;
    for row in &table.rows {
        writer.write_record(row.iter().map(|cell| match cell {
            // A spreadsheet would run it as a formula.
            Json::String(text) if text.trim_start().starts_with(['=', '+', '-', '@']) => format!("'{text}"),
            _ => as_text(cell),
        }))?;
    }
    Ok(writer.into_inner()?)
}

/// Stops when the text is too long for a download.
fn geojson(table: &Table) -> String {
    let feature = |row: &Vec<Json>| {
        let properties: Json =
            table.columns.iter().map(|column| column.name.as_str()).zip(row.iter().cloned()).collect();
        format!(r#"{{"type":"Feature","geometry":{},"properties":{properties}}}"#, table.geometry(row))
    };
    let mut text = r#"{"type":"FeatureCollection","features":["#.to_owned();
    for (index, row) in table.rows.iter().enumerate() {
        if text.len() > CLIENT_BUFFERED_BYTES_MAX {
            break;
        }
        text += if index == 0 { "" } else { ",\n" };
        text += &feature(row);
    }
    text + if table.is_incomplete { r#"],"incomplete":true}"# } else { "]}" }
}

fn schema(table: &Table, english: Language) -> Json {
    let field = |column: &Column| {
        let field_type = match column.cell_type {
            CellType::Text | CellType::Geometry => "string",
            CellType::Number => "number",
            CellType::Integer => "integer",
            CellType::Boolean => "boolean",
            CellType::Time => "datetime",
        };
        json!({ "name": column.name, "type": field_type, "title": column.title(english) })
    };
    let mut schema = json!({ "fields": table.columns.iter().map(field).collect::<Json>(), "missingValues": [""] });
    if table.is_incomplete {
        schema["incomplete"] = true.into();
    }
    schema
}

fn parquet(table: &Table) -> anyhow::Result<Vec<u8>> {
    let field = |Column { name, cell_type, .. }: &Column| match cell_type {
        CellType::Text | CellType::Geometry => format!("optional binary {name} (STRING);"),
        CellType::Number => format!("optional double {name};"),
        CellType::Integer => format!("optional int64 {name};"),
        CellType::Boolean => format!("optional boolean {name};"),
        CellType::Time => format!("optional int64 {name} (TIMESTAMP(MILLIS,true));"),
    };
    let fields: String = table.columns.iter().map(field).collect();
    let schema = parse_message_type(&format!("message row {{ {fields} }}"))?;
    let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
    let mut file = SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties))?;
    if table.is_incomplete {
        file.append_key_value_metadata(KeyValue::new("incomplete".to_owned(), "true".to_owned()));
    }
    let mut group = file.next_row_group()?;
    for (index, column) in table.columns.iter().enumerate() {
        let writer = group.next_column()?.expect("the schema has each column");
        let cells = table.rows.iter().map(|row| &row[index]);
        let milliseconds = |cell: &Json| Some(cell.as_str()?.parse::<Timestamp>().ok()?.as_millisecond());
        match column.cell_type {
            CellType::Text | CellType::Geometry => {
                write::<ByteArrayType>(writer, cells.map(|cell| cell.as_str().map(Into::into)))
            }
            CellType::Number => write::<DoubleType>(writer, cells.map(Json::as_f64)),
            CellType::Integer => write::<Int64Type>(writer, cells.map(Json::as_i64)),
            CellType::Boolean => write::<BoolType>(writer, cells.map(Json::as_bool)),
            CellType::Time => write::<Int64Type>(writer, cells.map(milliseconds)),
        }?;
    }
    group.close()?;
    Ok(file.into_inner()?)
}

fn write<T: DataType>(
    mut writer: SerializedColumnWriter<'_>,
    cells: impl Iterator<Item = Option<T::T>>,
) -> parquet::errors::Result<()> {
    let mut levels = Vec::new();
    let mut values = Vec::new();
    for cell in cells {
        levels.push(i16::from(cell.is_some()));
        values.extend(cell);
    }
    writer.typed::<T>().write_batch(&values, Some(&levels), None)?;
    writer.close()
}

#[cfg(test)]
mod tests {
    use kvarter_languages::test_harness::language;
    use parquet::file::reader::{FileReader as _, SerializedFileReader};
    use parquet::record::RowAccessor as _;

    use super::*;
    use crate::data::span::ROWS_MAX;

    #[test]
    fn the_longest_history_of_typical_rows_fits_a_download_as_geojson() {
        let row = r#"["north-harbour/traffic-flow-1234", "2026-01-01T00:00:00Z", "averageVehicleSpeed", 43.5678, null,
            3600, 56.1523456, 10.2123456]"#;
        let table = Table { rows: vec![serde_json::from_str(row).unwrap(); 100], ..Table::of_history(&[]) };
        let text = geojson(&table);
        assert_eq!(serde_json::from_str::<Json>(&text).unwrap()["features"][99]["geometry"]["type"], "Point");
        assert!(text.len() * ROWS_MAX / 100 <= CLIENT_BUFFERED_BYTES_MAX);
    }

    #[test]
    fn the_counts_of_a_span_are_the_same_in_csv_and_parquet() {
        let lists = [r#"[0,"quay",5]"#, r#"[3600,"quay",10]"#, "[7200]", ""];
        let files = Files::of(Table::of_counts(lists, &(3_600..)), language("en"));
        assert_eq!(files.get(Format::Csv).unwrap().bytes, "district,time,count\nquay,1970-01-01T01:00:00Z,10\n");
        let reader = SerializedFileReader::new(files.get(Format::Parquet).unwrap().bytes).unwrap();
        let row = reader.get_row_iter(None).unwrap().next().unwrap().unwrap();
        assert_eq!(row.get_string(0).unwrap(), "quay");
        assert_eq!(row.get_timestamp_millis(1).unwrap(), 3_600_000);
        assert_eq!(row.get_long(2).unwrap(), 10);
    }
}
