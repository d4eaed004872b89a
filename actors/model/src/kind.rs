//! A kind: the type of a device, service or record in the catalog, with its attributes, commands and safe state.
//!
//! [`Kind::check`] checks the rules for a kind, [`Kind::check_extension`] a new version of it against the old one.
//! `document` has the stored format, `yaml` the format for people.

use std::collections::BTreeMap;

use kvarter_control::{Input, Plausibility};
use kvarter_conventions::one_of_kind;
use serde::Deserialize;

use crate::{AttributeNumber, message};
use kvarter_control::{TEXT_BYTES_MAX, Value, ValueRef};

mod alarm;
mod check;
mod class;
mod document;
mod extension;
mod gain;
mod input;
mod interlock;
mod meaning;
mod personal;
mod plausibility;
mod publication;
mod reason;
mod shape;
mod summary;
mod yaml;

pub use alarm::{AlarmRule, Limit, RULE_OPTIONS, SEVERITIES, Side, Trigger, is_named, severity_rank};
pub(crate) use check::is_item_name;
pub use check::{KindError, TEXTS_BYTES_MAX};
pub use class::{ADVICE_NUMBER, MODE_NUMBER, PROBLEM_BYTES_MAX, READINGS_HEARD, STATUS};
pub use document::DocumentError;
pub(crate) use document::FORMAT;
pub use interlock::Interlock;
pub use kvarter_control::{Class, Mode};
pub use meaning::Title;
pub use summary::Summary;
pub use yaml::YamlError;
pub(crate) use yaml::reason as yaml_fault;

/// Up to here a double has every whole number.
const WHOLE_MAX: f64 = 9_007_199_254_740_992.0;

/// Calls the macro `$then` with the fields that a [`Kind`] or one of its parts has under the same name and type in
/// stored documents, in the API and in JSON. A new field stands here, in the struct, and in both protos.
#[macro_export]
macro_rules! same_fields {
    (Kind: $then:ident!($($arguments:tt)*)) => {
        $then!($($arguments)* name, description, source, headline, alarms, interlocks, safe_after_s, closed, kept_days,
            title, baseline, rough, about, counted, system)
    };
    (Attribute: $then:ident!($($arguments:tt)*)) => {
        $then!($($arguments)* name, unit, minimum, maximum, values, writable, interval_s, tolerance, change_interval_s,
            change_max, derived, weekly_profile, bytes_max, summary, property, refers_to, time, shared_columns,
            personal_days, description, description_in, title, group, standard, about_people, formula)
    };
    (CommandKind: $then:ident!($($arguments:tt)*)) => {
        $then!($($arguments)* name, description, sets, hold_s, title)
    };
    (Input: $then:ident!($($arguments:tt)*)) => {
        $then!($($arguments)* kind, attribute, required, age_max_s, releases, follows_within_s, rounds_down_by,
            alternative, setting, only_with, without, without_in)
    };
    (Plausibility: $then:ident!($($arguments:tt)*)) => {
        $then!($($arguments)* unchanged_max_s, may_rest_at, change_max, never, step_to_zero_max,
            slow_unchanged_max_s, coarse_step, detection_limit)
    };
}

/// Creates a struct from fields that `$from` has, too, and others; for [`same_fields`].
#[macro_export]
macro_rules! copy_fields {
    ($from:ident => $($Type:ident)::+ { $($own:ident: $value:expr),* $(,)? } $($same:ident),+) => {
        $($Type)::+ { $($own: $value,)* $($same: Clone::clone(&$from.$same)),+ }
    };
}

/// A type of device.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kind {
    /// `[a-z][a-z0-9_]{0,62}`
    pub name: String,
    #[serde(default)]
    pub title: Title,
    #[serde(default)]
    pub class: Class,
    pub description: String,
    /// Data model or standard from which the names are taken.
    pub source: String,
    /// Sorted by number after [`Kind::check`].
    pub attributes: Vec<Attribute>,
    #[serde(default)]
    pub commands: Vec<CommandKind>,
    /// Values for a device without a controller, by attribute name; for a service, the defaults of its settings.
    #[serde(default)]
    pub safe_state: BTreeMap<String, Value>,
    /// Time after the loss of a device's controller until its safe state becomes the desired one, seconds. Zero: the
    /// device returns to its local control, as it does for attributes without a safe state.
    #[serde(default)]
    pub safe_after_s: u32,
    /// For records: the values of `status` that mean that the record is closed.
    #[serde(default)]
    pub closed: Vec<String>,
    /// For records: days until a closed one is retired; its facts stay in the history.
    #[serde(default)]
    pub kept_days: u32,
    /// For services: what they achieve, in a few words with an attribute in braces.
    #[serde(default)]
    pub headline: String,
    /// What people have to know about; one rule each, as `kind/alarm.rs` describes.
    #[serde(default)]
    pub alarms: Vec<String>,
    /// By the names of the rules.
    #[serde(default)]
    pub alarm_titles: BTreeMap<String, Title>,
    /// Bounds of desired values that depend on what the device reports, as `kind/interlock.rs` describes.
    #[serde(default)]
    pub interlocks: Vec<String>,
    /// For services: what they read from other twins.
    #[serde(default)]
    pub inputs: Vec<Input>,
    /// For services: the templates of their reasons by code, as [`kvarter_control::StoredReason`] fills them in.
    #[serde(default)]
    pub reasons: BTreeMap<String, Title>,
    /// The templates of texts that are stored in English, such as a service's `problem`, by code.
    #[serde(default)]
    pub texts: BTreeMap<String, Title>,
    /// For services with the attribute `gain`: what that is measured against.
    #[serde(default)]
    pub baseline: Title,
    /// Its `gain` is not known to be within 10 % of the truth, so it is shown as rough, and is in no total.
    #[serde(default)]
    pub rough: bool,
    /// `things` or `people`, which decides how it can be published as open data. Empty: not at all.
    #[serde(default)]
    pub about: String,
    /// For devices about people: open data counts those in which this attribute is above zero or true.
    #[serde(default)]
    pub counted: String,
    /// The city system that it belongs to. Empty: its default. Read it with [`crate::system::of`].
    #[serde(default)]
    pub system: String,
    /// New devices of this kind are refused, and it is not listed; stored devices stay readable.
    #[serde(skip)]
    pub is_retired: bool,
}

/// One attribute of a kind, one argument of a command, or one column of a list.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Attribute {
    /// Never reused. Zero for arguments and columns, which are identified by name.
    #[serde(default)]
    pub number: AttributeNumber,
    pub name: String,
    #[serde(rename = "type")]
    pub value_type: ValueType,
    /// UN/CEFACT common code after [`Kind::check`], before that possibly a symbol; `P1` for percent, empty for none.
    #[serde(default)]
    pub unit: String,
    #[serde(default)]
    pub minimum: Option<f64>,
    #[serde(default)]
    pub maximum: Option<f64>,
    /// For [`ValueType::Enum`].
    #[serde(default)]
    pub values: Vec<String>,
    /// May have desired values.
    #[serde(default)]
    pub writable: bool,
    #[serde(default)]
    pub description: String,
    /// Expected time between readings, seconds; zero: irregular, never stale.
    #[serde(default)]
    pub interval_s: u32,
    /// Largest difference at which a reported number still equals the desired one.
    #[serde(default)]
    pub tolerance: f64,
    /// Shortest time between changes of the desired value in force, seconds; zero: any.
    #[serde(default)]
    pub change_interval_s: u32,
    /// Largest change of the desired number in force in a minute; zero: any.
    #[serde(default)]
    pub change_max: f64,
    /// Computed by a service or a connector, not reported by devices.
    #[serde(default)]
    pub derived: bool,
    /// Services that use the attribute learn its typical week.
    #[serde(default)]
    pub weekly_profile: bool,
    /// Longest text, list or geometry, bytes; zero: [`TEXT_BYTES_MAX`].
    #[serde(default)]
    pub bytes_max: u32,
    /// The name of a [`Summary`]; empty: the default for its type and unit. Read it with [`Attribute::summary`].
    #[serde(default)]
    pub summary: String,
    /// A fact about the asset that people set. Read it with `TwinRef::value` of the shard.
    #[serde(default)]
    pub property: bool,
    /// For a text that names a twin: the kinds that the twin may have, or `any`.
    #[serde(default)]
    pub refers_to: Vec<String>,
    /// It is a time, in seconds since 1970.
    #[serde(default)]
    pub time: bool,
    /// For a list: the cells of each row.
    #[serde(default)]
    pub columns: Vec<Attribute>,
    /// This many of the first columns hold for all rows, and are stored once.
    #[serde(default)]
    pub shared_columns: u32,
    /// It is personal data, and a value ends this many days after it was set. Zero: it is not.
    #[serde(default)]
    pub personal_days: u32,
    /// `description` in other languages than English.
    #[serde(default)]
    pub description_in: Title,
    /// Marks an indicator: the code of its group, whose title is in the kind's `texts`.
    #[serde(default)]
    pub group: String,
    /// A standard and its name for this indicator.
    #[serde(default)]
    pub standard: String,
    /// It cannot be published, although its kind is about things.
    #[serde(default)]
    pub about_people: bool,
    /// The name of the formula that adds it to the kind. Empty: it is the kind's own.
    #[serde(default)]
    pub formula: String,
    /// Readings that are not plausible have the quality *uncertain*.
    #[serde(default)]
    pub plausible: Plausibility,
    #[serde(default)]
    pub title: Title,
    /// By the values of an enum.
    #[serde(default)]
    pub value_titles: BTreeMap<String, Title>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CommandKind {
    pub name: String,
    #[serde(default)]
    pub title: Title,
    #[serde(default)]
    pub description: String,
    /// All are required.
    #[serde(default)]
    pub arguments: Vec<Attribute>,
    /// The writable attribute that an argument sets, by the argument's name. The command's issuer then holds it.
    #[serde(default)]
    pub sets: BTreeMap<String, String>,
    /// How long the values are held if the caller leaves that to the kind, seconds. Zero: not specified.
    #[serde(default)]
    pub hold_s: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValueType {
    #[default]
    Number = 1,
    Integer = 2,
    Boolean = 3,
    Text = 4,
    Enum = 5,
    Point = 6,
    /// Stored as text: JSON list of numbers, texts or booleans.
    List = 7,
    /// Stored as text: GeoJSON geometry (RFC 7946), for lines and areas.
    Geometry = 8,
}

impl ValueType {
    const ALL: [Self; 8] =
        [Self::Number, Self::Integer, Self::Boolean, Self::Text, Self::Enum, Self::Point, Self::List, Self::Geometry];
}

/// Why a value is invalid for an attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    #[error("wrong type")]
    WrongType,
    #[error("not a number")]
    NotANumber,
    #[error("unknown value, or a text that is too long")]
    UnknownValue,
}

/// A value of the right type.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CheckedValue<'a> {
    /// Converted between integer and number as needed.
    pub value: ValueRef<'a>,
    pub is_in_range: bool,
}

impl Attribute {
    fn new(number: AttributeNumber, name: &str, value_type: ValueType) -> Self {
        Self { number, name: name.to_owned(), value_type, ..Self::default() }
    }

    /// Checks whether `value` is valid for this attribute.
    ///
    /// Accepts integers for numbers, and whole numbers for integers.
    pub fn check<'a>(&self, value: ValueRef<'a>) -> Result<CheckedValue<'a>, ValueError> {
        let in_range = |value| Ok(CheckedValue { value, is_in_range: true });
        match (self.value_type, value) {
            (ValueType::Number, ValueRef::Number(number)) => self.check_number(number),
            #[expect(clippy::cast_precision_loss, reason = "a number attribute has the precision of a double")]
            (ValueType::Number, ValueRef::Integer(integer)) => self.check_number(integer as f64),
            (ValueType::Integer, ValueRef::Integer(integer)) => {
                #[expect(clippy::cast_precision_loss, reason = "bounds are doubles")]
                let is_in_range = self.is_in_range(integer as f64);
                Ok(CheckedValue { value, is_in_range })
            }
            #[expect(clippy::cast_possible_truncation, reason = "it is whole, and small enough")]
            (ValueType::Integer, ValueRef::Number(number)) if number.fract() == 0.0 && number.abs() <= WHOLE_MAX => {
                self.check(ValueRef::Integer(number as i64))
            }
            (ValueType::Boolean, ValueRef::Boolean(_)) => in_range(value),
            (_, ValueRef::Text(text)) if text.len() > self.text_bytes_max() => Err(ValueError::UnknownValue),
            (ValueType::Text, ValueRef::Text(_)) => in_range(value),
            (ValueType::Enum, ValueRef::Text(text)) if self.values.iter().any(|known| known == text) => in_range(value),
            (ValueType::List, ValueRef::Text(text)) if shape::is_list(text) => in_range(value),
            (ValueType::Geometry, ValueRef::Text(text)) if shape::is_geometry(text) => in_range(value),
            (ValueType::Enum | ValueType::List | ValueType::Geometry, ValueRef::Text(_)) => {
                Err(ValueError::UnknownValue)
            }
            (ValueType::Point, ValueRef::Point(point)) => Ok(CheckedValue { value, is_in_range: point.is_on_earth() }),
            _ => Err(ValueError::WrongType),
        }
    }

    /// An error of [`Self::check`] in words for people. For an enum, they list its values.
    pub fn explain(&self, error: ValueError) -> String {
        if self.value_type == ValueType::Enum {
            format!("not one of {}", self.values.join(", "))
        } else {
            error.to_string()
        }
    }

    /// Whether a value of its type is within its range.
    pub fn allows(&self, value: ValueRef<'_>) -> bool {
        match value {
            ValueRef::Point(point) => point.is_on_earth(),
            _ => value.number().is_none_or(|number| self.is_in_range(number)),
        }
    }

    pub fn text_bytes_max(&self) -> usize {
        if self.bytes_max == 0 { TEXT_BYTES_MAX } else { self.bytes_max as usize }
    }

    fn check_number<'a>(&self, number: f64) -> Result<CheckedValue<'a>, ValueError> {
        if !number.is_finite() {
            return Err(ValueError::NotANumber);
        }
        Ok(CheckedValue { value: ValueRef::Number(number), is_in_range: self.is_in_range(number) })
    }

    fn is_in_range(&self, number: f64) -> bool {
        self.minimum.is_none_or(|minimum| number >= minimum) && self.maximum.is_none_or(|maximum| number <= maximum)
    }

    /// Age at which a value becomes stale, microseconds: three intervals. `None`: never.
    pub fn stale_after_us(&self) -> Option<i64> {
        (self.interval_s > 0 && !self.property).then(|| i64::from(self.interval_s) * 3_000_000)
    }

    /// The value of a message, if it is valid and in range; the error is for the caller who sent it.
    pub fn accept(&self, value: Option<&message::Value>) -> Result<Value, String> {
        let value = value.and_then(ValueRef::from_message).ok_or_else(|| format!("`{}` has no value", self.name))?;
        self.accept_value(value)
    }

    fn accept_value(&self, value: ValueRef<'_>) -> Result<Value, String> {
        let checked = self.check(value).map_err(|error| format!("`{}`: {}", self.name, self.explain(error)))?;
        if checked.is_in_range {
            Ok(checked.value.to_value())
        } else {
            Err(format!("`{}` is out of range{}", self.name, self.range_text()))
        }
    }

    fn range_text(&self) -> String {
        match (self.minimum, self.maximum) {
            (Some(minimum), Some(maximum)) => format!(" ({minimum} to {maximum})"),
            (Some(minimum), None) => format!(" (at least {minimum})"),
            (None, Some(maximum)) => format!(" (at most {maximum})"),
            (None, None) => String::new(),
        }
    }

    pub fn is_limited(&self) -> bool {
        self.change_interval_s > 0 || self.change_max > 0.0
    }
}

impl Kind {
    /// Whether this service sets that attribute of devices. Its inputs then check that the devices follow.
    pub fn sets_attribute(&self, kind: &str, attribute: &str) -> bool {
        let mut inputs = self.inputs.iter();
        !self.is_retired && inputs.any(|it| it.kind == kind && it.attribute == attribute && it.follows_within_s > 0)
    }

    /// The attribute with this number.
    pub fn attribute(&self, number: AttributeNumber) -> Option<&Attribute> {
        // Numbers are nearly always consecutive from 1.
        let guess = self.attributes.get(usize::from(number.0).wrapping_sub(1));
        guess.filter(|attribute| attribute.number == number).or_else(|| {
            let place = self.attributes.binary_search_by_key(&number, |attribute| attribute.number).ok()?;
            self.attributes.get(place)
        })
    }

    pub fn attribute_named(&self, name: &str) -> Option<&Attribute> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }

    /// Whether devices of this kind can be given orders. Setting a property is no order.
    pub fn is_steerable(&self) -> bool {
        !self.commands.is_empty() || self.attributes.iter().any(|attribute| attribute.writable && !attribute.property)
    }

    /// Whether its twins are devices that can be steered, and not services or records.
    pub fn is_plant(&self) -> bool {
        self.class == Class::Device && self.is_steerable()
    }

    pub fn command(&self, name: &str) -> Option<&CommandKind> {
        self.commands.iter().find(|command| command.name == name)
    }

    /// Checks an entry of the `properties` with which the twin `{district}/{device}` is registered. Returns its
    /// attribute, and the value to store; `None` removes it.
    pub fn accept_registered(
        &self,
        name: &str,
        given: &message::Value,
        twin: &str,
    ) -> Result<(&Attribute, Option<Value>), String> {
        let attribute = self
            .attribute_named(name)
            .ok_or_else(|| format!("{} has no attribute `{name}`", one_of_kind(&self.name)))?;
        if !attribute.property && self.class != Class::Record {
            return Err(format!("`{name}` of {} is not a property", one_of_kind(&self.name)));
        }
        let value = given.kind.is_some().then(|| attribute.accept_for(Some(given), twin));
        Ok((attribute, value.transpose()?))
    }
}
