//! A memo records what a page of the map depended on when it was read. The caller sends it back with its next read, and
//! then gets only the changes.
//!
//! The shard stores nothing about the caller, so any replica can answer. Some events can change the state of devices
//! without a new fact about them, such as a stream closing or the clock passing a deadline. After such an event, the
//! whole page is read again.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::message::{GatewayClock, MapGateway, ReadMap};
use crate::twins::state::{ShardState, TwinRef};
use crate::{Reader, StreamId};

/// The gateways of the devices in one page of map data, and how far their clocks are behind.
pub(super) struct Gateways<'a> {
    state: &'a ShardState,
    now_us: i64,
    /// How far each gateway's clock is behind, in microseconds. The key `None` stands for twins without a gateway.
    lags_us: BTreeMap<Option<StreamId>, i64>,
    known: BTreeMap<Option<StreamId>, MapGateway>,
}

impl<'a> Gateways<'a> {
    pub(super) fn new(reader: &Reader<'a>, request: &ReadMap) -> Self {
        let lag = |clock: &GatewayClock| Some((Some(StreamId::from_message(&clock.stream)?), clock.behind_us?));
        let lags_us = request.recorded.iter().filter_map(lag).chain([(None, request.behind_us)]).collect();
        Self { state: reader.state, now_us: reader.now.0, lags_us, known: BTreeMap::new() }
    }

    /// Loads the gateways as they were at the caller's previous read of the map. Returns `false` if a gateway has since
    /// changed in a way that affects the states of its devices.
    pub(super) fn resume(&mut self, gateways: &[MapGateway]) -> bool {
        self.known = gateways.iter().map(|known| (StreamId::from_message(&known.stream), known.clone())).collect();
        self.known.iter().all(|(id, known)| {
            let lag_us = self.lag_us(*id);
            let clock_us = self.now_us.saturating_sub(lag_us);
            id.is_none_or(|id| self.state.stream_state(id) == (known.is_open, known.state_us))
                && known.is_recorded == (lag_us > 0)
                && known.due_us.is_none_or(|due_us| clock_us <= due_us)
                && known.overdue_us.is_none_or(|overdue_us| clock_us > overdue_us)
        })
    }

    pub(super) fn lag_us(&self, id: Option<StreamId>) -> i64 {
        self.lags_us.get(&id).copied().unwrap_or(0)
    }

    pub(super) fn of(&mut self, id: Option<StreamId>) -> &mut MapGateway {
        self.known.entry(id).or_insert_with(|| {
            let (is_open, state_us) = id.map(|id| self.state.stream_state(id)).unwrap_or_default();
            let is_recorded = self.lags_us.get(&id).is_some_and(|lag_us| *lag_us > 0);
            let stream = id.map(StreamId::to_message).unwrap_or_default();
            MapGateway { stream, is_open, state_us, is_recorded, ..MapGateway::default() }
        })
    }

    /// Adds a twin to the device count of its gateway. The twin's other streams are recorded too, since one of them may
    /// become its gateway.
    pub(super) fn count(&mut self, twin: TwinRef<'_>) {
        let gateway = twin.session();
        for id in twin.twin.sessions() {
            self.of(Some(id)).devices += u32::from(Some(id) == gateway);
        }
    }

    /// Estimates each gateway's clock lag: the age of its devices' newest observation at the time when it last sent
    /// readings.
    pub(super) fn clocks(&self) -> Vec<GatewayClock> {
        let clock = |(id, known): (&Option<StreamId>, &MapGateway)| {
            // If a gateway has sent no readings since it reconnected, nothing is known about its clock.
            let sending = id.and_then(|id| self.state.stream(id)).filter(|it| it.is_open && it.used_us > it.state_us);
            let behind_us =
                sending.zip(known.newest_us).map(|(it, newest_us)| it.used_us.saturating_sub(newest_us).max(0));
            GatewayClock { stream: known.stream.clone(), behind_us, devices: known.devices }
        };
        self.known.iter().filter(|(_, known)| known.devices > 0).map(clock).collect()
    }

    pub(super) fn finish(self) -> Vec<MapGateway> {
        self.known.into_values().collect()
    }
}

impl MapGateway {
    /// Records a device's newest observation time. Returns `false` if this device had the gateway's newest observation
    /// and its time has moved back, so that the gateway's newest time is no longer known.
    pub(super) fn observe(&mut self, device: u32, newest_us: Option<i64>) -> bool {
        if newest_us > self.newest_us {
            self.newest_us = newest_us;
            self.newest_device = device;
        }
        self.newest_device != device || self.newest_us == newest_us
    }

    /// Returns whether the clock is past `deadline_us`, after which a device counts as silent. Also records the
    /// deadline, so that the whole map page is read again once this result changes.
    pub(super) fn has_passed(&mut self, deadline_us: i64, clock_us: i64) -> bool {
        let has_passed = clock_us > deadline_us;
        if has_passed {
            self.overdue_us = self.overdue_us.max(Some(deadline_us));
        } else {
            self.due_us = Some(self.due_us.map_or(deadline_us, |due_us| due_us.min(deadline_us)));
        }
        has_passed
    }
}

/// Adds a twin's number and the ids of its gateway streams to `hash`, which covers all twins in a page of map data.
pub(super) fn hash_with(hash: u64, twin: TwinRef<'_>) -> u64 {
    let hash = xxh3_64_with_seed(&twin.number().0.to_le_bytes(), hash);
    twin.twin.sessions().fold(hash, |hash, id| xxh3_64_with_seed(&id.0.to_le_bytes(), hash))
}
