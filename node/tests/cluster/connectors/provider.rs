//! The peer of the connectors for prices and weather: a local server that answers like Energi Data Service or MET Norway.
//!
//! A message is a revision of its answer, in which all values are the message's number. It counts as acknowledged once
//! it has been fetched.
use std::path::Path;

use kvarter_cluster::Ports;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};

use super::peer::{Flaw, Peer};
use super::site::Site;

/// Above the size limit of an answer.
const OVERSIZED_BYTES: usize = (4 << 20) + 1;
/// An answer covers this time, from the hour before the current one.
const ANSWER_S: i64 = 12 * 3_600;

/// How a provider answers.
struct Format {
    arguments: &'static str,
    /// A part of the request for the numbered dataset.
    dataset: &'static str,
    answer: fn(value: &Json) -> Json,
    device: &'static str,
    kind: &'static str,
    attribute: &'static str,
    /// A part of the reason for refusing an answer whose values have the wrong type.
    wrong_type: &'static str,
    /// The same for an answer that has only unknown fields.
    unknown_fields: &'static str,
}

const ENERGINET: Format = Format {
    arguments: "prices --area DK1",
    dataset: "/dataset/DayAheadPrices?",
    answer: |price| {
        let record = |time: String| json!({ "TimeUTC": time.trim_end_matches('Z'), "DayAheadPriceEUR": price });
        json!({ "records": times(900).map(record).collect::<Json>() })
    },
    device: "prices",
    kind: "electricity_price",
    attribute: "price",
    wrong_type: "invalid type",
    unknown_fields: "missing field `records`",
};

const MET: Format = Format {
    arguments: "weather --at 56.15,10.21 --contact it@example.org",
    dataset: "/weatherapi/locationforecast/",
    answer: |degrees| {
        let step = |time| json!({ "time": time, "data": { "instant": { "details": { "air_temperature": degrees } } } });
        json!({ "properties": { "timeseries": times(3_600).map(step).collect::<Json>() } })
    },
    device: "weather-forecast",
    kind: "weather",
    attribute: "temperature",
    wrong_type: "the answer has no forecast",
    unknown_fields: "it has no `properties.timeseries`",
};

fn times(step_s: usize) -> impl Iterator<Item = String> {
    let first_s = (Ports::system().clock.now().0 / 3_600_000_000 - 1) * 3_600;
    (first_s..first_s + ANSWER_S).step_by(step_s).map(|seconds| Timestamp { seconds, nanos: 0 }.to_string())
}

pub(crate) struct Provider {
    format: Format,
    arguments: String,
    site: Site,
}

impl Provider {
    pub(crate) async fn prices(dir: &Path) -> Self {
        Self::new(dir, ENERGINET).await
    }

    pub(super) async fn weather(dir: &Path) -> Self {
        Self::new(dir, MET).await
    }

    async fn new(dir: &Path, format: Format) -> Self {
        let site = Site::new(format.dataset).await;
        let address = site.address;
        let arguments = format!("{} --url http://{address} --poll-every 1 --cache {}", format.arguments, dir.display());
        Self { format, arguments, site }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.site.address)
    }

    /// Answers with `number` from now on, and returns whether that has been fetched.
    pub(crate) fn offer(&self, number: u32) -> bool {
        self.site.offer((self.format.answer)(&number.into()).to_string())
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Provider {
    fn arguments(&self) -> Vec<String> {
        self.arguments.split(' ').map(str::to_owned).collect()
    }

    async fn send(&self, number: u32) -> bool {
        self.offer(number)
    }

    async fn send_from(&self, _id: &str, value: u8) {
        self.offer(value.into());
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let (answer, reason) = match flaw {
            Flaw::NotJson => ("<html>".to_owned(), "expected value"),
            Flaw::Oversized => (" ".repeat(OVERSIZED_BYTES), "the answer has more than"),
            Flaw::WrongType => ((self.format.answer)(&"much".into()).to_string(), self.format.wrong_type),
            Flaw::UnknownFields => (json!({ "colour": "red" }).to_string(), self.format.unknown_fields),
        };
        self.site.offer(answer);
        reason
    }

    async fn stop(&self) {
        self.site.stop().await;
    }

    async fn start(&self) {
        self.site.start();
    }

    fn flow_length(&self) -> u32 {
        1
    }

    fn kind(&self) -> &'static str {
        self.format.kind
    }

    fn only_device(&self) -> Option<&'static str> {
        Some(self.format.device)
    }

    fn attribute(&self) -> &'static str {
        self.format.attribute
    }
}
