//! The rows of a map, one for each device, as the shards last showed them. Start at [`Table::refresh`].

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use kvarter_actors::CallContext;
use kvarter_actors::message::{
    Consistency, Failure, GatewayClock, MapRead, ReadMap, shard_reply::Reply, shard_request::Request,
};
use kvarter_api::v1::{MapState, MapUpdate};
use kvarter_cluster::ShardId;
use kvarter_conventions::time::SECOND_US;
use tokio::sync::broadcast;
use tokio::time::Instant;

use super::Map;
use super::clocks::Clocks;
use super::names::Names;
use crate::api::{ask, route};

/// Once reads of a shard have failed for this long, its devices are shown as out of contact. An election takes less
/// time.
const FAILING_MAX: Duration = Duration::from_secs(4);
const STALENESS_MAX_MS: u32 = 2_000;
/// Maximum number of devices in one message to the clients that watch the map.
pub(super) const PART: usize = 50_000;

const NO_LEVEL: u8 = 255;

/// A device on the map.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Row {
    latitude: i32,
    longitude: i32,
    state: MapState,
    level: u8,
    is_recorded: bool,
}

#[derive(Default)]
pub(super) struct Table {
    /// Broadcasts changes to the watchers. It is set while a task keeps the table current; dropping it ends all their
    /// streams.
    pub(super) changes: Option<broadcast::Sender<MapUpdate>>,
    /// Whether every shard has answered at least once.
    is_complete: bool,
    shards: BTreeMap<ShardId, Shard>,
    rows: Vec<Row>,
    /// The kind of each row, as an index in `kind_names`.
    kinds: Vec<u16>,
    kind_names: Vec<String>,
    names: Names,
    clocks: Clocks,
}

#[derive(Default)]
struct Shard {
    /// Each device's number in the shard, in ascending order, and the number of its row.
    rows: Vec<(u32, u32)>,
    /// The memo from the shard's last answer for each page of devices, keyed by the page's first device number. A memo
    /// is an opaque token: sending it back makes the shard report only what has changed since. It is therefore kept
    /// only while the rows still match that answer.
    memos: BTreeMap<u32, Bytes>,
    /// The lowest number of a device that the shard has reported without a name and kind, so that it could not be added
    /// to the map. This happens when a change of labels makes an existing device visible to the caller.
    undescribed: Option<u32>,
    /// When reads of this shard began to fail, if they are failing now.
    failing_since: Option<Instant>,
}

impl Shard {
    /// Returns the lowest device number for which the map still needs a name and kind. The shard includes those for all
    /// devices from this number on.
    fn described_from(&self) -> u32 {
        self.undescribed.unwrap_or_else(|| self.rows.last().map_or(0, |(last, _)| last.saturating_add(1)))
    }
}

impl Table {
    /// Polls all shards, and returns the numbers of the rows that are new or changed, in ascending order.
    pub(super) async fn refresh(&mut self, map: &Map) -> Vec<u32> {
        let mut changed = Vec::new();
        let gateways = self.read_shards(map, &mut changed).await;
        if self.clocks.update(&gateways) {
            // The clock of a gateway that replays recorded data has jumped, so the shards computed the devices' states
            // for the wrong time. Read the states again.
            self.read_shards(map, &mut changed).await;
        }
        changed.sort_unstable();
        changed.dedup();
        changed
    }

    /// Reads all shards into the table, and returns what they report about the clocks of gateways.
    async fn read_shards(&mut self, map: &Map, changed: &mut Vec<u32>) -> Vec<GatewayClock> {
        let mut gateways = Vec::new();
        let all = route::shards(&map.city);
        for shard in all.iter().copied() {
            match self.read_shard(map, shard, changed).await {
                Ok(found) => gateways.extend(found),
                Err(Failure { message, .. }) => {
                    tracing::debug!(%shard, message, "the map is missing changes of a shard");
                    self.lose(shard, changed);
                }
            }
        }
        self.is_complete = all.iter().all(|shard| self.shards.contains_key(shard));
        gateways
    }

    async fn read_shard(
        &mut self,
        map: &Map,
        id: ShardId,
        changed: &mut Vec<u32>,
    ) -> Result<Vec<GatewayClock>, Failure> {
        let (mut from, mut gateways) = (0, Vec::new());
        loop {
            let shard = self.shards.get(&id);
            let request = Request::ReadMap(ReadMap {
                from,
                described_from: shard.map_or(0, Shard::described_from),
                memo: shard.and_then(|shard| shard.memos.get(&from)).cloned().unwrap_or_default(),
                behind_us: self.clocks.city_behind_us(),
                recorded: self.clocks.recorded(),
                consistency: Some(Consistency { staleness_max_ms: STALENESS_MAX_MS }),
            });
            let context =
                CallContext { deadline: Duration::from_secs(2), rights: map.rights.clone(), ..CallContext::default() };
            let Reply::MapRead(read) = ask::put(&map.city, id, request, context).await? else { return Ok(gateways) };
            self.take(id, from, &read, changed);
            gateways.extend(read.gateways);
            let Some(next) = read.next else { return Ok(gateways) };
            from = next;
            tokio::task::yield_now().await;
        }
    }

    /// Merges one page of a shard's devices into the table. The page begins at the device number `from`.
    fn take(&mut self, id: ShardId, from: u32, read: &MapRead, changed: &mut Vec<u32>) {
        let mut shard = self.shards.remove(&id).unwrap_or_default();
        shard.failing_since = None;
        let described_from = shard.described_from();
        let page = from..read.next.unwrap_or(u32::MAX).max(from);
        shard.undescribed.take_if(|number| page.contains(number));
        shard.memos.retain(|first, _| !page.contains(first));
        shard.memos.insert(from, read.memo.clone());
        let mut described = read.described.iter();
        let index_of = |number: u32| shard.rows.partition_point(|(device, _)| *device < number);
        let mut expected = shard.rows[index_of(page.start)..index_of(page.end)].iter().copied().peekable();
        let mut added = Vec::new();
        for (place, number) in read.devices.iter().copied().enumerate() {
            while let Some((_, missing)) = expected.next_if(|(device, _)| *device < number) {
                if !read.is_partial {
                    self.set_gone(missing, changed);
                }
            }
            let row = Row {
                latitude: read.latitudes[place],
                longitude: read.longitudes[place],
                state: MapState::try_from(i32::try_from(read.states[place]).unwrap_or_default()).unwrap_or_default(),
                level: u8::try_from(read.levels[place]).unwrap_or(NO_LEVEL),
                is_recorded: read.recorded[place],
            };
            let identity = if number >= described_from { described.next() } else { None };
            if let Some((_, known)) = expected.next_if(|(device, _)| *device == number) {
                // Watchers get the name of a row only once, so a renamed device needs a new row.
                if let Some(renamed) = read.renamed.get(&number).filter(|it| !self.names.is(known as usize, &it.name)) {
                    self.set_gone(known, changed);
                    let new = self.add(row, &renamed.name, &renamed.kind);
                    added.push((number, new));
                    changed.push(new);
                    continue;
                }
                let old = &mut self.rows[known as usize];
                if *old != row {
                    *old = row;
                    changed.push(known);
                }
            } else if let Some(identity) = identity {
                let new = self.add(row, &identity.name, &identity.kind);
                added.push((number, new));
                changed.push(new);
            } else {
                shard.undescribed = Some(shard.undescribed.map_or(number, |lowest| lowest.min(number)));
                shard.memos.remove(&from);
            }
        }
        if !read.is_partial {
            expected.for_each(|(_, missing)| self.set_gone(missing, changed));
        }
        if !added.is_empty() {
            shard.rows.retain(|(device, _)| added.binary_search_by_key(device, |(number, _)| *number).is_err());
            shard.rows.extend(added);
            shard.rows.sort();
        }
        self.shards.insert(id, shard);
    }

    fn add(&mut self, row: Row, name: &str, kind: &str) -> u32 {
        let kind = self.kind_names.iter().position(|known| known == kind).unwrap_or_else(|| {
            self.kind_names.push(kind.to_owned());
            self.kind_names.len() - 1
        });
        self.rows.push(row);
        self.kinds.push(u16::try_from(kind).unwrap_or(u16::MAX));
        self.names.push(name);
        u32::try_from(self.rows.len() - 1).unwrap_or(u32::MAX)
    }

    pub(super) fn row_count(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn gone(&self) -> usize {
        self.rows.iter().filter(|row| row.state == MapState::Gone).count()
    }

    fn set_gone(&mut self, number: u32, changed: &mut Vec<u32>) {
        let row = &mut self.rows[number as usize];
        if row.state != MapState::Gone {
            row.state = MapState::Gone;
            changed.push(number);
        }
    }

    /// Handles a failed read of a shard. Once its reads have failed for long enough, marks its devices as out of
    /// contact.
    fn lose(&mut self, id: ShardId, changed: &mut Vec<u32>) {
        let Some(shard) = self.shards.get_mut(&id) else { return };
        if shard.failing_since.get_or_insert_with(Instant::now).elapsed() < FAILING_MAX {
            return;
        }
        shard.memos.clear();
        for (_, number) in &shard.rows {
            let row = &mut self.rows[*number as usize];
            if !matches!(row.state, MapState::Gone | MapState::NoContact) {
                row.state = MapState::NoContact;
                changed.push(*number);
            }
        }
    }

    /// Returns the whole map as one or more messages.
    pub(super) fn complete(&self) -> Vec<MapUpdate> {
        let all: Vec<u32> = (0..self.rows.len()).map(|row| u32::try_from(row).unwrap_or(u32::MAX)).collect();
        let none = all.is_empty().then_some(&[][..]);
        all.chunks(PART).chain(none).map(|part| self.update(part, 0)).collect()
    }

    /// Builds the map update for the devices with the row `numbers`, which must be ascending. Clients already have the
    /// first `known` rows. For later rows, the update also includes the name and kind.
    pub(super) fn update(&self, numbers: &[u32], known: usize) -> MapUpdate {
        let rows = || numbers.iter().map(|number| &self.rows[*number as usize]);
        let new_until = numbers.last().map_or(0, |last| *last as usize + 1);
        let new_from = numbers.first().map_or(0, |first| known.clamp(*first as usize, new_until));
        let lag = |lag_us: i64| (lag_us > 0).then_some(prost_types::Duration { seconds: lag_us / SECOND_US, nanos: 0 });
        MapUpdate {
            devices: numbers.to_vec(),
            latitudes: rows().map(|row| row.latitude).collect(),
            longitudes: rows().map(|row| row.longitude).collect(),
            states: rows().map(|row| row.state.into()).collect(),
            levels: rows().map(|row| row.level.into()).collect(),
            recorded: rows().map(|row| row.is_recorded).collect(),
            names: self.names.lines(new_from..new_until),
            new_from: u32::try_from(new_from).unwrap_or(u32::MAX),
            kinds: self.kinds[new_from..new_until].iter().map(|kind| (*kind).into()).collect(),
            kind_names: if new_from < new_until { self.kind_names.clone() } else { Vec::new() },
            behind: lag(self.clocks.city_behind_us()),
            recorded_behind: lag(self.clocks.recorded_behind_us()),
            complete: self.is_complete,
        }
    }
}

#[cfg(test)]
mod tests;
