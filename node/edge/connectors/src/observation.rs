//! The protocol-independent form of a device's message, and its conversion to the attribute values of a kind. Pure.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, Point, Value};
use kvarter_conventions::unit_symbol;
use kvarter_kit::{printable, unit};
use kvarter_records::fieldbus;
use kvarter_records::kinds::connector::text;
use serde_json::Value as Json;

use crate::promises::Promises;
use crate::values;

/// Maximum number of names that a refusal lists.
const NAMES_SHOWN: usize = 8;
/// Maximum length of a value or name from a message that a refusal quotes.
const QUOTE_BYTES: usize = 60;
/// Attributes that many kinds have. A value for one of them is no evidence that a new device is of a given kind, unless
/// it is the first attribute of that kind.
const COMMON_ATTRIBUTES: [&str; 4] = ["batteryLevel", "temperature", "voltage", OFFLINE];
/// Fields that identify the device, its position or the time. The connector does not warn if they are not stored.
const IDENTIFYING_FIELDS: [&str; 11] = [
    "id",
    "device",
    "time",
    "timestamp",
    "last_seen",
    "dateObserved",
    "location",
    "latitude",
    "longitude",
    "lat",
    "lon",
];
/// The boolean attribute that is true while the source cannot reach the device.
pub(crate) const OFFLINE: &str = "offline";
/// With a DevEUI appended, this names the part of an address that has the source's own id for that sensor. A binding
/// keeps its parts when the sensor is exchanged, and the DevEUI in the name keeps orders from going to the old one.
const SOURCE_ID_PART: &str = "id_of_";

/// Why a message, or a part of it, is not stored. A sentence for the connector's operator.
pub(crate) type Refusal = String;

/// A message from a source: the unit that is acknowledged and counted.
#[derive(Debug)]
pub(crate) struct Message {
    /// Where the message came from: its topic, URL path or entity id.
    pub(crate) origin: String,
    /// The size of the message as it was received.
    pub(crate) bytes: usize,
    /// The message's observations. If empty, the message is not meant for this connector and is not counted.
    pub(crate) observations: Vec<Result<Observation, Refusal>>,
}

/// What a message says of one device at one time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Observation {
    pub(crate) address: Address,
    /// The digits of the sender's DevEUI, if the source states it beside another id.
    pub(crate) dev_eui: Option<String>,
    /// The device's district, or `None` for the connector's district.
    pub(crate) district: Option<String>,
    /// The kind, title and location with which the device is registered if it is new.
    pub(crate) kind: Option<String>,
    pub(crate) title: Option<String>,
    pub(crate) location: Option<Point>,
    /// When the values were measured. If `None`, the time of arrival is used.
    pub(crate) time: Option<Timestamp>,
    /// The values. If several fields match one attribute, the first is used. Fields that match no attribute are
    /// ignored.
    pub(crate) fields: Vec<Field>,
    /// Whether the fields are the last known values of a sensor that has since failed.
    pub(crate) is_uncertain: bool,
    /// Whether the source says that the device is in service now, however old the values are.
    pub(crate) is_in_service: bool,
    /// Whether the source has one value for each time, so that another value for a stated time replaces the stored one.
    pub(crate) is_revisable: bool,
    pub(crate) dating: Dating,
    /// What the device's mapping promises. `None` if the observation is no result of a mapping's rules.
    pub(crate) promises: Option<Promises>,
}

/// How the time of an observation relates to the changes of its device's address.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Dating {
    #[default]
    Present,
    /// The device had the sender then, and has another one now. The values are sent as revisions, which the cluster
    /// accepts from before an exchange.
    EarlierSender,
    /// The device's present sender dates it before the last exchange, so it must not pass for the old sensor's.
    BeforeExchange,
}

/// How the source names a device.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Address {
    pub(crate) id: String,
    /// The other named parts of the device's topic, which are needed to send messages to it.
    pub(crate) parts: Vec<(String, String)>,
}

impl Address {
    /// Returns whether this address has the id and all parts of `other`, so that messages to both go to the same
    /// device.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.id == other.id && other.parts.iter().all(|part| self.parts.contains(part))
    }

    pub(crate) fn part(&self, name: &str) -> Option<&str> {
        self.parts.iter().find(|(part, _)| part == name).map(|(_, value)| value.as_str())
    }

    /// Returns one of the `levels` for which both addresses have a value, and not the same.
    pub(crate) fn differing_level<'l>(&self, other: &Self, levels: &'l [String]) -> Option<&'l String> {
        levels.iter().find(|level| self.part(level).zip(other.part(level)).is_some_and(|(own, other)| own != other))
    }

    /// Returns the id under which the source accepts messages for the device. See [`Observation::by_dev_eui`].
    pub(crate) fn source_id(&self) -> &str {
        let part = self.parts.iter().find(|(name, _)| name.strip_prefix(SOURCE_ID_PART) == Some(self.id.as_str()));
        part.map_or(self.id.as_str(), |(_, id)| id.as_str())
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Field {
    /// The field's name. It matches an attribute regardless of letter case, underscores and hyphens.
    pub(crate) name: String,
    /// The value, or why it was refused. `Null` means that the field has no value.
    pub(crate) value: Result<Json, Refusal>,
    /// The value's unit as a symbol or a UN/CEFACT code, if the source states one. The value is converted to the unit
    /// of its attribute.
    pub(crate) unit: Option<String>,
    /// How far a number may lie outside its attribute's range and still be clamped to the nearest bound.
    pub(crate) tolerance: f64,
    /// The time of this value, if it differs from the time of the observation.
    pub(crate) time: Option<Timestamp>,
    /// Whether the mapping has read this field for another one, or for a key such as `time`. If so, the connector does
    /// not warn that this field is not stored.
    pub(crate) is_converted: bool,
}

/// The fields of an observation as values of a kind.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Fitted<'k> {
    pub(crate) values: Vec<FittedValue<'k>>,
    /// Why fields were refused. If there are no `values`, there is at least one refusal.
    pub(crate) refusals: Vec<Refusal>,
}

#[derive(Debug, PartialEq)]
pub(crate) struct FittedValue<'k> {
    pub(crate) attribute: &'k Attribute,
    pub(crate) value: Value,
    /// When the value was measured. If `None`, the time of arrival is used.
    pub(crate) time: Option<Timestamp>,
}

impl Message {
    pub(crate) fn refused(origin: &str, refusal: Refusal) -> Self {
        Self { origin: origin.to_owned(), bytes: 0, observations: vec![Err(refusal)] }
    }
}

impl Field {
    pub(crate) fn new(name: &str, value: impl Into<Json>) -> Self {
        Self {
            name: name.to_owned(),
            value: Ok(value.into()),
            unit: None,
            tolerance: 0.0,
            time: None,
            is_converted: false,
        }
    }

    pub(crate) fn has_value(&self) -> bool {
        self.value != Ok(Json::Null)
    }

    fn value_for(&self, attribute: &Attribute) -> Result<Value, Refusal> {
        let value = self.in_unit_of(attribute)?;
        let Some(number) = value.number() else { return Ok(value) };
        let nearest =
            number.max(attribute.minimum.unwrap_or(f64::NEG_INFINITY)).min(attribute.maximum.unwrap_or(f64::INFINITY));
        let excess = (number - nearest).abs();
        match values::rounded(nearest) {
            Some(bound) if excess > 0.0 && excess <= self.tolerance => values::from_json(&bound, attribute),
            _ => Ok(value),
        }
    }

    fn in_unit_of(&self, attribute: &Attribute) -> Result<Value, Refusal> {
        let json = self.value.as_ref()?;
        let Some(stated) = self.unit.as_deref().filter(|_| !attribute.unit.is_empty()).map(unit_symbol) else {
            return values::from_json(json, attribute);
        };
        let expected = unit_symbol(&attribute.unit);
        let factor = unit::factor(stated, expected);
        let factor = factor.ok_or_else(|| format!("its unit {} cannot be converted to {expected}", quoted(stated)))?;
        let converted = values::number(json).and_then(|number| values::rounded(number * factor));
        values::from_json(converted.as_ref().unwrap_or(json), attribute)
    }
}

impl Observation {
    /// Returns this observation with its DevEUI as the sender's id. The source's own id becomes a part of the address.
    pub(crate) fn by_dev_eui(&self) -> Option<Self> {
        let id = self.dev_eui.clone()?;
        let mut parts = self.address.parts.clone();
        parts.push((format!("{SOURCE_ID_PART}{id}"), self.address.id.clone()));
        Some(Self { address: Address { id, parts }, dev_eui: None, ..self.clone() })
    }

    pub(crate) fn fit<'k>(&self, kind: &'k Kind) -> Fitted<'k> {
        let mut fitted = Fitted::default();
        for attribute in reported_by_devices(kind) {
            let is_for_it = |field: &&Field| is_same_name(&field.name, &attribute.name) && field.has_value();
            let Some(field) = self.fields.iter().find(is_for_it) else { continue };
            match field.value_for(attribute) {
                Ok(value) => fitted.values.push(FittedValue { attribute, value, time: field.time.or(self.time) }),
                Err(refusal) => fitted.refusals.push(format!("{}: {refusal}", attribute.name)),
            }
        }
        if fitted.values.is_empty() && fitted.refusals.is_empty() {
            let measured = reported_by_devices(kind).filter(|attribute| !attribute.property && !attribute.derived);
            fitted.refusals.push(text::without_values(
                &kind.name,
                listed(measured.map(|attribute| attribute.name.as_str())),
                listed(self.fields.iter().filter(|field| field.has_value()).map(|field| field.name.as_str())),
            ));
        }
        fitted
    }

    /// Checks that this observation is evidence that a new device is of `kind`: it must have a valid value for an
    /// attribute that is typical of the kind. The check is needed because devices of other kinds may publish on the
    /// same topics.
    pub(crate) fn confirm(&self, kind: &Kind) -> Result<(), Refusal> {
        let Fitted { values, refusals: mut doubts } = self.fit(kind);
        for FittedValue { attribute, value, .. } in values {
            match values::out_of_range(&value, attribute) {
                Some(warning) => doubts.push(warning),
                None if is_auxiliary(kind, attribute) => doubts.push(text::common_attribute(&attribute.name)),
                None => return Ok(()),
            }
        }
        Err(doubts.join("; "))
    }

    /// If this observation only reports availability, returns whether the device is offline.
    pub(crate) fn is_offline(&self) -> Option<bool> {
        let [Field { name, value: Ok(Json::Bool(is_offline)), .. }] = self.fields.as_slice() else { return None };
        (name == OFFLINE).then_some(*is_offline)
    }

    /// Returns the names of the fields that are lost because `kind` has no attribute for them, except for ids, times
    /// and positions.
    pub(crate) fn unstored_fields(&self, kind: &Kind) -> impl Iterator<Item = &str> {
        self.unused_fields(kind).filter(|name| !IDENTIFYING_FIELDS.contains(name))
    }

    /// Returns the attributes of `kind` for which the observation has fields, but only empty ones. That happens when
    /// the JSON pointer of a mapping rule matches nothing in the message.
    pub(crate) fn empty_fields<'k>(&self, kind: &'k Kind) -> impl Iterator<Item = &'k str> {
        reported_by_devices(kind).map(|attribute| attribute.name.as_str()).filter(|name| {
            let mut named = self.fields.iter().filter(|field| is_same_name(&field.name, name)).peekable();
            named.peek().is_some() && !named.any(Field::has_value)
        })
    }

    /// The fields that `kind` has no attribute for.
    pub(crate) fn unused_fields(&self, kind: &Kind) -> impl Iterator<Item = &str> {
        let fields = self.fields.iter().filter(|field| field.has_value() && !field.is_converted);
        let names = fields.map(|field| field.name.as_str());
        names.filter(|name| !reported_by_devices(kind).any(|attribute| is_same_name(name, &attribute.name)))
    }
}

/// Returns the attributes that a connector may report: those that no service derives, and the Modbus status attributes.
pub(crate) fn reported_by_devices(kind: &Kind) -> impl Iterator<Item = &Attribute> {
    kind.attributes.iter().filter(|attribute| !attribute.derived || fieldbus::is_attribute(&attribute.name))
}

/// Whether `attribute` is one that devices of many kinds report besides what they are there for, such as a battery level.
pub(crate) fn is_auxiliary(kind: &Kind, attribute: &Attribute) -> bool {
    COMMON_ATTRIBUTES.contains(&attribute.name.as_str()) && kind.attributes.first() != Some(attribute)
}

/// Compares names regardless of case, underscores, hyphens and spaces, so `filling_level` equals `fillingLevel`.
pub(crate) fn is_same_name(left: &str, right: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = u8> {
        name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b' ')).map(|byte| byte.to_ascii_lowercase())
    }
    left.len().abs_diff(right.len()) < 8 && letters(left).eq(letters(right))
}

/// Returns the hint ` (did you mean …?)` with the `known` name closest to `typed`, or an empty string if none is close.
pub(crate) fn similar<'a>(typed: &str, known: impl Iterator<Item = &'a str>) -> String {
    let typed = typed.to_lowercase();
    let scored = known.map(|name| (strsim::jaro_winkler(&typed, &name.to_lowercase()), name));
    let best = scored.filter(|(score, _)| *score > 0.85).max_by(|left, right| left.0.total_cmp(&right.0));
    best.map(|(_, name)| format!(" (did you mean `{name}`?)")).unwrap_or_default()
}

pub(crate) fn quoted(text: &str) -> String {
    format!("`{}`", shortened(text))
}

pub(crate) fn shortened(text: &str) -> String {
    printable(text, QUOTE_BYTES)
}

/// Lists names that come from a message, so each is made printable.
pub(crate) fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let list = kvarter_kit::listed(names.map(shortened), NAMES_SHOWN);
    if list.is_empty() { "none".to_owned() } else { list }
}
