//! Gives callers the data that does not come from a request to a shard, such as feeds, maps and history. The code that
//! serves such data gets unrestricted access to the `City` here, and must filter by the caller's rights itself. No
//! other module takes the `City` out of a [`Caller`].

mod history;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use kvarter_access::{Permission, Role};
use kvarter_actors::{Bearers, City, message};
use kvarter_api::v1::{ClusterStatus, ConnectRequest, ConnectResponse, FeedMessage, MapUpdate, SubscribeRequest};
use kvarter_cluster::ShardId;
use kvarter_conventions::{CommandId, DeviceId, DeviceName};
use tonic::{Status, Streaming};

use super::Caller;
use crate::api::call_context::own_context;
use crate::api::commands::Watch;
use crate::api::feed::Subscription;
use crate::api::gateway::{self, StreamRegistry};
use crate::api::response_stream::ResponseStream;
use crate::api::roll_call::RollCall;
use crate::api::twins::batch::NAMES_MAX;
use crate::api::{ask, cluster_status, status};
use crate::formulas::FormulaSource;

/// Number of messages that are buffered for a feed subscriber. Each message has at most a few thousand facts (events
/// from a shard's log).
const FEED_MESSAGES_MAX: usize = 32;
/// Capacity of the message buffer for a client that watches the map.
const MAP_MESSAGES_MAX: usize = 4;
/// Capacity of the response buffer for a gateway. Further responses wait in the stream's own backlog.
const GATEWAY_MESSAGES_MAX: usize = 16;

impl Caller {
    /// Subscribes to the feed, limited to facts about twins that the caller may read.
    pub(crate) async fn subscribe(&self, request: SubscribeRequest) -> Result<ResponseStream<FeedMessage>, Status> {
        self.admit_stream()?;
        let subscription = Subscription::open(self.node.city.clone(), self, request).await?;
        Ok(self.stream(FEED_MESSAGES_MAX, |messages| subscription.serve(messages)))
    }

    /// Streams updates of the map, limited to twins that the caller may read.
    pub(crate) fn watch_map(&self) -> Result<ResponseStream<MapUpdate>, Status> {
        self.admit_stream()?;
        let map = self.node.maps.of(self.rights());
        Ok(self.stream(MAP_MESSAGES_MAX, |messages| map.watch(messages)))
    }

    /// Returns the full names of the registered devices with these `ids`, as far as the caller may read them.
    pub(crate) async fn registered_names(&self, ids: BTreeSet<DeviceId>) -> Result<Vec<String>, Status> {
        let found = self.node.city.lives(ids, None, own_context()).await;
        let mut lives = found.map_err(|failure| status::of_failure(&failure))?;
        lives.retain(|_, life| !life.is_retired && life.is_readable_with(self.rights()));
        Ok(lives.values().map(|life| DeviceName::in_full(life.last_name())).collect())
    }

    /// Returns the records that device moves have left for these names (`{district}/{device}`). Danger: this ignores
    /// the caller's rights. Use the records only to find twins, and then read those twins as the caller.
    pub(crate) async fn name_records(&self, names: BTreeSet<String>) -> Result<Vec<message::NameRecord>, Status> {
        let mut records = Vec::new();
        for (shard, names) in self.node.city.names_by_shard(names) {
            for batch in names.chunks(NAMES_MAX) {
                let read = message::ReadNames { names: batch.to_vec(), ..Default::default() };
                records.extend(ask::ask(&self.node.city, shard, read, own_context()).await?.records);
            }
        }
        Ok(records)
    }

    /// Danger: formulas read their inputs without the caller's rights. Check those with `kvarter_actors::may_read_inputs`.
    pub(crate) fn formula_source(&self) -> FormulaSource {
        FormulaSource { city: self.node.city.clone(), history: self.node.history.clone() }
    }

    /// Returns this caller with all rights. Danger: use it only to read what the caller's own rights were checked for.
    pub(crate) fn unrestricted(&self) -> Self {
        let mut caller = self.clone();
        caller.context.rights = None;
        caller
    }

    /// Returns the devices that have or had each of `names`. Danger: this ignores the caller's rights.
    pub(crate) async fn bearers(&self, names: BTreeSet<String>) -> Result<BTreeMap<String, Bearers>, Status> {
        self.node.city.bearers(names, None, own_context()).await.map_err(|failure| status::of_failure(&failure))
    }

    /// Returns the shards that may hold twins that have moved away from `district`, sorted by id.
    pub(crate) async fn shards_reached_from(&self, district: &str) -> Result<Vec<ShardId>, Status> {
        let mut shards = BTreeSet::new();
        let mut seen = BTreeSet::from([district.to_owned()]);
        let mut open = vec![district.to_owned()];
        while let Some(departed_from) = open.pop() {
            let Some(shard) = self.node.city.shard_of(&departed_from) else { continue };
            shards.insert(shard);
            let read = message::ReadNames { departed_from, ..Default::default() };
            let destinations = ask::ask(&self.node.city, shard, read, own_context()).await?.destinations;
            open.extend(destinations.into_iter().filter(|district| seen.insert(district.clone())));
        }
        Ok(Vec::from_iter(shards))
    }

    /// Starts watching a command for changes. This does not check rights, so call it only with a command that a shard
    /// has just returned to this caller.
    pub(crate) fn follow(&self, shard: ShardId, device: DeviceName, id: CommandId, current: message::Command) -> Watch {
        Watch { city: self.node.city.clone(), shard, device, id, current }
    }

    /// Serves a gateway's stream. The stream's requests to shards carry the caller's rights.
    pub(crate) fn connect(
        &self,
        registry: StreamRegistry,
        requests: Streaming<ConnectRequest>,
    ) -> Result<ResponseStream<ConnectResponse>, Status> {
        self.admit_stream()?;
        let caller = self.clone();
        let responses = self.node.lifetime.response_stream(GATEWAY_MESSAGES_MAX, |responses| async move {
            let city = caller.node.city.clone();
            let status = gateway::serve(city, &registry, &caller.node.lifetime, &caller, requests, responses).await;
            status.inspect(|status| caller.call.end_stream(status))
        });
        Ok(gateway::in_time(responses, Arc::clone(&self.ports().clock)))
    }

    /// Returns the status of all nodes and shards, and of the districts that the caller may see.
    pub(crate) async fn cluster_status(&self, roll_call: &RollCall) -> ClusterStatus {
        let open_to_certificates = self.node.access.policy().is_open_to_certificates();
        ClusterStatus { open_to_certificates, ..cluster_status::of(&self.node.city, self.rights(), roll_call).await }
    }

    /// Gives unrestricted access to the city if the caller has one of `permissions` for the whole city. Used for
    /// backups and the administration of nodes.
    pub(crate) fn whole_city(&self, permissions: &[Permission]) -> Result<&City, Status> {
        if permissions.iter().any(|permission| self.rights().allows_everywhere(*permission)) {
            return Ok(&self.node.city);
        }
        Err(status::forbidden(format!("this needs the role {} for the whole city", Role::names_with(permissions[0]))))
    }

    /// Passes `messages` on, but ends them with an error as soon as [`Self::rights_ended`] returns.
    pub(crate) fn while_allowed<T: Send + 'static>(
        self,
        messages: BoxStream<'static, Result<T, Status>>,
    ) -> ResponseStream<T> {
        let messages = messages.take_until(Box::pin(async move { self.rights_ended().await }));
        let items = stream::unfold(messages, async |mut messages| {
            let item = messages.next().await.or_else(|| messages.take_result().map(Err))?;
            Some((item, messages))
        });
        items.boxed()
    }
}
