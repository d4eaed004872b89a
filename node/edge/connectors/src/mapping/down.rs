//! Builds the messages that are sent to a device: desired values, commands, and releases, which return the device to
//! its local control.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{Kind, Value};
use kvarter_kit::value_to_json as to_json;
use serde_json::{Map, Value as Json};

use super::file::{Pointer, Release, merge};
use super::{Mapping, TOPIC_DEVICE};
use crate::observation::{Address, Refusal, quoted};
use crate::values::{shown, text};

/// The default of `down.repeat_after_s`.
const REPEAT_AFTER_DEFAULT: Duration = Duration::from_secs(30);

/// The template placeholders for the time at which a desired value expires.
pub(super) const END_NAMES: [&str; 3] = ["until", "until_s", "for_s"];

#[derive(Debug, PartialEq)]
pub(crate) struct Downlink {
    pub(crate) topic: String,
    pub(crate) message: Json,
}

/// The settings of a mapping that decide when messages are sent to a device.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DownRules {
    /// Minimum time before the same desired values are sent again.
    pub(crate) repeat_after: Duration,
    /// Whether messages include the time at which the desired value expires.
    pub(crate) states_end: bool,
    /// Whether a new message replaces the messages that are queued for the device at the network server.
    pub(crate) replaces: bool,
}

/// The times of a message to a device, and how the message is queued.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    pub(crate) now: Timestamp,
    /// When the message expires, or `None` if it never does.
    pub(crate) deadline: Option<Timestamp>,
    /// When the desired value expires, or `None` if it has no end.
    pub(crate) until: Option<Timestamp>,
    /// Whether the message must be appended to the device's queue, instead of replacing the queued messages.
    pub(crate) appends: bool,
}

/// The values of a template's placeholders. `Null` means that this message has no such value, and strings that use the
/// placeholder are omitted.
pub(super) type Variables = BTreeMap<String, Json>;

impl Mapping {
    pub(crate) fn down_rules(&self) -> DownRules {
        let down = &self.file.down;
        let mut names = down.message.iter().flat_map(names_in);
        DownRules {
            repeat_after: down.repeat_after_s.map_or(REPEAT_AFTER_DEFAULT, seconds),
            states_end: names.any(|name| END_NAMES.contains(&name)),
            replaces: down.append_topic.is_some(),
        }
    }

    /// Returns the named levels of the incoming topic, besides `{device}`, that messages to a device contain.
    pub(crate) fn levels(&self) -> Vec<String> {
        let down = &self.file.down;
        let release = self.own_release();
        let topics = [down.topic.as_ref(), down.append_topic.as_ref(), release.and_then(|it| it.topic.as_ref())];
        let topics: Vec<Json> = topics.into_iter().flatten().map(|topic| topic.as_str().into()).collect();
        let messages = down.message.iter().chain(release.and_then(|it| it.message.as_ref()));
        let names: BTreeSet<_> =
            topics.iter().chain(messages).chain(down.commands.values()).flat_map(names_in).collect();
        names.into_iter().filter(|name| *name != "device" && self.topic.has_part(name)).map(str::to_owned).collect()
    }

    /// Returns the minimum time between two messages to devices.
    pub(crate) fn down_pause(&self) -> Duration {
        self.file.down.rate_max.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(rate.recip()))
    }

    /// Returns how long the cluster may be unreachable before the connector itself ends a desired value that a person
    /// has set without an expiry time.
    pub(crate) fn outage_max(&self) -> Option<Duration> {
        self.file.down.outage_max_s.map(seconds)
    }

    pub(super) fn own_release(&self) -> Option<&Release> {
        self.file.down.release.as_ref()?.as_ref()
    }

    /// Returns whether the mapping can end a desired value at the device, either with a release message or by sending
    /// the next value, such as a safe state.
    pub(crate) fn can_hand_back(&self) -> bool {
        self.has_release() || self.file.down.topic.is_some()
    }

    pub(crate) fn has_release(&self) -> bool {
        self.own_release().is_some_and(|release| release.topic.is_some() || self.file.down.topic.is_some())
    }

    pub(crate) fn can_release(&self, attribute: &str) -> bool {
        let covers = |release: &Release| {
            release.message.is_some() || release.values.is_empty() || release.values.contains_key(attribute)
        };
        self.has_release() && self.own_release().is_some_and(covers)
    }

    pub(crate) fn release<'v>(
        &self,
        address: &Address,
        attributes: impl Iterator<Item = &'v str>,
        timing: Timing,
    ) -> Result<Downlink, Refusal> {
        self.release_sparing(address, attributes, |_| false, timing)?.ok_or_else(|| "its release is empty".to_owned())
    }

    /// Builds a release that writes no value into the attributes that are spared. Returns `None` if nothing is left.
    pub(crate) fn release_sparing<'v>(
        &self,
        address: &Address,
        attributes: impl Iterator<Item = &'v str>,
        is_spared: impl Fn(&str) -> bool,
        timing: Timing,
    ) -> Result<Option<Downlink>, Refusal> {
        let release = self.own_release().ok_or("the connector's mapping has no `down.release`")?;
        let mut variables = self.variables(address, timing);
        let fields = self.release_fields(release, attributes, is_spared, &mut variables)?;
        if fields.is_null() && release.message.is_none() {
            return Ok(None);
        }
        let down = &self.file.down;
        let place = release.fields.as_ref().or(down.fields.as_ref());
        self.downlink(release.topic.as_ref().or(down.topic.as_ref()), place, fields, &variables).map(Some)
    }

    pub(super) fn release_fields<'v>(
        &self,
        release: &Release,
        attributes: impl Iterator<Item = &'v str>,
        is_spared: impl Fn(&str) -> bool,
        variables: &mut Variables,
    ) -> Result<Json, Refusal> {
        let places: Vec<_> = attributes.map(|attribute| (attribute, self.release_pointer(attribute))).collect();
        let names: Json = places.iter().map(|(_, pointer)| pointer.trim_start_matches('/')).collect();
        variables.insert("attributes".to_owned(), names.clone());
        let mut fields = match &release.message {
            Some(template) => fill(template, variables)?.unwrap_or_default(),
            None if release.values.is_empty() => nested("/attributes", names),
            None => Json::Null,
        };
        for (attribute, pointer) in places.iter().filter(|(attribute, _)| !is_spared(attribute)) {
            if let Some(value) = release.values.get(*attribute) {
                merge(&mut fields, nested(pointer, value.clone()));
            }
        }
        Ok(fields)
    }

    /// Returns the JSON pointer of `attribute` in a release, the message that returns a device to local control. The
    /// pointer comes from the attribute's last mapping rule, because earlier rules handle special values.
    pub(super) fn release_pointer(&self, attribute: &str) -> String {
        let rule = self.file.attributes.get(attribute).and_then(|rules| rules.0.last());
        rule.map_or_else(|| format!("/{attribute}"), |rule| rule.down_pointer().to_owned())
    }

    pub(crate) fn desired<'v>(
        &self,
        address: &Address,
        values: impl Iterator<Item = (&'v str, &'v Value)>,
        timing: Timing,
    ) -> Result<Downlink, Refusal> {
        self.order(self.desired_fields(values)?, &self.variables(address, timing), timing)
    }

    pub(super) fn desired_fields<'v>(
        &self,
        values: impl Iterator<Item = (&'v str, &'v Value)>,
    ) -> Result<Json, Refusal> {
        let mut fields = Json::Object(Map::new());
        for (attribute, value) in values {
            let desired = to_json(value);
            let (pointer, value) = match self.file.attributes.get(attribute) {
                None => (format!("/{attribute}"), desired),
                Some(rules) => {
                    let found =
                        rules.0.iter().find_map(|rule| Some((rule.down_pointer().to_owned(), rule.down(&desired)?)));
                    found.ok_or_else(|| format!("the mapping has no value for {attribute} = {}", shown(&desired)))?
                }
            };
            merge(&mut fields, nested(&pointer, value));
        }
        Ok(fields)
    }

    /// Builds the message for a command. If the mapping has no template for the command, it is sent as the attributes
    /// that it sets.
    pub(crate) fn command(
        &self,
        address: &Address,
        kind: &Kind,
        action: &str,
        arguments: &BTreeMap<String, Value>,
        timing: Timing,
    ) -> Result<Downlink, Refusal> {
        if let Some(template) = self.file.down.commands.get(action) {
            let mut variables = self.variables(address, timing);
            variables.extend(arguments.iter().map(|(name, value)| (name.clone(), to_json(value))));
            return self.order(fill(template, &variables)?.unwrap_or_default(), &variables, timing);
        }
        let sets = kind.commands.iter().find(|command| command.name == action).map(|command| &command.sets);
        let set_by = |(name, value)| Some((sets?.get::<String>(name)?.as_str(), value));
        let values: Option<Vec<_>> = arguments.iter().map(set_by).collect();
        match values.filter(|values| !values.is_empty()) {
            Some(values) => self.desired(address, values.into_iter(), timing),
            None => Err(format!("the connector's mapping has no `down.commands.{action}`")),
        }
    }

    /// Returns the topic and the message of an order without any values. Two devices with the same one get each other's orders.
    pub(crate) fn envelope(&self, address: &Address) -> Option<Downlink> {
        let timing = Timing { now: Timestamp::UNIX_EPOCH, deadline: None, until: None, appends: false };
        self.desired(address, std::iter::empty(), timing).ok()
    }

    fn order(&self, fields: Json, variables: &Variables, timing: Timing) -> Result<Downlink, Refusal> {
        let down = &self.file.down;
        let append_topic = if timing.appends { down.append_topic.as_ref() } else { None };
        self.downlink(append_topic.or(down.topic.as_ref()), down.fields.as_ref(), fields, variables)
    }

    fn downlink(
        &self,
        topic: Option<&String>,
        place: Option<&Pointer>,
        fields: Json,
        variables: &Variables,
    ) -> Result<Downlink, Refusal> {
        let topic = topic.ok_or("the connector's mapping has no `down.topic`")?;
        assemble(topic, self.file.down.message.as_ref(), place.map_or("", |pointer| &pointer.0), fields, variables)
    }

    pub(super) fn variables(&self, address: &Address, Timing { now, deadline, until, .. }: Timing) -> Variables {
        let mut variables = Variables::from([("id".to_owned(), address.id.as_str().into())]);
        variables.extend(address.parts.iter().map(|(name, value)| (name.clone(), value.as_str().into())));
        let is_in_topic = self.changes("device") && self.topic.has_part("device");
        // Twins that were registered before the `topic_device` label existed lack it. Their id is the `{device}` level
        // of the topic.
        let level = variables.get(TOPIC_DEVICE).filter(|_| is_in_topic).cloned();
        variables.insert("device".to_owned(), level.unwrap_or_else(|| address.source_id().into()));
        let written = |time: Option<Timestamp>| Json::from(time.map(|time| format!("{time:.0}")));
        // Round the remaining time up, because many devices read 0 as "no end".
        let left_s = until.map(|until| (until.duration_since(now).as_millis() + 999) / 1_000);
        let times = [
            ("deadline", written(deadline)),
            ("until", written(until)),
            ("until_s", until.map(Timestamp::as_second).into()),
            ("for_s", left_s.and_then(|left_s| i64::try_from(left_s.max(1)).ok()).into()),
        ];
        variables.extend(times.map(|(name, value)| (name.to_owned(), value)));
        variables
    }
}

/// Fills in a topic and a message `template`, and inserts `fields` at the JSON `pointer`.
pub(super) fn assemble(
    topic: &str,
    template: Option<&Json>,
    pointer: &str,
    fields: Json,
    variables: &Variables,
) -> Result<Downlink, Refusal> {
    let topic = fill_text(topic, variables)?;
    if topic.contains(['+', '#', '\0']) || topic.len() > usize::from(u16::MAX) {
        return Err(format!("{} is no topic that one can publish to", quoted(&topic)));
    }
    let mut message = fill(template.unwrap_or(&Json::Null), variables)?.unwrap_or_default();
    match message.pointer_mut(pointer) {
        Some(place) => merge(place, fields),
        None => merge(&mut message, nested(pointer, fields)),
    }
    Ok(Downlink { topic, message })
}

fn seconds(seconds: u32) -> Duration {
    Duration::from_secs(seconds.into())
}

/// Builds nested objects that contain `value` at `pointer`.
fn nested(pointer: &str, value: Json) -> Json {
    let keys = pointer.split('/').skip(1).map(|key| key.replace("~1", "/").replace("~0", "~"));
    let keys: Vec<_> = keys.collect();
    keys.into_iter().rev().fold(value, |inner, key| Json::Object(Map::from_iter([(key, inner)])))
}

/// Replaces the placeholders, such as `{device}`, in all strings of the JSON `template`. A string that is only a
/// placeholder takes the JSON type of its value. Returns `None` if `template` is a string with a placeholder whose
/// value is null: such a string is omitted from the message.
pub(super) fn fill(template: &Json, variables: &Variables) -> Result<Option<Json>, Refusal> {
    let lacks_value = |name: &&str| variables.get(*name).is_some_and(Json::is_null);
    let filled = match template {
        Json::String(_) if names_in(template).iter().any(lacks_value) => return Ok(None),
        Json::String(text) => match text.strip_prefix('{').and_then(|name| variables.get(name.strip_suffix('}')?)) {
            Some(value) => value.clone(),
            None => fill_text(text, variables)?.into(),
        },
        Json::Array(items) => {
            let items = items.iter().map(|item| fill(item, variables).map(Option::unwrap_or_default));
            items.collect::<Result<Json, Refusal>>()?
        }
        Json::Object(members) => {
            let mut filled = Map::new();
            for (key, value) in members {
                filled.extend(fill(value, variables)?.map(|value| (key.clone(), value)));
            }
            Json::Object(filled)
        }
        _ => template.clone(),
    };
    Ok(Some(filled))
}

fn fill_text(template: &str, variables: &Variables) -> Result<String, Refusal> {
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, name, after)) = next_name(rest) {
        let unknown = || {
            format!(
                "{{{name}}} is not known before the device has sent a message, or is bound with `--level {name}=VALUE`"
            )
        };
        let value = variables.get(name).ok_or_else(unknown)?;
        filled += before;
        match value {
            Json::Array(items) => filled += &items.iter().filter_map(text).collect::<Vec<_>>().join(","),
            _ => filled += &text(value).ok_or_else(unknown)?,
        }
        rest = after;
    }
    Ok(filled + rest)
}

/// Splits `text` into the text before its first placeholder, the placeholder's name, and the text after it.
fn next_name(text: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = text.split_once('{')?;
    let (name, after) = rest.split_once('}')?;
    Some((before, name, after))
}

/// Returns the names of the placeholders in all strings of `template`.
pub(super) fn names_in(template: &Json) -> Vec<&str> {
    match template {
        Json::String(text) => {
            let found = std::iter::successors(next_name(text), |(_, _, after)| next_name(after));
            found.map(|(_, name, _)| name).collect()
        }
        Json::Array(items) => items.iter().flat_map(names_in).collect(),
        Json::Object(members) => members.values().flat_map(names_in).collect(),
        _ => Vec::new(),
    }
}
