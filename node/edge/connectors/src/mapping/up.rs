//! Converts a message from a device to observations.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::eui;
use kvarter_conventions::text::decode;
use kvarter_records::kinds::connector::text as refusals;
use serde_json::Value as Json;

use super::file::{FirstOf, Pointer};
use super::rule::Rule;
use super::{Mapping, TOPIC_DEVICE, read_time};
use crate::observation::{Address, Field, Message, OFFLINE, Observation, Refusal, listed};
use crate::values::{boolean, place, shown, text};

/// Maximum number of array elements in one message.
pub(crate) const MESSAGE_ELEMENTS_MAX: usize = 1_000;
const TOPIC_BYTES_MAX: usize = 512;
/// Maximum length of a device's id. Also limits a text that the elements of an array inherit from the enclosing
/// message.
const SHARED_BYTES_MAX: usize = 256;

/// How far the timestamp in a message may differ from the time at which the network server received it.
const TRANSIT: SignedDuration = SignedDuration::from_secs(10);

pub(crate) struct Converted {
    pub(crate) message: Message,
    /// A notice for the operator, if a wrong timestamp was replaced by the network server's time.
    pub(crate) wrong_clock: Option<String>,
}

/// The data that is common to all array elements of one incoming message, while the message is converted.
pub(super) struct Context<'a> {
    /// The named parts of the message's topic.
    pub(super) parts: Vec<(&'a str, &'a str)>,
    pub(super) now: Timestamp,
    /// A wrong timestamp that was found in the message and replaced.
    pub(super) wrong_time: Option<String>,
}

/// An element of a message's array, or the whole message.
#[derive(Clone, Copy)]
pub(super) struct Element<'a> {
    pub(super) own: &'a Json,
    /// The enclosing message, if this is an element of an array.
    pub(super) outer: Option<&'a Json>,
}

impl<'a> Element<'a> {
    /// An element's own `null` is no value, and hides the value of the enclosing message.
    fn at(self, pointer: &Pointer) -> Option<&'a Json> {
        let is_small = |json: &&Json| match json {
            Json::String(text) => text.len() <= SHARED_BYTES_MAX,
            _ => json.is_number() || json.is_boolean(),
        };
        let found = self.own.pointer(&pointer.0).or_else(|| self.outer?.pointer(&pointer.0).filter(is_small));
        found.filter(|json| !json.is_null())
    }

    fn first(self, pointers: Option<&FirstOf<Pointer>>) -> Option<&'a Json> {
        pointers?.0.iter().find_map(|pointer| self.at(pointer))
    }

    /// Extracts a field with the first rule that yields a value. Returns `None` if no rule's pointer is found in the
    /// message.
    fn field(self, name: &str, rules: &[Rule]) -> Option<Field> {
        let mut refused = None;
        for (index, rule) in rules.iter().enumerate() {
            let Some(found) = self.at(&rule.pointer) else { continue };
            let field = Field {
                value: rule.up(found),
                unit: rule.unit.clone(),
                tolerance: rule.tolerance,
                ..Field::new(name, Json::Null)
            };
            if field.value.is_ok() {
                return Some(field);
            }
            // If the value is not in this rule's lookup table and another rule follows, do not report an error, even if
            // that later rule finds nothing.
            if rule.values.is_empty() || index + 1 == rules.len() {
                refused = Some(field);
            }
        }
        refused
    }
}

impl Mapping {
    /// Returns whether `word`, a topic level or an event name, marks a message that has no readings.
    pub(crate) fn ignores(&self, word: &str) -> bool {
        // Also ignore the topic on which the connector returns devices to local control (the release topic), because
        // the subscription may match the connector's own messages.
        let release_topic = self.own_release().and_then(|release| release.topic.as_deref());
        self.file.ignore.iter().flatten().any(|ignored| ignored == word)
            || release_topic.is_some_and(|topic| topic.rsplit('/').next() == Some(word))
    }

    pub(crate) fn ignores_topic(&self, topic: &str) -> bool {
        let device_topic = self.availability_of(topic).unwrap_or(topic);
        self.state_topic() == Some(topic) || self.topic.open_levels(device_topic).any(|level| self.ignores(level))
    }

    /// If `topic` is the availability topic of a device, returns that device's data topic.
    pub(crate) fn availability_of<'t>(&self, topic: &'t str) -> Option<&'t str> {
        let (device_topic, last) = topic.rsplit_once('/')?;
        let is_availability = self.file.availability.as_deref() == Some(last) && !self.changes("device");
        (is_availability && self.topic.parts(device_topic).is_some()).then_some(device_topic)
    }

    /// Parses a status message of the system that relays the devices' messages, such as Zigbee2MQTT. Returns whether
    /// that system is online, or `None` if this is not such a status message.
    pub(crate) fn source_state(&self, topic: &str, payload: &[u8]) -> Option<bool> {
        if self.state_topic() == Some(topic) { is_online(payload) } else { None }
    }

    /// Converts a message from a device to observations. If the topic does not match the pattern, the payload must
    /// contain the device's id.
    pub(crate) fn convert(&self, topic: &str, payload: &[u8], now: Timestamp) -> Converted {
        let availability_of = self.availability_of(topic);
        let parts = self.topic.parts(availability_of.unwrap_or(topic)).unwrap_or_default();
        let mut ctx = Context { parts, now, wrong_time: None };
        let observations = if self.ignores_topic(topic) || payload.is_empty() {
            Vec::new()
        } else if topic.len() > TOPIC_BYTES_MAX {
            vec![Err(format!("its topic or path has {} bytes, and the limit is {TOPIC_BYTES_MAX}", topic.len()))]
        } else if availability_of.is_some() {
            vec![self.observe_availability(payload, &ctx)]
        } else {
            self.observe_all(payload, &mut ctx).unwrap_or_else(|refusal| vec![Err(refusal)])
        };
        let notice = |time| format!("{topic} has the time {time}, so its values got the time of the network server");
        let message = Message { origin: topic.to_owned(), bytes: payload.len(), observations };
        Converted { message, wrong_clock: ctx.wrong_time.map(notice) }
    }

    fn observe_availability(&self, payload: &[u8], ctx: &Context<'_>) -> Result<Observation, Refusal> {
        let is_online = is_online(payload).ok_or("it says neither `online` nor `offline`")?;
        let device = self.device(Element { own: &Json::Null, outer: None }, ctx)?;
        Ok(Observation { fields: vec![Field::new(OFFLINE, !is_online)], ..device })
    }

    fn observe_all(&self, payload: &[u8], ctx: &mut Context<'_>) -> Result<Vec<Result<Observation, Refusal>>, Refusal> {
        let message = self.parse(payload)?;
        let elements = self.elements(&message)?;
        if elements.len() > MESSAGE_ELEMENTS_MAX {
            return Err(format!("it has {} elements, and the limit is {MESSAGE_ELEMENTS_MAX}", elements.len()));
        }
        let outer = self.file.each.is_some().then_some(&message);
        Ok(elements.iter().filter_map(|own| self.observe(Element { own, outer }, ctx).transpose()).collect())
    }

    pub(super) fn elements<'j>(&self, message: &'j Json) -> Result<&'j [Json], Refusal> {
        let Some(each) = &self.file.each else {
            return Ok(message.as_array().map_or(std::slice::from_ref(message), Vec::as_slice));
        };
        let array = message.pointer(&each.0).and_then(Json::as_array);
        array.map(Vec::as_slice).ok_or_else(|| format!("it has no array at `{}`", each.0))
    }

    fn parse(&self, payload: &[u8]) -> Result<Json, Refusal> {
        let text = decode(payload).map_err(|_malformed| refusals::BINARY.to_owned())?;
        serde_json::from_str(&text).or_else(|error| {
            let takes_all = self.file.attributes.values().flat_map(|rules| &rules.0).any(|it| it.pointer.0.is_empty());
            if takes_all { Ok(text.trim().into()) } else { Err(refusals::not_json(error)) }
        })
    }

    /// Converts one element of a message. Returns `None` if `skip_unless` says so, and for an event without a payload,
    /// such as a LoRaWAN join.
    pub(super) fn observe(&self, element: Element<'_>, ctx: &mut Context<'_>) -> Result<Option<Observation>, Refusal> {
        let stated = |key: &Option<Pointer>| key.as_ref().and_then(|it| boolean(element.at(it)?));
        let is_in_service = stated(&self.file.offline_unless);
        if is_in_service == Some(false) {
            return Ok(Some(Observation { fields: vec![Field::new(OFFLINE, true)], ..self.device(element, ctx)? }));
        }
        if stated(&self.file.skip_unless) == Some(false) {
            return Ok(None);
        }
        let device = Observation { is_in_service: is_in_service.is_some(), ..self.device(element, ctx)? };
        let fields = self.fields(element);
        let has_values = fields.as_ref().is_ok_and(|fields| fields.iter().any(Field::has_value));
        let is_nothing = |payload: &Json| *payload == 0 || *payload == "";
        let pointers = self.file.payload.as_ref();
        if !has_values && pointers.is_some() && element.first(pointers).is_none_or(is_nothing) {
            return Ok(None);
        }
        let promises = Some(Arc::clone(&self.promises));
        Ok(Some(Observation { time: self.time(element, ctx)?, fields: fields?, promises, ..device }))
    }

    /// Returns an observation that identifies the device but has no values yet. If the mapping file reads the device's
    /// id or district from the payload, that overrides the one in the topic.
    pub(super) fn device(&self, element: Element<'_>, ctx: &Context<'_>) -> Result<Observation, Refusal> {
        let file = &self.file;
        let part = |name| ctx.parts.iter().find(|(part, _)| *part == name).map(|(_, value)| (*value).to_owned());
        let text_at = |pointers: &Option<FirstOf<Pointer>>| text(element.first(pointers.as_ref())?);
        let others = ctx.parts.iter().filter(|(name, _)| *name != "device");
        let mut others: Vec<_> = others.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let mut in_topic = part("device");
        if self.changes("device") {
            others.extend(in_topic.take().map(|level| (TOPIC_DEVICE.to_owned(), level)));
        }
        let id = in_topic.or_else(|| text_at(&file.device)).ok_or_else(|| self.lacks_device())?;
        if id.len() > SHARED_BYTES_MAX {
            return Err(format!("its device's id has {} bytes, and the limit is {SHARED_BYTES_MAX}", id.len()));
        }
        // With the user's own ids, one LoRaWAN device may report for several twins.
        let dev_eui = if self.changes("device") { None } else { text_at(&file.dev_eui).as_deref().and_then(eui) };
        let dev_eui = dev_eui.filter(|digits| eui(&id).as_ref() != Some(digits));
        let degrees = element.first(file.latitude.as_ref()).zip(element.first(file.longitude.as_ref()));
        Ok(Observation {
            address: Address { id, parts: others },
            dev_eui,
            district: text_at(&file.district).or_else(|| part("district")),
            kind: part("kind").or_else(|| file.kind.clone()),
            title: text_at(&file.title),
            location: degrees.and_then(|(latitude, longitude)| place(latitude, longitude)),
            ..Observation::default()
        })
    }

    /// Returns the time of a message. This is normally the message's own timestamp. If that is more than `TRANSIT` away
    /// from both the LoRaWAN network server's timestamp and the current time, the network server's timestamp is used.
    fn time(&self, element: Element<'_>, ctx: &mut Context<'_>) -> Result<Option<Timestamp>, Refusal> {
        let of_server = element.first(self.file.server_time.as_ref()).and_then(read_time);
        let Some(written) = element.first(self.file.time.as_ref()) else { return Ok(of_server) };
        let stated = self.times.read(written, ctx.now);
        let Some(of_server) = of_server else { return stated.map(Some) };
        let agrees = |time: &Timestamp| [of_server, ctx.now].iter().any(|it| it.duration_since(*time).abs() <= TRANSIT);
        let stated = stated.ok().filter(agrees);
        if stated.is_none() {
            ctx.wrong_time = Some(shown(written));
        }
        Ok(stated.or(Some(of_server)))
    }

    fn fields(&self, element: Element<'_>) -> Result<Vec<Field>, Refusal> {
        let mut fields = Vec::new();
        for (name, rules) in &self.file.attributes {
            fields.extend(element.field(name, &rules.0));
        }
        if let Some(pointer) = &self.file.fields {
            match element.own.pointer(&pointer.0).and_then(Json::as_object) {
                Some(object) => {
                    let others =
                        object.iter().filter(|(name, _)| !self.has_rule_for(pointer, name, self.own_attributes.iter()));
                    fields.extend(others.map(|(name, value)| {
                        let is_converted = self.has_rule_for(pointer, name, self.file.attributes.keys())
                            || self.has_key_for(pointer, name);
                        Field { is_converted, ..Field::new(name, value.clone()) }
                    }));
                }
                None if fields.is_empty() => return Err(self.lacks_fields(pointer)),
                None => {}
            }
        }
        // Add an empty field for each rule that found nothing, so that `--try` can list those rules.
        for name in &self.own_attributes {
            if !fields.iter().any(|field| field.name == *name) {
                fields.push(Field::new(name, Json::Null));
            }
        }
        Ok(fields)
    }

    /// Whether a rule for one of `attributes` reads the field `name` of the object at `object`.
    fn has_rule_for<'a>(&self, object: &Pointer, name: &str, attributes: impl Iterator<Item = &'a String>) -> bool {
        let mut rules = attributes.flat_map(|attribute| &self.file.attributes[attribute].0);
        rules.any(|rule| rule.pointer.0.rsplit_once('/') == Some((&object.0, name)))
    }

    /// Whether a key such as `device` or `time` reads the field `name` of the object at `object`.
    fn has_key_for(&self, object: &Pointer, name: &str) -> bool {
        let file = &self.file;
        let keys = [
            &file.device,
            &file.dev_eui,
            &file.district,
            &file.title,
            &file.latitude,
            &file.longitude,
            &file.time,
            &file.server_time,
        ];
        let conditions = file.skip_unless.iter().chain(&file.offline_unless);
        let mut pointers = keys.into_iter().flatten().flat_map(|key| &key.0).chain(conditions);
        pointers.any(|pointer| pointer.0.rsplit_once('/') == Some((object.0.as_str(), name)))
    }

    fn lacks_fields(&self, pointer: &Pointer) -> Refusal {
        let lack = match pointer.0.strip_prefix('/') {
            Some(object) => refusals::without_field(object),
            None => refusals::NO_OBJECT.to_owned(),
        };
        let cause = self.file.without_fields.iter().map(|cause| format!(": {cause}"));
        lack + &cause.collect::<String>()
    }

    fn lacks_device(&self) -> Refusal {
        let topic = self.file.topic.as_deref().unwrap_or_default();
        let Some(pointers) = &self.file.device else {
            return refusals::without_topic(topic);
        };
        let pointers = listed(pointers.0.iter().map(|pointer| pointer.0.as_str()));
        if self.changes("device") {
            return refusals::without_device(pointers);
        }
        refusals::other_format(pointers, topic)
    }
}

/// Parses whether a status message of a source or a device means online or offline.
fn is_online(payload: &[u8]) -> Option<bool> {
    let state = String::from_utf8_lossy(payload).to_lowercase();
    if let Ok(Json::Object(members)) = serde_json::from_str(&state)
        && let Some(is_online) = members.get("online").and_then(boolean)
    {
        return Some(is_online);
    }
    if state.contains("offline") {
        return Some(false);
    }
    state.contains("online").then_some(true).or_else(|| boolean(&state.into()))
}
