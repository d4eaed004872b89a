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

use crate::database::DatabaseTarget;
use crate::headers::HeaderOptions;
use crate::message::{self, OutgoingMessage};

/// The size limit of a request body, below the 256 KiB that Spring WebFlux accepts by default. The limit is halved for
/// a target that accepts less, such as Express.
pub(crate) const BODY_BYTES_MAX: usize = 250_000;
/// Halving ends here, so that a target which refuses everything for a while does not get each reading alone afterwards.
const BODY_BYTES_MIN: usize = 4_000;
/// A larger batch is divided by device among concurrent requests, so that a distant target keeps up.
const LANE_MESSAGES: usize = 1_000;

/// Where a publisher's data go.
pub(crate) enum Destination {
    Messages(PublishTarget),
    Database(Box<DatabaseTarget>),
}

/// A system that gets messages.
pub(crate) enum PublishTarget {
    Mqtt {
        sender: Box<MqttSender>,
        prefix: String,
    },
    Http {
        webhook: Box<Webhook>,
        headers: HeaderOptions,
        format: BodyFormat,
        body_bytes_max: usize,
    },
    /// For simulations: it gets the bodies that a webhook would get.
    Function(TargetFunction),
}

type TargetFunction = Box<dyn FnMut(&str) -> anyhow::Result<()>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyFormat {
    Plain,
    NgsiLd,
}

impl Destination {
    /// Connects, and sends nothing.
    pub(crate) async fn probe(&self) -> anyhow::Result<()> {
        match self {
            Self::Messages(target) => target.probe().await,
            Self::Database(database) => database.probe().await,
        }
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Messages(target) => target.fmt(f),
            Self::Database(database) => database.fmt(f),
        }
    }
}

impl PublishTarget {
    pub(crate) async fn probe(&self) -> anyhow::Result<()> {
        match self {
            Self::Mqtt { sender, .. } => sender.probe().await,
            Self::Http { webhook, .. } => webhook.probe().await,
            Self::Function(_) => Ok(()),
        }
    }

    /// Returns when the target has acknowledged all `messages`. After an error, it may have some of them.
    pub(crate) async fn send(&mut self, messages: &[&OutgoingMessage]) -> anyhow::Result<()> {
        match self {
            Self::Mqtt { sender, prefix } => {
                let packet = |it: &&OutgoingMessage| MqttMessage { topic: it.topic(prefix), payload: it.text().into() };
                sender.send(messages.iter().map(packet).collect()).await
            }
            Self::Http { webhook, headers, format, body_bytes_max } => {
                let format = *format;
                let lanes = lanes(messages);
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
                    webhook.replace_headers(headers)?;
                }
                let retry_after = |error: &anyhow::Error| error.downcast_ref::<Refused>()?.retry_after;
                posted.into_iter().filter_map(Result::err).max_by_key(retry_after).map_or(Ok(()), Err)
            }
            Self::Function(take) => message::bodies(messages, BODY_BYTES_MAX).iter().try_for_each(|body| take(body)),
        }
    }

    /// The messages or the bodies for `messages`, for a dry run.
    pub(crate) fn shown(&self, messages: &[&OutgoingMessage]) -> Vec<String> {
        match self {
            Self::Mqtt { prefix, .. } => {
                messages.iter().map(|message| format!("{} {}", message.topic(prefix), message.text())).collect()
            }
            Self::Http { format, body_bytes_max, .. } => format.bodies(messages, *body_bytes_max),
            Self::Function(_) => Vec::new(),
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
            Self::Function(_) => f.write_str("a function"),
        }
    }
}

impl BodyFormat {
    /// The request bodies for `messages`, which must be sent one after the other.
    fn bodies(self, messages: &[&OutgoingMessage], bytes_max: usize) -> Vec<String> {
        match self {
            Self::Plain => message::bodies(messages, bytes_max),
            Self::NgsiLd => {
                let batches = ngsi_ld::batches(&Vec::from_iter(messages.iter().filter_map(|it| it.reading())));
                batches.iter().flat_map(|entities| lists(entities.iter().map(ToString::to_string), bytes_max)).collect()
            }
        }
    }

    async fn post(self, webhook: &Webhook, messages: &[&OutgoingMessage], bytes_max: usize) -> anyhow::Result<()> {
        for body in self.bodies(messages, bytes_max) {
            match self {
                Self::Plain => drop(webhook.post_text("application/json", body).await?),
                Self::NgsiLd => ngsi_ld::upsert(webhook, body).await.context("the upsert has failed")?,
            }
        }
        Ok(())
    }
}

/// Divides `messages` so that those of one device stay together, and in their order.
fn lanes<'r>(messages: &[&'r OutgoingMessage]) -> Vec<Vec<&'r OutgoingMessage>> {
    let count = messages.len().div_ceil(LANE_MESSAGES);
    let mut lanes = vec![Vec::new(); count];
    for message in messages {
        let [hash, ..] = xxh3_64(message.device_id().as_bytes()).to_le_bytes();
        lanes[usize::from(hash) % count].push(*message);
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
