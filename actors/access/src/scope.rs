//! Which twins a scope contains.

use std::collections::BTreeMap;
use std::fmt;

use kvarter_conventions::{NOT_PERSONAL_LABEL, district_of_short, is_about_people};

use crate::Scope;

/// Labels of an alarm: the district and the kind that all its devices have, if they have the same.
const ALARM_DISTRICT: &str = "about_district";
const ALARM_KIND: &str = "about_kind";
/// Precedes the labels that all its devices have, so that a list by label does not find the alarm.
const ALARM_LABEL_PREFIX: &str = "of_";

const ALARM: &str = "alarm";
/// The kind of the records of orders. They have the same labels as alarms.
pub const ORDER_KIND: &str = "bulk_order";
const WORK_ORDER: &str = "work_order";

static WHOLE_CITY: Scope = Scope { districts: Vec::new(), kinds: Vec::new(), labels: BTreeMap::new() };

/// Whether the twins of `kind` have the [`Target::alarm_labels`] of their devices.
pub fn is_about_devices(kind: &str) -> bool {
    kind == ALARM || kind == ORDER_KIND
}

/// Whether the twins of `kind` are about people if their devices are.
pub(crate) fn follows_devices(kind: &str) -> bool {
    is_about_devices(kind) || kind == WORK_ORDER
}

/// The key under which a record has its devices' label `key`.
pub fn copied_label(key: &str) -> String {
    format!("{ALARM_LABEL_PREFIX}{key}")
}

/// What decides whether a scope contains a twin.
#[derive(Clone, Copy, Debug)]
pub struct Target<'a> {
    /// `{district}/{device}`
    pub name: &'a str,
    pub kind: &'a str,
    pub labels: &'a BTreeMap<String, String>,
}

impl<'a> Target<'a> {
    pub fn without_labels(name: &'a str, kind: &'a str) -> Self {
        Self { name, kind, labels: &WHOLE_CITY.labels }
    }

    /// The labels that put an alarm about this twin alone into every scope that contains the twin.
    pub fn alarm_labels(self) -> BTreeMap<String, String> {
        let own = self.labels.iter().map(|(key, value)| (copied_label(key), value.clone()));
        let about = [(ALARM_DISTRICT, district_of_short(self.name)), (ALARM_KIND, self.kind)];
        own.chain(about.map(|(key, value)| (key.to_owned(), value.to_owned()))).collect()
    }

    /// Whether [`Self::alarm_labels`] has this label.
    pub fn has_alarm_label(self, key: &str, value: &str) -> bool {
        match key {
            ALARM_DISTRICT => district_of_short(self.name) == value,
            ALARM_KIND => self.kind == value,
            _ => key
                .strip_prefix(ALARM_LABEL_PREFIX)
                .and_then(|key| self.labels.get(key))
                .is_some_and(|own| own == value),
        }
    }

    fn is_about_devices(self) -> bool {
        is_about_devices(self.kind)
    }

    /// An alarm is in the district of its devices, wherever its record is.
    fn district(self) -> Option<&'a str> {
        if self.is_about_devices() {
            self.labels.get(ALARM_DISTRICT).map(String::as_str)
        } else {
            Some(district_of_short(self.name))
        }
    }

    /// An alarm also has the kind of its devices.
    fn has_kind(self, kind: &str) -> bool {
        self.kind == kind || self.is_about_devices() && self.labels.get(ALARM_KIND).is_some_and(|about| about == kind)
    }

    /// Whether it is a twin of one of `personal_kinds` that counts as personal, or an alarm, order or work order about such
    /// devices.
    pub(crate) fn is_about_people(self, personal_kinds: &[String]) -> bool {
        let is_personal = |kind: &str| personal_kinds.iter().any(|personal| personal == kind);
        if follows_devices(self.kind) {
            return self.labels.get(ALARM_KIND).is_some_and(|kind| is_personal(kind))
                && !self.labels.contains_key(&copied_label(NOT_PERSONAL_LABEL));
        }
        is_about_people(is_personal(self.kind), self.labels)
    }

    /// An alarm has the labels of its devices.
    fn has_label(self, key: &str, value: &str) -> bool {
        let prefix = if self.is_about_devices() { ALARM_LABEL_PREFIX } else { "" };
        self.labels.iter().any(|(own_key, own_value)| own_key.strip_prefix(prefix) == Some(key) && own_value == value)
    }
}

impl Scope {
    /// An absent scope is the whole city.
    pub(crate) fn or_whole_city(scope: Option<&Self>) -> &Self {
        scope.unwrap_or(&WHOLE_CITY)
    }

    pub fn is_whole_city(&self) -> bool {
        *self == WHOLE_CITY
    }

    pub fn contains(&self, target: Target<'_>) -> bool {
        (self.districts.is_empty() || target.district().is_some_and(|district| self.has_district(district)))
            && (self.kinds.is_empty() || self.kinds.iter().any(|kind| target.has_kind(kind)))
            && self.labels.iter().all(|(key, value)| target.has_label(key, value))
    }

    pub(crate) fn has_district(&self, district: &str) -> bool {
        self.districts.is_empty() || self.districts.iter().any(|own| own == district)
    }

    /// Whether it contains every twin that `other` can contain.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let includes = |own: &[String], other: &[String]| {
            own.is_empty() || !other.is_empty() && other.iter().all(|value| own.contains(value))
        };
        includes(&self.districts, &other.districts)
            && includes(&self.kinds, &other.kinds)
            && self.labels.iter().all(|(key, value)| other.labels.get(key) == Some(value))
    }

    /// The part of it with one of `kinds`, which are all if there are none. `None`: that is nothing.
    pub(crate) fn with_kinds(&self, kinds: &[&str]) -> Option<Self> {
        if kinds.is_empty() {
            return Some(self.clone());
        }
        let kinds = kinds.iter().map(|kind| (*kind).to_owned());
        let kinds: Vec<_> = kinds.filter(|kind| self.kinds.is_empty() || self.kinds.contains(kind)).collect();
        (!kinds.is_empty()).then(|| Self { kinds, ..self.clone() })
    }
}

/// As the options of `kvarter role grant`; empty for the whole city.
impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let districts = self.districts.iter().map(|district| format!("--district {district}"));
        let kinds = self.kinds.iter().map(|kind| format!("--kind {kind}"));
        let labels = self.labels.iter().map(|(key, value)| format!("--label {key}={value}"));
        f.write_str(&districts.chain(kinds).chain(labels).collect::<Vec<_>>().join(" "))
    }
}
