//! Gathers the twins for one run of a city-wide service. Those of a local replica are read in place, and the others are
//! copied from another node. Twins of drill districts are left out.
//!
//! A run waits for other nodes, and a view that it held meanwhile would keep every page that changes. So it keeps only the
//! numbers of local twins, and takes a view while it reads them. They then have their newest values.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{ShardHandle, ShardId, View};
use kvarter_control::Lookups;
use kvarter_conventions::without_drills;
use tokio::time::timeout;

use crate::city::Inner;
use crate::message::{self, Failure};
use crate::read::is_listed_by_kind;
use crate::service::city_calls::{Listing, STALENESS_MAX_MS, confirmed_index, list, look_up};
use crate::service::listed_twins::{ListedTwin, ListedTwins};
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

/// A local replica may take this long to apply what its leader has, which is several commits. Then twins are copied.
const CATCH_UP_MAX: Duration = Duration::from_millis(100);

/// The twins of some kinds in one shard, by kind and then by number.
pub(super) struct ShardTwins {
    listing: Listing,
    /// The local replica, if it was current enough. `numbers` are in it, and there are no `copies`.
    replica: Option<ShardHandle>,
    numbers: Vec<DeviceNumber>,
    copies: Vec<message::Twin>,
}

/// All twins of a run.
#[derive(Default)]
pub(super) struct CityTwins {
    pub(super) shards: Vec<ShardTwins>,
    lookups: Lookups,
    looked_up: Vec<message::Twin>,
    /// Those of the service's own kind.
    pub(super) own: Vec<message::Twin>,
}

impl ShardTwins {
    /// As they were some seconds ago at the most, and without closed records.
    pub(super) async fn followed(city: &Inner, shard: ShardId, kinds: &[&str]) -> Result<Self, Failure> {
        let age_max = Duration::from_millis(STALENESS_MAX_MS.into());
        let is_fresh = |replica: &ShardHandle| replica.staleness().is_some_and(|age| age <= age_max);
        Self::find(city, shard, city.cluster.shard(shard).filter(is_fresh), kinds, Listing::Followed).await
    }

    /// All, with every change that was acknowledged before the call.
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
            // Many kinds would keep the thread from other tasks.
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

    /// `state` is that of its replica.
    fn twins<'a>(&'a self, state: Option<&'a ShardState>, catalog: &Catalog) -> Vec<ListedTwin<'a>> {
        let skips_closed = self.listing == Listing::Followed;
        let in_place = self.numbers.iter().filter_map(|number| state?.device(*number));
        let in_place = in_place.filter(|twin| is_listed_by_kind(*twin, skips_closed));
        let in_place = without_drills(in_place).map(ListedTwin::InPlace);
        let mut twins: Vec<_> = in_place.chain(without_drills(&self.copies).map(ListedTwin::Copied)).collect();
        if skips_closed {
            // Older programs have closed records without giving them an end.
            twins.retain(|twin| !twin.is_closed(catalog));
        }
        twins
    }
}

impl CityTwins {
    /// Adds the twins that a service has asked for. Those that it names replace the ones of their shards.
    pub(super) async fn look_up(&mut self, city: &Inner, lookups: Lookups) -> Result<(), Failure> {
        self.looked_up = look_up(city, &lookups).await?;
        self.lookups = lookups;
        Ok(())
    }

    /// `service` is `city/{service}`.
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
