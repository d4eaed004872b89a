//! The parts of a column's heading, such as the name and the unit in `Rumfang [m³]`.

use kvarter_kit::unit;
use kvarter_model::LABEL_KEY_BYTES_MAX;

use kvarter_conventions::ascii_letters;

/// What a heading such as `label:street` says that its column is. Exports of twins have these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Property,
    Label,
    Reported,
    Observed,
    Quality,
    Desired,
    /// Says what the row's empty cells of properties mean.
    IfEmpty,
    /// Something that Kvarter has assigned to the device, such as its permanent id. An import cannot change it.
    Assigned,
}

/// In the column [`Role::IfEmpty`]: an empty cell removes its property.
pub(super) const REMOVE: &str = "remove";

/// The heading of the column with the permanent id of each exported device.
pub(super) const DEVICE_ID: &str = "kvarter:device_id";

impl Role {
    const ALL: [Self; 8] = [
        Self::IfEmpty,
        Self::Property,
        Self::Label,
        Self::Reported,
        Self::Observed,
        Self::Quality,
        Self::Desired,
        Self::Assigned,
    ];

    pub(super) fn prefix(self) -> &'static str {
        match self {
            Self::Property => "property:",
            Self::Label => "label:",
            Self::Reported => "reported:",
            Self::Observed => "observed:",
            Self::Quality => "quality:",
            Self::Desired => "desired:",
            Self::IfEmpty => "property:if-empty",
            Self::Assigned => "kvarter:",
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Heading {
    /// As it is written.
    pub(crate) text: String,
    pub(super) role: Option<Role>,
    /// The text without its role.
    pub(super) rest: String,
    /// The text without its role and unit.
    pub(crate) name: String,
    /// What stands in brackets at the end, or a last word that is a unit.
    pub(crate) unit: Option<String>,
}

impl Heading {
    pub(crate) fn new(text: &str) -> Self {
        let role = Role::ALL.into_iter().find(|role| text.starts_with(role.prefix()));
        let rest = &text[role.map_or(0, |role| role.prefix().len())..];
        let (name, unit) = split_unit(rest).map_or((rest, None), |(name, unit)| (name, Some(unit.to_owned())));
        Self { text: text.to_owned(), role, rest: rest.to_owned(), name: name.to_owned(), unit }
    }

    /// Whether it begins with a prefix such as `quality:`.
    pub(crate) fn has_role(&self) -> bool {
        self.role.is_some()
    }

    /// Whether the user means this column by `typed`, which may lack the unit.
    pub(crate) fn is_named(&self, typed: &str) -> bool {
        let typed = plain(typed);
        !typed.is_empty() && (plain(&self.text) == typed || (self.role.is_none() && plain(&self.name) == typed))
    }

    /// `commentOnLocation` becomes `comment_on_location`.
    pub(super) fn label_key(&self) -> Option<String> {
        let is_of_key = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        let is_key =
            self.rest.starts_with(|first: char| first.is_ascii_lowercase()) && self.rest.bytes().all(is_of_key);
        let mut key = if is_key && self.role.is_some() { self.rest.clone() } else { snake_case(&self.rest) };
        key.truncate(LABEL_KEY_BYTES_MAX);
        (!key.is_empty()).then_some(key)
    }
}

fn snake_case(name: &str) -> String {
    let mut key = String::new();
    let mut was_small = false;
    for character in name.chars() {
        if character.is_uppercase() && was_small {
            key.push('_');
        }
        was_small = character.is_lowercase() || character.is_ascii_digit();
        key += &ascii_letters(character).unwrap_or_else(|| "_".to_owned());
    }
    key.trim_start_matches(|first: char| !first.is_ascii_lowercase()).trim_end_matches('_').to_owned()
}

/// Splits `Volumen (l)`, `Volumen [l]`, `Volumen i liter` and `volume_m3`.
fn split_unit(text: &str) -> Option<(&str, &str)> {
    let (name, unit) = match text.strip_suffix([')', ']']) {
        Some(open) => open.rsplit_once(['(', '['])?,
        None => text.rsplit_once([' ', '_', ',', '\n']).filter(|(_, last)| unit::is_unit(last))?,
    };
    let name = name.trim_end().trim_end_matches(',');
    let name = name.strip_suffix(" i").or(name.strip_suffix(" in")).unwrap_or(name);
    let unit = unit.trim();
    let unit = unit.strip_prefix("i ").or(unit.strip_prefix("in ")).unwrap_or(unit);
    (!name.is_empty() && !unit.is_empty()).then_some((name, unit))
}

/// A name without what differs from list to list: letter case, spaces, punctuation, and `ø` against `oe`.
pub(crate) fn plain(name: &str) -> String {
    let mut plain = String::with_capacity(name.len());
    for letter in name.chars().filter(|character| character.is_alphanumeric()) {
        if letter.is_ascii() {
            plain.push(letter.to_ascii_lowercase());
        } else {
            plain += &ascii_letters(letter).unwrap_or_else(|| letter.to_lowercase().collect());
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_columns_become_keys_of_labels() {
        for (name, key) in [
            ("street", Some("street")),
            ("commentOnLocation", Some("comment_on_location")),
            ("Pole ID", Some("pole_id")),
            ("Straße", Some("strasse")),
            ("2. floor", Some("floor")),
            ("label:kind_", Some("kind_")),
            ("№", None),
        ] {
            assert_eq!(Heading::new(name).label_key().as_deref(), key, "{name}");
        }
    }

    #[test]
    fn a_unit_is_found_at_the_end_of_a_heading() {
        for (text, name, unit) in [
            ("Volumen (l)", "Volumen", Some("l")),
            ("Rumfang[m³]", "Rumfang", Some("m³")),
            ("Volumen i liter", "Volumen", Some("liter")),
            ("Volumen (i liter)", "Volumen", Some("liter")),
            ("Effekt, kW", "Effekt", Some("kW")),
            ("volume_m3", "volume", Some("m3")),
            ("Volume (gallons)", "Volume", Some("gallons")),
            ("Pole number", "Pole number", None),
        ] {
            let heading = Heading::new(text);
            assert_eq!((heading.name.as_str(), heading.unit.as_deref()), (name, unit));
        }
    }
}
