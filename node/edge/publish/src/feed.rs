//! Reads the feed in the order that `order.rs` decides.
//!
//! A shard that is held is left out of the subscription, so its facts wait in the cluster instead of in memory.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::v1::{Fact, FeedFilter, FeedMessage, Position, SubscribeRequest, Twin};
use kvarter_api::{ApiError, Client, DeviceName, Subscription};
use kvarter_kit::through_outages;
use tokio::time::{Instant, sleep, timeout_at};

use crate::order::{FeedOrder, PossibleArrivals};

/// A node takes the end of a feed from a replica that may be one second behind.
pub(crate) const REPLICA_LAG: Duration = Duration::from_millis(1_100);

pub(crate) struct OrderedFeed<'a> {
    client: &'a Client,
    filter: &'a FeedFilter,
    order: FeedOrder,
    subscription: Option<Subscription>,
}

/// The ends of the feeds of the shards that `filter` can match. They are after all that was committed before the call.
pub(crate) async fn ends(client: &Client, filter: &FeedFilter) -> Result<Vec<Position>, ApiError> {
    sleep(REPLICA_LAG).await;
    recent_ends(client, filter).await
}

/// As [`ends`], but they may be before the facts of the last second.
pub(crate) async fn recent_ends(client: &Client, filter: &FeedFilter) -> Result<Vec<Position>, ApiError> {
    Ok(Box::pin(client.subscribe(request(filter, Vec::new()))).await?.cursors())
}

fn request(filter: &FeedFilter, cursors: Vec<Position>) -> SubscribeRequest {
    let filter = Some(filter.clone());
    SubscribeRequest { cursors, filter, without_personal_data: true, with_details: true, ..SubscribeRequest::default() }
}

impl<'a> OrderedFeed<'a> {
    pub(crate) fn new(client: &'a Client, filter: &'a FeedFilter, cursors: &[Position]) -> Self {
        Self { client, filter, order: FeedOrder::new(cursors), subscription: None }
    }

    /// Whether the messages so far have all facts up to `ends`.
    pub(crate) fn has_reached(&self, ends: &[Position]) -> bool {
        ends.iter().all(|end| self.order.has_reached(end))
    }

    /// Returns the next message of the feed, or `None` if none has come by `deadline`. This method is not cancel safe.
    pub(crate) async fn next(&mut self, deadline: Option<Instant>) -> Result<Option<FeedMessage>, ApiError> {
        loop {
            if let Some(message) = self.order.pop() {
                return Ok(Some(message));
            }
            let Some(message) = self.read(deadline).await? else { return Ok(None) };
            let arrivals = Box::pin(self.arrivals(&message)).await?;
            self.order.push(message, arrivals);
        }
    }

    async fn read(&mut self, deadline: Option<Instant>) -> Result<Option<FeedMessage>, ApiError> {
        let cursors = self.order.open_cursors();
        let subscription = match self.subscription.take() {
            Some(subscription) if subscription.cursors() == cursors => subscription,
            _ => Box::pin(self.client.subscribe(request(self.filter, cursors))).await?,
        };
        let next = self.subscription.insert(subscription).next();
        match deadline {
            Some(deadline) => timeout_at(deadline, next).await.ok().transpose(),
            None => next.await.map(Some),
        }
    }

    async fn arrivals(&self, message: &FeedMessage) -> Result<PossibleArrivals, ApiError> {
        let registrations = self.order.unexplained(message);
        let name_of = |fact: &Fact| fact.device.parse::<DeviceName>().ok();
        let names: BTreeSet<DeviceName> = registrations.iter().copied().filter_map(name_of).collect();
        let names = Vec::from_iter(names);
        let twins = through_outages(|| self.client.twins_following(&names)).await?;
        let has_never_moved = |fact: &Fact| {
            let is_unmoved = |twin: &Twin| twin.device_id == fact.device_id && twin.former_names.is_empty();
            name_of(fact).and_then(|name| twins.get(&name)).is_some_and(is_unmoved)
        };
        let moved = registrations.into_iter().filter(|fact| !has_never_moved(fact));
        let device_ids: BTreeSet<String> = moved.map(|fact| fact.device_id.clone()).collect();
        if device_ids.is_empty() {
            return Ok(PossibleArrivals::default());
        }
        Ok(PossibleArrivals { device_ids, ends: ends(self.client, self.filter).await? })
    }
}
