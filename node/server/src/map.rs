//! Maintains the data that a map of the city shows, for `MapService`. Callers that may read the same twins share one
//! map, which exists only while somebody watches it.
//!
//! Every second, or less often in a large city, each shard is polled for the locations and states of devices that may
//! have changed, and the changes are sent to all watchers. That costs less than following the feed, which contains
//! every reading.

mod clocks;
mod names;
mod pace;
mod table;

use std::sync::{Arc, Weak};

use kvarter_access::{Permission, Rights};
use kvarter_actors::City;
use kvarter_api::v1::MapUpdate;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Mutex, broadcast, mpsc};
use tokio::time::{Instant, sleep};
use tonic::Status;

use self::pace::Pace;
use self::table::{PART, Table};
use crate::api::{Lifetime, status};

/// Number of messages that a watcher may fall behind before its stream is ended.
const BEHIND_MAX: usize = 16;
/// A map is rebuilt once this many of its twins have gone, for example by being retired. Clients refer to the map's
/// rows by number, so single rows cannot be freed.
const GONE_MAX: usize = 100_000;

/// The maps that are currently being watched on this node.
pub(crate) struct Maps {
    city: City,
    lifetime: Lifetime,
    open: parking_lot::Mutex<Vec<Weak<Map>>>,
}

impl Maps {
    pub(crate) fn new(city: City, lifetime: Lifetime) -> Self {
        Self { city, lifetime, open: parking_lot::Mutex::default() }
    }

    /// Returns the map of the twins that `rights` allow reading. Callers with the same read rights share it.
    pub(crate) fn of(&self, rights: &Rights) -> Arc<Map> {
        let rights = (!rights.allows_for_all_twins(Permission::Read)).then(|| rights.only(Permission::Read));
        let mut open = self.open.lock();
        open.retain(|map| map.strong_count() > 0);
        if let Some(shared) = open.iter().filter_map(Weak::upgrade).find(|map| map.rights == rights) {
            return shared;
        }
        let (city, lifetime) = (self.city.clone(), self.lifetime.clone());
        let map = Arc::new(Map { city, rights, lifetime, table: Mutex::default() });
        open.push(Arc::downgrade(&map));
        map
    }
}

pub(crate) struct Map {
    city: City,
    /// The rights with which this map queries the shards. `None` means the whole city.
    rights: Option<Rights>,
    lifetime: Lifetime,
    table: Mutex<Table>,
}

impl Map {
    /// Sends the whole map and then its changes, until `messages` is closed.
    pub(crate) async fn watch(self: Arc<Self>, messages: mpsc::Sender<MapUpdate>) -> Option<Status> {
        let (mut complete, mut changes) = {
            let mut table = self.table.lock().await;
            if table.changes.is_none() {
                table.refresh(&self).await;
            }
            let changes = table.changes.get_or_insert_with(|| {
                let (changes, _) = broadcast::channel(BEHIND_MAX);
                self.lifetime.tasks.spawn(Arc::clone(&self).keep(changes.clone()));
                changes
            });
            let changes = changes.subscribe();
            (table.complete(), changes)
        };
        let last = complete.len() - 1;
        complete[..last].iter_mut().for_each(|part| part.complete = false);
        for part in complete {
            messages.send(part).await.ok()?;
        }
        loop {
            let update = tokio::select! {
                () = messages.closed() => return None,
                update = changes.recv() => update,
            };
            match update {
                Ok(update) => messages.send(update).await.ok()?,
                Err(RecvError::Lagged(_)) => return Some(status::too_slow()),
                Err(RecvError::Closed) => return Some(status::map_renewed()),
            }
        }
    }

    /// Polls the shards for changes until nobody watches the map, or `GONE_MAX` more of its twins have disappeared, for
    /// example by being retired.
    async fn keep(self: Arc<Self>, changes: broadcast::Sender<MapUpdate>) {
        let gone_max = self.table.lock().await.gone() + GONE_MAX;
        let mut pace = Pace::new();
        while self.lifetime.drain.run_until_cancelled(sleep(pace.pause)).await.is_some() {
            let mut table = self.table.lock().await;
            if changes.receiver_count() == 0 || table.gone() > gone_max {
                *table = Table::default();
                return;
            }
            let began = Instant::now();
            let known = table.row_count();
            let changed = table.refresh(&self).await;
            if pace.on_read(began.elapsed(), table.row_count(), !changed.is_empty()) {
                for part in changed.chunks(PART).chain(changed.is_empty().then_some(&[][..])) {
                    // Sending fails only if the last watcher has just left, which is harmless.
                    drop(changes.send(table.update(part, known)));
                }
            }
        }
    }
}
