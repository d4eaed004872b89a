//! What a kind says about values beyond their types: properties, references, times, columns and titles.

use std::collections::BTreeMap;

use kvarter_conventions::{DeviceName, district_of_short};

use crate::description::TITLE_BYTES_MAX;
use crate::kind::{Attribute, Kind, ValueType};
use crate::{fieldbus, message};
use kvarter_control::{Value, ValueRef};

/// A name for people, by language.
pub type Title = BTreeMap<String, String>;

pub(super) const LANGUAGES_MAX: usize = 8;
const COLUMNS_MAX: usize = 16;

/// In [`Attribute::refers_to`].
const ANY_KIND: &str = "any";

pub(super) const TITLE_FAULT: &str =
    "a title has at most 8 languages such as da or pt-BR, each with a text of 1 to 128 bytes";

/// With a script or a region in BCP 47's own letter case, since readers compare tags exactly: `pt-BR`, `zh-Hant`, `es-419`.
pub(super) fn is_language(tag: &str) -> bool {
    let mut parts = tag.split('-').map(str::as_bytes);
    let is_code = |code: &[u8]| (2..=3).contains(&code.len()) && code.iter().all(u8::is_ascii_lowercase);
    let is_script_or_region = |part: &[u8]| match part {
        [b'A'..=b'Z', b'A'..=b'Z'] => true,
        [b'A'..=b'Z', rest @ ..] => rest.len() == 3 && rest.iter().all(u8::is_ascii_lowercase),
        _ => part.len() == 3 && part.iter().all(u8::is_ascii_digit),
    };
    parts.next().is_some_and(is_code) && parts.next().is_none_or(is_script_or_region) && parts.next().is_none()
}

pub(super) fn is_title(title: &Title) -> bool {
    is_translated(title, TITLE_BYTES_MAX)
}

/// Whether the keys are few enough languages, and no text is empty or too long.
pub(super) fn is_translated(texts: &Title, bytes_max: usize) -> bool {
    texts.len() <= LANGUAGES_MAX
        && texts.iter().all(|(code, text)| is_language(code) && (1..=bytes_max).contains(&text.len()))
}

impl Kind {}

impl Attribute {
    pub fn is_reference(&self) -> bool {
        !self.refers_to.is_empty()
    }

    pub fn may_refer_to(&self, kind: &str) -> bool {
        self.refers_to.iter().any(|allowed| allowed == kind || allowed == ANY_KIND)
    }

    /// Checks a value for the twin `{district}/{device}`. Properties are checked for their meaning too, and a reference
    /// among them is stored without its own district. Other attributes take what released versions took, except a
    /// period that ends before it begins.
    pub fn accept_for(&self, value: Option<&message::Value>, twin: &str) -> Result<Value, String> {
        let value = self.accept(value)?;
        self.check_periods(&value)?;
        let Some(text) = value.text().filter(|_| self.property) else { return Ok(value) };
        if self.is_reference() {
            return self.stored_reference(text, district_of_short(twin));
        }
        self.check_rows(text)?;
        Ok(value)
    }

    /// Services work within a district, so only a reference to any kind may leave it.
    fn stored_reference(&self, text: &str, district: &str) -> Result<Value, String> {
        let target = DeviceName::from_reference(text, district).map_err(|error| format!("`{}`: {error}", self.name))?;
        if target.district() == district || self.may_refer_to(ANY_KIND) {
            Ok(target.to_reference(district).as_str().into())
        } else {
            Err(format!("`{}`: `{text}` is not in the district `{district}`, as it must be", self.name))
        }
    }

    /// Checks the order of the times `first` and `last` in each row of a list that has these columns.
    pub(crate) fn check_periods(&self, value: &Value) -> Result<(), String> {
        let Some(list) = value.text() else { return Ok(()) };
        let (shared, own) = self.columns.split_at(self.shared_columns as usize);
        let column = |name: &str| own.iter().position(|column| column.time && column.name == name);
        let Some((first, last)) = column("first").zip(column("last")) else { return Ok(()) };
        let cells: Vec<serde_json::Value> = serde_json::from_str(list).unwrap_or_default();
        let rows = cells.get(shared.len()..).unwrap_or_default().chunks_exact(own.len());
        for (index, row) in rows.enumerate() {
            if row[first].as_f64().zip(row[last].as_f64()).is_some_and(|(first, last)| last < first) {
                return Err(format!("`{}`: in row {}, the last day is before the first", self.name, index + 1));
            }
        }
        Ok(())
    }

    /// Checks that a list consists of whole rows, with valid cells.
    fn check_rows(&self, list: &str) -> Result<(), String> {
        let (shared, own) = self.columns.split_at(self.shared_columns as usize);
        if own.is_empty() {
            return Ok(());
        }
        let cells: Vec<serde_json::Value> = serde_json::from_str(list).map_err(|error| error.to_string())?;
        let is_whole = cells.len().checked_sub(shared.len()).is_some_and(|rest| rest.is_multiple_of(own.len()));
        if !is_whole && !cells.is_empty() {
            return Err(format!("`{}`: {} cells do not make whole rows of {}", self.name, cells.len(), own.len()));
        }
        for (cell, column) in cells.iter().zip(shared.iter().chain(own.iter().cycle())) {
            let value = match cell {
                serde_json::Value::Bool(boolean) => ValueRef::Boolean(*boolean),
                serde_json::Value::String(text) => ValueRef::Text(text),
                number => ValueRef::Number(number.as_f64().unwrap_or(f64::NAN)),
            };
            column.accept_value(value).map_err(|error| format!("`{}`: {error}", self.name))?;
        }
        Ok(())
    }

    pub(super) fn meaning_fault(&self) -> Option<&'static str> {
        if self.property && self.derived {
            Some("a property is not derived")
        } else if self.is_reference() && self.value_type != ValueType::Text {
            Some("only a text refers to twins")
        } else if !self.refers_to.iter().all(|kind| Kind::is_name(kind)) {
            Some("refers_to has names of kinds, or `any`")
        } else if self.time && !matches!(self.value_type, ValueType::Number | ValueType::Integer) {
            Some("only a number or an integer is a time")
        } else if !is_title(&self.title) || !self.value_titles.values().all(is_title) {
            Some(TITLE_FAULT)
        } else if !self.value_titles.keys().all(|value| self.values.contains(value)) {
            Some("value_titles has a value that `values` lacks")
        } else {
            self.columns_fault()
        }
    }

    fn columns_fault(&self) -> Option<&'static str> {
        let is_plain =
            |column: &Self| !matches!(column.value_type, ValueType::Point | ValueType::List | ValueType::Geometry);
        let is_unique = |column: &Self| self.columns.iter().filter(|other| other.name == column.name).count() == 1;
        if !self.columns.is_empty() && self.value_type != ValueType::List {
            Some("only a list has columns")
        } else if self.columns.len() > COLUMNS_MAX || !self.columns.iter().all(is_unique) {
            Some("columns are at most 16, with different names")
        } else if !self.columns.iter().all(is_plain) {
            Some("a column is a number, integer, boolean, text or enum")
        } else if self.shared_columns > 0 && self.shared_columns as usize >= self.columns.len() {
            Some("shared_columns must be less than the number of columns")
        } else {
            self.columns.iter().find_map(Self::find_fault)
        }
    }

    fn inherit(&mut self, old: &Self) {
        self.property |= old.property;
        self.time |= old.time;
        if self.refers_to.is_empty() {
            self.refers_to.clone_from(&old.refers_to);
        }
        if self.group.is_empty() && self.standard.is_empty() {
            self.group.clone_from(&old.group);
            self.standard.clone_from(&old.standard);
        }
        if self.columns.is_empty() {
            self.columns.clone_from(&old.columns);
            self.shared_columns = old.shared_columns;
        }
        // Files of older releases have no titles. A newer file that leaves a rule out removes it.
        if self.title.is_empty() && self.plausibility().is_none() {
            self.plausible.clone_from(&old.plausible);
        }
        if self.title.is_empty() && !self.is_personal() {
            self.personal_days = old.personal_days;
        }
        if self.title.is_empty() {
            self.about_people |= old.about_people;
        }
        inherit_entries(&mut self.title, &old.title);
        inherit_entries(&mut self.value_titles, &old.value_titles);
        if self.description == old.description {
            inherit_entries(&mut self.description_in, &old.description_in);
        }
    }
}

impl Kind {
    /// This new form of `old`, with the meanings, properties and inputs that it leaves out. Files and programs
    /// that were written before there were any leave them all out.
    pub fn inheriting(&self, old: &Self) -> Self {
        let mut kind = self.clone();
        inherit_entries(&mut kind.title, &old.title);
        inherit_entries(&mut kind.alarm_titles, &old.alarm_titles);
        inherit_entries(&mut kind.reasons, &old.reasons);
        inherit_entries(&mut kind.texts, &old.texts);
        if kind.baseline.is_empty() {
            kind.rough = old.rough;
        }
        inherit_entries(&mut kind.baseline, &old.baseline);
        if kind.about.is_empty() {
            kind.about.clone_from(&old.about);
            kind.counted.clone_from(&old.counted);
        }
        if kind.inputs.is_empty() {
            kind.inputs.clone_from(&old.inputs);
        }
        kind.alarms.extend(fieldbus::inherited_rules(&kind, old));
        for was in &old.attributes {
            match kind.attributes.iter_mut().find(|is| is.number == was.number || is.name == was.name) {
                Some(is) if is.value_type == was.value_type => is.inherit(was),
                None if was.property || fieldbus::is_attribute(&was.name) => kind.attributes.push(was.clone()),
                Some(_) | None => {}
            }
        }
        for is in &mut kind.commands {
            let Some(was) = old.command(&is.name) else { continue };
            inherit_entries(&mut is.title, &was.title);
            is.arguments.iter_mut().zip(&was.arguments).for_each(|(is, was)| is.inherit(was));
        }
        kind
    }
}

fn inherit_entries<V: Clone>(entries: &mut BTreeMap<String, V>, old: &BTreeMap<String, V>) {
    for (key, value) in old {
        entries.entry(key.clone()).or_insert_with(|| value.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    #[test]
    fn a_regional_language_needs_its_exact_tag() {
        let is_valid = |tag: &str| {
            let attribute = format!("{{number: 1, name: a, type: text, title: {{{tag}: Nome}}}}");
            let kind = Kind::from_yaml(&format!("{{name: k, description: d, source: s, attributes: [{attribute}]}}"));
            kind.is_ok()
        };
        assert_eq!(["pt", "pt-BR", "es-419", "zh-Hant"].map(is_valid), [true; 4]);
        assert_eq!(["pt-br", "pt_BR", "pt-", "pt-BR-PT", "en-x-stored"].map(is_valid), [false; 5]);
    }

    #[test]
    fn a_meaning_must_fit_the_type() {
        for (fields, fault) in [
            ("type: text, time: true", "only a number or an integer is a time"),
            ("type: number, refers_to: [pump]", "only a text refers"),
            ("type: number, property: true, derived: true", "not derived"),
            ("type: text, columns: [{name: b, type: text}]", "only a list has columns"),
            ("type: list, columns: [{name: b, type: point}]", "a column is a number"),
            ("type: list, shared_columns: 1, columns: [{name: b, type: text}]", "shared_columns must be less"),
            ("type: text, title: {Danish: Navn}", "languages such as da or pt-BR"),
            ("type: enum, values: [a], value_titles: {b: {en: B}}", "a value that `values` lacks"),
        ] {
            let yaml =
                format!("{{name: k, description: d, source: s, attributes: [{{number: 1, name: a, {fields}}}]}}");
            let error = Kind::from_yaml(&yaml).expect_err(fields).to_string();
            assert!(error.contains(fault), "{error}");
        }
    }

    #[test]
    fn built_in_kinds_declare_their_times_columns_and_targets() {
        let catalog = Catalog::built_in();
        for kind in catalog.kinds() {
            for attribute in &kind.attributes {
                let place = format!("{}.{}", kind.name, attribute.name);
                let is_list = attribute.value_type == ValueType::List;
                assert_eq!(is_list, !attribute.columns.is_empty(), "{place}");
                assert!(is_list || attribute.time || !attribute.description.contains("since 1970"), "{place}");
                let mut targets = attribute.columns.iter().chain([attribute]).flat_map(|one| &one.refers_to);
                assert!(targets.all(|target| target == ANY_KIND || catalog.kind(target).is_some()), "{place}");
            }
        }
    }

    #[test]
    fn a_file_without_meanings_inherits_them_from_the_stored_kind() {
        let catalog = Catalog::built_in();
        let pump = catalog.kind("water_pump").unwrap();
        let mut old_file = Kind::clone(pump);
        old_file.attributes.retain(|attribute| !attribute.property);
        old_file.title.clear();
        assert_eq!(old_file.inheriting(pump).check().unwrap(), **pump);
    }
}
