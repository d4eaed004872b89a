//! The systems that get readings: how a batch is sent, and what counts as its acknowledgement.

mod ngsi_ld;
#[cfg(test)]
mod tests;

use std::fmt;

use anyhow::Context as _;
use futures::future::join_all;
use kvarter_connectors::{MqttMessage, MqttSender};
use kvarter_edge::notify::{Refused, Webhook};
use xxhash_rust::xxh3::xxh3_64;

use crate::headers::HeaderOptions;
use crate::reading::{FORMAT, OutgoingReading};

/// The size limit of a request body, below the 256 KiB that Spring WebFlux accepts by default. The limit is halved for
/// a target that accepts less, such as Express.
pub(crate) const BODY_BYTES_MAX: usize = 250_000;
/// Halving ends here, so that a target which refuses everything for a while does not get each reading alone afterwards.
const BODY_BYTES_MIN: usize = 4_000;
/// A larger batch is divided by device among concurrent requests, so that a distant target keeps up.
const LANE_READINGS: usize = 1_000;

pub(crate) enum PublishTarget {
    Mqtt { sender: Box<MqttSender>, prefix: String },
    Http { webhook: Box<Webhook>, headers: HeaderOptions, format: BodyFormat, body_bytes_max: usize },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyFormat {
    Plain,
    NgsiLd,
}

impl PublishTarget {
    /// Connects, and sends nothing.
    pub(crate) async fn probe(&self) -> anyhow::Result<()> {
        match self {
            Self::Mqtt { sender, .. } => sender.probe().await,
            Self::Http { webhook, .. } => webhook.probe().await,
        }
    }

    /// Returns when the target has acknowledged all `readings`. After an error, it may have some of them.
    pub(crate) async fn send(&mut self, readings: &[&OutgoingReading]) -> anyhow::Result<()> {
        match self {
            Self::Mqtt { sender, prefix } => {
                let mut messages = Vec::with_capacity(readings.len());
                for reading in readings {
                    messages
                        .push(MqttMessage { topic: reading.topic(prefix), payload: reading.message().into_bytes() });
                }
                sender.send(messages).await
            }
            Self::Http { webhook, headers, format, body_bytes_max } => {
                let format = *format;
                let lanes = lanes(readings);
                // All requests end before a repeat begins, so that none of them can overtake it.
                let posted = join_all(lanes.iter().map(|lane| format.post(webhook, lane, *body_bytes_max))).await;
                let mut refusals = posted.iter().filter_map(|it| it.as_ref().err()?.downcast_ref::<Refused>());
                if refusals.any(|refused| refused.is_too_large) {
                    *body_bytes_max = BODY_BYTES_MIN.max(*body_bytes_max / 2);
                }
                // A token's file may have been replaced. While it cannot be read, the last token stays in use.
                if posted.iter().any(Result::is_err)
                    && let Ok(headers) = headers.read()
                {
                    webhook.replace_headers(&headers)?;
                }
                posted.into_iter().collect()
            }
        }
    }

    /// The messages or the bodies for `readings`, for a dry run.
    pub(crate) fn shown(&self, readings: &[&OutgoingReading]) -> Vec<String> {
        match self {
            Self::Mqtt { prefix, .. } => {
                readings.iter().map(|reading| format!("{} {}", reading.topic(prefix), reading.message())).collect()
            }
            Self::Http { format, body_bytes_max, .. } => format.bodies(readings, *body_bytes_max),
        }
    }
}

/// Describes the target without revealing a secret.
impl fmt::Display for PublishTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mqtt { sender, prefix } => write!(f, "{prefix}/# at {sender}"),
            Self::Http { webhook, format: BodyFormat::Plain, .. } => write!(f, "the webhook at {}", webhook.origin()),
            Self::Http { webhook, format: BodyFormat::NgsiLd, .. } => write!(f, "the broker at {}", webhook.origin()),
        }
    }
}

impl BodyFormat {
    /// The request bodies for `readings`, which must be sent one after the other.
    fn bodies(self, readings: &[&OutgoingReading], bytes_max: usize) -> Vec<String> {
        match self {
            Self::Plain => {
                let lists = lists(readings.iter().map(|reading| reading.message()), bytes_max);
                lists.iter().map(|list| format!(r#"{{"kvarter":{FORMAT},"readings":{list}}}"#)).collect()
            }
            Self::NgsiLd => {
                let batches = ngsi_ld::batches(readings);
                batches.iter().flat_map(|entities| lists(entities.iter().map(ToString::to_string), bytes_max)).collect()
            }
        }
    }

    async fn post(self, webhook: &Webhook, readings: &[&OutgoingReading], bytes_max: usize) -> anyhow::Result<()> {
        for body in self.bodies(readings, bytes_max) {
            match self {
                Self::Plain => drop(webhook.post_text("application/json", body).await?),
                Self::NgsiLd => ngsi_ld::upsert(webhook, body).await.context("the upsert has failed")?,
            }
        }
        Ok(())
    }
}

/// Divides `readings` so that those of one device stay together, and in their order.
fn lanes<'r>(readings: &[&'r OutgoingReading]) -> Vec<Vec<&'r OutgoingReading>> {
    let count = readings.len().div_ceil(LANE_READINGS);
    let mut lanes = vec![Vec::new(); count];
    for reading in readings {
        let [hash, ..] = xxh3_64(reading.device_id.as_bytes()).to_le_bytes();
        lanes[usize::from(hash) % count].push(*reading);
    }
    lanes
}

/// Joins JSON texts into as few lists as their size allows.
fn lists(items: impl Iterator<Item = String>, bytes_max: usize) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for item in items {
        match lists.last_mut() {
            Some(list) if list.len() + item.len() < bytes_max => {
                list.push(',');
                list.push_str(&item);
            }
            _ => lists.push(format!("[{item}")),
        }
    }
    lists.into_iter().map(|list| list + "]").collect()
}
