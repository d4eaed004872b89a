//! Finds the keys of a user's mapping file that can have no effect, so that the connector can warn about them at
//! startup.

use kvarter_api::v1::{Attribute, ValueType};

use super::Mapping;
use super::file::{Down, File};
use crate::connector::{Kinds, kind_named};

/// The protocol over which messages arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Transport {
    Mqtt,
    Http,
    Poll,
}

impl File {
    /// Returns the keys that the user's mapping file sets to a different value than the built-in `format`. Only the
    /// keys listed below are compared. The result is used, for example, to warn that a key which the user has set has
    /// no effect.
    pub(super) fn changed_keys(&self, format: &Self) -> Vec<&'static str> {
        fn changes<T: PartialEq>(own: Option<&T>, default: Option<&T>) -> bool {
            own.is_some() && own != default
        }
        let keys = [
            ("device", changes(self.device.as_ref(), format.device.as_ref())),
            ("dev_eui", changes(self.dev_eui.as_ref(), format.dev_eui.as_ref())),
            ("time", changes(self.time.as_ref(), format.time.as_ref())),
            ("ttl", changes(self.ttl.as_ref(), format.ttl.as_ref())),
            ("ignore", changes(self.ignore.as_ref(), format.ignore.as_ref())),
            ("state_topic", changes(self.state_topic.as_ref(), format.state_topic.as_ref())),
            ("availability", changes(self.availability.as_ref(), format.availability.as_ref())),
            ("refusal_status", changes(self.refusal_status.as_ref(), format.refusal_status.as_ref())),
            ("down", self.down != Down::default() && self.down != format.down),
        ];
        keys.into_iter().filter_map(|(key, is_changed)| is_changed.then_some(key)).collect()
    }
}

impl Mapping {
    pub(super) fn changes(&self, key: &str) -> bool {
        self.changed_keys.contains(&key)
    }

    /// Returns whether the user's mapping file adds rules or changes keys of the built-in format. Such changes do not
    /// apply to NGSI-LD entities.
    pub(crate) fn has_own_rules(&self) -> bool {
        !self.own_attributes.is_empty() || !self.changed_keys.is_empty()
    }

    /// Returns a warning for each key that has no effect. These are not errors, because one file may serve several
    /// connectors.
    pub(crate) fn idle_keys(&self, kinds: &Kinds, transport: Transport) -> Vec<String> {
        let file = &self.file;
        let is_http = transport == Transport::Http;
        let is_mqtt = transport == Transport::Mqtt;
        let is_polled = transport == Transport::Poll;
        let names_device = self.topic.has_part("device") && !self.changes("device");
        let only_mqtt = "only the MQTT connector uses it";
        let causes = [
            ("down", !is_mqtt && self.changes("down"), "nothing can be sent to devices over HTTP"),
            ("down", is_mqtt && self.changes("down") && file.down.topic.is_none(), "it needs `down.topic`"),
            ("state_topic", !is_mqtt && self.changes("state_topic"), only_mqtt),
            ("refusal_status", !is_http && self.changes("refusal_status"), "only the HTTP connector uses it"),
            ("ttl", !is_polled && self.changes("ttl"), "only the connector for web APIs uses it"),
            ("ignore", is_polled && self.changes("ignore"), "an answer has no topic"),
            ("availability", is_polled && self.changes("availability"), only_mqtt),
            (
                "availability",
                !is_polled && self.changes("availability") && !names_device,
                "it needs devices that `topic` names",
            ),
            ("dev_eui", self.changes("dev_eui") && self.changes("device"), "`device` alone identifies a sender"),
            ("ignore", is_mqtt && self.changes("ignore") && !self.topic.has_open_level(), "`topic` has no `+` or `#`"),
            ("kind", file.kind.is_some() && self.topic.has_part("kind"), "new devices get the {kind} of their topic"),
            ("latitude", file.latitude.is_some() && file.longitude.is_none(), "it needs `longitude`"),
            ("longitude", file.longitude.is_some() && file.latitude.is_none(), "it needs `latitude`"),
        ];
        let causes = causes.into_iter().filter(|(_, is_idle, _)| *is_idle);
        let mut causes: Vec<_> = causes.map(|(key, _, cause)| (key.to_owned(), cause)).collect();
        causes.extend(self.idle_rules(kinds));
        causes.extend(self.overridden_keys.iter().map(|key| ((*key).to_owned(), "the command line overrides it")));
        causes.into_iter().map(|(key, cause)| format!("the mapping's `{key}` has no effect: {cause}")).collect()
    }

    fn idle_rules(&self, kinds: &Kinds) -> Vec<(String, &'static str)> {
        let only = self.kind().and_then(|name| kind_named(kinds, name).ok());
        let kinds = || kinds.values().filter(|kind| only.is_none_or(|only| only.name == kind.name));
        let has_range = |attribute: &&Attribute| {
            let is_number = matches!(attribute.r#type(), ValueType::Number | ValueType::Integer);
            is_number && attribute.minimum.or(attribute.maximum).is_some()
        };
        let mut causes = Vec::new();
        for name in &self.own_attributes {
            let named = || kinds().flat_map(|kind| &kind.attributes).filter(|attribute| attribute.name == *name);
            let rules = &self.file.attributes[name].0;
            if rules.iter().any(|rule| rule.down.is_some()) && !named().any(|attribute| attribute.writable) {
                causes.push((format!("attributes.{name}.down"), "the attribute is not writable"));
            }
            if rules.iter().any(|rule| rule.tolerance > 0.0) && !named().any(|attribute| has_range(&attribute)) {
                causes.push((format!("attributes.{name}.tolerance"), "the attribute has no range"));
            }
        }
        causes
    }
}
