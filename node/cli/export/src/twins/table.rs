//! Twins as a Parquet table, to be joined with their history by `device_id`.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, KindClass, Twin, ValueType};
use kvarter_api::{Client, TwinSelection};
use kvarter_conventions::{district_of, short};
use kvarter_kit::{device_properties, value_to_json};
use kvarter_model::fieldbus;
use serde_json::{Value as Json, json};

use super::ExportedTwins;
use crate::parquet::{Cell, ColumnType, ParquetTable};

const FIXED: [(&str, ColumnType); 10] = [
    ("device_id", ColumnType::Text),
    ("device", ColumnType::Text),
    ("district", ColumnType::Text),
    ("kind", ColumnType::Text),
    ("title", ColumnType::Text),
    ("latitude", ColumnType::Number),
    ("longitude", ColumnType::Number),
    ("labels", ColumnType::Json),
    ("properties", ColumnType::Json),
    ("current_values", ColumnType::Json),
];

/// Passes the file with at most `limit` twins to `sink`. If the selection names a kind, each property also gets a column.
pub async fn write_parquet(
    selection: TwinSelection,
    limit: usize,
    client: &Client,
    sink: impl AsyncFnMut(Vec<u8>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let kinds: BTreeMap<String, Kind> =
        client.kinds().await?.into_iter().map(|kind| (kind.name.clone(), kind)).collect();
    let kind = selection.kind.as_ref().and_then(|name| kinds.get(name));
    ensure!(
        kind.is_none_or(|kind| kind.class() == KindClass::Device),
        "a Parquet file has only devices: export records and services as CSV"
    );
    let attributes = kind.iter().flat_map(|kind| &kind.attributes);
    let typed = Vec::from_iter(attributes.filter(|it| it.property && !fieldbus::is_attribute(&it.name)));
    let headings = Vec::from_iter(typed.iter().map(|attribute| heading(attribute)));
    let own = headings.iter().map(String::as_str).zip(typed.iter().map(|attribute| column_type(attribute)));
    let mut table = ParquetTable::new(&Vec::from_iter(FIXED.into_iter().chain(own)), sink)?;
    let mut pages = ExportedTwins::new(selection, limit, client);
    while let Some(twins) = pages.next().await? {
        twins.iter().try_for_each(|twin| add_twin(&mut table, twin, &kinds, &typed))?;
        table.send_full_group().await?;
    }
    table.finish().await
}

fn add_twin<Sink: AsyncFnMut(Vec<u8>) -> anyhow::Result<()>>(
    table: &mut ParquetTable<Sink>,
    twin: &Twin,
    kinds: &BTreeMap<String, Kind>,
    typed: &[&Attribute],
) -> anyhow::Result<()> {
    let device = twin.device.as_ref().context("a twin has no device")?;
    let kind = kinds.get(&device.kind).with_context(|| format!("the kind `{}` is new: try again", device.kind))?;
    let properties = device_properties(twin, &kind.attributes);
    let reported = twin.reported.iter().filter_map(|it| Some((&it.attribute, value_to_json(it.value.as_ref()?))));
    let objects =
        [json!(device.labels), json!(properties), json!(BTreeMap::from_iter(reported))].map(|it| it.to_string());
    let values = typed.iter().map(|attribute| (column_type(attribute), properties.get(attribute.name.as_str())));
    let texts = Vec::from_iter(values.clone().map(|(_, value)| value.map(Json::to_string)));
    let name = short(&device.name);
    let (district, title) =
        (district_of(&device.name).unwrap_or_default(), device.title.as_deref().unwrap_or_default());
    let names = [&twin.device_id, &name, district, &device.kind, title].map(Cell::text);
    let place = [device.location.map(|it| it.latitude), device.location.map(|it| it.longitude)].map(Cell::Number);
    let own =
        values.zip(&texts).map(|((r#type, value), text)| cell(r#type, value.unwrap_or(&Json::Null), text.as_deref()));
    table.add_row(names.into_iter().chain(place).chain(objects.iter().map(|object| Cell::text(object))).chain(own));
    Ok(())
}

fn cell<'a>(r#type: ColumnType, value: &'a Json, as_json: Option<&'a str>) -> Cell<'a> {
    match r#type {
        ColumnType::Text => Cell::Text(value.as_str()),
        ColumnType::Json => Cell::Text(as_json),
        ColumnType::Number => Cell::Number(value.as_f64()),
        ColumnType::Integer => Cell::Integer(value.as_i64()),
        ColumnType::Time => Cell::Integer(value.as_str().and_then(|it| it.parse().ok()).map(Timestamp::as_microsecond)),
        ColumnType::Boolean => Cell::Boolean(value.as_bool()),
    }
}

/// DuckDB ignores the case of a column's name.
fn heading(attribute: &Attribute) -> String {
    let is_taken = FIXED.iter().any(|(name, _)| name.eq_ignore_ascii_case(&attribute.name));
    if is_taken { format!("property:{}", attribute.name) } else { attribute.name.clone() }
}

fn column_type(attribute: &Attribute) -> ColumnType {
    match attribute.r#type() {
        _ if attribute.time => ColumnType::Time,
        ValueType::Number => ColumnType::Number,
        ValueType::Integer => ColumnType::Integer,
        ValueType::Boolean => ColumnType::Boolean,
        ValueType::Point | ValueType::List | ValueType::Geometry => ColumnType::Json,
        ValueType::Text | ValueType::Enum | ValueType::Unspecified => ColumnType::Text,
    }
}
