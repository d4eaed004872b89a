//! The rows and typed columns of a file, whatever its format. Pure.

use std::ops::RangeBounds;

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, HistoryPoint, Twin, Value, ValueType, value};
use kvarter_conventions::unit_symbol;
use serde_json::{Value as Json, json};

use crate::Content as _;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CellType {
    Text,
    Number,
    Integer,
    Boolean,
    /// A text as in RFC 3339.
    Time,
    /// A text with GeoJSON.
    Geometry,
}

pub(super) struct Column {
    pub(super) name: String,
    pub(super) cell_type: CellType,
    pub(super) english: String,
    pub(super) danish: String,
}

#[derive(Default)]
pub(crate) struct Table {
    pub(super) columns: Vec<Column>,
    /// A missing value is null.
    pub(super) rows: Vec<Vec<Json>>,
    /// How many cells of the current state are for measurements, and how many of those have a value.
    pub(super) measurements: usize,
    pub(super) current_measurements: usize,
}

impl Table {
    /// A row for each twin.
    pub(crate) fn of_twins(twins: &[Twin], attributes: &[Attribute]) -> Self {
        let mut table = Self::default();
        table.add_column("id", CellType::Text, "District and name", "Distrikt og navn");
        for attribute in attributes {
            table.add_attribute(attribute);
        }
        table.add_column("title", CellType::Text, "Title", "Titel");
        table.add_place();
        for twin in twins {
            let mut row = vec![json!(twin.name())];
            for attribute in attributes {
                row.push(cell(twin.value(&attribute.name), attribute));
                if !attribute.property {
                    table.measurements += 1;
                    table.current_measurements += usize::from(row.last() != Some(&Json::Null));
                    let reported = twin.reported.iter().find(|reported| reported.attribute == attribute.name);
                    row.push(time_cell(twin.observed_at(&attribute.name)));
                    row.push(json!(
                        reported.map(|it| it.quality().as_str_name().replace("QUALITY_", "").to_lowercase())
                    ));
                }
            }
            row.push(if twin.title().is_empty() { Json::Null } else { twin.title().into() });
            row.extend(match attributes.iter().find(|attribute| attribute.r#type() == ValueType::Point) {
                Some(position) => reported_place(twin.value(&position.name)),
                None => registered_place(twin),
            });
            table.rows.push(row);
        }
        table
    }

    /// Without rows; see [`Self::add_series`].
    pub(crate) fn of_history(attributes: &[Attribute]) -> Self {
        let legend = |language| {
            let entries =
                attributes.iter().map(|attribute| format!("{}: {}", attribute.name, title(attribute, language)));
            entries.collect::<Vec<_>>().join("; ")
        };
        let mut table = Self::default();
        table.add_column("id", CellType::Text, "District and name", "Distrikt og navn");
        table.add_column("time", CellType::Time, "When it was observed", "Hvornår det blev målt");
        table.add_column("attribute", CellType::Text, &legend("en"), &legend("da"));
        table.add_column("value", CellType::Number, "The value, if it is a number", "Værdien, hvis den er et tal");
        table.add_column("text", CellType::Text, "Any other value", "Andre værdier");
        table.add_column(
            "period_s",
            CellType::Integer,
            "It is the last value in a period of this many seconds",
            "Det er den sidste værdi i en periode på så mange sekunder",
        );
        table.add_place();
        table
    }

    pub(crate) fn add_series(&mut self, twin: &Twin, attribute: &Attribute, points: &[HistoryPoint], period_s: i64) {
        for point in points {
            let time = point.time.and_then(|time| Timestamp::from_second(time.seconds).ok());
            let value = cell(point.value.as_ref(), attribute);
            let mut row = vec![json!(twin.name()), time_cell(time), json!(attribute.name)];
            row.extend([json!(value.as_f64()), json!(value.as_str()), json!(period_s)]);
            let is_position = attribute.r#type() == ValueType::Point;
            row.extend(if is_position { reported_place(point.value.as_ref()) } else { registered_place(twin) });
            self.rows.push(row);
        }
    }

    /// From values of a data set's `counts`, with the periods that begin within `seconds`.
    pub(crate) fn of_counts<'a>(lists: impl IntoIterator<Item = &'a str>, seconds: &impl RangeBounds<i64>) -> Self {
        let mut table = Self::default();
        table.add_column("district", CellType::Text, "District", "Distrikt");
        table.add_column("time", CellType::Time, "Start of the hour or day", "Timens eller døgnets begyndelse");
        table.add_column(
            "count",
            CellType::Integer,
            "Count, rounded down to fives",
            "Antal, rundet ned til nærmeste fem",
        );
        for list in lists {
            let cells: Vec<Json> = serde_json::from_str(list).unwrap_or_default();
            let Some(start) = cells.first().and_then(Json::as_i64).filter(|start| seconds.contains(start)) else {
                continue;
            };
            let time = time_cell(Timestamp::from_second(start).ok());
            table.rows.extend(cells[1..].chunks_exact(2).map(|row| vec![row[0].clone(), time.clone(), row[1].clone()]));
        }
        table
    }

    /// A row's own geometry, or else its place, which is in the last two columns.
    pub(super) fn geometry(&self, row: &[Json]) -> Json {
        let index = self.columns.iter().position(|column| column.cell_type == CellType::Geometry);
        let own = index.and_then(|index| serde_json::from_str(row[index].as_str()?).ok());
        own.unwrap_or_else(|| match row {
            [.., Json::Number(latitude), Json::Number(longitude)] => {
                json!({ "type": "Point", "coordinates": [longitude, latitude] })
            }
            _ => Json::Null,
        })
    }

    fn add_attribute(&mut self, attribute: &Attribute) {
        let name = &attribute.name;
        let cell_type = match attribute.r#type() {
            _ if attribute.time => CellType::Time,
            ValueType::Number => CellType::Number,
            ValueType::Integer => CellType::Integer,
            ValueType::Boolean => CellType::Boolean,
            ValueType::Point | ValueType::Geometry => CellType::Geometry,
            _ => CellType::Text,
        };
        self.add_column(name, cell_type, &title(attribute, "en"), &title(attribute, "da"));
        if !attribute.property {
            self.add_column(&format!("{name}_time"), CellType::Time, "Observed", "Målt");
            self.add_column(&format!("{name}_quality"), CellType::Text, "Quality", "Kvalitet");
        }
    }

    fn add_place(&mut self) {
        self.add_column("latitude", CellType::Number, "Latitude", "Breddegrad");
        self.add_column("longitude", CellType::Number, "Longitude", "Længdegrad");
    }

    /// A name that is taken gets an underscore. SQL ignores letter case.
    fn add_column(&mut self, name: &str, cell_type: CellType, english: &str, danish: &str) {
        let mut name = name.to_owned();
        while self.columns.iter().any(|column| column.name.eq_ignore_ascii_case(&name)) {
            name.push('_');
        }
        self.columns.push(Column { name, cell_type, english: english.to_owned(), danish: danish.to_owned() });
    }
}

/// With its unit, or else its range.
fn title(attribute: &Attribute, language: &str) -> String {
    let title = attribute.title.get(language).unwrap_or(&attribute.name);
    match (unit_symbol(&attribute.unit), attribute.minimum.zip(attribute.maximum)) {
        _ if attribute.time => title.clone(),
        ("", None) => title.clone(),
        ("", Some((minimum, maximum))) => format!("{title} ({minimum}–{maximum})"),
        (unit, _) => format!("{title} ({unit})"),
    }
}

fn cell(value: Option<&Value>, attribute: &Attribute) -> Json {
    match value.and_then(|value| value.kind.as_ref()) {
        _ if attribute.time => time_cell(value.and_then(|value| value.time()?.try_into().ok())),
        Some(value::Kind::Number(number)) => json!(number),
        Some(value::Kind::Integer(integer)) => json!(integer),
        Some(value::Kind::Boolean(boolean)) => json!(boolean),
        Some(value::Kind::Text(text)) => json!(text),
        Some(value::Kind::Point(point)) => {
            json!({ "type": "Point", "coordinates": [point.longitude, point.latitude] }).to_string().into()
        }
        None => Json::Null,
    }
}

fn time_cell(time: Option<Timestamp>) -> Json {
    json!(time.map(|time| format!("{time:.0}")))
}

fn registered_place(twin: &Twin) -> [Json; 2] {
    let location = twin.device.as_ref().and_then(|device| device.location);
    location.map(|point| [json!(point.latitude), json!(point.longitude)]).unwrap_or_default()
}

fn reported_place(value: Option<&Value>) -> [Json; 2] {
    match value.and_then(|value| value.kind.as_ref()) {
        Some(value::Kind::Point(point)) => [json!(point.latitude), json!(point.longitude)],
        _ => Default::default(),
    }
}

/// A cell as CSV and pages have it.
pub(super) fn as_text(cell: &Json) -> String {
    match cell {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    }
}
