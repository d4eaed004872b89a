//! The ractor actor around the [`CityRouter`]s. It reads each shard's feed once for all city-wide services.
//!
//! A service asks for its next batch only after it has processed the last one, so mailboxes cannot grow.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_cluster::{LogIndex, ShardId};
use kvarter_control::Definition;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use crate::message::Failure;
use crate::runtime::city::CityFeed;
use crate::runtime::shard::ShardContext;
use crate::service::city_router::{CityBatch, CityRouter, Sources};

pub(crate) struct CityReader;

/// Requests a batch with a service's readings after the log entry `after`. If no entry is read before `deadline`, the
/// reply is an empty batch whose position is still `after`.
pub(crate) struct SendBatch {
    pub(super) service: Definition,
    pub(super) shard: ShardId,
    pub(super) sources: Arc<Sources>,
    pub(super) after: LogIndex,
    pub(super) deadline: Instant,
    pub(super) reply: oneshot::Sender<Result<CityBatch, Failure>>,
}

pub(crate) struct Feeds {
    ctx: Arc<ShardContext>,
    routers: BTreeMap<ShardId, CityRouter>,
}

impl Actor for CityReader {
    type Msg = SendBatch;
    type State = Feeds;
    type Arguments = Arc<ShardContext>;

    async fn pre_start(&self, _: ActorRef<SendBatch>, ctx: Self::Arguments) -> Result<Feeds, ActorProcessingErr> {
        Ok(Feeds { ctx, routers: BTreeMap::new() })
    }

    async fn handle(
        &self,
        _: ActorRef<SendBatch>,
        request: SendBatch,
        feeds: &mut Feeds,
    ) -> Result<(), ActorProcessingErr> {
        let batch = feeds.batch(&request).await;
        // A send error is ignored: if the service's actor has ended, its replacement asks for the same readings again.
        drop(request.reply.send(batch));
        Ok(())
    }
}

impl Feeds {
    /// Returns the next batch for a service. The feed is read only if no entries are already buffered from a read for
    /// another service.
    async fn batch(&mut self, request: &SendBatch) -> Result<CityBatch, Failure> {
        let SendBatch { service, shard, sources, after, deadline, .. } = request;
        let router = self.routers.entry(*shard).or_default();
        let waiting = router.take(service, sources, *after);
        if waiting.position > *after {
            return Ok(waiting);
        }
        let mut feed = CityFeed::new(Arc::clone(&self.ctx.city), *shard, *after);
        let entries = timeout_at(*deadline, feed.next()).await.unwrap_or(Ok(Vec::new()))?;
        let catalog = self.ctx.city.catalog_for(&entries).await?;
        let began = Instant::now();
        router.read(*after, &entries, feed.position(), &catalog);
        self.ctx.city.counters.add_service_time("reader", began.elapsed());
        Ok(router.take(service, sources, *after))
    }
}
