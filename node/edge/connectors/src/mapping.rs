//! A mapping defines how incoming JSON messages become readings of devices, and how commands and desired values become
//! outgoing messages. Pure.
//!
//! A format is a built-in mapping file, and a user's file overrides parts of one. `file.rs` defines the keys,
//! `check.rs` validates them against the kinds, `idle.rs` finds keys that have no effect, and `origin.rs` finds the
//! line of a wrong key. `up.rs` converts messages from devices, `answer.rs` converts the answers of web APIs, and
//! `down.rs` builds messages to devices.

mod answer;
mod check;
mod down;
mod file;
mod idle;
mod origin;
mod retraction;
mod rule;
#[cfg(test)]
mod tests;
mod time;
mod topic;
mod up;
mod words;

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::ValueEnum as _;
use jiff::Timestamp;
use kvarter_kit::text_file;
use serde::Deserialize;
use serde::de::IgnoredAny;

pub(crate) use self::answer::Untimed;
pub(crate) use self::down::{DownRules, Downlink, Timing};
use self::file::File;
pub(crate) use self::idle::Transport;
pub(crate) use self::origin::Origin;
pub(crate) use self::retraction::Retraction;
use self::time::TimeReader;
pub(crate) use self::time::read_time;
use self::topic::TopicPattern;
pub(crate) use self::up::{Converted, MESSAGE_ELEMENTS_MAX};
use crate::connector::Description;
use crate::key_error::{at_key, require};
use crate::observation::Message;
use crate::promises::{Promise, Promises, Supply};

/// A mapping may take a device's id from the payload instead of from the topic. The topic's `{device}` level is then
/// kept under this name, in the device's address and as a label, because messages to the device still need it.
pub(crate) const TOPIC_DEVICE: &str = "topic_device";

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Format {
    /// Uplinks of the LoRaWAN network server ChirpStack 4
    Chirpstack,
    /// Uplinks of The Things Stack and The Things Network
    #[value(alias = "ttn", alias = "tts")]
    ThingsStack,
    /// States of Zigbee devices from Zigbee2MQTT
    Zigbee2mqtt,
    /// JSON objects whose fields are named like attributes
    Json,
    /// Stations of shared bicycles and scooters in GBFS 2 and 3
    Gbfs,
}

impl Format {
    /// Returns the YAML of this built-in format, as a mapping file that a user can start from. Unedited, it behaves
    /// like the format itself.
    pub(crate) fn file(self) -> String {
        format!("format: {}\n{}", self.name(), self.source())
    }

    fn source(self) -> &'static str {
        match self {
            Self::Chirpstack => include_str!("../formats/chirpstack.yaml"),
            Self::ThingsStack => include_str!("../formats/things-stack.yaml"),
            Self::Zigbee2mqtt => include_str!("../formats/zigbee2mqtt.yaml"),
            Self::Json => include_str!("../formats/json.yaml"),
            Self::Gbfs => include_str!("../formats/gbfs.yaml"),
        }
    }

    fn name(self) -> String {
        self.to_possible_value().expect("no format is hidden").get_name().to_owned()
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct MappingArguments {
    /// Form of the messages. Default: that of the mapping file, or else json
    #[arg(long, value_enum, ignore_case = true)]
    format: Option<Format>,
    /// YAML that changes the format: other fields, units, topics or times. See `kvarter connect format`
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// Kind with which new devices are registered: see `kvarter kind list`. Registered devices keep theirs
    #[arg(long)]
    kind: Option<String>,
    /// Topics or paths to read, with {device} for the device's id, e.g. 'town/{district}/{device}/up'
    #[arg(long, value_name = "PATTERN")]
    topic: Option<String>,
}

/// A built-in message format, merged with the user's mapping file and command-line options.
#[derive(Debug)]
pub(crate) struct Mapping {
    format: Format,
    file: File,
    /// The attributes that the user's file has rules for. The built-in format also has rules for kinds that may not be
    /// in use.
    own_attributes: Vec<String>,
    /// What the user's rules promise. Those of the built-in format promise nothing.
    promises: Promises,
    /// The keys that the user's file sets differently from the format; see [`File::changed_keys`].
    changed_keys: Vec<&'static str>,
    /// The keys of the user's file that command-line options override.
    overridden_keys: Vec<&'static str>,
    origin: Origin,
    topic: TopicPattern,
    times: TimeReader,
}

impl MappingArguments {
    /// Reads the mapping file and applies the command-line options. `down_rate_max` is the option that overrides the
    /// key `down.rate_max`.
    pub(crate) fn load(self, down_rate_max: Option<f64>) -> anyhow::Result<Mapping> {
        let mut own = File::default();
        let mut origin = Origin { file: self.mapping, ..Origin::default() };
        if let Some(path) = &origin.file {
            origin.text = text_file::read(path)?;
            let parsed = File::parse(&origin.text).with_context(|| format!("{} is no mapping", path.display()));
            own = parsed.map_err(|error| origin.locate(&error))?;
        }
        origin.options.extend(self.kind.is_some().then_some("kind"));
        origin.options.extend(self.topic.is_some().then_some("topic"));
        origin.options.extend(down_rate_max.is_some().then_some("down.rate_max"));
        let options = [
            ("format", replace(&mut own.format, self.format)),
            ("kind", replace(&mut own.kind, self.kind)),
            ("topic", replace(&mut own.topic, self.topic)),
            ("down.rate_max", replace(&mut own.down.rate_max, down_rate_max)),
        ];
        let overridden_keys = options.into_iter().filter_map(|(key, is_lost)| is_lost.then_some(key)).collect();
        let mut mapping = Mapping::new(own).map_err(|error| origin.locate(&error))?;
        words::restore(&mut mapping.file, &origin.text);
        Ok(Mapping { overridden_keys, origin, ..mapping })
    }
}

/// Overrides a key with a command-line option, if given. Returns whether the key had a different value.
fn replace<T: PartialEq>(key: &mut Option<T>, option: Option<T>) -> bool {
    let Some(option) = option else { return false };
    let differs = key.as_ref().is_some_and(|key| *key != option);
    *key = Some(option);
    differs
}

impl Mapping {
    fn new(own: File) -> anyhow::Result<Self> {
        let format = own.format.unwrap_or(Format::Json);
        let own_attributes = own.attributes.keys().cloned().collect();
        let promised = own.attributes.iter().filter_map(|(name, rules)| {
            Promise::of_rule(name, Supply::Messages, rules.0.iter().find_map(|rule| rule.optional))
        });
        let promises: Promises = promised.collect();
        let defaults = File::parse(format.source()).expect("a format is valid");
        let changed_keys = own.changed_keys(&defaults);
        let file = own.over(defaults);
        let topic = TopicPattern::parse(file.topic.as_deref().unwrap_or("#")).map_err(at_key("topic"))?;
        let times = TimeReader::new(file.time_format.clone(), file.time_zone.as_deref())?;
        let names_device = topic.has_part("device") || file.device.is_some();
        require(names_device, "topic", "the topic needs {device}, or set `device`")?;
        Ok(Self {
            format,
            file,
            own_attributes,
            promises,
            changed_keys,
            overridden_keys: Vec::new(),
            origin: Origin::default(),
            topic,
            times,
        })
    }

    /// Describes a connector that uses this mapping over `transport`, such as `mqtt`.
    pub(crate) fn describe(&self, transport: &'static str) -> Description {
        let kind = self.file.kind.as_ref().map(|kind| format!("-{kind}")).unwrap_or_default();
        Description {
            name: format!("{transport}-{}{kind}", self.format.name()),
            protocol: transport,
            has_districts: self.has_districts(),
            kind: if self.topic.has_part("kind") { None } else { self.file.kind.clone() },
            has_sensor_ids: true,
            has_availability: self.file.availability.is_some(),
            ..Description::default()
        }
    }

    pub(crate) fn kind(&self) -> Option<&str> {
        self.file.kind.as_deref()
    }

    /// If the local time of `time` occurs twice in the mapping's time zone, returns both, the earlier one first.
    pub(crate) fn repeated_time(&self, time: Timestamp) -> Option<[Timestamp; 2]> {
        self.times.repeated(time)
    }

    /// Returns the MQTT topic filter to subscribe to.
    pub(crate) fn filter(&self) -> String {
        self.topic.filter()
    }

    fn state_topic(&self) -> Option<&str> {
        self.file.state_topic.as_deref()
    }

    /// Returns the topic filters for the online state of the source and of its devices. Brokers retain these messages.
    pub(crate) fn state_filters(&self) -> Vec<String> {
        let devices = self.filter().replace('#', "+");
        let availability = self.file.availability.iter().map(|level| format!("{devices}/{level}"));
        self.file.state_topic.iter().cloned().chain(availability).collect()
    }

    /// Returns the HTTP status for a message that is refused in whole or in part, if the mapping overrides the default
    /// of 400.
    pub(crate) fn refusal_status(&self) -> Option<u16> {
        self.file.refusal_status
    }

    pub(crate) fn has_districts(&self) -> bool {
        self.topic.has_part("district") || self.file.district.is_some()
    }

    /// Returns whether `topic` is a data topic or an availability topic of this mapping.
    pub(crate) fn matches(&self, topic: &str) -> bool {
        self.topic.parts(topic).is_some() || self.availability_of(topic).is_some()
    }

    /// Converts a recording of JSON documents. Each may be preceded by its topic, as `mosquitto_sub -v` prints them.
    pub(crate) fn recorded(&self, recording: &str) -> anyhow::Result<Vec<Message>> {
        let mut messages = Vec::new();
        let mut rest = recording.trim();
        while !rest.is_empty() {
            let line = rest.lines().next().unwrap_or(rest);
            let begins_with_json = rest.starts_with(['{', '[']);
            let separator = [" {", " ["].iter().filter_map(|start| line.find(start)).min().or_else(|| line.rfind(' '));
            let (topic, after) = match separator {
                _ if begins_with_json => ("", rest),
                Some(index) => (&rest[..index], &rest[index + 1..]),
                None => bail!("message {} is neither JSON, nor a topic with a message", messages.len() + 1),
            };
            let mut documents = serde_json::Deserializer::from_str(after).into_iter::<IgnoredAny>();
            let length = match documents.next() {
                Some(Ok(_)) => documents.byte_offset(),
                // A malformed document without a topic may span lines, so its end is unknown. Treat the rest as one
                // message.
                _ if begins_with_json => after.len(),
                _ => after.lines().next().map_or(0, str::len),
            };
            let mut message = self.convert(topic, &after.as_bytes()[..length], Timestamp::now()).message;
            if topic.is_empty() {
                message.origin = format!("message {}", messages.len() + 1);
            }
            messages.push(message);
            rest = after[length..].trim_start();
        }
        Ok(messages)
    }
}
