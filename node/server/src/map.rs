//! What a map shows of the city, for `MapService`. Callers who may read the same twins share a map, which is kept only
//! while somebody watches.
//!
//! Every second, or less often in a large city, each shard is asked for the places and states of its devices that may have
//! changed, and what has changed goes to all watchers. That costs less than to follow the feed, which has every reading.

mod clocks;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use kvarter_access::{Permission, Rights};
use kvarter_actors::message::{
    Consistency, Failure, GatewayClock, MapRead, ReadMap, shard_reply::Reply, shard_request::Request,
};
use kvarter_actors::{CallContext, City};
use kvarter_api::v1::{MapState, MapUpdate};
use kvarter_cluster::ShardId;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Mutex, broadcast, mpsc};
use tokio::time::{Instant, sleep};
use tonic::Status;

use self::clocks::Clocks;
use crate::api::{Lifetime, ask, route, status};

const INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a look is so many times as long as the look, up to [`QUIET_MAX`].
const SHARE: u32 = 10;
/// A map of this many devices always pauses for [`QUIET_MAX`], since each look costs the nodes and all watchers more.
const LARGE_MAP_ROWS: f64 = 1_000_000.0;
/// Without changes, an empty message comes after this time.
const QUIET_MAX: Duration = Duration::from_secs(5);
/// A shard that has not answered for this long, and for two reads in a row, is out of contact with all its devices.
const SILENT: Duration = Duration::from_secs(5);
const STALENESS_MAX_MS: u32 = 2_000;
/// Devices in one message.
const PART: usize = 50_000;
/// Messages that a watcher may be behind.
const BEHIND_MAX: usize = 16;
/// Twins that may leave a map before it begins anew. Watchers know rows by number, so no row can be freed earlier.
const GONE_MAX: usize = 100_000;

const NO_LEVEL: u8 = 255;

/// The maps on this node.
pub(crate) struct Maps {
    city: City,
    lifetime: Lifetime,
    open: parking_lot::Mutex<Vec<Weak<Map>>>,
}

impl Maps {
    pub(crate) fn new(city: City, lifetime: Lifetime) -> Self {
        Self { city, lifetime, open: parking_lot::Mutex::default() }
    }

    /// The map of the twins that `rights` allow to read.
    pub(crate) fn of(&self, rights: &Rights) -> Arc<Map> {
        let rights = (!rights.allows_everywhere(Permission::Read)).then(|| rights.only(Permission::Read));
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
    /// With these it asks the shards.
    rights: Option<Rights>,
    lifetime: Lifetime,
    table: Mutex<Table>,
}

impl Map {
    /// Sends everything, then what changes, until `messages` is closed.
    pub(crate) async fn watch(self: Arc<Self>, messages: mpsc::Sender<MapUpdate>) -> Option<Status> {
        let (mut complete, mut changes) = {
            let mut table = self.table.lock().await;
            if table.changes.is_none() {
                table.look(&self).await;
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

    /// Looks for changes until nobody watches, or too many twins are gone.
    async fn keep(self: Arc<Self>, changes: broadcast::Sender<MapUpdate>) {
        let gone_max = self.table.lock().await.gone() + GONE_MAX;
        let (mut pause, mut told) = (INTERVAL, Instant::now());
        while self.lifetime.drain.run_until_cancelled(sleep(pause)).await.is_some() {
            let mut table = self.table.lock().await;
            if changes.receiver_count() == 0 || table.gone() > gone_max {
                *table = Table::default();
                return;
            }
            let began = Instant::now();
            let known = table.rows.len();
            let changed = table.look(&self).await;
            pause = pause_after(began.elapsed(), table.rows.len());
            if !changed.is_empty() || is_heartbeat_due(told.elapsed(), pause) {
                for part in changed.chunks(PART).chain(changed.is_empty().then_some(&[][..])) {
                    // An error only says that the last watcher has just left.
                    drop(changes.send(table.update(part, known)));
                }
                told = Instant::now();
            }
        }
    }
}

/// The pause after a look at `rows` devices. It grows with their square, so that half a million still get 1.25 s.
fn pause_after(look: Duration, rows: usize) -> Duration {
    let size = rows as f64 / LARGE_MAP_ROWS;
    let pause = QUIET_MAX.mul_f64(size * size).max(look * SHARE);
    // A look also takes long while it waits for a shard, and pages take a longer silence for a dead node.
    pause.clamp(INTERVAL, QUIET_MAX)
}

/// Whether an empty message would be more than an [`INTERVAL`] late after the next `pause`.
fn is_heartbeat_due(quiet: Duration, pause: Duration) -> bool {
    quiet + pause >= QUIET_MAX + INTERVAL
}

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
struct Table {
    /// Set while a task keeps the table current. Without it, the streams of all watchers end.
    changes: Option<broadcast::Sender<MapUpdate>>,
    /// Every shard has answered once.
    is_complete: bool,
    shards: BTreeMap<ShardId, Shard>,
    rows: Vec<Row>,
    /// Of each row, as a place in `kind_names`.
    kinds: Vec<u16>,
    kind_names: Vec<String>,
    /// The names of all rows, each followed by a newline, and where they end.
    names: String,
    name_ends: Vec<u32>,
    clocks: Clocks,
}

struct Shard {
    /// Each device's number in the shard, in ascending order, and the number of its row.
    rows: Vec<(u32, u32)>,
    /// By the first device of a page: the memo of the last answer, if the rows are as that answer left them.
    memos: BTreeMap<u32, Bytes>,
    /// The lowest device that had no row when it was last shown. New labels can bring an old device into a scope.
    undescribed: Option<u32>,
    answered: Instant,
    /// A read has failed since then.
    has_failed: bool,
}

impl Shard {
    /// The first device whose name and kind the shard has to send.
    fn described_from(&self) -> u32 {
        self.undescribed.unwrap_or_else(|| self.rows.last().map_or(0, |(last, _)| last.saturating_add(1)))
    }
}

impl Table {
    /// Asks all shards, and returns the numbers of rows that are new or changed, in ascending order.
    async fn look(&mut self, map: &Map) -> Vec<u32> {
        let mut changed = Vec::new();
        let gateways = self.read_shards(map, &mut changed).await;
        if self.clocks.update(&gateways) {
            // The states were found by the wrong clocks.
            self.read_shards(map, &mut changed).await;
        }
        changed.sort_unstable();
        changed.dedup();
        changed
    }

    /// Returns what the shards know about the clocks of gateways.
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

    /// Takes over a page of a shard's devices, from the number `from` on.
    fn take(&mut self, id: ShardId, from: u32, read: &MapRead, changed: &mut Vec<u32>) {
        let mut shard = self.shards.remove(&id).unwrap_or_else(|| Shard {
            rows: Vec::new(),
            memos: BTreeMap::new(),
            undescribed: None,
            answered: Instant::now(),
            has_failed: false,
        });
        shard.answered = Instant::now();
        shard.has_failed = false;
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
                // Older programs do not send it.
                is_recorded: read.recorded.get(place).copied().unwrap_or(self.clocks.city_behind_us() > 0),
            };
            let identity = if number >= described_from { described.next() } else { None };
            if let Some((_, known)) = expected.next_if(|(device, _)| *device == number) {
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
        self.names.push_str(name);
        self.names.push('\n');
        self.name_ends.push(u32::try_from(self.names.len()).unwrap_or(u32::MAX));
        u32::try_from(self.rows.len() - 1).unwrap_or(u32::MAX)
    }

    fn gone(&self) -> usize {
        self.rows.iter().filter(|row| row.state == MapState::Gone).count()
    }

    fn set_gone(&mut self, number: u32, changed: &mut Vec<u32>) {
        let row = &mut self.rows[number as usize];
        if row.state != MapState::Gone {
            row.state = MapState::Gone;
            changed.push(number);
        }
    }

    /// Nothing is known of a shard's devices any more once it has been silent for long.
    fn lose(&mut self, id: ShardId, changed: &mut Vec<u32>) {
        let Some(shard) = self.shards.get_mut(&id) else { return };
        // The pause before the first failure may be as long as `SILENT`.
        let is_silent = shard.has_failed && shard.answered.elapsed() > SILENT;
        shard.has_failed = true;
        if !is_silent {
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

    /// Everything, in at least one part.
    fn complete(&self) -> Vec<MapUpdate> {
        let all: Vec<u32> = (0..self.rows.len()).map(|row| u32::try_from(row).unwrap_or(u32::MAX)).collect();
        let none = all.is_empty().then_some(&[][..]);
        all.chunks(PART).chain(none).map(|part| self.update(part, 0)).collect()
    }

    /// `numbers` in ascending order; those from `known` on are new to the watchers.
    fn update(&self, numbers: &[u32], known: usize) -> MapUpdate {
        let rows = || numbers.iter().map(|number| &self.rows[*number as usize]);
        let new_until = numbers.last().map_or(0, |last| *last as usize + 1);
        let new_from = numbers.first().map_or(0, |first| known.clamp(*first as usize, new_until));
        let name_end = |row: usize| row.checked_sub(1).map_or(0, |last| self.name_ends[last] as usize);
        let lag = |lag_us: i64| (lag_us > 0).then_some(prost_types::Duration { seconds: lag_us / 1_000_000, nanos: 0 });
        MapUpdate {
            devices: numbers.to_vec(),
            latitudes: rows().map(|row| row.latitude).collect(),
            longitudes: rows().map(|row| row.longitude).collect(),
            states: rows().map(|row| row.state.into()).collect(),
            levels: rows().map(|row| row.level.into()).collect(),
            recorded: rows().map(|row| row.is_recorded).collect(),
            names: self.names[name_end(new_from)..name_end(new_until)].to_owned(),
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
mod tests {
    use kvarter_actors::message::DeviceIdentity;

    use super::*;

    fn read(devices: &[(u32, MapState)], new: &[&str], next: Option<u32>) -> MapRead {
        MapRead {
            devices: devices.iter().map(|(device, _)| *device).collect(),
            latitudes: vec![561_500_000; devices.len()],
            longitudes: vec![102_100_000; devices.len()],
            states: devices.iter().map(|(_, state)| *state as u32).collect(),
            levels: vec![50; devices.len()],
            described: new.iter().map(|name| DeviceIdentity { name: (*name).into(), kind: "lamp".into() }).collect(),
            next,
            ..MapRead::default()
        }
    }

    #[test]
    fn a_large_map_is_refreshed_less_often_although_its_looks_are_short() {
        let pauses_ms = [1_000, 400_000, 500_000, 1_000_000, 3_000_000]
            .map(|rows| pause_after(Duration::from_millis(10), rows).as_millis());
        assert_eq!(pauses_ms, [1_000, 1_000, 1_250, 5_000, 5_000]);
        assert_eq!(pause_after(Duration::from_millis(300), 1_000), Duration::from_secs(3));
    }

    #[test]
    fn a_quiet_map_does_not_wait_for_two_long_pauses_before_its_empty_message() {
        let long = Duration::from_millis(4_600);
        assert!(is_heartbeat_due(long, long));
        assert!(is_heartbeat_due(QUIET_MAX, INTERVAL));
        assert!(!is_heartbeat_due(long, INTERVAL));
    }

    #[test]
    fn watchers_hear_of_what_is_new_changed_and_gone() {
        use MapState::{Gone, NoContact, Normal};
        let (mut table, mut changed) = (Table::default(), Vec::new());
        table.take(ShardId(1), 0, &read(&[(0, Normal), (1, Normal)], &["a/0", "a/1"], None), &mut changed);
        // Number 0 of this shard was retired before.
        table.take(ShardId(2), 0, &read(&[(1, Normal)], &["b/1"], None), &mut changed);
        assert_eq!(changed, [0, 1, 2]);
        let all = &table.complete()[0];
        assert_eq!(
            (&*all.names, &all.kinds[..], &all.kind_names[..]),
            ("a/0\na/1\nb/1\n", &[0, 0, 0][..], &["lamp".to_owned()][..])
        );

        changed.clear();
        table.take(ShardId(1), 0, &read(&[(1, NoContact), (2, Normal)], &["a/2"], None), &mut changed);
        assert_eq!(changed, [0, 1, 3]);
        let news = table.update(&changed, 3);
        assert_eq!(news.states, [Gone, NoContact, Normal].map(i32::from));
        assert_eq!((&*news.names, news.new_from), ("a/2\n", 3));
        let only_old = table.update(&[1], 4);
        assert_eq!((&*only_old.names, only_old.kinds.len()), ("", 0));
    }

    #[test]
    fn an_old_device_that_comes_into_the_scope_is_described_in_the_next_round() {
        let (mut table, mut changed) = (Table::default(), Vec::new());
        let both = [(0, MapState::Normal), (1, MapState::Normal)];
        table.take(ShardId(1), 0, &read(&both[1..], &["a/1"], None), &mut changed);
        table.take(ShardId(1), 0, &read(&both, &[], None), &mut changed);
        assert_eq!(table.shards[&ShardId(1)].described_from(), 0);
        table.take(ShardId(1), 0, &read(&both, &["a/0", "a/1"], None), &mut changed);
        assert_eq!((&*table.complete()[0].names, table.shards[&ShardId(1)].described_from()), ("a/1\na/0\n", 2));
    }

    #[test]
    fn devices_that_a_partial_answer_lacks_stay_as_they_are() {
        let (mut table, mut changed) = (Table::default(), Vec::new());
        let all = [0, 1, 2].map(|device| (device, MapState::Normal));
        table.take(ShardId(1), 0, &read(&all, &["a/0", "a/1", "a/2"], None), &mut changed);
        changed.clear();
        let partial = MapRead { is_partial: true, ..read(&[(1, MapState::NoContact)], &[], None) };
        table.take(ShardId(1), 0, &partial, &mut changed);
        assert_eq!((changed, table.gone()), (vec![1], 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_memo_is_kept_only_while_the_rows_are_as_its_answer_left_them() {
        let (mut table, mut changed) = (Table::default(), Vec::new());
        let mut take = |from, device, new: &[&str], next| {
            let page = MapRead { memo: "memo".into(), ..read(&[(device, MapState::Normal)], new, next) };
            table.take(ShardId(1), from, &page, &mut changed);
            table.shards[&ShardId(1)].memos.keys().copied().collect::<Vec<_>>()
        };
        assert_eq!(take(0, 1, &["a/1"], Some(5)), [0]);
        assert_eq!(take(5, 5, &["a/5"], None), [0, 5]);
        assert_eq!(take(0, 0, &[], Some(5)), [5], "a device has no row yet");
        assert_eq!(take(0, 0, &["a/0"], None), [0], "one page has replaced both");
        tokio::time::advance(SILENT * 2).await;
        table.lose(ShardId(1), &mut changed);
        table.lose(ShardId(1), &mut changed);
        assert!(table.shards[&ShardId(1)].memos.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn one_failed_read_after_a_long_pause_does_not_put_a_shard_out_of_contact() {
        let (mut table, mut changed) = (Table::default(), Vec::new());
        for new in [&["a/0"][..], &[]] {
            table.take(ShardId(1), 0, &read(&[(0, MapState::Normal)], new, None), &mut changed);
            tokio::time::advance(QUIET_MAX + INTERVAL).await;
            table.lose(ShardId(1), &mut changed);
            assert_eq!(table.rows[0].state, MapState::Normal);
        }
        tokio::time::advance(QUIET_MAX).await;
        table.lose(ShardId(1), &mut changed);
        assert_eq!(table.rows[0].state, MapState::NoContact);
    }

    #[test]
    fn a_page_says_nothing_about_devices_after_it() {
        let (mut table, mut changed) = (Table::default(), Vec::new());
        let all = [(0, MapState::Normal), (1, MapState::Normal), (2, MapState::Normal)];
        table.take(ShardId(1), 0, &read(&all, &["a/0", "a/1", "a/2"], None), &mut changed);
        changed.clear();
        table.take(ShardId(1), 0, &read(&all[..1], &[], Some(1)), &mut changed);
        assert_eq!(changed, [0; 0]);
        table.take(ShardId(1), 1, &read(&all[2..], &[], None), &mut changed);
        assert_eq!(changed, [1]);
    }
}
