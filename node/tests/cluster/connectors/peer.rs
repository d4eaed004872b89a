//! What the conformance test needs of a connector's counterpart, and the numbered messages of lamps.
use std::path::Path;
use std::sync::LazyLock;

use kvarter_cluster::Ports;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};

use super::plants::Plants;
use crate::test_harness::ProcessCluster;

/// So many that a flow has 3 messages of each. Nodes recognise a repeat among the last 8 readings of a device.
pub(super) const LAMPS: u32 = 20;
/// Above the size limits of all connectors for devices.
const OVERSIZED_BYTES: usize = (1 << 20) + 1;
/// The file in a case's directory to which its connector writes.
pub(super) const CONNECTOR_LOG: &str = "connector.log";

/// A broker with its publishers, a client that posts, or a provider. The defaults are for sources of lamps' messages.
#[tonic::async_trait(?Send)]
pub(super) trait Peer {
    /// What follows `kvarter connect`.
    fn arguments(&self) -> Vec<String>;

    /// Gives the cluster what the connector needs beside the role `gateway`.
    async fn set_up(&self, _cluster: &ProcessCluster) {}

    /// Whether the connector can be sent its first message.
    fn is_ready(&self) -> bool {
        true
    }

    /// Tries once. `true` if the source has an acknowledgement, and would never send the message again.
    async fn send(&self, number: u32) -> bool;

    /// Returns a part of the reason that the connector has to give.
    async fn send_bad(&self, flaw: Flaw) -> &'static str;

    /// The id of a device and its attribute, if the reason for a bad answer is there and not in the connector's twin.
    fn error_attribute(&self) -> Option<(String, &'static str)> {
        None
    }

    /// `None` if the connector polls the peer, and so confirms nothing to it.
    fn traffic(&self) -> Option<Traffic> {
        None
    }

    /// Breaks all connections without notice, as if the peer's process had ended.
    async fn stop(&self);

    /// Ends what `stop` and `send_bad` have begun.
    async fn start(&self) {}

    /// Messages between two faults.
    fn flow_length(&self) -> u32 {
        3 * LAMPS
    }

    /// The one whose value is the number of the message.
    fn attribute(&self) -> &'static str {
        "activePower"
    }

    /// The kind of its devices, unless they are [plants](Self::plants).
    fn kind(&self) -> &'static str {
        "luminaire"
    }

    /// Whether the connector registers a device at its first message.
    fn registers_devices(&self) -> bool {
        true
    }

    /// The id of the source's device, if it has only one.
    fn only_device(&self) -> Option<&'static str> {
        None
    }

    /// The last part of the name that the connector gives to a device.
    fn device_name(&self, id: &str) -> String {
        self.plants().map_or_else(|| id.to_owned(), |plants| plants.name(id))
    }

    /// Lets the device `id` report `value` with the present time. The connector may refuse it.
    async fn send_from(&self, id: &str, value: u8) {
        self.plants().expect("it has plants").measure(id, value).await;
    }

    fn dimming(&self) -> Dimming {
        Dimming { attribute: "dimmingLevel", command: "set_level", argument: "level" }
    }

    /// The levels that were sent to a lamp, oldest first. `None` if nothing can be sent through this peer.
    fn levels_sent_to(&self, _lamp: &str) -> Option<Vec<f64>> {
        None
    }

    /// `None` if it has no devices for the test of hand-back.
    fn plants(&self) -> Option<&dyn Plants> {
        None
    }
}

/// How the level of a lamp, or of what a peer has instead, is set.
pub(super) struct Dimming {
    pub(super) attribute: &'static str,
    pub(super) command: &'static str,
    pub(super) argument: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Flaw {
    NotJson,
    Oversized,
    WrongType,
    UnknownFields,
}

/// Messages between the peer and the connector.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Traffic {
    pub(super) delivered: usize,
    /// The connector has said that it needs them no more.
    pub(super) confirmed: usize,
}

/// A message before it gets the form of its source.
pub(super) struct Uplink {
    pub(super) lamp: String,
    /// RFC 3339.
    pub(super) time: String,
    pub(super) fields: Json,
    is_cut_off: bool,
}

impl Uplink {
    /// The same each time, so that a repeat can be recognised. `dir` is that of the case.
    pub(super) fn numbered(dir: &Path, number: u32) -> Self {
        static HOUR_AGO_S: LazyLock<i64> = LazyLock::new(|| Ports::system().clock.now().0 / 1_000_000 - 3_600);
        Self {
            lamp: lamp(dir, number % LAMPS),
            time: Timestamp { seconds: *HOUR_AGO_S + i64::from(number), nanos: 0 }.to_string(),
            fields: json!({ "activePower": number }),
            is_cut_off: false,
        }
    }

    /// One of the present time.
    pub(super) fn now(device: &str, fields: Json) -> Self {
        let time = Timestamp { seconds: Ports::system().clock.now().0 / 1_000_000, nanos: 0 }.to_string();
        Self { lamp: device.to_owned(), time, fields, is_cut_off: false }
    }

    /// A new power. Its time has microseconds, since the second of two readings with one time counts as a repeat.
    pub(super) fn measured(device: &str, power: u8) -> Self {
        let time = jiff::Timestamp::from_microsecond(Ports::system().clock.now().0).unwrap().to_string();
        Self { time, ..Self::now(device, json!({ "activePower": power })) }
    }

    /// With a part of the reason for its refusal. Each flaw has a lamp of its own.
    pub(super) fn bad(dir: &Path, flaw: Flaw) -> (Self, &'static str) {
        let (fields, reason) = match flaw {
            Flaw::NotJson => (json!({ "activePower": 0 }), "it is not JSON"),
            Flaw::Oversized => (json!({ "activePower": 0, "padding": "x".repeat(OVERSIZED_BYTES) }), " bytes"),
            Flaw::WrongType => (json!({ "activePower": "much" }), "activePower: "),
            Flaw::UnknownFields => (json!({ "colour": "red" }), "its fields are: colour"),
        };
        let is_cut_off = matches!(flaw, Flaw::NotJson);
        (Self { fields, is_cut_off, ..Self::numbered(dir, flaw as u32) }, reason)
    }

    /// The bytes of `message`, which was made of this uplink.
    pub(super) fn encode(&self, message: &Json) -> String {
        let mut text = message.to_string();
        text.truncate(text.len() - usize::from(self.is_cut_off));
        text
    }
}

/// The id of a lamp of the case with the directory `dir`.
pub(super) fn lamp(dir: &Path, index: u32) -> String {
    format!("{}-lamp-{index}", dir.file_name().unwrap().display())
}

/// Empty if the file does not exist yet.
pub(super) fn read_log(file: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).into_owned()
}
