//! What the columns that are no fields mean for one kind: properties, labels, or nothing.

use kvarter_api::v1::{Attribute, Kind, KindClass, ValueType};
use kvarter_conventions::{NOT_PERSONAL_LABEL, TAG_LABEL, unit_symbol};
use kvarter_kit::unit;
use kvarter_model::LABELS_MAX;
use kvarter_model::fieldbus::{self, modbus, plant};
use kvarter_model::labels::{STREET_LABEL, is_impersonal};

use super::columns::{Columns, FEATURE_ID, Field, Target, Wanted, column_named, is_street, says_title};
use super::dev_eui::DEV_EUI_LABEL;
use super::heading::{Heading, Role, plain};
use crate::remark::{self, Remark};

/// Words that lists use for the same property. A heading matches if the property's name or a title is in its group.
const SYNONYMS: [&[&str]; 2] = [
    &["volume", "volumen", "rumfang", "capacity", "kapacitet"],
    &["powerrating", "ratedpower", "maerkeeffekt", "nomineleffekt", "wattage"],
];
/// Why a column is left out that has no meaning for Kvarter. It may have a customer's name or number.
pub(super) const UNNAMED: &str = "not among --label";
/// Shorter names are part of too many others to suggest a property.
const SIMILAR_LETTERS_MIN: usize = 4;

/// A column that sets a property.
#[derive(Debug)]
pub(super) struct PropertyColumn {
    pub(super) column: usize,
    pub(super) attribute: Attribute,
    /// The unit of its numbers, if it is stated.
    pub(super) unit: Option<String>,
}

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) kind: Kind,
    pub(super) properties: Vec<PropertyColumn>,
    /// Index and key of the columns that become labels.
    pub(super) labels: Vec<(usize, String)>,
    /// Index of the columns that are not used, with the reason.
    pub(super) left_out: Vec<(usize, &'static str)>,
    /// Index of the column [`Role::IfEmpty`].
    pub(super) if_empty: Option<usize>,
    /// Index of the column of DevEUIs.
    pub(super) dev_eui: Option<usize>,
    /// Whether that column has a heading such as `EUI`, which may mean something else. Only real DevEUIs count there.
    pub(super) is_dev_eui_guessed: bool,
}

impl Layout {
    pub(super) fn new(kind: Kind, columns: &Columns, wanted: &Wanted) -> Self {
        let properties = properties(&kind, columns, wanted);
        // A kind may have a property `EUI`, such as a building's energy use intensity.
        let dev_eui = columns
            .dev_eui
            .filter(|column| columns.says_dev_eui(*column) || properties.iter().all(|it| it.column != *column));
        let labels = mapped_labels(columns, wanted);
        let mut layout =
            Self { kind, properties, labels, left_out: Vec::new(), if_empty: None, dev_eui, is_dev_eui_guessed: false };
        let unlabelled_dev_eui = layout.unlabelled_dev_eui(columns);
        let guessed_dev_eui = unlabelled_dev_eui.filter(|column| !columns.says_dev_eui(*column));
        layout.is_dev_eui_guessed = guessed_dev_eui.is_some();
        layout.labels.extend(unlabelled_dev_eui.map(|column| (column, DEV_EUI_LABEL.to_owned())));
        // Columns such as `label:tank` go first, so that the `tank` of another kind does not take their key.
        let mut headings: Vec<_> = columns.headings.iter().enumerate().collect();
        headings.sort_by_key(|(_, heading)| (heading.role.is_none(), !wanted.is_label(heading)));
        for (column, heading) in headings {
            let is_property = layout.properties.iter().any(|property| property.column == column);
            let is_label = layout.labels.iter().any(|(labelled, _)| *labelled == column);
            if heading.text.is_empty() || is_property || is_label || !is_free(columns, column) {
                continue;
            }
            if heading.role == Some(Role::IfEmpty) && is_removable(&layout.kind) && !wanted.is_skipped(heading) {
                layout.if_empty = Some(column);
                continue;
            }
            match layout.label_key(heading, wanted) {
                Ok(key) => layout.labels.push((column, key)),
                Err(_) if columns.field_in(column).is_some() => {}
                Err(reason) => layout.left_out.push((column, reason)),
            }
        }
        // One place stays free for the label `id`.
        if layout.labels.len() + 1 < LABELS_MAX
            && let Some(column) = layout.unused_street(columns, wanted)
        {
            layout.labels.insert(0, (column, STREET_LABEL.to_owned()));
            layout.left_out.retain(|(other, _)| *other != column);
        }
        // A column such as `Device EUI` keeps its own label too, which a connector's `--id-label` may name.
        if layout.labels.len() + 1 < LABELS_MAX
            && let Some(column) = guessed_dev_eui
            && let Ok(key) = layout.unused_key(&columns.headings[column])
        {
            layout.labels.push((column, key));
        }
        layout
    }

    /// The column of DevEUIs, unless it has the ids, or its heading or `--map` makes it a label anyway.
    fn unlabelled_dev_eui(&self, columns: &Columns) -> Option<usize> {
        let column = self.dev_eui?;
        let is_label = columns.headings[column].role.is_some() || self.labels.iter().any(|(it, _)| *it == column);
        (!is_label && columns.index(Field::Id) != Some(column)).then_some(column)
    }

    fn is_about_people(&self) -> bool {
        self.kind.is_about_people()
    }

    /// A column with streets, unless the street has a label already. For a kind about people, the user must name it.
    fn unused_street(&self, columns: &Columns, wanted: &Wanted) -> Option<usize> {
        if self.labels.iter().any(|(_, key)| key == STREET_LABEL) {
            return None;
        }
        let is_allowed = |heading| !wanted.is_skipped(heading) && (!self.is_about_people() || wanted.is_label(heading));
        columns.headings.iter().position(|heading| is_street(heading) && is_allowed(heading))
    }

    /// The error says why the column is no label.
    fn label_key(&self, heading: &Heading, wanted: &Wanted) -> Result<String, &'static str> {
        // A mere heading must not declare that meters are not personal.
        let key = heading.label_key().filter(|key| key != NOT_PERSONAL_LABEL);
        let is_known = key.is_some_and(|key| is_impersonal(&key, self.is_about_people()));
        match heading.role {
            _ if wanted.is_skipped(heading) => return Err("named by --skip"),
            Some(Role::Reported | Role::Observed | Role::Quality) => return Err("only devices report values"),
            Some(Role::Assigned) => return Err("Kvarter assigns it"),
            Some(Role::Desired) => return Err("`kvarter twin set` sets desired values"),
            Some(Role::IfEmpty) => return Err("a list removes only the properties of devices"),
            Some(Role::Property) => return Err("the kind has no such property"),
            None if heading.text == FEATURE_ID => return Err("another column has the ids"),
            None if !is_known && !wanted.is_label(heading) => return Err(UNNAMED),
            None if self.labels.len() >= LABELS_MAX => return Err("a device has at most 8 labels"),
            None | Some(Role::Label) => {}
        }
        self.unused_key(heading)
    }

    fn unused_key(&self, heading: &Heading) -> Result<String, &'static str> {
        let key = heading.label_key().ok_or("its name has no letter that a label may begin with")?;
        if self.labels.iter().any(|(_, other)| *other == key) {
            return Err("an earlier column gives the same label: rename one");
        }
        Ok(key)
    }

    /// Whether the ids are also the values of a personal attribute.
    pub(super) fn has_personal_ids(&self, columns: &Columns) -> bool {
        let mut personal = self.properties.iter().filter(|property| property.attribute.personal_days > 0);
        personal.any(|property| columns.field_in(property.column) == Some(Field::Id))
    }

    /// A sentence for each personal attribute without a column, whose values may then be in names or labels.
    pub(super) fn unset_personal(&self) -> impl Iterator<Item = Remark> {
        let is_set = |attribute: &Attribute| self.properties.iter().any(|property| property.attribute == *attribute);
        let unset = settable(&self.kind).filter(move |attribute| attribute.personal_days > 0 && !is_set(attribute));
        unset.map(|Attribute { name, .. }| {
            remark::needs_mapping(format!(
                "no column sets `{name}`; if one has it, add --map {name}=COLUMN, since the names of twins cannot be erased"
            ))
        })
    }

    /// The attribute that takes lines and areas.
    pub(super) fn geometry(&self) -> Option<&Attribute> {
        geometry_attribute(&self.kind)
    }

    /// A sentence if `column` is no property, but looks like one or like another attribute of the kind.
    pub(super) fn doubt(&self, columns: &Columns, column: usize, wanted: &Wanted) -> Option<Remark> {
        let heading = &columns.headings[column];
        let is_property = self.properties.iter().any(|property| property.column == column);
        if is_property || heading.role.is_some() || columns.field_in(column).is_some() || wanted.is_skipped(heading) {
            return None;
        }
        let (text, kind) = (&heading.text, &self.kind.name);
        if self.unused_street(columns, wanted) == Some(column) {
            return Some(remark::needs_mapping(format!(
                "there is no room for the label `street`; to set it, add --map 'label:street={text}'"
            )));
        }
        let lacks = |name| Field::named(name).is_some_and(|field| !columns.has(field));
        if plain(&heading.name) == "interval" && lacks("expected_interval") {
            return Some(remark::needs_mapping(format!(
                "if `{text}` says how often the devices report, add --map 'expected_interval={text}'"
            )));
        }
        if resembles_silent_hours(&plain(text)) && lacks("silent_hours") {
            return Some(remark::needs_mapping(format!(
                "if `{text}` says when the devices may send nothing, add --map 'silent_hours={text}'"
            )));
        }
        if resembles_tag(&plain(text)) && self.labels.iter().all(|(_, key)| key != TAG_LABEL) {
            return Some(remark::needs_mapping(format!(
                "if `{text}` has the devices' tags at their connector, add --map 'label:{TAG_LABEL}={text}'"
            )));
        }
        if let Some((attribute, _)) = named_by(heading, self.kind.attributes.iter())
            && !is_settable(&self.kind, attribute)
        {
            let next =
                if attribute.writable { "set it with `kvarter twin set`" } else { "devices and services supply it" };
            let name = &attribute.name;
            let english = format!("`{text}` does not set `{name}`, which is not a property of {kind}: {next}");
            return Some(remark::no_property(text, english));
        }
        let is_set = |attribute: &Attribute| self.properties.iter().any(|property| property.attribute == *attribute);
        let mut unset = settable(&self.kind).filter(|attribute| !is_set(attribute));
        let similar = &unset.find(|attribute| is_similar(heading, attribute))?.name;
        let english =
            format!("`{text}` sets no property; if it is `{similar}` of {kind}, add --map '{similar}={text}'");
        Some(remark::no_property(text, english))
    }
}

/// Whether a [`plain`] heading is one such as `Quiet hours` or `Stille periode`.
fn resembles_silent_hours(name: &str) -> bool {
    let is_about_silence = ["silent", "silence", "quiet", "tavs", "stille"].iter().any(|word| name.starts_with(word));
    is_about_silence && ["hour", "time", "tid", "period"].iter().any(|word| name.contains(word))
}

/// Whether a [`plain`] heading is one such as `OPC UA tag` or `BACnet-adresse`.
fn resembles_tag(name: &str) -> bool {
    names_tag_protocol(name) && !name.contains("model")
}

fn names_tag_protocol(name: &str) -> bool {
    ["opc", "bacnet"].iter().any(|protocol| name.starts_with(protocol))
}

/// A title's column is free unless it says `title`, so that `--label name` can make it a label too.
fn is_free(columns: &Columns, column: usize) -> bool {
    match columns.field_in(column) {
        Some(Field::Title) => !says_title(&columns.headings[column]),
        field => field.is_none(),
    }
}

/// Whether empty cells may remove values. Those of a record may be empty because they are personal.
pub(super) fn is_removable(kind: &Kind) -> bool {
    !matches!(kind.class(), KindClass::Record | KindClass::Service)
}

fn is_settable(kind: &Kind, attribute: &Attribute) -> bool {
    attribute.property || kind.class() == KindClass::Record
}

/// The attributes that a registration may set.
pub(super) fn settable(kind: &Kind) -> impl Iterator<Item = &Attribute> + Clone {
    kind.attributes.iter().filter(|attribute| is_settable(kind, attribute))
}

pub(super) fn geometry_attribute(kind: &Kind) -> Option<&Attribute> {
    settable(kind).find(|attribute| attribute.r#type() == ValueType::Geometry)
}

/// The property that `typed` means, by name or title.
pub(super) fn property_named<'k>(kind: &'k Kind, typed: &str) -> Option<&'k Attribute> {
    best_match(typed, settable(kind))
}

fn mapped_labels(columns: &Columns, wanted: &Wanted) -> Vec<(usize, String)> {
    let labels = wanted.mappings.iter().filter_map(|mapping| {
        let Target::Label(key) = &mapping.target else { return None };
        Some((column_named(&columns.headings, &mapping.column)?, key.clone()))
    });
    labels.collect()
}

fn properties(kind: &Kind, columns: &Columns, wanted: &Wanted) -> Vec<PropertyColumn> {
    let headings = &columns.headings;
    let mut properties = Vec::new();
    let mut mapped_columns = Vec::new();
    for mapping in &wanted.mappings {
        let Target::Property { name, unit } = &mapping.target else { continue };
        let Some(column) = column_named(headings, &mapping.column) else { continue };
        let Some(attribute) = property_named(kind, name) else { continue };
        let unit = unit.clone().or_else(|| headings[column].unit.clone());
        properties.push(PropertyColumn { column, attribute: attribute.clone(), unit });
        mapped_columns.push(column);
    }
    let is_open = |(column, heading): &(usize, &Heading)| {
        let is_chosen = mapped_columns.contains(column) || wanted.is_skipped(heading) || wanted.is_label(heading);
        is_free(columns, *column) && !is_chosen && heading.role.is_none_or(|role| role == Role::Property)
    };
    let mapped_count = properties.len();
    let mut unnamed = Vec::new();
    for (column, heading) in headings.iter().enumerate().filter(is_open) {
        match named_by(heading, settable(kind)) {
            Some((attribute, _)) if properties[..mapped_count].iter().any(|set| set.attribute == *attribute) => {}
            Some((attribute, unit)) => properties.push(PropertyColumn { column, attribute: attribute.clone(), unit }),
            None if named_by(heading, kind.attributes.iter()).is_none() => unnamed.push((column, heading)),
            None => {}
        }
    }
    for (column, heading) in unnamed {
        let mut unset = settable(kind).filter(|attribute| properties.iter().all(|set| set.attribute != **attribute));
        if let Some(attribute) = unset.find(|attribute| is_synonym(heading, attribute)) {
            properties.push(PropertyColumn { column, attribute: attribute.clone(), unit: heading.unit.clone() });
        }
    }
    properties
}

/// The attribute whose name or title is in the heading, and the unit that follows it.
fn named_by<'k>(
    heading: &Heading,
    attributes: impl Iterator<Item = &'k Attribute> + Clone,
) -> Option<(&'k Attribute, Option<String>)> {
    // The `min` of `level min` is no unit. A `%` is one, although it is no part of a plain name.
    let has_unit_in_name = plain(&heading.rest) != plain(&heading.name);
    let whole = if has_unit_in_name { best_match(&heading.rest, attributes.clone()) } else { None };
    let is_exact = attributes.clone().any(|attribute| attribute.name == heading.name);
    match whole {
        Some(attribute) if attribute.name == heading.rest || !(is_exact && heading.rest.ends_with(')')) => {
            Some((attribute, None))
        }
        _ => Some((best_match(&heading.name, attributes)?, heading.unit.clone())),
    }
}

/// The exact name goes before a name in another spelling, and that before a title.
fn best_match<'k>(name: &str, mut attributes: impl Iterator<Item = &'k Attribute> + Clone) -> Option<&'k Attribute> {
    let wanted = plain(name);
    let exact = attributes.clone().find(|attribute| attribute.name == name);
    let named = exact.or_else(|| attributes.clone().find(|attribute| plain(&attribute.name) == wanted));
    named.or_else(|| attributes.find(|attribute| !wanted.is_empty() && names(attribute).any(|name| name == wanted)))
}

fn names(attribute: &Attribute) -> impl Iterator<Item = String> {
    std::iter::once(&attribute.name).chain(attribute.title.values()).map(|name| plain(name))
}

fn is_synonym(heading: &Heading, attribute: &Attribute) -> bool {
    let name = plain(&heading.name);
    let group = SYNONYMS.iter().find(|group| group.contains(&name.as_str()));
    // A bin's `Kapacitet (kg)` is something else than its volume.
    let fits = heading.unit.as_ref().is_none_or(|unit| unit::factor(unit, unit_symbol(&attribute.unit)).is_some());
    fits && group.is_some_and(|group| names(attribute).any(|name| group.contains(&name.as_str())))
}

/// Whether one name contains the other, or the heading has a unit of the attribute's quantity.
fn is_similar(heading: &Heading, attribute: &Attribute) -> bool {
    if fieldbus::is_attribute(&attribute.name) {
        // A column `Address`, `Unit` or `Model` is nearly always something else.
        let own = plain(&heading.name);
        if attribute.name == plant::MODEL {
            return names_tag_protocol(&own) && own.contains("model");
        }
        return own.contains("modbus")
            || (attribute.name == modbus::ADDRESS && (own == "ip" || own.starts_with("ipad")))
            || (attribute.name == modbus::UNIT && own.starts_with("slave"));
    }
    let symbol = unit_symbol(&attribute.unit);
    let unit = heading.unit.as_ref().unwrap_or(&heading.name);
    let has_its_quantity = !symbol.is_empty() && !attribute.time && unit::factor(unit, symbol).is_some();
    let own = plain(&heading.name);
    let contains = |whole: &str, part: &str| part.len() >= SIMILAR_LETTERS_MIN && whole.contains(part);
    let is_alike = |name: &str| contains(name, &own) || contains(&own, name) || strsim::jaro(name, &own) > 0.9;
    let groups = SYNONYMS.iter().filter(|group| names(attribute).any(|name| group.contains(&name.as_str())));
    has_its_quantity
        || names(attribute).any(|name| is_alike(&name))
        || groups.copied().flatten().any(|name| is_alike(name))
}
