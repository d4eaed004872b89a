//! Looks up the lives of devices across shards, by name or by id. [`crate::twins::identity`] explains how they are stored.
//!
//! These lookups ignore the rights of callers. Check [`DeviceLife::access_target`] before showing a result.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{BoxFuture, join_all};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceId, district_of_short};

use super::{CallContext, City};
use crate::Bearers;
use crate::message::{self, DeviceLife, Failure, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::twins::read::LIST_MAX;

/// The lives that a lookup has found so far. A device that is moving may be found in two shards.
#[derive(Default)]
struct FoundLives(BTreeMap<DeviceId, DeviceLife>);

impl FoundLives {
    /// Adds `lives`, and keeps the more recent one of two that have the same id.
    fn add(&mut self, lives: Vec<DeviceLife>) {
        for life in lives {
            let Some(id) = life.device_id() else { continue };
            if self.0.get(&id).is_none_or(|known| known.names.len() < life.names.len()) {
                self.0.insert(id, life);
            }
        }
    }
}

impl City {
    /// Returns the devices that have or had each of `names`. With a `consistency` that allows stale reads, this works
    /// while shards have no leader.
    pub fn bearers(
        &self,
        names: BTreeSet<String>,
        consistency: Option<message::Consistency>,
        context: CallContext,
    ) -> BoxFuture<'_, Result<BTreeMap<String, Bearers>, Failure>> {
        Box::pin(async move {
            let read = message::ReadLives { consistency, ..Default::default() };
            let found = self.follow_names(&names, read, &context).await?;
            Ok(by_name(names, &found))
        })
    }

    /// Like [`Self::bearers`], but finds none for a name with only one bearer that has never had another name. Most names
    /// are like that, so this is much cheaper for many names.
    pub fn bearers_of_changed_names(
        &self,
        mut names: BTreeSet<String>,
        consistency: Option<message::Consistency>,
        context: CallContext,
    ) -> BoxFuture<'_, Result<BTreeMap<String, Bearers>, Failure>> {
        Box::pin(async move {
            let read = message::ReadLives { consistency, skips_plain_names: true, ..Default::default() };
            let found = self.follow_names(&names, read, &context).await?;
            let changed = found.0.values().flat_map(|life| &life.names).filter_map(|period| names.take(&period.name));
            Ok(by_name(changed.collect(), &found))
        })
    }

    /// Reads the lives under `names` with the options of `read`, and then under all names to which devices have gone.
    async fn follow_names(
        &self,
        names: &BTreeSet<String>,
        mut read: message::ReadLives,
        context: &CallContext,
    ) -> Result<FoundLives, Failure> {
        let mut found = FoundLives::default();
        let mut followed = BTreeSet::new();
        let mut unread: Vec<String> = names.iter().cloned().collect();
        while !unread.is_empty() {
            for (shard, batch) in self.names_by_shard(std::mem::take(&mut unread)) {
                for batch in batch.chunks(LIST_MAX) {
                    let request = message::ReadLives { names: batch.to_vec(), ..read.clone() };
                    let answer = self.read_lives(shard, request, context).await?;
                    found.add(answer.lives);
                    unread.extend(answer.next_names.into_iter().filter(|name| followed.insert(name.clone())));
                }
            }
            read.skips_plain_names = false;
        }
        Ok(found)
    }

    /// Returns the lives of those `ids` that exist. An id does not say where its device is, so all shards are asked.
    /// A shard that fails causes an error only if some id was not found elsewhere.
    pub fn lives(
        &self,
        ids: BTreeSet<DeviceId>,
        consistency: Option<message::Consistency>,
        context: CallContext,
    ) -> BoxFuture<'_, Result<BTreeMap<DeviceId, DeviceLife>, Failure>> {
        Box::pin(async move {
            let shards: Vec<ShardId> = self.cluster().meta().shards.keys().copied().collect();
            let stored_ids: Vec<u64> = ids.iter().map(|id| DeviceId::to_message(Some(*id))).collect();
            let mut found = FoundLives::default();
            let mut failure = None;
            for ids in stored_ids.chunks(LIST_MAX) {
                let request = message::ReadLives { ids: ids.to_vec(), consistency, ..Default::default() };
                let reads = shards.iter().map(|shard| self.read_lives(*shard, request.clone(), &context));
                for read in join_all(reads).await {
                    match read {
                        Ok(read) => found.add(read.lives),
                        Err(failed) => failure = Some(failed),
                    }
                }
            }
            match failure {
                Some(failure) if found.0.len() < ids.len() => Err(failure),
                _ => Ok(found.0),
            }
        })
    }

    /// Returns a page of the retired devices of `shard`, and the request for the next page if there may be one.
    pub async fn retired_lives(
        &self,
        shard: ShardId,
        page: message::RetiredLives,
        consistency: Option<message::Consistency>,
        context: CallContext,
    ) -> Result<(Vec<DeviceLife>, Option<message::RetiredLives>), Failure> {
        let request = message::ReadLives { retired: Some(page), consistency, ..Default::default() };
        let lives = self.read_lives(shard, request, &context).await?.lives;
        let next = lives.get(LIST_MAX - 1).map(|last| message::RetiredLives { after_id: last.id, ..page });
        Ok((lives, next))
    }

    /// Returns the retired and the moving devices of `shard` that pass `filter`.
    pub async fn absent_lives(
        &self,
        shard: ShardId,
        filter: message::AddressFilter,
        context: &CallContext,
    ) -> Result<Vec<DeviceLife>, Failure> {
        let request = message::ReadLives { addresses: Some(Box::new(filter)), ..Default::default() };
        Ok(self.read_lives(shard, request, context).await?.lives)
    }

    /// Groups names by the shard of their district, and leaves out those whose district does not exist.
    pub fn names_by_shard(&self, names: impl IntoIterator<Item = String>) -> BTreeMap<ShardId, Vec<String>> {
        let mut by_shard = BTreeMap::<ShardId, Vec<String>>::new();
        for name in names {
            if let Some(shard) = self.shard_of(district_of_short(&name)) {
                by_shard.entry(shard).or_default().push(name);
            }
        }
        by_shard
    }

    async fn read_lives(
        &self,
        shard: ShardId,
        read: message::ReadLives,
        context: &CallContext,
    ) -> Result<message::LivesRead, Failure> {
        // A replica that has had no leader since its start does not know its age, and would refuse a stale read.
        let is_of_any_age = read.consistency.is_some_and(|consistency| consistency.staleness_max_ms == u32::MAX);
        let may_read_here = is_of_any_age && !self.cluster().is_left_behind(shard);
        if may_read_here && let Some(view) = self.view(shard).filter(|view| view.applied.0 > 0) {
            return view.state.read_lives(&read);
        }
        let request = message::ShardRequest::new(shard, Request::ReadLives(read));
        match self.call(request, CallContext { rights: None, ..context.clone() }).await? {
            Reply::LivesRead(read) => Ok(read),
            _ => Err(Failure::new(FailureReason::Unknown, "a lookup of devices got the answer to another request")),
        }
    }
}

fn by_name(names: BTreeSet<String>, found: &FoundLives) -> BTreeMap<String, Bearers> {
    let mut lives_by_name = BTreeMap::<&str, Vec<&DeviceLife>>::new();
    for life in found.0.values() {
        let distinct: BTreeSet<&str> = life.names.iter().map(|period| period.name.as_str()).collect();
        for name in distinct {
            lives_by_name.entry(name).or_default().push(life);
        }
    }
    let with_bearers = |name: String| {
        let lives = lives_by_name.get(name.as_str()).into_iter().flatten().copied();
        let bearers = Bearers::new(&name, lives);
        (name, bearers)
    };
    names.into_iter().map(with_bearers).collect()
}
