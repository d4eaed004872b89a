//! Writes twins as CSV or GeoJSON, in forms that an import reads back unchanged.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufReader, BufWriter, Read, Seek, Write};

use anyhow::Context as _;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Device, Kind, KindClass, Twin, Value};
use kvarter_conventions::{short, unit_symbol};
use kvarter_kit::time;
use kvarter_model::fieldbus;
use kvarter_records::conversion::device_settings;
use prost::Message as _;
use serde_json::{Value as Json, json};

use crate::devices::columns::is_field;
use crate::devices::heading::{DEVICE_ID, REMOVE, Role};
use crate::devices::layout::{geometry_attribute, is_removable, settable};
use crate::devices::property::is_equivalent;
use crate::sheet::{Dialect, Writer};
use crate::value::{self, is_quantity};

/// Keeps the twins in a spool, such as a temporary file, until all are known, since they decide the columns. So a
/// listing that fails prints nothing.
pub struct Export<S: Write> {
    cells: Cells,
    twins: BufWriter<S>,
    pub count: usize,
    /// These come first, whichever twins there are.
    fixed_columns: BTreeSet<Column>,
    columns: BTreeSet<Column>,
}

/// With its heading.
type Column = (Role, String);

impl<S: Read + Write + Seek> Export<S> {
    pub fn new(kinds: Vec<Kind>, zone: TimeZone, spool: S) -> Self {
        let (cells, twins) = (Cells::new(kinds, zone), BufWriter::new(spool));
        Self { cells, twins, count: 0, fixed_columns: BTreeSet::new(), columns: BTreeSet::new() }
    }

    /// Adds the time and quality of each reading, and the columns of `kind` even if no twin has a value for them. Call
    /// it before [`Self::add`].
    pub fn show_readings_in_full(&mut self, kind: Option<&str>) {
        self.cells.has_time_and_quality = true;
        let Some((kind, properties)) = kind.and_then(|kind| self.cells.kinds.get(kind)) else { return };
        for attribute in kind.attributes.iter().filter(|attribute| !fieldbus::is_attribute(&attribute.name)) {
            if let Some(property) = properties.get(&attribute.name) {
                self.fixed_columns.insert(property.clone());
                continue;
            }
            let roles = [Role::Reported, Role::Observed, Role::Quality];
            let roles = roles.into_iter().chain(attribute.writable.then_some(Role::Desired));
            self.fixed_columns.extend(roles.map(|role| column(role, attribute)));
        }
    }

    pub fn add(&mut self, twin: &Twin) -> anyhow::Result<()> {
        self.columns.extend(self.cells.of(twin)?.into_keys());
        self.twins.write_all(&twin.encoded_len().to_le_bytes())?;
        self.twins.write_all(&twin.encode_to_vec())?;
        self.count += 1;
        Ok(())
    }

    /// Gives each twin's device and cells to `each`.
    fn replay(
        &mut self,
        mut each: impl FnMut(&Cells, Device, BTreeMap<Column, Json>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.twins.rewind()?;
        let mut twins = BufReader::new(self.twins.get_mut());
        for _ in 0..self.count {
            let mut length = [0; size_of::<usize>()];
            twins.read_exact(&mut length)?;
            let mut bytes = vec![0; usize::from_le_bytes(length)];
            twins.read_exact(&mut bytes)?;
            let twin = Twin::decode(bytes.as_slice())?;
            let cells = self.cells.of(&twin)?;
            each(&self.cells, twin.device.unwrap_or_default(), cells)?;
        }
        Ok(())
    }

    pub fn write_csv(mut self, output: impl Write, dialect: Dialect) -> anyhow::Result<()> {
        let others = self.columns.difference(&self.fixed_columns);
        let columns: Vec<Column> = self.fixed_columns.iter().chain(others).cloned().collect();
        let mut writer = Writer::new(output, dialect)?;
        let headings = columns.iter().map(|(_, heading)| heading.as_str());
        for heading in ["device", "kind", "title", "latitude", "longitude"].into_iter().chain(headings) {
            writer.text(heading)?;
        }
        writer.end_row()?;
        self.replay(|_, device, mut cells| {
            let fields = identity(&device).into_iter().chain(coordinates(&device)).map(|(_, cell)| cell);
            for cell in fields.chain(columns.iter().map(|column| cells.remove(column).unwrap_or_default())) {
                match cell {
                    Json::Null => writer.text("")?,
                    Json::String(text) => writer.text(&text)?,
                    Json::Number(number) => writer.number(number.to_string().trim_end_matches(".0"))?,
                    other => writer.text(&other.to_string())?,
                }
            }
            Ok(writer.end_row()?)
        })?;
        Ok(writer.finish()?)
    }

    pub fn write_geojson(mut self, mut output: impl Write) -> anyhow::Result<()> {
        write!(output, r#"{{"type":"FeatureCollection","features":["#)?;
        let mut separator = "";
        let point = |it: kvarter_api::v1::Point| json!({ "type": "Point", "coordinates": [it.longitude, it.latitude] });
        self.replay(|all, device, mut cells| {
            let mut fields = identity(&device).to_vec();
            let geometry = match all.take_shape(&device, &mut cells) {
                Some(shape) => {
                    fields.extend(coordinates(&device));
                    shape
                }
                None => device.location.map(point).unwrap_or_default(),
            };
            let fields = fields.iter().map(|(name, cell)| (*name, cell));
            let members = fields.chain(cells.iter().map(|((_, heading), cell)| (heading.as_str(), cell)));
            // Written one by one, because a JSON object would sort them.
            let members: Vec<_> = members.map(|(name, cell)| format!("{}:{cell}", Json::from(name))).collect();
            writeln!(output, "{separator}")?;
            write!(output, r#"{{"type":"Feature","properties":{{{}}},"geometry":{geometry}}}"#, members.join(","))?;
            separator = ",";
            Ok(())
        })?;
        writeln!(output, "\n]}}")?;
        Ok(output.flush()?)
    }
}

fn identity(device: &Device) -> [(&'static str, Json); 3] {
    [("device", json!(short(&device.name))), ("kind", json!(device.kind)), ("title", json!(device.title))]
}

fn coordinates(device: &Device) -> [(&'static str, Json); 2] {
    let place = device.location;
    [("latitude", json!(place.map(|it| it.latitude))), ("longitude", json!(place.map(|it| it.longitude)))]
}

/// Turns the properties, labels and values of twins into cells.
struct Cells {
    /// By name, each with the columns of its properties by their names.
    kinds: BTreeMap<String, (Kind, BTreeMap<String, Column>)>,
    zone: TimeZone,
    has_time_and_quality: bool,
}

impl Cells {
    fn new(kinds: Vec<Kind>, zone: TimeZone) -> Self {
        let with_columns = |kind: Kind| {
            let columns = settable(&kind).map(|attribute| (attribute.name.clone(), column(Role::Property, attribute)));
            let columns = columns.collect();
            (kind.name.clone(), (kind, columns))
        };
        Self { kinds: kinds.into_iter().map(with_columns).collect(), zone, has_time_and_quality: false }
    }

    /// Properties without a value are null, so that people can fill them in. Those of [`fieldbus`], which few
    /// devices need, are left out.
    fn of(&self, twin: &Twin) -> anyhow::Result<BTreeMap<Column, Json>> {
        let device = twin.device.as_ref().context("a twin has no device")?;
        let known = self.kinds.get(&device.kind);
        let (kind, properties) = known.with_context(|| format!("the kind `{}` is new: try again", device.kind))?;
        let mut cells = BTreeMap::new();
        for (setting, value) in device_settings::from_public(device).iter() {
            cells.insert((Role::Property, setting.name.to_owned()), json!(value::show_setting(setting, &value)));
        }
        for attribute in &kind.attributes {
            let name = &attribute.name;
            let reading = twin.reported.iter().find(|one| one.attribute == *name);
            let reported = reading.and_then(|one| one.value.as_ref());
            let mut desired = twin.desired.iter().find(|one| one.attribute == *name).and_then(|one| one.value.as_ref());
            if let Some(column) = properties.get(name) {
                // A record has its content as desired values.
                let stated = if kind.class() == KindClass::Record { desired.take() } else { None };
                let stated = stated.or(device.properties.get(name));
                if stated.is_some() || !fieldbus::is_attribute(name) {
                    cells.insert(column.clone(), stated.map_or(Json::Null, |value| self.cell(attribute, value)));
                }
            }
            if let Some(reading) = reading.filter(|_| self.has_time_and_quality) {
                let observed = reading.observe_time.map(|observed| time::show_message(observed, &self.zone));
                let quality = kvarter_kit::quality::name(reading.quality());
                cells.insert(column(Role::Observed, attribute), json!(observed));
                cells.insert(column(Role::Quality, attribute), json!(quality));
            }
            for (role, value) in [(Role::Reported, reported), (Role::Desired, desired)] {
                cells.extend(value.map(|value| (column(role, attribute), self.cell(attribute, value))));
            }
        }
        // Files with readings in full are for programs, which rely on their columns.
        if is_removable(kind) && !self.has_time_and_quality {
            cells.insert((Role::IfEmpty, Role::IfEmpty.prefix().to_owned()), json!(REMOVE));
        }
        for (key, text) in &device.labels {
            cells.insert((Role::Label, format!("{}{key}", Role::Label.prefix())), json!(text));
        }
        if !twin.device_id.is_empty() {
            cells.insert((Role::Assigned, DEVICE_ID.to_owned()), json!(twin.device_id));
        }
        Ok(cells)
    }

    /// Times and lists are written for people, unless that would lose something.
    fn cell(&self, attribute: &Attribute, value: &Value) -> Json {
        let plain = value::to_json(Some(value));
        if plain.is_object() {
            return json!(format!("{},{}", plain["latitude"], plain["longitude"]));
        }
        if !attribute.time && attribute.columns.is_empty() {
            return plain;
        }
        let shown = value::show(attribute, value, &self.zone);
        let is_exact =
            value::read(attribute, &shown, &self.zone).is_ok_and(|read| is_equivalent(value, &read, !attribute.time));
        // Services derive times with fractions of seconds, and no import reads those back.
        if is_exact || attribute.derived { json!(shown) } else { plain }
    }

    /// Removes the device's line or area from its cells.
    fn take_shape(&self, device: &Device, cells: &mut BTreeMap<Column, Json>) -> Option<Json> {
        let (kind, properties) = self.kinds.get(&device.kind)?;
        let column = properties.get(&geometry_attribute(kind)?.name)?;
        let shape: Json = serde_json::from_str(cells.get(column)?.as_str()?).ok()?;
        // A point would be read back as the place.
        if shape["type"] == "Point" || shape["type"] == "MultiPoint" {
            return None;
        }
        cells.remove(column);
        Some(shape)
    }
}

/// `binCapacity (l)`, `reported:fillingLevel`, and `property:location`, which would otherwise be the place.
fn column(role: Role, attribute: &Attribute) -> Column {
    let has_unit = is_quantity(attribute) && !matches!(role, Role::Observed | Role::Quality);
    let heading = match unit_symbol(&attribute.unit) {
        symbol if has_unit && !symbol.is_empty() => format!("{} ({symbol})", attribute.name),
        _ => attribute.name.clone(),
    };
    let prefix = if role == Role::Property && !is_field(&heading) { "" } else { role.prefix() };
    (role, format!("{prefix}{heading}"))
}
