//! Gathers the twins for one run of a city-wide service. Twins in a local replica are read in place, and the others are
//! copied from another node. Twins in districts that are reserved for fault drills are left out.
//!
//! A run has to wait for other nodes. Holding a view of the state during that time would keep the old version of every
//! changed page in memory. So a run keeps only the numbers of local twins, and takes a view just while it reads them.
//! It therefore sees their newest values.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{ShardHandle, ShardId, View};
use kvarter_control::Lookups;
use kvarter_conventions::without_drills;
use tokio::time::timeout;

use crate::message::{self, Failure};
use crate::runtime::city::Inner;
use crate::service::city_calls::{Listing, STALENESS_MAX_MS, confirmed_index, list, look_up};
use crate::service::listed_twins::{ListedTwin, ListedTwins};
use crate::twins::read::is_listed_by_kind;
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

/// How long to wait for a local replica to catch up with its leader. This is enough for several commits. After it, the
/// twins are copied from the leader instead.
const CATCH_UP_MAX: Duration = Duration::from_millis(100);

/// The twins of some kinds in one shard, by kind and then by number.
pub(super) struct ShardTwins {
    listing: Listing,
    /// The local replica, if it was fresh enough. In that case, `numbers` refer to twins in it, and `copies` is empty.
    replica: Option<ShardHandle>,
    numbers: Vec<DeviceNumber>,
    copies: Vec<message::Twin>,
}

/// All twins that one run of a service reads.
#[derive(Default)]
pub(super) struct CityTwins {
    pub(super) shards: Vec<ShardTwins>,
    lookups: Lookups,
    looked_up: Vec<message::Twin>,
    /// The twins of the service's own kind, which hold its settings.
    pub(super) own: Vec<message::Twin>,
}

impl ShardTwins {
    /// Finds the twins of `kinds` in `shard`, except finished records, such as completed work orders. The result may be
    /// stale by a few seconds.
    pub(super) async fn followed(city: &Inner, shard: ShardId, kinds: &[&str]) -> Result<Self, Failure> {
        let age_max = Duration::from_millis(STALENESS_MAX_MS.into());
        let is_fresh = |replica: &ShardHandle| replica.staleness().is_some_and(|age| age <= age_max);
        Self::find(city, shard, city.cluster.shard(shard).filter(is_fresh), kinds, Listing::Followed).await
    }

    /// Finds all twins of `kinds` in `shard`, including every change that was acknowledged before the call.
    pub(super) async fn current(city: &Inner, shard: ShardId, kinds: &[&str]) -> Result<Self, Failure> {
        let mut replica = city.cluster.shard(shard).filter(|_| !kinds.is_empty());
        if let Some(local) = &replica {
            let confirmed = confirmed_index(city, shard).await?;
            if timeout(CATCH_UP_MAX, local.wait_until_applied(confirmed)).await.is_err() {
                replica = None;
            }
        }
        Self::find(city, shard, replica, kinds, Listing::Own).await
    }

    async fn find(
        city: &Inner,
        shard: ShardId,
        replica: Option<ShardHandle>,
        kinds: &[&str],
        listing: Listing,
    ) -> Result<Self, Failure> {
        let mut found = Self { listing, replica, numbers: Vec::new(), copies: Vec::new() };
        for kind in kinds {
            if let Some(view) = found.view() {
                found.numbers.extend(view.state.of_kind(kind, DeviceNumber(0)).map(TwinRef::number));
            } else {
                list(city, shard, kind, listing, &mut found.copies).await?;
            }
            // Yield after each kind, so that a long list of kinds does not block other tasks.
            tokio::task::yield_now().await;
        }
        Ok(found)
    }

    pub(super) fn read<T>(&self, catalog: &Catalog, work: impl FnOnce(&[ListedTwin<'_>]) -> T) -> T {
        let view = self.view();
        work(&self.twins(view.as_ref().map(|view| &view.state), catalog))
    }

    fn view(&self) -> Option<Arc<View<ShardState>>> {
        self.replica.as_ref().map(ShardHandle::view)
    }

    /// Returns the twins that were found. `state` must be the state of `self.replica`, if there is one.
    fn twins<'a>(&'a self, state: Option<&'a ShardState>, catalog: &Catalog) -> Vec<ListedTwin<'a>> {
        let skips_closed = self.listing == Listing::Followed;
        let in_place = self.numbers.iter().filter_map(|number| state?.device(*number));
        let in_place = in_place.filter(|twin| is_listed_by_kind(*twin, skips_closed));
        let in_place = without_drills(in_place).map(ListedTwin::InPlace);
        let mut twins: Vec<_> = in_place.chain(without_drills(&self.copies).map(ListedTwin::Copied)).collect();
        if skips_closed {
            // A finished record, such as a completed work order, normally has an expiry time, which the filter above
            // checks. Older releases set none, so check the record's status too.
            twins.retain(|twin| !twin.is_closed(catalog));
        }
        twins
    }
}

impl CityTwins {
    /// Adds the twins that a service has asked for. A twin that is looked up by name replaces the version listed from
    /// its shard.
    pub(super) async fn look_up(&mut self, city: &Inner, lookups: Lookups) -> Result<(), Failure> {
        self.looked_up = look_up(city, &lookups).await?;
        self.lookups = lookups;
        Ok(())
    }

    /// Calls `work` with all twins of the run. `service` is the name of the service's twin, `city/{service}`.
    pub(super) fn read<T>(&self, catalog: &Catalog, service: &str, work: impl FnOnce(&ListedTwins<'_>) -> T) -> T {
        let views: Vec<_> = self.shards.iter().map(ShardTwins::view).collect();
        let mut twins = Vec::new();
        for (shard, view) in self.shards.iter().zip(&views) {
            twins.extend(shard.twins(view.as_ref().map(|view| &view.state), catalog));
        }
        if !self.lookups.names.is_empty() || !self.lookups.areas.is_empty() {
            twins.retain(|twin| !self.lookups.names.contains(twin.name()));
            twins.extend(without_drills(&self.looked_up).map(ListedTwin::Copied));
            let mut seen = BTreeSet::new();
            twins.retain(|twin| seen.insert(twin.name()));
        }
        twins.extend(self.own.iter().map(ListedTwin::Copied));
        work(&ListedTwins::of(twins, catalog, service))
    }
}

#[cfg(test)]
mod tests;
