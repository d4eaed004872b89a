//! The rules for a kind and for its extension.

use std::collections::BTreeSet;

use kvarter_conventions::unit_code;

use crate::AttributeNumber;
use crate::kind::ValueType::{Geometry, List, Text};
use crate::kind::class::STATUS;
use crate::kind::meaning::{TITLE_FAULT, is_title, is_translated};
use crate::kind::{AlarmRule, Attribute, Class, CommandKind, Interlock, Kind, ValueType};
use kvarter_control::TEXT_BYTES_MAX;

/// Attributes, commands or values of a kind. Keeps its document small.
const ITEMS_MAX: usize = 256;

const ALARMS_MAX: usize = 32;
const INTERLOCKS_MAX: usize = 8;

/// Arguments of one command.
const ARGUMENTS_MAX: usize = 16;

/// Longest name of a kind, an attribute or a command, bytes.
const NAME_BYTES_MAX: usize = 63;

/// Longest description or source, bytes.
const DESCRIPTION_BYTES_MAX: usize = 1024;

/// Longest texts of a twin together, bytes: twins are stored in pages of bounded size.
pub const TEXTS_BYTES_MAX: usize = 16 * 1024;

const UNIT_FAULT: &str = "unit is not known: write a symbol such as °C, or a UN/CEFACT common code such as CEL";

/// The rule that a kind breaks.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KindError {
    #[error("kind `{kind}`: {item}: {reason}")]
    Invalid { kind: String, item: String, reason: String },
    #[error("kind `{kind}`: {item}: {reason}; a kind may be extended, not changed")]
    NotAnExtension { kind: String, item: String, reason: String },
}

impl Kind {
    /// Checks and normalizes the kind: attributes sorted by number, units as codes, safe state with the attributes'
    /// types.
    pub fn check(mut self) -> Result<Self, KindError> {
        self.complete();
        self.attributes.sort_by_key(|attribute| attribute.number);
        let arguments = self.commands.iter_mut().flat_map(|command| &mut command.arguments);
        self.attributes.iter_mut().chain(arguments).for_each(Attribute::normalize_units);
        let fault = self.find_fault();
        if let Some((item, reason)) = fault {
            return Err(KindError::Invalid { kind: self.name, item, reason });
        }
        for (name, value) in &mut self.safe_state {
            let Some(attribute) = self.attributes.iter().find(|attribute| attribute.name == *name) else { continue };
            if let Ok(checked) = attribute.check(value.as_ref()) {
                *value = checked.value.to_value();
            }
        }
        Ok(self)
    }

    /// Refuses units that are no codes, except those in `old`, since earlier programs accepted any three letters.
    pub fn check_units(&self, old: Option<&Kind>) -> Result<(), KindError> {
        let is_code = |unit: &str| !unit.contains(|letter: char| letter.is_ascii_lowercase());
        let is_old = |unit: &str| old.is_some_and(|old| old.attributes_and_arguments().any(|was| was.unit == unit));
        match self.attributes_and_arguments().find(|one| !is_code(&one.unit) && !is_old(&one.unit)) {
            None => Ok(()),
            Some(Attribute { name, .. }) => {
                let (kind, item) = (self.name.clone(), format!("attribute `{name}`"));
                Err(KindError::Invalid { kind, item, reason: UNIT_FAULT.to_owned() })
            }
        }
    }

    fn attributes_and_arguments(&self) -> impl Iterator<Item = &Attribute> {
        self.attributes.iter().chain(self.commands.iter().flat_map(|command| &command.arguments))
    }

    /// Checks that this kind only adds to `old`: nothing is removed, renumbered or retyped. Descriptions, ranges,
    /// intervals, inputs and plausibility rules may change, enum values may be added.
    pub fn check_extension(&self, old: &Kind) -> Result<(), KindError> {
        let refuse = |item: String, reason: &str| {
            Err(KindError::NotAnExtension { kind: self.name.clone(), item, reason: reason.to_owned() })
        };
        if self.class != old.class {
            return refuse("class".to_owned(), "is another");
        }
        for was in &old.attributes {
            let item = format!("attribute `{}`", was.name);
            match self.attribute(was.number) {
                None => return refuse(item, "is missing or has another number"),
                Some(is) => {
                    if let Some(reason) = difference(was, is) {
                        return refuse(item, reason);
                    }
                }
            }
        }
        for was in &old.commands {
            let item = format!("command `{}`", was.name);
            let Some(is) = self.command(&was.name) else { return refuse(item, "is missing") };
            if was.arguments.len() != is.arguments.len() {
                return refuse(item, "has another number of arguments");
            }
            for (was, is) in was.arguments.iter().zip(&is.arguments) {
                if let Some(reason) = difference(was, is) {
                    return refuse(format!("{item}, argument `{}`", was.name), reason);
                }
            }
        }
        Ok(())
    }

    /// Whether the kind stays valid with this further attribute.
    pub fn has_capacity_for(&self, new: &Attribute) -> bool {
        self.attributes.len() < ITEMS_MAX
            && self.texts_bytes().saturating_add(new.bytes_max as usize) <= TEXTS_BYTES_MAX
            && self.attributes.iter().all(|attribute| attribute.number != new.number && attribute.name != new.name)
    }

    fn texts_bytes(&self) -> usize {
        self.attributes.iter().map(|attribute| attribute.bytes_max as usize).fold(0, usize::saturating_add)
    }

    /// Whether `name` is valid for a kind.
    pub fn is_name(name: &str) -> bool {
        (1..=NAME_BYTES_MAX).contains(&name.len())
            && name.starts_with(|first: char| first.is_ascii_lowercase())
            && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_')
    }

    /// The first item that breaks a rule, and the reason.
    fn find_fault(&self) -> Option<(String, String)> {
        let fault = |item: String, reason: &str| Some((item, reason.to_owned()));
        if !Self::is_name(&self.name) {
            return fault("name".into(), "must match [a-z][a-z0-9_]{0,62}");
        }
        if self.description.len() > DESCRIPTION_BYTES_MAX || self.source.len() > DESCRIPTION_BYTES_MAX {
            return fault("description or source".into(), "is above 1024 bytes");
        }
        if self.attributes.len() > ITEMS_MAX || self.commands.len() > ITEMS_MAX {
            return fault("attributes or commands".into(), "are more than 256");
        }
        let commands = self.commands.iter().map(|command| &command.title);
        if !is_title(&self.title) || !self.alarm_titles.values().chain(commands).all(is_title) {
            return fault("title".into(), TITLE_FAULT);
        }
        let mut names = BTreeSet::new();
        let mut numbers = BTreeSet::new();
        for attribute in &self.attributes {
            let item = || format!("attribute `{}`", attribute.name);
            if AttributeNumber::from_message(attribute.number.to_message()).is_none() {
                return fault(item(), "number must be 1 to 4095");
            }
            if !names.insert(&attribute.name) || !numbers.insert(attribute.number) {
                return fault(item(), "name or number is used twice");
            }
            if let Some(reason) = attribute.find_fault() {
                return fault(item(), reason);
            }
        }
        if self.texts_bytes() > TEXTS_BYTES_MAX {
            return fault("attributes".into(), "may have texts of at most 16384 bytes together");
        }
        self.commands_fault()
            .or_else(|| self.safe_state_fault())
            .or_else(|| self.closed_fault())
            .or_else(|| self.headline_fault())
            .or_else(|| self.alarms_fault())
            .or_else(|| self.interlocks_fault())
            .or_else(|| self.inputs_fault())
            .or_else(|| self.reasons_fault())
            .or_else(|| self.texts_fault())
            .or_else(|| self.baseline_fault())
            .or_else(|| self.plausibility_fault())
            .or_else(|| self.personal_fault())
            .or_else(|| self.publication_fault())
            .or_else(|| self.system_fault())
    }

    fn interlocks_fault(&self) -> Option<(String, String)> {
        if self.interlocks.len() > INTERLOCKS_MAX || self.interlocks.iter().any(|text| text.len() > TEXT_BYTES_MAX) {
            return Some((
                "interlocks".to_owned(),
                format!("are at most {INTERLOCKS_MAX}, of {TEXT_BYTES_MAX} bytes each"),
            ));
        }
        self.interlocks
            .iter()
            .find_map(|text| Some((format!("interlock `{text}`"), Interlock::parse(text, self).err()?)))
    }

    fn alarms_fault(&self) -> Option<(String, String)> {
        let mut names = BTreeSet::new();
        if self.alarms.len() > ALARMS_MAX || self.class == Class::Record && !self.alarms.is_empty() {
            return Some(("alarms".to_owned(), format!("are at most {ALARMS_MAX}, and records have none")));
        }
        self.alarms.iter().find_map(|text| {
            let fault = match AlarmRule::parse(text, self) {
                Ok(rule) if names.insert(rule.name.clone()) => return None,
                Ok(_) => "name is used twice".to_owned(),
                Err(fault) => fault,
            };
            Some((format!("alarm `{text}`"), fault))
        })
    }

    fn headline_fault(&self) -> Option<(String, String)> {
        let named = self.headline.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
        let is_number = |attribute: &Attribute| matches!(attribute.value_type, ValueType::Number | ValueType::Integer);
        let has_number = named.is_some_and(|(name, _)| self.attribute_named(name).is_some_and(is_number));
        let is_good = self.headline.is_empty() || has_number && self.headline.len() <= TEXT_BYTES_MAX;
        (!is_good).then(|| {
            let reason = "has at most 256 bytes, and the name of one of the kind's numbers in braces";
            ("headline".to_owned(), reason.to_owned())
        })
    }

    fn commands_fault(&self) -> Option<(String, String)> {
        let mut names = BTreeSet::new();
        for command in &self.commands {
            let reason = if !is_item_name(&command.name) {
                Some("name must match [A-Za-z][A-Za-z0-9_]{0,62}")
            } else if !names.insert(&command.name) {
                Some("name is used twice")
            } else {
                command.find_fault().or_else(|| self.sets_fault(command))
            };
            if let Some(reason) = reason {
                return Some((format!("command `{}`", command.name), reason.to_owned()));
            }
        }
        None
    }

    fn sets_fault(&self, command: &CommandKind) -> Option<&'static str> {
        command.sets.iter().find_map(|(argument, attribute)| {
            let argument = command.arguments.iter().find(|known| known.name == *argument);
            let attribute = self.attribute_named(attribute).filter(|attribute| attribute.writable);
            match argument.zip(attribute) {
                None => Some("sets an attribute that is not writable, or by an unknown argument"),
                Some((argument, attribute)) if argument.value_type != attribute.value_type => {
                    Some("sets an attribute of another type")
                }
                Some(_) => None,
            }
        })
    }

    fn closed_fault(&self) -> Option<(String, String)> {
        let has = |value| self.attribute_named(STATUS).is_some_and(|status| status.values.contains(value));
        let reason = match self.class {
            Class::Record if self.closed.is_empty() || !self.closed.iter().all(has) => {
                "a record needs at least one, and each must be a value of its `status`"
            }
            Class::Device | Class::Service if !self.closed.is_empty() || self.kept_days > 0 => "belongs to a record",
            Class::Record | Class::Device | Class::Service => return None,
        };
        Some(("closed".to_owned(), reason.to_owned()))
    }

    fn safe_state_fault(&self) -> Option<(String, String)> {
        self.safe_state.iter().find_map(|(name, value)| {
            let reason = match self.attribute_named(name).map(|attribute| attribute.check(value.as_ref())) {
                None => "is not an attribute of the kind".to_owned(),
                Some(Err(error)) => error.to_string(),
                Some(Ok(checked)) if !checked.is_in_range => "out of range".to_owned(),
                Some(Ok(_)) => return None,
            };
            Some((format!("safe state `{name}`"), reason))
        })
    }
}

impl CommandKind {
    fn find_fault(&self) -> Option<&'static str> {
        let mut names = BTreeSet::new();
        if self.arguments.len() > ARGUMENTS_MAX {
            return Some("has more than 16 arguments");
        }
        if self.hold_s > 0 && self.sets.is_empty() {
            return Some("sets nothing that it could hold");
        }
        self.arguments.iter().find_map(|argument| {
            if names.insert(&argument.name) { argument.find_fault() } else { Some("an argument's name is used twice") }
        })
    }
}

impl Attribute {
    fn normalize_units(&mut self) {
        if let Some(code) = unit_code(&self.unit) {
            self.unit = code.to_owned();
        }
        self.columns.iter_mut().for_each(Self::normalize_units);
    }

    pub(super) fn find_fault(&self) -> Option<&'static str> {
        let has_range = self.minimum.is_some() || self.maximum.is_some();
        let is_finite = [self.minimum, self.maximum].iter().flatten().all(|bound| bound.is_finite());
        let is_ordered = self.minimum.zip(self.maximum).is_none_or(|(minimum, maximum)| minimum <= maximum);
        let is_code = self.unit.len() <= 3 && self.unit.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let distinct: BTreeSet<_> = self.values.iter().collect();
        if !is_item_name(&self.name) {
            Some("name must match [A-Za-z][A-Za-z0-9_]{0,62}")
        } else if !is_code && !self.is_computed() {
            Some(UNIT_FAULT)
        } else if self.description.len() > DESCRIPTION_BYTES_MAX {
            Some("description is above 1024 bytes")
        } else if self.group.len() > NAME_BYTES_MAX || self.standard.len() > DESCRIPTION_BYTES_MAX {
            Some("group has at most 63 bytes, and standard at most 1024")
        } else if !is_translated(&self.description_in, DESCRIPTION_BYTES_MAX) {
            Some("description_in has at most 8 languages such as da, each with a text of at most 1024 bytes")
        } else if has_range && !matches!(self.value_type, ValueType::Number | ValueType::Integer) {
            Some("only numbers and integers have a range")
        } else if !(0.0..f64::MAX).contains(&self.tolerance)
            || self.tolerance > 0.0 && self.value_type != ValueType::Number
        {
            Some("tolerance must be at least 0, and belongs to a number")
        } else if !(0.0..f64::MAX).contains(&self.change_max)
            || self.change_max > 0.0 && !matches!(self.value_type, ValueType::Number | ValueType::Integer)
            || self.change_max.fract() > 0.0 && self.value_type == ValueType::Integer
        {
            Some("change_max must be at least 0, belongs to a number or integer, and is whole for an integer")
        } else if self.is_limited() && !self.writable {
            Some("only a writable attribute has change_interval_s or change_max")
        } else if self.weekly_profile && !matches!(self.value_type, ValueType::Number | ValueType::Integer) {
            Some("only numbers and integers have a weekly profile")
        } else if !is_finite || !is_ordered {
            Some("minimum and maximum must be numbers, and minimum must not be above maximum")
        } else if (self.value_type == ValueType::Enum) == self.values.is_empty() {
            Some("only an enum has values, and it needs at least one")
        } else if self.values.len() > ITEMS_MAX || distinct.len() != self.values.len() {
            Some("values must be at most 256 and differ")
        } else if self.values.iter().any(|value| value.is_empty() || value.len() > TEXT_BYTES_MAX) {
            Some("values must have 1 to 256 bytes")
        } else if self.bytes_max > 0 && !matches!(self.value_type, Text | List | Geometry) {
            Some("only texts, lists and geometries have a maximum length")
        } else {
            self.summary_fault().or_else(|| self.meaning_fault())
        }
    }
}

fn difference(was: &Attribute, is: &Attribute) -> Option<&'static str> {
    if was.name != is.name {
        Some("has another name")
    } else if was.value_type != is.value_type {
        Some("has another type")
    } else if was.unit != is.unit {
        Some("has another unit")
    } else if was.values.iter().any(|value| !is.values.contains(value)) {
        Some("lacks a value that it had")
    } else if was.writable && !is.writable {
        Some("is not writable any more")
    } else if was.property && !is.property {
        Some("is not a property any more")
    } else {
        None
    }
}

/// Names of attributes and commands come from standards, in upper or lower case.
pub(crate) fn is_item_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
