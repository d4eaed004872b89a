//! The rows and typed columns of a file, whatever its format. Pure.

use std::ops::RangeBounds;

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Doubt, HistoryPoint, Twin, Value, ValueType, value};
use kvarter_conventions::{short, unit_symbol};
use kvarter_records::rows::data_set::Counts;
use kvarter_records::rows::of_list;
use serde_json::{Value as Json, json};

use crate::{Language, text};

/// The heading of the column of the latitude, which that of the longitude follows.
const LATITUDE: &str = "portal-data-column-latitude";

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
    heading: Heading,
}

enum Heading {
    /// The id of a text.
    Text(&'static str),
    Attribute(Box<Attribute>),
    /// The cells are names of these attributes.
    Legend(Vec<Attribute>),
}

impl Column {
    pub(super) fn title(&self, language: Language) -> String {
        let explained = |attribute: &Attribute| format!("{}: {}", attribute.name, title(attribute, language));
        match &self.heading {
            Heading::Text(id) => text!(language, id),
            Heading::Attribute(attribute) => title(attribute, language),
            Heading::Legend(attributes) => attributes.iter().map(explained).collect::<Vec<_>>().join("; "),
        }
    }
}

#[derive(Default)]
pub(crate) struct Table {
    pub(super) columns: Vec<Column>,
    /// A missing value is null.
    pub(super) rows: Vec<Vec<Json>>,
    /// How many cells of the current state are for measurements, and how many of those have a value.
    pub(super) measurements: usize,
    pub(super) current_measurements: usize,
    /// The nodes lack a part of the history that it covers.
    pub(crate) is_incomplete: bool,
}

impl Table {
    /// A row for each twin. The attributes of a service, and the derived ones of a device, have a last column each that
    /// says why their value is uncertain.
    pub(crate) fn of_twins(twins: &[Twin], attributes: &[Attribute], is_service: bool) -> Self {
        let mut table = Self::default();
        table.add_column("id", CellType::Text, Heading::Text("portal-data-column-id"));
        for attribute in attributes {
            table.add_attribute(attribute);
        }
        table.add_column("title", CellType::Text, Heading::Text("portal-data-column-title"));
        table.add_place();
        let computed: Vec<&Attribute> = attributes.iter().filter(|it| it.derived || is_service).collect();
        for Attribute { name, .. } in &computed {
            table.add_column(&format!("{name}_doubt"), CellType::Text, Heading::Text("portal-data-column-doubt"));
        }
        for twin in twins {
            let mut row = vec![id_cell(twin)];
            for attribute in attributes {
                row.push(cell(twin.value(&attribute.name), attribute));
                if !attribute.property {
                    table.measurements += 1;
                    table.current_measurements += usize::from(row.last() != Some(&Json::Null));
                    let reported = twin.reported.iter().find(|reported| reported.attribute == attribute.name);
                    row.push(time_cell(reported.and_then(|it| Timestamp::from_second(it.observe_time?.seconds).ok())));
                    row.push(json!(reported.map(|it| kvarter_kit::quality::name(it.quality()).to_owned())));
                }
            }
            row.push(json!(twin.device.as_ref().map(|device| device.title()).filter(|title| !title.is_empty())));
            row.extend(match attributes.iter().find(|attribute| attribute.r#type() == ValueType::Point) {
                Some(position) => reported_place(twin.value(&position.name)),
                None => registered_place(twin),
            });
            row.extend(computed.iter().map(|attribute| json!(doubt_code(twin, &attribute.name))));
            table.rows.push(row);
        }
        table
    }

    /// Without rows; see [`Self::add_series`].
    pub(crate) fn of_history(attributes: &[Attribute]) -> Self {
        let mut table = Self::default();
        table.add_column("id", CellType::Text, Heading::Text("portal-data-column-id"));
        table.add_column("time", CellType::Time, Heading::Text("portal-data-column-time"));
        table.add_column("attribute", CellType::Text, Heading::Legend(attributes.to_vec()));
        table.add_column("value", CellType::Number, Heading::Text("portal-data-column-value"));
        table.add_column("text", CellType::Text, Heading::Text("portal-data-column-text"));
        table.add_column("period_s", CellType::Integer, Heading::Text("portal-data-column-period"));
        table.add_place();
        table
    }

    pub(crate) fn add_series(&mut self, twin: &Twin, attribute: &Attribute, points: &[HistoryPoint], period_s: i64) {
        for point in points {
            let time = point.time.and_then(|time| Timestamp::from_second(time.seconds).ok());
            let value = cell(point.value.as_ref(), attribute);
            let mut row = vec![id_cell(twin), time_cell(time), json!(attribute.name)];
            row.extend([json!(value.as_f64()), json!(value.as_str()), json!(period_s)]);
            let is_position = attribute.r#type() == ValueType::Point;
            row.extend(if is_position { reported_place(point.value.as_ref()) } else { registered_place(twin) });
            self.rows.push(row);
        }
    }

    /// From values of a data set's `counts`, with the periods that begin within `seconds`.
    pub(crate) fn of_counts<'a>(lists: impl IntoIterator<Item = &'a str>, seconds: &impl RangeBounds<i64>) -> Self {
        let mut table = Self::default();
        table.add_column("district", CellType::Text, Heading::Text("portal-data-column-district"));
        table.add_column("time", CellType::Time, Heading::Text("portal-data-column-start"));
        table.add_column("count", CellType::Integer, Heading::Text("portal-data-column-count"));
        for row in lists.into_iter().flat_map(|list| of_list::<Counts>(&Value::from(list), None)) {
            if row.time.is_some_and(|start| seconds.contains(&start.as_second())) {
                table.rows.push(vec![json!(row.district), time_cell(row.time), json!(row.count)]);
            }
        }
        table
    }

    /// A row's own geometry, or else its place.
    pub(super) fn geometry(&self, row: &[Json]) -> Json {
        let index = self.columns.iter().position(|column| column.cell_type == CellType::Geometry);
        let own = index.and_then(|index| serde_json::from_str(row[index].as_str()?).ok());
        let place = self.columns.iter().position(|column| matches!(column.heading, Heading::Text(LATITUDE)));
        own.unwrap_or_else(|| match place.and_then(|place| row.get(place..)) {
            Some([Json::Number(latitude), Json::Number(longitude), ..]) => {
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
        self.add_column(name, cell_type, Heading::Attribute(Box::new(attribute.clone())));
        if !attribute.property {
            self.add_column(&format!("{name}_time"), CellType::Time, Heading::Text("portal-data-column-observed"));
            self.add_column(&format!("{name}_quality"), CellType::Text, Heading::Text("portal-data-column-quality"));
        }
    }

    fn add_place(&mut self) {
        self.add_column("latitude", CellType::Number, Heading::Text(LATITUDE));
        self.add_column("longitude", CellType::Number, Heading::Text("portal-data-column-longitude"));
    }

    /// A name that is taken gets an underscore. SQL ignores letter case.
    fn add_column(&mut self, name: &str, cell_type: CellType, heading: Heading) {
        let mut name = name.to_owned();
        while self.columns.iter().any(|column| column.name.eq_ignore_ascii_case(&name)) {
            name.push('_');
        }
        self.columns.push(Column { name, cell_type, heading });
    }
}

/// With its unit, or else its range.
fn title(attribute: &Attribute, language: Language) -> String {
    let title = language.translated(&attribute.title).unwrap_or(&attribute.name);
    match (unit_symbol(&attribute.unit), attribute.minimum.zip(attribute.maximum)) {
        _ if attribute.time => title.to_owned(),
        ("", None) => title.to_owned(),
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

/// Why a value that a service has computed is uncertain, such as `input_stale`.
pub(crate) fn doubt_code(twin: &Twin, attribute: &str) -> Option<String> {
    let doubt = twin.reported.iter().find(|reported| reported.attribute == attribute)?.doubt();
    (doubt != Doubt::Unspecified).then(|| doubt.as_str_name().replace("DOUBT_", "").to_lowercase())
}

fn id_cell(twin: &Twin) -> Json {
    json!(twin.device.as_ref().map(|device| short(&device.name)))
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

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Device, Point, Quality, ReportedAttribute};

    use super::*;

    #[test]
    fn a_doubted_value_has_its_reason_after_the_other_columns() {
        let attribute = Attribute { name: "minutesLeft".to_owned(), derived: true, ..Attribute::default() };
        let reported = ReportedAttribute {
            attribute: attribute.name.clone(),
            quality: Quality::Uncertain.into(),
            doubt: Doubt::InputStale.into(),
            ..ReportedAttribute::default()
        };
        let device = Device { location: Some(Point { latitude: 56.0, longitude: 10.0 }), ..Device::default() };
        let twin = Twin { device: Some(device), reported: vec![reported], ..Twin::default() };
        let table = Table::of_twins(&[twin], &[attribute], false);
        let cells: Vec<String> = table.rows[0][3..].iter().map(as_text).collect();
        assert_eq!(cells, ["uncertain", "", "56.0", "10.0", "input_stale"]);
        assert_eq!(table.columns[7].name, "minutesLeft_doubt");
        assert_eq!(table.geometry(&table.rows[0])["coordinates"], json!([10.0, 56.0]));
    }
}
