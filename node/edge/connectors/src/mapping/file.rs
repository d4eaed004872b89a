//! The keys of a mapping file; the manual describes them.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;

use super::Format;
use super::rule::Rule;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct File {
    pub(super) format: Option<Format>,
    pub(super) kind: Option<String>,
    pub(super) topic: Option<String>,
    pub(super) ignore: Option<Vec<String>>,
    pub(super) state_topic: Option<String>,
    pub(super) availability: Option<String>,
    pub(super) each: Option<Pointer>,
    pub(super) skip_unless: Option<Pointer>,
    pub(super) offline_unless: Option<Pointer>,
    pub(super) ttl: Option<Pointer>,
    pub(super) device: Option<FirstOf<Pointer>>,
    pub(super) dev_eui: Option<FirstOf<Pointer>>,
    pub(super) district: Option<FirstOf<Pointer>>,
    pub(super) title: Option<FirstOf<Pointer>>,
    pub(super) latitude: Option<FirstOf<Pointer>>,
    pub(super) longitude: Option<FirstOf<Pointer>>,
    pub(super) time: Option<FirstOf<Pointer>>,
    pub(super) server_time: Option<FirstOf<Pointer>>,
    pub(super) time_format: Option<String>,
    pub(super) time_zone: Option<String>,
    pub(super) fields: Option<Pointer>,
    pub(super) payload: Option<FirstOf<Pointer>>,
    pub(super) without_fields: Option<String>,
    pub(super) refusal_status: Option<u16>,
    pub(super) attributes: BTreeMap<String, FirstOf<Rule>>,
    pub(super) down: Down,
}

/// The `down` section, which describes messages to devices.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Down {
    pub(super) topic: Option<String>,
    pub(super) append_topic: Option<String>,
    pub(super) message: Option<Json>,
    pub(super) fields: Option<Pointer>,
    pub(super) repeat_after_s: Option<u32>,
    pub(super) rate_max: Option<f64>,
    pub(super) outage_max_s: Option<u32>,
    /// The message that returns a device to local control. `Some(None)` means that the file sets this key to `null`,
    /// which removes the built-in format's message.
    #[serde(deserialize_with = "stated")]
    pub(super) release: Option<Option<Release>>,
    pub(super) commands: BTreeMap<String, Json>,
}

/// The message that returns a device to its local control.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Release {
    pub(super) topic: Option<String>,
    pub(super) fields: Option<Pointer>,
    pub(super) message: Option<Json>,
    /// For each attribute, the value that returns it to the device's local control. It is sent as written, without
    /// conversion.
    pub(super) values: BTreeMap<String, Json>,
}

fn stated<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

impl File {
    pub(super) fn parse(text: &str) -> anyhow::Result<Self> {
        Ok(serde_saphyr::from_str(text)?)
    }

    /// Merges this file over the built-in `format`, which supplies the keys that this file omits.
    pub(super) fn over(self, format: Self) -> Self {
        let mut attributes = format.attributes;
        attributes.extend(self.attributes);
        // If the user changed the uplink topic, the devices would not receive the built-in format's downlink topic.
        // Adapt it, which is possible only if the two uplink topics differ just in their prefix.
        let down_topic = match (&self.topic, &format.topic) {
            (Some(own), Some(default)) => format.down.topic.as_ref().and_then(|down| moved(down, default, own)),
            _ => format.down.topic.clone(),
        };
        // If the user's mapping file reads the timestamp from another field than the built-in format does, it may be
        // the time of measurement, long before the message was sent. So do not check that timestamp against the network
        // server's time by default.
        let has_default_time = self.time.is_none() || self.time == format.time;
        let default_server_time = if has_default_time { format.server_time } else { None };
        Self {
            format: self.format,
            kind: self.kind.or(format.kind),
            topic: self.topic.or(format.topic),
            ignore: self.ignore.or(format.ignore),
            state_topic: self.state_topic.or(format.state_topic),
            availability: self.availability.or(format.availability),
            each: self.each.or(format.each),
            skip_unless: self.skip_unless.or(format.skip_unless),
            offline_unless: self.offline_unless.or(format.offline_unless),
            ttl: self.ttl.or(format.ttl),
            device: self.device.or(format.device),
            dev_eui: self.dev_eui.or(format.dev_eui),
            district: self.district.or(format.district),
            title: self.title.or(format.title),
            latitude: self.latitude.or(format.latitude),
            longitude: self.longitude.or(format.longitude),
            time: self.time.or(format.time),
            server_time: self.server_time.or(default_server_time),
            time_format: self.time_format.or(format.time_format),
            time_zone: self.time_zone.or(format.time_zone),
            fields: self.fields.or(format.fields),
            payload: self.payload.or(format.payload),
            without_fields: self.without_fields.or(format.without_fields),
            refusal_status: self.refusal_status.or(format.refusal_status),
            attributes,
            down: self.down.over(format.down, down_topic),
        }
    }
}

impl Down {
    /// Merges this section over that of `format`, which supplies the omitted keys. `moved_topic` is the format's
    /// downlink topic, adapted to the user's uplink topic.
    fn over(self, format: Self, moved_topic: Option<String>) -> Self {
        let mut message = format.message;
        if let Some(own) = self.message {
            merge(message.get_or_insert_default(), own);
        }
        let topic = self.topic.or(moved_topic);
        let follow = |other: Option<&str>| beside(other?, format.topic.as_deref()?, topic.as_deref()?);
        let default_release = format.release.flatten().and_then(|release| {
            let topic = Some(follow(release.topic.as_deref())?);
            Some(Release { topic, ..release })
        });
        let append_topic = self.append_topic.or_else(|| follow(format.append_topic.as_deref()));
        Self {
            topic,
            append_topic,
            message,
            fields: self.fields.or(format.fields),
            repeat_after_s: self.repeat_after_s.or(format.repeat_after_s),
            rate_max: self.rate_max.or(format.rate_max),
            outage_max_s: self.outage_max_s.or(format.outage_max_s),
            release: self.release.or(Some(default_release)),
            commands: self.commands,
        }
    }
}

/// Returns the user's topic `own` with its last level replaced by that of the built-in topic `other`, for example to
/// turn `a/set` into `a/release`. Returns `None` unless `own` and the built-in topic `default` have the same last
/// level.
fn beside(other: &str, default: &str, own: &str) -> Option<String> {
    let (before, last) = own.rsplit_once('/')?;
    let (_, other_last) = other.rsplit_once('/')?;
    (last == default.rsplit_once('/')?.1).then(|| format!("{before}/{other_last}"))
}

/// Adapts the built-in downlink topic `down` to the user's uplink topic `own`, by copying the levels before `{device}`
/// from `own`. Returns `None` if those levels contain a `+`, or if `own` differs from the built-in uplink topic
/// `default` after `{device}`.
fn moved(down: &str, default: &str, own: &str) -> Option<String> {
    let split = |topic: &str| {
        let topic = super::topic::without_share(topic).replace("{device#}", "{device}");
        topic.split_once("{device}").map(|(before, after)| (before.to_owned(), after.to_owned()))
    };
    let (before, after) = split(own)?;
    let is_alike = after == split(default)?.1 && !before.contains('+');
    is_alike.then_some(before + "{device}" + &split(down)?.1)
}

/// Merges `own` into `base`, recursing into objects and arrays. Any other value replaces the one in `base`.
pub(super) fn merge(base: &mut Json, own: Json) {
    match (base, own) {
        (Json::Object(base), Json::Object(own)) => {
            for (key, value) in own {
                merge(base.entry(key).or_insert(Json::Null), value);
            }
        }
        (Json::Array(base), Json::Array(own)) => {
            base.resize(base.len().max(own.len()), Json::Null);
            base.iter_mut().zip(own).for_each(|(base, own)| merge(base, own));
        }
        (base, own) => *base = own,
    }
}

/// A JSON pointer (RFC 6901).
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Pointer(pub(super) String);

impl TryFrom<String> for Pointer {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        if text.is_empty() || text.starts_with('/') {
            return Ok(Self(text));
        }
        let meant = text.trim_start_matches(['$', '.']).replace(['.', '['], "/").replace(']', "");
        Err(format!("`{text}` is not a JSON pointer: write `/{meant}`"))
    }
}

/// A single item or a list of alternatives. The first alternative that yields a value is used.
#[derive(Debug, PartialEq)]
pub(super) struct FirstOf<T>(pub(super) Vec<T>);

impl<'de, T: Deserialize<'de> + From<Pointer>> Deserialize<'de> for FirstOf<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Items(PhantomData))
    }
}

/// Deserializes one item or a list of items. An untagged enum would also work, but its errors would not name the wrong
/// key.
struct Items<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de> + From<Pointer>> Visitor<'de> for Items<T> {
    type Value = FirstOf<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON pointer such as /object/level")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(FirstOf(vec![Pointer::try_from(text.to_owned()).map_err(E::custom)?.into()]))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        Ok(FirstOf(vec![T::deserialize(MapAccessDeserializer::new(map))?]))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Self::Value, A::Error> {
        let items = Vec::<FirstOf<T>>::deserialize(SeqAccessDeserializer::new(list))?;
        Ok(FirstOf(items.into_iter().flat_map(|item| item.0).collect()))
    }
}
