//! The content of a record. It is byte for byte the same in every system, except for the device's name.
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use bytes::Bytes;
use clap::ValueEnum;
use kvarter_api::v1::{self, Reading, reading::Value};
use kvarter_simulator::mixed;
use prost::Message;
use serde::Serialize;

use super::{LoadPlan, Serial, Turns};

/// What a record carries besides the name of its device and attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Payload {
    /// A text of 200 random letters and digits with the time of its observation
    RandomText,
    /// A text of 200 bytes that compresses well, with the time of its observation
    Text,
    /// A number with the time of its observation, as most devices report
    Number,
}

/// A multiple of 8, since one random number gives 8 characters.
const TEXT_BYTES: usize = 200;
/// The characters of base64: each has six random bits, and needs no escaping.
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

impl Payload {
    /// The kind of the devices that report it, and the attribute.
    fn attribute(self) -> (&'static str, &'static str) {
        match self {
            Self::RandomText | Self::Text => ("bus", "line"),
            Self::Number => (LoadPlan::KIND, LoadPlan::ATTRIBUTE),
        }
    }

    pub(crate) fn kind(self) -> &'static str {
        self.attribute().0
    }

    /// Number of the attribute in a cluster's catalog; `None` if the catalog lacks it.
    pub(crate) fn number_in(self, kinds: &[v1::Kind]) -> Option<u32> {
        let (kind, attribute) = self.attribute();
        let kind = kinds.iter().find(|known| known.name == kind)?;
        Some(kind.attributes.iter().find(|known| known.name == attribute)?.number)
    }

    /// The record for Kvarter.
    pub(crate) fn reading(self, turns: &Turns, serial: Serial, attribute: u32) -> Reading {
        let reading = turns.reading(serial, attribute);
        match self {
            Self::RandomText => Reading { value: Some(Value::Text(random_text(turns, serial))), ..reading },
            Self::Text => Reading { value: Some(Value::Text(text(serial))), ..reading },
            Self::Number => reading,
        }
    }

    /// The value for etcd: time and value in the same encoding. The key contains device and attribute.
    pub(crate) fn etcd_value(self, turns: &Turns, serial: Serial) -> Bytes {
        Reading { alias: 0, ..self.reading(turns, serial, 0) }.encode_to_vec().into()
    }

    pub(crate) fn etcd_key(self, device: &str) -> Bytes {
        let (_, attribute) = self.attribute();
        format!("{device}/{attribute}").into()
    }

    pub(crate) fn registration(self, name: String) -> v1::Device {
        v1::Device { name, kind: self.kind().to_owned(), ..v1::Device::default() }
    }
}

/// Different each time, so that a system cannot benefit from repeated values.
fn text(serial: Serial) -> String {
    let digits = serial.0.to_string();
    // Padding with `format!` works byte by byte, which was measurable.
    let mut text = "0".repeat(TEXT_BYTES - digits.len());
    text.push_str(&digits);
    text
}

/// Differs between devices and observations, since all clients count the same serials.
fn random_text(turns: &Turns, serial: Serial) -> String {
    let mut hasher = DefaultHasher::new();
    turns.devices()[turns.turn(serial)].hash(&mut hasher);
    turns.observed_us(serial).hash(&mut hasher);
    let seed = hasher.finish();
    // Appending to a string character by character was measurable.
    let mut text = vec![0; TEXT_BYTES];
    for (word, bytes) in (0..).zip(text.as_chunks_mut::<8>().0) {
        *bytes = mixed(seed.wrapping_add(word)).to_le_bytes().map(|byte| ALPHABET[usize::from(byte) % ALPHABET.len()]);
    }
    String::from_utf8(text).expect("the alphabet is ASCII")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn turns() -> Turns {
        Turns::new(["a", "b"].map(str::to_owned).to_vec(), 1_700_000_000_000_000)
    }

    #[test]
    fn both_systems_get_the_same_value() {
        for payload in [Payload::RandomText, Payload::Text, Payload::Number] {
            let decoded = Reading::decode(payload.etcd_value(&turns(), Serial(77))).unwrap();
            let reading = payload.reading(&turns(), Serial(77), 1);
            assert_eq!((decoded.value, decoded.observed_us), (reading.value, reading.observed_us));
        }
    }

    #[test]
    fn random_texts_repeat_nothing_within_or_between_clients() {
        let other = Turns::new(vec!["c".to_owned()], 1_700_000_000_000_000);
        let of_client = |turns: &Turns| (0..10).map(|serial| random_text(turns, Serial(serial))).collect::<String>();
        let all = of_client(&turns()) + &of_client(&other);
        assert_eq!(all.len(), 20 * TEXT_BYTES);
        let pieces = all.as_bytes().windows(8);
        assert_eq!(pieces.len(), pieces.collect::<BTreeSet<_>>().len());
    }

    #[test]
    fn a_text_is_as_long_as_specified() {
        let value = |serial| Payload::Text.reading(&turns(), Serial(serial), 1).value.unwrap();
        let Value::Text(text) = value(12) else { panic!("a text") };
        assert_eq!(text.len(), TEXT_BYTES);
        assert_ne!(value(12), value(13));
    }
}
