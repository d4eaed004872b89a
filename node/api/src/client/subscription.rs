//! Reads the feed without gaps or repeats, even if connections are lost.

use std::collections::BTreeMap;

use tokio::time::timeout;

use super::Client;
use super::answers::Answers;
use crate::error::ApiError;
use crate::v1::{FeedMessage, Position, SubscribeRequest};

/// Facts of the city from a cursor on. After a lost connection it resumes automatically from the last position of each
/// shard. Nothing is missed or repeated unless a message reports a `gap`.
#[derive(Debug)]
pub struct Subscription {
    request: SubscribeRequest,
    /// The position from which each shard continues; complete after the first message.
    cursors: BTreeMap<u32, Position>,
    messages: Answers<FeedMessage>,
}

impl Client {
    /// Subscribes to the feed, and returns when the start position of each shard is fixed: the subscription contains
    /// all facts that are committed later.
    pub async fn subscribe(&self, request: SubscribeRequest) -> Result<Subscription, ApiError> {
        let cursors = request.cursors.iter().map(|cursor| (cursor.shard, *cursor)).collect();
        let mut subscription = Subscription { request, cursors, messages: Answers::new(self) };
        while let Err(error) = subscription.open().await {
            subscription.messages.fail(error).await?;
        }
        Ok(subscription)
    }
}

impl Subscription {
    /// The next facts of a shard, or only a newer `next`. Cancel safe.
    ///
    /// Fails if a node refuses the subscription, or none can be reached within `ClientConfig::resume_deadline`.
    pub async fn next(&mut self) -> Result<FeedMessage, ApiError> {
        loop {
            match self.next_message().await {
                Ok(message) => {
                    self.messages.succeed();
                    return Ok(message);
                }
                Err(error) => self.messages.fail(error).await?,
            }
        }
    }

    /// The position from which each shard continues, for `SubscribeRequest.cursors` of a later subscription.
    pub fn cursors(&self) -> Vec<Position> {
        self.cursors.values().copied().collect()
    }

    /// Subscribes from the cursors, and reads the first message.
    async fn open(&mut self) -> Result<(), ApiError> {
        let client = &self.messages.client;
        let request = SubscribeRequest { cursors: self.cursors(), ..self.request.clone() };
        let (id, mut messages) = client.open(None, request).await?;
        let attempt_timeout = client.config().attempt_deadline;
        let first = match timeout(attempt_timeout, messages.message()).await {
            Ok(first) => first?,
            Err(_elapsed) => return Err(client.silent(id, attempt_timeout)),
        };
        let beginnings = first.map(|message| message.beginnings).unwrap_or_default();
        if beginnings.is_empty() {
            let address = client.endpoints().address(id);
            return Err(ApiError::broken_contract(&address, "the feed does not say where it begins"));
        }
        for beginning in beginnings {
            self.cursors.entry(beginning.shard).or_insert(beginning);
        }
        // The cursors say where to resume, and nodes refuse a request with both.
        self.request.from_beginning = false;
        self.messages.go_on(id, messages);
        Ok(())
    }

    async fn next_message(&mut self) -> Result<FeedMessage, ApiError> {
        if !self.messages.is_open() {
            self.open().await?;
        }
        let message = self.messages.next(None, &self.request).await?;
        let next = message.next.ok_or_else(|| self.messages.broken_contract("a message without its cursor"))?;
        self.cursors.insert(next.shard, next);
        Ok(message)
    }
}
