//! Finds the columns that mean the same for all kinds: id, kind, district, title, place and settings.

mod field;

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use csv::StringRecord;
use kvarter_conventions::DEV_EUI_LABEL;
use kvarter_kit::unit;
use kvarter_model::labels::suggests_person;

pub(super) use self::field::{Field, Mapping, Target};
use super::heading::{Heading, Role, plain};
use super::place::is_missing;
use crate::remark;

/// The heading of the `id` member of GeoJSON features, which is used if no property has an id.
pub(super) const FEATURE_ID: &str = "feature id";

/// Ids in lists that were not made for Kvarter, by preference.
const FOREIGN_IDS: [&str; 8] = ["nr", "nummer", "idnr", "loebenr", "loebenummer", "number", "no", "identifier"];
/// The first column has the ids if its heading ends so, as `Beholdernr.` and `PoleNo` do.
const ID_ENDINGS: [&str; 5] = ["id", "nr", "nummer", "no", "number"];
/// Numbers that many devices share.
const NO_IDS: [&str; 6] = ["hus", "post", "house", "vej", "kommune", "matrikel"];
/// Ids that programs assign, and that change when a file is exported again.
const ROW_IDS: [&str; 4] = ["fid", "objectid", "ogcfid", "featureid"];
const DEV_EUI: &str = "deveui";
/// Words around `EUI` in a heading of DevEUIs, as in `LoRaWAN DevEUI` and `Enhedens EUI-nr.`; the longer form first.
const DEV_EUI_WORDS: [&str; 20] = [
    "lorawan",
    "lora",
    "device",
    "dev",
    "end",
    "node",
    "sensorens",
    "sensor",
    "enhedens",
    "enheds",
    "enhed",
    "maalerens",
    "maaler",
    "nummer",
    "number",
    "nr",
    "id",
    "hex",
    "msb",
    "64",
];
/// Beside a DevEUI, a heading with one of these words is about the sensor, its network or its delivery.
const SENSOR_WORDS: [&str; 12] =
    ["seri", "sensor", "dev", "eui", "model", "app", "join", "tenant", "profil", "gateway", "net", "loebe"];
const DANISH_DISTRICTS: [&str; 2] = ["distrikt", "bydel"];
const BRACKETS: [char; 4] = ['(', ')', '[', ']'];
const EASTINGS: [&str; 5] = ["x", "oest", "east", "easting", "e"];
const NORTHINGS: [&str; 5] = ["y", "nord", "north", "northing", "n"];
/// Words around the name of a coordinate, as in `UTM32_X` and `X-koordinat`; the longer form first.
const COORDINATE_WORDS: [&str; 14] = [
    "utm32n",
    "utm33n",
    "utm32",
    "utm33",
    "utm",
    "etrs89",
    "euref89",
    "wgs84",
    "koordinat",
    "koord",
    "coordinate",
    "coord",
    "point",
    "gps",
];

pub(super) fn says_title(heading: &Heading) -> bool {
    ["title", "titel"].contains(&plain(&heading.text).as_str())
}

pub(super) fn is_street(heading: &Heading) -> bool {
    const STREET_HEADINGS: [&str; 7] = ["vej", "vejnavn", "gade", "gadenavn", "streetname", "road", "roadname"];
    STREET_HEADINGS.contains(&plain(&heading.text).as_str())
}

/// Whether a [`plain`] heading means the DevEUI, and not another EUI such as `JoinEUI` or `Gateway EUI`.
fn is_dev_eui(name: &str) -> bool {
    DEV_EUI_WORDS.iter().fold(name.to_owned(), |name, word| name.replace(word, "")) == "eui"
}

/// Whether a column with this heading could be taken for a field, the DevEUI or the street, beside a column `device`.
pub(super) fn is_field(heading: &str) -> bool {
    let heading = Heading::new(heading);
    if is_street(&heading) || is_dev_eui(&plain(&heading.text)) {
        return true;
    }
    let names = [plain(&heading.text), coordinate_name(&heading)];
    names
        .iter()
        .any(|name| Field::named(name).is_some() || DANISH_DISTRICTS.contains(&name.as_str()) || name == "featureid")
}

/// What the user and the file's format say about the columns.
#[derive(Clone, Debug, Default)]
pub(super) struct Wanted {
    pub(super) mappings: Vec<Mapping>,
    /// Columns that become labels, besides those that Kvarter itself reads.
    pub(super) labels: Vec<String>,
    pub(super) skipped: Vec<String>,
    pub(super) has_district: bool,
    /// Coordinates are not degrees.
    pub(super) is_projected: bool,
}

impl Wanted {
    /// How much the row looks like a header: the number of fields that it names, or 0 without an id.
    pub(super) fn score(&self, cells: &[&str]) -> usize {
        // A row with a position is a device, also if a cell reads like a heading. Whole numbers may be headings, such as years.
        let numbers = cells.iter().filter_map(|cell| cell.trim().replace(',', ".").parse::<f64>().ok());
        if numbers.filter(|number| number.fract().abs() > 0.0).count() >= 2 {
            return 0;
        }
        let headings: Vec<_> = cells.iter().map(|cell| Heading::new(cell)).collect();
        let fields = self.fields(&headings);
        if fields.contains_key(&Field::Id) { fields.len() } else { 0 }
    }

    /// The header completed by the row `below`, if that has no device, but units or the names of more fields:
    /// `longitude;latitude` below `Lage;`.
    pub(super) fn extended_header(&self, header: &[String], below: &StringRecord) -> Option<Vec<String>> {
        let fields = self.fields(&header.iter().map(|text| Heading::new(text)).collect::<Vec<_>>());
        let is_id = |cell: &str| !is_missing(cell.trim_matches(BRACKETS));
        if fields.get(&Field::Id).is_none_or(|id| below.get(*id).is_some_and(is_id)) {
            return None;
        }
        let fields_below = self.fields(&below.iter().map(Heading::new).collect::<Vec<_>>());
        let has_fields = fields_below.keys().any(|field| !fields.contains_key(field));
        let unit_in = |cell: &str| Some(cell.trim_matches(BRACKETS).to_owned()).filter(|cell| unit::is_unit(cell));
        let has_units = below.iter().any(|cell| unit_in(cell).is_some()) || below.iter().all(is_missing);
        if !has_fields && !has_units {
            return None;
        }
        let extended = header.iter().enumerate().map(|(column, above)| {
            let cell = below.get(column).unwrap_or_default();
            match unit_in(cell) {
                Some(unit) => format!("{} ({unit})", Heading::new(above).name),
                None if has_fields && !cell.is_empty() => cell.to_owned(),
                None => above.clone(),
            }
        });
        Some(extended.collect())
    }

    pub(super) fn is_label(&self, heading: &Heading) -> bool {
        self.labels.iter().any(|label| heading.is_named(label))
    }

    pub(super) fn is_skipped(&self, heading: &Heading) -> bool {
        self.skipped.iter().any(|skipped| heading.is_named(skipped))
    }

    fn maps(&self, field: Field) -> bool {
        self.mappings.iter().any(|mapping| mapping.target == Target::Field(field))
    }

    /// Whether the user or its own heading says that a column has titles. A column `Navn` may as well have customers.
    fn names_titles(&self, heading: &Heading) -> bool {
        self.maps(Field::Title) || self.is_label(heading) || says_title(heading)
    }

    fn is_free(&self, heading: &Heading) -> bool {
        let is_mapped = self.mappings.iter().any(|mapping| heading.is_named(&mapping.column));
        heading.role.is_none() && !self.is_skipped(heading) && !is_mapped
    }

    /// The column of DevEUIs. It may also be the column `id`.
    fn dev_eui(&self, headings: &[Heading], id: Option<usize>) -> Option<usize> {
        let label = Target::Label(DEV_EUI_LABEL.to_owned());
        if let Some(mapping) = self.mappings.iter().find(|mapping| mapping.target == label) {
            return column_named(headings, &mapping.column);
        }
        let is_exported = |heading: &Heading| {
            heading.role == Some(Role::Label) && heading.rest == DEV_EUI_LABEL && !self.is_skipped(heading)
        };
        let name = |(column, heading): (usize, &Heading)| {
            if self.is_free(heading) || id == Some(column) { plain(&heading.text) } else { String::new() }
        };
        let names: Vec<String> = headings.iter().enumerate().map(name).collect();
        headings.iter().position(is_exported).or_else(|| find_dev_eui(&names))
    }

    /// The column of DevEUIs, unless the user or a heading such as `id` says where the ids are.
    fn dev_eui_as_id(&self, headings: &[Heading]) -> Option<usize> {
        if self.maps(Field::Id) {
            return None;
        }
        let name = |heading: &Heading| if self.is_free(heading) { plain(&heading.text) } else { String::new() };
        let names: Vec<String> = headings.iter().map(name).collect();
        let has_ids = find(&names, Field::Id.names()).is_some_and(|column| names[column] != DEV_EUI);
        if has_ids { None } else { find_dev_eui(&names) }
    }

    fn fields(&self, headings: &[Heading]) -> BTreeMap<Field, usize> {
        let mut mapped = BTreeMap::new();
        for mapping in &self.mappings {
            if let Target::Field(field) = mapping.target {
                mapped.insert(field, column_named(headings, &mapping.column));
            }
        }
        let names_by = |name: fn(&Heading) -> String| -> Vec<String> {
            headings.iter().map(|heading| if self.is_free(heading) { name(heading) } else { String::new() }).collect()
        };
        let names = names_by(|heading| plain(&heading.text));
        // Released versions had fewer fields, so scripts may name the columns of the others with `--label`.
        let without_labels = |mut names: Vec<String>| {
            let labelled = names.iter_mut().zip(headings).filter(|(_, heading)| self.is_label(heading));
            labelled.for_each(|(name, _)| name.clear());
            names
        };
        let unlabelled = without_labels(names.clone());
        let coordinates = without_labels(names_by(coordinate_name));
        let without_units = without_labels(names_by(|heading| plain(&heading.name)));
        // A column `device` has the districts itself.
        let has_districts = self.has_district || find(&names, &["device"]).is_some();
        let mut fields = BTreeMap::new();
        for (field, known_headings) in Field::all() {
            let column = match field {
                _ if mapped.contains_key(&field) => mapped[&field],
                Field::Id => match find(&names, known_headings) {
                    Some(column) if names[column] == DEV_EUI => number_beside_dev_eui(&unlabelled).or(Some(column)),
                    // Released versions knew only the heading `DevEUI`, so with another one a list keeps its ids.
                    column => column.or_else(|| foreign_id(&names)).or_else(|| {
                        find_dev_eui(&names).map(|dev_eui| number_beside_dev_eui(&unlabelled).unwrap_or(dev_eui))
                    }),
                },
                Field::District if !has_districts => {
                    find(&names, known_headings).or(find(&unlabelled, &DANISH_DISTRICTS))
                }
                _ if field.is_time() => find(&without_units, known_headings),
                Field::Geometry => find(&unlabelled, known_headings),
                Field::Latitude | Field::Longitude => {
                    find(&names, known_headings).or(find(&coordinates, known_headings))
                }
                _ => find(&names, known_headings),
            };
            fields.extend(column.map(|column| (field, column)));
        }
        let axes = find(&coordinates, &EASTINGS).zip(find(&coordinates, &NORTHINGS));
        self.choose_place(&mut fields, axes, |field| mapped.contains_key(&field));
        fields
    }

    /// Lists often have the place several times. `axes` are columns such as `X` and `Y`.
    fn choose_place(
        &self,
        fields: &mut BTreeMap<Field, usize>,
        axes: Option<(usize, usize)>,
        is_mapped: impl Fn(Field) -> bool,
    ) {
        let has_one_column = fields.contains_key(&Field::Geometry) || is_mapped(Field::Place);
        let is_pair_mapped = is_mapped(Field::Latitude) || is_mapped(Field::Longitude);
        if self.is_projected && !is_pair_mapped && (has_one_column || axes.is_some()) {
            fields.remove(&Field::Latitude);
            fields.remove(&Field::Longitude);
        }
        let has_place =
            fields.contains_key(&Field::Latitude) || (fields.contains_key(&Field::Place) && !self.is_projected);
        if let Some((x, y)) = axes
            && !has_place
            && !has_one_column
        {
            fields.entry(Field::Longitude).or_insert(x);
            fields.insert(Field::Latitude, y);
        }
        // Then `location` is a text such as a street.
        if (fields.contains_key(&Field::Latitude) || is_mapped(Field::Geometry)) && !is_mapped(Field::Place) {
            fields.remove(&Field::Place);
        }
    }
}

/// The column that the user names; a whole heading goes before one without its unit.
pub(super) fn column_named(headings: &[Heading], typed: &str) -> Option<usize> {
    let exact = headings.iter().position(|heading| heading.text == typed);
    let whole = || headings.iter().position(|heading| plain(&heading.text) == plain(typed) && heading.is_named(typed));
    exact.or_else(whole).or_else(|| headings.iter().position(|heading| heading.is_named(typed)))
}

/// The column with the first of the `wanted` names that there is.
fn find(names: &[String], wanted: &[&str]) -> Option<usize> {
    wanted.iter().find_map(|wanted| names.iter().position(|name| name == wanted))
}

fn find_dev_eui(names: &[String]) -> Option<usize> {
    find(names, &[DEV_EUI]).or_else(|| names.iter().position(|name| is_dev_eui(name)))
}

fn foreign_id(names: &[String]) -> Option<usize> {
    number(names).or(find(names, &ROW_IDS)).or(find(names, Field::Title.names()))
}

fn number_beside_dev_eui(names: &[String]) -> Option<usize> {
    let mut names = names.to_vec();
    names.iter_mut().filter(|name| SENSOR_WORDS.iter().any(|word| name.contains(word))).for_each(String::clear);
    number(&names)
}

/// The column with the numbers that the owner has given the devices.
fn number(names: &[String]) -> Option<usize> {
    let is_id = |name: &str| {
        let mut stems = ID_ENDINGS.iter().filter_map(|ending| name.strip_suffix(ending));
        !ROW_IDS.contains(&name) && stems.any(|stem| !NO_IDS.contains(&stem))
    };
    let first = names.iter().position(|name| !name.is_empty() && !ROW_IDS.contains(&name.as_str()));
    let first = first.filter(|first| is_id(&names[*first]));
    first.or(find(names, &FOREIGN_IDS))
}

/// `oest` for `Øst (UTM32)`, `x` for `X-koordinat`.
fn coordinate_name(heading: &Heading) -> String {
    COORDINATE_WORDS.iter().fold(plain(&heading.name), |name, word| name.replace(word, ""))
}

/// The header of a list, and the columns of its fields.
#[derive(Debug)]
pub(super) struct Columns {
    pub(super) headings: Vec<Heading>,
    fields: BTreeMap<Field, usize>,
    pub(super) dev_eui: Option<usize>,
    /// The column of DevEUIs, if it would have the ids but for a column of numbers.
    pub(super) other_ids: Option<usize>,
    /// A column such as `Navn`, which gives the titles only if the user names it.
    pub(super) unnamed_titles: Option<usize>,
}

impl Columns {
    pub(super) fn new(header: &[String], wanted: &Wanted) -> anyhow::Result<Self> {
        let headings: Vec<_> = header.iter().map(|text| Heading::new(text)).collect();
        let mapped = wanted.mappings.iter().map(|mapping| &mapping.column);
        for typed in mapped.chain(&wanted.labels).chain(&wanted.skipped) {
            column_named(&headings, typed).with_context(|| format!("there is no column `{typed}`"))?;
        }
        let mut fields = wanted.fields(&headings);
        let unnamed_titles = fields.get(&Field::Title).copied().filter(|it| !wanted.names_titles(&headings[*it]));
        if unnamed_titles.is_some() {
            fields.remove(&Field::Title);
        }
        let id = fields.get(&Field::Id).copied();
        let dev_eui = wanted.dev_eui(&headings, id);
        let other_ids = wanted.dev_eui_as_id(&headings).filter(|column| id != Some(*column));
        let columns = Self { headings, fields, dev_eui, other_ids, unnamed_titles };
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        header.iter().for_each(|text| *counts.entry(text.to_lowercase()).or_default() += 1);
        for (column, heading) in columns.headings.iter().enumerate().filter(|(_, heading)| !heading.text.is_empty()) {
            let is_used = wanted.labels.is_empty() || wanted.is_label(heading) || columns.field_in(column).is_some();
            let is_twice = counts[&heading.text.to_lowercase()] > 1 && heading.role.is_none();
            ensure!(!is_twice || !is_used || wanted.is_skipped(heading), remark::column_twice(&heading.text));
        }
        Ok(columns)
    }

    /// The heading of the ids, if the user has not chosen them and they may be people's names or numbers.
    pub(super) fn doubtful_ids(&self, wanted: &Wanted, is_about_people: bool) -> Option<&str> {
        let column = self.index(Field::Id).filter(|_| !wanted.maps(Field::Id))?;
        let heading = &self.headings[column].text;
        let name = plain(heading);
        let has_people = is_about_people && Field::Title.names().contains(&name.as_str());
        (has_people || self.unnamed_titles == Some(column) || suggests_person(&name)).then_some(heading.as_str())
    }

    pub(super) fn take_ids_from(&mut self, column: usize) {
        self.fields.insert(Field::Id, column);
        self.other_ids = None;
    }

    /// Whether the heading of `column` is `DevEUI`, in any spelling.
    pub(super) fn says_dev_eui(&self, column: usize) -> bool {
        plain(&self.headings[column].text) == DEV_EUI
    }

    pub(super) fn index(&self, field: Field) -> Option<usize> {
        self.fields.get(&field).copied()
    }

    pub(super) fn has(&self, field: Field) -> bool {
        self.fields.contains_key(&field)
    }

    /// The first field that `column` holds. It may be both the id and the title.
    pub(super) fn field_in(&self, column: usize) -> Option<Field> {
        self.fields.iter().find(|(_, index)| **index == column).map(|(field, _)| *field)
    }

    /// The cell of a field; empty if there is none.
    pub(super) fn cell<'r>(&self, row: &'r StringRecord, field: Field) -> &'r str {
        self.index(field).and_then(|column| row.get(column)).unwrap_or_default()
    }

    /// `id from device, kind, place from WGS84`
    pub(super) fn meaning(&self) -> String {
        let fields: Vec<_> = self.fields.iter().map(|(field, column)| self.source(field.name(), *column)).collect();
        fields.join(", ")
    }

    /// `pole_id from Pole ID`, or only `meaning` if that is the heading.
    pub(super) fn source(&self, meaning: &str, column: usize) -> String {
        match &self.headings[column] {
            heading if heading.rest == meaning => meaning.to_owned(),
            heading => format!("{meaning} from {}", heading.text),
        }
    }
}
